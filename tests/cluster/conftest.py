"""Fixtures that write small repositories and build the model from them."""

from __future__ import annotations

import functools
import textwrap
from collections.abc import Sequence
from pathlib import Path

import pytest

from qoslint.cluster.assembly.cluster import Cluster, assemble_clusters, report_missing_namespaces
from qoslint.cluster.inventory import Inventory
from qoslint.cluster.manifests.kinds import build_kind_registry, load_builtin_kinds
from qoslint.cluster.manifests.objects import KubeObject, iter_objects
from qoslint.cluster.manifests.workloads import Workload, extract_workloads
from qoslint.cluster.spec import ClusterSpec, build_kind_filter
from qoslint.core.results.findings import Notice
from qoslint.discovery.plan.scanner import Scanner
from qoslint.discovery.result import Discovery
from qoslint.renderers.options import ChartEnvironment, RenderOptions
from qoslint.renderers.records import RendererMode
from qoslint.rendering.shared_renders import SharedRenders
from qoslint.source.document import Document, Source, parse_documents
from qoslint.source.files.encoding import read_text
from qoslint.source.files.worktree import WorkTree
from tests.conftest import Repository
from tests.corpus import CORPUS

KINDS = build_kind_registry(load_builtin_kinds())
KIND_FILTER = build_kind_filter(KINDS, ())

POD_SPEC = "{containers: [{name: c, image: i}]}"
TEMPLATE = f"{{metadata: {{labels: {{a: b}}}}, spec: {POD_SPEC}}}"
# Has the fields of a PodSpec but is not one.
POD_LOOKALIKE = "{containers: [{name: c}], resources: {requests: {cpu: 1}}}"


class ClusterRepository(Repository):
    """A repository whose tests stop after discovery or assembly."""

    def __init__(self, root: Path, renderer: RendererMode = "auto") -> None:
        super().__init__(root)
        self.renderer = renderer
        self.charts: dict[str, tuple[ChartEnvironment, ...]] = {}
        self.stdin: bytes | None = None

    def write_documents(self, path: str, *texts: str) -> None:
        """Write each dedented text as a YAML document of one file, creating directories."""
        self.write_file(path, "---\n".join(map(textwrap.dedent, texts)))

    def discover(self, *paths: str) -> Discovery:
        spec = RenderOptions(renderer=self.renderer, charts=self.charts)
        tree = WorkTree(self.root, stdin=self.stdin)
        return Scanner(tree, paths or ["."], KIND_FILTER, spec, SharedRenders()).discover()

    @functools.cached_property
    def discovery(self) -> Discovery:
        """The cached discovery result, for a repository that does not change."""
        return self.discover()

    def build_inventory(self, *paths: str) -> Inventory:
        read = functools.partial(read_text, WorkTree(self.root))
        return Inventory(self.discover(*paths), KINDS, read)

    def assemble(
        self, *specs: ClusterSpec, paths: Sequence[str] = (".",)
    ) -> tuple[dict[str, Cluster], Sequence[Notice]]:
        """Return the clusters by name and the notices. Without specs, infer the clusters."""
        inventory = self.build_inventory(*paths)
        clusters = assemble_clusters(
            specs or [ClusterSpec(complete=False, declared=False)], inventory
        )
        assert len({cluster.name for cluster in clusters}) == len(clusters)
        notices = [notice for cluster in clusters for notice in cluster.notices]
        notices += report_missing_namespaces(clusters)
        return {cluster.name: cluster for cluster in clusters}, tuple(notices)

    def categorize(self, path: str, *paths: str) -> str:
        """Return the file's only category: "read", or the reason why it was not read."""
        discovery = self.discover(*paths)
        categories = ["read"] * discovery.read.count(path)
        for name, by_reason in (
            ("skipped", discovery.skipped),
            ("not understood", discovery.not_understood),
        ):
            categories += [
                f"{name}: {reason}" for reason, paths in by_reason.items() if path in paths
            ]
        assert len(categories) == 1, categories
        return categories[0]


@pytest.fixture
def repository(tmp_path):
    return ClusterRepository(tmp_path)


@pytest.fixture
def unrendered(repository):
    """Disable the rendering of charts and kustomizations."""
    repository.renderer = "none"


@pytest.fixture(scope="session")
def corpus():
    """Return the external corpus of real repositories, or skip the test."""
    if CORPUS is None:
        pytest.skip("QOSLINT_CORPUS is not set")
    return ClusterRepository(CORPUS, "none")


@pytest.fixture
def parse_objects():
    """Return a function that parses YAML into objects."""

    def read(text: str) -> list[KubeObject]:
        source = Source("a.yaml", "a.yaml", textwrap.dedent(text))
        parsed = list(parse_documents(source))
        assert parsed
        return [obj for item in parsed if isinstance(item, Document) for obj in iter_objects(item)]

    return read


@pytest.fixture
def parse_workloads(parse_objects):
    """Return a function that parses YAML into workloads."""

    def read(text: str) -> list[Workload]:
        return [
            workload for obj in parse_objects(text) for workload in extract_workloads(obj, KINDS)
        ]

    return read


@pytest.fixture
def make_workloads(parse_workloads):
    """Return a workload factory. <P> is a PodSpec, <T> a template and <L> a lookalike."""

    def read(api_version, kind, spec):
        spec = spec.replace("<T>", TEMPLATE).replace("<P>", POD_SPEC).replace("<L>", POD_LOOKALIKE)
        head = f"apiVersion: {api_version}\nkind: {kind}\nmetadata: {{name: w}}\n"
        return parse_workloads(f"{head}spec: {spec}\n")

    return read


@pytest.fixture
def limit_range():
    """Return a factory for LimitRange manifests with a default CPU limit."""

    def write(name: str = "limits", namespace: str | None = None, cpu: str = "1") -> str:
        namespace_field = f", namespace: {namespace}" if namespace else ""
        return (
            f"apiVersion: v1\nkind: LimitRange\nmetadata: {{name: {name}{namespace_field}}}\n"
            f"spec: {{limits: [{{type: Container, default: {{cpu: '{cpu}'}}}}]}}\n"
        )

    return write


@pytest.fixture
def priority_class():
    """Return a factory for PriorityClass manifests."""

    def write(name: str, value: int) -> str:
        return (
            "apiVersion: scheduling.k8s.io/v1\nkind: PriorityClass\n"
            f"metadata: {{name: {name}}}\nvalue: {value}\n"
        )

    return write
