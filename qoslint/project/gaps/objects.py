"""The gaps in objects that were read: unknown pods, and settings that reach no known pod."""

from __future__ import annotations

import posixpath
import re
import shlex
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace

from qoslint.analysis.rejections import UNREADABLE_CLASS_HELP
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.summary import UNKNOWN, get_pod_status
from qoslint.cluster.inventory import Inventory
from qoslint.cluster.manifests.objects import KubeObject, truncate_label
from qoslint.cluster.manifests.stray_settings import find_stray_settings
from qoslint.cluster.mutation.injectors import Injector, load_injectors
from qoslint.cluster.names import is_users_name
from qoslint.core.grouping import group_by
from qoslint.core.results.gaps import ADD_TO_CONTEXT, Gap, GapCause
from qoslint.core.serialization import compute_digest
from qoslint.core.span import FieldPath, format_field_path, get_at_path
from qoslint.discovery.result import Discovery
from qoslint.gitops.objects import DataReference, list_data_objects
from qoslint.renderers.parsing import digest_data_settings, find_data_settings
from qoslint.source.files.remote import is_mounted
from qoslint.source.files.worktree import KUSTOMIZATION_FILE_NAMES

_HASH_SUFFIX = re.compile(r"-[a-z0-9]{10}$")
_EXCLUSION_REMEDIES = {
    GapCause.EXTERNAL_PODS: (
        "To check what it installed, run "
        "`kubectl get deploy {namespaces} -o yaml | qoslint check -`. "
        "To skip the object after that, pass `{exclude}`."
    ),
    GapCause.RUN_TEMPLATE: "Check the runs that use it instead, and pass `{exclude}`.",
}
"""The remedies for plain manifests. They fail for others, because renderers read excluded files."""


def iter_workload_gaps(clusters: Sequence[EvaluatedCluster]) -> Iterator[Gap]:
    """Yield a gap for each workload whose pods, QoS class or admission are unknown."""
    has_several_clusters = sum(bool(cluster.workloads) for cluster in clusters) > 1
    for cluster in clusters:
        name = cluster.cluster.name
        options = ("--cluster", name) if has_several_clusters and is_users_name(name) else ()
        for evaluated in cluster.workloads:
            if cause := _find_workload_cause(evaluated):
                yield _build_workload_gap(cause, evaluated, options)


def _find_workload_cause(evaluated: EvaluatedWorkload) -> GapCause | None:
    workload = evaluated.workload
    if workload.unknown_pods and workload.unknown_pods.is_external:
        return GapCause.EXTERNAL_PODS
    if workload.is_unmodeled:
        return GapCause.NO_MODEL
    is_class_known = get_pod_status(evaluated) != UNKNOWN
    if is_class_known and evaluated.admitted is not None:
        return None
    if workload.is_run_template:
        return GapCause.RUN_TEMPLATE
    return GapCause.UNKNOWN_ADMISSION if is_class_known else GapCause.UNKNOWN_CLASS


def _build_workload_gap(
    cause: GapCause, evaluated: EvaluatedWorkload, explain_options: Sequence[str]
) -> Gap:
    obj = evaluated.workload.object
    if cause in (GapCause.UNKNOWN_CLASS, GapCause.UNKNOWN_ADMISSION):
        remedy = _find_pod_remedy(evaluated)
    else:
        remedy = "" if obj.is_rendered else _EXCLUSION_REMEDIES.get(cause, "")
    name = f"{evaluated.namespace}/{obj.kind.lower()}/{evaluated.workload.name}"
    return Gap(
        cause,
        evaluated.label,
        _find_file(obj),
        remedy=remedy,
        arguments={
            "command": shlex.join(("qoslint", "explain", name, *explain_options)),
            "exclude": obj.file,
            "kinds": f"{obj.group}/{obj.kind}",
            "names": obj.kind,
            "namespaces": evaluated.namespace,
            "unknown": next(iter(evaluated.unknowns), "the admission order"),
        },
        digest=compute_digest(obj.data),
    )


def _find_pod_remedy(item: EvaluatedWorkload) -> str:
    """Return advice on how to resolve an unknown pod, or "" if only `explain` has any."""
    for_operator = [gap.remedy for gap in item.workload.gaps]
    if not all(for_operator):
        for_operator = []
    if item.effective is None:
        return " ".join(for_operator)
    remedies = [mutation.remedy for mutation in item.effective.injection.unknown]
    remedies += for_operator
    for unknown in item.effective.primary_outcome.unknowns:
        if definer := item.find_unbuilt_definer(unknown.kind, unknown.name):
            remedies.append(f"The {unknown.kind} is in {definer}. Make that render.")
        elif item.has_unreadable_class(unknown.kind, unknown.name):
            remedies.append(UNREADABLE_CLASS_HELP)
        elif unknown.kind in ("PriorityClass", "RuntimeClass"):
            remedies.append(f"Add each missing {unknown.kind} to Git, or to {ADD_TO_CONTEXT}.")
        elif not (item.effective.injection.unknown or for_operator):
            return ""
    return " ".join(dict.fromkeys(remedies)) if all(remedies) else ""


