"""Inputs of per-object checks: the quantities in manifests and in Helm values."""

from __future__ import annotations

import builtins
from collections.abc import Collection, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import NamedTuple

from qoslint.cluster.admission.wording import format_resource_name
from qoslint.cluster.assembly.cluster import Cluster, list_priority_class_names
from qoslint.cluster.inventory import Inventory
from qoslint.cluster.manifests.api_types import (
    ApiType,
    describe_unserved_type,
    find_first_version,
    find_intended_type,
    has_unserved_type,
    is_prerelease,
    locate_unserved_type,
)
from qoslint.cluster.manifests.kinds import CONTEXT_KINDS, WorkloadKind
from qoslint.cluster.manifests.objects import RESOURCE_LISTS, KubeObject
from qoslint.cluster.manifests.placeholders import find_placeholders
from qoslint.cluster.manifests.quantities import (
    AuthoredQuantity,
    JvmSize,
    find_authored_quantities,
    find_block_quantities,
    find_jvm_sizes,
    find_requests_above_limits,
    is_numeric,
    pair_requests_and_limits,
)
from qoslint.cluster.manifests.resource_blocks import find_resource_blocks
from qoslint.cluster.manifests.workloads import Workload
from qoslint.cluster.membership.router import ClusterRouter
from qoslint.cluster.scopes import is_scope_object
from qoslint.cluster.spec import ClusterSpec
from qoslint.core.fields import as_mapping, get_field, iter_children
from qoslint.core.results.findings import (
    OBJECT,
    FieldPart,
    FieldRef,
    ObjectId,
    Problem,
    RelatedField,
)
from qoslint.core.span import FieldPath, format_field_path, get_at_path
from qoslint.discovery.result import DiscardingKey
from qoslint.k8s.admission.scope import ScopeObjectError
from qoslint.k8s.api.admission_outcome import AdmissionStage
from qoslint.k8s.api.features import KubernetesVersion
from qoslint.k8s.api.pod import CPU, EPHEMERAL_STORAGE, MEMORY
from qoslint.k8s.api.quantity import QuantityError, quantity_from_json
from qoslint.source.document import Document


class PriorityClassReference(NamedTuple):
    """A PriorityClass name in Helm values, with the classes that the cluster has."""

    path: FieldPath
    name: str
    known: tuple[str, ...]


@dataclass(frozen=True, slots=True, eq=False)
class DeclaredObject:
    """An object, or the values of an unavailable chart, with its declared quantities.

    `bytes` are memory and storage amounts, `cores` are CPU amounts, and `invalid` are entries that
    are neither quantities nor placeholders. `errors` are the validation errors of an object that
    affects admission, such as a LimitRange.
    """

    object: KubeObject
    bytes: tuple[AuthoredQuantity, ...] = ()
    cores: tuple[AuthoredQuantity, ...] = ()
    invalid: tuple[AuthoredQuantity, ...] = ()
    errors: tuple[ScopeObjectError, ...] = ()
    jvm_sizes: tuple[JvmSize, ...] = ()
    """Sizes that a JVM reads, which only look like quantities."""
    is_values: bool = False
    """Whether this is Helm values, for which no admission is run."""
    unknown_classes: tuple[PriorityClassReference, ...] = ()
    """PriorityClasses that the values name but the cluster does not define."""
    workloads: Collection[Workload] = ()
    kind: WorkloadKind | None = None
    unused_defaults: tuple[AuthoredQuantity, ...] = ()
    """The pairs of a request and a lower limit in a chart's defaults that no pod gets."""
    discarding_key: DiscardingKey | None = None
    """For a target, a key that discards settings in its values, patches or declaration."""

    @property
    def is_unread_values(self) -> bool:
        """Whether this is a values file that no release reads, which others may override."""
        return self.is_values and self.object.document.source.rendered is None

    def get(self, *path: str | int) -> builtins.object:
        """Return a field as written, such as `get("metadata", "name")`, or None."""
        return get_at_path(self.object.data, path)

    def ref(self, *path: str | int, part: FieldPart = FieldPart.ENTRY) -> FieldRef:
        """Return a reference to a field of the object, which need not exist."""
        return self.object.field_ref(path, part)

    def pair_bytes(self) -> Iterator[tuple[AuthoredQuantity, AuthoredQuantity]]:
        """Yield each request in `bytes` that has a limit, with that limit."""
        return pair_requests_and_limits(self.bytes)

    def report_requests_above_limits(self) -> Iterator[Problem]:
        """Yield a problem for each request in Helm values that exceeds the limit beside it."""
        quantities = (*self.bytes, *self.cores, *self.unused_defaults)
        for request, limit in find_requests_above_limits(quantities):
            block = f" under `{format_field_path(limit.path[:-2])}`" if limit.path[:-2] else ""
            limit_ref = self.ref(*limit.path, part=FieldPart.VALUE)
            yield Problem(
                self.ref(*request.path, part=FieldPart.VALUE),
                f"In {OBJECT}, the {format_resource_name(request.resource)} request of "
                f"{request.value} is above the limit of {limit.value}{block}.",
                help="Lower the request or raise the limit.",
                related=(RelatedField(limit_ref, "limit set here"),),
            )


