"""Search for the values keys that control rendered fields, using trial renders."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path as FilePath
from typing import NamedTuple

from qoslint.core.span import FieldPath, get_at_path
from qoslint.render.helm import values
from qoslint.render.helm.preparation import PreparedChart
from qoslint.render.helm.sourcemap import sentinels
from qoslint.render.helm.sourcemap.sentinels import CandidateKey, ValueSentinel
from qoslint.render.helm.sourcemap.trials import (
    TrialBudget,
    TrialRender,
    TrialTask,
    render_trials,
)
from qoslint.render.parsing import ResourceId, get_resource_id
from qoslint.source.document import LocationQuery, load_yaml
from qoslint.source.loader import YamlError
from qoslint.source.stream import split_documents

_Hit = tuple[CandidateKey, tuple[ValueSentinel, ...]]
"""A candidate, with those of its sentinels that appeared in a field."""

_NUMBER = re.compile(r"[0-9]+")


class TrialDocuments:
    """The output of a trial render, parsed on demand."""

    def __init__(self, templates: Mapping[str, str], tokens: Collection[str]) -> None:
        """Store the rendered text by template name and the tokens to search for."""
        self.templates = templates
        self.tokens = tokens
        self.changed = {name for name, text in templates.items() if _find_tokens(text, tokens)}
        self._cache: dict[str, dict[ResourceId, object]] = {}

    def find_object(self, field: LocationQuery) -> object:
        """Return the trial's version of the object that has the field, or None."""
        name = field.document.source.name
        if name not in self._cache:
            objects = self._cache[name] = {}
            for chunk in split_documents(self.templates.get(name, "")):
                with contextlib.suppress(YamlError):
                    data = load_yaml(chunk.text)
                    objects.setdefault(get_resource_id(data), data)
        return self._cache[name].get(get_resource_id(field.data))

    def is_unchanged(self, field: LocationQuery) -> bool:
        """Return whether the field keeps its value, or is still absent from the same list item."""
        data, path = self.find_object(field), field.path
        item = path[
            : max((end for end, step in enumerate(path, 1) if isinstance(step, int)), default=0)
        ]
        if _get_matching_value(field.data, data, item) is None:
            return False
        return _get_matching_value(field.data, data, path) == get_at_path(field.data, path)


def _find_tokens(value: object, tokens: Collection[str]) -> set[str]:
    """Return the tokens that occur anywhere in `value`, including inside strings."""
    if isinstance(value, dict):
        return set().union(*(_find_tokens(item, tokens) for item in value.values()))
    if isinstance(value, list):
        return set().union(*(_find_tokens(item, tokens) for item in value))
    return {item for item in _NUMBER.findall(str(value)) if item in tokens}


def _find_tokens_at_field(trial: TrialDocuments, field: LocationQuery) -> set[str]:
    """Return the tokens in the trial's version of a field."""
    if field.document.source.name not in trial.changed:
        return set()
    return _find_tokens(
        _get_matching_value(field.data, trial.find_object(field), field.path), trial.tokens
    )


def _get_matching_value(original: object, data: object, path: FieldPath) -> object:
    """Follow a path of `original` in `data`, matching list items by name where possible."""
    for step in path:
        if isinstance(step, int):
            item = original[step] if isinstance(original, list) and step < len(original) else None
            original, data = item, _find_matching_item(item, data, step)
        else:
            original = original.get(step) if isinstance(original, dict) else None
            data = data.get(step) if isinstance(data, dict) else None
    return data


def _find_matching_item(item: object, items: object, index: int) -> object:
    if not isinstance(items, list):
        return None
    if isinstance(item, dict) and item.get("name") is not None:
        matches = (
            other
            for other in items
            if isinstance(other, dict) and other.get("name") == item["name"]
        )
        return next(matches, None)
    return items[index] if index < len(items) else None


class KeySearchResult(NamedTuple):
    """The values keys found for the queried fields."""

    sentinels: tuple[tuple[ValueSentinel, ...], ...]
    """For each field, the sentinels that appeared in it, best match first."""
    guessed: frozenset[int] = frozenset()
    """Indexes of the fields matched by value alone because the budget ran out."""


