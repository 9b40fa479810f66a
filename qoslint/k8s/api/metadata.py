"""Decoding and validation of object metadata, labels and label selectors.

Mirrors, in `staging/src/k8s.io/apimachinery/pkg`: `apis/meta/v1/types.go ObjectMeta`,
`apis/meta/v1/validation/validation.go`, `project/validation/objectmeta.go ValidateObjectMeta` and
`labels/selector.go`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import NamedTuple

from qoslint.k8s.api.decoding import (
    decode_list,
    decode_mapping,
    decode_string,
    decode_string_map,
    decode_strings,
)
from qoslint.k8s.api.pod import FieldPath
from qoslint.k8s.api.validation.field import (
    APIField,
    FieldError,
    forbidden,
    invalid,
    required,
    too_long,
)
from qoslint.k8s.api.validation.names import is_qualified_name, is_valid_label_value, utf8_length


class LabelSelectorRequirement(NamedTuple):
    """An item of `matchExpressions`."""

    key: str
    operator: str
    values: tuple[str, ...] = ()

    def matches(self, labels: Mapping[str, str]) -> bool:
        """Return whether the labels meet the requirement. An unknown operator never matches.

        Mirrors `staging/src/k8s.io/apimachinery/pkg/labels/selector.go Requirement.Matches`.
        """
        match self.operator:
            case "In":
                return labels.get(self.key) in self.values
            case "NotIn":
                return labels.get(self.key) not in self.values
            case "Exists":
                return self.key in labels
            case "DoesNotExist":
                return self.key not in labels
        return False


class LabelSelector(NamedTuple):
    """A selector; without requirements it selects everything."""

    match_labels: tuple[tuple[str, str], ...] = ()
    match_expressions: tuple[LabelSelectorRequirement, ...] = ()

    def matches(self, labels: Mapping[str, str]) -> bool:
        """Return whether the labels satisfy every requirement."""
        return all(labels.get(key) == value for key, value in self.match_labels) and all(
            requirement.matches(labels) for requirement in self.match_expressions
        )

    def to_json(self) -> dict[str, object]:
        """Return the JSON form that validation errors display."""
        expressions = [
            {"key": item.key, "operator": item.operator, "values": list(item.values)}
            for item in self.match_expressions
        ]
        parts = {"matchLabels": dict(self.match_labels), "matchExpressions": expressions}
        return {key: part for key, part in parts.items() if part}


def decode_label_selector(value: object, path: FieldPath) -> LabelSelector | None:
    """Decode the selector at `path`, or raise DecodeError; null gives None."""
    if value is None:
        return None
    data = decode_mapping(value, path)
    labels = decode_string_map(data, "matchLabels", path)
    expressions = decode_list(data, "matchExpressions", _decode_requirement, path)
    return LabelSelector(tuple(labels.items()), expressions)


def _decode_requirement(value: object, path: FieldPath) -> LabelSelectorRequirement:
    data = decode_mapping(value, path)
    return LabelSelectorRequirement(
        decode_string(data, "key", path),
        decode_string(data, "operator", path),
        decode_strings(data, "values", path),
    )


def validate_labels(labels: Iterable[tuple[str, str]], field: APIField) -> Iterator[FieldError]:
    """Validate label keys and values (`ValidateLabels`)."""
    for key, value in labels:
        for message in is_qualified_name(key):
            yield invalid(field.key(key).printed_as(field), key, message)
        for message in is_valid_label_value(value):
            yield invalid(field.key(key).printed_as(field), value, message)


def validate_label_selector(selector: LabelSelector, field: APIField) -> Iterator[FieldError]:
    """Validate a label selector (`ValidateLabelSelector`)."""
    if selector.match_labels:
        yield from validate_labels(selector.match_labels, field.child("matchLabels"))
    for index, requirement in enumerate(selector.match_expressions):
        yield from _validate_requirement(requirement, field.child("matchExpressions").item(index))


def _validate_requirement(
    requirement: LabelSelectorRequirement, field: APIField
) -> Iterator[FieldError]:
    match requirement.operator:
        case "In" | "NotIn":
            if not requirement.values:
                yield required(
                    field.child("values"), "must be specified when `operator` is 'In' or 'NotIn'"
                )
        case "Exists" | "DoesNotExist":
            if requirement.values:
                yield forbidden(
                    field.child("values"),
                    "may not be specified when `operator` is 'Exists' or 'DoesNotExist'",
                )
        case operator:
            yield invalid(field.child("operator"), operator, "not a valid selector operator")
    for message in is_qualified_name(requirement.key):
        yield invalid(field.child("key"), requirement.key, message)
    for index, value in enumerate(requirement.values):
        for message in is_valid_label_value(value):
            yield invalid(field.child("values").item(index), value, message)


MIRROR_ANNOTATION = "kubernetes.io/config.mirror"
_MAX_ANNOTATIONS_BYTES = 256 * 1024


class ObjectMeta(NamedTuple):
    """An object's name, labels and annotations; the pairs in the order of the manifest."""

    name: str = ""
    generate_name: str = ""
    labels: tuple[tuple[str, str], ...] = ()
    annotations: tuple[tuple[str, str], ...] = ()


