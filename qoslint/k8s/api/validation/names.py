"""Syntax validation of names and labels.

Mirrors `staging/src/k8s.io/apimachinery/pkg/util/validation/validation.go` and
`staging/src/k8s.io/apimachinery/pkg/api/validate/content`. As upstream, the public `is_*` functions
return error messages, not booleans: an empty result means valid.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from functools import lru_cache, wraps

_LABEL = "[a-z0-9]([-a-z0-9]*[a-z0-9])?"
_SUBDOMAIN = rf"{_LABEL}(\.{_LABEL})*"
_QUALIFIED_NAME = "([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]"
_LABEL_VALUE = f"({_QUALIFIED_NAME})?"

# The patterns above appear in messages but would backtrack on hostile names; these do not.
_LABEL_REGEX = re.compile(r"[a-z0-9]+(-+[a-z0-9]+)*")
_QUALIFIED_NAME_REGEX = re.compile(r"[A-Za-z0-9]+([-_.]+[A-Za-z0-9]+)*")

_MAX_LABEL_LENGTH = 63
_MAX_SUBDOMAIN_LENGTH = 253


def _cache_errors(validate: Callable[[str], Iterator[str]]) -> Callable[[str], tuple[str, ...]]:
    """Cache a validator's errors for short names, which repeat often."""
    cached = lru_cache(maxsize=4096)(lambda value: tuple(validate(value)))

    @wraps(validate)
    def wrapper(value: str) -> tuple[str, ...]:
        return cached(value) if len(value) <= _MAX_SUBDOMAIN_LENGTH else tuple(validate(value))

    return wrapper


@_cache_errors
def is_dns1123_label(value: str) -> Iterator[str]:
    """Return the errors in a DNS label, such as a container name; empty if valid."""
    if utf8_length(value) > _MAX_LABEL_LENGTH:
        yield _format_length_error(_MAX_LABEL_LENGTH)
    if not _LABEL_REGEX.fullmatch(value):
        if _is_subdomain(value):
            yield "must not contain dots"
        else:
            yield (
                "a lowercase RFC 1123 label must consist of lower case alphanumeric characters "
                "or '-', and must start and end with an alphanumeric character "
                f"(e.g. 'my-name',  or '123-abc', regex used for validation is '{_LABEL}')"
            )


@_cache_errors
def is_dns1123_subdomain(value: str) -> Iterator[str]:
    """Return the errors in a DNS subdomain, such as an object name; empty if valid."""
    if utf8_length(value) > _MAX_SUBDOMAIN_LENGTH:
        yield _format_length_error(_MAX_SUBDOMAIN_LENGTH)
    if not _is_subdomain(value):
        yield (
            "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, "
            "'-' or '.', and must start and end with an alphanumeric character "
            f"(e.g. 'example.com', regex used for validation is '{_SUBDOMAIN}')"
        )


def _is_subdomain(value: str) -> bool:
    return all(_LABEL_REGEX.fullmatch(part) for part in value.split("."))


@_cache_errors
def is_qualified_name(value: str) -> Iterator[str]:
    """Return the errors in a label key or resource name; empty if valid."""
    prefix, slash, name = value.rpartition("/")
    if "/" in prefix:
        yield (
            f"a valid label key {_format_charset_error(_QUALIFIED_NAME)} with an optional DNS "
            "subdomain prefix and '/' (e.g. 'example.com/MyName')"
        )
        return
    if slash and not prefix:
        yield "prefix part must be non-empty"
    elif slash:
        for message in is_dns1123_subdomain(prefix):
            yield f"prefix part {message}"
    if not name:
        yield "name part must be non-empty"
    elif utf8_length(name) > _MAX_LABEL_LENGTH:
        yield f"name part {_format_length_error(_MAX_LABEL_LENGTH)}"
    if not _QUALIFIED_NAME_REGEX.fullmatch(name):
        yield f"name part {_format_charset_error(_QUALIFIED_NAME)}"


@_cache_errors
def is_valid_label_value(value: str) -> Iterator[str]:
    """Return the errors in a label value; empty if valid."""
    if utf8_length(value) > _MAX_LABEL_LENGTH:
        yield _format_length_error(_MAX_LABEL_LENGTH)
    if value and not _QUALIFIED_NAME_REGEX.fullmatch(value):
        yield (
            "a valid label must be an empty string or consist of alphanumeric characters, "
            "'-', '_' or '.', and must start and end with an alphanumeric character "
            "(e.g. 'MyValue',  or 'my_value',  or '12345', regex used for validation is "
            f"'{_LABEL_VALUE}')"
        )


def utf8_length(text: str) -> int:
    """Return the length in UTF-8 bytes, the unit of Kubernetes' length limits."""
    return len(text.encode(errors="surrogatepass"))


def _format_charset_error(pattern: str) -> str:
    return (
        "must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an "
        f"alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for "
        f"validation is '{pattern}')"
    )


def _format_length_error(limit: int) -> str:
    return f"must be no more than {limit} bytes"
