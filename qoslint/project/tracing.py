"""The choice of the violations that are traced to their lines.

Finding the line of a field in a chart's output renders the chart again. So the lines are searched
in two batches, before and after the violations are filtered:

    `trace_for_filters`   the lines that a comment, a baseline, a change or a count depends on
    `trace_reported`      the lines of the findings that turn out to be listed

Until then, a violation is *untraced*, and is located at the declaration of its chart. Suppose that
a commit edits the release web, and node profiles make the run load db and cache too. The violations
of web are traced, because they may be on an edited line. Those of db are traced only if they are
new, such as a pod that no longer fits. Those of cache are counted as existing, and never traced.

Without a change, the default text lists five missing requests of a rule, and counts the others.
That count is exact. Violations at one line are one finding, so only *separate* ones stay untraced:

    api, worker     two templates of one local chart        may share a line: traced
    redis, loki     two releases, each with its own values  separate: traced only if listed
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial

from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.manifests.suppressions import SuppressionForm
from qoslint.core.results.findings import (
    LISTED_MISSING_REQUESTS,
    BuiltinProblem,
    FieldRef,
    Location,
    Severity,
)
from qoslint.core.span import get_line_span
from qoslint.engine.consequences import is_harmed_by
from qoslint.engine.deduplication import (
    ViolationGroups,
    get_group_order,
    pick_primary,
)
from qoslint.engine.runner import BoundProblem, Violation, build_violation, locate_problems
from qoslint.engine.suppression.matching import ScopedSuppression
from qoslint.project.selection.types import TargetName, name_target
from qoslint.project.state import ProjectState
from qoslint.source.document import Document
from qoslint.source.files.remote import is_mounted
from qoslint.source.locations import locate_refs, narrow_to_line


def trace_for_filters(
    problems: Sequence[BoundProblem],
    state: ProjectState,
    suppressions: Iterable[ScopedSuppression],
    commented_sources: frozenset[str],
    unchanged_releases: Container[TargetName],
) -> list[Violation]:
    """Return a violation for each problem, which is traced only if its line is needed already.

    `commented_sources` has the files and rendered texts with a suppression comment.
    `unchanged_releases` has the upgraded releases whose pods and settings stay the same.
    """
    separate = _find_separate_refs(problems)
    comments = [item for item in suppressions if item.form is SuppressionForm.COMMENT]
    commented_codes = tuple(item.suppression.code for item in comments)

    misplacing = _list_misplacing_targets(problems, state)

    untraced: dict[int, Violation] = {}
    for index, problem in enumerate(problems):
        document = _find_rendered_document(problem, state)
        if document is None or state.config.rules.baseline:  # A baseline counts distinct lines.
            continue
        if _may_have_comment(problem, document, commented_sources, commented_codes):
            continue
        if name_target(document) in misplacing or _is_harmed_by_patch(problem, state):
            continue  # The line tells whether that Helm value or patch explains it.
        violation = _build_untraced(problem, document, is_separate=_identify(problem) in separate)
        if _is_line_optional(violation, document, state, unchanged_releases):
            untraced[index] = violation

    needed = [problem for index, problem in enumerate(problems) if index not in untraced]
    traced = iter(locate_problems(needed, partial(_locate_refs, state=state)))
    violations = []
    for index, problem in enumerate(problems):
        violation = untraced.get(index) or next(traced)
        if _identify(problem) in separate:
            violation = replace(violation, is_separate=True)
        violations.append(violation)
    return violations


def _is_line_optional(
    violation: Violation,
    document: Document,
    state: ProjectState,
    unchanged_releases: Container[TargetName],
) -> bool:
    """Return whether the counts and the comparison with a change are right without its line."""
    assert violation.untraced is not None
    is_error = violation.severity is Severity.ERROR
    is_countable = violation.is_separate or violation.is_chart_default
    is_only_counted = is_countable and not (is_error or violation.untraced.problem.edits)
    change = state.selection.change
    if change is None:
        is_listed = state.run_spec.needs.all_lines or state.base is not None
        return is_only_counted and not is_listed
    # The edit cannot be at the line of an object whose source is the same.
    if not change.has_source_of(document):
        return is_only_counted or _has_chart(document)
    # An error of an upgraded release can be at the line of the version.
    if name_target(document) in unchanged_releases and not is_error:
        return True
    # Only the head's lines are compared with the edits.
    is_base = state.base is None
    return is_base and is_only_counted


def trace_reported(
    reported: Iterable[Violation], state: ProjectState
) -> dict[Violation, Violation]:
    """Return a traced violation for each of `reported` that is untraced."""
    problems = {item: item.untraced for item in reported if item.untraced}
    locate = partial(_locate_refs, state=state)
    traced = {}
    for old, new in zip(problems, locate_problems([*problems.values()], locate), strict=True):
        if old.evidence:
            new = new.with_evidence(old.evidence)
        traced[old] = replace(new, is_separate=old.is_separate)
    return traced


def _locate_refs(refs: Iterable[FieldRef], state: ProjectState) -> Mapping[FieldRef, Location]:
    refs = list(refs)
    locations = dict(_locate_fields(refs, state))
    for ref in dict.fromkeys(item for item in refs if item.line_text):
        rendered = state.documents[ref.object.source, ref.object.document].source.rendered
        inputs = rendered.inputs if rendered else ()
        locations[ref] = narrow_to_line(locations[ref], ref.line_text, inputs, state.read_text)
    return locations


def _locate_fields(refs: Iterable[FieldRef], state: ProjectState) -> Mapping[FieldRef, Location]:
    if not state.discovery.plan.targets:
        return locate_refs(refs, state.documents)
    from qoslint.project.helm_values import locate_lines_to_edit  # It imports the renderers.

    return locate_lines_to_edit(refs, state)


def list_shown_violations(groups: ViolationGroups) -> list[Violation]:
    """Return the violations that the default text lists, if it only counts the rest of a list.

    Those are the warnings of a list's first releases, and a note that is its list's only one.
    """
    lists: dict[tuple[str, str, Severity], list[Sequence[Violation]]] = defaultdict(list)
    for group in sorted(groups, key=get_group_order):
        if not all(item.is_chart_default for item in group):
            first = pick_primary(group)
            lists[first.rule.page.code, first.heading, first.severity].append(group)
    shown: list[Violation] = []
    for (_, _, severity), members in lists.items():
        if severity is Severity.NOTE and len(members) > 1:
            continue
        entries = list(dict.fromkeys(map(_identify_entry, members)))[:LISTED_MISSING_REQUESTS]
        for group in members:
            if _identify_entry(group) in entries:
                shown += group
    return shown


def _identify_entry(group: Sequence[Violation]) -> object:
    """Return the key of an entry in a list of findings: its release, or else its line."""
    evaluated = group[0].affected.evaluated
    if evaluated and evaluated.workload.object.is_chart_output:
        return evaluated.workload.object.target
    return group[0].location


def _find_rendered_document(problem: BoundProblem, state: ProjectState) -> Document | None:
    """Return the document that a problem points at, unless its line is known without a search."""
    if not isinstance(problem.origin, FieldRef):
        return None
    owner = problem.origin.object
    document = state.documents[owner.source, owner.document]
    return document if isinstance(document, Document) and document.source.rendered else None


def _has_chart(document: Document) -> bool:
    """Return whether Helm renders a document, even within a Kustomize build."""
    inputs = document.source.rendered.inputs if document.source.rendered else ()
    return any(file.endswith(("Chart.yaml", ".tgz")) for file in inputs)


def _may_have_comment(
    problem: BoundProblem, document: Document, sources: frozenset[str], codes: tuple[str, ...]
) -> bool:
    rendered = document.source.rendered
    if rendered is None or rendered.declared_by:  # A deployer's values can come from any file.
        return problem.rule.page.code.startswith(codes)
    return not sources.isdisjoint((document.source.id, *rendered.inputs))


def _list_misplacing_targets(
    problems: Iterable[BoundProblem], state: ProjectState
) -> set[TargetName]:
    """Return the releases with a Helm value that is probably meant for another key."""
    names = set()
    for _, problem, _, _ in problems:
        if isinstance(problem, BuiltinProblem) and problem.suggested_keys:
            owner = problem.ref.object
            names.add(name_target(state.documents[owner.source, owner.document]))
    return names


def _is_harmed_by_patch(problem: BoundProblem, state: ProjectState) -> bool:
    evaluated = problem.affected.evaluated
    if evaluated is None:
        return False
    return any(is_harmed_by(evaluated, use) for use in state.patches.dropping)


def _build_untraced(problem: BoundProblem, document: Document, *, is_separate: bool) -> Violation:
    source = document.source
    file, line = (source.rendered and source.rendered.declared_at) or (source.path, 1)
    declaration = Location(file, get_line_span("", line), exact=False)
    bare = problem._replace(problem=replace(problem.problem, related=()), origin=declaration)
    return replace(build_violation(bare, {}), untraced=problem, is_separate=is_separate)


def _identify(problem: BoundProblem) -> tuple[str, FieldRef]:
    return problem.rule.page.code, problem.problem.ref


def _find_separate_refs(problems: Iterable[BoundProblem]) -> set[tuple[str, FieldRef]]:
    """Return the missing requests that are findings of their own, as (rule code, field) pairs.

    No other violation of the rule has the same declaration, or a common input in the repository.
    Each template of a fetched chart counts as a chart of its own.
    """
    sharing: dict[Hashable, set[tuple[str, FieldRef]]] = defaultdict(set)
    for item in problems:
        page, evaluated = item.rule.page, item.affected.evaluated
        if page.advice == "sizing" and evaluated and not item.problem.group_key:
            for origin in _iter_origins(evaluated.workload.object):
                sharing[page.code, origin].add(_identify(item))
    alone: set[tuple[str, FieldRef]] = set()
    shared: set[tuple[str, FieldRef]] = set()
    for refs in sharing.values():
        if len(refs) == 1:
            alone.update(refs)
        else:
            shared.update(refs)
    return alone - shared


def _iter_origins(obj: KubeObject) -> Iterator[Hashable]:
    """Yield the places of the repository that can have a field of a chart's output."""
    source = obj.document.source
    if source.rendered is None or not obj.is_chart_output:
        return
    inputs = source.rendered.inputs
    own = [file for file in inputs if not (is_mounted(file) or file.endswith(".tgz"))]
    has_own_chart = any(file.endswith("Chart.yaml") for file in own)
    is_dependency = "/charts/" in source.name and len(own) < len(inputs)
    fetched_template = source.name if is_dependency or not has_own_chart else ""
    for place in (source.rendered.declared_at, *own):
        yield place, fetched_template
