"""Fleet bundles (rancher/fleet internal/bundlereader)."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Sequence
from dataclasses import replace

from qoslint.core.fields import as_list, as_mapping, get_field, get_str, is_true, iter_strings
from qoslint.core.results.doubts import Doubt, DoubtKind, Doubts
from qoslint.gitops.objects import GitOpsObject, TargetResolution, collect_layers
from qoslint.gitops.releases.file_names import FLEET_FILES
from qoslint.gitops.releases.release import (
    COMMAND_ADVICE,
    Release,
    describe_syntax_error,
    get_child,
    label_targets,
    parse_remote_chart,
    read_values_file,
    resolve_path,
    resolve_release,
)
from qoslint.gitops.repository import LocalRepository
from qoslint.remote.references import RemoteChart
from qoslint.renderers.helm.values import keep_first_document
from qoslint.renderers.records import Overlay, ValuesLayer
from qoslint.renderers.secrets import UNKNOWN_VALUE
from qoslint.renderers.target import DirectorySpec, UnresolvedTarget
from qoslint.source.document import Document, InvalidDocument, Source, parse_documents

_BUNDLE_KEY = re.compile(
    r"^(?:defaultNamespace|namespace|helm|kustomize|targetCustomizations):", re.MULTILINE
)
_CLUSTER_VALUE = re.compile(r"\$\{[^{}\n]*\}|global\.fleet\.clusterLabels\.[\w./-]+")
_CLUSTER_FILTERS = ("clusterName", "clusterGroup", "clusterGroupSelector")
_UNMATCHED_DEFAULTS = Doubt(
    DoubtKind.GUESSED_OPTIONS,
    "these defaults apply only to clusters that no target customization matches",
    "add a last customization with an empty `clusterSelector`",
)
_UNKNOWN_CLUSTERS = (
    "its Fleet bundle may go to several clusters (give each a target customization with "
    "`clusterName`)"
)


def resolve_bundle(file: str, repository: LocalRepository) -> Iterator[TargetResolution]:
    """Yield a target for each target customization, and one for all other clusters."""
    text, name = repository.read(file) or "", f"bundle {posixpath.dirname(file) or '.'}"
    if not _BUNDLE_KEY.search(text):
        return  # Other tools use the file name too.
    document = next(parse_documents(Source(file, file, text)), None)
    if isinstance(document, InvalidDocument):
        yield describe_syntax_error(f"Fleet {name}", document)
    if isinstance(document, Document):
        for variant, options in _iter_variants(
            GitOpsObject(document, as_mapping(document.data), ())
        ):
            chart = _find_chart(options, repository)
            targets = _resolve_options(options, chart, repository)
            yield from label_targets(targets, "Fleet", name, variant, chart)


def _iter_variants(bundle: GitOpsObject) -> Iterator[tuple[str, Sequence[GitOpsObject]]]:
    """Yield each variant's name and options. Later options take precedence."""
    doubts: Doubts = ()
    for index, entry in enumerate(as_list(bundle.data.get("targetCustomizations"))):
        doubts = (_UNMATCHED_DEFAULTS,)
        if not is_true(entry, "doNotDeploy"):
            name = get_str(entry, "name") or get_str(entry, "clusterName") or f"target{index:03}"
            reason = "" if get_str(entry, "clusterName") else _UNKNOWN_CLUSTERS
            options = get_child(bundle, "targetCustomizations", index)
            yield name, (bundle, replace(options, fleet_reason=reason))
        # The first match wins, and an empty selector matches every cluster.
        if get_field(entry, "clusterSelector") == {} and not any(
            get_field(entry, key) for key in _CLUSTER_FILTERS
        ):
            return
    yield "", (replace(bundle, own_doubts=doubts, fleet_reason=_UNKNOWN_CLUSTERS),)


def _get_option(options: Sequence[GitOpsObject], *path: str) -> object:
    return next(filter(None, (get_field(item.data, *path) for item in reversed(options))), None)


def _get_text(options: Sequence[GitOpsObject], *path: str) -> str:
    return get_str(_get_option(options, *path))


def _find_chart(
    options: Sequence[GitOpsObject], repository: LocalRepository
) -> str | RemoteChart | None:
    name, url = (_get_text(options, "helm", key) for key in ("chart", "repo"))
    path = resolve_path(options[0], name)
    if not url and path is not None and repository.is_file(posixpath.join(path, "Chart.yaml")):
        return path
    if url or re.match(r"\w+[.:@]", name):
        return parse_remote_chart(url, name, _get_option(options, "helm", "version"))
    return None


