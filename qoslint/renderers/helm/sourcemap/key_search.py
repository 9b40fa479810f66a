"""Search for the values keys that control rendered fields.

A key controls the fields in which its sentinel appears. Each step is one render for all fields that
are still unresolved, and the first is usually enough:

1. Resource and priority keys, set or not.
2. Keys that have the value of a field. With `.Values.web.cpu | default .Values.global.cpu`, a
   sentinel in the unset `web.cpu` hides the key that the value really comes from.
3. Other unset keys that templates name.
4. Unset resource and priority keys in the items that templates `range` over.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextlib import suppress
from functools import cache

from qoslint.core.fields import as_list, as_mapping
from qoslint.core.results.findings import InheritedAmounts
from qoslint.core.span import FieldPath, get_at_path, walk_fields
from qoslint.renderers.helm.resource_settings import is_priority_key, is_resources_key
from qoslint.renderers.helm.sourcemap import sentinels
from qoslint.renderers.helm.sourcemap.sentinel_renders import LoadedRelease, SentinelRender
from qoslint.renderers.helm.sourcemap.sentinels import ValueSentinel
from qoslint.renderers.helm.sourcemap.trials import TrialTask
from qoslint.renderers.parsing import get_resource_id
from qoslint.source.document import (
    LocationQuery,
    load_yaml_cached,
    parse_if_text,
    parse_valid_documents,
)
from qoslint.source.syntax.loader import YamlError
from qoslint.source.syntax.stream import split_documents

_IDENTITY_FIELDS = ("apiVersion", "kind", "name", "namespace")
"""The fields by which objects and list items are matched, which are located in the template."""


class FieldSearch:
    """A rendered field, and the sentinel that explains it best so far."""

    def __init__(self, query: LocationQuery, loaded: LoadedRelease) -> None:
        """Start without a sentinel."""
        self.query, self._loaded = query, loaded
        self.value = _follow_path(query.data, query.data, query.path)
        self.sentinel: ValueSentinel | None = None
        self.key: FieldPath | None = None
        """The sentinel's key or, if the field is a mapping, the corresponding parent."""
        self.is_guessed = False
        """Whether the key was matched by value alone, because the budget ran out."""
        self.inherited: InheritedAmounts = {}

    @property
    def is_scalar(self) -> bool:
        """Whether the field is set to a single value."""
        return self.value is not None and not isinstance(self.value, dict | list)

    @property
    def is_resource(self) -> bool:
        """Whether the field is a PriorityClass name, a resources mapping or a part of one."""
        path = self.query.path
        return is_priority_key(path) or any(is_resources_key((step,)) for step in path)

    @property
    def is_traceable(self) -> bool:
        """Whether a single key can control the field."""
        path = self.query.path
        if not path or path[-1] in _IDENTITY_FIELDS:
            return False
        return self.is_resource or not isinstance(self.value, dict | list)

    @property
    def has_origin(self) -> bool:
        """Whether the key is set, so that the field's value comes from it."""
        return self.sentinel is not None and self.sentinel.original is not None

    def read_render(self, sentinel_render: SentinelRender, objects: Sequence[object]) -> None:
        """Keep the best sentinel in a render's version of the field, whose text has `objects`."""
        original = self.query.data
        obj = _find_matching_object(original, objects)
        changed = _follow_path(original, obj, self.query.path)
        for token in sentinels.find_tokens(changed) & sentinel_render.sentinels.keys():
            sentinel = sentinel_render.sentinels[token]
            if self.sentinel is None or self._rank(sentinel) < self._rank(self.sentinel):
                self.sentinel, self.key = sentinel, _strip_inner_steps(sentinel.key, changed)
                self.inherited = self._find_inherited(sentinel.key, sentinel_render, obj)

    def _find_inherited(
        self, amount_key: FieldPath, sentinel_render: SentinelRender, obj: object
    ) -> InheritedAmounts:
        """Return the amounts that the container has although their values are empty.

        Many charts use a preset or fallback only while `resources`, or its `limits`, is empty.
        An amount is left out if `obj`, the render with sentinels, still gets it from elsewhere.
        """
        block, merged = amount_key[:-2], self._loaded.merged
        data, path = self.query.data, self.query.path
        owner = path if self.key == block else path[:-2]
        is_empty_amount = path[-2:] == amount_key[-2:] and not get_at_path(merged, amount_key[:-1])
        if not block or not (self.key == block or is_empty_amount):
            return {}
        written = {item.key: item.value for item in sentinel_render.sentinels.values()}
        inherited: dict[str, dict[str, str]] = {}
        for section in ("requests", "limits"):
            if get_at_path(merged, (*block, section)):
                continue
            for name, value in as_mapping(_follow_path(data, data, (*owner, section))).items():
                new = _follow_path(data, obj, (*owner, section, name))
                if value is not None and new in (None, written.get((*block, section, name))):
                    inherited.setdefault(section, {})[name] = str(value)
        return inherited

    def _rank(self, sentinel: ValueSentinel) -> tuple[bool, bool, int, bool, str]:
        """Prefer keys with the field's value, then keys that are set, then shorter ones.

        A third party's default for a resource is not a line to edit, and its key may be private.
        That key competes with the unset keys that work too, and the shortest wins.
        """
        is_set = sentinel.original is not None
        is_editable = is_set and (not self.is_resource or self._loaded.is_written(sentinel.key))
        has_value = is_editable and self.is_scalar and sentinel.original == self.value
        return not has_value, not is_editable, len(sentinel.key), not is_set, sentinel.token


