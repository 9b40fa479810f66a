"""The charts of a release, and the part of its values that each of them reads."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.span import FieldPath
from qoslint.renderers.helm.charts import FILE_SCHEME, ChartTree, parse_dependencies
from qoslint.source.files.remote import is_mounted
from qoslint.source.path_roles import is_vendored


def is_library(node: ChartTree) -> bool:
    """Return whether a chart only defines named templates, whether or not it declares so."""
    if node.metadata.get("type") == "library":
        return True
    return not has_manifests(node) and all(map(is_library, node.subcharts))


def has_manifests(node: ChartTree) -> bool:
    """Return whether a chart has templates that produce output. A wrapper has only subcharts."""
    return any(map(is_manifest_template, node.files))


def is_manifest_template(path: str) -> bool:
    """Return whether Helm makes manifests from a file, given its path in the chart."""
    name = path.rpartition("/")[2]
    return path.startswith("templates/") and not name.startswith(("_", ".")) and name != "NOTES.txt"


def iter_own_charts(
    node: ChartTree, prefix: FieldPath = ()
) -> Iterator[tuple[FieldPath, ChartTree]]:
    """Like `iter_scopes`, but only what the repository maintains, and subcharts first."""
    file, archive_path = node.locate_file("values.yaml")
    if archive_path or is_mounted(file) or is_vendored(file) or is_library(node):
        return
    downloaded = {
        dependency.key
        for dependency in parse_dependencies(node.metadata)
        if dependency.repository and not dependency.repository.startswith(FILE_SCHEME)
    }
    for subchart in node.subcharts:
        if subchart.name not in downloaded:
            yield from iter_own_charts(subchart, (*prefix, subchart.name))
    yield prefix, node


def find_scope(tree: ChartTree, key: FieldPath) -> tuple[FieldPath, ChartTree]:
    """Return the innermost chart whose values have the key, with the key of those values."""
    scopes = (scope for scope in iter_scopes(tree) if key[: len(scope[0])] == scope[0])
    return max(scopes, key=lambda scope: len(scope[0]))


def iter_scopes(node: ChartTree, prefix: FieldPath = ()) -> Iterator[tuple[FieldPath, ChartTree]]:
    """Yield a chart and its subcharts, each with the key of its values in the release."""
    yield prefix, node
    for subchart in node.subcharts:
        yield from iter_scopes(subchart, (*prefix, subchart.name))
