"""API defaults and dropped fields that the vectors do not cover.

The expected values follow `pkg/apis/core/v1/defaults.go` and `pkg/api/pod/util.go
dropDisabledFields`.
"""

from __future__ import annotations

import copy

import pytest

from qoslint.k8s.api.defaults import (
    diff_defaulted_resources,
    drop_disabled_fields,
    set_defaults_pod,
    set_template_defaults,
)
from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.workloads import decode_pod_spec
from tests.builders import build_container, build_pod_spec


def test_negative_grace_period_becomes_one_second():
    pod = decode_pod_spec(build_pod_spec(terminationGracePeriodSeconds=-5))
    defaulted, _ = set_defaults_pod(pod, resolve_features("1.36"))
    assert defaulted.termination_grace_period_seconds == 1


def test_pod_level_amounts_are_rounded_up_to_thousandths():
    pod = decode_pod_spec(build_pod_spec(resources={"limits": {"cpu": "0.1m"}}))
    defaulted = set_template_defaults(pod, resolve_features("1.36"))
    assert str(defaulted.resources.limits["cpu"]) == "1m"


@pytest.mark.parametrize(("version", "defaulted_names"), [("1.33", []), ("1.34", ["cpu"])])
def test_pod_level_request_defaults_to_the_limit_since_1_34(version, defaulted_names):
    pod = decode_pod_spec(build_pod_spec(resources={"limits": {"cpu": "1"}}))
    defaulted, _ = set_defaults_pod(pod, resolve_features(version))
    assert list(defaulted.resources.requests) == defaulted_names


def test_equal_amount_is_not_a_change():
    pod = decode_pod_spec(build_pod_spec(requests={"cpu": "1"}))
    assert list(diff_defaulted_resources(pod, copy.deepcopy(pod))) == []


@pytest.mark.parametrize(
    ("version", "gates", "field", "policy", "expected"),
    [
        ("1.32", {"SidecarContainers": False}, "containers", "Always", "Always"),
        # As kube-apiserver 1.32.3 does, although the value is invalid.
        ("1.32", {"SidecarContainers": False}, "initContainers", "Never", None),
        ("1.34", {"ContainerRestartRules": False}, "initContainers", "Always", "Always"),
    ],
)
def test_disabled_gate_drops_only_its_own_restart_policies(version, gates, field, policy, expected):
    pod = decode_pod_spec({field: [build_container(restartPolicy=policy)]})
    dropped = drop_disabled_fields(pod, resolve_features(version, gates))
    ((_, container),) = dropped.containers_with_paths()
    assert container.restart_policy == expected
