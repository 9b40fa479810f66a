"""The results of the marked patches of a build, read from its output."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import chain

from qoslint.core.fields import get_str
from qoslint.core.serialization import compute_digest
from qoslint.renderers.errors import RenderError
from qoslint.renderers.kustomize.patching.discarded import OverrideSearch, iter_discarding_keys
from qoslint.renderers.kustomize.patching.dropped import iter_dropped_settings
from qoslint.renderers.kustomize.patching.markers import (
    Marker,
    Patch,
    build_tripwire,
    find_markers,
    remove_markers,
)
from qoslint.renderers.kustomize.patching.nearest import describe_target, explain_miss
from qoslint.renderers.kustomize.patching.writes import build_setting, iter_all_settings
from qoslint.renderers.records import DroppedSettings, PatchResult, PatchSetting
from qoslint.source.document import try_load_yaml
from qoslint.source.embedded import StringReader
from qoslint.source.files.remote import is_mounted

_MAX_TRIPWIRE_BUILDS = 10


def is_reportable(patch: Patch) -> bool:
    """Return whether the patch is reported when its target matches no object."""
    is_editable = patch.owner is None or not is_mounted(patch.owner.source.path)
    return patch.target is not None and patch.has_setting and is_editable


def run_tripwires(
    patches: Mapping[int, Patch], build: Callable[[Sequence[Marker]], object]
) -> dict[int, bool | None]:
    """Return whether each patch selects an object, or None. `build` raises RenderError.

    A build stops at the first tripwire that selects anything, so each of those takes one build.
    """
    remaining = dict(patches)
    verdicts: dict[int, bool | None] = dict.fromkeys(patches)
    for _ in range(min(len(patches), _MAX_TRIPWIRE_BUILDS)):
        try:
            build([build_tripwire(patch, number) for number, patch in remaining.items()])
        except RenderError as error:
            tripped = set(find_markers(error.message))
            if len(tripped) != 1:
                break
            del remaining[min(tripped)]
            verdicts[min(tripped)] = True
        else:
            return verdicts | dict.fromkeys(remaining, False)
    return verdicts


def iter_patch_results(
    patches: Sequence[Patch],
    marked: Sequence[Patch],
    verdicts: Mapping[int, bool | None],
    texts: Sequence[str],
    read_source: Callable[[int], object],
) -> Iterator[PatchResult]:
    """Yield a result for each patch that has a verdict, or that drops or loses a setting.

    `verdicts` and the markers refer to a patch by its index in `marked`. `texts` has the built
    documents with their markers. `read_source` returns the object at an index as it is written, or
    None.
    """
    dropped: dict[int, list[DroppedSettings]] = defaultdict(list)
    overrides, strings = OverrideSearch(), StringReader()
    may_drop = {number for number, patch in enumerate(marked) if patch.replacements}
    for index, text in enumerate(texts if marked else ()):
        applied = {number: marked[number] for number in find_markers(text)}
        if not applied:
            continue
        source, built = read_source(index), try_load_yaml(remove_markers(text))
        overrides.add_object(source, built, applied)
        if not may_drop.isdisjoint(applied):
            for number, item in iter_dropped_settings(source, built, applied, strings):
                dropped[number].append(item)
    has_selector = any(not get_str(marked[number].target, "name") for number in verdicts)
    selected = _index_selected_objects(texts) if has_selector else {}
    unmarked = [patch for patch in patches if patch not in marked]
    for number, patch in enumerate([*marked, *unmarked]):
        discarding = tuple(iter_discarding_keys(patch))
        overridden = overrides.list_overridden(number)
        if not (number in verdicts or number in dropped or discarding or overridden):
            continue
        selects, target = verdicts.get(number, True), patch.target or {}
        yield PatchResult(
            file=patch.owner.source.path if patch.owner else "",
            field=patch.field,
            target=describe_target(target),
            settings=_list_settings(patch, strings),
            digest=compute_digest(patch.text),
            selects=selects,
            advice=explain_miss(target, texts, read_source) if selects is False else "",
            is_shared=get_str(patch.owner and patch.owner.data, "kind")
            not in ("", "Kustomization"),
            dropped=tuple(dropped[number]),
            has_name=bool(get_str(target, "name")),
            selected=tuple(selected.get(number, ())),
            discarding=discarding,
            overridden=overridden,
        )


def _index_selected_objects(texts: Sequence[str]) -> Mapping[int, list[tuple[str, str]]]:
    """Return the kinds and names of the marked objects, by the number of the patch."""
    selected = defaultdict(list)
    for text in texts:
        if numbers := list(find_markers(text)):
            built = try_load_yaml(remove_markers(text))
            for number in numbers:
                selected[number].append(
                    (get_str(built, "kind"), get_str(built, "metadata", "name"))
                )
    return selected


def _list_settings(patch: Patch, strings: StringReader) -> tuple[PatchSetting, ...]:
    found = (iter_all_settings(write, strings) for write in patch.writes)
    return tuple(dict.fromkeys(build_setting(*item) for item in chain.from_iterable(found)))
