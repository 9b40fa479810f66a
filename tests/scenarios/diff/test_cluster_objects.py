"""`qoslint diff` for LimitRange, PriorityClass, quota and kubelet changes."""

import json

import pytest

from tests.builders import format_container, format_workload
from tests.scenarios.builders import DIFF_CONFIG, make_limit_range
from tests.scenarios.diff.builders import CLASS, check

PLAIN = """
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: NAME, namespace: shop}
    spec:
      selector: {matchLabels: {app: NAME}}
      template:
        metadata: {labels: {app: NAME}}
        spec:
          containers:
            - name: app
              image: registry.example/app:1
"""
API = PLAIN.replace("NAME", "api")
WEB = PLAIN.replace("NAME", "web")


def list_indirect_changes(history):
    output = history.run("check", "--since", "HEAD~1", "--select=QOS003", "-o", "json").stdout
    report = json.loads(output)
    assert not report["failedChecks"]
    return report["findings"]


def test_deleting_limit_range_changes_qos_classes(history):
    history.commit(
        {
            ".qoslint.yaml": DIFF_CONFIG,
            "api.yaml": API,
            "web.yaml": WEB,
            "limits.yaml": make_limit_range(
                "defaults",
                "shop",
                """
                default: {cpu: 500m, memory: 512Mi}
                defaultRequest: {cpu: 100m, memory: 256Mi}
            """,
            ),
        }
    )
    history.commit({}, "limits.yaml")
    output = history.diff("HEAD~1", "-v")
    assert (
        output
        == """\
2 workloads changed (2 with a new QoS class), 0 unchanged

LimitRange shop/defaults deleted (limits.yaml:3 before the change): affects 2 workloads
  Deployment shop/api (api.yaml:3)
    QoS class: Burstable → BestEffort
    container 'app' requests.cpu: 100m → none
    container 'app' requests.memory: 256Mi → none
    container 'app' limits.cpu: 500m → none
    container 'app' limits.memory: 512Mi → none
    container 'app' oom_score_adj on n16: 985 → 1000
    running pods keep their old values until they are replaced
    in-place resize: not possible (Pod QOS Class may not change as a result of resizing)
  Deployment shop/web (web.yaml:3)
    QoS class: Burstable → BestEffort
    container 'app' requests.cpu: 100m → none
    container 'app' requests.memory: 256Mi → none
    container 'app' limits.cpu: 500m → none
    container 'app' limits.memory: 512Mi → none
    container 'app' oom_score_adj on n16: 985 → 1000
    running pods keep their old values until they are replaced
    in-place resize: not possible (Pod QOS Class may not change as a result of resizing)

Compared HEAD~1 (78aa37f3c847) with the working tree.
"""
    )


def test_removing_max_removes_default_limit(history):
    limits = make_limit_range(
        "caps",
        "shop",
        """
        max:
          cpu: "2"
          memory: 1Gi
    """,
    )
    history.commit({".qoslint.yaml": DIFF_CONFIG, "api.yaml": API, "limits.yaml": limits})
    history.commit({"limits.yaml": limits.replace('        cpu: "2"\n', "")})
    output = history.diff("HEAD~1", "-v")
    assert (
        output
        == """\
1 workload changed (1 with a new QoS class), 0 unchanged

LimitRange shop/caps changed (limits.yaml:8 before the change)
  max.cpu: 2 → none
  Deployment shop/api (api.yaml:3)
    QoS class: Guaranteed → Burstable
    container 'app' requests.cpu: 2 → none
    container 'app' limits.cpu: 2 → none
    container 'app' oom_score_adj on n16: -997 → 938
    running pods keep their old values until they are replaced
    in-place resize: not possible (Pod QOS Class may not change as a result of resizing)

Compared HEAD~1 (99a6664e15af) with the working tree.
"""
    )


def test_priority_value_changes_only_the_pods_of_its_class(history):
    priority_classes = """
        apiVersion: scheduling.k8s.io/v1
        kind: PriorityClass
        metadata: {name: high}
        value: 1000
        ---
        apiVersion: scheduling.k8s.io/v1
        kind: PriorityClass
        metadata: {name: low}
        value: 10
    """
    limited = "              resources: {requests: {memory: 1Gi}, limits: {memory: 1Gi}}\n"
    with_priority = "          priorityClassName: CLASS\n          containers:"
    manifests = {
        f"{name}.yaml": PLAIN.replace("NAME", name).replace(
            "          containers:", with_priority.replace("CLASS", level)
        )
        + limited
        for name, level in (("api", "high"), ("batch", "low"))
    }
    history.commit({".qoslint.yaml": DIFF_CONFIG, "levels.yaml": priority_classes, **manifests})
    history.commit({"levels.yaml": priority_classes.replace("value: 10\n", "value: 5000\n")})
    output = history.diff("HEAD~1", "-v")
    assert (
        output
        == """\
1 workload changed, 1 unchanged

PriorityClass low changed (levels.yaml:9)
  value: 10 → 5000
  Deployment shop/batch (batch.yaml:3)
    priority: 10 → 5000
    eviction rank on n16: 1 of 2 → 2 of 2

Compared HEAD~1 (9e300c2f273a) with the working tree.
"""
    )


