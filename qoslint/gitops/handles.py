"""GitOps objects as the stored plan knows them: by name, until their content is needed."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from typing import NamedTuple

from qoslint.core.fields import get_field, get_str, iter_mappings
from qoslint.core.serialization import compute_digest, register_types
from qoslint.gitops.argocd.clusters import is_cluster_secret
from qoslint.gitops.objects import (
    DataReference,
    GitOpsObject,
    Place,
    iter_data_references,
    iter_gitops_objects,
)
from qoslint.source.document import Document


class ObjectOutline(NamedTuple):
    """The facts about a GitOps object that are needed to resolve other objects."""

    group: str
    kind: str
    name: str
    namespace: str
    """The declared namespace, or ""."""
    digest: str
    """A digest of the object's content and of its position in the source."""
    data_references: tuple[DataReference, ...] = ()
    is_cluster_secret: bool = False
    exported_owners: tuple[tuple[str, str], ...] | None = None
    """The kind and name of each owner if the object is saved `kubectl get` output, else None."""


register_types(ObjectOutline)


@dataclass(frozen=True, slots=True, eq=False)
class ObjectHandle:
    """A GitOps object in a file or in the output of a target, which may not be parsed yet."""

    outline: ObjectOutline
    place: Place
    namespace: str | None
    """As `GitOpsObject.namespace`."""
    key: str
    """The identity of the object that `load` returns, for the keys of rows."""
    load: Callable[[], GitOpsObject]

    @property
    def kind(self) -> str:
        """The kind of the object."""
        return self.outline.kind

    @property
    def name(self) -> str:
        """The name of the object."""
        return self.outline.name


def list_objects(documents: Iterable[Document]) -> list[GitOpsObject]:
    """Return the objects in the documents, and the objects that each FluxInstance creates."""
    declared = list(iter_gitops_objects(documents))
    created = [item for obj in declared for item in _expand_flux_instance(obj)]
    return [*declared, *created]


def outline_object(obj: GitOpsObject) -> ObjectOutline:
    """Return the outline of an object."""
    document, metadata = obj.document, get_field(obj.data, "metadata")
    rendered = document.source.rendered
    origin: object = document.line
    if rendered:
        flags = rendered.has_unknown_variables, rendered.fleet_reason, rendered.sharing_reason
        origin = rendered.origins[document.number :][:1], flags
    owners = None
    if rendered is None and get_str(metadata, "uid"):
        references = iter_mappings(get_field(metadata, "ownerReferences"))
        owners = tuple((get_str(item, "kind"), get_str(item, "name")) for item in references)
    return ObjectOutline(
        obj.group,
        obj.kind,
        obj.name,
        get_str(metadata, "namespace"),
        compute_digest(document.text, document.number, obj.root, obj.kind, origin),
        tuple(iter_data_references(obj.data)),
        is_cluster_secret(obj.data),
        owners,
    )


def _expand_flux_instance(obj: GitOpsObject) -> Iterator[GitOpsObject]:
    """Yield the source and Kustomization created for a FluxInstance's `sync`, if any."""
    sync = get_field(obj.data, "spec", "sync")
    if obj.kind != "FluxInstance" or not get_str(sync, "url"):
        return
    kind = get_str(sync, "kind") or "GitRepository"
    namespace = obj.namespace or "flux-system"
    metadata = {"name": get_str(sync, "name") or namespace, "namespace": namespace}
    source = {
        "apiVersion": "source.toolkit.fluxcd.io/v1",
        "kind": kind,
        "metadata": metadata,
        "spec": {"url": get_str(sync, "url"), "ref": {"name": get_str(sync, "ref")}},
    }
    sync_kustomization = {
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
        "kind": "Kustomization",
        "metadata": metadata,
        "spec": {
            "path": get_str(sync, "path"),
            "sourceRef": {"kind": kind, "name": metadata["name"]},
        },
    }
    yield replace(obj, data=source)
    yield replace(obj, data=sync_kustomization)
