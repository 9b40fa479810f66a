"""Entry points that compare two revisions: `diff` and `check --since`.

Both load the two revisions, pair their workloads and locate the differences. `diff` stops there.
`check_since` goes on to run the rules at the head, and keeps a finding only if its line changed or
the base revision does not have it. `project.change.revisions` prepares the input of both.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from qoslint.config.loader import Config
from qoslint.core.fields import Fields, as_mapping, as_str
from qoslint.core.findings import (
    Coverage,
    FieldRef,
    Finding,
    Location,
    Notice,
    Report,
    fold_chart_defaults,
)
from qoslint.core.text import format_count
from qoslint.diff.compare import compare_clusters
from qoslint.diff.impact import ChangeSet, group_by_cause, iter_comparison_refs
from qoslint.diff.matching import pair_clusters
from qoslint.diff.records import (
    ChartBump,
    Comparison,
    RevisionRef,
    RevisionSide,
    WorkloadChange,
)
from qoslint.engine.deduplication import build_findings
from qoslint.engine.kinds import Input
from qoslint.engine.registry import Rule, select_rules
from qoslint.engine.subjects import ChangeInput
from qoslint.engine.suppression.filtering import filter_suppression_rules
from qoslint.project.change.findings import (
    ChangedLineIndex,
    RevisionTexts,
    SpanChangedPredicate,
    filter_changed_findings,
)
from qoslint.project.change.gaps import (
    find_new_gaps,
    find_reassigned_entries,
    promote_new_assumptions,
    promote_new_failures,
    select_coverage_losses,
)
from qoslint.project.change.suppression_audit import AuditedChange, report_new_suppressions
from qoslint.project.change.upgrades import attribute_upgrades
from qoslint.project.check import CheckResult, RuleRun, build_report, run_rules
from qoslint.project.load import load_request
from qoslint.project.request import RANKING_NEEDS, Needs, Request, Selection
from qoslint.project.state import ProjectState
from qoslint.reports.diff.document import ComparedRevision, DiffDocument, build_diff_document
from qoslint.source.document import load_yaml
from qoslint.source.loader import YamlError
from qoslint.source.locations import locate_refs
from qoslint.source.worktree import WorkTree


class RevisionInput(NamedTuple):
    """One side of a comparison: a revision with its effective config and paths."""

    revision: ComparedRevision
    config: Config
    paths: tuple[str, ...]
    """The requested paths that exist at this revision; may be empty."""
    own_config: Config | None = None
    """The revision's own config, if `config` comes from another revision."""
    tree: WorkTree | None = None
    """The tree to read files from; None reads the config's root directory."""
    config_error: str = ""
    """The reason why the revision's own config is invalid, if it is."""


class ComparedRevisions(NamedTuple):
    """A comparison with its source locations and the state of both revisions."""

    comparison: Comparison
    locations: Mapping[RevisionRef, Location]
    base: ProjectState
    head: ProjectState


class ChangeCheckResult(NamedTuple):
    """The findings of a change, and the unfiltered report of the head revision."""

    result: CheckResult
    full_report: Report
    """Without the rules that compare revisions."""
    compared: ComparedRevisions
    revisions: tuple[ComparedRevision, ComparedRevision]
    """The base and the head."""

    def select_change_findings(self) -> Report:
        """Return the part of the report that only a comparison finds, and `full_report` lacks."""
        report, codes = self.result.report, {rule.code for rule in self.full_report.rules}
        return replace(
            report,
            findings=tuple(item for item in report.findings if item.rule not in codes),
            rules=tuple(item for item in report.rules if item.code not in codes),
        )

    def build_diff(self) -> DiffDocument:
        """Return the document of `qoslint diff` for the same revisions."""
        compared = self.compared
        return build_diff_document(*self.revisions, compared.comparison, compared.locations)


@dataclass(frozen=True, slots=True)
class DiffResult:
    """The `diff` document and the coverage of each revision."""

    document: DiffDocument
    notices: tuple[Notice, ...]
    """The head revision's notices, followed by those unique to the base revision."""
    base: Coverage
    head: Coverage


def diff_revisions(base: RevisionInput, head: RevisionInput) -> DiffResult:
    """Report how each workload's pods differ between two revisions, and why."""
    compared = _compare_revisions(load_request(_build_request(base, head, "", RANKING_NEEDS)))
    document = build_diff_document(
        base.revision, head.revision, compared.comparison, compared.locations
    )
    notices = tuple(_merge_notices(compared))
    return DiffResult(document, notices, compared.base.coverage, compared.head.coverage)


