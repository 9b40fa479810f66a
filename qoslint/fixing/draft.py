"""`check --fix`: safe fixes and right-sizing, applied in memory and checked again."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cache
from itertools import chain

from qoslint.cluster.admission.assumptions import list_unbounded_workloads, report_no_limit_range
from qoslint.cluster.manifests.objects import RESOURCE_LISTS
from qoslint.config.rule_pages import RuleTrait
from qoslint.config.rules import load_pages
from qoslint.core.errors import UsageError
from qoslint.core.results.findings import Finding, NoticeKind
from qoslint.core.results.report import Report
from qoslint.core.span import walk_fields
from qoslint.engine.fixes import apply_fixes
from qoslint.engine.kinds import Extent
from qoslint.fixing.project_sizes import ProjectSizes
from qoslint.fixing.resizing.bounds import SizeBounds
from qoslint.fixing.resizing.patches import PatchWriter
from qoslint.fixing.resizing.planning import ResizePlanner, merge_suggestions
from qoslint.fixing.resizing.reach import SharerSearch
from qoslint.fixing.resizing.snippets import build_snippets
from qoslint.fixing.resizing.summary import ResizePass, ResizeSummary, summarize_resizes
from qoslint.fixing.resizing.verification import ResizeTrials
from qoslint.fixing.source_fixes import plan_fixes
from qoslint.project.check import (
    CheckResult,
    build_report,
    collect_file_texts,
    keep_causes,
    load_measured_requests,
    run_rules,
)
from qoslint.project.helm_values import build_field_sources
from qoslint.project.load import load_run
from qoslint.project.run_spec import RunSpec
from qoslint.project.state import ProjectState
from qoslint.renderers.records import Overlay
from qoslint.rendering.field_sources import get_document_target
from qoslint.rendering.shared_renders import SharedRenders
from qoslint.source.document import LocationQuery
from qoslint.source.edit.fields import SourceFiles
from qoslint.source.edit.rewrite import FileRewrite, is_read_only, prepare_rewrite
from qoslint.source.files.paths import PathSet
from qoslint.source.files.worktree import WorkTree
from qoslint.source.locations import locate_queries
from qoslint.usage.guards import is_generated

_MAX_PASSES = 10
"""One fix can unblock another, or reveal a finding that a rejection hid."""


@dataclass(frozen=True)
class FixResult:
    """The applied fixes and file rewrites, with the check results before and after."""

    initial: CheckResult
    fixed: tuple[Finding, ...]
    rewrites: tuple[FileRewrite, ...]
    remaining: CheckResult
    skipped: Mapping[Finding, str]
    """The reason for each proposed safe fix that was not applied."""
    resized: ResizeSummary | None
    """None unless right-sizing was requested."""
    state: ProjectState
    """The project after the fixes."""


def fix(run_spec: RunSpec, *, resize: bool = False, downsize: bool = False) -> FixResult:
    """Apply all available fixes in memory, without writing files.

    `resize` also raises requests and limits to fit measured usage, and `downsize` lowers requests.

    Raises:
        UsageError: There is no usage to resize by, or a file changed meanwhile.
    """
    config = run_spec.config
    if resize and not (config.usage or config.snapshots):
        raise UsageError(
            "--unsafe-fixes needs measured usage; run `qoslint snapshot`, or pass --usage"
        )
    if downsize:
        pages = load_pages(config.plugins.rule_packs)
        downsizing = [page.code for page in pages if RuleTrait.DOWNSIZING in page.traits]
        extend = (*config.rules.extend, *downsizing)
        config = config._replace(rules=config.rules._replace(extend=extend))
    draft = _Draft(replace(run_spec, config=config), downsize=downsize)
    initial = draft.result
    fixed, skipped = _apply_safe_fixes(draft)
    resized = _resize_containers(draft, downsize=downsize) if resize else None
    # Do not suggest the same options again for the skipped proposals.
    findings = tuple(
        replace(finding, edits=(), is_resizable=finding.is_resizable and not resize)
        for finding in draft.result.report.findings
    )
    report = replace(draft.result.report, findings=findings)
    if resized:
        report = _show_limit_range_assumption(report, resized, draft.state)
    remaining = replace(draft.result, report=report)
    return FixResult(
        initial, fixed, draft.prepare_rewrites({}), remaining, skipped, resized, draft.state
    )


def _show_limit_range_assumption(
    report: Report, resized: ResizeSummary, state: ProjectState
) -> Report:
    """Show the assumption of no LimitRange, if a default limit could be below a sized request."""
    unbounded = list(chain.from_iterable(map(list_unbounded_workloads, state.clusters)))
    if not any((item.cluster, item.namespace) in resized.unlimited for item in unbounded):
        return report
    assumption = report_no_limit_range(unbounded)
    shown = replace(assumption, kind=NoticeKind.HINT)
    notices = tuple(shown if notice == assumption else notice for notice in report.notices)
    return replace(report, notices=notices)


class _Draft:
    """The project with the edits so far, and the result of checking it."""

    def __init__(self, run_spec: RunSpec, *, downsize: bool) -> None:
        self._downsize = downsize
        self._run_spec = run_spec
        self._config = run_spec.config
        self._originals: dict[str, str] = {}
        self._edited: dict[str, str] = {}
        self._renders = SharedRenders()
        self._last_trial: tuple[Mapping[str, bytes], ProjectState] | None = None
        self.editable = PathSet.from_paths(run_spec.selection.paths)
        # An edit of a shared file reaches the other clusters too, so they must be loaded.
        if run_spec.selection.cluster and run_spec.find_extent() is not Extent.PROJECT:
            everywhere = replace(run_spec, selection=replace(run_spec.selection, cluster=""))
            self._keep_loaded(load_run(everywhere, self._renders))
        self._check()

    def try_edits(self, texts: Mapping[str, str]) -> ProjectState:
        """Load the project with further new texts by file, without keeping them."""
        # An edit through a symlink reaches everything that reads the link's target.
        resolve = WorkTree(self._config.root).resolve
        rewrites = self.prepare_rewrites(texts)
        contents = {resolve(item.path) or item.path: item.after for item in rewrites}
        if self._last_trial is None or self._last_trial[0] != contents:
            tree = WorkTree(self._config.root, contents, self._config.stdin)
            state = load_run(replace(self._run_spec, tree=tree), self._renders)
            self._last_trial = contents, state
        return self._last_trial[1]

    def apply_edits(self, texts: Mapping[str, str]) -> None:
        """Keep the new texts, and check again."""
        self._edited.update(texts)
        self._check()

    def read_text(self, file: str) -> str | None:
        """Return the current text of a file, or None if it is unreadable."""
        return self.texts.get(file) or self.state.read_text(file)

    def prepare_rewrites(self, texts: Mapping[str, str]) -> tuple[FileRewrite, ...]:
        """Return the changes to the files on disk, including the further `texts`."""
        tree, rewrites = WorkTree(self._config.root), []
        for file, text in sorted({**self._edited, **texts}.items()):
            if file not in self._originals:
                self._originals[file] = self.read_text(file) or ""
            rewrites.append(prepare_rewrite(tree, file, self._originals[file], text))
        return tuple(rewrites)

    def _keep_loaded(self, state: ProjectState) -> None:
        """Make every trial load the parts of a state, so that both sides have the same objects.

        A neighbor that was never rendered is loaded in case it has context. A trial knows its
        output and could skip it, but the edit would then seem to remove its objects.
        """
        loaded = frozenset(part.key for part in state.discovery.plan.parts if part.is_loaded)
        self._run_spec = replace(self._run_spec, needs=replace(self._run_spec.needs, parts=loaded))

    def _check(self) -> None:
        self.state = self.try_edits({})
        self._keep_loaded(self.state)
        if self._downsize:
            # Lowering needs the source of every amount. Asked at once, they share a trial build.
            locate_queries(_iter_built_amounts(self.state))
        self.run = keep_causes(run_rules(self.state, self.state.run_spec.rules), self.state)
        self.result = build_report(self.run, self.state)
        self.texts = collect_file_texts(self.result.report.findings, self.state)


def _iter_built_amounts(state: ProjectState) -> Iterator[LocationQuery]:
    """Yield the requests and limits of the workloads that Kustomize builds."""
    workloads = chain.from_iterable(cluster.workloads for cluster in state.clusters)
    for document in dict.fromkeys(item.workload.object.document for item in workloads):
        target = get_document_target(document)
        if target is None or not isinstance(target.spec, Overlay):
            continue
        for path, _ in walk_fields(document.data):
            if len(path) > 1 and path[-2] in RESOURCE_LISTS:
                yield LocationQuery(document, path)


def _apply_safe_fixes(draft: _Draft) -> tuple[tuple[Finding, ...], Mapping[Finding, str]]:
    """Return the fixed findings, and the reason for each skipped one."""
    fixed: list[Finding] = []
    for _ in range(_MAX_PASSES):
        plan = plan_fixes(
            draft.result.report.findings,
            ProjectSizes(draft.state),
            draft.texts,
            draft.editable,
            lambda texts: ProjectSizes(draft.try_edits(texts)),
        )
        changed, applied = apply_fixes(plan.fixable, draft.texts)
        if not applied:
            break
        fixed += applied
        draft.apply_edits(changed)
    return tuple(fixed), plan.skipped


def _resize_containers(draft: _Draft, *, downsize: bool) -> ResizeSummary:
    """Repeat if lowering: an edit can free a shared line, or raise it above a sharer's need."""
    passes = []
    for remaining in reversed(range(_MAX_PASSES if downsize else 1)):
        state = draft.state
        passes.append(_run_resize_pass(draft, remaining, downsize=downsize))
        if draft.state is state:
            break
    return summarize_resizes(passes, ProjectSizes(draft.state), downsize=downsize)


