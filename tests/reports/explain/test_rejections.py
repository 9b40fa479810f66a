"""Explanations of rejected workloads and pods."""

from __future__ import annotations

import pytest

from tests.reports.explain.builders import explain_manifest, make_pod

LIMIT_RANGES = """
    apiVersion: v1
    kind: LimitRange
    metadata: {name: a}
    spec: {limits: [{type: Container, default: {cpu: "1"}, max: {memory: 2Gi}}]}
    ---
    apiVersion: v1
    kind: LimitRange
    metadata: {name: b}
    spec: {limits: [{type: Container, default: {cpu: "2"}}]}
    ---"""


def test_undefined_limit_range_order_lists_each_outcome(repository):
    text = explain_manifest(
        repository, LIMIT_RANGES + make_pod("{requests: {cpu: 1500m}, limits: {memory: 1Gi}}")
    )
    assert "- LimitRange a comes before b: rejected" in text
    assert "- LimitRange b comes before a: Burstable" in text
    assert "b comes before a: Burstable (shown here)" in text
    assert "LimitRange default/b sets:\n- app: limits.cpu 2 from `default` (a.yaml:9)" in text
    assert "LimitRange default/a (a.yaml:3) adds no defaults." in text
    assert "and the constraints of LimitRange default/a" in text
    assert "The API server may reject the pods:" in text
    assert "requests.cpu: 2" in text


def test_explains_unknown_pod_and_rejected_workload(repository):
    text = explain_manifest(repository, make_pod('{requests: {memory: "${SIZE}"}}'))
    assert "depends on a placeholder in containers[0]" in text
    text = explain_manifest(repository, """
        apiVersion: apps/v1
        kind: Deployment
        metadata: {name: p}
        spec:
          selector: {matchLabels: {a: b}}
          template: {metadata: {labels: {a: c}}, spec: {containers: [{name: c, image: x}]}}
    """)  # fmt: skip
    assert "The API server rejects the Deployment:" in text
    assert "is created" not in text


def test_reports_quota_blocking_guaranteed(repository):
    quota = """
    apiVersion: v1
    kind: ResourceQuota
    metadata: {name: q}
    spec: {hard: {requests.cpu: "1"}}
    ---"""
    text = explain_manifest(
        repository, quota + make_pod("{requests: {cpu: 1}, limits: {cpu: 2, memory: 1Gi}}")
    )
    assert "limits.cpu: 1" not in text
    assert " resources.requests.cpu: 2" in text
    assert "would be rejected: exceeded quota: q, requested: requests.cpu=2," in text
    assert "Live usage of ResourceQuota default/q (a.yaml:3) is unknown." in text


WORKLOAD = """
    apiVersion: {api}
    kind: {kind}
    metadata: {{name: p}}
    spec:
      {more}
      template:
        metadata: {{labels: {{a: b}}}}
        spec:
          priorityClassName: gone
          restartPolicy: {restart}
          containers: [{{name: c, image: x}}]
"""
SELECTOR = "selector: {matchLabels: {a: b}}"


@pytest.mark.parametrize(
    ("api", "kind", "extra_spec", "restart", "creator"),
    [
        ("apps/v1", "Deployment", SELECTOR, "Always", "its ReplicaSet"),
        ("apps/v1", "ReplicaSet", SELECTOR, "Always", "it"),
        ("apps/v1", "DaemonSet", SELECTOR, "Always", "it"),
        ("apps/v1", "StatefulSet", f"{SELECTOR}\n      serviceName: p", "Always", "it"),
        ("batch/v1", "Job", "parallelism: 1", "Never", "it"),
    ],
)
def test_names_controller_that_cannot_create_pods(
    repository, api, kind, extra_spec, restart, creator
):
    text = explain_manifest(
        repository, WORKLOAD.format(api=api, kind=kind, more=extra_spec, restart=restart)
    )
    assert f"The {kind} is created, but {creator} cannot create pods (FailedCreate):" in text
    assert "- Priority: no PriorityClass with name gone was found (a.yaml:" in text


