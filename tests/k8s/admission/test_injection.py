"""Container injection and the reinvocation of admission plugins."""

import pytest

from qoslint.k8s.admission.chain import admit_pod
from qoslint.k8s.admission.injection import ContainerInjection, Injection
from qoslint.k8s.admission.scope import load_scope
from qoslint.k8s.api.admission_outcome import AdmissionStage
from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.pod import Container, ContainerType, ResourceList, Resources
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.api.workloads import decode_pod_spec

APP = {"name": "app", "image": "i"}


def make_container(name, type_=ContainerType.CONTAINER, **resources):
    lists = {
        key: ResourceList((name, parse_quantity(text)) for name, text in entries.items())
        for key, entries in resources.items()
    }
    policy = "Always" if type_ is ContainerType.SIDECAR else None
    return Container(name, type_, Resources(**lists), "i", policy)


def admit_with_injection(spec, *added, version="1.36", priority_class_name="", **objects):
    scope = load_scope(resolve_features(version), **objects).scope
    injection = Injection("mesh", added, priority_class_name)
    return admit_pod(decode_pod_spec(spec), scope, (), [injection])


def make_limit_range(name="limits", **item):
    spec = {"limits": [{"type": "Container", **item}]}
    return {"metadata": {"name": name}, "spec": spec}


@pytest.mark.parametrize("version", ["1.34", "1.35", "1.36"])
def test_rejects_proxy_exceeding_defaulted_pod_request(version):
    """The pod-level request is copied from the container's on decode, before the webhook."""
    app = {**APP, "resources": {"requests": {"cpu": "1"}}}
    spec = {"containers": [app], "resources": {"limits": {"cpu": "2"}}}
    proxy = make_container("proxy", requests={"cpu": "100m"})
    (outcome,) = admit_with_injection(spec, ContainerInjection(proxy), version=version)
    assert [item.message for item in outcome.rejections] == [
        'spec.resources.requests[cpu]: Invalid value: "1": '
        "must be greater than or equal to aggregate container requests of 1100m"
    ]


def test_priority_plugin_rejects_injected_class():
    high = {"metadata": {"name": "high"}, "value": 1000}
    (outcome,) = admit_with_injection(
        {"containers": [APP]}, priority_class_name="high", priority_classes=[high]
    )
    assert [(item.stage, item.message) for item in outcome.rejections] == [
        (
            AdmissionStage.PRIORITY,
            "the integer value of priority (0) must not be provided in pod spec; priority "
            "admission controller computed 1000 from the given PriorityClass name",
        )
    ]


def test_limits_of_an_injected_container_become_its_requests():
    (outcome,) = admit_with_injection(
        {"containers": [APP]}, ContainerInjection(make_container("proxy", limits={"cpu": "1"}))
    )
    assert outcome.pod.containers[1].resources.requests["cpu"].nanos == 10**9


def test_limit_range_defaults_injected_container():
    (outcome,) = admit_with_injection(
        {"containers": [APP]},
        ContainerInjection(make_container("proxy")),
        limit_ranges=[make_limit_range(max={"cpu": "1"})],
    )
    assert [str(item.resources.limits["cpu"]) for item in outcome.pod.containers] == ["1", "1"]


def test_change_paths_shift_after_prepended_containers():
    spec = {"containers": [APP], "initContainers": [{"name": "init", "image": "i"}]}
    (outcome,) = admit_with_injection(
        spec,
        ContainerInjection(make_container("first", ContainerType.INIT), prepend=True),
        ContainerInjection(make_container("second", ContainerType.SIDECAR), prepend=True),
        ContainerInjection(make_container("proxy"), prepend=True),
        limit_ranges=[make_limit_range(defaultRequest={"cpu": "1"})],
    )
    names = [item.name for _, item in outcome.pod.containers_with_paths()]
    assert names == ["first", "second", "init", "proxy", "app"]
    by_limit_range = [c.path[:2] for c in outcome.changes if c.stage is AdmissionStage.LIMIT_RANGER]
    assert by_limit_range == [
        ("initContainers", 2),
        ("containers", 1),
        ("initContainers", 0),
        ("initContainers", 1),
        ("containers", 0),
    ]


