"""Notes on chart defaults are mapped to their lines only if something depends on the line."""

import json
from unittest import mock

import pytest

from qoslint.render.helm.renderers import build_helm_request
from qoslint.render.helm.sourcemap import trials
from tests.remote.download.manifests import chart_files

pytestmark = pytest.mark.slow

SUMMARY = "note QOS103 best-effort-pod: {} with the default values of {} (list: -v)\n"


@pytest.fixture
def check(qoslint, repository):
    """Return a function that checks two charts, and returns the output and the charts probed."""
    repository.write(chart_files(name="web") | chart_files(name="api")).commit()

    def run(*arguments):
        with mock.patch.object(trials, "build_helm_request", wraps=build_helm_request) as probes:
            output = qoslint("check", "--no-cache", *arguments).stdout
        return output, {call.args[0].chart.directory for call in probes.call_args_list}

    return run


def test_summary_needs_no_second_render(check):
    output, probed = check()
    assert output.startswith(SUMMARY.format("2 pods", "2 charts"))
    assert output.splitlines()[-1].startswith("1 note")
    assert not probed


@pytest.mark.parametrize("arguments", [["-v"], ["-o", "concise"], ["--output", "github:-"]])
def test_listed_notes_point_at_the_values(check, arguments):
    output, _ = check(*arguments)
    assert "web/values.yaml" in output
    assert "web/Chart.yaml:1" not in output


def test_second_output_gets_the_lines(check, repository):
    check("--format", "text", "--output", "json:out.json")
    findings = json.loads((repository.root / "out.json").read_text())["findings"]
    assert [item["at"]["file"] for item in findings] == ["api/values.yaml", "web/values.yaml"]


def test_rule_with_a_higher_severity_is_mapped(check, repository):
    repository.write({".qoslint.yaml": "rules: {severity: {QOS103: warning}}"})
    assert "web/values.yaml:2" in check()[0]


def test_comment_still_suppresses_the_note(check, repository):
    values = "app:\n  resources: {} # qoslint: ignore[QOS103] users set this\n"
    repository.write({"web/values.yaml": values})
    output, probed = check()
    assert output.startswith(SUMMARY.format("1 pod", "1 chart"))
    assert probed == {"web"}


def test_change_reports_the_note_on_its_line(check, repository):
    repository.write({"web/values.yaml": "app:\n  resources: {} # none\n"})
    output, probed = check("--since", "HEAD")
    assert output.startswith(SUMMARY.format("1 pod", "1 chart"))
    assert probed == {"web"}


def test_counts_do_not_depend_on_the_lines(check, repository):
    """Both charts get a second pod from one template, so their notes share a line."""
    dependency = "dependencies: [{name: lib, version: 1.0.0, repository: 'file://../lib'}]"
    for name in ("web", "api"):
        metadata = f"apiVersion: v2\nname: {name}\nversion: 1.0.0\n{dependency}"
        repository.write({f"{name}/Chart.yaml": metadata})
    repository.write(chart_files(name="lib"))
    output, _ = check()
    assert output.startswith(SUMMARY.format("5 pods", "3 charts"))
    assert output == check("--fail-on", "note")[0]
