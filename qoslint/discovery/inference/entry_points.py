"""The choice of the entry points that someone applies, among the files with a deployer.

A file with a deployer that no target reads is either applied by hand, or not at all:

    apps/web/ks.yaml         omitted: the deployed apps/kustomization.yaml does not list it
    clusters/eu/old.yaml     omitted: clusters/eu/kustomization.yaml does not list it
    examples/app.yaml        left out, because of the name `examples`
    apps/docs/app.yaml       active despite `docs`: the path is shaped like apps/web/app.yaml

An omitted file is excluded by what GitOps itself states. A file that is left out rests on a guess,
so the report counts it. The targets of both are still checked, but in no cluster.
"""

from __future__ import annotations

import posixpath
from collections import defaultdict
from collections.abc import Container, Iterable, Mapping, Sequence
from enum import StrEnum
from typing import NamedTuple

from qoslint.discovery.inference.flux_clusters import (
    BOOTSTRAP_NAME,
    find_components,
    find_synced_directory,
    is_bootstrap,
    is_cluster_bootstrap,
)
from qoslint.discovery.inference.roots import CLUSTER_DIRECTORY, Entries, Target
from qoslint.discovery.inference.variants import SHARED_NAMES, VariantIndex
from qoslint.renderers.records import Overlay
from qoslint.renderers.target import RenderTarget, UnresolvedTarget
from qoslint.source.document import Route
from qoslint.source.files.paths import find_enclosing, is_under_any, iter_parents
from qoslint.source.files.worktree import KUSTOMIZATION_FILE_NAMES
from qoslint.source.path_roles import SAMPLE_ROLES, PathRole

_UNUSED_REASON = "it deploys only its own directory, and no cluster refers to it"


class UnusedCause(StrEnum):
    """Why a file with a deployer is applied to no cluster."""

    OMITTED = "omitted"
    """The build of a directory around it does not include it."""
    GUESSED = "guessed"
    """Its name or its place suggests that nobody applies it."""
    NO_CLUSTER = "no-cluster"
    """Nothing shows to which cluster it is applied."""


class UnusedEntry(NamedTuple):
    """The reason why an entry point is not active."""

    cause: UnusedCause
    reason: str = ""
    """If the report counts the file as left out, a clause that follows "because"."""
    directory: str = ""
    """For an omitted file, the directory whose build omits it."""


class EntryPoints(NamedTuple):
    """The active entry points, and the reason for each of the others."""

    active: Entries
    unused: Mapping[Route, UnusedEntry]
    dormant: Entries
    """The omitted files of each cluster that has no Flux Kustomization left. The cluster stays."""
    assumed_builds: frozenset[str]
    """The directories of the clusters without a bootstrap whose kustomization omits a file."""


def select_entry_points(
    entries: Entries,
    parents: Mapping[Route, Sequence[Route]],
    variants: VariantIndex,
    kustomizations: Container[str],
    failed_inputs: Container[str],
) -> EntryPoints:
    """Decide which of the files that no target reads are applied.

    `parents` has, for each file that a failed build would have deployed, the routes of such builds.
    `kustomizations` are the directories with a valid kustomization, and `failed_inputs` are the
    files that any failed build would have read.
    """
    unused: dict[Route, UnusedEntry] = {}

    def list_remaining() -> Entries:
        return {entry: targets for entry, targets in entries.items() if entry not in unused}

    for entry, directory in _find_unlisted_applications(entries, parents).items():
        unused[entry] = UnusedEntry(UnusedCause.OMITTED, directory=directory)
    for entry, directory in _find_omitted_entries(list_remaining()).items():
        unused[entry] = UnusedEntry(UnusedCause.OMITTED, directory=directory)
    for entry, reason in _find_samples(list_remaining(), variants).items():
        unused[entry] = UnusedEntry(UnusedCause.GUESSED, reason)
    for entry in _find_unused_kustomizations(list_remaining(), variants):
        unused[entry] = UnusedEntry(UnusedCause.GUESSED, _UNUSED_REASON)

    omitted = _find_omitted_by_cluster(list_remaining(), kustomizations, failed_inputs)
    for entry, directory in omitted.items():
        unused[entry] = UnusedEntry(UnusedCause.OMITTED, directory=directory)
    active, in_use = list_remaining(), set[str]()
    for entry, targets in active.items():
        if _name_kustomizations(targets):
            in_use.update(iter_parents(entry.file))
    dormant = {entry: entries[entry] for entry in omitted if omitted[entry] not in in_use}
    return EntryPoints(active, unused, dormant, frozenset(omitted.values()))


