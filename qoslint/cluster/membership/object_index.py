"""An index of objects by where they are deployed, so that no cluster scans all the others."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from functools import cache
from typing import Generic, TypeVar

from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.membership.members import Placement
from qoslint.source.document import Route
from qoslint.source.files.paths import PathSet

_Key = TypeVar("_Key", bound=Hashable)


class ObjectIndex(Generic[_Key]):
    """The objects of all clusters, by a key such as their name. A key is indexed on first use."""

    def __init__(
        self,
        by_key: Mapping[_Key, Sequence[KubeObject]],
        find_placements: Callable[[Route], Iterable[Placement]],
    ) -> None:
        """Prepare to index each object under the placements of its route."""
        self._by_key = by_key
        self._find_placements = find_placements
        self._get_positions = cache(self._index_positions)
        self._get_context_positions = cache(self._find_context_positions)

    def select(
        self, key: _Key, placements: Iterable[Placement], context: PathSet
    ) -> list[KubeObject]:
        """Return the objects that have one of the placements or are context, in file order."""
        positions = set(self._get_context_positions(key, context))
        for placement in placements:
            positions.update(self._get_positions(key).get(placement, ()))
        return [self._by_key[key][position] for position in sorted(positions)]

    def _index_positions(self, key: _Key) -> Mapping[Placement, list[int]]:
        positions = defaultdict(list)
        for position, obj in enumerate(self._by_key.get(key, ())):
            for placement in self._find_placements(obj.route):
                positions[placement].append(position)
        return positions

    def _find_context_positions(self, key: _Key, context: PathSet) -> list[int]:
        objects = self._by_key.get(key, ())
        return [position for position, obj in enumerate(objects) if obj.is_under(context)]
