"""Text and Markdown output of `qoslint simulate`."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from qoslint.core.schema import Json
from qoslint.core.text import format_count, join_truncated, join_with_and
from qoslint.k8s.api.quantity import QuantityFormat, parse_quantity, quantity_from_nanos
from qoslint.k8s.eviction.simulation import MONITORING_PERIOD_SECONDS
from qoslint.output.escaping import display_width, escape_markdown
from qoslint.output.prose import format_mebibytes, sanitize_document, wrap_lines
from qoslint.output.ranking_prose import describe_deciding_key, describe_population
from qoslint.output.style import Style

_MIB = 2**20
_NODE_SIGNAL = "memory.available"
_MAX_NAMES = 20
_MAX_ROWS = 10
"""The JSON document is not truncated."""


def _format_signed_memory(text: str) -> str:
    return (
        f"+{format_mebibytes(text)}" if parse_quantity(text).nanos > 0 else format_mebibytes(text)
    )


def _get_pod_name(document: Json, index: int) -> str:
    name: str = document["pods"][index]["pod"]
    return name


def _format_heading(document: Json) -> str:
    node = document["node"]
    about = "at least " if node["approximate"] else ""
    return (
        f"Node {node['name']} of cluster {document['cluster']}, Kubernetes {node['version']}: "
        f"{about}{format_mebibytes(node['memory'])} of memory, "
        f"{format_mebibytes(node['allocatable'])} allocatable"
    )


def _describe_setup(document: Json) -> Iterator[str]:
    yield from _describe_thresholds(document["node"])
    daemons = _format_ramp(document["daemons"])
    yield from _describe_daemon_headroom(document)
    if document["population"]["kind"] == "possible":
        yield describe_population(document["population"], len(document["pods"]))
    count = format_count(len(document["pods"]), "pod")
    yield (
        f"Played: {count} (scenario {document['scenario']}) for {document['seconds']} s; outside "
        f"of pods {daemons}."
    )
    grows = [
        line
        for index in range(len(document["pods"]))
        for line in _describe_growing_containers(document, index)
    ]
    if grows:
        yield f"Growing: {join_truncated(grows, len(grows))}."


def _describe_thresholds(node: Json) -> Iterator[str]:
    if not node["thresholds"]:
        yield (
            "The kubelet has no threshold for memory: it never evicts a pod for memory, and only "
            "the kernel acts."
        )
        return
    wait = MONITORING_PERIOD_SECONDS
    yield (
        f"Every {wait} s the kubelet looks, and after an eviction as soon as the pod is cleaned "
        f"up, 30 s later at most; here that takes {wait} s, too. It evicts a pod if there is"
    )
    for threshold in node["thresholds"]:
        scope = (
            "available on the node"
            if threshold["signal"] == _NODE_SIGNAL
            else _describe_kubepods_limit(node)
        )
        grace, min_reclaim = threshold["gracePeriodSeconds"], threshold["minReclaim"]
        grace_note = f", for {grace} s" if grace else ""
        has_min_reclaim = min_reclaim not in (None, "0")
        until = (
            f"; then until there is {format_mebibytes(min_reclaim)} more than that"
            if has_min_reclaim
            else ""
        )
        yield (
            f"  - less than {format_mebibytes(threshold['value'])} {scope}{grace_note} "
            f"({threshold['signal']}){until}"
        )
    yield from _describe_safe_growth_rate(node["thresholds"])


def _describe_safe_growth_rate(thresholds: Json) -> Iterator[str]:
    """Describe the fastest growth at which eviction still precedes an OOM kill."""
    on_node = [threshold for threshold in thresholds if threshold["signal"] == _NODE_SIGNAL]
    best = max(
        on_node,
        key=lambda threshold: parse_quantity(threshold["maxSafeGrowth"]).nanos,
        default=None,
    )
    if best is None:
        return
    wait, grace = best["maxDelaySeconds"], best["maxTerminationSeconds"]
    yield (
        f"Growth of up to {_format_rate(best['maxSafeGrowth'])} in all "
        f"({format_mebibytes(best['value'])} in {wait} + {grace} s: until the kubelet evicts, and "
        "until the pod has ended) cannot fill the node before the first evicted pod is gone. "
        "With faster growth the kernel may kill first, and later, too, if evicted pods free "
        "little: that depends on the moments at which the kubelet looks, here 0 s, 10 s and so "
        "on (pkg/kubelet/kubelet.go evictionMonitoringPeriod)."
    )


def _describe_daemon_headroom(document: Json) -> Iterator[str]:
    daemons, headroom = document["daemons"], document["daemonHeadroom"]
    if parse_quantity(daemons["to"]).nanos <= parse_quantity(daemons["from"]).nanos:
        return
    if parse_quantity(daemons["from"]).nanos > parse_quantity(headroom).nanos:
        return
    yield (
        f"Beside the pods as they are at the start there is room for {format_mebibytes(headroom)} "
        "outside of pods. If more than that is used before the first evicted pod is gone, as "
        "after a jump, the kernel kills first."
    )


def _describe_kubepods_limit(node: Json) -> str:
    return (
        f"left of the {format_mebibytes(node['kubepodsLimit'])} that all pods together are "
        "limited to"
    )


def _format_rate(text: str) -> str:
    return (
        f"{format_mebibytes(text)}/s" if parse_quantity(text).value() >= _MIB else f"{text} bytes/s"
    )


def _format_ramp(ramp: Json) -> str:
    """Return text such as `512Mi to 1400Mi at 10Mi/s`."""
    if ramp["from"] == ramp["to"]:
        return format_mebibytes(ramp["from"])
    distance = abs(parse_quantity(ramp["to"]).nanos - parse_quantity(ramp["from"]).nanos)
    jump = parse_quantity(ramp["perSecond"]).nanos >= distance
    speed = "at once" if jump else f"at {_format_rate(ramp['perSecond'])}"
    return f"{format_mebibytes(ramp['from'])} to {format_mebibytes(ramp['to'])} {speed}"


def _describe_growing_containers(document: Json, index: int) -> Iterator[str]:
    for container in document["pods"][index]["containers"]:
        if container["memory"]["from"] != container["memory"]["to"]:
            yield (
                f"{container['name']} of {_get_pod_name(document, index)} "
                f"{_format_ramp(container['memory'])}"
            )


def _describe_observation(step: Json) -> str:
    """Describe the available memory and node conditions at one kubelet pass."""
    on_node = [signal for signal in step["signals"] if signal["signal"] == _NODE_SIGNAL]
    parts = [f"{format_mebibytes(step['available'])} available{_compare_with_thresholds(on_node)}"]
    for signal in step["signals"]:
        if signal["signal"] != _NODE_SIGNAL and signal["met"]:
            parts.append(
                f"{format_mebibytes(signal['available'])} left to all "
                f"pods{_compare_with_thresholds([signal])}"
            )
    still = "" if any(signal["met"] for signal in step["signals"]) else "still "
    conditions = f": {still}{join_with_and(step['conditions'])}" if step["conditions"] else ""
    return f"daemons {format_mebibytes(step['daemons'])}; {'; '.join(parts)}{conditions}"


def _compare_with_thresholds(thresholds: list[Json]) -> str:
    """Name the lowest threshold that is met, or all thresholds if none is."""
    met = [threshold for threshold in thresholds if threshold["met"]]
    if not met:
        values = [format_mebibytes(threshold["threshold"]) for threshold in thresholds]
        word = "threshold" if len(values) == 1 else "thresholds"
        return f" ({word} {join_with_and(values)})" if values else ""
    lowest = min(met, key=lambda threshold: parse_quantity(threshold["threshold"]).nanos)
    soft = f" (soft, since {lowest['since']} s)" if lowest["gracePeriodSeconds"] else ""
    return f" < {format_mebibytes(lowest['threshold'])}{soft}"


def _describe_delays(step: Json) -> Iterator[str]:
    """Explain evictions postponed by a grace period or prolonged by minimum reclaim."""
    met = [threshold for threshold in step["signals"] if threshold["met"]]
    if step["reclaims"] and not met:
        yield "No threshold is met any more, but what must then be reclaimed is not there yet."
    if step["evicted"] or step["reclaims"]:
        return
    for threshold in met:
        if threshold["gracePeriodSeconds"] and threshold["since"] is not None:
            yield (
                f"Nobody is evicted before {threshold['since'] + threshold['gracePeriodSeconds']} "
                f"s: the threshold is a soft one, with {threshold['gracePeriodSeconds']} s of "
                "grace."
            )


def _describe_spared_pods(step: Json, document: Json) -> Iterator[str]:
    if step["skippedCritical"]:
        names = [_get_pod_name(document, index) for index in step["skippedCritical"]]
        are = "is critical and is" if len(names) == 1 else "are critical and are"
        nobody = "" if step["evicted"] else " Nobody is left to evict."
        yield f"{join_truncated(names, len(names))} {are} not evicted.{nobody}"


def _describe_evictions(step: Json, document: Json) -> Iterator[tuple[str, str]]:
    """Yield (explanation, pod status message) for each eviction."""
    for eviction in step["evicted"]:
        name, seconds = _get_pod_name(document, eviction["pod"]), eviction["gracePeriodSeconds"]
        reason = (
            f"{_describe_eviction_reason(eviction, step, document)}"
            f"{_format_bystander_note(eviction, step)}"
        )
        yield (
            f"Evicted: {name}, which gets {seconds} s to end. {reason}",
            eviction["message"].strip(),
        )


def _format_bystander_note(eviction: Json, step: Json) -> str:
    victim_rows = [row for row in step["ranking"] if row["pod"] == eviction["pod"]]
    if any(row["exceedsRequest"] for row in victim_rows) or not victim_rows:
        return ""
    return " It is an innocent victim: it uses no more than it requests."


def _describe_eviction_reason(eviction: Json, step: Json, document: Json) -> str:
    if not step["ranking"]:
        return "It is above a limit of its own for local storage."
    rows = step["ranking"]
    victim_row = next(row for row in rows if row["pod"] == eviction["pod"])
    if eviction["tiesWith"]:
        others = [_get_pod_name(document, index) for index in eviction["tiesWith"]]
        return (
            f"It ties with {join_truncated(others, len(others))}: the kubelet may take any of them."
        )
    later_rows = [row for row in rows if row["rank"] > victim_row["rank"]]
    if not later_rows:
        return "It is the last in the ranking."
    reason = describe_deciding_key(
        victim_row, later_rows[0], step["reclaims"], _format_signed_memory
    )
    return f"It goes before {_get_pod_name(document, later_rows[0]['pod'])}: {reason}."


def _format_names(names: Sequence[str]) -> str:
    return (
        join_with_and(names[:_MAX_NAMES])
        if len(names) <= _MAX_NAMES
        else join_with_and([*names[:_MAX_NAMES], f"{len(names) - _MAX_NAMES} more"])
    )


_RANKING_HEADER = ("", "pod", "above request", "priority", "usage - request", "usage", "request")
"""The kubelet sorts by the third, fourth and fifth columns, in that order."""


def _build_ranking_rows(step: Json, document: Json) -> list[tuple[str, ...]]:
    return [
        (
            f"{row['rank']}{'=' if row['tie'] else ''}",
            _get_pod_name(document, row["pod"]),
            "yes" if row["exceedsRequest"] else "no",
            str(row["priority"]),
            _format_signed_memory(row["overage"]),
            format_mebibytes(row["usage"]),
            format_mebibytes(row["request"]),
        )
        for row in step["ranking"][:_MAX_ROWS]
    ]


def _format_omitted_rows(rows: list[Json]) -> Iterator[str]:
    if len(rows) > _MAX_ROWS:
        yield f"and {len(rows) - _MAX_ROWS} more"


_OOM_HEADER = ("", "process", "oom_score_adj", "memory", "badness", "above request", "request")
"""The last two columns describe the process's pod; the kernel ignores them."""


