"""The `exclude` setting for errors in files that may not be in use."""

from __future__ import annotations

import json
import posixpath
from collections.abc import Iterable, Iterator
from itertools import chain

from qoslint.core.findings import Notice, NoticeKind, Severity
from qoslint.core.verdicts import DeploymentStatus
from qoslint.engine.runner import Violation
from qoslint.project.error_evidence import find_subject_document
from qoslint.project.selection.types import get_route
from qoslint.project.state import ProjectState
from qoslint.source.exclusion import format_exclude_pattern
from qoslint.source.remote import is_mounted
from qoslint.source.worktree import KUSTOMIZATION_FILE_NAMES

_UNKNOWN_USE = (
    DeploymentStatus.ENTRY_POINT,
    DeploymentStatus.UNREACHED,
    DeploymentStatus.IN_USE,
    DeploymentStatus.STANDALONE,
)
_MAX_PATTERNS = 10


def suggest_error_exclusion(
    violations: Iterable[Violation], state: ProjectState
) -> Iterator[Notice]:
    """Yield one hint for all errors in targets that nothing is known to deploy.

    The hint is only for full runs: nobody should hide a file that they edit from the gate.
    """
    paths: set[str] = set()
    for violation in chain.from_iterable((item, *item.explained_errors) for item in violations):
        evidence = violation.evidence
        is_optional = evidence is not None and evidence.deployment_status in _UNKNOWN_USE
        if is_optional and violation.severity is Severity.ERROR:
            paths.update(_list_paths(violation, state))

    # Without a project there is no configuration, and excluding the project leaves nothing.
    paths = set(map(state.discovery.plan.graph.variants.to_project_path, paths)) - {"", "/"}
    if not paths or state.config.directory is None:
        return
    listed = [format_exclude_pattern(path) for path in sorted(paths)[:_MAX_PATTERNS]]
    patterns = json.dumps(listed, ensure_ascii=False)
    message = (
        f"If the files with errors are not deployed, add `exclude: {patterns}` to .qoslint.yaml."
    )
    if len(paths) > _MAX_PATTERNS:
        message += f" Run again for the other {len(paths) - _MAX_PATTERNS}."
    yield Notice(message, kind=NoticeKind.HINT)


def _list_paths(violation: Violation, state: ProjectState) -> list[str]:
    """Return the files and directories to exclude. A directory ends with a slash."""
    document = find_subject_document(violation, state)
    if document is None or (state.config.file and document.source.path == state.config.file.name):
        return []
    route, rendered, file = get_route(document), document.source.rendered, violation.location.file
    if not _is_build_file(route.file):
        return [route.file]
    for target in state.discovery.plan.targets:
        is_environment = bool(route.variant) and target.route == route
        if is_environment and any(layer.file == file for layer in target.values_layers):
            return [file]

    files = [route.file]
    if rendered and not file.startswith(f"{posixpath.dirname(route.file)}/"):
        # The error is in a base, which is checked on its own once its overlay is excluded.
        files += (item for item in rendered.inputs if _is_build_file(item) and not is_mounted(item))
    return [f"{posixpath.dirname(item)}/" for item in files]


def _is_build_file(file: str) -> bool:
    return posixpath.basename(file) in ("Chart.yaml", *KUSTOMIZATION_FILE_NAMES)
