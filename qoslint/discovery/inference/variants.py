"""The variant of a target: the environment that its path names.

    apps/web/overlays/eu/kustomization.yaml    eu          a directory in `overlays`
    charts/web/values-small.yaml               small       a values file
    deploy/staging/web.yaml                    staging     an environment word
    deploy/web-prod.yaml                       prod        if `web-dev.yaml` or `web.yaml` is there
    deploy/load-test.yaml                      (none)      if no sibling differs only in that word

A variant depends only on one path and its siblings, never on an unrelated file.
"""

from __future__ import annotations

import posixpath
import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping
from functools import cached_property, lru_cache
from itertools import pairwise
from types import MappingProxyType

from qoslint.renderers.kustomize.references import Kustomizations, index_includers, walk_paths
from qoslint.source.document import Route
from qoslint.source.files.paths import find_enclosing, iter_parents
from qoslint.source.path_roles import PathRole, Role, find_directory_role

ENVIRONMENT_WORD = re.compile(
    r"(?<![^/._-])(?:dev|develop|development|integration|test|testing|qa|uat|sandbox"
    r"|stage|staging|stg|(?:pre-?|non-?)?(?:prod|production|prd))\d*(?![^/._-])"
)
SHARED_NAMES = frozenset({"all", "base", "bases", "_base", "common", "components", "shared"})
"""Directories that hold what all environments have in common."""
DEFAULT_VARIANT = "default"
"""The name that stands for no variant."""

VARIANT_PARENTS = frozenset({"clusters", "environments", "envs", "overlays"})
"""Directories in which each subdirectory is an environment."""

_TEST_WORDS = frozenset({"test", "integration"})
"""The environment words that name test suites just as often."""
_WORD = re.compile(r"[^._-]+")
_SYNONYMS = {
    "develop": "dev",
    "development": "dev",
    "prd": "prod",
    "production": "prod",
    "stage": "staging",
    "stg": "staging",
    "testing": "test",
}


@lru_cache(maxsize=1024)
def split_variant(variant: str) -> frozenset[str]:
    """Return the words of a variant in one spelling: `production-eu` gives `prod` and `eu`."""
    return frozenset(_SYNONYMS.get(word, word) for word in _WORD.findall(variant))


def is_production(variant: str) -> bool:
    """Return whether a variant names production, as `prod-eu` does and `pre-prod` does not."""
    return any(word.startswith(("prod", "prd")) for word in ENVIRONMENT_WORD.findall(variant))


def is_stage(name: str) -> bool:
    """Return whether a name is that of an environment: `Dev` or `prod-eu`, but not `dev-tools`."""
    name = name.lower()
    words = split_variant(name)
    if is_production(name) or "staging" in words or name == "live":
        return True
    return ENVIRONMENT_WORD.fullmatch(name) is not None and words.isdisjoint(_TEST_WORDS)


class VariantIndex:
    """The variants of the files in a project."""

    def __init__(
        self,
        files: Iterable[str] = (),
        directory: str = ".",
        examples: Mapping[str, PathRole] = MappingProxyType({}),
    ) -> None:
        """Store all `files`. The path of the project's own `directory` names no variant.

        `examples` has the directories such as `demo` that are not environments; see `fixtures`.
        """
        self._examples = examples
        self._files = tuple(files)
        self._prefix = f"{directory}/"
        self._variants: dict[str, str] = {}
        self._patterns: dict[str, Counter[tuple[str, ...]]] = {}

    def find(self, route: Route) -> str:
        """Return the variant of the chart, kustomization or file that starts a route, or ""."""
        if route.file not in self._variants:
            self._variants[route.file] = self._find_in_path(self.to_project_path(route.file))
        variant = route.variant or self._variants[route.file]
        return "" if variant == DEFAULT_VARIANT else variant

    def iter_environment_bases(self, kustomizations: Kustomizations) -> Iterator[str]:
        """Yield the overlays named after an environment that only other variants build on.

        overlays/staging qualifies as a base of overlays/dev, but not of clusters/staging.
        """

        def list_words(directory: str) -> frozenset[str]:
            return split_variant(self.find(Route(posixpath.join(directory, "kustomization.yaml"))))

        includers = index_includers(kustomizations)
        for directory in includers:
            name = posixpath.basename(directory)
            if ENVIRONMENT_WORD.search(name) and split_variant(name).isdisjoint(SHARED_NAMES):
                others = walk_paths(includers[directory], includers.get)
                words = list_words(directory)
                if words and words not in map(list_words, others):
                    yield directory

    def find_directory(self, directory: str) -> str | None:
        """Return the directory, or its parent at any depth, that is named after an environment."""
        file = posixpath.join(directory, "kustomization.yaml")
        variant = self.find(Route(file))
        for parent in iter_parents(file):
            name = posixpath.basename(parent)
            if variant and variant in (name, *ENVIRONMENT_WORD.findall(name)):
                return parent
        # `prod-eu` beside `prod-us` names no variant, but is an environment all the same.
        relative = self.to_project_path(file)
        for parent in iter_parents(relative):
            if is_stage(posixpath.basename(parent)):
                return file.removesuffix(relative) + parent
        return None

    def find_sample_role(
        self, file: str, roles: tuple[Role, ...], below: str = ""
    ) -> PathRole | None:
        """Return the directory of a file that has one of the roles, or holds examples.

        Only directories inside the project, and inside `below`, count.
        """
        relative = min(self.to_project_path(file), file.removeprefix(f"{below}/"), key=len)
        prefix = file.removesuffix(relative)
        if role := find_directory_role(relative, roles):
            return role._replace(path=prefix + role.path)
        directory = find_enclosing(file, self._examples)
        return self._examples[directory] if directory and directory.startswith(prefix) else None

    def to_project_path(self, file: str) -> str:
        """Return the path of a file relative to the project's directory."""
        return file.removeprefix(self._prefix)

    def is_inside_project(self, directory: str) -> bool:
        """Return whether a directory is below the project's directory, and not that one itself."""
        return self._prefix == "./" or directory.startswith(self._prefix)

    def _find_in_path(self, file: str) -> str:
        names = file.split("/")
        directories = names[:-1]
        for parent, name in pairwise(directories):
            if parent in VARIANT_PARENTS and name not in SHARED_NAMES | VARIANT_PARENTS:
                return name
        for name in (*reversed(directories), names[-1].partition(".")[0]):
            if ENVIRONMENT_WORD.fullmatch(name):
                return name
        for depth, name in enumerate(names):
            words: list[str] = ENVIRONMENT_WORD.findall(name)
            if words and self._has_sibling("/".join(names[:depth]), name):
                return words[-1]
        return ""

    def _has_sibling(self, directory: str, name: str) -> bool:
        """Return whether another name in the directory differs only in its environment word."""
        if directory not in self._patterns:
            self._patterns[directory] = Counter(map(_drop_environment, self._listings[directory]))
        return self._patterns[directory][_drop_environment(name)] > 1

    @cached_property
    def _listings(self) -> Mapping[str, set[str]]:
        listings: dict[str, set[str]] = defaultdict(set)
        for file in self._files:
            directory, _, name = self.to_project_path(file).rpartition("/")
            while name and name not in listings[directory]:
                listings[directory].add(name)
                directory, _, name = directory.rpartition("/")
        return listings


def _drop_environment(name: str) -> tuple[str, ...]:
    return tuple(_WORD.findall(ENVIRONMENT_WORD.sub("", name)))
