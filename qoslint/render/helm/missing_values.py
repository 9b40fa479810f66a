"""Placeholders for the values that a chart gets only when it is deployed.

A pipeline often runs `helm upgrade --set image.tag=...`, so the chart does not render from Git:

    at <.Values.image.repository>: nil pointer evaluating interface {}.repository

The next attempt sets `image.repository` to `${image.repository}`. It sets `image.tag` too, which
would silently be empty once `image` exists. A value that the templates test or have a default for
is optional. It stays unset, unless the line that uses it fails even so:

    {{ .Values.db.migrationUrl | default .Values.db.url | b64enc }}    db.url gets a placeholder

Helm does not notice every missing value. An output such as `image: web:` or `name: web-` counts as
a failure too, if an unset value explains it.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise

from qoslint.core.span import FileLine, get_at_path, walk_fields
from qoslint.render.helm.charts import ChartTree, walk_charts
from qoslint.render.helm.preparation import PreparedChart
from qoslint.render.helm.values import HelmValues, coalesce_values
from qoslint.render.records import HelmParameter
from qoslint.source.document import parse_valid_documents

_EMPTY_IMAGE_ERROR = "an image is incomplete"
_INCOMPLETE_NAME_ERROR = "a name or label is incomplete"
_EMPTY_IMAGE = re.compile(r' image: (?:\S*:|"")?$', re.MULTILINE)
_DANGLING_HYPHEN = re.compile(r""": ["']?-|\w-["']?(?: *$|[,}])""", re.MULTILINE)
_MAX_KEYS = 200
_REFERENCE = re.compile(r"\.Values((?:\.\w+){1,20})")
_OPTIONAL = re.compile(r"^[- ]*(?:else )?(?:if|with|range)\b|\b(?:default|coalesce|ternary)\b")
_FALLBACK = re.compile(r"\bdefault[\s(]++\$?\.Values\.([\w.]++)")
_DECISIVE_KEY = re.compile(r"resources|requests|limits|memory|cpu|priority", re.IGNORECASE)
"""Matches the values for which "unset" would be a guess about the result."""
_NIL_VALUE = re.compile(r"nil pointer|untyped nil|invalid value; expected|got interface \{\}")
_SCHEMA_ERRORS = (
    # Since Helm 3.18.5
    re.compile(r"- at '(?P<path>[\w/-]*)': missing propert(?:y|ies) (?P<names>.*)"),
    re.compile(r"- at '(?P<path>[\w/-]+)': (?:got null|minLength: got 0)(?P<names>)"),
    # Earlier versions
    re.compile(r"- (?:\(root\))?(?P<path>[\w.-]*): (?P<names>[\w-]+) is required"),
    re.compile(r"- (?P<path>[\w.-]+): (?:.*given: null|String length .* to 1$)(?P<names>)"),
)
_NAME = re.compile(r"[\w-]+")


@dataclass(frozen=True)
class _Reference:
    """A use of `.Values` in a template. `key` is dotted, and relative to the top-level chart."""

    key: str
    action: str
    """The text between the braces."""
    location: FileLine
    is_in_image: bool
    is_hyphenated: bool
    """Whether a hyphen joins the action to other text, as in `web-{{ .Values.env }}`."""


def iter_incomplete_fields(output: str) -> Iterator[str]:
    """Yield an error message for each kind of blank in the workloads of a rendered template."""
    if _EMPTY_IMAGE.search(output):
        yield _EMPTY_IMAGE_ERROR
    if "containers:" not in output or not _DANGLING_HYPHEN.search(output):
        return
    for document in parse_valid_documents("output", output):
        for path, value in walk_fields(document.data):
            is_name = path == ("metadata", "name") or path[-3:-1] == ("metadata", "labels")
            if is_name and isinstance(value, str) and value != value.strip("-"):
                yield _INCOMPLETE_NAME_ERROR
                return


def find_missing_values(
    prepared: PreparedChart, cause: str, location: FileLine
) -> tuple[HelmParameter, ...]:
    """Return parameters for the unset values that explain a template error, if there are any."""
    values = coalesce_values(prepared.tree, prepared.values)
    unset = [item for item in _iter_references(prepared.tree) if not _is_set(values, item.key)]
    optional = {item.key for item in unset if _OPTIONAL.search(item.action)}
    required: set[str] = set()
    if _NIL_VALUE.search(cause):
        on_line = [item for item in unset if item.location == location]
        quoted = tuple(_REFERENCE.findall(cause))
        failing = [item for item in on_line if f".{item.key}".endswith(quoted)] or on_line
        named = {item.key for item in failing}
        # Creating the parents of a key may be all that the line needs.
        if all(_find_unset_parent(values, key) == key for key in named):
            named = required = _find_blocking_keys(failing)
    elif cause == _EMPTY_IMAGE_ERROR or "yaml: " in cause:  # An empty tag leaves `image: web:`.
        named = {item.key for item in unset if item.is_in_image} - optional
    elif cause == _INCOMPLETE_NAME_ERROR:
        joined = _find_hyphenated_keys(unset, location.file)
        named = required = (joined - optional) or joined
    else:
        named = required = _find_required_keys(unset, cause, location)

    # The defaults of a subchart that is not fetched are no deploy-time values.
    if any(key.partition(".")[0] in prepared.missing_subcharts for key in named):
        return ()

    parents = tuple({f"{_find_unset_parent(values, key)}." for key in sorted(named)[:_MAX_KEYS]})
    keys = sorted(named | {item.key for item in unset if item.key.startswith(parents)})[:_MAX_KEYS]
    parameters = []
    for key in keys:
        if any(other.startswith(f"{key}.") for other in keys):
            continue
        if key in required or key not in optional or _DECISIVE_KEY.search(key):
            parameters.append(_build_placeholder(key))
        elif key in named:
            parameters.append(HelmParameter(key, "null"))  # This creates only its parents.
    return tuple(item for item in parameters if item not in prepared.chart.parameters)


def find_missing_properties(schema_error: str) -> tuple[HelmParameter, ...]:
    """Return parameters for the values that a schema requires, if nothing else is wrong."""
    keys = []
    for line in schema_error.splitlines():
        if not line.startswith("- "):
            continue
        match = next(filter(None, (pattern.match(line) for pattern in _SCHEMA_ERRORS)), None)
        if match is None:
            return ()
        path, names = _NAME.findall(match["path"]), _NAME.findall(match["names"])
        keys += [".".join((*path, name)) for name in names] or [".".join(path)]
    return tuple(map(_build_placeholder, sorted(keys)))


def _find_required_keys(unset: Sequence[_Reference], message: str, location: FileLine) -> set[str]:
    """Find the subject of a `required` or `fail` call.

    For a call in a named template, Helm gives only the message and the line of the `include`.
    """
    words = set(re.findall(r"\w+(?:\.\w+)*", message.replace(".Values.", "")))
    keys = set()
    for item in unset:
        is_call = "required" in item.action and (
            message in item.action or item.location == location
        )
        if is_call or ("." in item.key and item.key in words):
            keys.add(item.key)
    return keys


def _find_hyphenated_keys(unset: Sequence[_Reference], file: str) -> set[str]:
    """Find the values that a template joins with a hyphen, on a line that does not test them."""
    own = [item for item in unset if item.location.file == file]
    tested = {(item.key, item.location) for item in own if _OPTIONAL.search(item.action)}
    return {
        item.key for item in own if item.is_hyphenated and (item.key, item.location) not in tested
    }


def _find_blocking_keys(references: Sequence[_Reference]) -> set[str]:
    """Choose among the unset values on a failing line. Setting more could enable other pods."""
    unguarded = {item.key for item in references if not _OPTIONAL.search(item.action)}
    if unguarded or not references:
        return unguarded
    for item in reversed(references):
        if item.key.endswith(tuple(_FALLBACK.findall(item.action))):
            return {item.key}
    return {references[-1].key}


def _iter_references(tree: ChartTree) -> Iterator[_Reference]:
    for chart in walk_charts(tree):
        scope = "".join(f"{name}." for name in chart.path.split("/charts/")[1:])
        for name, content in chart.files.items():
            if name.startswith("templates/"):
                file, _ = chart.locate_file(name)
                yield from _scan_template(content.decode(errors="replace"), file, scope)


def _scan_template(text: str, file: str, scope: str) -> Iterator[_Reference]:
    for number, line in enumerate(text.split("\n"), start=1):
        is_image = line.lstrip(" -").startswith("image:")
        for before, part in pairwise(line.split("{{")):
            action, _, after = part[:1000].partition("}}")
            is_hyphenated = before.endswith("-") or after.startswith("-")
            for key in _REFERENCE.findall(action):
                yield _Reference(
                    scope + key[1:], action, FileLine(file, number), is_image, is_hyphenated
                )


def _is_set(values: HelmValues, key: str) -> bool:
    return get_at_path(values, tuple(key.split("."))) not in (None, "")


def _find_unset_parent(values: HelmValues, key: str) -> str:
    """Return the outermost unset key on the way to `key`, which may be `key` itself."""
    while (parent := key.rpartition(".")[0]) and not _is_set(values, parent):
        key = parent
    return key


def _build_placeholder(key: str) -> HelmParameter:
    return HelmParameter(key, f"${{{key}}}", literal=True)
