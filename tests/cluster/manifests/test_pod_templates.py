"""The pod template paths of built-in and custom kinds."""

import pytest

from qoslint.cluster.manifests.workloads import UNKNOWN_KIND, UNSERVED_TYPE


@pytest.fixture
def find_templates(make_workloads):
    """Return a function that maps an object's dotted template paths to replica counts."""
    return lambda *args: {
        ".".join(map(str, workload.spec_path)): workload.replicas
        for workload in make_workloads(*args)
    }


@pytest.mark.parametrize(
    ("api_version", "kind", "spec", "path", "replicas"),
    [
        ("v1", "Pod", "<P>", "spec", 1),
        ("v1", "ReplicationController", "{template: <T>}", "spec.template.spec", 1),
        ("apps/v1", "ReplicaSet", "{template: <T>}", "spec.template.spec", 1),
        ("apps/v1", "Deployment", "{replicas: 3, template: <T>}", "spec.template.spec", 3),
        ("apps/v1", "StatefulSet", "{replicas: 0, template: <T>}", "spec.template.spec", 0),
        ("apps/v1", "DaemonSet", "{template: <T>}", "spec.template.spec", None),
        ("batch/v1", "Job", "{parallelism: 4, template: <T>}", "spec.template.spec", 4),
        (
            "batch/v1",
            "CronJob",
            "{jobTemplate: {spec: {template: <T>}}}",
            "spec.jobTemplate.spec.template.spec",
            1,
        ),
    ],
)
def test_finds_templates_of_builtin_kinds(find_templates, api_version, kind, spec, path, replicas):
    assert find_templates(api_version, kind, spec) == {path: replicas}


def test_pod_template_kind_has_template_at_root(parse_workloads):
    text = "{apiVersion: v1, kind: PodTemplate, template: {metadata: {}, spec: {containers: []}}}"
    (workload,) = parse_workloads(text)
    assert workload.spec_path == ("template", "spec")
    assert workload.metadata_path == ("template", "metadata")
    assert workload.replicas is None


@pytest.mark.parametrize(
    ("api_version", "kind", "spec", "expected"),
    [
        (
            "argoproj.io/v1alpha1",
            "Rollout",
            "{replicas: 2, template: <T>}",
            {"spec.template.spec": 2},
        ),
        (
            "argoproj.io/v1alpha1",
            "Experiment",
            "{templates: [{name: a, template: <T>}, {name: b, replicas: 2, template: <T>}]}",
            {"spec.templates.0.template.spec": 1, "spec.templates.1.template.spec": 2},
        ),
        (
            "argoproj.io/v1alpha1",
            "AnalysisTemplate",
            "{metrics: [{provider: {web: {}}}, {provider: {job: {spec: {template: <T>}}}}]}",
            {"spec.metrics.1.provider.job.spec.template.spec": 1},
        ),
        ("serving.knative.dev/v1", "Revision", "<P>", {"<pods>..spec": None}),
        (
            "core.strimzi.io/v1beta2",
            "StrimziPodSet",
            "{pods: [{spec: <P>}, {spec: <P>}]}",
            {"spec.pods.0.spec": 1, "spec.pods.1.spec": 1},
        ),
        (
            "ray.io/v1",
            "RayCluster",
            "{headGroupSpec: {template: <T>}, workerGroupSpecs: [{replicas: 5, template: <T>}]}",
            {"spec.headGroupSpec.template.spec": 1, "spec.workerGroupSpecs.0.template.spec": 5},
        ),
        (
            "kubeflow.org/v1",
            "PyTorchJob",
            "{pytorchReplicaSpecs: {Master: {template: <T>}, "
            "Worker: {replicas: 3, template: <T>}}}",
            {
                "spec.pytorchReplicaSpecs.Master.template.spec": 1,
                "spec.pytorchReplicaSpecs.Worker.template.spec": 3,
            },
        ),
        (
            "jobset.x-k8s.io/v1alpha2",
            "JobSet",
            "{replicatedJobs: [{replicas: 2, template: {spec: {parallelism: 3, template: <T>}}}]}",
            {"spec.replicatedJobs.0.template.spec.template.spec": 6},
        ),
        (
            "kubeflow.org/v1beta1",
            "Experiment",
            "{trialTemplate: {trialSpec: {apiVersion: batch/v1, kind: Job, "
            "spec: {template: <T>}}}}",
            {"spec.trialTemplate.trialSpec.spec.template.spec": 1},
        ),
        (
            "serving.kserve.io/v1alpha1",
            "LLMInferenceService",
            "{template: <P>, prefill: {worker: <P>}}",
            {"spec.template": None, "spec.prefill.worker": None},
        ),
        (
            "operators.coreos.com/v1alpha1",
            "ClusterServiceVersion",
            "{install: {spec: {deployments: [{name: a, spec: {replicas: 2, template: <T>}}]}}}",
            {"spec.install.spec.deployments.0.spec.template.spec": 2},
        ),
        (
            "apps.openshift.io/v1",
            "DeploymentConfig",
            "{replicas: 2, template: <T>}",
            {"spec.template.spec": 2},
        ),
        (
            "elasticsearch.k8s.elastic.co/v1",
            "Elasticsearch",
            "{nodeSets: [{name: a, count: 3, podTemplate: <T>}]}",
            {"<pods>.a.spec": 3},
        ),
        (
            "apps.kruise.io/v1alpha1",
            "UnitedDeployment",
            "{replicas: 6, template: {cloneSetTemplate: {spec: {template: <T>}}}}",
            {"spec.template.cloneSetTemplate.spec.template.spec": 6},
        ),
        (
            "batch.volcano.sh/v1alpha1",
            "Job",
            "{tasks: [{replicas: 2, template: <T>}]}",
            {"spec.tasks.0.template.spec": 2},
        ),
        (
            "leaderworkerset.x-k8s.io/v1",
            "LeaderWorkerSet",
            "{leaderWorkerTemplate: {workerTemplate: <T>}}",
            {"spec.leaderWorkerTemplate.workerTemplate.spec": None},
        ),
        (
            "zalando.org/v1",
            "StackSet",
            "{stackTemplate: {spec: {replicas: 4, podTemplate: <T>}}}",
            {"spec.stackTemplate.spec.podTemplate.spec": 4},
        ),
    ],
)
def test_finds_templates_of_custom_resources(find_templates, api_version, kind, spec, expected):
    assert find_templates(api_version, kind, spec) == expected