def test_the_jobs_of_a_cron_job_cannot_create_its_pods(repository):
    text = explain_manifest(
        repository,
        """
        apiVersion: batch/v1
        kind: CronJob
        metadata: {name: p}
        spec:
          schedule: "@daily"
          jobTemplate:
            spec:
              template:
                spec:
                  restartPolicy: Never
                  priorityClassName: gone
                  containers: [{name: c, image: x}]
        """,
    )
    assert "The CronJob is created, but its Jobs cannot create pods" in text


def test_bare_pod_is_rejected_directly(repository):
    text = explain_manifest(repository, make_pod("{}", "priorityClassName: gone"))
    assert "The API server rejects the Pod:" in text
    assert "FailedCreate" not in text


def test_custom_kind_names_no_controller(repository):
    text = explain_manifest(
        repository,
        """
        apiVersion: apps.kruise.io/v1alpha1
        kind: DaemonSet
        metadata: {name: p}
        spec:
          template: {spec: {priorityClassName: gone, containers: [{name: c, image: x}]}}
        """,
    )
    assert "The API server rejects every pod of the DaemonSet:" in text


PRIORITY_CLASS = """
    apiVersion: scheduling.k8s.io/v1
    kind: PriorityClass
    metadata: {name: batch-low}
    value: 7
    ---"""


def test_misspelled_priority_class_gets_suggestion(repository):
    text = explain_manifest(
        repository, PRIORITY_CLASS + make_pod("{}", "priorityClassName: batch-lo")
    )
    assert "(a.yaml:10); did you mean 'batch-low'?\n" in text
    text = explain_manifest(repository, PRIORITY_CLASS + make_pod("{}", "priorityClassName: zzz"))
    assert "did you mean" not in text


def test_defaulted_limit_names_its_source(repository):
    limits = """
    apiVersion: v1
    kind: LimitRange
    metadata: {name: d}
    spec: {limits: [{type: Container, default: {memory: 512Mi}}]}
    ---"""
    text = explain_manifest(repository, limits + make_pod("{requests: {memory: 1Gi}}"))
    assert (
        "must be less than or equal to memory limit of 512Mi (a.yaml:12; limits.memory 512Mi from "
        "LimitRange default/d, a.yaml:4)" in text
    )


def test_default_rejected_by_other_limit_range_names_its_source(repository):
    limits = """
    apiVersion: v1
    kind: LimitRange
    metadata: {name: a}
    spec: {limits: [{type: Container, default: {memory: 2Gi}}]}
    ---
    apiVersion: v1
    kind: LimitRange
    metadata: {name: b}
    spec: {limits: [{type: Container, max: {memory: 1Gi}}]}
    ---"""
    text = explain_manifest(repository, limits + make_pod("{requests: {memory: 64Mi}}"))
    assert "usage per Container is 1Gi, but limit is 2Gi, if LimitRange a comes before b (" in text
    assert "; limits.memory 2Gi from LimitRange default/a, a.yaml:4)" in text


def test_order_dependent_rejection_shows_rejected_value(repository):
    text = explain_manifest(
        repository, LIMIT_RANGES + make_pod("{requests: {cpu: 1500m}, limits: {memory: 1Gi}}")
    )
    _, rejection_section = text.split("The API server may reject the pods:")
    assert "limit of 1, if LimitRange a comes before b (a.yaml:" in rejection_section
    assert "; limits.cpu 1 from LimitRange default/a, a.yaml:4)" in rejection_section


def test_declared_value_names_no_limit_range(repository):
    text = explain_manifest(
        repository, LIMIT_RANGES + make_pod("{requests: {cpu: 3}, limits: {cpu: 2, memory: 1Gi}}")
    )
    assert "less than or equal to cpu limit of 2 (a.yaml:" in text
    assert " from LimitRange" not in text
