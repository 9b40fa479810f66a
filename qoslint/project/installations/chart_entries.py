"""The `charts` entries that `init` and the remedies print for a chart that a script installs.

The entries replace all guesses about the chart, so they have one release for each render:

    deploy/api/values-prod.yaml        - path: chart
    deploy/api/values-prod-eu.yaml       environments:
    deploy/mail/values-prod.yaml           prod: {values: [API/prod], release: api}
                                           prod-eu: {values: [API/prod, API/prod-eu]}
                                       - path: chart
                                         environments:
                                           prod: {values: [MAIL/prod], release: mail}

Releases that share an environment are named after what differs in their paths. They stay in that
environment even if they look like regions, because another one would lack its LimitRanges.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

from qoslint.core.grouping import group_by
from qoslint.core.results.gaps import GapCause
from qoslint.core.schema import Json
from qoslint.core.text import join_truncated
from qoslint.discovery.inference.values_names import (
    ValuesFile,
    find_lower_layer,
    list_likely_layers,
    name_variant,
)
from qoslint.discovery.inference.variants import DEFAULT_VARIANT, is_production
from qoslint.discovery.targets import TargetStatus
from qoslint.renderers.options import derive_release_name, format_pipeline_value
from qoslint.source.files.paths import is_under_any

_UNKNOWN_FILE = "OTHER_FILE"
_MAX_NAME_LENGTH = 40
"""This leaves room for a number within the 53 characters that Helm allows."""
_WORD = re.compile(r"[a-z0-9]+")


@dataclass(frozen=True, kw_only=True)
class GuessedRelease:
    """One environment of an entry. Paths are relative to the root."""

    environment: str
    files: tuple[str, ...]
    """The values files that qoslint renders it with."""
    lower_files: tuple[str, ...] = ()
    """The further files that probably come before the last of `files`."""
    has_failed: bool = False
    """Whether the chart does not render with `files`."""
    lacks_file: bool = False
    """Whether it needs a further file that only the user can name."""
    pipeline_key: str = ""
    """One of the values that it needs and that no file sets."""
    guessed_name: str = ""
    """A name from its path, if its environment has other releases. One of them may have none."""
    release: str = ""
    """The name that a measurement shows, which replaces `guessed_name`."""
    namespace: str = ""

    def to_fields(self, chart: str) -> dict[str, Json]:
        """Return the environment as it is written for the chart in a directory."""
        files = *self.files[:-1], *self.lower_files, *self.files[-1:]
        values = [format_values_path(file, chart) for file in files]
        if self.lacks_file and not self.lower_files:
            values.insert(-1, _UNKNOWN_FILE)
        key = self.pipeline_key
        fields = {
            "values": values,
            "release": self.release or self.guessed_name,
            "namespace": self.namespace,
            "set": {key: format_pipeline_value(key)} if key else {},
        }
        return {name: value for name, value in fields.items() if value}


def guess_releases(
    renders: Sequence[TargetStatus], files: Sequence[ValuesFile], incomplete: Collection[str]
) -> list[GuessedRelease]:
    """Return a release for each render of one chart, and for each of its unclear `files`.

    `incomplete` has the names of the renders that may fail for want of another values file.
    """
    releases = _collect_releases(renders, files, incomplete)
    rendered = {_list_files(render) for render in renders if not render.reason}
    pipeline_key = next(filter(None, (release.pipeline_key for release in releases)), "")
    completed = []
    for release in releases:
        release = replace(release, lower_files=_guess_lower_files(release, files))
        if release.lower_files or release.files not in rendered:
            # No render shows which values are missing from these files.
            release = replace(release, pipeline_key=pipeline_key)
        completed.append(release)

    assert renders[0].definition is not None
    named: list[GuessedRelease] = []
    for siblings in group_by(completed, lambda release: release.environment).values():
        named += _name_releases(siblings, renders[0].definition.assumed_release)
    return named


def _collect_releases(
    renders: Sequence[TargetStatus], files: Sequence[ValuesFile], incomplete: Collection[str]
) -> list[GuessedRelease]:
    """Return the renders and the files that have none, without defaults that are only a base."""
    releases = [_describe_render(render, incomplete) for render in renders]
    if all(release.has_failed for release in releases):  # One failure stands for all files.
        lacks_file = any(render.name in incomplete for render in renders)
        certain = [file for file in files if file.is_certain]
        for release in _iter_unrendered(certain, files, releases):
            releases.append(replace(release, has_failed=True, lacks_file=lacks_file))
    unclear = [file for file in files if not file.is_certain]
    releases += _iter_unrendered(unclear, files, releases)

    with_values = [release for release in releases if release.files]
    has_failed_defaults = any(release.has_failed and not release.files for release in releases)
    replaces_defaults = any(not file.variant or is_production(file.variant) for file in unclear)
    if with_values and (has_failed_defaults or replaces_defaults):
        return with_values
    return releases


def _list_files(render: TargetStatus) -> tuple[str, ...]:
    return tuple(layer.file for layer in render.values_layers)


def _describe_render(render: TargetStatus, incomplete: Collection[str]) -> GuessedRelease:
    return GuessedRelease(
        environment=render.route.variant or DEFAULT_VARIANT,
        files=_list_files(render),
        has_failed=render.reason in (GapCause.RENDER_FAILED, GapCause.STANDALONE),
        lacks_file=render.name in incomplete and bool(render.values_layers),
        pipeline_key=min(render.missing_values, default=""),
    )


def _iter_unrendered(
    candidates: Sequence[ValuesFile], files: Sequence[ValuesFile], known: Sequence[GuessedRelease]
) -> Iterator[GuessedRelease]:
    """Yield a release for each candidate that is in no known release, nor shared by a new one."""
    used = {path for release in known for path in release.files}
    # The last of several shared files is the top one.
    shared_last = [file for file in candidates if file.variant]
    shared_last += (file for file in reversed(candidates) if not file.variant)
    for file in shared_last:
        if file.path not in used:
            shared = [other.path for other in files if _is_shared_with(other, file)]
            used.update(shared)
            environment = file.variant or DEFAULT_VARIANT
            yield GuessedRelease(environment=environment, files=(*shared, file.path))


def _is_shared_with(lower: ValuesFile, file: ValuesFile) -> bool:
    """Return whether shared values come before a file. Unclear ones may be another service's."""
    if lower == file or not lower.is_layer_of(file):
        return False
    return lower.is_certain or is_under_any([posixpath.dirname(lower.path) or "."], file.path)


