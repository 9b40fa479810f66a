"""An edit that changes no value reaches the releases that can read the file, and no others."""

import json
import textwrap

import pytest

from tests.cli.conftest import qoslint, qoslint_process  # noqa: F401
from tests.project import builders

pytestmark = pytest.mark.slow

COMMENT = " # qoslint: ignore[QOS701] agreed"
WRONG = builders.format_values(f"100m{COMMENT}")
RIGHT = builders.format_values("1Gi")
KUSTOMIZATION = "apps/kustomization.yaml"
RESOURCES = "resources: [a.yaml, b.yaml, c.yaml]\n"
PATCHES = "patches: [{path: patch.yaml, target: {kind: HelmRelease, name: 'a|b'}}]\n"
COPY = """\
replacements:
  - source: {name: a, fieldPath: spec.values}
    targets: [{select: {name: b}, fieldPaths: [spec.values]}]
"""


def release(name, values=RIGHT, values_from=""):
    text = f"""\
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {{name: {name}, namespace: shop}}
spec:
  chart: {{spec: {{chart: charts/web, sourceRef: {json.dumps(builders.FLUX_SOURCE)}}}}}
"""
    if values_from:
        return f"{text}  valuesFrom: [{{kind: ConfigMap, name: {values_from}}}]\n"
    return f"{text}  values:\n{textwrap.indent(values, '    ')}"


def config_map(name, values):
    header = f"---\napiVersion: v1\nkind: ConfigMap\nmetadata: {{name: {name}, namespace: shop}}\n"
    return f"{header}data:\n  values.yaml: |\n{textwrap.indent(values, '    ')}"


def generator(name):
    entry = f"name: {name}, namespace: shop, files: [values.yaml]"
    return f"configMapGenerator: [{{{entry}, options: {{disableNameSuffixHash: true}}}}]\n"


PROJECT = builders.chart("charts/web") | {
    ".qoslint.yaml": f"remotes: {{'{builders.URL}': .}}",
    "cluster/source.yaml": builders.GIT_REPOSITORY,
    "cluster/apps.yaml": builders.flux_kustomization("apps", "apps"),
    KUSTOMIZATION: RESOURCES,
    "apps/a.yaml": release("a"),
    "apps/b.yaml": release("b"),
    "apps/c.yaml": release("c", values_from="c") + config_map("c", RIGHT),
}
LAYOUTS = {
    "own file": ("a", {"apps/a.yaml": release("a", WRONG)}),
    "two documents": ("ad", {"apps/a.yaml": release("a") + release("d", WRONG)}),
    "shared patch": (
        "abc",
        {KUSTOMIZATION: RESOURCES + PATCHES, "apps/patch.yaml": release("any", WRONG)},
    ),
    "resource that is a patch too": (
        "abc",
        {
            KUSTOMIZATION: RESOURCES + PATCHES.replace("patch.yaml", "a.yaml"),
            "apps/a.yaml": release("a", WRONG),
        },
    ),
    "component": (
        "abc",
        {
            KUSTOMIZATION: f"{RESOURCES}components: [../sizes]\n",
            "sizes/kustomization.yaml": f"kind: Component\n{PATCHES}",
            "sizes/patch.yaml": release("any", WRONG),
        },
    ),
    "replacement": ("abc", {KUSTOMIZATION: RESOURCES + COPY, "apps/a.yaml": release("a", WRONG)}),
    "ConfigMap of another release": (
        "ab",
        {
            "apps/a.yaml": release("a") + config_map("b", WRONG),
            "apps/b.yaml": release("b", values_from="b"),
        },
    ),
    "generator": (
        "b",
        {
            KUSTOMIZATION: RESOURCES.replace("]", ", sizes]"),
            "apps/b.yaml": release("b", values_from="b"),
            "apps/sizes/kustomization.yaml": generator("b"),
            "apps/sizes/values.yaml": WRONG,
        },
    ),
    "LimitRange beside a release": (
        "abc",
        {"apps/a.yaml": f"{release('a', WRONG)}---\n{builders.limit_range('2Gi')}"},
    ),
}


@pytest.fixture
def check_edit(repository, qoslint):  # noqa: F811
    def run(files, old, new):
        repository.write(PROJECT | files).commit()
        repository.write({name: text.replace(old, new) for name, text in files.items()})
        result = qoslint("check", "--since=HEAD", "--format=json")
        names = sorted(pod["name"] for pod in json.loads(result.stdout)["pods"])
        return result.returncode, "".join(names)

    return run


@pytest.mark.parametrize("layout", LAYOUTS)
def test_deleted_suppression_reaches_the_readers_of_its_file(check_edit, layout):
    checked, files = LAYOUTS[layout]
    assert check_edit(files, COMMENT, "") == (1, checked)


def test_release_with_values_from_another_edited_build_is_checked(check_edit):
    """The edit to the release's own build does not reach b, but the edit to its values does."""
    # The comment is outside the string, so that the rendered ConfigMap stays the same.
    values = json.dumps(builders.size("100m"))
    sizes = config_map("b", "").replace("|", f"'{values}'{COMMENT}")
    files = {
        "apps/a.yaml": release("a", builders.format_values(f"1Gi{COMMENT}")),
        "apps/b.yaml": release("b", values_from="b"),
        "cluster/sizes.yaml": builders.flux_kustomization("sizes", "sizes"),
        "sizes/kustomization.yaml": "resources: [b.yaml]\n",
        "sizes/b.yaml": sizes,
    }
    assert check_edit(files, COMMENT, "") == (1, "ab")


def test_reindented_release_is_checked_alone(check_edit):
    assert check_edit({"apps/a.yaml": release("a")}, "\n    ", "\n      ") == (0, "a")
