"""What `explain` says about the room in a quota."""

import json
import re

import pytest

from qoslint.core.schema import validate_json
from tests.builders import build_object
from tests.scenarios.quotas.builders import (
    FAST_STORAGE,
    MEMORY,
    STORAGE,
    URL,
    build_app,
    build_application,
    build_autoscaler,
    build_batch,
    build_claim,
    build_ephemeral_volume,
    build_exposure,
    build_quota,
    build_store,
    dump,
    explain_quotas,
    list_needs,
    read_output,
)

QUOTA = build_quota({MEMORY: "8Gi"})
WEB = build_app("web", 2)
CHART = {"repoURL": "https://charts.example", "chart": "search", "targetRevision": "1.0.0"}


def test_shows_the_room_the_rollout_the_autoscalers_and_the_users(history):
    objects = (
        build_quota({MEMORY: "8Gi", STORAGE: "50Gi"}),
        build_app("web", 2, volumes=[build_ephemeral_volume("3Gi")]),
        build_autoscaler("web", 2, 4),
        build_app("api", 1, "512Mi"),
        build_autoscaler("api", 1, 4),
        build_store("db", 2, "20Gi", memory="1536Mi"),
        build_claim("uploads", "5Gi"),
    )
    text = read_output(history.commit({"all.yaml": dump(*objects)}), "explain", "budget")

    assert "requests.memory 5632Mi (68%) 8Gi 2560Mi +1Gi +3584Mi (no room)" in text
    assert "requests.storage 51Gi (102%) 50Gi 1Gi over +3Gi (no room) +6Gi (no room)" in text
    assert "StatefulSet db 2 3Gi Deployment web 2..4 2Gi Deployment api 1..4 512Mi" in text
    assert "StatefulSet db 2 40Gi Deployment web 2..4 6Gi PersistentVolumeClaim uploads 1" in text
    assert "not counted" not in text.lower()


@pytest.mark.parametrize(
    ("name", "found"),
    [
        *((name, ["shop/budget"]) for name in ("shop/budget", "ResourceQuota shop/budget")),
        *((name, ["shop/budget", "mail/budget"]) for name in ("budget", "quota/budget")),
        *((name, ["shop/quota"]) for name in ("quota/quota", "shop/quota/quota", "shop/quota")),
        ("quota", ["shop/budget", "shop/quota", "mail/budget"]),
    ],
)
def test_finds_a_quota_by_name(history, name, found):
    others = build_quota({"pods": 9}, namespace="mail"), build_quota({"pods": 9}, "quota")
    history.commit({"all.yaml": dump(QUOTA, WEB, *others)})

    names = [quota["name"] for quota in explain_quotas(history, name)]

    assert names == [f"ResourceQuota {item}" for item in found]


@pytest.mark.parametrize(
    ("objects", "name", "message"),
    [
        ([WEB], "quota", "no ResourceQuota matches 'quota'; if the quota is in another"),
        ([WEB, QUOTA], "quota/budgt", "no ResourceQuota matches 'quota/budgt'"),
        ([WEB, QUOTA], "wbe", "unknown workload 'wbe'"),
    ],
)
def test_says_what_was_not_found(history, objects, name, message):
    result = history.commit({"all.yaml": dump(*objects)}).run("explain", name)
    assert message in str(result.exception) + result.output


def test_a_workload_wins_over_a_quota_and_gives_its_share_of_the_fullest_key(history):
    quotas = build_quota({MEMORY: "8Gi", "pods": 99}, "web"), build_quota({MEMORY: "9Gi"})
    history.commit({"all.yaml": dump(*quotas, WEB, build_app("db", 3))})

    text = read_output(history, "explain", "web")
    document = json.loads(history.run("explain", "web", "--format=json").stdout)

    assert text.count("Quota:") == 1
    assert (
        "For requests.memory, this workload needs 2Gi. Together, the users of shop/web need at "
        "least 5Gi of 8Gi. See `qoslint explain shop/quota/web`."
    ) in text
    assert list(validate_json(document, "explain")) == []
    share = document["pods"][0]["quotaShare"]
    assert (share["needed"], share["total"]["needed"]) == ("2Gi", "5Gi")


