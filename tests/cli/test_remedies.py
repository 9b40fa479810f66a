"""Each coverage notice goes away if its remedy is followed as printed."""

import json
import re
import shlex

import pytest

from qoslint.source.document import load_yaml
from tests.builders import build_object, deployment, pod
from tests.cli.builders import (
    APPLICATION,
    CHART,
    CONFIGURABLE,
    EXCLUDABLE,
    LIMIT_RANGE,
    OVERLAY,
    POD,
    PROW_JOB,
    RELEASE,
    SIZED_CHART,
    VALUES,
    WEB,
)
from tests.cluster.mutation.builders import flow_object, flow_workload
from tests.fixing.builders import chart

pytestmark = pytest.mark.slow

PRESET = """\
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  priorityClassName: "{{ .Values.db.priorityClassName }}"
  containers:
    - name: app
      image: app
      {{- if .Values.db.resources }}
      resources: {{ toJson .Values.db.resources }}
      {{- else }}
      resources: {requests: {cpu: 1, memory: 1Gi}, limits: {cpu: 1, memory: 2Gi}}
      {{- end }}
"""
UNSIZED_RELEASE = (RELEASE % "values: [../size.yaml]").replace("charts/web", "../charts/web")


@pytest.fixture
def read_remedy(repository, qoslint):
    """Write files, and return a quoted part of the notice that has the given cause."""

    def read(files, cause, index=-1):
        repository.write({"ok/pod.yaml": POD % ("ok", "1Gi"), **files}).commit()
        result = qoslint("check", "--require-complete", "-o", "concise")
        assert result.returncode == 1
        lines = (result.stdout + result.stderr).splitlines()
        [notice] = [line for line in lines if line.startswith("Not checked") and cause in line]
        return re.findall("`(.*?)`", notice)[index]

    return read


def assert_complete(qoslint, *options):
    result = qoslint("check", "--require-complete", *options)
    assert result.returncode == 0, result.stdout + result.stderr
    assert "Not checked" not in result.stdout


@pytest.mark.parametrize("cause", EXCLUDABLE)
def test_printed_option(read_remedy, qoslint, cause):
    assert_complete(qoslint, *shlex.split(read_remedy(EXCLUDABLE[cause], cause)))


@pytest.mark.parametrize(
    "cause", ["a template", "SOPS", "only as data", "installs pods that are not in Git"]
)
def test_printed_pipe_checks_the_pods(read_remedy, qoslint_process, cause):
    command = read_remedy(EXCLUDABLE[cause], cause, 0)
    arguments = command.partition("qoslint ")[2].partition(" <")[0].split()
    result = qoslint_process(*arguments, "--require-complete", input=WEB)
    assert result.returncode == 0
    assert "1 pod: 1 " in result.stdout


@pytest.mark.parametrize("cause", CONFIGURABLE)
def test_printed_configuration(read_remedy, repository, qoslint, cause):
    repository.write({".qoslint.yaml": read_remedy(CONFIGURABLE[cause], cause)})
    assert_complete(qoslint)


def test_printed_pairing_checks_values_that_name_no_environment(repository, qoslint):
    other_chart = {name.replace("web", "api", 1): text for name, text in SIZED_CHART.items()}
    repository.write({**SIZED_CHART, **other_chart, "charts/values.yaml": VALUES % "3Gi"})
    [setting] = re.findall(r"charts:\n(?:  .*\n)+", qoslint("check", "-v").stdout)
    repository.write({".qoslint.yaml": setting})
    assert "3Gi" in qoslint("pods").stdout


def test_one_option_removes_a_directory_but_nothing_that_is_checked(read_remedy, qoslint):
    files = {f"config/jobs/{name}/test.yaml": PROW_JOB for name in "abcdefgh"}
    files |= {"config/web.yaml": WEB, "config/extra.yaml": PROW_JOB}
    options = shlex.split(read_remedy(files, "outside any chart or overlay"))
    assert options == ["--exclude", "/config/extra.yaml", "--exclude", "/config/jobs/"]
    assert_complete(qoslint, *options)
    assert "2 pods" in qoslint("check", *options).stdout


