"""The containers that the keys of a release size, so that advice moves no amount to another one.

If no template reads `worker.resources`, the most similar key may be `resources`. But if the release
has a container `worker`, and `resources` sizes the container `web`, the move would give `web` the
worker's amounts.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator

from qoslint.core.fields import get_str
from qoslint.core.span import FieldPath, list_path_prefixes, walk_fields
from qoslint.renderers.helm.charts import ChartTree
from qoslint.renderers.helm.resource_settings import split_words
from qoslint.renderers.helm.sourcemap.sentinel_renders import SentinelRender
from qoslint.renderers.helm.sourcemap.sentinels import find_tokens
from qoslint.renderers.records import RenderedTemplate
from qoslint.source.document import parse_valid_documents

_NAME_OR_IMAGE = re.compile(rb"\b(?:name|image):")


class ContainerIndex:
    """The containers of a release, each as the words in its own name and in its workload's name."""

    def __init__(
        self, templates: Iterable[RenderedTemplate], sentinel_renders: Iterable[SentinelRender]
    ) -> None:
        """Index the output of a release, and the renders of its resource keys."""
        self._words: set[str] = set()
        for words, _ in _iter_containers(template.text for template in templates):
            self._words |= words

        self._by_key: dict[FieldPath, list[set[str]]] = defaultdict(list)
        for sentinel_render in sentinel_renders:
            for words, container in _iter_containers(sentinel_render.templates.values()):
                for token in find_tokens(container) & sentinel_render.sentinels.keys():
                    key = sentinel_render.sentinels[token].key
                    for prefix in list_path_prefixes(key):
                        self._by_key[prefix].append(words)

    def is_misdirected(self, key: FieldPath, destination: FieldPath) -> bool:
        """Return whether `key` names a container, and `destination` sizes a different one."""
        names = self._words.intersection(split_words(key)).difference(split_words(destination))
        return bool(names) and any(names.isdisjoint(words) for words in self._by_key[destination])


def may_have_container(chart: ChartTree, component: str) -> bool:
    """Return whether a name or image in a pod template mentions a component, in any branch."""
    word = component.lower().encode(errors="replace")
    for name, content in chart.files.items():
        if name.startswith("templates/") and b"image:" in content:
            for line in content.lower().splitlines():
                if word in line and _NAME_OR_IMAGE.search(line):
                    return True
    return False


def _iter_containers(texts: Iterable[str]) -> Iterator[tuple[set[str], object]]:
    for text in texts:
        if "containers" not in text:
            continue
        for document in parse_valid_documents("output", text):
            workload = get_str(document.data, "metadata", "name")
            for path, value in walk_fields(document.data):
                if len(path) > 1 and path[-2] in ("containers", "initContainers"):
                    yield set(split_words((workload, get_str(value, "name")))), value
