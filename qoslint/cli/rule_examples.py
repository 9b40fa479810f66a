"""Test runner for the examples on rule pages (`qoslint test`)."""

from __future__ import annotations

import tempfile
from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple, TypeAlias

from qoslint.api import Project
from qoslint.config.loader import Config, load_config
from qoslint.config.lookup import ProjectInputs, find_project
from qoslint.config.plugins import PluginRegistry
from qoslint.config.rule_pages import AFTER_DIR, BEFORE_DIR, RuleExample, RulePage
from qoslint.core.errors import PluginError, QoslintError, format_suggestion
from qoslint.core.results.findings import Finding
from qoslint.core.results.report import Report
from qoslint.fixing.draft import fix
from qoslint.gate.check import check_change
from qoslint.gate.revisions.checkouts import RevisionInput, RevisionPair
from qoslint.gate.revisions.pairs import Revisions
from qoslint.project.run_spec import Needs, RunSpec
from qoslint.reports.diff.document import WORK_TREE, ComparedRevision
from qoslint.source.document import InvalidDocument, Source, parse_documents
from qoslint.source.files.worktree import MANIFEST_SUFFIXES

ExampleFindingKey: TypeAlias = tuple[str, str, str, tuple[str, ...]]
"""A finding's identity without line numbers: rule, file, field and objects."""


class ExampleResult(NamedTuple):
    """The expected and actual findings of an example, each as (file, line, code)."""

    expected: frozenset[tuple[str, int, str]]
    actual: frozenset[tuple[str, int, str]]
    failed_checks: tuple[str, ...] = ()


def check_example(example: RuleExample, plugins: PluginRegistry) -> Report:
    """Check an example in a temporary directory, using its own config if it has one.

    Raises:
        PluginError: A file cannot be written inside that directory.
    """
    if example.is_change:
        return _check_change_example(example, plugins)
    with _create_temp_project(example.files) as project:
        return Project(RunSpec(_load_example_config(project, plugins))).check().report


def run_example(example: RuleExample, plugins: PluginRegistry) -> ExampleResult:
    """Return an example's marked findings and its actual ones; raise like `check_example`."""
    report = check_example(example, plugins)
    return ExampleResult(
        frozenset(example.parse_markers()),
        frozenset(
            (
                example.get_fence_title(finding.location.file),
                finding.location.span.start.line,
                finding.rule,
            )
            for finding in report.findings
        ),
        report.failed_checks,
    )


def _load_example_config(project: ProjectInputs, plugins: PluginRegistry) -> Config:
    usage = tuple(map(str, project.root.glob("usage.yaml")))
    return load_config(project, plugins)._replace(usage=usage)


def _check_change_example(example: RuleExample, plugins: PluginRegistry) -> Report:
    names = (ComparedRevision("the base revision", None), WORK_TREE)
    with (
        _create_temp_project(example.get_revision_files(BEFORE_DIR)) as base,
        _create_temp_project(example.get_revision_files(AFTER_DIR)) as head,
    ):
        base_input, head_input = (
            RevisionInput(name, _load_example_config(project, plugins), project.paths)
            for name, project in zip(names, (base, head), strict=True)
        )
        revisions = Revisions([RevisionPair(base_input, head_input)])
        return check_change(revisions, "", Needs()).result.report


class ExampleFixResult(NamedTuple):
    """An example's files after `--fix`, with its findings before and after."""

    files: Mapping[str, str]
    initial: frozenset[ExampleFindingKey]
    fixed: frozenset[ExampleFindingKey]
    remaining: frozenset[ExampleFindingKey]


def fix_example(example: RuleExample, plugins: PluginRegistry) -> ExampleFixResult:
    """Strip an example's markers and apply all fixes; raise like `run_example`."""
    files = example.strip_markers()
    if example.is_change:
        return ExampleFixResult(files, frozenset(), frozenset(), frozenset())
    with _create_temp_project(files) as project:
        result = fix(RunSpec(_load_example_config(project, plugins)))
    return ExampleFixResult(
        {**files, **{rewrite.path: rewrite.after.decode("utf-8") for rewrite in result.rewrites}},
        frozenset(map(_build_key, result.initial.report.findings)),
        frozenset(map(_build_key, result.fixed)),
        frozenset(map(_build_key, result.remaining.report.findings)),
    )


