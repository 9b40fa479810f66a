"""A file with a workload or a setting is read by a target, excluded, or listed as unchecked."""

import pytest

from qoslint.core.results.gaps import GapCause
from qoslint.discovery.plan.accounting import may_be_values
from qoslint.renderers.parsing import has_setting
from tests.project import builders

SIZED = "agent:\n  resources:\n    limits: {memory: 1Gi}\n"
WEB = builders.json_deployment("web", "256Mi")
MINER = builders.json_deployment("miner", "256Mi")
PLAYBOOK = """\
- hosts: localhost
  tasks:
    - kubernetes.core.k8s:
        definition:
          apiVersion: v1
          kind: Pod
          spec:
            containers: [{name: a, image: a}]
"""
GENERATOR = "configMapGenerator: [{name: a, files: [miner.yaml]}]\n"
SET_NAMESPACE = """\
patches:
  - target: {name: web}
    patch: '[{"op": "add", "path": "/metadata/namespace", "value": "prod"}]'
"""
HELMFILE = "releases: [{name: web, chart: charts/web, values: [k8s/miner.yaml]}]\n"


def list_gaps(repository, files):
    groups = repository.write(files).check().coverage.unchecked
    return {name: group.wording for group in groups for name in group.names}


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("requests:\n  ephemeral-storage: 1Gi\n  cpu: 1", True),
        ("requests:\ncpu: 1", True),
        ('{"limits": {"memory": "1Gi"}}', True),
        ("limits:\r\n  memory: {{ memory }}\r\n", True),
        ("priorityClassName: high", True),
        ("set: {resources.limits.memory: 1Gi}", True),
        ("- {op: add, path: /spec/containers/0/resources/limits/cpu, value: 1}", True),
        ("resources: {}\n# limits:\n#   cpu: 1", False),
        ("priorityClassName: ''\nlimits:\n  cpu:\n  memory: null", False),
        ("limits:\n  cpu:\n    type: string", False),
        ("requests: {storage: 1Gi}", False),
        ("vm: {memory: 2Gi}\nlimits: {connections: 5}", False),
        ("resourceFieldRef: {resource: limits.memory}", False),
    ],
)
def test_setting_is_recognized_without_parsing(text, expected):
    assert has_setting(text) == expected


@pytest.mark.parametrize(
    ("file", "text"),
    [
        ("logging/agent.yaml", SIZED),
        ("logging/agent.yaml", SIZED.replace("limits", "requests")),
        ("logging/agent.yaml", "priorityClassName: high"),
        ("logging/agent.yaml", SIZED + "\t- ["),
        ("roles/agent/templates/settings.yml.j2", SIZED),
        ("playbook.yaml", PLAYBOOK),
        (".github/workflows/cd.yml", "run: helm upgrade a b --set resources.limits.memory=1Gi"),
    ],
)
def test_file_that_no_target_reads_is_listed(repository, file, text):
    assert list_gaps(repository, {"web.yaml": WEB, file: text}) == {file: GapCause.NO_TARGET}


@pytest.mark.parametrize(
    ("file", "text"),
    [
        ("docker-compose.prod.yml", SIZED),
        ("stack.yml", "services:\n  a:\n    deploy:\n      resources: {limits: {memory: 512m}}"),
        (".drone.yml", "kind: pipeline\nsteps: [{resources: {limits: {cpu: 1000}}}]"),
        ("api.yaml", "openapi: 3.0.0\n" + SIZED),
        ("examples/large.yaml", SIZED),
        ("values.example.yaml", SIZED),
        ("tests/agent.yaml", SIZED),
        ("agent.yaml", "replicas: 2"),
        ("agent.json", '{"limits": {"memory": "1Gi"}}'),
        ("storage.yaml", "containers: [logs, backups]"),
        ("wait.yaml", PLAYBOOK.partition("          spec:")[0]),
    ],
)
def test_excluded_file_is_not_listed(repository, file, text):
    report = repository.write({"web.yaml": WEB, file: text}).check()
    assert (report.coverage.unchecked, report.findings) == ((), ())


