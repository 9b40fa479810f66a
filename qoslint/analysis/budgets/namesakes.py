"""The names that may stand for one object, which a total must not count twice.

blue.yaml, green.yaml             one Deployment, each with a ConfigMap of its own
a generator, and its old output   settings-6gtghh96k8 and settings-h29d89cmmt
a template, and a filled-in copy  settings-${ENV} and settings-prod
"""

from __future__ import annotations

import fnmatch
import glob
import re
from collections import defaultdict
from collections.abc import Hashable, Iterable, Sequence
from operator import attrgetter

from qoslint.cluster.admission.definitions import group_definitions
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.manifests.placeholders import split_around_placeholders

_NAME_HASH = re.compile(r"(?<=-)[24-9bcdfghkmt]{10}$")
"""The suffix that Kustomize gives a generated object; see `api/hasher encode` in Kustomize 5."""


def find_optional_names(
    objects: Sequence[KubeObject], workloads: Iterable[EvaluatedWorkload]
) -> set[str]:
    """Return the names that come with only some of the definitions of a workload.

    Only one of those may be applied. They are in different targets, or else in different files.
    """
    names: dict[Hashable, set[str]] = defaultdict(set)
    for obj in objects:
        names[obj.target].add(obj.name)
        names[obj.file].add(obj.name)
    optional: set[str] = set()
    for definitions in group_definitions(workloads).values():
        owners = [item.workload.object for item in definitions]
        places: set[Hashable] = set(map(attrgetter("target"), owners))
        if len(places) == 1:
            places = set(map(attrgetter("file"), owners))
        if len(places) > 1:
            groups = [names[place] for place in places]
            optional |= set.union(*groups) - set.intersection(*groups)
    return optional


def find_repeated_names(objects: Sequence[KubeObject]) -> set[str]:
    """Return the names with a part that varies, if a file may have the same object written out."""
    patterns = {obj: find_name_pattern(obj.name, obj) for obj in objects}
    written = {obj.name for obj in objects if not (patterns[obj] or obj.is_rendered)}
    return {
        obj.name
        for obj, pattern in patterns.items()
        if pattern and obj.name not in written and fnmatch.filter(written, pattern)
    }


def find_name_pattern(name: str, owner: KubeObject) -> str:
    """Return a shell pattern for what a name in an object may become, or "" if it is final."""
    rendered = owner.document.source.rendered
    if rendered and rendered.assumed_release and rendered.assumed_release in name:
        return "*".join(map(glob.escape, name.split(rendered.assumed_release, 1)))
    if rendered and (match := _NAME_HASH.search(name)):
        return glob.escape(name[: match.start()]) + "?" * len(match[0])
    return "*".join(map(glob.escape, split_around_placeholders(name) or ()))
