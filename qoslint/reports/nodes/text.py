"""Text output of `qoslint nodes`."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.admission.wording import format_size, format_size_range
from qoslint.core.style import Style
from qoslint.core.text import format_count, join_truncated, join_with_and
from qoslint.k8s.kubelet.thresholds import Signal
from qoslint.reports.common.console import Block, Column, Table, render, styled
from qoslint.reports.common.documents import LocationJson
from qoslint.reports.common.prose import format_file_line
from qoslint.reports.nodes.document import (
    MAX_KUBELET_SKEW,
    NodeProfileJson,
    NodesDocument,
    NodeThresholdJson,
)
from qoslint.reports.rank.prose import describe_missing_threshold, format_threshold

_COLUMNS = ("NAME", "CPU", "MEMORY", "ALLOC CPU", "ALLOC MEM", "PODS", "EVICTS AT")


def render_nodes(document: NodesDocument, style: Style) -> str:
    """Render one row per profile or preset. Verbose output derives the exact values."""
    return render(_build_blocks(document, style.verbosity), style)


def _build_blocks(document: NodesDocument, verbosity: int) -> Iterator[Block]:
    nodes = document["nodes"]
    profiles: list[NodeProfileJson] = [*nodes, *document["presets"]]
    cluster_names = {name for node in nodes for name in node["clusters"]}
    if len(cluster_names) > 1:
        rows = [(*_build_row(node), ",".join(node["clusters"])) for node in nodes]
        yield Table((*_COLUMNS, Column("USED IN", shrink=1)), rows)
    else:
        yield Table(_COLUMNS, [_build_row(profile) for profile in profiles])
    if verbosity < 0:
        return
    yield from (styled(line, "warning") for line in _describe_problems(document))
    yield ""
    if any(profile["approximate"] for profile in profiles):
        yield styled("Memory varies between machines; allocatable uses the minimum.", "faint")
    hint = "" if verbosity else " Exact values and sources: -v"
    yield styled(f"EVICTS AT: memory.available threshold.{hint}", "faint")
    if not verbosity:
        return
    for node in nodes:
        yield from _describe_profile(node)
        users = f"Used in {', '.join(node['clusters'])}" if len(cluster_names) > 1 else "Used"
        yield f"  {users} with Kubernetes {node['skew']['cluster']}"
    for preset in document["presets"]:
        yield from _describe_profile(preset)
        if preset["product"]:
            yield f"  Applies to: {preset['product']} {preset['versions']}"
        yield from (f"  Reserved {line}" for line in preset["formula"])
        yield from (f"  Source: {url}" for url in preset["sources"])


def _build_row(profile: NodeProfileJson) -> tuple[str, ...]:
    capacity = {item["resource"]: item["capacity"] for item in profile["resources"]}
    allocatable = {item["resource"]: item["allocatable"] for item in profile["resources"]}
    memory = format_size(capacity["memory"]) if "memory" in capacity else "-"
    if profile["approximate"] and "memory" in capacity:
        memory = format_size_range(capacity["memory"], profile["approximate"]["maxMemory"])
    thresholds = [
        item["value"] for item in profile["thresholds"] if item["signal"] == Signal.MEMORY
    ]
    return (
        profile["name"],
        capacity.get("cpu", "-"),
        memory,
        allocatable.get("cpu", "-"),
        format_size(allocatable["memory"]) if "memory" in allocatable else "-",
        allocatable.get("pods", "-"),
        ",".join(thresholds) or "never",
    )


def _describe_problems(document: NodesDocument) -> Iterator[str]:
    for node in document["nodes"]:
        for error in node["startupErrors"]:
            yield f"{node['name']}: the kubelet does not start: {error}"
        if not node["skew"]["supported"]:
            yield (
                f"{node['name']}: kubelet {node['version']} is not supported with API server "
                f"{node['skew']['cluster']}; it must be 0 to {MAX_KUBELET_SKEW} minor versions "
                "older."
            )
    profiles: list[NodeProfileJson] = [*document["nodes"], *document["presets"]]
    if names := [item["name"] for item in profiles if Signal.MEMORY in item["missingThresholds"]]:
        yield f"{join_truncated(names)}: {describe_missing_threshold(Signal.MEMORY)}"


def _describe_profile(profile: NodeProfileJson) -> Iterator[Block]:
    count = f", {format_count(profile['count'], 'node')}" if profile["count"] else ""
    if profile["maxCount"]:
        count += f", at most {format_count(profile['maxCount'], 'node')}"
    title = (
        f"{profile['name']}: kubelet {profile['version']}, {profile['os']}, cgroup "
        f"{profile['cgroup']}{count}"
    )
    yield from ("", styled(_add_location(title, profile["at"]), "strong"))
    source = Column("SOURCE", shrink=1)
    rows = []
    for item in profile["resources"]:
        rows.append((item["resource"], item["capacity"], _add_location(item["by"], item["at"])))
        for term in item["reserved"]:
            label = f"{term['by']} (default)" if term["origin"] == "default" else term["by"]
            rows.append(("", f"- {term['quantity']}", _add_location(label, term["at"])))
        rows.append(("", f"= {item['allocatable']}", "allocatable"))
    yield from (Table(("RESOURCE", Column("AMOUNT", "right"), source), rows, indent=2), "")
    if rows := [_build_threshold_row(item) for item in profile["thresholds"]]:
        yield from (Table(("SIGNAL", "THRESHOLD", source), rows, indent=2), "")
    yield from (f"  {line}" for line in _describe_notes(profile))


def _add_location(text: str, at: LocationJson | None) -> str:
    return f"{text} ({format_file_line(at)})" if at else text


def _build_threshold_row(threshold: NodeThresholdJson) -> tuple[str, str, str]:
    origin = "merged default" if threshold["origin"] == "merged" else threshold["origin"]
    source = (
        f"from {threshold['copyOf']}"
        if threshold["copyOf"]
        else _add_location(origin, threshold["at"])
    )
    if threshold["minimumReclaim"]:
        source += f", reclaims {threshold['minimumReclaim']} more"
    return threshold["signal"], format_threshold(threshold, threshold["signal"]), source


def _describe_notes(profile: NodeProfileJson) -> Iterator[str]:
    if profile["missingThresholds"]:
        yield (
            f"No threshold: {join_with_and(profile['missingThresholds'])}. Setting evictionHard "
            "drops the defaults unless mergeDefaultEvictionSettings is true (1.33 and later)."
        )
    if profile["unknown"]:
        yield f"Capacity not set: {join_with_and(profile['unknown'])}"
    if disks := ", ".join(map(" ".join, profile["disks"].items())):
        yield f"Filesystems ({profile['filesystems']}): {disks}"
    if cgroup := profile["kubepods"]:
        hidden = ("enforced", "cpu.shares" if profile["cgroup"] == "v2" else "cpu.weight")
        limits = [
            f"{key} {value}"
            for key, value in cgroup.items()
            if key not in hidden and value is not None
        ]
        enforced = "" if cgroup["enforced"] else " (allocatable is not enforced)"
        yield f"kubepods cgroup: {', '.join(limits)}{enforced}"
    else:
        yield "kubepods cgroup: none"
    daemons = ", ".join(map(" ".join, profile["daemons"].items()))
    yield f"System daemons: {daemons or 'not set (rank allows any usage, simulate assumes 0)'}"
