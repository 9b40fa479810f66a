"""The inputs that guesses leave out. The default report has counts, and `-v` has the reasons."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from enum import StrEnum
from typing import NamedTuple

from qoslint.core.results.findings import Notice, NoticeKind
from qoslint.core.text import format_count, join_truncated, join_with_and


class LeftOutKind(StrEnum):
    """What is left out, as a noun that can be counted."""

    ENTRY_POINT = "Argo CD or Flux file"
    """A file with a deployer. Its targets are checked, but in no cluster."""
    FILE = "file"
    """A file with a workload, a deployer, a context object or a setting, which is not checked."""
    DEFAULTS = "chart"
    """The render of a chart with only its default values. Its environments are checked."""


_MESSAGES = {
    LeftOutKind.ENTRY_POINT: (
        "Assuming that nobody applies {count}, because {reason}. "
        "To correct this, add the path to a cluster's `paths` in .qoslint.yaml."
    ),
    LeftOutKind.FILE: (
        "Skipping {count} with pods, requests or limits, because {reason}. "
        "To change that, edit `exclude` or `charts` in .qoslint.yaml."
    ),
    LeftOutKind.DEFAULTS: (
        "Assuming that nobody installs this chart with only its defaults, because {reason}. "
        "To correct this, list its environments under `charts` in .qoslint.yaml."
    ),
}


class LeftOut(NamedTuple):
    """An input that is not checked, or not as deployed, because of a guess."""

    kind: LeftOutKind
    file: str
    reason: str
    """A clause that follows "because"."""
    directory: str = ""
    """The directory whose name is the evidence, if all its files are left out."""


def report_left_out(items: Sequence[LeftOut]) -> Iterator[Notice]:
    """Yield one notice with the counts, and an assumption for each file or directory."""
    # A chart is still checked in its environments, so its assumption is notice enough.
    counts = Counter(item.kind for item in items if item.kind is not LeftOutKind.DEFAULTS)
    if counts:
        listed = join_with_and([format_count(count, kind) for kind, count in counts.items()])
        message = f"Left out {listed} that seem to be unused or only for tests."
        if counts.total() == 1:
            message = f"Left out {listed} that seems to be unused or only for tests."
        yield Notice(message, kind=NoticeKind.HINT)

    places = Counter((item.directory or item.file, item.kind, item.reason) for item in items)
    for (path, kind, reason), count in sorted(places.items()):
        message = _MESSAGES[kind].format(count=format_count(count, kind), reason=reason)
        yield Notice(message, path, kind=NoticeKind.ASSUMPTION)


def name_left_out(items: Sequence[LeftOut]) -> Iterator[Notice]:
    """Yield the notice for a change, whose author must learn which edits were not checked."""
    if files := sorted({item.file for item in items if item.kind is not LeftOutKind.DEFAULTS}):
        verb = "seems" if len(files) == 1 else "seem"
        message = f"Left out {join_truncated(files)}, which {verb} to be unused or only for tests."
        yield Notice(message, kind=NoticeKind.HINT)