def _find_samples(entries: Entries, variants: VariantIndex) -> dict[Route, str]:
    """Return the reason to doubt each sample, or nothing if all entry points are samples."""
    roles = {entry: variants.find_sample_role(entry.file, SAMPLE_ROLES) for entry in entries}
    others = [entry.file for entry, role in roles.items() if role is None]
    samples = {}
    for entry, role in roles.items():
        if role and others and not _is_like_siblings(entry.file, role, entries[entry], others):
            samples[entry] = role.reason
    return samples


def _is_like_siblings(
    file: str, role: PathRole, targets: Sequence[Target], others: Iterable[str]
) -> bool:
    """Return whether `docs` in apps/docs/app.yaml is only the name of one of the applications."""
    parent, name = posixpath.split(role.path)
    # A leading dot sets a directory aside, and a sample often names a path that does not exist.
    if name.startswith((".", "_")) or any(map(_has_missing_path, targets)):
        return False
    prefix = posixpath.join(parent, "")
    shape = _describe_shape(file.removeprefix(prefix))
    is_named_alike = any(name in target.deployer_name.split("-") for target in targets)
    for other in others:
        is_sibling = other.startswith(prefix) and other.count("/") == file.count("/")
        if is_sibling and (is_named_alike or _describe_shape(other.removeprefix(prefix)) == shape):
            return True
    return False


def _has_missing_path(target: Target) -> bool:
    return isinstance(target, UnresolvedTarget) and bool(target.missing_paths)


def _describe_shape(path: str) -> str:
    """Return a path without the name of its first directory: `*/*.yaml` for `web/web.yaml`."""
    name, _, rest = path.partition("/")
    return f"*/{rest.replace(name, '*')}"


def _find_unlisted_applications(
    entries: Entries, parents: Mapping[Route, Sequence[Route]]
) -> dict[Route, str]:
    """Map each Application that a self-managed Argo CD leaves out to the directory of that build.

        argocd/kustomization.yaml   lists apps/argocd.yaml and apps/web.yaml
        argocd/apps/argocd.yaml     deploys argocd/
        argocd/apps/old.yaml        omitted: beside a listed Application, but not listed
        argocd/apps/root.yaml       kept: declares other Applications, so is applied by hand

    `parents` has, for each file that a failed build would have deployed, the routes of such builds.
    """
    built: set[str] = set()
    listed = {entry.file for entry in parents}
    for entry, targets in entries.items():
        for target in targets:
            if isinstance(target, UnresolvedTarget):
                file = target.file
            else:
                file = target.declared_at.file
                if isinstance(target.spec, Overlay) and target.directory:
                    built.add(target.directory)
            if file != entry.file:
                listed.add(file)
    listed_directories = set(map(posixpath.dirname, listed))
    failed_roots = {route.file for routes in parents.values() for route in routes}

    unlisted = {}
    for entry, targets in entries.items():
        if posixpath.dirname(entry.file) in listed_directories and entry.file not in failed_roots:
            directory = find_enclosing(entry.file, built)
            if directory is not None and _is_leaf(entry, targets):
                unlisted[entry] = directory
    return unlisted


def _is_leaf(entry: Route, targets: Sequence[Target]) -> bool:
    """Return whether an entry point is one Application that deploys neither itself nor others."""
    if len({target.declared_by for target in targets}) > 1:
        return False
    return all(
        target.deployer == "Application" and not is_under_any([target.directory or "/"], entry.file)
        for target in targets
    )


