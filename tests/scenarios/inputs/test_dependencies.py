"""Charts and kustomizations that depend on other directories, remote sources or the cluster."""

import json

import pytest

from qoslint.core.results.findings import Severity
from tests.renderers.builders import make_application

pytestmark = pytest.mark.slow

POD = """\
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  containers:
    - name: app
      image: app:1
      resources: {requests: {memory: 2Gi}, limits: {memory: 1Gi}}
"""
REMOTE_CHART = "{name: db, version: 1.0.0, repository: https://charts.example}"
REMOTE_BASE = "https://example.com/install.yaml"
KSOPS = "apiVersion: viaduct.ai/v1\nkind: ksops\nmetadata: {name: s}\nfiles: [s.enc.yaml]\n"


def make_chart(name, template="", dependency="", extra=""):
    metadata = f"apiVersion: v2\nname: {name}\nversion: 1.0.0\ndependencies: [{dependency}]\n"
    return {f"{name}/Chart.yaml": metadata + extra, f"{name}/templates/a.yaml": template}


def local(name):
    return f"{{name: {name}, version: 1.x, repository: 'file://../{name}'}}"


@pytest.fixture
def deploy(repository):
    """Return a function that deploys `web` and gives rejections and failures, and the notices."""

    def run(files, links=None):
        repository.write({**files, "app.yaml": make_application("web", "web")})
        for path, target in (links or {}).items():
            (repository.root / path).parent.mkdir(parents=True, exist_ok=True)
            (repository.root / path).symlink_to(target)
        report = repository.check()
        findings = sorted(
            f"{item.rule} {item.location.file}:{item.location.span.start.line}"
            for item in report.findings
            if item.rule in ("QOS201", "QOS901", "QOS902")
        )
        return findings, " ".join(notice.message for notice in report.notices)

    return run


def test_nested_file_dependencies_and_library(deploy):
    files = {
        **make_chart("web", dependency=local("api")),
        **make_chart("api", '{{ include "pod" . }}', local("lib")),
        **make_chart("lib", extra="type: library"),
        "lib/templates/_pod.tpl": '{{ define "pod" }}'
        + POD.replace("2Gi", "{{ .Values.memory }}")
        + "{{ end }}",
        "web/values.yaml": "api:\n  memory: 2Gi",
    }
    assert deploy(files)[0] == ["QOS201 web/values.yaml:2"]


@pytest.mark.parametrize("name", ["absent", "web", "a" * 300], ids=["absent", "cycle", "long"])
def test_invalid_file_dependency_is_an_error(deploy, name):
    [finding], _ = deploy(make_chart("web", POD, local(name)))
    assert finding.startswith("QOS901 web/Chart.yaml")


def test_remote_subchart_does_not_hide_own_pods(deploy):
    findings, _ = deploy(make_chart("web", POD, REMOTE_CHART))
    assert findings == ["QOS201 web/templates/a.yaml:8", "QOS902 web/Chart.yaml:4"]


def test_helper_of_remote_subchart_is_not_an_error(deploy):
    findings, _ = deploy(make_chart("web", POD + '{{ include "db.name" . }}', REMOTE_CHART))
    assert findings == ["QOS902 web/Chart.yaml:4"]


def test_schema_with_remote_reference_is_skipped(deploy):
    schema = {"web/values.schema.json": '{"allOf": [{"$ref": "https://example.com/s.json"}]}'}
    findings, notices = deploy(make_chart("web", POD) | schema)
    assert findings == ["QOS201 web/templates/a.yaml:8"]
    assert "Values of chart web are not validated" in notices


@pytest.mark.parametrize(
    "prefix",
    [
        '{{ if .Capabilities.APIVersions.Has "apps/v1/Deployment" }}',
        '{{ if .Capabilities.APIVersions.Has "a.example/v1" }}{{ else }}'
        '{{ fail "no CRD" }}{{ end }}{{ if 1 }}',
        "---{{ if true -}}",
    ],
    ids=["built-in kind", "required API", "trimmed separator"],
)
def test_conditional_pod_is_found(deploy, prefix):
    findings, _ = deploy(make_chart("web", f"{prefix}\n{POD}{{{{ end }}}}"))
    assert findings == ["QOS201 web/templates/a.yaml:9"]


@pytest.mark.parametrize(
    ("condition", "expected"),
    [
        ('semverCompare ">=1.36.1-0" .Capabilities.KubeVersion.Version', "assumed to be 1.36.0"),
        ('.Capabilities.APIVersions.Has "a.example/v1"', "assumed absent: a.example/v1"),
    ],
)
def test_cluster_dependent_condition_is_reported(deploy, condition, expected):
    findings, notices = deploy(make_chart("web", f"{{{{- if {condition} }}}}\n{POD}{{{{ end }}}}"))
    assert findings == []
    assert expected in notices


