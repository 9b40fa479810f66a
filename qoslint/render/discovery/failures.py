"""The consequences of render failures: which ones count, and which inputs they invalidate."""

from __future__ import annotations

import posixpath
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from qoslint.core.fields import get_field
from qoslint.core.findings import OBJECT, Notice
from qoslint.core.text import format_count, join_truncated
from qoslint.render.discovery.graph import DeploymentGraph, is_sample
from qoslint.render.discovery.result import RenderBatch, TargetStatus
from qoslint.render.errors import FileLine, RenderError
from qoslint.render.kustomize.references import KUSTOMIZATION_FILE_NAMES
from qoslint.render.parsing import ParsedFile, UnreadReason
from qoslint.render.pipeline.checkout import Checkout
from qoslint.render.pipeline.context import RenderContext
from qoslint.render.records import ChartSpec, Overlay
from qoslint.render.remote.references import is_fetchable
from qoslint.render.target import CommandSpec, RenderResult, RenderTarget, UnresolvedTarget
from qoslint.source.remote import RemoteSource, strip_mounts

_DEPLOYER = re.compile(
    r"""kind"?: *["']?(?:Application|FluxInstance)|kustomize\.toolkit\.fluxcd\.io/v"""
)
"""Matches text, even a template or invalid YAML, that may declare an entry point."""
_PATCH_FIELDS = (
    "components",
    "patches",
    "patchesJson6902",
    "patchesStrategicMerge",
    "replacements",
    "transformers",
)


class FailedInputs(NamedTuple):
    """The files that failed targets would have read."""

    readers: Mapping[str, Sequence[RenderTarget]]
    """The failed targets by file."""
    patchers: Mapping[str, RenderTarget]
    """For each file, a failed build that may have patched its objects."""


def find_failed_inputs(results: Iterable[RenderResult], checkout: Checkout) -> FailedInputs:
    """Collect the inputs of the kustomizations and charts that did not render."""
    readers = defaultdict(list)
    patchers = {}
    for target in (result.target for result in results if result.errors):
        files: Iterable[str] = ()
        if isinstance(target.spec, Overlay):
            inputs = checkout.find_inputs(target.spec)
            files = inputs.files
            contents = (target.spec.additions, *(i.data for i in inputs.kustomizations.values()))
            if any(get_field(content, key) for content in contents for key in _PATCH_FIELDS):
                patchers.update({file: target for file in files if file != target.file})
        elif isinstance(target.spec, ChartSpec):
            files = checkout.list_chart_files(target.directory)
        elif isinstance(target.spec, CommandSpec):
            files = target.spec.inputs
        for file in files:
            readers[file].append(target)
    return FailedInputs(dict(readers), patchers)


def apply_failures(
    batch: RenderBatch,
    graph: DeploymentGraph,
    failed: FailedInputs,
    context: RenderContext,
    *,
    report_undeployed: bool,
) -> RenderBatch:
    """Drop the failures of undeployed targets, and the output that depends on a failed build."""
    possible_entries = {
        result.target.id
        for result in batch.results
        if result.failures
        and graph.is_undeployed(result.target.route)
        and _is_possible_entry(result.target, context.checkout)
    }

    def is_optional(target: RenderTarget | UnresolvedTarget) -> bool:
        if isinstance(target, RenderTarget) and (
            target.id in possible_entries or target.is_configured
        ):
            return False
        return graph.is_undeployed(target.route)

    pinned = {(item.name, item.route) for item in batch.unresolved if item.is_other_revision}

    def downgrade_uncertain(result: RenderResult) -> RenderResult:
        if result.target.is_other_revision or (result.target.name, result.target.route) in pinned:
            return downgrade_failures(result, ". It deploys another Git revision, which may differ")
        return downgrade_failures(result) if result.target.id in possible_entries else result

    results = [*map(downgrade_uncertain, _withhold_dependents(batch.results, failed, context))]
    files = {r.target.id: [r.target.file, *r.inputs, *r.unread] for r in batch.results}
    for file, readers in failed.readers.items():
        for reader in readers:
            files[reader.id].append(file)
    statuses = (
        *(
            TargetStatus(
                r.target.name,
                r.target.route,
                _describe_failure(r),
                r.is_skipped,
                tuple(files[r.target.id]),
            )
            for r in results
        ),
        *(
            TargetStatus(item.name, item.route, item.message, files=item.files)
            for item in batch.unresolved
        ),
    )
    ignored: list[RenderTarget | UnresolvedTarget] = [
        *(result.target for result in results if result.failures and is_optional(result.target)),
        *filter(is_optional, batch.unresolved),
    ]
    unresolved = tuple(
        item for item in _confirm_errors(batch.unresolved, graph, failed) if not is_optional(item)
    )
    return batch._replace(
        results=tuple(
            result._replace(
                failures=(), parsed_files=tuple(map(mark_undeployed, result.parsed_files))
            )
            if is_optional(result.target)
            else result
            for result in results
            if result.inputs or not is_optional(result.target)
        ),
        unresolved=unresolved,
        failures=tuple(context.report_unresolved(unresolved)),
        undeployed_failures=tuple(
            failure
            for result in batch.results
            if result.failures and is_optional(result.target)
            for failure in downgrade_failures(result, ". It is not deployed").failures
            if failure.reason is UnreadReason.UNSUPPORTED
        ),
        notices=(*batch.notices, *_report_ignored(ignored if report_undeployed else ())),
        graph=graph,
        statuses=statuses,
        missing_sources=_find_missing_sources(batch, context.checkout),
        raw_inputs={
            file: UnreadReason.UNDEPLOYED
            if all(map(is_optional, readers))
            else UnreadReason.RAW_INPUT
            for file, readers in failed.readers.items()
        },
    )


