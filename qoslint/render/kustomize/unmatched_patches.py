"""The patches with pod settings whose `target` selects no object.

Kustomize fails if a patch without a `target` matches nothing, but skips one that has a `target`:

    patches:
      - path: memory.yaml
        target: {kind: Deployment, name: wbe}      the Deployment `web` keeps its old limit

A target may name an object as it is written, or as a base has renamed it (api/resmap/reswrangler.go
Select). Only literal groups, kinds and names are compared, so a doubtful patch counts as matched.
A namespace is compared only if no object can have it when the patch is applied.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Collection, Iterable, Iterator
from itertools import islice

from qoslint.core.fields import as_list, get_field, get_str
from qoslint.core.findings import Notice, NoticeKind
from qoslint.core.span import FieldPath, get_at_path
from qoslint.render.kustomize.documents import (
    DOCUMENT_SEPARATOR,
    scan_built_id,
)
from qoslint.render.kustomize.inputs import BuildInputs, TextReader, find_value_line
from qoslint.render.kustomize.kustomization import PATCH_FIELDS, InputRole, strip_affixes
from qoslint.render.kustomize.origins import iter_source_objects
from qoslint.render.kustomize.references import walk_paths
from qoslint.render.parsing import ResourceId, has_setting
from qoslint.render.records import Overlay
from qoslint.source.document import Document, parse_valid_documents
from qoslint.source.paths import join_path
from qoslint.source.remote import is_mounted

_LITERAL = re.compile(r"[\w./-]{1,253}")
_NAMESPACE_PATH = re.compile(r"metadata[./]namespace")
_MAX_NAMES = 100
_SELECTOR_FIELDS = ("group", "kind", "name")


def iter_unmatched_patches(
    overlay: Overlay, inputs: BuildInputs, output: str, read: TextReader
) -> Iterator[Notice]:
    """Yield a notice for each such patch of a build whose text is `output`."""
    # An object that the build lacks may be the target.
    if not all(item.is_secret for item in inputs.omissions):
        return
    patches = list(_iter_targeted_settings(_iter_own_entries(overlay, inputs, read), inputs, read))
    if not patches:
        return
    objects = {scan_built_id(text) for text in output.split(DOCUMENT_SEPARATOR)}
    patches = [(target, notice) for target, notice in patches if not _selects(target, objects)]
    if patches:  # Rarely, so that most builds need not parse their sources again.
        objects |= set(_iter_former_identities(inputs, objects, read))
        yield from (notice for target, notice in patches if not _selects(target, objects))


def _iter_own_entries(
    overlay: Overlay, inputs: BuildInputs, read: TextReader
) -> Iterator[tuple[Document, FieldPath]]:
    """Yield the patch entries that are written for this build.

    Skip patches in components and ApplicationSets, and GitOps patches without a target name.
    These patches serve many builds, and only some builds have the object.
    """
    for document in inputs.kustomizations.values():
        if get_str(document.data, "kind") != "Component" and not is_mounted(document.source.path):
            for key in PATCH_FIELDS:
                for index in range(len(as_list(get_field(document.data, key)))):
                    yield document, (key, index)
    origin = overlay.addition_origins.get("patches")
    if origin is None or "template" in origin.root or is_mounted(origin.file):
        return
    for document in parse_valid_documents(origin.file, read(origin.file) or ""):
        if document.number == origin.number:
            for index, entry in enumerate(as_list(get_at_path(document.data, origin.root))):
                if _LITERAL.fullmatch(get_str(entry, "target", "name")):
                    yield document, (*origin.root, index)


def _iter_targeted_settings(
    entries: Iterable[tuple[Document, FieldPath]], inputs: BuildInputs, read: TextReader
) -> Iterator[tuple[dict[str, str], Notice]]:
    """Yield the literal fields of each target, with the notice to give if it selects nothing."""
    for document, field in entries:
        file, entry = document.source.path, get_at_path(document.data, field)
        fields = {name: get_str(entry, "target", name) for name in _SELECTOR_FIELDS}
        target = {name: text for name, text in fields.items() if _LITERAL.fullmatch(text)}
        if not target:
            continue
        path = get_str(entry, "path")
        text = read(join_path(posixpath.dirname(file), path)) if path else get_str(entry, "patch")
        if text and has_setting(text):
            advice = "Correct its `target`"
            if namespace := _find_absent_namespace(document, field, inputs, read):
                target["namespace"] = namespace
                if namespace == get_str(document.data, "namespace"):
                    advice = "Remove `namespace` from its `target`"
            described = ", ".join(f"{name}: {value}" for name, value in target.items())
            entry_name = f"Kustomization.patches.{'.'.join(target.values())}"
            message = (
                f"A patch with pod settings selects no object ({described}). "
                f'{advice}, or configure `ignoreFields: ["{entry_name}"]`.'
            )
            line = find_value_line(document, (*field, "target"))
            yield (
                target,
                Notice(message, file, line, NoticeKind.UNCHECKED, unknown_field=entry_name),
            )


def _find_absent_namespace(
    document: Document, field: FieldPath, inputs: BuildInputs, read: TextReader
) -> str:
    """Return the namespace of a patch's target if no input can give it to an object, or else "".

    A kustomization applies its own `namespace` after its `patches`, so that one does not count
    (api/internal/target/kusttarget_configplugin.go configureBuiltinTransformers).
    """
    namespace = get_str(get_at_path(document.data, field), "target", "namespace")
    if field[0] != "patches" or inputs.charts or not _LITERAL.fullmatch(namespace):
        return ""
    if namespace == "default":  # This selects the objects without a namespace.
        return ""
    mention = re.compile(rf"namespace\W++{re.escape(namespace)}(?![\w-])")
    for file, role in inputs.files.items():
        is_source = file != document.source.path and role is not InputRole.PATCH
        text = read(file) or ""
        may_rewrite = role is not InputRole.BASE and _NAMESPACE_PATH.search(text)
        if may_rewrite or (is_source and mention.search(text)):
            return ""
    return namespace


def _iter_former_identities(
    inputs: BuildInputs, built: Collection[ResourceId], read: TextReader
) -> Iterator[ResourceId]:
    """Yield the objects as they are written, and with each name that they may have on the way."""
    for file, role in inputs.files.items():
        if role is InputRole.BASE:
            yield from (item.identity for item in iter_source_objects(read(file) or ""))
    kustomizations = [document.data for document in inputs.kustomizations.values()]

    def strip(name: str) -> Iterator[str]:
        return (strip_affixes(name, kustomization) for kustomization in kustomizations)

    for item in built:
        for name in islice(walk_paths([item.name], strip), _MAX_NAMES):
            yield item._replace(name=name)


def _selects(target: dict[str, str], objects: Collection[ResourceId]) -> bool:
    if "namespace" in target:  # Only an absent namespace is kept.
        return False
    return any(all(getattr(item, key) == target[key] for key in target) for item in objects)
