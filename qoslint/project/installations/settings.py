"""The namespace and the release name of workloads, where only a deployment script states them.

Usage and --context describe a real cluster, so they match only if the configuration states both.
This module finds the workloads that lack them, and describes the setting to add:

    charts: [{path: chart, environments: {prod: {release: books, namespace: finance}}}]
"""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import chain
from typing import NamedTuple

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.membership.router import ClusterRouter
from qoslint.cluster.names import STANDALONE, describe_place, is_users_name
from qoslint.config.corrections import Correction, format_corrections
from qoslint.config.loader import Config
from qoslint.core.fields import Fields, as_mapping
from qoslint.core.grouping import group_by
from qoslint.core.results.gaps import GapCause
from qoslint.core.schema import Json
from qoslint.discovery.inference.variants import DEFAULT_VARIANT
from qoslint.discovery.layout import CHART_FILE
from qoslint.discovery.result import Discovery
from qoslint.discovery.targets import TargetStatus
from qoslint.project.installations.chart_entries import (
    GuessedRelease,
    build_entries,
    describe_guesses,
    format_values_path,
    guess_releases,
)
from qoslint.renderers.records import ChartSpec
from qoslint.renderers.target import RenderResult, RenderTarget
from qoslint.source.document import Route
from qoslint.source.edit.annotated_yaml import format_flow_value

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

    @property
    def has_new_release(self) -> bool:
        """Whether the release name differs from the one that the chart is rendered with."""
        chart = self.installation.chart
        return chart is not None and self.release not in ("", chart.assumed_release)

    @property
    def needs_entry(self) -> bool:
        """Whether it is for a chart that `charts` does not list yet."""
        chart = self.installation.chart
        return chart is not None and chart.is_standalone_chart


class Layering(NamedTuple):
    """Two values files of a chart that a script may pass together. Paths are from the root."""

    chart: str
    lower: str
    upper: str
    reason: str
    """A clause that says why an edit of one of them is held back."""


