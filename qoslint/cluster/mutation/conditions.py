"""Recognition of the CEL `matchConditions` that certainly exclude an object."""

from __future__ import annotations

import re
from functools import lru_cache

from qoslint.cluster.manifests.placeholders import has_placeholder
from qoslint.cluster.mutation.matching import (
    AdmissionRequest,
    Match,
    enumerate_mappings,
    match_selector,
)
from qoslint.core.fields import Fields, as_str

_TOKEN = re.compile(r""""[^"]*"|'[^']*'|&&|\|\||\S""")
_UNSUPPORTED_SYNTAX = re.compile(r"""\\|//|\"{3}|'{3}""")
_STRING = r"""["']([\w./-]+)["']"""
_LABELS = r"object\.metadata\.labels"
_NAME_PREFIX = re.compile(rf"object\.metadata\.name\.startsWith\({_STRING}\)")
_NAME = re.compile(rf"(?:object\.metadata|request)\.name([=!]=){_STRING}")
_NAME_IN = re.compile(r"(?:object\.metadata|request)\.namein\[((?:[\"'][\w.-]+[\"'],?)+)\]")
_NAMESPACE = re.compile(rf"(?:object\.metadata|request)\.namespace([=!]=){_STRING}")
_LABEL_VALUE = re.compile(rf"{_LABELS}(?:\[{_STRING}\]|\.(\w+))([=!]=){_STRING}")
_LABEL_EXISTS = re.compile(rf"{_STRING}in{_LABELS}|has\({_LABELS}\.(\w+)\)")


def match_conditions(parent: Fields, request: AdmissionRequest) -> Match:
    """Match the `matchConditions` of a webhook or policy: YES if it has none, else NO or MAYBE."""
    result = Match.YES
    for _, condition in enumerate_mappings(parent.get("matchConditions")):
        for term in _split_conjunction(as_str(condition.get("expression"))):
            if _is_excluded(term, request):
                return Match.NO
            result = Match.MAYBE
    return result


@lru_cache(maxsize=256)
def _split_conjunction(expression: str) -> tuple[str, ...]:
    """Return the operands of the outermost `&&` without spaces, or one empty term if unsure."""
    if _UNSUPPORTED_SYNTAX.search(expression):
        return ("",)
    terms: list[list[str]] = [[]]
    depth = 0
    for word in _TOKEN.findall(expression):
        depth += (word in "([{") - (word in ")]}")
        if not depth and word in ("||", ":"):  # `||` and `?:` have lower precedence.
            return ("",)
        if not depth and word == "&&":
            terms.append([])
        else:
            terms[-1].append(word)
    return tuple(map("".join, terms))


def _is_excluded(term: str, request: AdmissionRequest) -> bool:
    if found := _NAME_PREFIX.fullmatch(term):
        name = request.name or request.name_prefix
        prefix = found[1] if request.name else found[1][: len(name)]
        return not has_placeholder(name) and not name.startswith(prefix)
    if found := _NAME.fullmatch(term):
        return _has_other_name(request, found[2]) if found[1] == "==" else request.name == found[2]
    if found := _NAME_IN.fullmatch(term):
        return all(_has_other_name(request, name) for name in re.findall(_STRING, found[1]))
    if found := _NAMESPACE.fullmatch(term):
        is_equal = request.namespace == found[2]
        return not has_placeholder(request.namespace) and is_equal != (found[1] == "==")
    if found := _LABEL_VALUE.fullmatch(term):
        operator, values = "In" if found[3] == "==" else "NotIn", [found[4]]
    elif found := _LABEL_EXISTS.fullmatch(term):
        operator, values = "Exists", []
    else:
        return False
    key = found[1] or found[2]
    selector = {"matchExpressions": [{"key": key, "operator": operator, "values": values}]}
    is_known = not has_placeholder((request.labels or {}).get(key, ""))
    return is_known and match_selector(selector, request.labels) is Match.NO


def _has_other_name(request: AdmissionRequest, name: str) -> bool:
    if has_placeholder(request.name or request.name_prefix):
        return False
    return request.name != name if request.name else not name.startswith(request.name_prefix)
