"""What is known about the use of each target: its row in the table of `core.results.verdicts`."""

from __future__ import annotations

import posixpath
from collections.abc import Iterable
from dataclasses import dataclass
from functools import cached_property

from qoslint.core.results.verdicts import DeploymentStatus
from qoslint.discovery.inference.graph import DeploymentGraph
from qoslint.renderers.records import ChartSpec
from qoslint.renderers.target import RenderTarget, UnresolvedTarget
from qoslint.source.document import Route
from qoslint.source.files.paths import find_enclosing
from qoslint.source.path_roles import UNUSED_ROLES, is_values_template


@dataclass(frozen=True)
class DeploymentStatuses:
    """The deployment statuses of the targets of one revision."""

    graph: DeploymentGraph
    named: frozenset[str]
    """The PATH arguments."""

    def find_for_file(self, file: str) -> DeploymentStatus:
        """Return the status of a plain manifest."""
        is_named = file in self.named or posixpath.dirname(file) in self._named_directories
        return DeploymentStatus.DEPLOYED if is_named else self._find_for_route(Route(file))

    def find_for_target(
        self, target: RenderTarget | UnresolvedTarget, inputs: Iterable[str]
    ) -> DeploymentStatus:
        """Return the status of a target that reads `inputs`. A PATH may name any of them."""
        paths = {target.route.file, target.file, *inputs}
        if isinstance(target, RenderTarget):
            paths.add(target.directory or ".")
        if target.is_configured or not self.named.isdisjoint(paths):
            return DeploymentStatus.DEPLOYED
        if isinstance(target, RenderTarget) and _has_example_values(target):
            return DeploymentStatus.IGNORED
        status = self._find_for_route(target.route)
        # Without an entry point, nothing tells the deployers in use from the others.
        if target.deployer and status in (DeploymentStatus.IN_USE, DeploymentStatus.STANDALONE):
            return DeploymentStatus.DEPLOYED
        return status

    def _find_for_route(self, route: Route) -> DeploymentStatus:
        if self.graph.is_deployed(route):
            return DeploymentStatus.DEPLOYED
        if self.graph.is_ignored(route) or self._is_in_sample(route.file):
            return DeploymentStatus.IGNORED
        if self.graph.evidence:
            return DeploymentStatus.UNREACHED
        if self.graph.variants.find(route) or self._is_under_inner_path(route.file):
            return DeploymentStatus.IN_USE
        return DeploymentStatus.STANDALONE

    def _is_under_inner_path(self, file: str) -> bool:
        """Return whether a PATH below the project's root, such as `manifests/`, has the file."""
        path = find_enclosing(file, self.named)
        return bool(path and self.graph.variants.is_inside_project(path))

    def _is_in_sample(self, file: str) -> bool:
        """Look for a sample or retired directory below the innermost PATH that has the file."""
        path = find_enclosing(file, self.named) or ""
        return self.graph.variants.find_sample_role(file, UNUSED_ROLES, path) is not None

    @cached_property
    def _named_directories(self) -> frozenset[str]:
        # In a directory with an entry point, GitOps decides what is deployed.
        return self.graph.drop_entry_directories(self.named).paths


def _has_example_values(target: RenderTarget) -> bool:
    """Return whether a chart that nothing deploys is tried with a values template."""
    layers = target.spec.layers if isinstance(target.spec, ChartSpec) else ()
    return target.is_standalone_chart and any(is_values_template(item.file) for item in layers)
