"""Edits of a pod template, as `qoslint explain` suggests or tries them."""

import json
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import TypedDict

from qoslint.cluster.admission.what_if import TemplateEdit
from qoslint.cluster.manifests.objects import CONTAINER_LISTS, RESOURCE_LISTS
from qoslint.cluster.manifests.workloads import Workload
from qoslint.core.fields import as_mapping
from qoslint.core.span import FieldPath, format_field_path, get_at_path
from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import Pod, ResourceList
from qoslint.k8s.api.pod_resources import pod_requests
from qoslint.k8s.api.quantity import ZERO, Quantity, QuantityError, parse_quantity
from qoslint.reports.common.documents import (
    HelmValueJson,
    LocationJson,
    QuantitiesJson,
    defer_location,
    serialize_quantities,
)


class OwnerJson(TypedDict):
    """The object or release that sizes a container which an operator adds."""

    name: str
    """Such as ObjectStore backups."""
    found: bool
    """Whether it is in the repository. If not, `at` is in the workload."""


class PatchJson(TypedDict):
    """A Kustomize patch that overrides a shared source."""

    file: str
    line: int | None
    """None for a new patch, which goes after the other patches of `file`."""


class SharerJson(TypedDict):
    """Something else that an edit changes."""

    name: str
    """Such as Deployment shop/worker."""
    cluster: str | None
    """None if it is not a known workload. `name` then says where it is."""


class EditJson(TypedDict):
    """An edit of a pod template. `container` is None for a field of the pod."""

    container: str | None
    field: str
    before: str | None
    after: str | None
    """None if the user must choose the value."""
    at: LocationJson
    patch: PatchJson | None
    """Where to make the edit, if not at `at` or in the file of `helmValue`."""
    helmValue: HelmValueJson | None
    """The Helm value that controls the field; None if there is none."""
    objectField: str | None
    """The field that sets it, if an operator builds the pod or a parameter has the value."""
    owner: OwnerJson | None
    """What has `objectField`, if that is not the field which usually sizes the workload."""


class RequestChangeJson(TypedDict):
    """A pod's requests before and after an edit."""

    before: QuantitiesJson
    after: QuantitiesJson


class CostJson(TypedDict):
    """The additional requests per pod, and for all replicas if their number is known."""

    requests: RequestChangeJson
    added: QuantitiesJson
    totalAdded: QuantitiesJson | None


class EditSetJson(TypedDict):
    """Edits to apply together, and the amounts to repeat so that the containers keep them."""

    changes: list[EditJson]
    unchanged: list[EditJson]
    """The other amounts from a chart's preset or fallback, which the edits may switch off."""
    defaults: list[EditJson]
    """The operator's other defaults for those containers, which the edits may switch off."""
    sharers: list[SharerJson]
    """The other workloads and containers that the edits change."""
    caution: str | None
    """Why the edits may reach a deployment that was not checked."""
    obstacle: str | None
    """Why the edits fail or are not enough, as when a quota has no room; None if they work."""
    cost: CostJson | None


def serialize_edit(edit: TemplateEdit, workload: Workload) -> EditJson:
    """Serialize an edit of the pod template, with the value that it replaces."""
    container, field = None, edit.path
    if edit.path[0] in CONTAINER_LISTS:
        container = get_at_path(workload.pod_spec, (*edit.path[:2], "name"))
        field = edit.path[3:] if edit.path[2] == "resources" else edit.path[2:]
    ref = workload.field_ref(edit.path)
    object_field, owner = None, None
    if sizing := workload.find_sizing(edit.path):
        object_field = sizing.format_key(edit.path[3:])
        owner = OwnerJson(name=sizing.owner, found=sizing.object is not None)
    elif workload.built and workload.is_settable(edit.path):
        object_field = format_field_path(ref.path)
    return {
        "container": container if isinstance(container, str) else None,
        "field": format_field_path(field),
        "before": _format_value(get_at_path(workload.pod_spec, edit.path)),
        "after": edit.value,
        "at": defer_location(ref),
        "patch": None,
        "helmValue": None,
        "objectField": object_field,
        "owner": owner,
    }


def _format_value(value: object) -> str | None:
    return value if value is None or isinstance(value, str) else json.dumps(value)


def serialize_edit_set(
    edits: Sequence[TemplateEdit], placeholders: Collection[FieldPath], workload: Workload
) -> EditSetJson:
    """Serialize edits. The values at the paths in `placeholders` are left to the user."""
    changes: list[EditJson] = []
    for edit in edits:
        change = serialize_edit(edit, workload)
        change["after"] = None if edit.path in placeholders else _restore_spelling(edit, workload)
        changes.append(change)
    defaults = []
    for edit in _iter_unchanged(edits, workload):
        is_declared = workload.is_declared((*workload.spec_path, *edit.path))
        if not is_declared and workload.built and workload.is_settable(edit.path):
            defaults.append(serialize_edit(edit, workload))
    return {
        "changes": changes,
        "unchanged": [],
        "defaults": defaults,
        "sharers": [],
        "caution": None,
        "obstacle": None,
        "cost": None,
    }


def list_edits_to_make(edit_set: EditSetJson) -> list[EditJson]:
    """Return the changes, and the amounts that must be repeated to keep them."""
    return [*edit_set["changes"], *edit_set["unchanged"], *edit_set["defaults"]]


def _restore_spelling(edit: TemplateEdit, workload: Workload) -> str | None:
    """Spell a copied request or limit as the manifest does: `1.2Gi`, not `1288490188800m`."""
    for section in RESOURCE_LISTS:
        written = get_at_path(workload.pod_spec, (*edit.path[:-2], section, edit.path[-1]))
        with suppress(QuantityError):
            if isinstance(written, str) and str(parse_quantity(written)) == edit.value:
                return written
    return edit.value


def _iter_unchanged(edits: Sequence[TemplateEdit], workload: Workload) -> Iterator[TemplateEdit]:
    """Yield the other requests and limits of each edited block.

    Many operators use their defaults only while `resources` is empty. Setting one field would then
    drop the others, so the advice must repeat them.
    """
    edited = [edit.path for edit in edits]
    blocks = dict.fromkeys(path[:-2] for path in edited if path[-3:-2] == ("resources",))
    for block in blocks:
        for section in RESOURCE_LISTS:
            amounts = as_mapping(get_at_path(workload.pod_spec, (*block, section)))
            for resource, value in amounts.items():
                path = (*block, section, resource)
                if path not in edited:
                    yield TemplateEdit(path, _format_value(value))


def serialize_cost(before: Pod, after: Pod, replicas: int | None, features: Features) -> CostJson:
    """Serialize the scheduler's reservation before and after some edits."""
    old, new = pod_requests(before, features), pod_requests(after, features)
    added: dict[str, Quantity] = {}
    for name, quantity in new.items():
        if quantity.nanos != old.get(name, ZERO).nanos:
            added[name] = quantity - old.get(name, ZERO)
    return {
        "requests": {"before": serialize_quantities(old), "after": serialize_quantities(new)},
        "added": serialize_quantities(ResourceList(added)),
        "totalAdded": serialize_total(ResourceList(added), replicas),
    }


def serialize_total(per_pod: ResourceList, replicas: int | None) -> QuantitiesJson | None:
    """Serialize the amounts of all replicas; None if their number is unknown."""
    if replicas is None:
        return None
    return {
        name: replace(quantity, nanos=quantity.nanos * replicas, text=None).canonical()
        for name, quantity in per_pod.items()
    }
