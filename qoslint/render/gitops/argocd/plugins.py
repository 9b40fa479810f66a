"""Config management plugins that only wrap `kustomize build`, and so need not run."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping

from qoslint.core.fields import Fields, get_field, get_str, iter_strings
from qoslint.render.gitops.repository import LocalRepository
from qoslint.render.kustomize.documents import parse_valid_documents

_BUILD = re.compile(
    r"(?:(?:/bin/)?(?:ba)?sh -c )?kustomize build"
    r"(?: \.| --enable-(?:helm|exec|alpha-plugins)| --load-restrictor[= ]LoadRestrictionsNone)*"
)


def find_kustomize_plugins(repository: LocalRepository) -> Mapping[str, bool]:
    """Return the names of such plugins, each with whether it lifts the load restriction.

    A definition may be a `plugin.yaml`, a ConfigMap entry or a value of the argo-cd chart.
    """
    commands = defaultdict(set)
    for file in repository.files:
        if file.endswith((".yaml", ".yml")):
            for name, spec in _iter_definitions(repository.read(file) or ""):
                fields = (get_field(spec, "generate", key) for key in ("command", "args"))
                command = " ".join(word.strip() for item in fields for word in iter_strings(item))
                full_name = "-".join(filter(None, (name, get_str(spec, "version"))))
                commands[full_name].add("" if spec.get("init") else command)
    return {
        name: any("--load-restrictor" in command for command in found)
        for name, found in commands.items()
        if name and all(map(_BUILD.fullmatch, found))
    }


def _iter_definitions(text: str, *, is_embedded: bool = False) -> Iterator[tuple[str, Fields]]:
    documents = parse_valid_documents("", text) if "generate:" in text else ()
    pending = [("", document.data) for document in documents]
    visited = set()  # YAML aliases repeat values.
    while pending:
        name, value = pending.pop()
        if id(value) in visited:
            continue
        visited.add(id(value))
        if isinstance(value, str) and not is_embedded:
            yield from _iter_definitions(value, is_embedded=True)
        elif isinstance(value, Mapping):
            if "generate" in value:
                yield name, value
            owner = get_str(value, "metadata", "name")
            pending += [(owner if key == "spec" else str(key), item) for key, item in value.items()]
