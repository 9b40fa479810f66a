"""The steps of `qoslint snapshot`, and the text of the file."""

from __future__ import annotations

import datetime
import hashlib
import re
from collections.abc import Container, Generator, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from operator import itemgetter

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.manifests.autoscalers import VPA_GROUP, VPA_KIND, parse_metrics
from qoslint.cluster.manifests.records import Scaled
from qoslint.config.amounts import parse_amount
from qoslint.config.snapshot import Snapshot, describe_incomplete
from qoslint.core.errors import SnapshotError, UsageError
from qoslint.core.fields import get_str
from qoslint.core.measurements import UsageResource
from qoslint.core.progress import stage
from qoslint.core.schema import Json
from qoslint.core.text import format_count, join_truncated
from qoslint.k8s.api.features import KubernetesVersion, resolve_features
from qoslint.source.edit.annotated_yaml import format_flow_value
from qoslint.usage.snapshot.kubectl import UNREADABLE, Kubectl, RequestError
from qoslint.usage.snapshot.objects import (
    build_pools,
    record_empty_pool,
    record_mixed_pool,
    reduce_object,
)
from qoslint.usage.snapshot.prometheus import Prometheus
from qoslint.usage.snapshot.queries import read_kills, read_usages, require_own_cluster
from qoslint.usage.snapshot.records import GitWorkload, LiveWorkloads, record_quota_use
from qoslint.usage.snapshot.usage import ContainerUsage, UsageEntries, WorkloadUsage

_HEADER = "# Written by `qoslint snapshot`. Run it again instead of editing this file."
_WINDOW = re.compile(r"([1-9][0-9]{0,3})([mhdw])")
_WINDOW_UNITS = {"m": "minutes", "h": "hours", "d": "days", "w": "weeks"}


@dataclass(frozen=True)
class ApiResource:
    """A type of object to list."""

    api_version: str
    plural: str
    kind: str
    is_namespaced: bool = True
    tolerated: tuple[str, ...] = ("Forbidden",)
    """The Status reasons that leave a gap in the snapshot instead of failing it."""


_OBJECTS = (
    ApiResource("v1", "namespaces", "Namespace"),
    ApiResource("v1", "limitranges", "LimitRange"),
    ApiResource("v1", "resourcequotas", "ResourceQuota"),
    ApiResource("scheduling.k8s.io/v1", "priorityclasses", "PriorityClass", is_namespaced=False),
    ApiResource("node.k8s.io/v1", "runtimeclasses", "RuntimeClass", is_namespaced=False),
    ApiResource("apps/v1", "daemonsets", "DaemonSet"),
)
_CONTROLLERS = (
    ApiResource("apps/v1", "daemonsets", "DaemonSet"),
    ApiResource("apps/v1", "deployments", "Deployment"),
    ApiResource("apps/v1", "statefulsets", "StatefulSet"),
    ApiResource("batch/v1", "cronjobs", "CronJob"),
)
"""Workloads that may have no pods at the moment. All others are found through their pods."""
_AUTOSCALERS = ApiResource(
    "autoscaling/v2", "horizontalpodautoscalers", "HorizontalPodAutoscaler", tolerated=UNREADABLE
)
_VERTICAL_AUTOSCALERS = ApiResource(
    f"{VPA_GROUP}/v1", "verticalpodautoscalers", VPA_KIND, tolerated=UNREADABLE
)
_NODES = ApiResource("v1", "nodes", "Node", is_namespaced=False)
_PODS = ApiResource("v1", "pods", "Pod")
_METRICS = ApiResource(
    "metrics.k8s.io/v1beta1",
    "pods",
    "PodMetrics",
    tolerated=("Forbidden", "NotFound", "ServiceUnavailable"),
)
_EVIDENCE = {
    "oomKills": "No OOM history for {}, so their memory is not lowered; it needs "
    "kube_pod_container_status_restarts_total of kube-state-metrics, and a "
    "_last_terminated_reason for each restart.",
    "resident": "No resident memory for {}, so page cache can raise their limits; it needs "
    "container_memory_total_active_file_bytes, or container_memory_rss and _mapped_file.",
}
"""The optional keys of a usage entry, each with the protection that depends on it."""
_NO_DIGEST = (
    "Cannot get the namespace kube-system, which identifies the cluster, so a snapshot of another "
    "cluster can replace this one."
)
_UNCONFIRMED = (
    "No running pod has a generated name that shows whose metrics these are, so nothing is "
    "lowered; include a namespace with a Deployment or DaemonSet."
)


