"""What `diff` and the summary of a change say about the room in a quota."""

import random

import pytest

from qoslint.analysis.budgets import balances
from qoslint.analysis.budgets import quotas as quota_loads
from qoslint.core.escaping import escape_markdown
from qoslint.diff import budgets as budget_changes
from tests.builders import build_object
from tests.scenarios.quotas.builders import (
    CLAIMS,
    MEMORY,
    STORAGE,
    URL,
    build_app,
    build_application,
    build_autoscaler,
    build_batch,
    build_claim,
    build_exposure,
    build_quota,
    build_store,
    dump,
    explain_quotas,
    read_output,
)

HARD = {MEMORY: "8Gi", STORAGE: "50Gi"}
NAMES = ("policy", "web", "db")
QUOTA_FILE, WEB_FILE, DB_FILE = (f"apps/{name}/all.yaml" for name in NAMES)
FILES = {
    "argocd/apps.yaml": dump(*map(build_application, NAMES)),
    QUOTA_FILE: dump(build_quota(HARD)),
    WEB_FILE: dump(build_app("web", 2)),
    DB_FILE: dump(build_store("db", 1, "20Gi", memory="3Gi")),
}
LARGER = {WEB_FILE: dump(build_app("web", 4))}


@pytest.fixture
def shop(history):
    """Commit a namespace whose quota, Deployment and StatefulSet are in three Applications."""
    history.git("remote", "add", "origin", URL)
    return history.commit(FILES)


def record_calls(monkeypatch, module, name):
    """Return a list that gets an item for each call of a function."""
    calls, function = [], getattr(module, name)

    def record(*arguments):
        calls.append(arguments)
        return function(*arguments)

    monkeypatch.setattr(module, name, record)
    return calls


def summarize(history, *arguments):
    return history.run("check", "--since=HEAD~1", "--format=markdown", *arguments).stdout


def format_lines(lines):
    return "<br>".join(map(escape_markdown, lines))


def set_limits(hard):
    return {QUOTA_FILE: dump(build_quota(hard))}


@pytest.mark.parametrize(
    ("files", "lines"),
    [
        pytest.param(
            LARGER,
            [f"{MEMORY}: 5Gi of 8Gi → 7Gi of 8Gi, at most 1Gi left", "Changed by Deployment web"],
            id="replicas",
        ),
        pytest.param(
            {WEB_FILE: ""},
            [f"{MEMORY}: 5Gi of 8Gi → 3Gi of 8Gi, at most 5Gi left", "Changed by Deployment web"],
            id="removal",
        ),
        pytest.param(
            {"apps/web/claim.yaml": dump(build_claim("uploads", "40Gi"))},
            [
                f"{STORAGE}: 20Gi of 50Gi → 60Gi of 50Gi, 10Gi over",
                "Changed by PersistentVolumeClaim uploads",
            ],
            id="claim",
        ),
        pytest.param(
            {"apps/web/hpa.yaml": dump(build_autoscaler("web", 2, 4))},
            [
                f"{MEMORY}: 5Gi of 8Gi, at most 3Gi left; autoscalers can add 0 → 2Gi",
                "Changed by Deployment web",
            ],
            id="autoscaler",
        ),
        pytest.param(
            {WEB_FILE: dump(build_app("web", 2, None))},
            [
                "Not counted: pods that the API server rejects: Deployment web",
                f"{MEMORY}: 5Gi of 8Gi → 3Gi of 8Gi, at most 5Gi left",
                "Changed by Deployment web",
            ],
            id="rejected pod",
        ),
        pytest.param(
            set_limits(HARD | {MEMORY: "6Gi"}),
            [f"{MEMORY}: 5Gi of 8Gi → 5Gi of 6Gi, at most 1Gi left"],
            id="lower limit",
        ),
        pytest.param(
            set_limits(HARD | {"pods": 9}),
            ["pods: the limit is new, 3 of 9, at most 6 left"],
            id="new limit",
        ),
        pytest.param(
            set_limits(HARD | {"count/widgets.example.com": 9}),
            ["count/widgets.example.com: there is a new limit of 9, and its usage is unknown"],
            id="new limit of another kind",
        ),
        pytest.param(
            set_limits({MEMORY: "8Gi"}), [f"{STORAGE}: the limit is removed"], id="no limit"
        ),
    ],
)
def test_diff_and_the_summary_show_the_keys_that_move(shop, files, lines):
    shop.commit(files)

    [change] = shop.changes("HEAD~1")["quotas"]

    assert change["summary"] == lines
    assert " ".join(lines) in read_output(shop, "diff", "HEAD~1")
    assert f"<br>{format_lines(lines)}\n" in shop.diff("HEAD~1", "--format=markdown")
    assert f"<br>{format_lines(lines)}\n" in summarize(shop)


