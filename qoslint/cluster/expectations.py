"""Expectations about pods, from `qoslint.dev/expect-*` annotations and the config."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from operator import eq, ge, gt, le, lt
from typing import NamedTuple, TypeAlias

from qoslint.cluster.manifests.placeholders import has_placeholder
from qoslint.cluster.manifests.selectors import PodSelector
from qoslint.cluster.manifests.suppressions import IGNORE_ANNOTATION, is_ignore_annotation
from qoslint.cluster.manifests.workloads import Workload
from qoslint.core.errors import find_closest_match
from qoslint.core.fields import as_string_map
from qoslint.core.results.findings import FieldRef
from qoslint.core.span import get_at_path
from qoslint.core.text import join_with_and

COMPARISONS: Mapping[str, Callable[[int, int], bool]] = {
    ">=": ge,
    "<=": le,
    "==": eq,
    ">": gt,
    "<": lt,
}
"""Priority comparison operators, longest first so that `>=` matches before `>`."""


class ExpectQos(NamedTuple):
    """An expected QoS class. The name is not validated."""

    name: str


class ExpectPriority(NamedTuple):
    """A comparison that the pod's priority is expected to satisfy."""

    operator: str
    value: int

    def is_satisfied_by(self, priority: int) -> bool:
        """Return whether `priority` satisfies the comparison."""
        return COMPARISONS[self.operator](priority, self.value)


class ExpectOutlives(NamedTuple):
    """Pods expected to be evicted earlier when one of `resources` runs out."""

    pods: PodSelector
    resources: tuple[str, ...] = ("memory",)
    """Any of `memory`, `disk`, `inodes` and `pid`."""


class ExpectProtected(NamedTuple):
    """The expectation of no memory eviction while system daemons stay within reservations."""


class InvalidExpectation(NamedTuple):
    """An annotation that cannot be parsed. `error` is a clause to follow the key."""

    key: str
    error: str


ExpectedCondition: TypeAlias = (
    ExpectQos | ExpectPriority | ExpectOutlives | ExpectProtected | InvalidExpectation
)


class Expectation(NamedTuple):
    """A condition that a workload's pods should meet, and its source."""

    condition: ExpectedCondition
    ref: FieldRef | None
    """The annotation, or None for an expectation from the config."""
    origin: str
    """A phrase that names the source in messages."""
    is_by_name: bool = True
    """False if it comes from a selector that does not name the workload."""


class ConfiguredExpectations(NamedTuple):
    """The expectations that the config sets for the selected pods."""

    pods: PodSelector
    expectations: tuple[Expectation, ...]
    clusters: tuple[str, ...] = ()
    """The names of the clusters and variants that it is limited to; empty for all."""

    def applies_in(self, cluster: str) -> bool:
        """Return whether the entry is for the cluster or variant with a name."""
        return not self.clusters or cluster in self.clusters


ANNOTATION_PREFIX = "qoslint.dev/"
EXPECT_QOS = f"{ANNOTATION_PREFIX}expect-qos"
EXPECT_PRIORITY = f"{ANNOTATION_PREFIX}expect-priority"
EXPECT_OUTLIVES = f"{ANNOTATION_PREFIX}expect-outlives"
EXPECT_PROTECTED = f"{ANNOTATION_PREFIX}expect-protected"

_MAX_QUOTED_LENGTH = 40
_LABEL_PREFIX = "labels."
_SELECTOR_KEYS = ("namespace", "kind", "name")
_COMPARISON = re.compile(rf"({'|'.join(COMPARISONS)}) *(-?[0-9]{{1,10}})")


def read_annotated_expectations(workload: Workload) -> Iterator[Expectation]:
    """Yield the distinct expectations annotated on the workload or its pod template."""
    seen: set[tuple[str, str]] = set()
    # For duplicates, prefer the location on the pod template.
    for path in (workload.metadata_path, ("metadata",)):
        if path is None:
            continue
        for key, value in as_string_map(get_at_path(workload.data, (*path, "annotations"))).items():
            if (
                key.startswith(ANNOTATION_PREFIX)
                and not is_ignore_annotation(key)
                and (key, value) not in seen
            ):
                seen.add((key, value))
                ref = workload.data_ref((*path, "annotations", key))
                for condition in _parse_annotation(key, value):
                    yield Expectation(condition, ref, f"the annotation {key}")


