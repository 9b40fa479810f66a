"""Reading of the entries of a snapshot's `objects` that are qoslint's own, and not of Kubernetes.

They are under `objects` because an older qoslint rejects a new top-level key, but skips an unknown
kind. A damaged record is left out with a notice, and the rest of the snapshot stays in use.
"""

from __future__ import annotations

from contextlib import suppress
from functools import lru_cache
from typing import NamedTuple, TypeAlias

from qoslint.cluster.manifests.records import RecordedWorkload, Scaled, WorkloadKey
from qoslint.cluster.nodes.profile import MixedNodes
from qoslint.config.file import ConfigFile
from qoslint.core.fields import as_list, get_field
from qoslint.core.results.findings import Notice, NoticeKind
from qoslint.core.schema import Json
from qoslint.core.text import format_count
from qoslint.k8s.api.pod import Container, Pod, ResourceList, Resources
from qoslint.k8s.api.quantity import NANOS_PER_UNIT, Quantity, QuantityError, quantity_from_json
from qoslint.k8s.gocompat.integers import MAX_INT32

API_VERSION = "qoslint.dev/v1"
POOL_KIND = "RecordedPool"
QUOTA_KIND = "RecordedQuota"
WORKLOAD_KIND = "RecordedWorkload"
UNMATCHED_KIND = "UnmatchedWorkload"

_Texts: TypeAlias = tuple[tuple[str, str], ...]
_MAX_NANOS = 2**63 * NANOS_PER_UNIT


class ParsedRecords(NamedTuple):
    """The records of a snapshot."""

    pools: dict[str, MixedNodes]
    empty_pools: set[str]
    quotas: dict[tuple[str, str], ResourceList]
    workloads: list[RecordedWorkload]
    unmatched: set[WorkloadKey]
    notices: list[Notice]


class _DamageError(ValueError):
    """A record that cannot be read. The message is a clause that quotes none of its values."""


def is_record(entry: Json) -> bool:
    """Return whether an entry of `objects` is meant as a record, even if it is damaged."""
    if not isinstance(entry, dict):
        return False
    kinds = (POOL_KIND, QUOTA_KIND, WORKLOAD_KIND, UNMATCHED_KIND)
    return entry.get("apiVersion") == API_VERSION or entry.get("kind") in kinds


def parse_records(file: ConfigFile) -> ParsedRecords:
    """Return the records of a snapshot, and one notice about all those that are damaged."""
    records, damaged = ParsedRecords({}, set(), {}, [], set(), []), []
    for index, entry in enumerate(as_list(file.data.get("objects"))):
        if is_record(entry):
            try:
                _add_record(entry, records)
            except _DamageError as error:
                damaged.append((index, error))
    if damaged:
        index, reason = damaged[0]
        message = (
            f"Ignored {format_count(len(damaged), 'damaged record')}, so the room may be wrong: "
            f"{reason}. Run `qoslint snapshot` again."
        )
        line = file.find_line(("objects", index))
        notice = Notice(message, file.name, line, NoticeKind.HINT, concerns_changed_pods=True)
        records.notices.append(notice)
    return records


def _add_record(entry: Json, records: ParsedRecords) -> None:
    kind, name = entry.get("kind"), _read_name(entry, "metadata", "name")
    if kind == POOL_KIND:
        total, largest = _read_amounts(entry, "total"), _read_amounts(entry, "largest")
        if largest:
            records.pools[name] = MixedNodes(total, largest)
        if entry.get("count") == 0:
            records.empty_pools.add(name)
        return
    namespace = _read_name(entry, "metadata", "namespace")
    if kind == QUOTA_KIND:
        records.quotas[namespace, name] = _read_amounts(entry, "used")
    elif kind == WORKLOAD_KIND:
        key = WorkloadKey(namespace, _read_name(entry, "of"), name)
        records.workloads.append(_parse_workload(entry, key))
    elif kind == UNMATCHED_KIND:
        records.unmatched.add(WorkloadKey(namespace, _read_name(entry, "of"), name))
    else:
        raise _DamageError("kind is unknown")


def _parse_workload(entry: Json, key: WorkloadKey) -> RecordedWorkload:
    owner, sources = None, []
    if "owner" in entry:
        kind, _, name = _read_name(entry, "owner").partition("/")
        owner = WorkloadKey(key.namespace, kind, name)
    if "source" in entry:
        sources = [_read_name(entry, "source"), *_read_names(entry, "via")]
    scaled = _read_names(entry, "autoscaled")
    return RecordedWorkload(
        key=key,
        owner=owner,
        sources=sources,
        pods=_read_number(entry.get("pods"), "pods", least=0),
        pod=_parse_pod(entry),
        pools=frozenset(_read_names(entry, "pools")),
        is_daemon=entry.get("perNode") is True,
        scaled=frozenset(item for item in Scaled if item in scaled) if scaled else frozenset(),
    )


def _parse_pod(entry: Json) -> Pod:
    return _build_pod(
        _read_texts(entry, "each"),
        _read_number(entry.get("priority", 0), "priority", least=-MAX_INT32 - 1),
        _read_name(entry, "class") if "class" in entry else "",
        has_deadline=entry.get("hasDeadline") is True,
        has_affinity=entry.get("crossNamespaceAffinity") is True,
    )


@lru_cache(maxsize=4096)  # Many workloads have the same size.
def _build_pod(
    each: _Texts, priority: int, class_name: str, *, has_deadline: bool, has_affinity: bool
) -> Pod:
    lists: dict[str, dict[str, Quantity]] = {"requests": {}, "limits": {}}
    for key, text in each:
        name, _, resource = key.partition(".")
        if name not in lists or not resource:
            raise _DamageError("each must have only keys such as requests.memory")
        lists[name][resource] = _parse_amount(text, "each")
    resources = Resources(ResourceList(lists["requests"]), ResourceList(lists["limits"]))
    return Pod(
        containers=(Container("all", resources=resources),),
        priority=priority,
        priority_class_name=class_name,
        active_deadline_seconds=1 if has_deadline else None,
        cross_namespace_affinity=has_affinity,
    )


def _read_number(value: Json, field: str, *, least: int) -> int:
    if type(value) is not int or not least <= value <= MAX_INT32:
        raise _DamageError(f"{field} must be a whole number from {least} to {MAX_INT32}")
    return value


def _read_names(entry: Json, field: str) -> list[str]:
    names = entry.get(field, [])
    if not (isinstance(names, list) and all(isinstance(name, str) for name in names)):
        raise _DamageError(f"{field} must be a list of names")
    return names


def _read_name(entry: Json, *path: str) -> str:
    name = get_field(entry, *path)
    if not (name and isinstance(name, str)):
        raise _DamageError(f"{'.'.join(path)} must be a name")
    return name


def _read_amounts(entry: Json, field: str) -> ResourceList:
    return ResourceList(
        (key, _parse_amount(text, field)) for key, text in _read_texts(entry, field)
    )


def _read_texts(entry: Json, field: str) -> _Texts:
    amounts = entry.get(field)
    if not isinstance(amounts, dict):
        raise _DamageError(f"{field} must be a mapping")
    # The text of a list can be huge, with aliases.
    return tuple(
        (str(key), "" if isinstance(i, dict | list) else str(i)) for key, i in amounts.items()
    )


@lru_cache(maxsize=1024)
def _parse_amount(text: str, field: str) -> Quantity:
    with suppress(QuantityError):
        if 0 <= (quantity := quantity_from_json(text)).nanos < _MAX_NANOS:
            return quantity
    raise _DamageError(f"{field} must have only quantities that are not negative")
