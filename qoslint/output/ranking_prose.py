"""Sentences about eviction rankings, shared by `rank`, `explain` and `simulate`."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import NamedTuple

from qoslint.core.schema import Json
from qoslint.core.text import format_count, join_with_and
from qoslint.k8s.api.quantity import Quantity, parse_quantity
from qoslint.model.admission.wording import format_exact_bytes
from qoslint.output.escaping import sanitize_text
from qoslint.output.prose import format_mebibytes

NO_RANK = "-"
"""The placeholder for a rank that no feasible usage produces."""
UNKNOWN_VALUE = "?"
"""The placeholder for ranks and usage if the node's capacity is unknown."""

_MAX_NAMED_PODS = 20
_NANOS = 10**9
_COUNT_SIGNAL_SUFFIXES = ("inodesFree", "pid.available")
_BOUND_PHRASES = {
    "earliest": "goes as early as rank",
    "latest": "goes as late as rank",
    "victimEarliest": "goes, among those that can be evicted, as early as rank",
    "victimLatest": "goes, among those that can be evicted, as late as rank",
}


def _describe_infeasible_scenario(ranking: Json) -> str:
    """Return a suffix explaining why total usage is too high or too low, or "" if feasible."""
    if ranking["limits"] is None or ranking["feasible"]:
        return ""
    total = parse_quantity(ranking["total"])
    min_total, max_total = _parse_usage_limits(ranking)
    if min_total.nanos > max_total.nanos:
        reason = "and no usages meet the threshold: nobody is evicted for it"
    elif total.nanos > max_total.nanos:
        excess, capacity = (
            _format_quantity(ranking, _subtract(total, max_total)),
            _format_quantity(ranking, max_total),
        )
        reason = (
            f"{excess} more than the {capacity} that the node has for pods: they cannot all use "
            "so much at once. But how any two of them compare does not depend on the others"
        )
    else:
        shortfall, trigger = (
            _format_quantity(ranking, _subtract(min_total, total)),
            _format_quantity(ranking, min_total),
        )
        reason = (
            f"{shortfall} less than the {trigger} at which a threshold is met: nobody is evicted"
            f"{_format_daemon_condition(ranking)}. If something else takes the "
            f"rest{_format_daemon_trigger(ranking)}, pods go in this "
            f"order{_format_simulate_hint(ranking)}"
        )
    combined = _format_quantity(ranking, total)
    return f". Together that is {combined}, {reason}"


def describe_threshold_usage(ranking: Json) -> Iterator[str]:
    """Describe the total pod usage at which an eviction threshold is met."""
    if ranking["limits"] is None or ranking["signal"].startswith("pid"):
        return
    min_total, max_total = _parse_usage_limits(ranking)
    if min_total.nanos > max_total.nanos:
        return
    if not min_total.nanos:
        yield (
            "A threshold can be met whatever these pods use: as far as the profile says "
            "(`daemons`), all else on the node may be in use."
        )
    else:
        below = _format_quantity(ranking, _subtract(min_total, Quantity(_NANOS, min_total.format)))
        yield (
            f"A threshold is met once the pods use more than {below} "
            f"together{_format_daemon_share(ranking)}."
        )


def is_capacity_unknown(ranking: Json) -> bool:
    """Return whether the profile omits the capacity of the signal's resource."""
    return ranking["capacity"]["quantity"] is None


def describe_missing_feasible_ranks(ranking: Json) -> Iterator[str]:
    """Explain the placeholders in the `feasible` column, if there are any."""
    if not ranking["rows"]:
        return
    if is_capacity_unknown(ranking):
        fits = ", nor which usages fit the node" if ranking["thresholds"] else ""
        yield (
            f"`{UNKNOWN_VALUE}`: the profile does not state "
            f"`capacity.{ranking['capacity']['name']}`, "
            f"so that the most that pods can use is not known{fits}."
        )
    if ranking["rows"][0]["earliest"]["feasible"] is None:
        yield f"`{NO_RANK}` under `feasible`: {_describe_no_feasible_rank(ranking)}."


def describe_signal_caveats(ranking: Json) -> Iterator[str]:
    """Yield notes on how the kubelet measures and reclaims the signal's resource."""
    signal = ranking["signal"]
    if signal == "memory.available":
        yield (
            "Memory in the page cache that was used lately counts as used: a pod that reads many "
            "files ranks as if it held that memory."
        )
    if signal == "pid.available":
        yield (
            "The threshold counts threads as well, the order only processes: pods of few processes "
            "can meet it with many threads."
        )
    if ranking["usageRange"]["max"] == "0" and ranking["rows"]:
        yield (
            "The kubelet measures nothing of a pod on this filesystem, on which only images lie: "
            "every pod uses 0 of it."
        )
    if signal.endswith("inodesFree"):
        yield (
            "Inodes cannot be requested: a pod with one is above its request. Among those of one "
            "priority the kubelet subtracts the bytes of the ephemeral-storage request from the "
            "number of inodes."
        )
    if ranking["reclaimed"]:
        yield (
            f"Before any pod, the kubelet deletes {join_with_and(ranking['reclaimed'])}; it "
            "evicts only if that does not help."
        )


