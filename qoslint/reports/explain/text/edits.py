"""Suggested edits, as the fields or Helm values to set."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from operator import itemgetter
from typing import NamedTuple

from qoslint.cluster.admission.wording import format_size
from qoslint.cluster.names import describe_place, get_shown_name, rank_environment
from qoslint.core.grouping import group_by
from qoslint.core.text import join_truncated, join_with_and
from qoslint.k8s.api.pod import CPU
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.reports.common.console import Block, join
from qoslint.reports.common.documents import QuantitiesJson
from qoslint.reports.common.prose import format_file_line
from qoslint.reports.explain.document import PodExplanation
from qoslint.reports.explain.edits import (
    CostJson,
    EditJson,
    EditSetJson,
    SharerJson,
    list_edits_to_make,
)

_CHOSEN_BY_USER = "<value>"
_MAX_SHARERS = 5
_EXAMPLE_SHARERS = 3
_MAX_LINE = 80


class _Place(NamedTuple):
    """Where to write some edits."""

    file: str
    """Empty if the repository has no file for them."""
    part: str
    """The container or object that the keys are relative to, if the line alone does not say."""


def has_placeholder(edit_set: EditSetJson) -> bool:
    """Return whether the user must choose one of the values."""
    return any(change["after"] is None for change in list_edits_to_make(edit_set))


def describe_placeholder(edit_set: EditSetJson) -> str:
    """Say how to find the values that the user must choose."""
    is_shared = edit_set["sharers"] or edit_set["caution"]
    peak = "highest peak of all affected pods" if is_shared else "real peak"
    return f"For {_CHOSEN_BY_USER}, measure the {peak} with `qoslint snapshot`, and add headroom."


def adds_limit(edit_set: EditSetJson) -> bool:
    """Return whether one of the edits writes a limit."""
    return any("limits" in change["field"].split(".") for change in edit_set["changes"])


def format_edit_set(
    pod: PodExplanation, edit_set: EditSetJson, placeholder: str = _CHOSEN_BY_USER
) -> Iterator[Block]:
    """List the keys to set under each file, and say what else the edits change."""
    yield from _format_edits(pod, list_edits_to_make(edit_set), placeholder)
    if edit_set["defaults"]:
        yield "The operator may drop its defaults once you set one value, so set all of these."
    if edit_set["unchanged"]:
        yield "The chart may drop its defaults once you set one value, so set all of these."
    if edit_set["sharers"]:
        yield f"This also changes {_describe_sharers(edit_set['sharers'])}."
    if edit_set["caution"]:
        yield f"Take care, because {edit_set['caution']}."


def _describe_sharers(sharers: Sequence[SharerJson]) -> str:
    """Name the workloads or, if they are many, count them and name some, from production."""
    names = dict.fromkeys(sharer["name"] for sharer in sharers)
    if len(names) <= _MAX_SHARERS:
        return join_with_and(_name_sharers(sharers))
    ordered = sorted(sharers, key=lambda sharer: rank_environment(sharer["cluster"] or ""))
    examples = list(dict.fromkeys(sharer["name"] for sharer in ordered))[:_EXAMPLE_SHARERS]
    named = _name_sharers([sharer for sharer in ordered if sharer["name"] in examples])
    return f"{len(names)} other workloads, such as {join_with_and(named)}"


def _name_sharers(sharers: Sequence[SharerJson]) -> Iterator[str]:
    """Yield phrases such as `Job shop/migrate in dev and prod`."""
    by_places: dict[str, list[str]] = {}
    for name, own in group_by(sharers, lambda sharer: sharer["name"]).items():
        clusters = dict.fromkeys(sharer["cluster"] or "" for sharer in own)
        named = sorted(filter(get_shown_name, clusters), key=rank_environment)
        places = join_truncated(map(describe_place, named))
        by_places.setdefault(places, []).append(name)
    for places, names in by_places.items():
        yield f"{join_with_and(names)} in {places}" if places else join_with_and(names)


def _format_edits(
    pod: PodExplanation, edits: Sequence[EditJson], placeholder: str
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
    overridden = (edit["at"] for edit in edits if edit["patch"] and not edit["at"].get("remote"))
    by_file = group_by(overridden, itemgetter("file"))
    if places := join_with_and(format_file_line(own[0]) for own in by_file.values()):
        yield f"Use a patch, because an edit of {places} could change other pods."
    unreachable = [edit for edit in edits if _needs_patch(edit)]
    if names := dict.fromkeys(edit["container"] or "the pod" for edit in unreachable):
        yield (
            f"No Helm value was found that sets this for {join_with_and(names)}. Patch the "
            "rendered manifest, such as with Kustomize or a post-renderer."
        )


def _is_written(edit: EditJson) -> bool:
    """Return whether the field is on the line of the edit, which then shows its container."""
    is_elsewhere = edit["owner"] or edit["helmValue"] or edit["patch"] or _needs_patch(edit)
    return edit["before"] is not None and not is_elsewhere


def _needs_patch(edit: EditJson) -> bool:
    """Return whether the field is in a remote source, and no known value reaches it."""
    has_place = edit["helmValue"] or edit["owner"] or edit["patch"]
    return edit["at"].get("remote", False) and not has_place


def _find_place(pod: PodExplanation, edit: EditJson) -> _Place:
    file, owner, value = edit["at"]["file"], edit["owner"], edit["helmValue"]
    container = None if edit["objectField"] else edit["container"]
    subject = f"container {container}" if container else f"the {pod['kind']}"
    if patch := edit["patch"]:
        subject = owner["name"] if owner else subject
        subject = "the values of the release" if value else subject
        if patch["line"] is None:
            return _Place("", f"in a new patch in {patch['file']}, for {subject}")
        return _Place("", f"in the patch at {patch['file']}:{patch['line']}, for {subject}")
    if value:
        return _Place(value["file"] or "", "" if value["file"] else "in the values of the release")
    if owner and not owner["found"]:
        return _Place("", f"in {owner['name']}, which is not in the repository")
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


def describe_cost(pod: PodExplanation, cost: CostJson | None, verbose: bool) -> str:
    """Return a sentence on how much more the scheduler reserves, or "" if it is nothing."""
    if cost is None or not cost["added"]:
        return ""
    total = ""
    if verbose and cost["totalAdded"] and (pod["minReplicas"] or 0) > 1:
        total = f", or {_format_amounts(cost['totalAdded'])} for all {pod['minReplicas']} pods"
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
