"""The files that a change breaks in a way that a full run cannot tell from other kinds of file.

A file that is not UTF-8 may be data, and one with `{{` that is not YAML may be a template. A full
run therefore only lists both. If the file was deployable at the base, the change has broken it.
"""

from __future__ import annotations

from dataclasses import replace
from functools import cache, partial
from itertools import chain

from qoslint.core.span import Position, Span, get_at_path, get_line_span
from qoslint.discovery.targets import Plan
from qoslint.gate.comparing.files import ChangedFiles
from qoslint.project.state import ProjectState
from qoslint.renderers.parsing import get_kind
from qoslint.source.document import (
    InvalidDocument,
    Source,
    load_yaml,
    parse_valid_documents,
)
from qoslint.source.files.encoding import find_misencoded_line
from qoslint.source.files.worktree import SkipReason
from qoslint.source.syntax.loader import YamlError
from qoslint.source.syntax.stream import split_documents

_ENCODING_HELP = "Save the file as UTF-8, or remove the special characters from this line."
_SET_KIND = "ApplicationSet"
_SET_HELP = (
    "An ApplicationSet must be YAML before Argo CD fills it in. Put quotes around a value that "
    "starts with `{{`, and check the indentation of this line and the lines above it."
)


def add_broken_files(base: ProjectState, head: ProjectState, files: ChangedFiles) -> ProjectState:
    """Return `head` with the syntax errors that only the base can show."""
    misencoded = _find_misencoded_files(base, head, files)
    failures, broken = [*misencoded.values()], {*misencoded}
    has_lost_set = cache(partial(_has_lost_set, base=base, head=head))
    for failure in head.discovery.invalid:
        is_set = failure.reason is SkipReason.TEMPLATE and failure.kind == _SET_KIND
        file = failure.source.name or failure.source.path
        if is_set and file not in broken and has_lost_set(file):
            failures.append(_report_syntax_error(failure))
            broken.add(file)
        # A deployer takes a values file that it cannot read for a missing one.
        elif not any(path in misencoded for path, _ in failure.missing_paths):
            failures.append(failure)
    if not broken:
        return head
    discovery = head.discovery.mark_invalid(broken)._replace(invalid=tuple(failures))
    selection = head.selection
    if change := selection.change:  # The input of a build is not selected on its own.
        selection = replace(selection, change=replace(change, files=change.files | broken))
    return replace(head, discovery=discovery, run_spec=replace(head.run_spec, selection=selection))


def _has_lost_set(file: str, base: ProjectState, head: ProjectState) -> bool:
    """Return whether fewer ApplicationSets of a file parse. Another may always be a template."""

    def count_sets(state: ProjectState) -> int:
        documents = parse_valid_documents(file, state.read_text(file) or "")
        return sum(get_kind(document.data) == _SET_KIND for document in documents)

    return count_sets(head) < count_sets(base)


def _report_syntax_error(failure: InvalidDocument) -> InvalidDocument:
    """Parse the document as kubectl does. The failure may be that of a parse as a template."""
    chunk = list(split_documents(failure.source.text))[failure.number]
    try:
        load_yaml(chunk.text)
    except YamlError as error:
        span = get_line_span(failure.source.text, chunk.line + error.position.line - 1)
        return replace(failure, span=span, message=error.message, reason=None, help=_SET_HELP)
    return failure


def _find_misencoded_files(
    base: ProjectState, head: ProjectState, files: ChangedFiles
) -> dict[str, InvalidDocument]:
    """Return a failure for each file that is no longer UTF-8, unless a renderer has reported it."""
    failures = {}
    for file in files.select_base_files(_list_used_files(base.discovery.plan).__contains__):
        line = find_misencoded_line(head.loader.tree, file)
        if line is None or file in head.discovery.skipped.get(SkipReason.EXCLUDED, ()):
            continue
        broken = (item for item in head.discovery.invalid if item.is_broken)
        builds = (item for item in broken if not item.missing_paths)
        is_reported = any(file == item.file or file in item.inputs for item in builds)
        if not is_reported and _was_parsed(file, base):
            start, message = Position(line, 1), f"it is {SkipReason.NOT_UTF8}"
            failures[file] = InvalidDocument(
                Source(file, file, ""), 0, Span(start, start), message, help=_ENCODING_HELP
            )
    return failures


def _list_used_files(plan: Plan) -> set[str]:
    """Return the files for which `_was_parsed` can be true."""
    files = {part.file for part in plan.parts}
    for target in plan.targets:
        files.update(target.files, target.inputs, (layer.file for layer in target.values_layers))
    return files


def _was_parsed(file: str, base: ProjectState) -> bool:
    """Return whether a file was a manifest, a deployer or Helm values, and not merely data."""
    text, plan = base.read_text(file), base.discovery.plan
    if not text:
        return False
    is_input = any(file in target.inputs for target in plan.targets)
    for target in plan.targets:
        for layer in target.values_layers:
            # The values in a generated ConfigMap have no file, but the same text.
            embedded = layer.document and get_at_path(layer.document.data, layer.path)
            if file == layer.file or (is_input and text in (layer.text, embedded)):
                return True
    declarations = (target.files for target in plan.targets)
    return file in {*chain(*declarations), *(part.file for part in plan.parts)}
