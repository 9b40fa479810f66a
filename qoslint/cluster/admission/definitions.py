"""The definitions of one workload, as when a rendered file lies beside its chart.

An equal name is weak evidence if the namespace or the name is only assumed, because two teams can
each have a Deployment `app`. For the eviction order, such definitions must also run the same
program, and two charts are two installations. A total is a lower bound, so the name suffices there.
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterable, Iterator

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.manifests.images import get_program
from qoslint.cluster.manifests.placeholders import has_placeholder
from qoslint.cluster.manifests.workloads import KUSTOMIZED
from qoslint.core.grouping import group_by


def group_definitions(
    workloads: Iterable[EvaluatedWorkload],
) -> dict[Hashable, list[EvaluatedWorkload]]:
    """Return the definitions for each result of `identify_workload`."""
    return group_by(workloads, identify_workload)


def filter_uniquely_defined(workloads: Iterable[EvaluatedWorkload]) -> Iterator[EvaluatedWorkload]:
    """Yield the workloads that have a single definition or a generated name."""
    for definitions in group_definitions(workloads).values():
        if len(definitions) == 1:
            yield definitions[0]


def identify_workload(evaluated: EvaluatedWorkload) -> Hashable:
    """Return a value that is equal for definitions that replace each other in a cluster."""
    obj = evaluated.workload.object
    if not obj.metadata.get("name"):
        return evaluated  # Each gets another generated name.
    return evaluated.namespace, obj.group, obj.kind, obj.name, evaluated.workload.spec_path


def iter_repeated(
    workloads: Iterable[EvaluatedWorkload], cluster: EvaluatedCluster
) -> Iterator[list[EvaluatedWorkload]]:
    """Yield the definitions of each workload that has several."""
    repeated = (group for group in group_definitions(workloads).values() if len(group) > 1)
    for definitions in repeated:
        # One field of a custom resource can describe several workloads, each with its own name.
        for namesakes in group_by(definitions, lambda item: item.workload.name).values():
            yield from (group for group in _split_namesakes(namesakes, cluster) if len(group) > 1)


def _split_namesakes(
    namesakes: Collection[EvaluatedWorkload], cluster: EvaluatedCluster
) -> Iterator[list[EvaluatedWorkload]]:
    """Group the definitions of one name by the workload that they define."""
    certain = {item for item in namesakes if _has_certain_name(item, cluster)}
    certain_programs = set(map(_get_program, certain))

    def identify_program(evaluated: EvaluatedWorkload) -> str | None:
        program = _get_program(evaluated)
        return None if program in certain_programs else program

    for group in group_by(namesakes, identify_program).values():
        charts = {item for item in group if item.workload.object.is_chart_output}
        installations = charts - certain if len(charts) > 1 else set()
        yield [item for item in group if item not in installations]


def _has_certain_name(evaluated: EvaluatedWorkload, cluster: EvaluatedCluster) -> bool:
    """Return whether the object has this namespace and name however it is deployed."""
    obj = evaluated.workload.object
    rendered = obj.document.source.rendered
    if rendered and rendered.assumed_release and rendered.assumed_release in obj.name:
        return False
    if KUSTOMIZED in evaluated.workload.tags or has_placeholder(evaluated.label):
        return False
    return obj.has_stated_namespace or cluster.cluster.is_namespace_known


def _get_program(evaluated: EvaluatedWorkload) -> str:
    """Return `redis` if the first container of the manifest runs `docker.io/library/redis:7`."""
    assert evaluated.effective is not None
    containers = evaluated.effective.authored.containers
    return get_program(containers[0].image) if containers else ""
