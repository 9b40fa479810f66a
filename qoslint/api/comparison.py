"""Entry points that compare two revisions: `diff` and `check --since`."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from qoslint.analysis.diff.compare import compare_clusters
from qoslint.analysis.diff.impact import ChangeSet, group_by_cause, iter_comparison_refs
from qoslint.analysis.diff.matching import pair_clusters
from qoslint.analysis.diff.records import (
    ChartBump,
    Comparison,
    RevisionRef,
    RevisionSide,
    WorkloadChange,
)
from qoslint.api.cluster_selection import is_single_cluster
from qoslint.api.commands import CheckResult, RuleRun, build_report, run_rules
from qoslint.api.gaps import (
    find_new_gaps,
    find_reassigned_entries,
    promote_new_assumptions,
    promote_new_failures,
)
from qoslint.api.state import ProjectState, load_state
from qoslint.api.suppression_audit import (
    AuditBase,
    AuditHead,
    AuditResult,
    audit_suppressions,
    find_audit_candidates,
)
from qoslint.api.upgrades import attribute_upgrades
from qoslint.config.loader import Config
from qoslint.core.fields import Fields, as_mapping, as_str
from qoslint.core.findings import Coverage, FieldRef, Finding, Location, Notice, Report
from qoslint.core.span import Span
from qoslint.core.text import format_count
from qoslint.engine.changes import (
    ChangedLineIndex,
    RevisionTexts,
    collect_change_subjects,
    filter_changed_findings,
)
from qoslint.engine.deduplication import build_findings
from qoslint.engine.registry import Rule, select_rules
from qoslint.engine.runner import ChangeSubjects
from qoslint.engine.suppression.changes import RenameMap
from qoslint.engine.suppression.filtering import filter_suppression_rules
from qoslint.render.pipeline.runner import SharedRenders
from qoslint.results.diff import ComparedRevision, DiffDocument, build_diff_document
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
    base: ProjectState | None
    head: ProjectState | None


class ChangeCheckResult(NamedTuple):
    """The findings of a change, and the unfiltered report of the head revision."""

    result: CheckResult
    full_report: Report


class DiffResult(NamedTuple):
    """The `diff` document and the coverage of each revision."""

    document: DiffDocument
    notices: tuple[Notice, ...]
    """The head revision's notices, followed by those unique to the base revision."""
    base: Coverage | None
    head: Coverage | None


def diff_revisions(base: RevisionInput, head: RevisionInput) -> DiffResult:
    """Report how each workload's pods differ between two revisions, and why."""
    compared = _compare_revisions(base, head)
    document = build_diff_document(
        base.revision, head.revision, compared.comparison, compared.locations
    )
    coverages = (state and state.coverage for state in (compared.base, compared.head))
    return DiffResult(document, tuple(_merge_notices(compared)), *coverages)


def _compare_revisions(base: RevisionInput, head: RevisionInput) -> ComparedRevisions:
    """Load and compare both revisions, and map the differences to source locations."""
    shared_renders = SharedRenders()
    before = _load_revision(base, shared_renders)
    if before and before.inventory.items and not before.discovery.graph.evidence:
        # Otherwise, adding one Application would exempt everything else as not deployed.
        rendering = head.config.rendering._replace(ignore_graph=True)
        head = head._replace(config=head.config._replace(rendering=rendering))
    states = {
        RevisionSide.BASE: before,
        RevisionSide.HEAD: _load_revision(head, shared_renders),
    }
    comparison = compare_clusters(*(state.clusters if state else () for state in states.values()))
    comparison = attribute_upgrades(comparison, *states.values())
    sided_refs = dict.fromkeys(iter_comparison_refs(comparison))
    locations: dict[RevisionRef, Location] = {}
    for side, revision in ((RevisionSide.BASE, base), (RevisionSide.HEAD, head)):
        refs = [sided_ref.ref for sided_ref in sided_refs if sided_ref.side is side]
        located = _locate_in_revision(refs, states[side], revision.config)
        locations.update((RevisionRef(side, ref), location) for ref, location in located)
    return ComparedRevisions(
        comparison, locations, states[RevisionSide.BASE], states[RevisionSide.HEAD]
    )


