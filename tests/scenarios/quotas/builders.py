"""The objects and helpers that the tests of quotas share. All objects are in the namespace shop."""

import json

from qoslint.core.schema import validate_json
from tests.builders import build_object, build_workload

MEMORY, STORAGE, CLAIMS = "requests.memory", "requests.storage", "persistentvolumeclaims"
FAST_STORAGE = "fast.storageclass.storage.k8s.io/requests.storage"
URL = "https://git.example/shop"
QUOTA = """\
apiVersion: v1
kind: ResourceQuota
metadata: {name: team, namespace: shop}
spec:
  hard:
    limits.memory: 1Gi
"""
WORKLOAD = """\
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: api, namespace: shop}
spec:
  replicas: %s
  selector:
    matchLabels: {app: api}
  template:
    metadata:
      labels: {app: api}
    spec:
      containers:
        - {name: api, image: api:1, resources: {limits: {memory: 512Mi}}}
"""
JOB = """\
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, namespace: shop}
spec:
  template:
    spec:
      restartPolicy: Never
      containers:
        - {name: job, image: api:1, resources: {limits: {memory: 512Mi}}}
"""


def dump(*objects):
    return "\n---\n".join(json.dumps(obj, indent=1) for obj in objects) + "\n"


def build_quota(hard, name="budget", namespace="shop", **spec):
    return build_object("ResourceQuota", name, namespace, spec={"hard": hard, **spec})


def build_claim_spec(size, **spec):
    return {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}, **spec}


def build_claim(name, size, namespace="shop", annotations=None, **spec):
    spec = build_claim_spec(size, **spec)
    claim = build_object("PersistentVolumeClaim", name, namespace, spec=spec)
    if annotations:
        claim["metadata"]["annotations"] = annotations
    return claim


def build_app(name, replicas=1, memory="1Gi", **fields):
    amounts = {"memory": memory} if memory else None
    return build_workload(name, replicas=replicas, requests=amounts, limits=amounts, **fields)


def build_store(name, replicas, size, **fields):
    """Return a StatefulSet with the claim template `data`."""
    store = build_app(name, replicas, kind="StatefulSet", **fields)
    template = {"metadata": {"name": "data"}, "spec": build_claim_spec(size)}
    store["spec"]["volumeClaimTemplates"] = [template]
    return store


def build_ephemeral_volume(size, **spec):
    template = {"spec": build_claim_spec(size, **spec)}
    return {"name": "scratch", "ephemeral": {"volumeClaimTemplate": template}}


def build_autoscaler(name, minimum, maximum):
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": name}
    spec = {"scaleTargetRef": target, "minReplicas": minimum, "maxReplicas": maximum}
    return build_object("HorizontalPodAutoscaler", name, api_version="autoscaling/v2", spec=spec)


def build_batch(name, memory, kind="CronJob", hook=None):
    """Return a CronJob or a Job, which may be a Helm hook."""
    job = build_app(name, None, memory, kind="Job", restartPolicy="Never")
    del job["spec"]["selector"]
    if hook:
        job["metadata"]["annotations"] = {"helm.sh/hook": hook}
    if kind == "CronJob":
        spec = {"schedule": "@daily", "jobTemplate": {"spec": job["spec"]}}
        return job | {"kind": kind, "spec": spec}
    return job


def build_exposure(name, service_type="ClusterIP"):
    """Return a Service with one port."""
    return build_object("Service", name, spec={"type": service_type, "ports": [{"port": 80}]})


def build_application(name, namespace="shop", **source):
    source = source or {"repoURL": URL, "path": f"apps/{name}"}
    spec = {"source": source, "destination": {"name": "prod", "namespace": namespace}}
    return build_object("Application", name, "argocd", "argoproj.io/v1alpha1", spec=spec)


def explain_quotas(history, name="quota", *arguments):
    result = history.run("explain", name, *arguments, "--format=json")
    assert result.exit_code == 0, result.output
    document = json.loads(result.stdout)
    assert list(validate_json(document, "quota")) == []
    return document["quotas"]


def list_needs(quota):
    """Return the need for each key of an explained quota; None if it is unknown."""
    return {figures["key"]: figures.get("needed") for figures in quota["keys"]}


def read_output(history, *arguments):
    """Return the output of a command, with single spaces between its words."""
    return " ".join(history.run(*arguments).output.split())
