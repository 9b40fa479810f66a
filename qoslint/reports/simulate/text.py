"""Text and Markdown output of `qoslint simulate`.

The victims come first, in order of time. Then follow the state at the end, whatever could change
that result, and the inputs. `-v` adds each step with its ranking, and all assumptions.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

from qoslint.cluster.admission.wording import format_size
from qoslint.cluster.names import append_place, format_choices
from qoslint.core.style import PLAIN_STYLE, Style
from qoslint.core.text import format_count, join_truncated, join_with_and
from qoslint.eviction.timing import SLOW_STOP_SECONDS, TimingFactor
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.eviction.simulation import MONITORING_PERIOD_SECONDS
from qoslint.k8s.kubelet.thresholds import Signal
from qoslint.reports.common.console import Cell, Column, Table, render, styled
from qoslint.reports.common.markdown_blocks import render_markdown
from qoslint.reports.common.prose import format_mebibytes
from qoslint.reports.rank.prose import (
    describe_deciding_key,
    describe_exclusions,
    describe_missing_threshold,
    describe_population,
    shorten_pod_names,
)
from qoslint.reports.simulate.document import (
    AlternativeJson,
    EvictionJson,
    KubeletPassJson,
    MemoryThresholdJson,
    ObservationJson,
    OOMCandidateJson,
    OOMKillJson,
    PassRowJson,
    RampJson,
    SimulationDocument,
)

_MAX_ROWS = 10
_SCOPES = {
    "node": "the node",
    "kubepods": "the kubepods cgroup",
    "pod": "a pod",
    "container": "a container",
}
_LIMIT_OWNERS = {"pod": "the pod's", "container": "its"}
"""The scopes in which a pod is killed for its own usage."""
_NEGLIGIBLE_SHARE = 0.01
"""Of the node's memory. The cgroup of all pods always uses a little more than their sum."""


def render_simulation(document: SimulationDocument, style: Style) -> str:
    """Render the evictions and OOM kills. Verbose output adds the timeline and assumptions."""
    return render(_build_blocks(document, style.verbosity), style)


def render_simulation_markdown(document: SimulationDocument, style: Style = PLAIN_STYLE) -> str:
    """Render a simulation as Markdown, at the verbosity of `style`."""
    return render_markdown(_build_blocks(document, style.verbosity))


def _build_blocks(document: SimulationDocument, verbosity: int) -> Iterator[Cell | Table]:
    names = shorten_pod_names([pod["pod"] for pod in document["pods"]])
    yield from _describe_selection(document)
    yield from _describe_victims(document, names)
    if verbosity < 0:
        return
    yield from _describe_outcome(document, names)
    yield from (styled(line, "warning") for line in _describe_uncertainty(document, names))
    yield ""
    yield from _describe_inputs(document, names)
    if verbosity == 0:
        yield styled("Timeline and assumptions: -v", "faint")
        return
    for step in document["steps"]:
        yield ""
        if step["by"] == "kernel":
            yield from _describe_oom_kill(step, document, names)
        else:
            yield from _describe_pass(step, names)
    yield from _build_list("Node", _describe_node(document))
    yield from _build_list("Assumptions", document["assumptions"])


def _describe_selection(document: SimulationDocument) -> Iterator[Cell]:
    """Describe the chosen node, and whether it has only some of the pods, or too many."""
    population, count = document["population"], len(document["pods"])
    if others := document["otherClusters"]:
        subject = append_place("This simulates the pods", document["cluster"])
        yield f"{subject}. Pass --cluster for {format_choices(others)}."
    if others := document["otherNodes"]:
        yield f"On node {document['node']['name']}. Pass --node for {join_truncated(others)}."
    if count < document["eligible"]:
        yield (
            f"Selected {count} of {document['eligible']} eligible pods to fit the node. "
            "To choose them, set `pods` in the node profile."
        )
    for excess in population["excess"]:
        yield styled(
            f"These pods do not fit the node: they request {excess['resource']} "
            f"{excess['requested']}, but only {excess['allocatable']} is allocatable.",
            "warning",
        )


def _build_list(title: str, items: Iterable[str]) -> list[Cell]:
    return ["", styled(title, "strong"), *(f"  - {item}" for item in items)]


def _parse_bytes(quantity: str) -> int:
    return parse_quantity(quantity).value()


