"""Fleet, k3s, helmfile, and the commands in the configuration."""

import json
import sys

import pytest

from tests.cli.builders import CHART, POD, RELEASE, VALUES

FLEET = "defaultNamespace: shop\nhelm:\n  chart: charts/web\n  releaseName: web\n"
HELM_CHART = """\
apiVersion: helm.cattle.io/v1
kind: %s
metadata: {name: web, namespace: kube-system}
spec: %s
"""


def configure(*run, **fields):
    return {".qoslint.yaml": json.dumps({"commands": [{"run": run, **fields}]})}


@pytest.fixture
def pods(repository, qoslint):
    """Write files, and return `cluster namespace/name memory-request` for each pod."""

    def run(files, *options):
        repository.write(files)
        return sorted(
            f"{cluster['name']} {pod['namespace']}/{pod['name']} "
            + pod.get("requests", {}).get("memory", "unknown")
            for cluster in json.loads(qoslint("facts", *options).stdout)["clusters"]
            for pod in cluster["pods"]
        )

    return run


@pytest.fixture
def check(repository, qoslint):
    def run(files, *options):
        repository.write(files)
        result = qoslint("check", "-v", "-o", "concise", *options)
        return result.returncode, result.stdout + result.stderr

    return run


@pytest.mark.slow
def test_fleet_customizations_are_clusters(pods):
    bundle = f"""{FLEET}\
  values: {{app: {{memory: 100Mi}}}}
  valuesFiles: [common.yaml]
targetCustomizations:
- {{name: prod, clusterName: a, helm: {{values: {{app: {{memory: 300Mi}}}}}}}}
- {{name: edge, clusterName: b, helm: {{values: {{app: {{memory: "${{ .ClusterValues.m }}"}}}}}}}}
- {{name: skipped, clusterName: c, doNotDeploy: true}}
- {{name: qa, clusterName: e}}
- {{name: rest, clusterSelector: {{}}}}
- {{name: unreachable, clusterName: d}}
"""
    assert pods({**CHART, "fleet.yaml": bundle, "common.yaml": VALUES % "200Mi"}) == [
        "edge shop/web unknown",
        "prod shop/web 300Mi",
        "qa shop/web 200Mi",
        "rest shop/web 200Mi",
    ]
    config = {".qoslint.yaml": "clusters: [{name: prod, paths: [.]}]"}
    assert pods(config) == ["prod shop/web 300Mi"]


@pytest.mark.slow
def test_fleet_sets_namespace_of_manifests_and_nested_bundles(pods):
    files = {
        "a/fleet.yaml": "defaultNamespace: outer",
        "a/deep/pod.yaml": POD % ("one", "100Mi"),
        "a/b/fleet.yaml": "namespace: inner",
        "a/b/kustomization.yaml": "resources: [pod.yaml]",
        "a/b/pod.yaml": POD % ("two", "200Mi"),
    }
    assert pods(files) == ["default inner/two 200Mi", "default outer/one 100Mi"]


@pytest.mark.slow
def test_fleet_keeps_expressions_if_preprocessing_is_disabled(pods):
    files = {
        "fleet.yaml": FLEET + "  disablePreProcess: true\n  values: {size: '${5Mi}'}\n",
        "charts/web/templates/pod.yaml": POD % ("web", "{{ .Values.size | substr 2 5 }}"),
    }
    assert pods(CHART | files) == ["default shop/web 5Mi"]


def test_fleet_overlay_of_chart_is_not_built_alone(check):
    files = {
        "fleet.yaml": f"{FLEET}kustomize: {{dir: prod}}",
        "prod/kustomization.yaml": "patches: [{path: pod.yaml}]",
        "prod/pod.yaml": POD % ("web", "2Gi"),
    }
    status, output = check({**CHART, **files})
    assert (status, "Kustomize on top of a chart" in output) == (0, True), output


def test_fleet_bundle_with_many_nested_bundles(pods):
    names = [f"{'team' * 20}[{number}" for number in range(15)]
    files = {f"{name}/fleet.yaml": "namespace: inner" for name in names}
    files |= {"fleet.yaml": "namespace: outer", f"{names[0]}/pod.yaml": POD % ("a", "100Mi")}
    assert pods(files) == ["default inner/a 100Mi"]


