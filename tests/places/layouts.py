"""The places in which a team can write the `resources` of a container.

A place is a small repository. One of its files has a line with only `HERE`, at which the tests put
a block that sizes the Deployment shop/web. The Deployment shop/worker has its own, fixed size.
"""

import textwrap

GIT_URL = "https://git.example/fleet.git"
CHART_URL = "https://charts.example"


def nest(key, text):
    """Return a line, with a text indented below it."""
    return f"{key}\n{textwrap.indent(text, '  ')}"


def item(text):
    return "- " + textwrap.indent(text, "  ").lstrip()


def format_object(api_version, kind, body, name="web", namespace="shop"):
    metadata = f"{{name: {name}, namespace: {namespace}}}"
    return f"---\napiVersion: {api_version}\nkind: {kind}\nmetadata: {metadata}\n{body}"


def format_deployment(name, fields=""):
    container = item(f"name: {name}\nimage: {name}:1\n{fields}")
    labels = f"{{app: {name}}}"
    pod = f"metadata:\n  labels: {labels}\n" + nest("spec:", nest("containers:", container))
    spec = f"selector:\n  matchLabels: {labels}\n" + nest("template:", pod)
    return format_object("apps/v1", "Deployment", nest("spec:", spec), name)


VALUES = "team: shop\nHERE\n"
WORKER_SIZE = "resources: {requests: {memory: 48Mi}, limits: {memory: 96Mi}}\n"
WORKER = format_deployment("worker", WORKER_SIZE)
SIZED = format_deployment("web", "HERE\n")
FROM_VALUES = "resources:\n  {{- toYaml .Values.resources | nindent 12 }}\n"


def build_chart(directory, defaults="resources: {}\n", fields=FROM_VALUES):
    return {
        f"{directory}/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
        f"{directory}/values.yaml": defaults,
        f"{directory}/templates/web.yaml": format_deployment("web", fields),
        f"{directory}/templates/worker.yaml": WORKER,
    }


def format_chart_entry(release):
    fields = f"release: {release}, namespace: shop, values: [/sizes/{release}.yaml]"
    return item(f"path: chart\nenvironments:\n  prod: {{{fields}}}\n")


# Kustomize

BASE = {
    "base/kustomization.yaml": "resources: [web.yaml, worker.yaml]\n",
    "base/web.yaml": format_deployment("web"),
    "base/worker.yaml": WORKER,
}
OVERLAY = "overlays/prod/kustomization.yaml"
MERGE_PATCH = SIZED.removeprefix("---\n")
JSON_PATCH = item(
    "op: replace\npath: /spec/template/spec/containers/0\n"
    + nest("value:", "name: web\nimage: web:1\nHERE\n")
)
TWO_PATCHES = format_object("apps/v1", "Deployment", "spec: {replicas: 1}\n", "worker") + SIZED
INFLATED = f"name: web\nrepo: {CHART_URL}\nversion: 1.0.0\nreleaseName: web\n"


def format_patches(patch, kind="Deployment"):
    target = f"target: {{kind: {kind}, name: web}}\n" if kind else ""
    return nest("patches:", item(target + nest("patch: |", patch)))


def build_overlay(fields, **files):
    own = {f"overlays/prod/{name}.yaml": text for name, text in files.items()}
    return {**BASE, OVERLAY: f"resources: [../../base]\n{fields}", **own}


def build_inflation(fields, **files):
    own = {f"overlays/prod/{name}.yaml": text for name, text in files.items()}
    return {OVERLAY: nest("helmCharts:", item(INFLATED + fields)), **own}


# Argo CD

REMOTE_SOURCE = f"repoURL: {CHART_URL}\nchart: web\ntargetRevision: 1.0.0\n"
VALUES_STRING = nest("helm:", nest("values: |", VALUES))
VALUES_OBJECT = nest("helm:", nest("valuesObject:", VALUES))
ARGO_PATCHES = nest("kustomize:", format_patches(MERGE_PATCH))


def format_git_source(path):
    return f"repoURL: {GIT_URL}\ntargetRevision: HEAD\npath: {path}\n"


