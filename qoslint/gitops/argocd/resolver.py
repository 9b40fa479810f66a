"""Resolution of Argo CD objects to render targets."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import chain

from qoslint.core.fields import get_field, get_str, iter_mappings
from qoslint.gitops.argocd.application import (
    GROUP,
    Application,
    ArgoContext,
    iter_application_paths,
)
from qoslint.gitops.argocd.application_set import (
    ExpansionCache,
    iter_application_set_paths,
    resolve_application_sets,
)
from qoslint.gitops.argocd.clusters import SECRET_TYPE_LABEL, is_hub, read_cluster_secret
from qoslint.gitops.argocd.sources import resolve_application
from qoslint.gitops.objects import GitOpsObject, TargetResolution, iter_gitops_objects
from qoslint.gitops.repository import (
    LocalRepository,
    ScanBudget,
    limit_targets,
    resolve_source_roots,
)
from qoslint.render.records import ArgoCluster
from qoslint.source.document import Document


def resolve_argocd_targets(
    documents: Sequence[Document], repository: LocalRepository, cache: ExpansionCache | None = None
) -> Iterator[TargetResolution]:
    """Yield the targets that the Applications and ApplicationSets deploy.

    Nothing is rendered here. The output of a target may contain more Applications, and `cache`
    saves expanding the same ApplicationSets again when they are resolved.
    """
    declared = list(iter_gitops_objects(documents))
    objects = _drop_exports([obj for obj in declared if obj.group == GROUP])
    applications = [Application(obj, obj.data) for obj in objects if obj.kind == "Application"]
    application_sets = [obj for obj in objects if obj.kind == "ApplicationSet"]
    paths = chain(
        chain.from_iterable(map(iter_application_paths, applications)),
        chain.from_iterable(map(iter_application_set_paths, application_sets)),
    )
    sources = resolve_source_roots(repository, paths)
    yield from sources.notices
    context = ArgoContext(repository, sources, ScanBudget(), _list_clusters(declared, repository))
    instances = _assign_instances(application_sets, declared, context)
    resolutions = chain(
        chain.from_iterable(resolve_application(item, context) for item in applications),
        resolve_application_sets(instances, context, cache or ExpansionCache()),
    )
    yield from limit_targets(resolutions)


def _drop_exports(objects: Sequence[GitOpsObject]) -> list[GitOpsObject]:
    """Drop saved `kubectl get` output for objects that Git also declares or generates."""

    def is_export(obj: GitOpsObject) -> bool:
        return obj.document.source.rendered is None and bool(get_str(obj.data, "metadata", "uid"))

    def has_original(obj: GitOpsObject) -> bool:
        owners = iter_mappings(get_field(obj.data, "metadata", "ownerReferences"))
        keys = [(get_str(owner, "kind"), get_str(owner, "name")) for owner in owners]
        return not originals.isdisjoint([(obj.kind, obj.name), *keys])

    originals = {(obj.kind, obj.name) for obj in objects if not is_export(obj)}
    return [obj for obj in objects if not (is_export(obj) and has_original(obj))]


def _assign_instances(
    application_sets: Sequence[GitOpsObject], declared: Sequence[GitOpsObject], context: ArgoContext
) -> list[tuple[GitOpsObject, ArgoContext]]:
    """Pair each ApplicationSet with the clusters that its own Argo CD instance knows.

    An instance has one hub. If several entry points bring a Secret for it, as `overlays/dev` and
    `overlays/prod` may, they are separate instances, and none sees the Secret of another.
    """
    hubs: dict[str, list[GitOpsObject]] = defaultdict(list)
    shared = []
    for obj in declared:
        if cluster := read_cluster_secret(obj.data):
            if is_hub(cluster) and obj.document.source.rendered:
                hubs[obj.file].append(obj)
            else:
                shared.append(obj)
    contexts = {obj.file: context for obj in application_sets}
    if len(hubs) > 1 and not hubs.keys().isdisjoint(contexts):
        for file in contexts:
            clusters = _list_clusters([*shared, *hubs[file]], context.repository)
            contexts[file] = context._replace(clusters=clusters)
    return [(obj, contexts[obj.file]) for obj in application_sets]


def _list_clusters(
    objects: Sequence[GitOpsObject], repository: LocalRepository
) -> tuple[ArgoCluster, ...]:
    """Return the clusters of the Secrets. The configuration adds clusters and metadata."""
    secrets = filter(None, (read_cluster_secret(obj.data) for obj in objects))
    clusters = {cluster.name: cluster for cluster in secrets}
    for cluster in repository.argo_clusters:
        base = clusters.get(cluster.name, cluster)
        clusters[cluster.name] = base._replace(
            labels={SECRET_TYPE_LABEL: "cluster", **base.labels, **cluster.labels},
            annotations={**base.annotations, **cluster.annotations},
        )
    return tuple(clusters[name] for name in sorted(clusters))
