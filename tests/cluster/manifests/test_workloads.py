"""Replica counts, tags, labels and placeholders of workloads."""

import pytest

POD_SPEC = "{containers: [{name: c, image: i}]}"


@pytest.mark.parametrize("spec", ["null", "text", "[1]", "{template: 1}", "{template: {spec: []}}"])
def test_builtin_kind_with_malformed_spec_is_workload(make_workloads, spec):
    (workload,) = make_workloads("apps/v1", "Deployment", spec)
    assert workload.pod_spec == {}
    assert workload.pod_labels == {}


@pytest.mark.parametrize("replicas", ["-1", "1.5", "true", "text", "[1]", "{a: b}"])
def test_invalid_replicas_are_unknown(make_workloads, replicas):
    (workload,) = make_workloads("apps/v1", "Deployment", f"{{replicas: {replicas}}}")
    assert workload.replicas is None


@pytest.mark.parametrize(("replicas", "number"), [("null", 1), ("2.0", 2)])
def test_parses_replicas_like_api_server(make_workloads, replicas, number):
    (workload,) = make_workloads("apps/v1", "Deployment", f"{{replicas: {replicas}}}")
    assert workload.replicas == number


@pytest.mark.parametrize(
    ("annotations", "tags"),
    [
        ("{helm.sh/hook: pre-install}", ("hook",)),
        ("{argocd.argoproj.io/hook: Sync}", ("hook",)),
        ("{helm.sh/hook: 'post-install, test'}", ("hook", "test")),
        ("{helm.sh/hook: test-success}", ("hook", "test")),
        ("{kubernetes.io/config.mirror: x}", ("mirror",)),
        ("{kubernetes.io/config.source: file}", ("static",)),
        ("{kubernetes.io/config.source: api}", ()),
        ("{other: hook}", ()),
    ],
)
def test_annotations_set_tags(parse_workloads, annotations, tags):
    text = (
        f"{{apiVersion: v1, kind: Pod, metadata: {{annotations: {annotations}}}, spec: {POD_SPEC}}}"
    )
    (workload,) = parse_workloads(text)
    assert workload.tags == tags


def test_only_pod_gets_mirror_tag(parse_workloads):
    annotated = "metadata: {annotations: {kubernetes.io/config.mirror: x}}"
    text = f"{{apiVersion: apps/v1, kind: Deployment, {annotated}}}"
    (workload,) = parse_workloads(text)
    assert workload.tags == ()


def test_records_operator_changes(make_workloads):
    (workload,) = make_workloads("logstash.k8s.elastic.co/v1", "Logstash", "{podTemplate: <T>}")
    assert workload.operator_changes == "ECK adds default resources"


def test_pod_metadata_comes_from_template(parse_workloads):
    text = """
        apiVersion: apps/v1
        kind: Deployment
        metadata: {name: a, labels: {of: object}}
        spec: {template: {metadata: {labels: {of: pod}, annotations: {x: z}}, spec: {}}}
        """
    (workload,) = parse_workloads(text)
    assert (workload.pod_labels, workload.pod_annotations) == ({"of": "pod"}, {"x": "z"})


def test_field_ref_is_relative_to_pod_spec(make_workloads):
    (workload,) = make_workloads("apps/v1", "Deployment", "{template: <T>}")
    assert workload.field_ref(("containers", 0)).path == (
        "spec",
        "template",
        "spec",
        "containers",
        0,
    )


@pytest.mark.parametrize(
    ("pod_spec", "paths"),
    [
        (
            "{containers: [{resources: {limits: {cpu: '${X}'}}}]}",
            ["containers.0.resources.limits.cpu"],
        ),
        ("{initContainers: [{resources: '{{ .Values.r }}'}]}", ["initContainers.0.resources"]),
        (
            "{containers: [{ports: [{containerPort: '${P}'}, {protocol: '${X}'}]}]}",
            ["containers.0.ports.1.protocol"],
        ),
        ("{priorityClassName: 'x-${ENV}'}", ["priorityClassName"]),
        ("{containers: [{command: [sh, '${X}'], env: [{value: '{{ x }}'}]}]}", []),
        ("{containers: [{resources: {limits: {cpu: '$5'}}}]}", []),
        ("{containers: {a: '${X}'}, initContainers: ['${X}', 1]}", ["initContainers.0"]),
    ],
)
def test_finds_placeholders_only_in_relevant_fields(make_workloads, pod_spec, paths):
    (workload,) = make_workloads("apps/v1", "Deployment", f"{{template: {{spec: {pod_spec}}}}}")
    assert [".".join(map(str, path)) for path in workload.unresolved] == paths
