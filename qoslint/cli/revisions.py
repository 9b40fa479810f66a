"""Checkout of the two revisions to compare, each with its configuration."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import NamedTuple

from qoslint.api.comparison import RevisionInput
from qoslint.cli.options import load_cli_config, resolve_cache_dir
from qoslint.config.baseline_file import read_baseline
from qoslint.config.loader import Config
from qoslint.config.lookup import ProjectInputs, find_project
from qoslint.config.paths import find_git_root, make_absolute
from qoslint.core.errors import ConfigError, QoslintError, UsageError
from qoslint.core.findings import FindingKey, Notice
from qoslint.core.text import join_truncated
from qoslint.engine.plugins.registry import PluginRegistry
from qoslint.git.process import Git, find_git
from qoslint.git.revisions import (
    INDEX,
    Commit,
    find_merge_base,
    require_no_conflicts,
    resolve_head,
    resolve_revision,
)
from qoslint.git.snapshots import RevisionSnapshots
from qoslint.render.options import RendererMode
from qoslint.results.diff import WORK_TREE, ComparedRevision
from qoslint.source.worktree import WorkTree


class ComparisonRequest(NamedTuple):
    """The revisions, paths and configuration of a comparison."""

    base: str
    head: str | None = None
    """None for the working tree."""
    paths: tuple[str, ...] = ()
    config_file: str | None = None
    config_from: str | None = None
    exact: bool = False
    """Whether to compare with `base` itself rather than with the merge base."""
    renderer: RendererMode | None = None
    staged: bool = False
    """Whether to compare the index with the last commit, ignoring `base` and `head`."""
    baseline: str | None = None
    """The baseline file, read from the same revision as the configuration."""
    no_merge_base_hint: str = "name one from which the other comes"
    """The remedy to suggest if the revisions have unrelated histories."""


class _RepositoryPaths(NamedTuple):
    root: Path
    paths: tuple[str, ...]
    """Relative to the root."""
    argument_root: Path
    """The directory that --config and --baseline are read from: the index or working tree."""


@contextmanager
def check_out_revisions(
    request: ComparisonRequest, plugins: PluginRegistry
) -> Iterator[tuple[RevisionInput, RevisionInput]]:
    """Yield the base and head revisions. Temporary checkouts are removed on exit.

    Raises:
        UsageError: A revision or path does not exist, or there is no Git repository.
    """

    root, paths = _relativize_paths(request.paths)
    git = find_git(root)
    with ExitStack() as stack:
        checkouts = RevisionSnapshots(git, stack, from_work_tree=request.head is None)
        base, head = _resolve_commits(git, request)
        older = checkouts.open_commit(base)
        from_commit = request.head or request.staged
        newer = checkouts.open_commit(head) if from_commit else checkouts.open_work_tree()
        _require_paths_exist(paths, older.root, newer.root)
        config_revision = (
            resolve_revision(git, request.config_from) if request.config_from else None
        )
        config_root = checkouts.open_commit(config_revision).root if config_revision else None
        repo = _RepositoryPaths(root, paths, newer.root if request.staged else root)
        load_with_config = partial(_load_revision, request, plugins, repo)
        load = partial(load_with_config, config_root)
        head_revision = ComparedRevision(head.name, head.id) if from_commit else WORK_TREE
        base_revision = ComparedRevision(base.name, base.id)
        before, after = load(older, base_revision), load(newer, head_revision)
        if config_root:
            # The head's own config is not used for this check, but takes effect after merging.
            after = after._replace(
                own_config=_load_own_config(
                    after, partial(load_with_config, newer.root, newer, head_revision)
                )
            )
        elif request.config_file or request.baseline:
            before = before._replace(
                own_config=_load_own_config(
                    before, partial(load_with_config, older.root, older, base_revision)
                )
            )
        missing = _report_missing_config(
            request, root, config_revision and ComparedRevision(*config_revision), config_root
        )
        notices = (*after.config.notices, *missing, *_report_checkout_gaps(checkouts))
        config = after.config._replace(notices=notices)
        yield before, after._replace(config=config)


def _resolve_commits(git: Git, request: ComparisonRequest) -> tuple[Commit, Commit]:

    if request.staged:
        require_no_conflicts(git)
        return resolve_head(git), INDEX
    base, name = resolve_revision(git, request.base), request.head or "HEAD"
    head = base if base.name == name else resolve_revision(git, name)
    return (
        base if request.exact else find_merge_base(git, base, head, request.no_merge_base_hint)
    ), head


def _relativize_paths(paths: tuple[str, ...]) -> tuple[Path, tuple[str, ...]]:
    """Return the repository root and `paths` relative to it. The paths need not exist."""

    resolved = [make_absolute(path) for path in paths or (".",)]
    root = find_git_root(resolved[0])
    if root is None:
        raise UsageError(
            f"'{resolved[0]}' is not in a Git repository; "
            "run qoslint inside a clone to compare revisions"
        )
    for path in resolved:
        if not path.is_relative_to(root):
            raise UsageError(f"'{path}' is outside of '{root}'")
    return root, tuple(path.relative_to(root).as_posix() for path in resolved)


def _require_paths_exist(paths: tuple[str, ...], *checkouts: Path) -> None:
    """Raise UsageError for a path that exists in neither revision: it is probably a typo."""
    for path in paths:
        if not any(os.path.lexists(directory / path) for directory in checkouts):
            raise UsageError(f"'{path}' exists at neither of the revisions that are compared")


def _report_checkout_gaps(checkouts: RevisionSnapshots) -> Iterator[Notice]:
    """Yield notices about submodules, omitted files and Git LFS pointers."""
    if checkouts.submodules:
        names = join_truncated(tuple(checkouts.submodules), len(checkouts.submodules))
        effect = (
            "are taken to be at each revision what they are now"
            if checkouts.from_work_tree
            else "are not compared"
        )
        yield Notice(
            f"Of the submodule {names} a commit holds no files: the manifests in it {effect}; "
            "run qoslint in the submodule to compare its own revisions."
        )
    if checkouts.omitted_count:
        files = "file is" if checkouts.omitted_count == 1 else "files are"
        yield Notice(
            f"{checkouts.omitted_count:,} {files} left out of what is taken to be the same at each "
            "revision, for all of submodules and all that Git ignores is too much: what is "
            "rendered from it may seem to change."
        )
    for commit, pointers in checkouts.lfs_pointers.items():
        yield Notice(
            f"At {commit.name}, {join_truncated(pointers, len(pointers))} is only a pointer to "
            "Git LFS, and what it holds is not compared: keep manifests and charts out of LFS."
        )


def _load_revision(
    request: ComparisonRequest,
    plugins: PluginRegistry,
    repo: _RepositoryPaths,
    config_root: Path | None,
    tree: WorkTree,
    revision: ComparedRevision,
) -> RevisionInput:
    """Load the config and baseline for a checkout, sharing the working tree's cache."""

    directory = tree.root
    existing_paths = [
        str(directory / path) for path in repo.paths if os.path.lexists(directory / path)
    ]
    try:
        project = _locate_config(request, repo, config_root, existing_paths or [str(directory)])
        config = load_cli_config(project, plugins, request.renderer)
        baseline = _load_baseline(request.baseline, repo, config_root)
    except ConfigError as error:
        raise ConfigError(f"at {revision.name or 'the work tree'}: {error}") from error
    rendering = config.rendering._replace(cache=resolve_cache_dir(repo.root))
    name = _relativize_file(request.baseline, repo.root) if request.baseline else ""
    selection = config.selection._replace(baseline=baseline, baseline_file=name)
    config = config._replace(rendering=rendering, selection=selection)
    return RevisionInput(revision, config, project.paths if existing_paths else (), tree=tree)


