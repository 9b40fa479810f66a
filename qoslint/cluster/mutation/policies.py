"""Readers for the mutating webhooks and policies in a repository, one per kind.

Each reader turns an object into a `MutatingPolicy`: a function that matches requests, and an
effect. The effect is exact only if the object sets literal values. For Gatekeeper's Assign:

    assign: {value: 1Gi} at ...resources.limits.memory    an assignment, which admission applies
    assign: {fromMetadata: ...} at the same field         the matched pods become unknown
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from functools import partial

from qoslint.cluster.manifests.autoscalers import VPA_GROUP, VPA_KIND
from qoslint.cluster.manifests.objects import CONTAINER_LISTS, KubeObject
from qoslint.cluster.mutation.cel_mutations import detect_cel_effect
from qoslint.cluster.mutation.conditions import match_conditions
from qoslint.cluster.mutation.generation import GENERATING_POLICY_KIND, PROFILE_KIND
from qoslint.cluster.mutation.kyverno import (
    AUTOGEN_KINDS,
    EXCEPTION_KIND,
    KYVERNO_KINDS,
    read_kyverno_policy,
)
from qoslint.cluster.mutation.matching import (
    AdmissionRequest,
    Match,
    enumerate_mappings,
    get_strings,
    match_names,
    match_operations,
    match_resources,
    match_selector,
    uses_namespace_labels,
)
from qoslint.cluster.mutation.mutations import (
    UNKNOWN_CONTAINER,
    FieldWrite,
    MutatingPolicy,
    MutationEffect,
    MutatorOverride,
    PolicyContext,
    compile_writes,
    describe_validation,
    reads_pod_settings,
)
from qoslint.cluster.mutation.webhook_configurations import read_webhooks
from qoslint.core.fields import Fields, as_list, as_mapping, as_str, get_field
from qoslint.core.span import get_at_path
from qoslint.k8s.admission.assignments import PercentOfLimit, ResourceAssignment
from qoslint.k8s.api.pod import CPU, MEMORY

MAX_POLICIES = 100
"""The limit on separate policies, because each is matched against every pod."""

_ADMISSION_GROUP = "admissionregistration.k8s.io"
_BINDING_KINDS = {
    "MutatingAdmissionPolicy": (_ADMISSION_GROUP, "MutatingAdmissionPolicyBinding"),
    "ValidatingAdmissionPolicy": (_ADMISSION_GROUP, "ValidatingAdmissionPolicyBinding"),
}
_ASSIGN_KIND = ("mutations.gatekeeper.sh", "Assign")
_GATEKEEPER_CONFIG_KIND = ("config.gatekeeper.sh", "Config")
_OVERRIDE_KIND = ("operator.autoscaling.openshift.io", "ClusterResourceOverride")
_OVERRIDE_WEBHOOK = "clusterresourceoverrides.admission.autoscaling.openshift.io"

_OVERRIDES = {
    "memoryRequestToLimitPercent": ("requests", MEMORY, MEMORY),
    "limitCPUToMemoryPercent": ("limits", CPU, MEMORY),
    "cpuRequestToLimitPercent": ("requests", CPU, CPU),
}
"""The field and resource that each option sets, and the limit that it scales, in order."""


def find_mutating_policies(context: PolicyContext) -> list[MutatingPolicy]:
    """Return the policies and webhooks that may change pods, after the `mutators` setting."""
    policies: list[MutatingPolicy] = []
    for kind, read in _READERS.items():
        for obj in context.by_kind[kind]:
            policies += (_apply_override(policy, obj, context) for policy in read(obj, context))
    return [policy for policy in policies if policy.effect is not MutationEffect.NONE]


def may_change_admission(obj: KubeObject, overrides: Mapping[str, MutatorOverride]) -> bool:
    """Return whether an object of `POLICY_KINDS` may change pods, or generate what limits them."""
    kind, text = (obj.group, obj.kind), obj.document.text
    if kind not in _READERS or "LimitRange" in text or "ResourceQuota" in text:
        return True
    by_kind = {**dict.fromkeys(POLICY_KINDS, ()), kind: (obj,)}
    context = PolicyContext(
        by_kind, complete=False, default_namespace="default", overrides=overrides
    )
    return not all(policy.effect.is_assumed for policy in find_mutating_policies(context))


def _apply_override(
    policy: MutatingPolicy, obj: KubeObject, context: PolicyContext
) -> MutatingPolicy:
    policy = policy._replace(config_key=policy.config_key or obj.name)
    match context.overrides.get(policy.config_key) or context.overrides.get(obj.name):
        case MutatorOverride.IGNORE:
            return policy._replace(effect=MutationEffect.NONE)
        case MutatorOverride.UNKNOWN:
            return policy._replace(
                description="the configuration declares its effect unknown",
                effect=MutationEffect.RESOURCES,
                assignments=(),
            )
    return policy


def limit_policies(policies: list[MutatingPolicy]) -> tuple[MutatingPolicy, ...]:
    """Merge the policies beyond `MAX_POLICIES` into one that may change every pod.

    Those without evidence of an effect do not count, so no number of them makes a pod unknown.
    """
    assumed = [item for item in policies if item.effect.is_assumed]
    effective = [item for item in policies if not item.effect.is_assumed]
    overflow = effective[MAX_POLICIES:]
    if len(overflow) > 2:
        first = overflow[0]
        name = f"{first.name} and {len(overflow) - 1} more policies"
        merged = MutatingPolicy(name, first.description, first.ref, lambda _: Match.MAYBE)
        effective = [*effective[:MAX_POLICIES], merged]
    return (*effective, *assumed[:MAX_POLICIES])


def _read_admission_policy(obj: KubeObject, context: PolicyContext) -> Iterator[MutatingPolicy]:
    """Read a CEL policy. Kubernetes' kinds need a binding; Kyverno's kinds have none."""
    spec = as_mapping(obj.data.get("spec"))
    constraints = as_mapping(spec.get("matchConstraints"))
    is_kyverno = obj.group != _ADMISSION_GROUP
    candidates = () if is_kyverno else context.by_kind[_BINDING_KINDS[obj.kind]]
    bindings = [
        as_mapping(get_at_path(binding.data, ("spec", "matchResources")))
        for binding in candidates
        if get_at_path(binding.data, ("spec", "policyName")) == obj.name
    ]
    if is_kyverno or not (bindings or context.complete):
        bindings = [{}]  # The binding may be outside the repository, so assume that all match.

    def match(request: AdmissionRequest) -> Match:
        if obj.kind.startswith("Namespaced") and obj.namespace not in (None, request.namespace):
            return Match.NO
        own = match_resources(constraints, constraints.get("resourceRules"), request)
        bound = [match_resources(item, item.get("resourceRules"), request) for item in bindings]
        # Kyverno rewrites the conditions for controllers.
        return min(own, max(bound), match_conditions({} if is_kyverno else spec, request))

    if not (bindings and constraints.get("resourceRules")):
        return
    ref = obj.field_ref(("spec",))
    if "Mutating" in obj.kind:
        yield MutatingPolicy(
            f"{obj.kind} {obj.name}",
            "its CEL expressions may set containers, resources or priority",
            ref,
            match,
            uses_namespace_labels(constraints, *bindings),
            detect_cel_effect(spec),
            autogen_kinds=AUTOGEN_KINDS if is_kyverno else frozenset(),
        )
        return
    entries = (*as_list(spec.get("variables")), *as_list(spec.get("validations")))
    if reads_pod_settings([get_field(entry, "expression") for entry in entries]):
        yield describe_validation(obj, ref, match)


def _read_constraint_template(obj: KubeObject, _: PolicyContext) -> Iterator[MutatingPolicy]:
    """Read Gatekeeper's validation code. Its constraints have their own kinds, and are not read."""
    code = get_at_path(obj.data, ("spec", "targets"))
    if reads_pod_settings(code) and "containers" in str(code):
        yield describe_validation(obj, obj.field_ref(("spec",)), lambda _: Match.MAYBE)


