"""The report in a real browser."""

import json
import re
from pathlib import Path

import pytest

import qoslint
from tests.builders import deployment, pod
from tests.programs import require_variable
from tests.reports.html.pages import EXAMPLES
from tests.usage.snapshot.builders import autoscaler, memory

pytestmark = pytest.mark.slow


@pytest.fixture
def explorer(open_report):
    page = open_report(EXAMPLES / "pressure", usage=[EXAMPLES / "pressure/usage.yaml"])
    page.get_by_role("button", name="Node explorer").press("Enter")
    page.locator("#ranking").get_by_role("button", name="shop/api").press("Enter")
    return page


def get_evicted(page):
    return re.findall(r"/([\w-]+)", page.get_by_role("status").inner_text())


def test_growing_daemons_evict_pods_in_order(explorer):
    daemons, priority = (
        explorer.get_by_label("System daemons"),
        explorer.get_by_label("Priority", exact=True),
    )
    assert get_evicted(explorer) == []
    daemons.fill("1400")
    assert get_evicted(explorer) == ["log-shipper"]
    daemons.fill("2000")
    assert get_evicted(explorer) == ["log-shipper", "ingress-nginx"]
    daemons.fill("2600")
    priority.fill("-1000")
    assert get_evicted(explorer) == ["log-shipper", "ingress-nginx", "api"]
    priority.fill("2000")
    assert get_evicted(explorer) == ["log-shipper", "ingress-nginx", "batch-import"]


def test_explorer_ranks_by_the_minimum_of_an_autoscaler(open_report, tmp_path):
    (tmp_path / "db.yaml").write_text(
        autoscaler("db", "100Mi") + deployment("db", memory(900, 900))
    )
    page = open_report(tmp_path)
    page.get_by_role("button", name="Node explorer").press("Enter")
    assert "900Mi used, 100Mi requested" in page.locator("#ranking").inner_text()


def test_workload_with_several_definitions_appears_once(open_report, tmp_path):
    (tmp_path / "db.yaml").write_text(deployment("db", memory(100, 200)))
    (tmp_path / "rendered.yaml").write_text(deployment("db", memory(100, 900)))
    page = open_report(tmp_path)
    for section in ("#exposed", "#workloads"):
        (row,) = page.locator(f"{section} tbody tr").all_inner_texts()
        assert "as in rendered.yaml" in row
    assert "Not shown: 1 repeated definition." in page.locator("#workloads").inner_text()
    page.get_by_role("button", name="Node explorer").press("Enter")
    assert page.locator("#ranking").get_by_role("button", name="shop/db").count() == 1

    page = open_report(tmp_path / "db.yaml")
    assert "200Mi" in page.locator("#exposed tbody tr").inner_text()


def test_pod_usage_and_selection_change_evictions(explorer):
    explorer.get_by_role("button", name="batch/batch-import").first.click()
    explorer.get_by_label("System daemons").fill("0")
    explorer.get_by_label("Memory usage").fill("2500")  # Fills only the kubepods cgroup.
    assert get_evicted(explorer) == ["batch-import"]
    explorer.get_by_label("shop/redis-cache").uncheck()
    assert get_evicted(explorer) == []


def test_the_worst_case_gives_the_order_of_rank(explorer):
    explorer.get_by_label("Memory usage").fill("1")
    explorer.get_by_role("button", name="Worst case").click()
    (ranking,) = qoslint.load(EXAMPLES / "pressure").rank().document["rankings"]
    shown = explorer.locator("#ranking .link").all_inner_texts()
    assert shown == [re.sub(r"/\w+/", "/", row["pod"]) for row in ranking["rows"]]
    assert explorer.get_by_label("Memory usage").input_value() == "1024"
    outcome = explorer.get_by_role("status").inner_text()
    assert "the OOM killer acts first" in outcome
    assert "If usage grows slowly, the kubelet evicts batch/batch-import" in outcome
    explorer.get_by_role("button", name="Worst case").click()
    assert get_evicted(explorer) == []


DATABASE = """
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata: {name: postgres}
spec: {instances: 1, resources: %s}
"""


def test_exposed_workloads_follow_rank_and_databases_are_never_hidden(open_report, tmp_path):
    sized = "{requests: {memory: 1Gi}, limits: {memory: 4096Mi}}"
    documents = [pod(f"app-{number}", "{}") for number in range(9)]
    documents += [DATABASE % "{}", DATABASE.replace("postgres}", "sized}") % sized]
    (tmp_path / "all.yaml").write_text("\n---\n".join(documents))
    page = open_report(tmp_path / "all.yaml")
    assert page.locator("#exposed td.name").first.inner_text() == "default/postgres stateful"
    assert "Further down and stateful: default/sized" in page.inner_text("#exposed")
    page.locator("#exposed .more").click()
    assert page.locator("#exposed tr").last.inner_text().split()[-2:] == ["1Gi", "4Gi"]


