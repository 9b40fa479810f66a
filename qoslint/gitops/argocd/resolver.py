"""Resolution of Argo CD objects to render targets."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterator, Sequence
from functools import cache, partial

from qoslint.core.serialization import compute_digest, register_types
from qoslint.gitops.argocd.application import (
    DEFAULT_NAMESPACE,
    GROUP,
    Application,
    ArgoContext,
    iter_application_paths,
)
from qoslint.gitops.argocd.application_set import (
    Expander,
    GeneratorGap,
    GeneratorOutput,
    iter_application_set_paths,
    summarize_generator_gaps,
)
from qoslint.gitops.argocd.clusters import SECRET_TYPE_LABEL, is_hub, read_cluster_secret
from qoslint.gitops.argocd.sources import resolve_application
from qoslint.gitops.deployer_rows import DeployerRows, Job
from qoslint.gitops.handles import ObjectHandle
from qoslint.gitops.objects import TargetResolution
from qoslint.gitops.repository import (
    LocalRepository,
    ReferencedPath,
    ScanBudget,
    limit_targets,
    redact_paths,
    resolve_source_roots,
)
from qoslint.renderers.records import ArgoCluster
from qoslint.source.files.recorder import Recorder
from qoslint.source.files.urls import redact_url, strip_server_credentials

register_types(ArgoCluster)


def resolve_argocd_targets(
    objects: Sequence[ObjectHandle],
    repository: LocalRepository,
    rows: DeployerRows,
    generator_outputs: dict[Hashable, GeneratorOutput],
) -> Iterator[TargetResolution]:
    """Yield outlines of the targets that the Applications and ApplicationSets deploy.

    Nothing is rendered here. The output of a target may contain more Applications. For
    `generator_outputs`, see `Expander`.
    """
    declared = _drop_exports([obj for obj in objects if obj.outline.group == GROUP])
    applications = [obj for obj in declared if obj.kind == "Application"]
    application_sets = [obj for obj in declared if obj.kind == "ApplicationSet"]
    deployers = (*applications, *application_sets)
    paths = rows.resolve([(("paths", obj.key), partial(_list_paths, obj)) for obj in deployers])
    sources = resolve_source_roots(repository, paths)
    yield from sources.notices

    uses_default = any(obj.namespace == DEFAULT_NAMESPACE for obj in deployers)
    context = ArgoContext(repository, sources, ScanBudget(), uses_default_namespace=uses_default)
    expander = Expander(generator_outputs)
    secrets = [obj for obj in objects if obj.outline.is_cluster_secret]
    list_clusters = cache(partial(_list_clusters, repository=repository))

    def resolve_set(obj: ObjectHandle, known: tuple[ObjectHandle, ...]) -> Iterator[object]:
        return expander.resolve(obj.load(), context._replace(clusters=list_clusters(known)))

    roots_key = compute_digest(sources.roots, sources.lookalikes, uses_default)
    jobs: list[Job] = [
        (("argocd", obj.key, roots_key), partial(_resolve_application, obj, context))
        for obj in applications
    ]
    for obj, known in _assign_instances(application_sets, secrets, rows.recorder):
        key = "argocd", obj.key, roots_key, [secret.key for secret in known]
        jobs.append((key, partial(resolve_set, obj, known)))
    items = rows.resolve(jobs)
    if context.budget.is_exceeded or expander.is_exceeded:
        rows.recorder.store.is_reliable = False

    names = [cluster.name for cluster in list_registered_clusters(secrets, rows.recorder)]
    names += (cluster.name for cluster in repository.argo_clusters)
    gaps = [item for item in items if isinstance(item, GeneratorGap)]
    resolutions = [item for item in items if not isinstance(item, GeneratorGap)]
    yield from limit_targets((*resolutions, *summarize_generator_gaps(gaps, sorted(set(names)))))


def list_registered_clusters(
    objects: Sequence[ObjectHandle], recorder: Recorder
) -> list[ArgoCluster]:
    """Return the name and server of each cluster that a Secret among `objects` registers."""
    return [
        recorder.get_row(("cluster", obj.key), partial(_read_address, obj))
        for obj in objects
        if obj.outline.is_cluster_secret
    ]


def _read_address(secret: ObjectHandle) -> ArgoCluster:
    cluster = read_cluster_secret(secret.load().data)
    assert cluster is not None
    return ArgoCluster(cluster.name, redact_url(strip_server_credentials(cluster.server)))


def _list_paths(handle: ObjectHandle) -> list[ReferencedPath]:
    obj = handle.load()
    if obj.kind == "ApplicationSet":
        return redact_paths(iter_application_set_paths(obj))
    return redact_paths(iter_application_paths(Application(obj, obj.data)))


def _resolve_application(handle: ObjectHandle, context: ArgoContext) -> Iterator[TargetResolution]:
    obj = handle.load()
    return resolve_application(Application(obj, obj.data), context)


def _drop_exports(objects: Sequence[ObjectHandle]) -> list[ObjectHandle]:
    """Drop saved `kubectl get` output for objects that Git also declares or generates."""
    originals = {(obj.kind, obj.name) for obj in objects if obj.outline.exported_owners is None}
    kept = []
    for obj in objects:
        owners = obj.outline.exported_owners
        if owners is None or originals.isdisjoint([(obj.kind, obj.name), *owners]):
            kept.append(obj)
    return kept


def _assign_instances(
    application_sets: Sequence[ObjectHandle], secrets: Sequence[ObjectHandle], recorder: Recorder
) -> list[tuple[ObjectHandle, tuple[ObjectHandle, ...]]]:
    """Pair each ApplicationSet with the cluster Secrets that its own Argo CD instance knows.

    An instance has one hub. If `overlays/dev` and `overlays/prod` each deploy a Secret for the hub,
    the two overlays are separate instances, and neither sees the other's Secret.
    """
    hubs: dict[str, list[ObjectHandle]] = defaultdict(list)
    shared = []
    for secret, cluster in zip(secrets, list_registered_clusters(secrets, recorder), strict=True):
        if is_hub(cluster) and secret.place.source_id:
            hubs[secret.place.file].append(secret)
        else:
            shared.append(secret)
    if len(hubs) > 1 and any(obj.place.file in hubs for obj in application_sets):
        return [(obj, (*shared, *hubs[obj.place.file])) for obj in application_sets]
    return [(obj, tuple(secrets)) for obj in application_sets]


def _list_clusters(
    objects: Sequence[ObjectHandle], repository: LocalRepository
) -> tuple[ArgoCluster, ...]:
    """Return the clusters of the Secrets. The configuration adds clusters and metadata."""
    secrets = filter(None, (read_cluster_secret(obj.load().data) for obj in objects))
    clusters = {cluster.name: cluster for cluster in secrets}
    for cluster in repository.argo_clusters:
        base = clusters.get(cluster.name, cluster)
        clusters[cluster.name] = base._replace(
            labels={SECRET_TYPE_LABEL: "cluster", **base.labels, **cluster.labels},
            annotations={**base.annotations, **cluster.annotations},
        )
    return tuple(clusters[name] for name in sorted(clusters))
