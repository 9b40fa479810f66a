"""Which configuration checks a change, and what an untrusted configuration may do.

This is a security boundary, because a stranger's pull request can edit `.qoslint.yaml`. The
revision of --config-from is *trusted*: a pull request that adds `rules: {ignore: [QOS101]}` is
still checked with that rule. Without --config-from, each side uses its own configuration.

If the change edits the configuration or its context, both sides are checked again with their *own*,
so that the change cannot break the check of the merged result either. Even then, the change chooses
no host, renderer or command, and the entries that it edits in the lock file are resolved again.
"""

from __future__ import annotations

import os
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from qoslint.config.charts import assign_charts
from qoslint.config.loader import Config
from qoslint.config.plugins import PluginRegistry
from qoslint.core.errors import ConfigError, QoslintError
from qoslint.core.results.findings import Notice
from qoslint.engine.registry import select_rules
from qoslint.gate.revisions.checkouts import (
    Checkout,
    Checkouts,
    RevisionInput,
    RevisionPair,
    load_revision,
    map_into_checkout,
)
from qoslint.project.selection.change_scope import has_same_settings
from qoslint.remote.lock import read_lock
from qoslint.renderers.options import ChartEnvironment, RenderOptions
from qoslint.source.files.encoding import read_text
from qoslint.source.files.worktree import WorkTree


def load_pair(base: Checkout, checkouts: Checkouts, plugins: PluginRegistry) -> RevisionPair:
    """Load both revisions with the trusted configuration, or else each with its own."""
    trusted = checkouts.trusted
    try:
        if trusted:
            _validate_rules(load_revision(trusted, trusted, checkouts, plugins).config)
            before = load_revision(base, trusted, checkouts, plugins)
        else:
            before = _load_base(base, checkouts, plugins)
    except QoslintError as error:
        pair = _fall_back_to_head_config(error, base, checkouts, plugins)
    else:
        pair = RevisionPair(before, load_revision(checkouts.head, trusted, checkouts, plugins))
    head = pair.head
    if trusted:
        head = _add_own_config(head, checkouts, plugins)
        head = _follow_moved_charts(head, pair.base.config, checkouts.head.tree)
    return _limit_lock_files(RevisionPair(pair.base, head), checkouts)


def _load_base(base: Checkout, checkouts: Checkouts, plugins: PluginRegistry) -> RevisionInput:
    """Load a base with its own configuration, even if --config or --baseline names the file."""
    config_file, root = checkouts.arguments.config_file, base.tree.root
    # An untracked config file applies to all revisions.
    is_tracked = bool(checkouts.arguments.baseline)
    if config_file:
        is_tracked = os.path.lexists(map_into_checkout(config_file, checkouts.root, root))
    revision = load_revision(base, base if is_tracked else None, checkouts, plugins)
    _validate_rules(revision.config)
    return revision


def _fall_back_to_head_config(
    error: QoslintError, base: Checkout, checkouts: Checkouts, plugins: PluginRegistry
) -> RevisionPair:
    """Replace an invalid older configuration, so that a change can repair the file."""
    try:
        before = load_revision(base, checkouts.head, checkouts, plugins)
        head = load_revision(checkouts.head, checkouts.head, checkouts, plugins)
    except QoslintError as head_error:
        # Both are invalid. Report the configuration that the head should be checked with.
        raise error if checkouts.trusted else head_error from None
    notice = Notice(f"Using the new configuration, because the old one is invalid {error}")
    pair = RevisionPair(before, head.with_notices((notice, *head.config.notices)))
    if not checkouts.trusted:
        return pair
    # No trusted configuration is left to allow downloads or programs.
    offline = head.config.rendering.fetch._replace(enabled=False, locked=False)
    renderer = checkouts.arguments.options.get("renderer") or "auto"
    return _limit_permissions(pair, RenderOptions(renderer, fetch=offline))


def _add_own_config(
    head: RevisionInput, checkouts: Checkouts, plugins: PluginRegistry
) -> RevisionInput:
    """Load the configuration that takes effect after merging. If invalid, it suppresses nothing."""
    own = replace(checkouts, trusted=None)
    try:
        config = load_revision(checkouts.head, checkouts.head, own, plugins).config
        _validate_rules(config)
    except QoslintError as error:
        settings = head.config.rules._replace(exceptions=(), baseline=None)
        reason = str(error) if isinstance(error, ConfigError) else f"at the change: {error}"
        return head._replace(own_config=head.config._replace(rules=settings), config_error=reason)
    return head._replace(own_config=config)


