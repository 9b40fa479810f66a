"""The workloads that qoslint finds are those that the real `flux` and `helmfile` build."""

import os
import subprocess

import pytest

from qoslint.gitops.flux.substitution import list_undefined_variables
from tests.gitops import flux_diff
from tests.programs import require_variable

pytestmark = pytest.mark.slow

DEPLOYMENT = """\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: %s
spec:
  replicas: %s
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - name: app
          image: web
          resources:
            requests:
              memory: %s
"""
CHART = {
    "charts/web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
    "charts/web/values.yaml": "replicas: 1\nmemory: 1Mi\n",
    "charts/web/templates/web.yaml": DEPLOYMENT
    % (
        "{{ .Release.Name }}\n  namespace: {{ .Release.Namespace }}",
        "{{ .Values.replicas }}",
        "{{ .Values.memory }}",
    ),
}
SOURCE = "sourceRef: {kind: GitRepository, name: flux-system, namespace: flux-system}"
KUSTOMIZATION = """\
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: %s, namespace: flux-system}
spec:
  %s
"""
RELEASE = """\
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: %s, namespace: flux-system}
spec:
  %s
"""
LOCAL_CHART = f"chart: {{spec: {{chart: charts/web, {SOURCE}}}}}"
PATCH = (
    """patches: [{target: {kind: Deployment}, patch: '[{"op": "add", "value": {"cpu": 2}, """
    """"path": "/spec/template/spec/containers/0/resources/limits"}]'}]"""
)
VALUES_FROM = "valuesFrom: [{kind: ConfigMap, name: sizes, valuesKey: %s}]"

KUSTOMIZATIONS = {
    "flux-system": ["path: clusters/prod"],
    "plain": ["path: apps/plain", "targetNamespace: plain"],
    "renamed": ["path: apps/base", "targetNamespace: shop", "namePrefix: a-", "nameSuffix: -z"],
    "patched": ["path: apps/base", "targetNamespace: patched", PATCH],
    "composed": ["path: apps/base", "targetNamespace: composed", "components: [../large]"],
    "rewritten": ["path: apps/rewritten", "targetNamespace: rewritten"],
    "empty": ["path: apps/empty"],
    "variables": [
        "path: apps/variables",
        "targetNamespace: variables",
        "postBuild: {substitute: {NAME: inline}, substituteFrom: [{kind: ConfigMap, name: sizes}]}",
    ],
}
RELEASES = {
    "defaults": [LOCAL_CHART],
    "moved": [LOCAL_CHART, "targetNamespace: shop", "values: {memory: 7Mi}"],
    "layered": [LOCAL_CHART, "releaseName: other", VALUES_FROM % "values", "values: {replicas: 5}"],
    "by-path": [LOCAL_CHART, VALUES_FROM % "SIZE, targetPath: memory"],
    "post-rendered": [LOCAL_CHART, f"postRenderers: [kustomize: {{{PATCH}}}]"],
    "remote": [
        "chart: {spec: {chart: db, sourceRef: {kind: HelmRepository, name: vendor}}}",
        VALUES_FROM % "values",
        "values: {nested: {list: [1, two]}}",
    ],
}
FLUX = {
    "clusters/prod/sources.yaml": """
        apiVersion: source.toolkit.fluxcd.io/v1
        kind: GitRepository
        metadata: {name: flux-system, namespace: flux-system}
        spec: {url: "https://git.example/deploy"}
        ---
        apiVersion: source.toolkit.fluxcd.io/v1
        kind: HelmRepository
        metadata: {name: vendor, namespace: flux-system}
        spec: {url: "https://charts.example"}
        ---
        apiVersion: v1
        kind: ConfigMap
        metadata: {name: sizes, namespace: flux-system}
        data: {SIZE: 9Mi, NAME: referenced, values: "{memory: 8Mi, replicas: 4}"}
    """,
    "clusters/prod/apps.yaml": "".join(
        KUSTOMIZATION % (name, "\n  ".join((SOURCE, *fields)))
        for name, fields in KUSTOMIZATIONS.items()
    ),
    "clusters/prod/releases.yaml": "".join(
        RELEASE % (name, "\n  ".join(fields)) for name, fields in RELEASES.items()
    ),
    "apps/plain/web.yaml": DEPLOYMENT % ("web", 1, "2Mi"),
    "apps/plain/nested/kustomization.yaml": "resources: [listed.yaml]",
    "apps/plain/nested/listed.yaml": DEPLOYMENT % ("listed", 1, "3Mi"),
    "apps/plain/nested/unlisted.yaml": DEPLOYMENT % ("unlisted", 1, "3Mi"),
    "apps/base/kustomization.yaml": "resources: [web.yaml]",
    "apps/base/web.yaml": DEPLOYMENT % ("web", 2, "4Mi"),
    "apps/rewritten/kustomization.yaml": f"""
        Resources: [../base]
        replica: [{{name: web, count: 9}}]
        {PATCH.replace("kind: Deployment", "kind: Deployment, apiVersion: apps/v1")}
    """,
    "apps/empty/kustomization.yaml": "kind: Kustomization\nresource: [../base]",
    "apps/large/kustomization.yaml": "kind: Component\nreplicas: [{name: web, count: 9}]",
    "apps/variables/web.yaml": DEPLOYMENT % ("${NAME}", "${COUNT:=3}", "${SIZE}"),
}