def _build_oom_rows(step: Json, document: Json) -> list[tuple[str, ...]]:
    """List the processes with the highest OOM badness, which is measured in pages."""
    return [
        (
            str(number),
            _format_process(process, document),
            str(process["oomScoreAdj"]),
            format_mebibytes(process["memory"]),
            str(process["badness"]),
            "" if process["pod"] is None else "yes" if process["exceedsRequest"] else "no",
            "" if process["pod"] is None else format_mebibytes(process["request"]),
        )
        for number, process in enumerate(step["oomCandidates"][:_MAX_ROWS], start=1)
    ]


def _describe_oom_kill(step: Json, document: Json) -> Iterator[str]:
    """Yield the reason for the OOM kill, then sentences about its victims."""
    scope = "the node has" if step["scope"] == "node" else "all pods together are limited to"
    timing = f"The kubelet looks only every {MONITORING_PERIOD_SECONDS} s, so the kernel acts first"
    if step["second"] == 0:
        timing = "It is so from the start, so the kernel acts before the kubelet can"
    elif _has_terminating_pod(step, document):
        timing = "The pod that was evicted has not ended yet, so the kernel acts first"
    yield (
        f"{format_mebibytes(step['used'])} would be used, and {scope} "
        f"{format_mebibytes(step['limit'])}. {timing}. It compares neither priorities nor what is "
        "above a request, only badness: the pages in use, and oom_score_adj thousandths of all "
        "pages. A request counts through oom_score_adj alone, which is lower the more a "
        "Burstable pod requests."
    )
    if not step["oomCandidates"]:
        yield "There is no process that it may kill."
        return
    victims = step["oomCandidates"][: step["killed"]]
    yield (
        f"Killed by the kernel: {_format_processes(victims, document)}{_describe_oom_ties(step)}. "
        f"{_describe_freed_memory(step, victims)}"
    )
    bystanders = [process for process in victims if process["exceedsRequest"] is False]
    if bystanders:
        yield f"Innocent, in pods within their requests: {_format_processes(bystanders, document)}."


