"""How the author accepts a lost setting or an exceeded budget on purpose.

A comment on the reported line usually does that. A line in a string, such as an inline patch,
cannot have one, so the comment goes on a key above it. The parser of comments shows which key.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from dataclasses import replace

from qoslint.cluster.manifests.suppressions import COMMENT_MARKER
from qoslint.core.results.findings import Finding, Location, Severity
from qoslint.core.span import split_lines
from qoslint.core.text import join_with_and
from qoslint.discovery.targets import Part
from qoslint.engine.deduplication import ViolationGroups
from qoslint.engine.runner import Violation
from qoslint.engine.suppression.collection import scan_comments
from qoslint.engine.suppression.matching import qualify_label
from qoslint.project.state import ProjectState
from qoslint.renderers.parsing import get_kind
from qoslint.source.files.paths import PathSet
from qoslint.source.files.remote import is_mounted

_PROBE = "ignore[PROBE]"


def add_way_out(
    findings: Sequence[Finding], groups: ViolationGroups, head: ProjectState
) -> tuple[Finding, ...]:
    """Tell how to accept the first error that may be deliberate. Each group is one finding."""
    indexes = [index for index, group in enumerate(groups) if _may_be_accepted(group, head)]
    if not indexes:
        return tuple(findings)
    first = min(indexes, key=lambda index: findings[index].listing.order)
    text = _describe_suppression(groups[first], head)
    if len(indexes) > 1:
        text += " Each other error needs a suppression of its own."
    return tuple(
        replace(finding, way_out=text) if index == first else finding
        for index, finding in enumerate(findings)
    )


def _may_be_accepted(group: Sequence[Violation], head: ProjectState) -> bool:
    """Return whether a suppression lets the change pass. It would uncover an explained error."""
    if group[0].rule.page.code.startswith(head.config.rules.strict):
        return False
    if any(item.explained_errors for item in group):
        return False
    if group[0].full_nodes and len(head.all_clusters) > 1:
        return False  # On a shared line, it would also accept the full nodes of other clusters.
    if group[0].exceeded_quota and any(_reaches_other_quotas(item, head) for item in group):
        return False
    errors = (item for item in group if item.severity is Severity.ERROR)
    return any(
        item.lost or item.is_about_budget or item.baseline_state or item.may_be_deliberate
        for item in errors
    )


def _reaches_other_quotas(violation: Violation, head: ProjectState) -> bool:
    """Return whether a suppression may apply to the quota of another target or cluster.

    The plan answers that, because a change does not load the targets that it leaves alone.
    """
    router, parts = head.selector.router, head.discovery.plan.parts
    readers = (part for part in parts if _reads_file(part, violation.location.file))
    builds = [name for part in readers for name in router.find_names(part.route)]
    if len(builds) > 1 or _has_sibling_quota(violation, head):
        return True
    if builds == [violation.affected.cluster] and _find_comment_place(violation.location, head):
        return False
    # A quota without an environment applies in each, and so does an entry of `rules.exceptions`.
    names = {name for part in parts for name in router.find_names(part.route)}
    return bool(names - {router.name_variant(""), violation.affected.cluster})


def _has_sibling_quota(violation: Violation, head: ProjectState) -> bool:
    """Return whether the quota's template yields another quota too, as with `range`."""
    assert violation.exceeded_quota is not None
    source = violation.exceeded_quota.object.source
    documents = (item for item in head.discovery.documents if item.source.id == source)
    kinds = [get_kind(item.data) for item in documents if item.source.name]
    return kinds.count("ResourceQuota") > 1


def _reads_file(part: Part, file: str) -> bool:
    if part.file or part.target is None:
        return part.file == file
    return file in part.target.files or part.is_built_from(PathSet.from_paths([file]))


def _describe_suppression(group: Sequence[Violation], head: ProjectState) -> str:
    code = group[0].rule.page.code
    places = dict.fromkeys(_find_comment_place(item.location, head) for item in group)
    if all(places):
        return (
            f"If this is deliberate, add the comment `# {COMMENT_MARKER} ignore[{code}] REASON` "
            f"at the end of {join_with_and(places)}."
        )
    objects = dict.fromkeys(json.dumps(qualify_label(item.affected.label)) for item in group)
    entries = (f"`{{rule: {code}, object: {name}, reason: REASON}}`" for name in objects)
    return (
        f"If this is deliberate, add {join_with_and(entries)} to `rules.exceptions` in "
        ".qoslint.yaml, because this file cannot have a comment. For a pull request, merge that "
        "setting first."
    )


def _find_comment_place(location: Location, head: ProjectState) -> str:
    """Name the line at whose end a comment covers a location, or return "" if there is none."""
    file, line = location.file, location.span.start.line
    if file.endswith(".json") or is_mounted(file):
        return ""
    lines = split_lines(head.read_text(file) or "")
    for number in _iter_outer_lines(lines, line):
        edited = list(lines)
        edited[number - 1] += f" # {COMMENT_MARKER} {_PROBE}"
        for comment in scan_comments("\n".join(edited)).comments:
            if comment.text == _PROBE and comment.first_line <= line <= comment.last_line:
                return f"line {number} of {file}"
    return ""


def _iter_outer_lines(lines: Sequence[str], line: int) -> Iterator[int]:
    """Yield a line, and then each line above it that is indented less, such as a list item."""
    smallest = None
    for number, text in reversed(list(enumerate(lines[:line], start=1))):
        indent = len(text) - len(text.lstrip())
        if text.lstrip()[:1] not in ("", "#") and (smallest is None or indent < smallest):
            smallest = indent
            yield number
