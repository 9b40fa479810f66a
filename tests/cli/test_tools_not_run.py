"""Terraform, Skaffold, Tilt and other tools that qoslint only recognizes."""

import json
import re
import shlex
from dataclasses import replace

import pytest

from qoslint.core.package_data import find_data_dir
from qoslint.core.schema import validate_json
from qoslint.discovery.inference.other_tools import (
    CheckedInput,
    find_tool_files,
    search_tool_candidates,
)
from qoslint.renderers.parsing import ParsedFile
from qoslint.renderers.records import ChartSpec, Overlay, ValuesLayer
from qoslint.renderers.target import RenderTarget
from qoslint.source.document import load_yaml
from qoslint.source.edit.annotated_yaml import iter_block_lines
from qoslint.source.files.recorder import Recorder, RecordingTree
from qoslint.source.files.worktree import WorkTree
from tests.cli.builders import CHART, POD, VALUES
from tests.scenarios.builders import make_limit_range

HELM_RELEASE = 'resource "helm_release" "web" {\n  chart = "${path.module}/%s"\n  %s\n}\n'
TERRAFORM = HELM_RELEASE % ("../charts/web", "%s")
SET = 'set {\n name = "app.memory"\n value = "1Gi"\n }'
SKAFFOLD = "apiVersion: skaffold/v4beta11\nkind: Config\nmanifests:\n  %s\n"
SKAFFOLD_HELM = SKAFFOLD % "helm:\n    releases:\n    - chartPath: charts/web\n      %s"
YTT = '#@ load("@ytt:data", "data")\n---\n'
PULUMI = {"infra/Pulumi.yaml": "name: a\nruntime: nodejs"}
ADDRESS = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata:\n  a: {{ .Values.host }}: 80"
LIMIT_RANGE = {"limits.yaml": make_limit_range("caps", "shop", "max: {memory: 512Mi}")}
IMPORT = 'import * as k8s from "@pulumi/kubernetes";\n'


@pytest.fixture
def find(repository):
    """Search files, given that charts/web is rendered with its defaults and with prod.yaml."""

    def run(files):
        repository.write(files)
        spec = ChartSpec("charts/web", "web", "default", "1.36")
        default = RenderTarget("web", "charts/web/Chart.yaml", spec)
        layers = (ValuesLayer("env/prod.yaml", ""),)
        prod = replace(default, spec=spec._replace(layers=layers), variant="prod")
        overlay = RenderTarget("top", "top/kustomization.yaml", Overlay("top"))
        tree, targets = (
            RecordingTree(WorkTree(repository.root), Recorder()),
            [default, prod, overlay],
        )
        checked = CheckedInput(tree, targets, {"top", "app"}, list(files))
        parsed = dict.fromkeys(files, ParsedFile())
        return find_tool_files(search_tool_candidates(files, tree), parsed, checked)

    return run