def format_application_spec(source):
    destination = "destination: {name: in-cluster, namespace: shop}\n"
    return nest("spec:", f"project: default\n{destination}" + nest("source:", source))


def format_argo_object(kind, body, name="web"):
    return format_object("argoproj.io/v1alpha1", kind, body, name, "argocd")


def format_application(source, name="web"):
    return format_argo_object("Application", format_application_spec(source), name)


def format_set(source, fields="", element=""):
    template = "metadata: {name: '{{ .app }}'}\n" + format_application_spec(source)
    elements = nest("elements:", item(f"app: web\n{element}"))
    generators = nest("generators:", item(nest("list:", elements)))
    spec = f"goTemplate: true\n{generators}{nest('template:', template)}{fields}"
    return format_argo_object("ApplicationSet", nest("spec:", spec))


ROOT = {"bootstrap/root.yaml": format_application(format_git_source("apps"), "root")}
ROOT_CHART = {**ROOT, "apps/Chart.yaml": "apiVersion: v2\nname: apps\nversion: 1.0.0\n"}
ARGO_OVERLAY = {"argocd/web.yaml": format_application(format_git_source("overlays/prod"))}
WITH_STRING = format_application(REMOTE_SOURCE + VALUES_STRING)
WITH_PATCH = format_application(format_git_source("base") + ARGO_PATCHES)
SET_WITH_STRING = format_set(REMOTE_SOURCE + VALUES_STRING.replace("shop", "{{ .app }}"))
STRING_PATCH = nest("spec:", nest("source:", VALUES_STRING))


# Flux

REPOSITORY = format_object(
    "source.toolkit.fluxcd.io/v1", "HelmRepository", f"spec: {{url: '{CHART_URL}'}}\n"
)
CHART_REFERENCE = (
    "chart:\n  spec: {chart: web, version: 1.0.0, sourceRef: {kind: HelmRepository, name: web}}\n"
)
FROM_CONFIG_MAP = "valuesFrom: [{kind: ConfigMap, name: web}]\n"
FROM_SECRET = "valuesFrom: [{kind: Secret, name: web}]\n"
GENERATOR = """\
namespace: shop
resources: [web.yaml]
generatorOptions: {disableNameSuffixHash: true}
%sGenerator: [{name: web, files: [values.yaml]}]
"""


def format_release(fields):
    return format_object("helm.toolkit.fluxcd.io/v2", "HelmRelease", nest("spec:", fields))


def build_flux(path, fields=""):
    def format_kustomization(name, spec):
        spec = f"sourceRef: {{kind: GitRepository, name: flux-system}}\n{spec}"
        api_version = "kustomize.toolkit.fluxcd.io/v1"
        return format_object(api_version, "Kustomization", nest("spec:", spec), name, "flux-system")

    source = format_object(
        "source.toolkit.fluxcd.io/v1",
        "GitRepository",
        f"spec: {{url: '{GIT_URL}'}}\n",
        "flux-system",
        "flux-system",
    )
    bootstrap = format_kustomization("flux-system", "path: ./clusters/prod\n")
    return {
        "clusters/prod/flux-system/gotk-sync.yaml": source + bootstrap,
        "clusters/prod/apps.yaml": format_kustomization("apps", f"path: ./{path}\n{fields}"),
    }


def build_release(fields="", **files):
    own = {f"apps/{name}.yaml": text for name, text in files.items()}
    release = REPOSITORY + format_release(CHART_REFERENCE + fields)
    return {**build_flux("apps"), "apps/web.yaml": release, **own}


def format_post_renderer(patch):
    return nest("postRenderers:", item(nest("kustomize:", format_patches(patch))))


RELEASE = format_release(CHART_REFERENCE + nest("values:", VALUES))
RELEASE_PATCH = format_patches(format_release(nest("values:", VALUES)), "HelmRelease")


# Other tools

HELMFILE = f"repositories: [{{name: charts, url: '{CHART_URL}'}}]\nreleases:\n"
HELMFILE_RELEASE = "name: web\nnamespace: shop\nchart: charts/web\nversion: 1.0.0\n"
NAMED_CHART = f"repo: {CHART_URL}\nchart: web\nversion: 1.0.0\n"
UMBRELLA = """\
apiVersion: v2
name: shop
version: 1.0.0
dependencies: [{name: web, version: 1.0.0, repository: '%s'}]
"""

