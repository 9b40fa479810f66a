"""A repair, a suspended build or a new `exclude` is no growth, and excuses no other edit."""

import json

import pytest

from tests.builders import build_container
from tests.project import builders as flux
from tests.scenarios.budgets.builders import (
    BLOCKED,
    QUOTA_FILE,
    WARNED,
    build_scaled_object,
    find_excesses,
    format_app,
    judge,
    limit_memory,
    read_edit,
)
from tests.scenarios.quotas.builders import (
    MEMORY,
    STORAGE,
    URL,
    build_application,
    build_exposure,
    build_quota,
    build_store,
    dump,
)

WEB, KUSTOMIZATION = "apps/web/web.yaml", "apps/web/kustomization.yaml"
REPAIR = {KUSTOMIZATION: "resources: [web.yaml]\n"}
APPLICATIONS = (
    build_application("web"),
    build_application("other"),
    build_application("platform", repoURL=URL, path="platform"),
)


def break_web(replicas):
    """Return a project with one pod beside those of web, whose build fails."""
    return {
        "argocd/apps.yaml": dump(*APPLICATIONS),
        "platform/service.yaml": dump(build_exposure("platform")),
        "apps/other/other.yaml": format_app("other"),
        KUSTOMIZATION: "resources: [wep.yaml]\n",
        WEB: format_app("web", replicas),
    }


@pytest.mark.parametrize(
    ("replicas", "edit", "is_blocked"),
    [
        (9, {}, False),
        (9, {WEB: format_app("web", 9).replace("app:1", "app:2")}, False),
        (9, {WEB: format_app("web", 8)}, False),
        (9, {WEB: format_app("web", 20)}, False),
        (2, {WEB: format_app("web", 20)}, True),
        (2, {WEB: format_app("web", 2, "4Gi")}, True),
        (7, {"apps/other/other.yaml": format_app("other", 2)}, True),
        (9, {"apps/other/other.yaml": format_app("other", 2)}, False),
        (9, {"apps/other/other.yaml": format_app("other", 9)}, True),
    ],
)
def test_repair_is_judged_by_the_other_edits(history, budget, replicas, edit, is_blocked):
    history.commit(limit_memory(budget) | break_web(replicas)).commit(REPAIR | edit)
    assert (judge(history) == BLOCKED) is is_blocked


@pytest.mark.parametrize(("memory", "is_blocked"), [("16Gi", True), ("9Gi", False)])
def test_repair_does_not_excuse_a_lower_quota(history, memory, is_blocked):
    history.commit(limit_memory("quota", memory) | break_web(9))
    assert (judge(history.commit(limit_memory("quota") | REPAIR)) == BLOCKED) is is_blocked


def test_repair_beside_smaller_nodes_blocks_nothing(history):
    history.commit(limit_memory("nodes", "16Gi") | break_web(9))
    assert judge(history.commit(limit_memory("nodes") | REPAIR)) != BLOCKED


def test_repair_does_not_excuse_a_new_quota(history):
    assert judge(history.commit(break_web(9)).commit(limit_memory("quota") | REPAIR)) == BLOCKED


@pytest.mark.parametrize(
    ("before", "after", "is_blocked"),
    [("8Gi", "8Gi", False), ("4Gi", "8Gi", False), ("16Gi", "8Gi", True)],
)
def test_quota_in_the_repaired_build_is_not_new(history, before, after, is_blocked):
    def write_quota(memory):
        return {"apps/web/quota.yaml": dump(build_quota({MEMORY: memory}))}

    history.commit(break_web(9) | write_quota(before))
    history.commit({KUSTOMIZATION: "resources: [web.yaml, quota.yaml]\n"} | write_quota(after))
    assert (judge(history) == BLOCKED) is is_blocked


@pytest.mark.parametrize(("before", "expected"), [(9, WARNED), (2, BLOCKED)])
def test_file_with_a_syntax_error_shows_its_numbers(history, budget, before, expected):
    broken = format_app("web", before).replace('"kind":', '"kind"')
    history.commit(limit_memory(budget) | break_web(9) | REPAIR | {WEB: broken})
    assert judge(history.commit({WEB: format_app("web", 20)})) == expected