def test_template_beside_its_output_is_not_listed(repository):
    files = {"web.yaml": WEB, "agent.yaml": SIZED, "agent.yaml.j2": SIZED}
    assert list(list_gaps(repository, files)) == ["agent.yaml"]


def test_output_without_settings_also_stands_for_its_template(repository):
    files = {"web.yaml": WEB, "agent.yaml": "replicas: 2", "agent.yaml.j2": SIZED}
    assert list_gaps(repository, files) == {}


def test_template_in_another_encoding_is_listed(repository):
    (repository.root / "agent.yaml.j2").write_bytes(f"# café\n{SIZED}".encode("latin-1"))
    assert list(list_gaps(repository, {"web.yaml": WEB})) == ["agent.yaml.j2"]


@pytest.mark.parametrize(
    ("file", "text", "expected"),
    [
        ("agent.yaml", SIZED, True),
        ("agent.yaml", f"apiVersion: tool/v1\n{SIZED}", False),
        ("agent.yaml", SIZED.replace("agent", "build-*"), False),
        ("agent.yaml", "jobs: [{limits: {cpu: 1}}]", False),
        ("values.yaml", "jobs: [{limits: {cpu: 1}}]", True),
        (".github/workflows/update-values.yaml", SIZED, False),
    ],
)
def test_file_of_another_program_is_not_offered_as_values(file, text, expected):
    assert may_be_values(file, text) == expected


def test_defaults_of_a_library_chart_are_not_listed(repository):
    library = "{apiVersion: v2, name: lib, version: 1.0.0, type: library}"
    files = {"web.yaml": WEB, "lib/Chart.yaml": library, "lib/values.yaml": SIZED}
    assert list_gaps(repository, files) == {}


@pytest.mark.slow
@pytest.mark.parametrize("file", ["values.yaml", "large.yaml"])
def test_later_document_that_flux_drops_is_listed(repository, file):
    path = f"charts/web/{file}"
    chart = {"chart": "charts/web", "sourceRef": builders.FLUX_SOURCE, "valuesFiles": [path]}
    files = builders.chart("charts/web") | {
        ".qoslint.yaml": f"remotes: {{'{builders.URL}': .}}",
        "source.yaml": builders.GIT_REPOSITORY,
        "release.yaml": builders.helm_release("web", None, chart={"spec": chart}),
        path: "resources: {limits: {memory: 1Gi}}\n---\nresources: {limits: {memory: 2Gi}}\n",
    }
    assert list_gaps(repository, files) == {path: GapCause.SHADOWED}


@pytest.mark.slow
def test_link_to_used_values_is_not_listed(repository):
    repository.write(builders.chart("web") | {"web/values-prod.yaml": SIZED})
    (repository.root / "agent.yaml").symlink_to("web/values-prod.yaml")
    assert list_gaps(repository, {}) == {}


@pytest.mark.slow
@pytest.mark.parametrize(("directory", "is_listed"), [("base", True), ("vendor", False)])
def test_patch_that_an_own_kustomization_drops_is_listed(repository, directory, is_listed):
    file = f"{directory}/kustomization.yaml"
    files = {
        "kustomization.yaml": f"resources: [{directory}]",
        file: f"resources: [web.yaml]\n---\npatches:\n- patch: |\n    {RAISE}",
        f"{directory}/web.yaml": WEB,
    }
    assert list_gaps(repository, files) == ({file: GapCause.SHADOWED} if is_listed else {})


def test_unused_component_is_listed_with_its_own_cause(repository):
    files = {
        "root.yaml": builders.application("web", "apps/web"),
        "apps/web/web.yaml": WEB,
        "large/kustomization.yaml": "kind: Component\npatches:\n- path: ../raise.yaml\n"
        f"- patch: |\n    {RAISE}",
        "raise.yaml": RAISE,
    }
    assert list_gaps(repository, files) == {
        "large/kustomization.yaml": GapCause.KUSTOMIZATION,
        "raise.yaml": GapCause.PATCH,
    }


