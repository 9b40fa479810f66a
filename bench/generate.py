"""Deterministic inputs for the benchmarks. Pods vary, as in a real repository."""

from __future__ import annotations

import random
from collections.abc import Iterator

NAMESPACES = 20
_SEED = 1


_NAMESPACE = """\
apiVersion: v1
kind: LimitRange
metadata: {{name: defaults, namespace: {namespace}}}
spec:
  limits:
    - type: Container
      defaultRequest: {{cpu: 50m, memory: {request}Mi}}
      max: {{memory: 8Gi}}
"""

_DEPLOYMENT = """\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {name}
  namespace: {namespace}
  labels:
    app.kubernetes.io/name: {name}
spec:
  replicas: {replicas}
  selector:
    matchLabels:
      app.kubernetes.io/name: {name}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: {name}
    spec:
      serviceAccountName: {name}
      terminationGracePeriodSeconds: {grace}
"""

_CONTAINER = """\
        - name: {name}
          image: registry.example/{name}:1.{tag}
          env:
            - name: WORKERS
              value: "{tag}"
"""

_PROBE = """\
          readinessProbe:
            httpGet:
              path: /healthz
              port: 8080
"""


_CHART = """\
apiVersion: v2
name: {name}
version: 1.0.0
"""

_VALUES = """\
replicas: 2
image: registry.example/{name}
resources:
  requests: {{cpu: {cpu}m}}
  limits: {{cpu: {limit}m}}
sidecar:
  resources: {{}}
settings:
  greeting: hello from {name}
"""

_HELPERS = """\
{{- define "labels" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}
"""

_TEMPLATE = """\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels: {{- include "labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "labels" . | nindent 8 }}
    spec:
      containers:
        - name: app
          image: {{ .Values.image }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
        - name: sidecar
          image: {{ .Values.image }}-sidecar
          resources: {{- toYaml .Values.sidecar.resources | nindent 12 }}
"""

_OTHERS = """\
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
data: {{- toYaml .Values.settings | nindent 2 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
spec:
  selector: {{- include "labels" . | nindent 4 }}
  ports: [{port: 80}]
"""

_BASE = """\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {name}
spec:
  selector: {{matchLabels: {{app: {name}}}}}
  template:
    metadata: {{labels: {{app: {name}}}}}
    spec:
      containers:
        - name: app
          image: registry.example/{name}:1
          resources:
            requests: {{cpu: 100m}}
"""

_OVERLAY = """\
resources: [{bases}]
namespace: team-{number}
patches:
  - target: {{kind: Deployment}}
    patch: |-
      - op: add
        path: /spec/template/spec/containers/0/resources/limits
        value: {{cpu: {cpu}m}}
"""

_APPLICATION = """\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {{name: app-{number}, namespace: argocd}}
spec:
  project: default
  source: {{repoURL: "https://git.example/fleet", path: {path}}}
  destination: {{name: cluster-{cluster}, namespace: team-{number}}}
"""

_APPLICATION_SET = """\
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {{name: team-{number}, namespace: argocd}}
spec:
  goTemplate: true
  generators:
    - git:
        repoURL: https://git.example/fleet
        revision: HEAD
        directories: [{{path: "teams/{number}/*"}}]
  template:
    metadata: {{name: "team-{number}-{{{{.path.basename}}}}"}}
    spec:
      project: default
      source: {{repoURL: "https://git.example/fleet", path: "{{{{.path.path}}}}"}}
      destination: {{name: in-cluster, namespace: team-{number}}}
"""

_FLUX_KUSTOMIZATION = """\
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {{name: apps, namespace: flux-system}}
spec: {{path: {path}, sourceRef: {{kind: GitRepository, name: flux-system}}}}
"""

_QUOTA = """\
apiVersion: v1
kind: ResourceQuota
metadata: {{name: quota-{number}, namespace: team}}
spec:
  hard: {{requests.memory: {memory}Ti}}
"""

_PROFILE = """\
  - name: pool-{number}
    maxCount: {nodes}
    capacity: {{cpu: 64, memory: {memory}Gi}}
    labels: {{pool: pool-{number}, group: group-{group}}}
"""

