"""The inputs that the tests of hooks share."""

from tests.builders import format_pod

LIMITS = """
    apiVersion: v1
    kind: LimitRange
    metadata: {name: limits, namespace: shop}
    spec:
      limits:
        - {type: Container, default: {cpu: 100m, memory: 100Mi}}
    """


def limited_pod(name="web", limit="200Mi"):
    """Return a pod that requests 100Mi, and is therefore rejected with a lower limit."""
    requests = "cpu: 100m, memory: 100Mi"
    return format_pod(name, namespace="shop", requests=requests, limits=f"memory: {limit}")


BARE = format_pod("web", namespace="shop")
REJECTED = limited_pod(limit="50Mi")
