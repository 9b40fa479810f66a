"""Simulation of evictions and OOM kills under growing usage."""

from __future__ import annotations

import pytest

from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.pod import Container, ContainerType, Pod, ResourceList, Resources
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.eviction.manager import EvictionConfig
from qoslint.k8s.eviction.simulation import (
    OOMKill,
    OOMScope,
    SimulatedContainer,
    SimulatedDaemon,
    SimulatedNode,
    SimulatedPod,
    Timing,
    UsageRamp,
    compute_max_grace_period,
    compute_max_safe_growth,
    constant_usage,
    simulate_node,
)
from qoslint.k8s.kubelet.thresholds import (
    NodeCondition,
    Signal,
    Threshold,
    ThresholdValue,
)

MI, GI = 2**20, 2**30
SECOND = 10**9
CRITICAL = 2 * 10**9


def make_resource_list(**texts):
    return ResourceList(
        {name.replace("_", "-"): parse_quantity(text) for name, text in texts.items()}
    )


def simulated_pod(memory=0, request="0", priority=0, *, adj=500):
    """Build a one-container pod; usage is bytes or a ramp."""
    container = Container("c", resources=Resources(make_resource_list(memory=request)))
    return SimulatedPod(
        Pod((container,), priority=priority, termination_grace_period_seconds=30),
        (SimulatedContainer("c", adj, to_ramp(memory)),),
    )


def to_ramp(value):
    return value if isinstance(value, UsageRamp) else constant_usage(value)


def make_threshold(signal, value, grace=0, reclaim=None):
    return Threshold(
        signal,
        ThresholdValue(parse_quantity(value)),
        grace * SECOND,
        None if reclaim is None else ThresholdValue(parse_quantity(reclaim)),
    )


def make_config(*thresholds, version="1.36", **fields):
    return EvictionConfig(thresholds, resolve_features(version), **fields)


def make_daemons(memory):
    return (SimulatedDaemon("daemons", to_ramp(memory)),)


def simulate(*arguments):
    return simulate_node(*arguments).steps


def list_evictions(steps):
    """Return `(second, pod)` per eviction and `(second, "kernel", name, pod)` per OOM kill."""
    events = []
    for step in steps:
        if isinstance(step, OOMKill):
            events.append((step.second, "kernel", step.candidates[0].name, step.candidates[0].pod))
        else:
            events += [(step.second, victim.pod) for victim in step.evicted]
    return events


HARD = make_threshold(Signal.MEMORY, "100Mi")


@pytest.mark.parametrize(("reclaim", "expected"), [(None, [(0, 0)]), ("150Mi", [(0, 0), (1, 1)])])
def test_minimum_reclaim_evicts_another_pod(reclaim, expected):
    pods = [
        simulated_pod(100 * MI),
        simulated_pod(100 * MI, "10Mi"),
        simulated_pod(750 * MI, "750Mi"),
    ]
    hard = make_threshold(Signal.MEMORY, "100Mi", reclaim=reclaim)
    assert list_evictions(simulate(SimulatedNode(GI), pods, make_config(hard), 40)) == expected


def test_soft_threshold_sets_condition_then_evicts_after_grace_period():
    soft = make_threshold(Signal.MEMORY, "200Mi", grace=30)
    steps = list(simulate(SimulatedNode(GI), [simulated_pod(900 * MI)], make_config(soft), 40))
    assert {step.result.conditions for step in steps} == {(NodeCondition.MEMORY_PRESSURE,)}
    assert list_evictions(steps) == [(30, 0)]


def test_soft_grace_period_restarts_after_recovery():
    dips = UsageRamp(900 * MI, 500 * MI, 400 * MI, start_second=10)
    rises = UsageRamp(0, 400 * MI, 400 * MI, start_second=25)
    soft = make_threshold(Signal.MEMORY, "200Mi", grace=30)
    steps = simulate(
        SimulatedNode(GI), [simulated_pod(dips), simulated_pod(rises)], make_config(soft), 60
    )
    assert [second for second, _ in list_evictions(steps)] == [60]


def test_the_condition_stays_for_the_transition_period():
    short = make_config(HARD, pressure_transition_period=15 * SECOND)
    steps = simulate(SimulatedNode(GI), [simulated_pod(950 * MI)], short, 30)
    assert [len(step.result.conditions) for step in steps] == [1, 1, 1, 0]


