"""The names that a current Helm or Kustomize has, and that an older supported version lacks.

Both programs reject an unknown name, which is usually a typo. For the names here, the input is
correct and the program is too old, so the target is listed as unchecked.
"""

from __future__ import annotations

import re

from qoslint.core.results.gaps import Advice

HELM_FUNCTIONS = {
    "sha512sum": "3.16",
    "fromToml": "3.17",
    "toYamlPretty": "3.17",
    "mustToYaml": "4.0",
    "mustToToml": "4.2",
    "durationDays": "4.3",
    "durationHours": "4.3",
    "durationMicroseconds": "4.3",
    "durationMilliseconds": "4.3",
    "durationMinutes": "4.3",
    "durationNanoseconds": "4.3",
    "durationRoundTo": "4.3",
    "durationSeconds": "4.3",
    "durationTruncateTo": "4.3",
    "durationWeeks": "4.3",
    "mustToDuration": "4.3",
}
"""The first Helm with each template function (pkg/engine/funcs.go, and its version of Sprig)."""

KUSTOMIZE_FIELDS = {"includeVolumeClaimTemplates": "5.8.2"}
"""The first Kustomize with each field of a kustomization (api/types)."""

_UNKNOWN_FUNCTION = re.compile(r'function "(\w+)" not defined\Z')
_UNKNOWN_FIELD = re.compile(r'json: unknown field "(\w+)"\Z')


def advise_newer_helm(message: str) -> Advice | None:
    """Return advice if an error ends with a template function that a newer Helm has."""
    match = _UNKNOWN_FUNCTION.search(message)
    if match is None or match[1] not in HELM_FUNCTIONS:
        return None
    return Advice(
        "needs a newer Helm",
        f"Put Helm {HELM_FUNCTIONS[match[1]]} or later on your PATH. "
        "If .qoslint.yaml sets `helmVersion`, change it to that version.",
    )


def advise_newer_kustomize(message: str) -> Advice | None:
    """Return advice if an error ends with a field that a newer Kustomize has."""
    match = _UNKNOWN_FIELD.search(message)
    if match is None or match[1] not in KUSTOMIZE_FIELDS:
        return None
    return Advice(
        "needs a newer Kustomize",
        f"Put Kustomize {KUSTOMIZE_FIELDS[match[1]]} or later on your PATH.",
    )
