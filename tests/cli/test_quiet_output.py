"""The default output is short, and each warning is worth acting on."""

from __future__ import annotations

import json
import re
import subprocess

import pytest

from qoslint.core.escaping import escape_markdown
from tests.builders import deployment, pod
from tests.cli.conftest import run_in_process
from tests.cluster.mutation.builders import flow_object, flow_workload
from tests.remote.download.builders import chart_files

REJECTED = "{requests: {cpu: 2}, limits: {cpu: 1}}"
SYSTEM_CLASS = "priorityClassName: system-node-critical"
SIZED = "requests: {memory: 1Gi}"


@pytest.fixture
def severities(qoslint, repository):
    def run(files, *arguments):
        repository.write(files)
        findings = json.loads(qoslint("check", "-o", "json", *arguments).stdout)["findings"]
        return [(item["rule"], item["severity"]) for item in findings]

    return run


@pytest.mark.slow
def test_many_errors_of_one_object_in_one_file_are_one_list(qoslint, repository):
    missing = "".join(f"- {number}.yaml\n" for number in range(10))
    repository.write({"app/kustomization.yaml": f"resources:\n{missing}"})
    output = qoslint("check", "app").stdout
    assert output.count("error QOS901") == 1
    assert len(re.findall(r"resource \d.yaml does not exist", output)) == 10
    assert "10 errors" in output


def test_same_error_of_many_objects_is_one_list(qoslint, repository):
    removed = (
        "{apiVersion: extensions/v1beta1, kind: Deployment, metadata: {name: NAME}, "
        "spec: {template: {spec: {containers: [{name: a, image: a}]}}}}"
    )
    files = {f"{n}.yaml": removed.replace("NAME", f"p{n}") for n in range(9)}
    repository.write(files | {"z.yaml": pod("z", REJECTED)})
    repeats, other, summary = qoslint("check").stdout.split("\n\n")
    assert (repeats.count("no matches for kind"), repeats.count("The same applies")) == (1, 8)
    assert "Deployment default/p8.\n  help: Set `apiVersion: apps/v1`, and migrate" in repeats
    assert other.startswith("error QOS201")
    assert "10 errors" in summary


def test_error_precedes_one_list_of_repeats(qoslint, repository):
    repository.write(
        {f"{n:02}.yaml": pod(f"p{n}") for n in range(30)} | {"z.yaml": pod("z", REJECTED)}
    )
    error, repeats, summary = qoslint("check").stdout.split("\n\n")
    assert error.startswith("error QOS201")
    assert REJECTED in error
    lines = repeats.splitlines()
    assert lines[0].startswith("warning QOS103 These workloads are BestEffort")
    assert lines[1] == "  00.yaml:9:7  Pod default/p0"
    assert lines[7] == "  To see 25 more, run `qoslint check --select QOS103 -o concise`."
    assert "1 error, 30 warnings" in summary
    assert qoslint("check", "-v").stdout.count("warning QOS103") == 30
    markdown = qoslint("check", "-o", "markdown").stdout
    unfolded = markdown.partition("<details>")[0]
    assert (unfolded.count("**Warning:**"), unfolded.count("29 more like it")) == (1, 1)


def test_note_is_one_line(qoslint, repository):
    repository.write({"e.yaml": pod("e", "{requests: {memory: 1.1Gi}}")})
    text = qoslint("check", "--select=QOS704", env={"COLUMNS": "300"}).stdout
    note, *advice = text.split("\n\n")[0].splitlines()
    assert all(line.startswith("  help: ") for line in advice)
    assert note.startswith("note QOS704 e.yaml:9:")


def test_findings_that_differ_keep_their_messages(qoslint, repository):
    repository.write({f"{n}.yaml": pod(n) + f"  priorityClassName: class-{n}\n" for n in "ab"})
    _, first, second, *_ = qoslint("check", "--select", "QOS301").stdout.splitlines()
    assert "a.yaml:10:3  'class-a'" in first
    assert "b.yaml:10:3  'class-b'" in second


