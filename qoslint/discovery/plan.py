"""The plan: each target of a project, with its inputs, what deploys it and what it contains.

The plan is plain data. To render more of its targets, or to render one again, a stage needs the
`Scanner` that made it.
"""

from __future__ import annotations

from collections.abc import Hashable, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from types import MappingProxyType
from typing import NamedTuple

from qoslint.core.span import FileLine
from qoslint.discovery.graph import DeploymentGraph
from qoslint.discovery.layout import RepositoryLayout
from qoslint.render.parsing import UnreadReason
from qoslint.render.records import ValuesLayer
from qoslint.render.summary import TargetSummary
from qoslint.render.target import CommandSpec, RenderTarget
from qoslint.source.document import (
    Document,
    DocumentKey,
    InvalidDocument,
    RenderInfo,
    Route,
    Source,
)
from qoslint.source.locations import FileSourceMap
from qoslint.source.remote import RemoteSource


class TargetStatus(NamedTuple):
    """A target, and the outcome of rendering it."""

    name: str
    route: Route
    files: tuple[str, ...]
    """The files that declare the target. It is reported at the last one."""
    inputs: tuple[str, ...]
    """The files that it reads or would have read."""
    declared_by: DocumentKey | None
    reason: UnreadReason | None = None
    """The category of the failure; None if it rendered."""
    failure: str = ""
    missing_values: Mapping[str, InvalidDocument] = MappingProxyType({})
    """See `RenderResult.missing_values`."""
    definition: RenderTarget | None = None
    """None if the target could not be resolved."""
    summary: TargetSummary | None = None
    """Set only if the target was skipped."""
    content: Hashable = None
    """A value that is equal at two revisions only if the output is."""
    blocked_by: str = ""
    """See `RenderResult.blocked_by`."""
    layers: tuple[ValuesLayer, ...] = ()
    """The local values of a chart that could not be resolved."""
    found_paths: tuple[str, ...] = ()
    """See `UnresolvedTarget.found_paths`."""
    is_remote: bool = False
    """Whether it could not be resolved because it is in another repository."""

    @property
    def document(self) -> Document:
        """An empty document, to which findings about the target as a whole can refer."""
        file, variant, destination = self.route
        source_id = f"{self.name}, {self.route}"
        info = RenderInfo(
            self.name,
            FileSourceMap({source_id: file}),
            variant=variant,
            destination=destination,
            declared_by=self.declared_by,
        )
        return Document(Source(source_id, file, "", info), 0, 1, {})


@dataclass(frozen=True)
class Plan:
    """The targets of one revision, and the clusters that they are deployed to."""

    targets: tuple[TargetStatus, ...]
    graph: DeploymentGraph
    layout: RepositoryLayout
    missing_sources: Mapping[RemoteSource, FileLine] = field(default_factory=dict)
    """The remote sources that any target needs, each with its first reference."""

    @cached_property
    def skipped(self) -> list[tuple[TargetStatus, TargetSummary]]:
        """The targets of which only a summary is known."""
        return [(target, target.summary) for target in self.targets if target.summary]

    @cached_property
    def unrendered(self) -> list[TargetStatus]:
        """The targets that failed to render, in whole or in part."""
        return [target for target in self.targets if target.reason]

    @property
    def failed_routes(self) -> frozenset[Route]:
        """The routes of the local targets that failed, whose objects are missing."""
        return frozenset(target.route for target in self.unrendered if not target.is_remote)

    @property
    def command_inputs(self) -> set[str]:
        """The inputs of the commands that failed or did not run."""
        files: set[str] = set()
        for target in self.unrendered:
            if target.definition and isinstance(target.definition.spec, CommandSpec):
                files.update(target.definition.spec.inputs)
        return files

    @cached_property
    def detected_variants(self) -> Mapping[str, frozenset[str]]:
        """The variants that come from `values-*.yaml` files or Fleet, by declaring file."""
        variants: dict[str, frozenset[str]] = {}
        for target in filter(None, (item.definition for item in self.targets)):
            if target.variant and not target.is_configured and target.deployer in ("", "Fleet"):
                variants[target.file] = variants.get(target.file, frozenset()) | {target.variant}
        return variants
