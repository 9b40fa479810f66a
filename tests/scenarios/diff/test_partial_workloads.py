"""Changes that add a manifest which only amends a workload that something else creates."""

import pytest

from tests.builders import format_workload
from tests.project.builders import URL, application
from tests.scenarios.diff.builders import POD, check

WHOLE = format_workload("web", namespace="shop", requests="memory: 1Gi")
PARTIAL = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  template:
    metadata: {annotations: {example.com/revision: "2"}}
"""
DEPLOYED = {"argocd/apps.yaml": application("apps", "apps"), "apps/api.yaml": POD}


def add_manifest(history, before, manifest):
    """Return the exit status and the rejections of a change that writes `apps/web.yaml`."""
    history.git("remote", "add", "origin", URL)
    history.commit(DEPLOYED | before).commit({"apps/web.yaml": manifest})
    status, report = check(history, "--since=HEAD~1")
    return status, [item for item in report["findings"] if item["rule"] == "QOS213"]


def test_partial_workload_warns_that_it_needs_an_existing_one(history):
    status, findings = add_manifest(history, {}, PARTIAL)
    assert status == 0
    assert {item["severity"] for item in findings} == {"warning"}
    assert (
        "Unless something else creates Deployment shop/web, the API server rejects it: "
        "spec.selector: Required value."
    ) in [item["message"] for item in findings]
    assert "The API server rejects" not in history.run("check").stdout


@pytest.mark.parametrize(
    ("before", "manifest"),
    [
        pytest.param({"apps/web.yaml": WHOLE}, PARTIAL, id="it was whole"),
        pytest.param({"apps/whole.yaml": WHOLE}, PARTIAL, id="beside its workload"),
        pytest.param({}, PARTIAL + "  selector: {matchLabels: {app: web}}\n", id="selector"),
        pytest.param({}, PARTIAL + "    containers: [{name: a, image: a}]\n", id="containers"),
        pytest.param({}, PARTIAL + "    spec: {priorityClassName: high}\n", id="class"),
        pytest.param(
            {}, PARTIAL + "    spec: {initContainers: [{name: a, resources: {}}]}\n", id="size"
        ),
        pytest.param({}, PARTIAL.replace("name: web, ", ""), id="no name"),
        pytest.param({}, WHOLE.replace("\nspec:", "\n---\nspec:"), id="stray separator"),
        pytest.param({}, PARTIAL.replace("apps/", "batch/").replace("Deployment", "Job"), id="Job"),
        pytest.param(
            {},
            PARTIAL.replace(
                "shop}", "shop, annotations: {argocd.argoproj.io/sync-options: Replace=true}}"
            ),
            id="replaced",
        ),
    ],
)
def test_other_incomplete_workload_fails(history, before, manifest):
    status, findings = add_manifest(history, before, manifest)
    assert status == 1
    assert "error" in {item["severity"] for item in findings}
