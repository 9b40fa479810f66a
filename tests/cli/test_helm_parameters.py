"""An invalid Helm parameter of an Application is reported at the parameter."""

import pytest

from tests.fixing.builders import REMOTES, URL, chart
from tests.remote.download.builders import application


def get_line(repository, finding):
    at = finding["at"]
    return at["file"], (repository.root / at["file"]).read_text().splitlines()[
        at["line"] - 1
    ].strip()


def format_application(value):
    parameter = ("  - name: app.resources.limits.memory", f"    value: {value}")
    return application(URL, "HEAD", "path: web", "helm:", "  parameters:", *parameter)


@pytest.mark.slow
class TestHelmParameters:
    CHART = REMOTES | chart(values="app:\n  resources: {limits: {memory: 256Mi}}\n")

    def test_local_chart(self, repository, findings):
        [found] = findings(self.CHART | {"a.yaml": format_application("512MB")}, rule="QOS702")
        assert get_line(repository, found) == ("a.yaml", "value: 512MB")

    @pytest.mark.parametrize(
        ("value", "expected"),
        [
            ("{{ .Values.limit }}", ("apps/values.yaml", "limit: 512MB")),
            ("512MB", ("apps/templates/a.yaml", "value: 512MB")),
        ],
    )
    def test_application_of_a_parent_chart(self, repository, findings, value, expected):
        files = self.CHART | {
            "root.yaml": application(URL, "HEAD", "path: apps", name="root"),
            "apps/Chart.yaml": "apiVersion: v2\nname: apps\nversion: 1.0.0\n",
            "apps/values.yaml": "other: 1\nlimit: 512MB\n",
            "apps/templates/a.yaml": format_application(value),
        }
        [found] = findings(files, rule="QOS702")
        assert get_line(repository, found) == expected
