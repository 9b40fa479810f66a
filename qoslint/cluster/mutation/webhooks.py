"""Simulation of mutating webhooks: the injectors and policies that change a pod.

Each injector and policy yields a small plan, and the plans are merged. For a pod with the label
`sidecar.istio.io/inject=true`:

    `injectors: [istio]` is configured      applied: add istio-proxy
    it is not, but the label enables it     unknown: containers may be added, and the pipeline
                                            tries whether the default ones get the pod rejected
    a webhook of no known effect matches    assumed: it changes nothing

The size of an injected container starts with the profile's defaults. Objects in the repository,
or the values of the injector's release, override those. The pod's annotations override both.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from itertools import product
from types import MappingProxyType
from typing import NamedTuple

from qoslint.cluster.manifests.objects import RESOURCE_LISTS, KubeObject, iter_authored_containers
from qoslint.cluster.manifests.placeholders import find_placeholders, has_placeholder
from qoslint.cluster.manifests.selectors import LabelOperator, LabelRequirements, matches_labels
from qoslint.cluster.manifests.workloads import Workload
from qoslint.cluster.mutation.autopilot import build_autopilot_policy
from qoslint.cluster.mutation.injectors import (
    VALUES_KEY,
    InjectedContainer,
    InjectionCondition,
    Injector,
    ResourceField,
    SelectionRule,
    SizeSource,
    load_injectors,
)
from qoslint.cluster.mutation.matching import AdmissionRequest, Match, iter_requests
from qoslint.cluster.mutation.mutations import MutatingPolicy, MutationEffect, MutatorOverride
from qoslint.cluster.mutation.webhook_configurations import find_injector_name, list_injector_names
from qoslint.core.fields import Fields, as_mapping, as_str, get_field
from qoslint.core.results.findings import FieldRef
from qoslint.core.results.gaps import ADD_TO_CONTEXT
from qoslint.core.span import FieldPath, get_at_path
from qoslint.k8s.admission.assignments import ResourceAssignment, is_order_dependent
from qoslint.k8s.admission.injection import ContainerInjection, Injection
from qoslint.k8s.api.pod import Container, ContainerType, ResourceList, Resources
from qoslint.k8s.api.quantity import Quantity, QuantityError, parse_quantity, quantity_from_json
from qoslint.source.document import parse_if_text

MAX_SIZE_OBJECTS = 100
"""The limit on objects per size source, because each is examined for every pod."""

_CLASS_FIELDS = frozenset(product(RESOURCE_LISTS, ("cpu", "memory")))

_MAX_ASSIGNMENTS = 200
"""The limit on assignments to one pod, because they are compared pairwise."""

_UNKNOWN_CONTAINERS = "it has not been told which containers are added"


class UnknownSizeError(ValueError):
    """An injected container's size is unknown. The message is a clause with the reason."""


class SizingContext(NamedTuple):
    """The inputs, other than the profile, that determine an injected container's size."""

    annotations: Mapping[str, str]
    namespace: str
    objects: Mapping[SizeSource, tuple[KubeObject, ...]]
    """The objects that match each size source."""


def _compute_injected_resources(
    container: InjectedContainer, injector: Injector, sizing: SizingContext
) -> Resources:
    """Return the profile's defaults, overridden by size sources and then annotations.

    Raises:
        UnknownSizeError: A size is missing, ambiguous or not a quantity.
    """
    sizes: dict[ResourceField, Quantity] = {}
    for name, quantity in container.resources.requests.items():
        sizes["requests", name] = quantity
    for name, quantity in container.resources.limits.items():
        sizes["limits", name] = quantity
    annotated = {key: field for key, field in container.annotations if key in sizing.annotations}
    if annotated and container.drops_defaults:
        sizes = {}
    else:
        for source in container.size_sources:
            sizes = _apply_size_source(sizes, source, sizing, annotated.values())
    for key, field in annotated.items():
        _apply_size_annotation(sizes, key, field, injector, sizing.annotations[key])
    if container.paired:
        sizes = _pair_sizes(sizes, annotated.values())
    return Resources(_build_resource_list(sizes, "requests"), _build_resource_list(sizes, "limits"))


