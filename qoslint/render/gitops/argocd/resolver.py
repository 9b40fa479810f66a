"""Resolution of Argo CD objects to render targets."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import lru_cache
from itertools import chain

from qoslint.render.gitops.argocd import application_set as argocd_application_set
from qoslint.render.gitops.argocd.application import (
    GROUP,
    Application,
    ArgoContext,
    iter_application_paths,
)
from qoslint.render.gitops.argocd.sources import resolve_application
from qoslint.render.gitops.destinations import add_destination
from qoslint.render.gitops.objects import (
    GitOpsObject,
    TargetResolution,
    iter_gitops_objects,
)
from qoslint.render.gitops.repository import (
    LocalRepository,
    ScanBudget,
    limit_targets,
    resolve_source_roots,
)
from qoslint.render.target import UnresolvedTarget
from qoslint.source.document import Document


def resolve_argocd_targets(
    documents: Sequence[Document], repository: LocalRepository
) -> Iterator[TargetResolution]:
    """Yield the targets that the Applications and ApplicationSets deploy.

    Nothing is rendered here. The output of a target may contain more Applications.
    """
    objects = [obj for obj in iter_gitops_objects(documents) if obj.group == GROUP]
    applications = [Application(obj, obj.data) for obj in objects if obj.kind == "Application"]
    application_sets = [obj for obj in objects if obj.kind == "ApplicationSet"]
    paths = chain(
        chain.from_iterable(map(iter_application_paths, applications)),
        chain.from_iterable(
            map(argocd_application_set.iter_application_set_paths, application_sets)
        ),
    )
    sources = resolve_source_roots(repository, paths)
    yield from sources.notices
    # Many objects may refer to the same file.
    cached = repository._replace(read=lru_cache(maxsize=1024)(repository.read))
    resolutions = _resolve_all(
        applications, application_sets, ArgoContext(cached, sources, ScanBudget())
    )
    yield from limit_targets(resolutions)


def _resolve_all(
    applications: Sequence[Application],
    application_sets: Sequence[GitOpsObject],
    context: ArgoContext,
) -> Iterator[TargetResolution]:
    for application in applications:
        for resolution in resolve_application(application, context):
            yield add_destination(resolution, application.object)
    for application_set in application_sets:
        for generated in argocd_application_set.generate_applications(application_set, context):
            if isinstance(generated, UnresolvedTarget):
                yield add_destination(generated, application_set)
            else:
                for resolution in resolve_application(generated, context):
                    yield add_destination(resolution, application_set, generated.data)
