"""The verdict on a failure or rejection: an error, a warning, or only listed as unchecked.

The code that meets a problem records `Evidence`, and only `decide` interprets it. Suppose that
overlays/prod does not build, and that its Application follows a tag:

    Kustomize's error gives     the fault      RENDER
    the Application gives       a doubt        OTHER_REVISION
    discovery gives             the status     DEPLOYED

In a full run that is a warning, because the tag may build. If the overlay built at the base of a
change, the gate adds the history BROKEN, and the same failure is an error.

A setting that its container does not get is a warning in a full run. In a change, the gate adds a
`Loss` to the evidence, which can make it an error.

If a change is to blame for a finding that the baseline has an entry for, the gate records a
`BaselineState`. Any finding can have one, including a warning that has no other evidence.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum, auto
from typing import NamedTuple

from qoslint.core.results.doubts import Doubt, DoubtKind, Doubts
from qoslint.core.results.findings import LossKind, Severity
from qoslint.core.serialization import register_types


class Fault(Enum):
    """What is wrong."""

    RESOURCES = auto()
    """An error in a request, a limit, a priority or a node."""
    BUDGET = auto()
    """A change makes replicas, claims or objects exceed a quota or the nodes."""
    INVALID_OBJECT = auto()
    """Any other reason for which the API server rejects an object."""
    BROKEN_INPUT = auto()
    """A file is wrong with any values or options, as with a syntax error or a duplicate object."""
    POSSIBLE_TEMPLATE = auto()
    """A Chart.yaml or a file of an overlay is not YAML, but another tool may fill it in first."""
    MISSING_FILE = auto()
    """A local file that the target refers to does not exist."""
    MISSING_SOURCE = auto()
    """A server answers that it does not have the chart or the revision."""
    TOO_MANY_VALUES = auto()
    """A chart lacks more values than qoslint makes up. A pipeline may pass them all."""
    RENDER = auto()
    """Any other failure to render."""
    UNAVAILABLE = auto()
    """qoslint lacks a plugin, a feature or a key. Nothing is known to be wrong."""
    NEEDS_ACTION = auto()
    """The user can have the target checked, as by downloading a source or renaming a duplicate."""
    NO_RENDERER = auto()
    """Helm or Kustomize is not installed."""
    OFFLINE_HOOK = auto()
    """The hook cannot download Helm or Kustomize."""
    CONSEQUENCE = auto()
    """The target is part of another target, whose failure is reported."""

    @property
    def is_unavoidable(self) -> bool:
        """Whether it is a failure that no other values or options would avoid."""
        return self in (
            Fault.BROKEN_INPUT,
            Fault.POSSIBLE_TEMPLATE,
            Fault.MISSING_FILE,
            Fault.MISSING_SOURCE,
            Fault.NO_RENDERER,
        )

    @property
    def is_only_listed(self) -> bool:
        """Whether the fault is only a gap, and never a finding.

        The cause of a consequence has its own finding, and being offline must not block a commit.
        """
        return self in (Fault.CONSEQUENCE, Fault.OFFLINE_HOOK)


RENDER_FAULTS = (
    Fault.BROKEN_INPUT,
    Fault.POSSIBLE_TEMPLATE,
    Fault.MISSING_FILE,
    Fault.MISSING_SOURCE,
    Fault.TOO_MANY_VALUES,
    Fault.RENDER,
)
"""The failures that the deployer would have too."""


class DeploymentStatus(Enum):
    """What is known about the use of a target. The first member that fits counts."""

    DEPLOYED = auto()
    """Deployed, configured, or itself a PATH."""
    IGNORED = auto()
    """Ignored by GitOps, or in a sample or retired directory that no PATH enters."""
    ENTRY_POINT = auto()
    """It may be a GitOps entry point, which looks unused while it is broken."""
    UNREACHED = auto()
    """Not reached, in a project with GitOps."""
    IN_USE = auto()
    """In a project without GitOps, and an environment, or under a PATH below the project's root."""
    STANDALONE = auto()
    """Any other target in a project without GitOps, such as a scaffold."""


class History(Enum):
    """What the base revision of a change shows."""

    UNCHANGED = auto()
    """The base has the problem too, or there is no base."""
    ADDED = auto()
    """The base does not have the target or object."""
    BROKEN = auto()
    """The target rendered, or the object was accepted."""
    PARTLY_DELETED = auto()
    """GitOps leaves the application out, and the change deletes some of its files."""


