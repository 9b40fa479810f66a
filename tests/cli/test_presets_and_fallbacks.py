"""Pasting the advice for a chart with a preset or a fallback costs no container an amount."""

import json
import re

import pytest

from tests.cli.releases import POD, Release, print_value, read_amounts_to_keep

SMALL = {
    "requests": {"cpu": "100m", "memory": "128Mi", "ephemeral-storage": "50Mi"},
    "limits": {"memory": "192Mi", "ephemeral-storage": "2Gi"},
}


def quote_json(value):
    return f"(fromJson `{json.dumps(value)}`)"


# The `resources` of the containers setup and server, and the values of the release.
CHARTS = {
    "preset": (
        print_value("setup.resources", quote_json(SMALL)),
        print_value("server.resources", quote_json(SMALL)),
        {},
    ),
    "fallback": (
        print_value("setup.resources", ".Values.server.resources"),
        print_value("server.resources"),
        {"server": {"resources": SMALL}},
    ),
}
LIMIT_RANGE = {
    "kind": "LimitRange",
    "spec": {"limits": [{"type": "Container", "max": {"ephemeral-storage": "1Gi"}}]},
}
QUOTA = {"kind": "ResourceQuota", "spec": {"hard": {"limits.cpu": "8"}}}
GUARANTEED = "expect: [{pods: {namespace: shop}, qos: Guaranteed}]"


def list_blocks(finding):
    """Return the Helm values that the help and the notes name."""
    texts = [finding["help"], *(note["message"] for note in finding["related"])]
    return set(re.findall(r"`(store\.[\w.-]+)`", " ".join(texts)))


def add_changes(amounts, changes):
    return amounts | {(name, key): changes[key] for name in ("setup", "server") for key in changes}


@pytest.mark.parametrize("chart", CHARTS)
def test_advice_for_a_quota_keeps_the_other_amounts(repository, findings, chart):
    release = Release(repository, *CHARTS[chart])
    before = release.render()
    release.add_policy(QUOTA)

    for container in ("setup", "server"):
        [finding] = findings({}, rule="QOS802")
        assert list_blocks(finding) == {f"store.{container}.resources"}
        release.set_values(read_amounts_to_keep(finding["help"]))
        release.set_values({f"store.{container}.resources.limits.cpu": "1"})

    assert findings({}, rule="QOS802") == []
    assert release.render() == add_changes(before, {"limits.cpu": "1"})


def test_advice_for_a_limit_range_keeps_the_preset_with_a_warm_cache(repository, findings):
    release = Release(repository, *CHARTS["preset"])
    before = release.render()
    release.add_policy(LIMIT_RANGE)

    cold, warm = (findings({}, rule="QOS203") for _ in range(2))

    assert cold == warm
    for finding in warm:
        [block] = list_blocks(finding)
        release.set_values(read_amounts_to_keep(finding["help"]))
        release.set_values({f"{block}.limits.ephemeral-storage": "1Gi"})
    assert findings({}, rule="QOS203") == []
    assert release.render() == add_changes(before, {"limits.ephemeral-storage": "1Gi"})


def test_help_has_the_amounts_of_a_container_that_only_a_note_names(repository, findings):
    release = Release(repository, *CHARTS["preset"])
    before = release.render()
    changes = {"limits.cpu": "100m", "requests.memory": "192Mi"}

    [finding] = findings({".qoslint.yaml": GUARANTEED}, rule="QOS101")
    release.set_values(read_amounts_to_keep(finding["help"]))
    for block in list_blocks(finding):
        release.set_values({f"{block}.{key}": amount for key, amount in changes.items()})

    assert findings({}, rule="QOS101") == []
    assert release.render() == add_changes(before, changes)


@pytest.mark.parametrize("chart", CHARTS)
def test_advice_of_explain_keeps_the_other_amounts(repository, qoslint, findings, chart):
    release = Release(repository, *CHARTS[chart])
    before = release.render()
    assert findings({".qoslint.yaml": GUARANTEED}, rule="QOS101")

    _, advice = qoslint("explain", "store").stdout.split("To make it Guaranteed")
    release.set_values(dict(re.findall(r"(store\.\S+): (\S+)", advice.replace("<value>", "1"))))

    assert findings({}, rule="QOS101") == []
    changes = {"requests.cpu": "1", "limits.cpu": "1", "requests.memory": "192Mi"}
    assert release.render() == add_changes(before, changes)


