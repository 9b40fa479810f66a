"""An edit is safe for the deployments that qoslint guesses wrong, or cannot render."""

import json
import posixpath
import re

import pytest

import qoslint as api
from qoslint.core.errors import ConfigError
from qoslint.project.init.proposal import ChartEntry, Proposal
from qoslint.project.init.verification import comment_out_changes
from qoslint.source.document import load_yaml
from tests.builders import deployment
from tests.fixing.builders import (
    GENERATED,
    REMOTES,
    URL,
    argo_application,
    copy_resources,
    parameter_set,
    plugin_set,
)
from tests.remote.download.builders import chart_spec, flux_source, release
from tests.usage.snapshot.builders import PEAK, memory

pytestmark = pytest.mark.slow

USAGE = {"shop/web": PEAK}
"""It needs a request of 464Mi, and a limit of 528Mi."""
SMALL, LARGE = memory(100, 200), memory(2000, 4000)
CONFIG = ".qoslint.yaml"
PROD_APPLICATION = argo_application("prod", {"path": "overlays/prod"})
EU, PROD = "web/values-prod-eu.yaml", "web/values-prod.yaml"


def build_chart(defaults, resources="{{ toJson .Values.resources }}"):
    return {
        "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
        "web/values.yaml": f"tier: a\nresources: {defaults}\n",
        "web/templates/web.yaml": deployment("web", resources),
    }


def build_layers(lower=PROD, upper=EU, resources=LARGE, defaults=SMALL):
    return build_chart(defaults) | {lower: f"resources: {resources}\n", upper: "tier: b\n"}


def read_setting(output):
    return load_yaml(re.search(r"`(charts: .*?)`", output, re.DOTALL)[1])


@pytest.mark.parametrize(
    ("lower", "upper", "variant"),
    [
        (PROD, EU, "prod-eu"),
        (PROD, "web/values-eu.yaml", "eu"),
        ("values/prod.yaml", "values/prod-eu.yaml", "prod-eu"),
        ("env/staging/values.yaml", "env/staging/eu/values.yaml", "staging-eu"),
        ("web/prod.values.yaml", "web/prod-eu.values.yaml", "prod-eu"),
    ],
)
def test_printed_entry_layers_the_files(resize, lower, upper, variant):
    files = build_layers(lower, upper, memory(300, 4000))
    changed, output = resize(files, USAGE, cluster=variant)
    assert not changed
    assert "merge this" not in output

    changed, _ = resize(files | {CONFIG: json.dumps(read_setting(output))}, USAGE, cluster=variant)

    assert list(changed) == [upper]
    assert load_yaml(changed[upper])["resources"] == load_yaml(memory(464))


def test_file_that_stands_alone_is_sized_once_that_is_stated(resize):
    files = build_layers()
    setting = read_setting(resize(files, USAGE, cluster="prod-eu")[1])
    setting["charts"][0]["environments"]["prod-eu"]["values"].remove("values-prod.yaml")
    changed, _ = resize(files | {CONFIG: json.dumps(setting)}, USAGE, cluster="prod-eu")
    assert load_yaml(changed[EU])["resources"] == load_yaml(memory(464, 528))


PRESET = "{{ with .Values.resources }}{{ toJson . }}{{ else }}{requests: {cpu: 10m}}{{ end }}"


@pytest.mark.parametrize(
    "files",
    [
        build_layers(resources=memory(None, 300), defaults=memory(100)),
        build_layers(resources=memory(None, 4000), defaults="{}"),
        build_layers(resources="{limits: null}"),
        build_layers(resources=memory(None, 300), defaults="{}") | {EU: f"resources: {memory(50)}"},
        build_layers(resources="{requests: {cpu: 2}}") | build_chart("{}", PRESET),
    ],
    ids=["above limit", "defaulted request", "removed limit", "raised above limit", "preset"],
)
def test_other_conflicts_with_a_lower_layer_are_held_back(resize, files):
    changed, output = resize(files, USAGE, cluster="prod-eu")
    assert not changed
    assert f"{EU} may be used together with {PROD}" in output


