"""The `exclude` setting for errors in files that may not be in use.

Once an overlay is excluded, its bases are checked on their own. So if `prod` includes `web` and
`db`, and the error is in `db`, the setting has `prod/` and `db/`. If `web` is inside `prod`, it
has `prod/kustomization.yaml` instead of the directory.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain, filterfalse
from posixpath import dirname

from qoslint.config.corrections import Correction, format_corrections
from qoslint.core.fields import get_str
from qoslint.core.results.findings import Notice, NoticeKind, Severity
from qoslint.core.results.verdicts import DeploymentStatus
from qoslint.discovery.targets import Plan
from qoslint.engine.runner import Violation
from qoslint.project.evidence.error_evidence import find_subject_document
from qoslint.project.placement.entries import ConfigEntries
from qoslint.project.placement.readers import Readers, get_source, is_build_file
from qoslint.project.selection.types import get_route
from qoslint.project.state import ProjectState
from qoslint.renderers.kustomize.references import walk_includes
from qoslint.source.document import Document, InvalidDocument, Route
from qoslint.source.files.exclusion import build_exclude_filter, format_exclude_pattern
from qoslint.source.files.paths import find_enclosing, iter_parents
from qoslint.source.files.remote import is_mounted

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
    errors = []
    for violation in chain.from_iterable((item, *item.explained_errors) for item in violations):
        if violation.severity is Severity.ERROR:
            errors.append(violation)
    if not errors or state.config.directory is None:  # Only a project has a configuration.
        return
    is_excluded = build_exclude_filter(state.config.rendering.exclude, ())
    found = tuple(filterfalse(is_excluded, _list_paths(errors, state)))
    if any(entry.startswith(found) for entry in state.config.local_context):
        return  # What builds the context is read even if it is excluded.
    variants = state.discovery.plan.graph.variants
    paths = {variants.to_project_path(path) for path in found if variants.is_inside_project(path)}
    if not paths or paths & {"", "/"}:  # Excluding the project leaves nothing.
        return
    listed = [format_exclude_pattern(path) for path in sorted(paths)[:_MAX_PATTERNS]]
    correction = Correction("exclude", listed, ConfigEntries(state.config).has_key("exclude"))
    message = f"If the files with errors are not deployed, {format_corrections([correction])}."
    if len(paths) > _MAX_PATTERNS:
        message += f" Run again for the other {len(paths) - _MAX_PATTERNS}."
    yield Notice(message, kind=NoticeKind.HINT)


def _list_paths(errors: Sequence[Violation], state: ProjectState) -> set[str]:
    """Return the files and directories to exclude. A directory ends with a slash."""
    plan, configured = state.discovery.plan, set(_iter_configuration_files(state))
    deployed = {(item.rule.page.code, item.location) for item in errors if not _is_optional(item)}
    roots, files, routes = set[str](), set[str](), set[Route]()
    for error in errors:
        document, file = find_subject_document(error, state), error.location.file
        is_deployed = (error.rule.page.code, error.location) in deployed
        if document and not is_deployed and file not in configured:
            root, *bases = _trace_error(file, document, state)
            roots.add(root)
            files.update((root, *bases))
            routes.add(get_route(document))
    if _has_healthy_environment(roots, routes, plan):
        return set()

    builds = _list_builds(plan.layout.kustomization_files - files, plan)
    # What a healthy kustomization includes is still checked only through that kustomization.
    used = set(walk_includes(builds, plan.layout.kustomizations))
    unused = {file for file in files if _get_input_path(file) not in used}
    readers, failing = Readers(plan), set(map(get_source, routes))
    kept = builds.union(*map(iter_parents, (*builds, *configured)))

    def is_kept(path: str) -> bool:
        """Return whether something else needs a file, or a file in a directory."""
        others = readers.find_readers(path) - failing
        return path in kept or any(map(readers.is_target, others))

    excluded = roots.union(filterfalse(is_kept, unused)) - configured
    return _widen_to_directories(excluded, is_kept, plan)


def _has_healthy_environment(files: set[str], failing: set[Route], plan: Plan) -> bool:
    """Return whether one of the files declares an environment that renders without an error."""
    environments = {(route.file, route.variant) for route in failing}
    routes = (item.route for item in plan.targets if not item.reason)
    return any(i.file in files and (i.file, i.variant) not in environments for i in routes)


def _list_builds(kustomization_files: Iterable[str], plan: Plan) -> set[str]:
    """Return the directories of the kustomizations that can be built on their own."""
    directories, contents = map(dirname, kustomization_files), plan.layout.kustomizations
    return {path for path in directories if get_str(contents, path, "kind") != "Component"}


def _widen_to_directories(
    files: Iterable[str], is_kept: Callable[[str], bool], plan: Plan
) -> set[str]:
    """Replace the file of each chart or kustomization with its directory, unless that is kept."""
    paths = set()
    for file in files:
        path = _get_input_path(file)
        if path == file:
            paths.add(file)
        elif not is_kept(path):
            paths.add(f"{path}/")
        elif path in plan.layout.kustomizations:
            paths.add(file)
        else:
            return set()  # A chart can only be excluded with everything in its directory.
    directories = {path.removesuffix("/") for path in paths}
    return {path for path in paths if find_enclosing(path.rstrip("/"), directories) is None}


def _get_input_path(file: str) -> str:
    return dirname(file) if is_build_file(file) else file


def _trace_error(file: str, document: Document | InvalidDocument, state: ProjectState) -> list[str]:
    """Return the file that declares a document's target, and its inputs that lead to `file`."""
    route, rendered, plan = get_route(document), document.source.rendered, state.discovery.plan
    if not (rendered and is_build_file(route.file)):
        return [route.file]
    inputs = {file} if isinstance(document, InvalidDocument) else set()
    for target in (item for item in plan.targets if item.route == route):
        if route.variant and any(layer.file == file for layer in target.values_layers):
            return [file]
        inputs.update(filterfalse(is_mounted, target.inputs))
    builds = {dirname(item): item for item in inputs if is_build_file(item)}
    goals = {file, find_enclosing(file, builds)}
    files = [route.file, *inputs & {file}]
    for directory, build_file in builds.items():
        if not goals.isdisjoint(walk_includes([directory], plan.layout.kustomizations)):
            files.append(build_file)
    return files


def _is_optional(error: Violation) -> bool:
    return error.evidence is not None and error.evidence.deployment_status in _UNKNOWN_USE


def _iter_configuration_files(state: ProjectState) -> Iterator[str]:
    if state.config.file:
        yield state.config.file.name
    for node in chain.from_iterable(spec.nodes for spec in state.config.clusters):
        yield node.ref.object.source
        yield from (setting.ref.object.source for setting in node.kubelet.values())
