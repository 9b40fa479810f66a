"""Findings and their locations in `examples/gitops`, through the CLI."""

import json
import os
import shutil
from pathlib import Path

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli

EXAMPLE = Path(__file__).parents[2] / "examples" / "gitops"

EXPECTED = {
    # A base that both clusters build is reported once.
    ("QOS102", "apps/queue/base/broker.yaml", "- name: recover", ("branch", "central")),
    # A base that fails in only one cluster.
    ("QOS301", "apps/queue/base/worker.yaml", "priorityClassName: background", ("branch",)),
    # A JSON patch and a strategic merge patch.
    ("QOS801", "apps/queue/overlays/branch/broker-memory.yaml", "value: 9Gi", ("branch",)),
    (
        "QOS402",
        "apps/queue/overlays/central/worker-memory.yaml",
        "requests: {memory: 512Mi}",
        ("central",),
    ),
    # Environment values and default values.
    ("QOS701", "charts/web/values-prod.yaml", "memory: 1500m", ("central",)),
    (
        "QOS201",
        "charts/web/values.yaml",
        "requests: {cpu: 100m, memory: 256Mi}",
        ("central",),
    ),
    (
        "QOS710",
        "charts/web/templates/_containers.tpl",
        "{{- toYaml .Values.exporter.resources | nindent 2 }}",
        ("central",),
    ),
    ("QOS205", "charts/web/values.yaml", "resources: {}", ("central",)),
    # No values key affects this field.
    ("QOS402", "charts/web/templates/_containers.tpl", "resources:", ("central",)),
    # An unrendered chart, whose values are still checked.
    ("QOS902", "clusters/branch/metrics.yaml", "chart: metrics-agent", ("branch",)),
    ("QOS907", "clusters/branch/metrics.yaml", "priorityClassName: node-agents", ("branch",)),
    (
        "QOS907",
        "clusters/branch/metrics.yaml",
        "requests: {cpu: 50m, memory: 96Mi}",
        ("branch",),
    ),
}


@pytest.fixture(scope="module")
def outputs(tmp_path_factory):
    """Return the JSON report and the text output of `check`."""
    directory = tmp_path_factory.mktemp("example")
    shutil.copytree(EXAMPLE, directory / "gitops")
    previous_cwd = Path.cwd()
    os.chdir(directory / "gitops")
    try:
        results = [
            CliRunner().invoke(cli, ["check", "--format", name], standalone_mode=False)
            for name in ("json", "text")
        ]
    finally:
        os.chdir(previous_cwd)
    assert [entry.return_value for entry in results] == [1, 1], results[0].output
    return json.loads(results[0].stdout), results[1].stdout


@pytest.mark.slow
def test_findings_point_at_line_to_edit(outputs):
    report, _ = outputs
    actual = [
        (
            entry["rule"],
            entry["at"]["file"],
            read_source_line(entry),
            tuple(sorted(entry["clusters"])),
        )
        for entry in report["findings"]
    ]
    assert sorted(actual) == sorted(EXPECTED)


def test_conflicting_value_is_related_location(outputs):
    report, _ = outputs
    [rejected] = [entry for entry in report["findings"] if entry["rule"] == "QOS201"]
    assert [(entry["at"]["file"], read_source_line(entry)) for entry in rejected["related"]] == [
        ("charts/web/values-staging.yaml", "memory: 128Mi")
    ]
    [defaulted] = [entry for entry in report["findings"] if entry["rule"] == "QOS205"]
    assert [entry["at"]["file"] for entry in defaulted["related"]] == [
        "platform/central/shop-staging.yaml"
    ]


def test_finding_names_its_clusters(outputs):
    _, text = outputs
    [unknown] = [entry for entry in text.split("\n\n") if " QOS301 " in entry]
    assert " (in cluster branch)\n" in unknown
    [shared] = [entry for entry in text.split("\n\n") if " QOS102 " in entry]
    assert " (in clusters branch and central)\n" in shared


def test_summary_explains_unchecked_targets(outputs):
    report, text = outputs
    assert report["coverage"]["targets"] == 9
    assert list(report["coverage"]["unrendered"].values()) == [1]
    [group] = report["coverage"]["unchecked"]
    assert group["names"] == ["HelmRelease flux-system/metrics"]
    assert "Not checked: HelmRelease flux-system/metrics (remote source, not downloaded)" in text


def read_source_line(finding):
    location = finding["at"]
    text = (EXAMPLE / location["file"]).read_text("utf-8").split("\n")
    return text[location["line"] - 1].strip()
