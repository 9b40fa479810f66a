"""The inputs and helpers that the tests of this directory share."""

import json
import random
import re
import subprocess
import textwrap
from pathlib import Path

from tests.builders import build_container, build_object, build_workload
from tests.remote.download.conftest import certificate, home, server  # noqa: F401

URL = "https://git.example/deploy"
_TAG = re.compile(r'(app:v|newTag: v|"tag": "v)\d+')
FLUX_SOURCE = {"kind": "GitRepository", "name": "flux-system", "namespace": "flux-system"}


def dump_object(api_version, kind, name, namespace, **fields):
    return json.dumps(build_object(kind, name, namespace, api_version, **fields), indent=1) + "\n"


def size(memory):
    return {"resources": {"limits": {"cpu": "1", "memory": memory}}}


def json_deployment(name, memory="256Mi", namespace="shop"):
    workload = build_workload(
        name, build_container(image="app:1", **size(memory)), namespace=namespace
    )
    workload["spec"]["selector"]["matchLabels"]["team"] = "shop"
    workload["spec"]["template"]["metadata"]["labels"]["team"] = "shop"
    return json.dumps(workload, indent=1) + "\n"


def autoscaler(name):
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": name}
    spec = {"scaleTargetRef": target, "maxReplicas": 3}
    return dump_object("autoscaling/v2", "HorizontalPodAutoscaler", name, "shop", spec=spec)


def disruption_budget(name):
    spec = {"selector": {"matchLabels": {"team": "shop", "app": name}}, "maxUnavailable": 1}
    return dump_object("policy/v1", "PodDisruptionBudget", name, "shop", spec=spec)


def limit_range(maximum):
    spec = {"limits": [{"type": "Container", "max": {"memory": maximum}}]}
    return dump_object("v1", "LimitRange", "limits", "shop", spec=spec)


def application(name, path, **options):
    spec = {
        "source": {"repoURL": URL, "path": path, **options},
        "destination": {"name": "in-cluster", "namespace": "shop"},
    }
    return dump_object("argoproj.io/v1alpha1", "Application", name, "argocd", spec=spec)


def flux_kustomization(name, path, **fields):
    spec = {"path": path, "sourceRef": FLUX_SOURCE, **fields}
    return dump_object(
        "kustomize.toolkit.fluxcd.io/v1", "Kustomization", name, "flux-system", spec=spec
    )


def helm_release(name, memory="256Mi", **fields):
    chart = {"spec": {"chart": "charts/web", "sourceRef": FLUX_SOURCE}}
    spec = {"chart": chart, **({"values": size(memory)} if memory else {}), **fields}
    return dump_object("helm.toolkit.fluxcd.io/v2", "HelmRelease", name, "shop", spec=spec)


GIT_REPOSITORY = dump_object(
    "source.toolkit.fluxcd.io/v1", "GitRepository", "flux-system", "flux-system", spec={"url": URL}
)


def chart(directory):
    """Return a chart with one Deployment, which is named after the release."""
    template = json_deployment("{{ .Release.Name }}", "{{ .Values.resources.limits.memory }}")
    return {
        f"{directory}/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
        f"{directory}/values.yaml": "resources: {limits: {memory: 128Mi}}\n",
        f"{directory}/templates/deployment.yaml": template,
    }


APP_OF_APPS = {
    "charts/apps/Chart.yaml": "{apiVersion: v2, name: apps, version: 1.0.0}",
    "charts/apps/templates/applications.yaml": """\
{{- range $name, $values := .Values.apps }}
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: {{ $name }}, namespace: argocd}
spec:
  destination: {name: in-cluster, namespace: shop}
  source:
    repoURL: https://git.example/deploy
    path: charts/web
    helm: {valuesObject: {{ toJson $values }} }
{{- end }}
""",
}


def list_applications(memory_by_name):
    """Return the values of `APP_OF_APPS`."""
    lines = (
        f"  {name}:\n    resources:\n      limits:\n        memory: {memory}\n"
        for name, memory in memory_by_name.items()
    )
    return "apps:\n" + "".join(lines)


