"""Rules about node capacity, node profiles and ResourceQuotas."""

import pytest

from tests.scenarios.builders import format_with_help, shop_pod, shop_workload

CONFIG = """
clusters:
  - name: prod
    paths: [.]
    nodes: %s
rules: {select: [QOS503, QOS609, QOS801, QOS803]}
"""
N4 = "[{name: n4, capacity: {cpu: '4', memory: 4Gi}}]"


@pytest.fixture
def run_check(repository):
    def check(nodes, *texts, **files):
        config = CONFIG % nodes
        repository.write({".qoslint.yaml": config, "app.yaml": "---\n".join(texts), **files})
        report = repository.check()
        assert report.failed_checks == ()
        return [(finding.rule, format_with_help(finding)) for finding in report.findings]

    return check


@pytest.fixture
def get_severities(repository):
    def check(nodes, *texts):
        repository.write({".qoslint.yaml": CONFIG % nodes, "app.yaml": "---\n".join(texts)})
        report = repository.check()
        assert report.failed_checks == ()
        return [finding.severity.name.lower() for finding in report.findings]

    return check


def get_codes(findings):
    return [code for code, _ in findings]


QUOTA = """
apiVersion: v1
kind: ResourceQuota
metadata: {name: team, namespace: shop}
spec: {hard: {%s}}
"""


