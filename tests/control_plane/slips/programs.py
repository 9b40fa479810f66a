"""What Helm, Kustomize, Flux and an API server make of a repository. No qoslint code runs here."""

import hashlib
import json
import re
import shlex
import subprocess
from contextlib import ExitStack
from copy import deepcopy
from functools import cache
from pathlib import Path

from ruamel.yaml import YAML, YAMLError

POD_SPECS = {
    "Pod": "spec",
    "CronJob": "spec.jobTemplate.spec.template.spec",
    **dict.fromkeys(["Deployment", "StatefulSet", "DaemonSet", "Job"], "spec.template.spec"),
}


def get_field(obj, path, default=None):
    for key in path.split("."):
        obj = obj.get(key) if isinstance(obj, dict) else None
    return default if obj is None else obj


class Checkout:
    """A copy of a repository, and for each cluster the commands that print what it gets."""

    def __init__(self, repository, root, clusters):
        export = ["git", "-C", repository, "checkout-index", "--all", f"--prefix={root}/"]
        subprocess.run(export, check=True)
        self.root, self.clusters = root, clusters
        self._outputs = {}

    def render(self, file=None, text=None):
        """Return the objects of each cluster and the failed commands, while a file has a text."""
        with ExitStack() as stack:
            if file:
                path = self.root / file
                stack.callback(path.write_bytes, path.read_bytes())
                path.write_text(text)
            failures = set()
            clusters = [
                self._render_cluster(item, (file, text), failures) for item in self.clusters
            ]
            return clusters, failures

    def _render_cluster(self, commands, edit, failures):
        objects = []
        pending = [(command.strip(), "", "default") for command in commands.split(";")]
        for command, stdin, namespace in pending:
            key = command, stdin, edit if _may_read(command, edit[0]) else None
            if key not in self._outputs:
                self._outputs[key] = self._run(command, stdin)
            output = deepcopy(self._outputs[key])
            if output is None:
                failures.add(command)
            for obj in output or ():
                if isinstance(obj.get("metadata"), dict):
                    obj["metadata"].setdefault("namespace", namespace)
                objects.append(obj)
                pending += [step for step in self._follow(obj) if step not in pending]
        return objects

    def _run(self, command, stdin):
        command = re.sub(r"^plain ", "kubectl annotate --local -o yaml none- -f ", command)
        command = re.sub(r"^kustomize build ", "kubectl kustomize ", command)
        done = subprocess.run(
            shlex.split(command), cwd=self.root, input=stdin, capture_output=True, text=True
        )
        yaml = YAML(typ="safe")
        yaml.allow_duplicate_keys = True
        try:
            documents = [item for item in yaml.load_all(done.stdout) if isinstance(item, dict)]
        except YAMLError:
            return None
        return None if done.returncode else json.loads(json.dumps(documents, default=str))

    def _follow(self, obj):
        """Yield the command, input and namespace with which Flux or Argo CD renders local files."""
        kind, name = obj.get("kind"), get_field(obj, "metadata.name")
        namespace = get_field(obj, "metadata.namespace")
        if kind == "Kustomization" and (self.root / get_field(obj, "spec.path", "-")).is_dir():
            build = f"flux build kustomization {name} -n {namespace} --dry-run"
            options = f"--path {obj['spec']['path']} --kustomization-file /dev/stdin"
            yield f"{build} {options}", json.dumps(obj), "default"
        elif kind == "HelmRelease":
            chart = get_field(obj, "spec.chart.spec.chart", "-")
            if (self.root / chart / "Chart.yaml").exists():
                values = json.dumps(get_field(obj, "spec.values", {}))
                yield f"helm template {name} {chart} -n {namespace} -f -", values, namespace
        elif (
            kind == "Application" and (self.root / get_field(obj, "spec.source.path", "-")).is_dir()
        ):
            yield self._follow_application(name, obj["spec"])

    def _follow_application(self, name, spec):
        path, helm = spec["source"]["path"], get_field(spec, "source.helm", {})
        namespace = get_field(spec, "destination.namespace", "default")
        if (self.root / path / "Chart.yaml").exists():
            command = f"helm template {helm.get('releaseName', name)} {path} -n {namespace}"
            for file in helm.get("valueFiles", []):
                command += f" -f {file[1:] if file.startswith('/') else f'{path}/{file}'}"
            values = helm.get("values", "")
            if "valuesObject" in helm:
                values = json.dumps(helm["valuesObject"])
            return f"{command} -f -", values, namespace
        if any((self.root / path).glob("kustomization.y*ml")):
            return f"kustomize build {path}", "", namespace
        recursive = " -R" if get_field(spec, "source.directory.recurse") else ""
        return f"plain {path}{recursive}", "", namespace


def _may_read(command, file):
    """Return whether a command names a file or one of its directories. A build may read any."""
    if file is None or command.startswith(("kustomize", "flux")):
        return file is not None
    return any(Path(file).is_relative_to(word) for word in shlex.split(command))


def get_pod_spec(obj):
    return get_field(obj, POD_SPECS[obj["kind"]], {})


