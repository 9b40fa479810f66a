"""Recommended requests from KRR (`krr simple -f json`).

KRR does not print measurements. Its memory recommendation is the peak usage of any pod plus a
percentage, rounded up and raised to a minimum (`strategies/simple.py calculate_memory_proposal`,
`core/runner.py _round_value`), so it is also an upper bound. Its CPU recommendation is a
percentile, which gives no bound.
"""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.config.amounts import AmountError, parse_amount
from qoslint.config.file import ConfigFile
from qoslint.core.measurements import MeasuredUsage, UsageResource
from qoslint.core.schema import Json
from qoslint.core.span import FieldPath
from qoslint.usage.measurements import MeasurementNotice

_STRATEGIES = ("simple", "simple_limit")
_GROUPED_JOB_KIND = "GroupedJob"
"""KRR's pseudo-kind for Jobs that share a label."""


def parse_scans(file: ConfigFile) -> Iterator[MeasuredUsage | MeasurementNotice]:
    """Yield each container's recommendations; raise ConfigError for bad input."""
    _check_strategy(file)
    clusters: dict[str, None] = {}
    unmeasured: list[FieldPath] = []
    if not isinstance(file.data["scans"], list):
        raise file.field_error(("scans",), "must be a list")
    for index, scan in enumerate(file.data["scans"]):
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
        if kind == _GROUPED_JOB_KIND:
            message = f"Ignoring the KRR scan of {kind} {namespace[:253]}/{name[:253]}: it covers "
            yield MeasurementNotice(f"{message}several Jobs together.", file.field_ref(path))
            continue
        for resource in (UsageResource.MEMORY, UsageResource.CPU):
            field, amount = _parse_recommendation(file, path, resource)
            is_memory = resource is UsageResource.MEMORY
            if amount is not None:
                yield MeasuredUsage(
                    namespace,
                    kind,
                    name,
                    container,
                    resource,
                    0,
                    amount if is_memory else None,
                    file.field_ref(field),
                    is_upper_bound=True,
                    has_history=True,
                    recommended=amount,
                )
            elif is_memory:
                unmeasured.append(field)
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


def _parse_recommendation(
    file: ConfigFile, scan: FieldPath, resource: UsageResource
) -> tuple[FieldPath, int | None]:
    """Return the field and its bytes or millicores, which are None if KRR had no data."""
    _require_mapping(file, (*scan, "recommended"))
    field: FieldPath = (*scan, "recommended", "requests", resource.value)
    value = _require_mapping(file, field[:-1]).get(resource)
    if isinstance(value, dict):  # Older versions write a bare value.
        field, value = (*field, "value"), value.get("value")
    if value in (None, "?"):
        return field, None
    if isinstance(value, bool) or not isinstance(value, int | float):
        unit = "cores" if resource is UsageResource.CPU else "bytes"
        raise file.field_error(field, f"must be a number of {unit}, '?' or null")
    try:
        return field, parse_amount(value, resource)
    except AmountError as error:
        raise file.field_error(field, str(error)) from error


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
