"""The project's evidence about each error, from which `core.results.verdicts` decides."""

from __future__ import annotations

import posixpath
from collections.abc import Iterator, Mapping
from functools import cache, cached_property
from typing import TYPE_CHECKING

from qoslint.cluster.manifests.placeholders import has_placeholder
from qoslint.cluster.spec import build_kind_filter
from qoslint.config.rule_pages import RuleTrait
from qoslint.core.results.doubts import Doubt, DoubtKind, Doubts
from qoslint.core.results.findings import FieldRef, Location, Severity
from qoslint.core.results.verdicts import DeploymentStatus, Evidence, Fault, Loss
from qoslint.core.serialization import compute_digest
from qoslint.core.span import LineIndex, get_at_path
from qoslint.discovery.inference.deployment_status import DeploymentStatuses
from qoslint.engine.kinds import Input
from qoslint.engine.runner import Violation
from qoslint.project.evidence.guessed_layers import GuessedLayers
from qoslint.project.selection.footprint import collect_context_paths
from qoslint.project.selection.types import TargetName, get_route, name_target
from qoslint.project.state import ProjectState
from qoslint.renderers.secrets import list_placeholder_names
from qoslint.source.document import Document, InvalidDocument, Route
from qoslint.source.files.paths import PathSet

if TYPE_CHECKING:
    from qoslint.analysis.declared_claims import DeclaredClaim

_INVALID_OBJECT_RULES = ("QOS213", "QOS214")
_TEMPLATE_DEFAULTS = Doubt(
    DoubtKind.GUESSED_VALUES,
    "it depends on the default of a Template's parameter",
    "pipe the output of `oc process` to `qoslint check -`",
)


