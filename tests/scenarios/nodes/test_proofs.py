"""What QOS815 proves in a full run, and what it must not claim."""

import json

import pytest

from tests.builders import build_container, build_object
from tests.remote.download.servers import pack
from tests.scenarios.nodes.builders import (
    CONFIG,
    build_app,
    build_class,
    build_daemon,
    build_pool,
    configure,
    find_shortages,
    list_messages,
    repel,
    write,
)
from tests.scenarios.quotas.builders import build_application, build_autoscaler, build_batch

GPU = "nvidia.com/gpu"
POD_INDEX = "apps.kubernetes.io/pod-index"
CANNOT_RUN = "The pods on node profile general cannot all run: "
PORT = {"ports": [{"containerPort": 80, "hostPort": 80}]}
SIDECAR = build_container("proxy", {"memory": "2Gi"}, restartPolicy="Always")


@pytest.mark.parametrize(
    ("objects", "proof"),
    [
        ([build_app("web", 17)], "they request at least 17Gi of memory, and its 2 nodes have 16Gi"),
        (
            [build_app("web", 5, cpu=1), build_app("api", 4, cpu=1)],
            "they request at least 9 CPUs, and its 2 nodes have 8",
        ),
        (
            [build_app("web", 15), build_daemon("logs")],
            "they request at least 17Gi of memory, and its 2 nodes have 16Gi",
        ),
        (
            [build_app("web", 6, initContainers=[SIDECAR])],
            "they request at least 18Gi of memory, and its 2 nodes have 16Gi",
        ),
        (
            [build_app("web", 2), build_autoscaler("web", 17, 20)],
            "they request at least 17Gi of memory, and its 2 nodes have 16Gi",
        ),
        (
            [build_app("web", 221, "1Mi")],
            "there are at least 221 pods, and its 2 nodes hold 220",
        ),
        (
            [build_app("web", 2, "5Gi"), build_app("api", 1, "6Gi")],
            "3 of them request at least 5Gi of memory each, and its 2 nodes hold at most 2 "
            "such pods",
        ),
        (
            [build_app("web", 3, "4Gi"), build_daemon("logs")],
            "3 of them request at least 4Gi of memory each, and its 2 nodes hold at most 2 "
            "such pods",
        ),
        (
            [build_app("web", 3, affinity=repel("web"))],
            "the anti-affinity of Deployment shop/web needs a node for each of 3 pods, and its 2 "
            "nodes hold only 2",
        ),
        (
            [build_app("web", container=PORT), build_daemon("gate", container=PORT)],
            "host port 80/TCP needs a node for each of 3 pods, and its 2 nodes hold only 2",
        ),
        (
            [build_app("web", 3, hostNetwork=True, container={"ports": [{"containerPort": 53}]})],
            "host port 53/TCP needs a node for each of 3 pods, and its 2 nodes hold only 2",
        ),
    ],
)
def test_shortage_states_its_proof(history, objects, proof):
    history.commit(configure() | write(*objects))
    [finding] = find_shortages(history)
    assert (finding["severity"], finding["message"]) == ("warning", f"{CANNOT_RUN}{proof}.")


def build_port(**fields):
    return {"ports": [{"containerPort": 80, "hostPort": 80, **fields}]}


@pytest.mark.parametrize(
    "objects",
    [
        [build_app("web", 16)],
        [build_app("web", 14), build_daemon("logs")],
        [
            build_app("web", 16),
            build_daemon("logs", nodeSelector={"topology.kubernetes.io/zone": "a"}),
        ],
        [build_app("web", 16), build_batch("report", "8Gi"), build_batch("load", "8Gi", "Job")],
        [build_app("web", 40), build_autoscaler("web", 2, 16)],
        [build_app("web", "${COUNT}")],
        [build_app("web", 40, schedulerName="volcano")],
        [build_app("web", 40, schedulingGates=[{"name": "example.com/queue"}])],
        [build_app("web", 40, container={"image": "registry.k8s.io/pause:3.10"})],
        [build_app("web", 40, priorityClassName="filler"), build_class("filler", -1)],
        [build_app("web", 16), build_app("huge", 3, "9Gi")],
        [build_app("web", 3, affinity=repel("other"))],
        [build_app("web", 3, affinity=repel("web", topologyKey="example.com/rack"))],
        [build_app("web", 3, affinity=repel("web", namespaces=["other"]))],
        [build_app("web", 3, affinity=repel("web", mismatchLabelKeys=["tenant"]))],
        [build_app("web", 3, affinity=repel("web", matchLabelKeys=[POD_INDEX]))],
        [build_app("web", 3, container={"ports": [{"containerPort": 80}]})],
        [
            build_app("web", 2, container=PORT),
            build_app("dns", container=build_port(protocol="UDP")),
        ],
        [
            build_app("web", 2, container=build_port(hostIP="10.0.0.1")),
            build_app("api", 2, container=build_port(hostIP="10.0.0.2")),
        ],
        [build_app("web", 3, initContainers=[build_container("setup", **PORT)])],
    ],
)
def test_nothing_is_claimed_without_a_proof(history, objects):
    history.commit(configure() | write(*objects))
    assert find_shortages(history) == []


