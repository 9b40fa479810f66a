"""Reading manifests from standard input."""

import json

import pytest

from qoslint.core.schema import validate_json

STREAM = """\
---
# Source: web/templates/service.yaml
apiVersion: v1
kind: Service
metadata: {name: web}
---
# Source: web/templates/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - name: main
          image: image
          resources: {requests: {cpu: 2}, limits: {cpu: 1}}
---
apiVersion: v1
kind: Pod
metadata: {name: bare}
spec:
  containers:
    # Source: of this image
    - {name: main, image: image, resources: {requests: {cpu: 2}, limits: {cpu: 1}}}
"""
CLEAN_STREAM = STREAM.replace("cpu: 2", "cpu: 1, memory: 1Gi").replace(
    "{cpu: 1}}", "{cpu: 1, memory: 1Gi}}"
)
POD_TEMPLATE = """\
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  containers:
    - name: main
      image: image
      resources: {{- toYaml .Values.resources | nindent 8 }}
"""
APPLICATION = """\
---
# Source: apps/templates/web.yaml
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: web, namespace: argocd}
spec:
  destination: {namespace: shop}
  source:
    repoURL: https://example.com/here.git
    path: charts/web
    helm:
      valuesObject:
        resources: {limits: {cpu: 1}, requests: {cpu: 2}}
"""
LIMIT_RANGE = """\
apiVersion: v1
kind: LimitRange
metadata: {name: limits}
spec: {limits: [{type: Container, max: {memory: 512Mi}}]}
"""
SIZED_POD = """\
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: shop}
spec:
  containers:
    - {name: app, image: app, resources: {requests: {memory: 1Gi}}}
"""


def parse_findings(process):
    return [
        (item["at"]["file"], item["at"]["line"], item["rule"], item["clusters"])
        for item in json.loads(process.stdout)["findings"]
    ]


def test_a_finding_names_the_line_and_the_template(qoslint):
    process = qoslint("check", "-", "--select", "QOS201", input=STREAM)
    assert process.returncode == 1
    first, second = process.stdout.split("\n\n")[:2]
    title, pointer, *excerpt, limit, advice = first.splitlines()
    assert title.startswith("error QOS201 ")
    assert pointer.startswith("  --> <stdin>:19:34")
    assert excerpt == [
        "19 |           resources: {requests: {cpu: 2}, limits: {cpu: 1}}",
        "   |                                  ^^^^^^",
        "  note: <stdin>:7:1: rendered from web/templates/deployment.yaml",
    ]
    assert limit.startswith("  note: <stdin>:19:52: ")
    assert advice.startswith("  help: ")
    assert "--> <stdin>:27:" in second
    assert "rendered from" not in second


def test_json_has_template_as_related_location(qoslint):
    process = qoslint("check", "-", "--select", "QOS201", "--format", "json", input=STREAM)
    document = json.loads(process.stdout)
    assert list(validate_json(document, "report")) == []
    related = [[entry["message"] for entry in item["related"]] for item in document["findings"]]
    assert related == [
        ["rendered from web/templates/deployment.yaml", "limit set here"],
        ["limit set here"],
    ]
    assert document["coverage"]["files"] == 1


def test_sarif_names_standard_input_by_a_valid_uri(qoslint):
    process = qoslint("check", "-", "--select", "QOS201", "--format", "sarif", input=STREAM)
    log = json.loads(process.stdout)
    assert list(validate_json(log, "sarif-profile")) == []
    result = log["runs"][0]["results"][0]
    (location,) = result["locations"]
    assert location["physicalLocation"]["artifactLocation"]["uri"] == "%3Cstdin%3E"
    related = result["relatedLocations"][0]
    assert related["message"]["text"] == "rendered from web/templates/deployment.yaml"
    assert related["physicalLocation"]["region"]["startLine"] == 7
    assert "fixes" not in result


def test_other_paths_are_context_only(qoslint, repository):
    repository.write({"platform/limits.yaml": LIMIT_RANGE, "platform/pod.yaml": STREAM})
    process = qoslint("check", "-", "--format", "json", "--fail-on", "never", input=CLEAN_STREAM)
    assert [rule for _, _, rule, _ in parse_findings(process) if rule.startswith("QOS2")] == []
    assert "Only the given paths were read" in json.loads(process.stdout)["notices"][0]["message"]
    process = qoslint(
        "check", "-", "platform", "--select", "QOS2", "--format", "json", input=CLEAN_STREAM
    )
    assert parse_findings(process) == [
        ("<stdin>", 19, "QOS203", ["default"]),
        ("<stdin>", 27, "QOS203", ["default"]),
    ]
    assert json.loads(process.stdout)["notices"] == []
    assert json.loads(process.stdout)["coverage"]["files"] == 1


def test_uses_config_of_current_directory(qoslint, repository):
    repository.write(
        {
            "team/.qoslint.yaml": "clusters: [{name: a, paths: [a]}, {name: b, paths: [b]}]",
            "team/a/limits.yaml": LIMIT_RANGE,
            "team/b/none.yaml": "",
            "team/deeper/none.yaml": "",
            "other/limits.yaml": LIMIT_RANGE,
            ".qoslint.yaml": "rules: {select: [QOS1]}",
        }
    )
    (repository.root / ".git").mkdir()
    arguments = ("check", "-", "--format", "json", "--fail-on", "never")
    process = qoslint(*arguments, input=CLEAN_STREAM, cwd=repository.root / "team/deeper")
    rejections = [entry for entry in parse_findings(process) if entry[2] == "QOS203"]
    assert rejections == [("<stdin>", 19, "QOS203", ["a"]), ("<stdin>", 27, "QOS203", ["a"])]
    process = qoslint(
        *arguments, "../../other", input=CLEAN_STREAM, cwd=repository.root / "team/deeper"
    )
    rejections = [entry for entry in parse_findings(process) if entry[2] == "QOS203"]
    assert [clusters for *_, clusters in rejections] == [["a", "b"], ["a", "b"]]


