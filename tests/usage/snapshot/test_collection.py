"""The parts of `qoslint snapshot` that the real servers of `tests/control_plane` cannot show."""

import datetime
import json
import threading
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from qoslint.core.errors import SnapshotError
from qoslint.source.document import load_yaml
from qoslint.usage.snapshot.kubectl import Kubectl, RequestError
from qoslint.usage.snapshot.objects import build_pools, reduce_object
from qoslint.usage.snapshot.prometheus import Prometheus
from qoslint.usage.snapshot.usage import ContainerUsage, OomKill, UsageHistory, WorkloadUsage
from tests.builders import build_object, deployment
from tests.usage.snapshot.builders import days_ago, live_node, live_pod, snapshot

PODS = "/api/v1/pods?limit=500"
METRICS = "/apis/metrics.k8s.io/v1beta1/pods?limit=500"
SYSTEM = "/api/v1/namespaces/kube-system"
VPA_API = "/apis/autoscaling.k8s.io/v1"
WEB = "shop/Deployment/web/app"
ROLLOUT = "shop/Rollout/web/app"
FILE = "qoslint-snapshot.yaml"


def build_pool_profiles(nodes):
    return [pool.profile for pool in build_pools(nodes)]


@pytest.fixture
def api(monkeypatch):
    """The responses of the API server by path, or the reason of an error. Other lists are empty."""
    responses = {
        "/version": {"gitVersion": "v1.33.5-eks-113cf36"},
        PODS: {"items": [live_pod("web")]},
    }

    def get(_, path):
        if isinstance(response := responses.get(path, {}), str):
            raise RequestError(f"Error from server ({response}): no")
        return response

    monkeypatch.setattr(Kubectl, "get", get)
    monkeypatch.setattr(Kubectl, "find_default_namespace", lambda _: "shop")
    return responses


@pytest.fixture
def sample(api, qoslint, tmp_path):
    """Return the usage section after a snapshot in which every pod has the given usage."""

    def run(memory, cpu="41000000n"):
        containers = [{"name": "app", "usage": {"memory": memory, "cpu": cpu}}]
        pods = [pod for path in api if path.startswith(PODS) for pod in api[path]["items"]]
        api[METRICS] = {"items": [{**pod, "containers": containers} for pod in pods]}
        assert "one sample" in qoslint("snapshot").stderr
        return load_yaml((tmp_path / "qoslint-snapshot.yaml").read_text())["usage"]

    return run


def test_metrics_api_gives_a_rounded_sample(sample):
    assert sample("517000Ki") == {WEB: {"memory": "512Mi", "cpu": "45m", "sample": True}}


def test_amount_stays_until_usage_rises_or_clearly_falls(sample):
    written = [sample(f"{peak}Mi")[WEB]["memory"] for peak in (505, 490, 513, 470)]
    assert written == ["512Mi", "512Mi", "528Mi", "472Mi"]


def test_lists_are_read_page_by_page(api, sample):
    api[PODS]["metadata"] = {"continue": "a/b"}
    api[f"{PODS}&continue=a%2Fb"] = {"items": [live_pod("api")]}
    assert list(sample("1Mi")) == ["shop/Deployment/api/app", WEB]


@pytest.mark.parametrize(
    ("api_version", "kind", "name", "expected"),
    [
        ("batch/v1", "Job", "backup-29481120", ["shop/CronJob/backup/app"]),
        ("postgresql.cnpg.io/v1", "Cluster", "db", ["shop/Cluster/db/app"]),
        ("v1", "ReplicationController", "api-3", ["shop/DeploymentConfig/api/app"]),
        ("v1", "ReplicationController", "copy", ["shop/ReplicationController/copy/app"]),
        ("v1", "Node", "ip-10-1-2-3", []),
    ],
)
def test_pod_is_recorded_under_its_workload(api, sample, api_version, kind, name, expected):
    pod = live_pod("other")
    pod["metadata"]["ownerReferences"][0].update(apiVersion=api_version, kind=kind, name=name)
    pod["metadata"]["labels"]["deploymentconfig"] = "api"
    api[PODS]["items"].append(pod)
    assert list(sample("1Mi")) == sorted([*expected, WEB])


@pytest.mark.parametrize(("age", "limit"), [(10, "1Gi"), (20, None)])
def test_oom_kill_outlives_its_pod_within_the_window(repository, sample, age, limit):
    kill = {"oomKilled": days_ago(age), "oomLimit": "1Gi"}
    repository.write({"qoslint-snapshot.yaml": snapshot({"shop/web": kill})})
    assert sample("1Mi")[WEB].get("oomLimit") == limit


