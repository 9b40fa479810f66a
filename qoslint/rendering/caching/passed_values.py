"""The values that a deployer passes to a render, which may be the data of a ConfigMap or Secret.

Flux passes such data with `valuesFrom`, or substitutes them in the HelmRelease or Kustomization
that declares the target. It is then in no input file of the render, but in the target itself.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import suppress

from qoslint.core.span import walk_fields
from qoslint.renderers.errors import RenderError
from qoslint.renderers.helm.values import build_release_values
from qoslint.renderers.records import ChartSpec, HelmParameter, Overlay, ValuesLayer
from qoslint.renderers.target import RenderTarget


def format_passed_values(target: RenderTarget) -> str:
    """Return all that a target gets other than from files. Its cache key determines this text."""
    values = [*_iter_texts(_list_kustomize_settings(target))]
    for source in _list_values_sources(target):
        values += _iter_helm_values(source)
    return "\n".join(values)


def has_secret_values(target: RenderTarget) -> bool:
    """Return whether a release gets values from a Secret that qoslint can read."""
    return any(source.is_from_secret for source in _list_values_sources(target))


def derive_cache_secret(target: RenderTarget) -> str:
    """Return the secret that seals a target's output in the cache; "" if it is passed nothing.

    A template can repeat a value in any form, such as in a URL, so no search would find them all.
    The cache key covers this text, but cannot be inverted to it.
    """
    passed = _list_kustomize_settings(target)
    for source in _list_values_sources(target):
        passed.append(source.text if isinstance(source, ValuesLayer) else source.value)
    return json.dumps(passed, default=dict) if passed else ""


def _list_kustomize_settings(target: RenderTarget) -> list[object]:
    settings: list[object] = [*target.post_renderers]
    if isinstance(target.spec, Overlay) and target.spec.additions:
        settings.append(dict(target.spec.additions))
    return settings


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
