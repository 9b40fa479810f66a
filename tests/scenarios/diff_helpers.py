"""Config and manifests shared by the `qoslint diff` scenarios."""

import textwrap

CONFIG = """
    clusters:
      - name: prod
        paths: [.]
        complete: true
        nodes: [{name: n16, capacity: {cpu: "4", memory: 16Gi}}]
"""


def make_limit_range(name, namespace, container):
    """Return a LimitRange whose Container item has the YAML fields in `container`."""
    lines = textwrap.indent(textwrap.dedent(container).strip("\n"), " " * 6)
    return f"""\
apiVersion: v1
kind: LimitRange
metadata: {{name: {name}, namespace: {namespace}}}
spec:
  limits:
    - type: Container
{lines}
"""
