"""Whether a database is safe from eviction, as each command answers it."""

import json

import pytest

from qoslint import load
from qoslint.renderers.parsing import KindFilter, ParsedFile, UnreadReason, parse_file_text
from qoslint.reports.html.document import build_explorer_document
from qoslint.usage.measurements import NO_MEASUREMENTS
from tests.builders import build_object, deployment
from tests.usage.snapshot.builders import PEAK, autoscaler, limit_range, memory, snapshot

NODE = "nodes: [{name: a, capacity: {memory: 8Gi}}]\n"
PROTECTED = NODE + "expect: [{pods: {name: db}, protected: true}]\n"
TALOS = "machine:\n  kubelet:\n    extraConfig:\n      evictionHard: {memory.available: 750Mi}\n"
TALOS_DOCUMENT = """\
apiVersion: v1alpha1
kind: KubeletConfig
config:
  evictionHard: {memory.available: 750Mi}
"""
EXPORTER = "        - {name: exporter, image: i, resources: %s}\n"


def protected_workload(name="db", request="2Gi", limit="2Gi", kind="Deployment", spec=""):
    blocks = [f"requests: {{cpu: 10m, memory: {request}}}", f"limits: {{memory: {limit}}}"]
    resources = "".join(f"\n            {block}" for block in blocks)
    return deployment(name, resources, kind=kind) + f"      {spec}\n"


def make_class(value):
    return json.dumps(
        build_object("PriorityClass", "high", None, "scheduling.k8s.io/v1", value=value)
    )


@pytest.fixture
def qoslint(history):
    return history.run


def list_findings(result):
    return [(item["rule"], item["severity"]) for item in json.loads(result.stdout)["findings"]]


@pytest.mark.parametrize(
    ("base", "head", "place"),
    [
        ({}, {"db.yaml": protected_workload(request="1Gi")}, "db.yaml:17"),
        ({}, {"db.yaml": protected_workload(limit="3Gi").replace("10m", "20m")}, "db.yaml:18"),
        (
            {"vpa.yaml": autoscaler("db", "2Gi")},
            {"vpa.yaml": autoscaler("db", "1Gi")},
            "vpa.yaml:8",
        ),
    ],
)
def test_exposing_change_warns_at_the_edit(history, base, head, place):
    history.commit({"db.yaml": protected_workload(), **base})
    history.commit(head)
    assert list_findings(history.run("check", "--since=HEAD~1", "-ojson")) == [
        ("QOS002", "warning")
    ]
    assert f"{place}:" in history.run("check", "--since=HEAD~1").stdout
    assert "eviction: can now exceed its memory request" in history.diff("HEAD~1")


def test_falling_priority_warns(history):
    history.commit({"db.yaml": protected_workload(spec="priorityClassName: system-node-critical")})
    history.commit({"db.yaml": protected_workload()})
    assert "falls from 2000001000 to 0" in history.run("check", "--since=HEAD~1").stdout


@pytest.mark.parametrize(
    ("config", "cpu", "rule"), [(PROTECTED, "", "QOS401"), (NODE, ", cpu: 10m", "QOS001")]
)
def test_exposure_gives_way_to_another_finding(history, config, cpu, rule):
    history.commit({".qoslint.yaml": config, "db.yaml": protected_workload(limit=f"2Gi{cpu}")})
    history.commit({"db.yaml": protected_workload(request="1Gi", limit=f"2Gi{cpu}")})
    assert list(dict(list_findings(history.run("check", "--since=HEAD~1", "-ojson")))) == [rule]


def check_change(history, base, head):
    history.commit(base)
    history.commit(head)
    return json.loads(history.run("check", "--since=HEAD~1", "-ojson").stdout)["findings"]


