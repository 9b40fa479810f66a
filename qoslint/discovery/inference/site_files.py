"""The environments that are named like shared values.

`values-base.yaml` is usually a layer below the file of each environment. But here `base` is a site:

    values-base.yaml      values-summit.yaml
    name: base            name: summit
    host: base.example    host: summit.example

It states its name where the others state theirs, and they repeat most of its other keys, and all
its requests and limits.
"""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import TypeAlias

from qoslint.core.fields import Fields, as_mapping
from qoslint.core.span import FieldPath, walk_fields
from qoslint.discovery.inference.values_names import SITE_NAMES, ValuesFile, read_stem, remove_word
from qoslint.renderers.parsing import is_setting_path
from qoslint.source.document import load_yaml_cached
from qoslint.source.files.recorder import Recorder
from qoslint.source.syntax.loader import YamlError

_Reader: TypeAlias = Callable[[str], str | None]


def name_sites(
    files: Sequence[ValuesFile], read: _Reader, recorder: Recorder
) -> Iterator[ValuesFile]:
    """Yield the values files of one chart, with a variant for each that only looks shared."""
    for file in files:
        name = read_stem(remove_word(posixpath.basename(file.path), posixpath.basename(file.chart)))
        if name not in SITE_NAMES or not file.is_certain:
            yield file
            continue
        siblings = [item for item in files if item.variant and item.is_certain]
        siblings = list(filter(file.is_layer_of, siblings))
        key = "site", name, file.path, *(f"{item.variant}: {item.path}" for item in siblings)
        name_keys = recorder.get_row(key, partial(_find_name_keys, file.path, name, siblings, read))
        yield replace(file, variant=name, scope="", name_keys=name_keys) if name_keys else file


def _find_name_keys(
    file: str, name: str, siblings: Sequence[ValuesFile], read: _Reader
) -> tuple[str, ...]:
    """Return the keys under which a site and its siblings state their names; none for a layer."""
    own = _load_values(read(file))
    naming_paths = _find_naming_paths(own, name)
    if not naming_paths:
        return ()
    are_alike, keys = [], set[str]()
    for sibling in siblings:
        values = _load_values(read(sibling.path))
        common = naming_paths & _find_naming_paths(values, sibling.variant)
        keys.update(map(_format_set_key, common))
        are_alike.append(bool(common) and _repeats(values, own, common))
    return tuple(sorted(keys)) if _is_majority(are_alike) else ()


def _format_set_key(path: FieldPath) -> str:
    """Return a path as `helm --set` takes it."""
    key = ""
    for step in path:
        key += f"[{step}]" if isinstance(step, int) else "." + str(step).replace(".", r"\.")
    return key.removeprefix(".")


def _load_values(text: str | None) -> Fields:
    try:
        return as_mapping(load_yaml_cached(text or ""))
    except YamlError:
        return {}


def _find_naming_paths(values: Fields, name: str) -> set[FieldPath]:
    return {path for path, value in walk_fields(values) if value == name}


def _repeats(values: Fields, original: Fields, naming_paths: set[FieldPath]) -> bool:
    """Return whether values have all settings of the original, and most of its other keys."""
    paths = {path for path, _ in walk_fields(values)}
    below: dict[str | int, list[bool]] = {}
    for path, value in walk_fields(original):
        if is_setting_path(path) and path not in paths:
            return False
        if path in naming_paths or isinstance(value, dict):
            continue
        answers = below.setdefault(path[0], [])
        # Each site has its own lists, and switches its own applications on.
        if not (isinstance(value, bool) or any(isinstance(step, int) for step in path)):
            answers.append(path in paths)
    are_repeated = [_is_majority(answers or [key in values]) for key, answers in below.items()]
    return not below or _is_majority(are_repeated)


def _is_majority(answers: Sequence[bool]) -> bool:
    return sum(answers) > len(answers) / 2
