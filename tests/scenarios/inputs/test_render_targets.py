"""Every manifest is rendered, read directly or reported as unchecked."""

from __future__ import annotations

import pytest

from qoslint.core.results.gaps import GapCause
from tests.builders import format_container, format_workload

CHART = "{apiVersion: v2, name: web, version: 1.0.0}\n"
REMOTE = "https://example.org/install.yaml"
SOPS = "sops: {mac: 'ENC[AES256_GCM,data:x]', version: 3.8.0}\n"
HIDDEN = "kind: ENC[AES256_GCM,data:x]\nmetadata: {name: h}\nspec: {containers: []}\n" + SOPS


def make_application(name, path):
    return f"""\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {{name: {name}, namespace: argocd}}
spec:
  destination: {{namespace: prod}}
  source: {{repoURL: https://example.org/acme/shop.git, path: {path}}}
"""


@pytest.fixture
def run_check(repository):
    repository.write({".git/config": '[remote "origin"]\nurl = https://example.org/acme/shop\n'})

    def run(files, *paths):
        return repository.write(files).check(*paths)

    return run


def list_pods(report):
    return [f"{line.namespace}/{line.name}" for line in report.pods]


def list_locations(report, rule):
    locations = (entry.location for entry in report.findings if entry.rule == rule)
    return [f"{entry.file}:{entry.span.start.line}" for entry in locations]


@pytest.mark.slow
def test_reads_plain_manifest_inside_chart_directory(run_check):
    report = run_check(
        {
            "Chart.yaml": CHART,
            "templates/web.yaml": format_workload("web"),
            "k8s/other.yaml": format_workload("other"),
        }
    )
    assert list_pods(report) == ["default/other", "default/web"]


@pytest.mark.slow
def test_follows_application_inside_its_own_chart(run_check):
    report = run_check(
        {
            "shop/Chart.yaml": CHART,
            "shop/templates/web.yaml": format_workload("web"),
            "shop/argocd/app.yaml": make_application("web", "shop"),
        }
    )
    assert list_pods(report) == ["prod/web"]


@pytest.mark.slow
def test_follows_application_despite_remote_base(run_check):
    report = run_check(
        {
            "apps/kustomization.yaml": f"namePrefix: x-\nresources: [{REMOTE}, app.yaml]\n",
            "apps/app.yaml": make_application("web", "web"),
            "web/Chart.yaml": CHART,
            "web/templates/web.yaml": format_workload("web"),
        }
    )
    assert list_pods(report) == ["prod/web"]
    assert list_locations(report, "QOS902") == ["apps/kustomization.yaml:2"]


@pytest.mark.slow
def test_clusters_can_reuse_application_name(run_check):
    report = run_check(
        {
            "clusters/a/app.yaml": make_application("web", "overlays/a"),
            "clusters/b/app.yaml": make_application("web", "overlays/b"),
            "overlays/a/kustomization.yaml": "resources: [web.yaml]\n",
            "overlays/a/web.yaml": format_workload("a"),
            "overlays/b/kustomization.yaml": "resources: [web.yaml]\n",
            "overlays/b/web.yaml": "# One more line.\n" + format_workload("b"),
        }
    )
    assert list_locations(report, "QOS103") == ["overlays/a/web.yaml:9", "overlays/b/web.yaml:10"]


def test_counts_unrendered_targets_with_same_name(run_check):
    missing = make_application("web", "web").replace("path: web", "chart: web")
    report = run_check({f"clusters/{name}/app.yaml": missing for name in "abc"})
    assert [gap.cause.kind for gap in report.coverage.gaps] == ["target"] * 3


