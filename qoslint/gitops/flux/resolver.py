"""Resolution of Flux objects to render targets."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import chain

from qoslint.core.fields import get_field, get_str
from qoslint.core.findings import Notice
from qoslint.gitops.destinations import add_destination
from qoslint.gitops.flux import artifacts, helm_release, kustomization
from qoslint.gitops.flux.kustomization import KUSTOMIZATION_GROUP
from qoslint.gitops.flux.references import SOURCE_GROUP, FluxContext, check_source_revision
from qoslint.gitops.flux.resource_set import OPERATOR_GROUP, PROVIDER_KIND, resolve_resource_set
from qoslint.gitops.known_fields import report_unknown_fields
from qoslint.gitops.objects import (
    GitOpsObject,
    ProximityIndex,
    TargetResolution,
    UnresolvedTargetError,
    build_object_key,
    iter_gitops_objects,
)
from qoslint.gitops.repository import (
    LimitError,
    LocalRepository,
    ReferencedPath,
    ScanBudget,
    limit_targets,
    resolve_source_roots,
)
from qoslint.render.kustomize.inputs import KustomizationLoader
from qoslint.render.target import RenderTarget
from qoslint.source.document import Document


def _expand_flux_instance(obj: GitOpsObject) -> Iterator[GitOpsObject]:
    """Yield the source and Kustomization created for a FluxInstance's `sync`, if any."""
    sync = get_field(obj.data, "spec", "sync")
    if obj.kind != "FluxInstance" or not get_str(sync, "url"):
        return
    kind = get_str(sync, "kind") or "GitRepository"
    namespace = obj.namespace or "flux-system"
    metadata = {"name": get_str(sync, "name") or namespace, "namespace": namespace}
    source = {
        "apiVersion": f"{SOURCE_GROUP}/v1",
        "kind": kind,
        "metadata": metadata,
        "spec": {"url": get_str(sync, "url"), "ref": {"name": get_str(sync, "ref")}},
    }
    sync_kustomization = {
        "apiVersion": f"{KUSTOMIZATION_GROUP}/v1",
        "kind": "Kustomization",
        "metadata": metadata,
        "spec": {
            "path": get_str(sync, "path"),
            "sourceRef": {"kind": kind, "name": metadata["name"]},
        },
    }
    yield obj._replace(data=source)
    yield obj._replace(data=sync_kustomization)


_Resolve = Callable[[GitOpsObject, FluxContext], Iterator[RenderTarget | Notice]]
_IterPaths = Callable[[GitOpsObject, FluxContext], Iterator[ReferencedPath]]

_HANDLERS: Mapping[tuple[str, str], tuple[_IterPaths, _Resolve]] = {
    (kustomization.KUSTOMIZATION_GROUP, "Kustomization"): (
        kustomization.iter_kustomization_paths,
        kustomization.resolve_kustomization,
    ),
    (helm_release.HELM_RELEASE_GROUP, "HelmRelease"): (
        helm_release.iter_release_paths,
        helm_release.resolve_release,
    ),
}
_ACTIVE_KINDS = frozenset(
    {"FluxInstance", "GitRepository", "HelmRelease", "Kustomization", "ResourceSet"}
)
"""The kinds that can yield a target. Without them, the other objects need no index."""


def resolve_flux_targets(
    documents: Sequence[Document], repository: LocalRepository
) -> Iterator[TargetResolution]:
    """Yield the targets that the Kustomizations, HelmReleases and ResourceSets deploy.

    Sources, ConfigMaps and Secrets are looked up in `documents`. Nothing is rendered here. The
    output of a target may contain more Flux objects.
    """
    declared = list(iter_gitops_objects(documents))
    if not any(obj.kind in _ACTIVE_KINDS for obj in declared):
        return
    objects = [*declared, *chain.from_iterable(map(_expand_flux_instance, declared))]
    context = FluxContext(
        repository,
        ProximityIndex((build_object_key(obj.kind, obj.name), obj, obj) for obj in objects),
        artifacts.index_artifacts(objects),
        ScanBudget(),
        {},
        KustomizationLoader(repository.read),
    )
    deployers = [obj for obj in objects if (obj.group, obj.kind) in _HANDLERS]
    paths = chain.from_iterable(
        _HANDLERS[obj.group, obj.kind][0](obj, context) for obj in deployers
    )
    sources = resolve_source_roots(repository, paths)
    yield from sources.notices
    resolutions = chain(
        _check_fields(declared),
        _check_git_repositories(objects, context._replace(sources=sources)),
        _resolve_resource_sets(objects, context),
        _resolve_all(deployers, context._replace(sources=sources)),
    )
    yield from limit_targets(resolutions)


def _check_fields(objects: Sequence[GitOpsObject]) -> Iterator[Notice]:
    for obj in objects:
        if obj.group.endswith((".fluxcd.io", OPERATOR_GROUP)):
            yield from report_unknown_fields(obj, obj.kind, obj.data.get("spec"), "spec")


def _check_git_repositories(
    objects: Sequence[GitOpsObject], context: FluxContext
) -> Iterator[TargetResolution]:
    for obj in objects:
        url = get_str(obj.data, "spec", "url")
        if obj.kind == "GitRepository" and context.sources.find_root(url) == "":
            if get_field(obj.data, "spec", "include"):
                message = "spec.include is not supported, so the included files are not checked"
                yield add_destination(obj.build_unresolved(message, "spec", "include"), obj)
            for item in check_source_revision(obj, context):
                yield add_destination(item, obj)


def _resolve_all(
    deployers: Sequence[GitOpsObject], context: FluxContext
) -> Iterator[TargetResolution]:
    for obj in deployers:
        try:
            for resolution in _HANDLERS[obj.group, obj.kind][1](obj, context):
                yield add_destination(resolution, obj)
        except UnresolvedTargetError as error:
            yield add_destination(error.unresolved, obj)
        except LimitError as error:
            yield add_destination(obj.build_unresolved(str(error), "spec"), obj)


def _resolve_resource_sets(
    objects: Sequence[GitOpsObject], context: FluxContext
) -> list[TargetResolution]:
    providers = [obj for obj in objects if obj.kind == PROVIDER_KIND]
    return context.repository.templates.run(
        lambda obj: add_destination(resolve_resource_set(obj, providers, context), obj),
        [obj for obj in objects if (obj.group, obj.kind) == (OPERATOR_GROUP, "ResourceSet")],
    )
