"""The GitHub Action fetches both sides of a change."""

import pytest

from tests.delivery.conftest import ActionRunner, create_installation
from tests.remote.download.builders import BURSTABLE, GUARANTEED, application, chart

pytestmark = pytest.mark.slow


def test_summary_reports_a_chart_upgrade(project, server, tmp_path_factory):
    server.add_chart("web", "1.0.0", chart("1.0.0", GUARANTEED))
    server.add_chart("web", "2.0.0", chart("2.0.0", BURSTABLE))
    project.write({"a.yaml": application(server.url, "1.0.0", "chart: web")}).commit()
    project.write({"a.yaml": application(server.url, "2.0.0", "chart: web")})
    runner = ActionRunner(project.root, tmp_path_factory.mktemp("runner"))
    runner.install = create_installation(runner.temp)

    summary = runner.run(since="HEAD").summary

    assert "Upgrading web 1.0.0 → 2.0.0" in summary
    assert summary.count("Guaranteed → Burstable") == 1
    assert summary.count("total requests: cpu") == 2, "of the release, and of its cluster"
