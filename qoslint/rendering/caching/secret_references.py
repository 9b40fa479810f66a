"""References that stand in for the data of Secrets and ConfigMaps in the cache.

A Secret with `user: postgres` makes `image: postgres:16` look like a leak, and nothing tells such
a coincidence from a password in an `env` entry. The cache therefore stores neither:

    image: qoslint-secret-0-:16        references: [["db/secret.yaml", "plain", 84, 92]]

A reference names characters of an input: a file, or the values that the deployer passes. The cache
key covers the inputs, so reading the range again restores the exact output.

A Secret can hold a YAML file, whose line `- name: default` equals a line of another object. The
punctuation of such a line stays, so that the object can still be parsed and searched for leaks:

    - qoslint-secret-1-: qoslint-secret-2-

A whole ConfigMap that Flux reads is stored in the same way, line by line.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Callable, Collection, Container, Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import NamedTuple

from qoslint.renderers.kustomize.inputs import TextReader
from qoslint.renderers.target import InputRange, RenderedText, RenderOutput, RenderTarget
from qoslint.rendering.caching.passed_values import format_passed_values

_PREFIX = "qoslint-secret-"
_REFERENCE = re.compile(rf"{_PREFIX}(\d+)-")
_CA_BUNDLE = re.compile(r"""(\bcaBundle"?: *["']?)([\w+/=]+)""")
_YAML_LINE = re.compile(r"(?:- )*(.+?)(?::|: [|>][-+]?|: +(.+))?")
"""Matches any line. The groups are a key and its value, or else only the text."""
_SEPARATOR = re.compile(r"(\n *(?:- )*|\\n|:(?: [|>][-+0-9]{0,2}(?=\n)|(?=\s)))")
"""Matches what lies between the keys, values and lines of a document, also in a quoted string."""
_DELIMITERS = " \"'\\"
"""A renderer may add these around a value, or where it folds a long line."""
_ASTRAL_CHARACTER = re.compile("[\U00010000-\U0010ffff]")
_FIRST_MARKER = 0xF0000
_MARKER = re.compile("[\U000f0000-\U000fffff]")
"""Matches a character for private use, which stands for a reference while others are added."""

_PASSED_VALUES = ""
"""The name of the input that `format_passed_values` returns."""
_MAX_HIDDEN_SECRETS = 5000
_MAX_SEARCHED_CHARACTERS = 1_000_000_000
"""Limited because all inputs may be searched for each reference."""


def _escape_double_quoted(text: str) -> str:
    for character, letter in (("\\", "\\"), ('"', '"'), ("\t", "t"), ("\r", "r")):
        text = text.replace(character, f"\\{letter}")
    return _ASTRAL_CHARACTER.sub(lambda match: f"\\U{ord(match[0]):08X}", text)


_ENCODINGS: Mapping[str, Callable[[str], str]] = {
    "plain": str,
    "double-quoted": _escape_double_quoted,
    "single-quoted": lambda text: text.replace("'", "''"),
    "base64": lambda text: base64.b64encode(text.encode(errors="replace")).decode(),
}
"""The ways in which a renderer writes the text of an input."""


class RenderInputs:
    """The inputs of one render, in which references are found and read."""

    def __init__(self, target: RenderTarget, files: Iterable[str], read: TextReader) -> None:
        """Store the arguments. An input is read only when it is needed."""
        self._target = target
        self._names = [_PASSED_VALUES, *files]
        self._read_file = read
        self._read = cache(self._read_encoded)
        self._previous: InputRange = (_PASSED_VALUES, "plain", 0, 0)
        self._budget = _MAX_SEARCHED_CHARACTERS

    def _read_encoded(self, name: str, encoding: str) -> str:
        if encoding != "plain":
            return _ENCODINGS[encoding](self._read(name, "plain"))
        if name == _PASSED_VALUES:
            return format_passed_values(self._target)
        return self._read_file(name) or ""

    def find(self, text: str, encodings: Iterable[str] = ("plain",)) -> InputRange | None:
        """Return a range that has `text`, or None if there is none or the search is too long."""
        for name, encoding, offset in self._iter_starts(encodings):
            if self._budget <= 0:
                return None
            content = self._read(name, encoding)
            start = content.find(text, offset)
            self._budget -= (start if start >= 0 else len(content)) - offset
            if start >= 0:
                self._previous = name, encoding, start, start + len(text)
                return self._previous
        return None

    def _iter_starts(self, encodings: Iterable[str]) -> Iterator[tuple[str, str, int]]:
        # Most lines follow the previous line, in the same input.
        name, encoding, _, end = self._previous
        yield name, encoding, end
        yield name, encoding, 0
        yield from ((name, encoding, 0) for encoding in encodings for name in self._names)

    def restore(self, text: str, ranges: Sequence[InputRange]) -> str:
        """Replace each reference in a text with the characters of its range."""

        def read_range(match: re.Match[str]) -> str:
            name, encoding, start, end = ranges[int(match[1])]
            return self._read(name, encoding)[start:end]

        return _REFERENCE.sub(read_range, text)


class HiddenDocument(NamedTuple):
    """A document with references in place of its keys and values."""

    text: str
    ranges: Sequence[InputRange]


def hide_document(text: str, public: Container[str], inputs: RenderInputs) -> HiddenDocument | None:
    """Replace each key, value and line of a document, or return None if no input has one of them.

    Only the `public` ones may stay. A value is never assembled from shorter parts, because their
    positions in a published chart would reveal a generated password.
    """
    if _PREFIX in text:
        return None
    parts = _SEPARATOR.split(text)
    ranges: list[InputRange] = []
    for index in range(0, len(parts), 2):  # The others are the separators.
        piece = parts[index].strip(_DELIMITERS)
        if not piece:
            continue
        if found := inputs.find(piece, ("plain",) if piece in public else _ENCODINGS):
            parts[index] = parts[index].replace(piece, f"{_PREFIX}{len(ranges)}-", 1)
            ranges.append(found)
        elif piece not in public:
            return None
    return HiddenDocument("".join(parts), ranges)


def hide_secrets(
    output: RenderOutput, secrets: Collection[str], inputs: RenderInputs
) -> RenderOutput:
    """Replace the `secrets` that an input has verbatim. The caller must look for the rest."""
    content = "\n".join(text for _, text in output.texts)
    if _PREFIX in content or _MARKER.search(content):
        return output
    # The longest comes first, because one secret can be part of another.
    repeated = sorted((secret for secret in secrets if secret in content), key=len, reverse=True)
    ranges: list[InputRange] = []
    texts = output.texts
    for secret in repeated[:_MAX_HIDDEN_SECRETS]:
        if found := inputs.find(secret):
            name, encoding, offset, _ = found
            hidden = secret
            for start, end in reversed(_list_text_spans(secret)):
                hidden = f"{hidden[:start]}{chr(_FIRST_MARKER + len(ranges))}{hidden[end:]}"
                ranges.append((name, encoding, offset + start, offset + end))
            texts = tuple(RenderedText(key, text.replace(secret, hidden)) for key, text in texts)
    texts = _substitute(texts, _MARKER, lambda match: f"{_PREFIX}{ord(match[0]) - _FIRST_MARKER}-")
    return output._replace(texts=texts, secret_ranges=tuple(ranges))


def drop_ca_bundles(output: RenderOutput, secrets: Collection[str]) -> RenderOutput:
    """Remove each `caBundle` that repeats a Secret. No check reads that field.

    Many charts generate a certificate for their webhook, so no input file has the value.
    """

    def drop(match: re.Match[str]) -> str:
        return match[1] if match[2] in secrets else match[0]

    return output._replace(texts=_substitute(output.texts, _CA_BUNDLE, drop))


def restore_secrets(output: RenderOutput, inputs: RenderInputs) -> RenderOutput:
    """Invert `hide_secrets`."""
    ranges = output.secret_ranges
    if not ranges:
        return output
    texts = tuple(RenderedText(name, inputs.restore(text, ranges)) for name, text in output.texts)
    return output._replace(texts=texts, secret_ranges=())


def _list_text_spans(line: str) -> list[tuple[int, int]]:
    """Return the start and end of each part of a line that is not YAML's punctuation."""
    match = _YAML_LINE.fullmatch(line)
    assert match is not None, "a fragment of a secret is one line, and not empty"
    return [match.span(group) for group in (1, 2) if match[group]]


def _substitute(
    texts: Iterable[RenderedText], pattern: re.Pattern[str], replace: Callable[[re.Match[str]], str]
) -> tuple[RenderedText, ...]:
    return tuple(RenderedText(name, pattern.sub(replace, text)) for name, text in texts)
