"""The files of tools that qoslint does not run, such as Terraform; see data/deployers/tools.yaml.

Such a file is a gap if it defines workloads or sets the values of a chart:

    resource "helm_release" "web" {
      chart = "${path.module}/../charts/web"
      set { name = "resources.requests.memory" ... }
    }

charts/web is still checked, but its values are only *guessed*. The file is searched as text. It is
never evaluated, so an expression in a path stands for any name.
"""

from __future__ import annotations

import json
import posixpath
import re
import shlex
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from functools import cache
from types import MappingProxyType
from typing import Any, NamedTuple

from qoslint.core.fields import Fields, as_mapping, get_str, iter_strings
from qoslint.core.package_data import find_data_dir
from qoslint.render.parsing import ParsedFile
from qoslint.render.records import ChartSpec
from qoslint.render.target import RenderTarget
from qoslint.source.document import Route, load_yaml
from qoslint.source.encoding import read_text
from qoslint.source.exclusion import format_exclude_option
from qoslint.source.paths import iter_parents, join_path
from qoslint.source.worktree import SkipReason, WorkTree

_VENDORED = re.compile(r"(?:^|/)(?:vendor|node_modules|\.terraform|cue\.mod)/")
_EXPRESSION = re.compile(r"\{\{[^{}\n]{0,999}\}\}|\$\{[^{}\n]{0,999}\}|%s")
_PATH = re.compile(r"(?<![\w./*-])[\w./*-]{1,999}+(?![\w./*(-])")
"""Matches what may be a path, but not the name of a function."""
_MAX_WILDCARD_PATHS = 100


class ToolFile(NamedTuple):
    """A file of another tool that is not checked."""

    tool: str
    remedy: str
    guessed: frozenset[Route] = frozenset()
    """The standalone targets whose chart or values it names."""


class _Tool(NamedTuple):
    """An entry of the table, whose keys schemas/tools.schema.json describes."""

    name: str
    files: str
    project: str = ""
    requires: str = ""
    keywords: Sequence[str] = ()
    comments: Sequence[str] = ()
    workloads: Sequence[Sequence[str]] = ()
    release: Mapping[str, str] = MappingProxyType({})
    remedy: Fields = MappingProxyType({})

    def has_keyword(self, text: str) -> bool:
        return not self.keywords or any(word in text for word in self.keywords)

    def strip_comments(self, text: str) -> str:
        markers = tuple(self.comments)
        return "\n".join(line for line in text.split("\n") if not line.lstrip().startswith(markers))

    def has_workloads(self, text: str) -> bool:
        for patterns in self.workloads:
            if all(re.search(pattern, text, re.MULTILINE) for pattern in patterns):
                return True
        return False

    def search_releases(self, key: str, text: str) -> list[str]:
        """Return the matches of a pattern under `release`, or nothing if the tool lacks it."""
        return re.findall(self.release[key], text, re.MULTILINE) if key in self.release else []


@cache
def _load_tools() -> list[_Tool]:
    table: Any = load_yaml((find_data_dir("deployers") / "tools.yaml").read_text("utf-8"))
    return [_Tool(**entry) for entry in table]


def find_tool_files(
    tree: WorkTree, files: Mapping[str, ParsedFile], targets: Iterable[RenderTarget]
) -> dict[str, ToolFile]:
    """Return the gaps among `files`, in the order of the table. `targets` are all that exist."""
    charts = [target for target in targets if isinstance(target.spec, ChartSpec)]
    found: dict[str, ToolFile] = {}
    for tool in _load_tools():
        for file, project in _iter_candidates(tool, files):
            if file in found:
                continue
            text = read_text(tree, file)
            if _is_unreadable(tool, text, files[file]):
                remedy = f"It cannot be read. Fix it, or pass `{format_exclude_option(file)}`."
                found[file] = ToolFile(tool.name, remedy)
            elif gap := _examine_file(tool, file, text or "", project, charts):
                found[file] = gap
    return found


def _iter_candidates(tool: _Tool, files: Collection[str]) -> Iterator[tuple[str, str]]:
    """Yield the files with a name of the tool's, each with the directory of its project."""
    projects = {""}
    if tool.project:
        projects = {posixpath.dirname(file) for file in _filter_paths(tool.project, files)}
    if not projects or (tool.requires and not any(_filter_paths(tool.requires, files))):
        return
    for file in _filter_paths(tool.files, files):
        project = next((path for path in iter_parents(file) if path in projects), None)
        if project is not None:
            yield file, project


def _filter_paths(pattern: str, files: Iterable[str]) -> Iterator[str]:
    matches = filter(re.compile(pattern).search, files)
    return (file for file in matches if not _VENDORED.search(file))


def _is_unreadable(tool: _Tool, text: str | None, parsed: ParsedFile) -> bool:
    if text is None:
        # A YAML file is already listed with the reason, or is not a manifest.
        return parsed.reason is SkipReason.NOT_YAML
    # Only the content shows that a YAML file is for ytt, so its syntax errors stay errors.
    return bool(parsed.invalid and tool.release) and tool.has_keyword(text)