class TestNodes:
    # 7518Mi is the nominal 8Gi minus 574Mi for the kubelet and 100Mi for evictions.
    @pytest.mark.parametrize(
        ("memory", "expected"),
        [("6900Mi", []), ("7Gi", ["warning"]), ("7518Mi", ["warning"]), ("7519Mi", ["error"])],
    )
    def test_preset_gives_error_only_above_nominal_memory(self, get_severities, memory, expected):
        pod = shop_pod("a", requests=f"memory: {memory}")
        assert get_severities("[eks/m5.large]", pod) == expected

    @pytest.mark.parametrize(
        ("nodes", "limit", "expected"),
        [
            (N4, "nvidia.com/gpu: 1", ["warning"]),
            (N4, "hugepages-2Mi: 4Mi", ["warning"]),
            (N4, "nvidia.com/gpu: 0", []),
            ("[eks/m5.large, eks/g5.xlarge]", "nvidia.com/gpu: 1", []),
            ("[eks/g5.xlarge]", "nvidia.com/gpu: 2", ["error"]),
        ],
    )
    def test_extended_resources(self, get_severities, nodes, limit, expected):
        assert get_severities(nodes, shop_pod("a", limits=f"cpu: 1, {limit}")) == expected

    @pytest.mark.parametrize(
        ("kind", "replicas", "expected"),
        [
            ("Deployment", None, ["warning"]),
            ("Deployment", 0, []),
            ("DaemonSet", None, []),
        ],
    )
    def test_workload_that_no_profile_accepts(self, get_severities, kind, replicas, expected):
        selective = shop_workload("a", kind, replicas=replicas, nodeSelector="{pool: a}")
        tainted = "[{extends: kind/2cpu-4gi, taints: [{key: a, effect: NoSchedule}]}]"
        assert get_severities(N4, selective) == expected
        assert get_severities(tainted, shop_workload("a", kind, replicas=replicas)) == expected

    def test_daemon_set_must_fit_on_every_selected_node(self, run_check):
        nodes = "[eks/m7g.large, eks/m5.2xlarge]"
        ((_, message),) = run_check(nodes, shop_workload("a", "DaemonSet", requests="cpu: 3"))
        assert "does not fit on every node that it selects: node eks/m7g.large has 1930m" in message
        spec = "nodeSelector: {kubernetes.io/arch: amd64}"
        assert run_check(nodes, shop_workload("a", "DaemonSet", spec=spec, requests="cpu: 3")) == []

    def test_reports_daemon_set_of_lowest_priority(self, run_check):
        critical = "priorityClassName: system-node-critical"
        ((_, message),) = run_check(
            N4,
            shop_workload("a", "DaemonSet", requests="cpu: 2"),
            shop_workload("b", "DaemonSet", spec=critical, requests="cpu: 3"),
            shop_pod("c", requests="cpu: 1"),
        )
        assert message.startswith("DaemonSet shop/a requests 2 of CPU and fits on no node")

    def test_oversized_daemon_set_does_not_hide_the_others(self, get_severities):
        daemons = [shop_workload(f"d{cpu}", "DaemonSet", requests=f"cpu: {cpu}") for cpu in (1, 9)]
        assert get_severities(N4, *daemons, shop_pod("a", requests="cpu: 4")) == ["error"] * 2

    def test_daemon_sets_for_different_architectures_do_not_add_up(self, run_check):
        spec = "nodeSelector: {kubernetes.io/arch: %s}"
        daemons = [
            shop_workload(arch, "DaemonSet", spec=spec % arch, requests="cpu: 3")
            for arch in ("amd64", "arm64")
        ]
        assert run_check(N4, *daemons) == []

    def test_request_equal_to_allocatable_fits(self, run_check):
        assert get_codes(run_check(N4, shop_pod("a", requests="cpu: 4, memory: 3996Mi"))) == []
        assert get_codes(run_check(N4, shop_pod("a", requests="cpu: 4001m, memory: 1Gi"))) == [
            "QOS801"
        ]

    def test_overhead_counts(self, run_check):
        runtime = (
            "apiVersion: node.k8s.io/v1\nkind: RuntimeClass\nmetadata: {name: kata}\n"
            "handler: kata\noverhead: {podFixed: {memory: 200Mi}}\n"
        )
        spec = "  runtimeClassName: kata\n"
        fitting = shop_pod("a", spec=spec, requests="cpu: 1, memory: 3796Mi")
        too_large = shop_pod("a", spec=spec, requests="cpu: 1, memory: 3797Mi")
        assert get_codes(run_check(N4, runtime, fitting)) == []
        assert get_codes(run_check(N4, runtime, too_large)) == ["QOS801"]

    def test_counts_largest_init_container_with_earlier_sidecars(self, run_check):
        containers = (
            "  initContainers:\n"
            "    - {name: s, image: x, restartPolicy: Always, resources: {requests: {cpu: 2}}}\n"
            "    - {name: i, image: x, resources: {requests: {cpu: %s}}}\n"
        )
        assert get_codes(run_check(N4, shop_pod("a", spec=containers % 2, requests="cpu: 1"))) == []
        ((code, message),) = run_check(N4, shop_pod("a", spec=containers % 3, requests="cpu: 1"))
        assert (code, "requests 5 of CPU" in message) == ("QOS801", True)

    def test_ignores_pinned_or_ambiguous_daemon_sets(self, run_check):
        app = shop_pod("a", requests="cpu: 3500m")
        pinned = "nodeSelector: {kubernetes.io/hostname: one}"
        agent = shop_workload("agent", "DaemonSet", requests="cpu: 1")
        assert get_codes(run_check(N4, app, agent)) == ["QOS801"]
        named = shop_workload("agent", "DaemonSet", spec=pinned, requests="cpu: 1")
        assert get_codes(run_check(N4, app, named)) == []
        other = shop_workload("agent", "DaemonSet", requests="cpu: 2")
        assert get_codes(run_check(N4, app, agent, other)) == []

    def test_checks_pod_capacity(self, run_check):
        node = "[{name: n4, capacity: {cpu: '4', memory: 4Gi, pods: 1}}]"
        agent = shop_workload("agent", "DaemonSet", requests="cpu: 10m")
        ((code, message),) = run_check(node, shop_pod("a", requests="cpu: 10m"), agent)
        assert code == "QOS801"
        assert "needs 1 pod slot and fits on no node: node n4 has 1 allocatable" in message

    def test_skips_pod_with_node_name(self, run_check):
        named = shop_pod("a", nodeName="n4-1", requests="cpu: 100")
        assert get_codes(run_check(N4, named)) == []


class TestLimits:
    def test_compares_limit_with_usable_memory(self, run_check):
        within = shop_pod("a", requests="memory: 1Gi", limits="memory: 3996Mi")
        above = shop_pod("a", requests="memory: 1Gi", limits="memory: 3997Mi")
        assert get_codes(run_check(N4, within)) == []
        assert get_codes(run_check(N4, above)) == ["QOS503"]

    def test_ignores_unenforced_reservation(self, run_check):
        node = "[{name: n4, capacity: {memory: 4Gi}, kubelet: {systemReserved: {memory: 1Gi}%s}}]"
        app = shop_pod("a", requests="memory: 1Gi", limits="memory: 3500Mi")
        assert get_codes(run_check(node % "", app)) == ["QOS503"]
        assert get_codes(run_check(node % ", enforceNodeAllocatable: [none]", app)) == []

    def test_reports_unschedulable_pod_once(self, run_check):
        assert get_codes(run_check(N4, shop_pod("a", limits="cpu: 1, memory: 8Gi"))) == ["QOS801"]

    def test_uses_pod_level_limit(self, run_check):
        spec = "  resources: {limits: {cpu: 1, memory: %s}, requests: {cpu: 1, memory: 1Gi}}\n"
        assert get_codes(run_check(N4, shop_pod("a", spec=spec % "8Gi"))) == ["QOS503"]
        assert get_codes(run_check(N4, shop_pod("a", spec=spec % "3Gi"))) == []


