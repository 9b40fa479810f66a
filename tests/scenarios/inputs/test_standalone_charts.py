"""Charts that a script deploys: their values files, deploy-time values and dependencies."""

import json
import re
from pathlib import Path

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from qoslint.core.results.gaps import GapCause
from tests.programs import require_variable

pytestmark = pytest.mark.slow

POD = """\
apiVersion: v1
kind: Pod
metadata: {name: {{ .Chart.Name }}}
spec:
  containers:
    - name: app
      image: %s
      resources: {{ toJson .Values.resources }}
"""
LIMIT = "resources: {limits: {cpu: 1, memory: %s}}\n"
TAGGED = "web:{{ .Values.image.tag }}"


def chart(directory="deploy/web", image="web", values=""):
    name = directory.rpartition("/")[2]
    return {
        f"{directory}/Chart.yaml": f"apiVersion: v2\nname: {name}\nversion: 1.0.0\n",
        f"{directory}/values.yaml": LIMIT % "1Gi" + values,
        f"{directory}/templates/pod.yaml": POD % image,
    }


def list_pods(repository):
    return {
        f"{cluster['name']} {pod['name']} {pod['requests']['memory']}"
        for cluster in repository.facts()["clusters"]
        for pod in cluster["pods"]
    }


def join_notices(report):
    return " ".join(notice.message for notice in report.notices)


@pytest.mark.parametrize(
    "file",
    [
        "deploy/values-prod.yaml",
        "deploy/prod.yaml",
        "deploy/web/values/prod.yaml",
        "deploy/web/prod.values.yaml",
        "deploy/env/prod/values.yaml",
        "environments/prod/web.yaml",
        "ci/values-prod.yaml",
        ".github/environments/values.prod.yaml",
    ],
)
def test_values_file_is_paired_with_the_only_chart(repository, file):
    repository.write({**chart(), file: LIMIT % "2Gi", "config/qa.yaml": "database: x"})
    assert list_pods(repository) == {"prod web 2Gi"}


@pytest.mark.parametrize(
    ("variants", "has_defaults"),
    [
        (["dev", "staging"], True),
        (["pre-prod", "nonprod", "products"], True),
        (["dev", "prod-eu"], False),
        (["production"], False),
        (["dev", "staging", "common"], False),
    ],
)
def test_defaults_are_an_environment_unless_they_are_a_base(repository, variants, has_defaults):
    files = {f"deploy/web/values-{name}.yaml": LIMIT % "2Gi" for name in variants}
    assert ("default web 1Gi" in list_pods(repository.write(chart() | files))) == has_defaults


@pytest.mark.parametrize(("values", "has_defaults"), [("", True), ("app: web", False)])
def test_defaults_may_lack_only_what_the_pipeline_sets(repository, values, has_defaults):
    files = chart(image='{{ required "Set the app." .Values.app }}')
    repository.write({**files, "deploy/web/values-dev.yaml": LIMIT % "2Gi" + values})
    assert ("default web 1Gi" in list_pods(repository)) == has_defaults


APPLICATION = """\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: web, namespace: argocd}
spec:
  destination: {name: {{ .Values.cluster }}, namespace: shop}
  source:
    repoURL: https://example.com/deploy
    path: deploy/web
    helm: {valuesObject: {resources: {limits: {memory: {{ .Values.memory }} }}}}
"""


def test_defaults_of_an_app_of_apps_are_an_environment(repository):
    files = {
        "apps/Chart.yaml": "apiVersion: v2\nname: apps\nversion: 1.0.0\n",
        "apps/templates/web.yaml": APPLICATION,
        "apps/values.yaml": "{cluster: live, memory: 4Gi}",
        "apps/values-staging.yaml": "{cluster: staging, memory: 2Gi}",
    }
    assert list_pods(repository.write(chart() | files)) == {"live web 4Gi", "staging web 2Gi"}


@pytest.mark.parametrize(("env", "has_gap"), [("''", False), ("live", True)])
@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("path: deploy/web", "path: envs/{{ .Values.env }}/web"),
        ("helm: {", "helm: {valueFiles: ['values-{{ .Values.env }}.yaml'], "),
    ],
)
@pytest.mark.usefixtures("cached")
def test_defaults_that_leave_a_blank_in_a_path_are_a_base(repository, old, new, env, has_gap):
    files = {
        "apps/Chart.yaml": "apiVersion: v2\nname: apps\nversion: 1.0.0\n",
        "apps/templates/web.yaml": APPLICATION.replace(old, new),
        "apps/values.yaml": f"{{cluster: live, memory: 4Gi, env: {env}}}",
        "apps/values-staging.yaml": "{cluster: staging, memory: 2Gi, env: staging}",
        **chart("envs/staging/web" if "path" in old else "deploy/web"),
        "deploy/web/values-staging.yaml": "{}",
    }
    repository.write(files)
    for _ in ("cold", "warm"):
        assert bool(repository.check().coverage.unchecked) == has_gap
    assert has_gap or list_pods(repository) == {"staging web 2Gi"}


