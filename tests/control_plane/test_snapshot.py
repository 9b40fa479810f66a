"""`qoslint snapshot` and right-sizing, with a real API server, kubectl and Prometheus."""

import json
import math
import re
import subprocess
from pathlib import Path

import pytest

from qoslint.config.records import is_record
from qoslint.core.schema import validate_json
from qoslint.source.document import load_yaml
from tests.builders import build_object, deployment
from tests.control_plane.servers import History, run_prometheus
from tests.programs import require_program
from tests.remote.download.builders import chart_spec, flux_source, release
from tests.remote.download.servers import WebServer, pack
from tests.usage.snapshot.builders import YESTERDAY, days_ago, limit_range, live_node, live_pod

pytestmark = pytest.mark.slow

GUIDE = Path(__file__).parents[2] / "docs/reference/sizing.md"
FILE = "qoslint-snapshot.yaml"
CANARY = "canary-5e3c7"
GUARANTEED = "{requests: {cpu: 500m, memory: 512Mi}, limits: {cpu: 500m, memory: 512Mi}}"
SCALED = {
    "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "scaled"},
    "maxReplicas": 5,
}
DAY = 720  # samples
OOM = {"reason": "OOMKilled"}
LAST_REASON = "kube_pod_container_status_last_terminated_reason"
CHART = {
    "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
    "web/values.yaml": "server:\n  resources: {limits: {memory: 256Mi}}\n",
    "web/templates/app.yaml": deployment("remote", "{{ toJson .Values.server.resources }}"),
}


def add_canaries(obj):
    obj["metadata"]["annotations"] = {"note": CANARY}
    spec = obj.get("spec", {})
    for container in spec.get("template", obj).get("spec", {}).get("containers", ()):
        container.update(image=CANARY, command=[CANARY], env=[{"name": "KEY", "value": CANARY}])
    return obj


@pytest.fixture(scope="module")
def cluster(server):
    role = re.search(r'(?s)title="rbac.yaml"\n(.*?)```', GUIDE.read_text())[1]
    for obj in (
        load_yaml(role),
        *(build_object("Namespace", name, None) for name in ("shop", "jobs")),
        *(live_node(number, **{"karpenter.sh/nodepool": "general"}) for number in (1, 2)),
        build_object("Secret", "password", stringData={"password": CANARY}),
        build_object("PriorityClass", "high", None, "scheduling.k8s.io/v1", value=1000),
        build_object("RuntimeClass", "gvisor", None, "node.k8s.io/v1", handler="runsc"),
        limit_range(max={"memory": "1Gi"}),
        load_yaml(deployment("agent", "{requests: {memory: 1Gi}}", "jobs", kind="DaemonSet")),
        load_yaml(deployment("overlay", namespace="jobs")),
        live_pod("plain"),
        live_pod("broken"),
        *(live_pod(name) for name in ("killed", "young", "database", "scaled")),
        build_object("HorizontalPodAutoscaler", "scaled", "shop", "autoscaling/v1", spec=SCALED),
        live_pod("remote", killed_at="256Mi"),
        build_object("ResourceQuota", "total", "default", spec={"hard": {"pods": "10"}}),
    ):
        server.create(add_canaries(obj))
    return server


def log_in(cluster, name, namespace):
    """Return a kubeconfig with the guide's role in one namespace, or in all for None."""
    kind = "RoleBinding" if namespace else "ClusterRoleBinding"
    binding = build_object(kind, name, namespace, "rbac.authorization.k8s.io/v1")
    binding["roleRef"] = {"kind": "ClusterRole", "name": "qoslint-snapshot"}
    binding["subjects"] = [{"kind": "ServiceAccount", "name": name, "namespace": "shop"}]
    cluster.create(binding)
    cluster.create(build_object("ServiceAccount", name))
    path = f"/api/v1/namespaces/shop/serviceaccounts/{name}/token"
    token = cluster.request("POST", path, {"spec": {}})["status"]["token"]
    return cluster.write_kubeconfig(token, "shop")