def test_disabling_threshold_merge_disables_memory_eviction(history):
    kubelet = """
        apiVersion: kubelet.config.k8s.io/v1beta1
        kind: KubeletConfiguration
        mergeDefaultEvictionSettings: true
        evictionHard:
          nodefs.available: 5%
    """
    history.commit(
        {
            ".qoslint.yaml": DIFF_CONFIG.replace(
                "memory: 16Gi}}]", "memory: 16Gi}, kubeletConfig: kubelet.yaml}]"
            ),
            "kubelet.yaml": kubelet,
            "api.yaml": API,
        }
    )
    removed_line = "        mergeDefaultEvictionSettings: true\n"
    history.commit({"kubelet.yaml": kubelet.replace(removed_line, "")})
    output = history.diff("HEAD~1", "-v")
    assert (
        output
        == """\
1 node profile changed; 0 workloads changed, 1 unchanged

Node profile n16 changed (kubelet.yaml:3 before the change): affects 1 workload
  mergeDefaultEvictionSettings: true → none
  allocatable.memory: 16284Mi → 16Gi
  evictionHard[imagefs.available]: 15% → none
  evictionHard[imagefs.inodesFree]: 5% → none
  evictionHard[memory.available]: 100Mi → none
  evictionHard[nodefs.inodesFree]: 5% → none
  The hard memory eviction threshold is removed, so pods can be OOM-killed instead.

Compared HEAD~1 (ec78745f912e) with the working tree.
"""
    )


def test_new_quota_rejects_pods_without_limits(history):
    history.commit({".qoslint.yaml": DIFF_CONFIG, "api.yaml": API})
    history.commit(
        {
            "quota.yaml": """
                apiVersion: v1
                kind: ResourceQuota
                metadata: {name: team, namespace: shop}
                spec: {hard: {limits.memory: 4Gi}}
            """
        }
    )
    output = history.diff("HEAD~1", "-v")
    assert (
        output
        == """\
1 workload changed (1 rejected), 0 unchanged; room changed in 1 quota

ResourceQuota shop/team added (quota.yaml:3)
  Deployment shop/api (api.yaml:3)
    admission: admitted → rejected
    QoS class: BestEffort → none
    ResourceQuota: failed quota: team: must specify limits.memory for: app

ResourceQuota shop/team
  Not counted: pods that the API server rejects: Deployment api
  limits.memory: there is a new limit of 4Gi, and its usage is unknown

Compared HEAD~1 (1a7dc68d752d) with the working tree.
"""
    )


def test_diff_and_finding_identify_init_container(history):
    resources = "resources: {limits: {cpu: 1, memory: 1Gi}}"
    setup = "{name: setup, image: registry.example/setup:1}"
    texts = {
        f"{name}.yaml": PLAIN.replace("NAME", name).replace(
            "          containers:", f"          initContainers: [{setup}]\n          containers:"
        )
        + f"              {resources}\n"
        for name in ("api", "web")
    }
    limits = make_limit_range("defaults", "shop", "defaultRequest: {memory: 256Mi}")
    history.commit({".qoslint.yaml": DIFF_CONFIG, "limits.yaml": limits, **texts})
    history.commit({"limits.yaml": limits.replace("256Mi", "128Mi")})
    difference = history.changes("HEAD~1")["workloads"][0]["differences"][0]
    assert difference["containerType"] == "init"
    line = "    init container 'setup' requests.memory: 256Mi → 128Mi\n"
    assert history.diff("HEAD~1").count(line) == 2
    result = history.run("check", "--since", "HEAD~1", "--select", "QOS003", "--format", "concise")
    assert (
        "As a result, the memory request of init container 'setup' of Deployment shop/api changes "
        "from 256Mi to 128Mi. The edit also affects Deployment shop/web."
    ) in result.stdout


def test_one_workload_in_two_clusters_has_no_blast_radius(history):
    config = "clusters: [{name: east, paths: [apps]}, {name: west, paths: [apps]}]"
    api = API + "              resources: {limits: {cpu: 1, memory: 1Gi}}\n"
    history.commit({".qoslint.yaml": config, "apps/api.yaml": api})
    history.commit({"apps/api.yaml": api.replace("cpu: 1, ", "")})
    output = history.run("check", "--since", "HEAD~1", "--format", "concise").stdout
    assert "QOS001" in output
    assert "QOS003" not in output