def test_shared_values_come_before_those_of_each_variant(repository):
    files = {"common": LIMIT % "2Gi", "prod": LIMIT % "3Gi", "dev": "resources: {}"}
    repository.write(chart() | {f"deploy/values/{name}.yaml": files[name] for name in files})
    assert list_pods(repository) == {"dev web 2Gi", "prod web 3Gi"}


def test_name_decides_between_charts(repository):
    repository.write(chart() | chart("deploy/web-api") | {"env/web-api-qa.yaml": LIMIT % "2Gi"})
    assert list_pods(repository) == {"default web 1Gi", "default web-api 1Gi", "qa web-api 2Gi"}


def test_ambiguous_values_come_with_the_setting_that_pairs_them(repository):
    repository.write(chart() | chart("deploy/api") | {"deploy/values-prod.yaml": LIMIT % "2Gi"})
    assert list_pods(repository) == {"default web 1Gi", "default api 1Gi"}
    [group] = repository.check().coverage.unchecked
    repository.write({".qoslint.yaml": json.dumps(group.setting)})
    assert list_pods(repository) == {"default web 1Gi", "prod api 2Gi"}
    assert not repository.check().coverage.unchecked


@pytest.mark.parametrize("file", ["monitoring/values.yaml", "deploy/web/other/agent.yaml"])
@pytest.mark.parametrize(("key", "is_read"), [("worker", True), ("grafana", False)])
def test_remedy_names_a_chart_only_if_it_reads_the_settings(repository, file, key, is_read):
    values = f"ingress: {{}}\n{key}:\n  {LIMIT % '2Gi'}"
    repository.write({**chart(values="ingress: {}\nworker: {}"), file: values})
    [group] = repository.check().coverage.unchecked
    assert (bool(group.setting) or "check deploy/web -f" in group.remedy) == is_read


def write_unsized_variants(repository, directory, names):
    pod = POD.replace(".Chart.Name", ".Values.name")
    files = {**chart(values="name: web"), "deploy/web/templates/pod.yaml": pod % "web"}
    for name in names:
        files[f"{directory}/{name}.yaml"] = f"name: {name}\nresources: {{limits: null}}"
    return repository.write(files)


def test_values_that_cause_most_warnings_come_with_their_exclusion(repository, history):
    write_unsized_variants(repository, "smoke/values", ["tls", "ha", "ldap"])
    [option] = re.findall("3 of 3 warnings .* `(.*)`", history.run("check").stdout)
    assert option == "--exclude /smoke/values/"
    assert "No findings" in history.run("check", *option.split()).stdout


@pytest.mark.parametrize(
    ("directory", "last"), [("deploy/values", "prod"), ("deploy", "values-ldap")]
)
def test_no_exclusion_of_production_or_a_chart_is_suggested(repository, directory, last):
    names = ["values-a", "values-b", "values-c", last]
    report = write_unsized_variants(repository, directory, names).check()
    assert len(report.findings) == len(names)
    assert "--exclude" not in join_notices(report)


def test_helm_tests_are_not_ranked(repository, history):
    hook = "{name: probe, annotations: {helm.sh/hook: test}}"
    test = POD.replace("{name: {{ .Chart.Name }}}", hook) % "web"
    repository.write({**chart(), "deploy/web/templates/test.yaml": test})
    assert re.findall(r"(?m)^\d+=? +(\S+)", history.run("rank").stdout) == ["default/web"]


SCHEMA = json.dumps({"properties": {"image": {"required": ["tag"]}}})
HELPER = '{{ define "tag" }}{{ required "Pass a version" .Values.image.tag }}{{ end }}'


@pytest.mark.parametrize(
    "files",
    [
        chart(image=TAGGED),
        chart(image=TAGGED + '{{ if .Values.image.debug }}{{ fail "on" }}{{ end }}'),
        chart(image=TAGGED, values="image: {tag: ''}"),
        chart(image="{{ .Values.image.tag | lower }}", values="image: {}"),
        chart(image='{{ include "tag" . }}', values="image: {tag: ''}")
        | {"deploy/web/templates/_tag.tpl": HELPER},
        chart(image=TAGGED, values="image: {}") | {"deploy/web/values.schema.json": SCHEMA},
    ],
)
def test_deploy_time_value_gets_a_placeholder(repository, files):
    report = repository.write(files).check()
    assert (report.findings, report.coverage.pods) == ((), {"Guaranteed": 1})
    assert "made them up: image.tag." in join_notices(report)


REQUIRED = 'required "Pass a version"'


