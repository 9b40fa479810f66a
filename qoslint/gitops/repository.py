"""The local repository, and the mapping of repository and chart URLs to its directories.

A GitOps object names its source by URL, even if the source is the object's own repository. The URL
is looked up in `remotes` of the configuration, then among the Git remotes. Failing that, the paths
are evidence: in a fork whose origin is github.com/me/infra, the URL github.com/acme/infra is taken
for this repository if most paths deployed from that URL exist here.
"""

from __future__ import annotations

import posixpath
import re
from bisect import bisect_left
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from types import MappingProxyType
from typing import NamedTuple, TypeAlias

from qoslint.core.fields import Fields, get_str, is_true, iter_strings
from qoslint.core.results.doubts import Doubts
from qoslint.core.results.findings import Notice, NoticeKind, Remark
from qoslint.core.results.gaps import GapCause
from qoslint.core.serialization import compute_digest, register_types
from qoslint.core.span import FieldPath, get_at_path
from qoslint.gitops.doubts import ASSUMED_REPOSITORY, IGNORED_FILE, UNKNOWN_INPUT
from qoslint.gitops.go_templates import GoTemplateEngine
from qoslint.gitops.objects import GitOpsObject, TargetResolution
from qoslint.remote.references import FETCH_COMMAND, RemoteChart, format_remedy, normalize_repo_url
from qoslint.renderers.records import ArgoCluster, DocumentOrigin
from qoslint.renderers.target import UnresolvedTarget, has_blank_word
from qoslint.source.document import RemoteDependency, parse_valid_documents, try_load_yaml
from qoslint.source.files.paths import iter_parents, join_under_root
from qoslint.source.files.recorder import Recorder
from qoslint.source.files.remote import RemoteSource, is_mounted, split_mount
from qoslint.source.files.urls import redact_url

ReadText: TypeAlias = Callable[[str], str | None]
"""A function from a root-relative path to the file's text, or None if unreadable."""

_REMOTES_ADVICE = "map its URL to a local directory under `remotes`"

MAX_TARGETS = 20_000
_MAX_TOP_ENTRIES = 200
_FLUX_SYNC_FILE = "flux-system/gotk-sync.yaml"
"""The file in which `flux bootstrap` records the repository's own URL."""
_LITERAL_PATH = re.compile(r"[\w./*@+-]+")


class LimitError(Exception):
    """A GitOps object exceeds a resource limit. The message has no final period."""


class ScanBudget:
    """A limit on the work of all GitOps objects together. One unit is about one file name."""

    def __init__(self, limit: int = 20_000_000) -> None:
        """Set the limit. The default takes about half a minute to use up."""
        self._remaining = limit
        self.is_exceeded = False

    def spend(self, count: int) -> None:
        """Deduct `count` units, or raise LimitError if too few remain."""
        if count > self._remaining:
            self.is_exceeded = True
            raise LimitError("the GitOps objects of this repository scan too many files")
        self._remaining -= count


def limit_targets(resolutions: Iterable[TargetResolution]) -> Iterator[TargetResolution]:
    """Yield at most `MAX_TARGETS` targets, then one unresolved target for the rest.

    Of the notices with the same message, only the first is kept.
    """
    count, messages = 0, set()
    for item in resolutions:
        if isinstance(item, Remark):
            if item.message in messages:
                continue
            messages.add(item.message)
        elif count < MAX_TARGETS:
            count += 1
        else:
            message = f"this and all later targets exceed the limit of {MAX_TARGETS:,} targets"
            yield UnresolvedTarget(item.name, item.file, message, line=item.line)
            return
        yield item


