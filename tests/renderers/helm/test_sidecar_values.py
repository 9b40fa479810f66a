"""QOS711 does not send the block of a sidecar to the container that it is written beside."""

import json

import pytest

from tests.builders import format_container, format_pod

SIZE = {"resources": {"limits": {"memory": "24Mi"}}}
OTHER_SIZE = {"resources": {"limits": {"memory": "2Gi"}}}
SERVER = format_pod("server", format_container("{{ toJson .Values.server.spec.resources }}"))
# The manager passes the size to the sidecars that it creates, as an operator does.
WATCHER_ARGUMENT = "['--memory={{ (.Values.serverManager.watcher.resources.limits).memory }}']"
MANAGER = format_pod("manager", format_container(args=WATCHER_ARGUMENT))
DEFAULTS = """\
server: {spec: {resources: {}}}
serverManager: {image: manager, watcher: {resources: {}}}
"""


@pytest.fixture
def advise(repository):
    """Return a function that gives the text of QOS711 for the values of an environment."""

    def run(values, manager=MANAGER):
        files = {
            "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
            "web/values.yaml": DEFAULTS if manager else DEFAULTS.splitlines()[0],
            "web/values-prod.yaml": json.dumps(values),
            "web/templates/server.yaml": SERVER,
            "web/templates/manager.yaml": manager,
        }
        findings = repository.write(files).check().findings
        (finding,) = (item for item in findings if item.rule == "QOS711")
        return f"{finding.message} {finding.help}"

    return run


@pytest.mark.parametrize("server", [{}, OTHER_SIZE], ids=["unset", "set"])
def test_the_enclosing_container_is_not_named(advise, server):
    values = {"server": {"spec": {"watcher": SIZE, **server}}}
    assert "`server.spec.resources`" not in advise(values)


@pytest.mark.parametrize("server", [{}, OTHER_SIZE], ids=["unset", "set"])
def test_it_is_named_if_the_chart_has_no_such_sidecar(advise, server):
    values = {"server": {"spec": {"watcher": SIZE, **server}}}
    assert "`server.spec.resources`" in advise(values, manager="")


def test_a_key_with_the_name_of_the_sidecar_is_still_suggested(advise):
    assert "did you mean `serverManager.watcher.resources`?" in advise({"watcher": SIZE})
