"""Large totals are rounded so that they can be read, and never to the unsafe side."""

import pytest

from qoslint.analysis.budgets.amounts import format_room, format_total
from qoslint.analysis.budgets.loads import Need
from qoslint.analysis.budgets.room import KeyBalance
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.reports.common.needs import describe_change, describe_need


@pytest.mark.parametrize(
    ("amount", "key", "need", "room"),
    [
        ("150360Mi", "memory", "146.9Gi", "146.8Gi"),
        ("32772Mi", "requests.memory", "32.1Gi", "32Gi"),
        ("10239Mi", "memory", "10239Mi", "10239Mi"),
        ("1500Gi", "requests.storage", "1500Gi", "1500Gi"),
        ("20G", "memory", "20G", "20G"),
        ("16385M", "memory", "16385M", "16385M"),
        ("62500Mi", "memory", "61.1Gi", "61Gi"),
        ("24310m", "limits.cpu", "24.4", "24.3"),
        ("24", "cpu", "24", "24"),
        ("9990m", "cpu", "9990m", "9990m"),
        ("12345", "pods", "12345", "12345"),
    ],
)
def test_a_need_is_rounded_up_and_room_down(amount, key, need, room):
    nanos = parse_quantity(amount).nanos
    assert (format_total(nanos, key), format_room(nanos, key)) == (need, room)


def build_balance(total, limit):
    need = Need(parse_quantity(total).nanos, 0, 0)
    return KeyBalance("memory", parse_quantity(limit), need, is_computed=True)


def test_a_total_close_to_its_limit_is_exact():
    assert describe_need(build_balance("16181Mi", "16184Mi")) == "16181Mi of 16184Mi"
    assert describe_need(build_balance("16185Mi", "16184Mi")) == "16185Mi of 16184Mi"


def test_rounding_hides_no_change():
    old, new = build_balance("20481Mi", "64Gi"), build_balance("20497Mi", "64Gi")
    assert describe_change(old, new).startswith("20481Mi of 64Gi → 20497Mi of 64Gi")
