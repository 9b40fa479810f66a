"""Reading of the file that `qoslint snapshot` writes (`schemas/snapshot.schema.json`)."""

from __future__ import annotations

import datetime
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from qoslint.cluster.manifests.objects import KubeObject, iter_listed_objects
from qoslint.config.amounts import parse_field
from qoslint.config.file import ConfigFile, check_value_limit, parse_config_text, read_input_text
from qoslint.core.errors import ConfigError, format_suggestion
from qoslint.core.fields import as_mapping
from qoslint.core.findings import Notice
from qoslint.core.measurements import MeasuredUsage, UsageResource
from qoslint.core.schema import Json
from qoslint.core.span import FieldPath
from qoslint.core.text import join_truncated, join_with_and
from qoslint.k8s.api.features import KubernetesVersion
from qoslint.source.document import Document

MAX_AGE_DAYS = 30
_USAGE_KEYS = frozenset({"memory", "cpu", "sample", "oomKilled", "oomLimit"})
_ADMISSION_RESOURCES = ("namespaces", "limitranges", "priorityclasses", "runtimeclasses")


@dataclass(frozen=True, eq=False)
class Snapshot:
    """A validated snapshot of a live cluster."""

    file: ConfigFile
    date: datetime.date
    usages: tuple[MeasuredUsage, ...]

    @property
    def document(self) -> Document:
        """The parsed file."""
        assert self.file.document is not None, "an empty file is not valid"
        return self.file.document

    @cached_property
    def objects(self) -> tuple[KubeObject, ...]:
        """The Namespaces, LimitRanges, quotas, classes and DaemonSets."""
        return tuple(iter_listed_objects(self.document, "objects"))

    @property
    def version(self) -> KubernetesVersion:
        """The version of the API server."""
        return KubernetesVersion.parse(self.file.data["kubernetes"])

    @property
    def is_complete(self) -> bool:
        """Whether an object that admission looks for does not exist if it is not listed."""
        incomplete = self.file.data.get("incomplete", {})
        return not any(resource in incomplete for resource in _ADMISSION_RESOURCES)

    def report_caveats(self) -> Iterator[Notice]:
        """Yield notices about age and missing data. They never affect the exit status."""
        age = (datetime.date.today() - self.date).days
        if age > MAX_AGE_DAYS:
            message = f"The snapshot is {age} days old; refresh it with `qoslint snapshot`."
            yield Notice(message, self.file.name)
        if incomplete := self.file.data.get("incomplete"):
            yield Notice(describe_incomplete(incomplete), self.file.name)


class SnapshotReader:
    """Reads each snapshot of a configuration once, from the configuration's own revision."""

    def __init__(self, config: ConfigFile, override: Snapshot | None) -> None:
        """Use `override`, the snapshot of --snapshot, for all clusters if it is set."""
        self._config = config.at_origin()
        self._override = override
        self.by_name = {override.file.name: override} if override else {}

    def read(self, field: FieldPath | None) -> Snapshot | None:
        """Return the snapshot that a `snapshot` key names, or raise ConfigError."""
        if self._override or field is None:
            return self._override
        name = self._config.resolve_path(field)
        if name not in self.by_name:
            self.by_name[name] = read_snapshot(self._config.root / name, name)
        return self.by_name[name]


def describe_incomplete(incomplete: Mapping[str, Sequence[str]]) -> str:
    """Describe missing data, given the namespaces in which each resource was read."""
    by_scope: dict[str, list[str]] = {}
    for resource, namespaces in sorted(incomplete.items()):
        scope = f" outside {join_truncated(namespaces)}" if namespaces else ""
        by_scope.setdefault(scope, []).append(resource)
    clauses = [join_with_and(resources) + scope for scope, resources in sorted(by_scope.items())]
    return f"Not in the snapshot: {'; '.join(clauses)}."


def read_snapshot(path: Path, name: str) -> Snapshot:
    """Read a snapshot; `name` identifies it in messages.

    Raises:
        ConfigError: The file is unreadable or invalid.
    """
    file = parse_config_text(read_input_text(path, name), path.parent, name, "")
    if "snapshotVersion" not in as_mapping(file.data):
        raise ConfigError(f"{name}:1: the file was not written by `qoslint snapshot`")
    # jsonschema would take longer for the usage of a large cluster than all rules together.
    usage = as_mapping(file.data.get("usage"))
    without_usage = file._replace(data={**file.data, "usage": {}}) if usage else file
    check_value_limit(name, without_usage.data)
    without_usage.validate("snapshot")
    usages: list[MeasuredUsage] = []
    for key, entry in usage.items():
        _validate_container(file, key, entry)
        usages += _parse_container(file, key, entry)
    return Snapshot(file, _parse_date(file, ("date",)), tuple(usages))


def _validate_container(file: ConfigFile, key: str, entry: Json) -> None:
    path = ("usage", key)
    if key.count("/") != 3:
        raise file.field_error(path, "must be named namespace/Kind/name/container")
    if not isinstance(entry, dict):
        raise file.field_error(path, "must be a mapping")
    for name in entry:
        if name not in _USAGE_KEYS:
            hint = format_suggestion(name, _USAGE_KEYS)
            raise file.field_error((*path, name), f"is an unknown key{hint}")
    if "oomKilled" in entry:
        _parse_date(file, (*path, "oomKilled"))


def _parse_container(file: ConfigFile, key: str, entry: Json) -> Iterator[MeasuredUsage]:
    """Yield the usage of a container. A sample is an exact amount; any other is only a maximum."""
    namespace, kind, name, container = key.split("/")
    path = ("usage", key)
    ref, is_sample = file.field_ref(path), bool(entry.get("sample"))
    for resource in (UsageResource.MEMORY, UsageResource.CPU):
        amount = oom_limit = None
        if resource in entry:
            amount = parse_field(file, (*path, resource.value), resource)
        if resource is UsageResource.MEMORY and "oomKilled" in entry:
            oom_limit = 0  # It was killed without having a limit.
            if "oomLimit" in entry:
                oom_limit = parse_field(file, (*path, "oomLimit"), resource)
        if amount is not None or oom_limit is not None:
            yield MeasuredUsage(
                namespace,
                kind,
                name,
                container,
                resource,
                lo=(amount or 0) if is_sample else 0,
                hi=amount,
                ref=ref,
                has_history=amount is not None and not is_sample,
                oom_limit=oom_limit,
            )


def _parse_date(file: ConfigFile, path: FieldPath) -> datetime.date:
    try:
        return datetime.date.fromisoformat(file.get_value(path))
    except (TypeError, ValueError) as error:
        raise file.field_error(path, "must be a date such as 2026-01-31") from error
