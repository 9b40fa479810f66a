"""Strings whose lines cannot be mapped, amounts that a generator computes, and hostile aliases."""

import json
import re

import pytest

from tests.places import layouts
from tests.places.layouts import item, nest

pytestmark = pytest.mark.slow

CHART = layouts.build_chart("charts/web")
SOURCE = layouts.format_git_source("charts/web")
BLOCK = "resources:\n  requests:\n    memory: %s\n  limits:\n    memory: 700Mi\n"
FLOW = "{resources: {requests: {memory: %s},\n  limits: {memory: 700Mi}}}\n"
USAGE = "NAMESPACE POD NAME CPU(cores) MEMORY(bytes)\nshop web-7d9c5b6f4d-x2k9p web 50m 400Mi\n"
FILE = "apps/web.yaml"
UNMAPPED = {
    "folded": lambda size: nest("values: >", FLOW % size),
    "escaped": lambda size: f"values: {json.dumps(BLOCK % size)}\n",
}


def start(project, files):
    project.write(files).commit().git("remote", "add", "origin", layouts.GIT_URL)


def fix_everything(project, usage):
    usage.write_text(USAGE)
    project.run("check", "--fix", "--unsafe-fixes", "--usage", usage)
    return (project.root / FILE).read_text()


@pytest.mark.parametrize("root", [{}, layouts.ROOT], ids=["by hand", "under a root"])
@pytest.mark.parametrize("style", UNMAPPED)
def test_unmapped_string_is_reported_at_its_key_and_not_edited(project, home, style, root):
    text = layouts.format_application(SOURCE + nest("helm:", UNMAPPED[style]("200m")))
    start(project, {**CHART, **root, FILE: text})
    [(line, _)] = project.findings("QOS701")
    assert line.startswith("values: ")
    assert "is not set here" not in project.run("check", "--select", "QOS701").stdout
    assert fix_everything(project, home.root / "top.txt") == text


def test_escaped_patch_is_reported_at_its_key_and_not_edited(project):
    patch = layouts.MERGE_PATCH.replace("HERE", "resources: {requests: {memory: 200m}}")
    files = layouts.build_overlay(nest("patches:", item(f"patch: {json.dumps(patch)}\n")))
    start(project, files)
    [(line, _)] = project.findings("QOS701")
    assert line.startswith("- patch: ")
    project.run("check", "--fix")
    assert (project.root / layouts.OVERLAY).read_text() == files[layouts.OVERLAY]


def test_old_error_in_a_folded_string_does_not_block_another_edit(project):
    values = nest("values: >", "{tag: 1,\nresources: {requests: {memory: 200m}}}\n")
    text = layouts.format_application(SOURCE + nest("helm:", values))
    start(project, {**CHART, FILE: text})
    assert project.run("check").returncode == 1
    project.write({FILE: text.replace("tag: 1", "tag: 2")})
    assert project.run("check", "--since", "HEAD").returncode == 0


def test_wrong_key_in_a_folded_string_is_blocked(project):
    def build(values):
        helm = nest("helm:", nest("values: >", values))
        return {FILE: layouts.format_application(SOURCE + helm)}

    start(project, {**CHART, **layouts.ROOT, **build("{a: 1,\nb: 2,\nc: 3\n}\n")})
    project.write(build("{a: 1,\nb: 2,\nc: 3, resource: {limits: {memory: 1Gi}}\n}\n"))
    assert project.run("check", "--since", "HEAD").returncode == 1


@pytest.mark.parametrize("key", ["values: |", "valuesObject:"])
@pytest.mark.parametrize("size", ["200m", "200Mi"])
def test_parameter_of_a_generator_is_not_replaced(project, home, key, size):
    text = layouts.format_set(
        SOURCE + nest("helm:", nest(key, BLOCK % "'{{ .size }}'")), element=f"size: {size}\n"
    )
    start(project, {**CHART, FILE: text})
    lines = [line for line, _ in project.findings("QOS701")]
    assert lines == (["memory: '{{ .size }}'"] if size == "200m" else [])
    assert "memory: '{{ .size }}'" in fix_everything(project, home.root / "top.txt")


