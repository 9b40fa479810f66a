"""The gaps that discovery leaves: targets that did not render, and files that were not read."""

from __future__ import annotations

import posixpath
import shlex
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from qoslint.core.results.findings import OBJECT
from qoslint.core.results.gaps import OR_EXCLUDE, SEE_ERROR, Gap, GapCause
from qoslint.core.results.verdicts import Fault
from qoslint.core.serialization import compute_digest
from qoslint.discovery.inference.other_tools import get_tool_advice
from qoslint.discovery.inference.variants import is_production
from qoslint.discovery.layout import CHART_FILE
from qoslint.discovery.result import Discovery
from qoslint.discovery.targets import TargetStatus
from qoslint.gitops.releases.file_names import EXEC_FETCH_COMMAND, is_helmfile_name
from qoslint.remote.references import FETCH_COMMAND
from qoslint.remote.store import FetchFailure
from qoslint.renderers.records import ChartSpec, Overlay
from qoslint.renderers.target import DirectorySpec
from qoslint.source.document import Document, InvalidDocument
from qoslint.source.files.availability import list_empty_submodules
from qoslint.source.files.paths import PathSet, find_enclosing, iter_parents
from qoslint.source.files.worktree import KUSTOMIZATION_FILE_NAMES, SkipReason, WorkTree
from qoslint.source.locations import DocumentIndex

_REMOTE_CHART = "--fetch REPOSITORY_URL/CHART:VERSION"
_PAIRING_REMEDY = (
    "To say which chart these values are for, copy the `charts` setting from {verbose_report} to "
    ".qoslint.yaml, and compare its guessed files and names with what you pass to Helm"
)
_VALUES_REMEDY = (
    "If it has Helm values, check them with `qoslint check {chart} -f {file}`, and list the file "
    "under `charts` in .qoslint.yaml"
)
_LISTED_CAUSES = (GapCause.RENDER_FAILED, GapCause.UNSUPPORTED)
_REPAIRS: Mapping[Fault | None, str] = {
    Fault.MISSING_FILE: "Correct the path, or add what is missing",
    Fault.BROKEN_INPUT: "Correct the file",
}
_SKIP_CAUSES: Mapping[str, GapCause] = {
    SkipReason.TEMPLATE: GapCause.TEMPLATE,
    SkipReason.SOPS: GapCause.SOPS,
    SkipReason.GIT_CRYPT: GapCause.GIT_CRYPT,
}
"""The reasons for skipping a file that have a remedy of their own."""


def iter_target_gaps(
    selected: Discovery,
    documents: DocumentIndex,
    tree: WorkTree,
    fetch_errors: Mapping[str, FetchFailure],
    install_errors: Sequence[str],
) -> Iterator[Gap]:
    """Yield a gap for each selected target that did not render, or only in part."""
    has_untried_source = _has_untried_source(selected)
    used_directories = {""}
    for target in selected.plan.targets:
        if target.reason is None:
            used_directories.update(iter_parents(target.files[-1]))

    failures = {(failure.gap_key, failure.route): failure for failure in reversed(selected.invalid)}
    for target in selected.plan.unrendered:
        gap = _build_target_gap(target, _digest_target(target, documents, tree))
        # A failure that is only listed keeps its own cause.
        causes = _LISTED_CAUSES if gap.cause is GapCause.STANDALONE else (gap.cause,)
        keys = [((cause, gap.subject), target.route) for cause in causes]
        failure = next((failures[key] for key in keys if key in failures), None)
        if failure and not target.blocked_by:
            # The failure's line is traced through any parent that renders the target.
            line = failure.span.start.line
            gap = replace(gap, file=failure.file, line=line, is_broken=_is_broken_file(failure))
        directory, name = posixpath.split(target.files[-1])
        is_root = name in (CHART_FILE, *KUSTOMIZATION_FILE_NAMES) and not target.declared_by
        remote = failure.remote if failure else None
        is_excludable = is_root and directory not in used_directories
        values_advice = failure.full_help if failure and failure.depends_on_values else ""
        if target.needs_program and not target.is_remote:
            yield replace(gap, cause=GapCause.NEEDS_PROGRAM, remedy=get_tool_advice("helmfile"))
        elif failure and failure.wording and not target.blocked_by:
            message = failure.message.replace(OBJECT, "it")  # Not what the renderer made of it.
            yield replace(gap, message=message, wording=failure.wording, remedy=failure.help)
        elif gap.cause is GapCause.FETCH_FAILED and remote and remote.source:
            yield _explain_download(gap, fetch_errors[remote.source.id])
        elif gap.cause is GapCause.NO_RENDERER and install_errors:
            problems = {"problem": "; ".join(install_errors)}
            yield replace(
                gap, wording="installing a renderer failed: {problem}", arguments=problems
            )
        elif gap.cause is GapCause.REMOTE and remote and remote.local_remedy:
            yield replace(
                gap,
                wording=f"deployed from {remote.url}",
                remedy=f"The same paths exist here, so {remote.local_remedy}.",
            )
        elif gap.cause is GapCause.REMOTE and not has_untried_source:
            yield replace(gap, is_unfetchable=True)
        elif gap.cause is GapCause.UNSUPPORTED and failure:
            yield replace(gap, remedy=failure.help)
        elif gap.cause is GapCause.STANDALONE and values_advice:
            yield replace(gap, remedy=values_advice)
        elif gap.cause is GapCause.STANDALONE:
            fault = failure.evidence.fault if failure and gap.is_broken else None
            ending = OR_EXCLUDE if is_excludable else "."
            yield replace(
                gap,
                remedy=SEE_ERROR + ending,
                lone_remedy=_REPAIRS[fault] + ending if fault in _REPAIRS else "",
                arguments={**gap.arguments, "exclude": f"{directory}/"},
            )
        else:
            yield gap


