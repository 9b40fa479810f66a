"""Admission must neither crash nor hang on hostile input."""

from __future__ import annotations

import time
from contextlib import suppress

import pytest

from qoslint.k8s.admission.chain import admit_pod
from qoslint.k8s.admission.scope import load_scope
from qoslint.k8s.api.decoding import DecodeError
from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.validation.field import MAX_ERRORS
from qoslint.k8s.api.workloads import decode_pod_spec
from tests.k8s.builders import validate_object

FEATURES = resolve_features("1.36")
MANY = 5000


@pytest.fixture(autouse=True)
def cpu_time_limit():
    start = time.process_time()
    yield
    assert time.process_time() - start < 10


def admit_spec(spec, **objects):
    return admit_pod(decode_pod_spec(spec), load_scope(FEATURES, **objects).scope)


def make_containers(**fields):
    return [{"name": f"c{n}", "image": "i", **fields} for n in range(MANY)]


@pytest.mark.slow
def test_a_pod_of_thousands_of_containers_is_admitted():
    resources = {"limits": {"cpu": "1", "memory": "1Gi"}}
    spec = {
        "containers": make_containers(resources=resources),
        "resources": {"limits": {"cpu": "9k"}},
    }
    item = {"type": "Container", "default": {"ephemeral-storage": "1Gi"}, "max": {"cpu": "2"}}
    limits = [{"metadata": {"name": "l"}, "spec": {"limits": [item]}}]
    quota = [{"metadata": {"name": "q"}, "spec": {"hard": {"cpu": "1M"}}}]
    (outcome,) = admit_spec(spec, limit_ranges=limits, quotas=quota)
    assert outcome.admitted


def test_a_pod_of_thousands_of_sidecars_is_admitted():
    resources = {"requests": {"cpu": "1", "memory": "1Gi"}}
    sidecars = make_containers(resources=resources, restartPolicy="Always")
    (outcome,) = admit_spec(
        {"containers": [{"name": "c", "image": "i"}], "initContainers": sidecars}
    )
    assert outcome.admitted


def test_error_count_is_capped():
    (outcome,) = admit_spec(
        {"containers": make_containers(image="", resources={"limits": {"x": "-1"}})}
    )
    assert len(outcome.rejections) == MAX_ERRORS


def test_rejects_thousands_of_missing_claims():
    claims = [{"name": f"x{n}"} for n in range(MANY)]
    known = [{"name": f"y{n}"} for n in range(MANY)]
    spec = {"containers": make_containers()[:1], "resourceClaims": known}
    spec["containers"][0]["resources"] = {"claims": claims}
    (outcome,) = admit_spec(spec)
    assert len(outcome.rejections) == MAX_ERRORS


def test_rejects_thousands_of_invalid_resources():
    names = {f"r{n}": "1" for n in range(MANY)}
    (outcome,) = admit_spec(
        {"containers": [{"name": "c", "image": "i", "resources": {"limits": names}}]}
    )
    assert len(outcome.rejections) == MAX_ERRORS


def test_rejects_thousands_of_invalid_quota_scopes():
    spec = {"hard": {f"r{n}": "1" for n in range(MANY)}, "scopes": ["x"] * MANY}
    loaded = load_scope(FEATURES, quotas=[{"metadata": {"name": "q"}, "spec": spec}])
    assert len(loaded.errors) == MAX_ERRORS


@pytest.mark.parametrize(
    "text", ["9" * 10_000, "1e9999999999", "0." + "0" * 10_000 + "1", "-" * 10_000]
)
def test_rejects_oversized_quantities(text):
    spec = {"containers": [{"name": "c", "image": "i", "resources": {"limits": {"cpu": text}}}]}
    with pytest.raises(DecodeError):
        decode_pod_spec(spec)


@pytest.mark.parametrize("text", ["1" * 1000, "1e1000", "1e-1000", "9" * 999 + "Ei"])
def test_the_longest_quantities_are_added_and_compared(text):
    limits = {"limits": {"cpu": text, "memory": text}}
    spec = {"containers": make_containers(resources=limits)[:3], "resources": limits}
    item = {"type": "Pod", "maxLimitRequestRatio": {"cpu": text}, "max": {"memory": text}}
    ranges = [{"metadata": {"name": "l"}, "spec": {"limits": [item]}}]
    quotas = [{"metadata": {"name": "q"}, "spec": {"hard": {"limits.cpu": text}}}]
    assert admit_spec(spec, limit_ranges=ranges, quotas=quotas)


NESTED: object = "x"
for _ in range(500):
    NESTED = {"a": [NESTED]}


@pytest.mark.parametrize(
    "value",
    [
        None,
        [],
        {},
        "x",
        1,
        -1.5,
        float("nan"),
        float("inf"),
        10**400,
        True,
        "\ud800",
        "\0",
        "-" * 10_000,
        "a-" * 100_000,
        [None],
        [{}],
        {"": None},
        {"a": {"b": {}}},
        NESTED,
    ],
    ids=lambda value: type(value).__name__,
)
def test_arbitrary_field_values_do_not_crash(value):
    fields = (
        *("containers", "initContainers", "ephemeralContainers", "resources", "overhead"),
        *("priority", "priorityClassName", "preemptionPolicy", "runtimeClassName", "os"),
        *("nodeSelector", "tolerations", "affinity", "volumes", "resourceClaims", "nodeName"),
        *("activeDeadlineSeconds", "terminationGracePeriodSeconds", "restartPolicy"),
    )
    for field in fields:
        check_spec({field: value})
    for field in ("name", "image", "resources", "resizePolicy", "restartPolicy"):
        check_spec({"containers": [{field: value}]})
    for field in ("limits", "requests", "claims"):
        check_spec({"containers": [{"resources": {field: value}}]})
        check_spec({"containers": [{"resources": {field: {"cpu": value}}}]})
    for kind in ("Deployment", "StatefulSet", "DaemonSet", "ReplicaSet"):
        for field in ("selector", "template", "replicas", "strategy", "updateStrategy"):
            check_object("apps/v1", kind, {field: value})
    for field in ("selector", "template", "parallelism", "schedule", "jobTemplate", "timeZone"):
        check_object("batch/v1", "Job", {field: value})
        check_object("batch/v1", "CronJob", {field: value})
    objects = [value, {"metadata": value}, {"spec": value}, {"spec": {"limits": value}}]
    objects += [{"spec": {"hard": value}}, {"overhead": value}, {"value": value}]
    load_scope(
        FEATURES,
        limit_ranges=objects,
        priority_classes=objects,
        runtime_classes=objects,
        quotas=objects,
    )


def check_spec(spec):
    with suppress(DecodeError):
        assert admit_spec(spec)


def check_object(version, kind, spec):
    data = {"apiVersion": version, "kind": kind, "metadata": {"name": "w"}, "spec": spec}
    for rejection in validate_object(data, FEATURES):
        assert rejection.message