def test_equal_strings_of_two_elements_are_not_taken_for_the_first(project):
    values = nest("values: |", BLOCK % "200m")
    text = layouts.format_set(SOURCE + "helm: {values: '{{ .values }}'}\n", element=values)
    other = json.dumps({"app": "other", "values": BLOCK % "200m"})
    start(
        project, {**CHART, FILE: text.replace("  template:", f"          - {other}\n  template:")}
    )
    assert {line for line, _ in project.findings("QOS701")} == {"helm: {values: '{{ .values }}'}"}


def test_template_patch_counts_only_where_its_condition_holds(project):
    def format_values(size):
        return nest("helm:", nest("valuesObject:", BLOCK % size))

    patch = nest("spec:", nest("source:", format_values("300m")))
    patch = nest("templatePatch: |", '{{- if eq .app "big" }}\n' + patch + "{{- end }}\n")
    text = layouts.format_set(SOURCE + format_values("200m"), patch)
    start(project, {**CHART, FILE: text.replace("- app: web", "- app: big\n          - app: web")})
    found = project.findings("QOS701")
    assert [line for line, message in found if line.split()[-1] in message] == [
        "memory: 200m",
        "memory: 300m",
    ]


@pytest.mark.parametrize(("separator", "status"), [("# {{ else }}", 0), ("# more", 1)])
def test_branches_of_a_template_patch_do_not_repeat_a_key(project, separator, status):
    values = f"{BLOCK % '200Mi'}{separator}\n{BLOCK % '300Mi'}"
    if "else" in separator:
        values = f'# {{{{ if eq .app "web" }}}}\n{values}# {{{{ end }}}}\n'
    helm = nest("helm:", nest("valuesObject:", values))
    patch = nest("templatePatch: |", nest("spec:", nest("source:", helm)))
    start(project, {**CHART, FILE: layouts.format_set(SOURCE)})
    project.write({FILE: layouts.format_set(SOURCE, patch)})
    assert project.run("check", "--since", "HEAD").returncode == status


def test_wrong_key_in_the_file_of_a_generator_is_blocked(project):
    text = layouts.format_set(SOURCE + "helm: {values: '{{ toYaml .helm }}'}\n")
    generator = f"git: {{repoURL: '{layouts.GIT_URL}', revision: HEAD, files: [{{path: a.yaml}}]}}"
    text = re.sub(r"list:\s+elements:\s+- app: web", generator, text)
    config = "app: web\nhelm:\n  team: shop\n"
    start(project, {**CHART, FILE: text, "a.yaml": config})
    project.write({"a.yaml": config + "  resource: {limits: {memory: 1Gi}}\n"})
    assert project.run("check", "--since", "HEAD").returncode == 1
    project.commit().write({"a.yaml": config + "  resource: {limits: {memory: 1Gi}}\n  b: c\n"})
    assert project.run("check", "--since", "HEAD").returncode == 0


def test_template_of_a_resource_set_is_located_and_must_parse(project):
    def build(block):
        objects = layouts.REPOSITORY + layouts.SIZED.replace("HERE", block)
        spec = nest("spec:", "inputs: [{app: web}]\n" + nest("resourcesTemplate: |", objects))
        return {FILE: layouts.format_object("fluxcd.controlplane.io/v1", "ResourceSet", spec)}

    block = "resources: {requests: {memory: 200m}}"
    start(project, {**layouts.build_flux("apps"), **build(block)})
    assert [line for line, _ in project.findings("QOS701")] == [block]
    project.write(build("resources: {requests: {memory: 200Mi}"))
    assert project.run("check", "--since", "HEAD").returncode == 1


def format_aliases(anchor, count):
    return f"[{', '.join([f'*{anchor}'] * count)}]"


