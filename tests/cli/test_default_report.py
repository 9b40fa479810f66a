"""The default report says each thing once: what to fix, what was checked, and what was not."""

from __future__ import annotations

import json
import re
import shlex
import subprocess

import pytest

from qoslint.reports.check.gaps import summarize_groups
from tests.builders import deployment, pod
from tests.cli.builders import APPLICATION as PINNED_APPLICATION
from tests.cli.builders import LIMIT_RANGE, PROW_JOB
from tests.cluster.mutation.builders import flow_object, flow_workload
from tests.remote.download.builders import chart_files
from tests.reports.check.builders import APPLICATION

REJECTED = "{requests: {cpu: %d}, limits: {cpu: 1}}"
GUARANTEED = "{limits: {cpu: 1, memory: 1Gi}}"


def stage(repository):
    subprocess.run(["git", "add", "-A"], cwd=repository.root, check=True)


def list_entries(output):
    return re.findall(r"(?m)^  (\S+):\d+:\d+", output)


def test_missing_requests_show_five_entries_by_importance(qoslint, repository):
    files = {f"dev/{name}.yaml": pod(name) for name in "abc"}
    files |= {
        "dev/db.yaml": flow_workload(kind="StatefulSet"),
        "prod/agent/vendor/install.yaml": pod("agent"),
        "prod/web.yaml": pod("web"),
        "prod/z-db.yaml": flow_workload(kind="StatefulSet"),
    }
    repository.write(files)
    output = qoslint("check").stdout
    assert list_entries(output) == [
        "prod/z-db.yaml",
        "prod/web.yaml",
        "prod/agent/vendor/install.yaml",
        "dev/db.yaml",
        "dev/a.yaml",
    ]
    [command] = re.findall(r"To see 2 more, run `(.*)`", output)
    listed = qoslint(*shlex.split(command)[1:]).stdout.splitlines()
    assert sorted(line.partition(":")[0] for line in listed) == sorted(files)
    for name, key in (("json", '"rule": "QOS103"'), ("sarif", '"ruleId": "QOS103"')):
        assert json.dumps(json.loads(qoslint("check", "-o", name).stdout)).count(key) == 7


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (["my app", "--jobs=1"], "run `qoslint check 'my app' --select QOS103 -o concise`"),
        (["--kube-version", "1.33"], "add -v"),
    ],
)
def test_command_for_the_rest_finds_the_same(qoslint, repository, arguments, expected):
    repository.write({f"my app/{name}.yaml": pod(name) for name in "abcdef"})
    assert f"  To see 1 more, {expected}.\n" in qoslint("check", *arguments).stdout


def test_each_consequence_has_its_own_heading(qoslint, repository):
    critical = "  priorityClassName: system-cluster-critical\n"
    repository.write({f"{name}.yaml": pod(name) + critical * (name in "bd") for name in "abcd"})
    evicted, kept, _ = qoslint("check", "--select=QOS103").stdout.split("\n\n")
    assert ("first to be evicted" in evicted, "never evicted" in kept) == (True, True)
    assert list_entries(evicted) == ["a.yaml", "c.yaml"]
    assert list_entries(kept) == ["b.yaml", "d.yaml"]


@pytest.mark.parametrize(("priority", "is_first"), [(-1, True), (0, True), (1, False)])
@pytest.mark.parametrize("names", ["a", "ab"], ids=["message", "heading"])
def test_a_pod_with_a_priority_is_not_called_the_first(
    qoslint, repository, names, priority, is_first
):
    header = "apiVersion: scheduling.k8s.io/v1\nkind: PriorityClass\nmetadata: {name: own}\n"
    repository.write({f"{name}.yaml": pod(name) + "  priorityClassName: own\n" for name in names})
    repository.write({"class.yaml": f"{header}value: {priority}\n"})
    text = " ".join(qoslint("check", "--select=QOS103").stdout.split())
    assert ("among the first" in text, "evicted before" in text) == (is_first, not is_first)


@pytest.mark.slow
def test_values_without_effect_are_not_hidden_by_missing_requests(qoslint, repository):
    files = chart_files() | {f"{n}.yaml": pod(f"p{n}") for n in range(30)}
    files["web/values.yaml"] += "".join(f"old{n}: {{priorityClassName: a}}\n" for n in range(12))
    repository.write(files)
    ineffective, missing, _ = qoslint("check").stdout.split("\n\n")
    assert len(list_entries(ineffective)) == 12
    assert ineffective.count("no effect") == ineffective.count("Remove it") == 1
    assert len(list_entries(missing)) == 5


