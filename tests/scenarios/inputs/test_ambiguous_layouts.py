"""Layouts that are easy to misread: fixtures, Flux tenants and former URLs."""

import re

import pytest

from qoslint.core.results.findings import NoticeKind, Severity
from tests.scenarios.inputs.builders import (
    LIMITS,
    PODS,
    REMOTES,
    UNSIZED,
    URL,
    app,
    chart,
    flux,
    list_notices,
    list_pods,
    list_rules,
    sized_pod,
)

slow = pytest.mark.slow

GOOD = {"k8s/web.yaml": sized_pod("web"), ".qoslint.yaml": "{}"}
BAD = sized_pod("bad", spec="restartPolicy: Sometimes")
ABOVE_LIMIT = sized_pod("bad", spec="resources: {requests: {cpu: 2}, limits: {cpu: 1}}")


@pytest.mark.parametrize("directory", ["test", "src/test/golden", "e2e", "_test"])
def test_fixture_is_counted_and_named(repository, directory):
    repository.write({**GOOD, f"{directory}/bad.yaml": BAD})
    assert list_pods(repository) == {"default": "web"}
    assert "Left out 1 file" in list_notices(repository, NoticeKind.HINT)[0][1]
    assert f"{directory}/bad.yaml" in dict(list_notices(repository, NoticeKind.ASSUMPTION))
    assert list_rules(repository, directory) == ["QOS213"]


@pytest.mark.parametrize("directory", ["hack", "tutorials", "demo"])
def test_error_in_example_is_a_warning_unless_a_path_enters_it(repository, directory):
    repository.write({**GOOD, f"{directory}/one/bad.yaml.template": BAD})
    assert list_rules(repository, severity=Severity.WARNING) == ["QOS213"]
    assert list_rules(repository, directory) == ["QOS213"]


@pytest.mark.parametrize(
    "files",
    [
        {"deploy/test/bad.yaml": ABOVE_LIMIT, "deploy/prod/web.yaml": sized_pod("web")},
        {"deploy/demo/bad.yaml": ABOVE_LIMIT, "deploy/dev/web.yaml": sized_pod("web")},
        {"deploy/test/bad.yaml": ABOVE_LIMIT, "deploy/Production/db.yaml": sized_pod("db")},
        {"deploy/test/bad.yaml": ABOVE_LIMIT, "deploy/live/db.yaml": sized_pod("db")},
        {"deploy/test/bad.yaml": ABOVE_LIMIT, "deploy/bases/db.yaml": sized_pod("db")},
        {"env/test/bad.yaml": ABOVE_LIMIT},
        {"stages/test/bad.yaml": ABOVE_LIMIT},
        {"overlays/e2e/bad.yaml": ABOVE_LIMIT},
        {"test/bad.yaml": ABOVE_LIMIT, "k8s/web.yaml": LIMITS},
        {"demo/bad.yaml": ABOVE_LIMIT, "k8s/web.yaml": LIMITS},
        {"test/bad.yaml": ABOVE_LIMIT, ".qoslint.yaml": "exclude: ['!test/']"},
        {"k8s/test/bad.yaml": ABOVE_LIMIT, ".qoslint.yaml": "clusters: [{name: a, paths: [k8s]}]"},
        {"test/bad.yaml": ABOVE_LIMIT, "app.yaml": app("a", "test"), ".qoslint.yaml": REMOTES},
        {
            "site/bad.yaml": ABOVE_LIMIT,
            "argo/test/app.yaml": app("a", "site"),
            "argo/web/app.yaml": app("web", "k8s"),
            ".qoslint.yaml": REMOTES,
        },
    ],
)
def test_directory_in_use_is_checked(repository, files):
    assert list_rules(repository.write({**GOOD, **files})) == ["QOS201"]


def test_hook_names_the_edited_fixture(history):
    history.commit({**GOOD, "test/a.yaml": sized_pod("a"), "test/b.yaml": sized_pod("b")})
    history.repository.write({"test/a.yaml": BAD})
    history.git("add", "--all")
    output = history.run("check", "--staged", "--quiet").output
    assert "test/a.yaml" in output
    assert "test/b.yaml" not in output


