"""The Action's entry point. tests/delivery runs the steps of action.yml around it."""

import json
from pathlib import Path
from types import SimpleNamespace

import pytest

from qoslint.cli.action import Job, build_arguments, run_action
from qoslint.core.errors import UsageError
from qoslint.project.load import load_run
from qoslint.project.revision_loader import RevisionLoader
from qoslint.source.document import load_yaml
from tests.builders import format_container, format_memory, format_workload
from tests.scenarios.diff.builders import REMOTE_RELEASE
from tests.scenarios.quotas.builders import build_app, build_quota, dump

ACTION = load_yaml((Path(__file__).parents[3] / "action.yml").read_text("utf-8"))
POD = """\
apiVersion: v1
kind: Pod
metadata: {name: %s, namespace: shop}
spec:
  containers:
    - name: app
      image: app
      resources:
        requests: {cpu: 1, memory: 1Gi}
        limits: {cpu: 1, memory: 1Gi}
"""
WEB_CONTAINER = format_container(format_memory("1Gi", "1Gi"))
LIMIT_RANGE = """\
apiVersion: v1
kind: LimitRange
metadata: {name: defaults, namespace: shop}
spec:
  limits: [{type: Container, default: {cpu: 1, memory: 3Gi}}]
"""


@pytest.fixture
def create_job(tmp_path_factory):
    """Return a function that creates a job with the default inputs of action.yml."""
    runner = tmp_path_factory.mktemp("runner")

    def create(**inputs):
        defaults = {name: spec["default"] for name, spec in ACTION["inputs"].items()}
        variables = {
            f"INPUT_{name.upper().replace('-', '_')}": value
            for name, value in (defaults | inputs).items()
        }
        return Job(
            variables
            | {"GITHUB_OUTPUT": str(runner / "output"), "QOSLINT_SCRATCH": str(runner)}
            | {"GITHUB_STEP_SUMMARY": str(runner / "summary"), "RUNNER_TEMP": str(runner)}
        )

    return create


def run(job):
    assert run_action(job) == 0
    lines = Path(job.variables["GITHUB_OUTPUT"]).read_text("utf-8").splitlines()
    return SimpleNamespace(
        outputs=dict(line.split("=", 1) for line in lines),
        summary=Path(job.variables["GITHUB_STEP_SUMMARY"]).read_text("utf-8"),
    )


def test_paths_are_never_options(create_job):
    arguments = build_arguments(create_job(paths="--fix\nwith blank\n", args="-v  -j1"))
    assert arguments[-5:] == ["-v", "-j1", "--", "--fix", "with blank"]


def test_base_supplies_the_configuration(create_job):
    assert {"--since=main", "--config-from=main"} <= {*build_arguments(create_job(since="main"))}
    assert "--since" not in " ".join(build_arguments(create_job(since="none")))


@pytest.mark.parametrize(
    "name", ["sarif", "annotations", "summary", "comment", "report", "fetch", "cache"]
)
def test_rejects_an_invalid_switch(create_job, name):
    with pytest.raises(UsageError, match=f"the input '{name}' must be .*false, not 'yes'"):
        build_arguments(create_job(**{name: "yes"}))


@pytest.fixture
def change(history, monkeypatch):
    """Edit one pod's class, another's size, and the LimitRange that two more depend on."""
    bare = POD[: POD.index("      resources")]
    history.commit(
        {"web.yaml": POD % "web", "api.yaml": POD % "api", "limits.yaml": LIMIT_RANGE}
        | {"one.yaml": bare % "one", "two.yaml": bare % "two"}
    )
    history.commit(
        {
            "web.yaml": (POD % "web").replace("cpu: 1", "cpu: 500m", 1),
            "api.yaml": (POD % "api").replace("1Gi", "2Gi"),
            "limits.yaml": LIMIT_RANGE.replace("3Gi", "4Gi"),
        }
    )
    monkeypatch.chdir(history.root)


@pytest.mark.slow
@pytest.mark.usefixtures("change")
def test_summary_gives_the_result_the_findings_and_then_each_pod(create_job):
    job = create_job(
        since="HEAD~1", fetch="false", args="--ignore QOS006", **{"fail-on": "warning"}
    )
    summary = run(job).summary
    assert summary.startswith("### qoslint failed: 2 warnings")
    findings, _, changes = summary.partition("#### 4 changed pods")
    assert "Pod shop/web changes from Guaranteed to Burstable" in findings
    assert "/rules/QOS001-qos-class-changed.md)" in findings
    assert "In LimitRange shop/defaults, default.memory changed" in findings
    assert changes.strip().splitlines()[2] == (
        "| Pod shop/web | Guaranteed<br>app: requests.cpu 1 "
        "| **Burstable**<br>app: requests.cpu 500m |"
    )
    assert "total requests: cpu -500m, memory +3Gi" in changes


@pytest.mark.slow
def test_totals_count_replicas_and_daemon_sets_apart(create_job, history):
    def build(replicas, memory):
        container = format_container(format_memory(memory, memory))
        return {
            "web.yaml": format_workload("web", WEB_CONTAINER, replicas=replicas),
            "agent.yaml": format_workload("agent", container, kind="DaemonSet"),
        }

    history.commit(build(2, "64Mi")).commit(build(5, "100Mi"))
    result = run(create_job(since="HEAD~1", fetch="false", comment="true"))
    assert "| Burstable<br>replicas 2 | Burstable<br>replicas 5 |" in result.summary
    assert "total requests: memory +3Gi; requests on each node: memory +36Mi" in result.summary
    assert Path(result.outputs["comment-file"]).read_text("utf-8") == result.summary
    assert result.outputs["is-news"] == "true"
    history.commit({"README.md": "No pod changes."})
    assert run(create_job(since="HEAD~1", comment="true")).outputs["is-news"] == "false"


