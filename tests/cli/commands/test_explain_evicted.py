"""Tests for `qoslint explain --evicted MESSAGE`."""

import json

import pytest

from qoslint.cli.main import cli
from qoslint.core.schema import validate_json

LOW_MEMORY = "The node was low on resource: memory. Threshold quantity: 100Mi, available: 98424Ki. "
CONTAINER_USAGE = (
    "Container app was using 668Mi, request is 256Mi, has larger consumption of memory. "
)
POD_USAGE = "Pod shop-1 was using 200Mi, request is 1Gi, has larger consumption of memory. "
SHOP = """
    apiVersion: scheduling.k8s.io/v1
    kind: PriorityClass
    metadata: {name: high}
    value: 1000
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: shop}
    spec:
      priorityClassName: high
      containers:
        - {name: app, image: i, resources: {requests: {memory: 512Mi}}}
        - {name: proxy, image: i, resources: {requests: {memory: 256Mi}}}
"""


@pytest.fixture
def explain_text(capsys):
    """Return a function that runs `explain` and collapses whitespace in its output."""

    def run(*arguments):
        cli.main(["explain", *arguments, "--color", "never"], standalone_mode=False)
        return " ".join(capsys.readouterr().out.split())

    return run


@pytest.fixture
def explain_json(capsys):
    def run(*arguments):
        cli.main(["explain", *arguments, "--format", "json"], standalone_mode=False)
        document = json.loads(capsys.readouterr().out)
        assert list(validate_json(document, "evicted")) == []
        return document

    return run


def test_shows_threshold_usage_and_sort_keys(qoslint):
    result = qoslint("explain", "--evicted", f'Message: "{LOW_MEMORY}\n  {CONTAINER_USAGE}"')
    assert (result.returncode, result.stderr) == (0, "")
    text = " ".join(result.stdout.split())
    assert text.startswith("Evicted: the node was low on memory")
    assert "98424Ki was available, 3976Ki below the threshold of 100Mi." in text
    assert "app 668Mi 256Mi 412Mi" in text
    assert "it was over its request, unless its other containers" in text
    verbose = qoslint("explain", "-v", "--evicted", LOW_MEMORY).stdout
    assert "memory.available or allocatableMemory.available" in verbose


def test_json_contains_threshold_and_usage(explain_json):
    document = explain_json("--evicted", LOW_MEMORY + CONTAINER_USAGE)
    assert (document["kind"], document["resource"], document["shortfall"]) == (
        "nodeLow",
        "memory",
        "3976Ki",
    )
    assert document["usages"] == [
        {"podLevel": False, "name": "app", "usage": "668Mi", "request": "256Mi", "overage": "412Mi"}
    ]
    assert (document["truncated"], document["workloads"]) == (False, [])


def test_message_without_containers_indicates_bystander(explain_text):
    output = explain_text("--evicted", LOW_MEMORY)
    assert "it was within its request, not counting memory outside its containers" in output
    assert "once no evictable pod is over its request" in output


def test_reports_pod_level_usage(explain_text):
    output = explain_text("--evicted", LOW_MEMORY + POD_USAGE)
    assert "(pod shop-1) 200Mi 1024Mi -824Mi" in output
    assert "it was within its request." in output
    above = explain_text("--evicted", LOW_MEMORY + POD_USAGE.replace("200Mi", "2Gi"))
    assert "it was over its request." in above


def test_detects_truncated_message(explain_text):
    output = explain_text("--evicted", LOW_MEMORY + CONTAINER_USAGE[:30])
    assert "The message is truncated" in output
    assert "within its request" not in output


def test_explains_minimum_reclaim(explain_text):
    output = explain_text("--evicted", LOW_MEMORY.replace("98424Ki", "101Mi"))
    assert "meets the threshold" in output
    assert "evictionMinimumReclaim" in output


@pytest.mark.parametrize(
    ("resource", "sentence"),
    [
        ("pids", "lowest priority goes first, then the most processes"),
        ("inodes", "then the most inodes"),
        ("ephemeral-storage", "not counting its volumes"),
    ],
)
def test_sort_keys_depend_on_resource(explain_text, resource, sentence):
    assert sentence in explain_text("--evicted", LOW_MEMORY.replace("memory", resource))


@pytest.mark.parametrize(
    ("message", "sentence"),
    [
        (
            'Usage of EmptyDir volume "cache" exceeds the limit "1Gi". ',
            "emptyDir volume cache exceeded its sizeLimit of 1Gi",
        ),
        (
            "Pod ephemeral local storage usage exceeds the total limit of containers 2Gi. ",
            "the pod exceeded its total ephemeral-storage limit of 2Gi",
        ),
        ('Container a exceeded its local ephemeral storage limit "1Gi". ', "container a exceeded"),
        ("The node had condition: [MemoryPressure]. ", "BestEffort pods are rejected"),
        ("The node had condition: [DiskPressure]. ", "Only critical pods are admitted"),
    ],
)
def test_unranked_eviction_has_no_sort_keys(explain_text, explain_json, message, sentence):
    output = explain_text("--evicted", message)
    assert sentence in output
    assert "Why this pod" not in output
    assert explain_json("--evicted", message)["kind"] in ("aboveLimit", "notAdmitted")


