"""The additions to the configuration that qoslint prints for its users to paste.

A key may exist already, and a second one would not load. So the place decides the wording:

    Correction("context", ["a.yaml"])                   add `context: [a.yaml]` to .qoslint.yaml
    Correction("context", ["a.yaml"], extends=True)     add `a.yaml` to the list under `context` ...
    Correction("complete", False, entry="x.yaml:3")     add `complete: false` to the entry at ...
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from qoslint.core.fields import as_list
from qoslint.core.grouping import group_by
from qoslint.core.schema import Json
from qoslint.core.text import join_with_and
from qoslint.source.edit.annotated_yaml import format_flow_value

_FILE = ".qoslint.yaml"


class Correction(NamedTuple):
    """A value to add under one key, such as `exclude`, `context`, `clusters` or `paths`."""

    key: str
    value: Json
    extends: bool = False
    """Whether the key exists, so that the items of `value` go into its list."""
    entry: str = ""
    """The file and line of the entry of `clusters` that gets the key; "" for the top level."""


def format_corrections(corrections: Iterable[Correction], file: str = _FILE) -> str:
    """Return a clause that starts with "add", and says where each of the values goes."""
    edits = []
    for place, group in group_by(corrections, lambda item: _describe_place(item, file)).items():
        texts = [f"`{text}`" for correction in group for text in _iter_texts(correction)]
        edits.append(f"{join_with_and(texts)} to {place}")
    return f"add {', and '.join(edits)}"


def _describe_place(correction: Correction, file: str) -> str:
    key, entry = correction.key, correction.entry
    if entry:
        place = f"the entry at {entry}"
        return f"the `{key}` of {place}" if correction.extends else place
    return f"the list under `{key}` in {file}" if correction.extends else file


def _iter_texts(correction: Correction) -> Iterator[str]:
    format_value = _format_patterns if correction.key == "exclude" else format_flow_value
    if correction.extends:
        yield from map(format_value, as_list(correction.value))
    else:
        yield f"{correction.key}: {format_value(correction.value)}"


def _format_patterns(value: Json) -> str:
    """Quote each pattern, so that it stays valid when a user adds a wildcard."""
    return json.dumps(value, ensure_ascii=False)
