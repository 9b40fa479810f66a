"""QOS105: one resource of one container keeps a pod from being Guaranteed."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.qos_class import find_significant_zeros
from qoslint.core.findings import HERE, OBJECT, FieldRef, Problem
from qoslint.k8s.api.pod import CPU
from qoslint.k8s.api.qos import GuaranteedObstacle, QOSClass
from qoslint.model.admission.pod_evaluation import PodEvaluation, find_default_sources
from qoslint.model.admission.wording import describe_container, describe_obstacle


def check_pod(evaluation: PodEvaluation) -> Iterator[Problem]:
    """Report the only resource of a container or the pod level that prevents Guaranteed.

    QOS102 covers init containers, QOS106 explicit zeros and QOS111 pods without a memory request.
    Letting a whole pod burst on CPU is common practice and is not reported.
    """
    if evaluation.qos is not QOSClass.BURSTABLE or len(evaluation.obstacles) != 1:
        return
    if evaluation.requests_no_memory:
        return
    if not evaluation.authored_obstacles:
        return  # The container is injected.
    (obstacle,) = evaluation.obstacles
    zeros, _ = find_significant_zeros(evaluation)
    if not zeros and not evaluation.is_demoted_by_init and not _is_cpu_burst(evaluation, obstacle):
        yield Problem(
            FieldRef(HERE, (*obstacle.path, *_get_obstacle_path(obstacle))),
            f"{OBJECT} is Burstable{evaluation.worst_score_clause}, not Guaranteed: "
            f"{describe_container(obstacle.container)} has {describe_obstacle(obstacle)}.",
            related=tuple(find_default_sources(evaluation.effective, obstacle.path)),
        )


def _is_cpu_burst(evaluation: PodEvaluation, obstacle: GuaranteedObstacle) -> bool:
    """Return whether the whole pod can burst on CPU, which is likely deliberate."""
    single_container = len(evaluation.effective.pod.containers) == 1
    return obstacle.resource == CPU and (single_container or obstacle.container is None)


def _get_obstacle_path(obstacle: GuaranteedObstacle) -> tuple[str, str]:
    missing = obstacle.limit is None or obstacle.limit.nanos == 0
    return ("limits" if missing else "requests", obstacle.resource)
