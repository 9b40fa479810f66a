"""The renders that a process keeps in memory. Importing this loads no renderer."""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from dataclasses import dataclass, field
from itertools import count
from typing import TYPE_CHECKING, NamedTuple

from qoslint.core.results.findings import Location
from qoslint.remote.waiting import WaitingBudget
from qoslint.renderers.target import RenderOutput, RenderResult
from qoslint.source.files.recorder import PlanStore

if TYPE_CHECKING:
    from qoslint.gitops.argocd.application_set import GeneratorOutput


class RenderKey(NamedTuple):
    """The identity of a render: a digest of its inputs, or a serial number if uncacheable."""

    id: str
    is_cacheable: bool
    origin: str = ""
    """A digest of the renders that produced the values, if the values were rendered.

    The origin affects source locations, but not the output. So an edit to the values of an
    app-of-apps chart invalidates only the output of the changed Applications.
    """

    @property
    def digest(self) -> str:
        """The identity of the output and its source locations across runs, or "" if uncacheable."""
        return self.id + self.origin if self.is_cacheable else ""


@dataclass(frozen=True, slots=True, eq=False)
class SharedRenders:
    """Renders shared between the revisions of a comparison.

    Sharing is safe because a cache key covers everything that affects the result.
    """

    results: dict[RenderKey, RenderResult] = field(default_factory=dict)
    """The unredacted results of this process, by cache key."""
    entries: dict[str, RenderOutput] = field(default_factory=dict)
    """The outputs that the rules read, by `RenderKey.id`. Cacheable outputs are redacted."""
    locations: dict[RenderKey, dict[str, Location]] = field(default_factory=dict)
    """Source locations by cache key and then by field."""
    plans: dict[str, PlanStore] = field(default_factory=dict)
    """The stored plans, by their key in the cache."""
    key_counter: Iterator[int] = field(default_factory=count)
    """The source of unique keys for uncacheable renders."""
    generator_outputs: dict[Hashable, GeneratorOutput] = field(default_factory=dict)
    """The Applications of ApplicationSets; see `Expander`."""
    waiting: WaitingBudget = field(default_factory=WaitingBudget)
    """The time that the downloads of all revisions have cost."""

    def save_plans(self) -> None:
        """Write the plans that have new rows to the cache."""
        for store in self.plans.values():
            store.save()
