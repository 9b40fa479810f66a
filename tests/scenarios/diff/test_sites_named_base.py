"""A `values-base.yaml` can be a site or a layer, and neither guess blocks a correct change."""

import pytest

from tests.builders import format_pod
from tests.scenarios.diff.builders import TIGHT, check, list_errors
from tests.scenarios.inputs.builders import REMOTES, URL, app, list_pods

pytestmark = pytest.mark.slow

APPLICATION = app("{{ $name }}", "{{ $name }}", source="helm: {valueFiles: [values-SITE.yaml]}")
APPLICATION_SET = f"""\
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {{name: all, namespace: argocd}}
spec:
  generators:
    - list:
        elements:
          {{{{- range $name, $_ := .Values.apps }}}}
          - name: {{{{ $name }}}}
          {{{{- end }}}}
  template:
    metadata: {{name: "{{{{ `{{{{name}}}}` }}}}"}}
    spec:
      source:
        repoURL: {URL}
        path: "{{{{ `{{{{name}}}}` }}}}"
        helm: {{valueFiles: [values-SITE.yaml]}}
      destination: {{server: "https://kubernetes.default.svc", namespace: shop}}
"""
APPLICATIONS = "{{- range $name, $_ := .Values.apps }}\n" + APPLICATION + "{{- end }}\n"
NAMED, UNNAMED = "site: base\napps: {web: true}\n", "apps: {web: true}\n"
SIZED = "res: {requests: {cpu: 1, memory: 1Gi}, limits: {memory: 1Gi}}"
BASE, RIDGE = "sites/values-base.yaml", "sites/values-ridge.yaml"


def build_chart(name, *sites):
    pod = format_pod(name, requests="memory: {{ .Values.memory }}", limits="memory: 1Gi")
    return {
        f"{name}/Chart.yaml": f"apiVersion: v2\nname: {name}\nversion: 1.0.0\n",
        f"{name}/templates/pod.yaml": pod,
        f"{name}/values.yaml": "memory: 1Gi\n",
        **{f"{name}/values-{site}.yaml": "{}\n" for site in sites},
    }


def build_sites(base, template=APPLICATIONS):
    return {
        ".qoslint.yaml": REMOTES,
        "sites/Chart.yaml": "apiVersion: v2\nname: sites\nversion: 1.0.0\n",
        "sites/templates/all.yaml": template.replace("SITE", "{{ $.Values.site }}"),
        "sites/values.yaml": "site: ''\napps: {}\n",
        BASE: base,
        RIDGE: "site: ridge\napps: {web: true}\n",
        **build_chart("web", "base", "ridge"),
    }


def list_staged_errors(history, change):
    history.repository.write(change)
    history.git("add", "--all")
    return [error["rule"] for error in list_errors(history, "--staged")]


def list_failures(history):
    findings = check(history)[1]["findings"]
    return [item for item in findings if item["rule"] == "QOS901"]


@pytest.mark.parametrize(
    ("name", "own", "sibling", "is_site"),
    [
        ("base", "env: base\nhost: a", "env: prod\nhost: b", True),
        ("shared", "global: {env: shared, host: a}", "global: {env: prod, host: b}", True),
        ("base", "env: base\napps: {a: true, b: true}", "env: prod\napps: {c: true}", True),
        ("base", "env: base\nhost: a", "env: prod", False),
        ("base", "env: base\nhost: a", "env: live\nhost: b", False),
        ("base", "env: dev\nhost: a", "env: prod\nhost: b", False),
        ("base", "env: base\nweb: {a: 1, b: 1, c: 1}", "env: prod\nweb: {a: 2}", False),
        ("base", "env: base\nhost: a\nreplicas: 1", "env: prod\nreplicas: 3", False),
        ("base", "g: {env: base}\nhost: a\nzone: a", "g: {env: prod}\nhost: b", False),
        ("base", "env: base\na: 1\nb: 1\n" + SIZED, "env: prod\na: 2\nb: 2", False),
        ("base", "env: base\n" + SIZED, "env: prod\nres: {requests: {cpu: 2, memory: 2}}", False),
        ("base", "env: base\n" + SIZED, "env: prod\n" + SIZED, True),
        ("default", "env: default\nhost: a", "env: prod\nhost: b", False),
    ],
)
def test_a_file_is_a_site_if_it_is_written_like_its_siblings(
    repository, name, own, sibling, is_site
):
    values = {f"web/values-{name}.yaml": own, "web/values-prod.yaml": sibling}
    repository.write(build_chart("web") | values)
    assert set(list_pods(repository)) == ({name, "prod"} if is_site else {"prod"})


def test_a_site_keeps_its_applications_to_itself(history):
    history.commit(build_sites(NAMED))
    change = {BASE: "site: base\napps: {web: true, camera: true}\n"} | build_chart("camera", "base")

    assert list_staged_errors(history, change) == []
    assert list_pods(history.repository) == {"base": "camera web", "ridge": "web"}


@pytest.mark.parametrize("template", [APPLICATIONS, APPLICATION_SET], ids=["app", "set"])
def test_the_failure_of_what_only_a_layer_generates_is_a_warning(history, template):
    history.commit(build_sites(UNNAMED, template))
    change = {BASE: "apps: {web: true, camera: true}\n"} | build_chart("camera", "base")

    assert list_staged_errors(history, change) == []
    [failure] = list_failures(history)
    assert failure["severity"] == "warning"
    assert f"{RIDGE} is used together with {BASE}" in failure["help"]

    # The advice: state the files.
    charts = "charts: [{path: sites, environments: {ridge: {values: [%s]}}}]"
    history.commit({".qoslint.yaml": REMOTES + charts % "values-base.yaml, values-ridge.yaml"})
    assert [item["severity"] for item in list_failures(history)] == ["error"]


