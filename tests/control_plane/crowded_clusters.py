"""Random small clusters, in each of which one resource is scarce.

Nodes and pods have whole units of that resource, so that pods often fill the nodes exactly. Each
pod fits on a node by itself. Many pods have a setting that resembles a limit of one pod for each
node, but is none.
"""

from typing import NamedTuple

from tests.builders import build_container, build_object, build_workload


class Unit(NamedTuple):
    size: int
    suffix: str = ""


GPU = "example.org/gpu"
HOSTNAME = "kubernetes.io/hostname"
UNITS = {"cpu": Unit(250, "m"), "memory": Unit(512, "Mi"), GPU: Unit(1), "pods": Unit(1)}
PLENTY = 100
"""The units that a node has of the resources that are not scarce."""
PRIORITY_CLASSES = [
    build_object("PriorityClass", name, None, "scheduling.k8s.io/v1", **fields)
    for name, fields in {
        "high": {"value": 1000},
        "higher": {"value": 2000},
        "patient": {"value": 3000, "preemptionPolicy": "Never"},
    }.items()
]

_TAINT = {"key": "dedicated", "value": "yes", "effect": "NoSchedule"}
_STRATEGIES_THAT_STOP_FIRST = [
    {"type": "Recreate"},
    {"rollingUpdate": {"maxUnavailable": 1}},
    {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": "10%"}},
]
# A percentage of maxUnavailable is rounded down, so it is 0 only for few replicas.
_STRATEGIES_THAT_MAY_SURGE_FIRST = [
    {},
    {"rollingUpdate": {"maxUnavailable": "15%"}},
    {"rollingUpdate": {"maxUnavailable": 0}},
    {"rollingUpdate": {"maxSurge": 3, "maxUnavailable": "0%"}},
]


class Pool(NamedTuple):
    """Equal nodes, which qoslint gets as a profile, and the API server as Node objects."""

    name: str
    size: int
    units: dict[str, int]
    """What is allocatable on each node."""
    taints: list[dict]
    counts: dict[str, int]
    """The keys of the profile that state the size."""

    def build_profile(self):
        """Return a profile whose capacity is the allocatable plus what the kubelet withholds."""
        amounts = {key: count * UNITS[key].size for key, count in self.units.items()}
        capacity = {
            "cpu": f"{amounts['cpu'] + 100}m",
            "memory": f"{amounts['memory'] + 300 + 200}Mi",
            GPU: amounts[GPU],
        }
        return {
            "name": self.name,
            "capacity": capacity,
            "maxPods": self.units["pods"],
            "kubelet": {
                "kubeReserved": {"cpu": "100m", "memory": "300Mi"},
                "evictionHard": {"memory.available": "200Mi"},
            },
            "labels": {"pool": self.name},
            "taints": self.taints,
            **self.counts,
        }

    def build_nodes(self, cluster):
        amounts = _format_amounts(self.units)
        for index in range(self.size):
            name = f"{cluster}-{self.name}-{index}"
            node = build_object("Node", name, None, spec={"taints": self.taints})
            node["metadata"]["labels"] = {"cluster": cluster, "pool": self.name, HOSTNAME: name}
            yield node | {"status": {"capacity": amounts, "allocatable": amounts}}


class Cluster(NamedTuple):
    name: str
    """Also the namespace of the workloads."""
    scarce: str
    pools: list[Pool]
    workloads: list[dict]
    """In the order in which to create them. The last has replicas, and is the one to scale."""


def generate_cluster(name, rng):
    scarce = rng.choice([*UNITS, "cpu", "memory"])
    may_surge = rng.random() < 0.5
    names = ["east", "middle", "west"][: rng.randint(1, 3)]
    max_size = 3 if len(names) == 1 else 2
    pools = [_generate_pool(rng, pool, scarce, may_surge, max_size) for pool in names]
    cluster = Cluster(name, scarce, pools, [])

    for index in range(rng.randint(0, 2)):
        cluster.workloads.append(_generate_workload(rng, cluster, f"agent-{index}", "DaemonSet", 1))
    # Without small pods, the slots run out before the sum. Large pods come first, to waste less.
    choices = rng.choice([[1, 1, 2, 3], [2, 2, 3], [2, 3, 3]])
    sizes = sorted(rng.choices(choices, k=rng.randint(1, 3)), reverse=True)
    for index, size in enumerate(sizes):
        kind = rng.choice(["Deployment"] * 4 + ["StatefulSet"])
        workload = _generate_workload(rng, cluster, f"app-{index}", kind, size)
        workload["spec"]["replicas"] = rng.randint(1, 2)
        if kind == "StatefulSet":
            workload["spec"]["podManagementPolicy"] = "Parallel"
        elif may_surge and rng.random() < 0.8:
            workload["spec"]["strategy"] = rng.choice(_STRATEGIES_THAT_MAY_SURGE_FIRST)
        else:
            workload["spec"]["strategy"] = rng.choice(_STRATEGIES_THAT_STOP_FIRST)
        if rng.random() < 0.5:
            rng.choice([_add_anti_affinity, _add_port])(rng, workload)
        cluster.workloads.append(workload)
    return cluster


def _generate_pool(rng, name, scarce, may_surge, max_size):
    size = rng.randint(1, max_size)
    units = dict.fromkeys(UNITS, PLENTY) | {scarce: rng.randint(5, 7)}
    counts = {"count": rng.randint(1, size), "maxCount": size}
    if not may_surge and rng.random() < 0.2:
        counts = {"count": size}
    return Pool(name, size, units, [_TAINT] if rng.random() < 0.3 else [], counts)


def _generate_workload(rng, cluster, name, kind, size):
    spec = _generate_containers(rng, cluster.scarce, size) | _generate_placement(rng, cluster.pools)
    if rng.random() < 0.35:
        spec["priorityClassName"] = rng.choice(PRIORITY_CLASSES)["metadata"]["name"]
    return build_workload(name, kind=kind, namespace=cluster.name, **spec)


def _generate_containers(rng, scarce, size):
    """Return the containers of a pod that requests `size` units in all."""

    def build(name, units, **fields):
        amounts = _format_amounts({scarce: units}) if units and scarce != "pods" else None
        requests = rng.choice([amounts, None])  # A missing request equals the limit.
        return build_container(name, requests, amounts, **fields)

    app, sidecar = build("app", size - 1), build("proxy", 1, restartPolicy="Always")
    layouts = [
        ([], [build("app", size)]),
        ([], [app, build("helper", 1)]),
        ([build("setup", size)], [build("app", 1)]),
        ([build("setup", size), sidecar], [app]),
        ([sidecar, build("setup", size - 1)], [build("app", 0)]),
    ]
    init_containers, containers = rng.choice(layouts)
    return {"initContainers": init_containers, "containers": containers}


def _generate_placement(rng, pools):
    """Return fields that allow at least one of the pools."""
    home, other = rng.choice(pools), rng.choice(pools)
    choices = [
        {},
        {"nodeSelector": {"pool": home.name}},
        _build_node_affinity("In", sorted({home.name, other.name})),
    ]
    if other != home:
        choices.append(_build_node_affinity("NotIn", [other.name]))
    placement = rng.choice(choices)
    if home.taints or rng.random() < 0.3:
        placement["tolerations"] = [_TAINT]
    return placement


def _build_node_affinity(operator, names):
    term = {"matchExpressions": [{"key": "pool", "operator": operator, "values": names}]}
    required = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}
    return {"affinity": {"nodeAffinity": required}}