def test_other_file_is_not_overwritten(api, repository, qoslint):
    repository.write({"web.yaml": deployment()})
    assert "not written by `qoslint snapshot`" in qoslint("snapshot", "-o", "web.yaml").stderr
    assert (repository.root / "web.yaml").read_text() == deployment()


def test_snapshot_of_another_cluster_is_replaced_only_once_it_is_deleted(api, qoslint, tmp_path):
    api[SYSTEM] = {"metadata": {"uid": "first"}}
    assert "kube-system" not in qoslint("snapshot").stderr
    text = (tmp_path / FILE).read_text()
    assert "first" not in text
    # A user who cannot read the identity neither checks nor erases it.
    api[SYSTEM] = "Forbidden"
    assert "another cluster can replace this one" in qoslint("snapshot").stderr
    api[SYSTEM] = {"metadata": {"uid": "second"}}
    result = qoslint("snapshot")
    assert "delete the file if the cluster was rebuilt" in result.stderr
    assert (result.returncode, (tmp_path / FILE).read_text()) == (2, text)
    (tmp_path / FILE).unlink()
    assert qoslint("snapshot").returncode == 0


@pytest.mark.parametrize(
    ("discovery", "is_unknown"),
    [
        ("NotFound", False),
        ({"resources": [{"name": "verticalpodautoscalercheckpoints"}]}, False),
        ({"resources": [{"name": "verticalpodautoscalers"}]}, True),
        ("Forbidden", True),
    ],
)
def test_refused_list_matters_only_if_the_api_may_exist(
    api, qoslint, tmp_path, discovery, is_unknown
):
    api[VPA_API] = discovery
    for scope in ("", "/namespaces/shop"):
        api[f"{VPA_API}{scope}/verticalpodautoscalers?limit=500"] = "Forbidden"
    assert ("Nothing is lowered" in qoslint("snapshot").stderr) is is_unknown
    incomplete = load_yaml((tmp_path / FILE).read_text()).get("incomplete")
    assert incomplete == ({"verticalpodautoscalers": []} if is_unknown else None)


def run_pod(name, millicores, node="", first_step=0):
    """Return the usage of a pod with the given CPU samples, which are 11 minutes apart."""
    seconds = 660 * len(millicores)
    history = UsageHistory(660 * first_step, 660 * first_step + seconds, seconds)
    return name, "app", ContainerUsage(2**20, {node: millicores}, history)


def build_owned_pod(name, kind, phase="Running"):
    pod = {**live_pod("web"), "status": {"phase": phase}}
    pod["metadata"]["name"] = name
    pod["metadata"]["ownerReferences"][0].update(kind=kind, name="web")
    return pod


QUIET = [run_pod(f"web-{number}", [100] * 1000, f"node-{number}") for number in range(1, 40)]
BUSY = run_pod("web-0", [900] * 1000, "node-0")
SHORT = run_pod("web-0", [2000] * 8, "node-0")
REPLACED = [run_pod(f"web-x{n}", [900] * 40, "node-0", first_step=40 * n) for n in range(25)]


@pytest.mark.parametrize(
    ("kind", "pods", "expected"),
    [
        ("Deployment", [QUIET[0], SHORT], "100m"),
        ("StatefulSet", [QUIET[0], SHORT], "100m"),
        ("DaemonSet", [QUIET[0], SHORT], "100m"),
        ("Deployment", [*QUIET, BUSY], "100m"),
        ("StatefulSet", [*QUIET, BUSY], "900m"),
        ("DaemonSet", [*QUIET, *REPLACED], "900m"),
        # Together, short-lived pods count as much as they ran.
        ("Deployment", [QUIET[0], *(run_pod(f"x{n}", [900] * 3) for n in range(30))], "900m"),
        ("Deployment", [run_pod("web-0", [2000] + [100] * 9)], "100m"),
        ("Deployment", [run_pod("web-0", [300])], "300m"),
    ],
)
def test_cpu_samples_are_pooled(kind, pods, expected):
    usage = WorkloadUsage(datetime.date.today())
    for name, _, _ in pods:
        usage.add_pod(build_owned_pod(name, kind))
    usage.add_measurements("shop", pods)
    assert usage.build_entries({})[f"shop/{kind}/web/app"]["cpu"] == expected