def test_chart_url_is_reported_without_credentials(check):
    _, output = check({"fleet.yaml": "helm: {chart: 'https://u:hunter@a.example/x.tgz?t=hunter'}"})
    assert ("x.tgz" in output, "hunter" in output) == (True, False)


@pytest.mark.parametrize("chart", ["git::https://git.example/a.git@charts/web?ref=v1", "git/web"])
def test_helmfile_chart_in_git_is_a_gap_that_fetching_does_not_close(repository, chart):
    repositories = [{"name": "git", "url": "git+https://git.example/a@charts?ref=v1"}]
    helmfile = {"repositories": repositories, "releases": [{"name": "web", "chart": chart}]}
    report = repository.write({"helmfile.yaml": json.dumps(helmfile)}).check()
    [finding], [group] = report.findings, report.coverage.unchecked
    assert "cannot fetch it" in finding.help
    assert "qoslint fetch" not in finding.message + group.remedy


def test_manifest_named_fleet_is_not_a_bundle(pods):
    assert pods({"fleet.yaml": POD % ("one", "100Mi")}) == ["default default/one 100Mi"]


@pytest.mark.slow
@pytest.mark.parametrize(("extra", "memory"), [("", "200Mi"), (", set: {app.memory: 3Mi}", "3Mi")])
def test_k3s_value_precedence(pods, extra, memory):
    spec = "{repo: https://charts.example, chart: web, valuesContent: 'app: {memory: 1Mi}'%s}"
    files = {
        ".qoslint.yaml": "remotes: {'https://charts.example': charts}",
        "chart.yaml": HELM_CHART % ("HelmChart", spec % extra),
        "config.yaml": HELM_CHART % ("HelmChartConfig", "{valuesContent: 'app: {memory: 200Mi}'}"),
    }
    assert pods({**CHART, **files}) == [f"default kube-system/web {memory}"]


@pytest.mark.parametrize(
    ("file", "text"),
    [
        ("fleet.yaml", "helm: {repo: https://charts.example, chart: db, values: %s}"),
        ("fleet.yaml", "helm: {chart: oci://charts.example/db, values: %s}"),
        ("helmfile.yaml", "releases: [{name: db, chart: acme/db, values: [%s]}]"),
        ("a.yaml", HELM_CHART % ("HelmChart", "{chart: oci://charts.example/db, values: %s}")),
        ("a.yaml", HELM_CHART % ("HelmChartConfig", "{valuesContent: '%s'}")),
    ],
)
def test_values_of_remote_charts_are_checked(check, file, text):
    _, output = check({file: text % "{resources: {requests: {cpu: 2}, limits: {cpu: 1}}}"})
    assert "QOS902" in output
    assert "QOS907" in output


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "text", "line"),
    [
        ("fleet.yaml", f"{FLEET}  values:\n    app: {{memory: 2Gi}}\n", 6),
        ("helmfile.yaml", RELEASE % "values:\n  - app: {memory: 2Gi}", 5),
        ("helmfile.yaml", RELEASE % "set:\n  - name: app.memory\n    value: 2Gi", 6),
    ],
)
def test_findings_point_at_declared_value(repository, file, text, line):
    findings = repository.write({**CHART, file: text}).commit().check("charts/web").findings
    assert [(f.rule, f.location.file, f.location.span.start.line) for f in findings] == [
        ("QOS201", file, line)
    ]