@pytest.mark.parametrize(
    ("tool", "files"),
    [
        ("Terraform", {"infra/main.tf": TERRAFORM % SET}),
        ("Terraform", {"infra/main.tf": TERRAFORM % 'set = [{name = "a", value = "b"}]'}),
        ("Terraform", {"infra/main.tf": TERRAFORM % "values = [yamlencode(local.values)]"}),
        ("Terraform", {"infra/a.tf": TERRAFORM % 'values = [file("../env/prod.yaml"), var.more]'}),
        ("Terraform", {"a.tf": 'resource "helm_release" "a" {\n chart = "oci://r.example/a"\n}'}),
        ("Terraform", {"a.tofu": 'resource "kubernetes_deployment_v1" "web" {}'}),
        ("Terraform", {"a.tf.json": '{"resource": {\n  "kubernetes_cron_job": {}}}'}),
        ("Terraform", {"a.tf": 'resource "kubernetes_manifest" "a" { kind = "Job" }'}),
        ("Terraform", {"a.tf.json": '{"resource": {"helm_release": {"a": {"chart": "db"}}}}'}),
        ("Terraform", {"a.tf": 'module "a" {\n app = {chart = "helm/web"}\n set = []\n}'}),
        ("Terraform", {"a.tf": 'data "kustomization_build" "a" {\n  path = "app"\n}'}),
        ("Skaffold", {"skaffold.yaml": SKAFFOLD % "kustomize: {paths: [app]}"}),
        ("Skaffold", {"skaffold.yaml": SKAFFOLD % "kustomize:\n    paths:\n    - top\n    - app"}),
        ("Skaffold", {"skaffold.yaml": SKAFFOLD % "rawYaml: [out.yaml]\n  hooks: {before: []}"}),
        ("Skaffold", {"skaffold.yaml": SKAFFOLD_HELM % "name: a\n    - valuesFiles: [a.yaml]"}),
        ("Skaffold", {"skaffold.yaml": SKAFFOLD_HELM % "setValues: {a: b}"}),
        ("Skaffold", {"skaffold.yaml": SKAFFOLD_HELM % "valuesFiles: [a.yaml, env/prod.yaml]"}),
        ("Skaffold", {"skaffold.yaml": SKAFFOLD % "rawYaml:\n  - https://a.example/a.yaml"}),
        ("Tilt", {"Tiltfile": "k8s_yaml(helm('charts/web', set=['a=b']))"}),
        ("Tilt", {"Tiltfile": "k8s_yaml(helm('charts/web', 'web', 'shop', ['big.yaml']))"}),
        ("Tilt", {"Tiltfile": "k8s_yaml(helm('charts/web', **options))"}),
        ("Skaffold", {"skaffold.yaml": SKAFFOLD % '{"chartPath": "charts/web", "setValues": {}}'}),
        ("Terraform", {"infra/a.tf": TERRAFORM % "a = <<E\n data store\nE\n values = [var.a]"}),
        ("Tilt", {"tilt/web.star": "k8s_yaml(helm('charts/web', set=['a=b']))"}),
        ("Tilt", {"Tiltfile": "k8s_yaml(kustomize('./app'))"}),
        ("Tilt", {"Tiltfile": "helm_resource('db', 'vendor/db')"}),
        ("Tilt", {"Tiltfile": "k8s_yaml(local('./render'))"}),
        ("Pulumi", {**PULUMI, "infra/index.ts": IMPORT + "new k8s.apps.v1.Deployment('a', {})"}),
        ("Pulumi", {"Pulumi.yaml": "resources:\n  a:\n    type: kubernetes:apps/v1:Deployment\n"}),
        ("cdk8s", {"cdk8s.yaml": "language: python\napp: python main.py"}),
        ("Timoni", {"web/timoni.cue": "package main"}),
        ("Timoni", {"bundle.cue": "bundle: {\n instances: {}\n}"}),
        ("ytt", {"config/web.yaml": YTT + POD % ("web", "#@ data.values.memory")}),
        ("helmfile", {"x/helmfile.d/10-a.yaml.gotmpl": ""}),
        ("Flux v1", {"web.yaml": "apiVersion: helm.fluxcd.io/v1\nkind: HelmRelease\n"}),
        ("kluctl", {"k/.kluctl.yaml": ""}),
        ("Tanka", {"environments/prod/main.jsonnet": ""}),
        ("Jsonnet", {"lib/a.jsonnet": ""}),
    ],
)
def test_file_is_a_gap(find, tool, files):
    assert {file: gap.tool for file, gap in find(files).items()} == {[*files][-1]: tool}


@pytest.mark.parametrize(
    "files",
    [
        {"infra/main.tf": TERRAFORM % ""},
        {"infra/main.tf": TERRAFORM % 'values = [file("${path.module}/../env/prod.yaml")]'},
        {"a.tf": 'resource "kubernetes_namespace" "a" {}\n# resource "kubernetes_pod" "a" {}'},
        {"a.tf": 'resource "kubectl_manifest" "a" { yaml_body = file("web.yaml") }'},
        {".terraform/modules/a/main.tf": TERRAFORM % SET},
        {"web.yaml": "# Was helm.fluxcd.io/v1\napiVersion: helm.toolkit.fluxcd.io/v2\n"},
        {"skaffold.yaml": SKAFFOLD % "rawYaml: [k8s/*.yaml]\n  kustomize: {paths: [top]}"},
        {"skaffold.yaml": SKAFFOLD_HELM % "namespace: shop"},
        {"skaffold.yaml": SKAFFOLD_HELM % "namespace: default", **LIMIT_RANGE},
        {"Tiltfile": "helm('charts/web', 'web', 'default')", ".drone.star": "helm template ."},
        {"a.tf": 'module "a" {\n chart = "line"\n}\nlocals {\n chart = "helm"\n}'},
        {"infra/main.tf": TERRAFORM % "" + 'locals { a = {b = "1", repository = "c"} }'},
        {"skaffold.yaml": SKAFFOLD % "kustomize: {}\nrequires:\n- path: app"},
        {"tilt_modules/a/Tiltfile": "helm_remote('db')"},
        {"skaffold.yaml": SKAFFOLD_HELM % "valuesFiles:\n      - env/prod.yaml\n    - name: a"},
        {"Tiltfile": "k8s_yaml(['web.yaml', kustomize('top'), helm('./charts/web')])"},
        {"Tiltfile": "k8s_yaml(helm('charts/web', name='web', values=['env/prod.yaml']))"},
        {**PULUMI, "infra/index.ts": IMPORT + "new k8s.core.v1.Namespace('a')"},
        {"index.ts": IMPORT + "new k8s.apps.v1.Deployment('a', {})"},
        {"values.yaml": "#@schema\n## @param resources\nlimits: {cpu: 1}"},
        {"vendor/a/a.jsonnet": "", "my-helmfile.yaml": ""},
    ],
)
def test_file_is_no_gap(find, files):
    assert find(files) == {}


