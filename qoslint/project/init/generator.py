"""The `.qoslint.yaml` that `qoslint init` proposes."""

from __future__ import annotations

import posixpath
from collections.abc import Iterator, Sequence

from qoslint.cluster.assembly.cluster import Cluster, assemble_clusters
from qoslint.cluster.assembly.inventory import Inventory
from qoslint.cluster.assembly.spec import build_kind_filter
from qoslint.config.annotated_yaml import AnnotatedLine, format_flow_value, is_yaml_safe
from qoslint.config.file import parse_config_text
from qoslint.config.loader import Config, load_config
from qoslint.config.lookup import CONFIG_FILE_NAME, ProjectInputs
from qoslint.core.errors import ConfigError
from qoslint.discovery.inference.variants import split_variant
from qoslint.discovery.plan.scanner import Scanner
from qoslint.k8s.api.features import DEFAULT_VERSION
from qoslint.project.init.hints import Hint, find_hints, find_requested_injectors
from qoslint.source.worktree import WorkTree
from qoslint.targets.shared_renders import SharedRenders

_INDENT = "    "
_MAX_NAME_LENGTH = 253
_MAX_NODES = 8


def generate_config(defaults: Config, directory: str = ".") -> str:
    """Generate a `.qoslint.yaml` for a directory, relative to the root of `defaults`.

    It refers to the detected clusters by name, so that they keep following the repository.
    Those without pods or unchecked targets are left out.
    """
    tree, kinds = WorkTree(defaults.root), defaults.plugins.kinds
    kind_filter = build_kind_filter(kinds, defaults.clusters)
    discovery = Scanner(
        tree, [directory], kind_filter, defaults.rendering, SharedRenders()
    ).discover()
    inventory = Inventory(discovery, kinds)
    clusters = [
        cluster
        for cluster in assemble_clusters(defaults.clusters, inventory)
        if cluster.is_environment
        and is_yaml_safe(cluster.name)
        and len(cluster.name) <= _MAX_NAME_LENGTH
    ]
    hints = [_rebase_hint(hint, directory) for hint in find_hints(tree, discovery, inventory)]
    unchecked = [target.route for target in inventory.targets if target.reason]
    used = [item for item in clusters if item.workloads or any(map(item.contains, unchecked))]
    if used:
        hints = [hint for hint in hints if _concerns_any(hint, used, clusters)]
    text = "\n".join(map(str, _iter_lines(used, hints)))
    try:
        file = parse_config_text(text, defaults.root, CONFIG_FILE_NAME, directory)
        load_config(ProjectInputs(defaults.root, (directory,), file), defaults.plugins)
    except ConfigError:
        # A detected node profile may be invalid, or have the name of another one.
        versions = [hint for hint in hints if hint.key == "kubernetes"]
        text = "\n".join(map(str, _iter_lines(used, versions)))
    return f"{text}\n"


def _rebase_hint(hint: Hint, directory: str) -> Hint:
    return hint._replace(value=posixpath.relpath(hint.value, directory)) if hint.is_path else hint


def _iter_lines(
    clusters: Sequence[Cluster], hints: Sequence[Hint]
) -> Iterator[AnnotatedLine | str]:
    owners = {hint: _find_owners(hint, clusters) for hint in hints}
    shared = [hint for hint in hints if not owners[hint]]
    yield _build_version_line(shared, "")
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
    if clusters:
        yield "\n# With `complete: true`, a PriorityClass that is not in Git is an error."
        yield "clusters:"
    for cluster in clusters:
        own = [hint for hint in hints if cluster in owners[hint]]
        yield AnnotatedLine(f"  - name: {format_flow_value(cluster.name)}", cluster.evidence)
        yield f"{_INDENT}complete: false"
        if any(hint.key == "kubernetes" for hint in own):
            yield _build_version_line(own, _INDENT)
        if any(hint.key == "nodes" for hint in own):
            yield from _iter_list("nodes", [*own, *shared], _INDENT)
        yield from _iter_list("context", own if len(clusters) > 1 else shared, _INDENT)


def _find_owners(hint: Hint, clusters: Sequence[Cluster]) -> list[Cluster]:
    """Return the clusters that a hint is named after or deployed to, unless that is all of them."""
    words = _split_words(f"{hint.name}/{posixpath.splitext(hint.route.file)[0]}")
    named = [cluster for cluster in clusters if _split_words(cluster.name) <= words]
    # nodes/prod-eu.yaml belongs to prod-eu, and not also to prod.
    owners = [
        cluster
        for cluster in named
        if not any(_split_words(cluster.name) < _split_words(other.name) for other in named)
    ] or [cluster for cluster in clusters if cluster.contains(hint.route)]
    return owners if len(owners) < len(clusters) else []


def _concerns_any(hint: Hint, used: Sequence[Cluster], clusters: Sequence[Cluster]) -> bool:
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
    return AnnotatedLine(f'{indent}kubernetes: "{version}"', comment)


def _iter_list(key: str, hints: Sequence[Hint], indent: str) -> Iterator[AnnotatedLine | str]:
    unique = [*{hint.value: hint for hint in hints if hint.key == key}.values()]
    if unique:
        yield f"{indent}{key}:"
    for hint in unique[:_MAX_NODES] if key == "nodes" else unique:
        line = f"{indent}  - {format_flow_value(hint.value)}"
        yield line if hint.is_path else AnnotatedLine(line, f"from {hint.route.file}")