class LocalRepository(NamedTuple):
    """The repository being checked. Paths are relative to its root, which is ""."""

    files: Sequence[str]
    """All files, sorted. Rows must use the methods, which record their reads."""
    read: ReadText
    remotes: Mapping[str, str] = MappingProxyType({})
    """The directories of vendored repositories and charts, by URL."""
    origins: tuple[str, ...] = ()
    """The URLs of this repository's Git remotes."""
    is_checked_revision: Callable[[str], bool] = lambda _: False
    """Whether the files represent a branch or tag other than HEAD, main and master."""
    argo_clusters: tuple[ArgoCluster, ...] = ()
    """The Argo CD clusters from the configuration."""
    templates: GoTemplateEngine = GoTemplateEngine()
    has_argocd_option: Callable[[str], bool] = lambda _: False
    """Whether Argo CD runs with one of the options in `argocd.options`."""
    find_plugin_command: Callable[[str], str] = lambda _: ""
    """A function from the name of a config management plugin to its command, or "" if unknown."""
    read_patterns: Callable[[str], str] = lambda _: ""
    """Like `read`, for a `.sourceignore`, which Flux does not decode."""
    list_mount: Callable[[str], Sequence[str]] = lambda _: ()
    """A function from the id of a remote source to its sorted files, which `files` omits."""
    list_symlinks: Callable[[str], Collection[str]] = lambda _: ()
    """A function from a directory to the relative paths of the symlinks under it."""
    is_ignored: Callable[[str], bool] = lambda _: False
    """Whether Git ignores a path."""
    is_untracked: Callable[[str], bool] = lambda _: False
    """Whether a file is ignored and not committed, so that only this clone has it."""
    may_be_unlisted: Callable[[str], bool] = lambda _: False
    """Whether a deployer may see a path that `files` omits, as in a sparse checkout."""
    record: Callable[[str, str], None] = lambda *_: None
    """See `Recorder.record`."""

    def record_listings(self, recorder: Recorder) -> LocalRepository:
        """Return the repository with methods that record what they learn from `files`."""
        recorder.define_question("is-file", lambda path: str(self.is_file(path)))
        recorder.define_question("has-files", lambda path: str(self.is_directory(path)))
        recorder.define_question("files", lambda path: compute_digest(self.list_files(path)))
        return self._replace(record=recorder.record)

    def find_fetched(self, source: RemoteSource | None) -> str | None:
        """Return the path of a remote source, or None if the source is not fetched."""
        return source.path if source and self.list_mount(source.id) else None

    def _get_listing(self, path: str) -> Sequence[str]:
        source_id, _ = split_mount(path)
        return self.list_mount(source_id) if source_id else self.files

    def is_file(self, path: str) -> bool:
        """Return whether the file exists."""
        self.record("is-file", path)
        files = self._get_listing(path)
        index = bisect_left(files, path)
        return index < len(files) and files[index] == path

    def is_directory(self, directory: str) -> bool:
        """Return whether the directory exists and contains a file."""
        self.record("has-files", directory)
        files = self._get_listing(directory)
        if not directory:
            return bool(files)
        index = bisect_left(files, f"{directory}/")
        return index < len(files) and files[index].startswith(f"{directory}/")

    def exists(self, path: str) -> bool:
        """Return whether the path is a file, a directory or the root."""
        return not path or self.is_file(path) or self.is_directory(path)

    def has_url(self, url: str) -> bool:
        """Return whether `url` is known to be this repository, and not only assumed to be."""
        mapped = {normalize_repo_url(key): value for key, value in self.remotes.items()}
        roots = dict.fromkeys(map(normalize_repo_url, self.origins), ".") | mapped
        return roots.get(normalize_repo_url(url)) in ("", ".")

    def find_path_doubts(self, path: str) -> Doubts:
        """Return why a path that cannot be read may exist for the deployer."""
        submodules = _LITERAL_PATH.findall(self.read(".gitmodules") or "")
        is_literal = _LITERAL_PATH.fullmatch(path) is not None
        if not is_literal or is_mounted(path):
            return (UNKNOWN_INPUT,)
        if self.is_directory(path) or self.may_be_unlisted(path):
            return (UNKNOWN_INPUT,)
        # A symlink that was not followed is listed as a file.
        if any(part in submodules or self.is_file(part) for part in (path, *iter_parents(path))):
            return (UNKNOWN_INPUT,)
        return (IGNORED_FILE,) if self.is_ignored(path) else ()

    def find_url_doubts(self, url: str) -> Doubts:
        """Return a doubt unless a URL is known to be this repository."""
        return () if self.has_url(url) else (ASSUMED_REPOSITORY,)

    def list_files(self, directory: str) -> Sequence[str]:
        """Return the sorted paths of the files under a directory, recursively."""
        self.record("files", directory)
        if not directory:
            return self.files
        files = self._get_listing(directory)
        start = bisect_left(files, f"{directory}/")
        # "0" is the character after "/".
        return files[start : bisect_left(files, f"{directory}0")]

    def list_top_directories(self) -> list[str]:
        """Return the directories in the root, or nothing if there are too many to search."""
        self.record("files", "")
        names: list[str] = []
        index = 0
        for _entry in range(_MAX_TOP_ENTRIES):
            if index == len(self.files):
                return names
            name, slash, _ = self.files[index].partition("/")
            if slash:
                names.append(name)
                index = bisect_left(self.files, f"{name}0")  # Skip the directory's files.
            else:
                index += 1
        return []

    def list_components(self, options: Fields, directory: str) -> list[str]:
        """Return the Kustomize `components` in `options`, applying `ignoreMissingComponents`."""
        components = list(iter_strings(options.get("components")))
        if not is_true(options, "ignoreMissingComponents"):
            return components
        existing = []
        for component in components:
            path = join_under_root(directory, component)
            if path is not None and self.is_directory(path):
                existing.append(component)
        return existing

    def list_file_names(self, directory: str) -> list[str]:
        """Return the sorted names of the files directly in a directory."""
        start = len(directory) + 1 if directory else 0
        return [path[start:] for path in self.list_files(directory) if "/" not in path[start:]]


