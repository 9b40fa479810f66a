"""Flux post renderers and variable substitution, with their source locations."""

from __future__ import annotations

import pytest

from qoslint.core.results.findings import FieldRef, ObjectId
from qoslint.discovery.plan.scanner import Scanner
from qoslint.renderers.options import DEFAULT_RENDER_OPTIONS
from qoslint.renderers.parsing import KindFilter
from qoslint.rendering.shared_renders import SharedRenders
from qoslint.source.files.worktree import WorkTree
from qoslint.source.locations import locate_refs

SOURCE = """\
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: me, namespace: flux-system}
spec: {url: https://github.com/acme/fleet}
---
"""
RELEASE = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: web, namespace: shop}
spec:
  chart:
    spec:
      chart: ./charts/web
      sourceRef: {kind: GitRepository, name: me, namespace: flux-system}
  values:
    resources:
      limits:
        memory: 64Mi
  postRenderers:
    - kustomize:
        patches:
          - target: {kind: Pod}
            patch: |
              - op: add
                path: /spec/containers/0/resources/requests
                value: {memory: 32Mi}
"""
CHART = {
    "charts/web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 0.1.0\n",
    "charts/web/values.yaml": "resources: {}\n",
    "charts/web/templates/pod.yaml": """\
apiVersion: v1
kind: Pod
metadata: {name: {{ .Release.Name }}}
spec:
  containers:
    - name: web
      image: x
      resources:
        {{- toYaml .Values.resources | nindent 8 }}
""",
}
KUSTOMIZATION = """\
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: apps, namespace: flux-system}
spec:
  path: ./apps
  sourceRef: {kind: GitRepository, name: me}
  postBuild: {substitute: {memory: 48Mi}}
"""
POD = """\
apiVersion: v1
kind: Pod
metadata: {name: app}
spec:
  containers:
    - name: app
      image: x
      resources: {requests: {memory: "${memory:=16Mi}"}}
"""


@pytest.fixture
def render_pod(tmp_path):
    """Render files, and return the only Pod's resources and a function to locate them."""

    def render(files):
        for name, text in files.items():
            path = tmp_path / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, "utf-8")
        discovery = Scanner(
            WorkTree(tmp_path),
            ["."],
            KindFilter(frozenset({"Pod"}), frozenset({"Pod"})),
            DEFAULT_RENDER_OPTIONS,
            SharedRenders(),
        ).discover()
        (document,) = (
            candidate for candidate in discovery.documents if candidate.data["kind"] == "Pod"
        )
        documents = {(document.source.id, document.number): document}

        def locate(*path):
            field_path = ("spec", "containers", 0, "resources", *path)
            ref = FieldRef(ObjectId(document.source.id, document.number, ()), field_path)
            location = locate_refs([ref], documents)[ref]
            return location.file, location.span.start.line

        return document.data["spec"]["containers"][0]["resources"], locate

    return render


@pytest.mark.slow
def test_post_renderer_patches_chart_output(render_pod):
    resources, locate = render_pod({"web.yaml": SOURCE + RELEASE, **CHART})
    assert resources == {"limits": {"memory": "64Mi"}, "requests": {"memory": "32Mi"}}
    assert locate("limits", "memory") == ("web.yaml", 17), "the values of the release"
    assert locate("requests", "memory") == ("web.yaml", 25), "the patch in the release"


@pytest.mark.slow
def test_substituted_variable_keeps_its_location(render_pod):
    resources, locate = render_pod({"cluster.yaml": SOURCE + KUSTOMIZATION, "apps/pod.yaml": POD})
    assert resources == {"requests": {"memory": "48Mi"}}
    assert locate("requests", "memory") == ("apps/pod.yaml", 8)