@pytest.mark.slow
def test_only_the_unused_values_of_a_deployed_chart_are_listed(repository):
    files = builders.chart("charts/web") | {
        "root.yaml": builders.application("web", "charts/web", helm={"valueFiles": ["prod.yaml"]}),
        "charts/web/templates/notes.yaml": '{{ $_ := .Files.Get "files/agent.yaml" }}',
        "charts/web/prod.yaml": SIZED,
        "charts/web/values-qa.yaml": SIZED,
        "charts/web/ci/large-values.yaml": f"{SIZED}agent: {{}}",
        "charts/web/files/agent.yaml": SIZED,
    }
    assert list_gaps(repository, files) == {"charts/web/values-qa.yaml": GapCause.NO_TARGET}


@pytest.mark.slow
def test_values_of_a_failed_chart_are_not_listed_again(repository):
    files = builders.chart("web") | {
        "web/templates/broken.yaml": '{{ fail "no" }}',
        "web/values-qa.yaml": SIZED,
    }
    assert GapCause.NO_TARGET not in list_gaps(repository, files).values()


@pytest.mark.slow
def test_gitops_excludes_a_file_only_explicitly(repository):
    directory = {"recurse": True, "exclude": "skipped.yaml"}
    files = {
        "root.yaml": builders.application("plain", "plain", directory=directory),
        "app.yaml": builders.application("built", "built"),
        "plain/web.yaml": WEB,
        "plain/skipped.yaml": SIZED,
        "plain/stray.yaml": SIZED,
        "built/kustomization.yaml": "resources: [miner.yaml]",
        "built/miner.yaml": MINER,
        "built/forgotten.yaml": SIZED,
        "built/large/kustomization.yaml": "kind: Component\npatches: [{path: raise.yaml}]",
        "built/large/raise.yaml": RAISE,
    }
    assert list_gaps(repository, files).keys() == {"plain/stray.yaml", "built/forgotten.yaml"}


@pytest.mark.slow
@pytest.mark.parametrize(
    "reader",
    [{"k8s/kustomization.yaml": GENERATOR}, {"helmfile.yaml": HELMFILE}],
    ids=["data", "values"],
)
def test_change_cannot_hide_a_new_manifest(history, reader):
    history.commit(builders.chart("charts/web")).commit({"k8s/miner.yaml": MINER, **reader})
    assert history.status("check", "--since=HEAD~1", "--require-complete") == 1
    history.commit({"web.yaml": WEB})
    assert history.status("check", "--since=HEAD~1", "--require-complete") == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    "files",
    [
        {"root.yaml": builders.application("k8s", "k8s")},
        {"kustomization.yaml": "resources: [k8s/miner.yaml]"},
        {"k8s/miner.yaml": "kind: Deployment\napiVersion: apps/v1\nreplicas: 2"},
    ],
    ids=["deployed", "also applied", "only values"],
)
def test_data_is_no_gap(repository, files):
    base = {"k8s/kustomization.yaml": GENERATOR, "k8s/miner.yaml": MINER}
    assert list_gaps(repository, base | files) == {}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("spec", "is_listed"), [(builders.size("1Gi"), True), ({"port": 80}, False)]
)
def test_custom_resource_read_as_data_is_listed_if_it_has_settings(repository, spec, is_listed):
    cache = builders.dump_object("example.com/v1", "Cache", "miner", "shop", spec=spec)
    gaps = list_gaps(repository, {"k8s/kustomization.yaml": GENERATOR, "k8s/miner.yaml": cache})
    assert (gaps.get("k8s/miner.yaml") == GapCause.ONLY_DATA) == is_listed


@pytest.mark.slow
def test_data_is_listed_only_if_kubectl_could_apply_it(repository):
    spec = "metadata: {name: a}, spec: {containers: [{name: a, image: a}]}"
    files = {
        "kustomization.yaml": GENERATOR.replace("miner", "list.yaml, job.yaml, part.yaml, quota"),
        "quota.yaml": builders.dump_object(
            "v1", "ResourceQuota", "a", "shop", spec={"hard": {"pods": 1}}
        ),
        "list.yaml": f"{{apiVersion: v1, kind: List, items: [{MINER}]}}",
        "job.yaml": f"{{apiVersion: example.com/v1, kind: Runner, {spec}}}",
        "part.yaml": f"{{kind: Pod, {spec}}}",
    }
    assert list_gaps(repository, files).keys() & files == {"list.yaml", "job.yaml", "quota.yaml"}


