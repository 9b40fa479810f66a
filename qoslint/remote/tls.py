"""The verification of servers' certificates."""

from __future__ import annotations

import os
import ssl
from contextlib import suppress
from pathlib import Path
from typing import Any

import truststore
import urllib3
from requests.adapters import HTTPAdapter

from qoslint.remote.causes import FetchCause
from qoslint.remote.store import FetchFailure

_UNKNOWN_CA_CODES = frozenset(
    {2, 18, 19, 20, 21}  # OpenSSL's X509_V_ERR codes for a missing issuer or a self-signed one
    | {-67843, -25318}  # errSecNotTrusted and errSecCreateChainFailed on macOS
)
_CA_ADVICE = "add the CA to the system's trust store, or set SSL_CERT_FILE"


class TrustStoreAdapter(HTTPAdapter):
    """A transport that trusts what the system trusts, for servers and for proxies.

    Use it for one server, and in one thread at a time: urllib3 adds client certificates to the
    context, and truststore locks the context for a whole handshake.
    """

    def __init__(self, retries: urllib3.Retry | int = 0, ca_file: str = "") -> None:
        """With `ca_file`, trust only its CAs for the server, as Helm does. Raise OSError for it."""
        if ca_file:
            self._context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            self._context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
            self._context.load_verify_locations(ca_file)
        else:
            self._context = _create_system_context()
        super().__init__(max_retries=retries)
        self.poolmanager.connection_pool_kw["ssl_context"] = self._context

    def cert_verify(self, conn: Any, url: str, verify: Any, cert: Any) -> None:  # noqa: ANN401
        """Configure a pool. It keeps the CAs of certifi only if OpenSSL has no bundle."""
        super().cert_verify(conn, url, verify, cert)
        if Path(ssl.get_default_verify_paths().openssl_cafile).is_file():
            conn.ca_certs = None

    def proxy_manager_for(self, proxy: str, **options: Any) -> Any:  # noqa: ANN401
        """Return the connections through a proxy."""
        if proxy.lower().startswith("https:") and proxy not in self.proxy_manager:
            options["proxy_ssl_context"] = _create_system_context()
        return super().proxy_manager_for(proxy, ssl_context=self._context, **options)


def _create_system_context() -> ssl.SSLContext:
    # Python's default context is stricter than Go from 3.13 on, and rejects many company CAs.
    context = truststore.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN  # Go can trust an intermediate CA too.
    if files := _list_added_certificates():
        # For OpenSSL, the variables replace these two locations.
        defaults = ssl.get_default_verify_paths()
        context.load_verify_locations(capath=defaults.openssl_capath)
        for file in (defaults.openssl_cafile, *files):
            with suppress(OSError):  # Like Go, skip what is missing or is not a certificate.
                context.load_verify_locations(file)
    return context


def _list_added_certificates() -> list[str]:
    """Unlike OpenSSL, Go reads every file in SSL_CERT_DIR (crypto/x509/root_unix.go)."""
    files = [os.environ.get("SSL_CERT_FILE", ""), os.environ.get("REQUESTS_CA_BUNDLE", "")]
    for directory in filter(None, os.environ.get("SSL_CERT_DIR", "").split(os.pathsep)):
        files += map(str, Path(directory).glob("*"))
    return [file for file in files if file]


def classify_tls_error(error: BaseException, host: str) -> FetchFailure | None:
    """Return the reason for a failed handshake with `host`, or None for any other error."""
    inner: BaseException | None = error
    while inner and not isinstance(inner, ssl.SSLError):
        wrapped = (item for item in inner.args if isinstance(item, BaseException))
        inner = next(wrapped, inner.__cause__)
    if inner is None or isinstance(inner, ssl.SSLEOFError):
        return None
    reason = getattr(inner, "verify_message", "") or getattr(inner, "reason", "") or str(inner)
    problem = f"TLS failed for {host}: {reason.rstrip('.')}"
    if getattr(inner, "verify_code", None) in _UNKNOWN_CA_CODES:
        return FetchFailure(FetchCause.UNKNOWN_CA, host, problem, _CA_ADVICE)
    return FetchFailure(FetchCause.TLS_FAILED, host, problem)
