"""The directories whose name can mean an environment, or else fixtures or examples.

    test/golden/web.yaml       a fixture, which is counted, but read only if a target uses it
    hack/registry.yaml         an example, which is checked leniently
    deploy/test/web.yaml       an environment, if deploy/prod is beside it
    overlays/demo/web.yaml     an environment, because of `overlays`

If the project has no workloads elsewhere, all of these are ordinary directories.
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from qoslint.discovery.inference.variants import VARIANT_PARENTS, is_stage
from qoslint.gitops.objects import find_deploying_kinds
from qoslint.renderers.options import RenderOptions
from qoslint.source.files.paths import find_enclosing, is_under_any, iter_parents
from qoslint.source.files.recorder import RecordingTree
from qoslint.source.path_roles import PathRole, find_ambiguous_role
from qoslint.source.syntax.text_fields import find_kinds

_WORKLOAD_KINDS = frozenset(
    {
        "CronJob",
        "DaemonSet",
        "Deployment",
        "DeploymentConfig",
        "Job",
        "Pod",
        "Rollout",
        "StatefulSet",
    }
)
_BASE_NAMES = frozenset({"base", "bases", "_base"})
_ENVIRONMENT_PARENTS = VARIANT_PARENTS | {"env", "environment", "overlay", "stages"}
"""More names than those that give a variant, since a wrong guess here only checks more files."""


class SampleDirectories(NamedTuple):
    """The ambiguous directories that are taken for samples, by path."""

    fixtures: Mapping[str, PathRole]
    examples: Mapping[str, PathRole]


def find_sample_directories(
    files: Sequence[str], tree: RecordingTree, options: RenderOptions
) -> SampleDirectories:
    """Classify the directories of `files`, which are the manifests that nothing else excludes."""
    candidates = {
        role.path: role
        for role in _iter_candidates(files, options.project_directory)
        if not _is_configured(role.path, options)
    }
    if not candidates:
        return SampleDirectories({}, {})
    # One file is searched at a time, because the first workload settles it.
    others = (file for file in files if find_enclosing(file, candidates) is None)
    if not any(tree.search_texts("workload", [file], _has_workload) for file in others):
        return SampleDirectories({}, {})

    # An entry point must be read, so that `entry_points` can decide whether someone applies it.
    top_files = [file for file in files if _find_entry_directory(file) in candidates]
    deployers = tree.search_texts("sample deployer", top_files, find_deploying_kinds)
    entry_directories = set(map(_find_entry_directory, deployers))
    fixtures, examples = {}, {}
    for directory, role in candidates.items():
        if role.role == "test" and directory not in entry_directories:
            fixtures[directory] = role
        else:
            examples[directory] = role
    return SampleDirectories(fixtures, examples)


def _iter_candidates(files: Iterable[str], project: str) -> Iterator[PathRole]:
    """Yield the directories below `project` with an ambiguous name that are not environments."""
    prefix = "" if project == "." else f"{project}/"
    directories = {file.rpartition("/")[0] for file in files}
    directories |= {parent for directory in directories for parent in iter_parents(directory)}
    environment_parents = set()
    for parent, name in map(posixpath.split, directories):
        if name in _BASE_NAMES or is_stage(name):
            environment_parents.add(parent)

    for directory in sorted(directories):
        role = find_ambiguous_role(directory)
        if role is None or not directory.startswith(prefix):
            continue
        ancestors = directory.removeprefix(prefix).split("/")[:-1]
        is_in_environment = any(
            name in _ENVIRONMENT_PARENTS or is_stage(name) for name in ancestors
        )
        is_beside_environment = posixpath.dirname(directory) in environment_parents
        # Helm renders everything under `templates`.
        if not (is_in_environment or is_beside_environment or "templates" in ancestors):
            yield role


def _is_configured(directory: str, options: RenderOptions) -> bool:
    """Return whether the configuration names a chart in the directory, or a path around it."""
    paths = set(options.cluster_paths) - {options.project_directory}
    has_chart = any(is_under_any([directory], chart) for chart in options.charts)
    return has_chart or is_under_any(paths, directory)


def _has_workload(text: str) -> bool:
    return bool(find_kinds(text) & _WORKLOAD_KINDS or find_deploying_kinds(text))


def _find_entry_directory(file: str) -> str:
    return posixpath.dirname(file).removesuffix("/flux-system")
