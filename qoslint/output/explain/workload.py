"""Text output of `qoslint explain WORKLOAD`, including OOM scores and cgroups per node."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from qoslint.core.schema import Json
from qoslint.core.text import format_count, join_with_and
from qoslint.k8s.api.quantity import QuantityError, parse_quantity
from qoslint.output.explain.admission import (
    ExplainSection,
    build_result_sections,
    describe_admission_stages,
    describe_possible_outcomes,
)
from qoslint.output.explain.node_rank import build_rank_sections, summarize_rank
from qoslint.output.explain.what_if import describe_guaranteed_edits, describe_what_if
from qoslint.output.prose import (
    BYTE_RESOURCES,
    append_locations,
    describe_memory_size,
    format_amount,
    format_amounts,
    format_container_label,
    format_cpu_quota,
    format_decimal,
    format_exact_amount,
    format_exact_amounts,
    format_file_line,
    format_workload_label,
    sanitize_document,
    wrap_lines,
)
from qoslint.output.style import Style

_MIN_BURSTABLE_SCORE = 3
_MAX_BURSTABLE_SCORE = 999


def _describe_pod_on_node(node: Json, pod: Json) -> Iterator[str]:
    evaluation = pod["result"]["verdict"]
    if node["tooSmallFor"]:
        requests, capacity = evaluation["requests"], node["capacity"]
        shortfall = join_with_and(
            f"{name} {format_amount(name, requests[name])} where the node has {capacity[name]}"
            for name in node["tooSmallFor"]
        )
        yield f"  The pod is never scheduled here: it requests {shortfall}."
    if not node["scores"]:
        yield "  Windows has neither oom_score_adj nor cgroups."
        return
    for score, container in zip(node["scores"], evaluation["containers"], strict=True):
        label = format_container_label(score["container"], score["type"])
        yield (
            f"  {label}: oom_score_adj "
            f"{_format_score_range(score, node)}{_describe_fixed_score(score)}"
        )
        if score["derivation"]:
            requests = _collect_memory_requests(evaluation)
            yield from (
                f"    - {line}" for line in _describe_score_derivation(score, requests, node)
            )
        values = container["cgroup"][node["name"]]
        # opencontainers/cgroups changed the conversion of shares to weight in v0.0.6.
        passed = "passed to the runtime"
        weight = ", whose version decides which cpu.weight this becomes"
        note = f"{passed}{weight}" if node["cgroup"] == "v2" else passed
        yield (
            f"    - cgroup: cpu.shares {values['cpu.shares']} ({note}), "
            f"{_describe_cgroup_limits(values, node)}"
        )
    values = evaluation["cgroup"].get(node["name"])
    if values is None:
        yield "  The pod as a whole has no cgroup: the kubelet runs with cgroupsPerQOS: false."
        return
    key = "cpu.weight" if node["cgroup"] == "v2" else "cpu.shares"
    limits = _describe_cgroup_limits(values, node)
    yield f"  cgroup of the pod: {key} {values[key]} (cgroup {node['cgroup']}), {limits}"


def _format_score_range(score: Json, node: Json) -> str:
    """Format the score, adding that on the profile's largest node if it differs."""
    min_score, max_score = score["oomScoreAdj"], score["oomScoreAdjOfLargest"]
    if max_score == min_score:
        return str(min_score)
    return f"{min_score}, and {max_score} on a node with {describe_memory_size(node['mostMemory'])}"


def _describe_fixed_score(score: Json) -> str:
    match score["because"]:
        case "node-critical":
            return ", as all containers of pods with priority class system-node-critical have"
        case "Guaranteed" | "BestEffort" as qos:
            return f", as containers of {qos} pods have"
    return ""


def _collect_memory_requests(evaluation: Json) -> dict[str, str]:
    return {
        container["name"]: container["requests"].get("memory", "0")
        for container in evaluation["containers"]
    }


def _describe_score_derivation(
    score: Json, requests: Mapping[str, str], node: Json
) -> Iterator[str]:
    steps = score["derivation"]
    pod_level = steps["podLevel"]
    if pod_level:
        yield (
            f"memory: its request {steps['request']} and an even share of what the pod-level "
            f"request leaves, ({pod_level['request']} - {pod_level['assigned']}) / "
            f"{pod_level['containers']} = {pod_level['share']}"
        )
    memory_term = _format_memory_term(score, steps["own"], requests)
    yield f"oom_score_adj = {_format_score_formula(memory_term, steps['own'], node)}"
    unclamped = steps["own"]["score"]
    if steps["least"]:
        regular = (other for other in node["scores"] if other["type"] not in ("init", "sidecar"))
        smallest = min(regular, key=lambda other: int(other["derivation"]["request"]))
        smallest_term = _format_memory_term(smallest, steps["least"], requests)
        yield (
            "a sidecar gets no more than the regular container that requests least: "
            f"{_format_score_formula(smallest_term, steps['least'], node)}"
        )
        unclamped = min(unclamped, steps["least"]["score"])
    if unclamped < _MIN_BURSTABLE_SCORE:
        yield f"{unclamped} is raised to {_MIN_BURSTABLE_SCORE}: less is kept for Guaranteed pods"
    elif unclamped != score["oomScoreAdj"]:
        yield f"{unclamped} is lowered to {_MAX_BURSTABLE_SCORE}: 1000 is kept for BestEffort pods"


