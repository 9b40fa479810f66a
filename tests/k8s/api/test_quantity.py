"""Quantities: Kubernetes vectors, arithmetic properties and hostile input."""

from __future__ import annotations

import contextlib
import re
import time
from fractions import Fraction

import pytest
from hypothesis import given
from hypothesis import strategies as st

from qoslint.k8s.api.quantity import (
    MAX_DIGITS,
    ZERO,
    Quantity,
    QuantityError,
    QuantityFormat,
    new_quantity,
    parse_quantity,
    quantity_from_json,
)

RAW_JSON = re.compile(r'"json":(.*?)\},"out":')

numbers = st.from_regex(r"[+-]?[0-9]{1,22}(\.[0-9]{0,12})?", fullmatch=True)
suffixes = st.sampled_from(
    ["", *"numkMGTPE", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei", "e3", "E-4", "e21"]
)
quantities = st.builds(lambda number, suffix: parse_quantity(number + suffix), numbers, suffixes)


@pytest.mark.vectors("quantity")
def test_quantities_match_kubernetes(vectors):
    vectors.check(evaluate_vector)


def evaluate_vector(row):
    row["out"].pop("asInt64", None)  # No function that qoslint ports calls `AsInt64`.
    inputs = row["in"]
    try:
        match inputs["op"]:
            case "quantity":
                return serialize_quantity(parse_quantity(inputs["s"]))
            case "quantity_json":
                return serialize_quantity(unmarshal(RAW_JSON.search(row["line"])[1]))
            case "quantity_yaml" if "json" not in row["out"]:
                return None  # not convertible to JSON; covered by tests/source
            case "quantity_yaml":
                value = row["out"]["json"]
                return {"json": value, **evaluate_json(value)}
            case "quantity_pair":
                return evaluate_pair(inputs["a"], inputs["b"])
    except QuantityError as error:
        return {"ok": False, "error": str(error)}


def unmarshal(raw):
    """Parse raw JSON text, which Kubernetes does not unescape."""
    if raw == "null":
        return quantity_from_json(None)
    return quantity_from_json(raw[1:-1]) if raw.startswith('"') else parse_quantity(raw)


def evaluate_json(value):
    try:
        return serialize_quantity(quantity_from_json(value))
    except QuantityError as error:
        return {"ok": False, "error": str(error)}


def serialize_quantity(quantity):
    return {
        "ok": True,
        "string": str(quantity),
        "canonical": quantity.canonical(),
        "format": str(quantity.format),
        "value": quantity.value(),
        "milliValue": quantity.milli_value(),
        "sign": quantity.sign,
        "roundUpMilli": str(quantity.round_up_milli()),
    }


def evaluate_pair(a, b):
    try:
        left, right = parse_quantity(a), parse_quantity(b)
    except QuantityError:
        return {"ok": False}
    return {
        "ok": True,
        "cmp": (left.nanos > right.nanos) - (left.nanos < right.nanos),
        "equal": left.nanos == right.nanos,
        "add": str(left + right),
        "sub": str(left - right),
    }


@given(quantities)
@pytest.mark.slow
def test_canonical_text_preserves_value(quantity):
    beyond_exa = (
        quantity.format is not QuantityFormat.DECIMAL_EXPONENT and abs(quantity.nanos) >= 10**30
    )
    beyond_int64 = (
        quantity.format is QuantityFormat.BINARY_SI and quantity.nanos > (2**63 - 1) * 10**9
    )
    if not beyond_exa and not beyond_int64:
        assert parse_quantity(quantity.canonical()).nanos == quantity.nanos


@given(quantities)
@pytest.mark.slow
def test_canonicalization_is_idempotent(quantity):
    once = quantity.canonical()
    if abs(quantity.nanos) < 10**27:
        assert parse_quantity(once).canonical() == once


@given(quantities, quantities)
@pytest.mark.slow
def test_sums_and_differences_are_exact(a, b):
    assert ((a + b).nanos, (a - b).nanos) == (a.nanos + b.nanos, a.nanos - b.nanos)


@given(quantities)
@pytest.mark.slow
def test_rounds_away_from_zero_by_less_than_one_milli(quantity):
    delta = abs(quantity.round_up_milli().nanos) - abs(quantity.nanos)
    assert 0 <= delta < 10**6
    assert quantity.round_up_milli().nanos % 10**6 == 0


@given(st.integers(0, 10**15), st.integers(0, 9))
def test_nanos_are_exact(digits, places):
    text = f"{digits}e-{places}"
    assert Fraction(parse_quantity(text).nanos, 10**9) == Fraction(digits, 10**places)


@given(st.floats(allow_nan=False, allow_infinity=False, min_value=-1e300, max_value=1e300))
def test_a_float_is_read_without_loss_down_to_a_billionth(value):
    exact = Fraction(repr(value)) * 10**9
    quantity = quantity_from_json(value)
    assert abs(quantity.nanos - exact) < 1
    assert abs(quantity.nanos) >= abs(exact)


@pytest.mark.slow
@given(st.text(max_size=30))
def test_any_text_is_a_quantity_or_a_quantity_error(text):
    with contextlib.suppress(QuantityError):
        assert isinstance(quantity_from_json(text), Quantity)


@pytest.mark.parametrize("value", [True, False, [], ["1"], {}, {"a": 1}])
def test_rejects_other_json_types(value):
    with pytest.raises(QuantityError, match="quantities must match the regular expression"):
        quantity_from_json(value)


@pytest.mark.parametrize(
    "text",
    [
        "1" * 10_000,
        "0." + "1" * 10_000,
        "0" * 10_000,
        "1e2147483650",
        "1e-2147483649",
        "1e2147483647",
        "9" * 999 + "e999999",
        "1e" + "9" * 10_000,
        "0" * 3990 + "x",
        "1" * 3990 + "x",
        "K" * 3990 + "x",
    ],
)
def test_rejects_oversized_text_quickly(text):
    start = time.process_time()
    with pytest.raises(QuantityError):
        parse_quantity(text)
    assert time.process_time() - start < 0.1


def test_error_message_names_parser_limits():
    with pytest.raises(QuantityError, match=f"more than {MAX_DIGITS} digits"):
        parse_quantity("1e1001")


@pytest.mark.parametrize("text", ["9" * MAX_DIGITS, "1e1000", "1e-1000", "0." + "0" * 990 + "1"])
def test_values_inside_the_bounds_can_be_printed_added_and_rounded(text):
    quantity = parse_quantity(text)
    for result in (quantity + parse_quantity("1n"), quantity - quantity, quantity.round_up_milli()):
        assert isinstance(str(result), str)
    assert isinstance(quantity.value() + quantity.milli_value(), int)


def test_rejects_huge_json_integers():
    with pytest.raises(QuantityError, match="digits"):
        quantity_from_json(10**5000)


def test_rejects_trailing_line_break():
    with pytest.raises(QuantityError):
        quantity_from_json("1Gi\n")


def test_trims_surrounding_spaces():
    assert quantity_from_json("\u00a0 1Gi ").nanos == 2**30 * 10**9


def test_null_is_zero_and_adopts_addend_format():
    assert (quantity_from_json(None), (ZERO + parse_quantity("1Gi")).format) == (
        ZERO,
        QuantityFormat.BINARY_SI,
    )


def test_equality_includes_representation():
    assert parse_quantity("1") != parse_quantity("1000m")
    assert parse_quantity("1").nanos == parse_quantity("1000m").nanos


def test_suffixes_are_case_sensitive():
    for text in ("1K", "1ki", "1mi"):
        with pytest.raises(QuantityError, match="unable to parse quantity's suffix"):
            parse_quantity(text)


def test_memory_of_400m_is_one_byte():
    assert parse_quantity("400m").value() == 1


def test_a_new_quantity_prints_in_its_format():
    assert str(new_quantity(2**30, QuantityFormat.BINARY_SI)) == "1Gi"
