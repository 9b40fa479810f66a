"""The key of a release's values that an error of Helm names.

The key is recognized in the text, and counts only if the release sets it:

    at '/ingress': additional properties 'class' not allowed       ingress.class
    - ingress.tls: Invalid type. Expected: array                   ingress.tls
    wrong type for value (at {{ .Values.image.tag }})              image.tag, or image if it is text
    `mode` has been removed, use `controller.replicas`             mode, the first one that is set
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence

from qoslint.core.span import FieldPath, list_parent_paths, walk_fields
from qoslint.renderers.errors import HelmCause, RenderError
from qoslint.renderers.helm.values import merge_layers
from qoslint.renderers.records import ValuesLayer

_NAMED_KEY = re.compile(
    r"at '(?P<pointer>[^' ]*)': (?:additional properties '(?P<extra>[^' ]+)')?"
    r"|- (?P<parent>[\w.()-]+): (?:Additional property (?P<child>\S+))?"
    r"|\bValues\.(?P<expression>[\w.]+)"
    r"|[`'\"](?P<quoted>[\w.-]+)[`'\"]"
    r"|\b(?P<word>[a-z]\w*(?:\.[\w-]+)+|[a-z]+[A-Z]\w*)"
)


def find_named_key(cause: HelmCause, layers: Sequence[ValuesLayer]) -> FieldPath:
    """Return the first innermost key in an error that the layers set, or () if there is none."""
    try:
        values = dict(walk_fields(merge_layers(layers)))
    except RenderError:
        return ()
    keys = list(_iter_set_keys(cause, values))
    # A schema complains about each section on the way to the wrong key, as in `'allOf' failed`.
    sections = {parent for key in keys for parent in list_parent_paths(key)}
    innermost = (key for key in keys if not (cause.is_schema_error and key in sections))
    return next(innermost, ())


def _iter_set_keys(cause: HelmCause, values: Mapping[FieldPath, object]) -> Iterator[FieldPath]:
    by_name = {tuple(map(str, key)): key for key in values}
    in_subcharts = {name[1:]: key for name, key in by_name.items() if f" {name[0]}:" in cause.text}
    for name in _iter_names(f"{cause.text} {cause.expression}"):
        if key := by_name.get(name) or in_subcharts.get(name):
            yield key
            continue
        for end in range(len(name) - 1, 0, -1):
            if (parent := by_name.get(name[:end])) and not isinstance(values[parent], dict):
                yield parent
                break


def _iter_names(message: str) -> Iterator[tuple[str, ...]]:
    for match in _NAMED_KEY.finditer(message):
        if match["pointer"] is not None:
            steps = [*match["pointer"].split("/"), match["extra"]]
        elif match["parent"]:
            steps = [*match["parent"].removeprefix("(root)").split("."), match["child"]]
        else:
            steps = (match["expression"] or match["quoted"] or match["word"]).split(".")
        if name := tuple(filter(None, steps)):
            yield name
