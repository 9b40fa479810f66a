"""The grouping of gaps into the entries of a report.

Each remedy can be followed as printed, and removes its whole group. A remedy is therefore a
template, which is filled in only after a check of a change has selected its own gaps:

    remedy      Fix it, or pass `{exclude}`.
    arguments   {"exclude": "jobs/a.yaml"} and {"exclude": "jobs/b.yaml"}
    result      Fix it, or pass `--exclude jobs/`.
"""

from __future__ import annotations

import json
import posixpath
import re
import shlex
from collections import defaultdict
from collections.abc import (
    Callable,
    Hashable,
    Iterable,
    Iterator,
    Mapping,
    Sequence,
)
from functools import cache, cached_property, partial
from itertools import chain, takewhile

from qoslint.core.fields import Fields, as_list
from qoslint.core.grouping import group_by
from qoslint.core.results.gaps import Gap, GapCause, GapGroup
from qoslint.core.text import join_truncated, join_with_and, join_with_or
from qoslint.discovery.result import TARGET_INPUT_REASONS, Discovery
from qoslint.source.edit.annotated_yaml import format_flow_value
from qoslint.source.files.exclusion import format_exclude_option
from qoslint.source.files.paths import PathSet, iter_parents

_SLOT = re.compile(r"\{(\w+)\}")
_REPORT_SLOT = "{verbose_report}"
_SEE_FINDINGS = "Run `qoslint check -v --select {rule}` to see the cause and its fix."
_SEE_MESSAGES = "Correct the cause that this report quotes for each."
_RANKS = {cause: rank for rank, cause in enumerate(GapCause)}


def group_gaps(gaps: Iterable[Gap], discovery: Discovery, checked: int) -> tuple[GapGroup, ...]:
    """Group the gaps of the selected `discovery` by cause and remedy, the most suspicious first.

    `checked` is the number of targets that gave pods. If more are remote, those come first.
    """
    exclusions = Exclusions(discovery)
    ranked = _rank_gaps(list(_drop_implied_gaps(list(gaps))), checked)
    groups = []
    for alike in group_by(ranked, _identify_entry).values():
        first = alike[0]
        remedy, verbose_remedy = _choose_remedies(alike)
        group = GapGroup(
            gaps=tuple(alike),
            wording=_fill_template(first.wording or first.cause.value, alike, exclusions),
            remedy=_fill_template(remedy, alike, exclusions),
            verbose_remedy=_fill_template(verbose_remedy, alike, exclusions),
            first_remedy=_fill_template(remedy, [first], exclusions),
            setting=_merge_settings(gap.setting for gap in alike),
        )
        groups.append(group)
    return tuple(groups)


def _choose_remedies(alike: Sequence[Gap]) -> tuple[str, str]:
    """Return the templates for the default text and for `-v`, which must not advise `-v`."""
    first = alike[0]
    if first.needs_message:
        return _SEE_FINDINGS, _SEE_MESSAGES
    remedy = first.remedy or first.cause.remedy
    if len(alike) == 1 and first.lone_remedy:
        remedy = first.lone_remedy
    if len(alike) > 1 and "{file}" in remedy:
        remedy = f"For each file: {remedy[0].lower()}{remedy[1:]}"
    brief = remedy.replace(_REPORT_SLOT, "`qoslint check -v`")
    return brief, remedy.replace(_REPORT_SLOT, "this report")


def _rank_gaps(gaps: Sequence[Gap], checked: int) -> list[Gap]:
    def is_downloadable(gap: Gap) -> bool:
        is_unfetched = gap.cause is GapCause.REMOTE and not (gap.is_unfetchable or gap.wording)
        return is_unfetched or gap.cause is GapCause.FETCH_FAILED

    is_mostly_remote = sum(map(is_downloadable, gaps)) > checked

    def rank(gap: Gap) -> tuple[bool, bool, int]:
        leads = is_mostly_remote and is_downloadable(gap)
        return not leads, not gap.is_broken, _RANKS[gap.cause]

    return sorted(gaps, key=rank)


def _identify_entry(gap: Gap) -> Hashable:
    if gap.cause.kind != "input":
        return gap.cause, gap.wording, gap.remedy, gap.is_broken, gap.is_unfetchable
    # Such gaps are printed one by one, unless several objects get theirs from the same line.
    return gap.cause, gap.remedy, gap.file, gap.line or gap.subject, *gap.arguments.values()


