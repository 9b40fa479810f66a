"""Discovery assigns every file to exactly one category."""

import pytest

from qoslint.core.results.gaps import GapCause
from tests.cluster.builders import cpu_deployment

POD = "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec: {containers: [{name: c, image: i}]}\n"
CONFIG_MAP = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata: {a: b}\n"
CHART_TEMPLATE = "not understood: template of a chart that is not rendered"
PATCH = "not understood: patch of a kustomization that is not built"
TEMPLATE = "not understood: a template, not plain YAML"
UNNAMED = "not understood: not listed in a kustomization"
GENERATED = "skipped: content of a generated ConfigMap or Secret"
VALUES = "skipped: Helm values"
KUSTOMIZATION = "not understood: kustomization that is not built"
SOPS = "\nsops:\n  mac: z\n"
CHART = "skipped: Helm chart metadata"
CONFIG = "skipped: qoslint configuration"
INVALID = "not understood: does not parse"
VALUES_TEXT = "kind: DaemonSet\nmetadata: {}\nresources: {}\n"
NO_KIND = "skipped: without a Kubernetes kind"


def count_files(root):
    """Count files and links to files, independently of discovery."""
    return sum(path.is_file() for path in root.rglob("*"))


def list_categorized_files(discovery):
    groups = [*discovery.skipped.values(), *discovery.not_understood.values()]
    return [*discovery.read, *(path for paths in groups for path in paths)]


@pytest.mark.parametrize(
    ("path", "text", "category"),
    [
        ("a.yaml", POD, "read"),
        ("a.yml", POD, "read"),
        ("A.YAML", POD, "read"),
        ("a.json", '{"apiVersion": "v1", "kind": "Pod"}', "read"),
        ("cm.yaml", CONFIG_MAP, "read"),
        ("list.yaml", "{apiVersion: v1, kind: List, items: []}", "read"),
        ("a.txt", POD, "skipped: not YAML or JSON"),
        (".qoslint.yaml", "kubernetes: '1.36'", "skipped: qoslint configuration"),
        ("empty.yaml", "", "skipped: empty"),
        ("empty.yaml", "# only a kind of comment\n---\n", "skipped: empty"),
        ("compose.yaml", "services: {a: {image: b}}", NO_KIND),
        (".github/workflows/ci.yml", "on: push\njobs: {a: {kind: b}}", NO_KIND),
        ("values.yaml", "kind: DaemonSet\nresources: {}", NO_KIND),
        ("package.json", '{"name": "a", "kind": 3}', NO_KIND),
        ("broken.yaml", f"{POD}a: [", "not understood: does not parse"),
        ("set.yaml", "kind: ApplicationSet\napiVersion: argoproj.io/v1alpha1\na: [", INVALID),
        ("app.yaml", "kind: Application\napiVersion: argoproj.io/v1alpha1\na: {{ b }}", TEMPLATE),
        ("half.yaml", f"{POD}---\nkind: Pod\na: [", "not understood: does not parse"),
        ("deletions.yaml", "apply:\n  - name: a\n    kind: Pod\n{{ if", NO_KIND),
        ("mkdocs.yml", "kinds: !!python/name:a.b\nmore: [", NO_KIND),
        ("t.yaml", "kind: Pod\nspec:\n{{ if .x }}\n  a: b\n{{ end }}\n", TEMPLATE),
        ("t.yaml", "kind: Pod\nspec: '{{ .x }}'\n", "read"),
        (
            "secret.yaml",
            f"kind: Secret\nmetadata: {{}}\ndata: ENC[AES256_GCM,data:x]{SOPS}",
            "read",
        ),
        (
            "pod.yaml",
            f"kind: Pod\nspec: ENC[AES256_GCM,data:x]{SOPS}",
            "not understood: encrypted with SOPS",
        ),
        ("v.yaml", f"a: ENC[AES256_GCM,data:x]{SOPS}", NO_KIND),
    ],
)
def test_file_category(repository, path, text, category):
    repository.write_documents(path, text)
    assert repository.categorize(path) == category


@pytest.mark.parametrize(
    ("content", "reason"),
    [
        (b"\0GITCRYPT\0abc", "encrypted with git-crypt"),
        (b"kind: \0", "binary"),
        (b"kind: \xff\xfe\xff", "not UTF-8 text"),
    ],
)
def test_non_text_file_is_not_understood(repository, content, reason):
    (repository.root / "a.yaml").write_bytes(content)
    assert repository.categorize("a.yaml") == f"not understood: {reason}"


def test_documents_before_syntax_error_are_read(repository):
    repository.write_documents("a.yaml", POD, "kind: Pod\na: [")
    discovery = repository.discover()
    assert [document.number for document in discovery.documents] == [0]
    assert [invalid.number for invalid in discovery.invalid] == [1]