def _read_assign(obj: KubeObject, context: PolicyContext) -> Iterator[MutatingPolicy]:
    spec = as_mapping(obj.data.get("spec"))
    path = _parse_location(spec.get("location"))
    assign = as_mapping(get_at_path(spec, ("parameters", "assign")))
    tests = {
        (_parse_location(test.get("subPath")), as_str(test.get("condition")))
        for _, test in enumerate_mappings(get_at_path(spec, ("parameters", "pathTests")))
    }
    if_absent = (path, "MustNotExist")
    # Assignments never create a container, and every container has a `resources` field.
    depth = path.index("resources") + 1 if "resources" in path else 0
    is_literal = "value" in assign and all(
        condition == "MustExist" and len(subpath) <= depth
        for subpath, condition in tests - {if_absent}
    )
    policy = MutatingPolicy(
        f"Assign {obj.name}",
        "it mutates pod resources, containers or priority",
        obj.field_ref(("spec", "location")),
        partial(_match_assign, spec, _list_exempt_namespaces(context)),
        uses_namespace_labels(as_mapping(spec.get("match"))),
    )
    write = FieldWrite(path, assign.get("value"), overwrite=if_absent not in tests)
    for compiled in compile_writes(policy, [write]):
        yield compiled if is_literal else compiled._replace(assignments=())


