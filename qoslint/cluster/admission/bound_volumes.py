"""The PersistentVolumes that tie the pods of a workload to some nodes.

    Deployment notes    claimName: data
    claim data          volumeName: disk            or the volume's `claimRef` names the claim
    volume disk         nodeAffinity: hostname elm  so notes runs only on elm

A claim that a provisioner or a selector binds may get any volume, and so ties nothing. See
`pkg/scheduler/framework/plugins/volumebinding/binder.go checkBoundClaims` (v1.34).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from operator import attrgetter
from posixpath import dirname
from typing import NamedTuple

from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.claim_templates import ANY_ORDINAL, list_claim_templates
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.manifests.placeholders import find_placeholders
from qoslint.cluster.manifests.workloads import Workload
from qoslint.core.fields import get_field, get_str, iter_mappings
from qoslint.core.grouping import group_by
from qoslint.core.run_cache import cache_for_run
from qoslint.k8s.admission.volume_claims import CLAIM_KIND
from qoslint.k8s.api.decoding import DecodeError
from qoslint.k8s.api.pod import NodeSelectorTerm, VolumeAffinity
from qoslint.k8s.api.quantity import QuantityError, quantity_from_json
from qoslint.k8s.api.workloads import decode_node_selector_terms

VOLUME_KIND = "", "PersistentVolume"


class Binding(NamedTuple):
    """What one volume of a workload's pods requires, and the claims and volumes that say so."""

    affinity: VolumeAffinity
    objects: Sequence[KubeObject]


class BoundVolumes:
    """The claims and the PersistentVolumes of one cluster."""

    def __init__(self, cluster: Cluster) -> None:
        """Index them by name. Without node profiles, they decide nothing."""
        self._cluster = cluster
        volumes = cluster.list_present(VOLUME_KIND) if cluster.nodes else ()
        claims = cluster.list_present(CLAIM_KIND) if volumes else ()
        self._volumes = group_by(volumes, attrgetter("name"))
        self._reserved = group_by(volumes, _read_claim_ref)
        self._claims = group_by(claims, lambda obj: (cluster.resolve_namespace(obj), obj.name))

    def iter_bindings(self, workload: Workload) -> Iterator[Binding]:
        """Yield each volume of a workload that ties every one of its pods."""
        for names in self._iter_claim_names(workload) if self._volumes else ():
            found = [self._find_bound(name, workload.object) for name in names]
            objects = [obj for group in found for obj in group]
            volumes = [obj for obj in objects if (obj.group, obj.kind) == VOLUME_KIND]
            choices = list(map(_read_terms, volumes))
            # Of several replicas or definitions, one without an affinity can run anywhere.
            if found and all(found) and all(choices):
                terms = dict.fromkeys(term for terms in choices for term in terms)
                volume_names = dict.fromkeys(obj.name for obj in volumes)
                yield Binding(VolumeAffinity(tuple(volume_names), tuple(terms)), objects)

    def _iter_claim_names(self, workload: Workload) -> Iterator[list[str]]:
        """Yield, for each volume of the pods, the claim that they share or that of each pod."""
        spec = workload.object.data.get("spec")
        templates = iter_mappings(get_field(spec, "volumeClaimTemplates"))
        replaced = {get_str(template, "metadata", "name") for template in templates}
        for volume in iter_mappings(workload.pod_spec.get("volumes")):
            name = get_str(volume, "persistentVolumeClaim", "claimName")
            if name and get_str(volume, "name") not in replaced:
                yield [name]
        # A pod that an autoscaler adds, or one beyond the volumes, has a claim that is not bound.
        replicas = workload.replicas or 0
        if replicas > len(self._volumes) or self._cluster.find_scalers(workload.object):
            return
        for template in list_claim_templates(workload):
            if (first := template.first_ordinal) is not None:
                ordinals = list(map(str, range(first, first + replicas)))
                yield [name.replace(ANY_ORDINAL, i) for name in template.names for i in ordinals]

    def _find_bound(self, name: str, user: KubeObject) -> list[KubeObject]:
        """Return the definitions of a claim and of its volume, or nothing if it is not bound."""
        key = self._cluster.resolve_namespace(user), name
        claims = self._select_applied(self._claims.get(key, ()), user)
        names = {get_str(claim.data, "spec", "volumeName") for claim in claims} or {""}
        objects = list(claims)
        for volume in sorted(names):
            reserved = [obj for obj in self._reserved.get(key, ()) if _awaits_claim(obj, claims)]
            named = self._volumes.get(volume, ()) if volume else reserved
            if not (volumes := self._select_applied(named, user)):
                return []
            objects += volumes
        return objects

    def _select_applied(self, objects: Sequence[KubeObject], user: KubeObject) -> list[KubeObject]:
        applied = (obj for obj in objects if self._cluster.is_applied_with(obj, user))
        return [obj for obj in applied if obj.target == user.target or not _is_left_out(obj, user)]


@cache_for_run(maxsize=4)
def index_bound_volumes(cluster: Cluster) -> BoundVolumes:
    """Return the index of a cluster."""
    return BoundVolumes(cluster)


def list_binding_objects(workload: Workload, cluster: Cluster) -> list[KubeObject]:
    """Return the claims and the volumes that tie the pods of a workload to some nodes."""
    bindings = index_bound_volumes(cluster).iter_bindings(workload)
    return [obj for binding in bindings for obj in binding.objects]


def _is_left_out(obj: KubeObject, user: KubeObject) -> bool:
    """Return whether an object is a sample, or lies beside a kustomization that omits it."""
    if obj.is_example or obj.is_unused:
        return True
    if obj.document.source.rendered or not user.document.source.rendered:
        return False
    return dirname(obj.file) in (dirname(user.file), dirname(user.origin_file))


def _awaits_claim(volume: KubeObject, claims: Sequence[KubeObject]) -> bool:
    """A `uid` may be that of a deleted claim, and another class shows that the claim has moved."""
    classes = {get_str(obj.data, "spec", "storageClassName") for obj in (volume, *claims)}
    if len(classes - {""}) > 1 or get_str(volume.data, "spec", "claimRef", "uid"):
        return False
    return all(_can_hold(volume, claim) for claim in claims)


def _can_hold(volume: KubeObject, claim: KubeObject) -> bool:
    """Follow `component-helpers/storage/volume/pv_helpers.go FindMatchingVolume` (v1.34)."""
    modes = {get_str(obj.data, "spec", "volumeMode") or "Filesystem" for obj in (volume, claim)}
    capacity = get_field(volume.data, "spec", "capacity", "storage")
    request = get_field(claim.data, "spec", "resources", "requests", "storage")
    try:
        is_too_small = quantity_from_json(capacity).nanos < quantity_from_json(request).nanos
    except QuantityError:
        return False
    return len(modes) == 1 and not (capacity and is_too_small)


def _read_claim_ref(volume: KubeObject) -> tuple[str, str]:
    ref = get_field(volume.data, "spec", "claimRef")
    return get_str(ref, "namespace"), get_str(ref, "name")


def _read_terms(volume: KubeObject) -> tuple[NodeSelectorTerm, ...]:
    """Return the terms of a volume's affinity, or nothing if it has none that can be read."""
    required = get_field(volume.data, "spec", "nodeAffinity", "required")
    if any(find_placeholders(required)):
        return ()
    try:
        return decode_node_selector_terms(required, ()) or ()
    except DecodeError:
        return ()