def _build_request(base: RevisionInput, head: RevisionInput, cluster: str, needs: Needs) -> Request:
    base_request = Request(base.config, Selection(base.paths, cluster), needs, base.tree)
    return Request(head.config, Selection(head.paths, cluster), needs, head.tree, base_request)


def _compare_revisions(after: ProjectState) -> ComparedRevisions:
    """Compare two revisions, and map the differences to source locations."""
    before = after.base
    assert before is not None
    states = {RevisionSide.BASE: before, RevisionSide.HEAD: after}
    comparison = compare_clusters(before.clusters, after.clusters)
    comparison = attribute_upgrades(comparison, before, after)
    sided_refs = dict.fromkeys(iter_comparison_refs(comparison))
    locations: dict[RevisionRef, Location] = {}
    for side, state in states.items():
        refs = [sided_ref.ref for sided_ref in sided_refs if sided_ref.side is side]
        for ref, location in _locate_in_revision(refs, state):
            locations[RevisionRef(side, ref)] = location
    return ComparedRevisions(comparison, locations, before, after)


def check_since(
    base: RevisionInput,
    head: RevisionInput,
    cluster: str,
    needs: Needs,
) -> ChangeCheckResult:
    """Report the findings that a change introduces or whose lines it touches.

    For example, lowering a LimitRange's maximum reports the pods that it now rejects, although
    their files did not change, but not a pod that was already rejected.

    The rules run once at each revision, and those that compare revisions run with the head. The
    rule selection of `head` applies to both, but each uses its own exceptions.
    """
    compared = _compare_revisions(load_request(_build_request(base, head, cluster, needs)))
    head_state = promote_new_failures(compared.base, compared.head)

    changes = _build_subjects(compared, base)
    head_run = run_rules(head_state, changes)
    result = build_report(head_run, head_state)
    full_report = _drop_change_rules(result.report, head_run.rules)

    touches = _index_changed_lines(compared).touches
    findings = _select_changed_findings(result.report.findings, compared, base, head, touches)
    notices = (
        *_report_omitted_findings(result.report.findings, findings, base),
        *promote_new_assumptions(result.report.notices, compared.base, head_state),
    )
    report = replace(
        result.report,
        findings=findings,
        notices=notices,
        new_gaps=_list_new_gaps(compared.base, head_state),
        config_error=head.config_error,
    )

    change = AuditedChange(
        base_name=base.revision.label,
        base_config=base.own_config or base.config,
        base_state=compared.base,
        head_config=head.own_config or head.config,
        head_state=head_state,
        head_run=head_run,
        touches=touches,
    )
    result = report_new_suppressions(replace(result, report=report), change)
    return ChangeCheckResult(result, full_report, compared, (base.revision, head.revision))


def _list_new_gaps(base: ProjectState, head: ProjectState) -> tuple[str, ...]:
    reassigned = dict.fromkeys(find_reassigned_entries(base, head))
    return (*find_new_gaps(base, head), *reassigned)


def _drop_change_rules(report: Report, rules: Iterable[Rule]) -> Report:
    codes = {rule.page.code for rule in rules if rule.check.kind.requires is Input.CHANGE}
    return replace(
        report,
        findings=tuple(item for item in report.findings if item.rule not in codes),
        rules=tuple(item for item in report.rules if item.code not in codes),
    )


def _select_changed_findings(
    findings: Sequence[Finding],
    compared: ComparedRevisions,
    base: RevisionInput,
    head: RevisionInput,
    touches: SpanChangedPredicate,
) -> tuple[Finding, ...]:
    """Run the rules at the base, and keep the findings that are new or on changed lines."""
    # A finding on a changed line is reported either way, so its rule need not run at the base.
    codes = {item.rule for item in findings if not touches(item.location.file, item.location.span)}
    base_run = _run_rules_at_base(compared, base, head, codes)
    base_findings: tuple[Finding, ...] = ()
    if base_run:
        base_findings = build_findings(base_run.baseline_match.new, compared.base.documents)
    renames = _find_cluster_renames(compared)
    return tuple(filter_changed_findings(findings, base_findings, touches, renames))


def _find_cluster_renames(compared: ComparedRevisions) -> Mapping[str, str]:
    """Map the name of each cluster at the base revision to its name at the head."""
    return {
        pair.before.cluster.name: pair.after.cluster.name
        for pair in pair_clusters(compared.base.clusters, compared.head.clusters)
        if pair.before and pair.after
    }


