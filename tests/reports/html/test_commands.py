"""The commands that the page prints run, and agree with the page."""

import json
import random
import re
import shlex
import shutil
from functools import partial

import pytest

from tests.builders import deployment, pod
from tests.cli.conftest import run_in_process
from tests.reports.html.pages import EXAMPLES, generate_project, get_field, select_pod

pytestmark = pytest.mark.slow

VALUES = {
    "requests.cpu": ["", "50m", "500m"],
    "limits.cpu": ["", "500m", "1"],
    "requests.memory": ["", "32Mi", "200M", "512Mi"],
    "limits.memory": ["", "512Mi", "1.2Gi", "3Gi"],
}
REPORTS = {
    "pressure": ["--usage", "usage.yaml"],
    "shop": [],
    "admission": ["--node", "m5.large", "--node", "cpu=8,memory=16Gi"],
    "database": [],
    "overlays": [],
    "generated": ["--usage", "top.txt"],
}
CHART = {
    "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "web/values.yaml": "{memory: 64Mi, password: ''}",
    "web/templates/pod.yaml": pod("web", "{requests: {memory: {{ .Values.memory }} }}"),
    "big.yaml": "memory: 1Gi",
    "pool.yaml": "{name: pool, capacity: {cpu: '2', memory: 4Gi}}",
}


@pytest.fixture
def qoslint(repository):
    return partial(run_in_process, cwd=repository.root)


@pytest.fixture
def open_explorer(browser, qoslint, tmp_path_factory):
    """Return a function that runs `qoslint report` with arguments, and opens the explorer."""
    page, errors = browser.new_page(), []
    page.set_default_timeout(10_000)
    page.on("pageerror", lambda error: errors.append(error.message))

    def open_page(*arguments):
        file = tmp_path_factory.mktemp("report") / "report.html"
        result = qoslint("report", *arguments, "--output", str(file))
        assert result.returncode == 0, result.stderr
        page.goto(f"{file.as_uri()}#view=nodes")
        return page

    yield open_page
    page.close()
    assert errors == []


def run_command(qoslint, page, *added):
    """Run the command that the page shows, and return the explanation of the workload."""
    program, *arguments = shlex.split(page.inner_text(".command"))
    result = qoslint(*arguments, *added, "--format", "json")
    assert (program, result.returncode) == ("qoslint", 0), (arguments, result.stderr)
    return json.loads(result.stdout)["pods"][0]


def assert_agreement(qoslint, page, *added):
    """Compare the class, the scores and the rank in the editor with those of its command."""
    explanation, command = run_command(qoslint, page, *added), page.inner_text(".command")
    after = explanation["whatIf"] or explanation
    result, rank = after["result"], after["rank"]
    if result["admitted"] is False:
        assert page.locator("#unchecked-edit").count() == 1, command
        return
    assert page.inner_text("#editor h2 .badge") == result["qosClass"], command
    running = [item for item in result["evaluation"]["containers"] if item["type"] != "init"]
    scores = [str(item["oomScoreAdj"][rank["node"]]) for item in running]
    assert sorted(page.locator("#editor .score").all_inner_texts()) == sorted(scores), command
    expected = ["Not ranked."]
    if not rank["absenceReason"]:
        ranking = rank["signals"][0]
        positions = (ranking["row"]["position"], *ranking["replicaPositions"])
        expected = [f"Rank {position} of {ranking['count']}." for position in positions]
    assert page.inner_text("#rank") in expected, command


def choose_option(rng, select):
    options = select.locator("option:not([disabled])").all_inner_texts()
    select.select_option(label=rng.choice(options))


def choose_node(rng, page):
    for label in ("Cluster", "Node profile"):
        if (select := page.get_by_label(label, exact=True)).count():
            choose_option(rng, select)


def make_random_edits(rng, page):
    page.get_by_role("button", name="Reset").click()
    for _ in range(10):
        choose_node(rng, page)
        if page.locator("#ranking").count():
            break
    if rng.random() < 0.4:
        page.get_by_role("button", name="Worst case").click()
    rng.choice(page.locator("#ranking .link").all()).click()
    for label in rng.sample(list(VALUES), 2):
        rng.choice(page.get_by_label(label).all()).fill(rng.choice(VALUES[label]))
    if rng.random() < 0.4:
        choose_option(rng, page.locator("#editor select"))
    if rng.random() < 0.2:
        page.get_by_label("Memory usage").first.fill("10")


@pytest.mark.parametrize("name", REPORTS)
def test_commands_agree_after_seeded_edits(open_explorer, qoslint, repository, name):
    if name == "generated":
        repository.write(generate_project(seed=7))
    else:
        shutil.copytree(EXAMPLES / name, repository.root, dirs_exist_ok=True)
    page, rng, commands = open_explorer(*REPORTS[name]), random.Random(name), 0
    for _ in range(8):
        make_random_edits(rng, page)
        if page.locator(".command").count():
            assert_agreement(qoslint, page)
            commands += 1
        else:
            assert page.locator("#no-command, #editor [role=alert]").count() > 0
    assert commands >= 2

    page.get_by_role("button", name="Overview").click()
    if page.locator(".command").count():
        assert run_command(qoslint, page)["eviction"]["group"] == "exposed"


