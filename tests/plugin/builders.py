"""The inputs and helpers that the tests of this directory share."""

from pathlib import Path

from tests.builders import format_workload

PAGE = """\
---
summary: A pod is there.
severity: warning
confidence: certain
in: default
since: 1.0.0
---
# Title
"""


CHECK = """
    from qoslint.plugin import Problem

    def check_namespace(namespace):
        for workload in namespace.workloads:
            yield Problem(workload.ref(), f"One of {len(namespace.workloads)} workloads.")
    """


ROOT = Path(__file__).parents[2]
GUIDE = (ROOT / "docs/guides/custom-rules.md").read_text()


def make_deployment(
    name="web", resources="{requests: {memory: 1Gi}}", replicas=1, spec="", labels=""
):
    container = f"{{name: app, image: x, args: [serve], resources: {resources}}}"
    return format_workload(
        name, container, namespace="shop", replicas=replicas, labels=labels, spec=spec
    )
