"""Istio sidecar injection and mesh-wide proxy sizes."""

from __future__ import annotations

import pytest

from tests.cluster.mutation.conftest import (
    BURSTABLE_OR_GUARANTEED,
    ISTIO,
    enable_injector,
    list_classes,
    list_containers,
    make_size_annotations,
)

OLD_ISTIO = {
    "name": "istio-1.7",
    "product": "Istio",
    "selection": [{"inject": True, "labels": ["sidecar.istio.io/inject=true"]}],
    "containers": [
        {
            "name": "istio-init",
            "in": "initContainers",
            "resources": {
                "requests": {"cpu": "10m", "memory": "40Mi"},
                "limits": {"cpu": "2", "memory": "1Gi"},
            },
        },
        {
            "name": "istio-proxy",
            "in": "containers",
            "drops": "all",
            "annotations": {
                key: f"{owner}.{resource}"
                for resource, keys in ISTIO.items()
                for owner, key in zip(("requests", "limits"), keys, strict=True)
            },
        },
    ],
}


class TestIncident:
    """istio/istio#16126: the proxy's annotations did not reach the init container."""

    def test_fixed_size_init_container_makes_pod_burstable(self, write_pod, evaluate):
        write_pod(**enable_injector("istio", *make_size_annotations("istio")))
        assert list_classes(evaluate(OLD_ISTIO)) == ["Burstable"]

    def test_cni_plugin_keeps_pod_guaranteed(self, write_pod, evaluate):
        write_pod(**enable_injector("istio", *make_size_annotations("istio")))
        without_init = {**OLD_ISTIO, "containers": OLD_ISTIO["containers"][1:]}
        assert list_classes(evaluate(without_init)) == ["Guaranteed"]

    def test_class_is_unknown_without_profile(self, write_pod, evaluate):
        write_pod(**enable_injector("istio", *make_size_annotations("istio")))
        assert list_classes(evaluate()) == BURSTABLE_OR_GUARANTEED


class TestIstio:
    def test_one_annotation_drops_all_default_sizes(self, write_pod, evaluate):
        write_pod(**enable_injector("istio", "sidecar.istio.io/proxyCPU: 200m"))
        proxy = evaluate("istio").effective.pod.containers[-1]
        assert dict(proxy.resources.limits) == {}
        assert {key: str(quantity) for key, quantity in proxy.resources.requests.items()} == {
            "cpu": "200m"
        }

    @pytest.mark.parametrize(
        ("name", "annotation", "expected"),
        [
            (
                "istio",
                "",
                [("init", "istio-init"), ("container", "app"), ("container", "istio-proxy")],
            ),
            (
                "istio",
                "sidecar.istio.io/nativeSidecar: 'true'",
                [("init", "istio-init"), ("sidecar", "istio-proxy"), ("container", "app")],
            ),
            (
                "istio-native",
                "",
                [("init", "istio-init"), ("sidecar", "istio-proxy"), ("container", "app")],
            ),
            (
                "istio-native",
                "sidecar.istio.io/nativeSidecar: 'false'",
                [("init", "istio-init"), ("container", "app"), ("container", "istio-proxy")],
            ),
        ],
    )
    def test_annotation_selects_sidecar_mode(self, name, annotation, expected, write_pod, evaluate):
        write_pod(**enable_injector(name, *filter(None, [annotation])))
        assert list_containers(evaluate(name)) == expected

    @pytest.mark.parametrize(
        ("pod_label", "namespace_label", "injected"),
        [
            ("", "istio-injection: enabled", True),
            ("sidecar.istio.io/inject: 'false'", "istio-injection: enabled", False),
            ("", "istio-injection: disabled", False),
            ("sidecar.istio.io/inject: 'true'", "istio-injection: disabled", False),
            ("sidecar.istio.io/inject: 'true'", "", True),
            ("", "istio.io/rev: stable", True),
            ("sidecar.istio.io/inject: 'false'", "istio.io/rev: stable", False),
            ("istio.io/rev: stable", "", True),
            ("istio.io/rev: stable", "istio-injection: disabled", False),
            ("", "", False),
        ],
    )
    def test_pod_and_namespace_labels_control_injection(
        self, pod_label, namespace_label, injected, write_pod, write_namespace, evaluate
    ):
        write_pod(labels=pod_label)
        write_namespace(namespace_label)
        assert bool(evaluate("istio").effective.injected_containers) is injected

    def test_label_overrides_annotation(self, write_pod, write_namespace, evaluate):
        write_namespace("istio-injection: enabled")
        opt_out = "sidecar.istio.io/inject: 'false'"
        write_pod(annotations=opt_out)
        assert not evaluate("istio").effective.injected_containers
        write_pod(labels="sidecar.istio.io/inject: 'true'", annotations=opt_out)
        assert evaluate("istio").effective.injected_containers

    def test_host_network_pod_is_not_injected(self, write_pod, evaluate):
        write_pod(**enable_injector("istio"), spec="hostNetwork: true")
        assert not evaluate("istio").effective.injected_containers

    def test_manifest_container_overrides_template(self, write_pod, repository, evaluate):
        write_pod(**enable_injector("istio"))
        text = (repository.root / "pod.yaml").read_text()
        proxy_container = "  - {name: istio-proxy, image: auto, resources: {limits: {cpu: 3}}}\n"
        (repository.root / "pod.yaml").write_text(text + proxy_container)
        proxy = evaluate("istio").effective.pod.containers[-1]
        assert (proxy.name, str(proxy.resources.limits["cpu"])) == ("istio-proxy", "3")
        assert str(proxy.resources.limits["memory"]) == "1Gi"

    def test_custom_template_makes_class_unknown(self, write_pod, evaluate):
        write_pod(**enable_injector("istio", "inject.istio.io/templates: custom"))
        assert list_classes(evaluate("istio")) == BURSTABLE_OR_GUARANTEED
        write_pod(**enable_injector("istio", "inject.istio.io/templates: sidecar"))
        assert list_classes(evaluate("istio")) == ["Burstable"]

    def test_invalid_size_annotation_makes_injection_unknown(self, write_pod, evaluate):
        write_pod(**enable_injector("istio", "sidecar.istio.io/proxyCPU: much"))
        (mutation,) = evaluate("istio").effective.injection.unknown
        assert mutation.reason == "annotation sidecar.istio.io/proxyCPU is not a valid quantity"

    def test_native_profile_counts_as_declaring_istio(self, write_pod, evaluate):
        write_pod(**enable_injector("istio"))
        assert evaluate("istio-native").effective.injection.unknown == ()