def config_map(text, name="agent"):
    return builders.dump_object(
        "v1", "ConfigMap", name, "shop", data={"config": text, "port": "80"}
    )


@pytest.mark.parametrize(
    ("files", "is_listed"),
    [
        ({"a.yaml": config_map(SIZED)}, True),
        ({"a.yaml": config_map(MINER)}, True),
        ({"a.yaml": config_map("requests:\n  ephemeral-storage: 1Gi\n  cpu: '1'")}, True),
        ({"a.yaml": config_map("resourceLimitMemory: 512Mi")}, True),
        ({"a.yaml": config_map("limits: {connections: 5}")}, False),
        ({"a.yaml": config_map("rate: {requests: 100}\ncache: {memory: 512}")}, False),
        ({"a.yaml": config_map("record: cluster:requests:cpu:sum")}, False),
        ({"a.yaml": config_map(SIZED, "config-defaults")}, False),
        ({"a.yaml": config_map(SIZED, "istio-sidecar-injector-canary")}, False),
        ({"examples/a.yaml": config_map(SIZED)}, False),
    ],
)
def test_setting_in_config_map_is_listed(repository, files, is_listed):
    expected = {"data.config of ConfigMap shop/agent": "read by an unknown program"}
    assert list_gaps(repository, {"web.yaml": WEB, **files}) == (expected if is_listed else {})


@pytest.mark.slow
@pytest.mark.usefixtures("cached")
def test_setting_in_rendered_config_map_is_listed(repository):
    files = {"kustomization.yaml": "resources: [a.yaml]", "a.yaml": config_map(SIZED)}
    for _ in ("cold", "warm"):
        assert list(list_gaps(repository, files)) == ["data.config of ConfigMap shop/agent"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "is_listed"), [("{}", True), ("{disableNameSuffixHash: true}", False)]
)
def test_values_are_listed_only_if_flux_misses_them(repository, options, is_listed):
    references = [{"kind": "ConfigMap", "name": "web"}]
    files = builders.chart("charts/web") | {
        "app/release.yaml": builders.helm_release("web", valuesFrom=references),
        "app/values.yaml": SIZED,
        "app/kustomization.yaml": "resources: [release.yaml]\nnamespace: shop\n"
        f"configMapGenerator: [{{name: web, files: [values.yaml], options: {options}}}]",
    }
    repository.write(files)
    causes = [
        group.cause for group in repository.check().coverage.unchecked if group.kind == "setting"
    ]
    assert causes == (["Flux expects no hash suffix"] if is_listed else [])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("key", "is_listed"), [("values.yaml", True), ("${ENV}.yaml", True), ("prod.yaml", False)]
)
def test_key_that_no_release_names_is_listed(repository, key, is_listed):
    references = [{"kind": "ConfigMap", "name": "web", "valuesKey": key}]
    data = {"values.yaml": "port: 80", "prod.yaml": SIZED}
    files = builders.chart("charts/web") | {
        "app/release.yaml": builders.helm_release("web", valuesFrom=references),
        "app/values.yaml": builders.dump_object("v1", "ConfigMap", "web", "shop", data=data),
    }
    gaps = list_gaps(repository, files)
    assert ("no `valuesKey` names it" in gaps.values()) == is_listed


@pytest.mark.slow
def test_change_reports_only_its_own_config_map_keys(history):
    history.commit({"web.yaml": f"{WEB}\n---\n{config_map(SIZED)}"})
    history.commit({"web.yaml": f"{MINER}\n---\n{config_map(SIZED)}"})
    assert history.status("check", "--since=HEAD~1", "--require-complete") == 0
    history.commit({"jobs.yaml": config_map(SIZED, "jobs")})
    assert history.status("check", "--since=HEAD~1", "--require-complete") == 1