@dataclass(frozen=True)
class CollectedSnapshot:
    """The data of a snapshot file, and sentences about what it lacks."""

    data: dict[str, Json]
    notes: tuple[str, ...]
    workloads: LiveWorkloads

    def keep_pools(self, previous: Snapshot, names: Container[str]) -> CollectedSnapshot:
        """Return the snapshot with those of the named pools of `previous` that have no node now."""
        if "nodes" in self.data["incomplete"]:
            return self
        nodes, objects = [*self.data["nodes"]], [*self.data["objects"]]
        live = {profile["name"] for profile in nodes}
        for profile in previous.file.data.get("nodes", ()):
            if (name := profile.get("name")) in names and name not in live:
                kept, record = record_empty_pool(profile, previous.records.pools.get(name))
                nodes.append(kept)
                objects.append(record)
        nodes.sort(key=itemgetter("name"))
        return replace(self, data={**self.data, "nodes": nodes, "objects": objects})

    def add_workloads(self, git: Mapping[EvaluatedWorkload, GitWorkload]) -> dict[str, Json]:
        """Return the data with the records of the pods, given the workloads that Git has."""
        data = self.data
        autoscaled = {Scaled.COUNT: data["autoscalers"], Scaled.SIZE: data["verticalAutoscalers"]}
        namespaces = data["incomplete"].get("pods")
        if namespaces == []:  # No pod could be read.
            return data
        records = self.workloads.build_records(git, autoscaled, namespaces)
        return {**data, "objects": [*data["objects"], *records]}


def collect_snapshot(
    kubectl: Kubectl,
    prometheus: Prometheus | None,
    window: str,
    namespaces: Sequence[str] = (),
    previous: Snapshot | None = None,
    cluster: str = "",
) -> CollectedSnapshot:
    """Read a cluster, or only some `namespaces`. `window` is a duration such as `14d`.

    `cluster` is the name to record, and `previous` the snapshot that this one replaces.

    Raises:
        SnapshotError: A server fails, expected usage is missing altogether, or `previous` or
            the metrics are of another cluster.
        UsageError: The window is invalid.
    """
    now = datetime.datetime.now(datetime.UTC)
    usage = WorkloadUsage((now - _parse_window(window)).date())
    version = _read_version(kubectl)
    digest = _read_digest(kubectl)
    recorded_digest = _require_same_cluster(previous, digest)
    reader = _ClusterReader(kubectl, sorted(set(namespaces)))
    pools = build_pools(reader.list_objects(_NODES))
    objects = _read_objects(reader)
    autoscalers = _read_autoscalers(reader)
    vertical_autoscalers = _read_vertical_autoscalers(kubectl, reader)
    workloads = LiveWorkloads(pools, resolve_features(version))
    _read_workloads(reader, usage, workloads)
    if not (pools or objects or usage.unique_pods):
        raise SnapshotError("found nothing to read; check your permissions, or pass --namespace")
    if prometheus:
        _read_history(prometheus, window, usage)
    else:
        _read_sample(reader, usage)
    previous_entries = previous.file.data.get("usage", {}) if previous else {}
    if not usage.has_measurements and any("memory" in item for item in previous_entries.values()):
        raise SnapshotError(
            "the metrics API has no usage to replace that of the existing snapshot; pass "
            "--prometheus, or delete the file"
        )
    entries = usage.build_entries(previous_entries)
    data = {
        "snapshotVersion": 1,
        "cluster": cluster,
        "clusterDigest": digest or recorded_digest,
        "date": now.date().isoformat(),
        "kubernetes": version,
        "window": window,
        "unconfirmed": prometheus is not None and not any(usage.unique_pods.values()),
        "incomplete": dict(sorted(reader.incomplete.items())),
        "nodes": [pool.profile for pool in pools],
        "objects": [*objects, *filter(None, map(record_mixed_pool, pools))],
        "autoscalers": autoscalers,
        "verticalAutoscalers": vertical_autoscalers,
        "usage": entries,
    }
    notes = [*_describe_gaps(reader, usage, prometheus)]
    if workloads.unreadable:
        count = format_count(workloads.unreadable, "pod")
        notes.append(f"The room of {count} is not recorded, because qoslint cannot read the spec.")
    if not digest:
        notes.append(_NO_DIGEST)
    if data["unconfirmed"]:
        notes.append(_UNCONFIRMED)
    if prometheus:
        notes += _describe_missing_evidence(entries)
    return CollectedSnapshot(data, tuple(notes), workloads)


