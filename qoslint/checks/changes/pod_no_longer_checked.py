"""QOS008: a change makes a pod unknown, or stops checking or deploying an object."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.summary import explain_status
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.manifests.workloads import PARTIAL_APPLY, Workload
from qoslint.cluster.names import get_shown_name
from qoslint.core.results.findings import OBJECT, BuiltinProblem, FieldPart, Problem, Severity
from qoslint.core.results.gaps import GapCause
from qoslint.core.text import join_truncated, join_with_and
from qoslint.diff.coverage import CoverageLoss


def check_coverage_loss(loss: CoverageLoss) -> Iterator[Problem]:
    """Report the object. Objects with the same entry point or mutator share a finding."""
    if loss.location and not loss.location.exact:
        yield BuiltinProblem(
            loss.before.field_ref(("kind",)),
            f"{OBJECT} is no longer checked, because its file can no longer be read.",
            help="Keep the file out of git-crypt and Git LFS, or check a clone that can read it.",
            gap=(GapCause.LOST, loss.label),
        )
    elif loss.conflict:
        yield BuiltinProblem(
            (loss.after or loss.before).field_ref(("kind",)),
            f"{loss.conflict.label} is no longer checked, because it now has differing "
            f"definitions in {_name_definers(loss.conflict.definitions)}.",
            help="Keep one definition, or make them equal. If they are meant for different "
            "namespaces or clusters, deploy each one there.",
            gap=(GapCause.LOST, loss.label),
        )
    elif loss.after is None:
        yield BuiltinProblem(
            loss.before.field_ref(("kind",)),
            f"{OBJECT} is still in this file, but is no longer checked.",
            help="Deploy it as a manifest again, or delete it. qoslint does not check a file that "
            "is excluded, or that a chart or kustomization uses as values or data.",
            gap=(GapCause.LOST, loss.label),
        )
    elif loss.entry_point:
        name = get_shown_name(loss.old_cluster)
        cluster = f"cluster {name}" if name else "the cluster"
        yield BuiltinProblem(
            loss.after.field_ref(("metadata", "name")),
            f"{OBJECT} is no longer checked in {cluster}, which it reached "
            f"through {loss.entry_point}.",
            help="Deploy it there again, or delete its manifests if nothing else uses them.",
            group_key=f"{loss.old_cluster} {loss.entry_point}",
            gap=(GapCause.LOST, loss.label),
        )
    elif loss.evaluated and _has_lost_required_fields(loss.before, loss.evaluated.workload):
        yield Problem(
            loss.evaluated.workload.field_ref((), FieldPart.KEY),
            f"{OBJECT} was complete, but now lacks its selector or its images.",
            severity=Severity.ERROR,
            help="Restore them. Server-side apply removes the fields that a manifest no longer "
            "has, so the API server rejects the object unless another manager also sets them.",
        )
    elif loss.evaluated:
        yield _report_unknown_pod(loss.evaluated)


def _name_definers(definitions: Sequence[KubeObject]) -> str:
    """Name the deployer of each definition, or the files if one deployer has them all."""
    deployers = set()
    for obj in definitions:
        rendered = obj.document.source.rendered
        deployers.add(rendered.target if rendered else obj.file)
    names = deployers if len(deployers) > 1 else {obj.origin_file for obj in definitions}
    return join_with_and(sorted(names))


def _has_lost_required_fields(before: KubeObject, after: Workload) -> bool:
    """Return whether the target that applied a whole workload now applies only a part of it."""
    old, new = before.document.source.rendered, after.object.document.source.rendered
    if old is None or new is None or old.target != new.target:
        return False
    return PARTIAL_APPLY in after.tags and not after.object.is_unused


def _report_unknown_pod(after: EvaluatedWorkload) -> Problem:
    cause = join_truncated(after.unknowns) or explain_status(after)
    message = f"After this change, qoslint can no longer check {OBJECT}: {cause}."
    if after.effective and after.effective.injection.unknown:
        mutation = after.effective.injection.unknown[0]
        return Problem(after.trigger_ref(mutation.trigger), message, help=mutation.remedy)
    path = next(iter(after.workload.unresolved), ())
    return Problem(after.workload.field_ref(path, FieldPart.KEY), message)