PLACES = {
    "manifest": {"apps/web.yaml": SIZED, "apps/worker.yaml": WORKER},
    "manifest, Argo CD": {**ROOT, "apps/web.yaml": SIZED, "apps/worker.yaml": WORKER},
    "base, Flux": {**build_overlay(""), "base/web.yaml": SIZED, **build_flux("overlays/prod")},
    "patch file": build_overlay("patches: [{path: size.yaml}]\n", size=MERGE_PATCH),
    "inline patch": build_overlay(format_patches(MERGE_PATCH)),
    "inline patch of two objects": build_overlay(format_patches(TWO_PATCHES, kind="")),
    "inline JSON patch, Argo CD": {**build_overlay(format_patches(JSON_PATCH)), **ARGO_OVERLAY},
    "patchesStrategicMerge": build_overlay(
        nest("patchesStrategicMerge:", nest("- |", MERGE_PATCH))
    ),
    "transformer": build_overlay(
        "transformers: [size.yaml]\n",
        size="apiVersion: builtin\nkind: PatchTransformer\nmetadata: {name: size}\n"
        + nest("target: {name: web}\npatch: |", MERGE_PATCH),
    ),
    "valuesInline, Argo CD": {**build_inflation(nest("valuesInline:", VALUES)), **ARGO_OVERLAY},
    "valuesFile": build_inflation("valuesFile: values.yaml\n", values=VALUES),
    "chart defaults": build_chart("charts/web", VALUES),
    "chart template": build_chart("charts/web", "", "HERE\n"),
    "environment values": {
        **build_chart("charts/web", "resources: {requests: {memory: 32Mi}}\n"),
        "charts/web/values-prod.yaml": VALUES,
    },
    "two configured releases": {
        ".qoslint.yaml": "charts:\n" + "".join(map(format_chart_entry, ("web", "worker"))),
        "chart/Chart.yaml": "apiVersion: v2\nname: service\nversion: 1.0.0\n",
        "chart/values.yaml": "resources: {}\n",
        "chart/templates/app.yaml": format_deployment("{{ .Release.Name }}", FROM_VALUES),
        "sizes/web.yaml": VALUES,
        "sizes/worker.yaml": WORKER_SIZE,
    },
    "environment values, required tag": {
        **build_chart("charts/web"),
        "charts/web/templates/web.yaml": format_deployment("web", FROM_VALUES).replace(
            "web:1", 'web:{{ required "Pass the tag" .Values.tag }}'
        ),
        "charts/web/values-prod.yaml": VALUES,
    },
    "umbrella of a local chart": {
        **build_chart("shop/charts/web"),
        "shop/Chart.yaml": UMBRELLA % "",
        "shop/values.yaml": nest("web:", VALUES),
    },
    "umbrella of a remote chart": {
        "shop/Chart.yaml": UMBRELLA % CHART_URL,
        "shop/values.yaml": nest("web:", VALUES),
    },
    "values string": {"apps/web.yaml": WITH_STRING},
    "values string, root directory": {**ROOT, "apps/web.yaml": WITH_STRING},
    "values string, root kustomization": {
        **ROOT,
        "apps/kustomization.yaml": "resources: [web.yaml]\n",
        "apps/web.yaml": WITH_STRING,
    },
    "values string, root chart": {**ROOT_CHART, "apps/templates/web.yaml": WITH_STRING},
    "values string in an inline patch": {
        **ROOT,
        "common/kustomization.yaml": "resources: [web.yaml]\n",
        "common/web.yaml": format_application(REMOTE_SOURCE),
        "apps/kustomization.yaml": "resources: [../common]\n"
        + format_patches(format_argo_object("Application", STRING_PATCH), "Application"),
    },
    "values string, ApplicationSet": {"apps/web.yaml": SET_WITH_STRING},
    "values string, ApplicationSet in a root directory": {**ROOT, "apps/web.yaml": SET_WITH_STRING},
    "valuesObject, ApplicationSet": {"apps/web.yaml": format_set(REMOTE_SOURCE + VALUES_OBJECT)},
    "templatePatch": {
        "apps/web.yaml": format_set(
            REMOTE_SOURCE, nest("templatePatch: |", nest("spec:", nest("source:", VALUES_OBJECT)))
        )
    },
    "element of a generator": {
        "apps/web.yaml": format_set(
            REMOTE_SOURCE + "helm: {values: '{{ toYaml .helm }}'}\n", element=nest("helm:", VALUES)
        )
    },
    "override file": {
        **build_chart("charts/web"),
        "apps/web.yaml": format_application(format_git_source("charts/web")),
        "charts/web/.argocd-source-web.yaml": VALUES_STRING,
    },
    "values of the root chart": {
        **ROOT_CHART,
        "apps/templates/web.yaml": format_application(
            REMOTE_SOURCE + "helm:\n  valuesObject:\n    {{- toYaml .Values.web | nindent 8 }}\n"
        ),
        "apps/values.yaml": nest("web:", VALUES),
    },
    "valueFiles": {
        **build_chart("charts/web"),
        "apps/web.yaml": format_application(
            format_git_source("charts/web") + "helm: {valueFiles: [../../values/web.yaml]}\n"
        ),
        "values/web.yaml": VALUES,
    },
    "patch of an Application": {**BASE, **ROOT, "apps/web.yaml": WITH_PATCH},
    "patch of an Application, root chart": {
        **BASE,
        **ROOT_CHART,
        "apps/templates/web.yaml": WITH_PATCH.replace("default", '{{ "default" }}'),
    },
    "patch of an ApplicationSet": {
        **BASE,
        "apps/web.yaml": format_set(
            format_git_source("base") + ARGO_PATCHES.replace("web:1", "{{ .app }}:1")
        ),
    },
    "patch of a Flux Kustomization": {**BASE, **build_flux("base", format_patches(MERGE_PATCH))},
    "JSON patch of a Flux Kustomization": {
        **BASE,
        **build_flux("base", format_patches(JSON_PATCH)),
    },
    "HelmRelease": build_release(nest("values:", VALUES)),
    "HelmRelease in a patch of Flux": {**build_release(), **build_flux("apps", RELEASE_PATCH)},
    "ResourceSet": {
        **build_flux("apps"),
        "apps/web.yaml": REPOSITORY
        + format_object(
            "fluxcd.controlplane.io/v1",
            "ResourceSet",
            nest("spec:", nest("resources:", item(RELEASE.removeprefix("---\n")))),
        ),
    },
    "post renderer": build_release(format_post_renderer(MERGE_PATCH)),
    "post renderer with a JSON patch": build_release(format_post_renderer(JSON_PATCH)),
    "ConfigMap": build_release(
        FROM_CONFIG_MAP,
        values=format_object("v1", "ConfigMap", nest("data:", nest("values.yaml: |", VALUES))),
    ),
    "Secret": build_release(
        FROM_SECRET,
        values=format_object("v1", "Secret", nest("stringData:", nest("values.yaml: |", VALUES))),
    ),
    "configMapGenerator": build_release(
        FROM_CONFIG_MAP, kustomization=GENERATOR % "configMap", values=VALUES
    ),
    "secretGenerator": build_release(
        FROM_SECRET, kustomization=GENERATOR % "secret", values=VALUES
    ),
    "helmfile": {
        "helmfile.yaml": HELMFILE + item(HELMFILE_RELEASE + nest("values:", item(VALUES)))
    },
    "Fleet": {
        "web/fleet.yaml": "defaultNamespace: shop\n"
        + nest("helm:", f"{NAMED_CHART}releaseName: web\n" + nest("values:", VALUES))
    },
    "k3s": {
        "web.yaml": format_object(
            "helm.cattle.io/v1",
            "HelmChart",
            nest(
                "spec:", f"{NAMED_CHART}targetNamespace: shop\n" + nest("valuesContent: |-", VALUES)
            ),
        )
    },
}