def search_keys(
    loaded: LoadedRelease, queries: Iterable[LocationQuery]
) -> TrialTask[list[FieldSearch]]:
    """Return the finished search for each field."""
    searches = [FieldSearch(query, loaded) for query in queries]
    fields = [field for field in searches if field.is_traceable]
    merged = loaded.merged

    if pending := [field for field in fields if field.is_resource]:
        _read_renders((yield from loaded.render_resource_sentinels()), pending)

    if pending := [field for field in fields if field.is_scalar and not field.has_origin]:
        texts = {str(field.value) for field in pending}
        equal = sentinels.create_sentinels(merged, sentinels.iter_equal_keys(merged, texts), texts)
        _read_renders((yield from loaded.render_sentinels(equal)), pending)
        if loaded.budget.is_spent:
            _guess_by_value(equal, pending)

    if pending := [field for field in fields if field.key is None]:
        names = {str(field.query.path[-1]).lower() for field in pending if not field.is_resource}
        keys = sentinels.iter_scalar_keys(loaded.unset_keys, names)
        _read_renders(
            (yield from loaded.render_sentinels(sentinels.create_sentinels(merged, keys))), pending
        )

    if pending := [field for field in fields if field.key is None and field.is_resource]:
        _read_renders((yield from loaded.render_item_sentinels()), pending)
    return searches


def find_inherited_blocks(
    loaded: LoadedRelease, sentinel_renders: Sequence[SentinelRender]
) -> dict[FieldPath, InheritedAmounts]:
    """Return the amounts at risk in each block of values; none if its containers differ in them."""
    fields: list[FieldSearch] = []
    for template in loaded.release.rendered.templates:
        if not any(template.name in item.templates for item in sentinel_renders):
            continue
        for document in parse_valid_documents(template.file, template.text, template.name):
            paths = (path for path, _ in walk_fields(document.data) if path[-1:] == ("resources",))
            fields += (FieldSearch(LocationQuery(document, path), loaded) for path in paths)
    _read_renders(sentinel_renders, fields)
    blocks: dict[FieldPath, InheritedAmounts] = {}
    for field in fields:
        if field.key and field.inherited:
            is_uniform = blocks.get(field.key, field.inherited) == field.inherited
            blocks[field.key] = field.inherited if is_uniform else {}
    return blocks


def parse_objects(text: str) -> list[object]:
    """Return the valid documents of a rendered template."""
    objects = []
    for chunk in split_documents(text):
        with suppress(YamlError):
            objects.append(load_yaml_cached(chunk.text))
    return objects


def _read_renders(
    sentinel_renders: Iterable[SentinelRender], fields: Sequence[FieldSearch]
) -> None:
    parse = cache(parse_objects)
    for sentinel_render in sentinel_renders:
        for field in fields:
            if text := sentinel_render.templates.get(field.query.document.source.name):
                field.read_render(sentinel_render, parse(text))


def _guess_by_value(candidates: Sequence[ValueSentinel], fields: Iterable[FieldSearch]) -> None:
    for field in fields:
        matches = [sentinel for sentinel in candidates if sentinel.original == field.value]
        if len(matches) == 1 and field.key is None:
            field.sentinel, field.key, field.is_guessed = matches[0], matches[0].key, True


def _strip_inner_steps(key: FieldPath, changed: object) -> FieldPath:
    """Remove the steps that lie inside a field: `limits.cpu`, if the field is `resources`."""
    for end in range(1, len(key)):
        if get_at_path(changed, key[end:]) is not None:
            return key[:end]
    return key


def _follow_path(original: object, data: object, path: FieldPath) -> object:
    """Follow a path of `original` in `data`, which is another render of the same object.

    The path may continue into a string of YAML, such as the `values` of an Application.
    """
    for step in path:
        original = get_at_path(parse_if_text(original), (step,))
        if isinstance(step, int):
            data = _find_matching_item(original, as_list(data), step)
        else:
            data = get_at_path(parse_if_text(data), (step,))
    return data


def _find_matching_object(original: object, objects: Sequence[object]) -> object:
    identity = get_resource_id(original)
    for obj in objects:
        if get_resource_id(obj) == identity:
            return obj
    # A sentinel can end up in the name.
    return objects[0] if len(objects) == 1 else None


def _find_matching_item(original: object, items: Sequence[object], index: int) -> object:
    """Match a list item by name, because a sentinel can add or remove other items."""
    name = get_at_path(original, ("name",))
    in_place = get_at_path(items, (index,))
    if name is None or sentinels.find_tokens(get_at_path(in_place, ("name",))):
        return in_place
    return next((item for item in items if get_at_path(item, ("name",)) == name), None)
