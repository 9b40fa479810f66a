"""Discovery with remote sources: render, fetch what is missing, and repeat if any arrived.

One pass is not enough, because a fetched source can name more sources:

    round 1   an Application needs a remote Git repository
    round 2   the chart in that repository needs a dependency
    round 3   nothing is missing

Only loaded targets name their sources. A run that may fetch therefore loads every target that may
lack a source, because any source can hold context. The Git hook instead fetches only for the
change, uses any copy that the cache has, and leaves an unreachable host alone for an hour. The
hook's time limit is in `remote.waiting`.
"""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Literal, TypeAlias

from qoslint.core.errors import UsageError
from qoslint.core.results.findings import Notice
from qoslint.core.results.gaps import GapCause
from qoslint.core.span import FileLine
from qoslint.core.system.scratch import remove_abandoned_directories
from qoslint.core.text import join_truncated
from qoslint.discovery.result import Discovery
from qoslint.project.cache import prune_cache, read_size_limit
from qoslint.remote.causes import FetchCause
from qoslint.remote.lock import LOCK_FILE, ResolvedSource, format_lock, read_lock
from qoslint.remote.packages import RendererPackage
from qoslint.remote.store import FetchFailure, Mounts, SourceStore, StoredSource
from qoslint.remote.waiting import WaitingBudget
from qoslint.renderers.options import RenderOptions
from qoslint.reports.fetch.document import FetchDocument, RendererRow, SourceRow, SourceStatus
from qoslint.source.files.remote import RemoteSource, strip_port
from qoslint.source.files.worktree import WorkTree

MAX_SOURCES = 2000
_MAX_ROUNDS = 10
_OUTAGE_SECONDS = 3600
_RENDERER_HOST = "conda-forge"
FetchMode: TypeAlias = Literal["missing", "all", "update"]
"""`missing` starts with the pinned sources in the cache. `all` starts with none, which takes more
rounds but finds every reference. `update` also ignores the cache and the lock file."""


@dataclass(frozen=True, slots=True)
class FetchResult:
    """The `fetch` document, and the text of the matching lock file."""

    document: FetchDocument
    lock: str
    notices: tuple[Notice, ...]