@pytest.mark.parametrize(("section", "severity"), [("limits", "note"), ("requests", "warning")])
def test_shared_edit_that_strengthens_the_class_is_a_note(history, section, severity):
    patch = """
        resources: [all.yaml]
        patches:
          - target: {kind: Deployment}
            patch: |
              - op: add
                path: /spec/template/spec/containers/0/resources
                value: {%s: {cpu: 1, memory: 1Gi}}
    """
    previous = "requests" if section == "limits" else "limits"
    history.commit({"all.yaml": f"{API}    ---{WEB}", "kustomization.yaml": patch % previous})
    history.commit({"kustomization.yaml": patch % section})
    assert [finding["severity"] for finding in list_indirect_changes(history)] == [severity]


def test_new_object_that_rejects_pods_is_no_improvement(history):
    history.commit({"api.yaml": API + "              resources: {limits: {memory: 2Gi}}\n"})
    history.commit({"limits.yaml": make_limit_range("caps", "shop", "max: {memory: 1Gi}")})
    assert [finding["severity"] for finding in list_indirect_changes(history)] == ["warning"]


@pytest.mark.parametrize(
    ("fields", "is_immutable"), [("value: 2, globalDefault: true", True), ("value: 1", False)]
)
def test_priority_class_is_recreated_only_for_an_immutable_field(history, fields, is_immutable):
    text = "{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: a}, %s}"
    history.commit({"api.yaml": API, "class.yaml": text % "value: 1, globalDefault: true"})
    history.commit({"class.yaml": text % fields})
    [finding] = list_indirect_changes(history)
    assert ("Delete and recreate" in json.dumps(finding)) == is_immutable


@pytest.mark.parametrize(
    ("files", "signal", "expected"),
    [
        ({"api.yaml": API}, "nodefs", [True]),
        ({"api.yaml": API}, "memory", [False]),
        ({}, "nodefs", []),
    ],
)
def test_node_change_mentions_a_lost_memory_threshold(history, files, signal, expected):
    config = DIFF_CONFIG.replace("16Gi}", "16Gi}, kubeletConfig: kubelet.yaml")
    kubelet = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
    history.commit({**files, ".qoslint.yaml": config, "kubelet.yaml": kubelet})
    history.commit({"kubelet.yaml": kubelet + f"evictionHard: {{{signal}.available: 1Gi}}"})
    assert ["OOM-killed" in item["message"] for item in list_indirect_changes(history)] == expected


def test_added_node_profile_is_no_indirect_change(history):
    history.commit({".qoslint.yaml": DIFF_CONFIG, "api.yaml": API})
    history.commit({".qoslint.yaml": DIFF_CONFIG.replace("n16", "large")})
    assert list_indirect_changes(history) == []


def test_deleted_priority_class_is_reported_on_a_remaining_workload(history):
    text = "apiVersion: scheduling.k8s.io/v1\nkind: PriorityClass\nmetadata: {name: a}\n"
    history.commit(
        {"api.yaml": API, "web.yaml": WEB, "a.yaml": text + "value: 1\nglobalDefault: true"}
    )
    history.commit({}, "a.yaml", "api.yaml")
    [finding] = list_indirect_changes(history)
    assert finding["objects"] == ["Deployment shop/web"]
    assert "Delete and recreate" not in json.dumps(finding)


def test_new_capacity_is_reported_for_the_node_and_its_workloads(history):
    api = API + "              resources: {requests: {memory: 1Gi}}\n"
    history.commit({".qoslint.yaml": DIFF_CONFIG, "api.yaml": api})
    history.commit({".qoslint.yaml": DIFF_CONFIG.replace("16Gi", "8Gi")})
    labels = {label for finding in list_indirect_changes(history) for label in finding["objects"]}
    assert labels == {"Deployment shop/api", "node profile n16"}


def share_pod_spec(fields):
    """Return a List of two Pods whose spec is written once."""
    return f"""
        apiVersion: v1
        kind: List
        items:
          - {{apiVersion: v1, kind: Pod, metadata: {{name: a}}, spec: &spec {{{fields}}}}}
          - {{apiVersion: v1, kind: Pod, metadata: {{name: b}}, spec: *spec}}
    """


def test_shared_edit_in_a_templates_directory_without_a_chart(history):
    spec = "containers: [{name: a, image: a}], preemptionPolicy: "
    for policy in ("PreemptLowerPriority", "Never"):
        history.commit({"k8s/templates/pods.yaml": share_pod_spec(spec + policy)})
    [finding] = list_indirect_changes(history)
    assert "Delete and recreate" not in json.dumps(finding)


