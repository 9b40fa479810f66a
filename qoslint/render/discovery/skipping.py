"""Detection of the targets that cannot affect a cluster other than their own.

The decision is made from the text of the inputs. A false match only costs a render.
"""

from __future__ import annotations

import json
import posixpath
import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import cache
from typing import NamedTuple

from qoslint.core.fields import get_str
from qoslint.render.discovery.failures import find_failed_inputs
from qoslint.render.discovery.graph import DeploymentGraph, RouteFilter
from qoslint.render.errors import RenderError
from qoslint.render.gitops.objects import DEPLOYING_KINDS, GITOPS_KINDS, GitOpsObject
from qoslint.render.helm.values import merge_layers
from qoslint.render.pipeline.checkout import Checkout
from qoslint.render.records import ChartSpec, Overlay, ValuesLayer
from qoslint.render.target import RenderOutput, RenderResult, RenderTarget

_VALUE = r"""["']?: *["']?"""
_DEPLOYER = re.compile(
    rf"kind{_VALUE}(?:Application|ApplicationSet|ArgoCD)\b"
    r"|argocd-cm|argoproj\.io/secret-type|kubeConfig"
    r"|(?:kustomize\.toolkit\.fluxcd|fluxcd\.controlplane|helm\.cattle)\.io/v"
    # The templates of a remote chart may be unavailable, but its name and values are not.
    r"|repoURL|clusterCredentials|argocd-apps|flux-instance|flux2-sync"
)
_REFERABLE = re.compile(
    r"source\.\w+\.fluxcd\.io/v|(?:configMap|secret)Generator" rf"|apiVersion{_VALUE}v1\b"
)
_REFERABLE_KINDS = (GITOPS_KINDS - DEPLOYING_KINDS) | {"HelmChart"}
_KIND = re.compile(rf"kind{_VALUE}(\w+)|(configMap|secret)Generator")
_NAME = re.compile(rf"name{_VALUE}([\w.-]+)")
_CHART = re.compile(rf"chart{_VALUE}([\w./-]+)")


class _TextSummary(NamedTuple):
    is_deployer: bool
    kinds: frozenset[str]
    """In lower case."""
    names: frozenset[str]
    """The names in a text that may define a Flux source, ConfigMap or Secret."""
    charts: frozenset[str]
    """The last path segment of each `chart` field."""


def _summarize_text(text: str) -> _TextSummary:
    return _TextSummary(
        _DEPLOYER.search(text) is not None,
        frozenset("".join(groups).lower() for groups in _KIND.findall(text)),
        frozenset(_NAME.findall(text) if _REFERABLE.search(text) else ()),
        frozenset(map(_get_last_segment, _CHART.findall(text))),
    )


def _get_last_segment(path: str) -> str:
    return posixpath.basename(posixpath.normpath(path))


class TargetSkipper:
    """The choice of targets that a run for one cluster does not render."""

    def __init__(self, checkout: Checkout, charts: Iterable[str], is_needed: RouteFilter) -> None:
        """Store the arguments. `charts` are the directories of the local charts."""
        self._checkout = checkout
        self._local_charts = frozenset(map(_get_last_segment, charts))
        self._is_needed = is_needed
        self._summarize_file = cache(lambda file: _summarize_text(checkout.read_text(file) or ""))
        self._graph = DeploymentGraph()
        self._references: set[tuple[str, str]] = set()
        self._raw_releases: set[str] = set()
        self._needs_crds = False

    def start_round(
        self,
        graph: DeploymentGraph,
        objects: Collection[GitOpsObject],
        results: Sequence[RenderResult],
    ) -> None:
        """Record what the objects and results of the previous round need from other targets."""
        self._graph = graph
        defined = {(obj.document.source.route, obj.kind, obj.name) for obj in objects}
        self._references = {
            (kind.lower(), name)
            for obj in objects
            if obj.kind != "HelmRelease"
            or self._is_needed(obj.document.source.route, graph)
            or _DEPLOYER.search(obj.document.text)
            for kind, name in _iter_references(obj.data.get("spec"))
            if (obj.document.source.route, kind, name) not in defined
        }
        # A release in a failed build is checked as written, unless another build of it succeeds.
        self._raw_releases = {
            file
            for file, readers in find_failed_inputs(results, self._checkout).readers.items()
            if any(self._is_needed(reader.route, graph) for reader in readers)
            and "helmrelease" in self._summarize_file(file).kinds
        }
        # Without a graph, a chart sees the CRDs of all targets.
        self._needs_crds = not graph.evidence and any(r.output.tested_groups for r in results)

    def skip(self, target: RenderTarget) -> RenderResult | None:
        """Return a placeholder for a target, or None if it must be rendered.

        The placeholder claims the inputs, which would otherwise look undeployed.
        """
        spec, checkout, output = target.spec, self._checkout, RenderOutput()
        if self._is_needed(target.route, self._graph):
            return None
        texts = [json.dumps((target.post_renderers, target.variables), default=dict)]
        if isinstance(spec, Overlay) and not (inputs := checkout.find_inputs(spec)).errors:
            files = [*inputs.files]
            files += (file for chart in inputs.charts for file in checkout.list_chart_files(chart))
            texts.append(json.dumps(spec.additions, default=dict))
            # Remote bases are still fetched, so that their text can be searched.
            omitted = (item.to_error() for item in inputs.omissions if not item.is_secret)
            output = RenderOutput(omitted=tuple(omitted))
        elif isinstance(spec, ChartSpec):
            files = [*checkout.list_chart_files(spec.directory)]
            files += (item.file for item in spec.layers if not (item.path or item.is_generated))
            texts += (f"{item.name}: {item.value}" for item in spec.parameters)
            texts += map(_get_values_text, spec.layers)
        else:
            return None
        summaries = [*map(self._summarize_file, files), *map(_summarize_text, texts)]
        if self._is_influential(target, summaries) or any(
            file in self._raw_releases or file.endswith(".tgz") for file in files
        ):
            return None
        resolved = filter(None, map(checkout.resolve, files))
        return RenderResult(target, (*files, *resolved), output=output, is_skipped=True)

    def _is_influential(self, target: RenderTarget, summaries: Sequence[_TextSummary]) -> bool:
        kinds = {kind for item in summaries for kind in item.kinds}
        # A release makes a root an entry point, and a local chart deployed.
        if not kinds.isdisjoint(("helmrelease", "helmchart")) and (
            not target.deployer or any(item.charts & self._local_charts for item in summaries)
        ):
            return True
        return (
            any(item.is_deployer for item in summaries)
            or (self._needs_crds and "customresourcedefinition" in kinds)
            or any(
                name in wanted  # Kustomize may add a prefix or suffix.
                for item in summaries
                for name in item.names
                for kind, wanted in self._references
                if kind in item.kinds
            )
        )


def _get_values_text(layer: ValuesLayer) -> str:
    """Return the text of a layer without the GitOps object that contains it."""
    with suppress(RenderError):
        return json.dumps(merge_layers([layer])).replace('\\"', '"') if layer.path else layer.text
    return layer.text


def _iter_references(value: object) -> Iterator[tuple[str, str]]:
    """Yield the (kind, name) of each reference to a source, ConfigMap or Secret."""
    if isinstance(value, dict):
        kind = get_str(value, "kind")
        if kind in _REFERABLE_KINDS:
            yield kind, get_str(value, "name")
        value = [item for key, item in value.items() if key != "values"]
    for item in value if isinstance(value, list) else ():
        yield from _iter_references(item)
