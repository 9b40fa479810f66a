"""Correct repositories pass, and the mistakes that resemble them are still reported."""

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from qoslint.core.results.findings import Severity
from qoslint.core.results.gaps import GapCause
from tests.scenarios.inputs.builders import app, flux, list_rules, sized_pod

pytestmark = pytest.mark.slow

METADATA = "apiVersion: v2\nname: web\nversion: 1.0.0\n"
SCAFFOLD = {
    "starter/new/Chart.yaml": METADATA.replace("web", "%%NAME%%"),
    "starter/new/templates/pod.yaml": sized_pod("%%NAME%%"),
    "starter/new/values-prod.yaml": "name: %%NAME%%\n",
}
OTHER = {"live/pod.yaml": sized_pod("live")}


def test_scaffold_is_only_listed(repository):
    report = repository.write(SCAFFOLD | OTHER).check()
    assert report.findings == ()
    assert [gap.file for gap in report.coverage.gaps] == ["starter/new/Chart.yaml"]


@pytest.mark.parametrize(
    ("files", "paths"),
    [
        ({}, ()),
        (OTHER, ("starter/new",)),
        (OTHER | {"app.yaml": app("new", "starter/new") + app("live", "live")}, ()),
        (OTHER | {"other/pod.yaml": sized_pod("a") + "- ["}, ()),
    ],
    ids=["only chart", "named", "deployed", "broken manifest"],
)
def test_syntax_error_in_use_fails(repository, files, paths):
    assert list_rules(repository.write(SCAFFOLD | files), *paths) == ["QOS901"]


SETTINGS = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: mail}\ndata:\n%s\n"
EXPRESSION = "  sender: {{ mail.sender }}"


def build_mail_overlay(data):
    return {"mail/kustomization.yaml": "resources: [a.yaml]", "mail/a.yaml": SETTINGS % data}


@pytest.mark.parametrize("data", [EXPRESSION, "{% if mail %}\n  sender: a\n{% endif %}"])
def test_overlay_with_a_template_is_only_listed(repository, data):
    report = repository.write(build_mail_overlay(data) | OTHER).check()
    assert report.findings == ()
    assert [gap.file for gap in report.coverage.gaps] == ["mail/a.yaml"]
    [finding] = repository.check("mail").findings
    assert (finding.rule, finding.severity) == ("QOS901", Severity.ERROR)
    assert finding.help.startswith("If this file is a template, fill it in")


@pytest.mark.parametrize(
    "files",
    [
        build_mail_overlay("  sender: [a"),
        build_mail_overlay(f"{EXPRESSION}\n  host: [a"),
        build_mail_overlay('  sender: "{{ mail.sender }}"\n host: a'),
        build_mail_overlay(EXPRESSION) | {"app.yaml": app("mail", "mail") + app("live", "live")},
    ],
    ids=["no template", "another mistake too", "quoted expression", "deployed"],
)
def test_broken_overlay_fails(repository, files):
    assert list_rules(repository.write(files | OTHER)) == ["QOS901"]


def test_change_that_makes_an_overlay_a_template_fails(history):
    history.commit(build_mail_overlay('  sender: "{{ mail.sender }}"') | OTHER)
    history.commit(build_mail_overlay(EXPRESSION))
    assert history.status("check", "--since=HEAD~1") == 1


WEB = {
    "web/Chart.yaml": METADATA,
    "web/values.yaml": "{replicas: 1, memory: 1Gi}",
    "web/templates/pod.yaml": sized_pod("web", "{{ .Values.memory }}"),
}
ENVIRONMENT, SHARED = "replicas: 2\n", "memory: 512m\n"
"""The shared file has a wrong unit, which shows the environments that use the file."""


def list_environments_with_shared_values(repository, files):
    findings = repository.write(WEB | files).check().findings
    return sorted({name for item in findings if item.rule == "QOS701" for name in item.clusters})


@pytest.mark.parametrize(
    ("environment", "shared"),
    [
        ("web/settings/{}.yaml", "web/settings/common.yaml"),
        ("web/settings/{}.yaml", "web/settings/values.yaml"),
        ("web/{}.yaml", "web/base.yaml"),
        ("deploy/web-{}.yaml", "deploy/web-common.yaml"),
        ("deploy/{}/values.yaml", "deploy/common/values.yaml"),
        ("deploy/{}/values.yaml", "deploy/shared.yaml"),
    ],
)
def test_shared_values_beside_environments(repository, environment, shared):
    files = {environment.format(name): ENVIRONMENT for name in ("dev", "prod")} | {shared: SHARED}
    assert list_environments_with_shared_values(repository, files) == ["dev", "prod"]