def test_invalid_non_kubernetes_file_is_not_reported(repository):
    repository.write_documents("values.yaml", "kindly: [")
    assert repository.discover().invalid == ()


@pytest.mark.usefixtures("unrendered")
@pytest.mark.parametrize(
    ("path", "category"),
    [
        ("chart/Chart.yaml", "skipped: Helm chart metadata"),
        ("chart/templates/a.yaml", CHART_TEMPLATE),
        ("chart/templates/tests/a.yaml", CHART_TEMPLATE),
        ("chart/values.yaml", VALUES),
        ("chart/values-prod.yaml", VALUES),
        ("chart/ci/test-values.yaml", VALUES),
        ("chart/crds/a.yaml", "read"),
        ("chart/charts/sub/templates/a.yaml", CHART_TEMPLATE),
        ("chart/other/a.yaml", "read"),
        ("templates/a.yaml", "read"),
    ],
)
def test_chart_file_categories(repository, path, category):
    repository.write_documents(path, VALUES_TEXT if category == VALUES else POD)
    repository.write_documents("chart/Chart.yaml", "apiVersion: v2\nname: a")
    repository.write_documents("chart/charts/sub/Chart.yaml", "apiVersion: v2\nname: b")
    assert repository.categorize(path) == category


@pytest.mark.usefixtures("unrendered")
def test_crd_named_like_a_values_file_is_read(repository):
    crd = "apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nmetadata: {name: a}"
    repository.write_documents("chart/Chart.yaml", "name: a")
    repository.write_documents("chart/crds/example.com_values.yaml", crd)
    assert repository.categorize("chart/crds/example.com_values.yaml") == "read"


@pytest.mark.usefixtures("unrendered")
def test_template_passed_alone_belongs_to_its_chart(repository):
    repository.write_documents("chart/Chart.yaml", "name: a")
    repository.write_documents("chart/templates/a.yaml", POD)
    assert (
        repository.categorize("chart/templates/a.yaml", "chart/templates/a.yaml") == CHART_TEMPLATE
    )


@pytest.mark.usefixtures("unrendered")
def test_root_chart_does_not_hide_other_manifests(repository):
    repository.write_documents("Chart.yaml", "name: a")
    repository.write_documents("templates/a.yaml", POD)
    repository.write_documents("deploy/a.yaml", POD)
    assert repository.categorize("templates/a.yaml") == CHART_TEMPLATE
    assert repository.categorize("deploy/a.yaml") == "read"


@pytest.mark.usefixtures("unrendered")
@pytest.mark.parametrize(
    "content",
    [
        "patches: [{path: p.yaml}]",
        "patches:\n  - path: ./p.yaml\n    target: {kind: Pod}",
        "patchesStrategicMerge: [p.yaml]",
        "patchesJson6902: [{path: p.yaml, target: {kind: Pod}}]",
        "kind: Component\npatches: [{path: p.yaml}]",
    ],
)
def test_patch_is_not_read_as_object(repository, content):
    repository.write_documents("k/kustomization.yaml", content)
    repository.write_documents("k/p.yaml", POD)
    assert repository.categorize("k/kustomization.yaml") == KUSTOMIZATION
    assert repository.categorize("k/p.yaml") == PATCH
    assert repository.categorize("k/p.yaml", "k/p.yaml") == PATCH
    assert repository.discover().documents == ()


@pytest.mark.usefixtures("unrendered")
def test_patch_in_other_directory_is_recognized(repository):
    repository.write_documents(
        "k/overlay/kustomization.yml", "patches: [{path: ../patches/p.yaml}]"
    )
    repository.write_documents("k/patches/p.yaml", POD)
    assert repository.categorize("k/patches/p.yaml") == PATCH


@pytest.mark.slow
def test_patch_also_used_as_resource_is_read(repository):
    repository.write_documents("a/kustomization.yaml", "patches: [{path: ../b/p.yaml}]")
    repository.write_documents("b/kustomization.yaml", "resources: [p.yaml]")
    repository.write_documents("b/p.yaml", POD)
    assert repository.categorize("b/p.yaml") == "read"


@pytest.mark.slow
def test_unreferenced_file_in_patch_directory_is_not_read(repository):
    repository.write_documents("kustomization.yaml", "patches: [{path: patches/a.yaml}]")
    repository.write_documents("patches/b.yaml", POD)
    assert repository.categorize("patches/b.yaml") == UNNAMED