class KeySearch:
    """The search for the fields of one render, run on the chart in `directory`."""

    def __init__(
        self,
        prepared: PreparedChart,
        fields: Sequence[LocationQuery],
        directory: FilePath,
        budget: TrialBudget,
    ) -> None:
        """Select the candidate keys."""
        self.budget = budget
        self._prepared = prepared
        self._directory = directory
        self._fields = fields
        self._merged = values.coalesce_values(prepared.tree, prepared.values)
        self._field_values = [get_at_path(field.data, field.path) for field in fields]
        paths_and_values = list(
            zip((field.path for field in fields), self._field_values, strict=True)
        )
        self._candidates = sentinels.find_candidate_keys(prepared, self._merged, paths_and_values)
        # No single key controls a collection outside `resources`.
        self._traceable = [
            index
            for index, (path, value) in enumerate(paths_and_values)
            if "resources" in path or not isinstance(value, dict | list)
        ]
        self._hits: list[list[_Hit]] = [[] for _ in fields]

    def run(self) -> TrialTask[KeySearchResult]:
        """Search the known keys, then the unset ones. One render is usually enough."""
        yield from self._search(self._candidates, self._traceable, is_exhaustive=True)
        if unresolved := self._filter_unresolved(self._traceable):
            unset = sentinels.find_unset_resource_keys(
                self._prepared, self._merged, self._candidates
            )
            yield from self._search(unset, unresolved, is_exhaustive=False)
        guessed = frozenset(self._guess_by_value() if self.budget.is_spent else ())
        ordered = (
            sorted(hits, key=partial(_rank_hit, field_value))
            for hits, field_value in zip(self._hits, self._field_values, strict=True)
        )
        return KeySearchResult(
            tuple(
                tuple(sentinel for _, values_tried in hits for sentinel in values_tried)
                for hits in ordered
            ),
            guessed,
        )

    def _build_trial(self, candidates: Iterable[CandidateKey]) -> TrialRender:
        values_tried = (sentinel for candidate in candidates for sentinel in candidate.sentinels)
        return TrialRender(
            self._directory,
            sentinels.apply_sentinels(self._prepared.values, self._merged, values_tried),
        )

    def _search(
        self, candidates: Sequence[CandidateKey], indexes: Sequence[int], *, is_exhaustive: bool
    ) -> TrialTask[None]:
        """Change all candidates at once, then separately for the fields that remain ambiguous."""
        if not candidates or not indexes:
            return
        [output] = yield from render_trials(
            self.budget, self._prepared, [self._build_trial(candidates)]
        )
        trial = TrialDocuments(output, _collect_tokens(candidates))
        ambiguous, likely = [], set()
        for index in indexes:
            field, value = self._fields[index], self._field_values[index]
            hits = _find_hits(candidates, trial, field)
            is_scalar = value is not None and not isinstance(value, dict | list)
            if len(hits) == 1 and (not is_scalar or _has_value(hits[0][1], value)):
                self._hits[index] = hits
            elif not trial.is_unchanged(field):
                ambiguous.append(index)
                likely |= {candidate.key for candidate, _ in hits}
                likely |= {item.key for item in candidates if _has_value(item.sentinels, value)}
        yield from self._try_candidates(
            [item for item in candidates if item.key in likely], ambiguous
        )
        if self._filter_unresolved(ambiguous) and (is_exhaustive or not output):
            others = [item for item in candidates if item.key not in likely]
            yield from self._try_candidates(others, ambiguous)

    def _try_candidates(
        self, candidates: Sequence[CandidateKey], indexes: Sequence[int]
    ) -> TrialTask[None]:
        """Render each candidate separately and record the fields that it changes."""
        trials = [self._build_trial([item]) for item in candidates]
        outputs = yield from render_trials(self.budget, self._prepared, trials)
        for candidate, output in zip(candidates, outputs, strict=True):
            trial = TrialDocuments(output, _collect_tokens([candidate]))
            for index in indexes:
                self._hits[index] += _find_hits([candidate], trial, self._fields[index])

    def _guess_by_value(self) -> Iterator[int]:
        """Match unresolved fields to the only key with their value, and yield their indexes."""
        for index, field_value in enumerate(self._field_values):
            matches: list[_Hit] = [
                (candidate, (sentinel,))
                for candidate in self._candidates
                for sentinel in candidate.sentinels
                if field_value is not None and sentinel.original == field_value
            ]
            if len(matches) == 1 and not self._hits[index]:
                self._hits[index] = matches
                yield index

    def _filter_unresolved(self, indexes: Iterable[int]) -> list[int]:
        """Keep the resource fields for which no key has been found."""
        return [i for i in indexes if "resources" in self._fields[i].path and not self._hits[i]]


def _find_hits(
    candidates: Iterable[CandidateKey], trial: TrialDocuments, field: LocationQuery
) -> list[_Hit]:
    tokens = _find_tokens_at_field(trial, field)
    return [
        (candidate, matched)
        for candidate in (candidates if tokens else ())
        if (matched := tuple(item for item in candidate.sentinels if item.token in tokens))
    ]


def _has_value(replaced: Iterable[ValueSentinel], value: object) -> bool:
    return value is not None and any(sentinel.original == value for sentinel in replaced)


def _collect_tokens(candidates: Iterable[CandidateKey]) -> set[str]:
    return {sentinel.token for candidate in candidates for sentinel in candidate.sentinels}


def _rank_hit(field_value: object, hit: _Hit) -> tuple[bool, bool, int]:
    """Prefer keys with the field's value, then existing keys, then shorter ones."""
    candidate, values_tried = hit
    return (not _has_value(values_tried, field_value), not candidate.exists, len(candidate.key))
