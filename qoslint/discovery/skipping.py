"""The targets that discovery itself must render, whatever is selected.

These are the ones that can define or change other targets. `project.demand` later asks for those
that the selection needs.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from qoslint.gitops.objects import DATA_KINDS, GITOPS_KINDS
from qoslint.render.options import RenderOptions
from qoslint.render.records import ChartSpec, Overlay
from qoslint.render.summary import GITOPS_KEYWORDS
from qoslint.render.target import RenderResult, RenderTarget
from qoslint.source.stream import CRD_KIND
from qoslint.targets.checkout import Checkout
from qoslint.targets.local_dependencies import DEPENDENCY_FILES

# Kustomize has a kind Kustomization too, so that of Flux is recognized by its API group.
_DEPLOYER_KINDS = GITOPS_KINDS - DATA_KINDS - {"Kustomization"}


class DiscoveryNeeds(NamedTuple):
    """The objects, apart from GitOps objects, that other targets are known to depend on."""

    has_api_tests: bool = False
    """Whether a chart looks for CRDs."""
    data_names: frozenset[str] = frozenset()
    """The names of the ConfigMaps and Secrets that Flux reads."""


class TargetSkipper:
    """The decision whether the summary of a target is enough."""

    def __init__(self, checkout: Checkout, options: RenderOptions) -> None:
        """Start with no required targets."""
        self._checkout = checkout
        self._is_fetching = options.fetch.enabled
        self._required: set[str] = set()
        self.needs = DiscoveryNeeds()

    def require(self, targets: Iterable[RenderTarget]) -> None:
        """Stop skipping these targets."""
        self._required.update(map(_identify_group, targets))

    def start_round(
        self, results: Sequence[RenderResult], references: Iterable[tuple[str, str]]
    ) -> None:
        """Record what the previous round needs: CRDs, and ConfigMaps or Secrets by (kind, name)."""
        self.needs = DiscoveryNeeds(
            self.needs.has_api_tests or any(result.output.tested_groups for result in results),
            self.needs.data_names.union(name for _, name in references),
        )

    def can_skip(self, result: RenderResult) -> bool:
        """Return whether a summarized target can stay unrendered."""
        target, summary = result.target, result.summary
        if summary is None or _identify_group(target) in self._required:
            return False
        if summary.has_any_kind(_DEPLOYER_KINDS) or summary.keywords & GITOPS_KEYWORDS:
            return False
        needs = self.needs
        if needs.has_api_tests and CRD_KIND in summary.kinds and not target.is_standalone_chart:
            return False
        has_data = summary.has_any_kind(DATA_KINDS)
        if needs.data_names and has_data and self._may_be_referenced(result):
            return False
        return not (self._is_fetching and self._may_lack_sources(result))

    def _may_be_referenced(self, result: RenderResult) -> bool:
        spec, names = result.target.spec, self.needs.data_names
        if not isinstance(spec, ChartSpec):
            return True
        if any(name.startswith(spec.release) for name in names):
            return True
        texts = [self._checkout.read_text(file) or "" for file in result.inputs]
        texts += (layer.text for layer in spec.layers)
        return any(name in text for text in texts for name in names)

    def _may_lack_sources(self, result: RenderResult) -> bool:
        """Return whether a render may name a source to fetch, whose content is not summarized."""
        spec = result.target.spec
        if isinstance(spec, Overlay) and self._checkout.find_inputs(spec).omissions:
            return True
        files = (file for file in result.inputs if file.endswith(DEPENDENCY_FILES))
        return any("repository" in (self._checkout.read_text(file) or "") for file in files)


def _identify_group(target: RenderTarget) -> str:
    """The renders of a standalone chart go together: one that fails is replaced by another."""
    return target.file if target.is_standalone_chart else target.id
