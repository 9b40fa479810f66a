"""The Applications that exist only if qoslint is right about which values files are layered.

Suppose that `values-base.yaml` switches the Application camera on, and qoslint puts that file below
`values-ridge.yaml`. If camera lacks its values for ridge, perhaps it does not run there at all.
Helm tells: the chart is rendered again with `values-ridge.yaml` alone.
"""

from __future__ import annotations

from collections.abc import Hashable
from dataclasses import replace
from functools import cache

from qoslint.core.fields import get_field
from qoslint.core.results.doubts import Doubt, DoubtKind, Doubts
from qoslint.core.text import join_with_and
from qoslint.project.selection.types import TargetName, name_target
from qoslint.project.state import ProjectState
from qoslint.renderers.parsing import get_kind, get_resource_id
from qoslint.renderers.records import ChartSpec, list_values_files
from qoslint.source.document import Document, InvalidDocument


class GuessedLayers:
    """The charts of one revision that are rendered with guessed layers, and declare deployers."""

    def __init__(self, state: ProjectState) -> None:
        """Store the state. Nothing is rendered unless such a deployer fails."""
        self._state = state
        self._find_own_objects = cache(self._render_without_layers)

    def find_doubts(self, failure: InvalidDocument) -> Doubts:
        """Return a doubt if the deployer of a failure, or one above it, comes only from a layer."""
        deployers = list(self._state.iter_deployers(failure))
        if not deployers or not isinstance(outermost := deployers[-1], Document):
            return ()
        name = name_target(outermost)
        chart = self._state.discovery.plan.definitions.get(name)
        if not (chart and chart.is_standalone_chart and chart.variant):
            return ()
        assert isinstance(chart.spec, ChartSpec)
        files = list_values_files(chart.spec.layers)
        objects = self._find_own_objects(name) if len(files) > 1 else None
        if objects is None or _identify(outermost.data) in objects:
            return ()
        *lower, own = files
        reason = (
            f"qoslint guessed that {own} is used together with {join_with_and(lower)}, "
            f"without which the {get_kind(outermost.data)} is not generated"
        )
        remedy = "list the files of each environment under `charts` in .qoslint.yaml"
        return (Doubt(DoubtKind.GUESSED_VALUES, reason, remedy),)

    def _render_without_layers(self, name: TargetName) -> set[Hashable] | None:
        """Return the objects that an environment has on its own, or None if it needs the layers."""
        chart = self._state.discovery.plan.definitions[name]
        assert isinstance(chart.spec, ChartSpec)
        spec = chart.spec._replace(layers=chart.spec.layers[-1:])
        result = self._state.loader.scanner.render_trial(replace(chart, spec=spec))
        if result.failures:
            return None
        return {_identify(item.data) for file in result.parsed_files for item in file.documents}


def _identify(deployer: object) -> Hashable:
    """An ApplicationSet with other generators has other Applications."""
    generators = get_field(deployer, "spec", "generators")
    return get_kind(deployer), get_resource_id(deployer).name, repr(generators)