def test_json_has_the_need_and_the_limit_as_quantities(shop):
    [change] = shop.commit(LARGER).changes("HEAD~1")["quotas"]

    [key] = change["keys"]
    figures = [(key[side]["needed"], key[side]["hard"]) for side in ("before", "after")]
    assert figures == [("5Gi", "8Gi"), ("7Gi", "8Gi")]
    assert change["changedBy"] == ["Deployment web"]
    assert shop.diff("HEAD~1").startswith(
        "1 workload changed, 1 unchanged; room changed in 1 quota"
    )


def test_a_change_of_one_service_moves_its_key(shop):
    shop.commit(set_limits(HARD | {"services": 9}))
    for text, figures in (
        (dump(build_exposure("web")), "0 of 9 → 1 of 9"),
        ("", "1 of 9 → 0 of 9"),
    ):
        shop.commit({"apps/web/service.yaml": text})

        [change] = shop.changes("HEAD~1")["quotas"]

        note, key, movers = change["summary"]
        assert note == "Objects that controllers create are not counted."
        assert key.startswith(f"services: {figures}")
        assert movers == "Changed by Service web"
        assert format_lines(change["summary"]) in summarize(shop)
        assert figures in read_output(shop, "diff", "HEAD~1", "--path=apps/web")


def build_recreated(name, replicas):
    app = build_app(name, replicas)
    app["spec"]["strategy"] = {"type": "Recreate"}
    return app


@pytest.mark.parametrize(
    ("fitting", "blocked", "subject"),
    [
        (build_recreated("web", 3), build_app("web", 3), "a rollout of Deployment web"),
        (build_batch("backup", "3Gi"), build_batch("backup", "4Gi"), "CronJob backup"),
        (build_batch("seed", "3Gi", "Job"), build_batch("seed", "4Gi", "Job"), "Job seed"),
        (*(build_batch("up", size, "Job", "pre-upgrade") for size in ("3Gi", "4Gi")), "Job up"),
    ],
)
def test_shows_what_loses_and_regains_its_room(shop, fitting, blocked, subject):
    shop.commit(set_limits({MEMORY: "6Gi"}) | {WEB_FILE: dump(fitting)})
    for obj, line, field in (
        (blocked, f"No room is left for {subject} ({MEMORY})", "losesRoom"),
        (fitting, f"There is room again for {subject} ({MEMORY})", "regainsRoom"),
    ):
        shop.commit({WEB_FILE: dump(obj)})

        [change] = shop.changes("HEAD~1")["quotas"]

        assert change["summary"][1:] == [line]
        assert change[field] == [f"{obj['kind']} {obj['metadata']['name']}"]
        assert line in read_output(shop, "diff", "HEAD~1")
        assert escape_markdown(line) in summarize(shop)


@pytest.mark.parametrize(
    "files",
    [
        pytest.param({"apps/web/backup.yaml": ""}, id="deleted"),
        pytest.param({WEB_FILE: dump(build_app("web", 9))}, id="exceeded"),
        pytest.param(LARGER, id="still without room"),
        pytest.param({WEB_FILE: dump(build_app("web", 2, "1GB"))}, id="beside rejected pods"),
    ],
)
def test_a_job_regains_no_room_if_it_is(shop, files):
    shop.commit({"apps/web/backup.yaml": dump(build_batch("backup", "4Gi"))}).commit(files)
    assert "backup (" not in "".join(
        line for change in shop.changes("HEAD~1")["quotas"] for line in change["summary"]
    )


