"""Running the rules on one revision."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import chain
from types import MappingProxyType
from typing import NamedTuple

from qoslint.analysis.declared_objects import DeclaredObject, iter_declared_values
from qoslint.analysis.expectations.unmatched import find_unmatched_expectations
from qoslint.analysis.misplaced_fields import VALUES_FIELDS
from qoslint.cluster.admission.node_evaluation import evaluate_node_configurations
from qoslint.cluster.admission.summary import summarize_pods
from qoslint.cluster.manifests.objects import truncate_label
from qoslint.config.file import locate_project_refs
from qoslint.config.loader import Config
from qoslint.config.rule_pages import RulePack, RulePage
from qoslint.config.rules import RuleSettings, load_pages
from qoslint.core.errors import UsageError, format_suggestion
from qoslint.core.findings import Notice, NoticeKind, ObjectId, Report
from qoslint.engine.deduplication import build_findings, group_violations
from qoslint.engine.locations import annotate_stdin_findings
from qoslint.engine.registry import Rule, select_rules
from qoslint.engine.runner import (
    AffectedObject,
    ChangeSubjects,
    CheckSubject,
    Violation,
    collect_group_subjects,
    collect_subjects,
    collect_usage_subjects,
    filter_runnable,
    run_checks,
)
from qoslint.engine.suppression.baseline import (
    BaselineMatch,
    find_stale_entries,
    match_baseline,
    report_stale_entries,
)
from qoslint.engine.suppression.collection import collect_suppressions
from qoslint.engine.suppression.coverage import ScanCoverage, compute_scan_coverage
from qoslint.engine.suppression.filtering import (
    RuleContext,
    SuppressionResult,
    apply_suppressions,
    build_suppressed_findings,
)
from qoslint.plugin.workloads import ObjectView
from qoslint.project.selection import Selection, get_route
from qoslint.project.state import ProjectState, load_state
from qoslint.source.document import Document, InvalidDocument
from qoslint.source.locations import locate_refs
from qoslint.source.worktree import WorkTree
from qoslint.usage.sizing import MeasuredRequest, iter_measured_requests


@dataclass(frozen=True, slots=True)
class CheckResult:
    """A report and the text of each file that it refers to, keyed by path."""

    report: Report
    texts: Mapping[str, str]


class RuleRun(NamedTuple):
    """The intermediate result of running the rules, from which a report is built."""

    rules: tuple[Rule, ...]
    scanned: ScanCoverage
    filtered: SuppressionResult
    baseline_match: BaselineMatch
    """The unsuppressed violations, matched against the baseline."""
    failed_checks: tuple[str, ...]
    """One message for each check that raised an exception."""
    notices: tuple[Notice, ...] = ()
    measured: Sequence[MeasuredRequest] = ()


def check(
    paths: Sequence[str], config: Config, edited: Mapping[str, bytes] = MappingProxyType({})
) -> CheckResult:
    """Run the rules on `paths`; `edited` overrides file contents by path."""
    tree = WorkTree(config.root, edited, config.stdin)
    return check_state(load_state(Selection(tuple(paths)), config, tree))


def check_state(state: ProjectState) -> CheckResult:
    """Run the rules on a project that is already loaded."""
    return build_report(run_rules(state, state.config.rules), state)


def run_rules(
    state: ProjectState, settings: RuleSettings, changes: ChangeSubjects = MappingProxyType({})
) -> RuleRun:
    """Run the rules, apply suppressions and the baseline, and keep what is selected."""
    config, documents = state.config, state.documents
    # What belongs to no cluster, such as an unused suppression, depends on all of them.
    checked = state.with_cluster("") if state.selector.has_cluster("") else state

    subjects = {**_collect_subjects(checked), **changes}
    requests, notices = _load_measured_requests(checked, config)
    if config.usage or config.snapshots:
        subjects.update(collect_usage_subjects(requests, changes))
    selected_rules = select_rules(settings, config.plugins.rule_packs)
    subjects["check_unread_value"] = ()
    rules = filter_runnable(selected_rules, subjects)
    if any(rule.check.name == "check_unread_value" for rule in rules):  # This may render again.
        subjects["check_unread_value"], failed_probes = _collect_unread_values(checked)
        notices += failed_probes
    scanned = _scan_for_suppressions(checked)
    needs_lines = partial(_needs_lines, state, scanned.commented_sources)
    run = run_checks(rules, subjects, partial(locate_refs, documents=documents), needs_lines)

    config_name = config.file.name if config.file else ""
    filtered = apply_suppressions(
        run.violations,
        tuple(collect_suppressions(scanned, settings.exceptions, config_name)),
        scanned,
        RuleContext(rules, config.plugins.rule_packs, settings.strict),
        partial(locate_project_refs, documents=documents, file=config.file),
    )
    groups = group_violations(filtered.remaining)
    match = match_baseline(
        groups, settings.baseline, settings.strict, documents, state.cluster_names
    )
    failures = run.failures + filtered.failures
    return _keep_selected(
        RuleRun(rules, scanned, filtered, match, failures, notices, requests), state
    )


def _needs_lines(state: ProjectState, commented: frozenset[str], document: Document) -> bool:
    """Return whether the output or a filter can depend on the line of a summarized finding.

    A comment suppresses by line, a change selects by line, and a baseline counts distinct lines.
    """
    selection, source = state.selection, document.source
    if not selection.is_brief or state.config.rules.baseline:
        return True
    if selection.change and selection.change.has_source_of(document):
        return True
    inputs = source.rendered.inputs if source.rendered else ()
    return not commented.isdisjoint((source.id, *inputs))


def _collect_subjects(state: ProjectState) -> Mapping[str, Iterable[CheckSubject]]:
    config, selector = state.config, state.selector
    selected = {
        key
        for key, item in state.documents.items()
        if selector.has_document(item) and item.source.id not in config.snapshots
    }

    def is_selected(obj: ObjectId) -> bool:
        return (obj.source, obj.document) in selected

    whole_clusters = [
        item for item in state.all_clusters if selector.has_cluster(item.cluster.name)
    ]
    nodes = evaluate_node_configurations(state.inventory, config.clusters, whole_clusters, selected)
    values = iter_declared_values(
        state.selected.values, config.clusters, (item.cluster for item in whole_clusters)
    )
    releases = (obj for kind in VALUES_FIELDS for obj in state.inventory.by_kind.get(kind, ()))
    declared = [*values, *((DeclaredObject(obj), "") for obj in releases if is_selected(obj.id))]
    return {
        **collect_subjects(_assign_invalid(state), state.clusters, nodes, declared),
        **collect_group_subjects(whole_clusters, is_selected),
        "check_object": _iter_object_subjects(state, is_selected),
        "check_unmatched_expectation": _iter_unmatched_expectations(state),
    }


def _iter_object_subjects(
    state: ProjectState, is_selected: Callable[[ObjectId], bool]
) -> Iterator[CheckSubject]:
    """Yield each selected object of any kind, for the clusters in which it is not context."""
    context = {item.cluster.name: item.cluster.context_paths for item in state.all_clusters}
    for obj in chain(*state.inventory.by_kind.values()):
        name = f"{obj.namespace}/{obj.name}" if obj.namespace else obj.name
        affected = tuple(
            AffectedObject(truncate_label(f"{obj.kind} {name}"), cluster)
            for cluster in sorted(state.selector.router.find_names(obj.route))
            if cluster not in context or not obj.is_under(context[cluster])
        )
        if affected and is_selected(obj.id):
            yield CheckSubject(ObjectView(obj), affected)


def _collect_unread_values(state: ProjectState) -> tuple[list[CheckSubject], tuple[Notice, ...]]:
    """Return the Helm values without effect, and notices about those that were not checked."""
    discovery, selector = state.discovery, state.selector
    if discovery.find_unread_values is None:
        return [], ()
    subjects, notices = [], []
    for item in discovery.find_unread_values(discovery, selector.has_target):
        if isinstance(item, Notice):
            notices.append(item)
            continue
        clusters = sorted(selector.router.find_names(item.target.route))
        affected = tuple(AffectedObject(f"release {item.release}", name) for name in clusters)
        subjects.append(CheckSubject(item, affected, item.location))
    return subjects, tuple(dict.fromkeys(notices))


def _iter_unmatched_expectations(state: ProjectState) -> Iterator[CheckSubject]:
    """Yield nothing for a part of the project, because the pods may be in another part."""
    document = state.config.file.document if state.config.file else None
    if document is None or not state.has_all_paths or state.selection.cluster:
        return
    config = ObjectId(document.source.id, document.number, ())
    entries = state.config.clusters[0].expectations
    for entry in find_unmatched_expectations(entries, config, state.all_clusters):
        yield CheckSubject(entry, (AffectedObject(document.source.path, ""),))


def _scan_for_suppressions(state: ProjectState) -> ScanCoverage:
    """Scan all that was loaded, because a selected finding can be located outside the paths."""
    # Another cluster may need a suppression or baseline entry that is unused in the selected one.
    fully_checked = () if state.selection.cluster else state.selection.paths
    scanned = compute_scan_coverage(
        state.documents,
        state.discovery,
        state.all_clusters,
        state.coverage.unassigned_files,
        fully_checked,
        state.read_text,
    )
    if state.selection.change is None:
        return scanned
    # So may a target that the change does not affect.
    unchecked = {
        file
        for item in state.discovery.statuses
        if not state.selector.has_target(item)
        for file in item.inputs
    }
    unchecked.update(
        item.source.path
        for item in state.discovery.documents
        if item.source.rendered is None and not state.selector.has_document(item)
    )
    return scanned._replace(checked_files=scanned.checked_files - unchecked, is_complete=False)


def _assign_invalid(state: ProjectState) -> Iterator[tuple[InvalidDocument, list[str]]]:
    """Yield each invalid document to report, with the names of the clusters that deploy it."""
    router = state.selector.router
    for item in (*state.selected.invalid, *state.broken_context):
        if not item.is_optional:
            route = get_route(item)
            yield item, [] if router.is_standalone(route) else sorted(router.find_names(route))


def _load_measured_requests(
    state: ProjectState, config: Config
) -> tuple[list[MeasuredRequest], tuple[Notice, ...]]:
    if not (config.usage or config.snapshots):
        return [], ()
    from qoslint.usage.readers.loader import load_usage

    usage = load_usage(config.usage, state.clusters, config.snapshots)
    requests = [
        request
        for cluster in state.clusters
        for request in iter_measured_requests(cluster, usage.for_cluster(cluster), config.headroom)
    ]
    is_explained = any(notice.kind is NoticeKind.UNCHECKED for notice in usage.notices)
    if requests or not config.usage or is_explained:
        return requests, usage.notices
    message = "The --usage files match no workload's memory or CPU; -v shows why."
    notice = Notice(message, kind=NoticeKind.UNCHECKED)
    return requests, (*usage.notices, notice)


def _keep_selected(run: RuleRun, state: ProjectState) -> RuleRun:
    if state.selection == Selection():
        return run
    is_selected = partial(_is_selected, state)
    match = run.baseline_match
    new = group_violations(filter(is_selected, chain(*match.new)))
    baselined = group_violations(filter(is_selected, chain(*match.baselined)))
    suppressed = tuple((item, by) for item, by in run.filtered.suppressed if is_selected(item))
    return run._replace(
        baseline_match=match._replace(new=new, baselined=baselined),
        filtered=run.filtered._replace(suppressed=suppressed),
    )


def _is_selected(state: ProjectState, violation: Violation) -> bool:
    """Apply the part of the selection that choosing the subjects of the checks could not."""
    selector, cluster = state.selector, violation.affected.cluster
    match violation.rule.check.name:
        case "check_suppression":
            file = violation.location.file
            is_config = state.config.file is not None and file == state.config.file.name
            return selector.has_cluster("") and (is_config or selector.paths.contains(file))
        case "check_changes":
            return True
        case "check_document" if not cluster:
            owner = violation.ref.object
            document = state.documents[owner.source, owner.document]
            return selector.has_route(get_route(document)) or not selector.has_document(document)
    return selector.has_cluster(cluster)


def build_report(rule_run: RuleRun, state: ProjectState) -> CheckResult:
    """Convert the violations of a rule run into a report."""
    documents = state.documents
    codes = () if rule_run.failed_checks else tuple(rule.page.code for rule in rule_run.rules)
    stale = find_stale_entries(rule_run.baseline_match.missing, codes, rule_run.scanned)
    report = Report(
        findings=annotate_stdin_findings(
            build_findings(rule_run.baseline_match.new, documents), state.config.stdin
        ),
        notices=(*state.notices, *rule_run.notices, *report_stale_entries(stale)),
        rules=tuple(rule.describe() for rule in rule_run.rules),
        coverage=state.coverage,
        kubernetes=tuple(
            sorted({str(evaluated.cluster.features.version) for evaluated in state.clusters})
        ),
        failed_checks=rule_run.failed_checks,
        pods=tuple(summarize_pods(state.clusters)),
        clusters=state.cluster_names,
        suppressed=tuple(
            build_suppressed_findings(
                rule_run.filtered.suppressed, rule_run.baseline_match.baselined, documents
            )
        ),
        stale_baseline=stale,
    )
    return CheckResult(report, _collect_file_texts(report, state))


def _collect_file_texts(report: Report, state: ProjectState) -> Mapping[str, str]:
    """Return the text of each plain manifest and each file that a finding refers to."""
    texts = {
        document.source.path: document.source.text
        for document in state.documents.values()
        if document.source.rendered is None
    }
    for finding in report.findings:
        for location in (finding.location, *(related.location for related in finding.related)):
            if location.file not in texts and (text := state.read_text(location.file)) is not None:
                texts[location.file] = text
    return texts


def find_rule(name: str, packs: Iterable[RulePack]) -> RulePage | None:
    """Return the rule page with this code or name, or None if there is none.

    Raises:
        UsageError: `name` looks like a rule code, but no rule has it.
    """
    pages = tuple(load_pages(packs))
    code = name.upper()
    for page in pages:
        if code == page.code or name == page.name:
            return page
    families = {page.code.rstrip("0123456789") for page in pages}
    if code.rstrip("0123456789") in families:
        raise UsageError(
            f"unknown rule {name!r}{format_suggestion(code, [page.code for page in pages])}"
        )
    return None
