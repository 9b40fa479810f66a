"""Doubts: reasons why a problem may not happen in the cluster. `verdicts` weighs them."""

from __future__ import annotations

from enum import Enum, auto
from typing import NamedTuple, TypeAlias

from qoslint.core.serialization import register_types


class DoubtKind(Enum):
    """The kinds of reason why a problem may not happen in the cluster."""

    PLACEHOLDER = auto()
    UNREADABLE_VALUES = auto()
    GUESSED_VALUES = auto()
    GUESSED_OPTIONS = auto()
    """The build options, the cluster, or whether the deployer acts at all."""
    OTHER_REVISION = auto()
    PATH_IN_OTHER_REVISION = auto()
    """The missing path may exist in the revision that is deployed."""
    GENERATOR_INPUT = auto()
    LOOKUP = auto()
    CLUSTER_DEFAULTS = auto()
    """What an operator or a mutating policy sets."""
    UNKNOWN_INPUT = auto()
    """A source or a variable that qoslint lacks."""
    IGNORED_FILE = auto()
    FRAGMENT = auto()
    EXISTING_OBJECT = auto()
    """The manifest may be merged into an object that something else creates."""
    UNSET_VALUE = auto()
    """A chart leaves a value to whoever installs it, which nothing in Git shows."""
    ASSUMED_VERSION = auto()
    DEPLOYER_VERSION = auto()
    """The pods depend on the version of Helm that the deployer has."""
    NO_PODS = auto()
    """The workload is suspended or scaled to zero, so no pod reaches the quota."""
    LARGER_NODES = auto()
    """There may be more nodes than the configuration says, or they may hold more."""


class Doubt(NamedTuple):
    """A reason why a failure or rejection may not happen in the cluster."""

    kind: DoubtKind
    reason: str
    """A clause that follows "because"."""
    remedy: str
    """An instruction that removes the doubt, in lower case; "" if there is nothing to remove."""
    digest: str = ""
    """It identifies the placeholder, or the content of the unreadable values."""
    is_in_complaint: bool = False
    """Whether the complaint is about the placeholder, or a value that may be unreadable."""
    may_set_amounts: bool = False
    """Whether the unreadable values may override requests, limits and priorities."""


Doubts: TypeAlias = tuple[Doubt, ...]

register_types(Doubt, DoubtKind)

ASSUMED_VERSION = Doubt(
    DoubtKind.ASSUMED_VERSION,
    "nothing states the Kubernetes version, and another version accepts this",
    'state the version in .qoslint.yaml, as `kubernetes: "1.N"`, or pass --kube-version',
)


def has_unknown_input(doubts: Doubts) -> bool:
    """Return whether a target's output may differ, even if the checked revision is deployed."""
    return any(doubt.kind is not DoubtKind.OTHER_REVISION for doubt in doubts)


def select_doubts(doubts: Doubts, kind: DoubtKind) -> Doubts:
    """Return the doubts of one kind."""
    return tuple(doubt for doubt in doubts if doubt.kind is kind)
