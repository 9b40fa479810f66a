"""Reading of the file that `qoslint snapshot` writes (`schemas/snapshot.schema.json`)."""

from __future__ import annotations

import datetime
import posixpath
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property, lru_cache
from pathlib import Path

from qoslint.cluster.manifests.objects import KubeObject, iter_listed_objects
from qoslint.cluster.manifests.records import MAX_AGE_DAYS, Records
from qoslint.config.amounts import parse_field
from qoslint.config.file import ConfigFile, check_value_limit, parse_config_text, read_input_text
from qoslint.config.paths import list_files
from qoslint.config.records import API_VERSION, ParsedRecords, is_record, parse_records
from qoslint.core.errors import ConfigError, format_suggestion
from qoslint.core.fields import as_list, as_mapping
from qoslint.core.measurements import MeasuredUsage, UsageEvidence, UsageResource
from qoslint.core.results.findings import Notice, ObjectId
from qoslint.core.results.gaps import Gap, GapCause
from qoslint.core.schema import Json
from qoslint.core.span import FieldPath
from qoslint.core.text import join_truncated, join_with_and
from qoslint.gitops.destinations import clean_cluster_name
from qoslint.k8s.api.features import KubernetesVersion
from qoslint.source.document import Document

_AUTOSCALERS = {
    "horizontalpodautoscalers": "HorizontalPodAutoscalers",
    "verticalpodautoscalers": "VerticalPodAutoscalers",
}
_DEFAULT_NAME = re.compile(r"qoslint-snapshot(?:-(.+))?\.yaml")
_NUMBER_KEYS = ("days", "oomKills")
_USAGE_KEYS = frozenset(
    {"memory", "cpu", "resident", "tmpfs", "sample", "oomKilled", "oomLimit", *_NUMBER_KEYS}
)
_HIDDEN_RECORD = {"apiVersion": API_VERSION, "kind": "Record", "metadata": {}}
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
    def cluster(self) -> str:
        """The cluster that the file, or else its default name, states; "" if neither does."""
        default = _DEFAULT_NAME.fullmatch(posixpath.basename(self.file.name))
        name = self.file.data.get("cluster") or (default and default[1]) or ""
        return clean_cluster_name(str(name))

    @cached_property
    def objects(self) -> tuple[KubeObject, ...]:
        """The Namespaces, LimitRanges, quotas, classes and DaemonSets."""
        return tuple(iter_listed_objects(self.document, "objects", skip=is_record))

    @cached_property
    def records(self) -> ParsedRecords:
        """The entries of `objects` that are not Kubernetes objects."""
        return parse_records(self.file)

    @cached_property
    def room(self) -> Records | None:
        """The records of what takes room, or None if the file has none."""
        *_, quotas, workloads, unmatched, _ = self.records
        if not (quotas or workloads or unmatched):
            return None
        source = ObjectId(self.file.name, 0, ())
        whole = KubeObject(source, self.document, API_VERSION, "Snapshot", None, "", {})
        namespaces = self.file.data.get("incomplete", {}).get("pods")
        return Records(whole, self.date, namespaces, workloads, frozenset(unmatched), quotas)

    @property
    def is_only_for_room(self) -> bool:
        """Whether it was taken without metrics, and is useful all the same."""
        return self.room is not None and not any(item.hi is not None for item in self.usages)

    @property
    def vertically_scaled(self) -> set[tuple[str, ...]]:
        """The namespace, kind and name of each workload that a VerticalPodAutoscaler sizes."""
        return {tuple(key.split("/")) for key in self.file.data.get("verticalAutoscalers", ())}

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
        if is_in_future(self.date):
            message = f"The snapshot's date, {self.date}, is in the future, so it lowers nothing."
            yield Notice(message, self.file.name)
        incomplete = dict(self.file.data.get("incomplete", {}))
        if self.is_only_for_room:
            incomplete.pop("metrics", None)
        if incomplete:
            yield Notice(describe_incomplete(incomplete), self.file.name)
        yield from self.records.notices


def is_in_future(date: datetime.date) -> bool:
    """Return whether a date has begun neither here nor in UTC, in which snapshots are dated."""
    return date > max(datetime.date.today(), datetime.datetime.now(datetime.UTC).date())