def test_adding_the_missing_file_is_only_a_repair(history, budget):
    files = limit_memory(budget) | break_web(9)
    web = files.pop(WEB)
    assert judge(history.commit(files).commit({"apps/web/wep.yaml": web})) == WARNED


def test_repair_does_not_excuse_an_added_patch(history, budget):
    broken = {KUSTOMIZATION: "resources: [wep.yaml]\nnamespace: shop\n"}
    history.commit(limit_memory(budget) | break_web(2) | broken)
    [finding] = find_excesses(history.commit(override_replicas("web.yaml", 20)))
    assert (finding["severity"], read_edit(history, finding)[1]) == ("error", "count: 20")


def override_replicas(resource, count=None):
    replicas = f"replicas:\n- name: web\n  count: {count}\n" if count else ""
    return {KUSTOMIZATION: f"resources: [{resource}]\nnamespace: shop\n{replicas}"}


@pytest.mark.parametrize(("before", "after", "is_blocked"), [(None, 9, False), (2, None, True)])
def test_repair_is_judged_by_what_an_override_replaces(history, budget, before, after, is_blocked):
    history.commit(limit_memory(budget) | break_web(20) | override_replicas("wep.yaml", before))
    assert (judge(history.commit(override_replicas("web.yaml", after))) == BLOCKED) is is_blocked


@pytest.mark.parametrize(("before", "is_blocked"), [(2, True), (9, False)])
def test_renaming_the_file_is_a_repair_too(history, budget, before, is_blocked):
    history.commit(limit_memory(budget) | break_web(before))
    history.commit({"apps/web/wep.yaml": format_app("web", 9)}, WEB)
    assert (judge(history) == BLOCKED) is is_blocked


def test_repair_does_not_excuse_a_new_workload(history, budget):
    history.commit(limit_memory(budget) | break_web(7))
    files = {KUSTOMIZATION: "resources: [web.yaml, api.yaml]\n"}
    assert judge(history.commit(files | {"apps/web/api.yaml": format_app("api")})) == BLOCKED


def test_amount_that_adds_nothing_to_an_old_excess_blocks_no_repair(history, budget):
    history.commit(limit_memory(budget) | break_web(9))
    setup = build_container("setup", {"memory": "512Mi"})
    history.commit(REPAIR | {WEB: format_app("web", 9, initContainers=[setup])})
    assert judge(history) != BLOCKED


def test_repair_on_the_line_of_a_number_blocks_nothing(history, budget):
    broken = format_app("web", 9).replace('"replicas": 9', '"replicas" 9')
    history.commit(limit_memory(budget) | break_web(9) | REPAIR | {WEB: broken})
    assert judge(history.commit({WEB: format_app("web", 9)})) != BLOCKED


@pytest.mark.parametrize(("replicas", "expected"), [(2, BLOCKED), (9, WARNED)])
def test_repair_of_a_chart_is_judged_by_its_values(history, budget, replicas, expected):
    template = format_app("web", 77).replace("77", "{{ .Values.replicaCount }}")
    files = limit_memory(budget) | break_web(1)
    del files[KUSTOMIZATION], files[WEB]
    files["apps/web/Chart.yaml"] = "apiVersion: v2\nname: web\nversion: 1.0.0\n"
    files["apps/web/templates/web.yaml"] = template + "{{ end }}"
    history.commit(files | {"apps/web/values.yaml": f"replicaCount: {replicas}\n"})
    repaired = {"apps/web/templates/web.yaml": template}
    assert (
        judge(history.commit(repaired | {"apps/web/values.yaml": "replicaCount: 20\n"})) == expected
    )


def test_repair_does_not_excuse_more_claims(history):
    files = break_web(1) | {QUOTA_FILE: dump(build_quota({STORAGE: "50Gi"}))}
    history.commit(files | {WEB: dump(build_store("web", 2, "10Gi"))})
    assert judge(history.commit(REPAIR | {WEB: dump(build_store("web", 6, "10Gi"))})) == BLOCKED


LEGACY = {"web/web.yaml": format_app("web", 6), "legacy/old.yaml": format_app("old", 3)}


@pytest.mark.parametrize("trusted", [[], ["--config-from=HEAD~1"]])
@pytest.mark.parametrize("exclude", [[], ["docs/"]])
def test_checking_an_excluded_directory_blocks_nothing(history, budget, exclude, trusted):
    history.commit(limit_memory(budget, exclude=["legacy/"]) | LEGACY)
    history.commit(limit_memory(budget, exclude=exclude))
    assert judge(history, *trusted) in ([WARNED, []] if trusted else [WARNED])


