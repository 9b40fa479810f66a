"""The page agrees with the commands, shows what it assumes, and works on a phone."""

import json

import pytest

import qoslint
from tests.builders import build_container, build_workload
from tests.programs import require_program, require_variable
from tests.reports.html.pages import EXAMPLES, get_field, select_pod

pytestmark = pytest.mark.slow

PRESSURE = EXAMPLES / "pressure"
USAGE = [PRESSURE / "usage.yaml"]
NODES = "view=nodes"
LONG_NAME = "x" * 60


def write_workloads(repository, names, config="{}", kind="Deployment", limit="1Gi"):
    container = build_container("app", {"memory": "64Mi"}, {"memory": limit})
    files = {}
    for name in names:
        files[f"{kind}-{name}.json"] = json.dumps(build_workload(name, container) | {"kind": kind})
    return repository.write(files | {".qoslint.yaml": config}).root


def read_outcome(page):
    return " ".join(page.get_by_role("status").inner_text().split())


def test_the_overview_has_the_assumptions_of_the_run(open_report):
    project = qoslint.load(EXAMPLES / "nodes")
    notices = [notice.message for notice in project.report().notices]
    shown = open_report(project).locator("#assumptions li").all_inner_texts()
    assert any("Assuming no LimitRange" in text for text in shown)
    assert shown == [message.replace("`", "") for message in notices]


def test_the_overview_says_which_protection_rests_on_a_measurement(open_report):
    page = open_report(PRESSURE, usage=USAGE)
    assert "For 2 workloads" in page.locator("#measured").inner_text()
    rows = page.locator("#workloads tr", has_text="measured within request")
    assert sorted(rows.get_by_role("button").all_inner_texts()) == ["batch-import", "metrics-agent"]


@pytest.mark.parametrize("limits", [["8Gi"], ["8Gi", "1Gi"], ["2Gi", "2Gi"], ["2Gi", "1Gi"]])
def test_the_worst_case_ends_as_the_simulation_does(open_report, repository, limits):
    node = "{name: small, capacity: {cpu: 4, memory: 4Gi}, kubelet: {kubeReserved: {memory: 1Gi}}}"
    for number, limit in enumerate(limits):
        write_workloads(repository, [f"w{number}"], f"nodes: [{node}]", limit=limit)
    first_step = qoslint.load(repository.root).simulate(scenario="peak").document["steps"][0]

    page = open_report(repository.root, f"{NODES}&worst=1")

    is_evicted = first_step["by"] == "kubelet"
    assert read_outcome(page).startswith("The kubelet evicts" if is_evicted else "Memory runs out")
    assert bool(page.locator(".badge.evicted").count()) is is_evicted


def test_without_a_threshold_the_overview_speaks_of_the_oom_killer(open_report, repository):
    page = open_report(write_workloads(repository, ["web"], "nodes: [k3s/4cpu-8gi]"))
    text = page.locator("#exposed").inner_text()
    assert "only the OOM killer acts" in text
    assert "evicts" not in text


def test_every_pod_has_a_command_beside_a_request_of_a_few_bytes(open_report):
    page = open_report(EXAMPLES / "shop", f"{NODES}&node=large")
    for name in ("shop/postgres", "shop/cart", "shop/checkout"):
        select_pod(page, name)
        assert page.locator("#editor .command").count() == 1


def test_a_pod_that_became_too_large_can_be_opened_again(open_report):
    page = open_report(PRESSURE, NODES, USAGE)
    select_pod(page, "monitoring/log-shipper")
    get_field(page, "requests.memory").fill("100Gi")
    select_pod(page, "shop/api")
    assert "5 of 6" in page.locator("#members h2").inner_text()

    page.get_by_role("button", name="Edit this pod").click()

    get_field(page, "requests.memory").fill("300Mi")
    assert "fit" not in read_outcome(page)


