"""What a change gets if the replicas already exceeded their quota, with and without a baseline."""

import pytest

from tests.scenarios.diff.builders import accept_findings, check
from tests.scenarios.quotas import builders

# CPU is a second key of the quota, and it has room.
QUOTA = builders.QUOTA + "    limits.cpu: 1\n"
WORKLOAD, JOB = (
    text.replace("512Mi", "512Mi, cpu: 100m") for text in (builders.WORKLOAD, builders.JOB)
)
EXCEEDED = {"quota.yaml": QUOTA, "api.yaml": WORKLOAD % 4}


@pytest.fixture(params=["without a baseline", "with a baseline"])
def exceeded(request, history):
    history.commit(EXCEEDED)
    if request.param == "with a baseline":
        accept_findings(history)
    return history


def judge(history, change):
    status, report = check(history.commit(change), "--since=HEAD~1")
    return status, [item["severity"] for item in report["findings"] if item["rule"] == "QOS803"]


@pytest.mark.parametrize(
    "change",
    [
        pytest.param({"api.yaml": WORKLOAD % 6}, id="more replicas"),
        pytest.param({"api.yaml": (WORKLOAD % 4).replace("512Mi", "600Mi")}, id="larger pods"),
        pytest.param({"web.yaml": (WORKLOAD % 1).replace(": api", ": web")}, id="new workload"),
        pytest.param({"quota.yaml": QUOTA.replace("1Gi", "768Mi")}, id="lower quota"),
        pytest.param({"api.yaml": (WORKLOAD % 4).replace("100m", "300m")}, id="another resource"),
    ],
)
def test_larger_excess_warns(exceeded, change):
    assert judge(exceeded, change) == (0, ["warning"])


@pytest.mark.parametrize(
    "change",
    [
        pytest.param({"api.yaml": WORKLOAD % 3}, id="fewer replicas"),
        pytest.param({"api.yaml": (WORKLOAD % 4).replace("api:1", "api:2")}, id="new image"),
        pytest.param({"api.yaml": (WORKLOAD % 4).replace("100m", "200m")}, id="CPU still fits"),
        pytest.param({"job.yaml": JOB}, id="Job"),
    ],
)
def test_excess_that_does_not_grow_stays_hidden(exceeded, change):
    assert judge(exceeded, change) == (0, [])


def test_smaller_excess_stays_suppressed_by_the_baseline(history):
    accept_findings(history.commit(EXCEEDED))
    history.commit({"api.yaml": WORKLOAD % 3})
    assert "1 suppressed" in history.run("check", "--since=HEAD~1", "--select=QOS803").stdout


def test_leftover_entry_does_not_hide_a_quota_that_is_exceeded_again(history):
    accept_findings(history.commit(EXCEEDED))
    history.commit({"api.yaml": WORKLOAD % 2})
    assert judge(history, {"api.yaml": WORKLOAD % 3}) == (1, ["error"])
