"""Recognition of the files that declare Helm releases."""

import re

EXEC_FETCH_COMMAND = "qoslint fetch --allow-exec"
"""The command that downloads the charts of a templated helmfile."""

FLEET_FILES = ("fleet.yaml", "fleet.yml")

_HELMFILE_NAME = re.compile(r"/(?:helmfile|helmfile\.d/[^/]+)\.ya?ml(?:\.gotmpl)?$")
_HELMFILE_KEY = re.compile(r"^(?:releases|helmfiles):", re.MULTILINE)
_HELMFILE_EVIDENCE = re.compile(r"[ {]chart: *+\S|^(?:helmDefaults|helmfiles):", re.MULTILINE)
_KIND = re.compile(r"^kind:", re.MULTILINE)


def is_helmfile_name(path: str) -> bool:
    """Return whether helmfile reads a file with this path by default."""
    return _HELMFILE_NAME.search(f"/{path}") is not None


def is_manifest(text: str) -> bool:
    """Return whether a text has a top-level `kind`, unlike a helmfile that only embeds objects."""
    return _KIND.search(text) is not None


def has_helmfile_content(text: str) -> bool:
    """Return whether a text, which may be a template, lists Helm releases or other helmfiles."""
    if "releases:" not in text and "helmfiles:" not in text:  # Much faster than the patterns.
        return False
    return bool(
        _HELMFILE_KEY.search(text) and _HELMFILE_EVIDENCE.search(text) and not is_manifest(text)
    )
