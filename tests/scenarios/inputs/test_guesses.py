"""Guesses about the layout: they are marked, and they remove nothing silently."""

import pytest

from qoslint.core.package_data import find_data_dir
from qoslint.core.results.findings import NoticeKind, Severity
from qoslint.core.schema import validate_json
from qoslint.reports.check.json import build_report_document
from qoslint.source.document import load_yaml
from tests.scenarios.inputs.builders import (
    LIMITS,
    REMOTES,
    UNSIZED,
    app,
    chart,
    flux,
    list_notices,
    list_pods,
    list_rules,
    sized_pod,
)

slow = pytest.mark.slow

PLATFORM = {
    "argo/platform/app.yaml": app("platform", "platform"),
    "platform/limits.yaml": LIMITS,
    ".qoslint.yaml": REMOTES,
}
BOOTSTRAP = {"k8s/flux-system/sync.yaml": flux("flux-system", "k8s/flux-system")}


def component(directory, *manifests):
    name = directory.rpartition("/")[2]
    return {
        f"{directory}/sync.yaml": flux(name, directory),
        f"{directory}/all.yaml": "".join(manifests),
    }


def test_table_of_names_follows_its_schema():
    table = load_yaml((find_data_dir("layout") / "names.yaml").read_text("utf-8"))
    assert list(validate_json(table, "names")) == []


@pytest.mark.parametrize(
    ("file", "name"), [("argo/docs/app.yaml", "site"), ("argo/archive/main.yaml", "web-archive")]
)
def test_application_shaped_like_its_siblings_is_deployed(repository, file, name):
    repository.write({**PLATFORM, file: app(name, "site"), "site/pod.yaml": sized_pod("site")})
    assert list_rules(repository) == ["QOS203"]
    assert list_notices(repository, NoticeKind.HINT) == []


@pytest.mark.parametrize(
    ("file", "path"),
    [
        ("argo/examples/goldilocks.yaml", "site"),
        ("argo/.archive/app.yaml", "site"),
        ("argo/skeleton/app.yaml", "CHANGEME"),
        ("docs/setup/argo/app.yaml", "site"),
    ],
)
def test_sample_entry_point_is_counted_and_named(repository, file, path):
    repository.write({**PLATFORM, file: app("site", path), "site/pod.yaml": sized_pod("site")})
    assert list_rules(repository) == []
    [(_, count)] = list_notices(repository, NoticeKind.HINT)
    assert "1 Argo CD or Flux file" in count
    assert (
        "because its path suggests" in dict(list_notices(repository, NoticeKind.ASSUMPTION))[file]
    )


def test_configured_sample_is_deployed(repository):
    files = {"docs/a/b/app.yaml": app("site", "site"), "site/pod.yaml": sized_pod("site")}
    config = "clusters: [{name: prod, paths: [argo, docs/a/b/app.yaml]}]"
    repository.write({**PLATFORM, **files, ".qoslint.yaml": config})
    assert list_rules(repository) == ["QOS203"]
    assert list_notices(repository, NoticeKind.HINT) == []


@pytest.mark.parametrize(
    ("file", "text", "place"),
    [
        ("pkg/tests/web.yaml", UNSIZED, "pkg/tests"),
        ("apps/fixtures/app.yaml", app("web", "web"), "apps/fixtures"),
        ("examples/big.yaml", "resources: {requests: {cpu: 1}}", "examples"),
        ("values.sample.yaml", "resources: {requests: {cpu: 1}}", "values.sample.yaml"),
    ],
)
def test_file_that_a_name_leaves_out_is_counted_and_named(repository, file, text, place):
    repository.write({"pod.yaml": sized_pod("a"), "tests/other.yaml": "a: 1", file: text})
    [(_, count)] = list_notices(repository, NoticeKind.HINT)
    assert "1 file" in count
    assert "because its path" in dict(list_notices(repository, NoticeKind.ASSUMPTION))[place]

    repository.write({".qoslint.yaml": f"exclude: [{file}]"})
    assert list_notices(repository, NoticeKind.HINT) == []


@pytest.mark.parametrize("directory", ["k8s/web", "k8s/apps/web"])
@slow
def test_components_join_the_only_bootstrap(repository, run_clusters, directory):
    files = {**component("k8s/tenants", LIMITS), **component(directory, sized_pod("web"))}
    repository.write({**BOOTSTRAP, **files})
    assert list_rules(repository) == ["QOS203"]
    assert run_clusters(repository) == {"flux-system": True}


