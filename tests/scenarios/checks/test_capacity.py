"""Rules about node capacity, node profiles and ResourceQuotas."""

import pytest

from tests.scenarios.message_helpers import format_with_help

CONFIG = """
clusters:
  - name: prod
    paths: [.]
    nodes: %s
rules: {select: [QOS503, QOS609, QOS801, QOS803]}
"""
N4 = "[{name: n4, capacity: {cpu: '4', memory: 4Gi}}]"


def make_pod(name, spec="", **resources):
    lists = ", ".join(f"{key}: {{{value}}}" for key, value in resources.items())
    return (
        f"apiVersion: v1\nkind: Pod\nmetadata: {{name: {name}, namespace: shop}}\n"
        f"spec:\n  containers: [{{name: a, image: x, resources: {{{lists}}}}}]\n{spec}"
    )


def make_workload(name, kind="Deployment", fields="", spec="", metadata="", **resources):
    lists = ", ".join(f"{key}: {{{value}}}" for key, value in resources.items())
    return (
        f"apiVersion: apps/v1\nkind: {kind}\n"
        f"metadata: {{name: {name}, namespace: shop{metadata}}}\n"
        f"spec:\n  selector: {{matchLabels: {{app: {name}}}}}\n{fields}"
        f"  template:\n    metadata: {{labels: {{app: {name}}}}}\n    spec:\n"
        f"      containers: [{{name: a, image: x, resources: {{{lists}}}}}]\n{spec}"
    )


@pytest.fixture
def run_check(repository):
    def check(nodes, *texts, **files):
        config = CONFIG % nodes
        repository.write({".qoslint.yaml": config, "app.yaml": "---\n".join(texts), **files})
        report = repository.check()
        assert report.failed_checks == ()
        return [(finding.rule, format_with_help(finding)) for finding in report.findings]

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
    def test_preset_uses_largest_possible_capacity(self, run_check):
        # 8Gi less 574Mi for the kubelet and 100Mi for evictions; a machine reports less than 8Gi.
        fits = make_pod("a", requests="cpu: 1, memory: 7518Mi")
        above = make_pod("b", requests="cpu: 1, memory: 7519Mi")
        assert get_codes(run_check("[eks/m5.large]", fits)) == []
        assert get_codes(run_check("[eks/m5.large]", above)) == ["QOS801"]

    def test_request_equal_to_allocatable_fits(self, run_check):
        assert get_codes(run_check(N4, make_pod("a", requests="cpu: 4, memory: 3996Mi"))) == []
        assert get_codes(run_check(N4, make_pod("a", requests="cpu: 4001m, memory: 1Gi"))) == [
            "QOS801"
        ]

    def test_overhead_counts(self, run_check):
        runtime = (
            "apiVersion: node.k8s.io/v1\nkind: RuntimeClass\nmetadata: {name: kata}\n"
            "handler: kata\noverhead: {podFixed: {memory: 200Mi}}\n"
        )
        spec = "  runtimeClassName: kata\n"
        fitting = make_pod("a", spec, requests="cpu: 1, memory: 3796Mi")
        too_large = make_pod("a", spec, requests="cpu: 1, memory: 3797Mi")
        assert get_codes(run_check(N4, runtime, fitting)) == []
        assert get_codes(run_check(N4, runtime, too_large)) == ["QOS801"]

    def test_counts_largest_init_container_with_earlier_sidecars(self, run_check):
        containers = (
            "  initContainers:\n"
            "    - {name: s, image: x, restartPolicy: Always, resources: {requests: {cpu: 2}}}\n"
            "    - {name: i, image: x, resources: {requests: {cpu: %s}}}\n"
        )
        assert get_codes(run_check(N4, make_pod("a", containers % 2, requests="cpu: 1"))) == []
        ((code, message),) = run_check(N4, make_pod("a", containers % 3, requests="cpu: 1"))
        assert (code, "requests 5 of CPU" in message) == ("QOS801", True)

    def test_ignores_pinned_or_ambiguous_daemon_sets(self, run_check):
        app = make_pod("a", requests="cpu: 3500m")
        pinned = "      nodeSelector: {kubernetes.io/hostname: one}\n"
        agent = make_workload("agent", "DaemonSet", requests="cpu: 1")
        assert get_codes(run_check(N4, app, agent)) == ["QOS801"]
        named = make_workload("agent", "DaemonSet", spec=pinned, requests="cpu: 1")
        assert get_codes(run_check(N4, app, named)) == []
        other = make_workload("agent", "DaemonSet", requests="cpu: 2")
        assert get_codes(run_check(N4, app, agent, other)) == []

    def test_checks_pod_capacity(self, run_check):
        node = "[{name: n4, capacity: {cpu: '4', memory: 4Gi, pods: 1}}]"
        agent = make_workload("agent", "DaemonSet", requests="cpu: 10m")
        ((code, message),) = run_check(node, make_pod("a", requests="cpu: 10m"), agent)
        assert code == "QOS801"
        assert "needs 1 pod slot and fits on no node: node n4 has 1 allocatable" in message

    def test_skips_pod_with_node_name(self, run_check):
        named = make_pod("a", "  nodeName: n4-1\n", requests="cpu: 100")
        assert get_codes(run_check(N4, named)) == []


