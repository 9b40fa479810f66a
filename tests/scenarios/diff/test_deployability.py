"""A target that its deployer cannot render is an error, and one that only qoslint cannot is not."""

import json
import os
import re
import subprocess
from pathlib import Path

import pytest

URL = "https://git.example/deploy"
POD = """\
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: shop}
spec:
  priorityClassName: %s
  containers: [{name: app, image: app, resources: {limits: {cpu: 1, memory: "%s"}}}]
"""
PLAIN_POD = POD % ("system-cluster-critical", "1Gi")
CHART = {
    "chart/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "chart/values-dev.yaml": "a: 1",
    "chart/templates/pod.yaml": PLAIN_POD,
}
DESTINATION = "destination: {name: prod, namespace: shop}"
REMOTE_CHART = "repoURL: https://charts.example, chart: db, targetRevision: 1.0.0"
slow = pytest.mark.slow


def application(*sources, name="web"):
    items = "".join(f"    - {{{source}}}\n" for source in sources)
    header = f"apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {{name: {name}}}\n"
    return f"{header}spec:\n  {DESTINATION}\n  sources:\n{items}"


def local(file, helm="", source=""):
    return f"repoURL: {URL}, path: chart, helm: {{valueFiles: ['{file}'], {helm}}}, {source}"


def application_set(generator, file="values-{{.env}}.yaml", go="true", strict=True):
    return f"""\
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {{name: web}}
spec:
  goTemplate: {go}
  goTemplateOptions: [{"missingkey=error" if strict else ""}]
  generators: [{generator}]
  template:
    metadata: {{name: web}}
    spec: {{{DESTINATION}, source: {{{local(file)}}}}}
"""


def flux(kind, spec, branch="main"):
    group = "helm" if kind == "HelmRelease" else "kustomize"
    return f"""\
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {{name: deploy, namespace: flux-system}}
spec: {{url: "{URL}", ref: {{branch: {branch}}}}}
---
apiVersion: {group}.toolkit.fluxcd.io/v1
kind: {kind}
metadata: {{name: web, namespace: flux-system}}
spec: {{{spec}}}
"""


def release(options, spec="", branch="main"):
    chart = f"{{chart: chart, sourceRef: {{kind: GitRepository, name: deploy}}, {options}}}"
    return flux("HelmRelease", f"chart: {{spec: {chart}}}, {spec}", branch)


def kustomization(spec):
    return flux(
        "Kustomization", f"path: app, sourceRef: {{kind: GitRepository, name: deploy}}, {spec}"
    )


def helmfile(field, settings=""):
    return f"releases:\n- name: web\n  chart: ./chart\n  {field}\n{settings}"


@pytest.fixture
def check(history):
    """Return a function that stages files, and gives the rule and line of each error."""
    history.git("remote", "add", "origin", URL)

    def run(files, *arguments):
        history.repository.write(files)
        history.git("add", "--all")
        result = history.run("check", "--format=json", *arguments)
        findings = json.loads(result.stdout)["findings"]
        return [
            f"{item['rule']} {item['at']['file']}:{item['at']['line']}"
            for item in findings
            if item["severity"] == "error"
        ]

    return run