@pytest.mark.parametrize(
    "image",
    [
        f"{{{{ with .Values.image }}}}{{{{ {REQUIRED} .tag }}}}{{{{ end }}}}",
        f"{{{{ $image := .Values.image }}}}{{{{ $image.tag | {REQUIRED} }}}}",
        f'{{{{ {REQUIRED} (index .Values "image" "tag") }}}}',
        f'{{{{ {REQUIRED} (dig "tag" "" .Values.image) }}}}',
        f"{{{{ {REQUIRED}\n .Values.image.tag }}}}",
        '{{ include "web.tag" .Values.image }}',
        '{{ template "web.tag" .Values.image }}',
        '{{ include (printf "%s.tag" .Chart.Name) .Values.image }}',
        '{{ include "computed" (dict "image" .Values.image) }}',
        '{{ with .Values.off }}{{ include "web.tag" . }}{{ end }}'
        '{{ include "web.tag" .Values.image }}',
        "{{ with .Values.image }}web:{{ .tag }}{{ end }}",
        "{{ with .Values.image }}{{ .tag | lower }}{{ end }}",
    ],
)
def test_placeholder_does_not_depend_on_the_spelling(repository, image):
    helpers = (
        '{{ define "web.tag" }}{{ required "Pass a version" .tag }}{{ end }}{{ define "computed" }}'
        '{{ required (printf "%s needs a tag" .image.name) .image.tag }}{{ end }}'
    )
    files = chart(image=image, values="image: {name: web}")
    report = repository.write({**files, "deploy/web/templates/_tag.tpl": helpers}).check()
    assert (report.findings, report.coverage.pods) == ((), {"Guaranteed": 1})
    assert "made them up: image.tag." in join_notices(report)


def test_value_that_the_notes_require_of_each_item_gets_a_placeholder(repository):
    files = chart(values="apps: {a: {host: x}, b.example: {}}")
    notes = '{{ range .Values.apps }}{{ required "no host" .host }}{{ end }}'
    report = repository.write({**files, "deploy/web/templates/NOTES.txt": notes}).check()
    assert (report.findings, report.coverage.pods) == ((), {"Guaranteed": 1})
    assert r"made them up: apps.b\.example.host." in join_notices(report)


def test_file_that_no_template_evaluates_adds_no_placeholder(repository):
    files = chart(image=TAGGED) | {"deploy/web/old/templates/pod.txt": "{{ .Values.image.name }}"}
    assert "made them up: image.tag." in join_notices(repository.write(files).check())


def test_placeholder_enables_no_optional_block(repository):
    image = "{{ .Values.db.url }}{{ with .Values.db.tls }}{{ fail .cert }}{{ end }}"
    report = repository.write(chart(image=image)).check()
    assert "made them up: db.url." in join_notices(report)


def chart_with_metadata(metadata):
    template = (POD % "web").replace("{name: {{ .Chart.Name }}}", metadata)
    return chart(values="env: ''") | {"deploy/web/templates/pod.yaml": template}


@pytest.mark.parametrize(
    "metadata",
    [
        "\n  name: web-{{ .Values.env }}",
        '{name: "{{ .Values.env }}-web"}',
        "{name: web, labels: {env: 'k8s-{{ .Values.env }}'}}\n{{ if .Values.env }}{{ end }}",
    ],
)
def test_blank_in_a_name_or_label_gets_a_placeholder(repository, metadata):
    report = repository.write(chart_with_metadata(metadata)).check()
    assert (report.findings, report.coverage.pods) == ((), {"Guaranteed": 1})
    assert "made them up: env." in join_notices(report)


def test_harmless_blank_gets_no_placeholder(repository):
    files = chart_with_metadata("{name: web, annotations: {env: 'k8s-{{ .Values.env }}'}}")
    assert "made them up" not in join_notices(repository.write(files).check())


def test_invalid_literal_name_is_rejected_despite_a_blank(repository):
    files = chart_with_metadata("{name: web-, annotations: {env: 'k8s-{{ .Values.env }}'}}")
    assert [item.rule for item in repository.write(files).check().findings] == ["QOS213"]


def test_optional_suffix_does_not_repair_a_name(repository):
    files = chart_with_metadata("\n  name: web-{{ if .Values.env }}-{{ .Values.env }}{{ end }}")
    assert [item.rule for item in repository.write(files).check().findings] == ["QOS213"]


def test_values_file_that_a_subchart_reads_is_an_input(repository):
    directory = "deploy/web/charts/api"
    template = (POD % "api").replace(".Values", '(.Files.Get "values-size.yaml" | fromYaml)')
    repository.write(chart() | chart(directory) | {f"{directory}/templates/pod.yaml": template})
    for size in ("2Gi", "3Gi"):
        repository.write({f"{directory}/values-size.yaml": LIMIT % size})
        assert size in CliRunner().invoke(cli, ["facts", str(repository.root)]).stdout


