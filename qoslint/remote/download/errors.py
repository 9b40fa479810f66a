"""Download errors."""

from __future__ import annotations

from qoslint.remote.causes import FetchCause
from qoslint.remote.store import FetchFailure


class FetchError(Exception):
    """A source cannot be fetched."""

    def __init__(
        self, problem: str, cause: FetchCause = FetchCause.INVALID, host: str = "", advice: str = ""
    ) -> None:
        """Take the fields of `FetchFailure`. Without `host`, the source's server is meant."""
        self.cause = cause
        self.failure = FetchFailure(cause, host, problem, advice)
        super().__init__(self.failure.message)