def build_nested_bomb(key):
    """Return a mapping of a few hundred bytes, whose strings expand to millions of values."""
    text = "limits: {memory: '${SIZE}'}\na: &a [x, x, x, x, x, x, x, x, x, x, x, x, x, x, x, x]\n"
    text += f"b: &b {format_aliases('a', 20)}\nc: {format_aliases('b', 20)}\n"
    for _ in range(3):
        text = nest("s: &s", nest(f"{key}: |", text))
        text += f"t: &t {format_aliases('s', 8)}\nu: {format_aliases('t', 8)}\n"
    return text


def build_many_bombs(key):
    """Return a mapping with many strings, each of which is within the limit for one document."""
    text = "limits: {memory: '${SIZE}'}\na: &a [x, x, x, x, x, x, x, x, x, x, x, x, x, x, x, x]\n"
    text += f"b: &b {format_aliases('a', 20)}\nc: {format_aliases('b', 20)}\n"
    return nest("s:", "".join(item(nest(f"{key}: |", f"{text}d: {n}\n")) for n in range(100)))


HOLDERS = {
    "values file": lambda text: {**CHART, "charts/web/values-prod.yaml": text},
    "patch of a release": lambda text: {
        **layouts.build_flux("apps", "postBuild: {substitute: {SIZE: 1Gi}}\n"),
        **CHART,
        "apps/web.yaml": layouts.format_release(
            "chart: {spec: {chart: charts/web, sourceRef: "
            "{kind: GitRepository, name: flux-system, namespace: flux-system}}}\n"
        ),
        "apps/kustomization.yaml": "resources: [web.yaml]\n"
        + layouts.format_patches(layouts.format_release(nest("values:", text)), "HelmRelease"),
    },
}


@pytest.mark.parametrize("build_bomb", [build_nested_bomb, build_many_bombs])
@pytest.mark.parametrize("holder", HOLDERS)
def test_aliases_in_strings_do_not_stop_the_check(project, qoslint_process, holder, build_bomb):
    block = BLOCK % "200Mi"
    start(project, HOLDERS[holder](block))
    project.write(HOLDERS[holder](block.replace("resources", "resorces") + build_bomb("patch")))
    result = qoslint_process("check", "--since", "HEAD", "-o", "json")
    report = json.loads(result.stdout)
    assert [item["rule"] for item in report["findings"] if item["severity"] == "error"] == [
        "QOS711"
    ]
    if build_bomb is build_many_bombs:  # The copies of one string need not be read again.
        assert "too many YAML aliases in a string" in json.dumps(report["coverage"]["unchecked"])


PATCH = layouts.MERGE_PATCH.replace("HERE", "resources: {limits: {memory: 1Gi}}")
REMOTE = "https://git.example/vendor.git"
PATCHED_REMOTE_SOURCES = {
    "Application": layouts.format_application(
        f"repoURL: {REMOTE}\npath: base\n" + nest("kustomize:", layouts.format_patches(PATCH))
    ),
    "Kustomization": layouts.format_object(
        "source.toolkit.fluxcd.io/v1", "GitRepository", f"spec: {{url: '{REMOTE}'}}\n"
    )
    + layouts.format_object(
        "kustomize.toolkit.fluxcd.io/v1",
        "Kustomization",
        nest(
            "spec:",
            "path: base\nsourceRef: {kind: GitRepository, name: web}\n"
            + layouts.format_patches(PATCH),
        ),
    ),
    "HelmRelease": layouts.build_release(layouts.format_post_renderer(PATCH))[FILE],
}


@pytest.mark.parametrize("kind", PATCHED_REMOTE_SOURCES)
def test_edited_patch_needs_a_source_that_was_never_downloaded(project, kind):
    text = PATCHED_REMOTE_SOURCES[kind]
    start(project, {**layouts.build_flux("apps"), FILE: text})
    command = "check", "--since", "HEAD", "--require-complete"

    project.write({FILE: f"{text}# A comment.\n"})
    assert project.run(*command).returncode == 0

    project.write({FILE: text.replace("1Gi", "2Gi")})
    assert f"Not checked: {kind}" in project.run(*command).stdout
