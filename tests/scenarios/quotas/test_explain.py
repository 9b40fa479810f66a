"""What `explain` says about the room in a quota."""

import json

import pytest

from qoslint.core.schema import validate_json
from tests.builders import build_object
from tests.scenarios.quotas.builders import (
    MEMORY,
    STORAGE,
    URL,
    build_app,
    build_application,
    build_autoscaler,
    build_claim,
    build_ephemeral_volume,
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
        *((name, ["mail/budget", "shop/budget"]) for name in ("budget", "quota/budget")),
        *((name, ["shop/quota"]) for name in ("quota/quota", "shop/quota/quota", "shop/quota")),
        ("quota", ["mail/budget", "shop/budget", "shop/quota"]),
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
    assert "Needs 2Gi of requests.memory, and the namespace at least 5Gi of 8Gi." in text
    assert "`qoslint explain quota/web`" in text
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
    ("second", "shown", "exact"), [("1Gi", "1978Mi", "2073741824"), ("500M", "1500M", "1500000000")]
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