def test_the_failure_of_what_an_environment_generates_is_an_error(history):
    history.commit(build_sites(UNNAMED))
    change = {RIDGE: "site: ridge\napps: {web: true, camera: true}\n"} | build_chart("camera")
    assert list_staged_errors(history, change) == ["QOS901"]


def test_what_only_a_layer_generates_must_keep_rendering(history):
    history.commit(build_sites("apps: {camera: true}\n") | build_chart("camera", "ridge"))
    change = {"camera/templates/broken.yaml": "{{ .Values.a.b }}\n"}
    assert list_staged_errors(history, change) == ["QOS901"]


SWITCHES = pytest.mark.parametrize(("old", "new"), [(UNNAMED, NAMED), (NAMED, UNNAMED)])


@SWITCHES
@pytest.mark.parametrize(
    "mistake",
    [
        {"web/values.yaml": "memory: 2Gi\n"},
        {"web/values-base.yaml": "memory: 2Gi\n"},
        {"web/templates/broken.yaml": "{{ .Values.a.b }}\n"},
    ],
)
def test_switching_the_guess_makes_no_old_error_new(history, old, new, mistake):
    history.commit(build_sites(old) | mistake)
    assert list_staged_errors(history, {BASE: new}) == []


@SWITCHES
def test_switching_the_guess_does_not_break_the_applications_of_a_site(history, old, new):
    old, new = (text.replace("web:", "camera:") for text in (old, new))
    history.commit(build_sites(old) | build_chart("camera", "base"))
    assert list_staged_errors(history, {BASE: new}) == []


def test_a_site_that_is_now_taken_for_a_layer_breaks_no_other_site(history):
    history.commit(
        build_sites("site: base\napps: {camera: true}\n") | build_chart("camera", "base")
    )
    edited = "site: base\napps: {camera: true, web: true}\nhost: a\nzone: b\n"
    assert list_staged_errors(history, {BASE: edited}) == []


@SWITCHES
def test_switching_the_guess_excuses_no_deleted_values_file(history, old, new):
    history.commit(build_sites(old))
    history.git("rm", "web/values-ridge.yaml")
    assert list_staged_errors(history, {BASE: new}) == ["QOS010"]


@SWITCHES
def test_switching_the_guess_makes_no_old_error_of_a_single_chart_new(history, old, new):
    values = {"web/values-base.yaml": old, "web/values-ridge.yaml": "site: ridge\napps: {}\n"}
    history.commit(build_chart("web") | values | {"web/values.yaml": "memory: 2Gi\n"})
    assert list_staged_errors(history, {"web/values-base.yaml": new}) == []


@SWITCHES
def test_switching_the_guess_beside_another_edit_makes_no_old_error_new(history, old, new):
    history.commit(build_sites(old) | {"web/values.yaml": "memory: 2Gi\n"})
    assert list_staged_errors(history, {BASE: new, "web/values-ridge.yaml": "tag: 2\n"}) == []


@SWITCHES
@pytest.mark.parametrize(
    ("mistake", "rule"),
    [
        ({"web/values-ridge.yaml": "memory: 2Gi\n"}, "QOS201"),
        ({"web/templates/broken.yaml": "{{ .Values.a.b }}\n"}, "QOS901"),
        ({RIDGE: "site: ridge\napps: {web: true, typo: true}\n"}, "QOS901"),
        ({"limits.yaml": app("limits", "limits", "name: ridge"), "limits/a.yaml": TIGHT}, "QOS203"),
    ],
)
def test_switching_the_guess_excuses_no_new_error(history, old, new, mistake, rule):
    history.commit(build_sites(old))
    history.commit({BASE: new} | mistake)
    assert {error["rule"] for error in list_errors(history, "--since=HEAD~1")} == {rule}


SITE, LAYER = "site: base\nhost: a\n", "site: base\nhost: a\nzone: x\n"
OWN, PROD = "web/values-base.yaml", "web/values-prod.yaml"
SINGLE = build_chart("web") | {PROD: "site: prod\nhost: b\n"}
WORKER = format_pod("worker", requests="memory: 2Gi", limits="memory: 1Gi")
OPTIONAL_WORKER = {"web/templates/b.yaml": "{{ if .Values.worker }}\n" + WORKER + "{{ end }}"}


@pytest.mark.parametrize(
    ("files", "old", "new", "rule"),
    [
        (OPTIONAL_WORKER, SITE, LAYER + "worker: true", "QOS201"),
        ({"web/values.yaml": "memory: 2Gi"}, LAYER + "memory: 1Gi", SITE, "QOS201"),
        (
            {"web/templates/b.yaml": "# {{ .Values.db.host }}"},
            SITE + "db: {host: x}",
            SITE,
            "QOS901",
        ),
    ],
)
def test_the_key_that_switches_the_guess_can_be_a_mistake(history, files, old, new, rule):
    history.commit(SINGLE | files | {OWN: old})
    assert list_staged_errors(history, {OWN: new}) == [rule]


@pytest.mark.parametrize(("old", "new"), [("", "zone: y\n"), ("zone: y\n", "")])
def test_an_unrelated_file_beside_a_switch_makes_no_old_error_new(history, old, new):
    values = {OWN: LAYER, "web/values.yaml": "memory: 2Gi", PROD: SINGLE[PROD] + old}
    history.commit(SINGLE | values)
    assert list_staged_errors(history, {PROD: SINGLE[PROD] + new, "README.md": "Web\n"}) == []


@SWITCHES
def test_switching_the_guess_changes_no_pod(history, old, new):
    history.commit(build_sites(old))
    history.repository.write({BASE: new})
    assert history.changes()["workloads"] == []
