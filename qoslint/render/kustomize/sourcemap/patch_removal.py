"""The inputs of trial builds that show which patch drops a field.

Kustomize does not know the merge keys of a custom resource, so this patch of a Rollout replaces all
its containers, and their resources with them:

    containers: [{name: api, image: api:2}]

`$patch: replace`, a null and a JSON patch can do the same to any object. Instead of modeling each,
the patches are left out one after the other, last first, until a build has the field again.
"""

from __future__ import annotations

import json
import posixpath
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping

from qoslint.core.fields import as_list, as_mapping, get_str
from qoslint.core.span import get_at_path
from qoslint.render.kustomize.kustomization import PATCH_FIELDS
from qoslint.render.kustomize.sourcemap.leaves import InputLeaf
from qoslint.source.paths import join_path

_POD_FIELDS = frozenset({"containers", "initContainers"})


def remove_patches(
    kustomizations: Mapping[str, object], leaves: Iterable[InputLeaf]
) -> Iterator[tuple[list[InputLeaf], dict[str, str]]]:
    """Yield the leaves of each patch of containers, and the texts without it and the later ones.

    `kustomizations` is by file, outermost first.
    """
    by_patch: dict[object, list[InputLeaf]] = defaultdict(list)
    for leaf in leaves:
        steps = str(leaf.value).split("/") if leaf.path[-1:] == ("path",) else leaf.path
        if not _POD_FIELDS.isdisjoint(steps):
            file, parent = leaf.source.file, leaf.source.parent
            by_patch[(file, *parent[1][:2]) if parent else file].append(leaf)
    texts: dict[str, str] = {}
    for file, data in kustomizations.items():
        content = dict(as_mapping(data))
        for field in reversed(PATCH_FIELDS):
            entries = list(as_list(content.get(field)))
            for index, entry in reversed([*enumerate(entries)]):
                name = entry if isinstance(entry, str) else get_str(entry, "path")
                path = join_path(posixpath.dirname(file), name)
                if patch := by_patch.get((file, field, index)) or by_patch.get(path):
                    del entries[index]
                    content[field] = entries
                    texts[file] = json.dumps(content, default=str)
                    yield patch, dict(texts)


def rank_culprit(leaf: InputLeaf, name: str, container: object) -> tuple[bool, bool, bool]:
    """Prefer the document of the object, then an operation that removes, then the container."""
    data = leaf.source.document.data
    return (
        get_str(data, "metadata", "name") == name,
        get_at_path(data, (*leaf.path[:1], "op")) in ("remove", "replace"),
        leaf.path[-1:] == ("name",) and leaf.value == container,
    )
