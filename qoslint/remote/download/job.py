"""The inputs and result of one download, and version selection."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import NamedTuple

import requests

from qoslint.remote.causes import FetchCause
from qoslint.remote.download.errors import FetchError
from qoslint.remote.download.policy import UrlPolicy
from qoslint.remote.semver import is_version_in_range, parse_semver
from qoslint.source.files.remote import RemoteSource

EXACT_VERSION = re.compile(r"v?\d+\.\d+\.\d+(?:[-+][\w.+-]+)?", re.ASCII)


class Job(NamedTuple):
    """A source to download, whose URL is that of the mirror if there is one."""

    source: RemoteSource
    policy: UrlPolicy
    session: requests.Session
    read_shared: Callable[[str], bytes]
    """Downloads a URL once for all the jobs that need it."""
    root: Path
    """The checked repository, from which no program is run."""
    scratch: Path


class Download(NamedTuple):
    """A resolved source. `write` fills a directory; it is not called for cached content."""

    version: str
    digest: str
    write: Callable[[Path], object]
    has_stale_digest: bool = False


def select_version(versions: Iterable[str], constraint: str) -> str:
    """Return an identical version, or else the highest that matches (Helm's IndexFile.Get).

    Raises:
        FetchError: No version matches.
    """
    versions = sorted(versions)
    if constraint in versions:
        return constraint
    matching = {
        parsed.sort_key: version
        for version in versions
        if (parsed := parse_semver(version)) and is_version_in_range(version, constraint)
    }
    if not matching:
        raise FetchError(f"no version matches {constraint!r}", FetchCause.MISSING_VERSION)
    return matching[max(matching)]
