"""Where to paste a preset's amounts, so that they replace those of no other environment.

A finding for dev can point at values.yaml, which prod reads too. The help then names
values-dev.yaml. The plan has the inputs of all targets, selected or not, so nothing is rendered.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import cache

from qoslint.cluster.names import get_shown_name
from qoslint.core.grouping import group_by
from qoslint.discovery.targets import TargetStatus
from qoslint.engine.runner import Violation
from qoslint.project.selection.types import name_target
from qoslint.project.state import ProjectState
from qoslint.project.unseen_deployments import UnseenDeployments
from qoslint.renderers.records import ChartSpec, Overlay
from qoslint.renderers.target import DirectorySpec, RenderTarget
from qoslint.source.files.paths import PathSet
from qoslint.source.files.remote import is_mounted, strip_mounts


class SharedValues:
    """The search for other readers of the files that findings point at."""

    def __init__(self, state: ProjectState) -> None:
        """Search the plan of `state`."""
        self._state, self._unseen = state, UnseenDeployments(state)
        self._plan, self._find_clusters = state.discovery.plan, state.selector.router.find_names
        self._find_parent = cache(self._search_parent)

    def add_edit_places(self, group: Sequence[Violation]) -> list[Violation]:
        """Return the violations of one finding, each with its `Violation.edit_place`."""
        chains = {item: self._list_chain(item) for item in group if item.inherited}
        found = {}
        # Environments with different lists cannot share a block, even if each has the finding.
        for alike in group_by(filter(chains.get, group), lambda item: str(item.inherited)).values():
            clusters = {item.affected.cluster for item in alike}
            own: set[str] = set()
            for item in alike:
                if self._find_clusters(chains[item][0].route) <= clusters:
                    own.update(target.id for target in chains[item])
            others = [other for other in self._plan.targets if _is_other_reader(other, own)]
            for item in alike:
                edit_place = self._find_edit_place(item, chains[item], others)
                found[item] = replace(item, edit_place=edit_place)
        return [found.get(item, item) for item in group]

    def _list_chain(self, item: Violation) -> list[RenderTarget]:
        """Return a violation's release, then the targets that render its deployer or values."""
        document = self._state.documents[item.ref.object.source, item.ref.object.document]
        release = self._plan.definitions.get(name_target(document))
        chain = [release] if release else []
        for target in chain:
            sources = [values.source.id for values in target.values_documents]
            for source in (_get_declaring_source(target), *sources):
                parent = self._find_parent(source)
                if parent and parent not in chain:
                    chain.append(parent)
        return chain

    def _search_parent(self, source_id: str) -> RenderTarget | None:
        targets = filter(None, (item.definition for item in self._plan.targets))
        return next((target for target in targets if target.has_source(source_id)), None)

    def _find_edit_place(
        self, item: Violation, chain: Sequence[RenderTarget], others: Sequence[TargetStatus]
    ) -> str | None:
        release, graph = chain[0], self._plan.graph
        places = [item.location, *(note.location for note in item.related)]
        files = {place.file for place in places if place.inherited} or {item.location.file}
        layers = release.spec.layers if isinstance(release.spec, ChartSpec) else ()
        values = [layer for layer in layers if layer.is_file and not is_mounted(layer.file)]
        if item.location.remote_file:  # It points at no values, so the user may choose any file.
            files.update(layer.file for layer in values)
        readers = self._list_readers(files, release, others)
        # In an app of apps, the Helm value may be one of the parent chart.
        has_parent_chart = any(isinstance(parent.spec, ChartSpec) for parent in chain[1:])
        # A kustomization that GitOps leaves out may only list the release's own directory.
        routes = (reader.route for reader in readers)
        if all(graph.is_unreached(route) and not graph.variants.find(route) for route in routes):
            has_unseen = any(self._unseen.may_share(file, release) for file in files)
            has_twin = any(_is_twin(other, release) for other in others)
            return None if readers or has_unseen or has_twin or has_parent_chart else ""

        if not has_parent_chart:
            for layer in reversed(values):
                is_plain = layer.text == self._state.read_text(layer.file)  # It is not encrypted.
                if is_plain and not self._list_readers({layer.file}, release, others):
                    return None if self._unseen.may_share(layer.file, release) else layer.file
            if chain[1:] and _is_own_overlay(chain[1], readers, others):
                return f"the overlay {chain[1].directory}"
        cluster = item.affected.cluster
        rivals = (other for other in readers if other.name != release.name)
        is_ambiguous = any(cluster in self._find_clusters(other.route) for other in rivals)
        name = release.name if is_ambiguous else get_shown_name(cluster)
        return f"values that only {name} uses" if name else None

    def _list_readers(
        self, files: set[str], release: RenderTarget, others: Sequence[TargetStatus]
    ) -> list[TargetStatus]:
        """Return the targets that read one of the files, or share the release's declaration."""
        real = {self._state.loader.tree.resolve(file) or file for file in files}
        readers = []
        for other in others:
            is_sibling = other.definition and other.definition.declared_at == release.declared_at
            if (is_sibling and release.declared_at.file in files) or real & set(other.inputs):
                readers.append(other)
        return readers


def _is_other_reader(status: TargetStatus, own: set[str]) -> bool:
    """Leave out plain directories too: the releases that they declare are targets themselves."""
    target = status.definition
    return not (target and (target.id in own or isinstance(target.spec, DirectorySpec)))


def _is_twin(status: TargetStatus, release: RenderTarget) -> bool:
    """Return whether a release of the same chart may share a patch, anchor or ConfigMap."""
    other, source = status.definition, _get_declaring_source(release)
    if not other or strip_mounts(other.directory) != strip_mounts(release.directory):
        return False
    is_beside = source == _get_declaring_source(other)
    return release.has_values_from or (bool(release.deployer) and is_beside)


def _is_own_overlay(
    parent: RenderTarget, readers: Sequence[TargetStatus], others: Sequence[TargetStatus]
) -> bool:
    """Return whether `parent` is an overlay that declares no reader, and that is no base."""
    files = [reader.definition.declared_at.file for reader in readers if reader.definition]
    for other in others:
        if _get_declaring_source(other) != parent.id:
            files += other.inputs
        elif other in readers:
            return False
    is_base = PathSet.from_paths([parent.directory or "."]).contains_any(files)
    return isinstance(parent.spec, Overlay) and not is_base


def _get_declaring_source(target: RenderTarget | TargetStatus) -> str:
    return target.declared_by[0] if target.declared_by else ""