@pytest.mark.parametrize(
    ("files", "advice"),
    [
        ({"a/cdk8s.yaml": "app: ts-node a.ts\nlanguage: typescript"}, '["npx", "--no-install",'),
        ({"a/cdk8s.yaml": "language: python\napp: pipenv run python a.py"}, '"env": ["HOME"]'),
        ({"a/jsonnetfile.json": "{}", "a/apps/web.jsonnet": ""}, '"-J", "a/vendor"'),
    ],
)
def test_command_finds_the_dependencies_of_the_project(find, files, advice):
    [gap] = find(files).values()
    assert advice in json.dumps(gap.setting)


@pytest.mark.parametrize(
    ("text", "variants"),
    [
        (TERRAFORM % SET, {"", "prod"}),
        (HELM_RELEASE % ("../charts/${each.key}", SET), {"", "prod"}),
        (HELM_RELEASE % ("x", 'repository = "../charts"\n name = "web"'), {"", "prod"}),
        (HELM_RELEASE % ("x", 'values = [file("../env/${var.stage}.yaml")]'), {"prod"}),
        (HELM_RELEASE % ("../charts/web-api", SET), set()),
        (HELM_RELEASE % ("${var.directory}/${var.chart}", 'name = "web"'), set()),
    ],
)
def test_only_named_targets_are_guessed(find, text, variants):
    gap = find({"infra/main.tf": text})["infra/main.tf"]
    assert {route.variant for route in gap.guessed} == variants


@pytest.mark.parametrize(
    ("file", "command"), [("skaffold.yaml", "skaffold"), ("a/skaffold.yaml", "(cd a && skaffold")]
)
def test_command_changes_directory_only_if_needed(find, file, command):
    [gap] = find({file: SKAFFOLD % "kpt: [app]"}).values()
    assert gap.remedy.startswith(f"Run `{command} render")


def test_chart_that_a_shell_command_installs_is_guessed(find):
    command = "local('helm upgrade web %s --set a=b' % 'charts/web')"
    [gap] = find({"Tiltfile": command}).values()
    assert {route.variant for route in gap.guessed} == {"", "prod"}


@pytest.mark.parametrize(
    ("file", "text", "namespace"),
    [
        ("infra/main.tf", TERRAFORM % 'namespace = "shop"', "shop"),
        ("infra/main.tf", TERRAFORM % "namespace = var.team", "NAMESPACE"),
        ("skaffold.yaml", SKAFFOLD_HELM % "namespace: shop", "shop"),
        ("skaffold.yaml", SKAFFOLD_HELM % "namespace: dev-{{.USER}}", "NAMESPACE"),
        ("Tiltfile", "helm('charts/web', namespace='shop')", "shop"),
        ("Tiltfile", "helm('charts/web', namespace=shop)", "NAMESPACE"),
    ],
)
def test_namespace_is_a_gap_if_the_project_has_a_policy(find, file, text, namespace):
    gap = find({file: text, **LIMIT_RANGE})[file]
    assert gap.setting["charts"][0]["environments"]["ENV"]["namespace"] == namespace
    assert not gap.guessed


