"""QOS152: a webhook, policy or injector may mutate a pod in an unknown way."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.plugin import OBJECT, Problem, WorkloadView

_POLICY_HELP = "Inspect the mutated pod in a cluster with `kubectl get pod -o yaml`."


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report each unknown mutation that may apply to the pods."""
    if workload.pod is None:
        return
    for mutation in workload.pod.effective.injection.unknown:
        effect = "may change" if mutation.unrestricted else "may add containers to"
        classes = " or ".join(workload.possible_classes)
        is_admitted = workload.pod.effective.admitted
        unknown = "how much they request in total" if is_admitted else "whether they are admitted"
        yield Problem(
            workload.evaluated.trigger_ref(mutation.trigger),
            f"{mutation.mutator} {effect} {OBJECT}, but qoslint cannot predict the result: "
            f"{mutation.reason}. The pods are {classes}, and it is not known {unknown}.",
            help=mutation.remedy or _POLICY_HELP,
        )
