"""The shortcut for the QoS class without LimitRanges, compared with full admission."""

from __future__ import annotations

import random
from dataclasses import replace

import pytest

from qoslint.cluster.admission.effective_pod import EffectivePod
from qoslint.cluster.admission.pod_evaluation import compute_qos_without_limit_ranges, evaluate_pod
from qoslint.cluster.scopes import NamespaceScope
from qoslint.k8s.admission.chain import admit_pod
from qoslint.k8s.admission.scope import load_scope
from qoslint.k8s.api.admission_outcome import AdmissionStage
from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.api.workloads import decode_pod_spec

POD_COUNT = 2000
RESOURCES = ("cpu", "memory", "ephemeral-storage")
AMOUNTS = ("0", "100m", "1", "2")


@pytest.mark.parametrize("version", ["1.34", "1.37"])
@pytest.mark.slow
def test_qos_without_limit_ranges_matches_full_admission(version):
    rng = random.Random(205)
    compared = changed = 0
    for _ in range(POD_COUNT):
        before, after = compare_classes(generate_pod(rng), generate_limit_range(rng), version)
        compared += after is not None
        changed += before is not after
    assert compared > POD_COUNT // 10
    assert changed > POD_COUNT // 50


def test_pod_level_request_follows_limit_range_defaults():
    """Since v1.37; before, it is copied from the pod-level limit first."""
    spec = {
        "containers": [{"name": "c", "image": "i"}],
        "resources": {"limits": {"cpu": "1", "memory": "1Gi"}},
    }
    pod, defaults = (
        decode_pod_spec(spec),
        make_limit_range(defaultRequest={"cpu": "100m", "memory": "1Mi"}),
    )
    guaranteed, burstable = QOSClass.GUARANTEED, QOSClass.BURSTABLE
    assert compare_classes(pod, defaults, "1.36") == (guaranteed, guaranteed)
    assert compare_classes(pod, defaults, "1.37") == (guaranteed, burstable)


def compare_classes(pod, limit_range, version):
    """Return the class without and with the LimitRange, or Nones if it does not apply."""
    scope = load_scope(resolve_features(version), limit_ranges=[limit_range]).scope
    outcomes = admit_pod(pod, scope)
    evaluation = evaluate_pod(
        EffectivePod(pod, NamespaceScope(scope), outcomes, outcomes[0], "shop"), ()
    )
    if evaluation is None or not has_limit_range_defaults(outcomes[0]):
        return None, None
    (bare,) = admit_pod(pod, replace(scope, limit_ranges=()))
    exists = bare.admitted is not False or bare.qos is evaluation.qos
    before = compute_qos_without_limit_ranges(evaluation)
    assert before is (bare.qos if exists else None), pod
    return before, evaluation.qos


def has_limit_range_defaults(outcome):
    """Return whether a LimitRange set CPU or memory, which the shortcut requires."""
    defaults = (change for change in outcome.changes if change.stage is AdmissionStage.LIMIT_RANGER)
    return any(change.path[-1] in ("cpu", "memory") for change in defaults)


def generate_pod(rng):
    spec = {"containers": [generate_container(rng, n) for n in range(rng.randint(1, 3))]}
    if rng.random() < 0.3:
        spec["initContainers"] = [generate_container(rng, 3)]
    if rng.random() < 0.5:
        spec["resources"] = generate_resources(rng)
    return decode_pod_spec(spec)


def generate_container(rng, number):
    return {"name": f"c{number}", "image": "i", "resources": generate_resources(rng)}


def generate_resources(rng):
    return {"requests": generate_quantities(rng), "limits": generate_quantities(rng)}


def generate_quantities(rng):
    density = rng.choice((0, 0, 0.4, 1))
    return {name: rng.choice(AMOUNTS) for name in RESOURCES if rng.random() < density}


def generate_limit_range(rng):
    return make_limit_range(
        default=generate_quantities(rng), defaultRequest=generate_quantities(rng)
    )


def make_limit_range(**item):
    spec = {"limits": [{"type": "Container", **item}]}
    return {"metadata": {"name": "defaults"}, "spec": spec}
