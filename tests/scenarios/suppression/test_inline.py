"""Suppression comments and annotations: scope, syntax and errors."""

import pytest

from tests.scenarios.builders import (
    CONFIG,
    IGNORE_COMMENT,
    add_ignore_comments,
    format_with_help,
    make_deployment,
)

BOTH = ["QOS701 a.yaml:17", "QOS701 a.yaml:22"]


@pytest.mark.parametrize("position", ["after", "above"])
@pytest.mark.parametrize(
    ("line", "remaining"),
    [
        (17, ["agent"]),  # the line itself
        (16, ["agent"]),  # the block around it
        (13, ["agent"]),  # the item of the container
        (18, ["app"]),
        (19, ["app"]),  # its name, which is not its first line
        (12, []),  # the list of containers
        (1, []),  # the object
    ],
)
def test_comment_covers_its_line_and_block(check_files, line, remaining, position):
    reported, suppressed = check_files(
        {"a.yaml": add_ignore_comments(make_deployment(), {line: position})}
    )
    shift = [position == "above" and number >= line for number in (17, 22)]
    lines = {"app": 17 + shift[0], "agent": 22 + shift[1]}
    assert reported == [f"QOS701 a.yaml:{lines[name]}" for name in remaining]
    assert suppressed == ["comment"] * (2 - len(remaining))


@pytest.mark.parametrize("line", [3, 4, 7, 14, 20])
def test_reports_misplaced_comment_as_unused(check_files, line):
    reported, _ = check_files({"a.yaml": add_ignore_comments(make_deployment(), {line: "after"})})
    expected = {"QOS701 a.yaml:17", "QOS701 a.yaml:22", f"QOS903 a.yaml:{line}"}
    if line == 20:  # the resources of the second container
        expected -= {"QOS701 a.yaml:22", "QOS903 a.yaml:20"}
    assert {*reported} == expected


def test_comments_can_be_stacked_above_document_marker(check_files):
    text = f"{IGNORE_COMMENT}\n# qoslint: ignore[QOS903] not needed\n---\n{make_deployment()}"
    assert check_files({"a.yaml": text}) == (["QOS903 a.yaml:2"], ["comment", "comment"])


def test_comment_does_not_cover_next_object(check_files):
    first = make_deployment(first=f"  {IGNORE_COMMENT}")
    reported, _ = check_files(
        {"a.yaml": f"{first}---\n{make_deployment().replace('name: web', 'name: other')}"}
    )
    assert reported == ["QOS701 a.yaml:40", "QOS701 a.yaml:45"]


def test_comment_covers_list_item(check_files):
    item = "\n".join(
        f"    {line}" for line in make_deployment(first=f" {IGNORE_COMMENT}").splitlines()
    )[4:]
    text = f"apiVersion: v1\nkind: List\nitems:\n  - {item}\n"
    assert check_files({"a.yaml": text}) == ([], ["comment", "comment"])


@pytest.mark.parametrize(
    "text",
    ['"x # qoslint: ignore[QOS701] r"', f"|\n      a {IGNORE_COMMENT}\n      {IGNORE_COMMENT}"],
)
def test_ignores_comment_syntax_inside_strings(check_files, text):
    files = {"a.yaml": make_deployment(metadata=f"\n  annotations:\n    note: {text}")}
    assert [finding.partition(" ")[0] for finding in check_files(files)[0]] == ["QOS701", "QOS701"]


def test_recognizes_comment_after_block_scalar_indicator(check_files):
    files = {
        "a.yaml": make_deployment(
            metadata=f"\n  annotations:\n    note: | {IGNORE_COMMENT}\n      x"
        )
    }
    assert "QOS903 a.yaml:7" in check_files(files)[0]


@pytest.mark.parametrize(
    ("comment", "message"),
    [
        ("ignore[QSO701] why", "unknown rule QSO701, did you mean 'QOS701'?"),
        ("ignore[tiny-memory] why", "did you mean 'QOS701'?"),
        ("ignore[QOS999] why", "unknown rule QOS999"),
        ("ignore[] why", "has no rule code. help: Write `# qoslint: ignore[QOS103] the reason`."),
        ("ignore why", "has no rule code"),
        ("disable=QOS701", "has no rule code"),
        ("ignore[QOS701] until 2020-01-31 why", "expired on 2020-01-31"),
        ("ignore[QOS701] until tomorrow", "invalid date 'tomorrow'"),
    ],
)
def test_invalid_comment_is_reported_and_does_not_apply(repository, comment, message):
    text = make_deployment(container=f" # qoslint: {comment}")
    report = repository.write({**CONFIG, "a.yaml": text}).check()
    assert [finding.rule for finding in report.findings] == ["QOS903", "QOS701", "QOS701"]
    assert message in format_with_help(report.findings[0])


@pytest.mark.parametrize(
    "comment",
    [
        "ignore[QOS701]",
        "ignore[QOS701] ",
        "ignore [QOS701]",
        "ignore[QOS701] # yamllint disable-line",
        "ignore[QOS701] until 9999-12-31",
    ],
)
def test_comment_without_reason_is_reported_but_applies(check_files, comment):
    reported, suppressed = check_files(
        {"a.yaml": make_deployment(container=f" # qoslint: {comment}")}
    )
    assert (reported, suppressed) == (["QOS903 a.yaml:13", "QOS701 a.yaml:22"], ["comment"])


