"""Building blocks of human-readable output: quantities, labels, locations and wrapping."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import TypeAlias

from qoslint.cluster.names import STANDALONE, get_shown_name
from qoslint.core.text import format_count, join_truncated, join_with_and
from qoslint.discovery.inference.variants import DEFAULT_VARIANT
from qoslint.k8s.api.quantity import NANOS_PER_UNIT, QuantityError, parse_quantity
from qoslint.reports.common.documents import LocationJson

BYTE_RESOURCES = ("memory", "ephemeral-storage")

Variants: TypeAlias = Mapping[str, str | None]
"""`Cluster.variant` by the name of the cluster: None for a real one, and "" for no variant."""

_MIB = 2**20
_MAX_NAMES = 10


def format_amount(field: str, text: str) -> str:
    """Format a quantity with its rounding: `512Mi`, `1500m (1.5 bytes, counted as 2 bytes)`."""
    fraction = _format_fractional_bytes(field, text)
    return (
        f"{text} ({fraction}, counted as {format_count(parse_quantity(text).value(), 'byte')})"
        if fraction
        else text
    )


def format_exact_amount(field: str, text: str) -> str:
    """Format a quantity that Kubernetes does not round: `1500m (1.5 bytes)`."""
    fraction = _format_fractional_bytes(field, text)
    return f"{text} ({fraction})" if fraction else text


def format_amounts(quantities: Mapping[str, str]) -> str:
    """Format quantities by resource: `cpu 100m and memory 256Mi`."""
    parts = (f"{name} {format_amount(name, quantity)}" for name, quantity in quantities.items())
    return join_with_and(parts) or "nothing"


def format_exact_amounts(quantities: Mapping[str, str]) -> str:
    """Format quantities by resource, without rounding: `memory 4500m (4.5 bytes)`."""
    parts = (
        f"{name} {format_exact_amount(name, quantity)}" for name, quantity in quantities.items()
    )
    return join_with_and(parts) or "nothing"


def _format_fractional_bytes(field: str, text: str) -> str:
    """Return text such as `1.5 bytes`, or "" unless the value is a fractional byte count."""
    if field.rpartition(".")[2] not in BYTE_RESOURCES:
        return ""
    try:
        whole, billionths = divmod(parse_quantity(text).nanos, NANOS_PER_UNIT)
    except QuantityError:
        return ""
    if whole < 0 or not billionths:
        return ""
    return f"{format_decimal(whole, billionths, 9)} bytes"


def format_decimal(whole: int, fraction: int, digits: int) -> str:
    """Format a fixed-point number without trailing zeros: (0, 50000, 5) gives `0.5`."""
    return f"{whole}.{fraction:0{digits}}".rstrip("0").rstrip(".")


def format_mebibytes(text: str) -> str:
    """Format a quantity in Mi, truncated to one decimal. Values below 1Mi are unchanged."""
    nanos = parse_quantity(text).nanos
    size, sign = abs(nanos), "-" if nanos < 0 else ""
    if size < _MIB * NANOS_PER_UNIT:
        return text
    tenths, rest = divmod(size * 10, _MIB * NANOS_PER_UNIT)
    whole = format_decimal(tenths // 10, tenths % 10, 1)
    if rest:
        return f"{sign}{tenths // 10}.{tenths % 10}Mi"
    return f"{sign}{whole}Mi"


def format_file_line(at: LocationJson) -> str:
    """Format a JSON location as `apps/api.yaml:12`."""
    return f"{at['file']}:{at['line']}"


def append_location(text: str, at: LocationJson) -> str:
    """Append a location in parentheses."""
    return f"{text} ({format_file_line(at)})"


def format_container_label(name: str, type: str) -> str:
    """Return a label such as `sidecar 'proxy'` or `init container 'setup'`."""
    kind = {"init": "init container", "sidecar": "sidecar"}.get(type, "container")
    return f"{kind} '{name}'"


def describe_places(
    names: Iterable[str],
    environments: Mapping[str, str],
    limit: int = _MAX_NAMES,
    rank: Callable[[str], int] = lambda _: 0,
) -> str:
    """Say where pods run: `in cluster prod`, or `in environments dev and staging`.

    `environments` comes from `list_environments`. The result is "" if the pods have neither a
    cluster nor an environment. Names are sorted by `rank`, and then alphabetically.
    """
    unique = set(names)
    clusters = unique - environments.keys()
    variants = {environments[name] for name in unique - clusters}
    phrases = []
    for noun, own in (("cluster", clusters), ("environment", variants - {""})):
        if own:
            plural = "s" if len(own) > 1 else ""
            listed = join_truncated(map(get_shown_name, sorted(sorted(own), key=rank)), limit=limit)
            phrases.append(f"in {noun}{plural} {listed}")
    if phrases and "" in variants:
        unnamed = sorted(name for name in unique - clusters if not environments[name])
        phrases += dict.fromkeys(map(_describe_unnamed, unnamed))
    return ", and ".join(phrases)


def _describe_unnamed(name: str) -> str:
    """Use the words of `label_places`."""
    if name == STANDALONE:
        return "with cluster unknown"
    return "with no environment" if name == DEFAULT_VARIANT else "in your cluster"


def list_environments(variants: Variants) -> dict[str, str]:
    """Return the environment for each name that is not the user's name for a cluster, or ""."""
    environments = {name: variant for name, variant in variants.items() if variant is not None}
    return {name: "" for name in variants if not get_shown_name(name)} | environments


def infer_variant(name: str, *, is_standalone: bool) -> str | None:
    """Return the variant of a row of a JSON document, which has only its name."""
    return get_shown_name(name) if is_standalone else None


def label_places(variants: Variants) -> tuple[str, dict[str, str]]:
    """Return the header of a column of clusters and environments, and the cell for each name."""
    has_clusters = None in variants.values()
    labels = {}
    for name, variant in variants.items():
        if variant is None:
            labels[name] = get_shown_name(name) or "(your cluster)"
        elif variant:
            labels[name] = f"environment {variant}" if has_clusters else variant
        else:
            labels[name] = "(cluster unknown)" if has_clusters else "(no environment)"
    return "CLUSTER" if has_clusters else "ENVIRONMENT", labels


def describe_uncompared(
    at_head: Sequence[str], only_at_base: Sequence[str], unlisted: Sequence[str]
) -> Iterator[str]:
    """Say which changed charts, overlays and files are not compared, and at which revision."""
    for names, time in ((at_head, "after"), (only_at_base, "before")):
        if names:
            pronoun = "them" if len(names) > 1 else "it"
            yield (
                f"Not compared: {join_truncated(names, limit=_MAX_NAMES)}. "
                f"qoslint could not render or read {pronoun} {time} this change, "
                "so the effect on the pods is unknown."
            )
    if unlisted:
        yield (
            f"Not deployed: {join_truncated(unlisted, limit=_MAX_NAMES)}. "
            f"No kustomization lists {'them' if len(unlisted) > 1 else 'it'}."
        )


def format_clusters(names: Iterable[str], is_variant: bool) -> str:
    """Return a phrase such as ` in cluster prod`, or "" if the repository names no cluster."""
    variants = {name: infer_variant(name, is_standalone=is_variant) for name in names}
    places = describe_places(variants, list_environments(variants), limit=len(variants))
    return f" {places}" if places else ""
