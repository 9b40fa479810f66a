"""Wording of units, defaults and limits in workload explanations."""

from __future__ import annotations

import pytest

from tests.reports.explain.builders import explain_manifest, make_pod


def test_fractional_bytes_show_rounded_value(repository):
    text = explain_manifest(
        repository, make_pod("{requests: {memory: 1500m}, limits: {memory: 1536Mi}}")
    )
    assert "app: requests.memory 1500m (1.5 bytes, counted as 2 bytes) (a.yaml:7)" in text
    assert "trunc(1000 * request 2 / capacity 16Gi) = 1000" in text
    assert "1000 becomes 999" in text
    assert "reserves memory 1500m (1.5 bytes, counted as 2 bytes) per pod" in text
    # QoS classification and eviction compare unrounded quantities.
    assert "1500m / 1536Mi" in text
    assert "This pod: request 1500m (1.5 bytes), priority 0." in text
    assert "a.yaml:7 resources.requests.memory: 1536Mi" in text


def test_tiny_memory_is_flagged_as_unit_mistake(repository):
    warning = "Check the unit (QOS701)."
    text = explain_manifest(
        repository, make_pod("{requests: {memory: 1500m, cpu: 100m}, limits: {memory: 512}}")
    )
    assert f"memory 1500m is only 2 bytes. {warning}" in text
    assert f"memory 512 is only 512 bytes. {warning}" in text
    assert warning not in explain_manifest(
        repository, make_pod("{requests: {memory: 1Ki, cpu: 1}, limits: {memory: 0}}")
    )


def test_a_fraction_of_a_byte_is_accepted_with_a_warning(repository):
    text = explain_manifest(repository, make_pod("{requests: {memory: 1500m}}"))
    assert 'fractional byte value "1500m" is invalid, must be an integer' in text


def test_millicores_are_not_fractional_bytes(repository):
    assert "app: requests.cpu 1500m (a.yaml" in explain_manifest(
        repository, make_pod("{requests: {cpu: 1500m}}")
    )


LIMIT_RANGE = """
    apiVersion: v1
    kind: LimitRange
    metadata: {name: d}
    spec: {limits: [{type: Container, CHANGES}]}
    ---"""


def test_suggestion_mentions_reliance_on_defaults(repository):
    both = "default: {cpu: 500m, memory: 1Gi}, defaultRequest: {cpu: 100m, memory: 64Mi}"
    text = explain_manifest(repository, LIMIT_RANGE.replace("CHANGES", both) + make_pod("{}"))
    assert "Also declare the limits of app, in case LimitRange default/d changes." in text


def test_explicit_suggestion_mentions_no_defaults(repository):
    text = explain_manifest(
        repository, make_pod("{requests: {cpu: 1, memory: 1Gi}, limits: {cpu: 2, memory: 2Gi}}")
    )
    assert "limit:\na.yaml:7\nresources.requests.cpu: 2\nresources.requests.memory: 2Gi" in text
    assert "Also declare" not in text


@pytest.mark.parametrize(
    ("authored", "sentence"),
    [
        (
            "default: {memory: 1Gi}",
            "requests.memory 1Gi from `default` ",
        ),
        ("max: {memory: 1Gi}", "limits.memory 1Gi from `max`"),
        ("max: {memory: 1Gi}", "requests.memory 1Gi from `max`"),
        ("min: {memory: 1Gi}", "requests.memory 1Gi from `min`"),
    ],
)
def test_derived_default_names_its_source_key(repository, authored, sentence):
    assert sentence in explain_manifest(
        repository, LIMIT_RANGE.replace("CHANGES", authored) + make_pod("{}")
    )


def test_declared_default_is_not_marked_as_derived(repository):
    declared = "default: {memory: 1Gi}, defaultRequest: {memory: 1Gi}"
    assert "requests.memory 1Gi from `default` " not in explain_manifest(
        repository, LIMIT_RANGE.replace("CHANGES", declared) + make_pod("{}")
    )


def test_the_units_of_each_cgroup_version_are_named(repository):
    text = explain_manifest(
        repository, make_pod("{limits: {cpu: 250m}, requests: {cpu: 125m, memory: 1}}")
    )
    new, old = text.split("On node old")
    assert "On node n16: 16Gi, kubelet 1.36, cgroup v2" in new
    assert "app 128 25000 / 100000 µs -" in new
    assert "Pod cpu.weight: 5 " in new
    assert "app 128 25000 / 100000 µs -" in old
    assert "(pod) 128 " in old


def test_non_round_memory_is_shown_in_bytes(repository):
    text = explain_manifest(repository, make_pod("{limits: {memory: 1000}}"))
    assert "app 2 - 1k" in text
    assert "1000 * request 1k / capacity" in text


def test_separates_met_and_unmet_guaranteed_criteria(repository):
    text = explain_manifest(
        repository, make_pod("{limits: {cpu: 1, memory: 2Gi}, requests: {memory: 1Gi}}")
    )
    assert "because app has a memory request below the limit\n" in text


def test_cron_job_pod_count_is_per_run(repository):
    text = explain_manifest(repository, """
        apiVersion: batch/v1
        kind: CronJob
        metadata: {name: p}
        spec:
          schedule: "@daily"
          jobTemplate:
            spec:
              template: {spec: {restartPolicy: Never, containers: [{name: c, image: x}]}}
    """)  # fmt: skip
    assert ", 1 pod per run\n" in text


def test_rejection_refers_to_check_command(repository):
    text = explain_manifest(repository, make_pod("{requests: {cpu: 2}, limits: {cpu: 1}}"))
    assert "Run `qoslint check` to see how to fix this." in text


def test_sidecar_formula_shows_smallest_request_as_declared(repository):
    text = explain_manifest(repository, """
        apiVersion: v1
        kind: Pod
        metadata: {name: p}
        spec:
          initContainers:
            - name: proxy
              image: x
              restartPolicy: Always
              resources: {requests: {memory: 64Mi}}
          containers:
            - {name: app, image: x, resources: {requests: {memory: 1Gi}}}
            - {name: tiny, image: x, resources: {requests: {memory: 500m}}}
    """)  # fmt: skip
    assert "smallest regular container: 1000 - trunc(1000 * request 1 / capacity 16Gi)" in text


STORAGE_LIMITS_POD = """
    apiVersion: v1
    kind: Pod
    metadata: {name: p}
    spec:
      initContainers:
        - {name: setup, image: x, resources: {limits: {ephemeral-storage: 4Gi}}}
      containers:
        - {name: app, image: x, resources: {limits: {ephemeral-storage: 1Gi}}}
"""


def test_explains_storage_limit_eviction(repository):
    sentence = "it is evicted if it uses more than {} of ephemeral-storage{}"
    text = explain_manifest(repository, make_pod("{limits: {ephemeral-storage: 2Gi}}"))
    assert sentence.format("2Gi", "") in text
    text = explain_manifest(repository, STORAGE_LIMITS_POD)
    assert sentence.format("4Gi", ", or if a regular container exceeds its own") in text
    assert "without node pressure" not in explain_manifest(
        repository, make_pod("{limits: {memory: 2Gi}}")
    )
    critical = make_pod(
        "{limits: {ephemeral-storage: 2Gi}}",
        "priorityClassName: system-node-critical",
        namespace="kube-system",
    )
    assert "without node pressure" not in explain_manifest(repository, critical)


def test_explains_eviction_order(repository):
    text = explain_manifest(repository, make_pod("{requests: {memory: 1Gi}}"))
    assert "largest excess break ties. This pod: request 1Gi, priority 0." in text