def list_settings(clusters):
    """Return the values that size each workload, and those of each LimitRange."""
    found = []
    for number, objects in enumerate(clusters):
        for obj in objects:
            if obj.get("kind") == "LimitRange":
                found.append((number, json.dumps(get_field(obj, "spec"), sort_keys=True)))
            elif obj.get("kind") in POD_SPECS:
                found.append((number, json.dumps(_list_pod_settings(get_pod_spec(obj)))))
    return sorted(found)


def _list_pod_settings(spec):
    values = [get_field(spec, "priorityClassName") or None]
    for container in [*get_field(spec, "initContainers", []), *get_field(spec, "containers", [])]:
        for section in ("requests", "limits"):
            for resource in ("cpu", "memory"):
                values.append(get_field(container, f"resources.{section}.{resource}"))
    return values


class Admission:
    """Dry runs on one API server. Each set of LimitRanges and classes gets names of its own."""

    def __init__(self, server, clusters):
        """A class that `clusters` use but do not define is assumed to exist."""
        self._server, self._contexts = server, {}
        self._judge = cache(
            lambda text, validation: self._is_accepted(json.loads(text), validation)
        )
        objects = [obj for cluster in clusters for obj in cluster]
        pods = [get_pod_spec(obj) for obj in objects if obj.get("kind") in POD_SPECS]
        defined = {obj["metadata"]["name"] for obj in _select(objects, "PriorityClass")}
        self._assumed = {spec.get("priorityClassName") for spec in pods} - defined - {None, ""}

    def list_complaints(self, clusters, validation):
        """Return the objects that the server refuses, with `validation` Ignore or Strict."""
        self._server.connection.close()  # The server drops a connection that was idle for long.
        complaints = set()
        for number, objects in enumerate(clusters):
            context = [*_select(objects, "LimitRange"), *_select(objects, "PriorityClass")]
            suffix = self._prepare(objects, context)
            for obj in [*context, *_select(objects, *POD_SPECS)]:
                if not self._judge(json.dumps(_rename(obj, suffix)), validation):
                    complaints.add((number, obj["kind"], get_field(obj, "metadata.name")))
        return complaints

    def _prepare(self, objects, context):
        """Create the namespaces and the context, and return the suffix of their names."""
        namespaces = sorted({get_field(obj, "metadata.namespace", "default") for obj in objects})
        key = json.dumps([namespaces, context], sort_keys=True)
        if key not in self._contexts:
            suffix = self._contexts[key] = "-" + hashlib.sha256(key.encode()).hexdigest()[:8]
            for name in namespaces:
                self._server.send("POST", _build("v1", "Namespace", name + suffix))
            assumed = [_build_class(name) for name in sorted(self._assumed)]
            for obj in [*context, *assumed, _build_class("last")]:
                self._server.send("POST", _rename(obj, suffix))
            # Admission reads the classes from a cache, which receives them in order.
            spec = {
                "priorityClassName": f"last{suffix}",
                "containers": [{"name": "a", "image": "a"}],
            }
            probe = {**_build("v1", "Pod", "probe"), "spec": spec}
            probe["metadata"]["namespace"] = "default"
            self._server.wait_until(lambda: self._is_accepted(probe, "Ignore"))
        return self._contexts[key]

    def _is_accepted(self, obj, validation):
        query = f"?dryRun=All&fieldValidation={validation}"
        objects = [obj]
        if obj["kind"] in POD_SPECS:
            spec = get_pod_spec(obj)
            claims = get_field(obj, "spec.volumeClaimTemplates", [])
            volumes = [{"name": claim["metadata"]["name"], "emptyDir": {}} for claim in claims]
            pod = {**_build("v1", "Pod", "pod"), "spec": dict(spec)}
            pod["metadata"]["namespace"] = obj["metadata"]["namespace"]
            pod["spec"]["volumes"] = [*get_field(spec, "volumes", []), *volumes]
            objects.append(pod)
        answers = (self._server.send("POST", item, query) for item in objects)
        return all(
            item["kind"] != "Status" or item["reason"] == "AlreadyExists" for item in answers
        )


def _select(objects, *kinds):
    return [obj for obj in objects if obj.get("kind") in kinds and get_field(obj, "metadata.name")]


def _build(api_version, kind, name):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}}


def _build_class(name):
    return {**_build("scheduling.k8s.io/v1", "PriorityClass", name), "value": 1}


def _rename(obj, suffix):
    """Return a copy of an object that uses the namespaces and classes with the suffix."""
    obj = deepcopy(obj)
    metadata = obj["metadata"]
    if obj["kind"] == "PriorityClass":
        metadata.pop("namespace", None)
        obj.pop("globalDefault", None)  # The server can have only one.
        metadata["name"] += suffix
        return obj
    metadata["namespace"] += suffix
    spec = get_pod_spec(obj) if obj["kind"] in POD_SPECS else {}
    name = get_field(spec, "priorityClassName")
    if isinstance(name, str) and name and not name.startswith("system-"):
        spec["priorityClassName"] += suffix
    return obj