def describe_witness(witness: Json, pod: str, signal: str) -> str:
    """Describe the usage that gives a pod its rank: per pod, or as a rule for many pods."""
    caveat = "" if witness["feasible"] else " (the node cannot show this)"
    usages = witness["usages"]
    description = _describe_witness_rule(witness, signal)
    if len(usages["set"]) <= _MAX_NAMED_PODS:
        used = [
            f"{sanitize_text(name)} at {_format_exact_usage(signal, usage)}"
            for name, usage in usages["set"].items()
        ]
        at = f"the {usages['others']}"
        description = (
            f"{join_with_and(used)}, the others at {at} they may use" if used else f"all at {at}"
        )
    return (
        f"{sanitize_text(pod)} {_BOUND_PHRASES[witness['bound']]} {witness['rank']}{caveat}: "
        f"{description}."
    )


def _describe_witness_rule(witness: Json, signal: str) -> str:
    rising = witness["others"] == "min"
    comparison, side, bound = ("more", "before", "least") if rising else ("less", "behind", "most")
    pod_usage, others = _format_exact_usage(signal, witness["usage"]), witness["others"]
    description = f"it at {pod_usage}, the others at the {others} they may use"
    if moved := witness["moved"]:
        description += (
            f", except the {moved} for which it takes least, which use just so much {comparison} "
            f"that they are at or {side} it"
        )
    if total := witness["total"]:
        amount = _format_exact_usage(signal, total)
        description += f"; and others use {comparison} until all use at {bound} {amount} together"
    return description


def _describe_no_feasible_rank(ranking: Json) -> str:
    signal, usage_range = ranking["signal"], ranking["usageRange"]
    if not ranking["thresholds"]:
        return f"without a threshold for {signal} the kubelet evicts nobody for it"
    min_total, max_total = _parse_usage_limits(ranking)
    if min_total.nanos > max_total.nanos:
        return "no usages of pods meet the threshold, so that nobody is evicted"
    if parse_quantity(usage_range["min"]).nanos > max_total.nanos:
        combined, capacity = (
            _format_quantity(ranking, parse_quantity(usage_range["min"])),
            _format_quantity(ranking, max_total),
        )
        return (
            f"at their least the pods use {combined} together, more than the {capacity} that the "
            "node has for pods, so that not all of them run there at once"
        )
    combined, trigger = (
        _format_quantity(ranking, parse_quantity(usage_range["max"])),
        _format_quantity(ranking, min_total),
    )
    return (
        f"at their most the pods use {combined} together, and no threshold is met below {trigger}: "
        f"with these usages nobody is evicted{_format_daemon_condition(ranking)}"
    )


def _format_daemon_trigger(ranking: Json) -> str:
    """Name the daemon usage above which a threshold is met, given the pods' usage."""
    if ranking["limits"]["daemons"] is None or ranking["signal"].endswith(_COUNT_SIGNAL_SUFFIXES):
        return ""
    combined = parse_quantity(ranking["limits"]["withDaemons"])
    headroom = _subtract(combined, parse_quantity(ranking["total"]))
    if headroom.nanos < 0:
        return ""
    return f", such as daemons above {_format_quantity(ranking, headroom)}"


def _format_daemon_condition(ranking: Json) -> str:
    daemons = ranking["limits"]["daemons"]
    if daemons is None:
        return ""
    return (
        f" while `daemons` use {format_signal_amount(ranking['signal'], daemons)}, as the profile "
        "says"
    )


def _format_daemon_share(ranking: Json) -> str:
    daemons = ranking["limits"]["daemons"]
    if daemons is None:
        return ""
    return (
        f", beside the {format_signal_amount(ranking['signal'], daemons)} that the profile gives "
        "to `daemons`"
    )


def _format_simulate_hint(ranking: Json) -> str:
    if not ranking["signal"].startswith("memory"):
        return ""
    return " (`qoslint simulate --daemons FROM..TO@RATE` plays that)"


def _parse_usage_limits(ranking: Json) -> tuple[Quantity, Quantity]:
    return parse_quantity(ranking["limits"]["min"]), parse_quantity(ranking["limits"]["max"])


def _subtract(larger: Quantity, smaller: Quantity) -> Quantity:
    return Quantity(larger.nanos - smaller.nanos, larger.format)


def _format_quantity(ranking: Json, quantity: Quantity) -> str:
    return format_signal_amount(ranking["signal"], quantity.canonical())


def format_signal_amount(signal: str, text: str) -> str:
    """Format a quantity in Mi, or unchanged for inode and PID signals."""
    return (
        text
        if signal.endswith(_COUNT_SIGNAL_SUFFIXES)
        else format_mebibytes(text).replace(".0Mi", "Mi")
    )


