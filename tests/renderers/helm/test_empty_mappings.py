"""QOS711 for an empty mapping that keeps a chart's default, and the advice for it."""

import json
from unittest import mock

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from qoslint.core.system import process
from qoslint.renderers.helm.sourcemap import trials
from tests.renderers.helm.builders import POD, REMOTE, chart

pytestmark = pytest.mark.slow

DEFAULTS = "server: {resources: {requests: {memory: 1Gi}, limits: {cpu: 1, memory: 2Gi}}}\n"
CHART = chart(values=DEFAULTS)
EMPTY = "server:\n  resources:\n    limits: {}\n"
PROD = "web/values-prod.yaml"
READ_ALL = "{{ if .Values.debug }}{{ toJson .Values.server.resources }}{{ end }}"
APPLICATION = """\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: web}
spec:
  destination: {name: prod, namespace: shop}
  source:
    repoURL: https://example.com/repo.git
    path: web
    helm:
      %s
"""
INLINE = "\n        server: {resources: {limits: {}}}"
RELEASE = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: web, namespace: shop}
spec:
  %s
"""
SOURCE = "chart: {spec: {chart: web, sourceRef: {kind: GitRepository, name: flux-system}}}"
VALUES = "values: {server: {resources: {limits: {}}}}"


@pytest.fixture
def run(repository, monkeypatch):
    monkeypatch.chdir(repository.root)

    def invoke(*arguments):
        result = CliRunner().invoke(cli, [*arguments, "-o", "json"], catch_exceptions=False)
        assert result.exit_code == 0, result.output
        return json.loads(result.stdout)

    return invoke


def find(run, *arguments):
    findings = run("check", *arguments)["findings"]
    return [item for item in findings if item["rule"] == "QOS711"]


def has_limit(run):
    """Return whether the pod of production has the default memory limit."""
    [pod] = [item for item in run("pods")["pods"] if item["cluster"] == "prod"]
    return pod["memoryLimit"] == "2Gi"


def list_files(*names):
    return {
        ".qoslint.yaml": f"charts: [{{path: web, environments: {{prod: {{values: {[*names]}}}}}}}]"
    }


@pytest.mark.parametrize(
    ("files", "file", "line"),
    [
        pytest.param({PROD: EMPTY}, PROD, 3, id="limits"),
        pytest.param({PROD: "server:\n  resources: {}\n"}, PROD, 2, id="resources"),
        pytest.param(
            {PROD: EMPTY, **list_files("values.yaml", "values-prod.yaml")},
            PROD,
            3,
            id="defaults passed again",
        ),
        pytest.param(
            {"web/values-common.yaml": EMPTY, PROD: EMPTY}, PROD, 3, id="last of two mappings"
        ),
        pytest.param(
            {"web/values-common.yaml": EMPTY, PROD: "server: {resources: {requests: {cpu: 1}}}"},
            "web/values-common.yaml",
            3,
            id="later file sets only requests",
        ),
        pytest.param({"app.yaml": APPLICATION % f"values: |{INLINE}"}, "app.yaml", 11, id="Argo"),
    ],
)
def test_null_in_place_of_the_reported_mapping_lifts_the_limit(repository, run, files, file, line):
    repository.write(CHART | files)
    [finding] = find(run)
    assert (finding["at"]["file"], finding["at"]["line"]) == (file, line)
    assert finding["severity"] == "warning"
    assert finding["help"].startswith("To remove the defaults, write `null` in place of `{}`.")
    assert has_limit(run)

    repository.write({file: files[file].replace("{}", "null")})
    assert find(run) == []
    assert not has_limit(run)


def test_message_names_the_defaults_that_reach_the_pod(repository, run):
    template = POD.replace(
        "{{ toJson .Values.server.resources }}",
        '{limits: {{ pick (.Values.server.resources.limits | default dict) "memory" | toJson }} }',
    )
    repository.write(chart(template=template + READ_ALL, values=DEFAULTS) | {PROD: EMPTY})
    [finding] = find(run)
    assert finding["message"] == (
        "`server.resources.limits: {}` removes nothing from release web, "
        "which keeps the chart's default `memory: 2Gi`."
    )


def test_only_the_limits_of_an_empty_block_can_be_removed(repository, run):
    repository.write(CHART | {PROD: "server: {resources: {}}"})
    assert "write `{limits: null}`" in find(run)[0]["help"]
    repository.write({PROD: "server: {resources: {limits: null}}"})
    assert find(run) == []
    assert not has_limit(run)


def test_deleting_the_mapping_keeps_the_defaults(repository, run):
    repository.write(CHART | {PROD: f"port: 1\n{EMPTY}"})
    assert "To keep the defaults, delete the key" in find(run)[0]["help"]
    repository.write({PROD: "port: 1\n"})
    assert find(run) == []
    assert has_limit(run)


def test_values_object_is_replaced_with_text(repository, run):
    root = APPLICATION.replace("name: web", "name: root").replace("path: web", "path: apps")
    files = {
        "root.yaml": root.partition("    helm:")[0].replace("name: prod", "name: in-cluster"),
        "apps/web.yaml": APPLICATION % f"valuesObject:{INLINE}",
    }
    repository.write(CHART | files)
    [finding] = find(run)
    assert "replace `valuesObject:` with `values: |`" in finding["help"]

    repository.write({"apps/web.yaml": APPLICATION % f"values: |{INLINE}".replace("{}", "null")})
    assert find(run) == []
    assert not has_limit(run)


@pytest.mark.parametrize(
    ("helm", "file"),
    [
        ("values: {{ toYaml .Values | quote }}", "apps/values.yaml"),
        (f"valuesObject:{INLINE}", "apps/templates/pod.yaml"),
    ],
)
def test_mapping_of_a_rendered_application_is_traced_to_its_source(repository, run, helm, file):
    values = EMPTY if ".Values" in helm else ""
    repository.write(CHART | chart("apps", template=APPLICATION % helm, values=values))
    [finding] = find(run)
    assert finding["at"]["file"] == file


def test_null_for_a_patched_release_is_added_with_a_json_patch(repository, run):
    patches = "resources: [../base]\npatches: [{path: size.yaml, target: {kind: HelmRelease}}]"
    files = {
        "base/kustomization.yaml": "resources: [web.yaml]",
        "base/web.yaml": RELEASE % SOURCE,
        "overlays/prod/kustomization.yaml": patches.replace("../", "../../"),
        "overlays/prod/size.yaml": RELEASE % VALUES,
    }
    repository.write(CHART | files)
    [finding] = find(run)
    assert finding["at"]["file"] == "overlays/prod/size.yaml"
    assert "add it with a JSON patch" in finding["help"]

    patch = "- {op: add, path: /spec/values, value: {server: {resources: {limits: null}}}}"
    repository.write({"overlays/prod/size.yaml": patch})
    assert find(run) == []
    assert not has_limit(run)


def test_mapping_that_a_patch_empties_is_not_called_empty(repository, run):
    files = {
        "apps/kustomization.yaml": "resources: [web.yaml]\npatches: [{path: size.yaml}]",
        "apps/web.yaml": RELEASE % f"{SOURCE}\n  {VALUES.replace('{}', '{cpu: 2}')}",
        "apps/size.yaml": RELEASE % VALUES.replace("{}", "{cpu: null}"),
    }
    repository.write(CHART | files)
    assert find(run) == []


def test_release_in_a_kustomization_gets_the_plain_advice(repository, run):
    files = {
        "apps/kustomization.yaml": "resources: [web.yaml]",
        "apps/web.yaml": RELEASE % f"{SOURCE}\n  {VALUES}",
    }
    repository.write(CHART | files)
    [finding] = find(run)
    assert (finding["at"]["file"], finding["at"]["line"]) == ("apps/web.yaml", 6)
    assert "patch" not in finding["help"]


def test_null_for_a_dependency_goes_into_the_values_of_the_release(repository, run):
    wrapper = chart(template="", values="db: {server: {resources: {limits: {}}}}")
    repository.write(wrapper | chart("web/charts/db", values=DEFAULTS) | {PROD: "port: 1"})
    [finding] = find(run)
    assert finding["at"]["file"] == "web/values.yaml"
    assert "write it in values that are passed to the release" in finding["help"]

    repository.write({PROD: "db: {server: {resources: {limits: null}}}"})
    assert find(run) == []
    assert not has_limit(run)


def test_null_is_not_advised_if_the_chart_fails_with_it(repository, run):
    template = POD.replace(
        "{{ toJson .Values.server.resources }}",
        "{limits: {memory: {{ .Values.server.resources.limits.memory }} }}",
    )
    repository.write(chart(template=template + READ_ALL, values=DEFAULTS) | {PROD: EMPTY})
    [finding] = find(run)
    assert finding["help"].startswith("The chart does not render with `null` here")

    repository.write({PROD: EMPTY.replace("{}", "{memory: 4Gi}")})
    assert find(run) == []


def require_in_resources(*keys):
    resources = {"properties": {"resources": {"required": keys}}}
    return {"web/values.schema.json": json.dumps({"properties": {"server": resources}})}


@pytest.mark.parametrize(
    "prefix", ["", '# {{ required "no tag" .Values.tag }}\n'], ids=["plain", "placeholder"]
)
def test_null_is_not_advised_if_the_schema_rejects_it(repository, run, prefix):
    files = chart(template=prefix + POD, values=DEFAULTS) | {PROD: EMPTY}
    repository.write(files | require_in_resources("limits"))
    assert find(run)[0]["help"].startswith("The chart does not render with `null` here")

    repository.write(require_in_resources("requests"))
    assert find(run)[0]["help"].startswith("To remove the defaults")


def test_null_is_advised_if_the_deployer_skips_the_schema(repository, run):
    helm = f"skipSchemaValidation: true\n      values: |{INLINE}"
    repository.write(CHART | require_in_resources("limits") | {"app.yaml": APPLICATION % helm})
    assert find(run)[0]["help"].startswith("To remove the defaults")


def test_each_advised_null_is_tried_alone(repository, run):
    repository.write(CHART | require_in_resources("limits") | {PROD: "server: {resources: {}}"})
    assert "{limits: null}" not in find(run)[0]["help"]

    repository.write({PROD: "server:\n  resources:\n    limits: {}\n    requests: {}\n"})
    advised = {item["at"]["line"]: item["help"].startswith("To remove") for item in find(run)}
    assert advised == {3: False, 4: True}


def test_advice_for_an_empty_block_keeps_a_gpu_and_the_requests(repository, run):
    values = DEFAULTS.replace("cpu: 1", "cpu: 1, nvidia.com/gpu: 1")
    repository.write(chart(values=values) | {PROD: "server: {resources: {}}"})
    assert "set only `limits.cpu` and `limits.memory` to `null`" in find(run)[0]["help"]

    repository.write({PROD: "server: {resources: {limits: {cpu: null, memory: null}}}"})
    [pod] = [item for item in run("pods")["pods"] if item["cluster"] == "prod"]
    assert (pod["memoryRequest"], pod["memoryLimit"]) == ("1Gi", None)


def test_advice_keeps_a_gpu(repository, run):
    values = DEFAULTS.replace("cpu: 1", "cpu: 1, nvidia.com/gpu: 1")
    repository.write(chart(values=values) | {PROD: EMPTY})
    [finding] = find(run)
    assert "set `cpu` and `memory` to `null` inside the mapping" in finding["help"]
    assert "nvidia.com/gpu" in finding["help"]

    repository.write({PROD: EMPTY.replace("{}", "{cpu: null, memory: null}")})
    assert find(run) == []
    assert not has_limit(run)
    assert "nvidia.com/gpu" in json.dumps(run("explain", "web-web", "--cluster=prod"))


def test_null_for_an_inflated_chart_goes_into_an_additional_file(repository, run):
    entry = "helmCharts:\n  - name: web\n    valuesInline: {server: {resources: {limits: {}}}}\n"
    index = "overlays/prod/kustomization.yaml"
    repository.write(chart("overlays/prod/charts/web", values=DEFAULTS) | {index: entry})
    [finding] = find(run)
    assert "write it in a file under `additionalValuesFiles`" in finding["help"]

    repository.write(
        {
            index: f"{entry}    additionalValuesFiles: [nulls.yaml]\n",
            "overlays/prod/nulls.yaml": EMPTY.replace("{}", "null"),
        }
    )
    assert find(run) == []
    assert not has_limit(run)


def test_default_that_reaches_an_operator_is_reported(repository, run):
    template = (
        "apiVersion: postgresql.cnpg.io/v1\nkind: Cluster\nmetadata: {name: db}\n"
        "spec: {instances: 1, resources: {{ toJson .Values.server.resources }} }\n"
    )
    repository.write(chart(template=template, values=DEFAULTS) | {PROD: EMPTY})
    assert len(find(run)) == 1


CONFIG_MAP = (
    "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: web}\n"
    "data: {size: {{ toJson .Values.server.resources | quote }} }\n"
)


@pytest.mark.parametrize(
    "template",
    [
        pytest.param(CONFIG_MAP, id="only in a ConfigMap"),
        pytest.param(f"{{{{ if .Values.worker }}}}\n{POD}{{{{ end }}}}", id="branch not taken"),
    ],
)
def test_default_that_reaches_no_pod_is_not_reported(repository, run, template):
    repository.write(chart(template=template, values=DEFAULTS) | {PROD: EMPTY})
    assert find(run, "--allow-empty") == []


@pytest.mark.parametrize(
    "files",
    [
        pytest.param({"web/values.yaml": EMPTY, PROD: EMPTY}, id="no default"),
        pytest.param(
            chart(values=f"{DEFAULTS}db: {{{DEFAULTS.strip()}}}", dependencies=[REMOTE])
            | {PROD: "db: {server: {resources: {}}}"},
            id="dependency that is not downloaded",
        ),
        pytest.param({PROD: f"{EMPTY}  enabled: false\n"}, id="switched off"),
        pytest.param(
            {"web/values-common.yaml": EMPTY, PROD: EMPTY.replace("{}", "{memory: 3Gi}")},
            id="later file sets one limit",
        ),
        pytest.param(
            {
                "app.yaml": APPLICATION
                % f"parameters: [{{name: server.resources.limits.cpu, value: '2'}}]\n"
                f"      values: |{INLINE}"
            },
            id="parameter sets one limit",
        ),
    ],
)
def test_mapping_that_hides_no_default_is_silent_and_needs_no_trial(repository, run, files):
    repository.write(CHART | files)
    with mock.patch.object(trials, "build_helm_request") as trial:
        assert find(run, "--select=QOS711") == []
    trial.assert_not_called()


def test_change_that_writes_the_mapping_only_warns(repository, run):
    repository.write(CHART | {PROD: EMPTY.replace("{}", "{cpu: 2, memory: 4Gi}")}).commit()
    repository.write({PROD: EMPTY}).commit()
    [finding] = find(run, "--since=HEAD~1")
    assert finding["severity"] == "warning"


def test_change_that_gives_the_chart_defaults_only_warns(repository, run):
    repository.write(chart() | {PROD: EMPTY}).commit()
    repository.write(CHART).commit()
    [finding] = find(run, "--since=HEAD~1")
    assert (finding["severity"], finding["at"]["file"]) == ("warning", PROD)


def test_warm_run_has_the_same_finding_and_starts_no_render(repository, run):
    repository.write(CHART | {PROD: EMPTY}).commit()
    [finding] = find(run)
    with mock.patch.object(process, "run_process") as start:
        assert find(run) == [finding]
    start.assert_not_called()
