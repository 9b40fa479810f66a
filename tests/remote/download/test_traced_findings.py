"""Missing requests are traced to their lines only if something depends on the line."""

import json
import re
from unittest import mock

import pytest

from qoslint.renderers.helm.renderers import build_helm_request
from qoslint.renderers.helm.sourcemap import trials
from tests.builders import pod
from tests.remote.download.builders import application, argo_object, chart_files
from tests.remote.download.servers import pack

pytestmark = pytest.mark.slow

SELECT = "--select=QOS103"  # Otherwise a full run only counts the note.
SUMMARY = "note QOS103 A pod runs as BestEffort. This affects {} with the default values of {}.\n"


@pytest.fixture
def check(qoslint, repository):
    """Return a function that checks two charts, and returns the output and the charts probed."""
    repository.write(chart_files(name="web") | chart_files(name="api")).commit()

    def run(*arguments):
        with mock.patch.object(trials, "build_helm_request", wraps=build_helm_request) as renders:
            output = qoslint("check", "--no-cache", *arguments).stdout
        return output, {call.args[0].chart.directory for call in renders.call_args_list}

    return run


def test_summary_needs_no_second_render(check):
    output, probed = check(SELECT)
    assert output.startswith(SUMMARY.format("2 pods", "2 charts"))
    assert output.splitlines()[-1].startswith("1 note")
    assert not probed


@pytest.mark.parametrize("arguments", [["-v"], ["-o", "concise"], ["--output", "github:-"]])
def test_listed_notes_point_at_the_values(check, arguments):
    output, _ = check(*arguments)
    assert "web/values.yaml" in output
    assert "web/Chart.yaml:1" not in output


def test_second_output_gets_the_lines(check, repository):
    check("--format", "text", "--output", "json:out.json")
    findings = json.loads((repository.root / "out.json").read_text())["findings"]
    assert [item["at"]["file"] for item in findings] == ["api/values.yaml", "web/values.yaml"]


def test_rule_with_a_higher_severity_is_mapped(check, repository):
    repository.write({".qoslint.yaml": "rules: {severity: {QOS103: warning}}"})
    assert "web/values.yaml:2" in check()[0]


def test_comment_still_suppresses_the_note(check, repository):
    values = "app:\n  resources: {} # qoslint: ignore[QOS103] users set this\n"
    repository.write({"web/values.yaml": values})
    output, probed = check(SELECT)
    assert output.startswith(SUMMARY.format("1 pod", "1 chart"))
    assert probed == {"web"}


def test_change_reports_the_note_on_its_line(check, repository):
    repository.write({"web/values.yaml": "app:\n  resources: {} # none\n"})
    output, probed = check("--since", "HEAD")
    assert output.startswith("note QOS103 web/values.yaml:2:3: Pod default/web-web is BestEffort")
    assert probed == {"web"}


def test_counts_do_not_depend_on_the_lines(check, repository):
    """Both charts get a second pod from one template, so their notes share a line."""
    dependency = "dependencies: [{name: lib, version: 1.0.0, repository: 'file://../lib'}]"
    for name in ("web", "api"):
        metadata = f"apiVersion: v2\nname: {name}\nversion: 1.0.0\n{dependency}"
        repository.write({f"{name}/Chart.yaml": metadata})
    repository.write(chart_files(name="lib"))
    output, _ = check(SELECT)
    assert output.startswith(SUMMARY.format("5 pods", "3 charts"))
    assert output == check(SELECT, "--fail-on", "note")[0]


NAMES = [f"app{number}" for number in range(8)]


