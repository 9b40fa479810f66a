"""QOS710: a resource or priority field is misspelled, at the wrong level or set twice."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import TypeGuard

from qoslint.analysis.declared_objects import DeclaredObject
from qoslint.analysis.misplaced_fields import (
    MisplacedField,
    find_duplicate_fields,
    find_misplaced_fields,
)
from qoslint.cluster.manifests.objects import RESOURCE_LISTS, KubeObject
from qoslint.cluster.manifests.quantities import AuthoredQuantity, find_requests_above_limits
from qoslint.cluster.manifests.resource_blocks import is_custom_resource
from qoslint.core.errors import find_closest_match
from qoslint.core.fields import as_mapping, get_field
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import (
    OBJECT,
    BuiltinProblem,
    Edit,
    EditValue,
    FieldPart,
    LossKind,
    LostValues,
    Problem,
    RemoveField,
    SetField,
)
from qoslint.core.span import FieldPath, format_field_path, get_at_path, split_lines, walk_fields
from qoslint.core.text import join_truncated, join_with_and, join_with_or
from qoslint.source.document import parse_if_text
from qoslint.source.files.paths import is_under_templates
from qoslint.source.locations import locate_field
from qoslint.source.masking.messages import hide_joined_entry, hide_joined_words


def check_declared(declared: DeclaredObject) -> Iterator[Problem]:
    """Report each duplicate key, and the misplaced fields of each mapping as one mistake."""
    obj = declared.object
    by_parent = group_by(find_misplaced_fields(declared), lambda field: field.path[:-1])
    for parent, fields in by_parent.items():
        names = join_with_and(f"`{field.path[-1]}`" for field in fields)
        verb = "has" if len(fields) == 1 else "have"
        place = _describe_place(parent)
        message = f"In {OBJECT}, {names} {verb} no effect {place}."
        yield BuiltinProblem(
            obj.field_ref(fields[0].path, FieldPart.PLACEMENT),
            message,
            help=" ".join(dict.fromkeys(field.remedy for field in fields)),
            edits=_build_edits(obj, fields),
            lost=_collect_lost_values(declared, fields),
        )
    if key := declared.discarding_key:
        is_repeated = key.lost.kind is not LossKind.UNKNOWN_FIELD
        report = _report_repeated_key if is_repeated else _report_operation_field
        # One line of a template can give each release other values.
        yield replace(
            report(obj, key.path, key.lost),
            group_key=f"{key.location} {key.path}",
            stable_key=f"{key.location.file} {format_field_path(key.path)}",
        )
    elif not declared.is_values:
        for path, lost in find_duplicate_fields(obj):
            is_template = obj.is_rendered and is_under_templates(obj.origin_file)
            if is_template and path[-1] == "resources":
                yield _report_repeated_block(obj, path, lost)
            else:
                yield _report_repeated_key(obj, path, lost)


def _report_repeated_block(obj: KubeObject, path: FieldPath, lost: LostValues) -> BuiltinProblem:
    """Point at the template. The values that fill the two blocks are not at fault."""
    return BuiltinProblem(
        obj.field_ref(path, FieldPart.PLACEMENT),
        f"The chart's template writes `resources` twice {_describe_place(path[:-1])}, "
        f"so {OBJECT} does not get {_join_settings(lost)}.",
        help="In the template, move one block to the container that it is for, or remove it. "
        "If the chart is not yours, use another version of it, or patch the rendered manifest.",
        lost=lost,
    )


def _report_repeated_key(obj: KubeObject, path: FieldPath, lost: LostValues) -> BuiltinProblem:
    key, place = path[-1], f" {_describe_place(path[:-1])}" if len(path) > 1 else ""
    message = f"`{key}` is set twice{place}, so {OBJECT} does not get {_join_settings(lost)}."
    if lost.kind is LossKind.REPEATED_AMOUNT:
        missing = join_with_or(sorted({format_field_path(other[-2:]) for other, _ in lost.values}))
        message = f"`{key}` is set twice{place}, and this block gives {OBJECT} no {missing}."
    advice = f"Merge the two `{key}` entries into one."
    if key in RESOURCE_LISTS:
        other = next(name for name in RESOURCE_LISTS if name != key)
        advice = f"If one of them is meant to be `{other}`, rename it. Otherwise, merge the two."
    elif key == "resources":
        advice = "If one of them is for another container, move it there. Otherwise, merge the two."
    elif key in ("cpu", "memory"):
        advice = (
            "If one of them is meant for another resource, rename it. If one is a request and the "
            "other a limit, put them under `requests` and `limits`. Otherwise, remove one."
        )
    elif path[1:] == ("value",):
        advice = "Start each operation of the patch with `-`, and give it only one `value`."
    return BuiltinProblem(obj.field_ref(path), message, help=advice, lost=lost)


def _report_operation_field(obj: KubeObject, path: FieldPath, lost: LostValues) -> BuiltinProblem:
    key = str(path[-1])
    advice = f"Indent `{key}` so that it is inside `value`. Add `value:` above it if there is none."
    if find_closest_match(key.lower(), ["value"]):
        advice = f"Rename `{key}` to `value`."
    return BuiltinProblem(
        obj.field_ref(path),
        f"Kustomize ignores `{key}` in an operation of a JSON patch, "
        f"so {OBJECT} does not get {_join_settings(lost)}.",
        help=advice,
        lost=lost,
    )


def _join_settings(lost: LostValues) -> str:
    settings = set()
    for path, value in lost.values:
        keys = tuple(step for step in path[-2:] if isinstance(step, str))
        settings.add(f"{format_field_path(keys)} {hide_joined_entry(str(value))}")
    return join_truncated(sorted(settings))


def _collect_lost_values(declared: DeclaredObject, fields: list[MisplacedField]) -> LostValues:
    """Return the scalars in the fields of one mapping, and whether that takes arbitrary keys."""
    obj, values = declared.object, set()
    for field in fields:
        content = get_at_path(obj.data, field.path)
        if isinstance(content, str) and "\n" in content:  # Argo CD's `values` is YAML in a string.
            content = parse_if_text(content)
        for path, value in [(field.path, content), *walk_fields(content, field.path)]:
            if not isinstance(value, dict | list):
                values.add((path, str(value)))
    is_in_metadata = fields[0].path[-2:-1] in (("labels",), ("annotations",))
    is_free_form = is_in_metadata or is_custom_resource(obj)
    kind = LossKind.FREE_FORM_FIELD if is_free_form else LossKind.UNKNOWN_FIELD
    return LostValues(kind, frozenset(values))


def _describe_place(path: FieldPath) -> str:
    if len(path) == 1 and isinstance(path[0], int):
        return "in one operation"
    mapping = format_field_path(path).split("template.spec.")[-1]
    return f"under `{mapping}`" if mapping else "at the top level"


def _build_edits(obj: KubeObject, fields: list[MisplacedField]) -> tuple[Edit, ...]:
    """Move all the fields, or none if any move is ambiguous or would lose a value or comment."""
    edits: list[Edit] = []
    for field in fields:
        value, destination = get_at_path(obj.data, field.path), field.destination
        if destination is None or get_at_path(obj.data, destination) or not _is_writable(value):
            return ()
        if destination[:-1] != field.path[:-1] and _has_comment(obj, field.path):
            return ()
        if _puts_request_above_limit(obj, destination, value):
            return ()
        edits += RemoveField(obj.field_ref(field.path)), SetField(obj.field_ref(destination), value)
    return tuple(edits)


def _puts_request_above_limit(obj: KubeObject, destination: FieldPath, value: object) -> bool:
    """Return whether the API server would reject the value once it has an effect."""
    for size in range(1, min(len(destination), 3) + 1):
        if destination[-size] == "resources":
            block = destination[: len(destination) - size + 1]
            break
    else:
        return False
    for key in reversed(destination[len(block) :]):
        value = {key: value}
    quantities = []
    for resources in (get_at_path(obj.data, block), value):
        for section in RESOURCE_LISTS:
            for name, amount in as_mapping(get_field(resources, section)).items():
                quantities.append(AuthoredQuantity((section, name), name, amount))
    return any(find_requests_above_limits(quantities))


def _has_comment(obj: KubeObject, path: FieldPath) -> bool:
    document = obj.document
    if "#" not in document.text:
        return False
    (start, end), _ = locate_field(document, (*obj.id.root, *path))
    lines = split_lines(document.text)[start.line - document.line : end.line - document.line + 1]
    return any("#" in line for line in lines)


def _is_writable(value: object) -> TypeGuard[EditValue]:
    if isinstance(value, dict):
        return all(map(_is_writable, value.values()))
    if isinstance(value, str):  # JSON and SARIF show the text of a fix.
        return hide_joined_words(value) == value
    return not isinstance(value, list)
