"""The entry point of discovery: one walk over the files for all clusters.

A YAML file is not always a manifest. It may be a template, a patch, or the input of a build whose
output is checked in its place. That is known for certain only after rendering, so the order is:

1. List the files, and read the layout: which directories are charts and kustomizations.
2. Parse the *plain* files, which no root kustomization reads. They may hold GitOps objects.
3. Render the targets; see `work_list`.
4. Parse the files left out in step 2 that no build used after all, and render again.
5. Give each file its final status.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain
from typing import TYPE_CHECKING, TypeAlias

from qoslint.core.fields import get_field
from qoslint.core.findings import Notice
from qoslint.core.progress import stage
from qoslint.discovery.failures import mark_unreached
from qoslint.discovery.graph import DeploymentGraph, is_sample
from qoslint.discovery.layout import (
    CHART_FILE,
    RepositoryLayout,
    classify_by_path,
    iter_ancestor_files,
    read_layout,
)
from qoslint.discovery.other_tools import CheckedInput, ToolFile, find_tool_files
from qoslint.discovery.plan import TargetStatus
from qoslint.discovery.result import (
    Discovery,
    RenderBatch,
    UnreadValue,
    build_discovery,
    has_deploying_object,
)
from qoslint.discovery.skipped_values import read_skipped_values
from qoslint.discovery.variants import ENVIRONMENT_WORD, VariantIndex
from qoslint.gitops.objects import DEPLOYING_KINDS
from qoslint.gitops.releases.file_names import is_manifest
from qoslint.render.options import RenderOptions
from qoslint.render.parsing import (
    KindFilter,
    ParsedFile,
    UnreadReason,
    get_kind,
    has_relevant_objects,
    parse_file_text,
    parse_source,
    preload_texts,
)
from qoslint.render.records import ChartSpec
from qoslint.render.target import RenderTarget
from qoslint.source.document import AnyDocument, Route, Source
from qoslint.source.encoding import NotTextError, decode_text, read_text
from qoslint.source.exclusion import build_exclude_filter
from qoslint.source.loader import AliasBudget
from qoslint.source.paths import PathSet
from qoslint.source.templates import TEMPLATE_SUFFIXES, has_bare_variable, is_ytt_template
from qoslint.source.worktree import (
    KUSTOMIZATION_FILE_NAMES,
    MANIFEST_SUFFIXES,
    STDIN,
    ManifestFile,
    SkippedFile,
    SkipReason,
    UnreadableFileError,
    WorkTree,
)
from qoslint.targets.shared_renders import SharedRenders

if TYPE_CHECKING:
    from qoslint.discovery.work_list import WorkList

_Entry: TypeAlias = ManifestFile | SkippedFile

DEFAULT_EXCLUDE = (
    "testdata/",
    "tests/",
    "!**/templates/tests/",
    "fixtures/",
    "__fixtures__/",
    "test-fixtures/",
    "**/test/e2e/",
    ".chainsaw-test/",
    ".kyverno-test/",
    "node_modules/",
    ".venv/",
)
"""Test fixtures and installed packages. `test` is omitted: it often names an environment."""

# These files can look like complete objects. Files with any other role are still read if they
# contain a workload.
_NEVER_PARSED = (UnreadReason.PATCH, UnreadReason.CHART_TEMPLATE, UnreadReason.TEST_INPUT)

_KIND = re.compile(r"""^[ \t{-]*+"?kind"?: *+["']?(\w*)""", re.MULTILINE)
_POD_SETTING = re.compile(r"""containers|\b(?:cpu|memory)["']?:""")
_HELM_RESOURCES = re.compile(r"^ {0,4}resources:\s++(?:requests|limits):", re.MULTILINE)
"""Matches the resources in Helm values. Those of Docker Compose are indented further."""

_NEVER_FOR_A_TOOL = frozenset({*_NEVER_PARSED, SkipReason.EXCLUDED, SkipReason.GIT})
_UNUSED_IF_UNREACHED = (UnreadReason.INVALID, UnreadReason.KUSTOMIZATION, UnreadReason.PATCH)


class Scanner:
    """The discovery of one revision. It keeps its renders, so that it can be asked for more."""

    @stage("reading manifests")
    def __init__(
        self,
        tree: WorkTree,
        paths: Sequence[str],
        kind_filter: KindFilter,
        options: RenderOptions,
        shared: SharedRenders,
        named: frozenset[str] = frozenset(),
    ) -> None:
        """Read the layout and the plain manifests under `paths`.

        Charts and kustomizations in parent directories count too, so that a single template or
        patch is recognized. `shared` holds the renders of other revisions. `named` holds the PATH
        arguments, which must parse and render.

        Raises:
            UsageError: `tree` cannot walk one of the paths.
        """
        self._tree, self._options, self._named = tree, options, named
        entries = _list_entries(tree, paths, options)
        self._layout = layout = read_layout(tree, _iter_layout_files(tree, paths, entries))
        self._entries = entries = [*_include_templates(entries, tree, layout, kind_filter, named)]
        self._parser = parser = _FileParser(tree, layout, kind_filter, AliasBudget())
        self._variants = VariantIndex((item.path for item in entries), options.project_directory)

        def create_work_list() -> WorkList:
            # Plain manifests need none of the renderers and resolvers that this imports.
            from qoslint.discovery.work_list import WorkList

            budget = parser.alias_budget
            return WorkList(tree, layout, options, kind_filter, budget, shared, self._variants)

        self._work_list: WorkList | None = None
        is_configured = bool(options.commands or options.remote_releases)
        if options.renderer == "none":
            self._plain = parser.parse(entries)
        elif is_configured or layout.charts or layout.kustomizations or layout.release_files:
            self._work_list = create_work_list()
            overlay_inputs = self._work_list.get_overlay_inputs() - {STDIN}
            self._plain = parser.parse(item for item in entries if item.path not in overlay_inputs)
        else:
            self._plain = parser.parse(entries)
            if any(map(has_deploying_object, self._plain.values())):
                self._work_list = create_work_list()

    @stage("rendering")
    def start_from(self, base: Scanner) -> None:
        """Reuse the discovery of another revision with the same settings, if it still holds."""
        if self._work_list is None or base._work_list is None:
            return
        entries = {item.path: item for item in self._entries}
        unused_inputs = [path for path in base._plain if path not in self._plain]
        if entries.keys() >= {*unused_inputs}:
            plain = self._plain | self._parser.parse(entries[path] for path in unused_inputs)
            if self._work_list.start_from(base._work_list, plain):
                self._plain = plain

    @stage("rendering")
    def discover(self, required: Iterable[RenderTarget] = ()) -> Discovery:
        """Render the wanted targets, those that deploy others, and all that were ever required."""
        work_list, plain = self._work_list, self._plain
        if work_list is None:
            configured = PathSet.from_paths(self._options.cluster_paths)
            graph = DeploymentGraph(configured=configured, variants=self._variants)
            batch = RenderBatch(graph=graph)
        else:
            batch = work_list.render_all(plain, required)
            # The inputs of failed builds may declare more targets.
            while remaining := _list_unread_entries(self._entries, plain, batch):
                plain.update(self._parser.parse(remaining))
                batch = work_list.render_all(plain)
            batch = work_list.finish(batch, plain, self._named)
        return _combine_files_and_renders(
            self._tree, self._entries, self._layout, plain, batch, self._named
        )

    def find_unread_values(
        self, discovery: Discovery, is_selected: Callable[[TargetStatus], bool]
    ) -> list[UnreadValue | Notice]:
        """Return the settings without effect in the selected targets. This may render again."""
        return self._work_list.find_unread_values(discovery, is_selected) if self._work_list else []


def _list_entries(tree: WorkTree, paths: Sequence[str], options: RenderOptions) -> list[_Entry]:
    is_excluded = build_exclude_filter((*DEFAULT_EXCLUDE, *options.exclude), paths)
    return [
        SkippedFile(item.path, SkipReason.EXCLUDED) if is_excluded(item.path) else item
        for item in tree.walk(paths)
    ]


def _include_templates(
    entries: Sequence[_Entry],
    tree: WorkTree,
    layout: RepositoryLayout,
    kind_filter: KindFilter,
    named: frozenset[str],
) -> Iterator[_Entry]:
    """Count templates, and PATH arguments with any suffix, as manifests if they look like one."""
    paths = {item.path for item in entries}

    def read_template(path: str) -> str:
        output, suffix = posixpath.splitext(path)
        # If `web.yaml` is committed beside `web.yaml.in`, that is what gets applied.
        is_candidate = path in named or (suffix in TEMPLATE_SUFFIXES and output not in paths)
        if not is_candidate or path in layout.release_files or classify_by_path(path, layout):
            return ""
        return read_text(tree, path) or ""

    for item in entries:
        if isinstance(item, SkippedFile) and item.reason is SkipReason.NOT_YAML:
            text = read_template(item.path)
            if _may_affect_pods(text, kind_filter):
                item = ManifestFile(item.path, len(text.encode()))
        yield item


def _may_affect_pods(text: str, kind_filter: KindFilter) -> bool:
    kinds = set(_KIND.findall(text)) if "apiVersion" in text else set()
    # A Service is relevant only if it is Knative's, which has containers.
    is_known = any(
        kind in kind_filter.relevant or kind in DEPLOYING_KINDS for kind in kinds - {"Service"}
    )
    return is_known or (bool(kinds) and _POD_SETTING.search(text) is not None)


def _has_only_other_kinds(text: str, kind_filter: KindFilter) -> bool:
    """Return whether a template states its kinds, and all are as harmless as an Ingress."""
    kinds = _KIND.findall(text)
    is_literal = bool(kinds) and all(kind and not kind.endswith("List") for kind in kinds)
    return is_literal and "apiVersion" in text and not _may_affect_pods(text, kind_filter)


def _iter_layout_files(
    tree: WorkTree, paths: Sequence[str], entries: Iterable[_Entry]
) -> Iterator[str]:
    """Yield the files that may define a chart, kustomization, release or test."""
    yield from iter_ancestor_files(tree, (path for path in paths if path != STDIN))
    for item in entries:
        if isinstance(item, ManifestFile) or (
            item.reason is SkipReason.NOT_YAML and item.path.endswith(".gotmpl")
        ):
            yield item.path


@dataclass(frozen=True)
class _FileParser:
    """A parser of the files that are not rendered."""

    tree: WorkTree
    layout: RepositoryLayout
    kind_filter: KindFilter
    alias_budget: AliasBudget

    def parse(self, entries: Iterable[_Entry]) -> dict[str, ParsedFile]:
        """Return the documents of each file, or the reason why it has none, by path."""
        texts = {item.path: _read_entry(self.tree, item, self.layout) for item in entries}
        preload_texts(text for text in texts.values() if isinstance(text, str))
        parsed = {}
        for path, text in texts.items():
            if isinstance(text, ParsedFile):
                parsed[path] = text
            else:
                parsed[path] = _parse_entry(
                    path, text, self.layout, self.kind_filter, self.alias_budget
                )
        return parsed


def _iter_values_without_chart(
    files: Mapping[str, ParsedFile], tree: WorkTree, batch: RenderBatch
) -> Iterator[tuple[str, ParsedFile]]:
    """Mark the Helm values that no target reads, which are for a chart that a script names."""
    mentioned = {file for notice in batch.notices for file in notice.subjects}
    mentioned.update(layer.file for target in batch.unresolved for layer in target.layers)
    for result in batch.results:
        if isinstance(result.target.spec, ChartSpec):
            mentioned.update(layer.file for layer in result.target.spec.layers)
    for file, parsed in files.items():
        is_template = parsed.reason is SkipReason.NOT_YAML and file.endswith(TEMPLATE_SUFFIXES)
        if not (is_template or parsed.reason is UnreadReason.NO_KIND):
            continue
        if file in mentioned or is_sample(file):
            continue
        has_values_name = re.search("values|helm|deploy", file) or ENVIRONMENT_WORD.search(file)
        if has_values_name and _HELM_RESOURCES.search(read_text(tree, file) or ""):
            yield file, ParsedFile(reason=UnreadReason.NO_CHART)


def _list_unread_entries(
    entries: Iterable[_Entry], plain: Container[str], batch: RenderBatch
) -> list[_Entry]:
    rendered = _collect_render_inputs(batch)
    return [item for item in entries if item.path not in plain and item.path not in rendered]


def _combine_files_and_renders(
    tree: WorkTree,
    entries: Sequence[_Entry],
    layout: RepositoryLayout,
    plain: Mapping[str, ParsedFile],
    batch: RenderBatch,
    named: frozenset[str],
) -> Discovery:
    """Give each file its final status, which depends on the targets that read it."""
    files = dict(plain)
    for file, reason in batch.raw_inputs.items():
        if file not in files:
            continue
        if reason is UnreadReason.UNREACHED or not classify_by_path(file, layout):
            files[file] = _withhold_objects(files[file], reason)
    unused = dict(_iter_unused_files(files, batch, named))
    rendered = _collect_render_inputs(batch)
    files |= {**unused, **rendered}
    # GitOps objects and helmfiles name all the values that they use.
    if not batch.graph.evidence and not layout.release_files:
        files |= dict(_iter_values_without_chart(files, tree, batch))

    values = (*batch.values, *read_skipped_values(tree, files, batch))
    tools = _find_other_tools(tree, entries, layout, files, batch)
    for file in tools:
        files[file] = files[file]._replace(invalid=(), reason=UnreadReason.OTHER_TOOL)

    walked = {posixpath.dirname(item.path) for item in entries}
    charts = _find_unrendered_directories(layout.charts, (CHART_FILE,), rendered)
    kustomizations = _find_unrendered_directories(
        layout.kustomizations, KUSTOMIZATION_FILE_NAMES, {*rendered, *batch.raw_inputs, *unused}
    )
    discovery = build_discovery(
        [(item.path, files[item.path]) for item in entries],
        batch,
        layout,
        charts=charts & walked,
        kustomizations=kustomizations & walked,
    )
    return discovery._replace(values=values, tools=tools)


def _find_other_tools(
    tree: WorkTree,
    entries: Sequence[_Entry],
    layout: RepositoryLayout,
    files: Mapping[str, ParsedFile],
    batch: RenderBatch,
) -> Mapping[str, ToolFile]:
    """Search the files that no target reads, or would have read."""
    handled = {STDIN, *batch.resolved_helmfiles, *batch.raw_inputs}
    for result in batch.results:
        handled.update(result.inputs)
    candidates = {
        item.path: files[item.path]
        for item in entries
        if item.path not in handled and files[item.path].reason not in _NEVER_FOR_A_TOOL
    }
    targets = [result.target for result in batch.results]
    manifests = {item.path for item in entries if isinstance(item, ManifestFile)}
    checked = CheckedInput(tree, targets, layout.kustomizations, manifests)
    return find_tool_files(candidates, checked)


def _iter_unused_files(
    plain: Mapping[str, ParsedFile], batch: RenderBatch, named: frozenset[str]
) -> Iterator[tuple[str, ParsedFile]]:
    """Mark the invalid files, components and patches that nothing deploys, which are not gaps."""
    needed = PathSet.from_paths(_iter_needed_paths(batch, named))
    for file, parsed in plain.items():
        if (
            parsed.reason in _UNUSED_IF_UNREACHED
            and batch.graph.is_unreached(Route(file))
            and not needed.contains(file)
        ):
            yield file, mark_unreached(parsed)


def _iter_needed_paths(batch: RenderBatch, named: frozenset[str]) -> Iterator[str]:
    """Yield the paths that were asked for, or that a target would have read if it had rendered."""
    yield STDIN
    yield from batch.graph.drop_entry_directories(named).paths
    yield from batch.raw_inputs
    for target in batch.unresolved:
        if batch.graph.is_unreached(target.route):
            continue
        if target.directory is not None:
            yield target.directory or "."
        for layer in target.layers:
            yield layer.file


def _withhold_objects(parsed_file: ParsedFile, reason: UnreadReason) -> ParsedFile:
    """Drop the objects of a failed target's input, which a build could change in any way."""
    if reason is UnreadReason.UNREACHED:
        invalid = tuple(replace(item, is_optional=True) for item in parsed_file.invalid)
        return ParsedFile(invalid=invalid, reason=reason)
    if not parsed_file.documents:
        return parsed_file
    return parsed_file._replace(documents=(), reason=parsed_file.reason or reason)


def _collect_render_inputs(batch: RenderBatch) -> Mapping[str, ParsedFile]:
    """Return an empty ParsedFile for each render input, whose documents are in the output."""
    files = chain.from_iterable(result.inputs for result in batch.results)
    inputs = dict.fromkeys(files, ParsedFile())
    for result in batch.results:
        for file, reason in result.unread.items():
            inputs[file] = ParsedFile(reason=reason)
    inputs.pop(STDIN, None)
    return inputs


def _find_unrendered_directories(
    directories: Iterable[str], names: Iterable[str], rendered: Container[str]
) -> set[str]:
    """Return the directories in which no file with one of `names` was a render input."""
    return {
        directory
        for directory in directories
        if not any(posixpath.join(directory, name) in rendered for name in names)
    }


def _read_entry(
    tree: WorkTree, item: ManifestFile | SkippedFile, layout: RepositoryLayout
) -> str | ParsedFile:
    """Return the text to parse, or the result for a file that is not parsed."""
    if isinstance(item, SkippedFile):
        return ParsedFile(reason=item.reason)
    reason = None if item.path == STDIN else classify_by_path(item.path, layout)
    if reason in _NEVER_PARSED:
        return ParsedFile(reason=reason)
    try:
        return decode_text(tree.read(item.path))
    except UnreadableFileError as error:
        return ParsedFile(reason=error.reason)
    except NotTextError as error:
        return ParsedFile(reason=reason or error.reason)


def _parse_entry(
    path: str,
    text: str,
    layout: RepositoryLayout,
    kind_filter: KindFilter,
    alias_budget: AliasBudget,
) -> ParsedFile:
    if path in layout.release_files and not is_manifest(text):
        return ParsedFile(reason=UnreadReason.NO_KIND)
    parsed_file = parse_file_text(path, text, kind_filter, alias_budget)
    if path == STDIN:
        return parsed_file
    if path in layout.kustomization_files:
        return _drop_kustomization(layout.kustomization_files[path], parsed_file)
    source = Source(path, path, text, is_template=True)
    parsed_file = _parse_template(source, parsed_file, kind_filter, alias_budget) or parsed_file
    if parsed_file.reason is SkipReason.TEMPLATE and _has_only_other_kinds(text, kind_filter):
        return ParsedFile(parsed_file.documents, unparsed=parsed_file.unparsed)
    reason = classify_by_path(path, layout)
    if reason is not None and not has_relevant_objects(parsed_file, kind_filter.relevant):
        return ParsedFile(reason=reason)
    if _is_unreferenced(path, parsed_file, layout, kind_filter.relevant):
        return ParsedFile(reason=UnreadReason.UNREFERENCED)
    if _is_patch(parsed_file):
        return ParsedFile(reason=UnreadReason.PATCH)
    return parsed_file


def _is_patch(parsed_file: ParsedFile) -> bool:
    """Return whether each document has a `$patch` directive, even if nothing applies the file."""
    directives = [get_field(document.data, "$patch") for document in parsed_file.documents]
    return bool(directives) and all(directives) and not parsed_file.invalid


def _parse_template(
    source: Source, as_yaml: ParsedFile, kind_filter: KindFilter, alias_budget: AliasBudget
) -> ParsedFile | None:
    """Parse a file again with placeholders, or return None if the result `as_yaml` stands."""
    if is_ytt_template(source.text):  # It is valid YAML, but its comments are code.
        template = parse_source(source, kind_filter, alias_budget)
        return None if as_yaml.invalid else template._replace(invalid=())
    is_yaml = source.path.lower().endswith(MANIFEST_SUFFIXES)
    reasons = {item.reason for item in as_yaml.invalid}
    has_expressions = reasons == {SkipReason.TEMPLATE}
    has_variables = bool(as_yaml.documents or reasons) and has_bare_variable(source.text)
    if is_yaml and not (has_expressions or has_variables):
        return None
    template = parse_source(source, kind_filter, alias_budget)
    # Placeholders in an Application would invent clusters and missing directories.
    if has_deploying_object(template):
        return None if is_yaml else ParsedFile(reason=SkipReason.TEMPLATE)
    # A syntax error that the variables do not explain stays an error.
    tolerated = len(as_yaml.invalid) if has_expressions else 0
    if is_yaml and len(template.invalid) > tolerated:
        return None
    return template


def _drop_kustomization(kustomization: ParsedFile, parsed_file: ParsedFile) -> ParsedFile:
    """Return the rest of a file whose first document is a kustomization, valid or not."""
    first = (kustomization.documents or kustomization.invalid)[0]

    def is_other(document: AnyDocument) -> bool:
        return document.number != first.number

    return ParsedFile(
        # The kustomization itself is not a cluster object.
        documents=tuple(filter(is_other, parsed_file.documents)),
        invalid=(*kustomization.invalid, *filter(is_other, parsed_file.invalid)),
        unparsed=tuple(filter(is_other, parsed_file.unparsed)),
        reason=kustomization.reason,
    )


def _is_unreferenced(
    path: str, parsed_file: ParsedFile, layout: RepositoryLayout, kinds: Container[str]
) -> bool:
    """Return whether a relevant file is next to a kustomization or patch but not applied.

    Such a file is usually a disabled patch, which can look like a complete object.
    """
    directory = posixpath.dirname(path)
    if directory not in layout.kustomizations and directory not in layout.patch_directories:
        return False
    if path in layout.references.applied:
        return False
    # Without `metadata`, it configures a tool, as the `kind: Cluster` of kind does.
    return any(
        get_kind(document.data) in kinds and get_field(document.data, "metadata")
        for document in parsed_file.documents
    )