@pytest.mark.parametrize(
    ("path", "text", "expected"),
    [
        ("web/aws/common.yaml", SHARED, ["dev"]),
        ("web/azure/common.yaml", SHARED, []),
        ("web/aws/large.yaml", SHARED, []),
        ("web/aws/common.yaml", SHARED + "apiVersion: example.com/v1\nkind: Settings\n", []),
    ],
)
def test_shared_values_reach_only_their_neighbors(repository, path, text, expected):
    files = {"web/aws/dev.yaml": ENVIRONMENT, "web/gcp/prod.yaml": ENVIRONMENT, path: text}
    assert list_environments_with_shared_values(repository, files) == expected


@pytest.mark.parametrize(
    ("entry", "is_invalid"),
    [
        ("enabled: true", False),
        ("enabled: 'false'", False),
        ("preset: small", False),
        ("cpu: false", False),
        ("cpu: one", True),
        ("enabled: true, cpu: 1 core", True),
        ("example.com/gpu: one", True),
        ("priorityClassName: high", True),
    ],
)
def test_option_beside_the_quantities_of_a_remote_chart(repository, entry, is_invalid):
    release = f"""
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {{name: web, namespace: shop}}
spec:
  chart: {{spec: {{chart: web, sourceRef: {{kind: HelmRepository, name: charts}}}}}}
  values: {{resources: {{limits: {{memory: 1Gi, {entry}}}}}}}
"""
    findings = repository.write({"release.yaml": release}).check().findings
    assert ("QOS702" in {finding.rule for finding in findings}) == is_invalid


def build_overlay(api_version="example.com/v1", kind="Sizer"):
    return {
        "web/kustomization.yaml": "resources: [pod.yaml]\ntransformers: [plugin.yaml]\n",
        "web/pod.yaml": sized_pod("web"),
        "web/plugin.yaml": f"apiVersion: {api_version}\nkind: {kind}\nmetadata: {{name: a}}\n",
    }


@pytest.mark.parametrize(
    ("files", "reason"),
    [
        ({"web/pod.yaml": sized_pod("web")}, "config management plugins"),
        (build_overlay(), "Kustomize plugin Sizer"),
    ],
)
def test_plugin_is_only_listed(repository, files, reason):
    source = "" if "web/plugin.yaml" in files else "plugin: {name: vault}"
    report = repository.write(files | {"app.yaml": app("web", "web", source=source)}).check()
    (gap,) = report.coverage.gaps
    assert (report.findings, gap.cause) == ((), GapCause.UNSUPPORTED)
    assert reason in gap.message


@pytest.mark.parametrize(
    "files",
    [
        build_overlay() | {"sync.yaml": flux("web", "web")},
        build_overlay("apps/v1", "Deployment"),
        build_overlay("v1", "LabelTransformer"),
    ],
    ids=["Flux", "patch", "built-in plugin"],
)
def test_plugin_that_nothing_would_run_is_an_error(repository, files):
    assert list_rules(repository.write(files)) == ["QOS901"]


def test_targets_with_one_limit_share_its_description(repository):
    apps = "".join(app(name, name, source="plugin: {name: vault}") for name in "ab")
    files = {"apps.yaml": apps, "a/pod.yaml": sized_pod("a"), "b/pod.yaml": sized_pod("b")}
    (group,) = repository.write(files).check().coverage.unchecked
    assert group.description == "qoslint does not run config management plugins"


def test_release_without_a_chart_is_a_warning(repository):
    release = "apiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata: {name: web}\n"
    files = {"sync.yaml": flux("web", "web"), "web/release.yaml": release + "spec: {interval: 1h}"}
    assert list_rules(repository.write(files), severity=Severity.WARNING) == ["QOS901"]


def test_missing_source_is_still_a_warning(repository):
    repository.write({"web/kustomization.yaml": "resources: [https://git.example/a/b//c]"})
    assert list_rules(repository, severity=Severity.WARNING) == ["QOS902"]


@pytest.mark.parametrize(("name", "severity"), [("prod-resources", "warning"), ("qa", "error")])
def test_new_values_file_may_be_part_of_an_environment(repository, monkeypatch, name, severity):
    template = WEB["web/templates/pod.yaml"].replace("name: web", "name: '{{ .Values.app.name }}'")
    files = {"web/templates/pod.yaml": template, "web/env/prod.yaml": "app: {name: web}"}
    repository.write(WEB | files).commit().write({f"web/env/{name}.yaml": "memory: 2Gi"})
    monkeypatch.chdir(repository.root)
    result = CliRunner().invoke(cli, ["check", "--since", "HEAD"])
    assert f"{severity} QOS901 web (env/{name}.yaml)" in result.output
