"""Discovery of the targets that Argo CD and Flux objects deploy."""

from __future__ import annotations

import posixpath
from collections import defaultdict
from collections.abc import Container, Iterator, Mapping, Sequence
from functools import cache, cached_property, lru_cache, partial
from itertools import chain
from typing import Any, NamedTuple

from qoslint.core.cache import Cache
from qoslint.core.fields import as_mapping
from qoslint.gitops.argocd.application_set import ExpansionCache
from qoslint.gitops.argocd.clusters import read_cluster_secret
from qoslint.gitops.argocd.options import LOAD_RESTRICTOR_NONE, has_argocd_option
from qoslint.gitops.argocd.plugins import find_plugin_commands
from qoslint.gitops.argocd.resolver import resolve_argocd_targets
from qoslint.gitops.destinations import normalize_destination
from qoslint.gitops.flux.kustomization import KUSTOMIZATION_GROUP
from qoslint.gitops.flux.references import iter_data_references
from qoslint.gitops.flux.resolver import resolve_flux_targets
from qoslint.gitops.go_templates import GoTemplateEngine
from qoslint.gitops.objects import DATA_KINDS, GITOPS_KINDS, GitOpsObject, TargetResolution
from qoslint.gitops.releases.file_names import FLEET_FILES
from qoslint.gitops.releases.fleet import resolve_bundle
from qoslint.gitops.releases.helmfile import HelmfileResolver
from qoslint.gitops.releases.helmfile_build import HelmfileProgram
from qoslint.gitops.releases.k3s import resolve_k3s_targets
from qoslint.gitops.repository import LocalRepository, limit_targets, parse_remote_urls
from qoslint.render.options import RenderOptions
from qoslint.render.parsing import ParsedFile, get_kind, has_any_kind
from qoslint.render.records import ArgoCluster, ChartSpec
from qoslint.render.target import RenderResult, RenderTarget
from qoslint.source.document import Document, Source, parse_documents
from qoslint.source.git_metadata import (
    is_sparse_checkout,
    list_checked_revisions,
    read_git_metadata,
)
from qoslint.source.remote import MOUNT_ROOT
from qoslint.source.worktree import WorkTree
from qoslint.targets.checkout import Checkout
from qoslint.targets.render_cache import hash_own_code
from qoslint.targets.renderers import Renderers
from qoslint.targets.shared_renders import SharedRenders

_REPOSITORY_FACTS = ("files", "remotes", "origins", "revisions", "argo_clusters")
_REPOSITORY_FUNCTIONS = (
    "read",
    "list_mount",
    "may_be_unlisted",
    "has_argocd_option",
    "find_plugin_commands",
)
"""With the facts, all fields of `LocalRepository` that can differ between two revisions."""


class FileReleases(NamedTuple):
    """The targets of Fleet bundles and helmfiles. See `HelmfileResolver` for the sets."""

    resolutions: tuple[TargetResolution, ...] = ()
    resolved_files: frozenset[str] = frozenset()
    templated_charts: frozenset[str] = frozenset()


class _SourceObjects(NamedTuple):
    """The objects of the `GITOPS_KINDS` in one text, and what every round needs from them."""

    documents: tuple[Document, ...]
    argocd_documents: tuple[Document, ...]
    """Without ConfigMaps and ordinary Secrets, which Argo CD does not read."""
    clusters: tuple[ArgoCluster, ...]
    data_references: frozenset[tuple[str, str]]