def format_snapshot(data: dict[str, Json]) -> str:
    """Format a snapshot as YAML with one line per node pool, object and container."""
    lines = [_HEADER]
    for section, value in data.items():
        if not value:
            continue
        if isinstance(value, list):
            lines += [f"{section}:", *(f"  - {format_flow_value(item)}" for item in value)]
        elif isinstance(value, dict):
            lines.append(f"{section}:")
            for key, item in value.items():
                lines.append(f"  {format_flow_value(key)}: {format_flow_value(item)}")
        else:
            lines.append(f"{section}: {format_flow_value(value)}")
    return "\n".join(lines) + "\n"


class _ClusterReader:
    """Lists as much as the user may read, and records the rest."""

    def __init__(self, kubectl: Kubectl, namespaces: Sequence[str]) -> None:
        self._kubectl = kubectl
        self._requested = namespaces
        self.incomplete: dict[str, list[str]] = {}
        """For each resource that was not read everywhere, the namespaces in which it was."""

    def list_objects(self, resource: ApiResource) -> Iterator[Json]:
        """Yield the objects of the whole cluster, or else those of the user's namespaces."""
        name = "metrics" if resource is _METRICS else resource.plural
        with stage(f"reading {name}"):
            is_restricted = self._requested and resource.is_namespaced
            if not is_restricted and (yield from self._try_list(resource, "")):
                return
            self.incomplete[name] = []
            if resource.is_namespaced:
                for namespace in self._own_namespaces:
                    if (yield from self._try_list(resource, namespace)):
                        self.incomplete[name].append(namespace)

    @cached_property
    def _own_namespaces(self) -> Sequence[str]:
        return self._requested or [self._kubectl.find_default_namespace()]

    def _try_list(self, resource: ApiResource, namespace: str) -> Generator[Json, None, bool]:
        """Yield the objects, and return whether they were readable."""
        try:
            if namespace and resource.kind == "Namespace":
                yield self._kubectl.get(f"/api/v1/namespaces/{namespace}")
            else:
                yield from self._kubectl.list_objects(
                    resource.api_version, resource.plural, namespace
                )
        except RequestError as error:
            if error.reason not in resource.tolerated:
                raise
            return False
        return True


def _parse_window(window: str) -> datetime.timedelta:
    match = _WINDOW.fullmatch(window)
    if match is None:
        raise UsageError(f"--window {window!r} is not a duration such as 12h, 14d or 4w")
    return datetime.timedelta(**{_WINDOW_UNITS[match[2]]: int(match[1])})


@stage("connecting to the cluster")
def _read_version(kubectl: Kubectl) -> str:
    try:
        return str(KubernetesVersion.parse(str(kubectl.get("/version").get("gitVersion"))))
    except ValueError as error:
        raise SnapshotError("the server does not report a Kubernetes version") from error


def _read_digest(kubectl: Kubectl) -> str:
    """Identify the cluster by a namespace that lives as long as it; "" if that is unreadable."""
    try:
        uid = get_str(kubectl.get("/api/v1/namespaces/kube-system"), "metadata", "uid")
    except RequestError as error:
        if error.reason not in UNREADABLE:
            raise
        return ""
    return uid and f"sha256:{hashlib.sha256(uid.encode()).hexdigest()[:16]}"


def _require_same_cluster(previous: Snapshot | None, digest: str) -> str:
    """Return the digest that the previous snapshot records, or ""."""
    recorded = get_str(previous.file.data, "clusterDigest") if previous else ""
    if previous and digest and recorded not in ("", digest):
        raise SnapshotError(
            f"{previous.file.name} is of another cluster than the kubeconfig context; choose the "
            "right one with --kube-context, or delete the file if the cluster was rebuilt"
        )
    return recorded


def _read_objects(reader: _ClusterReader) -> list[Json]:
    objects, quota_records = [], []
    for resource in _OBJECTS:
        by_name = {}
        for live in reader.list_objects(resource):
            if reduced := reduce_object(resource.api_version, resource.kind, live):
                by_name[live["metadata"].get("namespace", ""), live["metadata"]["name"]] = reduced
            if resource.kind == "ResourceQuota" and (record := record_quota_use(live)):
                quota_records.append(record)
        objects += [by_name[key] for key in sorted(by_name)]
    return objects + sorted(quota_records, key=str)


