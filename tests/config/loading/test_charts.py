"""The `charts` section of the config."""

import pytest

from qoslint.config import charts
from qoslint.core.results.findings import Location
from qoslint.core.span import Position, Span
from qoslint.renderers.options import ChartEnvironment
from qoslint.renderers.records import HelmParameter


@pytest.fixture
def chart_repository(repository):
    """Create a repository with a chart that has values for two environments."""
    for name in ("Chart.yaml", "values.yaml", "values-staging.yaml", "values-prod.yaml"):
        repository.write_file(f"charts/web/{name}", "name: web")
    repository.write_file("env/prod/web.yaml")
    return repository


def load_environments(repository, text):
    by_chart = repository.load_text(text).rendering.charts
    return {
        directory: {environment.name: environment.values for environment in entries}
        for directory, entries in by_chart.items()
    }


def test_parses_environment_fields(chart_repository):
    text = """\
charts:
- path: charts/web
  environments:
    staging: {values: [values-staging.yaml]}
    prod:
      values: [values-prod.yaml, /env/prod/web.yaml]
      namespace: shop
      release: shop-web
      set:
        image.tag: "1.10"
"""
    by_chart = chart_repository.load_text(text).rendering.charts
    span = Span(Position(10, 9), Position(10, 26))
    assert by_chart == {
        "charts/web": (
            ChartEnvironment("staging", ("charts/web/values-staging.yaml",)),
            ChartEnvironment(
                "prod",
                ("charts/web/values-prod.yaml", "env/prod/web.yaml"),
                (
                    HelmParameter(
                        "image.tag", "1.10", literal=True, location=Location(".qoslint.yaml", span)
                    ),
                ),
                "shop",
                "shop-web",
            ),
        )
    }


@pytest.mark.parametrize(
    ("value", "text", "literal"),
    [
        ("'3'", "3", True),
        ("3", "3", False),
        ("0.5", "0.5", False),
        ("true", "true", False),
        ("null", "null", False),
        ("'{a,b}'", "{a,b}", True),
    ],
)
def test_only_string_parameters_are_literal(chart_repository, value, text, literal):
    config = chart_repository.load_text(
        f"charts: [{{path: charts/web, environments: {{prod: {{set: {{a.b: {value}}}}}}}}}]"
    )
    ((environment,),) = config.rendering.charts.values()
    (parameter,) = environment.parameters
    assert (parameter.name, parameter.value, parameter.literal) == ("a.b", text, literal)


def test_environment_may_be_empty(chart_repository):
    text = "charts: [{path: charts/web, environments: {prod: {}}}]"
    assert load_environments(chart_repository, text) == {"charts/web": {"prod": ()}}


def test_chart_may_be_at_root(repository):
    repository.write_file("Chart.yaml")
    repository.write_file("prod.yaml")
    text = "charts: [{path: ., environments: {prod: {values: [prod.yaml]}}}]"
    assert load_environments(repository, text) == {"": {"prod": ("prod.yaml",)}}


def test_glob_matches_only_chart_directories(chart_repository):
    chart_repository.write_file("charts/api/Chart.yaml")
    chart_repository.write_file("charts/api/values-prod.yaml")
    chart_repository.make_dirs("charts/none")
    text = "charts: [{path: charts/*, environments: {prod: {values: [values-prod.yaml]}}}]"
    assert load_environments(chart_repository, text) == {
        "charts/api": {"prod": ("charts/api/values-prod.yaml",)},
        "charts/web": {"prod": ("charts/web/values-prod.yaml",)},
    }


def test_values_pattern_creates_environment_per_file(chart_repository):
    chart_repository.write_file("charts/api/Chart.yaml")
    assert chart_repository.load().rendering.charts == {}
    text = "charts: [{path: charts/*, valuesPattern: values-*.yaml}]"
    assert load_environments(chart_repository, text) == {
        "charts/web": {
            "prod": ("charts/web/values-prod.yaml",),
            "staging": ("charts/web/values-staging.yaml",),
        }
    }


def test_values_pattern_wildcard_matches_directory(chart_repository):
    chart_repository.write_file("env/staging/web.yaml")
    chart_repository.write_file("env/README.md")
    text = "charts: [{path: charts/web, valuesPattern: /env/*/web.yaml}]"
    assert load_environments(chart_repository, text) == {
        "charts/web": {"prod": ("env/prod/web.yaml",), "staging": ("env/staging/web.yaml",)}
    }


def test_explicit_environment_overrides_pattern(chart_repository):
    text = """\
charts:
- path: charts/web
  environments: {prod: {values: [values.yaml]}}
  valuesPattern: values-*.yaml
"""
    assert load_environments(chart_repository, text)["charts/web"] == {
        "prod": ("charts/web/values.yaml",),
        "staging": ("charts/web/values-staging.yaml",),
    }


def test_values_pattern_skips_symlinks(chart_repository, tmp_path_factory):
    (chart_repository.root / "charts/web/values-link.yaml").symlink_to(
        tmp_path_factory.mktemp("o") / "x"
    )
    text = "charts: [{path: charts/web, valuesPattern: values-*.yaml}]"
    assert sorted(load_environments(chart_repository, text)["charts/web"]) == ["prod", "staging"]