def _pair_sizes(
    sizes: Mapping[ResourceField, Quantity], annotated: Collection[ResourceField]
) -> dict[ResourceField, Quantity]:
    """Copy a request that is annotated alone to the limit, and the reverse. Zero means unset."""
    paired = dict(sizes)
    for list_name, resource in annotated:
        other = ("limits" if list_name == "requests" else "requests", resource)
        size = sizes.get((list_name, resource))
        if size is not None and size.nanos and other not in annotated:
            paired[other] = size
    return {field: size for field, size in paired.items() if size.nanos}


def _build_resource_list(sizes: Mapping[ResourceField, Quantity], list_name: str) -> ResourceList:
    return ResourceList(
        (name, quantity) for (key, name), quantity in sizes.items() if key == list_name
    )


def _apply_size_annotation(
    sizes: dict[ResourceField, Quantity],
    key: str,
    field: ResourceField,
    injector: Injector,
    value: str,
) -> None:
    if value == "" and injector.empty_unsets:
        sizes.pop(field, None)
        return
    try:
        sizes[field] = parse_quantity(value)
    except QuantityError as error:
        if next(find_placeholders(value), None) is not None or not injector.ignores_invalid:
            raise UnknownSizeError(f"annotation {key} is not a valid quantity") from error


def _apply_size_source(
    sizes: dict[ResourceField, Quantity],
    source: SizeSource,
    sizing: SizingContext,
    annotated: Collection[ResourceField],
) -> dict[ResourceField, Quantity]:
    objects = list(_find_size_objects(source, sizing))
    # The defaults of a chart are shared with its environments, which have their own releases.
    with_variant = {obj.file for obj in objects if source.chart and obj.variant}
    objects = [obj for obj in objects if obj.variant or obj.file not in with_variant]
    if not objects and source.required:
        raise UnknownSizeError(
            f"its resources come from {_add_article(source.kind)} that is not in the repository"
        )
    results = [_override_sizes(sizes, source, obj, annotated) for obj in objects]
    if any(result != results[0] for result in results):
        other = next(obj for obj, item in zip(objects, results, strict=True) if item != results[0])
        names = f"{_name_size_object(objects[0])} and {other.name or _name_size_object(other)}"
        raise UnknownSizeError(f"{names} specify different resources")
    return results[0] if results else sizes


def _add_article(kind: str) -> str:
    return f"an {kind}" if kind[:1] in "AEIOU" else f"a {kind}"


def _find_size_objects(source: SizeSource, sizing: SizingContext) -> Iterator[KubeObject]:
    reference = sizing.annotations.get(source.name_annotation, "true")
    by_name = reference.lower() != "true"
    namespace, _, name = reference.rpartition("/")
    candidates = sizing.objects.get(source, ())
    if len(candidates) > MAX_SIZE_OBJECTS:
        raise UnknownSizeError(
            f"more than {MAX_SIZE_OBJECTS} {source.chart or source.kind}s may specify its resources"
        )
    for obj in candidates:
        target_namespace = (namespace or sizing.namespace) if by_name else sizing.namespace
        if source.same_namespace and obj.namespace not in (None, target_namespace):
            continue
        if not by_name or obj.name == name:
            yield obj


def _name_size_object(obj: KubeObject) -> str:
    return f"{obj.kind} {obj.name}" if obj.name else obj.target.name


def _override_sizes(
    sizes: dict[ResourceField, Quantity],
    source: SizeSource,
    obj: KubeObject,
    annotated: Collection[ResourceField],
) -> dict[ResourceField, Quantity]:
    """Merge the object's sizes into a copy of `sizes`. A null removes a value."""
    data = obj.data
    if source.config_map:  # It has the final values, which include the defaults.
        data = as_mapping(parse_if_text(get_field(data, "data", VALUES_KEY)))
        sizes = {} if data else sizes
    *parent, key = source.resources
    block = as_mapping(get_at_path(data, tuple(parent))).get(key, {})
    written = dict(_iter_written_sizes(block, source, sizes))
    if obj.data.get("isComplete") is False and _CLASS_FIELDS - {*written, *annotated}:
        raise UnknownSizeError(f"some values of {_name_size_object(obj)} are not in the repository")

    replaced = {name for name, _ in written} if source.replaces_list else ()
    merged = {field: size for field, size in sizes.items() if field[0] not in replaced}
    for field, value in written.items():
        merged.pop(field, None)
        if value is not None and field not in annotated:
            merged[field] = _parse_size(value, obj)
    return merged


