"""Pod admission, compared field by field with results recorded from Kubernetes.

Up to v1.33, Kubernetes prints some bad values as Go dumps or unquoted (`Invalid value:
resource.Quantity{...}`), so only the path, error type and detail are compared. Where Go map order
selects one of several errors, the vectors list all of them, sorted.
"""

from __future__ import annotations

from itertools import groupby, permutations

import pytest

from qoslint.k8s.admission.chain import (
    admit_pod,
    apply_pod_defaults,
    get_admission_warnings,
)
from qoslint.k8s.admission.limit_ranges import apply_limit_range_defaults, decode_limit_range
from qoslint.k8s.admission.scope import load_scope
from qoslint.k8s.api.admission_outcome import AdmissionStage
from qoslint.k8s.api.decoding import DecodeError
from qoslint.k8s.api.defaults import set_defaults_pod
from qoslint.k8s.api.qos import compute_pod_qos
from qoslint.k8s.api.workloads import decode_pod_spec
from tests.k8s.admission.test_stored_pod_vectors import evaluate_pod, format_quantities
from tests.k8s.helpers import validate_object

STAGES = {
    AdmissionStage.DECODE: "decode",
    AdmissionStage.PRIORITY: "priority",
    AdmissionStage.VALIDATION: "validation",
    AdmissionStage.LIMIT_RANGER: "limitranger-validate",
}
KINDS = ("limitRanges", "priorityClasses", "runtimeClasses")
LISTS = {
    "max": "max",
    "min": "min",
    "default": "default",
    "defaultRequest": "default_request",
    "maxLimitRequestRatio": "max_limit_request_ratio",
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


def load_vector_scope(inputs, features):
    return load_scope(
        features,
        limit_ranges=inputs.get("limitRanges", ()),
        priority_classes=inputs.get("priorityClasses", ()),
        runtime_classes=inputs.get("runtimeClasses", ()),
    )


def serialize_scope_objects(inputs, loaded):
    kinds = {"limitRanges": "LimitRange", "priorityClasses": "PriorityClass"}
    result = {}
    for key in filter(inputs.get, KINDS):
        kind = kinds.get(key, "RuntimeClass")
        result[key] = []
        for index, data in enumerate(inputs[key]):
            errors = [e for e in loaded.errors if (e.kind, e.index) == (kind, index)]
            result[key].append(serialize_object(data, errors))
            if key == "limitRanges" and not errors:
                result[key][-1]["limits"] = list(
                    map(serialize_limit_range_item, decode_limit_range(data).limits)
                )
    return result


def serialize_object(data, errors):
    if not errors:
        return {"name": data["metadata"]["name"], "valid": True}
    if errors[0].stage is AdmissionStage.DECODE:
        return {"valid": False, "errors": [f"decode: {errors[0].message}"]}
    messages = sorted(error.message for error in errors)
    return {"name": data["metadata"]["name"], "valid": False, "errors": messages}


def serialize_limit_range_item(item):
    lists = {key: format_quantities(getattr(item, name)) for key, name in LISTS.items()}
    return {"type": item.type, **{key: value for key, value in lists.items() if value}}


def evaluate_admission(row, pod, scope, metadata):
    """Admit a decoded pod and return the result in the vector format."""
    outcomes = admit_pod(pod, scope, metadata)
    first = outcomes[0]
    result = {"accepted": bool(first.admitted), **serialize_rejections(row, first, scope)}
    if "priority" not in result.get("stage", ""):
        result["priority"] = {
            "className": first.pod.priority_class_name,
            "value": first.pod.priority,
            "preemptionPolicy": first.pod.preemption_policy,
        }
    if annotation := build_limit_ranger_annotation(first):
        result["limitRangerAnnotation"] = annotation
    if len({outcome.global_default for outcome in outcomes}) > 1:
        result["priorityOrderMatters"] = True
    if first.qos is not None:
        result |= serialize_stored_pod(row, first, scope.features)
    return result | evaluate_all_orders(pod, scope, outcomes)


def evaluate_all_orders(pod, scope, outcomes):
    draft = apply_pod_defaults(pod, scope.features)
    orders = permutations(range(len(scope.limit_ranges)))
    pods = [apply_limit_range_defaults(draft, scope.limit_ranges, order).pod for order in orders]
    choices = len({outcome.global_default for outcome in outcomes})
    different = {list_quantities(pod) for pod in pods}
    assert len(different) * choices == len(outcomes)
    if len(different) == 1:
        return {}
    classes = {str(compute_pod_qos(pod, scope.features)) for pod in pods}
    return {"limitRangeOrderMatters": True, "qosByOrder": sorted(classes)}


def list_quantities(pod):
    return tuple(
        tuple((name, str(quantity)) for name, quantity in resources.items())
        for _, container in pod.containers_with_paths()
        for resources in (container.resources.requests, container.resources.limits)
    )


def serialize_stored_pod(row, outcome, features):
    """Serialize the QoS class and the pod as it would be stored, even if it is rejected."""
    pod, _ = set_defaults_pod(outcome.pod, features)
    values = evaluate_pod(row if "podCgroup" in row["out"] else without_cgroups(row), pod, features)
    for (_, container), value in zip(
        pod.containers_with_paths(), values["containers"], strict=True
    ):
        if container.resize_policy:
            value["resizePolicy"] = dict(container.resize_policy)
    if values["qos"] != outcome.qos:
        values["qosStatus"] = str(outcome.qos)
    if not outcome.admitted:
        keys = ("name", "kind", "requests", "limits", "resizePolicy")
        values["containers"] = [
            {key: value[key] for key in keys if key in value} for value in values["containers"]
        ]
        keep = ("qos", "qosStatus", "containers", "podResources")
        values = {key: value for key, value in values.items() if key in keep}
    if pod.overhead:
        values["overhead"] = format_quantities(pod.overhead)
    if warnings := get_admission_warnings(outcome):
        values["warnings"] = sorted(warning.message for warning in warnings)
    return values


def without_cgroups(row):
    """Return the row without cgroup output, which is not recorded for rejected pods."""
    return {**row, "in": {**row["in"], "full": False}}


def serialize_rejections(row, outcome, scope):
    if not outcome.rejections:
        return {}
    rejecting_stage = outcome.rejections[0].stage
    messages = [rejection.message for rejection in outcome.rejections]
    if rejecting_stage is AdmissionStage.LIMIT_RANGER:
        grouped = groupby(outcome.rejections, key=lambda rejection: rejection.cause.index)
        return {
            "stage": "limitranger-validate",
            "limitRangerErrors": [
                {
                    "limitRange": scope.limit_ranges[index].metadata.name,
                    "errors": sorted(rejection.message for rejection in group),
                }
                for index, group in grouped
            ],
        }
    if rejecting_stage is AdmissionStage.VALIDATION:
        return {"stage": "validation", "errors": sorted(messages)}
    stage = "priority" if rejecting_stage is AdmissionStage.PRIORITY else "runtimeclass"
    if outcome.qos is not None:
        stage = "runtimeclass-validate"
    return {
        "stage": stage,
        "errors": [f'pods "{get_pod_name(row["in"])}" is forbidden: {messages[0]}'],
    }


def get_pod_name(inputs):
    """Return the pod's name in the vectors, which use a fixed suffix for generated names."""
    if "pod" in inputs:
        return inputs["pod"]["metadata"]["name"]
    name = inputs["object"]["metadata"]["name"]
    return f"{name}-28000000-abcde" if inputs["object"]["kind"] == "CronJob" else f"{name}-abcde"


def build_limit_ranger_annotation(outcome):
    """Rebuild the annotation written by the last LimitRange that set a value."""
    changes = [change for change in outcome.changes if change.stage is AdmissionStage.LIMIT_RANGER]
    if not changes:
        return None
    last = max((change.cause.index for change in changes), key=outcome.limit_range_order.index)
    last_changes = [change for change in changes if change.cause.index == last]
    last_changes.sort(
        key=lambda change: (change.path[0], change.path[1], change.path[3] != "requests")
    )
    parts = []
    for (key, index, block), group in groupby(
        last_changes, key=lambda change: (change.path[0], change.path[1], change.path[3])
    ):
        names = ", ".join(sorted(change.path[4] for change in group))
        containers = outcome.pod.containers
        word = "container"
        if key == "initContainers":
            containers, word = outcome.pod.init_containers, "init container"
        parts.append(f"{names} {block[:-1]} for {word} {containers[index].name}")
    return "LimitRanger plugin set: " + "; ".join(parts)


def reconcile_messages(row, actual, features):
    """Before v1.34, accept expected messages that differ only in the printed value."""
    if features.since(34):
        return actual
    for key in ("errors", "limitRanges", "priorityClasses", "runtimeClasses"):
        if key in actual and strip_bad_values(actual[key]) == strip_bad_values(row["out"].get(key)):
            actual = {**actual, key: row["out"][key]}
    return actual


def strip_bad_values(value):
    """Remove the bad values from field errors, and sort lists of errors again."""
    if isinstance(value, dict):
        return {key: strip_bad_values(item) for key, item in value.items()}
    if isinstance(value, list):
        items = [strip_bad_values(item) for item in value]
        return sorted(items) if all(isinstance(item, str) for item in items) else items
    if isinstance(value, str):
        path, _, rest = value.partition(": ")
        kind, _, rest = rest.partition(": ")
        if kind in ("Invalid value", "Unsupported value", "Duplicate value"):
            return ": ".join((path, kind, rest.partition(": ")[2]))
    return value