def test_more_nodes_are_not_advised_against_the_port_of_a_daemon_set(history):
    apps = build_app("web", container=PORT), build_daemon("gate", container=PORT)
    [finding] = find_shortages(history.commit(configure() | write(*apps)))
    assert finding["objects"] == ["Deployment shop/web"]
    assert "different ports or nodes" in finding["help"]
    assert "maxCount" not in finding["help"]


def test_pod_of_unknown_priority_counts(history):
    history.commit(configure() | write(build_app("web", 17, priorityClassName="elsewhere")))
    assert len(find_shortages(history)) == 1


@pytest.mark.parametrize(
    ("count", "maximum", "nodes"),
    [(2, None, "today's 2 nodes"), (None, 2, "its 2 nodes"), (1, 2, "its 2 nodes"), (2, 3, None)],
)
def test_bound_is_the_maximum_or_else_the_count(history, count, maximum, nodes):
    history.commit(
        configure(build_pool(count=count, maximum=maximum)) | write(build_app("web", 17))
    )
    expected = f"{CANNOT_RUN}they request at least 17Gi of memory, and {nodes} have 16Gi."
    assert list_messages(history) == ([expected] if nodes else [])


def test_maximum_below_the_count_is_refused_at_its_line(history):
    history.commit({CONFIG: "nodes:\n- extends: eks/m5.large\n  count: 3\n  maxCount: 2\n"})
    message = str(history.run("check").exception)
    assert message == ".qoslint.yaml:4: nodes[0].maxCount must be at least the count of 3"


def test_pool_of_unknown_size_takes_only_the_pods_that_can_use_it(history):
    pools = configure(build_pool(), build_pool("spot", None, None, memory="2Gi"))
    history.commit(pools | write(build_app("web", 99)))
    assert find_shortages(history) == []
    for confined in (build_app("web", 99, pools=["general"]), build_app("web", 9, "3Gi")):
        history.commit(write(confined))
        assert list_messages(history)[0].startswith(CANNOT_RUN)


def test_each_profile_can_lack_another_resource(history):
    pools = build_pool("a", 1, 1, cpu=1, memory="64Gi"), build_pool("b", 1, 1, cpu=64, memory="1Gi")
    history.commit(configure(*pools) | write(build_app("web", 3, cpu=1)))
    assert list_messages(history) == [
        "The pods on node profiles a and b cannot all run: Deployment shop/web has 3 pods, and "
        "their 2 nodes hold at most 2 such pods."
    ]


def test_unstated_cpu_is_unlimited(history):
    pool = build_pool()
    del pool["capacity"]["cpu"]
    history.commit(configure(pool) | write(build_app("web", 16, cpu=64)))
    assert find_shortages(history) == []


def test_overlapping_sets_are_united_beside_a_pool_of_unknown_size(history):
    pools = [build_pool(name, 1, 1) for name in "abc"] + [build_pool("spot", None, None)]
    apps = build_app("web", 13, pools="ab"), build_app("api", 12, pools="bc"), build_app("any")
    history.commit(configure(*pools) | write(*apps))
    [message] = list_messages(history)
    assert message.startswith("The pods on node profiles a, b and c cannot all run")


def test_full_pool_is_not_reported_again_with_its_neighbor(history):
    pools = configure(build_pool(), build_pool("spot"))
    history.commit(pools | write(build_app("web", 40, pools=["general"]), build_app("api", 32)))
    assert len(find_shortages(history)) == 1
    history.commit(write(build_app("web", 40, pools=["general"]), build_app("api", 33)))
    assert len(find_shortages(history)) == 2


