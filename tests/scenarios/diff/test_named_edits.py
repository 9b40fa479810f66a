"""`diff` names the field that was edited, once, and as it is written."""

import pytest

from tests.builders import deployment

POD = """
    apiVersion: v1
    kind: Pod
    metadata:
      name: api
      namespace: shop
      annotations:
        note: text
        %s
        %s
    spec: {containers: [{name: app, image: app}]}
"""
NAMESPACE = """
    apiVersion: v1
    kind: Namespace
    metadata:
      name: shop
      labels: {istio-injection: enabled}
      annotations:
        linkerd.io/inject: enabled
        %s
"""
VAULT = 'vault.hashicorp.com/agent-inject: "true"'


@pytest.mark.parametrize("output_format", ["text", "markdown"])
@pytest.mark.parametrize(
    ("resource", "before", "after"),
    [
        ("memory", "2048Mi", "2560Mi"),
        ("memory", "1Gi", "1.2Gi"),
        ("cpu", "0.5", "2000m"),
        ("nvidia.com/gpu", "1", "2"),
    ],
)
def test_one_edit_gives_one_line(history, output_format, resource, before, after):
    for amount in (before, after):
        history.commit({"web.yaml": deployment(resources=f"{{limits: {{{resource}: {amount}}}}}")})
    output = history.diff("HEAD~1", f"--format={output_format}")
    assert output.count("limits") == output.count("requests") == 1
    assert output.count(f": {before} → {after}") == 2


def test_json_keeps_the_canonical_amount(history):
    for amount in ("2048Mi", "3Gi"):
        history.commit({"web.yaml": deployment(resources=f"{{requests: {{memory: {amount}}}}}")})
    [difference] = history.changes("HEAD~1")["workloads"][0]["differences"]
    assert (difference["before"], difference["beforeAsWritten"]) == ("2Gi", "2048Mi")
    assert "afterAsWritten" not in difference


def list_edits(history):
    [cause] = history.changes("HEAD~1")["causes"]
    return [
        (edit["field"], edit["before"], edit["after"], edit["at"]["file"], edit["at"]["line"])
        for edit in cause["edits"]
    ]


@pytest.mark.parametrize(
    ("injector", "trigger", "key", "before", "after"),
    [
        ("vault-agent", VAULT, "vault.hashicorp.com/agent-requests-cpu", None, "25m"),
        ("vault-agent", VAULT, "vault.hashicorp.com/agent-limits-mem", "1Gi", None),
        ("vault-agent", VAULT, "vault.hashicorp.com/agent-pre-populate-only", "false", "true"),
        ("istio", "", "sidecar.istio.io/proxyMemory", "64Mi", "96Mi"),
        ("istio", "", "sidecar.istio.io/inject", None, "false"),
        ("linkerd", "", "config.linkerd.io/proxy-memory-limit", "64Mi", "96Mi"),
    ],
)
def test_sidecar_names_the_edited_annotation(history, injector, trigger, key, before, after):
    files = {".qoslint.yaml": f"injectors: [{injector}]\n", "shop.yaml": NAMESPACE % ""}
    for value in (before, after):
        annotation = f'{key}: "{value}"' if value else ""
        history.commit({**files, "api.yaml": POD % (annotation, trigger)})
    assert list_edits(history) == [(f"annotations[{key}]", before, after, "api.yaml", 8)]


def test_sidecar_names_the_annotation_of_the_namespace(history):
    key = "config.linkerd.io/proxy-memory-limit"
    files = {".qoslint.yaml": "injectors: [linkerd]\n", "api.yaml": POD % ("", "")}
    for value in ("64Mi", "96Mi"):
        history.commit({**files, "shop.yaml": NAMESPACE % f"{key}: {value}"})
    assert list_edits(history) == [(f"annotations[{key}]", "64Mi", "96Mi", "shop.yaml", 8)]


def test_unchanged_trigger_is_no_edit(history):
    history.commit({".qoslint.yaml": "injectors: []\n", "api.yaml": POD % (VAULT, "")})
    history.commit({".qoslint.yaml": "injectors: [vault-agent]\n"})
    output = history.diff("HEAD~1")
    assert "Injection by vault-agent added" in output
    assert "true → true" not in output