def _format_exact_usage(signal: str, text: str) -> str:
    """Format usage to the byte: `512Mi`, `2 bytes`, `256Mi + 1 byte`."""
    return (
        text
        if signal.endswith(_COUNT_SIGNAL_SUFFIXES)
        else format_exact_bytes(parse_quantity(text).value())
    )


_SCENARIO_DESCRIPTIONS = {
    "peak": "every pod uses all that limits, measurements and the node allow",
    "requests": "every pod uses its request, or its least if it requests nothing",
    "usage": "pods that were measured use the most that was, the others their requests",
}


class _SortKeyPhrases(NamedTuple):
    exceeds: str
    both: str
    neither: str
    tiebreaker: str


_BYTE_PHRASES = _SortKeyPhrases(
    "uses more than it requests",
    "both use more than they request",
    "neither uses more than it requests",
    "usage - request",
)
_INODE_PHRASES = _SortKeyPhrases(
    "uses inodes",
    "both use inodes",
    "neither uses any inode",
    "count of inodes less its ephemeral-storage request",
)
_PID_PHRASES = _SortKeyPhrases("", "", "", "number of processes")


def describe_scenario(name: str, ranking: Json) -> str:
    """Describe the usage that a scenario assumes, and whether it is feasible on the node."""
    others = "what was measured, else their requests" if ranking["measured"] else "their requests"
    leaking = (
        f"{sanitize_text(name.partition(':')[2])} uses all that its limits and the node allow, the "
        f"others {others}"
    )
    return (
        f"Scenario {sanitize_text(name)}: "
        f"{_SCENARIO_DESCRIPTIONS.get(name, leaking)}{_describe_infeasible_scenario(ranking)}."
    )


def describe_thresholds(ranking: Json) -> str:
    """Describe the eviction thresholds of the ranking's signal."""
    formatted = [_format_threshold(threshold) for threshold in ranking["thresholds"]]
    if formatted:
        return f"The kubelet evicts when less than {join_with_and(formatted)} is available."
    kernel = (
        " When memory runs out, the kernel kills by oom_score_adj and usage alone."
        if ranking["signal"].startswith("memory")
        else ""
    )
    return f"No threshold for {ranking['signal']}: the kubelet never evicts for it.{kernel}"


def _format_threshold(threshold: Json) -> str:
    resolved, value = threshold["resolved"], threshold["value"]
    formatted = value if resolved in (None, value) else f"{value} = {resolved}"
    soft = threshold["kind"] == "soft"
    kind = f"soft, for {threshold['gracePeriod']}" if soft else "hard"
    return f"{formatted} ({kind})"


def describe_population(population: Json, count: int) -> str:
    """Describe how the set of pods on the node was determined."""
    pods = format_count(count, "pod")
    shortfall = join_with_and(
        f"{excess['resource']} {excess['requested']} of {excess['allocatable']} allocatable"
        for excess in population["excess"]
    )
    match population["kind"]:
        case "listed":
            fits = f", though they request {shortfall}" if shortfall else ""
            return f"{pods} on this node: those that its profile lists (`pods`){fits}."
        case "all":
            subject = f"All {pods} share" if count != 1 else f"{pods} is on"
            return f"{subject} this node, the only one (`count: 1`): they fit."
    unfit = f" They do not fit on one ({shortfall}), so not all of them meet." if shortfall else ""
    return (
        f"{pods}: one of each workload that may run there, as if all shared one node, which is "
        f"only assumed.{unfit} Of those that do share one, the order is the same."
    )


def format_rank_range(first: int | None, last: int | None) -> str:
    """Format a range of ranks as `2..5`, or `-` if there is none."""
    if first is None or last is None:
        return NO_RANK
    return str(first) if first == last else f"{first}..{last}"


def describe_deciding_key(
    first: Json, second: Json, signal: str, format_value: Callable[[str], str] = str
) -> str:
    """Return a clause that explains why `first` is evicted before `second`."""
    phrases = _get_sort_key_phrases(signal)
    if first["exceedsRequest"] != second["exceedsRequest"]:
        return f"it {phrases.exceeds}, and the other does not"
    common = phrases.both if first["exceedsRequest"] else phrases.neither
    if first["priority"] != second["priority"]:
        lower = f"its priority {first['priority']} is below {second['priority']}"
        return f"{common}, and {lower}" if common else lower
    both = f"{common}, both have" if common else "both have"
    return (
        f"{both} priority {first['priority']}, and its {phrases.tiebreaker} "
        f"{format_value(first['overage'])} is above the other's {format_value(second['overage'])}"
    )


def _get_sort_key_phrases(signal: str) -> _SortKeyPhrases:
    if signal.startswith("pid"):
        return _PID_PHRASES
    return _INODE_PHRASES if signal.endswith("inodesFree") else _BYTE_PHRASES