_PLACED_DEPLOYMENT = """\
apiVersion: apps/v1
kind: Deployment
metadata: {{name: app-{number}, namespace: team}}
spec:
  replicas: 2
  selector: {{matchLabels: {{app: app-{number}}}}}
  template:
    metadata: {{labels: {{app: app-{number}}}}}
    spec:
      nodeSelector: {{{selector}}}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: {{matchLabels: {{app: app-{number}}}}}
      containers:
        - name: app
          image: app
          resources: {{requests: {{cpu: 10m, memory: {memory}Mi}}, limits: {{memory: {memory}Mi}}}}
"""

_STORAGE_QUOTA = """\
apiVersion: v1
kind: ResourceQuota
metadata: {{name: quota-{n}, namespace: team}}
spec:
  hard: {{class-{n}.storageclass.storage.k8s.io/requests.storage: 25Gi}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{name: store-{n}, namespace: team}}
spec:
  replicas: {replicas}
  selector: {{matchLabels: {{app: store-{n}}}}}
  template:
    metadata: {{labels: {{app: store-{n}}}}}
    spec:
      containers:
        - {{name: store, image: store, resources: {{requests: {{memory: 1{n}Mi}}}}}}
  volumeClaimTemplates:
    - metadata: {{name: data}}
      spec:
        accessModes: [ReadWriteOnce]
        storageClassName: class-{n}
        resources: {{requests: {{storage: 10Gi}}}}
"""


def generate_manifests(count: int) -> str:
    """Return a YAML stream: a LimitRange for each namespace, then `count` Deployments."""
    rng = random.Random(_SEED)
    namespaces = [f"team-{number}" for number in range(NAMESPACES)]
    documents = [
        _NAMESPACE.format(namespace=name, request=rng.randrange(16, 128)) for name in namespaces
    ]
    for number in range(count):
        documents.append(_generate_deployment(number, rng.choice(namespaces), rng))
    return "---\n".join(documents)


def _generate_deployment(number: int, namespace: str, rng: random.Random) -> str:
    return _generate_header(number, namespace, rng) + _generate_containers(rng)


def _generate_header(number: int, namespace: str, rng: random.Random) -> str:
    return _DEPLOYMENT.format(
        name=f"service-{number}",
        namespace=namespace,
        replicas=rng.randrange(1, 9),
        grace=rng.choice((10, 30, 60)),
    )


def _generate_containers(rng: random.Random) -> str:
    lines: list[str] = []
    if rng.random() < 0.3:
        lines += ["      initContainers:\n", *_generate_container("migrate", rng)]
        if rng.random() < 0.5:
            lines.append("          restartPolicy: Always\n")
    lines.append("      containers:\n")
    for container in ("app", "proxy", "metrics")[: rng.choice((1, 1, 2, 3))]:
        lines += _generate_container(container, rng)
        lines.append(_PROBE)
    return "".join(lines)


def _generate_container(name: str, rng: random.Random) -> Iterator[str]:
    yield _CONTAINER.format(name=name, tag=rng.randrange(100))
    cpu, memory = rng.randrange(10, 2000), rng.randrange(32, 4096)
    shape = rng.choice(("none", "requests", "limits", "both", "equal"))
    if shape == "none":
        return
    yield "          resources:\n"
    pair = f"              cpu: {cpu}m\n              memory: {memory}Mi\n"
    if shape in ("requests", "both", "equal"):
        yield f"            requests:\n{pair}"
    if shape in ("limits", "equal"):
        yield f"            limits:\n{pair}"
    if shape == "both":
        yield f"            limits: {{memory: {memory * 2}Mi}}\n"


def generate_charts(count: int) -> dict[str, str]:
    """Return file contents by path for `count` single-workload charts."""
    files: dict[str, str] = {}
    for number in range(count):
        name = f"service-{number}"
        files[f"charts/{name}/Chart.yaml"] = _CHART.format(name=name)
        values = _VALUES.format(name=name, cpu=100 + number, limit=200 + number)
        files[f"charts/{name}/values.yaml"] = values
        files[f"charts/{name}/templates/_helpers.tpl"] = _HELPERS
        files[f"charts/{name}/templates/deployment.yaml"] = _TEMPLATE
        files[f"charts/{name}/templates/others.yaml"] = _OTHERS
    return files


def generate_plain_files(count: int) -> dict[str, str]:
    """Return `count` Deployments in 100 files."""
    documents = generate_manifests(count).split("---\n")
    return {f"{number}.yaml": "---\n".join(documents[number::100]) for number in range(100)}


