"""Upper bounds on memory usage from KRR recommendations (`krr simple -f json`).

KRR does not print measurements. Its memory recommendation is the peak usage of any pod plus a
percentage, rounded up and raised to a minimum (`strategies/simple.py calculate_memory_proposal`,
`core/runner.py _round_value`). Its CPU recommendation is a percentile, which gives no bound.
"""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.eviction.measurements import (
    MeasuredUsage,
    MeasurementNotice,
    UsageResource,
)
from qoslint.config.file import ConfigFile
from qoslint.config.usage.amounts import AmountError, parse_amount
from qoslint.core.schema import Json
from qoslint.core.span import FieldPath

_STRATEGIES = ("simple", "simple_limit")
_MEMORY_PATH: FieldPath = ("recommended", "requests", "memory")
_GROUPED_JOB_KIND = "GroupedJob"
"""KRR's pseudo-kind for Jobs that share a label."""


def parse_scans(file: ConfigFile) -> Iterator[MeasuredUsage | MeasurementNotice]:
    """Yield each container's maximum memory in bytes; raise ConfigError for bad input."""
    _check_strategy(file)
    clusters: dict[str, None] = {}
    unmeasured: list[FieldPath] = []
    for index, scan in enumerate(_require_list(file, ("scans",))):
        path: FieldPath = ("scans", index)
        obj = _require_mapping(file, (*path, "object")) if isinstance(scan, dict) else {}
        namespace, kind, name, container = (
            _require_text(file, (*path, "object"), key)
            for key in ("namespace", "kind", "name", "container")
        )
        clusters[str(obj.get("cluster"))] = None
        if len(clusters) > 1:
            first, second = (cluster[:253] for cluster in clusters)
            raise file.error(
                (*path, "object"),
                f"the scans cover several clusters, {first!r} and {second!r}; run krr for one "
                "cluster at a time",
            )
        field, value = _get_recommended_memory(file, path)
        ref = file.field_ref(field)
        if kind == _GROUPED_JOB_KIND:
            message = f"Ignoring the KRR scan of {kind} {namespace[:253]}/{name[:253]}: it covers "
            yield MeasurementNotice(f"{message}several Jobs together.", ref)
        elif value in (None, "?"):
            unmeasured.append(field)
        else:
            try:
                max_bytes = parse_amount(_require_number(value), UsageResource.MEMORY)
            except AmountError as error:
                raise file.field_error(field, str(error)) from error
            yield MeasuredUsage(
                namespace,
                kind,
                name,
                container,
                UsageResource.MEMORY,
                0,
                max_bytes,
                ref,
                is_upper_bound=True,
            )
    if unmeasured:
        yield MeasurementNotice(
            f"KRR has no memory data for {len(unmeasured)} of its scans; those containers are "
            "bounded by their limits only.",
            file.field_ref(unmeasured[0]),
        )


def _check_strategy(file: ConfigFile) -> None:
    strategy = file.data.get("strategy")
    if not isinstance(strategy, dict):
        raise file.error((), "the file has KRR `scans` but no strategy")
    name = strategy.get("name")
    if not isinstance(name, str) or name.lower() not in _STRATEGIES:
        raise file.field_error(
            ("strategy", "name"),
            f"is {str(name)[:100]!r}; only the strategies {' and '.join(_STRATEGIES)} give an "
            "upper bound on measured memory",
        )


def _get_recommended_memory(file: ConfigFile, path: FieldPath) -> tuple[FieldPath, Json]:
    """Return the field path and value; older KRR versions write a bare value."""
    field: FieldPath = path
    for step in _MEMORY_PATH[:-1]:
        field = (*field, step)
        _require_mapping(file, field)
    value = file.get_value(field).get(_MEMORY_PATH[-1])
    field = (*field, _MEMORY_PATH[-1])
    return ((*field, "value"), value.get("value")) if isinstance(value, dict) else (field, value)


def _require_number(value: Json) -> Json:
    if isinstance(value, bool) or not isinstance(value, int | float):
        raise AmountError("must be a number of bytes, '?' or null")
    return value


def _require_list(file: ConfigFile, path: FieldPath) -> Json:
    value = file.get_value(path)
    if not isinstance(value, list):
        raise file.field_error(path, "must be a list")
    return value


def _require_mapping(file: ConfigFile, path: FieldPath) -> Json:
    parent = file.get_value(path[:-1])
    value = parent.get(path[-1]) if isinstance(parent, dict) else None
    if not isinstance(value, dict):
        raise file.field_error(path, "must be a mapping")
    return value


def _require_text(file: ConfigFile, path: FieldPath, key: str) -> str:
    value = _require_mapping(file, path).get(key)
    if not isinstance(value, str) or not value:
        raise file.field_error((*path, key), "must be a name")
    return value
