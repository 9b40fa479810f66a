"""Roles, possible classes, findings and bad input for the pods of custom resources."""

import json

import pytest

from qoslint.api import load
from qoslint.cluster.admission.pod_names import PodOwnerIndex, build_pod_owner
from qoslint.core.results.gaps import GapCause
from qoslint.reports.html.document import build_explorer_document
from qoslint.usage.measurements import ClusterMeasurements
from tests.scenarios.operators.builders import evaluate, get_sizes, make, make_prometheus_operator

COMPLETE = "clusters: [{name: prod, paths: [.], nodes: [{name: w, capacity: {memory: 16Gi}}]}]\n"
QUOTA = make("ResourceQuota", "{hard: {limits.memory: 2500Mi}}")
DEFAULTS = make("LimitRange", "{limits: [{type: Container, default: {memory: 256Mi}}]}")
MINIMUM = make("LimitRange", "{limits: [{type: Container, min: {memory: 64Mi}}]}")
ABOVE_LIMIT = "{requests: {memory: 2Gi}, limits: {memory: 1Gi}}"
EXPECT = "annotations: {qoslint.dev/expect-qos: Guaranteed}"
OPERATOR = make_prometheus_operator()
CHART_OPERATOR = make_prometheus_operator(
    *(
        f"--config-reloader-{name}-{end}=0"
        for name in ("cpu", "memory")
        for end in ("request", "limit")
    )
)
PATCHED_WORKFLOW = "{podSpecPatch: '%s', templates: [{name: t, container: {image: i}}]}"
PROMETHEUS = make("Prometheus", "{resources: EQUAL}")
VM = make("VirtualMachine", "{template: {spec: {domain: {memory: {guest: 2Gi}}}}}")
POOL = make("KafkaNodePool", "{replicas: 3}", "labels: {strimzi.io/cluster: a}")


def check(repository, text, config=""):
    return repository.write({"a.yaml": text, ".qoslint.yaml": COMPLETE + config}).check()


def list_findings(report, severity):
    return [
        (item.rule, item.location.span.start.line)
        for item in report.findings
        if item.severity.name.lower() == severity and item.location.file == "a.yaml"
    ]


@pytest.mark.parametrize(
    ("kind", "spec", "replicas"),
    [
        ("Prometheus", "{replicas: 2, shards: 3}", {"a": 6}),
        ("Alertmanager", "{replicas: 0}", {"a": 0}),
        ("Cluster", "{instances: '${COUNT}'}", {"a": None}),
        ("Pooler", "{instances: 2}", {"a": 2}),
        ("Grafana", "{external: {url: u}}", {}),
        (
            "VMCluster",
            "{vmstorage: {replicaCount: 3}, vmselect: {}}",
            {"a:vmstorage": 3, "a:vmselect": 1},
        ),
        ("VMAgent", "{replicaCount: 2, shardCount: 3}", {"a": 6}),
        (
            "ArgoCD",
            "{ha: {enabled: true}, server: {enabled: false}, repo: {remote: r}, "
            "controller: {sharding: {enabled: true, replicas: 2}}}",
            {"a:application-controller": 2, "a:redis-ha-server": 3, "a:redis-ha-haproxy": 3},
        ),
        ("Kibana", "{count: 2}", {"a": 2}),
        (
            "Kafka",
            "{kafka: {replicas: 5}, zookeeper: {replicas: 3}}",
            {"a:kafka": 5, "a:zookeeper": 3},
        ),
        ("Kafka", "{entityOperator: {userOperator: {}}}", {"a:entity-operator": 1}),
        ("Kafka", "{entityOperator: {}, kafkaExporter: {}}", {"a:kafka-exporter": 1}),
        ("KafkaConnect", "{build: {}}", {"a": 3, "a:build": None}),
        ("CephCluster", "{external: {enable: true}}", {}),
        ("CephFilesystem", "{metadataServer: {activeCount: 2}}", {"a:mds": 4}),
        ("CephObjectStore", "{gateway: {instances: 2}}", {"a:rgw": 2}),
        (
            "ScheduledSparkApplication",
            "{template: {driver: {}, executor: {instances: 4}}}",
            {"a:driver": 1, "a:executor": 4},
        ),
        ("VirtualMachine", "{runStrategy: Halted, template: {}}", {"a": 0}),
        (
            "Pipeline",
            "{tasks: [{name: b}], finally: [{name: c, taskSpec: {steps: [{}]}}]}",
            {"a:c": None},
        ),
        (
            "CronWorkflow",
            "{workflowSpec: {templates: [{name: b, script: {image: i}}, {dag: {}}]}}",
            {"a:b": None},
        ),
    ],
)
def test_roles_and_replicas(repository, kind, spec, replicas):
    pods = evaluate(repository, make(kind, spec))
    assert {name: pod.workload.replicas for name, pod in pods.items()} == replicas
    assert all(pod.admitted for pod in pods.values())