class ErrorEvidence:
    """The status and the doubts of the objects and failures of one revision."""

    def __init__(self, state: ProjectState) -> None:
        """Store the state. Nothing is computed unless there is an error."""
        self._state = state
        self._deployment_statuses = DeploymentStatuses(
            state.discovery.plan.graph, frozenset(state.selection.paths)
        )
        self._layers = GuessedLayers(state)
        self._list_printed = cache(self._find_printed_placeholders)

    def apply(self, violation: Violation) -> Violation:
        """Return the violation with its evidence, and so with its verdict."""
        rule = violation.rule
        # The user's choice is final, and a rule about changes has the base as its own evidence.
        is_final = rule.configured_severity or rule.check.kind.requires is Input.CHANGE
        if violation.severity is not Severity.ERROR or is_final:
            return violation
        document = find_subject_document(violation, self._state)
        if isinstance(document, InvalidDocument):
            guesses = self._find_guesses(get_route(document)) if document.depends_on_values else ()
            guesses += self._layers.find_doubts(document)
            evidence = self._drop_stated_version(document.evidence, get_route(document))
            return violation.with_evidence(evidence.add_doubts(*guesses))
        fault = Fault.INVALID_OBJECT if rule.page.code in _INVALID_OBJECT_RULES else Fault.RESOURCES
        doubts = violation.doubts
        if claim := violation.affected.claim:
            # A size is a request, unless the chart leaves it to whoever installs the chart.
            fault = Fault.INVALID_OBJECT if claim.may_lack_value else Fault.RESOURCES
            doubts += self.list_claim_doubts(claim, violation.location)
        evidence = Evidence(fault, doubts=doubts)
        if document is not None:
            is_only_input = self._inputs <= {_identify_input(*name_target(document))}
            evidence = evidence._replace(
                deployment_status=self._find_deployment_status(document),
                is_only_input=is_only_input,
            )
            if RuleTrait.ADMISSION in rule.page.traits:
                evidence = evidence.add_doubts(*self._iter_doubts(document, violation.ref, fault))
        return violation.with_evidence(evidence)

    def list_claim_doubts(self, claim: DeclaredClaim, location: Location) -> Doubts:
        """Return the doubts about a size. No placeholder explains one that its line spells out."""
        doubts = claim.doubts
        if not (doubts and location.exact and claim.written_size is not None):
            return doubts
        text = self._state.read_text(location.file) or ""
        line = LineIndex(text).line(location.span.start.line)
        if has_placeholder(line):
            return doubts
        return tuple(doubt for doubt in doubts if doubt.kind is not DoubtKind.PLACEHOLDER)

    def collect_for_loss(self, violation: Violation, loss: Loss) -> Evidence:
        """Return the evidence for a setting that a change keeps from its container."""
        document = find_subject_document(violation, self._state)
        if not isinstance(document, Document):
            return Evidence(Fault.RESOURCES, loss=loss)
        evidence = self.collect(document, Fault.RESOURCES)._replace(loss=loss)
        return self.drop_printed_placeholders(evidence, document) if loss.is_moved else evidence

    def collect(self, document: Document, fault: Fault) -> Evidence:
        """Return the status of an object, and the doubts about the values that it is built from."""
        target = self._state.discovery.plan.definitions.get(name_target(document))
        doubts = target.doubts if target else ()
        guesses = self._find_guesses(document.source.route)
        return Evidence(fault, self._find_deployment_status(document), (*guesses, *doubts))

    def drop_printed_placeholders(self, evidence: Evidence, document: Document) -> Evidence:
        """Remove the doubts about the placeholders that a chart prints, such as a host name."""
        doubts = []
        for doubt in evidence.doubts:
            is_placeholder = doubt.kind is DoubtKind.PLACEHOLDER
            if not (is_placeholder and doubt.digest in self._list_printed(name_target(document))):
                doubts.append(doubt)
        return evidence._replace(doubts=tuple(doubts))

    def _find_printed_placeholders(self, target: TargetName) -> set[str]:
        names: set[str] = set()
        for document in self._state.discovery.documents:
            if name_target(document) == target:
                names.update(list_placeholder_names(document.text))
        return set(map(compute_digest, names))

    def _drop_stated_version(self, evidence: Evidence, route: Route) -> Evidence:
        """Remove the doubt about the Kubernetes version, if a cluster of the route states one."""
        specs = self._state.selector.router.list_specs(route)
        if not any(spec.is_version_stated for spec in specs):
            return evidence
        doubts = (item for item in evidence.doubts if item.kind is not DoubtKind.ASSUMED_VERSION)
        return evidence._replace(doubts=tuple(doubts))

    def _find_deployment_status(self, document: Document) -> DeploymentStatus:
        source = document.source
        target = self._state.discovery.plan.definitions.get(name_target(document))
        if target and source.rendered:
            return self._deployment_statuses.find_for_target(target, source.rendered.inputs)
        # The configuration names the rest, such as snapshots, context and node profiles.
        is_discovered = source.path in self._files and not self._context.contains(source.path)
        return (
            self._deployment_statuses.find_for_file(source.path)
            if is_discovered
            else DeploymentStatus.DEPLOYED
        )

    def _iter_doubts(self, document: Document, ref: FieldRef, fault: Fault) -> Iterator[Doubt]:
        yield from self._find_guesses(document.source.route)
        if _has_template_parameter(document, ref):
            yield _TEMPLATE_DEFAULTS
        # Values that qoslint cannot read may fill a blank, but what is written here is deployed.
        is_blank = not get_at_path(document.data, (*ref.object.root, *ref.path))
        if document.source.rendered and (is_blank or fault is Fault.RESOURCES):
            yield from document.source.rendered.doubts

    def _find_guesses(self, route: Route) -> Doubts:
        if route not in self._guessed_routes:
            return ()
        reason = f"the values are guessed, and {self._guessed_routes[route]} may set others"
        return (
            Doubt(DoubtKind.GUESSED_VALUES, reason, "list them under `charts` in .qoslint.yaml"),
        )

    @cached_property
    def _guessed_routes(self) -> Mapping[Route, str]:
        return self._state.discovery.guessed_routes

    @cached_property
    def _inputs(self) -> set[TargetName]:
        """The targets that render, and the directories with plain manifests that affect pods.

        The file of a deployer that qoslint does not run counts too, unless it deploys a target.
        """
        config = self._state.config
        relevant = build_kind_filter(config.plugins.kinds, config.clusters).relevant
        inputs = set()
        for part in self._state.discovery.plan.parts:
            if part.target is None and part.summary.has_any_kind(relevant):
                inputs.add(_identify_input("", part.route))
            elif part.target and part.target.reason is None:
                inputs.add(_identify_input(part.target.name, part.route))
        for file, tool in self._state.discovery.tools.items():
            if not tool.named:
                inputs.add((file, Route(file)))
        return inputs

    @cached_property
    def _files(self) -> set[str]:
        configured = {document.source.path for document in self._state.config.extra_documents}
        return set(self._state.discovery.files) - configured

    @cached_property
    def _context(self) -> PathSet:
        return collect_context_paths(self._state.config)


def find_subject_document(
    violation: Violation, state: ProjectState
) -> Document | InvalidDocument | None:
    """Return the document that a violation harms, which need not be the one that it points at."""
    if evaluated := violation.affected.evaluated:
        return evaluated.workload.object.document
    key = violation.ref.object.source, violation.ref.object.document
    for failure in state.broken_context:
        if (failure.source.id, failure.number) == key:
            return failure
    return state.documents.get(key)


def _identify_input(name: str, route: Route) -> TargetName:
    """Return the identity of a target. The plain manifests of a directory count as one."""
    return (name, route) if name else ("", Route(posixpath.dirname(route.file)))


def _has_template_parameter(document: Document, ref: FieldRef) -> bool:
    """Return whether a parameter of an OpenShift Template reaches a field."""
    if ref.object.root[:1] != ("objects",):
        return False
    path = ref.path
    if "resources" in path:  # A request can be rejected because of the limit beside it.
        path = path[: path.index("resources") + 1]
    return "${" in str(get_at_path(document.data, (*ref.object.root, *path)))
