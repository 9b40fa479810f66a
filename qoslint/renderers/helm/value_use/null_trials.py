"""Renders that show whether a null, which QOS711 would advise, removes a default and no more."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence

from qoslint.core.fields import get_str
from qoslint.core.span import FieldPath, walk_fields
from qoslint.k8s.api.quantity import QuantityError, quantity_from_json
from qoslint.renderers.helm.rendering import collect_templates
from qoslint.renderers.helm.resource_settings import RESOURCE_SECTIONS
from qoslint.renderers.helm.sourcemap.sentinel_renders import LoadedRelease
from qoslint.renderers.helm.sourcemap.sentinels import ValueSentinel, find_tokens
from qoslint.renderers.helm.sourcemap.trials import TrialTask
from qoslint.renderers.helm.value_use.containers import iter_containers
from qoslint.renderers.parsing import get_kind, is_setting_path
from qoslint.renderers.records import RenderedTemplate, UnreadKey
from qoslint.source.document import parse_valid_documents

_RELEASE_KINDS = frozenset({"Application", "ApplicationSet", "HelmRelease"})
"""The kinds that only pass amounts on to another chart, which may not read them."""


def keep_working_nulls(
    loaded: LoadedRelease, keys: Sequence[UnreadKey], *, is_validated: bool
) -> TrialTask[list[UnreadKey]]:
    """Return the keys, without those of their nulls that do not work in the release's values.

    A schema, or a template that reads `.Values.resources.limits.cpu`, may need what is removed.
    `is_validated` says whether the release's deployer applies the chart's schema.
    """
    edits = [nulls for item in keys for nulls in (item.nulls, item.limit_nulls) if nulls]
    if not edits:
        return list(keys)
    failures = yield from _try_nulls(loaded, edits, is_validated)
    return [
        item._replace(
            nulls=() if item.nulls in failures else item.nulls,
            null_failure=failures.get(item.nulls, ""),
            limit_nulls=() if item.limit_nulls in failures else item.limit_nulls,
        )
        for item in keys
    ]


def list_other_containers(
    loaded: LoadedRelease, trials: Iterable[RenderedTemplate], sentinels: Iterable[ValueSentinel]
) -> tuple[tuple[str, str], ...]:
    """Return the workload and name of each container that gets no sentinel in `trials`."""
    tokens = {item.token for item in sentinels}
    containers = iter_containers(item.text for item in loaded.release.rendered.templates)
    others = {(workload, get_str(container, "name")) for workload, container in containers}
    for workload, container in iter_containers(item.text for item in trials):
        if tokens & find_tokens(container):
            others.discard((workload, get_str(container, "name")))
    return tuple(sorted(others))


def _try_nulls(
    loaded: LoadedRelease, edits: Sequence[tuple[FieldPath, ...]], is_validated: bool
) -> TrialTask[dict[tuple[FieldPath, ...], str]]:
    """Return the groups of keys whose nulls do not work, each with its `UnreadKey.null_failure`."""
    if is_validated and loaded.release.chart.skip_schema:
        # The release has placeholders. If the schema rejects those, it shows nothing about a null.
        [unedited] = yield from loaded.render([()], with_schema=True)
        is_validated = bool(unedited)
    groups = ([ValueSentinel(key, None, "", {}) for key in keys] for keys in edits)
    outputs = yield from loaded.render(groups, with_schema=is_validated)
    before = _list_amounts(loaded.release.rendered.templates)
    known = [value for block in before for value in block.values()]
    failures = {}
    for keys, output in zip(edits, outputs, strict=True):
        after = _list_amounts(collect_templates(loaded.prepared, output))
        if not output:
            failures[keys] = ""
        elif after == before:
            failures[keys] = "the chart falls back to the same values"
        elif any(_is_rejected(block, known) for block in after if block not in before):
            failures[keys] = "the chart prints requests or limits that Kubernetes rejects"
    return failures


def _list_amounts(templates: Iterable[RenderedTemplate]) -> list[dict[FieldPath, object]]:
    """Return the requests and limits of each block in the output, by section and resource."""
    blocks: dict[FieldPath, dict[FieldPath, object]] = {}
    for path, value in iter_pod_settings(templates):
        if path[-2] in RESOURCE_SECTIONS:
            blocks.setdefault(path[:-2], {})[path[-2:]] = value
    return list(blocks.values())


def _is_rejected(block: Mapping[FieldPath, object], known: Sequence[object]) -> bool:
    """Return whether an amount is invalid or above its limit. The API server reads a null as 0.

    The output already had the `known` values, which may be placeholders.
    """
    amounts = {}
    for field, value in block.items():
        try:
            amounts[field] = quantity_from_json(value).nanos
        except QuantityError:
            if value not in known:
                return True
    for (_, resource), amount in amounts.items():
        if amount > amounts.get(("limits", resource), amount):
            return True
    return False


def iter_pod_settings(templates: Iterable[RenderedTemplate]) -> Iterator[tuple[FieldPath, object]]:
    """Yield each setting, with a path from its template. An operator's resource has those too."""
    for template in templates:
        for document in parse_valid_documents(template.name, template.text):
            if get_kind(document.data) in _RELEASE_KINDS:
                continue
            for path, value in walk_fields(document.data, (template.name, document.number)):
                if is_setting_path(path):
                    yield path, value