MEMORY = ("256Mi", "512Mi", "2Gi", "100m")


def format_values(memory):
    return f"resources:\n  limits:\n    memory: {memory}\n"


def format_config_map(name, namespace, data):
    return dump_object("v1", "ConfigMap", name, namespace, data=data)


def format_application_set(generator, path):
    spec = json.loads(application("", path))["spec"]
    template = {"metadata": {"name": "{{path.basename}}"}, "spec": spec}
    content = {"generators": [{"git": {"repoURL": URL, **generator}}], "template": template}
    name = next(iter(generator))
    return dump_object("argoproj.io/v1alpha1", "ApplicationSet", name, "argocd", spec=content)


def build_plain():
    variable = {
        "apps/prod/web.yaml": lambda memory: json_deployment("web", memory),
        "apps/dev/web.yaml": lambda memory: json_deployment("web", memory),
        "limits.yaml": limit_range,
    }
    absent = {
        "apps/prod/kustomization.yaml": lambda _: "resources: [web.yaml]\nnamePrefix: a-\n",
        "apps/prod/scaler.yaml": lambda _: autoscaler("web"),
        "apps/broken.yaml": lambda _: "kind: LimitRange\napiVersion: [\n",
        "deploy/values.yaml": format_values,
    }
    return {}, variable, absent


def build_helm():
    fixed = chart("web") | {"web/templates/extra.yaml": '{{ .Files.Get "files/a.yaml" }}'}
    variable = {"web/values-prod.yaml": format_values, "limits.yaml": limit_range}
    absent = {
        "web/files/a.yaml": lambda memory: json_deployment("extra", memory),
        "web/values-dev.yaml": format_values,
        "env/qa/values.yaml": format_values,
        "web/templates/limits.yaml": limit_range,
        "helmfile.yaml": lambda _: "releases: [{name: h, chart: ./web, values: [h.yaml]}]\n",
        "h.yaml": format_values,
    }
    return fixed, variable, absent


def build_kustomize():
    fixed = {
        "base/kustomization.yaml": "resources: [web.yaml]\n",
        "overlays/prod/kustomization.yaml": "resources: [../../base, late.yaml]\n",
    }
    variable = {
        "base/web.yaml": lambda memory: json_deployment("web", memory),
        "limits.yaml": limit_range,
    }
    absent = {
        "overlays/prod/late.yaml": lambda memory: json_deployment("late", memory),
        "overlays/dev/kustomization.yaml": lambda _: "resources: [../../base]\nnamespace: lab\n",
        "base/unlisted.yaml": lambda memory: json_deployment("unlisted", memory),
    }
    return fixed, variable, absent


def build_argocd():
    values_files = ["/values/*.yaml", "/settings/optional.yaml"]
    optional = {"valueFiles": values_files, "ignoreMissingValueFiles": True}
    fixed = chart("charts/web") | APP_OF_APPS
    fixed |= {
        "root.yaml": application("root", "argocd"),
        "argocd/apps.yaml": application("apps", "charts/apps"),
        "argocd/web.yaml": application("web", "charts/web", helm=optional),
        "argocd/teams.yaml": format_application_set(
            {"directories": [{"path": "teams/*"}]}, "{{path}}"
        ),
    }
    variable = {
        "charts/apps/values.yaml": lambda item: list_applications({"a": item, "b": "100m"}),
        "teams/platform/limits.yaml": limit_range,
    }
    absent = {
        "settings/optional.yaml": format_values,
        "values/more.yaml": format_values,
        "charts/web/.argocd-source-b.yaml": lambda memory: json.dumps(
            {"helm": {"valuesObject": size(memory)}}
        ),
        "teams/new/web.yaml": lambda memory: json_deployment("new", memory),
        "teams/platform/kustomization.yaml": lambda _: "resources: []\n",
        "argocd/direct.yaml": lambda memory: json_deployment("direct", memory),
    }
    return fixed, variable, absent


