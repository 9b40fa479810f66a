"""A blocked change shows one cause, the repair, and how to accept the change on purpose."""

import json
import re
import textwrap

import pytest

from tests.project import builders
from tests.scenarios.diff.builders import check, follow_way_out

HEAD = """\
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  containers:
  - name: web
    image: web:1
"""
SIZED = """\
resources:
  requests:
    cpu: 100m
    memory: 256Mi
  limits:
    cpu: 500m
    memory: 512Mi
"""
WRONG_UNIT = SIZED.replace("512Mi", "300m")
MISSPELLED = SIZED.replace("limits", "limit")
CHART = {
    "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "web/templates/web.yaml": f"{HEAD}    resources: {{{{ toJson .Values.resources }}}}\n",
    "web/values.yaml": "resources: {}\n",
}
SCHEMA = {
    "required": ["resources", "tag"],
    "properties": {"resources": {"type": "object", "required": ["limits"]}},
}
WITH_SCHEMA = CHART | {
    "web/values.schema.json": json.dumps(SCHEMA),
    "web/values.yaml": SIZED,
    "web/values-prod.yaml": "tag: a\n",
}
RELEASE = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: web, namespace: shop}
spec:
  install: {}
  chart:
    spec: {chart: web, sourceRef: {kind: GitRepository, name: flux-system, namespace: flux-system}}
