"""The volume claims and claim templates of the manifests, as the rules about their size read them.

They are checked apart from admission, so a pod with a rejected claim is still checked and counted.

    storage: 25GB       rejected: no quantity
    storage: 0          rejected: not above zero
    no storage          rejected, unless a patch or an operator leaves the size to something else
    storage: ${SIZE}    unknown
"""

from __future__ import annotations

import builtins
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.assembly.applied import is_applied, is_sample
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.inventory import Inventory
from qoslint.cluster.manifests.claim_templates import (
    CLAIM_SIZE,
    ClaimTemplate,
    list_claim_templates,
)
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.manifests.placeholders import find_placeholders
from qoslint.cluster.manifests.workloads import (
    EXPORTED,
    KUSTOMIZED,
    PARTIAL_APPLY,
    UNKNOWN_KIND,
    UNSERVED_TYPE,
    is_fragment,
)
from qoslint.core.fields import as_mapping, get_field
from qoslint.core.results.doubts import Doubt, DoubtKind, Doubts
from qoslint.core.results.findings import OBJECT, FieldRef
from qoslint.core.span import get_at_path
from qoslint.k8s.admission.limit_ranges import enforce_claim_limit_ranges
from qoslint.k8s.admission.volume_claims import CLAIM_KIND
from qoslint.k8s.api.quantity import Quantity, QuantityError, quantity_from_json
from qoslint.k8s.api.validation.volume_claims import STORAGE, is_valid_claim_size
from qoslint.source.syntax.templates import is_ytt_template

_NONZERO_NUMBER = re.compile(r"\s*[-+]?[0.]*[1-9]")
_BLANK = re.compile(r"([KMGTP]i?)?")
"""What a chart prints for an unset value, with or without a unit after it."""
_TOKEN = re.compile(r"[$<%@{#_(\[]|[A-Z]{4}|XX")
"""Found in markers such as `REPLACE_ME`, or `$SIZE` in a build that is piped to envsubst."""

_UNCERTAIN_TAGS = frozenset({EXPORTED, KUSTOMIZED, PARTIAL_APPLY, UNKNOWN_KIND})
"""The tags of a plain manifest that may not reach the API server as it is written."""

_FRAGMENT = Doubt(DoubtKind.FRAGMENT, "the manifest may not be applied as it is written", "")
_REPLACED_TOKEN = Doubt(DoubtKind.FRAGMENT, "a script may replace the size", "")
_MISSING_DEPENDENCY = Doubt(
    DoubtKind.FRAGMENT,
    "a dependency that is not downloaded may supply the size",
    "run `qoslint fetch`",
)
_BLANK_VALUE = Doubt(
    DoubtKind.UNSET_VALUE,
    "whoever installs the chart may set the size",
    "check the chart with its real values, using -f",
)
_COMPUTED_SIZE = Doubt(
    DoubtKind.PLACEHOLDER,
    "the chart may compute the size from a value that is not in Git",
    "check the chart with its real values, using -f",
    is_in_complaint=True,
)


class ViolatedBound(NamedTuple):
    """The `min` or `max` of a LimitRange that rejects a claim."""

    limit_range: KubeObject
    ref: FieldRef
    key: str
    """`min` or `max`."""
    amount: Quantity


