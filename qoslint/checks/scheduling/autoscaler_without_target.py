"""QOS814: an autoscaler names a workload that does not exist."""

from __future__ import annotations

from collections.abc import Iterator
from difflib import SequenceMatcher

from qoslint.analysis.autoscaler_targets import AutoscalerTarget, iter_autoscaler_targets
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.results.findings import OBJECT, Problem


def check_context(evaluated: EvaluatedCluster) -> Iterator[Problem]:
    """Report a missing target if a workload has its name, or is in the autoscaler's release."""
    for target in iter_autoscaler_targets(evaluated.cluster):
        if candidates := target.other_kinds[:1] or target.list_release_workloads():
            nearest = max(candidates, key=lambda obj: _measure_similarity(obj, target))
            cause, remedy = _describe_difference(nearest, target)
            yield Problem(
                target.ref,
                f"{OBJECT} targets {target.kind} {target.name}, {cause}.",
                help=remedy,
                object_label=target.label,
            )


def _measure_similarity(obj: KubeObject, target: AutoscalerTarget) -> tuple[bool, bool, float]:
    names = target.name, target.autoscaler.name  # An autoscaler is often named after its workload.
    score = sum(SequenceMatcher(None, obj.name[:253], name[:253]).ratio() for name in names)
    return obj.name == target.name, obj.kind == target.kind, score


def _describe_difference(obj: KubeObject, target: AutoscalerTarget) -> tuple[str, str]:
    """Return the end of the message, and the remedy."""
    field = target.path[-1]
    kind = f"`kind: {obj.kind}` and `apiVersion: {obj.api_version}`"
    if target.other_kinds:
        actual = f"in the API group {obj.group}" if obj.kind == target.kind else f"a {obj.kind}"
        return f"but the workload of that name is {actual}", target.advise_kind()
    if obj.name == target.name:
        return (
            f"which is in the namespace {obj.namespace}",
            "Move the autoscaler to that namespace.",
        )
    fields = f"`name: {obj.name}`" + ("" if obj.kind == target.kind else f", {kind}")
    remedy = (
        f"If it is meant for {obj.kind} {obj.name}, set {fields} in {field}. Otherwise remove it."
    )
    if target.may_be_renamed_to(obj):
        # The new name in a base would break its other overlays.
        path = "/".join(map(str, (*target.path, "name")))
        specs = f"[{{kind: {target.autoscaler.kind}, path: {path}}}]"
        remedy = (
            f"If `namePrefix` or `nameSuffix` gives {obj.kind} {obj.name} its name, list a file "
            f"with `nameReference: [{{kind: {obj.kind}, fieldSpecs: {specs}}}]` under "
            "`configurations`. Otherwise correct the name."
        )
        if obj.kind != target.kind:
            remedy += f" Also set {kind}."
    return "which is not deployed with it", remedy
