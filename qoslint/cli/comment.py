"""The step of the GitHub Action that comments: `python -m qoslint.cli.comment`.

Only this process gets the workflow's token. It reads the summary that `qoslint.cli.action` wrote,
and nothing in the checkout. It always succeeds, so that the job's result is that of the check.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping
from pathlib import Path
from urllib.parse import quote

from qoslint.core.escaping import escape_markdown, sanitize_text
from qoslint.remote.comments import CommentError, PullRequest


def post_summary(variables: Mapping[str, str]) -> str:
    """Create or update the comment. Return why that was not possible, or ""."""
    if variables.get("QOSLINT_FROM_FORK") == "true":
        return "A pull request from a fork gets no comment: see the job summary"
    category = variables["INPUT_CATEGORY"]
    summary = Path(variables["QOSLINT_COMMENT_FILE"]).read_text("utf-8")
    if category != "qoslint":
        summary += f"\nCategory: {escape_markdown(sanitize_text(category))}\n"
    pull_request = PullRequest(
        variables.get("GITHUB_API_URL", ""),
        variables.get("GITHUB_REPOSITORY", ""),
        variables["QOSLINT_PULL_REQUEST"],
        variables.get("QOSLINT_TOKEN", ""),
    )
    marker = f"<!-- qoslint comment: {quote(category, errors='replace')} -->"
    body = f"{summary}\n{marker}"
    try:
        earlier = pull_request.find_own_comment(marker)
        if earlier is not None:
            pull_request.update_comment(earlier, body)
        elif variables.get("QOSLINT_IS_NEWS") == "true":
            pull_request.create_comment(body)
    except CommentError as error:
        return f"The comment was not posted: {error}"
    return ""


if __name__ == "__main__":
    if notice := post_summary(os.environ):
        sys.stdout.write(f"::notice title=qoslint::{notice}\n")
