"""Lookup of bundled data (kinds, rule pages, schemas) in a wheel or a checkout."""

from __future__ import annotations

import hashlib
import os
from functools import cache
from pathlib import Path

_PACKAGE_DIR = Path(__file__).resolve().parents[1]
# A wheel has rules and schemas under `_data`; a checkout has them next to the package. That
# location comes last so that a stray `rules` directory in site-packages cannot win.
_SEARCH_DIRS = (_PACKAGE_DIR / "data", _PACKAGE_DIR / "_data", _PACKAGE_DIR.parent)
_HASHED_DIRECTORIES = (
    *("core", "discovery", "git", "gitops", "k8s", "remote", "renderers", "rendering", "source"),
    *("data/apis", "data/deployers", "data/layout"),
)
"""All code and data that discovery and rendering use."""


@cache
def hash_own_code() -> str:
    """Return a digest for cache keys, since the version does not change during development."""
    digest = hashlib.sha256()
    for directory in _HASHED_DIRECTORIES:
        for parent, _, names in sorted(os.walk(_PACKAGE_DIR / directory)):
            for name in sorted(names):
                if name.endswith((".py", ".yaml")):
                    digest.update(Path(parent, name).read_bytes())
    return digest.hexdigest()


def find_data_dir(name: str) -> Path:
    """Return the bundled directory `name`, or raise FileNotFoundError."""
    for parent in _SEARCH_DIRS:
        if (parent / name).is_dir():
            return parent / name
    raise FileNotFoundError(f"the qoslint installation has no {name}/ directory")
