"""Text output of `qoslint explain WORKLOAD`: a summary, and the derivation if verbose."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from qoslint.core.style import Style
from qoslint.core.text import format_count, join_truncated, join_with_and
from qoslint.k8s.api.pod import CPU, MEMORY
from qoslint.k8s.api.quantity import NANOS_PER_UNIT, parse_quantity
from qoslint.reports.common.console import Block, Column, Role, Table, join, render, styled
from qoslint.reports.common.prose import BYTE_RESOURCES, format_file_line
from qoslint.reports.explain.document import (
    ExplainDocument,
    PodExplanation,
    QosJson,
    QosResourceJson,
)
from qoslint.reports.explain.edits import EditSetJson
from qoslint.reports.explain.text.admission import (
    describe_admission,
    describe_manifest,
    describe_rejections,
    describe_scaling,
    describe_unknowns,
)
from qoslint.reports.explain.text.edits import has_placeholder
from qoslint.reports.explain.text.guaranteed import describe_guaranteed_edits, is_recipe_relevant
from qoslint.reports.explain.text.labels import (
    abridge,
    build_section,
    format_optional,
    format_scores,
    label_container,
    list_scores,
)
from qoslint.reports.explain.text.node_rank import describe_rank
from qoslint.reports.explain.text.protection import (
    describe_group,
    describe_priority,
    describe_remedies,
)
from qoslint.reports.explain.text.runtime import (
    describe_node,
    describe_scheduling,
    format_memory_qos,
)
from qoslint.reports.explain.text.what_if import describe_what_if, format_transition
from qoslint.reports.facts.document import EvaluationJson, ResourcesJson
from qoslint.reports.usage import ContainerUsageJson

_MAX_ROWS = 5
_KIB = 1024
_STATUS_ROLES: dict[str, Role] = {
    "Guaranteed": "good",
    "BestEffort": "warning",
    "rejected": "error",
}


def render_explanation(document: ExplainDocument, style: Style) -> str:
    """Render a workload's explanation, once for all clusters in which it is the same."""
    groups: dict[tuple[str, str], list[PodExplanation]] = {}
    for pod in document["pods"]:
        body = render(_describe_pod(pod, style.verbosity > 0), style)
        groups.setdefault((render([_format_headline(pod, "")], style), body), []).append(pod)
    sections = []
    for (_, body), pods in groups.items():
        clusters = ", ".join(dict.fromkeys(pod["cluster"] for pod in pods))
        sections.append(render([_format_headline(pods[0], clusters)], style) + body)
    text = "\n".join(sections)
    footer: list[Block] = [
        f"note: {file} is shared with {join_truncated(targets)}."
        for file, targets in document["sharedFiles"].items()
    ]
    if not style.verbosity:
        footer.append(styled("Add -v for each step.", "faint"))
    return text + render(footer, style)


def _format_headline(pod: PodExplanation, clusters: str) -> Block:
    results = [pod["result"]]
    if pod["whatIf"]:
        results.append(pod["whatIf"]["result"])
    statuses = []
    for result in results:
        possible = list(result["qosClasses"])
        # A rejection that is only possible does not replace "unknown".
        if result["rejections"] and (possible or result["admitted"] is False):
            possible.append("rejected")
        statuses.append(" or ".join(possible) or "unknown")
    priorities = [
        format_optional(result["evaluation"]["priority"])
        for result in results
        if result["evaluation"]
    ]
    return join(
        styled(f"{pod['namespace']}/{pod['name']}", "strong"),
        ": " if clusters == "default" else f" ({clusters}): ",
        styled(
            format_transition(statuses[0], statuses[-1]), _STATUS_ROLES.get(statuses[-1], "strong")
        ),
        f", priority {format_transition(priorities[0], priorities[-1])}"
        if results[-1]["evaluation"]
        else "",
    )