def test_init_containers_of_a_workload_are_one_finding(qoslint, repository):
    containers = "  initContainers: [{name: wait, image: a, %s}, {name: migrate, image: a, %s}]\n"
    repository.write({"a.yaml": pod("a", GUARANTEED) + containers % ("", "")})
    [finding] = json.loads(qoslint("check", "-o", "json").stdout)["findings"]
    assert "init container 'wait' and init container 'migrate' have no" in finding["message"]
    sized = f"resources: {GUARANTEED}"
    repository.write({"a.yaml": pod("a", GUARANTEED) + containers % (sized, sized)})
    assert "1 Guaranteed" in qoslint("check").stdout


@pytest.mark.slow
def test_unlisted_context_comes_first_and_downloads_last(qoslint, repository):
    repository.write(
        {
            "app.yaml": APPLICATION.replace("NAME", "db"),
            "prod/kustomization.yaml": "resources: [web.yaml]",
            "prod/web.yaml": pod("web", "{limits: {cpu: '${CPU}'}}"),
            "prod/api.yaml": pod("api"),
            "prod/limits.yaml": LIMIT_RANGE,
            "jobs/a.yaml": PROW_JOB,
            "kiali.yaml": flow_object("kiali.io/v1alpha1", "Kiali", ""),
        }
    )
    assert re.findall(r"(?m)^Not checked: (.*?)(?: \(|\. )", qoslint("check").stdout) == [
        "prod/limits.yaml",
        "Pod default/web",
        "prod/api.yaml",
        "Application argocd/db",
        "1 file and 1 object for other reasons",
    ]


def test_the_last_gap_names_the_cause_that_leaves_most_applications_out(qoslint, repository):
    source = '{repoURL: "https://git.example/deploy", path: prod, plugin: {name: secrets}}'
    spec = f"spec: {{source: {source}, destination: {{name: prod}}}}"
    header = "apiVersion: argoproj.io/v1alpha1\nkind: Application\n"
    repository.write(
        {f"{name}.yaml": f"{header}metadata: {{name: {name}}}\n{spec}" for name in "ab"}
    )
    repository.write({"prod/notes.txt": ""})
    groups = repository.check().coverage.unchecked

    [entry] = summarize_groups([*groups, *groups], 1)

    assert "(qoslint does not run config management plugins)" in entry.text


def test_long_report_keeps_its_gaps_and_drops_the_excerpts_of_warnings(qoslint, repository):
    repository.write(
        {
            "a.yaml": pod("unsized"),
            "app.yaml": APPLICATION.replace("NAME", "db"),
            "web.yaml": pod("web", "{limits: {cpu: '${CPU}', memory: 1Gi}}"),
            "jobs/a.yaml": PROW_JOB,
            "kiali.yaml": flow_object("kiali.io/v1alpha1", "Kiali", ""),
        }
    )
    assert qoslint("check").stdout.count(" ^") == 1
    repository.write({f"{n}.yaml": pod(f"p{n}", REJECTED % n) for n in range(2, 12)})
    output = qoslint("check").stdout
    assert (output.count(" ^"), output.count("Not checked:")) == (10, 4)


def test_rules_for_missing_requests_share_their_entries(qoslint, repository):
    repository.write({f"prod/{name}.yaml": pod(name, "{requests: {cpu: 1}}") for name in "abc"})
    repository.write({f"dev/{name}.yaml": pod(name) for name in "abcde"})
    entries = list_entries(qoslint("check").stdout)
    assert [file.split("/")[0] for file in entries] == ["prod"] * 3 + ["dev"] * 2


def test_undeployed_workloads_come_last_and_a_revision_is_named_once(qoslint, repository):
    application = PINNED_APPLICATION.replace("in-cluster", "dev")
    repository.write({"app.yaml": application, "ok/b.yaml": pod("b"), "a/a.yaml": pod("a")})
    output = qoslint("check").stdout
    assert list_entries(output) == ["ok/b.yaml", "a/a.yaml"]
    assert output.count("`revisions:") == 1


def test_entry_for_a_missing_class_names_it(qoslint, repository):
    for name in "ab":
        repository.write({f"{name}.yaml": pod(name, GUARANTEED) + f"  priorityClassName: {name}"})
    assert re.findall(r"(?m)^  \S+:\d+  (.*)", qoslint("check").stdout) == [
        "'a' for Pod default/a",
        "'b' for Pod default/b",
    ]


