"""Edge cases of the priority rules that their rule pages omit."""

import pytest

PRIORITY_CLASS = (
    "apiVersion: scheduling.k8s.io/v1\nkind: PriorityClass\nmetadata: {{name: {name}}}\n{rest}\n"
)


def check_rule(repository, rule, config="", **files):
    repository.write({f"{name}.yaml": text for name, text in files.items()})
    repository.write({".git/HEAD": "", ".qoslint.yaml": f"{config}\nrules: {{select: [{rule}]}}\n"})
    return [
        (finding.location.file, str(finding.severity)) for finding in repository.check().findings
    ]


DECLARED = "clusters: [{name: c, paths: [.], complete: true}]"


@pytest.mark.parametrize("config", ["", DECLARED])
def test_reports_conflicting_values_once(repository, config):
    first, second = (
        PRIORITY_CLASS.format(name="x", rest="value: 1"),
        PRIORITY_CLASS.format(name="x", rest="value: 2"),
    )
    assert check_rule(repository, "QOS302", config, a=first, b=second) == [("b.yaml", "error")]


def test_conflicting_global_default_flag_is_a_warning(repository):
    first = PRIORITY_CLASS.format(name="x", rest="value: 1")
    second = PRIORITY_CLASS.format(name="x", rest="value: 1\nglobalDefault: true")
    assert check_rule(repository, "QOS302", DECLARED, a=first, b=second) == [("b.yaml", "warning")]


def test_invalid_definition_is_not_a_conflict(repository):
    first, second = (
        PRIORITY_CLASS.format(name="x", rest="value: 1"),
        PRIORITY_CLASS.format(name="x", rest="value: [2]"),
    )
    assert check_rule(repository, "QOS302", DECLARED, a=first, b=second) == []


def test_reports_default_outside_context(repository):
    config = "clusters: [{name: c, paths: [a.yaml], context: [b.yaml], complete: true}]"
    low = PRIORITY_CLASS.format(name="low", rest="value: 1\nglobalDefault: true")
    high = PRIORITY_CLASS.format(name="high", rest="value: 2\nglobalDefault: true")
    assert check_rule(repository, "QOS302", config, a=low, b=high) == [("a.yaml", "error")]


def test_two_defaults_in_inferred_cluster_are_a_warning(repository):
    low = PRIORITY_CLASS.format(name="low", rest="value: 1\nglobalDefault: true")
    high = PRIORITY_CLASS.format(name="high", rest="value: 2\nglobalDefault: true")
    assert check_rule(repository, "QOS302", a=low, b=high) == [("b.yaml", "warning")]


def test_reports_conflict_only_in_requested_paths(repository):
    first, second = (
        PRIORITY_CLASS.format(name="x", rest="value: 1"),
        PRIORITY_CLASS.format(name="x", rest="value: 2"),
    )
    check_rule(repository, "QOS302", DECLARED, a=first, b=second)
    assert [finding.rule for finding in repository.check("b.yaml").findings] == ["QOS302"]
    assert repository.check("a.yaml").findings == ()


WORKLOAD = """
---
apiVersion: {api}
kind: {kind}
metadata: {{name: serving}}
spec:
  {more}
  selector: {{matchLabels: {{a: b}}}}
  template:
    metadata: {{labels: {{a: b}}}}
    spec:
      {spec}
      containers: [{{name: c, image: x}}]
"""
JOB = """
---
apiVersion: batch/v1
kind: Job
metadata: {name: job}
spec:
  template:
    spec:
      restartPolicy: Never
      priorityClassName: x
      containers: [{name: c, image: x}]
"""


@pytest.mark.parametrize(
    ("kind", "extra", "spec", "reported"),
    [
        ("Deployment", "replicas: 1", "", True),
        ("StatefulSet", "serviceName: s", "", True),
        ("Deployment", "replicas: 0", "", False),
        ("DaemonSet", "minReadySeconds: 0", "", False),
        ("Deployment", "replicas: 1", "priorityClassName: x", False),
        ("Deployment", "replicas: 1", "priorityClassName: system-cluster-critical", False),
    ],
)
def test_reports_batch_priority_above_serving_workload(repository, kind, extra, spec, reported):
    serving = WORKLOAD.format(api="apps/v1", kind=kind, more=extra, spec=spec)
    text = PRIORITY_CLASS.format(name="x", rest="value: 5") + JOB + serving
    assert bool(check_rule(repository, "QOS308", a=text)) is reported


@pytest.mark.parametrize("mounts", ["5", "[5, {name: 7}, {}]", "[{name: other}]"])
def test_ignores_malformed_volume_mounts(repository, mounts):
    text = f"""
apiVersion: v1
kind: Pod
metadata: {{name: p}}
spec:
  containers:
    - {{name: c, image: x, volumeMounts: {mounts}}}
  volumes: [{{name: v, emptyDir: {{medium: Memory}}}}]
"""
    assert check_rule(repository, "QOS505", a=text) == []


@pytest.mark.parametrize(
    ("inputs", "expected"),
    [("paths: [.]", [("a.yaml", "warning")]), ("paths: [b.yaml], context: [a.yaml]", [])],
)
def test_high_default_is_not_reported_in_context(repository, inputs, expected):
    high = PRIORITY_CLASS.format(name="high", rest="value: 1000000\nglobalDefault: true")
    low = PRIORITY_CLASS.format(name="low", rest="value: 1")
    config = f"clusters: [{{name: c, {inputs}}}]"
    assert check_rule(repository, "QOS303", config, a=high, b=low) == expected


@pytest.mark.parametrize(("kind", "count"), [("Pod", 1), ("Job", 0)])
def test_only_a_pod_can_be_static(repository, kind, count):
    spec = "{priorityClassName: x, restartPolicy: Never, containers: [{name: a, image: a}]}"
    bodies = {
        "Pod": f"apiVersion: v1\nspec: {spec}",
        "Job": f"apiVersion: batch/v1\nspec: {{template: {{spec: {spec}}}}}",
    }
    manifest = f"kind: {kind}\nmetadata: {{name: a}}\n{bodies[kind]}\n"
    repository.write({"etc/kubernetes/manifests/a.yaml": manifest})
    declared = PRIORITY_CLASS.format(name="x", rest="value: 1")
    assert len(check_rule(repository, "QOS311", DECLARED, classes=declared)) == count


@pytest.mark.parametrize(
    ("inputs", "expected"),
    [
        ("paths: [a.yaml], context: [b.yaml]", [("a.yaml", "error")]),
        ("paths: [c.yaml], context: [a.yaml, b.yaml]", []),
    ],
)
def test_two_defaults_are_reported_only_outside_context(repository, inputs, expected):
    fields = {
        "a": "value: 1\nglobalDefault: true",
        "b": "value: 2\nglobalDefault: true",
        "c": "value: 3",
    }
    files = {name: PRIORITY_CLASS.format(name=name, rest=rest) for name, rest in fields.items()}
    assert (
        check_rule(repository, "QOS302", f"clusters: [{{name: c, {inputs}}}]", **files) == expected
    )
