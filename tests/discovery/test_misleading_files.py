"""Discovery of hostile files and of files whose name does not match their content."""

import json
import resource
import subprocess
import sys

import pytest

POD = "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec: {containers: [{name: c, image: i}]}\n"
CONFIG_MAP = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata: {a: b}\n"
VALUES = "skipped: Helm values"
SOPS = "\nsops:\n  mac: z\n"
CHART = "skipped: Helm chart metadata"
CONFIG = "skipped: qoslint configuration"
INVALID = "not understood: does not parse"
VALUES_TEXT = "kind: DaemonSet\nmetadata: {}\nresources: {limits: {cpu: 1}}\n"


@pytest.mark.parametrize(
    "kustomization",
    [
        "configMapGenerator: [{files: [deep/a.yaml]}]",
        "secretGenerator: [{files: [key=deep/a.yaml]}]",
        "helmCharts: [{valuesFile: deep/a.yaml}]",
    ],
)
@pytest.mark.slow
def test_workload_used_as_generator_input_is_read(repository, kustomization):
    repository.write_documents("k/kustomization.yaml", kustomization)
    repository.write_documents("k/deep/a.yaml", POD)
    assert repository.categorize("k/deep/a.yaml") == "read"


@pytest.mark.parametrize("path", ["../a.yaml", "../kk/a.yaml", "../../a.yaml"])
@pytest.mark.slow
def test_generator_input_outside_a_broken_kustomization_is_unchecked(repository, path):
    repository.write_documents(
        "b/k/kustomization.yaml", f"configMapGenerator: [{{files: [{path}]}}]"
    )
    file = {"../a.yaml": "b/a.yaml", "../kk/a.yaml": "b/kk/a.yaml", "../../a.yaml": "a.yaml"}[path]
    repository.write_documents(file, CONFIG_MAP)
    reason = "input of a chart or kustomization that did not render"
    assert repository.categorize(file) == f"not understood: {reason}"


@pytest.mark.parametrize("name", ["kustomization.yaml", "kustomization.yml", "Kustomization"])
def test_object_in_kustomization_file_is_read(repository, name):
    repository.write_documents(name, POD)
    assert repository.categorize(name) == "read"
    assert len(repository.discover().documents) == 1


@pytest.mark.usefixtures("unrendered")
@pytest.mark.parametrize("first", ["resources: []\n", "kind: Component\n", "resources: [\n"])
def test_documents_after_kustomization_are_read(repository, first):
    repository.write_documents("kustomization.yaml", first, POD, "kind: Pod\na: [")
    discovery = repository.discover()
    assert [item.number for item in discovery.documents] == [1]
    assert 2 in [item.number for item in discovery.invalid]


def test_list_in_kustomization_file_is_read(repository):
    repository.write_documents("kustomization.yaml", "apiVersion: v1\nkind: List\nitems: []\n")
    assert repository.categorize("kustomization.yaml") == "read"


@pytest.mark.parametrize(
    ("texts", "category"),
    [
        (["kubernetes: '1.36'"], CONFIG),
        (["clusters: [", "a: {"], CONFIG),
        ([""], CONFIG),
        ([POD], "read"),
        (["kubernetes: '1.36'\n", POD], "read"),
        (["kind: Pod\napiVersion: ["], INVALID),
    ],
)
def test_config_file_is_recognized_by_content(repository, texts, category):
    repository.write_documents("a/.qoslint.yaml", *texts)
    assert repository.categorize("a/.qoslint.yaml") == category


@pytest.mark.parametrize(
    ("text", "category"),
    [
        (POD, "read"),
        ("{apiVersion: v1, kind: List, items: []}", "read"),
        ("{apiVersion: template.openshift.io/v1, kind: Template, objects: []}", "read"),
        ("kind: Pod\na: [", INVALID),
        (
            f"kind: ENC[AES256_GCM,]\nspec: {{containers: []}}{SOPS}",
            "not understood: encrypted with SOPS",
        ),
        ("kind: DaemonSet\nmetadata: {}\nresources: {}\n", VALUES),
        (CONFIG_MAP, VALUES),
        ("a: [", VALUES),
    ],
)
@pytest.mark.slow
def test_workload_in_values_file_is_read(repository, text, category):
    repository.write_documents("chart/Chart.yaml", "name: a")
    repository.write_documents("chart/prod-values.yaml", text)
    assert repository.categorize("chart/prod-values.yaml") == category