def test_oom_kill_can_occur_during_grace_period():
    soft = make_threshold(Signal.MEMORY, "200Mi", grace=10)
    growing = simulated_pod(UsageRamp(900 * MI, 2 * GI, 6 * MI), adj=900)
    config = make_config(soft, max_pod_grace_period_seconds=120)
    steps = list(
        simulate(SimulatedNode(GI), [growing], config, 100, Timing(uses_grace_period=True))
    )
    assert steps[1].evicted == ((0, 30),)
    assert list_evictions(steps) == [(10, 0), (21, "kernel", "c", 0)]


def test_pods_can_fill_their_cgroup_while_the_node_has_memory_left():
    node = SimulatedNode(2 * GI, kubepods_limit=GI, daemons=make_daemons(MI))
    allocatable = make_threshold(Signal.ALLOCATABLE_MEMORY, "100Mi")
    (step,) = simulate(node, [simulated_pod(950 * MI)], make_config(allocatable, HARD), 0)
    assert [item.threshold for item in step.result.reclaims] == [allocatable]
    full = SimulatedNode(2 * GI, kubepods_limit=GI, daemons=make_daemons(1100 * MI))
    (step,) = simulate(full, [simulated_pod(900 * MI)], make_config(allocatable, HARD), 0)
    assert [item.threshold for item in step.result.reclaims] == [HARD]


def test_kubepods_oom_kill_excludes_daemons():
    node = SimulatedNode(
        4 * GI,
        kubepods_limit=GI,
        daemons=(SimulatedDaemon("daemons", constant_usage(2 * GI), 1000),),
    )
    (kill,) = simulate(
        node,
        [simulated_pod(600 * MI, adj=900), simulated_pod(500 * MI, adj=999)],
        make_config(HARD),
        0,
    )
    assert (kill.scope, kill.used, kill.limit) == (OOMScope.KUBEPODS, 1100 * MI, GI)
    assert [suspect.pod for suspect in kill.candidates] == [1, 0]


def test_missing_memory_threshold_leads_to_oom_kill():
    """As on k3s, which sets `imagefs.available` and `nodefs.available` alone."""
    k3s = make_config(make_threshold(Signal.NODEFS, "50Mi"), make_threshold(Signal.IMAGEFS, "50Mi"))
    node = SimulatedNode(GI, daemons=make_daemons(100 * MI))
    pods = [
        simulated_pod(UsageRamp(100 * MI, GI, 10 * MI), adj=3),
        simulated_pod(100 * MI, adj=1000),
    ]
    steps = list(simulate(node, pods, k3s, 100))
    assert not any(step.result.conditions for step in steps[:-1])
    assert list_evictions(steps) == [(73, "kernel", "c", 1)]


def test_critical_pods_are_never_evicted():
    pods = [
        simulated_pod(100 * MI),
        simulated_pod(900 * MI, priority=CRITICAL),
        simulated_pod(20 * MI, "20Mi", CRITICAL),
    ]
    first, second = simulate(
        SimulatedNode(GI), pods, make_config(make_threshold(Signal.MEMORY, "150Mi")), 1
    )
    assert list_evictions([first, second]) == [(0, 0)]
    (reclaim,) = second.result.reclaims
    assert (reclaim.ranking, reclaim.skipped_critical, reclaim.victims) == (
        ((1,), (2,)),
        (1, 2),
        (),
    )


@pytest.mark.parametrize(("version", "victim"), [("1.33", 0), ("1.34", 1)])
def test_sidecar_request_is_not_summed_until_1_33(version, victim):
    resources = Resources(make_resource_list(memory="400Mi"))
    sidecar = Container("s", ContainerType.SIDECAR, resources)
    with_sidecar = SimulatedPod(
        Pod((Container("c", resources=resources),), (sidecar,)),
        (
            SimulatedContainer("c", 500, constant_usage(400 * MI)),
            SimulatedContainer("s", 500, constant_usage(350 * MI)),
        ),
    )
    other = simulated_pod(200 * MI, "100Mi", priority=10)
    (step,) = simulate(
        SimulatedNode(GI), [with_sidecar, other], make_config(HARD, version=version), 0
    )
    assert list_evictions([step]) == [(0, victim)]


API, INGRESS, BATCH, METRICS, REDIS, SHIPPER = range(6)