def test_definitions_count_once_on_the_nodes_of_either(history):
    pools = configure(build_pool(), build_pool("spot"))
    copy = write(build_app("web", 17), file="copy.yaml")
    history.commit(pools | write(build_app("web", 17, pools=["general"])) | copy)
    assert find_shortages(history) == []


def test_undeployed_copy_neither_counts_nor_hides_the_deployed_workload(history):
    files = write(build_application("web"), file="argo/web.yaml") | configure()
    files |= write(build_app("web", 1), build_app("old", 40), file="apps/old/apps.yaml")
    history.commit(files | write(build_app("web", 16), file="apps/web/web.yaml"))
    assert find_shortages(history) == []
    history.commit(write(build_app("web", 17), file="apps/web/web.yaml"))
    assert "at least 17Gi" in list_messages(history)[0]


def test_path_does_not_change_the_sum(history):
    files = write(build_app("web", 9), file="web/a.yaml") | write(
        build_app("api", 8), file="api/a.yaml"
    )
    history.commit(configure() | files)
    assert list_messages(history, "api") == list_messages(history) != []


def test_environments_are_apart_but_share_what_has_none(history):
    files = configure() | write(build_app("logs", 6), file="platform/logs.yaml")
    for name, replicas in (("staging", 10), ("prod", 11)):
        files |= write(build_app("web", replicas, namespace=name), file=f"envs/{name}/web.yaml")
    history.commit(files)
    [finding] = find_shortages(history)
    assert finding["clusters"] == ["prod"]


def test_guessed_environment_does_not_add_the_hubs_pods_of_another(history):
    files = configure()
    for entry, name, namespace in (
        ("roots/dev", "web", "shop"),
        ("roots/uat", "site", "shop"),
        ("hub", "extra", "shop-uat"),
    ):
        application = build_application(name)
        application["spec"]["destination"] = {"name": "in-cluster", "namespace": namespace}
        files |= write(application, file=f"{entry}/root.yaml")
        files |= write(build_app(name, 9, namespace=namespace), file=f"apps/{name}/app.yaml")
    history.commit(files)
    assert [finding["clusters"] for finding in find_shortages(history)] == [["uat"]]


def test_part_of_the_nodes_proves_nothing(history):
    history.commit(configure(build_pool(), build_pool("spot")) | write(build_app("web", 17)))
    assert find_shortages(history, "--node=general") == []
    history.commit(configure(build_pool(pods=[{"name": "web"}])))
    assert find_shortages(history) == []


STALLS = "Deployment shop/web cannot be updated while the other pods run: "


@pytest.mark.parametrize(
    ("objects", "lack"),
    [
        (
            [build_app("web", 2, "5Gi", rolls=True)],
            "node profile general has too little memory left",
        ),
        (
            [build_app("web", rolls=True), build_app("db", 15)],
            "node profile general has too little memory left",
        ),
        (
            [build_app("web", 1, "6Gi", rolls=True), build_app("db", 1, "5Gi")],
            "node profile general has too little memory left",
        ),
        (
            [build_app("web", 2, rolls=True, container=PORT)],
            "on node profile general, host port 80/TCP leaves no node",
        ),
        (
            [build_app("web", 2, rolls=True, affinity=repel("web"))],
            "on node profile general, the anti-affinity of Deployment shop/web leaves no node",
        ),
    ],
)
def test_blocked_rollout_ends_with_each_remedy(history, objects, lack):
    history.commit(configure() | write(*objects))
    assert list_messages(history) == [f"{STALLS}{lack} for its surge pod."]
    web, *others = objects
    for strategy in ({"type": "Recreate"}, {"rollingUpdate": {"maxUnavailable": 1}}):
        history.commit(write(web | {"spec": web["spec"] | {"strategy": strategy}}, *others))
        assert find_shortages(history) == []
    history.commit(configure(build_pool(maximum=None)) | write(*objects))
    assert find_shortages(history) == []