def _has_terminating_pod(step: Json, document: Json) -> bool:
    """Return whether an evicted pod still uses memory."""
    evicted = {entry["pod"] for entry in document["outcome"]["evicted"]}
    return any(entry["pod"] in evicted for entry in step["oomCandidates"])


def _format_processes(victims: list[Json], document: Json) -> str:
    return _format_names([_format_process(process, document) for process in victims])


def _describe_oom_ties(step: Json) -> str:
    first, *others = step["oomCandidates"]
    ties = [process for process in others if process["badness"] == first["badness"]]
    rivals = "another" if len(ties) == 1 else f"one of {len(ties)} others"
    return f", or {rivals} just as bad" if ties else ""


def _describe_freed_memory(step: Json, victims: list[Json]) -> str:
    missing = parse_quantity(step["used"]).nanos - parse_quantity(step["limit"]).nanos
    freed = sum(parse_quantity(item["memory"]).nanos for item in victims)
    amounts = [
        format_mebibytes(quantity_from_nanos(item, QuantityFormat.BINARY_SI).canonical())
        for item in (freed, missing)
    ]
    text = f"That frees {amounts[0]} where {amounts[1]} is missing"
    if freed < missing:
        return f"{text}, and nothing else may be killed."
    order = ", one after the other" if len(victims) > 1 else ""
    return f"{text}{order}: then {format_mebibytes(step['available'])} is free and the rest stays."


