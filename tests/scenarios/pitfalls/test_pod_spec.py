"""Common mistakes with priority, Kubernetes versions, memory and quotas.

See `test_qos_class.py` for the marker syntax.
"""

import pytest


def get_oom_scores(pod):
    return {item["name"]: item["oomScoreAdj"]["n16"] for item in pod["containers"]}


def test_cluster_critical_pod_can_be_oom_killed(check_case):
    pod = check_case("""
apiVersion: v1
kind: Pod
metadata: {name: p}
spec:
  priorityClassName: system-cluster-critical
  containers:
    - name: app
      image: x
      resources: {requests: {memory: 50Mi}}  # ~ QOS307 7-16
""")
    assert (pod["priority"], pod["critical"]) == (2000000000, True)
    assert get_oom_scores(pod) == {"app": 997}


@pytest.mark.parametrize(
    ("kubernetes", "qos"), [("1.36", "Guaranteed"), ("1.34", "Guaranteed"), ("1.37", "Guaranteed")]
)
def test_pod_level_resources_determine_qos_class(check_case, kubernetes, qos):
    pod = check_case(
        """
apiVersion: v1
kind: Pod
metadata: {name: p}
spec:
  resources:  # ~ QOS107 3-12
    limits: {cpu: "2", memory: 2Gi}
  containers: [{name: a, image: x}, {name: b, image: x}]
""",
        kubernetes,
    )
    assert pod["qosClass"] == qos


def test_pod_level_resources_are_dropped_before_1_34(check_case):
    pod = check_case(
        """
apiVersion: v1
kind: Pod
metadata: {name: p}
spec:
  resources:  # ~ QOS107 3-12
    limits: {cpu: "2", memory: 2Gi}
  containers: [{name: a, image: x}, {name: b, image: x}]  # ~ QOS103 17-24
""",
        "1.33",
    )
    assert pod["qosClass"] == "BestEffort"


EMPTY_BLOCK = """
apiVersion: v1
kind: Pod
metadata: {name: p}
spec:
  resources: {}  # ~ QOS107 3-12
  containers:
    - name: a
      image: x
      resources: {requests: {memory: 1Gi}}
"""


def test_empty_pod_resources_hide_containers_in_1_36(check_case):
    marked = EMPTY_BLOCK.replace("# ~", "# ~ QOS103 3-12,")
    assert check_case(marked, "1.36")["qosClass"] == "BestEffort"


@pytest.mark.parametrize("kubernetes", ["1.33", "1.37"])
def test_empty_pod_resources_are_ignored_in_1_33_and_1_37(check_case, kubernetes):
    assert check_case(EMPTY_BLOCK, kubernetes)["qosClass"] == "Burstable"


MISTYPED = """
apiVersion: v1
kind: Pod
metadata: {name: p}
spec:
  priorityClassName: system-cluster-criticalx  # ~ QOS301 3-46
  containers:
    - name: app
      image: x
      resources: {requests: {memory: 50Mi}}
"""


@pytest.mark.parametrize(
    "fields",
    ["medium: Memory\n      sizeLimit: 1Gi  # ~ QOS505 7-21", "medium: Memory  # ~ QOS505 7-21"],
)
def test_memory_volume_is_charged_to_writer(check_case, fields):
    pod = check_case(
        f"""
apiVersion: v1
kind: Pod
metadata: {{name: p}}
spec:
  containers:
    - name: app
      image: x
      resources: {{requests: {{memory: 256Mi}}, limits: {{memory: 512Mi}}}}
      volumeMounts: [{{name: scratch, mountPath: /scratch}}]
  volumes:
  - name: scratch
    emptyDir:
      {fields}
"""
    )
    assert pod["limits"] == {"memory": "512Mi"}


def test_complete_cluster_rejects_mistyped_priority_class(check_case, repository):
    pod = check_case(MISTYPED)
    assert (pod["admitted"], pod["qosClass"]) == (False, None)
    (finding,) = repository.check().findings
    assert str(finding.severity) == "error"
    assert "Did you mean 'system-cluster-critical'?" in finding.help


def test_incomplete_cluster_leaves_priority_unknown(check_case, repository):
    pod = check_case(
        MISTYPED.replace("system-cluster-criticalx", "systemx-cluster-critical"), complete="false"
    )
    assert (pod["admitted"], pod["qosClass"], pod["priority"]) == (None, "Burstable", None)
    assert pod["unknowns"] == ["PriorityClass systemx-cluster-critical"]
    assert get_oom_scores(pod) == {"app": 997}
    (finding,) = repository.check().findings
    assert str(finding.severity) == "warning"
    assert "Did you mean 'system-cluster-critical'?" in finding.help


@pytest.mark.parametrize(
    ("kubernetes", "proxy", "mark"),
    [("1.31", 997, "  # ~ QOS501 30-42"), ("1.32", 750, ""), ("1.36", 750, "")],
)
def test_native_sidecar_oom_score_is_capped_since_1_32(check_case, kubernetes, proxy, mark):
    pod = check_case(
        f"""
apiVersion: v1
kind: Pod
metadata: {{name: p}}
spec:
  initContainers:
    - name: proxy
      image: x
      restartPolicy: Always
      resources: {{requests: {{memory: 64Mi}}, limits: {{memory: 128Mi}}}}{mark}
  containers:
    - name: app
      image: x
      resources: {{requests: {{memory: 4Gi}}, limits: {{memory: 6Gi}}}}
""",
        kubernetes,
    )
    assert pod["qosClass"] == "Burstable"
    assert get_oom_scores(pod) == {"proxy": proxy, "app": 750}
    assert pod["requests"] == {"memory": "4160Mi"}


QUOTA = """
apiVersion: v1
kind: ResourceQuota
metadata: {name: memory}
spec: {hard: {limits.memory: 8Gi, requests.memory: 8Gi}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: migrate
  annotations: {helm.sh/hook: pre-install}
spec:
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: migrate  # ~ QOS802 11-24
          image: x
"""


def test_quota_rejects_container_without_tracked_fields(check_case):
    pod = check_case(QUOTA)
    assert pod["admitted"] is False
    assert pod["tags"] == ["hook"]
    (reason,) = pod["rejections"]
    assert reason["by"] == "ResourceQuota"
    expected = "must specify limits.memory for: migrate; requests.memory for: migrate"
    assert expected in reason["message"]


def test_limit_range_defaults_satisfy_quota(check_case):
    pod = check_case(
        QUOTA.replace("# ~ QOS802", "# ~ QOS205")
        + """
---
apiVersion: v1
kind: LimitRange
metadata: {name: defaults}
spec: {limits: [{type: Container, default: {memory: 64Mi}, defaultRequest: {memory: 32Mi}}]}
"""
    )
    assert pod["admitted"] is True
