"""Decoding of pod specs."""

from __future__ import annotations

import pytest

from qoslint.k8s.api.decoding import DecodeError
from qoslint.k8s.api.pod import NO_RESOURCES, ContainerType, Pod, Resources
from qoslint.k8s.api.workloads import decode_pod_spec
from tests.builders import build_container, build_pod_spec


@pytest.mark.parametrize(
    ("value", "path", "message"),
    [
        ("x", (), "The object must be a mapping, not a string."),
        ({"containers": {}}, ("containers",), "'containers' must be a list, not a mapping."),
        ({"containers": ["c"]}, ("containers", 0), "Item 0 of 'containers' must be a mapping, "),
        (
            build_pod_spec(build_container(name=1)),
            ("containers", 0, "name"),
            "'name' must be a string, not a number.",
        ),
        (
            build_pod_spec(build_container(resources=[])),
            ("containers", 0, "resources"),
            "'resources' must be a mapping, not ",
        ),
        (
            build_pod_spec(build_container(resources={"limits": {"cpu": "1 core"}})),
            ("containers", 0, "resources", "limits", "cpu"),
            "quantities must match the regular expression",
        ),
        (
            build_pod_spec(build_container(resources={"limits": {"cpu": {}}})),
            ("containers", 0, "resources", "limits", "cpu"),
            "quantities must match the regular expression",
        ),
        (
            build_pod_spec(build_container(resources={"requests": {"memory": True}})),
            ("containers", 0, "resources", "requests", "memory"),
            "quantities must match the regular expression",
        ),
        ({"priority": "5"}, ("priority",), "'priority' must be an integer, not a string."),
        ({"priority": 2**31}, ("priority",), "'priority' must fit a 32-bit integer."),
        ({"priority": 1.5}, ("priority",), "'priority' must be an integer, not a number."),
        ({"os": "linux"}, ("os",), "'os' must be a mapping, not a string."),
        ({"nodeSelector": {"a": 1}}, ("nodeSelector", "a"), "'a' must be a string, not a number."),
        (
            {"volumes": [{"name": "v", "emptyDir": {"sizeLimit": "1GB"}}]},
            ("volumes", 0, "emptyDir", "sizeLimit"),
            "quantities must match the regular expression",
        ),
        (
            {"affinity": {"podAffinity": []}},
            ("affinity", "podAffinity"),
            "'podAffinity' must be a mapping, not a list.",
        ),
    ],
)
def test_wrong_type_is_rejected_with_field_path(value, path, message):
    with pytest.raises(DecodeError) as caught:
        decode_pod_spec(value)
    assert caught.value.path == path
    assert caught.value.message.startswith(message)


def test_null_is_the_same_as_absent():
    nulls = dict.fromkeys(
        ("containers", "initContainers", "resources", "overhead", "priority", "os", "volumes")
    )
    assert decode_pod_spec(nulls) == decode_pod_spec({}) == decode_pod_spec(None) == Pod(())


def test_a_null_quantity_is_zero():
    pod = decode_pod_spec(build_pod_spec(build_container(resources={"limits": {"cpu": None}})))
    assert pod.containers[0].resources.limits["cpu"].nanos == 0


def test_empty_block_differs_from_absent_block():
    assert decode_pod_spec({"resources": {}}).resources == Resources()
    assert decode_pod_spec({"overhead": {}}).overhead == NO_RESOURCES


def test_a_whole_yaml_float_is_an_integer():
    assert decode_pod_spec({"priority": 2.0}).priority == 2


def test_only_an_init_container_that_always_restarts_is_a_sidecar():
    pod = decode_pod_spec(
        {
            "initContainers": [{"restartPolicy": "Always"}, {"restartPolicy": "Never"}, {}],
            "containers": [{"restartPolicy": "Always"}],
        }
    )
    kinds = [container.type for _, container in pod.containers_with_paths()]
    assert kinds == [
        ContainerType.SIDECAR,
        ContainerType.INIT,
        ContainerType.INIT,
        ContainerType.CONTAINER,
    ]


def test_unmodeled_fields_are_ignored():
    odd = {"dnsPolicy": 1, "securityContext": [], "hostNetwork": "yes", "containers": []}
    assert decode_pod_spec(odd) == Pod(())


def test_unmodeled_fields_do_not_affect_equality():
    assert decode_pod_spec(build_pod_spec(build_container(command=["a"]))) == decode_pod_spec(
        build_pod_spec(build_container(command=["b"]))
    )


@pytest.mark.parametrize(
    ("affinity", "expected"),
    [
        ({}, False),
        ({"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [{}]}}, False),
        (
            {
                "podAntiAffinity": {
                    "preferredDuringSchedulingIgnoredDuringExecution": [
                        {"weight": 1, "podAffinityTerm": {"namespaces": ["other"]}}
                    ]
                }
            },
            True,
        ),
        (
            {
                "podAffinity": {
                    "requiredDuringSchedulingIgnoredDuringExecution": [{"namespaceSelector": {}}]
                }
            },
            True,
        ),
    ],
)
def test_detects_cross_namespace_affinity(affinity, expected):
    assert decode_pod_spec({"affinity": affinity}).cross_namespace_affinity is expected
