"""The cache serves the ConfigMaps that Flux reads, and what they configure, without their data."""

import base64
import json
import re
import textwrap

import pytest
from click.testing import CliRunner

from qoslint.api import Project
from qoslint.cli.main import cli
from tests.project.builders import (
    GIT_REPOSITORY,
    URL,
    dump_object,
    flux_kustomization,
    format_config_map,
    helm_release,
    json_deployment,
)
from tests.renderers.builders import CANARY, assert_second_run_is_cached, make_cached_runner

pytestmark = pytest.mark.slow

SHORT = "zq7x"
VALUES = f"""\
password: {CANARY}
pin: {SHORT}
resources:
  limits:
    memory: 321Mi
"""
POD = """\
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  containers:
  - name: web
    image: web:1
    args: ["--password={{ .Values.password }}", "{{ .Values.pin }}"]
    resources: {{ toJson .Values.resources }}
"""
FLUX = {
    ".qoslint.yaml": f"remotes: {{'{URL}': .}}",
    "charts/web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "charts/web/templates/pod.yaml": POD,
    "cluster/source.yaml": GIT_REPOSITORY,
    "cluster/app.yaml": flux_kustomization("app", "app"),
}
VALUES_FROM = {"kind": "ConfigMap", "name": "sizes"}
SUBSTITUTED = {
    "password": "${PASSWORD}",
    "pin": "${PIN}",
    "resources": {"limits": {"memory": "${MEMORY}"}},
}


def format_kustomization(resources, **fields):
    options = {"generatorOptions": {"disableNameSuffixHash": True}}
    return json.dumps({"resources": resources, **options, **fields})


def build_generated(values=VALUES, kind="ConfigMap"):
    generator = [{"name": "sizes", "namespace": "shop", "files": ["values.yaml=sizes.yaml"]}]
    field = "configMapGenerator" if kind == "ConfigMap" else "secretGenerator"
    return FLUX | {
        "app/kustomization.yaml": format_kustomization(["web.yaml"], **{field: generator}),
        "app/web.yaml": helm_release("web", None, valuesFrom=[{"kind": kind, "name": "sizes"}]),
        "app/sizes.yaml": values,
    }


def build_written():
    header = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: sizes, namespace: shop}\ndata:\n"
    return build_generated() | {
        "app/kustomization.yaml": format_kustomization(["web.yaml", "sizes.yaml", "other.yaml"]),
        "app/sizes.yaml": f"{header}  values.yaml: |\n{textwrap.indent(VALUES, '    ')}",
        "app/other.yaml": dump_object("v1", "Secret", "other", "shop", stringData={"a": CANARY}),
    }


def build_target_paths():
    data = {"password": CANARY, "pin": SHORT, "resources.limits.memory": "321Mi"}
    references = [{**VALUES_FROM, "valuesKey": key, "targetPath": key} for key in data]
    return build_written() | {
        "app/web.yaml": helm_release("web", None, valuesFrom=references),
        "app/sizes.yaml": format_config_map("sizes", "shop", data),
    }


def build_substituted(resources=None):
    literals = [f"PASSWORD={CANARY}", f"PIN={SHORT}", "MEMORY=321Mi"]
    generator = [{"name": "sizes", "namespace": "flux-system", "literals": literals}]
    resources = resources or {"web.yaml": helm_release("web", None, values=SUBSTITUTED)}
    return FLUX | {
        "cluster/kustomization.yaml": format_kustomization(
            ["source.yaml", "app.yaml"], configMapGenerator=generator
        ),
        "cluster/app.yaml": flux_kustomization(
            "app", "app", postBuild={"substituteFrom": [VALUES_FROM]}
        ),
        "app/kustomization.yaml": format_kustomization([*resources]),
        **{f"app/{name}": text for name, text in resources.items()},
    }


def build_substituted_patch():
    container = {"name": "app", "args": ["${PASSWORD}", "${PIN}"]}
    container["resources"] = SUBSTITUTED["resources"]
    pod = json.loads(dump_object("v1", "Pod", "web", "shop", spec={"containers": [container]}))
    child = flux_kustomization("child", "child", patches=[{"patch": json.dumps(pod)}])
    pod["spec"]["containers"] = [{"name": "app", "image": "app:1"}]
    return build_substituted({"child.yaml": child}) | {
        "child/kustomization.yaml": format_kustomization(["pod.yaml"]),
        "child/pod.yaml": json.dumps(pod),
        "charts/web/templates/pod.yaml": "",
    }


def build_with_unreadable_secret():
    references = [{"kind": "Secret", "name": "not-in-git"}, VALUES_FROM]
    return build_generated() | {"app/web.yaml": helm_release("web", None, valuesFrom=references)}


