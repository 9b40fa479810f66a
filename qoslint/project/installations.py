"""The namespace and the release name of workloads, where only a deployment script states them.

Usage and --context describe a real cluster, so they match only if the configuration states both.
This module finds the workloads that lack them, and describes the setting to add:

    charts: [{path: chart, environments: {prod: {release: books, namespace: finance}}}]
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.assembly.assignment import ClusterRouter
from qoslint.cluster.assembly.names import STANDALONE, describe_place, is_users_name
from qoslint.config.loader import Config
from qoslint.core.fields import as_mapping
from qoslint.core.grouping import group_by
from qoslint.core.schema import Json
from qoslint.discovery.inference.variants import DEFAULT_VARIANT
from qoslint.discovery.result import Discovery
from qoslint.renderers.records import ChartSpec
from qoslint.renderers.target import RenderTarget
from qoslint.source.annotated_yaml import format_flow_value

_FILE = ".qoslint.yaml"


class Installation(NamedTuple):
    """Workloads that get their namespace together: a release, or the manifests of a cluster."""

    cluster: str
    chart: RenderTarget | None
    workloads: Sequence[EvaluatedWorkload]


class InstallationSetting(NamedTuple):
    """What the configuration should state about an installation. An unneeded field is ""."""

    installation: Installation
    namespace: str
    release: str = ""


@dataclass(frozen=True)
class Installations:
    """The installations of a run whose namespace or release name is only assumed."""

    config: Config
    discovery: Discovery
    clusters: Sequence[EvaluatedCluster]
    router: ClusterRouter

    def __iter__(self) -> Iterator[Installation]:
        """Yield the installations of all loaded clusters."""
        charts = {(chart.name, chart.route): chart for chart in self._standalone_charts}

        def find_chart_key(workload: EvaluatedWorkload) -> object:
            source = workload.workload.object.document.source
            key = source.rendered.target if source.rendered else "", source.route
            return key if key in charts else None

        for cluster in self.clusters:
            name = cluster.cluster.name
            groups = group_by(cluster.workloads, find_chart_key)
            if manifests := [item for item in groups.get(None, ()) if not item.stated_namespace]:
                yield Installation(name, None, manifests)
            for key, chart in charts.items():
                if key in groups and (chart.assumed_release or chart.namespace is None):
                    yield Installation(name, chart, groups[key])

    def list_without_namespace(self) -> list[Installation]:
        """Return the installations with a workload whose namespace nothing states."""
        found = []
        for installation in self:
            spec = self.router.find_spec(installation.cluster)
            # A cluster's `namespace` is for its manifests, and not for the release of a chart.
            if spec and spec.is_namespace_stated and not installation.chart:
                continue
            if not all(item.stated_namespace for item in installation.workloads):
                found.append(installation)
        return found

    def describe_settings(self, settings: Sequence[InstallationSetting]) -> str:
        """Return sentences with the complete configuration for the settings, ready to paste."""
        config = self.config
        if config.is_release and not any(item.release for item in settings):
            return f"Pass `--release-namespace {settings[0].namespace}`."
        file = config.file.name if config.file else _FILE
        sentences = []
        new_entries: dict[str, list[Json]] = {}
        for setting in settings:
            chart, name = setting.installation.chart, setting.installation.cluster
            if chart and chart.is_configured and not config.is_release:
                environment = format_flow_value(self._build_environments([chart], [setting]))
                sentences.append(
                    f"In {file}, change the environment of the chart in {chart.directory or '.'}/ "
                    f"to `{environment[1:-1]}`."
                )
            elif chart:
                entry = self._build_chart_entry(chart, settings)
                if entry not in new_entries.setdefault("charts", []):
                    new_entries["charts"].append(entry)
            elif any(spec.declared and spec.name == name for spec in config.clusters):
                namespace = format_flow_value(setting.namespace)
                sentences.append(f"In {file}, add `namespace: {namespace}` to cluster {name}.")
            else:
                # An entry is complete unless it says otherwise, which would reject unknown classes.
                cluster = {"name": name, "namespace": setting.namespace, "complete": False}
                new_entries.setdefault("clusters", []).append(cluster)
        for key, entries in new_entries.items():
            if config.file and key in config.file.data:
                for entry in entries:
                    sentences.append(f"In {file}, add `- {format_flow_value(entry)}` to `{key}`.")
            else:
                sentences.append(f"Add `{key}: {format_flow_value(entries)}` to {file}.")
        for name in (item.installation.cluster for item in settings if not item.installation.chart):
            if not is_users_name(name):
                sentences.append(f"In that setting, `{name}` means {describe_place(name)}.")
        return " ".join(dict.fromkeys(sentences))

    def describe_layering(self, chart: RenderTarget, other: str) -> str:
        """Return a clause with the `charts` entry that says which values files go together.

        If the names suggest no file below the values of `chart`, the entry has the file `other`.
        """
        entry = self._build_chart_entry(chart, ())
        values = entry["environments"][chart.variant]["values"]
        if len(values) == len(_list_layers(chart)):
            values.insert(-1, format_values_path(other, chart.directory))
        config = self.config.file
        addition = f"`charts: {format_flow_value([entry])}` to {config.name if config else _FILE}"
        if config and "charts" in config.data:
            addition = f"`- {format_flow_value(entry)}` to `charts` in {config.name}"
        return (
            f"to say which files go together, add {addition}, and under {chart.variant} keep only "
            "the files that you pass to Helm for that environment"
        )

    def describe_split(self, cluster: str, parts: Mapping[str, Sequence[str]]) -> str:
        """Return a sentence with the configuration that divides a cluster, given the new paths."""
        config = self.config
        file, home = (config.file.name, config.file.directory) if config.file else (_FILE, "")
        entries: list[Json] = []
        for name, paths in parts.items():
            relative = [posixpath.relpath(path, home or ".") for path in paths]
            entries.append({"name": name, "paths": relative, "complete": False})
        # If every entry has `paths`, nothing else is checked.
        kept = [spec for spec in config.clusters if spec.declared and spec.name != cluster]
        if not config.clusters[-1].declared and all(spec.paths for spec in kept):
            entries.append({"name": STANDALONE})
        listed = format_flow_value(entries)
        if any(spec.declared and spec.name == cluster for spec in config.clusters):
            return (
                f"In {file}, replace the cluster {cluster} with the entries `{listed}`, "
                "and copy its other settings and shared paths to them."
            )
        if config.file and "clusters" in config.file.data:
            return f"In {file}, add the entries `{listed}` to `clusters`."
        return f"Add `clusters: {listed}` to {file}."

    @cached_property
    def _standalone_charts(self) -> list[RenderTarget]:
        """The renders of charts that `charts` can configure, because they have no deployer."""
        targets = filter(None, (status.definition for status in self.discovery.plan.targets))
        return [item for item in targets if isinstance(item.spec, ChartSpec) and not item.deployer]

    def _build_chart_entry(
        self, chart: RenderTarget, settings: Sequence[InstallationSetting]
    ) -> Json:
        """Return an entry of `charts`. It replaces the guessed environments, so it has them all."""
        siblings = [item for item in self._standalone_charts if item.file == chart.file]
        home = self.config.file.directory if self.config.file else ""
        return {
            "path": posixpath.relpath(chart.directory or ".", home or "."),
            "environments": self._build_environments(siblings, settings),
        }

    def _build_environments(
        self, renders: Sequence[RenderTarget], settings: Sequence[InstallationSetting]
    ) -> dict[str, Json]:
        """Return the `environments` of a `charts` entry that has these renders of one chart."""
        environments: dict[str, Json] = {}
        for name, own in group_by(renders, lambda item: item.variant or DEFAULT_VARIANT).items():
            fields = dict(self._find_written_environment(own[0]) or self._describe_values(own))
            for setting in settings:
                if any(render is setting.installation.chart for render in own):
                    stated = {"release": setting.release, "namespace": setting.namespace}
                    fields.update({key: value for key, value in stated.items() if value})
            environments[name] = fields
        return environments

    def _describe_values(self, renders: Sequence[RenderTarget]) -> dict[str, Json]:
        """List the values files of one environment. Several may be named after it."""
        from qoslint.discovery.inference.values_files import add_likely_layers

        chart, files = renders[0].directory, []
        guessed = self.discovery.values_files.get(chart, ())
        for render in renders:
            files += add_likely_layers(_list_layers(render), guessed)
        values = [format_values_path(file, chart) for file in dict.fromkeys(files)]
        return {"values": values} if values else {}

    def _find_written_environment(self, render: RenderTarget) -> Mapping[str, Json]:
        file = self.config.file
        if file is None or not render.is_configured:
            return {}
        for field in self.config.chart_entries.get(render.directory, ()):
            environments = file.get_value(field).get("environments", {})
            if render.variant in environments:
                return as_mapping(environments[render.variant])
        return {}


def _list_layers(render: RenderTarget) -> list[str]:
    assert isinstance(render.spec, ChartSpec)
    return [layer.file for layer in render.spec.layers]


def format_values_path(file: str, chart: str) -> str:
    """Return a values file as `charts` spells it. Both arguments are relative to the root."""
    prefix = posixpath.join(chart, "")
    return file.removeprefix(prefix) if file.startswith(prefix) else f"/{file}"
