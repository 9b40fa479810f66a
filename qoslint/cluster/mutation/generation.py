"""The LimitRanges and ResourceQuotas that Kyverno rules and Kubeflow Profiles generate."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.manifests.placeholders import find_placeholders, has_placeholder
from qoslint.cluster.mutation.kyverno import (
    KYVERNO_KINDS,
    build_rule_matcher,
    iter_descriptions,
    iter_rules,
)
from qoslint.cluster.mutation.matching import (
    AdmissionRequest,
    Match,
    Matcher,
    enumerate_mappings,
    get_strings,
)
from qoslint.cluster.mutation.mutations import MutatingPolicy, MutatorOverride, PolicyContext
from qoslint.core.fields import Fields, as_mapping, as_str
from qoslint.core.span import FieldPath, get_at_path
from qoslint.k8s.admission.scope import LIMITING_KINDS

PROFILE_KIND = ("kubeflow.org", "Profile")
GENERATING_POLICY_KIND = ("policies.kyverno.io", "GeneratingPolicy")

GENERATOR_KINDS = (*KYVERNO_KINDS, GENERATING_POLICY_KIND, PROFILE_KIND)
"""The API group and kind of the objects that can generate LimitRanges and quotas."""
_TRIGGER_NAME = re.compile(r"\{\{ *request\.(object\.metadata\.)?name *\}\}")
_TRIGGER_NAMESPACE = re.compile(r"\{\{ *request\.(object\.metadata\.)?namespace *\}\}")
_MAX_RULES = 100


class Generator(NamedTuple):
    """The part of `source` at `path`, which generates objects of one kind."""

    source: KubeObject
    path: FieldPath
    kind: str
    objects: tuple[KubeObject, ...] = ()
    unknown_namespaces: Collection[str] = ()
    """The namespaces in which the object's existence or content is unknown."""

    def to_unknown_policy(self) -> MutatingPolicy:
        """Return the unknown effect on the pods in `unknown_namespaces`."""
        return MutatingPolicy(
            f"{self.source.kind} {self.source.name}",
            f"it may generate a {self.kind} in the namespace",
            self.source.field_ref(self.path),
            lambda request: Match.of(
                request.kind == "Pod" and request.namespace in self.unknown_namespaces
            ),
            config_key=self.source.name,
        )


def find_generators(
    context: PolicyContext,
    namespaces: Mapping[str, KubeObject | None],
    scope_objects: Sequence[KubeObject],
) -> Iterator[Generator]:
    """Yield what policies generate in `namespaces`. Rules may clone one of `scope_objects`."""
    for generator in _iter_generators(context, namespaces, scope_objects):
        if context.overrides.get(generator.source.name) is not MutatorOverride.IGNORE:
            yield generator


def _iter_generators(
    context: PolicyContext,
    namespaces: Mapping[str, KubeObject | None],
    scope_objects: Sequence[KubeObject],
) -> Iterator[Generator]:
    for obj in context.by_kind[PROFILE_KIND]:
        path = ("spec", "resourceQuotaSpec")
        spec = as_mapping(get_at_path(obj.data, path))
        if spec.get("hard") and obj.name:
            quota = _build_object(obj, path, "ResourceQuota", obj.name, "kf-resource-quota", spec)
            yield Generator(obj, path, quota.kind, (quota,))
    for obj in context.by_kind[GENERATING_POLICY_KIND]:
        for kind in LIMITING_KINDS:
            if kind.lower() in obj.document.text.lower():
                yield Generator(obj, ("spec",), kind, (), namespaces)
    for count, (rule, unknown) in enumerate(_iter_generate_rules(context, namespaces)):
        if count < _MAX_RULES:
            yield _evaluate_rule(unknown, rule, context, namespaces, scope_objects)
        else:
            yield unknown