def _iter_written_sizes(
    block: object, source: SizeSource, defaults: Collection[ResourceField]
) -> Iterator[tuple[ResourceField, object]]:
    """Yield each amount in a block, with None for one that is removed."""
    if has_placeholder(as_str(block)):
        yield from ((field, block) for field in _CLASS_FIELDS)
    for path, field in source.fields:
        if (value := get_field(block, *path.split("."))) not in (None, ""):
            yield field, value
    if source.fields:
        return
    for name in RESOURCE_LISTS:
        entries = None if block is None else as_mapping(block).get(name, {})
        if entries is None and not source.replaces_list:
            yield from ((field, None) for field in defaults if field[0] == name)
        elif has_placeholder(as_str(entries)):
            yield (name, "memory"), entries
        yield from (((name, resource), value) for resource, value in as_mapping(entries).items())


def _parse_size(value: object, obj: KubeObject) -> Quantity:
    try:
        return quantity_from_json(value)
    except QuantityError as error:
        problem = "an invalid quantity"
        if has_placeholder(as_str(value)):
            problem = "an amount that is not in the repository"
        raise UnknownSizeError(f"{_name_size_object(obj)} specifies {problem}") from error


INJECTION_HINTS = ("inject", "dapr.io/enabled", "istio.io/rev", "datadoghq.com/", "gke-gcsfuse/")
"""Substrings of the label and annotation keys that enable a built-in injector.

They avoid loading the profiles, which is slow, for repositories that use no injector.
"""


class InjectionTrigger(NamedTuple):
    """The trigger of an injection: a pod metadata `field`, or a `cause` in another object."""

    field: FieldPath = ()
    cause: FieldRef | None = None


class UnknownMutation(NamedTuple):
    """A mutation whose effect is unknown. `reason` is a clause for messages."""

    mutator: str
    reason: str
    trigger: InjectionTrigger
    unrestricted: bool = False
    """Whether it may change any field, rather than only add containers."""
    on_template: bool = False
    """Whether it may change the controller's pod template."""
    remedy: str = ""
    """A sentence on how to get a known result."""
    profile: Injector | None = None
    """For an injector that is not declared, the built-in profile that may describe it."""
    is_proxy: bool = False
    """Whether the pod asks for a proxy whose built-in profile has no containers, as for Consul."""


class AppliedInjector(NamedTuple):
    """An injector or policy rule that applies to a pod, with its effect and trigger.

    `size_annotations` are the keys of the size annotations that the pod sets or inherits.
    """

    injector: Injector | None
    """None for a policy."""
    injection: Injection
    trigger: InjectionTrigger
    size_annotations: frozenset[str] = frozenset()

    @property
    def name(self) -> str:
        """The name of the injector or policy."""
        return self.injection.injector

    def find_annotation(self, container: str, field: ResourceField) -> str | None:
        """Return the key of the annotation that sets an injected container's field, or None."""
        if not self.injector:
            return None
        for profile in self.injector.containers:
            if profile.name == container and (key := profile.find_annotation(field)):
                return key
        return None


class InjectionPlan(NamedTuple):
    """The known injections and unknown mutations for the pods of a workload."""

    applied: tuple[AppliedInjector, ...] = ()
    unknown: tuple[UnknownMutation, ...] = ()
    assumed: tuple[MutatingPolicy, ...] = ()
    """The webhooks and policies that match, but are assumed to have no effect."""

    @property
    def injections(self) -> tuple[Injection, ...]:
        """The injections to pass to admission."""
        return tuple(applied.injection for applied in self.applied)

    @property
    def undeclared(self) -> tuple[Injector, ...]:
        """The built-in profiles of the injectors that the pod asks for, but the config omits."""
        return tuple(mutation.profile for mutation in self.unknown if mutation.profile)

    @property
    def changes_template(self) -> bool:
        """Whether a policy may change the pod template before the controller is validated."""
        return any(mutation.on_template for mutation in self.unknown) or any(
            injection.template_assignments for injection in self.injections
        )


