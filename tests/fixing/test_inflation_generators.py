"""`--fix` in the values of a `HelmChartInflationGenerator`."""

import pytest

from qoslint.source.document import load_yaml
from tests.fixing.builders import chart
from tests.usage.snapshot.builders import PEAK

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("each_renderer")]

GENERATOR = """\
apiVersion: builtin
kind: HelmChartInflationGenerator
metadata: {name: web}
name: web
releaseName: a
"""
VALUES = "app: {resources: {requests: {memory: %s}}}\n"


def make_project(place, memory):
    files = {f"app/charts/{file}": text for file, text in chart().items()}
    files["app/kustomization.yaml"] = "generators: [config/web.yaml]\n"
    if place == "app/values.yaml":
        # The path is relative to the kustomization, and not to the generator.
        files["app/config/web.yaml"] = f"{GENERATOR}valuesFile: values.yaml\n"
        files[place] = VALUES % memory
    else:
        files[place] = f"{GENERATOR}valuesInline:\n  {VALUES % memory}"
    return files


@pytest.mark.parametrize("place", ["app/config/web.yaml", "app/values.yaml"])
def test_request_is_resized_where_it_is_written(resize, place):
    changed, _ = resize(make_project(place, "100Mi"), {"shop/a": PEAK})
    assert changed == {place: make_project(place, "464Mi")[place]}


def test_default_of_the_chart_is_overridden_in_the_generator(resize):
    files = make_project("app/config/web.yaml", "100Mi")
    files["app/config/web.yaml"] = GENERATOR + 'repo: "https://charts.example"\n'
    files["app/charts/web/values.yaml"] = VALUES % "100Mi"
    changed, _ = resize(files, {"shop/a": PEAK})
    assert list(changed) == ["app/config/web.yaml"]
    values = load_yaml(changed["app/config/web.yaml"])["valuesInline"]
    assert values == load_yaml(VALUES % "464Mi")


@pytest.mark.parametrize("place", ["app/config/web.yaml", "app/values.yaml"])
def test_wrong_unit_is_repaired_where_it_is_written(repository, qoslint, place):
    repository.write(make_project(place, "128m"))
    assert qoslint("check", "--fix").returncode == 0
    for file, text in make_project(place, "128Mi").items():
        assert (repository.root / file).read_text() == text
