"""Admission of workloads and their pods, compared as in `test_pod_vectors`."""

from __future__ import annotations

import pytest

from qoslint.k8s.admission.chain import iter_pod_warnings
from qoslint.k8s.api.admission_outcome import AdmissionStage
from qoslint.k8s.api.defaults import set_template_defaults
from qoslint.k8s.api.validation.field import ROOT_FIELD
from qoslint.k8s.api.workloads import decode_workload, get_pod_template
from tests.k8s.admission.builders import (
    evaluate_admission,
    load_vector_scope,
    reconcile_messages,
    serialize_resources,
    serialize_scope_objects,
)
from tests.k8s.builders import validate_object

STAGES = {
    AdmissionStage.DECODE: "decode-workload",
    AdmissionStage.VALIDATION: "validation-workload",
}


@pytest.mark.vectors("workload")
def test_workload_admission_matches_kubernetes(vectors):
    vectors.check(lambda row: evaluate_vector(row, vectors.features))


def evaluate_vector(row, features):
    inputs, workload = row["in"], row["in"]["object"]
    loaded = load_vector_scope(inputs, features)
    result = serialize_scope_objects(inputs, loaded)
    rejections = validate_object(workload, features)
    if rejections:
        messages = sorted(rejection.message for rejection in rejections)
        rejected = {"accepted": False, "stage": STAGES[rejections[0].stage], "errors": messages}
        if rejections[0].stage is AdmissionStage.VALIDATION:
            rejected |= {"workloadAccepted": False, **result}
        return reconcile_messages(row, rejected, features)
    template = get_pod_template(decode_workload(workload))
    stored = set_template_defaults(template.spec, features)
    containers = [serialize_container(container) for _, container in stored.containers_with_paths()]
    result |= {"workloadAccepted": True, "templateContainers": containers}
    if messages := sorted(
        w.message for w in iter_pod_warnings(stored, ROOT_FIELD.at((*template.path, "spec")))
    ):
        result["workloadWarnings"] = messages
    actual = result | evaluate_admission(row, template.spec, loaded.scope, ())
    return reconcile_messages(row, actual, features)


def serialize_container(container):
    blocks = {
        key: block for key, block in serialize_resources(container.resources).items() if block
    }
    return {"name": container.name, **blocks}