@pytest.mark.parametrize(
    "comment",
    [
        "ignore[QOS701, QOS702] why",
        "ignore[QOS702,QOS701] why",
        "ignore[qos7] why",
        "ignore[QOS701]: why",
        "ignore[QOS701] until 9999-12-31: why",
    ],
)
def test_supports_multiple_codes_and_prefixes(check_files, comment):
    reported, suppressed = check_files(
        {"a.yaml": make_deployment(container=f" # qoslint:{comment}")}
    )
    assert suppressed == ["comment"]
    assert "QOS701 a.yaml:17" not in reported


def test_checks_each_code_separately(repository):
    text = make_deployment(container=" # qoslint: ignore[QOS701, QOS903] why")
    report = repository.write({**CONFIG, "a.yaml": text}).check()
    (reported,) = [finding for finding in report.findings if finding.rule == "QOS903"]
    assert (
        reported.message
        == "Suppression comment has no effect: QOS903 cannot be suppressed this way."
    )


def test_ignores_other_qoslint_comments(check_files):
    reported, _ = check_files(
        {"a.yaml": make_deployment(container=" # qoslint: see the page of QOS701")}
    )
    assert reported == BOTH


def test_duplicate_comment_is_unused(check_files):
    text = f"    {IGNORE_COMMENT}\n".lstrip() + add_ignore_comments(make_deployment(), {1: "after"})
    reported, suppressed = check_files({"a.yaml": text})
    assert reported == ["QOS903 a.yaml:2"]
    assert suppressed == ["comment", "comment"]


def test_reports_unused_only_if_rule_ran(check_files):
    text = make_deployment(container=" # qoslint: ignore[QOS103] why")
    reported, _ = check_files({"a.yaml": text})
    assert reported == BOTH
    select = {".qoslint.yaml": "rules: {select: [QOS103, QOS903]}\n"}
    assert check_files({"a.yaml": text, **select})[0] == ["QOS903 a.yaml:13"]


def test_reports_unused_only_if_directory_was_checked(check_files):
    files = {
        ".git/config": "",
        "x/a.yaml": make_deployment().replace(": 400", f": 400Mi {IGNORE_COMMENT}", 1),
    }
    assert check_files(files, "x/a.yaml")[0] == ["QOS701 x/a.yaml:22"]
    assert check_files(files, "x")[0] == ["QOS903 x/a.yaml:17", "QOS701 x/a.yaml:22"]


def test_does_not_report_unused_for_unknown_pod(check_files):
    text = make_deployment(container=" # qoslint: ignore[QOS701] why").replace(": 400", ": 400Mi")
    assert check_files({"a.yaml": text})[0] == ["QOS903 a.yaml:13"]
    assert check_files({"a.yaml": text.replace("400Mi", "${MEMORY}")})[0] == []


@pytest.mark.parametrize(
    ("position", "key", "remaining"),
    [
        ("metadata", "qoslint.dev/ignore", []),
        ("pod", "qoslint.dev/ignore", []),
        ("metadata", "qoslint.dev/ignore.app", BOTH[1:]),
        ("pod", "qoslint.dev/ignore.agent", BOTH[:1]),
    ],
)
def test_annotation_covers_object_or_container(repository, position, key, remaining):
    indent = {"metadata": "  ", "pod": "      "}[position]
    added = f"\n{indent}annotations: {{{key}: QOS701 the load test wants it}}"
    report = repository.write({**CONFIG, "a.yaml": make_deployment(**{position: added})}).check()
    lines = {17: BOTH[0], 22: BOTH[1]}
    assert [lines[finding.location.span.start.line - 1] for finding in report.findings] == remaining
    assert [(finding.suppressed_by, finding.reason) for finding in report.suppressed] == [
        ("annotation", "the load test wants it")
    ] * (2 - len(remaining))


@pytest.mark.parametrize(
    ("value", "suppressed", "message"),
    [
        ("QOS701, QOS702 why", 2, "for QOS702 is unused"),
        ("QOS701 QOS702: why", 2, "for QOS702 is unused"),
        ("QOS701", 2, "has no reason"),
        ("QOS799 why", 0, "unknown rule QOS799"),
        ("QOS701 until 2020-01-31 why", 0, "expired on 2020-01-31"),
        ("because", 0, "unknown rule BECAUSE"),
        ("'!'", 0, "has no rule code. help: Write `QOS103 the reason`"),
    ],
)
def test_reports_invalid_annotation(repository, value, suppressed, message):
    quoted = f'"{value}"'
    text = make_deployment(metadata=f"\n  annotations: {{qoslint.dev/ignore: {quoted}}}")
    config = {".qoslint.yaml": "rules: {select: [QOS701, QOS702, QOS903]}\n"}
    report = repository.write({**config, "a.yaml": text}).check()
    assert len(report.suppressed) == suppressed
    (reported,) = [finding for finding in report.findings if finding.rule == "QOS903"]
    assert (reported.location.file, reported.location.span.start.line) == ("a.yaml", 6)
    assert message in format_with_help(reported)


def test_each_annotation_line_is_a_suppression(check_files):
    lines = "\n  annotations:\n    qoslint.dev/ignore: |\n      QOS701 one\n      QOS702 other"
    config = {".qoslint.yaml": "rules: {select: [QOS701, QOS702, QOS903]}\n"}
    reported, suppressed = check_files({**config, "a.yaml": make_deployment(metadata=lines)})
    assert (reported, suppressed) == (["QOS903 a.yaml:7"], ["annotation", "annotation"])


def test_misspelled_annotation_suggests_ignore(repository):
    text = make_deployment(metadata="\n  annotations: {qoslint.dev/ignor: QOS701 why}")
    reported = repository.write({"a.yaml": text}).check().findings
    (message,) = [finding.message for finding in reported if finding.rule == "QOS905"]
    assert "Did you mean qoslint.dev/ignore?" in message