@dataclass(frozen=True, eq=False)
class DeclaredClaim:
    """A PersistentVolumeClaim, or a workload's template for one, in one cluster."""

    object: KubeObject
    cluster: Cluster | None
    """None if the cluster has only objects that do not affect pods, and so no LimitRange."""
    is_fragment: bool
    """Whether the manifest may be a patch, or may be changed before it is applied."""
    requires_size: bool
    """Whether nothing else can supply a missing size."""
    template: ClaimTemplate | None = None
    evaluated: EvaluatedWorkload | None = None
    """The workload of `template`."""

    @property
    def size_ref(self) -> FieldRef:
        """The field that has the size, or should have it."""
        return self.template.size_ref if self.template else self.object.field_ref(CLAIM_SIZE)

    @property
    def description(self) -> str:
        """The words for it in a message."""
        return f"a volume claim of {OBJECT}" if self.template else OBJECT

    @property
    def written_size(self) -> builtins.object:
        """The size as it is written, or None."""
        return get_at_path(self._data, CLAIM_SIZE)

    @cached_property
    def size(self) -> Quantity | None:
        """The size, or None if it is missing, a placeholder or no quantity."""
        if self.written_size is not None:
            with suppress(QuantityError):
                return quantity_from_json(self.written_size)
        return None

    @property
    def has_invalid_quantity(self) -> bool:
        """Whether the size is written, but is neither a quantity nor a placeholder."""
        return self.size is None and self.written_size is not None and not self._has_placeholder

    @property
    def has_rejected_size(self) -> bool:
        """Whether the size is missing, zero or negative."""
        if self.written_size is None:
            return self.requires_size and not self._has_placeholder
        return self.size is not None and not is_valid_claim_size(self.size)

    @property
    def may_lack_value(self) -> bool:
        """Whether the size is what a chart prints for an unset value, such as `0Gi` or nothing."""
        return self.object.is_chart_output and not self._starts_with_amount

    @property
    def may_be_replaced_by_patch(self) -> bool:
        """Whether it is in the `volumeClaimTemplates` of a build, which Kustomize never merges."""
        is_built = self.object.is_rendered and not self.object.is_chart_output
        return is_built and "volumeClaimTemplates" in self.size_ref.path

    @property
    def doubts(self) -> Doubts:
        """Why the API server may get another size."""
        doubts = [_FRAGMENT] if self.is_fragment else []
        written, rendered = self.written_size, self.object.document.source.rendered
        if isinstance(written, str) and not self._starts_with_amount and _TOKEN.search(written):
            doubts.append(_REPLACED_TOKEN)
        if rendered is None:
            return tuple(doubts)
        has_placeholders = rendered.has_placeholder_values or bool(rendered.placeholder_keys)
        has_wrong_unit = self._starts_with_amount and self.size is None
        if has_placeholders and not has_wrong_unit:
            doubts.append(_COMPUTED_SIZE)
        if self.may_lack_value:
            doubts += (doubt._replace(is_in_complaint=True) for doubt in rendered.doubts)
            if rendered.is_partial:
                doubts.append(_MISSING_DEPENDENCY)
            if rendered.assumed_release and self._is_blank:
                doubts.append(_BLANK_VALUE)
        return tuple(doubts)

    def list_violated_bounds(self, cluster: Cluster | None) -> list[ViolatedBound]:
        """Return the bounds that reject the size in a cluster, which may be of another revision."""
        if cluster is None or self.size is None or self.has_rejected_size or self.is_fragment:
            return []
        scope, bounds = cluster.get_object_scope(self.object), []
        for cause, amount in enforce_claim_limit_ranges(self.size, scope.scope.limit_ranges):
            limit_range = scope.resolve_cause(cause)
            if not self._has_rival_beside(limit_range, cluster):
                ref = limit_range.field_ref(cause.path)
                bounds.append(ViolatedBound(limit_range, ref, str(cause.path[-2]), amount))
        return bounds

    def _has_rival_beside(self, limit_range: KubeObject, cluster: Cluster) -> bool:
        """Return whether a LimitRange comes with an alternative to this claim.

        `cluster.assembly.reach` applies the same rule to workloads.
        """
        obj = self.object
        if self.template or cluster.variant is None or limit_range.target == obj.target:
            return False
        beside = cluster.inventory.by_target.get((limit_range.target, limit_range.route), ())
        return any((other.kind, other.name) == (obj.kind, obj.name) for other in beside)

    @property
    def _data(self) -> builtins.object:
        return self.template.data if self.template else self.object.data

    @property
    def _starts_with_amount(self) -> bool:
        return _NONZERO_NUMBER.match(str(self.written_size)) is not None

    @property
    def _is_blank(self) -> bool:
        """Whether the key of the size is there, but no number."""
        size = as_mapping(get_at_path(self._data, CLAIM_SIZE[:-1])).get(STORAGE, 0)
        return size is None or _BLANK.fullmatch(str(size)) is not None

    @property
    def _has_placeholder(self) -> bool:
        """Whether a placeholder stands for the size, or for a key or a block above it."""
        value = self._data
        for key in CLAIM_SIZE:
            if key not in as_mapping(value):
                # Only the keys of a mapping matter: a placeholder for the class supplies no size.
                value = list(value) if isinstance(value, dict) else value
                break
            value = get_at_path(value, (key,))
        return next(find_placeholders(value), None) is not None


def read_written_claim(
    obj: KubeObject, cluster: Cluster | None, inventory: Inventory
) -> DeclaredClaim:
    """Wrap a PersistentVolumeClaim."""
    is_whole = bool(get_field(obj.data, "spec", "accessModes"))  # unlike a patch
    is_manifest = inventory.graph.is_deployed(obj.route) or (
        is_whole and not is_sample(obj) and not _is_sized_elsewhere(obj, inventory)
    )
    is_final = obj.is_rendered or (is_manifest and is_applied(obj, inventory))
    requires_size = is_whole and is_final and not _may_get_fields(obj)
    return DeclaredClaim(obj, cluster, is_fragment=not is_final, requires_size=requires_size)


def _is_sized_elsewhere(obj: KubeObject, inventory: Inventory) -> bool:
    """Return whether a claim without a size may be the patch for a claim that has one."""
    if get_at_path(obj.data, CLAIM_SIZE) is not None:
        return False
    for other in inventory.by_kind[CLAIM_KIND]:
        is_namesake = other.name == obj.name and obj.namespace in (None, other.namespace)
        if is_namesake and other.variant == obj.variant and get_at_path(other.data, CLAIM_SIZE):
            return True
    return False


def iter_template_claims(evaluated: EvaluatedWorkload, cluster: Cluster) -> Iterator[DeclaredClaim]:
    """Yield the claim templates of a workload."""
    workload, obj = evaluated.workload, evaluated.workload.object
    if UNSERVED_TYPE in workload.tags:
        return
    is_whole = not is_fragment(workload)
    if obj.is_rendered:
        is_final = UNKNOWN_KIND not in workload.tags
    else:
        is_final = is_whole and _UNCERTAIN_TAGS.isdisjoint(workload.tags)
    is_builtin = not workload.is_custom
    requires_size = is_builtin and is_whole and is_final and not _may_get_fields(obj)
    for template in list_claim_templates(workload):
        yield DeclaredClaim(obj, cluster, not is_final, requires_size, template, evaluated)


def _may_get_fields(obj: KubeObject) -> bool:
    """Return whether ytt completes a manifest. Other templates that parse only fill in values."""
    source = obj.document.source
    return source.is_template and is_ytt_template(source.text)


def iter_cluster_claims(
    workloads: Iterable[EvaluatedWorkload], cluster: Cluster
) -> Iterator[DeclaredClaim]:
    """Yield the written claims of a cluster, with those of its context, and the templates."""
    for obj in cluster.list_present(CLAIM_KIND):
        yield read_written_claim(obj, cluster, cluster.inventory)
    for evaluated in workloads:
        yield from iter_template_claims(evaluated, cluster)