def iter_stray_setting_gaps(clusters: Iterable[EvaluatedCluster]) -> Iterator[Gap]:
    """Yield the settings of custom resources that no model reads, and that have no other place."""
    for cluster in (evaluated.cluster for evaluated in clusters):
        workloads = group_by(cluster.workloads, lambda workload: workload.object)
        for obj in cluster.objects:
            for stray in find_stray_settings(obj, cluster.kinds.get(obj), workloads.get(obj, [])):
                if not stray.destinations:
                    cause = GapCause.TEXT_SETTING if stray.is_text else GapCause.STRAY_SETTING
                    yield _build_setting_gap(cause, obj, stray.path, cluster.qualified_name(obj))


def iter_data_setting_gaps(
    selected: Discovery, inventory: Inventory, clusters: Iterable[EvaluatedCluster]
) -> Iterator[Gap]:
    """Yield the settings in the data of ConfigMaps, from which a program may build pods."""
    read_by_injectors: set[KubeObject] = set()
    injectors = set(load_injectors().values())
    for evaluated in clusters:
        read_by_injectors.update(*evaluated.cluster.webhooks.size_objects.values())
        injectors.update(evaluated.cluster.webhooks.injectors)
    documents = frozenset(selected.documents)
    rendered: list[Gap] = []
    for obj in inventory.iter_opaque_config_maps():
        if obj.document in documents and obj not in read_by_injectors:
            gaps = _iter_config_map_gaps(obj, selected.plan.data_references, injectors)
            if obj.is_rendered:
                rendered += gaps
            else:
                yield from gaps
    # The builds of one ConfigMap count once, but an edit to any of them must show.
    for builds in group_by(rendered, lambda gap: (gap.cause, gap.subject)).values():
        yield replace(builds[-1], digest=compute_digest(sorted({gap.digest for gap in builds})))


def _iter_config_map_gaps(
    obj: KubeObject, references: Collection[DataReference], injectors: Collection[Injector]
) -> Iterator[Gap]:
    is_generated = posixpath.basename(obj.origin_file) in KUSTOMIZATION_FILE_NAMES
    # With the hash, any edit to the ConfigMap would look like a new gap.
    stem = _HASH_SUFFIX.sub("", obj.name) if is_generated else obj.name
    name = f"{obj.namespace}/{stem}" if obj.namespace else stem
    digests = digest_data_settings(obj.data)
    for key, is_workload in find_data_settings(obj.data).items():
        readers = DataReference(obj.kind, obj.name, key), DataReference(obj.kind, obj.name)
        if any(reader in references for reader in readers):
            continue
        if any(injector.is_own_config(obj.name, key) for injector in injectors):
            continue
        if is_generated and is_workload:
            continue  # `discovery.plan.accounting` decides about the file that was copied.
        referenced = list_data_objects(references)
        if (obj.kind, obj.name) in referenced:
            cause = GapCause.UNNAMED_KEY
        elif (obj.kind, stem) in referenced:
            cause = GapCause.HASH_SUFFIX
        else:
            cause = GapCause.DATA_SETTING
        gap = _build_setting_gap(cause, obj, ("data", key), name)
        # The render cache does not store the data, but only the digest of its settings.
        yield replace(gap, digest=digests[key]) if obj.is_rendered else gap


def _build_setting_gap(cause: GapCause, obj: KubeObject, path: FieldPath, object_name: str) -> Gap:
    field = ".".join(step for step in path if isinstance(step, str))
    explain = (
        "kubectl",
        "explain",
        f"{obj.kind.lower()}.{field}",
        f"--api-version={obj.api_version}",
    )
    if cause is GapCause.HASH_SUFFIX:
        arguments = {"names": obj.origin_file}
    else:
        arguments = {"fields": f"{obj.kind}.{field}", "command": shlex.join(explain)}
    return Gap(
        cause,
        truncate_label(f"{format_field_path(path)} of {obj.kind} {object_name}"),
        _find_file(obj),
        arguments=arguments,
        digest=compute_digest(get_at_path(obj.data, path)),
    )


def _find_file(obj: KubeObject) -> str:
    """Return the file of the repository that has an object, or else the one that deploys it."""
    source = obj.document.source
    inputs = source.rendered.inputs if source.rendered else ()
    candidates = [obj.origin_file] if obj.origin_file in inputs else []
    if source.rendered and source.rendered.declared_at:
        candidates.append(source.rendered.declared_at.file)
    candidates += (obj.file, obj.route.file)
    return next((file for file in candidates if not is_mounted(file)), obj.route.file)