class TestLimits:
    def test_compares_limit_with_usable_memory(self, run_check):
        within = make_pod("a", requests="memory: 1Gi", limits="memory: 3996Mi")
        above = make_pod("a", requests="memory: 1Gi", limits="memory: 3997Mi")
        assert get_codes(run_check(N4, within)) == []
        assert get_codes(run_check(N4, above)) == ["QOS503"]

    def test_ignores_unenforced_reservation(self, run_check):
        node = "[{name: n4, capacity: {memory: 4Gi}, kubelet: {systemReserved: {memory: 1Gi}%s}}]"
        app = make_pod("a", requests="memory: 1Gi", limits="memory: 3500Mi")
        assert get_codes(run_check(node % "", app)) == ["QOS503"]
        assert get_codes(run_check(node % ", enforceNodeAllocatable: [none]", app)) == []

    def test_reports_unschedulable_pod_once(self, run_check):
        assert get_codes(run_check(N4, make_pod("a", limits="cpu: 1, memory: 8Gi"))) == ["QOS801"]

    def test_uses_pod_level_limit(self, run_check):
        spec = "  resources: {limits: {cpu: 1, memory: %s}, requests: {cpu: 1, memory: 1Gi}}\n"
        assert get_codes(run_check(N4, make_pod("a", spec % "8Gi"))) == ["QOS503"]
        assert get_codes(run_check(N4, make_pod("a", spec % "3Gi"))) == []


class TestQuotas:
    def test_the_sum_may_reach_the_quota(self, run_check):
        app = make_workload("a", fields="  replicas: 4\n", requests="memory: 1Gi")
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
        app = make_workload("a", fields=f"  replicas: {replicas}\n{strategy}", requests="cpu: 1")
        result = get_codes(run_check("[]", QUOTA % f"pods: {replicas}", app))
        assert result == (["QOS803"] if stalls else [])

    def test_ignores_pods_that_may_not_exist(self, run_check):
        five = "  replicas: 5\n"
        hook = make_workload("h", fields=five, metadata=", annotations: {helm.sh/hook: test}")
        uncounted = (
            make_workload("d", "DaemonSet"),
            hook,
            make_pod("once", "  restartPolicy: Never\n"),
            make_pod("static", "").replace(
                "shop}", "shop, annotations: {kubernetes.io/config.mirror: x}}"
            ),
        )
        assert get_codes(run_check("[]", QUOTA % "pods: 1", *uncounted)) == []

    def test_autoscaler_overrides_replicas(self, run_check):
        app = make_workload("a", fields="  replicas: 9\n", requests="cpu: 1")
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
        app = make_workload("a", fields="  replicas: 2\n", requests="cpu: 1")
        vpa = (
            "apiVersion: autoscaling.k8s.io/v1\nkind: VerticalPodAutoscaler\n"
            "metadata: {name: a, namespace: shop}\nspec: {targetRef: {apiVersion: apps/v1, "
            "kind: Deployment, name: a}, updatePolicy: {updateMode: %s}}\n"
        )
        assert get_codes(run_check("[]", QUOTA % "cpu: 1", app)) == ["QOS803"]
        assert get_codes(run_check("[]", QUOTA % "cpu: 1", app, vpa % "Recreate")) == []
        assert get_codes(run_check("[]", QUOTA % "cpu: 1", app, vpa % '"Off"')) == ["QOS803"]

    def test_reports_within_requested_paths(self, repository):
        app = make_workload("a", fields="  replicas: 1\n", requests="cpu: 1")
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
        assert (finding.rule, finding.location.file) == ("QOS803", "app/a.yaml")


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
        assert get_codes(run_check(N4, make_pod("a"), **{"nodes/k.yaml": config})) == ["QOS609"]
        files = {".qoslint.yaml": outside % N4, "nodes/k.yaml": config}
        assert get_codes(run_check(N4, make_pod("a"), **files)) == []


@pytest.mark.parametrize("number", ["9" * 4000, "-1", "1.5", "x", "[1]"])
def test_ignores_invalid_replica_counts(run_check, number):
    app = make_workload("a", fields=f"  replicas: {number}\n", requests="cpu: 1")
    hpa = (
        "apiVersion: autoscaling/v2\nkind: HorizontalPodAutoscaler\n"
        "metadata: {name: b, namespace: shop}\nspec:\n"
        f"  scaleTargetRef: {{kind: Deployment, name: b}}\n  maxReplicas: {number}\n"
    )
    other = make_workload("b", requests="cpu: 1")
    assert "QOS803" not in get_codes(run_check("[]", QUOTA % "pods: 5", app, hpa, other))
