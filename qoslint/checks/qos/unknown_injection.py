"""QOS152: a webhook, policy or injector may mutate a pod in an unknown way."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.text import join_with_or
from qoslint.k8s.api.qos import QOSClass
from qoslint.plugin import OBJECT, PodView, Problem, WorkloadView

_POLICY_HELP = "Inspect the mutated pod in a cluster with `kubectl get pod -o yaml`."


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report each unknown mutation that may apply to the pods."""
    if workload.pod is None:
        return
    for mutation in workload.pod.effective.injection.unknown:
        effect = "may change" if mutation.unrestricted else "may add containers to"
        yield Problem(
            workload.evaluated.trigger_ref(mutation.trigger),
            f"{mutation.mutator} {effect} {OBJECT}, but qoslint cannot predict the result: "
            f"{mutation.reason}. {_describe_outcome(workload, workload.pod)}",
            help=mutation.remedy or _POLICY_HELP,
        )


def _describe_outcome(workload: WorkloadView, pod: PodView) -> str:
    unknown = "how much it requests in total"
    if not pod.effective.admitted:
        unknown = "whether the API server accepts it"
    if len(workload.possible_classes) == len(QOSClass):
        return f"The pod can have any QoS class, and qoslint cannot tell {unknown}."
    classes = join_with_or(workload.possible_classes)
    return f"The pod is {classes}, but qoslint cannot tell {unknown}."