def add_undeployed_parse_errors(batch: RenderBatch, plain: Mapping[str, ParsedFile]) -> RenderBatch:
    """Add the invalid inputs of undeployed targets that failed for another reason first."""
    renders = (item.source.rendered for item in batch.undeployed_failures)
    reported = {file for render in renders if render for file in render.inputs}
    errors = (
        item._replace(reason=reason)
        for file, reason in batch.raw_inputs.items()
        if reason is UnreadReason.UNDEPLOYED and file in plain and file not in reported
        for item in plain[file].invalid
        if item.reason is None
    )
    return batch._replace(undeployed_failures=(*batch.undeployed_failures, *errors))


def _confirm_errors(
    unresolved: Sequence[UnresolvedTarget], graph: DeploymentGraph, failed: FailedInputs
) -> Iterator[UnresolvedTarget]:
    """Keep `is_error` only for objects that are deployed as they were read, from this revision."""
    uncertain = {*failed.patchers, *(i.route.file for i in unresolved if i.is_other_revision)}
    has_other_content = any(item.deployer == "GitRepository" for item in unresolved)
    for item in unresolved:
        is_certain = graph.find_clusters(item.route) and item.route.file not in uncertain
        yield item if is_certain and not has_other_content else item._replace(is_error=False)


def _find_missing_sources(
    batch: RenderBatch, checkout: Checkout
) -> Mapping[RemoteSource, FileLine]:
    references = [(item.remote, FileLine(item.file, item.line)) for item in batch.unresolved]
    references += [
        (error.remote, checkout.find_reference(result.target, FileLine(error.file, error.line)))
        for result in batch.results
        for error in (*result.errors, *result.output.omitted)
    ]
    return {
        remote.source: location
        for remote, location in sorted(references, key=lambda pair: pair[1], reverse=True)
        if remote and remote.source and is_fetchable(remote.source)
    }


def _is_possible_entry(target: RenderTarget, checkout: Checkout) -> bool:
    """Return whether a failed standalone target might be an entry point."""
    if target.deployer or target.is_configured:
        return False
    names = target.directory.split("/")
    return "bootstrap" in names or (
        (isinstance(target.spec, ChartSpec) or "clusters" in names)
        and has_deployer_input(target, checkout)
    )


def mark_undeployed(parsed: ParsedFile) -> ParsedFile:
    """Make the parse errors of a text warnings, unless it may be an entry point.

    A broken entry point deploys nothing, so it only looks unused.
    """
    if parsed.invalid:
        source = parsed.invalid[0].source
        is_kustomization = (
            not source.rendered and posixpath.basename(source.path) in KUSTOMIZATION_FILE_NAMES
        )
        if not is_sample(source.path) and (is_kustomization or _DEPLOYER.search(source.text)):
            return parsed
    reason = UnreadReason.UNDEPLOYED
    invalid = tuple(item._replace(reason=item.reason or reason) for item in parsed.invalid)
    return parsed._replace(invalid=invalid, reason=parsed.reason and reason)


def has_deployer_input(target: RenderTarget, checkout: Checkout) -> bool:
    """Return whether a chart or kustomization appears to contain objects that deploy others."""
    files = (
        checkout.find_inputs(target.spec).files
        if isinstance(target.spec, Overlay)
        else checkout.list_chart_files(target.directory)
    )
    return any(_DEPLOYER.search(checkout.read_text(file) or "") for file in files)


def _withhold_dependents(
    results: Sequence[RenderResult], failed: FailedInputs, context: RenderContext
) -> Iterator[RenderResult]:
    """Discard output that was rendered from the raw inputs of a failed build."""
    errors = {result.target.id: result.errors for result in results}
    for result in results:
        target = result.target
        if target.deployer:
            parent = failed.patchers.get(target.file)
            if parent and not parent.deployer and target.deployer != "HelmRelease":
                parent = None  # An unused overlay must not hide an entry point that it includes.
        else:
            readers = () if target.is_configured else failed.readers.get(target.file, ())
            parent = next((item for item in readers if item.deployer and not item.caveat), None)
        if parent is None:
            yield result
        elif target.deployer or not result.errors:
            if all(error.remote for error in errors[parent.id]):
                # Nothing is broken, and fetching the parent's sources is the remedy for both.
                yield context.fail(target, errors[parent.id][0])._replace(inputs=result.inputs)
                continue
            error = RenderError(f"it is part of {parent.name}", target.file, target.line)
            withheld = context.fail(target._replace(caveat="That target did not render"), error)
            yield withheld._replace(inputs=result.inputs)


def _describe_failure(result: RenderResult) -> str:
    if result.errors:
        return strip_mounts(result.errors[0].message)
    return result.failures[0].message.replace(OBJECT, "it") if result.failures else ""


def _report_ignored(targets: Sequence[RenderTarget | UnresolvedTarget]) -> Iterator[Notice]:
    if targets:
        names = join_truncated((target.name for target in targets), len(targets))
        yield Notice(
            f"{format_count(len(targets), 'undeployed target')} did not render: {names}. "
            "See `qoslint clusters -v`.",
            targets[0].file,
        )


def downgrade_failures(result: RenderResult, suffix: str = "") -> RenderResult:
    """Make failures warnings, for a target that may never be rendered in this way."""
    failures = (
        item._replace(reason=UnreadReason.UNSUPPORTED, message=item.message + suffix)
        if item.reason is UnreadReason.RENDER_FAILED
        else item
        for item in result.failures
    )
    return result._replace(failures=tuple(failures))
