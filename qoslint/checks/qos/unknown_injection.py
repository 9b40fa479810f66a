"""QOS152: a webhook, policy or injector may mutate a pod in an unknown way."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.text import join_with_or
from qoslint.plugin import OBJECT, Problem, WorkloadView

_POLICY_HELP = "Inspect the mutated pod in a cluster with `kubectl get pod -o yaml`."


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report each unknown mutation that may apply to the pods."""
    if workload.pod is None:
        return
    for mutation in workload.pod.effective.injection.unknown:
        effect = "may change" if mutation.unrestricted else "may add containers to"
        classes = join_with_or(workload.possible_classes)
        is_admitted = workload.pod.effective.admitted
        unknown = "how much it requests in total" if is_admitted else "whether it is admitted"
        yield Problem(
            workload.evaluated.trigger_ref(mutation.trigger),
            f"{mutation.mutator} {effect} {OBJECT}, but qoslint cannot predict the result: "
            f"{mutation.reason}. The pod is {classes}, and it is not known {unknown}.",
            help=mutation.remedy or _POLICY_HELP,
        )
