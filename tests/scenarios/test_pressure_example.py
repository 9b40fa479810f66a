"""Simulation and ranking of `examples/pressure`, through the CLI."""

import json
import re
import shutil
from pathlib import Path

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from qoslint.core.schema import validate_json
from qoslint.core.style import Style
from qoslint.reports.rank.text import render_rankings

EXAMPLE = Path(__file__).parents[2] / "examples" / "pressure"
API = "shop/Deployment/api"
BATCH = "batch/Deployment/batch-import"
INGRESS = "ingress/Deployment/ingress-nginx"
METRICS = "monitoring/DaemonSet/metrics-agent"
SHIPPER = "monitoring/DaemonSet/log-shipper"
REDIS = "shop/StatefulSet/redis-cache"


@pytest.fixture
def simulate_text(tmp_path, monkeypatch):
    """Copy the example and return a function that runs `simulate` in the copy."""
    shutil.copytree(EXAMPLE, tmp_path / "pressure")
    monkeypatch.chdir(tmp_path / "pressure")

    def run(*arguments, api_priority=0):
        classes = Path("apps/priorities.yaml")
        text = (EXAMPLE / classes).read_text("utf-8")
        assert "value: 0 " in text
        classes.write_text(text.replace("value: 0 ", f"value: {api_priority} "), "utf-8")
        result = CliRunner().invoke(cli, ["simulate", "-v", "--usage", "usage.yaml", *arguments])
        assert result.exit_code == 0, result.output
        return result.stdout

    return run


@pytest.fixture
def simulate_json(simulate_text):
    """Return a function that simulates daemon growth from 512Mi and gives the JSON result."""

    def run(growth, scenario="usage", **options):
        arguments = ("--daemons", f"512Mi..{growth}", "--scenario", scenario, "--format", "json")
        document = json.loads(simulate_text(*arguments, **options))
        assert list(validate_json(document, "simulation")) == []
        return document

    return run


def get_pod_name(document, index):
    return document["pods"][index]["pod"]


def list_evicted(document):
    return [get_pod_name(document, entry["pod"]) for entry in document["outcome"]["evicted"]]


def get_survivors(document):
    return {get_pod_name(document, index) for index in document["outcome"]["notEvicted"]}


def get_ranks(document):
    """Return each pod's rank in the first step that has a ranking."""
    ranking = next(step["ranking"] for step in document["steps"] if step["ranking"])
    return {get_pod_name(document, row["pod"]): row["rank"] for row in ranking}


def test_example_node_capacity_and_thresholds(simulate_json):
    node = simulate_json("512Mi")["node"]
    assert (node["memory"], node["allocatable"]) == ("6756Mi", "6Gi")
    assert [entry["value"] for entry in node["thresholds"]] == ["100Mi", "100Mi"]


def test_daemons_at_1400mi_evict_log_shipper(simulate_json, simulate_text):
    document = simulate_json("1400Mi@10Mi/s")
    assert list_evicted(document) == [SHIPPER]
    (step,) = [step for step in document["steps"] if step["evicted"]]
    assert (step["daemons"], step["conditions"]) == ("1400Mi", ["MemoryPressure"])
    assert {entry["signal"]: entry["available"] for entry in step["signals"]} == {
        "memory.available": "34Mi",
        "allocatableMemory.available": "922Mi",
    }
    assert step["evicted"][0]["message"] == (
        "The node was low on resource: memory. Threshold quantity: 100Mi, available: 34Mi. "
        "Container log-shipper was using 300Mi, request is 0, has larger consumption of memory. "
    )
    text = simulate_text("--daemons", "512Mi..1400Mi@10Mi/s")
    assert (
        "90 s: 34Mi available, daemons 1400Mi, MemoryPressure\n  memory.available 34Mi < 100Mi"
        in text
    )
    assert "334Mi available, daemons 1400Mi, MemoryPressure" in text
    assert "Evicted monitoring/log-shipper with a grace period of 1 s." in text


def test_daemons_at_2000mi_evict_ingress_before_batch(simulate_json):
    document = simulate_json("2000Mi@5Mi/s")
    assert list_evicted(document) == [SHIPPER, INGRESS]
    assert get_ranks(document)[INGRESS] < get_ranks(document)[BATCH]
    assert BATCH in get_survivors(document)


def test_low_priority_api_is_evicted_third(simulate_json):
    document = simulate_json("2600Mi@5Mi/s", api_priority=-1000)
    assert list_evicted(document) == [SHIPPER, INGRESS, API]
    assert get_survivors(document) == {BATCH, METRICS, REDIS}


def test_high_priority_api_survives(simulate_json):
    before = simulate_json("2600Mi@5Mi/s", api_priority=0)
    after = simulate_json("2600Mi@5Mi/s", api_priority=2000)
    assert (get_ranks(before)[API], get_ranks(after)[API]) == (4, 6)
    assert list_evicted(after) == [SHIPPER, INGRESS, BATCH]
    assert get_survivors(after) == {API, METRICS, REDIS}


