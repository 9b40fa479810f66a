"""Shared render context and failure reporting."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from qoslint.core.findings import OBJECT
from qoslint.core.span import get_line_span
from qoslint.render.errors import FileLine, RenderError
from qoslint.render.parsing import KindFilter, UnreadReason
from qoslint.render.pipeline.checkout import Checkout
from qoslint.render.pipeline.renderers import Renderers
from qoslint.render.pipeline.source_maps import FileSourceMap
from qoslint.render.target import RenderOutput, RenderResult, RenderTarget, UnresolvedTarget
from qoslint.source.document import InvalidDocument, RenderInfo, Source, SourceMap
from qoslint.source.loader import AliasBudget
from qoslint.source.worktree import WorkTree


class RenderContext(NamedTuple):
    """The state shared by all renders of a run."""

    tree: WorkTree
    checkout: Checkout
    renderers: Renderers
    kind_filter: KindFilter
    alias_budget: AliasBudget
    source_map: SourceMap
    """The source map for all rendered documents."""

    def fail(self, target: RenderTarget, *errors: RenderError) -> RenderResult:
        """Return the result of a target that failed with `errors`."""
        failures = tuple(self._iter_failures(target, errors))
        return RenderResult(target, failures=failures, output=RenderOutput(errors=errors))

    def fail_at_declaration(self, target: RenderTarget, error: Exception) -> RenderResult:
        """Return the result of a target that failed with an error that has no location."""
        return self.fail(target, RenderError(str(error), target.file, target.line))

    def report_omitted(self, target: RenderTarget, error: RenderError) -> InvalidDocument:
        """Represent a dependency that a partial render left out as an invalid document."""
        [invalid] = self._iter_failures(target, [error])
        return invalid._replace(message=f"{OBJECT} is only partly rendered: {error.message}")

    def report_unresolved(self, unresolved: UnresolvedTarget) -> InvalidDocument:
        """Represent an unresolved target as an invalid document, for rules to report."""
        message = unresolved.message
        if unresolved.layers:
            message += ". Only the quantities and PriorityClass names in its values are checked"
        location = FileLine(unresolved.file, unresolved.line)
        invalid = self._build_invalid_document(
            unresolved, message, location, unresolved.reason, unresolved.files
        )
        return invalid._replace(remote=unresolved.remote)

    def _iter_failures(
        self, target: RenderTarget, errors: Iterable[RenderError]
    ) -> Iterable[InvalidDocument]:
        for error in errors:
            local_reason = UnreadReason.UNSUPPORTED if target.caveat else UnreadReason.RENDER_FAILED
            reason = UnreadReason.REMOTE if error.remote else local_reason
            message = f"{error.message}. {target.caveat}" if target.caveat else error.message
            location = FileLine(error.file, error.line)
            invalid = self._build_invalid_document(target, message, location, reason, (error.file,))
            yield invalid._replace(remote=error.remote)

    def _build_invalid_document(
        self,
        target: RenderTarget | UnresolvedTarget,
        message: str,
        location: FileLine,
        reason: UnreadReason,
        affected_files: tuple[str, ...],
    ) -> InvalidDocument:
        file, line = self.tree.resolve(location.file) or location.file, location.line
        text = self.checkout.read_text(file) or ""
        key = f"{target.name}, {target.file}, not rendered: {file}:{line}: {message}"
        render_info = RenderInfo(target.name, FileSourceMap({key: file}), affected_files)
        source = Source(key, target.file, text, render_info)
        full_message = f"{OBJECT} is not rendered: {message}"
        return InvalidDocument(source, 0, get_line_span(text, line), full_message, reason=reason)
