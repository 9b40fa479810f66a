"""Colors and line width of human-readable output."""

from __future__ import annotations

from dataclasses import dataclass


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
