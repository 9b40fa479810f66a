"""Cluster definitions from the configuration, and the kinds that they read."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from types import MappingProxyType
from typing import NamedTuple

from qoslint.cluster.expectations import ConfiguredExpectations
from qoslint.cluster.manifests.kinds import KindRegistry
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.manifests.records import Records
from qoslint.cluster.mutation.injectors import VALUES_KEY, Injector, SizeSource
from qoslint.cluster.mutation.mutations import MutatorOverride
from qoslint.cluster.mutation.policies import POLICY_KINDS
from qoslint.cluster.nodes.kubelet_sources import NODE_KINDS
from qoslint.cluster.nodes.profile import NodeProfile
from qoslint.gitops.objects import DEPLOYING_KINDS
from qoslint.remote.context import ExternalContext
from qoslint.renderers.parsing import KindFilter
from qoslint.renderers.summary import GITOPS_KEYWORDS

PRIORITY_KEYWORD = "priorityClassName"
EXPECTATION_KEYWORD = "qoslint.dev/expect-"


class UnnamedSnapshot(NamedTuple):
    """What to take back if a snapshot that names no cluster may be of another one."""

    nodes: frozenset[str]
    """The names of the node profiles that come from it."""
    complete: bool
    """`ClusterSpec.complete` without it."""
    is_namespace_trusted: bool
    """`ClusterSpec.is_namespace_trusted` without it."""


class ClusterSpec(NamedTuple):
    """The definition of a cluster, before objects are assigned to it.

    `paths` are files and directories relative to the config root. Objects under `context` affect
    admission but are not checked. `charts` are the directories, inside or outside `paths`, of
    charts that have an environment named after the cluster; only that environment belongs to it.

    A declared spec without `paths` configures a detected cluster. An undeclared one only gives
    it a snapshot. The last spec, if undeclared, holds the defaults of all other detected clusters.
    `complete` is False if the real cluster may have more objects than the repository.
    """

    name: str = "default"
    paths: tuple[str, ...] = (".",)
    context: tuple[str, ...] = ()
    kubernetes: str = "1.36"
    is_version_stated: bool = False
    """Whether `kubernetes` comes from the configuration, an option or the cluster's snapshot."""
    feature_gates: Mapping[str, bool] = MappingProxyType({})
    complete: bool = True
    namespace: str = "default"
    is_namespace_stated: bool = False
    is_namespace_trusted: bool = False
    """Whether `namespace` is certain, even if the cluster is not `complete`."""
    nodes: tuple[NodeProfile, ...] = ()
    injectors: tuple[Injector, ...] = ()
    mutators: Mapping[str, MutatorOverride] = MappingProxyType({})
    declared: bool = True
    expectations: tuple[ConfiguredExpectations, ...] = ()
    charts: tuple[str, ...] = ()
    destination: str = ""
    """The detected name or server URL of the cluster, if it differs from `name`."""
    autopilot: bool = False
    snapshot: str = ""
    """The name of the cluster's snapshot file, if it has one."""
    snapshot_objects: tuple[KubeObject, ...] = ()
    """The objects of the live cluster. They are context, unless Git defines them."""
    records: Records | None = None
    pools: frozenset[str] = frozenset()
    """The names of the node pools that the snapshot records."""
    unnamed_snapshot: UnnamedSnapshot | None = None
    """Set if nothing says that the snapshot is of this cluster."""
    external_context: tuple[ExternalContext, ...] = ()
    """The entries of `context` that are outside the project."""

    def drop_unnamed_snapshot(self) -> ClusterSpec:
        """Return the cluster without the policies and nodes that may be another cluster's."""
        if (unnamed := self.unnamed_snapshot) is None:
            return self
        nodes = tuple(node for node in self.nodes if node.name not in unnamed.nodes)
        return self._replace(
            nodes=nodes,
            complete=unnamed.complete,
            is_namespace_trusted=unnamed.is_namespace_trusted,
            snapshot_objects=(),
        )

    def add_external_context(self, entries: Sequence[ExternalContext]) -> ClusterSpec:
        """Return the cluster with further context from outside the project."""
        return self._replace(
            context=(*self.context, *(entry.name for entry in entries)),
            external_context=(*self.external_context, *entries),
        )

    @property
    def required_paths(self) -> tuple[str, ...]:
        """The paths that the configuration names, which may be outside its directory."""
        return (*self.paths, *self.charts, *self.context) if self.declared else self.context


def build_kind_filter(kinds: KindRegistry, clusters: Sequence[ClusterSpec]) -> KindFilter:
    """Return the kinds that a run reads.

    In addition to `kinds`, they include GitOps objects, mutating policies and the size sources of
    injectors, so that a source without sizes can be distinguished from a missing one.
    """
    names = kinds.names | NODE_KINDS
    keywords = kinds.lookup_keywords | {*GITOPS_KEYWORDS, PRIORITY_KEYWORD, EXPECTATION_KEYWORD}
    known = names | DEPLOYING_KINDS | list_mutator_kinds(clusters)
    data_keys = kinds.data_keys
    for source in list_size_sources(clusters):
        if source.config_map:
            keywords, data_keys = keywords | {source.config_map}, data_keys | {VALUES_KEY}
        elif source.chart:
            keywords |= {source.kind}
    return KindFilter(names, known, keywords, data_keys, kinds.data_lookups)


def list_context_kinds(kinds: KindRegistry, clusters: Iterable[ClusterSpec]) -> frozenset[str]:
    """Return the kinds that can affect other pods if they are under `context`."""
    # No rule reads a budget under `context`, and a Service is rarely the workload of Knative.
    return (kinds.names | list_mutator_kinds(clusters)) - {"PodDisruptionBudget", "Service"}


def list_size_sources(clusters: Iterable[ClusterSpec]) -> list[SizeSource]:
    """Return all that can size the containers of the configured injectors."""
    injectors = (injector for spec in clusters for injector in spec.injectors)
    return [source for injector in injectors for source in injector.size_sources]


def list_mutator_kinds(clusters: Iterable[ClusterSpec]) -> frozenset[str]:
    """Return the kinds of policies, and of the objects that size injected containers."""
    size_kinds = {source.kind for source in list_size_sources(clusters) if not source.config_map}
    return frozenset(kind for _, kind in POLICY_KINDS) | size_kinds