def test_options_that_are_too_long_are_printed_with_verbose(repository, qoslint):
    repository.write({"web.yaml": WEB} | {f"job-{n}.yaml": PROW_JOB for n in range(20)})
    assert "only the first of 20" in qoslint("check").stdout
    [options] = re.findall("`(--exclude .*)`", qoslint("check", "-v").stdout)
    assert_complete(qoslint, *shlex.split(options))


@pytest.mark.parametrize(
    ("file", "text", "is_values"),
    [
        ("agent.yaml", "agent: {resources: {limits: {cpu: 1}}}", True),
        ("values-a.yaml", "sidecars: [{resources: {limits: {cpu: 1}}}]", True),
        ("jobs.yaml", PROW_JOB, False),
        ("run.yaml", "script: |\n  resources:\n    limits:\n      cpu: 1", False),
        (".github/workflows/values.yml", "env: {resources: {limits: {cpu: 1}}}", False),
    ],
)
def test_helm_is_mentioned_only_for_possible_values(repository, qoslint, file, text, is_values):
    repository.write({"web.yaml": WEB, file: text})
    output = qoslint("check").stdout
    assert f"Not checked: {file}" in output
    assert ("Helm" in output) is is_values


@pytest.mark.parametrize("file", ["limits.yaml", "api.yaml"])
def test_unlisted_file_is_checked_once_it_is_in_resources(repository, qoslint, file):
    text = LIMIT_RANGE if file == "limits.yaml" else POD % ("api", "1Gi")
    repository.write({**OVERLAY, f"app/{file}": text})
    output = qoslint("check").stdout
    assert "add it to `resources`" in output.lower()
    assert ("check for rejected pods" in output) is (file == "limits.yaml")
    repository.write({"app/kustomization.yaml": f"resources: [web.yaml, {file}]"})
    assert_complete(qoslint)


def test_failure_that_is_printed_needs_no_command(repository, qoslint):
    repository.write({"overlays/prod/kustomization.yaml": "resources: [gone.yaml]"})
    output = qoslint("check").stdout
    assert "error QOS901" in output
    assert "Not checked" not in output


def test_printed_remote_confirms_the_assumed_repository(repository, qoslint):
    application = APPLICATION.replace("refs/tags/v1", "HEAD")
    repository.write({"ok/pod.yaml": WEB, "app.yaml": application}).commit()
    before = qoslint("check", "-v").stdout
    [setting] = re.findall("is assumed to be this repository[^`]*`(.*)`", before)
    repository.write({".qoslint.yaml": setting})
    after = qoslint("check", "-v").stdout
    assert "is assumed to be" not in after
    assert "Charts and directories: 1 of 1 rendered" in after


def test_context_settles_the_assumed_limit_range(repository, qoslint, tmp_path_factory):
    repository.write({"web.yaml": flow_workload()}).commit()
    assert "pass its file with --context" in qoslint("check").stdout
    platform = tmp_path_factory.mktemp("platform") / "limits.yaml"
    platform.write_text(LIMIT_RANGE)
    after = qoslint("check", "-v", "--context", str(platform)).stdout
    assert "Assuming no LimitRange" not in after
    assert "1 pod: 1 Burstable" in after


@pytest.fixture
def chart_with_preset(repository):
    return repository.write(PRESET_CHART)


def test_helm_value_from_explain_makes_the_pod_guaranteed(chart_with_preset, qoslint):
    advice = qoslint("explain", "web").stdout.partition("To make it Guaranteed")[2]
    resources = {"requests": {}, "limits": {}}
    for section, name, value in re.findall(r"db\.resources\.(\w+)\.(\w+): (\S+)", advice):
        resources[section][name] = value
    chart_with_preset.write({"charts/web/values.yaml": f"db: {{resources: {resources}}}"})
    assert "1 pod: 1 Guaranteed" in qoslint("pods").stdout


def test_expectations_name_the_helm_values(chart_with_preset, qoslint):
    expectation = "expect: [{pods: {name: web}, qos: Guaranteed, priority: '>=1'}]"
    chart_with_preset.write({".qoslint.yaml": expectation})
    output = qoslint("check").stdout
    assert "Helm value `db.resources`" in output
    assert '| priorityClassName: "{{ .Values.db.priorityClassName }}"' in " ".join(output.split())


