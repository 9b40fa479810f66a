"""The steps that all declarations of a Helm release share."""

from __future__ import annotations

import posixpath
from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

from qoslint.core.fields import as_mapping
from qoslint.core.results.findings import Notice, Remark
from qoslint.core.results.gaps import GapCause
from qoslint.core.span import FieldPath, get_at_path
from qoslint.gitops.doubts import build_unreadable_doubt
from qoslint.gitops.objects import GitOpsObject, TargetResolution, UnresolvedTargetError
from qoslint.gitops.releases.file_names import EXEC_FETCH_COMMAND
from qoslint.gitops.repository import (
    LocalRepository,
    find_vendored_chart,
    format_vendoring_advice,
    resolve_source_roots,
)
from qoslint.remote.references import FETCH_COMMAND, RemoteChart, build_chart_source
from qoslint.renderers.records import ChartSpec, HelmParameter, ValuesLayer, build_chart_remote
from qoslint.renderers.secrets import UNKNOWN_VALUE
from qoslint.renderers.target import RenderTarget, UnresolvedRelease, UnresolvedTarget
from qoslint.source.document import ApplyMethod, InvalidDocument
from qoslint.source.files.paths import join_under_root
from qoslint.source.files.remote import is_mounted
from qoslint.source.locations import locate_query

COMMAND_ADVICE = "add a `commands` entry that prints its manifests"


class Release(NamedTuple):
    """A Helm release. `chart` is a root-relative directory or a remote chart."""

    name: str
    namespace: str
    chart: str | RemoteChart
    layers: tuple[ValuesLayer, ...]
    parameters: tuple[HelmParameter, ...] = ()
    missing_values: str = ""
    """The field whose values are encrypted or in the cluster, if there is one."""
    api_versions: tuple[str, ...] = ()
    skip_schema: bool = False
    kubernetes: str = ""
    """The Kubernetes version passed to the chart, or "" for the cluster's version."""
    needs_program: bool = False
    """Whether only a program can list it, so that fetching its chart takes --allow-exec."""


def get_child(owner: GitOpsObject, *path: str | int) -> GitOpsObject:
    """Return the mapping at `path`, which is empty if the field is absent."""
    return replace(owner, data=as_mapping(get_at_path(owner.data, path)), root=(*owner.root, *path))


def resolve_path(owner: GitOpsObject, path: str) -> str | None:
    """Resolve a path against the owner's file. Return None for a path outside the repository."""
    return None if path.startswith("/") else join_under_root(posixpath.dirname(owner.file), path)


def read_values_file(
    owner: GitOpsObject, name: str, field: FieldPath, repository: LocalRepository
) -> ValuesLayer | UnresolvedTarget:
    """Read a file relative to the owner's file, or describe its absence at `field`."""
    path = resolve_path(owner, name)
    if path is None or (text := repository.read(path)) is None:
        message = f"values file '{name}' is not in the repository"
        doubts = repository.find_path_doubts(path or "")
        return owner.build_missing_path(path or name, message, *field, doubts=doubts)
    return ValuesLayer(path, text)


def describe_syntax_error(name: str, document: InvalidDocument) -> UnresolvedTarget:
    """Describe a helmfile or `fleet.yaml` that does not parse. A template is only unsupported."""
    kind = GapCause.UNSUPPORTED if document.reason else GapCause.RENDER_FAILED
    file, line = document.source.path, document.span.start.line
    return UnresolvedTarget(name, file, document.message, line=line, failure_kind=kind)


def format_scalar(value: object) -> str:
    """Write a YAML scalar as in a `--set` argument. Anything else gives ""."""
    if isinstance(value, str):
        return value
    return str(value).lower() if isinstance(value, int | float) else ""


def build_parameter(owner: GitOpsObject, name: str, value: str, *path: str | int) -> HelmParameter:
    """Return the `--set` parameter that the field `path` declares."""
    query, rendered = owner.build_query(*path), owner.document.source.rendered
    location = rendered.source_map.guess_location(query) if rendered else locate_query(query)
    return HelmParameter(name, value, location=location)


def parse_remote_chart(url: str, chart: str, version: object) -> RemoteChart:
    """Describe a chart by repository and name. Either may be a complete URL instead."""
    is_named = bool(url and chart) and "://" not in chart
    if not is_named:
        is_named = (chart or url).startswith("oci://")
        url, _, chart = (chart or url).partition("?")[0].rstrip("/").rpartition("/")
        chart, _, tag = chart.replace("@", ":").partition(":")
        version = tag or version
    # Archive and Git URLs do not name a chart in a repository.
    source = build_chart_source(url, chart, format_scalar(version)) if is_named else None
    return RemoteChart(url, chart, format_scalar(version), source)


def resolve_release(
    owner: GitOpsObject, field: FieldPath, release: Release, repository: LocalRepository
) -> Iterator[TargetResolution]:
    """Yield the target of a release whose chart is named at `field`, and any notice."""
    chart = release.chart
    unread_after = len(release.layers) if release.missing_values else None
    if isinstance(chart, RemoteChart):
        directory = find_vendored_chart(chart, repository, resolve_source_roots(repository, ()))
        if directory is None:
            title = f"{chart.name} {chart.version}".strip()
            command = EXEC_FETCH_COMMAND if release.needs_program else FETCH_COMMAND
            message = (
                f"chart {title} is not in the repository; "
                f"{format_vendoring_advice(chart, repository, command)}"
            )
            remote = build_chart_remote(chart.url, chart.name, chart.source)
            unresolved = owner.build_unresolved(message, *field, remote=remote)
            yield replace(
                unresolved,
                release=UnresolvedRelease(
                    layers=release.layers,
                    chart=chart.name,
                    parameters=release.parameters,
                    unread_after=unread_after,
                ),
                needs_program=release.needs_program,
            )
            return
        chart = directory
    if release.missing_values:
        message = f"Release {release.name} is rendered without its {release.missing_values}."
        yield Notice(message, *owner.locate(*field))
        owner = owner.add_doubts(build_unreadable_doubt(f"its {release.missing_values}"))
    spec = ChartSpec(
        chart,
        release.name,
        release.namespace,
        release.kubernetes,
        release.layers,
        release.parameters,
        release.api_versions,
        skip_tests=True,
        unread_after=unread_after,
        skip_schema=release.skip_schema,
        has_placeholders=any(UNKNOWN_VALUE in layer.text for layer in release.layers)
        or any(UNKNOWN_VALUE in parameter.value for parameter in release.parameters),
    )
    yield replace(
        owner.build_target(spec, *field),
        namespace=release.namespace,
        version_field=owner.build_query(*field[:-1], "version") if is_mounted(chart) else None,
    )


def label_targets(
    resolutions: Iterator[TargetResolution],
    deployer: str,
    name: str,
    variant: str,
    chart: str | RemoteChart | None,
) -> Iterator[TargetResolution]:
    """Name the targets of one declaration. An UnresolvedTargetError becomes a target too."""
    try:
        items = list(resolutions)
    except UnresolvedTargetError as error:
        failed = replace(error.unresolved, directory=chart if isinstance(chart, str) else None)
        if isinstance(chart, RemoteChart):
            known = failed.release
            known = known._replace(chart=chart.name, unread_after=len(known.layers))
            failed = replace(failed, release=known)
        items = [failed]
    title = f"{deployer} {name} ({variant})" if variant else f"{deployer} {name}"
    for item in items:
        if isinstance(item, RenderTarget):
            item = replace(item, apply_method=ApplyMethod.VERBATIM)
        if not isinstance(item, Remark):
            item = replace(item, name=title, deployer=deployer, variant=variant)
        yield item
