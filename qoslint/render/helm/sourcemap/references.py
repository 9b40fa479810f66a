"""The values that templates refer to, found without rendering.

A render only shows what the executed branches read. This scan covers every branch, but does not
follow variables or the dot. For example:

    {{ if .Values.debug }}          tested: debug
    {{ range .Values.workers }}     absolute: workers
    {{ toYaml .pod.resources }}     relative: pod.resources
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from functools import lru_cache

from qoslint.core.span import FieldPath
from qoslint.render.helm.charts import FILE_SCHEME, ChartTree, parse_dependencies
from qoslint.render.helm.sourcemap.template_lines import find_actions
from qoslint.source.remote import is_mounted, is_vendored

ROOT_NAME = "Values"
_COMMENT = re.compile(r"\{\{-?\s*/\*")
_CONDITION = re.compile(r"\{\{-?\s*(?:else\s+)?if\b")
_LITERAL_LOOKUP = re.compile(r'\b(?:index|get)\s++([$.\w]++)((?>(?:\s++"[\w-]++")+))(\s++[$.(])?')
_QUOTED_NAME = re.compile(r'"([\w-]+)"')
_CHAIN = re.compile(r"(?<![\w-])(?:\$\w*+)?((?>(?:\){0,9}\.[\w-]++)+))")


@dataclass(frozen=True, slots=True)
class TemplateReferences:
    """The field chains and names in a set of templates."""

    absolute: set[FieldPath] = field(default_factory=set)
    """The keys that follow `.Values`, outside conditions. `.Values` alone is the empty key."""
    tested: set[FieldPath] = field(default_factory=set)
    """The keys that follow `.Values` in an `if`."""
    relative: set[FieldPath] = field(default_factory=set)
    """The chains that start at a variable or the dot, and quoted names, which may be keys."""


def scan_templates(texts: Iterable[bytes]) -> TemplateReferences:
    """Return the references in all the texts."""
    combined = TemplateReferences()
    for text in texts:
        references = _scan_template(text)
        combined.absolute.update(references.absolute)
        combined.tested.update(references.tested)
        combined.relative.update(references.relative)
    return combined


def iter_template_texts(node: ChartTree) -> Iterator[bytes]:
    """Yield the files that can read a chart's values, including libraries and input of `tpl`."""
    for name, content in node.files.items():
        if name.startswith("templates/") or (b".Values" in content and not name.endswith(".md")):
            yield content
    for subchart in node.subcharts:
        if is_library(subchart):
            yield from iter_template_texts(subchart)


def is_library(node: ChartTree) -> bool:
    """Return whether a chart only defines named templates, whether or not it declares so."""
    if node.metadata.get("type") == "library":
        return True
    return not has_manifests(node) and all(map(is_library, node.subcharts))


def has_manifests(node: ChartTree) -> bool:
    """Return whether a chart has templates that produce output. A wrapper has only subcharts."""
    names = (name.rpartition("/")[2] for name in node.files if name.startswith("templates/"))
    return any(not name.startswith(("_", ".")) and name != "NOTES.txt" for name in names)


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


@lru_cache(maxsize=1024)  # The releases of a chart share its templates.
def _scan_template(content: bytes) -> TemplateReferences:
    references = TemplateReferences()
    text = content.decode(errors="replace")
    for start, end in find_actions(text):
        if not _COMMENT.match(text, start):
            _scan_action(_LITERAL_LOOKUP.sub(_rewrite_lookup, text[start:end]), references)
    return references


def _rewrite_lookup(match: re.Match[str]) -> str:
    """Turn `index .Values "a" "b"` into `.Values.a.b`. Keep `index` if a computed key follows."""
    chain = ".".join([match[1].rstrip("."), *_QUOTED_NAME.findall(match[2])])
    return f"index {chain}{match[3]}" if match[3] else chain


def _scan_action(action: str, references: TemplateReferences) -> None:
    references.relative.update((name,) for name in _QUOTED_NAME.findall(action))
    keys = references.tested if _CONDITION.match(action) else references.absolute
    for chain in _CHAIN.findall(action):
        steps = tuple(chain.replace(")", "").replace("Values.AsMap", ROOT_NAME).split(".")[1:])
        if ROOT_NAME in steps:
            keys.add(steps[steps.index(ROOT_NAME) + 1 :])
        else:
            references.relative.add(steps)
