"""The choice of values files for a chart that nothing deploys or configures."""

from __future__ import annotations

import posixpath
import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence

from qoslint.core.findings import Notice
from qoslint.core.text import join_truncated
from qoslint.render.discovery.failures import downgrade_failures
from qoslint.render.discovery.result import has_deploying_object
from qoslint.render.options import RenderOptions
from qoslint.render.pipeline.checkout import Checkout
from qoslint.render.records import ChartSpec, ValuesLayer
from qoslint.render.target import RenderResult, RenderTarget
from qoslint.source.encoding import is_sops_encrypted

_VALUES_FILE = re.compile(r"values[-.](?!schema\.)([^/]+)\.ya?ml")
_CI_VALUES_FILE = re.compile(r"ci/([^/]+)-values\.ya?ml")
"""The files that chart-testing installs a chart with."""
_ENVIRONMENT = re.compile(
    r"\b(?:dev|development|integration|prod|production|qa|stage|staging|uat)\b"
)


def render_standalone(
    roots: Sequence[RenderTarget],
    render: Callable[[Sequence[RenderTarget]], list[RenderResult]],
    checkout: Checkout,
    options: RenderOptions,
) -> Iterator[RenderResult]:
    """Render each root target; render a chart again for each of its `values-*.yaml` files.

    A chart that renders with none of these is tried with its `ci/*-values.yaml`. If all clusters
    have paths, only the values files named after one of them are used.
    """
    clusters = options.path_clusters
    variants = [
        target
        for root in roots
        for target in _iter_variants(root, _VALUES_FILE, checkout, options)
        if not clusters or target.variant in clusters
    ]
    results = render([*roots, *variants])
    rendered = {result.target.file for result in results if not result.errors}
    fallbacks = [
        target
        for root in roots
        if root.file not in rendered
        for target in _iter_variants(root, _CI_VALUES_FILE, checkout, options)
    ]
    alternatives = defaultdict(list)
    for result in (*results[len(roots) :], *render(fallbacks)):
        alternatives[result.target.file].append(result)
    for default in results[: len(roots)]:
        others = alternatives[default.target.file]
        working = [result for result in others if not result.errors]
        if not working or not (default.errors or _is_base(working, clusters)):
            yield default
        if working or not default.errors:
            # A values file may be meant to be combined with others.
            yield from map(downgrade_failures, others)


def report_skipped_values(
    roots: Sequence[RenderTarget],
    results: Sequence[RenderResult],
    checkout: Checkout,
    options: RenderOptions,
) -> Iterator[Notice]:
    """Yield a notice if `render_standalone` skipped values files that name no cluster."""
    standalone = {result.target.file for result in results if not result.target.deployer}
    files = [
        target.spec.layers[0].file
        for root in roots
        if options.path_clusters and root.file in standalone
        for target in _iter_variants(root, _VALUES_FILE, checkout, options)
        if isinstance(target.spec, ChartSpec) and target.variant not in options.path_clusters
    ]
    if files:
        yield Notice(
            "Values files that are not named after a configured cluster are not checked: "
            f"{join_truncated(files)}. List them under `charts`.",
            files[0],
        )


def _iter_variants(
    root: RenderTarget, pattern: re.Pattern[str], checkout: Checkout, options: RenderOptions
) -> Iterator[RenderTarget]:
    if not isinstance(root.spec, ChartSpec) or root.is_configured:
        return
    for file in checkout.list_files(root.directory):
        name = file.removeprefix(posixpath.join(root.directory, ""))
        match = pattern.fullmatch(name)
        if match and (text := checkout.read_text(file)) is not None and not is_sops_encrypted(text):
            variant = match[1] if pattern is _VALUES_FILE else ""
            version = options.cluster_versions.get(variant, root.spec.kubernetes)
            spec = root.spec._replace(layers=(ValuesLayer(file, text),), kubernetes=version)
            yield root._replace(name=f"{root.name} ({name})", spec=spec, variant=variant)


def _is_base(variants: Sequence[RenderResult], clusters: frozenset[str]) -> bool:
    """Return whether the chart's defaults are only a base for the values of `variants`."""
    names = {result.target.variant for result in variants}
    if clusters:
        return clusters <= names
    return sum(bool(_ENVIRONMENT.search(name)) for name in names) > 1 or any(
        has_deploying_object(file) for result in variants for file in result.parsed_files
    )
