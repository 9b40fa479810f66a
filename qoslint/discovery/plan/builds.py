"""The targets of one revision, each known by its rows until its output is needed.

Two rows describe a target. The first row has the input files and their digest. The second is keyed
by that digest, and has the `Contents` of the output. A target that was never rendered lacks the
second row, and has an estimated summary instead.

Discovery renders a target only if it may define or change other targets, and its contents are not
known. Any other target is presumed to render until loaded, even if the cache has a failure:
otherwise a cold and a warm run would have different plans.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence, Set
from dataclasses import dataclass, field, replace
from functools import cache, cached_property, partial
from typing import NamedTuple

from qoslint.core.serialization import compute_digest, register_types
from qoslint.discovery.inference.failures import list_target_inputs
from qoslint.discovery.plan.contents import Contents, describe_contents, hash_links, parse_objects
from qoslint.discovery.plan.release_values import list_releases
from qoslint.discovery.targets import PartKey
from qoslint.gitops.argocd.sources import iter_manifest_files, read_deployed_text
from qoslint.gitops.deployer_rows import DeployerRows
from qoslint.gitops.handles import ObjectHandle, ObjectOutline
from qoslint.gitops.objects import (
    DATA_KINDS,
    GITOPS_KINDS,
    DataReference,
    GitOpsObject,
    Place,
    list_data_objects,
)
from qoslint.gitops.repository import LocalRepository
from qoslint.renderers.options import RenderOptions
from qoslint.renderers.parsing import ParsedFile
from qoslint.renderers.records import ChartSpec, Overlay
from qoslint.renderers.summary import ANY_LINK, GITOPS_KEYWORDS, TargetSummary
from qoslint.renderers.target import (
    DirectorySpec,
    InlineSpec,
    RedactedDocument,
    RenderOutput,
    RenderResult,
    RenderTarget,
)
from qoslint.rendering.estimates import estimate_output, list_existing_inputs
from qoslint.rendering.local_dependencies import DEPENDENCY_FILES
from qoslint.rendering.runner import DataRequest, RenderRunner
from qoslint.source.syntax.stream import CRD_KIND

# Kustomize has a kind Kustomization too, so Flux's kind is recognized by its API group.
_DEPLOYER_KINDS = GITOPS_KINDS - DATA_KINDS - {"Kustomization"}


class DiscoveryNeeds(NamedTuple):
    """The objects, apart from GitOps objects, that other targets are known to depend on."""

    has_api_tests: bool = False
    """Whether a chart looks for CRDs."""
    data_references: frozenset[DataReference] = frozenset()


class _Inputs(NamedTuple):
    files: tuple[str, ...] = ()
    digests: tuple[tuple[str, str], ...] = (("", ""),)
    """The `file` and `digest` of each part."""
    may_lack_sources: bool = False
    """Whether a render may name a source to fetch."""
    charts: tuple[str, ...] = ()
    """The names of the charts that the target installs, and of their dependencies."""


register_types(_Inputs)


@dataclass(eq=False)
class BuildPart:
    """What is loaded as one: a file of a directory target, or else the whole output."""

    build: Build = field(repr=False)
    file: str
    digest: str
    """The identity of the output. For an uncacheable target, "" until the part is rendered."""
    contents: Contents | None = None
    estimate: TargetSummary | None = None
    rendered: RenderResult | None = None
    restored: dict[tuple[RedactedDocument, ...], RenderResult] = field(default_factory=dict)
    """The output with the data of some documents, by those documents."""
    is_loaded: bool = False
    """Whether the result of discovery includes the part's documents and failures."""
    is_needed: bool = False
    """Whether other targets may depend on the part's objects."""
    handles: list[ObjectHandle] | None = None

    @property
    def key(self) -> PartKey:
        """The key that selects the part for loading."""
        return self.build.target.id, self.file

    @property
    def summary(self) -> TargetSummary:
        """The contents of the part or, before its first render, an upper bound."""
        return self.contents.summary if self.contents else self.estimate or TargetSummary()

    @property
    def tested_groups(self) -> frozenset[str] | None:
        """The API groups that a chart may test for; None before its first render."""
        if not isinstance(self.build.target.spec, ChartSpec):
            return frozenset()
        return self.contents.tested_groups if self.contents else None

    @property
    def may_fail(self) -> bool:
        """Whether no complete render is known. The CRDs of its cluster can change a render."""
        contents = self.contents
        return contents is None or contents.is_partial or bool(contents.tested_groups)


