"""The advice of `qoslint explain` on how to be evicted later, which the tests then follow."""

import json
import re

import pytest

from qoslint.core.schema import validate_json
from tests.builders import build_memory_container, build_object, build_workload


def make_class(name, value):
    return build_object("PriorityClass", name, None, "scheduling.k8s.io/v1", value=value)


@pytest.fixture
def explain(qoslint, repository):
    """Return a function that writes objects, and explains `db` as text."""

    def run(objects, *arguments):
        repository.write({"all.yaml": "\n---\n".join(map(json.dumps, objects))})
        result = qoslint("explain", "db", *arguments)
        assert result.returncode == 0, result.stderr
        return result.stdout

    return run


@pytest.fixture
def explain_json(explain):
    def run(objects, *arguments):
        document = json.loads(explain(objects, "-ojson", *arguments))
        assert list(validate_json(document, "explain")) == []
        return document["pods"][0]

    return run


def list_assignments(resize):
    """Return the changes in the syntax of --what-if, with 3Gi for a placeholder."""
    assignments = []
    for change in resize["changes"]:
        prefix = f"{change['container']}:" if change["container"] else ""
        assignments.append(f"{prefix}{change['field']}={change['after'] or '3Gi'}")
    return assignments


BURSTING = build_memory_container(request="1Gi", limit="2Gi")
CAPPED = build_memory_container(request="1Gi", limit="1Gi")
SIDECAR = build_memory_container("proxy", "64Mi", "128Mi", restartPolicy="Always")
DEFAULTS = build_object(
    "LimitRange",
    "defaults",
    spec={
        "limits": [
            {
                "type": "Container",
                "default": {"memory": "1Gi"},
                "defaultRequest": {"memory": "64Mi"},
            }
        ]
    },
)
QUOTA = build_object("ResourceQuota", "quota", spec={"hard": {"requests.memory": "5Gi"}})
POD_LEVEL = {"requests": {"memory": "1Gi"}, "limits": {"memory": "3Gi"}}


@pytest.mark.parametrize(
    ("objects", "expected"),
    [
        ([build_workload("db", BURSTING)], "app:requests.memory=2Gi"),
        ([build_workload("db", BURSTING, replicas=0)], "app:requests.memory=2Gi"),
        (
            [build_workload("db", build_memory_container(request="1Gi"))],
            "app:requests.memory=3Gi app:limits.memory=3Gi",
        ),
        (
            [build_workload("db", build_memory_container(request="1Gi", limit="1.2Gi"))],
            "app:requests.memory=1.2Gi",
        ),
        (
            [build_workload("db")],
            "app:requests.memory=3Gi app:limits.memory=3Gi",
        ),
        ([build_workload("db"), DEFAULTS], "app:requests.memory=1Gi"),
        (
            [
                build_workload(
                    "db", CAPPED, initContainers=[build_memory_container("setup"), SIDECAR]
                )
            ],
            "proxy:requests.memory=128Mi",
        ),
        (
            [build_workload("db", resources=POD_LEVEL)],
            "resources.requests.memory=3Gi",
        ),
    ],
)
def test_following_the_advice_protects_the_pod(explain_json, objects, expected):
    eviction = explain_json(objects)["eviction"]
    assignments = list_assignments(eviction["resize"])
    assert (eviction["group"], eviction["resize"]["obstacle"]) == ("exposed", None)
    assert assignments == expected.split()
    edited = explain_json(objects, *(f"--what-if={assignment}" for assignment in assignments))
    assert edited["whatIf"]["group"] == "withinRequest"


def test_the_text_gives_the_group_the_edit_and_its_line(explain):
    assert (
        "To protect it, raise the memory request of app to its limit:\n"
        "  all.yaml:1  resources.requests.memory: 2Gi\n"
        "This reserves 1Gi more for each pod. A smaller request is enough if it covers the real"
    ) in explain([build_workload("db", BURSTING)])


def test_an_expectation_needs_a_limit_that_equals_the_smaller_request(explain, repository):
    repository.write({".qoslint.yaml": "expect: [{pods: {name: db}, protected: true}]"})
    assert "A smaller request with an equal limit" in explain([build_workload("db", BURSTING)])


def test_the_memory_range_of_a_node_is_mentioned_only_if_verbose(qoslint, repository):
    repository.write({"all.yaml": json.dumps(build_workload("db", BURSTING))})
    arguments = ("explain", "db", "--node", "m6i.large")
    assert "7.5-8Gi" not in qoslint(*arguments).stderr
    assert "7.5-8Gi" in qoslint(*arguments, "-v").stderr


