"""QOS010: a change breaks a reference that the repository satisfied."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.results.findings import (
    OBJECT,
    BuiltinProblem,
    FieldRef,
    ObjectId,
    Problem,
    Severity,
)
from qoslint.diff.references import PATH, VARIABLE, BrokenReference, UndefinedVariable
from qoslint.discovery.result import PatchUse
from qoslint.source.files.remote import strip_mounts

_MOVED_OBJECT = (
    "If it is in another repository, add that repository's URL to `context` in .qoslint.yaml."
)
_MOVED_PATH = "If it is in another repository, refer to it there."


def check_broken_reference(
    broken: BrokenReference | PatchUse | UndefinedVariable,
) -> Iterator[Problem]:
    """Report the reference. The users of one missing object share a finding."""
    if isinstance(broken, UndefinedVariable):
        yield _report_undefined_variable(broken)
        return
    if isinstance(broken, PatchUse):
        target = broken.patch.target
        settings = broken.describe_settings()
        message = (
            f"This patch no longer selects an object ({target}), so it does not apply {settings}."
        )
        advice = f"{broken.patch.advice} If the object is gone for good, delete the patch."
        place, key = str(broken.location), f"{broken.location.file} {target}"
        yield BuiltinProblem(broken.ref, message, help=advice, group_key=place, stable_key=key)
        return
    after, before = broken
    if after.kind == VARIABLE:
        yield _report_variable(broken)
        return
    is_path = after.kind == PATH
    if after.advice:
        message = f"{OBJECT} needs {after.name}, but that workload has another kind or API group."
        yield Problem(after.ref, message, help=after.advice)
        return
    if after.name != before.name:
        message = f"{OBJECT} now needs {after.name}, which is not in the repository."
        remedy = (
            f"Before this change, it used {before.name}. Correct the name, or add what is missing."
        )
    elif is_path:
        message = f"{OBJECT} still needs {after.name}, which the change removes."
        remedy = "Restore it, or update the reference."
    else:
        origin = before.provider.file if before.provider else ""
        message = f"{OBJECT} still needs {after.name}, which {origin} no longer provides."
        remedy = "Restore or deploy it, or update the objects that refer to it."
    if_moved = _MOVED_PATH if is_path else _MOVED_OBJECT
    yield Problem(
        after.ref,
        strip_mounts(message),
        help=f"{strip_mounts(remedy)} {if_moved}",
        group_key=after.name,
    )


def _report_undefined_variable(variable: UndefinedVariable) -> Problem:
    """Only warn, because the version of Flux is not known."""
    name = variable.name
    return Problem(
        FieldRef(ObjectId(variable.target.document.source.id, 0, ()), ("variables", name)),
        f"{OBJECT} does not set the variable {name}. Flux 2.9 then applies nothing, and earlier "
        "versions write an empty string.",
        severity=Severity.WARNING,
        help=f"Correct the name, set it under `postBuild`, or write `$${{{name}}}` if it is not "
        "meant for Flux.",
        group_key=name,
    )


def _report_variable(broken: BrokenReference) -> Problem:
    after, before = broken
    owner = before.provider.target if before.provider else ""
    if after.is_assumed:
        message = f"{OBJECT} uses {after.name}, which Git does not set. It did set {before.name}."
    elif after.name == before.name:
        message = f"{OBJECT} still uses {after.name}, which Flux no longer substitutes."
    else:
        message = (
            f"{OBJECT} now uses {after.name} instead of {before.name}, but Flux does not set it."
        )
    advice = f"Set it under `postBuild` of {owner}, or write the value here."
    return Problem(after.ref, message, help=advice, group_key=after.name)
