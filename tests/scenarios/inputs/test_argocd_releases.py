"""The values, APIs and release name that Argo CD gives a chart."""

import pytest

from qoslint.api import Project
from tests.scenarios.inputs.builders import (
    CHART,
    DEPLOYER_URL,
    POD,
    dump,
    get_limits,
    get_pod,
    list_pods,
    list_rules,
    make_application,
    make_set,
)

pytestmark = pytest.mark.slow

PROJECT = {**CHART, ".qoslint.yaml": f"remotes: {{'{DEPLOYER_URL}': .}}"}


def set_limits(**limits):
    return {"valuesObject": {"resources": {"limits": limits}}}


@pytest.mark.parametrize(
    ("own_helm", "expected"),
    [
        (set_limits(memory="1Gi"), {"cpu": "500m", "memory": "1Gi"}),
        ({"releaseName": "a"}, {"cpu": "2", "memory": "256Mi"}),
    ],
    ids=["with values", "without values"],
)
def test_values_object_of_a_generator_replaces_that_of_its_set(repository, own_helm, expected):
    template = {"metadata": {}, "spec": {"source": {"helm": own_helm}}}
    generator = {"list": {"elements": [{"a": "b"}], "template": template}}
    application_set = make_set(make_application(helm=set_limits(cpu="2")), generators=[generator])
    repository.write({**PROJECT, "set.yaml": dump(application_set)})
    assert get_limits(repository) == expected


@pytest.mark.parametrize(
    ("helm", "api", "expected"),
    [
        ({}, "apps/v1/Deployment", "true"),
        ({"apiVersions": ["example.org/v1"]}, "apps/v1/Deployment", "false"),
        ({"apiVersions": ["example.org/v1"]}, "example.org/v1", "true"),
    ],
)
def test_api_versions_replace_those_of_the_cluster(repository, helm, api, expected):
    name = 'has-{{ .Capabilities.APIVersions.Has "NAME" }}'.replace("NAME", api)
    template = (POD % ("", "{}")).replace("name: web", f"name: {name}")
    application = dump(make_application(helm=helm))
    repository.write({**PROJECT, "chart/templates/pod.yaml": template, "app.yaml": application})
    assert get_pod(repository)["name"] == f"has-{expected}"


@pytest.mark.parametrize(("length", "fits"), [(48, True), (53, False)])
def test_placeholder_does_not_make_a_release_name_too_long(repository, length, fits):
    application = make_application(name="a" * length + "-{{number}}")
    generator = {"pullRequest": {"github": {"owner": "acme", "repo": "web"}}}
    repository.write({**PROJECT, "set.yaml": dump(make_set(application, generators=[generator]))})
    targets = Project(repository.build_run_spec()).state.discovery.plan.targets
    [target] = (item for item in targets if item.declared_by)
    assert (len(target.definition.spec.release) <= 53) is fits


@pytest.mark.parametrize(
    ("limit", "expected"), [("1Gi", ["QOS901"]), ("128Mi", ["QOS201", "QOS901"])]
)
def test_values_are_checked_in_spite_of_an_absolute_path(repository, limit, expected):
    application = make_application("/chart", helm=set_limits(memory=limit))
    repository.write({**PROJECT, "app.yaml": dump(application)})
    assert list_rules(repository) == expected


def test_plugin_that_runs_kubectl_kustomize_deploys_its_overlay(repository):
    plugin = """\
        apiVersion: v1
        kind: ConfigMap
        metadata: {name: plugins, namespace: argocd}
        data:
          plugin.yaml: |
            apiVersion: argoproj.io/v1alpha1
            kind: ConfigManagementPlugin
            metadata: {name: overlay}
            spec:
              generate:
                command: [sh, -c]
                args: ["kubectl kustomize . | argocd-vault-plugin generate -"]
    """
    files = {
        "plugins.yaml": plugin,
        "app.yaml": dump(make_application("web", plugin={"name": "overlay"})),
        "web/kustomization.yaml": "resources: [pod.yaml]",
        "web/pod.yaml": POD % ("", "{}"),
    }
    assert list_pods(repository.write(files)) == {"in-cluster": "web"}
