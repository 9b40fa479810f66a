"""Workload validation cases that the vectors do not cover."""

from __future__ import annotations

import pytest

from qoslint.k8s.api.admission_outcome import AdmissionStage
from qoslint.k8s.api.features import resolve_features
from tests.k8s.builders import validate_object

POD = {"containers": [{"name": "c", "image": "i"}]}
LABELS = {"app": "w"}
TEMPLATE = {"metadata": {"labels": LABELS}, "spec": POD}
JOB_TEMPLATE = {"spec": POD | {"restartPolicy": "Never"}}
CONTROLLERS = ("Deployment", "ReplicaSet", "StatefulSet", "DaemonSet")


def make_controller(kind="Deployment", name="w", **spec):
    fields = {"selector": {"matchLabels": LABELS}, "template": TEMPLATE, **spec}
    non_null = {key: value for key, value in fields.items() if value is not None}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": non_null}


def make_job(name="w", **spec):
    fields = {"template": JOB_TEMPLATE, **spec}
    return {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": name}, "spec": fields}


def make_cron_job(name="w", job_spec=None, **spec):
    fields = {
        "schedule": "@daily",
        "jobTemplate": {"spec": {"template": JOB_TEMPLATE, **(job_spec or {})}},
        **spec,
    }
    return {"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": name}, "spec": fields}


def make_replication_controller(**spec):
    metadata = {"name": "w"}
    fields = {"template": TEMPLATE, **spec}
    return {
        "apiVersion": "v1",
        "kind": "ReplicationController",
        "metadata": metadata,
        "spec": fields,
    }


def get_messages(data, version="1.36"):
    rejections = validate_object(data, resolve_features(version))
    assert all(rejection.stage is AdmissionStage.VALIDATION for rejection in rejections)
    return [rejection.message for rejection in rejections]


@pytest.mark.parametrize("kind", CONTROLLERS)
def test_a_plain_controller_is_accepted(kind):
    assert get_messages(make_controller(kind)) == []


@pytest.mark.parametrize("data", [make_job(), make_cron_job(), make_replication_controller()])
def test_a_plain_job_cron_job_or_replication_controller_is_accepted(data):
    assert get_messages(data) == []


def test_ignores_non_workload_kinds():
    assert get_messages({"apiVersion": "v1", "kind": "Service", "spec": []}) == []
    assert get_messages({"apiVersion": "argoproj.io/v1alpha1", "kind": "Deployment"}) == []


@pytest.mark.parametrize("kind", CONTROLLERS)
def test_a_controller_must_select_its_own_pods(kind):
    other = make_controller(kind, selector={"matchLabels": {"app": "other"}})
    assert get_messages(other) == [
        'spec.template.metadata.labels: Invalid value: {"app":"w"}: `selector` does not match '
        "template `labels`"
    ]


def test_match_expressions_must_select_template():
    def with_expression(operator, values):
        expression = {"key": "app", "operator": operator, "values": values}
        return make_controller(selector={"matchExpressions": [expression]})

    assert get_messages(with_expression("In", ["v", "w"])) == []
    assert get_messages(with_expression("Exists", [])) == []
    assert len(get_messages(with_expression("NotIn", ["w"]))) == 1
    assert len(get_messages(with_expression("DoesNotExist", []))) == 1


def test_invalid_selector_skips_template_validation():
    bad = {"matchExpressions": [{"key": "app", "operator": "in", "values": ["w"]}]}
    empty = {"metadata": {"labels": LABELS}, "spec": {}}
    assert get_messages(make_controller(selector=bad, template=empty)) == [
        'spec.selector.matchExpressions[0].operator: Invalid value: "in": not a valid selector '
        "operator",
        "spec.selector: Invalid value: "
        '{"matchExpressions":[{"key":"app","operator":"in","values":["w"]}]}: '
        "invalid label selector",
    ]