def _describe_pod(pod: PodExplanation, verbose: bool) -> Iterator[Block]:
    evaluation = pod["result"]["evaluation"]
    if not pod["builtIn"]:
        yield f"Template: {pod['kind']} {pod['field']}"
    if pod["partial"] and pod["whatIf"]:
        yield f"note: the real pods may differ: {pod['partial']}"
    if pod["whatIf"]:
        yield from describe_what_if(pod, pod["whatIf"], verbose)
        return
    yield from describe_unknowns(pod["result"], verbose)
    yield from describe_rejections(pod, verbose)
    if evaluation and pod["qos"]:
        label = "Why" if pod["result"]["qosClass"] else "In the case shown"
        yield f"{label}: {_explain_class(pod['qos'])}."
    if protection := pod["eviction"]:
        yield from describe_group(protection)
    yield from _describe_advice(pod, verbose)
    if evaluation and pod["qos"]:
        yield from _tabulate_resources(pod, evaluation, pod["qos"], verbose)
        yield from _describe_memory_qos(pod, evaluation, verbose)
        if warnings := abridge(dict.fromkeys(_list_warnings(pod, evaluation, verbose)), verbose):
            yield styled("Warning:", "warning")
            yield from warnings
    yield from describe_scaling(pod["scaled"], verbose)
    if protection and pod["rank"]:
        yield from describe_rank(pod["rank"], verbose)
    if verbose:
        yield from _describe_derivation(pod)


def _describe_advice(pod: PodExplanation, verbose: bool) -> Iterator[str]:
    """Give the edits that protect the pod, those for Guaranteed, and then a better priority."""
    protection, guaranteed = pod["eviction"], pod["guaranteed"]
    shown: list[EditSetJson | None] = []
    if protection:
        yield from describe_remedies(pod, protection, verbose)
        shown.append(protection["resize"])
    if guaranteed and (verbose or is_recipe_relevant(guaranteed)):
        yield from describe_guaranteed_edits(pod, guaranteed, verbose)
        shown.append(guaranteed["proposal"])
    if any(edit_set and has_placeholder(edit_set) for edit_set in shown):
        yield "  For <value>, measure the peak usage (`qoslint snapshot`) and add headroom."
    # No priority helps a pod that is over its request, so the resize comes first.
    if protection and protection["priority"] and (verbose or not protection["resize"]):
        yield from describe_priority(protection["priority"])


def _explain_class(qos: QosJson) -> str:
    is_pod_level = qos["decidedBy"] == "pod"
    prefix = "pod-level resources take precedence, and " if is_pod_level else ""
    if all({entry["request"], entry["limit"]} <= {None, "0"} for entry in qos["resources"]):
        subject = "the pod has no" if is_pod_level else "no container has a"
        return f"{prefix}{subject} CPU or memory request or limit"
    failing = [entry for entry in qos["resources"] if not entry["equal"]]
    if not failing:
        subject = "the pod" if is_pod_level else "every container"
        return f"{prefix}{subject} has CPU and memory requests equal to its limits"
    first, *others = dict.fromkeys(entry["container"] for entry in failing)
    problems = _describe_obstacles([entry for entry in failing if entry["container"] == first])
    more = (
        f"; also not Guaranteed: {join_truncated(map(str, others), len(others))}" if others else ""
    )
    return f"{prefix}{first or 'the pod'} has {problems}{more}"


def _describe_obstacles(entries: Sequence[QosResourceJson]) -> str:
    has_limit = {
        entry["resource"].replace(CPU, "CPU"): entry["limit"] not in (None, "0")
        for entry in entries
    }
    unlimited = " or ".join(name for name, limited in has_limit.items() if not limited)
    unequal = " and ".join(name for name, limited in has_limit.items() if limited)
    parts = (
        unlimited and f"no {unlimited} limit",
        unequal and f"a request below its limit for {unequal}",
    )
    return join_with_and(filter(None, parts))


