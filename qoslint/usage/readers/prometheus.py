"""Usage from Prometheus `/api/v1/query` and `/api/v1/query_range` responses."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from qoslint.cluster.admission.pod_names import POD_KIND
from qoslint.config.amounts import AmountError, parse_sample
from qoslint.config.file import ConfigFile
from qoslint.core.errors import format_suggestion
from qoslint.core.measurements import MeasuredUsage, UsageResource
from qoslint.core.schema import Json
from qoslint.core.span import FieldPath
from qoslint.usage.measurements import SANDBOX_CONTAINER, MeasurementNotice

_METRICS = {
    "container_memory_working_set_bytes": UsageResource.MEMORY,
    "pod_memory_working_set_bytes": UsageResource.MEMORY,
    "node_namespace_pod_container:container_memory_working_set_bytes": UsageResource.MEMORY,
    "node_namespace_pod_container:container_cpu_usage_seconds_total:sum_irate": UsageResource.CPU,
    "node_namespace_pod_container:container_cpu_usage_seconds_total:sum_rate5m": UsageResource.CPU,
    "container_processes": UsageResource.PROCESSES,
}
"""Supported metrics of cAdvisor, the kubelet and the kubernetes-mixin recording rules."""

_UNSUITABLE_METRICS = {
    "container_memory_usage_bytes": (
        "it includes inactive page cache; the kubelet ranks by container_memory_working_set_bytes"
    ),
    "container_memory_rss": (
        "it excludes active page cache; the kubelet ranks by container_memory_working_set_bytes"
    ),
    "container_cpu_usage_seconds_total": "it is a counter: query its rate",
    "pod_cpu_usage_seconds_total": "it is a counter: query its rate",
}
_RESOURCES = " or ".join(UsageResource)
_RESULT_TYPES = ("vector", "matrix")


def parse_response(file: ConfigFile) -> Iterator[MeasuredUsage | MeasurementNotice]:
    """Yield the usage range of each series; raise ConfigError for invalid input."""
    series = _extract_series(file)
    without_pod: list[FieldPath] = []
    for index, entry in enumerate(series):
        path: FieldPath = ("data", "result", index)
        labels = entry.get("metric") if isinstance(entry, dict) else None
        if not isinstance(labels, dict) or not all(isinstance(v, str) for v in labels.values()):
            raise file.field_error((*path, "metric"), "must be a mapping of labels")
        if not labels.get("pod"):
            without_pod.append(path)
            continue
        resource = _identify_resource(file, path, labels)
        lo, hi = _compute_range(file, path, resource)
        ref = file.field_ref(path)
        namespace = labels.get("namespace") or None
        container = _identify_container(labels)
        yield MeasuredUsage(
            namespace,
            POD_KIND,
            labels["pod"],
            container,
            resource,
            lo,
            hi,
            ref,
            has_history=len(entry.get("values", ())) > 1,
            # Functions such as `max_over_time` drop the name.
            may_be_peak="__name__" not in labels,
        )
    if without_pod:
        yield MeasurementNotice(
            f"Ignoring {len(without_pod)} of {len(series)} series without a `pod` label.",
            file.field_ref(without_pod[0]),
        )
    if not series:
        yield MeasurementNotice(
            "The Prometheus response has no series, so usage is unknown.",
            file.field_ref(("data", "result")),
        )


def _extract_series(file: ConfigFile) -> list[Json]:
    if file.data.get("status") == "error":
        error = str(file.data.get("error"))[:500]
        raise file.error(("error",), f"Prometheus returned an error: {error}")
    data = file.data.get("data")
    if not isinstance(data, dict):
        raise file.field_error(("data",), "must be a mapping")
    result_type = data.get("resultType")
    if result_type not in _RESULT_TYPES:
        message = f"must be {' or '.join(map(repr, _RESULT_TYPES))}, not {str(result_type)[:60]!r}"
        raise file.field_error(("data", "resultType"), f"{message}: select series by pod")
    result = data.get("result")
    if not isinstance(result, list):
        raise file.field_error(("data", "result"), "must be a list of series")
    return result


def _identify_resource(
    file: ConfigFile, path: FieldPath, labels: Mapping[str, str]
) -> UsageResource:
    metric = labels.get("__name__")
    if metric in _METRICS:
        return _METRICS[metric]
    if metric is not None:
        reason = _UNSUITABLE_METRICS.get(
            metric,
            f"supported metrics are {', '.join(_METRICS)}{format_suggestion(metric, _METRICS)}",
        )
        raise file.field_error(
            (*path, "metric"), f"has unsupported metric {metric[:200]!r}: {reason}"
        )
    if labels.get("resource") in {*UsageResource}:
        return UsageResource(labels["resource"])
    raise file.field_error(
        (*path, "metric"),
        f"has no metric name (PromQL functions drop it); add a `resource` label "
        f'of {_RESOURCES} with label_replace(…, "resource", "memory", "", "")',
    )


def _identify_container(labels: Mapping[str, str]) -> str | None:
    """Return the container name, or None for the pod cgroup.

    The sandbox has an `image` label and the pod cgroup does not (`pkg/kubelet/server/server.go
    containerPrometheusLabelsFunc`).
    """
    return labels.get("container") or (SANDBOX_CONTAINER if labels.get("image") else None)


def _compute_range(file: ConfigFile, path: FieldPath, resource: UsageResource) -> tuple[int, int]:
    series = file.get_value(path)
    if "values" in series:
        samples, field = series["values"], (*path, "values")
        if not isinstance(samples, list) or not samples:
            raise file.field_error(field, "must be a list of samples")
        amounts = [
            _parse_point(file, (*field, n), entry, resource) for n, entry in enumerate(samples)
        ]
        return min(amounts), max(amounts)
    if "value" not in series:
        raise file.field_error(path, "has no samples; native histograms are not supported")
    amount = _parse_point(file, (*path, "value"), series["value"], resource)
    return amount, amount


def _parse_point(file: ConfigFile, path: FieldPath, value: Json, resource: UsageResource) -> int:
    if not isinstance(value, list) or len(value) != 2:
        raise file.field_error(path, "must be a time and a value")
    try:
        return parse_sample(value[1], resource)
    except AmountError as error:
        raise file.field_error((*path, 1), str(error)) from error
