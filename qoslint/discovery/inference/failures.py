"""The consequences of render failures: which are findings, and which inputs become doubtful.

Repositories hold charts and kustomizations that were never meant to render on their own, such as a
scaffold that a script completes. A failure is therefore a finding only if something shows that the
target must render. Any other failure is *optional*, and the target is listed as unchecked.

A failure also casts doubt on the files that the target would have read. Suppose that overlays/prod
patches the HelmRelease in base/release.yaml, and does not build. The release could still be
rendered from that file, but without the patch, so the release's output is withheld.
"""

from __future__ import annotations

import posixpath
import re
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from functools import lru_cache
from typing import TYPE_CHECKING, NamedTuple

from qoslint.core.fields import get_field
from qoslint.core.findings import Notice
from qoslint.core.gaps import Cause
from qoslint.core.span import FileLine
from qoslint.discovery.inference.graph import DeploymentGraph, FailedInputs
from qoslint.gitops.objects import find_deploying_kinds
from qoslint.remote.references import is_fetchable
from qoslint.render.errors import RenderError
from qoslint.render.kustomize.kustomization import PATCH_FIELDS, InputRole
from qoslint.render.parsing import ParsedFile, UnreadReason
from qoslint.render.records import ChartSpec, Overlay, list_values_files
from qoslint.render.target import CommandSpec, RenderResult, RenderTarget, UnresolvedTarget
from qoslint.source.document import InvalidDocument
from qoslint.source.path_roles import SAMPLE_ROLES, find_directory_role
from qoslint.source.paths import is_under_any
from qoslint.source.remote import RemoteSource
from qoslint.source.worktree import KUSTOMIZATION_FILE_NAMES

if TYPE_CHECKING:
    from qoslint.targets.checkout import Checkout
    from qoslint.targets.context import RenderContext

_ENTRY_POINT_KINDS = frozenset({"Application", "ApplicationSet", "FluxInstance", "Kustomization"})
_BROKEN_FILE = re.compile(
    r"syntax error|(?:cannot|does not|unable to) parse|yaml: |invalid YAML|MalformedYAML"
    r"|unknown field|already registered id|no such file|does not exist",
    re.IGNORECASE,
)
"""Matches the message of a syntax error, a duplicate object or a missing local file."""
_MODIFYING_FIELDS = (*PATCH_FIELDS, "components", "replacements", "transformers")


def is_file_error(message: str) -> bool:
    """Return whether a render error is about a broken file, which no values or script can fix."""
    return _BROKEN_FILE.search(message) is not None


def find_failed_inputs(results: Iterable[RenderResult], checkout: Checkout) -> FailedInputs:
    """Collect the inputs of the kustomizations and charts that did not render."""
    readers = defaultdict(list)
    patchers = {}
    in_use: set[str] = set()
    for result in results:
        if not result.errors:
            continue
        target = result.target
        has_patches = _has_patches(target, checkout)
        is_abandoned = _is_broken_standalone_overlay(result)
        for file in list_target_inputs(target, checkout):
            readers[file].append(target)
            if has_patches and file != target.file:
                patchers[file] = target
            # An unused overlay must not hide an included entry point outside its directory.
            if not is_abandoned or not is_under_any([target.directory], file):
                in_use.add(file)
    return FailedInputs(dict(readers), patchers, frozenset(readers.keys() - in_use))


def _is_broken_standalone_overlay(result: RenderResult) -> bool:
    if result.target.deployer or not isinstance(result.target.spec, Overlay):
        return False
    return any(failure.reason is Cause.RENDER_FAILED for failure in result.failures)


def list_target_inputs(target: RenderTarget, checkout: Checkout) -> Collection[str]:
    """Return the files that a kustomization, chart or command reads. Nothing is rendered."""
    match target.spec:
        case Overlay():
            return checkout.find_inputs(target.spec).files
        case ChartSpec():
            return checkout.list_chart_files(target.directory)
        case CommandSpec():
            return target.spec.inputs
    return ()


def _has_patches(target: RenderTarget, checkout: Checkout) -> bool:
    if not isinstance(target.spec, Overlay):
        return False
    kustomizations = checkout.find_inputs(target.spec).kustomizations.values()
    contents = (target.spec.additions, *(item.data for item in kustomizations))
    return any(get_field(content, key) for content in contents for key in _MODIFYING_FIELDS)