class BaselineState(Enum):
    """Why an entry of the baseline does not accept a finding in a change."""

    ALTERED = auto()
    """The finding has other values than at the base, which may be an improvement."""
    STILL_INVALID = auto()
    """The change replaces an impossible value with another one."""
    RETURNED = auto()
    """The entry matched nothing at the base. It may have been merged in advance."""


class Loss(NamedTuple):
    """What a change does to a setting that Git has, but that its container does not get."""

    kind: LossKind
    is_written: bool
    """Whether the change adds or edits the setting, or what discards it. A move does not count."""
    is_taken_away: bool
    """Whether a container that still exists had the setting at the base revision."""
    is_moved: bool = False
    """Whether the change takes it away by moving it to a key where nothing gets it."""


class Evidence(NamedTuple):
    """All that a verdict depends on, apart from the baseline."""

    fault: Fault
    deployment_status: DeploymentStatus = DeploymentStatus.DEPLOYED
    doubts: Doubts = ()
    is_environment: bool = False
    """Whether the target is the overlay of an environment."""
    is_only_input: bool = False
    """Whether nothing else in the project renders."""
    history: History = History.UNCHANGED
    base_doubts: Doubts = ()
    """The doubts that the target had at the base revision."""
    loss: Loss | None = None

    def add_doubts(self, *doubts: Doubt) -> Evidence:
        """Return the evidence with further doubts."""
        return self._replace(doubts=(*self.doubts, *doubts))

    def is_new(self, doubt: Doubt) -> bool:
        """Return whether a change adds a doubt, or edits what the doubt is about."""
        return all((old.kind, old.digest) != (doubt.kind, doubt.digest) for old in self.base_doubts)


register_types(Fault)


class Verdict(NamedTuple):
    """The highest severity that a problem can have."""

    severity: Severity | None
    """None if the problem is not a finding, and is only listed as a gap."""
    explanation: str = ""
    """For a lowered error, why it is lowered and how to make it an error."""
    doubt: Doubt | None = None
    """The doubt that lowers the error, if one does."""
    baseline_remark: str = ""
    """Why the problem is reported although the baseline has an entry for it."""


class _Row(NamedTuple):
    resources: Severity
    invalid_object: Severity
    broken_input: Severity | None
    missing_file: Severity | None
    other_failure: Severity | None
    environment_failure: Severity | None
    """The severity of any failure of an environment, in place of the three before it."""
    needs_action: Severity | None


_ERROR, _WARNING, _LISTED = Severity.ERROR, Severity.WARNING, None
_Status = DeploymentStatus
_MAXIMUMS: Mapping[DeploymentStatus, _Row] = {
    #                         resources invalid   broken   missing   other    environ-  needs
    #                                   object    input    file      failure  ment      action
    _Status.DEPLOYED:    _Row(_ERROR,   _ERROR,   _ERROR,  _ERROR,   _ERROR,  _ERROR,   _WARNING),
    _Status.IGNORED:     _Row(_WARNING, _WARNING, _LISTED, _LISTED,  _LISTED, _LISTED,  _LISTED),
    _Status.ENTRY_POINT: _Row(_ERROR,   _ERROR,   _ERROR,  _ERROR,   _ERROR,  _ERROR,   _WARNING),
    _Status.UNREACHED:   _Row(_ERROR,   _WARNING, _LISTED, _LISTED,  _LISTED, _WARNING, _LISTED),
    _Status.IN_USE:      _Row(_ERROR,   _ERROR,   _ERROR,  _ERROR,   _LISTED, _ERROR,   _WARNING),
    _Status.STANDALONE:  _Row(_ERROR,   _WARNING, _ERROR,  _WARNING, _LISTED, _ERROR,   _WARNING),
}  # fmt: skip


class _LossRow(NamedTuple):
    written: Severity
    taken_away: Severity


_LOSSES: Mapping[LossKind, _LossRow] = {
    #                                  written   taken away
    LossKind.UNKNOWN_FIELD:   _LossRow(_ERROR,   _ERROR),
    LossKind.REPEATED_KEY:    _LossRow(_ERROR,   _ERROR),
    LossKind.REPEATED_AMOUNT: _LossRow(_WARNING, _ERROR),
    LossKind.FREE_FORM_FIELD: _LossRow(_WARNING, _ERROR),
    LossKind.UNREAD_VALUE:    _LossRow(_ERROR,   _ERROR),
    LossKind.OTHER_BRANCH:    _LossRow(_ERROR,   _WARNING),
    LossKind.UNSELECTED:      _LossRow(_WARNING, _WARNING),
    LossKind.DROPPED:         _LossRow(_ERROR,   _ERROR),
    LossKind.REPLACED:        _LossRow(_WARNING, _WARNING),
    LossKind.MISDIRECTED:     _LossRow(_ERROR,   _ERROR),
    LossKind.MOVED:           _LossRow(_ERROR,   _ERROR),
    LossKind.DISPLACED:       _LossRow(_WARNING, _WARNING),
}  # fmt: skip

