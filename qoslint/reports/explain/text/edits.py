"""Suggested edits, as the fields or Helm values to set."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import PurePosixPath
from typing import NamedTuple

from qoslint.cluster.admission.wording import format_size
from qoslint.core.grouping import group_by
from qoslint.core.text import join_truncated, join_with_and
from qoslint.k8s.api.pod import CPU
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.reports.common.console import Block, join
from qoslint.reports.common.documents import QuantitiesJson
from qoslint.reports.common.prose import format_file_line
from qoslint.reports.explain.document import PodExplanation
from qoslint.reports.explain.edits import CostJson, EditJson, EditSetJson

_CHOSEN_BY_USER = "<value>"
PLACEHOLDER_ADVICE = (
    f"For {_CHOSEN_BY_USER}, measure the real peak with `qoslint snapshot`, and add headroom."
)
_MAX_LINE = 80


class _Place(NamedTuple):
    """Where to write some edits."""

    file: str
    """Empty if the repository has no file for them."""
    part: str
    """The container or object that the keys are relative to, if the line alone does not say."""


def has_placeholder(edit_set: EditSetJson) -> bool:
    """Return whether the user must choose one of the values."""
    return any(change["after"] is None for change in edit_set["changes"])


def adds_limit(edit_set: EditSetJson) -> bool:
    """Return whether one of the edits writes a limit."""
    return any("limits" in change["field"].split(".") for change in edit_set["changes"])


def format_edit_set(pod: PodExplanation, edit_set: EditSetJson) -> Iterator[Block]:
    """List the keys to set under each file, and explain those that need more than an edit."""
    edits = list(edit_set["changes"])
    changed = {(edit["container"], _get_file(edit)) for edit in edits}
    presets = []
    for edit in edit_set["unchanged"]:
        # An amount that no values set is from a preset, which the edit would switch off.
        is_preset = edit["helmValue"] and not edit["helmValue"]["isSet"]
        if is_preset and (edit["container"], _get_file(edit)) in changed:
            presets.append(edit)
    yield from format_edits(pod, [*edits, *presets, *edit_set["defaults"]])
    if edit_set["defaults"]:
        yield "This may replace the operator's defaults, so it also repeats the other defaults."
    if presets:
        yield "This may replace the chart's preset or defaults, so it repeats their other values."


def format_edits(
    pod: PodExplanation, edits: Sequence[EditJson], placeholder: str = _CHOSEN_BY_USER
) -> Iterator[Block]:
    """Yield lines such as `web.yaml:12  resources.limits.cpu: 1`, or a file and then its keys."""
    for place, group in group_by(edits, lambda edit: _find_place(pod, edit)).items():
        # One key can size several containers.
        lines = list(dict.fromkeys(_format_assignment(edit, placeholder) for edit in group))
        source = place.file
        if source == group[0]["at"]["file"]:
            source = format_file_line(group[0]["at"])
        single = f"  {source}  {lines[0]}"
        is_line_enough = not place.part or (len(edits) == 1 and _is_written(group[0]))
        if source and len(lines) == 1 and is_line_enough and len(single) <= _MAX_LINE:
            yield join(single, wrap=False)
            continue
        title = f"{source}, {place.part}" if source and place.part else source or place.part
        yield f"  {title}"
        yield from (join(f"    {line}", wrap=False) for line in lines)
    yield from dict.fromkeys(_describe_shared_files(pod, edits))
    unreachable = [edit for edit in edits if _needs_patch(edit)]
    if names := dict.fromkeys(edit["container"] or "the pod" for edit in unreachable):
        yield (
            f"No Helm value was found that sets this for {join_with_and(names)}. Patch the "
            "rendered manifest, such as with Kustomize or a post-renderer."
        )


def _describe_shared_files(pod: PodExplanation, edits: Sequence[EditJson]) -> Iterator[str]:
    shared = pod["overlay"]["sharedFiles"] if pod["overlay"] else {}
    for edit in edits:
        file = edit["at"]["file"]
        if file in shared:
            effect = f"An edit of {file} also changes {join_truncated(shared[file])}"
            yield f"{effect}, so use a patch." if _is_in_shared_base(pod, edit) else f"{effect}."


def _is_in_shared_base(pod: PodExplanation, edit: EditJson) -> bool:
    """Return whether the overlay of a pod gets a field from a file that other overlays read."""
    overlay, file = pod["overlay"], edit["at"]["file"]
    if overlay is None or file not in overlay["sharedFiles"] or edit["helmValue"]:
        return False
    return not PurePosixPath(file).is_relative_to(overlay["directory"])


def _is_written(edit: EditJson) -> bool:
    """Return whether the field is on the line of the edit, which then shows its container."""
    is_elsewhere = edit["owner"] or edit["helmValue"] or _needs_patch(edit)
    return edit["before"] is not None and not is_elsewhere


def _needs_patch(edit: EditJson) -> bool:
    """Return whether the field is in a remote source, and no known value reaches it."""
    is_in_other_object = edit["owner"] is not None
    return edit["at"].get("remote", False) and not (edit["helmValue"] or is_in_other_object)


def _find_place(pod: PodExplanation, edit: EditJson) -> _Place:
    if value := edit["helmValue"]:
        return _Place(value["file"] or "", "" if value["file"] else "in the values of the release")
    file, owner = edit["at"]["file"], edit["owner"]
    if owner and not owner["found"]:
        return _Place("", f"in {owner['name']}, which is not in the repository")
    container = None if edit["objectField"] else edit["container"]
    subject = f"container {container}" if container else f"the {pod['kind']}"
    if pod["overlay"] and _is_in_shared_base(pod, edit):
        subject = owner["name"] if owner else subject
        return _Place("", f"in a patch in {pod['overlay']['directory']}, for {subject}")
    if owner:
        return _Place(file, f"in {owner['name']}")
    if _needs_patch(edit):
        return _Place("", f"in a patch for {subject}")
    has_several = pod["authored"] is not None and len(pod["authored"]["containers"]) > 1
    return _Place(file, f"in container {container}" if container and has_several else "")


def _format_assignment(edit: EditJson, placeholder: str) -> str:
    key = edit["objectField"] or edit["field"]
    if edit["helmValue"]:
        key = edit["helmValue"]["name"]
    elif edit["container"] and not edit["objectField"]:
        key = f"resources.{key}"
    value = edit["after"] or placeholder
    if key.startswith("--"):
        return f"{key}={value}"
    # Some operators declare a quantity as a string, and reject a number.
    is_number = value.replace(".", "", 1).isdecimal()
    return f'{key}: "{value}"' if is_number and edit["objectField"] else f"{key}: {value}"


def _get_file(edit: EditJson) -> str | None:
    return edit["helmValue"]["file"] if edit["helmValue"] else edit["at"]["file"]


def describe_cost(pod: PodExplanation, cost: CostJson | None, verbose: bool) -> str:
    """Return a sentence on how much more the scheduler reserves, or "" if it is nothing."""
    if cost is None or not cost["added"]:
        return ""
    total = ""
    if verbose and cost["totalAdded"] and (pod["replicas"] or 0) > 1:
        total = f", or {_format_amounts(cost['totalAdded'])} for all {pod['replicas']} pods"
    return f"This reserves {_format_amounts(cost['added'])} more for each pod{total}."


def _format_amounts(added: QuantitiesJson) -> str:
    parts = []
    for name, value in added.items():
        if name == CPU:
            parts.append(f"{value} of CPU")
        else:
            size = format_size(value) if parse_quantity(value).nanos > 0 else value
            parts.append(f"{size} of {name}" if len(added) > 1 else size)
    return join_with_and(parts)
