"""Loading usage, and finding the settings under which unmatched pods would match.

A chart that a script installs is rendered with its own name as the release, in `default`. To learn
how the release name shapes the names of its workloads, it is rendered again with a sentinel:

    rendered with the sentinel      Deployment SENTINEL-ledger
    measured                        pod books-ledger-6d8f7c9b54-2xk7p in finance
    the setting                     release: books, namespace: finance

The setting is only printed. Matching by name alone could size production from the usage of staging.
Pasted settings are trusted, so a chart gets none if the evidence contradicts the guess.
"""

from __future__ import annotations

import posixpath
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import chain
from typing import NamedTuple

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.pod_names import PodOwner, PodOwnerIndex, build_pod_owner
from qoslint.cluster.manifests.objects import KubeObject, iter_objects
from qoslint.cluster.names import format_choices, get_shown_name
from qoslint.core.grouping import group_by
from qoslint.core.measurements import MeasuredUsage
from qoslint.core.results.findings import Notice, NoticeKind, Remark
from qoslint.core.results.gaps import Gap, GapCause
from qoslint.core.text import format_remainder, join_truncated, join_with_or
from qoslint.discovery.inference.variants import split_variant
from qoslint.project.installations.chart_entries import split_path_words
from qoslint.project.installations.settings import Installation, InstallationSetting
from qoslint.project.state import ProjectState
from qoslint.renderers.records import ChartSpec
from qoslint.renderers.target import RenderTarget
from qoslint.rendering.field_sources import get_document_target
from qoslint.source.files.paths import is_under_any
from qoslint.source.files.worktree import KUSTOMIZATION_FILE_NAMES
from qoslint.usage.attribution import RivalBuilds
from qoslint.usage.measurements import find_owners
from qoslint.usage.readers.loader import LoadedUsage, UnmatchedUsage, load_usage

_SENTINEL = "qslrelease"
_MAX_RELEASE_LENGTH = 53
_MAX_NAME_LENGTH = 253
_MAX_NAMED_RELEASES = 10
_LIST_RELEASES = (
    "List each release under `charts` in .qoslint.yaml, as an entry with the chart's `path` and "
    "`environments`. Give each environment the `values`, `release`, `namespace` and `set` that you "
    "pass to Helm."
)


class _NamePattern(NamedTuple):
    """A workload, and how its name depends on that of the release."""

    owner: PodOwner
    object_name: str
    name: str
    """The name with `_SENTINEL` in place of the release."""
    has_namespace: bool
    """Whether its namespace is stated."""
    containers: frozenset[str]
    """The names of its containers, with `_SENTINEL` too."""
    needs: str = ""
    """A text that the release must contain for the name to have this form."""
    excludes: str = ""
    """A text that the release must not contain."""

    def allows(self, release: str) -> bool:
        """Return whether the name has this form under a release name."""
        is_excluded = bool(self.excludes) and self.excludes in release
        return self.needs in release and not is_excluded

    def build_owner(self, release: str) -> PodOwner:
        """Return the workload as it is named in a release."""
        name = self.name.replace(_SENTINEL, release)
        return self.owner._replace(
            name=name,
            pod_name=self.owner.pod_name.replace(self.object_name, name, 1),
            running=frozenset(item.replace(_SENTINEL, release) for item in self.containers),
        )


