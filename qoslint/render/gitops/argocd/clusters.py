"""The clusters that are registered in Argo CD."""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType
from typing import NamedTuple

from qoslint.core.fields import as_string_map, get_field, get_str
from qoslint.render.secrets import is_encrypted_value, read_data_entries

SECRET_TYPE_LABEL = "argocd.argoproj.io/secret-type"


class ArgoCluster(NamedTuple):
    """A cluster that Applications can deploy to. `server` is "" if it is unknown."""

    name: str
    server: str = ""
    labels: Mapping[str, str] = MappingProxyType({})
    annotations: Mapping[str, str] = MappingProxyType({})
    project: str = ""


IN_CLUSTER = ArgoCluster("in-cluster", "https://kubernetes.default.svc")
"""The cluster that Argo CD runs in, which needs no Secret."""


def is_cluster_secret(data: object) -> bool:
    """Return whether an object is a Secret that registers a cluster."""
    secret_type = get_str(data, "metadata", "labels", SECRET_TYPE_LABEL)
    return get_str(data, "kind") == "Secret" and secret_type == "cluster"


def read_cluster_secret(data: object) -> ArgoCluster | None:
    """Return the cluster that a Secret registers, or None (Argo CD util/db SecretToCluster).

    If the name is missing or encrypted, the name of the Secret is used.
    """
    if not is_cluster_secret(data):
        return None
    entries = {k: v for k, v in read_data_entries(data).items() if not is_encrypted_value(v)}
    return ArgoCluster(
        entries.get("name") or get_str(data, "metadata", "name"),
        entries.get("server", "").rstrip("/"),
        as_string_map(get_field(data, "metadata", "labels")),
        as_string_map(get_field(data, "metadata", "annotations")),
        entries.get("project", ""),
    )
