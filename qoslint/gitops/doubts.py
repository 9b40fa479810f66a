"""The doubts that arise while a GitOps object is resolved; see `core.results.verdicts`."""

from __future__ import annotations

from qoslint.core.results.doubts import Doubt, DoubtKind, Doubts
from qoslint.core.serialization import compute_digest
from qoslint.renderers.errors import RenderError
from qoslint.renderers.helm.values import build_release_values
from qoslint.renderers.records import ChartSpec
from qoslint.renderers.secrets import iter_placeholders, name_placeholder

UNKNOWN_INPUT = Doubt(
    DoubtKind.UNKNOWN_INPUT,
    "it depends on a source or a variable that qoslint cannot read",
    "make that available to qoslint",
)
OTHER_REVISION = Doubt(
    DoubtKind.OTHER_REVISION,
    "it deploys another Git revision, which may differ",
    "list that revision under `revisions` in .qoslint.yaml",
)
IGNORED_FILE = Doubt(
    DoubtKind.IGNORED_FILE,
    "Git ignores the missing path, so a script may create it",
    "",  # The file may hold secrets, so do not suggest committing it.
)
ASSUMED_REPOSITORY = Doubt(
    DoubtKind.GUESSED_OPTIONS,
    "qoslint only guessed that its URL is this repository",
    "map the URL to `.` under `remotes` in .qoslint.yaml",
)
SUSPENDED = Doubt(DoubtKind.GUESSED_OPTIONS, "the object is suspended", "resume it")
_PLACEHOLDER = Doubt(
    DoubtKind.PLACEHOLDER,
    "some Helm values are encrypted or not in Git",
    "check the chart with its real values, using -f",
)


def find_variable_doubts(text: str) -> Doubts:
    """Return a doubt if a text has a variable, whose value may make it valid."""
    return (UNKNOWN_INPUT,) if "${" in text else ()


def list_placeholder_doubts(spec: ChartSpec) -> Doubts:
    """Return one doubt for each placeholder in a release's values, to tell if a change adds one."""
    if not spec.has_placeholders:
        return ()
    try:
        values = build_release_values(spec.layers, spec.parameters, spec.directory)
    except RenderError:  # A placeholder may be what breaks the syntax.
        return (_PLACEHOLDER._replace(is_in_complaint=True),)
    doubts = []
    for name in sorted({name_placeholder(*found) for found in iter_placeholders(values)}):
        reason = f"it may depend on a value that qoslint cannot read, such as {name}"
        doubts.append(_PLACEHOLDER._replace(reason=reason, digest=compute_digest(name)))
    return tuple(doubts)


def build_unreadable_doubt(source: str, ciphertext: str = "") -> Doubt:
    """Return the doubt for a whole source of values. `ciphertext` is empty if it is not in Git."""
    reason = f"the values in {source} are encrypted or not in Git"
    digest = compute_digest(source, ciphertext)
    # A Secret outside Git is assumed to set no amounts.
    return Doubt(
        DoubtKind.UNREADABLE_VALUES,
        reason,
        _PLACEHOLDER.remedy,
        digest,
        may_set_amounts=bool(ciphertext),
    )
