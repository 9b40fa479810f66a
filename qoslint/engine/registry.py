"""Selection of the rules to run, and loading of their check functions."""

from __future__ import annotations

import importlib
import re
from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass
from functools import cached_property, partial
from typing import NamedTuple

from qoslint.config.rule_pages import RuleOptions, RulePack, RulePage, RuleTrait, resolve_options
from qoslint.config.rules import RuleSettings, load_pages
from qoslint.core.errors import PluginError, UsageError
from qoslint.core.results.findings import Problem, Severity
from qoslint.core.results.report import RuleInfo
from qoslint.engine.kinds import CHECK_KINDS, CLAIM_CHECK, CheckKind, Input

_SENTENCE_END = re.compile(r"[.!?] (?=[A-Z])")

_BUILTIN_CHECKS = "qoslint.checks."
_CHANGE_CHECKS = "qoslint.checks.changes."
_PRESET_LEVELS = {"default": 1, "pedantic": 2, "opt-in": 3}


class Check(NamedTuple):
    """A check function and its kind."""

    kind: CheckKind
    function: Callable[..., Iterable[Problem]]


@dataclass(frozen=True)
class Rule:
    """A selected rule with its configured severity and options."""

    page: RulePage
    configured_severity: Severity | None
    options: RuleOptions
    reports_pedantic: bool = False
    """Whether it would be selected as a pedantic rule, so that its pedantic problems count."""

    @property
    def severity(self) -> Severity:
        """The configured severity, or else that of the rule page."""
        return self.configured_severity or self.page.severity

    @property
    def is_builtin(self) -> bool:
        """Whether its check is one of qoslint's own."""
        return self.page.check.startswith(_BUILTIN_CHECKS)

    @property
    def is_requested(self) -> bool:
        """Whether the user asked for its findings, through a setting, a plugin or usage data."""
        is_chosen = self.reports_pedantic or self.page.preset == "opt-in" or not self.is_builtin
        has_own_input = (
            RuleTrait.EXPECTATION in self.page.traits or self.check.kind.requires is Input.USAGE
        )
        return is_chosen or has_own_input or self.configured_severity is not None

    @cached_property
    def check(self) -> Check:
        """The check with the options bound, imported on first use."""
        kind, function = import_check(self.page)
        return Check(kind, partial(function, options=self.options) if self.options else function)

    @cached_property
    def checks(self) -> tuple[Check, ...]:
        """The check, and the one for volume claims if the rule has it."""
        checks = [self.check]
        if self.is_builtin:
            module = importlib.import_module(self.page.check)
            if function := getattr(module, CLAIM_CHECK.name, None):
                checks.append(Check(CLAIM_CHECK, function))
        return tuple(checks)

    def describe(self) -> RuleInfo:
        """Return the rule's metadata for reports."""
        page = self.page
        sections = page.parse_sections()
        return RuleInfo(
            code=page.code,
            name=page.name,
            summary=page.summary,
            help=extract_first_sentence(sections.get("How to fix", "")),
            severity=self.severity,
            confidence=page.confidence,
            help_url=page.help_url,
            quotes_input=RuleTrait.QUOTES_INPUT in page.traits,
            tags=("kubernetes", "reliability"),
            guide="\n\n".join(
                f"## {title}\n\n{text}" for title, text in sections.items() if title != "Examples"
            ),
        )


def import_check(page: RulePage) -> Check:
    """Import the page's check.

    Raises:
        PluginError: The import fails, or the module does not define exactly one check.
    """
    if not page.check:
        raise PluginError(f"{page.file}: set `check`, or give the rule pack a package of checks")
    try:
        module = importlib.import_module(page.check)
    except (Exception, SystemExit) as error:
        raise PluginError(
            f"{page.file}: check {page.check} cannot be imported: {type(error).__name__}: {error}"
        ) from error
    kinds = [kind for kind in CHECK_KINDS if kind.name in module.__dict__]
    if len(kinds) != 1:
        defined = " and ".join(kind.name for kind in kinds) or "none"
        raise PluginError(
            f"{page.file}: check {page.check} must define one of "
            f"{', '.join(kind.name for kind in CHECK_KINDS)}, and defines {defined}"
        )
    return Check(kinds[0], getattr(module, kinds[0].name))


def select_rules(settings: RuleSettings, packs: Iterable[RulePack]) -> tuple[Rule, ...]:
    """Return the selected rules, sorted by code.

    Raises:
        UsageError: A strict rule is ignored.
    """
    pages = list(load_pages(packs))
    for code in (page.code for page in pages):
        if code.startswith(settings.strict) and code.startswith(settings.ignore):
            raise UsageError(f"{code} is in rules.strict and cannot be ignored")
    rules = []
    for page in pages:
        is_ignored = page.code.startswith(settings.ignore)
        if is_ignored or not _is_selected(page.code, page.preset, settings):
            continue
        severity = _find_configured_severity(page, settings)
        options = _resolve_rule_options(page, settings)
        reports_pedantic = _is_selected(page.code, "pedantic", settings)
        rules.append(Rule(page, severity, options, reports_pedantic))
    return tuple(rules)


def filter_runnable(rules: Iterable[Rule], inputs: Collection[Input]) -> tuple[Rule, ...]:
    """Return the rules that require nothing but `inputs`."""
    if Input.CHANGE not in inputs:
        # Asking these rules for their kind would import the whole comparison of revisions.
        rules = [rule for rule in rules if not rule.page.check.startswith(_CHANGE_CHECKS)]
    return tuple(rule for rule in rules if rule.check.kind.requires in (None, *inputs))


def _is_selected(code: str, preset: str, settings: RuleSettings) -> bool:
    if code.startswith(settings.extend):
        return True
    if settings.select:
        return code.startswith(settings.select)
    return _PRESET_LEVELS[preset] <= _PRESET_LEVELS[settings.preset]


def _resolve_rule_options(page: RulePage, settings: RuleSettings) -> RuleOptions:
    return resolve_options(page.options, settings.options.get(page.code, {}))


def _find_configured_severity(page: RulePage, settings: RuleSettings) -> Severity | None:
    matching = [code for code in settings.severity if page.code.startswith(code)]
    return settings.severity[max(matching, key=len)] if matching else None


def extract_first_sentence(prose: str) -> str:
    """Return the first sentence of `prose` on one line."""
    line = " ".join(prose.split())
    end = _SENTENCE_END.search(line)
    return line[: end.start() + 1] if end else line
