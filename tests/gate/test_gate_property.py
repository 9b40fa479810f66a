"""A change fails exactly when it makes the project worse.

Each case generates a project, edits it, and runs `--staged`, `--since` and `--since` with
`--config-from`. The expected status comes from full, uncached runs and from the generator's own
model of the project. A change must fail if, and only if:

- the head has an error that the base lacks;
- it edits a line that has an error, or an input of a deployed target that does not render; or
- a reference that the repository satisfied is no longer satisfied, and its user still exists;
- it deploys an application or environment that its deployer cannot render; or
- a pod is rejected that was not, even if another tool may supply other values.

With `--config-from`, the same is also asked of the head under the base's configuration and context.
A change that stops deploying something that still exists must fail `--require-complete`.

By default, each edit runs once, in a layout that is quick to render. QOSLINT_TEST_GATE_ROUNDS=N
runs it N times: first in its other layouts, up to nine, and then together with a random edit.
"""

import copy
import io
import itertools
import json
import os
import random
import subprocess
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from typing import NamedTuple

import pytest
from ruamel.yaml import YAML

from qoslint.cli.main import run_command
from tests.builders import build_container, build_object, build_workload

pytestmark = pytest.mark.slow

ROUNDS = int(os.environ.get("QOSLINT_TEST_GATE_ROUNDS", "1"))
URL = "https://git.example/deploy"
GITOPS = ("argocd", "flux")
DEPLOYERS = ("standalone", *GITOPS)
PACKAGINGS = ("plain", "kustomize", "helm")
RANDOM_TRAITS = ("exported", "complete", "broken", "secret", "optional", "tool")
FLUX_SOURCE = {"kind": "GitRepository", "name": "flux-system"}


# The model of a project. An edit changes the model, and the files follow from it.


@dataclass
class App:
    """A Deployment, its files, and the names that it refers to."""

    name: str
    packaging: str
    directory: str
    limit: str = "512Mi"
    image: str = "app:1"
    comment: str = ""
    manifest: str = "deployment.yaml"
    source: str | None = None
    """The name of its Kustomize base or values file; None if that was deleted."""
    source_reference: str | None = None
    references: dict[str, str] = field(default_factory=dict)
    """Names by kind. A ConfigMap or Secret is used in `valuesFrom` or `substituteFrom`."""
    is_optional: bool = False
    """Whether its ConfigMap or Secret is optional."""
    exists: bool = True
    is_deployed: bool = True
    renders: bool = True
    environments: dict[str, str | None] = field(default_factory=dict)
    """For a chart, its environments besides production, each with its limit or without values."""
    ignores_missing: bool = False
    """Whether its deployer ignores a missing values file."""
    variable: str = ""
    """A Flux expression that is written in place of its limit."""
    substitutes: str | None = None
    """The variable that Flux sets to its limit, "" for none, or None without `postBuild`."""

    def list_missing_values(self):
        """Return the values files that its deployer names and needs, but that do not exist."""
        if self.packaging != "helm" or self.ignores_missing:
            return []
        missing = [f"values-{name}.yaml" for name, limit in self.environments.items() if not limit]
        return (
            missing if self.source == self.source_reference else [*missing, self.source_reference]
        )


@dataclass
class Config:
    """What `--config-from` reads from the base."""

    rules: dict = field(default_factory=dict)
    is_complete: bool = False
    cluster: str = ""
    """A name for the cluster, whose entry lists what was guessed to be in it."""
    context: dict[str, str] = field(default_factory=dict)
    """Exported objects, in the form of `Project.platform`."""