@pytest.mark.usefixtures("real_tools")
@pytest.mark.parametrize("template", ["helmfile.yaml.gotmpl", "size.yaml.gotmpl"])
def test_helmfile_asks_once_for_the_option_that_checks_it(repository, qoslint, template):
    files = {
        "helmfile.yaml.gotmpl": RELEASE % "values: [size.yaml.gotmpl]",
        "size.yaml.gotmpl": VALUES % "1Gi",
    }
    files[template] += "  labels: {stage: {{ .Environment.Name }} }\n"
    repository.write({**CHART, **files}).commit()
    assert qoslint("check").stdout.lower().count("pass --allow-exec") == 1
    assert_complete(qoslint, "--allow-exec")


@pytest.mark.usefixtures("real_tools")
def test_printed_command(read_remedy, repository, qoslint):
    files = {"a/main.jsonnet": json.dumps(load_yaml(WEB))}
    # The tests install Jsonnet as a library, without its executable.
    script = "import _jsonnet, sys; print(_jsonnet.evaluate_file(sys.argv[-1]))"
    command = read_remedy(files, "Jsonnet")
    [setting] = re.findall(r"(?m)^commands: .*", qoslint(*command.split()[1:]).stdout)
    setting = setting.replace("[jsonnet", f'[python, -c, "{script}"')
    repository.write({".qoslint.yaml": setting})
    assert_complete(qoslint, "--allow-exec")


@pytest.mark.parametrize(
    ("cause", "files", "explanation", "repair"),
    [
        (
            "failed to render",
            {**OVERLAY, **CHART, "charts/web/templates/pod.yaml": '{{ fail "unfinished" }}'},
            "unfinished",
            {"charts/web/templates/pod.yaml": WEB},
        ),
        (
            "QoS class unknown",
            {"dev/web.yaml": WEB, "prod/web.yaml": POD % ("web", "${SIZE}")},
            "placeholder in",
            {"prod/web.yaml": WEB},
        ),
    ],
)
def test_printed_command_shows_what_to_repair(
    read_remedy, repository, qoslint, cause, files, explanation, repair
):
    _, *arguments = shlex.split(command := read_remedy(files, cause, 0))
    result = qoslint(*arguments)
    assert explanation in result.stdout
    assert command not in result.stdout + result.stderr
    repository.write(repair)
    assert_complete(qoslint)


def test_separator_completes_the_output_of_a_command(repository, qoslint):
    pods = [WEB, POD % ("api", "1Gi")]
    setting = "commands: [{run: [cat, pods.txt], file: pods.txt}]"
    repository.write({".qoslint.yaml": setting, "pods.txt": "\n".join(pods)}).commit()
    assert "without `---`" in qoslint("check", "--allow-exec").stdout
    repository.write({"pods.txt": "\n---\n".join(pods)})
    assert_complete(qoslint, "--allow-exec")


@pytest.mark.parametrize(
    ("kind", "group", "field", "body"),
    [
        ("PriorityClass", "scheduling", "priorityClassName", "value: 1"),
        ("RuntimeClass", "node", "runtimeClassName", "handler: a"),
    ],
)
def test_missing_class_is_added(repository, qoslint, kind, group, field, body):
    files = {"web.yaml": pod("web") + f"  {field}: a"}
    repository.write(files)
    assert f"Add each missing {kind} to Git, or to a file that you list" in qoslint("check").stdout
    definition = f"apiVersion: {group}.k8s.io/v1\nkind: {kind}\nmetadata: {{name: a}}\n{body}"
    repository.write({"class.yaml": definition, ".qoslint.yaml": "context: [class.yaml]"})
    assert_complete(qoslint)


def test_templated_values_are_listed_with_their_helmfile(repository, qoslint):
    values = "resources: {limits: {cpu: 1}}"
    files = {"a/helmfile.yaml.gotmpl": "{{ .Values.a }}", "a/sizes/web.yaml.gotmpl": values}
    repository.write({**files, "b/web.yaml.gotmpl": values})
    output = qoslint("check").stdout
    assert "Not checked: 2 files (qoslint does not run helmfile)" in output
    assert "Not checked: b/web.yaml.gotmpl" in output


