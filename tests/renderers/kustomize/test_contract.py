"""Builds agree with plain `kubectl kustomize DIRECTORY` of the official binaries.

qoslint wraps the kustomization and adds temporary annotations, which must not change the output.
"""

import os
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from qoslint.core.system.process import run_process
from qoslint.renderers.errors import RenderError
from qoslint.renderers.helm.renderers import find_helm_renderer
from qoslint.renderers.kustomize.build import build_overlay, collect_overlay_inputs
from qoslint.renderers.kustomize.documents import read_checkout_file
from qoslint.renderers.kustomize.helm_command import write_helm_command
from qoslint.renderers.kustomize.references import find_root_kustomizations, is_kustomization
from qoslint.renderers.kustomize.renderers import KustomizeRenderer, find_kustomize_renderer
from qoslint.renderers.records import Overlay
from qoslint.source.document import parse_valid_documents
from qoslint.source.files.worktree import KUSTOMIZATION_FILE_NAMES
from tests.corpus import CORPUS

pytestmark = pytest.mark.slow

BINARIES_VARIABLE = "QOSLINT_TEST_RENDERERS"
"""The environment variable that names a directory of official binaries."""

OVERLAYS = Path(__file__).parent / "overlays"
BINARIES_DIRECTORY = os.environ.get(BINARIES_VARIABLE)
PROGRAMS = [
    pytest.param(path, id=path.name)
    for path in sorted(Path(BINARIES_DIRECTORY).glob("kubectl-*") if BINARIES_DIRECTORY else ())
] or [pytest.param(None, marks=pytest.mark.skip(reason=f"{BINARIES_VARIABLE} has no kubectl"))]
KUBECTL_ENVIRONMENT = {"KUBERC": "off", "KUBECONFIG": os.devnull}


def parse_stream(stream):
    return [document.data for document in parse_valid_documents("stream", stream)]


def build_with_binary(program, directory, *options):
    """Return the objects that the binary builds, or None if it fails."""
    command = [str(program), "kustomize", *options, "."]
    result = run_process(command, cwd=directory, environment=KUBECTL_ENVIRONMENT)
    return parse_stream(result.stdout.decode()) if result.status == 0 else None


def build_with_qoslint(root, directory, kubectl):
    """Return the objects that qoslint builds, or None if the build fails or is partial."""
    try:
        if collect_overlay_inputs(root, Overlay(directory)).omissions:
            return None
        return parse_stream(build_overlay(root, Overlay(directory), kubectl).text)
    except RenderError:
        return None


def read_kustomizations(root):
    by_directory = {}
    for directory, _, files in os.walk(root):
        for name in set(KUSTOMIZATION_FILE_NAMES).intersection(files):
            path = Path(directory, name).relative_to(root).as_posix()
            for document in parse_valid_documents(path, read_checkout_file(root, path) or "")[:1]:
                if is_kustomization(document.data):
                    by_directory[path.rpartition("/")[0]] = document.data
    return by_directory


@pytest.fixture(scope="module")
def kubectl():
    return find_kustomize_renderer("embedded", OVERLAYS)


@pytest.fixture(scope="module")
def corpus_builds(kubectl):
    """qoslint's output for each root kustomization of the corpus."""
    repositories = sorted(CORPUS.iterdir()) if CORPUS else []
    directories = [
        (root, directory)
        for root in repositories
        for directory in find_root_kustomizations(read_kustomizations(root))
    ]
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        outputs = pool.map(lambda entry: build_with_qoslint(*entry, kubectl), directories)
        return dict(zip(directories, outputs, strict=True))


@pytest.mark.parametrize("program", PROGRAMS)
@pytest.mark.parametrize("directory", ["prod", "base", "classes"])
def test_sample_overlays_match_binary(directory, program, kubectl):
    root = OVERLAYS / "everything"
    expected = build_with_binary(program, root / directory)
    assert expected is not None
    assert build_with_qoslint(root, directory, kubectl) == expected


@pytest.mark.parametrize("program", PROGRAMS)
def test_inflated_charts_match_binary(program, kubectl, tmp_path):
    helm = find_helm_renderer("auto", OVERLAYS)
    overlay = Overlay("prod", helm_command=write_helm_command(tmp_path, helm, "1.36"))
    built = build_overlay(OVERLAYS / "charts", overlay, kubectl)
    helm_binary = program.with_name("helm-3")  # Kustomize before 5.8 does not support Helm 4.
    options = ("--enable-helm", f"--helm-command={helm_binary}")
    expected = build_with_binary(program, OVERLAYS / "charts/prod", *options)
    assert parse_stream(built.text) == expected


@pytest.mark.skipif(CORPUS is None, reason="the corpus is not there")
@pytest.mark.parametrize("program", PROGRAMS)
@pytest.mark.corpus
def test_corpus_kustomizations_match_binary(program, corpus_builds):
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        expected = list(
            pool.map(lambda entry: build_with_binary(program, entry[0] / entry[1]), corpus_builds)
        )
    assert any(expected)
    for target, ours, theirs in zip(corpus_builds, corpus_builds.values(), expected, strict=True):
        assert ours == theirs, target


@pytest.mark.parametrize("program", PROGRAMS)
def test_path_kubectl_matches_embedded(program, monkeypatch, tmp_path, kubectl):
    (tmp_path / "kubectl").symlink_to(program)
    monkeypatch.setenv("QOSLINT_RENDERER_PATH", str(tmp_path))
    renderer = find_kustomize_renderer("path", OVERLAYS)
    assert isinstance(renderer, KustomizeRenderer)
    assert renderer.command == (str(tmp_path / "kubectl"), "kustomize")
    root = OVERLAYS / "everything"
    overlay = Overlay("prod")
    assert build_overlay(root, overlay, renderer) == build_overlay(root, overlay, kubectl)


@pytest.mark.parametrize("program", PROGRAMS)
def test_managed_by_label_is_valid_with_every_binary(repository, program):
    kustomization = "{buildMetadata: [managedByLabel], configMapGenerator: [{name: a}]}"
    repository.write({"a/kustomization.yaml": kustomization})
    renderer = KustomizeRenderer("path", "kubectl", "1.32.0", (str(program.resolve()), "kustomize"))
    [obj] = build_with_qoslint(repository.root, "a", renderer)
    assert obj["metadata"]["labels"]["app.kubernetes.io/managed-by"].startswith("kustomize-v5")