def build_flux():
    settings = {"substituteFrom": [{"kind": "ConfigMap", "name": "settings"}]}
    values_from = [{"kind": "ConfigMap", "name": "values", "optional": True}]
    fixed = chart("charts/web") | {
        "clusters/prod/source.yaml": GIT_REPOSITORY,
        "clusters/prod/apps.yaml": flux_kustomization("apps", "apps", postBuild=settings),
        "apps/from.yaml": helm_release("from", None, valuesFrom=values_from),
        "apps/web.yaml": json_deployment("web", "${MEMORY:=64Mi}"),
    }
    variable = {
        "apps/release.yaml": lambda memory: helm_release("inline", memory),
        "apps/limits.yaml": limit_range,
    }
    absent = {
        ".sourceignore": lambda _: "apps/limits.yaml\n",
        "clusters/prod/settings.yaml": lambda memory: format_config_map(
            "settings", "flux-system", {"MEMORY": memory}
        ),
        "apps/values.yaml": lambda memory: format_config_map(
            "values", "shop", {"values.yaml": format_values(memory)}
        ),
        "apps/kustomization.yaml": lambda _: "resources: [web.yaml, from.yaml]\n",
    }
    return fixed, variable, absent


def build_flux_data():
    """Builds generate the ConfigMaps of `valuesFrom` and `substituteFrom`."""

    def format_kustomization(resources, name, namespace, **source):
        options = {"disableNameSuffixHash": True}
        generator = {"name": name, "namespace": namespace, "options": options, **source}
        return json.dumps({"resources": resources, "configMapGenerator": [generator]})

    def format_overrides(memory):
        return format_config_map("overrides", "shop", {"values.yaml": format_values(memory)})

    settings = {"substituteFrom": [{"kind": "ConfigMap", "name": "settings"}]}
    values_from = [
        {"kind": "Secret", "name": "not-in-git"},
        {"kind": "ConfigMap", "name": "values"},
        {"kind": "ConfigMap", "name": "overrides", "optional": True},
    ]
    fixed = chart("charts/web") | {
        "clusters/prod/kustomization.yaml": format_kustomization(
            ["source.yaml", "apps.yaml", "more.yaml"], "settings", "flux-system", envs=["vars.env"]
        ),
        "clusters/prod/source.yaml": GIT_REPOSITORY,
        "clusters/prod/apps.yaml": flux_kustomization("apps", "apps", postBuild=settings),
        "clusters/prod/more.yaml": flux_kustomization("more", "more"),
        "apps/kustomization.yaml": format_kustomization(
            ["from.yaml", "inline.yaml"], "values", "shop", files=["values.yaml"]
        ),
        "apps/from.yaml": helm_release("from", None, valuesFrom=values_from),
        "apps/inline.yaml": helm_release("inline", "${MEMORY}"),
        "more/limits.yaml": limit_range("1Gi"),
    }
    variable = {
        "clusters/prod/vars.env": lambda memory: f"MEMORY={memory}\n",
        "apps/values.yaml": format_values,
    }
    return fixed, variable, {"more/overrides.yaml": format_overrides}


def build_flux_values(holder, values):
    """Return a Flux project with variables, whose release reads `values` from `app/sizes.yaml`."""
    kind = "Secret" if holder == "Secret" else "ConfigMap"
    variables = {"DOMAIN": "example.com", "LIMIT": "5MB", "SIZE": "100Mi"}
    kustomization = "namespace: shop\nresources: [r.yaml, sizes.yaml]\n"
    if holder == "generator":
        kustomization = (
            "namespace: shop\nresources: [r.yaml]\n"
            "configMapGenerator: [{name: sizes, files: [values.yaml=sizes.yaml]}]\n"
            "generatorOptions: {disableNameSuffixHash: true}\n"
        )
    else:
        field = "stringData" if kind == "Secret" else "data"
        header = f"apiVersion: v1\nkind: {kind}\nmetadata: {{name: sizes}}\n{field}:\n"
        values = f"{header}  values.yaml: |\n{textwrap.indent(values, '    ')}"
    reference = {"kind": kind, "name": "sizes"}
    return chart("charts/web") | {
        ".qoslint.yaml": f"remotes: {{'{URL}': .}}",
        "cluster/source.yaml": GIT_REPOSITORY,
        "cluster/app.yaml": flux_kustomization("app", "app", postBuild={"substitute": variables}),
        "app/kustomization.yaml": kustomization,
        "app/r.yaml": helm_release("web", None, valuesFrom=[reference]),
        "app/sizes.yaml": values,
    }


