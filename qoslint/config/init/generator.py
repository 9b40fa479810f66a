"""Assembly of the annotated `.qoslint.yaml` that `qoslint init` proposes."""

from __future__ import annotations

import posixpath
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from qoslint.config.annotated_yaml import (
    AnnotatedLine,
    comment_out,
    format_flow_value,
    is_yaml_safe,
)
from qoslint.config.file import parse_config_text
from qoslint.config.init.charts import (
    build_chart_lines,
    detect_chart_environments,
    mark_render_failures,
)
from qoslint.config.init.clusters import (
    ClusterLayout,
    ProposedCluster,
    build_path_lines,
    choose_cluster_layout,
)
from qoslint.config.init.scan import RepositoryScan
from qoslint.config.init.sections import (
    DetectedVersion,
    ExportedFile,
    ProposedNode,
    build_context_lines,
    build_injector_lines,
    build_node_lines,
    build_remote_lines,
    build_version_line,
    detect_exported_files,
    detect_nodes,
    detect_versions,
)
from qoslint.config.loader import Config, load_config
from qoslint.config.lookup import CONFIG_FILE_NAME, ProjectInputs
from qoslint.core.errors import ConfigError
from qoslint.model.clusters.cluster import assemble_clusters
from qoslint.model.clusters.inventory import Inventory
from qoslint.model.clusters.spec import build_kind_filter
from qoslint.model.clusters.variants import infer_variants
from qoslint.render.discovery.scanner import discover_documents
from qoslint.render.pipeline.runner import SharedRenders
from qoslint.source.paths import is_under_any
from qoslint.source.worktree import WorkTree

_INDENT = "    "
_MIN_CLUSTERS = 2


class _ClusterHints(NamedTuple):
    """The versions, nodes and exported files detected in the repository."""

    versions: list[DetectedVersion]
    nodes: list[ProposedNode]
    exported: list[ExportedFile]


def _build_default_version(
    clusters: Sequence[ProposedCluster], hints: _ClusterHints
) -> Iterator[AnnotatedLine]:
    """Yield the top-level `kubernetes` line, unless every cluster has its own."""
    if not clusters or not all(
        _select_cluster_hints(cluster, hints, clusters).versions for cluster in clusters
    ):
        yield build_version_line(_select_shared_hints(hints, clusters).versions)


def _build_default_nodes(
    clusters: Sequence[ProposedCluster], hints: _ClusterHints
) -> Iterator[AnnotatedLine]:
    """Yield the top-level `nodes` list, unless every cluster has its own."""
    if not clusters or not all(
        _select_cluster_hints(cluster, hints, clusters).nodes for cluster in clusters
    ):
        yield from build_node_lines(_select_shared_hints(hints, clusters).nodes)


def _select_shared_hints(
    hints: _ClusterHints, clusters: Sequence[ProposedCluster]
) -> _ClusterHints:
    """Return the hints that belong to no particular cluster."""
    return _ClusterHints(
        [hint for hint in hints.versions if not _find_owners(hint.file, hint.name, clusters)],
        [hint for hint in hints.nodes if not _find_owners(hint.file, hint.name, clusters)],
        [hint for hint in hints.exported if not _find_owners(hint.file, "", clusters)],
    )


def _build_cluster_lines(layout: ClusterLayout, hints: _ClusterHints) -> Iterator[AnnotatedLine]:
    """Yield the `clusters` section, commented out if the layout is uncertain."""
    if not layout.clusters:
        yield from _build_suggested_clusters(layout)
        return
    is_multi_cluster = len(layout.clusters) >= _MIN_CLUSTERS
    reason = "what each of them has, and what decides about its pods, is read together"
    yield AnnotatedLine(
        "clusters:", reason if is_multi_cluster else "with them each run reads all that decides"
    )
    shared_hints = _select_shared_hints(hints, layout.clusters)
    for cluster in layout.clusters:
        cluster_hints = _select_cluster_hints(cluster, hints, layout.clusters)
        yield from build_path_lines(cluster)
        if cluster_hints.versions:
            yield build_version_line(cluster_hints.versions, _INDENT)
        if is_multi_cluster:
            yield from build_context_lines(cluster_hints.exported, shared_hints.exported, _INDENT)
        else:
            yield from build_context_lines(shared_hints.exported, [], _INDENT)
        yield _build_complete_line()
        if cluster_hints.nodes:
            yield from build_node_lines([*cluster_hints.nodes, *shared_hints.nodes], _INDENT)


def _build_suggested_clusters(layout: ClusterLayout) -> Iterator[AnnotatedLine]:
    suggestions = [
        cluster for cluster in layout.suggestions if is_yaml_safe(cluster.name, *cluster.paths)
    ]
    if not suggestions:
        example = format_flow_value([{"name": "prod", "paths": ["."]}])
        yield AnnotatedLine(f"clusters: {example}", layout.reason, enabled=False)
        return
    lines = (line for cluster in suggestions for line in build_path_lines(cluster))
    yield from comment_out([AnnotatedLine("clusters:", layout.reason), *lines])