@dataclass(frozen=True)
class Installations:
    """The installations of a run whose namespace or release name is only assumed."""

    config: Config
    discovery: Discovery
    clusters: Sequence[EvaluatedCluster]
    router: ClusterRouter
    render_trial: Callable[[RenderTarget], RenderResult]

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
            # A chart that several clusters share may not get their `namespace`.
            if spec and spec.is_namespace_stated and not installation.chart:
                continue
            if not all(item.stated_namespace for item in installation.workloads):
                found.append(installation)
        return found

    def describe_settings(self, settings: Sequence[InstallationSetting]) -> str:
        """Return sentences with the complete configuration for the settings, ready to paste."""
        config = self.config
        if config.is_release and not any(item.has_new_release for item in settings):
            return f"Pass `--release-namespace {settings[0].namespace}`."
        sentences, clusters = [], []
        charts: dict[str, list[GuessedRelease]] = {}
        for setting in settings:
            chart, name = setting.installation.chart, setting.installation.cluster
            if chart and chart.is_configured and not config.is_release:
                sentences.append(self._describe_environment(chart, setting))
            elif chart:
                releases = charts.get(chart.directory) or self.list_releases(chart.directory)
                charts[chart.directory] = [
                    _apply_setting(item, chart, setting) for item in releases
                ]
            elif any(spec.declared and spec.name == name for spec in config.clusters):
                namespace = format_flow_value(setting.namespace)
                sentences.append(
                    f"In {self._file}, add `namespace: {namespace}` to cluster {name}."
                )
            else:
                clusters.append({"name": name, "namespace": setting.namespace})
        sentences += self._describe_charts(charts)
        sentences += self._describe_entries("clusters", clusters)
        for name in (item.installation.cluster for item in settings if not item.installation.chart):
            if not is_users_name(name):
                sentences.append(f"In that setting, `{name}` means {describe_place(name)}.")
        return " ".join(dict.fromkeys(sentences))

    def describe_chart(self, chart: str) -> str:
        """Return sentences with the `charts` entries of the unlisted chart in a directory."""
        return " ".join(self._describe_charts({chart: self.list_releases(chart)}))

    def describe_cluster_releases(self, chart: str) -> str:
        """Return sentences with the `charts` entries that give each cluster its own release."""
        if chart in self.config.rendering.charts:
            return "Under `charts`, give the chart one environment named after each cluster."
        releases: list[GuessedRelease] = []
        for release in self.list_releases(chart):
            variant = "" if release.environment == DEFAULT_VARIANT else release.environment
            specs = self.router.list_specs(Route(posixpath.join(chart, CHART_FILE), variant))
            names = [spec.name for spec in specs if spec.declared] or [release.environment]
            releases += (replace(release, environment=name) for name in names)
        return " ".join(self._describe_charts({chart: releases}))

    def describe_layerings(
        self, layerings: Iterable[Layering], printed: Container[str] = ()
    ) -> str:
        """Return sentences with the `charts` entries that say which values files go together.

        Where the names suggest no file below an upper one, the entries have that of its layering.
        The charts in `printed` get no entries, because another remedy has them.
        """
        sentences = []
        charts: dict[str, list[GuessedRelease]] = {}
        for chart, own in group_by(layerings, lambda item: item.chart).items():
            if chart in printed:
                sentences.append(
                    "Run this check with -v and without --fix to see what to write under `charts` "
                    f"for {chart or '.'}/. List each environment's values files there, in the "
                    "order that you pass them to Helm."
                )
                continue
            lower_files = {item.upper: item.lower for item in reversed(own)}
            charts[chart] = []
            for release in self.list_releases(chart):
                if release.files and release.files[-1] in lower_files and not release.lower_files:
                    release = replace(release, lower_files=(lower_files[release.files[-1]],))
                charts[chart].append(release)
        sentences += self._describe_charts(charts)
        if not sentences:
            return ""
        return " ".join(["qoslint needs to know which values files go together.", *sentences])

    def build_entries_for_files(self, chart: str, files: Container[str]) -> list[Json]:
        """Return the entries for the working renders that end with one of the values files."""
        releases = []
        for release in self.list_releases(chart):
            if release.files and release.files[-1] in files and not release.has_failed:
                releases.append(release)
        return build_entries(chart, releases, self._home)

    def build_pairing_setting(self, chart: str) -> Fields:
        """Return a configuration that gives a chart the files that may be for another one too."""
        files = self.discovery.values_files[chart]
        releases = guess_releases(self._list_renders(chart), files, self._incomplete_renders)
        return {"charts": build_entries(chart, releases, self._home)}

    def list_releases(self, chart: str) -> list[GuessedRelease]:
        """Return the releases that stand for the renders of the chart in a directory."""
        files = [file for file in self.discovery.values_files.get(chart, ()) if file.is_certain]
        return guess_releases(self._list_renders(chart), files, self._incomplete_renders)

    def describe_split(self, cluster: str, parts: Mapping[str, Sequence[str]]) -> str:
        """Return a sentence with the configuration that divides a cluster, given the new paths."""
        config = self.config
        file, home = self._file, self._home
        entries: list[Json] = []
        for name, paths in parts.items():
            relative = [posixpath.relpath(path, home or ".") for path in paths]
            entries.append({"name": name, "paths": relative, "complete": False})
        # If every entry has `paths`, nothing else is checked.
        kept = [spec for spec in config.clusters if spec.declared and spec.name != cluster]
        if not config.clusters[-1].declared and all(spec.paths for spec in kept):
            entries.append({"name": STANDALONE})
        if any(spec.declared and spec.name == cluster for spec in config.clusters):
            return (
                f"In {file}, replace the cluster {cluster} with the entries "
                f"`{format_flow_value(entries)}`, and copy its other settings and shared paths "
                "to them."
            )
        has_clusters = config.file is not None and "clusters" in config.file.data
        edit = format_corrections([Correction("clusters", entries, extends=has_clusters)], file)
        return f"{edit[0].upper()}{edit[1:]}."

    @cached_property
    def _standalone_charts(self) -> list[RenderTarget]:
        """The renders of charts that `charts` can configure, because they have no deployer."""
        targets = filter(None, (status.definition for status in self.discovery.plan.targets))
        return [item for item in targets if isinstance(item.spec, ChartSpec) and not item.deployer]

    @property
    def _file(self) -> str:
        return self.config.file.name if self.config.file else _FILE

    @property
    def _home(self) -> str:
        return self.config.file.directory if self.config.file else ""

    @cached_property
    def _incomplete_renders(self) -> set[str]:
        sources = (item.source for item in self.discovery.invalid if item.layering_help)
        return {source.rendered.target for source in sources if source.rendered}

    def _list_renders(self, chart: str) -> list[TargetStatus]:
        """Return the renders of a chart, each with its outcome even if it is not selected."""
        names = {item.name for item in self._standalone_charts if item.directory == chart}
        renders = []
        for status in self.discovery.plan.targets:
            target = status.definition
            if not (target and target.name in names and isinstance(target.spec, ChartSpec)):
                continue
            if status.is_skipped:
                result = self.render_trial(target)
                reason = GapCause.RENDER_FAILED if result.errors else None
                status = status._replace(reason=reason, missing_values=result.missing_values)
            renders.append(status)
        return renders

    def _describe_charts(self, charts: Mapping[str, Sequence[GuessedRelease]]) -> Iterator[str]:
        entries = []
        for chart, releases in charts.items():
            entries += build_entries(chart, releases, self._home)
        yield from self._describe_entries("charts", entries)
        if not self.config.is_release:  # The user has named these values files.
            yield from describe_guesses(list(chain(*charts.values())))

    def _describe_entries(self, key: str, entries: Sequence[Json]) -> Iterator[str]:
        if self.config.file and key in self.config.file.data:
            for entry in entries:
                yield f"In {self._file}, add `- {format_flow_value(entry)}` to `{key}`."
        elif entries:
            yield f"Add `{key}: {format_flow_value(entries)}` to {self._file}."

    def _describe_environment(self, chart: RenderTarget, setting: InstallationSetting) -> str:
        """Return a sentence that adds a setting to a release that `charts` already lists."""
        values = [format_values_path(file, chart.directory) for file in _list_layers(chart)]
        fields: dict[str, Json] = {"values": values} if values else {}
        file, place = self.config.file, self._file
        releases = self.config.rendering.charts.get(chart.directory, ())
        declarations = self.config.chart_fields.get(chart.directory, ())
        for release, field in zip(releases, declarations, strict=False):
            if file and release.name_target(chart.directory) == chart.name:
                fields = dict(as_mapping(file.get_value(field))) or fields
                place = f"{file.name}:{file.find_line(field)}"
        if setting.has_new_release:
            fields["release"] = setting.release
        if setting.namespace:
            fields["namespace"] = setting.namespace
        environment = format_flow_value({chart.variant: fields})
        return (
            f"In {place}, change the environment of the chart in {chart.directory or '.'}/ "
            f"to `{environment[1:-1]}`."
        )


def _apply_setting(
    release: GuessedRelease, chart: RenderTarget, setting: InstallationSetting
) -> GuessedRelease:
    """Return a release with the setting if it is the render `chart`, or else unchanged."""
    if release.files != _list_layers(chart):
        return release
    needs_name = setting.has_new_release or release.guessed_name
    name = setting.release if needs_name else ""
    return replace(release, release=name, namespace=setting.namespace)


def _list_layers(render: RenderTarget) -> tuple[str, ...]:
    assert isinstance(render.spec, ChartSpec)
    return tuple(layer.file for layer in render.spec.layers)