@dataclass
class Project:
    """Applications in one namespace, and the objects that they depend on."""

    deployer: str
    apps: dict[str, App]
    platform: dict[str, str]
    """By kind, the name of an object, or the maximum memory of the LimitRange."""
    config: Config
    platform_directory: str = "platform/shared"
    is_platform_deployed: bool = True
    readme: str = "Deployments.\n"
    has_tool: bool = False
    """Whether a Tiltfile sets a value of each chart."""
    has_two_roots: bool = False
    """Whether the root Application is for prod, beside one for tools that stays in `in-cluster`."""
    has_dev_root: bool = False
    """Whether there is a root Application for dev, so that qoslint guesses a cluster for each."""

    @property
    def root(self):
        """The file of the root Application."""
        return "root-prod.yaml" if self.has_two_roots else "root.yaml"

    @property
    def web(self):
        """The healthy application, which has every kind of reference."""
        return self.apps["web"]

    @property
    def old(self):
        """The application that the LimitRange already rejects."""
        return self.apps["old"]

    def find_objects(self, kind):
        """Return the context if it has an object of this kind, and otherwise the platform."""
        return self.config.context if kind in self.config.context else self.platform

    def resolve_references(self):
        """Map (user, kind) to whether the repository satisfies that required reference."""
        available = set(self.config.context.items())
        if self.is_platform_deployed:
            available.update(self.platform.items())
        available |= {("Secret", name) for kind, name in available if kind == "ExternalSecret"}
        resolved = {}
        for app in self.apps.values():
            if not app.exists:
                continue
            for kind, name in app.references.items():
                if kind.endswith("Class") or not app.is_optional:
                    resolved[app.name, kind] = (kind, name) in available
            if app.packaging == "helm" and self.deployer in GITOPS:
                resolved[app.name, "values file"] = app.source == app.source_reference
            if app.variable:
                is_set = app.substitutes and app.variable.startswith(f"${{{app.substitutes}")
                has_default = app.substitutes is not None and ":=" in app.variable
                resolved[app.name, "variable"] = bool(is_set or has_default)
        return resolved

    def list_failing_targets(self):
        """Return (application, file) for each values file that Argo CD or Flux does not find."""
        deployed = [app for app in self.apps.values() if app.exists and app.is_deployed]
        failing = {(app.name, file) for app in deployed for file in app.list_missing_values()}
        return failing if self.deployer in GITOPS else set()


def create_app(name, packaging, **fields):
    source = {"kustomize": "base", "helm": "values-prod.yaml"}.get(packaging)
    return App(name, packaging, f"apps/{name}", source=source, source_reference=source, **fields)


def generate_project(deployer, packaging, traits):
    """Return a project with an old error, and a warning about a class that never was here.

    The traits vary it:

    - exported: the classes and the LimitRange are context, not manifests.
    - context: there is context, but without those objects.
    - complete: the cluster is configured, which makes the warning an error.
    - ignored: the rule of the old error is ignored.
    - broken: Argo CD or Flux deploys a target that does not render.
    - secret, optional: Flux reads a Secret instead of a ConfigMap, or can do without it.
    - tool: a Tiltfile names the charts, so the values of a standalone one are only guessed.
    - variable: Flux substitutes the limit of `web`.
    - two roots: qoslint guesses that two root Applications share a cluster.
    - incomplete: an environment of `web` lacks its values file.
    """
    classes = {"PriorityClass": "gold", "RuntimeClass": "sandbox"}
    settings = {}
    if deployer == "flux":
        settings["Secret" if "secret" in traits else "ConfigMap"] = "settings"
    apps = [
        create_app(
            "web", packaging, references=classes | settings, is_optional="optional" in traits
        ),
        create_app("old", packaging, limit="2Gi"),
        create_app("guest", "plain", references={"PriorityClass": "elsewhere"}),
    ]
    if "broken" in traits and deployer in GITOPS:
        apps.append(create_app("draft", "kustomize", renders=False))
    if "variable" in traits:
        apps[0] = replace(apps[0], variable="${LIMIT}", substitutes="LIMIT", references=classes)
    if "incomplete" in traits:
        apps[0].environments["qa"] = None
    config = Config(is_complete="complete" in traits)
    if "ignored" in traits:
        config.rules["ignore"] = ["QOS203"]
    platform = dict(settings)
    if "context" in traits:
        config.context["Namespace"] = "other"
    (config.context if "exported" in traits else platform).update(classes, LimitRange="1Gi")
    by_name = {app.name: app for app in apps}
    project = Project(deployer, by_name, platform, config)
    return replace(project, has_tool="tool" in traits, has_two_roots="two roots" in traits)


# The files of a project.


def dump(*documents):
    yaml, stream = YAML(typ="safe"), io.StringIO()
    yaml.default_flow_style = False
    yaml.dump_all(json.loads(json.dumps(documents)), stream)  # The copy has no aliases.
    return stream.getvalue()


