"""The inputs and helpers that the tests of this directory share."""

import json

from qoslint.project.load import load_run

API_VERSIONS = {
    "monitoring.coreos.com/v1": "Prometheus Alertmanager ThanosRuler",
    "postgresql.cnpg.io/v1": "Cluster Pooler",
    "barmancloud.cnpg.io/v1": "ObjectStore",
    "kafka.strimzi.io/v1beta2": "Kafka KafkaNodePool KafkaConnect",
    "elasticsearch.k8s.elastic.co/v1": "Elasticsearch",
    "kibana.k8s.elastic.co/v1": "Kibana",
    "ceph.rook.io/v1": "CephCluster CephFilesystem CephObjectStore",
    "sparkoperator.k8s.io/v1beta2": "SparkApplication ScheduledSparkApplication",
    "kubevirt.io/v1": "VirtualMachine VirtualMachineInstance",
    "tekton.dev/v1": "Task TaskRun Pipeline PipelineRun",
    "argoproj.io/v1alpha1": "Workflow CronWorkflow WorkflowTemplate ClusterWorkflowTemplate ArgoCD",
    "operator.tekton.dev/v1alpha1": "TektonConfig",
    "grafana.integreatly.org/v1beta1": "Grafana",
    "operator.victoriametrics.com/v1beta1": "VMSingle VMAgent VMAlert VMCluster",
    "volsync.backube/v1alpha1": "ReplicationSource",
    "tempo.grafana.com/v1alpha1": "TempoStack",
    "serving.knative.dev/v1": "Service",
    "flink.apache.org/v1beta1": "FlinkDeployment",
    "opentelemetry.io/v1beta1": "OpenTelemetryCollector TargetAllocator",
    "rabbitmq.com/v1beta1": "RabbitmqCluster",
    "k8s.mariadb.com/v1alpha1": "MariaDB",
    "dragonflydb.io/v1alpha1": "Dragonfly",
    "acid.zalan.do/v1": "postgresql",
    "pxc.percona.com/v1": "PerconaXtraDBCluster",
    "psmdb.percona.com/v1": "PerconaServerMongoDB",
    "gateway.envoyproxy.io/v1alpha1": "EnvoyProxy",
    "example.com/v1": "Cache",
    "apps/v1": "Deployment",
    "batch/v1": "Job",
    "v1": "LimitRange ResourceQuota",
}
EQUAL = "{requests: {cpu: 1, memory: 1Gi}, limits: {cpu: 1, memory: 1Gi}}"


def make(kind, spec, metadata="", name="a"):
    """Return a manifest whose `spec` starts on line 5."""
    (version,) = (key for key, kinds in API_VERSIONS.items() if kind in kinds.split())
    return (
        f"---\napiVersion: {version}\nkind: {kind}\n"
        f"metadata: {{name: {name}, namespace: shop, {metadata}}}\n"
        f"spec: {spec.replace('EQUAL', EQUAL)}\n"
    )


def make_config_map(name, namespace, data=None):
    return (
        f"---\napiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {name}\n"
        f"  namespace: {namespace}\ndata: {json.dumps(data or {})}\n"
    )


def make_prometheus_operator(*flags):
    args = json.dumps(["--prometheus-config-reloader=image", *flags])
    return make(
        "Deployment",
        "{selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: "
        f"{{containers: [{{name: c, image: i, args: {args}, resources: EQUAL}}]}}}}}}",
        name="operator",
    )


def evaluate(repository, *manifests):
    """Return the evaluated workloads by name and role."""
    repository.write({"a.yaml": "".join(manifests)})
    (cluster,) = load_run(repository.build_run_spec()).clusters
    return {evaluated.workload.name: evaluated for evaluated in cluster.workloads}


def get_sizes(evaluated):
    """Return `cpu request/limit` and `memory request/limit` of each container before admission."""
    return {
        container.name: " ".join(
            f"{container.resources.requests.get(name, '-')}/"
            f"{container.resources.limits.get(name, '-')}"
            for name in ("cpu", "memory")
        )
        for _, container in evaluated.effective.authored.containers_with_paths()
    }