def test_whole_repository_can_be_context(qoslint, repository):
    repository.write(
        {
            ".qoslint.yaml": "clusters: [{name: a, paths: [a]}, {name: b, paths: [b]}]",
            "a/limits.yaml": LIMIT_RANGE,
            "b/same.yaml": STREAM,
        }
    )
    process = qoslint(
        "check", "-", ".", "--format", "json", "--fail-on", "never", input=CLEAN_STREAM
    )
    assert [entry for entry in parse_findings(process) if entry[2].startswith("QOS2")] == [
        ("<stdin>", 19, "QOS203", ["a", "b"]),
        ("<stdin>", 27, "QOS203", ["a", "b"]),
    ]
    [notice] = json.loads(process.stdout)["notices"]
    assert notice["message"].startswith("Standard input is checked in each of a and b.")


def test_chart_at_root_is_not_rendered(qoslint, repository):
    repository.write({"Chart.yaml": "apiVersion: v2\nname: x\nversion: 1.0.0\n"})
    process = qoslint("check", "-", "--format", "json", "--fail-on", "never", input=CLEAN_STREAM)
    assert {file for file, *_ in parse_findings(process)} <= {"<stdin>"}


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (["facts", "-"], '"file": "<stdin>"'),
        (["explain", "-v", "web", "-"], "<stdin>:19"),
        (["rank", "-"], "on a generic 32Gi node"),
    ],
)
def test_other_commands_read_stdin(qoslint, arguments, expected):
    process = qoslint(*arguments, input=CLEAN_STREAM)
    assert process.returncode == 0
    assert expected in process.stdout + process.stderr


@pytest.mark.parametrize("content", ["", "Error: no chart\n"])
def test_a_stream_without_objects_is_an_error(qoslint, content):
    process = qoslint("check", "-", input=content)
    assert (process.returncode, process.stdout) == (2, "")
    assert process.stderr == ("qoslint: nothing to check in standard input (see --allow-empty)\n")


def test_stdin_cannot_be_fixed(qoslint):
    process = qoslint("check", "-", "--fix", input=STREAM)
    assert (process.returncode, process.stderr) == (
        2,
        "qoslint: --fix cannot be used with standard input\n",
    )


def test_stdin_has_file_size_limit(qoslint):
    process = qoslint("check", "-", input=" " * (20 * 1024 * 1024 + 1))
    assert (process.returncode, process.stderr) == (
        2,
        "qoslint: standard input is larger than 20 MiB\n",
    )


def test_a_stream_that_does_not_parse_is_a_finding(qoslint):
    process = qoslint("check", "-", input="kind: Pod\napiVersion: v1\nspec: [\n")
    assert process.returncode == 1
    assert "--> <stdin>:" in process.stdout
    assert "QOS901" in process.stdout


def test_missing_separator_that_loses_a_workload_is_an_error(qoslint):
    assert qoslint("check", "-", input=f"{CLEAN_STREAM}---\n{CLEAN_STREAM}").returncode == 0
    process = qoslint("check", "-", "-o", "json", input=CLEAN_STREAM + LIMIT_RANGE)
    assert process.returncode == 1
    line = CLEAN_STREAM.count("\n") + 1
    assert ("<stdin>", line, "QOS901") in [item[:3] for item in parse_findings(process)]


def test_missing_separator_that_loses_no_workload_passes(qoslint):
    stream = CLEAN_STREAM.replace("---\n# Source: web/templates/deployment.yaml\n", "")
    assert qoslint("check", "-", input=stream).returncode == 0


@pytest.mark.parametrize(
    ("ending", "status"),
    [
        ("apiVersion: v1\nkind: Pod\n", 0),
        (SIZED_POD, 0),
        (SIZED_POD.replace("name: web", "name: other"), 1),
    ],
    ids=["type", "whole object", "other object"],
)
def test_piped_object_may_repeat_itself(qoslint, ending, status):
    assert qoslint("check", "-", input=SIZED_POD + ending).returncode == status


def test_a_stream_that_does_not_join_the_selected_cluster_is_an_error(qoslint, repository):
    repository.write({".qoslint.yaml": "clusters: [{name: prod}]"})
    process = qoslint("check", "-", "--cluster", "prod", cwd=repository.root, input=STREAM)
    assert process.returncode == 2
    assert "nothing to check in standard input for 'prod'" in process.stderr


def test_source_comment_is_escaped(qoslint):
    stream = STREAM.replace("web/templates/deployment.yaml", "\x1b[31m](http://evil)\u202e")
    for format_name in ("text", "sarif"):
        process = qoslint("check", "-", "--select", "QOS201", "--format", format_name, input=stream)
        assert "\x1b" not in process.stdout
        assert "\u202e" not in process.stdout


@pytest.mark.slow
def test_piped_application_renders_repository_chart(qoslint, repository):
    repository.write(
        {
            "charts/web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
            "charts/web/templates/pod.yaml": POD_TEMPLATE,
            "charts/web/values.yaml": "resources: {}\n",
        }
    )
    process = qoslint(
        *("check", "-", "--select", "QOS201", "--format", "json"),
        input=APPLICATION,
    )
    (finding,) = json.loads(process.stdout)["findings"]
    assert (finding["at"]["file"], finding["at"]["line"]) == ("<stdin>", 13)
    assert finding["related"][0]["message"] == "rendered from apps/templates/web.yaml"
