"""Shortening of names that must stay distinguishable.

The names of a Helm release share their beginning, so the last words stay. Names that would then
look alike lose the words that they share instead:

    monitoring/kube-prometheus-stack-grafana           monitoring/kube-…grafana
    monitoring/kube-prometheus-east-metrics-agent      monitoring/…east-…agent
    monitoring/kube-prometheus-west-metrics-agent      monitoring/…west-…agent
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Iterable
from itertools import product

from qoslint.core.grouping import group_by

_ELLIPSIS = "…"
_WORD = re.compile(r"[^-/.: ]+[-/.: ]*|[-/.: ]+")
"""A word with the separators that follow it."""


def shorten_names(names: Iterable[str], width: int) -> dict[str, str]:
    """Map each name to at most `width` characters, so that different names stay different."""
    alike = group_by(dict.fromkeys(names), lambda name: _cut_words(name, width))
    shortened = {}
    for short, group in alike.items():
        if len(group) == 1:
            shortened[group[0]] = short
            continue
        shared = set.intersection(*(set(_WORD.findall(name)) for name in group))
        for name in group:
            shortened[name] = _drop_words(name, shared, width)
    return _number_duplicates(shortened, width)


def _cut_words(name: str, width: int) -> str:
    """Replace the shortest run of whole words that makes a name fit, and keep the last word."""
    if len(name) <= width:
        return name
    starts = [match.start() for match in _WORD.finditer(name)]
    heads = [name[:start] for start in starts if start < width]
    tails = [name[start:] for start in starts if len(name) - start < width]
    cuts = (f"{head}{_ELLIPSIS}{tail}" for head, tail in product(heads, tails))
    fitting = [cut for cut in cuts if width // 2 < len(cut) <= width]
    return max(fitting, key=len, default=_cut_middle(name, width))


def _cut_middle(name: str, width: int) -> str:
    """Shorten a name to at most `width` characters by replacing its middle with an ellipsis."""
    if len(name) <= width:
        return name
    head = width * 2 // 5
    tail = width - head - len(_ELLIPSIS)
    return f"{name[:head]}{_ELLIPSIS}{name[len(name) - tail :]}"


def _drop_words(name: str, shared: Collection[str], width: int) -> str:
    """Replace shared words with ellipses until the name fits. The outer ones go last."""
    words = _WORD.findall(name)
    for index in (*range(1, len(words) - 1), 0, -1):
        if len(name) <= width:
            break
        if words[index] in shared:
            words[index] = _ELLIPSIS
            name = re.sub(f"{_ELLIPSIS}+", _ELLIPSIS, "".join(words))
    return _cut_middle(name, width)


def _number_duplicates(shortened: dict[str, str], width: int) -> dict[str, str]:
    """As a last resort, end names that still look alike with `~1`, `~2` and so on."""
    counts, numbers = Counter(shortened.values()), Counter[str]()
    for name, short in shortened.items():
        numbers[short] += 1
        suffix = f"~{numbers[short]}"
        if counts[short] > 1 and width > len(suffix):
            shortened[name] = _cut_middle(short, width - len(suffix)) + suffix
    return shortened