class GitOpsResolver:
    """A resolver for the GitOps objects of a run, against the whole repository."""

    def __init__(
        self,
        tree: WorkTree,
        checkout: Checkout,
        options: RenderOptions,
        renderers: Renderers,
        shared: SharedRenders,
    ) -> None:
        """Store the arguments. The repository is listed on first use."""
        self._tree = tree
        self._checkout = checkout
        self._options = options
        self._renderers = renderers
        self._parsed: dict[Source, _SourceObjects] = {}
        self._resolved: dict[tuple[Source, ...], tuple[TargetResolution, ...]] = {}
        self._resolved_argocd: dict[tuple[Document, ...], tuple[TargetResolution, ...]] = {}
        self._expansions = ExpansionCache(shared.generator_outputs)
        self._answers: dict[tuple[str, tuple[str, ...]], object] = {}
        """What the resolvers learned from the repository, by function and arguments."""

    def adopt_targets(self, base: GitOpsResolver, sources: Sequence[Source]) -> bool:
        """Take over the targets of another revision, if resolving `sources` would give the same."""
        if not base._resolved.get(tuple(sources)):
            return False
        ours, theirs = self.repository, base.repository
        if any(getattr(ours, name) != getattr(theirs, name) for name in _REPOSITORY_FACTS):
            return False
        for (name, arguments), answer in base._answers.items():
            if getattr(ours, name)(*arguments) != answer:
                return False
        self._parsed, self._resolved = base._parsed, base._resolved
        self._resolved_argocd = base._resolved_argocd
        return True

    def resolve_targets(self, sources: Sequence[Source]) -> tuple[TargetResolution, ...]:
        """Return the targets that the Argo CD and Flux objects in `sources` deploy."""
        key = tuple(sources)
        if key not in self._resolved:  # The last round often finds no new GitOps objects.
            self._resolved = {key: tuple(self._iter_targets(sources))}
        return self._resolved[key]

    def _iter_targets(self, sources: Sequence[Source]) -> Iterator[TargetResolution]:
        by_source = [*map(self._get_objects, sources)]
        gitops_documents = [document for item in by_source for document in item.documents]
        if any(get_kind(document.data) not in DATA_KINDS for document in gitops_documents):
            names = {
                normalize_destination(cluster.server): cluster.name
                for cluster in self.list_registered_clusters(sources)
                if cluster.server
            }
            argocd_documents = tuple(
                chain.from_iterable(item.argocd_documents for item in by_source)
            )
            for resolution in chain(
                self._resolve_argocd(argocd_documents),
                resolve_flux_targets(gitops_documents, self._observed_repository),
                resolve_k3s_targets(gitops_documents, self._observed_repository),
            ):
                yield self._add_cluster_version(resolution, names)

    def _resolve_argocd(self, documents: tuple[Document, ...]) -> tuple[TargetResolution, ...]:
        if documents not in self._resolved_argocd:
            targets = resolve_argocd_targets(documents, self._observed_repository, self._expansions)
            self._resolved_argocd = {documents: tuple(targets)}
        return self._resolved_argocd[documents]

    @cached_property
    def _observed_repository(self) -> LocalRepository:
        """The repository, with functions that record their answers."""

        def ask(name: str, *arguments: str) -> object:
            answer = self._answers[name, arguments] = getattr(self.repository, name)(*arguments)
            return answer

        functions: dict[str, Any] = {name: partial(ask, name) for name in _REPOSITORY_FUNCTIONS}
        return self.repository._replace(**functions)

    def resolve_release_files(self, files: Sequence[str], claimed: Container[str]) -> FileReleases:
        """Resolve helmfiles and `fleet.yaml` files, except those `claimed` by a command."""
        if not files:
            return FileReleases()
        program = HelmfileProgram(self._tree.root) if self._options.allow_exec else None
        helmfiles = HelmfileResolver(self.repository, program)
        bundles = dict.fromkeys(file for file in files if posixpath.basename(file) in FLEET_FILES)
        resolutions = chain(
            helmfiles.resolve([file for file in files if file not in bundles], claimed),
            *(resolve_bundle(file, self.repository) for file in bundles if file not in claimed),
        )
        return FileReleases(
            tuple(self._add_cluster_version(item, {}) for item in limit_targets(resolutions)),
            frozenset(helmfiles.resolved_files),
            frozenset(helmfiles.templated_charts),
        )

    def _add_cluster_version(
        self, target: TargetResolution, names: Mapping[str, str]
    ) -> TargetResolution:
        """Give a chart the Kubernetes version of its cluster. `names` maps servers to clusters."""
        if not isinstance(target, RenderTarget) or not isinstance(target.spec, ChartSpec):
            return target
        # A Flux cluster is named after the directory of its entry point.
        local = (target.variant, *reversed(target.file.split("/")))
        remote = (target.destination, names.get(target.destination, ""))
        versions = map(self._options.cluster_versions.get, remote if target.destination else local)
        version = next(filter(None, versions), self._options.kubernetes(target.file))
        return target._replace(
            spec=target.spec._replace(kubernetes=target.spec.kubernetes or version)
        )

    def find_data_references(self, sources: Sequence[Source]) -> frozenset[tuple[str, str]]:
        """Return (kind, name) of the ConfigMaps and Secrets that Flux objects read."""
        references = (self._get_objects(source).data_references for source in sources)
        return frozenset().union(*references)

    def list_registered_clusters(self, sources: Sequence[Source]) -> list[ArgoCluster]:
        """Return the clusters that the Argo CD cluster Secrets in `sources` register."""
        return [cluster for source in sources for cluster in self._get_objects(source).clusters]

    def _get_objects(self, source: Source) -> _SourceObjects:
        if source not in self._parsed:
            self._parsed[source] = _parse_objects(source)
        return self._parsed[source]

    @cached_property
    def is_unrestricted(self) -> bool:
        """Whether Flux or Argo CD builds this repository without Kustomize's load restriction."""
        repository = self.repository
        return repository.has_argocd_option(LOAD_RESTRICTOR_NONE) or any(
            f"{KUSTOMIZATION_GROUP}/v" in (repository.read(file) or "")
            for file in repository.files
            if file.endswith((".yaml", ".yml"))
        )

    @cached_property
    def repository(self) -> LocalRepository:
        """The whole repository, even if only a part is checked."""
        git = read_git_metadata(self._tree.root)
        paths = [item.path for item in self._tree.walk_through_links("")]
        unlisted = tuple(filter(_is_directory, paths))

        def may_be_unlisted(path: str) -> bool:
            # The walk does not follow every link, such as one to a parent directory.
            is_linked = self._tree.resolve(path) not in (path, None)
            return is_linked or is_sparse_checkout(git) or f"{path}/".startswith(unlisted)

        return LocalRepository(
            files=sorted(path for path in paths if not _is_directory(path)),
            may_be_unlisted=may_be_unlisted,
            read=lru_cache(maxsize=1024)(self._checkout.read_text),
            kubernetes="",
            remotes=self._options.remotes,
            list_mount=lambda source_id: self._checkout.list_files(f"{MOUNT_ROOT}/{source_id}"),
            origins=parse_remote_urls(git["config"]),
            revisions=(*self._options.revisions, *list_checked_revisions(git)),
            argo_clusters=self._options.argo_clusters,
            find_plugin_commands=cache(lambda: find_plugin_commands(self.repository)),
            templates=GoTemplateEngine(
                lambda: self._renderers.helm,
                Cache(self._options.cache),
                lambda: f"{hash_own_code()} {self._renderers.helm_fingerprint}",
            ),
            has_argocd_option=cache(lambda option: has_argocd_option(self.repository, option)),
        )


