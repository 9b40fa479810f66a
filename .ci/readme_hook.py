"""A Hatch metadata hook: the README, with links and an install command for a package index."""

import re
from pathlib import Path
from typing import Any

from hatchling.metadata.plugin.interface import MetadataHookInterface

_RELATIVE_LINK = re.compile(r"(?P<label>(?P<image>!?)\[[^\]]*\])\((?![a-z]+:|#)(?P<path>[^)]+)\)")
_CLONE_SENTENCE = re.compile(r"Clone\s+this\s+repository,[^:.]*:")
_CLONE_COMMAND = re.compile(r"^pipx install \.$", re.MULTILINE)


class ReadmeHook(MetadataHookInterface):
    """Points the links and pictures at the files of this version's tag.

    If the README says to install from a clone, the description says to install the package.
    """

    def update(self, metadata: dict[str, Any]) -> None:
        """Set the `readme` field."""
        repository, tag = metadata["urls"]["Repository"], f"v{metadata['version']}"

        def make_absolute(link: re.Match[str]) -> str:
            view = "raw" if link["image"] else "blob"
            return f"{link['label']}({repository}/{view}/{tag}/{link['path']})"

        text = _RELATIVE_LINK.sub(make_absolute, Path(self.root, "README.md").read_text("utf-8"))
        text = _CLONE_SENTENCE.sub("Install qoslint with pipx:", text)
        text = _CLONE_COMMAND.sub("pipx install qoslint", text)
        metadata["readme"] = {"content-type": "text/markdown", "text": text}
