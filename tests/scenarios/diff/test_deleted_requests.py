"""QOS011: a change deletes a CPU request, so that the container requests its higher limit."""

import json

import pytest

from tests.builders import build_container, build_object, build_workload
from tests.scenarios.diff.builders import check

LIMITS = {"cpu": "2", "memory": "1Gi"}
BOTH = {"cpu": "100m", "memory": "1Gi"}
ONLY_MEMORY = {"memory": "1Gi"}


def format_web(requests, limits=LIMITS):
    return json.dumps(build_workload("web", build_container("app", requests, limits)), indent=1)


def format_limit_range(**fields):
    spec = {"limits": [{"type": "Container", **fields}]}
    return json.dumps(build_object("LimitRange", "bounds", spec=spec))


@pytest.fixture
def warn(history):
    """Return a function that gives the message of each warning about a staged edit, by rule."""

    def run(before, after, others=None):
        history.commit({"web.yaml": before, **(others or {})}).repository.write({"web.yaml": after})
        history.git("add", "--all")
        status, report = check(history, "--staged")
        assert status == 0
        warnings = (item for item in report["findings"] if item["severity"] == "warning")
        return {item["rule"]: item["message"] for item in warnings}

    return run


def test_the_warning_states_both_amounts(warn):
    assert warn(format_web(BOTH), format_web(ONLY_MEMORY)) == {
        "QOS011": "Deleting the CPU request of 100m raises it: "
        "container 'app' of Deployment shop/web now requests its limit of 2."
    }


@pytest.mark.parametrize(
    ("requests", "limits", "rule"),
    [({"memory": "128Mi"}, LIMITS, "QOS002"), (None, {"cpu": "2"}, "QOS111")],
)
def test_the_warning_hides_no_other_finding(warn, requests, limits, rule):
    assert set(warn(format_web(BOTH, limits), format_web(requests, limits))) >= {"QOS011", rule}


@pytest.mark.parametrize(
    ("before", "after"),
    [
        pytest.param(
            format_web(BOTH), format_web(LIMITS), id="the limit is written as the request"
        ),
        pytest.param(format_web(LIMITS), format_web(ONLY_MEMORY), id="the request was the limit"),
        pytest.param(format_web(BOTH), format_web(ONLY_MEMORY, ONLY_MEMORY), id="no limit remains"),
        pytest.param(
            format_web({"cpu": "2", "memory": "128Mi"}), format_web({"cpu": "2"}), id="memory"
        ),
    ],
)
def test_other_edits_of_a_request_get_no_such_warning(warn, before, after):
    assert "QOS011" not in warn(before, after)


def test_each_environment_gets_its_own_limit(history):
    files = {"base/kustomization.yaml": "resources: [web.yaml]", "base/web.yaml": format_web(BOTH)}
    for name, cpu in {"dev": "500m", "prod": "8"}.items():
        files[f"{name}/kustomization.yaml"] = "{resources: [../base], patches: [{path: size.yaml}]}"
        files[f"{name}/size.yaml"] = format_web(None, {"cpu": cpu})
    history.commit(files).commit({"base/web.yaml": format_web(ONLY_MEMORY)})

    _, report = check(history, "--since=HEAD~1", "--select=QOS011")

    limits = sorted(item["message"].rpartition("its ")[2] for item in report["findings"])
    assert limits == ["limit of 500m.", "limit of 8."]


@pytest.mark.parametrize(
    "after",
    [format_web(ONLY_MEMORY), format_web(BOTH, ONLY_MEMORY)],
    ids=["request", "limit"],
)
def test_equal_amounts_in_several_environments_give_one_finding(history, after):
    files = {
        "base/kustomization.yaml": "resources: [web.yaml, bounds.yaml]",
        "base/web.yaml": format_web(BOTH),
        "base/bounds.yaml": format_limit_range(default={"cpu": "500m"}),
    }
    for name in ("dev", "staging", "prod"):
        files[f"{name}/kustomization.yaml"] = f"{{resources: [../base], namespace: {name}}}"
    history.commit(files).commit({"base/web.yaml": after})

    _, report = check(history, "--since=HEAD~1", "--select=QOS011")

    (finding,) = report["findings"]
    assert len(finding["objects"]) == 3


def test_a_default_request_below_the_limit_is_not_called_the_limit(warn):
    defaults = format_limit_range(default={"cpu": "2"}, defaultRequest={"cpu": "500m"})
    before, after = format_web(BOTH, ONLY_MEMORY), format_web(ONLY_MEMORY, ONLY_MEMORY)
    assert "QOS011" not in warn(before, after, {"bounds.yaml": defaults})


@pytest.mark.parametrize(
    "others",
    [
        pytest.param({"bounds.yaml": format_limit_range(min={"cpu": "200m"})}, id="rejected"),
        pytest.param(
            {".qoslint.yaml": "expect: [{pods: {name: web}, qos: Guaranteed}]"}, id="expected"
        ),
    ],
)
def test_a_repair_gets_no_warning(warn, others):
    assert warn(format_web(BOTH), format_web(ONLY_MEMORY), others) == {}


@pytest.mark.parametrize("is_sidecar", [False, True])
def test_an_init_container_counts_only_if_it_is_a_sidecar(warn, is_sidecar):
    def format_with_init_container(requests):
        fields = {"restartPolicy": "Always"} if is_sidecar else {}
        init = build_container("init", requests, LIMITS, **fields)
        workload = build_workload("web", requests=BOTH, limits=LIMITS, initContainers=[init])
        return json.dumps(workload, indent=1)

    warnings = warn(format_with_init_container(BOTH), format_with_init_container(ONLY_MEMORY))

    assert ("QOS011" in warnings) == is_sidecar
