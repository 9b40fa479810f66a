"""A total that includes a snapshot's records only warns."""

import json
import random

import pytest

from tests.scenarios.nodes.builders import CONFIG, build_app, build_class, write
from tests.scenarios.quotas.builders import (
    build_autoscaler,
    build_batch,
    build_exposure,
    build_quota,
    read_output,
)
from tests.scenarios.records.builders import (
    FILE,
    MEMORY,
    build_record,
    read_nodes,
    read_quota,
    record,
)
from tests.usage.snapshot.builders import days_ago

MAXIMUM = {"nodes": [{"name": "general", "maxCount": 2}]}
BUDGETS = {
    "QOS803": write(build_quota({MEMORY: "16Gi"}), file="quota.yaml"),
    "QOS815": {CONFIG: json.dumps(MAXIMUM)},
}
"""Each has room for 16Gi."""
each_budget = pytest.mark.parametrize("rule", BUDGETS)


def check(history, *arguments):
    result = history.run("check", "--select=QOS803,QOS815", "--format=json", *arguments)
    assert result.stdout, result.exception
    return json.loads(result.stdout)["findings"]


@each_budget
@pytest.mark.parametrize(
    ("objects", "words"),
    [
        ([build_app("web", 7)], ("has no room for its pods", "cannot all run")),
        ([build_app("web", 3, "2Gi", rolls=True)], ("stalls", "cannot be updated")),
        ([build_app("web"), build_autoscaler("web", 1, 7)], ("cannot scale", "cannot scale")),
    ],
)
def test_total_warns_in_a_full_run_and_in_a_change(history, rule, objects, words):
    history.commit(BUDGETS[rule] | record(build_record()) | write(build_app("web")))
    assert check(history) == []
    history.commit(write(*objects))
    for arguments in ((), ("--since=HEAD~1",)):
        [finding] = check(history, *arguments)
        assert (finding["rule"], finding["severity"]) == (rule, "warning")
        assert f"probably {words[rule == 'QOS815']}" in finding["message"]
        assert (
            "adds 10Gi, including 10Gi for StatefulSet shop/db" in finding["related"][0]["message"]
        )


def test_recorded_device_that_the_profile_omits_neither_warns_nor_hides_a_warning(history):
    gpu = build_record(each={MEMORY: "1Gi", "requests.nvidia.com/gpu": "1"})
    history.commit(BUDGETS["QOS815"] | record(gpu) | write(build_app("web")))
    assert check(history) == []
    history.commit(write(build_app("web", 3, "2Gi", rolls=True)))
    [finding] = check(history, "--since=HEAD~1")
    assert "too little memory" in finding["message"]


def test_total_leaves_no_room_for_a_cron_job(history):
    history.commit(BUDGETS["QOS803"] | record(build_record()) | write(build_batch("sync", "7Gi")))
    [finding] = check(history)
    assert "probably has no room beside the replicas" in finding["message"]


def test_quota_that_is_lowered_below_what_others_use_gets_a_warning(history):
    history.commit(BUDGETS["QOS803"] | record(build_record()))
    history.commit(write(build_quota({MEMORY: "9Gi"}), file="quota.yaml"))
    assert [item["severity"] for item in check(history, "--since=HEAD~1")] == ["warning"]


@each_budget
@pytest.mark.parametrize(("replicas", "verdict"), [(7, []), (9, ["warning"]), (17, ["error"])])
def test_change_is_told_only_about_a_larger_excess(history, rule, replicas, verdict):
    history.commit(BUDGETS[rule] | record(build_record()) | write(build_app("web", 8)))
    history.commit(write(build_app("web", replicas)))
    findings = check(history, "--since=HEAD~1")
    assert [item["severity"] for item in findings if item["rule"] == rule] == verdict


@pytest.mark.parametrize(
    ("rule", "build"),
    [
        ("QOS803", lambda size: [build_app("web", 2, f"{size * 250}Mi", rolls=True)]),
        ("QOS803", lambda size: [build_batch("sync", f"{size}Gi")]),
        ("QOS803", lambda size: [build_batch("sync", f"{size}Gi", kind="Job")]),
        ("QOS803", lambda size: [build_app("web"), build_autoscaler("web", 1, size)]),
        ("QOS815", lambda size: [build_app("web"), build_autoscaler("web", 1, size)]),
    ],
)
def test_edit_is_told_about_further_pods_only_if_they_lack_more_room(history, rule, build):
    history.commit(BUDGETS[rule] | record(build_record()) | write(*build(11)))
    history.commit(write(*build(10)))
    assert len(check(history)) == 1
    assert check(history, "--since=HEAD~1") == []
    history.commit(write(*build(12)))
    assert len(check(history, "--since=HEAD~1")) == 1


