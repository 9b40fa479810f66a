"""The PromQL that measures containers, from the metrics of cAdvisor and kube-state-metrics.

Each query covers one namespace, because a whole cluster would exceed a server's limit on samples.
"""

from __future__ import annotations

import datetime
import math
from collections import Counter
from collections.abc import Container, Iterator, Mapping
from typing import TypeAlias

from qoslint.core.errors import SnapshotError
from qoslint.core.text import join_truncated
from qoslint.usage.snapshot.prometheus import Prometheus
from qoslint.usage.snapshot.usage import ContainerUsage, History, OomKill

_Values: TypeAlias = Mapping[tuple[str, str], float]
"""The result of a query, by pod and container."""

# `prometheus.query` replaces LABELS with label matchers, and WINDOW with a duration.
_STEP = 15 * 60
"""The resolution of a history, in seconds."""
_BY_CONTAINER = "max by (pod, container)"
_WORKING_SET = "container_memory_working_set_bytes{LABELS}"
_RESTARTS = '{__name__=~"kube_pod_(init_)?container_status_restarts_total",LABELS}'
_LAST_REASON = '{__name__=~"kube_pod_(init_)?container_status_last_terminated_reason",LABELS}'
_LAST_OOM = _LAST_REASON.replace("LABELS", 'reason="OOMKilled",LABELS')
# A container that is not restarted, as in a Job, has only a current state.
_OOM = _LAST_OOM.replace("last_", "")
_LIMIT = '{__name__=~"kube_pod_(init_)?container_resource_limits",resource="memory",LABELS}'

_MEMORY = f"max_over_time({_WORKING_SET}[WINDOW])"
_CPU = "quantile_over_time(0.95, rate(container_cpu_usage_seconds_total{LABELS}[5m])[WINDOW:5m])"
_TIMES = f"({_BY_CONTAINER} ({_WORKING_SET}) * 0 + time())[WINDOW:15m]"
_WATCHED = f"count_over_time(({_BY_CONTAINER} ({_RESTARTS} or {_LIMIT}))[WINDOW:15m])"

_RSS = "max_over_time(container_memory_rss{LABELS}[WINDOW])"
_MAPPED = "max_over_time(container_memory_mapped_file{LABELS}[WINDOW])"
# The kernel keeps shared memory and tmpfs on its anonymous lists, so they remain in this.
_UNRECLAIMABLE = (
    f"max_over_time(({_BY_CONTAINER} ({_WORKING_SET}) - "
    f"{_BY_CONTAINER} (container_memory_total_active_file_bytes{{LABELS}}))[WINDOW:5m])"
)

# A pod keeps its last reason for as long as it lives, so a kill may be older than the window.
_KILLED = (
    f"(max_over_time({_LAST_OOM}[WINDOW]) > 0 or max_over_time({_OOM}[WINDOW]) > 0) "
    f"unless on (pod, container) ({_LAST_OOM} offset WINDOW > 0 "
    f"and on (pod, container) changes({_RESTARTS}[WINDOW]) == 0)"
)
_IS_KILLED = f"(max_over_time({_LAST_OOM}[5m]) > 0 or max_over_time({_OOM}[5m]) > 0)"
_KILL_TIME = f"min_over_time(({_IS_KILLED} * time())[WINDOW:5m])"
# The uid tells the pods of a StatefulSet apart, which have one name but different limits.
_KILL_LIMIT = (
    f"max_over_time((min by (pod, container, uid) (min_over_time({_LIMIT}[5m])) "
    f"and on (pod, container, uid) {_IS_KILLED})[WINDOW:5m])"
)
_KILL_COUNT = (
    f"sum_over_time(({_RESTARTS} - {_RESTARTS} offset 5m > 0 "
    f"and on (pod, container) {_IS_KILLED})[WINDOW:5m])"
)

_CLUSTER_LABELS = (
    *("cluster", "cluster_id", "cluster_name", "clusterName", "k8s_cluster", "k8s_cluster_name"),
    *("kube_cluster", "kube_cluster_name", "kubernetes_cluster"),
)


