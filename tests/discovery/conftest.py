"""Discovery tests share the fixtures of the model tests."""

from tests.cluster.conftest import corpus, deployment, limit_range, repository, unrendered

__all__ = ["corpus", "deployment", "limit_range", "repository", "unrendered"]
