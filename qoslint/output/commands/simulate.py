"""Text and Markdown output of `qoslint simulate`."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence

from qoslint.core.text import format_count, join_truncated, join_with_and
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.eviction.simulation import MONITORING_PERIOD_SECONDS
from qoslint.k8s.kubelet.thresholds import Signal
from qoslint.model.admission.wording import format_size
from qoslint.output.commands.markdown import render_markdown
from qoslint.output.console import Cell, Column, Table, render, styled
from qoslint.output.prose import format_mebibytes
from qoslint.output.ranking_prose import (
    describe_deciding_key,
    describe_missing_threshold,
    describe_population,
    shorten_pod_names,
)
from qoslint.output.style import PLAIN_STYLE, Style
from qoslint.results.simulation import (
    EvictionJson,
    KubeletPassJson,
    OOMCandidateJson,
    OOMKillJson,
    RampJson,
    SimulationDocument,
)

_MAX_ROWS = 10
_SCOPES = {"node": "the node", "kubepods": "the kubepods cgroup"}


def render_simulation(document: SimulationDocument, style: Style) -> str:
    """Render the evictions and OOM kills. Verbose output adds the timeline and assumptions."""
    return render(_build_blocks(document, style.verbosity), style)


def render_simulation_markdown(document: SimulationDocument, style: Style = PLAIN_STYLE) -> str:
    """Render a simulation as Markdown, at the verbosity of `style`."""
    return render_markdown(_build_blocks(document, style.verbosity))


def _build_blocks(document: SimulationDocument, verbosity: int) -> Iterator[Cell | Table]:
    names = shorten_pod_names([pod["pod"] for pod in document["pods"]])
    yield from _describe_victims(document, names)
    if verbosity < 0:
        return
    yield from (*_describe_outcome(document, names), "", *_describe_inputs(document, names))
    if verbosity == 0:
        yield styled("Timeline and assumptions: -v", "faint")
        return
    for step in document["steps"]:
        yield ""
        if step["by"] == "kernel":
            yield from _describe_oom_kill(step, document, names)
        else:
            yield from _describe_pass(step, names)
    for title, lines in (
        ("Node", _describe_node(document)),
        ("Assumptions", document["assumptions"]),
    ):
        yield from ("", styled(title, "strong"))
        yield from (f"  - {line}" for line in lines)


def _parse_bytes(quantity: str) -> int:
    return parse_quantity(quantity).value()


def _describe_victims(document: SimulationDocument, names: Sequence[str]) -> Iterator[Cell]:
    if document["outcome"]["by"] is None:
        yield styled(f"No pod is evicted or OOM-killed in {document['seconds']} s", "good")
    for step in document["steps"]:
        if step["by"] == "kernel":
            continue
        for eviction in step["evicted"]:
            reason = "over its local storage limit"
            for row in step["ranking"]:
                if row["pod"] == eviction["pod"]:
                    over = f"{format_size(row['overage'])} over"
                    reason = (
                        f"{over if row['exceedsRequest'] else 'within'} request, priority "
                        f"{row['priority']}{', tied' if eviction['tiesWith'] else ''}"
                    )
            yield styled(
                f"{names[eviction['pod']]} evicted at {step['second']} s ({reason})", "error"
            )
    kills = _list_distinct_kills(document)
    for kill in kills:
        if len(kills) > 1:
            yield f"If {_SCOPES[kill['scope']]} runs out of memory first:"
        candidates = kill["oomCandidates"]
        scores = Counter(item["badness"] for item in candidates)
        for victim in candidates[: kill["killed"]]:
            within = ", within request" if victim["exceedsRequest"] is False else ""
            tie = ", tied" if scores[victim["badness"]] > 1 else ""
            yield styled(
                f"{_format_process(victim, document, names)} OOM-killed at {kill['second']} s "
                f"(oom_score_adj {victim['oomScoreAdj']}{within}{tie})",
                "error",
            )
        if not candidates:
            yield styled(f"Out of memory at {kill['second']} s with no process to kill", "error")


def _list_distinct_kills(document: SimulationDocument) -> list[OOMKillJson]:
    """Return alternative OOM kills; the node and kubepods can fill up in the same second."""
    by_victims = {
        tuple(
            (item["pod"], item["process"]) for item in step["oomCandidates"][: step["killed"]]
        ): step
        for step in document["steps"]
        if step["by"] == "kernel"
    }
    return list(by_victims.values())


def _format_process(
    process: OOMCandidateJson, document: SimulationDocument, names: Sequence[str]
) -> str:
    index = process["pod"]
    if index is None:
        return "system daemons"
    container = f":{process['process']}" if document["pods"][index]["containers"][1:] else ""
    is_evicted = any(item["pod"] == index for item in document["outcome"]["evicted"])
    state = " (terminating)" if is_evicted else ""
    return f"{names[index]}{container}{state}"


def _describe_outcome(document: SimulationDocument, names: Sequence[str]) -> Iterator[str]:
    outcome, kills = document["outcome"], _list_distinct_kills(document)
    killed = {item["pod"] for kill in kills for item in kill["oomCandidates"][: kill["killed"]]}
    survivors = [names[index] for index in outcome["notEvicted"] if index not in killed]
    if outcome["by"]:
        yield f"Still running: {join_truncated(survivors) or 'none'}"
    if outcome["available"] is None:
        yield "Memory ran out before the kubelet could free it. The simulation stops there."
    else:
        yield f"{format_mebibytes(outcome['available'])} available at {outcome['second']} s"


def _describe_inputs(document: SimulationDocument, names: Sequence[str]) -> Iterator[Cell]:
    node, population, daemons = document["node"], document["population"], document["daemons"]
    yield (
        f"Simulated {format_count(len(names), 'pod')} on {node['name']} "
        f"({format_size(node['allocatable'])} allocatable), scenario {document['scenario']}"
    )
    yield f"System daemons: {_format_ramp(daemons)}"
    growing = [
        f"{name}:{container['name']} {_format_ramp(container['memory'])}"
        for name, pod in zip(names, document["pods"], strict=True)
        for container in pod["containers"]
        if container["memory"]["from"] != container["memory"]["to"]
    ]
    if growing:
        yield f"Growing: {join_truncated(growing)}"
    elif daemons["from"] == daemons["to"]:
        yield "Usage is constant. Add growth with --daemons or --ramp."
    if not node["thresholds"]:
        yield styled(describe_missing_threshold(Signal.MEMORY), "warning")
    if population["kind"] == "possible":
        yield describe_population(population, len(names))
    if excluded := [item["pod"] for item in population["excluded"]]:
        yield f"Not simulated: {join_truncated(excluded)}"


def _format_ramp(ramp: RampJson) -> str:
    start, end = format_mebibytes(ramp["from"]), format_mebibytes(ramp["to"])
    distance = abs(_parse_bytes(ramp["to"]) - _parse_bytes(ramp["from"]))
    if not distance:
        return start
    if _parse_bytes(ramp["perSecond"]) >= distance:
        return f"{start} to {end} at once"
    return f"{start} to {end} at {format_size(ramp['perSecond'])}/s"


def _describe_node(document: SimulationDocument) -> Iterator[str]:
    node, daemons, headroom = document["node"], document["daemons"], document["daemonHeadroom"]
    yield (
        f"Cluster {document['cluster']}, kubelet {node['version']}, "
        f"{format_mebibytes(node['memory'])} of memory."
    )
    for threshold in node["thresholds"]:
        text = (
            f"The kubelet evicts when {threshold['signal']} is below "
            f"{format_mebibytes(threshold['value'])}"
        )
        if grace := threshold["gracePeriodSeconds"]:
            text += f" for {grace} s"
        if (reclaim := threshold["minReclaim"]) and reclaim != "0":
            text += f", and reclaims {format_mebibytes(reclaim)} more"
        yield f"{text}."
    if on_node := [item for item in node["thresholds"] if item["signal"] == Signal.MEMORY]:
        best = max(on_node, key=lambda item: _parse_bytes(item["maxSafeGrowth"]))
        yield (
            f"The kubelet checks every {MONITORING_PERIOD_SECONDS} s (evictionMonitoringPeriod). "
            f"Growth above {format_mebibytes(best['maxSafeGrowth'])}/s "
            f"({format_mebibytes(best['value'])} in {best['maxDelaySeconds']} + "
            f"{best['maxTerminationSeconds']} s) can cause an OOM kill before the first eviction "
            "completes."
        )
    start = _parse_bytes(daemons["from"])
    if start < _parse_bytes(daemons["to"]) and start <= _parse_bytes(headroom):
        yield (
            "Without an eviction, memory runs out when daemons exceed "
            f"{format_mebibytes(headroom)}."
        )


def _describe_pass(step: KubeletPassJson, names: Sequence[str]) -> Iterator[Cell | Table]:
    state = [
        f"{format_mebibytes(step['available'])} available",
        f"daemons {format_mebibytes(step['daemons'])}",
        *step["conditions"],
    ]
    yield styled(f"{step['second']} s: {', '.join(state)}", "strong")
    met = [item for item in step["signals"] if item["met"]]
    for item in met:
        grace, since = item["gracePeriodSeconds"], item["since"]
        soft = (
            f" (soft, grace period ends at {since + grace} s)"
            if grace and since is not None
            else ""
        )
        yield (
            f"  {item['signal']} {format_mebibytes(item['available'])} < "
            f"{format_mebibytes(item['threshold'])}{soft}"
        )
    if step["reclaims"] and not met:
        yield "  No threshold is met, but evictionMinimumReclaim is not reached yet."
    rows = [
        (
            f"{row['rank']}{'=' if row['tie'] else ''}",
            names[row["pod"]],
            str(row["priority"]),
            format_mebibytes(row["usage"]),
            format_mebibytes(row["request"]),
            f"+{format_mebibytes(row['overage'])}" if row["exceedsRequest"] else "no",
        )
        for row in step["ranking"]
    ]
    yield from _build_table(("PRIO", "USAGE", "REQUEST", "OVER REQUEST"), rows)
    if skipped := [names[index] for index in step["skippedCritical"]]:
        rest = "" if step["evicted"] else " No evictable pod remains."
        yield f"  Skipped as critical: {join_with_and(skipped)}.{rest}"
    for eviction in step["evicted"]:
        yield (
            f"  Evicted {names[eviction['pod']]} with a grace period of "
            f"{eviction['gracePeriodSeconds']} s. {_explain_eviction(eviction, step, names)}"
        )
        yield f"  > {eviction['message']}"


def _explain_eviction(eviction: EvictionJson, step: KubeletPassJson, names: Sequence[str]) -> str:
    if not step["ranking"]:
        return "It exceeds its local storage limit."
    if tied := [names[index] for index in eviction["tiesWith"]]:
        return f"It ties with {join_truncated(tied)}; the kubelet can pick any of them."
    victim = next(row for row in step["ranking"] if row["pod"] == eviction["pod"])
    for row in step["ranking"]:
        if row["rank"] > victim["rank"]:
            reason = describe_deciding_key(victim, row, Signal.MEMORY, format_mebibytes)
            return f"It ranks before {names[row['pod']]}: {reason}."
    return "It is the last evictable pod."


def _describe_oom_kill(
    step: OOMKillJson, document: SimulationDocument, names: Sequence[str]
) -> Iterator[Cell | Table]:
    yield styled(
        f"{step['second']} s: {_SCOPES[step['scope']]} is out of memory, "
        f"{format_mebibytes(step['used'])} needed of {format_mebibytes(step['limit'])}",
        "strong",
    )
    rows = [
        (
            str(number),
            _format_process(process, document, names),
            str(process["oomScoreAdj"]),
            format_mebibytes(process["memory"]),
            str(process["badness"]),
        )
        for number, process in enumerate(step["oomCandidates"], start=1)
    ]
    yield from _build_table(("OOM_SCORE_ADJ", "USAGE", "BADNESS"), rows)
    yield "  The OOM killer ranks by badness, which depends only on usage and oom_score_adj."
    freed = sum(_parse_bytes(item["memory"]) for item in step["oomCandidates"][: step["killed"]])
    yield (
        f"  Killing the first {step['killed']} frees {format_mebibytes(str(freed))} and leaves "
        f"{format_mebibytes(step['available'])} available."
    )


def _build_table(numeric: Sequence[str], rows: Sequence[Sequence[str]]) -> Iterator[Cell | Table]:
    if rows:
        columns = (
            Column("#"),
            Column("WORKLOAD", shrink=1),
            *(Column(name, "right") for name in numeric),
        )
        yield Table(columns, rows[:_MAX_ROWS], indent=2)
    if len(rows) > _MAX_ROWS:
        yield f"  and {len(rows) - _MAX_ROWS} more"
