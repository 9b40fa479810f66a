"""Entry points of the commands that work on a single revision."""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from types import MappingProxyType
from typing import NamedTuple

from qoslint.analysis.declared_objects import iter_declared_values
from qoslint.analysis.eviction.node_ranking import RankingQuery, rank_nodes
from qoslint.analysis.eviction.simulation import (
    NodeChoice,
    SimulationPlan,
    run_simulation,
    select_node,
)
from qoslint.analysis.eviction.workload_rank import filter_by_node
from qoslint.api.state import ProjectState, load_state
from qoslint.config.file import locate_config_refs, locate_project_refs
from qoslint.config.loader import Config
from qoslint.config.usage.loader import load_usage
from qoslint.core.errors import UsageError, format_suggestion
from qoslint.core.findings import Coverage, Finding, Notice, Report
from qoslint.engine.deduplication import build_findings, group_violations
from qoslint.engine.fixes import apply_fixes
from qoslint.engine.locations import annotate_stdin_findings
from qoslint.engine.plugins.registry import PluginRegistry
from qoslint.engine.registry import Rule, load_pages, select_rules
from qoslint.engine.rule_pages import RulePack, RulePage
from qoslint.engine.runner import (
    ChangeSubjects,
    collect_subjects,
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
from qoslint.k8s.kubelet.thresholds import Signal
from qoslint.model.admission.cluster_evaluation import find_workload
from qoslint.model.admission.node_evaluation import evaluate_node_configurations
from qoslint.model.admission.summary import summarize_pods
from qoslint.model.admission.what_if import parse_what_if
from qoslint.model.nodes.presets import load_node_profiles
from qoslint.results.common import iter_document_refs, resolve_document_refs
from qoslint.results.eviction_message import (
    EvictedDocument,
    build_evicted_document,
    parse_eviction_argument,
)
from qoslint.results.explain import ExplainDocument, NodeRankQuery, build_explain_document
from qoslint.results.facts import FactsDocument, build_facts_document
from qoslint.results.nodes import build_nodes_document, build_presets_document
from qoslint.results.ranking import build_rank_document
from qoslint.results.simulation import build_simulation_document
from qoslint.source.document import is_source_under
from qoslint.source.edit.rewrite import FileRewrite, prepare_rewrite
from qoslint.source.locations import locate_refs
from qoslint.source.paths import PathSet
from qoslint.source.worktree import WorkTree

_MAX_FIX_PASSES = 10


class CheckResult(NamedTuple):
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
    coverage: Coverage
    failed_checks: tuple[str, ...]
    """One message for each check that raised an exception."""


class RankOptions(NamedTuple):
    """Options of an eviction ranking."""

    signal: Signal
    scenario: str
    """`peak`, `requests`, `usage` or `leak:<workload>`."""
    nodes: tuple[str, ...] = ()
    """Node profile names; empty selects all."""
    pods: tuple[str, ...] = ()
    """Workloads whose rank bounds are shown with witnesses."""
    usage: tuple[str, ...] = ()
    """Paths of measured usage files."""

    @property
    def leaking_workloads(self) -> tuple[str, ...]:
        """The workload named by a `leak:` scenario; empty for other scenarios."""
        kind, _, name = self.scenario.partition(":")
        return (name,) if kind == "leak" else ()


class FixResult(NamedTuple):
    """The applied fixes and file rewrites, with the check results before and after."""

    initial: CheckResult
    fixed: tuple[Finding, ...]
    rewrites: tuple[FileRewrite, ...]
    remaining: CheckResult


def check(
    paths: Sequence[str], config: Config, edited: Mapping[str, bytes] = MappingProxyType({})
) -> CheckResult:
    """Run the rules on `paths`; `edited` overrides file contents by path."""
    tree = WorkTree(config.root, edited, config.stdin)
    return check_state(load_state(paths, config, tree), paths, config)


def check_state(state: ProjectState, paths: Sequence[str], config: Config) -> CheckResult:
    """Run the rules on a project that is already loaded."""
    return build_report(run_rules(state, paths, config), state, config)


def run_rules(
    state: ProjectState,
    paths: Sequence[str],
    config: Config,
    changes: ChangeSubjects = MappingProxyType({}),
) -> RuleRun:
    """Run the selected rules, then apply suppressions and the baseline."""
    documents = state.documents
    requested = PathSet.from_paths(paths)
    requested_documents = {
        key for key, item in documents.items() if is_source_under(item.source, requested)
    }
    nodes = evaluate_node_configurations(
        state.inventory, config.clusters, state.clusters, requested_documents
    )
    values = iter_declared_values(
        state.requested.values, config.clusters, (evaluated.cluster for evaluated in state.clusters)
    )
    selection = config.selection
    subjects = {
        **collect_subjects(state.requested.invalid, state.clusters, nodes, values),
        **changes,
    }
    rules = filter_runnable(select_rules(selection, config.plugins.rule_packs), subjects)
    run = run_checks(rules, subjects, partial(locate_refs, documents=documents))
    coverage = state.coverage
    scanned = compute_scan_coverage(
        documents,
        state.requested,
        state.clusters,
        coverage.unassigned_files,
        paths,
        state.read_text,
    )
    filtered = apply_suppressions(
        run.violations,
        tuple(
            collect_suppressions(
                scanned, selection.exceptions, config.file.name if config.file else ""
            )
        ),
        scanned,
        RuleContext(rules, config.plugins.rule_packs, selection.strict),
        partial(locate_project_refs, documents=documents, file=config.file),
    )
    baseline_match = match_baseline(
        group_violations(filtered.remaining), selection.baseline, selection.strict, documents
    )
    return RuleRun(
        rules, scanned, filtered, baseline_match, coverage, run.failures + filtered.failures
    )


def build_report(rule_run: RuleRun, state: ProjectState, config: Config) -> CheckResult:
    """Convert the violations of a rule run into a report."""
    documents = state.documents
    codes = () if rule_run.failed_checks else tuple(rule.page.code for rule in rule_run.rules)
    stale = find_stale_entries(rule_run.baseline_match.missing, codes, rule_run.scanned)
    report = Report(
        findings=annotate_stdin_findings(
            build_findings(rule_run.baseline_match.new, documents), config.stdin
        ),
        notices=(*state.notices, *report_stale_entries(stale)),
        rules=tuple(rule.describe() for rule in rule_run.rules),
        coverage=rule_run.coverage,
        kubernetes=tuple(
            sorted({str(evaluated.cluster.features.version) for evaluated in state.clusters})
        ),
        failed_checks=rule_run.failed_checks,
        pods=tuple(summarize_pods(state.clusters)),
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


def fix(paths: Sequence[str], config: Config) -> FixResult:
    """Apply all available fixes in memory, without writing files.

    Runs several passes, because one fix can unblock another or reveal a finding that a rejection
    hid.
    """

    tree = WorkTree(config.root)
    requested = PathSet.from_paths(paths)
    initial = remaining = check(paths, config)
    rewrites: dict[str, FileRewrite] = {}
    fixed: list[Finding] = []
    for _ in range(_MAX_FIX_PASSES):
        fixable = (
            finding
            for finding in remaining.report.findings
            if all(requested.contains(replacement.file) for replacement in finding.fixes)
        )
        changed, applied = apply_fixes(fixable, remaining.texts)
        if not applied:
            break
        for file, text in changed.items():
            rewrites[file] = prepare_rewrite(tree, file, initial.texts[file], text)
        fixed += applied
        remaining = check(
            paths, config, {file: file_rewrite.after for file, file_rewrite in rewrites.items()}
        )
    return FixResult(
        initial, tuple(fixed), tuple(rewrites[file] for file in sorted(rewrites)), remaining
    )


def facts(
    paths: Sequence[str], config: Config
) -> tuple[FactsDocument, Coverage, tuple[Notice, ...]]:
    """Return the `facts` document (every effective pod), the coverage and the notices."""

    state = load_state(paths, config)
    document = build_facts_document(state.clusters)
    locations = locate_refs(iter_document_refs(document), state.documents)
    coverage = state.coverage
    return resolve_document_refs(document, locations), coverage, state.notices


def explain(
    name: str,
    paths: Sequence[str],
    config: Config,
    what_if: Sequence[str] = (),
    options: RankOptions | None = None,
) -> tuple[ExplainDocument, Coverage, tuple[Notice, ...]]:
    """Return the `explain` document of a workload, the coverage and the notices.

    `what_if` holds assignments that override pod template values. `options`, which must name
    exactly one node, adds the workload's eviction rank on that node.
    """

    assignments = tuple(map(parse_what_if, what_if))
    state = load_state(paths, config)
    matches, node, notices = find_workload(name, state.clusters), None, state.notices
    if options:
        (node_name,) = options.nodes
        matches = filter_by_node(node_name, matches)
        query, usage_notices = _build_ranking_query(options, state)
        node, notices = NodeRankQuery(node_name, query), (*notices, *usage_notices)
    derivation = build_explain_document(matches, assignments, node)
    document = resolve_document_refs(
        derivation, locate_refs(iter_document_refs(derivation), state.documents)
    )
    return document, state.coverage, notices


def explain_eviction(message: str) -> EvictedDocument:
    """Parse the status message of an evicted pod into a result document."""

    return build_evicted_document(parse_eviction_argument(message))


def explain_workload_eviction(
    message: str, name: str, paths: Sequence[str], config: Config
) -> tuple[EvictedDocument, Coverage, tuple[Notice, ...]]:
    """Compare an eviction message with the manifests of the workload `name`."""

    eviction = parse_eviction_argument(message)
    state = load_state(paths, config)
    comparison = build_evicted_document(eviction, find_workload(name, state.clusters))
    document = resolve_document_refs(
        comparison, locate_refs(iter_document_refs(comparison), state.documents)
    )
    return document, state.coverage, state.notices


def rank(
    paths: Sequence[str], config: Config, options: RankOptions
) -> tuple[object, Coverage, tuple[Notice, ...]]:
    """Return the eviction ranking of each node profile, the coverage and the notices."""

    state = load_state(paths, config)
    selected = tuple(
        workload for name in options.pods for workload, _ in find_workload(name, state.clusters)
    )
    query, notices = _build_ranking_query(options, state)
    document = build_rank_document(rank_nodes(state.clusters, query), options.scenario, selected)
    coverage = state.coverage
    return document, coverage, (*state.notices, *notices)


def _build_ranking_query(
    options: RankOptions, state: ProjectState
) -> tuple[RankingQuery, tuple[Notice, ...]]:
    """Resolve workload names and usage files; the notices report unused measurements."""

    leaking = tuple(
        workload
        for name in options.leaking_workloads
        for workload, _ in find_workload(name, state.clusters)
    )
    measured = load_usage(options.usage, state.clusters)
    query = RankingQuery(
        options.signal, options.scenario, leaking, options.nodes, measured.by_cluster
    )
    return query, measured.notices


def simulate(
    paths: Sequence[str],
    config: Config,
    node: NodeChoice,
    plan: SimulationPlan,
    usage: Sequence[str] = (),
) -> tuple[object, Coverage, tuple[Notice, ...]]:
    """Simulate `plan` on a node profile; `usage` lists measured usage files."""

    state = load_state(paths, config)
    cluster, kubelet = select_node(node, state.clusters)
    measured = load_usage(usage, (cluster,))
    simulation = run_simulation(cluster, kubelet, plan, measured.for_cluster(cluster))
    coverage = state.coverage
    return build_simulation_document(simulation), coverage, (*state.notices, *measured.notices)


def list_nodes(config: Config, names: Sequence[str] = ()) -> object:
    """List the configured node profiles, with the source location of each value."""

    document = build_nodes_document(config.clusters, names)
    assert config.file is not None, "profiles stand in settings"
    return resolve_document_refs(
        document, locate_config_refs(iter_document_refs(document), config.file)
    )


def list_presets(plugins: PluginRegistry, names: Sequence[str] = ()) -> object:
    """List the built-in and plugin node presets; empty `names` selects all."""

    return build_presets_document(load_node_profiles(plugins.node_profiles), names)


def parse_preset_names(paths: Sequence[str], plugins: PluginRegistry) -> tuple[str, ...]:
    """Return `paths` if they name node presets, or an empty tuple if they name files.

    Raises:
        UsageError: A preset is unknown, or presets are mixed with files.
    """

    profiles = load_node_profiles(plugins.node_profiles)
    absent = [path for path in paths if not os.path.lexists(path)]
    names = tuple(path for path in absent if path in profiles)
    families = {name.partition("/")[0] for name in profiles}
    for path in absent:
        if path not in profiles and (names or path.partition("/")[0] in families):
            raise UsageError(f"there is no preset {path!r}{format_suggestion(path, profiles)}")
    if names and len(names) < len(paths):
        raise UsageError("names of presets and paths exclude each other")
    return names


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
            f"there is no rule {name!r}{format_suggestion(code, [page.code for page in pages])}"
        )
    return None