class TestQuotas:
    def test_the_sum_may_reach_the_quota(self, run_check):
        app = shop_workload("a", replicas=4, requests="memory: 1Gi")
        assert get_codes(run_check("[]", QUOTA % "requests.memory: 4Gi", app)) == []
        assert get_codes(run_check("[]", QUOTA % "requests.memory: 4095Mi", app)) == ["QOS803"]

    @pytest.mark.parametrize(
        ("replicas", "strategy", "stalls"),
        [
            (1, "", True),
            (3, "", True),
            (4, "", False),  # one of four may be missing
            (1, "  strategy: {type: Recreate}\n", False),
            (8, "  strategy: {rollingUpdate: {maxUnavailable: 0}}\n", True),
            (8, "  strategy: {rollingUpdate: {maxUnavailable: 0%, maxSurge: 1%}}\n", True),
            (1, "  strategy: {rollingUpdate: {maxUnavailable: 0%, maxSurge: 0%}}\n", False),
            (1, "  strategy: {rollingUpdate: {maxUnavailable: 1}}\n", False),
        ],
    )
    def test_rollout_needs_surge_pod_if_max_unavailable_is_zero(
        self, run_check, replicas, strategy, stalls
    ):
        app = shop_workload("a", replicas=replicas, requests="cpu: 1")
        app = app.replace("  template:", f"{strategy}  template:")
        result = get_codes(run_check("[]", QUOTA % f"pods: {replicas}", app))
        assert result == (["QOS803"] if stalls else [])

    def test_ignores_pods_that_may_not_exist(self, run_check):
        hook = shop_workload("h", replicas=5, annotations="helm.sh/hook: test")
        uncounted = (
            shop_pod("counted"),
            shop_workload("d", "DaemonSet", nodeSelector="{pool: a}"),
            hook,
            shop_pod("once", restartPolicy="Never"),
            shop_pod("static", annotations="kubernetes.io/config.mirror: x"),
        )
        assert get_codes(run_check("[]", QUOTA % "pods: 1", *uncounted)) == []

    @pytest.mark.parametrize(
        ("nodes", "pods"),
        [
            ("[]", 1),
            ("[kind/2cpu-4gi, kind/4cpu-8gi]", 1),
            ("[{extends: kind/2cpu-4gi, count: 2}, {extends: kind/4cpu-8gi, count: 3}]", 5),
            ("[kind/2cpu-4gi, {name: w, capacity: {memory: 8Gi}, count: 3, os: windows}]", 1),
        ],
    )
    def test_daemon_set_counts_once_per_node(self, run_check, nodes, pods):
        linux = "nodeSelector: {kubernetes.io/os: linux}"
        texts = shop_workload("d", "DaemonSet", spec=linux), shop_pod("a")
        assert get_codes(run_check(nodes, QUOTA % f"pods: {pods}", *texts)) == ["QOS803"]
        assert run_check(nodes, QUOTA % f"pods: {pods + 1}", *texts) == []

    @pytest.mark.parametrize(
        ("extra", "expected"),
        [
            ("", ["QOS803"]),
            ("  completions: 2", []),
            ("  suspend: true", []),
            ("status: {succeeded: 3}", []),
        ],
    )
    def test_job_counts_its_parallel_pods(self, run_check, extra, expected):
        job = (
            "apiVersion: batch/v1\nkind: Job\nmetadata: {name: a, namespace: shop}\nspec:\n"
            "  template: {spec: {restartPolicy: Never, containers: [{name: a, image: x}]}}\n"
            f"  parallelism: 3\n{extra}\n"
        )
        assert get_codes(run_check("[]", QUOTA % "pods: 2", job)) == expected

    def test_autoscaler_overrides_replicas(self, run_check):
        app = shop_workload("a", replicas=9, requests="cpu: 1")
        scaler = (
            "apiVersion: %s\nkind: %s\nmetadata: {name: a, namespace: shop}\n"
            "spec: {scaleTargetRef: {kind: Deployment, name: a}, %s}\n"
        )
        pods = QUOTA % "pods: 5"
        hpa = scaler % ("autoscaling/v2", "HorizontalPodAutoscaler", "maxReplicas: %s")
        assert get_codes(run_check("[]", pods, app)) == ["QOS803"]
        assert get_codes(run_check("[]", pods, app, hpa % 5)) == []
        ((code, message),) = run_check("[]", pods, app, hpa % 6)
        assert code == "QOS803"
        assert "HorizontalPodAutoscaler shop/a cannot scale Deployment shop/a to 6 pods" in message
        assert "ResourceQuota shop/team would need 6 pods (5 allowed)." in message
        assert "lower the maximum replicas to 5." in message
        keda = scaler % ("keda.sh/v1alpha1", "ScaledObject", "minReplicaCount: 1")
        ((_, message),) = run_check("[]", pods, app, keda)
        assert "ScaledObject shop/a cannot scale Deployment shop/a to 100 pods" in message

    def test_skips_vertically_autoscaled_workload(self, run_check):
        app = shop_workload("a", replicas=2, requests="cpu: 1")
        vpa = (
            "apiVersion: autoscaling.k8s.io/v1\nkind: VerticalPodAutoscaler\n"
            "metadata: {name: a, namespace: shop}\nspec: {targetRef: {apiVersion: apps/v1, "
            "kind: Deployment, name: a}, updatePolicy: {updateMode: %s}}\n"
        )
        assert get_codes(run_check("[]", QUOTA % "cpu: 1", app)) == ["QOS803"]
        assert get_codes(run_check("[]", QUOTA % "cpu: 1", app, vpa % "Recreate")) == []
        assert get_codes(run_check("[]", QUOTA % "cpu: 1", app, vpa % '"Off"')) == ["QOS803"]

    def test_workload_selects_the_finding_of_its_autoscaler(self, repository):
        app = shop_workload("a", replicas=1, requests="cpu: 1")
        hpa = (
            "apiVersion: autoscaling/v2\nkind: HorizontalPodAutoscaler\n"
            "metadata: {name: a, namespace: shop}\nspec:\n"
            "  scaleTargetRef: {kind: Deployment, name: a}\n  maxReplicas: 9\n"
        )
        files = {
            ".git/HEAD": "",
            ".qoslint.yaml": CONFIG % "[]",
            "app/a.yaml": app,
            "hpa.yaml": hpa,
        }
        repository.write({**files, "quota.yaml": QUOTA % "pods: 5"})
        (finding,) = repository.check("app").findings
        assert (finding.rule, finding.location.file) == ("QOS803", "hpa.yaml")


