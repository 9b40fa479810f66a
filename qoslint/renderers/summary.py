"""Summaries of targets, from which a run decides what it need not load.

An exact summary describes the output of a render, and is stored under the hash of its inputs.
Without one, `rendering.estimates` gives an upper bound from the text of the inputs. Claiming too
much only costs a render: a chart that mentions `kind: LimitRange` anywhere is taken to have one.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import lru_cache
from typing import NamedTuple

from qoslint.source.syntax.text_fields import UNKNOWN, find_field_values, find_kinds

ANY = UNKNOWN
"""Stands for kinds or namespaces that are not known."""
ANY_LINK = 0
"""Stands for all links. It is the checksum of the empty text."""

GITOPS_KEYWORDS = {"argoproj.io/secret-type": "Secret", "toolkit.fluxcd.io/v": "Kustomization"}
"""The texts that tell cluster Secrets and Flux objects from others, each with its kind."""


class TargetSummary(NamedTuple):
    """What the output of a target contains, as far as it can concern other targets."""

    kinds: frozenset[str] = frozenset()
    namespaces: frozenset[str] = frozenset()
    """The namespaces that it uses or defines; "" is the one that the target is applied to."""
    keywords: frozenset[str] = frozenset()
    """Those of `KindFilter.keywords` that it mentions."""
    provides: tuple[int, ...] = ()
    """The links that other objects of its namespaces can read, such as its names and labels."""
    reads: tuple[int, ...] = ()
    """The links that its results depend on. An autoscaler reads the name of its workload.

    A link is the checksum of a text, so two that collide only cause more to be loaded.
    """

    def has_any_kind(self, kinds: Iterable[str]) -> bool:
        """Return whether the target may have an object of one of the kinds."""
        return ANY in self.kinds or not self.kinds.isdisjoint(kinds)


def merge_summaries(summaries: Iterable[TargetSummary]) -> TargetSummary:
    """Return the summary of all the objects together."""
    parts = set(summaries)
    if len(parts) == 1:
        return parts.pop()
    return TargetSummary(
        frozenset().union(*(part.kinds for part in parts)),
        frozenset().union(*(part.namespaces for part in parts)),
        frozenset().union(*(part.keywords for part in parts)),
        tuple(sorted({link for part in parts for link in part.provides})),
        tuple(sorted({link for part in parts for link in part.reads})),
    )


@lru_cache(maxsize=8192)  # Many targets share their inputs.
def estimate_summary(text: str, keywords: frozenset[str]) -> TargetSummary:
    """Return an upper bound for the objects that a text states, at any level of nesting."""
    # The items of a PriorityClassList need not state their kind.
    kinds = find_kinds(text)
    kinds |= {kind.removesuffix("List") for kind in kinds} - {""}
    namespaces = find_field_values(text, "namespace") | {""}
    if "Namespace" in kinds:  # Any name in the text may be that of the Namespace.
        namespaces |= find_field_values(text, "name")
    return TargetSummary(kinds, namespaces, find_keywords(text, keywords), (ANY_LINK,), (ANY_LINK,))


def find_keywords(text: str, keywords: frozenset[str]) -> frozenset[str]:
    """Return the keywords that a text contains."""
    return frozenset(word for word in keywords if word in text)
