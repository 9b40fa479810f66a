"""QOS901: a file or document could not be parsed or rendered."""

from __future__ import annotations

import posixpath
from collections.abc import Iterator, Mapping

from qoslint.core.findings import FieldRef, ObjectId, Problem, Severity
from qoslint.core.gaps import Cause
from qoslint.core.span import FILE_START
from qoslint.render.parsing import (
    INVALID_OUTPUT_HELP,
    MISSING_VERSION_HELP,
    UnreadReason,
)
from qoslint.source.document import InvalidDocument
from qoslint.source.worktree import KUSTOMIZATION_FILE_NAMES

_SEVERITY: Mapping[object, Severity | None] = {
    Cause.RENDER_FAILED: None,
    Cause.NEEDS_PROGRAM: Severity.WARNING,
    Cause.UNSUPPORTED: Severity.WARNING,
}
"""Severity by kind of render failure; None means the rule's default."""
# Excluding the directory would also drop the overlays below it.
_OVERLAY_HELP = (
    "Edit this line, or add what it refers to. "
    "If the overlay is unused, `--exclude` its kustomization file."
)
_SYNTAX_HELP = "Check the indentation, quotes and brackets on this line and the lines above it."


def check_document(document: InvalidDocument) -> Iterator[Problem]:
    """Report a parse or render failure.

    Files that are not meant to parse, such as templates, are only counted in the summary.
    """
    ref = FieldRef(ObjectId(document.source.id, document.number, ()), ())
    is_template = document.source.rendered and "/templates/" in f"/{document.source.name}"
    subject = "the output of this template" if is_template else "this document"
    syntax_help = INVALID_OUTPUT_HELP if is_template else _SYNTAX_HELP
    if document.reason in _SEVERITY:
        period = "" if document.message.endswith(("!", "?")) else "."
        severity = _SEVERITY[document.reason]
        yield Problem(
            ref,
            document.message + period,
            severity=severity,
            help=_get_help(document),
            gap=document.gap_key,
        )
    elif document.reason is Cause.NO_RENDERER:
        advice = "Run `qoslint doctor` to see the available renderers."
        yield Problem(
            ref,
            f"{document.message}.",
            help=advice,
            group_key=document.message,
            gap=document.gap_key,
        )
    elif document.reason is Cause.OTHER_REVISION:
        yield Problem(
            ref,
            f"{document.message}.",
            severity=Severity.WARNING,
            help=document.help,
            gap=document.gap_key,
        )
    elif document.reason is UnreadReason.UNREACHED:
        message = f"Cannot parse {subject}, which GitOps does not reach: {document.message}."
        yield Problem(
            ref, message, severity=Severity.WARNING, help=syntax_help, gap=document.gap_key
        )
    elif document.reason is None:
        yield Problem(
            ref,
            f"Cannot parse {subject}: {document.message}.",
            help=syntax_help,
            gap=document.gap_key,
        )


def _get_help(failure: InvalidDocument) -> str:
    if failure.help:
        return failure.help
    if failure.remote:
        return MISSING_VERSION_HELP
    if failure.reason in (Cause.UNSUPPORTED, Cause.NEEDS_PROGRAM):
        return "Fix the cause, or pipe the rendered manifests to `qoslint check -`."
    files = failure.source.rendered.inputs if failure.source.rendered else ()
    if len(files) == 1 and "/templates/" in f"/{files[0]}":
        if failure.source.rendered and failure.source.rendered.declared_by:
            return "Fix the template, or add the values that it needs to the release."
        return "Fix the template, or supply the values that it needs with -f, --set or `charts`."
    if failure.span == FILE_START:
        return "Fix the cause in this file or its inputs; the line is not known."
    is_deployed = failure.source.rendered and failure.source.rendered.declared_by
    if posixpath.basename(failure.source.path) in KUSTOMIZATION_FILE_NAMES and not is_deployed:
        return _OVERLAY_HELP
    return ""