def _is_broken_file(failure: InvalidDocument) -> bool:
    return failure.is_broken and failure.evidence.fault.is_unavoidable


def _build_target_gap(target: TargetStatus, digest: str) -> Gap:
    assert target.reason is not None
    directories = [posixpath.dirname(file) or "." for file in target.files]
    return Gap(
        target.reason,
        target.name,
        target.definition.declared_at.file if target.definition else target.files[-1],
        message=target.failure,
        arguments={
            "paths": target.blocked_by or target.files[-1],
            "fetch": EXEC_FETCH_COMMAND if target.needs_program else FETCH_COMMAND,
            "revisions": target.revision,
        },
        digest=digest,
        inputs=(*directories, *target.inputs),
    )


def _explain_download(gap: Gap, failure: FetchFailure) -> Gap:
    """Word a gap so that all downloads with the same cause and remedy share an entry."""
    return replace(
        gap,
        message=failure.problem,
        wording=f"fetch from {{names}} failed: {failure.cause}",
        remedy=f"{failure.remedy[:1].upper()}{failure.remedy[1:]}.",
        arguments={"names": failure.host},
    )


def _digest_target(target: TargetStatus, documents: DocumentIndex, tree: WorkTree) -> str:
    """Cover all that a failed target would read. Its own digest lacks parameters and sources."""
    texts = [layer.text for layer in target.values_layers]
    declaration = documents.get(target.declared_by) if target.declared_by else None
    if isinstance(declaration, Document):
        texts.append(declaration.text)
    contents = [tree.identify(file) for file in target.inputs]
    return compute_digest(target.digest, target.comparable_failure, texts, contents)


def _has_untried_source(discovery: Discovery) -> bool:
    """Return whether `qoslint fetch` would download a source that has not failed already."""
    untried = set(discovery.plan.missing_sources)
    for document in discovery.invalid:
        if document.remote and document.reason is not GapCause.REMOTE:
            untried.discard(document.remote.source)
    return bool(untried)


def iter_submodule_gaps(selected: Discovery, tree: WorkTree) -> Iterator[Gap]:
    """Yield a gap for each uninitialized submodule that a target skips without failing."""
    kustomizations = selected.plan.layout.kustomizations
    directories = []
    for target in selected.plan.targets:
        if target.reason or not target.definition:
            continue
        match target.definition.spec:
            case ChartSpec(directory=directory):
                directories += [posixpath.join(directory, name) for name in ("charts", "templates")]
            case DirectorySpec(directory=directory, recurse=True):
                directories.append(directory)
            case Overlay(directory=directory) if directory not in kustomizations:
                directories.append(directory)  # Flux generates a kustomization with all files.
    for path in filter(PathSet.from_paths(directories).contains, list_empty_submodules(tree)):
        remedy = "Run `git submodule update --init`."
        yield Gap(
            GapCause.UNREADABLE, path, wording="submodule that is not initialized", remedy=remedy
        )


def iter_output_gaps(selected: Discovery) -> Iterator[Gap]:
    """Yield a gap for each target that rendered, but whose output does not all parse."""
    failures = {failure.gap_key: failure for failure in reversed(selected.invalid)}
    for (cause, name), failure in reversed(failures.items()):
        if cause is GapCause.INVALID_OUTPUT:
            file, digest = failure.source.path, compute_digest(failure.source.text)
            yield Gap(
                cause, name, file, message=failure.message, arguments={"paths": file}, digest=digest
            )