def test_exceeded_quotas_come_first_and_survive_a_cut(shop):
    roomy = [build_quota({MEMORY: "9Gi"}, f"roomy-{number}") for number in range(60)]
    tight = build_quota({MEMORY: "4Gi"}, "x-old"), build_quota({MEMORY: "6Gi"}, "y-new")
    shop.commit({QUOTA_FILE: dump(*roomy, *tight)}).commit(LARGER)

    names = [change["name"] for change in shop.changes("HEAD~1")["quotas"]]

    assert names[:2] == ["ResourceQuota shop/y-new", "ResourceQuota shop/x-old"]
    for text in (summarize(shop), shop.diff("HEAD~1", "--format=markdown")):
        assert "1Gi over" in text
        assert "3Gi over" in text
        assert text.count("left<br>") < len(roomy)


def test_a_new_notation_or_file_moves_nothing(shop):
    files = {"apps/web/quota.yaml": dump(build_quota(HARD | {MEMORY: 8 * 2**30})), QUOTA_FILE: ""}
    assert shop.commit(files).changes("HEAD~1")["quotas"] == []


@pytest.mark.parametrize("file", [DB_FILE, QUOTA_FILE])
def test_unreadable_input_neither_frees_nor_takes_room(shop, file):
    shop.commit({file: FILES[file] + "{"})
    assert shop.changes("HEAD~1")["quotas"] == []

    shop.commit({file: FILES[file]})
    assert shop.changes("HEAD~1")["quotas"] == []


@pytest.mark.parametrize("limit", ["8GB", "${MEMORY}"])
def test_a_quota_that_cannot_be_evaluated_is_neither_removed_nor_new(shop, limit):
    assert shop.commit(set_limits(HARD | {MEMORY: limit})).changes("HEAD~1")["quotas"] == []
    assert shop.commit(set_limits(HARD)).changes("HEAD~1")["quotas"] == []


def test_an_application_with_a_broken_file_is_named(shop):
    shop.commit({DB_FILE: FILES[DB_FILE].replace('"spec": {', '"spec": [')}).commit(LARGER)

    assert explain_quotas(shop)[0]["notCounted"] == {"unrendered": ["Application argocd/db"]}
    assert "not rendered: Application argocd/db" in summarize(shop)


def test_a_limit_of_a_thousand_digits_has_no_figures(shop):
    shop.commit(set_limits(HARD | {"pods": "1e1000"})).commit(LARGER)

    assert "7Gi of 8Gi" in summarize(shop)
    assert "7Gi (87%)" in read_output(shop, "explain", "budget")
    assert "7Gi of 8Gi" in read_output(shop, "explain", "web")


def test_a_sidecar_of_unknown_size_is_named(shop):
    namespace = build_object("Namespace", "shop", None)
    namespace["metadata"]["labels"] = {"istio-injection": "enabled"}
    shop.commit({"apps/policy/namespace.yaml": dump(namespace)}).commit(LARGER)

    [change] = shop.changes("HEAD~1")["quotas"]

    assert change["notCounted"] == {"additions": ["Deployment web", "StatefulSet db"]}


def test_the_summary_names_an_unrendered_source_that_the_change_does_not_touch(shop):
    chart = {"repoURL": "https://charts.example", "chart": "search", "targetRevision": "1.0.0"}
    shop.commit({"argocd/search.yaml": dump(build_application("search", **chart))}).commit(LARGER)
    assert "not rendered: Application argocd/search" in summarize(shop)


def test_fewer_replicas_do_not_free_their_claims(shop):
    assert "Existing claims" not in summarize(shop.commit(LARGER))
    shop.commit({DB_FILE: dump(build_store("db", 0, "20Gi"))})
    assert "Existing claims keep their size" in summarize(shop)


def test_a_sum_of_claims_with_mixed_units_is_rounded(shop):
    shop.commit({WEB_FILE: dump(build_app("web", 2), build_claim("uploads", "40G"))})
    assert "they need 57.3Gi requests.storage" in summarize(shop)


def test_the_summary_has_no_partial_sum_without_the_rule(shop):
    assert "budget" not in summarize(shop.commit(LARGER), "--ignore=QOS803")