@pytest.mark.slow
def test_new_hash_of_a_config_map_is_no_new_gap(history):
    generator = "configMapGenerator: [{name: a, files: [agent.yaml], literals: [LOG=%s]}]"
    history.commit({"agent.yaml": SIZED, "kustomization.yaml": generator % "info"})
    assert history.status("check", "--require-complete") == 1
    history.commit({"kustomization.yaml": generator % "debug"})
    assert history.status("check", "--since=HEAD~1", "--require-complete") == 0


POD = "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec: {containers: [{name: a, image: a}]}\n"
SERVICE = "apiVersion: v1\nkind: Service\nmetadata: {name: a}\nspec: {ports: []}\n"


@pytest.mark.parametrize(("text", "is_listed"), [(POD + SERVICE, True), (SERVICE + POD, False)])
def test_workload_that_a_missing_separator_hides_is_listed(repository, text, is_listed):
    expected = {"a.yaml": GapCause.JOINED} if is_listed else {}
    assert list_gaps(repository, {"a.yaml": text}) == expected


LOOP = "{{- range .Values.workers }}\n" + POD.replace("name: a", "name: {{ . }} ") + "{{- end }}\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "is_listed"),
    [
        (LOOP, True),
        (POD + SERVICE, True),
        (LOOP.replace("apiVersion", "---\napiVersion"), False),
        (LOOP.replace("apiVersion", "---apiVersion"), False),
        (SERVICE + POD, False),
    ],
)
@pytest.mark.usefixtures("cached")
def test_template_that_lacks_a_separator_is_listed(repository, text, is_listed):
    files = {"web/templates/a.yaml": text, "web/values-prod.yaml": "workers: [a, b]"}
    repository.write(builders.chart("web") | files)
    for _ in ("cold", "warm"):
        gaps = [gap.file for gap in repository.check().coverage.gaps]
        assert gaps == (["web/templates/a.yaml"] if is_listed else [])


@pytest.mark.slow
def test_value_that_joins_workloads_is_a_new_gap(history):
    files = {"web/templates/a.yaml": LOOP, "web/values-prod.yaml": "workers: [a]"}
    history.commit(builders.chart("web") | files)
    history.commit({"web/values-prod.yaml": "workers: [b, a]"})
    assert history.status("check", "--since=HEAD~1", "--require-complete") == 1
    history.commit({"miner.yaml": MINER})
    assert history.status("check", "--since=HEAD~1", "--require-complete") == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "lines"),
    [
        (f"{SIZED}port: 80\nagent: {{debug: true}}\n", [5]),
        (f"{SIZED}  resources: {{}}\n", [4]),
        ("resources:\n  limits:\n    memory: 1Gi\n    memory: 2Gi\n", [4]),
        (f"port: 80\n---\n{SIZED}", []),
        (f"{SIZED}---\nport: 8080\n", []),
        (f"agent: {{debug: true}}\nport: 80\nport: 81\n{SIZED}", []),
        (f"{SIZED}{SIZED}", []),
        (f"{SIZED}vm:\n  memory: 1Gi\n  memory: 2Gi\n", []),
        ("a: &a {limits: {cpu: 1}}\nresources: {<<: *a, limits: {cpu: 2}}\n", []),
        (f"# Production\n---\n{SIZED}", []),
    ],
)
def test_repeated_key_is_reported_only_if_it_discards_a_setting(repository, text, lines):
    repository.write(builders.chart("web") | {"web/values-prod.yaml": text})
    report = repository.check()
    findings = [item for item in report.findings if item.rule == "QOS710"]
    assert [item.location.span.start.line for item in findings] == lines
    assert not report.coverage.unchecked


@pytest.mark.slow
def test_change_reports_only_its_own_unread_files(history):
    history.commit({"web.yaml": WEB, "agent.yaml": SIZED}).commit({"miner.yaml": MINER})
    assert history.status("check", "--since=HEAD~1", "--require-complete") == 0
    history.commit({"agent.yaml": SIZED.replace("1Gi", "2Gi")})
    assert history.status("check", "--since=HEAD~1", "--require-complete") == 1


