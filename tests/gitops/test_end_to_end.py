"""The pods that Argo CD and Flux objects deploy, with the real renderers."""

from __future__ import annotations

import json

import pytest

from tests.builders import REQUESTING_POD

pytestmark = pytest.mark.slow

ORIGIN = "https://github.com/acme/deploy"
ENCRYPTED = "ENC[AES256_GCM,data:AAAA,type:str]"
CHART = {
    "charts/web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
    "charts/web/values.yaml": "memory: 1Mi\n",
    "charts/web/templates/pod.yaml": REQUESTING_POD
    % ("{{ .Release.Name }}", '{{ .Values.memory | default "9Mi" }}'),
}


def make_object(kind, spec, group="argoproj.io", name="web"):
    metadata = {"name": name, "namespace": "shop"}
    data = {"apiVersion": f"{group}/v1", "kind": kind, "metadata": metadata, "spec": spec}
    return json.dumps(data, indent=1)


@pytest.fixture
def memory(repository):
    """Write files, and return the name and memory request of each pod (None if unknown)."""

    def run(files):
        repository.write({".git/config": f'[remote "origin"]\nurl = {ORIGIN}\n', **files})
        pods = [pod for cluster in repository.facts()["clusters"] for pod in cluster["pods"]]
        return sorted((pod["name"], pod.get("requests", {}).get("memory")) for pod in pods)

    return run


def test_configured_clusters_provide_labels_and_versions(memory):
    helm = {"valuesObject": {"memory": "{{ .metadata.labels.size | title }}"}}
    spec = {
        "source": {"repoURL": ORIGIN, "path": "charts/web", "helm": helm},
        "destination": {"server": "{{ .server }}"},
    }
    template = {"metadata": {"name": "{{ .name }}"}, "spec": spec}
    selector = {"matchExpressions": [{"key": "size", "operator": "Exists"}]}
    generators = [{"clusters": {"selector": selector}}]
    name = "{{ .Release.Name }}-{{ .Capabilities.KubeVersion.Minor }}"
    files = {
        **CHART,
        "charts/web/templates/pod.yaml": REQUESTING_POD % (name, "{{ .Values.memory }}"),
        "set.yaml": make_object(
            "ApplicationSet", {"goTemplate": True, "generators": generators, "template": template}
        ),
    }
    assert memory(files) == [("unknown-cluster-36", None)]
    config = """
        clusters:
          - {name: east, kubernetes: "1.33", labels: {size: 2Gi}}
          - {name: west, kubernetes: "1.34", labels: {size: 3Gi}, destination: "https://w.test"}
    """
    assert memory({".qoslint.yaml": config}) == [("east-33", "2Gi"), ("west-34", "3Gi")]


def test_last_source_wins(memory):
    sources = [{"repoURL": ORIGIN, "path": path} for path in ("b", "a")]
    files = {
        "app.yaml": make_object("Application", {"sources": sources}),
        "a/web.yaml": REQUESTING_POD % ("web", "1Gi"),
        "b/web.yaml": REQUESTING_POD % ("web", "2Gi") + "---\n" + REQUESTING_POD % ("other", "3Gi"),
    }
    assert memory(files) == [("other", "3Gi"), ("web", "1Gi")]


def test_encrypted_values_matter_only_if_they_reach_resources(memory, application):
    source = "path: charts/web\nhelm: {valueFiles: ['%s', 'secrets://?gone.yaml']}"
    files = {
        "a.yaml": application(source % "secrets+age-import:///key.txt?a.yaml", "a"),
        "b.yaml": application(source % "secrets://b.yaml", "b"),
        "charts/web/a.yaml": f"token: {ENCRYPTED}\n",
        "charts/web/b.yaml": f"memory: {ENCRYPTED}\n",
    }
    assert memory(CHART | files) == [("a", "1Mi"), ("b", None)]


def test_build_options_are_found_in_helm_values(memory, application):
    option = "kustomize.buildOptions: --enable-helm --load-restrictor=LoadRestrictionsNone"
    files = {
        "app.yaml": application("path: app"),
        "app/kustomization.yaml": "namePrefix: a-\nresources: [../pod.yaml]\n",
        "pod.yaml": REQUESTING_POD % ("web", "1Gi"),
    }
    assert memory({**files, "argocd/values.yaml": f"# {option}\n"}) == []
    assert memory({"argocd/values.yaml": f"configs:\n  cm:\n    {option}\n"}) == [("a-web", "1Gi")]


def test_validation_is_relaxed_only_for_values_outside_git(memory, release):
    files = {
        "charts/web/values.schema.json": '{"required": ["token"]}',
        "charts/web/templates/a.yaml": '# {{ .Values.token | required (printf "no %s" "token") }}',
    }
    assert memory({**CHART, **files, "r.yaml": release()}) == []
    assert memory({"r.yaml": release("valuesFrom: [{kind: Secret, name: x}]")}) == [("web", "1Mi")]