def _build_complete_line() -> AnnotatedLine:
    reason = (
        "true if these files hold all PriorityClasses, LimitRanges and RuntimeClasses of it, which "
        "no file tells: one that is missing is then an error"
    )
    return AnnotatedLine(f"{_INDENT}complete: false", reason)


def _select_cluster_hints(
    cluster: ProposedCluster, hints: _ClusterHints, clusters: Sequence[ProposedCluster]
) -> _ClusterHints:
    def is_owned(file: str, name: str) -> bool:
        return cluster in _find_owners(file, name, clusters)

    return _ClusterHints(
        [hint for hint in hints.versions if is_owned(hint.file, hint.name)],
        [hint for hint in hints.nodes if is_owned(hint.file, hint.name)],
        [hint for hint in hints.exported if is_owned(hint.file, "")],
    )


def _find_owners(
    file: str, name: str, clusters: Sequence[ProposedCluster]
) -> list[ProposedCluster]:
    """Match a hint to clusters by name, then by path; empty if there is only one cluster."""
    if len(clusters) < _MIN_CLUSTERS:
        return []
    names = {name, posixpath.splitext(posixpath.basename(file))[0], *file.split("/")[:-1]}
    by_name = [cluster for cluster in clusters if cluster.name in names]
    return by_name or [cluster for cluster in clusters if is_under_any([*cluster.paths], file)]


_HEADER = """\
# Settings of qoslint, as `qoslint init` proposes them. Behind each line stands why it is there;
# what is commented out is not known, and the line says how to find out.
"""


def generate_config(defaults: Config) -> str:
    """Generate a `.qoslint.yaml` for the project of `defaults`, a config without a file.

    The result always loads, and covers every pod that is checked without it.
    """
    scan = _scan_repository(defaults)
    environments = tuple(detect_chart_environments(scan))
    charts = tuple(build_chart_lines(environments))
    while any(line.enabled for line in charts) and (config := _try_load([charts], defaults)):
        # Render the proposed environments and disable the charts that fail.
        rescan = _scan_repository(config)
        verified = tuple(mark_render_failures(environments, rescan.discovery))
        if verified == environments:
            scan = rescan
            break
        environments, charts = verified, tuple(build_chart_lines(verified))
    layout = choose_cluster_layout(scan, lambda lines: _try_load([charts, lines], defaults))
    hints = _ClusterHints(
        list(detect_versions(scan)), list(detect_nodes(scan)), list(detect_exported_files(scan))
    )
    clusters, _ = assemble_clusters(defaults.clusters, scan.inventory)
    sections = (
        tuple(_build_default_version(layout.clusters, hints)),
        tuple(build_remote_lines(scan)),
        tuple(_build_cluster_lines(layout, hints)),
        tuple(_build_default_nodes(layout.clusters, hints)),
        tuple(build_injector_lines(clusters)),
        charts,
    )
    return _format_config(_disable_invalid_sections(filter(None, sections), defaults))


def _scan_repository(config: Config) -> RepositoryScan:
    kinds = config.plugins.kinds
    tree = WorkTree(config.root)
    kind_filter = build_kind_filter(kinds, config.clusters)
    discovery = discover_documents(tree, ["."], kind_filter, config.rendering, SharedRenders())
    inventory = Inventory(discovery, kinds)
    return RepositoryScan(
        tree, discovery, inventory, tuple(infer_variants(config.clusters[0], inventory))
    )


def _disable_invalid_sections(
    sections: Iterable[Sequence[AnnotatedLine]], defaults: Config
) -> list[Sequence[AnnotatedLine]]:
    """Comment out each section that fails to load together with the preceding ones."""
    accepted: list[Sequence[AnnotatedLine]] = []
    for section in sections:
        is_valid = _try_load([*accepted, section], defaults) is not None
        accepted.append(section if is_valid else tuple(comment_out(section)))
    return accepted


def _try_load(sections: Iterable[Sequence[AnnotatedLine]], defaults: Config) -> Config | None:
    try:
        file = parse_config_text(_format_config(sections), defaults.root, CONFIG_FILE_NAME, "")
        loaded = load_config(ProjectInputs(defaults.root, (".",), file), defaults.plugins)
    except ConfigError:
        return None
    default_rendering = defaults.rendering
    rendering = loaded.rendering._replace(
        renderer=default_rendering.renderer, cache=default_rendering.cache
    )
    return loaded._replace(rendering=rendering)


def _format_config(sections: Iterable[Sequence[AnnotatedLine]]) -> str:
    return _HEADER + "".join(f"\n{_format_section(section)}" for section in sections)


def _format_section(section: Iterable[AnnotatedLine]) -> str:
    return "".join(f"{line}\n" for line in section)
