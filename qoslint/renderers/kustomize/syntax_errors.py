"""The line of a text at which Kustomize's YAML parser stopped, which its error often lacks."""

from __future__ import annotations

import re
from typing import NamedTuple

from qoslint.source.document import InvalidDocument, parse_all_documents, parse_valid_documents

DUPLICATE_KEY = re.compile(r'mapping key "(.{0,300}?)" already defined')


class BrokenLine(NamedTuple):
    """A 1-based line of a text, and the syntax error there, or "" for a repeated key."""

    number: int
    message: str = ""


def is_yaml_error(stderr: str) -> bool:
    """Return whether an error of Kustomize is about a syntax error or a repeated key."""
    return "yaml: " in stderr or "unable to parse" in stderr


def find_broken_line(stderr: str, text: str) -> BrokenLine | None:
    """Return the key that an error calls repeated, or else the first syntax error of a text."""
    duplicate = DUPLICATE_KEY.search(stderr)
    if duplicate is None:
        return find_syntax_error(text)
    for document in parse_valid_documents("", text):
        # Kustomize accepts a repeated key in a JSON patch, and overriding a merged key.
        if isinstance(document.data, list) or "<<:" in document.text:
            continue
        for notice in document.notices:
            if notice.duplicate_key == duplicate[1]:
                return BrokenLine(notice.span.start.line)
    return None


def find_syntax_error(text: str) -> BrokenLine | None:
    """Return the first syntax error in any document of a text, or None."""
    for document in parse_all_documents("", text):
        if isinstance(document, InvalidDocument):
            return BrokenLine(document.span.start.line, document.message)
    return None