@pytest.mark.parametrize(
    ("files", "variant", "edited"),
    [
        (build_layers(upper="web/values-dev.yaml"), "dev", "web/values-dev.yaml"),
        (build_layers(upper="web/values-web-qa.yaml"), "web-qa", "web/values-web-qa.yaml"),
        (build_layers(resources="{requests: {cpu: 2}}"), "prod-eu", EU),
        (build_layers() | {EU: f"resources: {SMALL}\n"}, "prod-eu", EU),
    ],
    ids=["stage", "chart's name", "other keys", "own amounts"],
)
def test_values_that_undercut_no_layer_need_no_configuration(resize, files, variant, edited):
    assert list(resize(files, USAGE, cluster=variant)[0]) == [edited]


@pytest.mark.parametrize("command", [("init",), ("check", "--snapshot=snapshot.yaml")])
def test_no_printed_entry_states_that_a_layer_stands_alone(resize, qoslint, command):
    files = build_layers()
    files["web/templates/web.yaml"] = deployment("web", "{{ toJson .Values.resources }}", '""')
    resize(files, USAGE, cluster="prod-eu")
    assert "prod-eu: {values: [values-prod.yaml, values-prod-eu.yaml]" in qoslint(*command).stdout


def test_printed_entries_keep_two_files_for_one_environment_apart(resize):
    files = build_layers(upper="web/values.prod.yaml", resources=SMALL)
    files["web/templates/web.yaml"] = deployment("web", "{{ toJson .Values.resources }}", '""')
    setting = read_setting(resize(files, USAGE, "--dry-run", cluster="prod")[1])
    values = [entry["environments"]["prod"]["values"] for entry in setting["charts"]]
    assert values == [["values-prod.yaml"], ["values.prod.yaml"]]
    changed, _ = resize(files | {CONFIG: json.dumps(setting)}, USAGE, cluster="prod")
    assert not changed


def build_overlay(directory, resources=LARGE, more=""):
    base = posixpath.relpath("base", directory)
    return {
        "base/all.yaml": deployment("web", resources),
        "base/kustomization.yaml": "resources: [all.yaml]\n",
        f"{directory}/kustomization.yaml": f"resources: [{base}]\n{more}",
    }


RELEASE = release(*chart_spec("*", "GitRepository"), f"values: {{resources: {LARGE}}}", name="web")
IN_BASE = {"base/all.yaml": f"{flux_source('GitRepository', URL)}\n---\n{RELEASE}"}
COMPONENT = {
    "size/kustomization.yaml": "kind: Component\npatches: [{path: a.yaml}]\n",
    "size/a.yaml": deployment("web", LARGE),
}
DEV = "overlays/dev/kustomization.yaml"


@pytest.mark.parametrize(
    ("files", "edited"),
    [
        (build_overlay("overlays/dev"), DEV),
        (build_overlay("staging/web"), "staging/web/kustomization.yaml"),
        (build_overlay("overlays/dev", SMALL, "components: [../../size]\n") | COMPONENT, DEV),
        (build_overlay("overlays/dev") | build_chart("{}") | REMOTES | IN_BASE, DEV),
        (
            build_overlay("overlays/dev", more="patches: [{path: a.yaml}]\n")
            | {"overlays/dev/a.yaml": deployment("web", "{requests: {cpu: 1}}")},
            "overlays/dev/a.yaml",
        ),
        (build_overlay("overlays/dev", SMALL), "base/all.yaml"),
        (build_overlay("overlays/prod"), "base/all.yaml"),
    ],
    ids=["dev", "staging", "component", "release", "own patch", "raise", "production"],
)
def test_base_of_a_lone_stage_is_not_lowered(resize, files, edited):
    assert list(resize(files, USAGE, "--downsize")[0]) == [edited]


def test_lone_stage_that_is_generated_gets_a_printed_patch(resize):
    files = build_overlay("overlays/dev")
    changed, output = resize(files | {DEV: GENERATED + files[DEV]}, USAGE, "--downsize")
    assert not changed
    assert "production may use base/all.yaml too" in output
    assert "merge this into a new overlay that builds on overlays/dev" in output