def format_limits(namespace):
    return lambda memory: limit_range(memory).replace("shop", namespace)


def build_computed():
    """No text states the kind of the Application `child`, or the namespace of any workload."""
    in_team = json_deployment("web", namespace="{{ include `web.namespace` . }}")
    child = application("child", "child").replace("Application", "{{ .Values.type }}")
    source = {"name": "web", "fieldPath": "metadata.labels.to"}
    target = {"select": {"name": "web"}, "fieldPaths": ["metadata.namespace"]}
    moved = json.loads(json_deployment("web"))
    moved["metadata"]["labels"] = {"to": "moved"}
    fixed = chart("web") | {
        "web/templates/deployment.yaml": in_team,
        "web/templates/_helpers.tpl": '{{ define "web.namespace" }}{{ .Chart.Name }}-a{{ end }}',
        "apps/Chart.yaml": "{apiVersion: v2, name: apps, version: 1.0.0}",
        "apps/values.yaml": "type: Application\n",
        "apps/templates/child.yaml": child,
        "overlay/web.yaml": json.dumps(moved),
        "overlay/kustomization.yaml": json.dumps(
            {"resources": ["web.yaml"], "replacements": [{"source": source, "targets": [target]}]}
        ),
        "policy/README.md": "",
        "root.yaml": application("root", "argocd"),
    }
    for name in ("web", "apps", "overlay", "policy"):
        fixed[f"argocd/{name}.yaml"] = application(name, name)
    variable = {"child/web.yaml": lambda memory: json_deployment("child", memory, "lab")}
    absent = {f"policy/{name}.yaml": format_limits(name) for name in ("web-a", "moved", "lab")}
    return fixed, variable, absent


def build_odd_files():
    """The inputs have unusual suffixes, or are behind links."""
    files = {"valueFiles": ["/envs/values.yaml.prod"], "ignoreMissingValueFiles": True}
    teams = {"directories": [{"path": "teams/*"}]}
    fixed = chart("web") | {
        "root.yaml": application("root", "argocd"),
        "argocd/web.yaml": application("web", "web", helm=files),
        "argocd/teams.yaml": format_application_set(teams, "{{path}}/deploy"),
        "teams/a/deploy/web.yaml": Path("../../../docs/web.md"),
        "teams/a/deploy/late.yaml": Path("../../../docs/late.md"),
        "teams/a/deploy/limits.yaml": limit_range("1Gi"),
    }
    variable = {"docs/web.md": lambda memory: json_deployment("linked", memory)}
    absent = {
        "envs/values.yaml.prod": format_values,
        "docs/late.md": lambda memory: json_deployment("late", memory),
        "teams/new/README.md": str,
    }
    return fixed, variable, absent


INSTANCE_CHART = {
    "instance/Chart.yaml": "{apiVersion: v2, name: instance, version: 1.0.0}",
    "instance/templates/instance.yaml": dump_object(
        "fluxcd.controlplane.io/v1",
        "FluxInstance",
        "flux",
        "flux-system",
        spec={"sync": {"kind": "GitRepository", "url": "{{ .Values.url }}", "path": "cluster"}},
    ),
}
"""It renders the Git source and the Kustomization through which it is deployed itself."""


