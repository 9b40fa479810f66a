"""QOS105: one resource of one container keeps a pod from being Guaranteed."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.equal_amounts import describe_equal_amounts
from qoslint.analysis.qos_class import find_significant_zeros
from qoslint.cluster.admission.wording import describe_block
from qoslint.plugin import CPU, OBJECT, PodView, Problem, QOSClass


def check_pod(pod: PodView) -> Iterator[Problem]:
    """Report the only resource of a container or the pod level that prevents Guaranteed.

    QOS102 covers init containers, QOS106 explicit zeros and QOS111 pods without a memory request.
    Letting a whole pod burst on CPU is common practice and is not reported.
    """
    evaluation = pod.evaluation
    if pod.qos is not QOSClass.BURSTABLE or len(evaluation.obstacles) != 1:
        return
    if not evaluation.authored_obstacles:
        return  # The container is injected.
    if evaluation.is_demoted_by_init or evaluation.requests_no_memory:
        return
    if find_significant_zeros(evaluation)[0]:
        return
    (obstacle,) = evaluation.obstacles
    is_whole_pod = obstacle.container is None or len(pod.effective.pod.containers) == 1
    if obstacle.resource == CPU and is_whole_pod:
        return
    has_limit = obstacle.limit is not None and obstacle.limit.nanos != 0
    yield Problem(
        pod.ref(*obstacle.path, "requests" if has_limit else "limits", obstacle.resource),
        f"{OBJECT} is Burstable, not Guaranteed: "
        f"{describe_block([obstacle])}.{evaluation.worst_score_sentence}",
        related=pod.find_defaults(*obstacle.path),
        help=describe_equal_amounts(
            obstacle.resource, [(obstacle.container, obstacle.limit)], pod.effective, pod.kubelets
        ),
    )
