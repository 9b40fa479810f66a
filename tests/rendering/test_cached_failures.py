"""Caching of failed renders and of builds with missing generator files."""

import json
import textwrap

import pytest

from qoslint.core.results.gaps import GapCause
from qoslint.source.document import load_yaml
from tests.renderers.builders import (
    CHART,
    OVERLAY,
    assert_second_run_is_cached,
    make_application,
    make_cached_runner,
)

pytestmark = pytest.mark.slow


@pytest.fixture
def run(repository, tmp_path_factory):
    return make_cached_runner(repository, tmp_path_factory.mktemp("cache"))


def _get_messages(checked):
    return [item.message for item in checked.report.findings]


def test_reproducible_failure_is_cached_and_lists_all_targets(repository, run):
    broken = {**CHART, "charts/web/templates/bad.yaml": '{{ fail "no luck" }}\n'}
    apps = {f"apps/a{n}.yaml": make_application(f"a{n}", "charts/web") for n in range(2)}
    repository.write({**broken, **apps})
    first = assert_second_run_is_cached(run)
    (reported,) = [item for item in first.report.findings if "no luck" in item.message]
    assert reported.objects == ("Application argocd/a0", "Application argocd/a1")


def test_failed_chart_is_retried_after_change(repository, run):
    repository.write({**CHART, "charts/web/templates/bad.yaml": '{{ fail "no luck" }}\n'})
    assert_second_run_is_cached(run)
    repository.write({"charts/web/templates/bad.yaml": ""})
    fixed, _ = run()
    assert fixed.report.pods


@pytest.mark.parametrize("quoted", [".Values.password", "(.Values.password | b64enc)"])
def test_failure_that_quotes_value_is_not_cached(repository, run, quoted):
    bad = f'{{{{ fail (printf "no luck with %s" {quoted}) }}}}\n'
    repository.write({**CHART, "charts/web/templates/bad.yaml": bad})
    first, _ = run()
    second, started = run()
    assert second == first
    assert started > 0
    cached = b"".join(file.read_bytes() for file in run.directory.iterdir())
    assert b"no luck" not in cached


def test_failure_that_names_a_values_key_is_cached(repository, run):
    bad = '{{ fail "resources.size is required" }}\n'
    repository.write({**CHART, "charts/web/templates/bad.yaml": bad})
    assert "resources.size is required" in str(_get_messages(assert_second_run_is_cached(run)))


def test_failed_kustomization_is_retried_when_input_appears(repository, run):
    overlay = {"over/kustomization.yaml": "resources: [../base, more]\n"}
    repository.write({**OVERLAY, **overlay})
    first = assert_second_run_is_cached(run)
    assert any("'over/more' does not exist" in m for m in _get_messages(first))
    repository.write({"over/more/readme.txt": "a folder without a kustomization\n"})
    unfixed, started = run()
    assert started > 0
    assert any("over is not rendered" in item for item in _get_messages(unfixed))
    more = OVERLAY["base/pod.yaml"].replace("name: p}", "name: more}")
    repository.write({"over/more/kustomization.yaml": "resources: [a.yaml]\n"})
    repository.write({"over/more/a.yaml": more})
    fixed, _ = run()
    assert not any("not rendered" in item for item in _get_messages(fixed))


def test_stubbed_file_gap_is_cached(repository, run):
    absent = OVERLAY["base/kustomization.yaml"].replace(
        "literals: [text", "files: [absent.txt]\n            literals: [text"
    )
    over = {f"over{n}/kustomization.yaml": "resources: [../base]\n" for n in range(2)}
    repository.write({**OVERLAY, **over, "base/kustomization.yaml": absent})
    first = assert_second_run_is_cached(run)
    [group] = first.report.coverage.unchecked
    assert (group.cause, group.names) == (GapCause.ASSUMED_EMPTY, ("base/absent.txt",))


@pytest.mark.parametrize(("key", "is_cached"), [("misspelledKey", True), ("token:hunter22", False)])
def test_complaint_about_an_inline_key_is_cached(repository, run, key, is_cached):
    schema = {"properties": {"extra": {"additionalProperties": False}}}
    files = {**CHART, "charts/web/values.schema.json": json.dumps(schema)}
    application = load_yaml(textwrap.dedent(make_application("a", "charts/web")))
    application["spec"]["source"]["helm"] = {"valuesObject": {"extra": {key: 1}}}
    repository.write({**files, "apps/a.yaml": json.dumps(application)})
    first, _ = run()
    second, started = run()
    assert second == first
    assert [item.location.file for item in first.report.findings] == ["apps/a.yaml"]
    assert (started == 0) is is_cached