def test_the_total_stays_in_view_beside_the_boxes(open_report, repository):
    config = "nodes: [{name: small, capacity: {cpu: 4, memory: 2Gi}}]"
    page = open_report(write_workloads(repository, [f"w{n}" for n in range(60)], config), NODES)
    page.set_viewport_size({"width": 360, "height": 600})
    page.locator("#members").get_by_role("checkbox", checked=False).last.click()
    assert "do not fit" in page.locator("#total").inner_text()
    assert 0 <= page.locator("#total").bounding_box()["y"] < 500


@pytest.mark.parametrize("fragment", ["", NODES, f"{NODES}&worst=1"])
def test_nothing_is_cut_off_on_a_phone(open_report, repository, fragment):
    write_workloads(repository, ["postgresql", LONG_NAME], "nodes: [m6i.2xlarge]")
    page = open_report(repository.root, fragment)
    page.set_viewport_size({"width": 360, "height": 600})
    overflows = "items => items.some(item => item.scrollWidth > item.clientWidth)"
    assert not page.locator("html, .scroll").evaluate_all(overflows)


def test_a_class_can_be_removed_although_its_value_is_the_default(open_report):
    page = open_report(PRESSURE, NODES)
    select_pod(page, "shop/api")
    get_field(page, "PriorityClass").select_option(label="(none): 0")
    page.reload()
    assert get_field(page, "PriorityClass").input_value() == "(none)"
    assert "priorityClassName=" in page.locator("#editor .command").inner_text()


def test_each_drag_of_a_slider_is_one_history_entry(open_report):
    page = open_report(PRESSURE, NODES)
    slider, amounts = page.get_by_label("System daemons"), []
    for x in (200, 400):
        slider.click(position={"x": x, "y": 5})
        amounts.append(slider.input_value())
    page.go_back()
    assert slider.input_value() == amounts[0] != amounts[1]


def test_an_amount_can_be_typed_beside_its_slider(open_report):
    page = open_report(PRESSURE, NODES, USAGE)
    page.get_by_label("Amount in Mi").first.fill("1400")
    assert page.get_by_label("System daemons").input_value() == "1400"
    assert read_outcome(page).startswith("The kubelet evicts monitoring/log-shipper.")


def test_namesakes_are_told_apart_by_their_kind(open_report, repository):
    write_workloads(repository, ["web", "api"])
    page = open_report(write_workloads(repository, ["web"], kind="DaemonSet"), NODES)
    names = sorted(page.locator("#ranking .link").all_inner_texts())
    assert names == ["DaemonSet shop/web", "Deployment shop/web", "shop/api"]


def test_long_lists_keep_the_focus_and_a_link_scrolls_to_its_workload(open_report, repository):
    root = write_workloads(repository, [f"w{number:02}" for number in range(40)])
    page = open_report(root)
    page.locator("#workloads").get_by_role("button", name="Show more").press("Enter")
    assert page.locator(":focus").inner_text() == "w25"

    page = open_report(root, "workload=shop/Deployment/w30")
    assert 0 < page.locator("#derivation").bounding_box()["y"] < page.viewport_size["height"]


def test_an_edit_works_in_firefox(tmp_path):
    from selenium import webdriver

    options = webdriver.FirefoxOptions()
    options.binary_location = require_program("firefox")
    options.add_argument("-headless")
    service = webdriver.FirefoxService(require_variable("QOSLINT_TEST_GECKODRIVER"))
    file = tmp_path / "report.html"
    file.write_text(qoslint.load(PRESSURE).report().document, "utf-8")

    with webdriver.Firefox(options, service) as browser:
        browser.implicitly_wait(10)
        browser.get(f"{file.as_uri()}#{NODES}&pod=monitoring/DaemonSet/log-shipper")
        assert "BestEffort" in browser.find_element("css selector", "#editor h2").text
        field = browser.find_element("xpath", "//label[contains(., 'requests.memory')]/input")
        field.send_keys("300Mi")
        assert "Burstable" in browser.find_element("css selector", "#editor h2").text
