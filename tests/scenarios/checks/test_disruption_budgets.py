"""QOS410: PodDisruptionBudgets that allow no disruptions."""

import pytest

CONFIG = "rules: {select: [QOS410]}\nclusters: [{name: prod, paths: [.]}]\n"
DEPLOYMENT = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: store}
spec:
  replicas: %s
  selector: {matchLabels: {app: store}}
  template:
    metadata: {labels: {app: store, tier: back}}
    spec: {containers: [{name: store, image: x}]}
"""
BUDGET = """
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: store}
spec: {%s}
"""
SELECTOR = "selector: {matchLabels: {app: store}}"


def collect_fields(repository, replicas, *specs):
    texts = [DEPLOYMENT % replicas, *(BUDGET % spec for spec in specs)]
    repository.write({".qoslint.yaml": CONFIG, "app.yaml": "---".join(texts)})
    return [finding.field for finding in repository.check().findings]


@pytest.mark.parametrize(
    ("replicas", "constraint", "field"),
    [
        (1, "minAvailable: 1", "minAvailable"),
        (3, "minAvailable: 4", "minAvailable"),
        (3, 'minAvailable: "67%"', "minAvailable"),
        (3, "maxUnavailable: 0", "maxUnavailable"),
        (3, 'maxUnavailable: "0%"', "maxUnavailable"),
    ],
)
def test_reports_budget_that_allows_no_disruption(repository, replicas, constraint, field):
    assert collect_fields(repository, replicas, f"{constraint}, {SELECTOR}") == [f"spec.{field}"]


@pytest.mark.parametrize(
    ("replicas", "constraint"),
    [
        (3, "minAvailable: 2"),
        (3, 'minAvailable: "66%"'),
        (3, 'maxUnavailable: "1%"'),
        (0, "maxUnavailable: 0"),
        (3, "minAvailable: true"),
        (3, "minAvailable: many"),
        (3, "minAvailable: [3]"),
    ],
)
def test_ignores_permissive_or_invalid_budget(repository, replicas, constraint):
    assert collect_fields(repository, replicas, f"{constraint}, {SELECTOR}") == []


@pytest.mark.parametrize(
    ("selector", "selects"),
    [
        ("selector: {}", True),
        ("selector: {matchExpressions: [{key: tier, operator: Exists}]}", True),
        ("selector: {matchLabels: {app: store, tier: front}}", False),
        ("selector: null", False),
        ("selector: {matchExpressions: [{key: tier, operator: Maybe}]}", False),
    ],
)
def test_counts_only_selected_pods(repository, selector, selects):
    assert bool(collect_fields(repository, 1, f"minAvailable: 1, {selector}")) is selects
