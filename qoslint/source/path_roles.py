"""What a path suggests about a file, by the conventions in data/layout/names.yaml.

Each answer is a guess, and has a reason that a report can print.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any, Literal, NamedTuple, TypeAlias

from qoslint.core.package_data import find_data_dir
from qoslint.source.document import load_yaml

Role: TypeAlias = Literal["example", "retired", "template", "test", "installed", "vendored"]

UNUSED_ROLES: tuple[Role, ...] = ("example", "retired")
"""The roles of files that are rarely applied, unless something in Git deploys them."""
SAMPLE_ROLES: tuple[Role, ...] = (*UNUSED_ROLES, "template")
"""The roles of files that only look like an entry point, or like the values of an environment."""
THIRD_PARTY_ROLES: tuple[Role, ...] = ("installed", "vendored")
EXCLUDED_ROLES: tuple[Role, ...] = ("test", "installed")
"""The roles of files that discovery skips by default."""


class PathRole(NamedTuple):
    """The role that a path suggests."""

    role: Role
    reason: str
    """A clause that follows "because"."""
    path: str
    """The directory or file whose name suggests it."""


@cache
def _load_table() -> Mapping[Role, Any]:
    table: Any = load_yaml((find_data_dir("layout") / "names.yaml").read_text("utf-8"))
    return {entry["role"]: entry for entry in table}


@cache
def _compile_directories(roles: tuple[Role, ...]) -> re.Pattern[str]:
    """Return a pattern with one named group for each role, for a path with a leading slash."""
    groups = []
    for role in roles:
        names = "|".join(map(re.escape, _load_table()[role]["directories"]))
        groups.append(f"(?P<{role}>{names})")
    return re.compile(rf"/[._]?(?:{'|'.join(groups)})(?=/)")


def find_directory_role(file: str, roles: tuple[Role, ...]) -> PathRole | None:
    """Return the outermost directory of a file that has one of the roles, or None."""
    match = _compile_directories(roles).search(f"/{file}")
    if match is None:
        return None
    role = next(role for role in roles if match[role])
    return PathRole(role, _load_table()[role]["reason"], file[: match.end() - 1])


def find_ambiguous_role(directory: str) -> PathRole | None:
    """Return the role that a directory such as `test` has, unless it is an environment."""
    name = directory.rpartition("/")[2].lstrip("._")
    for role, entry in _load_table().items():
        if name in entry.get("ambiguous", ()):
            return PathRole(role, entry["reason"], directory)
    return None


def find_example_name(file: str) -> PathRole | None:
    """Return the role of a file such as `values-example.yaml`, or None for any other name."""
    entry = _load_table()["example"]
    words = set(re.split(r"[._-]", file.rpartition("/")[2]))
    if words.isdisjoint(entry["words"]) and not is_values_template(file):
        return None
    return PathRole("example", entry["reason"], file)


def is_values_template(file: str) -> bool:
    """Return whether a file is named like `values.template.yaml`, a form to copy and fill in."""
    stem, _, suffix = file.rpartition("/")[2].rpartition(".")
    return suffix in ("yaml", "yml") and stem in _load_table()["example"]["stems"]


def is_vendored(file: str) -> bool:
    """Return whether a path suggests a copy of a third party's file, or is a packaged chart."""
    return file.endswith(".tgz") or find_directory_role(file, THIRD_PARTY_ROLES) is not None


def iter_default_exclusions() -> Iterator[str]:
    """Yield the gitignore patterns of the files that discovery skips by default."""
    for role in EXCLUDED_ROLES:
        entry = _load_table()[role]
        yield from (f"**/{name}/" for name in entry["directories"])
        yield from (f"!**/{name}/" for name in entry.get("except", ()))
