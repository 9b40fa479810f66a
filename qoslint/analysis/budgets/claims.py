"""The volume claims that a ResourceQuota certainly counts.

    StatefulSet db, template `data`       3 x 10Gi, of which data-db-0 is written by hand
    PersistentVolumeClaim data-db-0       1 x 25Gi
    PersistentVolumeClaim uploads         1 x 10Gi in one file, and 1 x 5Gi in another

These claims need at least 2 x 10Gi + 25Gi + 5Gi.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from enum import StrEnum
from operator import attrgetter
from typing import NamedTuple

from qoslint.analysis.budgets.loads import (
    Demand,
    ObjectShare,
    Omission,
    Uncertainty,
    Unknown,
    find_lower_bound,
    iter_copy_uncertainties,
)
from qoslint.analysis.budgets.objects import is_with_users, list_targets
from qoslint.analysis.budgets.pods import name_workload
from qoslint.analysis.budgets.reach import QuotaReach, is_in_namespace_of
from qoslint.analysis.budgets.surge import compute_surge
from qoslint.analysis.declared_claims import DeclaredClaim, iter_template_claims, read_written_claim
from qoslint.cluster.admission.definitions import group_definitions
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.lifecycle import has_lasting_pods, is_stateful
from qoslint.cluster.admission.pod_counts import count_pods, locate_minimum
from qoslint.cluster.assembly.applied import is_applied
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.claim_templates import (
    ANY_ORDINAL,
    CLAIM_SIZE,
    ClaimTemplate,
    has_unreadable_templates,
    list_claim_templates,
)
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.manifests.placeholders import has_placeholder
from qoslint.cluster.manifests.workloads import PARTIAL_APPLY
from qoslint.core.fields import as_list, get_field, get_str
from qoslint.core.grouping import group_by
from qoslint.core.span import get_at_path
from qoslint.k8s.admission.resource_quotas import STORAGE_CLASS_INFIX, ResourceQuota
from qoslint.k8s.admission.volume_claims import (
    CLASS_ANNOTATION,
    compute_claim_usage,
    quota_matches_claim,
)
from qoslint.k8s.api.pod import ResourceList
from qoslint.k8s.api.quantity import ZERO, QuantityError, quantity_from_json

_STORAGE = "requests.storage"
_ORDINAL = re.compile(r"(?<=-)(?:0|[1-9][0-9]{0,9})(?=-|$)")


class ClaimOmission(StrEnum):
    """Why only a part of a claim is counted. The views list these beside each `Omission`."""

    REJECTED_SIZE = "rejectedSizes"
    UNKNOWN_CLASS = "storageClasses"


def name_claim_omission(uncertainty: Uncertainty) -> Omission | ClaimOmission:
    """Return the reason that the views give for an uncertainty about a claim."""
    if uncertainty.fact is Unknown.KEYS:
        return ClaimOmission.UNKNOWN_CLASS
    if uncertainty.omission is Omission.REJECTED:
        return ClaimOmission.REJECTED_SIZE
    return uncertainty.omission


class _Definition(NamedTuple):
    share: ObjectShare
    data: object
    is_applied: bool
    is_written: bool = False
    has_known_count: bool = True
    is_rejected: bool = False
    """Whether the API server certainly rejects its size."""


class _HiddenClaims(NamedTuple):
    """A workload that may have claims which cannot be read."""

    evaluated: EvaluatedWorkload


class NamespaceClaims:
    """The written claims and the templates of one namespace."""

    def __init__(
        self,
        claims: Sequence[KubeObject],
        workloads: Sequence[EvaluatedWorkload],
        cluster: Cluster,
    ) -> None:
        """Read the claims, once for all quotas."""
        self._cluster = cluster
        lasting = list(filter(_has_lasting_claims, workloads))
        self._targets, self._optional = list_targets(lasting), _find_optional_claims(lasting)
        existing = _index_ordinals(obj.name for obj in claims if not obj.is_exported)
        users: list[_Definition | _HiddenClaims] = [_read_claim(obj, cluster) for obj in claims]
        for evaluated in workloads:
            for template in list_claim_templates(evaluated.workload):
                users.append(_read_template(template, evaluated, existing, cluster))
            if _hides_claims(evaluated):
                users.append(_HiddenClaims(evaluated))
        self._reach = QuotaReach(users, _get_object, cluster)

    def identify_demand(self, obj: KubeObject, quota: ResourceQuota) -> Hashable:
        """Return a value that is equal for two quotas with the same scopes only if `count` is."""
        return self._reach.identify_users(obj), _limits_classes(quota)

    def count(self, obj: KubeObject, quota: ResourceQuota) -> Demand:
        """Return the demand on a quota."""
        cluster, shares, uncertainties = self._cluster, [], set[Uncertainty]()
        definitions = []
        for user in self._reach.list_users(obj):
            if isinstance(user, _HiddenClaims):
                name = name_workload(user.evaluated)
                uncertainties.add(Uncertainty(name, name, Omission.CLAIMS, Unknown.SHARE))
            elif not user.is_written or is_with_users(
                user.share.object, obj, self._targets, cluster
            ):
                definitions.append(user)

        for identity, reached in group_by(definitions, attrgetter("share.identity")).items():
            beside = (i for i in reached if is_in_namespace_of(obj, i.share.object, cluster))
            certain = [i for i in beside if i.is_applied and identity not in self._optional]
            relevant = certain or reached
            classes = (get_str(i.data, "spec", "volumeAttributesClassName") for i in relevant)
            if not all(quota_matches_claim(quota, name, cluster.features) for name in classes):
                continue
            if certain:
                copies = sorted((item.share for item in certain), key=_get_size)
                shares.append(find_lower_bound(copies, copies[0].usage))
                keys = {key for share in copies for key in share.usage}
                uncertainties.update(iter_copy_uncertainties(copies, keys, Omission.CLAIMS))
            for item in relevant:
                facts = _list_unknown_facts(item, quota) if certain else [Unknown.SHARE]
                for fact in facts:
                    is_rejected = item.is_rejected and fact is Unknown.SIZE
                    omission = Omission.REJECTED if is_rejected else Omission.CLAIMS
                    uncertainties.add(Uncertainty(identity, item.share.name, omission, fact))
        return Demand(shares, frozenset(uncertainties))


def _limits_classes(quota: ResourceQuota) -> bool:
    return any(STORAGE_CLASS_INFIX in key for key in quota.hard)


def _get_object(user: _Definition | _HiddenClaims) -> KubeObject:
    return user.share.object if isinstance(user, _Definition) else user.evaluated.workload.object


def _get_size(share: ObjectShare) -> int:
    return share.usage[_STORAGE].nanos


def _list_unknown_facts(item: _Definition, quota: ResourceQuota) -> list[Unknown]:
    # A claim without a class gets the cluster's default, but one with an empty class does not.
    storage_class = _read_class(item.data)
    has_known_class = storage_class is not None and not has_placeholder(storage_class)
    is_known = {
        Unknown.COUNT: item.has_known_count,
        Unknown.SIZE: _get_size(item.share) > 0,
        Unknown.KEYS: has_known_class or not _limits_classes(quota),
    }
    return [fact for fact in is_known if not is_known[fact]]


def _read_claim(obj: KubeObject, cluster: Cluster) -> _Definition:
    share = ObjectShare(
        object=obj,
        identity=obj.name,
        name=f"{obj.kind} {obj.name}",
        label=f"{obj.kind} {cluster.qualified_name(obj)}",
        usage=_read_usage(obj.data),
        ref=obj.field_ref(CLAIM_SIZE),
    )
    is_whole = bool(get_field(obj.data, "spec", "accessModes"))  # unlike a patch
    is_certain = is_whole and is_applied(obj, cluster.inventory)
    is_rejected = not _get_size(share) and _is_rejected(
        read_written_claim(obj, cluster, cluster.inventory)
    )
    return _Definition(share, obj.data, is_certain, is_written=True, is_rejected=is_rejected)


def _is_rejected(claim: DeclaredClaim) -> bool:
    return (claim.has_invalid_quantity or claim.has_rejected_size) and not claim.doubts


def _read_template(
    template: ClaimTemplate,
    evaluated: EvaluatedWorkload,
    existing: Mapping[str, set[int]],
    cluster: Cluster,
) -> _Definition:
    workload, pods = evaluated.workload, count_pods(evaluated)
    share = ObjectShare(
        object=workload.object,
        identity=template.identity,
        name=name_workload(evaluated),
        label=evaluated.label,
        usage=_read_usage(template.data),
        count=_count_created(template, pods.minimum, existing),
        max_count=_count_created(template, pods.maximum, existing),
        surge=compute_surge(workload.controller, pods.minimum),
        scalers=pods.scalers,
        count_ref=locate_minimum(workload, pods),
        ref=template.size_ref,
    )
    unsized = () if _get_size(share) else iter_template_claims(evaluated, cluster)
    return _Definition(
        share,
        template.data,
        _has_lasting_claims(evaluated),
        has_known_count=pods.stated is not None,
        is_rejected=any(item.size_ref == share.ref and _is_rejected(item) for item in unsized),
    )


def _index_ordinals(names: Iterable[str]) -> Mapping[str, set[int]]:
    """Return the numbers in the names of claims, as in {"data-db-*": {0}} for data-db-0."""
    ordinals = defaultdict(set)
    for name in names:
        for match in _ORDINAL.finditer(name):
            pattern = f"{name[: match.start()]}{ANY_ORDINAL}{name[match.end() :]}"
            ordinals[pattern].add(int(match[0]))
    return ordinals


def _count_created(template: ClaimTemplate, pods: int, existing: Mapping[str, set[int]]) -> int:
    """Return how many claims a number of pods get from a template, without those that exist."""
    replaced, start = 0, template.first_ordinal
    for name in template.names:
        ordinals = existing.get(name, set())
        if start is not None:
            used = range(start, start + pods // len(template.names))
            ordinals = {number for number in ordinals if number in used}
        replaced += len(ordinals)
    return max(pods - replaced, 0)


def _has_lasting_claims(evaluated: EvaluatedWorkload) -> bool:
    return has_lasting_pods(evaluated) and PARTIAL_APPLY not in evaluated.workload.tags


def _hides_claims(evaluated: EvaluatedWorkload) -> bool:
    """Return whether a workload may create claims that neither it nor its model describes."""
    workload = evaluated.workload
    if has_unreadable_templates(workload):
        return True
    if workload.built:
        return workload.built.claims is None and is_stateful(evaluated)
    return workload.unknown_pods is not None and is_stateful(evaluated)


def _find_optional_claims(workloads: Iterable[EvaluatedWorkload]) -> set[str]:
    """Return the claims that only some of the definitions of a workload create or mount."""
    optional: set[str] = set()
    for definitions in group_definitions(workloads).values():
        if len(definitions) > 1:
            used = [set(_iter_used_claims(item)) for item in definitions]
            optional |= set.union(*used) - set.intersection(*used)
    return optional


def _iter_used_claims(evaluated: EvaluatedWorkload) -> Iterator[str]:
    for volume in as_list(evaluated.workload.pod_spec.get("volumes")):
        yield get_str(volume, "persistentVolumeClaim", "claimName")
    yield from (template.identity for template in list_claim_templates(evaluated.workload))


def _read_usage(claim: object) -> ResourceList:
    """Read a claim or a template. A size that is invalid or a placeholder counts as zero."""
    size = ZERO
    with suppress(QuantityError):
        written = quantity_from_json(get_at_path(claim, CLAIM_SIZE))
        size = max(size, written, key=attrgetter("nanos"))
    return compute_claim_usage(size, _read_class(claim) or "")


def _read_class(claim: object) -> str | None:
    """Return the storage class that a claim names, or None if it names none."""
    annotated = get_field(claim, "metadata", "annotations", CLASS_ANNOTATION)
    named = (annotated, get_field(claim, "spec", "storageClassName"))
    return next((name for name in named if isinstance(name, str)), None)