@pytest.mark.usefixtures("unrendered")
def test_records_kustomization_resources(repository):
    repository.write_documents("a/kustomization.yaml", "resources: [a.yaml, ../b/b.yaml]")
    assert repository.discover().plan.layout.references.applied == {"a/a.yaml", "b/b.yaml"}


@pytest.mark.usefixtures("unrendered")
def test_inline_patch_is_not_a_path(repository):
    repository.write_documents(
        "kustomization.yaml",
        "patchesStrategicMerge: ['kind: Pod\n\nspec: a']\npatches: [{patch: x}]",
    )
    assert repository.categorize("kustomization.yaml") == KUSTOMIZATION


@pytest.mark.parametrize(
    ("content", "path", "category"),
    [
        ("resources: [a.yaml]", "a.yaml", "read"),
        ("configMapGenerator: [{files: [a.yaml]}]", "a.yaml", GENERATED),
        ("secretGenerator: [{files: [key=a.yaml]}]", "a.yaml", GENERATED),
        ("helmCharts: [{valuesFile: a.yaml}]", "a.yaml", VALUES),
        ("resources: [b.yaml]", "a.yaml", UNNAMED),
        ("resources: [b.yaml]", "deeper/a.yaml", "read"),
        ("resources: text\npatches: {a: b}\nsecretGenerator: [1, {files: 3}]", "b/a.yaml", "read"),
        ("- not a mapping", "a.yaml", "read"),
    ],
)
def test_kustomization_determines_file_category(repository, content, path, category):
    repository.write_documents("kustomization.yaml", content)
    repository.write_documents(path, CONFIG_MAP if category in (GENERATED, VALUES) else POD)
    assert repository.categorize(path) == category


@pytest.mark.slow
def test_unreferenced_file_of_irrelevant_kind_is_read(repository):
    repository.write_documents("kustomization.yaml", "resources: [b.yaml]")
    repository.write_documents("a.yaml", CONFIG_MAP)
    assert repository.categorize("a.yaml") == "read"


def test_flux_kustomization_is_read_despite_file_name(repository):
    text = "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {name: a}\n"
    repository.write_documents("kustomization.yaml", text)
    assert repository.categorize("kustomization.yaml") == "read"


def test_reports_invalid_kustomization(repository):
    repository.write_documents("kustomization.yaml", "resources: [")
    assert repository.categorize("kustomization.yaml") == "not understood: does not parse"
    assert len(repository.discover().invalid) == 1


def test_every_file_is_counted_once(repository):
    for path in ("a.yaml", "b/c.json", "b/d.txt", "b/e/kustomization.yaml", "b/e/f.yml"):
        repository.write_documents(path, POD)
    (repository.root / "link.yaml").symlink_to("a.yaml")
    discovery = repository.discover()
    assert (
        len(set(list_categorized_files(discovery)))
        == len(list_categorized_files(discovery))
        == len(discovery.files)
    )
    assert len(discovery.files) == count_files(repository.root)


@pytest.mark.usefixtures("unrendered")
def test_inputs_of_unrendered_targets_are_not_understood(repository):
    repository.write_documents("c/Chart.yaml", "name: a")
    repository.write_documents("c/templates/a.yaml", POD)
    repository.write_documents("k/kustomization.yaml", "resources: []")
    assert set(repository.discover().not_understood) == {
        GapCause.CHART_TEMPLATE,
        GapCause.KUSTOMIZATION,
    }


@pytest.mark.corpus
def test_every_corpus_file_is_counted_once(corpus):
    discovery = corpus.discovery
    assert (
        len(set(list_categorized_files(discovery)))
        == len(list_categorized_files(discovery))
        == len(discovery.files)
    )
    assert len(discovery.files) == count_files(corpus.root)


def test_unsupported_tools_produce_notices(repository):
    repository.write_documents("apps/a.yaml", cpu_deployment())
    repository.write_documents("apps/helmfile.yaml", "releases: [{name: '{{ .a }}', chart: ./web}]")
    repository.write_documents("tanka/environments/prod/main.jsonnet", "{}")
    repository.write_documents("tanka/environments/prod/lib.jsonnet", "{}")
    assert {file: gap.tool for file, gap in repository.discover().tools.items()} == {
        "apps/helmfile.yaml": "helmfile",
        "tanka/environments/prod/main.jsonnet": "Tanka",
        "tanka/environments/prod/lib.jsonnet": "Jsonnet",
    }
    assert repository.discover().invalid == ()


@pytest.mark.slow
def test_testdata_is_rendered_only_on_request(repository):
    repository.write_documents("testdata/app/kustomization.yaml", "resources: [a.yaml]")
    repository.write_documents("testdata/app/a.yaml", POD)
    assert repository.discover().documents == ()
    assert len(repository.discover("testdata").documents) == 1