def test_quotas_that_differ_in_scope_or_keys_have_their_own_sums(history):
    scope = {"scopeName": "PriorityClass", "operator": "In", "values": ["gold"]}
    objects = (
        QUOTA,
        build_quota({MEMORY: "9Gi"}, "larger"),
        build_quota({"pods": 9}, "pods"),
        build_quota({MEMORY: "8Gi"}, "gold", scopeSelector={"matchExpressions": [scope]}),
        build_object("PriorityClass", "gold", None, "scheduling.k8s.io/v1", value=9),
        build_app("db", 3, priorityClassName="gold"),
    )
    quotas = explain_quotas(history.commit({"all.yaml": dump(*objects, WEB)}))

    left = {quota["name"].partition("/")[2]: quota["keys"][0]["left"] for quota in quotas}
    assert left == {"budget": "3Gi", "larger": "4Gi", "pods": "4", "gold": "5Gi"}
    assert [quota["notCounted"] for quota in quotas] == [{}] * 4


def test_a_job_is_listed_but_not_needed(history):
    job = build_app("migrate", None, "7Gi", kind="Job", restartPolicy="Never")
    del job["spec"]["selector"]
    history.commit({"all.yaml": dump(QUOTA, WEB, job)})

    [quota] = explain_quotas(history)

    assert list_needs(quota) == {MEMORY: "2Gi"}
    assert [(job["name"], job["usage"]) for job in quota["jobs"]] == [
        ("Job migrate", {MEMORY: "7Gi"})
    ]
    assert "they need 9Gi" in read_output(history, "check")


@pytest.mark.parametrize(
    ("obj", "omissions", "heading"),
    [
        (build_app("bad", 1, None), {"rejected": ["Deployment bad"]}, "Incomplete"),
        (build_app("api", 1, "${SIZE}"), {"unknown": ["Deployment api"]}, "Incomplete"),
        (build_app("api", "${COUNT}"), {"unknown": ["Deployment api"]}, "Incomplete"),
        (build_app("logs", None, kind="DaemonSet"), {"nodes": ["DaemonSet logs"]}, "Not counted"),
    ],
)
def test_what_is_not_counted_comes_before_the_figures(history, obj, omissions, heading):
    history.commit({"all.yaml": dump(QUOTA, WEB, obj)})

    [quota] = explain_quotas(history)
    text = read_output(history, "explain", "budget")

    assert quota["notCounted"] == omissions
    assert text.index(heading) < text.index(obj["metadata"]["name"], 40) < text.index("NEEDED")


@pytest.mark.parametrize("bounds", [("${MIN}", 4), (2, "${MAX}")])
def test_a_workload_with_an_unknown_bound_of_its_autoscaler_is_named(history, bounds):
    history.commit({"all.yaml": dump(QUOTA, WEB, build_autoscaler("web", *bounds))})
    assert explain_quotas(history)[0]["notCounted"] == {"unknown": ["Deployment web"]}


def test_names_only_the_unrendered_sources_of_the_namespace(history):
    history.git("remote", "add", "origin", URL)
    charts = build_application("search", **CHART), build_application("ingress", "edge", **CHART)
    template = build_application("{{name}}", **CHART)
    spec = {"generators": [{"list": {"elements": [{"name": "cache"}]}}], "template": template}
    generator = build_object("ApplicationSet", "all", "argocd", "argoproj.io/v1alpha1", spec=spec)
    files = {
        "argocd/apps.yaml": dump(build_application("web"), generator, *charts),
        "apps/web/all.yaml": dump(QUOTA, WEB),
    }
    [quota] = explain_quotas(history.commit(files))
    assert quota["notCounted"] == {
        "unrendered": ["Application argocd/cache", "Application argocd/search"]
    }


def test_names_an_unrendered_source_that_states_no_namespace(history):
    history.git("remote", "add", "origin", URL)
    search = build_application("search", **CHART)
    del search["spec"]["destination"]["namespace"]
    files = {
        "argocd/apps.yaml": dump(build_application("web"), search),
        "apps/web/all.yaml": dump(QUOTA, WEB),
    }
    [quota] = explain_quotas(history.commit(files))
    assert quota["notCounted"] == {"unrendered": ["Application argocd/search"]}


def test_the_usage_of_a_quota_that_a_script_applies_is_unknown(history):
    history.git("remote", "add", "origin", URL)
    files = {
        "argocd/apps.yaml": dump(build_application("web")),
        "apps/web/web.yaml": dump(WEB),
        "platform/quota.yaml": dump(QUOTA),
    }
    [quota] = explain_quotas(history.commit(files))
    text = read_output(history, "explain", "budget")

    assert quota["keys"] == [{"key": MEMORY, "hard": "8Gi"}]
    assert quota["notCounted"] == {"possible": ["Deployment web"]}
    assert "its usage is unknown" in text
    assert "8Gi" not in text


