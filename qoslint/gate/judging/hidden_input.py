"""The input that the base revision hides from a budget, and a revision that shows it.

A build that fails or a directory that is excluded hides its pods, although they may run. To see
what else a change does, it is compared with a *restored base*: the head, with the former numbers.

    base            resources: [wep.yaml]    replicas: 2     does not build
    head            resources: [web.yaml]    replicas: 20    exceeds the quota
    restored base   resources: [web.yaml]    replicas: 2     has room, so the change is to blame

If a number is part of the repair, the restored base does not build either, and so proves nothing.
"""

from __future__ import annotations

import re
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from functools import cache

from qoslint.analysis.budgets.loads import PodShare, Share
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.span import Position, Span, split_lines
from qoslint.diff.budget_pairs import LoadChange
from qoslint.diff.matching import ClusterPair
from qoslint.gate.comparing.comparison import ComparedRevisions
from qoslint.gate.comparing.gaps import build_unread_test, iter_parts
from qoslint.k8s.admission.resource_quotas import RESOURCE_QUOTA_KIND
from qoslint.project.load import load_run
from qoslint.project.run_spec import Needs
from qoslint.project.state import ProjectState
from qoslint.renderers.parsing import get_kind
from qoslint.source.document import parse_valid_documents
from qoslint.source.files.exclusion import build_exclude_filter
from qoslint.source.line_diff import LineChange, iter_line_changes

_NUMBER = re.compile(r"""[:=] *+["']?(\d++(?:\.\d++)?[A-Za-z]{0,2})(?![\w.:/-])""")
"""A value such as `20` or `1.5Gi`, but no version such as `1.2.3`."""


class HiddenInput:
    """The objects of one cluster that fail at the base, or that only one configuration has."""

    def __init__(self, compared: ComparedRevisions, clusters: ClusterPair) -> None:
        """Store the comparison."""
        self._base, self._head, self._clusters = compared.base, compared.head, clusters
        self._is_unread = build_unread_test(self._head, self._base, compared.files.find_origin)
        self._is_toggled = cache(self._has_other_setting)

    def has_budget(self, change: LoadChange) -> bool:
        """Return whether a quota only looks new."""
        return change.before is None and any(map(self._is_hidden, change.after.sources))

    def find_shares(self, change: LoadChange) -> frozenset[Hashable]:
        """Return the identities of the shares whose figures the two revisions cannot compare."""
        hidden = set()
        for share in change.after.demand.shares:
            if any(map(self._is_hidden, _list_inputs(share))):
                hidden.add(share.identity)
        for share in change.before.demand.shares if change.before else ():
            if any(self._has_toggled_file(obj, self._base) for obj in _list_inputs(share)):
                hidden.add(share.identity)
        return frozenset(hidden)

    def _is_hidden(self, obj: KubeObject) -> bool:
        return self._is_unread(obj) or self._has_toggled_file(obj, self._head)

    def _has_toggled_file(self, obj: KubeObject, state: ProjectState) -> bool:
        old, new = (item.config.file and item.config.file.text for item in (self._base, self._head))
        files = (part for part in iter_parts(obj.document, state) if isinstance(part, str))
        return old != new and any(map(self._is_toggled, files))

    def _has_other_setting(self, file: str) -> bool:
        """Return whether `exclude` or the cluster's `paths` have an old file at one revision."""
        settings = set()
        for state, side in zip((self._base, self._head), self._clusters, strict=True):
            is_excluded = build_exclude_filter(state.config.rendering.exclude, ())
            names = {spec.name for spec, _ in state.selector.router.iter_entries(file)}
            settings.add((is_excluded(file), side is not None and side.cluster.name in names))
        return len(settings) > 1 and self._base.read_text(file) is not None


def _list_inputs(share: Share) -> tuple[KubeObject, ...]:
    effective = share.evaluated.effective if isinstance(share, PodShare) else None
    return (*share.sources, *(effective.namespace_scope.limit_ranges if effective else ()))


def load_restored_base(compared: ComparedRevisions) -> ProjectState:
    """Load the head with the numbers and the nodes of the base. This renders again."""
    head, find_spec = compared.head, compared.base.selector.router.find_spec
    clusters = []
    for spec in head.config.clusters:
        former = find_spec(spec.name)
        clusters.append(spec._replace(nodes=former.nodes if former else ()))
    loaded = frozenset(part.key for part in head.discovery.plan.parts if part.is_loaded)
    run_spec = replace(
        compared.pair.build_run_spec("", Needs(parts=loaded)),
        config=head.config._replace(clusters=tuple(clusters)),
        tree=head.loader.tree.with_edits(dict(_iter_restored_files(compared))),
    )
    return load_run(run_spec, head.loader.shared)


def _iter_restored_files(compared: ComparedRevisions) -> Iterator[tuple[str, bytes]]:
    """Yield the content of each changed file without the edits that alter a number."""
    base, head, files = compared.base, compared.head, compared.files
    failed = base.discovery.plan.unrendered
    needed = {file for target in failed for file in (*target.inputs, *target.unread_paths)}
    for file in (*files.base_files, *files.new_files):
        text, origin = head.read_text(file), files.find_origin(file)
        is_copy = origin != file and head.read_text(origin) is not None
        former = None if is_copy else base.read_text(origin)
        # To add a missing file is the repair, but a quota in that file is still a new one.
        if text is None or (former is None and file in needed and not _has_quota(file, text)):
            continue
        old, new = split_lines(former or ""), split_lines(text)
        lines = list(new)
        for edit in reversed(list(_iter_number_edits(old, new))):
            span = Span(Position(edit.new + 1, 1), Position(edit.new_end + 1, 1))
            if edit.new == edit.new_end or files.has_edited_line(file, span):  # Else it only moved.
                lines[edit.new : edit.new_end] = old[edit.old : edit.old_end]
        if lines != new:
            yield file, "".join(f"{line}\n" for line in lines).encode()


def _has_quota(file: str, text: str) -> bool:
    documents = parse_valid_documents(file, text)
    return any(get_kind(document.data) == RESOURCE_QUOTA_KIND for document in documents)


def _iter_number_edits(old: Sequence[str], new: Sequence[str]) -> Iterator[LineChange]:
    """Compare lines, and not parsed values, because the base may have a syntax error."""
    for change in iter_line_changes(old, new):
        edits, size = [change], change.old_end - change.old
        if size == change.new_end - change.new:  # One of these lines may be the repair.
            starts = ((change.old + offset, change.new + offset) for offset in range(size))
            edits = [LineChange(left, left + 1, right, right + 1) for left, right in starts]
        for edit in edits:
            before, after = old[edit.old : edit.old_end], new[edit.new : edit.new_end]
            if _NUMBER.findall("\n".join(before)) != _NUMBER.findall("\n".join(after)):
                yield edit