def build_context_object(kind, value):
    data = {"SETTINGS": "team: shop"}
    match kind:
        case "PriorityClass":
            return build_object(kind, value, None, "scheduling.k8s.io/v1", value=1000)
        case "RuntimeClass":
            return build_object(kind, value, None, "node.k8s.io/v1", handler="runsc")
        case "LimitRange":
            limits = [{"type": "Container", "max": {"memory": value}}]
            return build_object(kind, "bounds", spec={"limits": limits})
        case "Namespace":
            return build_object(kind, value, None)
        case "ConfigMap":
            return build_object(kind, value, "flux-system", data=data)
        case "Secret":
            return build_object(kind, value, "flux-system", stringData=data)
        case "ExternalSecret":
            spec = {"target": {"name": value}, "dataFrom": [{"extract": {"key": "shop"}}]}
            return build_object(kind, "vault", "flux-system", "external-secrets.io/v1", spec=spec)
    raise AssertionError(kind)


def build_app_workload(app, limit):
    container = build_container(
        "app", {"cpu": "100m", "memory": "256Mi"}, {"memory": limit}, image=app.image
    )
    classes = {}
    for kind, key in (("PriorityClass", "priorityClassName"), ("RuntimeClass", "runtimeClassName")):
        if kind in app.references:
            classes[key] = app.references[kind]
    return build_workload(app.name, container, **classes)


def build_app_files(app):
    """Return the files of an application, relative to its directory."""
    if app.packaging == "plain":
        return {
            app.manifest: app.comment + dump(build_app_workload(app, app.variable or app.limit))
        }
    if app.packaging == "kustomize":
        overlay = {"resources": [f"../../{app.source_reference}"]}
        files = {"overlays/prod/kustomization.yaml": dump(overlay)}
        if app.source:
            resources = [app.manifest] if app.renders else [app.manifest, "missing.yaml"]
            deployment = dump(build_app_workload(app, app.variable or app.limit))
            files[f"{app.source}/kustomization.yaml"] = dump({"resources": resources})
            files[f"{app.source}/{app.manifest}"] = app.comment + deployment
        return files
    files = {
        "Chart.yaml": dump({"apiVersion": "v2", "name": app.name, "version": "1.0.0"}),
        "values.yaml": dump({"limit": "300Mi"}),
        f"templates/{app.manifest}": dump(build_app_workload(app, "{{ .Values.limit }}")),
    }
    if app.source:
        files[app.source] = f"{app.comment}# The production values of {app.name}.\n"
        files[app.source] += dump({"limit": app.limit})
    for name, limit in app.environments.items():
        if limit:
            files[f"values-{name}.yaml"] = dump({"limit": limit})
    return files


def build_application(name, path, **source):
    spec = {
        "project": "default",
        "source": {"repoURL": URL, "targetRevision": "HEAD", "path": path, **source},
        "destination": {"server": "https://kubernetes.default.svc", "namespace": "shop"},
    }
    return build_object("Application", name, "argocd", "argoproj.io/v1alpha1", spec=spec)


def build_flux_kustomization(name, path, **fields):
    spec = {"interval": "1h", "prune": True, "sourceRef": FLUX_SOURCE, "path": path, **fields}
    api_version = "kustomize.toolkit.fluxcd.io/v1"
    return build_object("Kustomization", name, "flux-system", api_version, spec=spec)


def build_deployer(deployer, app):
    """Return the Argo CD or Flux object that deploys an application."""
    path = f"{app.directory}/overlays/prod" if app.packaging == "kustomize" else app.directory
    if deployer == "argocd":
        helm = {
            "valueFiles": [app.source_reference],
            "ignoreMissingValueFiles": app.ignores_missing,
        }
        source = {"helm": helm} if app.packaging == "helm" else {}
        return build_application(app.name, path, **source)
    settings = [
        {"kind": kind, "name": name, "optional": app.is_optional}
        for kind, name in app.references.items()
        if not kind.endswith("Class")
    ]
    if app.packaging != "helm":
        post_build = {"substituteFrom": settings}
        if app.substitutes is not None:
            post_build["substitute"] = {app.substitutes or "TEAM": app.limit}
        return build_flux_kustomization(app.name, path, postBuild=post_build)
    values_files = [f"{path}/values.yaml", f"{path}/{app.source_reference}"]
    chart = {"chart": f"./{path}", "sourceRef": FLUX_SOURCE, "valuesFiles": values_files}
    chart["ignoreMissingValuesFiles"] = app.ignores_missing
    values_from = [source | {"valuesKey": "SETTINGS"} for source in settings]
    spec = {"interval": "1h", "chart": {"spec": chart}, "valuesFrom": values_from}
    return build_object(
        "HelmRelease", app.name, "flux-system", "helm.toolkit.fluxcd.io/v2", spec=spec
    )


