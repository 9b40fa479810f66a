"""Discovery of the targets that Argo CD and Flux objects deploy."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import cached_property

from qoslint.core.findings import Notice
from qoslint.render.gitops.argocd.clusters import ArgoCluster, read_cluster_secret
from qoslint.render.gitops.argocd.resolver import resolve_argocd_targets
from qoslint.render.gitops.flux.references import iter_data_references
from qoslint.render.gitops.flux.resolver import resolve_flux_targets
from qoslint.render.gitops.objects import DATA_KINDS, GITOPS_KINDS
from qoslint.render.gitops.repository import LocalRepository, parse_remote_urls
from qoslint.render.options import RenderOptions
from qoslint.render.parsing import ParsedFile, get_kind, has_any_kind
from qoslint.render.pipeline.checkout import Checkout
from qoslint.render.target import RenderTarget, UnresolvedTarget
from qoslint.source.document import Document, Source, parse_documents
from qoslint.source.worktree import WorkTree


class GitOpsResolver:
    """A resolver for the GitOps objects of a run, against the whole repository."""

    def __init__(self, tree: WorkTree, checkout: Checkout, options: RenderOptions) -> None:
        """Store the arguments. The repository is listed on first use."""
        self._tree = tree
        self._checkout = checkout
        self._options = options
        self._parsed: dict[Source, tuple[Document, ...]] = {}

    def resolve_targets(
        self, sources: Sequence[Source]
    ) -> Iterator[RenderTarget | UnresolvedTarget | Notice]:
        """Yield the targets that the Argo CD and Flux objects in `sources` deploy."""
        gitops_documents = [
            document for source in sources for document in self._parse_objects(source)
        ]
        if any(get_kind(document.data) not in DATA_KINDS for document in gitops_documents):
            yield from resolve_argocd_targets(gitops_documents, self.repository)
            yield from resolve_flux_targets(gitops_documents, self.repository)

    def find_data_references(self, sources: Sequence[Source]) -> frozenset[tuple[str, str]]:
        """Return (kind, name) of the ConfigMaps and Secrets that Flux objects read."""

        gitops_documents = (
            document for source in sources for document in self._parse_objects(source)
        )
        return frozenset(
            name for document in gitops_documents for name in iter_data_references(document.data)
        )

    def list_registered_clusters(self, sources: Sequence[Source]) -> list[ArgoCluster]:
        """Return the clusters that the Argo CD cluster Secrets in `sources` register."""
        documents = (document for source in sources for document in self._parse_objects(source))
        return [cluster for item in documents if (cluster := read_cluster_secret(item.data))]

    def _parse_objects(self, source: Source) -> tuple[Document, ...]:
        if source not in self._parsed:
            stubbed = source.rendered.stubbed_documents if source.rendered else frozenset()
            self._parsed[source] = tuple(
                item
                for item in parse_documents(source, GITOPS_KINDS)
                if isinstance(item, Document) and get_kind(item.data) in GITOPS_KINDS
                # Treat an object generated from missing files as absent.
                if item.number not in stubbed
            )
        return self._parsed[source]

    @cached_property
    def repository(self) -> LocalRepository:
        """The whole repository, even if only a part is checked."""
        return LocalRepository(
            files=sorted(
                item.path
                for item in self._tree.walk_through_links("")
                if not _is_directory(item.path)
            ),
            read=self._checkout.read_text,
            kubernetes=self._options.kubernetes("."),
            remotes=self._options.remotes,
            origins=parse_remote_urls(self._checkout.read_text(".git/config") or ""),
        )


def has_gitops_object(parsed_file: ParsedFile) -> bool:
    """Return whether a file contains an object of one of the `GITOPS_KINDS`."""
    return has_any_kind(parsed_file, GITOPS_KINDS)


def _is_directory(path: str) -> bool:
    return path.endswith("/")
