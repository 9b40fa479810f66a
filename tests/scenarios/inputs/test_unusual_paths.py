"""Text outside ASCII on its way to a renderer, and directories that Kustomize cannot use."""

import pytest

from tests.builders import format_pod
from tests.scenarios.inputs.builders import (
    REMOTES,
    chart,
    flux,
    list_pods,
    sized_pod,
)

pytestmark = pytest.mark.slow

NAME = "🚀 né"
PATCH = f"""\
patches:
  - target: {{kind: Pod}}
    patch: |
      - {{op: add, path: /metadata/annotations, value: {{note: {NAME}}}}}
      - {{op: replace, path: /spec/containers/0/resources/requests/memory, value: 2Gi}}
"""
POD = format_pod("web", requests="memory: 1Gi", limits="memory: 1Gi")


def list_failures(repository):
    findings = repository.check().findings
    return [item for item in findings if item.rule in ("QOS201", "QOS901")]


@pytest.mark.parametrize("base", [f"../{NAME}", "../link"])
def test_finding_below_an_emoji_points_at_its_patch(repository, base):
    overlay = f"{NAME} prod/kustomization.yaml"
    repository.write(
        {
            f"{NAME}/kustomization.yaml": f"resources: [{NAME}.yaml]",
            f"{NAME}/{NAME}.yaml": POD,
            overlay: f"resources: [{base}]\n{PATCH}",
        }
    )
    (repository.root / "link").symlink_to(NAME)
    [error] = list_failures(repository)
    assert (error.rule, error.location.file, error.location.span.start.line) == (
        "QOS201",
        overlay,
        6,
    )


@pytest.mark.parametrize(
    "spec",
    [
        f"commonMetadata: {{annotations: {{note: {NAME}}}}}",
        "patchesStrategicMerge: [{apiVersion: v1, kind: Pod, metadata: "
        f"{{name: web, namespace: shop, annotations: {{note: {NAME}}}}}}}]",
        "patchesJson6902: [{target: {version: v1, kind: Pod, name: web}, patch: "
        f"[{{op: add, path: /metadata/annotations, value: {{note: {NAME}}}}}]}}]",
    ],
    ids=["metadata", "merge", "operation"],
)
def test_flux_kustomization_with_an_emoji_renders(repository, spec):
    files = {"clusters/eu/a.yaml": flux("apps", NAME, spec), f"{NAME}/a.yaml": sized_pod("web")}
    repository.write(files | {".qoslint.yaml": REMOTES})
    assert list_failures(repository) == []
    assert list_pods(repository) == {"eu": "web"}


@pytest.mark.parametrize("note", [NAME, '"\\x85\\u2028"'], ids=["emoji", "line breaks"])
def test_post_renderer_gets_any_text(repository, note):
    release = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: web, namespace: flux-system}
spec:
  chart: {spec: {chart: chart, sourceRef: {kind: GitRepository, name: flux-system}}}
  postRenderers:
    - kustomize:
"""
    release += "".join(f"        {line}\n" for line in PATCH.splitlines())
    template = f"{POD}---\napiVersion: v1\nkind: ConfigMap\nmetadata: {{name: a}}\n"
    files = chart(f"{template}data: {{note: {note}}}\n") | {"release.yaml": release}
    [error] = list_failures(repository.write(files))
    assert (error.rule, error.location.file, error.location.span.start.line) == (
        "QOS201",
        "release.yaml",
        12,
    )


def test_number_can_be_set_under_a_key_with_an_emoji(repository):
    config = f"charts: [{{path: chart, environments: {{prod: {{set: {{{NAME}.size: 3}}}}}}}}]"
    pod = sized_pod("web", f"{{{{ index .Values `{NAME}` `size` }}}}Gi")
    repository.write(chart(pod) | {".qoslint.yaml": config})
    assert list_failures(repository) == []
    assert "web" in list_pods(repository).values()


@pytest.mark.parametrize(
    ("entry", "message"),
    [
        ("resources: [../mail/]", "directory 'mail' has no kustomization.yaml"),
        ("components: [../mail]", "directory 'mail' has no kustomization.yaml"),
        ("patches: [{path: ../mail}]", "'mail' is a directory, but this entry needs a file"),
        ("resources: [../gone]", "'gone' does not exist"),
    ],
)
def test_failure_says_what_a_directory_lacks(repository, entry, message):
    repository.write({"prod/kustomization.yaml": entry, "mail/a.yaml": sized_pod("mail")})
    [error] = list_failures(repository)
    assert message in error.message
    assert error.location.file == "prod/kustomization.yaml"


def test_failure_of_a_flux_build_says_what_a_directory_lacks(repository):
    repository.write(
        {
            ".qoslint.yaml": REMOTES,
            "clusters/eu/a.yaml": flux("apps", "prod"),
            "prod/kustomization.yaml": "resources: [../mail]",
            "mail/a.yaml": sized_pod("mail"),
        }
    )
    [error] = list_failures(repository)
    assert "directory 'mail' has no kustomization.yaml" in error.message


def test_directory_builds_once_it_has_a_kustomization(repository, cached):
    files = {"prod/kustomization.yaml": "resources: [../mail]", "mail/a.yaml": sized_pod("mail")}
    assert list_failures(repository.write(files))
    assert list_failures(repository.write({"mail/kustomization.yaml": "resources: [a.yaml]"})) == []