RESOURCE_SET = """\
apiVersion: fluxcd.controlplane.io/v1
kind: ResourceSet
metadata: {name: tenants, namespace: shop}
spec:
  inputsFrom: [{name: tenants}]
  resourcesTemplate: |
    kind: Kustomization
    spec: {path: ./base, targetNamespace: << inputs.name >>}
"""
APP = "argo/prod.yaml"
CHART_APP = build_chart(LARGE) | REMOTES | {APP: argo_application("prod", {"path": "web"})}
LIVE = "overlays/prod/kustomization.yaml"
OVERLAY_APP = build_overlay("overlays/prod") | REMOTES
OVERLAY_APP[APP] = argo_application("prod", {"path": "overlays/prod"})
CLUSTER_SET = json.loads(plugin_set({"path": "overlays/{{name}}"}).replace("{{env}}", "{{name}}"))
CLUSTER_SET["spec"]["generators"] = [{"clusters": {"selector": {"matchLabels": {"a": "b"}}}}]
PLUGIN = argo_application("other", {"path": "overlays/other", "plugin": {"name": "a"}})


@pytest.mark.parametrize(
    ("files", "edited"),
    [
        (CHART_APP | {"set.yaml": plugin_set({"path": "web"})}, APP),
        (CHART_APP | {"helmfile.yaml": "releases:\n- name: {{ .Name }}\n  chart: ./web\n"}, APP),
        (
            CHART_APP
            | {"main.tf": 'resource "helm_release" "a" {\n  chart = "./web"\n  set {}\n}'},
            APP,
        ),
        (OVERLAY_APP | {"set.yaml": plugin_set({"path": "base"})}, LIVE),
        (OVERLAY_APP | {"set.yaml": plugin_set({"path": "overlays/{{env}}"})}, LIVE),
        (OVERLAY_APP | {"set.yaml": json.dumps(CLUSTER_SET)}, LIVE),
        (OVERLAY_APP | {"set.yaml": RESOURCE_SET}, LIVE),
        (OVERLAY_APP | build_overlay("overlays/other") | {"argo/other.yaml": PLUGIN}, LIVE),
        (CHART_APP | {"set.yaml": plugin_set({"path": "other/{{env}}"})}, "web/values.yaml"),
    ],
    ids=[
        "chart",
        "helmfile",
        "tool",
        "base",
        "overlays",
        "clusters",
        "resource set",
        "plugin",
        "unrelated",
    ],
)
def test_what_an_unchecked_deployer_reads_is_shared(resize, files, edited):
    assert list(resize(files, USAGE, "--downsize", cluster="prod")[0]) == [edited]


COMMON = {"path": "web", "helm": {"valueFiles": ["/common.yaml"]}}
REMOTE_COMMON = {"chart": "web", "helm": {"valueFiles": ["$values/common.yaml"]}}


@pytest.mark.parametrize(
    ("files", "source", "shared"),
    [
        (build_chart(SMALL), {"path": "web"}, "web/values.yaml"),
        ({"apps/web/a.yaml": deployment("web", SMALL)}, {"path": "apps/{{a}}"}, "apps/web/a.yaml"),
        (
            CHART_APP
            | {APP: argo_application("prod", COMMON), "common.yaml": f"resources: {SMALL}"},
            REMOTE_COMMON,
            "common.yaml",
        ),
    ],
    ids=["chart", "manifest", "values file"],
)
def test_printed_option_allows_the_edit_of_a_shared_file(resize, files, source, shared):
    files = files | {"set.yaml": plugin_set(source)}
    changed, output = resize(files, USAGE)
    assert not changed
    assert f"merge this into {shared}" not in output
    option = re.search(r"pass `(--exclude .*?)`", output)[1]
    assert list(resize(files, USAGE, *option.split())[0]) == [shared]


def test_helmfile_values_that_an_unchecked_release_shares_stay(resize):
    first = f"releases:\n- name: a\n  chart: ./web\n  values: &same\n  - resources: {SMALL}\n"
    second = "- {name: b, chart: example/web, condition: b.enabled, values: *same}\n"
    assert not resize(build_chart("{}") | {"helmfile.yaml": first + second}, USAGE)[0]
    assert list(resize(build_chart("{}") | {"helmfile.yaml": first}, USAGE)[0]) == ["helmfile.yaml"]


@pytest.mark.parametrize("header", ["", GENERATED])
def test_patch_that_replacements_would_copy_is_not_printed(resize, header):
    files = build_overlay("overlays/prod", more=copy_resources("web", "worker"))
    files["base/all.yaml"] += deployment("worker", LARGE)
    changed, output = resize(files | {LIVE: header + files[LIVE]}, USAGE, "--downsize")
    assert not changed
    assert "Deployment shop/worker" in output
    assert "merge this" not in output


