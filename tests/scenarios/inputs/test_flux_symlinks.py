"""Flux leaves symlinks out of the artifact of a GitRepository."""

import pytest

from qoslint.core.results.findings import Severity
from tests.scenarios.diff.builders import check, list_errors
from tests.scenarios.inputs.builders import (
    REMOTES,
    URL,
    app,
    chart,
    flux,
    list_pods,
    list_rules,
    sized_pod,
)

pytestmark = pytest.mark.slow

SYNC = "clusters/eu/sync.yaml"
FILES = {
    ".qoslint.yaml": REMOTES,
    "apps/web.yaml": sized_pod("web"),
    "common/mail.yaml": sized_pod("mail"),
    "common/kustomization.yaml": "resources: [mail.yaml]",
}
LISTED = {"apps/kustomization.yaml": "resources: [web.yaml, mail.yaml]"}
MAIL = {"apps/mail.yaml": "../common/mail.yaml"}


def make_source(spec="", kind="GitRepository"):
    return f"""\
apiVersion: source.toolkit.fluxcd.io/v1
kind: {kind}
metadata: {{name: flux-system, namespace: flux-system}}
spec: {{url: "{URL}", {spec}}}
---
"""


def write(repository, files, links):
    repository.write(FILES | {SYNC: make_source() + flux("apps", "apps")} | files)
    for path, target in links.items():
        (repository.root / path).unlink(missing_ok=True)
        (repository.root / path).symlink_to(target)
    return repository


@pytest.mark.parametrize(
    ("files", "links"),
    [
        (LISTED, MAIL),
        (LISTED, {"apps/mail.yaml": "/etc/mail.yaml"}),
        ({"apps/kustomization.yaml": "resources: [base]"}, {"apps/base": "../common"}),
        ({"apps/kustomization.yaml": "resources: [../lib/mail.yaml]"}, {"lib": "common"}),
        (
            {"apps/kustomization.yaml": "configMapGenerator: [{name: a, files: [mail.yaml]}]"},
            MAIL,
        ),
        ({SYNC: make_source() + flux("apps", "live")}, {"live": "apps"}),
        (
            LISTED | {SYNC: make_source("include: [{repository: {name: a}}]") + flux("a", "apps")},
            MAIL,
        ),
    ],
    ids=["file", "absolute", "base", "parent", "generator", "path", "other include"],
)
def test_build_that_needs_a_symlink_fails(repository, files, links):
    [link] = links
    assert list_rules(write(repository, files, links)) == ["QOS901"]
    [error] = [item for item in repository.check().findings if item.severity is Severity.ERROR]
    assert f"needs the symlink '{link}', but Flux leaves" in error.message


@pytest.mark.parametrize(
    "sync",
    [
        make_source("include: [{repository: {name: apps}}]") + flux("apps", "apps"),
        make_source("include: [{repository: {name: a}, toPath: ./apps/}]") + flux("apps", "apps"),
        make_source("include: [{repository: {name: a}, toPath: '${TO}'}]") + flux("apps", "apps"),
        (make_source() + flux("apps", "apps")).replace("GitRepository", "OCIRepository"),
        flux("apps", "apps"),
        app("apps", "apps", "name: eu"),
    ],
    ids=["include", "toPath", "variable", "OCI", "source not in Git", "Argo CD"],
)
def test_other_sources_may_have_the_file(repository, sync):
    write(repository, LISTED | {SYNC: sync}, MAIL)
    assert list_rules(repository) == []
    assert list_pods(repository)["eu"] == "mail web"


def test_source_that_is_not_in_git_gets_a_notice(repository):
    write(repository, LISTED | {SYNC: flux("apps", "apps")}, MAIL)
    assert any("symlink 'apps/mail.yaml'" in item.message for item in repository.check().notices)


def test_another_revision_may_have_a_regular_file(repository):
    write(repository, LISTED | {SYNC: make_source("ref: {tag: v1}") + flux("apps", "apps")}, MAIL)
    assert list_rules(repository) == []


def test_generated_kustomization_has_no_symlinks(repository):
    links = MAIL | {"apps/base": "../common", "apps/notes.yaml": "../notes.yaml"}
    write(repository, {"notes.yaml": "owner: shop"}, links)
    assert list_rules(repository) == []
    assert list_pods(repository)["eu"] == "web"