def check_since(base: RevisionInput, head: RevisionInput) -> ChangeCheckResult:
    """Report the findings that a change introduces or whose lines it touches.

    Also runs the rules that compare revisions. The rule selection of `head` applies to both
    revisions, but each uses its own exceptions.
    """
    compared = _compare_revisions(base, head)
    # The change may have deleted every requested path.
    head_state = compared.head or load_state((), head.config)
    new_gaps = find_new_gaps(compared.base, head_state.restrict_to_job(head.config.cluster))
    if not is_single_cluster(head.config):
        new_gaps += tuple(dict.fromkeys(find_reassigned_entries(compared.base, head_state)))
        head_state = promote_new_failures(compared.base, head_state)
    changes = _build_subjects(compared, base)
    head_run = run_rules(head_state, head.paths, head.config, changes)
    result = build_report(head_run, head_state, head.config)
    touches = ChangedLineIndex(
        *(_collect_revision_texts(state) for state in (compared.base, compared.head))
    ).touches
    renames = _detect_renames(compared)
    merged_config = _build_post_merge_config(head)
    is_same_selection = merged_config.selection == head.config.selection
    merged_run = (
        head_run if is_same_selection else run_rules(head_state, head.paths, merged_config, changes)
    )
    audit_head = AuditHead(
        head_state, head.paths, merged_config, changes, merged_run, touches, renames
    )
    base_selection = (base.own_config or base.config).selection
    audit_base = AuditBase(base.revision.label, base_selection, compared.base)
    candidates = find_audit_candidates(audit_head, audit_base)
    untouched_codes = {
        item.rule
        for item in result.report.findings
        if not touches(item.location.file, item.location.span)
    }
    base_run = _run_rules_at_base(compared, base, head, candidates.codes | untouched_codes)
    base_findings: tuple[Finding, ...] = ()
    if base_run and compared.base:
        base_findings = build_findings(base_run.baseline_match.new, compared.base.documents)
    findings = tuple(
        filter_changed_findings(result.report.findings, base_findings, touches, renames.clusters)
    )
    notices = (
        *_report_omitted_findings(len(result.report.findings) - len(findings), base),
        *promote_new_assumptions(result.report.notices, compared.base, head_state),
    )
    report = result.report._replace(
        findings=findings,
        notices=notices,
        new_gaps=new_gaps,
        config_error=head.config_error,
    )
    full_report = _drop_change_rules(
        result.report, (item for item in head_run.rules if item.check.name in changes)
    )
    audit = audit_suppressions(audit_head, audit_base, candidates, base_run)
    return ChangeCheckResult(
        _add_audit_findings(result._replace(report=report), audit, head_state), full_report
    )


def _build_post_merge_config(head: RevisionInput) -> Config:
    """Return the config with the head revision's own rule selection and baseline."""
    if head.own_config is None:
        return head.config
    return head.config._replace(selection=head.own_config.selection, file=head.own_config.file)


def _drop_change_rules(report: Report, change_rules: Iterable[Rule]) -> Report:
    codes = {rule.page.code for rule in change_rules}
    return report._replace(
        findings=tuple(item for item in report.findings if item.rule not in codes),
        rules=tuple(item for item in report.rules if item.code not in codes),
    )


def _add_audit_findings(
    result: CheckResult, audit: AuditResult, state: ProjectState
) -> CheckResult:
    report = result.report
    findings = sorted((*report.findings, *audit.findings), key=_finding_sort_key)
    rules = {item.code: item for item in report.rules}
    if audit.rule:
        rules.setdefault(audit.rule.page.code, audit.rule.describe())
    files = {item.location.file for item in audit.findings}
    texts = {file: text for file in files if (text := state.read_text(file)) is not None}
    combined = report._replace(
        findings=tuple(findings),
        rules=tuple(rules[code] for code in sorted(rules)),
        failed_checks=(*report.failed_checks, *audit.failed_checks),
    )
    return CheckResult(combined, {**texts, **result.texts})


def _finding_sort_key(finding: Finding) -> tuple[str, Span, str, str]:
    return finding.location.file, finding.location.span, finding.rule, finding.message


