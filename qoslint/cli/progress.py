"""The progress line shown on terminals during long runs."""

from __future__ import annotations

import contextlib
import os
import signal
import sys
import time
from collections.abc import Iterator
from types import FrameType

_DELAY_SECONDS = 2
_CLEAR_LINE = "\r\x1b[K"
_STAGE_BY_MODULE = {
    "qoslint.render.discovery.work_list": "rendering charts and kustomizations",
    "qoslint.render.discovery.scanner": "reading files",
    "qoslint.model.clusters.inventory": "looking at objects",
    "qoslint.model.clusters.cluster": "putting clusters together",
    "qoslint.model.admission.cluster_evaluation": "judging pods",
    "qoslint.analysis.eviction.node_ranking": "ranking pods",
    "qoslint.analysis.eviction.simulation": "playing the node",
    "qoslint.engine.runner": "running rules",
    "qoslint.source.locations": "finding lines",
}


@contextlib.contextmanager
def show_progress() -> Iterator[None]:
    """Show the current stage and elapsed time on stderr, starting after two seconds.

    Does nothing in CI or if stderr is not a terminal. A timer signal reads the stage from the call
    stack, so the pipeline needs no instrumentation.
    """
    if not _is_interactive():
        yield
        return

    started = time.monotonic()
    has_printed = False

    def print_stage(_: int, frame: FrameType | None) -> None:
        nonlocal has_printed
        has_printed = True
        seconds = int(time.monotonic() - started)
        # Write unbuffered: the signal may have interrupted a buffered write.
        os.write(
            sys.stderr.fileno(), f"{_CLEAR_LINE}qoslint: {_find_stage(frame)}, {seconds} s".encode()
        )

    previous_handler = signal.signal(signal.SIGALRM, print_stage)
    signal.setitimer(signal.ITIMER_REAL, _DELAY_SECONDS, 1)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, previous_handler)
        if has_printed:
            os.write(sys.stderr.fileno(), _CLEAR_LINE.encode())


def _is_interactive() -> bool:
    plain = os.environ.get("CI") or os.environ.get("TERM") == "dumb" or sys.platform == "win32"
    # sys.stderr is None if it was closed at startup (`2>&-`).
    return not plain and sys.stderr is not None and sys.stderr.isatty()


def _find_stage(frame: FrameType | None) -> str:
    while frame is not None:
        if stage := _STAGE_BY_MODULE.get(frame.f_globals.get("__name__", "")):
            return stage
        frame = frame.f_back
    return "working"
