"""What the name of a values file says: its environment, and the files that may be below it."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterable
from dataclasses import dataclass

from qoslint.core.serialization import register_types
from qoslint.discovery.inference.variants import (
    ENVIRONMENT_WORD,
    SHARED_NAMES,
    is_production,
    split_variant,
)

VALUES_WORD = re.compile(r"(?<![^._-])(?:values|overrides?)(?![^._-])")
YAML_SUFFIX = re.compile(r"(?:\.(?:template|tmpl|tpl))?\.ya?ml$")
_SEPARATORS = re.compile(r"([._-])[._-]+")
BASE_NAMES = SHARED_NAMES | {"default", "defaults", "global"}
SITE_NAMES = frozenset({"base", "shared"})
"""The names of shared values that are also given to environments; see `site_files`."""


@dataclass(frozen=True)
class ValuesFile:
    """A file of Helm values, and the best matching chart."""

    path: str
    variant: str
    """The environment; "" for values that all environments share."""
    chart: str
    is_certain: bool = True
    """Whether no other chart can be meant."""
    scope: str = ""
    """For shared values, the directory whose environments share them; "" for all."""
    name_keys: tuple[str, ...] = ()
    """If only its content shows that it is an environment, the keys that hold its name."""

    def is_layer_of(self, other: ValuesFile) -> bool:
        """Return whether these are shared values, on which the file of a variant is layered."""
        return not self.variant and (not self.scope or other.path.startswith(f"{self.scope}/"))


register_types(ValuesFile)


def name_variant(name: str) -> str:
    """Return the variant in a file name such as `values-prod.yaml`; "" for shared values."""
    variant = read_stem(name)
    return "" if variant in BASE_NAMES else variant


def read_stem(name: str) -> str:
    """Return what a file name says besides `values` and its extension."""
    return _SEPARATORS.sub(r"\1", VALUES_WORD.sub("", YAML_SUFFIX.sub("", name))).strip("._-")


def is_partial_name(variant: str, chart: str) -> bool:
    """Return whether a variant says more than an environment, as `prod-eu` and `large` do."""
    name = remove_word(variant, posixpath.basename(chart)).strip("._-").lower()
    return bool(name) and not ENVIRONMENT_WORD.fullmatch(name)


def list_likely_layers(top: ValuesFile, files: Iterable[ValuesFile]) -> list[ValuesFile]:
    """Return `values-prod.yaml` for `values-prod-eu.yaml`, lowest first. `files` are the chart's.

    Rendering does not rely on this guess, but edits and printed `charts` entries allow for it.
    """
    if not is_partial_name(top.variant, top.chart):
        return []
    lower = []
    for file in files:
        is_part = bool(file.variant) and split_variant(file.variant) < split_variant(top.variant)
        # The words of `pre-prod-eu` include `prod`.
        is_other_stage = is_production(file.variant) and not is_production(top.variant)
        if is_part and file.is_certain and not is_other_stage:
            lower.append(file)
    lower.sort(key=lambda file: (is_partial_name(file.variant, file.chart), len(file.variant)))
    return lower


def find_lower_layer(file: str, others: Iterable[str]) -> str:
    """Return the longest of the paths whose name the name of `file` continues, or else ""."""
    fitting = []
    for other in others:
        stem = posixpath.splitext(other)[0]
        if other != file and file.startswith((f"{stem}-", f"{stem}.")):
            fitting.append(other)
    return max(fitting, key=len, default="")


def remove_word(name: str, word: str) -> str:
    """Return a file name without a whole word, but with the separators around it."""
    return re.sub(rf"(?<![^._-]){re.escape(word)}(?![^._-])", "", name)
