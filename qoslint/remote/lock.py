"""The lock file: the version and digest that each reference resolved to."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from qoslint.core.errors import ConfigError
from qoslint.source.files.worktree import UnreadableFileError, WorkTree

LOCK_FILE = "qoslint.lock"


class ResolvedSource(NamedTuple):
    """A fetched source. No field contains credentials."""

    url: str
    requested: str
    """The version, range, tag or branch in the reference."""
    version: str
    digest: str
    """The Git commit, or `sha256:` and the digest of the archive, OCI manifest or file."""
    id: str
    """The `RemoteSource.id`."""


def read_lock(tree: WorkTree, *, skip_invalid: bool) -> Mapping[str, ResolvedSource] | None:
    """Return the entries of the lock file by id, or None if there is no lock file.

    Raises:
        ConfigError: The file is invalid, and `skip_invalid` is false.
    """
    try:
        entries = [ResolvedSource(**item) for item in json.loads(tree.read(LOCK_FILE))["sources"]]
        if all(isinstance(value, str) for entry in entries for value in entry):
            return {entry.id: entry for entry in entries}
        line = 1
    except UnreadableFileError:
        return None
    except (ValueError, TypeError, KeyError, RecursionError) as error:
        line = getattr(error, "lineno", 1)
    if skip_invalid:
        return None
    raise ConfigError(f"{LOCK_FILE}:{line}: invalid lock file; run `qoslint fetch --update`")


def format_lock(entries: Iterable[ResolvedSource]) -> str:
    """Return the text of a lock file."""
    sources = [entry._asdict() for entry in sorted(entries)]
    return json.dumps({"schemaVersion": 1, "sources": sources}, indent=2) + "\n"