def _build_key(finding: Finding) -> ExampleFindingKey:
    return finding.rule, finding.location.file, finding.field, finding.objects


@contextmanager
def _create_temp_project(files: Mapping[str, str]) -> Iterator[ProjectInputs]:
    with tempfile.TemporaryDirectory() as directory:
        root = Path(directory).resolve()
        for name, text in files.items():
            try:
                _write_file(root, name, text)
            except (OSError, ValueError) as error:
                reason = getattr(error, "strerror", None) or error
                raise PluginError(f"the file {name[:99]!r} cannot be written: {reason}") from error
        yield find_project([directory])


def _write_file(root: Path, name: str, text: str) -> None:
    file = root / name
    if str(file.resolve()) != f"{root}/{name}":
        raise PluginError(f"the file {name!r} must be a normalized path inside the example")
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text, "utf-8")


def verify_examples(
    page: RulePage, codes: Collection[str], plugins: PluginRegistry
) -> Iterator[tuple[str, list[str]]]:
    """Yield each example's title and its failures, as `page:line: message`.

    `codes` are the rule codes that markers may use. Any unmarked finding is a failure.

    Raises:
        PluginError: An example cannot be run.
    """
    has_positive_example = False
    for example in page.parse_examples():
        markers = set(example.parse_markers())
        _validate_markers(page, example, codes)
        _validate_yaml(page, example)
        try:
            result = run_example(example, plugins)
            fix_result = fix_example(example, plugins)
            failures = [
                *_report_finding_mismatches(page, example, result),
                *_report_fix_mismatches(page, example, fix_result),
            ]
        except QoslintError as error:
            line = min(example.start_lines.values(), default=page.line)
            raise PluginError(f"{page.file}:{line}: {example.title}: {error}") from error
        yield example.title, failures
        has_positive_example = has_positive_example or page.code in {code for *_, code in markers}
    if not has_positive_example:
        yield "(missing)", [f"{page.file}:{page.line}: no example triggers {page.code}"]


def _validate_markers(page: RulePage, example: RuleExample, codes: Collection[str]) -> None:
    for file, line, code in example.parse_markers():
        if code not in codes:
            location = f"{page.file}:{example.start_lines[file] + line - 1}"
            raise PluginError(f"{location}: unknown rule {code!r}{format_suggestion(code, codes)}")


def _validate_yaml(page: RulePage, example: RuleExample) -> None:
    """Reject invalid YAML unless a marker expects a finding on that line."""
    marked = {(file, line) for file, line, _ in example.parse_markers()}
    for file, text in example.files.items():
        if not file.endswith(MANIFEST_SUFFIXES):
            continue
        for item in parse_documents(Source(file, file, text)):
            if not isinstance(item, InvalidDocument) or item.reason:
                continue
            line = item.span.start.line
            if (file, line) not in marked:
                location = f"{page.file}:{example.start_lines[file] + line - 1}"
                raise PluginError(f"{location}: invalid YAML in the example: {item.message}")


def _report_finding_mismatches(
    page: RulePage, example: RuleExample, result: ExampleResult
) -> Iterator[str]:
    def format_location(file: str, line: int) -> str:
        return f"{page.file}:{example.start_lines[file] + line - 1}"

    for file, line, code in sorted(result.expected - result.actual):
        yield f"{format_location(file, line)}: {code} was expected here but not reported"
    for file, line, code in sorted(result.actual - result.expected):
        yield f"{format_location(file, line)}: {code} was reported here but not expected"
    for failure in result.failed_checks:
        yield f"{page.file}: a check failed: {failure}"


def _report_fix_mismatches(
    page: RulePage, example: RuleExample, fix_result: ExampleFixResult
) -> Iterator[str]:
    expected = example.apply_diffs()
    for file, text in fix_result.files.items():
        if text != expected[file]:
            yield (
                f"{page.file}:{example.start_lines[file]}: --fix does not produce the expected diff"
            )
    for code, file, field, _ in sorted(fix_result.remaining & fix_result.fixed):
        yield (f"{page.file}:{example.start_lines[file]}: {code} at {field} remains after --fix")
    for code, file, field, _ in sorted(fix_result.remaining - fix_result.initial):
        yield f"{page.file}:{example.start_lines[file]}: --fix introduces {code} at {field}"