NO_INJECTION = InjectionPlan()

_NO_ANNOTATIONS: Mapping[str, str] = MappingProxyType({})


@dataclass(frozen=True, slots=True, eq=False)
class Webhooks:
    """The injectors and mutating policies of a cluster."""

    injectors: tuple[Injector, ...]
    namespaces: Mapping[str, KubeObject]
    size_objects: Mapping[SizeSource, tuple[KubeObject, ...]]
    """The objects that match each size source."""
    policies: tuple[MutatingPolicy, ...]
    autopilot: bool
    overrides: Mapping[str, MutatorOverride]
    configurations: tuple[KubeObject, ...]
    """The MutatingWebhookConfigurations, including those that `overrides` ignores."""

    def declare(self, injectors: Iterable[Injector]) -> Webhooks:
        """Return the mutators with further injectors, whose size sources have not been read."""
        return replace(self, injectors=(*self.injectors, *injectors))

    def plan_injection(self, workload: Workload, namespace: str) -> InjectionPlan:
        """Return the mutations that apply to the workload's pods in `namespace`."""
        labels, annotations = workload.pod_labels, workload.pod_annotations
        namespace_object = self.namespaces.get(namespace)
        may_mutate = (
            self.injectors
            or self.policies
            or self.autopilot
            or _has_injection_hint(labels, annotations, namespace_object)
        )
        if not may_mutate or "static" in workload.tags:
            return NO_INJECTION
        pod = _TargetPod(workload.pod_spec, labels, annotations, namespace, namespace_object)
        plans = [self._plan_injector(injector, pod) for injector in self.injectors]
        plans.append(InjectionPlan(unknown=tuple(_find_undeclared_injectors(pod, self))))
        requests = tuple(iter_requests(workload, namespace, namespace_object))
        plans += [_plan_policy(policy, requests) for policy in self.policies]
        if self.autopilot:
            policy = build_autopilot_policy(workload)
            if any(plan.applied for plan in plans):
                # Its values were computed for the pod as written, so they no longer hold.
                policy = policy._replace(assignments=())
            plans.append(_plan_policy(policy, requests))
        return _merge_plans(plans)

    @property
    def namespace_dependent_mutators(self) -> tuple[str, ...]:
        """The names of the mutators for which a missing Namespace is assumed unlabeled."""
        names = [item.product for item in self.injectors if _depends_on_namespace(item)]
        for policy in self.policies:
            if policy.uses_namespace_labels and not policy.effect.is_assumed:
                names.append(policy.name)
        return tuple(dict.fromkeys(names))

    def _plan_injector(self, injector: Injector, pod: _TargetPod) -> InjectionPlan:
        pod = pod.inherit_annotations(injector.inherited_annotations)
        rule = pod.find_rule(injector)
        if rule is None or not rule.inject or _is_ignored(injector, self.overrides):
            return NO_INJECTION
        trigger = pod.find_trigger(rule.condition)
        if not injector.containers and load_injectors().get(injector.name) is injector:
            return InjectionPlan(unknown=(_report_unknown_containers(injector, trigger),))
        reasons = (entry.reason for entry in injector.unsupported if pod.matches(entry.condition))
        reason = next(reasons, "")
        added: tuple[ContainerInjection, ...] = ()
        if not reason:
            sizing = SizingContext(pod.annotations, pod.namespace, self.size_objects)
            try:
                added = tuple(_build_containers(injector, pod, sizing))
            except UnknownSizeError as error:
                reason = str(error)
        if reason:
            remedy = (
                f"Add what is missing to {ADD_TO_CONTEXT}, or write your own {injector.name} "
                "profile."
            )
            mutation = UnknownMutation(injector.product, reason, trigger, remedy=remedy)
            return InjectionPlan(unknown=(mutation,))
        injection = Injection(injector.name, added, injector.priority_class_name)
        size_keys = (key for entry in injector.containers for key, _ in entry.annotations)
        size_annotations = frozenset(key for key in size_keys if key in pod.annotations)
        return InjectionPlan((AppliedInjector(injector, injection, trigger, size_annotations),))