def build_namesake_pod(kind):
    """Return a pod of a DeploymentConfig or a Rollout that is named `web`."""
    controller, suffix, label = {
        "DeploymentConfig": ("ReplicationController", "3", {"deploymentconfig": "web"}),
        "Rollout": ("ReplicaSet", "7b9f8c", {"rollouts-pod-template-hash": "7b9f8c"}),
    }[kind]
    pod = live_pod("web")
    pod["metadata"] |= {"name": f"web-{suffix}-m4wvn", "labels": label}
    pod["metadata"]["ownerReferences"][0].update(kind=controller, name=f"web-{suffix}")
    return pod


@pytest.mark.parametrize(
    ("kind", "former_pod", "has_deployment_pod", "owners"),
    [
        ("DeploymentConfig", "web-5c6d7f-b7qzt", True, ["Deployment"]),
        ("DeploymentConfig", "web-2-b7qzt", True, ["DeploymentConfig"]),
        ("Rollout", "web-5c6d7f-b7qzt", True, ["Deployment", "Rollout"]),
        ("Rollout", "web-7b9f8c-b7qzt", True, ["Deployment", "Rollout"]),
        # A Deployment without pods may only hold the template of the Rollout.
        ("Rollout", "web-5c6d7f-b7qzt", False, ["Rollout"]),
    ],
)
def test_former_pod_of_two_workloads_with_one_name(kind, former_pod, has_deployment_pod, owners):
    usage = WorkloadUsage(datetime.date.today())
    usage.add_controller("shop", "apps", "Deployment", "web")
    usage.add_pod(build_namesake_pod(kind))
    if has_deployment_pod:
        usage.add_pod(live_pod("web"))

    usage.add_measurements("shop", [run_pod(former_pod, [100])])

    assert list(usage.build_entries({})) == [f"shop/{owner}/web/app" for owner in owners]


@pytest.fixture
def migration():
    """A collector with a Deployment and a Rollout named `web`, and the names of their pods."""
    usage = WorkloadUsage(datetime.date.today())
    pods = [live_pod("web"), build_namesake_pod("Rollout")]
    for pod in pods:
        usage.add_pod(pod)
    return usage, [pod["metadata"]["name"] for pod in pods]


def test_former_pod_of_a_deployment_or_rollout_adds_its_peak_but_no_days_or_cpu(migration):
    usage, (deployment_pod, rollout_pod) = migration
    name, container, idle = run_pod("web-5c6d7f-b7qzt", [10] * 5000)
    former = name, container, replace(idle, memory=896 * 2**20)
    current = [
        run_pod(deployment_pod, [200] * 131, first_step=5000),
        run_pod(rollout_pod, [900] * 131, first_step=5000),
    ]

    usage.add_measurements("shop", [former, *current])

    assert usage.build_entries({}) == {
        WEB: {"memory": "896Mi", "cpu": "200m", "days": 1},
        ROLLOUT: {"memory": "896Mi", "cpu": "900m", "days": 1},
    }


def test_former_pod_of_a_deployment_or_rollout_adds_its_oom_kills_to_both(migration):
    usage, _ = migration
    today = datetime.date.today().isoformat()

    usage.add_measurements("shop", [], [("web-5c6d7f-b7qzt", "app", OomKill(2**30, today, 3))])

    kills = {"oomKills": 3, "oomKilled": today, "oomLimit": "1Gi"}
    assert usage.build_entries({}) == {WEB: kills, ROLLOUT: kills}


@pytest.mark.parametrize(
    ("pod", "entry"), [(live_pod("web"), WEB), (build_namesake_pod("Rollout"), ROLLOUT)]
)
def test_the_only_workload_with_a_pod_does_not_get_the_history_of_the_other(pod, entry):
    usage = WorkloadUsage(datetime.date.today())
    usage.add_controller("shop", "apps", "Deployment", "web")
    usage.add_controller("shop", "argoproj.io", "Rollout", "web")
    usage.add_pod(pod)

    usage.add_measurements("shop", [run_pod("web-5c6d7f-b7qzt", [900] * 2000)])

    assert usage.build_entries({}) == {entry: {"memory": "1Mi", "sample": True}}


def test_former_pod_of_a_rollout_alone_adds_its_days_and_cpu():
    usage = WorkloadUsage(datetime.date.today())
    usage.add_pod(build_namesake_pod("Rollout"))

    usage.add_measurements("shop", [run_pod("web-5c6d7f-b7qzt", [900] * 131)])

    assert usage.build_entries({}) == {ROLLOUT: {"memory": "1Mi", "cpu": "900m", "days": 1}}


