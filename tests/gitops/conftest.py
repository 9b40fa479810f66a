"""Fixtures that resolve Argo CD and Flux objects in an in-memory repository."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from fnmatch import fnmatchcase
from functools import cache
from pathlib import Path
from textwrap import dedent

import pytest

from qoslint.core.results.findings import Notice
from qoslint.gitops.argocd.options import has_argocd_option, is_searched_for_options
from qoslint.gitops.argocd.plugins import find_plugin_commands
from qoslint.gitops.flux import resolver as flux_resolver
from qoslint.gitops.go_templates import GoTemplateEngine
from qoslint.gitops.repository import LocalRepository
from qoslint.renderers.helm.renderers import find_helm_renderer
from qoslint.renderers.target import RenderTarget, UnresolvedTarget
from qoslint.source.document import Document, Source, parse_documents
from tests.gitops.builders import resolve_argocd, resolve_documents

ORIGIN = "https://github.com/acme/deploy"
ENGINE = GoTemplateEngine(cache(lambda: find_helm_renderer("auto", Path("/nowhere"))))

Resolution = RenderTarget | UnresolvedTarget | Notice
Resolve = Callable[..., list[Resolution]]


def _build_inputs(
    files: Mapping[str, str], **overrides: object
) -> tuple[list[Document], LocalRepository]:
    texts = {path: dedent(text) for path, text in files.items()}
    parsed = [
        item
        for path, text in sorted(texts.items())
        if path.endswith((".yaml", ".yml", ".json"))
        for item in parse_documents(Source(path, path, text))
        if isinstance(item, Document)
    ]
    revisions = overrides.pop("revisions", ())
    overrides["is_checked_revision"] = lambda name: any(fnmatchcase(name, i) for i in revisions)
    fields = {"origins": (ORIGIN,), "templates": ENGINE, **overrides}
    fields["read_patterns"] = lambda file: texts.get(file) or ""
    repository = LocalRepository(sorted(texts), texts.get, **fields)
    return parsed, repository._replace(
        find_plugin_command=lambda name: find_plugin_commands(texts.values()).get(name, ""),
        has_argocd_option=lambda option: any(
            has_argocd_option(text, option)
            for path, text in texts.items()
            if is_searched_for_options(path)
        ),
    )


@pytest.fixture
def argo() -> Resolve:
    """Resolve the Argo CD objects in files. Keyword arguments go to LocalRepository."""
    return lambda files, **overrides: list(
        resolve_documents(resolve_argocd, *_build_inputs(files, **overrides))
    )


@pytest.fixture
def flux() -> Resolve:
    """Resolve the Flux objects in files. Keyword arguments go to LocalRepository."""
    return lambda files, **overrides: list(
        resolve_documents(flux_resolver.resolve_flux_targets, *_build_inputs(files, **overrides))
    )


def _indent(text: str, width: int) -> str:
    return dedent(text).strip("\n").replace("\n", "\n" + " " * width)


@pytest.fixture
def application() -> Callable[..., str]:
    """Build an Application manifest from the fields of its source."""

    def text(source: str, name: str = "web", namespace: str = "shop") -> str:
        return f"""\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: {name}
  namespace: argocd
spec:
  destination:
    namespace: {namespace}
  source:
    repoURL: {ORIGIN}
    {_indent(source, 4)}
"""

    return text


@pytest.fixture
def kustomization() -> Callable[..., str]:
    """Build a Flux Kustomization manifest with extra spec fields."""

    def text(spec: str = "path: ./apps", name: str = "apps") -> str:
        return f"""\
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: {name}
  namespace: flux-system
spec:
  sourceRef:
    kind: GitRepository
    name: flux-system
  {_indent(spec, 2)}
---
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata:
  name: flux-system
  namespace: flux-system
spec:
  url: ssh://git@github.com/acme/deploy
"""

    return text


@pytest.fixture
def release() -> Callable[..., str]:
    """Build a HelmRelease manifest for a local chart, with extra spec fields."""

    def text(spec: str = "", chart: str = "./charts/web") -> str:
        return f"""\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: web
  namespace: shop
spec:
  chart:
    spec:
      chart: {chart}
      sourceRef:
        kind: GitRepository
        name: flux-system
        namespace: flux-system
  {_indent(spec, 2)}
---
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata:
  name: flux-system
  namespace: flux-system
spec:
  url: https://github.com/acme/deploy.git
"""

    return text


@pytest.fixture
def engine() -> GoTemplateEngine:
    """A template engine that uses the embedded Helm."""
    return ENGINE