@pytest.mark.parametrize(
    ("before", "read"),
    [
        ("$root := .", "(index $root .Values.key).Get PATH"),
        ("$k := .Values.key", "(pluck $k . | first).Get PATH"),
        ("$k := .Values.key", "(dig $k 0 (merge dict .)).Get PATH"),
        ('$_ := set .Values "root" (omit $ "Values")', "(get .Values.root .Values.key).Get PATH"),
        ('$d := dict "Values" $', "(index $d.Values .Values.key).Get PATH"),
        ("$f := 0; range $k, $v := .; if eq $k $.Values.key; $f = $v; end; end", "$f.Get PATH"),
        ('define "a"; (get .top .k).Get PATH; end', 'include "a" (dict "top" $ "k" .Values.key)'),
        ('$t := print "{{ .Fi" "les.Get PATH }}"', "tpl $t ."),
        ("$t := .Values.text", "tpl $t ."),
        ("$p := PATH", '.Files.Get (printf "x/%s" $p | trimPrefix "x/")'),
    ],
)
def test_values_file_is_visible_to_a_disguised_read(repository, before, read):
    template = "".join(f"{{{{ {action} }}}}" for action in before.split(";")) + "\n"
    template += (POD % "web").replace(
        ".Values", f"({read} | replace `SIZE` (print 3 `Gi`) | fromYaml)"
    )
    values = "key: Files\n"
    if ".Values.text" in before:
        values += "text: '{{ (pluck .Values.key $ | first).Get PATH }}'\n"
    files = chart()
    for name, text in (("templates/pod.yaml", template), ("values.yaml", values)):
        files[f"deploy/web/{name}"] = text.replace("PATH", "`data/values.yaml`")
    repository.write(files | {"deploy/web/data/values.yaml": LIMIT % "SIZE"})
    assert "3Gi" in CliRunner().invoke(cli, ["facts", str(repository.root)]).stdout


def test_defaults_without_the_tag_of_each_region_are_a_base(repository):
    files = chart(image=TAGGED) | {"deploy/web/values-eu.yaml": "image: {tag: v1}"}
    assert list_pods(repository.write(files)) == {"eu web 1Gi"}


def test_defaults_that_lack_only_an_image_tag_are_checked(repository):
    files = chart(image=TAGGED) | {"deploy/web/values-dev.yaml": "image: {tag: latest}"}
    assert list_pods(repository.write(files)) == {"default web 1Gi", "dev web 1Gi"}


def test_environment_file_of_a_subchart_is_listed(repository):
    file = "deploy/web/charts/api/values-prod.yaml"
    repository.write(chart() | chart("deploy/web/charts/api") | {file: LIMIT % "2Gi"})
    assert list_pods(repository) == {"default web 1Gi", "default api 1Gi"}
    assert [[*group.names] for group in repository.check().coverage.unchecked] == [[file]]


@pytest.mark.parametrize(
    ("values", "status", "expected"),
    [
        ("a: [", 1, "cannot parse values"),
        ("a: 2", 0, "Not checked: deploy/web (remote source, not downloaded)"),
    ],
)
def test_edit_to_the_values_of_an_unfetched_chart(repository, values, status, expected):
    files = chart(image='{{ include "common.image" . }}') | {"deploy/web/values-prod.yaml": "a: 1"}
    files["deploy/web/Chart.yaml"] += (
        "dependencies: [{name: common, version: 1.0.0, repository: 'https://example.com'}]"
    )
    repository.write(files).commit().write({"deploy/web/values-prod.yaml": values})
    command = ["check", "--since=HEAD", str(repository.root)]
    for _ in ("cold", "warm"):
        result = CliRunner().invoke(cli, command, standalone_mode=False)
        assert result.return_value == status
        assert expected in result.output


def chart_with_secret(*expressions, values="db: {url: null, readUrl: null}"):
    lines = [f"  key{number}: {text}" for number, text in enumerate(expressions)]
    secret = "apiVersion: v1\nkind: Secret\nmetadata: {name: a}\ndata:\n" + "\n".join(lines)
    return {**chart(values=values), "deploy/web/templates/secret.yaml": secret}


@pytest.mark.parametrize(
    "expressions",
    [
        ["{{ .Values.db.readUrl | default .Values.db.url | b64enc }}"],
        ["{{ default .Values.db.url .Values.db.readUrl | b64enc }}"],
        ["{{ coalesce .Values.db.readUrl .Values.db.url | b64enc }}"],
        ["{{ if .Values.db.url }}YQ=={{ end }}", "{{ .Values.db.url | b64enc }}"],
        ["{{ if .Values.db.readUrl }}YQ=={{ else }}{{ .Values.db.url | b64enc }}{{ end }}"],
        ['{{ if contains "tls" .Values.db.url }}YQ=={{ end }}'],
    ],
)
def test_only_the_value_that_fails_gets_a_placeholder(repository, expressions):
    report = repository.write(chart_with_secret(*expressions)).check()
    assert (report.findings, report.coverage.pods) == ((), {"Guaranteed": 1})
    assert "made them up: db.url." in join_notices(report)


