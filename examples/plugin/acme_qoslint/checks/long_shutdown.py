"""ACME106: a pod may take more than five minutes to shut down."""

from collections.abc import Iterator

from qoslint.plugin import OBJECT, Problem, SetField, WorkloadView

MAX_SECONDS = 300


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    seconds = workload.get_spec("terminationGracePeriodSeconds")
    if isinstance(seconds, int) and seconds > MAX_SECONDS:
        ref = workload.spec_ref("terminationGracePeriodSeconds")
        message = f"{OBJECT} may take {seconds} seconds to shut down."
        yield Problem(ref, message, edits=(SetField(ref, MAX_SECONDS),))