def test_helmfile_beside_gitops_asks_for_the_option(repository, qoslint):
    helmfile = "releases:\n  - name: a\n    chart: a/a\n    version: '{{ .Values.a }}'\n"
    repository.write({"app.yaml": APPLICATION, "ok/a.yaml": WEB, "bootstrap/apps.yaml": helmfile})
    assert "Pass --allow-exec, which also runs" in qoslint("check").stdout


def test_overlay_with_a_broken_base_is_excluded_by_the_name_in_the_error(repository, qoslint):
    base = {"base/kustomization.yaml": "resources: [gone.yaml]"}
    overlay = {"overlays/prod/kustomization.yaml": "resources: [../../base]"}
    repository.write({"app.yaml": APPLICATION, "ok/a.yaml": WEB, **base, **overlay})
    output = qoslint("check").stdout
    [name] = re.findall(r"warning QOS901 (\S+)", output)
    assert "skip its kustomization file with `--exclude`" in output
    assert (
        f"QOS901 {name}" not in qoslint("check", "--exclude", f"{name}/kustomization.yaml").stdout
    )


def test_exclusion_is_not_offered_for_what_an_application_deploys(repository, qoslint):
    application = APPLICATION.replace("targetRevision", "ref")
    repository.write({"app.yaml": application, "ok/kustomization.yaml": "resources: [gone.yaml]"})
    assert (
        "help: Correct this line, or add the file or object that it refers to.\n"
        in qoslint("check").stdout
    )


def test_unlisted_service_is_no_gap(repository, qoslint):
    files = {"a/kustomization.yaml": "resources: [web.yaml]", "a/web.yaml": WEB}
    repository.write(files | {"a/old.yaml": flow_object("v1", "Service", "")})
    assert "Not checked" not in qoslint("check").stdout
    repository.write({"a/old.yaml": flow_object("serving.knative.dev/v1", "Service", "")})
    assert "Not checked: a/old.yaml (not listed" in qoslint("check").stdout


def test_fix_is_not_offered_for_a_field_that_a_template_misplaces(repository, qoslint):
    template = pod("web") + "      priorityClassName: system-cluster-critical\n"
    repository.write({**CHART, "charts/web/templates/pod.yaml": template})
    output = qoslint("check").stdout
    assert "QOS710" in output
    assert "Add --fix" not in output


def test_undeployed_syntax_error_is_listed_at_its_line(repository, qoslint):
    repository.write({"app.yaml": APPLICATION, "ok/a.yaml": WEB, "old/a.yaml": WEB + "- ["})
    assert "(does not parse) at old/a.yaml:14: " in qoslint("check").stdout


@pytest.mark.usefixtures("real_tools")
def test_hook_that_needs_a_cluster_is_moved_to_a_release(repository, qoslint):
    hook = "hooks: [{events: [%s], command: 'false'}]"
    release = "# {{ .Environment.Name }}\n" + RELEASE.replace("name: web", 'name: {{ "web" }}')
    repository.write({**SIZED_CHART, "helmfile.yaml.gotmpl": release % "" + hook % "prepare"})
    assert "the `presync` event of a release" in qoslint("check", "--allow-exec").stdout
    repository.write({"helmfile.yaml.gotmpl": release % (hook % "presync")})
    output = qoslint("check", "--allow-exec").stdout
    repository.write({".qoslint.yaml": re.findall("`(ignoreFields.*)`", output)[0]})
    assert_complete(qoslint, "--allow-exec")


@pytest.mark.usefixtures("real_tools")
def test_values_of_a_failed_helmfile_are_not_offered_for_exclusion(repository, qoslint):
    files = {"helmfile.yaml.gotmpl": '{{ fail "a" }}', "sizes/web.yaml.gotmpl": PRESET_VALUES}
    repository.write(files)
    result = qoslint("check", "--allow-exec", "--require-complete")
    assert (result.returncode, result.stdout.count("Not checked")) == (1, 0)
    assert "--exclude" not in result.stdout


def test_kafka_and_its_node_pool_share_a_remedy(repository, qoslint):
    repository.write({"a.yaml": KAFKA % ""})
    assert "Not checked: 2 pods" in qoslint("check").stdout