@pytest.mark.parametrize(
    ("text", "mark"),
    [
        (TERRAFORM % 'values = [file("../a.yaml"), local.more]', "values: [/a.yaml, FILE]"),
        (TERRAFORM % SET * 22, "2 MORE"),
        (HELM_RELEASE % ("db", 'namespace = "charts/web"'), "url: REPOSITORY/CHART"),
    ],
)
def test_remedy_marks_what_it_cannot_fill_in(find, text, mark):
    gap = find({"infra/main.tf": text, "a.yaml": ""})["infra/main.tf"]
    lines = list(iter_block_lines(gap.setting))
    assert mark in "\n".join(lines)
    assert load_yaml("\n".join(lines)) == gap.setting
    assert max(map(len, lines)) <= 80


def test_skaffold_runs_in_the_directory_of_its_file(find):
    [gap] = find({"my app/skaffold.yaml": SKAFFOLD % "kpt: [a]"}).values()
    assert re.search(r"`\(cd 'my app' && skaffold .* -f skaffold.yaml\) \| qoslint", gap.remedy)


@pytest.fixture
def check(repository, qoslint):
    """Return the exit status, the severity of each QOS201, and the unchecked groups."""

    def run(files, *options):
        repository.write(files)
        result = qoslint("check", "--format=json", *options)
        report = json.loads(result.stdout)
        severities = [item["severity"] for item in report["findings"] if item["rule"] == "QOS201"]
        return result.returncode, severities, report["coverage"]["unchecked"]

    return run


VALID = {**CHART, "charts/web/values.yaml": VALUES % "1Gi"}
REJECTED = {**CHART, "charts/web/values.yaml": VALUES % "2Gi"}
TOOL = {"infra/main.tf": TERRAFORM % SET}


def test_command_of_a_project_covers_only_its_sources(repository):
    files = {"cdk8s.yaml": "language: typescript", "a.ts": "import 'cdk8s'; new Deployment()"}
    repository.write({**files, "web.yaml": POD % ("web", "2Gi")})
    [group] = [item for item in repository.check().coverage.unchecked if item.kind == "file"]
    report = repository.write({".qoslint.yaml": json.dumps(group.setting)}).check()
    assert [item.kind for item in report.coverage.unchecked] == ["target"]  # It needs --allow-exec.
    assert report.coverage.pods == {"rejected": 1}


def test_tools_with_the_same_remedy_share_one_line(check):
    files = {"a.tf": 'resource "kubernetes_deployment" "a" {}', "Tiltfile": "helm_remote('db')"}
    status, _, [group] = check(files, "--require-complete")
    assert (status, group["names"]) == (1, ["Tiltfile", "a.tf"])
    assert group["cause"] == "qoslint does not run Tilt or Terraform"


@pytest.mark.parametrize(
    ("file", "content"), [("a.tf", b"\0\xff"), ("skaffold.yaml", SKAFFOLD.encode() + b"- [")]
)
def test_unreadable_file_is_listed(check, repository, file, content):
    (repository.root / file).write_bytes(content)
    status, _, [group] = check({"web.yaml": POD % ("web", "1Gi")})
    assert (status, group["names"]) == (0, [file])


@pytest.mark.slow
@pytest.mark.parametrize("path", [".", "charts/web"])
def test_rejection_under_guessed_values_is_a_warning(check, repository, path):
    repository.write(REJECTED | TOOL).commit()
    status, severities, [group] = check({}, path)
    assert (status, severities, group["names"]) == (0, ["warning"], ["infra/main.tf"])


@pytest.mark.slow
@pytest.mark.parametrize(
    "files",
    [
        {**TOOL, ".qoslint.yaml": "charts: [{path: charts/web, environments: {prod: {}}}]"},
        {"infra/main.tf": TERRAFORM % 'namespace = "shop"', **LIMIT_RANGE},
        {"helmfile.yaml.gotmpl": "releases: [{name: {{ .Values.name }}, chart: ./charts/web}]"},
        {"infra/limits.tf": 'resource "kubernetes_limit_range_v1" "defaults" {}'},
        {
            "Tiltfile": "k8s_yaml(kustomize('charts/base'))",
            "charts/base/kustomization.yaml": "resources: [pod.yaml]",
            "charts/base/pod.yaml": POD % ("base", "1Gi"),
            "prod/kustomization.yaml": "resources: [../charts/base]",
        },
    ],
    ids=["deployed", "namespace", "helmfile", "policy", "base"],
)
def test_file_is_listed_when_only_what_it_affects_is_selected(check, repository, files):
    unrelated = {"infra/other.tf": 'resource "kubernetes_pod" "a" {}'}
    repository.write(VALID | files | unrelated).commit()
    _, _, [group] = check({}, "charts")
    assert group["names"] == [next(iter(files))]


