"""The advice for a blocked change leads to a key that works, and switches off no other cluster."""

import pytest

from tests.renderers.helm.builders import POD, chart
from tests.scenarios.checks.builders import app, beside
from tests.scenarios.diff.builders import follow_way_out, list_errors

pytestmark = pytest.mark.slow

PROD = "web/values-prod.yaml"
BLOCK = "  resources:\n    requests: {memory: 2Gi}\n"
WORKER = "{{ if .Values.worker.enabled }}\n" + POD.replace("server", "worker") + "{{ end }}"
CHART = chart(values="server: {resources: {requests: {memory: 1Gi}}}\nworker: {enabled: false}\n")
CHART |= {"web/templates/worker.yaml": WORKER}


def find_help(history):
    [error] = list_errors(history, "--since=HEAD~1")
    assert error["rule"] == "QOS711"
    return error["help"]


def has_request(history):
    pods = history.run("pods", "--cluster=prod", "--format=json").stdout
    return "2Gi" in pods


@pytest.mark.parametrize("former", ["frontend:\n", "frontend:\n  enabled: false\n"])
def test_a_block_is_not_sent_back_to_a_key_that_nothing_reads(history, former):
    history.commit(CHART | {PROD: former + BLOCK}).commit({PROD: "config:\n" + BLOCK})

    advice = find_help(history)

    assert "Move the values to `server.resources`" in advice
    assert "back" not in advice
    history.commit({PROD: "server:\n" + BLOCK})
    assert list_errors(history, "--since=HEAD~2") == []
    assert has_request(history)


def test_a_move_between_dead_keys_names_all_that_the_chart_reads(history):
    files = CHART | {
        "web/values.yaml": "server: {resources: {}}\nworker: {enabled: true, resources: {}}"
    }
    history.commit(files | {PROD: "wrker:\n" + BLOCK}).commit({PROD: "config:\n" + BLOCK})
    assert "The chart reads `server.resources` and `worker.resources`" in find_help(history)
    history.commit({PROD: "worker:\n" + BLOCK})
    assert list_errors(history, "--since=HEAD~2") == []
    assert has_request(history)


def test_a_block_is_not_sent_back_to_a_key_that_the_chart_has_renamed(history):
    history.commit(
        chart(template=POD.replace("server", "old"), values="") | {PROD: "old:\n" + BLOCK}
    )
    history.commit(chart() | {PROD: "sever:\n" + BLOCK})
    assert "Move the values to `server.resources`" in find_help(history)


@pytest.mark.parametrize(
    ("former", "amount"),
    [("server", "2Gi"), ("server", "1Gi"), ("worker", "2Gi")],
    ids=["in force", "equal to the default", "switched off"],
)
def test_a_block_is_sent_back_to_a_key_that_a_template_reads(history, former, amount):
    block = BLOCK.replace("2Gi", amount)
    history.commit(CHART | {PROD: f"{former}:\n{block}"}).commit({PROD: f"config:\n{block}"})
    assert f"Restore the key `{former}`" in find_help(history)


FLAT = POD.replace("{{ toJson .Values.server.resources }}", "RESOURCES")
MEMORY = "{memory: {{ .Values.server.resources.memory }} }"
FLAT_DEFAULTS = "server: {resources: {memory: 1Gi}}\nproxy: {resources: {}}\n"
PROXY = "    - {name: proxy, image: proxy, resources: {{ toJson .Values.proxy.resources }} }\n"


@pytest.mark.parametrize("sidecar", ["", PROXY], ids=["alone", "beside a sidecar"])
@pytest.mark.parametrize("key", ["server", "sever"])
def test_the_flat_key_that_the_chart_reads_is_named(history, key, sidecar):
    template = FLAT.replace("RESOURCES", f"{{requests: {MEMORY}, limits: {MEMORY} }}") + sidecar
    history.commit(chart(template=template, values=FLAT_DEFAULTS) | {PROD: "a: 1"})
    history.commit({PROD: f"{key}:\n{BLOCK}"})

    advice = find_help(history)

    assert advice.startswith("The chart reads `server.resources.memory` instead")
    assert "the limit as well as the request" in advice
    history.commit({PROD: "server: {resources: {memory: 2Gi}}"})
    assert list_errors(history, "--since=HEAD~2") == []
    assert has_request(history)


def test_a_flat_key_that_sets_only_the_limit_is_not_named_for_a_request(history):
    template = FLAT.replace("RESOURCES", f"{{requests: {{memory: 1Mi}}, limits: {MEMORY} }}")
    history.commit(chart(template=template, values=FLAT_DEFAULTS) | {PROD: "a: 1"})
    history.commit({PROD: f"server:\n{BLOCK}"})
    assert "edit the template web/templates/pod.yaml" in find_help(history)