@pytest.mark.parametrize(
    ("config", "cpu", "rule"),
    [(PROTECTED, "", "QOS401"), (NODE, ", cpu: 10m", "QOS001"), (NODE, "", "QOS002")],
)
def test_a_finding_about_amounts_does_not_hide_a_falling_priority(history, config, cpu, rule):
    before = protected_workload(limit=f"2Gi{cpu}", spec="priorityClassName: high")
    base = {".qoslint.yaml": config, "class.yaml": make_class(9), "db.yaml": before}
    findings = check_change(history, base, {"db.yaml": protected_workload(request="1Gi")})
    assert sorted(item["rule"] for item in findings) == sorted([rule, "QOS002"])
    assert any("falls from 9 to 0" in item["message"] for item in findings)


def test_a_changed_class_is_reported_once(history):
    base = {
        "class.yaml": make_class(9),
        "db.yaml": protected_workload(spec="priorityClassName: high"),
    }
    (finding,) = check_change(history, base, {"class.yaml": make_class(8)})
    assert finding["rule"] == "QOS003"


def test_an_exposing_limit_range_is_reported_once(history):
    before, after = (json.dumps(limit_range(default={"memory": size})) for size in ("1Gi", "2Gi"))
    base = {"range.yaml": before, "db.yaml": deployment("db", memory(1024))}
    (finding,) = check_change(history, base, {"range.yaml": after})
    assert "1 workload can now use more memory than requested" in finding["message"]


def test_an_autoscaler_that_breaks_an_expectation_is_reported_once(history):
    base = {".qoslint.yaml": PROTECTED, "db.yaml": protected_workload()}
    (finding,) = check_change(history, base, {"vpa.yaml": autoscaler("db", "1Gi")})
    assert finding["rule"] == "QOS401"


def test_only_the_exposing_edit_is_named(history):
    sidecar = "        - {name: log, image: i, resources: %s}\n"
    before = deployment("db", memory(100, 100)) + sidecar % memory(50, 50)
    after = deployment("db", memory(200, 200)) + sidecar % memory(20, 50)
    (finding,) = check_change(history, {"db.yaml": before}, {"db.yaml": after})
    assert finding["message"].endswith(
        "because the memory request of container 'log' changed from 50Mi to 20Mi (db.yaml:17)."
    )


@pytest.mark.parametrize("written", [None, 8, 900])
def test_a_small_minimum_is_not_advised_as_the_limit(qoslint, repository, written):
    repository.write(
        {"db.yaml": deployment("db", memory(written)), "vpa.yaml": autoscaler("db", "16Mi")}
    )
    advice = qoslint("explain", "db").stdout.partition("To protect it")[2]
    assert "limits.memory: <value>" in advice


@pytest.mark.parametrize("written", ["512Mi", "2Gi"])
def test_only_the_minimum_of_an_autoscaler_protects(qoslint, repository, written):
    repository.write(
        {
            ".qoslint.yaml": PROTECTED,
            "db.yaml": protected_workload(request=written),
            "vpa.yaml": autoscaler("db", "1Gi"),
        }
    )
    assert "vpa.yaml:8  Set minAllowed.memory to 2Gi" in qoslint("explain", "db").stdout
    assert "1Gi (VPA)" in qoslint("rank").stdout
    assert "Can exceed their request" in qoslint("rank").stdout
    assert ("QOS401", "error") in list_findings(qoslint("check", "-ojson"))
    repository.write({"vpa.yaml": autoscaler("db", "2Gi")})
    assert "Cannot exceed their request" in qoslint("rank").stdout
    assert list_findings(qoslint("check", "--select=QOS401", "-ojson")) == []


def test_deployment_with_a_claim_is_stateful(qoslint, repository):
    claim = "volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]"
    repository.write(
        {
            "db.yaml": protected_workload(request="1Gi", spec=claim),
            "web.yaml": protected_workload("web", "1Gi"),
        }
    )
    (ranking,) = json.loads(qoslint("rank", "-ojson").stdout)["rankings"]
    assert [row["pod"] for row in ranking["rows"] if row["stateful"]] == ["shop/Deployment/db"]


