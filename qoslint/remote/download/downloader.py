"""Parallel downloads into the cache."""

from __future__ import annotations

import logging
import re
import threading
from collections.abc import Mapping, Sequence
from contextlib import closing
from functools import lru_cache, partial
from http import HTTPStatus
from pathlib import Path

from qoslint.core.fields import get_str
from qoslint.remote.causes import GENERAL_REMEDIES, FetchCause
from qoslint.remote.download.charts import resolve_chart, resolve_file
from qoslint.remote.download.credentials import list_helm_registries, load_helm_repositories
from qoslint.remote.download.errors import FetchError
from qoslint.remote.download.git import resolve_revision
from qoslint.remote.download.http import GuardedAdapter, require_success
from qoslint.remote.download.job import EXACT_VERSION, Job
from qoslint.remote.download.oci import resolve_artifact
from qoslint.remote.download.policy import UrlPolicy, parse_origin
from qoslint.remote.download.transfers import (
    MAX_PARALLEL_DOWNLOADS,
    Supervisor,
    Transfer,
    get_progress,
)
from qoslint.remote.lock import LOCK_FILE, ResolvedSource
from qoslint.remote.options import FetchOptions
from qoslint.remote.references import parse_repository_alias
from qoslint.remote.semver import is_version_in_range
from qoslint.remote.store import FetchFailure, SourceStore, StoredIndex, StoredSource
from qoslint.remote.waiting import WaitingBudget
from qoslint.source.files.git_metadata import parse_remote_urls, read_git_file
from qoslint.source.files.remote import RemoteSource
from qoslint.source.files.urls import strip_credentials

_LOGGER = logging.getLogger(__name__)

_RESOLVERS = {
    "chart": resolve_chart,
    "oci": resolve_artifact,
    "git": resolve_revision,
    "file": resolve_file,
}
_IMMUTABLE_REF = re.compile(r"\d\.\d+\.\d|[0-9a-f]{40}|^[0-9a-f]{7,}$")
_NO_HTTPS = (FetchCause.UNREACHABLE, FetchCause.TIMEOUT, FetchCause.TLS_FAILED)
"""How a request fails if the server offers only plain HTTP."""
_PLAIN_HTTP_ADVICE = (
    f"to use plain HTTP instead of HTTPS, {GENERAL_REMEDIES[FetchCause.REFUSED_ADDRESS]}"
)
_ALIAS_ADVICE = "run `helm repo add`, or write the URL in Chart.yaml"
_UPDATE_ADVICE = GENERAL_REMEDIES[FetchCause.LOCK_MISMATCH]


def download_sources(
    sources: Sequence[RemoteSource],
    lock: Mapping[str, ResolvedSource],
    store: SourceStore,
    options: FetchOptions,
    root: Path,
    budget: WaitingBudget,
) -> Mapping[RemoteSource, StoredSource | FetchFailure]:
    """Download sources into `store`, at their locked versions. A failure affects only its source.

    No program is run from `root`, the checked repository.
    """
    repositories = load_helm_repositories(root)
    aliases = {get_str(item, "name"): get_str(item, "url") for item in repositories}
    remote = next(iter(parse_remote_urls(read_git_file(root, "config"), "origin")), "")
    policy = UrlPolicy(options, [*aliases.values(), *list_helm_registries(root)], remote)
    with closing(GuardedAdapter(policy, repositories)) as adapter:
        downloader = _Downloader(policy, adapter, store, root, aliases)
        transfers = [
            Transfer(item.host, item.url, partial(downloader.try_download, item, lock.get(item.id)))
            for item in sources
        ]
        results = Supervisor[StoredSource](options, budget).run(
            transfers, "fetching remote sources"
        )
    return dict(zip(sources, results, strict=True))


