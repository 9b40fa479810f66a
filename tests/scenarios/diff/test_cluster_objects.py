"""`qoslint diff` for LimitRange, PriorityClass, quota and kubelet changes."""

from tests.scenarios.diff_helpers import CONFIG, make_limit_range

PLAIN = """
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: NAME, namespace: shop}
    spec:
      selector: {matchLabels: {app: NAME}}
      template:
        metadata: {labels: {app: NAME}}
        spec:
          containers:
            - name: app
              image: registry.example/app:1
"""
API = PLAIN.replace("NAME", "api")
WEB = PLAIN.replace("NAME", "web")


def test_deleting_limit_range_changes_qos_classes(history):
    history.commit(
        {
            ".qoslint.yaml": CONFIG,
            "api.yaml": API,
            "web.yaml": WEB,
            "limits.yaml": make_limit_range(
                "defaults",
                "shop",
                """
                default: {cpu: 500m, memory: 512Mi}
                defaultRequest: {cpu: 100m, memory: 256Mi}
            """,
            ),
        }
    )
    history.commit({}, "limits.yaml")
    output = history.diff("HEAD~1")
    assert (
        output
        == """\
From HEAD~1 (78aa37f3c847) to the work tree

LimitRange shop/defaults deleted (base limits.yaml:3): changes 2 workloads
  Deployment shop/api  api.yaml:3
    class: Burstable → BestEffort
    container 'app' requests.cpu: 100m → none
    container 'app' requests.memory: 256Mi → none
    container 'app' limits.cpu: 500m → none
    container 'app' limits.memory: 512Mi → none
    oom_score_adj of container 'app' on node n16: 985 → 1000
    running pods: stay as they are until something replaces them; no resize in place: Pod QOS Class
    may not change as a result of resizing
  Deployment shop/web  web.yaml:3
    class: Burstable → BestEffort
    container 'app' requests.cpu: 100m → none
    container 'app' requests.memory: 256Mi → none
    container 'app' limits.cpu: 500m → none
    container 'app' limits.memory: 512Mi → none
    oom_score_adj of container 'app' on node n16: 985 → 1000
    running pods: stay as they are until something replaces them; no resize in place: Pod QOS Class
    may not change as a result of resizing

2 workloads changed, 0 unchanged.
"""
    )


def test_removing_max_removes_default_limit(history):
    limits = make_limit_range(
        "caps",
        "shop",
        """
        max:
          cpu: "2"
          memory: 1Gi
    """,
    )
    history.commit({".qoslint.yaml": CONFIG, "api.yaml": API, "limits.yaml": limits})
    history.commit({"limits.yaml": limits.replace('        cpu: "2"\n', "")})
    output = history.diff("HEAD~1")
    assert (
        output
        == """\
From HEAD~1 (99a6664e15af) to the work tree

LimitRange shop/caps changed (base limits.yaml:8): changes 1 workload
  max.cpu: 2 → none  (base limits.yaml:8)
  Deployment shop/api  api.yaml:3
    class: Guaranteed → Burstable
    container 'app' requests.cpu: 2 → none
    container 'app' limits.cpu: 2 → none
    oom_score_adj of container 'app' on node n16: -997 → 938
    running pods: stay as they are until something replaces them; no resize in place: Pod QOS Class
    may not change as a result of resizing

1 workload changed, 0 unchanged.
"""
    )


def test_priority_value_changes_eviction_order(history):
    priority_classes = """
        apiVersion: scheduling.k8s.io/v1
        kind: PriorityClass
        metadata: {name: high}
        value: 1000
        ---
        apiVersion: scheduling.k8s.io/v1
        kind: PriorityClass
        metadata: {name: low}
        value: 10
    """
    limited = "              resources: {requests: {memory: 1Gi}, limits: {memory: 1Gi}}\n"
    with_priority = "          priorityClassName: CLASS\n          containers:"
    manifests = {
        f"{name}.yaml": PLAIN.replace("NAME", name).replace(
            "          containers:", with_priority.replace("CLASS", level)
        )
        + limited
        for name, level in (("api", "high"), ("batch", "low"))
    }
    history.commit({".qoslint.yaml": CONFIG, "levels.yaml": priority_classes, **manifests})
    history.commit({"levels.yaml": priority_classes.replace("value: 10\n", "value: 5000\n")})
    output = history.diff("HEAD~1")
    assert (
        output
        == """\
From HEAD~1 (9e300c2f273a) to the work tree

PriorityClass low changed (levels.yaml:9): changes 1 workload
  value: 10 → 5000  (levels.yaml:9)
  Deployment shop/batch  batch.yaml:3
    priority: 10 → 5000
    evicted for memory on node n16: rank 1 → 2 of 2

Changed by others:
  Deployment shop/api  api.yaml:3: Burstable, priority 1000
    evicted for memory on node n16: rank 2 → 1 of 2; no longer surely behind Deployment shop/batch

2 workloads changed, 0 unchanged.
"""
    )