def _merge_plans(plans: Iterable[InjectionPlan]) -> InjectionPlan:
    applied: list[AppliedInjector] = []
    unknown: list[UnknownMutation] = []
    assumed: list[MutatingPolicy] = []
    for plan in plans:
        applied += plan.applied
        unknown += plan.unknown
        assumed += plan.assumed

    injections = (entry.injection for entry in applied)
    assignments = sum(len(item.assignments or item.template_assignments) for item in injections)
    if assignments > _MAX_ASSIGNMENTS:
        last, reason = applied[-1], f"policies assign more than {_MAX_ASSIGNMENTS} values"
        mutation = UnknownMutation(
            last.name, reason, last.trigger, unrestricted=True, on_template=True
        )
        return InjectionPlan(unknown=(mutation,))
    conflict = _find_conflict(tuple(applied))
    return InjectionPlan(tuple(applied), (*dict.fromkeys(unknown), *conflict), tuple(assumed))


def _match_policy(
    policy: MutatingPolicy, requests: Sequence[AdmissionRequest]
) -> tuple[Match, Match]:
    """Return whether the policy matches the pod, and whether it matches any of its controllers."""

    def match(request: AdmissionRequest) -> Match:
        if policy.assignments and request.spec_path not in ((), policy.spec_path):
            return Match.NO  # the API server drops unknown fields
        return min(policy.match(request), Match.unsure_if(request.is_custom))

    *controllers, pod = requests
    on_pod, on_template = match(pod), Match.NO
    for controller in controllers:
        on_template = max(on_template, match(controller))
        if controller.kind in policy.autogen_kinds:
            # Kyverno generates a rule for the controller from the rule for its pods.
            on_template = max(on_template, min(on_pod, Match.unsure_if(controller.is_custom)))
    return on_pod, on_template


def _plan_policy(policy: MutatingPolicy, requests: Sequence[AdmissionRequest]) -> InjectionPlan:
    """Match a policy against the requests for a pod's controllers and, last, the pod."""
    on_pod, on_template = _match_policy(policy, requests)
    if not (on_pod or on_template):
        return NO_INJECTION
    if policy.effect.is_assumed:
        return InjectionPlan(assumed=(policy,))
    trigger = InjectionTrigger(cause=policy.ref)
    is_assumed = policy.uses_namespace_labels and requests[-1].namespace_object is None
    if not policy.assignments or is_assumed or Match.MAYBE in (on_pod, on_template):
        setting = MutatorOverride.IGNORE.format_setting(policy.config_key)
        remedy = (
            f"{policy.name} may change the pods. "
            f"To check them as if it did not, add {setting} to .qoslint.yaml."
        )
        mutation = UnknownMutation(
            policy.name,
            policy.description,
            trigger,
            unrestricted=policy.effect is MutationEffect.RESOURCES,
            on_template=bool(on_template),
            remedy=remedy if policy.config_key else "",
        )
        return InjectionPlan(unknown=(mutation,))
    injection = Injection(
        policy.name,
        assignments=policy.assignments if on_pod else (),
        template_assignments=policy.assignments if on_template else (),
    )
    return InjectionPlan((AppliedInjector(None, injection, trigger),))


@lru_cache(maxsize=64)  # most pods of a cluster match the same policies
def _find_conflict(applied: tuple[AppliedInjector, ...]) -> tuple[UnknownMutation, ...]:
    """Return an unknown mutation if the result depends on the order of policies and webhooks."""
    for first, second in product(applied, repeat=2):
        if _is_same_policy(first, second):
            continue  # the rules of one policy run in order
        if _depends_on_order(first.injection, second.injection):
            mutation = UnknownMutation(
                first.name,
                f"the result depends on whether it runs before or after {second.name}",
                first.trigger,
                unrestricted=True,
                on_template=bool(first.injection.template_assignments),
            )
            return (mutation,)
    return ()


def _is_same_policy(first: AppliedInjector, second: AppliedInjector) -> bool:
    ours, theirs = first.trigger.cause, second.trigger.cause
    return ours is not None and theirs is not None and ours.object == theirs.object