@pytest.fixture(scope="module")
def prometheus(tmp_path_factory):
    require_program("promtool")

    def history(pod, peak, cores, days=0, **labels):
        labels = {"cluster": "prod", "namespace": "shop", "pod": pod, "container": "app", **labels}
        return History(labels, [peak / 2] * 30 + [peak] + [peak / 2] * 30, cores, days * 86400)

    def watched(pod, samples, peak, days=0, restarts=(0,), limit=1024, gauges=()):
        """Return a steady container that kube-state-metrics knows too."""
        labels = {"cluster": "prod", "namespace": "shop", "pod": pod, "container": "app"}
        counter = [restarts[0]] * (samples - len(restarts)) + list(restarts)
        states = (
            ("kube_pod_container_status_restarts_total", {}, counter),
            ("kube_pod_container_resource_limits", {"resource": "memory"}, [limit << 20] * samples),
        )
        return History(labels, [peak] * samples, 0.1, days * 86400, (*states, *gauges))

    kills = [(LAST_REASON, OOM, [1] * 20)]
    cache = [("container_memory_total_active_file_bytes", {}, [800 << 20] * DAY)]
    mapped = [
        ("container_memory_rss", {}, [50 << 20] * 180),
        ("container_memory_mapped_file", {}, [30 << 20] * 180),
    ]
    histories = [
        watched("killed-7f9b8c5d44-b7qzt", DAY, 200, 8, [0] + [1] * 10 + [2] * 10, 512, kills),
        watched("killed-6d4cf56db6-x2k9l", 8 * DAY, 200),
        watched("young-6d4cf56db6-x2k9l", 180, 100, gauges=mapped),
        watched("young-6d4cf56db6-b7qzt", 20, 60, restarts=(0, 1)),  # for an unknown reason
        watched("database-6d4cf56db6-x2k9l", DAY, 992, gauges=cache),
        watched("scaled-7f9b8c5d44-b7qzt", 4 * DAY, 100, days=4),
        watched("scaled-6d4cf56db6-x2k9l", 5 * DAY, 100),
        history("plain-6d4cf56db6-x2k9l", 300, 0.2),
        history("plain-7f9b8c5d44-b7qzt", 510, 0.1, days=5),  # replaced
        history("plain-5c8d7b6f99-m4wvn", 900, 0.9, days=20),  # before the window
        history("plain-6d4cf56db6-x2k9l", 900, 0.9, cluster="dev"),
        history("plain-6d4cf56db6-x2k9l", 900, 0.9, container=""),
        history("overlay-6d4cf56db6-x2k9l", 200, 0.04, namespace="jobs"),
        history("remote-6d4cf56db6-x2k9l", 100, 0.02),
        history("broken-6d4cf56db6-x2k9l", math.nan, math.nan),
    ]
    with run_prometheus(tmp_path_factory.mktemp("prometheus"), histories) as url:
        yield url


@pytest.fixture
def take_snapshot(cluster, prometheus, qoslint, programs, monkeypatch):
    monkeypatch.setenv("KUBECONFIG", str(cluster.write_kubeconfig(cluster.token)))
    monkeypatch.setenv("QOSLINT_PROMETHEUS_TOKEN", CANARY)
    options = ("--prometheus", prometheus, "--prometheus-selector", 'cluster="prod"')
    return lambda *more: qoslint("snapshot", *options, *more)