@pytest.mark.parametrize(
    "edit", [{"web/web.yaml": format_app("web", 8)}, {"legacy/old.yaml": format_app("old", 3)}]
)
def test_checking_an_excluded_directory_excuses_no_growth(history, budget, edit):
    files = LEGACY | {"legacy/old.yaml": format_app("old", 1)}
    history.commit(limit_memory(budget, exclude=["legacy/"]) | files)
    assert judge(history.commit(limit_memory(budget) | edit)) == BLOCKED


@pytest.mark.parametrize(
    ("stated", "minimum", "before", "after"), [(1, 9, ["keda/"], []), (9, 1, [], ["keda/"])]
)
def test_excluding_or_checking_an_autoscaler_only_warns(
    history, budget, stated, minimum, before, after
):
    files = {"web/web.yaml": format_app("web", stated)}
    files["keda/web.yaml"] = dump(build_scaled_object("web", minimum))
    history.commit(limit_memory(budget, exclude=before) | files)
    assert judge(history.commit(limit_memory(budget, exclude=after))) == WARNED


def test_checking_an_excluded_quota_only_warns(history):
    history.commit(limit_memory("quota", exclude=["platform/"]) | LEGACY)
    assert judge(history.commit(limit_memory("quota"))) == WARNED


@pytest.mark.parametrize(("is_new", "expected"), [(False, WARNED), (True, BLOCKED)])
def test_listing_a_directory_blocks_only_if_that_is_new(history, budget, is_new, expected):
    def list_paths(*paths):
        files = limit_memory(budget) | {"platform/service.yaml": dump(build_exposure("platform"))}
        cluster = json.loads(files[".qoslint.yaml"]) | {"name": "prod", "paths": paths}
        return files | {".qoslint.yaml": json.dumps({"clusters": [cluster]})}

    before = {"web/web.yaml": LEGACY["web/web.yaml"]} if is_new else LEGACY
    history.commit(list_paths("platform", "web") | before)
    assert judge(history.commit(list_paths("platform", "web", "legacy") | LEGACY)) == expected


def deploy(name, **fields):
    return {f"clusters/prod/{name}.yaml": flux.flux_kustomization(name, name, **fields)}


@pytest.fixture
def blue(history, budget):
    """Commit a Flux project in which blue takes 6Gi."""
    files = {"clusters/prod/source.yaml": flux.GIT_REPOSITORY, "blue/a.yaml": format_app("blue", 6)}
    files["platform/service.yaml"] = dump(build_exposure("platform"))
    history.git("remote", "add", "origin", flux.URL)
    return history.commit(limit_memory(budget) | files | deploy("blue") | deploy("platform"))


GREEN = {"green/a.yaml": format_app("green", 6)}


def test_adding_and_resuming_a_suspended_build_both_warn(blue):
    [finding] = find_excesses(blue.commit(GREEN | deploy("green", suspend=True)))
    assert (finding["severity"], "suspended" in json.dumps(finding)) == ("warning", True)
    [finding] = find_excesses(blue.commit(deploy("green")))
    assert (finding["severity"], finding["edit"]["file"]) == ("warning", "clusters/prod/green.yaml")


def test_new_suspended_build_excuses_no_other_growth(blue):
    blue.commit(GREEN | deploy("green", suspend=True) | {"blue/a.yaml": format_app("blue", 9)})
    [finding] = find_excesses(blue)
    assert (finding["severity"], finding["edit"]["file"]) == ("error", "blue/a.yaml")


def test_build_that_was_suspended_earlier_keeps_its_room(blue):
    blue.commit(deploy("blue", suspend=True)).commit(GREEN | deploy("green"))
    assert judge(blue) == BLOCKED


def test_adding_and_resuming_a_suspended_release_both_warn(blue):
    chart = flux.chart("charts/web") | {"charts/web/templates/more.yaml": format_app("green", 6)}
    blue.commit(chart | {"blue/release.yaml": flux.helm_release("web", suspend=True)})
    assert "error" not in judge(blue)
    assert judge(blue.commit({"blue/release.yaml": flux.helm_release("web")})) == WARNED
