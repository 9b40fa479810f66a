"""Which containers and workloads need requests, and how urgently."""

import re
from pathlib import Path

import pytest

from qoslint.core.errors import ConfigError
from tests.scenarios.checks.builders import (
    AUTOSCALER,
    EQUAL,
    MEMORY,
    app,
    beside,
    container,
    web_deployment,
)

JOB = """
apiVersion: batch/v1
kind: Job
metadata: {name: a}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: x}]}}}
"""
CRON_JOB = """
apiVersion: batch/v1
kind: CronJob
metadata: {name: a}
spec:
  suspend: false
  schedule: "@daily"
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: x}]}}}}
"""
SCALED_OBJECT = beside("ScaledObject", "{scaleTargetRef: {name: web}}", "keda.sh/v1alpha1")


@pytest.fixture
def check(repository):
    def run(files):
        report = repository.write(files if isinstance(files, dict) else {"a.yaml": files}).check()
        assert not report.failed_checks
        return [f"{item.severity} {item.rule}" for item in report.findings]

    return run


@pytest.mark.parametrize(
    ("name", "annotated", "severity"),
    [
        ("other", "unknown", "note"),
        ("other", "server", "warning"),
        ("server", "proxy", "note"),
        ("shop-server", "", "warning"),
        ("server-prod", "", "warning"),
        ("server-proxy", "", "note"),
        ("observer", "", "note"),
    ],
)
def test_main_container(check, name, annotated, severity):
    metadata = f"annotations: {{kubectl.kubernetes.io/default-container: '{annotated}'}}"
    containers = container("proxy", MEMORY), container("server")
    assert check(web_deployment(*containers, name=name, metadata=metadata)) == [
        f"{severity} QOS111"
    ]


def test_identical_pods_can_have_different_main_containers(repository):
    containers = container("a"), container("b")
    files = {f"{name}.yaml": web_deployment(*containers, name=name) for name in "ab"}
    fields = [item.field for item in repository.write(files).check().findings]
    assert fields == [f"spec.template.spec.containers[{index}].resources" for index in (0, 1)]


@pytest.mark.parametrize(
    ("manifest", "severity"),
    [
        (JOB, "note"),
        (CRON_JOB, "warning"),
        (CRON_JOB.replace("false", "true"), "note"),
        (app("{}", replicas=0), "note"),
        (app("{}", replicas=0) + SCALED_OBJECT, "warning"),
    ],
)
def test_workloads_that_rarely_run_get_notes(check, manifest, severity):
    assert check(manifest) == [f"{severity} QOS103"]


@pytest.mark.slow
@pytest.mark.parametrize(("variant", "expected"), [("eu", ["warning QOS103"]), ("prod", [])])
def test_chart_defaults_get_warnings_unless_production_has_values(check, variant, expected):
    files = {
        "Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
        "templates/app.yaml": app("{{ toJson .Values.resources }} "),
        "values.yaml": "resources: {}",
        f"values-{variant}.yaml": f"resources: {MEMORY}",
    }
    assert [item for item in check(files) if item.endswith("QOS103")] == expected


def test_stateful_workloads_are_listed_first(run_text):
    claim = "volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]"
    files = {
        "a.yaml": app("{}", name="a"),
        "b.yaml": app("{}", name="b", spec=claim),
        "c.yaml": app("{}", name="c").replace("Deployment", "StatefulSet"),
        "d.yaml": app("{requests: {memory: 1Mi}, limits: {memory: 1Gi}}", name="d"),
    }
    text = run_text("check", files)
    assert sorted("abcd", key=lambda name: text.index(f"{name}.yaml")) == list("dbca")


def test_shortened_notes_name_a_workload(run_text):
    files = {f"{name}.yaml": app("{}", name=name, replicas=0) for name in "ab"}
    critical = "priorityClassName: system-node-critical"
    files |= {f"{name}.yaml": app("{}", name=name, spec=critical) for name in "cd"}
    text = run_text("check", files, "--select", "QOS103")
    assert (
        "note QOS103 A pod runs as BestEffort. This affects Deployment shop/a and 3 more." in text
    )