def test_build_with_a_linked_kustomization_is_checked_with_a_notice(repository):
    links = MAIL | {"apps/kustomization.yaml": "../list.txt"}
    write(repository, {"list.txt": "resources: [web.yaml, mail.yaml]"}, links)
    assert list_rules(repository) == []
    assert "web" in list_pods(repository)["eu"]
    notices = repository.check().notices
    assert any("generates its own kustomization" in item.message for item in notices)


@pytest.mark.parametrize(("is_optional", "rules"), [("true", []), ("false", ["QOS901"])])
def test_component_behind_a_symlink_is_missing(repository, is_optional, rules):
    spec = f"components: [../extra]\n  ignoreMissingComponents: {is_optional}"
    files = {
        SYNC: make_source() + flux("apps", "apps", spec),
        "lib/kustomization.yaml": "{kind: Component, namePrefix: a-}",
    }
    assert list_rules(write(repository, files, {"extra": "lib"})) == rules


def write_release(repository, spec, links):
    release = f"""\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {{name: db, namespace: flux-system}}
spec: {{chart: {{spec: {{{spec}, sourceRef: {{kind: GitRepository, name: flux-system}}}}}}}}
"""
    files = chart(sized_pod("db")) | {"apps/db.yaml": release, "prod.yaml": "size: 1"}
    return write(repository, files, links)


def test_chart_with_a_linked_template_is_checked_with_a_notice(repository):
    links = {"chart/templates/mail.yaml": "../../common/mail.yaml"}
    notices = write_release(repository, "chart: chart", links).check().notices
    assert any("symlink 'chart/templates/mail.yaml'" in item.message for item in notices)
    assert "db" in list_pods(repository)["eu"]


@pytest.mark.parametrize(
    ("spec", "links", "severities"),
    [
        ("chart: live", {"live": "chart"}, [Severity.ERROR]),
        ("chart: chart, valuesFiles: [live.yaml]", {"live.yaml": "prod.yaml"}, [Severity.ERROR]),
        (
            "chart: chart, valuesFiles: [live.yaml], ignoreMissingValuesFiles: true",
            {"live.yaml": "prod.yaml"},
            [],
        ),
        (
            "chart: chart",
            {"chart/templates/mail.yaml": "../../common/mail.yaml"},
            [],
        ),
        ("chart: chart", {"chart/README.md": "../prod.yaml"}, []),
    ],
    ids=["chart", "values", "optional values", "template", "other file"],
)
def test_chart_from_git_has_no_symlinks(repository, spec, links, severities):
    findings = write_release(repository, spec, links).check().findings
    failures = [item for item in findings if item.rule == "QOS901"]
    assert [item.severity for item in failures] == severities
    assert all("symlink" in item.message for item in failures)


def test_hook_blocks_a_file_that_becomes_a_symlink_until_the_advice_is_followed(history):
    write(history.repository, LISTED | {"apps/mail.yaml": FILES["common/mail.yaml"]}, {})
    assert check(history.commit({}))[0] == 0  # The cache now has a plan without the link.

    write(history.repository, LISTED, MAIL)
    history.git("add", "--all")
    [error] = list_errors(history, "--staged")
    assert "Refer to the target of the symlink" in error["help"]
    for paths in ([], ["clusters"], ["apps"]):
        assert len(list_errors(history, *paths)) == 1

    history.commit({"apps/kustomization.yaml": "resources: [web.yaml, ../common/mail.yaml]"})
    assert list_errors(history, "--since=HEAD~1") == list_errors(history) == []


def test_old_symlink_blocks_no_other_change(history):
    write(history.repository, LISTED, MAIL)
    history.commit({}).commit({"apps/web.yaml": sized_pod("web", "3Gi")})
    assert list_errors(history, "--since=HEAD~1") == []


def test_path_of_a_values_file_does_not_select_a_release_that_lacks_another(history):
    spec = "chart: chart, valuesFiles: [values/prod.yaml, gone.yaml]"
    write_release(history.repository, spec, {})
    history.commit({"values/prod.yaml": "size: 1", "values/pod.yaml": sized_pod("other")})
    assert [error["rule"] for error in list_errors(history)] == ["QOS901"]
    assert list_errors(history, "values") == []