class _Match(NamedTuple):
    """A setting, and one measurement for each workload that it would match."""

    setting: InstallationSetting
    usages: Sequence[MeasuredUsage]
    rivals: Sequence[str] = ()
    """The other releases or namespaces that match as well."""
    unassigned_release: str = ""
    """The measured release, if other values of the chart fit it as well. The setting lacks it."""

    @property
    def label(self) -> str:
        """The measured namespace and release, as far as the render lacks them: `shop/api`."""
        release = self.setting.release if self.setting.has_new_release else self.unassigned_release
        return "/".join(filter(None, (self.setting.namespace, release)))

    @property
    def chart_directory(self) -> str | None:
        """The directory of the chart, or None for manifests."""
        chart = self.setting.installation.chart
        return chart.directory if chart else None

    @property
    def has_environment_name(self) -> bool:
        """Whether the namespace or the release is named after the cluster, as `shop-prod` is."""
        installation, namespace, release = self.setting
        return split_variant(installation.cluster) <= split_variant(f"{namespace}-{release}")

    @property
    def path_words(self) -> set[str]:
        """The words in the path of a chart's last values file, without the chart's directory."""
        chart = self.setting.installation.chart
        if not (chart and isinstance(chart.spec, ChartSpec) and chart.spec.layers):
            return set()
        return split_path_words(chart.spec.layers[-1].file.removeprefix(f"{chart.directory}/"))

    @property
    def shared_words(self) -> set[str]:
        """The `path_words` that the measured namespace or release has too."""
        return self.path_words & split_path_words(
            f"{self.setting.namespace} {self.setting.release}"
        )

    @property
    def score(self) -> tuple[int, bool, int, bool]:
        """The sort key: the most workloads, then the most fitting names."""
        is_assumed = not self.setting.has_new_release
        return len(self.usages), self.has_environment_name, len(self.shared_words), is_assumed

    def withhold_release(self) -> _Match:
        """Return the match with only its namespace, so that the user assigns the release."""
        setting = self.setting._replace(release="")
        return self._replace(setting=setting, unassigned_release=self.setting.release)

    def fits_better_than(self, other: _Match) -> bool:
        """Return whether the pods that two values files match are more likely those of this one.

        The release `api` is that of `api/prod.yaml`, and not of `mail/prod.yaml`. The release `web`
        is that of `prod.yaml`, and not of `canary/prod.yaml`.
        """
        if self.shared_words != other.shared_words:
            return self.shared_words > other.shared_words
        return self.path_words < other.path_words


def load_project_usage(state: ProjectState, clusters: Sequence[EvaluatedCluster]) -> LoadedUsage:
    """Match the usage files and snapshots to `clusters`, and explain what matches nothing.

    Raises:
        ConfigError: A file is unreadable or invalid.
    """
    usage = load_usage(state.config.usage, clusters, state.config.snapshots)
    found = [(item, _find_matches(item, usage, state)) for item in usage.unmatched]
    certain = [match for _, matches in found for match in _select_certain(matches)]
    remarks = []
    for unmatched, matches in found:
        if matches:
            remedy = _describe_remedy(unmatched, matches, certain, state)
            remarks.append(_report_unmatched(unmatched, matches[0], remedy, usage))
    for (file, _), rivals in usage.ambiguous.items():
        remarks.append(_report_rivals(file, rivals, state))
    return usage._replace(notices=(*usage.notices, *remarks))


def list_unmatched_installations(state: ProjectState) -> list[Installation]:
    """Return the installations for which `load_project_usage` prints or withholds a setting."""
    usage = load_usage(state.config.usage, state.all_clusters, state.config.snapshots)
    matches = (_select_certain(_find_matches(item, usage, state)) for item in usage.unmatched)
    return [match.setting.installation for match in chain.from_iterable(matches)]


def _report_rivals(file: str, rivals: Sequence[RivalBuilds], state: ProjectState) -> Notice:
    """Name the builds that a file's usage matches, and the configuration that tells them apart."""
    first = rivals[0]
    message = (
        f"The usage of {first.label}{format_remainder(len(rivals))} is not used for sizing, "
        f"because {first.names} each define that workload, and only one can run in a cluster."
    )
    if clusters := _propose_clusters(rivals):
        names = join_with_or(list(clusters))
        naming = f"pass `--usage NAME={file}`"
        if file in state.config.snapshots:
            naming = "set `cluster: NAME` in the snapshot"
        split = state.installations.describe_split(first.cluster, clusters)
        remedy = f"{split} Then {naming}, where NAME is the one that you measured: {names}."
    elif all(map(_is_installed_by_script, first.objects)):
        remedy = (
            "Under `charts` in .qoslint.yaml, give each the `release` and `namespace` that you "
            "pass to Helm. If they run in different clusters, give each its own environment there, "
            "and name the one that you measured as the cluster of the usage."
        )
    else:
        remedy = "Delete the ones that do not run, or give each its own namespace or cluster."
    return Notice(f"{message} {remedy}", file, kind=NoticeKind.HINT)


def _is_installed_by_script(obj: KubeObject) -> bool:
    target = get_document_target(obj.document)
    return target is not None and isinstance(target.spec, ChartSpec) and not target.deployer