def find_patch_origins(
    owner: GitOpsObject, path: FieldPath, repository: LocalRepository
) -> dict[str, DocumentOrigin]:
    """Return the `Overlay.addition_origins` for the `patches` below `path`, if written verbatim."""
    path = (*path, "patches")
    if patches := get_at_path(owner.data, path):
        file, line = owner.locate(*path)
        for document in reversed(parse_valid_documents(file, repository.read(file) or "")):
            if document.line <= line and get_at_path(document.data, path) == patches:
                return {"patches": DocumentOrigin(file, document.number, path)}
    return {}


class ReferencedPath(NamedTuple):
    """A path in a source repository that a GitOps object refers to."""

    source: str
    """A URL or, if unknown, a title such as `GitRepository flux-system/flux-system`."""
    path: str


register_types(ReferencedPath)


def redact_paths(paths: Iterable[ReferencedPath]) -> list[ReferencedPath]:
    """Return the distinct paths without credentials, as the stored plan needs them.

    A path such as `envs//web` is left out: its absence does not help to identify the repository.
    """
    complete = (item for item in dict.fromkeys(paths) if not has_blank_word(item.path))
    return [ReferencedPath(redact_url(url), path) for url, path in complete]


class SourceRoots(NamedTuple):
    """The local directories of source repositories."""

    roots: Mapping[str, str]
    """Directories by normalized URL."""
    notices: tuple[Notice, ...] = ()
    """Notices about assumptions."""
    find_fetched: Callable[[RemoteSource | None], str | None] = lambda _: None
    lookalikes: tuple[str, ...] = ()
    """The normalized URLs that are not assumed to be here, although their paths exist here."""

    def build_dependency(self, url: str, source: RemoteSource | None) -> RemoteDependency:
        """Describe a repository that has no local root."""
        key, remedy = normalize_repo_url(url), ""
        if key in self.lookalikes:
            remedy = f'configure `remotes: {{"{redact_url(url)}": .}}` if that is this repository'
        return RemoteDependency(key, source=source, local_remedy=remedy)

    def format_remedy(self, url: str, source: RemoteSource | None) -> str:
        """Explain how to supply a repository. A fetched copy of this one would hide all changes."""
        local_remedy = self.build_dependency(url, source).local_remedy
        return local_remedy or format_remedy(source, _REMOTES_ADVICE)

    def find_root(self, url: str, source: RemoteSource | None = None) -> str | None:
        """Return the local root of a repository: "" for this repository, None without a copy.

        A local copy takes precedence over the fetched `source`.
        """
        key = normalize_repo_url(url)
        if key in self.roots:
            return self.roots[key]
        # A URL prefix, such as a registry or a group, may be mapped as a whole.
        parent, relative_path = key, ""
        while "/" in parent:
            parent, _, name = parent.rpartition("/")
            relative_path = f"{name}/{relative_path}"
            if self.roots.get(parent):
                return join_under_root(self.roots[parent], relative_path)
        return self.find_fetched(source)