def _list_killed_processes(kill: Json) -> list[tuple[int | None, str]]:
    return [
        (process["pod"], process["process"]) for process in kill["oomCandidates"][: kill["killed"]]
    ]


def _format_process(candidate: Json, document: Json) -> str:
    if candidate["pod"] is None:
        return "a process outside of pods"
    evicted = any(
        eviction["pod"] == candidate["pod"] for eviction in document["outcome"]["evicted"]
    )
    suffix = " (evicted, not ended yet)" if evicted else ""
    return f"{candidate['process']} of {_get_pod_name(document, candidate['pod'])}{suffix}"


def _describe_outcome(document: Json) -> Iterator[str]:
    outcome = document["outcome"]
    kills = [step for step in document["steps"] if step["by"] == "kernel"]
    order = [
        f"{_get_pod_name(document, eviction['pod'])} at {eviction['second']} s"
        for eviction in outcome["evicted"]
    ]
    if order:
        yield f"Evicted in this order: {', '.join(order)}."
    elif not kills:
        yield "The kubelet evicted nobody."
    if kills:
        yield from _describe_oom_outcome(kills, document)
        return
    survivors = [_get_pod_name(document, index) for index in outcome["notEvicted"]]
    survive = (
        f"{_format_names(survivors)} survive{'s' if len(survivors) == 1 else ''}"
        if survivors
        else "No pod is left"
    )
    yield (
        f"{survive}; at {outcome['second']} s, {format_mebibytes(outcome['available'])} is "
        "available."
    )


