"""The `expect` section of the config."""

import pytest

from qoslint.cluster.expectations import (
    ExpectOutlives,
    ExpectPriority,
    ExpectProtected,
    ExpectQos,
)
from qoslint.cluster.manifests.selectors import PodSelector

NODES = "nodes: [{name: n16, capacity: {memory: 16Gi}}]\n"


def test_parses_all_expectation_types(repository):
    config = repository.load_text(
        NODES + "expect:\n- pods: {namespace: payments}\n  qos: Guaranteed\n  priority: '>= 1000'\n"
        "  outlives: {namespace: batch}\n  signals: [memory, disk]\n"
        "  protected: true\n"
    )
    (expected,) = config.clusters[0].expectations
    assert expected.pods == PodSelector(namespace="payments")
    assert [declared.condition for declared in expected.expectations] == [
        ExpectQos("Guaranteed"),
        ExpectPriority(">=", 1000),
        ExpectOutlives(PodSelector(namespace="batch"), ("memory", "disk")),
        ExpectProtected(),
    ]
    assert {declared.origin for declared in expected.expectations} == {"expect[0] of .qoslint.yaml"}


def test_protected_false_adds_no_expectation(repository):
    config = repository.load_text("expect:\n- {pods: {name: a}, protected: false}\n")
    assert config.clusters[0].expectations[0].expectations == ()


@pytest.mark.parametrize(
    ("entry", "message"),
    [
        ("signals: [disk]", "expect[0].signals requires outlives"),
        ("outlive: {name: a}", "expect[0]"),
        (f"priority: '>={'9' * 50}'", "expect[0].priority is"),
    ],
)
def test_reports_invalid_expectation_with_line(repository, entry, message):
    error = repository.load_error(f"{NODES}expect:\n- pods: {{name: a}}\n  {entry}\n")
    assert error.startswith((".qoslint.yaml:4: ", ".qoslint.yaml:3: "))
    assert message in error
