"""The choice of a chart for a values file, without rendering."""

import pytest

from qoslint.discovery.inference.values_files import ChartMatcher
from qoslint.rendering.checkout import Checkout
from qoslint.source.files.recorder import Recorder
from qoslint.source.files.worktree import WorkTree

SIZED = "resources: {limits: {memory: 1Gi}}\n"
DEFAULTS = {
    "apps/web": "{resources: {}, image: a, port: 80, host: a}",
    "apps/api": "{resources: {}, image: a}",
    "legacy/api": "{resources: {}, image: a}",
}


@pytest.fixture
def matcher(repository):
    repository.write({f"{chart}/values.yaml": text for chart, text in DEFAULTS.items()})
    charts = {chart: {} for chart in DEFAULTS}
    return ChartMatcher(charts, Checkout(WorkTree(repository.root)), Recorder())


@pytest.mark.parametrize(
    ("path", "text", "expected"),
    [
        ("apps/web/paris.yaml", SIZED, ("apps/web", "paris", True)),
        ("apps/web/paris.txt", SIZED, None),
        ("apps/web/files/paris.yaml", SIZED, None),
        ("apps/paris.yaml", SIZED, None),
        ("apps/web/env/common.yaml", SIZED, ("apps/web", "", True)),
        ("apps/prod.yaml", SIZED + "image: b\nport: 81", ("apps/web", "prod", True)),
        ("apps/qa.yaml", f"port: 81\nhost: b\ndb:\n  {SIZED}", ("apps/web", "qa", True)),
        ("apps/prod.yaml", "{port: 81, user: a, database: b}", None),
        ("monitoring/values.yaml", "port: 81", None),
        ("env/api-prod.yaml", SIZED, ("apps/api", "prod", False)),
    ],
)
def test_chart_variant_and_certainty(repository, matcher, path, text, expected):
    repository.write({path: text})
    file = matcher.match(path)
    assert (file and (file.chart, file.variant, file.is_certain)) == expected


def test_values_of_a_subchart_are_not_offered_to_its_parent(repository, matcher):
    files = dict.fromkeys(["apps/web/large.yaml", "apps/web/charts/db/large.yaml"], SIZED)
    repository.write(files)
    assert matcher.find_enclosing_charts(files, {}) == {"apps/web/large.yaml": "apps/web"}
