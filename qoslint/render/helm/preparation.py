"""Chart preparation: the checks that the Helm SDK omits, and modified chart copies."""

from __future__ import annotations

import json
import posixpath
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from qoslint.core.span import FieldPath
from qoslint.render.errors import RenderError
from qoslint.render.helm import values
from qoslint.render.helm.charts import (
    ChartDependency,
    ChartTree,
    is_compatible_subchart,
    parse_dependencies,
)
from qoslint.render.helm.semver import is_version_in_range
from qoslint.render.helm.strvals import Int64
from qoslint.render.records import ChartSpec, build_chart_remote
from qoslint.source.document import Document, RemoteDependency, Source, load_yaml
from qoslint.source.locations import locate_field


class PreparedChart(NamedTuple):
    """A validated chart and its release values."""

    chart: ChartSpec
    tree: ChartTree
    values: values.HelmValues
    """The release's values, without the chart defaults."""
    missing_subcharts: tuple[str, ...] = ()
    """Names of the subcharts that are disabled and not vendored."""
    warnings: tuple[str, ...] = ()


def prepare_chart(tree: ChartTree, chart: ChartSpec) -> PreparedChart:
    """Validate a loaded chart and merge the release's values.

    Raises:
        RenderError: The chart is not installable, lacks a subchart or has invalid values.
    """
    if tree.metadata.get("type") == "library":
        raise _build_chart_error(
            tree, f"{tree.name} is a library, which no release can install", ("type",)
        )
    _check_kube_version(tree, chart)
    release_values = values.build_release_values(chart.layers, chart.parameters, chart.directory)
    missing = list(_find_missing_dependencies(tree))
    enabled = [
        entry
        for entry in missing
        if values.is_dependency_enabled(entry[1], values.coalesce_values(tree, release_values))
    ]
    if enabled:
        raise _build_dependency_error(tree, *enabled[0])
    return PreparedChart(
        chart,
        tree,
        release_values,
        tuple(entry.name for _, entry in missing),
        tuple(_describe_version_mismatches(tree)),
    )


def _check_kube_version(tree: ChartTree, chart: ChartSpec) -> None:
    constraint = tree.metadata.get("kubeVersion")
    if not isinstance(constraint, str) or not constraint:
        return
    is_supported = is_version_in_range(chart.kubernetes, constraint)
    if is_supported is None:
        raise _build_chart_error(
            tree, f"kubeVersion {constraint!r} is no range of versions", ("kubeVersion",)
        )
    if not is_supported:
        message = (
            f"{tree.name} is made for Kubernetes {constraint}, and cannot be installed on"
            f" {chart.kubernetes}"
        )
        raise _build_chart_error(tree, message, ("kubeVersion",))


def _find_missing_dependencies(tree: ChartTree) -> Iterator[tuple[int, ChartDependency]]:
    """Yield (index, dependency) if no subchart has that name (`CheckDependencies`)."""
    present = {node.metadata.get("name") for node in tree.subcharts}
    for index, dependency in enumerate(parse_dependencies(tree.metadata)):
        if dependency.name not in present:
            yield index, dependency


def _build_dependency_error(tree: ChartTree, index: int, missing: ChartDependency) -> RenderError:
    version = f" {missing.version}" if missing.version else ""
    source = f" from {missing.repository}" if missing.repository else ""
    return _build_chart_error(
        tree,
        f"{tree.name} needs the subchart {missing.name}{version}{source}, which is not vendored:"
        " commit what `helm dependency build` puts into charts/",
        ("dependencies", index),
        remote=build_chart_remote(missing.repository, missing.name),
    )


def _describe_version_mismatches(tree: ChartTree) -> Iterator[str]:
    for dependency in parse_dependencies(tree.metadata):
        same_name = [
            subchart.metadata
            for subchart in tree.subcharts
            if subchart.metadata.get("name") == dependency.name
        ]
        if same_name and not any(
            is_compatible_subchart(dependency, metadata) for metadata in same_name
        ):
            version = same_name[0].get("version")
            yield (
                f"the subchart {dependency.name} {version} in charts/ is not the version"
                f" {dependency.version} that {tree.name} asks for"
            )


def _build_chart_error(
    tree: ChartTree, message: str, path: FieldPath, *, remote: RemoteDependency | None = None
) -> RenderError:
    """Return an error located at a field of Chart.yaml."""
    file = posixpath.join(tree.file, "Chart.yaml")
    text = tree.files["Chart.yaml"].decode(errors="replace")
    document = Document(Source(file, file, text), 0, 1, text, load_yaml(text))
    return RenderError(message, file, locate_field(document, path)[0].start.line, remote=remote)


