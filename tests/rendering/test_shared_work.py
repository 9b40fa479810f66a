"""Work that is not repeated for another target or run."""

from unittest import mock

import pytest

from qoslint.gitops.argocd import application_set as sets
from tests.renderers.builders import (
    CHART,
    OVERLAY,
    make_application,
    make_cached_runner,
)

pytestmark = pytest.mark.slow


def test_clusters_with_different_variables_share_a_build(repository, tmp_path_factory):
    def add_cluster(name, memory):
        kustomization = f"""
            apiVersion: kustomize.toolkit.fluxcd.io/v1
            kind: Kustomization
            metadata: {{name: apps, namespace: flux-system}}
            spec:
              path: base
              sourceRef: {{kind: GitRepository, name: flux-system}}
              postBuild: {{substitute: {{MEMORY: {memory}}}}}
            """
        repository.write({f"clusters/{name}/apps.yaml": kustomization})
        return make_cached_runner(repository, tmp_path_factory.mktemp("cache"))()

    pod = OVERLAY["base/pod.yaml"].replace("cpu: 100m", 'memory: "${MEMORY}"')
    repository.write(OVERLAY | {"base/pod.yaml": pod})
    first, started_for_one = add_cluster("dev", "512Mi")
    second, started_for_two = add_cluster("prod", "512m")
    assert started_for_two == started_for_one
    assert "512m" not in str(first.report.findings)
    assert "512m" in str(second.report.findings)


def test_crd_schema_is_not_cached(repository, tmp_path_factory):
    crd = """
        apiVersion: apiextensions.k8s.io/v1
        kind: CustomResourceDefinition
        metadata: {name: widgets.example.org}
        spec:
          versions:
            - schema:
                openAPIV3Schema:
                  description: The resources of a widget.
        """
    repository.write(CHART | {"charts/web/templates/crd.yaml": crd})
    run = make_cached_runner(repository, tmp_path_factory.mktemp("cache"))
    run()
    cached = b"".join(file.read_bytes() for file in run.directory.iterdir())
    assert b"widgets.example.org" in cached
    assert b"of a widget" not in cached


def test_deployed_application_set_is_expanded_once(repository):
    application_set = """
        apiVersion: argoproj.io/v1alpha1
        kind: ApplicationSet
        metadata: {name: all, namespace: argocd}
        spec:
          generators: [{list: {elements: [{name: a}]}}]
          template:
            metadata: {name: "{{name}}"}
            spec:
              source: {repoURL: https://github.com/acme/fleet, path: base}
              destination: {namespace: shop}
        """
    # The selector mentions the kind, but the root itself has no ApplicationSet.
    root = """
        resources: [root.yaml]
        patches: [{target: {kind: ApplicationSet}, patch: '- {op: remove, path: /spec}'}]
        """
    files = {
        "root/kustomization.yaml": root,
        "root/root.yaml": make_application("root", "sets"),
        "sets/kustomization.yaml": "resources: [all.yaml]",
        "sets/all.yaml": application_set,
    }
    repository.write(OVERLAY | files)
    with mock.patch.object(sets, "resolve_application", wraps=sets.resolve_application) as resolve:
        assert [pod.name for pod in repository.check().pods] == ["p"]
    assert resolve.call_count == 1