@pytest.mark.parametrize("other", ["", "kind: Pod\n{"], ids=["complete", "with a gap"])
def test_a_moved_quota_is_news(history, create_job, other):
    files = {"web.yaml": dump(build_app("web", 2)), "other/pod.yaml": other}
    for limit in ("8Gi", "4Gi"):
        history.commit(files | {"quota.yaml": dump(build_quota({"requests.memory": limit}))})

    result = run(create_job(since="HEAD~1", comment="true", fetch="false"))

    assert "2Gi of 8Gi → 2Gi of 4Gi" in result.summary
    assert result.outputs["is-news"] == "true"


@pytest.mark.slow
@pytest.mark.usefixtures("change")
@pytest.mark.parametrize(("since", "loads"), [("none", 1), ("HEAD~1", 2)])
def test_loads_each_revision_once(create_job, monkeypatch, since, loads):
    calls = []
    discover = RevisionLoader.discover

    def count(*arguments, **keywords):
        calls.append(arguments)
        return discover(*arguments, **keywords)

    monkeypatch.setattr(RevisionLoader, "discover", count)
    outputs = run(create_job(since=since, fetch="false", report="true")).outputs
    assert len(calls) == loads
    assert "web" in Path(outputs["report-file"]).read_text("utf-8")
    assert Path(outputs["sarif-file"]).is_file()


@pytest.mark.usefixtures("change")
@pytest.mark.parametrize(("category", "expected"), [("qoslint", "qoslint-default/"), ("own", None)])
def test_category_input_wins_over_the_cluster(create_job, category, expected):
    outputs = run(create_job(category=category, fetch="false", args="--cluster default")).outputs
    (log,) = json.loads(Path(outputs["sarif-file"]).read_text("utf-8"))["runs"]
    assert log.get("automationDetails", {}).get("id") == expected


@pytest.mark.slow
def test_summary_does_not_call_an_unrendered_chart_unchanged(create_job, history):
    history.commit({"web.yaml": REMOTE_RELEASE, "api.yaml": POD % "api"})
    history.commit({"web.yaml": REMOTE_RELEASE.replace("1.0.0", "2.0.0")})
    summary = run(create_job(since="HEAD~1", fetch="false")).summary
    assert "No checked pod changes" not in summary
    assert "Not compared: HelmRelease shop/web" in summary


@pytest.mark.slow
def test_summary_lists_only_the_gaps_of_the_change(create_job, history, capfd):
    history.commit({"web/release.yaml": REMOTE_RELEASE, "api/api.yaml": POD % "api"})
    history.commit({"api/api.yaml": (POD % "api").replace("1Gi", "2Gi")})
    result = run(create_job(since="HEAD~1", fetch="false"))
    assert "shop/api" in result.summary
    assert "shop/web" not in result.summary + capfd.readouterr().out
    assert "-v" not in result.summary
    assert "shop/web" in Path(result.outputs["sarif-file"]).read_text("utf-8")


def test_check_for_the_summary_tries_a_silent_host_again(create_job, history, monkeypatch):
    history.commit({"web/release.yaml": REMOTE_RELEASE, "api/api.yaml": POD % "api"})
    history.commit({"api/api.yaml": (POD % "api").replace("1Gi", "2Gi")})
    hosts_at_start = []

    def load_and_give_up(run_spec, shared):
        hosts_at_start.append(set(shared.waiting.silent_hosts))
        shared.waiting.silent_hosts.add("charts.example")
        return load_run(run_spec, shared)

    monkeypatch.setattr("qoslint.gate.check.load_run", load_and_give_up)
    run(create_job(since="HEAD~1", fetch="false"))
    assert hosts_at_start == [set(), set()]


def test_move_ahead_is_annotated_commented_and_uploaded(create_job, history):
    def build(limit):
        container = format_container(format_memory("1Gi", limit))
        text = format_workload("ledger", container, kind="StatefulSet")
        return {"prod/ledger.yaml": text.replace(", limits", ",\n            limits")}

    web = format_workload("web", format_container(format_memory("512Mi", "1Gi")))
    config = (
        "nodes: [{name: general, capacity: {cpu: '4', memory: 8Gi}}]\n"
        "clusters: [{name: dev, paths: [dev]}, {name: prod, paths: [prod]}]\n"
    )
    history.commit({".qoslint.yaml": config, "dev/web.yaml": web, "prod/web.yaml": web})
    history.commit(build("1100Mi")).commit(build("4Gi"))
    result = run(create_job(since="HEAD~1", fetch="false", comment="true"))
    annotations, comment, sarif = (
        Path(result.outputs[name]).read_text("utf-8")
        for name in ("annotations", "comment-file", "sarif-file")
    )
    assert result.outputs["exit-code"] == "0"
    line = build("4Gi")["prod/ledger.yaml"].partition("4Gi")[0].count("\n") + 1
    [warning] = [text for text in annotations.splitlines() if text.startswith("::warning")]
    assert warning.startswith(f"::warning file=prod/ledger.yaml,line={line},")
    assert "moves from rank 2 to 1 of 2" in warning
    assert "| Burstable<br>eviction rank on general: 2 of 2<br>" in comment
    assert "| Burstable<br>eviction rank on general: 1 of 2<br>" in comment
    [order] = json.loads(sarif)["runs"][0]["properties"]["evictionOrder"]
    assert order["cluster"] == "prod"
    assert [item["name"] for item in order["workloads"]] == ["ledger", "web"]