def test_values_files_drop_chart_defaults(memory, release):
    text = release(chart="charts/web\n      valuesFiles: [prod.yaml]")
    assert memory({**CHART, "prod.yaml": "a: 1\n", "r.yaml": text}) == [("web", "9Mi")]


@pytest.mark.parametrize(
    ("reference", "default"),
    [("name: gone", None), ("name: gone, optional: true", "1Gi"), ("name: sops", "1Gi")],
)
def test_variable_default_applies_unless_it_may_be_set(memory, kustomization, reference, default):
    spec = f"path: apps\npostBuild: {{substituteFrom: [{{kind: Secret, {reference}}}]}}"
    files = {
        "sync.yaml": kustomization(spec),
        "sops.yaml": f"kind: Secret\nmetadata: {{name: sops}}\ndata:\n  B: {ENCRYPTED}\n",
        "apps/a.yaml": REQUESTING_POD % ("a", "${A:=1Gi}"),
        "apps/b.yaml": REQUESTING_POD % ("b", "${B}"),
    }
    assert memory(files) == [("a", default), ("b", None)]


def test_finding_points_at_the_patch_of_a_kustomization(repository, memory, kustomization):
    spec = """
        path: apps
        patches:
          - target: {kind: Pod}
            patch: |
              - op: replace
                path: /spec/containers/0/resources/requests/memory
                value: 3Gi
    """
    pod = REQUESTING_POD % ("web", "1Gi") + "        limits: {memory: 2Gi}\n"
    memory({"sync.yaml": kustomization(spec), "apps/pod.yaml": pod})
    (finding,) = (item for item in repository.check().findings if item.rule == "QOS201")
    assert (finding.location.file, finding.location.span.start.line) == ("sync.yaml", 16)


def test_resource_set_permutes_inputs_and_deploys_releases(memory, release):
    group = "fluxcd.controlplane.io"
    template = release("values: {memory: << inputs.my_sizes.memory >>, text: '{{ x }}'}")
    spec = {
        "inputStrategy": {"name": "Permute"},
        "inputs": [{"team": "Team A"}, {"team": "b"}],
        "inputsFrom": [{"name": "my-sizes"}],
        "resourcesTemplate": template.replace("name: web", "name: << inputs.web.team | slugify >>"),
    }
    provider = {"type": "Static", "defaultValues": {"memory": "2Gi"}}
    files = {
        "set.yaml": make_object("ResourceSet", spec, group),
        "sizes.yaml": make_object("ResourceSetInputProvider", provider, group, "my-sizes"),
    }
    assert memory(CHART | files) == [("b", "2Gi"), ("team-a", "2Gi")]
    provider = make_object("ResourceSetInputProvider", {"type": "GitHubBranch"}, group, "my-sizes")
    assert ("b", "2Gi") not in memory({"sizes.yaml": provider})


def test_resource_set_ignores_provider_in_another_namespace(flux):
    group = "fluxcd.controlplane.io"
    provider = make_object("ResourceSetInputProvider", {"type": "Static"}, group)
    files = {
        "set.yaml": make_object("ResourceSet", {"inputsFrom": [{"name": "web"}]}, group),
        "provider.yaml": provider.replace("shop", "other"),
    }
    (unresolved,) = flux(files)
    assert "matches inputsFrom" in unresolved.message


def test_resource_set_output_determines_types(flux):
    annotations = {"fluxcd.controlplane.io/reconcile": "<< inputs.state >>"}
    resource = {
        "kind": "Thing",
        "metadata": {"name": "<< inputs.state >>", "annotations": annotations},
        "spec": ["<< inputs.n >>", "<< inputs.n | quote >>", "on", "n: << inputs.n >>\n"],
    }
    inputs = [{"state": state, "n": n} for n, state in enumerate(("disabled", "a", "a"))]
    spec = {"inputs": inputs, "steps": [{"resources": [resource]}]}
    text = make_object("ResourceSet", spec, "fluxcd.controlplane.io")
    (target,) = flux({"set.yaml": text})
    (manifest,) = target.spec.manifests
    assert json.loads(manifest.text)["spec"] == [1, "1", "on", "n: 1\n"]
    (unresolved,) = flux({"set.yaml": text.replace("inputs.n", "inputs.gone")})
    assert 'no entry for key "gone"' in unresolved.message


@pytest.mark.parametrize("field", ['nodeSelector: {pool: "${POOL}"}', 'nodeName: "${NODE}"'])
def test_placeholder_in_placement_is_unknown_rather_than_invalid(repository, memory, field):
    assert memory({"pod.yaml": REQUESTING_POD % ("web", "1Gi") + f"  {field}\n"}) == [("web", None)]
    assert "QOS213" not in {finding.rule for finding in repository.check().findings}


def test_placeholder_in_container_name_is_harmless(memory):
    pod = (REQUESTING_POD % ("web", "1Gi")).replace("name: app", "name: ${APP}")
    assert memory({"pod.yaml": pod}) == [("web", "1Gi")]