@pytest.mark.parametrize(
    ("file", "text", "expected"),
    [
        ("fleet.yaml", f"{FLEET}  valuesFiles: [../x.yaml]", "'../x.yaml' is not in the"),
        ("helmfile.yaml", RELEASE % "values: [/etc/passwd]", "'/etc/passwd' is not in the"),
        ("helmfile.yaml", RELEASE % "values: [v.yaml.gotmpl]", "not plain YAML"),
        ("helmfile.yaml", RELEASE % "jsonPatches: [a]", "jsonPatches is not supported"),
        ("helmfile.yaml", RELEASE % "namespace: {{ .Values.a }}", "does not run helmfile"),
        ("helmfile.yaml.gotmpl", RELEASE % "namespace: {{ .Values.a }}", "does not run helmfile"),
        ("helmfile.yaml", RELEASE % "" + "bases: [helmfile.yaml]", "does not run helmfile"),
        ("helmfile.yaml", RELEASE % "" + "bases: [absent.yaml]", "does not run helmfile"),
    ],
)
@pytest.mark.slow
def test_unsupported_release_is_unchecked_and_no_error(check, file, text, expected):
    status, output = check({**CHART, file: text, "v.yaml.gotmpl": "a: {{ env `A` }}"})
    assert (status, expected in output) == (0, True), output
    assert check({}, "--require-complete")[0] == 1


@pytest.mark.slow
def test_untemplated_helmfile_matches_real_helmfile(pods, check, real_tools):
    files = {
        **CHART,
        "helmfile.yaml": "bases: [base.yaml]\nhelmfiles: [teams/*.yaml]\n",
        "base.yaml": "helmDefaults: {wait: true}",
        "teams/a.yaml": """
            templates:
              web: &web {chart: ../charts/web}
            releases:
            - {<<: *web, name: glob, values: [{app: {memory: 50Mi}}, ../env/2*.yaml]}
            - {<<: *web, name: inline, values: [../env/1.yaml, {app: {memory: 300Mi}}]}
            - <<: *web
              name: set
              missingFileHandler: Warn
              values: [../env/1.yaml, absent.yaml]
              set: [{name: app.memory, value: 400Mi}]
            - {<<: *web, name: removed, installed: false}
        """,
        "env/1.yaml": VALUES % "100Mi",
        "env/2.yaml": VALUES % "200Mi",
    }
    expected = [f"default default/{pod}" for pod in ("glob 200Mi", "inline 300Mi", "set 400Mi")]
    assert pods(files) == expected
    assert check({}, "--require-complete")[0] == 0
    config = configure("helmfile", "template", file="helmfile.yaml", inputs=["charts"])
    assert pods(config, "--allow-exec") == expected, check({}, "--allow-exec")[1]


@pytest.mark.slow
def test_templated_helmfile_runs_as_command(pods, real_tools):
    file = "helmfile.yaml.gotmpl"
    config = configure("helmfile", "template", file=file, inputs=["charts"], namespace="shop")
    text = RELEASE % "values: [{app: {memory: {{ mul 2 100 }}Mi}}]"
    assert pods({**CHART, **config, file: text}, "--allow-exec") == ["default shop/web 200Mi"]


@pytest.mark.slow
@pytest.mark.parametrize("body", ["{a: {b: [pod]}}", "pod"])
def test_jsonnet_runs_as_command(check, real_tools, body):
    # The conda package has the library, but no command-line program.
    script = "import _jsonnet; print(_jsonnet.evaluate_file('main.jsonnet'))"
    files = {
        **configure("python", "-c", script, file="main.jsonnet"),
        "main.jsonnet": "local pod = {apiVersion: 'v1', kind: 'Pod', metadata: {name: 'a'}, "
        "spec: {containers: [{name: 'c', image: 'x'}]}};" + body,
    }
    status, output = check(files, "--allow-exec", "--require-complete")
    assert (status, output.startswith("main.jsonnet:1"), "QOS103" in output) == (0, True, True)


def test_command_needs_allow_exec(check, tmp_path):
    files = {**configure("touch", "ran", file="in"), "in": ""}
    status, output = check(files, "--require-complete")
    assert (status, "--allow-exec" in output, (tmp_path / "ran").exists()) == (1, True, False)
    assert "printed no Kubernetes objects" in check({}, "--allow-exec")[1]
    assert (tmp_path / "ran").exists()


