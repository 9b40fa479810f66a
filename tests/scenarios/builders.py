"""The inputs and helpers that the tests of this directory share."""

import json
import textwrap

from tests.builders import format_pod, format_workload

DIFF_CONFIG = """
    clusters:
      - name: prod
        paths: [.]
        complete: true
        nodes: [{name: n16, capacity: {cpu: "4", memory: 16Gi}}]
"""


def make_limit_range(name, namespace, container):
    """Return a LimitRange whose Container item has the YAML fields in `container`."""
    lines = textwrap.indent(textwrap.dedent(container).strip("\n"), " " * 6)
    return f"""\
apiVersion: v1
kind: LimitRange
metadata: {{name: {name}, namespace: {namespace}}}
spec:
  limits:
    - type: Container
{lines}
"""


def format_with_help(finding):
    """Return the message, followed by the finding-specific help if there is any."""
    return f"{finding.message} help: {finding.help}" if finding.help else finding.message


RULES = "rules: {select: [QOS007, QOS701, QOS903]}\n"
RULES_PREFIX = "rules:\n  select: [QOS007, QOS701, QOS903]\n"
WEB_FINDING = "QOS701 on Deployment shop/web"


def make_exceptions_config(*exceptions):
    return f"{RULES_PREFIX}  exceptions:\n" + "".join(
        f"    - {{{entry}}}\n" for entry in exceptions
    )


def make_exception(obj="shop/Deployment/web", rule="QOS701", extra=""):
    return f"rule: {rule}, object: '{obj}', reason: the load test{extra}"


def make_annotated_deployment(value="QOS701 the load test", name="qoslint.dev/ignore", text=None):
    return (text or make_deployment()).replace(
        "metadata:\n", f"metadata:\n  annotations:\n    {name}: {value}\n", 1
    )


IGNORE_COMMENT = "# qoslint: ignore[QOS701] the load test wants it"
CONFIG = {".qoslint.yaml": "rules: {select: [QOS701, QOS903]}\n"}


def make_deployment(container="", first="", pod="", metadata=""):
    """Return a Deployment with two 400-byte requests; the arguments insert extra text."""
    return f"""\
apiVersion: apps/v1{first}
kind: Deployment
metadata:
  name: web
  namespace: shop{metadata}
spec:
  selector: {{matchLabels: {{app: web}}}}
  template:
    metadata:
      labels: {{app: web}}{pod}
    spec:
      containers:
        - name: app{container}
          image: x
          resources:
            requests:
              memory: 400
        - image: x
          name: agent
          resources:
            requests:
              memory: 400
"""


def add_ignore_comments(text, marks):
    """Add the ignore comment at each line number in `marks`: "after" it or "above" it."""
    lines = text.splitlines()
    for number, position in sorted(marks.items(), reverse=True):
        indent = " " * (len(lines[number - 1]) - len(lines[number - 1].lstrip()))
        if position == "after":
            lines[number - 1] += f" {IGNORE_COMMENT}"
        else:
            lines.insert(number - 1, f"{indent}{IGNORE_COMMENT}")
    return "\n".join(lines) + "\n"


URL = "https://git.example/fleet.git"
POD = """
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: shop}
spec:
  containers:
    - {name: app, image: app, resources: {requests: {memory: 1Gi}, limits: {memory: 2Gi}}}
"""
ABOVE_LIMIT = POD.replace("1Gi", "3Gi")


def application(path, revision="HEAD", name="a"):
    return f"""
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {{name: {name}, namespace: argocd}}
spec:
  destination: {{name: in-cluster, namespace: shop}}
  source: {{repoURL: "{URL}", targetRevision: {revision}, path: {path}}}
"""


SCHEMA = {
    "properties": {"host": {"type": "string"}, "mode": {}, "port": {"type": "integer"}},
    "additionalProperties": False,
}
TEMPLATE = "chart/templates/pod.yaml"
CHART = {
    "chart/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "chart/values.yaml": "mode: single",
    "chart/values.schema.json": json.dumps(SCHEMA),
    TEMPLATE: '{{ if ne .Values.mode "single" }}{{ fail "unknown mode" }}{{ end }}' + POD,
}
FLUX = f"""
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {{name: fleet, namespace: shop}}
spec: {{url: "{URL}"}}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {{name: apps, namespace: shop}}
spec:
  path: apps
  sourceRef: {{kind: GitRepository, name: fleet}}
  postBuild: {{substituteFrom: [{{kind: Secret, name: variables}}]}}
"""


def release(values="", sources=""):
    text = f"""
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {{name: web, namespace: shop}}
spec:
  chart: {{spec: {{chart: chart, sourceRef: {{kind: GitRepository, name: fleet}}}}}}
  values: {{{values}}}
  valuesFrom: [{sources}]
"""
    return {**CHART, "clusters/prod/sync.yaml": FLUX, "apps/web.yaml": text}


UNEVALUATED = f"""
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {{name: tenants}}
spec:
  generators: [{{plugin: {{configMapRef: {{name: a}}}}}}]
  template: {{spec: {{source: {{repoURL: "{URL}", path: chart}}}}}}
"""


def shop_pod(name, *containers, namespace="shop", **options):
    """Return a Pod that ends with `---`. The options are those of `format_pod`."""
    return format_pod(name, *containers, namespace=namespace, **options) + "---\n"


def shop_workload(name, kind="Deployment", **options):
    """Return a workload that ends with `---`. The options are those of `format_workload`."""
    return format_workload(name, kind=kind, namespace="shop", **options) + "---\n"