def test_fallback_without_a_parent_gets_a_placeholder(repository):
    files = chart_with_secret("{{ .Values.db.a | default .Values.db.url | b64enc }}", values="")
    assert repository.write(files).check().coverage.pods == {"Guaranteed": 1}


@pytest.mark.parametrize("option", ["--set=db.readUrl=a", "--values=other.yaml"])
def test_placeholders_apply_beside_values_from_the_command_line(history, option):
    files = chart_with_secret("{{ .Values.db.readUrl | b64enc }}", "{{ .Values.db.url | b64enc }}")
    history.commit({**files, "other.yaml": "db: {readUrl: a}", "deploy/web/qa.yaml": LIMIT % "2Gi"})
    assert history.status("check", "deploy/web", "--require-complete", option) == 0


@pytest.mark.parametrize(
    ("expression", "values", "expected"),
    [
        ('{{ fail "choose a mode" }}', "db: {}", "choose a mode"),
        ("{{ range $host := .Values.db.hosts | uniq }}a{{ end }}", "", "hosts|uniq"),
        ("{{ len .Values.db.tls }}{{ (index .Values.db.tls 0).name }}", "db: {}", "len"),
    ],
)
def test_failure_is_not_blamed_on_a_solved_value(repository, expression, values, expected):
    solved = '{{ required "solved" .Values.db.url }}'
    [finding] = (
        repository.write(chart_with_secret(solved, expression, values=values)).check().findings
    )
    assert re.search(expected, finding.message)
    assert "solved" not in finding.message


def test_missing_resources_make_the_pod_unknown(repository):
    template = POD.replace(".resources", ".app.resources") % "web"
    files = {"deploy/web/templates/pod.yaml": template, "deploy/web/values.yaml": ""}
    report = repository.write(chart() | files).check()
    assert (report.findings, report.coverage.pods) == ((), {"unknown": 1})


def test_missing_value_of_a_deployed_release_is_an_error(repository):
    release = {"helmfile.yaml": "releases: [{name: web, chart: deploy/web}]"}
    [finding] = repository.write(chart(image=TAGGED) | release).check().findings
    assert (finding.rule, finding.severity.name) == ("QOS901", "ERROR")


def test_missing_value_is_an_error_only_in_the_change_that_introduces_it(history):
    history.commit(chart(image=TAGGED, values="image: {tag: v1}")).commit(chart(image=TAGGED))
    assert history.status("check", "--since=HEAD~1") == 1
    history.commit({"deploy/values-prod.yaml": LIMIT % "2Gi"})
    assert history.status("check", "--since=HEAD~1") == 0


@pytest.mark.parametrize("url", ['"https://charts.example.com"', "*home"])
def test_remotes_supply_a_dependency(repository, url):
    files = chart() | chart("vendor/db")
    files["deploy/web/Chart.yaml"] += (
        "home: &home https://charts.example.com\n"
        f"dependencies: [{{name: db, alias: store, version: 1.0.0, repository: {url}}}]\n"
    )
    assert repository.write(files).check().coverage.unchecked
    repository.write({".qoslint.yaml": "remotes: {'https://charts.example.com': vendor}"})
    assert not repository.check().coverage.unchecked
    assert "default store 1Gi" in list_pods(repository)


CRON_JOB = """\
apiVersion: batch/v1
kind: CronJob
metadata: {name: {{ .Release.Name }}-%s}
spec:
  schedule: "@daily"
  jobTemplate:
    spec:
      template:
        spec: {restartPolicy: Never, containers: [{name: a, image: a}]}
"""


@pytest.mark.parametrize(
    ("length", "release", "is_rejected"),
    [(50, "", False), (51, "", True), (50, "release: web", True)],
)
def test_assumed_release_name_causes_no_rejection(repository, length, release, is_rejected):
    repository.write({**chart(), "deploy/web/templates/job.yaml": CRON_JOB % ("a" * length)})
    if release:
        setting = f"charts: [{{path: deploy/web, environments: {{prod: {{{release}}}}}}}]"
        repository.write({".qoslint.yaml": setting})
    assert ("rejected" in repository.check().coverage.pods) == is_rejected


def test_json_file_is_not_taken_for_values(repository):
    task = json.dumps({"resources": {"limits": {"memory": "2Gi"}}})
    assert list_pods(repository.write({**chart(), "deploy/prod.json": task})) == {"default web 1Gi"}


def test_global_values_that_fit_two_charts_are_listed(repository):
    files = {**chart(), **chart("deploy/api"), "deploy/values-prod.yaml": "global: {metrics: true}"}
    [group] = repository.write(files).check().coverage.unchecked
    assert group.names == ("deploy/values-prod.yaml",)