def build_own_source(url="https://charts.example", config=None):
    def release(name, values):
        source = {"kind": "HelmRepository", "name": "charts"}
        chart = {"spec": {"chart": name, "version": "1.0.0", "sourceRef": source}}
        return helm_release(name, None, chart=chart, values=values)

    if config is None:
        remotes = {f"{url}/{name}": name for name in ("instance", "web")}
        fixed = INSTANCE_CHART | chart("web")
        config = {"remotes": remotes}
    else:
        fixed = {}
    fixed |= {
        ".qoslint.yaml": json.dumps(config),
        "cluster/apps.yaml": flux_kustomization("apps", "apps"),
        "apps/charts.yaml": dump_object(
            "source.toolkit.fluxcd.io/v1", "HelmRepository", "charts", "shop", spec={"url": url}
        ),
    }
    variable = {
        "apps/web.yaml": lambda memory: release("web", size(memory)),
        "apps/instance.yaml": lambda memory: release("instance", {"url": URL, "a": memory}),
    }
    return fixed, variable, {"apps/limits.yaml": limit_range}


def build_own_deployer():
    """A chart renders the Application that deploys it."""
    own = application("apps", "charts/apps")
    fixed = chart("charts/web") | APP_OF_APPS
    fixed |= {"root.yaml": own, "charts/apps/templates/own.yaml": own}
    variable = {"charts/apps/values.yaml": lambda item: list_applications({"a": item})}
    return fixed, variable, {"charts/apps/templates/limits.yaml": limit_range}


PROJECTS = [build_plain, build_helm, build_kustomize, build_argocd, build_flux, build_flux_data]
UNUSUAL_PROJECTS = [build_computed, build_odd_files, build_own_source, build_own_deployer]


class History:
    """A repository that is changed at random, and one cache for all of its states."""

    def __init__(self, repository, build, seed):
        self.repository, self.rng = repository, random.Random(seed)
        fixed, self.variable, self.absent = build()
        self.formats = self.variable | self.absent
        links = {file: fixed.pop(file) for file in [*fixed] if isinstance(fixed[file], Path)}
        repository.write(fixed | {file: write("512Mi") for file, write in self.variable.items()})
        for file, destination in links.items():
            (repository.root / file).symlink_to(destination)
        repository.commit()
        self.git("remote", "add", "origin", URL)
        self.git("branch", "other")

    def git(self, *arguments):
        subprocess.run(
            ["git", *arguments], cwd=self.repository.root, check=True, capture_output=True
        )

    def write(self, file):
        text = "\n" * self.rng.randrange(2) + self.formats[file](self.rng.choice(MEMORY))
        path = self.repository.root / file
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def choose_file(self):
        files = [item for item in self.formats if Path(item).exists()]
        if not files:
            self.edit()
        return self.rng.choice(files) if files else self.choose_file()

    def edit(self):
        self.write(self.rng.choice(list(self.variable)))

    def update_image(self):
        """Commit what is staged, and then set a new tag in one file."""
        self.repository.write({"README.md": str(self.rng.random())}).commit()
        files = [path for path in sorted(Path().glob("*/*.yaml")) if _TAG.search(path.read_text())]
        if files:
            path = self.rng.choice(files)
            path.write_text(_TAG.sub(rf"\g<1>{self.rng.randrange(2, 10**6)}", path.read_text()))

    def delete(self):
        Path(self.choose_file()).unlink()

    def rename(self):
        file = self.choose_file()
        Path(file).rename(file.replace(".", "-old.", 1))

    def switch_branch(self):
        self.repository.write({"README.md": str(self.rng.random())}).commit()
        self.git("checkout", "other")
        self.git("branch", "--force", "previous", "@{-1}")
        self.git("checkout", "--detach")
        self.git("branch", "--force", "other", "previous")
        self.edit()

    def iter_steps(self, others=None):
        """Add each absent file, and make `others` or each kind of change. Yield their names."""
        steps = [(f"add {file}", lambda file=file: self.write(file)) for file in self.absent]
        others = others or (self.edit, self.edit, self.delete, self.rename, self.switch_branch)
        steps += ((step.__name__, step) for step in others)
        self.rng.shuffle(steps)
        for name, step in steps:
            step()
            self.git("add", "--all")
            yield name
            if self.rng.random() < 0.7:
                self.repository.write({"README.md": name}).commit()


