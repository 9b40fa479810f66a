"""The combined effect of a namespace's LimitRanges on a container without resources."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import NamedTuple, TypeAlias

from qoslint.cluster.admission.steps import AdmissionStep, build_admission_step
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.objects import RESOURCE_LISTS
from qoslint.cluster.scopes import NamespaceScope
from qoslint.k8s.admission.chain import admit_pod
from qoslint.k8s.api.admission_outcome import AdmissionOutcome, AdmissionRejection, AdmissionStage
from qoslint.k8s.api.workloads import decode_pod_spec

DefaultSlot: TypeAlias = tuple[str, str]
"""A defaulted field: `requests` or `limits`, and a resource name."""

_COMPARED = {"min": ("requests",), "max": ("limits",), "maxLimitRequestRatio": RESOURCE_LISTS}
"""The container fields that each LimitRange constraint is compared with."""

_BARE_POD = decode_pod_spec({"containers": [{"name": "bare", "image": "bare"}]})


@dataclass(frozen=True, slots=True, eq=False)
class LimitRangeTrial:
    """The LimitRanges of a namespace and every outcome of admitting a bare pod there."""

    namespace: str
    namespace_scope: NamespaceScope
    outcomes: tuple[AdmissionOutcome, ...]

    def get_default_steps(self, outcome: AdmissionOutcome) -> tuple[AdmissionStep, ...]:
        """Return the defaults that LimitRanges apply in `outcome`."""
        return tuple(
            build_admission_step(change, self.namespace_scope, self.namespace)
            for change in outcome.changes
            if change.stage is AdmissionStage.LIMIT_RANGER
        )

    @property
    def always_rejected(self) -> bool:
        """Whether no order of the LimitRanges admits the bare container."""
        return all(outcome.rejections for outcome in self.outcomes)


class RejectedDefault(NamedTuple):
    """LimitRange defaults that a LimitRange or pod validation then rejects."""

    rejection: AdmissionRejection
    steps: tuple[AdmissionStep, ...]

    @property
    def is_below_pod_minimum(self) -> bool:
        """Whether only a pod minimum is missed, which more containers could reach."""
        return (
            self.rejection.path == ("containers",)
            and _get_violated_constraint(self.rejection) == "min"
        )


def try_limit_ranges(cluster: Cluster) -> Iterator[LimitRangeTrial]:
    """Try the LimitRanges of each namespace, or of each file if they have no namespace.

    Namespaces whose LimitRanges are all context are skipped.
    """
    checked = {obj.id for obj in cluster.objects}
    for namespace, namespace_scope in cluster.iter_certain_scopes():
        if any(obj.id in checked for obj in namespace_scope.limit_ranges):
            scope = replace(
                namespace_scope.scope, priority_classes=(), runtime_classes=(), quotas=()
            )
            yield LimitRangeTrial(namespace, namespace_scope, admit_pod(_BARE_POD, scope))


def find_rejected_defaults(trial: LimitRangeTrial) -> Iterator[RejectedDefault]:
    """Yield the defaults that are rejected under the first LimitRange order.

    Rejections of missing values are skipped: they may be meant to require explicit values.
    """
    outcome = trial.outcomes[0]
    defaults = trial.get_default_steps(outcome)
    for rejection in outcome.rejections:
        steps = tuple(default for default in defaults if _is_caused_by(rejection, default))
        needed = len(_COMPARED[_get_violated_constraint(rejection)]) if rejection.cause else 1
        if len(steps) >= needed:
            yield RejectedDefault(rejection, steps)


def _get_violated_constraint(rejection: AdmissionRejection) -> str:
    """Return the violated field, such as `min` or `max`, or "" for a validation error."""
    return str(rejection.cause.path[-2]) if rejection.cause else ""


def _is_caused_by(rejection: AdmissionRejection, default: AdmissionStep) -> bool:
    if rejection.cause:
        *_, bound, name = rejection.cause.path
        return default.path[-1] == name and default.path[-2] in _COMPARED[str(bound)]
    path = rejection.path
    return default.path[: len(path)] == path or default.path[-1] == path[-1]


def find_conflicting_defaults(
    trial: LimitRangeTrial,
) -> Mapping[DefaultSlot, tuple[AdmissionStep, ...]]:
    """Map each field whose default depends on LimitRange order to its distinct defaults."""
    by_slot: dict[DefaultSlot, dict[int, AdmissionStep]] = {}
    for outcome in trial.outcomes:
        bare = outcome.pod.containers[0].resources
        for default in trial.get_default_steps(outcome):
            field, name = str(default.path[-2]), str(default.path[-1])
            amount = (bare.requests if field == "requests" else bare.limits)[name].nanos
            by_slot.setdefault((field, name), {}).setdefault(amount, default)
    return {slot: tuple(steps.values()) for slot, steps in by_slot.items() if len(steps) > 1}
