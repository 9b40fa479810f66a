"""The rows of the stored plan that say which targets a deployer has.

The plan holds no document data, so such a row has only the *outline* of each target: the target
with a digest in place of its values, patches and variables. That is enough to find its cluster and
to tell whether it changed. To render it, the deployer is resolved again.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any, TypeAlias, TypeVar

from qoslint.core.findings import Notice, NoticeKind
from qoslint.core.serialization import compute_digest, register_constant, register_types
from qoslint.core.span import FileLine
from qoslint.gitops.go_templates import GoTemplateEngine
from qoslint.render.parsing import UnreadReason
from qoslint.render.records import ChartSpec, Overlay, ValuesLayer
from qoslint.render.target import (
    DirectorySpec,
    InlineSpec,
    PostRenderer,
    RenderTarget,
    TargetSpec,
    UnresolvedTarget,
)
from qoslint.source.document import Document, RemoteDependency, Source
from qoslint.source.recorder import Recorder

_Target = TypeVar("_Target", bound=RenderTarget | UnresolvedTarget)
Job: TypeAlias = tuple[tuple[object, ...], Callable[[], Iterable[object]]]
"""The key of a row, and a function that yields its targets, notices and other records."""

_OMITTED_DOCUMENT = Document(Source("", "", ""), 0, 0, None)

register_constant("Document", _OMITTED_DOCUMENT)
register_types(RenderTarget, UnresolvedTarget, Notice, NoticeKind, FileLine, RemoteDependency)
register_types(ChartSpec, Overlay, DirectorySpec, InlineSpec, ValuesLayer, UnreadReason)


@dataclass(eq=False)
class _Deployer:
    resolve: Callable[[], Iterable[object]]
    items: list[object] | None = None
    """What `resolve` yielded, if this run has called it."""
    is_running: bool = False

    def compute_items(self) -> list[object]:
        if self.items is None:
            self.is_running = True
            try:
                self.items = list(self.resolve())
            finally:
                self.is_running = False
        return self.items


class DeployerRows:
    """The outlines of the targets of one revision, and the means to complete them."""

    def __init__(self, recorder: Recorder, templates: GoTemplateEngine) -> None:
        """Store the arguments. The functions of jobs may render with `templates`."""
        self.recorder = recorder
        self._templates = templates
        self._deployers: dict[int, _Deployer] = {}
        """By the identity of the result of their row, which the store keeps alive."""
        self._positions: dict[object, list[tuple[_Deployer, int]]] = defaultdict(list)
        """The deployers that have given each outline, in the order of the rounds."""

    def resolve(self, jobs: Sequence[Job]) -> list[Any]:
        """Return what the jobs yield, with an outline for each target. Few of them need to run."""
        rows = self._templates.run(self._get_row, jobs)
        if not self._templates.is_reliable:
            self.recorder.store.is_reliable = False
        return [item for row in rows for item in row]

    def _get_row(self, job: Job) -> Sequence[object]:
        key, resolve = job
        fresh = _Deployer(resolve)
        row = self.recorder.get_row(key, lambda: [*map(_outline, fresh.compute_items())])
        known = self._deployers.get(id(row))
        if fresh.items is None and known and known.items is not None:
            return row
        self._deployers[id(row)] = fresh
        for position, item in enumerate(row):
            if isinstance(item, RenderTarget | UnresolvedTarget):
                self._positions[_identify(item)].append((fresh, position))
        return row

    def complete(self, targets: Sequence[_Target]) -> list[_Target]:
        """Return the targets with their data. One that is no outline is returned as it is.

        Raises:
            StalePlanError: A deployer no longer has the target.
        """
        with self.recorder.pause():
            return self._templates.run(self._complete_target, targets)

    def _complete_target(self, outline: Any) -> Any:  # noqa: ANN401 - either type of target
        if not outline.digest:
            return outline
        # A deployer can be in the output of its own target. An earlier round then has another copy.
        candidates = reversed(self._positions[_identify(outline)])
        deployer, position = next(item for item in candidates if not item[0].is_running)
        full = next(iter(deployer.compute_items()[position:]), None)
        if isinstance(full, UnresolvedTarget) and isinstance(outline, UnresolvedTarget):
            return full
        if not isinstance(full, RenderTarget) or type(full.spec) is not type(outline.spec):
            self.recorder.store.discard()
        if isinstance(full.spec, ChartSpec) and isinstance(outline.spec, ChartSpec):
            # These depend on the cluster, and are set after resolution.
            kubernetes, apis = outline.spec.kubernetes, outline.spec.api_versions
            return full._replace(spec=full.spec._replace(kubernetes=kubernetes, api_versions=apis))
        return full


def _identify(outline: RenderTarget | UnresolvedTarget) -> object:
    namespace = outline.namespace if isinstance(outline, RenderTarget) else None
    return outline.name, outline.route, outline.line, outline.declared_by, namespace, outline.digest


def _outline(item: object) -> object:
    if isinstance(item, RenderTarget):
        spec, data = _outline_spec(item.spec)
        digest = compute_digest(spec, data, item.post_renderers, item.variables)
        post_renderers: tuple[PostRenderer, ...] = ({},) * len(item.post_renderers)
        return item._replace(
            spec=spec,
            post_renderers=post_renderers,
            variables=None,
            version_field=None,
            digest=digest,
        )
    if isinstance(item, UnresolvedTarget):
        layers = tuple(map(_outline_layer, item.layers))
        return item._replace(
            message="",
            remote=item.remote and RemoteDependency(""),
            layers=layers,
            field=None,
            digest=compute_digest(item.message, item.remote, [layer.text for layer in layers]),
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
    layer = layer._replace(text=compute_digest(layer.text))
    # The line in a rendered text changes with the objects before it, and locates nothing.
    return layer._replace(document=_OMITTED_DOCUMENT, line=0) if layer.document else layer
