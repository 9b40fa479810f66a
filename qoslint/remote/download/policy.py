"""The URLs that may be fetched. A pull request can name any URL."""

from __future__ import annotations

import ipaddress
import re
import socket
from collections.abc import Iterable
from fnmatch import fnmatchcase
from typing import NamedTuple

from qoslint.remote.causes import GENERAL_REMEDIES, FetchCause
from qoslint.remote.download.errors import FetchError
from qoslint.remote.options import FetchOptions
from qoslint.source.files.urls import strip_credentials

_HOST = r"(?P<host>[a-zA-Z0-9][\w.-]*|\[[0-9a-fA-F:.]+\])"
_URL = re.compile(
    rf"(?P<scheme>https?|oci|ssh)://(?:\w[\w.-]*@)?{_HOST}(?::(?P<port>\d{{1,5}}))?(?:/[!-~]*)?",
    re.ASCII,
)
"""Strict, so that Git, SSH and Python cannot disagree about the host."""
_SCP_URL = re.compile(rf"\w[\w.-]*@{_HOST}:[\w/~][\w/~.+-]*", re.ASCII)
_ALLOW_ADVICE = GENERAL_REMEDIES[FetchCause.REFUSED_ADDRESS]
_PORTS = {"http": 80, "https": 443, "oci": 443, "ssh": 22}
_EMBEDDED_IPV4 = tuple(map(ipaddress.ip_network, ("::/96", "::ffff:0:0/96", "64:ff9b::/96")))


class Origin(NamedTuple):
    """The server that a URL names."""

    scheme: str
    host: str
    port: int

    def matches(self, patterns: Iterable[str]) -> bool:
        """Return whether a pattern, such as `*.example.com` or `git:8443`, names this server."""
        names = (self.host, f"{self.host}:{self.port}")
        return any(fnmatchcase(name, item.lower()) for item in patterns for name in names)


def parse_origin(url: str) -> Origin | None:
    """Return the server of a URL, or None if the URL is malformed or has another scheme."""
    match = _URL.fullmatch(url) or _SCP_URL.fullmatch(url)
    if match is None:
        return None
    scheme = match.groupdict().get("scheme", "ssh")
    port = int(match.groupdict().get("port") or _PORTS[scheme])
    return Origin(scheme, match["host"].strip("[]").lower(), port)


def _parse_address(address: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address:
    parsed = ipaddress.ip_address(address)
    if not parsed.is_loopback and any(parsed in network for network in _EMBEDDED_IPV4):
        return ipaddress.IPv4Address(parsed.packed[-4:])
    return parsed


def _is_local_address(address: str) -> bool:
    """Return whether the address is local or link-local, like a cloud's metadata service."""
    parsed = _parse_address(address)
    return parsed.is_loopback or parsed.is_link_local or parsed.is_unspecified


def _list_remote_servers(url: str) -> set[tuple[str, int]]:
    """Return the host and port of a Git remote and, for SSH, also that host's HTTPS port."""
    origin = parse_origin(strip_credentials(url)) or parse_origin(f"git@{url}")  # `host:path`
    if origin is None or ("://" in url and not url.startswith(f"{origin.scheme}://")):
        return set()
    ports = {origin.port, _PORTS["https"]} if origin.scheme == "ssh" else {origin.port}
    return {(origin.host, port) for port in ports}


def require_public_address(host: str, address: str) -> None:
    """Raise FetchError for a loopback, link-local, private or otherwise special IP address."""
    parsed = _parse_address(address)
    if not parsed.is_global or parsed.is_multicast:
        raise FetchError(
            f"{host} is not a public address", FetchCause.REFUSED_ADDRESS, host, _ALLOW_ADVICE
        )


class UrlPolicy:
    """The mirrors and host restrictions of a run."""

    def __init__(
        self, options: FetchOptions, helm_urls: Iterable[str] = (), git_remote: str = ""
    ) -> None:
        """Allow the hosts of the mirrors in addition to `allow_hosts`.

        The servers of the user's Helm configuration and of `origin` may have private addresses.
        Nothing else is permitted for them.
        """
        helm_origins = (parse_origin(strip_credentials(url)) for url in helm_urls)
        self._helm_servers = {(item.host, item.port) for item in helm_origins if item}
        self._remote_servers = _list_remote_servers(git_remote)
        self.options = options
        self._mirrors = {**options.mirrors, **options.option_mirrors}
        origins = filter(None, map(parse_origin, self._mirrors.values()))
        self._allowed = (
            *options.allow_hosts,
            *options.option_hosts,
            *(f"{item.host}:{item.port}" for item in origins),
        )

    def apply_mirror(self, url: str) -> str:
        """Replace the longest mirrored prefix that ends at a path segment."""
        for key in sorted(self._mirrors, key=len, reverse=True):
            prefix = key.rstrip("/:")
            rest = url.removeprefix(prefix)
            if rest != url and (
                rest in ("", ".git") or rest.startswith(("/", key[len(prefix) :] or "/"))
            ):
                return self._mirrors[key].rstrip("/") + re.sub(r"^:/*", "/", rest)
        return url

    def prefer_https(self, url: str) -> str:
        """Replace plain HTTP where it is not allowed. Most such servers also offer HTTPS."""
        origin = parse_origin(url)
        if origin is None or origin.scheme != "http" or self.is_allowed(origin):
            return url
        authority, slash, path = url.removeprefix("http://").partition("/")
        return f"https://{authority.removesuffix(':80')}{slash}{path}"

    def check_address(self, origin: Origin, address: str) -> None:
        """Raise FetchError if a server that is not explicitly allowed may not have an address."""
        server = origin.host, origin.port
        is_own_remote = server in self._remote_servers and not _is_local_address(address)
        if not is_own_remote and server not in self._helm_servers:
            require_public_address(origin.host, address)

    def is_allowed(self, origin: Origin) -> bool:
        """Return whether the user has explicitly allowed a server."""
        return origin.matches(self._allowed)

    def is_listed(self, url: str) -> bool:
        """Return whether the user has named the server of a URL in any list of hosts."""
        origin = parse_origin(url)
        patterns = (*self._allowed, *(self.options.only_hosts or ()))
        return origin is not None and origin.matches(patterns)

    def check(self, url: str) -> tuple[Origin, list[str]]:
        """Return the server of a URL and its verified addresses.

        There are none for an allowed host, or for a name that only a proxy or SSH can resolve.

        Raises:
            FetchError: The URL may not be fetched.
        """
        origin = parse_origin(url)
        if origin is None:
            raise FetchError("only well-formed HTTPS, OCI and SSH URLs are supported")
        if self.is_allowed(origin):
            return origin, []
        if origin.scheme == "http":
            raise FetchError(
                f"{origin.host} uses plain HTTP",
                FetchCause.REFUSED_ADDRESS,
                origin.host,
                _ALLOW_ADVICE,
            )
        if self.options.only_hosts is not None and not origin.matches(self.options.only_hosts):
            raise FetchError(
                f"{origin.host} is not in fetch.onlyHosts", FetchCause.UNLISTED_HOST, origin.host
            )
        if f".{origin.host}".rstrip(".").endswith(".localhost"):  # curl does not look these up
            self.check_address(origin, "127.0.0.1")
        try:
            records = socket.getaddrinfo(origin.host, None, type=socket.SOCK_STREAM)
        except (OSError, UnicodeError):
            return origin, []
        addresses = [str(record[4][0]) for record in records]
        for address in addresses:
            self.check_address(origin, address)
        return origin, addresses
