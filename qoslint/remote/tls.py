"""The verification of servers' certificates."""

from __future__ import annotations

import ssl

from qoslint.remote.causes import FetchCause
from qoslint.remote.store import FetchFailure

_UNKNOWN_CA_CODES = frozenset(
    {2, 18, 19, 20, 21}  # OpenSSL's X509_V_ERR codes for a missing issuer or a self-signed one
    | {-67843, -25318}  # errSecNotTrusted and errSecCreateChainFailed on macOS
)
_CA_ADVICE = "add the CA to the system's trust store, or set SSL_CERT_FILE"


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