def _depends_on_order(ours: Injection, theirs: Injection) -> bool:
    pairs = (
        *product(ours.assignments, theirs.assignments),
        *product(ours.template_assignments, theirs.template_assignments),
    )
    if any(is_order_dependent(*pair) for pair in pairs):
        return True
    # An assignment reaches an injected container only if it runs after the injector.
    for item, added in product(ours.assignments, theirs.containers):
        if isinstance(item, ResourceAssignment) and item.apply(added.container) != added.container:
            return True
    return False


def _has_injection_hint(
    labels: Fields, annotations: Fields, namespace_object: KubeObject | None
) -> bool:
    keys = [*labels, *annotations]
    if namespace_object is not None:
        keys += (*namespace_object.labels, *namespace_object.annotations)
    return any(hint in key for key in keys for hint in INJECTION_HINTS)


def _is_ignored(injector: Injector, overrides: Mapping[str, MutatorOverride]) -> bool:
    """Return whether `mutators` ignores the injector, by its name or that of its webhook."""
    builtin = load_injectors().get(injector.name)
    # Whoever describes a proxy ignores its webhook, so that only their own profile counts.
    describes_proxy = bool(injector.containers and builtin and not builtin.containers)
    for name, override in overrides.items():
        names = (name,) if describes_proxy else (name, find_injector_name(name))
        if override is MutatorOverride.IGNORE and injector.name in names:
            return True
    return False


def _find_undeclared_injectors(pod: _TargetPod, webhooks: Webhooks) -> Iterator[UnknownMutation]:
    """Yield built-in injectors that the pod or namespace enables but the config omits."""
    if not _has_injection_hint(pod.labels, pod.annotations, pod.namespace_object):
        return
    # By name, so that a product's usual profile comes before variants such as istio-native.
    injectors = sorted(load_injectors().values(), key=lambda item: item.name)
    names = {item.name for item in webhooks.injectors}
    products = {item.product for item in webhooks.injectors}
    for injector in injectors:
        if injector.name in names or _is_ignored(injector, webhooks.overrides):
            products.add(injector.product)
    for injector in injectors:
        if injector.product in products:
            continue
        target = pod.inherit_annotations(injector.inherited_annotations)
        rule = target.find_rule(injector)
        if rule is None or not rule.inject:
            continue
        products.add(injector.product)
        trigger = target.find_trigger(rule.condition)
        # The user's own profile for this injector can have any name.
        has_own_profile = any(_selects_by_same_key(item, rule) for item in webhooks.injectors)
        if injector.containers:
            remedy = f"Add `injectors: [{injector.name}]` to .qoslint.yaml."
            profile = None if has_own_profile else injector
            yield UnknownMutation(
                injector.product, _UNKNOWN_CONTAINERS, trigger, remedy=remedy, profile=profile
            )
        elif not has_own_profile:
            # A webhook that is in the repository says more exactly which pods it changes.
            has_webhook = injector.name in list_injector_names(webhooks.configurations)
            if not has_webhook:
                yield _report_unknown_containers(injector, trigger)


def _selects_by_same_key(injector: Injector, rule: SelectionRule) -> bool:
    """Return whether a label or annotation of `rule` enables the injector too."""
    keys = rule.condition.keys
    return any(own.inject and keys & own.condition.keys for own in injector.selection)


def _report_unknown_containers(injector: Injector, trigger: InjectionTrigger) -> UnknownMutation:
    """Describe an injector whose built-in profile says only which pods it selects."""
    setting = MutatorOverride.IGNORE.format_setting(injector.name)
    remedy = (
        f"Write your own {injector.name} profile under `injectors` in .qoslint.yaml. "
        f"If another profile describes it, or the cluster does not run it, add {setting} instead."
    )
    return UnknownMutation(
        injector.product, _UNKNOWN_CONTAINERS, trigger, remedy=remedy, is_proxy=True
    )


def _build_containers(
    injector: Injector, pod: _TargetPod, sizing: SizingContext
) -> Iterator[ContainerInjection]:
    for template in injector.containers:
        if template.when and not any(map(pod.matches, template.when)):
            continue
        container = Container(
            name=template.name,
            type=template.type,
            resources=_compute_injected_resources(template, injector, sizing),
            image=injector.name,
            restart_policy="Always" if template.type is ContainerType.SIDECAR else None,
        )
        yield ContainerInjection(container, template.first, template.merges)


