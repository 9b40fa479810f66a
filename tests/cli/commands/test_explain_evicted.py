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
    assert "Available was 98424Ki, the threshold 100Mi: 3976Ki too little." in text
    assert "container 'app' used 668Mi, with a request of 256Mi: 412Mi above" in text
    assert "1. Usage above request: yes, by 412Mi for container 'app'" in text
    assert "2. Priority: not told." in text
    assert "3. Overage (usage - request): 412Mi for container 'app'." in text
    assert "which signal it was: memory.available or allocatableMemory.available" in text


def test_json_contains_threshold_and_usage(explain_json):
    document = explain_json("--evicted", LOW_MEMORY + CONTAINER_USAGE)
    assert (document["kind"], document["resource"], document["missing"]) == (
        "nodeLow",
        "memory",
        "3976Ki",
    )
    assert document["usages"] == [
        {"ofPod": False, "name": "app", "usage": "668Mi", "request": "256Mi", "overage": "412Mi"}
    ]
    assert (document["cut"], document["workloads"]) == (False, [])


def test_message_without_containers_indicates_bystander(explain_text):
    output = explain_text("--evicted", LOW_MEMORY)
    assert "no container is named, so none that was measured used more than its own" in output
    assert "innocent victim" in output


def test_reports_pod_level_usage(explain_text):
    output = explain_text("--evicted", LOW_MEMORY + POD_USAGE)
    assert "the pod shop-1 used 200Mi, with a request of 1Gi: 824Mi below" in output
    assert "1. Usage above request: no, of the pod as a whole." in output
    above = explain_text("--evicted", LOW_MEMORY + POD_USAGE.replace("200Mi", "2Gi"))
    assert "1. Usage above request: yes, by 1Gi, of the pod as a whole." in above


def test_detects_truncated_message(explain_text):
    output = explain_text("--evicted", LOW_MEMORY + CONTAINER_USAGE[:30])
    assert "The message is cut off: more containers may have been named." in output
    assert "innocent" not in output


def test_explains_minimum_reclaim(explain_text):
    output = explain_text("--evicted", LOW_MEMORY.replace("98424Ki", "101Mi"))
    assert "not too little any more" in output
    assert "evictionMinimumReclaim" in output


@pytest.mark.parametrize(
    ("resource", "sentence"),
    [
        ("pids", "1. Priority: not told."),
        ("inodes", "1. Uses any inode"),
        ("ephemeral-storage", "unless by what its volumes hold"),
    ],
)
def test_sort_keys_depend_on_resource(explain_text, resource, sentence):
    assert sentence in explain_text("--evicted", LOW_MEMORY.replace("memory", resource))


@pytest.mark.parametrize(
    ("message", "sentence"),
    [
        (
            'Usage of EmptyDir volume "cache" exceeds the limit "1Gi". ',
            "The emptyDir volume 'cache' held more than its sizeLimit, 1Gi.",
        ),
        (
            "Pod ephemeral local storage usage exceeds the total limit of containers 2Gi. ",
            "The pod used more local storage than the limits of its containers allow, 2Gi.",
        ),
        ('Container a exceeded its local ephemeral storage limit "1Gi". ', "container 'a' used"),
        ("The node had condition: [MemoryPressure]. ", "BestEffort pods are refused"),
        ("The node had condition: [DiskPressure]. ", "Only critical pods are admitted"),
    ],
)
def test_unranked_eviction_has_no_sort_keys(explain_text, explain_json, message, sentence):
    output = explain_text("--evicted", message)
    assert sentence in output
    assert "Which key decided" not in output
    assert explain_json("--evicted", message)["kind"] in ("aboveLimit", "notAdmitted")


def test_compares_message_with_declared_requests(
    explain_text, explain_json, repository, monkeypatch
):
    monkeypatch.chdir(repository.write({"shop.yaml": SHOP}).root)
    message = LOW_MEMORY + CONTAINER_USAGE + CONTAINER_USAGE.replace("app", "cache")
    output = explain_text("--evicted", message, "shop")
    assert "Compared with Pod default/shop (shop.yaml:8)" in output
    assert "container 'app' requests memory 512Mi; when it was evicted, 256Mi." in output
    assert "It has no container 'cache': the message is of another workload" in output
    assert "Its priority is 1000." in output
    (workload,) = explain_json("--evicted", message, "shop")["workloads"]
    assert (workload["pod"]["request"], workload["pod"]["above"]) == ("768Mi", None)


def test_container_usage_can_prove_pod_exceeded_request(
    explain_json, explain_text, repository, monkeypatch
):
    monkeypatch.chdir(repository.write({"shop.yaml": SHOP}).root)
    message = LOW_MEMORY + CONTAINER_USAGE.replace("668Mi", "1Gi")
    (workload,) = explain_json("--evicted", message, "shop")["workloads"]
    assert workload["pod"]["above"] == "256Mi"
    assert "what the message tells is above it, by 256Mi" in explain_text(
        "--evicted", message, "shop"
    )


def test_container_usage_below_pod_request_is_inconclusive(explain_text, repository, monkeypatch):
    monkeypatch.chdir(repository.write({"shop.yaml": SHOP}).root)
    output = explain_text(
        "--evicted", LOW_MEMORY + CONTAINER_USAGE.replace("256Mi", "512Mi"), "shop"
    )
    assert "container 'app' requests memory 512Mi, as in the message." in output
    assert "requests memory 768Mi, which alone does not show whether the pod was above" in output


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["OOMKilled"], "this is no message of an eviction that can be read: expected a kubelet"),
        (["The node was low on resource: \x1b[31mtea."], "expected a kubelet"),
        ([LOW_MEMORY, "absent"], "there is no workload 'absent'"),
        (["The node had condition: [DiskPressure].", "shop"], "this message names no request"),
        ([LOW_MEMORY, "--node", "n"], "--evicted takes no --what-if and no --node"),
    ],
)
def test_invalid_input_gives_one_line_error(qoslint, repository, arguments, message):
    repository.write({"shop.yaml": SHOP})
    result = qoslint("explain", "--evicted", *arguments)
    assert (result.returncode, result.stdout) == (2, "")
    assert message in result.stderr
    assert result.stderr.count("\n") == 1
