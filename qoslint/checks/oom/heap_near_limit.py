"""QOS504: the heap of a runtime, or a cache, may grow to the memory limit of its container."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from qoslint.cluster.manifests.caches import list_cache_sizes
from qoslint.cluster.manifests.heaps import (
    ProgramInput,
    find_heap_limit,
    iter_used_inputs,
    resolve_program_inputs,
)
from qoslint.cluster.manifests.objects import iter_authored_containers
from qoslint.config.amounts import AmountError, parse_amount
from qoslint.core.fields import Fields, as_list, as_mapping, get_field, get_str
from qoslint.core.heap_flags import HeapLimit
from qoslint.core.measurements import UsageResource
from qoslint.core.results.findings import BuiltinProblem
from qoslint.plugin import (
    MEMORY,
    OBJECT,
    ContainerView,
    Problem,
    RelatedField,
    RuleOptions,
    WorkloadView,
)
from qoslint.plugin.workloads import AdmittedWorkload

_INPUT_FIELDS = ("command", "args", "env", "envFrom")
_PROGRAM_FIELDS = ("image", "command", "args")
_MEBIBYTE = 1024**2


def check_amounts(workload: AdmittedWorkload, options: RuleOptions) -> Iterator[Problem]:
    """Report each heap or cache that leaves no room within its limit, or reaches `percent`."""
    authored = workload.evaluated.workload
    # A Helm test runs for just a moment, and shares ConfigMaps for their other entries.
    if "test" in authored.tags or not _has_program_inputs(authored.pod_spec):
        return
    pod = workload.pod
    for container in pod.containers:
        limit = container.limit(MEMORY)
        if not limit.nanos:
            continue
        yield from _check_cache(workload, container, options)
        found = _find_heap(workload, container)
        if found is None:
            continue
        heap, source = found
        size = heap.resolve_bytes(limit.value())
        percent = size * 100 // limit.value()
        is_near = options["percent"] is not None and percent >= options["percent"]
        # A JVM fills its heap, and needs memory beside it. GOMEMLIMIT often equals the limit.
        is_too_large = size >= limit.value() if heap.is_jvm else size > limit.value()
        if not (is_too_large or is_near):
            continue
        if source.name and _has_main_heap(workload, container, pod.main_container, heap):
            continue
        if _is_meant_for_another_program(workload, container, heap, source):
            continue
        related = pod.find_defaults(*container.path, "resources", "limits", MEMORY)
        ref, advice = container.ref(*source.path), ""
        if source.config_map:
            ref = source.config_map.field_ref(source.path)
            limit_ref = container.ref("resources", "limits", MEMORY)
            related = related or (RelatedField(limit_ref, "memory limit"),)
            # The ConfigMap can have users in other targets, and outside Git.
            advice = (
                "Lower the heap to at most 75% of the limit, and any -Xms with it, or raise the "
                "memory request and limit. If other containers use the ConfigMap, leave it as it "
                f"is: copy {source.name} to this container's `env`, and lower the heap there."
            )
        yield Problem(
            ref,
            f"The heap of {container.label} of {OBJECT} can grow to {percent}% of its memory "
            f"limit {limit} ({heap.setting}).",
            related=related,
            help=advice,
        )


def _check_cache(
    workload: AdmittedWorkload, container: ContainerView, options: RuleOptions
) -> Iterator[Problem]:
    evaluated, fields = workload.evaluated, workload.get_container_fields(container)
    sizes = list_cache_sizes(fields, evaluated.workload.pod_spec, evaluated.find_config_maps)
    # It is unknown which of several sizes the server gets, so even the smallest must be too large.
    smallest = min(sizes, key=lambda size: size.limit.bytes if size.limit else 0, default=None)
    if smallest is None or smallest.limit is None:
        return
    cache, source = smallest.limit, smallest.source
    limit = container.limit(MEMORY)
    percent = cache.bytes * 100 // limit.value()
    is_near = options["percent"] is not None and percent >= options["percent"]
    if percent < 100 and not is_near:
        return
    related = workload.pod.find_defaults(*container.path, "resources", "limits", MEMORY)
    ref = container.ref(*source.path)
    advice = "Raise the memory request and limit, or lower maxmemory to at most 75% of the limit"
    if mebibytes := limit.value() * 3 // 4 // _MEBIBYTE:  # 0 would remove the maximum.
        advice += f" ({mebibytes}mb)"
    advice += ". A full cache rejects writes, unless maxmemory-policy lets it evict keys."
    if source.config_map:
        ref = replace(source.config_map.field_ref(source.path), line_text=cache.setting)
        limit_ref = container.ref("resources", "limits", MEMORY)
        related = related or (RelatedField(limit_ref, "memory limit"),)
    if smallest.is_in_file:
        advice += " If other containers use the file, pass --maxmemory after its name instead."
    yield BuiltinProblem(
        ref,
        f"The cache in {container.label} of {OBJECT} can grow to {percent}% of its memory "
        f"limit {limit} ({cache.setting}).",
        related=related,
        help=advice,
        heading="Redis or Valkey can fill the container's memory limit.",
    )


def _has_program_inputs(pod_spec: Fields) -> bool:
    containers = iter_authored_containers(pod_spec)
    return any(field in container for _, container in containers for field in _INPUT_FIELDS)


def _find_heap(
    workload: WorkloadView, container: ContainerView
) -> tuple[HeapLimit, ProgramInput] | None:
    fields = workload.get_container_fields(container)
    inputs = resolve_program_inputs(fields, workload.evaluated.find_config_maps)
    return find_heap_limit(iter_used_inputs(inputs, get_str(fields, "image")))


def _has_main_heap(
    workload: WorkloadView, container: ContainerView, main: ContainerView, heap: HeapLimit
) -> bool:
    """Return whether a helper container has the same heap setting as the main container."""
    found = _find_heap(workload, main) if container.path != main.path else None
    return found is not None and found[0].setting == heap.setting


def _is_meant_for_another_program(
    workload: WorkloadView, container: ContainerView, heap: HeapLimit, source: ProgramInput
) -> bool:
    """Return whether another program gets the same heap from `envFrom`, and has a higher limit.

    A program without a limit is assumed to have a limit of half the heap.
    """
    own, evaluated = workload.get_container_fields(container), workload.evaluated
    is_named = any(get_str(item, "name") == source.name for item in as_list(own.get("env")))
    if source.config_map is None or is_named:
        return False
    limit = container.limit(MEMORY).value()
    home = evaluated.workload.object.target, evaluated.workload.object.namespace
    for peer in evaluated.peers:
        if (peer.object.target, peer.object.namespace) != home or "test" in peer.tags:
            continue
        for other in map(as_mapping, as_list(peer.pod_spec.get("containers"))):
            if all(other.get(field) == own.get(field) for field in _PROGRAM_FIELDS):
                continue
            room = _parse_memory_limit(other) or heap.resolve_bytes(limit) // 2
            if room > limit and source in resolve_program_inputs(other, evaluated.find_config_maps):
                return True
    return False


def _parse_memory_limit(container: Fields) -> int:
    try:
        written = get_field(container, "resources", "limits", MEMORY)
        return parse_amount(written, UsageResource.MEMORY)
    except AmountError:
        return 0