def test_values_without_a_key_of_the_chart_are_no_environment(repository):
    repository.write({**chart(), "deploy/web/values/prod.yaml": "database: x"})
    assert list_pods(repository) == {"default web 1Gi"}


def test_global_key_alone_does_not_make_a_values_file(repository):
    repository.write({**chart(), "images/production/config.yml": "global: {metrics: true}"})
    assert list_pods(repository) == {"default web 1Gi"}


def test_file_beside_chart_yaml_is_paired_by_its_keys(repository):
    compose = "services: {a: {deploy: {resources: {limits: {memory: 1g}}}}}\nresources: {}\nx: y"
    files = {"deploy/web/eu-west.yaml": LIMIT % "2Gi", "deploy/web/compose.yaml": compose}
    assert list_pods(repository.write(chart() | files)) == {"default web 1Gi", "eu-west web 2Gi"}


@pytest.mark.parametrize(
    ("values", "severity"),
    [("resources: {limits: {cpu: 1}\n", "error"), ("tag: {{ tag }}-x\n", "warning")],
    ids=["syntax error", "template"],
)
def test_values_file_that_does_not_parse(repository, values, severity):
    repository.write({**chart(), "deploy/web/values-prod.yaml": values})
    [finding] = repository.check().findings
    assert (finding.rule, str(finding.severity)) == ("QOS901", severity)


def test_failure_that_mentions_yaml_is_reported(repository):
    [finding] = repository.write(chart(image='{{ fail "values.yaml: no mode" }}')).check().findings
    assert (finding.rule, finding.location.file) == ("QOS901", "deploy/web/templates/pod.yaml")


def test_assumption_of_a_template_has_its_line(repository):
    files = chart(image='web{{ if .Capabilities.APIVersions.Has "a.example/v1" }}:2{{ end }}')
    notices = repository.write(files).check().notices
    assert [item.line for item in notices if "assumed absent" in item.message] == [7]


def test_missing_value_is_not_blamed_on_the_template_alone(repository):
    repository.write(chart(image='{{ fail "no tag" }}'))
    [finding] = repository.check().findings
    assert "give it a valid default in values.yaml" in finding.help


def test_values_of_a_test_suite_are_no_environment(repository):
    repository.write({**chart(), "suite/v1/cases/upgrade/values.yaml": LIMIT % "2Gi"})
    assert list_pods(repository) == {"default web 1Gi"}
    assert [gap.cause for gap in repository.check().coverage.gaps] == [GapCause.UNPAIRED]


def test_files_with_another_purpose_are_no_environments(repository):
    files = {
        "deploy/web/secret.yaml": LIMIT % "2Gi",
        "deploy/web/unsized.yaml": "resources: {}",
        "deploy/web/values/secrets.yaml": LIMIT % "2Gi",
        "deploy/web/values/qa.yaml": LIMIT % "2Gi" + "sops: {version: 3.9.0}",
        "deploy/web/dev/values.yaml": LIMIT % "2Gi" + "apiVersion: example.com/v1\nkind: Settings",
    }
    assert list_pods(repository.write(chart() | files)) == {"default web 1Gi"}


def test_variant_is_named_after_the_most_specific_part_of_the_path(repository):
    files = dict.fromkeys(["env/prod/web/values.yaml", "env/eu/paris.yaml"], LIMIT % "2Gi")
    assert list_pods(repository.write(chart() | files)) == {"prod web 2Gi", "paris web 2Gi"}


def test_chart_needs_to_read_only_most_keys(repository):
    values = LIMIT % "2Gi" + "port: 81\nowner: shop"
    repository.write({**chart(values="port: 80"), "deploy/prod.yaml": values})
    assert list_pods(repository) == {"prod web 2Gi"}


def test_file_with_mostly_unknown_keys_needs_the_chart_in_its_path(repository):
    names = "values-qa", "web/values/dev", "web-values-prod", "web-staging"
    files = {f"deploy/{name}.yaml": LIMIT % "2Gi" + "a: 1\nb: 2" for name in names}
    assert list_pods(repository.write(chart() | files)) == {"dev web 2Gi", "prod web 2Gi"}


def test_values_of_a_remote_release_are_not_paired_with_a_local_chart(repository):
    release = "{name: db, chart: 'oci://example.com/db', version: 1.0.0, values: [env/prod.yaml]}"
    files = {"helmfile.yaml": f"releases: [{release}]", "env/prod.yaml": LIMIT % "2Gi"}
    assert list_pods(repository.write(chart() | files)) == {"default web 1Gi"}


def test_broken_chart_that_only_default_values_deploy_is_no_error(repository):
    files = {
        "apps/Chart.yaml": "apiVersion: v2\nname: apps\nversion: 1.0.0\n",
        "apps/templates/web.yaml": APPLICATION,
        "apps/values.yaml": "{cluster: live, memory: 4Gi}",
    }
    [finding] = repository.write(chart(image="{{ end }}") | files).check().findings
    assert finding.severity.name == "WARNING"
    assert "only with its default values" in finding.help


