"""The workloads that a deployed chart loses because no `---` separates them from the next object.

A tool may keep one of two joined objects in a manifest, but none does so in Helm's output. So the
loss is certain if Git shows that the chart is deployed, and has all the values that it gets.
"""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.manifests.kinds import KindRegistry
from qoslint.core.results.findings import Location, LostWorkloads, ObjectId
from qoslint.core.results.gaps import Gap, LostObject
from qoslint.core.results.verdicts import DeploymentStatus
from qoslint.core.span import get_line_span
from qoslint.discovery.inference.deployment_status import DeploymentStatuses
from qoslint.discovery.targets import TargetStatus
from qoslint.project.state import ProjectState
from qoslint.renderers.records import ChartSpec
from qoslint.source.files.remote import is_mounted
from qoslint.source.separators import find_missing_separator


def iter_deployed_losses(state: ProjectState) -> Iterator[LostWorkloads]:
    """Yield what each template of the selected releases certainly loses."""
    for target in state.selected.plan.targets:
        for gap in target.separator_gaps:
            lost = list(_iter_workloads(gap, state.config.plugins.kinds))
            if not (lost and _is_output_deployed(target, gap, state)):
                continue
            location, line = _locate_separator(target, gap, lost, state)
            if clusters := state.selector.list_failure_clusters(target.route):
                yield LostWorkloads(
                    objects=lost,
                    gap=(gap.cause, gap.subject),
                    location=location,
                    line=line,
                    clusters=clusters,
                    release=ObjectId(target.document.source.id, 0, ()),
                    namespace=target.namespace or "",
                )


def _iter_workloads(gap: Gap, kinds: KindRegistry) -> Iterator[LostObject]:
    for group, obj in gap.missing_objects:
        kind = kinds.find(group, obj.kind)
        if kind and (kind.templates or kind.roles or kind.built_by):
            yield obj


def _is_output_deployed(target: TargetStatus, gap: Gap, state: ProjectState) -> bool:
    """Return whether a chart is deployed, and nothing that qoslint assumes may join its objects."""
    release = target.definition
    if release is None or not isinstance(release.spec, ChartSpec):
        return False
    # A PATH does not count, because a script may pass other values to the chart that it names.
    statuses = DeploymentStatuses(state.discovery.plan.graph, named=frozenset())
    if statuses.find_for_target(release, ()) is not DeploymentStatus.DEPLOYED:
        return False
    if target.missing_values or release.doubts or target.reason:
        return False  # A value is made up or unreadable, or a dependency is missing.
    if release.is_configured and release.spec.is_standalone:
        return False  # The user has stated only some of the values.
    if target.route in state.discovery.guessed_routes:
        return False
    return not (release.spec.has_lookup and "lookup" in (state.read_text(gap.file or "") or ""))


def _locate_separator(
    target: TargetStatus, gap: Gap, lost: list[LostObject], state: ProjectState
) -> tuple[Location, int | None]:
    """Return the place to report, and the line of the template above which the `---` belongs."""
    file = gap.file or ""
    text = None if is_mounted(file) else state.read_text(file)
    if text is None:  # The template is in a download or an archive.
        assert target.definition is not None
        file, number = target.definition.declared_at
        return Location(file, get_line_span(state.read_text(file) or "", number), exact=False), None
    line = find_missing_separator(text, lost)
    return Location(file, get_line_span(text, line or 0)), line
