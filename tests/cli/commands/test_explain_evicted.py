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
    assert "96.1Mi was available, 3.8Mi below the threshold of 100Mi." in text
    assert "app 668Mi 256Mi 412Mi" in text
    assert "most likely it was over its request" in text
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


def test_message_without_containers_has_two_causes(explain_text):
    output = explain_text("--evicted", LOW_MEMORY)
    assert "1. It had no running container, as in a crash loop" in output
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
        ("ephemeral-storage", "An emptyDir volume took it over its request"),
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
    assert "by the reported usage, it was within its request" in output
    assert "raise the memory request" not in output


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["CrashLoopBackOff"], "cannot parse --evicted: "),
        (["The node was low on resource: \x1b[31mtea."], "expected a kubelet"),
        ([LOW_MEMORY, "absent"], "unknown workload 'absent'"),
        (["-", "shop", "-"], "--evicted and PATH cannot both be standard input"),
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
        ("System OOM encountered, victim process: app, pid: 418", "the node ran", "app (PID 418)"),
        ("System OOM encountered", "the node ran out of memory", "evictionHard"),
        (
            "Node didn't have enough resource: memory, requested: 2097152, used: 1048576, "
            "capacity: 2097152",
            "memory request did not fit",
            "requested 2Mi; other pods had requested 1Mi of 2Mi",
        ),
        ("Preempted by pod 1f0c on node a", "Preempted by the scheduler", "raise the priority"),
        ("Status: Succeeded\n  DisruptionTarget   True", "Evicted or preempted", "-o yaml"),
        ("Status: Succeeded", "No sign of an eviction", "kubectl get events"),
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


def test_threshold_of_a_percentage_has_a_unit(explain_text):
    message = (
        "The node was low on resource: {}. Threshold quantity: 928238014, available: 496376Ki."
    )
    output = explain_text("--evicted", message.format("ephemeral-storage"))
    assert "484.7Mi was available, 400.4Mi below the threshold of 885.2Mi." in output
    assert "threshold of 928238014." in explain_text("--evicted", message.format("inodes"))


POD_SLICE = "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod2f41_4f46.slice"


@pytest.mark.parametrize(
    ("cgroup", "scope"),
    [
        ("/kubepods", "kubepods"),
        ("/kubepods/burstable", "kubepods"),
        ("/kubepods.slice", "kubepods"),
        ("/kubelet.slice/kubelet-kubepods.slice", "kubepods"),
        ("/kubepods/pod2f41-4f46", "pod"),
        (POD_SLICE, "pod"),
        ("/kubepods/burstable/pod2f41-4f46/cc0b", "container"),
        (f"{POD_SLICE}/cri-containerd-cc0b.scope", "container"),
        ("/system.slice/agent.service", "system"),
    ],
)
def test_kernel_log_names_the_cgroup_that_was_full(explain_json, cgroup, scope):
    killed = f"Memory cgroup out of memory: {KILLED}986\n"
    contexts = (
        f"oom-kill:constraint=CONSTRAINT_MEMCG,oom_memcg={cgroup},task_memcg=/x,task=app,pid=4242\n",
        f"Task in /x killed as a result of limit of {cgroup}\n",
    )
    for context in contexts:
        document = explain_json("--evicted", context + killed + killed.replace("4242", "4243"))
        assert [process["scope"] for process in document["processes"]] == [scope, scope]


WEB = """
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web, namespace: shop}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          containers: [{name: app, image: i, resources: {requests: {ephemeral-storage: 5Mi}}}]
          volumes: [{name: data, emptyDir: {sizeLimit: 2Gi}}]
"""
WEB_POD = "web-654454c8dc-8nz4s"


@pytest.fixture
def web(repository, monkeypatch):
    monkeypatch.chdir(repository.write({"web.yaml": WEB}).root)


