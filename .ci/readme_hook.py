"""A Hatch metadata hook: the README, with links that also work on a package index."""

import re
from pathlib import Path
from typing import Any

from hatchling.metadata.plugin.interface import MetadataHookInterface

_RELATIVE_LINK = re.compile(r"(?P<label>(?P<image>!?)\[[^\]]*\])\((?![a-z]+:|#)(?P<path>[^)]+)\)")


class ReadmeHook(MetadataHookInterface):
    """Points the links and pictures at the files of this version's tag."""

    def update(self, metadata: dict[str, Any]) -> None:
        """Set the `readme` field."""
        repository, tag = metadata["urls"]["Repository"], f"v{metadata['version']}"

        def make_absolute(link: re.Match[str]) -> str:
            view = "raw" if link["image"] else "blob"
            return f"{link['label']}({repository}/{view}/{tag}/{link['path']})"

        text = _RELATIVE_LINK.sub(make_absolute, Path(self.root, "README.md").read_text("utf-8"))
        metadata["readme"] = {"content-type": "text/markdown", "text": text}