def test_compares_message_with_declared_requests(
    explain_text, explain_json, repository, monkeypatch
):
    monkeypatch.chdir(repository.write({"shop.yaml": SHOP}).root)
    message = LOW_MEMORY + CONTAINER_USAGE + CONTAINER_USAGE.replace("app", "cache")
    output = explain_text("--evicted", message, "shop")
    assert "Compared with Pod default/shop (shop.yaml:8)" in output
    assert "app now requests 512Mi; it requested 256Mi when evicted." in output
    assert "There is no container cache" in output
    assert "Its priority is 1000." in output
    (workload,) = explain_json("--evicted", message, "shop")["workloads"]
    assert (workload["pod"]["request"], workload["pod"]["overage"]) == ("768Mi", None)


def test_container_usage_can_prove_pod_exceeded_request(
    explain_json, explain_text, repository, monkeypatch
):
    monkeypatch.chdir(repository.write({"shop.yaml": SHOP}).root)
    message = LOW_MEMORY + CONTAINER_USAGE.replace("668Mi", "1Gi")
    (workload,) = explain_json("--evicted", message, "shop")["workloads"]
    assert workload["pod"]["overage"] == "256Mi"
    assert "exceeds that by 256Mi" in explain_text("--evicted", message, "shop")


def test_container_usage_below_pod_request_is_inconclusive(explain_text, repository, monkeypatch):
    monkeypatch.chdir(repository.write({"shop.yaml": SHOP}).root)
    output = explain_text(
        "--evicted", LOW_MEMORY + CONTAINER_USAGE.replace("256Mi", "512Mi"), "shop"
    )
    assert "app requests 512Mi, as in the message." in output
    assert "requests 768Mi. The reported usage alone does not exceed that" in output


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["CrashLoopBackOff"], "cannot parse --evicted: "),
        (["The node was low on resource: \x1b[31mtea."], "expected a kubelet"),
        ([LOW_MEMORY, "absent"], "unknown workload 'absent'"),
        (["The node had condition: [DiskPressure].", "shop"], "this message has no usage"),
        ([LOW_MEMORY, "--node", "n"], "--evicted cannot be used with --what-if or --node"),
    ],
)
def test_invalid_input_gives_one_line_error(qoslint, repository, arguments, message):
    repository.write({"shop.yaml": SHOP})
    result = qoslint("explain", "--evicted", *arguments)
    assert (result.returncode, result.stdout) == (2, "")
    assert message in result.stderr
    assert result.stderr.count("\n") == 1


KILLED = (
    "Killed process 4242 (app) total-vm:900000kB, anon-rss:261120kB, file-rss:1024kB,\n"
    " shmem-rss:0kB, UID:0 pgtables:700kB oom_score_adj:"
)


@pytest.mark.parametrize(
    ("message", "cause", "detail"),
    [
        (f"[12.3] Memory cgroup out of memory: {KILLED}986", "its memory limit", "a Burstable pod"),
        (f"kernel: Out of memory: {KILLED}1000", "eviction: the node ran out", "a BestEffort pod"),
        (f"Out of memory: {KILLED}-997", "used 256Mi", "a Guaranteed or node-critical pod"),
        (f"Out of memory: {KILLED}0", "app (PID 4242)", "matches no QoS class"),
        ("Out of memory: Kill process 7 ((sd-pam)) score 9", "the node", "(sd-pam) (PID 7) help"),
        ("Reason: OOMKilled", "limit was reached, or the node", "dmesg"),
        ("Preempted in order to admit critical pod", "Preempted by the kubelet", "BestEffort"),
        ('"pods ranked for eviction" pods=["a/x","b/y"]', "Node pressure", "1. a/x 2. b/y"),
        ('"pods ranked for eviction" pods=[a/x b/y]', "Node pressure", "1. a/x 2. b/y"),
        (f"{LOW_MEMORY}Reason: OOMKilled", "Evicted: ", "low on memory"),
    ],
)
def test_explains_node_logs(explain_text, explain_json, message, cause, detail):
    output = explain_text("--evicted", message)
    assert cause in output
    assert detail in output
    explain_json("--evicted", message)


def test_compares_group_oom_kill_with_workload(explain_text, explain_json, repository, monkeypatch):
    monkeypatch.chdir(repository.write({"shop.yaml": SHOP}).root)
    line = f"Memory cgroup out of memory: {KILLED}986\n"
    arguments = ("--evicted", line + line + line.replace("4242", "4243"), "shop")
    assert [process["pid"] for process in explain_json(*arguments)["processes"]] == [4242, 4243]
    assert "app 512Mi - - proxy 256Mi - -" in explain_text(*arguments)
