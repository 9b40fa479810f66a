"""QOS312: a release creates a PriorityClass after the pods that need it."""

from __future__ import annotations

import re
from collections.abc import Iterator

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.assembly.cluster import list_declared_priority_classes
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.results.findings import Problem, RelatedField
from qoslint.core.text import join_truncated
from qoslint.k8s.api.priority import PRIORITY_CLASS_KIND

_HELM_HOOK, _ARGO_HOOK = "helm.sh/hook", "argocd.argoproj.io/hook"
_HELM_WEIGHT, _ARGO_WAVE = "helm.sh/hook-weight", "argocd.argoproj.io/sync-wave"
# Other hooks, such as those for upgrades, do not run on the first install.
_PHASES = {"pre-install": -1, "PreSync": -1, "Sync": 0, "post-install": 1, "PostSync": 1}
_WAVE = re.compile(r"-?[0-9]{1,9}")


def check_context(cluster: EvaluatedCluster) -> Iterator[Problem]:
    """Report each PriorityClass that hooks or sync waves order after one of its users."""
    users: dict[str, list[EvaluatedWorkload]] = {}
    for evaluated in cluster.workloads:
        if evaluated.effective and evaluated.effective.authored.priority_class_name:
            users.setdefault(evaluated.effective.authored.priority_class_name, []).append(evaluated)
    checked = frozenset(cluster.cluster.objects)
    for record, obj in list_declared_priority_classes(cluster.cluster):
        class_order = _get_install_order(obj)
        if class_order is None or obj not in checked:
            continue
        early = [
            evaluated
            for evaluated in users.get(record.name, ())
            if (order := _get_install_order(evaluated.workload.object)) and order < class_order
        ]
        if early:
            names = join_truncated(evaluated.label for evaluated in early)
            yield Problem(
                obj.field_ref(("metadata", "name")),
                f"Hooks or sync waves create PriorityClass {record.name} after {names}, whose "
                "pods are rejected until it exists.",
                related=(
                    RelatedField(early[0].workload.field_ref(("priorityClassName",)), "used here"),
                ),
                object_label=f"{PRIORITY_CLASS_KIND} {record.name}",
            )


def _get_install_order(obj: KubeObject) -> tuple[int, int] | None:
    """Return (phase, wave) on a first install, or None if the install skips the object."""
    annotations = obj.annotations
    hooks = annotations.get(_ARGO_HOOK) or annotations.get(_HELM_HOOK, "")
    phases = [_PHASES[hook] for name in hooks.split(",") if (hook := name.strip()) in _PHASES]
    if hooks and not phases:
        return None
    wave = annotations.get(_ARGO_WAVE) or (annotations.get(_HELM_WEIGHT, "") if hooks else "")
    return min(phases, default=0), int(wave) if _WAVE.fullmatch(wave) else 0
