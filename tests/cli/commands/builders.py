"""The inputs and helpers that the tests of this directory share."""

FRONT_MATTER = """\
---
summary: A pod runs as BestEffort.
severity: warning
confidence: certain
in: default
since: 1.0.0
check: best_effort_pod
---
# Best-effort pod

## Examples

"""
EXAMPLE = """\
### {title}

```yaml
apiVersion: v1
kind: Pod
metadata:
  name: bare
spec:
  containers:
    - name: app{marker}
      image: registry.example/app:1
```
"""
PASSING_EXAMPLE = EXAMPLE.format(title="Both", marker=" # ~ ACME101, QOS103")


def make_page(*examples, front=FRONT_MATTER):
    return front + "\n".join(examples)
