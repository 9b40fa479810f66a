"""Agreement of the page's two orders with those that Python computes."""

import pytest

import qoslint
from qoslint.cluster.admission.cluster_evaluation import include_context
from qoslint.eviction.generic_node import add_generic_node
from qoslint.eviction.kernel_order import rank_for_oom_kill
from qoslint.eviction.node_ranking import RankingQuery, rank_node
from qoslint.k8s.kubelet.thresholds import Signal
from qoslint.project.installations.usage_matching import load_project_usage
from tests.reports.html.pages import EXAMPLES, generate_project, list_containers, read_rows

pytestmark = pytest.mark.slow

SHOW = """async settings => {
  const { update } = await import("qoslint/state");
  update({ view: "nodes", "rows.ranking": 999, "rows.oom": 999, ...settings });
}"""


def strip_label(label):
    """Return `namespace/name`, without the number of a replica or the kind of a namesake."""
    return label.partition(" #")[0].rpartition(" ")[2]


def compare_orders(page, project, scenario):
    """Compare both orders on every node, and return the number of ranked pods."""
    clusters = [include_context(item) for item in project.state.clusters]
    query = RankingQuery(Signal.MEMORY, scenario)
    if scenario == "usage":
        query = query._replace(measured=load_project_usage(project.state, clusters).by_cluster)
    count = 0
    for cluster in map(add_generic_node, clusters):
        for kubelet in (item for item in cluster.kubelets if item.node.os == "linux"):
            place = {"cluster": cluster.cluster.name, "node": kubelet.node.name}
            page.evaluate(SHOW, {**place, "worst": int(scenario == "peak")})
            page.get_by_role("button", name="Select all").dispatch_event("click")
            ranked = rank_node(cluster, kubelet, query)
            rows, members = ranked.ranking.rows, ranked.population.members
            names = [f"{pod.evaluated.namespace}/{pod.evaluated.workload.name}" for pod in members]
            expected = [(f"{row.position}{'=' * row.tie}", names[row.pod]) for row in rows]
            shown = [(rank, strip_label(name)) for rank, name, _ in read_rows(page, "#ranking")]
            assert shown == expected, place

            usages = [row.usage for row in sorted(rows, key=lambda row: row.pod)]
            kernel = rank_for_oom_kill(members, usages, kubelet, query.get_measurements(cluster))
            assert_kernel_order(list_containers(page), kernel, names)
            count += len(rows)
    return count


def assert_kernel_order(shown, kernel, names):
    """Python has the first container of each pod, and the order within a tie is arbitrary."""
    first = {}
    for label in shown:
        pod, _, container = label.rpartition("/")
        first.setdefault(pod, (strip_label(pod), container))
    positions = {(names[index], rank.container): rank.position for index, rank in kernel.items()}
    assert [positions[key] for key in first.values()] == [rank.position for rank in kernel.values()]


@pytest.mark.parametrize("seed", range(3))
def test_orders_of_generated_pods(open_report, repository, seed):
    files = generate_project(seed, count=20)
    # The page gives an unmeasured pod without a request more than the commands do.
    for name, text in files.items():
        if name.endswith(".json") and "memory" not in text:
            files[name] = text.replace(
                '"resources": {}', '"resources": {"limits": {"memory": "1G"}}'
            )
    root = repository.write(files).root
    usage = [str(root / "top.txt")]
    project = qoslint.load(root, usage=usage)
    page = open_report(project)
    assert compare_orders(page, project, "peak") == 40
    assert compare_orders(page, project, "usage") == 40


def test_orders_on_every_node_of_the_examples(open_report):
    count = 0
    for example in sorted(EXAMPLES.iterdir()):
        project = qoslint.load(example)
        count += compare_orders(open_report(project), project, "peak")
    assert count > 40


def test_orders_at_the_measured_usage_of_an_example(open_report):
    root, usage = EXAMPLES / "pressure", [str(EXAMPLES / "pressure/usage.yaml")]
    project = qoslint.load(root, usage=usage)
    assert compare_orders(open_report(project), project, "usage") == 6