@dataclass(frozen=True)
class _FailurePolicy:
    """The decision whether a target must render."""

    graph: DeploymentGraph
    checkout: Checkout
    named: frozenset[str]
    """The PATH arguments."""
    has_working_target: bool

    def is_optional(self, result: RenderResult, failure: InvalidDocument) -> bool:
        """Return whether a failure only leaves its target unchecked, and is not a finding."""
        target, graph = result.target, self.graph
        if failure.is_optional:
            return True
        if self.is_requested(target):
            return False
        is_error = failure.reason is Cause.RENDER_FAILED
        if is_error and self._is_environment_overlay(target):
            return False
        if graph.evidence:
            return True
        # Without an entry point, nothing tells the deployed targets from the others.
        if target.deployer or not is_error or not self.has_working_target:
            return False
        if isinstance(target.spec, Overlay) and self.checkout.find_inputs(target.spec).errors:
            return False
        return not is_file_error(failure.message)

    def is_requested(self, target: RenderTarget) -> bool:
        """Return whether the target is deployed, or a PATH names its directory or an input."""
        if target.is_configured or self.graph.is_deployed(target.route):
            return True
        paths = (target.directory or ".", target.file, *list_target_inputs(target, self.checkout))
        return not self.named.isdisjoint(paths)

    def _is_environment_overlay(self, target: RenderTarget) -> bool:
        return (
            isinstance(target.spec, Overlay)
            and not target.deployer
            and bool(self.graph.variants.find(target.route))
            and not self.graph.is_ignored(target.route)
        )


class TargetOutcomes(NamedTuple):
    """The targets of a round, and their deployment graph."""

    results: Sequence[RenderResult]
    unresolved: Sequence[UnresolvedTarget]
    graph: DeploymentGraph


class ClassifiedFailures(NamedTuple):
    """The targets after `classify_failures`. See `RenderBatch` for the fields."""

    results: tuple[RenderResult, ...]
    unresolved: tuple[UnresolvedTarget, ...]
    failures: tuple[InvalidDocument, ...]
    missing_sources: Mapping[RemoteSource, FileLine]
    raw_inputs: Mapping[str, StrEnum]


def classify_failures(
    outcomes: TargetOutcomes, failed: FailedInputs, context: RenderContext, named: frozenset[str]
) -> ClassifiedFailures:
    """Decide which failures count, and drop the output that depends on a failed build.

    `named` holds the PATH arguments.
    """
    has_working_target = any(not result.errors for result in outcomes.results)
    policy = _FailurePolicy(outcomes.graph, context.checkout, named, has_working_target)

    explained = [context.explain_fetch_failures(result) for result in outcomes.results]
    results = _withhold_dependents(explained, failed, context)
    pinned = _find_pinned_targets(outcomes)
    results = _downgrade_other_revisions(results, pinned)
    unresolved = tuple(_confirm_errors(outcomes, pinned, failed))
    loaded = [target for target in unresolved if not target.digest]
    return ClassifiedFailures(
        results=tuple(_classify_result(result, policy) for result in results),
        unresolved=unresolved,
        failures=tuple(_report_unresolved(loaded, policy, context)),
        missing_sources=_find_missing_sources(outcomes, context.checkout),
        raw_inputs=_classify_raw_inputs(failed, policy),
    )


def report_stubbed_files(
    result: RenderResult,
    graph: DeploymentGraph,
    is_certainly_missing: Callable[[str], bool],
    context: RenderContext,
) -> RenderResult:
    """Add a failure or an assumption for the missing generator inputs of a build.

    Whoever applies a standalone target may create the file first, as may a pipeline if Git ignores
    the file.
    """
    target, failures, notices = result.target, [], []
    for path, entry in result.output.stubbed_files:
        if graph.is_deployed(target.route) and is_certainly_missing(path):
            error = RenderError(f"generator input {path} does not exist", *entry)
            failures.append(context.report_omitted(target, error))
        else:
            message = f"Missing generator input is assumed to be empty: {path}."
            notices.append(Notice(message, *entry))
    output = result.output._replace(assumptions=(*result.output.assumptions, *notices))
    return result._replace(failures=(*result.failures, *failures), output=output)


