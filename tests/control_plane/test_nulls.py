"""Nulls that are sent by create, client-side apply and server-side apply."""

import json
import subprocess

import pytest

from qoslint.source.document import load_yaml
from tests.argocd.servers import build_definition
from tests.scenarios.inputs.builders import (
    CHART,
    POD,
    dump,
    get_limits,
    get_pod,
    make_application,
)

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("programs")]

METHODS = {
    "Replace=true": ["create"],
    "Prune=true": ["apply"],
    "ServerSideApply=true": ["apply", "--server-side"],
}
"""The kubectl command whose code Argo CD runs with each sync option."""
RESOURCES = [
    "{requests: {cpu: 100m}, limits: {cpu: null, memory: 256Mi}}",
    "{requests: {cpu: null, memory: 256Mi}, limits: {cpu: 100m, memory: 256Mi}}",
    "{requests: {cpu: 100m}, limits: null}",
]


@pytest.fixture(scope="module")
def kubeconfig(server):
    for name in ("shop", "argocd"):
        server.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}})
    server.create(build_definition("Application"))
    server.wait_until(
        lambda: "applications" in str(server.request("GET", "/apis/argoproj.io/v1alpha1"))
    )
    return server.write_kubeconfig(server.token)


def send(kubeconfig, option, obj):
    """Return the object as the API server would store it, or None if a request is too large."""
    command = ["kubectl", f"--kubeconfig={kubeconfig}", f"--cache-dir={kubeconfig}.cache"]
    command += [*METHODS[option], "--dry-run=server", "--validate=false", "-o=json", "-f=-"]
    result = subprocess.run(command, input=dump(obj), capture_output=True, text=True, check=False)
    assert result.returncode == 0 or "must be less than or equal to" in result.stderr, result.stderr
    return json.loads(result.stdout) if result.returncode == 0 else None


def deploy(path, option):
    return dump(make_application(path, "root", spec={"syncPolicy": {"syncOptions": [option]}}))


@pytest.mark.parametrize("resources", RESOURCES)
@pytest.mark.parametrize("option", METHODS)
def test_pod_with_a_null(kubeconfig, repository, option, resources):
    manifest = POD % ("", resources)
    stored = send(kubeconfig, option, load_yaml(manifest))
    pod = get_pod(repository.write({"root.yaml": deploy("web", option), "web/a.yaml": manifest}))
    assert pod["admitted"] == (stored is not None)
    if stored:
        expected = stored["spec"]["containers"][0]["resources"]
        for name in ("requests", "limits"):
            assert pod["containers"][0][name] == expected.get(name, {})
        assert pod["qosClass"] == stored["status"]["qosClass"]


@pytest.mark.parametrize("option", METHODS)
def test_application_with_a_null_in_its_values(kubeconfig, repository, option):
    child = make_application(helm={"valuesObject": {"resources": {"limits": {"cpu": None}}}})
    values = send(kubeconfig, option, child)["spec"]["source"]["helm"]["valuesObject"]
    repository.write({**CHART, "root.yaml": deploy("apps", option), "apps/a.yaml": dump(child)})
    has_null = "cpu" in values["resources"]["limits"]
    assert ("cpu" not in get_limits(repository)) == has_null
