"""Lookup of bundled data (kinds, rule pages, schemas) in a wheel or a checkout."""

from __future__ import annotations

from pathlib import Path

_PACKAGE_DIR = Path(__file__).resolve().parents[1]
# A wheel has rules and schemas under `_data`; a checkout has them next to the package. That
# location comes last so that a stray `rules` directory in site-packages cannot win.
_SEARCH_DIRS = (_PACKAGE_DIR / "data", _PACKAGE_DIR / "_data", _PACKAGE_DIR.parent)


def find_data_dir(name: str) -> Path:
    """Return the bundled directory `name`, or raise FileNotFoundError."""
    for parent in _SEARCH_DIRS:
        if (parent / name).is_dir():
            return parent / name
    raise FileNotFoundError(f"the qoslint installation has no {name}/ directory")