RAISE = "- {op: add, path: /spec/template/spec/containers/0/resources/limits/cpu, value: 1}\n"


def test_json_patch_is_not_taken_for_values(repository):
    gaps = list_gaps(repository, {"web.yaml": WEB, "raise.yaml": f"# More CPU\n---\n{RAISE}"})
    assert gaps == {"raise.yaml": GapCause.JSON_PATCH}


@pytest.mark.parametrize(("rest", "is_listed"), [(SIZED, True), ("owner: shop", False)])
def test_document_without_a_kind_is_listed_if_it_has_settings(repository, rest, is_listed):
    gaps = list_gaps(repository, {"web.yaml": f"{WEB}\n---\n{rest}"})
    assert gaps == ({"web.yaml": GapCause.FRAGMENT} if is_listed else {})
    assert sum(repository.check().coverage.pods.values()) == 1


@pytest.mark.parametrize(
    ("api_version", "kind", "spec", "is_listed"),
    [
        ("example.com/v1", "Cache", "{pods: {priorityClassName: high}}", True),
        ("example.com/v1", "Cache", "{pods: {priorityClassName: ''}}", False),
        ("serving.kserve.io/v1alpha1", "ServingRuntime", "{containers: [{name: a}]}", True),
    ],
)
def test_custom_resource_with_pods_is_listed(repository, api_version, kind, spec, is_listed):
    text = f"{{apiVersion: {api_version}, kind: {kind}, metadata: {{name: a}}, spec: {spec}}}"
    template = f"{{apiVersion: template.openshift.io/v1, kind: Template, objects: [{text}]}}"
    expected = {f"{kind} default/a": "custom resource with unknown pods"} if is_listed else {}
    assert list_gaps(repository, {"a.yaml": text}) == expected
    assert list_gaps(repository, {"a.yaml": template}) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("target", "patch", "is_listed"),
    [
        ("{kind: Deployment, name: wbe}", RAISE, True),
        ("{kind: StatefulSet}", RAISE, True),
        ("{group: apps/v1, name: web}", RAISE, True),
        ("{group: batch, name: web}", RAISE, True),
        ("{kind: StatefulSet}", "- {op: add, path: /spec/replicas, value: 2}", False),
        ("{group: apps, kind: Deployment, name: web}", RAISE, False),
        ("{name: shop-web}", RAISE, False),
        ("{kind: Deployment, name: 'w.*'}", RAISE, False),
    ],
)
@pytest.mark.usefixtures("cached")
def test_patch_that_selects_no_object_is_reported(repository, target, patch, is_listed):
    files = {
        "base/web.yaml": builders.json_deployment("web", "256Mi").replace("requests:", "limits:"),
        "base/kustomization.yaml": "{resources: [web.yaml], namePrefix: shop-}",
        "prod/patch.yaml": patch,
        "prod/kustomization.yaml": "resources: [../base]\nnameSuffix: -prod\n"
        f"patches: [{{path: patch.yaml, target: {target}}}]",
    }
    repository.write(files)
    for _ in ("cold", "warm"):
        report = repository.check()
        assert not report.coverage.unchecked
        places = [item.location for item in report.findings if item.rule == "QOS712"]
        expected = [("prod/kustomization.yaml", 3)] if is_listed else []
        assert [(item.file, item.span.start.line) for item in places] == expected