def test_only_the_roles_with_data_are_stateful(qoslint, repository):
    spec = {"storage": {"useAllNodes": True}}
    ceph = build_object("CephCluster", "ceph", api_version="ceph.rook.io/v1", spec=spec)
    repository.write({"ceph.yaml": json.dumps(ceph)})
    (ranking,) = json.loads(qoslint("rank", "-ojson").stdout)["rankings"]
    roles = {row["pod"].rpartition(":")[2] for row in ranking["rows"] if row["stateful"]}
    assert roles == {"mon", "osd"}


def test_two_single_nodes(qoslint, repository):
    nodes = [
        {"name": name, "count": 1, "capacity": {"memory": "8Gi"}, "labels": {"pool": name}}
        for name in "ab"
    ]
    repository.write(
        {".qoslint.yaml": json.dumps({"nodes": nodes}), "db.yaml": protected_workload()}
    )
    assert qoslint("rank").stdout.count("shop/db") == 2
    (ranking,) = json.loads(qoslint("rank", "--node=a", "-ojson").stdout)["rankings"]
    assert ranking["population"]["kind"] == "possible"
    assert "on node profile a," in qoslint("explain", "db").stdout
    repository.write({"db.yaml": protected_workload(spec="nodeSelector: {pool: b}")})
    assert "on node profile b," in qoslint("explain", "db").stdout


def test_simulation_selects_pods_unless_they_are_stated(qoslint, repository):
    repository.write({f"{name}.yaml": protected_workload(name) for name in "abcde"})
    repository.write({".qoslint.yaml": NODE, "z.yaml": protected_workload("z", kind="DaemonSet")})
    document = json.loads(qoslint("simulate", "--ramp=e=1Gi", "-ojson").stdout)
    assert {pod["pod"][-1] for pod in document["pods"]} == set("aez")
    assert document["outcome"]["by"] is None
    assert qoslint("simulate").stdout.startswith("Selected 3 of 6 eligible pods")
    repository.write({".qoslint.yaml": NODE.replace("name: a", "name: a, pods: [{name: '*'}]")})
    assert qoslint("simulate").stdout.startswith("These pods do not fit the node")


@pytest.mark.parametrize(
    ("config", "severity"),
    [("{}", "warning"), (NODE.replace("name: a", "name: a, kubeletConfig: talos.yaml"), "error")],
)
@pytest.mark.parametrize("patch", [TALOS, TALOS_DOCUMENT])
def test_talos_patch_is_reported_at_its_line(qoslint, repository, config, severity, patch):
    repository.write(
        {".qoslint.yaml": config, "talos.yaml": patch, "db.yaml": protected_workload()}
    )
    assert list_findings(qoslint("check", "-ojson")) == [("QOS601", severity)]
    assert "talos.yaml:4" in qoslint("check").stdout


@pytest.mark.parametrize("value", ["{$patch: delete}", "{memory.available: {$patch: delete}}"])
def test_talos_patch_can_delete_a_setting(qoslint, repository, value):
    patch = TALOS.replace("{memory.available: 750Mi}", value)
    repository.write({"talos.yaml": patch, "db.yaml": protected_workload()})
    assert list_findings(qoslint("check", "-ojson")) == []


@pytest.mark.parametrize(
    ("text", "allocatable"),
    [
        ("kubelet-arg: [max-pods=50]", "8Gi"),
        (
            "apiVersion: kubeadm.k8s.io/v1beta3\nkind: JoinConfiguration\n"
            "nodeRegistration: {kubeletExtraArgs: {max-pods: '50'}}",
            "8092Mi",
        ),
        ("machine: {kubelet: {extraConfig: {maxPods: 50}}}", "7708Mi"),
        ("machine: {kubelet: {extraConfig: {systemReserved: {cpu: 100m}}}}", "8092Mi"),
    ],
)
def test_distribution_replaces_the_defaults_of_a_cloud(qoslint, repository, text, allocatable):
    config = NODE.replace("name: a", "extends: eks/m6i.large, kubeletConfig: node.yaml")
    repository.write({".qoslint.yaml": config, "node.yaml": text, "db.yaml": protected_workload()})
    (ranking,) = json.loads(qoslint("rank", "-ojson").stdout)["rankings"]
    assert ranking["node"]["allocatable"]["memory"] == allocatable


