"""Analysis tests share the fixtures of the model tests."""

from tests.cluster.conftest import deployment, limit_range, repository

__all__ = ["deployment", "limit_range", "repository"]
