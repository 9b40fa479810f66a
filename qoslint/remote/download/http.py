"""An HTTP session that applies the URL policy and the limits to every request and redirect."""

from __future__ import annotations

import logging
import os
import socket
import time
from collections.abc import Callable, Sequence
from functools import partial
from http.cookiejar import DefaultCookiePolicy
from typing import Any

import requests
import urllib3
from requests.adapters import BaseAdapter
from urllib3.connection import HTTPSConnection

from qoslint.core.fields import Fields, get_str
from qoslint.core.system.process import MIB
from qoslint.remote.causes import FetchCause
from qoslint.remote.download.errors import FetchError
from qoslint.remote.download.policy import Origin, UrlPolicy, parse_origin
from qoslint.remote.download.transfers import get_progress
from qoslint.remote.tls import TrustStoreAdapter, classify_tls_error
from qoslint.source.files.urls import abbreviate_url

_LOGGER = logging.getLogger(__name__)

MAX_RESPONSE_BYTES = 128 * MIB
_MAX_CONNECT_SECONDS = 5
_TEMPORARY_STATUSES = (429, 500, 502, 503, 504)
_RETRY_DELAYS = (0.2, 1, 3)
"""Seconds to wait after each temporary status, unless the server asks for more."""
_MAX_RETRY_SECONDS = 60
"""The longest total wait for one request."""
_LOGIN_ADVICE = (
    "check the URL, and store your credentials with `helm registry login` or `helm repo add`"
)
_RETRY = urllib3.Retry(total=2, connect=1, read=1, other=0, respect_retry_after_header=False)


def _build_checking_pool(check_address: Callable[[str], None]) -> type[urllib3.HTTPSConnectionPool]:
    """Return a pool that checks its peers, because a second DNS lookup can give another address."""

    class Connection(HTTPSConnection):
        def _new_conn(self) -> socket.socket:
            connection = super()._new_conn()
            try:
                check_address(connection.getpeername()[0])
            except FetchError:
                connection.close()
                raise
            return connection

    class Pool(urllib3.HTTPSConnectionPool):
        ConnectionCls = Connection

    return Pool


class GuardedAdapter(BaseAdapter):
    """The transport of all sessions in a run."""

    def __init__(self, policy: UrlPolicy, helm_repositories: Sequence[Fields]) -> None:
        """Use the passwords and certificates of `helm_repositories` for their own servers."""
        super().__init__()
        self._policy = policy
        self._repositories = helm_repositories
        self._unreachable: set[Origin] = set()
        self._transports: list[TrustStoreAdapter] = []
        self._idle: dict[tuple[Origin, str], list[TrustStoreAdapter]] = {}
        """By server and by the URL of its Helm repository, which can have its own certificates."""

    def create_session(self) -> requests.Session:
        """Return a session for one thread. Its requests raise FetchError."""
        session = requests.Session()
        session.adapters.clear()
        session.mount("", self)
        session.max_redirects = 10
        session.headers["User-Agent"] = "qoslint"
        session.cookies.set_policy(DefaultCookiePolicy(allowed_domains=[]))
        # Helm ignores ~/.netrc, and its `default` entry would be sent to any host.
        session.trust_env = False
        return session

    def close(self) -> None:
        """Close all connections."""
        for transport in self._transports:
            transport.close()

    def send(self, request: requests.PreparedRequest, *_: Any, **__: Any) -> requests.Response:  # noqa: ANN401
        """Send a request, with retries. Only a response with status 200 has a body."""
        with get_progress().waiting():
            return self._send_with_retries(request)

    def _send_with_retries(self, request: requests.PreparedRequest) -> requests.Response:
        # Before a retry of its own, urllib3 would read an error page of any size.
        options = self._policy.options
        remaining = min(_MAX_RETRY_SECONDS, options.deadline)
        if options.is_hook:
            remaining = options.hook_timeout / 4
        for delay in _RETRY_DELAYS:
            response = self._send_once(request)
            if response.status_code not in _TEMPORARY_STATUSES:
                return response
            seconds = max(delay, _parse_retry_after(response))
            if seconds > remaining:
                return response  # An earlier retry would fail, and can prolong a rate limit.
            remaining -= seconds
            if not options.is_hook:
                get_progress().excuse_silence(seconds)
            time.sleep(seconds)
        return self._send_once(request)

    def _send_once(self, request: requests.PreparedRequest) -> requests.Response:
        url, options = request.url or "", self._policy.options
        origin, _addresses = self._policy.check(url)
        if origin in self._unreachable:
            raise FetchError(
                f"cannot connect to {origin.host}", FetchCause.UNREACHABLE, origin.host
            )
        repository = self._find_repository(origin, url)
        if get_str(repository, "password") and "Authorization" not in request.headers:
            request.prepare_auth((get_str(repository, "username"), get_str(repository, "password")))
        certificate = get_str(repository, "certFile"), get_str(repository, "keyFile")
        idle = self._idle.setdefault((origin, get_str(repository, "url")), [])
        try:
            transport = idle.pop()  # Atomic, so no other thread has this one.
        except IndexError:
            transport = self._create_transport(origin, repository)
        try:
            response = transport.send(
                request,
                stream=True,
                timeout=(min(options.timeout, _MAX_CONNECT_SECONDS), options.timeout),
                verify=get_str(repository, "caFile") or True,
                cert=certificate if all(certificate) else None,
                proxies=find_proxies(url),
            )
            with response:
                response._content = _read_body(response, time.monotonic() + options.deadline)
        except (OSError, urllib3.exceptions.HTTPError) as error:
            if isinstance(_unwrap_error(error), urllib3.exceptions.ConnectTimeoutError):
                self._unreachable.add(origin)
            raise _classify_error(error, origin.host) from error
        idle.append(transport)
        status, size = response.status_code, len(response.content)
        _LOGGER.debug("%s %s: HTTP %d, %d bytes", request.method, abbreviate_url(url), status, size)
        return response

    def _create_transport(self, origin: Origin, repository: Fields) -> TrustStoreAdapter:
        try:
            transport = TrustStoreAdapter(_RETRY, get_str(repository, "caFile"))
        except OSError as error:
            problem = f"the CA file for {origin.host} cannot be read"
            advice = "correct it with `helm repo add --force-update --ca-file`"
            raise FetchError(problem, FetchCause.ENVIRONMENT, origin.host, advice) from error
        if not self._policy.is_allowed(origin):
            pool = _build_checking_pool(partial(self._policy.check_address, origin))
            transport.poolmanager.pool_classes_by_scheme = {"https": pool}
        self._transports.append(transport)
        return transport

    def _find_repository(self, origin: Origin, url: str) -> Fields:
        return max(
            (item for item in self._repositories if parse_origin(get_str(item, "url")) == origin),
            key=lambda item: -len(url.removeprefix(get_str(item, "url"))),
            default={},
        )


