"""Checkout of the revisions to compare, and loading of a configuration from one of them.

`trust.py` decides whose configuration each revision is loaded with.
"""

from __future__ import annotations

import os
import posixpath
from collections.abc import Iterator, Mapping
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from types import MappingProxyType
from typing import NamedTuple

from qoslint.config.baseline_file import read_baseline
from qoslint.config.loader import Config
from qoslint.config.lookup import CONFIG_FILE_NAME, ProjectInputs, find_project, split_context
from qoslint.config.overrides import (
    Options,
    configure,
    load_configured_baseline,
    needs_chart_directory,
)
from qoslint.config.paths import format_relative_path, is_regular_file, make_absolute
from qoslint.config.plugins import PluginRegistry
from qoslint.config.snapshot import is_default_name
from qoslint.core.errors import ConfigError, QoslintError, UsageError
from qoslint.core.results.findings import Baseline, Notice, Remark
from qoslint.core.text import join_truncated
from qoslint.gate.revisions.config_paths import is_profile_file, list_named_paths
from qoslint.git.filtered_files import restore_filtered_files
from qoslint.git.process import Git, find_git
from qoslint.git.revision_copies import RevisionCopies
from qoslint.git.revisions import (
    INDEX,
    Commit,
    find_commit,
    find_merge_base,
    require_no_conflicts,
    resolve_head,
    resolve_revision,
)
from qoslint.project.run_spec import Needs, RunSpec
from qoslint.project.selection.types import Selection
from qoslint.reports.diff.document import WORK_TREE, ComparedRevision
from qoslint.source.files.git_metadata import find_git_root
from qoslint.source.files.paths import iter_parents
from qoslint.source.files.worktree import WorkTree


class RevisionArguments(NamedTuple):
    """The revisions, paths and configuration of a comparison, from the command line."""

    options: Options
    base: str
    head: str | None = None
    """None for the working tree."""
    paths: tuple[str, ...] = ()
    config_from: str | None = None
    exact: bool = False
    """Whether to compare with `base` itself rather than with the merge base."""
    staged: bool = False
    """Whether to compare the index with the last commit, ignoring `base` and `head`."""
    no_merge_base_hint: str = "choose a revision that shares history with HEAD"
    """The remedy to suggest if the revisions have unrelated histories."""
    context: tuple[str, ...] = ()
    """The arguments of --context."""
    is_hook: bool = False
    """See `FetchOptions.is_hook`."""

    @property
    def config_file(self) -> str | None:
        """The config file for both revisions."""
        return self.options.get("config")

    @property
    def baseline(self) -> str | None:
        """The baseline file, read from the same revision as the configuration."""
        return self.options.get("baseline")


class RevisionInput(NamedTuple):
    """One side of a comparison: a revision with its effective config and paths."""

    revision: ComparedRevision
    config: Config
    paths: tuple[str, ...]
    """The requested paths that exist at this revision; may be empty."""
    own_config: Config | None = None
    """The head's own config, if `config` comes from another revision."""
    tree: WorkTree | None = None
    """The tree to read files from; None reads the config's root directory."""
    config_error: str = ""
    """The reason why the revision's own config is invalid, or ""."""
    submodules: Mapping[str, str] = MappingProxyType({})
    """See `RevisionListing.submodules`."""

    def with_notices(self, notices: tuple[Remark, ...]) -> RevisionInput:
        """Return this revision with other notices about its configuration."""
        return self._replace(config=self.config._replace(notices=notices))


class RevisionPair(NamedTuple):
    """The two sides of a comparison."""

    base: RevisionInput
    head: RevisionInput

    def build_run_spec(self, cluster: str, needs: Needs) -> RunSpec:
        """Return the run spec that loads both revisions."""
        base, head = self
        before = RunSpec(base.config, Selection(base.paths, cluster), needs, base.tree)
        return RunSpec(head.config, Selection(head.paths, cluster), needs, head.tree, before)