def test_a_quota_for_claims_that_a_script_applies_names_its_possible_users(history):
    history.git("remote", "add", "origin", URL)
    files = {
        "argocd/apps.yaml": dump(build_application("db")),
        "apps/db/db.yaml": dump(build_store("db", 1, "8Gi")),
        "platform/all.yaml": dump(build_quota({STORAGE: "10Gi"}), build_claim("a", "1Gi")),
    }
    [quota] = explain_quotas(history.commit(files))
    assert quota["notCounted"] == {"possible": ["StatefulSet db"]}


def test_a_key_is_unknown_if_only_uncertain_replicas_use_it(history):
    [quota] = explain_quotas(history.commit({"all.yaml": dump(QUOTA, build_app("api", "${N}"))}))
    assert list_needs(quota) == {MEMORY: None}


@pytest.mark.parametrize(
    ("objects", "omissions"),
    [
        pytest.param([build_app("api")], {"possible": ["Deployment api"]}, id="other workloads"),
        pytest.param([build_app("api"), WEB], {}, id="the same workload"),
        pytest.param([build_app("api"), build_quota({"pods": 9}, "own")], {}, id="its own quota"),
    ],
)
def test_a_guessed_environment_may_be_part_of_another(history, objects, omissions):
    files = {"envs/platform/all.yaml": dump(QUOTA, WEB), "envs/dev/all.yaml": dump(*objects)}
    [quota] = explain_quotas(history.commit(files), "budget")
    assert quota["notCounted"] == omissions


def test_a_shared_quota_is_shown_only_where_it_is_used(history):
    files = {
        "platform/quota.yaml": dump(QUOTA),
        "envs/prod/web.yaml": dump(WEB),
        "envs/dev/web.yaml": dump(build_app("web", namespace="shop-dev")),
    }
    assert [quota["cluster"] for quota in explain_quotas(history.commit(files))] == ["prod"]


@pytest.mark.parametrize(
    ("second", "shown", "exact"), [("1Gi", "1978Mi", "2073741824"), ("500M", "1500M", "1500M")]
)
def test_text_rounds_a_sum_of_mixed_units(history, second, shown, exact):
    history.commit({"all.yaml": dump(QUOTA, build_app("a", 1, "1G"), build_app("b", 1, second))})

    assert f"requests.memory {shown} (" in read_output(history, "explain", "budget")
    assert list_needs(*explain_quotas(history)) == {MEMORY: exact}


def test_a_long_list_is_cut_unless_verbose(history):
    apps = (build_app(f"app-{size}", 1, f"{size}Mi") for size in range(101, 113))
    history.commit({"all.yaml": dump(QUOTA, *apps)})

    assert "app-103 1 103Mi and 2 more." in read_output(history, "explain", "budget")
    assert "app-101 1 101Mi" in read_output(history, "explain", "budget", "-v")


def test_huge_numbers_are_an_excess(history):
    objects = build_quota({STORAGE: "1Gi", "pods": 1}), build_store("db", 2**31 - 1, "7Ei")
    text = read_output(history.commit({"all.yaml": dump(*objects)}), "explain", "budget")
    assert text.count(" over ") == 2


def test_the_hint_of_a_workload_leads_to_its_quota_alone(history):
    other = build_quota({MEMORY: "8Gi"}, namespace="mail")
    history.commit({"all.yaml": dump(QUOTA, other, build_app("web", 9))})

    text = read_output(history, "explain", "web")
    [name] = re.findall(r"See `qoslint explain (\S+)`", text)

    assert "at least 9Gi of 8Gi, which is 1Gi over." in text
    assert [item["name"] for item in explain_quotas(history, name)] == ["ResourceQuota shop/budget"]


@pytest.mark.parametrize("name", ["quota", "shop/quota", "quota-7d9c5b6f4-x2k4p"])
def test_a_workload_wins_even_if_it_is_called_quota(history, name):
    history.commit({"all.yaml": dump(QUOTA, build_app("quota"))})
    assert read_output(history, "explain", name).startswith("Deployment shop/quota QoS class")


