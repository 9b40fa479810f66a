"""A manifest with two findings, and a comment that suppresses them."""

IGNORE_COMMENT = "# qoslint: ignore[QOS701] the load test wants it"
CONFIG = {".qoslint.yaml": "rules: {select: [QOS701, QOS903]}\n"}


def make_deployment(container="", first="", pod="", metadata=""):
    """Return a Deployment with two 400-byte requests; the arguments insert extra text."""
    return f"""\
apiVersion: apps/v1{first}
kind: Deployment
metadata:
  name: web
  namespace: shop{metadata}
spec:
  selector: {{matchLabels: {{app: web}}}}
  template:
    metadata:
      labels: {{app: web}}{pod}
    spec:
      containers:
        - name: app{container}
          image: x
          resources:
            requests:
              memory: 400
        - image: x
          name: agent
          resources:
            requests:
              memory: 400
"""


def add_ignore_comments(text, marks):
    """Add the ignore comment at each line number in `marks`: "after" it or "above" it."""
    lines = text.splitlines()
    for number, position in sorted(marks.items(), reverse=True):
        indent = " " * (len(lines[number - 1]) - len(lines[number - 1].lstrip()))
        if position == "after":
            lines[number - 1] += f" {IGNORE_COMMENT}"
        else:
            lines.insert(number - 1, f"{indent}{IGNORE_COMMENT}")
    return "\n".join(lines) + "\n"
