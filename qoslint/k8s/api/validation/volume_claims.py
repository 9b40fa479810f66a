"""Validation of the size of a volume claim.

Mirrors the storage check of `pkg/apis/core/validation/validation.go
ValidatePersistentVolumeClaimSpec` (v1.34). It also applies to the template of an ephemeral volume,
and to those of a StatefulSet (`pkg/apis/apps/validation/validation.go
validateVolumeClaimTemplates`). A server without that last function accepts the StatefulSet, and
then rejects its claims.
"""

from __future__ import annotations

from qoslint.k8s.api.quantity import Quantity
from qoslint.k8s.api.validation.field import ROOT_FIELD, FieldError, invalid, required

STORAGE = "storage"


def validate_claim_size(size: Quantity | None) -> FieldError | None:
    """Return the error for a claim's request of storage, which is None if the key is absent.

    A limit does not become the request, as it does in a container.
    """
    field = ROOT_FIELD.child("spec").child("resources").key(STORAGE)
    if size is None:
        return required(field)
    if size.nanos <= 0:
        return invalid(field, str(size), "must be greater than zero")
    return None