@pytest.mark.parametrize("measured", ["dev", "prod"])
def test_values_behind_a_symlink_are_neither_edited_nor_printed(repository, resize, measured):
    files = build_chart("{}") | {PROD: f"resources: {LARGE}\n"}
    repository.write(files)
    (repository.root / "web/values-dev.yaml").symlink_to("values-prod.yaml")
    changed, output = resize(files, USAGE, "--downsize", cluster=measured)
    assert not changed
    assert "Held back" in output
    assert "merge this" not in output


def test_patch_of_a_release_that_replacements_would_copy_is_not_printed(resize):
    copy = {
        "source": {"kind": "HelmRelease", "name": "web", "fieldPath": "spec.values"},
        "targets": [{"select": {"name": "worker"}, "fieldPaths": ["spec.values"]}],
    }
    files = build_overlay("overlays/prod", more=f"replacements: [{json.dumps(copy)}]\n")
    files |= build_chart("{}") | REMOTES | IN_BASE
    files["base/all.yaml"] += f"\n---\n{RELEASE.replace('name: web', 'name: worker')}"
    files["web/templates/web.yaml"] = deployment(
        "{{ .Release.Name }}", "{{ toJson .Values.resources }}"
    )
    changed, output = resize(files, USAGE, "--downsize")
    assert not changed
    assert "Deployment shop/worker" in output
    assert "merge this" not in output


def test_two_applications_under_a_root_get_a_remedy_that_works(repository, resize):
    old = json.loads(argo_application("prod", {"path": "overlays/old"}))
    old["metadata"]["name"] = "old"
    files = OVERLAY_APP | build_overlay("overlays/old")
    files["root.yaml"] = argo_application("in-cluster", {"path": "argo"})
    with_old = files | {"argo/old.yaml": json.dumps(old)}
    changed, output = resize(with_old, USAGE, "--downsize", "--dry-run", cluster="prod")
    assert not changed
    assert "Delete the ones that do not run" in output
    (repository.root / "argo/old.yaml").unlink()
    assert list(resize(files, USAGE, "--downsize", cluster="prod")[0]) == [LIVE]


def test_lower_file_gets_no_request_above_the_limit_of_the_upper_file(resize):
    files = build_layers(resources=memory(100, 4000)) | {EU: "resources: {limits: {memory: 300Mi}}"}
    changed, output = resize(files, USAGE, cluster="prod")
    assert not changed

    setting = read_setting(output)
    setting["charts"][0]["environments"]["prod-eu"]["values"].remove("values-prod.yaml")
    changed, _ = resize(files | {CONFIG: json.dumps(setting)}, USAGE, cluster="prod")
    assert list(changed) == [PROD]


def test_layering_that_cannot_be_loaded_is_commented_out(repository):
    state = api.load(repository.write(build_layers()).root).state
    chart = ChartEntry("web/Chart.yaml", state.installations.list_releases("web"))

    def load(proposal):
        if chart in proposal.charts and not chart.doubt:
            raise ConfigError("invalid")
        return state

    comment_out_changes(Proposal([], [chart]), state, load)
    assert chart.doubt


@pytest.mark.parametrize(("upper", "edited"), [("tier: b", []), (f"resources: {LARGE}", [PROD])])
def test_request_that_an_upper_file_inherits_is_not_lowered(resize, upper, edited):
    changed, output = resize(build_layers() | {EU: upper}, USAGE, "--downsize", cluster="prod")
    assert list(changed) == edited
    assert "merge this" not in output


@pytest.mark.parametrize(
    ("amount", "is_edited"), [("2000Mi", False), ("100Mi", True)], ids=["lowered", "raised"]
)
def test_template_of_a_partly_expanded_set_is_not_lowered(resize, amount, is_edited):
    plugin = "    - plugin: {configMapRef: {name: tenants}}"
    text = re.sub(r".*env: prod.*", plugin, parameter_set(amount)).replace(": chart", ": web")
    files = build_chart("{}") | REMOTES | {"set.yaml": text}
    changed, output = resize(files, USAGE, "--downsize", cluster="dev")
    assert bool(changed) == is_edited
    assert ("using a generator parameter" in output) != is_edited


