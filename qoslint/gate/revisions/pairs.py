"""The two revisions to compare, each with its configuration.

Up to three revisions take part. For `check --since main --config-from main`, the base is the merge
base with main, the head is the working tree, and main itself supplies the configuration of both.
`checkouts.py` opens the revisions, and `trust.py` chooses their configurations.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from typing import NamedTuple

from qoslint.config.plugins import PluginRegistry
from qoslint.gate.revisions.checkouts import (
    RevisionArguments,
    RevisionPair,
    open_checkouts,
    report_checkout_gaps,
    report_missing_config,
)
from qoslint.gate.revisions.trust import load_own_pair, load_pair


class Revisions(NamedTuple):
    """The comparisons that check a change: one for each parent, so two for a staged merge."""

    pairs: Sequence[RevisionPair]
    own_pairs: Sequence[RevisionPair] = ()
    """The pairs with each side's own configuration, if --config-from hides an edit of that."""
    config_from: str = ""


@contextmanager
def check_out_revisions(
    arguments: RevisionArguments, plugins: PluginRegistry
) -> Iterator[Revisions]:
    """Yield the revisions to compare. Temporary files are removed on exit.

    Raises:
        UsageError: A revision or path does not exist, or there is no Git repository.
        ConfigError: The configuration that the head is checked with is invalid.
    """
    with ExitStack() as stack:
        checkouts = open_checkouts(arguments, stack)
        pairs = [load_pair(base, checkouts, plugins) for base in checkouts.bases]
        own_pairs = [
            load_own_pair(checkout, pair, checkouts, plugins)
            for checkout, pair in zip(checkouts.bases, pairs, strict=True)
        ]
        base, head = pairs[0]
        notices = (*report_missing_config(checkouts), *report_checkout_gaps(checkouts.copies))
        pairs[0] = RevisionPair(base, head.with_notices((*head.config.notices, *notices)))
        # What equals one parent's configuration is not an edit of this change.
        differs_from_all = all(own_pairs)
        edited = list(filter(None, own_pairs)) if differs_from_all else []
        yield Revisions(pairs, edited, arguments.config_from or "")
