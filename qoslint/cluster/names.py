"""The names of clusters and variants, and how they are shown to users.

Every pod is in a named group, because JSON, baselines and `--cluster` need a name. If the
repository gives none, `ClusterRouter` makes one up, and says what messages show in its place:

    standalone/prod    prod, a variant beside the cluster of that name
    standalone         nothing: the targets that no cluster deploys
    default            nothing: the targets without a variant, or the only cluster
    unknown-cluster    (name not in Git): the clusters of an ApplicationSet

A name that the user chose is a plain string, and is always shown, even if it is `default`.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Self

from qoslint.core.text import join_truncated
from qoslint.discovery.inference.variants import ENVIRONMENT_WORD, is_production

STANDALONE = "standalone"
"""The name of the targets without a variant, if there are clusters to tell them from."""
NO_CLUSTER = ""
"""The cluster of what has none, such as a file that does not parse or the configuration."""
_NO_ENVIRONMENT = "the files without an environment"


class MadeUpName(str):
    """A name that the user does not know. No printed command has it."""

    shown: str
    phrase: str

    def __new__(cls, name: str, shown: str = "", phrase: str = _NO_ENVIRONMENT) -> Self:
        """Store what messages show instead. If that is "", a list of places has `phrase`."""
        self = super().__new__(cls, name)
        self.shown, self.phrase = shown, phrase
        return self


def is_users_name(name: str) -> bool:
    """Return whether the repository or the configuration has the name of a cluster or variant."""
    return not isinstance(name, MadeUpName)


def is_standalone_name(name: str) -> bool:
    """Return whether a cluster's name is `standalone` or `standalone/VARIANT`."""
    return name.partition("/")[0] == STANDALONE


def get_shown_name(name: str) -> str:
    """Return what messages call a cluster or variant, or "" if they leave it out."""
    return name.shown if isinstance(name, MadeUpName) else name


def describe_place(name: str) -> str:
    """Return what to call a cluster or variant in a list, where it cannot be left out."""
    if not isinstance(name, MadeUpName):
        return name
    if is_standalone_name(name):  # The project has clusters too.
        return f"environment {name.shown}" if name.shown else "the files with cluster unknown"
    return name.shown or name.phrase


def format_choices(names: Collection[str]) -> str:
    """Return the names that an option accepts, and say where to find those that are made up."""
    own = list(filter(is_users_name, names))
    if len(own) == len(names):
        return join_truncated(own)
    others = "the groups that `qoslint clusters --names` lists"
    return f"{join_truncated(own)}, or another of {others}" if own else f"one of {others}"


def append_place(text: str, name: str) -> str:
    """Append `in prod` for a cluster or an environment that has a name."""
    return f"{text} in {describe_place(name)}" if get_shown_name(name) else text


def rank_environment(name: str) -> int:
    """Put a name that says nothing, such as `default`, between production and the other stages."""
    if is_standalone_name(name):
        return 3  # The project has clusters, and none of them deploys this.
    if is_production(name):
        return 0
    return 2 if ENVIRONMENT_WORD.search(name) else 1