HELMFILE = "releases: [{name: web, namespace: shop, chart: ./web, values: [size.yaml]%s}]\n"
ENVIRONMENTS = "environments: {dev: {}}\n---\nenvironments: {prod: {}}\n---\n"


@pytest.mark.parametrize(
    ("helmfile", "resources", "is_edited"),
    [
        (ENVIRONMENTS + HELMFILE % "", LARGE, False),
        (ENVIRONMENTS + "helmfiles: [apps.yaml]", LARGE, False),
        (ENVIRONMENTS + HELMFILE % "", SMALL, True),
        (ENVIRONMENTS + HELMFILE % ", kubeContext: prod", LARGE, True),
        ("environments: {prod: {}}\n---\n" + HELMFILE % "", LARGE, True),
    ],
    ids=["shared", "nested", "raised", "own context", "one environment"],
)
def test_release_of_several_helmfile_environments_is_not_lowered(
    resize, helmfile, resources, is_edited
):
    files = {"helmfile.yaml": helmfile, "size.yaml": f"resources: {resources}\n"}
    if "apps.yaml" in helmfile:
        files["apps.yaml"] = HELMFILE % ""
    changed, output = resize(build_chart("{}") | files, USAGE, "--downsize")
    assert bool(changed) == is_edited
    assert ("the environments dev and prod" in output) != is_edited


def test_helmfile_environments_do_not_change_a_verdict(repository):
    files = {
        "helmfile.yaml": ENVIRONMENTS + HELMFILE % ", secrets: [secrets.yaml]",
        "size.yaml": "tier: b\n",
        "secrets.yaml": "key: ENC[AES256_GCM,data:a,iv:b,tag:c,type:str]\nsops: {mac: a}\n",
        "web/templates/web.yaml": argo_application("prod", {"path": "app"}),
        "app/kustomization.yaml": "resources: [missing.yaml]\n",
    }
    [finding] = repository.write(build_chart("{}") | REMOTES | files).check().findings
    assert "This is only a warning because the values in its secrets" in finding.help


def build_sibling_overlays(name, kind="Kustomization"):
    """Return an overlay for prod that includes its sibling, whose patch sizes the container."""
    patch = deployment("web", memory(100, 1000))
    files = {
        "base/kustomization.yaml": "resources: [web.yaml]\n",
        "base/web.yaml": deployment("web"),
        f"overlays/{name}/size.yaml": patch,
    }
    own, included = "resources: [../../base]\n", f"resources: [../{name}]\n"
    if kind == "Component":
        own = "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n"
        included = f"resources: [../../base]\ncomponents: [../{name}]\n"
    files[f"overlays/{name}/kustomization.yaml"] = f"{own}patches: [{{path: size.yaml}}]\n"
    return files | {"overlays/prod/kustomization.yaml": included}


def test_measured_overlay_is_patched_instead_of_the_sibling_that_it_includes(resize):
    changed, _ = resize(build_sibling_overlays("default"), USAGE, cluster="prod")
    assert list(changed) == ["overlays/prod/kustomization.yaml"]
    assert "464Mi" in changed["overlays/prod/kustomization.yaml"]


@pytest.mark.parametrize(
    ("name", "kind", "deployers"),
    [
        ("common", "Kustomization", {}),
        ("large", "Component", {}),
        ("default", "Kustomization", REMOTES | {"argo.yaml": PROD_APPLICATION}),
    ],
    ids=["base", "component", "only prod is deployed"],
)
def test_sibling_that_is_not_deployed_alone_is_edited_in_place(resize, name, kind, deployers):
    changed, _ = resize(build_sibling_overlays(name, kind) | deployers, USAGE, cluster="prod")
    assert list(changed) == [f"overlays/{name}/size.yaml"]


def test_new_amount_stays_out_of_the_unrelated_patch_of_a_component(resize):
    files = build_sibling_overlays("slow", "Component") | {
        "overlays/slow/size.yaml": deployment("web"),
        "overlays/dev/kustomization.yaml": "resources: [../../base]\n",
    }
    changed, _ = resize(files, USAGE, cluster="prod")
    assert list(changed) == ["overlays/prod/kustomization.yaml"]
    assert "464Mi" in changed["overlays/prod/kustomization.yaml"]