@pytest.mark.usefixtures("web")
@pytest.mark.parametrize(
    ("message", "sentence"),
    [
        (LOW_MEMORY, "Why this pod: it had no running container"),
        (LOW_MEMORY.replace("memory", "ephemeral-storage"), "1. The emptyDir volume data took"),
        ('Usage of EmptyDir volume "data" exceeds the limit "1Gi".', "is now 2Gi; it was 1Gi"),
        ("The node had condition: [DiskPressure].", "Rejected by the kubelet"),
        ("Reason: OOMKilled", "has no memory limit, so the node or the kubepods cgroup"),
        (f"Memory cgroup out of memory: {KILLED}986", "so the full cgroup was kubepods"),
    ],
)
def test_manifest_narrows_the_diagnosis(explain_text, explain_json, message, sentence):
    assert sentence in explain_text("web", "--evicted", message)
    explain_json("web", "--evicted", message)


@pytest.mark.usefixtures("web")
@pytest.mark.parametrize("name", [WEB_POD, f"pod/{WEB_POD}", f"shop/{WEB_POD}"])
def test_pod_name_stands_for_its_workload(explain_text, name):
    assert "Compared with Deployment shop/web" in explain_text(name, "--evicted", LOW_MEMORY)
    assert explain_text(name).startswith("Deployment shop/web")


PODS = {WEB_POD: LOW_MEMORY + CONTAINER_USAGE, "db-0": LOW_MEMORY}


def format_pods(template):
    return "".join(template.format(name=name, message=text) for name, text in PODS.items())


def format_objects(build):
    return json.dumps({"items": [build(name, text) for name, text in PODS.items()]})


def build_event(name, message):
    subject = {"kind": "Pod", "namespace": "shop", "name": name}
    return {"kind": "Event", "involvedObject": subject, "message": message}


OUTPUTS = {
    "get events": format_pods("shop  2m  Warning  Evicted  pod/{name}  {message}\n"),
    "events": format_pods("shop  2m (x2 over 5m)  Warning  Evicted  Pod/{name}  {message}\n"),
    "describe": format_pods("Name:  {name}\nNamespace:  shop\nMessage:  {message}\n\n"),
    "kubelet log": format_pods('I1225 "Event occurred" object="shop/{name}" message="{message}"\n'),
    "events as JSON": format_objects(build_event),
    "pods as YAML": "apiVersion: v1\nitems:\n"
    + format_pods(
        "- kind: Pod\n  metadata: {{name: {name}, namespace: shop}}\n  status:\n"
        "    phase: Succeeded\n    conditions: [{{status: 'True', message: '{message}'}}]\n"
    ),
}


@pytest.mark.parametrize("text", OUTPUTS.values(), ids=OUTPUTS)
def test_reads_several_pods_from_standard_input(qoslint, text):
    result = qoslint("explain", "--evicted", "-", "--format", "json", input=text)
    document = json.loads(result.stdout)
    assert list(validate_json(document, "evicted")) == []
    causes = {event["pod"]: event["explanation"]["causes"][0] for event in document["events"]}
    assert causes == {f"shop/{WEB_POD}": "overRequest", "shop/db-0": "noStats"}


def test_groups_events_with_the_same_explanation(explain_text):
    events = OUTPUTS["get events"]
    output = explain_text("--evicted", events + events.replace("shop", "other"))
    assert output.startswith("4 events.")
    assert output.count("Evicted: the node was low on memory") == 2
    assert f"- other/{WEB_POD}: app used 668Mi of 256Mi requested" in output


def test_back_off_event_of_the_same_pod_settles_the_cause(explain_json):
    back_off = "shop 3m Warning BackOff pod/db-0 Back-off restarting failed container db\n"
    events = OUTPUTS["get events"]
    document = explain_json("--evicted", back_off + events + events.replace("db-0", "db-1"))
    causes = {event["pod"]: event["explanation"]["causes"] for event in document["events"]}
    assert (causes["shop/db-0"], causes["shop/db-1"]) == (["noStats"], ["noStats", "withinRequest"])


@pytest.mark.usefixtures("web")
def test_workload_selects_the_events_of_its_pods(explain_json, qoslint):
    events = OUTPUTS["get events"]
    assert explain_json("web", "--evicted", events)["usages"][0]["name"] == "app"
    result = qoslint("explain", "web", "--evicted", events.replace(WEB_POD, "db-1"))
    assert "--evicted has no pod of 'web', only shop/db-1 and shop/db-0" in result.stderr
