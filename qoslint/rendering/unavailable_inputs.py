"""Render failures that are due to this clone: a locked file, an LFS pointer or a submodule."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.results.verdicts import Fault
from qoslint.renderers.errors import RenderError
from qoslint.renderers.helm.charts import iter_declared_dependencies
from qoslint.renderers.kustomize.inputs import DIRECTORY_ROLES
from qoslint.renderers.kustomize.missing_files import find_stubbable_files
from qoslint.renderers.records import ChartSpec, Overlay
from qoslint.renderers.target import RenderTarget
from qoslint.rendering.checkout import Checkout
from qoslint.source.files.availability import UnavailablePath, explain_unavailable, find_stand_in
from qoslint.source.files.worktree import KUSTOMIZATION_FILE_NAMES, WorkTree


def blame_unavailable_input(
    target: RenderTarget, error: RenderError, checkout: Checkout, tree: WorkTree
) -> RenderError:
    """Return an error about what this clone or a listed directory lacks, or else `error`."""
    if error.remote:
        return error
    suspects = (
        [error.missing_file] if error.missing_file else _iter_parsed_inputs(target, checkout, tree)
    )
    if path := explain_unavailable(tree, suspects):
        return build_unavailable_error(path, error.file, error.line)
    return _describe_directory(target, error, checkout, tree)


def _describe_directory(
    target: RenderTarget, error: RenderError, checkout: Checkout, tree: WorkTree
) -> RenderError:
    """Reword an error if its missing file is a directory, which only the build's copy lacks."""
    if not isinstance(target.spec, Overlay) or error.fault is not Fault.MISSING_FILE:
        return error
    inputs = checkout.find_inputs(target.spec).files
    # Without its load restriction, as under Flux, Kustomize has other words for a missing path.
    opened = (item for item in inputs if f"open {item}: no such file" in error.message)
    missing = error.missing_file or next(opened, "")
    path = tree.resolve(missing) if missing else None
    if not (path and tree.is_directory(path)):
        return error
    if inputs.get(missing) not in DIRECTORY_ROLES:
        message = f"'{missing}' is a directory, but this entry needs a file"
    elif not any(checkout.hash_file(f"{path}/{name}") for name in KUSTOMIZATION_FILE_NAMES):
        message = f"directory '{missing}' has no kustomization.yaml"
    else:
        return error  # `blame_base` says why the kustomization cannot be read.
    return error.reword(message)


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
