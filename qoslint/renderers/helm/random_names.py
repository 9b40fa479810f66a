"""Fixed values for the random and time-based parts of object names.

Helm cannot be seeded, so the templates are edited. Otherwise, each render would rename hook pods,
and their findings would never match a baseline or another revision.
"""

from __future__ import annotations

import hashlib
import re
from functools import lru_cache
from itertools import count
from string import ascii_lowercase, digits

_CALL = re.compile(rb"(?<=[ ({])(?:rand(AlphaNum|Alpha|Numeric) +(\d\d?)\b|now(?= *\|))")
_POSSIBLE_CALL = re.compile(rb"rand[AN]|now *\|")
"""A quick test. The descriptions in large CRDs have words such as "operand" and "known"."""
_NAME_LINE = re.compile(rb"(?:\bname:|(?:name|suffix) *:=).*", re.IGNORECASE)
_REPEATED = re.compile(rb"\{\{-?\s*(?:range|define|block)\b")


@lru_cache(maxsize=4096)  # Each render and trial of a chart asks about the same files.
def pin_random_names(file: str, content: bytes) -> bytes:
    """Return a chart file with a different constant for each call. Line numbers are preserved."""
    if not file.startswith("templates/") or not _POSSIBLE_CALL.search(content):
        return content
    numbers = count()
    # The call may itself be inside a string, as an argument of `tpl`.
    quote = '"' if b"`" in content else "`"

    def replace(call: re.Match[bytes]) -> bytes:
        if not call[1]:
            return f"(toDate {quote}2006{quote} {quote}2020{quote})".encode()
        alphabet = digits if call[1] == b"Numeric" else ascii_lowercase
        digest = hashlib.shake_128(f"{file!a} {next(numbers)}".encode()).digest(int(call[2]))
        text = "".join(alphabet[byte % len(alphabet)] for byte in digest)
        return f"print {quote}{text}{quote}".encode()

    # In a loop or a named template, a constant could give several objects the same name.
    head = _REPEATED.split(content, maxsplit=1)[0]
    return _NAME_LINE.sub(lambda line: _CALL.sub(replace, line[0]), head) + content[len(head) :]