def build_declared_object(
    obj: KubeObject,
    workloads: Collection[Workload],
    errors: tuple[ScopeObjectError, ...],
    kind: WorkloadKind | None = None,
) -> DeclaredObject:
    """Collect the quantities of an object and of its workloads' pod templates."""
    is_guessed = kind is None and any(workload.unknown_pods for workload in workloads)
    blocks = find_resource_blocks(obj, kind) if kind or is_guessed else ()
    quantities = (
        *find_authored_quantities(obj, workloads),
        *find_block_quantities(obj.data, blocks),
    )
    sizes = tuple(find_jvm_sizes(obj, kind)) if kind else ()
    return DeclaredObject(
        obj, *_classify_quantities(quantities), errors, sizes, workloads=workloads, kind=kind
    )


def iter_unserved_objects(inventory: Inventory) -> Iterator[DeclaredObject]:
    """Yield the objects without pods whose kind or version the API server does not have.

    A file that nothing is known to apply may be a patch, or meant for another tool. It counts only
    if its kind would affect pods, or if it has requests or limits. The clusters validate their own
    scope objects.
    """
    for obj in inventory.non_workloads:
        if not has_unserved_type(obj) or is_scope_object(obj):
            continue
        # Without a cluster, Helm's `.Capabilities` claim all removed and recent versions too.
        if is_prerelease(obj) and obj.is_chart_output:
            continue
        intended = find_intended_type(ApiType(obj.api_version, obj.kind))
        is_context = intended is not None and intended.kind in CONTEXT_KINDS
        affects_pods = is_context or any(find_resource_blocks(obj, None))
        if _is_applied(obj, inventory) or (affects_pods and not obj.is_unused):
            yield _reject_type(obj, describe_unserved_type(obj))


def iter_too_new_objects(
    inventory: Inventory, router: ClusterRouter
) -> Iterator[tuple[DeclaredObject, str]]:
    """Yield (object, cluster name) for each type that is newer than a cluster's stated version."""
    for obj in inventory.non_workloads:
        added = find_first_version(obj)
        if added is None or not _is_applied(obj, inventory) or obj.is_chart_output:
            continue
        for name in sorted(router.find_names(obj.route)):
            spec = router.find_spec(name)
            if spec and spec.is_version_stated and KubernetesVersion.parse(spec.kubernetes) < added:
                message = f"{describe_unserved_type(obj)} before Kubernetes {added}"
                yield _reject_type(obj, message), name


def _reject_type(obj: KubeObject, message: str) -> DeclaredObject:
    error = ScopeObjectError(obj.kind, 0, AdmissionStage.DECODE, message, locate_unserved_type(obj))
    return DeclaredObject(obj, errors=(error,))


def _is_applied(obj: KubeObject, inventory: Inventory) -> bool:
    return obj.is_rendered or inventory.graph.is_deployed(obj.route)


def _build_declared_values(
    obj: KubeObject,
    quantities: Sequence[AuthoredQuantity],
    unknown_classes: tuple[PriorityClassReference, ...] = (),
) -> DeclaredObject:
    """Wrap the Helm values in `obj` and their quantities for per-object checks."""
    return DeclaredObject(
        obj, *_classify_quantities(quantities), is_values=True, unknown_classes=unknown_classes
    )


def _classify_quantities(
    quantities: Sequence[AuthoredQuantity],
) -> tuple[
    tuple[AuthoredQuantity, ...], tuple[AuthoredQuantity, ...], tuple[AuthoredQuantity, ...]
]:
    """Return the byte, CPU and invalid quantities."""
    return (
        tuple(quantity for quantity in quantities if quantity.is_bytes),
        tuple(quantity for quantity in quantities if quantity.is_cpu),
        tuple(filter(_is_invalid_quantity, quantities)),
    )


def _is_invalid_quantity(authored: AuthoredQuantity) -> bool:
    try:
        quantity_from_json(authored.value)
    except QuantityError:
        return next(find_placeholders(authored.value), None) is None
    return False


_MAX_VALUES_ENTRIES = 10_000
_NEVER_OPTIONS = (CPU, MEMORY, EPHEMERAL_STORAGE, "priorityClassName")
"""The keys under `requests` or `limits` whose value must be valid, whatever the chart is."""


