"""The `.qoslint.yaml` that `qoslint init` proposes."""

from __future__ import annotations

import posixpath
import textwrap
from collections.abc import Iterable, Iterator, Sequence

from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.names import STANDALONE
from qoslint.cluster.nodes.profile import MAX_COUNT_HINT
from qoslint.config.file import parse_config_text
from qoslint.config.loader import Config, load_config
from qoslint.config.lookup import CONFIG_FILE_NAME, ProjectInputs
from qoslint.core.errors import ConfigError
from qoslint.core.escaping import sanitize_text
from qoslint.discovery.inference.variants import split_variant
from qoslint.k8s.api.features import DEFAULT_VERSION
from qoslint.project.init.hints import Hint, find_hints, find_requested_injectors
from qoslint.project.init.proposal import (
    DOES_NOT_RENDER,
    ChartEntry,
    ClusterEntry,
    Proposal,
    build_proposal,
)
from qoslint.project.init.verification import comment_out_changes
from qoslint.project.installations.chart_entries import (
    GuessedRelease,
    describe_guesses,
    format_chart_path,
    group_into_entries,
)
from qoslint.project.load import load_run
from qoslint.project.run_spec import RunSpec
from qoslint.project.selection.types import Selection
from qoslint.project.state import ProjectState
from qoslint.rendering.shared_renders import SharedRenders
from qoslint.source.document import Route
from qoslint.source.edit.annotated_yaml import AnnotatedLine, format_flow_value

_INDENT = "    "
_MAX_NODES = 8
_COMMENT_WIDTH = 78


def generate_config(defaults: Config, directory: str = ".") -> str:
    """Generate a `.qoslint.yaml` for a directory, relative to the root of `defaults`.

    The file states the guesses of a run without a configuration, except any that change a result.
    Unlike such a run, it layers `values-prod-eu.yaml` on `values-prod.yaml`, and names the releases
    that share an environment.
    Clusters without pods, context or unchecked targets are left out.
    """
    shared = SharedRenders()

    def load(proposal: Proposal) -> ProjectState:
        config = _parse_config(_format_config(proposal, (), directory), defaults, directory)
        return load_run(RunSpec(config, Selection((directory,))), shared)

    state = load(Proposal([], []))
    proposal = build_proposal(state)
    comment_out_changes(proposal, state, load)

    hints = _select_hints(proposal, state, directory)
    text = _format_config(proposal, hints, directory)
    try:
        _parse_config(text, defaults, directory)
    except ConfigError:
        # A detected node profile may be invalid, or have a duplicate name.
        versions = [hint for hint in hints if hint.key == "kubernetes"]
        return _format_config(proposal, versions, directory)
    return text


def _parse_config(text: str, defaults: Config, directory: str) -> Config:
    """Load a generated configuration, with the options of the command line that `defaults` has."""
    file = parse_config_text(text, defaults.root, CONFIG_FILE_NAME, directory)
    config = load_config(ProjectInputs(defaults.root, (directory,), file), defaults.plugins)
    names = "renderer", "allow_exec", "work_tree", "cache", "fetch", "exclude"
    options = {name: getattr(defaults.rendering, name) for name in names}
    return config._replace(rendering=config.rendering._replace(**options))


def _select_hints(proposal: Proposal, state: ProjectState, directory: str) -> list[Hint]:
    clusters = [item.cluster for item in state.all_clusters if item.cluster.is_environment]
    used = _list_environments(proposal)
    hints = []
    for hint in find_hints(state.loader.tree, state.discovery, state.inventory):
        if not used or _is_for_used_cluster(hint, used, clusters):
            hints.append(_rebase_hint(hint, directory))
    return hints


def _list_environments(proposal: Proposal) -> list[Cluster]:
    """Return the clusters and variants that run, without the leftovers beside GitOps."""
    return [entry.cluster for entry in proposal.clusters if entry.cluster.is_environment]


