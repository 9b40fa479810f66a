"""Text output of `qoslint explain --evicted`."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.schema import Json
from qoslint.core.text import join_with_and
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.output.explain.admission import ExplainSection
from qoslint.output.prose import (
    format_file_line,
    format_workload_label,
    sanitize_document,
    wrap_lines,
)
from qoslint.output.style import Style

_LIMIT_MESSAGES = {
    "emptyDir": "The emptyDir volume '{name}' held more than its sizeLimit, {limit}.",
    "pod": "The pod used more local storage than the limits of its containers allow, {limit}.",
    "container": "The container '{name}' used more local storage than its limit, {limit}.",
}
_ABOVE_REQUEST_NOTE = "Pods above their requests go before all others, whatever their priorities."
_WITHIN_REQUEST_NOTE = (
    "Pods above theirs go first, so there was none left that could be evicted: it is an innocent "
    "victim."
)
_NON_CONTAINER_USAGE = {
    "memory": "memory outside of its containers",
    "ephemeral-storage": "what its volumes hold",
}


def render_eviction_explanation(document: Json, style: Style) -> str:
    """Render the explanation of a kubelet eviction message."""
    blocks = []
    for title, role, lines in _build_sections(sanitize_document(document)):
        painted = style.palette.paint(getattr(style.palette, role), title)
        blocks.append("\n".join([painted, *wrap_lines(lines, style.width)]))
    return "\n\n".join(blocks) + "\n"


def _build_sections(document: Json) -> Iterator[ExplainSection]:
    match document["kind"]:
        case "aboveLimit":
            yield "Evicted for a limit of its own", "strong", _describe_limit_eviction(document)
        case "notAdmitted":
            yield (
                "Not admitted, rather than evicted",
                "strong",
                _describe_kubelet_rejection(document),
            )
        case _:
            title = f"Evicted because the node was low on {document['resource']}"
            yield title, "strong", _describe_node_pressure(document)
            yield "Which key decided", "strong", _describe_sort_keys(document)
            yield "What the message does not tell", "strong", _list_unknowns(document)
            for workload in document["workloads"]:
                label = (
                    f"{format_workload_label(workload)} ({format_file_line(workload['at'])}), "
                    f"cluster {workload['cluster']}"
                )
                yield f"Compared with {label}", "strong", _compare_with_workload(workload, document)


def _describe_limit_eviction(document: Json) -> Iterator[str]:
    yield f"  {_LIMIT_MESSAGES[document['limited']].format(**document)}"
    yield (
        "  The kubelet evicts for this whatever the node has left: it ranks nobody, so neither "
        "request nor priority decided. Only critical pods are spared."
    )


def _describe_kubelet_rejection(document: Json) -> Iterator[str]:
    conditions = join_with_and(document["conditions"])
    yield (
        f"  The kubelet refused the pod when it came to the node, which was under {conditions}; "
        "it never ran there."
    )
    if document["conditions"] == ["MemoryPressure"]:
        yield (
            "  Under MemoryPressure alone, BestEffort pods are refused that do not tolerate the "
            "taint node.kubernetes.io/memory-pressure: a request of CPU or memory above zero has "
            "the pod admitted."
        )
    else:
        yield "  Only critical pods are admitted then, whatever the others request."


def _describe_node_pressure(document: Json) -> Iterator[str]:
    if document["threshold"] is not None:
        yield f"  {_describe_threshold(document)}"
    for usage in document["usages"]:
        yield (
            f"  - {_format_consumer(usage)} used {usage['usage']}, with a request of "
            f"{usage['request']}: {_compare_with_request(usage)}"
        )
    if document["cut"]:
        yield "  The message is cut off: more containers may have been named."


def _describe_threshold(document: Json) -> str:
    prefix = f"Available was {document['available']}, the threshold {document['threshold']}: "
    if parse_quantity(document["missing"]).nanos > 0:
        return f"{prefix}{document['missing']} too little."
    return (
        f"{prefix}not too little any more. The kubelet was still freeing what "
        "evictionMinimumReclaim asks for on top."
    )


def _format_consumer(usage: Json) -> str:
    return f"the pod {usage['name']}" if usage["ofPod"] else f"container '{usage['name']}'"


def _compare_with_request(usage: Json) -> str:
    nanos = parse_quantity(usage["overage"]).nanos
    if nanos > 0:
        return f"{usage['overage']} above"
    return f"{usage['overage'].removeprefix('-')} below" if nanos else "exactly that"


def _describe_sort_keys(document: Json) -> Iterator[str]:
    match document["resource"]:
        case "pids":
            yield "  1. Priority: not told. The pods of lower priority go first."
            yield (
                "  2. Number of processes: not told. Among pods of the same priority, the one with "
                "the most goes first; requests play no part."
            )
        case "inodes":
            yield (
                "  1. Uses any inode: as good as every pod does, and nobody can request any; no "
                "container is named for it."
            )
            yield "  2. Priority: not told. The pods of lower priority go first."
            yield (
                "  3. Inodes in use, less the ephemeral-storage request as a number: not told. "
                "Among pods of the same priority, the largest goes first."
            )
        case _:
            yield f"  1. {_describe_exceeds_request_key(document)}"
            yield (
                "  2. Priority: not told. Among pods that are alike in 1, those of lower priority "
                "go first."
            )
            yield f"  3. {_describe_overage_key(document)}"


def _describe_exceeds_request_key(document: Json) -> str:
    pod_usages = [usage for usage in document["usages"] if usage["ofPod"]]
    if pod_usages:
        above = parse_quantity(pod_usages[0]["overage"]).nanos > 0
        answer = f"yes, by {pod_usages[0]['overage']}" if above else "no"
        return (
            f"Usage above request: {answer}, of the pod as a whole. "
            f"{_ABOVE_REQUEST_NOTE if above else _WITHIN_REQUEST_NOTE}"
        )
    if document["usages"]:
        overages = join_with_and(
            f"{usage['overage']} for {_format_consumer(usage)}" for usage in document["usages"]
        )
        return (
            f"Usage above request: yes, by {overages} (and of the pod as a whole, unless other "
            f"containers left as much of their requests unused). {_ABOVE_REQUEST_NOTE}"
        )
    if document["cut"]:
        return "Usage above request: not told, as the message is cut off."
    return (
        "Usage above request: no container is named, so none that was measured used more than its "
        f"own request, nor did the pod, unless by {_NON_CONTAINER_USAGE[document['resource']]}. "
        f"{_WITHIN_REQUEST_NOTE}"
    )


def _describe_overage_key(document: Json) -> str:
    rest = "Among pods that are alike in 1 and 2, the one with the largest goes first."
    pod_usages = [usage for usage in document["usages"] if usage["ofPod"]]
    reported = pod_usages or document["usages"]
    amounts = join_with_and(
        f"{usage['overage']} for {_format_consumer(usage)}" for usage in reported
    )
    return f"Overage (usage - request): {amounts or 'not told'}. {rest}"


def _list_unknowns(document: Json) -> Iterator[str]:
    signals = document["signals"]
    if len(signals) > 1:
        yield f"  - which signal it was: {', '.join(signals[:-1])} or {signals[-1]}"
    if document["threshold"] is None:
        yield "  - the threshold, and what was available"
    yield "  - whether the threshold was a hard or a soft one"
    yield "  - the priority of the pod, and what containers used that are not named"
    yield "  - the other pods of the node, and so which of the keys put it before the next"
    yield (
        "  `qoslint explain WORKLOAD --node NAME` says where the pods of a workload stand, by the "
        "files."
    )


def _compare_with_workload(workload: Json, document: Json) -> Iterator[str]:
    pod, resource = workload["pod"], document["resource"]
    if pod is None:
        yield "  Its pods are refused, or what they are is not known."
        return
    reported = {usage["name"]: usage for usage in document["usages"] if not usage["ofPod"]}
    for container in pod["containers"]:
        yield f"  - {_compare_with_container(container, reported[container['name']], resource)}"
    if pod["request"] is not None and document["usages"]:
        conclusion = "which alone does not show whether the pod was above it"
        if pod["above"] is not None:
            conclusion = f"and what the message tells is above it, by {pod['above']}"
        yield f"  - The pod as a whole requests {resource} {pod['request']}, {conclusion}."
    critical = ": a critical pod, which is never evicted" if pod["critical"] else ""
    priority = "not known" if pod["priority"] is None else pod["priority"]
    yield f"  - Its priority is {priority}{critical}."


def _compare_with_container(container: Json, reported: Json, resource: str) -> str:
    name = f"container '{container['name']}'"
    if not container["there"]:
        return f"It has no {name}: the message is of another workload, or of another version."
    request = container["request"]
    if parse_quantity(request).nanos == parse_quantity(reported["request"]).nanos:
        return f"{name} requests {resource} {request}, as in the message."
    return f"{name} requests {resource} {request}; when it was evicted, {reported['request']}."