def _find_pinned_targets(outcomes: TargetOutcomes) -> set[str]:
    """Return the ids of the targets that deploy a revision other than the checked files."""
    reported = {
        (item.name, item.route)
        for item in outcomes.unresolved
        if item.failure_kind is Cause.OTHER_REVISION
    }
    targets = (result.target for result in outcomes.results)
    return {
        item.id for item in targets if item.is_other_revision or (item.name, item.route) in reported
    }


def _downgrade_other_revisions(
    results: Iterable[RenderResult], pinned: Collection[str]
) -> Iterator[RenderResult]:
    for result in results:
        if result.failures and result.target.id in pinned:
            yield downgrade_failures(result, ". It deploys another Git revision, which may differ")
        else:
            yield result


def _report_unresolved(
    unresolved: Sequence[UnresolvedTarget], policy: _FailurePolicy, context: RenderContext
) -> Iterator[InvalidDocument]:
    for target, failure in zip(unresolved, context.report_unresolved(unresolved), strict=True):
        is_named = target.is_configured or not policy.named.isdisjoint(target.files)
        yield replace(
            failure,
            inputs=list_unresolved_inputs(target, context.checkout),
            is_optional=policy.graph.is_unreached(target.route) and not is_named,
        )


def list_unresolved_inputs(target: UnresolvedTarget, checkout: Checkout) -> tuple[str, ...]:
    """Return a target's values files and, after a certain failure, its other local inputs."""
    files = list_values_files(target.layers)
    if not target.is_certain:
        return files
    chart = () if target.directory is None else checkout.list_chart_files(target.directory)
    return (*files, *target.found_paths, *chart)


def _classify_raw_inputs(failed: FailedInputs, policy: _FailurePolicy) -> dict[str, StrEnum]:
    """Return, for each input of a failed target, the reason not to check the file as written."""
    reasons: dict[str, StrEnum] = {}
    for file, readers in failed.readers.items():
        is_needed = not policy.graph.evidence or any(map(policy.is_requested, readers))
        reasons[file] = Cause.RAW_INPUT if is_needed else UnreadReason.UNREACHED
    return reasons


def _classify_result(result: RenderResult, policy: _FailurePolicy) -> RenderResult:
    target = result.target
    if not (result.parsed_files or result.failures):
        return result
    if policy.graph.evidence and not policy.is_requested(target):
        result = result._replace(parsed_files=tuple(map(mark_unreached, result.parsed_files)))
    inputs: list[str] = []
    if result.errors:
        inputs += list_target_inputs(target, policy.checkout)
        if isinstance(target.spec, ChartSpec):
            inputs += list_values_files(target.spec.layers)
    failures = (
        replace(item, inputs=tuple(inputs), is_optional=policy.is_optional(result, item))
        for item in result.failures
    )
    return result._replace(failures=tuple(failures))


def _confirm_errors(
    outcomes: TargetOutcomes, pinned: Collection[str], failed: FailedInputs
) -> Iterator[UnresolvedTarget]:
    """Keep a failure certain only if the failing object is deployed unchanged.

    `pinned` has the ids of the targets that deploy another revision.
    """
    graph = outcomes.graph
    # The source id of an output is the id of its target, with ": NAME" for one of several.
    pinned_outputs = tuple(f"{target_id}: " for target_id in pinned)
    for item in outcomes.unresolved:
        may_differ = item.route.file in failed.patchers or graph.is_example(item.route)
        if item.declared_by:
            may_differ |= f"{item.declared_by[0]}: ".startswith(pinned_outputs)
            # A path that is missing here may be meant for elsewhere, unless the object is deployed.
            may_differ |= bool(item.missing_paths) and graph.is_unreached(item.route)
        if item.is_certain and may_differ:
            yield item._replace(failure_kind=Cause.UNSUPPORTED)
        else:
            yield item


def _find_missing_sources(
    outcomes: TargetOutcomes, checkout: Checkout
) -> Mapping[RemoteSource, FileLine]:
    """Return each source that can be fetched, with the line of its first reference."""
    references = [(item.remote, FileLine(item.file, item.line)) for item in outcomes.unresolved]
    for result in outcomes.results:
        for error in (*result.errors, *result.output.omitted):
            location = checkout.find_reference(result.target, FileLine(error.file, error.line))
            references.append((error.remote, location))

    sources = {}
    # In descending order, so that the first line is assigned last.
    for remote, location in sorted(references, key=lambda pair: pair[1], reverse=True):
        if remote and remote.source and is_fetchable(remote.source):
            sources[remote.source] = location
    return sources