def _list_exempt_namespaces(context: PolicyContext) -> list[str]:
    """Return the name patterns of the namespaces that Gatekeeper does not mutate."""
    names = ["gatekeeper-system"]
    for config in context.by_kind[_GATEKEEPER_CONFIG_KIND]:
        for _, entry in enumerate_mappings(get_at_path(config.data, ("spec", "match"))):
            processes = get_strings(entry, "processes")
            if "*" in processes or "mutation-webhook" in processes:
                names += get_strings(entry, "excludedNamespaces")
    return names


def _parse_location(location: object) -> tuple[str, ...]:
    """Split `spec.containers[name: *].resources.limits."nvidia.com/gpu"` into keys."""
    text = as_str(location).replace(" ", "").replace("[name:", "[")
    keys = re.findall(r""""[^"]*"|'[^']*'|[^.\[\]"']+""", text)
    return tuple(UNKNOWN_CONTAINER if ":" in key else key.strip("\"'") for key in keys)


def _match_assign(spec: Fields, exempt: list[str], request: AdmissionRequest) -> Match:
    """Mirror `pkg/mutation/match` and the default webhook of Gatekeeper (commit dd8507eb97)."""
    fields = as_mapping(spec.get("match"))
    excluded = [*exempt, *get_strings(fields, "excludedNamespaces")]
    return min(
        _match_apply_to(spec.get("applyTo"), request),
        _match_kinds(fields.get("kinds"), request),
        Match.of(fields.get("scope") != "Cluster" and fields.get("source") != "Generated"),
        Match.of("admission.gatekeeper.sh/ignore" not in request.namespace_labels),
        match_names(get_strings(fields, "name"), request.name),
        match_names(get_strings(fields, "namespaces"), request.namespace),
        match_names(excluded, request.namespace).negate(),
        match_selector(fields.get("labelSelector"), request.labels),
        match_selector(fields.get("namespaceSelector"), request.namespace_labels),
    )


def _match_apply_to(entries: object, request: AdmissionRequest) -> Match:
    """Unlike `match.kinds`, `applyTo` has no wildcards, and an empty list matches nothing."""
    result = Match.NO
    for _, entry in enumerate_mappings(entries):
        has_group = request.group in get_strings(entry, "groups")
        has_kind = request.kind in get_strings(entry, "kinds")
        has_version = request.is_custom or "v1" in get_strings(entry, "versions")
        if has_group and has_kind and has_version:
            operations = get_strings(entry, "operations") or ["*"]
            result = max(result, match_operations(operations, request))
    return result


def _match_kinds(entries: object, request: AdmissionRequest) -> Match:
    """Every missing or empty list is a wildcard."""
    for _, entry in enumerate_mappings(entries or [{}]):
        groups = get_strings(entry, "apiGroups") or ["*"]
        kinds = get_strings(entry, "kinds") or ["*"]
        if ("*" in groups or request.group in groups) and ("*" in kinds or request.kind in kinds):
            return Match.YES
    return Match.NO


