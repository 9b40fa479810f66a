"""What a change to a baselined finding gets, and what a baseline says when it is written."""

import json

import pytest

from qoslint.checks.quantities import tiny_memory
from tests.scenarios.builders import make_limit_range
from tests.scenarios.diff.builders import accept_findings, check

BASELINE = ".qoslint-baseline.json"
ALTERED = "The baseline accepts this finding only as it was before the change."
RETURNED = "The baseline has an entry for this finding, but it did not occur before the change."
POD = """\
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: shop}
spec:
  containers:
    - name: app
      image: app:1
      resources:
        requests:
          cpu: %(cpu)s
          memory: %(memory)s
        limits:
          memory: %(limit)s
"""
MAXIMUM = {"limits.yaml": make_limit_range("caps", "shop", "max: {memory: 1Gi}")}
MISPLACED = POD.partition("        requests:")[0] + "        memory: %s\n"
CHART = {
    "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
    "web/values.yaml": "tag: '1'\nresources: {requests: {memory: 1Gi}}\n",
    "web/templates/pod.yaml": POD.partition("      image:")[0]
    + "      image: app:{{ .Values.tag }}\n      resources: {{ toJson .Values.resources }}\n",
}
VALUES = "web/values-prod.yaml"
UNREAD = "tag: '2'\nserver:\n  resources:\n    limits:\n      cpu: 1\n      memory: 2Gi\n"


def pod(cpu="100m", memory="256Mi", limit="1Gi"):
    return {"web.yaml": POD % {"cpu": cpu, "memory": memory, "limit": limit}}


def judge(history, change, *arguments):
    """Commit a change, and return its errors and warnings."""
    status, report = check(history.commit(change), "--since=HEAD~1", *arguments)
    findings = [item for item in report["findings"] if item["severity"] != "note"]
    assert status == any(item["severity"] == "error" for item in findings)
    return findings


def summarize(findings):
    return [(item["rule"], item["severity"]) for item in findings]


@pytest.mark.parametrize(
    ("before", "after", "rule"),
    [
        pytest.param(pod(memory="200m"), pod(memory="900m"), "QOS701", id="tiny memory"),
        pytest.param(pod(memory="200MB"), pod(memory="900MB"), "QOS702", id="invalid quantity"),
        pytest.param(pod(cpu="100Mi"), pod(cpu="200Mi"), "QOS708", id="binary CPU"),
        pytest.param(
            {"web.yaml": MISPLACED % "1Gi"},
            {"web.yaml": MISPLACED % "2Gi"},
            "QOS710",
            id="misplaced",
        ),
        pytest.param(
            CHART | {VALUES: UNREAD}, {VALUES: UNREAD.replace("2Gi", "4Gi")}, "QOS711", id="unread"
        ),
    ],
)
def test_another_impossible_or_lost_value_is_blocked(history, before, after, rule):
    accept_findings(history.commit(before))
    [finding] = judge(history, after)
    assert (finding["rule"], finding["severity"]) == (rule, "error")
    assert ALTERED in finding["help"]
    assert history.status("check") == 0


@pytest.mark.parametrize("limit", ["8Gi", "1500Mi"], ids=["worse", "better"])
def test_another_value_that_may_be_an_improvement_warns(history, limit):
    accept_findings(history.commit(MAXIMUM | pod(limit="2Gi")))
    [finding] = judge(history, pod(limit=limit))
    assert (finding["rule"], finding["severity"]) == ("QOS203", "warning")
    assert ALTERED in finding["help"]


TINY = pod(memory="200m")["web.yaml"]