@pytest.mark.parametrize(
    ("context", "node", "obstacle"), [([], "2Gi", "not fit"), ([QUOTA], "8Gi", "quota")]
)
def test_an_obstacle_is_named_instead_of_a_lower_limit(explain_json, context, node, obstacle):
    objects = [build_workload("db", BURSTING, replicas=3), *context]
    resize = explain_json(objects, f"--node=memory={node}")["eviction"]["resize"]
    assert list_assignments(resize) == ["app:requests.memory=2Gi"]
    assert obstacle in resize["obstacle"]


def test_an_old_kubelet_cannot_protect_a_pod_with_a_sidecar(explain):
    objects = [build_workload("db", CAPPED, initContainers=[SIDECAR])]
    assert "But a kubelet before 1.34 does not count" in explain(objects, "--kube-version", "1.33")


def test_an_injected_container_is_left_to_its_injector(explain, repository):
    deployment = build_workload("db", CAPPED)
    deployment["spec"]["template"]["metadata"]["labels"]["sidecar.istio.io/inject"] = "true"
    assert "Eviction:   Unknown. The unknown part of the pod may" in explain([deployment])
    repository.write({".qoslint.yaml": "injectors: [istio]"})
    text = explain([deployment])
    assert "configure the injector that adds istio-proxy to set a memory request" in text
    assert "To protect it" not in text


@pytest.mark.parametrize(("peak", "request_"), [("1200Mi", "1380Mi"), ("2000Mi", "2Gi")])
def test_with_usage_the_request_only_has_to_cover_the_peak(
    explain_json, repository, peak, request_
):
    repository.write({"usage.txt": f"usage: {{shop/Deployment/db: {{memory: {peak}}}}}"})
    pod = explain_json([build_workload("db", BURSTING)], "--usage", "usage.txt")
    assert list_assignments(pod["eviction"]["peakResize"]) == [f"app:requests.memory={request_}"]
    assert list_assignments(pod["eviction"]["resize"]) == ["app:requests.memory=2Gi"]


CLASSES = [make_class("low", 10), make_class("high", 1000), make_class("top", 5000)]


@pytest.mark.parametrize(("rival", "priority"), [("", 0), ("high", 1000)])
@pytest.mark.parametrize("container", [CAPPED, BURSTING])
def test_the_needed_priority_is_stated_without_a_class(explain, container, rival, priority):
    web = build_workload("web", CAPPED, priorityClassName=rival)
    text = explain([build_workload("db", container), web, *CLASSES], "-v")
    assert f"a value above {priority}:\n  all.yaml:1  priorityClassName: <name>" in text


@pytest.mark.parametrize("container", [CAPPED, BURSTING])
def test_no_class_is_suggested_for_the_last_pod(explain_json, container):
    objects = [build_workload("db", container), build_workload("web", BURSTING), *CLASSES]
    assert explain_json(objects)["eviction"]["priority"] is None


CHART_WITH_PRESET = {
    "db/Chart.yaml": "{apiVersion: v2, name: db, version: 1.0.0}",
    "db/values.yaml": "primary:\n  resources: {}\n",
    "db/templates/db.yaml": """\
        apiVersion: v1
        kind: Pod
        metadata: {name: db}
        spec:
          containers:
            - name: db
              image: i
              {{- if .Values.primary.resources }}
              resources: {{- toYaml .Values.primary.resources | nindent 8 }}
              {{- else }}
              resources:
                requests: {cpu: 100m, memory: 128Mi}
                limits: {cpu: 150m, memory: 192Mi}
              {{- end }}
        """,
}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("heading", "result"),
    [("To protect it", "Eviction:   Protected."), ("To make it", "QoS class:  Guaranteed,")],
)
def test_advice_for_a_chart_survives_the_loss_of_its_preset(qoslint, repository, heading, result):
    repository.write(CHART_WITH_PRESET)
    text = qoslint("explain", "db", "db").stdout
    (keys,) = re.findall(rf"{heading}.*:\n  db/values.yaml\S*\n((?:    .*\n)+)", text)
    resources = {"requests": {}, "limits": {}}
    for section, name, value in re.findall(r"primary\.resources\.(\w+)\.(\w+): (\S+)", keys):
        resources[section][name] = value
    repository.write({"db/values.yaml": json.dumps({"primary": {"resources": resources}})})
    after = qoslint("explain", "db", "db").stdout
    assert result in after
    assert "/ 150m" in after
