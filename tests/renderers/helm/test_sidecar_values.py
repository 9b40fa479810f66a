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
CAUTION = "is a separate container, first check that the new key sizes that container"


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


def build_chart(name, directory, keys, defaults=None):
    """Return the files of a chart that has one pod for each of the `keys`."""
    values = defaults or {}
    files = {f"{directory}/Chart.yaml": f"{{apiVersion: v2, name: {name}, version: 1.0.0}}"}
    for number, key in enumerate(keys):
        parent = values
        for step in key.split("."):
            parent = parent.setdefault(step, {})
        files[f"{directory}/templates/pod{number}.yaml"] = format_reader(f"pod{number}", key)
    return files | {f"{directory}/values.yaml": json.dumps(values)}


def nest(key, value):
    """Return Helm values that have `value` at a dotted key."""
    for step in reversed(key.split(".")):
        value = {step: value}
    return value


def build_own_chart(keys, values, defaults=None):
    """Return a chart named `shop`, with the values of an environment."""
    files = build_chart("shop", "shop", keys, defaults)
    return files | {"shop/values-prod.yaml": json.dumps(values)}


def build_wrapper(keys, values):
    """Return a chart that passes `values` to the chart `suite` of a third party."""
    dependency = "{name: suite, version: 1.0.0, repository: 'https://charts.test'}"
    metadata = f"{{apiVersion: v2, name: app, version: 1.0.0, dependencies: [{dependency}]}}"
    files = {"app/Chart.yaml": metadata, "app/values.yaml": json.dumps({"suite": values})}
    return files | build_chart("suite", "app/charts/suite", keys)


@pytest.mark.parametrize("level", ["container", "deployment", "server", "shop"])
def test_a_level_that_names_no_sidecar_keeps_its_suggestion(repository, level):
    keys = ["indexer.resources", f"gateway.{level}.resources"]
    text = describe_unread(repository, build_own_chart(keys, nest(f"indexer.{level}", SIZE)))
    assert "`indexer.resources`" in text
    assert CAUTION not in text


def test_the_block_of_the_sidecar_under_another_parent_is_offered(repository):
    keys = ["store.spec.resources", "manager.reloader.resources"]
    text = describe_unread(repository, build_wrapper(keys, nest("store.spec.reloader", SIZE)))
    assert "If `suite.manager.reloader.resources` is for the same container, move it there." in text
    assert "`suite.store.spec.resources`" not in text


def test_an_offered_block_that_is_set_already_is_not_overwritten(repository):
    keys = ["store.spec.resources", "manager.reloader.resources"]
    values = nest("store.spec.reloader", SIZE) | nest("manager.reloader", OTHER_SIZE)
    text = describe_unread(repository, build_wrapper(keys, values))
    assert "If `suite.manager.reloader.resources`, which is already set," in text
    assert "move it there" not in text


def test_the_main_container_of_a_subchart_is_not_offered(repository):
    files = build_wrapper(["reload.spec.resources"], nest("reload.spec.alerts", SIZE))
    files |= build_chart("alerts", "app/charts/suite/charts/alerts", ["resources"])
    assert "No other key was found" in describe_unread(repository, files)


def test_an_own_chart_is_not_offered_the_sidecar_of_another_workload(repository):
    keys = ["api.resources", "web.proxy.resources"]
    text = describe_unread(repository, build_own_chart(keys, nest("api.proxy", SIZE)))
    assert "To apply it, edit" in text
    assert "`web.proxy.resources`" not in text


@pytest.mark.parametrize(
    "limits",
    [{"memory": "24Mi"}, {"ephemeral-storage": "1Gi", "memory": "24Mi"}],
    ids=["memory", "ephemeral-storage"],
)
def test_a_name_that_the_suggestion_lacks_gets_a_caution(repository, limits):
    values = nest("db.exporter.resources.limits", limits)
    text = describe_unread(repository, build_own_chart(["db.resources"], values))
    assert f"`db.resources`? If `exporter` {CAUTION}, and not the main one." in text


@pytest.mark.parametrize(
    ("fields", "has_caution"), [({"port": 80}, False), ({"port": 80, "env": []}, True)]
)
def test_a_level_that_the_chart_reads_gets_a_caution_only_if_it_is_a_container(
    repository, fields, has_caution
):
    defaults = nest("db.service", fields)
    files = build_own_chart(["db.resources"], nest("db.service", SIZE), defaults)
    reader = format_container(args="['--port={{ .Values.db.service.port }}']")
    files["shop/templates/client.yaml"] = format_pod("client", reader)
    text = describe_unread(repository, files)
    assert "`db.resources`" in text
    assert (f"If `service` {CAUTION}" in text) is has_caution


