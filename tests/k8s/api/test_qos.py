"""Edge cases and properties of the QoS class."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.pod import Container, ContainerType, Pod, ResourceList, Resources
from qoslint.k8s.api.qos import QOSClass, compute_pod_qos, find_guaranteed_obstacles
from qoslint.k8s.api.quantity import parse_quantity

RANK = [QOSClass.BEST_EFFORT, QOSClass.BURSTABLE, QOSClass.GUARANTEED]
CPU_AND_MEMORY = {"cpu": "1", "memory": "1Gi"}
FEATURES = resolve_features("1.36")


def make_resources(requests=(), limits=()):
    return Resources(*(make_resource_list(texts) for texts in (requests, limits)))


def make_resource_list(texts):
    return ResourceList({name: parse_quantity(text) for name, text in dict(texts).items()})


def make_container(requests=(), limits=(), type=ContainerType.CONTAINER):
    return Container("c", type, make_resources(requests, limits))


def compute_qos(*containers, version="1.36", **fields):
    return compute_pod_qos(Pod(containers, **fields), resolve_features(version))


def test_equal_requests_and_limits_of_cpu_and_memory_are_guaranteed():
    assert compute_qos(make_container(CPU_AND_MEMORY, CPU_AND_MEMORY)) is QOSClass.GUARANTEED


def test_a_limit_of_cpu_alone_is_burstable_though_request_equals_limit():
    assert compute_qos(make_container({"cpu": "1"}, {"cpu": "1"})) is QOSClass.BURSTABLE


def test_requests_alone_are_burstable():
    assert compute_qos(make_container(CPU_AND_MEMORY)) is QOSClass.BURSTABLE


def test_one_container_without_resources_makes_a_guaranteed_pod_burstable():
    assert (
        compute_qos(make_container(CPU_AND_MEMORY, CPU_AND_MEMORY), make_container())
        is QOSClass.BURSTABLE
    )


@pytest.mark.parametrize("type", [ContainerType.INIT, ContainerType.SIDECAR])
def test_an_init_container_of_either_type_counts(type):
    pod = Pod(
        (make_container(CPU_AND_MEMORY, CPU_AND_MEMORY),),
        init_containers=(make_container(type=type),),
    )
    assert compute_pod_qos(pod, FEATURES) is QOSClass.BURSTABLE


def test_zero_counts_as_absent():
    zero = {"cpu": "0", "memory": "0"}
    assert compute_qos(make_container(zero, zero)) is QOSClass.BEST_EFFORT


def test_a_billionth_of_a_byte_counts():
    assert compute_qos(make_container({"memory": "1n"})) is QOSClass.BURSTABLE


def test_other_resources_do_not_count():
    other = {"ephemeral-storage": "1Gi", "hugepages-2Mi": "2Mi", "nvidia.com/gpu": "1"}
    assert compute_qos(make_container(other, other)) is QOSClass.BEST_EFFORT


def test_overhead_does_not_count():
    assert (
        compute_qos(make_container(), overhead=make_resource_list(CPU_AND_MEMORY))
        is QOSClass.BEST_EFFORT
    )


def test_values_are_compared_and_not_their_text():
    same = {"cpu": "1000m", "memory": "1073741824"}
    assert compute_qos(make_container(same, CPU_AND_MEMORY)) is QOSClass.GUARANTEED


@pytest.mark.parametrize(
    ("version", "expected"),
    [
        ("1.33", QOSClass.GUARANTEED),
        ("1.34", QOSClass.BEST_EFFORT),
        ("1.36", QOSClass.BEST_EFFORT),
        ("1.37", QOSClass.GUARANTEED),
    ],
)
def test_empty_pod_level_block_overrides_containers_in_1_34_to_1_36(version, expected):
    assert (
        compute_qos(
            make_container(CPU_AND_MEMORY, CPU_AND_MEMORY), version=version, resources=Resources()
        )
        is expected
    )


def test_empty_pod_level_block_is_no_obstacle_to_guaranteed_in_1_37():
    pod = Pod((make_container(CPU_AND_MEMORY, CPU_AND_MEMORY),), resources=Resources())
    assert list(find_guaranteed_obstacles(pod, resolve_features("1.37"))) == []


def test_pod_level_resources_alone_make_pod_guaranteed():
    assert (
        compute_qos(make_container(), resources=make_resources(CPU_AND_MEMORY, CPU_AND_MEMORY))
        is QOSClass.GUARANTEED
    )


def test_pod_level_hugepages_override_containers():
    pages = make_resources({"hugepages-2Mi": "2Mi"}, {"hugepages-2Mi": "2Mi"})
    for version in ("1.34", "1.37"):
        qos = compute_qos(
            make_container(CPU_AND_MEMORY, CPU_AND_MEMORY), version=version, resources=pages
        )
        assert qos is QOSClass.BEST_EFFORT


amounts = st.sampled_from(["0", "1", "2", "500m"])
resource_lists = st.dictionaries(st.sampled_from(["cpu", "memory", "nvidia.com/gpu"]), amounts)


def make_valid_container(requests, limits):
    """Return a container with limits copied to requests and no request above its limit."""
    defaulted = {**limits, **requests}
    for name in limits:
        if parse_quantity(defaulted[name]).nanos > parse_quantity(limits[name]).nanos:
            defaulted[name] = limits[name]
    return make_container(defaulted, limits)


container_lists = st.lists(
    st.builds(make_valid_container, resource_lists, resource_lists), min_size=1, max_size=4
)


@given(container_lists)
@pytest.mark.slow
def test_per_container_and_summed_algorithms_agree(containers):
    """v1.37 compares block by block, earlier versions sum first."""
    classes = {compute_block_qos(c.resources) for c in containers}
    expected = classes.pop() if len(classes) == 1 else QOSClass.BURSTABLE
    assert compute_qos(*containers) is expected


def compute_block_qos(resources):
    pairs = [
        [
            list_.get(name, parse_quantity("0")).nanos
            for list_ in (resources.requests, resources.limits)
        ]
        for name in ("cpu", "memory")
    ]
    if not any(map(sum, pairs)):
        return QOSClass.BEST_EFFORT
    full = all(request == limit != 0 for request, limit in pairs)
    return QOSClass.GUARANTEED if full else QOSClass.BURSTABLE


@given(container_lists, st.sampled_from(["cpu", "memory"]))
@pytest.mark.slow
def test_adding_a_limit_never_lowers_the_class(containers, name):
    first, *rest = containers
    if name not in first.resources.limits:
        limit = first.resources.requests.get(name, parse_quantity("1"))
        limited = Resources(
            first.resources.requests.with_items({name: limit}),
            first.resources.limits.with_items({name: limit}),
        )
        before, after = (
            compute_qos(first, *rest),
            compute_qos(Container("c", first.type, limited), *rest),
        )
        assert RANK.index(after) >= RANK.index(before)