@pytest.mark.parametrize(
    "files",
    [
        {**BOOTSTRAP, **component("k8s/staging", sized_pod("web"))},
        {"clusters/eu/sync.yaml": flux("flux-system", "clusters/eu")}
        | component("clusters/us", sized_pod("web")),
        {**BOOTSTRAP, **component("k8s/us", flux("web", "web")), "web/pod.yaml": sized_pod("web")},
    ],
    ids=["environment", "clusters", "deploys another directory"],
)
@slow
def test_other_cluster_is_no_component(repository, run_clusters, files):
    home = next(iter(files)).rpartition("/")[0]
    repository.write({**files, f"{home}/limits.yaml": LIMITS})
    assert list_rules(repository) == []
    assert sorted(run_clusters(repository).values()) == [False, True]


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({"a/pod.yaml": sized_pod("a"), "b/pod.yaml": sized_pod("b")}, {"default": False}),
        (
            {"prod/pod.yaml": sized_pod("a"), "b/pod.yaml": sized_pod("b")},
            {"prod": True, "default": True},
        ),
        ({"root.yaml": app("a", "a"), "a/pod.yaml": sized_pod("a")}, {"in-cluster": False}),
        ({"x/a.yaml": app("a", "a", "name: eu"), "a/pod.yaml": sized_pod("a")}, {"eu": False}),
        (
            {**PLATFORM, "x/a.yaml": app("a", "a"), "a/pod.yaml": sized_pod("a")},
            {"in-cluster": True},
        ),
        ({"clusters/eu/a.yaml": flux("a", "a"), "a/pod.yaml": sized_pod("a")}, {"eu": True}),
        (
            {"prod/a.yaml": sized_pod("a"), ".qoslint.yaml": "clusters: [{name: prod}]"},
            {"prod": True},
        ),
        (
            {"prod/a.yaml": sized_pod("a"), ".qoslint.yaml": "clusters: [{each: prod}]"},
            {"prod": False},
        ),
    ],
)
def test_only_what_rests_on_names_is_marked(repository, run_clusters, files, expected):
    assert run_clusters(repository.write(files)) == expected
    clusters = build_report_document(repository.check())["clusters"]
    assert {item["name"]: item["guessed"] for item in clusters} == expected


@slow
@pytest.mark.parametrize(
    ("file", "is_repeated"), [("bases/kustomization.yaml", True), ("qa/kustomization.yaml", False)]
)
def test_leftover_root_repeats_no_warning(repository, file, is_repeated):
    patch = (
        "[{op: add, path: /spec/containers/0/resources, value: {limits: {cpu: 1, memory: 1Gi}}}]"
    )
    overlay = f"resources: [../web]\npatches: [{{target: {{kind: Pod}}, patch: '{patch}'}}]"
    files = {
        "clusters/prod/apps.yaml": flux("apps", "live"),
        "live/kustomization.yaml": overlay,
        "web/kustomization.yaml": "resources: [pod.yaml]",
        "web/pod.yaml": UNSIZED,
        file: "resources: [../web]",
    }
    warnings = list_rules(repository.write(files), severity=Severity.WARNING)
    assert warnings == ([] if is_repeated else ["QOS103"])
    assert len(list_pods(repository)) == 2


@slow
@pytest.mark.parametrize("neighbor", [{}, {"db/Chart.yaml": "name: db\nversion: 1.0.0"}])
def test_defaults_that_count_as_production_get_warnings(repository, neighbor):
    template = UNSIZED.replace("image: i", "image: i, resources: {{ toJson .Values.resources }} ")
    files = chart(template, dev="resources: {limits: {cpu: 1, memory: 1Gi}}")
    repository.write({**files, **neighbor, "chart/values.yaml": "resources: {}"})
    assert list_rules(repository, severity=Severity.WARNING) == ["QOS103"]


@slow
def test_defaults_that_are_taken_for_a_base_are_named(repository):
    repository.write(chart(sized_pod("web"), prod="a: 1"))
    message = dict(list_notices(repository, NoticeKind.ASSUMPTION))["chart/Chart.yaml"]
    assert "only its defaults" in message


@slow
@pytest.mark.parametrize("name", ["helmfile.yaml.gotmpl", "releases.yaml"])
def test_chart_of_an_unrun_helmfile_has_guessed_values(repository, name):
    helmfile = "releases:\n  - name: web\n    chart: ./chart\n    installed: {{ readFile `x` }}\n"
    repository.write({**chart(sized_pod("web") + LIMITS), name: helmfile})
    assert list_rules(repository) == []
    assert "QOS203" in list_rules(repository, severity=Severity.WARNING)

    repository.write(chart("{{ .Values.a.b.c }}{{ fail `no` }}")).commit()
    assert list_rules(repository, "chart") == []