def build_gitops_files(project):
    if project.deployer == "argocd":
        directory, build = "argocd", build_application
        files = {project.root: dump(build("root", directory))}
        if project.has_two_roots:
            files["tools.yaml"] = dump(build("tools", "tools"))
            files["tools/agent.yaml"] = dump(build_workload("agent", namespace="tools"))
        if project.has_dev_root:
            files["root-dev.yaml"] = dump(build("root-dev", "sandbox"))
            files["sandbox/namespace.yaml"] = dump(build_context_object("Namespace", "shop"))
    else:
        directory, build = "clusters/prod", build_flux_kustomization
        source = build_object(*FLUX_SOURCE.values(), "flux-system", "source.toolkit.fluxcd.io/v1")
        source["spec"] = {"url": URL, "ref": {"branch": "main"}}
        sync = dump(source, build("flux-system", directory))
        files = {f"{directory}/flux-system/gotk-sync.yaml": sync}
    if project.is_platform_deployed:
        files[f"{directory}/platform.yaml"] = dump(build("platform", project.platform_directory))
    for app in project.apps.values():
        if app.exists and app.is_deployed:
            files[f"{directory}/{app.name}.yaml"] = dump(build_deployer(project.deployer, app))
            for name in app.environments:
                other = replace(
                    app, name=f"{app.name}-{name}", source_reference=f"values-{name}.yaml"
                )
                files[f"{directory}/{other.name}.yaml"] = dump(
                    build_deployer(project.deployer, other)
                )
    return files


def build_config_files(project):
    config, files, document = project.config, {}, {}
    if config.rules:
        document["rules"] = config.rules
    if config.is_complete:
        cluster = {"name": "in-cluster" if project.deployer == "argocd" else "prod"}
        if project.deployer not in GITOPS:
            cluster["paths"] = ["apps", "platform"]
        document["clusters"] = [cluster]
    elif config.cluster:
        paths = [project.root if project.deployer == "argocd" else "clusters/prod"]
        cluster = {"name": config.cluster, "paths": paths, "complete": False}
        document["clusters"] = [cluster, {"name": "standalone"}]
    if config.context:
        document["context"] = ["exported/cluster.yaml"]
        objects = itertools.starmap(build_context_object, config.context.items())
        files["exported/cluster.yaml"] = dump(*objects)
    if document:
        files[".qoslint.yaml"] = dump(document)
    return files


def build_files(project):
    files = {"README.md": project.readme, **build_config_files(project)}
    if project.deployer in GITOPS:
        files |= build_gitops_files(project)
    if project.has_tool:
        charts = [app.directory for app in project.apps.values() if app.packaging == "helm"]
        files["Tiltfile"] = "".join(f"k8s_yaml(helm('{path}', set=['a=b']))\n" for path in charts)
    directory = project.platform_directory
    files[f"{directory}/namespace.yaml"] = dump(build_context_object("Namespace", "shop"))
    for kind, value in project.platform.items():
        files[f"{directory}/{kind.lower()}.yaml"] = dump(build_context_object(kind, value))
    for app in project.apps.values():
        if app.exists:
            for name, text in build_app_files(app).items():
                files[f"{app.directory}/{name}"] = text
    return files


# The edits. None of them says whether it should fail.


class Edit(NamedTuple):
    """A change to the model, and the projects to which it applies."""

    apply: Callable[[Project], object]
    deployers: tuple[str, ...] = DEPLOYERS
    packagings: tuple[str, ...] = PACKAGINGS
    needs: tuple[str, ...] = ()
    """The traits that the base must have."""
    avoids: tuple[str, ...] = ()
    """The traits that would make the edit pointless."""
    first: str = ""
    """The deployer of its first round, if not the quickest."""


