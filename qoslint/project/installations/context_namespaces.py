"""The LimitRanges and quotas of --context, where they or the workloads state no namespace.

namespaces in --context    workloads        result
one                        state none       they are assumed to run there
several                    state none       a notice with the setting that chooses one
none                       all state one    a notice that the object applies to no workload
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Sequence
from dataclasses import replace

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.assembly.inventory import Inventory
from qoslint.cluster.assembly.scopes import is_namespaced, is_scope_object
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.config.loader import Config
from qoslint.core.findings import Notice, NoticeKind
from qoslint.core.text import join_truncated
from qoslint.project.installations.settings import Installation, Installations, InstallationSetting
from qoslint.project.run_spec import RunSpec

_DEFAULT = "default"


def list_passed_context(config: Config, inventory: Inventory) -> list[KubeObject]:
    """Return the LimitRanges and quotas that --context adds."""
    paths = [path for path in config.option_context if path != "."]
    objects = (item.object for item in inventory.iter_under(paths))
    return [obj for obj in objects if is_scope_object(obj) and is_namespaced(obj.kind)]


def find_namespace_to_assume(context: Iterable[KubeObject], installations: Installations) -> str:
    """Return the only namespace of the context if some workload states none, or else ""."""
    namespaces = _list_namespaces(context)
    if len(namespaces) != 1 or namespaces == [_DEFAULT]:
        return ""
    return namespaces[0] if installations.list_without_namespace() else ""


def assume_namespace(run_spec: RunSpec, namespace: str) -> RunSpec:
    """Return the run spec with a namespace for all that states none, in both revisions."""
    config = run_spec.config
    clusters = []
    for spec in config.clusters:
        clusters.append(spec if spec.is_namespace_stated else spec._replace(namespace=namespace))
    message = (
        f"Assuming that workloads without a namespace run in {namespace}, "
        "the only namespace in --context."
    )
    config = config._replace(
        clusters=tuple(clusters),
        rendering=config.rendering._replace(release_namespace=namespace),
        notices=(*config.notices, Notice(message, kind=NoticeKind.HINT)),
    )
    base = run_spec.base and assume_namespace(run_spec.base, namespace)
    return replace(run_spec, config=config, base=base)


def report_unapplied_context(
    context: Sequence[KubeObject],
    installations: Installations,
    selected: Sequence[EvaluatedCluster],
    printed: Container[str],
) -> Notice | None:
    """Return a notice if the context misses a workload, because one of the two has no namespace.

    `printed` has the directories of the charts whose configuration another remedy prints.
    """
    if not context:
        return None
    unplaced = find_unplaced_workload(context, installations, selected)
    if unplaced is None:
        return _report_context_without_namespace(context, selected)
    installation, obj = unplaced
    namespaces = _list_namespaces(context)
    if installation.chart and installation.chart.directory in printed:
        remedy = (
            f"In the `charts` setting for {installation.chart.directory or '.'}/, set `namespace` "
            f"to the one that {obj.kind} {obj.name} runs in."
        )
    else:
        setting = InstallationSetting(installation, namespaces[0])
        remedy = f"If it runs in {namespaces[0]}: {installations.describe_settings([setting])}"
    message = (
        f"No LimitRange or quota of --context applies to {obj.kind} {obj.name}, because it states "
        f"no namespace. The context has the namespaces {join_truncated(namespaces)}. {remedy}"
    )
    return Notice(message, kind=NoticeKind.HINT)


def _list_namespaces(context: Iterable[KubeObject]) -> list[str]:
    return sorted({obj.namespace or _DEFAULT for obj in context if obj.has_stated_namespace})


def find_unplaced_workload(
    context: Iterable[KubeObject],
    installations: Installations,
    selected: Iterable[EvaluatedCluster],
) -> tuple[Installation, KubeObject] | None:
    """Return the first selected workload that may run in several namespaces of the context."""
    namespaces = _list_namespaces(context)
    if len(namespaces) < 2 or _DEFAULT in namespaces:
        return None
    workloads = {item.workload for cluster in selected for item in cluster.workloads}
    for installation in installations.list_without_namespace():
        for item in installation.workloads:
            if item.workload in workloads and not item.stated_namespace:
                return installation, item.workload.object
    return None


def _report_context_without_namespace(
    context: Iterable[KubeObject], selected: Iterable[EvaluatedCluster]
) -> Notice | None:
    applied: set[KubeObject] = set()
    namespaces = set()
    for cluster in selected:
        for evaluated in cluster.workloads:
            if evaluated.effective:
                scope = evaluated.effective.namespace_scope
                applied.update(scope.limit_ranges, scope.quotas)
                namespaces.add(evaluated.stated_namespace)
    if not namespaces or "" in namespaces:
        return None
    for obj in context:
        if obj.namespace is None and obj not in applied:
            message = (
                f"{obj.kind} {obj.name} of --context applies to no checked workload, because it "
                f"states no namespace. The workloads are in {join_truncated(sorted(namespaces))}. "
                "Set its `metadata.namespace`."
            )
            return Notice(message, kind=NoticeKind.HINT)
    return None