def _add_anti_affinity(rng, workload):
    term = {"topologyKey": HOSTNAME, "labelSelector": workload["spec"]["selector"]}
    near_misses = [
        {"labelSelector": {"matchLabels": {"app": "absent"}}},
        {"topologyKey": "example.org/rack"},
        {"namespaces": ["default"]},
        {"matchLabelKeys": ["pod-template-hash"]},
    ]
    if rng.random() < 0.4:
        term |= rng.choice(near_misses)
    rules = {"requiredDuringSchedulingIgnoredDuringExecution": [term]}
    if rng.random() < 0.1:
        preference = {"weight": 1, "podAffinityTerm": term}
        rules = {"preferredDuringSchedulingIgnoredDuringExecution": [preference]}
    workload["spec"]["template"]["spec"].setdefault("affinity", {})["podAntiAffinity"] = rules


def _add_port(rng, workload):
    """Add a port to any container. The scheduler ignores that of an ordinary init container."""
    spec = workload["spec"]["template"]["spec"]
    port = {"containerPort": 80, "protocol": rng.choice(["TCP", "UDP"])}
    exposure = rng.choice(["hostPort", "hostPort", "hostNetwork", None])
    if exposure == "hostPort":
        port["hostPort"] = rng.choice([80, 8080])
    spec["hostNetwork"] = exposure == "hostNetwork"
    rng.choice([*spec["initContainers"], *spec["containers"]])["ports"] = [port]


def _format_amounts(units):
    return {key: f"{n * UNITS[key].size}{UNITS[key].suffix}" for key, n in units.items()}