@pytest.mark.parametrize(
    ("data", "expected"),
    [
        (
            make_controller(name=""),
            ["metadata.name: Required value: name or generateName is required"],
        ),
        (
            make_controller(replicas=-1),
            ["spec.replicas: Invalid value: -1: must be greater than or "],
        ),
        (
            make_controller(selector=None),
            [
                "spec.template.metadata.labels: Invalid value: ",
                "spec.selector: Required value",
            ],
        ),
        (
            make_controller("StatefulSet", selector={}),
            ["spec.selector: Invalid value: {}: empty selector is invalid for statefulset"],
        ),
        (
            make_controller(strategy={"type": "Recreate", "rollingUpdate": {"maxSurge": 1}}),
            [
                "spec.strategy.rollingUpdate: Forbidden: may not be specified when strategy "
                "`type` is 'Recreate'"
            ],
        ),
        (
            make_controller(strategy={"type": "recreate"}),
            ['spec.strategy: Unsupported value: "recreate": supported values: "Recreate", '],
        ),
        (
            make_controller("StatefulSet", podManagementPolicy="Serial"),
            ["spec.podManagementPolicy: Invalid value: \"Serial\": must be 'OrderedReady' or "],
        ),
        (
            make_controller("StatefulSet", name="a.b"),
            ['metadata.name: Invalid value: "a.b": must not contain dots'],
        ),
        (
            make_controller(
                "DaemonSet", template=TEMPLATE | {"spec": POD | {"restartPolicy": "Never"}}
            ),
            [
                'spec.template.spec.restartPolicy: Unsupported value: "Never": supported '
                'values: "Always"'
            ],
        ),
        (
            make_controller(template=TEMPLATE | {"spec": POD | {"activeDeadlineSeconds": 5}}),
            [
                "spec.template.spec.activeDeadlineSeconds: Forbidden: activeDeadlineSeconds in "
                "ReplicaSet is not Supported"
            ],
        ),
        (
            make_controller(template=TEMPLATE | {"spec": POD | {"ephemeralContainers": [{}]}}),
            [
                "spec.template.spec.ephemeralContainers: Forbidden: ephemeral containers not "
                "allowed in pod template"
            ],
        ),
        (make_replication_controller(template=None), ["spec.template: Required value"]),
        (
            make_replication_controller(template={"spec": POD}),
            ["spec.selector: Required value"],
        ),
        (
            make_replication_controller(selector={"app": "other"}),
            ["spec.template.metadata.labels: Invalid value: "],
        ),
        (
            make_job(template={"spec": POD}),
            ['spec.template.spec.restartPolicy: Required value: valid values: "OnFailure", "N'],
        ),
        (make_job(parallelism=-1), ["spec.parallelism: Invalid value: -1: "]),
        (make_job(completionMode="Indexed"), []),
        (
            make_job(completionMode="Indexed", parallelism=2),
            ["spec.completions: Required value: when completion mode"],
        ),
        (
            make_job(selector={"matchLabels": LABELS}),
            [
                'spec.selector: Invalid value: {"matchLabels":{"app":"w"}}: `selector` not '
                "auto-generated",
                "spec.template.metadata.labels: Invalid value: ",
            ],
        ),
        (
            make_job(manualSelector=True),
            ["spec.selector: Required value", "spec.template.metadata.la"],
        ),
        (
            make_job(name="a" * 64),
            ["spec.template.labels: Invalid value: ", "spec.template.labels: Invalid value: "],
        ),
        (make_cron_job(schedule=""), ["spec.schedule: Required value"]),
        (
            make_cron_job(schedule="* * * *"),
            [
                'spec.schedule: Invalid value: "* * * *": expected exactly 5 fields, found 4: '
                "[* * * *]"
            ],
        ),
        (
            make_cron_job(schedule="CRON_TZ=UTC * * * * *"),
            [
                'spec.schedule: Invalid value: "CRON_TZ=UTC * * * * *": cannot use TZ or CRON_TZ '
                "in schedule, use timeZone field instead"
            ],
        ),
        (
            make_cron_job(timeZone="Mars/-X"),
            ['spec.timeZone: Invalid value: "Mars/-X": unknown time'],
        ),
        (
            make_cron_job(timeZone="local"),
            ['spec.timeZone: Invalid value: "local": timeZone must be'],
        ),
        (
            make_cron_job(concurrencyPolicy="Never"),
            ['spec.concurrencyPolicy: Unsupported value: "Never": supported values: "Allow", '],
        ),
        (
            make_cron_job(name="a" * 53),
            [f'metadata.name: Invalid value: "{"a" * 53}": must be no more than 52 characters'],
        ),
        (
            make_cron_job(job_spec={"selector": {}}),
            [
                "spec.jobTemplate.spec.selector: Invalid value: {}: `selector` will be "
                "auto-generated"
            ],
        ),
    ],
)
def test_rejects_invalid_workload(data, expected):
    messages = get_messages(data)
    assert len(messages) == len(expected)
    for text, prefix in zip(messages, expected, strict=True):
        assert text.startswith(prefix)