def test_pod_whose_class_was_unknown_is_no_improvement(history):
    labels = "metadata: {labels: {"
    history.commit({"api.yaml": API.replace(labels, labels + "sidecar.istio.io/inject: 'true', ")})
    history.commit({"limits.yaml": make_limit_range("caps", "shop", "defaultRequest: {cpu: 1}")})
    assert [finding["severity"] for finding in list_indirect_changes(history)] == ["warning"]


def name_class(workload):
    return workload.replace("containers:", "priorityClassName: high\n          containers:")


def test_new_class_that_the_change_gives_to_its_pods_is_no_indirect_change(history):
    history.commit({"api.yaml": API, "web.yaml": WEB})
    history.commit({"class.yaml": CLASS, "api.yaml": name_class(API)})
    assert list_indirect_changes(history) == []


@pytest.mark.parametrize(
    ("before", "priority_class"),
    [
        pytest.param({"web.yaml": WEB}, CLASS + "globalDefault: true\n", id="new default"),
        pytest.param({"web.yaml": name_class(WEB)}, CLASS, id="another pod names it already"),
        pytest.param(
            {"class.yaml": CLASS, "web.yaml": name_class(WEB)},
            CLASS.replace("9", "5"),
            id="edited class",
        ),
    ],
)
def test_class_that_reaches_another_pod_is_an_indirect_change(history, before, priority_class):
    history.commit({"api.yaml": API} | before)
    history.commit({"class.yaml": priority_class, "api.yaml": name_class(API)})
    [finding] = list_indirect_changes(history)
    assert "PriorityClass high" in finding["message"]


QUOTA = """
    apiVersion: v1
    kind: ResourceQuota
    metadata: {name: team, namespace: shop}
    spec: {hard: {limits.memory: %s}}
"""
LARGE = format_container("{limits: {memory: 2Gi}}")
WITH_SIDECAR = format_workload("api", LARGE, format_container(name="proxy"), namespace="shop")


def cap_memory(maximum, default):
    limits = f"max: {{memory: {maximum}}}\ndefault: {{memory: {default}}}"
    return make_limit_range("caps", "shop", limits)


def get_admission_severity(history, before, after, *deleted):
    """Return the severity of QOS003 for a change that gets a rejected pod admitted."""
    history.commit(before)
    assert [pod["status"] for pod in check(history)[1]["pods"]] == ["rejected"]
    history.commit(after, *deleted)
    report = check(history, "--since=HEAD~1")[1]
    assert [pod["status"] for pod in report["pods"]] == ["Burstable"]
    [finding] = (item for item in report["findings"] if item["rule"] == "QOS003")
    return finding["severity"]


@pytest.mark.parametrize(
    ("before", "after"),
    [(QUOTA % "1Gi", QUOTA % "4Gi"), (cap_memory("1Gi", "1Gi"), cap_memory("4Gi", "1024Mi"))],
    ids=["quota", "maximum"],
)
def test_edit_that_only_gets_pods_admitted_is_a_note(history, before, after):
    files = {"api.yaml": format_workload("api", LARGE, namespace="shop"), "limits.yaml": before}
    assert get_admission_severity(history, files, {"limits.yaml": after}) == "note"


def test_admission_with_a_lower_default_is_a_warning(history):
    files = {"api.yaml": WITH_SIDECAR, "limits.yaml": cap_memory("1Gi", "1Gi")}
    assert (
        get_admission_severity(history, files, {"limits.yaml": cap_memory("4Gi", "16Mi")})
        == "warning"
    )


def test_admission_with_another_priority_is_a_warning(history):
    api = format_workload("api", LARGE, namespace="shop")
    files = {"api.yaml": api, "quota.yaml": QUOTA % "1Gi", "class.yaml": CLASS}
    change = {"quota.yaml": QUOTA % "4Gi", "class.yaml": CLASS + "globalDefault: true\n"}
    history.commit(files).commit(change)
    findings = check(history, "--since=HEAD~1", "--select=QOS003")[1]["findings"]
    assert {item["severity"] for item in findings} == {"warning"}


def test_admission_with_a_lower_limit_for_the_whole_pod_is_a_warning(history):
    def size_pod(limit):
        return format_workload(
            "api", namespace="shop", resources=f"{{limits: {{memory: {limit}}}}}"
        )

    files = {"api.yaml": size_pod("8Gi"), "quota.yaml": QUOTA % "1Gi"}
    change = {"api.yaml": size_pod("2Gi"), "quota.yaml": QUOTA % "4Gi"}
    assert get_admission_severity(history, files, change) == "warning"


def test_admission_by_a_deletion_is_a_warning(history):
    files = {
        "api.yaml": format_workload("api", LARGE, namespace="shop"),
        "quota.yaml": QUOTA % "1Gi",
    }
    assert get_admission_severity(history, files, {}, "quota.yaml") == "warning"