def _propose_clusters(rivals: Iterable[RivalBuilds]) -> dict[str, list[str]]:
    """Return the paths of a cluster for each build, by a name made of what differs in its path."""
    clusters: dict[str, list[str]] = defaultdict(list)
    for cluster, _, objects in rivals:
        files = sorted(obj.route.file for obj in objects)
        steps = {file: posixpath.splitext(file)[0].split("/") for file in files}
        common = set.intersection(*map(set, steps.values()))
        paths = {}
        for file in files:
            own = [step for step in steps[file] if step not in common]
            name = "-".join(filter(None, (get_shown_name(cluster), *own))) or "main"
            paths[name] = _shorten_entry_path(file, files)
        if len(paths) < len(objects) or any(obj.route.variant for obj in objects):
            return {}  # A path selects neither a part of a file, nor the values of a chart.
        for name, path in paths.items():
            clusters[name].append(path)
    return {name: sorted(set(paths)) for name, paths in clusters.items()}


def _shorten_entry_path(file: str, files: Iterable[str]) -> str:
    """Return the directory of a chart or kustomization, unless it has another of the `files`."""
    directory, name = posixpath.split(file)
    has_other = any(other != file and is_under_any([directory], other) for other in files)
    is_marker = name == "Chart.yaml" or name in KUSTOMIZATION_FILE_NAMES
    return directory if directory and is_marker and not has_other else file


def _find_matches(
    unmatched: UnmatchedUsage, usage: LoadedUsage, state: ProjectState
) -> list[_Match]:
    """Return the best match of each installation, in the clusters that a file may describe."""
    candidates: list[_Match] = []
    for installation in state.installations:
        if installation.cluster not in unmatched.clusters:
            continue
        measured = usage.by_cluster[installation.cluster].usages
        is_measured = any(build_pod_owner(item) in measured for item in installation.workloads)
        # A release has one name and one namespace, so one matching workload confirms both.
        if installation.chart and is_measured:
            continue
        patterns = [
            item for item in _iter_patterns(installation, state) if item.owner not in measured
        ]
        candidates += _iter_matches(installation, patterns, unmatched.usages)
    by_installation = group_by(
        _drop_contested(candidates, state), lambda item: id(item.setting.installation)
    )
    matches = list(map(_choose_best, by_installation.values()))
    by_cluster = group_by(matches, lambda match: match.setting.installation.cluster)
    named = [own for own in by_cluster.values() if own[0].has_environment_name]
    return list(chain.from_iterable(named)) or matches


def _drop_contested(matches: Sequence[_Match], state: ProjectState) -> Iterator[_Match]:
    """Leave each measured release to the one values file of its chart that fits it best.

    If none does, the files get only the namespace, so that the usage sizes none of them.
    """

    def identify(match: _Match) -> object:
        installation, namespace, release = match.setting
        chart = installation.chart and installation.chart.file
        return installation.cluster, chart, namespace, release

    namesakes = group_by(matches, identify)
    for match in matches:
        others = []
        for other in namesakes[identify(match)]:
            if other is not match and any(usage in match.usages for usage in other.usages):
                others.append(other)
        if all(map(match.fits_better_than, others)) and not _has_file_of_its_own(match, state):
            yield match
        elif not any(other.fits_better_than(match) for other in others):
            yield match.withhold_release()


def _has_file_of_its_own(match: _Match, state: ProjectState) -> bool:
    """Return whether `values-prod.yaml` matches a release `api` that has `values-prod-api.yaml`."""
    chart = match.setting.installation.chart
    if not (chart and chart.variant):
        return False
    own, release = split_variant(chart.variant), split_variant(match.setting.release)
    files = state.discovery.values_files.get(chart.directory, ())
    return any(own < split_variant(file.variant) <= own | release for file in files)


def _choose_best(matches: Sequence[_Match]) -> _Match:
    """Return the match of one installation under which the most workloads have usage."""
    best = max(
        matches, key=lambda item: (len(item.usages), not item.unassigned_release, item.score)
    )
    rivals, seen = [], [best.usages]
    for other in matches:
        # Two release names can give the same pods.
        if other.score == best.score and other.usages not in seen:
            seen.append(other.usages)
            rivals.append(other.label)
    return best._replace(rivals=rivals)


def _select_certain(matches: Sequence[_Match]) -> Sequence[_Match]:
    """Return the matches of a file if they are all in one cluster, or else none."""
    return matches if len({match.setting.installation.cluster for match in matches}) == 1 else ()