def set_app(name, **fields):
    return lambda project: vars(project.apps[name]).update(fields)


def set_project(**fields):
    return lambda project: vars(project).update(fields)


def set_config(**fields):
    return lambda project: vars(project.config).update(fields)


def set_object(kind, value):
    return lambda project: project.find_objects(kind).update({kind: value})


def delete_object(kind):
    return lambda project: project.find_objects(kind).pop(kind, None)


def set_reference(kind, name):
    return lambda project: project.web.references.update({kind: name})


def delete_reference(kind):
    return lambda project: project.web.references.pop(kind, None)


def move_source(app, name):
    return set_app(app, source=name, source_reference=name)


def add_app(packaging="plain", **fields):
    return lambda project: project.apps.update(new=replace(create_app("new", packaging), **fields))


def add_environment(limit):
    return lambda project: project.web.environments.update(staging=limit)


def export_priority_class(project):
    project.platform.pop("PriorityClass", None)
    project.config.context["PriorityClass"] = "gold"


def combine(*functions):
    def apply(project):
        for function in functions:
            function(project)

    return apply


def list_reference_edits(kind, label, **scope):
    """Return the ways to break a reference to an object, and to change it without breaking it."""
    rename = set_object(kind, "other")
    functions = {
        "rename {}": rename,
        "delete {}": delete_object(kind),
        "mistype {}": set_reference(kind, "typo"),
        "rename {} and its reference": combine(rename, set_reference(kind, "other")),
        "delete {} and its reference": combine(delete_object(kind), delete_reference(kind)),
    }
    return {name.format(label): Edit(apply, **scope) for name, apply in functions.items()}


def list_onboarding_edits():
    """Return the ways to add an application or environment, with and without a Tiltfile."""
    functions = {
        "add an application": add_app("helm"),
        "add a rejected application": add_app("helm", limit="1500Mi"),
        "add an application without its values": add_app("helm", source=None),
        "add an application without optional values": add_app(
            "helm", source=None, ignores_missing=True
        ),
        "add an environment": add_environment("700Mi"),
        "add a rejected environment": add_environment("1500Mi"),
        "add an environment without its values": add_environment(None),
    }
    edits = {}
    for name, apply in functions.items():
        # Only a deployer can name a file that is missing, and only without one are values guessed.
        is_incomplete = "without" in name
        edits[name] = Edit(apply, GITOPS, ("helm",), avoids=("tool",))
        deployers = GITOPS if is_incomplete else DEPLOYERS
        edits[f"{name}, beside a Tiltfile"] = Edit(
            apply,
            deployers,
            ("helm",),
            needs=("tool",),
            first="flux" if is_incomplete else "standalone",
        )
    return edits