def _describe_victims(document: SimulationDocument, names: Sequence[str]) -> Iterator[Cell]:
    if document["outcome"]["by"] is None:
        yield styled(f"No pod is evicted or OOM-killed in {document['seconds']} s", "good")
    for step in document["steps"]:
        if step["by"] == "kubelet":
            for eviction in step["evicted"]:
                yield styled(_format_eviction(eviction, step, names), "error")
        elif step["scope"] in _LIMIT_OWNERS:
            yield styled(_format_limit_kill(step, document, names), "error")
    final_kills = _list_final_kills(document)
    for kill in final_kills:
        if len(final_kills) > 1:
            yield f"If {_SCOPES[kill['scope']]} runs out of memory first:"
        yield from (styled(line, "error") for line in _format_final_kill(kill, document, names))


def _get_row(eviction: EvictionJson, step: KubeletPassJson) -> PassRowJson:
    return next(row for row in step["ranking"] if row["pod"] == eviction["pod"])


def _format_eviction(eviction: EvictionJson, step: KubeletPassJson, names: Sequence[str]) -> str:
    row = _get_row(eviction, step)
    if not row["hasStats"]:
        state = "no running container"
    elif row["exceedsRequest"]:
        state = f"{format_size(row['overage'])} over request"
    else:
        state = "within request"
    tie = ", tied" if eviction["tiesWith"] else ""
    return (
        f"{names[eviction['pod']]} evicted at {step['second']} s "
        f"({state}, priority {row['priority']}{tie})"
    )


def _format_limit_kill(
    kill: OOMKillJson, document: SimulationDocument, names: Sequence[str]
) -> str:
    victim = _format_process(kill["oomCandidates"][0], kill, document, names)
    limit = f"{_LIMIT_OWNERS[kill['scope']]} limit of {format_size(kill['limit'])}"
    restart = "; restarts" if kill["restarts"] else ""
    return f"{victim} OOM-killed at {kill['second']} s (over {limit}{restart})"


def _format_final_kill(
    kill: OOMKillJson, document: SimulationDocument, names: Sequence[str]
) -> Iterator[str]:
    if not kill["oomCandidates"]:
        yield f"Out of memory at {kill['second']} s with no process to kill"
    scores = Counter(candidate["badness"] for candidate in kill["oomCandidates"])
    for victim in _list_killed(kill):
        within = ", within request" if victim["exceedsRequest"] is False else ""
        tie = ", tied" if scores[victim["badness"]] > 1 else ""
        yield (
            f"{_format_process(victim, kill, document, names)} OOM-killed at {kill['second']} s "
            f"(oom_score_adj {victim['oomScoreAdj']}{within}{tie})"
        )


def _list_killed(kill: OOMKillJson) -> list[OOMCandidateJson]:
    return kill["oomCandidates"][: kill["killed"]]


def _list_final_kills(document: SimulationDocument) -> list[OOMKillJson]:
    """Return the kills that end the simulation, once for each set of victims.

    There can be two, because the node and kubepods can fill up in the same second.
    """
    by_victims: dict[object, OOMKillJson] = {}
    for step in document["steps"]:
        if step["by"] == "kernel" and step["scope"] not in _LIMIT_OWNERS:
            victims = tuple((victim["pod"], victim["process"]) for victim in _list_killed(step))
            by_victims[victims] = step
    return list(by_victims.values())


def _format_process(
    process: OOMCandidateJson, kill: OOMKillJson, document: SimulationDocument, names: Sequence[str]
) -> str:
    index = process["pod"]
    if index is None:
        return "system daemons"
    label = names[index]
    if len(document["pods"][index]["containers"]) > 1:
        label += f":{process['process']}"
    for eviction in document["outcome"]["evicted"]:
        if eviction["pod"] == index and eviction["second"] < kill["second"]:
            label += " (terminating)"
    return label


def _describe_outcome(document: SimulationDocument, names: Sequence[str]) -> Iterator[str]:
    outcome = document["outcome"]
    if outcome["by"]:
        survivors = [names[index] for index in _list_survivors(document)]
        yield f"Still running: {join_truncated(survivors) or 'none'}"
    if outcome["available"] is None:
        yield "Memory ran out before the kubelet could free it. The simulation stops there."
    else:
        yield f"{format_mebibytes(outcome['available'])} available at {outcome['second']} s"


def _list_survivors(document: SimulationDocument) -> list[int]:
    """Return the pods that ran from start to end, with all their containers."""
    killed: set[int | None] = set()
    for step in document["steps"]:
        if step["by"] == "kernel":
            killed.update(victim["pod"] for victim in _list_killed(step))
    return [
        index
        for index in document["outcome"]["notEvicted"]
        if index not in killed and document["pods"][index]["containers"]
    ]