def test_profile_selects_its_kubelet_config_over_openshift_defaults(qoslint, repository):
    configs = [
        "apiVersion: machineconfiguration.openshift.io/v1\nkind: KubeletConfig\n"
        f"metadata: {{name: {name}}}\nspec: {{kubeletConfig: {{maxPods: {pods}}}}}\n"
        for name, pods in (("b", 100), ("a", 200))
    ]
    config = NODE.replace("name: a", "name: a, kubeletConfig: pools.yaml")
    repository.write(
        {
            ".qoslint.yaml": config,
            "pools.yaml": "---\n".join(configs),
            "db.yaml": protected_workload(),
        }
    )
    (ranking,) = json.loads(qoslint("rank", "-ojson").stdout)["rankings"]
    allocatable = ranking["node"]["allocatable"]
    assert (allocatable["pods"], allocatable["memory"]) == ("200", "7068Mi")


@pytest.mark.parametrize(
    ("event", "headline"),
    [
        ("Evicted pod/a Evicted pod: Underutilized", "by Karpenter, not for node pressure"),
        ("ScaleDown pod/a deleting pod for node scale down", "by the cluster autoscaler"),
        ("EvictedByVPA pod/a Pod was evicted by VPA Updater", "by a VerticalPodAutoscaler"),
        ("TaintManagerEviction pod/a Marking for deletion Pod shop/a", "NoExecute taint"),
        ("Evicted pod/a", "omits the message"),
    ],
)
def test_evictions_by_controllers(qoslint, event, headline):
    assert headline in qoslint("explain", "--evicted", f"4m Normal {event}").stdout


@pytest.mark.parametrize(
    "setting",
    [
        "daemons: {memory: 160Mi}",
        "kubelet: {evictionSoft: {memory.available: 260Mi}, "
        "evictionSoftGracePeriod: {memory.available: 1s}}",
    ],
)
def test_assumed_usage_causes_no_eviction(qoslint, repository, setting):
    pods = deployment("db", memory(7900)) + deployment("web")
    repository.write(
        {".qoslint.yaml": NODE.replace("name: a", f"name: a, {setting}"), "pods.yaml": pods}
    )
    document = json.loads(qoslint("simulate", "-ojson").stdout)
    assert (document["unrequestedUsage"], document["outcome"]["by"]) == ("31Mi", None)


def test_advice_says_that_a_larger_daemon_set_displaces_a_pod(qoslint, repository):
    resources = "{requests: {cpu: 1, memory: 64Mi}, limits: {cpu: 1, memory: 4Gi}}"
    pods = deployment("agent", resources, kind="DaemonSet") + deployment("db", memory(5000))
    repository.write({".qoslint.yaml": NODE, "pods.yaml": pods})

    for_protection, for_guaranteed = qoslint("explain", "agent").stdout.split("To make it")

    obstacle = "But Deployment shop/db, with 5000Mi of memory, would not fit on node a."
    assert obstacle in for_protection
    assert obstacle in for_guaranteed
    assert "whether that fits the nodes" in qoslint("check", "--select=QOS105").stdout


def test_qos_class_cannot_be_set(qoslint, repository):
    repository.write({"db.yaml": protected_workload(spec="qosClass: Guaranteed")})
    assert "`qosClass` has no effect" in qoslint("check").stdout