def test_unknown_field_of_a_shared_base_is_listed_once(read_remedy, repository, qoslint):
    files = {
        "base/app.yaml": APPLICATION.replace("refs/tags/v1", "HEAD") + "  future: true",
        "base/kustomization.yaml": "resources: [app.yaml]",
    }
    for name in "ab":
        files[f"{name}/kustomization.yaml"] = f"resources: [../base]\nnamespace: {name}"
    repository.write({".qoslint.yaml": read_remedy(files, "field future")})
    assert_complete(qoslint)


KAFKA = """\
apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: {name: a, namespace: shop}
spec: {kafka: {resources: {limits: {cpu: 1, memory: 1Gi}}}}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaNodePool
metadata: {name: pool, labels: {strimzi.io/cluster: a}, %s}
spec: {replicas: 1, roles: [broker]}
"""
POSTGRES = """\
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata: {name: a, namespace: shop}
spec:
  instances: 1
  resources: {limits: {cpu: 1, memory: 1Gi}}
  plugins: [{name: barman-cloud.cloudnative-pg.io, parameters: {barmanObjectName: a}}]
---
apiVersion: barmancloud.cnpg.io/v1
kind: ObjectStore
metadata: {name: a, %s}
spec: {configuration: {destinationPath: "s3://a"}}
"""
HELM_RELEASE = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: web, namespace: flux-system}
spec:
  chart: {spec: {chart: charts/web, sourceRef: {kind: GitRepository, name: flux-system}}}
  valuesFrom: [{kind: ConfigMap, name: size, optional: true, valuesKey: %s}]
"""
GENERATOR = """\
namespace: flux-system
resources: [release.yaml]
configMapGenerator: [{name: size, files: [size.yaml], options: {disableNameSuffixHash: %s}}]
"""
PRESET_CHART = {
    **CHART,
    "charts/web/templates/pod.yaml": PRESET,
    "charts/web/values.yaml": "db: {}",
}
PRESET_VALUES = "db: {resources: {limits: {cpu: 1, memory: 1Gi}}}"
PAIRING = "charts: [{path: charts/web, environments: {a: {values: [/misc/agent.yaml]}}}]"
GENERATED_VALUES = {
    **PRESET_CHART,
    "app/kustomization.yaml": GENERATOR % "true",
    "app/release.yaml": HELM_RELEASE % "size.yaml",
    "app/size.yaml": PRESET_VALUES,
}
RESIZING = "- {op: add, path: /spec/containers/0/resources, value: {limits: {cpu: 1, memory: 2Gi}}}"
KUSTOMIZATION = "resources: [web.yaml]\n%s"
EDITS = {
    "the Kafka's `namespace`": ({"a.yaml": KAFKA % ""}, {"a.yaml": KAFKA % "namespace: shop"}),
    "the Cluster's `namespace`": (
        {"a.yaml": POSTGRES % ""},
        {"a.yaml": POSTGRES % "namespace: shop"},
    ),
    "or `patches`": (
        {**OVERLAY, "app/p.yaml": POD % ("web", "512Mi")},
        {"app/kustomization.yaml": KUSTOMIZATION % "patches: [path: p.yaml]"},
    ),
    "with a `target`": (
        {**OVERLAY, "app/p.yaml": RESIZING},
        {"app/kustomization.yaml": KUSTOMIZATION % "patches: [{path: p.yaml, target: {}}]"},
    ),
    "remove the `---`": (
        {"a.yaml": WEB.replace("spec:", "---\nspec:")},
        {"a.yaml": WEB},
    ),
    "list its directory in a kustomization": (
        {**OVERLAY, **EXCLUDABLE["kustomization that is not built"]},
        {"app/kustomization.yaml": KUSTOMIZATION % "components: [../c]"},
    ),
    "Use it in a kustomization": (
        {**OVERLAY, "p.yaml": POD % ("web", "512Mi") + "$patch: merge"},
        {"kustomization.yaml": "resources: [app, ok/pod.yaml]\npatches: [path: p.yaml]"},
    ),
    "Use it in a chart that renders": (
        {**SIZED_CHART, **EXCLUDABLE["template of a chart"]},
        SIZED_CHART,
    ),
    "to a cluster's `paths`": (
        EXCLUDABLE["in no cluster"],
        {".qoslint.yaml": "clusters: [{name: a, paths: [ok, web.yaml]}]"},
    ),
    "list the file under `charts`": (
        {**PRESET_CHART, "misc/agent.yaml": PRESET_VALUES},
        {".qoslint.yaml": PAIRING},
    ),
    "Name it in `valuesFrom`": (
        {**GENERATED_VALUES, "app/release.yaml": HELM_RELEASE % "values.yaml"},
        GENERATED_VALUES,
    ),
    "disableNameSuffixHash: true": (
        {**GENERATED_VALUES, "app/kustomization.yaml": GENERATOR % "false"},
        GENERATED_VALUES,
    ),
    "git submodule update --init": (
        {
            **CHART,
            **{
                f"helmfile.d/{name}.yaml": UNSIZED_RELEASE.replace("name: web", f"name: {name}")
                for name in "abcd"
            },
            ".gitmodules": "path = size.yaml",
        },
        {"size.yaml": VALUES % "1Gi"},
    ),
    "git-crypt unlock": ({"web.yaml": "\0GITCRYPT\0abc"}, {"web.yaml": WEB}),
    "an operator creates for Cache": (
        {"a.yaml": WEB.replace("v1", "example.com/v1").replace("Pod", "Cache")},
        {".qoslint.yaml": "kinds: [{groups: [example.com], kinds: [Cache], pods: [spec: spec]}]"},
    ),
}


@pytest.mark.parametrize("advice", EDITS)
def test_advised_edit(read_remedy, repository, qoslint, advice):
    files, edit = EDITS[advice]
    read_remedy(files, advice)
    repository.write(edit)
    assert_complete(qoslint)


INDENTED = """\
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  containers:
    - name: app
      image: app
      {{- with .Values.resources }}
      resources:
        {{- toYaml . | %s }}
      {{- end }}