def _resolve_options(
    options: Sequence[GitOpsObject], chart: str | RemoteChart | None, repository: LocalRepository
) -> Iterator[TargetResolution]:
    owner, directory = options[-1], posixpath.dirname(options[0].file)
    namespace = _get_text(options, "namespace") or _get_text(options, "defaultNamespace")
    overlay = resolve_path(owner, _get_text(options, "kustomize", "dir"))
    if overlay is not None and not repository.is_file(
        posixpath.join(overlay, "kustomization.yaml")
    ):
        overlay = None
    if overlay is None and _get_text(options, "kustomize", "dir"):
        owner.suspect("kustomize.dir has no kustomization.yaml", "kustomize", "dir")
    if chart is None:
        if name := _get_text(options, "helm", "chart"):
            doubts = repository.find_path_doubts(resolve_path(owner, name) or "")
            message = f"directory '{name}' has no Chart.yaml"
            owner.fail(message, "helm", "chart", doubts=doubts)
        if _get_option(options, "yaml", "overlays"):
            owner.reject(f"yaml.overlays is not supported; {COMMAND_ADVICE}", "yaml")
        if overlay is not None:
            yield replace(owner.build_target(Overlay(overlay)), namespace=namespace or None)
        elif not owner.own_doubts or not _has_custom_sources(owner):
            spec = _select_manifests(owner, repository)
            yield replace(owner.build_target(spec), namespace=namespace or None)
        return
    if overlay is not None:
        owner.reject(f"Kustomize on top of a chart is not supported; {COMMAND_ADVICE}", "kustomize")
    # Fleet prefixes the default name with that of the GitRepo, which is usually not in Git.
    default_name = re.sub(r"[^a-z0-9]+", "-", directory.lower())[-53:].strip("-") or "bundle"
    release = Release(
        _get_text(options, "helm", "releaseName") or _get_text(options[:1], "name") or default_name,
        namespace or "default",
        chart,
        _read_layers(options, repository),
        missing_values="valuesFrom" if _get_option(options, "helm", "valuesFrom") else "",
        skip_schema=bool(_get_option(options, "helm", "skipSchemaValidation")),
    )
    yield from resolve_release(owner, ("helm", "chart"), release, repository)


def _has_custom_sources(bundle: GitOpsObject) -> bool:
    """Return whether a target customization names its own kustomization or chart."""
    return any(
        get_field(entry, "kustomize", "dir") or get_field(entry, "helm", "chart")
        for entry in as_list(bundle.data.get("targetCustomizations"))
    )


def _select_manifests(owner: GitOpsObject, repository: LocalRepository) -> DirectorySpec:
    """Select the bundle's files, except overlays and directories that are rendered separately."""
    directory = posixpath.dirname(owner.file)
    excluded = {"overlays"}
    for file in repository.list_files(directory):
        parent, name = posixpath.split(file.removeprefix(posixpath.join(directory, "")))
        if name == ".fleetignore":
            owner.reject(f".fleetignore is not supported; {COMMAND_ADVICE}")
        if parent and name in (*FLEET_FILES, "Chart.yaml", "kustomization.yaml"):
            excluded.add(parent)
    return DirectorySpec(directory, recurse=True, skipped=frozenset(excluded))


def _read_layers(
    options: Sequence[GitOpsObject], repository: LocalRepository
) -> tuple[ValuesLayer, ...]:
    """Return the values. Files override inline values (resources.go generateValues)."""
    items: list[ValuesLayer | UnresolvedTarget] = []
    for item in options:
        if get_field(item.data, "helm", "values"):
            items.append(item.build_layer("helm", "values"))
        for name in iter_strings(get_field(item.data, "helm", "valuesFiles")):
            layer = read_values_file(item, name, ("helm", "valuesFiles"), repository)
            items.append(keep_first_document(layer) if isinstance(layer, ValuesLayer) else layer)
    layers = collect_layers(items)
    if _get_option(options, "helm", "disablePreProcess"):
        return layers
    return tuple(
        layer._replace(text=_CLUSTER_VALUE.sub(UNKNOWN_VALUE, layer.text)) for layer in layers
    )
