"""The leaf values of a build's inputs, which are the possible sources of built fields."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache, partial
from itertools import chain, islice
from pathlib import Path
from typing import NamedTuple

from qoslint.core.fields import get_str
from qoslint.core.results.findings import FieldPart, Location
from qoslint.core.span import FieldPath, Position, Span, get_at_path
from qoslint.renderers.kustomize.documents import read_checkout_file
from qoslint.renderers.kustomize.inputs import BuildInputs
from qoslint.renderers.kustomize.kustomization import InputRole
from qoslint.source.document import Document, Source, parse_valid_documents
from qoslint.source.embedded import StringReader, build_string_path
from qoslint.source.locations import locate_field
from qoslint.source.syntax.scalars import resolve_plain_scalar

ADDITIONS_FILE = ""
"""Placeholder file name for the additions of a GitOps controller."""

_MAX_LEAVES = 400_000
_MAX_COPIED_STEPS = 200_000
"""The total length of the paths in the copies of strings. A usual patch has about 50 steps."""
_SEARCHED_ROLES = frozenset(
    {
        InputRole.KUSTOMIZATION,
        InputRole.BASE,
        InputRole.PLUGIN_CONFIG,
        InputRole.PATCH,
        InputRole.REPLACEMENT,
        InputRole.VALUES,
    }
)
_LITERAL_LINE = re.compile(
    r"""^[ \t]*(?:-[ \t]+)?([\w.-]+):[ \t]+(["']?)([^\s"'{}#&*|>]+)\2[ \t]*(?:#.*)?$"""
)
_INLINE_YAML_ROLES = frozenset(
    {InputRole.KUSTOMIZATION, InputRole.PLUGIN_CONFIG, InputRole.REPLACEMENT}
)
# These keys select or merge objects, so changing them can change the structure of the output.
_STRUCTURAL_KEYS = frozenset(
    {
        *("apiVersion", "kind", "name", "namespace", "labels", "annotations", "selector"),
        *("matchLabels", "target", "targets", "source", "select", "reject", "options", "metadata"),
        *(
            "files",
            "envs",
            "fieldPath",
            "fieldPaths",
            "op",
            "path",
            "from",
            "behavior",
            "type",
            "$patch",
        ),
        *("containerPort", "port", "mountPath", "devicePath", "topologyKey", "protocol", "ip"),
    }
)
_PATH_LIST_FIELDS = frozenset({"resources", "bases", "components", "crds", "configurations"})


class InputDocument(NamedTuple):
    """A document among the inputs of a build.

    For YAML embedded in a string, such as an inline patch, `parent` is the enclosing document and
    the path of the string.
    """

    document: Document
    parent: tuple[InputDocument, FieldPath] | None = None

    @property
    def file(self) -> str:
        """The path of the containing file."""
        return self.document.source.path

    def find_in_file(self, path: FieldPath) -> tuple[Document, FieldPath]:
        """Return the outermost document, and the path that leads from there to a field."""
        if self.parent is None:
            return self.document, path
        parent, string = self.parent
        steps = build_string_path(self.document.source.text, self.document.number, path)
        return parent.find_in_file((*string, *steps))


@dataclass(frozen=True, slots=True, eq=False)
class InputLeaf:
    """A scalar or empty collection in an input document."""

    source: InputDocument
    path: FieldPath
    value: object
    span: Span | None = None
    """The value's position. Set only for Helm templates, which cannot be parsed as YAML."""

    @property
    def key(self) -> str:
        """The field's key or, in a JSON patch, the key that the operation sets."""
        if self.path[-1:] == ("value",):
            return get_last_key(parse_patch_pointer(self))
        return get_last_key(self.path)

    @property
    def target_path(self) -> FieldPath:
        """The path in the object. In a JSON patch, that starts with the operation's `path`."""
        if self.path[1:2] != ("value",) or not isinstance(self.path[0], int):
            return self.path
        return (*parse_patch_pointer(replace(self, path=self.path[:2])), *self.path[2:])

    @property
    def is_structural(self) -> bool:
        """Whether changing the leaf can affect more than a value in the output."""
        if len(self.path) == 2 and self.path[0] in _PATH_LIST_FIELDS:
            return True
        return not _STRUCTURAL_KEYS.isdisjoint(step for step in self.path if isinstance(step, str))


def get_last_key(path: FieldPath) -> str:
    """Return the last mapping key of a path, or "" if there is none."""
    return next((step for step in reversed(path) if isinstance(step, str)), "")


def collect_input_leaves(
    checkout: Path, inputs: BuildInputs, additions: Mapping[str, object]
) -> list[InputLeaf]:
    """Return the leaves of the manifests, patches, kustomizations, charts and additions."""
    files = _iter_input_files(checkout, inputs, additions)
    leaves = chain(_iter_template_leaves(checkout, inputs), _iter_document_leaves(files))
    return list(islice(leaves, _MAX_LEAVES))


def iter_leaf_values(path: FieldPath, value: object) -> Iterator[tuple[FieldPath, object]]:
    """Yield (path, value) for each non-null scalar and empty collection in `value`."""
    pending = [(path, value)]
    while pending:
        current_path, current = pending.pop()
        if isinstance(current, dict) and current:
            pending.extend(((*current_path, key), current[key]) for key in reversed(current))
        elif isinstance(current, list) and current:
            indexes = reversed(range(len(current)))
            pending.extend(((*current_path, index), current[index]) for index in indexes)
        elif current is not None:
            yield current_path, current


def _iter_input_files(
    checkout: Path, inputs: BuildInputs, additions: Mapping[str, object]
) -> Iterator[tuple[InputRole, Sequence[Document]]]:
    if additions:
        text = json.dumps(dict(additions), indent=1)
        yield InputRole.KUSTOMIZATION, parse_valid_documents(ADDITIONS_FILE, text)
    values = dict.fromkeys(_glob_chart_files(checkout, inputs, "values.yaml"), InputRole.VALUES)
    for file, role in {**inputs.files, **values}.items():
        content = read_checkout_file(checkout, file) if role in _SEARCHED_ROLES else None
        yield role, parse_valid_documents(file, content or "")


def _glob_chart_files(checkout: Path, inputs: BuildInputs, pattern: str) -> Iterator[str]:
    for directory in inputs.charts:
        for path in sorted((checkout / directory).rglob(pattern)):
            if path.is_file():
                yield path.relative_to(checkout).as_posix()


def _iter_template_leaves(checkout: Path, inputs: BuildInputs) -> Iterator[InputLeaf]:
    """Yield the literal `key: value` lines of chart templates."""
    for file in _glob_chart_files(checkout, inputs, "templates/**/*"):
        content = read_checkout_file(checkout, file) or ""
        template = InputDocument(Document(Source(file, file, content), 0, 1, None))
        for number, line in enumerate(content.split("\n"), 1):
            match = _LITERAL_LINE.fullmatch(line.rstrip("\r"))
            if match is None:
                continue
            key, quote, value = match.groups()
            start = Position(number, match.start(2) + 1)
            end = Position(number, start.column + len(f"{quote}{value}{quote}"))
            yield InputLeaf(template, (key,), _parse_scalar(quote, value), Span(start, end))


def _parse_scalar(quote: str, value: str) -> object:
    return value if quote else resolve_plain_scalar(value)


def _iter_document_leaves(
    files: Iterable[tuple[InputRole, Sequence[Document]]],
) -> Iterator[InputLeaf]:
    """Yield the leaves of each document and, recursively, of the documents in its strings.

    A string is read once. Its copies need leaves too, because equal patches can have different
    targets, but aliases can make any number of copies.
    """
    steps_left = _MAX_COPIED_STEPS
    for role, documents in files:
        parse = cache(partial(_parse_string, StringReader()))
        leaves: dict[Document, list[tuple[FieldPath, object]]] = {}
        pending = [InputDocument(document) for document in reversed(documents)]
        while pending:
            source = pending.pop()
            document = source.document
            if document not in leaves:
                leaves[document] = list(islice(iter_leaf_values((), document.data), _MAX_LEAVES))
            elif steps_left > 0:
                steps_left -= sum(len(path) for path, _ in leaves[document])
            else:
                continue
            for path, value in leaves[document]:
                yield InputLeaf(source, path, value)
                if role in _INLINE_YAML_ROLES and isinstance(value, str):
                    for inline in parse(source.file, value):
                        pending.append(InputDocument(inline, (source, path)))


def _parse_string(strings: StringReader, file: str, text: str) -> list[Document]:
    if not (_may_be_yaml(text) and strings.spend_budget(text)):
        return []
    documents = parse_valid_documents(file, text)
    return [item for item in documents if isinstance(item.data, dict | list)]


def _may_be_yaml(text: str) -> bool:
    return text.lstrip().startswith(("{", "[")) or ": " in text


def parse_patch_pointer(leaf: InputLeaf) -> FieldPath:
    """Return the target path of the enclosing JSON patch operation (RFC 6902)."""
    operation = get_at_path(leaf.source.document.data, leaf.path[:-1])
    steps = get_str(operation, "path").split("/")
    return tuple(step.replace("~1", "/").replace("~0", "~") for step in steps if step)


def locate_input_field(source: InputDocument, path: FieldPath, part: FieldPart) -> Location:
    """Return the file location of a field, even in an embedded document."""
    document, full_path = source.find_in_file(path)
    span, exact = locate_field(document, full_path, part)
    if source.parent and not exact:  # An escaped string stands for each field that it has.
        exact = locate_field(source.document, path, part)[1]
    return Location(document.source.path, span, exact)