"""


@pytest.mark.parametrize("output_format", ["text", "markdown"])
@pytest.mark.parametrize(
    ("function", "expected"), [("nindent 6", "pod.yaml:10"), ("indent 8", "helm template --debug")]
)
def test_wrong_indentation_is_not_blamed_on_a_correct_line(
    repository, qoslint, function, expected, output_format
):
    repository.write(
        {
            "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
            "web/values.yaml": "resources: {requests: {memory: 1Gi}}",
            "web/templates/pod.yaml": INDENTED % function,
        }
    )
    output = qoslint("check", "web", "--format", output_format).stdout
    assert expected in output
    assert "apiVersion" not in output


def test_failure_without_a_line_does_not_ask_to_edit_one(repository, qoslint):
    kustomization = "resources: [web.yaml]\nreplicas: [{name: gone, count: 1}]"
    repository.write({"web/kustomization.yaml": kustomization, "web/web.yaml": WEB})
    output = qoslint("check", "web").stdout
    assert "The error names no line." in output
    assert "resources: [web.yaml]" not in output


def test_init_doubts_only_the_entry_with_the_unrelated_file(qoslint, repository):
    ingress = build_object("Ingress", "old", api_version="extensions/v1beta1", spec={})
    files = {
        f"envs/{name}/web.yaml": deployment("web", "{requests: {memory: 128Mi}}")
        for name in ("prod", "dev")
    }
    files |= {
        "extras/a/old.yaml": json.dumps(ingress),
        "extras/b/a.yaml": deployment("a", "{requests: {memory: 128Mi}}"),
    }
    repository.write(files).commit()
    lines = [line.strip() for line in qoslint("init").stdout.splitlines()]
    assert {"- envs/prod", "- envs/dev", "#   - extras"} <= set(lines)


def test_new_values_file_belongs_to_the_chart_of_its_neighbors(qoslint, repository):
    files = chart() | {
        f"deploy/{name}.yaml": "app: {resources: {requests: {memory: 128Mi}}}" for name in "ab"
    }
    files[".qoslint.yaml"] = "charts: [{path: web, environments: {a: {values: [/deploy/a.yaml]}}}]"
    repository.write(files)
    assert "`qoslint check web -f deploy/b.yaml`" in qoslint("check").stdout