def test_command_repeats_the_options_but_no_private_value(open_explorer, qoslint, repository):
    repository.write(CHART)
    private = ("--set", "password=canary")
    options = ("-f", "big.yaml", "--release-namespace", "shop", "--node", "pool.yaml")
    page = open_explorer("web", *options, *private)
    assert "canary" not in page.content()
    assert "Add the --set options" in page.inner_text("#editor")
    get_field(page, "limits.memory").fill("2Gi")
    assert page.inner_text("#editor .score") == "750"
    assert_agreement(qoslint, page, *private)


def test_path_with_a_dash_is_no_option(open_explorer, qoslint, repository):
    repository.write({"-web/pod.yaml": pod("web", "{limits: {memory: 1Gi}}")}).commit()
    page = open_explorer(str(repository.root / "-web"))
    assert page.inner_text("#editor .command").split()[-3:] == ["--", "default/Pod/web", "-web"]


def test_command_finds_a_workload_outside_the_path(open_explorer, qoslint, repository):
    files = {f"{name}/pod.yaml": pod(name, "{limits: {memory: 1Gi}}") for name in ("web", "db")}
    repository.write(files).commit()
    page = open_explorer("web")
    select_pod(page, "default/db")
    get_field(page, "limits.memory").fill("2Gi")
    assert_agreement(qoslint, page)
    get_field(page, "requests.memory").fill("1.5Gi")
    assert_agreement(qoslint, page)


def test_command_agrees_about_pod_level_resources(open_explorer, qoslint, repository):
    text = pod("web", "{requests: {memory: 100Mi}}") + "  resources: {limits: {memory: 1Gi}}\n"
    repository.write({"web.yaml": text, ".qoslint.yaml": "kubernetes: '1.36'"})
    page = open_explorer()
    get_field(page, "requests.memory", "app").fill("500Mi")
    assert "request more memory than the pod" in page.get_by_role("alert").inner_text()
    get_field(page, "requests.memory", "Pod-level").fill("800Mi")
    assert_agreement(qoslint, page)


def test_commands_on_the_only_node_count_the_replicas(open_explorer, qoslint, repository):
    web = deployment("web", "{requests: {memory: 1Gi}}", replicas=3)
    node = "nodes: [{name: only, count: 1, capacity: {cpu: '4', memory: 8Gi}}]"
    repository.write({"web.yaml": web, ".qoslint.yaml": node})
    page = open_explorer()
    select_pod(page, "shop/web #2")
    get_field(page, "requests.memory").fill("2Gi")
    assert_agreement(qoslint, page)
    get_field(page, "requests.memory").fill("3Gi")
    assert "changes whether all replicas fit" in page.inner_text("#no-command")


def test_priority_needs_a_class(open_explorer, qoslint):
    page = open_explorer(str(EXAMPLES / "pressure"))
    get_field(page, "Priority").fill("2000")
    assert "needs a PriorityClass with the value 2000" in page.inner_text("#no-command")
    assert page.locator(".command").count() == 0
    get_field(page, "Priority").fill("1000")
    assert re.search(r"priorityClassName=[a-z]", page.inner_text(".command"))
    page.locator("#editor select").select_option("system-node-critical")
    assert page.inner_text("#editor .score") == "-997"
    assert_agreement(qoslint, page)


def test_pod_that_does_not_fit_is_not_ranked_by_either(open_explorer, qoslint):
    page = open_explorer(str(EXAMPLES / "pressure"))
    get_field(page, "requests.memory").fill("100Gi")
    assert page.inner_text("#rank") == "Not ranked."
    assert_agreement(qoslint, page)


def test_injected_and_added_containers_have_no_command(open_report):
    page = open_report(EXAMPLES / "admission", "view=nodes&pod=shop/Deployment/web")
    get_field(page, "limits.memory", "istio-proxy").fill("2Gi")
    assert "istio-proxy comes from the injector" in page.inner_text("#no-command")
    page.go_back()
    page.wait_for_selector(".command")
    page.get_by_label("Add a sidecar").check()
    assert "cannot add a container" in page.inner_text("#no-command")


def test_changes_that_move_the_rank_have_no_command(open_report):
    root = EXAMPLES / "pressure"
    page = open_report(root, "view=nodes", usage=[root / "usage.yaml"])
    get_field(page, "Memory usage").fill("3000")
    assert "assumes that batch/batch-import uses 1.56Gi" in page.inner_text("#no-command")
    page.get_by_role("button", name="Reset").click()
    get_field(page, "requests.memory").fill("1Gi")
    select_pod(page, "monitoring/log-shipper")
    assert "ignore your edit of batch/batch-import" in page.inner_text("#no-command")


def test_reason_names_the_pod_that_changes_the_rank(open_report, repository):
    files = {
        "cart.yaml": deployment("cart", "{requests: {memory: 100Mi}}"),
        "mail.yaml": deployment("mail", "{}"),
        "usage.yaml": "usage: {shop/Deployment/cart: {memory: 110Mi}}",
    }
    root = repository.write(files).root
    page = open_report(root, "view=nodes&pod=shop/Deployment/cart", usage=[root / "usage.yaml"])
    assert "assumes that shop/mail uses 1B" in page.inner_text("#no-command")


def test_invalid_memory_gets_a_hint_and_no_command(open_report):
    page = open_report(EXAMPLES / "pressure", "view=nodes")
    get_field(page, "limits.memory").fill("512MB")
    assert "such as 512Mi or 1Gi." in page.get_by_role("alert").inner_text()
    assert page.locator(".command").count() == 0