@pytest.mark.parametrize(
    ("run", "expected"),
    [
        (["./absent"], "cannot run ./absent"),
        (["sh", "-c", 'echo "<$SHARED$TOKEN>" >&2; exit 3'], "status 3: <shared>"),
        (["sh", "-c", "(echo cause; seq 500) >&2; exit 3"], "status 3: cause 1 2"),
    ],
)
def test_failed_command_is_an_error(check, monkeypatch, run, expected):
    monkeypatch.setenv("SHARED", "shared")
    monkeypatch.setenv("TOKEN", "secret")
    status, output = check({**configure(*run, file="in", env=["SHARED"]), "in": ""}, "--allow-exec")
    assert (status, expected in output) == (1, True), output
    assert "the arguments, `directory` and `env`" in output


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux limits a program from outside")
@pytest.mark.usefixtures("wait_for_limits")
def test_command_with_endless_output_is_an_error(check):
    status, output = check({**configure("yes", file="in"), "in": ""}, "--allow-exec")
    assert (status, "exceeded the output limit" in output) == (1, True), output
    assert "the arguments, `directory` and `env`" in output


@pytest.mark.parametrize("clusters", ["", "clusters: [{each: 'clusters/*'}]"])
def test_commands_select_their_clusters(pods, clusters):
    config = f"""
        {clusters}
        commands:
        - {{run: [sed, s/SIZE/100Mi/, pod.yaml], file: pod.yaml, cluster: dev}}
        - {{run: [sed, s/SIZE/200Mi/, pod.yaml], file: pod.yaml, cluster: prod}}
    """
    files = {"pod.yaml": POD % ("a", "SIZE"), "clusters/dev/x": "", "clusters/prod/x": ""}
    assert pods({**files, ".qoslint.yaml": config}, "--allow-exec") == [
        "dev default/a 100Mi",
        "prod default/a 200Mi",
    ]


@pytest.mark.slow
def test_command_runs_in_both_revisions(repository, check):
    files = {"render": "#!/bin/sh\ncat pod.in\n", "pod.in": POD % ("a", "2Gi")}
    repository.write({**files, **configure("./render", file="pod.in")})
    (repository.root / "render").chmod(0o755)
    repository.commit()
    assert check({}, "--allow-exec", "--since", "HEAD")[0] == 0
    assert check({}, "--since", "HEAD", "--require-complete")[0] == 0
    assert check({"pod.in": POD % ("b", "2Gi")}, "--allow-exec", "--since", "HEAD")[0] == 1
    assert check({}, "--since", "HEAD", "--require-complete")[0] == 1


TEMPLATED = {
    **CHART,
    "deploy.yaml.gotmpl": """\
bases: [stages.yaml]
---
releases:
- name: web
  chart: ./charts/web
  missingFileHandler: Warn
  values:
  - absent.yaml
  - tag: {{ requiredEnv "TAG" }}
  - sizes.yaml.gotmpl
  - {{ .Environment.Name }}.yaml
- {name: debug, chart: ./charts/web, condition: debug.enabled, values: [{app: {memory: 4Gi}}]}
""",
    "stages.yaml": """\
environments:
  east: {values: [{size: 2Gi, debug: {enabled: true}}]}
  west: {values: [{size: 1Mi, debug: {enabled: false}}]}
""",
    "sizes.yaml.gotmpl": "{{ if true }}\napp:\n  memory: {{ .Values.size }}\n{{ end }}\n",
    "west.yaml": VALUES % "3Gi",
}


@pytest.mark.slow
def test_helmfile_is_recognized_by_content(pods):
    files = {"live.yaml": RELEASE % "values: [{app: {memory: 1Gi}}]", "news.yaml": "releases: [v1]"}
    assert pods(CHART | files) == ["default default/web 1Gi"]


@pytest.mark.slow
@pytest.mark.usefixtures("real_tools")
def test_allow_exec_evaluates_a_helmfile_for_each_environment(check):
    status, output = check(TEMPLATED)
    assert status == 0
    assert "Pass --allow-exec" in output

    _, output = check({}, "--allow-exec")
    errors = [line.split(":")[:2] for line in output.splitlines() if ": error: " in line]
    assert errors == [["deploy.yaml.gotmpl", "12"], ["sizes.yaml.gotmpl", "3"], ["west.yaml", "2"]]
    assert "Not checked" not in output