LAYOUTS = {
    "generator": build_generated(),
    # Kustomize writes such a file as one quoted string, with escapes and folded lines.
    "escaped generator": build_generated(f'# \U0001f680 "a\\b"\t{"word " * 40}\n{VALUES}'),
    "manifest": build_written(),
    "targetPath": build_target_paths(),
    "unreadable Secret": build_with_unreadable_secret(),
    "variable in values": build_substituted(),
    "variable in a patch": build_substituted_patch(),
}


@pytest.fixture
def run(repository, tmp_path_factory):
    return make_cached_runner(repository, tmp_path_factory.mktemp("cache"))


def list_memory_limits(facts):
    pods = [pod for cluster in facts.document["clusters"] for pod in cluster["pods"]]
    return [pod["limits"].get("memory") for pod in pods]


def assert_no_value_is_cached(run):
    cached = "".join(file.read_text() for file in run.directory.iterdir())
    assert "HelmRelease" in cached or "Pod" in cached
    for value in (CANARY, CANARY.upper(), base64.b64encode(CANARY.encode()).decode()[:-4]):
        assert value not in cached
    assert not re.search(rf"\b{SHORT}\b(?![+/=])", cached)  # Base64 can have it by chance.


@pytest.mark.parametrize("layout", LAYOUTS)
def test_data_is_served_without_being_stored_and_an_edit_is_noticed(repository, run, layout):
    files = LAYOUTS[layout]
    repository.write(files)
    assert list_memory_limits(assert_second_run_is_cached(run, Project.facts)) == ["321Mi"]
    repository.write({name: text.replace("321Mi", "654Mi") for name, text in files.items()})
    assert list_memory_limits(assert_second_run_is_cached(run, Project.facts)) == ["654Mi"]
    assert_no_value_is_cached(run)


def test_config_map_that_gains_a_reader_is_rendered_once_more(repository, run):
    files = build_substituted()
    repository.write(files | {"cluster/app.yaml": flux_kustomization("app", "app")})
    run(Project.facts)
    repository.write(files)
    assert list_memory_limits(assert_second_run_is_cached(run, Project.facts)) == ["321Mi"]


def test_release_with_values_of_a_generated_secret_is_the_only_render(repository, run):
    repository.write(build_generated(kind="Secret"))
    first, _ = run(Project.facts)
    assert list_memory_limits(first) == ["321Mi"]
    assert run(Project.facts) == (first, 1)
    assert_no_value_is_cached(run)


@pytest.mark.parametrize(
    "action",
    [".Values.password | b64enc", ".Values.password | upper", "fail .Values.password"],
)
@pytest.mark.parametrize("layout", ["generator", "variable in values"])
def test_value_in_another_form_or_in_an_error_is_not_readable(repository, run, layout, action):
    template = POD.replace(".Values.password", action)
    repository.write(LAYOUTS[layout] | {"charts/web/templates/pod.yaml": template})
    first, _ = run()
    second, started = run()
    assert second == first
    assert bool(started) is action.startswith("fail")
    assert_no_value_is_cached(run)


def test_computed_config_map_is_rendered_again(repository, run):
    config_map = format_config_map("sizes", "shop", {"values.yaml": VALUES})
    files = build_written() | {
        "charts/sizes/Chart.yaml": "{apiVersion: v2, name: sizes, version: 1.0.0}",
        "charts/sizes/templates/sizes.yaml": config_map.replace("321Mi", "{{ add 300 21 }}Mi"),
        "app/sizes.yaml": helm_release("sizes", None).replace("charts/web", "charts/sizes"),
    }
    repository.write(files)
    first, _ = run(Project.facts)
    assert list_memory_limits(first) == ["321Mi"]
    assert run(Project.facts) == (first, 1)
    assert_no_value_is_cached(run)


def test_release_is_not_cached_if_git_crypt_may_protect_its_values(repository, run):
    files = build_generated() | {
        ".gitattributes": "cluster/sizes.yaml filter=git-crypt\n",
        "app/kustomization.yaml": format_kustomization(["web.yaml"]),
        "cluster/sizes.yaml": format_config_map("sizes", "shop", {"values.yaml": VALUES}),
        "charts/web/templates/pod.yaml": POD.replace(".Values.pin", ".Values.pin | upper"),
    }
    del files["app/sizes.yaml"]
    repository.write(files)
    assert list_memory_limits(run(Project.facts)[0]) == ["321Mi"]
    assert run(Project.facts)[1] > 0


def format_java_deployment():
    deployment = json.loads(json_deployment("java"))
    [container] = deployment["spec"]["template"]["spec"]["containers"]
    container["envFrom"] = [{"configMapRef": {"name": "java"}}]
    return json.dumps(deployment)