def _describe_oom_outcome(kills: list[Json], document: Json) -> Iterator[str]:
    first, *others = kills
    outcome = document["outcome"]
    prefix = "Then, at" if outcome["evicted"] else "The kubelet evicted nobody: at"
    if any(_list_killed_processes(entry) != _list_killed_processes(first) for entry in others):
        yield (
            f"{prefix} {first['second']} s the node and the cgroup of all pods are full at once, "
            "and the kernel kills first: for which of them is open."
        )
    else:
        victims = first["oomCandidates"][: first["killed"]]
        names = (
            _format_processes(victims, document) or "nothing, as there is nothing that it may kill"
        )
        yield f"{prefix} {first['second']} s the kernel kills {names}, before the kubelet looks."
        killed_pods = {entry["pod"] for entry in victims}
        survivors = [
            _get_pod_name(document, index)
            for index in outcome["notEvicted"]
            if index not in killed_pods
        ]
        if survivors:
            yield f"Still there then: {_format_names(survivors)}."
    yield (
        "The play ends there: how the containers that restart go on, and what the kubelet does "
        "next, is not known."
    )


_INDENT = "      "


def render_simulation(document: Json, style: Style) -> str:
    """Render a simulation as a timeline of evictions and OOM kills."""
    return "\n".join(_format_text(sanitize_document(document), style)) + "\n"


def _format_text(document: Json, style: Style) -> Iterator[str]:
    palette = style.palette
    yield palette.paint(palette.strong, _format_heading(document))
    yield from wrap_lines(_describe_setup(document), style.width)
    for step in document["steps"]:
        yield ""
        format_step = _format_kernel_step if step["by"] == "kernel" else _format_kubelet_step
        yield from format_step(step, document, style)
    yield ""
    yield palette.paint(palette.strong, "What came of it")
    yield from _wrap_indented(_describe_outcome(document), style)
    yield ""
    yield palette.paint(palette.strong, "Assumed")
    yield from wrap_lines(
        (f"  - {assumption}" for assumption in document["assumptions"]), style.width
    )


def _format_kubelet_step(step: Json, document: Json, style: Style) -> Iterator[str]:
    palette = style.palette
    yield from _wrap_with_label(f"{step['second']} s", _describe_observation(step), style)
    yield from _wrap_indented(_describe_delays(step), style)
    yield from _format_table(_RANKING_HEADER, _build_ranking_rows(step, document))
    yield from _wrap_indented(_format_omitted_rows(step["ranking"]), style)
    yield from _wrap_indented(_describe_spared_pods(step, document), style)
    for line, message in _describe_evictions(step, document):
        first, *rest = _wrap_indented([line], style)
        yield palette.paint(palette.error, first)
        yield from (palette.paint(palette.error, part) for part in rest)
        yield f"{_INDENT}Its status says:"
        yield from _wrap_indented([f"  {message}"], style)


def _format_kernel_step(step: Json, document: Json, style: Style) -> Iterator[str]:
    palette = style.palette
    reason, *killed = _describe_oom_kill(step, document)
    yield from _wrap_with_label(
        f"{step['second']} s", f"daemons {format_mebibytes(step['daemons'])}: {reason}", style
    )
    yield from _format_table(_OOM_HEADER, _build_oom_rows(step, document))
    yield from _wrap_indented(_format_omitted_rows(step["oomCandidates"]), style)
    for line in _wrap_indented(killed, style):
        yield palette.paint(palette.error, line)