def _split_range(arguments: RevisionArguments) -> RevisionArguments:
    """Split `A..B` or `A...B` into base and head. As in Git, an omitted side is HEAD."""
    base, dots, head = arguments.base.partition("..")
    if not dots:
        return arguments
    if arguments.head is not None:
        raise UsageError(f"the range {arguments.base!r} cannot be followed by another revision")
    return arguments._replace(base=base or "HEAD", head=head.removeprefix(".") or "HEAD")


@dataclass(frozen=True, slots=True)
class Checkout:
    """A revision and its files."""

    revision: ComparedRevision
    tree: WorkTree


@dataclass(frozen=True, slots=True)
class Checkouts:
    """The revisions to compare. `paths` and `context` are relative to `root`, the work tree."""

    arguments: RevisionArguments
    root: Path
    paths: tuple[str, ...]
    context: tuple[str, ...]
    copies: RevisionCopies
    bases: tuple[Checkout, ...]
    head: Checkout
    trusted: Checkout | None
    """The revision of --config-from."""

    @property
    def argument_root(self) -> Path:
        """The directory that --config and --baseline are read from: the index or working tree."""
        return self.head.tree.root if self.arguments.staged else self.root


def open_checkouts(arguments: RevisionArguments, stack: ExitStack) -> Checkouts:
    """Open the revisions to compare. Closing `stack` removes their temporary files.

    Raises:
        UsageError: A revision or path does not exist, or there is no Git repository.
    """
    checkouts = _copy_revisions(_split_range(arguments), stack)
    _extract_config_inputs(checkouts)
    _validate_paths(checkouts)
    return checkouts


def _copy_revisions(arguments: RevisionArguments, stack: ExitStack) -> Checkouts:
    requested = arguments.paths or (".",)
    root = _find_repository(requested[0])
    paths = _make_relative(requested, root)
    context, _ = split_context(arguments.context, root)
    git = find_git(root)
    copies = RevisionCopies(
        git,
        stack,
        from_work_tree=arguments.head is None,
        may_execute=bool(arguments.options.get("allow_exec")),
        may_fetch=bool(arguments.options.get("fetch")),
        context=context,
    )

    def check_out(commit: Commit) -> Checkout:
        return Checkout(ComparedRevision(commit.name, commit.id), copies.open_commit(commit))

    *base_commits, head_commit = _resolve_commits(git, arguments)
    bases = tuple(map(check_out, base_commits))
    compared = list(base_commits)
    if arguments.head or arguments.staged:
        head = check_out(head_commit)
        compared.append(head_commit)
    else:
        head = Checkout(WORK_TREE, copies.open_work_tree())
    restore_filtered_files(git, [*dict.fromkeys(map(copies.open_commit, compared))])
    trusted = None
    if arguments.config_from:
        trusted = check_out(resolve_revision(git, arguments.config_from))
    return Checkouts(arguments, root, paths, context, copies, bases, head, trusted)


def _extract_config_inputs(checkouts: Checkouts) -> None:
    """Write the files that loading the configuration opens. Manifests are read from memory."""
    arguments = checkouts.arguments
    paths = list(checkouts.paths)
    for file in filter(None, (arguments.config_file, arguments.baseline)):
        paths.append(format_relative_path(file, checkouts.root))
    for path in checkouts.paths:
        for directory in (path, *iter_parents(path), ""):
            paths.append(directory)
            paths.append(posixpath.join(directory, CONFIG_FILE_NAME))
            paths.append(posixpath.join(directory, "Chart.yaml"))
    for tree in checkouts.copies.trees:
        tree.extract(dict.fromkeys(paths))
        tree.extract(filter(is_default_name, tree.files))
    named = _list_other_paths(checkouts)
    for tree in checkouts.copies.trees:
        if named is None:
            tree.extract_all()
        else:
            tree.extract(named)


