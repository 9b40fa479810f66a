"""Matching of built objects to the documents of their source files.

Kustomize records the file that an object comes from, but not the document. Names are not enough to
find it: if a file defines `web` and `web-db`, the built `prod-web-db` contains both. The prefix
`prod-` alone explains both built objects, and `prod-` with the suffix `-db` only one, so it wins.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from qoslint.core.grouping import group_by
from qoslint.core.span import FieldPath
from qoslint.renderers.kustomize.documents import scan_source_id
from qoslint.renderers.parsing import ResourceId, get_resource_id
from qoslint.renderers.records import DocumentOrigin
from qoslint.source.document import parse_valid_documents
from qoslint.source.syntax.stream import CRD_KIND, split_documents

_SAMPLE_SIZE = 100
_MAX_COMPARED = 1000
_SCAN_THRESHOLD = 10_000
"""Longer documents (in characters) are scanned for their ID instead of being parsed."""


class SourceObject(NamedTuple):
    """An object in a source file, with its document index and its path in that document."""

    identity: ResourceId
    number: int
    root: FieldPath


class NameAffixes(NamedTuple):
    """The prefix and suffix that a build adds to a name."""

    prefix: str
    suffix: str


def iter_source_objects(content: str) -> Iterator[SourceObject]:
    """Yield the objects of a file, replacing each List with its items."""
    for number, chunk in enumerate(split_documents(content)):
        # `parse_valid_documents` would skip a CRD.
        is_scanned = len(chunk.text) > _SCAN_THRESHOLD or CRD_KIND in chunk.text
        scanned_id = scan_source_id(chunk.text) if is_scanned else None
        if scanned_id is not None:
            yield SourceObject(scanned_id, number, ())
            continue
        for document in parse_valid_documents("", chunk.text):
            for root, data in _flatten_lists((), document.data):
                yield SourceObject(get_resource_id(data), number, root)


def _flatten_lists(root: FieldPath, data: object) -> Iterator[tuple[FieldPath, object]]:
    """Expand Lists as Kustomize does (api/resource/factory.go inlineAnyEmbeddedLists)."""
    if isinstance(data, dict) and str(data.get("kind", "")).endswith("List"):
        items = data.get("items")
        if isinstance(items, list):
            for number, item in enumerate(items):
                yield from _flatten_lists((*root, "items", number), item)
            return
    yield root, data


def match_origins(
    files: Sequence[str],
    built: Sequence[ResourceId],
    objects_by_file: Mapping[str, Sequence[SourceObject]],
) -> tuple[DocumentOrigin, ...]:
    """Return the source document of each built object, whose file is given in `files`.

    Overlays change names and namespaces, so the prefix and suffix that match the most objects of a
    file are tried first. Indistinguishable objects are matched in order. The origin of an unmatched
    object has no `number`.
    """
    by_file = group_by(range(len(files)), lambda index: files[index])
    origins: dict[int, DocumentOrigin] = {}
    for file, indexes in by_file.items():
        objects = [built[index] for index in indexes]
        matches = _match_objects(objects, objects_by_file.get(file, ()))
        for index, match in zip(indexes, matches, strict=True):
            if match is None:
                origins[index] = DocumentOrigin(file)
            else:
                origins[index] = DocumentOrigin(file, match.number, match.root)
    return tuple(origins[index] for index in range(len(files)))


def match_identities(
    built: Mapping[int, ResourceId], sources: Sequence[ResourceId]
) -> dict[int, int]:
    """Map the key of each built object to the index of its source, if the object has one."""
    candidates = [SourceObject(identity, index, ()) for index, identity in enumerate(sources)]
    matches = _match_objects(list(built.values()), candidates)
    return {key: match.number for key, match in zip(built, matches, strict=True) if match}


def _match_objects(
    built: Sequence[ResourceId], candidates: Sequence[SourceObject]
) -> list[SourceObject | None]:
    """Return, for each built object, the candidate that it comes from, or None."""
    by_name: defaultdict[tuple[str, str, str], list[SourceObject]] = defaultdict(list)
    for candidate in candidates:
        identity = candidate.identity
        by_name[identity.group, identity.kind, identity.name].append(candidate)
    match_counts: Counter[SourceObject] = Counter()
    matches = []
    ranked_affixes = _rank_affixes(built, candidates)
    for built_id in built:
        best = _match_by_name(built_id, ranked_affixes, by_name, match_counts)
        if best is not None:
            match_counts[best] += 1
        matches.append(best)
    # Only now is it known which candidates are left for the objects that a patch has renamed.
    for index, built_id in enumerate(built):
        if matches[index] is None and (best := _match_by_kind(built_id, candidates, match_counts)):
            match_counts[best] += 1
            matches[index] = best
    return matches


def _rank_affixes(
    built: Sequence[ResourceId], candidates: Sequence[SourceObject]
) -> list[NameAffixes]:
    """Sort affixes by the number of objects they match, then by length."""
    compared = candidates[:_MAX_COMPARED]
    count: Counter[NameAffixes] = Counter()
    for built_id in built[:_SAMPLE_SIZE]:
        affixes: set[NameAffixes] = set()
        for candidate in compared:
            affixes.update(_find_affixes(built_id, candidate.identity))
        count.update(affixes)
    return sorted(count, key=lambda affix: (-count[affix], len(affix.prefix + affix.suffix), affix))


def _match_by_name(
    built: ResourceId,
    ranked_affixes: Sequence[NameAffixes],
    by_name: Mapping[tuple[str, str, str], Sequence[SourceObject]],
    match_counts: Counter[SourceObject],
) -> SourceObject | None:
    for affix in ranked_affixes:
        if not (built.name.startswith(affix.prefix) and built.name.endswith(affix.suffix)):
            continue
        name = built.name[len(affix.prefix) : len(built.name) - len(affix.suffix)]
        same_name = by_name.get((built.group, built.kind, name), ())
        if same_name:
            same_namespace = [
                candidate
                for candidate in same_name
                if candidate.identity.namespace == built.namespace
            ]
            return min(same_namespace or same_name, key=lambda candidate: match_counts[candidate])
    return None


def _match_by_kind(
    built: ResourceId, candidates: Sequence[SourceObject], match_counts: Counter[SourceObject]
) -> SourceObject | None:
    """Match a renamed object to the only, or only unmatched, object of its kind."""
    same_kind = [candidate for candidate in candidates if candidate.identity.kind == built.kind]
    if len(same_kind) == 1:
        return same_kind[0]
    unmatched = [candidate for candidate in same_kind if match_counts[candidate] == 0]
    return unmatched[0] if len(unmatched) == 1 else None


def _find_affixes(built: ResourceId, source: ResourceId) -> list[NameAffixes]:
    """Return the possible affixes: `db-db` is `db` with either a prefix or a suffix."""
    if not source.name or (built.group, built.kind) != (source.group, source.kind):
        return []
    splits = built.name.partition(source.name), built.name.rpartition(source.name)
    return [NameAffixes(prefix, suffix) for prefix, stem, suffix in splits if stem]