HELM = {"packagings": ("helm",)}
VARIABLE = {"deployers": ("flux",), "packagings": PACKAGINGS[:2], "needs": ("variable",)}
GUESSED = {"deployers": ("standalone",), **HELM}
KUSTOMIZE = {"packagings": ("kustomize",)}
EXPORTED = {"needs": ("exported",)}
IN_PLATFORM = {"avoids": ("exported",)}
INCOMPLETE = {"avoids": ("complete",)}
REQUIRED_CONFIG_MAP = {"deployers": ("flux",), "avoids": ("secret", "optional")}
REJECT_WEB = set_app("web", limit="1500Mi")
GUESSED_ROOT = {"deployers": ("argocd",), "needs": ("two roots",), **INCOMPLETE}
ADD_ROOT = set_project(has_dev_root=True)
NAME_CLUSTER = set_config(cluster="live")
UNDEPLOY_WEB = "remove the deployer of a workload"
EDITS = {
    "edit the README": Edit(set_project(readme="More.\n")),
    "edit next to an old error": Edit(set_app("old", image="app:2")),
    "shift an old error": Edit(set_app("old", comment="# Reviewed.\n")),
    "edit the line of an old error": Edit(set_app("old", limit="3Gi")),
    "fix an old error": Edit(set_app("old", limit="900Mi")),
    "add an error": Edit(REJECT_WEB),
    "trade one error for another": Edit(combine(REJECT_WEB, set_app("old", exists=False))),
    "add a user of an unknown class": Edit(add_app(references={"PriorityClass": "unknown"})),
    **list_onboarding_edits(),
    "add an error beside a Tiltfile": Edit(REJECT_WEB, needs=("tool",), **GUESSED),
    "add an error and a Tiltfile": Edit(
        combine(REJECT_WEB, set_project(has_tool=True)), avoids=("tool",), **GUESSED
    ),
    "edit the line of a guessed error": Edit(
        set_app("old", limit="3Gi"), needs=("tool",), **GUESSED
    ),
    "delete a Tiltfile": Edit(set_project(has_tool=False), needs=("tool",), **GUESSED),
    "edit a chart that lacks values": Edit(
        set_app("web", image="app:2"), GITOPS, needs=("incomplete",), **HELM
    ),
    "edit beside a chart that lacks values": Edit(
        set_app("guest", image="app:2"), GITOPS, needs=("incomplete",), **HELM
    ),
    "stop substituting": Edit(set_app("web", substitutes=None), **VARIABLE),
    "stop substituting despite a default": Edit(
        set_app("web", substitutes=None, variable="${LIMIT:=512Mi}"), **VARIABLE
    ),
    "delete a variable": Edit(set_app("web", substitutes=""), **VARIABLE),
    "replace a variable by a default": Edit(
        set_app("web", substitutes="", variable="${LIMIT:=512Mi}"), **VARIABLE
    ),
    "delete a variable and its use": Edit(
        set_app("web", substitutes=None, variable=""), **VARIABLE
    ),
    "rename a variable and its use": Edit(
        set_app("web", substitutes="SIZE", variable="${SIZE}"), **VARIABLE
    ),
    "edit a broken target": Edit(set_app("draft", image="app:2"), GITOPS, needs=("broken",)),
    "move a manifest": Edit(set_app("old", manifest="workload.yaml")),
    "move a directory": Edit(set_app("old", directory="apps/legacy/old")),
    "move a base": Edit(move_source("old", "common"), **KUSTOMIZE),
    "move a values file": Edit(move_source("old", "values-live.yaml"), GITOPS, **HELM),
    "rename a variant": Edit(move_source("old", "values-production.yaml"), ("standalone",), **HELM),
    "move the platform": Edit(set_project(platform_directory="platform/core"), **IN_PLATFORM),
    "delete a base": Edit(set_app("web", source=None), **KUSTOMIZE),
    "delete a values file": Edit(set_app("web", source=None), **HELM),
    "rename a values file": Edit(set_app("web", source="values-live.yaml"), GITOPS, **HELM),
    "mistype a values file": Edit(set_app("web", source_reference="typo.yaml"), GITOPS, **HELM),
    "delete a class and its user": Edit(
        combine(delete_object("PriorityClass"), set_app("web", exists=False))
    ),
    **list_reference_edits("PriorityClass", "a PriorityClass", **INCOMPLETE),
    **list_reference_edits("RuntimeClass", "a RuntimeClass", **INCOMPLETE),
    **list_reference_edits("ConfigMap", "a valuesFrom source", **REQUIRED_CONFIG_MAP, **HELM),
    **list_reference_edits(
        "ConfigMap", "a substituteFrom source", **REQUIRED_CONFIG_MAP, packagings=PACKAGINGS[:2]
    ),
    "delete an optional source": Edit(
        delete_object("Secret"), ("flux",), needs=("secret", "optional")
    ),
    "generate a Secret instead": Edit(
        combine(delete_object("Secret"), set_object("ExternalSecret", "settings")),
        ("flux",),
        needs=("secret",),
        avoids=("optional",),
    ),
    "remove the deployer of the platform": Edit(
        set_project(is_platform_deployed=False), GITOPS, **IN_PLATFORM
    ),
    UNDEPLOY_WEB: Edit(set_app("web", is_deployed=False), GITOPS),
    "tighten a LimitRange": Edit(set_object("LimitRange", "400Mi"), **IN_PLATFORM),
    "delete a LimitRange": Edit(delete_object("LimitRange"), **IN_PLATFORM),
    "tighten the context": Edit(set_object("LimitRange", "400Mi"), **EXPORTED),
    "relax the context": Edit(set_object("LimitRange", "4Gi"), **EXPORTED),
    "relax the context and use it": Edit(
        combine(set_object("LimitRange", "4Gi"), REJECT_WEB), **EXPORTED
    ),
    "move a class to the context": Edit(export_priority_class, needs=("context",), **IN_PLATFORM),
    "add a root for dev": Edit(ADD_ROOT, **GUESSED_ROOT),
    "add a root for dev and an error": Edit(combine(ADD_ROOT, REJECT_WEB), **GUESSED_ROOT),
    "name the cluster": Edit(NAME_CLUSTER, GITOPS, **INCOMPLETE),
    "name the cluster and add an error": Edit(
        combine(NAME_CLUSTER, REJECT_WEB), GITOPS, **INCOMPLETE
    ),
    "list one of two roots": Edit(NAME_CLUSTER, **GUESSED_ROOT),
    "raise a severity": Edit(set_config(rules={"severity": {"QOS301": "error"}}), **INCOMPLETE),
    "lower a severity": Edit(set_config(rules={"severity": {"QOS203": "warning"}})),
    "add an error and lower its severity": Edit(
        combine(REJECT_WEB, set_config(rules={"severity": {"QOS203": "warning"}}))
    ),
    "stop ignoring a rule": Edit(set_config(rules={}), needs=("ignored",)),
    "declare the cluster complete": Edit(set_config(is_complete=True), **INCOMPLETE),
}


