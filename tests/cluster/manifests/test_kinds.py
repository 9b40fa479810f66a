"""The workload kind data files and path patterns."""

from collections import Counter
from importlib.resources import files

import pytest

from qoslint.cluster.manifests.kinds import (
    ANY_ITEM,
    ANY_KEY,
    PodTemplatePaths,
    WorkloadKind,
    bind_wildcards,
    build_kind_registry,
    load_builtin_kinds,
    match_path_pattern,
    parse_kind_table,
    parse_path_pattern,
)
from qoslint.cluster.manifests.operators import validate_kind_table
from qoslint.source.document import load_yaml

DATA_FILES = sorted(
    (files("qoslint") / "data" / "kinds").iterdir(), key=lambda data_file: data_file.name
)
KINDS = build_kind_registry(load_builtin_kinds())
TEMPLATE_PATHS = [
    pytest.param(template, id=f"{kind.kind}.{kind.group} {'.'.join(template.spec)}")
    for kind in KINDS.table.values()
    for template in kind.templates
]

# Kinds found in a survey of real repositories, by row number.
SURVEYED = {
    1: [("argoproj.io", "Rollout")],
    2: [("argoproj.io", "Experiment")],
    3: [("argoproj.io", "AnalysisTemplate"), ("argoproj.io", "ClusterAnalysisTemplate")],
    4: [("argoproj.io", k) for k in ("Workflow", "WorkflowTemplate", "ClusterWorkflowTemplate")],
    5: [("argoproj.io", "CronWorkflow")],
    6: [("argoproj.io", kind) for kind in ("Sensor", "EventSource", "EventBus")],
    7: [("serving.knative.dev", "Service"), ("serving.knative.dev", "Configuration")],
    8: [("serving.knative.dev", "Revision")],
    9: [("sources.knative.dev", "ContainerSource")],
    10: [
        ("monitoring.coreos.com", kind)
        for kind in ("Prometheus", "PrometheusAgent", "Alertmanager", "ThanosRuler")
    ],
    11: [("monitoring.grafana.com", "GrafanaAgent")],
    12: [("kafka.strimzi.io", "Kafka")],
    13: [("kafka.strimzi.io", "KafkaNodePool")],
    14: [
        ("kafka.strimzi.io", kind) for kind in ("KafkaConnect", "KafkaBridge", "KafkaMirrorMaker2")
    ],
    15: [("core.strimzi.io", "StrimziPodSet")],
    16: [("tekton.dev", "Task")],
    17: [("tekton.dev", "TaskRun")],
    18: [("tekton.dev", "PipelineRun")],
    19: [("operator.tekton.dev", "TektonConfig")],
    20: [
        ("sparkoperator.k8s.io", kind) for kind in ("SparkApplication", "ScheduledSparkApplication")
    ],
    21: [("flink.apache.org", "FlinkDeployment")],
    22: [("ray.io", "RayCluster")],
    23: [("ray.io", "RayJob")],
    24: [("ray.io", "RayService")],
    25: [
        ("kubeflow.org", kind)
        for kind in ("PyTorchJob", "TFJob", "MPIJob", "XGBoostJob", "PaddleJob", "JAXJob")
    ],
    26: [
        ("trainer.kubeflow.org", "TrainingRuntime"),
        ("trainer.kubeflow.org", "ClusterTrainingRuntime"),
        ("trainer.kubeflow.org", "TrainJob"),
        ("jobset.x-k8s.io", "JobSet"),
    ],
    27: [("kubeflow.org", "Notebook")],
    28: [("kubeflow.org", "Experiment")],
    29: [("kubeflow.org", "PodDefault")],
    30: [("serving.kserve.io", "InferenceService")],
    31: [("serving.kserve.io", "ServingRuntime"), ("serving.kserve.io", "ClusterServingRuntime")],
    32: [
        ("serving.kserve.io", "LLMInferenceService"),
        ("serving.kserve.io", "LLMInferenceServiceConfig"),
    ],
    33: [("postgresql.cnpg.io", "Cluster")],
    34: [("postgresql.cnpg.io", "Pooler")],
    35: [("opentelemetry.io", "OpenTelemetryCollector"), ("opentelemetry.io", "TargetAllocator")],
    36: [
        ("operators.coreos.com", "ClusterServiceVersion"),
        ("operators.coreos.com", "Subscription"),
    ],
    37: [("sailoperator.io", "Istio"), ("sailoperator.io", "IstioRevision")],
    38: [("kubevirt.io", "VirtualMachine"), ("kubevirt.io", "VirtualMachineInstance")],
    39: [("solr.apache.org", "SolrCloud")],
    40: [("zookeeper.pravega.io", "ZookeeperCluster")],
    41: [("opensearch.opster.io", "OpenSearchCluster")],
    42: [("vault.banzaicloud.com", "Vault")],
    43: [("zalando.org", "Stack"), ("zalando.org", "StackSet")],
    44: [("grafana.integreatly.org", "Grafana")],
    45: [("apps.openshift.io", "DeploymentConfig"), ("template.openshift.io", "Template")],
    46: [("keda.sh", "ScaledJob")],
    47: [
        ("elasticsearch.k8s.elastic.co", "Elasticsearch"),
        ("kibana.k8s.elastic.co", "Kibana"),
        ("beat.k8s.elastic.co", "Beat"),
        ("logstash.k8s.elastic.co", "Logstash"),
    ],
    48: [
        ("apps.kruise.io", kind)
        for kind in ("CloneSet", "StatefulSet", "DaemonSet", "BroadcastJob")
    ],
    49: [("apps.kruise.io", "UnitedDeployment"), ("apps.kruise.io", "AdvancedCronJob")],
    50: [("apps.kruise.io", "SidecarSet")],
    51: [("batch.volcano.sh", "Job")],
    52: [("acid.zalan.do", "postgresql")],
    53: [("leaderworkerset.x-k8s.io", "LeaderWorkerSet")],
    54: [("actions.github.com", "AutoscalingRunnerSet")],
}  # fmt: skip


