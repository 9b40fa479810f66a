"""Matching of violations against suppressions.

Comments, annotations and config exceptions are all represented as a suppression with a scope.
"""

from __future__ import annotations

import bisect
import datetime
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple, TypeAlias

from qoslint.cluster.manifests.selectors import matches_wildcard
from qoslint.cluster.manifests.suppressions import Suppression, SuppressionForm
from qoslint.core.results.findings import FieldRef, Location, ObjectId
from qoslint.core.span import get_at_path
from qoslint.engine.locations import CommentAnchors, find_container_path
from qoslint.engine.runner import Violation
from qoslint.source.document import Document
from qoslint.source.locations import DocumentIndex

_WILDCARD = "*"


class LineScope(NamedTuple):
    """An inclusive line range; `source` is a file path or the id of a rendered source."""

    source: str
    first: int
    last: int


class ObjectScope(NamedTuple):
    """One object, or one of its containers."""

    object: ObjectId
    container: str | None = None


class PatternScope(NamedTuple):
    """The objects that match a `namespace/Kind/name` pattern."""

    pattern: str
    container: str | None = None


class ScopedSuppression(NamedTuple):
    """A suppression with its scope and the location where it is declared."""

    form: SuppressionForm
    suppression: Suppression
    scope: LineScope | ObjectScope | PatternScope
    origin: Location | FieldRef
    owner: str
    """The path of the file, or the label of the object, that declares it."""
    is_fully_checked: bool
    """Whether its whole scope was checked, so that it can be reported as unused."""


class SuppressionMatches(NamedTuple):
    """The remaining and suppressed violations, and the suppressions that matched."""

    remaining: tuple[Violation, ...]
    suppressed: tuple[tuple[Violation, tuple[ScopedSuppression, ...]], ...]
    """Each violation with all of its matching suppressions, most specific first."""
    used: frozenset[ScopedSuppression]


def match_suppressions(
    items: Iterable[Violation],
    anchors: CommentAnchors,
    suppressions: Iterable[ScopedSuppression],
    strict: tuple[str, ...],
    documents: DocumentIndex,
    today: datetime.date,
) -> SuppressionMatches:
    """Partition violations by whether an unexpired suppression matches them.

    Rules that match a `strict` code prefix are never suppressed.
    """
    index = _SuppressionIndex(
        scoped for scoped in suppressions if scoped.suppression.is_active_on(today)
    )
    remaining: list[Violation] = []
    suppressed: list[tuple[Violation, tuple[ScopedSuppression, ...]]] = []
    used: set[ScopedSuppression] = set()
    for item in items:
        matching: tuple[ScopedSuppression, ...] = ()
        if not item.rule.page.code.startswith(strict):
            matching = tuple(index.find_matches(item, anchors.get(item, ()), documents))
        if matching:
            suppressed.append((item, matching))
            used.update(matching)
        else:
            remaining.append(item)
    return SuppressionMatches(tuple(remaining), tuple(suppressed), frozenset(used))


class _ExceptionIndex:
    """Config exceptions indexed by object name; wildcard names share one bucket."""

    def __init__(self, suppressions: Iterable[ScopedSuppression]) -> None:
        """Index the exceptions by the last segment of their pattern."""
        self._by_name: dict[str, list[ScopedSuppression]] = defaultdict(list)
        for scoped in suppressions:
            assert isinstance(scoped.scope, PatternScope), "only exceptions have patterns"
            name = scoped.scope.pattern.rpartition("/")[2]
            self._by_name[_WILDCARD if _WILDCARD in name else name].append(scoped)

    def __bool__(self) -> bool:
        """Return whether there are any exceptions."""
        return bool(self._by_name)

    def find_candidates(self, name: str) -> Iterator[ScopedSuppression]:
        """Yield the exceptions that could match a qualified name."""
        for key in dict.fromkeys((name.rpartition("/")[2], _WILDCARD)):
            yield from self._by_name.get(key, ())


_LineScopeTree: TypeAlias = "tuple[list[int], list[ScopedSuppression], list[int]]"
"""Parallel lists sorted by line: first lines, suppressions and parent indexes (or -1)."""


