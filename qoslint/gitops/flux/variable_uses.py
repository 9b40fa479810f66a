"""The Flux variables that quantities and classes use, and whether Flux supplies them.

Flux replaces an unset variable with nothing, and substitutes only if `postBuild` is set:

    memory: ${SIZE}         with SIZE=1Gi    memory: 1Gi
                            with others      memory:
                            with none        memory: ${SIZE}

So the uses are searched in the text before substitution.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from functools import lru_cache
from typing import NamedTuple

from qoslint.core.fields import as_mapping, iter_children
from qoslint.core.span import FieldPath
from qoslint.gitops.flux.substitution import is_substitution_disabled
from qoslint.renderers.kustomize.documents import split_build_output
from qoslint.renderers.target import RenderTarget
from qoslint.source.document import Document, parse_if_text
from qoslint.source.embedded import StringReader

_EXPRESSION = re.compile(r"(?<!\$)\$\{(?P<name>\w++)(?P<default>=|:[-=?+])?[^}\n]{0,999}\}")
_RESOURCE_LISTS = frozenset(
    {
        "default",
        "defaultRequest",
        "hard",
        "limits",
        "max",
        "min",
        "overhead",
        "podFixed",
        "requests",
    }
)
_RESOURCE = re.compile("cpu|memory|storage|hugepages|gpu")
"""Under other keys, `limits` and the like may be about anything."""
_CLASS_FIELDS = ("priorityclassname", "runtimeclassname")
_MAX_DEPTH = 50
_MAX_STRING_DEPTH = 8


class VariableUse(NamedTuple):
    """A variable in a field. For YAML in a string, `path` leads to the string."""

    name: str
    path: FieldPath
    is_supplied: bool
    """Whether Flux substitutes a value or a default, or has a source that is not in Git."""
    is_assumed: bool
    """Whether only a source that is not in Git can supply it."""


def list_variable_names(text: str) -> list[str]:
    """Return the variables that a text reads. `$${NAME}` is an escape, and reads none."""
    return [match["name"] for match in _EXPRESSION.finditer(text)]


def mask_variables(text: str) -> str:
    """Overwrite each variable with letters, so that `{cpu: ${CPU}}` parses and no column moves."""
    return _EXPRESSION.sub(lambda match: "x" * len(match[0]), text)


def read_unsubstituted(document: Document) -> object:
    """Return the data of a document before `postBuild`, or None if it has no variables."""
    rendered = document.source.rendered
    if rendered is None or "${" not in rendered.unsubstituted:
        return None
    # A value can contain a document separator, and so add documents.
    text = "".join(_split_texts(rendered.unsubstituted)[document.number :][:1])
    return parse_if_text(text) if "${" in text else None


@lru_cache(maxsize=16)  # The documents of a build are read one after another.
def _split_texts(output: str) -> tuple[str, ...]:
    return tuple(item.text for item in split_build_output(output))


def iter_variable_uses(
    data: object, target: RenderTarget, strings: StringReader
) -> Iterator[VariableUse]:
    """Yield the variables in the quantities and classes of an object that `target` builds."""
    variables = None if is_substitution_disabled(data) else target.substitution.variables
    for path, text in _iter_settings(data, (), strings):
        for match in _EXPRESSION.finditer(text):
            name, has_default = match["name"], bool(match["default"])
            is_in_git = name in (variables or ()) or has_default
            may_be_defined = is_in_git or not target.substitution.is_complete
            is_supplied = variables is not None and may_be_defined
            yield VariableUse(name, path, is_supplied, is_assumed=is_supplied and not is_in_git)


def _iter_settings(
    value: object, path: FieldPath, strings: StringReader, depth: int = 0
) -> Iterator[tuple[FieldPath, str]]:
    """Yield the quantities and classes that have an expression, even in Helm values or a patch."""
    if isinstance(value, dict | list):
        for key, item in iter_children(value):
            yield from _iter_settings(item, (*path, key), strings, depth)
    elif isinstance(value, str) and "${" in value:
        parent, key = map(str, ("", "", *path)[-2:])
        is_quantity = parent in _RESOURCE_LISTS and _RESOURCE.search(key)
        if is_quantity or key.lower().endswith(_CLASS_FIELDS):
            yield path, value
        elif "\n" in value and len(path) < _MAX_DEPTH and depth < _MAX_STRING_DEPTH:
            root = (key,) if key in _RESOURCE_LISTS else ()
            for text in _list_string_settings(value, root, strings, depth + 1):
                yield path, text


@lru_cache(maxsize=10_000)  # Aliases can repeat a string.
def _list_string_settings(
    text: str, root: FieldPath, strings: StringReader, depth: int
) -> Sequence[str]:
    """Return the distinct settings in a string. `depth` counts it and the strings around it."""
    found = []
    for _, document in strings.read(text):
        settings = _iter_settings(as_mapping(document.data), root, strings, depth)
        found += [setting for _, setting in settings]
    return tuple(dict.fromkeys(found))