def _find_omitted_entries(entries: Entries) -> dict[Route, str]:
    """Map each file that a deployed kustomization in a parent directory omits to that directory.

    If the deployed apps/kustomization.yaml listed apps/web/ks.yaml, ks.yaml would be an input of
    the build. So ks.yaml looks like an entry point only because its line is missing.
    """
    deploying_files: dict[str, set[str]] = defaultdict(set)
    for entry, targets in entries.items():
        for target in targets:
            if directory := _find_deciding_overlay(target, entry):
                deploying_files[directory].add(entry.file)

    omitted = {}
    for entry, targets in entries.items():
        if any(target.name == BOOTSTRAP_NAME for target in targets):
            continue
        for parent in iter_parents(entry.file):
            if deploying_files[parent] - {entry.file}:
                omitted[entry] = parent
                break
    return omitted


def _find_deciding_overlay(target: Target, entry: Route) -> str:
    """Return the directory of a kustomization that decides which nested files count, or ""."""
    if not isinstance(target, RenderTarget) or not isinstance(target.spec, Overlay):
        return ""
    if is_under_any([target.directory], entry.file) and not is_bootstrap(target):
        return ""
    return target.directory


def _find_omitted_by_cluster(
    entries: Entries, kustomizations: Container[str], failed_inputs: Container[str]
) -> dict[Route, str]:
    """Map each Flux Kustomization that the kustomization of `clusters/NAME` omits to that path.

    Flux is assumed to sync that directory, unless a bootstrap in Git says what is synced instead.
    Other omitted files may be applied by hand, as a root Application often is.
    """
    directories: dict[Route, str] = {}
    bootstrapped = set()
    for entry, targets in entries.items():
        match = CLUSTER_DIRECTORY.match(posixpath.dirname(entry.file))
        if match and match[0] in kustomizations and match[1] not in SHARED_NAMES:
            directories[entry] = match[0]
            if is_cluster_bootstrap(targets, match[0]):
                bootstrapped.add(match[0])

    omitted = {}
    for entry, directory in directories.items():
        parent, name = posixpath.split(entry.file)
        is_own = parent == directory and name in KUSTOMIZATION_FILE_NAMES
        # A file that the kustomization lists is an entry point only if the build fails.
        is_listed = is_own or entry.file in failed_inputs
        # Otherwise, deleting the Kustomization from a file would deploy the file's other objects.
        has_only_kustomizations = all(item.deployer == "Kustomization" for item in entries[entry])
        if has_only_kustomizations and not (is_listed or directory in bootstrapped):
            omitted[entry] = directory
    return omitted


def _find_unused_kustomizations(entries: Entries, variants: VariantIndex) -> list[Route]:
    """Return each `ks.yaml` that only deploys its own directory, if the clusters are elsewhere.

    Such a file looks like the bootstrap of a cluster. The file is kept only if it is a component,
    declares other Kustomizations too, or is in a sibling directory of a certain cluster.
    """
    synced = {entry: find_synced_directory(targets) for entry, targets in entries.items()}
    roots = {entry for entry, targets in entries.items() if _is_flux_root(entry, targets)}
    if not roots:
        return []
    root_parents = {posixpath.dirname(directory) for root in roots if (directory := synced[root])}
    components = find_components(entries, variants)

    unused = []
    for entry, directory in synced.items():
        if not directory or entry in roots or entry in components:
            continue
        is_alone = len(_name_kustomizations(entries[entry])) == 1
        if is_alone and posixpath.dirname(directory) not in root_parents:
            unused.append(entry)
    return unused


def _is_flux_root(entry: Route, targets: Iterable[Target]) -> bool:
    names = _name_kustomizations(targets)
    return BOOTSTRAP_NAME in names or bool(names and CLUSTER_DIRECTORY.match(entry.file))


def _name_kustomizations(targets: Iterable[Target]) -> set[str]:
    return {target.name for target in targets if target.deployer == "Kustomization"}
