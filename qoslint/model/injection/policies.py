"""Mutating webhooks and policies (Kyverno and others) found in the repository.

Their mutations are not evaluated. A policy is assumed to change every pod that it may select.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import islice
from typing import NamedTuple, TypeAlias

from qoslint.core.findings import FieldRef
from qoslint.core.span import FieldPath, get_at_path
from qoslint.model.manifests.objects import Fields, KubeObject, as_list, as_mapping, as_str
from qoslint.model.manifests.selectors import (
    matches_any_wildcard,
    matches_labels,
    parse_label_selector,
)

_NAMESPACE_NAME_LABEL = "kubernetes.io/metadata.name"
"""The label that Kubernetes sets to the name of every namespace."""


class AdmissionRequest(NamedTuple):
    """The attributes of a new pod that webhooks and policies select on.

    If `namespace_object` is None, the namespace is assumed to have only its name label.
    """

    kind: str
    """The kind of the workload that creates the pod."""
    labels: Mapping[str, str]
    namespace: str
    namespace_object: KubeObject | None

    @property
    def namespace_labels(self) -> Mapping[str, str]:
        """The labels of the namespace, including its name label."""
        return {
            **(self.namespace_object.labels if self.namespace_object else {}),
            _NAMESPACE_NAME_LABEL: self.namespace,
        }


class MutatingPolicy(NamedTuple):
    """A policy or webhook that may change the pods it selects."""

    name: str
    description: str
    """A clause that describes the mutation."""
    ref: FieldRef
    unrestricted: bool
    """Whether it may change any field, rather than only add containers."""
    selects: Callable[[AdmissionRequest], bool]
    uses_namespace_labels: bool = False
    """Whether it selects on namespace labels other than the name."""


def may_select(selector: object, labels: Mapping[str, str]) -> bool:
    """Return whether a LabelSelector matches `labels` or cannot be parsed."""
    requirements = parse_label_selector(selector)
    return requirements is None or matches_labels(requirements, labels)


def has_label_requirements(selector: object) -> bool:
    """Return whether a namespace selector tests a label other than the name."""
    return any(
        requirement.key != _NAMESPACE_NAME_LABEL
        for requirement in parse_label_selector(selector) or ()
    )


def matches_pod_creation(rules: object) -> bool:
    """Return whether the rules of a webhook or admission policy match pod creation.

    Mirrors `staging/src/k8s.io/apiserver/pkg/admission/plugin/webhook/predicates/rules/rules.go
    Matcher.Matches`.
    """
    return any(
        {"*", ""} & {*iter_strings(rule, "apiGroups")}
        and any(name in ("*", "*/*", "pods") for name in iter_strings(rule, "resources"))
        and {"*", "CREATE"} & {*iter_strings(rule, "operations")}
        for _, rule in enumerate_mappings(rules)
    )


def enumerate_mappings(value: object) -> Iterator[tuple[int, Fields]]:
    """Yield the index and value of each mapping in a list."""
    for index, item in enumerate(as_list(value)):
        if isinstance(item, dict):
            yield index, item


def iter_strings(parent: Fields, key: str) -> Iterator[str]:
    """Yield the strings in the list `parent[key]`."""
    yield from (item for item in as_list(parent.get(key)) if isinstance(item, str))


_KYVERNO_QOS_FIELDS = frozenset(
    {
        "resources",
        "requests",
        "limits",
        "initContainers",
        "priorityClassName",
        "priority",
        "preemptionPolicy",
        "runtimeClassName",
        "overhead",
    }
)
_KYVERNO_QOS_PATHS = (
    "resources",
    "initContainers",
    "containers/-",
    "priority",
    "runtimeClassName",
    "overhead",
)

_KYVERNO_WILDCARDS = str.maketrans("?.", "**")
"""A translation of `?` and `.` to `*`, so that a rule may match more but never less.

