"""Context from another Git repository, such as the LimitRanges that a platform team keeps.

The fetched path is discovered like a project of its own, so its charts and kustomizations are
rendered. Its documents then join those of the project, under paths that start with `git://`.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from qoslint.core.errors import UsageError
from qoslint.core.findings import Notice, NoticeKind
from qoslint.core.text import join_truncated
from qoslint.discovery.result import Discovery
from qoslint.discovery.scanner import discover_documents
from qoslint.remote.context import RemoteContext
from qoslint.render.options import RenderOptions
from qoslint.render.parsing import KindFilter
from qoslint.source.document import Document, RenderInfo
from qoslint.source.locations import FileSourceMap
from qoslint.source.paths import is_under_any
from qoslint.targets.shared_renders import SharedRenders


def add_remote_context(
    discovery: Discovery, context: RemoteContext, kind_filter: KindFilter, options: RenderOptions
) -> Discovery:
    """Return `discovery` with the documents of `context`, and a notice if any are unavailable."""
    tree = options.mounts.open(context.source.id)
    if tree is None:
        failure = options.mounts.errors.get(context.source.id)
        problem = (
            f"cannot be fetched: {failure.message}" if failure else "is not fetched. Pass --fetch"
        )
        missing = {**discovery.missing_sources, context.source: context.reference}
        return _report_gap(discovery._replace(missing_sources=missing), context, problem)

    # The project's paths mean nothing there, and --allow-exec does not extend to it.
    remote_options = RenderOptions(
        renderer=options.renderer,
        helm_version=options.helm_version,
        kubernetes=options.kubernetes,
        cache=options.cache,
        fetch=options.fetch,
        mounts=options.mounts,
    )
    try:
        found = discover_documents(
            tree, [context.path or "."], kind_filter, remote_options, SharedRenders()
        )
    except UsageError:
        return _report_gap(discovery, context, "does not exist. Correct its path")

    known = {item.source.id for item in discovery.documents}  # Two entries can overlap.
    documents = [item for item in _rename_documents(found, context) if item.source.id not in known]
    missing = dict.fromkeys(found.missing_sources, context.reference)
    discovery = discovery._replace(
        documents=(*discovery.documents, *documents),
        missing_sources={**missing, **discovery.missing_sources},
    )
    if broken := sorted({item.source.path for item in found.invalid}):
        return _report_gap(
            discovery, context, f"is incomplete: cannot read {join_truncated(broken)}"
        )
    return discovery if found.documents else _report_gap(discovery, context, "has no manifests")


def _rename_documents(found: Discovery, context: RemoteContext) -> Iterator[Document]:
    for document in found.documents:
        source = document.source
        # The kustomization that builds the path may be in a parent directory.
        is_inside = is_under_any([context.path], source.path)
        path = context.name_file(source.path) if is_inside else context.name
        source_id, rendered = context.name_file(source.id), None
        if source.rendered:
            source_map = FileSourceMap({source_id: path})
            rendered = RenderInfo(path, source_map, namespace=source.rendered.namespace)
        yield replace(document, source=source._replace(id=source_id, path=path, rendered=rendered))


def _report_gap(discovery: Discovery, context: RemoteContext, problem: str) -> Discovery:
    notice = Notice(f"Context {context.name} {problem}.", kind=NoticeKind.UNCHECKED)
    return discovery._replace(assumptions=(*discovery.assumptions, notice))