class Fetcher:
    """The state of fetching for one revision."""

    def __init__(
        self,
        tree: WorkTree,
        paths: Sequence[str],
        rendering: RenderOptions,
        mode: FetchMode,
        budget: WaitingBudget,
    ) -> None:
        """Read the lock file. Raise QoslintError for an unusable lock or cache directory."""
        options = rendering.fetch
        self._is_active = options.enabled or options.locked
        if options.directory is None and self._is_active:
            raise UsageError("fetching needs a cache outside the project; set --cache-dir")
        self._root = rendering.work_tree or tree.root
        """The checkout, even if `tree` is a copy of a revision. Nothing in it is trusted."""
        self._options, self._budget = options, budget
        self._mode = "all" if options.locked and mode == "missing" else mode
        self._is_partial = "." not in paths and "" not in paths
        self._references: dict[RemoteSource, FileLine] = {}
        self._stored: dict[str, StoredSource] = {}
        self._statuses: dict[str, SourceStatus] = {}
        self._errors: dict[str, FetchFailure] = {}
        self._rounds = 0
        self._unrendered: list[GapCause] = []
        self._installations: dict[RendererPackage, str] = {}
        """The error message, or "", of each attempt to install a renderer."""
        self._notices: list[Notice] = []
        self._stale_digests: set[ResolvedSource] = set()
        self.mounts = Mounts()
        if options.directory is not None:
            self._open_store(tree, options.directory)

    def _open_store(self, tree: WorkTree, directory: Path) -> None:
        options, is_update = self._options, self._mode == "update"
        self._store = SourceStore(directory, options.mirrors)
        lock = read_lock(tree, skip_invalid=is_update or options.skip_invalid_lock)
        if lock is None and options.locked:
            raise UsageError(f"{LOCK_FILE} does not exist; run `{options.lock_command}`")
        self._previous = lock or {}
        """All entries of the lock file, by source id."""
        trusted = () if is_update else options.trusted_lock
        self._lock = {
            key: item for key, item in self._previous.items() if trusted is None or item in trusted
        }
        """The entries that decide which version is used."""
        if not self._is_active:
            self.mounts = Mounts(cache(lambda key: self._store.find(key, self._previous.get(key))))
            return
        self._cache, self._size_limit = directory.parent, read_size_limit()
        remove_abandoned_directories(*filter(None, (directory, options.renderer_directory)))
        self.mounts = Mounts(
            self._find_mount, self._errors, self._install if options.enabled else None
        )

    @property
    def notices(self) -> list[Notice]:
        """What the user should know about the sources that are in use."""
        notices = list(self._notices)
        for url, version in sorted({(item.url, item.version) for item in self._stale_digests}):
            problem = f"The index has another digest for {url} {version}"
            notices.append(Notice(f"{problem}. Using the chart anyway, as Helm does."))
        return notices

    @property
    def install_errors(self) -> list[str]:
        """The distinct reasons why a renderer could not be installed."""
        return [error for error in dict.fromkeys(self._installations.values()) if error]

    def fetch_missing(self, discovery: Discovery) -> bool:
        """Fetch the sources that were not tried yet, if allowed.

        Return whether any source arrived, so that discovery must be repeated. Failures are recorded
        in `mounts.errors`.

        Raises:
            UsageError: `locked` is set and the lock file lacks a source.
        """
        missing = discovery.plan.missing_sources
        new = sorted(missing.keys() - self._references.keys()) if self._is_active else []
        if not new:
            return False
        self._rounds += 1
        self._require_locked([item.title for item in new if item.id not in self._previous], "lacks")
        limit = max(MAX_SOURCES - len(self._references), 0) if self._rounds <= _MAX_ROUNDS else 0
        self._references |= {source: missing[source] for source in new}
        for source in new[limit:]:
            self._errors[source.id] = FetchFailure(
                FetchCause.TOO_LARGE,
                strip_port(source.host),
                f"the limit of {MAX_SOURCES} sources or {_MAX_ROUNDS} levels is exceeded",
            )
        self._fetch(new[:limit])
        return any(source.id in self._stored for source in new)

    def finish(self, discovery: Discovery) -> None:
        """Prune the cache. Raise UsageError if `locked` is set and the lock has unused entries."""
        if not self._is_active:
            return
        self._unrendered = [target.reason for target in discovery.plan.targets if target.reason]
        if self._is_complete:
            unused = [item.url for item in self._previous.values() if item.id not in self._stored]
            self._require_locked(unused, "has unused entries for")
        if self._installations or "fetched" in self._statuses.values():
            with suppress(OSError):
                prune_cache(self._cache, self._size_limit, keep_recent=True)

    def build_result(self) -> FetchResult:
        """Describe the sources. The lock drops only the entries that are certainly unused."""
        entries = {} if self._is_complete else dict(self._previous)
        for key, stored in self._stored.items():
            entries[key] = stored.resolved
        rows = sorted(self._iter_rows(), key=lambda row: (row["url"], row["requested"]))
        renderers = [
            RendererRow(program=package.program, version=package.version, error=error or None)
            for package, error in self._installations.items()
        ]
        document = FetchDocument(schemaVersion=1, sources=rows, renderers=renderers)
        notices = self.notices
        if count := len(self._unrendered) - self._unrendered.count(GapCause.FETCH_FAILED):
            targets = "1 chart or directory" if count == 1 else f"{count} charts or directories"
            notices.append(Notice(f"{targets} still cannot be rendered; see `qoslint check`."))
        return FetchResult(document, format_lock(entries.values()), tuple(notices))

    @property
    def _is_complete(self) -> bool:
        """Whether every reference was seen. A source or target that failed can hide references."""
        return (
            not self._is_partial
            and len(self._stored) == len(self._references)
            and not any(self._installations.values())
            and {GapCause.RENDER_FAILED, GapCause.NO_RENDERER}.isdisjoint(self._unrendered)
        )

    def _require_locked(self, urls: Sequence[str], problem: str) -> None:
        if urls and self._options.locked:
            raise UsageError(
                f"{LOCK_FILE} is stale: it {problem} {join_truncated(urls)}; "
                f"run `{self._options.lock_command}`"
            )

    def _install(self, package: RendererPackage) -> str:
        if package not in self._installations:
            from qoslint.remote.download.conda import install_renderer

            problem = self._recall_outage(_RENDERER_HOST)
            if not problem:
                problem = install_renderer(package, self._options, self._budget)
                self._record_outage(_RENDERER_HOST, problem)
            self._installations[package] = problem
        return self._installations[package]

    def _find_mount(self, source_id: str) -> StoredSource | None:
        stored = self._stored.get(source_id)
        if stored is None and self._mode == "missing":
            stored = self._find_current(source_id)
        if stored and stored.has_stale_digest:
            self._stale_digests.add(stored.resolved)
        return stored

    def _find_cached(self, source_id: str) -> StoredSource | None:
        if self._mode == "update":
            return None
        return self._store.find(source_id, self._lock.get(source_id))

    def _find_current(self, source_id: str) -> StoredSource | None:
        """Return a cached source that needs no request: locked, pinned, or any in the hook."""
        stored = self._find_cached(source_id)
        if stored and (source_id in self._lock or stored.is_pinned or self._options.is_hook):
            return stored
        return None

    def _fetch(self, sources: Sequence[RemoteSource]) -> None:
        for source in sources:
            if stored := self._find_current(source.id):
                self._stored[source.id], self._statuses[source.id] = stored, "cached"
        pending = [source for source in sources if source.id not in self._stored]
        for source in pending:
            if problem := self._recall_outage(source.host) or self._recall_outage(source.title):
                self._errors[source.id] = FetchFailure(
                    FetchCause.UNREACHABLE, strip_port(source.host), problem
                )
        pending = [source for source in pending if source.id not in self._errors]
        if not pending or not self._options.enabled:
            return
        # Offline runs never load the network libraries.
        from qoslint.remote.download.downloader import download_sources

        results = download_sources(
            pending, self._lock, self._store, self._options, self._root, self._budget
        )
        self._record_outages(results)
        for source, result in results.items():
            if isinstance(result, StoredSource):
                self._stored[source.id], self._statuses[source.id] = result, "fetched"
            elif result.is_unreachable and (stored := self._find_cached(source.id)):
                self._stored[source.id], self._statuses[source.id] = stored, "cached"
                message = f"Using a cached copy of {source.title}: {result.message}."
                self._notices.append(Notice(message, *self._references[source]))
            else:
                self._errors[source.id] = result

    def _record_outages(self, results: Mapping[RemoteSource, StoredSource | FetchFailure]) -> None:
        """Remember the hosts that answered for no source, and the failed URLs of other hosts."""
        answering, problems = set(), {}
        for source, result in results.items():
            if isinstance(result, FetchFailure) and result.is_unreachable:
                problems[source.title] = result.problem
            else:
                answering.add(source.host)
        for source in results:
            problem, is_answering = problems.get(source.title, ""), source.host in answering
            self._record_outage(source.host, "" if is_answering else problem)
            self._record_outage(source.title, problem if is_answering else "")

    def _recall_outage(self, host: str) -> str:
        """In the Git hook, return a message if a host or URL was unreachable a short while ago."""
        if not self._options.is_hook:
            return ""
        since, problem = self._store.find_outage(self._identify_host(host))
        if not (problem and 0 <= time.time() - since < _OUTAGE_SECONDS):
            return ""
        return f"{problem} (less than an hour ago; `qoslint fetch` tries again)"

    def _record_outage(self, host: str, problem: str) -> None:
        self._store.record_outage(self._identify_host(host), problem)

    def _identify_host(self, host: str) -> str:
        return f"{host} {sorted(self._options.option_mirrors.items())}"

    def _iter_rows(self) -> Iterator[SourceRow]:
        for source, (file, line) in self._references.items():
            stored = self._stored.get(source.id)
            failure = self._errors.get(source.id)
            yield SourceRow(
                kind=source.kind,
                url=source.title,
                requested=source.ref or source.range,
                version=stored.resolved.version if stored else None,
                digest=stored.resolved.digest if stored else None,
                status=self._statuses.get(source.id, "failed"),
                error=failure.message if failure else None,
                file=file,
                line=line,
            )