@pytest.mark.parametrize("others", [[], [QUOTA]], ids=["alone", "beside another"])
@pytest.mark.parametrize("name", ["quota", "disk", "shop/quota/disk"])
@pytest.mark.parametrize(
    ("limit", "reason"),
    [
        ("${DISK}", "it has a placeholder in spec.hard[requests.storage]"),
        ("4GB", "rejects this quota because of spec.hard[requests.storage]"),
    ],
)
def test_names_a_quota_that_it_cannot_read(history, others, name, limit, reason):
    history.commit(
        {"all.yaml": dump(WEB, *others), "disk.yaml": dump(build_quota({STORAGE: limit}, "disk"))}
    )

    text = read_output(history, "explain", name)
    document = json.loads(history.run("explain", name, "--format=json").stdout)

    assert "ResourceQuota shop/disk (disk.yaml:10)" in text
    assert reason in text
    assert "another repository" not in text
    assert list(validate_json(document, "quota")) == []
    assert [item["name"] for item in document["unreadable"]] == ["ResourceQuota shop/disk"]


def test_the_reason_quotes_no_value(history):
    history.commit({"all.yaml": dump(build_quota({"DB_PASSWORD": "hunter2-long"}), WEB)})
    assert "hunter2" not in read_output(history, "explain", "quota", "-v")


@pytest.mark.parametrize(
    ("claim", "reason"),
    [
        (build_claim("uploads", "30GB", storageClassName="fast"), "rejectedSizes"),
        (build_claim("uploads", "${SIZE}", storageClassName="fast"), "claims"),
        (build_claim("uploads", "1Gi", storageClassName="${CLASS}"), "storageClasses"),
    ],
)
def test_names_a_claim_that_it_cannot_read(history, claim, reason):
    history.commit({"all.yaml": dump(build_quota({FAST_STORAGE: "9Gi"}), WEB, claim)})

    [quota] = explain_quotas(history)

    assert quota["notCounted"] == {reason: ["PersistentVolumeClaim uploads"]}
    assert list_needs(quota) == {FAST_STORAGE: None}


@pytest.mark.parametrize(
    "files",
    [
        {"app/kustomization.yaml": "resources: [quota.yaml, missing.yaml]\n"},
        {"app/all.yaml": dump(QUOTA).replace('"spec": {', '"spec": [')},
    ],
)
def test_does_not_suggest_another_repository_if_input_is_broken(history, files):
    result = history.commit({"web.yaml": dump(WEB)} | files).run("explain", "quota")
    message = str(result.exception) + result.output

    assert "it may be in the input that was not checked" in message
    assert "another repository" not in message


@pytest.mark.parametrize(
    ("objects", "needs"),
    [
        pytest.param([WEB], ["2Gi", "0", "0", "0"], id="certain"),
        pytest.param([build_app("api", "${N}")], [None, None, "0", "0"], id="unknown pods"),
        pytest.param(
            [build_app("logs", None, kind="DaemonSet")], ["1Gi", "0", "0", "0"], id="nodes"
        ),
        pytest.param([WEB, build_claim("a", "${SIZE}")], ["2Gi", "0", None, "0"], id="claim"),
        pytest.param([], [None] * 4, id="no workloads in the repository"),
    ],
)
def test_a_key_is_zero_unless_something_of_its_kind_is_left_out(history, objects, needs):
    hard = {MEMORY: "8Gi", "requests.example.com/gpu": 1, STORAGE: "9Gi", "services": 3}
    [quota] = explain_quotas(history.commit({"all.yaml": dump(build_quota(hard), *objects)}))
    assert list_needs(quota) == dict(zip(hard, needs, strict=True))


@pytest.mark.parametrize(
    ("size", "limit", "figures"),
    [
        ("30G", "100G", "60G (60%) 100G 40G"),
        ("6144M", "32768M", "12288M (37%) 32768M 20480M"),
        ("30Gi", "100Gi", "60Gi (60%) 100Gi 40Gi"),
        ("750Ki", "5000Ki", "1500Ki (30%) 5000Ki 3500Ki"),
        ("512Mi", "1.2Gi", "1Gi (83%) 1229Mi 205Mi"),
    ],
)
def test_sizes_keep_their_unit(history, size, limit, figures):
    history.commit({"all.yaml": dump(build_quota({STORAGE: limit}), build_store("db", 2, size))})
    assert f"{STORAGE} {figures} " in read_output(history, "explain", "budget")