def tagged_deployment(name, image="app:1", memory="256Mi", **spec):
    """Return a Deployment in block style, in which the image is the container's first key."""
    fields = "".join(f"      {key}: {json.dumps(value)}\n" for key, value in spec.items())
    return f"""\
apiVersion: apps/v1
kind: Deployment
metadata: {{name: {name}, namespace: shop}}
spec:
  selector: {{matchLabels: {{app: {name}}}}}
  template:
    metadata:
      labels:
        app: {name}
    spec:
{fields}      containers:
      - image: {image}
        name: app
        resources:
          requests:
            memory: {memory}
          limits:
            memory: 3Gi
"""


def format_snapshot(usage, *objects, **fields):
    """Return a snapshot. `usage` has the memory of each Deployment in shop."""
    measured = {
        f"shop/Deployment/{name}/app": {"memory": memory, "cpu": "1m", "days": 14}
        for name, memory in usage.items()
    }
    header = {"snapshotVersion": 1, "date": "2026-01-01", "kubernetes": "1.34", "window": "14d"}
    return json.dumps({**header, "usage": measured, "objects": list(objects), **fields}, indent=1)


NODE = {"name": "small", "capacity": {"cpu": 4, "memory": "2Gi"}, "count": 2}
OUTLIVES = {"pods": {"name": "plain"}, "outlives": {"namespace": "shop"}}
DESCRIPTIONS = {
    "nodes": {".qoslint.yaml": json.dumps({"nodes": [NODE]})},
    "complete": {".qoslint.yaml": json.dumps({"clusters": [{"name": "prod", "complete": True}]})},
    "snapshot": {"qoslint-snapshot.yaml": format_snapshot({"plain": "4Gi", "built": "1Gi"})},
    "expectations": {".qoslint.yaml": json.dumps({"nodes": [NODE], "expect": [OUTLIVES]})},
}
"""The ways to describe a cluster, each of which makes a rule or a verdict read all of it."""


def build_tagged(description):
    """Return a Flux project in which each kind of target has an image and an amount to edit."""
    template = tagged_deployment(
        "chart", "app:{{ .Values.tag }}", "{{ .Values.resources.limits.memory }}"
    )
    version = "      labels:\n        app.kubernetes.io/version: {{ .Values.tag | quote }}\n"
    daemon = tagged_deployment("agent", memory="900Mi").replace("Deployment", "DaemonSet")
    fixed = chart("charts/web") | DESCRIPTIONS[description]
    fixed |= {
        "charts/web/templates/deployment.yaml": template.replace("      labels:\n", version),
        "clusters/prod/source.yaml": GIT_REPOSITORY,
        "built/kustomization.yaml": "resources: [web.yaml]\nimages:\n- name: app\n  newTag: v1\n",
        "other/web.yaml": tagged_deployment("other", priorityClassName="system-node-critical"),
    }
    for name in ("plain", "built", "release", "other"):
        fixed[f"clusters/prod/{name}.yaml"] = flux_kustomization(name, name)
    variable = {
        "plain/web.yaml": lambda memory: tagged_deployment("plain", "app:v1", memory),
        "built/web.yaml": lambda memory: tagged_deployment("built", "app", memory),
        "release/web.yaml": lambda memory: helm_release(
            "chart", None, values={"tag": "v1", **size(memory)}
        ),
    }
    absent = {
        "other/agent.yaml": lambda _: daemon,
        "other/limits.yaml": limit_range,
        "clusters/prod/broken.yaml": lambda _: flux_kustomization("broken", "missing"),
    }
    return fixed, variable, absent