def _follow_moved_charts(head: RevisionInput, base: Config, tree: WorkTree) -> RevisionInput:
    """Update the trusted `charts` for the charts and values files that a change moves or deletes.

    If their entries were only dropped, a renamed file would escape the trusted rules.
    """
    assert head.own_config is not None
    trusted, own = head.config.rendering, head.own_config.rendering
    charts = {}
    if base.rendering.charts.keys() - trusted.charts.keys():  # A chart moved, or was deleted.
        charts = {key: own.charts[key] for key in own.charts if key not in base.rendering.charts}
    for directory, environments in trusted.charts.items():
        charts[directory] = _update_environments(environments, own.charts.get(directory, ()), tree)
    releases = []
    known = {(item.chart.name, item.environment.title) for item in trusted.remote_releases}
    for release in trusted.remote_releases:
        successors = []
        for own_release in own.remote_releases:
            title = own_release.environment.title
            if title != release.environment.title and (release.chart.name, title) in known:
                continue  # It continues another release of the chart.
            is_same_chart = own_release.chart.name == release.chart.name
            if is_same_chart and own_release.environment.name == release.environment.name:
                successors.append(own_release.environment)
        for environment in _update_environments([release.environment], successors, tree):
            releases.append(release._replace(environment=environment))
    rendering = trusted._replace(charts=charts, remote_releases=tuple(releases))
    clusters = assign_charts(head.config.clusters, charts)
    return head._replace(config=head.config._replace(rendering=rendering, clusters=clusters))


def _update_environments(
    trusted: Sequence[ChartEnvironment], own: Sequence[ChartEnvironment], tree: WorkTree
) -> tuple[ChartEnvironment, ...]:
    """Return the trusted environments of a chart, with the change's files where one is gone."""
    kept = {item.title for item in trusted}.intersection(item.title for item in own)
    successors = {item.title: item for item in own}
    updated, has_missing_file = [], False
    for environment in trusted:
        title = environment.title
        if title not in kept:  # Another `release` or `namespace` must not replace the trusted one.
            alike = (item.title for item in successors.values() if item.name == environment.name)
            title = next((other for other in alike if other not in kept), title)
        successor = successors.pop(title, None)
        remaining = {file for file in environment.values if read_text(tree, file) is not None}
        if remaining.issuperset(environment.values):
            updated.append(environment)
            continue
        has_missing_file = True
        if successor and remaining.issubset(successor.values):
            updated.append(environment._replace(values=successor.values))
        elif successor:  # Dropping an existing file too would relax the check.
            updated.append(environment)
    # The environment may have been renamed with its file.
    return (*updated, *successors.values()) if has_missing_file else tuple(trusted)


def load_own_pair(
    base: Checkout, pair: RevisionPair, checkouts: Checkouts, plugins: PluginRegistry
) -> RevisionPair | None:
    """Return both sides with their own configuration, or None if no setting or context differs."""
    head_config = pair.head.own_config
    if head_config is None or pair.head.config_error:
        return None
    before = pair.base
    if checkouts.trusted and base.tree is not checkouts.trusted.tree:
        with suppress(QoslintError):  # The trusted configuration replaces an invalid one.
            before = _load_base(base, replace(checkouts, trusted=None), plugins)
    paths = head_config.local_context
    is_same_context = _read_files(base.tree, paths) == _read_files(checkouts.head.tree, paths)
    if is_same_context and has_same_settings(before.config, head_config):
        return None
    own = RevisionPair(before, pair.head._replace(config=head_config, own_config=None))
    return _limit_lock_files(_limit_permissions(own, pair.head.config.rendering), checkouts)


def _read_files(tree: WorkTree, paths: Sequence[str]) -> dict[str, str | None]:
    files = [*paths]
    for path in paths:
        files += (item.path for item in tree.walk_through_links(path))
    return {file: read_text(tree, file) for file in files}


def _limit_permissions(pair: RevisionPair, allowed: RenderOptions) -> RevisionPair:
    """Use the hosts and programs of `allowed`, which an untrusted configuration must not choose."""

    def limit(revision: RevisionInput) -> RevisionInput:
        rendering = revision.config.rendering._replace(
            renderer=allowed.renderer,
            helm_version=allowed.helm_version,
            commands=allowed.commands,
            fetch=allowed.fetch,
        )
        return revision._replace(config=revision.config._replace(rendering=rendering))

    return RevisionPair(limit(pair.base), limit(pair.head))


def _limit_lock_files(pair: RevisionPair, checkouts: Checkouts) -> RevisionPair:
    """Tolerate a stale lock file at the base, and distrust the entries that a change edits."""
    base, head = pair
    fetch = head.config.rendering.fetch
    if checkouts.trusted and fetch.enabled and base.tree:
        # Changed entries are resolved again: they could select content that is not deployed.
        base_lock = read_lock(base.tree, skip_invalid=True) or {}
        fetch = fetch._replace(trusted_lock=tuple(base_lock.values()))
        head = head._replace(config=head.config.with_fetch(fetch))
    return RevisionPair(base._replace(config=base.config.as_base()), head)


def _validate_rules(config: Config) -> None:
    """Raise QoslintError for rule settings that load, but with which no check can run."""
    select_rules(config.rules, config.plugins.rule_packs)
