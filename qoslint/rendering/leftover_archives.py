"""The chart archives that `helm dependency build` leaves behind, and that Git ignores.

Helm would render `shop/charts/worker-1.0.0.tgz` even after an edit to `worker/`, from which it was
built. A deployer starts from a clean clone and builds the dependency again. So such an archive only
stands in for a dependency that is otherwise unavailable, and is hidden from all renders if not.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Iterable, Iterator

from qoslint.core.span import FileLine
from qoslint.remote.references import is_fetchable
from qoslint.remote.semver import is_version_in_range
from qoslint.renderers.helm.charts import ChartDependency, iter_declared_dependencies
from qoslint.renderers.kustomize.inputs import TextReader
from qoslint.source.files.remote import RemoteSource, is_mounted

_ARCHIVE = re.compile(r"(?:(?P<chart>.*)/)?charts/(?P<stem>[^/]+)\.tgz")


class LeftoverArchives:
    """The ignored archives of one revision."""

    def __init__(self, read: TextReader, is_ignored: Callable[[str], bool]) -> None:
        """`is_ignored` tells whether a file is untracked and ignored. It may start Git."""
        self._read, self._is_ignored = read, is_ignored

    def is_hidden(self, file: str) -> bool:
        """Return whether a file is a leftover archive that no dependency needs."""
        archive = self._match_leftover(file)
        return archive is not None and not any(self._iter_replaced_dependencies(archive))

    def find_replaced_sources(self, files: Iterable[str]) -> dict[RemoteSource, FileLine]:
        """Return the sources that a clean clone would fetch instead of the leftovers in `files`."""
        sources = {}
        for archive in filter(None, map(self._match_leftover, files)):
            for file, dependency in self._iter_replaced_dependencies(archive):
                if dependency.source and is_fetchable(dependency.source):
                    sources[dependency.source] = FileLine(file, 1)
        return sources

    def _match_leftover(self, file: str) -> re.Match[str] | None:
        archive = _ARCHIVE.fullmatch(file) if file.endswith(".tgz") else None
        if archive is None or is_mounted(file) or not self._is_ignored(file):
            return None
        # A chart that was downloaded as a whole comes with its archives.
        metadata = posixpath.join(archive["chart"] or "", "Chart.yaml")
        return None if self._is_ignored(metadata) else archive

    def _iter_replaced_dependencies(
        self, archive: re.Match[str]
    ) -> Iterator[tuple[str, ChartDependency]]:
        """Yield the unavailable dependencies that the archive satisfies, each after its file."""
        chart = archive["chart"] or ""
        for file, _, dependency in iter_declared_dependencies(chart, self._read):
            version = archive["stem"].removeprefix(f"{dependency.name}-")
            wanted = dependency.locked_version or dependency.version or "*"
            if not is_version_in_range(version, wanted):
                continue
            # A directory of the repository is never replaced: if it is missing, that is a mistake.
            path = dependency.resolve_directory(chart)
            if path is None or (is_mounted(path) and self._read(f"{path}/Chart.yaml") is None):
                yield file, dependency
