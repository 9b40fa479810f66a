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
    TrialOutput,
    TrialRender,
    TrialTask,
    render_trials,
)
from qoslint.render.parsing import get_resource_id
from qoslint.source.document import LocationQuery, load_yaml
from qoslint.source.loader import YamlError
from qoslint.source.stream import split_documents

_NUMBER = re.compile(r"[0-9]+")


class TrialDocuments:
    """The output of a trial render. Only documents with a sentinel token are parsed."""

    def __init__(self, templates: Mapping[str, str], tokens: Collection[str]) -> None:
        """Store the rendered text by template name and the tokens to search for."""
        self.templates = templates
        self.tokens = tokens
        self._cache: dict[str, list[object]] = {}

    def get_documents(self, name: str) -> Sequence[object]:
        """Return the data of each document of a template that contains a token."""
        if name not in self._cache:
            self._cache[name] = list(self._parse_documents(self.templates.get(name, "")))
        return self._cache[name]

    def _parse_documents(self, text: str) -> Iterator[object]:
        if not find_tokens(text, self.tokens):
            return
        for chunk in split_documents(text):
            if find_tokens(chunk.text, self.tokens):
                with contextlib.suppress(YamlError):
                    yield load_yaml(chunk.text)


def find_tokens(value: object, tokens: Collection[str]) -> set[str]:
    """Return the tokens that occur anywhere in `value`, including inside strings."""
    if isinstance(value, dict):
        return set().union(*(find_tokens(item, tokens) for item in value.values()))
    if isinstance(value, list):
        return set().union(*(find_tokens(item, tokens) for item in value))
    return {item for item in _NUMBER.findall(str(value)) if item in tokens}


def find_tokens_at_field(trial: TrialDocuments, field: LocationQuery) -> set[str]:
    """Return the tokens in the trial's version of a field."""
    for data in trial.get_documents(field.document.source.name):
        if get_resource_id(data) == get_resource_id(field.data):
            return find_tokens(_get_matching_value(field.data, data, field.path), trial.tokens)
    return set()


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
    """The search for the fields of one render, run on a chart copy in `directory`."""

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
        self._unset_candidates = sentinels.find_unset_resource_keys(
            prepared, self._merged, self._candidates
        )
        # No single key controls a collection outside `resources`.
        self._traceable = [
            "resources" in field.path or not isinstance(field_value, dict | list)
            for field, field_value in zip(fields, self._field_values, strict=True)
        ]
        self._hits: list[list[tuple[CandidateKey, tuple[ValueSentinel, ...]]]] = [
            [] for _ in fields
        ]

    def build_screening_trials(self) -> list[TrialRender]:
        """Return trials that change all candidates at once, to narrow down the search."""
        return [self._build_trial(self._candidates), self._build_trial(self._unset_candidates)]

    def run(self, outputs: Sequence[TrialOutput]) -> TrialTask[KeySearchResult]:
        """Try the candidates that pass screening, then the others if fields remain."""
        field_tokens = self._find_field_tokens(
            TrialDocuments(outputs[0], _collect_tokens(self._candidates))
        )
        likely = [
            candidate for candidate in self._candidates if self._is_likely(candidate, field_tokens)
        ]
        unset_tokens = self._find_field_tokens(
            TrialDocuments(outputs[1], _collect_tokens(self._unset_candidates))
        )
        likely += [
            candidate
            for candidate in self._unset_candidates
            if _collect_tokens([candidate]) & unset_tokens
        ]
        yield from self._try_candidates(likely)
        tried = {candidate.key for candidate in likely}
        if any(self._iter_unresolved()):
            yield from self._try_candidates(
                [candidate for candidate in self._candidates if candidate.key not in tried]
            )
        if any(self._iter_unresolved()) and not outputs[1]:
            yield from self._try_candidates(self._unset_candidates)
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

    def _find_field_tokens(self, trial: TrialDocuments) -> set[str]:
        tokens = (
            find_tokens_at_field(trial, field)
            for field, is_traceable in zip(self._fields, self._traceable, strict=True)
            if is_traceable
        )
        return set().union(*tokens)

    def _is_likely(self, candidate: CandidateKey, field_tokens: set[str]) -> bool:
        """Return whether a field contains the candidate's sentinel or has its original value."""
        scalar_values = [
            value for value in self._field_values if not isinstance(value, dict | list)
        ]
        return any(
            sentinel.token in field_tokens
            or (sentinel.original is not None and sentinel.original in scalar_values)
            for sentinel in candidate.sentinels
        )

    def _try_candidates(self, candidates: Sequence[CandidateKey]) -> TrialTask[None]:
        """Render each candidate separately and record the fields that it changes."""
        trials = [self._build_trial([item]) for item in candidates]
        outputs = yield from render_trials(self.budget, self._prepared, trials)
        for candidate, output in zip(candidates, outputs, strict=True):
            trial = TrialDocuments(output, _collect_tokens([candidate]))
            for hits, item, is_traceable in zip(
                self._hits, self._fields, self._traceable, strict=True
            ):
                if not is_traceable:
                    continue
                tokens = find_tokens_at_field(trial, item)
                matched = tuple(
                    sentinel for sentinel in candidate.sentinels if sentinel.token in tokens
                )
                if matched:
                    hits.append((candidate, matched))

    def _guess_by_value(self) -> Iterator[int]:
        """Match unresolved fields to the only key with their value, and yield their indexes."""
        for index, field_value in enumerate(self._field_values):
            matches: list[tuple[CandidateKey, tuple[ValueSentinel, ...]]] = [
                (candidate, (sentinel,))
                for candidate in self._candidates
                for sentinel in candidate.sentinels
                if field_value is not None and sentinel.original == field_value
            ]
            if len(matches) == 1 and not self._hits[index]:
                self._hits[index] = matches
                yield index

    def _iter_unresolved(self) -> Iterator[LocationQuery]:
        """Yield the resource fields for which no key has been found."""
        for field, hits in zip(self._fields, self._hits, strict=True):
            if "resources" in field.path and not hits:
                yield field


def _collect_tokens(candidates: Iterable[CandidateKey]) -> set[str]:
    return {sentinel.token for candidate in candidates for sentinel in candidate.sentinels}


def _rank_hit(
    field_value: object, hit: tuple[CandidateKey, tuple[ValueSentinel, ...]]
) -> tuple[bool, bool, int]:
    """Prefer keys with the field's value, then existing keys, then shorter ones."""
    candidate, values_tried = hit
    has_same_value = any(
        sentinel.original is not None and sentinel.original == field_value
        for sentinel in values_tried
    )
    return (not has_same_value, not candidate.exists, len(candidate.key))