def read_no_proxy() -> str:
    """Return NO_PROXY without the wildcards that Go understands, but requests and curl do not."""
    text = os.environ.get("no_proxy") or os.environ.get("NO_PROXY", "")
    entries = [entry.strip().lower() for entry in text.split(",")]
    if "*" in entries:
        return "*"
    return ",".join(entry.removeprefix("*") for entry in entries)


def find_proxies(url: str) -> dict[str, str]:
    """Return the environment's proxies by scheme, or none if NO_PROXY exempts the URL."""
    return requests.utils.get_environ_proxies(url, read_no_proxy() or None)


def _unwrap_error(error: Exception) -> object:
    """Return the error of the last attempt."""
    return getattr(next(iter(error.args), None), "reason", error)


def _classify_error(error: Exception, host: str) -> FetchError:
    """Describe a failed request. The error's own message contains the URL, which can be signed."""
    if failure := classify_tls_error(error, host):
        return FetchError(failure.problem, failure.cause, host, failure.advice)
    reason = _unwrap_error(error)
    if isinstance(reason, urllib3.exceptions.ReadTimeoutError | TimeoutError):
        return FetchError(f"the request to {host} timed out", FetchCause.TIMEOUT, host)
    if isinstance(error, requests.exceptions.ProxyError):
        problem = f"cannot connect to {host} through the proxy"
    elif isinstance(reason, urllib3.exceptions.ProtocolError):
        problem = f"{host} closed the connection"
    else:
        problem = f"cannot connect to {host}"
    return FetchError(problem, FetchCause.UNREACHABLE, host)


def _parse_retry_after(response: requests.Response) -> float:
    """Return the seconds that the server asks to wait, as a number or a date; 0 if it does not."""
    try:
        return _RETRY.parse_retry_after(response.headers.get("Retry-After", "0"))
    except (urllib3.exceptions.InvalidHeader, ValueError, OverflowError):
        return 0


def _read_body(response: requests.Response, deadline: float) -> bytes:
    if response.status_code != requests.codes.ok:
        return b""
    body = bytearray()
    # Some servers declare a .tgz as gzip-encoded, but its digest is that of the compressed file.
    decode = response.request.headers.get("Accept-Encoding") != "identity"
    while chunk := response.raw.read1(MIB, decode_content=decode):
        body += chunk
        get_progress().add_bytes(len(chunk))
        if len(body) > MAX_RESPONSE_BYTES:
            raise FetchError(
                f"the download is larger than {MAX_RESPONSE_BYTES // MIB} MiB", FetchCause.TOO_LARGE
            )
        if time.monotonic() > deadline:
            raise TimeoutError
    return bytes(body)


def require_success(response: requests.Response) -> requests.Response:
    """Return a response with status 200, or raise FetchError."""
    status = response.status_code
    if status == requests.codes.ok:
        return response
    host = urllib3.util.parse_url(response.url).host or ""
    problem = f"{host} returned HTTP {status}"
    if status in (requests.codes.unauthorized, requests.codes.forbidden):
        # Registries also answer this way if the repository does not exist.
        raise FetchError(problem, FetchCause.WRONG_LOGIN, host, _LOGIN_ADVICE)
    if status in _TEMPORARY_STATUSES:
        raise FetchError(problem, FetchCause.UNREACHABLE, host)
    cause = FetchCause.NOT_FOUND if status == requests.codes.not_found else FetchCause.INVALID
    raise FetchError(problem, cause, host)
