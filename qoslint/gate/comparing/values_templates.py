"""The edits to a `values.template.yaml` that nothing reads.

A full run takes such a file for an example. But a pipeline may fill it in and pass it to Helm, and
a chart can take an amount from any key. So only comments and image tags are known to be harmless.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import PurePosixPath

from qoslint.cluster.manifests.images import IMAGE_KEY
from qoslint.core.results.gaps import OR_EXCLUDE, Gap, GapCause
from qoslint.core.span import split_lines, walk_fields
from qoslint.gate.comparing.files import ChangedFiles
from qoslint.project.gaps.inputs import build_file_gap
from qoslint.project.state import ProjectState
from qoslint.renderers.records import ChartSpec
from qoslint.rendering.checkout import Checkout, CopyLimitError
from qoslint.source.document import Document, Route, Source, parse_documents
from qoslint.source.files.paths import find_enclosing
from qoslint.source.files.worktree import SkipReason
from qoslint.source.path_roles import is_values_template, is_vendored

_IMAGE_FIELD = re.compile(
    rf"""(?:.*\.)?
    (?: {IMAGE_KEY}
      | \w*[iI]mages\.[^.]+
      | \w*[iI]mages?\.(?:[^.]+\.)?(?:version|registry|repository|name)
    )""",
    re.VERBOSE,
)
"""Matches the dotted path of an image or its tag, such as `images.api` or `image.version`."""
_BLOCK_ENTRY = re.compile(r"""([ -]*)["']?([\w-]+)["']?:(?= |$)""")
_IMAGE_VALUE = re.compile(rf"""(\b(?:{IMAGE_KEY})["']?:)[ \t]+(?:\{{\{{.*?\}}\}}|[^\s,])+""")
_COMMENT = re.compile(r"(?<!\S)#.*")
_REMEDY = "If you deploy with these values, list the file under `charts` in .qoslint.yaml"


def iter_template_gaps(
    base: ProjectState, head: ProjectState, files: ChangedFiles
) -> Iterator[Gap]:
    """Yield a gap for each selected, unread values template that a change adds or edits."""
    edited = files.select_base_files(is_values_template)
    for file in (*edited, *filter(is_values_template, files.new_files)):
        text = head.read_text(file)
        if text is None or not _is_selected(file, head) or _is_read(file, head):
            continue
        if _list_content(text) != _list_content(base.read_text(files.find_origin(file)) or ""):
            gap = build_file_gap(GapCause.UNPAIRED, file, head.loader.tree)
            wording = "a values template that no chart is rendered with"
            yield replace(gap, wording=wording, remedy=_REMEDY + OR_EXCLUDE)


def _is_selected(file: str, state: ProjectState) -> bool:
    discovery, selector = state.discovery, state.selector
    if file in discovery.skipped.get(SkipReason.EXCLUDED, ()) or state.config.is_release:
        return False
    if is_vendored(file) or discovery.plan.graph.is_example(Route(file)):
        return False
    return selector.paths.contains(file) and selector.has_route(Route(file))


def _is_read(file: str, state: ProjectState) -> bool:
    for target in state.discovery.plan.targets:
        read = [layer.file for layer in target.values_layers]
        # The inputs of a chart include the files that its templates only could read.
        if not (target.definition and isinstance(target.definition.spec, ChartSpec)):
            read += target.inputs
        if file in read or file in target.parameter_files:
            return True
    return _is_read_by_chart(file, state)


def _is_read_by_chart(file: str, state: ProjectState) -> bool:
    """Return whether the chart that contains a file asks `.Files` for it."""
    chart = find_enclosing(file, state.discovery.plan.layout.charts)
    if chart is None:
        return False
    checkout = Checkout(state.loader.tree)
    with suppress(CopyLimitError):
        if file in checkout.list_named_inputs(ChartSpec(chart, "", "", "")):
            # A computed path can be any file, so the chart must have the name, or a glob for it.
            suffix = "".join(PurePosixPath(file).suffixes[-2:])
            texts = (state.read_text(path) or "" for path in checkout.list_chart_files(chart))
            return any(suffix in _COMMENT.sub("", text) for text in texts)
    return False


def _list_content(text: str) -> set[object]:
    """Return the values but for the images, or else the lines, since a template need not parse."""
    content: set[object] = set()
    for document in parse_documents(Source("", "", text)):
        if not isinstance(document, Document):
            return set(enumerate(filter(None, _iter_lines_without_images(text))))
        for path, value in walk_fields(document.data):
            is_leaf = not (value and isinstance(value, dict | list))
            if is_leaf and not _IMAGE_FIELD.fullmatch(".".join(map(str, path))):
                content.add((path, repr(value)))
    return content


def _iter_lines_without_images(text: str) -> Iterator[str]:
    keys: dict[int, str] = {}  # The path of the current line, by indentation.
    for line in split_lines(text):
        content = _COMMENT.sub("", line).rstrip()
        if entry := _BLOCK_ENTRY.match(content):
            indent = len(entry[1])
            keys = {column: key for column, key in keys.items() if column < indent}
            keys[indent] = entry[2]
            is_flow_mapping = ": " in content[entry.end() :]
            if _IMAGE_FIELD.fullmatch(".".join(keys.values())) and not is_flow_mapping:
                content = entry[0]
        yield _IMAGE_VALUE.sub(r"\1", content)