@pytest.mark.parametrize(
    "change",
    [
        {"README.md": "Hello"},
        {"service.yaml": flow_object("v1", "Service", "")},
        {"a.yaml": pod("a", GUARANTEED.replace("1Gi", "2Gi"))},
    ],
)
def test_quiet_hook_prints_nothing_for_a_harmless_change(qoslint, repository, change):
    repository.write({"a.yaml": pod("a", GUARANTEED)}).commit()
    stage(repository.write(change))
    result = qoslint("check", "--staged", "--quiet")
    assert (result.returncode, result.stdout, result.stderr) == (0, "", "")


def test_quiet_hook_reports_a_gap(qoslint, repository):
    repository.write({"a.yaml": pod("a", GUARANTEED)}).commit()
    stage(repository.write({"jobs.yaml": PROW_JOB}))
    assert "Not checked: jobs.yaml" in qoslint("check", "--staged", "--quiet").stdout


def test_quiet_hook_counts_only_the_left_out_files_of_the_change(qoslint, repository):
    repository.write({"a.yaml": pod("a", GUARANTEED), "tests/old.yaml": pod("old")}).commit()
    stage(repository.write({"a.yaml": pod("a", GUARANTEED.replace("1Gi", "2Gi"))}))
    assert qoslint("check", "--staged", "--quiet").stdout == ""
    stage(repository.write({"tests/app.yaml": APPLICATION.replace("NAME", "db")}))
    result = qoslint("check", "--staged", "--quiet")
    assert result.returncode == 0
    assert result.stdout.startswith(
        "note: Left out tests/app.yaml, which seems to be unused or only for tests"
    )


@pytest.mark.slow
def test_syntax_error_in_a_kustomization_input_is_one_finding(repository):
    repository.write({"a/kustomization.yaml": "resources: [a.yaml]", "a/a.yaml": "kind: a: b"})
    repository.commit()
    for paths in ((), ("a",), ("a/a.yaml",)):
        [finding] = repository.check(*paths).findings
        assert (finding.rule, finding.location.file) == ("QOS901", "a/a.yaml")


@pytest.fixture
def environments(repository):
    return repository.write(
        {
            "envs/dev/a.yaml": pod("a"),
            "envs/dev/b.yaml": pod("b", "{requests: {memory: 1Gi}}"),
            "envs/prod/a.yaml": pod("a", GUARANTEED),
            "envs/prod/b.yaml": pod("b", "{requests: {cpu: 2}, limits: {cpu: 1}}"),
            "envs/prod/c.yaml": pod("c", "{limits: {cpu: '${CPU}'}}"),
        }
    )


def test_table_counts_rejected_and_unknown_pods(qoslint, environments):
    assert (
        "ENVIRONMENT     GUARANTEED  BURSTABLE  BESTEFFORT  REJECTED  UNKNOWN\n"
        "prod (guessed)           1          0           0         1        1\n"
        "dev (guessed)            0          1           1         0        0\n"
    ) in qoslint("check").stdout
    row = "| prod (guessed) | 1 | 0 | 0 | 1 | 1 |"
    assert row in qoslint("check", "-o", "markdown").stdout


@pytest.mark.parametrize(
    ("config", "advice"),
    [
        ({}, ["run `qoslint init --write` and edit .qoslint.yaml."]),
        ({".qoslint.yaml": "{}"}, ["copy the entries that `qoslint init` prints."]),
        ({".qoslint.yaml": "clusters: [{name: all, paths: [envs]}]"}, []),
    ],
)
def test_only_a_guess_gets_advice(qoslint, environments, config, advice):
    environments.write(config)
    assert re.findall("To group them differently, (.*)", qoslint("check").stdout) == advice


def test_single_row_is_one_line(qoslint, environments):
    environments.commit()
    output = qoslint("check", "envs/dev").stdout
    assert "2 pods: 1 Burstable, 1 BestEffort in environment dev (guessed)" in output
    assert "GUARANTEED" not in output


def test_check_of_a_change_has_no_table(qoslint, environments):
    environments.commit()
    environments.write({f"envs/{name}/new.yaml": pod("new") for name in ("dev", "prod")})
    output = qoslint("check", "--since", "HEAD").stdout
    assert "Pod default/new" in output
    assert "GUARANTEED" not in output
    assert "guess" not in output


def test_table_has_six_rows_and_fits_80_columns_with_whole_names(qoslint, repository):
    names = ["a" * 60, *"bcdefgh"]
    repository.write({f"overlays/{name}/a.yaml": pod("a", GUARANTEED) for name in names})
    lines = qoslint("check").stdout.splitlines()
    assert re.findall(r"(\w+) \(guessed\)", "\n".join(lines)) == names[:6]
    assert max(map(len, lines)) <= 80
    assert "To see 2 more (2 guessed), run `qoslint clusters`." in lines


