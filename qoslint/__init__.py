"""A linter for Kubernetes QoS classes, eviction order and OOM scores."""

__version__ = "0.1.0"