@pytest.mark.slow
@pytest.mark.usefixtures("real_tools")
def test_included_helmfile_gets_the_values_of_its_parent(pods):
    files = {
        "helmfile.yaml": "helmfiles: [{path: a/helmfile.yaml.gotmpl, values: [{size: 5Mi}]}]",
        "a/helmfile.yaml.gotmpl": RELEASE.replace("./", "../")
        % "values: [{app: {memory: {{ .Values.size }} }}]",
    }
    assert pods(CHART | files, "--allow-exec") == ["default default/web 5Mi"]


@pytest.mark.slow
@pytest.mark.parametrize(("selectors", "expected"), [("[]", 0), ("[name=db]", 1)])
def test_helmfile_with_selectors_fails_require_complete(check, selectors, expected):
    files = {
        "helmfile.yaml": f"helmfiles: [{{path: team.yaml, selectors: {selectors}}}]",
        "team.yaml": RELEASE % "values: [{app: {memory: 1Gi}}]",
        "charts/web/values.yaml": VALUES % "1Gi",
    }
    status, output = check(CHART | files, "--require-complete")
    assert (status, "--allow-exec" in output) == (expected, bool(expected)), output


INHERITING = """
    defaultInherit: small
    kubeVersion: 1.29.4
    templates:
      small: {chart: ./charts/web, values: [{app: {memory: 100Mi}}]}
      large: {namespace: big, values: [large.yaml]}
      tiny: {inherit: [template: large], set: [{name: app.memory, value: 1Mi}]}
    releases:
    - {name: default}
    - {name: own, values: [{app: {memory: 200Mi}}], kubeVersion: v1.31.0}
    - {name: large, namespace: own, inherit: [template: large]}
    - {name: nested, inherit: [template: tiny]}
    - {name: except, inherit: [{template: tiny, except: [set]}]}
"""


@pytest.mark.slow
def test_helmfile_inheritance_and_version_match_real_helmfile(pods, check, real_tools):
    name = "{{ .Release.Name }}-{{ .Capabilities.KubeVersion.Minor }}"
    pod = POD % (name + "\n  namespace: {{ .Release.Namespace }}", "{{ .Values.app.memory }}")
    files = {
        **CHART,
        "charts/web/templates/pod.yaml": pod,
        "helmfile.yaml": INHERITING,
        "large.yaml": VALUES % "900Mi",
    }
    expected = [
        "default big/except-29 900Mi",
        "default big/nested-29 1Mi",
        "default default/default-29 100Mi",
        "default default/own-31 200Mi",
        "default own/large-29 900Mi",
    ]
    assert pods(files) == expected
    assert check({}, "--require-complete")[0] == 0
    assert pods({"helmfile.yaml": INHERITING + "    # .gotmpl\n"}, "--allow-exec") == expected
    assert check({}, "--require-complete", "--allow-exec")[0] == 0
    config = configure("helmfile", "template", file="helmfile.yaml", inputs=["charts"])
    assert pods(config, "--allow-exec") == expected


@pytest.mark.parametrize("templates", ["{}", "{a: {inherit: [template: a]}}"])
@pytest.mark.slow
def test_missing_or_circular_helmfile_template(check, templates):
    text = f"templates: {templates}\n" + RELEASE % "inherit: [template: a]"
    status, output = check({**CHART, "helmfile.yaml": text})
    assert (status, "template 'a' does not exist or inherits" in output) == (1, True), output


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "field"),
    [
        ("  new: 1", "new"),
        ("new: 1", "new"),
        ("helmDefaults: {wait: true, args: [--wait, --set=a=b]}", "args"),
    ],
)
def test_unknown_helmfile_field_fails_require_complete(check, pods, text, field):
    files = {**CHART, "helmfile.yaml": RELEASE % "values: [{app: {memory: 1Gi}}]" + text}
    status, output = check(files, "--require-complete")
    assert (status, pods({})) == (1, ["default default/web 1Gi"])
    assert f"field {field} is not supported" in output