CLASSES = {
    "unsized mover": (make("ReplicationSource", "{restic: {}}"), "BestEffort"),
    "default mover limit": (make("ReplicationSource", "{syncthing: {}}"), "Burstable"),
    "sized mover": (make("ReplicationSource", "{kopia: {moverResources: EQUAL}}"), "Guaranteed"),
    "no default needed": (make("VMSingle", "{resources: EQUAL}"), "Guaranteed"),
    "defaults disabled": (make("VMAlert", "{useDefaultResources: false}"), "BestEffort"),
    "default reloader": (PROMETHEUS + OPERATOR, "Guaranteed"),
    "unsized reloader": (PROMETHEUS + CHART_OPERATOR, "Burstable"),
    "assumed reloader": (PROMETHEUS, "Guaranteed"),
    "nothing sized": (make("Prometheus", "{}") + CHART_OPERATOR, "BestEffort"),
    "default request": (make("Alertmanager", "{}"), "Burstable"),
    "thanos sidecar": (make("Prometheus", "{resources: EQUAL, thanos: {}}"), "Burstable"),
    "overridden reloader": (
        make(
            "ThanosRuler",
            "{resources: EQUAL, containers: [{name: config-reloader, resources: EQUAL}]}",
        ),
        "Guaranteed",
    ),
    "unknown plugin": (
        make("Cluster", "{resources: EQUAL, plugins: [{name: b}]}"),
        "Burstable Guaranteed",
    ),
    "pool inherits": (
        POOL + make("Kafka", "{kafka: {replicas: 1, resources: EQUAL}}"),
        "Guaranteed",
    ),
    "pool alone": (POOL, "BestEffort Burstable Guaranteed"),
    "shared CPUs": (VM, "Burstable"),
    "dedicated CPUs": (
        VM.replace("{memory", "{cpu: {cores: 2, dedicatedCpuPlacement: true}, memory"),
        "Guaranteed",
    ),
}


@pytest.mark.parametrize(("text", "classes"), CLASSES.values(), ids=CLASSES)
def test_possible_classes(repository, text, classes):
    assert " ".join(evaluate(repository, text)["a"].effective.possible_classes) == classes


def test_kafka_with_zookeeper_ignores_pools_without_the_annotation(repository):
    spec = "{kafka: {replicas: 3, resources: EQUAL}, zookeeper: {replicas: 1}}"
    assert evaluate(repository, POOL, make("Kafka", spec))["a:kafka"].qos == "Guaranteed"
    enabled = make("Kafka", spec, "annotations: {strimzi.io/node-pools: enabled}")
    assert "a:kafka" not in evaluate(repository, POOL, enabled)


def test_defaults_for_missing_node_pools_are_unchecked(repository):
    kafka = make("Kafka", "{kafka: {resources: EQUAL}}")
    [group] = check(repository, kafka).coverage.unchecked
    assert group.names == ("Kafka shop/a:kafka",)
    assert not check(repository, kafka + POOL).coverage.unchecked