def test_ci_values_are_ignored_if_an_environment_renders(repository):
    files = chart(image='{{ if not .Values.mode }}{{ fail "unusable" }}{{ end }}web')
    files["deploy/web/values-prod.yaml"] = LIMIT % "2Gi" + "mode: a"
    files["deploy/web/ci/a-values.yaml"] = LIMIT % "3Gi" + "mode: a"
    assert list_pods(repository.write(files)) == {"prod web 2Gi"}


def test_rejected_placeholder_is_reported_as_the_missing_value(repository):
    image = '{{ required "Set the tag." .Values.tag }}\n{{ fail (print "bad " .Values.tag) }}'
    [finding] = repository.write(chart(image=image)).check().findings
    assert "Set the tag" in finding.message


@pytest.mark.parametrize("helm", ["helm-3", "helm-4"])
@pytest.mark.parametrize(("image", "is_output"), [("a: b", True), ('{{ fail "no" }}', False)])
def test_help_explains_a_line_number_in_helms_output(
    repository, cached, tmp_path_factory, monkeypatch, helm, image, is_output
):
    programs = tmp_path_factory.mktemp("bin")
    (programs / "helm").symlink_to(Path(require_variable("QOSLINT_TEST_RENDERERS"), helm).resolve())
    monkeypatch.setenv("QOSLINT_RENDERER_PATH", str(programs))
    repository.write(chart(image=image))
    for report in (repository.check(), repository.check()):
        [finding] = report.findings
        assert ("refers to that output" in finding.help) == is_output


HAS_API = '.Capabilities.APIVersions.Has "a.example/v1"'
STOP = '{{ fail "no routes" }}'
HELPERS = """\
{{ define "has" }}{{ if .root.Capabilities.APIVersions.Has .api }}true{{ end }}{{ end }}
{{ define "route" }}{{ if .Capabilities.APIVersions.Has "b.example/v1" }}{{ end }}%s{{ end }}
"""


@pytest.mark.parametrize(
    "condition",
    [
        "{{ if " + HAS_API + " }}{{ else }}",
        "{{ $has := " + HAS_API + " }}{{ if not $has }}",
        '{{ if not (include "has" (dict "root" . "api" "a.example/v1")) }}',
    ],
    ids=["else", "variable", "argument"],
)
def test_only_the_api_that_a_library_requires_is_assumed(repository, condition):
    library = "deploy/web/charts/lib"
    files = {
        f"{library}/Chart.yaml": "apiVersion: v2\nname: lib\nversion: 1.0.0\ntype: library\n",
        f"{library}/templates/_route.tpl": HELPERS % (condition + STOP + "{{ end }}"),
        "deploy/web/templates/route.yaml": '{{ include "route" . }}',
    }
    report = repository.write(chart() | files).check()
    assert not report.findings
    assert "assumed to serve a.example/v1, which" in join_notices(report)


def check_change(history, files):
    result = history.commit(files).run("check", "--since=HEAD~1", "--format=json")
    return [item for item in json.loads(result.stdout)["findings"] if item["severity"] == "error"]


@pytest.mark.parametrize("helm", ["embedded", "helm-4"])
def test_broken_yaml_is_not_blamed_on_a_missing_value(history, tmp_path_factory, monkeypatch, helm):
    if helm != "embedded":
        programs, renderers = (
            tmp_path_factory.mktemp("bin"),
            require_variable("QOSLINT_TEST_RENDERERS"),
        )
        (programs / "helm").symlink_to(Path(renderers, helm).resolve())
        monkeypatch.setenv("QOSLINT_RENDERER_PATH", str(programs))
    history.commit(
        chart(image=TAGGED) | chart("deploy/api") | {"deploy/web/values-prod.yaml": "a: b"}
    )
    file = "deploy/web/templates/worker.yaml"
    [error] = check_change(history, {file: (POD % "worker").replace("  resources", "resources")})
    assert error["at"]["file"] == file
    assert re.match("With deploy/web/values-prod.yaml, .*did not find expected", error["message"])
    assert "image.tag" in error["help"]
    assert history.run("check").exit_code == 0  # Without the base, a placeholder may be the cause.


def require_tokens(count):
    lines = (f"# {{{{ .Values.token{number} | b64enc }}}}\n" for number in range(count))
    return {"deploy/web/templates/tokens.yaml": "".join(lines)}


def test_more_than_a_dozen_values_are_made_up(repository):
    assert list_pods(repository.write(chart() | require_tokens(13))) == {"default web 1Gi"}