@pytest.mark.parametrize(
    ("files", "is_reported"),
    [
        ({"web/a.yaml": app(MEMORY), "scaling/b.yaml": AUTOSCALER}, True),
        ({"envs/dev/a.yaml": app(MEMORY), "envs/prod/b.yaml": AUTOSCALER}, False),
        ({"north/a.yaml": app(MEMORY), "south/a.yaml": app(EQUAL) + AUTOSCALER}, False),
        ({"a.yaml": app("{requests: {cpu: '${CPU}', memory: 1Gi}}") + AUTOSCALER}, False),
        ({"a.yaml": app(MEMORY) + AUTOSCALER.replace("5}", "5, metrics: '${METRICS}'}")}, False),
        ({"a.yaml": app(MEMORY) + AUTOSCALER.replace("5}", "5, metrics: [1, {type: []}]}")}, False),
    ],
    ids=["other directory", "other variant", "rival", "placeholder", "unknown metrics", "invalid"],
)
def test_autoscaler_must_certainly_lack_the_request(check, files, is_reported):
    assert ("warning QOS810" in check(files)) == is_reported


@pytest.mark.parametrize("argument", ["-Xmx4g -Xmx${HEAP}", "-Xmx4000$(UNIT)", "-Xmx768m"])
def test_heap_that_is_unknown_or_fits_is_not_reported(check, argument):
    assert check(app(EQUAL, f"args: ['{argument}'],")) == []


@pytest.mark.parametrize(
    ("fields", "is_reported"),
    [
        ("args: [-Xmx1g],", True),
        ("args: ['-XX:MaxRAMPercentage=100'],", True),
        ("args: [-Xmx1023m],", False),
        ("args: [--max-old-space-size=1024],", False),
        ("env: [{name: GOMEMLIMIT, value: 1GiB}],", False),
    ],
)
def test_only_a_jvm_is_reported_for_a_heap_that_equals_the_limit(check, fields, is_reported):
    assert ("warning QOS504" in check(app(EQUAL, fields))) == is_reported


def test_null_is_explained_where_it_changes_the_class(repository):
    manifest = app("{requests: {cpu: null}, limits: {cpu: 1, memory: 1Gi}}")
    (finding,) = repository.write({"a.yaml": manifest}).check().findings
    assert finding.message.endswith("sets requests.cpu null (stored as 0).")


@pytest.mark.slow
def test_releases_of_one_name_keep_their_files(run_text):
    files = {".qoslint.yaml": "remotes: {'https://git.example/ops.git': .}"}
    for cluster in ("prod", "staging"):
        source = f"{{repoURL: 'https://git.example/ops.git', path: charts/{cluster}}}"
        spec = f"{{destination: {{name: {cluster}, namespace: shop}}, source: {source}}}"
        files |= {
            f"clusters/{cluster}/a.yaml": beside("Application", spec, "argoproj.io/v1alpha1"),
            f"charts/{cluster}/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
            f"charts/{cluster}/templates/app.yaml": app("{{ toJson .Values.resources }} "),
            f"charts/{cluster}/values.yaml": "resources: {}",
        }
    text = run_text("check", files)
    for cluster in ("prod", "staging"):
        assert re.search(
            rf"charts/{cluster}/values.yaml:1:1 \w+ \S+ \(in cluster {cluster}\): set", text
        )


def test_each_setting_for_other_linters_reports_a_violation(check):
    guide = (Path(__file__).parents[3] / "rules/QOS811-required-resources.md").read_text()
    settings = re.findall(r": `(QOS811: .*?)`", guide)
    assert settings
    manifest = app("{requests: {ephemeral-storage: 0, cpu: 0, memory: 0}, limits: {}}")
    manifest += "---" + app("{requests: {ephemeral-storage: 1}, limits: {ephemeral-storage: 2}}")
    for setting in settings:
        config = f"rules: {{select: [QOS811], options: {{{setting}}}}}"
        assert "warning QOS811" in check({"a.yaml": manifest, ".qoslint.yaml": config}), setting


@pytest.mark.parametrize(
    ("value", "error"),
    [
        ("[cpu]", "must be a mapping from resources to ranges"),
        ("{memroy: any}", "did you mean 'memory'"),
        ("{cpu: 2}", "that of cpu is 2"),
        ("{cpu: 4..1}", "that of cpu is '4..1'"),
        ("{memory: ..1GB}", "that of memory is '..1GB'"),
    ],
)
def test_invalid_range_is_an_error_at_its_line(check, value, error):
    with pytest.raises(ConfigError, match=f"^.qoslint.yaml:2: .*{error}"):
        check({".qoslint.yaml": f"rules:\n  options: {{QOS811: {{requests: {value}}}}}"})
