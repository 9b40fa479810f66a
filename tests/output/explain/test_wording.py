"""Wording of units, defaults and limits in workload explanations."""

from __future__ import annotations

import pytest

from tests.output.explain.test_workload import explain_manifest, make_pod


def test_fractional_bytes_show_rounded_value(repository):
    text = explain_manifest(
        repository, make_pod("{requests: {memory: 1500m}, limits: {memory: 1536Mi}}")
    )
    assert "states requests.memory 1500m (1.5 bytes, counted as 2 bytes; a.yaml:7)" in text
    assert "1000 * memory request 1500m (1.5 bytes, counted as 2 bytes) / node memory 16Gi" in text
    assert "(the quotient is below 1 and is cut to 0)" in text
    assert "reserves memory 1500m (1.5 bytes, counted as 2 bytes) for each pod" in text
    # QoS classification and eviction compare unrounded quantities.
    assert "memory request 1500m (1.5 bytes) does not equal limit 1536Mi" in text
    assert "This pod: request 1500m (1.5 bytes), priority 0." in text
    assert "1536Mi instead of 1500m (1.5 bytes, counted as 2 bytes; a.yaml:7)" in text


def test_tiny_memory_is_flagged_as_unit_mistake(repository):
    warning = "less than 1 KiB is most often a slip of the unit (`qoslint explain QOS701`)."
    text = explain_manifest(
        repository, make_pod("{requests: {memory: 1500m, cpu: 100m}, limits: {memory: 512}}")
    )
    assert f"  requests.memory 1500m and limits.memory 512: {warning}" in text
    assert warning not in explain_manifest(
        repository, make_pod("{requests: {memory: 1Ki, cpu: 1}, limits: {memory: 0}}")
    )


def test_a_fraction_of_a_byte_is_accepted_with_a_warning(repository):
    text = explain_manifest(repository, make_pod("{requests: {memory: 1500m}}"))
    assert (
        "Validation accepts the pod, and the API server adds a warning: "
        'spec.containers[0].resources.requests[memory]: fractional byte value "1500m" is invalid, '
        "must be an integer.\n" in text
    )