class SnapshotReader:
    """The choice of each cluster's snapshot. Files come from the configuration's own revision.

    One that is for the cluster is preferred to one that names none. Among either kind, --snapshot
    overrides the configuration, which overrides the files with default names.
    """

    def __init__(
        self, config: ConfigFile, option: Snapshot | None, defaults: Sequence[Snapshot]
    ) -> None:
        """Read the top-level `snapshot` key, or raise ConfigError."""
        self._config = config.at_origin()
        self._option = option
        self._read = {item.file.name: item for item in (*defaults, option) if item}
        self._taken: set[Snapshot] = set()
        top_level = self._read_field(("snapshot",)) if "snapshot" in config.data else None
        self._shared = [item for item in (option, top_level, *defaults) if item]
        self.by_name = {option.file.name: option} if option else {}
        """The snapshots that were chosen, or asked for."""
        entries = config.data.get("clusters", ())
        self._has_one_cluster = len(entries) == 1 and "paths" in entries[0]
        self._own: dict[FieldPath, Snapshot] = {
            ("clusters", index): self._read_field(("clusters", index, "snapshot"))
            for index, entry in enumerate(entries)
            if "snapshot" in entry
        }

    def list_named_clusters(self) -> list[str]:
        """Return the clusters of the snapshots that `find_own` has not handed out."""
        taken = {item.cluster for item in self._taken}
        return sorted({item.cluster for item in self._shared} - taken - {""})

    def find_own(self, entry: FieldPath, names: Collection[str]) -> Snapshot | None:
        """Return the snapshot that is for a cluster, given its config entry and its names."""
        own, option = self._own.get(entry), self._option
        named = [item for item in self._shared if item.cluster and item.cluster in names]
        if option and (option in named or (self._has_one_cluster and not option.cluster)):
            return self._use(option)
        stated = own and own.file.data.get("cluster") and own.cluster
        if stated and stated not in names:
            raise self._config.field_error((*entry, "snapshot"), f"is of cluster {stated!r}")
        return self._use(own or next(iter(named), None))

    def find_unnamed(self) -> Snapshot | None:
        """Return the snapshot of which nothing says what cluster it describes."""
        unnamed = (item for item in self._shared if not item.cluster)
        return self._use(next((item for item in unnamed if item not in self._own.values()), None))

    def _use(self, snapshot: Snapshot | None) -> Snapshot | None:
        if snapshot:
            self._taken.add(snapshot)
            self.by_name[snapshot.file.name] = snapshot
        return snapshot

    def _read_field(self, field: FieldPath) -> Snapshot:
        written = posixpath.join(self._config.directory, self._config.get_value(field))
        if self._option and self._option.file.name == posixpath.normpath(written):
            return self._option  # `qoslint snapshot` may not have written it yet.
        name = self._config.resolve_path(field)
        if name not in self._read:
            self._read[name] = read_snapshot(self._config.root / name, name)
        return self._read[name]


def build_default_name(cluster: str) -> str:
    """Return the name of the file that is used without an option, for a cluster or for ""."""
    suffix = re.sub(r"[^\w.]+", "-", f"-{cluster}") if cluster else ""
    return f"qoslint-snapshot{suffix}.yaml"


def is_default_name(file: str) -> bool:
    """Return whether a path has the default name of a snapshot."""
    return _DEFAULT_NAME.fullmatch(file.rpartition("/")[2]) is not None


def read_default_snapshots(root: Path, directory: str) -> tuple[list[Snapshot], list[Gap]]:
    """Read the files with default names in a directory, newest first, and report invalid ones."""
    snapshots, gaps = [], []
    for base_name in sorted(filter(is_default_name, list_files(root, directory))):
        name = posixpath.normpath(posixpath.join(directory, base_name))
        try:
            snapshots.append(read_snapshot(root / name, name))
        except ConfigError as error:
            gaps.append(
                Gap(GapCause.INVALID_SNAPSHOT, name, message=f"Ignoring a snapshot: {error}")
            )
    return sorted(snapshots, key=lambda item: item.date, reverse=True), gaps


def describe_incomplete(incomplete: Mapping[str, Sequence[str]]) -> str:
    """Describe missing data, given the namespaces in which each resource was read."""
    by_scope: dict[str, list[str]] = {}
    for resource, namespaces in sorted(incomplete.items()):
        scope = f" outside {join_truncated(namespaces)}" if namespaces else ""
        by_scope.setdefault(scope, []).append(resource)
    clauses = [join_with_and(resources) + scope for scope, resources in sorted(by_scope.items())]
    effect = ""
    if not _AUTOSCALERS.keys().isdisjoint(incomplete):
        effect = " Nothing is lowered where autoscalers are unknown."
    return f"Not in the snapshot: {'; '.join(clauses)}.{effect}"


