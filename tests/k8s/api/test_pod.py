"""Equality, hashing and immutability of the pod model."""

from __future__ import annotations

import pytest

from qoslint.k8s.api.pod import Container, ContainerType, Pod, ResourceList, Resources
from qoslint.k8s.api.quantity import parse_quantity

CPU_FIRST = {"cpu": parse_quantity("1"), "memory": parse_quantity("1Gi")}
MEMORY_FIRST = {"memory": parse_quantity("1Gi"), "cpu": parse_quantity("1")}


def test_resource_list_ignores_input_order():
    a, b = ResourceList(CPU_FIRST), ResourceList(MEMORY_FIRST)
    assert a == b
    assert len({a, b}) == 1
    assert [*b] == ["cpu", "memory"]


def test_resource_lists_that_print_differently_are_not_equal():
    assert ResourceList({"cpu": parse_quantity("1")}) != ResourceList(
        {"cpu": parse_quantity("1000m")}
    )


def test_with_items_does_not_mutate_original():
    first = ResourceList({"cpu": parse_quantity("1")})
    second = first.with_items({"cpu": parse_quantity("2"), "memory": parse_quantity("1Gi")})
    assert (str(first["cpu"]), str(second["cpu"]), len(second)) == ("1", "2", 2)


def test_equal_pods_hash_alike():
    def pod(quantities):
        return Pod((Container("c", resources=Resources(ResourceList(quantities))),))

    assert {pod(CPU_FIRST): "evaluated"}[pod(MEMORY_FIRST)] == "evaluated"


def test_pod_is_immutable():
    with pytest.raises(AttributeError):
        Pod(()).priority = 1  # type: ignore[misc]


def test_init_container_paths_come_first():
    init = Container("i", ContainerType.INIT)
    paths = [
        path for path, _ in Pod((Container("a"), Container("b")), (init,)).containers_with_paths()
    ]
    assert paths == [("initContainers", 0), ("containers", 0), ("containers", 1)]


def test_rounding_twice_returns_same_object():
    authored = ResourceList({"cpu": parse_quantity("1500u"), "memory": parse_quantity("1Gi")})
    rounded = authored.round_up_milli()
    assert {name: str(quantity) for name, quantity in rounded.items()} == {
        "cpu": "2m",
        "memory": "1Gi",
    }
    assert rounded.round_up_milli() is rounded
    assert authored.round_up_milli() == rounded != authored
