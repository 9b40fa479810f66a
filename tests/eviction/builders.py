"""The inputs and helpers that the tests of this directory share."""

from qoslint.eviction.usage import EvictionCandidate, UsageRange
from qoslint.k8s.api.quantity import parse_quantity

CRITICAL = 2_000_000_000


def make_candidate(lo, hi, request="0", priority=0):
    return EvictionCandidate(
        UsageRange(lo, hi), parse_quantity(request), priority, priority >= CRITICAL
    )
