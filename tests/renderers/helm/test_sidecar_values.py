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
DISABLED_MANAGER = "{{ if .Values.serverManager.enabled }}\n" + MANAGER + "\n{{ end }}"
DEFAULTS = """\
server: {spec: {resources: {}}}
serverManager: {image: manager, watcher: {resources: {}}}
"""


def format_reader(name, key):
    """Return the template of a pod whose container gets its resources from a key."""
    return format_pod(name, format_container("{{ toJson .Values." + key + " }}"))


def describe_unread(repository, files):
    """Return the text of the only QOS711 for some files."""
    findings = repository.write(files).check().findings
    (finding,) = (item for item in findings if item.rule == "QOS711")
    return f"{finding.message} {finding.help}"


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
        return describe_unread(repository, files)

    return run


@pytest.mark.parametrize("manager", [MANAGER, DISABLED_MANAGER], ids=["enabled", "disabled"])
@pytest.mark.parametrize("server", [{}, OTHER_SIZE], ids=["unset", "set"])
def test_the_enclosing_container_is_not_named(advise, server, manager):
    values = {"server": {"spec": {"watcher": SIZE, **server}}}
    assert "`server.spec.resources`" not in advise(values, manager)


@pytest.mark.parametrize("server", [{}, OTHER_SIZE], ids=["unset", "set"])
def test_it_is_named_if_the_chart_has_no_such_sidecar(advise, server):
    values = {"server": {"spec": {"watcher": SIZE, **server}}}
    assert "`server.spec.resources`" in advise(values, manager="")


def test_a_key_with_the_name_of_the_sidecar_is_still_suggested(advise):
    assert "did you mean `serverManager.watcher.resources`?" in advise({"watcher": SIZE})


def test_a_block_that_only_another_chart_reads_changes_nothing(repository):
    files = {
        "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
        "web/values.yaml": json.dumps(
            {"serverManager": {"watcher": {"resources": {}}}, "db": {"watcher": SIZE}}
        ),
        "web/templates/manager.yaml": MANAGER,
        "web/charts/db/Chart.yaml": "{apiVersion: v2, name: db, version: 1.0.0}",
        "web/charts/db/values.yaml": "resources: {}",
        "web/charts/db/templates/db.yaml": format_reader("db", "resources"),
    }
    assert "`db.resources`" in describe_unread(repository, files)


def test_a_disabled_dependency_changes_nothing(repository):
    dependencies = "dependencies: [{name: db, version: 1.0.0, condition: db.enabled}]"
    files = {
        "web/Chart.yaml": f"{{apiVersion: v2, name: web, version: 1.0.0, {dependencies}}}",
        "web/values.yaml": "{resources: {}, db: {enabled: false}}",
        "web/values-prod.yaml": json.dumps({"server": SIZE}),
        "web/templates/web.yaml": format_reader("web", "resources"),
        "web/charts/db/Chart.yaml": "{apiVersion: v2, name: db, version: 1.0.0}",
        "web/charts/db/values.yaml": "server: {resources: {}}",
        "web/charts/db/templates/db.yaml": format_reader("db", "server.resources"),
    }
    assert "did you mean `resources`?" in describe_unread(repository, files)


def test_a_key_of_another_branch_keeps_the_suggestion_that_decides_its_verdict(repository):
    defaults = {"watcher": {}, "watchers": {"resources": {}}, "api": {"watcher": {}}}
    switched_off = [
        format_reader("watcher", "watcher.resources"),
        format_reader("api", "api.watcher.resources"),
    ]
    files = {
        "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
        "web/values.yaml": json.dumps(defaults),
        "web/values-prod.yaml": json.dumps({"watcher": SIZE}),
        "web/templates/watcher.yaml": "\n".join(
            [
                "{{ if .Values.legacy }}",
                "\n---\n".join(switched_off),
                "{{ else }}",
                format_reader("daemon", "watchers.resources"),
                "{{ end }}",
            ]
        ),
    }
    assert "did you mean `watchers.resources`?" in describe_unread(repository, files)
