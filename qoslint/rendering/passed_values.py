"""The values that a deployer passes to a render, and those that come from a ConfigMap or Secret.

Flux passes such values with `valuesFrom`, or substitutes them in the HelmRelease or Kustomization
that declares the target. They are then in no input file of the render, but in the target itself.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress

from qoslint.core.span import walk_fields
from qoslint.renderers.errors import RenderError
from qoslint.renderers.helm.values import build_release_values
from qoslint.renderers.records import ChartSpec, HelmParameter, Overlay, ValuesLayer
from qoslint.renderers.target import RenderTarget


def format_passed_values(target: RenderTarget) -> str:
    """Return all that a target gets other than from files. Its cache key determines this text."""
    spec = target.spec
    values = [*_iter_texts(list(target.post_renderers))]
    if isinstance(spec, Overlay):
        values += _iter_texts(dict(spec.additions))
    for source in _list_values_sources(target):
        values += _iter_helm_values(source)
    return "\n".join(values)


def has_secret_values(target: RenderTarget) -> bool:
    """Return whether a release gets values from a Secret that qoslint can read."""
    return any(source.holder_kind == "Secret" for source in _list_values_sources(target))


def find_private_values(target: RenderTarget, ancestors: Iterable[RenderTarget]) -> set[str]:
    """Return the passed values that are from `valuesFrom` or from a Flux variable.

    `ancestors` are the target that renders the deployer of `target`, and so on upward.
    """
    inherited: set[str] = set()
    for ancestor in ancestors:
        inherited.update(filter(None, (ancestor.substitution.variables or {}).values()))
        inherited.update(_iter_values_from(ancestor))
    passed = format_passed_values(target) if inherited else ""
    return {*_iter_values_from(target), *(value for value in inherited if value in passed)}


def _iter_values_from(target: RenderTarget) -> Iterator[str]:
    for source in _list_values_sources(target):
        if source.holder_kind:
            yield from _iter_helm_values(source)


def _list_values_sources(target: RenderTarget) -> list[ValuesLayer | HelmParameter]:
    spec = target.spec
    if not isinstance(spec, ChartSpec):
        return []
    return [*(layer for layer in spec.layers if not layer.is_file), *spec.parameters]


def _iter_helm_values(source: ValuesLayer | HelmParameter) -> Iterator[str]:
    with suppress(RenderError):  # Helm gets nothing from an invalid source.
        if isinstance(source, ValuesLayer):
            yield from _iter_texts(build_release_values([source], (), ""))
        else:
            yield from _iter_texts(build_release_values((), [source], ""))


def _iter_texts(data: object) -> Iterator[str]:
    """Yield the strings and integers in a value, without its keys."""
    return (str(value) for _, value in walk_fields(data) if type(value) in (str, int))