def _list_other_paths(checkouts: Checkouts) -> list[str] | None:
    """Return what the options and the config file of each revision name; None for any path."""
    arguments, options = checkouts.arguments, checkouts.arguments.options
    has_profile_file = any(map(is_profile_file, options.get("nodes") or ()))
    if checkouts.context or options.get("allow_exec") or has_profile_file:
        return None
    named = []
    if snapshot := options.get("snapshot"):
        named.append(format_relative_path(snapshot, checkouts.root))
    for root in (checkouts.root, *(tree.root for tree in checkouts.copies.trees)):
        paths = _list_existing(checkouts.paths, root)
        if len(paths) < len(checkouts.paths):
            return None  # Which config file applies then depends on the role of the revision.
        name = arguments.config_file
        if name:
            name = map_into_checkout(name, checkouts.root, root)
        try:
            file = find_project(paths, name).file
        except QoslintError:
            return None
        own = list_named_paths(file, checkouts.copies.trees) if file else []
        if own is None:
            return None
        named += own
    return list(dict.fromkeys(named))


def _validate_paths(checkouts: Checkouts) -> None:
    """Raise UsageError for a path that neither revision has, which is probably a typo."""
    roots = [checkout.tree.root for checkout in (*checkouts.bases, checkouts.head)]
    for path in (*checkouts.paths, *checkouts.context):
        if not any(os.path.lexists(root / path) for root in roots):
            raise UsageError(f"'{path}' does not exist in either revision")
    if needs_chart_directory(checkouts.arguments.options):
        chart_files = [f"{path}/Chart.yaml" for path in checkouts.paths]
        if not any(is_regular_file(root, file) for root in roots for file in chart_files):
            raise UsageError("--values, --set and --release-namespace require a chart directory")


def _resolve_commits(git: Git, arguments: RevisionArguments) -> tuple[Commit, ...]:
    """Return the base commits, and then the head. HEAD stands for the working tree."""
    if arguments.staged:
        require_no_conflicts(git)
        merged = find_commit(git, "MERGE_HEAD")
        if merged:
            return resolve_head(git), Commit("MERGE_HEAD", merged), INDEX
        return resolve_head(git), INDEX
    base = resolve_revision(git, arguments.base)
    head_name = arguments.head or "HEAD"
    head = base if base.name == head_name else resolve_revision(git, head_name)
    if not arguments.exact:
        base = find_merge_base(git, base, head, arguments.no_merge_base_hint)
    return base, head


def _find_repository(path: str) -> Path:
    root = find_git_root(make_absolute(path))
    if root is None:
        raise UsageError(
            f"'{make_absolute(path)}' is not in a Git repository; "
            "run qoslint inside a clone to compare revisions"
        )
    return root


def _make_relative(paths: tuple[str, ...], root: Path) -> tuple[str, ...]:
    """Return `paths` relative to the repository. A path need not exist."""
    resolved = [make_absolute(path) for path in paths]
    for path in resolved:
        if not path.is_relative_to(root):
            raise UsageError(f"'{path}' is outside of '{root}'")
    return tuple(path.relative_to(root).as_posix() for path in resolved)


def _list_existing(paths: tuple[str, ...], root: Path) -> list[str]:
    return [str(root / path) for path in paths if os.path.lexists(root / path)]


def report_checkout_gaps(copies: RevisionCopies) -> Iterator[Notice]:
    """Yield notices about submodules and omitted files."""
    if submodules := sorted(set[str]().union(*copies.submodules.values())):
        names = join_truncated(submodules, len(submodules))
        if copies.from_work_tree:
            effect = "are read from the working tree for both revisions"
        else:
            effect = "are not compared"
        yield Notice(
            f"Manifests in submodule {names} {effect}. Run qoslint in the submodule to compare "
            "its revisions."
        )
    if count := len(copies.omitted_files):
        files = "file is" if count == 1 else "files are"
        yield Notice(
            f"{count:,} ignored or submodule {files} over the copy limit; "
            "targets that use them may appear changed."
        )