def _parse_objects(source: Source) -> _SourceObjects:
    # Treat an object generated from missing files as absent.
    stubbed = source.rendered.stubbed_documents if source.rendered else frozenset()
    documents, argocd_documents, clusters = [], [], []
    references: set[tuple[str, str]] = set()
    for document in parse_documents(source):
        if not isinstance(document, Document) or document.number in stubbed:
            continue
        kind = get_kind(document.data)
        if kind not in GITOPS_KINDS:
            continue
        documents.append(document)
        if kind not in DATA_KINDS:
            argocd_documents.append(document)
            references.update(iter_data_references(document.data))
        elif cluster := read_cluster_secret(document.data):
            argocd_documents.append(document)
            clusters.append(cluster)
    return _SourceObjects(
        tuple(documents), tuple(argocd_documents), tuple(clusters), frozenset(references)
    )


def has_gitops_object(parsed_file: ParsedFile) -> bool:
    """Return whether a file contains an object of one of the `GITOPS_KINDS`."""
    return has_any_kind(parsed_file, GITOPS_KINDS)


def _is_directory(path: str) -> bool:
    return path.endswith("/")


def drop_overridden_objects(results: Sequence[RenderResult]) -> list[RenderResult]:
    """Remove each object that a later source of the same Application also produces.

    Argo CD keeps the last one (controller/state.go DeduplicateTargetObjects).
    """
    later: defaultdict[object, set[object]] = defaultdict(set)
    kept = list(results)
    for index, result in sorted(enumerate(results), key=lambda item: -item[1].target.source_number):
        target = result.target
        if not target.application:
            continue
        overridden = later[target.application, target.route]
        keys = {
            document: _identify_object(document)
            for file in result.parsed_files
            for document in file.documents
        }
        files = (
            file._replace(
                documents=tuple(item for item in file.documents if keys[item] not in overridden)
            )
            for file in result.parsed_files
        )
        kept[index] = result._replace(parsed_files=tuple(files))
        overridden.update(keys.values())
    return kept


def _identify_object(document: Document) -> object:
    obj = GitOpsObject(document, as_mapping(document.data), ())
    # An object with `generateName` is never a duplicate.
    return (obj.group, obj.title) if obj.name else document
