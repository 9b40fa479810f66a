"""Discovery tests share the fixtures of the model tests."""

from tests.cluster.conftest import corpus, limit_range, repository, unrendered

__all__ = ["corpus", "limit_range", "repository", "unrendered"]
