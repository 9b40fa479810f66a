"""The entry points that would deploy the directory of a Flux bootstrap a second time."""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Iterable, Sequence

from qoslint.discovery.inference.flux_clusters import is_bootstrap
from qoslint.gitops.objects import TargetResolution
from qoslint.renderers.target import RenderResult, RenderTarget
from qoslint.source.files.paths import is_under_any
from qoslint.source.files.worktree import KUSTOMIZATION_FILE_NAMES
from qoslint.source.path_roles import SAMPLE_ROLES, find_directory_role


def drop_archived_bootstraps(resolutions: Sequence[TargetResolution]) -> list[TargetResolution]:
    """Drop each archived copy of a bootstrap, if another bootstrap syncs the same directory."""
    targets = (item for item in resolutions if isinstance(item, RenderTarget))
    bootstraps = list(filter(is_bootstrap, targets))
    synced = {item.directory for item in bootstraps if not _is_archived(item)}
    copies = {id(item) for item in bootstraps if _is_archived(item) and item.directory in synced}
    return [item for item in resolutions if id(item) not in copies]


def drop_bootstrapped_roots(
    results: Sequence[RenderResult], cluster_paths: Iterable[str]
) -> list[RenderResult]:
    """Drop the results whose entry point is the kustomization that a Flux bootstrap syncs.

    Suppose that east/flux-system/ syncs east/, but east/kustomization.yaml omits flux-system.
    That kustomization then looks like a second entry point. If it also has a Kustomization that
    syncs east/, it would keep declaring its targets after the bootstrap has covered it.

    It stays an entry point if `cluster_paths` name that very file, or its cluster would be empty.
    """
    synced: set[str] = set()
    for result in filter(_is_unlisted_bootstrap, results):
        target = result.target
        files = {posixpath.join(target.directory, name) for name in KUSTOMIZATION_FILE_NAMES}
        synced.update(files - {target.file})
    synced.difference_update(cluster_paths)
    return [result for result in results if result.target.file not in synced]


def find_replaced_kustomizations(
    results: Iterable[RenderResult], list_controllers: Callable[[str], Iterable[str]]
) -> set[str]:
    """Return each kustomization in `flux-system/` whose place the synced build takes.

    Suppose that east/kustomization.yaml lists the files of east/flux-system/ one by one. Flux then
    runs its controllers as that build has them, and never applies the kustomization beside them.

    `list_controllers` gives the files with workloads that the kustomization in a file lists.
    """
    replaced = set()
    for result in results:
        target, inputs = result.target, result.inputs
        directory = posixpath.basename(posixpath.dirname(target.file))
        if result.errors or directory != "flux-system" or not is_bootstrap(target):
            continue
        is_bypassed = target.declared_at.file in inputs and target.file not in inputs
        if is_bypassed and any(file in inputs for file in list_controllers(target.file)):
            replaced.add(target.file)
    return replaced


def _is_unlisted_bootstrap(result: RenderResult) -> bool:
    """Return whether a bootstrap is in the directory that it syncs, but not in its build."""
    target = result.target
    if result.errors or not is_bootstrap(target):
        return False
    if not is_under_any([target.directory], target.file) or target.file in result.inputs:
        return False
    # An archived copy is left out as unused, so it must not replace the real entry point.
    return not _is_archived(target)


def _is_archived(bootstrap: RenderTarget) -> bool:
    """Return whether a bootstrap is in a directory such as `archive`, within the one it syncs."""
    inner_path = posixpath.relpath(bootstrap.file, bootstrap.directory or ".")
    if inner_path.startswith("../"):
        return False
    return find_directory_role(inner_path, SAMPLE_ROLES) is not None
