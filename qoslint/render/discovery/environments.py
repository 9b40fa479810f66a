"""Detection of root Applications that are each applied to the cluster of one environment."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping

from qoslint.render.gitops.objects import iter_gitops_objects
from qoslint.render.target import RenderResult
from qoslint.source.document import Route

_ENVIRONMENT = re.compile(
    r"(?<![^/._-])(?:dev|develop|development|test|testing|qa|uat|sandbox|stage|staging|stg"
    r"|(?:pre-?|non-?)?(?:prod|production|prd))\d*(?![^/._-])"
)


def name_environments(entries: Iterable[Route]) -> dict[Route, str]:
    """Return the environment in the path of each entry point, unless there are fewer than two."""
    names = {entry: found[-1] for entry in entries if (found := _ENVIRONMENT.findall(entry.file))}
    return names if len({*names.values()}) > 1 else {}


def find_conflict(environments: Mapping[Route, str], results: Iterable[RenderResult]) -> str:
    """Return the title of an object whose `spec` differs between environments, or "".

    One cluster could not hold both. A PriorityClass has no `spec`, so it does not count:
    environments that share a cluster get it wrong by accident, which a rule reports.
    """
    specs: dict[tuple[str, str], dict[str, object]] = defaultdict(dict)
    for result in results:
        if result.target.deployer and (name := environments.get(result.target.route)):
            documents = [item for file in result.parsed_files for item in file.documents]
            for obj in iter_gitops_objects(documents):
                if obj.name and obj.data.get("spec"):
                    specs[obj.title, obj.group][name] = obj.data["spec"]
    for (title, _), definitions in sorted(specs.items()):
        first, *others = definitions.values()
        if any(other != first for other in others):
            return title
    return ""
