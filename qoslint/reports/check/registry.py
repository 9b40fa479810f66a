"""Lookup and lazy loading of built-in and plugin output formats."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from importlib import import_module
from types import MappingProxyType
from typing import TypeAlias

from qoslint.core.errors import PluginError, UsageError, format_suggestion
from qoslint.core.results.findings import SourceTextLookup
from qoslint.core.results.report import Report
from qoslint.core.style import PLAIN_STYLE, Style

Reporter: TypeAlias = Callable[[Report, SourceTextLookup, Style], str]
"""A function that formats a report as newline-terminated text."""

FORMATS: Mapping[str, str] = MappingProxyType(
    {
        name: f"qoslint.reports.check.{name}.render"
        for name in (
            *("text", "concise", "json", "sarif", "github", "gitlab", "markdown"),
            *("junit", "rdjson", "checkstyle", "azure", "sonar"),
        )
    }
)
"""The dotted name of the reporter of each built-in format."""


def load_reporter(name: str, formats: Mapping[str, str]) -> Reporter:
    """Import the reporter of a format. This is lazy because `sarif_om` takes 120 ms.

    Raises:
        UsageError: The format is unknown.
        PluginError: The reporter cannot be imported.
    """
    if name not in formats:
        hint = format_suggestion(name, formats) or f"; available formats: {', '.join(formats)}"
        raise UsageError(f"unknown format {name!r}{hint}")
    module, _, function = formats[name].rpartition(".")
    try:
        reporter: Reporter = getattr(import_module(module), function)
    except (Exception, SystemExit) as error:
        raise PluginError(_describe_failure("cannot be loaded", name, formats, error)) from error
    return reporter


def render_report(
    name: str,
    report: Report,
    texts: SourceTextLookup,
    style: Style = PLAIN_STYLE,
    formats: Mapping[str, str] = FORMATS,
) -> str:
    """Render a report in the format `name`. Machine-readable formats ignore `style`.

    Raises:
        UsageError: The format is unknown.
        PluginError: A plugin's reporter cannot be imported or fails.
    """
    reporter = load_reporter(name, formats)
    if name in FORMATS:
        return reporter(report, texts, style)
    try:
        return str(reporter(report, texts, style))
    except Exception as error:
        raise PluginError(_describe_failure("failed", name, formats, error)) from error


def _describe_failure(
    problem: str, name: str, formats: Mapping[str, str], error: BaseException
) -> str:
    return f"the format {name!r} ({formats[name]}) {problem}: {type(error).__name__}: {error}"
