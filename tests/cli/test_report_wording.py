"""Lists say what is true of each entry, and printed advice works as it is."""

from __future__ import annotations

import json
import re
import shlex

import pytest

from qoslint.core.text import truncate, truncate_start
from tests.builders import pod
from tests.cli.builders import LIMIT_RANGE
from tests.remote.download.builders import chart_files

TOP = "NAMESPACE POD NAME CPU(cores) MEMORY(bytes)\ndefault web app 20m 100Mi\n"
LIMITED = "app: {resources: {requests: {memory: 64Mi}, limits: {memory: %s}}}"
QUOTA = """\
apiVersion: v1
kind: ResourceQuota
metadata: {name: small, namespace: shop}
spec: {hard: {requests.memory: 1Gi}}
"""
DEPLOYMENT = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: %s, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - {name: proxy, image: proxy, resources: {requests: {memory: 8Mi}}}
        - name: app
          image: app
          resources:
            %s
"""


def find(qoslint, rule):
    findings = json.loads(qoslint("check", "-o", "json").stdout)["findings"]
    return [finding for finding in findings if finding["rule"] == rule]


@pytest.mark.parametrize(
    ("others", "usage"), [({}, "top.txt"), ({"dev/web.yaml": pod("web")}, "prod=top.txt")]
)
def test_printed_command_writes_the_missing_requests(qoslint, repository, others, usage):
    files = {"prod/web.yaml": pod("web"), "prod/api.yaml": pod("api", "{requests: {cpu: 1}}")}
    repository.write(files | others | {"top.txt": TOP})
    output = qoslint("check", "--exclude", "old app/", env={"COLUMNS": "40"}).stdout
    [command] = re.findall(r"kubectl top pod -A --containers > top.txt\n +(.*)", output)
    assert command == f"qoslint check --exclude 'old app/' --usage {usage} --fix --unsafe-fixes"
    assert f"--usage {usage} --fix" in qoslint("check", "-o", "markdown").stdout

    assert "kubectl top" not in qoslint(*shlex.split(command)[1:]).stdout
    assert [item["at"]["file"] for item in find(qoslint, "QOS103")] == list(others)


@pytest.mark.parametrize(
    ("url", "is_printed"),
    [
        ("https://example.com/team/platform.git//limits?ref=main", True),
        ("https://ci:hunter2@example.com/team/platform.git//limits?ref=main", False),
        ("git::https://ci:hunter2@example.com/team/platform.git//limits", False),
        ("https://example.com/team/platform.git//limits?ref=main&token=hunter2", False),
    ],
)
def test_printed_command_has_no_credentials(qoslint, repository, url, is_printed):
    repository.write({"web.yaml": pod("web")})
    output = qoslint("check", "-o", "markdown", "--context", url).stdout
    assert "QOS103" in output
    assert "hunter2" not in output
    assert ("--unsafe-fixes" in output) is is_printed


def test_usage_of_an_unknown_cluster_lists_the_clusters(qoslint, repository):
    repository.write({"dev/web.yaml": pod("web"), "prod/web.yaml": pod("web"), "top.txt": TOP})
    result = qoslint("check", "--usage", "live=top.txt")
    assert result.returncode == 2
    assert "unknown cluster 'live'; the project has dev and prod" in result.stderr


@pytest.mark.parametrize("selection", ["--cluster=dev", "dev"])
def test_usage_of_an_unselected_cluster_is_accepted(qoslint, repository, selection):
    repository.write({"dev/web.yaml": pod("web"), "prod/web.yaml": pod("web"), "top.txt": TOP})
    repository.write({".qoslint.yaml": "{}"})
    result = qoslint("check", selection, "--usage", "prod=top.txt")
    assert result.returncode == 0, result.stderr
    assert "QOS412" not in result.stdout


@pytest.mark.slow
def test_finding_in_a_shared_base_names_the_production_workload(qoslint, repository):
    files = {"base/web.yaml": pod("web"), "base/kustomization.yaml": "resources: [web.yaml]"}
    for stage in ("dev", "prod"):
        files[f"envs/{stage}/kustomization.yaml"] = f"resources: [../../base]\nnamespace: {stage}"
    repository.write(files)
    [finding] = find(qoslint, "QOS103")
    assert finding["message"].startswith("Pod prod/web is BestEffort")


@pytest.mark.slow
def test_diff_names_an_edited_workload_and_its_line_once(qoslint, repository):
    before = DEPLOYMENT % ("web", "requests: {cpu: 2, memory: 2Gi}")
    repository.write({"dev/web.yaml": before, "prod/web.yaml": before})
    repository.commit()
    repository.write({"prod/web.yaml": before.replace("2", "1")})
    assert qoslint("diff").stdout.split("\n\n")[1].splitlines() == [
        "Deployment shop/web in environment prod (prod/web.yaml:14)",
        "  container 'app' requests.cpu: 2 → 1",
        "  container 'app' requests.memory: 2Gi → 1Gi",
    ]


def test_services_come_before_jobs(qoslint, repository):
    repository.write({f"{name}.yaml": pod(name) + "  restartPolicy: Never\n" for name in "abcde"})
    repository.write({"web.yaml": pod("web")})
    assert qoslint("check").stdout.splitlines()[1] == "  web.yaml:9:7  Pod default/web"


def test_messages_without_a_heading_are_listed_whole(qoslint, repository):
    for name, amount in (("a", "1Gi"), ("b", "1Gi"), ("c", "2Gi")):
        resources = f"{{requests: {{memory: 1G}}, limits: {{memory: {amount}}}}}"
        repository.write({f"{name}.yaml": pod(name, resources)})
    repository.write({".qoslint.yaml": "rules: {severity: {QOS703: warning}}"})
    first, _, third = find(qoslint, "QOS703")
    output = qoslint("check", "--select=QOS703").stdout
    assert re.findall(r"(?m)^  \S+:\d+  (.*)", output) == [
        first["message"],
        "The same applies to Pod default/b.",
        third["message"],
    ]


@pytest.mark.slow
def test_possible_rejection_is_not_merged_with_a_milder_effect(qoslint, repository):
    repository.write(
        {
            "policy/kustomization.yaml": "resources: [limits.yaml]",
            "policy/limits.yaml": LIMIT_RANGE.replace(", namespace: shop", ""),
            "apps/a.yaml": pod("a"),
            "apps/b.yaml": pod("b", "{requests: {memory: 2Gi}}"),
        }
    )
    output = " ".join(qoslint("check").stdout.split())
    assert "Pod default/a. If it is, the workload is Burstable" in output
    assert "Pod default/b. If it is, the workload is rejected" in output


@pytest.mark.parametrize("section", ["requests", "limits"])
@pytest.mark.parametrize(("amount", "rule"), [("2Gi", "QOS213"), ("700Mi", "QOS803")])
def test_quota_finding_points_at_the_largest_amount(qoslint, repository, section, amount, rule):
    deployment = DEPLOYMENT % ("web", f"{section}: {{memory: {amount}}}")
    repository.write({"quota.yaml": QUOTA, "web.yaml": deployment})
    [finding] = find(qoslint, rule)
    assert (finding["at"]["file"], finding["at"]["line"]) == ("web.yaml", 14)


@pytest.mark.slow
def test_diff_names_the_cluster_and_the_edited_line_of_regressions_first(qoslint, repository):
    for name in ("api", "web"):
        repository.write(chart_files(name=name))
        for stage in ("dev", "prod"):
            repository.write({f"{name}/values-{stage}.yaml": LIMITED % "1Gi"})
    repository.commit()
    for name, limit in (("api", "2Gi"), ("web", "512Mi")):
        repository.write({f"{name}/values-prod.yaml": LIMITED % limit})
    for output in (qoslint("diff").stdout, qoslint("diff", "-o", "markdown").stdout):
        assert output.count("in environment prod") == 2
        assert output.index("web/values-prod.yaml:1") < output.index("api/values-prod.yaml:1")
        assert "templates/" not in output


@pytest.mark.slow
@pytest.mark.parametrize("name", ["prod-eu", "europe"])
def test_values_file_that_fails_alone_gets_a_charts_entry(qoslint, repository, name):
    files = {
        "web/templates/config.yaml": '{{ if and .Values.eu (not .Values.db) }}{{ fail "no" }}'
        "{{ end }}",
        "web/values-prod.yaml": "db: a",
        f"web/values-{name}.yaml": "eu: true",
    }
    repository.write(chart_files() | files)
    output = qoslint("check", "-o", "concise").stdout
    [setting] = re.findall(r"may need another beneath it\. If so, .*? Add `(.*?)`", output)
    assert ("OTHER_FILE" in setting) == (name == "europe")
    repository.write({".qoslint.yaml": setting.replace("OTHER_FILE", "/web/values-prod.yaml")})
    result = qoslint("check", "--require-complete")
    assert (result.returncode, "2 pods" in result.stdout) == (0, True)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("values", "place"),
    [
        ("scanner_resources: {limits: {memory: 1Gi}}", "web/templates/scanner.yaml"),
        ("redis: {port: 1, resources: {limits: {cpu: 1}}}", "a template so that the container"),
        ("db: {persistence: {size: 1Gi}}", "a template so that the volume"),
        ("limits: {memory_request: 1Gi, memory_limit: 6Gi}", "web/templates/scanner.yaml"),
    ],
)
def test_advice_for_an_unread_value_names_only_its_own_template(qoslint, repository, values, place):
    scanner = pod("scanner", "{requests: {memory: {{ (.Values.limits).memory_request }} }}")
    files = {"web/templates/scanner.yaml": scanner + "# {{ (.Values.redis).port }}"}
    repository.write(chart_files() | files | {"web/values.yaml": values})
    [finding] = find(qoslint, "QOS711")
    assert finding["help"].startswith("To apply it, edit ")
    assert place in finding["help"]


def test_shortened_text_keeps_whole_words():
    assert truncate("the container writes to it", 18) == "the container…"
    assert truncate("prepare-parquet-metadata", 20) == "prepare-parquet…"
    assert truncate_start("the container writes to it", 18) == "…writes to it"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "others", "is_template"),
    [
        ("web.yaml", {}, False),
        ("web.yaml", {"kustomization.yaml": "resources: [web.yaml]"}, False),
        ("templates/web.yaml", {"Chart.yaml": "{apiVersion: v2, name: a, version: 1.0.0}"}, True),
    ],
)
def test_only_a_template_is_told_to_use_quote(qoslint, repository, file, others, is_template):
    manifest = DEPLOYMENT % ("web", "{}") + "          env: [{name: PORT, value: 80}]\n"
    repository.write({file: manifest, **others})
    [finding] = find(qoslint, "QOS213")
    assert ("`quote`" in finding["help"]) is is_template