_INT64_TEMPLATE = "templates/" + "first/" * 30 + "numbers.yaml"
"""Helm renders the deepest template first (`sortTemplates`)."""


def is_copy_needed(prepared: PreparedChart) -> bool:
    """Return whether the chart must be modified before it can be rendered."""
    return bool(
        prepared.missing_subcharts
        or (prepared.chart.skip_schema and _has_schema(prepared.tree))
        or _build_int64_actions(prepared.values)
    )


@contextmanager
def copy_chart(
    prepared: PreparedChart, overrides: Mapping[tuple[str, str], str], *, keep_schema: bool
) -> Iterator[Path]:
    """Create a temporary copy of a chart, with its subcharts unpacked.

    `overrides` maps (file, archive path) to new text. Raise RenderError if writing fails.
    """
    with tempfile.TemporaryDirectory(prefix="qoslint-") as directory:
        try:
            _write_copy(prepared, Path(directory), overrides, keep_schema)
        except OSError as error:
            # An archive can contain impossible paths: too long, or nested under a file.
            message = f"{prepared.tree.name} cannot be copied: {error.strerror}"
            raise RenderError(message, prepared.tree.locate_file("Chart.yaml")[0]) from error
        yield Path(directory)


def _write_copy(
    prepared: PreparedChart,
    directory: Path,
    overrides: Mapping[tuple[str, str], str],
    keep_schema: bool,
) -> None:
    _write_tree(prepared.tree, directory, overrides, keep_schema)
    actions = "".join(_build_int64_actions(prepared.values))
    if actions:
        _write_file(directory / _INT64_TEMPLATE, actions.encode())
    if prepared.missing_subcharts:
        (directory / "requirements.yaml").unlink(missing_ok=True)
        _write_file(directory / "Chart.yaml", _strip_missing_dependencies(prepared).encode())


def _write_tree(
    node: ChartTree, directory: Path, overrides: Mapping[tuple[str, str], str], keep_schema: bool
) -> None:
    for name, content in node.files.items():
        if keep_schema or name != "values.schema.json":
            replacement = overrides.get(node.locate_file(name))
            _write_file(directory / name, content if replacement is None else replacement.encode())
    # Aliases share the same files.
    unique = {(subchart.file, subchart.archive_path): subchart for subchart in node.subcharts}
    for index, subchart in enumerate(unique.values()):
        _write_tree(subchart, directory / "charts" / f"{index:03}", overrides, keep_schema)


def _write_file(path: Path, content: bytes) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)


def _has_schema(node: ChartTree) -> bool:
    return "values.schema.json" in node.files or any(map(_has_schema, node.subcharts))


def _strip_missing_dependencies(prepared: PreparedChart) -> str:
    """Return Chart.yaml, as JSON, without the subcharts that are not vendored."""
    metadata = prepared.tree.metadata
    entries = metadata.get("dependencies")
    vendored = [
        entry
        for entry in (entries if isinstance(entries, list) else ())
        if not (isinstance(entry, dict) and entry.get("name") in prepared.missing_subcharts)
    ]
    return json.dumps({**metadata, "dependencies": vendored})


def _build_int64_actions(values: object, path: tuple[str | int, ...] = ()) -> list[str]:
    """Return template actions that restore the int64 type of `--set` numbers.

    Values reach Helm as JSON, where every number is a float64. Templates print the two types
    differently: 1048576 and 1.048576e+06.
    """
    actions: list[str] = []
    if isinstance(values, dict):
        for key, value in values.items():
            if isinstance(value, Int64):
                literal = f"(int64 {json.dumps(str(int(value)))})"
                actions.append(
                    f"{{{{- $_ := set {_format_values_lookup(path)} {json.dumps(key)} {literal} "
                    "-}}\n"
                )
            else:
                actions.extend(_build_int64_actions(value, (*path, key)))
    elif isinstance(values, list):
        numbers = {index: value for index, value in enumerate(values) if isinstance(value, Int64)}
        for index, value in numbers.items():
            lookup, (parent, last) = _format_values_lookup(path), (path[:-1], path[-1])
            if isinstance(last, str):
                replacement = f'(list (int64 "{int(value)}"))'
                parts = f"(slice {lookup} 0 {index}) {replacement} (slice {lookup} {index + 1})"
                actions.append(
                    f"{{{{- $_ := set {_format_values_lookup(parent)} {json.dumps(last)} (concat "
                    f"{parts}) -}}}}\n"
                )
        for index, value in enumerate(values):
            actions.extend(_build_int64_actions(value, (*path, index)))
    return actions


def _format_values_lookup(path: tuple[str | int, ...]) -> str:
    return f"(index .Values {' '.join(json.dumps(step) for step in path)})" if path else ".Values"
