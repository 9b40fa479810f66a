import re
from dataclasses import replace

import pytest

from qoslint.core.results.findings import Finding, Location, Severity
from qoslint.core.results.report import ContainerScore, PodSummary
from qoslint.core.span import Position, Span
from qoslint.core.style import PLAIN_STYLE, Style
from qoslint.reports.check.registry import render_report


def render_lines(report, texts, style=PLAIN_STYLE):
    return render_report("text", report, texts, style).splitlines()


def make_pod_summary(name, **scores):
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
    coverage = replace(report.coverage, **changes)
    return replace(report, findings=(), notices=(), failed_checks=(), pods=(), coverage=coverage)


def test_color_only_adds_escape_sequences(report, texts):
    colored = render_report("text", report, texts, Style(has_color=True))
    colored = re.sub(r"\x1b\[[\d;]+m", "", colored)
    assert colored == render_report("text", report, texts)


def test_a_line_of_a_crlf_file_is_shown_without_its_line_end(report, texts):
    assert " 8 |         - name: api" in render_lines(report, texts)


def test_a_missing_field_is_named_at_its_nearest_parent(report, texts):
    remark = "`resources.limits` is not set here; this is the nearest line"
    assert f"   |           ^^^^^^^^^ {remark}" in render_lines(report, texts)


def test_related_location_has_source_line_only_if_verbose(report, texts):
    note = "  note: ns/limits.yaml:4:13: LimitRange shop/defaults (limits[0]) allows at most 1Gi"
    for verbosity in (0, 1):
        printed = render_lines(report, texts, Style(verbosity=verbosity))
        assert (printed[printed.index(note) + 1] == " 4 |     - max: {memory: 1Gi}") == verbosity


def test_output_fits_the_terminal(report, texts):
    assert (
        max(map(len, render_lines(report, texts, Style(width=60, verbosity=1, is_terminal=True))))
        == 60
    )


@pytest.mark.parametrize(
    ("changes", "conclusion"),
    [
        ({"unchecked": (), "pods": {"Burstable": 3}}, "No findings"),
        ({"pods": {"Burstable": 3}}, "No findings in what could be checked"),
        ({"pods": {"unknown": 1}}, "No pods were checked, for the reasons above"),
        ({"unchecked": (), "pods": {}}, "No pods were checked: no workloads in 20 files"),
    ],
)
def test_conclusion_distinguishes_clean_from_unchecked(report, texts, changes, conclusion):
    assert render_lines(make_clean_report(report, **changes), texts)[-1] == conclusion


def test_conclusion_counts_severities(report, texts):
    assert render_lines(report, texts)[-1].startswith(
        "1 error, 1 warning, 4 notes. Add --fix to fix 1."
    )


def test_verbose_output_lists_every_pod(report, texts):
    pods = [make_pod_summary(f"p{n}", n1=[("x", n), ("y", -1)]) for n in range(30)]
    pods.append(replace(make_pod_summary("a"), status="rejected", reason="over quota"))
    report = replace(report, pods=tuple(pods))
    rows = [" ".join(line.split()) for line in render_lines(report, texts, Style(verbosity=1))]
    assert "prod shop/Deployment/p29 Burstable 0 oom_score_adj 29 on n1" in rows
    assert "prod shop/Deployment/a rejected 0 over quota" in rows
    assert "p29" not in render_report("text", report, texts)


def test_notes_of_a_rule_are_one_line_that_names_an_object(report, texts):
    def report_pod(name, severity):
        location = Location(f"{name}.yaml", Span(Position(1, 1), Position(1, 2)))
        return Finding("QOS103", severity, f"Pod {name} is small.", location, (f"Pod {name}",))

    notes = (report_pod(name, Severity.NOTE) for name in "bc")
    lines = render_lines(
        replace(report, findings=(report_pod("a", Severity.WARNING), *notes)), texts
    )
    [note] = [line for line in lines if line.startswith("note QOS103")]
    assert note.endswith("This affects Pod b and 1 more.")


def test_source_text_is_read_once(report):
    text = "x: y\n" * 20_000
    spans = [Span(Position(n, 1), Position(n, 2)) for n in range(1, 1001)]
    findings = tuple(
        Finding(
            "QOS901",
            Severity.ERROR,
            str(span.start),
            Location("big.yaml", span),
            objects=(str(span),),
        )
        for span in spans
    )
    calls = []
    large_report = replace(report, findings=findings)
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
    report = replace(
        report,
        findings=(finding,),
        pods=(make_pod_summary(huge_name, **{huge_name: [(huge_name, 3)]}),),
        notices=(replace(report.notices[0], message=huge_name),),
        failed_checks=(huge_name,),
    )
    assert len(render_report(format_name, report, texts, Style(verbosity=1))) < 100_000
    assert huge_name in render_report("json", report, texts)


def test_advice_with_backticks_and_a_line_break_is_listed(report, texts):
    def report_patch(name):
        location = Location(f"{name}.yaml", Span(Position(1, 1), Position(1, 2)))
        advice = f"The nearest object is {'`' * 200}\n{name}. Move the patch."
        return Finding("QOS712", Severity.WARNING, "It selects nothing.", location, help=advice)

    lines = render_lines(replace(report, findings=tuple(map(report_patch, "ab"))), texts)
    assert "\n".join(lines).count("Move the patch.") == 2


def test_one_line_has_at_most_two_entries_and_joins_no_messages(report, texts):
    location = Location("values.yaml", Span(Position(1, 1), Position(1, 2)))
    findings = tuple(
        Finding("QOS103", Severity.WARNING, f"It lost {key}.", location, values_keys=((key,),))
        for key in "abc"
    )
    lines = render_lines(replace(report, findings=findings), texts)
    assert lines[1:3] == ["  values.yaml:1:1  It lost a.", "  values.yaml:1:1  It lost b."]
    assert "  To see 1 more, add -v." in lines