def _format_table(header: Sequence[str], rows: Sequence[Sequence[str]]) -> Iterator[str]:
    """Left-align the first two columns and right-align the rest."""
    if not rows:
        return
    table = [header, *rows]
    widths = [max(display_width(row[column]) for row in table) for column in range(len(header))]
    for row in table:
        cells = []
        for column, cell in enumerate(row):
            padding = " " * (widths[column] - display_width(cell))
            cells.append(cell + padding if column < 2 else padding + cell)
        yield f"{_INDENT}{'  '.join(cells)}".rstrip()


def _wrap_with_label(label: str, line: str, style: Style) -> Iterator[str]:
    palette = style.palette
    lines = list(wrap_lines([line], style.width - len(_INDENT)))
    start = f"{label:<{len(_INDENT) - 1}} "
    yield palette.paint(palette.strong, start) + lines[0]
    yield from (f"{_INDENT}{part}" for part in lines[1:])


def _wrap_indented(lines: Iterator[str] | Sequence[str], style: Style) -> Iterator[str]:
    for part in wrap_lines(lines, style.width - len(_INDENT)):
        yield f"{_INDENT}{part}"


def render_simulation_markdown(document: Json) -> str:
    """Render a simulation as Markdown."""
    return "\n".join(_format_markdown(sanitize_document(document))) + "\n"


def _format_markdown(document: Json) -> Iterator[str]:
    yield f"### {escape_markdown(_format_heading(document))}"
    yield ""
    yield from _format_paragraphs(_describe_setup(document))
    for step in document["steps"]:
        yield from (
            _format_markdown_kernel_step(step, document)
            if step["by"] == "kernel"
            else _format_markdown_kubelet_step(step, document)
        )
    yield "#### What came of it"
    yield ""
    yield from _format_paragraphs(_describe_outcome(document))
    yield "#### Assumed"
    yield ""
    yield from (f"- {escape_markdown(assumption)}" for assumption in document["assumptions"])


def _format_markdown_kubelet_step(step: Json, document: Json) -> Iterator[str]:
    yield f"#### {step['second']} s: {escape_markdown(_describe_observation(step))}"
    yield ""
    yield from _format_paragraphs(_describe_delays(step))
    yield from _format_markdown_table(_RANKING_HEADER, _build_ranking_rows(step, document))
    yield from _format_paragraphs(_format_omitted_rows(step["ranking"]))
    yield from _format_paragraphs(_describe_spared_pods(step, document))
    for line, message in _describe_evictions(step, document):
        yield f"**{escape_markdown(line)}** Its status says:"
        yield ""
        yield f"> {escape_markdown(message)}"
        yield ""


def _format_markdown_kernel_step(step: Json, document: Json) -> Iterator[str]:
    reason, *killed = _describe_oom_kill(step, document)
    yield f"#### {step['second']} s: daemons {format_mebibytes(step['daemons'])}, the kernel acts"
    yield ""
    yield from _format_paragraphs([reason])
    yield from _format_markdown_table(_OOM_HEADER, _build_oom_rows(step, document))
    yield from _format_paragraphs(_format_omitted_rows(step["oomCandidates"]))
    for line in killed:
        yield f"**{escape_markdown(line)}**"
        yield ""


def _format_paragraphs(lines: Iterable[str]) -> Iterator[str]:
    for line in lines:
        yield escape_markdown(line)
        yield ""


def _format_markdown_table(header: Sequence[str], rows: Sequence[Sequence[str]]) -> Iterator[str]:
    if not rows:
        return
    yield _format_markdown_row(header)
    yield _format_markdown_row([":---", ":---", *["---:"] * (len(header) - 2)])
    yield from (_format_markdown_row([escape_markdown(cell) for cell in row]) for row in rows)
    yield ""


def _format_markdown_row(cells: Sequence[str]) -> str:
    return f"| {' | '.join(cells)} |"