@pytest.mark.parametrize(
    ("printed", "defaults"),
    [
        ("{{ .Values.redis.resources.memory }}", "redis: {resources: {memory: 4Gi}}"),
        ("{{ .Values.resources.memory }}Gi", "resources: {memory: 4}"),
    ],
    ids=["another component", "appended unit"],
)
def test_a_flat_key_that_does_not_fit_is_not_named(history, printed, defaults):
    template = FLAT.replace("RESOURCES", f"{{requests: {{memory: {printed} }} }}")
    history.commit(chart(template=template, values=defaults) | {PROD: "a: 1"})
    history.commit({PROD: "resources: {requests: {memory: 2Gi}}"})
    advice = find_help(history)
    assert "resources.memory" not in advice
    assert "To apply it, edit" in advice


QUOTA = beside("ResourceQuota", "{hard: {requests.memory: 2Gi}}")
WEB = {"base/web.yaml": app("{requests: {memory: 1Gi}}")}
GROWN = "\nreplicas: [{name: web, count: 3}]"


def list_resources(*names):
    return f"resources: [{', '.join(names)}]"


@pytest.mark.parametrize(
    ("place", "overlays", "is_offered"),
    [
        ("base", ["staging", "prod"], False),
        ("policy", ["staging", "prod"], False),
        ("base", ["staging"], True),
        ("overlays/staging", ["staging", "prod"], True),
    ],
)
def test_a_quota_is_suppressed_only_for_its_own_environment(history, place, overlays, is_offered):
    resources = {"base": ["web.yaml"]} | {f"overlays/{name}": ["../../base"] for name in overlays}
    resources.get(place, []).append("quota.yaml")
    files = {f"{path}/kustomization.yaml": list_resources(*own) for path, own in resources.items()}
    history.commit(files | WEB | {f"{place}/quota.yaml": QUOTA})
    staging = "overlays/staging/kustomization.yaml"
    history.commit({staging: files[staging] + GROWN})

    result = history.run("check", "--since=HEAD~1")

    assert "error QOS803" in result.stdout
    assert ("If this is deliberate" in result.stdout) is is_offered
    if is_offered:
        follow_way_out(history, result.stdout)
        assert list_errors(history, "--since=HEAD~2") == []


def is_suppression_offered(history):
    text = history.run("check", "--since=HEAD~1").stdout
    assert "error QOS803" in text
    if "If this is deliberate" not in text:
        return False
    follow_way_out(history, text)
    assert list_errors(history, "--since=HEAD~2") == []
    return True


@pytest.mark.parametrize("environment", ["staging", "prod"])
def test_a_quota_is_not_suppressed_for_defaults_that_are_production(history, environment):
    template = app("{requests: {memory: 1Gi}}", replicas="{{ .Values.count }}") + QUOTA
    values = f"web/values-{environment}.yaml"
    history.commit(chart(template=template, values="count: 2") | {values: "count: 1"})
    history.commit({values: "count: 3"})
    assert is_suppression_offered(history) is (environment == "prod")


def test_a_quota_is_not_suppressed_in_a_template_that_yields_several(history):
    objects = app("{requests: {memory: 1Gi}}", replicas="{{ $count }}") + QUOTA
    objects = objects.replace("shop", "{{ $team }}")
    template = f"{{{{ range $team, $count := .Values.teams }}}}\n---\n{objects}\n{{{{ end }}}}"
    history.commit(chart(template=template, values="teams: {east: 1, west: 1}"))
    history.commit({"web/values.yaml": "teams: {east: 3, west: 1}"})
    assert not is_suppression_offered(history)


@pytest.mark.parametrize("resource", ["../base", "../other"])
def test_a_quota_is_suppressed_only_if_one_target_builds_it(history, resource):
    files = {
        "base/kustomization.yaml": list_resources("web.yaml", "quota.yaml"),
        "base/quota.yaml": QUOTA,
        "other/kustomization.yaml": list_resources("web.yaml"),
        "other/web.yaml": app("{}", name="other"),
        "a/kustomization.yaml": list_resources("../base"),
        "b/kustomization.yaml": list_resources(resource) + "\nnamespace: b",
        "tool/overlays/dev/kustomization.yaml": list_resources("../../../other") + "\nnamespace: c",
    }
    history.commit(files | WEB)
    history.commit({"a/kustomization.yaml": list_resources("../base") + GROWN})
    assert is_suppression_offered(history) is (resource == "../other")
