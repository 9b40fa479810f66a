"""The effect of a cluster's policies: mutations, and generated LimitRanges and quotas."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from typing import NamedTuple, TypeAlias

from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.membership.members import ClusterMembers
from qoslint.cluster.mutation.generation import Generator, find_generators
from qoslint.cluster.mutation.kyverno import FILTERED_NAMESPACES
from qoslint.cluster.mutation.mutations import PolicyContext
from qoslint.cluster.mutation.policies import POLICY_KINDS, find_mutating_policies, limit_policies
from qoslint.cluster.mutation.webhooks import Webhooks
from qoslint.cluster.scopes import ScopeLoader, is_scope_object
from qoslint.cluster.spec import ClusterSpec
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import Remark
from qoslint.core.results.gaps import Gap, GapCause
from qoslint.core.text import join_truncated
from qoslint.gitops.objects import apply_merge_patch
from qoslint.k8s.api.features import Features, resolve_features
from qoslint.source.document import ApplyMethod, DocumentKey

_Definitions: TypeAlias = Mapping[object, list[KubeObject]]
"""The objects with each kind, namespace and name. Declared ones precede generated ones."""


class ClusterPolicies(NamedTuple):
    """The mutators of a cluster, its generated scope objects, and notices on unchecked ones."""

    webhooks: Webhooks
    generated: tuple[KubeObject, ...]
    notices: tuple[Remark, ...]


def load_policies(
    spec: ClusterSpec,
    members: ClusterMembers,
    find_objects: Callable[[tuple[str, str]], tuple[KubeObject, ...]],
    loader: ScopeLoader,
) -> ClusterPolicies:
    """Read the policies of a cluster. `find_objects` returns its objects of a group and kind."""
    supporting = [item.object for item in (*members.supporting, *members.context)]
    namespaces = {obj.name: obj for obj in supporting if obj.kind == "Namespace"}
    namespaces.update(_merge_managed_namespaces(find_objects(("", "Namespace"))))
    used = {item.object.namespace or spec.namespace for item in members.workloads}
    targets = {name: namespaces.get(name) for name in sorted({*used, *namespaces})}
    declared = list(filter(is_scope_object, supporting))
    by_kind = {kind: find_objects(kind) for kind in POLICY_KINDS}
    context = PolicyContext(by_kind, spec.complete, spec.namespace, spec.mutators)
    policies = find_mutating_policies(context)
    generators = list(find_generators(context, targets, declared))

    definitions = _index_definitions(declared, generators)
    features = resolve_features(spec.kubernetes, spec.feature_gates)
    generated: list[KubeObject] = []
    notices = []
    for generator in generators:
        certain, unknown = _resolve_generated(generator, definitions, spec)
        generated += certain
        problems = list(_describe_invalid(generator, loader, features))
        # An unknown LimitRange can change a pod. An unknown quota only leaves a gap.
        if unknown and generator.kind == "LimitRange":
            policies.append(generator._replace(unknown_namespaces=unknown).to_unknown_policy())
        elif names := sorted((unknown & used).difference(FILTERED_NAMESPACES)):
            listed = join_truncated(names)
            problems.append(f"may generate a ResourceQuota in {listed}, which was not checked")
        source = generator.source
        for problem in problems:
            subject = f"{source.kind} {source.name}"
            line = None if source.is_rendered else source.document.line
            notices.append(
                Gap(GapCause.GENERATED_POLICY, subject, source.file, line, f"{subject} {problem}.")
            )

    size_objects = {}
    for injector in spec.injectors:
        for size in injector.size_sources:
            size_objects[size] = tuple(filter(size.matches, find_objects((size.group, size.kind))))
    webhooks = Webhooks(
        spec.injectors,
        namespaces,
        size_objects,
        limit_policies(policies),
        spec.autopilot,
        spec.mutators,
        by_kind["admissionregistration.k8s.io", "MutatingWebhookConfiguration"],
    )
    return ClusterPolicies(webhooks, tuple(generated), tuple(notices))


def _merge_managed_namespaces(objects: Iterable[KubeObject]) -> dict[str, KubeObject]:
    """Return the Namespaces that have `managedNamespaceMetadata`, with all their metadata.

    Argo CD adds it to the Namespace, unless the same Application has a manifest for that.
    """
    managed, manifests = [], {}
    for obj in objects:
        rendered = obj.document.source.rendered
        if rendered and rendered.apply_method is ApplyMethod.NAMESPACE_METADATA:
            managed.append(obj)
        else:
            manifests[obj.name] = obj
    merged: dict[str, KubeObject] = {}
    for obj in managed:
        other = merged.get(obj.name) or manifests.get(obj.name, obj)
        if _get_deployer(other) != _get_deployer(obj):
            other = replace(other, data=apply_merge_patch(obj.data, other.data))
        merged[obj.name] = other
    return merged


def _get_deployer(obj: KubeObject) -> DocumentKey | None:
    rendered = obj.document.source.rendered
    return rendered.declared_by if rendered else None


def _index_definitions(
    declared: Iterable[KubeObject], generators: Iterable[Generator]
) -> _Definitions:
    objects = list(declared)
    for generator in generators:
        objects += generator.objects
    return group_by(objects, lambda obj: (obj.kind, obj.namespace, obj.name))


def _resolve_generated(
    generator: Generator, definitions: _Definitions, spec: ClusterSpec
) -> tuple[list[KubeObject], set[str]]:
    """Return the objects that a generator adds, and the namespaces where its effect is unknown.

    An object that is also defined elsewhere counts once if the definitions agree, and is unknown
    if they do not.
    """
    certain = []
    unknown = set(generator.unknown_namespaces)
    for obj in generator.objects:
        same = definitions[obj.kind, obj.namespace, obj.name]
        if same[0].file == spec.snapshot:
            continue  # The snapshot has the result, with the defaults of the API server.
        if any(other.data.get("spec") != obj.data["spec"] for other in same):
            unknown.add(obj.namespace or "")
        elif obj is same[0]:
            certain.append(obj)
    return certain, unknown


def _describe_invalid(
    generator: Generator, loader: ScopeLoader, features: Features
) -> Iterator[str]:
    """Validate the first generated object, which stands for those in the other namespaces."""
    for invalid in loader.load(features, generator.objects[:1], complete=False).invalid:
        if not invalid.unresolved:
            message = invalid.errors[0].message.rstrip(".")
            yield f"generates an invalid {generator.kind}: {message}"