def test_a_file_without_a_kind_that_mentions_the_kubelet_need_not_parse():
    text = "kubelet: {enabled: true}\ningress:\n  apiVersion: v1\n  host: @HOST@\n"
    parsed = parse_file_text("values.yaml", text, KindFilter(frozenset(), frozenset()))
    assert parsed == ParsedFile(reason=UnreadReason.NO_KIND)


def test_a_request_cut_beside_an_exporter_warns_at_the_cut(history):
    before = deployment("db", memory(2048, 2048)) + EXPORTER % memory(128, 192)
    after = deployment("db", memory(256, 2048)) + EXPORTER % memory(100, 192)
    (finding,) = check_change(history, {"db.yaml": before}, {"db.yaml": after})
    assert (finding["rule"], finding["at"]["line"]) == ("QOS002", 16)
    assert "exporter" not in finding["message"]
    assert finding["help"].startswith(
        "Raise the memory request of container 'app' to its limit 2Gi."
    )


def test_the_summary_of_a_cut_beside_an_exporter_does_not_call_the_pod_protected(history):
    exporter = EXPORTER % memory(128, 192)
    history.commit({"db.yaml": deployment("db", memory(2048, 2048)) + exporter})
    history.commit({"db.yaml": deployment("db", memory(256, 2048)) + exporter})

    summary = history.run("check", "--since=HEAD~1", "--format=markdown").stdout

    assert "another container can exceed its memory request" in summary
    assert "cannot exceed" not in summary


@pytest.mark.parametrize(("base_request", "rules"), [(2048, ["QOS002"]), (256, [])])
def test_a_new_container_warns_only_if_the_pod_was_protected(history, base_request, rules):
    before = deployment("db", memory(base_request, 2048))
    after = before + EXPORTER % memory(128, 192)
    findings = check_change(history, {"db.yaml": before}, {"db.yaml": after})
    assert [item["rule"] for item in findings] == rules


@pytest.mark.parametrize("nodes", ["", "nodes: [k3s/4cpu-8gi]\n"])
@pytest.mark.parametrize(("written", "expected"), [("1Gi", [("QOS401", "error")]), ("2Gi", [])])
def test_protected_needs_no_node_or_threshold(qoslint, repository, nodes, written, expected):
    config = PROTECTED.replace(NODE, nodes)
    repository.write({".qoslint.yaml": config, "db.yaml": protected_workload(request=written)})
    assert list_findings(qoslint("check", "--select=QOS401", "-ojson")) == expected


@pytest.mark.parametrize(
    ("node", "rule", "severity"),
    [
        ("k3s/4cpu-8gi", "QOS602", "note"),
        ("{extends: k3s/4cpu-8gi, kubelet: {maxPods: 50}}", "QOS602", "note"),
        (
            "{extends: k3s/4cpu-8gi, kubelet: {evictionHard: {pid.available: 5%}}}",
            "QOS602",
            "error",
        ),
        ("eks/m6i.large", "QOS409", "note"),
        ("{extends: eks/m6i.large, kubelet: {evictionMaxPodGracePeriod: 5}}", "QOS409", "warning"),
    ],
)
def test_a_finding_about_a_preset_is_a_note(qoslint, repository, node, rule, severity):
    workload = protected_workload(kind="StatefulSet", spec="terminationGracePeriodSeconds: 90")
    repository.write({".qoslint.yaml": f"nodes: [{node}]", "db.yaml": workload})
    assert list_findings(qoslint("check", f"--select={rule}", "-ojson")) == [(rule, severity)]


def test_the_help_for_a_built_in_class_does_not_edit_the_pod(qoslint, repository):
    job = make_job("compact", spec={"priorityClassName": "system-cluster-critical"})
    repository.write({"job.json": job, "db.yaml": protected_workload()})
    (finding,) = json.loads(qoslint("check", "--select=QOS308", "-ojson").stdout)["findings"]
    assert finding["help"].startswith("Create a PriorityClass of your own")


