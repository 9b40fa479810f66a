"""An index of objects by where they are deployed, so that no cluster scans all the others."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache

from qoslint.cluster.assembly.members import Placement
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.source.document import Route
from qoslint.source.paths import PathSet


class ObjectIndex:
    """The objects of all clusters. Each API group and kind is indexed on first use."""

    def __init__(
        self,
        by_kind: Mapping[tuple[str, str], Sequence[KubeObject]],
        list_placements: Callable[[Route], Iterable[Placement]],
    ) -> None:
        """Prepare to index each object under the placements of its route."""
        self._by_kind = by_kind
        self._list_placements = list_placements
        self._get_positions = cache(self._index_positions)
        self._get_context_positions = cache(self._find_context_positions)

    def select(
        self, kind: tuple[str, str], placements: Iterable[Placement], context: PathSet
    ) -> list[KubeObject]:
        """Return the objects that have one of the placements or are context, in file order."""
        positions = set(self._get_context_positions(kind, context))
        for placement in placements:
            positions.update(self._get_positions(kind).get(placement, ()))
        return [self._by_kind[kind][position] for position in sorted(positions)]

    def _index_positions(self, kind: tuple[str, str]) -> Mapping[Placement, list[int]]:
        positions = defaultdict(list)
        for position, obj in enumerate(self._by_kind.get(kind, ())):
            for placement in self._list_placements(obj.route):
                positions[placement].append(position)
        return positions

    def _find_context_positions(self, kind: tuple[str, str], context: PathSet) -> list[int]:
        objects = self._by_kind.get(kind, ())
        return [position for position, obj in enumerate(objects) if obj.is_under(context)]
