"""The namespace and the release name of workloads, where only a deployment script states them.

Usage and --context describe a real cluster, so they must know both. This module words the setting
that states them, and assumes the namespace if --context leaves no choice.
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple, Protocol

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.assembly.inventory import Inventory
from qoslint.cluster.assembly.scopes import is_namespaced, is_scope_object
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.config.loader import Config
from qoslint.core.fields import as_mapping
from qoslint.core.findings import Notice, NoticeKind
from qoslint.core.grouping import group_by
from qoslint.core.schema import Json
from qoslint.core.text import join_truncated
from qoslint.discovery.inference.variants import DEFAULT_VARIANT
from qoslint.discovery.result import Discovery
from qoslint.project.run_spec import RunSpec
from qoslint.project.selection.selector import Selector
from qoslint.renderers.records import ChartSpec
from qoslint.renderers.target import RenderTarget
from qoslint.source.annotated_yaml import format_flow_value

_DEFAULT = "default"


class LoadedProject(Protocol):
    """What this module reads of `ProjectState`, which gets one of its notices from here."""

    @property
    def config(self) -> Config:
        """The effective configuration."""

    @property
    def discovery(self) -> Discovery:
        """All documents and targets."""

    @property
    def inventory(self) -> Inventory:
        """All objects."""

    @property
    def selector(self) -> Selector:
        """The test of what is selected."""

    @property
    def all_clusters(self) -> Sequence[EvaluatedCluster]:
        """The loaded clusters."""

    @property
    def clusters(self) -> Sequence[EvaluatedCluster]:
        """The selected clusters, each with only its selected objects."""


class Installation(NamedTuple):
    """Workloads that get their namespace together: a release, or the manifests of a cluster."""

    cluster: str
    chart: RenderTarget | None
    workloads: Sequence[EvaluatedWorkload]


class Placement(NamedTuple):
    """Where an installation runs. A field is "" if it needs no setting."""

    installation: Installation
    namespace: str
    release: str = ""


def list_installations(state: LoadedProject) -> Iterator[Installation]:
    """Yield the installations of all clusters whose namespace or release name is only assumed."""
    charts = {(chart.name, chart.route): chart for chart in _list_own_charts(state)}

    def find_chart_key(workload: EvaluatedWorkload) -> object:
        source = workload.workload.object.document.source
        key = source.rendered.target if source.rendered else "", source.route
        return key if key in charts else None

    for cluster in state.all_clusters:
        name = cluster.cluster.name
        groups = group_by(cluster.workloads, find_chart_key)
        if unplaced := [item for item in groups.get(None, ()) if not item.stated_namespace]:
            yield Installation(name, None, unplaced)
        for key, chart in charts.items():
            if key in groups and (chart.assumed_release or chart.namespace is None):
                yield Installation(name, chart, groups[key])


def _list_own_charts(state: LoadedProject) -> list[RenderTarget]:
    """Return the renders of charts that `charts` can configure, because they have no deployer."""
    targets = filter(None, (status.definition for status in state.discovery.plan.targets))
    return [item for item in targets if isinstance(item.spec, ChartSpec) and not item.deployer]


def describe_settings(placements: Sequence[Placement], state: LoadedProject) -> str:
    """Return sentences with the complete settings for placements, ready to paste."""
    config = state.config
    if config.is_release and not any(item.release for item in placements):
        return f"Pass `--release-namespace {placements[0].namespace}`."
    file = config.file.name if config.file else ".qoslint.yaml"
    sentences = []
    new_entries: dict[str, list[Json]] = {}
    for placement in placements:
        chart, name = placement.installation.chart, placement.installation.cluster
        if chart and chart.is_configured and not config.is_release:
            environment = format_flow_value(_build_environments([chart], placement, config))
            sentences.append(
                f"In {file}, change the environment of the chart in {chart.directory or '.'}/ to "
                f"`{environment[1:-1]}`."
            )
        elif chart:
            siblings = [item for item in _list_own_charts(state) if item.file == chart.file]
            home = config.file.directory if config.file else ""
            entry = {
                "path": posixpath.relpath(chart.directory or ".", home or "."),
                "environments": _build_environments(siblings, placement, config),
            }
            new_entries.setdefault("charts", []).append(entry)
        elif any(spec.declared and spec.name == name for spec in config.clusters):
            namespace = format_flow_value(placement.namespace)
            sentences.append(f"In {file}, add `namespace: {namespace}` to cluster {name}.")
        else:
            # An entry is complete unless it says otherwise, which would reject unknown classes.
            cluster = {"name": name, "namespace": placement.namespace, "complete": False}
            new_entries.setdefault("clusters", []).append(cluster)

    for key, entries in new_entries.items():
        if config.file and key in config.file.data:
            sentences += (
                f"In {file}, add `- {format_flow_value(entry)}` to `{key}`." for entry in entries
            )
        else:
            sentences.append(f"Add `{key}: {format_flow_value(entries)}` to {file}.")
    return " ".join(sentences)


def _build_environments(
    renders: Sequence[RenderTarget], placement: Placement, config: Config
) -> dict[str, Json]:
    """Return the `environments` of a `charts` entry that has these renders of one chart."""
    environments: dict[str, Json] = {}
    for render in renders:
        name = render.variant or DEFAULT_VARIANT
        fields = dict(_find_written_environment(render, config) or _describe_values(render))
        if render is placement.installation.chart:
            stated = {"release": placement.release, "namespace": placement.namespace}
            fields.update({key: value for key, value in stated.items() if value})
        environments[name] = fields
    return environments


def _find_written_environment(render: RenderTarget, config: Config) -> Mapping[str, Json]:
    if config.file is None or not render.is_configured:
        return {}
    for field in config.chart_entries.get(render.directory, ()):
        environments = config.file.get_value(field).get("environments", {})
        if render.variant in environments:
            return as_mapping(environments[render.variant])
    return {}


def _describe_values(render: RenderTarget) -> dict[str, Json]:
    assert isinstance(render.spec, ChartSpec)
    files = [format_values_path(layer.file, render.directory) for layer in render.spec.layers]
    return {"values": files} if files else {}


def format_values_path(file: str, chart: str) -> str:
    """Return a values file as `charts` spells it. Both arguments are relative to the root."""
    prefix = posixpath.join(chart, "")
    return file.removeprefix(prefix) if file.startswith(prefix) else f"/{file}"


def _iter_context_objects(state: LoadedProject) -> Iterator[KubeObject]:
    """Yield the LimitRanges and quotas that --context adds."""
    paths = [path for path in state.config.option_context if path != "."]
    for item in state.inventory.iter_under(paths):
        if is_scope_object(item.object) and is_namespaced(item.object.kind):
            yield item.object


def list_context_namespaces(state: LoadedProject) -> list[str]:
    """Return the namespaces of the LimitRanges and quotas that --context adds, sorted."""
    namespaces = set()
    for obj in _iter_context_objects(state):
        if obj.has_stated_namespace:
            namespaces.add(obj.namespace or _DEFAULT)
    return sorted(namespaces)


def find_namespace_to_assume(state: LoadedProject) -> str:
    """Return the only namespace of --context if some workload states none, or else ""."""
    namespaces = list_context_namespaces(state)
    if len(namespaces) != 1 or namespaces == [_DEFAULT]:
        return ""
    return namespaces[0] if _list_unplaced(state) else ""


def _list_unplaced(state: LoadedProject) -> list[Installation]:
    """Return the installations with a workload whose namespace nothing states."""
    unplaced = []
    for installation in list_installations(state):
        spec = state.selector.router.find_spec(installation.cluster)
        is_stated = spec is not None and spec.is_namespace_stated and not installation.chart
        if not is_stated and not all(item.stated_namespace for item in installation.workloads):
            unplaced.append(installation)
    return unplaced


def assume_namespace(run_spec: RunSpec, namespace: str) -> RunSpec:
    """Return the run spec with a namespace for all that states none, in both revisions."""
    config = run_spec.config
    clusters = []
    for spec in config.clusters:
        clusters.append(spec if spec.is_namespace_stated else spec._replace(namespace=namespace))
    message = (
        f"Assuming that workloads without a namespace run in {namespace}, "
        "the only namespace in --context."
    )
    config = config._replace(
        clusters=tuple(clusters),
        rendering=config.rendering._replace(release_namespace=namespace),
        notices=(*config.notices, Notice(message, kind=NoticeKind.HINT)),
    )
    base = run_spec.base and assume_namespace(run_spec.base, namespace)
    return replace(run_spec, config=config, base=base)


def report_unapplied_context(state: LoadedProject) -> Notice | None:
    """Return a notice if --context misses a workload because one of them states no namespace."""
    return _report_unplaced_workload(state) or _report_unplaced_context(state)


def _report_unplaced_context(state: LoadedProject) -> Notice | None:
    """Return a notice if an object of --context has no namespace, and applies to no workload."""
    applied: set[KubeObject] = set()
    namespaces = set()
    for cluster in state.clusters:
        for evaluated in cluster.workloads:
            if evaluated.effective:
                scope = evaluated.effective.namespace_scope
                applied.update(scope.limit_ranges, scope.quotas)
                namespaces.add(evaluated.stated_namespace)
    if not namespaces or "" in namespaces:
        return None
    for obj in _iter_context_objects(state):
        if obj.namespace is None and obj not in applied:
            message = (
                f"{obj.kind} {obj.name} of --context applies to no checked workload, because it "
                f"states no namespace. The workloads are in {join_truncated(sorted(namespaces))}. "
                "Set its `metadata.namespace`."
            )
            return Notice(message, kind=NoticeKind.HINT)
    return None


def _report_unplaced_workload(state: LoadedProject) -> Notice | None:
    """Return a notice if --context has several namespaces, and a selected workload has none."""
    namespaces = list_context_namespaces(state)
    if len(namespaces) < 2 or _DEFAULT in namespaces:
        return None
    selected = {item.workload for cluster in state.clusters for item in cluster.workloads}
    for installation in _list_unplaced(state):
        for item in installation.workloads:
            if item.workload in selected and not item.stated_namespace:
                obj = item.workload.object
                setting = describe_settings([Placement(installation, namespaces[0])], state)
                message = (
                    f"No LimitRange or quota of --context applies to {obj.kind} {obj.name}, "
                    "because it states no namespace. The context has the namespaces "
                    f"{join_truncated(namespaces)}."
                    f" If it runs in {namespaces[0]}: {setting}"
                )
                return Notice(message, kind=NoticeKind.HINT)
    return None
