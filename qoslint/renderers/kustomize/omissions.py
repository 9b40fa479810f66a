"""Partial builds, without the entries that are missing, need the network or would run a program."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from qoslint.core.fields import as_list, as_mapping, get_field, get_str, iter_mappings, iter_strings
from qoslint.renderers.kustomize.inputs import BuildInputs, Omission, TextReader
from qoslint.renderers.kustomize.kustomization import GENERATED_KINDS, InputRole
from qoslint.renderers.kustomize.origins import iter_source_objects
from qoslint.renderers.parsing import get_resource_id
from qoslint.source.document import parse_valid_documents
from qoslint.source.files.paths import join_path

_LOCAL_CONFIG = {"config.kubernetes.io/local-config": "true"}
"""Kustomize drops objects with this annotation from its output."""


def remove_entries(
    content: Mapping[str, object], omissions: Sequence[Omission]
) -> dict[str, object]:
    """Return a kustomization without the list entries that `omissions` name."""
    fields = {omission.field[:2] for omission in omissions}
    remaining = dict(content)
    for key, value in content.items():
        if isinstance(value, list):
            remaining[key] = [
                item for index, item in enumerate(value) if (key, index) not in fields
            ]
    return remaining


def build_placeholders(inputs: BuildInputs, read: TextReader) -> list[object]:
    """Return empty objects for the patches and generators that modify omitted objects.

    Kustomize fails if they match nothing. The placeholders do not appear in the output.
    """
    known = set()
    for file, role in inputs.files.items():
        if role is InputRole.BASE:
            for source in iter_source_objects(read(file) or ""):
                known.add((source.identity.kind, source.identity.name))
    modified: list[object] = []
    for directory, document in inputs.kustomizations.items():
        content = as_mapping(document.data)
        for text in _iter_untargeted_patches(directory, content, read):
            modified += [patch.data for patch in parse_valid_documents("", text)]
        for key, kind in GENERATED_KINDS.items():
            for generator in iter_mappings(content.get(key)):
                if generator.get("behavior") in ("merge", "replace"):
                    modified.append({"apiVersion": "v1", "kind": kind, "metadata": generator})
                else:
                    known.add((kind, get_str(generator, "name")))
    is_partial = any(not omission.is_secret for omission in inputs.omissions)
    placeholders: list[object] = []
    for obj in modified:
        _, kind, namespace, name = get_resource_id(obj)
        if name and (is_partial or kind == "Secret") and (kind, name) not in known:
            known.add((kind, name))
            metadata = {"name": name, "namespace": namespace, "annotations": _LOCAL_CONFIG}
            placeholders.append(
                {"apiVersion": get_field(obj, "apiVersion"), "kind": kind, "metadata": metadata}
            )
    return placeholders


def _iter_untargeted_patches(
    directory: str, content: Mapping[str, object], read: TextReader
) -> Iterator[str]:
    entries = [*iter_strings(content.get("patchesStrategicMerge"))]
    for patch in as_list(content.get("patches")):
        if get_field(patch, "target") is None:
            yield get_str(patch, "patch")
            entries.append(get_str(patch, "path"))
    for entry in entries:
        yield entry if "\n" in entry else read(join_path(directory, entry)) or ""
