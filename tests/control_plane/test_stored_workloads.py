"""What the API server stores for a misplaced class, and for a manifest that is only a part."""

import json
import subprocess

import pytest

from qoslint.core.results.findings import Severity
from tests.builders import build_object, build_workload
from tests.scenarios.inputs.builders import dump, get_pod, make_application

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("programs")]

HIGH = build_object("PriorityClass", "high", None, "scheduling.k8s.io/v1", value=1000)
REQUESTS = {"memory": "1Gi"}


@pytest.fixture(scope="module")
def apply(server):
    """Return a function that runs `kubectl apply` without strict validation, as Argo CD does."""
    server.create(build_object("Namespace", "shop", None))
    server.create(HIGH)
    kubeconfig = server.write_kubeconfig(server.token)

    def run(obj, *options):
        command = ["kubectl", f"--kubeconfig={kubeconfig}", f"--cache-dir={kubeconfig}.cache"]
        command += ["apply", *options, "--validate=false", "-o=json", "-f=-"]
        return subprocess.run(command, input=dump(obj), capture_output=True, text=True, check=False)

    return run


def list_severities(repository, rule):
    return {item.severity for item in repository.check().findings if item.rule == rule}


@pytest.mark.parametrize(("place", "priority"), [("claim", 0), ("pod", 1000)])
def test_class_inside_a_volume_claim_does_not_reach_the_pod(
    server, apply, repository, place, priority
):
    workload = build_workload(f"db-{place}", kind="StatefulSet", requests=REQUESTS)
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    workload["spec"]["volumeClaimTemplates"] = [{"metadata": {"name": "data"}, "spec": claim}]
    specs = {"claim": claim, "pod": workload["spec"]["template"]["spec"]}
    specs[place]["priorityClassName"] = "high"

    stored = json.loads(apply(workload).stdout)["spec"]
    assert "priorityClassName" not in stored["volumeClaimTemplates"][0]["spec"]
    # No controller runs, so the test creates the pod from the stored template.
    pod = build_object("Pod", f"db-{place}-0", spec=stored["template"]["spec"])
    assert server.send("POST", pod)["spec"]["priority"] == priority

    repository.write({"db.yaml": dump(workload), "class.yaml": dump(HIGH)})
    assert get_pod(repository)["priority"] == priority
    assert bool(list_severities(repository, "QOS710")) == (place == "claim")


@pytest.mark.parametrize("options", [[], ["--server-side"]], ids=["client", "server"])
def test_partial_deployment_is_merged_into_an_existing_one(server, apply, repository, options):
    name, annotations = f"web-{len(options)}", {"example.com/revision": "2"}
    spec = {"template": {"metadata": {"annotations": annotations}}}
    partial = build_object("Deployment", name, "shop", "apps/v1", spec=spec)
    assert "spec.selector: Required value" in apply(partial, *options).stderr

    server.create(build_workload(name, requests=REQUESTS))
    template = json.loads(apply(partial, *options).stdout)["spec"]["template"]
    assert template["metadata"]["annotations"] == annotations
    assert template["spec"]["containers"][0]["resources"]["requests"] == REQUESTS

    repository.write({"root.yaml": dump(make_application("web")), "web/a.yaml": dump(partial)})
    assert list_severities(repository, "QOS213") == {Severity.WARNING}


def test_deployment_that_was_applied_whole_cannot_become_partial(apply):
    assert apply(build_workload("api", requests=REQUESTS)).returncode == 0
    partial = build_object("Deployment", "api", "shop", "apps/v1", spec={"replicas": 2})
    assert "spec.selector: Required value" in apply(partial).stderr
