"""`qoslint diff` for edits that affect workloads through charts and overlays."""

import pytest

pytestmark = pytest.mark.slow

BASE = """
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: api
    spec:
      selector: {matchLabels: {app: api}}
      template:
        metadata: {labels: {app: api}}
        spec:
          containers:
            - name: app
              image: registry.example/app:1
              resources:
                requests: {cpu: "1", memory: 1Gi}
                limits: {cpu: "1", memory: 1Gi}
"""
TEMPLATE = """
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: {{ .Release.Name }}-web
      namespace: {{ .Release.Namespace }}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          containers:
            - name: web
              image: registry.example/web:1
              resources:
                {{- toYaml .Values.resources | nindent 12 }}
"""
VALUES = """
    resources:
      requests: {cpu: 500m, memory: 512Mi}
      limits: {cpu: 500m, memory: 512Mi}
"""


def test_base_edit_changes_all_overlays(history):
    overlays = {
        f"overlays/{name}/kustomization.yaml": f"""
            namespace: {name}
            resources: [../../base]
        """
        for name in ("dev", "test", "staging", "prod")
    }
    history.commit(
        {
            "base/kustomization.yaml": "resources: [api.yaml]\n",
            "base/api.yaml": BASE,
            **overlays,
        }
    )
    history.commit({"base/api.yaml": BASE.replace('limits: {cpu: "1", ', "limits: {")})
    output = history.diff("HEAD~1", "-v")
    assert (
        output
        == """\
4 workloads changed (4 with a new QoS class), 0 unchanged

A shared value changed (base/api.yaml:15 before the change): affects 4 workloads
  container 'app' limits.cpu: 1 → none
  Deployment dev/api, prod/api, staging/api, test/api (base/api.yaml:15 before the change)
    QoS class: Guaranteed → Burstable
    container 'app' limits.cpu: 1 → none
    the rollout replaces the running pods
    in-place resize: not possible (Pod QOS Class may not change as a result of resizing)

Compared HEAD~1 (b0dcadfd9180) with the working tree.
"""
    )


def test_chart_upgrade_adds_init_container(history):
    application = """
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: {name: web, namespace: argocd}
        spec:
          destination: {namespace: shop, server: https://kubernetes.default.svc}
          source:
            repoURL: https://git.example/deploy.git
            path: charts/web
    """
    chart = "apiVersion: v2\nname: web\nversion: 1.0.0\n"
    history.git("remote", "add", "origin", "https://git.example/deploy.git")
    history.commit(
        {
            "apps/web.yaml": application,
            "charts/web/Chart.yaml": chart,
            "charts/web/values.yaml": VALUES,
            "charts/web/templates/web.yaml": TEMPLATE,
        }
    )
    init = """          initContainers:
            - name: migrate
              image: registry.example/migrate:2
          containers:
"""
    history.commit(
        {
            "charts/web/Chart.yaml": chart.replace("1.0.0", "2.0.0"),
            "charts/web/templates/web.yaml": TEMPLATE.replace("          containers:\n", init),
        }
    )
    output = history.diff("HEAD~1", "-v")
    assert (
        output
        == """\
1 workload changed (1 with a new QoS class), 0 unchanged

Pod spec of Deployment shop/web-web changed (charts/web/templates/web.yaml:12)
  init container 'migrate': none → present
  Deployment shop/web-web (charts/web/templates/web.yaml:12)
    QoS class: Guaranteed → Burstable
    init container 'migrate' added
    the rollout replaces the running pods
    in-place resize: not possible (Pod QOS Class may not change as a result of resizing)

Upgrade of web 1.0.0 → 2.0.0
  Application argocd/web (charts/web/Chart.yaml:3)
    - added to Deployment shop/web-web: init container 'migrate' with no requests or limits
    - Deployment shop/web-web: Guaranteed → Burstable

Compared HEAD~1 (1702d448a40c) with the working tree.
"""
    )


def test_chart_value_is_shared_cause(history):
    worker = TEMPLATE.replace("-web", "-worker").replace("app: web", "app: worker")
    history.commit(
        {
            "charts/web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
            "charts/web/values.yaml": VALUES,
            "charts/web/templates/web.yaml": TEMPLATE,
            "charts/web/templates/worker.yaml": worker,
        }
    )
    history.commit(
        {"charts/web/values.yaml": VALUES.replace("{cpu: 500m, memory: 512Mi}", "{memory: 512Mi}")}
    )
    output = history.diff("HEAD~1", "-v")
    assert (
        output
        == """\
2 workloads changed (2 with a new QoS class), 0 unchanged

A shared value changed (charts/web/values.yaml:2 before the change): affects 2 workloads
  container 'web' requests.cpu: 500m → none
  container 'web' limits.cpu: 500m → none (charts/web/values.yaml:3 before the change)
  Deployment default/web-web (charts/web/values.yaml:2 before the change)
    QoS class: Guaranteed → Burstable
    container 'web' requests.cpu: 500m → none
    container 'web' limits.cpu: 500m → none
    the rollout replaces the running pods
    in-place resize: not possible (Pod QOS Class may not change as a result of resizing)
  Deployment default/web-worker (charts/web/values.yaml:2 before the change)
    QoS class: Guaranteed → Burstable
    container 'web' requests.cpu: 500m → none
    container 'web' limits.cpu: 500m → none
    the rollout replaces the running pods
    in-place resize: not possible (Pod QOS Class may not change as a result of resizing)

Compared HEAD~1 (48f490062449) with the working tree.
"""
    )


def test_rejection_is_attributed_to_chart_value(history):
    history.commit(
        {
            "charts/web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
            "charts/web/values.yaml": VALUES,
            "charts/web/templates/web.yaml": TEMPLATE,
        }
    )
    for invalid in ("2Gi", "2Gigs"):
        edited = VALUES.replace("memory: 512Mi", f"memory: {invalid}", 1)
        history.repository.write({"charts/web/values.yaml": edited})
        (cause,) = history.changes("HEAD")["causes"]
        assert (cause["kind"], cause["changeType"]) == ("template", "changed")
        (edit,) = cause["edits"]
        assert edit["field"].endswith("requests.memory")
        assert (edit["before"], edit["after"]) == ("512Mi", invalid)
        assert (edit["at"]["file"], edit["at"]["line"]) == ("charts/web/values.yaml", 2)
        assert "admission: admitted → rejected" in history.diff("HEAD")