def test_only_pod_template_at_the_wrong_level_is_a_finding(repository):
    text = (
        "apiVersion: agent.k8s.elastic.co/v1alpha1\nkind: Agent\nmetadata: {name: a}\n"
        "spec: {mode: fleet}\n"
        "deployment: {podTemplate: {spec: {containers: [{resources: {limits: {cpu: 1}}}]}}}\n"
    )
    [finding] = [item for item in check(repository, text).findings if item.rule == "QOS710"]
    assert finding.help == "Move it to `spec.deployment`."


def test_text_that_the_model_reads_and_copies_in_annotations_are_no_gaps(repository):
    patch = "containers:\\n- {name: main, resources: {limits: {cpu: 1}}}"
    spec = f'{{podSpecPatch: "{patch}", templates: [{{name: t, container: {{image: i}}}}]}}'
    workflow = make("Workflow", spec, f'annotations: {{copy: "{patch}"}}')
    assert not check(repository, workflow).coverage.unchecked


def test_task_run_overrides_referenced_task(repository):
    task = make("Task", "{stepTemplate: {computeResources: EQUAL}, steps: [{name: s}]}", name="t")
    run = "{taskRef: {name: t}, stepSpecs: [{name: s, computeResources: {limits: {cpu: 2}}}]}"
    pod = evaluate(repository, task, make("TaskRun", run))["a"]
    assert get_sizes(pod)["step-s"] == "1/2 1Gi/1Gi"


def test_each_cluster_uses_its_own_operator(repository):
    config = "clusters: [{name: a, paths: [app], context: [a]}, {name: b, paths: [app, b]}]"
    repository.write(
        {
            ".qoslint.yaml": config,
            "app/p.yaml": PROMETHEUS,
            "a/o.yaml": OPERATOR,
            "b/o.yaml": CHART_OPERATOR,
        }
    )
    classes = [cluster["pods"][-1]["qosClass"] for cluster in repository.facts()["clusters"]]
    assert classes == ["Guaranteed", "Burstable"]


ERRORS = {
    "one finding for two containers": (
        make("Cluster", f"\n  resources: {ABOVE_LIMIT}"),
        [("QOS201", 6)],
    ),
    "patched container": (
        make(
            "Prometheus",
            f"\n  containers:\n  - name: b\n  - {{name: prometheus, resources: {ABOVE_LIMIT}}}",
        ),
        [("QOS201", 8)],
    ),
    "default request above limit": (
        make("Alertmanager", "\n  resources: {limits: {memory: 100Mi}}"),
        [("QOS201", 6)],
    ),
    "computed request": (
        make("SparkApplication", "\n  driver:\n    coreLimit: '1'\n    cores: 2"),
        [("QOS201", 8)],
    ),
    "invalid quantity": (
        make("Cluster", "\n  resources: {limits: {memory: 1GB}}"),
        [("QOS702", 6)],
    ),
    "word as quantity": (
        make("Cluster", "\n  resources: {limits: {memory: lots}}"),
        [("QOS213", 6)],
    ),
    "parameter as quantity": (
        make("Task", "{steps: [{computeResources: {limits: {cpu: $(params.cpu)}}}]}"),
        [],
    ),
    "references to fields outside the model": (
        make(
            "Prometheus",
            "{resources: {claims: [{name: gpu}]}, "
            "containers: [{name: b, volumeMounts: [{name: config, mountPath: /b}]}]}",
        ),
        [],
    ),
    "assumed sidecar below minimum": (PROMETHEUS + MINIMUM, []),
    "known sidecar below minimum": (PROMETHEUS + MINIMUM + OPERATOR, [("QOS203", 13)]),
    "unsized main container": (make("Prometheus", "{}") + QUOTA, [("QOS802", 5)]),
    "unsized role": (make("Kafka", "\n  cruiseControl: {}") + QUOTA, [("QOS802", 6)]),
    "template completed later": (
        make("FlinkDeployment", "{podTemplate: {spec: {containers: [{name: c}]}}}") + QUOTA,
        [],
    ),
    "VM above default limit": (VM + DEFAULTS, [("QOS202", 5)]),
    "VM gets limit for quota": (VM + DEFAULTS + QUOTA, []),
    "expectation fails regardless": (make("Prometheus", "{}", EXPECT), [("QOS101", 5)]),
    "expectation may hold": (make("Prometheus", "{resources: EQUAL}", EXPECT), []),
    **{
        f"two faults in {kind}": (
            make(kind, f"\n  priorityClassName: b\n  resources: {ABOVE_LIMIT}"),
            [("QOS301", 6), ("QOS201", 7)],
        )
        for kind in ("Cluster", "TargetAllocator")
    },
}


