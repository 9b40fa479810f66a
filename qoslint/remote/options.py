"""The options that control fetching."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from types import MappingProxyType
from typing import NamedTuple

from qoslint.remote.lock import ResolvedSource


class FetchOptions(NamedTuple):
    """The `fetch` section of the configuration, and the related command-line options."""

    enabled: bool = False
    """Whether to use the network. The configuration cannot set this."""
    locked: bool = False
    lock_command: str = "qoslint fetch --lock"
    """The command that locks the sources of this run, for messages."""
    skip_invalid_lock: bool = False
    trusted_lock: tuple[ResolvedSource, ...] | None = None
    """The only lock entries that a fetch honors, or None to honor all."""
    directory: Path | None = None
    """The cache of fetched sources."""
    mirrors: Mapping[str, str] = MappingProxyType({})
    """Replacements for URL prefixes, from the configuration."""
    option_mirrors: Mapping[str, str] = MappingProxyType({})
    """Replacements from the command line, which take precedence."""
    allow_hosts: tuple[str, ...] = ()
    """Patterns of the hosts that may have a private address or use plain HTTP."""
    option_hosts: tuple[str, ...] = ()
    """More such patterns, from the command line and QOSLINT_ALLOW_HOSTS."""
    only_hosts: tuple[str, ...] | None = None
    """Patterns of the only other hosts that may be contacted; None allows all public ones."""
    timeout: float = 30
    """Seconds to wait for a server to respond."""
    hook_timeout: float = 20
    """Seconds that the hook waits for silent servers in total."""
    is_hook: bool = False
    """Whether to fetch only what a change needs and the cache lacks, so that a commit is quick."""

    @property
    def is_exhaustive(self) -> bool:
        """Whether the sources of all targets are looked for, selected or not."""
        return self.locked or (self.enabled and not self.is_hook)

    @property
    def deadline(self) -> float:
        """Seconds that one download may take in total."""
        return self.timeout * 10

    @property
    def renderer_directory(self) -> Path | None:
        """The cache of installed renderers."""
        return self.directory and self.directory.with_name("renderers")
