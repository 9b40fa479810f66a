"""New Kustomize patches, for an amount whose line others use too, or that cannot be edited.

A patch has only the amounts that change, so that later edits of the base still reach the overlay:

    patches:
      - target: {kind: Deployment, name: web}
        patch: |-
          ...
                containers:
                  - name: app
                    resources: {requests: {memory: 352Mi}}

Kustomize knows no merge keys for the lists of a custom resource. An item of such a list, or an init
container, gets a JSON patch instead, whose `test` operations fail the build if the base no longer
fits.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from typing import TypeAlias

from qoslint.cluster.manifests.objects import RESOURCE_LISTS
from qoslint.core.fields import as_list, as_mapping, get_str
from qoslint.core.grouping import group_by
from qoslint.core.schema import Json
from qoslint.core.span import FieldPath, format_field_path, get_at_path, walk_fields
from qoslint.fixing.project_sizes import ProjectSizes
from qoslint.fixing.resizing.selectors import NewPatch, Selector, SelectorTrial
from qoslint.renderers.kustomize.kustomization import (
    PATCH_FIELDS,
    choose_kustomization_file,
    merge_additions,
    strip_affixes,
)
from qoslint.renderers.kustomize.spelling import spell_field
from qoslint.renderers.parsing import get_resource_id
from qoslint.renderers.records import Overlay
from qoslint.renderers.target import RenderTarget
from qoslint.rendering.field_sources import FieldSources, get_document_target
from qoslint.rendering.patches import format_pointer, has_merge_keys
from qoslint.source.document import Document, LocationQuery, try_load_yaml
from qoslint.source.edit.changes import UnsafeEditError
from qoslint.source.edit.fields import NewItem, SourceField, SourceFiles
from qoslint.source.edit.splices import TextBlock, format_block, format_items
from qoslint.source.files.remote import is_mounted

ORDER_COMMENT = "# An entry with only a name keeps the order. Remove it if the base removes it."


@dataclass(frozen=True)
class PatchField:
    """A field of a built object, to be set by a new patch in `file`."""

    file: str
    document: Document
    path: FieldPath
    deployer: tuple[int, FieldPath] | None = None
    """If the patch goes into a GitOps object, its index in `file` and the path of its patches."""


Destination: TypeAlias = SourceField | PatchField
"""Where an amount is written."""

_CountBlocks: TypeAlias = Callable[[Mapping[LocationQuery, SourceField]], dict[LocationQuery, int]]


class PatchWriter:
    """The new patches for one state of the project."""

    def __init__(
        self,
        project: ProjectSizes,
        files: SourceFiles,
        explain_uneditable: Callable[[str], str],
    ) -> None:
        """Write only to the files for which `explain_uneditable` gives no reason."""
        self._files = files
        self._explain_uneditable = explain_uneditable
        self._unseen = project.unseen
        self._selectors: dict[Document, Selector] = {}
        self._is_shared = cache(lambda file, built: project.is_shared(file, _get_overlay(built)))

    def propose(self, built: LocationQuery, sources: Iterable[SourceField]) -> PatchField | None:
        """Return the field in a new patch, unless an edit of one of its sources is as narrow."""
        best = next((item for item in sources if not self._explain_uneditable(item.file)), None)
        if best and self._belongs_to_overlay(best, built):
            return None
        return self._create_field(built, best)

    def replace_shared(
        self,
        fields: Mapping[LocationQuery, SourceField],
        sources: FieldSources,
        lowered: Container[LocationQuery],
        count_blocks: _CountBlocks,
    ) -> dict[LocationQuery, Destination]:
        """Return a narrower place for each field that other containers of its overlay use too.

        That is the object's own patch if an edit there has an effect, and otherwise a new patch.
        The `lowered` fields also leave a base that production may use without an overlay.
        """

        def is_in_stage_base(built: LocationQuery, field: SourceField) -> bool:
            return built in lowered and field.file in self._unseen.stage_bases

        counts = count_blocks(fields)
        shared = [
            built
            for built, field in fields.items()
            if counts[built] > 1 or is_in_stage_base(built, field)
        ]
        own = {}
        for built in shared:
            for field in sources.list_own_patches(built):  # The last one takes precedence.
                if self._belongs_to_overlay(field, built) and not is_in_stage_base(built, field):
                    own[built] = field
        counts = count_blocks(own)
        return {
            built: own[built]
            if counts.get(built) == 1
            else self._create_field(built, fields[built])
            for built in shared
        }

    def has_replacements(self, overlay: RenderTarget) -> bool:
        """Return whether an overlay copies fields after its patches, which widens their reach."""
        file = choose_kustomization_file(overlay.directory, self._files.read_text)
        keys = as_mapping(self._files.get_value(self._files.find_document(file)))
        return "replacements" in map(spell_field, keys)

    def _belongs_to_overlay(self, field: SourceField, built: LocationQuery) -> bool:
        """Return whether a field can be edited safely, and no other overlay reads it."""
        if self._explain_uneditable(field.file) or self._is_shared(field.file, built.document):
            return False
        return not self._is_fragile(field)

    def _create_field(self, built: LocationQuery, source: SourceField | None) -> PatchField:
        """Return the field in a new patch that overrides `source`."""
        document = built.document
        assert isinstance(document, Document), "only a valid document has fields"
        target = _get_overlay(document)
        assert isinstance(target.spec, Overlay), "only an overlay has patches"
        # Flux and Argo CD apply their own patches after those of the kustomization.
        origin = target.spec.addition_origins.get("patches")
        if origin and source and source.path and source.file == target.declared_at.file:
            root = self._files.find_document(*target.declared_at)
            if root.start <= source.start < root.end:
                index = self._files.list_documents(root.file).index(root)
                return PatchField(root.file, document, built.path, (index, origin.root))
        file = choose_kustomization_file(target.directory, self._files.read_text)
        return PatchField(file, document, built.path)

    def find_obstacles(self, fields: Iterable[PatchField]) -> dict[Document, str]:
        """Return why each object cannot get a patch, or "". This builds each overlay once."""
        obstacles, patches = {}, []
        for file, document in dict.fromkeys((item.file, item.document) for item in fields):
            obstacles[document] = self._explain_unwritable(file, document)
            if not obstacles[document]:
                patches.append(draft_patch(document, {}, self._files))
        trial = SelectorTrial(patches)
        for patch in patches:
            if selector := trial.find_selector(patch):
                self._selectors[patch.document] = selector
            else:
                kind = get_resource_id(patch.document.data).kind
                obstacles[patch.document] = f"no patch selects only this {kind} by its name"
        return obstacles

    def write_values(self, values: Mapping[Destination, str]) -> dict[str, str]:
        """Return the edited texts by file, with one more patch for each object that needs one.

        Raises:
            UnsafeEditError: A field or a list of patches cannot be edited.
        """
        in_files = {key: text for key, text in values.items() if isinstance(key, SourceField)}
        in_patches = {key: text for key, text in values.items() if isinstance(key, PatchField)}
        return self._add_patches(self._files.set_values(in_files), in_patches)

    def _add_patches(
        self, texts: Mapping[str, str], values: Mapping[PatchField, str]
    ) -> dict[str, str]:
        files = SourceFiles(
            lambda file: _add_final_newline(texts.get(file) or self._files.read_text(file))
        )
        entries = {}
        by_object = group_by(values, lambda field: (field.file, field.document, field.deployer))
        for number, ((file, document, deployer), fields) in enumerate(by_object.items()):
            selector = self._selectors[document]
            lines = format_patch(document, {item.path: values[item] for item in fields}, selector)
            entry: dict[FieldPath, str] = {
                ("target", key): value for key, value in selector.to_fields().items()
            }
            entry["patch",] = TextBlock("\n".join(lines))
            if deployer:
                index, patches = deployer
                root = files.list_documents(file)[index]
            else:
                root = files.find_document(file)
                keys = {spell_field(key): key for key in as_mapping(files.get_value(root))}
                patches = (keys.get("patches", "patches"),)
            item = *patches, NewItem((), number)
            for path, value in entry.items():
                if (field := files.descend(root, (*item, *path))) is None:
                    raise UnsafeEditError
                entries[field] = value
        return {**texts, **files.set_values(entries)}

    def _explain_unwritable(self, file: str, document: Document) -> str:
        if is_mounted(file):
            return "its overlay is in another repository"
        if not self._files.read_text(file):
            return f"there is no {file} to add a patch to"
        if self._is_shared(file, document):
            return f"a patch in {file} would reach another environment too"
        return self._explain_uneditable(file)

    def _is_fragile(self, source: SourceField) -> bool:
        """Return whether a new operation of a JSON patch would break when the base changes.

        An operation that adds `resources` would replace what the base adds there later. An index
        may come to mean another container, which is acceptable only if the patch relies on it now.
        """
        step, *rest = source.path or ("",)
        if not isinstance(step, NewItem):
            return False
        if rest != ["value"]:
            return True
        container = dict(step.entries)["path"].rpartition("/resources/")[0]
        operations = self._files.get_value(SourceField(source.file, source.start, source.end, ()))
        paths = (get_str(item, "path") for item in as_list(operations))
        is_used = any(f"{path}/".startswith(f"{container}/") for path in paths)
        return not is_used and any(map(str.isdecimal, container.split("/")))


def _add_final_newline(kustomization: str) -> str:
    """Add a line break after a patch that ends the file, so that another patch can follow."""
    keys = list(as_mapping(try_load_yaml(kustomization)))
    is_open = keys and spell_field(keys[-1]) in PATCH_FIELDS and not kustomization.endswith("\n")
    newline = "\r\n" if "\r\n" in kustomization else "\n"
    return kustomization + newline if is_open else kustomization


def _get_overlay(document: Document) -> RenderTarget:
    target = get_document_target(document)
    assert target is not None, "only a built object gets a patch"
    return target


def draft_patch(
    document: Document, values: Mapping[FieldPath, str], files: SourceFiles
) -> NewPatch:
    """Return a patch for the kustomization of the overlay that builds an object."""
    target = _get_overlay(document)
    assert isinstance(target.spec, Overlay), "only an overlay has a kustomization"
    file = choose_kustomization_file(target.directory, files.read_text)
    content = as_mapping(files.get_value(files.find_document(file)))
    built_name = get_resource_id(document.data).name
    name = strip_affixes(built_name, merge_additions(content, target.spec.additions))
    return NewPatch(document, values, target, name, place=file)


def explain_other_change(fields: Iterable[PatchField], after: ProjectSizes) -> str:
    """Return what new patches change in their objects besides the amounts, or "".

    For example, Kustomize drops a repeated variable from any object that gets a merge patch.
    """
    for document, own in group_by(fields, lambda field: field.document).items():
        edited = after.documents.get((document.source.id, document.number))
        if not isinstance(edited, Document):
            continue  # The overlay no longer builds, which is reported as such.
        paths = {field.path for field in own}
        old, new = (_index_other_fields(item.data, paths) for item in (document, edited))
        for path in old | new:
            if old.get(path) != new.get(path):
                return f"a patch would also change `{format_field_path(path)}`"
    return ""


def _index_other_fields(data: object, patched: Container[FieldPath]) -> dict[FieldPath, object]:
    scalars = {}
    for path, value in walk_fields(data):
        is_amount = path in patched or (len(path) > 1 and path[-2] in RESOURCE_LISTS)
        if not (is_amount or isinstance(value, dict | list)):
            scalars[path] = value
    return scalars


def format_patch(
    document: Document, values: Mapping[FieldPath, str], selector: Selector
) -> list[str]:
    """Return the lines of a patch that sets some fields of a built object.

    Raises:
        UnsafeEditError: A name has characters that cannot be printed.
    """
    has_index = any(isinstance(step, int) for path in values for step in path)
    # A merge patch moves its items to the front, but init containers run in order.
    is_ordered = any("initContainers" in path for path in values)
    if is_ordered or (has_index and not has_merge_keys(document.data)):
        return list(format_items(list(_iter_operations(document.data, values)), 0, 2))
    header: Json = {
        "apiVersion": get_str(document.data, "apiVersion"),
        "kind": selector.kind,
        "metadata": {"name": selector.name},
    }
    body = nest_values(values, document.data)
    lines = list(format_block(header | body, 0, 2))
    items = (value for path, value in walk_fields(body) if path and isinstance(path[-1], int))
    if any(len(as_mapping(item)) == 1 for item in items):
        lines.insert(0, ORDER_COMMENT)
    return lines


def nest_values(values: Mapping[FieldPath, str], built: object = None) -> Json:
    """Return the mapping that has each value at its path. `built` names the items of lists."""
    mapping: Json = {}
    for key, paths in group_by(values, lambda path: str(path[0])).items():
        inner = {path[1:]: values[path] for path in paths}
        child = as_mapping(built).get(key)
        if () in inner:
            mapping[key] = inner[()]
        elif isinstance(child, list):
            mapping[key] = list(_iter_named_items(inner, child))
        else:
            mapping[key] = nest_values(inner, child)
    return mapping


def _iter_named_items(values: Mapping[FieldPath, str], items: Sequence[object]) -> Iterator[Json]:
    """Name the earlier items too, because Kustomize moves the items of a patch to the front."""
    for index in range(max(int(path[0]) for path in values) + 1):
        own = {path[1:]: value for path, value in values.items() if path[0] == index}
        yield {"name": get_str(items[index], "name"), **nest_values(own, items[index])}


def _iter_operations(built: object, values: Mapping[FieldPath, str]) -> Iterator[Json]:
    """Yield the operations of a JSON patch, after those that test what they rely on."""
    names: dict[FieldPath, str] = {}
    additions: dict[FieldPath, dict[FieldPath, str]] = {}
    for path, value in values.items():
        for end, step in enumerate(path, 1):
            if isinstance(step, int) and (name := get_str(get_at_path(built, path[:end]), "name")):
                names[*path[:end], "name"] = name
        end = len(path)
        while get_at_path(built, path[: end - 1]) is None:  # `add` needs an existing parent.
            end -= 1
        additions.setdefault(path[:end], {})[path[end:]] = value
    for path, name in names.items():
        yield {"op": "test", "path": format_pointer(path), "value": name}
    for path, inner in additions.items():
        if () in inner:
            yield {"op": "add", "path": format_pointer(path), "value": inner[()]}
        else:
            yield {"op": "test", "path": format_pointer(path), "value": None}
            yield {"op": "add", "path": format_pointer(path), "value": nest_values(inner)}