def test_symlinked_subchart_is_reported_at_its_real_path(deploy):
    findings, _ = deploy(
        make_chart("web") | make_chart("api", POD), {"web/charts/api": "../../api"}
    )
    assert findings == ["QOS201 api/templates/a.yaml:8"]


def test_symlinked_manifest_is_checked(deploy):
    assert deploy({"notes.txt": POD}, {"web/pod.yaml": "../notes.txt"})[0] == ["QOS201 notes.txt:8"]


def test_paths_in_symlinked_base_start_at_its_real_directory(deploy):
    files = {
        "web/kustomization.yaml": "resources: [base]",
        "lib/base/kustomization.yaml": "resources: [../pods]",
        "lib/pods/kustomization.yaml": "resources: [pod.yaml]",
        "lib/pods/pod.yaml": POD,
    }
    assert deploy(files, {"web/base": "../lib/base"})[0] == ["QOS201 lib/pods/pod.yaml:8"]


def test_revisions_follow_symlinks(history):
    history.commit({"notes.md": POD})
    (history.root / "apps").mkdir()
    (history.root / "apps/pod.yaml").symlink_to("../notes.md")
    history.git("add", "--all")
    assert history.status("check", "--staged") == 1
    history.commit({})
    history.commit({"other.yaml": "a: b"})
    assert history.status("check", "--since", "HEAD~1") == 0


def test_remote_base_with_patches_leaves_partial_result(deploy):
    kustomization = f"""
        resources: [{REMOTE_BASE}, pod.yaml]
        patches: [{{path: patch.yaml}}]
        configMapGenerator: [{{name: remote, behavior: merge, literals: [a=b]}}]
    """
    files = {
        "web/kustomization.yaml": kustomization,
        "web/pod.yaml": POD,
        "web/patch.yaml": POD.replace("web", "remote"),
    }
    assert deploy(files)[0] == ["QOS201 web/pod.yaml:8", "QOS902 web/kustomization.yaml:1"]


@pytest.mark.parametrize("entry", ["ksops.yaml", json.dumps(KSOPS)], ids=["file", "inline"])
def test_secret_generator_is_skipped(deploy, entry):
    files = {
        "web/kustomization.yaml": "resources: [../base]\npatchesStrategicMerge: [secret.yaml]",
        "web/secret.yaml": "apiVersion: v1\nkind: Secret\nmetadata: {name: s, labels: {a: b}}",
        "base/kustomization.yaml": f"resources: [pod.yaml]\ngenerators: [{entry}]",
        "base/ksops.yaml": KSOPS,
        "base/pod.yaml": POD,
    }
    findings, notices = deploy(files)
    assert findings == ["QOS201 base/pod.yaml:8"]
    assert "Generator plugin ksops is not run" in notices


CRD = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.a.example}
spec:
  group: a.example
  names: {kind: Widget}
  versions: [{name: v1, served: true, schema: {openAPIV3Schema: {type: object}}}]
"""


@pytest.mark.parametrize(
    ("destination", "expected"), [("", ["QOS201 web/templates/a.yaml:9"]), ("name: other, ", [])]
)
def test_chart_sees_only_crds_of_its_cluster(deploy, destination, expected):
    template = '{{ if .Capabilities.APIVersions.Has "a.example/v1/Widget" }}\n' + POD + "{{ end }}"
    files = {
        "crds/kustomization.yaml": "resources: [crd.yaml]",
        "crds/crd.yaml": CRD,
        "crds.yaml": make_application("crds", "crds").replace(
            "destination: {", "destination: {" + destination
        ),
    }
    assert deploy(make_chart("web", template) | files)[0] == expected


def test_base_included_through_symlink_is_not_built_alone(repository):
    repository.write(
        {
            "prod/kustomization.yaml": "resources: [base]\nnamespace: shop",
            "lib/kustomization.yaml": "resources: [pod.yaml]",
            "lib/pod.yaml": POD,
        }
    )
    (repository.root / "prod/base").symlink_to("../lib")
    pods = [pod for cluster in repository.facts()["clusters"] for pod in cluster["pods"]]
    assert [pod["namespace"] for pod in pods] == ["shop"]


def test_omitted_base_may_define_a_priority_class(repository):
    pod = POD.replace("2Gi", "1Gi") + "  priorityClassName: remote\n"
    repository.write(
        {
            ".qoslint.yaml": "clusters: [{name: c, paths: [web], complete: true}]",
            "web/pod.yaml": pod,
        }
    )
    for resources, is_error in (("pod.yaml", True), (f"pod.yaml, {REMOTE_BASE}", False)):
        report = repository.write({"web/kustomization.yaml": f"resources: [{resources}]"}).check()
        assert any(item.severity is Severity.ERROR for item in report.findings) is is_error