class TestProfiles:
    def test_profiles_of_the_same_name_are_compared_and_no_others(self, run_check):
        pool = (
            "apiVersion: karpenter.sh/v1beta1\nkind: NodePool\nmetadata: {name: workers}\n"
            "spec: {template: {spec: {kubelet: {maxPods: 50}}}}\n"
        )
        nodes = (
            "[{name: %s, capacity: {memory: 4Gi, pods: 50}}, {name: x, capacity: {memory: 4Gi}}]"
        )
        assert get_codes(run_check(nodes % "workers", pool)) == []
        other = nodes.replace("pods: 50", "pods: 30")
        ((code, message),) = run_check(other % "workers", pool)
        assert code == "QOS609"
        assert "maxPods is 50 here but 30 in the profile" in message

    def test_ignores_kubelet_config_outside_cluster(self, run_check):
        config = (
            "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nmaxPods: 5\n"
        )
        outside = CONFIG.replace("paths: [.]", "paths: [app.yaml]")
        assert get_codes(run_check(N4, shop_pod("a"), **{"nodes/k.yaml": config})) == ["QOS609"]
        files = {".qoslint.yaml": outside % N4, "nodes/k.yaml": config}
        assert get_codes(run_check(N4, shop_pod("a"), **files)) == []


@pytest.mark.parametrize("number", ["9" * 4000, "-1", "1.5", "x", "[1]"])
def test_ignores_invalid_replica_counts(run_check, number):
    app = shop_workload("a", replicas=number, requests="cpu: 1")
    hpa = (
        "apiVersion: autoscaling/v2\nkind: HorizontalPodAutoscaler\n"
        "metadata: {name: b, namespace: shop}\nspec:\n"
        f"  scaleTargetRef: {{kind: Deployment, name: b}}\n  maxReplicas: {number}\n"
    )
    other = shop_workload("b", requests="cpu: 1")
    assert "QOS803" not in get_codes(run_check("[]", QUOTA % "pods: 5", app, hpa, other))
