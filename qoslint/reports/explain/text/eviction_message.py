"""Text output of `qoslint explain --evicted`.

Each incident has a headline, evidence from its message, and advice. Several incidents with the same
headline and advice are printed as one, with a line of evidence for each pod.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from qoslint.core.style import Style
from qoslint.core.text import format_count, join_with_and
from qoslint.eviction.causes import EvictionCause
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.eviction.node_logs import Disruption, KillScope
from qoslint.reports.common.console import Block, Table, render, styled
from qoslint.reports.common.prose import (
    BYTE_RESOURCES,
    format_clusters,
    format_file_line,
    format_mebibytes,
)
from qoslint.reports.explain.eviction_message import (
    AboveLimitDocument,
    ComparedPodJson,
    EventJson,
    EvictedDocument,
    IncidentDocument,
    KilledProcessJson,
    KilledWorkloadJson,
    NodeLowDocument,
    NotAdmittedDocument,
    OomKillDocument,
    OutOfResourceDocument,
    WorkloadIdJson,
)
from qoslint.reports.explain.text.labels import (
    abridge,
    build_section,
    format_optional,
    format_scores,
    list_scores,
)

_MAX_PODS_PER_GROUP = 10
_LIMITS = {
    "emptyDir": "emptyDir volume {name} exceeded its sizeLimit of {limit}",
    "pod": "the pod exceeded its total ephemeral-storage limit of {limit}",
    "container": "container {name} exceeded its ephemeral-storage limit of {limit}",
}
_COUNT_ORDERS = {
    "pids": "the most processes",
    "inodes": "the most inodes (minus its ephemeral-storage request)",
}
_NO_POD = "  Its pods are rejected, or their spec is unknown."


class _Finding(NamedTuple):
    cause: str
    remedy: str


_CAUSES: dict[str, _Finding] = {
    EvictionCause.OVER_REQUEST: _Finding(
        "it was over its request. Such pods are evicted first, by lowest priority and then largest "
        "excess.",
        "raise the {resource} request to cover peak usage",
    ),
    EvictionCause.WITHIN_REQUEST: _Finding(
        "it was within its request. Such pods are evicted by lowest priority once no evictable pod "
        "is over its request.",
        "check the usage of critical pods and system daemons, or raise the priority",
    ),
    EvictionCause.NO_STATS: _Finding(
        "it had no running container, as in a crash loop. A pod without statistics is evicted "
        "first, whatever its request and priority, unless it is critical.",
        "check its restart count, and fix the crash",
    ),
    EvictionCause.VOLUMES: _Finding(
        "{volumes} took it over its request. Volumes count toward a pod's usage, but the message "
        "omits them.",
        "include the volumes in the {resource} request, or write less data",
    ),
    EvictionCause.UNLISTED_CONTAINERS: _Finding(
        "its other containers, each within its own request, took the pod over its request.",
        "raise the {resource} request to cover peak usage",
    ),
}
_RAISE_LIMIT = "raise the container's memory limit or reduce its usage"
_AVOID_FULL_NODE = (
    "set memory limits and realistic requests, or raise evictionHard so that the kubelet evicts "
    "pods in time"
)
_OOM_SCOPES: dict[str, _Finding] = {
    KillScope.NODE: _Finding("the node ran out of memory", _AVOID_FULL_NODE),
    KillScope.KUBEPODS: _Finding(
        "the pods together used all memory of the kubepods cgroup",
        f"the victim may not be the pod that grew; {_AVOID_FULL_NODE}",
    ),
    # With one container, the pod's cgroup has the same limit and usually reaches it first.
    KillScope.POD: _Finding(
        "the pod reached its memory limit",
        f"{_RAISE_LIMIT}. The pod's limit is the sum of its containers', or its pod-level limit",
    ),
    KillScope.CONTAINER: _Finding("a container reached its memory limit", _RAISE_LIMIT),
    KillScope.SYSTEM: _Finding(
        "a cgroup outside the pods reached its memory limit",
        "check the limit of the system service; no manifest affects it",
    ),
    KillScope.CGROUP: _Finding(
        "a cgroup reached its memory limit",
        f"if it was the container's, {_RAISE_LIMIT}. To find out, also pass the preceding "
        "'oom-kill:' line of the kernel log",
    ),
}
_OOM_WITHOUT_LOG = _Finding(
    "a memory limit was reached, or the node ran out of memory",
    "to find out which, pass the output of the node's dmesg",
)
_OOM_WITHOUT_LIMIT = _Finding(
    "the workload has no memory limit, so the node or the kubepods cgroup ran out of memory",
    _AVOID_FULL_NODE,
)
_OOM_AT_FOREIGN_LIMIT = (
    "this workload has no memory limit; check the workload and revision, and whether a LimitRange "
    "adds one"
)
_PASS_YAML = "kubectl get pod NAME -o yaml | qoslint explain --evicted -"
_DISRUPTIONS: dict[str, _Finding] = {
    Disruption.PREEMPTION: _Finding(
        "Preempted by the scheduler: a pod of higher priority needed the room",
        "raise the priority, or add capacity. Usage and QoS class do not matter",
    ),
    Disruption.EVICTION_API: _Finding(
        "Evicted through the API, not for node pressure: a drain, autoscaler or descheduler",
        "a PodDisruptionBudget limits such evictions",
    ),
    Disruption.KARPENTER: _Finding(
        "Evicted by Karpenter, not for node pressure: it was draining the node",
        "a PodDisruptionBudget or the annotation karpenter.sh/do-not-disrupt limits consolidation",
    ),
    Disruption.CLUSTER_AUTOSCALER: _Finding(
        "Evicted by the cluster autoscaler, not for node pressure: it was removing the node",
        "add a PodDisruptionBudget, or the annotation "
        'cluster-autoscaler.kubernetes.io/safe-to-evict: "false"',
    ),
    Disruption.VERTICAL_AUTOSCALER: _Finding(
        "Evicted by a VerticalPodAutoscaler, not for node pressure: it was applying new requests",
        "set its updateMode to Initial or InPlaceOrRecreate, or add a PodDisruptionBudget",
    ),
    Disruption.TAINT: _Finding(
        "Deleted, not evicted for node pressure: the node got a NoExecute taint",
        "check why the node was not ready or unreachable, or who tainted it",
    ),
    Disruption.NODE_GONE: _Finding(
        "Deleted, not evicted for node pressure: its node no longer exists",
        "check why the node was removed",
    ),
    Disruption.KUBELET: _Finding(
        "Stopped by the kubelet, without an eviction message",
        "check whether the node was shutting down",
    ),
    Disruption.UNSPECIFIED: _Finding(
        "Evicted or preempted, but this output omits the message",
        "events expire after an hour, but the pod's DisruptionTarget condition keeps the message: "
        f"{_PASS_YAML}",
    ),
    Disruption.COMPLETED: _Finding(
        "No sign of an eviction: the pod ended as Succeeded",
        "so does an evicted pod that exits with 0. One that exceeded a storage limit leaves only "
        "an event: kubectl get events | qoslint explain --evicted -",
    ),
}


class _Explanation(NamedTuple):
    headline: str
    advice: tuple[str, ...]
    evidence: Sequence[Block] = ()
    summary: str = ""
    """The evidence in a few words, for a list of pods."""
    sections: Sequence[Block] = ()


def render_eviction_explanation(document: EvictedDocument, style: Style) -> str:
    """Render the cause of each eviction or OOM kill, the evidence and the remedy."""
    verbose = style.verbosity > 0
    if document["kind"] == "several":
        blocks = list(_describe_events(document["events"], verbose))
    else:
        blocks = []
        for explanation in _explain(document, verbose):
            blocks += _describe_in_full(explanation)
    return render(blocks, style)


def _describe_in_full(explanation: _Explanation) -> list[Block]:
    headline = styled(explanation.headline, "strong")
    return [headline, *explanation.evidence, *explanation.advice, *explanation.sections]


def _describe_events(events: Sequence[EventJson], verbose: bool) -> Iterator[Block]:
    groups: dict[object, list[tuple[str | None, _Explanation]]] = {}
    for event in events:
        for explanation in _explain(event["explanation"], verbose):
            key = explanation.headline, explanation.advice
            groups.setdefault(key, []).append((event["pod"], explanation))
    yield format_count(len(events), "event") + ("" if verbose else ". Add -v to see each in full.")
    for group in groups.values():
        if verbose:
            for pod, explanation in group:
                title = f"{pod}: {explanation.headline}" if pod else explanation.headline
                yield from ("", *_describe_in_full(explanation._replace(headline=title)))
            continue
        lines = []
        for pod, explanation in group[:_MAX_PODS_PER_GROUP]:
            if parts := [part for part in (pod, explanation.summary) if part]:
                lines.append(f"  - {': '.join(parts)}")
        if len(group) > _MAX_PODS_PER_GROUP:
            lines.append(f"  - and {len(group) - _MAX_PODS_PER_GROUP} more")
        yield from ("", *_describe_in_full(group[0][1]._replace(evidence=lines, sections=())))


def _explain(document: IncidentDocument, verbose: bool) -> Iterator[_Explanation]:
    if document["kind"] == "nodeLow":
        yield _explain_node_pressure(document, verbose)
    elif document["kind"] == "oomKill":
        yield from _explain_oom_kills(document, verbose)
    elif document["kind"] == "aboveLimit":
        yield _explain_storage_limit(document)
    elif document["kind"] == "notAdmitted":
        yield _explain_node_condition(document)
    elif document["kind"] == "outOfResource":
        yield _explain_out_of_resource(document)
    elif document["kind"] == "disrupted":
        finding = _DISRUPTIONS[document["reason"]]
        yield _Explanation(finding.cause, (f"help: {finding.remedy}",))
    elif document["kind"] == "ranked":
        yield _Explanation(
            "Node pressure: the kubelet evicts the first non-critical pod in this order",
            ("help: for the resource and usage, pass the status message of the evicted pod",),
            [f"  {rank}. {pod}" for rank, pod in enumerate(document["pods"], start=1)],
            ", ".join(document["pods"]),
        )
    else:
        yield _Explanation(
            "Preempted by the kubelet: a critical pod did not fit on the node",
            (
                "It prefers BestEffort victims, then Burstable, then Guaranteed. Usage is ignored.",
                "help: leave room on the node for the requests of critical and static pods",
            ),
        )


def _format_amount(resource: str, quantity: str) -> str:
    """Format bytes in Mi, since the threshold of a percentage has no unit, and counts in full."""
    if resource in BYTE_RESOURCES:
        return format_mebibytes(quantity)
    return str(parse_quantity(quantity).value())


def _explain_storage_limit(document: AboveLimitDocument) -> _Explanation:
    sections: list[Block] = []
    for workload in document["workloads"]:
        limit = workload["limit"]
        if limit is None:
            line = "It has no such limit. Check the workload and revision."
        elif parse_quantity(limit).nanos == parse_quantity(document["limit"]).nanos:
            line = f"The limit is {limit}, as in the message."
        else:
            line = f"The limit is now {limit}; it was {document['limit']} when evicted."
        sections += build_section(_format_title(workload), [f"  - {line}"])
    advice = (
        "This does not depend on node pressure or requests. Only critical pods are exempt.",
        "help: raise the limit, or write less data",
    )
    headline = f"Evicted: {_LIMITS[document['limitType']].format(**document)}"
    return _Explanation(headline, advice, sections=sections)


def _explain_node_condition(document: NotAdmittedDocument) -> _Explanation:
    headline = f"Rejected by the kubelet: the node had {join_with_and(document['conditions'])}"
    if document["conditions"] != ["MemoryPressure"]:
        only_critical = (
            "The pod never started. Only critical pods are admitted under this condition."
        )
        return _Explanation(headline, (only_critical,))
    advice = (
        "The pod never started. BestEffort pods are rejected under this condition.",
        "help: request CPU or memory, or tolerate node.kubernetes.io/memory-pressure",
    )
    return _Explanation(headline, advice)


def _explain_out_of_resource(document: OutOfResourceDocument) -> _Explanation:
    resource = document["resource"]
    requested, used, allocatable = (
        f"{amount}m" if resource == "cpu" else _format_amount(resource, str(amount))
        for amount in (document["requested"], document["used"], document["allocatable"])
    )
    summary = f"requested {requested}; other pods had requested {used} of {allocatable} allocatable"
    if document["requested"] > document["allocatable"]:
        remedy = "lower the request or use a larger node, and leave nodeName to the scheduler"
    else:
        remedy = "leave nodeName to the scheduler. If it did choose the node, recreate the pod"
    advice = (
        "The pod never started, and usage does not matter. It bypassed the scheduler, or lost a "
        "race for the room, as after a restart of the node.",
        f"help: {remedy}",
    )
    headline = f"Rejected by the kubelet: the pod's {resource} request did not fit the node"
    return _Explanation(headline, advice, [f"It {summary}."], summary)


def _explain_node_pressure(document: NodeLowDocument, verbose: bool) -> _Explanation:
    sections: list[Block] = []
    for workload in document["workloads"]:
        lines = _compare_requests(workload["pod"], document) if workload["pod"] else [_NO_POD]
        sections += build_section(_format_title(workload), lines)
    if verbose:
        unknowns = [
            f"whether a hard or soft threshold of {' or '.join(document['signals'])} was met",
            "the pod's priority and total usage, which decide its rank",
            "the other pods on the node; see `qoslint explain WORKLOAD --node NODE`",
        ]
        sections += build_section("Not in the message", abridge(unknowns, verbose))
    summary = ", ".join(
        f"{usage['name']} used {format_mebibytes(usage['usage'])} of "
        f"{format_mebibytes(usage['request'])} requested"
        for usage in document["usages"]
    )
    return _Explanation(
        f"Evicted: the node was low on {document['resource']}",
        tuple(_explain_choice(document)),
        list(_describe_pressure(document)),
        summary,
        sections,
    )


def _describe_pressure(document: NodeLowDocument) -> Iterator[Block]:
    amounts = document["available"], document["threshold"], document["shortfall"]
    if amounts[2] is not None:
        available, threshold, shortfall = (
            _format_amount(document["resource"], amount or "0") for amount in amounts
        )
        if parse_quantity(amounts[2]).nanos > 0:
            yield f"{available} was available, {shortfall} below the threshold of {threshold}."
        else:
            yield (
                f"{available} was available, which meets the threshold of {threshold}, but the "
                "kubelet was still reclaiming evictionMinimumReclaim."
            )
    rows = []
    for usage in document["usages"]:
        label = f"(pod {usage['name']})" if usage["podLevel"] else usage["name"]
        sizes = (usage["usage"], usage["request"], usage["overage"])
        rows.append((label, *map(format_mebibytes, sizes)))
    if rows:
        yield Table(("CONTAINER", "USAGE", "REQUEST", "OVER REQUEST"), rows)
    if document["truncated"]:
        yield "The message is truncated and may omit containers."


def _explain_choice(document: NodeLowDocument) -> Iterator[str]:
    resource, causes = document["resource"], document["causes"]
    if causes == [EvictionCause.PRIORITY]:
        yield f"Why this pod: the lowest priority goes first, then {_COUNT_ORDERS[resource]}."
        return
    values = {"resource": resource, "volumes": _name_volumes(document)}
    findings = [
        _Finding(_CAUSES[cause].cause.format(**values), _CAUSES[cause].remedy.format(**values))
        for cause in causes
    ]
    if len(findings) == 1:
        yield f"Why this pod: {findings[0].cause}"
        yield f"help: {findings[0].remedy}"
    elif causes[:1] == [EvictionCause.OVER_REQUEST]:
        yield f"Why this pod: most likely {findings[0].cause}"
        yield f"help: {findings[0].remedy}"
        if not document["workloads"]:
            yield "note: other containers or overhead can cover the excess; add WORKLOAD to check"
    elif causes == [EvictionCause.WITHIN_REQUEST, EvictionCause.UNLISTED_CONTAINERS]:
        yield f"Why this pod: by the reported usage, {findings[0].cause}"
        yield f"help: {findings[0].remedy}"
        yield "note: the message omits its other containers, which may have used the rest and more"
    elif findings:
        unlisted = "" if document["usages"] else "the message lists no container, so "
        yield f"Why this pod: {unlisted}one of these applies."
        for number, finding in enumerate(findings, start=1):
            yield f"  {number}. {finding.cause[0].upper()}{finding.cause[1:]}"
            yield f"     help: {finding.remedy}"


def _name_volumes(document: NodeLowDocument) -> str:
    names: dict[str, None] = {}
    for workload in document["workloads"]:
        if workload["pod"]:
            names.update(dict.fromkeys(workload["pod"]["emptyDirs"]))
    if not names:
        return "an emptyDir volume"
    noun = "volumes" if len(names) > 1 else "volume"
    return f"the emptyDir {noun} {join_with_and(names)}"


def _format_title(workload: WorkloadIdJson) -> str:
    cluster = format_clusters([workload["cluster"]], workload["standalone"])
    return (
        f"Compared with {workload['kind']} {workload['namespace']}/{workload['name']} "
        f"({format_file_line(workload['at'])}){cluster}"
    )


def _compare_requests(pod: ComparedPodJson, document: NodeLowDocument) -> Iterator[str]:
    reported = {
        usage["name"]: usage["request"] for usage in document["usages"] if not usage["podLevel"]
    }
    for container in pod["containers"]:
        name, request = container["name"], container["request"]
        if request is None:
            yield f"  - There is no container {name}. Check the workload and revision."
        elif parse_quantity(request).nanos == parse_quantity(reported[name]).nanos:
            yield f"  - {name} requests {request}, as in the message."
        else:
            yield f"  - {name} now requests {request}; it requested {reported[name]} when evicted."
    if pod["request"] and document["usages"]:
        excess = "alone does not exceed that"
        if pod["overage"]:
            excess = f"exceeds that by {format_mebibytes(pod['overage'])}"
        yield f"  - The pod requests {pod['request']}. The reported usage {excess}."
    elif pod["request"]:
        yield f"  - The pod requests {pod['request']}."
    critical = ", so it is critical and never evicted" if pod["critical"] else ""
    yield f"  - Its priority is {format_optional(pod['priority'])}{critical}."


def _explain_oom_kills(document: OomKillDocument, verbose: bool) -> list[_Explanation]:
    """Explain the kills of each scope, and compare the workload after the last."""
    by_scope: dict[str | None, list[str]] = {}
    for process in document["processes"]:
        by_scope.setdefault(process["scope"], []).append(_format_process(process))
    explanations = []
    for scope, processes in (by_scope or {None: []}).items():
        finding = _diagnose_oom_kill(scope, document["hasLimit"])
        headline = f"OOM kill, not an eviction: {finding.cause}"
        evidence = abridge(filter(None, processes), verbose)
        summary = f"{format_count(len(processes), 'kill')}" if processes else ""
        explanations.append(_Explanation(headline, (f"help: {finding.remedy}",), evidence, summary))
    sections: list[Block] = []
    for workload in document["workloads"]:
        sections += build_section(_format_title(workload), [_tabulate_containers(workload)])
    explanations[-1] = explanations[-1]._replace(sections=sections)
    return explanations


def _diagnose_oom_kill(scope: str | None, has_limit: bool | None) -> _Finding:
    finding = _OOM_WITHOUT_LOG if scope is None else _OOM_SCOPES[scope]
    if has_limit is not False:
        return finding
    if scope is None:
        return _OOM_WITHOUT_LIMIT
    if scope == KillScope.CGROUP:
        cause = "the workload has no memory limit, so the full cgroup was kubepods"
        return _Finding(cause, _OOM_SCOPES[KillScope.KUBEPODS].remedy)
    if scope in (KillScope.POD, KillScope.CONTAINER):
        return finding._replace(remedy=_OOM_AT_FOREIGN_LIMIT)
    return finding


def _tabulate_containers(workload: KilledWorkloadJson) -> Block:
    if workload["pod"] is None:
        return _NO_POD
    rows = [
        (
            container["name"],
            container["requests"].get("memory", "-"),
            container["limits"].get("memory", "-"),
            format_scores(list_scores(container, container["oomScoreAdj"])) or "-",
        )
        for container in workload["pod"]["containers"]
    ]
    return Table(("CONTAINER", "MEMORY REQUEST", "LIMIT", "OOM_SCORE_ADJ"), rows, indent=2)


def _format_process(process: KilledProcessJson) -> str:
    if process["pid"] is None:
        return ""
    text = f"{process['name']} (PID {process['pid']})"
    if process["rss"] is not None:
        text += f" used {format_mebibytes(str(process['rss']))}"
    if qos := process["qosClass"]:
        critical = " or node-critical" if qos == "Guaranteed" else ""
        text += f"; oom_score_adj {process['oomScoreAdj']} indicates a {qos}{critical} pod"
    elif process["oomScoreAdj"] is not None:
        text += f"; oom_score_adj {process['oomScoreAdj']} matches no QoS class"
    return text