def count_renderers(layout):
    """Flux builds every directory with Kustomize."""
    deployer, packaging = layout
    return (deployer == "flux") + (packaging != "plain")


def generate_change(name, round_number):
    """Return a description of the change, and the project before and after it."""
    edit, rng = EDITS[name], random.Random(f"{name} {round_number}")
    layouts = list(itertools.product(edit.deployers, edit.packagings))
    random.Random(name).shuffle(layouts)
    layouts.sort(key=lambda layout: (layout[0] != edit.first, count_renderers(layout)))
    deployer, packaging = layouts[round_number % len(layouts)]
    traits = set(edit.needs)
    if round_number:
        traits |= {trait for trait in RANDOM_TRAITS if rng.random() < 0.3} - set(edit.avoids)
    names = [name]
    # Whether a workload that nothing deploys still uses its classes is a matter of opinion.
    if round_number >= len(layouts) and name != UNDEPLOY_WEB:
        candidates = [
            other_name
            for other_name, other in EDITS.items()
            if other_name not in (name, UNDEPLOY_WEB)
            and deployer in other.deployers
            and packaging in other.packagings
            and traits.issuperset(other.needs)
            and traits.isdisjoint(other.avoids)
        ]
        names.insert(0, rng.choice(candidates))
    base = generate_project(deployer, packaging, traits)
    head = copy.deepcopy(base)
    for applied in names:
        EDITS[applied].apply(head)
    return f"{' + '.join(names)} in {deployer}/{packaging} with {sorted(traits)}", base, head


# The expected status.


class Revision(NamedTuple):
    """A project, its files, and the errors and pods of its full run."""

    project: Project
    files: dict[str, str]
    errors: list[dict]
    pods: list[dict]

    def count_errors(self):
        """Count by rule and object, which stay the same if a file moves."""
        return Counter(
            (error["rule"], label) for error in self.errors for label in error["objects"] or [""]
        )

    def list_rejected(self):
        """Count the rejected pods by name, which stays the same if a variant is renamed."""
        return Counter(pod["name"] for pod in self.pods if pod["status"] == "rejected")


