"""Following the advice about a LimitRange or quota that may be deployed with a pod."""

import re

import pytest

from tests.scenarios.diff.builders import POD, TIGHT, check

QUOTA = """\
apiVersion: v1
kind: ResourceQuota
metadata: {name: team, namespace: shop}
spec: {hard: {limits.memory: 1Gi}}
"""
SYNC = """\
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: flux-system, namespace: flux-system}
spec: {url: "https://git.example/fleet.git"}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: flux-system, namespace: flux-system}
spec: {path: clusters/%s, sourceRef: {kind: GitRepository, name: flux-system}}
"""


def commit_two_clusters(history, context):
    files = {"bootstrap/shop.yaml": context}
    for name in ("east", "west"):
        files[f"clusters/{name}/flux-system/gotk-sync.yaml"] = SYNC % name
        files[f"clusters/{name}/pods.yaml"] = f"{POD}---\n{POD.replace('api,', 'web,')}"
    history.commit(files)


def find_help(history, rule):
    _, report = check(history)
    [advice] = {item["help"] for item in report["findings"] if item["rule"] == rule}
    return advice


@pytest.mark.parametrize(
    ("text", "kind", "rule", "certain_rule"),
    [(TIGHT, "LimitRange", "QOS216", "QOS203"), (QUOTA, "ResourceQuota", "QOS803", "QOS803")],
    ids=["LimitRange", "quota"],
)
def test_context_of_one_cluster_leaves_the_other_alone(history, text, kind, rule, certain_rule):
    commit_two_clusters(history, text)

    advice = find_help(history, rule)

    assert f"If every cluster gets the {kind}, add `context: [bootstrap/shop.yaml]`" in advice
    assert "only to the clusters that get it" in advice
    assert "metadata.namespace" not in advice

    [setting] = re.findall(r"`(context: .*?)`", advice)
    east = f"{{name: east, paths: [clusters/east], {setting}}}"
    history.commit({".qoslint.yaml": f"clusters: [{east}, {{name: west, paths: [clusters/west]}}]"})

    assert certain_rule in history.run("check", "--cluster=east").stdout
    assert check(history, "--cluster=west", f"--select={rule},{certain_rule}")[1]["findings"] == []


def test_limit_range_without_a_namespace_is_told_to_state_it(history):
    files = {"platform/shop.yaml": TIGHT.replace(", namespace: shop", ""), "apps/pod.yaml": POD}
    history.commit(files)
    assert "Give the LimitRange its `metadata.namespace`." in find_help(history, "QOS216")

    history.commit({"platform/shop.yaml": TIGHT, ".qoslint.yaml": "context: [platform/shop.yaml]"})
    assert "QOS203" in history.run("check").stdout