@pytest.mark.slow
def test_remedy_checks_the_real_values(check):
    _, _, [group] = check(VALID | TOOL)
    option = re.findall("`(.*?)`", group["remedy"])[-1]
    config = group["setting"].replace("set: {}", "set: {app.memory: 2Gi}")
    assert check({".qoslint.yaml": config})[:2] == (1, ["error"])
    assert check({}, *shlex.split(option)) == (1, ["error"], [])


TWO_RELEASES = """\
helm:
    releases:
    - name: small
      chartPath: ../charts/web
      namespace: shop
    - name: large
      valuesFiles: [large.yaml]
      chartPath: ../charts/web
"""


@pytest.mark.slow
def test_remedy_covers_each_release_with_its_values_and_namespace(repository, qoslint):
    files = {"ci/skaffold.yaml": SKAFFOLD % TWO_RELEASES, "ci/large.yaml": VALUES % "2Gi"}
    repository.write(VALID | LIMIT_RANGE | files)
    printed = qoslint("check", "-v").stdout
    [setting] = re.findall(r"(?ms)^# The setting for ci/skaffold.yaml.*?\n\n", printed)
    report = repository.write({".qoslint.yaml": setting}).check()
    assert {"QOS201", "QOS203"} <= {item.rule for item in report.findings}
    assert report.coverage.pods == {"rejected": 2}
    assert not report.coverage.unchecked


def test_printed_exclusion_hides_only_its_files(check, repository, qoslint):
    _, _, [group] = check({"Tiltfile": "helm_remote('db')"})
    repository.write({".git/HEAD": "", "worker/Tiltfile": "helm_remote('db')"})
    option = shlex.split(group["remedy"].split("`")[-2])
    for directory in (repository.root, repository.root / "worker"):
        result = qoslint("check", str(repository.root), *option, cwd=directory)
        assert "Not checked: worker/Tiltfile (" in result.stdout


@pytest.mark.slow
@pytest.mark.parametrize(
    "base", [VALID, {**VALID, "infra/main.tf": HELM_RELEASE % ("other", SET)}, {"README.md": ""}]
)
def test_change_cannot_lower_a_severity(check, repository, base):
    repository.write(base).commit()
    assert check(REJECTED | TOOL, "--since", "HEAD")[:2] == (1, ["error"])


@pytest.mark.slow
def test_guess_excuses_only_a_rejection_that_was_already_there(check, repository):
    repository.write(VALID | TOOL).commit()
    assert check(REJECTED, "--since", "HEAD")[:2] == (1, ["error"])
    repository.commit()
    edited = {file: text.replace("2Gi", "3Gi") for file, text in REJECTED.items()}
    assert check(edited, "--since", "HEAD")[:2] == (0, ["warning"])


@pytest.mark.slow
def test_stating_the_real_values_ends_a_guess(repository):
    report = repository.write(REJECTED | TOOL).commit().check()
    [finding], [group] = report.findings, report.coverage.unchecked
    assert "infra/main.tf may set others. To make it an error, list them" in finding.help
    config = json.dumps(group.setting).replace('"set": {}', '"set": {"app.memory": "1Gi"}')
    assert not repository.write({".qoslint.yaml": config}).check().findings


@pytest.mark.slow
@pytest.mark.parametrize(
    ("template", "status"), [('{{ fail "set a size" }}', 0), (ADDRESS, 0), ("{{ if }}", 1)]
)
def test_chart_may_refuse_guessed_values(check, repository, template, status):
    repository.write(VALID | TOOL).commit()
    assert check({"charts/web/templates/other.yaml": template})[0] == status
    assert check({}, "--since", "HEAD")[0] == 1


def test_ytt_expressions_are_placeholders(repository):
    files = {
        "size.yaml": YTT + POD.partition("resources:")[0] % "size" + "resources: #@ data.values.a",
        "literal.yaml": YTT + POD % ("#@ data.values.name", "2Gi"),
        "overlay.yaml": YTT + "#@overlay/match by=overlay.all\n" + POD % ("partial", "2Gi"),
    }
    report = repository.write(files).check()
    assert [(item.rule, item.location.file) for item in report.findings] == [
        ("QOS201", "literal.yaml")
    ]
    assert report.coverage.pods == {"rejected": 1, "unknown": 1}


def test_table_follows_its_schema():
    table = load_yaml((find_data_dir("deployers") / "tools.yaml").read_text("utf-8"))
    assert list(validate_json(table, "tools")) == []
