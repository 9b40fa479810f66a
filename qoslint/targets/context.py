"""Shared render context and failure reporting."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from types import MappingProxyType
from typing import NamedTuple

from qoslint.core.findings import OBJECT, FieldPart, Location, Remark
from qoslint.core.gaps import Cause
from qoslint.core.span import FileLine, format_field_path, get_at_path, get_line_span
from qoslint.gitops.argocd.clusters import has_placeholder_word
from qoslint.gitops.argocd.options import RESTRICTION_ERROR, RESTRICTION_HELP
from qoslint.remote.store import FetchFailure
from qoslint.render.errors import RendererDownloadError, RenderError, RendererUnavailableError
from qoslint.render.helm.error_keys import find_named_key
from qoslint.render.helm.sourcemap.value_keys import locate_key_in_layers
from qoslint.render.helm.values import merge_layers
from qoslint.render.parsing import INVALID_OUTPUT_HELP, KindFilter
from qoslint.render.records import ChartSpec, Overlay
from qoslint.render.target import (
    MissingPath,
    MissingValue,
    RenderOutput,
    RenderResult,
    RenderTarget,
    UnresolvedTarget,
)
from qoslint.source.document import (
    InvalidDocument,
    LocationQuery,
    RemoteDependency,
    RenderInfo,
    Source,
    SourceMap,
)
from qoslint.source.loader import AliasBudget
from qoslint.source.locations import FileSourceMap, locate_query
from qoslint.source.path_roles import is_vendored
from qoslint.source.remote import MOUNT_ROOT, is_mounted, split_mount, strip_mounts
from qoslint.source.worktree import WorkTree
from qoslint.targets.checkout import Checkout
from qoslint.targets.renderers import Renderers
from qoslint.targets.source_maps import follow_layer

_LOOKUP_CAVEAT = "The template calls `lookup`, which finds nothing without a cluster"
_LOOKUP_HELP = "To have the release checked, set the values that the chart would look up."


class RenderContext(NamedTuple):
    """The state shared by all renders of a run."""

    tree: WorkTree
    checkout: Checkout
    renderers: Renderers
    kind_filter: KindFilter
    alias_budget: AliasBudget
    source_map: SourceMap
    """The source map for all rendered documents."""
    fetch_errors: Mapping[str, FetchFailure] = MappingProxyType({})
    """The reason why a remote source could not be fetched, by id. Empty while rendering."""

    def relocate(self, target: RenderTarget, location: Location, at_version: bool) -> Location:
        """Return a location that the user can edit: behind symlinks, and not in a remote source."""
        if is_mounted(location.file):
            file, line = self.checkout.find_reference(
                target, FileLine(location.file, 1), at_version=at_version
            )
            span = get_line_span(self.checkout.read_text(file) or "", line)
            location = replace(
                location, file=file, span=span, exact=False, remote_file=location.file
            )
        return replace(location, file=self.tree.resolve(location.file) or location.file)

    def relocate_notice(self, target: RenderTarget, notice: Remark) -> Remark:
        """Move a notice about a fetched file to the line that refers to the remote source."""
        if notice.file is None or not is_mounted(notice.file):
            return notice
        file, line = self.checkout.find_reference(target, FileLine(notice.file, 1))
        return replace(notice, message=strip_mounts(notice.message), file=file, line=line)

    def fail(self, target: RenderTarget, *errors: RenderError) -> RenderResult:
        """Return the result of a target that failed with `errors`."""
        failures = tuple(self._iter_failures(target, errors))
        return RenderResult(target, failures=failures, output=RenderOutput(errors=errors))

    def fail_at_declaration(self, target: RenderTarget, error: Exception) -> RenderResult:
        """Return the result of a target that failed with an error that has no location."""
        result = self.fail(target, RenderError(str(error), target.file, target.line))
        if not isinstance(error, RendererUnavailableError):
            return result
        # A commit must be possible offline. Elsewhere, a run that rendered nothing must not pass.
        is_optional = isinstance(error, RendererDownloadError) and self.renderers.is_hook
        failure = replace(result.failures[0], reason=Cause.NO_RENDERER, is_optional=is_optional)
        return result._replace(failures=(failure,))

    def report_omitted(self, target: RenderTarget, error: RenderError) -> InvalidDocument:
        """Represent a dependency that a partial render left out as an invalid document."""
        [invalid] = self._iter_failures(target, [error])
        message, _ = self._describe_failure(error.message, error.remote)
        return replace(invalid, message=f"{OBJECT} is only partly rendered: {message}")

    def explain_fetch_failures(self, result: RenderResult) -> RenderResult:
        """Return the result with the download error in each failure that lacks a remote source."""
        sources = (item.remote.source for item in result.failures if item.remote)
        if not any(source and source.id in self.fetch_errors for source in sources):
            return result
        if result.errors:
            return result._replace(failures=self.fail(result.target, *result.errors).failures)
        omitted = [self.report_omitted(result.target, error) for error in result.output.omitted]
        return result._replace(failures=(*omitted, *result.failures[len(omitted) :]))

    def report_missing(
        self, target: RenderTarget, value: MissingValue, inputs: tuple[str, ...]
    ) -> InvalidDocument:
        """Represent a Helm value that the target needs as an invalid document."""
        key, file, line, depends_on_lookup = value
        error = RenderError(key, file, line, depends_on_lookup=depends_on_lookup)
        [invalid] = self._iter_failures(target, [error])
        message = f"{OBJECT} does not render without {value.key}, which no values file sets"
        return replace(invalid, message=message, inputs=inputs, depends_on_values=True)

    def report_unresolved(self, targets: Sequence[UnresolvedTarget]) -> Iterator[InvalidDocument]:
        """Represent each unresolved target as an invalid document, at the line to edit."""
        fields = [*dict.fromkeys(target.field for target in targets if target.field)]
        traced = dict(zip(fields, self.source_map.locate(fields), strict=True))
        for target in targets:
            message, remote = self._describe_failure(target.message, target.remote)
            if target.layers and remote:
                message += ". Only the quantities and PriorityClass names in its values are checked"
            location = FileLine(target.file, target.line)
            if target.field and (origin := traced[target.field]).exact:
                location = FileLine(origin.file, origin.span.start.line)
            reason = self._classify_remote(target, remote) if remote else target.failure_kind
            if target.needs_program and not remote:
                reason = Cause.NEEDS_PROGRAM
            if error := _find_values_error(target):  # The values fail with any chart.
                message, remote = self._describe_failure(error.message, None)
                location, reason = FileLine(error.file, error.line), Cause.RENDER_FAILED
            files = tuple(dict.fromkeys((*target.files, location.file)))
            invalid = self._build_invalid_document(target, message, location, reason, files)
            # A change cannot remove a file from another revision.
            missing = () if target.is_pinned and not target.is_certain else target.missing_paths
            located = tuple((item.path, self._locate_path(item, target)) for item in missing)
            if reason is Cause.OTHER_REVISION:  # The target is rendered, but from other files.
                advice = reason.remedy.format(revisions=[target.revision])
                message = (
                    f"{OBJECT} deploys revision '{target.revision}', "
                    "but the working tree was checked instead"
                )
                invalid = replace(invalid, message=message, help=advice)
            yield replace(invalid, remote=remote, missing_paths=located)

    def _locate_path(self, missing: MissingPath, target: UnresolvedTarget) -> Location:
        file, line = target.file, missing.line
        if target.field and missing.field:
            [origin] = self.source_map.locate([target.field._replace(path=missing.field)])
            if origin.exact:
                file, line = origin.file, origin.span.start.line
        file = self.tree.resolve(file) or file
        return Location(file, get_line_span(self.checkout.read_text(file) or "", line))

    def _iter_failures(
        self, target: RenderTarget, errors: Iterable[RenderError]
    ) -> Iterable[InvalidDocument]:
        for error in errors:
            caveat = "" if _is_independent_of_placeholders(target, error) else target.caveat
            if error.depends_on_lookup:
                caveat = _LOOKUP_CAVEAT
            local_reason = Cause.UNSUPPORTED if caveat else Cause.RENDER_FAILED
            reason = self._classify_remote(target, error.remote) if error.remote else local_reason
            message, remote = self._describe_failure(error.message, error.remote)
            source_id, inner = split_mount(error.file)
            if source_id:
                position = f"{inner}:{error.line}" if error.line else inner
                message += f" (remote file {position})"
            message = f"{message}. {caveat}" if caveat else message
            location = self.checkout.find_reference(target, FileLine(error.file, error.line))
            if target.declaration and self.checkout.read_text(location.file) is None:
                location = target.declaration  # Flux generates a missing kustomization.
            key_advice, key_line = self._locate_named_key(target, error)
            files = {location.file, key_line.file} if key_line else {location.file}
            invalid = self._build_invalid_document(
                target, message, key_line or location, reason, tuple(sorted(files))
            )
            advice = ""
            if RESTRICTION_ERROR in message:
                advice = RESTRICTION_HELP
            elif caveat == _LOOKUP_CAVEAT:  # The named key may be right, such as a Secret's name.
                advice = _LOOKUP_HELP
            elif key_advice:
                advice = key_advice
            elif source_id and error.cause and not caveat:
                advice = "Adapt your values to this version of the chart, or use another version."
            elif error.cause and error.cause.is_invalid_output:
                advice = (
                    f"{INVALID_OUTPUT_HELP} A line number in the message refers to that output."
                )
            yield replace(
                invalid,
                help=advice,
                remote=remote,
                depends_on_values=error.cause is not None,
                is_excused=reason is Cause.FETCH_FAILED and self._is_missing(remote),
            )

    def _locate_named_key(
        self, target: RenderTarget, error: RenderError
    ) -> tuple[str, FileLine | None]:
        """Return advice about the values key that an error names, and the line that sets the key.

        Nothing is returned for an expression in the repository's own template, which may be wrong.
        """
        if not (isinstance(target.spec, ChartSpec) and error.cause):
            return "", None
        is_third_party = is_mounted(error.file) or is_vendored(error.file)
        if error.cause.expression and not is_third_party:
            return "", None
        key = find_named_key(error.cause, target.spec.layers)
        if not key:
            return "", None
        is_empty = get_at_path(merge_layers(target.spec.layers), key) in (None, "")
        verb = "Set" if is_empty else "Change or remove"
        advice = f"{verb} the value `{format_field_path(key)}`."
        layer, _ = locate_key_in_layers(target.spec.layers, key, FieldPart.KEY)
        if is_empty and layer.document and layer.document.source.rendered:
            return advice, None  # The parent usually lacks the value too, so trials find nothing.
        step = follow_layer(layer, key, self.checkout.read_text)
        found = locate_query(step) if isinstance(step, LocationQuery) else step
        if is_mounted(found.file):
            return "", None
        return advice, FileLine(found.file, found.span.start.line)

    def _is_missing(self, remote: RemoteDependency | None) -> bool:
        failure = self.fetch_errors.get(remote.source.id) if remote and remote.source else None
        return failure is not None and failure.is_missing

    def _classify_remote(
        self, target: RenderTarget | UnresolvedTarget, remote: RemoteDependency
    ) -> Cause:
        if not remote.source or remote.source.id not in self.fetch_errors:
            return Cause.REMOTE
        # The real installer would not find the source either.
        if self._is_missing(remote) and (target.deployer or target.is_configured):
            return Cause.RENDER_FAILED
        return Cause.FETCH_FAILED

    def _describe_failure(
        self, message: str, remote: RemoteDependency | None
    ) -> tuple[str, RemoteDependency | None]:
        """Return the message and source to report. After a fetch, the advice to fetch is gone."""
        if remote and (source := remote.source):
            name = f"{source.title} {source.ref or source.range}".rstrip()
            failed = RemoteDependency(name, source=source)
            if source.id in self.fetch_errors:
                return f"cannot fetch {name}: {self.fetch_errors[source.id].message}", failed
            if self.tree.is_directory(f"{MOUNT_ROOT}/{source.id}"):
                return f"the referenced chart or path is missing or unreadable in {name}", failed
        return strip_mounts(message), remote

    def _build_invalid_document(
        self,
        target: RenderTarget | UnresolvedTarget,
        message: str,
        location: FileLine,
        reason: Cause,
        affected_files: tuple[str, ...],
    ) -> InvalidDocument:
        file, line = self.tree.resolve(location.file) or location.file, location.line
        text = self.checkout.read_text(file) or ""
        key = f"{target.name}, {target.file}, not rendered: {file}:{line}: {message}"
        render_info = RenderInfo(
            target.name, FileSourceMap({key: file}), affected_files, declared_by=target.declared_by
        )
        source = Source(key, target.file, text, render_info)
        full_message = f"{OBJECT} is not rendered: {message}"
        return InvalidDocument(
            source,
            0,
            get_line_span(text, line),
            full_message,
            reason=reason,
            route=target.route,
            file=file,
        )


def _is_independent_of_placeholders(target: RenderTarget, error: RenderError) -> bool:
    """Return whether the target has placeholders, but would get `error` with any values."""
    if error.remote or error.cause:
        return False
    if error.file in (target.file, target.declared_at.file):
        return False
    spec = target.spec
    if isinstance(spec, ChartSpec):
        is_template = any(item.file == error.file and "${" in item.text for item in spec.layers)
        return bool(target.fleet_reason or spec.has_unknown_values) and not is_template
    is_literal = isinstance(spec, Overlay) and not has_placeholder_word(str(spec.additions))
    return bool(target.fleet_reason) and is_literal


def _find_values_error(target: UnresolvedTarget) -> RenderError | None:
    """Return the syntax error in a local values file of a remote chart, or None."""
    files = [item for item in target.layers if item.is_file]
    try:
        merge_layers([item for item in files if not item.file.endswith(".gotmpl")])
    except RenderError as error:
        return error
    return None