@pytest.mark.slow
def test_defaults_of_a_chart_collection_are_one_line(qoslint, severities, repository):
    assert severities(chart_files()) == [("QOS103", "warning")]
    assert severities(chart_files(name="api")) == [("QOS103", "note")] * 2
    assert qoslint("check", "--select=QOS103").stdout.startswith(
        "note QOS103 A pod runs as BestEffort. "
        "This affects 2 pods with the default values of 2 charts"
    )
    repository.commit()
    assert severities({}, "web") == [("QOS103", "note")]
    assert severities({"web/values-prod.yaml": "a: b"}, "web") == [("QOS103", "warning")]


@pytest.mark.slow
def test_defaults_of_a_chart_collection_count_once_for_each_rule(qoslint, repository):
    repository.write(chart_files() | chart_files(name="api"))
    repository.write(chart_files(name="db", resources="{requests: {cpu: 1}}"))
    output = qoslint("check").stdout
    assert "Not shown: 2 notes (QOS103 best-effort-pod, QOS111 " in output
    assert "\n2 notes." in output


def test_advice_about_a_hook_is_a_note_unless_configured(severities):
    hook = pod("a").replace("metadata:", "metadata:\n  annotations: {helm.sh/hook: pre-install}")
    assert severities({"a.yaml": hook.replace("{}", REJECTED)}) == [("QOS201", "error")]
    assert severities({"a.yaml": hook}) == [("QOS103", "note")]
    assert severities({".qoslint.yaml": "rules: {severity: {QOS103: warning}}"}) == [
        ("QOS103", "warning")
    ]


@pytest.mark.parametrize(
    ("file", "expected"), [("a.yaml", ["warning"]), ("vendor/a.yaml", ["note"])]
)
def test_system_class_of_a_third_party(file, expected, severities):
    text = flow_workload(SIZED, extra=SYSTEM_CLASS)
    found = severities({file: text}, "--node=gke/n2-standard-4", "--select=QOS306")
    assert found == [("QOS306", severity) for severity in expected]


def test_system_class_of_a_csi_driver(severities):
    text = flow_workload(SIZED, extra=SYSTEM_CLASS).replace("image: i", "image: csi-attacher")
    assert not severities({"a.yaml": text})


@pytest.mark.slow
def test_assumed_namespace_decides_no_finding(severities):
    text = flow_workload(SIZED, extra=SYSTEM_CLASS).replace("shop", "'{{ .Release.Namespace }}'")
    files = {**chart_files(), "web/templates/a.yaml": text}
    assert not severities(files, "--select=QOS306,QOS209,QOS9")
    assert severities({}, "web", "--select=QOS306", "--release-namespace=default")


@pytest.mark.parametrize(
    ("name", "resources", "expected"),
    [
        ("cache", SIZED, ["warning"]),
        ("cache", "limits: {memory: 1Gi}", ["note"]),
        ("tls-keys", SIZED, []),
    ],
)
def test_memory_volume_is_a_warning_only_if_it_can_fill_the_node(
    name, resources, expected, severities
):
    text = flow_workload(
        resources, extra=f"volumes: [{{name: {name}, emptyDir: {{medium: Memory}}}}]"
    )
    text = text.replace("image: i", f"image: i, volumeMounts: [{{name: {name}, mountPath: /a}}]")
    assert severities({"a.yaml": text}) == [("QOS505", severity) for severity in expected]


