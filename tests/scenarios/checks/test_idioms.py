"""Correct idioms, each beside the mistake that resembles it."""

import json

import pytest

from qoslint.core.results.findings import Severity
from tests.builders import build_container, build_object, build_workload
from tests.scenarios.inputs.builders import chart, dump, flux, list_rules, make_release, sized_pod

slow = pytest.mark.slow


LIMITS = {"cpu": 1, "memory": "256Mi"}
SIZED = build_workload("web", limits=LIMITS)


def autoscaler(kind="Deployment", name="web", mode="Auto"):
    target = {"apiVersion": "apps/v1", "kind": kind, "name": name}
    spec = {"targetRef": target, "updatePolicy": {"updateMode": mode}}
    return build_object(
        "VerticalPodAutoscaler", "sizer", "shop", "autoscaling.k8s.io/v1", spec=spec
    )


def list_warnings(repository, *paths):
    return list_rules(repository, *paths, severity=Severity.WARNING)


@pytest.mark.parametrize(
    ("index", "errors"), [("0", []), ('?(@.name=="app")', []), ("1", ["QOS213"])]
)
def test_image_trigger_in_an_annotation(repository, index, errors):
    obj = build_workload("web", build_container(limits=LIMITS, image=" "))
    triggers = [{"fieldPath": f"spec.template.spec.containers[{index}].image"}]
    obj["metadata"]["annotations"] = {"image.openshift.io/triggers": json.dumps(triggers)}
    assert list_rules(repository.write({"a.yaml": dump(obj)})) == errors


@pytest.mark.parametrize(
    ("container", "name", "errors"),
    [
        ("app", "app", []),
        ("app", "other", ["QOS213"]),
        ("${NAME}", "${NAME}", []),
        ("${NAME}", "other", ["QOS213"]),
    ],
)
def test_image_trigger_of_a_deployment_config(repository, container, name, errors):
    obj = build_workload("web", build_container(limits=LIMITS, image=" ")) | {
        "apiVersion": "apps.openshift.io/v1",
        "kind": "DeploymentConfig",
    }
    obj["spec"]["template"]["spec"]["containers"][0]["name"] = container
    obj["spec"]["triggers"] = [
        {"type": "ImageChange", "imageChangeParams": {"containerNames": [name]}}
    ]
    assert list_rules(repository.write({"a.yaml": dump(obj)})) == errors


@pytest.mark.parametrize(
    ("value", "errors"),
    [(80, ["QOS213"]), (False, ["QOS213"]), ("80", []), (None, []), ("${PORT}", [])],
)
def test_env_value_must_be_a_string(repository, value, errors):
    obj = build_workload("web", build_container(limits=LIMITS, env=[{"name": "A", "value": value}]))
    assert list_rules(repository.write({"a.yaml": dump(obj)})) == errors


@slow
@pytest.mark.parametrize(("values", "errors"), [("{}", []), ("db: {port: 0}", ["QOS213"])])
def test_env_value_computed_from_a_placeholder(repository, values, errors):
    template = sized_pod("web").replace(
        "image: x", "image: x, env: [{name: A, value: {{ int .Values.db.port }} }]"
    )
    repository.write({**chart(template), "chart/values.yaml": values})
    assert list_rules(repository) == errors


@pytest.mark.parametrize(
    ("name", "errors"), [("system-high", ["QOS301"]), ("high", []), ("system-node-critical", [])]
)
def test_reserved_class_cannot_exist_elsewhere(repository, name, errors):
    repository.write({"a.yaml": sized_pod("web", spec=f"priorityClassName: {name}")})
    assert list_rules(repository) == errors


@pytest.mark.parametrize(("mode", "warnings"), [("Off", []), ("Auto", ["QOS814"])])
def test_lower_case_kind_works_only_for_recommendations(repository, mode, warnings):
    repository.write({"a.yaml": dump(SIZED, autoscaler("deployment", mode=mode))})
    assert list_warnings(repository) == warnings


@pytest.mark.parametrize(("mode", "warnings"), [("Off", ["QOS103"]), ("Auto", [])])
def test_autoscaled_pod_is_not_called_best_effort(repository, mode, warnings):
    repository.write({"a.yaml": dump(build_workload("web"), autoscaler(mode=mode))})
    assert list_warnings(repository) == warnings


@slow
@pytest.mark.parametrize(("name", "warnings"), [("api", []), ("main", ["QOS814"])])
def test_autoscaler_beside_a_release(repository, name, warnings):
    files = {
        ".qoslint.yaml": "{}",
        "clusters/prod/apps.yaml": flux("apps", "apps"),
        "apps/release.yaml": dump(make_release()),
        "apps/sizer.yaml": dump(autoscaler(name=name)),
    }
    repository.write(files | chart(dump(build_workload("api", limits=LIMITS)))).commit()
    assert list_warnings(repository) == list_warnings(repository, "apps/sizer.yaml") == warnings


@slow
@pytest.mark.parametrize(
    ("file", "is_counted"), [("chart/templates/a.yaml", True), ("a.yaml", False)]
)
def test_quota_without_a_namespace_counts_its_own_chart(repository, file, is_counted):
    quota = build_object("ResourceQuota", "budget", None, spec={"hard": {"limits.memory": "400Mi"}})
    workload = SIZED | {"metadata": {"name": "web"}}
    repository.write({**chart(dump(quota)), file: dump(workload)})
    assert ("QOS803" in list_warnings(repository)) is is_counted


@slow
@pytest.mark.parametrize(
    ("name", "size", "expected"),
    [
        ("web", "large", []),
        ("web", "small", ["QOS011"]),
        ("web", "lagre", ["QOS010"]),
        ("renamed", "none", ["QOS011"]),
    ],
)
def test_workload_leaves_the_patch_of_its_label(history, name, size, expected):
    def label(name, size):
        return dump(
            build_workload(name, build_container(limits=LIMITS, image=name))
            | {"metadata": {"name": name, "labels": {"size": size}}}
        )

    patches = []
    for tier, memory in {"small": "512Mi", "medium": "1Gi", "large": "2Gi"}.items():
        path = "/spec/template/spec/containers/0/resources/limits/memory"
        patch = f"- {{op: add, path: {path}, value: {memory}}}"
        patches.append({"target": {"labelSelector": f"size={tier}"}, "patch": patch})
    overlay = dump({"resources": ["web.yaml"], "patches": patches})
    history.commit({"a/kustomization.yaml": overlay, "a/web.yaml": label("web", "medium")})
    history.commit({"a/web.yaml": label(name, size)})
    report = json.loads(history.run("check", "--since", "HEAD~1", "--format", "json").stdout)
    assert [item["rule"] for item in report["findings"] if item["severity"] != "note"] == expected
