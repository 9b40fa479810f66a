"""Fields that qoslint does not apply are reported, whether or not it has heard of them."""

import json

import pytest
from jsonschema import Draft202012Validator

from qoslint.core.package_data import find_data_dir
from qoslint.core.results.gaps import Gap, GapCause
from qoslint.source.document import load_yaml
from tests.gitops.builders import APPS, make_application_set

CHART = {"charts/web/Chart.yaml": "name: web"}


def list_fields(resolutions):
    return [gap.subject.split()[0] for gap in resolutions if isinstance(gap, Gap)]


@pytest.mark.parametrize(
    ("spec", "fields"),
    [
        ("interval: 1m\ninstall: {disableHooks: false, remediation: {new: 1}}", []),
        ("postRenderStrategy: combined\nnew: null", []),
        ("postRenderStrategy: nohooks", ["postRenderStrategy"]),
        ("new: false\ninstall: {disableHooks: true}", ["new", "install.disableHooks"]),
        ("postRenderers: [{}, {kustomize: {new: [a]}}]", ["postRenderers.kustomize.new"]),
    ],
)
def test_helm_release(flux, release, spec, fields):
    assert list_fields(flux({**CHART, "r.yaml": release(spec)})) == fields


@pytest.mark.parametrize(
    ("kind", "fields"),
    [
        ("OCIRepository", ["chart.spec.version"]),
        ("HelmChart", ["chart.spec.url", "chart.spec.secretRef"]),
        ("Bucket", ["chart.kind", "chart.spec.url", "chart.spec.secretRef"]),
    ],
)
def test_kind_of_a_chart_selects_its_fields(flux, kind, fields):
    spec = "{url: 'oci://registry.example/web', secretRef: {name: a}, version: 1.0.0, interval: 1h}"
    text = (
        "apiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\n"
        f"spec: {{chart: {{kind: {kind}, spec: {spec}}}}}\n"
    )
    assert list_fields(flux({"r.yaml": text})) == fields


def test_kustomization_and_its_source(flux, kustomization):
    text = kustomization("path: ./apps\npatches: [{patch: a, options: {b: true}}]") + "  new: 1\n"
    assert sorted(list_fields(flux({**APPS, "sync.yaml": text}))) == ["new", "patches.options"]


def test_application_and_its_override_file(argo, application):
    files = {
        **CHART,
        "app.yaml": application("path: charts/web\nhelm:\n  valuesFiles: [a.yaml]"),
        "charts/web/.argocd-source.yaml": "helm: {new: 1}",
    }
    resolutions = argo(files)
    assert list_fields(resolutions) == ["helm.new"]  # QOS710 reports `valuesFiles`.
    assert (resolutions[0].file, resolutions[0].line) == ("charts/web/.argocd-source.yaml", 1)


@pytest.mark.parametrize(
    ("source", "advice"),
    [
        ("helm: {targetRevision: a}", "Did you mean `source.targetRevision`?"),
        ("directory: {disableExtensionFilter: true}", "ignoreFields"),
        ("kustomize: {version: v5}", "ignoreFields"),
    ],
)
def test_advice_for_an_unknown_field(argo, application, source, advice):
    gap, *_ = argo({**CHART, "app.yaml": application(f"path: charts/web\n{source}")})
    assert advice in (gap.remedy or gap.cause.remedy)


@pytest.mark.parametrize(
    "source", ["helm: {valuesFiles: [a]}", "helm: {valuefiles: [a]}", "valueFiles: [a]"]
)
def test_near_miss_of_a_field_for_values_is_a_finding(repository, application, source):
    report = repository.write({"app.yaml": application(f"chart: web\n{source}")}).check()
    [finding] = (item for item in report.findings if item.rule == "QOS710")
    assert finding.help == "Did you mean `source.helm.valueFiles`?"
    assert [gap.cause for gap in report.coverage.gaps] == [GapCause.REMOTE]


def test_application_set_its_generators_and_its_patch(argo):
    text = make_application_set(
        "- matrix: {generators: [list: {elements: [a: b], new: 1}, list: {elements: [c: d]}]}",
        "apps/web",
        extra_spec="newer: 1\ntemplatePatch: 'spec: {newest: 1}'",
    )
    assert list_fields(argo({**APPS, "set.yaml": text})) == ["newer", "list.new", "newest"]


def test_each_object_gets_its_own_notice(flux, release):
    text = release("new: 1")
    files = {**CHART, "a.yaml": text, "b.yaml": text.replace("name: web", "name: api")}
    assert list_fields(flux(files)) == ["new", "new"]


@pytest.mark.parametrize(
    ("kind", "spec", "fields"),
    [
        ("FluxInstance", "{components: [a], sync: {interval: 1m, new: 1}}", ["sync.new"]),
        ("ResourceSetInputProvider", "{type: Static, new: 1}", ["new"]),
    ],
)
def test_flux_operator(flux, release, kind, spec, fields):
    text = f"apiVersion: fluxcd.controlplane.io/v1\nkind: {kind}\nspec: {spec}\n"
    assert list_fields(flux({**CHART, "r.yaml": release(""), "a.yaml": text})) == fields


def test_source_is_not_checked_if_flux_deploys_nothing(flux, release):
    source = "apiVersion: source.toolkit.fluxcd.io/v1\nkind: HelmRepository\nspec: {new: 1}"
    files = {**CHART, "source.yaml": source}
    assert list_fields(flux(files)) == []
    assert list_fields(flux({**files, "release.yaml": release()})) == ["new"]


def test_table_follows_its_schema():
    table = load_yaml((find_data_dir("deployers") / "fields.yaml").read_text("utf-8"))
    schema = json.loads((find_data_dir("schemas") / "fields.schema.json").read_bytes())
    Draft202012Validator(schema).validate(table)  # `validate_json` takes no recursive schema.