@pytest.mark.parametrize(
    ("before", "after"),
    [
        pytest.param({"web.yaml": TINY}, {"web.yaml": TINY.replace("app:1", "app:2")}, id="image"),
        pytest.param({"web.yaml": TINY}, pod(cpu="200m", memory="200m"), id="next line"),
        pytest.param({"web.yaml": TINY}, pod(memory='"200m"'), id="quotes"),
        pytest.param({"web.yaml": TINY}, pod(memory="200m # Fix me."), id="comment"),
        pytest.param({"web.yaml": TINY}, {"web.yaml": "", "apps/all.yaml": TINY}, id="move"),
        pytest.param({"web.yaml": TINY}, pod(), id="repair"),
        pytest.param(
            CHART | {VALUES: UNREAD},
            {VALUES: UNREAD.replace("      cpu: 1\n", "").replace("'2'", "'3'")},
            id="fewer unread values",
        ),
    ],
)
def test_change_that_leaves_the_value_alone_is_silent(history, before, after):
    accept_findings(history.commit(before))
    assert judge(history, after) == []


def test_entry_that_the_change_adds_counts(history):
    history.commit(pod()).repository.write({"web.yaml": TINY})
    accept_findings(history)
    _, report = check(history, "--since=HEAD~1")
    assert "QOS701" not in [item["rule"] for item in report["findings"]]


def test_leftover_entry_does_not_hide_an_error_that_returns(history):
    accept_findings(history.commit({"web.yaml": TINY})).commit(pod())
    [finding] = judge(history, {"web.yaml": TINY})
    assert (finding["rule"], finding["severity"]) == ("QOS701", "warning")
    assert RETURNED in finding["help"]


def test_leftover_entry_does_not_hide_the_next_break_of_a_chart(history):
    template = "web/templates/pod.yaml"
    accept_findings(history.commit(CHART | {template: CHART[template] + "{{ end }}\n"}))
    history.commit(CHART)
    findings = judge(history, {template: CHART[template] + "{{ if }}\n"})
    assert summarize(findings) == [("QOS901", "warning")]


def test_leftover_entry_does_not_hide_a_setting_that_is_lost_again(history):
    accept_findings(history.commit(CHART | {VALUES: UNREAD})).commit({VALUES: "tag: '2'\n"})
    assert summarize(judge(history, {VALUES: UNREAD})) == [("QOS711", "error")]


@pytest.mark.parametrize(
    ("clusters", "findings"), [({"clusters": ["dev"]}, [("QOS701", "warning")]), ({}, [])]
)
def test_entry_for_every_cluster_may_be_in_use_in_another(history, clusters, findings):
    field = "spec.containers[app].resources.requests.memory"
    entry = {"object": "Pod shop/web", "rule": "QOS701", "field": field}
    accept_findings(history.commit({"dev/web.yaml": pod()["web.yaml"], "prod/web.yaml": TINY}))
    baseline = json.loads((history.root / BASELINE).read_text()) | {"findings": [entry | clusters]}
    config = "clusters: [{name: dev, paths: [dev]}, {name: prod, paths: [prod]}]"
    history.commit(
        {BASELINE: json.dumps(baseline), ".qoslint.yaml": f"baseline: {BASELINE}\n{config}"}
    )
    assert summarize(judge(history, {"dev/web.yaml": TINY})) == findings


def test_entry_is_no_leftover_if_its_rule_crashes_at_the_base(history, monkeypatch):
    accept_findings(history.commit({"web.yaml": TINY + "  hostname: crash\n"}))
    suggest = tiny_memory.suggest_amounts
    crashes = []

    def suggest_or_crash(declared, *arguments):
        if "hostname" in declared.object.data["spec"]:
            crashes.append(declared)
            raise ValueError
        return suggest(declared, *arguments)

    monkeypatch.setattr(tiny_memory, "suggest_amounts", suggest_or_crash)

    assert judge(history, {"web.yaml": TINY}) == []
    assert crashes