def test_variants_that_no_cluster_deploys_share_a_row(qoslint, repository):
    files = {f"{path}/a.yaml": pod("a") for path in ("ok", "envs/dev", "tools")}
    repository.write(files | {"app.yaml": PINNED_APPLICATION.replace("in-cluster", "dev")})
    rows = re.findall(r"(?m)^(\S.*?) +0 +0 +(\d)$", qoslint("check").stdout)
    assert rows == [("dev", "1"), ("(cluster unknown)", "2")]


def test_entries_name_their_environment(qoslint, repository):
    repository.write({f"{name}/a.yaml": pod("web") for name in ("dev", "prod")})
    entries = qoslint("check").stdout.splitlines()[1:3]
    assert entries == [
        "  prod/a.yaml:9:7  Pod default/web (in environment prod)",
        "  dev/a.yaml:9:7  Pod default/web (in environment dev)",
    ]


@pytest.mark.slow
@pytest.mark.parametrize("command", ["check", "check -v", "check -o concise", "pods", "pods -v"])
@pytest.mark.parametrize(
    "neighbors",
    [
        {"envs/dev/a.yaml": pod("a", GUARANTEED)},
        {"ok/a.yaml": pod("a", GUARANTEED), "app.yaml": PINNED_APPLICATION},
    ],
    ids=["environment", "cluster"],
)
def test_made_up_names_are_not_printed(qoslint, repository, neighbors, command):
    repository.write({"tools/b.yaml": pod("b"), **neighbors})
    output = qoslint(*command.split()).stdout
    assert "BestEffort" in output
    prose = output.replace("`--cluster standalone`", "")  # An option needs the stored name.
    assert not re.findall(r"(?i)standalone|cluster (?:default|dev)|default=", prose)


@pytest.mark.parametrize(("neighbor", "usage"), [("a", ["top.txt"]), ("b", [])])
def test_usage_command_is_left_out_if_it_needs_a_made_up_name(qoslint, repository, neighbor, usage):
    repository.write({"tools/b.yaml": pod("b"), "envs/dev/a.yaml": pod(neighbor, GUARANTEED)})
    assert re.findall(r"--usage (\S+) --fix", qoslint("check").stdout) == usage


def test_table_has_no_row_without_pods(qoslint, environments):
    remote = "resources: [https://example.com/a.yaml]"
    environments.write({f"{path}/kustomization.yaml": remote for path in ("tools", "envs/qa")})
    output = qoslint("check").stdout
    assert re.findall(r"(?m)^(\w+) .* \d  ", output) == ["prod", "dev"]
    assert "Not checked: 2 charts or directories" in output


def test_renamed_repository_gets_its_setting_beside_many_gaps(qoslint, repository):
    application = PINNED_APPLICATION.replace("targetRevision", "ref")
    files = {"app.yaml": application, "ok/a.yaml": pod("a", GUARANTEED), "jobs/a.yaml": PROW_JOB}
    repository.write(files | {"kiali.yaml": flow_object("kiali.io/v1alpha1", "Kiali", "")}).commit()
    command = ["git", "remote", "add", "origin", "https://example.com/former"]
    subprocess.run(command, cwd=repository.root, check=True)
    [setting] = re.findall(r"add `(remotes: .*)`", qoslint("check").stdout)
    stage(repository.write({"ok/a.yaml": pod("a", GUARANTEED.replace("1Gi", "2Gi"))}))
    assert qoslint("check", "--staged", "--quiet").stdout == ""
    repository.write({".qoslint.yaml": setting})
    assert "remote" not in qoslint("check").stdout


def test_gap_is_located_at_all_targets_that_share_a_finding(qoslint, repository):
    for name in "ab":
        application = APPLICATION.replace("name: NAME", f"name: {name}")
        repository.write({f"apps/{name}/app.yaml": application})
    assert (
        "2 charts or directories (remote source, not downloaded) in apps/\n"
        in qoslint("check").stdout
    )


@pytest.mark.slow
def test_many_errors_of_one_target_are_one_list(qoslint, repository):
    resources = "".join(f"- ../{name}.yaml\n" for name in "abcde")
    repository.write({"shop/kustomization.yaml": f"resources:\n{resources}"})
    heading, entry = qoslint("check").stdout.splitlines()[:2]
    assert heading == "error QOS901 qoslint cannot parse or render these files."
    assert ":2:1  shop is not rendered: resource ../a.yaml does not exist" in entry