@pytest.mark.parametrize("fix", [SIZED, "limits: {cpu: 1, memory: 1Gi}"])
def test_sizing_a_best_effort_pod_raises_no_warning(fix, severities, repository):
    database = flow_workload(
        kind="StatefulSet", extra="priorityClassName: high, volumes: [{name: a}]"
    )
    database = database.replace("image: i", "image: i, volumeMounts: [{name: a, mountPath: /a}]")
    files = {
        "db.yaml": database,
        "other.yaml": pod("other", "{limits: {cpu: 1, memory: 1Gi}}"),
        "class.yaml": "{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, "
        "metadata: {name: high}, value: 9}",
    }
    assert severities(files, "--node=m6i.2xlarge") == [("QOS103", "warning")]
    repository.commit()
    fixed = {"db.yaml": database.replace("resources: {}", f"resources: {{{fix}}}")}
    after = severities(fixed, "--node=m6i.2xlarge", "--since=HEAD")
    assert {severity for _, severity in after} == {"note"}


def test_missing_namespace_is_one_assumption(qoslint, repository):
    repository.write({"a.yaml": flow_workload(), "b.yaml": flow_workload(kind="Pod")})
    assert qoslint("check").stdout.count("Assuming no LimitRange in namespace shop") == 1
    repository.write({"ns.yaml": "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}"})
    assert "Assuming no LimitRange" not in qoslint("check", "-v").stdout


@pytest.mark.parametrize("command", ["pods", "rank --node m6i.2xlarge"])
def test_coverage_takes_two_lines_after_the_answer(command, qoslint, repository):
    repository.write(
        {
            "a.yaml": pod("a"),
            "b.yaml": pod("b", "{limits: {cpu: '${CPU}'}}"),
            "c.yaml": flow_object("operators.coreos.com/v1alpha1", "Subscription", ""),
            "d.yaml": flow_object("kiali.io/v1alpha1", "Kiali", ""),
            "e.yaml": pod("e") + "  runtimeClassName: kata\n",
        }
    )
    result = run_in_process(*command.split(), cwd=repository.root, stderr=subprocess.STDOUT)
    assert result.returncode == 0
    assert result.stdout.count("qoslint: ") == 2
    gaps, notices = result.stdout.splitlines()[-2:]
    assert gaps == "qoslint: not checked: 2 pods and 2 objects. Add -v for details."
    assert notices.startswith("qoslint: Add -v to see ")
    verbose = qoslint(*command.split(), "-v")
    assert "custom resource with unknown pods" in verbose.stdout + verbose.stderr


def test_baseline_works_after_adding_the_printed_line(qoslint, severities):
    assert severities({"a.yaml": pod("a")})
    setting = qoslint("check", "--write-baseline", "known.json").stderr.split("`")[1]
    assert not severities({".qoslint.yaml": setting})


@pytest.mark.parametrize(("pattern", "count"), [("sh*", 2), ("other", 0)])
def test_limit_policies_select_namespaces(pattern, count, severities):
    scope = {"namespaces": [pattern]}
    options = {"QOS807": {**scope, "cpu-limits": "required"}, "QOS808": scope}
    config = json.dumps({"rules": {"select": list(options), "options": options}})
    assert len(severities({"a.yaml": flow_workload(), ".qoslint.yaml": config})) == count


def test_quiet_report_prints_nothing(qoslint, repository):
    repository.write({"a.yaml": pod("a")})
    assert qoslint("report", "-q").stderr == ""
    assert (repository.root / "qoslint.html").exists()


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("set `a: {b: c}`.", "set `a: {b: c}`."),
        ("add `# qoslint: ignore[QOS710] REASON`", "add `# qoslint: ignore[QOS710] REASON`"),
        ("`#1`", r"\`<span>\#</span>1\`"),
        ("`# <b>`", r"\`\# \<b\>\`"),
        ("`a|b`", r"\`a\|b\`"),
        ("a` `*b*`", r"a\` \`\*b\*\`"),
    ],
)
def test_markdown_keeps_only_safe_code_spans(text, expected):
    assert escape_markdown(text) == expected


def test_explain_states_only_the_assumptions_of_its_workload(qoslint, repository):
    repository.write({"a.yaml": pod("a"), "b.yaml": pod("b", "{limits: {cpu: 1, memory: 1Gi}}")})
    assert "Assuming no LimitRange" in qoslint("explain", "a").stderr
    assert qoslint("explain", "b").stderr == ""


