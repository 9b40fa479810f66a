"""Detection of settings that make a configuration report less than an earlier one.

Only the settings are compared, and no rule runs. For example, if `rules.ignore` changes from
`[QOS103]` to `[QOS103, QOS701]`, the result is "ignores QOS701" at `rules.ignore[1]`, whether or
not any manifest violates that rule today.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from qoslint.config.rules import RuleException, RuleSettings
from qoslint.core.results.findings import Baseline, FindingKey
from qoslint.core.span import FieldPath
from qoslint.engine.registry import Rule


@dataclass(frozen=True, slots=True)
class SelectedRules:
    """A rule selection and the rules that it resolves to."""

    settings: RuleSettings
    rules: Sequence[Rule]


@dataclass(frozen=True, slots=True)
class Relaxation:
    """A changed setting that may make rules report less."""

    path: FieldPath
    """The config field responsible; it may have been deleted."""
    verb: str
    """The words before the rule codes in a message, such as `ignores`."""


def find_relaxations(
    before: SelectedRules, after: SelectedRules
) -> Mapping[Relaxation, Sequence[str]]:
    """Return each setting that disables, downgrades or reconfigures rules, with their codes."""
    new_rules = {rule.page.code: rule for rule in after.rules}
    codes = defaultdict(list)
    for rule in before.rules:
        code = rule.page.code
        if code not in new_rules:
            codes[_explain_missing_rule(code, after.settings)].append(code)
        elif new_rules[code].severity < rule.severity:
            codes[_explain_lower_severity(code, after.settings)].append(code)
        elif new_rules[code].options != rule.options:
            codes[Relaxation(("rules", "options", code), "changes the options of")].append(code)
        elif _is_strict(code, before) and not _is_strict(code, after):
            codes[Relaxation(("rules", "strict"), "allows suppression of")].append(code)
    return codes


def _is_strict(code: str, selected: SelectedRules) -> bool:
    return code.startswith(selected.settings.strict)


def _explain_missing_rule(code: str, settings: RuleSettings) -> Relaxation:
    for index, prefix in enumerate(settings.ignore):
        if code.startswith(prefix):
            return Relaxation(("rules", "ignore", index), "ignores")
    return Relaxation(("rules", "select" if settings.select else "preset"), "no longer selects")


def _explain_lower_severity(code: str, settings: RuleSettings) -> Relaxation:
    path: FieldPath = ("rules", "severity")
    if prefixes := [prefix for prefix in settings.severity if code.startswith(prefix)]:
        path = (*path, max(prefixes, key=len))
    return Relaxation(path, "lowers the severity of")


def iter_new_exceptions(
    before: RuleSettings, after: RuleSettings
) -> Iterator[tuple[int, RuleException]]:
    """Yield each exception that was added or changed, apart from its reason, with its index."""
    known = {exception._replace(reason="") for exception in before.exceptions}
    for index, exception in enumerate(after.exceptions):
        if exception._replace(reason="") not in known:
            yield index, exception


def count_new_baseline_entries(
    before: Baseline | None, after: Baseline | None
) -> Counter[FindingKey]:
    """Count the findings that only the baseline `after` accepts."""
    old_counts = Counter(before.counts if before else {})
    added: Counter[FindingKey] = Counter()
    if not after:
        return added
    for key, count in after.counts.items():
        # An entry without a cluster applies to all of them.
        accepted = max(old_counts[key], old_counts[replace(key, cluster="")])
        if count > accepted:
            added[key] = count - accepted
    return added