@pytest.mark.slow
@pytest.mark.usefixtures("real_tools")
def test_oci_chart_of_a_templated_helmfile_is_a_remote_source(pods, check):
    text = RELEASE % "values: [{app: {memory: {{ 1 }}Gi}}]" + (
        "- {name: a, chart: vendor/web, version: 1.0.0, values: [{app: {memory: 2Mi}}]}\n"
        "- {name: b, chart: 'oci://registry.example/charts/web', values: [{app: {memory: 3Mi}}]}\n"
        "repositories: [{name: vendor, url: registry.example/charts, oci: true}]\n"
    )
    _, output = check({**CHART, "helmfile.yaml.gotmpl": text}, "--allow-exec")
    assert len(pods({}, "--allow-exec")) == 1
    assert "affects helmfile release default/a and helmfile release default/b." in output
    assert "`qoslint fetch --allow-exec`" in output
    config = {".qoslint.yaml": "remotes: {'oci://registry.example/charts': charts}"}
    assert len(pods(config, "--allow-exec")) == 3


@pytest.mark.parametrize("file", ["helmfile.yaml", "helmfile.yaml.gotmpl", "stack.yaml"])
def test_only_file_is_a_helmfile_that_embeds_a_manifest(check, file):
    text = (
        RELEASE % "values:\n  - extra:\n    - apiVersion: v1\n      kind: Pod\n{{ readFile `a` }}"
    )
    status, output = check({file: text})
    assert (status, "--allow-exec" in output, "--exclude" in output) == (0, True, False), output


def test_application_of_another_operator_is_not_a_gitops_object(check):
    text = "apiVersion: paas.example/v1\nkind: Application\nmetadata: {name: a}\n"
    assert "GitOps objects" not in check({"app.yaml": text})[1]


ENCRYPTED = "ENC[AES256_GCM,data:AA==,iv:AA==,tag:AA==,type:str]"
SOPS = f"      args: ['{ENCRYPTED}']\nsops:\n  mac: {ENCRYPTED}\n"


def test_only_encrypted_values_are_unknown(repository):
    files = {"a.yaml": POD % ("a", "1Mi") + SOPS, "b.yaml": POD % ("b", ENCRYPTED) + SOPS}
    assert repository.write(files).check().coverage.pods == {"Burstable": 1, "unknown": 1}


def test_fix_leaves_a_generated_file_alone(check, repository):
    text = "# This manifest was generated by flux. DO NOT EDIT.\n" + POD % ("a", "100m")
    assert "the file is generated" in check({"a.yaml": text}, "--fix")[1]
    assert (repository.root / "a.yaml").read_text() == text


def test_fix_leaves_an_encrypted_file_alone(check, repository):
    text = POD % ("a", "100m") + SOPS
    assert "SOPS checksum" in check({"a.yaml": text}, "--fix")[1]
    assert (repository.root / "a.yaml").read_text() == text


@pytest.mark.slow
def test_requirements_file_of_a_v2_chart_names_a_remote_source(check):
    dependency = "dependencies: [{name: db, version: 1.0.0, repository: 'https://charts.example'}]"
    files = {"charts/web/requirements.yaml": dependency, "charts/web/values.yaml": VALUES % "1Gi"}
    status, output = check(CHART | files)
    assert (status, "QOS902" in output, "QOS901" in output) == (0, True, False), output


@pytest.mark.slow
def test_unknown_field_is_a_gap_of_the_selected_chart(check, repository):
    text = RELEASE % "values: [{app: {memory: 1Gi}}]"
    files = {
        **CHART,
        "charts/web/values.yaml": "{}",
        "helmfile.yaml": text.replace("values", "new"),
    }
    repository.write(files).commit()
    assert "field new is not supported" in check({}, "charts/web")[1]


@pytest.mark.slow
def test_edited_input_of_a_command_that_did_not_run_is_unchecked(repository, check):
    config = configure("make", file="Makefile", inputs=["src"])
    repository.write({**config, "Makefile": "", "src/pod.txt": "a"})
    repository.commit().write({"src/pod.txt": "b"}).commit()
    status, output = check({}, "--since=HEAD~1", "--require-complete")
    assert (status, "Not checked: command `make`" in output) == (1, True), output
