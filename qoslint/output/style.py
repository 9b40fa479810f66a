"""Colors and line width of human-readable output."""

from __future__ import annotations

from typing import NamedTuple

from qoslint.core.findings import Severity


class Palette(NamedTuple):
    """Terminal escape sequences by role."""

    error: str = ""
    warning: str = ""
    note: str = ""
    good: str = ""
    strong: str = ""
    faint: str = ""
    reset: str = ""

    def get_severity_color(self, severity: Severity) -> str:
        """Return the escape sequence for a severity."""
        return (self.note, self.warning, self.error)[severity - 1]

    def paint(self, color: str, text: str) -> str:
        """Wrap `text` in `color`, one of this palette's sequences."""
        return f"{color}{text}{self.reset}" if color and text else text


PLAIN_PALETTE = Palette()
ANSI_PALETTE = Palette(
    error="\x1b[1;31m",
    warning="\x1b[1;33m",
    note="\x1b[1;36m",
    good="\x1b[32m",
    strong="\x1b[1m",
    faint="\x1b[2m",
    reset="\x1b[0m",
)


class Style(NamedTuple):
    """The colors, width in columns and level of detail of human-readable output."""

    palette: Palette = PLAIN_PALETTE
    width: int = 100
    verbosity: int = 0
    """-1 for --quiet, 1 for --verbose."""
    is_terminal: bool = False
    """Whether to wrap prose and truncate tables to `width`. Piped output is left intact."""


PLAIN_STYLE = Style()