def test_markdown_diff_shows_a_direct_edit_once(qoslint, repository):
    repository.write({"a.yaml": flow_workload(SIZED)}).commit()
    repository.write({"a.yaml": flow_workload("requests: {memory: 2Gi}")})
    output = qoslint("diff", "-o", "markdown").stdout
    assert "1Gi → 2Gi" in output
    assert "Causes" not in output


@pytest.mark.slow
def test_release_is_one_entry_with_its_values_keys(qoslint, repository):
    files = chart_files()
    files["web/values.yaml"] += "worker:\n  resources: {}\n"
    files["web/templates/w.yaml"] = pod("worker", "{{ toJson .Values.worker.resources }}")
    repository.write(files)
    assert (
        "  web/values.yaml:2:3  Pod default/web-web and 1 more: "
        "set the Helm values `app.resources` and `worker.resources`\n" in qoslint("check").stdout
    )


def test_advice_about_an_example_is_a_note_unless_it_is_deployed(qoslint, severities):
    assert severities({"examples/a.yaml": pod("a", REJECTED)}) == [("QOS201", "warning")]
    assert severities({"examples/a.yaml": pod("a")}) == [("QOS103", "note")]
    assert "note: Assuming" not in qoslint("check").stdout
    config = {".qoslint.yaml": "clusters: [{name: demo, paths: [examples]}]"}
    assert severities(config) == [("QOS103", "warning")]


def test_project_inside_an_examples_directory_gets_warnings(severities, repository):
    repository.write({"examples/shop/.qoslint.yaml": "{}", "examples/shop/a.yaml": pod("a")})
    repository.commit()
    assert severities({}, "examples/shop") == [("QOS103", "warning")]


def test_helm_test_explains_a_best_effort_pod_without_a_finding(qoslint, repository):
    hook = pod("a").replace("metadata:", "metadata:\n  annotations: {helm.sh/hook: test}")
    repository.write({"a.yaml": hook})
    summary, conclusion = qoslint("check").stdout.splitlines()
    assert summary.startswith("1 pod, including 1 Helm test: 1 BestEffort")
    assert conclusion.startswith("No findings")
    assert "Helm test: no requests or limits" in qoslint("pods").stdout


def test_explain_does_not_list_other_unknown_pods(qoslint, repository):
    sized = pod("a", "{limits: {cpu: 1, memory: 1Gi}}")
    repository.write({"a.yaml": sized, "b.yaml": pod("b", "{limits: {cpu: '${CPU}'}}")})
    assert qoslint("explain", "a").stderr == ""
    repository.write({"limits.j2": "apiVersion: v1\nkind: LimitRange\n{% if a %}"})
    assert "not checked: limits.j2" in qoslint("explain", "a").stderr


def test_note_of_a_rule_that_is_already_shown_is_one_line(qoslint, repository):
    repository.write({"a.yaml": pod("a"), "examples/b.yaml": pod("b")})
    (note,) = qoslint("check", "--select=QOS103").stdout.split("\n\n")[1].splitlines()
    assert note.startswith("note QOS103 examples/b.yaml:9:")


def test_change_repeats_no_note_that_it_did_not_cause(qoslint, repository):
    web = deployment("web", "{requests: {memory: 128Mi}}")
    repository.write({"b.yaml": web, ".qoslint.yaml": "clusters: [{name: a, paths: [.]}]"}).commit()
    repository.write({"a.yaml": web.replace("128Mi", "256Mi")})
    assert "defined 2 times" in qoslint("check", "--since=HEAD").stdout
    repository.commit().write({"a.yaml": web.replace("128Mi", "200Mi")})
    assert "defined 2 times" not in qoslint("check", "--since=HEAD").stdout
    assert "defined 2 times" in qoslint("check", "--since=HEAD", "-v").stdout
