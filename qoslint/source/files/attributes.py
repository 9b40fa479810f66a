"""The Git filter that `.gitattributes` files name for a path (gitattributes(5)).

`git check-attr` cannot read a revision before Git 2.40, and a full run does not need Git.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from functools import lru_cache
from typing import NamedTuple

from qoslint.source.files.encoding import read_text
from qoslint.source.files.worktree import WorkTree

ATTRIBUTES_FILE = ".gitattributes"
_LINE = re.compile(r'^[ \t]*(?:"([^"\n]+)"|([^\s#]\S*))[ \t](.*)', re.MULTILINE)
_MACRO_PREFIX = "[attr]"
_MAX_RULES = 500
_MAX_LINE_LENGTH = 2048
"""Git ignores longer lines (attr.h ATTR_MAX_LINE_LENGTH)."""


class _Rule(NamedTuple):
    matches: Callable[[str], bool]
    filter: str


def find_filter(tree: WorkTree, path: str) -> str:
    """Return the name of a file's filter, such as `lfs`, or ""."""
    names = path.split("/")
    root_text = read_text(tree, ATTRIBUTES_FILE) or ""
    for depth in reversed(range(len(names))):  # The closest file and its last line win.
        text = read_text(tree, posixpath.join(*names[:depth], ATTRIBUTES_FILE))
        for rule in reversed(_parse_rules(text or "", root_text)):
            if rule.matches("/".join(names[depth:])):
                return rule.filter
    return ""


def uses_git_crypt(tree: WorkTree, path: str) -> bool:
    """Return whether git-crypt encrypts a file, so that any readable content is secret."""
    # The filter of an additional key is `git-crypt-NAME`.
    return find_filter(tree, tree.resolve(path) or path).startswith("git-crypt")


def has_git_crypt(tree: WorkTree) -> bool:
    """Return whether any `.gitattributes` file names git-crypt."""
    paths = (item.path for item in tree.walk_through_links(""))
    texts = (read_text(tree, path) or "" for path in paths if path.endswith(ATTRIBUTES_FILE))
    return any("filter=git-crypt" in text for text in texts)


@lru_cache(maxsize=256)
def _parse_rules(text: str, root_text: str) -> tuple[_Rule, ...]:
    """Return the lines that set or unset the filter. Only the root's file can define macros."""
    shorthands = {"-filter": "", "!filter": ""}
    for pattern, name in _iter_filters(root_text, shorthands):
        if pattern.startswith(_MACRO_PREFIX):
            shorthands[pattern.removeprefix(_MACRO_PREFIX)] = name

    rules: list[_Rule] = []
    for pattern, name in _iter_filters(text, shorthands):
        if len(rules) == _MAX_RULES:
            # Matching would be too slow, and dropping rules could reveal a secret.
            may_encrypt = "filter=git-crypt" in text + root_text
            return (_Rule(lambda _: True, "git-crypt" if may_encrypt else name),)
        if not pattern.startswith(_MACRO_PREFIX):
            with suppress(re.error, ValueError, RecursionError):
                rules.append(_Rule(_compile_pattern(pattern), name))
    return tuple(rules)


def _iter_filters(text: str, shorthands: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    """Yield the pattern and the filter of each line that has one, directly or by a shorthand."""
    for line in _LINE.finditer(text):
        name = None
        for word in line[3].split():
            if word.startswith("filter="):
                name = word.removeprefix("filter=")
            elif word in shorthands:
                name = shorthands[word]
        if name is not None and len(line[0]) < _MAX_LINE_LENGTH:
            yield line[1] or line[2], name


def _compile_pattern(pattern: str) -> Callable[[str], bool]:
    from wcmatch import glob  # Most repositories have no filter.

    anchored = pattern.removeprefix("/") if "/" in pattern else f"**/{pattern}"
    return glob.compile(anchored, flags=glob.GLOBSTAR | glob.DOTGLOB | glob.FORCEUNIX).match