def test_sudden_growth_triggers_oom_killer(simulate_json, simulate_text):
    document = simulate_json("2600Mi")
    assert document["outcome"]["by"] == "kernel"
    assert list_evicted(document) == []
    kill = document["steps"][-1]
    assert (kill["by"], kill["second"], kill["used"]) == ("kernel", 1, "7922Mi")
    assert get_pod_name(document, kill["oomCandidates"][0]["pod"]) == INGRESS
    text = " ".join(simulate_text("--daemons", "512Mi..2600Mi").split())
    assert "Memory ran out before the kubelet could free it." in text
    assert "depends only on usage and oom_score_adj" in text
    killed = re.findall(r"/(\S+) OOM-killed at 1 s", text)
    assert "7922Mi needed of 6756Mi" in text
    assert "Killing the first 3 frees 1480Mi and leaves 314Mi available." in text
    assert (kill["killed"], kill["available"]) == (3, "314Mi")
    assert "metrics-agent OOM-killed at 1 s (oom_score_adj 934, within request)" in text
    assert killed == ["ingress-nginx", "log-shipper", "metrics-agent"]
    assert "Still running: batch/batch-import, shop/api and shop/redis-cache" in text
    above = {entry["process"]: entry["exceedsRequest"] for entry in kill["oomCandidates"]}
    assert above == {
        "ingress-nginx": True,
        "log-shipper": True,
        "metrics-agent": False,
        "batch-import": False,
        "daemons": None,
        "redis-cache": False,
        "api": False,
    }
    assert "BADNESS 1 ingress/ingress-nginx" in text


