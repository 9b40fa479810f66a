"""Resolution of parsed GitOps objects, without the rest of discovery."""

from functools import partial

from qoslint.core.findings import Notice
from qoslint.gitops.argocd.resolver import resolve_argocd_targets
from qoslint.gitops.deployer_rows import DeployerRows
from qoslint.gitops.handles import ObjectHandle, list_objects, outline_object
from qoslint.source.recorder import Recorder


def resolve_argocd(objects, repository, rows):
    return resolve_argocd_targets(objects, repository, rows, {})


def resolve_documents(resolve, documents, repository):
    """Return the notices and the complete targets that a resolver finds in the documents."""
    objects = list_objects(documents)
    handles = [
        ObjectHandle(
            outline_object(obj),
            obj.place,
            obj.namespace,
            str(index),
            partial(objects.__getitem__, index),
        )
        for index, obj in enumerate(objects)
    ]
    rows = DeployerRows(Recorder(), repository.templates)
    return [
        item if isinstance(item, Notice) else rows.complete([item])[0]
        for item in resolve(handles, repository, rows)
    ]
