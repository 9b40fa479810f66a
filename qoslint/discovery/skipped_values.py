"""Values files that no target reads, such as those of a script or a templated helmfile."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress

from qoslint.core.fields import as_mapping, get_field
from qoslint.core.span import LineIndex
from qoslint.discovery.result import RenderBatch
from qoslint.render.parsing import ParsedFile, UnreadReason
from qoslint.source.document import AnyDocument, Document, InvalidDocument, Source, parse_documents
from qoslint.source.encoding import read_text
from qoslint.source.loader import AliasBudget, YamlError
from qoslint.source.recorder import RecordingTree
from qoslint.source.templates import load_template
from qoslint.source.worktree import TEMPLATE_SUFFIXES, SkipReason, WorkTree

_SKIPPED_REASONS = (UnreadReason.VALUES, UnreadReason.NO_KIND, UnreadReason.NO_CHART)
_RESOURCE_LIST = re.compile(r"""(?:requests|limits)["']?:""")
_OTHER_TOOL = re.compile(r"^kind: pipeline|^ {3,8}deploy: *+$", re.MULTILINE)
"""The equivalent of `_has_other_units` for a text that does not parse."""
_TEMPLATE_SUFFIXES = (
    *(f"{name}{suffix}" for name in (".yaml", ".yml", "values") for suffix in TEMPLATE_SUFFIXES),
    *(".gotmpl", ".tftpl"),
)
_LITERAL_BLOCK = re.compile(
    r"""^(?P<indent>\ *+)
    (?:[\w.-]{0,99}[rR]esources|requests|limits|[\w.-]++:\ *+\{\ *+(?:requests|limits)):.*+\n?
    (?>(?:(?:
        (?P=indent)\ ++(?!\{[{%]|<%|%\{).++   # a line below it
        |(?P=indent)(?:requests|limits):.*+   # a sibling
        |[\ \r]*+(?:\#.*+)?                   # a blank line or comment
    )(?:\n|\Z))*)""",
    re.MULTILINE | re.VERBOSE,
)
"""Matches resource settings up to the next line of control flow, which may start another branch."""


def list_skipped_values(
    tree: RecordingTree, files: Mapping[str, ParsedFile], batch: RenderBatch
) -> list[str]:
    """Return the skipped YAML files that have requests or limits."""
    # These are checked after they are merged.
    layers = {layer.file for target in batch.unresolved for layer in target.layers}
    inputs = {file for result in batch.results for file in result.inputs}
    candidates = []
    for file, parsed in files.items():
        is_template = file.endswith(_TEMPLATE_SUFFIXES)
        is_skipped = parsed.reason in _SKIPPED_REASONS or (
            is_template and parsed.reason is SkipReason.NOT_YAML
        )
        if not is_skipped or file in layers or file.endswith(".json"):
            continue
        real_file = tree.resolve(file)
        if real_file == file or real_file not in inputs:  # It may only link to rendered values.
            candidates.append(file)
    return tree.search_texts("resource list", candidates, _RESOURCE_LIST.search)


def read_skipped_values(tree: WorkTree, files: Iterable[str]) -> Iterator[Document]:
    """Yield the documents of such files. In a template, each literal block of them is one."""
    alias_budget = AliasBudget()
    for file in files:
        is_template = file.endswith(_TEMPLATE_SUFFIXES)
        source = Source(file, file, read_text(tree, file) or "", is_template=is_template)
        yield from _parse_values(source, alias_budget)


def _parse_values(source: Source, alias_budget: AliasBudget) -> Iterator[Document]:
    items = [] if source.is_template else list(parse_documents(source, alias_budget))
    if source.is_template or any(map(_has_template_syntax, items)):
        yield from _iter_literal_blocks(source._replace(is_template=True))
        return
    for item in items:
        if isinstance(item, Document) and not _has_other_units(item.data):
            yield item


def _has_template_syntax(item: AnyDocument) -> bool:
    return isinstance(item, InvalidDocument) and item.reason is SkipReason.TEMPLATE


def _iter_literal_blocks(source: Source) -> Iterator[Document]:
    if _OTHER_TOOL.search(source.text):
        return
    lines = LineIndex(source.text)
    for number, block in enumerate(_LITERAL_BLOCK.finditer(source.text)):
        with suppress(YamlError):
            data = load_template(block[0], max_aliased=0).value
            line = lines.position(block.start()).line
            yield Document(source, number, line, data, (), *block.span())


def _has_other_units(data: object) -> bool:
    """Return whether the document is for a tool whose `resources.limits` are not quantities.

    In Docker Compose, `512m` means megabytes. In a Drone pipeline, `cpu: 1000` means one core.
    """
    if get_field(data, "kind") == "pipeline":
        return True
    services = as_mapping(get_field(data, "services")).values()
    return any(get_field(service, "deploy", "resources") for service in services)
