"""`--fetch` for the dependency of a directory in `charts/`."""

import pytest

from tests.remote.download.builders import BURSTABLE, GUARANTEED, application, chart, chart_files

pytestmark = pytest.mark.slow


@pytest.fixture
def parent(project, server):
    """Write the chart web, whose subchart api needs the chart db of the server."""
    server.add_chart("db", "1.0.0", chart(resources=GUARANTEED, name="db"))
    files = chart_files(resources=BURSTABLE)
    for file, text in chart_files(resources=BURSTABLE, name="api").items():
        files[f"web/charts/{file}"] = text
    dependency = f"{{name: db, version: 1.0.0, repository: '{server.url}'}}"
    files["web/charts/api/Chart.yaml"] += f"dependencies: [{dependency}]\n"
    project.write(files)


@pytest.mark.usefixtures("parent", "each_renderer")
def test_dependency_is_listed_until_it_is_fetched(project):
    assert project.classes() == {"web-web": "Burstable", "web-api": "Burstable"}
    assert project.run("check", "--require-complete").returncode == 1

    assert project.run("check", "--fetch", "--require-complete").returncode == 0
    assert project.classes()["web-db"] == "Guaranteed"


@pytest.mark.usefixtures("parent")
def test_deployer_does_not_get_the_dependency(project):
    project.write({"app.yaml": application("https://git.example/repo", "HEAD", "path: web")})
    assert set(project.classes("--fetch")) == {"a-web", "a-api"}