def _run_resize_pass(draft: _Draft, remaining_passes: int, *, downsize: bool) -> ResizePass:
    """Plan the edits that the findings suggest, try them, and keep those that work."""
    before, files = ProjectSizes(draft.state), SourceFiles(draft.read_text)
    requests, _ = load_measured_requests(draft.state.with_cluster(""))

    @cache
    def explain_uneditable(file: str) -> str:
        if not draft.editable.contains(file):
            return f"{file} is outside the paths being checked"
        if (config := draft.state.config.file) and file == config.name:
            return f"{file} only repeats a parameter that your deploy script sets"
        if draft.state.is_secret(file):
            return f"{file} is encrypted with git-crypt"
        if reason := before.unseen.explain_reader(file):
            return reason
        if is_read_only(draft.state.config.root / file):
            return f"{file} is read-only"
        return f"{file} is generated" if is_generated(files.read_text(file)) else ""

    def readmit(texts: Mapping[str, str]) -> ProjectSizes:
        return ProjectSizes(draft.try_edits(texts))

    proposals = merge_suggestions(chain.from_iterable(draft.run.baseline_match.new), requests)
    suppressed = merge_suggestions((item for item, _ in draft.run.filtered.suppressed), requests)
    bounds = SizeBounds(before, requests, (proposal.measured for proposal in suppressed))
    planner = ResizePlanner(
        SharerSearch(bounds, PatchWriter(before, files, explain_uneditable), readmit),
        build_field_sources(draft.state, files, lambda file: not explain_uneditable(file)),
        explain_uneditable,
        files,
    )
    trials = ResizeTrials(planner, files, readmit)
    texts = trials.verify(planner.plan(proposals, downsize=downsize))
    # Snippets cost trial builds, and only those of the last pass are printed.
    is_last = not texts or not remaining_passes
    snippets = build_snippets(proposals, planner, files) if is_last else {}
    baselined = merge_suggestions(chain.from_iterable(draft.run.baseline_match.baselined), requests)
    silenced = {proposal.measured for proposal in (*suppressed, *baselined)}
    result = ResizePass(draft.state, proposals, silenced, planner, snippets)
    if texts:
        draft.apply_edits(texts)
    return result
