"""The inputs that the tests of this directory share."""

from tests.builders import format_workload


def cpu_deployment(name="api", namespace=None, cpu="1", labels=""):
    """Return a Deployment that requests only CPU."""
    return format_workload(name, namespace=namespace, labels=labels, requests=f"cpu: '{cpu}'")