def iter_file_gaps(selected: Discovery, whole: Discovery, tree: WorkTree) -> Iterator[Gap]:
    """Yield a gap for each selected file that was not fully read, those for production first."""
    tool_files = selected.not_understood.get(GapCause.OTHER_TOOL, ())
    helmfiles = {posixpath.dirname(file): file for file in filter(is_helmfile_name, tool_files)}
    failed_helmfiles = _find_failed_helmfiles(whole)
    failures = {failure.gap_key: failure for failure in reversed(selected.invalid)}
    for reason, files in selected.not_understood.items():
        for file in sorted(files, key=lambda file: not is_production(file)):
            gap = build_file_gap(reason, file, tree)
            # Only helmfile can evaluate its templates for values.
            is_values_template = gap.cause is GapCause.NO_TARGET and file.endswith(".gotmpl")
            if gap.cause is GapCause.OTHER_TOOL:
                yield _attribute_to_tool(gap, file, selected)
            elif is_values_template and (root := find_enclosing(file, helmfiles)) is not None:
                yield _attribute_to_tool(gap, helmfiles[root], selected)
            elif is_values_template and find_enclosing(file, failed_helmfiles) is not None:
                yield replace(gap, cause=GapCause.RAW_INPUT)
            elif failure := failures.get((gap.cause, file)):
                line, is_broken = failure.span.start.line, _is_broken_file(failure)
                yield replace(gap, line=line, message=failure.message, is_broken=is_broken)
            else:
                yield _refine_remedy(gap, selected)


def build_file_gap(reason: str, file: str, tree: WorkTree) -> Gap:
    """Return the gap of a file. `reason` is a `GapCause` or a `SkipReason`."""
    cause = (
        reason if isinstance(reason, GapCause) else _SKIP_CAUSES.get(reason, GapCause.UNREADABLE)
    )
    directory = posixpath.dirname(file)
    return Gap(
        cause,
        file,
        file,
        wording=str(reason) if cause is GapCause.UNREADABLE else "",
        remedy="Run `git lfs pull`" + OR_EXCLUDE if reason is SkipReason.LFS else "",
        arguments={"file": shlex.quote(file), "exclude": _find_path_to_exclude(cause, file)},
        digest=tree.identify(file),
        inputs=(directory,) if cause is GapCause.KUSTOMIZATION and directory else (),
    )


def _find_path_to_exclude(cause: str, file: str) -> str:
    """Return the file, or its directory if its neighbors make no sense without it."""
    if cause == GapCause.CHART_TEMPLATE:
        return f"{file.rpartition('templates/')[0]}templates/"
    if cause == GapCause.KUSTOMIZATION and "/" in file:
        return f"{posixpath.dirname(file)}/"
    return file


def _find_failed_helmfiles(discovery: Discovery) -> set[str]:
    """Return the directories of the helmfiles that could not be evaluated."""
    directories = set()
    for target in discovery.plan.unrendered:
        if not (target.definition or target.is_remote) and is_helmfile_name(target.files[-1]):
            directories.add(posixpath.dirname(target.files[-1]))
    return directories


def _attribute_to_tool(gap: Gap, tool_file: str, discovery: Discovery) -> Gap:
    tool = discovery.tools[tool_file]
    templates = discovery.not_understood.get(GapCause.CHART_TEMPLATE, ())
    return replace(
        gap,
        cause=GapCause.OTHER_TOOL,
        wording="qoslint does not run {tools}",
        remedy=tool.remedy,
        arguments={**gap.arguments, "tools": tool.tool},
        setting=tool.setting,
        # The entry of a helmfile covers the charts that it may render.
        inputs=templates if is_helmfile_name(gap.subject) else (),
    )


def _refine_remedy(gap: Gap, discovery: Discovery) -> Gap:
    """Use what discovery knows about the content of a file."""
    file = gap.subject
    gap = replace(gap, setting=discovery.pairings.get(file, {}))
    if gap.setting and gap.cause is GapCause.UNPAIRED:
        gap = replace(gap, remedy=_PAIRING_REMEDY + OR_EXCLUDE)
    if advice := discovery.advice.get(file):
        return replace(gap, remedy=advice + OR_EXCLUDE)
    if file in discovery.possible_values:
        directory = discovery.possible_values[file]
        chart = _REMOTE_CHART if directory is None else shlex.quote(directory or ".")
        arguments = {**gap.arguments, "chart": chart}
        return replace(gap, remedy=_VALUES_REMEDY + OR_EXCLUDE, arguments=arguments)
    return gap