class _ReferencedSource(NamedTuple):
    """The first spelling of a source's URL, and all paths that are deployed from the source."""

    url: str
    paths: set[str]


def resolve_source_roots(
    repository: LocalRepository, references: Iterable[ReferencedPath]
) -> SourceRoots:
    """Map source URLs to local directories, using the config and the Git remotes.

    A source whose URL is not in Git, such as Flux's bootstrap source, is assumed to be this
    repository if most of its referenced paths exist here. The same applies to the only other URL
    that qualifies. If there are Git remotes, as in a fork or after a move to another owner, that
    URL must share its name with one. So must a mirror on another host.
    """
    known = _index_known_roots(repository)
    sources = _group_references(references)
    unknown = {key: source for key, source in sources.items() if key not in known}

    assumed = _assume_roots(unknown, repository)
    notices = [_report_assumed_root(unknown[key].url, root) for key, root in assumed.items()]
    # A renamed repository, or a copy of a template, still refers to the old URL.
    lookalikes = []
    for key, source in unknown.items():
        if key not in assumed and _guess_root(source.url, source.paths, repository) == "":
            lookalikes.append(key)
            notices.append(_suggest_remote(redact_url(source.url)))
    return SourceRoots(known | assumed, tuple(notices), repository.find_fetched, tuple(lookalikes))


def _index_known_roots(repository: LocalRepository) -> dict[str, str]:
    roots = {}
    for url, path in repository.remotes.items():
        directory = join_under_root(path)
        if directory is not None:
            roots[normalize_repo_url(url)] = directory
    for url in repository.origins:
        roots.setdefault(normalize_repo_url(url), "")
    return roots


def _group_references(references: Iterable[ReferencedPath]) -> dict[str, _ReferencedSource]:
    sources: dict[str, _ReferencedSource] = {}
    for url, path in references:
        source = sources.setdefault(normalize_repo_url(url), _ReferencedSource(url, set()))
        source.paths.add(join_under_root(path) or "")
    return sources


def _assume_roots(
    sources: Mapping[str, _ReferencedSource], repository: LocalRepository
) -> dict[str, str]:
    """Return the directory of each source that is taken to be here, by normalized URL."""
    # The directory that a local clone was made from says nothing about the repository's name.
    origins = [
        normalize_repo_url(url)
        for url in repository.origins
        if not url.startswith(("/", ".", "file://"))
    ]
    names = set(map(_get_repo_name, origins))
    hosts = tuple(f"{origin.partition('/')[0]}/" for origin in origins)

    plausible, assumed = {}, {}
    for key, source in sources.items():
        is_unknown = _is_url_unknown(key)
        if origins and not is_unknown and _get_repo_name(key) not in names:
            continue
        root = _guess_root(source.url, source.paths, repository)
        if root is None:
            continue
        plausible[key] = root
        is_mirror = bool(hosts) and not key.startswith(hosts)
        if is_unknown or is_mirror:
            assumed[key] = root

    has_one_other = len(plausible) == len(assumed) + 1
    return plausible if has_one_other else assumed


def _report_assumed_root(url: str, root: str) -> Notice:
    url = redact_url(url)
    place = f"{root}/ in this repository" if root else "this repository"
    return Notice(
        f"'{url}' is assumed to be {place} because its paths exist here. "
        f'To confirm, configure `remotes: {{"{url}": {root or "."}}}`.',
        kind=NoticeKind.ASSUMPTION,
        assumed_remote=(url, root or "."),
    )


def _suggest_remote(url: str) -> Notice:
    return Notice(
        f"'{url}' is not a Git remote, but its paths exist here. If it is this "
        f'repository, add `remotes: {{"{url}": .}}` to the configuration.',
        kind=NoticeKind.HINT,
    )