def _iter_generate_rules(
    context: PolicyContext, namespaces: Mapping[str, KubeObject | None]
) -> Iterator[tuple[Fields, Generator]]:
    """Yield each Kyverno rule that generates a LimitRange or quota, with an unknown result."""
    for policy_kind in KYVERNO_KINDS:
        for obj in context.by_kind[policy_kind]:
            for index, rule in iter_rules(obj):
                generated = set(_iter_generated_kinds(as_mapping(rule.get("generate"))))
                path = ("spec", "rules", index, "generate")
                for kind in LIMITING_KINDS:
                    if kind in generated:
                        yield rule, Generator(obj, path, kind, (), namespaces)


def _iter_generated_kinds(generate: Fields) -> Iterator[str]:
    for block in (generate, *(loop for _, loop in enumerate_mappings(generate.get("foreach")))):
        yield as_str(block.get("kind"))
        for kind in get_strings(as_mapping(block.get("cloneList")), "kinds"):
            yield kind.rpartition("/")[2]


def _evaluate_rule(
    generator: Generator,
    rule: Fields,
    context: PolicyContext,
    namespaces: Mapping[str, KubeObject | None],
    scope_objects: Sequence[KubeObject],
) -> Generator:
    policy, kind, generate = generator.source, generator.kind, as_mapping(rule["generate"])
    target = as_str(generate.get("namespace"))
    if target and not has_placeholder(target):
        return generator._replace(unknown_namespaces={target} & namespaces.keys())
    triggers = {name for fields in iter_descriptions(rule) for name in get_strings(fields, "kinds")}
    match_rule = build_rule_matcher(policy, rule, context)
    if _TRIGGER_NAMESPACE.fullmatch(target):
        matching = _list_trigger_namespaces(triggers, match_rule, namespaces)
        return generator._replace(unknown_namespaces=matching)
    if not triggers <= {"Namespace", "v1/Namespace"} or not _TRIGGER_NAME.fullmatch(target):
        return generator
    source, path = policy, (*generator.path, "data")
    for obj in scope_objects:
        if obj.kind == kind and generate.get("clone") == {
            "namespace": obj.namespace,
            "name": obj.name,
        }:
            source, path = obj, ()
    spec = as_mapping(get_at_path(source.data, (*path, "spec")))
    is_literal = spec and not any(find_placeholders(spec))
    for_existing = generate.get(
        "generateExisting", get_at_path(policy.data, ("spec", "generateExisting"))
    )
    objects, unknown = [], set()
    for namespace, namespace_object in namespaces.items():
        match = match_rule(AdmissionRequest("", "", namespace, namespace_object).for_namespace())
        # `default` exists before any policy, but it is also used for an unspecified namespace.
        if match is Match.YES and is_literal and (for_existing or namespace != "default"):
            name = namespace.join(_TRIGGER_NAME.split(as_str(generate.get("name")))[::2])
            name = policy.name if has_placeholder(name) else name
            objects.append(_build_object(source, path, kind, namespace, name, spec))
        elif match:
            unknown.add(namespace)
    return generator._replace(objects=tuple(objects), unknown_namespaces=unknown)


def _list_trigger_namespaces(
    triggers: Collection[str], match_rule: Matcher, namespaces: Mapping[str, KubeObject | None]
) -> set[str]:
    """Return the namespaces in which a rule may match an object of one of the `triggers` kinds."""
    matching = set()
    for namespace, namespace_object in namespaces.items():
        for trigger in triggers:
            request = AdmissionRequest("", trigger.rpartition("/")[2], namespace, namespace_object)
            if match_rule(request):
                matching.add(namespace)
    return matching


def _build_object(
    source: KubeObject, path: FieldPath, kind: str, namespace: str, name: str, spec: Fields
) -> KubeObject:
    """Return an object whose fields are located at `path` of `source`."""
    metadata = {"name": name, "namespace": namespace}
    return replace(
        source,
        id=source.id._replace(root=(*source.id.root, *path)),
        api_version="v1",
        kind=kind,
        namespace=namespace,
        name=name,
        data={"apiVersion": "v1", "kind": kind, "metadata": metadata, "spec": spec},
    )