@pytest.fixture
def chart_url(cluster, monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", str(cluster.home / "tls.crt"))
    charts = WebServer(cluster.home, cluster.home / "tls.crt")
    charts.add_chart("web", "1.0.0", pack(CHART))
    (cluster.home / "web.tgz").write_bytes(pack(CHART))
    yield charts.url
    charts.stop()


def list_rules(result):
    return sorted(finding["rule"] for finding in json.loads(result.stdout)["findings"])


def test_documented_role_reads_everything_but_no_secrets(cluster, take_snapshot, tmp_path):
    result = take_snapshot("--kubeconfig", log_in(cluster, "reader", None))
    assert "No usable measurements for 1 workload: shop/Deployment/broken." in result.stderr
    text = (tmp_path / FILE).read_text()
    data = load_yaml(text)
    assert list(validate_json(data, "snapshot")) == []
    assert "incomplete" not in data
    assert data["kubernetes"] == cluster.version
    assert [(node["name"], node["count"]) for node in data["nodes"]] == [("general", 2)]
    objects = [obj for obj in data["objects"] if not is_record(obj)]
    names = [obj["metadata"]["name"] for obj in objects if obj["kind"] != "Namespace"]
    assert names == ["bounds", "total", "high", "gvisor", "agent"]
    kill = {"oomKills": 1, "oomKilled": YESTERDAY, "oomLimit": "256Mi"}
    # These have about two hours of history, and no other metrics.
    usage = {key: entry for key, entry in data["usage"].items() if entry.pop("days") < 0.2}
    assert "No OOM history for 3 of 7 containers" in result.stderr
    assert usage == {
        "jobs/Deployment/overlay/app": {"memory": "200Mi", "cpu": "40m"},
        "shop/Deployment/plain/app": {"memory": "512Mi", "cpu": "200m"},
        "shop/Deployment/remote/app": {"memory": "100Mi", "cpu": "20m", **kill},
    }
    assert not re.search(rf"{CANARY}|10.1.2.\d|127\.0", text + result.stderr)


def test_fixed_pods_are_accepted(cluster, take_snapshot, chart_url, repository, qoslint):
    root = repository.root
    repository.write(
        {
            ".qoslint.yaml": f"snapshot: {FILE}\nfetch: {{allowHosts: [127.0.0.1]}}",
            "plain.yaml": deployment("plain", GUARANTEED),
            "base/app.yaml": deployment("overlay"),
            "base/kustomization.yaml": "resources: [app.yaml]",
            "overlay/kustomization.yaml": "namespace: jobs\nresources: [../base]",
            "source.yaml": flux_source("HelmRepository", chart_url),
            "release.yaml": release(*chart_spec("1.0.0")),
        }
    )
    assert take_snapshot().returncode == 0
    check = ("check", "--fetch", "--select=QOS103,QOS412,QOS414,QOS508,QOS509", "-o", "json")
    assert set(list_rules(qoslint(*check))) == {"QOS103", "QOS412", "QOS414", "QOS508", "QOS509"}
    fixed = qoslint("check", "--fix", "--unsafe-fixes")
    assert "3 containers resized in 3 files" in fixed.stderr
    assert "CPU +80m, memory +480Mi" in fixed.stderr
    assert list_rules(qoslint(*check)) == []
    assert qoslint("check", "--fix", "--unsafe-fixes", "--dry-run").stdout == ""

    values = json.dumps(load_yaml((root / "release.yaml").read_text())["spec"]["values"])
    admitted = []
    for command in (
        ["cat", "plain.yaml"],
        ["kubectl", "kustomize", "overlay"],
        ["helm", "template", cluster.home / "web.tgz", "--values", "-"],
    ):
        obj = load_yaml(subprocess.check_output(command, cwd=root, input=values, text=True))
        pod = build_object(
            "Pod", "new", obj["metadata"]["namespace"], spec=obj["spec"]["template"]["spec"]
        )
        pod = cluster.send("POST", pod, "?dryRun=All")
        requests = pod["spec"]["containers"][0]["resources"]["requests"]
        admitted.append((pod["status"]["qosClass"], requests["memory"]))
    assert admitted == [("Guaranteed", "672Mi"), ("Burstable", "240Mi"), ("Burstable", "336Mi")]


def test_evidence_decides_what_is_resized(take_snapshot, repository, qoslint):
    resources = "{requests: {cpu: 1, memory: 1000Mi}, limits: {memory: 1Gi}}"
    names = ("killed", "young", "database", "scaled")
    repository.write({"overlays/prod/all.yaml": "".join(deployment(n, resources) for n in names)})
    assert "Next: qoslint check\n" in take_snapshot("--cluster=prod").stderr
    data = load_yaml((repository.root / "qoslint-snapshot-prod.yaml").read_text())
    assert (data["cluster"], data["autoscalers"]) == ("prod", {"shop/Deployment/scaled": ["cpu"]})
    killed, young, database, scaled = (data["usage"][f"shop/Deployment/{n}/app"] for n in names)
    assert (killed["oomKills"], killed["oomLimit"], killed["days"]) == (2, "512Mi", 9)
    assert killed["oomKilled"] in (days_ago(8), days_ago(9))
    assert (young["days"], young["resident"]) == (pytest.approx(0.25, abs=0.011), "80Mi")
    assert "oomKills" not in young
    assert (database["resident"], database["oomKills"]) == ("192Mi", 0)
    assert (scaled["days"], scaled["oomKills"]) == (8, 0)

    output = qoslint("check", "--fix", "--unsafe-fixes", "--downsize").stderr
    resized = re.findall(r"(?m)^Deployment shop/(\w+) \[app]\s+(\w+) +\S+ +(\S+)", output)
    assert resized == [("killed", "cpu", "120m/-"), ("scaled", "memory", "128Mi/1Gi")]
    for reason, container in (
        ("it was OOM-killed", "killed [app]: memory"),
        ("page cache, which the kernel reclaims", "database [app]: memory"),
        ("depends on the request", "scaled [app]: cpu"),
    ):
        assert f"{reason}:\n  Deployment shop/{container} in prod" in output
    assert re.search(r"7 days of history:\n.*\n.*young \[app]: cpu.*\n.*young \[app]: mem", output)


def test_namespace_only_user_leaves_the_rest_unknown(cluster, take_snapshot, repository, qoslint):
    result = take_snapshot("--kubeconfig", log_in(cluster, "developer", "shop"))
    assert "Not in the snapshot: nodes, priorityclasses and runtimeclasses;" in result.stderr
    assert "Cannot get the namespace kube-system" in result.stderr
    data = load_yaml((repository.root / FILE).read_text())
    kinds = [obj["kind"] for obj in data["objects"] if not is_record(obj)]
    assert kinds == ["Namespace", "LimitRange"]
    assert {key.partition("/")[0] for key in data["usage"]} == {"shop"}
    repository.write(
        {
            ".qoslint.yaml": f"clusters: [{{name: prod, paths: [.], snapshot: {FILE}}}]",
            "app.yaml": deployment("new", GUARANTEED) + "      priorityClassName: other\n",
        }
    )
    assert qoslint("check").returncode == 0
    take_snapshot()
    assert qoslint("check").returncode == 1


def test_failure_is_one_line_and_keeps_the_file(cluster, take_snapshot, tmp_path):
    take_snapshot()
    text = (tmp_path / FILE).read_text()
    unreachable = cluster.write_kubeconfig(cluster.token)
    unreachable.write_text(unreachable.read_text().replace(f":{cluster.connection.port}", ":1"))
    for options, message in (
        (["--kubeconfig", cluster.write_kubeconfig("wrong")], "You must be logged in"),
        (["--kubeconfig", unreachable], "was refused"),
        (["--kube-context=other"], "context"),
        (['--prometheus-selector=cluster="other"'], "Prometheus has no values"),
        (["--prometheus-selector="], """2 clusters; pass --prometheus-selector 'cluster="prod"'"""),
        (["--prometheus-selector=cluster="], "HTTP 400"),
        (["--prometheus=", "--prometheus-selector="], "the metrics API has no usage"),
    ):
        result = take_snapshot(*options)
        (line,) = result.stderr.splitlines()
        assert message in line
        assert (result.returncode, (tmp_path / FILE).read_text()) == (2, text)
