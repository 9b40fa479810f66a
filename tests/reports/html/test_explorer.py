"""The answers, links, history and layout of the node explorer."""

import json
from urllib.parse import urlsplit

import pytest

from tests.builders import build_memory_container, build_workload, deployment, pod
from tests.reports.html.pages import (
    EXAMPLES,
    NODES,
    generate_project,
    get_field,
    list_containers,
    read_rows,
    select_pod,
)

pytestmark = pytest.mark.slow

DATABASE = build_workload(
    "db",
    build_memory_container("db", "2Gi", "2Gi"),
    build_memory_container("metrics", "32Mi", "1Gi"),
)
FILES = {
    ".qoslint.yaml": NODES,
    "db.json": json.dumps(DATABASE),
    "web.yaml": pod("web", "{requests: {memory: 128Mi}, limits: {memory: 512Mi}}"),
    "top.txt": """
        shop db-7d9c5b6f4-x2k4p db 5m 100Mi
        shop db-7d9c5b6f4-x2k4p metrics 5m 600Mi
        default web app 5m 400Mi
    """,
}
CROWD = {f"{name}.yaml": pod(name, "{requests: {memory: 3Gi}}") for name in ("a", "b", "c")}


@pytest.fixture
def pressure(open_report):
    root = EXAMPLES / "pressure"
    return open_report(root, "view=nodes", usage=[root / "usage.yaml"])


def get_outcome(page):
    return page.get_by_role("status").inner_text()


def test_each_container_has_its_own_measurement_and_limit(open_report, repository):
    root = repository.write(FILES).root
    page = open_report(root, "view=nodes", usage=[root / "top.txt"])
    notes = [note for *_, note in read_rows(page, "#oom")]
    # kubectl rounds down, so each measurement counts with the end of its mebibyte.
    assert notes == ["metrics, 601Mi used", "app, 401Mi used", "db, 101Mi used"]
    page.get_by_role("button", name="Worst case").click()
    notes = [note for *_, note in read_rows(page, "#oom")]
    assert notes == ["metrics, 1Gi used", "app, 512Mi used", "db, 2Gi used"]
    select_pod(page, "shop/db")
    get_field(page, "Memory usage", "metrics").fill("10")
    assert list_containers(page) == ["default/web/app", "shop/db/db", "shop/db/metrics"]


def test_request_with_a_wrong_unit_is_exceeded(open_report):
    page = open_report(EXAMPLES / "shop", "view=nodes&node=small&daemons+shop+small=3000")
    cells = page.locator("#ranking tr", has_text="shop/postgres").locator("td").all_inner_texts()
    assert (cells[2], cells[4]) == ("yes", "+64Mi")


def test_limit_below_the_usage_kills_the_container(pressure):
    pressure.get_by_label("System daemons").fill("1400")
    select_pod(pressure, "monitoring/log-shipper")
    get_field(pressure, "limits.memory").fill("100Mi")
    assert "is OOM-killed at its limit of 100Mi, because it needs 300Mi." in get_outcome(pressure)
    assert pressure.locator("[role=status].error").count() == 1
    pressure.get_by_role("button", name="Worst case").click()
    assert "is OOM-killed at its limit of 100Mi, because it needs 300Mi." in get_outcome(pressure)


def test_outcome_names_the_pods_that_it_leaves_out(open_report, repository):
    replicated = json.dumps(build_workload("web", replicas=3))
    files = {".qoslint.yaml": NODES, "web.json": replicated, **CROWD}
    page = open_report(repository.write(files).root, "view=nodes")
    assert "This leaves out 1 pod off the node. Further replicas" in get_outcome(page)
    assert page.locator("[role=status].Guaranteed").count() == 0


def test_measurement_above_the_written_limit_is_reported(open_report, repository):
    root = repository.write({**FILES, "top.txt": "default web app 5m 600Mi"}).root
    page = open_report(root, "view=nodes", usage=[root / "top.txt"])
    assert "at its limit of 512Mi, because it needs 600Mi." in get_outcome(page)


def test_pod_that_does_not_fit_leaves_both_orders(pressure):
    get_field(pressure, "requests.memory").fill("100Gi")
    assert "its requests exceed the allocatable memory (100Gi of 6Gi)" in get_outcome(pressure)
    assert "batch-import" not in pressure.inner_text("#ranking") + pressure.inner_text("#oom")


def test_selection_that_does_not_fit(open_report, repository):
    page = open_report(repository.write({".qoslint.yaml": NODES, **CROWD}).root, "view=nodes")
    assert page.inner_text("#requests") == "Memory requests: 6Gi of 7.9Gi allocatable"
    assert page.locator("#off-node .link").all_inner_texts() == ["default/c"]
    assert page.inner_text("#members .checks").split()[0] == "default/c"
    page.get_by_role("button", name="Select all").click()
    assert "their requests exceed the allocatable memory (9Gi of 7.9Gi)" in get_outcome(page)


