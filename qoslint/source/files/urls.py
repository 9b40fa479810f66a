"""What is private in a URL: its login, and the values of its query.

`find_private_parts` decides that. Messages and the cache leave those parts out, and an excerpt
overwrites them:

    as written     https://ci:a/b@git.example/base?ref=v1&token=abc
    in a message   https://git.example/base
    in an excerpt  https://******@git.example/base?ref=v1&token=***

A URL with a mistake must not reveal them either, so they are found without a parser.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import NamedTuple

_MAX_SHOWN_LENGTH = 1000
_LOGIN = re.compile(
    r"""(?<=://)
        (?: (?!git@)(?:[^\s/]*@)?[\w.%+$-]*+:         # A password can have a slash, so the colon
            (?!\d+/|//|\$?\{)                         # starts one, unless a port follows it.
            [^\s"/@]*+/[^\s"@]{0,200}+
          | [^/]*
        )(?=@)
    """,
    re.VERBOSE,
)
_LOGIN_WITHOUT_SCHEME = re.compile(
    r"""(?<![^\s"'/])                                 # Kustomize puts a directory before it.
        [\w.-]++:[^\s"'/@]++
        (?=@(?!sha\d+:)[\w.-]++[/:])                  # In `web:1.2@sha256:0a`, no host follows.
    """,
    re.VERBOSE,
)
_PRIVATE_PARAMETER = re.compile(
    r"""[?&](?!(?:ref|version)=)                      # These select a revision.
        (?:[\w.%-]++=
           (?P<value>(?:[^\s"'&,\]{}$]|\$(?!\{))*)    # A variable or flow style ends it.
        )?
    """,
    re.VERBOSE,
)
_SCHEME = re.compile(r"\A\w+://")
_HOST_AND_PATH = re.compile(r"(?:\w+://)?[\w-]++(?>(?:\.[\w-]++)+)(?::\d++)?/")
_HOST_BEFORE_QUERY = re.compile(r"(?:^|//|@)[\w-]++(?>(?:\.[\w-]++)+)(?::\d++)?(?:/[^?@]*+)?(?=\?)")
_QUERY = re.compile(r"""(?<=[\w/])\?[^\s"']+""")
_PARAMETER_START = re.compile(r"(?=[&;]|\?[\w-]++=)")
_NAME_WORD = re.compile(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])")
_SECRET_WORD = re.compile(
    r"""(?: token|secret|pass(?:word|wd|phrase|code)|credential|signature   # also `accesstoken`
          | (?:api|app|access|auth|private|secret)\ ?key
          | \b(?:pwd?|jwt|bearer|authorization)
        )(?:s|id|v)?\b
    """,
    re.VERBOSE,
)
"""Matches the words of a name that make it a credential, whatever its other words are."""
_AMBIGUOUS_END = re.compile(r"\b(?:key|pass|o?auth|cred|sig|j?session)s?(?: ?id| v)*$")
"""Matches the words of `subscriptionKey` or `key_v2`, but not those of `authMode` or `bypass`."""
_SELECTING_WORDS = frozenset(
    (
        "context",
        "env",
        "partition",
        "region",
        "route",
        "routing",
        "shard",
        "site",
        "zone",
    )
)
"""With one of these, an ambiguous name such as `routingKey` selects a cluster."""
_DESCRIBING_WORDS = frozenset(("method", "mode", "name", "namespace", "ref", "type"))
"""A name that ends in one of these, such as `secretName`, only describes a credential."""
_PLAIN_NAME = re.compile(r"[a-z]{1,16}\d{0,2}(?:[-_.](?:[a-z]{1,16}\d{0,2}|\d{1,2})){0,3}")
"""A value such as `east` or `eu-west-1`. Only with such a value do those two exceptions hold."""
_RANDOM_WORD = re.compile(
    r"(?<![A-Za-z\d])(?=[A-Z\d]*+[a-z])(?=[a-z\d]*+[A-Z])(?=[A-Za-z]*+\d++[A-Za-z])[A-Za-z\d]{10}"
)
"""A word such as `xK4f9TzQ2m`, which has both cases and a digit inside it."""
_SSH_USER = re.compile(r"ssh://[\w.-]+@")
_WORD = re.compile(r"\S+")
_MARKS = re.compile("[@?&]")


class PrivateParts(NamedTuple):
    """The offsets at which the private parts of a URL start and end."""

    logins: list[tuple[int, int]]
    """The text before each `@`. One URL can contain another, as that of a proxy does."""
    parameters: list[tuple[int, int]]
    """The value of each private parameter. It is empty if the parameter has no `=`."""


def find_private_parts(url: str) -> PrivateParts:
    """Find the parts of a URL that can be a password or a token."""
    login = _LOGIN if "://" in url else _LOGIN_WITHOUT_SCHEME
    parameters = [
        match.span("value") if match["value"] else (match.end(), match.end())
        for match in _PRIVATE_PARAMETER.finditer(url)
    ]
    return PrivateParts([match.span() for match in login.finditer(url)], parameters)


def iter_private_ranges(text: str) -> Iterator[tuple[int, int]]:
    """Yield the private parts of all URLs in a line or a message. They can overlap."""
    for word in _WORD.finditer(text):
        if not _MARKS.search(word[0]):
            continue
        logins, parameters = find_private_parts(word[0])
        # Everyone connects to a Git server as the user `git`.
        logins = [(start, end) for start, end in logins if word[0][start:end] != "git"]
        for start, end in (*logins, *parameters):
            if start < end:
                yield word.start() + start, word.start() + end


def strip_credentials(url: str) -> str:
    """Remove the login from a URL, except for a user name that SSH needs to connect."""
    if "@" not in url or _SSH_USER.match(url):
        return url
    parts, offset = [], 0
    for start, end in find_private_parts(url).logins:
        parts.append(url[offset:start])
        offset = end + len("@")
    return "".join(parts) + url[offset:]


def find_server_login(server: str) -> str:
    """Return all from the scheme to the last `@`, unless a host and a path come first."""
    if _HOST_AND_PATH.match(server):
        return ""
    return _SCHEME.sub("", server[: server.rfind("@") + 1])


def strip_server_login(server: str) -> str:
    """Remove the login from the URL of an API server."""
    return server.replace(find_server_login(server), "", 1)


def strip_query_credentials(server: str) -> str:
    """Remove the parameters that authenticate. Any other, such as `cluster=east`, may select."""
    if "?" not in server:
        return server
    # A `?` before an `@` is part of a password, unless a host comes first.
    host = _HOST_BEFORE_QUERY.search(server)
    start = server.find("?", host.end() if host else server.rfind("@") + 1)
    if start < 0:
        return server
    address, parameters = server[:start], _PARAMETER_START.split(server[start:])
    kept = "".join(parameter for parameter in parameters if not _is_credential(parameter[1:]))
    return f"{address}?{kept[1:]}" if kept else address


def _is_credential(parameter: str) -> bool:
    name, separator, value = re.sub("%3[Dd]", "=", parameter).partition("=")
    if separator and _is_credential_pair(name, value):
        return True
    is_alone = not value.strip("=")  # A token can lack a name, and end with `=`.
    return is_alone and _RANDOM_WORD.search(name) is not None


def _is_credential_pair(name: str, value: str) -> bool:
    words = [word.lower() for word in _NAME_WORD.findall(re.sub("%..", " ", name))]
    phrase, is_plain = " ".join(words), _PLAIN_NAME.fullmatch(value) is not None
    if _SECRET_WORD.search(phrase):
        return not (is_plain and words[-1] in _DESCRIBING_WORDS)
    if "cluster" in words or not _AMBIGUOUS_END.search(phrase):
        return False
    return not (is_plain and words[-1] == "key" and _SELECTING_WORDS.intersection(words))


def strip_server_credentials(server: str) -> str:
    """Remove the login from the URL of an API server, and the credentials from its query."""
    return strip_server_login(strip_query_credentials(server))


def iter_credentials(text: str) -> Iterator[str]:
    """Yield the login of each URL in a text, with its `@`, and each credential of its query."""
    for query in _QUERY.findall(text):
        parameters = (parameter[1:] for parameter in _PARAMETER_START.split(query))
        yield from filter(_is_credential, parameters)
    if "@" in text:
        for start, end in iter_private_ranges(text):
            if text.startswith("@", end):
                yield text[start : end + 1]


def redact_url(url: str) -> str:
    """Remove the login from a URL, and its whole query if any parameter is private."""
    address, separator, query = strip_credentials(url)[:_MAX_SHOWN_LENGTH].partition("?")
    if not separator or find_private_parts(f"?{query}").parameters:
        return address
    return f"{address}?{query}"


def abbreviate_url(text: str) -> str:
    """Reduce a URL to its server and last path segment. Other text is returned unchanged.

    This is for the URLs of mirrors and redirects, which can have a token even in their path.
    """
    scheme, separator, rest = text.partition("://")
    if not separator:
        return text
    authority, *segments = re.split("[?#]", rest)[0].split("/")
    if "@" in rest.removeprefix(authority):
        return f"{scheme}://..."  # An unescaped password may have ended the authority early.
    if len(segments) > 1:
        segments = ["...", segments[-1]]
    return "/".join((f"{scheme}://{authority.rpartition('@')[2]}", *segments))