@pytest.mark.slow
@pytest.mark.parametrize("deployer", ["Argo CD", "Flux"])
@pytest.mark.parametrize(
    ("target", "is_listed"),
    [({"name": "wbe"}, True), ({"name": "web"}, False), ({"kind": "StatefulSet"}, True)],
)
def test_patch_of_a_deployer_that_names_no_object_is_reported(
    repository, deployer, target, is_listed
):
    patches = [{"patch": RAISE, "target": target}]
    roots = {
        "Argo CD": builders.application("web", "app", kustomize={"patches": patches}),
        "Flux": builders.flux_kustomization("web", "app", patches=patches),
    }
    files = {
        "root.yaml": roots[deployer],
        "source.yaml": builders.GIT_REPOSITORY,
        "app/web.yaml": WEB.replace("requests:", "limits:"),
        "app/kustomization.yaml": "resources: [web.yaml]",
    }
    report = repository.write(files).check()
    assert report.coverage.workloads == 1
    files = [item.location.file for item in report.findings if item.rule == "QOS712"]
    assert files == (["root.yaml"] if is_listed else [])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("base", "namespace", "is_applied"),
    [
        ("", "prod", False),
        ("namespace: prod", "prod", True),
        ("", "default", True),
        (SET_NAMESPACE, "prod", True),
    ],
)
def test_patch_for_a_namespace_that_is_set_later(repository, base, namespace, is_applied):
    pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: web}\nspec: {containers: [{name: a, %s}]}"
    files = {
        "base/kustomization.yaml": f"resources: [web.yaml]\n{base}",
        "base/web.yaml": pod % "image: a",
        "prod/patch.yaml": pod % "resources: {limits: {cpu: 1, memory: 1Gi}}",
        "prod/kustomization.yaml": "resources: [../base]\nnamespace: prod\n"
        f"patches: [{{path: patch.yaml, target: {{name: web, namespace: {namespace}}}}}]",
    }
    report = repository.write(files).check()
    assert ("Guaranteed" in report.coverage.pods) == is_applied
    advice = [item.help for item in report.findings if item.rule == "QOS712"]
    assert any("`namespace`" in text for text in advice) != is_applied


@pytest.mark.slow
def test_manifest_that_kustomize_passes_to_helm_is_listed(repository):
    inflation = "helmCharts: [{name: web, releaseName: web, valuesFile: miner.yaml}]"
    files = builders.chart("charts/web") | {"kustomization.yaml": inflation, "miner.yaml": MINER}
    assert list_gaps(repository, files) == {"miner.yaml": GapCause.ONLY_DATA}


@pytest.mark.slow
def test_computed_file_name_does_not_account_for_values(repository):
    files = builders.chart("web") | {
        "root.yaml": builders.application("web", "web"),
        "web/templates/notes.yaml": "{{ $_ := .Files.Get .Release.Name }}",
        "web/values-qa.yaml": SIZED,
    }
    assert list_gaps(repository, files) == {"web/values-qa.yaml": GapCause.NO_TARGET}


def test_installed_packages_are_not_counted_as_left_out(repository):
    files = {"web.yaml": WEB, "tests/a.yaml": MINER, "node_modules/a/a.yaml": MINER}
    notices = repository.write(files).commit().check().notices
    assert any(item.message.startswith("Left out 1 file ") for item in notices)


def test_project_inside_an_examples_directory_has_gaps(repository):
    files = {".qoslint.yaml": "{}", "web.yaml": WEB, "agent.yaml": SIZED}
    repository.write({f"examples/shop/{name}": text for name, text in files.items()}).commit()
    [group] = repository.check("examples/shop").coverage.unchecked
    assert group.cause == GapCause.NO_TARGET


def test_broken_manifest_outside_gitops_is_listed_once(repository):
    files = {"root.yaml": builders.application("web", "web"), "web/web.yaml": WEB}
    files["miner.yaml"] = f"apiVersion: v1\nkind: Pod\n{SIZED}\t- ["
    assert GapCause.NO_TARGET not in list_gaps(repository, files).values()


@pytest.mark.slow
def test_undeployed_release_with_inline_values_is_no_data(repository):
    files = builders.chart("charts/web") | {
        "examples/web.yaml": builders.helm_release("web"),
        "examples/source.yaml": builders.GIT_REPOSITORY,
    }
    assert list_gaps(repository, files) == {}


def test_example_of_a_third_party_is_left_out_as_vendored(repository):
    report = repository.write({"web.yaml": WEB, "examples/vendor/agent.yaml": SIZED}).check()
    assert "a copy of another project" in report.notices[-1].message
