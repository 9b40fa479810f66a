"""After an edit to any kind of input, a warm cache gives the same result as an empty one.

In each repository exactly one file contains SIZE, which ends up as the memory request of a pod.
"""

import json
import shutil

import pytest

from tests.builders import REQUESTING_POD
from tests.renderers.conftest import package_chart

pytestmark = pytest.mark.slow

K = "app/kustomization.yaml"
POD = REQUESTING_POD % ("p", "1Mi")
SIZED_POD = REQUESTING_POD % ("p", "SIZE")


def chart(directory="web", memory="{{ .Values.memory }}", default="1Mi", metadata=""):
    return {
        f"{directory}/Chart.yaml": f"apiVersion: v2\nname: web\nversion: 1.0.0\n{metadata}",
        f"{directory}/values.yaml": f"memory: {default}",
        f"{directory}/templates/pod.yaml": REQUESTING_POD % ("p", memory),
    }


def overlay(fields):
    return {K: f"resources: [pod.yaml]\n{fields}", "app/pod.yaml": POD}


def make_object(api_version, kind, fields):
    header = f"apiVersion: {api_version}\nkind: {kind}\n"
    return {f"{kind}-web.yaml": f"{header}metadata: {{name: web, namespace: shop}}\n{fields}"}


def application(source):
    spec = f"source: {{repoURL: 'https://example.com/a', {source}}}, destination: {{namespace: a}}"
    return make_object("argoproj.io/v1alpha1", "Application", f"spec: {{{spec}}}")


def helm_release(fields):
    spec = f"spec: {{chart: {{spec: {{chart: ./web, {SOURCE}}}}}, {fields}}}"
    return chart() | make_object("helm.toolkit.fluxcd.io/v2", "HelmRelease", spec)


def flux_kustomization(fields, memory="1Mi"):
    spec = f"spec: {{path: ./app, {SOURCE}, {fields}}}"
    deployer = make_object("kustomize.toolkit.fluxcd.io/v1", "Kustomization", spec)
    return {**overlay(""), "app/pod.yaml": REQUESTING_POD % ("p", memory), **deployer}


SOURCE = "sourceRef: {kind: GitRepository, name: flux-system, namespace: flux-system}"
PATCHES = f"patches: [{{patch: {json.dumps(SIZED_POD)}}}]"
PARENT = "apiVersion: v2\nname: parent\nversion: 1.0.0\n"
REPLACEMENT = (
    "{source: {kind: ConfigMap, fieldPath: data.memory}, targets: "
    "[{select: {kind: Pod}, fieldPaths: [spec.containers.0.resources.requests.memory]}]}"
)
TRANSFORMER = "apiVersion: builtin\nkind: PatchTransformer\nmetadata: {name: t}\n"
INFLATE = {K: "helmCharts: [{name: web}]"}

