"""Render failures that are due to this clone: a locked file, an LFS pointer or a submodule."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.results.verdicts import Fault
from qoslint.renderers.errors import RenderError
from qoslint.renderers.helm.charts import iter_declared_dependencies
from qoslint.renderers.kustomize.missing_files import find_stubbable_files
from qoslint.renderers.records import ChartSpec, Overlay
from qoslint.renderers.target import RenderTarget
from qoslint.rendering.checkout import Checkout
from qoslint.source.files.availability import UnavailablePath, explain_unavailable, find_stand_in
from qoslint.source.files.worktree import WorkTree


def blame_unavailable_input(
    target: RenderTarget, error: RenderError, checkout: Checkout, tree: WorkTree
) -> RenderError:
    """Return an error about the input that this clone lacks, if there is one, or else `error`."""
    if error.remote:
        return error
    suspects = (
        [error.missing_file] if error.missing_file else _iter_parsed_inputs(target, checkout, tree)
    )
    if path := explain_unavailable(tree, suspects):
        return build_unavailable_error(path, error.file, error.line)
    return error


def build_unavailable_error(path: UnavailablePath, file: str, line: int) -> RenderError:
    """Return the error of a target that needs the path, at the given line."""
    return RenderError(path.message, file, line, fault=Fault.UNAVAILABLE, advice=path.advice)


def _iter_parsed_inputs(target: RenderTarget, checkout: Checkout, tree: WorkTree) -> Iterator[str]:
    """Yield the paths without whose real content a render must fail."""
    charts: tuple[str, ...] = ()
    if isinstance(target.spec, ChartSpec):
        charts = (target.directory,)
    elif isinstance(target.spec, Overlay):
        inputs = checkout.find_inputs(target.spec)
        charts = inputs.charts
        locked = [file for file in inputs.files if find_stand_in(tree, file)]
        stubs = find_stubbable_files(inputs, locked, checkout.read_text)
        yield from (file for file in inputs.files if not (stubs and file in stubs.files))
    for chart in charts:
        yield from checkout.list_chart_files(chart)
        for _, _, dependency in iter_declared_dependencies(chart, checkout.read_text):
            if directory := dependency.resolve_directory(chart):
                yield directory