@pytest.mark.slow
def test_blocked_rollout_does_not_advise_the_helm_value_of_the_replicas(history):
    template = json.dumps(build_app("web", 2, "5Gi", rolls=True), indent=1)
    dependency = {
        "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
        "web/values.yaml": "replicas: 2",
        "web/templates/web.yaml": template.replace(": 2,", ": {{ .Values.replicas }},"),
    }
    history.repository.write_file("shop/charts/web-1.0.0.tgz").write_bytes(pack(dependency))
    chart = {"shop/Chart.yaml": "{apiVersion: v2, name: shop, version: 1.0.0}"}
    [finding] = find_shortages(history.commit(configure() | chart))
    assert finding["message"].startswith(STALLS)
    assert "Helm value" not in finding["help"]


def test_address_of_a_host_port_is_not_printed(history):
    app = build_app("web", 3, container=build_port(hostIP="10.0.0.1"))
    [message] = list_messages(history.commit(configure() | write(app)))
    assert "host port 80/TCP of Deployment shop/web needs a node for each of 3 pods" in message


def test_anti_affinity_to_a_version_blocks_no_rollout(history):
    affinity = repel("web", labelSelector={"matchLabels": {"app": "web", "version": "1"}})
    app = build_app("web", 2, rolls=True, affinity=affinity)
    app["spec"]["template"]["metadata"]["labels"] = {"app": "web", "version": "1"}
    assert find_shortages(history.commit(configure() | write(app))) == []
    app["spec"]["replicas"] = 3
    assert list_messages(history.commit(write(app)))[0].startswith(CANNOT_RUN)


def test_anti_affinity_within_a_revision_limits_only_the_replicas(history):
    affinity = repel("web", matchLabelKeys=["pod-template-hash"])
    history.commit(configure() | write(build_app("web", 2, rolls=True, affinity=affinity)))
    assert find_shortages(history) == []
    history.commit(write(build_app("web", 3, rolls=True, affinity=affinity)))
    assert list_messages(history)[0].startswith(CANNOT_RUN)


@pytest.mark.parametrize(
    ("classes", "is_blocked"),
    [
        ([build_class("high", 10)], False),
        ([], False),
        ([build_class("high", 10, preemptionPolicy="Never")], True),
        ([build_class("high", 0)], True),
    ],
)
def test_surge_pod_has_the_room_of_what_it_may_preempt(history, classes, is_blocked):
    apps = build_app("web", rolls=True, priorityClassName="high"), build_app("db", 15)
    history.commit(configure() | write(*apps, *classes))
    assert len(find_shortages(history)) == is_blocked


def test_blocked_rollouts_of_some_nodes_are_one_finding(history):
    apps = [build_app(name, 2, "2Gi", rolls=True) for name in "abcd"]
    history.commit(configure() | write(*apps))
    [finding] = find_shortages(history)
    assert len(finding["objects"]) == 4
    history.commit(write(*apps, build_app("more")))
    assert [text.startswith(CANNOT_RUN) for text in list_messages(history)] == [True]


def test_device_confines_a_pod_to_the_profiles_that_list_it(history):
    pools = build_pool("general", None, None), build_pool("cards", 1, 1, devices={GPU: 1})
    history.commit(configure(*pools) | write(build_app("web", rolls=True, devices={GPU: 1})))
    assert list_messages(history) == [
        f"{STALLS}node profile cards has too little {GPU} left for its surge pod."
    ]


def test_advised_numbers_end_the_findings(history):
    history.commit(configure() | write(build_app("web", 20), build_app("db", 1, "4Gi")))
    [finding] = find_shortages(history)
    assert "room for at most 12 of the 20 pods of Deployment shop/web" in finding["help"]
    apps = build_app("web", 12), build_app("db", 1, "4Gi")
    history.commit(write(*apps, build_autoscaler("web", 2, 20)))
    [finding] = find_shortages(history)
    assert "Lower the maximum replicas to 12 or less." in finding["help"]
    for scalers in ([], [build_autoscaler("web", 2, 12)]):
        history.commit(write(*apps, *scalers))
        assert find_shortages(history) == []


@pytest.mark.parametrize(("maximum", "count"), [({}, 0), ({"maxReplicaCount": 100}, 1)])
def test_keda_needs_room_only_for_a_stated_maximum(history, maximum, count):
    spec = {"scaleTargetRef": {"name": "web"}, "triggers": [{"type": "redis"}], **maximum}
    scaler = build_object("ScaledObject", "web", api_version="keda.sh/v1alpha1", spec=spec)
    history.commit(configure() | write(build_app("web"), scaler))
    assert len(find_shortages(history)) == count