REPOSITORIES = {
    "manifest": {"pod.yaml": SIZED_POD},
    "chart-values": chart(default="SIZE"),
    "chart-template": chart(memory="SIZE"),
    "chart-metadata": chart(memory="{{ .Chart.AppVersion }}", metadata="appVersion: SIZE"),
    "chart-helper": {
        **chart(memory='{{ include "m" . }}'),
        "web/templates/_a.tpl": '{{ define "m" }}SIZE{{ end }}',
    },
    "chart-data-file": {**chart(memory='{{ .Files.Get "data/m" }}'), "web/data/m": "SIZE"},
    "chart-variant-values": {**chart(), "web/values-prod.yaml": "memory: SIZE"},
    "subchart": {**chart("parent/charts/web", default="SIZE"), "parent/Chart.yaml": PARENT},
    "file-dependency": {
        **chart(default="SIZE"),
        "parent/Chart.yaml": PARENT
        + "dependencies: [{name: web, version: 1.0.0, repository: 'file://../web'}]",
    },
    "kustomization": overlay(PATCHES),
    "base": {
        K: "resources: [../base]",
        "base/kustomization.yaml": "resources: [pod.yaml]",
        "base/pod.yaml": SIZED_POD,
    },
    "component": {
        **overlay("components: [../part]"),
        "part/kustomization.yaml": f"kind: Component\n{PATCHES}",
    },
    "patch": {**overlay("patches: [{path: patch.yaml}]"), "app/patch.yaml": SIZED_POD},
    "generator-input": {
        **overlay(f"configMapGenerator: [{{name: c, envs: [env]}}]\nreplacements: [{REPLACEMENT}]"),
        "app/env": "memory=SIZE",
    },
    "transformer": {
        **overlay("transformers: [t.yaml]"),
        "app/t.yaml": f"{TRANSFORMER}patch: {json.dumps(SIZED_POD)}",
    },
    "transformer-input": {
        **overlay("transformers: [t.yaml]"),
        "app/t.yaml": f"{TRANSFORMER}path: patch.yaml",
        "app/patch.yaml": SIZED_POD,
    },
    "inflated-template": {**INFLATE, **chart("app/charts/web", memory="SIZE")},
    "inflated-defaults": {**INFLATE, **chart("app/charts/web", default="SIZE")},
    "inflated-values": {
        K: "helmCharts: [{name: web, valuesFile: more.yaml}]",
        "app/more.yaml": "memory: SIZE",
        **chart("app/charts/web"),
    },
    "argocd-parameter": {
        **chart(),
        **application("path: web, helm: {parameters: [{name: memory, value: SIZE}]}"),
    },
    "argocd-values-file": {
        **chart(),
        **application("path: web, helm: {valueFiles: [../more.yaml]}"),
        "more.yaml": "memory: SIZE",
    },
    "argocd-override-file": {
        **chart(),
        **application("path: web"),
        "web/.argocd-source.yaml": "helm: {valuesObject: {memory: SIZE}}",
    },
    "argocd-patch": {**overlay(""), **application(f"path: app, kustomize: {{{PATCHES}}}")},
    "flux-values": helm_release("values: {memory: SIZE}"),
    "flux-values-from": {
        **helm_release("valuesFrom: [{kind: ConfigMap, name: web}]"),
        **make_object("v1", "ConfigMap", "data: {values.yaml: 'memory: SIZE'}"),
    },
    "flux-post-renderer": helm_release(f"postRenderers: [{{kustomize: {{{PATCHES}}}}}]"),
    "flux-patch": flux_kustomization(PATCHES),
    "flux-variable": flux_kustomization("postBuild: {substitute: {M: SIZE}}", "${M}"),
    "flux-variable-from": {
        **flux_kustomization("postBuild: {substituteFrom: [{kind: ConfigMap, name: web}]}", "${M}"),
        **make_object("v1", "ConfigMap", "data: {M: SIZE}"),
    },
}


@pytest.fixture
def assert_edit_is_seen(qoslint):
    def check(write):
        write("111Mi")
        assert "111Mi" in qoslint("pods", "-o", "wide").stdout
        write("222Mi")
        warm = qoslint("pods", "-o", "wide").stdout
        assert "222Mi" in warm
        assert warm == qoslint("pods", "-o", "wide", "--no-cache").stdout

    return check


@pytest.mark.parametrize("kind", REPOSITORIES)
def test_edited_file(kind, repository, assert_edit_is_seen):
    def write(size):
        for name, text in REPOSITORIES[kind].items():
            repository.write({name: text.replace("SIZE", size)})

    assert_edit_is_seen(write)


def test_replaced_chart_archive(repository, assert_edit_is_seen):
    root = repository.write({"parent/Chart.yaml": PARENT, "parent/charts/.keep": ""}).root

    def write(size):
        repository.write(chart(default=size))
        package_chart(root / "web", root / "parent/charts/web-1.0.0.tgz")
        shutil.rmtree(root / "web")

    assert_edit_is_seen(write)
