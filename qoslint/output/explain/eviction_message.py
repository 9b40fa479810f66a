"""Text output of `qoslint explain --evicted`."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.text import join_with_and
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.output.console import Block, Table, render, styled
from qoslint.output.explain.labels import abridge, build_section, format_optional, format_scores
from qoslint.output.prose import format_file_line, format_mebibytes
from qoslint.output.style import Style
from qoslint.results.eviction_message import (
    ComparedPodJson,
    EvictedDocument,
    KilledProcessJson,
    NodeLowDocument,
    OomKillDocument,
    WorkloadIdJson,
)

_LIMITS = {
    "emptyDir": "emptyDir volume {name} exceeded its sizeLimit of {limit}",
    "pod": "the pod exceeded its total ephemeral-storage limit of {limit}",
    "container": "container {name} exceeded its ephemeral-storage limit of {limit}",
}
_COUNT_ORDERS = {
    "pids": "the most processes",
    "inodes": "the most inodes (minus its ephemeral-storage request)",
}
_UNREPORTED_USAGE = {"memory": "memory outside its containers", "ephemeral-storage": "its volumes"}
_OOM_SCOPES = {
    "cgroup": (
        "a cgroup reached its memory limit",
        "raise the container's memory limit or reduce its usage. If oom_memcg in the kernel log "
        "is the pod's cgroup or kubepods, that cgroup's limit was reached instead",
    ),
    "node": (
        "the node ran out of memory",
        "set memory limits and realistic requests, or raise evictionHard so that the kubelet "
        "evicts pods in time",
    ),
    "unknown": (
        "a memory limit was reached, or the node ran out of memory",
        "to find out which, pass a 'Killed process' line from the node's dmesg",
    ),
}
"""The cause and the remedy."""
_NO_POD = "  Its pods are rejected, or their spec is unknown."


def render_eviction_explanation(document: EvictedDocument, style: Style) -> str:
    """Render the cause of an eviction or OOM kill, the evidence and the remedy."""
    headline, *details = _describe_message(document, style.verbosity > 0)
    return render([styled(str(headline), "strong"), *details], style)


def _describe_message(document: EvictedDocument, verbose: bool) -> Iterator[Block]:
    if document["kind"] == "nodeLow":
        yield from _describe_node_pressure(document, verbose)
    elif document["kind"] == "oomKill":
        yield from _describe_oom_kill(document, verbose)
    elif document["kind"] == "aboveLimit":
        yield f"Evicted: {_LIMITS[document['limitType']].format(**document)}"
        yield "This does not depend on node pressure or requests. Only critical pods are exempt."
        yield "help: raise the limit, or write less data"
    elif document["kind"] == "notAdmitted":
        yield f"Rejected by the kubelet: the node had {join_with_and(document['conditions'])}"
        if document["conditions"] == ["MemoryPressure"]:
            yield "The pod never started. BestEffort pods are rejected under this condition."
            yield "help: request CPU or memory, or tolerate node.kubernetes.io/memory-pressure"
        else:
            yield "The pod never started. Only critical pods are admitted under this condition."
    elif document["kind"] == "ranked":
        yield "Node pressure: the kubelet evicts the first non-critical pod in this order"
        yield from (f"  {rank}. {pod}" for rank, pod in enumerate(document["pods"], start=1))
        yield "help: for the resource and usage, pass the status message of the evicted pod"
    else:
        yield "Preempted by the kubelet: a critical pod did not fit on the node"
        yield "It prefers BestEffort victims, then Burstable, then Guaranteed. Usage is ignored."
        yield "help: leave room on the node for the requests of critical and static pods"


def _describe_node_pressure(document: NodeLowDocument, verbose: bool) -> Iterator[Block]:
    yield f"Evicted: the node was low on {document['resource']}"
    if shortfall := document["shortfall"]:
        available, threshold = document["available"], document["threshold"]
        if parse_quantity(shortfall).nanos > 0:
            yield f"{available} was available, {shortfall} below the threshold of {threshold}."
        else:
            yield (
                f"{available} was available, which meets the threshold of {threshold}, but the "
                "kubelet was still reclaiming evictionMinimumReclaim."
            )
    rows = [
        (
            f"(pod {usage['name']})" if usage["podLevel"] else usage["name"],
            *map(format_mebibytes, (usage["usage"], usage["request"], usage["overage"])),
        )
        for usage in document["usages"]
    ]
    if rows:
        yield Table(("CONTAINER", "USAGE", "REQUEST", "OVER REQUEST"), rows)
    if document["truncated"]:
        yield "The message is truncated and may omit containers."
    yield from _explain_choice(document)
    for workload in document["workloads"]:
        lines = _compare_requests(workload["pod"], document) if workload["pod"] else [_NO_POD]
        yield from build_section(_format_title(workload), lines)
    if verbose:
        unknowns = [
            f"whether a hard or soft threshold of {' or '.join(document['signals'])} was met",
            "the pod's priority and total usage, which decide its rank",
            "the other pods on the node; see `qoslint explain WORKLOAD --node NODE`",
        ]
        yield from build_section("Not in the message", abridge(unknowns, verbose))


def _explain_choice(document: NodeLowDocument) -> Iterator[str]:
    resource, usages = document["resource"], document["usages"]
    total = next((usage for usage in usages if usage["podLevel"]), None)
    if resource in _COUNT_ORDERS:
        yield f"Why this pod: the lowest priority goes first, then {_COUNT_ORDERS[resource]}."
    elif parse_quantity(total["overage"]).nanos > 0 if total else usages:
        caveat = "" if total else ", unless its other containers left as much unused"
        yield (
            f"Why this pod: it was over its request{caveat}. Such pods are evicted first, by "
            "lowest priority and then largest excess."
        )
        yield f"help: raise the {resource} request to cover peak usage"
    elif total or not document["truncated"]:
        caveat = "" if total else f", not counting {_UNREPORTED_USAGE[resource]}"
        yield (
            f"Why this pod: it was within its request{caveat}. Such pods are evicted by lowest "
            "priority once no evictable pod is over its request."
        )
        yield "help: check the usage of critical pods and system daemons, or raise the priority"


def _format_title(workload: WorkloadIdJson) -> str:
    return (
        f"Compared with {workload['kind']} {workload['namespace']}/{workload['name']} "
        f"({format_file_line(workload['at'])}), cluster {workload['cluster']}"
    )


def _compare_requests(pod: ComparedPodJson, document: NodeLowDocument) -> Iterator[str]:
    reported = {
        usage["name"]: usage["request"] for usage in document["usages"] if not usage["podLevel"]
    }
    for container in pod["containers"]:
        name, request = container["name"], container["request"]
        if request is None:
            yield f"  - There is no container {name}; check the workload and revision."
        elif parse_quantity(request).nanos == parse_quantity(reported[name]).nanos:
            yield f"  - {name} requests {request}, as in the message."
        else:
            yield f"  - {name} now requests {request}; it requested {reported[name]} when evicted."
    if pod["request"] and document["usages"]:
        excess = (
            f"exceeds that by {pod['overage']}" if pod["overage"] else "alone does not exceed that"
        )
        yield f"  - The pod requests {pod['request']}. The reported usage {excess}."
    critical = ", so it is critical and never evicted" if pod["critical"] else ""
    yield f"  - Its priority is {format_optional(pod['priority'])}{critical}."


def _describe_oom_kill(document: OomKillDocument, verbose: bool) -> Iterator[Block]:
    for scope in dict.fromkeys(process["scope"] for process in document["processes"]) or [
        "unknown"
    ]:
        cause, remedy = _OOM_SCOPES[scope]
        yield f"OOM kill, not an eviction: {cause}"
        yield from abridge(
            (_format_process(entry) for entry in document["processes"] if entry["scope"] == scope),
            verbose,
        )
        yield f"help: {remedy}"
    for workload in document["workloads"]:
        rows = [
            (
                entry["name"],
                entry["requests"].get("memory", "-"),
                entry["limits"].get("memory", "-"),
                format_scores(entry, entry["oomScoreAdj"]) or "-",
            )
            for entry in (workload["pod"]["containers"] if workload["pod"] else ())
        ]
        table = Table(("CONTAINER", "MEMORY REQUEST", "LIMIT", "OOM_SCORE_ADJ"), rows, indent=2)
        yield from build_section(_format_title(workload), [table if rows else _NO_POD])


def _format_process(process: KilledProcessJson) -> str:
    text = f"{process['name']} (PID {process['pid']})"
    if process["rss"] is not None:
        text += f" used {format_mebibytes(str(process['rss']))}"
    if qos := process["qosClass"]:
        critical = " or node-critical" if qos == "Guaranteed" else ""
        text += f"; oom_score_adj {process['oomScoreAdj']} indicates a {qos}{critical} pod"
    elif process["oomScoreAdj"] is not None:
        text += f"; oom_score_adj {process['oomScoreAdj']} matches no QoS class"
    return text
