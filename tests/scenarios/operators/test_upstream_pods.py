"""Each operator model compared with a pod that the operator produces. Docstrings cite the pod."""

import pytest

from tests.scenarios.operators.builders import (
    evaluate,
    get_sizes,
    make,
    make_config_map,
    make_prometheus_operator,
)


def test_prometheus(repository):
    """`kubectl describe pod` in prometheus-operator/prometheus-operator#5970: default reloader."""
    pod = evaluate(repository, make("Prometheus", "{}"), make_prometheus_operator())["a"]
    assert get_sizes(pod)["config-reloader"] == "10m/10m 50Mi/50Mi"


def test_cloudnative_pg(repository):
    """The exported pods in cloudnative-pg's pkg/postgres/testdata/lsn_overflow.json."""
    spec = "{resources: {requests: &size {cpu: 7, memory: 56Gi}, limits: *size}}"
    pod = evaluate(repository, make("Cluster", spec))["a"]
    assert get_sizes(pod) == dict.fromkeys(("bootstrap-controller", "postgres"), "7/7 56Gi/56Gi")
    assert pod.qos == "Guaranteed"


@pytest.mark.parametrize(("enabled", "qos"), [("true", "Burstable"), ("false", "Guaranteed")])
def test_cloudnative_pg_backup_plugin(repository, enabled, qos):
    """The classes reported in cloudnative-pg/cloudnative-pg#10412."""
    spec = f"""{{resources: EQUAL, plugins: [{{name: barman-cloud.cloudnative-pg.io,
        enabled: {enabled}, parameters: {{barmanObjectName: a}}}}]}}"""
    assert evaluate(repository, make("Cluster", spec), make("ObjectStore", "{}"))["a"].qos == qos


def test_strimzi(repository):
    """The pods of Strimzi's KafkaClusterTest.testKafkaInitContainerResourcesConfiguration."""
    pools = {
        "controllers": "roles: [controller]",
        "mixed": "roles: [controller, broker]",
        "brokers": "roles: [broker], resources: {requests: {cpu: 1000m, memory: 1280Mi}}",
    }
    pods = evaluate(
        repository,
        make("Kafka", "{kafka: {rack: {topologyKey: zone}}}"),
        *(
            make(
                "KafkaNodePool",
                f"{{replicas: 3, {fields}}}",
                "labels: {strimzi.io/cluster: a}",
                name,
            )
            for name, fields in pools.items()
        ),
    )
    assert {name: get_sizes(pod).get("kafka-init") for name, pod in pods.items()} == {
        "controllers": None,
        "mixed": "-/- -/-",
        "brokers": "1/- 1280Mi/-",
    }


def test_eck(repository):
    """TestBuildPodTemplateSpec/v8.14.0 in ECK's nodespec/__snapshots__/podspec_test.snap."""
    spec = """{nodeSets: [{name: data, count: 2, podTemplate: {spec: {
        containers: [{name: extra}, {name: elasticsearch}], initContainers: [{name: init}]}}}]}"""
    assert get_sizes(evaluate(repository, make("Elasticsearch", spec))["a:data"]) == {
        "elastic-internal-init-filesystem": "100m/100m 50Mi/50Mi",
        "elastic-internal-suspend": "-/- 2Gi/2Gi",
        "init": "-/- 2Gi/2Gi",
        "elasticsearch": "-/- 2Gi/2Gi",
        "extra": "-/- -/-",
    }


def test_rook(repository):
    """TestPodSpecs in Rook's pkg/operator/ceph/cluster/mon/spec_test.go."""
    spec = """{mon: {count: 3}, priorityClassNames: {mon: storage}, resources: {
        mon: {requests: {cpu: 100, memory: 500}, limits: {cpu: 200, memory: 1337}}}}"""
    pod = evaluate(repository, make("CephCluster", spec))["a:mon"]
    assert set(get_sizes(pod).values()) == {"100/200 500/1337"}
    assert pod.effective.pod.priority_class_name == "storage"


@pytest.mark.parametrize(
    ("fields", "size"),
    [
        (
            "driver: {cores: 2, coreLimit: '4', memory: 256M, memoryOverhead: '200'}",
            "2/4 456Mi/456Mi",
        ),
        (
            "type: Java, driver: {memory: 7680m, cores: 10, coreRequest: 100m}",
            "100m/- 8448Mi/8448Mi",
        ),
        ("type: Python, driver: {memory: 7680m}", "1/- 10752Mi/10752Mi"),
        (
            "type: Python, memoryOverheadFactor: '0.9', driver: {memory: 7680m}",
            "1/- 14592Mi/14592Mi",
        ),
    ],
)
def test_spark(repository, fields, size):
    """The driver pods of Apache Spark's BasicDriverFeatureStepSuite."""
    pod = evaluate(repository, make("SparkApplication", f"{{{fields}}}"))["a:driver"]
    assert get_sizes(pod) == {"spark-kubernetes-driver": size}


def test_kubevirt(repository):
    """KubeVirt's services/template_test.go, "with cpu and memory constraints".

    That pod has the same CPU and requests 1099507557 bytes or more, depending on the version.
    """
    spec = "{domain: {resources: {requests: {cpu: 1m, memory: 1G}, limits: {cpu: 2m, memory: 2G}}}}"
    pod = evaluate(repository, make("VirtualMachineInstance", spec))["a"]
    assert (get_sizes(pod), pod.qos) == ({"compute": "1m/2m 1G/2G"}, "Burstable")
    assert pod.workload.operator_changes == "KubeVirt adds an overhead to the VM's resources"


