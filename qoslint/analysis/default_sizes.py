"""The amounts that a built-in injector profile assumes, because the repository states none.

Istio's proxy has a CPU limit of 2 unless its installation says otherwise. That installation is
often not in Git, so an error that rests on the 2 must say where the number comes from.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from qoslint.cluster.admission.effective_pod import EffectivePod
from qoslint.cluster.mutation.injectors import Injector, ResourceField, load_injectors
from qoslint.cluster.mutation.webhooks import AppliedInjector
from qoslint.core.text import join_with_and
from qoslint.k8s.api.pod import Resources
from qoslint.k8s.api.quantity import Quantity


def describe_default_sizes(
    pods: Iterable[EffectivePod], fields: Sequence[ResourceField], container: str = ""
) -> list[str]:
    """Say which of `fields` have an injector's upstream default, and how to state another.

    With `container`, only that injected container counts, and so does a default of no value.
    """
    assumed: dict[Injector, dict[str, None]] = {}
    for pod in pods:
        for applied in pod.injection.applied:
            injector = applied.injector
            if injector is None or load_injectors().get(injector.name) is not injector:
                continue  # A policy, or a profile of the user's own, states its amounts.
            for name, field, amount in _iter_defaults(pod, applied, injector, fields):
                if name == container or (amount is not None and not container):
                    assumed.setdefault(injector, {})[_describe_amount(field, amount)] = None
    return [_describe_assumption(injector, amounts) for injector, amounts in assumed.items()]


def _iter_defaults(
    pod: EffectivePod, applied: AppliedInjector, injector: Injector, fields: Sequence[ResourceField]
) -> Iterator[tuple[str, ResourceField, Quantity | None]]:
    """Yield each injected container's name with each field that has the default of the profile."""
    authored = {item.name for _, item in pod.authored.containers_with_paths()}
    profiles = {item.name: item.resources for item in injector.containers}
    for added in applied.injection.containers:
        container = added.container
        if container.name in authored:
            continue  # The manifest overrides it.
        for field in fields:
            amount = _get_amount(container.resources, field)
            annotation = applied.find_annotation(container.name, field)
            is_annotated = annotation in applied.size_annotations
            if not is_annotated and amount == _get_amount(profiles[container.name], field):
                yield container.name, field, amount


def _get_amount(resources: Resources, field: ResourceField) -> Quantity | None:
    list_name, resource = field
    return (resources.limits if list_name == "limits" else resources.requests).get(resource)


def _describe_amount(field: ResourceField, amount: Quantity | None) -> str:
    name = ".".join(field)
    return f"no {name}" if amount is None else f"{name} {amount}"


def _describe_assumption(injector: Injector, amounts: Iterable[str]) -> str:
    remedy = f"write your own {injector.name} profile under `injectors` in .qoslint.yaml"
    if injector.size_sources:
        remedy = f"add its configuration to the repository, or {remedy}"
    return (
        f"qoslint assumed the upstream default for what {injector.product} injects: "
        f"{join_with_and(amounts)}. If your installation has other values, {remedy}."
    )