def iter_declared_values(
    documents: Iterable[Document], specs: Iterable[ClusterSpec], clusters: Iterable[Cluster]
) -> Iterator[tuple[DeclaredObject, str]]:
    """Yield (values, cluster name) for the values of unavailable charts and skipped files.

    Only conventional keys are read: `requests`, `limits` and those ending in `priorityClassName`.
    The cluster name is empty if the configuration declares no clusters.
    """
    known = {cluster.name: cluster for cluster in clusters}
    declared = [spec for spec in specs if spec.declared and spec.name in known]
    for document in documents:
        obj = _build_values_object(document)
        quantities = tuple(islice(_find_quantities(document.data, ()), _MAX_VALUES_ENTRIES))
        for spec in declared:
            if known[spec.name].contains(document.source.route):
                unknown = tuple(_find_unknown_classes(document.data, known[spec.name]))
                yield _build_declared_values(obj, quantities, unknown), spec.name
        if not any(known[spec.name].contains(document.source.route) for spec in declared):
            yield _build_declared_values(obj, quantities), ""


def iter_declared_defaults(
    documents: Iterable[Document], rendered: Iterable[DeclaredObject]
) -> Iterator[DeclaredObject]:
    """Yield the defaults of local charts that set a request above its limit.

    A pair of amounts that a `rendered` object has is left out, because admission reports that pair.
    The remaining pairs are those of disabled components, and those that every release overrides.
    """
    reported: set[Hashable] = set()
    for declared in rendered:
        pairs = find_requests_above_limits((*declared.bytes, *declared.cores))
        reported.update(map(_identify_amounts, pairs))
    for document in documents:
        quantities = islice(_find_quantities(document.data, ()), _MAX_VALUES_ENTRIES)
        unused: list[AuthoredQuantity] = []
        for pair in find_requests_above_limits(quantities):
            if _identify_amounts(pair) not in reported:
                unused += pair
        if unused:
            obj = _build_values_object(document)
            yield DeclaredObject(obj, is_values=True, unused_defaults=tuple(unused))


def build_discarding_key_subject(key: DiscardingKey) -> DeclaredObject:
    """Wrap a key in the inputs of a target for per-object checks."""
    obj = _build_values_object(key.target.document)
    return DeclaredObject(obj, is_values=True, discarding_key=key)


def _identify_amounts(pair: tuple[AuthoredQuantity, AuthoredQuantity]) -> Hashable:
    request, limit = pair
    return request.resource, str(request.value), str(limit.value)


def _build_values_object(document: Document) -> KubeObject:
    """Wrap values in an object named after their owner: `HelmRelease flux-system/metrics`."""
    rendered = document.source.rendered
    owner = rendered.target if rendered else f"file {document.source.path}"
    kind, _, name = owner.partition(" ")
    namespace, _, name = name.rpartition("/")
    data = document.data if isinstance(document.data, dict) else {}
    object_id = ObjectId(document.source.id, document.number, ())
    return KubeObject(object_id, document, "", kind, namespace or None, name, data)


def _find_quantities(value: object, path: FieldPath) -> Iterator[AuthoredQuantity]:
    """Yield the requests and limits that are siblings, or under a key that ends in `resources`."""
    blocks = {name: as_mapping(get_field(value, name)) for name in RESOURCE_LISTS}
    is_resources = bool(path) and str(path[-1]).lower().endswith("resources")
    # Under another key, these words may as well be about rate limits.
    is_pair = all(CPU in block or MEMORY in block for block in blocks.values())
    if is_resources or is_pair:
        for name, block in blocks.items():
            for resource, amount in block.items():
                if _is_meant_as_quantity(str(resource), amount):
                    yield AuthoredQuantity((*path, name, resource), str(resource), amount)
    for key, child in iter_children(value):
        if isinstance(child, dict | list):
            yield from _find_quantities(child, (*path, key))


def _is_meant_as_quantity(key: str, value: object) -> bool:
    """Return False for what a chart may interpret itself, such as `enabled: true` or `cpu: ""`."""
    if isinstance(value, dict | list | bool) or value in (None, ""):
        return False
    return key in _NEVER_OPTIONS or "/" in key or is_numeric(value)


def _find_unknown_classes(value: object, cluster: Cluster) -> Iterator[PriorityClassReference]:
    if cluster.complete:
        yield from islice(
            walk_class_references(value, (), list_priority_class_names(cluster.cluster_scope)),
            _MAX_VALUES_ENTRIES,
        )


def walk_class_references(
    value: object, path: FieldPath, known: Collection[str]
) -> Iterator[PriorityClassReference]:
    """Yield the PriorityClass names that are not in `known`."""
    for key, child in iter_children(value):
        if isinstance(child, str) and str(key).lower().endswith("priorityclassname"):
            if child and child not in known and next(find_placeholders(child), None) is None:
                yield PriorityClassReference((*path, key), child, tuple(known))
        else:
            yield from walk_class_references(child, (*path, key), known)