def test_tekton(repository):
    """The case "resource request" in Tekton's pkg/pod/pod_test.go."""
    spec = """{taskSpec: {steps: [{computeResources: {requests: {cpu: 8, memory: 10Gi}}},
        {computeResources: {requests: {cpu: 1, memory: 100Gi}}}]}}"""
    defaults = make_config_map("config-defaults", "tekton-pipelines")
    pod = evaluate(repository, make("TaskRun", spec), defaults)["a"]
    assert get_sizes(pod) == {
        "prepare": "-/- -/-",
        "step-unnamed-0": "8/- 10Gi/-",
        "step-unnamed-1": "1/- 100Gi/-",
    }
    assert (pod.qos, pod.unknowns) == ("Burstable", ())


@pytest.mark.parametrize(
    ("template", "size"),
    [
        ("container: {image: i}", "-/200m -/512Mi"),
        ("script: {resources: {limits: {cpu: 1, memory: 123Mi}}}", "-/1 -/123Mi"),
        (
            "container: {image: i}, podSpecPatch: "
            "'containers: [{name: main, resources: {limits: {cpu: 800m}}}]'",
            "-/800m -/512Mi",
        ),
    ],
)
def test_argo_workflows(repository, template, size):
    """Test{Main,Executor}ContainerCustomization in workflow/controller/workflowpod_test.go."""
    settings = {
        "mainContainer": "resources: {limits: {cpu: 200m, memory: 512Mi}}",
        "executor": "resources: {limits: {cpu: 900m, memory: 512Mi}}",
    }
    pods = evaluate(
        repository,
        make("Workflow", f"{{templates: [{{name: t, {template}}}]}}"),
        make_config_map("workflow-controller-configmap", "argo", settings),
    )
    sizes = get_sizes(pods["a:t"])
    assert (sizes["wait"], sizes["main"]) == ("-/900m -/512Mi", size)


def test_knative(repository):
    """The case "resources defined via annotations" in revision/resources/queue_test.go."""
    spec = """{template: {spec: {containers: [{image: i}]}, metadata: {annotations: {
        queue.sidecar.serving.knative.dev/cpu-resource-request: '1',
        queue.sidecar.serving.knative.dev/cpu-resource-limit: '2',
        queue.sidecar.serving.knative.dev/memory-resource-request: 1Gi,
        queue.sidecar.serving.knative.dev/memory-resource-limit: 2Gi}}}}"""
    maps = (make_config_map(f"config-{name}", "knative") for name in ("deployment", "defaults"))
    pod = evaluate(repository, make("Service", spec), *maps)["a"]
    assert get_sizes(pod) == {"user-container": "-/- -/-", "queue-proxy": "1/2 1Gi/2Gi"}
    assert (pod.qos, pod.unknowns) == ("Burstable", ())


def test_opentelemetry(repository):
    """TestContainerResourceRequirements of the operator's collector and target allocator."""
    spec = """{resources: &size {requests: {cpu: 200m, memory: 256M},
        limits: {cpu: 100m, memory: 128M}}, targetAllocator: {enabled: true, resources: *size}}"""
    pods = evaluate(repository, make("OpenTelemetryCollector", spec))
    assert [[*get_sizes(pod).values()] for pod in pods.values()] == [["200m/100m 256M/128M"]] * 2


def test_grafana(repository):
    """getResources in controllers/reconcilers/grafana/deployment_reconciler.go."""
    spec = """{deployment: {spec: {template: {spec: {containers: [
        {name: grafana, resources: {limits: {cpu: 2}}}, {name: proxy}]}}}}}"""
    pod = evaluate(repository, make("Grafana", spec))["a"]
    assert get_sizes(pod) == {"grafana": "100m/2 256Mi/1Gi", "proxy": "-/- -/-"}
    assert (pod.qos, pod.unknowns) == ("Burstable", ())


def test_argocd_operator(repository):
    """TestReconcileArgoCD_reconcileDeployments_Dex_with_resources, and getArgoServerResources."""
    spec = """{server: {autoscale: {enabled: true}}, sso: {provider: dex, dex: {resources:
        {requests: {cpu: 250m, memory: 128Mi}, limits: {cpu: 500m, memory: 256Mi}}}}}"""
    pods = evaluate(repository, make("ArgoCD", spec), make("ArgoCD", "{}", name="openshift-gitops"))
    assert get_sizes(pods["a:dex-server"]) == dict.fromkeys(
        ("copyutil", "dex"), "250m/500m 128Mi/256Mi"
    )
    assert get_sizes(pods["a:server"]) == {"argocd-server": "250m/1 64Mi/128Mi"}
    assert (pods["a:redis"].qos, pods["openshift-gitops:redis"].qos) == ("BestEffort", None)


@pytest.mark.parametrize(
    ("variable", "main", "reloader", "qos"),
    [
        ("WATCH_NAMESPACE", "50m/200m -/1Gi", "10m/- 25Mi/-", "Burstable"),
        ("VM_VMAGENTDEFAULT_RESOURCE_LIMIT_CPU", "-/- -/1Gi", "-/- -/-", None),
    ],
)
def test_victoriametrics(repository, variable, main, reloader, qos):
    """The defaults in the operator's docs/env.md."""
    operator = make_prometheus_operator().replace(
        "image: i", f"image: 'victoriametrics/operator:v0.74.1', env: [{{name: {variable}}}]"
    )
    pod = evaluate(repository, make("VMAgent", "{resources: {limits: {memory: 1Gi}}}"), operator)[
        "a"
    ]
    assert get_sizes(pod) == {"config-init": reloader, "vmagent": main, "config-reloader": reloader}
    assert pod.qos == qos