def require_one_cluster(
    prometheus: Prometheus, pods: Mapping[str, Container[str]], window: str
) -> None:
    """Raise SnapshotError if the store has several clusters. `pods` are the live ones by namespace.

    The message names the selector that matches most of those pods.
    """
    names = [name for name in _CLUSTER_LABELS if not prometheus.is_selecting(name)]
    query = f"count by ({', '.join(['pod', *names])}) ({_MEMORY})"
    live_pods: Counter[tuple[str, ...]] = Counter()
    for namespace, own in pods.items():
        for labels, _ in prometheus.query(query, namespace, window):
            live_pods[tuple(labels.get(name, "") for name in names)] += labels["pod"] in own
    if len(live_pods) < 2:
        return
    differing = [n for n in range(len(names)) if len({values[n] for values in live_pods}) > 1]
    selectors = {}
    for values, count in live_pods.most_common():
        matchers = ",".join(f'{names[n]}="{values[n]}"' for n in differing)
        selectors[f"'{matchers}'"] = count
    (best, most), (_, second), *_ = selectors.items()
    remedy = f"pass --prometheus-selector {best}, which has the pods of this one"
    if most == second:
        remedy = f"pass --prometheus-selector with one of {join_truncated(selectors)}"
    raise SnapshotError(f"Prometheus has the metrics of {len(selectors)} clusters; {remedy}")


def has_termination_reasons(prometheus: Prometheus, window: str) -> bool:
    """Return whether the store keeps the metric that shows OOM kills, for any pod."""
    query = f"topk(1, count_over_time({_LAST_REASON}[WINDOW]))"
    return bool(prometheus.query(query, "", window))


def measure_namespace(
    prometheus: Prometheus, namespace: str, window: str, *, has_reasons: bool
) -> tuple[list[tuple[str, str, ContainerUsage]], list[tuple[str, str, OomKill]]]:
    """Return (pod, container, usage) and (pod, container, kill) for all that ran in the window.

    `has_reasons` is the result of `has_termination_reasons`.

    Raises:
        SnapshotError: A query fails.
    """
    queries = _NamespaceQueries(prometheus, namespace, window)
    return list(queries.iter_usages(has_reasons=has_reasons)), list(queries.iter_kills())


class _NamespaceQueries:
    def __init__(self, prometheus: Prometheus, namespace: str, window: str) -> None:
        self._prometheus = prometheus
        self._namespace = namespace
        self._window = window

    def iter_usages(self, *, has_reasons: bool) -> Iterator[tuple[str, str, ContainerUsage]]:
        peaks, cores = self._query(_MEMORY), self._query(_CPU)
        histories = self._read_histories(has_reasons=has_reasons)
        rss, mapped, unreclaimable = map(self._query, (_RSS, _MAPPED, _UNRECLAIMABLE))
        for key, peak in peaks.items():
            resident = None
            if key in unreclaimable:
                resident = max(unreclaimable[key], rss.get(key, 0))
            elif key in rss and key in mapped:
                resident = rss[key] + mapped[key]  # Shared memory counts as a mapped file.
            usage = ContainerUsage(
                memory=math.ceil(peak),
                cpu=round(cores[key] * 1000) if key in cores else None,
                history=histories.get(key, History()),
                resident=None if resident is None else math.ceil(min(resident, peak)),
                has_tmpfs=key in unreclaimable,
            )
            yield *key, usage

    def iter_kills(self) -> Iterator[tuple[str, str, OomKill]]:
        killed = self._query(_KILLED)
        if not killed:
            return
        limits, times, counts = map(self._query, (_KILL_LIMIT, _KILL_TIME, _KILL_COUNT))
        now = datetime.datetime.now(datetime.UTC).timestamp()
        for key in killed:
            date = datetime.datetime.fromtimestamp(min(times.get(key, now), now), datetime.UTC)
            limit, count = round(limits.get(key, 0)), round(counts.get(key, 1))
            yield *key, OomKill(limit, date.date().isoformat(), count)

    def _read_histories(self, *, has_reasons: bool) -> dict[tuple[str, str], History]:
        firsts, lasts, steps = (
            self._query(f"{function}_over_time({_TIMES})") for function in ("min", "max", "count")
        )
        watched = self._query(_WATCHED)
        if not has_reasons:
            # Only a container that never restarted is then known not to have been killed.
            restarts = self._query(f"max_over_time({_RESTARTS}[WINDOW])")
            watched = {key: count for key, count in watched.items() if restarts.get(key) == 0}
        return {
            key: History(
                start=firsts[key] - _STEP,
                end=lasts[key],
                measured=steps[key] * _STEP,
                watched=min(watched.get(key, 0), steps[key]) * _STEP,
            )
            for key in firsts.keys() & lasts.keys() & steps.keys()
        }

    def _query(self, expression: str) -> _Values:
        # Each restart, and each replica of Prometheus, has a series of its own.
        query = f"{_BY_CONTAINER} ({expression})"
        result = self._prometheus.query(query, self._namespace, self._window)
        return {(labels["pod"], labels.get("container", "")): value for labels, value in result}