"""


def pod(resources):
    return {"web.yaml": HEAD + textwrap.indent(resources, "    ")}


def list_findings(history, *options):
    _, report = check(history, *options)
    return [item for item in report["findings"] if item["severity"] != "note"]


def list_rules(history, *options):
    return [item["rule"] for item in list_findings(history, *options)]


@pytest.mark.parametrize("options", [(), ("--since=HEAD~1",)])
@pytest.mark.parametrize(
    ("slip", "rule", "advice"),
    [
        (WRONG_UNIT, "QOS701", "Did you mean 300Mi?"),
        (SIZED.replace("100m", "100M"), "QOS705", ""),
        (SIZED.replace("100m", "100Mi"), "QOS708", ""),
        ("resources:\n- limits: {memory: 1Gi}\n", "QOS213", "Remove the `-`"),
    ],
)
def test_one_slip_is_one_finding(history, options, slip, rule, advice):
    history.commit(pod(SIZED)).commit(pod(slip))

    [finding] = list_findings(history, *options)

    assert finding["rule"] == rule
    assert advice in finding["help"]


@pytest.mark.parametrize("options", [(), ("--since=HEAD~1",)])
@pytest.mark.parametrize(
    "slips",
    [
        WRONG_UNIT.replace("500m", "50m"),
        "resources: {requests: {cpu: 1}, limits: {cpu: 50m, memory: 300m}}\n",
    ],
)
def test_amounts_that_each_need_an_edit_remain_separate(history, options, slips):
    history.commit(pod(SIZED)).commit(pod(slips))
    assert sorted(list_rules(history, *options)) == ["QOS201", "QOS701"]


def test_an_error_is_reported_if_its_cause_is_not(history):
    history.commit(pod(WRONG_UNIT))
    assert list_rules(history, "--ignore=QOS701") == ["QOS201"]

    history.run("check", "--select=QOS701", "--write-baseline=baseline.json")
    assert list_rules(history, "--baseline=baseline.json") == ["QOS201"]

    history.commit(pod(WRONG_UNIT.replace("300m", "300m # qoslint: ignore[QOS701] test")))
    assert list_rules(history) == ["QOS201"]


def test_a_warning_explains_no_error(history):
    history.commit(pod(WRONG_UNIT) | {".qoslint.yaml": "rules: {severity: {QOS701: warning}}"})
    assert history.status("check") == 1


def test_a_new_baseline_has_the_explained_error_too(history):
    history.commit(pod(WRONG_UNIT)).run("check", "--write-baseline=baseline.json")
    assert list_rules(history, "--baseline=baseline.json") == []


def test_rules_that_explain_each_other_leave_an_error(history):
    config = {".qoslint.yaml": "rules: {severity: {QOS001: error, QOS103: error}}"}
    history.commit(pod(SIZED) | config).commit(pod(""))
    assert history.status("check", "--since=HEAD~1") == 1


def test_a_merge_fails_for_a_new_error_whose_cause_one_parent_has(history):
    without_request = SIZED.replace("    memory: 256Mi\n", "")
    history.commit(pod(without_request)).git("branch", "other")
    history.commit(pod(without_request.replace("100m", "100m\n    memory: 256Mi")))
    history.git("checkout", "--quiet", "other")
    history.commit(pod(without_request.replace("512Mi", "300m"))).git("checkout", "--quiet", "main")
    history.git("merge", "--no-commit", "other")

    assert list_rules(history, "--staged") == ["QOS201"]


def test_a_rejection_says_what_the_change_did_to_the_amount(history):
    history.commit(pod(SIZED)).commit(pod(SIZED.replace("512Mi", "51Mi")))

    text = " ".join(history.run("check", "--since=HEAD~1").stdout.split())

    assert "The memory limit of container 'web' changed from 512Mi to 51Mi" in text
    assert "Caused by the edit" not in text


@pytest.mark.slow
@pytest.mark.parametrize(
    ("slip", "line", "advice"),
    [
        (MISSPELLED, 5, "Rename it to `limits`."),
        (SIZED.replace("resources", "resorces"), 1, "Restore the key `resources`"),
    ],
)
def test_a_misplaced_key_explains_the_error_of_the_schema(history, slip, line, advice):
    history.commit(WITH_SCHEMA).commit({"web/values.yaml": slip})

    [finding] = list_findings(history, "--since=HEAD~1")
    text = history.run("check", "--since=HEAD~1").stdout

    assert (finding["at"]["file"], finding["at"]["line"]) == ("web/values.yaml", line)
    assert finding["help"].startswith(advice)
    assert "does not render" in finding["message"]
    assert "Not checked" not in text
    assert "qoslint: ignore" not in text  # The comment would only uncover the other error.


@pytest.mark.slow
def test_a_misplaced_key_does_not_explain_another_missing_value(history):
    history.commit(WITH_SCHEMA).commit(
        {"web/values.yaml": MISSPELLED, "web/values-prod.yaml": "a: b"}
    )
    assert sorted(list_rules(history, "--since=HEAD~1")) == ["QOS710", "QOS901"]


@pytest.mark.slow
def test_a_failed_environment_explains_the_findings_of_the_defaults(history):
    template = CHART["web/templates/web.yaml"].replace("web:1", "web:{{ .Values.image.tag }}")
    values = f"image: {{tag: a}}\n{SIZED}"
    history.commit(CHART | {"web/templates/web.yaml": template, "web/values-prod.yaml": values})
    history.commit({"web/templates/web.yaml": template + "{{ if .Values.resources }}[{{ end }}"})

    [finding] = list_findings(history, "--since=HEAD~1")

    assert finding["objects"] == ["web (values-prod.yaml)"]


@pytest.mark.slow
def test_a_repeated_key_that_kustomize_refuses_is_not_a_missing_file(history):
    history.commit({"kustomization.yaml": "resources: [web.yaml]"} | pod(SIZED))
    history.commit(pod(SIZED.replace("limits", "requests")))

    [finding] = list_findings(history, "--since=HEAD~1")

    assert "written twice" in finding["help"]


@pytest.mark.slow
@pytest.mark.parametrize("parent", ["chart", "install"])
def test_values_under_another_field_of_a_release_are_named(history, parent):
    values = "values:\n" + textwrap.indent(SIZED, "  ")
    release = (
        RELEASE if parent == "chart" else RELEASE.replace("  install: {}\n", "") + "  install:\n"
    )
    history.commit(CHART | {"source.yaml": builders.GIT_REPOSITORY})
    history.commit({"web.yaml": release + textwrap.indent(values, "    ")})

    [error] = (
        item for item in list_findings(history, "--since=HEAD~1") if item["rule"] == "QOS710"
    )

    assert f"`values` has no effect under `spec.{parent}`" in error["message"]
    assert f"align it with `{parent}`" in error["help"]


@pytest.mark.parametrize("output", ["text", "markdown", "github", "json"])
@pytest.mark.parametrize("count", [1, 6])
def test_the_way_out_is_printed_once(history, output, count):
    text = pod(MISSPELLED)["web.yaml"]
    history.commit({"a.txt": ""})
    history.commit({f"{n}.yaml": text.replace("web", f"web{n}") for n in range(count)})

    report = history.run("check", "--since=HEAD~1", f"--format={output}").stdout

    assert " ".join(report.split()).count("If this is deliberate") == 1
    assert "\\`" not in report
    assert "deliberate" not in history.run("check").stdout


def test_a_strict_rule_has_no_way_out(history):
    history.commit(pod(SIZED) | {".qoslint.yaml": "rules: {strict: [QOS710]}"}).commit(
        pod(MISSPELLED)
    )
    assert "deliberate" not in history.run("check", "--since=HEAD~1").stdout


def test_a_file_without_comments_gets_an_exception(history):
    misspelled = builders.json_deployment("web").replace("limits", "limit")
    history.commit({"a.txt": ""}).commit({"web.json": misspelled})

    text = " ".join(history.run("check", "--since=HEAD~1").stdout.split())
    [entry] = re.findall(r"add `(.*?)` to `rules.exceptions`", text)
    history.commit({".qoslint.yaml": f"rules: {{exceptions: [{entry}]}}"})

    assert history.status("check", "--since=HEAD~2") == 0


@pytest.mark.slow
def test_the_comment_for_an_inline_patch_covers_only_that_patch(history):
    patch = "- target: {kind: Pod}\n  patch: |\n    - op: add\n      path: /a\n      value: b\n"
    kustomization = f"resources: [web.yaml]\npatches:\n{patch}{patch}"
    history.commit(pod(SIZED) | {"kustomization.yaml": kustomization})
    history.commit({"kustomization.yaml": f"{kustomization}      limits: {{memory: 1Gi}}\n"})

    follow_way_out(history, history.run("check", "--since=HEAD~1").stdout)

    assert "# qoslint" in (history.root / "kustomization.yaml").read_text().split("\n")[8]
    assert history.status("check", "--since=HEAD~2") == 0
