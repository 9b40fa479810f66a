"""Colors and line width of human-readable output."""

from __future__ import annotations

import re
from dataclasses import dataclass

UNBREAKABLE = re.compile(r"(?:`(?:qoslint |--)[^`]*`|\S)+")
"""Matches what wrapping keeps on one line: a word, or a quoted command or option."""


@dataclass(frozen=True, slots=True)
class Style:
    """The colors, width in columns and level of detail of human-readable output."""

    has_color: bool = False
    width: int = 100
    verbosity: int = 0
    """-1 for --quiet, 1 for --verbose."""
    is_terminal: bool = False
    """Whether to wrap prose and truncate tables to `width`. Piped output is left intact."""


PLAIN_STYLE = Style()
