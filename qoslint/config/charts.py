"""The `charts` section: the releases of each Helm chart, by environment."""

from __future__ import annotations

import json
import posixpath
from collections.abc import Iterator, Mapping, Sequence
from functools import cache, partial
from pathlib import Path
from typing import NamedTuple

from qoslint.cluster.spec import ClusterSpec
from qoslint.config.file import ConfigFile
from qoslint.config.paths import (
    ConfigPathError,
    MissingPathError,
    glob_directories,
    glob_environment_files,
    is_regular_file,
    list_files,
    resolve_file,
)
from qoslint.core.errors import format_suggestion
from qoslint.core.fields import get_str
from qoslint.core.schema import Json
from qoslint.core.span import FieldPath, FileLine
from qoslint.remote.references import parse_chart_url
from qoslint.renderers.options import ChartEnvironment, RemoteRelease, derive_release_name
from qoslint.renderers.records import HelmParameter
from qoslint.source.document import parse_if_text
from qoslint.source.files.encoding import read_text
from qoslint.source.files.paths import has_wildcard
from qoslint.source.files.worktree import WorkTree

_CHART_FILE = "Chart.yaml"
_ENTRY_PATH_LENGTH = len(("charts", 0))
MAX_ENVIRONMENTS = 10_000
"""A limit on pattern expansion, far above the needs of real repositories."""

_DeclaredEnvironments = Iterator[tuple[FieldPath, str, ChartEnvironment]]
"""(config field, directory of the values, environment) triples; the root directory is "."."""


class ConfiguredCharts(NamedTuple):
    """The configured charts, keyed by directory; the root directory is ""."""

    environments: Mapping[str, tuple[ChartEnvironment, ...]]
    """Each chart's releases, in declaration order."""
    fields: Mapping[str, tuple[FieldPath, ...]]
    """The field that declares each of them: an environment, or a `valuesPattern`."""
    remote_releases: tuple[RemoteRelease, ...]


def parse_charts(file: ConfigFile, clusters: Sequence[ClusterSpec]) -> ConfiguredCharts:
    """Parse the `charts` section; raise ConfigError for an invalid entry."""
    declared = {spec.name: spec for spec in clusters if spec.declared}
    by_chart: dict[str, list[ChartEnvironment]] = {}
    fields: dict[str, list[FieldPath]] = {}
    remote_releases = []
    first_fields: dict[tuple[str, ...], FieldPath] = {}
    read_chart_name = cache(partial(_read_chart_name, file.root))
    for count, (field, directory, parsed) in enumerate(_parse_environments(file)):
        if count == MAX_ENVIRONMENTS:
            raise file.field_error(field, f"expands to more than {MAX_ENVIRONMENTS} environments")
        cluster = declared.get(parsed.name)
        environment = parsed._replace(kubernetes=cluster.kubernetes if cluster else None)
        entry = field[:_ENTRY_PATH_LENGTH]
        if "url" in file.get_value(entry):
            remote = _parse_remote_release(file, entry, environment, cluster)
            remote_releases.append(remote)
            source, name = remote.chart.url, remote.chart.name
        else:
            key = "" if directory == "." else directory
            by_chart.setdefault(key, []).append(environment)
            fields.setdefault(key, []).append(field)
            # A change must not invalidate the configuration of its base by renaming a chart.
            name = "" if file.origin else read_chart_name(key)
            source = directory
        release = environment.release or derive_release_name(name)
        identity = source, name, environment.name, environment.namespace or "default", release
        if identity in first_fields:
            raise file.field_error(
                field,
                f"repeats the release that line {file.find_line(first_fields[identity])} declares "
                f"for environment {environment.name!r}; if you install the chart more than once "
                "there, set a different `release` or `namespace` for each",
            )
        first_fields[identity] = field
    return ConfiguredCharts(
        {directory: tuple(releases) for directory, releases in by_chart.items()},
        {directory: tuple(paths) for directory, paths in fields.items()},
        tuple(remote_releases),
    )


def _read_chart_name(root: Path, directory: str) -> str:
    text = read_text(WorkTree(root), posixpath.join(directory, _CHART_FILE))
    return get_str(parse_if_text(text), "name")


def _parse_remote_release(
    file: ConfigFile, field: FieldPath, environment: ChartEnvironment, cluster: ClusterSpec | None
) -> RemoteRelease:
    entry = file.get_value(field)
    with file.blame((*field, "url")):
        chart = parse_chart_url(entry["url"], entry.get("version", ""))
    declaration = FileLine(file.name, file.find_line((*field, "url")))
    destination = (cluster.destination or cluster.name) if cluster else ""
    return RemoteRelease(chart, environment, declaration, destination)


def assign_charts(
    clusters: Sequence[ClusterSpec], charts: Mapping[str, Sequence[ChartEnvironment]]
) -> tuple[ClusterSpec, ...]:
    """Add to each declared cluster the charts that have an environment of its name."""
    charts_by_environment: dict[str, list[str]] = {}
    for directory, environments in charts.items():
        for name in {environment.name for environment in environments}:
            charts_by_environment.setdefault(name, []).append(directory or ".")
    assigned = []
    for spec in clusters:
        if spec.declared:
            spec = spec._replace(charts=tuple(charts_by_environment.get(spec.name, ())))
        assigned.append(spec)
    return tuple(assigned)


