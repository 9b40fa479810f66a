"""`--fix` in the sources of rendered objects."""

import pytest

from qoslint.config.loader import load_config
from qoslint.config.lookup import find_project
from qoslint.fixing import draft as fixing
from qoslint.project.plugin_loader import load_builtin_plugins
from qoslint.project.run_spec import RunSpec
from qoslint.project.selection.types import Selection
from tests.fixing.builders import REMOTES, URL
from tests.remote.download.builders import flux_kustomization, flux_source

pytestmark = pytest.mark.slow

CHART = {"web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n"}


def make_pod(memory, name="web", cpu="1", annotations="{}"):
    return f"""\
apiVersion: v1
kind: Pod
metadata:
  name: {name}
  annotations: {annotations}
spec:
  containers:
    - name: app
      image: x
      resources:
        requests:
          cpu: {cpu}
          memory: {memory}
"""


def make_application(source):
    return f"""\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {{name: web, namespace: argocd}}
spec:
  destination: {{name: in-cluster, namespace: shop}}
  source:
    repoURL: https://example.com/repo
    {source}
    helm:
      values: |
        resources:
          requests:
            memory: 500m
"""


def run_fix(repository, files, path=""):
    """Return the new texts by file, and the reasons for the skipped fixes."""
    project = find_project([str(repository.write(files).root / path)])
    result = fixing.fix(
        RunSpec(load_config(project, load_builtin_plugins()), Selection(project.paths))
    )
    assert sum(item.rule == "QOS701" for item in result.remaining.report.findings) == len(
        result.skipped
    )
    return {item.path: item.after.decode() for item in result.rewrites}, [*result.skipped.values()]


VALUES = "resources: {requests: {memory: 500m}, limits: {memory: 1Gi}}\n"
SIZED_POD = make_pod("{{ .Values.resources.requests.memory }}")
SIZED_CHART = {**CHART, "web/values.yaml": "tier: a\n", "web/templates/a.yaml": SIZED_POD}
FIXABLE = {
    "web/values.yaml": {
        **CHART,
        "web/values.yaml": 'memory: "500m"  # tuned\n',
        "web/templates/a.yaml": make_pod("{{ .Values.memory }}", "a"),
        "web/templates/b.yaml": make_pod(
            "{{ .Values.memory }}",
            "b",
            annotations='{checksum/values: "{{ toJson .Values | sha1sum }}"}',
        ),
    },
    "prod/patch.yaml": {
        "base/kustomization.yaml": "resources: [pod.yaml]\n",
        "base/pod.yaml": make_pod("1Gi"),
        "prod/kustomization.yaml": "resources: [../base]\npatches: [{path: patch.yaml}]\n",
        "prod/patch.yaml": make_pod("500m"),
    },
    "pod.yaml": {"kustomization.yaml": "resources: [pod.yaml]\n", "pod.yaml": make_pod("500m")},
    "kustomization.yaml": {
        "pod.yaml": make_pod("1Gi"),
        "kustomization.yaml": """\
resources: [pod.yaml]
patches:
  - target: {kind: Pod}
    patch: |
      - op: replace
        path: /spec/containers/0/resources/requests/memory
        value: 500m
""",
    },
    "local.yaml": {
        **CHART,
        "web/templates/a.yaml": make_pod("{{ .Values.resources.requests.memory }}"),
        "local.yaml": make_application("path: web"),
    },
    "web/charts/db/values.yaml": {
        **CHART,
        "web/charts/db/Chart.yaml": "apiVersion: v2\nname: db\nversion: 1.0.0\n",
        "web/charts/db/values.yaml": VALUES,
        "web/charts/db/templates/a.yaml": SIZED_POD,
    },
    "helmfile.yaml": {
        **SIZED_CHART,
        "helmfile.yaml": f"releases:\n- name: a\n  chart: ./web\n  values:\n  - {VALUES}",
    },
    "fleet.yaml": {**SIZED_CHART, "fleet.yaml": f"helm:\n  chart: ./web\n  values:\n    {VALUES}"},
    "a/helmfile.yaml": {
        **SIZED_CHART,
        "a/helmfile.yaml": "releases:\n- name: a\n  chart: ../web\n"
        "  set: [{name: resources.requests.memory, value: 500m}]\n",
    },
    "remote.yaml": {"remote.yaml": make_application("chart: web")},
}


@pytest.mark.parametrize("file", FIXABLE)
def test_fixes_the_source_of_the_value(repository, file):
    files = FIXABLE[file]
    assert run_fix(repository, files) == ({file: files[file].replace("500m", "500Mi")}, [])


def test_skips_shared_and_computed_values_but_fixes_the_rest(repository):
    values = "shared: 500m\nnumber: 600\nown: 700m\n"
    files = {
        **CHART,
        "web/values.yaml": values,
        "web/templates/a.yaml": make_pod("{{ .Values.shared }}", "a", cpu="{{ .Values.shared }}"),
        "web/templates/b.yaml": make_pod("{{ .Values.number }}m", "b"),
        "web/templates/c.yaml": make_pod("{{ .Values.own }}", "c"),
    }
    texts, reasons = run_fix(repository, files)
    assert texts == {"web/values.yaml": values.replace("700m", "700Mi")}
    assert reasons == [
        "the value is computed, not written literally",
        "rendering again did not change exactly the reported fields",
    ]


NEIGHBORS = {
    "cart/kustomization.yaml": "{namespace: shop, resources: [pod.yaml]}",
    "cart/pod.yaml": make_pod("512m", "cart"),
    "mail/kustomization.yaml": "{namespace: shop, resources: [pod.yaml]}",
    "mail/pod.yaml": make_pod("1Gi", "mail"),
}


def test_path_is_fixed_beside_a_neighbor_that_was_never_rendered(repository):
    repository.write(NEIGHBORS).commit()
    fixed = {"cart/pod.yaml": make_pod("512Mi", "cart")}
    assert run_fix(repository, {}, "cart") == (fixed, [])


@pytest.mark.parametrize("replacement", ["", make_pod("2Gi", "other")], ids=["removed", "changed"])
def test_fix_of_a_path_that_affects_another_object_is_refused(repository, replacement):
    condition = '{{ if eq .Values.resources.requests.memory "500m" }}\n'
    other = condition + make_pod("1Gi", "other") + "{{ else }}\n" + replacement + "{{ end }}"
    files = NEIGHBORS | SIZED_CHART | {"web/values.yaml": VALUES, "web/templates/b.yaml": other}
    reason = "rendering again did not change exactly the reported fields"
    repository.write(files).commit()
    assert run_fix(repository, {}, "web") == ({}, [reason])


def test_fix_for_one_cluster_leaves_a_shared_base_alone(repository, qoslint):
    files = REMOTES | NEIGHBORS
    for cluster in ("dev", "prod"):
        files[f"apps/{cluster}/kustomization.yaml"] = "resources: [../../cart]"
        files[f"clusters/{cluster}/source.yaml"] = flux_source("GitRepository", URL)
        files[f"clusters/{cluster}/a.yaml"] = flux_kustomization("GitRepository", f"apps/{cluster}")
    repository.write(files).commit()
    assert "leave out --cluster" in qoslint("check", "--fix", "cart", "--cluster=dev").stderr
    assert qoslint("check", "--fix", "cart").returncode == 0
