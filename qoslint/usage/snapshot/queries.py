"""The PromQL that measures containers, from the metrics of cAdvisor and kube-state-metrics.

Each query covers one namespace, because a whole cluster would exceed a server's limit on samples.
"""

from __future__ import annotations

import datetime
import math
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from functools import partial
from typing import TypeAlias

from qoslint.core.errors import SnapshotError
from qoslint.core.text import join_truncated
from qoslint.usage.snapshot.prometheus import Prometheus
from qoslint.usage.snapshot.usage import CPU_STEP_MINUTES, ContainerUsage, OomKill, UsageHistory

_Query: TypeAlias = Callable[[str], Mapping[tuple[str, str], float]]
"""`Prometheus.query_containers`, for one namespace and window."""

_STEP = 15 * 60
"""The resolution of a history, in seconds."""

# `prometheus.query` replaces LABELS with label matchers, and WINDOW with a duration.
_BY_CONTAINER = "max by (pod, container)"
_WORKING_SET = "container_memory_working_set_bytes{LABELS}"
_RESTARTS = '{__name__=~"kube_pod_(init_)?container_status_restarts_total",LABELS}'
_LAST_REASON = '{__name__=~"kube_pod_(init_)?container_status_last_terminated_reason",LABELS}'
_LAST_OOM = _LAST_REASON.replace("LABELS", 'reason="OOMKilled",LABELS')
# A container that is not restarted, as in a Job, has only a current state.
_OOM = _LAST_OOM.replace("last_", "")
_LIMIT = '{__name__=~"kube_pod_(init_)?container_resource_limits",resource="memory",LABELS}'

_MEMORY = f"max_over_time({_WORKING_SET}[WINDOW])"
# PromQL has no percentile over both time and pods, so this returns the samples, in millicores.
_CPU = (
    "round(1000 * max by (pod, container, node) "
    f"(rate(container_cpu_usage_seconds_total{{LABELS}}[5m])))[WINDOW:{CPU_STEP_MINUTES}m]"
)
_TIMES = f"({_BY_CONTAINER} ({_WORKING_SET}) * 0 + time())[WINDOW:15m]"
_WATCHED = f"count_over_time(({_BY_CONTAINER} ({_RESTARTS}))[WINDOW:15m])"
_UNEXPLAINED = (
    f"max_over_time({_RESTARTS}[WINDOW]) > 0 "
    f"unless on (pod, container) count_over_time({_LAST_REASON}[WINDOW])"
)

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


def require_own_cluster(
    prometheus: Prometheus, pods: Mapping[str, Collection[str]], window: str
) -> None:
    """Require that the store has the metrics of this cluster, and of no other.

    `pods` has, by namespace, the running pods whose names no other cluster has.

    Raises:
        SnapshotError: The store has several clusters, or knows fewer than half of those pods.
    """
    names = [name for name in _CLUSTER_LABELS if not prometheus.is_selecting(name)]
    query = f"count by ({', '.join(['pod', *names])}) ({_MEMORY})"
    known_pods: Counter[tuple[str, ...]] = Counter()
    for namespace, own in pods.items():
        for labels, _ in prometheus.query(query, namespace, window):
            known_pods[tuple(labels.get(name, "") for name in names)] += labels["pod"] in own
    if len(known_pods) > 1:
        remedy = _suggest_selector(names, known_pods)
        raise SnapshotError(f"Prometheus has the metrics of {len(known_pods)} clusters; {remedy}")
    known, running = known_pods.total(), sum(map(len, pods.values()))
    if known_pods and 2 * known < running:
        raise SnapshotError(
            f"Prometheus knows only {known} of the cluster's {running} running pods with generated "
            "names, so it may be that of another cluster; check --prometheus, "
            "--prometheus-selector and --kube-context, or pass --namespace for those that it covers"
        )


def _suggest_selector(names: list[str], known_pods: Counter[tuple[str, ...]]) -> str:
    """Name the values of the cluster labels `names` that match the most running pods."""
    differing = []
    for position in range(len(names)):
        if len({labels[position] for labels in known_pods}) > 1:
            differing.append(position)
    selectors = {}
    for values, count in known_pods.most_common():
        matchers = ",".join(f'{names[n]}="{values[n]}"' for n in differing)
        selectors[f"'{matchers}'"] = count
    (best, most), (_, second), *_ = selectors.items()
    if most == second:
        return f"pass --prometheus-selector with one of {join_truncated(selectors)}"
    return f"pass --prometheus-selector {best}, which has the pods of this one"


def read_usages(
    prometheus: Prometheus, namespace: str, window: str
) -> Iterator[tuple[str, str, ContainerUsage]]:
    """Yield (pod, container, usage) for all that ran in the window."""
    query = partial(prometheus.query_containers, namespace=namespace, window=window)
    peaks, histories = query(_MEMORY), _read_histories(query)
    cpu: dict[tuple[str, str], dict[str, Sequence[float]]] = {}
    for labels, samples in prometheus.query(_CPU, namespace, window):
        by_node = cpu.setdefault((labels["pod"], labels.get("container", "")), {})
        by_node[labels.get("node", "")] = samples
    rss, mapped, unreclaimable = map(query, (_RSS, _MAPPED, _UNRECLAIMABLE))
    for key, peak in peaks.items():
        resident = None
        if key in unreclaimable:
            resident = max(unreclaimable[key], rss.get(key, 0))
        elif key in rss and key in mapped:
            resident = rss[key] + mapped[key]  # Shared memory counts as a mapped file.
        usage = ContainerUsage(
            memory=math.ceil(peak),
            cpu=cpu.get(key, {}),
            history=histories.get(key, UsageHistory()),
            resident=None if resident is None else math.ceil(min(resident, peak)),
            has_tmpfs=key in unreclaimable,
        )
        yield *key, usage


def read_kills(
    prometheus: Prometheus, namespace: str, window: str
) -> Iterator[tuple[str, str, OomKill]]:
    """Yield (pod, container, kills) for each container that was OOM-killed in the window."""
    query = partial(prometheus.query_containers, namespace=namespace, window=window)
    killed = query(_KILLED)
    if not killed:
        return
    limits, times, counts = map(query, (_KILL_LIMIT, _KILL_TIME, _KILL_COUNT))
    now = datetime.datetime.now(datetime.UTC).timestamp()
    for key in killed:
        date = datetime.datetime.fromtimestamp(min(times.get(key, now), now), datetime.UTC)
        limit, count = round(limits.get(key, 0)), round(counts.get(key, 1))
        yield *key, OomKill(limit, date.date().isoformat(), count)


def _read_histories(query: _Query) -> dict[tuple[str, str], UsageHistory]:
    firsts = query(f"min_over_time({_TIMES})")
    lasts = query(f"max_over_time({_TIMES})")
    steps = query(f"count_over_time({_TIMES})")
    watched, unexplained = query(_WATCHED), query(_UNEXPLAINED)
    histories = dict.fromkeys(unexplained, UsageHistory(has_unexplained_restart=True))
    for key in firsts.keys() & lasts.keys() & steps.keys():
        histories[key] = UsageHistory(
            start=firsts[key] - _STEP,
            end=lasts[key],
            measured=steps[key] * _STEP,
            watched=min(watched.get(key, 0), steps[key]) * _STEP,
            has_unexplained_restart=key in unexplained,
        )
    return histories
