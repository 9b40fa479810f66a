"""The workloads that Git has for a cluster, at the time when its snapshot is taken."""

from __future__ import annotations

from qoslint.analysis.budgets.reach import has_known_namespace
from qoslint.cluster.admission.cluster_evaluation import include_context
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.config.loader import Config
from qoslint.core.errors import UsageError
from qoslint.project.load import load_run
from qoslint.project.run_spec import RANKING_NEEDS, RunSpec
from qoslint.project.selection.types import Selection
from qoslint.source.document import AnyDocument
from qoslint.usage.snapshot.records import GitWorkload


def load_git_workloads(config: Config, snapshot: str) -> dict[EvaluatedWorkload, GitWorkload]:
    """Load the project, and return the workloads of the cluster that has the file `snapshot`.

    Raises:
        QoslintError: The project cannot be loaded, or none of its clusters has the snapshot.
    """
    state = load_run(RunSpec(config, Selection((config.directory or ".",)), RANKING_NEEDS))
    users = [item for item in state.all_clusters if item.cluster.snapshot.file == snapshot]
    own = next((item for item in users if item.cluster.snapshot.is_own), None)
    if own is None:
        raise UsageError("pass --cluster with a name from `qoslint clusters --names`")
    workloads = {}
    for item in include_context(own).workloads:
        obj = item.workload.object
        if obj.file != snapshot:
            documents = (obj.document, *state.iter_deployers(obj.document))
            sources = list(dict.fromkeys(map(_name_source, documents)))
            # A complete cluster trusts its default namespace, but a script may choose another.
            is_stated = obj.has_stated_namespace and has_known_namespace(obj, own.cluster)
            workloads[item] = GitWorkload(sources, is_stated)
    return workloads


def _name_source(document: AnyDocument) -> str:
    rendered = document.source.rendered
    return rendered.target if rendered else document.source.path
