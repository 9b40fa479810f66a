"""qoslint finds the workloads that a real Argo CD syncs, and reports an error where Argo CD fails.

QOSLINT_TEST_ARGOCD names a directory with argocd, redis-server, helm and kustomize.
`nox -s slow` sets it. Argo CD syncs all selected scenarios at once, before the first test.
"""

import json
import subprocess
from typing import NamedTuple

import pytest

from qoslint.core.results.findings import Severity
from tests.argocd.builders import NAME, URL, Refusal
from tests.argocd.scenarios import SCENARIOS
from tests.argocd.servers import REFRESH, run_argo_cd
from tests.builders import build_object
from tests.conftest import Repository
from tests.control_plane.servers import run_control_plane
from tests.gitops.flux_diff import get, summarize_pod, summarize_workload
from tests.programs import require_variable

pytestmark = pytest.mark.slow


class Outcome(NamedTuple):
    """What Argo CD made of a scenario."""

    repository: Repository
    workloads: list[dict]
    errors: list[str]


@pytest.fixture(scope="module")
def outcomes(request, tmp_path_factory):
    """Return the outcome of each scenario that a selected test needs. The servers end first."""
    control_plane = require_variable("QOSLINT_TEST_CONTROL_PLANE")
    programs = require_variable("QOSLINT_TEST_ARGOCD")
    tests = [item for item in request.session.items if item.path == request.path]
    names = {item.callspec.params["name"] for item in tests}
    with (
        run_control_plane(control_plane, tmp_path_factory.mktemp("control-plane")) as server,
        run_argo_cd(server, programs, tmp_path_factory.mktemp("argocd")) as argo,
    ):
        repositories = {name: start_scenario(name, server, argo) for name in sorted(names)}
        deployers = wait_for_syncs(argo)
        results = {}
        for name, repository in repositories.items():
            _, url = argo.locate_repository(name)
            errors = list_errors(url, deployers)
            results[name] = Outcome(repository, list_workloads(name, server), errors)
        return results


def start_scenario(name, server, argo):
    """Commit the files of a scenario, create its Application, and return its repository."""
    scenario = SCENARIOS[name]
    root, url = argo.locate_repository(name)
    repository = Repository(root)
    files = scenario.files | {
        "root.yaml": json.dumps(scenario.deployer, indent=1),
        ".qoslint.yaml": f"kubernetes: '{server.version}'",
    }
    for file, text in files.items():
        repository.write_file(file.replace(NAME, name), text.replace(NAME, name).replace(URL, url))
    repository.commit()
    subprocess.run(["git", "remote", "add", "origin", url], cwd=root, check=True)
    server.create(build_object("Namespace", name, None))
    server.create(json.loads((root / "root.yaml").read_text()))
    return repository


def wait_for_syncs(argo):
    """Return the ApplicationSets and Applications in their final state."""
    # Argo CD drops empty options such as `kustomize: {}` only after its first attempt, which may
    # fail because of them. So an error counts only if a second attempt has it too.
    for deployer in argo.wait_until(lambda: list_finished_deployers(argo), "the first attempts"):
        if deployer["kind"] == "Application" and any(iter_errors(deployer)):
            argo.refresh(deployer)
    return argo.wait_until(lambda: list_finished_deployers(argo), "the second attempts")


def list_finished_deployers(argo):
    """Return all ApplicationSets and Applications, or none while Argo CD works on any of them.

    An ApplicationSet or a parent finishes after it has created its Applications, so none is missed.
    """
    deployers = argo.list_objects("applicationsets") + argo.list_objects("applications")
    return deployers if all(map(is_finished, deployers)) else []


def is_finished(deployer):
    status = deployer.get("status", {})
    if "operation" in deployer or get(deployer, "metadata", "annotations", REFRESH):
        return False
    if any(iter_errors(deployer)):
        return True
    if deployer["kind"] == "ApplicationSet":
        return "ResourcesUpToDate" in index_conditions(deployer)
    has_nothing_to_sync = get(status, "sync", "status") == "Synced" and not status.get("resources")
    return has_nothing_to_sync or get(status, "operationState", "phase") == "Succeeded"


def index_conditions(deployer):
    """Return the message of each condition that holds. Those of an Application have no status."""
    conditions = get(deployer, "status", "conditions", default=[])
    return {item["type"]: item["message"] for item in conditions if item.get("status") != "False"}


def iter_errors(deployer):
    for condition, message in index_conditions(deployer).items():
        if "Error" in condition:
            yield message
    operation = get(deployer, "status", "operationState", default={})
    if operation.get("phase") in ("Failed", "Error"):
        yield operation["message"]
        for result in get(operation, "syncResult", "resources", default=[]):
            yield result["message"]


def list_errors(url, deployers):
    """Return the errors of the Applications and ApplicationSets that use a scenario's URL."""
    own = [item for item in deployers if json.dumps(url) in json.dumps(item["spec"])]
    return [message for item in own for message in iter_errors(item)]


def list_workloads(namespace, server):
    workloads = []
    for group, kind in (("apps", "Deployment"), ("batch", "Job")):
        path = f"/apis/{group}/v1/namespaces/{namespace}/{kind.lower()}s"
        workloads += [item | {"kind": kind} for item in server.request("GET", path)["items"]]
    return workloads


@pytest.mark.parametrize("name", SCENARIOS)
def test_argo_cd_does_what_the_table_says(outcomes, name):
    """Without this, a mistake in a scenario could make both sides agree, or differ, by accident."""
    expected, outcome = SCENARIOS[name].expected, outcomes[name]
    if isinstance(expected, Refusal):
        assert expected.message in "\n".join(outcome.errors)
        return
    stored = {}
    for workload in outcome.workloads:
        (container,) = workload["spec"]["template"]["spec"]["containers"]
        stored[workload["metadata"]["name"]] = container["resources"]
    assert (outcome.errors, stored) == ([], expected)


def mark_difference(name):
    reason = SCENARIOS[name].difference
    mark = pytest.mark.xfail(bool(reason), reason=reason, raises=AssertionError, strict=True)
    return pytest.param(name, marks=mark)


@pytest.mark.parametrize("name", [mark_difference(name) for name in SCENARIOS])
def test_qoslint_agrees_with_argo_cd(outcomes, monkeypatch, name):
    monkeypatch.setenv("QOSLINT_RENDERER_PATH", require_variable("QOSLINT_TEST_ARGOCD"))
    expected, (repository, workloads, _) = SCENARIOS[name].expected, outcomes[name]

    findings = repository.check().findings
    rules = {finding.rule for finding in findings if finding.severity is Severity.ERROR}
    if isinstance(expected, Refusal):
        assert rules == {expected.rule}
        return
    assert not rules

    stored = [
        (item["metadata"]["name"], item["spec"].get("replicas", 1), summarize_workload(item))
        for item in workloads
    ]
    pods = [pod for cluster in repository.facts()["clusters"] for pod in cluster["pods"]]
    predicted = [
        (pod["name"], pod["replicas"], summarize_pod(pod))
        for pod in pods
        if pod["namespace"] == name
    ]
    assert sorted(predicted, key=str) == sorted(stored, key=str)