def _read_resource_override(obj: KubeObject, _: PolicyContext) -> Iterator[MutatingPolicy]:
    """Mirror `pkg/clusterresourceoverride` of openshift/cluster-resource-override-admission."""
    path = ("spec", "podResourceOverride", "spec")
    options = as_mapping(get_at_path(obj.data, path))
    percents = {key: value for key, value in options.items() if key.endswith("Percent") and value}
    assignments = []
    for key, (field, resource, limit) in _OVERRIDES.items():
        percent = percents.get(key)
        if type(percent) is int and 0 < percent < 2**31:  # `isinstance` would accept a Boolean
            value = PercentOfLimit(limit, percent)
            for containers in CONTAINER_LISTS:
                assignments.append(ResourceAssignment(containers, "*", field, resource, value))

    def match(request: AdmissionRequest) -> Match:
        is_enabled = request.namespace_labels.get(f"{_OVERRIDE_WEBHOOK}/enabled") == "true"
        # Only some versions exempt the system namespaces.
        is_system = request.namespace.partition("-")[0] in ("openshift", "kubernetes", "kube")
        return min(Match.of(request.kind == "Pod" and is_enabled), Match.unsure_if(is_system))

    if percents:
        is_supported = len(assignments) == len(percents) * len(CONTAINER_LISTS)
        yield MutatingPolicy(
            f"{obj.kind} {obj.name}",
            "it overrides container resources",
            obj.field_ref(path),
            match,
            uses_namespace_labels=True,
            assignments=tuple(assignments) if is_supported else (),
        )


def _read_sidecars(obj: KubeObject, _: PolicyContext) -> Iterator[MutatingPolicy]:
    spec = as_mapping(obj.data.get("spec"))
    namespace = obj.namespace if obj.kind == "PodDefault" else spec.get("namespace")

    def match(request: AdmissionRequest) -> Match:
        return min(
            Match.of(request.kind == "Pod" and namespace in (None, "", request.namespace)),
            match_selector(spec.get("selector"), request.labels),
            match_selector(spec.get("namespaceSelector"), request.namespace_labels),
        )

    if any(any(enumerate_mappings(spec.get(key))) for key in (*CONTAINER_LISTS, "sidecars")):
        yield MutatingPolicy(
            f"{obj.kind} {obj.name}",
            "it adds containers to matching pods",
            obj.field_ref(("spec",)),
            match,
            uses_namespace_labels(spec),
            effect=MutationEffect.CONTAINERS,
        )


_VALIDATING_POLICY_KINDS = (
    (_ADMISSION_GROUP, "ValidatingAdmissionPolicy"),
    ("policies.kyverno.io", "ValidatingPolicy"),
    ("policies.kyverno.io", "NamespacedValidatingPolicy"),
)
VALIDATING_KINDS = frozenset(
    {"ValidatingAdmissionPolicyBinding", *(kind for _, kind in _VALIDATING_POLICY_KINDS)}
)
"""The kinds that never change a pod. Only their names and their `spec` are read."""

_READERS: Mapping[
    tuple[str, str], Callable[[KubeObject, PolicyContext], Iterator[MutatingPolicy]]
] = {
    (_ADMISSION_GROUP, "MutatingAdmissionPolicy"): _read_admission_policy,
    ("policies.kyverno.io", "MutatingPolicy"): _read_admission_policy,
    ("policies.kyverno.io", "NamespacedMutatingPolicy"): _read_admission_policy,
    **dict.fromkeys(_VALIDATING_POLICY_KINDS, _read_admission_policy),
    ("templates.gatekeeper.sh", "ConstraintTemplate"): _read_constraint_template,
    **dict.fromkeys(KYVERNO_KINDS, read_kyverno_policy),
    _ASSIGN_KIND: _read_assign,
    _OVERRIDE_KIND: _read_resource_override,
    ("kubeflow.org", "PodDefault"): _read_sidecars,
    ("apps.kruise.io", "SidecarSet"): _read_sidecars,
    (_ADMISSION_GROUP, "MutatingWebhookConfiguration"): read_webhooks,
}

POLICY_KINDS = frozenset(
    {
        *_READERS,
        *_BINDING_KINDS.values(),
        _GATEKEEPER_CONFIG_KIND,
        EXCEPTION_KIND,
        GENERATING_POLICY_KIND,
        PROFILE_KIND,
        (VPA_GROUP, VPA_KIND),
    }
)
"""The API group and kind of every object in a `PolicyContext`."""

NAMESPACED_POLICIES = frozenset(
    {
        "NamespacedMutatingPolicy",
        "NamespacedValidatingPolicy",
        "PodDefault",
        "Policy",
        "PolicyException",
        VPA_KIND,
    }
)
"""The kinds among `POLICY_KINDS` that are in a namespace."""