def simulate_example_node(target, per_second=MI, api_priority=0, begins=1):
    """Simulate a 6756 MiB node: 6 GiB allocatable, 512 MiB of daemons, a 100Mi threshold."""
    pods = [
        simulated_pod(900 * MI, "1Gi", api_priority, adj=-997),
        simulated_pod(780 * MI, "256Mi", 1000, adj=963),
        simulated_pod(1600 * MI, "2Gi", -100, adj=697),
        simulated_pod(400 * MI, "512Mi", 500, adj=925),
        simulated_pod(1342 * MI, "2Gi", 1000, adj=-997),
        simulated_pod(300 * MI, adj=1000),
    ]
    system = UsageRamp(512 * MI, target * MI, per_second, begins)
    return simulate(
        SimulatedNode(6756 * MI, daemons=make_daemons(system)), pods, make_config(HARD), 3600
    )


@pytest.mark.parametrize(
    ("target", "api_priority", "order"),
    [
        (1334, 0, []),
        (1400, 0, [SHIPPER]),
        (2000, 0, [SHIPPER, INGRESS]),
        (2600, 0, [SHIPPER, INGRESS, BATCH]),
        (2600, -1000, [SHIPPER, INGRESS, API]),
        (2600, 2000, [SHIPPER, INGRESS, BATCH]),
    ],
)
def test_slow_daemon_growth_evicts_pods_in_order(target, api_priority, order):
    steps = list(simulate_example_node(target, api_priority=api_priority))
    assert [victim for _, victim in list_evictions(steps)] == order
    if target == 1400:
        (low,) = [step for step in steps if step.evicted]
        assert low.observations[Signal.MEMORY].available < 100 * MI


@pytest.mark.parametrize(("api_priority", "rank"), [(0, 4), (2000, 6)])
def test_a_higher_priority_moves_a_pod_within_its_request_to_the_end(api_priority, rank):
    steps = simulate_example_node(1400, api_priority=api_priority)
    reclaims = next(step.result.reclaims for step in steps if step.result.reclaims)
    assert reclaims[0].ranking.index((API,)) + 1 == rank


def test_fast_daemon_growth_causes_oom_kill():
    steps = list(simulate_example_node(2600, per_second=GI))
    kill = steps[-1]
    assert (kill.second, kill.scope, kill.used) == (2, OOMScope.NODE, 6858 * MI)
    assert [(item.pod, item.name) for item in kill.candidates[:2]] == [
        (INGRESS, "c"),
        (SHIPPER, "c"),
    ]


def race_eviction_and_oom(initial_free, per_second, threshold):
    """Return the OOM kill or the step after the first eviction, whichever comes first.

    The 1 GiB node has a 256 MiB pod, growing daemons and `initial_free` bytes free.
    """
    used = GI // 4
    daemons = SimulatedDaemon("daemons", UsageRamp(GI - used - initial_free, 2 * GI, per_second))
    node = SimulatedNode(GI, daemons=(daemons,))
    steps = iter(simulate(node, [simulated_pod(used)], make_config(threshold), 1000))
    for step in steps:
        if isinstance(step, OOMKill):
            return step
        if step.evicted:
            return next(steps)
    raise AssertionError("nobody acted")


@pytest.mark.parametrize("grace", [0, 5, 10, 25])
@pytest.mark.slow
def test_eviction_precedes_oom_up_to_safe_growth_rate(grace):
    threshold = make_threshold(Signal.MEMORY, "100Ki", grace)
    rate = compute_max_safe_growth(threshold, GI, compute_max_grace_period(make_config(threshold)))
    assert rate == 100 * 1024 // {0: 11, 5: 21, 10: 21, 25: 41}[grace]
    for initial_free in range(100 * 1024 - 1000, 100 * 1024 + 50 * rate, 977):
        assert not isinstance(race_eviction_and_oom(initial_free, rate, threshold), OOMKill)
    # Faster growth causes an OOM kill if a pass just misses the threshold.
    assert isinstance(race_eviction_and_oom(100 * 1024, rate + 1, threshold), OOMKill)
    assert not isinstance(race_eviction_and_oom(100 * 1024 + rate, rate + 1, threshold), OOMKill)


def test_a_pod_uses_its_memory_until_its_grace_has_passed():
    """At 10 s 22Mi are left and the shipper gets 1 s; at 11 s daemons have used up 68Mi more."""
    steps = list(simulate_example_node(2600, per_second=90 * MI, begins=0))
    assert list_evictions(steps) == [(10, SHIPPER), (11, "kernel", "c", INGRESS)]
    assert steps[-1].used == 6824 * MI
    assert SHIPPER in [item.pod for item in steps[-1].candidates]


