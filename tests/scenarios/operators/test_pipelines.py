"""Tekton and Argo Workflows: references, defaults and reusable templates."""

import pytest

from qoslint.cluster.manifests.main_container import find_main_container
from qoslint.cluster.spec import build_kind_filter
from tests.conftest import BUILTIN_PLUGINS
from tests.scenarios.operators.builders import evaluate, get_sizes, make, make_config_map

TEKTON = make_config_map("config-defaults", "tekton-pipelines")
ARGO = make_config_map("workflow-controller-configmap", "argo")
STEPS = "{steps: [{name: b}, {name: c}], sidecars: [{name: d}]}"
RUN = make("TaskRun", f"{{taskSpec: {STEPS}}}")
SIZED_TASK = "{steps: [{name: b, computeResources: {requests: {cpu: 2}}}]}"
TEMPLATE = "{entrypoint: t, templates: [{name: t, container: {resources: {requests: {cpu: 2}}}}]}"


def make_limit_range(fields, name="a"):
    return make("LimitRange", f"{{limits: [{{type: Container, {fields}}}]}}", name=name)


@pytest.mark.parametrize(
    ("fields", "requests"),
    [
        # The example in Tekton's docs/compute-resources.md.
        ("default: {cpu: 2}, defaultRequest: {cpu: 1}, min: {cpu: 300m}", "500m 500m 1"),
        ("defaultRequest: {cpu: 1}, min: {cpu: 600m}", "600m 600m 1"),
        ("max: {cpu: 101m}", "50m 50m 101m"),
    ],
)
def test_steps_share_the_default_request(repository, fields, requests):
    pod = evaluate(repository, RUN, TEKTON, make_limit_range(fields))["a"]
    containers = pod.effective.pod.containers
    assert " ".join(str(item.resources.requests["cpu"]) for item in containers) == requests
    assert (pod.qos, pod.admitted, pod.unknowns) == ("Burstable", True, ())


def test_limit_range_of_another_directory_is_not_shared(repository):
    limits, run = (
        text.replace("namespace: shop, ", "") for text in (make_limit_range("max: {cpu: 1}"), RUN)
    )
    repository.write({"other/limits.yaml": limits})
    assert evaluate(repository, run, TEKTON)["a"].qos == "BestEffort"


@pytest.mark.parametrize(
    ("resources", "size"),
    [
        ("requests: {cpu: 1, memory: 1Gi}, limits: {cpu: 3}", "500m/3 512Mi/-"),
        ("limits: {memory: 1001}", "-/- 500/1001"),
    ],
)
def test_task_level_resources(repository, resources, size):
    """ApplyTaskLevelComputeResources in pkg/internal/computeresources/tasklevel."""
    run = make("TaskRun", f"{{taskSpec: {STEPS}, computeResources: {{{resources}}}}}")
    pod = evaluate(repository, run, TEKTON)["a"]
    assert list(get_sizes(pod).values()) == ["-/- -/-", size, size, "-/- -/-"]
    assert pod.unknowns == ()


SIZES = {
    "default-container-resource-requirements": "{default: {limits: {cpu: 1}}, "
    "prefix-step: {limits: {cpu: 2}}, step-c: {limits: {cpu: 3}}}"
}


@pytest.mark.parametrize(
    "settings",
    [
        make_config_map("config-defaults", "openshift-pipelines", SIZES),
        make(
            "TektonConfig",
            str({"pipeline": {"options": {"configMaps": {"config-defaults": {"data": SIZES}}}}}),
            name="config",
        ),
    ],
    ids=["ConfigMap", "TektonConfig"],
)
def test_default_container_resources(repository, settings):
    steps = "{name: b, workingDir: src}, {name: c}, {name: d, computeResources: EQUAL}"
    pod = evaluate(repository, make("TaskRun", f"{{taskSpec: {{steps: [{steps}]}}}}"), settings)[
        "a"
    ]
    assert get_sizes(pod) == {
        "prepare": "-/1 -/-",
        "working-dir-initializer": "-/1 -/-",
        "step-b": "-/2 -/-",
        "step-c": "-/3 -/-",
        "step-d": "1/1 1Gi/1Gi",
    }
    assert pod.unknowns == ()


def test_pipeline_run_follows_references(repository):
    pod = evaluate(
        repository,
        TEKTON,
        make("Task", SIZED_TASK, name="t"),
        make("Pipeline", "{tasks: [{name: build, taskRef: {name: t}}]}", name="p"),
        make(
            "PipelineRun",
            "{pipelineRef: {name: p}, taskRunTemplate: {podTemplate: {nodeSelector: {a: b}}}, "
            "taskRunSpecs: [{pipelineTaskName: build, podTemplate: {nodeSelector: {c: d}}}]}",
        ),
    )["a:build"]
    assert (get_sizes(pod)["step-b"], pod.unknowns) == ("2/- -/-", ())
    assert pod.workload.pod_spec["nodeSelector"] == {"c": "d"}


