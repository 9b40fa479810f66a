"""Admission of pods with known and unknown injected containers."""

from __future__ import annotations

from qoslint.cluster.admission.pipeline import admit_workloads
from qoslint.cluster.spec import ClusterSpec
from qoslint.k8s.api.pod import ContainerType
from tests.cluster.builders import cpu_deployment
from tests.cluster.mutation.conftest import (
    INJECTORS,
    enable_injector,
    list_classes,
    list_containers,
)


class TestUnknownNamespace:
    def test_complete_cluster_assumes_no_labels_with_notice(self, write_pod, repository):
        write_pod()
        spec = ClusterSpec(injectors=(INJECTORS["istio"],))
        clusters, notices = repository.assemble(spec)
        (evaluated,) = admit_workloads(clusters["default"])
        assert list_classes(evaluated) == ["Guaranteed"]
        assert ["Namespace shop" in notice.message for notice in notices] == [True]

    def test_incomplete_cluster_assumes_no_labels(self, write_pod, evaluate):
        write_pod()
        assert list_classes(evaluate("istio", complete=False)) == ["Guaranteed"]


class TestAdmission:
    def test_unknown_injection_with_limit_range_makes_admission_unknown(
        self, write_pod, repository, evaluate
    ):
        write_pod(**enable_injector("istio"))
        assert evaluate().admitted is True
        repository.write_documents(
            "limits.yaml",
            "apiVersion: v1\nkind: LimitRange\nmetadata: {name: caps, namespace: shop}\n"
            "spec: {limits: [{type: Pod, max: {cpu: 2}}]}\n",
        )
        assert evaluate().admitted is None
        assert evaluate("istio").admitted is False

    def test_burstable_pod_stays_burstable(self, write_pod, evaluate):
        write_pod(**enable_injector("istio"), resources="resources: {requests: {cpu: 1}}")
        assert list_classes(evaluate()) == ["Burstable"]

    def test_best_effort_pod_may_become_burstable(self, write_pod, evaluate):
        write_pod(**enable_injector("istio"), resources="ports: []")
        assert list_classes(evaluate()) == ["BestEffort", "Burstable"]

    def test_rejection_names_injected_container(self, write_pod, repository, evaluate):
        write_pod(**enable_injector("istio"))
        repository.write_documents(
            "limits.yaml",
            "apiVersion: v1\nkind: LimitRange\nmetadata: {name: caps, namespace: shop}\n"
            "spec: {limits: [{type: Container, max: {cpu: 1}}]}\n",
        )
        rejections = evaluate("istio").rejections
        assert [rejection.injected_container for rejection in rejections] == [
            "istio-init",
            "istio-proxy",
        ]
        assert {rejection.path for rejection in rejections} == {
            ("spec", "initContainers"),
            ("spec", "containers"),
        }

    def test_injectors_apply_in_order(self, write_pod, evaluate):
        write_pod(
            labels="sidecar.istio.io/inject: 'true'",
            annotations="dapr.io/enabled: 'true'",
        )
        assert [name for _, name in list_containers(evaluate("istio", "dapr"))][1:] == [
            "app",
            "istio-proxy",
            "daprd",
        ]
        assert [name for _, name in list_containers(evaluate("dapr", "istio"))][1:] == [
            "app",
            "daprd",
            "istio-proxy",
        ]

    def test_static_pod_is_not_injected(self, write_pod, evaluate):
        write_pod(**enable_injector("istio", "kubernetes.io/config.source: file"))
        assert not evaluate("istio").effective.injected_containers

    def test_pod_template_is_injected(self, repository, evaluate):
        text = cpu_deployment(namespace="shop", labels="sidecar.istio.io/inject: 'true'")
        repository.write_documents("deployment.yaml", text)
        evaluated = evaluate("istio")
        assert ContainerType.INIT in {c.type for c in evaluated.effective.pod.init_containers}