@pytest.mark.slow
@pytest.mark.parametrize(("environment", "status"), [("prod", 1), ("new", 0), ("partial", 0)])
def test_hook_fails_if_guessed_values_stop_rendering(qoslint, repository, environment, status):
    files = {
        "web/templates/config.yaml": "# {{ .Values.image.tag }}",
        "web/values.yaml": "image: {tag: a}",
        "web/values-prod.yaml": "image: {tag: b}",
        "web/values-partial.yaml": "image: b",
    }
    repository.write(chart_files() | files).commit()
    stage(repository.write({f"web/values-{environment}.yaml": "image: c"}))
    assert qoslint("check").returncode == 0
    assert qoslint("check", "--staged", "--quiet").returncode == status


def test_each_file_gets_an_entry_before_any_gets_a_second(qoslint, repository):
    many = "".join(deployment(f"a{number}") for number in range(9))
    repository.write({"a.yaml": many, "z.yaml": deployment("z")})
    assert "z.yaml:" in qoslint("check").stdout


def test_list_names_the_field_of_an_operator(qoslint, repository):
    source = flow_object(
        "volsync.backube/v1alpha1", "ReplicationSource", "restic: {copyMethod: Snapshot}"
    )
    repository.write({"a.yaml": source, "b.yaml": pod("b")})
    output = qoslint("check").stdout
    assert re.findall(r": set `(.*)`", output) == ["spec.restic.moverResources"]
    assert "The field to set is `spec.restic.moverResources`." in qoslint("check", "-v").stdout


@pytest.mark.slow
def test_a_missing_request_names_the_block_and_not_one_of_its_amounts(qoslint, repository):
    block = "{{ with .Values.webResources }}{requests: {cpu: {{ .limits.cpu }} }}{{ end }}"
    files = {
        "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
        "web/values.yaml": "replicas: 1",
        "web/templates/web.yaml": deployment("web", block),
    }
    repository.write(files)
    assert "`webResources`" in qoslint("check", "-v").stdout


def test_a_policy_that_makes_pods_unknown_is_named(qoslint, repository):
    rule = (
        "{name: a, match: {any: [{resources: {kinds: [Pod]}}]}, "
        "mutate: {patchStrategicMerge: {spec: {initContainers: [{name: wait, image: a}]}}}}"
    )
    policy = flow_object("kyverno.io/v1", "ClusterPolicy", f"rules: [{rule}]")
    repository.write({"policy.yaml": policy, "a.yaml": pod("a"), "b.yaml": pod("b")})
    entry = qoslint("check").stdout.partition("Not checked: 2 pods")[2]
    assert re.search(r"help: ClusterPolicy \S+ may change the pods", entry)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("names", "advice"), [("a", "Correct the path"), ("ab", "To see what to fix, run")]
)
def test_an_entry_that_quotes_a_missing_file_says_what_to_do(qoslint, repository, names, advice):
    broken = {f"old/{name}/kustomization.yaml": "resources: [../common]" for name in names}
    repository.write(broken | {"app.yaml": APPLICATION, "ok/a.yaml": pod("a", GUARANTEED)})
    assert f"help: {advice}" in qoslint("check").stdout


def test_a_count_of_files_has_a_description_in_the_plural(qoslint, repository):
    template = deployment("web", "{}") + "{% if debug %}\n"
    repository.write({"a.yaml": template, "b.yaml": template})
    assert "2 files (templates, not plain YAML)" in qoslint("check").stdout


@pytest.mark.parametrize(
    ("amounts", "advice"),
    [
        ("cpu: 10M, memory: 64Mi", "Did you mean 10m?\n"),
        ("cpu: 10M", "Did you mean 10m? If it is meant for memory"),
        ("cpu: 512M, memory: 100m", "Check whether CPU and memory are swapped."),
    ],
)
def test_advice_for_millions_of_cores(qoslint, repository, amounts, advice):
    repository.write({"a.yaml": pod("a", f"{{requests: {{{amounts}}}}}")})
    assert f"help: {advice}" in qoslint("check", "--select=QOS705").stdout


@pytest.mark.slow
def test_an_empty_overlay_is_explained(qoslint, repository):
    files = {"overlays/prod/kustomization.yaml": "kind: Kustomization", "a.yaml": pod("a")}
    repository.write(files)
    assert "help: This kustomization lists nothing." in qoslint("check").stdout
