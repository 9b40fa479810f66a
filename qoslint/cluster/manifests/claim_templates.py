"""The templates from which the pods of a workload get volume claims.

    StatefulSet db, template `data`      one claim for each pod, named data-db-*
    a generic ephemeral volume           one claim for each pod, which ends with the pod
    an operator's custom resource        whatever its model states, such as db-* and db-*-wal

A controller creates only the claims that do not exist, so their names matter.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from qoslint.cluster.manifests.operators import BuiltClaims
from qoslint.cluster.manifests.workloads import Workload
from qoslint.core.fields import as_list, get_field, get_str
from qoslint.core.results.findings import FieldRef
from qoslint.core.span import FieldPath

CLAIM_SIZE: FieldPath = ("spec", "resources", "requests", "storage")
ANY_ORDINAL = "*"

_TEMPLATES = ("spec", "volumeClaimTemplates")
_MAX_NAMED_SHARDS = 1000


class ClaimTemplate(NamedTuple):
    """The claim that each pod of a workload gets for one volume."""

    identity: str
    """A text that is equal for the templates that give the same claims."""
    data: object
    """The `metadata` and `spec` of a claim."""
    size_ref: FieldRef
    names: tuple[str, ...] = ()
    """The name of the claims in each shard, with `ANY_ORDINAL`. Empty if they end with the pod."""
    first_ordinal: int | None = 0
    """None if the ordinals may be any numbers."""


def list_claim_templates(workload: Workload) -> list[ClaimTemplate]:
    """Return the templates of a workload.

    See `pkg/controller/statefulset/stateful_set_utils.go getPersistentVolumeClaims`, whose
    templates replace the volumes of the same name.
    """
    by_volume = dict(_iter_ephemeral_volumes(workload))
    if workload.object.kind == "StatefulSet":
        by_volume.update(_iter_stateful_set_templates(workload))
    if workload.built and workload.built.claims:
        by_volume.update(_iter_built_templates(workload, workload.built.claims))
    return list(by_volume.values())


def has_unreadable_templates(workload: Workload) -> bool:
    """Return whether a StatefulSet has `volumeClaimTemplates` that are no list."""
    templates = get_field(workload.object.data, *_TEMPLATES)
    return workload.object.kind == "StatefulSet" and not isinstance(templates, list | None)


def _iter_ephemeral_volumes(workload: Workload) -> Iterator[tuple[str, ClaimTemplate]]:
    for index, volume in enumerate(as_list(workload.pod_spec.get("volumes"))):
        if template := get_field(volume, "ephemeral", "volumeClaimTemplate"):
            name = get_str(volume, "name")
            path = "volumes", index, "ephemeral", "volumeClaimTemplate", *CLAIM_SIZE
            identity = f"{workload.object.kind}/{workload.name}/{name}"
            yield name, ClaimTemplate(identity, template, workload.field_ref(path))


def _iter_stateful_set_templates(workload: Workload) -> Iterator[tuple[str, ClaimTemplate]]:
    obj = workload.object
    start = get_field(obj.data, "spec", "ordinals", "start") or 0
    first_ordinal = start if isinstance(start, int) else None
    for index, template in enumerate(as_list(get_field(obj.data, *_TEMPLATES))):
        volume = get_str(template, "metadata", "name")
        name = f"{volume}-{obj.name}-{ANY_ORDINAL}"
        ref = obj.field_ref((*_TEMPLATES, index, *CLAIM_SIZE))
        yield volume, ClaimTemplate(name, template, ref, (name,), first_ordinal)


def _iter_built_templates(
    workload: Workload, claims: BuiltClaims
) -> Iterator[tuple[str, ClaimTemplate]]:
    assert workload.built is not None
    for index, template in enumerate(claims.templates):
        origin = claims.origins.get((index, *CLAIM_SIZE), workload.built.anchor)
        ref = workload.object.field_ref(origin)
        if name := get_str(template, "claimName"):
            yield name, ClaimTemplate(name, template, ref, (name,), None)
            continue
        # The Prometheus Operator's `prometheusNameByShard`.
        volume = get_str(template, "metadata", "name")
        prefix = f"{volume}-{workload.built.pod_name}"
        further = range(1, min(claims.shards, _MAX_NAMED_SHARDS))
        sets = [prefix, *(f"{prefix}-shard-{shard}" for shard in further)]
        names = tuple(f"{name}-{ANY_ORDINAL}" for name in sets)
        yield volume, ClaimTemplate(names[0], template, ref, names)