def _describe_uncertainty(document: SimulationDocument, names: Sequence[str]) -> Iterator[str]:
    """Yield a sentence for each thing that can change the victims on a real node."""
    outcome = document["outcome"]
    yield from _describe_timing(document, names)
    if (index := outcome["nextIfReplaced"]) is not None:
        yield f"If a replacement pod starts on this node, {names[index]} can be evicted too."
    if outcome["stillGrowing"]:
        yield "Usage is still changing at the end. Continue with --seconds."
    multi_process = [
        name for name, pod in zip(names, document["pods"], strict=True) if pod["multiProcess"]
    ]
    if multi_process and outcome["available"] is None:
        yield (
            "The kernel scores each process alone, so it kills pods with several later than "
            f"shown: {join_truncated(multi_process)}."
        )


def _describe_timing(document: SimulationDocument, names: Sequence[str]) -> Iterator[str]:
    alternatives = document["alternatives"]
    of_cycle = [other for other in alternatives if other["factor"] == TimingFactor.CYCLE]
    # Whether the kubelet or the kernel wins matters more than which pods lose.
    is_out_of_memory = document["outcome"]["available"] is None
    opposite = [other for other in of_cycle if other["outOfMemory"] != is_out_of_memory]
    if shown := opposite or of_cycle[:1]:
        yield (
            f"Depends on timing: in {sum(other['runs'] for other in shown)} of "
            f"{min(MONITORING_PERIOD_SECONDS, document['seconds'] + 1)} positions of the kubelet's "
            f"cycle, {_describe_alternative(shown[0], document, names)}."
        )
    for other in alternatives:
        if other["factor"] == TimingFactor.SLOW_STOP:
            yield (
                f"Depends on timing: if evicted pods take {SLOW_STOP_SECONDS} s or their whole "
                f"grace period to stop, {_describe_alternative(other, document, names)}."
            )


def _describe_alternative(
    other: AlternativeJson, document: SimulationDocument, names: Sequence[str]
) -> str:
    """Return a clause on how another result differs from the one that is shown."""

    def join_names(indexes: Iterable[int | None]) -> str:
        return join_truncated("system daemons" if i is None else names[i] for i in indexes)

    if other["outOfMemory"]:
        after = (
            f" after {format_count(len(other['evicted']), 'eviction')}" if other["evicted"] else ""
        )
        return f"memory runs out{after} and the kernel kills {join_names(other['killed'])}"
    if document["outcome"]["available"] is None:
        return f"the kubelet evicts {join_names(other['evicted']) or 'no pod'} in time"
    evicted = [eviction["pod"] for eviction in document["outcome"]["evicted"]]
    if extra := [index for index in other["evicted"] if index not in evicted]:
        return f"the kubelet also evicts {join_names(extra)}"
    if spared := [index for index in evicted if index not in other["evicted"]]:
        return f"the kubelet does not evict {join_names(spared)}"
    return f"the order is {join_names(other['evicted'])}"


def _describe_inputs(document: SimulationDocument, names: Sequence[str]) -> Iterator[Cell]:
    node, population, daemons = document["node"], document["population"], document["daemons"]
    name = "a generic node" if node["generic"] else node["name"]
    yield (
        f"Simulated {format_count(len(names), 'pod')} on {name} "
        f"({format_size(node['allocatable'])} allocatable), scenario {document['scenario']}"
    )
    if node["generic"]:
        yield "The result depends on the node: pass yours, as in --node m6i.2xlarge."
    yield f"System daemons: {_format_ramp(daemons)}"
    if document["unrequestedUsage"] != "0":
        yield f"Pods without a request: {format_size(document['unrequestedUsage'])} each (assumed)"
    yield from _describe_summary(document)
    if growing := list(_format_growing_containers(document, names)):
        yield f"Growing: {join_truncated(growing)}"
    elif daemons["from"] == daemons["to"]:
        yield "Usage is constant. Add growth with --daemons or --ramp."
    stopped = [
        name for name, pod in zip(names, document["pods"], strict=True) if not pod["containers"]
    ]
    if stopped:
        yield f"Without statistics, so assumed to be crash-looping: {join_truncated(stopped)}"
    if not node["thresholds"]:
        yield styled(describe_missing_threshold(Signal.MEMORY), "warning")
    if population["kind"] == "possible" and len(names) == document["eligible"]:
        yield describe_population(population, len(names))
    causes = Counter(item["cause"] for item in population["excluded"])
    if causes:
        yield f"Not simulated: {describe_exclusions(causes, 'not on the node')}."


