"""Redacting ConfigMaps and Secrets for the cache does not change the values of a release."""

import pytest

from tests.renderers.builders import CHART

pytestmark = pytest.mark.slow

RELEASE = """
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: fleet}
spec: {url: https://github.com/acme/fleet}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: web}
spec:
  chart: {spec: {chart: charts/web, sourceRef: {kind: GitRepository, name: fleet}}}
"""
SIZES = """
apiVersion: v1
kind: ConfigMap
metadata: {name: sizes}
data: {cpu: 700m, prod.yaml: "extra: {data: {cpu: 700m}}"}
"""


@pytest.mark.parametrize(
    "values",
    [
        "valuesFrom: [{kind: ConfigMap, name: sizes, valuesKey: prod.yaml}]",
        "valuesFrom: [{kind: ConfigMap, name: sizes, valuesKey: cpu, targetPath: extra.data.cpu}]",
        "values: {extra: {kind: ConfigMap, data: {cpu: 700m}}}",
    ],
)
def test_values_survive_redaction(repository, values):
    template = "charts/web/templates/all.yaml"
    repository.write(
        {
            **CHART,
            template: CHART[template].replace(
                ".Values.resources", '(dict "requests" .Values.extra.data)'
            ),
            "apps/kustomization.yaml": "resources: [web.yaml]",
            "apps/web.yaml": f"{RELEASE}  {values}\n",
            "config/kustomization.yaml": "resources: [sizes.yaml]",
            "config/sizes.yaml": SIZES,
        }
    )
    [pod] = [pod for cluster in repository.facts()["clusters"] for pod in cluster["pods"]]
    assert pod["requests"]["cpu"] == "700m"
