"""Reading of the entries of a snapshot's `objects` that are qoslint's own, and not of Kubernetes.

They are under `objects` because an older qoslint rejects a new top-level key, but skips an unknown
kind. A damaged record is left out with a notice, and the rest of the snapshot stays in use.
"""

from __future__ import annotations

from functools import lru_cache
from typing import NamedTuple

from qoslint.cluster.nodes.profile import MixedNodes
from qoslint.config.file import ConfigFile
from qoslint.core.fields import as_list, get_field
from qoslint.core.results.findings import Notice
from qoslint.core.schema import Json
from qoslint.core.text import format_count
from qoslint.k8s.api.pod import ResourceList
from qoslint.k8s.api.quantity import NANOS_PER_UNIT, Quantity, QuantityError, quantity_from_json

API_VERSION = "qoslint.dev/v1"
POOL_KIND = "RecordedPool"

_MAX_NANOS = 2**63 * NANOS_PER_UNIT


class ParsedRecords(NamedTuple):
    """The records of a snapshot."""

    pools: dict[str, MixedNodes]
    notices: list[Notice]


class _DamageError(ValueError):
    """A record that cannot be read. The message is a clause that quotes none of its values."""


def is_record(entry: Json) -> bool:
    """Return whether an entry of `objects` is meant as a record, even if it is damaged."""
    if not isinstance(entry, dict):
        return False
    return entry.get("apiVersion") == API_VERSION or str(entry.get("kind")).startswith("Recorded")


def parse_records(file: ConfigFile) -> ParsedRecords:
    """Return the records of a snapshot, and one notice about all those that are damaged."""
    records, damaged = ParsedRecords({}, []), []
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
        records.notices.append(Notice(message, file.name, line, concerns_changed_pods=True))
    return records


def _add_record(entry: Json, records: ParsedRecords) -> None:
    name = _read_name(entry, "metadata", "name")
    if entry.get("kind") == POOL_KIND:
        total, largest = _read_amounts(entry, "total"), _read_amounts(entry, "largest")
        records.pools[name] = MixedNodes(total, largest)
    else:
        raise _DamageError("its kind is unknown")


def _read_name(entry: Json, *path: str) -> str:
    name = get_field(entry, *path)
    if not (name and isinstance(name, str)):
        raise _DamageError(f"{'.'.join(path)} must be a name")
    return name


def _read_amounts(entry: Json, field: str) -> ResourceList:
    amounts = entry.get(field)
    if not isinstance(amounts, dict):
        raise _DamageError(f"{field} must be a mapping")
    parsed = {}
    for key, text in amounts.items():
        quantity = _parse_amount(str(text)) if isinstance(text, str | int | float) else None
        if quantity is None or not isinstance(key, str):
            raise _DamageError(f"{field} must have only quantities that are not negative")
        parsed[key] = quantity
    return ResourceList(parsed)


@lru_cache(maxsize=1024)
def _parse_amount(text: str) -> Quantity | None:
    try:
        quantity = quantity_from_json(text)
    except QuantityError:
        return None
    return quantity if 0 <= quantity.nanos < _MAX_NANOS else None
