"""Deterministic manifests for the benchmarks.

`python bench/generate.py FILE` writes 2,000 Deployments, about 2 MB. Their pods vary, so that
caching identical pods helps no more than in a real repository.
"""

from __future__ import annotations

import random
import sys
from collections.abc import Iterator
from pathlib import Path

DEPLOYMENTS = 2000
NAMESPACES = 20
FLEET_SIZE = 10_000
SHAPES = 50
_SEED = 1

SMALL_MANIFEST = """\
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
        - name: api
          image: registry.example/api:1
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
"""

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


def generate_manifests(count: int = DEPLOYMENTS) -> str:
    """Return a YAML stream: a LimitRange for each namespace, then `count` Deployments."""
    rng = random.Random(_SEED)
    namespaces = [f"team-{number}" for number in range(NAMESPACES)]
    documents = [
        _NAMESPACE.format(namespace=name, request=rng.randrange(16, 128)) for name in namespaces
    ]
    for number in range(count):
        documents.append(_generate_deployment(number, rng.choice(namespaces), rng))
    return "---\n".join(documents)


def generate_fleet(count: int = FLEET_SIZE, shapes: int = SHAPES) -> str:
    """Return a YAML stream of `count` Deployments that share `shapes` container lists."""
    rng = random.Random(_SEED)
    pods = [_generate_containers(rng) for _ in range(shapes)]
    return "---\n".join(
        _generate_header(number, f"team-{number % NAMESPACES}", rng) + rng.choice(pods)
        for number in range(count)
    )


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


if __name__ == "__main__":
    Path(sys.argv[1]).write_text(generate_manifests(), "utf-8")
