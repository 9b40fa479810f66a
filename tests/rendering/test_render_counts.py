"""The number of renders that source maps and Go templates need."""

from unittest import mock

import pytest

from qoslint.core.system.cache import Cache
from qoslint.gitops import go_templates
from qoslint.gitops.go_templates import Dialect, GoTemplateEngine
from qoslint.renderers.errors import TemplateError
from qoslint.renderers.helm.sourcemap import trials
from qoslint.renderers.kustomize.sourcemap import trials as trial_builds
from tests.scenarios.inputs.builders import CHART, dump, make_application

pytestmark = pytest.mark.slow

POD = """
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  containers:
    - name: app
      image: app
      resources: %s
"""
GOOD, TYPO = "{requests: {memory: 1Gi}}", "{requests: {memory: 100m}}"


def count_calls(module, name):
    return mock.patch.object(module, name, wraps=getattr(module, name))


def list_locations(repository):
    return {
        (item.location.file, item.location.span.start.line) for item in repository.check().findings
    }


def test_values_key_takes_one_trial_despite_equal_values(repository):
    repository.write(
        {
            "Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
            "values.yaml": "".join(f"{name}: {TYPO}\n" for name in "abc"),
            "templates/pod.yaml": POD % "{{ or .Values.b .Values.a .Values.c | toJson }}",
        }
    )
    with count_calls(trials, "build_helm_request") as renders:
        assert list_locations(repository) == {("values.yaml", 2)}
    assert renders.call_count == 1


def test_template_without_actions_takes_no_trial(repository):
    repository.write(
        {
            "Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
            "templates/pod.yaml": POD % TYPO,
        }
    )
    with count_calls(trials, "build_helm_request") as renders:
        assert list_locations(repository) == {("templates/pod.yaml", 8)}
    assert renders.call_count == 0


@pytest.mark.parametrize(
    ("base", "patch", "file", "count"),
    [(TYPO, "{}", "pod.yaml", 0), (GOOD, TYPO, "patch.yaml", 0), (TYPO, TYPO, "patch.yaml", 1)],
)
def test_overlay_is_rebuilt_only_if_ambiguous(repository, base, patch, file, count):
    repository.write(
        {
            "kustomization.yaml": "{resources: [pod.yaml], patches: [{path: patch.yaml}]}",
            "pod.yaml": POD % base,
            "patch.yaml": POD % patch,
        }
    )
    with count_calls(trial_builds, "run_build") as builds:
        assert list_locations(repository) == {(file, 8)}
    assert builds.call_count == count


@pytest.mark.parametrize("is_cacheable", [True, False])
def test_go_templates_are_batched_and_cached(embedded_helm, tmp_path, is_cacheable):
    def evaluate(*names):
        engine = GoTemplateEngine(lambda: embedded_helm, Cache(tmp_path))

        def render(name):
            templates = ['{{ required "no name" .name }}', "{{ upper .name }}"]
            try:
                return "".join(
                    engine.render(templates, {"name": name}, Dialect(is_cacheable=is_cacheable))
                )
            except TemplateError as error:
                return str(error)

        with count_calls(go_templates, "_build_request") as renders:
            return engine.run(render, names), renders.call_count

    assert evaluate("a", "b", "c") == (["aA", "bB", "cC"], 1)
    mixed = ["dD", "a Go template failed: no name"]
    assert evaluate("d", "") == (mixed, 3)
    assert evaluate("d", "") == (mixed, 0 if is_cacheable else 3)


def test_an_empty_value_from_a_parent_chart_takes_no_trial(repository):
    application = make_application(helm={"valuesObject": {"tag": "{{ .Values.tag }}"}})
    files = {
        "root.yaml": dump(make_application("apps", "root")),
        "apps/Chart.yaml": "{apiVersion: v2, name: apps, version: 1.0.0}",
        "apps/values.yaml": "tag: ''",
        "apps/templates/web.yaml": dump(application),
        "chart/templates/tag.yaml": '{{ $_ := required "Set .Values.tag" .Values.tag }}',
    }
    with count_calls(trials, "build_helm_request") as renders:
        [finding] = repository.write(CHART | files).check().findings
    assert (finding.help, renders.call_count) == ("Set the value `tag`.", 0)
