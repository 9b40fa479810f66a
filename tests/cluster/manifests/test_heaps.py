"""Detection of runtime heap limits in containers."""

import pytest

from qoslint.cluster.manifests.heaps import ConfigMapMatch, find_heap_limit, resolve_program_inputs
from qoslint.core.heap_flags import read_heap_settings

LIMIT = 1024**3


def find_heap(container):
    return find_heap_limit(resolve_program_inputs(container, lambda _: ConfigMapMatch()))


def get_heap_size(container):
    found = find_heap(container)
    return found and found[0].resolve_bytes(LIMIT)


@pytest.mark.parametrize(
    ("flag", "expected"),
    [
        ("-Xmx512m", 512 * 1024**2),
        ("-Xmx2G", 2 * 1024**3),
        ("-Xmx1048576", 1024**2),
        ("-XX:MaxHeapSize=64k", 64 * 1024),
        ("-XX:MaxRAMPercentage=75", LIMIT * 3 // 4),
        ("-XX:MaxRAMPercentage=12.5", LIMIT // 8),
        ("--max-old-space-size=256", 256 * 1024**2),
        ("--max_old_space_size 256", 256 * 1024**2),
    ],
)
def test_parses_heap_flags(flag, expected):
    assert get_heap_size({"args": [f"exec run {flag} app"]}) == expected


@pytest.mark.parametrize(
    "flag", ["-Xmx512mb", "-Xmx", "-Xmx${HEAP}", "-Xmx1.5g", "no-Xmx1g", "-Xmx1g.jar", "-Xms1g"]
)
def test_ignores_invalid_heap_flags(flag):
    assert get_heap_size({"command": ["sh", "-c", flag]}) is None


@pytest.mark.parametrize(
    ("value", "expected"),
    [("100MiB", 100 * 1024**2), ("1000", 1000), ("7B", 7), ("1GiB", LIMIT)],
)
def test_parses_gomemlimit_units(value, expected):
    assert get_heap_size({"env": [{"name": "GOMEMLIMIT", "value": value}]}) == expected


@pytest.mark.parametrize("value", ["off", "1Gi", "1G", "$(LIMIT)", None, 5, ["1GiB"]])
def test_ignores_invalid_gomemlimit(value):
    assert get_heap_size({"env": [{"name": "GOMEMLIMIT", "value": value}]}) is None


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ({"resource": "limits.memory"}, LIMIT),
        ({"resource": "limits.memory", "divisor": "1"}, LIMIT),
        ({"resource": "limits.memory", "divisor": "1Mi"}, None),
        ({"resource": "requests.memory"}, None),
        ({"resource": "limits.memory", "containerName": "other"}, None),
    ],
)
def test_gomemlimit_can_reference_memory_limit(source, expected):
    variable = {"name": "GOMEMLIMIT", "valueFrom": {"resourceFieldRef": source}}
    assert get_heap_size({"env": [variable]}) == expected


def test_smallest_variable_and_last_flag_win():
    options = [
        {"name": "A_OPTS", "value": "-Xmx1g -Xmx3g"},
        {"name": "B_OPTS", "value": "-Xmx2g -XX:MaxRAMPercentage=1"},
    ]
    limit, source = find_heap({"env": options})
    assert (limit.setting, source.path) == ("-Xmx2g", ("env", 1, "value"))


@pytest.mark.parametrize(
    "container",
    [
        {},
        {"args": "-Xmx1g"},
        {"env": {"name": 1}},
        {"env": [None, "x", {"value": []}, {"valueFrom": {"configMapKeyRef": ["x"]}}]},
        {"envFrom": [None, "x", {"configMapRef": {"name": []}, "prefix": 1}]},
    ],
)
def test_ignores_fields_of_wrong_type(container):
    assert find_heap(container) is None


def test_skips_oversized_arguments():
    assert find_heap({"args": [" -Xmx1g" * 100_000]}) is None


@pytest.mark.parametrize(
    ("key", "value", "kept"),
    [
        ("OPTS", "-Xms1g -Xmx3g -Dpassword=secret", "-Xmx3g"),
        ("OPTS", "--inspect --max-old-space-size=64", "--max-old-space-size=64"),
        ("OPTS", "-Xmx3g ${MORE}", "java"),
        ("JAVA_OPTS", "-Dpassword=secret", "java"),
        ("GOMEMLIMIT", "1000000", "1000000"),
        ("limit", "1GiB", "1GiB"),
        ("PIN", "1234", ""),
        ("PASSWORD", "secret", ""),
    ],
)
def test_config_map_is_reduced_to_its_heap_settings(key, value, kept):
    assert read_heap_settings({"data": {key: value}}) == {key: kept}