def _load_own_config(revision: RevisionInput, load: Callable[[], RevisionInput]) -> Config:
    """Load a revision's own config. If that fails, assume it suppresses nothing."""
    try:
        return load().config
    except QoslintError:
        selection = revision.config.selection._replace(exceptions=(), baseline=None)
        return revision.config._replace(selection=selection)


def _report_missing_config(
    request: ComparisonRequest,
    root: Path,
    config_revision: ComparedRevision | None,
    config_root: Path | None,
) -> Iterator[Notice]:
    """Yield a notice if `config_revision` lacks the config file or the baseline."""
    for file, effect in (
        (request.config_file, "the default settings judge"),
        (request.baseline, "no baseline accepts anything"),
    ):
        if (
            file
            and config_revision
            and config_root
            and not os.path.lexists(_map_into_checkout(file, root, config_root))
        ):
            yield Notice(f"'{file}' is not at {config_revision.label}: {effect}.")


def _locate_config(
    request: ComparisonRequest,
    repo: _RepositoryPaths,
    config_root: Path | None,
    existing_paths: list[str],
) -> ProjectInputs:
    """Locate a revision's paths and config file, which may come from `config_root`."""

    project = find_project(existing_paths)
    if config_root is None and request.config_file is None:
        return project
    config_file = request.config_file and _resolve_file_argument(
        request.config_file, repo, config_root
    )
    if config_file and config_root and not os.path.lexists(config_file):
        if not os.path.lexists(request.config_file or ""):
            raise UsageError(
                f"'{request.config_file}' does not exist, at no revision that is asked for"
            )
        return project._replace(file=None)
    source = config_root or repo.argument_root
    file = find_project(
        [str(_find_existing_ancestor(source / path)) for path in repo.paths], config_file
    ).file
    return project._replace(file=file and file._replace(root=project.root))


def _load_baseline(
    file: str | None, repo: _RepositoryPaths, config_root: Path | None
) -> Mapping[FindingKey, int] | None:
    """Load the baseline, or return None if there is none at the config revision."""

    if not file:
        return None
    resolved = _resolve_file_argument(file, repo, config_root)
    if os.path.lexists(file) and not os.path.lexists(resolved):
        return None
    return read_baseline(file, Path(resolved))


def _resolve_file_argument(file: str, repo: _RepositoryPaths, config_root: Path | None) -> str:
    if config_root:
        return _map_into_checkout(file, repo.root, config_root)
    resolved = _map_into_checkout(file, repo.root, repo.argument_root)
    # An untracked file applies to all revisions.
    return resolved if os.path.lexists(resolved) else file


def _map_into_checkout(file: str, root: Path, source: Path) -> str:
    """Return the path of `file` in the checkout `source`, unless it is outside `root`."""
    return str(source / _relativize_file(file, root))


def _relativize_file(file: str, root: Path) -> str:
    """Return the path relative to `root`, or the absolute path if it is outside."""

    path = make_absolute(file)
    return path.relative_to(root).as_posix() if path.is_relative_to(root) else str(path)


def _find_existing_ancestor(path: Path) -> Path:
    return next(candidate for candidate in (path, *path.parents) if os.path.lexists(candidate))
