"""Comparison of the loader with recorded results of the Kubernetes YAML parser."""

from __future__ import annotations

import json
import math
from decimal import Decimal
from typing import NamedTuple

import pytest

from qoslint.source.syntax import loader
from qoslint.source.syntax.loader import YamlError, load_events


class NumberLiteral(NamedTuple):
    text: str


def format_go_number(number: float) -> str:
    """Format a number like Go's encoding/json."""
    if isinstance(number, int):
        return str(number)
    if number == 0:
        return "-0" if math.copysign(1, number) < 0 else "0"
    if 1e-6 <= abs(number) < 1e21:
        text = format(Decimal(repr(number)), "f")
        return text.rstrip("0").rstrip(".") if "." in text else text
    mantissa, _, exponent = f"{Decimal(repr(number)).normalize():e}".partition("e")
    return f"{mantissa}e{int(exponent):+d}"


def normalize_numbers(value):
    """Replace every number in `value` with its Go literal."""
    if isinstance(value, dict):
        return {key: normalize_numbers(child) for key, child in value.items()}
    if isinstance(value, list):
        return [normalize_numbers(child) for child in value]
    if isinstance(value, bool) or not isinstance(value, int | float):
        return value
    return NumberLiteral(format_go_number(value))


def parse_row(line):
    return json.loads(line, parse_int=NumberLiteral, parse_float=NumberLiteral)


def load_outcome(text, load):
    try:
        loaded = load(text)
    except YamlError:
        return "refused"
    return normalize_numbers(loaded.value)


def has_duplicate_warning(text, load):
    return any("already set in map" in warning.message for warning in load(text).warnings)


@pytest.mark.parametrize("load", [loader.load_document, load_events], ids=["any way", "events"])
class TestYaml:
    def test_values_match_kubernetes(self, vector_lines, load):
        rows = [parse_row(line) for line in vector_lines("yaml")]
        mismatches = [
            (row["id"], row["in"]["yaml"], row["out"], actual)
            for row in rows
            if (actual := load_outcome(row["in"]["yaml"], load))
            != row["out"].get("json", "refused")
        ]
        assert rows
        # This includes plain flow scalars that contain a colon.
        assert mismatches == []

    def test_warnings_match_kubernetes_strict_errors(self, vector_lines, load):
        rows = [parse_row(line) for line in vector_lines("yaml")]
        accepted = [row for row in rows if "json" in row["out"]]
        mismatches = [
            row["id"]
            for row in accepted
            if has_duplicate_warning(row["in"]["yaml"], load) != ("strictError" in row["out"])
        ]
        assert accepted
        assert mismatches == []

    def test_quantity_scalars_match_kubernetes(self, vector_lines, load):
        rows = [parse_row(line) for line in vector_lines("quantity")]
        rows = [row for row in rows if row["in"]["op"] == "quantity_yaml"]
        mismatches = [
            (row["in"]["yaml"], row["out"], actual)
            for row in rows
            if (actual := load_outcome(f"x: {row['in']['yaml']}", load))
            != get_expected_quantity(row)
        ]
        assert rows
        assert mismatches == []


def get_expected_quantity(row):
    """Return the expected outcome. Rows without a JSON value were rejected."""
    return {"x": row["out"]["json"]} if "json" in row["out"] else "refused"
