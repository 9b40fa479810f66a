"""The rows of the stored plan that say which targets a deployer has.

The plan holds no document data, so such a row has only the *outline* of each target: the target
with a digest in place of its values, patches and variables. An outline is enough to find the
cluster and to detect a change. Before a render, the deployer is resolved again to *complete* the
outline.

Resolving loads objects, and loading an object completes the object's own target. A target can also
render the objects that define it, as with the Flux Operator:

    round 1   Kustomization apps has a source that is not in Git
    round 2   its output has the HelmRelease flux-instance
    round 3   that chart renders the source of apps, which resolves to the same outline as before

So an outline is always completed as in its first round. That round saw only the output of earlier
rounds, and its row names the objects used. Each step of a completion therefore goes back at least
one round, and the last step reads a file.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import cache
from typing import Any, TypeAlias, TypeVar

from qoslint.core.results.findings import Notice, NoticeKind
from qoslint.core.serialization import compute_digest, register_constant, register_types
from qoslint.core.span import FileLine
from qoslint.gitops.go_templates import GoTemplateEngine
from qoslint.renderers.parsing import UnreadReason
from qoslint.renderers.records import ChartSpec, Overlay, ValuesLayer
from qoslint.renderers.target import (
    ApplicationPart,
    DirectorySpec,
    InlineSpec,
    MissingPath,
    PostRenderer,
    RenderTarget,
    Substitution,
    TargetSpec,
    UnresolvedRelease,
    UnresolvedTarget,
)
from qoslint.source.document import ApplyMethod, Document, ListedDirectory, RemoteDependency, Source
from qoslint.source.files.recorder import Recorder

_Target = TypeVar("_Target", bound=RenderTarget | UnresolvedTarget)
Job: TypeAlias = tuple[tuple[object, ...], Callable[[], Iterable[object]]]
"""The key of a row, and a function that yields its targets, notices and other records."""

_OMITTED_DOCUMENT = Document(Source("", "", ""), 0, 0, None)

register_constant("Document", _OMITTED_DOCUMENT)
register_types(RenderTarget, UnresolvedTarget, Notice, NoticeKind, FileLine, RemoteDependency)
register_types(ChartSpec, Overlay, DirectorySpec, InlineSpec, ValuesLayer, UnreadReason)
register_types(ListedDirectory)
register_types(ApplicationPart, ApplyMethod, MissingPath, Substitution, UnresolvedRelease)


class DeployerRows:
    """The outlines of the targets of one revision, and the jobs that complete them."""

    def __init__(self, recorder: Recorder, templates: GoTemplateEngine) -> None:
        """Store the arguments. The functions of jobs may render with `templates`."""
        self.recorder = recorder
        self._templates = templates
        self._origins: dict[object, tuple[Callable[[], Sequence[object]], int]] = {}
        """For each outline, the first job that yielded it, and the index in that job's output."""

    def resolve(self, jobs: Sequence[Job]) -> list[Any]:
        """Return the jobs' output, with outlines for targets. Only jobs with stale rows run."""
        rows = self._templates.run(self._get_row, jobs)
        if not self._templates.is_reliable:
            self.recorder.store.is_reliable = False
        return [item for row in rows for item in row]

    def _get_row(self, job: Job) -> Sequence[object]:
        key, resolve = job
        list_items = cache(lambda: list(resolve()))
        row = self.recorder.get_row(key, lambda: [*map(_to_outline, list_items())])
        for position, item in enumerate(row):
            if isinstance(item, RenderTarget | UnresolvedTarget):
                self._origins.setdefault(_build_outline_key(item), (list_items, position))
        return row

    def complete(self, targets: Sequence[_Target]) -> list[_Target]:
        """Return the targets with their data. A target that is complete is returned unchanged.

        Raises:
            StalePlanError: A deployer no longer has the target.
        """
        with self.recorder.pause():
            return self._templates.run(self._complete_target, targets)

    def _complete_target(self, outline: Any) -> Any:  # noqa: ANN401 - either type of target
        if not outline.digest:
            return outline
        list_items, position = self._origins[_build_outline_key(outline)]
        full = next(iter(list_items()[position:]), None)
        if isinstance(full, UnresolvedTarget) and isinstance(outline, UnresolvedTarget):
            return _restore_unresolved(outline, full)
        if not isinstance(full, RenderTarget) or type(full.spec) is not type(outline.spec):
            self.recorder.store.discard()
        return _restore_target(outline, full)