def mark_unreached(parsed: ParsedFile) -> ParsedFile:
    """Turn the parse errors of a file into warnings, unless the file may be an entry point.

    A broken entry point deploys nothing, and so merely looks unused.
    """
    if parsed.invalid:
        source = parsed.invalid[0].source
        is_kustomization = (
            not source.rendered and posixpath.basename(source.path) in KUSTOMIZATION_FILE_NAMES
        )
        is_sample = find_directory_role(source.path, SAMPLE_ROLES) is not None
        if not is_sample and (is_kustomization or _find_deployer_kinds(source.text)):
            return parsed
    reason = UnreadReason.UNREACHED
    invalid = tuple(replace(item, reason=item.reason or reason) for item in parsed.invalid)
    return parsed._replace(invalid=invalid, reason=reason if parsed.reason else None)


def find_deployers(target: RenderTarget, checkout: Checkout) -> set[str]:
    """Return the kinds of deploying objects that a target appears to contain."""
    files = list_target_inputs(target, checkout)
    if isinstance(target.spec, Overlay):  # A patch or its selector only mentions a kind.
        roles = checkout.find_inputs(target.spec).files
        files = [file for file in files if roles[file] is InputRole.BASE]
    return {kind for file in files for kind in _find_deployer_kinds(checkout.read_text(file) or "")}


@lru_cache(maxsize=256)  # Many targets share their inputs.
def _find_deployer_kinds(text: str) -> frozenset[str]:
    return find_deploying_kinds(text) & _ENTRY_POINT_KINDS


def _withhold_dependents(
    results: Sequence[RenderResult], failed: FailedInputs, context: RenderContext
) -> Iterator[RenderResult]:
    """Discard output that was rendered from the raw inputs of a failed build."""
    errors = {result.target.id: result.errors for result in results}
    for result in results:
        parent = _find_failed_parent(result.target, failed)
        if parent is None:
            yield result
        elif result.errors and not result.target.deployer:
            continue  # The target is standalone only because its parent failed.
        else:
            yield _withhold_result(result, parent, errors[parent.id], context)


def _find_failed_parent(target: RenderTarget, failed: FailedInputs) -> RenderTarget | None:
    """Return a failed build that could have changed the target's declaration or its output."""
    if target.deployer:
        parent = failed.patchers.get(target.file)
        if parent and not parent.deployer and target.deployer != "HelmRelease":
            return None  # An unused overlay must not hide an included entry point.
        return parent
    if target.is_configured:
        return None
    for reader in failed.readers.get(target.file, ()):
        if reader.deployer and not reader.caveat:
            return reader
    return None


def _withhold_result(
    result: RenderResult,
    parent: RenderTarget,
    parent_errors: Sequence[RenderError],
    context: RenderContext,
) -> RenderResult:
    target = result.target
    if all(error.remote for error in parent_errors):
        # Nothing is broken, and fetching the parent's sources is the remedy for both.
        withheld = context.fail(target, parent_errors[0])
    else:
        error = RenderError(f"it is part of {parent.name}", target.file, target.line)
        withheld = context.fail(target._replace(caveat="That target did not render"), error)
        # The failure of the parent is the finding.
        failures = tuple(replace(item, is_optional=True) for item in withheld.failures)
        withheld = withheld._replace(failures=failures)
    # A comparison must still notice an edit to the target.
    return withheld._replace(
        inputs=result.inputs,
        is_skipped=result.is_skipped,
        digest=result.digest,
        blocked_by=parent.file,
    )


def downgrade_failures(result: RenderResult, suffix: str = "") -> RenderResult:
    """Turn failures into warnings, for a target that may never be rendered in this way."""
    failures = []
    for failure in result.failures:
        if failure.reason is Cause.RENDER_FAILED:
            message = failure.message + suffix
            failure = replace(failure, reason=Cause.UNSUPPORTED, message=message)
        failures.append(failure)
    return result._replace(failures=tuple(failures))
