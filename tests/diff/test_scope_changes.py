"""Filtering of scope changes never drops one that affects a pod."""

import random
from itertools import count

import pytest

from qoslint.diff.records import CauseKind
from qoslint.diff.scopes import diff_scopes, filter_relevant_changes
from qoslint.k8s.admission.chain import admit_pod
from qoslint.k8s.admission.injection import Injection
from qoslint.k8s.admission.scope import load_scope
from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.workloads import decode_pod_spec

FEATURES = resolve_features("1.36")


def generate_named(rng, maximum, make):
    names = rng.sample(["a", "b", "c", "d"], rng.randint(0, maximum))
    return [make(name) for name in names]


def generate_amounts(rng):
    """Generate quantities that are often equal but spelled differently."""
    choices = {"cpu": ["1", "1000m", "2"], "memory": ["1Gi", "1024Mi", "3Gi"]}
    names = rng.sample(sorted(choices), rng.randint(0, 2))
    return {name: rng.choice(choices[name]) for name in names}


def generate_objects(rng):

    def limit_range(name):
        items = [{"type": rng.choice(["Container", "Pod", "PersistentVolumeClaim"])}]
        for key in rng.sample(["max", "min", "default", "defaultRequest"], rng.randint(0, 2)):
            items[0][key] = generate_amounts(rng)
        if items[0]["type"] != "Container":
            items[0].pop("default", None), items[0].pop("defaultRequest", None)
        return {"metadata": {"name": name}, "spec": {"limits": items}}

    def priority_class(name):
        obj = {"metadata": {"name": name}, "value": rng.randint(1, 3)}
        return {**obj, "globalDefault": rng.random() < 0.3}

    def runtime_class(name):
        overhead = {"podFixed": generate_amounts(rng)} if rng.random() < 0.7 else None
        return {"metadata": {"name": name}, "handler": "runc", "overhead": overhead}

    def quota(name):
        keys = rng.sample(["limits.memory", "requests.cpu", "pods", "cpu"], rng.randint(1, 2))
        spec = {"hard": {key: rng.choice(["1", "2", "0", "2Gi"]) for key in keys}}
        operator = rng.choice(["In", "NotIn", "Exists", "DoesNotExist", "", "", "BestEffort"])
        if operator == "BestEffort":
            spec = {"hard": {"pods": rng.choice(["0", "1"])}, "scopes": ["BestEffort"]}
        elif operator:
            expression = {"scopeName": "PriorityClass", "operator": operator}
            if "In" in operator:
                expression["values"] = [rng.choice("abcd")]
            spec["scopeSelector"] = {"matchExpressions": [expression]}
        return {"metadata": {"name": name}, "spec": spec}

    return {
        "limit_ranges": generate_named(rng, 2, limit_range),
        "priority_classes": generate_named(rng, 4, priority_class),
        "runtime_classes": generate_named(rng, 3, runtime_class),
        "quotas": generate_named(rng, 3, quota),
    }


def generate_pod(rng):
    resources = {"requests": generate_amounts(rng), "limits": generate_amounts(rng)}
    spec = {"containers": [{"name": "app", "image": "app", "resources": resources}]}
    if rng.random() < 0.6:
        spec["priorityClassName"] = rng.choice("abcd")
    if rng.random() < 0.6:
        spec["runtimeClassName"] = rng.choice("abcd")
    return decode_pod_spec(spec, {})


def summarize_outcomes(outcomes):
    """Return the parts of each outcome that a comparison uses."""
    return [
        (
            outcome.admitted,
            bool(outcome.rejections),
            not outcome.rejections and (outcome.pod, outcome.qos),
            outcome.unknowns,
        )
        for outcome in outcomes
    ]


@pytest.mark.parametrize("seed", range(8))
def test_skipped_changes_do_not_affect_admission(seed):
    rng = random.Random(seed)
    tried = skipped = 0
    for _ in range(60):
        older, newer = generate_objects(rng), generate_objects(rng)
        for kind in older:
            by_name = {entry["metadata"]["name"]: entry for entry in older[kind]}
            newer[kind] = [
                by_name.get(entry["metadata"]["name"], entry) if rng.random() < 0.4 else entry
                for entry in newer[kind]
            ]
        complete = rng.random() < 0.5
        before, after = (
            load_scope(FEATURES, **entry, complete=complete).scope for entry in (older, newer)
        )
        authored = generate_pod(rng)
        injections = rng.choice([(), (Injection("mesh", priority_class_name=rng.choice("abcd")),)])
        outcomes = admit_pod(authored, after, (), injections)
        for kind in (*CauseKind,)[1:5]:
            scope_diff = diff_scopes(kind, before, after)
            relevant = set(filter_relevant_changes(scope_diff, authored, injections, outcomes))
            for change in scope_diff.changes:
                without = admit_pod(authored, scope_diff.revert(change), (), injections)
                if change in relevant:
                    tried += 1
                else:
                    skipped += 1
                    assert summarize_outcomes(without) == summarize_outcomes(outcomes), change
    assert tried > 50
    assert skipped > 50


def test_duplicate_names_are_paired_in_order():
    number = count(1)

    def make_scope(*names):
        classes = [{"metadata": {"name": entry}, "value": next(number)} for entry in names]
        return load_scope(FEATURES, priority_classes=classes).scope

    before, after = make_scope("a", "b", "a"), make_scope("b", "a")
    scope_diff = diff_scopes(CauseKind.PRIORITY_CLASS, before, after)
    assert [(entry.name, entry.base_index, entry.head_index) for entry in scope_diff.changes] == [
        ("a", 0, 1),
        ("b", 1, 0),
        ("a", 2, None),
    ]
    values = [
        [entry.value for entry in scope_diff.revert(change).priority_classes]
        for change in scope_diff.changes
    ]
    assert values == [[4, 1], [2, 5], [4, 5, 3]]