def test_millicores_are_not_fractional_bytes(repository):
    assert "states requests.cpu 1500m (a.yaml" in explain_manifest(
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
    first, second = text.split("  Or set:")
    assert (
        "The cpu and memory limits of container 'app' come from LimitRange default/d; state "
        "them too: a running pod keeps its class, but once such a default rises, new pods are no "
        "longer Guaranteed, and once it falls below the request, new pods are refused." in first
    )
    assert "follow the limits" not in first
    assert "Requests that are not stated then follow the limits." in second
    assert "come from" not in second


def test_explicit_suggestion_mentions_no_defaults(repository):
    text = explain_manifest(
        repository, make_pod("{requests: {cpu: 1, memory: 1Gi}, limits: {cpu: 2, memory: 2Gi}}")
    )
    assert (
        "Recomputed by qoslint: the API server would accept the pod, and it would be Guaranteed."
        in text
    )
    assert "follow the limits" not in text
    assert "come from" not in text


@pytest.mark.parametrize(
    ("authored", "sentence"),
    [
        (
            "default: {memory: 1Gi}",
            "requests.memory 1Gi (its default counts as its defaultRequest; ",
        ),
        ("max: {memory: 1Gi}", "limits.memory 1Gi (its max counts as its default; "),
        ("max: {memory: 1Gi}", "1Gi (its max counts as its default and defaultRequest; "),
        ("min: {memory: 1Gi}", "requests.memory 1Gi (its min counts as its defaultRequest; "),
    ],
)
def test_derived_default_names_its_source_key(repository, authored, sentence):
    assert sentence in explain_manifest(
        repository, LIMIT_RANGE.replace("CHANGES", authored) + make_pod("{}")
    )


def test_declared_default_is_not_marked_as_derived(repository):
    declared = "default: {memory: 1Gi}, defaultRequest: {memory: 1Gi}"
    assert "counts as" not in explain_manifest(
        repository, LIMIT_RANGE.replace("CHANGES", declared) + make_pod("{}")
    )


def test_the_units_of_each_cgroup_version_are_named(repository):
    text = explain_manifest(
        repository, make_pod("{limits: {cpu: 250m}, requests: {cpu: 125m, memory: 1}}")
    )
    new, old = text.split("On node old")
    assert "On node n16: 16Gi of memory (17179869184 bytes), kubelet 1.36" in new
    assert (
        "cpu.shares 128 (passed to the runtime, whose version decides which cpu.weight this "
        "becomes), at most 0.25 CPU" in new
    )
    assert "cpu.weight 5 (cgroup v2), at most 0.25 CPU (25000 of each 100000 µs) and no" in new
    assert "cpu.shares 128 (passed to the runtime), at most 0.25 CPU" in old
    assert "cgroup of the pod: cpu.shares 128 (cgroup v1), " in old


def test_non_round_memory_is_shown_in_bytes(repository):
    text = explain_manifest(repository, make_pod("{limits: {memory: 1000}}"))
    assert "no CPU limit and at most 1000 bytes of memory" in text
    assert "1000 * memory request 1k (1000) / node memory" in text


def test_separates_met_and_unmet_guaranteed_criteria(repository):
    text = explain_manifest(
        repository, make_pod("{limits: {cpu: 1, memory: 2Gi}, requests: {memory: 1Gi}}")
    )
    failing, passing = text.split("  Already as Guaranteed requires:\n")
    assert failing.endswith(
        "  Not Guaranteed, because:\n  - container 'app': memory request 1Gi does not equal limit "
        "2Gi\n"
    )
    assert passing.startswith(
        "  - container 'app': CPU request 1 equals limit 1\n  Not BestEffort, because a request or "
        "limit of CPU or memory is above zero. So Burstable.\n"
    )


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
    assert (
        ", 1 pod at a time for each run; runs may overlap unless concurrencyPolicy says otherwise\n"
        in text
    )


def test_rejection_refers_to_check_command(repository):
    text = explain_manifest(repository, make_pod("{requests: {cpu: 2}, limits: {cpu: 1}}"))
    assert text.endswith("  `qoslint check` says how to correct it.\n")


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
    assert (
        "the regular container that requests least: 1000 - 1000 * memory request 500m (0.5 bytes, "
        "counted as 1 byte) / node memory 16Gi (17179869184) = 1000 - 0 = 1000" in text
    )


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
    sentence = (
        "The kubelet evicts the pod, from a healthy node too, if it uses more than {} of "
        "ephemeral-storage (writable layers, logs, emptyDir volumes on disk and the like){}."
    )
    text = explain_manifest(repository, make_pod("{limits: {ephemeral-storage: 2Gi}}"))
    assert sentence.format("2Gi", "") in text
    text = explain_manifest(repository, STORAGE_LIMITS_POD)
    assert sentence.format("4Gi", ", or a container more than its own limit") in text
    assert "from a healthy node" not in explain_manifest(
        repository, make_pod("{limits: {memory: 2Gi}}")
    )
    critical = make_pod(
        "{limits: {ephemeral-storage: 2Gi}}",
        "priorityClassName: system-node-critical",
        namespace="kube-system",
    )
    assert "from a healthy node" not in explain_manifest(repository, critical)


def test_new_limits_show_effect_and_current_value(repository):
    text = explain_manifest(
        repository,
        make_pod("{requests: {cpu: 100m, memory: 1Gi}, limits: {cpu: 500m, memory: 2Gi}}"),
    )
    assert (
        "  New limits: container 'app' gets at most 100m CPU (now 500m) and is OOM-killed above "
        "1Gi of memory (now 2Gi).\n" in text
    )
    text = explain_manifest(repository, make_pod("{requests: {cpu: 1m, memory: 1Gi}}"))
    # The kernel's minimum quota is 1000 of 100000 microseconds.
    assert "gets at most 10m CPU (now none) and is OOM-killed above 1Gi of memory" in text


def test_windows_limits_do_not_mention_oom_kills(repository):
    resources = "{requests: {memory: 1Gi}, limits: {memory: 2Gi, cpu: 1}}"
    text = explain_manifest(repository, make_pod(resources, "os: {name: windows}"))
    assert "container 'app' can use at most 1Gi of memory (now 2Gi)" in text
    assert "OOM-killed" not in text


def test_explains_eviction_order(repository):
    text = explain_manifest(repository, make_pod("{requests: {memory: 1Gi}}"))
    assert (
        "(a) pods that use more memory than they request before the others; (b) within each group, "
        "lower priority first; (c) at equal priority, the pod first whose use minus its request is "
        "greatest. This pod: request 1Gi, priority 0.\n" in text
    )


def test_new_pod_level_limits_apply_to_whole_pod(repository):
    pod_resources = "resources: {limits: {memory: 4Gi, cpu: 2}, requests: {memory: 3Gi, cpu: 1}}"
    assert (
        "  New limits: the pod as a whole gets at most 1 CPU (now 2) and loses a container to the "
        "OOM killer above 3Gi of memory (now 4Gi).\n"
        in explain_manifest(repository, make_pod("{}", pod_resources))
    )
