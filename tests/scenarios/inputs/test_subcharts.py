"""Subcharts that a parent disables, that lack their own dependencies, or that exist twice."""

import pytest

from tests.renderers.conftest import package_chart
from tests.scenarios.builders import shop_workload
from tests.scenarios.inputs.builders import REMOTES, app, get_limits, sized_pod

pytestmark = pytest.mark.slow

REMOTE = "{name: db, version: 1.0.0, repository: 'https://charts.example', condition: db.enabled}"
LOCAL = "{name: db, version: 1.0.0, repository: 'file://../db', condition: db.enabled}"
QUOTA = """\
apiVersion: v1
kind: ResourceQuota
metadata: {name: budget, namespace: shop}
spec: {hard: {pods: 3}}
"""


def make_chart(directory, dependency="", template=None):
    name = directory.rpartition("/")[2]
    metadata = f"apiVersion: v2\nname: {name}\nversion: 1.0.0\ndependencies: [{dependency}]\n"
    return {
        f"{directory}/Chart.yaml": metadata,
        f"{directory}/templates/pod.yaml": template or sized_pod(name),
    }


def list_names(repository):
    clusters = repository.facts()["clusters"]
    return sorted(pod["name"] for cluster in clusters for pod in cluster["pods"])


class TestDisabledSubchart:
    @pytest.fixture
    def files(self):
        return {
            ".qoslint.yaml": "nodes: [eks/m6i.large]",
            **make_chart("helm/web", LOCAL),
            **make_chart("helm/db"),
            "helm/web/values-dev.yaml": "db: {enabled: true}",
            "helm/web/values-prod.yaml": "db: {enabled: false}",
        }

    def test_is_not_ranked_in_that_environment(self, run_text, files):
        ranking = run_text("rank", files, "--cluster=prod")
        assert "shop/web" in ranking
        assert "shop/db" not in ranking
        assert "shop/db" in run_text("rank", files, "--cluster=dev")

    @pytest.mark.parametrize(
        ("template", "is_ranked"),
        [(sized_pod("web"), False), ('{{ include "cache.name" . }}', True)],
        ids=["partly rendered", "not rendered"],
    )
    def test_parent_that_lacks_a_remote_dependency(self, run_text, files, template, is_ranked):
        files |= make_chart("helm/web", f"{LOCAL}, {REMOTE.replace('db', 'cache')}", template)
        files["prod/pod.yaml"] = sized_pod("api")
        assert ("shop/db" in run_text("rank", files, "--cluster=prod")) is is_ranked

    def test_new_remote_dependency_does_not_bring_it_into_a_quota(self, history, files):
        files["helm/db/templates/pod.yaml"] = shop_workload("db", replicas=5)
        files["prod/quota.yaml"] = QUOTA
        history.commit(files)
        history.commit(make_chart("helm/web", f"{LOCAL}, {REMOTE.replace('db', 'cache')}"))
        assert history.status("check", "--since=HEAD~1") == 0

    def test_is_still_checked(self, repository, files):
        files["helm/web/values-dev.yaml"] = "db: {enabled: false}"
        files["helm/db/templates/pod.yaml"] = sized_pod("db", spec="restartPolicy: Maybe")
        findings = repository.write(files).check().findings
        assert "QOS213" in {item.rule for item in findings}


class TestOwnDependencies:
    @pytest.mark.parametrize(
        ("deployer", "expected"),
        [
            ({}, ["api", "db", "web"]),
            ({".qoslint.yaml": REMOTES, "app.yaml": app("web", "web")}, ["api", "web"]),
        ],
        ids=["script", "Argo CD"],
    )
    def test_local_one_is_added_unless_a_deployer_installs_it(self, repository, deployer, expected):
        dependency = "{name: db, version: 1.0.0, repository: 'file://../../../db'}"
        files = make_chart("web") | make_chart("web/charts/api", dependency)
        # Only as a subchart does db have a pod.
        template = "{{ if not .Chart.IsRoot }}\n" + sized_pod("db") + "{{ end }}"
        repository.write(files | make_chart("db", template=template) | deployer)
        assert list_names(repository) == expected

    @pytest.mark.parametrize(
        ("values", "expected"),
        [("{}", ["web/charts/api/Chart.yaml"]), ("api: {db: {enabled: false}}", [])],
    )
    def test_remote_one_is_listed_unless_it_is_disabled(self, repository, values, expected):
        files = make_chart("web") | make_chart("web/charts/api", REMOTE)
        findings = repository.write({**files, "web/values.yaml": values}).check().findings
        assert [item.location.file for item in findings if item.rule == "QOS902"] == expected
        assert list_names(repository) == ["api", "web"]

    @pytest.mark.parametrize(
        ("action", "expected"), [('{{ include "db.name" . }}', 0), ('{{ fail "no" }}', 1)]
    )
    def test_missing_one_excuses_only_an_undefined_helper(self, history, action, expected):
        history.commit(make_chart("web") | make_chart("web/charts/api", REMOTE))
        history.commit({"web/charts/api/templates/more.yaml": f"# {action}"})
        assert history.status("check", "--since=HEAD~1") == expected


@pytest.mark.usefixtures("each_renderer")
def test_directory_counts_beside_an_archive_of_the_same_subchart(repository):
    parent = make_chart("web", "{name: api, version: 1.0.0}", template="# No objects")
    repository.write(parent | make_chart("web/charts/api", template=sized_pod("api", "1Gi")))
    charts = repository.root / "web/charts"
    package_chart(charts / "api", charts / "api-1.0.0.tgz")
    repository.write({"web/charts/api/templates/pod.yaml": sized_pod("api", "3Gi")})

    assert get_limits(repository, "c")["memory"] == "3Gi"
    notices = " ".join(notice.message for notice in repository.check().notices)
    assert "both unpacked and as archives (api-1.0.0.tgz)" in notices
