"""Why a download failed, and what the user can do about it."""

from __future__ import annotations

from enum import StrEnum


class FetchCause(StrEnum):
    """The kind of a failed download. Reports show the value."""

    WRONG_LOGIN = "wrong or missing login"
    UNKNOWN_CA = "unknown CA"
    TLS_FAILED = "TLS failure"
    UNKNOWN_HOST_KEY = "unknown SSH host key"
    REFUSED_ADDRESS = "refused address"
    UNLISTED_HOST = "host not in fetch.onlyHosts"
    TIMEOUT = "timeout"
    UNREACHABLE = "server unavailable"
    NOT_FOUND = "not found"
    MISSING_VERSION = "no such version"
    LOCK_MISMATCH = "lock file differs"
    TOO_LARGE = "limit exceeded"
    ENVIRONMENT = "problem on this machine"
    INVALID = "invalid URL or response"


GENERAL_REMEDIES = {
    FetchCause.WRONG_LOGIN: "check the URL and your credentials",
    FetchCause.UNKNOWN_CA: "add the CA to the system's trust store",
    FetchCause.TLS_FAILED: "check the URL and the server's certificate",
    FetchCause.UNKNOWN_HOST_KEY: "connect once with `ssh`, and verify the key",
    FetchCause.REFUSED_ADDRESS: "add the host to fetch.allowHosts or QOSLINT_ALLOW_HOSTS",
    FetchCause.UNLISTED_HOST: "add the host to fetch.onlyHosts",
    FetchCause.TIMEOUT: "run `qoslint fetch` to try again, or raise fetch.timeout",
    FetchCause.UNREACHABLE: "check the network and any proxy, and run `qoslint fetch`",
    FetchCause.NOT_FOUND: "correct the URL or the revision",
    FetchCause.MISSING_VERSION: "correct the name or the version",
    FetchCause.LOCK_MISMATCH: "run `qoslint fetch --update` if this is expected",
    FetchCause.TOO_LARGE: "copy the files that you need into the repository",
    FetchCause.ENVIRONMENT: "run `qoslint fetch` to see what is wrong",
    FetchCause.INVALID: "run `qoslint fetch` to see what is wrong",
}
"""The remedy for a failure that has no advice of its own."""
