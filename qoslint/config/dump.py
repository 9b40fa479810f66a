"""The effective config as a valid `.qoslint.yaml`, with the origin of each value."""

from __future__ import annotations

import json
import posixpath
from collections.abc import Iterator, Mapping, Sequence
from itertools import zip_longest
from typing import NamedTuple

from qoslint.cluster.spec import ClusterSpec
from qoslint.config.loader import Config
from qoslint.core.escaping import sanitize_text
from qoslint.core.fields import as_mapping
from qoslint.core.grouping import group_by
from qoslint.core.schema import Json
from qoslint.core.span import FieldPath, get_at_path
from qoslint.core.text import join_truncated
from qoslint.remote.context import RemoteContext
from qoslint.renderers.helm.strvals import typed_val
from qoslint.renderers.options import ChartEnvironment
from qoslint.renderers.records import HelmParameter
from qoslint.renderers.target import CommandSpec, RenderTarget
from qoslint.source.edit.annotated_yaml import AnnotatedLine, format_flow_value
from qoslint.source.files.worktree import MANIFEST_SUFFIXES

_DEFAULT = "default"


class _ConfigView(NamedTuple):
    config: Config
    options: Mapping[str, str]
    """The command-line option that sets or extends each config key."""

    def find_declared(self, *paths: FieldPath) -> FieldPath | None:
        """Return the first of `paths` that the config file sets, or None."""
        file = self.config.file
        return next((p for p in paths if file and get_at_path(file.data, p) is not None), None)

    def describe_origin(self, name: str, *paths: FieldPath) -> str:
        """Return the `file:line` and option that set a key, or `default`."""
        file, path = self.config.file, self.find_declared(*paths)
        origins = [f"{file.name}:{file.find_line(path)}"] if file and path else []
        if name in self.options:
            origins.append(self.options[name])
        return " and ".join(origins) or _DEFAULT

    def get_raw_value(self, *paths: FieldPath) -> Json:
        """Return the first value set at `paths`, with file paths relative to the root."""
        file, path = self.config.file, self.find_declared(*paths)
        if file is None or path is None:
            return None
        return _rebase_paths(file.get_value(path), file.directory)


def dump_config(config: Config, options: Mapping[str, str]) -> str:
    """Format the config as YAML; `options` maps keys to the CLI options that set them."""
    file = config.file.name if config.file else "none found"
    header = f"# Effective configuration. Paths are relative to {config.root}. File: {file}."
    lines = _build_lines(_ConfigView(config, options))
    return "".join(f"{line}\n" for line in (sanitize_text(header), *lines))


def _build_lines(view: _ConfigView) -> Iterator[AnnotatedLine]:
    config = view.config
    rendering = config.rendering
    yield _build_line("renderer", rendering.renderer, view)
    if rendering.helm_version:
        yield _build_line("helmVersion", rendering.helm_version, view)
    yield _build_line("remotes", dict(rendering.remotes), view)
    if config.rules.baseline_file:
        yield _build_line("baseline", config.rules.baseline_file, view)
    if config.snapshots or config.usage:
        yield _build_line("headroom", config.headroom, view)
    if rendering.revisions:
        yield _build_line("revisions", rendering.revisions, view)
    if config.file and "fetch" in config.file.data:
        yield _build_line("fetch", config.file.data["fetch"], view)
    if rendering.exclude:
        yield _build_line("exclude", rendering.exclude, view)
    if config.ignored_fields:
        yield _build_line("ignoreFields", config.ignored_fields, view)
    if rendering.commands:
        yield _build_line("commands", [*map(_dump_command, rendering.commands)], view)
    yield from _dump_clusters(view)
    if rendering.charts or rendering.remote_releases:
        yield AnnotatedLine("charts:", view.describe_origin("charts", ("charts",)))
        for directory, environments in rendering.charts.items():
            yield from _dump_chart(directory, environments, view)
        for chart, environment, *_ in rendering.remote_releases:
            entry = {
                "url": f"{chart.url}/{chart.name}",
                "version": chart.version or "*",
                "environments": {environment.name: _dump_environment(environment)},
            }
            yield AnnotatedLine(f"  - {format_flow_value(entry)}", "paths from the root")
    settings = config.rules
    yield AnnotatedLine("rules:", view.describe_origin("rules", ("rules",)))
    for name in ("preset", "select", "extend", "ignore", "strict"):
        value = getattr(settings, name)
        if value:
            yield _build_line(name, value, view, "rules")
    for name in ("severity", "options", "exceptions"):
        value = view.get_raw_value(("rules", name))
        if value:
            yield _build_line(name, value, view, "rules")
    for name in ("expect", "kinds"):
        if value := view.get_raw_value((name,)):
            yield _build_line(name, value, view)


def _dump_chart(
    directory: str, environments: Sequence[ChartEnvironment], view: _ConfigView
) -> Iterator[AnnotatedLine]:
    """Yield as many entries as the chart has releases in one environment."""
    entries = dict.fromkeys(field[:2] for field in view.config.chart_fields.get(directory, ()))
    origins = [view.describe_origin("", entry) for entry in entries]
    origin = join_truncated(origins) if origins else view.describe_origin("charts")
    for releases in zip_longest(*group_by(environments, lambda item: item.name).values()):
        by_name = {item.name: _dump_environment(item) for item in releases if item}
        yield AnnotatedLine(f"  - path: {format_flow_value(directory or '.')}", origin)
        yield AnnotatedLine(
            f"    environments: {format_flow_value(by_name)}", "paths from the root"
        )


