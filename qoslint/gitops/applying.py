"""What a GitOps controller does to the rendered objects on their way to the API server.

A controller skips some objects, which are not checked and must not hide another definition.

A controller may also remove nulls. `limits: {cpu: null}` is a limit of 0 to the API server, but
kubectl's client-side apply, which is Argo CD's default, sends `limits: {}` (kubectl apply.go
pruneNullsFromMap). The same happens to an Application that a parent deploys, so a null in its
`valuesObject` never reaches Helm.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import replace

from qoslint.core.fields import Fields, as_list, as_mapping, as_str, get_field, iter_strings
from qoslint.core.span import FieldPath, omit_fields, walk_fields
from qoslint.renderers.parsing import ParsedFile
from qoslint.renderers.target import RenderTarget
from qoslint.source.document import ApplyMethod, Source

_SYNC_OPTIONS = "argocd.argoproj.io/sync-options"
_ARGO_HOOK = "argocd.argoproj.io/hook"
_ARGO_PHASES = frozenset({"PreSync", "Sync", "PostSync", "SyncFail", "PreDelete", "PostDelete"})
_HELM_HOOK = "helm.sh/hook"
HOOK_ANNOTATIONS = frozenset({_ARGO_HOOK, _HELM_HOOK})
_SUPPORTED_HELM_HOOKS = frozenset(
    {
        "crd-install",
        "pre-install",
        "post-install",
        "pre-upgrade",
        "post-upgrade",
        "pre-delete",
        "post-delete",
    }
)


def _is_skipped_by_argocd(annotations: Fields) -> bool:
    """Mirror `pkg/sync/hook/hook.go` of gitops-engine: a hook without a phase never runs."""
    if HOOK_ANNOTATIONS.isdisjoint(annotations):
        return False
    own, helm = _split_list(annotations.get(_ARGO_HOOK)), _split_list(annotations.get(_HELM_HOOK))
    if own & _ARGO_PHASES:
        return False
    return "Skip" in own or helm.isdisjoint(_SUPPORTED_HELM_HOOKS)


def _split_list(value: object) -> set[str]:
    return {name.strip() for name in as_str(value).split(",")}


def _is_skipped_by_flux(annotations: Fields) -> bool:
    return as_str(annotations.get("kustomize.toolkit.fluxcd.io/ssa")).lower() == "ignore"


_SKIP_PREDICATES: dict[str, Callable[[Fields], bool]] = {
    "Application": _is_skipped_by_argocd,
    "ApplicationSet": _is_skipped_by_argocd,
    "Kustomization": _is_skipped_by_flux,
}


def find_default_method(deployer: str, spec: object) -> ApplyMethod:
    """Return how a GitOps object of the kind `deployer` applies objects without annotations."""
    if deployer not in ("Application", "ApplicationSet"):
        return ApplyMethod.VERBATIM
    options = list(iter_strings(get_field(spec, "syncPolicy", "syncOptions")))
    return _apply_sync_options(ApplyMethod.CLIENT_SIDE, options)


def find_apply_method(source: Source, data: object) -> ApplyMethod:
    """Return how an object is applied (gitops-engine applyObject, shouldUseServerSideApply)."""
    method = source.rendered.apply_method if source.rendered else ApplyMethod.UNKNOWN
    if method not in (ApplyMethod.CLIENT_SIDE, ApplyMethod.SERVER_SIDE):
        return method
    options = _split_list(get_field(data, "metadata", "annotations", _SYNC_OPTIONS))
    return _apply_sync_options(method, options)


def _apply_sync_options(method: ApplyMethod, options: Collection[str]) -> ApplyMethod:
    if "Replace=true" in options:
        return ApplyMethod.VERBATIM
    if "ServerSideApply=false" in options:
        return ApplyMethod.CLIENT_SIDE
    return ApplyMethod.SERVER_SIDE if "ServerSideApply=true" in options else method


def list_null_fields(value: object) -> tuple[FieldPath, ...]:
    """Return the paths of the mapping entries that are null. A null in a list is never removed."""
    return tuple(
        path for path, item in walk_fields(value) if item is None and isinstance(path[-1], str)
    )


def apply_as_deployer(parsed: ParsedFile, target: RenderTarget) -> ParsedFile:
    """Return a target's objects as the deployer sends them. Only `data` changes, not `text`."""
    if target.deployer not in _SKIP_PREDICATES:
        return parsed

    def convert(data: object, source: Source) -> object:
        annotations = as_mapping(get_field(data, "metadata", "annotations"))
        if _SKIP_PREDICATES[target.deployer](annotations):
            return None
        if find_apply_method(source, data) is ApplyMethod.CLIENT_SIDE and _has_null(data):
            return omit_fields(data, list_null_fields(data))
        return data

    documents = []
    for document in parsed.documents:
        data = document.data
        if items := as_list(get_field(data, "items")):  # The annotations of a List have no effect.
            # The other items keep their indexes, which locate them in the file.
            sent = [convert(item, document.source) for item in items]
            documents.append(replace(document, data={**as_mapping(data), "items": sent}))
        elif (obj := convert(data, document.source)) is data:
            documents.append(document)
        elif obj is not None:
            documents.append(replace(document, data=obj))
    return parsed._replace(documents=tuple(documents))


def _has_null(value: object) -> bool:
    """Return whether a value contains a null. This is faster than `list_null_fields`."""
    pending = [value]
    while pending:
        item = pending.pop()
        if item is None:
            return True
        if isinstance(item, dict):
            pending += item.values()
        elif isinstance(item, list):
            pending += item
    return False