_REASONS = {
    DeploymentStatus.IGNORED: "it seems to be an example or retired, or Argo CD or Flux skips it",
    DeploymentStatus.UNREACHED: "neither Argo CD nor Flux deploys it",
    DeploymentStatus.STANDALONE: "nothing in the repository shows that it is deployed like this",
}
_ONLY_AS_BEFORE = "The baseline accepts this finding only as it was before the change."
_BASELINE_REMARKS = {
    BaselineState.ALTERED: _ONLY_AS_BEFORE,
    BaselineState.STILL_INVALID: _ONLY_AS_BEFORE,
    BaselineState.RETURNED: (
        "The baseline has an entry for this finding, but it did not occur before the change."
    ),
}
_BEYOND_GIT = (
    DoubtKind.LOOKUP,
    DoubtKind.CLUSTER_DEFAULTS,
    DoubtKind.UNKNOWN_INPUT,
    DoubtKind.PATH_IN_OTHER_REVISION,
    DoubtKind.IGNORED_FILE,
    DoubtKind.FRAGMENT,
    DoubtKind.ASSUMED_VERSION,
    DoubtKind.DEPLOYER_VERSION,
    DoubtKind.NO_PODS,
)
"""The doubts that may explain a problem even if the base revision worked."""
_MISPLACED = (
    LossKind.UNKNOWN_FIELD,
    LossKind.REPEATED_KEY,
    LossKind.REPEATED_AMOUNT,
    LossKind.FREE_FORM_FIELD,
)


def decide(evidence: Evidence | Severity, baseline: BaselineState | None = None) -> Verdict:
    """Return the verdict on a problem.

    `evidence` is that of a problem that would be an error in a deployed target. For any other
    problem, it is the severity that the rule or the configuration states.
    """
    verdict = _weigh(evidence) if isinstance(evidence, Evidence) else Verdict(evidence)
    if baseline is None:
        return verdict
    if verdict.severity is not None and _is_excused_by_entry(evidence, baseline):
        verdict = Verdict(min(verdict.severity, _WARNING))
    return verdict._replace(baseline_remark=_BASELINE_REMARKS[baseline])


def _is_excused_by_entry(evidence: Evidence | Severity, baseline: BaselineState) -> bool:
    """Return whether an entry of the baseline makes a problem at most a warning."""
    if baseline is BaselineState.STILL_INVALID:
        return False
    if isinstance(evidence, Severity):
        return True
    # The entry accepts the warning of a full run, and not the harm that a change does.
    return evidence.loss is None and evidence.fault is not Fault.BUDGET


def _weigh(evidence: Evidence) -> Verdict:
    if evidence.fault.is_only_listed:
        return Verdict(_LISTED)
    if evidence.loss and not _is_accident(evidence.loss):
        return Verdict(_WARNING)
    if evidence.history is History.PARTLY_DELETED:
        return _lower(
            "GitOps does not deploy it, so you can delete its remaining files", "deploy it"
        )

    deployment_status = _choose_row(evidence)
    if evidence.fault is Fault.UNAVAILABLE:
        # No edit would remove a finding, unless a change takes a working target out of the check.
        return Verdict(_WARNING if evidence.history is History.BROKEN else _LISTED)
    if evidence.fault is Fault.TOO_MANY_VALUES and evidence.history is not History.BROKEN:
        return Verdict(_LISTED)  # Otherwise, the change introduces some of the missing values.
    if evidence.fault is Fault.NEEDS_ACTION:
        return Verdict(_MAXIMUMS[deployment_status].needs_action)
    maximum = _find_maximum(deployment_status, evidence)
    if maximum is _LISTED:
        return Verdict(_LISTED)
    if maximum is _WARNING:
        return _lower(
            _REASONS[deployment_status],
            "pass its path to `qoslint check`, or add it to a cluster's `paths` in .qoslint.yaml",
        )

    for doubt in evidence.doubts:
        if evidence.loss:
            is_possible = _can_explain_loss(doubt, evidence.loss.kind)
        else:
            is_possible = _can_explain(doubt, evidence.fault) and not _is_ruled_out(doubt, evidence)
        if is_possible:
            return _lower(doubt.reason, doubt.remedy)._replace(doubt=doubt)
    return Verdict(_ERROR)


