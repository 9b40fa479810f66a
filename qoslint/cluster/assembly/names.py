"""The names of clusters and variants, and how they are shown to users.

Every pod is in a named group, because JSON, baselines and `--cluster` need a name. If the
repository gives none, qoslint makes one up. Messages leave that out:

    prod               shown as prod
    standalone/prod    shown as prod, a variant beside the cluster of that name
    standalone         not shown: the targets that no cluster deploys
    default            not shown: the only cluster, or the targets without a variant
    cluster            not shown: the directory `flux/cluster`, which says nothing
"""

from __future__ import annotations

from qoslint.discovery.inference.variants import DEFAULT_VARIANT, ENVIRONMENT_WORD, is_production

STANDALONE = "standalone"
"""The name of the targets without a variant, if there are clusters to tell them from."""
_HIDDEN_NAMES = (STANDALONE, DEFAULT_VARIANT, "cluster")


def is_standalone_name(name: str) -> bool:
    """Return whether a cluster's name is `standalone` or `standalone/VARIANT`."""
    return name.partition("/")[0] == STANDALONE


def get_shown_name(name: str) -> str:
    """Return the user's name for a cluster or variant, or "" if qoslint made the name up."""
    return "" if name in _HIDDEN_NAMES else name.removeprefix(f"{STANDALONE}/")


def append_place(text: str, name: str) -> str:
    """Append `in prod` for a cluster or an environment that has a name."""
    shown = get_shown_name(name)
    return f"{text} in {shown}" if shown else text


def rank_environment(name: str) -> int:
    """Put a name that says nothing, such as `default`, between production and the other stages."""
    if is_standalone_name(name):
        return 3  # The project has clusters, and none of them deploys this.
    if is_production(name):
        return 0
    return 2 if ENVIRONMENT_WORD.search(name) else 1