HELM_RELEASE = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: store, namespace: shop}
spec:
  chart: {spec: {chart: ./chart, sourceRef: {kind: GitRepository, name: flux-system}}}
  values: {store: {}}
  postRenderers:
    - kustomize:
        patches:
          - target: {kind: Pod}
            patch: |
              - {op: replace, path: /spec/containers/0/resources/requests/memory, value: 140Mi}
              - {op: remove, path: /spec/containers/0/resources/limits/ephemeral-storage}
"""


def test_explain_edits_a_patch_and_keeps_the_amounts_that_it_needs(repository, qoslint):
    chart = type(repository)(repository.root / "chart")
    Release(chart, "{limits: {cpu: 1, memory: 1Gi}}", CHARTS["preset"][1], {})
    repository.write({"deploy/release.yaml": HELM_RELEASE, ".qoslint.yaml": GUARANTEED}).commit()

    _, advice = qoslint("explain", "store").stdout.split("To make it Guaranteed")

    assert " resources.requests.memory: 192Mi" in advice
    assert "store.server.resources.requests.memory: 128Mi" in advice
    assert "store.server.resources.limits.ephemeral-storage: 2Gi" in advice


def test_editing_the_value_that_a_fallback_reads_needs_no_other_amounts(repository, findings):
    Release(repository, *CHARTS["fallback"]).add_policy(LIMIT_RANGE)
    found = findings({}, rule="QOS203")
    assert found
    assert not any("fallback" in finding["help"] for finding in found)


def test_explain_repeats_nothing_for_a_value_that_is_set(repository, qoslint):
    Release(repository, *CHARTS["fallback"])
    text = qoslint("explain", "store").stdout
    assert re.findall(r"(store\.\S+): ", text) == ["store.server.resources.requests.memory"]


@pytest.mark.parametrize(
    ("setup", "values"),
    [
        ("{requests: {cpu: 100m}, limits: %s}", {}),
        ("{requests: {{ toJson .Values.setup.resources.requests }}, limits: %s}", SMALL),
    ],
    ids=["requests in the template", "requests in the values"],
)
def test_help_lists_only_the_amounts_at_risk(repository, findings, setup, values):
    limits = print_value("setup.resources.limits", quote_json({"memory": "1Gi"}))
    own = {"setup": {"resources": {"requests": values["requests"]}}} if values else {}
    Release(repository, setup % limits, "{limits: {cpu: 1}}", own).add_policy(QUOTA)
    [finding] = findings({}, rule="QOS802")
    assert read_amounts_to_keep(finding["help"]) == {"store.setup.resources.limits.memory": "1Gi"}


def test_quota_names_the_block_of_a_chart_without_a_preset(repository, findings):
    Release(repository, print_value("setup.resources"), "{}", {}).add_policy(QUOTA)
    [finding] = findings({}, rule="QOS802")
    assert finding["help"].endswith("The Helm value to set is `store.setup.resources`.")


def test_default_limit_names_the_block_of_a_default_request(repository, findings):
    defaults = {"server": {"resources": {"requests": {"cpu": "1"}}}}
    release = Release(repository, "{}", print_value("server.resources"), {}, defaults=defaults)
    limits = [{"type": "Container", "default": {"cpu": "200m"}}]
    release.add_policy({"kind": "LimitRange", "spec": {"limits": limits}})

    [finding] = findings({}, rule="QOS202")
    assert finding["help"] == (
        "Set limits.cpu to at least 1, or lower the request. "
        "The Helm value to set is `store.server.resources`."
    )
    release.set_values({"store.server.resources.limits.cpu": "1"})
    assert findings({}, rule="QOS202") == []


def test_entries_of_a_list_have_their_own_amounts(repository, qoslint):
    pods = "{{ range $name := list `a` `b` }}{{ with $ }}\n---\n%s{{ end }}{{ end }}"
    template = pods % POD.replace("name: store", "name: {{ $name }}")
    cpu = "(dict `requests` (dict `cpu` (eq $name `a` | ternary `10m` `20m`)))"
    server = "{{ index .Values $name `resources` | default " + cpu + " | toJson }}"
    Release(repository, "{}", server, {name: {"resources": {}} for name in "ab"}, template)

    text = qoslint("check", "--select=QOS111").stdout

    assert text.count("warning QOS111") == 1
    assert read_amounts_to_keep(text) == {
        "store.a.resources.requests.cpu": "10m",
        "store.b.resources.requests.cpu": "20m",
    }


def test_environments_with_different_presets_each_get_their_own_amounts(repository, findings):
    preset = "(dict `requests` (dict `memory` .Values.size))"
    Release(repository, print_value("setup.resources", preset), "{}", {}).add_policy(QUOTA)
    files = {"values-dev.yaml": "store: {size: 1Gi}", "values-prod.yaml": "store: {size: 8Gi}"}
    files["values.yaml"] = "store: {setup: {resources: {}}}"

    [finding] = findings(files, rule="QOS802")

    assert "Pod shop/store in prod, they are now `requests: {memory: 8Gi}`." in finding["help"]
    assert "Pod shop/store in dev, they are now `requests: {memory: 1Gi}`." in finding["help"]


GPU = {"resources": {"limits": {"nvidia.com/gpu": 1}}}


@pytest.mark.parametrize(
    ("server", "values", "blocks"),
    [
        (
            print_value("server.resources"),
            {"server": GPU},
            ["store.server.resources", "store.setup.resources"],
        ),
        ("{limits: {nvidia.com/gpu: {{ .Values.gpus }}}}", {"gpus": 1}, []),
    ],
    ids=["in its block", "in another value"],
)
def test_help_for_a_gpu_never_names_only_the_other_container(
    repository, findings, server, values, blocks
):
    template = POD.replace("  containers:\n", "").replace("initContainers", "containers")
    Release(repository, print_value("setup.resources"), server, values, template)
    [finding] = findings({}, rule="QOS104")
    assert re.findall(r"`(store\.\S+)`", finding["help"]) == blocks


NAME_FROM_A_LIST = """\
{{- define "class" }}
{{- if index . 1 }}{{ index . 1 }}
{{- else if (index . 0).Values.usePriorityClass }}system-node-critical{{ end }}
{{- end }}
"""


@pytest.mark.parametrize(
    ("rule", "values"), [("QOS306", {}), ("QOS711", {"server": {"priorityClass": "high"}})]
)
def test_no_value_is_named_below_a_name(repository, findings, rule, values):
    field = "  priorityClassName: {{ include `class` (list $ .Values.server.priorityClassName) }}\n"
    template = NAME_FROM_A_LIST + POD + field
    Release(repository, "{}", "{}", {"usePriorityClass": True, **values}, template)
    [finding] = findings({}, rule=rule)
    assert "`store.server.priorityClassName`" in finding["message"] + finding["help"]


def test_explain_names_a_fallbacks_container_beside_the_edits_for_guaranteed(repository, qoslint):
    Release(repository, *CHARTS["fallback"])
    repository.write({".qoslint.yaml": GUARANTEED})
    protection, guaranteed = qoslint("explain", "store").stdout.split("To make it Guaranteed")
    assert "This also changes container setup" in protection
    assert "This also changes" not in guaranteed


MISPLACED = {"resources": {"requests": {"memory": "150Mi"}}}


def test_moving_a_value_without_effect_keeps_the_preset(repository, findings):
    release = Release(repository, "{}", CHARTS["preset"][1], MISPLACED)
    before = release.render()

    [cold], [warm] = (findings({}, rule="QOS711") for _ in range(2))
    release.set_values(read_amounts_to_keep(warm["help"]))
    release.set_values({"store.server.resources.requests.memory": "150Mi"})

    assert cold == warm
    assert "so write all requests and limits. For" in warm["help"]
    assert release.render() == before | {("server", "requests.memory"): "150Mi"}


def test_moved_value_gets_no_list_if_the_containers_of_its_block_differ(repository, findings):
    setup = print_value("server.resources", quote_json({"limits": {"memory": "1Gi"}}))
    Release(repository, setup, CHARTS["preset"][1], MISPLACED)
    [finding] = findings({}, rule="QOS711")
    assert finding["help"].endswith("so write all requests and limits.")


def test_moved_value_mentions_no_preset_of_another_block(repository, findings):
    values = {"server": {"resource": MISPLACED["resources"]}}
    Release(repository, CHARTS["preset"][0], print_value("server.resources"), values)
    [finding] = findings({}, rule="QOS711")
    assert "preset" not in finding["help"]


def test_undoing_a_move_needs_no_preset(repository, findings):
    Release(repository, "{}", CHARTS["preset"][1], {})
    values = "store:\n  server:\n    %s:\n      requests: {memory: 1Gi}\n"
    repository.write({"values.yaml": values % "resources"}).commit()
    [finding] = findings({"values.yaml": values % "resource"}, "--since=HEAD", rule="QOS711")
    assert "preset" not in finding["help"]
