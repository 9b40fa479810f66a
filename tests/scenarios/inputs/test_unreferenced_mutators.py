"""Webhooks and injector configuration apply even if no kustomization lists them."""

import pytest

KUSTOMIZATION = "resources: [pod.yaml]\n"
POD = """\
apiVersion: v1
kind: Pod
metadata:
  name: app
  labels: {sidecar.istio.io/inject: "true"}
spec:
  containers:
    - {name: app, image: i, resources: {limits: {cpu: 1, memory: 1Gi}}}
"""
WEBHOOK = """\
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: changes}
webhooks:
  - name: pods-kuma-injector.kuma.io
    rules:
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}
"""
OPERATOR = """\
apiVersion: install.istio.io/v1alpha1
kind: IstioOperator
metadata: {name: mesh}
spec:
  values:
    global:
      proxy:
        resources:
          requests: {cpu: 1, memory: 1Gi}
          limits: {cpu: 1, memory: 1Gi}
"""


@pytest.fixture
def get_qos_classes(repository):
    def evaluate(**files):
        repository.write({"k/kustomization.yaml": KUSTOMIZATION, "k/pod.yaml": POD})
        repository.write(
            {f"k/{name}.yaml": text for name, text in files.items() if name != "settings"}
        )
        repository.write({".qoslint.yaml": files.get("settings", "kubernetes: '1.36'\n")})
        (cluster,) = repository.facts()["clusters"]
        (pod,) = (pod for pod in cluster["pods"] if pod["kind"] != "IstioOperator")
        return pod["qosClasses"]

    return evaluate


@pytest.mark.slow
def test_unreferenced_webhook_applies(get_qos_classes):
    unlabeled = POD.replace('  labels: {sidecar.istio.io/inject: "true"}\n', "")
    assert get_qos_classes(pod=unlabeled) == ["Guaranteed"]
    assert "Burstable" in get_qos_classes(pod=unlabeled, webhook=WEBHOOK)


@pytest.mark.slow
def test_unreferenced_injector_config_applies(get_qos_classes):
    config = "injectors: [istio]\n"
    assert get_qos_classes(settings=config) == ["Burstable"]
    assert get_qos_classes(settings=config, operator=OPERATOR) == ["Guaranteed"]