@pytest.fixture
def check_releases(project, server):
    """Return a function that checks eight releases of a fetched chart with two BestEffort pods.

    The function returns the output and the names of the releases that were probed.
    """
    worker = pod("{{ .Release.Name }}-job", "{{ toYaml .Values.job.resources | nindent 8 }}")
    files = chart_files() | {"web/templates/worker.yaml": worker}
    files["web/values.yaml"] += "job:\n  resources: {}\n"
    server.add_chart("web", "1.0.0", pack(files))
    project.write(
        {
            f"{name}.yaml": application(server.url, "1.0.0", "chart: web", name=name)
            for name in NAMES
        }
    )

    def run(*arguments):
        with mock.patch.object(trials, "build_helm_request", wraps=build_helm_request) as renders:
            output = project.run("check", "--fetch", "--no-cache", *arguments).stdout
        return output, sorted({call.args[0].chart.release for call in renders.call_args_list})

    return run


@pytest.mark.parametrize(
    ("own_values", "line"), [("name: a\napp:\n  replicas: 2\n", 2), ("name: a\n", 1), ("", 1)]
)
def test_missing_request_is_reported_in_the_own_values_file(project, server, own_values, line):
    server.add_chart("web", "1.0.0", pack(chart_files()))
    config = "{fetch: {allowHosts: [127.0.0.1]}, remotes: {'https://git.example/repo': .}}"
    files = {".qoslint.yaml": config, "common.yaml": "app:\n  replicas: 1\n"}
    for name in "ab":
        values = f"helm: {{valueFiles: [$v/common.yaml, $v/values/{name}.yaml]}}"
        chart = f"{{repoURL: '{server.url}', chart: web, targetRevision: 1.0.0, {values}}}"
        sources = f"sources: [{chart}, {{repoURL: 'https://git.example/repo', ref: v}}]"
        files |= {
            f"{name}.yaml": argo_object(sources, name=name),
            f"values/{name}.yaml": own_values,
        }
    project.write(files)
    for paths, names in (((), "ab"), (("a.yaml",), "a")):
        report = json.loads(project.run("check", "--fetch", "--format=json", *paths).stdout)
        places = [(item["at"]["file"], item["at"]["line"]) for item in report["findings"]]
        assert places == [(f"values/{name}.yaml", line) for name in names]


def test_text_traces_the_five_releases_that_it_lists(check_releases):
    output, probed = check_releases()
    assert probed == NAMES[:5]
    assert re.findall(r"^  (\w+)\.yaml:\d+:\d+ .*app\.resources", output, re.M) == NAMES[:5]
    assert "To see 6 more" in output
    assert output.splitlines()[-1].startswith("16 warnings")


def test_json_traces_every_release_and_has_the_same_count(check_releases):
    output, probed = check_releases("--format=json")
    assert probed == NAMES
    assert len(json.loads(output)["findings"]) == 16


def test_comment_suppresses_a_release_that_is_not_listed(check_releases, project, server):
    chart = "chart: web # qoslint: ignore[QOS103] a demo"
    project.write({"app7.yaml": application(server.url, "1.0.0", chart, name="app7")})
    output, _ = check_releases()
    assert output.splitlines()[-1].startswith("14 warnings (2 suppressed")


def test_releases_that_share_a_line_are_traced_and_counted_once(check, repository):
    environments = {name: {"namespace": name} for name in NAMES}
    config = {"charts": [{"path": "web", "environments": environments}], "exclude": ["api"]}
    repository.write({".qoslint.yaml": json.dumps(config)})
    output, probed = check()
    assert probed == {"web"}
    assert "web/values.yaml:2" in output
    assert output.splitlines()[-1].startswith("1 warning")


def test_pods_that_no_value_sizes_are_one_entry_that_asks_for_a_patch(project, server):
    files = chart_files() | {f"web/templates/{name}.yaml": pod(name) for name in "ab"}
    server.add_chart("web", "1.0.0", pack(files))
    project.write({"app.yaml": application(server.url, "1.0.0", "chart: web")})
    output = project.run("check", "--fetch").stdout
    assert re.search(r"Pod \S+/a and 1 more\n  help: .* patch the rendered manifest", output)
    assert ": set the Helm value `app.resources`\n" in output