def test_only_running_pods_with_generated_names_identify_a_cluster():
    usage = WorkloadUsage(datetime.date.today())
    usage.add_pod(build_owned_pod("web-0", "StatefulSet"))
    usage.add_pod(build_owned_pod("web-x2k9l", "DaemonSet"))
    usage.add_pod(build_owned_pod("web-b7qzt", "DaemonSet", "Pending"))
    usage.add_pod(build_owned_pod("web-m4wvn", "Job", "Succeeded"))
    usage.add_pod(
        build_object("Pod", "debug-xxxxx", spec={"containers": []}, status={"phase": "Running"})
    )
    assert usage.unique_pods == {"shop": {"web-x2k9l"}}


def test_mixed_pool_is_described_by_its_largest_node():
    pool = {"karpenter.sh/nodepool": "general"}
    (profile,) = build_pool_profiles(
        live_node(number, memory, **pool, **{"kubernetes.io/arch": arch})
        for number, memory, arch in ((1, "64Gi", "arm64"), (2, "8Gi", "amd64"))
    )
    assert (profile["capacity"]["memory"], profile["count"], profile["labels"]) == ("64Gi", 2, pool)


def test_nodes_without_a_pool_are_grouped_anonymously():
    profiles = build_pool_profiles([live_node(1), live_node(2), live_node(3, "32Gi", disk="ssd")])
    assert [(item["name"], item["count"], item.get("labels")) for item in profiles] == [
        ("node", 2, None),
        ("node-2", 1, {"disk": "ssd"}),
    ]


def test_only_injector_annotations_are_kept():
    namespace = build_object("Namespace", "shop", None)
    namespace["metadata"]["annotations"] = {"linkerd.io/inject": "enabled", "webhook": "secret"}
    reduced = reduce_object("v1", "Namespace", namespace)
    assert reduced["metadata"]["annotations"] == {"linkerd.io/inject": "enabled"}


def test_daemon_set_that_names_nodes_is_omitted():
    text = deployment(kind="DaemonSet") + "      nodeSelector: {kubernetes.io/hostname: db1.corp}"
    assert reduce_object("apps/v1", "DaemonSet", load_yaml(text)) is None


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.headers = self.headers
        status, body = self.server.reply
        self.send_response_only(status)
        self.send_header("Location", "/login")
        self.end_headers()
        self.wfile.write(body.encode())


@pytest.fixture
def gateway(monkeypatch):
    """An HTTP server in front of Prometheus. It answers only once it is told to."""
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.url = f"http://127.0.0.1:{server.server_port}"
        yield server


@pytest.mark.parametrize(
    ("status", "body", "message"),
    [
        (401, "bad token hunter2", "HTTP 401: check QOSLINT_PROMETHEUS_TOKEN"),
        (302, "", "HTTP 302"),
        (200, "<html>", "did not return a Prometheus query result"),
        (200, json.dumps({"warnings": ["store down"]}), "partial data. store down"),
    ],
)
def test_credentials_are_sent_but_not_printed(
    api, gateway, qoslint, monkeypatch, status, body, message
):
    monkeypatch.setenv("QOSLINT_PROMETHEUS_TOKEN", "hunter2")
    gateway.reply = status, body
    threading.Thread(target=gateway.handle_request, daemon=True).start()
    result = qoslint("snapshot", "--prometheus", gateway.url, "--prometheus-header", "X-Org: a")
    assert (gateway.headers["Authorization"], gateway.headers["X-Org"]) == ("Bearer hunter2", "a")
    (line,) = result.stderr.splitlines()
    assert message in line
    assert "hunter2" not in line


@pytest.mark.parametrize(
    ("url", "message"),
    [
        (None, "did not answer"),
        ("http://user:hunter2@127.0.0.1:1", "^cannot connect to Prometheus; check --prometheus$"),
        ("prometheus:9090", "needs an http or https URL"),
    ],
)
def test_unreachable_prometheus(gateway, url, message):
    with pytest.raises(SnapshotError, match=message):
        Prometheus(url or gateway.url, {}, "", 0.05).query("up", "shop", "1d")


def test_kubectl_that_hangs_is_stopped(repository, monkeypatch):
    repository.write({"kubectl": "#!/bin/sh\nexec /bin/sleep 60\n"})
    (repository.root / "kubectl").chmod(0o755)
    monkeypatch.setenv("PATH", str(repository.root))
    with pytest.raises(SnapshotError, match="did not answer"):
        Kubectl(0.05).get("/version")
