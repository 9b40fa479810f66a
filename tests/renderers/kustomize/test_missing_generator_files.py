"""Missing generator files are replaced by empty ones, unless their data is read."""

import pytest

from qoslint.core.results.gaps import GapCause

pytestmark = pytest.mark.slow

POD = """
    apiVersion: v1
    kind: Pod
    metadata: {name: web}
    spec: {containers: [{name: a, image: a}]}
"""
BASE = """
    resources: [pod.yaml]
    secretGenerator:
    - name: creds
      envs: [creds.env]
      files: [tls.key, ca=certs/ca.crt]
"""
FILES = {
    "base/pod.yaml": POD,
    "base/kustomization.yaml": BASE,
    "prod/kustomization.yaml": "resources: [../base]\nnamePrefix: p-\n",
}


def check_pods(repository):
    report = repository.check()
    names = {name for finding in report.findings for name in finding.objects}
    return {name for name in names if name.startswith("Pod ")}, report


def get_render_errors(report):
    return [finding.message for finding in report.findings if finding.rule == "QOS901"]


def test_build_succeeds_with_a_gap(repository):
    pods, report = check_pods(repository.write(FILES))
    assert pods == {"Pod default/p-web"}
    assert not get_render_errors(report)
    [group] = report.coverage.unchecked
    assert group.cause is GapCause.ASSUMED_EMPTY
    assert sorted(group.names) == ["base/certs/ca.crt", "base/creds.env", "base/tls.key"]


def test_findings_keep_their_source_location(repository):
    _, report = check_pods(repository.write(FILES))
    [file] = {finding.location.file for finding in report.findings if finding.rule == "QOS103"}
    assert file == "base/pod.yaml"


APPLICATION = """
    apiVersion: argoproj.io/v1alpha1
    kind: Application
    metadata: {name: web}
    spec:
      source: {repoURL: "https://example.com/acme/deploy", path: prod}
      destination: {name: prod}
"""
DEPLOYED = {
    **FILES,
    "app.yaml": APPLICATION,
    ".git/config": '[remote "origin"]\n\turl = https://example.com/acme/deploy\n',
}


@pytest.mark.usefixtures("cached")
def test_file_that_a_deployer_lacks_is_an_error(repository):
    pods, report = check_pods(repository.write({**DEPLOYED, ".gitignore": "*.key\ncerts/\n"}))
    [failure] = [finding for finding in report.findings if finding.rule == "QOS901"]
    assert "generator input base/creds.env does not exist" in failure.message
    assert (str(failure.severity), failure.location.span.start.line) == ("error", 4)
    assert pods == {"Pod default/p-web"}

    # The build is now cached, and only the ignore file differs.
    _, report = check_pods(repository.write({".gitignore": "*.key\ncerts/\n*.env\n"}))
    assert not get_render_errors(report)


REPLACEMENT_SOURCE = "{kind: Secret, name: creds, fieldPath: data.priority}"
REPLACEMENT_TARGETS = "[{select: {kind: Pod}, fieldPaths: [spec.x], options: {create: true}}]"
SECRET_REF = "{kind: Secret, name: creds, apiVersion: v1}"
READERS = {
    "replacement": (
        f"replacements: [{{source: {REPLACEMENT_SOURCE}, targets: {REPLACEMENT_TARGETS}}}]"
    ),
    "any name": (
        f"replacements: [{{source: {{fieldPath: data.priority}}, targets: {REPLACEMENT_TARGETS}}}]"
    ),
    "file": "replacements: [{path: r.yaml}]",
    "transformer": "transformers: [t.yaml]",
    "folder of transformers": "transformers: [../more]",
    "variable": (
        f"vars: [{{name: X, objref: {SECRET_REF}, fieldref: {{fieldpath: data.priority}}}}]"
    ),
}
TRANSFORMER = f"""
    apiVersion: builtin
    kind: ReplacementTransformer
    metadata: {{name: r}}
    replacements: [{{source: {REPLACEMENT_SOURCE}, targets: {REPLACEMENT_TARGETS}}}]
"""


@pytest.mark.parametrize("reader", READERS)
def test_file_is_required_if_its_data_is_read(repository, reader):
    repository.write(
        {
            **FILES,
            "prod/kustomization.yaml": f"resources: [../base]\n{READERS[reader]}\n",
            "prod/r.yaml": f"source: {REPLACEMENT_SOURCE}\ntargets: {REPLACEMENT_TARGETS}\n",
            "prod/t.yaml": TRANSFORMER,
            "more/kustomization.yaml": "resources: [t.yaml]",
            "more/t.yaml": TRANSFORMER,
        }
    )
    _, report = check_pods(repository)
    assert "creds.env' does not exist" in get_render_errors(report)[0]


def test_replacement_of_name_reads_no_data(repository):
    repository.write(FILES)
    (repository.root / "prod/kustomization.yaml").write_text(
        "resources: [../base]\n"
        "replacements:\n"
        "- source: {kind: Secret, name: creds}\n"
        "  targets: [{select: {kind: Pod}, fieldPaths: [metadata.labels.x], "
        "options: {create: true}}]\n",
        "utf-8",
    )
    pods, report = check_pods(repository)
    assert (pods, get_render_errors(report)) == ({"Pod default/web"}, [])


def test_file_is_required_if_also_used_as_patch(repository):
    repository.write({**FILES, "base/kustomization.yaml": f"{BASE}    patches: [path: tls.key]\n"})
    _, report = check_pods(repository)
    assert "tls.key" in get_render_errors(report)[0]


def test_directory_is_not_stubbed(repository):
    repository.write({**FILES, "base/tls.key/x": ""})
    _, report = check_pods(repository)
    assert "tls.key" in get_render_errors(report)[0]


RELEASE = """
    apiVersion: helm.toolkit.fluxcd.io/v2
    kind: HelmRelease
    metadata: {name: web, namespace: apps}
    spec:
      chart: {spec: {chart: charts/web, sourceRef: {kind: GitRepository, name: all}}}
      valuesFrom: [{kind: ConfigMap, name: given}]
    ---
    apiVersion: source.toolkit.fluxcd.io/v1
    kind: GitRepository
    metadata: {name: all, namespace: apps}
    spec: {url: https://example.com/acme/deploy}
"""


def test_stubbed_config_map_is_not_used_as_release_values(repository):
    repository.write(
        {
            ".git/config": '[remote "origin"]\n\turl = https://example.com/acme/deploy\n',
            "apps/kustomization.yaml": """
                resources: [release.yaml]
                namespace: apps
                generatorOptions: {disableNameSuffixHash: true}
                configMapGenerator: [{name: given, files: [values.yaml]}]
            """,
            "apps/release.yaml": RELEASE,
            "charts/web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 0.1.0\n",
            "charts/web/templates/a.yaml": POD,
        }
    )
    _, report = check_pods(repository)
    assert not get_render_errors(report)
    notices = " ".join(notice.message for notice in report.notices)
    assert "without key 'values.yaml' of ConfigMap given" in notices
