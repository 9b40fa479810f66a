"""The findings for pods that policies change."""

from __future__ import annotations

import pytest

from tests.cluster.mutation.builders import (
    GUARANTEED,
    QUOTA,
    admission_policy,
    flow_workload,
    generate,
    join,
    kyverno,
    template,
)

CONFIG = "clusters: [{name: prod, paths: [.]}]\n"
MISSING_CLASS = flow_workload(GUARANTEED, extra="priorityClassName: missing")
SMALL_QUOTA = generate("ResourceQuota", "data: {spec: {hard: {cpu: 500m}}}")
SET_CLASS = kyverno("patchStrategicMerge: {spec: {priorityClassName: missing}}")


@pytest.mark.parametrize(
    ("documents", "expected"),
    [
        ((kyverno(), QUOTA, flow_workload("requests: {memory: 1Gi}")), {}),
        ((kyverno(), flow_workload(GUARANTEED)), {"QOS151": "warning"}),
        ((kyverno(), flow_workload("limits: {cpu: 10m}")), {"QOS154": "error"}),
        ((SET_CLASS, flow_workload(GUARANTEED)), {"QOS154": "error"}),
        ((admission_policy("pods"), QUOTA, flow_workload()), {"QOS802": "warning"}),
        ((admission_policy("pods"), MISSING_CLASS), {"QOS301": "error"}),
        ((admission_policy("deployments"), MISSING_CLASS), {"QOS301": "warning"}),
        ((SMALL_QUOTA, flow_workload(GUARANTEED)), {"QOS213": "error"}),
    ],
)
def test_only_certain_rejections_are_errors(documents, expected, repository):
    repository.write({".qoslint.yaml": CONFIG, "a.yaml": join(*documents)})
    result = repository.check()
    assert result.failed_checks == ()
    severities = {finding.rule: finding.severity.name.lower() for finding in result.findings}
    assert {rule: name for rule, name in severities.items() if name != "note"} == expected


def test_autopilot_pod_is_not_best_effort(repository):
    config = CONFIG.replace("[.]", "[.], autopilot: true")
    repository.write({".qoslint.yaml": config, "a.yaml": join(QUOTA, flow_workload())})
    assert not repository.check().findings


def test_fix_keeps_template_parameter(repository):
    repository.write({"a.yaml": template(flow_workload("limits: {cpu: 1, memory: '${N}m'}"))})
    findings = repository.check().findings
    assert findings
    assert not any(finding.fixes for finding in findings)