def _format_memory_term(score: Json, term: Json, requests: Mapping[str, str]) -> str:
    """Return text such as `memory request 256Mi (268435456)`."""
    if score["derivation"]["podLevel"]:
        return f"memory {term['memory']}"
    text = requests[score["container"]]
    formatted = format_amount("memory", text)
    return (
        "memory request "
        f"{formatted if formatted != text else _append_byte_count(text, term['memory'])}"
    )


def _append_byte_count(text: str, count: int) -> str:
    return text if text == str(count) else f"{text} ({count})"


def _format_score_formula(memory_term: str, term: Json, node: Json) -> str:
    memory, product, score = term["memory"], term["product"], term["score"]
    capacity = node["memory"]
    capacity_term = f"node memory {_append_byte_count(node['capacity']['memory'], capacity)}"
    text = f"1000 - 1000 * {memory_term} / {capacity_term} = 1000 - {1000 - score} = {score}"
    if product != 1000 * memory:
        return f"{text} (1000 * {memory} overflows 64 bits and counts as {product})"
    whole, rest = divmod(product, capacity)
    if not rest:
        return text
    if not whole:
        return f"{text} (the quotient is below 1 and is cut to 0)"
    thousandths, inexact = divmod(rest * 1000, capacity)
    exact = f"{whole}.{thousandths:03}…" if inexact else format_decimal(whole, thousandths, 3)
    return f"{text} ({exact} is cut to {whole})"


def _describe_cgroup_limits(values: Mapping[str, int], node: Json) -> str:
    period = node["cpuCFSQuotaPeriod"]
    quota, memory = values["cpu.quota"], values["memory.max"]
    return " and ".join(
        (
            f"at most {format_cpu_quota(quota, period)}"
            if quota
            else _describe_missing_cpu_quota(period),
            f"at most {describe_memory_size(memory)}" if memory else "no memory limit",
        )
    )


def _describe_missing_cpu_quota(period: int | None) -> str:
    return "no CPU limit (cpuCFSQuota is off)" if period is None else "no CPU limit"


_EPHEMERAL_STORAGE = "ephemeral-storage"
_KIB = 1024


def render_explanation(document: Json, style: Style) -> str:
    """Render the explanation of a workload for each cluster it is deployed to."""
    pods = sanitize_document(document)["pods"]
    return "\n\n".join("\n".join(_format_pod(pod, style)) for pod in pods) + "\n"


def _format_pod(pod: Json, style: Style) -> Iterator[str]:
    yield style.palette.paint(
        style.palette.strong, f"{format_workload_label(pod)} ({format_file_line(pod['at'])})"
    )
    yield from wrap_lines(_describe_context(pod), style.width)
    sections = _build_what_if_sections(pod) if pod["whatIf"] else _build_sections(pod)
    for title, role, lines in sections:
        if body := list(wrap_lines(lines, style.width)):
            yield ""
            yield style.palette.paint(getattr(style.palette, role), title)
            yield from body


def _build_sections(pod: Json) -> Iterator[ExplainSection]:
    yield "What the manifest states", "strong", _describe_manifest(pod)
    yield "Several results are possible", "warning", describe_possible_outcomes(pod["result"])
    yield "What the API server makes of it", "strong", describe_admission_stages(pod)
    yield from build_result_sections(pod)
    node_rank = pod["standing"]
    if pod["result"]["verdict"]:
        for node in pod["nodes"]:
            if node_rank and node["name"] != node_rank["node"]:
                continue
            title = (
                f"On node {node['name']}: {_describe_node_memory(node)}, kubelet {node['version']}"
            )
            yield title, "strong", _describe_pod_on_node(node, pod)
        yield "What else follows", "strong", _describe_consequences(pod)
    if node_rank:
        yield from build_rank_sections(node_rank)
    elif pod["guaranteed"] and not pod["guaranteed"]["already"]:
        yield "What would make it Guaranteed", "strong", describe_guaranteed_edits(pod)


def _describe_node_memory(node: Json) -> str:
    text, count = node["capacity"]["memory"], node["memory"]
    if text == str(count):
        return f"{format_count(count, 'byte')} of memory"
    return f"{text} of memory ({format_count(count, 'byte')})"


def _build_what_if_sections(pod: Json) -> Iterator[ExplainSection]:
    yield "What if", "strong", describe_what_if(pod)
    if pod["whatIf"]["standing"]:
        before, after = pod["standing"], pod["whatIf"]["standing"]
        yield "Before the change", "strong", summarize_rank(before, after)
        yield "After the change", "strong", summarize_rank(after, before)


