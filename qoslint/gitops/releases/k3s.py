"""The HelmChart and HelmChartConfig objects of k3s and RKE2 (k3s-io/helm-controller)."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial

from qoslint.core.fields import as_mapping, get_field, get_str
from qoslint.gitops.deployer_rows import DeployerRows, Job
from qoslint.gitops.destinations import add_destination
from qoslint.gitops.handles import ObjectHandle
from qoslint.gitops.objects import (
    GitOpsObject,
    ProximityIndex,
    TargetResolution,
)
from qoslint.gitops.releases.release import (
    COMMAND_ADVICE,
    Release,
    build_parameter,
    format_scalar,
    parse_remote_chart,
    resolve_release,
)
from qoslint.gitops.repository import LocalRepository, limit_targets
from qoslint.renderers.records import HelmParameter


def resolve_k3s_targets(
    objects: Sequence[ObjectHandle], repository: LocalRepository, rows: DeployerRows
) -> Iterator[TargetResolution]:
    """Yield an outline for each HelmChart, and each HelmChartConfig of a chart that k3s ships."""
    objects = [obj for obj in objects if obj.outline.group == "helm.cattle.io"]
    charts = ProximityIndex((obj.name, obj, obj) for obj in objects if obj.kind == "HelmChart")
    configs = ProximityIndex(
        (obj.name, obj, obj) for obj in objects if obj.kind == "HelmChartConfig"
    )
    jobs: list[Job] = []
    for obj in objects:
        if obj.kind == "HelmChart" or not charts.find(obj.name, obj.namespace, obj.place):
            config = configs.find(obj.name, obj.namespace, obj.place)
            key = "k3s", obj.key, config and config.key
            jobs.append((key, partial(_resolve_object, obj, config, repository)))
    return limit_targets(rows.resolve(jobs))


def _resolve_object(
    handle: ObjectHandle, config: ObjectHandle | None, repository: LocalRepository
) -> Iterator[TargetResolution]:
    obj = handle.load()
    for item in _resolve_chart(obj, config.load() if config else None, repository):
        yield add_destination(item, obj)


def _resolve_chart(
    obj: GitOpsObject, config: GitOpsObject | None, repository: LocalRepository
) -> Iterator[TargetResolution]:
    spec = as_mapping(obj.data.get("spec"))
    if spec.get("chartContent"):
        message = f"chartContent is not supported; {COMMAND_ADVICE}"
        yield obj.build_unresolved(message, "spec", "chartContent")
        return
    owners = (obj, config) if config and config is not obj else (obj,)
    has_secrets = any(get_field(owner.data, "spec", "valuesSecrets") for owner in owners)
    layers = []
    for owner in owners:
        for field in ("valuesContent", "values"):
            if get_field(owner.data, "spec", field):
                layers.append(owner.build_layer("spec", field))
    release = Release(
        obj.name,
        get_str(spec, "targetNamespace") or obj.namespace or "default",
        parse_remote_chart(
            get_str(spec, "repo"), get_str(spec, "chart") or obj.name, spec.get("version")
        ),
        tuple(layers),
        tuple(_iter_parameters(obj)),
        "valuesSecrets" if has_secrets else "",
    )
    yield from resolve_release(obj, ("spec", "chart"), release, repository)


def _iter_parameters(obj: GitOpsObject) -> Iterator[HelmParameter]:
    for name, value in sorted(as_mapping(get_field(obj.data, "spec", "set")).items()):
        parameter = build_parameter(obj, name, format_scalar(value), "spec", "set", name)
        # The controller uses --set-string, except for integers and these words (typedVal).
        is_string = isinstance(value, str) and value.lower() not in ("true", "false", "null")
        yield parameter._replace(force_string=is_string)