def test_explain_names_the_excess_and_its_cause(qoslint, repository):
    repository.write(
        {"db.yaml": deployment("db", memory(2048, 2048)) + EXPORTER % memory(128, 192)}
    )
    text = qoslint("explain", "db").stdout
    assert "Exposed. The container exporter can use 64Mi more memory than it requests." in text
    assert "of exporter to its limit:\n  db.yaml:17  resources.requests.memory: 192Mi\n" in text


@pytest.mark.parametrize(
    ("usage", "environment", "amount"),
    [
        (PEAK, "", "528Mi"),
        ({**PEAK, "memory": "40Mi"}, "", "256Mi"),
        ({**PEAK, "days": 2}, "", None),
        ({"memory": "400Mi"}, "", None),
        (PEAK, "          env: [{name: JAVA_TOOL_OPTIONS, value: -Xmx2g}]\n", None),
        (PEAK, "          command: [redis-server, --maxmemory, 1gb]\n", None),
    ],
)
def test_only_history_gives_a_new_limit(qoslint, repository, usage, environment, amount):
    repository.write(
        {
            ".qoslint.yaml": "snapshot: snapshot.json",
            "snapshot.json": snapshot({"shop/db": {**usage, "cpu": "20m"}}),
            "db.yaml": deployment("db", memory(256)) + environment,
        }
    )
    (pod,) = json.loads(qoslint("explain", "db", "-ojson").stdout)["pods"]
    protecting, guaranteeing = (
        {change["field"]: change["after"] for change in edits["changes"]}
        for edits in (pod["eviction"]["resize"], pod["guaranteed"]["proposal"])
    )
    assert protecting == {"requests.memory": amount, "limits.memory": amount}
    assert guaranteeing == {**protecting, "requests.cpu": None, "limits.cpu": None}


def make_job(name, annotations=None, spec=None):
    pod = {"restartPolicy": "Never", "containers": [{"name": "app", "image": "i"}], **(spec or {})}
    job = build_object("Job", name, api_version="batch/v1", spec={"template": {"spec": pod}})
    job["metadata"]["annotations"] = annotations or {}
    return json.dumps(job)


@pytest.mark.parametrize("key", ["helm.sh/hook", "argocd.argoproj.io/hook"])
def test_a_hook_counts_only_if_it_is_named_or_running(qoslint, repository, key):
    repository.write(
        {
            ".qoslint.yaml": NODE + "expect: [{pods: {namespace: shop}, protected: true}]",
            "db.yaml": protected_workload(),
            "hook.json": make_job("migrate", {key: "pre-install"}),
            "top.txt": "NAMESPACE POD NAME CPU(cores) MEMORY(bytes)\n"
            "shop migrate-x2k9l app 1m 9Mi\n",
        }
    )
    assert "Not ranked: 1 Helm or Argo CD hook." in qoslint("rank").stdout
    assert "Not simulated: 1 Helm or Argo CD hook." in qoslint("simulate").stdout
    assert list_findings(qoslint("check", "--select=QOS401", "-ojson")) == []
    for command in (["rank", "--usage=top.txt"], ["rank", "--pod=migrate"]):
        assert "1  shop/migrate" in qoslint(*command).stdout
    assert "Simulated 2 pods" in qoslint("simulate", "--ramp=migrate=1Gi").stdout
    assert "1 of 2 on node profile a" in qoslint("explain", "migrate").stdout
    repository.write({".qoslint.yaml": "expect: [{pods: {name: migrate}, protected: true}]"})
    assert list_findings(qoslint("check", "--select=QOS401", "-ojson")) == [("QOS401", "error")]


