"""The `preconditions` of a Kyverno rule, as far as they test the operation or the metadata.

    key: "{{ request.object.metadata.labels.tier || 'none' }}"
    operator: Equals
    value: batch

This condition is true for an object with the label `tier: batch`, and false for any other object
whose labels are known. A condition on any other field, such as `ownerReferences`, is unknown.
"""

from __future__ import annotations

import re
from collections.abc import Mapping

from qoslint.cluster.manifests.placeholders import has_placeholder
from qoslint.cluster.mutation.matching import (
    AdmissionRequest,
    Match,
    get_strings,
    is_controller_label,
    match_names,
)
from qoslint.core.fields import Fields, as_list, as_mapping, as_str

_OPERATION = re.compile(r"\{\{request\.operation(\|\|'\w*')?\}\}")
_METADATA = re.compile(
    r"""\{\{\ *request\.object\.metadata\.
    (?:
        (?P<field>namespace|deletionTimestamp)
        | (?P<mapping>labels|annotations)\.(?:(?P<name>[A-Za-z_]\w*)|"(?P<quoted>[^"\\]+)")
    )
    (?:\ *\|\|\ *(?:
        '(?P<raw>[^'\\]*)'
        | `"(?P<json>[^"`\\]*)"`
        | "[^"\\]*"  # In JMESPath, this is the name of a field, and not a default.
    ))?
    \ *\}\}""",
    re.VERBOSE,
)
_NUMERIC = re.compile(r"[-+.\d]")


def match_preconditions(preconditions: object, request: AdmissionRequest) -> Match:
    """Evaluate a list of conditions, or a mapping with `any` and `all`.

    Mirrors Kyverno's `pkg/engine/variables/evaluate.go EvaluateConditions`.
    """
    fields = as_mapping(preconditions)
    result = Match.YES
    for condition in (*as_list(preconditions), *as_list(fields.get("all"))):
        result = min(result, _match_condition(as_mapping(condition), request))
    alternatives = [
        _match_condition(as_mapping(item), request) for item in as_list(fields.get("any"))
    ]
    return min(result, max(alternatives, default=Match.YES))


def _match_condition(condition: Fields, request: AdmissionRequest) -> Match:
    key, operator = as_str(condition.get("key")), as_str(condition.get("operator")).lower()
    if _OPERATION.fullmatch(key.replace(" ", "")):
        lists_create = "CREATE" in get_strings(condition, "value")
        is_negated = "not" in operator
        accepts_create = lists_create != is_negated
        return Match.YES if accepts_create else Match.MAYBE  # An update can change a controller.

    variable = _METADATA.fullmatch(key)
    if variable is None or operator not in ("equals", "notequals"):
        return Match.MAYBE
    actual = _read_metadata(variable, request)
    if actual is None or has_placeholder(actual):
        return Match.MAYBE
    default = variable["json"] if variable["raw"] is None else variable["raw"]
    is_equal = _compare(actual or default or "", condition.get("value"))
    result = is_equal if operator == "equals" else is_equal.negate()
    # Depending on its version, Kyverno takes an unset variable as empty, or skips the rule.
    return min(result, Match.unsure_if(not actual and default is None))


def _read_metadata(variable: re.Match[str], request: AdmissionRequest) -> str | None:
    """Return the value of a field in a new object: "" if it is not set, and None if unknown."""
    if variable["field"] == "deletionTimestamp":
        return ""
    if variable["field"] == "namespace":
        return "" if request.kind == "Namespace" else request.namespace
    entries: Mapping[str, str] | None = getattr(request, variable["mapping"])
    name = variable["name"] or variable["quoted"]
    if entries is None or (name not in entries and is_controller_label(name)):
        return None
    return entries.get(name, "")


def _compare(actual: str, expected: object) -> Match:
    """Mirror `pkg/engine/variables/operator/equal.go validateValueWithStringPattern`."""
    if isinstance(expected, bool):
        return Match.NO
    if not isinstance(expected, str):
        return Match.MAYBE
    if actual != expected and _NUMERIC.match(actual) and _NUMERIC.match(expected):
        return Match.MAYBE  # Kyverno compares quantities and durations by their amount.
    return match_names([expected], actual)
