"""The paths that loading a configuration opens, which a revision must have on disk.

Writing all files of two revisions can take as long as the check itself, so that is done only for a
configuration whose paths are not known here. The file has not been validated yet.
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterable, Sequence

from qoslint.config.file import ConfigFile
from qoslint.core.fields import as_list, as_mapping
from qoslint.source.files.encoding import read_text
from qoslint.source.files.worktree import MANIFEST_SUFFIXES, WorkTree

_KUBELET_KEY = "kubeletConfig"
_KNOWN_KEYS = frozenset(
    {
        *("exclude", "expect", "featureGates", "fetch", "headroom", "helmVersion", "injectors"),
        *("ignoreFields", "kinds", "kubernetes", "mutators", "renderer", "revisions", "rules"),
        *("annotations", "autopilot", "complete", "destination", "labels", "name", "namespace"),
        *("clusters", "fixedNodes", "nodes", "paths", "snapshot"),
    }
)
"""The keys of the file and of a cluster that name no path, or only those that are listed below."""


def list_named_paths(file: ConfigFile, trees: Sequence[WorkTree]) -> list[str] | None:
    """Return the paths that a configuration refers to, or None if it may refer to any."""
    data = as_mapping(file.data)
    names: list[object] = []
    nodes: list[object] = []
    for fields in (data, *map(as_mapping, as_list(data.get("clusters")))):
        if not _KNOWN_KEYS.issuperset(fields):
            return None
        names += (fields.get("snapshot"), *as_list(fields.get("paths")))
        nodes += as_list(fields.get("nodes"))
    names += (as_mapping(node).get(_KUBELET_KEY) for node in nodes)
    profiles = _resolve_paths(filter(is_profile_file, nodes), file)
    if any(_KUBELET_KEY in (read_text(tree, path) or "") for tree in trees for path in profiles):
        return None
    return [*profiles, *_resolve_paths(names, file)]


def _resolve_paths(names: Iterable[object], file: ConfigFile) -> list[str]:
    paths = (posixpath.join(file.directory, name) for name in names if isinstance(name, str))
    return list(map(posixpath.normpath, paths))


def is_profile_file(node: object) -> bool:
    """Return whether a node profile is given as a file, which can name another file."""
    return isinstance(node, str) and node.endswith(MANIFEST_SUFFIXES)
