"""How long a run waits for servers.

A timeout for each request bounds nothing: there are retries, many sources and two revisions. The
Git hook therefore has one budget, which is spent while any download receives nothing. One silence
may use three quarters of what is left, so that a dead host cannot keep the others from being tried:

     0 s   a.example sends nothing    given up after 15 of the 20 seconds
    15 s   b.example answers          costs nothing, however large its chart is
    17 s   c.example sends nothing    given up after 3.75 of the remaining 5 seconds
"""

from __future__ import annotations

from dataclasses import dataclass, field

from qoslint.remote.options import FetchOptions

_SHARE_OF_ONE_SILENCE = 0.75
_HOOK_TOTAL_FACTOR = 10
"""All downloads of the hook, even those that make progress, may take this many budgets."""


@dataclass
class WaitingBudget:
    """What the downloads of a run have cost so far, for all revisions. Times are in seconds."""

    silent: float = 0
    """The time in which at least one download received nothing."""
    total: float = 0
    silent_hosts: set[str] = field(default_factory=set)
    """The hosts on which the run has given up."""

    def get_silence_limit(self, options: FetchOptions, charged: float) -> float:
        """Return how long a silence may last, of which `charged` is already in `silent`."""
        if not options.is_hook:
            return 2 * options.timeout  # A request is tried twice.
        return (options.hook_timeout - self.silent + charged) * _SHARE_OF_ONE_SILENCE

    def is_spent(self, options: FetchOptions) -> bool:
        """Return whether the hook must not start another download."""
        has_time = self.get_silence_limit(options, 0) >= options.hook_timeout / 20
        return options.is_hook and (not has_time or self.is_overdue(options))

    def is_overdue(self, options: FetchOptions) -> bool:
        """Return whether the hook must stop even the downloads that make progress."""
        return options.is_hook and self.total > options.hook_timeout * _HOOK_TOTAL_FACTOR
