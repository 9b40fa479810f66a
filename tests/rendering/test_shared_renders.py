"""Sharing renders between revisions saves work and never changes a result."""

import shutil
import textwrap

import pytest

from qoslint.config.loader import load_config
from qoslint.config.lookup import find_project
from qoslint.project.load import load_run
from qoslint.project.run_spec import RunSpec
from qoslint.project.selection.types import Selection
from qoslint.rendering.shared_renders import SharedRenders
from qoslint.reports.common.documents import iter_document_refs, resolve_document_refs
from qoslint.reports.facts.document import build_facts_document
from qoslint.source.locations import locate_refs
from tests.renderers.builders import (
    BUILTIN_PLUGINS,
    CANARY,
    CHART,
    OVERLAY,
    STARTED_COMMANDS,
    make_application,
)

pytestmark = pytest.mark.slow

# Each pod repeats the value of a Secret, which keeps both targets out of the disk cache.
UNCACHEABLE_FILES = {
    **{name: text.replace("web:1", "{{ .Values.password }}") for name, text in CHART.items()},
    **{name: text.replace("p:1", CANARY) for name, text in OVERLAY.items()},
}


def collect_facts(root, shared):
    """Return the facts of a revision and the number of processes started."""
    inputs = find_project([str(root)])
    STARTED_COMMANDS.clear()
    state = load_run(RunSpec(load_config(inputs, BUILTIN_PLUGINS), Selection(inputs.paths)), shared)
    document = build_facts_document(state.clusters)
    locations = locate_refs(iter_document_refs(document), state.documents)
    return resolve_document_refs(document, locations), len(STARTED_COMMANDS)


@pytest.fixture
def base_root(repository, tmp_path_factory):
    """A separate copy of the repository that acts as the base revision."""
    repository.write(UNCACHEABLE_FILES)
    copy = tmp_path_factory.mktemp("older") / "repository"
    shutil.copytree(repository.root, copy)
    return copy


def test_unchanged_target_is_rendered_once(repository, base_root):
    shared = SharedRenders()
    unshared, started = collect_facts(repository.root, None)
    assert started > 0
    assert collect_facts(base_root, shared) == (unshared, started)
    assert collect_facts(repository.root, shared) == (unshared, 0)


@pytest.mark.parametrize(
    ("file", "old"),
    [
        ("charts/web/values.yaml", "100m"),
        ("base/pod.yaml", "100m"),
        ("base/kustomization.yaml", "resources: [pod.yaml]"),
    ],
)
def test_changed_target_is_rendered_per_revision(repository, base_root, file, old):
    shared = SharedRenders()
    collect_facts(base_root, shared)
    changed = repository.root / file
    text = changed.read_text()
    assert old in text
    changed.write_text(text.replace(old, "200m" if old == "100m" else f"namePrefix: x-\n{old}"))
    unshared, _ = collect_facts(repository.root, None)
    with_sharing, started = collect_facts(repository.root, shared)
    assert with_sharing == unshared
    assert started > 0


def test_added_file_invalidates_shared_render(repository, base_root):
    """The absence of a file is an input too."""
    repository.write({"more/kustomization.yaml": "resources: [../base, ../extra]\n"})
    shutil.copytree(repository.root / "more", base_root / "more")
    repository.write(
        {
            "extra/kustomization.yaml": "resources: [pod.yaml]\n",
            "extra/pod.yaml": UNCACHEABLE_FILES["base/pod.yaml"].replace("name: p", "name: q"),
        }
    )
    shared = SharedRenders()
    collect_facts(base_root, shared)
    unshared, _ = collect_facts(repository.root, None)
    assert collect_facts(repository.root, shared)[0] == unshared


RELEASE = {
    "apps/release.yaml": """
        apiVersion: source.toolkit.fluxcd.io/v1
        kind: GitRepository
        metadata: {name: fleet, namespace: flux-system}
        spec: {url: https://github.com/acme/fleet}
        ---
        apiVersion: helm.toolkit.fluxcd.io/v2
        kind: HelmRelease
        metadata: {name: web, namespace: flux-system}
        spec:
          chart: {spec: {chart: charts/web, sourceRef: {kind: GitRepository, name: fleet}}}
          valuesFrom: [{kind: ConfigMap, name: web, optional: true}]
        """,
    "values/kustomization.yaml": """
        namespace: flux-system
        generatorOptions: {disableNameSuffixHash: true}
        configMapGenerator: [{name: web, files: [values.yaml=more.yaml]}]
        """,
    "values/more.yaml": "resources: {requests: {cpu: 900m}}\n",
}


def test_intermediate_render_does_not_affect_other_revision(repository, base_root):
    """The release is first rendered without the values that a kustomization generates."""
    repository.write(RELEASE)
    shutil.copytree(repository.root, base_root, dirs_exist_ok=True)
    shutil.rmtree(repository.root / "values")
    shared = SharedRenders()
    collect_facts(base_root, shared)
    unshared, _ = collect_facts(repository.root, None)
    assert "900m" not in str(unshared)
    assert "values/" not in str(unshared)
    assert collect_facts(repository.root, shared)[0] == unshared


def test_render_is_shared_across_applications(repository, base_root):
    """The two revisions deploy the chart through different sets of Applications."""
    apps = [make_application(name, "charts/web") for name in ("a", "b", "c")]
    for root, chosen in ((base_root, apps), (repository.root, apps[1:2])):
        (root / "apps.yaml").write_text("---\n".join(map(textwrap.dedent, chosen)))
    shared = SharedRenders()
    collect_facts(base_root, shared)
    unshared, _ = collect_facts(repository.root, None)
    assert collect_facts(repository.root, shared) == (unshared, 0)


def make_aliased_pods(letter):
    """Return nine pods whose aliases expand to ten thousand values each."""
    value = ", ".join("1" * 100)
    return "---\n".join(
        f"apiVersion: v1\nkind: Pod\nmetadata: {{name: {letter}{n}}}\nx: &a [{value}]\n"
        f"y: [{', '.join(['*a'] * 100)}]\nspec: {{containers: [{{name: c, image: c}}]}}\n"
        for n in range(9)
    )


def test_alias_budget_applies_per_revision(repository, base_root):
    """Shared renders count toward the alias budget of each revision."""
    for root in (repository.root, base_root):
        (root / "charts/web/templates/more.yaml").write_text(make_aliased_pods("a"))
    (repository.root / "plain.yaml").write_text(make_aliased_pods("b"))
    shared = SharedRenders()
    collect_facts(base_root, shared)
    unshared, _ = collect_facts(repository.root, None)
    names = {pod["name"] for cluster in unshared["clusters"] for pod in cluster["pods"]}
    assert 9 < len(names - {"web", "p"}) < 18
    assert collect_facts(repository.root, shared)[0] == unshared