def test_injected_paths_never_map_to_authored_containers():
    spec = {"containers": [APP], "initContainers": [{"name": "init", "image": "i"}]}
    (outcome,) = admit_with_injection(
        spec,
        ContainerInjection(make_container("first", ContainerType.INIT), prepend=True),
        ContainerInjection(make_container("last", ContainerType.INIT)),
        ContainerInjection(make_container("proxy"), prepend=True),
    )
    paths = [outcome.to_authored_path((*path, "resources")) for path, _ in iter_containers(outcome)]
    assert paths == [
        ("initContainers",),
        ("initContainers", 0, "resources"),
        ("initContainers",),
        ("containers",),
        ("containers", 0, "resources"),
    ]
    assert outcome.to_authored_path(("priority",)) == ("priority",)


def iter_containers(outcome):
    return outcome.pod.containers_with_paths()


def test_changes_record_injector_name():
    (outcome,) = admit_with_injection(
        {"containers": [APP]}, ContainerInjection(make_container("proxy", requests={"cpu": "100m"}))
    )
    injected = [
        (c.path, c.after, c.injector) for c in outcome.changes if c.stage is AdmissionStage.INJECTOR
    ]
    assert injected == [
        (("containers", 1, "name"), "proxy", "mesh"),
        (("containers", 1, "resources", "requests", "cpu"), "100m", "mesh"),
    ]


def test_merged_container_keeps_declared_values():
    authored = {"name": "proxy", "image": "auto", "resources": {"requests": {"cpu": "300m"}}}
    proxy = make_container("proxy", requests={"cpu": "1", "memory": "1Gi"})
    (outcome,) = admit_with_injection(
        {"containers": [authored, APP]}, ContainerInjection(proxy, merge=True)
    )
    merged = outcome.pod.containers[1]
    assert (merged.name, merged.image) == ("proxy", "auto")
    assert {key: str(item) for key, item in merged.resources.requests.items()} == {
        "cpu": "300m",
        "memory": "1Gi",
    }
    assert outcome.to_authored_path(("containers", 1)) == ("containers", 0)
    assert outcome.to_authored_path(("containers", 0)) == ("containers", 1)


def test_unmerged_container_is_rejected_as_duplicate():
    authored = {"name": "proxy", "image": "i"}
    (outcome,) = admit_with_injection(
        {"containers": [authored]}, ContainerInjection(make_container("proxy"))
    )
    assert "Duplicate value" in outcome.rejections[0].message


def test_limit_range_order_can_differ_after_injection():
    ranges = [
        make_limit_range("a", defaultRequest={"cpu": "1"}),
        make_limit_range("b", defaultRequest={"cpu": "2"}),
    ]
    outcomes = admit_with_injection(
        {"containers": [APP]}, ContainerInjection(make_container("proxy")), limit_ranges=ranges
    )
    requests = {
        tuple(str(item.resources.requests["cpu"]) for item in outcome.pod.containers)
        for outcome in outcomes
    }
    assert requests == {("1", "1"), ("1", "2"), ("2", "1"), ("2", "2")}
    assert {(item.limit_range_order, item.reinvocation_order) for item in outcomes} == {
        ((0, 1), ()),
        ((0, 1), (1, 0)),
        ((1, 0), ()),
        ((1, 0), (0, 1)),
    }


@pytest.mark.parametrize(("ranges", "results", "known"), [(8, 64, True), (9, 64, False)])
def test_too_many_orders_make_outcome_unknown(ranges, results, known):
    """Any LimitRange can come first, both before and after injection."""
    conflicting = [
        make_limit_range(f"l{n}", defaultRequest={"cpu": str(n)}) for n in range(1, ranges + 1)
    ]
    outcomes = admit_with_injection(
        {"containers": [APP]}, ContainerInjection(make_container("proxy")), limit_ranges=conflicting
    )
    assert len(outcomes) == results
    assert all(outcome.admitted is (True if known else None) for outcome in outcomes)


def test_pod_rejected_before_webhooks_is_not_injected():
    spec = {"containers": [APP], "priorityClassName": "nowhere"}
    (outcome,) = admit_with_injection(spec, ContainerInjection(make_container("proxy")))
    assert len(outcome.rejections) == 1
    assert len(outcome.pod.containers) == 1
