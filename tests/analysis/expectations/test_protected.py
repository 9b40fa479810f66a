"""Property tests of the proof that a protected pod is never evicted."""

from __future__ import annotations

import pytest
from hypothesis import assume, given, settings
from hypothesis import strategies as st

from qoslint.analysis.expectations.protected import find_excessive_reclaim
from qoslint.cluster.nodes.kubelet import build_kubelet
from qoslint.cluster.nodes.profile import parse_node_profile
from qoslint.core.results.findings import FieldRef, ObjectId
from qoslint.k8s.api.features import KubernetesVersion, resolve_features
from qoslint.k8s.api.pod import MEMORY
from qoslint.k8s.api.quantity import ZERO, QuantityFormat, new_quantity
from qoslint.k8s.eviction.ranking import RankInput, rank_for_eviction, select_victims
from qoslint.k8s.kubelet.thresholds import MEMORY_SIGNALS, Signal

REF = FieldRef(ObjectId("node.yaml", 0, ()), ())
MI = 2**20
AVAILABLE = "memory.available"


@st.composite
def kubelets(draw):
    def size(maximum, minimum=0):
        return f"{draw(st.integers(minimum, maximum))}Mi"

    configuration = {
        "kubeReserved": {MEMORY: size(4)},
        "evictionHard": {AVAILABLE: size(4, 1)},
    }
    if draw(st.booleans()):
        configuration["evictionMinimumReclaim"] = {AVAILABLE: size(3)}
    if draw(st.booleans()):
        configuration["evictionSoft"] = {AVAILABLE: size(6, 1)}
        configuration["evictionSoftGracePeriod"] = {AVAILABLE: "0s"}
    if draw(st.booleans()):
        configuration["enforceNodeAllocatable"] = []
    data = {"name": "node", "capacity": {MEMORY: "16Mi"}, "kubelet": configuration}
    if draw(st.booleans()):
        data["daemons"] = {MEMORY: size(4)}
    version = KubernetesVersion.parse("1.36")
    return build_kubelet(parse_node_profile(data, version, REF), resolve_features(version))


def get_daemon_reservation(node):
    reserved = node.resources.allocatable.kube_reserved.get(MEMORY, ZERO).value()
    declared = node.node.daemons.get(MEMORY)
    return reserved if declared is None else min(reserved, declared.value())


def iter_met_thresholds(node, pods, daemons, before):
    """Yield the met memory thresholds, adding minimum reclaim to those met `before`."""
    for threshold in node.resources.thresholds:
        if threshold.signal not in MEMORY_SIGNALS:
            continue
        capacity = node.resources.capacities[threshold.signal]
        of_node = threshold.signal is Signal.MEMORY
        available = capacity - pods - (daemons if of_node else 0)
        target = threshold.resolve(capacity).value()
        if threshold in before and threshold.min_reclaim:
            target += threshold.min_reclaim.quantity.value()
        if available < target:
            yield threshold


@settings(max_examples=200, deadline=None)
@given(kubelets(), st.data())
@pytest.mark.slow
def test_protected_pod_is_never_the_victim(node, data):
    assume(not find_excessive_reclaim(node))
    allocatable = node.resources.allocatable.allocatable[MEMORY].value() // MI
    requests = data.draw(st.lists(st.integers(0, 5), min_size=1, max_size=4))
    assume(sum(requests) <= allocatable)
    pods = {
        # Pod 0 is protected, and no critical pod exceeds its request.
        index: (request, data.draw(st.integers(-1, 1)), index > 0 and data.draw(st.booleans()))
        for index, request in enumerate(requests)
    }
    before = []
    for _ in range(6):
        usages = {
            index: data.draw(st.integers(0, request if critical or index == 0 else 16)) * MI
            for index, (request, _, critical) in pods.items()
        }
        daemons = data.draw(st.integers(0, get_daemon_reservation(node) // MI)) * MI
        if sum(usages.values()) + daemons > 16 * MI:
            break  # the kernel acts first
        before = list(iter_met_thresholds(node, sum(usages.values()), daemons, before))
        if not before:
            continue
        order = list(pods)
        candidates = [
            RankInput(
                usages[i], new_quantity(pods[i][0] * MI, QuantityFormat.BINARY_SI), *pods[i][1:]
            )
            for i in order
        ]
        evicted = select_victims(
            rank_for_eviction(candidates, Signal.MEMORY),
            [at for at, i in enumerate(order) if pods[i][2]],
        )
        assert 0 not in {order[at] for at in evicted}
        assert evicted
        del pods[order[evicted[0]]]


@pytest.mark.slow
@settings(max_examples=100, deadline=None)
@given(kubelets())
def test_excessive_reclaim_is_reported_iff_threshold_stays_met(node):
    resources = node.resources
    pods = resources.allocatable.allocatable[MEMORY].value()
    memory = [threshold for threshold in resources.thresholds if threshold.signal in MEMORY_SIGNALS]
    met = list(iter_met_thresholds(node, pods, get_daemon_reservation(node), memory))
    assert bool(find_excessive_reclaim(node)) == bool(met)
