"""Portability of regular expressions across supported Python releases."""

import re
from pathlib import Path

import qoslint

SOURCES = sorted(Path(qoslint.__file__).parent.rglob("*.py"))

# Up to Python 3.11.4 (Debian 12 has 3.11.2), a possessive group such as `(...)*+` can match
# incorrectly or exhaust memory. Atomic groups and possessive single characters are safe.
POSSESSIVE_GROUP = re.compile(r"\)(?:[*+?]|\{[0-9,{}]+\})\+")


def test_no_pattern_repeats_a_group_possessively():
    assert POSSESSIVE_GROUP.search(r"(?:ab)?+$")
    offenders = [path.name for path in SOURCES if POSSESSIVE_GROUP.search(path.read_text("utf-8"))]
    assert offenders == []
