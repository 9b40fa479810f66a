"""Scheduling of trial renders, batched across charts and limited per chart.

A task is a generator that yields rounds of trials and is sent their outputs.
"""

from __future__ import annotations

import time
from collections.abc import Generator, Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple, TypeAlias, TypeVar

from qoslint.core.system.process import DEFAULT_LIMITS
from qoslint.renderers.helm.preparation import PreparedChart
from qoslint.renderers.helm.renderers import HelmRequest, HelmResponse, build_helm_request
from qoslint.renderers.helm.rendering import get_runner
from qoslint.renderers.helm.values import HelmValues
from qoslint.renderers.records import HelmRenderer

MAX_RENDERS = 100
MAX_SECONDS = 10
_SLOW_STEP_SECONDS = 1
_BATCH_SIZE = 50

_Result = TypeVar("_Result")


class TrialBudget:
    """The remaining renders and seconds for one chart.

    Ordinary charts are limited by count alone, so their locations do not depend on the machine.
    CPU time counts only for abnormally slow steps, to bound the cost of a hostile chart.
    """

    def __init__(self) -> None:
        """Start with the full budget."""
        self._renders = MAX_RENDERS
        self._seconds = float(MAX_SECONDS)

    @property
    def is_spent(self) -> bool:
        """Whether either limit has been reached."""
        return self._renders <= 0 or self._seconds <= 0

    def spend(self, seconds: float, renders: int = 0) -> None:
        """Deduct time and renders."""
        self._seconds -= seconds if seconds > _SLOW_STEP_SECONDS else 0
        self._renders -= renders


class TrialRender(NamedTuple):
    """An additional render of a chart copy with specific values."""

    directory: Path
    values: HelmValues


class TrialRound(NamedTuple):
    """Independent trials of one chart."""

    budget: TrialBudget
    prepared: PreparedChart
    trials: Sequence[TrialRender]


TrialOutput: TypeAlias = Mapping[str, str]
"""Rendered text by template name. Empty if the trial failed or exceeded the budget."""

TrialTask: TypeAlias = Generator[TrialRound, Sequence[TrialOutput], _Result]


def render_trials(
    budget: TrialBudget, prepared: PreparedChart, trials: Sequence[TrialRender]
) -> TrialTask[Sequence[TrialOutput]]:
    """Request trials from within a task and return their outputs. Use with `yield from`."""
    return (yield TrialRound(budget, prepared, trials))


def run_trial_tasks(
    tasks: Sequence[TrialTask[_Result]], checkout: Path, renderer: HelmRenderer
) -> Sequence[_Result]:
    """Return the result of each task, batching their rounds to start fewer processes."""
    results: dict[int, _Result] = {}
    waiting: dict[int, TrialRound] = {}

    def advance(index: int, outputs: Sequence[TrialOutput] | None) -> None:
        start_time = time.thread_time()
        task = tasks[index]
        try:
            trial_round = next(task) if outputs is None else task.send(outputs)
        except StopIteration as stop:
            results[index] = stop.value
        else:
            waiting[index] = trial_round
            trial_round.budget.spend(time.thread_time() - start_time)

    for index in range(len(tasks)):
        advance(index, None)
    while waiting:
        rounds, waiting = waiting, {}
        for index, outputs in _render_rounds(rounds, checkout, renderer).items():
            advance(index, outputs)
    return [results[index] for index in range(len(tasks))]


def _render_rounds(
    rounds: Mapping[int, TrialRound], checkout: Path, renderer: HelmRenderer
) -> Mapping[int, Sequence[TrialOutput]]:
    outputs: dict[int, list[TrialOutput]] = {index: [] for index in rounds}
    pending = []
    for index, trial_round in rounds.items():
        for trial in trial_round.trials:
            request = build_helm_request(trial_round.prepared, str(trial.directory), trial.values)
            pending.append((index, request))
    while pending := [
        (index, request) for index, request in pending if not rounds[index].budget.is_spent
    ]:
        completed = 0
        responses = _run_requests(
            [request for _, request in pending[:_BATCH_SIZE]], checkout, renderer
        )
        for (index, _), response in zip(pending, responses, strict=False):
            outputs[index].append(response.templates)
            completed += 1
            rounds[index].budget.spend(response.seconds, renders=1)
            if rounds[index].budget.is_spent:
                break
        pending = pending[completed:]
    return {
        index: outputs[index] + [{}] * (len(trial_round.trials) - len(outputs[index]))
        for index, trial_round in rounds.items()
    }


def _run_requests(
    requests: Sequence[HelmRequest], checkout: Path, renderer: HelmRenderer
) -> Iterator[HelmResponse]:
    return get_runner(renderer)(
        renderer.command, checkout, requests, DEFAULT_LIMITS._replace(cpu_seconds=MAX_SECONDS)
    )
