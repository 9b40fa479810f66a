"""Application of mutating webhook changes, such as a service mesh proxy, to a pod.

Webhooks run after the mutating plugins (`pkg/kubeapiserver/options/plugins.go AllOrderedPlugins`).
The caller determines which injections apply to a pod.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from qoslint.k8s.admission.assignments import Assignment
from qoslint.k8s.api.admission_outcome import (
    AdmissionChange,
    AdmissionOutcome,
    AdmissionStage,
    ContainerOrigin,
)
from qoslint.k8s.api.pod import Container, ContainerType, FieldPath, ResourceList, Resources

_CONTAINER_LISTS = ("initContainers", "containers")


class ContainerInjection(NamedTuple):
    """A container that an injector prepends or appends to its container list.

    With `merge`, an existing container of the same name is moved there instead, and gains only the
    resources that it does not declare.
    """

    container: Container
    prepend: bool = False
    merge: bool = False


class Injection(NamedTuple):
    """The changes of one injector or policy rule; an empty `priority_class_name` sets no class."""

    injector: str
    containers: tuple[ContainerInjection, ...] = ()
    priority_class_name: str = ""
    assignments: tuple[Assignment, ...] = ()
    template_assignments: tuple[Assignment, ...] = ()
    """Assignments to the controller's pod template, which precede all defaulting."""


class _TrackedContainer(NamedTuple):
    """A container with its origin and its injected fields as `(relative path, value)`."""

    container: Container
    origin: ContainerOrigin
    injected: tuple[tuple[FieldPath, str], ...] = ()


def apply_injections(
    outcome: AdmissionOutcome, injections: Sequence[Injection]
) -> AdmissionOutcome:
    """Apply the injections in order, updating the paths of earlier changes to match."""
    lists: dict[str, list[_TrackedContainer]] = {name: [] for name in _CONTAINER_LISTS}
    for path, container in outcome.pod.containers_with_paths():
        lists[str(path[0])].append(_TrackedContainer(container, ContainerOrigin(path)))
    for injection in injections:
        _add_containers(lists, injection)
    by_path = {
        (name, i): tracked for name, items in lists.items() for i, tracked in enumerate(items)
    }
    new_paths = {
        tracked.origin.authored_path: path
        for path, tracked in by_path.items()
        if tracked.origin.authored_path
    }
    pod = outcome.pod._replace(
        init_containers=tuple(tracked.container for tracked in lists["initContainers"]),
        containers=tuple(tracked.container for tracked in lists["containers"]),
    )
    changes = [
        change._replace(path=(*new_paths.get(change.path[:2], change.path[:2]), *change.path[2:]))
        for change in outcome.changes
    ]
    for injection in injections:
        for path, tracked in by_path.items():
            if tracked.origin.injector == injection.injector:
                changes.extend(
                    AdmissionChange(
                        AdmissionStage.INJECTOR,
                        (*path, *subpath),
                        None,
                        text,
                        injector=injection.injector,
                    )
                    for subpath, text in tracked.injected
                )
        if (name := injection.priority_class_name) not in ("", pod.priority_class_name):
            before = pod.priority_class_name or None
            changes.append(
                AdmissionChange(
                    AdmissionStage.INJECTOR,
                    ("priorityClassName",),
                    before,
                    name,
                    injector=injection.injector,
                )
            )
            pod = pod._replace(priority_class_name=name)
    origins = tuple(tracked.origin for tracked in by_path.values())
    return outcome._replace(pod=pod, changes=tuple(changes), origins=origins)


def _add_containers(lists: dict[str, list[_TrackedContainer]], injection: Injection) -> None:
    prepended: dict[str, list[_TrackedContainer]] = {name: [] for name in _CONTAINER_LISTS}
    for added in injection.containers:
        is_regular = added.container.type is ContainerType.CONTAINER
        name = "containers" if is_regular else "initContainers"
        (prepended if added.prepend else lists)[name].append(
            _merge_container(added, lists, injection.injector)
        )
    for name, items in prepended.items():
        lists[name][:0] = items


def _merge_container(
    added: ContainerInjection, lists: dict[str, list[_TrackedContainer]], injector: str
) -> _TrackedContainer:
    new = added.container
    existing = _pop_container(new.name, lists) if added.merge else None
    if existing is None:
        injected = ((("name",), new.name), *_iter_injected_quantities(new.resources, Resources()))
        return _TrackedContainer(new, ContainerOrigin(None, injector), injected)
    declared = existing.container.resources
    merged = Resources(
        new.resources.requests.with_items(declared.requests),
        new.resources.limits.with_items(declared.limits),
        declared.claims,
    )
    container = existing.container._replace(
        type=new.type,
        restart_policy=new.restart_policy,
        resources=merged,
        image=existing.container.image or new.image,
    )
    return _TrackedContainer(
        container,
        existing.origin._replace(injector=injector),
        tuple(_iter_injected_quantities(new.resources, declared)),
    )


def _pop_container(
    name: str, lists: dict[str, list[_TrackedContainer]]
) -> _TrackedContainer | None:
    for items in lists.values():
        for index, tracked in enumerate(items):
            if tracked.container.name == name:
                return items.pop(index)
    return None


def _iter_injected_quantities(
    new: Resources, declared: Resources
) -> Iterator[tuple[FieldPath, str]]:
    """Yield the relative path and value of each quantity that is not already declared."""
    pairs: tuple[tuple[str, ResourceList, ResourceList], ...] = (
        ("requests", new.requests, declared.requests),
        ("limits", new.limits, declared.limits),
    )
    for key, quantities, declared_quantities in pairs:
        for name, quantity in quantities.items():
            if name not in declared_quantities:
                yield ("resources", key, name), str(quantity)
