"""The submodules whose commit a change edits, and that something deploys.

Git stores only the commit id of a submodule, so its files cannot be compared. A submodule is often
not even checked out, so the paths that the project names decide whether the submodule matters.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from qoslint.core.results.gaps import Gap, GapCause
from qoslint.discovery.targets import TargetStatus
from qoslint.gitops.globs import get_literal_prefix
from qoslint.project.state import ProjectState
from qoslint.renderers.kustomize.references import walk_includes
from qoslint.renderers.records import Overlay
from qoslint.source.files.paths import PathSet, is_under_any, join_path

_GENERATOR_PATH = re.compile(r"""\bpath["']?: *["']?([\w.*][^\s"',}]*)""")


def report_changed_submodules(
    before: Mapping[str, str], after: Mapping[str, str], head: ProjectState
) -> Iterator[Gap]:
    """Yield a gap for each changed submodule in use. The mappings have commits by directory."""
    changed = sorted({path for path, _ in before.items() ^ after.items()})
    used = PathSet.from_paths(_iter_used_paths(head) if changed else ())
    for path in changed:
        is_selected = _has_overlap(head.selector.paths, path)
        is_used = _has_overlap(used, path) or (is_selected and _is_deployed_by_pattern(path, head))
        if is_used:
            message = f"Submodule {path} changed, and its files cannot be compared."
            yield Gap(GapCause.CHANGED_SUBMODULE, f"submodule {path}", message=message)


def _has_overlap(paths: PathSet, directory: str) -> bool:
    return paths.contains(directory) or any(is_under_any([directory], item) for item in paths.paths)


def _iter_used_paths(head: ProjectState) -> Iterator[str]:
    """Yield the files and directories of the targets that the paths and the cluster select."""
    selector, plan = head.selector, head.discovery.plan
    for target in plan.targets:
        if selector.has_route(target.route):
            paths = [*_iter_target_paths(target, head)]
            if selector.paths.contains_any((*target.files, *paths)):
                yield from paths
    yield from filter(selector.paths.contains, head.discovery.read)


def _iter_target_paths(target: TargetStatus, head: ProjectState) -> Iterator[str]:
    yield from (*target.inputs, *target.unread_paths)
    if target.definition is None:
        return
    spec, kustomizations = target.definition.spec, head.discovery.plan.layout.kustomizations
    if isinstance(spec, Overlay) and spec.directory in kustomizations:
        included = walk_includes([spec.directory], kustomizations)
        yield from (path for path in included if path not in kustomizations)
    else:
        yield spec.directory


def _is_deployed_by_pattern(directory: str, head: ProjectState) -> bool:
    """Return whether the configuration or an ApplicationSet may name files that are absent."""
    paths = list(head.config.rendering.cluster_paths)
    for file in head.discovery.files:
        text = head.read_text(file) or ""
        if "ApplicationSet" in text and "generators" in text:
            paths += (
                join_path("", get_literal_prefix(item)) for item in _GENERATOR_PATH.findall(text)
            )
    return _has_overlap(PathSet.from_paths(paths), directory)