@pytest.mark.slow
def test_growth_faster_than_monitoring_can_trigger_oom_killer(simulate_json, simulate_text):
    outcomes = {rate: simulate_json(f"2600Mi@{rate}Mi/s")["outcome"]["by"] for rate in range(1, 21)}
    assert {outcomes[rate] for rate in range(1, 10)} == {"kubelet"}
    assert {outcomes[rate] for rate in range(10, 21)} == {"kubelet", "kernel"}
    text = " ".join(simulate_text("--daemons", "512Mi..2600Mi@12Mi/s").split())
    assert "Growth above 9.0Mi/s (100Mi in 10 + 1 s)" in text
    assert "evictionMonitoringPeriod" in text
    node = simulate_json("2600Mi@12Mi/s")["node"]
    assert [entry["maxSafeGrowth"] for entry in node["thresholds"]] == [str(100 * 2**20 // 11)] * 2


def test_terminating_pod_still_uses_memory(simulate_json, simulate_text):
    document = simulate_json("2600Mi@90Mi/s")
    kill = document["steps"][-1]
    assert (kill["by"], kill["second"], kill["used"]) == ("kernel", 11, "6824Mi")
    # A pass at 10 s evicts the shipper, but too late.
    (late,) = document["alternatives"]
    assert [get_pod_name(document, index) for index in late["evicted"]] == [SHIPPER]
    assert late["outOfMemory"]
    text = " ".join(simulate_text("--daemons", "1400Mi..2600Mi@90Mi/s", "--seconds", "1").split())
    assert "Memory ran out before the kubelet could free it." in text
    assert "monitoring/log-shipper (terminating)" in text


def test_reports_daemon_usage_that_triggers_oom_killer(simulate_json, simulate_text):
    text = " ".join(simulate_text("--daemons", "512Mi..2600Mi").split())
    assert "memory runs out when daemons exceed 1434Mi" in text
    assert simulate_json("2600Mi")["daemonHeadroom"] == "1434Mi"
    assert simulate_json("1435Mi")["outcome"]["by"] == "kernel"
    for peak in ("1400Mi", "1434Mi"):
        document = simulate_json(peak)
        assert (document["outcome"]["by"], list_evicted(document)) == ("kubelet", [SHIPPER])
    assert "memory runs out" not in simulate_text("--daemons", "512Mi")


def test_lists_survivors_and_replacement_pods(simulate_text):
    text = " ".join(simulate_text("--daemons", "512Mi..1400Mi@10Mi/s").split())
    assert (
        "Still running: batch/batch-import, ingress/ingress-nginx, monitoring/metrics-agent, "
        "shop/api and 1 more" in text
    )
    assert (f"not simulated for {SHIPPER}. They can return within seconds") in text
    text = " ".join(simulate_text("--daemons", "512Mi..2000Mi@10Mi/s").split())
    assert f"not simulated for {INGRESS}. The memory-pressure taint blocks them" in text
    assert "until 5m0s after the pressure ends" in text
    assert "PodTolerationRestriction admission plugin (off by default)" in text


def test_leak_exceeds_measured_usage(simulate_json, simulate_text):
    document = simulate_json("512Mi", scenario="leak:ingress-nginx")
    assert document["outcome"]["by"] == "kernel"
    (leaking,) = (entry for entry in document["pods"] if entry["pod"] == INGRESS)
    assert leaking["containers"][0]["memory"]["from"] == "6244Mi"
    (api,) = (entry for entry in document["pods"] if entry["pod"] == API)
    assert api["containers"][0]["memory"]["from"] == "900Mi"


def test_output_is_deterministic(simulate_text):
    arguments = ("--daemons", "512Mi..2600Mi@5Mi/s", "--format")
    for output_format in ("text", "json", "markdown"):
        assert simulate_text(*arguments, output_format) == simulate_text(*arguments, output_format)


def test_one_expectation_is_violated_and_one_satisfied(simulate_text):
    result = CliRunner().invoke(cli, ["check", "--select", "QOS401", "--format", "json"])
    findings = {entry["rule"]: entry for entry in json.loads(result.stdout)["findings"]}
    assert findings.keys() == {"QOS401"}
    assert findings["QOS401"]["objects"] == ["Deployment ingress/ingress-nginx"]
    assert findings["QOS401"]["message"] == (
        "Deployment ingress/ingress-nginx at 577Mi (request 256Mi, priority 1000) is evicted "
        "before Deployment batch/batch-import at 2Gi (request 2Gi, priority -100) on node "
        "worker: it exceeds its request and the other does not. The expectation is expect[0] of "
        ".qoslint.yaml."
    )
    assert findings["QOS401"]["help"] == (
        "Raise its requests to its limits, or set both to the same value above the real peak, "
        "which `qoslint snapshot` measures. "
        "Other usage in this example: DaemonSet "
        "monitoring/metrics-agent, Deployment shop/api and StatefulSet shop/redis-cache at their "
        "requests; daemons at 512Mi (from the profile). Evicting DaemonSet "
        "monitoring/log-shipper at 1 byte first does not free enough."
    )
    assert findings["QOS401"]["severity"] == "error"


def test_simulation_reproduces_counterexample(simulate_text):
    used = {
        API: "1Gi",
        BATCH: "2Gi",
        INGRESS: "577Mi",
        METRICS: "448Mi",
        REDIS: "2Gi",
        SHIPPER: "1",
    }
    text = "".join(f"  {pod}: {{memory: {amount}}}\n" for pod, amount in used.items())
    Path("usage.yaml").write_text(f"usage:\n{text}", "utf-8")
    document = json.loads(simulate_text("--scenario", "usage", "--format", "json"))
    assert list_evicted(document) == [SHIPPER, INGRESS]
    assert BATCH in get_survivors(document)


def test_reports_daemon_usage_that_triggers_first_eviction(simulate_text, simulate_json):
    result = CliRunner().invoke(
        cli, ["rank", "--scenario", "usage", "--usage", "usage.yaml", "--color", "never"]
    )
    assert "when system daemons exceed 1334Mi" in result.output
    assert list_evicted(simulate_json("1334Mi@5Mi/s")) == []
    assert list_evicted(simulate_json("1335Mi@5Mi/s")) == [SHIPPER]


def test_rank_explains_leak_scenario(simulate_text):
    arguments = ["rank", "--scenario", "leak:ingress-nginx", "--usage", "usage.yaml"]
    result = CliRunner().invoke(cli, arguments)
    assert "ingress-nginx at its maximum, every other pod at its measured usage" in result.output
    assert "every other pod" not in CliRunner().invoke(cli, ["rank"]).output


def test_assumed_placement_is_mentioned_first(simulate_text):
    config = Path(".qoslint.yaml")
    config.write_text(config.read_text("utf-8").replace("count: 1", "count: 2"), "utf-8")
    text = " ".join(simulate_text("--daemons", "512Mi").split())
    before, _ = text.split("Assumptions")
    assert "This assumes one pod of each workload that can run on the node" in before


def test_rank_fits_a_small_terminal():
    document = json.loads(CliRunner().invoke(cli, ["rank", str(EXAMPLE), "-o", "json"]).stdout)
    lines = render_rankings(document, Style(width=80, is_terminal=True)).splitlines()
    assert lines[1:4] == [
        "#  WORKLOAD                  QOS         PRIO  REQUEST  LIMIT      OOM  NOTE",
        "Can exceed their request, so evicted first: 4 pods, 1 with no request",
        "1  batch/batch-import        Burstable   -100  2Gi      no limit   697",
    ]
    assert len(lines) <= 20


def test_simulation_opens_with_the_first_eviction(simulate_text):
    text = simulate_text("--daemons", "512Mi..1400Mi@5Mi/s")
    assert text.startswith("monitoring/log-shipper evicted at 170 s")