def _describe_remedy(
    unmatched: UnmatchedUsage,
    matches: Sequence[_Match],
    all_matches: Sequence[_Match],
    state: ProjectState,
) -> str:
    """Say how to make a file match. `all_matches` has the certain matches of every usage file."""
    if not _select_certain(matches):
        clusters = sorted({match.setting.installation.cluster for match in matches})
        return (
            f"To get the setting that matches them, name their cluster with `--usage NAME="
            f"{unmatched.file}`. For NAME, choose from {format_choices(clusters)}."
        )
    withheld = {}
    for match in (*all_matches, *matches):  # The reasons of this file win.
        if reason := _describe_contradiction(match, state):
            withheld[match.chart_directory] = reason
    sentences = []
    if kept := [match for match in matches if match.chart_directory not in withheld]:
        others = [match.setting for match in all_matches if match.chart_directory not in withheld]
        sentences.append(_describe_settings(kept, others, state))
    charts = dict.fromkeys(match.chart_directory for match in matches)
    if reasons := [withheld[chart] for chart in charts if chart in withheld]:
        sentences += (*reasons, _LIST_RELEASES)
    return " ".join(sentences)


def _describe_contradiction(match: _Match, state: ProjectState) -> str:
    """Return sentences with the evidence against the setting of a chart, or "" without any."""
    chart = match.setting.installation.chart
    if chart is None:
        return ""
    name, sentences = f"the chart in {chart.directory or '.'}/", []
    if match.rivals:
        releases = join_truncated([match.label, *match.rivals], limit=_MAX_NAMED_RELEASES)
        sentences.append(f"The pods of {releases} fit {name} equally well.")
    assert isinstance(chart.spec, ChartSpec)
    has_only_defaults = chart.is_standalone_chart and not chart.spec.layers
    if has_only_defaults and (files := _list_unpaired_files(chart.directory, state)):
        sentences.append(f"qoslint cannot tell whether {name} uses {join_truncated(files)}.")
    return " ".join(sentences)


def _list_unpaired_files(chart: str, state: ProjectState) -> list[str]:
    """Return the unchecked values files that may be for the chart in a directory."""
    likeliest = dict(state.discovery.possible_values)
    for file in chain.from_iterable(state.discovery.values_files.values()):
        if not file.is_certain:
            likeliest[file.path] = file.chart
    may_fit = partial(state.loader.scanner.may_be_values_of, chart)
    return sorted(path for path in likeliest if likeliest[path] == chart or may_fit(path))


def _describe_settings(
    matches: Sequence[_Match], all_settings: Sequence[InstallationSetting], state: ProjectState
) -> str:
    """Return the configuration for some matches. `all_settings` has that of every usage file."""
    settings = [match.setting for match in matches]
    if any(item.needs_entry for item in settings):  # An entry has all environments of its chart.
        settings = [item for item in settings if not item.needs_entry]
        settings += (item for item in all_settings if item.needs_entry)
    sentences = [state.installations.describe_settings(settings)]
    for release in dict.fromkeys(filter(None, (match.unassigned_release for match in matches))):
        sentences.append(
            f"qoslint cannot tell which values files the release {release} uses, so set "
            f"`release: {release}` beside those files yourself."
        )
    if rivals := matches[0].rivals:
        sentences.append(f"The pods of {join_truncated(rivals)} match too, so check the choice.")
    return " ".join(sentences)


def _report_unmatched(
    unmatched: UnmatchedUsage, match: _Match, remedy: str, usage: LoadedUsage
) -> Remark:
    message, file = _describe_match(match), unmatched.file
    if any(usage.by_cluster[name].usages for name in unmatched.clusters):
        # These workloads may only have the names of another team's.
        return Notice(f"{message} {remedy}", file, is_usage_mismatch=True)
    return Gap(GapCause.UNMATCHED_USAGE, file, file, message=message, remedy=remedy)


def _describe_match(match: _Match) -> str:
    installation, namespace, _ = match.setting
    lacks_release = match.setting.has_new_release or bool(match.unassigned_release)
    label = match.usages[0].label[:_MAX_NAME_LENGTH]
    if installation.chart is None:
        return f"The usage of {label} is not used, because its manifest names no namespace."
    lacking = [
        name for name, value in (("release name", lacks_release), ("namespace", namespace)) if value
    ]
    return (
        f"The usage of {label} is not used, because nothing states the {' and '.join(lacking)} "
        f"of the chart in {installation.chart.directory or '.'}/."
    )