@each_budget
@pytest.mark.parametrize(
    "build",
    [
        lambda memory: [build_app("web", 2, memory, rolls=True)],
        lambda memory: [build_app("web", 2, memory), build_autoscaler("web", 2, 3)],
    ],
)
def test_change_that_leaves_only_further_pods_without_room_is_not_told(history, rule, build):
    history.commit(BUDGETS[rule] | record(build_record()) | write(*build("3500Mi")))
    [before] = check(history)
    history.commit(write(*build("2500Mi")))
    [after] = check(history)
    assert ("Deployment" in before["message"], "Deployment" in after["message"]) == (False, True)
    assert check(history, "--since=HEAD~1") == []


@pytest.mark.parametrize("kind", ["Job", "CronJob"])
@pytest.mark.parametrize(("replicas", "findings"), [(7, 0), (4, 1)])
def test_run_without_room_is_told_only_if_it_had_more(history, kind, replicas, findings):
    run = write(build_batch("sync", "2Gi", kind=kind), file="sync.yaml")
    files = BUDGETS["QOS803"] | record(build_record()) | run
    history.commit(files | write(build_app("web", replicas)))
    history.commit(write(build_app("web", 5)))
    assert len(check(history)) == 1
    assert len(check(history, "--since=HEAD~1")) == findings


def build_scaled(memory="1Gi", **fields):
    files = write(build_class("high", 1000), build_autoscaler("web", 2, 8), file="others.yaml")
    return files | write(build_app("web", 2, memory, **fields))


def build_surging(replicas, memory):
    app = build_app("web", replicas, memory, rolls=True)
    app["spec"]["strategy"] = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}
    return write(app)


@pytest.mark.parametrize(
    ("rule", "before", "after"),
    [
        ("QOS815", build_scaled(priorityClassName="high"), build_scaled()),
        ("QOS803", build_surging(0, "8Gi"), build_surging(1, "4Gi")),
        ("QOS803", build_scaled(), build_scaled("2Gi")),
        ("QOS815", build_scaled(), build_scaled("2Gi")),
    ],
    ids=["no longer preempts", "starts to run", "grows in a quota", "grows on nodes"],
)
def test_workload_is_told_if_its_further_pods_lose_room(history, rule, before, after):
    history.commit(BUDGETS[rule] | record(build_record()) | before)
    history.commit(after)
    assert len(check(history, "--since=HEAD~1")) == 1


@each_budget
def test_advised_maximum_says_that_it_leaves_out_the_records(history, rule):
    history.commit(BUDGETS[rule] | record(build_record()))
    for maximum, advice in ((20, "16, and maybe fewer beside what the snapshot"), (16, "to 6")):
        history.commit(write(build_app("web"), build_autoscaler("web", 1, maximum)))
        assert advice in read_output(history, "check", f"--select={rule}")
    history.commit(write(build_app("web"), build_autoscaler("web", 1, 6)))
    assert check(history) == []


@each_budget
def test_growth_is_told_about_further_pods_of_a_neighbor_only_once(history, rule):
    scaled = write(build_app("web"), build_autoscaler("web", 1, 5))
    history.commit(BUDGETS[rule] | record(build_record()) | scaled)
    for replicas, findings in ((2, 1), (3, 0)):
        history.commit(write(build_app("api", replicas), file="api.yaml"))
        assert len(check(history, "--since=HEAD~1")) == findings


@each_budget
@pytest.mark.parametrize(("age", "findings"), [(29, 1), (31, 0)])
def test_old_records_are_shown_but_do_not_warn(history, rule, age, findings):
    history.commit(BUDGETS[rule] | record(build_record(), age=age) | write(build_app("web", 7)))
    assert len(check(history)) == findings
    assert read_nodes(history)["general"] == ("7Gi", "10Gi")


@pytest.mark.parametrize(("config", "findings"), [("{}", 0), ("fixedNodes: true", 1)])
def test_nodes_need_a_maximum(history, config, findings):
    history.commit({CONFIG: config} | record(build_record()) | write(build_app("web", 7)))
    assert len(check(history)) == findings