@slow
@pytest.mark.parametrize(
    "files",
    [
        {"misc/a[1].yaml": ABOVE_LIMIT, "misc/b.yaml": "apiVersion: v1\nkind: Pod\nspec: ["},
        {"prod/kustomization.yaml": "resources: [missing.yaml]"},
        chart(ABOVE_LIMIT),
        {
            "base/bad.yaml": ABOVE_LIMIT,
            "base/kustomization.yaml": "resources: [bad.yaml]",
            "top/kustomization.yaml": "resources: [../base]",
        },
    ],
)
def test_suggested_exclusion_removes_the_errors(repository, files):
    [(_, hint)] = list_notices(repository.write({**GOOD, **files}), NoticeKind.HINT)
    repository.write({".qoslint.yaml": re.search("`(exclude: .*)`", hint)[1]})
    assert list_rules(repository) == []
    assert list_pods(repository) == {"default": "web"}


def test_no_exclusion_is_suggested_for_a_deployed_error(repository):
    repository.write({"a/bad.yaml": BAD, "app.yaml": app("a", "a"), ".qoslint.yaml": REMOTES})
    assert list_rules(repository) == ["QOS213"]
    assert list_notices(repository, NoticeKind.HINT) == []


@slow
@pytest.mark.parametrize(
    ("first", "second", "clusters"),
    [
        (flux("a", "a"), flux("b", "b"), {"prod": "a b"}),
        (flux("apps", "a"), flux("apps", "b"), {"x": "a", "y": "b"}),
        (
            flux("flux-system", "deploy/prod/x") + flux("a", "a"),
            flux("b", "b"),
            {"x": "a", "y": "b"},
        ),
    ],
    ids=["tenants", "same object", "bootstrap"],
)
def test_flux_entry_points_of_one_environment(repository, first, second, clusters):
    repository.write({**PODS, "deploy/prod/x/sync.yaml": first, "deploy/prod/y/sync.yaml": second})
    assert list_pods(repository) == clusters


@slow
@pytest.mark.parametrize("prefix", ["clusters/prod/", "deploy/prod/", "deploy/prod-"])
def test_flux_entry_points_of_one_region(repository, prefix):
    for region in ("eu", "us"):
        repository.write({f"{prefix}{region}/{name}/sync.yaml": flux(name, name) for name in "ab"})
    assert list(list_pods(repository.write(PODS)).values()) == ["a b", "a b"]


@slow
@pytest.mark.parametrize("text", ["kind: Kustomization", "", "---\n# resources: [web.yaml]\n"])
def test_flux_builds_an_empty_kustomization(repository, text):
    files = {"clusters/prod/a.yaml": flux("a", "a"), "a/kustomization.yaml": text}
    report = repository.write(files).check()
    assert not report.findings
    assert not report.coverage.gaps


@pytest.mark.parametrize(("old", "expected"), [("old/infra", "QOS203"), ("new/ops", "remotes")])
def test_former_url_is_not_to_be_fetched(history, old, expected):
    origin = "https://git.example/new/infra"
    moved = app("a", "a").replace(URL, f"https://git.example/{old}")
    history.commit({**PODS, "apps.yaml": moved + app("b", "b").replace(URL, origin)})
    history.git("remote", "add", "origin", origin)
    output = " ".join(history.run("check", "-v").output.split())
    assert expected in output
    assert "qoslint fetch" not in output


def test_deleting_the_paths_of_a_former_url_fails(history):
    moved = app("a", "a").replace(URL, "https://git.example/old/infra")
    kept = app("b", "b").replace(URL, "https://git.example/new/infra")
    history.commit({**PODS, "apps.yaml": moved + kept})
    history.git("remote", "add", "origin", "https://git.example/new/infra")
    history.git("rm", "-qr", "a")
    output = history.run("check", "--staged").output
    assert "error QOS010" in output
    assert "Not checked" not in output  # The error says why the target is not rendered.


@slow
def test_defaults_are_production_beside_an_unusual_stage(repository):
    other = {"other/Chart.yaml": "apiVersion: v2\nname: other\nversion: 1.0.0\n"}
    template = UNSIZED.replace("image: i", "image: i, resources: {{ toJson .Values.resources }} ")
    sized = "resources: {limits: {cpu: 1, memory: 1Gi}}"
    repository.write(
        {
            **other,
            "chart/values.yaml": "resources: {}",
            **chart(template, dev=sized, training=sized),
        }
    )
    assert "QOS103" in list_rules(repository, severity=Severity.WARNING)


def test_readme_template_is_not_input(repository):
    report = repository.write({**GOOD, "README.md.gotmpl": f"# Usage\n---\n{BAD}"}).check()
    assert not report.findings
    assert not report.coverage.gaps