@pytest.mark.parametrize(("text", "errors"), ERRORS.values(), ids=ERRORS)
def test_reports_only_certain_errors_at_their_line(repository, text, errors):
    assert list_findings(check(repository, text), "error") == errors


@pytest.mark.parametrize(
    ("kind", "field"), [("Cluster", "instances"), ("Alertmanager", "replicas")]
)
@pytest.mark.parametrize("count", [2, 3])
def test_replicas_count_against_quota(repository, kind, field, count):
    resources = "{limits: {memory: 1Gi}}"
    report = check(repository, make(kind, f"{{{field}: {count}, resources: {resources}}}") + QUOTA)
    assert any(item.rule == "QOS803" for item in report.findings) == (count == 3)


@pytest.mark.parametrize(
    ("kind", "field", "problem"),
    [
        ("Cluster", "instances: many", "spec.instances must be a number"),
        ("Cluster", "instances: -1", "spec.instances must be a non-negative integer"),
        ("Prometheus", "containers: {name: b}", "spec.containers"),
        ("Prometheus", "thanos: true", "spec.thanos must be a mapping"),
        ("Elasticsearch", "nodeSets: {count: 1}", "spec.nodeSets must be a list"),
        ("Elasticsearch", "nodeSets: [{count: 1}]", "spec.nodeSets[0].name is required"),
        ("SparkApplication", "driver: {coreLimit: all}", "coreLimit must be a quantity"),
        (
            "Workflow",
            PATCHED_WORKFLOW % "containers: [{}]",
            "containers[0].name in spec.podSpecPatch is required",
        ),
        ("Workflow", PATCHED_WORKFLOW % "[]", "spec.podSpecPatch must be a mapping"),
    ],
)
def test_invalid_field_is_reported_and_other_objects_are_checked(repository, kind, field, problem):
    report = check(repository, make(kind, f"\n  {field}") + make("Pooler", "{}"))
    assert list_findings(report, "warning") == [("QOS904", 6), ("QOS103", 9)]
    assert any(problem in item.message for item in report.findings)


def test_known_kind_without_resources_is_unchecked(repository):
    report = check(repository, make("TempoStack", "{}"))
    assert [group.names for group in report.coverage.unchecked] == [("TempoStack shop/a",)]


@pytest.mark.parametrize("kind", ["Cache", "TempoStack"])
def test_unknown_kind_is_unchecked_and_gets_only_warnings(repository, kind):
    spec = f"\n  a: {{resources: {ABOVE_LIMIT}}}\n  resources: {{b: {{limits: {{memory: 512m}}}}}}"
    report = check(repository, make(kind, spec, EXPECT))
    assert list_findings(report, "error") == []
    assert {("QOS201", 6), ("QOS701", 7)} <= set(list_findings(report, "warning"))
    assert any(item.rule == "QOS101" for item in report.findings)
    assert [group.names for group in report.coverage.unchecked] == [(f"{kind} shop/a",)]


def test_unknown_kind_is_not_counted_as_a_pod(repository):
    report = check(repository, make("Cache", "{resources: EQUAL}") + VM)
    assert report.coverage.pods == {"Burstable": 1}
    assert [gap.cause for gap in report.coverage.gaps] == [GapCause.NO_MODEL]
    assert [pod.kind for pod in report.pods] == ["VirtualMachine"]


def test_report_ranks_the_pod_after_an_unknown_kind(repository):
    text = make("Cache", "{resources: EQUAL}") + OPERATOR
    repository.write({"a.yaml": text, ".qoslint.yaml": COMPLETE})
    clusters = load(repository.root).state.clusters
    document = build_explorer_document(clusters, lambda _: ClusterMeasurements({}, {}, ()), set())
    assert [row["name"] for row in document["workloads"]] == ["operator"]
    assert [pod["workload"] for pod in document["nodes"][0]["members"]] == [0]