@dataclass(eq=False)
class Build:
    """A target, and as much of its output as is loaded."""

    target: RenderTarget
    """For a target of a deployer, only its outline."""
    inputs: _Inputs
    parts: list[BuildPart] = field(default_factory=list)
    result: RenderResult | None = None
    """None if the result is out of date."""


class Builds:
    """The builds of one revision, by the id of their target."""

    def __init__(
        self,
        runner: RenderRunner,
        rows: DeployerRows,
        repository: LocalRepository,
        options: RenderOptions,
    ) -> None:
        """Start without targets."""
        self._runner, self._rows, self._recorder = runner, rows, rows.recorder
        self._checkout, self._tree = runner.context.checkout, runner.context.tree
        self._repository = repository
        self._options = options
        self._required: set[PartKey] = set()
        self.by_id: dict[str, Build] = {}
        self.declarers: dict[str, PartKey] = {}
        """The part that each rendered text with GitOps objects belongs to, by its source id."""
        self.needs = DiscoveryNeeds()
        self._referenced: set[tuple[str, str]] = set()
        self._data_links = {ANY_LINK}
        self._parse_objects = cache(parse_objects)

    def add_needs(self, results: Iterable[RenderResult], objects: Iterable[ObjectHandle]) -> None:
        """Record what the results of a round and their GitOps objects need from other targets."""
        needs = DiscoveryNeeds(
            self.needs.has_api_tests or any(result.output.tested_groups for result in results),
            self.needs.data_references.union(*(obj.outline.data_references for obj in objects)),
        )
        self._referenced = list_data_objects(needs.data_references)
        self._data_links.update(hash_links(map("/".join, self._referenced)))
        if needs != self.needs:
            self.needs = needs
            for build in self.by_id.values():
                build.result = None

    def require(self, keys: Iterable[PartKey]) -> None:
        """Load these parts with the next `describe`.

        A standalone chart's variants are loaded together, because each is the others' fallback.
        """
        for target_id, file in set(keys) - self._required:
            self._required.add((target_id, file))
            if build := self.by_id.get(target_id):
                build.result = None
                if build.target.is_standalone_chart:
                    self._require_chart(build.target.file)

    def _require_chart(self, file: str) -> None:
        self._required.add((file, ""))
        for build in self.by_id.values():
            if build.target.file == file:
                build.result = None

    def describe(self, targets: Sequence[RenderTarget]) -> list[RenderResult]:
        """Return a result for each target, which has only the loaded parts of its output."""
        builds = [*map(self._get_build, targets)]
        outdated = [build for build in dict.fromkeys(builds) if build.result is None]
        parts = [part for build in outdated for part in build.parts]
        self._render([part for part in parts if self._must_render(part)])
        for part in parts:
            part.is_needed = self._is_wanted(part) or self._is_needed(part)
        referenced = [part for part in parts if part.is_loaded and self._is_referenced(part)]
        self._restore_data(referenced, self._referenced)
        for build in outdated:
            build.result = self._build_result(build)
        return [build.result for build in builds if build.result]

    def _get_build(self, target: RenderTarget) -> Build:
        build = self.by_id.get(target.id)
        if build is None or build.target != target:
            key = *_identify_inputs(target), self._values_files_digest
            inputs = self._recorder.get_row(key, partial(self._find_inputs, target))
            build = self.by_id[target.id] = Build(target, inputs)
            for file, digest in inputs.digests:
                part = BuildPart(build, file, digest)
                part.contents = self._recorder.find_row(_identify_contents(part))
                build.parts.append(part)
        return build

    @cached_property
    def _values_files_digest(self) -> str:
        """The configured values files decide which files of a chart are inputs of each release."""
        return compute_digest(sorted(self._options.list_values_files()))

    def _find_inputs(self, outline: RenderTarget) -> _Inputs:
        [target] = self._rows.complete([outline])
        spec = target.spec
        if isinstance(spec, DirectorySpec) and not target.post_renderers:
            ids = {
                file: self._tree.identify(file)
                for file in iter_manifest_files(spec, self._repository)
            }
            files = self._recorder.search_files(
                "deployed", ids, lambda file: read_deployed_text(file, self._repository) is not None
            )
            digests = tuple((file, ids[file]) for file in files)
            return _Inputs(self._add_link_targets(files), digests)
        if isinstance(spec, InlineSpec):
            rendered = spec.document.source.rendered
            return _Inputs(rendered.inputs if rendered else (), (("", outline.digest),))
        digest = self._runner.hash_inputs(target)
        if digest is None:
            return _Inputs()
        files = list_existing_inputs(target, self._checkout)
        may_lack_sources = any(
            file.endswith(DEPENDENCY_FILES) and "repository" in (self._repository.read(file) or "")
            for file in files
        )
        if isinstance(spec, Overlay):
            found = self._checkout.find_inputs(spec)
            may_lack_sources |= bool(found.omissions or found.errors)
        releases = list_releases(spec, files, self._repository.read)
        charts = tuple(name for release in releases for name in release.charts)
        return _Inputs(self._add_link_targets(files), (("", digest),), may_lack_sources, charts)

    def _add_link_targets(self, files: Sequence[str]) -> tuple[str, ...]:
        return tuple(dict.fromkeys((*files, *filter(None, map(self._tree.resolve, files)))))

    def _is_wanted(self, part: BuildPart) -> bool:
        return self._options.wanted.contains(part.build.target.file)

    def _must_render(self, part: BuildPart) -> bool:
        """Update `part.is_loaded`, and return whether the part must be rendered now."""
        target, contents = part.build.target, part.contents
        is_required = part.key in self._required or (
            target.is_standalone_chart and (target.file, "") in self._required
        )
        # Only a render can name the missing sources.
        is_fetching = self._options.fetch.is_exhaustive and part.build.inputs.may_lack_sources
        may_fetch = is_fetching and (contents is None or contents.is_partial)
        part.is_loaded |= is_required or may_fetch or not part.digest or self._is_wanted(part)
        if part.is_loaded or contents:
            return part.is_loaded
        if not isinstance(target.spec, ChartSpec | Overlay):
            return True  # The target needs no renderer.
        part.estimate = part.estimate or self._recorder.get_row(
            ("estimate", part.digest), partial(self._estimate, target)
        )
        return self._is_needed(part)

    def _estimate(self, outline: RenderTarget) -> TargetSummary:
        return estimate_output(self._rows.complete([outline])[0], self._runner.context)

    def _is_needed(self, part: BuildPart) -> bool:
        target, summary, needs = part.build.target, part.summary, self.needs
        if not isinstance(target.spec, ChartSpec | Overlay):
            return True
        marked = (kind for word, kind in GITOPS_KEYWORDS.items() if word in summary.keywords)
        if summary.has_any_kind((*_DEPLOYER_KINDS, *marked)):
            return True
        if needs.has_api_tests and CRD_KIND in summary.kinds and not target.is_standalone_chart:
            return True
        if not needs.data_references or not summary.has_any_kind(DATA_KINDS):
            return False
        return isinstance(target.spec, Overlay) or not self._data_links.isdisjoint(summary.provides)

    def _render(self, parts: Iterable[BuildPart]) -> None:
        """Render the parts that are not rendered yet, and record their contents."""
        pending = [part for part in parts if part.rendered is None]
        with self._recorder.pause():
            targets = self._rows.complete([part.build.target for part in pending])
            whole = [item for item, part in zip(targets, pending, strict=True) if not part.file]
            digests = [part.digest for part in pending if not part.file]
            results = iter(self._runner.render(whole, digests))
            for part, target in zip(pending, targets, strict=True):
                if isinstance(target.spec, DirectorySpec) and part.file:
                    only_file = replace(target, spec=target.spec._replace(file=part.file))
                    [result] = self._runner.render([only_file])
                else:
                    result = next(results)
                self._record_contents(part, result)

    def _record_contents(self, part: BuildPart, result: RenderResult) -> None:
        part.rendered = result
        if not part.digest:
            inputs = list_target_inputs(result.target, self._checkout)
            errors = [error.message for error in result.errors]
            texts = result.output.texts or [*map(self._tree.identify, inputs)]
            part.digest = compute_digest(texts, errors)
            part.contents = self._describe_contents(result)
        elif _is_broken(result):
            # A failure is not stored: it may not recur, and a cold run would not know about it.
            part.is_loaded, part.contents = True, self._describe_contents(result)
        elif part.contents is None:
            describe = partial(self._describe_contents, result)
            part.contents = self._recorder.add_row(_identify_contents(part), describe)

    def _describe_contents(self, result: RenderResult) -> Contents:
        contents = describe_contents(result.parsed_files, self._runner.context.kind_filter)
        output = result.output
        if output.omitted:  # The omitted objects may be context.
            contents = contents._replace(summary=contents.summary._replace(provides=(ANY_LINK,)))
        return contents._replace(
            is_partial=bool(output.omitted), tested_groups=output.tested_groups
        )

    def _is_referenced(self, part: BuildPart) -> bool:
        """Return whether the output needs more than the render cache keeps of its data."""
        redacted = part.rendered.output.redacted if part.rendered else ()
        if redacted and part.build.target.has_values_from:
            return True  # An edit to the values may show only in the digest of a ConfigMap.
        return any(item.is_operator_config or item.objects & self._referenced for item in redacted)

    def _restore_data(
        self, parts: Sequence[BuildPart], names: Set[tuple[str, str]]
    ) -> list[RenderResult]:
        """Return the output of rendered parts, with the data of the named objects."""
        wanted = {part: _list_wanted_documents(part, names) for part in parts}
        requests = {
            part: DataRequest(part.rendered.target, part.digest, documents)
            for part, documents in wanted.items()
            if part.rendered and documents not in part.restored
        }
        with self._recorder.pause():
            results = self._runner.restore_data([*requests.values()])
        for part, result in zip(requests, results, strict=True):
            part.restored[wanted[part]] = result
        return [part.restored[wanted[part]] for part in parts]

    def _build_result(self, build: Build) -> RenderResult:
        parts = build.parts
        digest = compute_digest([part.digest for part in parts])
        loaded = [self._get_loaded(part) for part in parts if part.is_loaded]
        if loaded and not parts[0].file:
            return loaded[0]._replace(digest=digest)
        known = [(part, part.contents) for part in parts if part.contents and part.is_needed]
        tested_groups = frozenset[str]().union(*(item.tested_groups for _, item in known))
        return RenderResult(
            build.target,
            build.inputs.files,
            parsed_files=tuple(parsed for result in loaded for parsed in result.parsed_files),
            output=RenderOutput(tested_groups=tested_groups),
            unread={part.file: item.reason for part, item in known if part.file and item.reason},
            is_skipped=len(loaded) < len(parts),
            digest=digest,
        )

    def _get_loaded(self, part: BuildPart) -> RenderResult:
        if self._is_referenced(part):
            return self._restore_data([part], self._referenced)[0]
        assert part.rendered is not None
        return part.rendered

    def parse_part(self, part: BuildPart) -> Sequence[ParsedFile]:
        """Return the documents of a part, without marking the part as loaded."""
        self._render([part])
        assert part.rendered is not None
        return part.rendered.parsed_files

    def iter_declaring_inputs(self, target: RenderTarget) -> Iterator[str]:
        """Yield the inputs of the part that renders a target's deployer, and so on upward."""
        seen = set()
        while target.declared_by and (key := self.declarers.get(target.declared_by[0])):
            if key in seen:  # An Application can deploy itself.
                return
            seen.add(key)
            target_id, file = key
            build = self.by_id[target_id]
            yield from (file,) if file else build.inputs.files
            target = build.target

    def list_parts(self, results: Iterable[RenderResult]) -> list[BuildPart]:
        """Return the parts of the targets that `describe` gave these results for."""
        return [part for result in results for part in self.by_id[result.target.id].parts]

    def iter_objects(self, results: Iterable[RenderResult]) -> Iterator[ObjectHandle]:
        """Yield the GitOps objects in the output of the targets, loaded or not."""
        for part in self.list_parts(results):
            if part.is_needed and part.contents and part.contents.objects:
                if part.handles is None:
                    part.handles = list(self._iter_handles(part, part.contents))
                yield from part.handles

    def _iter_handles(self, part: BuildPart, contents: Contents) -> Iterator[ObjectHandle]:
        target = part.build.target
        # The key omits the target's values, which affect an object only through its text.
        parent = compute_digest(replace(target, spec=Overlay(target.directory), digest=""))
        for name, outlines in contents.objects:
            source_id = target.get_source_id(name)
            self.declarers[source_id] = part.key
            place = Place(target.file, source_id, str(target.route.ends))
            for index, outline in enumerate(outlines):
                # A redacted text does not show an edit to data, and a ResourceSet has the inputs.
                needs_part = outline.kind in DATA_KINDS or outline.kind == "ResourceSet"
                part_digest = part.digest if needs_part else ""
                key = f"{parent} {name} {outline.digest} {part_digest}"
                namespace = outline.namespace or target.namespace or None
                load = partial(self._load_object, part, name, outline, index)
                yield ObjectHandle(outline, place, namespace, key, load)

    def _load_object(
        self, part: BuildPart, name: str, outline: ObjectOutline, index: int
    ) -> GitOpsObject:
        self._render([part])
        result = part.rendered
        assert result is not None
        if outline.kind in DATA_KINDS and not outline.is_cluster_secret and result.output.redacted:
            # The objects that Flux reads share one result, so that the text is parsed once.
            [result] = self._restore_data([part], {*self._referenced, (outline.kind, outline.name)})
        source = next((source for source in result.sources if source.name == name), None)
        objects = self._parse_objects(source) if source else []
        if index >= len(objects) or objects[index].kind != outline.kind:
            self._recorder.store.discard()
        return objects[index]


def _list_wanted_documents(
    part: BuildPart, names: Set[tuple[str, str]]
) -> tuple[RedactedDocument, ...]:
    """Return the redacted documents that have, or may have, a named object, or an operator's."""
    redacted = part.rendered.output.redacted if part.rendered else ()
    return tuple(
        item
        for item in redacted
        if item.objects & names
        or item.is_operator_config
        or item.may_be_looked_up
        or item.depends_on_variables
    )


def _identify_inputs(target: RenderTarget) -> tuple[object, ...]:
    """Return what `compute_cache_key` takes from a target. Other targets can share the row."""
    variables = target.substitution.is_complete, target.substitution.uses_defaults
    return "inputs", target.spec, target.digest, variables, target.post_renderers and target.id


def _identify_contents(part: BuildPart) -> str:
    # Deployers skip different objects, and a file is parsed under its name.
    target = part.build.target
    deployer = target.deployer, target.apply_method
    return compute_digest("contents", part.digest, part.file, deployer, target.namespace)


def _is_broken(result: RenderResult) -> bool:
    """Return whether a render failed, in whole or in part, other than for a remote source."""
    if result.errors or any(error.remote is None for error in result.output.omitted):
        return True
    return any(parsed.has_syntax_error for parsed in result.parsed_files)
