"""Proposed edits make a pod Guaranteed or protected, and never guess a limit."""

from __future__ import annotations

import copy
import json
import random

import pytest

from qoslint.analysis.protection import find_protection
from qoslint.config.loader import load_config
from qoslint.config.lookup import find_project
from qoslint.eviction.groups import EvictionGroup, compute_eviction_group
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.api.quantity import ZERO, parse_quantity
from qoslint.k8s.kubelet.thresholds import Signal
from qoslint.project.load import load_run
from qoslint.project.plugin_loader import load_builtin_plugins
from qoslint.project.run_spec import RunSpec
from qoslint.project.selection.types import Selection
from qoslint.reports.explain.guaranteed import propose_guaranteed_edits
from qoslint.usage.measurements import NO_MEASUREMENTS
from tests.builders import build_object

NAMESPACES = 12
PODS = 240
NAMES = ("cpu", "memory", "ephemeral-storage")
AMOUNTS = {
    "cpu": ("0", "50m", "100m", "0.5", "1", "2"),
    "memory": ("0", "64Mi", "128Mi", "1500m", "1Gi", "1G"),
    "ephemeral-storage": ("0", "1Gi"),
}


@pytest.mark.parametrize("version", ["1.31", "1.33", "1.36", "1.37"])
def test_every_proposed_edit_makes_the_pod_guaranteed(tmp_path, version):
    rng = random.Random(version)
    scopes = [item for n in range(NAMESPACES) for item in generate_scope(rng, f"n{n}")]
    pods = [generate_pod(rng, number) for number in range(PODS)]
    improved, possible = [], 0
    for evaluated, cluster in evaluate_objects(tmp_path / "before", [*scopes, *pods], version):
        effective = evaluated.effective
        if effective is None or effective.admitted is False:
            continue
        proposal = propose_guaranteed_edits(evaluated.workload, effective, cluster.cluster)
        if effective.possible_classes == (QOSClass.GUARANTEED,):
            assert proposal is None
            continue
        possible += 1
        assert_no_new_limit(proposal.edits, proposal.placeholders, effective)
        if proposal.works:
            edited = apply_edits(evaluated.workload.object.data, proposal.edits)
            edited["metadata"]["name"] = f"edit-{len(improved)}"
            improved.append(edited)
        else:
            after = proposal.after
            assert after.rejections or len(after.effective.possible_classes) > 1
    assert possible > PODS // 5
    assert len(improved) > possible // 2
    effective_pods = {
        evaluated.workload.object.name: evaluated.effective
        for evaluated, _ in evaluate_objects(tmp_path / "after", [*scopes, *improved], version)
    }
    assert len(effective_pods) == len(improved)
    for effective in effective_pods.values():
        assert effective.admitted is not False
        assert effective.possible_classes == (QOSClass.GUARANTEED,)