def _build_line(name: str, value: Json, view: _ConfigView, *parents: str) -> AnnotatedLine:
    indent = "  " * len(parents)
    return AnnotatedLine(
        f"{indent}{name}: {format_flow_value(value)}", view.describe_origin(name, (*parents, name))
    )


def _list_context(spec: ClusterSpec) -> list[str]:
    remote = (entry for entry in spec.external_context if isinstance(entry, RemoteContext))
    urls = {entry.name: entry.url for entry in remote}
    return [urls.get(path, path) for path in spec.context]


def _dump_clusters(view: _ConfigView) -> Iterator[AnnotatedLine]:
    specs = view.config.clusters
    if not specs[-1].declared:
        if specs[-1].context:
            yield _build_line("context", _list_context(specs[-1]), view)
        yield from _dump_inherited_keys(specs[-1], (), "", view)
        specs = specs[:-1]
    if not specs:
        return
    yield AnnotatedLine("clusters:", view.describe_origin("clusters", ("clusters",)))
    for spec, field in zip(specs, view.config.cluster_entries, strict=False):
        yield AnnotatedLine(
            f"  - name: {format_flow_value(spec.name)}",
            view.describe_origin("", (*field, "name"), (*field, "each")),
        )
        if not spec.declared:  # It is detected, and differs from the defaults only by its snapshot.
            yield AnnotatedLine(
                f"    snapshot: {format_flow_value(spec.snapshot)}", "names this cluster"
            )
            continue
        if spec.paths:
            origin = view.describe_origin("", (*field, "paths"), (*field, "each"))
            yield AnnotatedLine(f"    paths: {format_flow_value(spec.paths)}", origin)
        entry = view.config.file.get_value(field) if view.config.file else {}
        values = {
            "destination": spec.destination or None,
            "annotations": entry.get("annotations"),
            "labels": entry.get("labels"),
            "context": _list_context(spec) or None,
            "autopilot": spec.autopilot,
            # Stating the default of false would end the trust in `namespace`.
            "complete": spec.complete or (None if spec.is_namespace_trusted else False),
            "namespace": spec.namespace,
        }
        for key, value in values.items():
            if value is not None:
                origin = view.describe_origin("", (*field, key))
                yield AnnotatedLine(f"    {key}: {format_flow_value(value)}", origin)
        yield from _dump_inherited_keys(spec, field, "    ", view)


def _dump_inherited_keys(
    spec: ClusterSpec, field: FieldPath, indent: str, view: _ConfigView
) -> Iterator[AnnotatedLine]:
    """Yield the keys for which the top level has the defaults of clusters."""
    values: dict[str, Json] = {
        "kubernetes": spec.kubernetes,
        "featureGates": dict(spec.feature_gates),
        "nodes": view.get_raw_value((*field, "nodes"), ("nodes",)) or [],
        "injectors": view.get_raw_value((*field, "injectors"), ("injectors",)) or [],
        "mutators": {name: str(value) for name, value in spec.mutators.items()},
    }
    if (is_fixed := view.get_raw_value((*field, "fixedNodes"), ("fixedNodes",))) is not None:
        values["fixedNodes"] = is_fixed
    if "nodes" in view.options:
        added = {as_mapping(item.data)["name"]: item.data for item in view.config.node_documents}
        values["nodes"] = [added.get(node.name, node.name) for node in spec.nodes]
    for name, value in values.items():
        origin = view.describe_origin(name, (*field, name), (name,))
        yield AnnotatedLine(f"{indent}{name}: {format_flow_value(value)}", origin)
    if spec.snapshot:
        origin = view.describe_origin("snapshot", (*field, "snapshot"), ("snapshot",))
        yield AnnotatedLine(f"{indent}snapshot: {format_flow_value(spec.snapshot)}", origin)


def _dump_command(target: RenderTarget) -> dict[str, Json]:
    assert isinstance(target.spec, CommandSpec)
    fields: dict[str, Json] = {
        "run": target.spec.run,
        "file": target.file,
        "inputs": target.spec.inputs[1:],
        "directory": target.spec.cwd,
        "env": target.spec.env,
        "cluster": target.variant,
        "namespace": target.namespace,
    }
    return {name: value for name, value in fields.items() if value}


def _dump_environment(environment: ChartEnvironment) -> dict[str, Json]:
    fields: dict[str, Json] = {
        "values": [f"/{values}" for values in environment.values],
        "set": {
            parameter.name: _decode_parameter(parameter) for parameter in environment.parameters
        },
        "namespace": environment.namespace,
        "release": environment.release,
    }
    return {name: value for name, value in fields.items() if value}


def _decode_parameter(parameter: HelmParameter) -> Json:
    if parameter.location is None:  # from --set
        return typed_val(parameter.value)
    return parameter.value if parameter.literal else json.loads(parameter.value)


def _rebase_paths(value: Json, directory: str) -> Json:
    """Make the file paths in a list of profiles relative to the root."""
    if isinstance(value, list):
        return [_rebase_paths(item, directory) for item in value]
    if isinstance(value, str) and value.endswith(MANIFEST_SUFFIXES):
        return posixpath.normpath(posixpath.join(directory, value))
    if isinstance(value, dict) and "kubeletConfig" in value:
        return {**value, "kubeletConfig": _rebase_paths(value["kubeletConfig"], directory)}
    return value
