"""Misplaced fields and their fixes, and resources in files that nothing renders."""

import pytest

from qoslint.engine.fixes import apply_fixes
from qoslint.source.document import load_yaml

POD = """\
apiVersion: v1
kind: Pod
metadata: {name: web, labels: {memory: high}}
spec:
  nodeSelector: {cpu: arm}
  containers:
    - name: app
      image: app
"""
RELEASE = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: web}
spec:
  chart: {spec: {chart: web, sourceRef: {kind: HelmRepository, name: charts}}}
  values:
"""
LIMITS = "      resources:\n        limits: {cpu: 1}\n"
PRIORITY = "  priorityClassName: high\n"
VALUES = "  web: {resources: {limits: {cpu: 1}}}\n"


def find(repository, text, rule="QOS710"):
    repository.write({"web.yaml": text})
    return [item for item in repository.check().findings if item.rule.startswith(rule)]


@pytest.mark.parametrize(
    ("head", "wrong", "right"),
    [
        (POD, LIMITS.replace("limits", "limit"), LIMITS),
        (POD, LIMITS.replace("resources", "resoucres"), LIMITS),
        (POD, "      resources:\n      limits: {cpu: 1}\n", LIMITS),
        (POD, "      limits: {cpu: 1}\n", LIMITS),
        (POD, "resources: {limits: {cpu: 1}}\n", LIMITS),
        (POD, "  priorityClass: high\n", PRIORITY),
        (POD, f"    {PRIORITY}", PRIORITY),
        (f"{POD}  securityContext:\n    fsGroup: 1\n", f"  {PRIORITY}", PRIORITY),
        (RELEASE, VALUES, f"  {VALUES}"),
    ],
)
def test_unambiguous_field_is_fixed(repository, head, wrong, right):
    [finding] = find(repository, head + wrong)
    texts, _ = apply_fixes([finding], {"web.yaml": head + wrong})
    assert load_yaml(texts["web.yaml"]) == load_yaml(head + right)
    assert find(repository, texts["web.yaml"]) == []


@pytest.mark.parametrize(
    "text",
    [
        f"{POD}      resources: {{memory: 1Gi, cpu: 1}}\n",
        f"{POD}      resources: {{app: {{limits: {{cpu: 1}}}}}}\n",
        f"{POD}{LIMITS}        limit: {{cpu: 2}}\n",
        f"{POD}{LIMITS}      resources: {{}}\n",
        f"{POD}      limits: {{cpu: 1}} # measured\n",
        f"{POD}    - {{name: proxy, image: proxy}}\n  limits: {{cpu: 1}}\n",
        f"{RELEASE}    replicas: 2\n{VALUES}",
        "apiVersion: operators.coreos.com/v1alpha1\nkind: Subscription\nmetadata: {name: web}\n"
        "spec: {config: {resources: {memory: 2Gi}}}\n",
    ],
)
def test_ambiguous_field_is_reported_once_without_fix(repository, text):
    [finding] = find(repository, text)
    assert (finding.location.span.start.line, finding.fixes) == (text.count("\n"), ())


@pytest.mark.parametrize(
    "text",
    [
        f"{POD}  resources: {{limits: {{cpu: 1}}}}\n",
        f"{POD}      <<: {{resources: {{limits: {{cpu: 2}}}}}}\n{LIMITS}",
        f"{POD}      resources: {{}}\n{LIMITS}",
        "apiVersion: example.com/v1\nkind: Web\nmetadata: {name: web}\n"
        "spec: {resources: {memory: 2Gi, limits: {cpu: 1}}}\n",
    ],
)
def test_valid_field_is_not_reported(repository, text):
    assert find(repository, text) == []


def test_unknown_resource_is_one_finding(repository):
    [finding] = find(repository, POD + LIMITS.replace("cpu", "memroy"), "QOS213")
    assert finding.help == "Did you mean 'memory'?"


def test_skipped_values_get_only_warnings(repository):
    repository.write(
        {
            "pod.yaml": POD + LIMITS,
            "compose.yaml": "services: {web: {deploy: {resources: {limits: {memory: 512m}}}}}",
        }
    )
    text = "resources:\n  requests: {cpu: 2}\n  limits: {cpu: 1, memory: 1GB}\n"
    findings = find(repository, text, ("QOS2", "QOS7"))
    assert [(item.rule, str(item.severity), item.location.file) for item in findings] == [
        ("QOS217", "warning", "web.yaml"),
        ("QOS702", "warning", "web.yaml"),
    ]
