"""Pod admission, compared field by field with results recorded from Kubernetes.

Up to v1.33, Kubernetes prints some bad values as Go dumps or unquoted (`Invalid value:
resource.Quantity{...}`), so only the path, error type and detail are compared. Where Go map order
selects one of several errors, the vectors list all of them, sorted.
"""

from __future__ import annotations

import pytest

from qoslint.k8s.api.admission_outcome import AdmissionStage
from qoslint.k8s.api.decoding import DecodeError
from qoslint.k8s.api.workloads import decode_pod_spec
from tests.k8s.admission.builders import (
    evaluate_admission,
    load_vector_scope,
    reconcile_messages,
    serialize_scope_objects,
)
from tests.k8s.builders import validate_object

STAGES = {
    AdmissionStage.DECODE: "decode",
    AdmissionStage.PRIORITY: "priority",
    AdmissionStage.VALIDATION: "validation",
    AdmissionStage.LIMIT_RANGER: "limitranger-validate",
}


@pytest.mark.vectors("admission")
def test_pod_admission_matches_kubernetes(vectors):
    vectors.check(lambda row: evaluate_vector(row, vectors.features))


def evaluate_vector(row, features):
    inputs, pod = row["in"], row["in"]["pod"]
    loaded = load_vector_scope(inputs, features)
    result = serialize_scope_objects(inputs, loaded)
    try:
        decoded = decode_pod_spec(pod["spec"], pod["metadata"].get("annotations", {}))
    except DecodeError as error:
        rejected = {"accepted": False, "stage": "decode", "errors": [error.message]}
        return reconcile_messages(row, {**result, **rejected}, features)
    metadata = validate_object(pod, features)
    actual = {**result, **evaluate_admission(row, decoded, loaded.scope, metadata)}
    return reconcile_messages(row, actual, features)
