"""The inputs and helpers that the tests of this directory share."""

import json

from qoslint.core.results.findings import Severity
from tests.builders import build_object, format_container, format_pod, format_resources

DEPLOYER_URL = "https://git.example/fleet.git"
POD = """\
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: shop%s}
spec:
  containers:
    - name: app
      image: registry.example/app:1
      resources: %s
"""
CHART = {
    "chart/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "chart/values.yaml": """\
resources:
  requests: {cpu: 100m, memory: 256Mi}
  limits: {cpu: 500m, memory: 256Mi}
""",
    "chart/templates/pod.yaml": POD % ("", "{{ toJson .Values.resources }}"),
}


def dump(*objects):
    return "\n---\n".join(json.dumps(item, indent=1) for item in objects) + "\n"


def make_application(path="chart", name="web", namespace="argocd", spec=None, **source):
    spec = {
        "destination": {"name": "in-cluster", "namespace": "shop"},
        "source": {"repoURL": DEPLOYER_URL, "path": path, **source},
        **(spec or {}),
    }
    return build_object("Application", name, namespace, "argoproj.io/v1alpha1", spec=spec)


def make_set(application, **fields):
    template = {"metadata": {"name": application["metadata"]["name"]}, "spec": application["spec"]}
    spec = {"generators": [{"list": {"elements": [{"a": "b"}]}}], "template": template, **fields}
    return build_object("ApplicationSet", "all", "argocd", "argoproj.io/v1alpha1", spec=spec)


FLUX_SOURCE = {"kind": "GitRepository", "name": "flux-system", "namespace": "flux-system"}
GIT_REPOSITORY = build_object(
    "GitRepository",
    "flux-system",
    "flux-system",
    "source.toolkit.fluxcd.io/v1",
    spec={"url": DEPLOYER_URL},
)


def make_kustomization(path, **spec):
    spec = {"path": path, "sourceRef": FLUX_SOURCE, **spec}
    version = "kustomize.toolkit.fluxcd.io/v1"
    return build_object("Kustomization", "apps", "flux-system", version, spec=spec)


def make_release(**spec):
    if "chartRef" not in spec:
        spec.setdefault("chart", {"spec": {"chart": "chart", "sourceRef": FLUX_SOURCE}})
    return build_object("HelmRelease", "web", "shop", "helm.toolkit.fluxcd.io/v2", spec=spec)


def get_pod(repository, *paths):
    """Return the only pod of the repository, as in the output of `pods`."""
    (pod,) = (pod for cluster in repository.facts(*paths)["clusters"] for pod in cluster["pods"])
    return pod


def get_limits(repository, container="app"):
    (entry,) = (item for item in get_pod(repository)["containers"] if item["name"] == container)
    return entry["limits"]


URL = "https://git.example/deploy"
LOCAL = "server: https://kubernetes.default.svc"
LIMITS = """\
apiVersion: v1
kind: LimitRange
metadata: {name: limits, namespace: shop}
spec: {limits: [{type: Container, max: {memory: 1Gi}}]}
---
"""


def sized_pod(name, memory="2Gi", spec=""):
    container = format_container(format_resources(limits=f'cpu: 1, memory: "{memory}"'), "c")
    return format_pod(name, container, namespace="shop", spec=spec) + "---\n"


def app(name, path, destination=LOCAL, source="", spec=""):
    return f"""\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {{name: {name}, namespace: argocd}}
spec:
  source: {{repoURL: {URL}, path: "{path}", {source}}}
  destination: {{{destination}, namespace: shop}}
  {spec}
---
"""


def flux(name, path, spec=""):
    return f"""\
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {{name: {name}, namespace: flux-system}}
spec:
  path: ./{path}
  sourceRef: {{kind: GitRepository, name: flux-system}}
  {spec}
---
"""


def chart(template, **values):
    return {
        "chart/Chart.yaml": "apiVersion: v2\nname: chart\nversion: 1.0.0\n",
        "chart/templates/all.yaml": template,
        **{f"chart/values-{name}.yaml": text for name, text in values.items()},
    }


def list_pods(repository, *paths):
    clusters = repository.facts(*paths)["clusters"]
    return {
        item["name"]: " ".join(pod["name"] for pod in item["pods"])
        for item in clusters
        if item["pods"] or item["name"] != "standalone"
    }


def list_rules(repository, *paths, severity=Severity.ERROR):
    report = repository.check(*paths)
    assert not report.failed_checks
    return sorted({finding.rule for finding in report.findings if finding.severity is severity})


PODS = {"a/pod.yaml": sized_pod("a"), "b/pod.yaml": sized_pod("b", "1Gi") + LIMITS}
"""Pod a is rejected if it shares a cluster with b."""
RELEASE_FROM_GIT = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: web, namespace: flux-system}
spec: {chart: {spec: {chart: ./chart, sourceRef: {kind: GitRepository, name: flux-system}}}}
"""


UNSIZED = """\
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: shop}
spec: {containers: [{name: c, image: i}]}
"""
REMOTES = f"remotes: {{'{URL}': .}}\n"


def list_notices(repository, kind):
    return [(item.file, item.message) for item in repository.check().notices if item.kind is kind]
