"""Summaries of targets, from which a run decides what it need not load.

An exact summary describes the output of a render, and is stored under the hash of its inputs.
Without one, the summary is estimated from the text of the inputs. An estimate may claim too much,
which only costs a render: a chart that mentions `kind: LimitRange` anywhere is taken to have one.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from functools import lru_cache
from typing import NamedTuple

ANY = "*"
"""Stands for kinds or namespaces that are not known."""
ANY_LINK = 0
"""Stands for all links. It is the checksum of the empty text."""

_KIND = re.compile(r"""kind["']?: *["']?([A-Z]\w+)""")
_TEMPLATED_KIND = re.compile(r"""^kind: *["']?\$\{""", re.MULTILINE)
_GENERATORS = {"configMapGenerator": "ConfigMap", "secretGenerator": "Secret"}
_VALUE = (
    r"""["']?: *(?:&[\w-]++ +)?["']?"""  # the end of the key, and an anchor
    r"(\*\w|(?:[-a-z0-9]|\{\{[^{}\n]*+\}\}|\{\{|\$\{){1,63})"  # an alias, or text and actions
)
_NAMESPACE = re.compile(rf"amespace(?:Override)?{_VALUE}")
_NAME = re.compile(rf"name{_VALUE}")
_LITERAL = re.compile(r"[-a-z0-9]+")
_ACTION = re.compile(r"\{\{-?([^{}]*?)-?\}\}")
_OPERAND = re.compile(r"[^\s|()]+")
_NAMESPACE_FIELD = re.compile(r"""\.\w*[nN]amespace(?:Override)?"?$""")
_NEUTRAL_OPERANDS = frozenset({".", "$", "default", "include", "quote", "template"})
_POLICY_KINDS = frozenset({"LimitRange", "ResourceQuota"})
_NAMESPACE_PATH = re.compile(r"metadata[./]namespace")
GITOPS_KEYWORDS = frozenset({"argoproj.io/secret-type", "toolkit.fluxcd.io/v"})
"""Text that tells cluster Secrets and Flux objects from others of the same kind."""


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


UNKNOWN_CONTENT = TargetSummary(
    frozenset([ANY]), frozenset([ANY]), GITOPS_KEYWORDS, (ANY_LINK,), (ANY_LINK,)
)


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
    """Return what a manifest, template, values file or kustomization may add to the output."""
    # The items of a PriorityClassList need not state their kind.
    kinds = {kind.removesuffix("List") for kind in _KIND.findall(text)}
    kinds.update(kind for field, kind in _GENERATORS.items() if field in text)
    if _TEMPLATED_KIND.search(text):
        kinds.add(ANY)
    namespaces = _estimate_namespaces(text, kinds)
    found = find_keywords(text, keywords)
    return TargetSummary(frozenset(kinds), frozenset(namespaces), found, (ANY_LINK,), (ANY_LINK,))


def _estimate_namespaces(text: str, kinds: set[str]) -> set[str]:
    namespaces = {""}
    # A named template can compute any namespace, and missing a policy would hide rejected pods.
    is_templated_policy = "{{" in text and not kinds.isdisjoint(_POLICY_KINDS)
    if is_templated_policy or _NAMESPACE_PATH.search(text):
        namespaces.add(ANY)
    values = _NAMESPACE.findall(text)
    if "Namespace" in kinds:  # Any name in the text may be that of the Namespace.
        values += _NAME.findall(text)
    for value in values:
        if _LITERAL.fullmatch(value):
            namespaces.add(value)
        elif not _is_copied_namespace(value):
            namespaces.add(ANY)
    return namespaces


def _is_copied_namespace(value: str) -> bool:
    """Return whether a value only repeats a namespace that the release or its values state.

    `{{ .Values.namespace | default .Release.Namespace }}` does, but `{{ .namespace }}-db` does not.
    """
    action = _ACTION.fullmatch(value)
    operands = set(_OPERAND.findall(action[1])) - _NEUTRAL_OPERANDS if action else set()
    return bool(operands) and all(map(_NAMESPACE_FIELD.search, operands))


def find_keywords(text: str, keywords: frozenset[str]) -> frozenset[str]:
    """Return the keywords that a text contains."""
    return frozenset(word for word in keywords if word in text)