def decode_object_meta(value: object, path: FieldPath) -> ObjectMeta:
    """Decode the `metadata` at `path`, or raise DecodeError."""
    data = decode_mapping(value, path)
    return ObjectMeta(
        name=decode_string(data, "name", path),
        generate_name=decode_string(data, "generateName", path),
        labels=tuple(decode_string_map(data, "labels", path).items()),
        annotations=tuple(decode_string_map(data, "annotations", path).items()),
    )


def validate_object_meta(
    meta: ObjectMeta, field: APIField, validate_name: Callable[[str], Iterable[str]]
) -> Iterator[FieldError]:
    """Validate an object's metadata (`objectmeta.go ValidateObjectMetaAccessor`)."""
    if meta.generate_name:
        for message in validate_name(_mask_trailing_dash(meta.generate_name)):
            yield invalid(field.child("generateName"), meta.generate_name, message)
    if not meta.name and not meta.generate_name:
        yield required(field.child("name"), "name or generateName is required")
    if meta.name:
        for message in validate_name(meta.name):
            yield invalid(field.child("name"), meta.name, message)
    if meta.labels:
        yield from validate_labels(meta.labels, field.child("labels"))
    if meta.annotations:
        yield from validate_annotations(meta.annotations, field.child("annotations"))


def validate_annotations(
    annotations: tuple[tuple[str, str], ...], field: APIField
) -> Iterator[FieldError]:
    """Validate annotation keys and the total size limit of 256 KiB (`objectmeta.go`)."""
    for key, _ in annotations:
        for message in is_qualified_name(key.lower()):
            yield invalid(field.key(key).printed_as(field), key, message)
    size = sum(utf8_length(key) + utf8_length(text) for key, text in annotations)
    if size > _MAX_ANNOTATIONS_BYTES:
        yield too_long(field, _MAX_ANNOTATIONS_BYTES)


def validate_mirror_annotation(
    annotations: Mapping[str, str], node_name: str, field: APIField
) -> Iterator[FieldError]:
    """Require a node name on mirror pods (`validation.go ValidatePodSpecificAnnotations`)."""
    value = annotations.get(MIRROR_ANNOTATION)
    if value is not None and not node_name:
        annotation_field = field.key(MIRROR_ANNOTATION)
        yield invalid(
            annotation_field, value, "must set spec.nodeName if mirror pod annotation is set"
        )


def _mask_trailing_dash(prefix: str) -> str:
    """Hide the trailing dash of a `generateName`, which is valid because a suffix follows."""
    return f"{prefix[:-2]}a" if len(prefix) > 1 and prefix.endswith("-") else prefix