def test_reports_duplicate_generated_application_name(run_check):
    application_set = """\
        apiVersion: argoproj.io/v1alpha1
        kind: ApplicationSet
        metadata: {name: all, namespace: argocd}
        spec:
          generators: [{list: {elements: [{path: a}, {path: b}]}}]
          template:
            metadata: {name: web}
            spec:
              destination: {namespace: prod}
              source: {repoURL: https://example.org/acme/shop.git, path: '{{path}}'}
        """
    report = run_check(
        {
            "set.yaml": application_set,
            "a/a.yaml": format_workload("a"),
            "b/b.yaml": format_workload("b"),
        }
    )
    assert "prod/a" in list_pods(report)
    assert "set.yaml declares the same name" in report.findings[-1].message
    assert [gap.cause.kind for gap in report.coverage.gaps] == ["target"]


@pytest.mark.slow
def test_inflated_chart_is_checked_once(run_check):
    report = run_check(
        {
            "shop/kustomization.yaml": """\
                helmCharts: [{name: web, releaseName: web, valuesInline: {cpu: 2}}]
                """,
            "shop/charts/web/Chart.yaml": CHART,
            "shop/charts/web/values.yaml": "cpu: 1\n",
            "shop/charts/web/templates/web.yaml": format_workload(
                "web", format_container("{requests: {cpu: '{{ .Values.cpu }}'}}")
            ),
        }
    )
    assert list_pods(report) == ["default/web"]
    assert report.coverage.workloads == 1


@pytest.mark.slow
def test_reports_render_failure_outside_requested_paths(run_check):
    files = {
        "overlays/prod/kustomization.yaml": "resources: [../../base]\n",
        "base/kustomization.yaml": "resources: [gone.yaml]\n",
    }
    assert list_locations(run_check(files, "overlays"), "QOS901") == ["base/kustomization.yaml:1"]


def test_counts_unreadable_deployed_manifest(run_check):
    files = {
        "app.yaml": make_application("web", "plain"),
        "plain/a.yaml": format_workload("a"),
        "plain/b.yaml": HIDDEN,
    }
    coverage = run_check(files).coverage
    assert (coverage.read, coverage.not_understood) == (2, {"encrypted with SOPS": 1})


@pytest.mark.slow
def test_encrypted_object_does_not_hide_rest_of_kustomization(run_check):
    report = run_check(
        {
            "kustomization.yaml": "resources: [web.yaml, secret.yaml, hidden.yaml]\n",
            "web.yaml": format_workload("web") + SOPS,
            "secret.yaml": "apiVersion: v1\nkind: Secret\nmetadata: {name: s}\n" + SOPS,
            "hidden.yaml": HIDDEN,
        }
    )
    assert list_pods(report) == ["default/web"]
    assert [gap.cause for gap in report.coverage.gaps] == [GapCause.ENCRYPTED_OUTPUT]


def test_counts_only_application_of_requested_path(run_check):
    files = {
        ".qoslint.yaml": "clusters: [{name: prod, paths: [.]}]\n",
        "apps.yaml": f"{make_application('a', 'a')}---\n{make_application('b', 'b')}",
        "a/a.yaml": format_workload("a"),
        "b/b.yaml": format_workload("b"),
    }
    coverage = run_check(files, "a").coverage
    assert (coverage.workloads, coverage.unassigned_files) == (1, ())


@pytest.mark.slow
def test_included_kustomization_is_checked_once(run_check):
    flux = """\
        apiVersion: source.toolkit.fluxcd.io/v1
        kind: GitRepository
        metadata: {name: shop, namespace: flux-system}
        spec: {url: https://example.org/acme/shop}
        ---
        apiVersion: kustomize.toolkit.fluxcd.io/v1
        kind: Kustomization
        metadata: {name: apps, namespace: flux-system}
        spec: {path: apps, targetNamespace: prod, sourceRef: {kind: GitRepository, name: shop}}
        """
    report = run_check(
        {
            "cluster/flux.yaml": flux,
            "apps/web/kustomization.yaml": "resources: [web.yaml]\n",
            "apps/web/web.yaml": format_workload("web"),
        }
    )
    assert list_pods(report) == ["prod/web"]


@pytest.mark.slow
def test_recursive_applications_terminate(run_check):
    template = make_application("{{ .Release.Name }}x", "web")
    chart = {"web/Chart.yaml": CHART, "web/templates/app.yaml": template}
    report = run_check(chart | {"app.yaml": make_application("x", "web")})
    assert any("more than 10 levels deep" in gap.message for gap in report.coverage.gaps)


