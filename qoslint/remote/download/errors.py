"""Download errors."""


class FetchError(Exception):
    """A source cannot be fetched. The message has no credentials and no final period."""


class NotFoundError(FetchError):
    """The server does not have the source."""


class MissingVersionError(NotFoundError):
    """The server lists its versions, and the requested one is not among them."""


class UnreachableError(FetchError):
    """The server did not respond, or is temporarily unavailable."""