def _restore_target(outline: RenderTarget, full: RenderTarget) -> RenderTarget:
    """Undo `_to_outline`. Other fields, such as the doubts, may have changed in a later round."""
    spec = full.spec
    if isinstance(spec, ChartSpec) and isinstance(outline.spec, ChartSpec):
        # The version and the APIs depend on the cluster, and are set after resolution.
        kubernetes, apis = outline.spec.kubernetes, outline.spec.api_versions
        spec = spec._replace(kubernetes=kubernetes, api_versions=apis)
    return replace(
        outline,
        spec=spec,
        post_renderers=full.post_renderers,
        substitution=full.substitution,
        version_field=full.version_field,
        patch_fields=full.patch_fields,
        digest="",
    )


def _restore_unresolved(outline: UnresolvedTarget, full: UnresolvedTarget) -> UnresolvedTarget:
    return replace(
        outline,
        message=full.message,
        remote=full.remote,
        release=full.release,
        field=full.field,
        digest="",
    )


def _build_outline_key(outline: RenderTarget | UnresolvedTarget) -> object:
    namespace = outline.namespace if isinstance(outline, RenderTarget) else None
    route = outline.route.ends
    return outline.name, route, outline.line, outline.declared_by, namespace, outline.digest


def _to_outline(item: object) -> object:
    if isinstance(item, RenderTarget):
        spec, data = _outline_spec(item.spec)
        digest = compute_digest(spec, data, item.post_renderers, item.substitution.variables)
        post_renderers: tuple[PostRenderer, ...] = ({},) * len(item.post_renderers)
        return replace(
            item,
            spec=spec,
            post_renderers=post_renderers,
            substitution=item.substitution._replace(variables=None),
            version_field=None,
            patch_fields=(),
            digest=digest,
        )
    if isinstance(item, UnresolvedTarget):
        layers = tuple(map(_outline_layer, item.release.layers))
        values = (
            [layer.text for layer in layers],
            item.release.parameters,
            item.release.unread_after,
        )
        return replace(
            item,
            message="",
            remote=item.remote and RemoteDependency(""),
            release=item.release._replace(layers=layers, parameters=()),
            field=None,
            digest=compute_digest(item.message, item.remote, values, item.patch_digest),
        )
    return item


def _outline_spec(spec: TargetSpec) -> tuple[TargetSpec, object]:
    """Return a spec without its data, and that data."""
    match spec:
        case ChartSpec():
            layers = tuple(map(_outline_layer, spec.layers))
            return spec._replace(layers=layers, parameters=()), spec.parameters
        case Overlay():
            outline = spec._replace(additions=dict.fromkeys(spec.additions), addition_origins={})
            return outline, (spec.additions, spec.addition_origins)
        case InlineSpec():
            rendered = spec.document.source.rendered
            outline_spec = spec._replace(document=_OMITTED_DOCUMENT, manifests=())
            return outline_spec, (spec.manifests, rendered and rendered.inputs)
    return spec, None


def _outline_layer(layer: ValuesLayer) -> ValuesLayer:
    layer = layer._replace(text=compute_digest(layer.text, layer.omitted), omitted=(), templates=())
    # The line in a rendered text changes with the preceding objects, and locates nothing.
    return layer._replace(document=_OMITTED_DOCUMENT, line=0) if layer.document else layer
