"""The summary of clean and incomplete runs in the human-readable formats."""

from dataclasses import replace

import pytest

from qoslint.core.results.findings import Notice, Severity
from qoslint.core.style import Style
from qoslint.reports.check.registry import render_report
from tests.reports.check.builders import APPLICATION

HUMAN_FORMATS = ("text", "concise", "markdown", "github", "azure")
POD = """
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: shop}
spec: {containers: [{name: c, image: x, resources: {limits: {cpu: 1, memory: 1Gi}}}]}
"""


def render(report, name="text", verbosity=0):
    return render_report(name, report, lambda _: None, Style(verbosity=verbosity))


@pytest.fixture
def remote_report(repository):
    files = {f"app{n}.yaml": APPLICATION.replace("NAME", f"app{n}") for n in range(5)}
    return repository.write(files).check()


def test_clean_run_is_two_lines(repository):
    report = repository.write({"pod.yaml": POD}).check()
    assert render(report) == "1 pod: 1 Guaranteed. Run `qoslint pods` for the list.\nNo findings\n"
    assert render(report, verbosity=-1) == render(report, "concise") == ""


def test_assumptions_are_hidden_unless_verbose(repository, monkeypatch):
    monkeypatch.chdir(repository.root)  # From a Git repository, a file elsewhere gets a note.
    report = repository.write({"a/pod.yaml": POD, "a/b.yaml": ""}).check("a/pod.yaml")
    assert render(report).splitlines()[1:] == ["No findings. Add -v for details."]
    assert report.notices[0].message in render(report, verbosity=1)


@pytest.mark.parametrize("name", HUMAN_FORMATS)
def test_remote_charts_are_summarized_once(remote_report, name):
    output = render(remote_report, name)
    assert (
        output.count("5 charts or directories (remote source, not downloaded)")
        == output.count("qoslint fetch")
        == 1
    )
    assert "No pods were checked" in (output if name == "markdown" else output.splitlines()[-1])
    assert "QOS902" not in output
    assert "No findings" not in output
    assert render(remote_report, name, verbosity=1).replace("/QOS902", "").count("QOS902") == 5


@pytest.mark.parametrize(
    ("severity", "count", "shown"),
    [(Severity.ERROR, 5, 5), (Severity.WARNING, 3, 3), (Severity.WARNING, 4, 0)],
)
def test_errors_and_a_few_warnings_are_shown(remote_report, severity, count, shown):
    findings = tuple(replace(item, severity=severity) for item in remote_report.findings[:count])
    [group] = remote_report.coverage.unchecked
    groups = (replace(group, gaps=tuple(replace(gap, is_unfetchable=True) for gap in group.gaps)),)
    coverage = replace(remote_report.coverage, unchecked=groups)
    report = replace(remote_report, findings=findings, coverage=coverage)
    assert render(report, "concise").count("QOS902") == shown


def test_warning_that_only_asks_to_fetch_is_not_counted(remote_report):
    findings = (replace(remote_report.findings[0], severity=Severity.WARNING),)
    coverage = replace(remote_report.coverage, pods={"Burstable": 1})
    output = render(replace(remote_report, findings=findings, coverage=coverage), "text")
    assert "QOS902" not in output
    assert "No findings in what could be checked. Add -v for details." in output


@pytest.mark.parametrize("name", HUMAN_FORMATS)
def test_file_in_no_cluster_is_named(repository, name):
    files = {
        ".qoslint.yaml": "clusters: [{name: prod, paths: [prod]}]",
        "prod/pod.yaml": POD,
        "extra/bad.yaml": POD.replace("web", "bad"),
    }
    output = render(repository.write(files).check(), name)
    assert "Not checked: extra/bad.yaml (in no cluster)" in output


def test_unsupported_tool_is_not_a_clean_run(repository):
    report = repository.write({"pod.yaml": POD, "app.jsonnet": "{}"}).check()
    assert render(report, "concise").startswith("Not checked: app.jsonnet")
    assert render(report).endswith("No findings in what could be checked\n")


def test_clean_run_with_notices_is_three_lines(repository):
    report = replace(repository.write({"pod.yaml": POD}).check(), notices=(*map(Notice, "abc"),))
    _, note, result = render(report).splitlines()
    assert (note, result) == ("note: a", "No findings. Add -v for details.")