def test_environment_is_assigned_to_cluster_of_same_name(chart_repository):
    chart_repository.make_dirs("clusters/prod", "clusters/test")
    config = chart_repository.load_text(
        """\
clusters:
- {name: prod, paths: [clusters/prod], kubernetes: '1.34'}
- {name: test, paths: [clusters/test]}
charts:
- path: charts/web
  environments: {prod: {}, staging: {}}
"""
    )
    assert [spec.charts for spec in config.clusters] == [("charts/web",), ()]
    assert config.clusters[0].required_paths == ("clusters/prod", "charts/web")
    (environments,) = config.rendering.charts.values()
    assert [environment.kubernetes for environment in environments] == ["1.34", None]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (
            "charts:\n- path: charts/wbe\n  environments: {a: {}}\n",
            "2: charts[0].path refers to 'charts/wbe', which does not exist",
        ),
        (
            "charts:\n- path: env/prod\n  environments: {a: {}}\n",
            "2: charts[0].path refers to 'env/prod', which contains no Chart.yaml",
        ),
        (
            "charts:\n- path: env/*\n  environments: {a: {}}\n",
            "2: charts[0].path is 'env/*', which matches no directory with a Chart.yaml",
        ),
        (
            "charts:\n- path: ../*\n  environments: {a: {}}\n",
            "2: charts[0].path refers to '../*', which is outside the project root",
        ),
        (
            "charts:\n- path: charts/web\n  enviroments: {a: {}}\n",
            "3: unknown key 'enviroments' in charts[0], did you mean 'environments'?",
        ),
        (
            "charts:\n- path: charts/web\n",
            "2: charts[0] needs `environments`, or a `valuesPattern`",
        ),
        (
            "charts:\n- path: charts/web\n  environments:\n    a: {valuse: []}\n",
            "4: unknown key 'valuse' in charts[0].environments.a, did you mean 'values'?",
        ),
        (
            "charts:\n- path: charts/web\n  environments:\n    a: {values: [values-prd.yaml]}\n",
            "4: charts[0].environments.a.values[0] refers to 'values-prd.yaml', which does not "
            "exist in 'charts/web', did you mean 'values-prod.yaml'?",
        ),
        (
            "charts:\n- path: charts/web\n  environments:\n    a: {values: [env/x.yaml]}\n",
            "4: charts[0].environments.a.values[0] refers to 'env/x.yaml', which does not exist "
            "in 'charts/web'; a path from the project root starts with /",
        ),
        (
            "charts:\n- path: charts/web\n  environments:\n    a: {namespace: NAMESPACE}\n",
            "4: charts[0].environments.a.namespace must look like 'shop', not 'NAMESPACE'",
        ),
        (
            "charts:\n- path: charts/web\n  environments:\n    a: {values: [/env/x.yaml]}\n",
            "4: charts[0].environments.a.values[0] refers to '/env/x.yaml', which does not exist",
        ),
        (
            "charts:\n- path: charts/web\n  environments:\n    a: {values: [../../../x.yaml]}\n",
            "4: charts[0].environments.a.values[0] refers to '../../../x.yaml', which is outside "
            "the project root",
        ),
        (
            "charts:\n- path: charts/web\n  environments:\n    a: {values: [..]}\n",
            "4: charts[0].environments.a.values[0] refers to '..', which is not a file",
        ),
        (
            "charts:\n- path: charts/web\n  environments:\n    a: {set: {b: [1]}}\n",
            "4: charts[0].environments.a.set.b must be a string, a number, true or false or "
            "nothing, not a list",
        ),
        (
            "charts:\n- path: charts/web\n  environments:\n    a/b: {}\n",
            "4: key in charts[0].environments must look like 'prod', not 'a/b'",
        ),
        (
            "charts:\n- path: charts/web\n  valuesPattern: values.yaml\n",
            "3: charts[0].valuesPattern is 'values.yaml'; it must contain exactly one *, which "
            "matches the environment name",
        ),
        (
            "charts:\n- path: charts/web\n  valuesPattern: '*-*.yaml'\n",
            "3: charts[0].valuesPattern is '*-*.yaml'; it must contain exactly one *, which "
            "matches the environment name",
        ),
        (
            "charts:\n- path: charts/web\n  valuesPattern: vals-*.yaml\n",
            "3: charts[0].valuesPattern is 'vals-*.yaml', which matches no file in 'charts/web'",
        ),
        (
            "charts:\n"
            "- {path: charts/*, environments: {a: {}}}\n"
            "- {path: charts/web, environments: {a: {}}}\n",
            "3: charts[1].environments.a repeats the release that line 2 declares for environment "
            "'a'; if you install the chart more than once there, set a different `release` or "
            "`namespace` for each",
        ),
    ],
)
def test_reports_invalid_entry_with_line(chart_repository, text, message):
    assert chart_repository.load_error(text) == f".qoslint.yaml:{message}"


def test_rejects_symlinked_values_file(chart_repository, tmp_path_factory):
    (chart_repository.root / "charts/web/link.yaml").symlink_to(
        tmp_path_factory.mktemp("outside") / "x"
    )
    assert chart_repository.load_error(
        "charts: [{path: charts/web, environments: {a: {values: [link.yaml]}}}]"
    ) == (
        ".qoslint.yaml:1: charts[0].environments.a.values[0] refers to 'link.yaml', but "
        "'charts/web/link.yaml' is a symbolic link"
    )


def test_limits_number_of_environments(chart_repository, monkeypatch):
    monkeypatch.setattr(charts, "MAX_ENVIRONMENTS", 1)
    assert chart_repository.load_error(
        "charts:\n- path: charts/web\n  valuesPattern: values-*.yaml\n"
    ) == (".qoslint.yaml:3: charts[0].valuesPattern expands to more than 1 environments")
