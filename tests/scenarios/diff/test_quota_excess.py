"""What a change gets if the replicas already exceeded their quota, with and without a baseline."""

import pytest

from tests.scenarios.diff.builders import accept_findings, check

QUOTA = """\
apiVersion: v1
kind: ResourceQuota
metadata: {name: team, namespace: shop}
spec:
  hard:
    requests.cpu: "1"
    requests.memory: 1Gi
"""
WORKLOAD = """\
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: api, namespace: shop}
spec:
  replicas: %d
  selector:
    matchLabels: {app: api}
  template:
    metadata:
      labels: {app: api}
    spec:
      containers:
        - name: api
          image: api:1
          resources:
            requests: {cpu: 100m, memory: 512Mi}
            limits: {memory: 1Gi}
"""
JOB = """\
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, namespace: shop}
spec:
  template:
    spec:
      restartPolicy: Never
      containers:
        - {name: job, image: api:1, resources: {requests: {cpu: 100m, memory: 64Mi}}}
"""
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
