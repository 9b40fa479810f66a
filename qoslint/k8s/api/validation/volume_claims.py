"""Validation of the size of a volume claim.

Mirrors the storage check of `pkg/apis/core/validation/validation.go
ValidatePersistentVolumeClaimSpec` (v1.34). It also applies to the template of an ephemeral volume,
and to those of a StatefulSet (`pkg/apis/apps/validation/validation.go
validateVolumeClaimTemplates`). A server without that last function accepts the StatefulSet, and
then rejects its claims.
"""

from __future__ import annotations

from qoslint.k8s.api.quantity import Quantity

STORAGE = "storage"


def is_valid_claim_size(size: Quantity) -> bool:
    """Return whether a claim may request this much storage.

    The request is required. A limit does not become the request, as it does in a container.
    """
    return size.nanos > 0
