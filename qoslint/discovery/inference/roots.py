"""The clusters that root Applications are applied to.

`in-cluster` means "wherever the root Application is", and Git does not record where that is. All
roots share one cluster, unless they are in `clusters/NAME` or would conflict in one cluster:

    sites/eu/root.yaml, sites/us/root.yaml    two clusters if both define Application `root`
    root-dev.yaml, root-prod.yaml             two clusters, unless each has its own namespaces
"""

from __future__ import annotations

import posixpath
import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple, TypeAlias

from qoslint.discovery.inference.values_names import SITE_NAMES
from qoslint.discovery.inference.variants import SHARED_NAMES, VariantIndex
from qoslint.renderers.records import ChartSpec
from qoslint.renderers.target import RenderTarget, UnresolvedTarget
from qoslint.source.document import Route
from qoslint.source.files.paths import iter_parents

Target: TypeAlias = RenderTarget | UnresolvedTarget
Entries: TypeAlias = Mapping[Route, Sequence[Target]]
"""The targets that each entry point deploys, directly or through other targets."""

CLUSTER_DIRECTORY = re.compile(r"(?:.*/)?clusters/(?:overlays/|envs/)?([^/]+)")
_ARGO_NAMESPACES = frozenset({"argocd", "argo-cd", "openshift-gitops"})


class ClusterEvidence(NamedTuple):
    """How a cluster or variant was found."""

    text: str = ""
    origin: str = ""
    """A short form of `text`, for the report. Empty for a variant, whose paths say more."""
    label: str = ""
    """Set if nothing names the cluster: what tells it from other clusters in a report."""

    @classmethod
    def from_entry_point(cls, tool: str, path: str, label: str = "") -> ClusterEvidence:
        """Return the evidence for the cluster that an entry point of Argo CD or Flux is in."""
        return cls(f"{tool} entry point {path}", f"{path} ({tool})", label)


class GraphCluster(NamedTuple):
    """A cluster, with the evidence for its detection."""

    name: str
    evidence: ClusterEvidence
    is_guessed: bool


def name_separate_roots(entries: Entries) -> dict[Route, str]:
    """Return a cluster name for each entry point under `clusters`, with a variant or a rival."""
    paths = _find_rival_paths(entries)
    for entry in entries:
        if match := CLUSTER_DIRECTORY.match(posixpath.dirname(entry.file)):
            paths.add(match[0])
    names = {}
    for entry in entries:
        own_paths = (posixpath.splitext(entry.file)[0], *iter_parents(entry.file))
        parts = [posixpath.basename(path) for path in reversed(own_paths) if path in paths]
        parts = [part for part in (*parts, entry.variant) if part and part not in SHARED_NAMES]
        if entry.variant in SITE_NAMES:
            parts.append(entry.variant)
        if parts:
            names[entry] = "/".join(parts)
    return names


def name_environment_roots(entries: Entries, variants: VariantIndex, hub: str) -> dict[Route, str]:
    """Return the variant of each entry point, or nothing if the variants can share `hub`."""
    names = {}
    namespaces: dict[str, set[str]] = defaultdict(set)
    for entry, targets in entries.items():
        local = [target for target in targets if target.destination in ("", hub)]
        if local and (variant := variants.find(entry)):
            names[entry] = variant
            stated = {target.namespace for target in local if isinstance(target, RenderTarget)}
            namespaces[variant].update(filter(None, stated - _ARGO_NAMESPACES))
    users = Counter(name for group in namespaces.values() for name in group)
    has_own_namespaces = all(namespaces.values()) and all(count == 1 for count in users.values())
    return {} if len(namespaces) < 2 or has_own_namespaces else names


def _find_rival_paths(entries: Entries) -> set[str]:
    """Return the sibling directories and file stems that define one Argo CD object differently."""
    # Definitions are siblings if their paths are equal but for one segment.
    siblings: dict[tuple[object, ...], dict[str, str]] = defaultdict(dict)
    for entry, targets in entries.items():
        segments = posixpath.splitext(entry.file)[0].split("/")
        for name, source in _iter_definitions(targets):
            for index, segment in enumerate(segments):
                key = (name, index, *segments[:index], *segments[index + 1 :])
                is_overlay = index > 0 and segments[index - 1] == "overlays"
                siblings[key]["/".join(segments[: index + 1])] = segment if is_overlay else source
    rivals: set[str] = set()
    for by_path in siblings.values():
        if len(set(by_path.values())) > 1:
            rivals.update(by_path)
    return rivals


def _iter_definitions(targets: Sequence[Target]) -> Iterator[tuple[str, str]]:
    """Yield the name and a summary of each local Application, and of each ApplicationSet."""
    generated = defaultdict(set)
    for target in targets:
        if not target.destination:
            yield target.name, _summarize_source(target)
            if target.deployer == "ApplicationSet":
                generated[f"ApplicationSet {target.deployer_name}"].add(target.name)
    for name, applications in generated.items():
        yield name, repr(sorted(applications))


def _summarize_source(target: Target) -> str:
    if isinstance(target, UnresolvedTarget):
        layers = target.release.layers
    elif isinstance(target.spec, ChartSpec):
        layers = target.spec.layers
    else:
        return target.directory
    return repr((target.directory, [hash(layer.text) for layer in layers]))
