"""Injection by Linkerd, Vault, Dapr, Datadog and OpenTelemetry."""

from __future__ import annotations

import pytest

from tests.cluster.mutation.conftest import (
    BURSTABLE_OR_GUARANTEED,
    enable_injector,
    list_classes,
    list_containers,
    make_size_annotations,
)


class TestLinkerd:
    @pytest.mark.parametrize(
        ("of_pod", "of_namespace", "injected"),
        [
            ("enabled", "", True),
            ("ingress", "", True),
            ("disabled", "enabled", False),
            ("", "enabled", True),
            ("enabled", "disabled", True),
            ("", "disabled", False),
            ("enabled", "typo", False),
            ("typo", "enabled", False),
            ("", "", False),
        ],
    )
    def test_pod_annotation_overrides_namespace(
        self, of_pod, of_namespace, injected, write_pod, write_namespace, evaluate
    ):
        write_pod(annotations=f"linkerd.io/inject: {of_pod}" if of_pod else "")
        write_namespace(annotations=f"linkerd.io/inject: {of_namespace}" if of_namespace else "")
        assert bool(evaluate("linkerd").effective.injected_containers) is injected

    def test_sizes_are_inherited_from_namespace(self, write_pod, write_namespace, evaluate):
        write_pod(annotations="linkerd.io/inject: enabled")
        write_namespace(annotations=", ".join(make_size_annotations("linkerd")))
        assert list_classes(evaluate("linkerd")) == ["Guaranteed"]

    def test_invalid_quantity_is_ignored(self, write_pod, evaluate):
        write_pod(**enable_injector("linkerd", "config.linkerd.io/proxy-cpu-request: much"))
        evaluated = evaluate("linkerd")
        assert list_classes(evaluated) == ["Burstable"]
        assert evaluated.effective.injection.unknown == ()

    def test_annotation_selects_sidecar_mode(self, write_pod, evaluate):
        native = [("init", "linkerd-init"), ("sidecar", "linkerd-proxy"), ("container", "app")]
        write_pod(**enable_injector("linkerd"))
        assert list_containers(evaluate("linkerd")) == native
        write_pod(
            **enable_injector("linkerd", "config.linkerd.io/proxy-enable-native-sidecar: 'false'")
        )
        assert list_containers(evaluate("linkerd")) == [
            ("init", "linkerd-init"),
            ("container", "linkerd-proxy"),
            ("container", "app"),
        ]

    def test_debug_container_makes_pod_burstable(self, write_pod, evaluate):
        debug = "config.linkerd.io/enable-debug-sidecar: 'true'"
        write_pod(**enable_injector("linkerd", *make_size_annotations("linkerd"), debug))
        assert list_classes(evaluate("linkerd")) == ["Burstable"]


class TestVault:
    def test_container_order(self, write_pod, evaluate):
        spec = "initContainers: [{name: own, image: i, resources: {limits: {cpu: 1, memory: 1Gi}}}]"
        write_pod(**enable_injector("vault-agent"), spec=spec)
        assert [name for _, name in list_containers(evaluate("vault-agent"))] == [
            "own",
            "vault-agent-init",
            "app",
            "vault-agent",
        ]
        write_pod(
            **enable_injector("vault-agent", "vault.hashicorp.com/agent-init-first: 'true'"),
            spec=spec,
        )
        assert list_containers(evaluate("vault-agent"))[0] == ("init", "vault-agent-init")

    def test_pre_populate_only_adds_only_init_container(self, write_pod, evaluate):
        write_pod(
            **enable_injector("vault-agent", "vault.hashicorp.com/agent-pre-populate-only: 'true'")
        )
        assert list_containers(evaluate("vault-agent")) == [
            ("init", "vault-agent-init"),
            ("container", "app"),
        ]

    def test_empty_annotation_removes_one_value(self, write_pod, evaluate):
        write_pod(**enable_injector("vault-agent", "vault.hashicorp.com/agent-limits-cpu: ''"))
        resources = evaluate("vault-agent").effective.pod.containers[-1].resources
        assert list(resources.limits) == ["memory"]
        assert {key: str(quantity) for key, quantity in resources.requests.items()} == {
            "cpu": "250m",
            "memory": "64Mi",
        }

    def test_json_patch_makes_class_unknown(self, write_pod, evaluate):
        write_pod(**enable_injector("vault-agent", "vault.hashicorp.com/agent-json-patch: '[]'"))
        assert list_classes(evaluate("vault-agent")) == BURSTABLE_OR_GUARANTEED


class TestDapr:
    def test_annotation_enables_native_sidecar(self, write_pod, evaluate):
        write_pod(**enable_injector("dapr", "dapr.io/enable-native-sidecar: 'true'"))
        assert list_containers(evaluate("dapr")) == [("sidecar", "daprd"), ("container", "app")]

    def test_existing_sidecar_is_not_duplicated(self, write_pod, evaluate):
        write_pod(**enable_injector("dapr"), spec="initContainers: [{name: daprd, image: i}]")
        assert not evaluate("dapr").effective.injected_containers

    def test_pluggable_components_make_class_unknown(self, write_pod, evaluate):
        write_pod(
            **enable_injector(
                "dapr",
                *make_size_annotations("dapr"),
                "dapr.io/inject-pluggable-components: 'true'",
            )
        )
        assert list_classes(evaluate("dapr")) == BURSTABLE_OR_GUARANTEED


