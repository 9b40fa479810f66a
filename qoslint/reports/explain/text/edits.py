"""Suggested edits, as the fields or Helm values to set."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from operator import itemgetter

from qoslint.cluster.manifests.objects import RESOURCE_LISTS
from qoslint.core.text import join_with_and
from qoslint.k8s.api.pod import CPU
from qoslint.reports.common.documents import QuantitiesJson
from qoslint.reports.common.prose import format_file_line, format_mebibytes
from qoslint.reports.explain.document import PodExplanation
from qoslint.reports.explain.edits import CostJson, EditJson, EditSetJson
from qoslint.reports.explain.text.labels import label_container

_CHOSEN_BY_USER = "<value>"


def has_placeholder(edit_set: EditSetJson) -> bool:
    """Return whether the user must choose one of the values."""
    return any(change["after"] is None for change in edit_set["changes"])


def adds_limit(edit_set: EditSetJson) -> bool:
    """Return whether one of the edits writes a limit."""
    return any("limits" in change["field"].split(".") for change in edit_set["changes"])


def format_edit_set(pod: PodExplanation, edit_set: EditSetJson) -> Iterator[str]:
    """Yield one line per container and file, such as `app: limits.cpu=1 (web.yaml:12)`."""
    groups: dict[tuple[str | None, str | None], list[EditJson]] = {}
    for change in edit_set["changes"]:
        groups.setdefault((change["container"], _get_file(change)), []).append(change)
    presets = set()
    for edit in edit_set["unchanged"]:
        # An amount that no values set is from a preset, which the edit would switch off.
        group = groups.get((edit["container"], _get_file(edit)))
        if group and edit["helmValue"] and not edit["helmValue"]["isSet"]:
            group.append(edit)
            presets.add((edit["container"], _get_file(edit)))
    # One key can size several containers.
    labels: dict[str, list[str]] = {}
    for (container, file), edits in groups.items():
        assignments = _format_resources_value(edits) or ", ".join(map(format_assignment, edits))
        advice = f"{assignments} ({format_source(edits[0])})"
        if (container, file) in presets:
            advice += ". The other amounts repeat the chart's preset, which this replaces."
        labels.setdefault(advice, []).append(label_container(pod, container))
    for advice, containers in labels.items():
        yield f"{join_with_and(containers)}: {advice}"


def _format_resources_value(edits: Sequence[EditJson]) -> str:
    """Format the edits as one YAML mapping, or return "" unless one key holds them all."""
    parents = set()
    sections: dict[str, list[str]] = {section: [] for section in RESOURCE_LISTS}
    for edit in sorted(edits, key=itemgetter("field")):
        section, _, resource = edit["field"].partition(".")
        key, suffix = _get_key(edit), f".{edit['field']}"
        if section not in sections or not key.endswith(suffix):
            return ""
        parents.add(key.removesuffix(suffix))
        sections[section].append(f"{resource}: {edit['after'] or _CHOSEN_BY_USER}")
    if len(parents) > 1:
        return ""
    parts = [f"{section}: {{{', '.join(pairs)}}}" for section, pairs in sections.items() if pairs]
    prefix = "Helm value " if edits[0]["helmValue"] else ""
    return f"{prefix}{parents.pop()}: {{{', '.join(parts)}}}"


def _get_key(edit: EditJson) -> str:
    if edit["helmValue"]:
        return edit["helmValue"]["name"]
    return edit["objectField"] or edit["field"]


def _get_file(edit: EditJson) -> str | None:
    return edit["helmValue"]["file"] if edit["helmValue"] else edit["at"]["file"]


def format_assignment(edit: EditJson, placeholder: str = _CHOSEN_BY_USER) -> str:
    """Format `KEY=VALUE`, with the key of the Helm value or custom resource if there is one."""
    return f"{_get_key(edit)}={edit['after'] or placeholder}"


def format_source(edit: EditJson) -> str:
    """Say where to make an edit."""
    file = _get_file(edit)
    if file == edit["at"]["file"]:
        return format_file_line(edit["at"])
    return file or "Helm values"


def describe_cost(pod: PodExplanation, cost: CostJson | None, verbose: bool) -> Iterator[str]:
    """State how much more the scheduler reserves, if anything."""
    if cost is None or not cost["added"]:
        return
    total = ""
    if verbose and cost["totalAdded"] and (pod["replicas"] or 0) > 1:
        total = f" ({_format_amounts(cost['totalAdded'])} for {pod['replicas']} pods)"
    yield f"  This reserves another {_format_amounts(cost['added'])} per pod{total}."


def _format_amounts(added: QuantitiesJson) -> str:
    return join_with_and(
        f"{value} CPU" if name == CPU else f"{format_mebibytes(value)} of {name}"
        for name, value in added.items()
    )
