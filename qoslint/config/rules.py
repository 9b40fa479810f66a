"""The `rules` section."""

from __future__ import annotations

import datetime
from collections.abc import Iterable, Mapping, Sequence

from qoslint.config.file import ConfigFile
from qoslint.core.errors import UsageError
from qoslint.core.findings import Severity
from qoslint.core.schema import Json, freeze_json
from qoslint.core.span import FieldPath
from qoslint.engine.registry import RuleException, RuleSelection, load_pages, resolve_rule
from qoslint.engine.rule_pages import RulePack, RulePage, validate_options


def parse_rules(file: ConfigFile, packs: Iterable[RulePack]) -> RuleSelection:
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

    return RuleSelection(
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
