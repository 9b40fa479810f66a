"""The cluster that a GitOps object sends its target to."""

from __future__ import annotations

from dataclasses import replace

from qoslint.core.fields import Fields, get_field, get_str
from qoslint.core.results.findings import Remark
from qoslint.gitops.applying import find_default_method
from qoslint.gitops.objects import GitOpsObject, TargetResolution
from qoslint.renderers.target import RenderTarget, UnresolvedTarget
from qoslint.source.document import ApplyMethod
from qoslint.source.files.urls import (
    strip_credentials,
    strip_query_credentials,
    strip_server_credentials,
)

IN_CLUSTER = "in-cluster"
"""Argo CD's name for its own cluster."""

_GENERIC_NAMES = ("admin", "cluster", "kubeconfig", "remote", "spoke", "target", "vcluster")
_LOCAL_HOSTS = ("kubernetes.default.svc", "kubernetes.default.svc.cluster.local")


def strip_destination_credentials(destination: str) -> str:
    """Remove the credentials from a server URL. A cluster name such as `admin@prod` stays whole."""
    if "://" in destination:
        return strip_server_credentials(destination)
    return strip_credentials(strip_query_credentials(destination))


def normalize_destination(destination: str) -> str:
    """Return a cluster name unchanged, and a URL without scheme, credentials and default port."""
    address = strip_destination_credentials(destination).removeprefix("https://")
    address = address.rstrip("/").removesuffix(":443")
    return IN_CLUSTER if address in _LOCAL_HOSTS else address


def clean_cluster_name(name: str) -> str:
    """Return the name of a cluster that a file or an option calls by a server with a credential.

    Any other name is the user's choice, and stays as it is.
    """
    return name if strip_query_credentials(name) == name else normalize_destination(name)


def add_destination(
    resolution: TargetResolution, owner: GitOpsObject, generated: Fields | None = None
) -> TargetResolution:
    """Record where `owner`, or the Application `generated` from it, deploys a target.

    An owner that names no other cluster deploys to its own cluster.
    """
    if isinstance(resolution, Remark):
        return resolution
    spec = get_field(generated or owner.data, "spec")
    parent = owner.document.source.route
    destination = normalize_destination(
        get_str(spec, "destination", "name")
        or strip_server_credentials(get_str(spec, "destination", "server"))
        or _name_remote_cluster(get_field(spec, "kubeConfig"), owner.namespace)
    )
    if isinstance(resolution, RenderTarget) and resolution.apply_method is ApplyMethod.UNKNOWN:
        resolution = replace(resolution, apply_method=find_default_method(owner.kind, spec))
    if isinstance(resolution, UnresolvedTarget):
        stated = get_str(spec, "destination", "namespace") or get_str(spec, "targetNamespace")
        default = owner.namespace if owner.kind == "HelmRelease" else None
        resolution = replace(resolution, namespace=stated or default)
    return replace(
        resolution,
        deployer=owner.kind,
        deployer_name=owner.name,
        declared_by=(owner.document.source.id, owner.document.number),
        variant=parent.variant,
        listed=parent.listed,
        destination=parent.destination if destination in ("", IN_CLUSTER) else destination,
    )


def _name_remote_cluster(kube_config: object, namespace: str | None) -> str:
    """Name a cluster after its kubeconfig Secret, or its namespace if the name is generic."""
    name = get_str(kube_config, "secretRef", "name") or get_str(kube_config, "configMapRef", "name")
    name = name.removesuffix("-kubeconfig").removeprefix("kubeconfig-")
    return namespace if name in _GENERIC_NAMES and namespace else name
