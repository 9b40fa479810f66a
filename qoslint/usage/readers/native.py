"""qoslint's native usage format (`schemas/usage.schema.json`)."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.config.amounts import parse_field
from qoslint.config.file import ConfigFile, check_size_limit, check_value_limit
from qoslint.core.measurements import MeasuredUsage, UsageResource
from qoslint.core.span import FieldPath


def parse_entries(file: ConfigFile) -> Iterator[MeasuredUsage]:
    """Yield the file's measurements; raise ConfigError for invalid input."""
    check_size_limit(file.name, file.text)
    check_value_limit(file.name, file.data)
    file.validate("usage")
    for key, pod in file.data["usage"].items():
        path: FieldPath = ("usage", key)
        yield from _parse_resources(file, path, key, None)
        for container in pod.get("containers", ()):
            yield from _parse_resources(file, (*path, "containers", container), key, container)


def _parse_resources(
    file: ConfigFile, path: FieldPath, key: str, container: str | None
) -> Iterator[MeasuredUsage]:
    namespace, kind, name = key.split("/")
    entry = file.get_value(path)
    for resource in UsageResource:
        if resource not in entry:
            continue
        field = (*path, resource.value)
        value = entry[resource]
        if isinstance(value, dict):
            lo = parse_field(file, (*field, "min"), resource) if "min" in value else 0
            hi = parse_field(file, (*field, "max"), resource) if "max" in value else None
        else:
            lo = hi = parse_field(file, field, resource)
        if hi is not None and lo > hi:
            message = f"has a min of {value['min']!r}, which is above its max of {value['max']!r}"
            raise file.field_error(field, message)
        ref = file.field_ref(field)
        yield MeasuredUsage(
            namespace,
            kind,
            name,
            container,
            resource,
            lo,
            hi,
            ref,
            has_history=hi is not None and lo < hi,
        )