OPERATOR = """\
apiVersion: install.istio.io/v1alpha1
kind: IstioOperator
metadata: {name: mesh, namespace: istio-system}
spec:
  values:
    global:
      proxy:
        resources:
          requests: {cpu: 300m, memory: 256Mi}
          limits: {cpu: 300m, memory: 256Mi}
"""


class TestMeshValues:
    @pytest.mark.parametrize(
        "text",
        [
            OPERATOR,
            OPERATOR.replace("install.istio.io/v1alpha1", "sailoperator.io/v1").replace(
                "IstioOperator", "Istio"
            ),
        ],
    )
    def test_mesh_values_override_defaults(self, text, write_pod, repository, evaluate):
        write_pod(**enable_injector("istio"))
        repository.write_documents("mesh.yaml", text)
        evaluated = evaluate("istio")
        assert list_classes(evaluated) == ["Guaranteed"]
        assert str(evaluated.effective.pod.containers[-1].resources.limits["cpu"]) == "300m"

    def test_partial_values_keep_other_defaults(self, write_pod, repository, evaluate):
        write_pod(**enable_injector("istio"))
        partial = OPERATOR.replace(
            "requests: {cpu: 300m, memory: 256Mi}", "requests: {memory: 256Mi}"
        )
        repository.write_documents(
            "mesh.yaml",
            partial.replace("limits: {cpu: 300m, memory: 256Mi}", "limits: {cpu: null}"),
        )
        resources = evaluate("istio").effective.pod.containers[-1].resources
        assert {key: str(quantity) for key, quantity in resources.requests.items()} == {
            "cpu": "100m",
            "memory": "256Mi",
        }
        assert list(resources.limits) == ["memory"]

    def test_annotations_override_mesh_values(self, write_pod, repository, evaluate):
        write_pod(**enable_injector("istio", "sidecar.istio.io/proxyCPU: 200m"))
        repository.write_documents("mesh.yaml", OPERATOR)
        resources = evaluate("istio").effective.pod.containers[-1].resources
        assert (len(resources.requests), len(resources.limits)) == (1, 0)

    def test_conflicting_values_make_injection_unknown(self, write_pod, repository, evaluate):
        write_pod(**enable_injector("istio"))
        repository.write_documents("mesh.yaml", OPERATOR)
        repository.write_documents(
            "other.yaml", OPERATOR.replace("name: mesh", "name: b").replace("300m", "1")
        )
        (mutation,) = evaluate("istio").effective.injection.unknown
        assert mutation.reason == "IstioOperator mesh and b specify different resources"

    @pytest.mark.parametrize("value", ["[]", "{limits: 1}", "{limits: [a]}", "text"])
    def test_malformed_values_are_ignored(self, value, write_pod, repository, evaluate):
        write_pod(**enable_injector("istio"))
        start = OPERATOR.index("resources:")
        repository.write_documents("mesh.yaml", f"{OPERATOR[:start]}resources: {value}\n")
        assert list_classes(evaluate("istio")) == ["Burstable"]