def test_pods_that_can_fill_the_node_tie_in_both_views(open_report, tmp_path):
    sizes = {"a-small": "16Mi", "b-large": "2Gi", "c-none": "0"}
    documents = [pod(name, f"{{requests: {{memory: {size}}}}}") for name, size in sizes.items()]
    (tmp_path / "all.yaml").write_text("\n---\n".join(documents))
    page = open_report(tmp_path / "all.yaml")
    order = ["default/c-none", "default/b-large", "default/a-small"]
    assert [name.strip() for name in page.locator("#exposed td.name").all_inner_texts()] == order
    assert "whichever grows most goes first" in page.inner_text("#exposed")
    page.get_by_role("button", name="Node explorer").click()
    page.get_by_role("button", name="Worst case").click()
    assert page.locator("#ranking .link").all_inner_texts() == order
    assert page.locator("#ranking td:first-child").all_inner_texts() == ["1="] * 3


FLEET = {
    "dev/bad.yaml": pod("bad", "{requests: {memory: 2Gi}, limits: {memory: 1Gi}}"),
    "dev/tool.yaml": pod("tool", "{}"),
    "prod/api.yaml": pod("api", "{limits: {memory: 1Gi}}"),
    "prod/cache.yaml": pod("cache", "{requests: {memory: 1Gi}, limits: {memory: 2Gi}}"),
    "prod/web.yaml": pod("web", "{}"),
    ".qoslint.yaml": """
        clusters:
          - {name: dev, paths: [dev]}
          - name: prod
            paths: [prod]
            nodes:
              - {name: gpu, capacity: {memory: 8Gi}, pods: [{name: web}]}
              - {name: general, capacity: {memory: 8Gi}}
        """,
}


def test_opens_on_the_largest_cluster_and_its_busiest_node(open_report, repository):
    page = open_report(repository.write(FLEET).root)
    assert page.get_by_label("Cluster", exact=True).input_value() == "prod: 3 workloads"
    assert page.locator("#workloads td .link").all_inner_texts() == ["api", "cache", "web"]
    assert page.locator("#exposed td.name").all_inner_texts() == ["default/web", "default/cache"]
    assert "Other clusters have 1 error" in page.inner_text("main")
    page.get_by_role("button", name="Node explorer").click()
    assert page.get_by_label("Node profile").input_value() == "general"


def test_one_selector_switches_the_whole_page(open_report, repository):
    page = open_report(repository.write(FLEET).root, "view=nodes&daemons+prod+general=100")
    page.get_by_label("Cluster", exact=True).select_option("dev: 2 workloads, 1 error")
    assert page.locator("#ranking .link").all_inner_texts() == ["default/tool"]
    assert page.get_by_label("System daemons").input_value() == "0"
    page.get_by_role("button", name="Overview").click()
    headings = page.locator("h2").all_inner_texts()
    assert headings[:2] == ["1 error", "Exposed to eviction: 1 of 1 workloads"]
    assert "default/web" not in page.inner_text("main")


def test_edits_change_class_and_score(explorer):
    badge = explorer.locator("#editor .badge")
    explorer.get_by_label("limits.cpu").fill("1")
    assert badge.inner_text() == "Burstable"
    assert explorer.inner_text("#oom .selected td:last-child") == "849"
    assert explorer.inner_text("pre").endswith(" --what-if api:limits.cpu=1")
    explorer.get_by_label("limits.cpu").fill("0.5")
    assert badge.inner_text() == "Guaranteed"
    explorer.get_by_label("Add a sidecar").check()
    assert badge.inner_text() == "Burstable"


def test_invalid_edits_are_explained_and_ignored(explorer):
    for text, message in {"1GB": "is not a quantity", "1Mi": "request exceeds the limit"}.items():
        explorer.get_by_label("limits.memory").fill(text)
        assert message in explorer.get_by_role("alert").inner_text()
        assert explorer.inner_text("#editor .badge") == "Guaranteed"