class _Downloader:
    def __init__(
        self,
        policy: UrlPolicy,
        adapter: GuardedAdapter,
        store: SourceStore,
        root: Path,
        aliases: Mapping[str, str],
    ) -> None:
        self._policy = policy
        self._adapter = adapter
        self._store = store
        self._root = root
        self._aliases = aliases
        self._locks: dict[str, threading.Lock] = {}
        # Indexes are large. Sources are sorted by URL, so only the latest are needed again.
        self._read_cached = lru_cache(2 * MAX_PARALLEL_DOWNLOADS)(self._try_read)

    def try_download(
        self, source: RemoteSource, locked: ResolvedSource | None
    ) -> StoredSource | FetchFailure:
        url = source.url
        if alias := parse_repository_alias(url):
            if alias not in self._aliases:
                problem = f"Helm has no repository named {alias!r}"
                return FetchFailure(FetchCause.NOT_FOUND, url, problem, _ALIAS_ADVICE)
            url = strip_credentials(self._aliases[alias]).rstrip("/")
        url = self._policy.apply_mirror(url)
        secure_url = self._policy.prefer_https(url)
        result = self._try_url(source, secure_url, locked)
        if secure_url != url and isinstance(result, FetchFailure) and result.cause in _NO_HTTPS:
            return result._replace(advice=_PLAIN_HTTP_ADVICE)
        return result

    def _try_url(
        self, source: RemoteSource, url: str, locked: ResolvedSource | None
    ) -> StoredSource | FetchFailure:
        origin = parse_origin(url)
        host = origin.host if origin else source.host
        try:
            with self._store.create_scratch() as scratch:
                get_progress().scratch = scratch
                return self._download(source, url, locked, scratch)
        except FetchError as error:
            return error.failure._replace(host=error.failure.host or host)
        except (OSError, ValueError, RecursionError) as error:
            # The full message can contain a URL or header with credentials.
            if reason := getattr(error, "strerror", None):
                return FetchFailure(FetchCause.ENVIRONMENT, host, reason)
            problem = f"invalid URL or response ({type(error).__name__})"
            return FetchFailure(FetchCause.INVALID, host, problem)

    def _download(
        self, source: RemoteSource, url: str, locked: ResolvedSource | None, scratch: Path
    ) -> StoredSource:
        _LOGGER.debug("fetching %s %s %s", source.kind, source.title, source.ref or source.range)
        request = _apply_lock(source, locked) if locked else source
        request = request._replace(url=url)
        with get_progress().waiting():
            self._policy.check(request.url)
        session = self._adapter.create_session()
        job = Job(request, self._policy, session, self._read_shared, self._root, scratch)
        version, digest, write, has_stale_digest = _RESOLVERS[source.kind](job)
        if locked and digest != locked.digest:
            raise FetchError(
                f"digest {digest[:19]} does not match {LOCK_FILE}",
                FetchCause.LOCK_MISMATCH,
                advice=_UPDATE_ADVICE,
            )
        key = f"{source.kind} {digest} {source.name}"
        with self._locks.setdefault(f"{source.url} {key}", threading.Lock()):
            directory = self._store.add_tree(key, write)
        requested = source.ref or source.range
        resolved = locked or ResolvedSource(source.title, requested, version, digest, source.id)
        stored = StoredSource(resolved, directory, _is_pinned(source), has_stale_digest)
        self._store.record(stored, is_latest=locked is None)
        return stored

    def _read_shared(self, url: str) -> bytes:
        with self._locks.setdefault(url, threading.Lock()):
            result = self._read_cached(url)
        if isinstance(result, FetchError):
            raise result
        return result

    def _try_read(self, url: str) -> bytes | FetchError:
        try:
            return self._read_index(url)
        except FetchError as error:
            return error

    def _read_index(self, url: str) -> bytes:
        """Download an index, unless the server confirms that the cached one is current."""
        stored = self._store.find_index(url)
        headers = {"If-None-Match": stored.etag} if stored else {}
        response = self._adapter.create_session().get(url, headers=headers)
        if stored and response.status_code == HTTPStatus.NOT_MODIFIED:
            return stored.content
        content = require_success(response).content
        if etag := response.headers.get("ETag"):
            self._store.record_index(url, StoredIndex(etag, content))
        return content


def _is_pinned(source: RemoteSource) -> bool:
    if parse_repository_alias(source.url):
        return False  # The user can point the name at another repository.
    if source.range:
        return EXACT_VERSION.fullmatch(source.range.lstrip("= ")) is not None
    name = source.url.split("/", 3)[-1] if source.kind == "file" else source.ref
    return "refs/heads/" not in name and _IMMUTABLE_REF.search(name) is not None


def _apply_lock(source: RemoteSource, locked: ResolvedSource) -> RemoteSource:
    """Narrow a reference to its locked version. An edited lock cannot select any other."""
    is_branch = source.kind == "git" and locked.version == source.range  # such as `1.x`
    if source.range and not is_branch:
        if locked.version != source.range and not is_version_in_range(locked.version, source.range):
            raise FetchError(
                f"{LOCK_FILE} has version {locked.version!r}",
                FetchCause.LOCK_MISMATCH,
                advice=_UPDATE_ADVICE,
            )
        return source._replace(range=locked.version)
    return source if _is_pinned(source) else source._replace(ref=locked.digest)