def test_a_job_that_repeats_its_generated_labels_is_accepted():
    labels = {"job-name": "w", "batch.kubernetes.io/job-name": "w"}
    template = JOB_TEMPLATE | {"metadata": {"labels": labels}}
    assert get_messages(make_job(template=template)) == []


def test_rejects_job_with_authored_uid():
    template = JOB_TEMPLATE | {"metadata": {"labels": {"controller-uid": "1-2"}}}
    (message,) = get_messages(make_job(template=template))
    assert message.startswith("spec.template.metadata.labels[controller-uid]: Invalid value: ")


@pytest.mark.parametrize(("version", "rejected"), [("1.33", False), ("1.34", True)])
def test_the_pods_of_a_stateful_set_are_validated_since_1_34(version, rejected):
    bad = make_controller("StatefulSet", template=TEMPLATE | {"spec": {"containers": []}})
    assert bool(get_messages(bad, version)) is rejected


@pytest.mark.parametrize(
    ("strategy", "is_enabled", "details"),
    [
        ("Recreate", True, []),
        ("OnDelete", True, []),
        ("Recreate", False, ["must be 'RollingUpdate' or 'OnDelete'"]),
        ("Other", True, ["must be 'RollingUpdate', 'OnDelete', or 'Recreate'"]),
    ],
)
def test_a_gate_of_1_37_lets_a_stateful_set_be_recreated(strategy, is_enabled, details):
    features = resolve_features("1.37", {"StatefulSetRecreateStrategy": True} if is_enabled else {})
    data = make_controller("StatefulSet", updateStrategy={"type": strategy})
    assert [item.message.rpartition(": ")[2] for item in validate_object(data, features)] == details


def test_decode_error_path_starts_at_object_root():
    template = {"spec": {"containers": [{"name": "c", "resources": []}]}}
    (rejection,) = validate_object(make_job(template=template), resolve_features("1.36"))
    assert rejection.stage is AdmissionStage.DECODE
    assert rejection.path == ("spec", "template", "spec", "containers", 0, "resources")


def test_rejects_unquoted_boolean_label():
    data = make_controller(template={"metadata": {"labels": {"app": "w", "on": True}}, "spec": POD})
    (rejection,) = validate_object(data, resolve_features("1.36"))
    assert rejection.path == ("spec", "template", "metadata", "labels", "on")
    assert rejection.message == "'on' must be a string, not true. Put it in quotes."


def test_label_error_path_includes_key():
    labels = {"app": "w", "team": "a b"}
    data = make_controller(template={"metadata": {"labels": labels}, "spec": POD})
    (rejection,) = validate_object(data, resolve_features("1.36"))
    assert rejection.path == ("spec", "template", "metadata", "labels", "team")
    assert rejection.message.startswith('spec.template.labels: Invalid value: "a b": a valid label')


@pytest.mark.parametrize(
    ("metadata", "prefix"),
    [
        ({}, "metadata.name: Required value: name or generateName is required"),
        ({"generateName": "a-"}, None),
        ({"name": "A"}, 'metadata.name: Invalid value: "A": a lowercase RFC 1123 subdomain'),
        ({"name": "p", "labels": {"a/b/c": ""}}, 'metadata.labels: Invalid value: "a/b/c": a '),
        ({"name": "p", "annotations": {"/x": ""}}, 'metadata.annotations: Invalid value: "/x": '),
        ({"name": "p", "annotations": {"x": "y" * 2**18}}, "metadata.annotations: Too long: may "),
        (
            {"name": "p", "annotations": {"kubernetes.io/config.mirror": "m"}},
            'metadata.annotations[kubernetes.io/config.mirror]: Invalid value: "m": must set '
            "spec.nodeName if mirror pod annotation is set",
        ),
    ],
)
def test_the_metadata_of_a_pod_is_validated(metadata, prefix):
    messages = get_messages({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": POD})
    assert bool(messages) is (prefix is not None)
    assert all(text.startswith(prefix) for text in messages)