class _TargetPod(NamedTuple):
    """The pod attributes that injectors select on. `namespace_object` is None if unknown."""

    spec: Fields
    labels: Mapping[str, str]
    annotations: Mapping[str, str]
    namespace: str
    namespace_object: KubeObject | None
    inherited: Mapping[str, str] = _NO_ANNOTATIONS

    @property
    def namespace_labels(self) -> Mapping[str, str]:
        """The labels of the Namespace; none if it is unknown."""
        return self.namespace_object.labels if self.namespace_object else {}

    @property
    def namespace_annotations(self) -> Mapping[str, str]:
        """The annotations of the Namespace; none if it is unknown."""
        return self.namespace_object.annotations if self.namespace_object else {}

    def inherit_annotations(self, keys: Iterable[str]) -> _TargetPod:
        """Return a copy with the annotations `keys` defaulted from the namespace."""
        available = self.namespace_annotations
        inherited = {}
        for key in keys:
            if key in available and key not in self.annotations:
                inherited[key] = available[key]
        if not inherited:
            return self
        return self._replace(annotations={**self.annotations, **inherited}, inherited=inherited)

    def find_rule(self, injector: Injector) -> SelectionRule | None:
        """Return the injector's first matching selection rule, or None."""
        return next((rule for rule in injector.selection if self.matches(rule.condition)), None)

    def matches(self, condition: InjectionCondition) -> bool:
        """Return whether the pod and its namespace match the condition."""
        return (
            self.matches_pod_fields(condition)
            and matches_labels(condition.namespace_labels, self.namespace_labels)
            and matches_labels(condition.namespace_annotations, self.namespace_annotations)
        )

    def matches_pod_fields(self, condition: InjectionCondition) -> bool:
        """Return whether the condition matches, ignoring namespace metadata."""
        return (
            matches_labels(condition.labels, self.labels)
            and matches_labels(condition.annotations, self.annotations)
            and (not condition.namespaces or self.namespace in condition.namespaces)
            and (
                not condition.containers
                or not self.container_names.isdisjoint(condition.containers)
            )
            and condition.host_network in (None, self.spec.get("hostNetwork") is True)
        )

    @property
    def container_names(self) -> frozenset[object]:
        """The names of the authored containers."""
        names = (container.get("name") for _, container in iter_authored_containers(self.spec))
        return frozenset(name for name in names if isinstance(name, str))

    def find_trigger(self, condition: InjectionCondition) -> InjectionTrigger:
        """Return the pod or namespace metadata field that satisfies the condition."""
        for key in _iter_present_keys(condition.labels, self.labels):
            return InjectionTrigger(("labels", key))
        for key in _iter_present_keys(condition.annotations, self.annotations):
            if key in self.inherited:
                return self._build_namespace_trigger("annotations", key)
            return InjectionTrigger(("annotations", key))
        for key in _iter_present_keys(condition.namespace_labels, self.namespace_labels):
            return self._build_namespace_trigger("labels", key)
        for key in _iter_present_keys(condition.namespace_annotations, self.namespace_annotations):
            return self._build_namespace_trigger("annotations", key)
        return InjectionTrigger()

    def _build_namespace_trigger(self, section: str, key: str) -> InjectionTrigger:
        assert self.namespace_object is not None, "an unknown Namespace has no keys"
        return InjectionTrigger(cause=self.namespace_object.field_ref(("metadata", section, key)))


def _iter_present_keys(selector: LabelRequirements, labels: Mapping[str, str]) -> Iterator[str]:
    for requirement in selector:
        if requirement.operator != LabelOperator.DOES_NOT_EXIST and requirement.key in labels:
            yield requirement.key


def _depends_on_namespace(injector: Injector) -> bool:
    return bool(injector.inherited_annotations) or any(
        map(_has_namespace_selector, injector.selection)
    )


def _has_namespace_selector(rule: SelectionRule) -> bool:
    return bool(rule.condition.namespace_labels or rule.condition.namespace_annotations)
