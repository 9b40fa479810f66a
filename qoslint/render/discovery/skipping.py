"""Detection of the targets that cannot affect a cluster other than their own."""

from __future__ import annotations

import re

from qoslint.render.pipeline.checkout import Checkout
from qoslint.render.records import ChartSpec, Overlay
from qoslint.render.target import RenderTarget

_GITOPS = re.compile(
    r"Application(?:Set)?\b|argocd-cm|argoproj\.io/secret-type|\bArgoCD\b"
    r"|(?:fluxcd|controlplane|cattle)\.io/v"
    r"""|^["']?dependencies\b""",  # Subcharts may be outside the chart's directory.
    re.MULTILINE,
)
_FLUX_DATA = re.compile(r"ConfigMap|Secret|(?:configMap|secret)Generator")


def find_leaf_inputs(target: RenderTarget, checkout: Checkout) -> tuple[str, ...]:
    """Return the files that a target reads, or () if it may declare or configure other targets."""
    spec = target.spec
    texts: list[str | None] = [repr((target.post_renderers, target.variables))]
    if isinstance(spec, Overlay):
        inputs = checkout.find_inputs(spec)
        if inputs.charts or inputs.omissions:
            return ()
        files = tuple(inputs.files)
        texts += [repr(spec.additions), *map(checkout.read_text, files)]
    elif isinstance(spec, ChartSpec) and (target.deployer or target.is_configured):
        files = tuple(checkout.list_chart_files(spec.directory))
        texts += map(checkout.read_text, files)
        texts += (item.value for item in spec.parameters)
        texts += (layer.text for layer in spec.layers)
        files += tuple(
            layer.file for layer in spec.layers if not (layer.path or layer.is_generated)
        )
    else:
        return ()
    patterns = (_GITOPS, _FLUX_DATA) if target.deployer in ("", "Kustomization") else (_GITOPS,)
    if any(text is None or pattern.search(text) for text in texts for pattern in patterns):
        return ()
    return files
