"""What a check under the configuration of --config-from must not say about a change.

That configuration is older than the change, so it lacks the `.qoslint.yaml` that the change adds,
and its baseline still has the entries that the change prunes.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from qoslint.core.results.findings import FindingKey, Notice
from qoslint.gate.revisions.checkouts import RevisionInput
from qoslint.project.check import RuleRun


def drop_pruned_entries(run: RuleRun, head: RevisionInput) -> RuleRun:
    """Return a run of the head in which no entry is missing that the change itself removes."""
    match, trusted = run.baseline_match, head.config.rules.baseline
    if head.own_config is None or trusted is None:
        return run
    own = head.own_config.rules.baseline
    pruned: Counter[FindingKey] = Counter(trusted.counts)
    if own is not None:
        pruned -= Counter(own.counts)
    return run._replace(baseline_match=match._replace(missing=Counter(match.missing) - pruned))


def drop_unused_config_notice(notices: Sequence[Notice], head: RevisionInput) -> tuple[Notice, ...]:
    """Do not call a new configuration file ignored, because a second check uses that file."""
    own = head.own_config.file if head.own_config else None
    used = head.config.file
    if own is None or (used is not None and used.name == own.name):
        return tuple(notices)
    # A run has no other notice about a configuration file that it does not read.
    return tuple(notice for notice in notices if notice.file != own.name)
