"""Explanation of a running pod: OOM scores, cgroups, scheduling and eviction."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.text import join_with_and
from qoslint.k8s.api.pod import EPHEMERAL_STORAGE, MEMORY
from qoslint.k8s.api.quantity import format_bytes
from qoslint.reports.common.console import Block, Table
from qoslint.reports.common.prose import (
    format_amounts,
    format_exact_amount,
    format_exact_amounts,
    format_mebibytes,
)
from qoslint.reports.explain.document import (
    MemoryScoreJson,
    NodeScoresJson,
    PodExplanation,
    ScoreJson,
)
from qoslint.reports.explain.text.labels import format_optional, label_container
from qoslint.reports.facts.document import CgroupJson, EvaluationJson


def describe_node(
    pod: PodExplanation, evaluation: EvaluationJson, node: NodeScoresJson
) -> Iterator[Block]:
    """Derive each container's oom_score_adj on a node, and list the cgroup values."""
    if not node["scores"]:
        yield "  Windows has neither oom_score_adj nor cgroups."
        return
    for score in node["scores"]:
        yield from _describe_score(label_container(pod, score["container"]), score, node)
    name, period = node["name"], node["cpuCFSQuotaPeriod"]
    cgroups = [
        (label_container(pod, entry["name"]), entry["cgroup"][name])
        for entry in evaluation["containers"]
    ]
    if pod_cgroup := evaluation["cgroup"].get(name):
        cgroups.append((label_container(pod, None), pod_cgroup))
    rows = []
    for label, values in cgroups:
        quota = f"{values['cpu.quota']} / {period} µs" if values["cpu.quota"] else "-"
        memory_max = format_bytes(values["memory.max"]) if values["memory.max"] else "-"
        rows.append((label, str(values["cpu.shares"]), quota, memory_max))
    yield Table(("CGROUP", "CPU SHARES", "CPU QUOTA", "MEMORY LIMIT"), rows, indent=2)
    yield from (
        f"  {label}: {text}" for label, values in cgroups if (text := format_memory_qos(values))
    )
    if node["cgroup"] == "v2":
        is_group = any(values.get("memory.oom.group") for _, values in cgroups)
        victims = "all processes of a container" if is_group else "only one process"
        yield f"  memory.oom.group: {int(is_group)} (an OOM kill ends {victims})"
    if period is None:
        yield "  CPU limits are not enforced (cpuCFSQuota: false)."
    if pod_cgroup is None:
        yield "  The pod has no cgroup of its own (cgroupsPerQOS: false)."
    elif node["cgroup"] == "v2":
        # opencontainers/cgroups changed the conversion of shares to weight in v0.0.6.
        yield f"  Pod cpu.weight: {pod_cgroup['cpu.weight']} (the runtime sets a container's)"


def format_memory_qos(cgroup: CgroupJson) -> str:
    """Format the Memory QoS values that are set: `memory.high 947.1Mi, memory.low 256Mi`."""
    return ", ".join(map(" ".join, list_memory_qos(cgroup)))


def list_memory_qos(cgroup: CgroupJson) -> Iterator[tuple[str, str]]:
    """Yield the cgroup file and formatted size of each Memory QoS value that is set."""
    for key in ("memory.high", "memory.min", "memory.low"):
        if count := cgroup.get(key):
            yield key, format_mebibytes(str(count))


def _describe_score(label: str, score: ScoreJson, node: NodeScoresJson) -> Iterator[str]:
    value, largest, steps = score["oomScoreAdj"], score["oomScoreAdjOfLargest"], score["derivation"]
    note = "" if steps else f" (fixed for {score['reason']} pods)"
    if largest != value:
        note = f" ({largest} on a node with {format_bytes(node['maxMemory'])})"
    yield f"  {label}: oom_score_adj {value}{note}"
    if steps is None:
        return
    if share := steps["podLevel"]:
        yield (
            f"    - share of the unassigned pod-level request: ({share['request']} - "
            f"{share['assigned']}) / {share['containers']} = {share['share']}"
        )
    yield f"    - {_format_formula(steps['base'], node)}"
    unclamped = steps["base"]["score"]
    if cap := steps["sidecarCap"]:
        yield f"    - capped by the smallest regular container: {_format_formula(cap, node)}"
        unclamped = min(unclamped, cap["score"])
    if unclamped != value:
        bound = "minimum" if unclamped < value else "maximum"
        yield f"    - {unclamped} becomes {value}, the {bound} for Burstable pods"


def _format_formula(term: MemoryScoreJson, node: NodeScoresJson) -> str:
    memory, product = term["memory"], term["product"]
    overflow = "" if product == 1000 * memory else f" (the product overflows int64 to {product})"
    return (
        f"1000 - trunc(1000 * request {format_bytes(memory)} / "
        f"capacity {node['capacity'][MEMORY]}) = {term['score']}{overflow}"
    )


def describe_scheduling(pod: PodExplanation, evaluation: EvaluationJson) -> Iterator[str]:
    """Describe the scheduler's reservation, and the values that decide eviction."""
    text = f"  The scheduler reserves {format_amounts(evaluation['requests'])} per pod"
    if evaluation["overhead"]:
        text += f", including overhead of {format_amounts(evaluation['overhead'])}"
    if pod["totalRequests"] and (pod["minReplicas"] or 0) > 1:
        text += f"; {format_exact_amounts(pod['totalRequests'])} for {pod['minReplicas']} pods"
        text += "" if pod["minReplicas"] == pod["replicas"] else ", the autoscaler's minimum"
    yield f"{text}."
    if evaluation["critical"]:
        yield "  The pod is critical, so the kubelet never evicts it."
        return
    if requests := evaluation["evictionRequests"]:
        request = format_exact_amount(MEMORY, requests[MEMORY])
    else:
        by_node = evaluation["evictionRequestsByNode"].items()
        request = join_with_and(f"{values[MEMORY]} on {node}" for node, values in by_node)
    yield (
        "  Under memory pressure, pods over their request are evicted first. Lower priority and "
        f"then the largest excess break ties. This pod: request {request}, "
        f"priority {format_optional(evaluation['priority'])}."
    )
    if limit := evaluation["limits"].get(EPHEMERAL_STORAGE):
        yield (
            "  Even without node pressure, it is evicted if it uses more than "
            f"{format_exact_amount(EPHEMERAL_STORAGE, limit)} of ephemeral-storage, or if a "
            "regular container exceeds its own storage limit."
        )
