"""Whose usage a snapshot records, with two real API servers and a Prometheus for each."""

import json
import os

import pytest

from qoslint.source.document import load_yaml
from tests.builders import build_object, deployment
from tests.control_plane.servers import History, run_control_plane, run_prometheus
from tests.programs import require_program
from tests.usage.snapshot.builders import live_pod, memory

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("programs")]

FILE = "qoslint-snapshot-prod.yaml"
DEPLOYMENTS = ("restarted", "rolled", "steady")
REPLICAS = [f"db-{number}" for number in range(24)]
DAY = 720  # samples
VPA_API = "autoscaling.k8s.io/v1"
VPA_DEFINITION = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: verticalpodautoscalers.autoscaling.k8s.io
  annotations: {api-approved.kubernetes.io: "unapproved, a test"}
spec:
  group: autoscaling.k8s.io
  scope: Namespaced
  names: {kind: VerticalPodAutoscaler, plural: verticalpodautoscalers}
  versions:
    - name: v1
      served: true
      storage: true
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
"""


def populate(server, suffix):
    """Create the same workloads in each cluster. Only the generated names differ."""
    pods = [live_pod(name) for name in DEPLOYMENTS]
    for pod in pods:
        pod["metadata"]["name"] = pod["metadata"]["name"].replace("x2k9l", suffix)
    for name in REPLICAS:
        pods.append(live_pod("db", "data"))
        pods[-1]["metadata"]["name"] = name
        pods[-1]["metadata"]["ownerReferences"][0].update(kind="StatefulSet", name="db")
    for name in ("shop", "data"):
        server.create(build_object("Namespace", name, None))
    for pod in pods:
        server.create({**pod, "status": {"phase": "Running"}})


def build_history(pod, cores, age=0, namespace="shop", **labels):
    """Return a container that uses 100Mi, and was last measured `age` samples ago."""
    labels = {"namespace": namespace, "pod": pod, "container": "app", **labels}
    restarts = ("kube_pod_container_status_restarts_total", {}, [0] * len(cores))
    return History(labels, [100] * len(cores), cores, 120 * age, (restarts,))


def iter_histories(suffix, days):
    yield build_history(f"steady-6d4cf56db6-{suffix}", [0.1] * days * DAY)
    # Each restart begins a series, and the second container lives for only 40 minutes.
    start, restarted = [2.0] * 5, f"restarted-6d4cf56db6-{suffix}"
    yield build_history(restarted, start + [0.1] * DAY, DAY + 25, id="first")
    yield build_history(restarted, start + [0.1] * 15, DAY + 5, id="second")
    yield build_history(restarted, start + [0.1] * DAY, id="third")
    yield build_history(f"rolled-6d4cf56db6-{suffix}", [0.1] * 2 * DAY)
    yield build_history("rolled-7f9b8c5d44-m4wvn", [2.0] * 45, DAY)
    for name in REPLICAS:
        yield build_history(name, [0.8 if name == "db-7" else 0.05] * 90, namespace="data")


@pytest.fixture(scope="module")
def kubeconfig(server, tmp_path_factory):
    """A file with the contexts prod, which is `server`, and staging, which is the current one."""
    directory = os.environ["QOSLINT_TEST_CONTROL_PLANE"]
    with run_control_plane(directory, tmp_path_factory.mktemp("staging")) as staging:
        config = {"clusters": [], "users": [], "contexts": [], "current-context": "staging"}
        for name, cluster, suffix in (("prod", server, "x2k9l"), ("staging", staging, "b7qzt")):
            populate(cluster, suffix)
            address = {
                "server": f"https://127.0.0.1:{cluster.connection.port}",
                "certificate-authority": str(cluster.home / "tls.crt"),
            }
            config["clusters"].append({"name": name, "cluster": address})
            config["users"].append({"name": name, "user": {"token": cluster.token}})
            config["contexts"].append({"name": name, "context": {"cluster": name, "user": name}})
        path = staging.home / "both"
        path.write_text(json.dumps(config))
        yield path


@pytest.fixture(scope="module")
def urls(tmp_path_factory):
    require_program("promtool")
    with (
        run_prometheus(tmp_path_factory.mktemp("prod"), iter_histories("x2k9l", 8)) as prod,
        run_prometheus(tmp_path_factory.mktemp("staging"), iter_histories("b7qzt", 1)) as staging,
    ):
        yield {"prod": prod, "staging": staging}


@pytest.fixture
def take_snapshot(kubeconfig, urls, qoslint, monkeypatch):
    monkeypatch.setenv("KUBECONFIG", str(kubeconfig))

    def run(*options, metrics="prod"):
        return qoslint("snapshot", "--cluster=prod", "--prometheus", urls[metrics], *options)

    return run


def test_prometheus_of_another_cluster_is_refused(take_snapshot, tmp_path):
    result = take_snapshot("--kube-context=prod", metrics="staging")
    # It has the pods of the StatefulSet, which are most of the cluster's.
    assert "knows only 0 of the cluster's 3 running pods" in result.stderr
    assert (result.returncode, (tmp_path / FILE).exists()) == (2, False)


def test_stateful_set_alone_does_not_confirm_the_metrics(take_snapshot, tmp_path):
    result = take_snapshot("--kube-context=prod", "--namespace=data", metrics="staging")
    assert "No running pod has a generated name" in result.stderr
    assert load_yaml((tmp_path / FILE).read_text())["unconfirmed"] is True


def test_forgotten_context_keeps_the_file(take_snapshot, tmp_path):
    assert take_snapshot("--kube-context=prod").returncode == 0
    text = (tmp_path / FILE).read_text()
    for metrics in ("prod", "staging"):
        result = take_snapshot(metrics=metrics)
        line = " ".join(result.stderr.split())
        assert f"{FILE} is of another cluster" in line
        assert (result.returncode, (tmp_path / FILE).read_text()) == (2, text)
    assert take_snapshot("--kube-context=prod").returncode == 0


def test_cpu_ignores_starts_and_short_pods_but_not_a_busy_replica(take_snapshot, tmp_path):
    take_snapshot("--kube-context=prod")
    usage = load_yaml((tmp_path / FILE).read_text())["usage"]
    assert {key.split("/")[2]: entry["cpu"] for key, entry in usage.items()} == {
        "restarted": "100m",
        "rolled": "100m",
        "steady": "100m",
        "db": "800m",
    }


def test_vertical_autoscaler_outside_git_is_respected(server, take_snapshot, repository, qoslint):
    repository.write({"envs/prod/app.yaml": deployment("steady", memory(2000, 4000))})

    def downsize(*options):
        notes = take_snapshot("--kube-context=prod", *options).stderr
        result = qoslint("check", "--fix", "--unsafe-fixes", "--downsize", "--dry-run")
        return "128Mi" in result.stdout, notes + result.stderr

    # This user may list everything in the namespace, except VerticalPodAutoscalers.
    rule = {"apiGroups": ["", "apps", "autoscaling"], "resources": ["*"], "verbs": ["list"]}
    rbac = "rbac.authorization.k8s.io/v1"
    subjects = [{"kind": "ServiceAccount", "name": "reader", "namespace": "shop"}]
    role = {"kind": "Role", "name": "reader"}
    server.connection.close()  # The server drops an idle one; the next request reconnects.
    server.create(build_object("ServiceAccount", "reader"))
    server.create(build_object("Role", "reader", "shop", rbac, rules=[rule]))
    server.create(
        build_object("RoleBinding", "reader", "shop", rbac, roleRef=role, subjects=subjects)
    )
    path = "/api/v1/namespaces/shop/serviceaccounts/reader/token"
    token = server.request("POST", path, {"spec": {}})["status"]["token"]
    reader = "--kubeconfig", server.write_kubeconfig(token, "shop"), "--kube-context=test"
    assert downsize(*reader)[0]

    server.create(load_yaml(VPA_DEFINITION))
    server.wait_until(lambda: "verticalpod" in str(server.request("GET", f"/apis/{VPA_API}")))
    is_lowered, output = downsize(*reader)
    assert not is_lowered
    assert "could list VerticalPodAutoscalers" in output

    for mode, expected in (("Off", True), ("Initial", False)):
        spec = {
            "targetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "steady"},
            "updatePolicy": {"updateMode": mode},
        }
        server.create(
            build_object("VerticalPodAutoscaler", mode.lower(), "shop", VPA_API, spec=spec)
        )
        is_lowered, output = downsize()
        assert is_lowered is expected
    assert "a VerticalPodAutoscaler sets its resources" in output