def _describe_context(pod: Json) -> Iterator[str]:
    parts = [f"cluster {pod['cluster']}", f"Kubernetes {pod['kubernetes']}"]
    if pod["replicas"] is not None:
        per_run = (
            " at a time for each run; runs may overlap unless concurrencyPolicy says otherwise"
            if pod["kind"] == "CronJob"
            else ""
        )
        parts.append(f"{format_count(pod['replicas'], 'pod')}{per_run}")
    yield ", ".join(parts)
    if not pod["complete"]:
        yield "The cluster may hold LimitRanges and classes that are not in the files."
    if pod["partial"]:
        yield f"The pods may still differ from what follows: {pod['partial']}."


def _describe_manifest(pod: Json) -> Iterator[str]:
    authored = pod["authored"]
    if authored is None:
        return
    for container in authored["containers"]:
        label = format_container_label(container["name"], container["type"])
        if container["fields"]:
            yield f"  {label.capitalize()} states {_format_fields(container['fields'])}."
        else:
            location = format_file_line(container["at"])
            yield f"  {label.capitalize()} ({location}) states no requests and no limits."
    if authored["fields"]:
        yield f"  The pod states {_format_fields(authored['fields'])}."
    yield from _describe_unit_mistakes(authored)
    if authored["podResourcesIgnored"]:
        yield (
            f"  Kubernetes {pod['kubernetes']} ignores the pod-level resources: the gate "
            "PodLevelResources is off."
        )


def _describe_unit_mistakes(authored: Json) -> Iterator[str]:
    """Point out the quantities that QOS701 reports as having the wrong unit."""
    fields = (
        *(field for container in authored["containers"] for field in container["fields"]),
        *authored["fields"],
    )
    mistakes = dict.fromkeys(
        f"{field['field']} {field['value']}" for field in fields if _is_unit_mistake(field)
    )
    if mistakes:
        listed = join_with_and(mistakes)
        yield (
            f"  {listed}: less than 1 KiB is most often a slip of the unit (`qoslint explain "
            "QOS701`)."
        )


def _is_unit_mistake(field: Json) -> bool:
    if field["field"].rpartition(".")[2] not in BYTE_RESOURCES:
        return False
    try:
        return 0 < parse_quantity(field["value"]).nanos < _KIB * 10**9
    except QuantityError:
        return False


def _format_fields(fields: list[Json]) -> str:
    return join_with_and(
        append_locations(
            (f"{field['field']} {format_amount(field['field'], field['value'])}", field["at"])
            for field in fields
        )
    )


def _describe_consequences(pod: Json) -> Iterator[str]:
    requests = pod["result"]["verdict"]["requests"]
    if requests:
        overhead = pod["result"]["verdict"]["overhead"]
        overhead_note = f", overhead of {format_amounts(overhead)} included" if overhead else ""
        total_requests = pod["requestsByReplicas"]
        total_note = (
            f"; for {pod['replicas']} pods {format_exact_amounts(total_requests)}"
            if total_requests and pod["replicas"] > 1
            else ""
        )
        yield (
            f"  The scheduler reserves {format_amounts(requests)} for each "
            f"pod{overhead_note}{total_note}."
        )
    else:
        yield "  The scheduler reserves nothing for it."
    if not pod["standing"]:
        yield from _describe_eviction_order(pod)
    yield from _describe_storage_eviction(pod["result"]["verdict"])


def _describe_eviction_order(pod: Json) -> Iterator[str]:
    evaluation = pod["result"]["verdict"]
    priority = evaluation["priority"]
    if evaluation["critical"]:
        yield (
            f"  The kubelet never evicts it when a node runs low: its priority {priority} is that "
            "of a critical pod."
        )
        return
    by_node = {node["name"]: node["evictionRequests"]["memory"] for node in pod["nodes"]}
    requests = set(by_node.values()) or {evaluation["evictionRequests"]["memory"]}
    if len(requests) == 1:
        request = format_exact_amount("memory", *requests)
    else:
        request = ", ".join(
            f"{format_exact_amount('memory', value)} on node {node_name}"
            for node_name, value in by_node.items()
        )
    yield (
        "  When the node runs low on memory, the kubelet evicts pods one by one, in this order: "
        "(a) pods that use more memory than they request before the others; (b) within each group, "
        "lower priority first; (c) at equal priority, the pod first whose use minus its request is "
        f"greatest. This pod: request {request}, priority "
        f"{'not known' if priority is None else priority}."
    )


def _describe_storage_eviction(evaluation: Json) -> Iterator[str]:
    """Storage limits cause eviction even on a healthy node (`localStorageEviction`)."""
    limit = evaluation["limits"].get(_EPHEMERAL_STORAGE)
    if limit is None or evaluation["critical"]:
        return
    container_limits = {
        container["limits"].get(_EPHEMERAL_STORAGE, "0")
        for container in evaluation["containers"]
        if container["type"] == "container"
    }
    container_note = (
        ", or a container more than its own limit" if container_limits - {limit, "0"} else ""
    )
    yield (
        "  The kubelet evicts the pod, from a healthy node too, if it uses more than "
        f"{format_exact_amount(_EPHEMERAL_STORAGE, limit)} of ephemeral-storage (writable layers, "
        f"logs, emptyDir volumes on disk and the like){container_note}."
    )