def test_a_suspended_cron_job_counts_only_if_it_is_named_or_running(qoslint, repository):
    job = {"spec": json.loads(make_job("export"))["spec"]}
    spec = {"schedule": "0 1 * * *", "suspend": True, "jobTemplate": job}
    cron_job = json.dumps(build_object("CronJob", "export", api_version="batch/v1", spec=spec))
    repository.write(
        {
            ".qoslint.yaml": NODE,
            "db.yaml": protected_workload(),
            "export.json": cron_job,
            "top.txt": "NAMESPACE POD NAME CPU(cores) MEMORY(bytes)\n"
            "shop export-29012345-x2k9l app 1m 9Mi\n",
        }
    )
    assert "shop/export" not in qoslint("rank").stdout
    assert "Not ranked: shop/CronJob/export (it is suspended)" in qoslint("rank", "-v").stdout
    for command in (["rank", "--usage=top.txt"], ["rank", "--pod=export"]):
        assert "1  shop/export" in qoslint(*command).stdout
    assert "1 of 2 on node profile a" in qoslint("explain", "export").stdout

    repository.write({"export.json": cron_job.replace('"suspend": true', '"suspend": false')})
    assert "1  shop/export" in qoslint("rank").stdout

    listing = "nodes: [{name: a, capacity: {memory: 8Gi}, pods: [{name: export}]}]"
    repository.write({".qoslint.yaml": listing, "export.json": cron_job})
    assert "1  shop/export" in qoslint("rank").stdout


def test_a_cut_table_keeps_services_and_exposed_stateful_pods(qoslint, repository):
    repository.write({f"job{n}.json": make_job(f"job{n:02}") for n in range(12)})
    services = "".join(deployment(f"web{n:02}", memory(100 + n, 1000)) for n in range(15))
    database = deployment("db", memory(999, 1000), kind="StatefulSet")
    repository.write({"all.yaml": services + database})
    lines = qoslint("rank").stdout.splitlines()
    rows = [line.split() for line in lines if "shop/" in line]
    jobs, webs = [f"job{n:02}" for n in range(12)], [f"web{n:02}" for n in range(7)]
    assert [row[1].removeprefix("shop/") for row in rows] == [*jobs, *webs, "db"]
    assert (rows[-1][0], rows[-1][-1]) == ("28", "stateful")
    assert lines[-4] == "Not shown: 8 of 28 pods, including 8 from the group that is evicted first."
    assert len(json.loads(qoslint("rank", "-ojson").stdout)["rankings"][0]["rows"]) == 28


def test_simulation_uses_the_node_of_the_ramped_pod(qoslint, repository):
    nodes = [
        {"name": name, "capacity": {"memory": "5Gi"}, "labels": {"pool": name}} for name in "ab"
    ]
    repository.write(
        {
            ".qoslint.yaml": json.dumps({"nodes": nodes}),
            "web.yaml": protected_workload("api")
            + protected_workload("web", spec="nodeSelector: {pool: b}"),
            "db.yaml": protected_workload(kind="StatefulSet"),
        }
    )
    assert qoslint("simulate").stdout.startswith("On node a. Pass --node for b.")
    document = json.loads(qoslint("simulate", "--ramp=web=1Gi", "-ojson").stdout)
    assert document["node"]["name"] == "b"
    assert [pod["pod"] for pod in document["pods"]] == [
        "shop/Deployment/web",
        "shop/StatefulSet/db",
    ]


def test_the_report_and_the_simulation_assume_the_same_usage(qoslint, repository):
    hook = make_job("migrate", {"helm.sh/hook": "pre-install"})
    repository.write({".qoslint.yaml": NODE, "hook.json": hook, "web.yaml": deployment("web")})
    assert json.loads(qoslint("simulate", "-ojson").stdout)["unrequestedUsage"] == "64Mi"
    clusters = load(repository.root).state.clusters
    (node,) = build_explorer_document(clusters, lambda _: NO_MEASUREMENTS, set())["nodes"]
    assert (len(node["members"]), node["unrequestedUsage"]) == (1, 64 * 2**20)
    assert node["assumptions"][0].endswith("start at 64Mi.")