def _examine_file(
    tool: _Tool, file: str, content: str, project: str, charts: Sequence[RenderTarget]
) -> ToolFile | None:
    if not tool.has_keyword(content):
        return None
    text = tool.strip_comments(content)
    has_workloads = tool.has_workloads(text)
    if not (has_workloads or _has_unchecked_release(tool, file, text, charts)):
        return None
    named = list(_iter_named_charts(file, text, charts))
    if has_workloads:
        remedy = _format_remedy(tool.remedy, file, project)
    else:
        remedy = _format_charts_remedy(file, named)
    return ToolFile(tool.name, remedy, frozenset(chart.route for chart in named))


def _has_unchecked_release(
    tool: _Tool, file: str, text: str, charts: Sequence[RenderTarget]
) -> bool:
    """Return whether a file installs a chart in any way in which it was not rendered."""
    if not tool.search_releases("pattern", text):
        return False
    references = tool.search_releases("chart", text)
    if not references or tool.search_releases("overrides", text):
        return True

    # Each reference must be the path of a chart that was rendered.
    renders: list[RenderTarget] = []
    for reference in set(references):
        paths = _resolve_paths(file, reference)
        matches = [chart for chart in charts if [chart.directory] == paths]
        if not matches:
            return True
        renders += matches

    # Each list of values files must be that of a render. A chart's defaults are always applied.
    defaults = {posixpath.join(chart.directory, "values.yaml") for chart in renders}
    rendered_values = {tuple(_list_values_files(chart)) for chart in renders}
    for names in tool.search_releases("values", text) or [""]:
        values = tuple(path for path in _resolve_paths(file, names) if path not in defaults)
        if values not in rendered_values:
            return True
    return False


def _list_values_files(chart: RenderTarget) -> list[str]:
    return [layer.file for layer in chart.spec.layers] if isinstance(chart.spec, ChartSpec) else []


def _list_names(text: str) -> list[str]:
    """Return the words that may be paths. A leading expression is taken for a base directory."""
    words = _PATH.findall(_EXPRESSION.sub("*", text))
    return [word.removeprefix("*/") for word in words if word != "-"]


def _resolve_paths(file: str, text: str) -> list[str]:
    directory = posixpath.dirname(file)
    return [join_path(directory, name) for name in _list_names(text)]


def _iter_named_charts(
    file: str, text: str, charts: Sequence[RenderTarget]
) -> Iterator[RenderTarget]:
    """Yield the standalone charts whose directory or values a file names."""
    standalone = [chart for chart in charts if chart.is_standalone_chart]
    if not standalone:
        return
    names = {name for name in _list_names(text) if name.strip("*/")}
    # A path is relative to the file, or to the root if the tool is run there.
    paths = {join_path(posixpath.dirname(file), name) for name in names}
    paths.update(join_path("", name) for name in names if "/" in name.strip("./"))
    patterns = sorted(path for path in paths if "*" in path and "/" in path)[:_MAX_WILDCARD_PATHS]

    def is_named(path: str) -> bool:
        # A wildcard stands for one name, but `fnmatchcase` also lets it match slashes.
        same_depth = (pattern for pattern in patterns if pattern.count("/") == path.count("/"))
        return path in paths or any(fnmatchcase(path, pattern) for pattern in same_depth)

    for chart in standalone:
        parent, name = posixpath.split(chart.directory)
        # Terraform can name a directory of charts as the repository.
        is_in_repository = bool(parent) and parent in paths and name in names
        values = [posixpath.join(chart.directory, "values.yaml"), *_list_values_files(chart)]
        if is_in_repository or any(map(is_named, (chart.directory, *values))):
            yield chart


def _format_charts_remedy(file: str, named: Sequence[RenderTarget]) -> str:
    chart = f"path: {named[0].directory or '.'}" if named else "url: REPOSITORY/CHART"
    setting = f"charts: [{{{chart}, environments: {{prod: {{values: [], set: {{}}}}}}}}]"
    return f"Copy its values into `{setting}`, then pass `{format_exclude_option(file)}`."


def _format_remedy(remedy: Fields, file: str, project: str) -> str:
    paths = {"file": file, "directory": posixpath.dirname(file) or ".", "project": project or "."}
    if command := get_str(remedy, "pipe"):
        command = command.format_map({key: shlex.quote(path) for key, path in paths.items()})
        return f"Run `{command} | qoslint check -`, then pass `{format_exclude_option(file)}`."
    if settings := as_mapping(remedy.get("command")):
        entry = {key: _fill_paths(value, paths) for key, value in settings.items()}
        entry.setdefault("file", file)
        return f"Pass --allow-exec and configure `commands: {json.dumps([entry])}`."
    return get_str(remedy, "advice")


def _fill_paths(value: object, paths: Mapping[str, str]) -> object:
    if isinstance(value, str):
        return value.format_map(paths)
    return [word.format_map(paths) for word in iter_strings(value)]