def _guess_lower_files(release: GuessedRelease, files: Sequence[ValuesFile]) -> tuple[str, ...]:
    """Return `values-prod.yaml` for `values-prod-eu.yaml`, so that no edit undercuts it."""
    top = next((file for file in files if file.path in release.files[-1:]), None)
    if top is None:
        return ()
    lower, words = [], split_path_words(top.path)
    for namesakes in group_by(list_likely_layers(top, files), lambda file: file.variant).values():
        paths = [file.path for file in namesakes]
        if len(paths) > 1:  # Each service has such a file, and only its own is meant.
            paths = [path for path in paths if split_path_words(path) <= words]
        if paths:
            lower.append(max(paths, key=len))
    if release.lacks_file and not lower:
        others = (file.path for file in files if file.path not in release.files)
        lower.append(find_lower_layer(top.path, others))
    return tuple(filter(None, lower))


def _name_releases(siblings: Sequence[GuessedRelease], default: str) -> Iterator[GuessedRelease]:
    """Give each release of an environment its own name. Having none stands for `default`."""
    paths = [_list_steps(release.files[-1]) if release.files else [] for release in siblings]
    common = set.intersection(*map(set, paths))
    taken = set()
    for release, steps in zip(siblings, paths, strict=True):
        own = "-".join(step for step in steps if step not in {*common, release.environment})
        name = derive_release_name(own[-_MAX_NAME_LENGTH:]) if own else ""
        stem, number = name or default[:_MAX_NAME_LENGTH], 1
        while (name or default) in taken:
            number += 1
            name = f"{stem}-{number}"
        taken.add(name or default)
        yield replace(release, guessed_name=name)


def _list_steps(path: str) -> list[str]:
    *directories, name = path.split("/")
    return list(filter(None, (*directories, name_variant(name))))


def split_path_words(text: str) -> set[str]:
    """Return the words of a path or a name, in lower case."""
    return set(_WORD.findall(text.lower()))


def group_into_entries(releases: Iterable[GuessedRelease]) -> list[list[GuessedRelease]]:
    """Return the releases of each entry. No entry has an environment twice."""
    return list(group_by(releases, lambda release: release.guessed_name).values())


def build_entries(chart: str, releases: Iterable[GuessedRelease], home: str) -> list[Json]:
    """Return the entries of the chart in a directory, for a configuration in `home`."""
    entries = []
    for own in group_into_entries(releases):
        environments = {release.environment: release.to_fields(chart) for release in own}
        entries.append({"path": format_chart_path(chart, home), "environments": environments})
    return entries


def describe_guesses(releases: Sequence[GuessedRelease]) -> Iterator[str]:
    """Yield the sentences that say what the user must verify or complete in the entries."""
    has_siblings = any(release.guessed_name for release in releases)
    if has_siblings or any(release.files and release.release for release in releases):
        yield (
            "qoslint guessed the values files and the name of the release that uses them, so "
            "compare both with what you pass to Helm."
        )
    elif any(release.files for release in releases):
        yield (
            "qoslint guessed the values files from their names, so compare them with the files "
            "that you pass to Helm."
        )
    elif releases:
        yield (
            "qoslint guessed that you use no values file, so compare this setting with what you "
            "pass to Helm."
        )
    if has_siblings:
        yield (
            "If two releases of an environment run in different clusters, give each its own "
            "environment."
        )
    incomplete = [item.files[-1] for item in releases if item.lacks_file and not item.lower_files]
    if incomplete:
        yield (
            f"Replace {_UNKNOWN_FILE} with the file that you pass before "
            f"{join_truncated(incomplete)}, or remove that environment if you do not deploy it."
        )
    if any(release.pipeline_key for release in releases):
        yield "Keep the `${...}` under `set`, which says that your pipeline passes further values."


def format_chart_path(chart: str, home: str) -> str:
    """Return the `path` of an entry, for a configuration in the directory `home`."""
    return posixpath.relpath(f"/{chart}", f"/{home}")


def format_values_path(file: str, chart: str) -> str:
    """Return a values file as `charts` spells it. Both arguments are relative to the root."""
    prefix = posixpath.join(chart, "")
    return file.removeprefix(prefix) if file.startswith(prefix) else f"/{file}"
