"""Swap eligibility under LimitedSwap."""

import pytest

from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.pod import Container, Pod, ResourceList, Resources
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.kubelet.cgroups import NoSwapReason, find_no_swap_reason

BURSTABLE = QOSClass.BURSTABLE


def make_container(request, limit):
    amounts = {"requests": request, "limits": limit}
    lists = {
        name: ResourceList({"memory": parse_quantity(text)} if text else {})
        for name, text in amounts.items()
    }
    return Container(name="app", resources=Resources(**lists))


@pytest.mark.parametrize(
    ("request_", "limit", "reason"),
    [
        ("1Gi", "2Gi", None),
        ("1Gi", None, None),
        ("1Gi", "1024Mi", NoSwapReason.EQUAL),
        (None, None, NoSwapReason.NO_MEMORY),
        ("0", "1Gi", NoSwapReason.NO_MEMORY),
    ],
)
def test_burstable_swap_depends_on_memory_request(request_, limit, reason):
    container = make_container(request_, limit)
    assert (
        find_no_swap_reason(
            Pod(containers=(container,)), container, BURSTABLE, resolve_features("1.36")
        )
        is reason
    )


def test_other_classes_and_critical_pods_never_swap():
    container = make_container("1Gi", "2Gi")
    pod = Pod(containers=(container,))
    assert (
        find_no_swap_reason(pod, container, QOSClass.GUARANTEED, resolve_features("1.36"))
        is NoSwapReason.CLASS
    )
    critical = pod._replace(priority=2_000_000_000)
    assert (
        find_no_swap_reason(critical, container, BURSTABLE, resolve_features("1.36"))
        is NoSwapReason.CRITICAL
    )


def test_nothing_swaps_with_the_gate_off():
    container = make_container("1Gi", "2Gi")
    off = resolve_features("1.31", {"NodeSwap": False})
    assert (
        find_no_swap_reason(Pod(containers=(container,)), container, BURSTABLE, off)
        is NoSwapReason.GATE
    )