def test_pods_that_a_rollout_can_preempt_leave_it_room(history):
    app = build_app("web", 3, "2Gi", rolls=True, priorityClassName="system-cluster-critical")
    history.commit(BUDGETS["QOS815"] | record(build_record()) | write(app))
    assert check(history) == []


def test_snapshot_without_records_adds_nothing(history):
    history.commit(BUDGETS["QOS803"] | record() | write(build_app("web", 7)))
    assert read_quota(history) == read_nodes(history)["general"] == ("7Gi", None)
    assert "RECORDED" not in read_output(history, "explain", "nodes")


@pytest.mark.parametrize(
    "damage",
    [
        {"pods": -1},
        {"pods": True},
        {"each": {MEMORY: "much"}},
        {"each": {MEMORY: "1e400"}},
        {"each": {"memory": "1Gi"}},
        {"each": None},
        {"pools": [["general"]]},
        {"metadata": None},
        {"kind": ["RecordedWorkload"]},
        {"kind": "RecordedQuota"},
        {"source": {}},
        {"priority": "high"},
    ],
)
def test_damaged_record_is_named_and_the_rest_counts(history, damage):
    files = record(build_record("bad") | damage, build_quota({MEMORY: "16Gi"}), build_record())
    history.commit(files | write(build_app("web")))
    assert read_quota(history) == ("1Gi", "10Gi")
    assert f"{FILE}:7: Ignored 1 damaged record" in read_output(history, "check")
    assert history.status("check", "--require-complete") == 0


def test_damaged_record_is_named_beside_another_notice(history):
    files = record(build_record(pods=-1), build_record(), incomplete={"pods": ["shop"]})
    history.commit(files | write(build_app("web")))
    assert "Ignored 1 damaged record" in read_output(history, "check")


def test_total_is_no_lower_bound(history):
    history.commit(BUDGETS["QOS815"] | record(build_record()) | write(build_app("web", 7)))
    assert "they request about 17Gi of memory" in check(history)[0]["message"]


def test_list_of_warnings_has_the_date(history):
    apps = (build_app(name, 1, "3Gi", rolls=True) for name in ("web", "api"))
    history.commit(BUDGETS["QOS803"] | record(build_record(), age=3) | write(*apps))
    output = read_output(history, "check")
    assert output.count("warning QOS803") == 1
    assert days_ago(3) in output


def generate_records(rng):
    for name in rng.sample(["web", "api", "db", "other"], 3):
        fields = {
            "of": rng.choice(["Deployment", "Deployment", "DaemonSet"]),
            "pods": rng.choice([0, 1, 9, 40, "damaged"]),
            "each": {MEMORY: rng.choice(["0", "1Gi", "7Gi", "99Gi"])},
            "perNode": rng.random() < 0.2,
            "autoscaled": rng.sample(["count", "size"], rng.randrange(3)),
            **rng.choice([{}, {"source": "apps.yaml"}]),
        }
        yield build_record(
            name, rng.choice(["RecordedWorkload"] * 3 + ["UnmatchedWorkload"]), **fields
        )
    yield build_record("budget", "RecordedQuota", used={"services": rng.randrange(5)})


@pytest.mark.parametrize("seed", range(10))
def test_no_record_changes_an_exit_status(history, seed):
    rng = random.Random(seed)

    def generate_apps():
        apps = [
            build_app(i, rng.choice([1, 3, 7, 14]), rolls=rng.random() < 0.5)
            for i in ("web", "api")
        ]
        return write(*apps, *map(build_exposure, "abc"[: rng.randrange(4)]))

    severity = rng.choice([{}, {"QOS8": "error"}])
    quota = build_quota({MEMORY: rng.choice(["12Gi", "30Gi"]), "services": 2})
    files = {CONFIG: json.dumps(MAXIMUM | {"rules": {"severity": severity}})}
    files |= write(quota, file="quota.yaml") | generate_apps()
    change, records = generate_apps(), list(generate_records(rng))
    statuses = []
    for recorded in (record(), record(*records)):
        history.commit(files | recorded)
        history.commit(change)
        options = ((), ("--since=HEAD~1",))
        statuses.append([history.status("check", "--require-complete", *i) for i in options])
    assert statuses[0] == statuses[1]
