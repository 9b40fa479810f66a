"""Detection of root Applications that are each applied to the cluster of one environment."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Container, Iterable, Mapping

from qoslint.render.gitops.objects import iter_gitops_objects
from qoslint.render.target import RenderResult
from qoslint.source.document import Route

_ENVIRONMENT = re.compile(
    r"(?<![^/._-])(?:dev|develop|development|test|testing|qa|uat|sandbox|stage|staging|stg"
    r"|(?:pre-?|non-?)?(?:prod|production|prd))\d*(?![^/._-])"
)


def name_environments(entries: Iterable[Route], taken: Container[str]) -> dict[Route, str]:
    """Return the environment in the path of each entry point, unless there are fewer than two.

    If another cluster has `taken` the name, the whole directory name is used, as in `public-prod`.
    """
    names = {entry: found[-1] for entry in entries if (found := _ENVIRONMENT.findall(entry.file))}
    if len({*names.values()}) < 2:
        return {}
    return names | {
        entry: directory
        for entry, name in names.items()
        for directory in entry.file.split("/")[:-1]
        if name in taken and name in _ENVIRONMENT.findall(directory)
    }


def find_conflict(environments: Mapping[Route, str], results: Iterable[RenderResult]) -> str:
    """Return the title of an object whose `spec` differs between environments, or "".

    One cluster could not hold both. A PriorityClass has no `spec`, so it does not count:
    environments that share a cluster get it wrong by accident, which a rule reports.
    """
    specs: dict[tuple[str, str], dict[str, object]] = defaultdict(dict)
    for result in results:
        entry = result.target.route._replace(destination="")
        if result.target.deployer and (name := environments.get(entry)):
            documents = [item for file in result.parsed_files for item in file.documents]
            for obj in iter_gitops_objects(documents):
                if obj.name and obj.data.get("spec"):
                    specs[obj.title, obj.group][name] = obj.data["spec"]
    for (title, _), definitions in sorted(specs.items()):
        first, *others = definitions.values()
        if any(other != first for other in others):
            return title
    return ""