def _rebase_hint(hint: Hint, directory: str) -> Hint:
    return hint._replace(value=posixpath.relpath(hint.value, directory)) if hint.is_path else hint


def _format_config(proposal: Proposal, hints: Sequence[Hint], directory: str) -> str:
    return "".join(f"{line}\n" for line in _iter_lines(proposal, hints, directory))


def _iter_lines(
    proposal: Proposal, hints: Sequence[Hint], directory: str
) -> Iterator[AnnotatedLine | str]:
    clusters = _list_environments(proposal)
    owners = {hint: _find_owners(hint, clusters) for hint in hints}
    shared = [hint for hint in hints if not owners[hint]]
    yield _build_version_line(shared, "")
    yield MAX_COUNT_HINT
    yield from _iter_list("nodes", shared, "")
    if not any(hint.key == "nodes" for hint in hints):
        yield AnnotatedLine(
            "nodes: [eks/m6i.2xlarge]", "adds OOM scores and ranks per node", enabled=False
        )
    if injectors := find_requested_injectors(clusters):
        yield AnnotatedLine(
            f"injectors: {format_flow_value(injectors)}",
            "keep those that are installed",
            enabled=False,
        )
    has_paths = any(entry.has_paths for entry in proposal.clusters)
    if proposal.clusters:
        yield "\n# With `complete: true`, a PriorityClass that is not in Git is an error."
        if any(entry.paths and entry.cluster.is_environment for entry in proposal.clusters):
            yield "# The paths are guessed. To correct a guess, move a path to another cluster."
        yield "clusters:"
    for entry in proposal.clusters:
        cluster = entry.cluster
        own = [hint for hint in hints if cluster in owners[hint]]
        yield AnnotatedLine(f"  - name: {format_flow_value(cluster.name)}", cluster.evidence.text)
        yield from _iter_path_lines(entry, directory)
        yield f"{_INDENT}complete: false"
        if not cluster.is_environment:
            continue
        if any(hint.key == "kubernetes" for hint in own):
            yield _build_version_line(own, _INDENT)
        if any(hint.key == "nodes" for hint in own):
            yield from _iter_list("nodes", [*own, *shared], _INDENT)
        # Detected clusters share their context without being told.
        context = _build_context_hints(proposal, entry.context if has_paths else (), directory)
        yield from _iter_list("context", context + (own if len(clusters) > 1 else shared), _INDENT)
    # If every entry had paths, a workload that is added elsewhere would not be checked. Until
    # there is one, this entry is not a cluster.
    if has_paths and all(entry.has_paths for entry in proposal.clusters):
        yield AnnotatedLine(f"  - name: {STANDALONE}", "not a cluster: it checks all other paths")
        yield f"{_INDENT}complete: false"
        yield from _iter_list(
            "context", _build_context_hints(proposal, proposal.context, directory), _INDENT
        )
    yield from _iter_chart_lines(proposal.charts, directory)


def _build_context_hints(proposal: Proposal, files: Iterable[str], directory: str) -> list[Hint]:
    paths = proposal.widen_context(files)
    return [
        _rebase_hint(Hint("context", path, Route(path), is_path=True), directory) for path in paths
    ]


def _iter_path_lines(entry: ClusterEntry, directory: str) -> Iterator[AnnotatedLine | str]:
    def format_item(path: str) -> str:
        return f"{_INDENT}  - {format_flow_value(posixpath.relpath(path, directory))}"

    head = f"{_INDENT}paths:"
    items = [format_item(path) for path in entry.paths]
    if entry.has_paths:
        yield from (head, *items)
    elif items:
        yield from _comment_out([f"{head} # {entry.doubt}", *items], _INDENT)
    elif entry.omitted:
        yield from _comment_out([head], _INDENT)
    for path, reason in entry.omitted.items():
        yield from _comment_out([f"{format_item(path)} # {reason}"], _INDENT)


