"""Where the files of Talos and k3s, which have no `kind`, keep the settings of the kubelet."""

from __future__ import annotations

from qoslint.core.span import FieldPath, get_at_path

TALOS_KUBELET: FieldPath = ("machine", "kubelet")
TALOS_CONFIG: FieldPath = (*TALOS_KUBELET, "extraConfig")
TALOS_FLAGS: FieldPath = (*TALOS_KUBELET, "extraArgs")
K3S_FLAG_KEYS = ("kubelet-arg", "kubelet-arg+")
"""The suffix `+` appends to the flags of an earlier file."""


def has_kubelet_settings(data: object) -> bool:
    """Return whether the data of a document sets fields or flags of the kubelet."""
    paths = (TALOS_CONFIG, TALOS_FLAGS, *((key,) for key in K3S_FLAG_KEYS))
    return any(get_at_path(data, path) for path in paths)