def test_storage_request_does_not_imply_pods(repository):
    assert evaluate(repository, make("Cache", "{resources: {requests: {storage: 1Gi}}}")) == {}


def define_cache(expression, variables="{}"):
    return f"""kinds:
- groups: [example.com]
  kinds: [Cache]
  let: {variables}
  roles:
  - spec:
      containers: [{{name: cache, resources: {json.dumps(expression)}}}]
"""


def test_kind_from_configuration(repository):
    report = check(
        repository, make("Cache", f"\n  size: {ABOVE_LIMIT}"), define_cache("=spec.size")
    )
    assert list_findings(report, "error") == [("QOS201", 6)]


@pytest.mark.parametrize(
    ("config", "line", "problem"),
    [
        (define_cache("=spek.size"), 8, "unknown name 'spek', did you mean 'spec'?"),
        (define_cache("=spec."), 8, "invalid expression"),
        (define_cache("=__import__('os')"), 8, "unsupported"),
        (define_cache("=has()"), 8, "unsupported"),
        (define_cache("=9 ** 9 ** 9"), 8, "unsupported"),
        (define_cache("=spec").replace("roles", "role"), 6, "unknown key 'role'"),
    ],
    ids=["name", "syntax", "function", "arguments", "operator", "key"],
)
def test_invalid_definition_is_skipped(repository, config, line, problem):
    report = check(repository, make("Pooler", "{}"), config)
    assert [notice.line for notice in report.notices if problem in notice.message] == [line]
    assert ("QOS103", 3) in list_findings(report, "warning")


@pytest.mark.parametrize(
    "variables",
    [{"v0": "=v0"}, {"v40": [1]} | {f"v{n}": [f"=v{n + 1}"] * 2 for n in range(40)}],
    ids=["circular", "exponential"],
)
def test_evaluation_is_bounded(repository, variables):
    report = check(repository, make("Cache", "{}"), define_cache("=v0", json.dumps(variables)))
    assert list_findings(report, "warning") == [("QOS904", 5)]


@pytest.mark.parametrize("command", ["pods", "rank"])
def test_commands_name_each_role(run_text, command):
    kafka = make("Kafka", "{kafka: {replicas: 1}, cruiseControl: {}}")
    output = run_text(command, {"a.yaml": kafka, ".qoslint.yaml": COMPLETE})
    assert "kafka/a:kafka" in output.lower()
    assert "a:cruise-control" in output


@pytest.mark.parametrize(
    ("pod", "owners"),
    [
        ("prometheus-a-0", ["Prometheus shop/a"]),
        ("prometheus-a-shard-1-0", ["Prometheus shop/a"]),
        ("prometheus-ab-0", []),
        ("rook-ceph-mon-b-7d9f8b6c5d-x2x4z", ["CephCluster shop/a:mon"]),
    ],
)
def test_measured_pod_is_matched_by_name(repository, pod, owners):
    pods = evaluate(repository, PROMETHEUS, make("CephCluster", "{}"))
    index = PodOwnerIndex(map(build_pod_owner, pods.values()))
    assert [owner.label for owner in index.find_by_pod("shop", pod)] == owners


@pytest.mark.slow
def test_kustomization_with_missing_file_keeps_its_other_pods(repository):
    kustomization = "resources:\n- a.yaml\n- b.yaml\n"
    report = repository.write({"kustomization.yaml": kustomization, "a.yaml": VM}).check()
    (finding,) = report.findings
    assert (finding.rule, finding.location.span.start.line) == ("QOS901", 3)
    assert "only partly rendered" in finding.message
    assert report.coverage.pods == {"Burstable": 1}
    report = repository.write({"b.yaml": OPERATOR}).check()
    assert (report.findings, report.coverage.pods) == ((), {"Burstable": 1, "Guaranteed": 1})
