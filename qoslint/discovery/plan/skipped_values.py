"""Values files that are checked as they are written.

These are the files that no target reads, such as those of a script or a templated helmfile, and the
defaults of the repository's charts, which also size the components that are switched off.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from functools import partial

from qoslint.core.span import LineIndex
from qoslint.discovery.inference.other_tools import is_other_format
from qoslint.discovery.plan.accounting import is_yaml_template
from qoslint.discovery.result import RenderBatch
from qoslint.discovery.targets import TargetStatus
from qoslint.renderers.parsing import ParsedFile, UnreadReason
from qoslint.source.document import AnyDocument, Document, InvalidDocument, Source, parse_documents
from qoslint.source.files.encoding import read_text
from qoslint.source.files.recorder import RecordingTree
from qoslint.source.files.remote import is_mounted
from qoslint.source.files.worktree import SkipReason, WorkTree
from qoslint.source.path_roles import is_vendored
from qoslint.source.syntax.loader import AliasBudget, YamlError
from qoslint.source.syntax.templates import load_template

_SKIPPED_REASONS = (UnreadReason.VALUES, UnreadReason.NO_KIND)
_RESOURCE_LIST = re.compile(r"""(?:requests|limits)["']?:""")
_LIMITS = re.compile(r"""^[^#\n]*\blimits["']?:""", re.MULTILINE)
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
    # The layers of a release are checked after merging.
    layers = {layer.file for target in batch.unresolved for layer in target.release.layers}
    inputs = {file for result in batch.results for file in result.inputs}
    candidates = []
    for file, parsed in files.items():
        is_skipped = parsed.reason in _SKIPPED_REASONS or (
            is_yaml_template(file) and parsed.reason is SkipReason.NOT_YAML
        )
        if is_skipped and file not in layers and not file.endswith(".json"):
            candidates.append(file)
    found = tree.recorder.search_files("resource list", candidates, partial(_has_quantities, tree))
    links = {file for file in found if tree.resolve(file) != file}
    rendered = {file for file in links if tree.resolve(file) in inputs}  # Their values are checked.
    return [file for file in found if file not in rendered]


def _has_quantities(tree: WorkTree, file: str) -> bool:
    text = read_text(tree, file) or ""
    return _RESOURCE_LIST.search(text) is not None and not is_other_format(file, text)


def read_skipped_values(tree: WorkTree, files: Iterable[str]) -> Iterator[Document]:
    """Yield the documents of the files. In a template, each literal resource block is one."""
    alias_budget = AliasBudget()
    for file in files:
        source = Source(file, file, read_text(tree, file) or "", is_template=is_yaml_template(file))
        yield from _parse_values(source, alias_budget)


def read_chart_defaults(tree: WorkTree, targets: Iterable[TargetStatus]) -> Iterator[Document]:
    """Yield the values.yaml of each chart in the repository that a loaded target has rendered."""
    files: set[str] = set()
    for target in targets:
        if target.reason is None and not target.is_skipped:
            files.update(list_own_defaults(target))
    return read_skipped_values(tree, [file for file in sorted(files) if _has_limits(tree, file)])


def list_own_defaults(target: TargetStatus) -> list[str]:
    """Return the values.yaml of each chart of a target that the repository maintains."""
    files = []
    for file in target.inputs:
        if not file.endswith("values.yaml") or is_mounted(file) or is_vendored(file):
            continue
        directory, name = posixpath.split(file)
        if name == "values.yaml" and posixpath.join(directory, "Chart.yaml") in target.inputs:
            files.append(file)
    return files


def _has_limits(tree: WorkTree, file: str) -> bool:
    return _LIMITS.search(read_text(tree, file) or "") is not None


def _parse_values(source: Source, alias_budget: AliasBudget) -> Iterator[Document]:
    items = [] if source.is_template else list(parse_documents(source, alias_budget))
    if source.is_template or any(map(_has_template_syntax, items)):
        yield from _iter_literal_blocks(source._replace(is_template=True))
        return
    for item in items:
        if isinstance(item, Document):
            yield item


def _has_template_syntax(item: AnyDocument) -> bool:
    return isinstance(item, InvalidDocument) and item.reason is SkipReason.TEMPLATE


def _iter_literal_blocks(source: Source) -> Iterator[Document]:
    lines = LineIndex(source.text)
    for number, block in enumerate(_LITERAL_BLOCK.finditer(source.text)):
        with suppress(YamlError):
            data = load_template(block[0], max_aliased=0).value
            line = lines.position(block.start()).line
            yield Document(source, number, line, data, (), *block.span())
