"""The paths and references that Argo CD refuses. `tests/argocd` shows that it does."""

import pytest

from qoslint.core.results.findings import Severity
from tests.scenarios.inputs.builders import (
    CHART,
    DEPLOYER_URL,
    dump,
    make_application,
    make_set,
)

LOCAL_CHART = {"repoURL": DEPLOYER_URL, "path": "chart"}
REMOTE_CHART = {"repoURL": "https://charts.example", "chart": "web", "targetRevision": "1.0.0"}
REQUIRED = {"valueFiles": ["$values/env/prod.yaml"]}
OPTIONAL = REQUIRED | {"ignoreMissingValueFiles": True}
VALUES = {"env/prod.yaml": "replicas: 2"}
NEEDS_REF = "values file '$values/env/prod.yaml' needs a source with `ref: values`."


def make_sources(chart, ref):
    return make_application(spec={"sources": [chart, {"repoURL": DEPLOYER_URL, "ref": ref}]})


@pytest.fixture
def list_errors(repository):
    """Return a function that gives the reason of each error about a deployer."""

    def run(deployer, files=None):
        config = {".qoslint.yaml": f"remotes: {{'{DEPLOYER_URL}': .}}"}
        repository.write({**CHART, **config, **(files or {}), "app.yaml": dump(deployer)})
        errors = [item for item in repository.check().findings if item.severity is Severity.ERROR]
        assert {item.rule for item in errors} <= {"QOS901"}
        return [item.message.partition(" is not rendered: ")[2] for item in errors]

    return run


@pytest.mark.parametrize(
    ("path", "expected"),
    [
        ("/chart/", ["Argo CD refuses the absolute path '/chart/'; write 'chart'."]),
        ("/", ["Argo CD refuses the absolute path '/'; write '.'."]),
        ("/absent", ["directory '/absent' does not exist."]),
        ("./chart/", []),
    ],
)
def test_an_absolute_path_is_an_error(list_errors, path, expected):
    assert list_errors(make_application(path)) == expected


@pytest.mark.parametrize(
    ("source", "files"),
    [
        pytest.param(LOCAL_CHART | {"helm": REQUIRED}, VALUES, id="the file exists"),
        pytest.param(LOCAL_CHART | {"helm": OPTIONAL}, {}, id="the file may be missing"),
        pytest.param(REMOTE_CHART | {"helm": OPTIONAL}, {}, id="the chart is not fetched"),
        pytest.param(
            LOCAL_CHART | {"helm": REQUIRED},
            {"chart/.argocd-source.yaml": "helm: {valueFiles: [values.yaml]}"},
            id="an override replaces the file",
        ),
    ],
)
def test_an_undefined_ref_is_an_error(list_errors, source, files):
    assert list_errors(make_sources(source, "config"), files) == [NEEDS_REF]


def test_a_ref_that_is_written_with_its_dollar_sign_is_no_placeholder(list_errors):
    assert list_errors(make_sources(LOCAL_CHART | {"helm": REQUIRED}, "$values")) == [NEEDS_REF]


def test_a_single_source_needs_no_ref(list_errors):
    assert list_errors(make_application(helm=REQUIRED), VALUES) == []


def test_an_override_file_needs_no_ref(list_errors):
    override = {"chart/.argocd-source.yaml": dump({"helm": REQUIRED})}
    assert list_errors(make_sources(LOCAL_CHART, "config"), VALUES | override) == []


@pytest.mark.parametrize("chart", [LOCAL_CHART, REMOTE_CHART], ids=["local", "remote"])
@pytest.mark.parametrize("helm", [REQUIRED, OPTIONAL], ids=["required", "optional"])
def test_an_unknown_ref_may_have_the_name(list_errors, chart, helm):
    template = make_sources(chart | {"helm": helm}, "{{metadata.labels.ref}}")
    assert list_errors(make_set(template, generators=[{"clusters": {}}])) == []