MISSING = "valuesFiles: [chart/no.yaml]"
VALUES_REF = f"repoURL: {URL}, ref: values"
LIST = "list: {elements: [{name: dev}]}"
RESOURCE_SET = """\
apiVersion: fluxcd.controlplane.io/v1
kind: ResourceSet
metadata: {name: web}
spec: {inputs: [{a: b}], resourcesTemplate: "<< inputs.name >>"}
"""
BROKEN_HELMFILES = {
    "helmfile values": (helmfile("values: [no.yaml]"), 4),
    "helmfile glob": (helmfile("values: ['chart/*.yaml']"), 4),
    "helmfile file parameter": (helmfile("set: [{name: a, file: no.txt}]"), 4),
    "helmfile chart": ("releases:\n- name: web\n  chart: ./no\n", 3),
    "helmfile syntax": (helmfile(" values: []"), 4),
    "helmfile list": ("releases: {name: web, chart: ./chart}\n", 1),
}
CERTAIN = {
    "values file": (application(local("no.yaml")), 7),
    "values glob": (application(local("no-*.yaml")), 7),
    "outside": (application(local("../../no.yaml")), 7),
    "remote chart": (
        application(f"{REMOTE_CHART}, helm: {{valueFiles: [$values/no.yaml]}}", VALUES_REF),
        7,
    ),
    "unknown ref": (
        application(f"{REMOTE_CHART}, helm: {{valueFiles: [$value/a.yaml]}}", VALUES_REF),
        7,
    ),
    "not a chart": (application(local("a.yaml").replace("chart", "chart/templates")), 7),
    "two tools": (application(local("values-dev.yaml", source="kustomize: {namePrefix: a}")), 7),
    "not a list": (application(f"{REMOTE_CHART}, helm: {{valueFiles: a.yaml}}"), 7),
    "not a mapping": (application(f"{REMOTE_CHART}, helm: [a]"), 7),
    "generated file": (application_set("list: {elements: [{env: qa}]}"), 10),
    "leftover tag": (application_set(LIST, "values-{{env}}.yaml", go="false"), 10),
    "number": (application_set("list: {elements: [{env: 1}]}", go="false"), 7),
    "no value": (application_set(LIST, strict=False), 10),
    "missing key": (application_set(LIST), 7),
    "syntax despite placeholders": (application_set("clusters: {}", "{{ if }}"), 7),
    "file despite placeholders": (application_set("clusters: {}", "no.yaml"), 10),
    "ResourceSet": (RESOURCE_SET, 4),
    "valuesFiles": (release(MISSING), 9),
    "variable name": (
        kustomization("postBuild: {substitute: {a-b: c}}").replace("app,", "chart,"),
        9,
    ),
}


@slow
@pytest.mark.parametrize(
    ("file", "text", "line"),
    [
        *(pytest.param("deploy.yaml", *item, id=name) for name, item in CERTAIN.items()),
        *(pytest.param("helmfile.yaml", *item, id=name) for name, item in BROKEN_HELMFILES.items()),
        pytest.param(
            "fleet.yaml", "helm:\n  chart: chart\n  valuesFiles: [no.yaml]", 3, id="Fleet"
        ),
        pytest.param("fleet.yaml", "helm:\n  chart: chart\n   a: b", 3, id="Fleet syntax"),
    ],
)
def test_certain_failure_is_one_error_at_its_line(check, history, file, text, line):
    history.commit(CHART)
    expected = [f"QOS901 {file}:{line}"]
    assert check({file: text}) == expected
    assert check({}, "--staged") == expected


UNCERTAIN = {
    "ignored by Argo CD": {
        "a.yaml": application(local("no.yaml", "ignoreMissingValueFiles: true"))
    },
    "ignored by Git": {"a.yaml": application(local("gen/no.yaml")), "chart/.gitignore": "/gen/"},
    "revision": {"a.yaml": application(local("no.yaml", source="targetRevision: v1"))},
    "revision of the values": {
        "a.yaml": application(local("$values/no.yaml"), f"{VALUES_REF}, targetRevision: v1")
    },
    "revision of the parent": {
        "root.yaml": application(f"repoURL: {URL}, path: apps, targetRevision: v1", name="root"),
        "apps/a.yaml": application(local("no.yaml")),
    },
    "revision of the generator": {
        "a.yaml": application_set(
            f"git: {{repoURL: {URL}, revision: v1, directories: [path: chart]}}"
        )
    },
    "variable": {"a.yaml": application(local("values-${ENV}.yaml"))},
    "example": {
        "a.yaml": application(local("values-dev.yaml")),
        "examples/a.yaml": application(local("no.yaml"), name="example"),
    },
    "assumed cluster": {"a.yaml": application_set("clusters: {}")},
    "file of an assumed cluster": {"a.yaml": application_set("clusters: {}", "{{.name}}.yaml")},
    "pull request": {"a.yaml": application_set("pullRequest: {github: {}}")},
    "external generator": {"a.yaml": application_set("scmProvider: {}")},
    "emulated function": {"a.yaml": application_set(LIST, "{{ slugify (add 1 1) .name }}")},
    "ignored by Flux": {"a.yaml": release(f"{MISSING}, ignoreMissingValuesFiles: true")},
    "suspended": {"a.yaml": release(MISSING, "suspend: true")},
    "branch": {"a.yaml": release(MISSING, branch="next")},
    "handler": {"helmfile.yaml": helmfile("values: [no.yaml]", "missingFileHandler: Warn")},
    "hook": {"helmfile.yaml": helmfile("values: [no.yaml]\n  hooks: [{command: make}]")},
    "URL": {"helmfile.yaml": helmfile("values: ['git::https://git.example/a@v.yaml']")},
    "template": {"helmfile.yaml": helmfile("{{ if .Values.a }}")},
}