@pytest.mark.parametrize("directory", ["app", "charts/web/templates"])
def test_edit_to_another_config_map_selects_the_pod_that_uses_it(
    repository, monkeypatch, directory
):
    resources = ["web.yaml", "sizes.yaml"]
    if directory == "app":
        resources += ["java.yaml", "options.yaml"]
    options = format_config_map("java", "shop", {"MODE": "first"})
    files = {
        "app/kustomization.yaml": format_kustomization(resources),
        f"{directory}/java.yaml": format_java_deployment(),
        f"{directory}/options.yaml": options,
    }
    repository.write(build_written() | files).commit()
    repository.write({f"{directory}/options.yaml": options.replace("first", "second")})
    monkeypatch.chdir(repository.root)
    report = json.loads(CliRunner().invoke(cli, ["check", "--since=HEAD", "--format=json"]).stdout)
    assert "java" in [pod["name"] for pod in report["pods"]]


def test_heap_size_from_a_variable_counts_beside_a_config_map_that_flux_reads(repository, run):
    resources = {
        "java.yaml": format_java_deployment(),
        "options.yaml": format_config_map("java", "shop", {"JAVA_TOOL_OPTIONS": "-Xmx${HEAP:=1g}"}),
        "web.yaml": helm_release("web", None, valuesFrom=[VALUES_FROM]),
        "sizes.yaml": format_config_map("sizes", "shop", {"values.yaml": VALUES}),
    }
    repository.write(build_substituted(resources))
    findings = assert_second_run_is_cached(run).report.findings
    assert any(item.rule == "QOS504" and "-Xmx1g" in item.message for item in findings)


def add_objects(text):
    resources = format_kustomization(["web.yaml", "sizes.yaml", "more.yaml"])
    return build_written() | {"app/kustomization.yaml": resources, "app/more.yaml": text}


def test_operator_reads_its_config_map_beside_one_that_flux_reads(repository, run):
    spec = {"teamId": "a", "numberOfInstances": 1}
    database = dump_object("acid.zalan.do/v1", "postgresql", "db", "shop", spec=spec)
    settings = format_config_map("postgres-operator", "shop", {"default_memory_limit": "4Gi"})
    repository.write(add_objects(f"{database}---\n{settings}"))
    assert "4Gi" in list_memory_limits(assert_second_run_is_cached(run, Project.facts))


@pytest.mark.parametrize("lookup", ["config(spec.sizes)", "lookup('ConfigMap', spec.sizes)"])
def test_model_finds_a_config_map_by_a_computed_name(repository, run, lookup):
    container = {"name": "cache", "resources": {"limits": {"memory": f"={lookup}.data.memory"}}}
    roles = [{"spec": {"containers": [container]}}]
    kinds = [{"groups": ["example.com"], "kinds": ["Cache"], "roles": roles}]
    cache = dump_object("example.com/v1", "Cache", "cache", "shop", spec={"sizes": "large"})
    settings = format_config_map("large", "shop", {"memory": "4Gi"})
    files = add_objects(f"{cache}---\n{settings}")
    files[".qoslint.yaml"] += f"\nkinds: {json.dumps(kinds)}"
    repository.write(files)
    assert "4Gi" in list_memory_limits(assert_second_run_is_cached(run, Project.facts))


@pytest.mark.parametrize(("annotation", "is_counted"), [("helm.sh/hook", False), ("phase", True)])
@pytest.mark.parametrize(("kind", "limit"), [("ConfigMap", "1"), ("Secret", "0")])
def test_hook_takes_no_room_in_a_quota(repository, run, kind, limit, annotation, is_counted):
    hook = json.loads(dump_object("v1", kind, "migration", "shop", data={"MODE": "Zmlyc3Q="}))
    hook["metadata"]["annotations"] = {annotation: "pre-install"}
    hard = {f"{kind.lower()}s": limit}
    quota = dump_object("v1", "ResourceQuota", "team", "shop", spec={"hard": hard})
    repository.write(add_objects(quota) | {"charts/web/templates/hook.yaml": json.dumps(hook)})
    findings = assert_second_run_is_cached(run).report.findings
    assert any(item.rule == "QOS803" for item in findings) is is_counted


def test_amount_of_a_secret_below_an_empty_mapping_is_not_cached(repository, run):
    sources = [{"kind": "Secret", "name": "sizes"}]
    files = build_generated(kind="Secret") | {
        "charts/web/values.yaml": "resources: {limits: {cpu: 1}}",
        "app/web.yaml": helm_release("web", None, valuesFrom=sources, values={"resources": {}}),
    }
    repository.write(files)
    [finding] = (item for item in run()[0].report.findings if item.rule == "QOS711")
    assert finding.message.endswith("`limits.memory` from earlier values.")
    assert not any("321Mi" in file.read_text() for file in run.directory.iterdir())