@pytest.mark.parametrize("data_file", DATA_FILES, ids=lambda data_file: data_file.name)
def test_data_files_match_schema(data_file):
    assert list(validate_kind_table(load_yaml(data_file.read_text("utf-8")))) == []


def test_surveyed_kinds_are_registered():
    assert sorted(SURVEYED) == list(range(1, 55))
    missing = [name for row in SURVEYED.values() for name in row if KINDS.find(*name) is None]
    assert missing == []


@pytest.mark.parametrize("template", TEMPLATE_PATHS)
def test_replica_and_metadata_wildcards_match_pod_spec(template: PodTemplatePaths):
    for other in filter(None, (template.metadata, *template.replicas)):
        wildcards = [index for index, step in enumerate(other) if step in (ANY_ITEM, ANY_KEY)]
        if wildcards:
            assert other[: wildcards[-1] + 1] == template.spec[: wildcards[-1] + 1]


@pytest.mark.parametrize("template", TEMPLATE_PATHS)
def test_replica_path_shares_root_with_pod_spec(template: PodTemplatePaths):
    for replicas in template.replicas:
        assert replicas[0] == template.spec[0]


def test_only_kinds_of_the_api_server_are_builtin():
    built_in = {kind.group for kind in KINDS.table.values() if kind.is_builtin}
    assert built_in == {"", "apps", "batch"}


def test_names_include_workload_and_scope_kinds():
    assert {"Pod", "CronJob", "Prometheus", "LimitRange", "Namespace"} <= KINDS.names
    assert "ConfigMap" not in KINDS.names


def test_custom_kind_overrides_builtin():
    custom = {"kinds": [{"groups": ["argoproj.io"], "kinds": ["Rollout"], "builtBy": "me"}]}
    rollout = build_kind_registry([*load_builtin_kinds(), custom]).find("argoproj.io", "Rollout")
    assert rollout == WorkloadKind("argoproj.io", "Rollout", built_by="me")


def test_parses_dotted_path_with_wildcards():
    assert parse_path_pattern("spec.tasks[].a.*.b") == (
        "spec",
        "tasks",
        ANY_ITEM,
        "a",
        ANY_KEY,
        "b",
    )


def test_wildcards_match_list_items_and_mapping_values():
    value = {"a": [{"b": 1}, {"c": 2}, {"b": 3}], "m": {"x": {"b": 4}, "y": {"b": 5}}}
    assert list(match_path_pattern(value, parse_path_pattern("a[].b"))) == [
        (("a", 0, "b"), 1),
        (("a", 2, "b"), 3),
    ]
    assert [matched for _, matched in match_path_pattern(value, parse_path_pattern("m.*.b"))] == [
        4,
        5,
    ]


@pytest.mark.parametrize("value", [None, 1, "text", [], {}, {"a": {"b": 1}}, {"a": [[1]]}])
def test_pattern_does_not_match_wrong_types(value):
    assert list(match_path_pattern(value, parse_path_pattern("a[].b"))) == []


def test_binds_wildcards_from_matched_path():
    spec = parse_path_pattern("spec.groups[].sets.*.spec")
    path = ("spec", "groups", 3, "sets", "worker", "spec")
    assert bind_wildcards(parse_path_pattern("spec.groups[].replicas"), path, spec) == (
        "spec",
        "groups",
        3,
        "replicas",
    )
    assert bind_wildcards(parse_path_pattern("spec.groups[].sets.*.n"), path, spec)[-2:] == (
        "worker",
        "n",
    )


def test_no_builtin_kind_is_defined_twice():
    """A later definition would replace the earlier one silently."""
    kinds = (kind for table in load_builtin_kinds() for kind in parse_kind_table(table))
    counts = Counter(f"{kind.kind}.{kind.group}" for kind in kinds)
    assert [name for name, count in counts.items() if count > 1] == []
