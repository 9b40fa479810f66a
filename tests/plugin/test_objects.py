"""A plugin can ask for objects of any kind."""

import pytest

import qoslint
from tests.builders import format_workload
from tests.plugin.builders import EXAMPLE, PAGE

CRITICAL = format_workload(
    "web", namespace="shop", requests="memory: 1Gi", labels="acme.example/tier: critical"
)
BUDGET = """
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web, namespace: shop}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: web}}}
"""
LIST_OBJECTS = """
    from qoslint.plugin import OBJECT, ObjectView, Problem

    def check_object(obj: ObjectView):
        yield Problem(obj.ref("metadata", "name"), f"{OBJECT} is a {obj.get('kind')}.")
    """


def list_messages(path):
    report = qoslint.load(path).check().report
    return [item.message for item in report.findings if item.rule == "ACME101"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "budget", "is_reported"),
    [
        ("budgets/web.yaml", BUDGET, False),
        ("budgets/web.yaml", BUDGET.replace("{matchLabels: {app: web}}", "{}"), False),
        ("budgets/web.yaml", BUDGET.replace("app: web", "app: api"), True),
        ("budgets/web.yaml", BUDGET.replace("selector", "other"), True),
        ("budgets/web.yaml", BUDGET.replace("shop", "bank"), True),
        ("envs/dev/budget.yaml", BUDGET, True),
    ],
    ids=["selected", "all", "other pods", "no selector", "other namespace", "other variant"],
)
def test_example_rule_requires_a_budget(installation, repository, file, budget, is_reported):
    check = (EXAMPLE / "checks/missing_disruption_budget.py").read_text()
    installation.add_rule_pack({"ACME101-a.md": PAGE, "a.py": check})
    repository.write({"envs/prod/web.yaml": CRITICAL, file: budget}).commit()
    message = "Deployment shop/web is labeled critical but has no PodDisruptionBudget."
    assert list_messages(repository.root / "envs/prod") == [message] * is_reported


@pytest.mark.parametrize("kind", ["PodDisruptionBudget", "Service", "ConfigMap"])
def test_check_object_sees_each_selected_object(installation, repository, kind):
    installation.add_rule_pack({"ACME101-a.md": PAGE, "a.py": LIST_OBJECTS})
    manifest = f"apiVersion: v1\nkind: {kind}\nmetadata: {{name: a, namespace: shop}}\n"
    repository.write({"envs/dev/a.yaml": manifest, "web.yaml": CRITICAL}).commit()
    assert list_messages(repository.root / "envs") == [f"{kind} shop/a is a {kind}."]
