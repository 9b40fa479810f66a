"""The comments of a pull request, through the REST API of GitHub. Gitea has the same paths."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from http import HTTPStatus

import requests

from qoslint.core.fields import as_list, get_field, get_str

_TIMEOUT_SECONDS = 30
_MAX_PAGES = 100
_REFUSALS = (HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN, HTTPStatus.NOT_FOUND)
_GITHUB_WORKFLOW_LOGIN = "github-actions[bot]"
_GITEA_WORKFLOW_ID = -2
"""Anyone could register Gitea's name for that user on GitHub, but not this ID."""


class CommentError(Exception):
    """A failed request. The message has neither the token nor text from the server."""


class _RefusedError(CommentError):
    """The token lacks a permission."""


@dataclass(frozen=True)
class PullRequest:
    """A pull request, and the token for its server. All methods can raise CommentError."""

    api_url: str
    repository: str
    """The owner and name, as in `shop/deploy`."""
    number: str
    token: str = field(repr=False)

    def find_own_comment(self, marker: str) -> int | None:
        """Return the ID of the first comment by the token's user that ends with `marker`."""
        marked = [item for item in self._iter_comments() if _has_marker(item, marker)]
        login = self._find_login() if marked else ""
        for comment in marked:
            identifier = get_field(comment, "id")
            if isinstance(identifier, int) and _is_author(get_field(comment, "user"), login):
                return identifier
        return None

    def create_comment(self, body: str) -> None:
        """Add a comment."""
        self._send("POST", f"{self._issues}/{self.number}/comments", {"body": body})

    def update_comment(self, identifier: int, body: str) -> None:
        """Replace the text of a comment."""
        self._send("PATCH", f"{self._issues}/comments/{identifier}", {"body": body})

    @property
    def _issues(self) -> str:
        return f"repos/{self.repository}/issues"

    def _iter_comments(self) -> Iterator[object]:
        for page in range(1, _MAX_PAGES + 1):
            # The address of the next page is not taken from the answer, which could name any host.
            path = f"{self._issues}/{self.number}/comments?per_page=100&page={page}"
            response = self._send("GET", path)
            yield from as_list(_parse_json(response))
            if "next" not in response.links:
                return
        raise CommentError("the pull request has too many comments")

    def _find_login(self) -> str:
        """Return the user of a personal token, or "" for a workflow's token, which may not ask."""
        try:
            return get_str(_parse_json(self._send("GET", "user")), "login")
        except _RefusedError:
            return ""

    def _send(
        self, method: str, path: str, data: dict[str, str] | None = None
    ) -> requests.Response:
        try:
            response = requests.request(
                method,
                f"{self.api_url.rstrip('/')}/{path}",
                json=data,
                headers={"Accept": "application/vnd.github+json"},
                auth=self._authorize,  # A plain header would give way to ~/.netrc.
                timeout=_TIMEOUT_SECONDS,
                allow_redirects=False,
            )
        except (OSError, ValueError) as error:  # The message of an invalid header has the token.
            raise CommentError(f"the request failed with {type(error).__name__}") from None
        status = response.status_code
        if status in _REFUSALS:
            raise _RefusedError(f"the server answered {status}. Grant 'pull-requests: write'")
        if status >= HTTPStatus.MULTIPLE_CHOICES:
            raise CommentError(f"the server answered {status}")
        return response

    def _authorize(self, request: requests.PreparedRequest) -> requests.PreparedRequest:
        request.headers["Authorization"] = f"Bearer {self.token}"
        return request


def _parse_json(response: requests.Response) -> object:
    try:
        return response.json()
    except ValueError:
        raise CommentError("the server did not answer with JSON") from None


def _has_marker(comment: object, marker: str) -> bool:
    """Test the whole last line, so that a comment which quotes the summary does not count."""
    return get_str(comment, "body").rstrip().rpartition("\n")[2] == marker


def _is_author(user: object, login: str) -> bool:
    if login:
        return get_str(user, "login") == login
    is_github_workflow = get_str(user, "login") == _GITHUB_WORKFLOW_LOGIN
    return is_github_workflow or get_field(user, "id") == _GITEA_WORKFLOW_ID