@pytest.mark.parametrize(("max_grace", "grace"), [(0, 1), (120, 120)])
def test_a_soft_eviction_may_give_more_grace_than_a_hard_one(max_grace, grace):
    soft = make_threshold(Signal.MEMORY, "200Mi", grace=10)
    assert (
        compute_max_grace_period(make_config(soft, HARD, max_pod_grace_period_seconds=max_grace))
        == grace
    )
    assert compute_max_grace_period(make_config(HARD, max_pod_grace_period_seconds=max_grace)) == 1


def test_the_kernel_kills_until_the_rest_fits():
    pods = [
        simulated_pod(300 * MI, adj=1000),
        simulated_pod(200 * MI, adj=900),
        simulated_pod(100 * MI, adj=800),
    ]
    daemons = SimulatedDaemon("daemons", UsageRamp(400 * MI, 924 * MI, 524 * MI), -999)
    *_, kill = simulate(SimulatedNode(GI, daemons=(daemons,)), pods, make_config(), 1)
    assert isinstance(kill, OOMKill)
    assert [item.pod for item in kill.killed] == [0, 1]
    assert kill.free_after == 0


def make_limited_pod(restart_policy="Always", priority=1000):
    """Build a pod that grows by 10Mi/s from 10Mi, and passes its limit of 48Mi after 4 s."""
    pod = Pod((Container("c"),), priority=priority, restart_policy=restart_policy)
    ramp = UsageRamp(10 * MI, 80 * MI, 10 * MI)
    return SimulatedPod(pod, (SimulatedContainer("c", 500, ramp, 48 * MI),))


def test_container_over_its_limit_restarts_with_growing_delay():
    run = simulate_node(SimulatedNode(GI), [make_limited_pod()], make_config(HARD), 100)
    assert [kill.second for kill in run.kills] == [4, 9, 23, 47, 91]
    assert {kill.scope for kill in run.kills} == {OOMScope.CONTAINER}
    assert run.end.second == 100


@pytest.mark.parametrize(("restart_policy", "evicted"), [("Always", [0, 1]), ("Never", [1])])
def test_pod_in_back_off_is_evicted_first_but_a_failed_one_is_gone(restart_policy, evicted):
    node = SimulatedNode(GI, daemons=make_daemons(UsageRamp(0, 700 * MI, 700 * MI, 25)))
    pods = [make_limited_pod(restart_policy), simulated_pod(250 * MI)]
    run = simulate_node(node, pods, make_config(HARD), 60)
    assert [step.evicted[0].pod for step in run.evictions] == evicted


def test_pod_level_limit_kills_the_largest_container():
    containers = (
        SimulatedContainer("grows", 500, UsageRamp(10 * MI, 60 * MI, 10 * MI), 100 * MI),
        SimulatedContainer("large", 500, constant_usage(70 * MI), 100 * MI),
    )
    pod = SimulatedPod(Pod((Container("grows"), Container("large"))), containers, 100 * MI)
    (kill,) = simulate_node(SimulatedNode(GI), [pod], make_config(HARD), 3).kills
    assert (kill.second, kill.scope, kill.killed[0].name) == (3, OOMScope.POD, "large")


def test_node_fills_up_before_a_limit_that_it_cannot_provide():
    pod = simulated_pod(UsageRamp(0, 8 * GI, 8 * GI))
    pod = pod._replace(containers=(pod.containers[0]._replace(limit=2 * GI),))
    (kill,) = simulate_node(SimulatedNode(GI), [pod], make_config(HARD), 5).kills
    assert kill.scope is OOMScope.NODE


@pytest.mark.parametrize(("stop_seconds", "times"), [(1, [0, 1, 2]), (10, [0, 10, 20])])
def test_next_pass_follows_as_soon_as_the_victim_is_gone(stop_seconds, times):
    pods = [simulated_pod(size * MI) for size in (30, 20, 10, 5)]
    node = SimulatedNode(GI, daemons=make_daemons(915 * MI))
    run = simulate_node(node, pods, make_config(HARD), 60, Timing(stop_seconds=stop_seconds))
    assert [step.second for step in run.evictions] == times
