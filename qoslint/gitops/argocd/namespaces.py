"""The Namespace that Argo CD labels and annotates for an Application."""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import replace

from qoslint.core.fields import as_string_map, get_field, get_str, iter_strings
from qoslint.gitops.argocd.application import Application
from qoslint.renderers.target import InlineManifest, InlineSpec, RenderTarget
from qoslint.source.document import ApplyMethod

_FIELD = ("spec", "syncPolicy", "managedNamespaceMetadata")


def iter_namespace_targets(application: Application) -> Iterator[RenderTarget]:
    """Yield a target with the Namespace that Argo CD manages (controller/sync_namespace.go).

    As a target, the Namespace is given to a cluster, selected and compared like any other context.
    """
    owner, data = application.object, application.data
    name = get_str(data, "spec", "destination", "namespace")
    options = iter_strings(get_field(data, "spec", "syncPolicy", "syncOptions"))
    metadata = {
        key: as_string_map(get_field(data, *_FIELD, key)) for key in ("labels", "annotations")
    }
    if not name or "CreateNamespace=true" not in options or not any(metadata.values()):
        return
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, **metadata}}
    path = (*application.root, *_FIELD)
    manifest = InlineManifest(json.dumps(namespace), (*owner.root, *path), ("metadata",))
    target = owner.build_target(InlineSpec(owner.file, owner.document, (manifest,)), *path)
    yield replace(
        target, name=f"{application.title}, namespace", apply_method=ApplyMethod.NAMESPACE_METADATA
    )