def test_disabling_threshold_merge_disables_memory_eviction(history):
    kubelet = """
        apiVersion: kubelet.config.k8s.io/v1beta1
        kind: KubeletConfiguration
        mergeDefaultEvictionSettings: true
        evictionHard:
          nodefs.available: 5%
    """
    history.commit(
        {
            ".qoslint.yaml": CONFIG.replace(
                "memory: 16Gi}}]", "memory: 16Gi}, kubeletConfig: kubelet.yaml}]"
            ),
            "kubelet.yaml": kubelet,
            "api.yaml": API,
        }
    )
    removed_line = "        mergeDefaultEvictionSettings: true\n"
    history.commit({"kubelet.yaml": kubelet.replace(removed_line, "")})
    output = history.diff("HEAD~1")
    assert (
        output
        == """\
From HEAD~1 (ec78745f912e) to the work tree

Node profile n16 changed (base kubelet.yaml:3): 1 workload may run there
  mergeDefaultEvictionSettings: true → none  (base kubelet.yaml:3)
  allocatable.memory: 16284Mi → 16Gi
  hard threshold imagefs.available: 15% → none
  hard threshold imagefs.inodesFree: 5% → none
  hard threshold memory.available: 100Mi → none
    no pod is evicted for memory there any more: the kernel kills instead
  hard threshold nodefs.inodesFree: 5% → none

0 workloads changed, 1 unchanged.
"""
    )


def test_new_quota_rejects_pods_without_limits(history):
    history.commit({".qoslint.yaml": CONFIG, "api.yaml": API})
    history.commit(
        {
            "quota.yaml": """
                apiVersion: v1
                kind: ResourceQuota
                metadata: {name: team, namespace: shop}
                spec: {hard: {limits.memory: 4Gi}}
            """
        }
    )
    output = history.diff("HEAD~1")
    assert (
        output
        == """\
From HEAD~1 (1a7dc68d752d) to the work tree

ResourceQuota shop/team added (quota.yaml:3): changes 1 workload
  Deployment shop/api  api.yaml:3
    admission: admitted → refused
      ResourceQuota: failed quota: team: must specify limits.memory for: app
    class: BestEffort → none

1 workload changed, 0 unchanged.
"""
    )


def test_diff_and_finding_identify_init_container(history):
    resources = "resources: {limits: {cpu: 1, memory: 1Gi}}"
    setup = "{name: setup, image: registry.example/setup:1}"
    texts = {
        f"{name}.yaml": PLAIN.replace("NAME", name).replace(
            "          containers:", f"          initContainers: [{setup}]\n          containers:"
        )
        + f"              {resources}\n"
        for name in ("api", "web")
    }
    limits = make_limit_range("defaults", "shop", "defaultRequest: {memory: 256Mi}")
    history.commit({".qoslint.yaml": CONFIG, "limits.yaml": limits, **texts})
    history.commit({"limits.yaml": limits.replace("256Mi", "128Mi")})
    difference = history.changes("HEAD~1")["workloads"][0]["differences"][0]
    assert difference["containerType"] == "init"
    line = "    init container 'setup' requests.memory: 256Mi → 128Mi\n"
    assert history.diff("HEAD~1").count(line) == 2
    result = history.run("check", "--since", "HEAD~1", "--select", "QOS003", "--format", "concise")
    clause = "(init container 'setup' requests.memory 256Mi → 128Mi)"
    assert f"Deployment shop/api {clause} and Deployment shop/web {clause}" in result.stdout