def load_revision(
    checkout: Checkout,
    config_from: Checkout | None,
    checkouts: Checkouts,
    plugins: PluginRegistry,
) -> RevisionInput:
    """Load the config and baseline for a checkout, from `config_from` if that is set."""
    arguments, revision, tree = checkouts.arguments, checkout.revision, checkout.tree
    config_root = config_from.tree.root if config_from else None
    existing_paths = _list_existing(checkouts.paths, tree.root)
    context = tuple(path for path in checkouts.context if os.path.lexists(tree.root / path))
    try:
        project = _locate_config(checkouts, config_root, existing_paths or [str(tree.root)])
        _, external = split_context(arguments.context, checkouts.root)
        project = project._replace(context_paths=context, external_context=external)
        config = configure(project, plugins, arguments.options, checkouts.root, config_root)
        config = config.with_fetch(config.rendering.fetch._replace(is_hook=arguments.is_hook))
        if arguments.baseline:
            settings = config.rules._replace(
                baseline=_load_baseline(arguments.baseline, checkouts, config_root),
                baseline_file=format_relative_path(arguments.baseline, checkouts.root),
            )
            config = config._replace(rules=settings)
        else:
            config = load_configured_baseline(config, config_root or tree.root)
    except ConfigError as error:
        raise ConfigError(f"at {revision.name or 'the working tree'}: {error}") from error
    paths = project.paths if existing_paths else ()
    submodules = checkouts.copies.submodules[revision.commit]
    return RevisionInput(revision, config, paths, tree=tree, submodules=submodules)


def report_missing_config(checkouts: Checkouts) -> Iterator[Notice]:
    """Yield a notice if the revision of --config-from lacks the config file or the baseline."""
    trusted, root = checkouts.trusted, checkouts.root
    if trusted is None:
        return
    for file, effect in (
        (checkouts.arguments.config_file, "using the default configuration"),
        (checkouts.arguments.baseline, "using no baseline"),
    ):
        if file and not os.path.lexists(map_into_checkout(file, root, trusted.tree.root)):
            yield Notice(f"'{file}' does not exist at {trusted.revision.label}; {effect}.")


def _locate_config(
    checkouts: Checkouts, config_root: Path | None, existing_paths: list[str]
) -> ProjectInputs:
    """Locate a revision's paths and config file, which may come from `config_root`."""
    argument = checkouts.arguments.config_file
    if config_root is None and argument is None:
        return find_project(existing_paths)
    project = find_project(existing_paths, search=False)

    config_file = argument
    if argument:
        config_file = _resolve_file_argument(argument, checkouts, config_root)
        if config_root and not os.path.lexists(config_file):
            if not os.path.lexists(argument):
                raise UsageError(f"'{argument}' does not exist")
            return project._replace(file=None)  # The change adds it.

    # A PATH that the change adds does not exist at the revision of the config file.
    source = config_root or checkouts.argument_root
    starts = [str(_find_existing_ancestor(source / path)) for path in checkouts.paths]
    file = find_project(starts, config_file).file
    if file is None:
        return project._replace(file=None)
    is_borrowed = checkouts.trusted is not None or config_root != project.root
    origin = config_root if is_borrowed else None
    return project._replace(file=file._replace(root=project.root, origin=origin))


def _load_baseline(file: str, checkouts: Checkouts, config_root: Path | None) -> Baseline | None:
    """Load the baseline, or return None if there is none at the config revision."""
    resolved = _resolve_file_argument(file, checkouts, config_root)
    if os.path.lexists(file) and not os.path.lexists(resolved):
        return None
    return read_baseline(file, Path(resolved))


def _resolve_file_argument(file: str, checkouts: Checkouts, config_root: Path | None) -> str:
    """Return the path from which to read the argument of --config or --baseline."""
    if config_root:
        return map_into_checkout(file, checkouts.root, config_root)
    resolved = map_into_checkout(file, checkouts.root, checkouts.argument_root)
    # An untracked file applies to all revisions.
    return resolved if os.path.lexists(resolved) else file


def map_into_checkout(file: str, root: Path, source: Path) -> str:
    """Return the path of `file` in the checkout `source`. A file outside `root` stays there."""
    return str(source / format_relative_path(file, root))


def _find_existing_ancestor(path: Path) -> Path:
    return next(candidate for candidate in (path, *path.parents) if os.path.lexists(candidate))