@pytest.mark.parametrize(
    ("limit", "reason"), [("_MAX_MISSING_VALUES", "0 values"), ("_MAX_RETRY_SECONDS", "0 seconds")]
)
def test_chart_beyond_a_limit_is_only_listed(repository, monkeypatch, limit, reason):
    monkeypatch.setattr(f"qoslint.rendering.rendering.{limit}", 0)
    report = repository.write(chart() | require_tokens(1)).check()
    assert not report.findings
    assert reason in report.coverage.gaps[0].message


def test_change_that_exceeds_the_limit_of_values_is_blocked(history, monkeypatch):
    monkeypatch.setattr("qoslint.rendering.rendering._MAX_MISSING_VALUES", 1)
    history.commit(chart() | require_tokens(1))
    assert check_change(history, require_tokens(2))
    assert not check_change(history, require_tokens(3))


def test_defaults_beyond_the_limit_do_not_hide_a_broken_environment(repository, monkeypatch):
    monkeypatch.setattr("qoslint.rendering.rendering._MAX_MISSING_VALUES", 0)
    files = chart(image='{{ fail "broken" }}') | {"deploy/web/values-prod.yaml": "token0: a"}
    [finding] = repository.write(files | require_tokens(1)).check().findings
    assert "broken" in finding.message


@pytest.mark.parametrize(
    ("image", "production", "file", "default"),
    [
        ("web{{ .Values.image.tag }}", "a: b", "values.yaml", '""'),
        ('{{ required "tag" .Values.image.tag }}', 'image: {tag: ""}', "values-prod.yaml", "v1"),
    ],
)
def test_default_clears_a_newly_missing_value(history, image, production, file, default):
    history.commit(chart() | {"deploy/web/values-prod.yaml": production})
    [error] = check_change(history, chart(image=image))
    assert f"give it a default in deploy/web/{file}" in error["help"]
    history.git("reset", "--soft", "HEAD~1")
    values = LIMIT % "1Gi" + f"image: {{tag: {default}}}"
    assert not check_change(history, {f"deploy/web/{file}": values})


def test_set_clears_a_missing_value_of_a_configured_chart(history):
    config = "charts: [{path: deploy/web, environments: {prod: {%s}}}]"
    history.commit(chart() | {".qoslint.yaml": config % ""})
    [error] = check_change(history, chart(image=TAGGED))
    [setting] = re.findall(r"`(set: .*?)`", error["help"])
    history.git("reset", "--soft", "HEAD~1")
    assert not check_change(history, {".qoslint.yaml": config % setting})


def test_key_that_the_configuration_leaves_to_the_pipeline_is_not_newly_missing(history):
    config = "charts: [{path: deploy/web, environments: {prod: {set: {token0: '${token0}'}}}}]"
    history.commit(chart() | {".qoslint.yaml": config})
    [error] = check_change(history, require_tokens(2))
    assert "without token1" in error["message"]


ARGUMENTS = "web\n      args: [{{ .Values.job.argument }}]"
"""A placeholder is invalid in a flow sequence."""


@pytest.mark.parametrize(("text", "is_blocked"), [("apiVersion: v1", False), ("}}]", True)])
def test_old_failure_of_a_placeholder_blocks_only_at_its_own_line(history, text, is_blocked):
    history.commit(chart(image=ARGUMENTS))
    edited = (POD % ARGUMENTS).replace(text, f"{text} # Edited")
    assert bool(check_change(history, {"deploy/web/templates/pod.yaml": edited})) == is_blocked


@pytest.mark.parametrize("file", ["deploy/web/values.yaml", "deploy/web/values-prod.yaml"])
def test_lost_value_is_reported_instead_of_the_yaml_that_its_placeholder_breaks(history, file):
    values = LIMIT % "1Gi" + "job: {argument: a}\n"
    history.commit(chart(image=ARGUMENTS.replace("web", TAGGED)) | {file: values})
    [error] = check_change(history, {file: values.replace("job", "jobs")})
    assert "does not render without job.argument" in error["message"]
    assert error["at"]["line"] == 8


def test_old_failure_of_a_placeholder_does_not_hide_the_error_of_another_environment(history):
    values = {"deploy/web/values-dev.yaml": "a: b", "deploy/web/values-prod.yaml": "stop: true"}
    history.commit(chart(image=ARGUMENTS) | values)
    guard = '{{ if .Values.stop }}{{ fail "stopped" }}{{ end }}'
    [error] = check_change(history, {"deploy/web/templates/guard.yaml": guard})
    assert "stopped" in error["message"]


def test_tag_that_a_new_environment_lacks_is_not_blamed_for_a_broken_template(history):
    history.commit(chart(image=TAGGED) | {"deploy/web/values-prod.yaml": "image: {tag: a}"})
    broken = (POD % TAGGED).replace("  resources", "resources")
    files = {"deploy/web/templates/pod.yaml": broken, "deploy/web/values-dev.yaml": "a: b"}
    [error] = check_change(history, files)
    assert "did not find expected" in error["message"]