def list_reasons_to_fail(base, head):
    reasons = [f"new error {key}" for key in head.count_errors() - base.count_errors()]

    # An edit of a line with an error writes text that occurs nowhere in the base. A move does not.
    old_lines = {line for text in base.files.values() for line in text.splitlines()}
    for error in head.errors:
        line = head.files[error["at"]["file"]].splitlines()[error["at"]["line"] - 1]
        if line not in old_lines:
            reasons.append(f"edited line with {error['rule']}")

    for name, app in head.project.apps.items():
        if not app.renders and app != base.project.apps[name]:
            reasons.append(f"edited input of {name}, which does not render")

    # These do not rely on the severity that the full run gives.
    was_failing = base.project.list_failing_targets()
    for name, file in head.project.list_failing_targets():
        if (name, file) not in was_failing:
            reasons.append(f"{name} lacks {file}")
        elif build_app_files(head.project.apps[name]) != build_app_files(base.project.apps[name]):
            reasons.append(f"edited input of {name}, which lacks {file}")
    if head.project.has_tool and not head.project.config.rules:
        reasons += (f"{pod} is rejected" for pod in head.list_rejected() - base.list_rejected())

    was_satisfied = base.project.resolve_references()
    for reference, is_satisfied in head.project.resolve_references().items():
        if was_satisfied.get(reference) and not is_satisfied:
            reasons.append(f"broken reference {reference}")
    return reasons


class Checkout:
    """A Git repository in the working directory, in which qoslint runs."""

    def __init__(self, root, cache, full_reports, capsys):
        self.root, self.cache, self.full_reports, self.capsys = root, cache, full_reports, capsys
        self.git("init", "--initial-branch=main")
        self.git("remote", "add", "origin", URL)

    def git(self, *arguments):
        identity = ("-c", "user.name=Test", "-c", "user.email=test@example.com")
        subprocess.run(["git", *identity, *arguments], check=True, capture_output=True)

    def commit(self):
        self.git("commit", "--message=A change.")

    def check(self, *arguments):
        """Return the exit status and the output."""
        status = run_command(["check", f"--cache-dir={self.cache}", *arguments])
        return status, self.capsys.readouterr()

    def stage(self, project):
        """Replace the files with those of `project`, stage them and check them in full."""
        files = build_files(project)
        self.git("rm", "-r", "--force", "--ignore-unmatch", ".")
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text, "utf-8")
        self.git("add", "--all")
        key = frozenset(files.items())
        if key not in self.full_reports:
            status, output = self.check("--no-cache", "--format=json")
            assert status in (0, 1), output.err
            self.full_reports[key] = json.loads(output.out)
        report = self.full_reports[key]
        errors = [finding for finding in report["findings"] if finding["severity"] == "error"]
        return Revision(project, files, errors, report["pods"])


@pytest.fixture(scope="module")
def full_reports():
    """Keep the reports of full runs by their files, because many cases start from the same base."""
    return {}


@pytest.fixture
def checkout(tmp_path, tmp_path_factory, full_reports, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    return Checkout(tmp_path, tmp_path_factory.getbasetemp() / "gate-cache", full_reports, capsys)


@pytest.mark.parametrize("name", EDITS)
@pytest.mark.parametrize("round_number", range(ROUNDS))
def test_change_fails_exactly_if_it_makes_things_worse(checkout, name, round_number):
    description, before, after = generate_change(name, round_number)
    base = checkout.stage(before)
    # Otherwise the generator is broken, and the case would show nothing.
    assert any(pod["name"] == "web" and pod["priority"] == 1000 for pod in base.pods), description
    assert any(pod["name"] == "old" and pod["status"] == "rejected" for pod in base.pods)
    checkout.commit()

    trusted_reasons = []
    if after.config != before.config:
        under_base_config = checkout.stage(replace(after, config=before.config))
        trusted_reasons = list_reasons_to_fail(base, under_base_config)
    head = checkout.stage(after)
    reasons = list_reasons_to_fail(base, head)

    runs = {"--staged": (checkout.check("--staged"), reasons)}
    checkout.commit()
    since = "--since=HEAD~1"
    runs["--since"] = (checkout.check(since), reasons)
    runs["--config-from"] = (
        checkout.check(since, "--config-from=HEAD~1"),
        reasons + trusted_reasons,
    )

    if not (after.is_platform_deployed and after.web.is_deployed):
        runs["--require-complete"] = (checkout.check(since, "--require-complete"), ["undeployed"])

    mismatches = [
        f"{option} exits with {status}; reasons to fail: {expected}\n{output.out}{output.err}"
        for option, ((status, output), expected) in runs.items()
        if status != (1 if expected else 0)
    ]
    if mismatches:
        pytest.fail("\n".join([description, *mismatches]), pytrace=False)