class _SuppressionIndex:
    """Suppressions indexed by scope, to avoid quadratic matching."""

    def __init__(self, suppressions: Iterable[ScopedSuppression]) -> None:
        lines: dict[tuple[str, str], dict[tuple[int, int], ScopedSuppression]] = defaultdict(dict)
        self._objects: dict[tuple[ObjectId, str, str | None], list[ScopedSuppression]] = (
            defaultdict(list)
        )
        exceptions: list[ScopedSuppression] = []
        self._exception_cache: dict[str, Mapping[str | None, Sequence[ScopedSuppression]]] = {}
        """Matching exceptions by qualified object name, then by container."""
        for scoped in suppressions:
            scope, code = scoped.scope, scoped.suppression.code
            if isinstance(scope, LineScope):
                # The first duplicate wins; later ones are reported as unused.
                lines[scope.source, code].setdefault((scope.first, scope.last), scoped)
            elif isinstance(scope, ObjectScope):
                self._objects[scope.object, code, scope.container].append(scoped)
            else:
                exceptions.append(scoped)
        self._exceptions = _ExceptionIndex(exceptions)
        self._lines: Mapping[tuple[str, str], _LineScopeTree] = {
            key: _build_line_tree(by_range) for key, by_range in lines.items()
        }

    def find_matches(
        self, item: Violation, anchors: Sequence[tuple[str, int]], documents: DocumentIndex
    ) -> Iterator[ScopedSuppression]:
        """Yield the suppressions that match a violation."""
        code = item.rule.page.code
        containers = self._list_container_keys(item, documents)
        for prefix in (code[:length] for length in range(len(code), 0, -1)):
            for source, line in anchors:
                yield from _find_enclosing(self._lines.get((source, prefix)), line)
            for owner in _list_owner_ids(item):
                for container in containers:
                    yield from self._objects.get((owner, prefix, container), ())
        by_container = self._match_exceptions(qualify_label(item.affected.label))
        for container in containers:
            for scoped in by_container.get(container, ()):
                if code.startswith(scoped.suppression.code):
                    yield scoped

    def _list_container_keys(
        self, item: Violation, documents: DocumentIndex
    ) -> Sequence[str | None]:
        """Return the container names to look up; None means the whole object."""
        if not (self._objects or self._exceptions):
            return ()
        container = _find_container_name(item.ref, documents)
        return (container, None) if isinstance(container, str) else (None,)

    def _match_exceptions(self, name: str) -> Mapping[str | None, Sequence[ScopedSuppression]]:
        if name not in self._exception_cache:
            by_container: dict[str | None, list[ScopedSuppression]] = defaultdict(list)
            for scoped in self._exceptions.find_candidates(name):
                assert isinstance(scoped.scope, PatternScope)
                if _matches_object_pattern(scoped.scope.pattern, name):
                    by_container[scoped.scope.container].append(scoped)
            self._exception_cache[name] = by_container
        return self._exception_cache[name]


def _build_line_tree(by_range: Mapping[tuple[int, int], ScopedSuppression]) -> _LineScopeTree:
    """Sort the nested line ranges and link each to its enclosing range."""
    ordered = sorted(by_range, key=lambda lines: (lines[0], -lines[1]))
    parents: list[int] = []
    stack: list[int] = []
    for index, (first, _) in enumerate(ordered):
        while stack and ordered[stack[-1]][1] < first:
            stack.pop()
        parents.append(stack[-1] if stack else -1)
        stack.append(index)
    return [first for first, _ in ordered], [by_range[lines] for lines in ordered], parents


def _find_enclosing(tree: _LineScopeTree | None, line: int) -> Iterator[ScopedSuppression]:
    """Yield the suppressions that cover `line`, innermost first."""
    if tree is None:
        return
    first_lines, suppressions, parents = tree
    index = bisect.bisect_right(first_lines, line) - 1
    while index >= 0:
        scope = suppressions[index].scope
        assert isinstance(scope, LineScope)
        if line <= scope.last:
            yield suppressions[index]
        index = parents[index]


def _list_owner_ids(item: Violation) -> Iterable[ObjectId]:
    """Return the ids of the object that has the field and of the affected workload."""
    owners = [item.ref.object]
    if item.affected.evaluated is not None:
        owners.append(item.affected.evaluated.workload.object.id)
    return dict.fromkeys(owners)


def qualify_label(label: str) -> str:
    """Convert a label such as `Deployment shop/api` to `shop/Deployment/api`."""
    kind, _, name = label.partition(" ")
    namespace, slash, name = name.rpartition("/")
    return f"{namespace}{slash}{kind}/{name}"


def _matches_object_pattern(pattern: str, name: str) -> bool:
    patterns, names = pattern.split("/"), name.split("/")
    return len(patterns) == len(names) and all(map(matches_wildcard, names, patterns))


def _find_container_name(ref: FieldRef, documents: DocumentIndex) -> object:
    path = find_container_path(ref.path)
    document = documents.get((ref.object.source, ref.object.document))
    if path is None or not isinstance(document, Document):
        return None
    return get_at_path(document.data, (*ref.object.root, *path, "name"))
