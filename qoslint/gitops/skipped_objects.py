"""The rendered objects that a GitOps controller never applies.

They are not checked, and must not hide another definition of the same object.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from qoslint.core.fields import Fields, as_list, as_mapping, as_str, get_field
from qoslint.render.parsing import ParsedFile

_ARGO_HOOK = "argocd.argoproj.io/hook"
_ARGO_PHASES = frozenset({"PreSync", "Sync", "PostSync", "SyncFail", "PreDelete", "PostDelete"})
_HELM_HOOK = "helm.sh/hook"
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
    if _ARGO_HOOK not in annotations and _HELM_HOOK not in annotations:
        return False
    own, helm = _split_hooks(annotations.get(_ARGO_HOOK)), _split_hooks(annotations.get(_HELM_HOOK))
    if own & _ARGO_PHASES:
        return False
    return "Skip" in own or helm.isdisjoint(_SUPPORTED_HELM_HOOKS)


def _split_hooks(value: object) -> set[str]:
    return {name.strip() for name in as_str(value).split(",")}


def _is_skipped_by_flux(annotations: Fields) -> bool:
    return as_str(annotations.get("kustomize.toolkit.fluxcd.io/ssa")).lower() == "ignore"


_SKIP_TESTS: dict[str, Callable[[Fields], bool]] = {
    "Application": _is_skipped_by_argocd,
    "ApplicationSet": _is_skipped_by_argocd,
    "Kustomization": _is_skipped_by_flux,
}


def drop_skipped_objects(parsed: ParsedFile, deployer: str) -> ParsedFile:
    """Remove the objects that a GitOps object of the kind `deployer` does not apply."""
    if deployer not in _SKIP_TESTS:
        return parsed

    def is_skipped(data: object) -> bool:
        return _SKIP_TESTS[deployer](as_mapping(get_field(data, "metadata", "annotations")))

    documents = []
    for document in parsed.documents:
        data = as_mapping(document.data)
        items = as_list(data.get("items"))
        if any(map(is_skipped, items)):
            # The other items keep their indexes, which locate them in the file.
            kept = [None if is_skipped(item) else item for item in items]
            documents.append(replace(document, data={**data, "items": kept}))
        elif items or not is_skipped(data):  # The annotations of a List have no effect.
            documents.append(document)
    return parsed._replace(documents=tuple(documents))
