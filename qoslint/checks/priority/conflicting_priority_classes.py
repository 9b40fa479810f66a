"""QOS302: several PriorityClasses are the global default, or one is defined twice."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.assembly.cluster import list_declared_priority_classes
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.results.findings import Problem, RelatedField, Severity
from qoslint.k8s.api.decoding import DecodeError
from qoslint.k8s.api.priority import (
    PRIORITY_CLASS_KIND,
    PriorityClass,
    decode_priority_class,
    find_default_priority_classes,
)


def check_context(cluster: EvaluatedCluster) -> Iterator[Problem]:
    """Report each ignored global default and each class with conflicting definitions."""
    yield from _check_global_defaults(cluster)
    for definitions in cluster.cluster.conflicts:
        if definitions[0].kind == PRIORITY_CLASS_KIND:
            yield from _check_duplicate_definitions(definitions)


def _check_global_defaults(cluster: EvaluatedCluster) -> Iterator[Problem]:
    declared = list_declared_priority_classes(cluster.cluster)
    default_indexes = find_default_priority_classes([definition.record for definition in declared])
    if not default_indexes or not cluster.cluster.is_environment:
        return
    winner = declared[default_indexes[0]]
    losers = [
        definition
        for definition in declared
        if definition.record.global_default and definition is not winner
    ]
    checked = frozenset(cluster.cluster.objects)
    outcome = "either may apply" if len(default_indexes) > 1 else f"{winner.record.name} applies"
    # If all other defaults are context, the user can edit only the winner.
    reported = [definition for definition in losers if definition.object in checked]
    if not reported and winner.object in checked:
        reported = [winner] if losers else []
    for definition in reported:
        other = losers[0] if definition is winner else winner
        yield Problem(
            definition.object.field_ref(("globalDefault",)),
            f"PriorityClasses {definition.record.name} ({definition.record.value}) and "
            f"{other.record.name} ({other.record.value}) are both globalDefault. The second is "
            f"rejected; if both exist, {outcome}.",
            related=(
                RelatedField(other.object.field_ref(("globalDefault",)), "the other default"),
            ),
            severity=None if cluster.cluster.complete else Severity.WARNING,
            object_label=f"{PRIORITY_CLASS_KIND} {definition.record.name}",
        )


def _check_duplicate_definitions(definitions: Sequence[KubeObject]) -> Iterator[Problem]:
    """Report the first difference between the last definition and an earlier definition."""
    *earlier, last = definitions
    try:
        records = [decode_priority_class(definition.data) for definition in definitions]
    except DecodeError:
        return  # QOS214 reports this.
    *others, record = records
    for other, obj in zip(others, earlier, strict=True):
        for field, path, immutable in _iter_differences(other, record):
            consequence = "the second is rejected" if immutable else "the last one applied wins"
            yield Problem(
                last.field_ref(path),
                f"PriorityClass {last.name} is defined twice, with {field}: {consequence}.",
                related=(RelatedField(obj.field_ref(path), "the other definition"),),
                severity=None if immutable else Severity.WARNING,
                object_label=f"{PRIORITY_CLASS_KIND} {last.name}",
            )
            return


def _iter_differences(
    first: PriorityClass, second: PriorityClass
) -> Iterator[tuple[str, tuple[str], bool]]:
    """Yield (description, field path, is immutable) for each differing field."""
    if first.value != second.value:
        yield f"value {first.value} and value {second.value}", ("value",), True
    if first.preemption_policy != second.preemption_policy:
        description = f"preemptionPolicy {first.preemption_policy} and {second.preemption_policy}"
        yield description, ("preemptionPolicy",), True
    if first.global_default != second.global_default:
        yield "globalDefault true and false", ("globalDefault",), False