@slow
@pytest.mark.parametrize("files", UNCERTAIN.values(), ids=UNCERTAIN)
def test_failure_that_the_deployer_may_not_have_is_no_error(check, history, files):
    history.commit(CHART)
    assert check(files, "--staged") == []
    assert check({}) == []


@slow
@pytest.mark.parametrize("text", [text for text, _ in BROKEN_HELMFILES.values()])
def test_helmfile_fails_where_it_is_said_to(repository, text):
    if not (directory := os.environ.get("QOSLINT_TEST_DEPLOYERS")):
        pytest.skip("QOSLINT_TEST_DEPLOYERS must name the directory of helm and helmfile")
    environment = {**os.environ, "PATH": str(Path(directory).absolute())}

    def run(content):
        root = repository.write({**CHART, "helmfile.yaml": content}).root
        command = ["helmfile", "template"]
        return subprocess.run(command, cwd=root, env=environment, capture_output=True, check=False)

    assert run(helmfile("values: [no.yaml]", "missingFileHandler: Warn")).returncode == 0
    assert run(text).returncode == 1


FOR_ANY_CLUSTER = application_set("clusters: {}", "values-dev.yaml")
WITH_SECRET = release("version: 1.0.0", "valuesFrom: [{kind: Secret, name: web}]")


@slow
@pytest.mark.parametrize(
    ("deployer", "file", "text", "is_certain"),
    [
        (FOR_ANY_CLUSTER, "chart/templates/a.yaml", "{{ if }}", True),
        (FOR_ANY_CLUSTER, "chart/values-dev.yaml", "a: b: c", True),
        (FOR_ANY_CLUSTER, "chart/templates/a.yaml", '{{ fail "no such cluster" }}', False),
        (
            re.sub("chart, helm.*", "app}}", FOR_ANY_CLUSTER),
            "app/kustomization.yaml",
            "resources: [no.yaml]",
            True,
        ),
        (WITH_SECRET, "chart/templates/a.yaml", "{{ if }}", True),
    ],
    ids=["template", "values", "refusal", "kustomization", "secret values"],
)
def test_placeholders_do_not_excuse_a_broken_file(check, history, deployer, file, text, is_certain):
    overlay = {"app/kustomization.yaml": "resources: [pod.yaml]", "app/pod.yaml": PLAIN_POD}
    history.commit({**CHART, **overlay, "a.yaml": deployer})
    expected = [f"QOS901 {file}:1"]
    assert check({file: text}) == (expected if is_certain else [])
    assert check({}, "--staged") == expected


def test_pinned_application_does_not_excuse_its_siblings(check):
    files = {
        "root.yaml": application(f"repoURL: {URL}, path: apps", name="root"),
        "apps/old.yaml": application(local("no.yaml", source="targetRevision: v1"), name="old"),
        "apps/web.yaml": application(local("no.yaml")),
    }
    assert check(CHART | files) == ["QOS901 apps/web.yaml:7"]


@slow
def test_deleted_values_file_is_one_error(check, history):
    history.commit({**CHART, "a.yaml": application(local("values-dev.yaml"))})
    history.commit({}, "chart/values-dev.yaml")
    assert check({}, "--since=HEAD~1") == ["QOS010 a.yaml:7"]


@slow
def test_change_cannot_break_a_helmfile_beside_gitops(check, history):
    files = {"a.yaml": application(local("values-dev.yaml")), "helmfile.yaml": helmfile("")}
    history.commit(CHART | files)
    assert check({"helmfile.yaml": helmfile(" a: b")}, "--staged") == ["QOS901 helmfile.yaml:4"]


@slow
def test_parameter_without_a_name_is_reported_and_ignored(history):
    text = helmfile("set: [{value: 1}]\n  values: [{resources: {limits: {cpu: 1}}}]")
    output = history.commit({**CHART, "helmfile.yaml": text}).run("check").output
    assert "helmfile.yaml:4" in output
    assert "entry has no name" in output
    assert "1 pod" in output


