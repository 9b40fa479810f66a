"""Links to the published manual, for readers who do not have qoslint's repository."""

import re
from collections.abc import Mapping
from functools import cache
from urllib.parse import urljoin

_RELATIVE_LINK = re.compile(r"\[(?P<label>[^\[\]]+)\]\((?P<target>(?:\.\./|QOS)[^)\s]+)\)")


@cache
def find_pages_url() -> str:
    """Return where the rule pages of this version are published, or "" if it is not installed."""
    from importlib import metadata  # It is slow to import.

    try:
        package = metadata.metadata("qoslint")
    except metadata.PackageNotFoundError:
        return ""
    urls: Mapping[str, str] = dict(
        item.split(", ", 1) for item in package.get_all("Project-URL", [])
    )
    return f"{urls['Repository']}/blob/v{package['Version']}/rules" if "Repository" in urls else ""


def resolve_links(code: str, text: str) -> str:
    """Make the relative links in the Markdown of a built-in rule absolute.

    If the address of the manual is unknown, only the label of each link remains.
    """
    if not code.startswith("QOS"):
        return text

    def resolve(link: re.Match[str]) -> str:
        if pages := find_pages_url():
            return f"[{link['label']}]({urljoin(f'{pages}/', link['target'])})"
        return link["label"]

    return _RELATIVE_LINK.sub(resolve, text)
