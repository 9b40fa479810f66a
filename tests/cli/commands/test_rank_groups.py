"""The groups of `qoslint rank`, its tables for large clusters, and the nodes that it assumes."""

import json
import re

import pytest

from tests.cli.builders import (
    FOUR_PODS,
    RANKING_CONFIG,
    make_priority_class,
    parse_ranking,
    parse_rows,
    ranked_pod,
)

CRITICAL = ranked_pod("dns").replace("p0", "system-cluster-critical")
NO_NODES = "kubernetes: '1.36'\n"
DATABASE = """\
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers: [{name: db, image: i, resources: {requests: {memory: 1Gi}}}]
---
"""


def get_groups(result):
    return {row["pod"].rpartition("/")[2]: row["group"] for row in parse_rows(result)}


def list_rows(text):
    return [line for line in text.splitlines() if re.match(r"(\d+=?|-) +\S+/", line)]


def make_release(count):
    prefix = "kube-prometheus-stack-of-the-platform-team"
    names = (f"{prefix}-{number}-metrics-exporter-with-a-sidecar" for number in range(count))
    return "".join(map(ranked_pod, names))


def test_pods_are_grouped_in_the_order_of_the_kubelet(run_rank):
    lines = run_rank("-q", text=FOUR_PODS + CRITICAL).stdout.splitlines()
    assert [" ".join(line.split()) for line in lines[1:]] == [
        "# WORKLOAD QOS PRIO REQUEST LIMIT OOM",
        "Can exceed their request, so evicted first: 3 pods, 1 with no request",
        "1= default/a BestEffort 0 none no limit 1000",
        "1= default/c Burstable 0 512Mi no limit 875",
        "3 default/b Burstable 1000 512Mi no limit 875",
        "Cannot exceed their request: 1 pod",
        "5 default/d Burstable 0 1Gi 1Gi 750",
        "Never evicted (critical): 1 pod",
        "- default/dns BestEffort system none no limit 1000",
    ]


def test_measured_usage_decides_the_group(run_rank):
    assert get_groups(run_rank("-ojson"))["c"] == "exposed"
    assert get_groups(run_rank("--usage", "usage.txt", "-ojson"))["c"] == "withinRequest"
    assert "Over their request, so evicted first: 2 pods" in run_rank("--usage", "usage.txt").stdout


def test_an_unmeasured_pod_is_not_reported_as_safe(run_rank):
    text = run_rank("--usage", "usage.txt", usage="usage: {default/Pod/b: {memory: 1Mi}}").stdout
    assert "Over their request or not measured, so evicted first: 2 pods" in text
    assert re.search(r"default/c .* no limit +875 +unmeasured\n", text)


def test_a_pod_with_an_unknown_sidecar_is_not_reported_as_safe(run_rank):
    pods = ranked_pod("e", "1Gi", limit="1Gi") + ranked_pod("f")
    label = ', labels: {sidecar.istio.io/inject: "true"}}\nspec'
    text = run_rank(text=FOUR_PODS + pods.replace("}\nspec", label)).stdout
    assert re.search(r"parts of them are unknown: 1 pod\n\S+ +default/e ", text)
    assert "Not ranked: 1 unknown pod." in text


def test_every_evictable_pod_is_exposed_to_pid_pressure(run_rank):
    groups = get_groups(run_rank("--signal", "pid.available", "-ojson", text=FOUR_PODS + CRITICAL))
    assert groups == {**dict.fromkeys("abcd", "exposed"), "dns": "neverEvicted"}