def _parse_annotation(key: str, value: str) -> Iterator[ExpectedCondition]:
    parser = _PARSERS.get(key)
    if parser is None:
        suggestion = find_closest_match(
            key[len(ANNOTATION_PREFIX) :],
            (known[len(ANNOTATION_PREFIX) :] for known in (*_PARSERS, IGNORE_ANNOTATION)),
        )
        hint = (
            f"Did you mean {ANNOTATION_PREFIX}{suggestion}?"
            if suggestion
            else f"Valid keys: {join_with_and(_PARSERS)}."
        )
        yield InvalidExpectation(_truncate(key), f"is not a known annotation. {hint}")
    elif not has_placeholder(value):
        try:
            yield from parser(value)
        except ValueError as error:
            yield InvalidExpectation(key, str(error))


def _truncate(text: str) -> str:
    return text if len(text) <= _MAX_QUOTED_LENGTH else f"{text[:_MAX_QUOTED_LENGTH]}..."


def _build_value_error(value: str, problem: str) -> ValueError:
    return ValueError(f"is {_truncate(value)!r}, which is {problem}.")


def _parse_qos(value: str) -> Iterator[ExpectedCondition]:
    yield ExpectQos(value)


def _parse_priority(value: str) -> Iterator[ExpectedCondition]:
    yield parse_priority_comparison(value)


def parse_priority_comparison(value: str) -> ExpectPriority:
    """Parse a comparison such as `>=1000`. Raises ValueError like `parse_pod_selector`."""
    match = _COMPARISON.fullmatch(value.strip())
    if not match:
        raise _build_value_error(value, "not a comparison such as >=1000")
    return ExpectPriority(match[1], int(match[2]))


def _parse_protected(value: str) -> Iterator[ExpectedCondition]:
    if value not in ("true", "false"):
        raise _build_value_error(value, "neither true nor false")
    if value == "true":
        yield ExpectProtected()


def _parse_outlives(value: str) -> Iterator[ExpectedCondition]:
    yield ExpectOutlives(parse_pod_selector(value))


def parse_pod_selector(value: str) -> PodSelector:
    """Parse a selector such as `namespace=batch,name=import-*,labels.app=x`.

    Raises:
        ValueError: The text is invalid. The message is a clause to follow the field name.
    """
    fields: dict[str, str] = {}
    labels: dict[str, str] = {}
    for part in value.split(","):
        key, separator, operand = (piece.strip() for piece in part.partition("="))
        if not separator or not operand:
            raise _build_value_error(value, "not a selector such as namespace=batch,kind=Job")
        if key.startswith(_LABEL_PREFIX):
            labels[key[len(_LABEL_PREFIX) :]] = operand
        elif key in _SELECTOR_KEYS:
            fields[key] = operand
        else:
            suggestion = find_closest_match(key, (*_SELECTOR_KEYS, f"{_LABEL_PREFIX}{key}"))
            hint = f"; did you mean {suggestion}?" if suggestion else "."
            known = join_with_and((*_SELECTOR_KEYS, f"{_LABEL_PREFIX}KEY"))
            raise ValueError(f"has unknown key {_truncate(key)!r} (valid keys: {known}){hint}")
    return PodSelector(**fields, labels=tuple(sorted(labels.items())))


_PARSERS: Mapping[str, Callable[[str], Iterator[ExpectedCondition]]] = {
    EXPECT_QOS: _parse_qos,
    EXPECT_PRIORITY: _parse_priority,
    EXPECT_OUTLIVES: _parse_outlives,
    EXPECT_PROTECTED: _parse_protected,
}


def build_expectation_lookup(
    configured: Iterable[ConfiguredExpectations],
) -> Callable[[Workload, str], Iterator[Expectation]]:
    """Return a function from (workload, namespace) to its expectations, in config order.

    Entries are indexed by namespace to avoid matching each against every workload.
    """
    by_namespace: dict[str, list[tuple[int, ConfiguredExpectations]]] = {}
    any_namespace: list[tuple[int, ConfiguredExpectations]] = []
    for entry in enumerate(configured):
        namespace = entry[1].pods.namespace
        if namespace is None or "*" in namespace:
            any_namespace.append(entry)
        else:
            by_namespace.setdefault(namespace, []).append(entry)

    def lookup(workload: Workload, namespace: str) -> Iterator[Expectation]:
        obj, labels = workload.object, workload.pod_labels
        for _, group in sorted(
            (*any_namespace, *by_namespace.get(namespace, ())), key=lambda pair: pair[0]
        ):
            if group.pods.selects(namespace, obj.kind, obj.name, labels):
                yield from group.expectations

    return lookup