def test_the_hook_adds_up_nothing_for_the_view(shop, monkeypatch):
    sums = record_calls(monkeypatch, balances, "iter_quota_loads")
    shop.repository.write(LARGER)
    shop.git("add", "--all")

    assert "budget" not in shop.run("check", "--staged", "--quiet").output
    assert sums == []


def test_similar_quotas_share_one_sum(shop, monkeypatch):
    comparisons = record_calls(monkeypatch, budget_changes, "_compare_users")
    sums = record_calls(monkeypatch, quota_loads, "count_pod_demand")
    quotas = (build_quota({MEMORY: f"{size}Gi"}, f"up-to-{size}") for size in range(10, 40))
    shop.commit({QUOTA_FILE: dump(*quotas)}).commit(LARGER)

    assert len(shop.changes("HEAD~1")["quotas"]) == 30
    assert (len(sums), len(comparisons)) == (2, 1)


def generate_application(rng, name, namespace):
    """Return the objects of an application by file. An edit takes one file from a second call."""
    size, replicas = f"{rng.randint(1, 9)}Gi", rng.randint(0, 4)
    memory = rng.choice([None, "256Mi", "1G", "1Gi", "2Gi"])
    workloads = (
        build_app(name, replicas, memory, namespace=namespace),
        build_store(name, replicas, size, memory=memory, namespace=namespace),
    )
    autoscaler = build_autoscaler(name, rng.randint(1, 3), rng.randint(3, 6))
    autoscaler["metadata"]["namespace"] = namespace
    return {
        f"apps/{name}/workload.yaml": [rng.choice(workloads)],
        f"apps/{name}/hpa.yaml": rng.choice([[], [autoscaler]]),
        f"apps/{name}/claim.yaml": rng.choice([[], [build_claim(name, size, namespace)]]),
    }


def generate_project(rng):
    files, applications = {}, []
    for namespace in ("shop", "mail"):
        hard = {MEMORY: f"{rng.randint(4, 20)}Gi", STORAGE: f"{rng.randint(9, 60)}Gi"}
        quota = build_quota(hard | {"pods": 20, CLAIMS: 9}, namespace=namespace)
        request = {"memory": rng.choice(["64Mi", "128Mi"])}
        limits = {"limits": [{"type": "Container", "defaultRequest": request}]}
        defaults = build_object("LimitRange", "defaults", namespace, spec=limits)
        files[f"apps/{namespace}/quota.yaml"] = [quota]
        files[f"apps/{namespace}/defaults.yaml"] = rng.choice([[], [defaults], [defaults]])
        applications.append(build_application(namespace, namespace))
        for name in (f"{namespace}-{number}" for number in range(3)):
            files |= generate_application(rng, name, namespace)
            applications.append(build_application(name, namespace))
    return {name: dump(*objects) for name, objects in files.items()}, dump(*applications)


def index_figures(history):
    quotas = explain_quotas(history)
    return {(quota["name"], item["key"]): item for quota in quotas for item in quota["keys"]}


@pytest.mark.parametrize(
    "seed", [0, *(pytest.param(n, marks=pytest.mark.slow) for n in range(1, 13))]
)
def test_the_figures_of_the_gate_equal_those_of_a_full_run(history, seed):
    rng = random.Random(seed)
    files, applications = generate_project(rng)
    if seed % 3 < 2:
        files["argocd/apps.yaml"] = applications
    history.git("remote", "add", "origin", URL)
    after, compared = index_figures(history.commit(files)), 0
    for _ in range(4):
        edits = [item for item in generate_project(rng)[0].items() if item not in files.items()]
        files |= dict(rng.sample(edits, rng.randint(1, 2)))
        before, after = after, index_figures(history.commit(files))

        changes, summary = history.changes("HEAD~1")["quotas"], summarize(history)

        shown = {(item["name"], key["key"]): key for item in changes for key in item["keys"]}
        for name, new in after.items():
            if name in shown:
                assert (shown[name]["before"], shown[name]["after"]) == (before[name], new)
            else:
                assert before[name] | {"rollout": None} == new | {"rollout": None}
        assert summary.count("\n- ResourceQuota") == len(changes)
        for change in changes:
            assert f"<br>{format_lines(change['summary'])}\n" in summary
        compared += len(changes)
    assert compared