def test_a_large_cluster_is_cut_to_twenty_distinct_rows(run_rank, monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")
    text = run_rank(text=FOUR_PODS + CRITICAL + DATABASE + make_release(60)).stdout
    assert max(map(len, text.splitlines())) <= 80
    assert "Can exceed their request, so evicted first: 64 pods, 61 with no request\n" in text
    assert "Not shown: 46 of 66 pods, including 44 from the group that is evicted first.\n" in text
    names = [row.split()[1] for row in list_rows(text)]
    assert len(set(names)) == len(names) == 20
    assert re.fullmatch(r"1= +default/db .* stateful", list_rows(text)[-1])


def test_verbose_output_has_every_row_and_its_range(run_rank):
    text = run_rank("-v", text=FOUR_PODS + make_release(25)).stdout
    assert len(list_rows(text)) == 29
    assert len(re.findall(r"^default/\S+ +\S+ +\d+\.\.\d+ ", text, re.MULTILINE)) == 29
    assert "any usage can give a running pod" in text


def test_each_cluster_gets_a_table(qoslint, repository):
    repository.write(
        {
            "dev/all.yaml": FOUR_PODS,
            "prod/all.yaml": FOUR_PODS + make_release(20),
            ".qoslint.yaml": "clusters: [{name: dev, paths: [dev]}, {name: prod, paths: [prod]}]",
        }
    )
    text = qoslint("rank").stdout
    assert re.findall(r"on a generic 32Gi node in cluster (\w+)", text) == ["dev", "prod"]
    assert len(list_rows(text)) == 4 + 20


def test_a_variant_is_not_called_a_cluster(qoslint, repository):
    repository.write({"envs/dev/all.yaml": FOUR_PODS, "envs/prod/all.yaml": FOUR_PODS})
    assert "Eviction order on a generic 32Gi node in environment prod," in qoslint("rank").stdout


@pytest.mark.parametrize(("request_", "memory"), [("1Gi", "32Gi"), ("48Gi", "128Gi")])
def test_the_generic_node_fits_every_pod(run_rank, request_, memory):
    text = FOUR_PODS + ranked_pod("big", request_, extra_spec="  nodeSelector: {pool: gpu}\n")
    ranking = parse_ranking(run_rank("-ojson", text=text, config=NO_NODES))
    assert (ranking["node"]["generic"], len(ranking["rows"])) == (True, 5)
    assert f"on a generic {memory} node" in run_rank(text=text, config=NO_NODES).stdout


@pytest.mark.parametrize(
    ("arguments", "nodes"), [((), ["node", "generic"]), (("--node", "node"), ["node"])]
)
def test_a_cluster_without_profiles_is_ranked_unless_a_profile_is_selected(
    qoslint, repository, arguments, nodes
):
    config = RANKING_CONFIG.replace('["."]', "[a]") + "  - {name: other, paths: [b]}\n"
    repository.write({"a/all.yaml": FOUR_PODS, "b/all.yaml": FOUR_PODS, ".qoslint.yaml": config})
    rankings = json.loads(qoslint("rank", "-ojson", *arguments).stdout)["rankings"]
    assert [ranking["node"]["name"] for ranking in rankings] == nodes


POOL_AFFINITY = (
    "  affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: "
    "{nodeSelectorTerms: [{matchExpressions: [{key: pool, operator: In, values: [apps]}]}]}}}\n"
)


@pytest.mark.parametrize("node", ["m6i.2xlarge", "cpu=8,memory=32Gi"])
@pytest.mark.parametrize("spec", ["  nodeSelector: {pool: apps}\n", POOL_AFFINITY])
def test_a_node_named_by_its_size_belongs_to_every_pool(run_rank, node, spec):
    text = make_priority_class(0) + ranked_pod("web", extra_spec=spec)
    assert list(get_groups(run_rank("--node", node, "-ojson", text=text))) == ["web"]


@pytest.mark.parametrize(
    ("arguments", "selector", "reason"),
    [
        ((), "pool: apps", "pool: apps, but the node has no such label"),
        (("-q",), "pool: apps", "pool: apps, but the node has no such label"),
        (("--node", "m6i.2xlarge"), "kubernetes.io/arch: arm64", "but the node has 'amd64'"),
    ],
)
def test_says_what_excludes_the_pods(run_rank, arguments, selector, reason):
    pods = (ranked_pod(name, extra_spec=f"  nodeSelector: {{{selector}}}\n") for name in "abc")
    text = run_rank(*arguments, text=make_priority_class(0) + "".join(pods)).stdout
    assert re.fullmatch(r"No pod runs on .* is left out: its nodeSelector .*\n", text)
    assert reason in text


def test_pods_that_can_fill_the_node_tie_with_the_largest_request_first(run_rank):
    pods = (
        make_priority_class(0)
        + ranked_pod("small", "16Mi")
        + ranked_pod("large", "2Gi")
        + ranked_pod("none")
    )
    pods += ranked_pod("huge-limit", "1Gi", limit="64Gi") + ranked_pod("capped", "1Mi", limit="3Gi")
    rows = parse_rows(run_rank("-ojson", text=pods))
    assert [(row["pod"].rpartition("/")[2], row["position"], row["fillsNode"]) for row in rows] == [
        ("none", 1, True),
        ("large", 1, True),
        ("huge-limit", 1, True),
        ("small", 1, True),
        ("capped", 5, False),
    ]
    assert "whichever grows most goes first" in run_rank(text=pods).stdout
    assert "whichever" not in run_rank("--scenario", "requests", text=pods).stdout


def test_a_cut_table_keeps_a_pod_without_a_request(run_rank):
    pods = "".join(ranked_pod(f"web-{number}", "64Mi") for number in range(25))
    pods += ranked_pod("console", priority=1000)
    assert re.match(
        r"\d+=? +default/console ", list_rows(run_rank(text=FOUR_PODS + pods).stdout)[-1]
    )


def test_explain_finds_a_pod_that_all_variants_share(qoslint, repository):
    shared = ranked_pod("viewer").replace("p0", '""')
    repository.write(
        {"envs/dev/a.yaml": FOUR_PODS, "envs/prod/a.yaml": FOUR_PODS, "a.yaml": shared}
    )
    options = ("--cluster", "prod", "--scenario", "requests")
    assert "default/viewer" in qoslint("rank", *options).stdout
    text = qoslint("explain", "default/viewer", *options).stdout
    assert text.startswith("Pod default/viewer in environment prod\n")