class TestDatadog:
    def test_agent_keeps_pod_guaranteed(self, write_pod, evaluate):
        write_pod(labels="agent.datadoghq.com/sidecar: fargate")
        evaluated = evaluate("datadog")
        assert list_containers(evaluated) == [
            ("container", "app"),
            ("container", "datadog-agent-injected"),
        ]
        assert list_classes(evaluated) == ["Guaranteed"]
        assert list_classes(evaluate()) == BURSTABLE_OR_GUARANTEED

    def test_library_injection_makes_class_unknown(self, write_pod, evaluate):
        annotation = "admission.datadoghq.com/java-lib.version: v1"
        write_pod(labels="admission.datadoghq.com/enabled: 'true'", annotations=annotation)
        assert list_classes(evaluate("datadog")) == BURSTABLE_OR_GUARANTEED
        write_pod(labels="admission.datadoghq.com/enabled: 'false'", annotations=annotation)
        assert list_classes(evaluate("datadog")) == ["Guaranteed"]


COLLECTOR = """\
apiVersion: opentelemetry.io/v1beta1
kind: OpenTelemetryCollector
metadata: {name: side, namespace: shop}
spec: {mode: sidecar, resources: {limits: {cpu: 100m, memory: 64Mi}}}
"""
INSTRUMENTATION = """\
apiVersion: opentelemetry.io/v1alpha1
kind: Instrumentation
metadata: {name: tracing, namespace: shop}
spec: {java: {resources: <R>}}
"""


class TestOpenTelemetry:
    @pytest.mark.parametrize("value", ["'true'", "side", "shop/side"])
    def test_sidecar_uses_collector_size(self, value, write_pod, repository, evaluate):
        write_pod(annotations=f"sidecar.opentelemetry.io/inject: {value}")
        repository.write_documents("collector.yaml", COLLECTOR)
        evaluated = evaluate("opentelemetry")
        assert list_containers(evaluated) == [("sidecar", "otc-container"), ("container", "app")]
        assert list_classes(evaluated) == ["Guaranteed"]

    @pytest.mark.parametrize(
        ("value", "namespace", "mode"),
        [("other", "shop", "sidecar"), ("'true'", "b", "sidecar"), ("'true'", "shop", "daemonset")],
    )
    def test_missing_collector_makes_size_unknown(
        self, value, namespace, mode, write_pod, repository, evaluate
    ):
        write_pod(annotations=f"sidecar.opentelemetry.io/inject: {value}")
        text = COLLECTOR.replace("namespace: shop", f"namespace: {namespace}")
        repository.write_documents("collector.yaml", text.replace("mode: sidecar", f"mode: {mode}"))
        assert list_classes(evaluate("opentelemetry")) == BURSTABLE_OR_GUARANTEED

    @pytest.mark.parametrize(
        ("resources", "expected"),
        [
            ("{}", ["Burstable"]),
            ("{limits: {cpu: 50m, memory: 64Mi}}", ["Guaranteed"]),
            ("{requests: {cpu: 500m, memory: 256Mi}}", ["Guaranteed"]),
            ("{limits: {cpu: 50m}}", ["Burstable"]),
        ],
    )
    def test_instrumentation_replaces_whole_resource_list(
        self, resources, expected, write_pod, repository, evaluate
    ):
        write_pod(annotations="instrumentation.opentelemetry.io/inject-java: 'true'")
        repository.write_documents("inst.yaml", INSTRUMENTATION.replace("<R>", resources))
        evaluated = evaluate("opentelemetry")
        assert list_containers(evaluated)[0] == ("init", "opentelemetry-auto-instrumentation-java")
        assert list_classes(evaluated) == expected

    @pytest.mark.parametrize("value", ["'false'", "''"])
    def test_pod_can_opt_out(self, value, write_pod, write_namespace, evaluate):
        write_pod(annotations=f"sidecar.opentelemetry.io/inject: {value}")
        write_namespace()
        assert list_classes(evaluate("opentelemetry")) == ["Guaranteed"]


@pytest.mark.parametrize(
    ("sizes", "expected"),
    [
        ({}, ["250m", None]),
        ({"request": "1"}, ["1", "1"]),
        ({"limit": "2"}, ["2", "2"]),
        ({"limit": "0"}, ["250m", None]),
        ({"request": "1", "limit": "0"}, ["1", None]),
        ({"request": "0"}, [None, None]),
    ],
)
def test_gcsfuse_pairs_requests_and_limits(sizes, expected, write_pod, evaluate):
    annotations = "".join(f", gke-gcsfuse/cpu-{key}: '{value}'" for key, value in sizes.items())
    write_pod(annotations=f"gke-gcsfuse/volumes: 'true'{annotations}")
    (sidecar,) = evaluate("gcsfuse").effective.pod.init_containers
    assert [str(r["cpu"]) if "cpu" in r else None for r in sidecar.resources[:2]] == expected
