"""The hint to exclude a directory of Helm values that causes most warnings.

    charts/web/Chart.yaml
    e2e/values/tls.yaml        rendered as the variant tls: 4 warnings
    e2e/values/ingress.yaml    rendered as the variant ingress: 4 warnings

Only the user knows whether such files are environments that a script deploys, or test fixtures.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

from qoslint.core.results.findings import Finding, Notice, NoticeKind, Severity
from qoslint.discovery.inference.variants import is_production
from qoslint.discovery.targets import TargetStatus
from qoslint.source.files.exclusion import format_exclude_option
from qoslint.source.files.paths import iter_parents

_MIN_WARNINGS = 3


def suggest_exclusion(
    findings: Iterable[Finding], targets: Sequence[TargetStatus]
) -> Iterator[Notice]:
    """Yield a hint for the innermost directory without which most warnings would disappear."""
    warnings = [finding for finding in findings if finding.severity is Severity.WARNING]
    if len(warnings) < _MIN_WARNINGS:
        return
    directories = _index_values_directories(targets)
    counts = Counter[str]()
    for finding in warnings:
        if finding.targets:
            counts.update(
                set.intersection(*(directories.get(name, set()) for name in finding.targets))
            )
    directory = max(counts, key=lambda path: (counts[path], len(path)), default="")
    if counts[directory] >= _MIN_WARNINGS and 2 * counts[directory] > len(warnings):
        yield Notice(
            f"{counts[directory]} of {len(warnings)} warnings come from values in {directory}, "
            "which nothing in Git deploys. If they are only for tests, pass "
            f"`{format_exclude_option(f'{directory}/')}`.",
            kind=NoticeKind.HINT,
        )


def _index_values_directories(targets: Sequence[TargetStatus]) -> dict[str, set[str]]:
    """Return the directories whose exclusion removes each variant, and nothing that is in use."""
    by_target = {}
    in_use: set[str] = set()
    for target in targets:
        files = [layer.file for layer in target.values_layers]
        is_guess = target.definition is not None and target.definition.is_standalone_chart
        if is_guess and files and not is_production(target.route.variant):
            by_target[target.name] = set(iter_parents(files[-1]))
            needed = target.files
        else:
            needed = (*target.files, *files)
        for file in needed:
            in_use.update(iter_parents(file))
    return {name: parents - in_use for name, parents in by_target.items()}