def _detect_renames(compared: ComparedRevisions) -> RenameMap:
    """Map cluster and workload names at the base revision to those at the head."""
    pairs = pair_clusters(*(item.clusters if item else () for item in compared[2:]))
    clusters = {
        item.before.cluster.name: item.after.cluster.name
        for item in pairs
        if item.before and item.after
    }
    workloads = {
        (item.before.cluster, item.before.label): item.after.label
        for item in compared.comparison.workloads
        if item.before and item.after and item.before.label != item.after.label
    }
    return RenameMap(clusters, workloads)


def _collect_revision_texts(state: ProjectState | None) -> RevisionTexts:
    if state is None:
        return RevisionTexts(lambda _: None, {})
    plain = {
        document.source.path: document.source.text
        for document in state.discovery.documents
        if document.source.rendered is None
    }
    return RevisionTexts(state.read_text, plain)


def _report_omitted_findings(count: int, base: RevisionInput) -> Iterator[Notice]:
    if count:
        findings = format_count(count, "existing finding")
        yield Notice(f"{findings} hidden (unchanged since {base.revision.label}).")


def _build_subjects(compared: ComparedRevisions, base: RevisionInput) -> ChangeSubjects:
    assert compared.head is not None, "the checked paths exist at the head revision"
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
    return collect_change_subjects(all_changes, changes)


def _run_rules_at_base(
    compared: ComparedRevisions, base: RevisionInput, head: RevisionInput, codes: Collection[str]
) -> RuleRun | None:
    """Run the rules needed for `codes` at the base revision; None if nothing ran."""
    if compared.base is None or not codes:
        return None
    selection = head.config.selection
    needed = [
        rule
        for rule in select_rules(selection, head.config.plugins.rule_packs)
        if rule.page.code in codes
    ]
    if not any(filter_suppression_rules(needed)):
        selection = selection._replace(select=tuple(sorted(codes)), extend=(), ignore=())
    exceptions = (base.own_config or base.config).selection.exceptions
    selection = selection._replace(exceptions=exceptions, baseline=None)
    return run_rules(compared.base, base.paths, base.config._replace(selection=selection))


def _find_chart_bumps(change: WorkloadChange, compared: ComparedRevisions) -> Iterator[ChartBump]:
    """Yield the workload's charts whose version changed."""
    if change.before is None or change.after is None:
        return
    assert compared.base is not None, "the workload exists in both revisions"
    assert compared.head is not None
    rendered = change.after.workload.object.document.source.rendered
    for file in rendered.inputs if rendered else ():
        if file.endswith("Chart.yaml"):
            old, new = (
                _read_chart_metadata(compared.base, file),
                _read_chart_metadata(compared.head, file),
            )
            if old and new and old.get("version") != new.get("version"):
                name, *versions = (
                    as_str(value)
                    for value in (new.get("name"), old.get("version"), new.get("version"))
                )
                yield ChartBump(file, name, *versions)


def _read_chart_metadata(state: ProjectState, file: str) -> Fields:
    """Parse a Chart.yaml; an unreadable one gives an empty mapping."""
    try:
        return as_mapping(load_yaml(state.read_text(file) or ""))
    except YamlError:
        return {}


def _load_revision(revision: RevisionInput, shared_renders: SharedRenders) -> ProjectState | None:
    if not revision.paths:
        return None
    return load_state(revision.paths, revision.config, revision.tree, shared_renders)


def _locate_in_revision(
    refs: Sequence[FieldRef], state: ProjectState | None, config: Config
) -> Iterator[tuple[FieldRef, Location]]:
    """Locate fields in the loaded documents, falling back to the config files."""
    if state is None:
        return
    documents = state.documents
    in_documents = {ref for ref in refs if (ref.object.source, ref.object.document) in documents}
    yield from locate_refs([ref for ref in refs if ref in in_documents], documents).items()
    if in_config := [ref for ref in refs if ref not in in_documents]:
        yield from config.locate(in_config).items()


def _merge_notices(compared: ComparedRevisions) -> Iterator[Notice]:
    head_notices = compared.head.notices if compared.head else ()
    yield from head_notices
    head_messages = {head_notice.message for head_notice in head_notices}
    for notice in compared.base.notices if compared.base else ():
        if notice.message not in head_messages:
            yield notice._replace(message=f"At the base revision: {notice.message}")
