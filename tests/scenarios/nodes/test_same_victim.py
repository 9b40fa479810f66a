"""Every command names the same first victim, and chooses the same group of pods."""

import json
import random

import pytest

from tests.builders import build_memory_container, build_workload
from tests.scenarios.nodes.builders import CONFIG, build_class, build_pool, configure, write
from tests.scenarios.quotas.builders import read_output

K3S = {CONFIG: "nodes: [k3s/4cpu-8gi]\n"}
EVICTING = {CONFIG: "nodes: [{name: box, capacity: {cpu: 4, memory: 8Gi}}]\n"}


def build_sized(name, *sizes, **fields):
    containers = (build_memory_container(f"c{i}", *size) for i, size in enumerate(sizes))
    return build_workload(name, *containers, **fields)


APPS = (
    build_sized("landing", ("32Mi", "64Mi"), priorityClassName="spare"),
    build_sized("ledger", ("512Mi", "4Gi"), kind="StatefulSet"),
    build_sized("search", ("1Gi", "4Gi")),
    build_class("spare", -100),
)


def run_json(history, *arguments):
    return json.loads(history.run(*arguments, "--format=json").stdout)


def test_node_without_a_threshold_has_the_kernels_order_in_every_view(history):
    history.commit(K3S | write(*APPS))
    [ranking] = run_json(history, "rank")["rankings"]
    names = [row["pod"].rpartition("/")[2] for row in ranking["rows"]]
    assert (ranking["orderedBy"], names) == ("kernel", ["ledger", "search", "landing"])
    assert max(ranking["rows"], key=lambda row: row["oomScoreAdj"]) is ranking["rows"][-1]
    for verbosity in ([], ["-v"]):
        output = read_output(history, "rank", *verbosity)
        assert output.startswith("Order of the kernel's OOM killer on k3s/4cpu-8gi")
        assert "evicted first" not in output
        explained = read_output(history, "explain", "search", *verbosity)
        assert "2 of 3 in the order of the kernel's OOM killer" in explained
    assert "- OOM-killed first: shop/ledger " in read_output(history, "check")
    [order] = run_json(history, "check")["evictionOrder"]
    assert [(item["name"], item["rank"]) for item in order["workloads"]] == [
        (i, None) for i in names
    ]


@pytest.mark.parametrize("config", [K3S, EVICTING])
def test_summary_names_a_job_that_is_the_first_victim(history, config):
    job = build_sized("load", ("64Mi", "4Gi"), kind="Job", restartPolicy="Never")
    del job["spec"]["selector"]
    history.commit(config | write(job, build_sized("web", ("1Gi", "1Gi"))))
    assert "While it runs, the Job shop/load goes earlier." in read_output(history, "check")


def test_order_of_the_containers_does_not_matter(history):
    sizes = ("1Gi", "1Gi"), (None, None)
    history.commit(K3S | write(build_sized("a", *sizes), build_sized("b", *reversed(sizes))))
    [ranking] = run_json(history, "rank", "--scenario=requests")["rankings"]
    assert [row["position"] for row in ranking["rows"]] == [1, 1]


@pytest.mark.parametrize("seed", range(12))
def test_first_victim_of_the_kernel_is_that_of_a_simulation(history, seed):
    rng, apps = random.Random(seed), []
    for number in range(5):
        requests = [rng.randrange(16, 400) for _ in range(rng.randint(1, 3))]
        limits = [rng.choice([None, size, size + rng.randrange(3000)]) for size in requests]
        sizes = [
            (f"{low}Mi", high and f"{high}Mi") for low, high in zip(requests, limits, strict=True)
        ]
        apps.append(build_sized(f"app-{number}", *sizes))
    pool = build_pool(count=None, maximum=None)
    pool["kubelet"]["kubeReserved"] = {"memory": "1Gi"}
    history.commit(configure(pool) | write(*apps, build_sized("large", ("64Mi", "7000Mi"))))
    first = run_json(history, "rank")["rankings"][0]["rows"][0]
    simulation = run_json(history, "simulate", "--scenario=peak")
    victim = simulation["steps"][0]["oomCandidates"][0]
    pod = simulation["pods"][victim["pod"]]["pod"]
    assert (first["pod"], first["killedFirst"]) == (pod, victim["process"])


@pytest.mark.parametrize(("reserved", "first"), [("0", "small"), ("6Gi", "large")])
def test_score_counts_in_thousandths_of_what_runs_out(history, reserved, first):
    # The scores differ by 188. That is 1.5Gi of the node, but only 385Mi of a cgroup of 2Gi.
    apps = build_sized("small", ("64Mi", "1Gi")), build_sized("large", ("1600Mi", "2Gi"))
    pool = build_pool(count=None, maximum=None)
    pool["kubelet"]["kubeReserved"] = {"memory": reserved}
    history.commit(configure(pool) | write(*apps))
    [ranking] = run_json(history, "rank")["rankings"]
    assert (ranking["orderedBy"], ranking["rows"][0]["pod"].rpartition("/")[2]) == ("kernel", first)


def test_no_rule_reads_the_kernels_order(history):
    history.commit(K3S | write(*APPS))
    history.commit(write(*APPS[:2], build_sized("search", ("1Gi", "7Gi")), APPS[3]))
    assert "- OOM-killed first: shop/search " in read_output(history, "check")
    assert run_json(history, "check", "--since=HEAD~1", "--select=QOS002")["findings"] == []


def test_summary_says_if_no_pod_can_exceed_its_request(history):
    apps = build_sized("web", ("1Gi", "1Gi")), build_sized("db", ("2Gi", "2Gi"), kind="StatefulSet")
    critical = build_sized("dns", ("64Mi", None), priorityClassName="system-node-critical")
    output = read_output(history.commit(EVICTING | write(*apps, critical)), "check")
    assert "- No pod that the kubelet may evict can exceed its memory request. - First" in output
    assert "Evicted first" not in output
    job = build_sized("load", ("1Gi", "2Gi"), kind="Job", restartPolicy="Never")
    del job["spec"]["selector"]
    assert "Evicted first" in read_output(history.commit(write(*apps, job)), "check")


@pytest.mark.parametrize("config", [EVICTING, {}])
@pytest.mark.parametrize(
    ("environments", "chosen"), [(["staging"], "staging"), (["dev", "prod", "staging"], "prod")]
)
def test_simulation_prefers_production_and_then_another_environment(
    history, config, environments, chosen
):
    files = config | write(build_sized("tunnel", ("64Mi", "64Mi")), file="base-load/tunnel.yaml")
    for name in environments:
        files |= write(
            build_sized("web", ("1Gi", "2Gi"), namespace=name), file=f"envs/{name}/a.yaml"
        )
    history.commit(files)
    for arguments in ([], ["--ramp", "tunnel=1Mi"]):
        assert run_json(history, "simulate", *arguments)["cluster"] == chosen
    assert len(run_json(history, "rank")["rankings"]) == len(environments) + 1