def _parse_environments(file: ConfigFile) -> _DeclaredEnvironments:
    for index, entry in enumerate(file.data.get("charts", ())):
        field: FieldPath = ("charts", index)
        if ("path" in entry) == ("url" in entry):
            raise file.field_error(field, "needs either `path` or `url`")
        if "path" in entry and "version" in entry:
            raise file.field_error((*field, "version"), "requires `url`")
        # The values of a remote chart are relative to the configuration.
        is_remote = "url" in entry
        charts = [file.directory or "."] if is_remote else _find_chart_dirs(file, (*field, "path"))
        explicit = entry.get("environments", {})
        if not explicit and "valuesPattern" not in entry:
            raise file.field_error(field, "needs `environments`, or a `valuesPattern`")
        for name, environment in explicit.items():
            for directory in charts:
                environment_field = (*field, "environments", name)
                yield (
                    environment_field,
                    directory,
                    _parse_environment(file, environment_field, directory, name, environment),
                )
        if "valuesPattern" in entry:
            yield from _expand_values_pattern(file, (*field, "valuesPattern"), charts, explicit)


def _find_chart_dirs(file: ConfigFile, field: FieldPath) -> Sequence[str]:
    pattern = file.get_value(field)
    if not has_wildcard(pattern):
        directory = file.resolve_path(field)
        if not is_regular_file(file.root, posixpath.join(directory, _CHART_FILE)):
            if file.origin:
                return []
            raise file.field_error(field, f"refers to {pattern!r}, which contains no {_CHART_FILE}")
        return [directory]
    with file.blame(field, ConfigPathError):
        matches = list(glob_directories(file.root, file.directory, pattern))
    charts = [
        match for match in matches if is_regular_file(file.root, posixpath.join(match, _CHART_FILE))
    ]
    if not charts and not file.origin:
        raise file.field_error(
            field, f"is {pattern!r}, which matches no directory with a {_CHART_FILE}"
        )
    return charts


def _parse_environment(
    file: ConfigFile, field: FieldPath, directory: str, name: str, entry: Mapping[str, Json]
) -> ChartEnvironment:
    values = range(len(entry.get("values", ())))
    return ChartEnvironment(
        name,
        tuple(_resolve_values_file(file, (*field, "values", index), directory) for index in values),
        tuple(
            _parse_parameter(file, (*field, "set", key), key, value)
            for key, value in entry.get("set", {}).items()
        ),
        entry.get("namespace"),
        entry.get("release"),
    )


def _resolve_values_file(file: ConfigFile, field: FieldPath, chart: str) -> str:
    """Resolve a path relative to the chart, or to the root if it starts with a slash."""
    raw_path = file.get_value(field)
    base, path = _split_base_dir(chart, raw_path)
    try:
        return resolve_file(file.root, base, path)
    except MissingPathError as error:
        missing = posixpath.normpath(posixpath.join(base, path))
        if file.origin:
            return missing  # Rendering reports the environment as unchecked.
        parent = posixpath.dirname(missing)
        hint = format_suggestion(posixpath.basename(path), list_files(file.root, parent))
        if not raw_path.startswith("/"):
            hint = f" in {chart!r}{hint or '; a path from the project root starts with /'}"
        message = f"refers to {raw_path!r}, which does not exist{hint}"
        raise file.field_error(field, message) from error
    except ConfigPathError as error:
        raise file.field_error(field, str(error)) from error


def _expand_values_pattern(
    file: ConfigFile, field: FieldPath, charts: Sequence[str], explicit: Mapping[str, Json]
) -> _DeclaredEnvironments:
    """Yield an environment for each matching file, except those declared explicitly."""
    pattern = file.get_value(field)
    matched = False
    for directory in charts:
        base, path = _split_base_dir(directory, pattern)
        with file.blame(field, ConfigPathError):
            matches = list(glob_environment_files(file.root, base, path))
        matched = matched or bool(matches)
        for values, name in matches:
            if name not in explicit:
                yield field, directory, ChartEnvironment(name, (values,))
    if not matched and not file.origin:
        scope = repr(charts[0]) if len(charts) == 1 else f"the {len(charts)} charts"
        raise file.field_error(field, f"is {pattern!r}, which matches no file in {scope}")


def _split_base_dir(chart: str, raw_path: str) -> tuple[str, str]:
    return ("", raw_path[1:]) if raw_path.startswith("/") else (chart, raw_path)


def _parse_parameter(file: ConfigFile, field: FieldPath, key: str, value: Json) -> HelmParameter:
    """Convert a `set` entry to a Helm parameter; strings are passed literally."""
    location = file.locate(field)
    if isinstance(value, str):
        return HelmParameter(key, value, literal=True, location=location)
    # Helm parses integers, booleans and null, and treats other numbers as strings.
    return HelmParameter(key, json.dumps(value), location=location)
