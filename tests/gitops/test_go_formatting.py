"""Go's `%v` formatting of template parameters."""

from __future__ import annotations

import pytest

from qoslint.gitops.argocd.templates import format_go_value


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        (3, "3"),
        (-1.5, "-1.5"),
        (100000, "100000"),
        (123456, "123456"),
        (1000000, "1e+06"),
        (1234567, "1.234567e+06"),
        (0.0001, "0.0001"),
        (0.00001, "1e-05"),
        (0, "0"),
        (True, "true"),
        (None, "<nil>"),
        ("x", "x"),
    ],
)
def test_scalars_are_formatted_like_go(value, expected):
    assert format_go_value(value) == expected


@pytest.mark.parametrize("value", [10**400, float("nan"), float("inf"), [1], {"a": 1}])
def test_collections_and_nonfinite_numbers_are_rejected(value):
    with pytest.raises(ValueError, match=r"\d|nan|inf"):
        format_go_value(value)
