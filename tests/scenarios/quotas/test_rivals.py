"""Quotas that look alike but count different things, and users that only seem to be missing."""

import pytest

from tests.scenarios.diff.builders import check
from tests.scenarios.quotas.builders import (
    MEMORY,
    STORAGE,
    URL,
    build_app,
    build_application,
    build_claim,
    build_quota,
    dump,
    explain_quotas,
    list_needs,
)


def build_chart(name, *objects):
    return {
        f"charts/{name}/Chart.yaml": f"{{apiVersion: v2, name: {name}, version: 1.0.0}}",
        f"charts/{name}/templates/all.yaml": dump(*objects),
    }


def build_storage_chart(name, size):
    """Return a chart with one claim, and with a quota of 10Gi whose name every chart uses."""
    quota = build_quota({STORAGE: "10Gi"}, namespace=None)
    return build_chart(name, quota, build_claim(name, size, namespace=None))


def list_severities(history, *arguments):
    status, report = check(history, *arguments)
    severities = [item["severity"] for item in report["findings"] if item["rule"] == "QOS803"]
    assert status == ("error" in severities)
    return severities


@pytest.mark.parametrize(("grown", "other"), [("a", "b"), ("b", "a")])
@pytest.mark.parametrize(
    ("size_before", "other_size", "is_blocked"),
    [
        pytest.param("5Gi", "20Gi", True, id="only the namesake was exceeded"),
        pytest.param("20Gi", "5Gi", False, id="only the namesake had room"),
    ],
)
def test_the_gate_compares_a_quota_with_that_of_its_own_chart(
    history, grown, other, size_before, other_size, is_blocked
):
    history.commit(build_storage_chart(grown, size_before) | build_storage_chart(other, other_size))
    # The other chart is edited too, so that both are loaded.
    edited = build_storage_chart(other, other_size) | {f"charts/{other}/values.yaml": "a: 1"}
    history.commit(build_storage_chart(grown, "30Gi") | edited)

    assert ("error" in list_severities(history, "--since=HEAD~1")) == is_blocked


@pytest.mark.parametrize(("deleted", "kept"), [("a", "b"), ("b", "a")])
def test_diff_compares_a_quota_with_that_of_its_own_chart(history, deleted, kept):
    chart = build_storage_chart(deleted, "1Gi")
    history.commit(chart | build_storage_chart(kept, "2Gi"))
    history.commit(build_storage_chart(kept, "3Gi"), *chart)

    needs = set()
    for change in history.changes("HEAD~1")["quotas"]:
        [key] = change["keys"]
        needs.add(tuple(key[side] and key[side]["needed"] for side in ("before", "after")))
    assert needs == {("2Gi", "3Gi"), ("1Gi", None)}


@pytest.mark.parametrize("names", [("a", "b"), ("b", "a")])
def test_a_quota_without_a_namespace_does_not_share_the_sum_of_one_that_states_it(history, names):
    stated, unstated = names
    quotas = {
        stated: build_quota({STORAGE: "10Gi"}, stated, "default"),
        unstated: build_quota({STORAGE: "10Gi"}, unstated, None),
    }
    claim = build_claim("data", "2Gi", "default")
    history.commit({"all.yaml": dump(quotas["a"], quotas["b"], claim)})

    needs = {name: list_needs(*explain_quotas(history, name)) for name in names}
    assert needs == {stated: {STORAGE: "2Gi"}, unstated: {STORAGE: None}}


@pytest.mark.parametrize("names", [("a", "b"), ("b", "a")])
def test_a_quota_that_another_chart_replaces_does_not_share_the_sum_of_its_neighbor(history, names):
    replaced, shared = names
    quotas = (build_quota({MEMORY: "8Gi"}, name) for name in sorted(names))
    own_quota = build_quota({MEMORY: "9Gi"}, replaced)
    history.commit(
        {"platform/all.yaml": dump(*quotas, build_app("web"))}
        | build_chart("api", own_quota, build_app("api", memory="2Gi"))
    )

    by_limit = {quota["keys"][0]["hard"]: quota for quota in explain_quotas(history, replaced)}
    assert list_needs(by_limit["8Gi"]) == {MEMORY: "1Gi"}
    assert list_needs(*explain_quotas(history, shared)) == {MEMORY: "3Gi"}


@pytest.mark.parametrize(("resource", "severities"), [("claim", []), ("other", ["warning"])])
def test_a_claim_that_an_unbuilt_kustomization_refers_to_does_not_count(
    history, resource, severities
):
    """A Component is not built alone. It may patch a claim from outside its directory."""
    header = "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n"
    files = {
        "quota.yaml": dump(build_quota({STORAGE: "5Gi"})),
        "claim.yaml": dump(build_claim("data", "9Gi")),
        "other.yaml": dump(build_claim("other", "1Gi")),
        "app/kustomization.yaml": f"{header}resources: [../{resource}.yaml]",
    }
    assert list_severities(history.commit(files), "--select=QOS803") == severities


def test_an_application_at_another_revision_is_counted_and_not_called_unrendered(history):
    history.git("remote", "add", "origin", URL)
    pinned = build_application("old", repoURL=URL, path="apps/old", targetRevision="v1.0.0")
    files = {
        "argocd/apps.yaml": dump(build_application("web"), pinned),
        "apps/web/all.yaml": dump(build_quota({MEMORY: "8Gi"}), build_app("web")),
        "apps/old/all.yaml": dump(build_app("old")),
    }
    [quota] = explain_quotas(history.commit(files))

    assert list_needs(quota) == {MEMORY: "2Gi"}
    assert quota["notCounted"] == {}