def test_kernel_acts_on_a_node_without_a_threshold(open_report, repository):
    page = open_report(repository.write(FILES).root, "view=nodes&node=unguarded&worst=1")
    assert "The node has enough memory." in get_outcome(page)
    page.get_by_label("System daemons").fill("4000")
    assert "The kernel kills the container metrics of shop/db first." in get_outcome(page)


def test_pod_that_cannot_run_is_not_ranked(open_report):
    page = open_report(EXAMPLES / "gitops", "cluster=branch")
    row = page.locator("#workloads tr", has_text="broker")
    assert row.locator("td").last.inner_text() == "-"
    for view in ("Overview", "Node explorer"):
        page.get_by_role("button", name=view).click()
        assert "queue/broker cannot run and is not ranked" in page.inner_text("main")


def test_link_follows_the_names_into_a_later_report(open_report, repository):
    root = repository.write(FILES).root
    page = open_report(root, "view=nodes")
    select_pod(page, "shop/db")
    get_field(page, "limits.memory", "metrics").fill("777Mi")
    fragment = urlsplit(page.evaluate("location.href")).fragment

    repository.write({"a.yaml": deployment("a", namespace="a")})
    page = open_report(root, fragment)
    assert get_field(page, "limits.memory", "metrics").input_value() == "777Mi"
    assert page.locator("#ranking tr:has(.edited) .link").all_inner_texts() == ["shop/db"]

    repository.write({"db.json": FILES["db.json"].replace("metrics", "exporter")})
    page = open_report(root, fragment)
    assert "shop/Deployment/db, metrics, limits.memory" in page.get_by_role("alert").inner_text()
    assert page.locator(".edited").count() == 0


def test_missing_name_in_a_link_appears_as_text(open_report):
    page = open_report(EXAMPLES / "pressure", "view=nodes&node=<img src=x>")
    assert "Ignored: the node <img src=x>." in page.get_by_role("alert").inner_text()
    assert page.locator("img").count() == 0


def test_worst_case_admits_a_lowered_usage(pressure):
    pressure.get_by_role("button", name="Worst case").click()
    assert "Every pod at its limit" in pressure.inner_text(".legend")
    get_field(pressure, "Memory usage").fill("100")
    assert "1 pod at the usage that you set" in pressure.inner_text(".legend")


def test_edits_survive_another_node_and_back_undoes_each_action(open_report, repository):
    page = open_report(repository.write(FILES).root, "view=nodes")
    field = get_field(page, "limits.memory")
    field.clear()
    field.press_sequentially("900Mi")
    page.get_by_label("Node profile").select_option("unguarded")
    assert field.input_value() == "900Mi"
    page.get_by_role("button", name="Reset").click()
    for node, limit in (("unguarded", "900Mi"), ("evicting", "900Mi"), ("evicting", "512Mi")):
        page.evaluate("new Promise(done => { onhashchange = () => done(); history.back() })")
        assert (page.get_by_label("Node profile").input_value(), field.input_value()) == (
            node,
            limit,
        )


@pytest.mark.parametrize("width", [390, 1200, 1280, 1920])
def test_editor_comes_into_view_and_no_column_is_cut(open_report, repository, width):
    page = open_report(repository.write(generate_project(seed=1, count=20)).root, "view=nodes")
    page.set_viewport_size({"width": width, "height": 800})
    assert page.locator("#ranking").bounding_box()["y"] < 800
    assert (
        page.locator("#ranking .scroll").evaluate("box => box.scrollWidth - box.clientWidth") == 0
    )
    assert page.evaluate("document.documentElement.scrollWidth") == width
    page.locator("#ranking tbody .link").last.click()
    assert 0 <= page.locator("#editor h2").bounding_box()["y"] < 400


def test_editor_says_that_a_pod_is_off_the_node(pressure):
    pressure.get_by_label("batch/batch-import").uncheck()
    assert "This pod is off the node" in pressure.inner_text("#editor")
    pressure.get_by_role("button", name="Put it on the node").click()
    assert pressure.get_by_label("batch/batch-import").is_checked()


def test_filter_limits_the_selection_and_says_if_nothing_matches(pressure):
    pressure.get_by_label("Filter pods").fill("monitoring")
    pressure.get_by_role("button", name="Select none").click()
    assert pressure.inner_text("#members h2") == "Pods on this node: 4 of 6"
    pressure.get_by_label("Filter pods").fill("nothing")
    assert "No pod matches the filter." in pressure.inner_text("#members")


def test_findings_show_code_without_backticks(open_report):
    page = open_report(EXAMPLES / "shop", "rows.errors=99")
    assert page.locator("article p code").count() > 0
    assert "`" not in "".join(page.locator("article p").all_inner_texts())