HELMFILE = {
    "helmfile.yaml.gotmpl": """
        environments:
          east: {values: [{size: 2Mi, extra: {enabled: false}}]}
          west: {values: [{size: 3Mi, extra: {enabled: true}}]}
        ---
        templates:
          web: {chart: ./charts/web, namespace: shop, values: [size.yaml.gotmpl]}
        defaultInherit: web
        releases:
        - {name: "web-{{ .Environment.Name }}"}
        - {name: layered, namespace: other, values: ["{{ .Environment.Name }}.yaml"]}
        - {name: set, set: [{name: memory, value: 9Mi}]}
        - {name: extra, condition: extra.enabled}
        - {name: removed, installed: false}
    """,
    "size.yaml.gotmpl": "memory: {{ .Values.size }}",
    "east.yaml": "replicas: 2",
    "west.yaml": "memory: 5Mi",
}


@pytest.fixture(autouse=True)
def _real_programs(monkeypatch):
    for variable in ("QOSLINT_TEST_DEPLOYERS", "QOSLINT_TEST_FLUX"):
        monkeypatch.setenv("PATH", require_variable(variable), prepend=os.pathsep)


def test_flux(repository):
    repository.write(CHART | FLUX)
    results = flux_diff.compare_with_flux(repository.root, "clusters/prod", use_probes=True)
    assert [item for item in results if item[0] != "same"] == []
    assert len(results) == 13


@pytest.mark.parametrize("text", ["${A}", "${B}", "$${B}", "${B:=x}", "${B:-${C}}", "${A:-${C}}"])
def test_undefined_variables_fail_a_strict_flux_build(repository, text):
    """Flux 2.9 is strict by default. Earlier versions have an option for that."""
    fields = SOURCE, "path: apps", "postBuild: {substitute: {A: a}}"
    config_map = (
        f"{{apiVersion: v1, kind: ConfigMap, metadata: {{name: a}}, data: {{a: 'x{text}'}}}}"
    )
    repository.write(
        {"apps/a.yaml": config_map, "sync.yaml": KUSTOMIZATION % ("a", "\n  ".join(fields))}
    )
    command = "flux build kustomization a --dry-run --strict-substitute --path apps"

    built = subprocess.run(
        [*command.split(), "--kustomization-file", "sync.yaml"],
        cwd=repository.root,
        capture_output=True,
        text=True,
    )

    undefined = list_undefined_variables(text, {"A": "a"})
    assert ("variable not set" in built.stderr) == bool(undefined), built.stderr
    assert bool(built.returncode) == bool(undefined)


@pytest.mark.parametrize(("environment", "count"), [("east", 3), ("west", 4)])
def test_helmfile(repository, environment, count):
    repository.write(CHART | HELMFILE)
    output = flux_diff.run("helmfile", "-e", environment, "template", cwd=repository.root)
    expected = flux_diff.index_workloads("helmfile", flux_diff.load(output))
    pods = flux_diff.list_pods(repository.root, environment, "--allow-exec")
    assert [result for result, _, _ in flux_diff.compare(expected, pods)] == ["same"] * count