def _iter_chart_lines(charts: Sequence[ChartEntry], directory: str) -> Iterator[str]:
    if not charts:
        return
    yield "\n# An environment is deployed to the cluster of its name."
    yield "# Only these environments are checked, so add each new one."
    for sentence in describe_guesses([release for chart in charts for release in chart.releases]):
        yield from _comment_out(textwrap.wrap(sentence, _COMMENT_WIDTH, break_on_hyphens=False), "")
    is_all_commented = all(chart.doubt for chart in charts)
    yield "# charts:" if is_all_commented else "charts:"
    for chart in charts:
        for releases in group_into_entries(chart.releases):
            yield from _format_chart_entry(chart, releases, directory)


def _format_chart_entry(
    chart: ChartEntry, releases: Sequence[GuessedRelease], directory: str
) -> list[str]:
    home, doubt = posixpath.dirname(chart.file), chart.doubt
    if all(release.has_failed for release in releases):
        doubt = DOES_NOT_RENDER
    path = format_flow_value(format_chart_path(home, directory))
    lines = [f"  - path: {path}" + (f" # {doubt}" if doubt else ""), f"{_INDENT}environments:"]
    for release in releases:
        fields = format_flow_value({"values": [], **release.to_fields(home)})
        line = f"{_INDENT}  {format_flow_value(release.environment)}: {fields}"
        if release.has_failed and not doubt:
            [line] = _comment_out([f"{line} # {DOES_NOT_RENDER}"], f"{_INDENT}  ")
        elif release.lower_files:
            line += " # a guess: remove any file that it does not use"
        lines.append(line)
    return _comment_out(lines, "  ") if doubt else lines


def _comment_out(lines: Iterable[str], indent: str) -> list[str]:
    """Put `# ` after the indent. Lines are sanitized, because a reason may quote any name."""
    return [f"{indent}# {sanitize_text(line.removeprefix(indent))}" for line in lines]


def _find_owners(hint: Hint, clusters: Sequence[Cluster]) -> list[Cluster]:
    """Return the clusters that a hint is named after or deployed to; none if all are."""
    words = _split_words(f"{hint.name}/{posixpath.splitext(hint.route.file)[0]}")
    named = [cluster for cluster in clusters if _split_words(cluster.name) <= words]
    # nodes/prod-eu.yaml belongs to prod-eu, and not also to prod.
    owners = []
    for candidate in named:
        words = _split_words(candidate.name)
        if not any(words < _split_words(other.name) for other in named):
            owners.append(candidate)
    if not owners:
        owners = [cluster for cluster in clusters if cluster.contains(hint.route)]
    return owners if len(owners) < len(clusters) else []


def _is_for_used_cluster(hint: Hint, used: Sequence[Cluster], clusters: Sequence[Cluster]) -> bool:
    """Return False for a hint that belongs only to clusters that are left out."""
    owners = _find_owners(hint, clusters)
    return not owners or any(owner in used for owner in owners)


def _split_words(name: str) -> frozenset[str]:
    return split_variant(name.replace("/", "-"))


def _build_version_line(hints: Sequence[Hint], indent: str) -> AnnotatedLine:
    files = {hint.value: hint.route.file for hint in hints if hint.key == "kubernetes"}
    version, comment = str(DEFAULT_VERSION), "assumed; see `kubectl version`"
    if len(files) > 1:
        comment = f"assumed; the files mention {', '.join(sorted(files))}"
    elif files:
        [(found, file)] = files.items()
        version, comment = found, f"from {file}"
    return AnnotatedLine(f'{indent}kubernetes: "{version}"', comment, enabled=len(files) == 1)


def _iter_list(key: str, hints: Sequence[Hint], indent: str) -> Iterator[AnnotatedLine | str]:
    unique = [*{hint.value: hint for hint in hints if hint.key == key}.values()]
    if unique:
        yield f"{indent}{key}:"
    if key == "nodes":
        unique = unique[:_MAX_NODES]
    for hint in unique:
        line = f"{indent}  - {format_flow_value(hint.value)}"
        yield line if hint.is_path else AnnotatedLine(line, f"from {hint.route.file}")