def test_several_quotas_open_with_the_fullest_and_share_one_legend(history):
    quotas = (
        build_quota({MEMORY: "8Gi", "services.loadbalancers": 0}, "alpha"),
        build_quota({MEMORY: "4GB"}, "broken"),
        build_quota({MEMORY: "8Gi"}, "empty", "mail"),
        build_quota({"pods": 2}, "full"),
        build_quota({"pods": 9, MEMORY: "2047Mi"}, "zulu"),
    )
    text = read_output(history.commit({"all.yaml": dump(*quotas, WEB)}), "explain", "quota")

    assert text.startswith(
        "QUOTA FULLEST KEY NEEDED HARD LEFT "
        "shop/zulu requests.memory 2Gi (100%) 2047Mi 1Mi over "
        "shop/full pods 2 (100%) 2 0 "
        "shop/alpha requests.memory 2Gi (25%) 8Gi 6Gi "
        "mail/empty - unknown - - "
        "shop/broken - unreadable - - "
        "ResourceQuota shop/zulu"
    )
    assert text.count("NEEDED is a minimum") == 1


def test_the_overview_names_the_environment_and_marks_an_incomplete_sum(history):
    files = {
        "envs/dev/all.yaml": dump(QUOTA, WEB, build_app("api", "${N}")),
        "envs/prod/all.yaml": dump(QUOTA, build_app("web", 4)),
    }
    text = read_output(history.commit(files), "explain", "quota")

    assert "shop/budget prod requests.memory 4Gi (50%) 8Gi 4Gi shop/budget * dev " in text
    assert "A quota with * may have users that are not counted." in text


def test_lists_the_counted_objects(history):
    quota = build_quota({"services": 5, "services.loadbalancers": 1, "configmaps": 9})
    services = build_exposure("api"), build_exposure("web", "LoadBalancer")
    history.commit({"all.yaml": dump(quota, WEB, *services)})

    [explained] = explain_quotas(history)
    text = read_output(history, "explain", "budget")

    assert [item["name"] for item in explained["objects"]] == ["Service api", "Service web"]
    assert "services 2 (40%) 5 3" in text
    assert "services Service api and Service web" in text
    assert "services.loadbalancers Service web" in text
    assert "Objects that controllers create are not counted." in text


@pytest.mark.parametrize(
    ("jobs", "marked"),
    [
        ([build_batch("a", "7Gi"), build_batch("b", "6Gi")], ["CronJob a"]),
        ([build_batch("a", "4Gi"), build_batch("b", "4Gi")], []),
        ([build_batch("a", "7Gi", "Job", "post-upgrade")], ["Job a"]),
        ([build_batch("a", "7Gi", "Job", "post-delete")], []),
        ([build_batch("a", "4Gi", "Job"), build_batch("b", "4Gi", "Job")], ["Job a", "Job b"]),
        ([build_batch("a", "6Gi", "Job")], []),
    ],
)
def test_marks_a_job_if_the_rule_finds_no_room_for_it(history, jobs, marked):
    history.commit({"all.yaml": dump(QUOTA, WEB, *jobs)})

    [quota] = explain_quotas(history)

    assert [job["name"] for job in quota["jobs"] if job.get("noRoomIn") == MEMORY] == marked
    assert read_output(history, "explain", "budget").count("(no room)") == len(marked)
    assert ("QOS803" in read_output(history, "check", "--select=QOS803")) == bool(marked)


def test_long_names_and_keys_fit_80_columns_without_a_cut(history, monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")
    name = "payments-reconciliation-service-for-partners"
    hard = {MEMORY: "11000Mi", "limits.memory": "12000Mi", "count/configmaps": 9}
    volume = build_ephemeral_volume("1001Gi", storageClassName="fast")
    objects = (
        build_quota(hard | {FAST_STORAGE: "2001Gi", STORAGE: "9Ti"}, name),
        build_quota({MEMORY: "7501Mi"}),
        build_app(name, 3, "3001Mi", volumes=[volume]),
        build_autoscaler(name, 3, 40),
        build_batch(name, "3001Mi"),
        *(build_object("ConfigMap", f"{name[:20]}-{number}") for number in range(4)),
    )
    output = history.commit({"all.yaml": dump(*objects)}).run("explain", "quota").stdout

    assert max(map(len, output.splitlines())) <= 80
    assert "…" not in output.replace("fast…/", "")
