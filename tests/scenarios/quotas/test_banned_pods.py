"""QOS213: the advice for a quota that allows no pods."""

import json

import pytest

from tests.builders import build_object, build_pod, build_workload
from tests.scenarios.quotas.builders import build_quota, dump

SIZE = {"requests": {"memory": "64Mi"}}
SPARE, HIGH = {"priorityClassName": "spare"}, {"priorityClassName": "high"}
DEADLINE = {"activeDeadlineSeconds": 60}
NO_PODS = {"pods": "0"}


def build_class(name, **fields):
    return build_object("PriorityClass", name, None, "scheduling.k8s.io/v1", value=1, **fields)


def select_classes(operator, *names):
    expression = {"scopeName": "PriorityClass", "operator": operator, "values": names}
    return {"scopeSelector": {"matchExpressions": [expression]}}


def build_affinity(**fields):
    term = {"topologyKey": "zone", "labelSelector": {}, **fields}
    return {"affinity": {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}}


@pytest.fixture
def list_advice(history):
    def run(*objects):
        history.commit({"all.yaml": dump(*objects, build_class("spare"), build_class("high"))})
        findings = json.loads(history.run("check", "--format=json").stdout)["findings"]
        return [item["help"] for item in findings if item["severity"] == "error"]

    return run


@pytest.mark.parametrize("key", ["pods", "count/pods"])
@pytest.mark.parametrize(
    ("scope", "name", "banned", "advice", "repaired"),
    [
        (select_classes("NotIn", "spare"), "PriorityClass NotIn [spare]", {}, "to `spare`", SPARE),
        (select_classes("In", "high"), "PriorityClass In [high]", HIGH, "not in the list", SPARE),
        (select_classes("DoesNotExist"), "PriorityClass DoesNotExist", {}, "give it a `pri", SPARE),
        ({"scopes": ["PriorityClass"]}, "PriorityClass Exists", HIGH, "remove its `priority", {}),
        ({"scopes": ["BestEffort"]}, "BestEffort", {}, "CPU or memory request", SIZE),
        ({"scopes": ["Terminating"]}, "Terminating", DEADLINE, "remove `activeDeadline", {}),
        ({"scopes": ["NotTerminating"]}, "NotTerminating", {}, "set `activeDeadline", DEADLINE),
        (
            {"scopes": ["CrossNamespacePodAffinity"]},
            "CrossNamespacePodAffinity",
            build_affinity(namespaces=["bank"]),
            "remove `namespaces`",
            build_affinity(),
        ),
    ],
)
def test_following_the_advice_leaves_the_scope(
    list_advice, key, scope, name, banned, advice, repaired
):
    quota = build_quota({key: "0"}, **scope)
    [text] = list_advice(quota, build_pod("web", namespace="shop", **banned))
    assert text.startswith(f"The quota allows no pods in its scope, which is `{name}`. ")
    assert advice in text
    assert text.endswith(f"raise `{key}` in the quota.")
    assert list_advice(quota, build_pod("web", namespace="shop", **repaired)) == []


def test_leaving_one_of_several_scopes_is_enough(list_advice):
    quota = build_quota(NO_PODS, scopes=["BestEffort"], **select_classes("NotIn", "spare", "high"))
    [text] = list_advice(quota, build_workload("web"))
    assert "`BestEffort` and `PriorityClass NotIn [spare, high]`" in text
    assert "request, or set its `priorityClassName` to `spare` or `high`." in text
    assert list_advice(quota, build_workload("web", **HIGH)) == []


@pytest.mark.parametrize(
    ("scopes", "others"),
    [
        ([], []),
        (["NotBestEffort"], []),
        (["NotTerminating"], []),
        (["PriorityClass"], [build_class("usual", globalDefault=True)]),
    ],
)
def test_no_edit_of_the_pod_is_advised_if_none_helps(list_advice, scopes, others):
    quota, web = build_quota(NO_PODS, scopes=scopes), build_workload("web", **SIZE)
    [text] = list_advice(quota, web, *others)
    assert (scopes[0] if scopes else "has no scope") in text
    assert text.endswith(" Raise `pods` in the quota, or deploy the workload to another namespace.")
    assert list_advice(build_quota({"pods": "2"}, scopes=scopes), web, *others) == []
    assert list_advice(quota, build_workload("web", namespace="bank", **SIZE), *others) == []


@pytest.mark.parametrize(("pods", "is_too_large"), [("0", False), ("5", True)])
def test_a_smaller_pod_is_advised_only_if_it_would_fit(list_advice, pods, is_too_large):
    quota = build_quota({"requests.memory": "32Mi", "pods": pods}, scopes=["NotBestEffort"])
    [text] = list_advice(quota, build_workload("web", **SIZE))
    assert ("make the pod smaller" in text) == is_too_large
