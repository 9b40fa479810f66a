"""Analysis tests share the fixtures of the model tests."""

from tests.cluster.conftest import limit_range, repository

__all__ = ["limit_range", "repository"]
