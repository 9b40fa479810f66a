"""Text output of `qoslint nodes`."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain

from qoslint.core.schema import Json
from qoslint.core.text import format_count, join_with_and
from qoslint.output.escaping import display_width, sanitize_text
from qoslint.output.prose import describe_memory_size
from qoslint.output.style import Style

_PRESET_HEADER = ("preset", "product", "cpu", "memory", "allocatable cpu", "memory", "pods")
_COLUMN_GAP = "  "
_MAX_LISTED_CLUSTERS = 5


def render_nodes(document: Json, style: Style) -> str:
    """Render the allocatable resources and eviction thresholds of each profile or preset."""
    profiles = [*document["nodes"], *document["presets"]]
    blocks = (chain(_format_profile(profile, style), [""]) for profile in profiles)
    return "\n".join(chain.from_iterable(blocks)).rstrip("\n") + "\n"


def render_presets(document: Json, style: Style) -> str:
    """Render a table of presets with their nominal size and minimum allocatable resources."""
    palette = style.palette
    rows = [_PRESET_HEADER, *(_build_preset_row(profile) for profile in document["presets"])]
    widths = [
        max(display_width(row[column]) for row in rows) for column in range(len(_PRESET_HEADER))
    ]
    lines = []
    for row in rows:
        cells = (
            cell + " " * (size - display_width(cell))
            for cell, size in zip(row, widths, strict=True)
        )
        lines.append(_COLUMN_GAP.join(cells).rstrip())
    lines[0] = palette.paint(palette.faint, lines[0])
    lines.append("")
    lines.append(
        "Machines of a type differ in the memory that they report: allocatable is that of the "
        "least. `qoslint nodes eks/m5.large` explains one."
    )
    return "\n".join(lines) + "\n"


def _build_preset_row(preset: Json) -> tuple[str, ...]:
    allocatable = {entry["resource"]: entry["allocatable"] for entry in preset["resources"]}
    nominal = preset["size"]
    return (
        sanitize_text(preset["name"]),
        sanitize_text(preset["product"] or "of a plugin"),
        nominal.get("cpu", ""),
        nominal.get("memory", ""),
        allocatable.get("cpu", ""),
        allocatable.get("memory", ""),
        allocatable.get("pods", ""),
    )


def _format_profile(profile: Json, style: Style) -> Iterator[str]:
    palette = style.palette
    yield palette.paint(palette.strong, _format_title(profile))
    yield from (f"  {line}" for line in _format_notes(profile))
    yield from (f"  Such a kubelet does not start: {text}" for text in profile["startupErrors"])
    for resource in profile["resources"]:
        yield from _format_allocatable(resource)
    if profile["disks"]:
        sizes = join_with_and(f"{name} {size}" for name, size in profile["disks"].items())
        yield f"  Filesystems ({profile['filesystems']}): {sizes}."
    yield from _describe_unknown_capacity(profile)
    yield "  The kubelet evicts when less is available than:"
    rows = [_build_threshold_row(threshold, profile) for threshold in profile["thresholds"]]
    widths = [max((display_width(row[column]) for row in rows), default=0) for column in range(2)]
    for signal, value, reason in rows:
        signal += " " * (widths[0] - display_width(signal))
        value += " " * (widths[1] - display_width(value))
        yield f"    {signal}  {value}  {reason}"
    if not rows:
        yield "    (no threshold: it never evicts)"
    yield from _describe_missing_thresholds(profile)
    yield from _describe_kubepods_cgroup(profile)
    yield _describe_daemon_usage(profile)


def _format_title(profile: Json) -> str:
    count = f", {format_count(profile['count'], 'node')}" if profile["count"] else ""
    product = f", {sanitize_text(profile['product'])}" if profile.get("product") else ""
    location = f" ({_format_location(profile['at'])})" if profile["at"] else ""
    return (
        f"{sanitize_text(profile['name'])}{product}: kubelet {profile['version']}, "
        f"{profile['os']}, cgroup {profile['cgroup']}{count}{location}"
    )


def _format_notes(profile: Json) -> Iterator[str]:
    if clusters := profile.get("clusters"):
        omitted = len(clusters) - _MAX_LISTED_CLUSTERS
        names = [sanitize_text(name) for name in clusters[:_MAX_LISTED_CLUSTERS]]
        shown = join_with_and([*names, f"{omitted} more"] if omitted > 0 else names)
        yield (
            f"In {'cluster' if len(clusters) == 1 else 'clusters'} "
            f"{shown}{_describe_version_skew(profile['skew'])}."
        )
    if approximation := profile["approximate"]:
        min_memory = next(
            item["capacity"] for item in profile["resources"] if item["resource"] == "memory"
        )
        yield (
            f"Approximate: such nodes have {min_memory} to {approximation['maxMemory']} of "
            "memory, and these are the numbers of the least. Source: "
            f"{sanitize_text(approximation['source'])}"
        )
    if "formula" not in profile:
        return
    if profile["versions"]:
        yield f"Holds for {sanitize_text(profile['versions'])}."
    for line in profile["formula"]:
        yield f"Reserved by formula, {sanitize_text(line)}."
    for source in profile["sources"][1:]:
        yield f"Also from {sanitize_text(source)}"


def _describe_version_skew(skew: Json) -> str:
    behind, cluster = skew["behind"], skew["cluster"]
    if not behind:
        return f" of Kubernetes {cluster}"
    if behind < 0:
        return f" of Kubernetes {cluster}: a kubelet must not be newer than its API server"
    text = f" of Kubernetes {cluster}: the kubelet is {format_count(behind, 'minor version')} older"
    return text if skew["supported"] else f"{text}, and Kubernetes supports 3 at most"


def _format_allocatable(resource: Json) -> Iterator[str]:
    name = sanitize_text(resource["resource"])
    start = {"capacity": "capacity", "default": "the kubelet's default"}.get(
        resource["by"], resource["by"]
    )
    rows = [("", resource["capacity"], start + _format_location_suffix(resource["at"]))]
    for term in resource["reserved"]:
        unset = " (default)" if term["origin"] == "default" else ""
        rows.append(
            ("-", term["quantity"], term["by"] + (_format_location_suffix(term["at"]) or unset))
        )
    rows.append(("=", resource["allocatable"], "allocatable"))
    size = max(len(quantity) for _, quantity, _ in rows)
    for index, (sign, quantity, label) in enumerate(rows):
        head = name if not index else ""
        yield f"  {head:<18} {sign:1} {quantity:>{size}}  {label}"


def _format_location_suffix(at: Json) -> str:
    return f" ({_format_location(at)})" if at else ""


def _format_location(at: Json) -> str:
    return f"{sanitize_text(at['file'])}:{at['line']}"


def _describe_unknown_capacity(profile: Json) -> Iterator[str]:
    if profile["unknown"]:
        yield (
            f"  The profile does not state {join_with_and(profile['unknown'])}: what is reserved "
            "of it, and thresholds that are a share of it, have no value here."
        )


def _build_threshold_row(threshold: Json, profile: Json) -> tuple[str, str, str]:
    value, resolved = threshold["value"], threshold["resolved"]
    text = value if resolved in (None, value) else f"{value} = {resolved}"
    if threshold["kind"] == "soft":
        text += f" for {threshold['gracePeriod']}"
    origin = {
        "default": f"default of Kubernetes {profile['version']} on {profile['os']}",
        "merged": "default, kept by mergeDefaultEvictionSettings",
        "set": "set",
    }[threshold["origin"]]
    reason = [threshold["kind"], f"{origin}{_format_location_suffix(threshold['at'])}"]
    if threshold["copyOf"]:
        reason.append(f"follows {threshold['copyOf']}")
    if threshold["minimumReclaim"]:
        reason.append(f"reclaims {sanitize_text(threshold['minimumReclaim'])} more")
    return threshold["signal"], text, ", ".join(reason)


def _describe_missing_thresholds(profile: Json) -> Iterator[str]:
    if profile["missingThresholds"]:
        yield (
            f"  Without threshold: {join_with_and(profile['missingThresholds'])}. A "
            f"kubelet that is given "
            "any evictionHard has no other hard thresholds, unless mergeDefaultEvictionSettings "
            "is true (since 1.33)."
        )
    if "memory.available" in profile["missingThresholds"]:
        yield (
            "  It never evicts for memory: when memory runs out, the kernel kills by oom_score_adj "
            "and usage."
        )


def _describe_daemon_usage(profile: Json) -> str:
    """Describe usage outside pods. Unlike reservations, it does not reduce allocatable."""
    if used := profile["daemons"]:
        text = join_with_and(f"{name} {amount}" for name, amount in used.items())
        return f"  `daemons`: {text} is used outside of pods, in `rank` and `simulate`."
    return (
        "  The profile states no `daemons`, what is used outside of pods: `rank` takes it as "
        "anything, `simulate` as 0."
    )


def _describe_kubepods_cgroup(profile: Json) -> Iterator[str]:
    cgroup = profile["kubepods"]
    if cgroup is None:
        yield "  Windows has no cgroup of all pods."
        return
    parts = []
    if cgroup["memory.max"] is not None:
        parts.append(f"{describe_memory_size(cgroup['memory.max'])} at most")
    if cgroup["pids.max"] is not None:
        parts.append(f"{cgroup['pids.max']} processes at most")
    key = "cpu.weight" if profile["cgroup"] == "v2" else "cpu.shares"
    if cgroup[key] is not None:
        parts.append(f"{key} {cgroup[key]}")
    reason = (
        "capacity less what is reserved" if cgroup["enforced"] else "not enforced: the capacity"
    )
    yield f"  cgroup of all pods: {', '.join(parts)} ({reason})."