def _tabulate_resources(
    pod: PodExplanation, evaluation: EvaluationJson, qos: QosJson, verbose: bool
) -> Iterator[Block]:
    """Tabulate the effective resources, with a footnote for each source of defaults."""
    sources = {
        (change["container"], change["field"].removeprefix("resources.")): (stage, change["at"])
        for stage in pod["stages"]
        for change in stage["changes"]
    }
    footnotes: dict[str, str] = {}

    def format_value(owner: str | None, field: str, value: str | None) -> str:
        if value is None or (owner, field) not in sources:
            return value or "-"
        stage, location = sources[owner, field]
        source = "API defaulting" if stage["stage"] == "Defaulting" else stage["by"]
        footnotes.setdefault(source, f" ({format_file_line(location)})" if location else "")
        return value + "*" * (list(footnotes).index(source) + 1)

    nodes = [node["name"] for node in pod["nodes"] if node["scores"]]
    owners: list[tuple[str | None, ResourcesJson, list[int]]] = [
        (entry["name"], entry, list_scores(entry, nodes)) for entry in evaluation["containers"]
    ]
    if qos["decidedBy"] == "pod":
        owners.insert(0, (None, evaluation["podResources"], []))
    shown = owners
    if not verbose and len(owners) > _MAX_ROWS:
        failing = {entry["container"] for entry in qos["resources"] if not entry["equal"]}
        shown = sorted(owners, key=lambda owner: owner[0] not in failing)[: _MAX_ROWS - 1]
    rows = []
    for name, resources, scores in shown:
        cells = [label_container(pod, name)]
        for key in (CPU, MEMORY):
            request = format_value(name, f"requests.{key}", resources["requests"].get(key))
            limit = format_value(name, f"limits.{key}", resources["limits"].get(key))
            cells.append(f"{request} / {limit}")
        if pod["usage"]:
            cells.append(_format_usage(pod["usage"].get(name or "")))
        rows.append((*cells, format_scores(scores)))
    columns: list[Column | str] = [
        Column("CONTAINER", shrink=1),
        "CPU REQ/LIMIT",
        "MEMORY REQ/LIMIT",
    ]
    if pod["usage"]:
        columns.append("USAGE CPU/MEMORY")
    columns.append("OOM_SCORE_ADJ" if nodes else "")
    yield Table(tuple(columns), rows)
    if shown is not owners:
        yield f"and {len(owners) - len(shown)} more containers"
    for count, (source, location) in enumerate(footnotes.items(), start=1):
        yield styled(f"{'*' * count} from {source}{location}", "faint")
    if verbose and any(len(scores) > 1 for _, _, scores in shown):
        yield styled("oom_score_adj depends on the memory of the node.", "faint")
    if not pod["nodes"]:
        yield styled(
            "For oom_score_adj and the eviction rank, add --node (such as m6i.large).", "faint"
        )


def _format_usage(usage: ContainerUsageJson | None) -> str:
    if usage is None:
        return "-"
    kill = ", OOM-killed" if usage["oomKilled"] else ""
    return f"{usage['cpu'] or '-'} / {usage['memory'] or '-'}{kill}"


def _describe_memory_qos(
    pod: PodExplanation, evaluation: EvaluationJson, verbose: bool
) -> list[str]:
    lines = []
    for node in pod["nodes"]:
        if not node["scores"]:
            continue
        for container in evaluation["containers"]:
            if text := format_memory_qos(container["cgroup"][node["name"]]):
                lines.append(f"{label_container(pod, container['name'])} on {node['name']}: {text}")
    # The derivation lists these values under each node.
    return ["Memory QoS:", *abridge(lines, verbose)] if lines and not verbose else []


def _list_warnings(pod: PodExplanation, evaluation: EvaluationJson, verbose: bool) -> Iterator[str]:
    if pod["authored"] and pod["authored"]["podResourcesIgnored"]:
        yield f"Kubernetes {pod['kubernetes']} ignores pod-level resources (feature gate off)."
    for node in pod["nodes"]:
        for name in node["tooSmallFor"]:
            yield (
                f"The pod does not fit on {node['name']}: it requests {name} "
                f"{evaluation['requests'][name]}, and the node has {node['capacity'][name]}."
            )
    for resources in (evaluation["podResources"], *evaluation["containers"]):
        for name, value in (*resources["requests"].items(), *resources["limits"].items()):
            if name in BYTE_RESOURCES and 0 < parse_quantity(value).nanos < _KIB * NANOS_PER_UNIT:
                count = format_count(parse_quantity(value).value(), "byte")
                yield f"{name} {value} is only {count}; check the unit (QOS701)."
    yield from pod["result"]["warnings"] if verbose else ()


def _describe_derivation(pod: PodExplanation) -> Iterator[Block]:
    if authored := pod["authored"]:
        title = f"Manifest: {pod['kind']} at {format_file_line(pod['at'])}"
        if pod["replicas"] is not None:
            title += f", {format_count(pod['replicas'], 'pod')}"
            title += " per run" if pod["kind"] == "CronJob" else ""
        yield from build_section(title, describe_manifest(pod, authored))
        yield from build_section(
            f"Admission in Kubernetes {pod['kubernetes']}", describe_admission(pod)
        )
    if evaluation := pod["result"]["evaluation"]:
        for node in pod["nodes"]:
            title = f"On node {node['name']}: {node['capacity'][MEMORY]}, kubelet {node['version']}"
            title += f", cgroup {node['cgroup']}" if node["scores"] else ""
            yield from build_section(title, describe_node(pod, evaluation, node))
        yield from build_section("Scheduling and eviction", describe_scheduling(pod, evaluation))