In `github.com/IGLOU-EU/go-wildcard/v2`, `?` is at most one character and `.` exactly one.
"""


def _read_kyverno_policy(obj: KubeObject) -> Iterator[MutatingPolicy]:
    """Yield the mutate rules that may change QoS-relevant fields of new pods."""
    for index, rule in enumerate_mappings(get_at_path(obj.data, ("spec", "rules"))):
        mutate = as_mapping(rule.get("mutate"))
        if not mutate or "targets" in mutate or not _mutates_qos_fields(mutate):
            continue
        path: FieldPath = ("spec", "rules", index, "mutate")
        any_of, all_of = _read_kyverno_filters(as_mapping(rule.get("match")))
        yield MutatingPolicy(
            name=f"{obj.kind} {obj.name}",
            description=(
                f"its rule {as_str(rule.get('name'))!r} mutates pod resources, containers or "
                "priority"
            ),
            ref=obj.field_ref(path),
            unrestricted=True,
            selects=_build_kyverno_matcher(obj, any_of, all_of),
            uses_namespace_labels=any(
                has_label_requirements(entry.get("namespaceSelector"))
                for entry in (*any_of, *all_of)
            ),
        )


def _read_kyverno_filters(match: Fields) -> tuple[list[Fields], list[Fields]]:
    """Return the `any` and `all` resource filters of a `match` block."""
    any_of = [
        as_mapping(entry.get("resources")) for _, entry in enumerate_mappings(match.get("any"))
    ]
    all_of = [
        as_mapping(entry.get("resources")) for _, entry in enumerate_mappings(match.get("all"))
    ]
    if "resources" in match:
        all_of.append(as_mapping(match["resources"]))
    return any_of, all_of


def _build_kyverno_matcher(
    obj: KubeObject, any_of: list[Fields], all_of: list[Fields]
) -> Callable[[AdmissionRequest], bool]:
    policy_namespace = obj.namespace if obj.kind == "Policy" else None

    def selects(request: AdmissionRequest) -> bool:
        return (
            policy_namespace in (None, request.namespace)
            and bool(any_of or all_of)
            and (not any_of or any(_matches_kyverno_filter(entry, request) for entry in any_of))
            and all(_matches_kyverno_filter(entry, request) for entry in all_of)
        )

    return selects


def _matches_kyverno_filter(resources: Fields, request: AdmissionRequest) -> bool:
    """Return whether a resource filter may match the pod or its workload."""
    kinds = [kind.rpartition("/")[2] for kind in iter_strings(resources, "kinds")]
    if kinds and not {"*", "Pod", request.kind} & {*kinds}:
        return False
    namespaces = [
        name.translate(_KYVERNO_WILDCARDS) for name in iter_strings(resources, "namespaces")
    ]
    if namespaces and not matches_any_wildcard(request.namespace, namespaces):
        return False
    selector = resources.get("selector")
    if "Pod" in kinds and not _has_wildcards(selector) and not may_select(selector, request.labels):
        return False
    namespace_selector = resources.get("namespaceSelector")
    return _has_wildcards(namespace_selector) or may_select(
        namespace_selector, request.namespace_labels
    )


def _has_wildcards(selector: object) -> bool:
    serialized = str(selector)
    return "*" in serialized or "?" in serialized


def _mutates_qos_fields(value: object, depth: int = 40) -> bool:
    """Return whether a mutation sets a field that affects QoS class, admission or rank.

    A key in parentheses is a conditional anchor; other anchors only control how it is set.
    """
    if depth == 0:
        return True
    if isinstance(value, str):
        return any(path in value for path in _KYVERNO_QOS_PATHS)
    if isinstance(value, list):
        return any(_mutates_qos_fields(item, depth - 1) for item in value)
    if not isinstance(value, dict):
        return False
    keys = {key.lstrip("+").strip("()=") for key in value if not key.startswith("(")}
    adds_container = {"name", "image"} <= keys
    return (
        adds_container
        or not _KYVERNO_QOS_FIELDS.isdisjoint(keys)
        or any(_mutates_qos_fields(item, depth - 1) for item in value.values())
    )


_ADMISSION_GROUP = "admissionregistration.k8s.io"

MAX_POLICIES = 100
"""The limit on separate policies, because each is matched against every pod."""

_PolicyReader: TypeAlias = Callable[[KubeObject], Iterator[MutatingPolicy]]


def find_mutating_policies(
    by_kind: Mapping[tuple[str, str], tuple[KubeObject, ...]], injector_webhooks: Iterable[str]
) -> Iterator[MutatingPolicy]:
    """Yield the policies that may change pods, merging those beyond `MAX_POLICIES`.

    `injector_webhooks` are the name suffixes of webhooks to skip because injector profiles describe
    them.
    """
    policies = _read_policies(by_kind, tuple(injector_webhooks))
    yield from islice(policies, MAX_POLICIES)
    overflow = list(policies)
    if overflow:
        yield overflow[0]._replace(
            name=f"{overflow[0].name} and {len(overflow) - 1} more policies",
            unrestricted=True,
            selects=lambda _: True,
            uses_namespace_labels=False,
        )


def _read_policies(
    by_kind: Mapping[tuple[str, str], tuple[KubeObject, ...]], injector_webhooks: tuple[str, ...]
) -> Iterator[MutatingPolicy]:
    for kind, read in _POLICY_READERS.items():
        for obj in by_kind.get(kind, ()):
            yield from read(obj)
    for obj in by_kind.get((_ADMISSION_GROUP, "MutatingWebhookConfiguration"), ()):
        yield from _read_webhook_configuration(obj, injector_webhooks)


def _read_webhook_configuration(
    obj: KubeObject, injector_webhooks: tuple[str, ...]
) -> Iterator[MutatingPolicy]:
    for index, webhook in enumerate_mappings(obj.data.get("webhooks")):
        name = as_str(webhook.get("name"))
        if name.endswith(injector_webhooks) or not matches_pod_creation(webhook.get("rules")):
            continue
        description = f"its webhook {name} may mutate matching pods"
        yield _build_selector_policy(obj, description, obj.field_ref(("webhooks", index)), webhook)


def _read_admission_policy(obj: KubeObject) -> Iterator[MutatingPolicy]:
    constraints = as_mapping(get_at_path(obj.data, ("spec", "matchConstraints")))
    if matches_pod_creation(constraints.get("resourceRules")):
        description = "it mutates matching pods"
        yield _build_selector_policy(obj, description, obj.field_ref(("spec",)), constraints)


def _build_selector_policy(
    obj: KubeObject, description: str, ref: FieldRef, selectors: Fields
) -> MutatingPolicy:
    object_selector = selectors.get("objectSelector")
    namespace_selector = selectors.get("namespaceSelector")

    def selects(request: AdmissionRequest) -> bool:
        return may_select(object_selector, request.labels) and may_select(
            namespace_selector, request.namespace_labels
        )

    uses_namespace_labels = has_label_requirements(namespace_selector)
    return MutatingPolicy(
        f"{obj.kind} {obj.name}", description, ref, True, selects, uses_namespace_labels
    )


def _adds_containers(obj: KubeObject, *fields: str) -> bool:
    return any(any(enumerate_mappings(get_at_path(obj.data, ("spec", field)))) for field in fields)


def _read_pod_default(obj: KubeObject) -> Iterator[MutatingPolicy]:
    if _adds_containers(obj, "initContainers", "sidecars"):
        selector = get_at_path(obj.data, ("spec", "selector"))

        def selects(request: AdmissionRequest) -> bool:
            same_namespace = obj.namespace in (None, request.namespace)
            return same_namespace and may_select(selector, request.labels)

        description = "it adds containers to matching pods"
        yield MutatingPolicy(
            f"PodDefault {obj.name}", description, obj.field_ref(("spec",)), False, selects
        )


def _read_sidecar_set(obj: KubeObject) -> Iterator[MutatingPolicy]:
    if _adds_containers(obj, "initContainers", "containers"):
        spec = as_mapping(obj.data.get("spec"))
        namespace_selector = spec.get("namespaceSelector")

        def selects(request: AdmissionRequest) -> bool:
            return (
                as_str(spec.get("namespace")) in ("", request.namespace)
                and may_select(spec.get("selector"), request.labels)
                and may_select(namespace_selector, request.namespace_labels)
            )

        yield MutatingPolicy(
            name=f"SidecarSet {obj.name}",
            description="it adds containers to matching pods",
            ref=obj.field_ref(("spec",)),
            unrestricted=False,
            selects=selects,
            uses_namespace_labels=has_label_requirements(namespace_selector),
        )


_POLICY_READERS: Mapping[tuple[str, str], _PolicyReader] = {
    (_ADMISSION_GROUP, "MutatingAdmissionPolicy"): _read_admission_policy,
    ("policies.kyverno.io", "MutatingPolicy"): _read_admission_policy,
    ("kyverno.io", "ClusterPolicy"): _read_kyverno_policy,
    ("kyverno.io", "Policy"): _read_kyverno_policy,
    ("kubeflow.org", "PodDefault"): _read_pod_default,
    ("apps.kruise.io", "SidecarSet"): _read_sidecar_set,
}

POLICY_KINDS = frozenset({*_POLICY_READERS, (_ADMISSION_GROUP, "MutatingWebhookConfiguration")})
"""The API group and kind of every supported policy."""
