"""The `rules` section: the settings that choose rules and their severities."""

from __future__ import annotations

import datetime
from collections.abc import Iterable, Iterator, Mapping, Sequence
from types import MappingProxyType
from typing import NamedTuple

from qoslint.cluster.manifests.suppressions import Suppression
from qoslint.config.file import ConfigFile
from qoslint.config.rule_pages import RulePack, RulePage, validate_options
from qoslint.core.errors import PluginError, UsageError, format_suggestion
from qoslint.core.results.findings import Baseline, Severity
from qoslint.core.schema import Json, freeze_json
from qoslint.core.span import FieldPath


def parse_rules(file: ConfigFile, packs: Iterable[RulePack]) -> RuleSettings:
    """Parse the rules of a schema-valid config, replacing rule names with codes.

    Raises:
        ConfigError: A rule is unknown, or an option or expiry date is invalid.
    """
    rules: Mapping[str, Json] = file.data.get("rules", {})
    pages = tuple(load_pages(packs)) if rules else ()

    def resolve(word: str, *path: str | int) -> str:
        try:
            return resolve_rule(word, pages)
        except UsageError as error:
            raise file.field_error(("rules", *path), f"refers to {error}") from error

    def resolve_list(key: str) -> tuple[str, ...]:
        return tuple(resolve(word, key, index) for index, word in enumerate(rules.get(key, ())))

    def resolve_keys(key: str) -> dict[str, str]:
        """Map each code to the key under which it is written."""
        words: dict[str, str] = {}
        for word in rules.get(key, ()):
            if (first := words.setdefault(resolve(word, key, word), word)) != word:
                raise file.field_error(("rules", key, word), f"duplicates {first}")
        return words

    return RuleSettings(
        preset=rules.get("preset", "default"),
        select=resolve_list("select"),
        extend=resolve_list("extend"),
        ignore=resolve_list("ignore"),
        severity={
            code: Severity[rules["severity"][word].upper()]
            for code, word in resolve_keys("severity").items()
        },
        options={
            code: _parse_options(file, ("rules", "options", word), code, pages)
            for code, word in resolve_keys("options").items()
        },
        strict=resolve_list("strict"),
        exceptions=tuple(
            RuleException(
                resolve(entry["rule"], "exceptions", index, "rule"),
                entry["object"],
                entry["reason"],
                entry.get("container"),
                _parse_expiry(file, index, entry),
            )
            for index, entry in enumerate(rules.get("exceptions", ()))
        ),
    )


def _parse_options(file: ConfigFile, path: FieldPath, code: str, pages: Sequence[RulePage]) -> Json:
    declared = next((page.options for page in pages if page.code == code), None)
    if not declared:
        raise file.field_error(path, "has no options")
    for error in validate_options(declared, file.get_value(path)):
        raise file.field_error((*path, error.name), error.message)
    return freeze_json(file.get_value(path))


def _parse_expiry(file: ConfigFile, index: int, entry: Mapping[str, str]) -> datetime.date | None:
    if "expires" not in entry:
        return None
    try:
        return datetime.date.fromisoformat(entry["expires"])
    except ValueError as error:
        path: FieldPath = ("rules", "exceptions", index, "expires")
        message = f"must be a date such as 2027-06-30, not {entry['expires']!r}"
        raise file.field_error(path, message) from error


class RuleException(NamedTuple):
    """A `rules.exceptions` entry, which suppresses findings through the day `expires`."""

    rule: str
    object: str
    """A `namespace/Kind/name` pattern; `*` matches any characters except a slash."""
    reason: str
    container: str | None = None
    expires: datetime.date | None = None

    @property
    def suppression(self) -> Suppression:
        """The rule, reason and expiry, as a comment or annotation has them."""
        return Suppression(self.rule, self.reason, self.expires.isoformat() if self.expires else "")


class RuleSettings(NamedTuple):
    """A rule preset and its overrides. Codes may be prefixes, such as `QOS1`."""

    preset: str = "default"
    select: tuple[str, ...] = ()
    """Rules to run instead of the preset's."""
    extend: tuple[str, ...] = ()
    """Additional rules to run, such as opt-in ones."""
    ignore: tuple[str, ...] = ()
    severity: Mapping[str, Severity] = MappingProxyType({})
    options: Mapping[str, Mapping[str, object]] = MappingProxyType({})
    exceptions: tuple[RuleException, ...] = ()
    strict: tuple[str, ...] = ()
    """Rules whose findings cannot be suppressed."""
    baseline: Baseline | None = None
    baseline_file: str = ""
    """The baseline's file name, for messages."""


def load_pages(packs: Iterable[RulePack]) -> Iterator[RulePage]:
    """Yield all pages sorted by code; raise PluginError for a duplicate code."""
    by_code: dict[str, tuple[RulePage, RulePack]] = {}
    for pack in packs:
        for page in pack.parsed_pages:
            if page.code in by_code:
                other, other_pack = by_code[page.code]
                raise PluginError(
                    f"the rule packs {other_pack.name!r} and {pack.name!r} both define rule "
                    f"{page.code}: {other.file} and {page.file}"
                )
            by_code[page.code] = page, pack
    yield from (page for _, (page, _) in sorted(by_code.items()))


def resolve_rule(word: str, pages: Sequence[RulePage]) -> str:
    """Return the code or code prefix for a rule name, code or prefix, in any case.

    Raises:
        UsageError: No rule matches.
    """
    codes = {page.name: page.code for page in pages}
    prefix = codes.get(word.lower(), word.upper())
    if not any(page.code.startswith(prefix) for page in pages):
        hint = format_suggestion(word.lower(), codes) or format_suggestion(prefix, codes.values())
        raise UsageError(f"unknown rule {word!r}{hint}")
    return prefix