@pytest.mark.parametrize("version", ["1.33", "1.36"])
def test_advice_protects_the_pod_without_guessing_a_limit(tmp_path, version):
    rng = random.Random(version)
    scopes = [item for n in range(NAMESPACES) for item in generate_scope(rng, f"n{n}")]
    pods = [generate_pod(rng, number) for number in range(PODS // 2)]
    protected, filled = [], 0
    for evaluated, cluster in evaluate_objects(tmp_path / "before", [*scopes, *pods], version):
        protection = find_protection(evaluated, cluster, Signal.MEMORY, NO_MEASUREMENTS, ())
        if protection is None or protection.resize is None:
            continue
        edits, placeholders = protection.resize.resize
        assert_no_new_limit(edits, placeholders, evaluated.effective)
        if protection.resize.obstacle is None:
            # The user measures a peak that qoslint cannot know, unless the namespace bounds it.
            is_bounded = bool(evaluated.effective.namespace_scope.scope.limit_ranges)
            chosen = [
                (path, "3Gi" if path in placeholders and not is_bounded else value)
                for path, value in edits
            ]
            filled += bool(placeholders)
            protected.append(apply_edits(evaluated.workload.object.data, chosen))
    assert filled > 5
    assert len(protected) > filled + 5
    for evaluated, _ in evaluate_objects(tmp_path / "after", [*scopes, *protected], version):
        effective = evaluated.effective
        assert effective.admitted is not False
        group = compute_eviction_group(effective.pod, effective.features)
        assert group is EvictionGroup.WITHIN_REQUEST


def assert_no_new_limit(edits, placeholders, effective):
    """Require that each advised amount is a limit that admission already gives that block."""
    for path, value in edits:
        if path in placeholders:
            continue
        limits = set()
        for outcome in effective.outcomes:
            blocks = {key: item.resources for key, item in outcome.pod.containers_with_paths()}
            block = {(): outcome.pod.resources, **blocks}[path[:-3]]
            limits.add(block.limits.get(path[-1], ZERO).nanos)
        assert parse_quantity(value).nanos in limits - {0}


def evaluate_objects(directory, items, version):
    """Write `items` to a repository and yield (workload, cluster) pairs."""
    directory.mkdir()
    listed = {"apiVersion": "v1", "kind": "List", "items": items}
    (directory / "all.json").write_text(json.dumps(listed), "utf-8")
    config = f'kubernetes: "{version}"\nclusters: [{{name: c, paths: [.]}}]\n'
    (directory / ".qoslint.yaml").write_text(config, "utf-8")
    discovered = find_project([str(directory)])
    for cluster in load_run(
        RunSpec(load_config(discovered, load_builtin_plugins()), Selection(discovered.paths))
    ).clusters:
        for evaluated in cluster.workloads:
            yield evaluated, cluster


def apply_edits(data, edits):
    """Apply edits to a copy of a pod, independently of the code under test."""
    data = copy.deepcopy(data)
    for path, value in edits:
        target = data["spec"]
        for step in path[:-1]:
            target = target[step] if isinstance(step, int) else target.setdefault(step, {})
        target[path[-1]] = value
    return data


def generate_pod(rng, number):
    spec = {
        "containers": [generate_container(rng, f"c{n}") for n in range(rng.randint(1, 3))],
        "initContainers": [
            generate_container(rng, f"i{n}") for n in range(rng.choice((0, 0, 1, 2)))
        ],
    }
    for container in spec["initContainers"]:
        if rng.random() < 0.5:
            container["restartPolicy"] = "Always"
    if rng.random() < 0.25:
        spec["resources"] = generate_resources(rng, ("cpu", "memory"))
    namespace = f"n{rng.randrange(NAMESPACES)}"
    return build_object("Pod", f"p{number}", namespace, spec=spec)


def generate_container(rng, name):
    container = {"name": name, "image": "i"}
    if rng.random() < 0.8:
        container["resources"] = generate_resources(rng, NAMES)
    return container


def generate_resources(rng, names):
    """Generate mostly valid resources, so that many pods are admitted."""
    resources = {"requests": {}, "limits": {}}
    for name in names:
        if rng.random() < 0.6:
            request, limit = sorted(rng.choices(range(len(AMOUNTS[name])), k=2))
            if rng.random() < 0.7:
                resources["requests"][name] = AMOUNTS[name][request]
            if rng.random() < 0.7:
                resources["limits"][name] = AMOUNTS[name][limit]
    return {key: amounts for key, amounts in resources.items() if amounts or rng.random() < 0.2}


def generate_scope(rng, namespace):
    """Generate possibly conflicting LimitRanges and an occasional quota."""
    for number in range(rng.choice((0, 0, 1, 2))):
        item = {"type": "Container"}
        if rng.random() < 0.7:
            item["default"] = {"cpu": rng.choice(("1", "2")), "memory": "1Gi"}
        if rng.random() < 0.5:
            item["defaultRequest"] = {rng.choice(("cpu", "memory")): "50m"}
        if rng.random() < 0.3:
            item["max"] = {"cpu": "2", "memory": "2Gi"}
        if rng.random() < 0.2:
            item["maxLimitRequestRatio"] = {"cpu": "4"}
        yield build_object("LimitRange", f"l{number}", namespace, spec={"limits": [item]})
    if rng.random() < 0.2:
        bounds = {"type": "Pod", "max": {"memory": "2Gi"}}
        yield build_object("LimitRange", "pods", namespace, spec={"limits": [bounds]})
    if rng.random() < 0.2:
        yield build_object(
            "ResourceQuota", "quota", namespace, spec={"hard": {"requests.cpu": "2"}}
        )