def _read_autoscalers(reader: _ClusterReader) -> dict[str, list[str]]:
    """Return the requests that utilization targets depend on. KEDA creates such autoscalers too."""
    by_workload: dict[str, set[str]] = {}
    for live in reader.list_objects(_AUTOSCALERS):
        requests = by_workload.setdefault(_format_target(live, "scaleTargetRef"), set())
        for target in parse_metrics(live["spec"]):
            if not target.average_bytes:
                requests.add(f"{target.container}/{target.resource}".removeprefix("/"))
    return {key: sorted(by_workload[key]) for key in sorted(by_workload)}


def _read_vertical_autoscalers(kubectl: Kubectl, reader: _ClusterReader) -> list[str]:
    """Return the workloads whose requests a VerticalPodAutoscaler sets."""
    if not kubectl.may_serve(_VERTICAL_AUTOSCALERS.api_version, _VERTICAL_AUTOSCALERS.plural):
        return []
    workloads = set()
    for live in reader.list_objects(_VERTICAL_AUTOSCALERS):
        if get_str(live, "spec", "updatePolicy", "updateMode") != "Off":
            workloads.add(_format_target(live, "targetRef"))
    return sorted(workloads)


def _format_target(autoscaler: Json, field: str) -> str:
    kind, name = (get_str(autoscaler, "spec", field, key) for key in ("kind", "name"))
    return f"{autoscaler['metadata']['namespace']}/{kind}/{name}"


def _read_workloads(reader: _ClusterReader, usage: WorkloadUsage, workloads: LiveWorkloads) -> None:
    for resource in _CONTROLLERS:
        group = resource.api_version.partition("/")[0]
        for live in reader.list_objects(resource):
            metadata = live["metadata"]
            usage.add_controller(metadata["namespace"], group, resource.kind, metadata["name"])
            if group == "apps":
                workloads.add_controller(resource.kind, live)
    for pod in reader.list_objects(_PODS):
        usage.add_pod(pod)
        workloads.add_pod(pod)


def _read_history(prometheus: Prometheus, window: str, usage: WorkloadUsage) -> None:
    namespaces = usage.unique_pods
    with stage("querying Prometheus"):
        require_own_cluster(prometheus, namespaces, window)
    for number, namespace in enumerate(namespaces, 1):
        with stage(f"querying Prometheus, namespace {number} of {len(namespaces)}"):
            usages = read_usages(prometheus, namespace, window)
            usage.add_measurements(namespace, usages, read_kills(prometheus, namespace, window))
    if not usage.has_measurements:
        raise SnapshotError(
            "Prometheus has no values of container_memory_working_set_bytes for the workloads of "
            "this cluster; check --prometheus and --prometheus-selector"
        )


def _read_sample(reader: _ClusterReader, usage: WorkloadUsage) -> None:
    by_namespace: dict[str, list[tuple[str, str, ContainerUsage]]] = {}
    for metrics in reader.list_objects(_METRICS):
        namespace, pod = metrics["metadata"]["namespace"], metrics["metadata"]["name"]
        for container in metrics.get("containers") or ():
            sample = ContainerUsage(
                parse_amount(container["usage"].get("memory"), UsageResource.MEMORY),
                {"": [parse_amount(container["usage"].get("cpu"), UsageResource.CPU)]},
            )
            by_namespace.setdefault(namespace, []).append((pod, container["name"], sample))
    for namespace, samples in by_namespace.items():
        usage.add_measurements(namespace, samples)


def _describe_gaps(
    reader: _ClusterReader, usage: WorkloadUsage, prometheus: Prometheus | None
) -> Iterator[str]:
    if reader.incomplete:
        yield describe_incomplete(reader.incomplete)
    if not usage.has_measurements:
        yield "The metrics API gave no usage; pass --prometheus URL."
        return
    if prometheus is None:
        yield (
            "Usage is one sample from the metrics API, so nothing is lowered, and page cache "
            "counts as need. For peaks and history, pass --prometheus URL."
        )
    if unmeasured := usage.list_unmeasured():
        count = format_count(len(unmeasured), "workload")
        yield f"No usable measurements for {count}: {join_truncated(unmeasured)}."


def _describe_missing_evidence(entries: UsageEntries) -> Iterator[str]:
    measured = [entry for entry in entries.values() if "memory" in entry]
    for key, message in _EVIDENCE.items():
        if missing := sum(key not in entry for entry in measured):
            yield message.format(f"{missing} of {format_count(len(measured), 'container')}")