@pytest.mark.parametrize("text", ["", "a: b", "name: 1", "name: ''", "- name", "\0"])
def test_chart_requires_name(repository, text):
    repository.write_documents("Chart.yaml", text)
    repository.write_documents("templates/a.yaml", POD)
    assert repository.categorize("templates/a.yaml") == "read"
    assert not repository.discover().plan.layout.charts


@pytest.mark.slow
def test_workload_in_chart_metadata_is_read(repository):
    repository.write_documents("Chart.yaml", "name: a", POD)
    repository.write_documents("requirements.yaml", "dependencies: []")
    assert repository.categorize("Chart.yaml") == "read"
    assert repository.categorize("requirements.yaml") == CHART


@pytest.mark.parametrize(
    "text",
    [
        '{"kind":"Pod","apiVersion":"v1","spec":{',
        '{"apiVersion":"v1","kind":"Pod","spec":{',
        '{ "kind" : "Pod", "a": [',
        '  "kind": "Pod",\n  "a": [',
        "{kind: Pod, a: [",
        "\n  apiVersion: v1\n  kind: [",
    ],
)
def test_truncated_object_is_invalid_document(repository, text):
    repository.write_documents("a.yaml", text)
    assert repository.categorize("a.yaml") == INVALID
    assert len(repository.discover().invalid) == 1


def test_alias_budget_is_shared_by_all_files(repository):
    """Each file is within its own alias budget, but together they exceed the total."""
    items = ", ".join(["x"] * 4000)
    aliased = f"{POD}a: &a [{items}]\nb: [*a, *a, *a, *a, *a]\n"
    for number in range(40):
        repository.write_documents(f"{number:02}.yaml", aliased)
    repository.write_documents("zz.yaml", f"{POD}a: &a {{x: y}}\nb: {{<<: *a}}\n")
    discovery = repository.discover()
    assert discovery.read[:5] == ("00.yaml", "01.yaml", "02.yaml", "03.yaml", "04.yaml")
    assert "zz.yaml" in discovery.read
    assert 10 < len(discovery.not_understood["does not parse"]) < 30
    assert discovery.invalid[-1].message.startswith("aliases expand to more than ")


def test_deeply_nested_files_are_counted_but_not_read(repository):
    repository.write_documents("a/" * 128 + "a.yaml", POD)
    repository.write_documents("a/" * 129 + "a.yaml", POD)
    repository.write_documents("a/" * 129 + "Chart.yaml", "name: a")
    repository.write_documents("a/" * 129 + "a.txt", "")
    discovery = repository.discover()
    assert discovery.read == ("a/" * 128 + "a.yaml",)
    assert len(discovery.not_understood["nested more than 128 directories deep"]) == 2
    assert len(discovery.files) == 4
    assert len(repository.discover("a/" * 129 + "a.yaml").files) == 1


SCAN_SCRIPT = """
import json, sys
from qoslint.renderers.parsing import KindFilter, parse_file_text
kinds = KindFilter(frozenset({"Pod"}), frozenset({"Pod"}))
print(json.dumps([parse_file_text("a.yaml", sys.stdin.read(), kinds).reason or "a.yaml"]))
"""
LARGE_INPUTS = {
    "line ends": "\n" * 100_000 + "kind: [",
    "line ends and tabs": "\t\n" * 50_000 + "kind: [",
    "CRLF": "\r\n" * 50_000 + "kind: [",
    "blanks": " " * 100_000 + "kind: [",
    "dashes": "- " * 50_000 + "kind: [",
    "braces": "{" * 100_000 + "kind",
    "kinds": "kind \n" * 20_000 + "a: [",
    "a kind far from its colon": "kind" + " " * 100_000 + "x: [",
    "a long kind": f"kind: '{'a' * 50_000}' {' ' * 50_000}b",
    "comments and markers": "# a\n---\n# b\n" * 8_000 + "kind: Pod",
    "comments and ends": "# a\r...\r# b\r" * 8_000 + "kind: Pod",
}


@pytest.mark.parametrize("name", LARGE_INPUTS)
@pytest.mark.slow
def test_initial_scan_takes_linear_time(name):
    process = subprocess.run(
        [sys.executable, "-c", SCAN_SCRIPT],
        input=LARGE_INPUTS[name],
        capture_output=True,
        check=False,
        text=True,
        timeout=400,
        preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_CPU, (20, 20)),
    )
    assert process.returncode == 0, process.stderr
    assert len(json.loads(process.stdout)) == 1