def test_advice_to_undo_a_move_stands_alone(history):
    """With two components, the rule cannot suggest a key, but the base revision shows it."""
    sized = "%s:\n  resources:\n    requests:\n      memory: 2Gi\n"
    defaults = (sized % "api" + sized % "job").replace("2Gi", "1Gi")
    chart = CHART | {"web/values.yaml": f"tag: '1'\n{defaults}"}
    template = chart.pop("web/templates/pod.yaml")
    for name in ("api", "job"):
        text = template.replace("name: web", f"name: {name}")
        chart[f"web/templates/{name}.yaml"] = text.replace(".resources", f".{name}.resources")
    accept_findings(history.commit(chart | {VALUES: sized % "other"}))
    history.commit({VALUES: sized % "api"})

    [finding] = judge(history, {VALUES: sized % "other"})

    assert (finding["rule"], finding["severity"]) == ("QOS711", "error")
    assert finding["help"].startswith("Restore the key `api`")
    assert RETURNED not in finding["help"]


def test_entry_that_is_merged_first_lets_the_change_pass(history):
    history.commit(pod()).repository.write({"web.yaml": TINY})
    assert history.status("check", f"--write-baseline={BASELINE}") == 0
    history.commit(pod() | {".qoslint.yaml": f"baseline: {BASELINE}"})
    findings = judge(history, {"web.yaml": TINY}, "--config-from=HEAD~1")
    assert summarize(findings) == [("QOS701", "warning")]


def test_repair_of_a_syntax_error_does_not_bring_back_the_findings_that_it_uncovers(history):
    accept_findings(history.commit({"web.yaml": TINY})).commit({"web.yaml": TINY + "x: [\n"})
    assert judge(history, {"web.yaml": TINY}) == []


def test_new_baseline_names_the_errors_that_it_hides(history):
    history.commit(
        {"web.yaml": TINY, "api.yaml": TINY.replace("web", "api").replace("200m", "1GB")}
    )
    result = history.run("check", f"--write-baseline={BASELINE}")
    assert "the baseline hides 2 errors (QOS701, QOS702)" in result.stderr

    pruning = history.run("check", f"--baseline={BASELINE}", f"--write-baseline={BASELINE}")
    assert "hides" not in pruning.stderr


@pytest.mark.parametrize(
    "files",
    [CHART | {VALUES: UNREAD}, {"web.yaml": TINY, ".qoslint.yaml": "rules: {strict: [QOS701]}"}],
    ids=["only warnings", "strict rule"],
)
def test_new_baseline_without_errors_names_none(history, files):
    result = history.commit(files).run("check", f"--write-baseline={BASELINE}")
    assert "wrote" in result.stderr
    assert "hides" not in result.stderr


CURRENT = ("check", "--since=HEAD~1", "--config-from=HEAD~1", "--require-current-baseline")


def prune_entries(history, name):
    baseline = json.loads((history.root / BASELINE).read_text())
    kept = [item for item in baseline["findings"] if name not in item["object"]]
    return {BASELINE: json.dumps(baseline | {"findings": kept})}


def test_change_may_repair_a_finding_and_prune_its_entry(history):
    accept_findings(history.commit({"web.yaml": TINY}))
    history.commit(pod() | prune_entries(history, "web"))
    assert history.status(*CURRENT) == 0
    assert "no longer occur" not in history.run(*CURRENT).output


def test_change_must_prune_each_entry_that_it_repairs(history):
    accept_findings(history.commit({"web.yaml": TINY, "api.yaml": TINY.replace("web", "api")}))
    repaired = pod() | {"api.yaml": pod()["web.yaml"].replace("web", "api")}
    history.commit(repaired | prune_entries(history, "web"))
    assert history.status(*CURRENT) == 1
    assert "QOS701 on Pod shop/api" in history.run(*CURRENT).stderr


def test_first_configuration_is_not_called_ignored(history):
    history.commit(pod() | {"apps/api.yaml": pod()["web.yaml"].replace("web", "api")})
    config = "kubernetes: '1.35'\n"
    history.commit({".qoslint.yaml": config, "apps/.qoslint.yaml": config})
    _, report = check(history, "--since=HEAD~1", "--config-from=HEAD~1")
    ignored = [item for item in report["notices"] if "is ignored" in item["message"]]
    assert [item["file"] for item in ignored] == ["apps/.qoslint.yaml"]