def test_the_caution_names_the_innermost_level(repository):
    files = build_own_chart(["db.resources"], nest("db.sidecars.exporter", SIZE))
    assert f"If `exporter` {CAUTION}" in describe_unread(repository, files)


def test_the_caution_allows_the_move_to_a_key_that_sidecars_share(repository):
    values = nest("sidecar.themes", SIZE)
    text = describe_unread(repository, build_wrapper(["resources", "sidecar.resources"], values))
    assert f"did you mean `suite.sidecar.resources`? If `themes` {CAUTION}" in text


def test_a_repeated_name_is_preferred_to_the_sidecar_beside_it(repository):
    keys = ["store.store.resources", "store.controller.resources"]
    text = describe_unread(repository, build_wrapper(keys, nest("store", SIZE)))
    assert "did you mean `suite.store.store.resources`?" in text


def test_a_repeated_name_only_breaks_a_tie(repository):
    keys = ["worker.resources", "worker.worker.resources"]
    values = nest("worker.resource", SIZE["resources"])
    text = describe_unread(repository, build_own_chart(keys, values))
    assert "did you mean `worker.resources`?" in text


def test_a_name_that_an_alias_repeats_is_not_preferred(repository):
    dependency = "{name: jobs, alias: worker, version: 1.0.0, repository: 'https://charts.test'}"
    metadata = f"{{apiVersion: v2, name: app, version: 1.0.0, dependencies: [{dependency}]}}"
    values = {"worker": {"resource": SIZE["resources"], **OTHER_SIZE}}
    files = {"app/Chart.yaml": metadata, "app/values.yaml": json.dumps(values)}
    files |= build_chart("jobs", "app/charts/jobs", ["resources", "worker.resources"])
    text = describe_unread(repository, files)
    assert "`worker.resources`" in text
    assert "worker.worker" not in text


def build_chart_with_claim(values):
    """Return a chart that copies `store.storage.volumeClaimTemplate` to its output."""
    defaults = nest("store.storage.volumeClaimTemplate.spec.resources.requests.storage", "1Gi")
    files = build_own_chart(["store.resources"], {"store": values}, defaults)
    files["shop/templates/claim.yaml"] = (
        "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: data}\n"
        "spec: {{ toJson .Values.store.storage.volumeClaimTemplate.spec }}"
    )
    return files


def test_a_memory_request_is_not_sent_to_a_volume_claim(repository):
    values = nest("resourceSpec.requests.memory", "300Mi")
    text = describe_unread(repository, build_chart_with_claim(values))
    assert "`store.resources.requests`" in text
    assert "volumeClaimTemplate" not in text


def test_the_resources_of_a_volume_claim_are_not_offered_for_memory(repository):
    files = {
        "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
        "web/values.yaml": "vault: {resources: {requests: {storage: 1Gi}}}",
        "web/values-prod.yaml": "resources: {requests: {memory: 256Mi}}",
        "web/templates/pod.yaml": format_pod("web"),
        "web/templates/claim.yaml": "apiVersion: v1\nkind: PersistentVolumeClaim\n"
        "metadata: {name: data}\nspec: {resources: {{ toJson .Values.vault.resources }} }",
    }
    assert "vault.resources" not in describe_unread(repository, files)


def test_a_volume_size_is_still_sent_to_a_volume_claim(repository):
    values = nest("storage.resources.requests.storage", "3Gi")
    text = describe_unread(repository, build_chart_with_claim(values))
    assert "`store.storage.volumeClaimTemplate.spec.resources" in text


def test_a_part_of_a_block_is_not_offered_a_whole_block(repository):
    values = nest("store.reloader.resources.limits", {"nvidia.com/gpu": 1})
    files = build_wrapper(["manager.reloader.resources"], values)
    reader = format_container("{requests: {{ toJson .Values.store.reloader.resources.requests }} }")
    files["app/charts/suite/templates/store.yaml"] = format_pod("store", reader)
    assert "`suite.manager.reloader.resources`" not in describe_unread(repository, files)


def test_a_misspelled_name_gets_no_caution(repository):
    files = build_own_chart(["exporter.resources"], {"exportr": SIZE})
    text = describe_unread(repository, files)
    assert "did you mean `exporter.resources`?" in text
    assert CAUTION not in text


@pytest.mark.parametrize(
    ("key", "value"), [("priorityClassName", "high"), ("persistence.size", "1Gi")]
)
def test_a_setting_of_the_whole_pod_gets_no_caution(repository, key, value):
    defaults = nest(f"db.{key}", value)
    files = build_own_chart([], nest(f"db.exporter.{key}", value), defaults)
    reader = format_container(args="['{{ .Values.db." + key + " }}']")
    files["shop/templates/db.yaml"] = format_pod("db", reader)
    text = describe_unread(repository, files)
    assert f"did you mean `db.{key}`?" in text
    assert CAUTION not in text
