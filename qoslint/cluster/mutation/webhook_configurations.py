"""The reader for MutatingWebhookConfigurations.

A configuration says which pods a webhook sees, but not what it does with them. Most see every pod
and change few: the Vertical Pod Autoscaler's changes only the targets of an autoscaler. What is
known is in `qoslint/data/webhooks/known.yaml`. Any other webhook is assumed to have no effect.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cache

from qoslint.cluster.manifests.autoscalers import VPA_GROUP, VPA_KIND, index_vertical_autoscalers
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.manifests.selectors import (
    LabelRequirements,
    matches_labels,
    parse_label_requirement,
)
from qoslint.cluster.mutation.conditions import match_conditions
from qoslint.cluster.mutation.matching import (
    AdmissionRequest,
    Match,
    Matcher,
    enumerate_mappings,
    match_resources,
    uses_namespace_labels,
)
from qoslint.cluster.mutation.mutations import MutatingPolicy, MutationEffect, PolicyContext
from qoslint.core.fields import Fields, as_str
from qoslint.core.package_data import find_data_dir
from qoslint.core.schema import Json
from qoslint.source.document import load_yaml

_POD_KINDS = {
    "": ("Pod", "ReplicationController"),
    "apps": ("DaemonSet", "Deployment", "ReplicaSet", "StatefulSet"),
    "batch": ("CronJob", "Job"),
}
_BUILTIN_REQUESTS = tuple(
    AdmissionRequest(group, kind, "", None) for group, kinds in _POD_KINDS.items() for kind in kinds
)


@dataclass(frozen=True, slots=True)
class _WebhookProfile:
    """What is known about a webhook; see `schemas/webhooks.schema.json`."""

    effect: MutationEffect = MutationEffect.ASSUMED_NONE
    reason: str = ""
    injector: str = ""
    policy_kinds: tuple[str, ...] = ()
    annotations: LabelRequirements = ()
    is_autoscaled_only: bool = False


def read_webhooks(obj: KubeObject, context: PolicyContext) -> Iterator[MutatingPolicy]:
    """Yield the webhooks of a configuration that see pods or their built-in controllers."""
    for index, webhook in enumerate_mappings(obj.data.get("webhooks")):
        rules = webhook.get("rules")
        if not rules or not any(match_resources({}, rules, item) for item in _BUILTIN_REQUESTS):
            continue
        name = as_str(webhook.get("name"))
        is_overridden = name in context.overrides or obj.name in context.overrides
        profile = _WebhookProfile() if is_overridden else _find_profile(name)
        yield MutatingPolicy(
            f"Webhook {name}",
            profile.reason,
            obj.field_ref(("webhooks", index)),
            _build_matcher(webhook, profile, context),
            uses_namespace_labels(webhook),
            _resolve_effect(profile, context),
            config_key=name,
        )


@cache
def load_known_webhooks() -> Json:
    """Return the bundled table, which conforms to `schemas/webhooks.schema.json`."""
    return load_yaml((find_data_dir("webhooks") / "known.yaml").read_text("utf-8"))


def find_injector_name(webhook: str) -> str:
    """Return the name of the built-in injector profile for a webhook's name, or ""."""
    return _find_profile(webhook).injector


def list_injector_names(configurations: Iterable[KubeObject]) -> set[str]:
    """Return the names of the built-in injectors whose webhooks are in the configurations."""
    names = set()
    for obj in configurations:
        for _, webhook in enumerate_mappings(obj.data.get("webhooks")):
            names.add(find_injector_name(as_str(webhook.get("name"))))
    return names - {""}


def is_autoscaler_webhook(name: str) -> bool:
    """Return whether a webhook's name is that of the Vertical Pod Autoscaler."""
    return _find_profile(name).is_autoscaled_only


def _find_profile(name: str) -> _WebhookProfile:
    for entry in load_known_webhooks()["webhooks"]:
        if name.endswith(entry["suffix"]):
            return _WebhookProfile(
                MutationEffect(entry.get("changes", MutationEffect.NONE)),
                entry.get("reason", ""),
                entry.get("injector", ""),
                tuple(entry.get("policies", ())),
                tuple(map(parse_label_requirement, entry.get("annotations", ()))),
                entry.get("autoscaledOnly", False),
            )
    return _WebhookProfile()


def _resolve_effect(profile: _WebhookProfile, context: PolicyContext) -> MutationEffect:
    """Account for a policy engine whose policies may all be kept elsewhere."""
    present = {kind for (_, kind), objects in context.by_kind.items() if objects}
    if profile.policy_kinds and present.isdisjoint(profile.policy_kinds) and not context.complete:
        return MutationEffect.ASSUMED_NONE
    return profile.effect


def _build_matcher(webhook: Fields, profile: _WebhookProfile, context: PolicyContext) -> Matcher:
    autoscaled = None
    if profile.is_autoscaled_only:
        autoscalers = context.by_kind[VPA_GROUP, VPA_KIND]
        autoscaled = index_vertical_autoscalers(autoscalers, context.default_namespace)

    def match(request: AdmissionRequest) -> Match:
        # An operator's own defaulting webhook is part of the model of its kind.
        if request.is_custom or not matches_labels(profile.annotations, request.annotations or {}):
            return Match.NO
        if autoscaled is not None and (request.namespace, *request.workload) not in autoscaled:
            return Match.NO
        return min(
            match_resources(webhook, webhook["rules"], request), match_conditions(webhook, request)
        )

    return match