def _iter_patterns(installation: Installation, state: ProjectState) -> Iterator[_NamePattern]:
    chart = installation.chart
    assumed = chart.assumed_release if chart else ""
    renamed = _render_with_sentinel(chart, state) if chart and assumed else []
    counterparts = group_by(renamed, _identify_template)
    by_object = group_by(installation.workloads, lambda item: item.workload.object)
    for obj, workloads in by_object.items():
        same = counterparts.get(_identify_template(obj))
        name = same.pop(0).name if same else obj.name
        for workload in workloads:
            owner = build_pod_owner(workload)
            pattern = _NamePattern(
                owner, obj.name, name, bool(workload.stated_namespace), owner.running
            )
            if _SENTINEL not in name:
                yield pattern
            elif name.replace(_SENTINEL, assumed) == obj.name:
                yield _add_renamed_containers(pattern, assumed)
            else:
                # Helm's usual helper adds no chart name to a release name that contains it.
                short = obj.name.replace(assumed, _SENTINEL, 1)
                yield _add_renamed_containers(pattern._replace(excludes=assumed), assumed)
                yield _add_renamed_containers(pattern._replace(name=short, needs=assumed), assumed)


def _add_renamed_containers(pattern: _NamePattern, assumed: str) -> _NamePattern:
    """Allow for containers that are named after the release or the workload."""
    names = set(pattern.containers)
    for name in pattern.containers:
        names.add(name.replace(assumed, _SENTINEL))
        names.add(name.replace(pattern.object_name, pattern.name))
    return pattern._replace(containers=frozenset(names))


def _identify_template(obj: KubeObject) -> tuple[str, str]:
    return obj.document.source.name, obj.kind


def _render_with_sentinel(chart: RenderTarget, state: ProjectState) -> list[KubeObject]:
    assert isinstance(chart.spec, ChartSpec)
    trial = replace(chart, spec=chart.spec._replace(release=_SENTINEL))
    result = state.loader.scanner.render_trial(trial)
    documents = chain.from_iterable(parsed.documents for parsed in result.parsed_files)
    return [obj for document in documents for obj in iter_objects(document)]


def _iter_matches(
    installation: Installation, patterns: Sequence[_NamePattern], usages: Iterable[MeasuredUsage]
) -> Iterator[_Match]:
    """Yield each namespace and release under which some workloads have usage."""
    found: dict[tuple[str, str], dict[PodOwner, MeasuredUsage]] = defaultdict(dict)
    for usage in usages:
        for pattern in patterns:
            if pattern.has_namespace and usage.namespace not in (None, pattern.owner.namespace):
                continue
            namespace = "" if pattern.has_namespace else usage.namespace or ""
            for release in _iter_releases(pattern, usage):
                found[namespace, release].setdefault(pattern.owner, usage)
    # A workload whose name is fixed matches under every release in its namespace.
    for (namespace, release), matched in found.items():
        if release:
            matched.update(found.get((namespace, ""), {}))

    for (namespace, release), matched in found.items():
        setting = InstallationSetting(installation, namespace, release)
        if namespace or setting.has_new_release:
            yield _Match(setting, list(matched.values()))


def _iter_releases(pattern: _NamePattern, usage: MeasuredUsage) -> Iterator[str]:
    """Yield the release names under which a workload has this usage; "" stands for any."""
    anywhere = usage._replace(namespace=None)
    prefix, sentinel, suffix = pattern.name.partition(_SENTINEL)
    if not sentinel:
        if find_owners(PodOwnerIndex([pattern.owner]), anywhere):
            yield ""
        return
    if not usage.name.startswith(prefix) or suffix not in usage.name:
        return
    words = usage.name[len(prefix) : _MAX_NAME_LENGTH].split("-")
    for count in range(1, len(words) + 1):
        release = "-".join(words[:count])
        if len(release) > _MAX_RELEASE_LENGTH or not pattern.allows(release):
            continue
        owner = pattern.build_owner(release)
        # A name such as RELEASE alone fits every pod of the cluster, so the container must fit too.
        if usage.container is None:
            has_container = bool(prefix or suffix or pattern.needs)
        else:
            has_container = usage.container in owner.running
        if has_container and find_owners(PodOwnerIndex([owner]), anywhere):
            yield release