def _guess_root(source: str, paths: set[str], repository: LocalRepository) -> str | None:
    """Return the only directory that has the paths. An artifact is often a top-level directory."""
    # The root exists in every repository.
    paths = {path for path in paths if path and "${" not in path}
    is_bootstrap = _is_bootstrap_source(source, paths, repository)

    def has_paths(root: str) -> bool:
        count = sum(repository.exists(posixpath.join(root, path)) for path in paths)
        if is_bootstrap and not root:
            return count > 0
        return count > len(paths) / 2

    if has_paths(""):
        return ""
    if not source.startswith(("oci://", "OCIRepository ", "Bucket ")):
        return None
    found = [*filter(has_paths, repository.list_top_directories())]
    return found[0] if len(found) == 1 else None


def _is_bootstrap_source(source: str, paths: Iterable[str], repository: LocalRepository) -> bool:
    """Return whether `flux bootstrap` created the source, judging by its name or its sync file."""
    if _is_url_unknown(source) and source.endswith("flux-system"):
        return True
    for path in paths:
        file = f"{path}/{_FLUX_SYNC_FILE}"
        if repository.is_file(file) and source in (repository.read(file) or "").split():
            return True
    return False


def _is_url_unknown(source: str) -> bool:
    """Return whether a source is the title of a missing object, or contains a placeholder."""
    return " " in source or "${" in source


def report_revision_mismatch(
    owner: GitOpsObject, path: FieldPath, revision: str, repository: LocalRepository
) -> Iterator[UnresolvedTarget]:
    """Yield an unresolved target if the checked files do not represent `revision`.

    `path` is the field of `owner` that sets the revision.
    """
    name = revision.removeprefix("refs/heads/").removeprefix("refs/tags/")
    is_checked = name in ("", "HEAD", "main", "master") or "${" in name
    if not is_checked and not repository.is_checked_revision(name):
        message = f"deploys revision '{revision}', but the working tree was checked instead"
        unresolved = owner.build_unresolved(message, *path)
        yield replace(unresolved, failure_kind=GapCause.OTHER_REVISION, revision=name)


def _get_repo_name(key: str) -> str:
    return key.rpartition("/")[2]


def find_vendored_chart(
    chart: RemoteChart, repository: LocalRepository, sources: SourceRoots
) -> str | None:
    """Return the directory that `remotes` maps the chart to, or else its fetched copy, or None.

    A local chart with the same name and version is not used: the controller never reads that chart.
    """
    mapped = sources.find_root(chart.url)
    candidates = [sources.find_root(f"{chart.url.rstrip('/')}/{chart.name}")]
    if mapped is not None:
        candidates += [join_under_root(mapped, chart.name), mapped]
    for path in candidates:
        if path is not None and _read_chart_name(path, repository):
            return path
    root = repository.find_fetched(chart.source)
    # In an OCI artifact that Helm did not push, the chart is in a subdirectory.
    files = repository.list_files(root) if root else ()
    directories = (file.rpartition("/")[0] for file in files if file.endswith("/Chart.yaml"))
    return min(directories, key=len, default=None)


def name_remote_chart(url: str, path: str) -> str:
    """Return the name of a chart from its name or path in a source, or else from the URL.

    A chart in Git is taken to be named like its directory.
    """
    location = join_under_root(path) or redact_url(url)
    return location.rstrip("/").removesuffix(".git").rpartition("/")[2]


def format_vendoring_advice(
    chart: RemoteChart, repository: LocalRepository, fetch_command: str = FETCH_COMMAND
) -> str:
    """Explain how to make a remote chart available for rendering."""
    url = redact_url(chart.url)
    advice = f"map {url or chart.name} to a local directory under `remotes`"
    if url and repository.is_file(f"charts/{chart.name}/Chart.yaml"):
        advice = f'set `remotes: {{"{url}": charts}}` if charts/{chart.name} is its source'
    return format_remedy(chart.source, advice, fetch_command)


def _read_chart_name(path: str, repository: LocalRepository) -> str:
    return get_str(try_load_yaml(repository.read(posixpath.join(path, "Chart.yaml")) or ""), "name")