def test_link_restores_state(explorer):
    explorer.get_by_label("Add a sidecar").check()
    explorer.get_by_label("System daemons").fill("2000")
    explorer.wait_for_url(re.compile("worker=2000"))
    link, text = explorer.url, explorer.inner_text("main")
    explorer.goto("about:blank")
    explorer.goto(link)
    assert explorer.inner_text("main") == text
    assert explorer.get_by_label("System daemons").input_value() == "2000"


@pytest.mark.parametrize(
    "fragment", ["%%%", "view=nodes&daemons+teaching+worker=x", "view=nodes&edit.0.0.limits.cpu=1"]
)
def test_corrupt_link_shows_overview(open_report, fragment):
    text = open_report(EXAMPLES / "pressure", fragment).inner_text("main")
    assert "The link is damaged" in text
    assert "QoS classes by namespace" in text


def test_workloads_can_be_sorted_searched_and_explained(open_report):
    page = open_report(EXAMPLES / "shop")
    names = page.locator("#workloads td .link")
    page.get_by_role("button", name="Workload", exact=True).dblclick()
    assert names.all_inner_texts() == sorted(names.all_inner_texts(), reverse=True)
    page.get_by_label("Search workloads").fill("CART")
    names.click()
    assert "limits.memory from LimitRange shop/" in page.inner_text("#derivation")


def test_peak_is_shown_next_to_request_and_limit(open_report, repository):
    repository.write(
        {
            "web.yaml": pod("web", "{requests: {memory: 1Gi}, limits: {memory: 2Gi}}"),
            "top.txt": "default web app 20m 510Mi",
        }
    )
    page = open_report(
        repository.root, "workload=default/Pod/web", usage=[repository.root / "top.txt"]
    )
    assert "memory 1Gi 2Gi 510Mi" in " ".join(page.inner_text("#derivation").split())


def test_explains_missing_pods_and_nodes(open_report, tmp_path):
    assert "No pods were found" in open_report(tmp_path).inner_text("main")
    assert "generic 32Gi node" in open_report(tmp_path, "view=nodes").inner_text("main")
    page = open_report(tmp_path, "view=nodes", nodes=["m5.large"])
    assert "No pod can run on this node" in page.inner_text("main")


def test_markup_and_bidirectional_marks_appear_as_text(open_report, tmp_path):
    name = "</script><img src=x>\"'$data<!--"
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": f"{name}\u202e"}}
    pod["spec"] = {"containers": [{"name": "a", "image": "a"}]}
    (tmp_path / "pod.json").write_text(json.dumps(pod))
    page = open_report(tmp_path)
    assert page.inner_text("#workloads td .link") == f"{name}\\u202e"
    assert "\u202e" not in page.inner_text("body")
    assert page.locator("img").count() == 0


@pytest.mark.parametrize("scheme", ["light", "dark"])
@pytest.mark.parametrize(
    "fragment", ["workload=shop/Deployment/cart", "view=nodes&node=small&daemons+shop+small=99999"]
)
def test_is_accessible_on_a_phone(open_report, scheme, fragment):
    axe = require_variable("QOSLINT_TEST_AXE")
    page = open_report(EXAMPLES / "shop", fragment)
    page.emulate_media(color_scheme=scheme)
    page.set_viewport_size({"width": 390, "height": 800})
    page.evaluate(Path(axe).read_text("utf-8"))
    violations = page.evaluate("axe.run()")["violations"]
    assert [(item["id"], item["nodes"][0]["html"]) for item in violations] == []
    assert page.evaluate("document.documentElement.scrollWidth") == 390


def test_priority_outside_int32_is_rejected(explorer):
    explorer.get_by_label("Priority", exact=True).fill(str(2**31))
    assert "32 bits" in explorer.get_by_role("alert").inner_text()


def test_pod_filter_ignores_case(explorer):
    explorer.get_by_label("Filter pods").fill("Redis ")
    assert explorer.inner_text("#members .checks").strip() == "shop/redis-cache"


def test_node_runs_the_pods_outside_the_path(open_report, repository):
    repository.write({f"{name}/pod.yaml": pod(name) for name in ("web", "db")}).commit()
    page = open_report(repository.root / "web")
    assert page.locator("#workloads td .link").all_inner_texts() == ["web"]
    page.get_by_role("button", name="Node explorer").click()
    assert page.inner_text("#members .checks").split() == ["default/db", "default/web"]


def test_node_of_a_variant_runs_the_pods_without_one(open_report, repository):
    repository.write({"prod/pod.yaml": pod("web"), "platform/pod.yaml": pod("agent")})
    page = open_report(repository.root, "view=nodes", cluster="prod")
    assert page.inner_text("#members .checks").split() == ["default/agent", "default/web"]
