"""Four pods that exercise each eviction sort key, and parsers for `rank` output."""

import json

from qoslint.core.schema import validate_json
from tests.builders import format_container, format_memory, format_pod

CONFIG = """\
clusters:
  - name: main
    paths: ["."]
    nodes: [{name: node, capacity: {memory: 4Gi}, daemons: {memory: 512Mi}}]
"""


def make_pod(name, request=None, priority=0, limit=None, extra_spec=""):
    container = format_container(format_memory(request, limit))
    return (
        format_pod(name, container, spec=f"  priorityClassName: p{priority}\n{extra_spec}")
        + "---\n"
    )


def make_priority_class(value):
    return (
        "apiVersion: scheduling.k8s.io/v1\nkind: PriorityClass\n"
        f"metadata: {{name: p{value}}}\nvalue: {value}\n---\n"
    )


FOUR_PODS = (
    make_priority_class(0)
    + make_priority_class(1000)
    + make_pod("a")
    + make_pod("b", "512Mi", 1000)
    + make_pod("c", "512Mi")
    + make_pod("d", "1Gi", limit="1Gi")
)
USAGE = """\
usage:
  default/Pod/a: {memory: 300Mi}
  default/Pod/b: {memory: 900Mi}
  default/Pod/c: {memory: 400Mi}
  default/Pod/d: {memory: 1Gi}
"""


def parse_rows(result):
    (ranking,) = json.loads(result.stdout)["rankings"]
    return ranking["rows"]


def parse_pod_names(result):
    return [row["pod"].rpartition("/")[2] for row in parse_rows(result)]


def parse_ranking(result):
    document = json.loads(result.stdout)
    assert list(validate_json(document, "ranking")) == []
    (ranking,) = document["rankings"]
    return ranking