def _is_accident(loss: Loss) -> bool:
    row = _LOSSES[loss.kind]
    if loss.is_moved or (loss.is_written and row.written is _ERROR):
        return True
    return loss.is_taken_away and row.taken_away is _ERROR


def _can_explain_loss(doubt: Doubt, kind: LossKind) -> bool:
    """Return whether the container may get the setting with the values that qoslint cannot read."""
    if kind in _MISPLACED:
        return False  # No other value moves a field.
    if doubt.kind is DoubtKind.UNREADABLE_VALUES:
        return doubt.may_set_amounts
    may_decide_condition = doubt.kind in (DoubtKind.PLACEHOLDER, DoubtKind.GUESSED_VALUES)
    return may_decide_condition and kind is LossKind.OTHER_BRANCH


def _choose_row(evidence: Evidence) -> DeploymentStatus:
    if evidence.history is History.BROKEN:
        return DeploymentStatus.DEPLOYED  # What worked must keep working, wherever it is.
    status = evidence.deployment_status
    is_unclaimed = status in (DeploymentStatus.UNREACHED, DeploymentStatus.STANDALONE)
    if evidence.history is History.ADDED and is_unclaimed:
        return DeploymentStatus.IN_USE  # It is not a leftover, and a later change may deploy it.
    if evidence.is_only_input and status is DeploymentStatus.STANDALONE:
        return DeploymentStatus.IN_USE
    return status


def _find_maximum(deployment_status: DeploymentStatus, evidence: Evidence) -> Severity | None:
    row = _MAXIMUMS[deployment_status]
    if evidence.fault in (Fault.RESOURCES, Fault.BUDGET):
        return row.resources
    if evidence.fault is Fault.INVALID_OBJECT:
        return row.invalid_object
    if deployment_status is DeploymentStatus.IN_USE and evidence.is_only_input:
        return _ERROR  # A run that checked nothing must not pass.
    if evidence.is_environment:
        return row.environment_failure
    if evidence.fault is Fault.MISSING_FILE:
        return row.missing_file
    if evidence.fault is Fault.POSSIBLE_TEMPLATE and deployment_status is _Status.STANDALONE:
        return _LISTED
    return row.broken_input if evidence.fault.is_unavoidable else row.other_failure


def _can_explain(doubt: Doubt, fault: Fault) -> bool:
    if fault in RENDER_FAULTS or doubt.kind in (DoubtKind.ASSUMED_VERSION, DoubtKind.NO_PODS):
        return True
    if doubt.kind in (DoubtKind.LARGER_NODES, DoubtKind.DEPLOYER_VERSION):
        return True
    if doubt.kind in (DoubtKind.EXISTING_OBJECT, DoubtKind.UNSET_VALUE):
        return fault is Fault.INVALID_OBJECT
    if doubt.kind is DoubtKind.UNREADABLE_VALUES:
        return fault is Fault.INVALID_OBJECT or doubt.may_set_amounts
    if doubt.kind is DoubtKind.PLACEHOLDER and doubt.is_in_complaint:
        return True  # A chart may compute the size of a claim from it.
    if doubt.kind is DoubtKind.PLACEHOLDER and fault is Fault.BUDGET:
        return True  # It may decide how many pods there are.
    # A placeholder that reaches a rejected field makes the pod unknown, so it never gets here.
    return doubt.kind in (DoubtKind.GUESSED_VALUES, DoubtKind.CLUSTER_DEFAULTS, DoubtKind.FRAGMENT)


def _is_ruled_out(doubt: Doubt, evidence: Evidence) -> bool:
    """Return whether a doubt is too weak to excuse a problem that a change introduces."""
    if evidence.history is History.UNCHANGED or doubt.kind in _BEYOND_GIT:
        return False
    if doubt.kind is DoubtKind.PLACEHOLDER:
        return not doubt.is_in_complaint
    if evidence.history is History.ADDED:
        is_rejection = evidence.fault in (Fault.RESOURCES, Fault.INVALID_OBJECT)
        return is_rejection and doubt.kind is DoubtKind.GUESSED_VALUES
    if doubt.kind is DoubtKind.UNREADABLE_VALUES:
        return not (doubt.is_in_complaint or evidence.is_new(doubt))
    return True


def _lower(reason: str, remedy: str) -> Verdict:
    explanation = f"This is only a warning because {reason}."
    if remedy:
        explanation += f" To make it an error, {remedy}."
    return Verdict(_WARNING, explanation)
