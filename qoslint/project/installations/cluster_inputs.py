"""The renders that depend on which targets a configured cluster has.

    clusters: [{name: prod, namespace: shop, paths: [web/base, charts/db]}]

Only the plan shows whether prod already has an overlay of web/base, and which renders of charts/db
it gets. Discovery therefore runs again, to build the base and to render the chart into shop.
"""

from __future__ import annotations

import os
import posixpath
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

from qoslint.cluster.membership.router import ClusterRouter
from qoslint.config.loader import Config
from qoslint.discovery.targets import Plan
from qoslint.renderers.kustomize.references import walk_includes
from qoslint.renderers.options import RenderOptions
from qoslint.renderers.records import ChartSpec, Overlay
from qoslint.renderers.target import RenderTarget
from qoslint.source.files.paths import is_under_any, iter_parents


def add_cluster_inputs(options: RenderOptions, config: Config, plan: Plan) -> RenderOptions:
    """Return the options with the bases to build, and the namespaces that clusters give charts."""
    if not any(spec.declared for spec in config.clusters):
        return options
    router = ClusterRouter(config.clusters, plan.graph, plan.detected_variants)
    namespaces = {}
    for target in filter(None, (item.definition for item in plan.targets)):
        if isinstance(target.spec, ChartSpec) and not target.deployer:
            specs = [spec for spec in config.clusters if is_under_any(spec.context, target.file)]
            specs = [spec for spec in (*specs, *router.list_specs(target.route)) if spec.declared]
            is_agreed = len({spec.namespace for spec in specs}) == 1
            if is_agreed and any(spec.is_namespace_stated for spec in specs):
                namespaces[target.route] = specs[0].namespace
    bases = tuple(_iter_listed_bases(plan, router, config.root))
    return options._replace(cluster_namespaces=namespaces, listed_bases=bases)


def _iter_listed_bases(plan: Plan, router: ClusterRouter, root: Path) -> Iterator[RenderTarget]:
    """Yield a build of each base for the clusters that list it, and get nothing from it yet."""
    kustomizations = plan.layout.kustomizations
    listed: dict[str, dict[str, str]] = defaultdict(dict)
    for file in sorted(plan.layout.kustomization_files):
        base = posixpath.dirname(file)
        is_buildable = base in kustomizations and kustomizations[base].get("kind") != "Component"
        for spec, path in router.iter_entries(file):
            # If a deployer names the directory, a build without its patches would be a guess.
            if path in (base, file) and is_buildable and base not in plan.graph.deployments:
                listed[spec.name][base] = file
    for key, spec in router.declared.items():
        bases = listed[spec.name]
        # Under --config-from, a missing path may be an overlay that the change renames.
        if not bases or not all(os.path.lexists(root / path) for path in spec.paths):
            continue
        used = list_cluster_inputs(plan, router, spec.name)
        for base in bases:
            used |= set(walk_includes([base], kustomizations)) - {base}
        for base in sorted(bases.keys() - used):
            name, file = f"{base} ({spec.name})", bases[base]
            yield RenderTarget(name, file, Overlay(base), destination=key, is_configured=True)


def list_cluster_inputs(plan: Plan, router: ClusterRouter, cluster: str) -> set[str]:
    """Return the files that the targets of a cluster read, and all their parent directories."""
    files: set[str] = set()
    for target in plan.targets:
        if cluster in router.find_names(target.route):
            files.update(target.files, target.inputs)
    return files.union(*map(iter_parents, files))