@pytest.mark.parametrize("scope", ["", "Cluster"])
def test_workflow_follows_its_template_reference(repository, scope):
    template = make(f"{scope}WorkflowTemplate", TEMPLATE, name="w")
    spec = (
        f"workflowTemplateRef: {{name: w, clusterScope: {bool(scope)}}}, "
        "podSpecPatch: 'containers: [{name: main, resources: {limits: {cpu: 3}}}]'"
    )
    pod = evaluate(
        repository,
        ARGO,
        template.replace("namespace: shop, ", "") if scope else template,
        make("CronWorkflow", f"{{workflowSpec: {{{spec}}}}}"),
    )["a:t"]
    assert (get_sizes(pod)["main"], pod.unknowns) == ("2/3 -/-", ())


def test_run_without_the_operator_configuration_has_its_defaults(repository):
    (pod,) = evaluate(repository, RUN).values()
    assert (pod.qos, pod.unknowns) == ("BestEffort", ())
    assert "config-defaults" in pod.workload.assumed_gaps[0].reason


PARTIAL = {
    "two LimitRanges": (
        RUN + TEKTON + make_limit_range("max: {cpu: 1}") + make_limit_range("min: {cpu: 1}", "b"),
        None,
        "LimitRanges",
    ),
    "remote Task": (
        make("Pipeline", "{tasks: [{name: b, taskRef: {resolver: git}}]}"),
        None,
        "referenced Task",
    ),
    "missing template": (make("Workflow", "{workflowTemplateRef: {name: w}}"), None, "not found"),
    "patch for other templates": (
        make("Workflow", "{podSpecPatch: 'containers: []', templates: [{name: t, dag: {a: b}}]}"),
        None,
        "defined elsewhere",
    ),
    "patch of a DAG": (
        make("Workflow", "{templates: [{name: t, podSpecPatch: 'containers: []', dag: {a: b}}]}"),
        None,
        "reaches no pod",
    ),
    "Task": (make("Task", STEPS) + TEKTON, "BestEffort", "each run"),
    "WorkflowTemplate": (make("WorkflowTemplate", TEMPLATE) + ARGO, "Burstable", "can patch"),
    "cluster template": (make("ClusterWorkflowTemplate", TEMPLATE) + ARGO, None, "namespace"),
}


@pytest.mark.parametrize(("text", "qos", "reason"), PARTIAL.values(), ids=PARTIAL)
def test_unknown_parts_are_reported(repository, text, qos, reason):
    (pod,) = evaluate(repository, text).values()
    assert pod.qos == qos
    assert reason in pod.unknowns[0]


@pytest.mark.parametrize(
    "constraint",
    [make_limit_range("default: {cpu: 1}"), make("ResourceQuota", "{hard: {limits.cpu: 9}}")],
    ids=["LimitRange", "quota"],
)
def test_missing_limit_rejects_the_run_but_not_the_task(repository, constraint):
    task, run = make("Task", SIZED_TASK, name="t"), make("TaskRun", "{taskRef: {name: t}}")
    pods = evaluate(repository, TEKTON, constraint, task, run)
    assert (pods["t"].admitted, pods["a"].admitted) == (None, False)


@pytest.mark.slow
@pytest.mark.usefixtures("cached")
def test_model_reads_a_rendered_config_map(repository):
    executor = {"executor": "resources: {requests: {memory: 77Mi}}"}
    config = make_config_map("workflow-controller-configmap", "argo", executor)
    repository.write({"kustomization.yaml": "resources: [a.yaml]"})
    for _ in ("cold", "warm"):
        (pod,) = evaluate(repository, make("Workflow", TEMPLATE), config).values()
        assert str(pod.effective.pod.containers[0].resources.requests["memory"]) == "77Mi"


def test_main_container_of_a_workflow_is_not_the_executor(repository):
    (pod,) = evaluate(repository, make("Workflow", TEMPLATE), ARGO).values()
    assert pod.effective.pod.containers[find_main_container(pod.workload)].name == "main"


@pytest.mark.parametrize(("key", "is_read"), [("queueproxy.resource-defaults", True), ("a", False)])
def test_config_map_is_rendered_again_only_for_a_key_that_a_model_reads(key, is_read):
    config = {"kind": "ConfigMap", "metadata": {"name": "config-features"}, "data": {key: "on"}}
    assert build_kind_filter(BUILTIN_PLUGINS.kinds, ()).is_operator_config(config) == is_read
