"""Conventional values keys are checked even if the chart is unavailable."""

import pytest

REPOSITORY = """
apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata: {name: charts, namespace: flux-system}
spec: {url: "https://charts.example"}
---
"""
RELEASE = """
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: web, namespace: shop}
spec:
  chart:
    spec:
      chart: web
      sourceRef: {kind: HelmRepository, name: charts, namespace: flux-system}
"""
SYNC = """
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: flux-system, namespace: flux-system}
spec: {url: "https://git.example/shop/deploy"}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: flux-system, namespace: flux-system}
spec:
  path: ./apps
  sourceRef: {kind: GitRepository, name: flux-system}
"""


def collect_findings(repository, files):
    """Return (code, file, source line) for each finding except QOS902."""
    report = repository.write(files).check()
    texts = {file: text.lstrip("\n").split("\n") for file, text in files.items()}
    return {
        (finding.rule, location.file, texts[location.file][location.span.start.line - 1].strip())
        for finding in report.findings
        if finding.rule != "QOS902" and (location := finding.location)
    }


def make_release(values):
    return REPOSITORY + RELEASE + values


def test_checks_quantities_at_any_depth(repository):
    values = """\
  values:
    replicas: many
    resources: {limits: {memory: 1Q}}
    web:
      sidecars:
        - initResources:
            requests: {memory: 128m}
    server:
      resources:
        requests: {cpu: 3}
        limits: {cpu: 2}
"""
    text = make_release(values)
    assert collect_findings(repository, {"release.yaml": text}) == {
        ("QOS702", "release.yaml", "resources: {limits: {memory: 1Q}}"),
        ("QOS701", "release.yaml", "requests: {memory: 128m}"),
        ("QOS907", "release.yaml", "requests: {cpu: 3}"),
    }


def test_ignores_empty_placeholder_and_unrelated_values(repository):
    values = """\
  values:
    resources: {limits: {memory: "", cpu: null}}
    web: {resources: {requests: {memory: "${MEMORY}"}}}
    storage: {requests: {memory: 64m}}
    rules: {resources: [pods]}
    priorityClassName: ""
"""
    text = make_release(values)
    assert collect_findings(repository, {"release.yaml": text}) == set()


def test_checks_merged_values(repository):
    config = """
apiVersion: v1
kind: ConfigMap
metadata: {name: web, namespace: shop}
data:
  values.yaml: |
    resources:
      requests:
        memory: 64m
      limits:
        memory: 128Mi
---
"""
    overrides = "  valuesFrom: [{kind: ConfigMap, name: web}]\n"
    overrides += "  values:\n    resources:\n      requests:\n        memory: 256Mi\n"
    text = config + REPOSITORY + RELEASE + overrides
    assert collect_findings(repository, {"release.yaml": text}) == {
        ("QOS907", "release.yaml", "memory: 256Mi")
    }
    [finding] = [finding for finding in repository.check().findings if finding.rule == "QOS907"]
    [limit] = finding.related
    lines = text.lstrip("\n").split("\n")
    assert lines[limit.location.span.start.line - 1].strip() == "memory: 128Mi"


@pytest.mark.slow
def test_deployed_release_is_reported_in_its_source_file(repository):
    text = make_release(
        "  values:\n    priorityClassName: shop\n    resources: {limits: {cpu: 2Q}}\n"
    )
    config = "clusters: [{name: prod, paths: [clusters/prod]}]\n"
    config += "remotes: {https://git.example/shop/deploy: .}\n"
    files = {
        ".qoslint.yaml": config,
        "clusters/prod/sync.yaml": SYNC,
        "apps/release.yaml": text,
    }
    assert collect_findings(repository, files) == {
        ("QOS907", "apps/release.yaml", "priorityClassName: shop"),
        ("QOS702", "apps/release.yaml", "resources: {limits: {cpu: 2Q}}"),
    }
    clusters_by_rule = {finding.rule: finding.clusters for finding in repository.check().findings}
    assert clusters_by_rule == {"QOS902": ("prod",), "QOS907": ("prod",), "QOS702": ("prod",)}
    (repository.root / ".git").mkdir()
    for path in ("clusters", "apps/release.yaml"):
        report = repository.check(path)
        assert {finding.rule for finding in report.findings} == set(clusters_by_rule)
        assert sum(report.coverage.unrendered.values()) == 1


def test_message_mentions_partial_check(repository):
    with_values = make_release("  values: {replicas: 2}\n")
    for text, expected in ((with_values, True), (REPOSITORY + RELEASE, False)):
        [finding] = repository.write({"release.yaml": text}).check().findings
        assert finding.message.endswith("PriorityClass names in its values are checked.") is (
            expected
        )


def test_link_to_a_file_that_nothing_reads_is_checked(repository):
    repository.write({"sizes.txt": "resources: {requests: {memory: 2Gi}, limits: {memory: 1Gi}}"})
    (repository.root / "values.yaml").symlink_to("sizes.txt")
    findings = [item for item in repository.check().findings if item.rule == "QOS217"]
    assert [item.location.file for item in findings] == ["values.yaml"]