def read_snapshot(path: Path, name: str) -> Snapshot:
    """Read a snapshot; `name` identifies it in messages.

    Raises:
        ConfigError: The file is unreadable or invalid.
    """
    return parse_snapshot(read_input_text(path, name), name)


# Both revisions of a change then have the same object, which shows that it did not change.
@lru_cache(maxsize=64)
def parse_snapshot(text: str, name: str) -> Snapshot:
    """Like `read_snapshot`, for the text of the file."""
    file = parse_config_text(text, Path(), name, "")
    if "snapshotVersion" not in as_mapping(file.data):
        raise ConfigError(f"{name}:1: the file was not written by `qoslint snapshot`")
    # jsonschema would take longer for the usage of a large cluster than all rules together.
    usage, checked = as_mapping(file.data.get("usage")), dict(file.data)
    if usage:
        checked["usage"] = {}
    if objects := as_list(file.data.get("objects")):
        checked["objects"] = _hide_records(objects)
    check_value_limit(name, checked)
    file._replace(data=checked).validate("snapshot")
    date = _parse_date(file, ("date",))
    usages: list[MeasuredUsage] = []
    for key, entry in usage.items():
        _validate_container(file, key, entry)
        usages += _parse_container(file, key, entry, date)
    return Snapshot(file, date, tuple(usages))


def _hide_records(objects: Sequence[Json]) -> list[Json]:
    """Return the objects without the records, but each at its index, which gives its line."""
    kept = [_HIDDEN_RECORD if is_record(item) else item for item in objects]
    while kept and kept[-1] is _HIDDEN_RECORD:
        kept.pop()
    return kept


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
    for name in _NUMBER_KEYS:
        number = entry.get(name, 0)
        if isinstance(number, bool) or not isinstance(number, int | float) or not 0 <= number < 1e9:
            raise file.field_error((*path, name), "must be a number that is not negative")
    if "oomKilled" in entry:
        _parse_date(file, (*path, "oomKilled"))


def _parse_container(
    file: ConfigFile, key: str, entry: Json, date: datetime.date
) -> Iterator[MeasuredUsage]:
    """Yield the usage of a container. A sample is an exact amount; any other is only a maximum."""
    namespace, kind, name, container = key.split("/")
    path = ("usage", key)
    ref, is_sample = file.field_ref(path), bool(entry.get("sample"))
    for resource in (UsageResource.MEMORY, UsageResource.CPU):
        amount = oom_limit = None
        if resource in entry:
            amount = parse_field(file, (*path, resource.value), resource)
        evidence = _parse_evidence(file, path, resource, date)
        if resource is UsageResource.MEMORY and evidence.oom_kills:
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
                evidence=evidence,
            )


def _parse_evidence(
    file: ConfigFile, path: FieldPath, resource: UsageResource, date: datetime.date
) -> UsageEvidence:
    entry = file.get_value(path)
    workload, _, container = str(path[-1]).rpartition("/")
    autoscaled = file.data.get("autoscalers", {}).get(workload, ())
    kills, resident = entry.get("oomKills"), None
    if resource is UsageResource.MEMORY and "resident" in entry:
        resident = parse_field(file, (*path, "resident"), resource)
    return UsageEvidence(
        days=entry.get("days"),
        oom_kills=(kills or 1) if "oomKilled" in entry else kills,
        resident=resident,
        has_tmpfs=entry.get("tmpfs") is True,
        is_autoscaled=resource in autoscaled or f"{container}/{resource}" in autoscaled,
        date=date,
        gap=_describe_gap(file.data, workload.partition("/")[0]),
    )


def _describe_gap(data: Json, namespace: str) -> str:
    if data.get("unconfirmed"):
        return "no pod with a generated name showed that the metrics are of this cluster"
    for resource, kind in _AUTOSCALERS.items():
        readable = data.get("incomplete", {}).get(resource)
        if readable is not None and namespace not in readable:
            return f"lowering needs a snapshot that could list {kind}"
    return ""


def _parse_date(file: ConfigFile, path: FieldPath) -> datetime.date:
    try:
        return datetime.date.fromisoformat(file.get_value(path))
    except (TypeError, ValueError) as error:
        raise file.field_error(path, "must be a date such as 2026-01-31") from error