def _describe_summary(document: SimulationDocument) -> Iterator[str]:
    """Point out the memory in a stats summary that the simulated pods and daemons lack."""
    summary = document["summary"]
    if summary is None:
        return
    negligible = _parse_bytes(document["node"]["memory"]) * _NEGLIGIBLE_SHARE
    measured, simulated = summary["daemons"], document["daemons"]["from"]
    if measured and _parse_bytes(measured) - _parse_bytes(simulated) > negligible:
        yield (
            f"The summary shows {format_mebibytes(measured)} for daemons. To start there, use "
            "--daemons +AMOUNT@RATE."
        )
    if _parse_bytes(summary["otherPods"]) > negligible:
        yield f"Pods without a manifest: {format_mebibytes(summary['otherPods'])}, never evicted"


def _format_growing_containers(document: SimulationDocument, names: Sequence[str]) -> Iterator[str]:
    for name, pod in zip(names, document["pods"], strict=True):
        for container in pod["containers"]:
            ramp = container["memory"]
            if ramp["from"] != ramp["to"]:
                yield f"{name}:{container['name']} {_format_ramp(ramp)}"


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
        f"{append_place('A node', document['cluster'])} with kubelet {node['version']} and "
        f"{format_mebibytes(node['memory'])} of memory."
    )
    yield from map(_describe_threshold, node["thresholds"])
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


def _describe_threshold(threshold: MemoryThresholdJson) -> str:
    text = (
        f"The kubelet evicts when {threshold['signal']} is below "
        f"{format_mebibytes(threshold['value'])}"
    )
    if grace := threshold["gracePeriodSeconds"]:
        text += f" for {grace} s"
    if (reclaim := threshold["minReclaim"]) and reclaim != "0":
        text += f", and reclaims {format_mebibytes(reclaim)} more"
    return f"{text}."


def _describe_pass(step: KubeletPassJson, names: Sequence[str]) -> Iterator[Cell | Table]:
    state = [
        f"{format_mebibytes(step['available'])} available",
        f"daemons {format_mebibytes(step['daemons'])}",
        *step["conditions"],
    ]
    yield styled(f"{step['second']} s: {', '.join(state)}", "strong")
    met = [signal for signal in step["signals"] if signal["met"]]
    yield from (f"  {_format_met_threshold(signal)}" for signal in met)
    if step["reclaims"] and not met:
        yield "  No threshold is met, but evictionMinimumReclaim is not reached yet."
    rows = [_format_ranking_row(row, names) for row in step["ranking"]]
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


def _format_met_threshold(signal: ObservationJson) -> str:
    text = (
        f"{signal['signal']} {format_mebibytes(signal['available'])} < "
        f"{format_mebibytes(signal['threshold'])}"
    )
    grace, since = signal["gracePeriodSeconds"], signal["since"]
    if grace and since is not None:
        text += f" (soft, grace period ends at {since + grace} s)"
    return text


def _format_ranking_row(row: PassRowJson, names: Sequence[str]) -> tuple[str, ...]:
    tie_marker = "=" if row["tie"] else ""
    return (
        f"{row['rank']}{tie_marker}",
        names[row["pod"]],
        str(row["priority"]),
        format_mebibytes(row["usage"]) if row["hasStats"] else "not running",
        format_mebibytes(row["request"]),
        f"+{format_mebibytes(row['overage'])}" if row["exceedsRequest"] else "no",
    )


def _explain_eviction(eviction: EvictionJson, step: KubeletPassJson, names: Sequence[str]) -> str:
    if tied := [names[index] for index in eviction["tiesWith"]]:
        return f"It ties with {join_truncated(tied)}; the kubelet can pick any of them."
    victim = _get_row(eviction, step)
    if not victim["hasStats"]:
        return "A pod without a running container has no statistics, and goes first."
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
    if step["scope"] == "container":
        yield f"  Killed {_format_process(step['oomCandidates'][0], step, document, names)}."
        return
    rows = [
        (
            str(number),
            _format_process(process, step, document, names),
            str(process["oomScoreAdj"]),
            format_mebibytes(process["memory"]),
            str(process["badness"]),
        )
        for number, process in enumerate(step["oomCandidates"], start=1)
    ]
    yield from _build_table(("OOM_SCORE_ADJ", "USAGE", "BADNESS"), rows)
    yield "  The OOM killer ranks by badness, which depends only on usage and oom_score_adj."
    freed = sum(_parse_bytes(item["memory"]) for item in _list_killed(step))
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