@pytest.mark.slow
@pytest.mark.parametrize(("reference", "rule"), [(REMOTE, "QOS902"), ("gone.yaml", "QOS901")])
def test_reports_shared_missing_resource_once(run_check, reference, rule):
    report = run_check(
        {
            "base/kustomization.yaml": f"resources:\n- {reference}\n",
            "overlays/prod/kustomization.yaml": "resources: [../../base]\n",
            "overlays/test/kustomization.yaml": "resources: [../../base]\n",
        }
    )
    assert list_locations(report, rule) == ["base/kustomization.yaml:2"]
    [finding] = report.findings
    assert finding.objects == ("overlays/prod", "overlays/test")
    assert finding.message.startswith("overlays/prod is not rendered: ")


def test_reports_remote_chart_at_first_reference(run_check):
    chart = "  source: {{repoURL: {url}, chart: web, targetRevision: {version}}}\n"
    text = make_application("web", "web").partition("  source")[0]
    report = run_check(
        {
            "b.yaml": text.replace("web", "b")
            + chart.format(url="https://charts.example/", version="1.0.0"),
            "a.yaml": text.replace("web", "a")
            + chart.format(url="https://charts.example", version="2.0.0"),
        }
    )
    [finding] = report.findings
    assert (finding.rule, finding.location.file) == ("QOS902", "a.yaml")
    assert finding.objects == ("Application argocd/a", "Application argocd/b")
    assert [(entry.location.file, entry.message) for entry in finding.related] == [
        ("b.yaml", "also affects Application argocd/b")
    ]


@pytest.mark.slow
def test_groups_remote_files_by_directory(run_check):
    reference = ("x.org/v1/a.yaml", "x.org/v1/b.yaml", "x.org/v2/a.yaml", "x.org/v2//in?ref=v2")
    resources = "".join(f"- https://{entry}\n" for entry in reference)
    report = run_check({"kustomization.yaml": f"resources:\n{resources}"})
    assert list_locations(report, "QOS902") == ["kustomization.yaml:2", "kustomization.yaml:4"]


@pytest.mark.slow
def test_failure_with_default_values_suggests_environments(run_check):
    template = make_application("web-{{ .Values.stage }}", "web").replace(
        "path: web}", "path: web, helm: {valueFiles: ['values-{{ .Values.stage }}.yaml']}}"
    )
    files = {
        "apps/Chart.yaml": CHART,
        "apps/values.yaml": "stage: ''\n",
        "apps/site.yaml": "stage: prod\n",
        "apps/templates/web.yaml": template,
        "web/Chart.yaml": CHART,
    }
    [finding] = run_check(files).findings
    assert finding.help.endswith("list its environments under `charts` in .qoslint.yaml.")
    config = "charts: [{path: apps, environments: {prod: {values: [site.yaml]}}}]\n"
    [finding] = run_check({**files, ".qoslint.yaml": config}).findings
    assert "values-prod.yaml" in finding.message
    assert "environments" not in finding.message


@pytest.mark.slow
@pytest.mark.parametrize(
    ("inner", "outer", "clusters"),
    [
        ("overlays/staging", "overlays/dev", ["dev", "staging"]),
        ("overlays/prod", "overlays/prod-eu", ["prod", "prod-eu"]),
        ("overlays/prod", "clusters/production", ["production"]),
        ("overlays/prod-base", "overlays/prod-eu", ["prod-eu"]),
        ("overlays/istio", "overlays/dev", ["dev"]),
    ],
)
def test_environment_that_another_builds_on_is_checked(run_check, inner, outer, clusters):
    files = {
        f"{inner}/kustomization.yaml": "resources: [web.yaml]",
        f"{inner}/web.yaml": format_workload("web"),
        f"{outer}/kustomization.yaml": f"resources: [../../{inner}]",
    }
    assert [pod.cluster for pod in run_check(files).pods] == clusters
