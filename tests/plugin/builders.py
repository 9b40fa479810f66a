"""The inputs and helpers that the tests of this directory share."""

from pathlib import Path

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
EXAMPLE = ROOT / "examples/plugin/acme_qoslint"
GUIDE = (ROOT / "docs/guides/custom-rules.md").read_text()
