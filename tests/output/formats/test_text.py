import re

import pytest

from qoslint.core.findings import ContainerScore, Finding, Location, PodSummary, Severity
from qoslint.core.span import Position, Span
from qoslint.output.formats.registry import render_report
from qoslint.output.formats.text import MAX_TABLE_PODS, format_pod_table
from qoslint.output.style import ANSI_PALETTE, PLAIN_STYLE, Style


def render_lines(report, texts, style=PLAIN_STYLE):
    return render_report("text", report, texts, style).splitlines()


def make_pod(name, **scores):
    return PodSummary(
        "prod",
        "shop",
        "Deployment",
        name,
        "Burstable",
        priority=0,
        scores={
            node: tuple(ContainerScore(*score) for score in pairs) for node, pairs in scores.items()
        },
    )


def make_clean_report(report, **changes):
    coverage = report.coverage._replace(**changes)
    return report._replace(findings=(), failed_checks=(), pods=(), coverage=coverage)


def test_color_only_adds_escape_sequences(report, texts):
    colored = render_report("text", report, texts, Style(ANSI_PALETTE))
    for sequence in ANSI_PALETTE:
        colored = colored.replace(sequence, "")
    assert colored == render_report("text", report, texts)


def test_a_line_of_a_crlf_file_is_shown_without_its_line_end(report, texts):
    assert "     8 |         - name: api" in render_lines(report, texts)


def test_a_missing_field_is_named_at_its_nearest_parent(report, texts):
    [carets] = [line for line in render_lines(report, texts) if line.endswith("is missing here")]
    assert "^^^^^^^^^ spec.template.spec.containers[0].resources.limits" in carets


def test_related_location_is_note_with_source_line(report, texts):
    printed = render_lines(report, texts)
    note = printed.index(
        "  note: ns/limits.yaml:4:13: LimitRange shop/defaults (limits[0]) allows at most 1Gi"
    )
    assert printed[note + 1] == "     4 |     - max: {memory: 1Gi}"


def test_source_lines_are_cut_to_the_width(report, texts):
    numbered = re.compile(r" +\d+ \| ")
    shown = filter(numbered.match, render_lines(report, texts, Style(width=50)))
    assert max(map(len, shown)) == 50


@pytest.mark.parametrize(
    ("changes", "conclusion"),
    [
        (
            {"not_understood": {}, "pods": {"Burstable": 3}},
            "No findings: 3 pods checked.",
        ),
        (
            {"pods": {"Burstable": 3}},
            "No findings, but not everything was checked: 2 files not understood.",
        ),
        (
            {"not_understood": {}, "pods": {"unknown": 1}},
            "No findings, but not everything was checked: 1 pod unknown.",
        ),
        (
            {"workloads": 0, "pods": {}},
            "Nothing was checked: no workload was found in 20 files, 14 of them read.",
        ),
    ],
)
def test_conclusion_distinguishes_clean_from_unchecked(report, texts, changes, conclusion):
    assert render_lines(make_clean_report(report, **changes), texts)[-1] == conclusion


def test_conclusion_counts_severities(report, texts):
    conclusion = "6 findings: 1 error, 1 warning, 4 notes. 1 can be fixed with --fix."
    assert conclusion in render_lines(report, texts)


def test_summary_includes_zero_counts(report, texts):
    expected = "Pods              1 from 1 workload: " + (
        "0 Guaranteed, 1 Burstable, 0 BestEffort, 0 refused, 0 unknown"
    )
    assert expected in render_lines(
        make_clean_report(report, workloads=1, pods={"Burstable": 1}), texts
    )


def test_the_highest_score_of_a_node_is_named():
    table = list(
        format_pod_table(
            [make_pod(("a"), n1=[("x", 900), ("y", 2)]), make_pod("b", n1=[("x", 5)])], PLAIN_STYLE
        )
    )
    assert table[1] == "shop/Deployment/a  Burstable  0         900 x <- highest"
    assert table[2] == "shop/Deployment/b  Burstable  0         5 x"
    assert (
        "On node n1, container x of shop/Deployment/a has the highest oom_score_adj, 900." in table
    )


def test_marks_tie_for_highest_score():
    table = list(
        format_pod_table([make_pod("a", n1=[("x", 9)]), make_pod("b", n1=[("y", 9)])], PLAIN_STYLE)
    )
    assert table[1].endswith("9 x <- tied")
    assert table[2].endswith("9 y <- tied")
    assert table[4].startswith("On node n1, 2 containers share the highest oom_score_adj, 9: x of")


def test_rejected_pod_shows_reason_instead_of_scores():
    rejected = make_pod("a")._replace(status="refused", reason="ResourceQuota: too much")
    table = list(format_pod_table([rejected, make_pod("b", n1=[("x", 9)])], PLAIN_STYLE))
    assert table[1] == "shop/Deployment/a  refused    0         ResourceQuota: too much"


def test_many_pods_have_no_table_but_the_highest_score_of_each_node():
    table = list(
        format_pod_table(
            [make_pod(f"p{n}", n1=[("x", n)]) for n in range(MAX_TABLE_PODS + 1)], PLAIN_STYLE
        )
    )
    assert table[0] == "21 pods are too many for a table: `qoslint facts` prints them all."
    assert table[1].startswith("On node n1, container x of shop/Deployment/p20 has")


def test_dropped_node_column_keeps_summary():
    table = list(format_pod_table([make_pod("a", n1=[("x", 9)], n2=[("x", 8)])], Style(width=70)))
    assert "n2" not in table[0]
    assert "On node n2, container x of shop/Deployment/a has the highest oom_score_adj, 8." in table


def test_explains_missing_scores_without_node_profiles():
    assert list(format_pod_table([make_pod("a")], PLAIN_STYLE))[-1] == (
        "No node profile is known, so no oom_score_adj is shown: `qoslint nodes --presets` lists "
        "those that `nodes` in the settings can name."
    )


def test_source_text_is_read_once(report):
    text = "x: y\n" * 20_000
    spans = [Span(Position(n, 1), Position(n, 2)) for n in range(1, 1001)]
    findings = tuple(
        Finding("QOS901", Severity.NOTE, "m", Location("big.yaml", span)) for span in spans
    )
    calls = []
    large_report = report._replace(findings=findings)
    render_report("text", large_report, lambda file: calls.append(file) or text)
    assert calls == ["big.yaml"]


@pytest.mark.parametrize("format_name", ["text", "sarif"])
def test_huge_names_are_truncated(report, texts, format_name):
    huge_name = "n" * 1_000_000
    finding = Finding(
        "QOS103",
        Severity.ERROR,
        f"About {huge_name}.",
        Location("deploy/api.yaml", Span(Position(3, 1), Position(3, 5)), exact=False),
        (f"shop/Pod/{huge_name}", f"shop/Pod/{huge_name}x"),
        field=huge_name,
    )
    report = report._replace(
        findings=(finding,),
        pods=(make_pod(huge_name, **{huge_name: [(huge_name, 3)]}),),
        notices=(report.notices[0]._replace(message=huge_name),),
        failed_checks=(huge_name,),
    )
    assert len(render_report(format_name, report, texts)) < 100_000
    assert huge_name in render_report("json", report, texts)
