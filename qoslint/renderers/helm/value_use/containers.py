"""The containers that the keys of a release size, so that advice moves no amount to another one.

If no template reads `worker.resources`, the most similar key may be `resources`. But if the release
has a container `worker`, and `resources` sizes the container `web`, the move would give `web` the
worker's amounts. The same holds if the container has another name, but runs `worker.image`.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from qoslint.core.fields import as_mapping, get_field, get_str
from qoslint.core.span import FieldPath, get_at_path, list_path_prefixes, walk_fields
from qoslint.renderers.helm.charts import ChartTree
from qoslint.renderers.helm.resource_settings import split_words
from qoslint.renderers.helm.sourcemap.sentinel_renders import SentinelRender
from qoslint.renderers.helm.sourcemap.sentinels import find_tokens
from qoslint.renderers.parsing import is_setting_path
from qoslint.renderers.records import RenderedTemplate
from qoslint.source.document import parse_valid_documents

_NAME_OR_IMAGE = re.compile(rb"\b(?:name|image):")
_CONTAINER_FIELDS = frozenset({"image", "command", "args", "env", "extraArgs", "extraEnv"})


class Component(NamedTuple):
    """A key in the values that configures a container."""

    key: FieldPath
    image: str
    """The image or its repository, or "" if the values do not state it."""


def find_component(values: object, key: FieldPath, scope: FieldPath) -> Component | None:
    """Return the innermost component that encloses a key of the chart whose values are `scope`."""
    for end in range(len(key) - 1, len(scope), -1):
        fields = as_mapping(get_at_path(values, key[:end]))
        if not _CONTAINER_FIELDS.isdisjoint(fields):
            image = get_str(fields, "image") or get_str(fields, "image", "repository")
            return Component(key[:end], "" if "{{" in image else image)
    return None


class ContainerIndex:
    """The containers of a release, each as the words in its own name and in its workload's name."""

    def __init__(
        self, templates: Iterable[RenderedTemplate], sentinel_renders: Iterable[SentinelRender]
    ) -> None:
        """Index the output of a release, and the renders of its resource keys."""
        self._words: set[str] = set()
        for words, _ in _iter_container_words(template.text for template in templates):
            self._words |= words

        self._by_key: dict[FieldPath, list[set[str]]] = defaultdict(list)
        self._images: dict[FieldPath, set[str]] = defaultdict(set)
        self._fields: dict[FieldPath, set[FieldPath]] = defaultdict(set)
        for sentinel_render in sentinel_renders:
            for words, container in _iter_container_words(sentinel_render.templates.values()):
                for token in find_tokens(container) & sentinel_render.sentinels.keys():
                    key = sentinel_render.sentinels[token].key
                    for prefix in list_path_prefixes(key):
                        self._by_key[prefix].append(words)
                        self._images[prefix].add(get_str(container, "image"))
                self._index_fields(container, sentinel_render)

    def _index_fields(self, container: object, sentinel_render: SentinelRender) -> None:
        for field, value in walk_fields(get_field(container, "resources")):
            if is_setting_path(field):
                for token in find_tokens(value) & sentinel_render.sentinels.keys():
                    sentinel = sentinel_render.sentinels[token]
                    if str(value) == str(sentinel.value):  # A template may append a unit.
                        self._fields[sentinel.key].add(field)

    def is_misdirected(self, key: FieldPath, destination: FieldPath) -> bool:
        """Return whether `key` names a container, and `destination` sizes only different ones."""
        names = self.find_names(key) - _list_words(destination)
        sized = self._by_key[destination]
        return bool(names and sized) and all(names.isdisjoint(words) for words in sized)

    def find_names(self, key: FieldPath) -> set[str]:
        """Return the words of a key that occur in the name of a container or its workload."""
        # The field `image` does not name a container such as image-renderer.
        steps = tuple(step for step in key if step not in _CONTAINER_FIELDS)
        return self._words & _list_words(steps)

    def get_images(self, key: FieldPath) -> set[str]:
        """Return the images of the containers that a key sizes."""
        return self._images[key]

    def get_fields(self, key: FieldPath) -> set[FieldPath]:
        """Return the fields of `resources` that get the value of a key, such as `limits.cpu`."""
        return self._fields[key]


def may_have_container(chart: ChartTree, component: str) -> bool:
    """Return whether a name or image in a pod template mentions a component, in any branch."""
    word = component.lower().encode(errors="replace")
    for name, content in chart.files.items():
        if name.startswith("templates/") and b"image:" in content:
            for line in content.lower().splitlines():
                if word in line and _NAME_OR_IMAGE.search(line):
                    return True
    return False


def _list_words(key: FieldPath) -> set[str]:
    # The key `dashboards` may be for the container `dashboard`.
    return {word.removesuffix("s") for word in split_words(key)}


def _iter_container_words(texts: Iterable[str]) -> Iterator[tuple[set[str], object]]:
    for workload, container in iter_containers(texts):
        yield _list_words((workload, get_str(container, "name"))), container


def iter_containers(texts: Iterable[str]) -> Iterator[tuple[str, object]]:
    """Yield each container in the output of templates, with the name of its workload."""
    for text in texts:
        if "containers" not in text:
            continue
        for document in parse_valid_documents("output", text):
            workload = get_str(document.data, "metadata", "name")
            for path, value in walk_fields(document.data):
                if len(path) > 1 and path[-2] in ("containers", "initContainers"):
                    yield workload, value