def _drop_implied_gaps(gaps: Sequence[Gap]) -> Iterator[Gap]:
    """Leave out the templates and patches whose chart or kustomization has a gap of its own."""

    def collect_inputs(owners: Iterable[Gap]) -> PathSet:
        return PathSet.from_paths(path for gap in owners for path in gap.inputs)

    of_targets = collect_inputs(gap for gap in gaps if gap.cause.kind == "target")
    of_files = collect_inputs(gap for gap in gaps if gap.cause.kind == "file")
    for gap in gaps:
        if gap.cause in TARGET_INPUT_REASONS and of_targets.contains(gap.subject):
            continue
        if gap.cause is GapCause.INVALID and gap.subject in of_targets.paths:
            continue
        if gap.cause in (GapCause.PATCH, GapCause.CHART_TEMPLATE) and of_files.contains(
            gap.subject
        ):
            continue
        yield gap


def _fill_template(template: str, gaps: Sequence[Gap], exclusions: Exclusions) -> str:
    formatters: Mapping[str, Callable[[list[str]], str]] = {
        "exclude": exclusions.format_options,
        "paths": shlex.join,
        "fields": json.dumps,
        "revisions": repr,
        "names": join_with_and,
        "tools": join_with_or,
        "unknown": partial(join_truncated, limit=1),
        "clusters": lambda names: ", ".join(format_flow_value({"name": name}) for name in names),
        "kinds": _format_kinds_setting,
        "namespaces": _format_namespace_option,
        "fetch": partial(max, key=len),  # The command with more options serves all gaps.
    }

    def fill_slot(slot: re.Match[str]) -> str:
        name = slot[1]
        if name == "rule":
            return gaps[0].cause.rule
        values = list(dict.fromkeys(gap.arguments[name] for gap in gaps if name in gap.arguments))
        if not values:
            return slot[0]  # The braces are part of a quoted name.
        # In any other slot, the first gap serves as an example.
        return formatters[name](values) if name in formatters else values[0]

    return _SLOT.sub(fill_slot, template)


def _format_kinds_setting(group_kinds: Iterable[str]) -> str:
    """Return the `kinds` setting that skips kinds such as `argoproj.io/Workflow`."""
    kinds_by_group = defaultdict(list)
    for group_kind in group_kinds:
        group, _, kind = group_kind.partition("/")
        kinds_by_group[group].append(kind)
    entries = []
    for group, kinds in kinds_by_group.items():
        entries.append(f"{{groups: [{group}], kinds: [{', '.join(kinds)}]}}")
    return f"[{', '.join(entries)}]"


def _format_namespace_option(namespaces: Sequence[str]) -> str:
    return "-A" if len(namespaces) > 1 else f"-n {shlex.quote(namespaces[0])}"


def _merge_settings(settings: Iterable[Fields]) -> Fields:
    """Join parts of a configuration, whose keys all hold lists."""
    merged: dict[str, list[object]] = {}
    for setting in settings:
        for key, entries in setting.items():
            known = merged.setdefault(key, [])
            known += [entry for entry in as_list(entries) if entry not in known]
    return merged


class Exclusions:
    """Finds few `--exclude` options that remove some files, and nothing else that is checked.

    If `jobs/a/x.yaml` and `jobs/b/y.yaml` are the only manifests under `jobs`, one option is
    enough. If `jobs/web.yaml` is checked, the two files are named.
    """

    def __init__(self, discovery: Discovery) -> None:
        """Store the discovery of the selection. Its parts are those of the whole project."""
        self._discovery = discovery

    @cached_property
    def _files_by_directory(self) -> Mapping[str, set[str]]:
        discovery, plan = self._discovery, self._discovery.plan
        files = {*discovery.read, *chain(*discovery.not_understood.values()), *discovery.tools}
        files.update(part.file for part in plan.parts if part.file)
        for target in chain(plan.targets, filter(None, (part.target for part in plan.parts))):
            files.update(target.files)
        by_directory = defaultdict(set)
        for file in files:
            for directory in iter_parents(file):
                by_directory[directory].add(file)
        return by_directory

    def format_options(self, paths: Iterable[str]) -> str:
        """Return the options for files, and for directories, which end with a slash."""
        paths = list(dict.fromkeys(paths))
        if len(paths) == 1:
            return format_exclude_option(paths[0])
        unwanted = PathSet.from_paths(path.removesuffix("/") for path in paths)

        @cache
        def is_unwanted(directory: str) -> bool:
            files = self._files_by_directory.get(directory, ())
            return bool(directory) and all(map(unwanted.contains, files))

        by_root = defaultdict(list)
        for path in paths:
            unwanted_parents = list(takewhile(is_unwanted, iter_parents(path)))
            by_root[unwanted_parents[-1] if unwanted_parents else path].append(path)
        options = []
        for first, *others in by_root.values():
            path = f"{posixpath.commonpath([first, *others])}/" if others else first
            options.append(format_exclude_option(path))
        return " ".join(options)