def _index_changed_lines(compared: ComparedRevisions) -> ChangedLineIndex:
    return ChangedLineIndex(
        _collect_revision_texts(compared.base), _collect_revision_texts(compared.head)
    )


def _collect_revision_texts(state: ProjectState) -> RevisionTexts:
    plain = {
        document.source.path: document.source.text
        for document in state.discovery.documents
        if document.source.rendered is None
    }
    return RevisionTexts(state.read_text, plain)


def _report_omitted_findings(
    findings: Sequence[Finding], shown: Sequence[Finding], base: RevisionInput
) -> Iterator[Notice]:
    omitted = len(fold_chart_defaults(findings)) - len(fold_chart_defaults(shown))
    if omitted:
        count = format_count(omitted, "existing finding")
        yield Notice(f"{count} hidden (unchanged since {base.revision.label}).")


def _build_subjects(compared: ComparedRevisions, base: RevisionInput) -> ChangeInput:
    """Return the input of the rules that compare revisions."""
    comparison, locations = compared.comparison, compared.locations
    changes = tuple(
        replace(
            change,
            locations=locations,
            base=base.revision.label,
            bumps=change.bumps or tuple(_find_chart_bumps(change, compared)),
        )
        for change in comparison.workloads
    )
    documents = frozenset(compared.head.documents)
    impacts = group_by_cause(changes, locations)
    all_changes = ChangeSet(base.revision.label, impacts, comparison.nodes, locations, documents)
    losses = select_coverage_losses(compared.base, compared.head)
    return ChangeInput([all_changes], changes, losses)


def _run_rules_at_base(
    compared: ComparedRevisions, base: RevisionInput, head: RevisionInput, codes: Collection[str]
) -> RuleRun | None:
    """Run the rules needed for `codes` at the base revision; None if nothing ran."""
    if not codes:
        return None
    settings = head.config.rules
    needed = [
        rule
        for rule in select_rules(settings, head.config.plugins.rule_packs)
        if rule.page.code in codes
    ]
    # Whether a suppression is used depends on the findings of all other rules.
    if not any(filter_suppression_rules(needed)):
        settings = settings._replace(select=tuple(sorted(codes)), extend=(), ignore=())
    exceptions = (base.own_config or base.config).rules.exceptions
    settings = settings._replace(exceptions=exceptions, baseline=None)
    request = replace(compared.base.request, config=compared.base.config._replace(rules=settings))
    return run_rules(replace(compared.base, request=request))


def _find_chart_bumps(change: WorkloadChange, compared: ComparedRevisions) -> Iterator[ChartBump]:
    """Yield the workload's charts whose version changed."""
    if change.before is None or change.after is None:
        return
    rendered = change.after.workload.object.document.source.rendered
    if rendered is None:
        return
    for file in rendered.inputs:
        if not file.endswith("Chart.yaml"):
            continue
        old = _read_chart_metadata(compared.base, file)
        new = _read_chart_metadata(compared.head, file)
        if old and new and old.get("version") != new.get("version"):
            name = as_str(new.get("name"))
            yield ChartBump(file, name, as_str(old.get("version")), as_str(new.get("version")))


def _read_chart_metadata(state: ProjectState, file: str) -> Fields:
    """Parse a Chart.yaml; an unreadable one gives an empty mapping."""
    try:
        return as_mapping(load_yaml(state.read_text(file) or ""))
    except YamlError:
        return {}


def _locate_in_revision(
    refs: Sequence[FieldRef], state: ProjectState
) -> Iterator[tuple[FieldRef, Location]]:
    """Locate fields in the loaded documents, falling back to the config files."""
    documents = state.documents
    in_documents = {ref for ref in refs if (ref.object.source, ref.object.document) in documents}
    yield from locate_refs([ref for ref in refs if ref in in_documents], documents).items()
    if in_config := [ref for ref in refs if ref not in in_documents]:
        yield from state.config.locate(in_config).items()


def _merge_notices(compared: ComparedRevisions) -> Iterator[Notice]:
    head_notices = compared.head.notices
    yield from head_notices
    head_messages = {head_notice.message for head_notice in head_notices}
    for notice in compared.base.notices:
        if notice.message not in head_messages:
            yield replace(notice, message=f"At the base revision: {notice.message}")