@pytest.mark.parametrize(
    ("api_version", "kind", "spec"),
    [
        ("monitoring.coreos.com/v1", "Prometheus", "<L>"),
        ("monitoring.coreos.com/v1", "Alertmanager", "<L>"),
        ("monitoring.coreos.com/v1", "ThanosRuler", "<L>"),
        ("monitoring.coreos.com/v1alpha1", "PrometheusAgent", "<L>"),
        ("monitoring.grafana.com/v1alpha1", "GrafanaAgent", "<L>"),
        ("serving.kserve.io/v1beta1", "InferenceService", "{predictor: <L>}"),
        ("serving.kserve.io/v1alpha1", "ServingRuntime", "<L>"),
        ("serving.kserve.io/v1alpha1", "ClusterServingRuntime", "<L>"),
        ("zookeeper.pravega.io/v1beta1", "ZookeeperCluster", "<L>"),
        ("kyverno.io/v1", "ClusterPolicy", "{rules: [{validate: {pattern: {spec: <L>}}}]}"),
        ("kyverno.io/v1", "Policy", "{rules: [{mutate: {patchStrategicMerge: {spec: <L>}}}]}"),
        (
            "operator.tekton.dev/v1alpha1",
            "TektonConfig",
            "{pipeline: {options: {deployments: {x: {spec: {template: <T>}}}}}}",
        ),
        ("grafana.integreatly.org/v1beta1", "Grafana", "{deployment: {spec: {template: <T>}}}"),
        ("tekton.dev/v1", "TaskRun", "{podTemplate: <L>}"),
        ("argoproj.io/v1alpha1", "Sensor", "{template: <T>}"),
        ("argoproj.io/v1alpha1", "Workflow", "{templates: [{containerSet: <L>}]}"),
        ("apps.kruise.io/v1alpha1", "SidecarSet", "<L>"),
        ("kubeflow.org/v1alpha1", "PodDefault", "<L>"),
        ("kubevirt.io/v1", "VirtualMachine", "{template: {spec: <L>}}"),
    ],
)
def test_pod_lookalike_is_not_read_as_pod_spec(make_workloads, api_version, kind, spec):
    workloads = make_workloads(api_version, kind, spec)
    assert [item for item in workloads if not (item.built or item.unknown_pods)] == []


def test_pod_metrics_is_not_workload(parse_workloads):
    text = "{apiVersion: metrics.k8s.io/v1beta1, kind: PodMetrics, containers: [{name: c}]}"
    assert parse_workloads(text) == []


@pytest.mark.parametrize(
    ("spec", "path"),
    [
        ("{template: <T>}", "spec.template.spec"),
        ("{jobTemplate: {spec: {template: <T>}}}", "spec.jobTemplate.spec.template.spec"),
    ],
)
def test_unknown_kind_with_conventional_template_is_tagged(make_workloads, spec, path):
    (workload,) = make_workloads("example.com/v1", "Widget", spec)
    assert (".".join(workload.spec_path), workload.tags) == (path, (UNKNOWN_KIND,))
    assert workload.replicas is None


@pytest.mark.parametrize(
    "spec",
    [
        "<P>",
        "{template: {spec: {containers: text}}}",
        "{template: {spec: {}}}",
        "{podTemplate: <T>}",
        "{pattern: {spec: <P>}}",
    ],
)
def test_unknown_kind_without_conventional_template_is_ignored(make_workloads, spec):
    assert make_workloads("example.com/v1", "Widget", spec) == []


@pytest.mark.parametrize(
    ("api_version", "kind"),
    [
        ("extensions/v1beta1", "Deployment"),
        ("extensions/v1beta1", "DaemonSet"),
        ("apps/v1beta1", "StatefulSet"),
        ("apps/v1beta2", "ReplicaSet"),
        ("batch/v1beta1", "CronJob"),
        ("batch/v2alpha1", "ScheduledJob"),
    ],
)
def test_removed_api_version_is_tagged(make_workloads, api_version, kind):
    spec = "{template: <T>, jobTemplate: {spec: {template: <T>}}}"
    (workload,) = make_workloads(api_version, kind, spec)
    assert workload.tags == (UNSERVED_TYPE,)


def test_served_api_version_is_not_tagged(make_workloads):
    (workload,) = make_workloads("batch/v1", "CronJob", "{}")
    assert workload.tags == ()