SET = "postBuild: {substitute: {SIZE: 1Gi, CLASS: system-cluster-critical}}"
OTHER = "postBuild: {substitute: {TEAM: shop}}"
UNREADABLE = "postBuild: {substituteFrom: [{kind: Secret, name: sizes}]}"
SIZE = POD % ("system-cluster-critical", "${SIZE}")
DEFAULT = SIZE.replace("SIZE", "SIZE:=1Gi")
CLASS = POD % ("${CLASS}", "1Gi")
IN_VALUES = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: db, namespace: shop}
spec:
  chart: {spec: {chart: db, sourceRef: {kind: HelmRepository, name: charts}}}
  %s
"""
INLINE = IN_VALUES % "values: {resources: {limits: {memory: '${SIZE}'}}}"
NO_QUANTITY = IN_VALUES % "values: {cache: {memory: '${SIZE}'}, limits: {upload: '${SIZE}'}}"
IN_CONFIG_MAP = (
    IN_VALUES % "valuesFrom: [{kind: ConfigMap, name: db}]"
    + """---
apiVersion: v1
kind: ConfigMap
metadata: {name: db, namespace: shop}
data:
  values.yaml: |
    priorityClassName: ${CLASS}
"""
)
EXEMPT = SIZE.replace("shop}", "shop, labels: {kustomize.toolkit.fluxcd.io/substitute: disabled}}")
VARIABLE_CHANGES = {
    "no postBuild": (SET, SIZE, "", SIZE, True),
    "no postBuild for a default": (SET, DEFAULT, "", DEFAULT, True),
    "no postBuild for an unreadable source": (UNREADABLE, SIZE, "", SIZE, True),
    "class": (SET, CLASS, OTHER, CLASS, True),
    "Helm values": (SET, INLINE, OTHER, INLINE, True),
    "ConfigMap": (SET, IN_CONFIG_MAP, OTHER, IN_CONFIG_MAP, True),
    "mistyped": (SET, SIZE, SET, SIZE.replace("SIZE", "SZIE"), True),
    "default removed": (OTHER, DEFAULT, OTHER, SIZE, True),
    "opted out": (SET, SIZE, SET, EXEMPT, True),
    "default": (SET, DEFAULT, OTHER, DEFAULT, False),
    "unreadable source": (SET, SIZE, UNREADABLE, SIZE, False),
    "not a quantity": (SET, NO_QUANTITY, OTHER, NO_QUANTITY, False),
    "no longer used": (SET, SIZE, "", PLAIN_POD, False),
    "never set": (OTHER, CLASS, OTHER, CLASS.replace("1Gi", "2Gi"), False),
}


@slow
@pytest.mark.parametrize("change", VARIABLE_CHANGES.values(), ids=VARIABLE_CHANGES)
def test_variable_is_a_reference(check, history, change):
    old_spec, old_text, spec, text, is_broken = change
    history.commit({"clusters/prod/app.yaml": kustomization(old_spec), "app/a.yaml": old_text})
    files = {"clusters/prod/app.yaml": kustomization(spec), "app/a.yaml": text}
    errors = check(files, "--staged")
    broken = [error for error in errors if error.startswith("QOS010 app/a.yaml")]
    assert len(broken if is_broken else errors) == is_broken, errors
    history.commit({})
    assert check({}, "--since=HEAD~1") == errors


@slow
def test_mistyped_variable_is_named_with_the_original(history):
    spec, old_text, _, text, _ = VARIABLE_CHANGES["mistyped"]
    history.commit({"clusters/prod/app.yaml": kustomization(spec), "app/a.yaml": old_text})
    history.commit({"app/a.yaml": text})
    output = history.run("check", "--since=HEAD~1", "--select=QOS010", "-o", "json").stdout
    [finding] = json.loads(output)["findings"]
    assert " instead of " in finding["message"]
    assert "`postBuild` of Kustomization " in finding["help"]


SOURCE, USER = release("").split("---\n")
INSTANCE = f"""\
apiVersion: fluxcd.controlplane.io/v1
kind: FluxInstance
metadata: {{name: flux, namespace: flux-system}}
spec: {{sync: {{kind: GitRepository, name: deploy, url: "{URL}", path: flux}}}}
"""
OTHER_SOURCE, OTHER_USER = (text.replace("name: deploy", "name: b") for text in (SOURCE, USER))
SOURCE_CHANGES = {
    "deleted": ({"source": ""}, True),
    "renamed": ({"source": OTHER_SOURCE}, True),
    "mistyped": ({"user": OTHER_USER}, True),
    "moved": ({"source": "", "new": SOURCE}, False),
    "renamed with its user": ({"source": OTHER_SOURCE, "user": OTHER_USER}, False),
    "FluxInstance": ({"source": INSTANCE}, False),
    "unrendered chart": ({"source": application(REMOTE_CHART)}, False),
    "never here": ({"new": OTHER_USER.replace("web", "db")}, False),
}


@slow
@pytest.mark.parametrize("kind", ["GitRepository", "HelmRepository"])
@pytest.mark.parametrize(("edits", "is_broken"), SOURCE_CHANGES.values(), ids=SOURCE_CHANGES)
def test_flux_source_is_a_reference(check, history, kind, edits, is_broken):
    def build_files(**texts):
        return {f"flux/{n}.yaml": text.replace("GitRepository", kind) for n, text in texts.items()}

    history.commit({**CHART, **build_files(source=SOURCE, user=USER)})
    assert check(build_files(**edits), "--staged") == ["QOS010 flux/user.yaml:4"] * is_broken


def test_renamed_ref_is_one_error(check, history):
    text = application(f"{REMOTE_CHART}, helm: {{valueFiles: [$values/a.yaml]}}", VALUES_REF)
    history.commit({"app.yaml": text, "a.yaml": "a: 1"})
    edited = text.replace("ref: values", "ref: config")
    assert check({"app.yaml": edited}, "--staged") == ["QOS901 app.yaml:7"]


def test_each_removed_values_file_is_reported_at_its_line(check, history):
    files = "[$values/v/all.yaml,\n        '$values/v/{{.env}}.yaml']"
    sources = f"sources: [{{{REMOTE_CHART}, helm: {{valueFiles: {files}}}}}, {{{VALUES_REF}}}]"
    text = application_set("list: {elements: [{env: dev}, {env: prod}]}").partition("    meta")[0]
    text += "    metadata: {name: '{{.env}}'}\n"
    text += "    spec: {destination: {name: '{{.env}}'}, " + sources + "}"
    history.commit({"app.yaml": text, **{f"v/{n}.yaml": "a: 1" for n in ("all", "dev", "prod")}})
    history.git("mv", "v", "w")
    assert check({}, "--staged") == [f"QOS010 app.yaml:{line}" for line in (10, 11, 11)]


def test_chart_ref_is_a_reference(check, history):
    source = SOURCE.replace("GitRepository", "OCIRepository").replace("https:", "oci:")
    user = USER.partition("spec:")[0] + "spec: {chartRef: {kind: OCIRepository, name: deploy}}"
    history.commit({"flux/source.yaml": source, "flux/user.yaml": user})
    assert check({"flux/source.yaml": ""}, "--staged") == ["QOS010 flux/user.yaml:4"]
    assert "correct the reference" in history.run("check", "--format=json").stdout


@pytest.mark.parametrize(("kind", "is_lost"), [("GitRepository", False), ("HelmRepository", True)])
def test_installing_flux_creates_no_chart_repository(check, history, kind, is_lost):
    source = SOURCE.replace("GitRepository", kind).replace("name: deploy", "name: flux-system")
    chart = f"{{spec: {{chart: web, sourceRef: {{kind: {kind}, name: flux-system}}}}}}"
    user = USER.partition("spec:")[0] + f"spec: {{chart: {chart}}}"
    history.commit({"flux/source.yaml": source, "flux/user.yaml": user})
    assert ("QOS010 flux/user.yaml:4" in check({"flux/source.yaml": ""}, "--staged")) == is_lost


def test_installing_flux_creates_no_chart(check, history):
    chart = SOURCE.partition("spec:")[0].replace("GitRepository", "HelmChart")
    chart = chart.replace("name: deploy", "name: flux-system")
    chart += "spec: {chart: web, sourceRef: {kind: HelmRepository, name: charts}}"
    user = USER.partition("spec:")[0] + "spec: {chartRef: {kind: HelmChart, name: flux-system}}"
    history.commit({"flux/source.yaml": chart, "flux/user.yaml": user})
    assert "QOS010 flux/user.yaml:4" in check({"flux/source.yaml": ""}, "--staged")


@pytest.mark.slow
def test_ignored_file_is_not_to_be_committed(history):
    history.commit({"kustomization.yaml": "resources: [key.yaml]", ".gitignore": "key.yaml"})
    output = history.run("check").stdout
    assert "Git ignores the missing path" in output
    assert "To make it an error" not in output
