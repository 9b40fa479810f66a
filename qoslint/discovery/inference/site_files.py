"""The environments that are named like shared values.

`values-base.yaml` is usually a layer below the file of each environment. But here `base` is a site:

    values-base.yaml      values-summit.yaml
    name: base            name: summit
    host: base.example    host: summit.example

It states its name where the others state theirs, and they repeat most of its keys.
"""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import TypeAlias

from qoslint.core.fields import Fields, as_mapping
from qoslint.core.span import FieldPath, omit_fields, walk_fields
from qoslint.discovery.inference.values_names import SITE_NAMES, ValuesFile, read_stem, remove_word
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
        site = replace(file, variant=name, scope="")
        siblings = [item for item in files if item.variant and item.is_certain]
        siblings = list(filter(file.is_layer_of, siblings))
        key = "site", name, file.path, *(f"{item.variant}: {item.path}" for item in siblings)
        yield site if recorder.get_row(key, partial(_is_site, site, siblings, read)) else file


def edits_only_evidence(old_text: str, new_text: str) -> bool:
    """Return whether an edit only adds or removes top-level keys, or edits a site's name."""
    old, new = _load_values(old_text), _load_values(new_text)
    paths: set[FieldPath] = {(key,) for key in old.keys() ^ new.keys()}
    for name in SITE_NAMES:
        paths |= _find_naming_paths(old, name) | _find_naming_paths(new, name)
    return omit_fields(old, paths) == omit_fields(new, paths)


def _is_site(site: ValuesFile, siblings: Sequence[ValuesFile], read: _Reader) -> bool:
    own = _load_values(read(site.path))
    naming_paths = _find_naming_paths(own, site.variant)
    if not naming_paths:
        return False
    are_alike = []
    for sibling in siblings:
        values = _load_values(read(sibling.path))
        is_named = not naming_paths.isdisjoint(_find_naming_paths(values, sibling.variant))
        are_alike.append(is_named and _is_majority([_repeats(values, own, key) for key in own]))
    return _is_majority(are_alike)


def _load_values(text: str | None) -> Fields:
    try:
        return as_mapping(load_yaml_cached(text or ""))
    except YamlError:
        return {}


def _find_naming_paths(values: Fields, name: str) -> set[FieldPath]:
    return {path for path, value in walk_fields(values) if value == name}


def _repeats(values: Fields, original: Fields, key: str) -> bool:
    """Return whether values have a top-level key of the original, and most of what is below it."""
    if key not in values:
        return False
    paths = {path for path, _ in walk_fields(values[key])}
    are_repeated = []
    for path, value in walk_fields(original[key]):
        # Each site has its own lists, and switches its own applications on.
        is_in_list = any(isinstance(step, int) for step in path)
        if not (is_in_list or isinstance(value, dict | bool)):
            are_repeated.append(path in paths)
    return not are_repeated or _is_majority(are_repeated)


def _is_majority(answers: Sequence[bool]) -> bool:
    return sum(answers) > len(answers) / 2