def generate_quotas(quotas: int, pods: int) -> dict[str, str]:
    """Return one namespace with Deployments that fit within all of its quotas."""
    rng = random.Random(_SEED)
    documents = [
        _NAMESPACE.format(namespace="team", request=64),
        *(_QUOTA.format(number=number, memory=1000 + number) for number in range(quotas)),
        *(_generate_deployment(number, "team", rng) for number in range(pods)),
    ]
    return {"team.yaml": "---\n".join(documents)}


def generate_pools(profiles: int, workloads: int) -> dict[str, str]:
    """Return node profiles, and Deployments that select one of them, a group of five, or none.

    Each Deployment has a size of its own. On the smallest pools, its rollout has no room.
    """
    config = ["nodes:\n"]
    for number in range(profiles):
        fields = {"nodes": 2 + number % 5 * 10, "memory": 512 + number, "group": number // 5}
        config.append(_PROFILE.format(number=number, **fields))
    documents = []
    for number in range(workloads):
        pool = number // 3 % profiles
        selector = (f"pool: pool-{pool}", f"group: group-{pool // 5}", "")[number % 3]
        memory = 64 + number
        documents.append(_PLACED_DEPLOYMENT.format(number=number, selector=selector, memory=memory))
    return {".qoslint.yaml": "".join(config), "team.yaml": "---\n".join(documents)}


def generate_storage_quotas(count: int, replicas: int) -> dict[str, str]:
    """Return one namespace in which each directory has a storage class's quota and its user."""
    files = {}
    for number in range(count):
        own_replicas = replicas if number == 0 else 1
        files[f"store-{number}/all.yaml"] = _STORAGE_QUOTA.format(n=number, replicas=own_replicas)
    return files


def generate_clusters(count: int, listed: str, *, has_flux: bool) -> dict[str, str]:
    """Return configured clusters, each with a LimitRange and a Deployment under `sites`.

    Their Flux entry points are under `clusters`. The configuration lists one of these directories.
    """
    rng = random.Random(_SEED)
    files = {".qoslint.yaml": f"clusters: [{{each: '{listed}/*'}}]\n"}
    for number in range(count):
        site = f"sites/c{number}"
        files[f"{site}/limits.yaml"] = _NAMESPACE.format(namespace="team", request=64)
        files[f"{site}/web.yaml"] = _generate_deployment(0, "team", rng)
        if has_flux:
            files[f"clusters/c{number}/apps.yaml"] = _FLUX_KUSTOMIZATION.format(path=site)
    return files


def generate_fleet(overlays: int, charts: int, clusters: int = 20) -> dict[str, str]:
    """Return Argo CD Applications that deploy charts, and overlays of shared bases."""
    files = generate_charts(charts) | {".qoslint.yaml": "remotes: {https://git.example/fleet: .}"}
    paths = [f"charts/service-{number}" for number in range(charts)]
    for number in range(overlays):
        base = f"app-{number // clusters}"
        files[f"bases/{base}/kustomization.yaml"] = "resources: [deployment.yaml]\n"
        files[f"bases/{base}/deployment.yaml"] = _BASE.format(name=base)
        paths.append(f"overlays/{number}")
        files[f"{paths[-1]}/kustomization.yaml"] = _OVERLAY.format(
            bases=f"../../bases/{base}", number=number, cpu=200 + number
        )
    for number, path in enumerate(paths):
        files[f"apps/{number}.yaml"] = _APPLICATION.format(
            number=number, path=path, cluster=number % clusters
        )
    return files


def generate_application_sets(count: int) -> dict[str, str]:
    """Return ApplicationSets whose directory generators find three kustomizations each."""
    files = {}
    for number in range(count):
        files[f"argocd/team-{number}.yaml"] = _APPLICATION_SET.format(number=number)
        for name in ("app-0", "app-1", "app-2"):
            directory = f"teams/{number}/{name}"
            deployment = _BASE.format(name=name).replace("100m", "100m, memory: 64Mi")
            files[f"{directory}/deployment.yaml"] = deployment
            files[f"{directory}/kustomization.yaml"] = "resources: [deployment.yaml]\n"
    return files


def generate_unrelated_files(count: int) -> dict[str, str]:
    """Return as many YAML files of another program as Markdown files, ten in each directory."""
    files = {}
    for number in range(count):
        stem = f"catalog/{number // 1000}/{number // 10}/item-{number}"
        if number % 2:
            files[f"{stem}.md"] = f"# Item {number}\n"
        else:
            files[f"{stem}.yaml"] = f"title: Item {number}\nowner: team-{number % 30}\n"
    return files
