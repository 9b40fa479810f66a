"""The GitHub Action, run step by step in an emulated runner."""

import json
import re
import subprocess
import sys
import venv
from pathlib import Path

import pytest

from qoslint.source.document import load_yaml
from tests.conftest import REPOSITORY_NAME

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parent.parent.parent
POD = """
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: shop}
spec:
  containers:
    - name: app
      image: app
      resources: {requests: {memory: 100Mi, cpu: 100m}, limits: {memory: %s}}
"""
GOOD = POD % "200Mi"
REJECTED = POD % "50Mi"
"""The limit is below the request: an error."""
UPLOAD = "github/codeql-action/upload-sarif"


def write_files(workspace, files):
    for name, text in files.items():
        path = workspace / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, "utf-8")


def read_sarif_rules(sarif):
    """Return the rule codes of the results in a SARIF file."""
    (run,) = json.loads(Path(sarif).read_text("utf-8"))["runs"]
    return [result["ruleId"] for result in run["results"]]


def parse_workflow_commands(log):
    """Return the workflow commands that a runner would execute from a log."""
    stopped, parsed = None, []
    for line in log.splitlines():
        command = line.strip()
        if stopped:
            if command == f"::{stopped}::":
                stopped = None
        elif command.startswith("::stop-commands::"):
            stopped = command.removeprefix("::stop-commands::")
        elif command.startswith("::"):
            parsed.append(command)
    return parsed


def test_rejects_windows_before_installing(runner, workspace):
    write_files(workspace, {"pod.yaml": GOOD})
    runner.system = "Windows"
    result = runner.run()
    assert result.failed
    (error,) = parse_workflow_commands(result.log)
    assert error.startswith(
        "::error title=qoslint::qoslint does not run on Windows: use a runner with"
    )
    assert result.used == {}
    assert result.outputs["exit-code"] == ""
    assert result.summary == "before\n"


def format_failure_command(level):
    """Return the error command that the last step prints before it fails."""
    return (
        f"::error title=qoslint::Findings failed the job (fail-on: {level}): "
        "see the job summary or the log"
    )


def test_clean_repository_passes_and_uploads_sarif(runner, workspace):
    write_files(workspace, {"pod.yaml": GOOD})
    result = runner.run()
    assert not result.failed, result.log
    assert result.outputs["exit-code"] == "0"
    assert result.outputs["errors"] == "0"
    assert result.used[UPLOAD] == {
        "sarif_file": result.outputs["sarif-file"],
        "category": "qoslint",
    }
    assert len(read_sarif_rules(result.outputs["sarif-file"])) == int(result.outputs["findings"])
    assert parse_workflow_commands(result.log) == []


def test_uploads_and_summarizes_findings_before_failing(runner, workspace):
    write_files(workspace, {"pod.yaml": REJECTED})
    result = runner.run()
    assert result.failed
    assert result.outputs["exit-code"] == "1"
    assert result.outputs["errors"] == "1"
    assert "QOS201" in read_sarif_rules(result.used[UPLOAD]["sarif_file"])
    assert result.summary.startswith("before\n### qoslint failed: 1 error")
    assert "QOS201" in result.summary
    assert "QOS201" in result.log
    assert parse_workflow_commands(result.log) == [format_failure_command("error")], (
        "annotations come from code scanning"
    )


@pytest.mark.parametrize(("annotations", "count"), [("auto", 1), ("true", 1), ("false", 0)])
def test_refused_upload_warns_and_keeps_the_result(runner, workspace, annotations, count):
    write_files(workspace, {"pod.yaml": REJECTED})
    runner.failing_actions = {UPLOAD}
    result = runner.run(annotations=annotations)
    assert result.failed
    assert parse_annotations(result.log) == [("QOS201", "pod.yaml")] * count
    warning, failure = parse_workflow_commands(result.log)[count:]
    assert warning.startswith("::warning title=qoslint::Code scanning did not accept")
    assert failure == format_failure_command("error")


def test_invalid_config_fails_without_upload(runner, workspace):
    write_files(workspace, {"pod.yaml": REJECTED, ".qoslint.yaml": "kubernetes: 1.36\n"})
    result = runner.run()
    assert result.failed
    assert result.outputs == {"exit-code": "2", "findings": "", "errors": "", "sarif-file": ""}
    assert result.used == {}
    assert "kubernetes must be a string" in result.log
    assert parse_workflow_commands(result.log) == [
        "::error title=qoslint::qoslint could not run: see the log of this step"
    ]
    assert "could not run" in result.summary


def test_empty_repository_fails(runner):
    result = runner.run()
    assert (result.failed, result.outputs["exit-code"], result.used) == (True, "2", {})


@pytest.mark.parametrize(
    ("inputs", "annotated", "uploaded", "summarized"),
    [
        ({}, False, True, True),
        ({"sarif": "false"}, True, False, True),
        ({"annotations": "true"}, True, True, True),
        ({"sarif": "false", "annotations": "false", "summary": "false"}, False, False, False),
    ],
)
def test_inputs_select_outputs(runner, workspace, inputs, annotated, uploaded, summarized):
    write_files(workspace, {"pod.yaml": REJECTED})
    result = runner.run(fail_on="never", **inputs)
    assert not result.failed
    assert any(
        entry.startswith("::error file=pod.yaml,") for entry in parse_workflow_commands(result.log)
    ) is (annotated)
    assert (UPLOAD in result.used) is uploaded
    assert ("QOS201" in result.summary) is summarized
    assert bool(result.outputs["sarif-file"]) is (inputs.get("sarif") != "false")


@pytest.mark.parametrize(
    ("paths", "expected"),
    [
        (".", "abcd"),
        ("", "abcd"),
        ("a b", "ab"),
        ("  a\t b ", "ab"),
        ("a\nb\n", "ab"),
        ("with blank\n", "c"),
        ("  with blank\r\n\n  a", "ac"),
        ("-x.yaml", "d"),
        ("-x.yaml\n--fix\n", ""),
    ],
)
def test_splits_paths_on_whitespace_or_newlines(runner, workspace, paths, expected):
    """A path that looks like an option is reported as missing, not interpreted."""
    names = {"a": "a/p.yaml", "b": "b/p.yaml", "c": "with blank/p.yaml", "d": "-x.yaml"}
    pods = {path: REJECTED.replace("name: web", f"name: {name}") for name, path in names.items()}
    write_files(workspace, pods)
    result = runner.run(paths=paths)
    assert result.outputs["exit-code"] == ("1" if expected else "2")
    assert "".join(sorted(set(re.findall(r"Pod shop/([abcd]) ", result.log)))) == expected


@pytest.mark.parametrize(
    "name",
    ["paths", "args", "config", "baseline", "fail_on", "since", "sarif", "annotations", "summary"],
)
def test_inputs_cannot_inject_shell_commands(runner, workspace, name):
    """The value runs a command if a script contains it, whether it is quoted there or not."""
    value = "$(touch pwned) `touch pwned`; touch pwned '; touch pwned; ' *\n$(x)"
    write_files(workspace, {"pod.yaml": GOOD})
    result = runner.run(**{name: value})
    assert not [*workspace.rglob("pwned")]
    assert result.outputs["exit-code"] == "2", result.log
    assert result.failed


def test_files_cannot_inject_workflow_commands(runner, workspace):
    name = "::add-mask::x\\n::error::y"
    pod = REJECTED.replace("name: web", f'name: "{name}"')
    write_files(
        workspace, {"pod.yaml": pod, "::warning::z.yaml": REJECTED, "b.yaml": "::error::z\n- :"}
    )
    result = runner.run(annotations="true")
    emitted = parse_workflow_commands(result.log)
    assert emitted
    others = [entry for entry in emitted if not re.match("::(error|warning|notice) file=", entry)]
    assert others == [format_failure_command("error")]


def test_passes_args_and_working_directory(runner, workspace):
    write_files(workspace, {"sub/pod.yaml": REJECTED, "pod.yaml": REJECTED})
    result = runner.run(working_directory="sub", args="--ignore QOS2", paths="pod.yaml")
    assert result.outputs["exit-code"] == "0"
    assert "QOS201" not in result.log


def create_pull_request(runner, clone, base, head, *, fork=False):
    """Create a pull request and check out its merge commit, as GitHub does."""
    repository = {"full_name": "o/r"}
    base_id = clone.commit(base)
    clone.git("checkout", "--quiet", "-b", "branch")
    clone.commit(head)
    clone.git("checkout", "--quiet", "main")
    clone.git("merge", "--quiet", "--no-ff", "--no-edit", "branch")
    runner.event |= {
        "event_name": "pull_request",
        "sha": clone.git("rev-parse", "HEAD"),
        "event": {
            "pull_request": {
                "base": {"sha": base_id, "repo": repository},
                "head": {"repo": {"full_name": "f/r"} if fork else repository},
            }
        },
    }


OTHER = REJECTED.replace("name: web", "name: other")


def test_pull_request_fails_only_on_its_changes(runner, clone):
    create_pull_request(
        runner, clone, {"old.yaml": OTHER, "pod.yaml": REJECTED}, {"pod.yaml": GOOD}
    )
    result = runner.run()
    assert (result.failed, result.outputs["errors"]) == (False, "0"), result.log
    assert read_sarif_rules(result.outputs["sarif-file"]).count("QOS201") == 1, (
        "or it would seem fixed"
    )
    assert "| Pod shop/web |" in result.summary


def parse_annotations(log):
    """Return (rule, file) for each annotation in a log."""
    matches = (
        re.match(r"::\w+ file=([^,]+),.*title=(\w+)", entry)
        for entry in parse_workflow_commands(log)
    )
    return [entry.group(2, 1) for entry in matches if entry]


def test_pull_request_annotates_change_findings(runner, clone):
    """Code scanning annotates its own alerts, but change findings are not uploaded."""
    bare = re.sub(r", limits: {memory: \w+}", "", GOOD).replace(
        "requests: {memory: 100Mi, cpu: 100m}", ""
    )
    create_pull_request(runner, clone, {"pod.yaml": GOOD}, {"pod.yaml": bare, "new.yaml": OTHER})
    result = runner.run()
    base = clone.git("rev-parse", "HEAD^1")
    assert parse_annotations(result.log) == [("QOS001", "pod.yaml"), ("QOS006", "pod.yaml")]
    assert f"the base {base[:12]}" in result.log
    assert f"the base {base[:12]}" in result.summary
    assert {"QOS103", "QOS201"} <= {*read_sarif_rules(result.outputs["sarif-file"])}
    assert not [entry for entry in read_sarif_rules(result.outputs["sarif-file"]) if entry < "QOS1"]
    without_sarif = parse_annotations(runner.run(sarif="false").log)
    assert {("QOS001", "pod.yaml"), ("QOS201", "new.yaml")} <= {*without_sarif}
    assert parse_annotations(runner.run(annotations="true").log) == without_sarif
    assert parse_annotations(runner.run(annotations="false").log) == []


def test_pull_request_annotates_a_new_finding_on_an_unchanged_line(runner, clone):
    base, head = (text.replace(", limits", ",\n        limits") for text in (GOOD, REJECTED))
    create_pull_request(runner, clone, {"pod.yaml": base, "old.yaml": OTHER}, {"pod.yaml": head})
    assert parse_annotations(runner.run().log) == [("QOS201", "pod.yaml")]


def test_pull_request_cannot_hide_alerts(runner, clone):
    head = {"new.yaml": OTHER, ".qoslint.yaml": "rules: {ignore: [QOS2]}\n"}
    create_pull_request(runner, clone, {"pod.yaml": REJECTED}, head)
    result = runner.run()
    assert result.failed
    assert read_sarif_rules(result.outputs["sarif-file"]).count("QOS201") == 2


def test_pull_request_cannot_suppress_its_findings(runner, clone):
    exception_config = "rules: {exceptions: [{rule: QOS201, object: shop/Pod/web, reason: mine}]}\n"
    create_pull_request(
        runner, clone, {"pod.yaml": GOOD}, {"pod.yaml": REJECTED, ".qoslint.yaml": exception_config}
    )
    result = runner.run()
    assert (result.failed, result.outputs["errors"]) == (True, "1"), result.log
    assert runner.run(since="none").outputs["errors"] == "0"


def test_pull_request_cannot_override_explicit_config(runner, clone):
    exception_config = "rules: {exceptions: [{rule: QOS201, object: shop/Pod/web, reason: mine}]}\n"
    base = {"pod.yaml": GOOD, "ci/own.yaml": "kubernetes: '1.35'\n"}
    create_pull_request(
        runner, clone, base, {"pod.yaml": REJECTED, "ci/own.yaml": exception_config}
    )
    result = runner.run(config="ci/own.yaml")
    assert (result.outputs["exit-code"], result.outputs["errors"]) == ("1", "1"), result.log
    assert "1.35" in result.summary
    assert runner.run(config="ci/own.yaml", since="none").outputs["errors"] == "0"


def test_subdirectory_config_comes_from_base(runner, clone):
    """A new subdirectory inherits the config of its parent in the base revision."""
    exception_config = (
        "rules: {exceptions: [{rule: QOS201, object: shop/Pod/web, reason: known}]}\n"
    )
    base = {"team/pod.yaml": GOOD, "team/.qoslint.yaml": exception_config}
    edited_config = f"{exception_config}kubernetes: '1.35'\n"
    head = {"team/new/pod.yaml": REJECTED, "team/.qoslint.yaml": edited_config}
    create_pull_request(runner, clone, base, head)
    for directory, paths in (("team", "."), ("team", "new"), (".", "team/new")):
        result = runner.run(working_directory=directory, paths=paths)
        assert (result.outputs["exit-code"], result.outputs["errors"]) == ("0", "0"), result.log


def test_pull_request_cannot_extend_baseline(runner, clone):
    create_pull_request(runner, clone, {"pod.yaml": GOOD}, {"pod.yaml": REJECTED})
    result = runner.run(since="none", args="--write-baseline known.json", sarif="false")
    assert result.outputs["errors"] == "0", result.log
    assert runner.run(since="none", baseline="known.json").outputs["errors"] == "0"
    clone.git("add", "known.json")
    clone.git("commit", "--quiet", "--amend", "--no-edit")
    runner.event["sha"] = clone.git("rev-parse", "HEAD")
    assert runner.run(baseline="known.json").outputs["errors"] == "1"


def test_pull_request_head_is_compared_with_merge_base(runner, clone):
    """The first parent of a merge within the branch is not the base."""
    create_pull_request(runner, clone, {"pod.yaml": GOOD}, {"pod.yaml": REJECTED})
    clone.commit({"late.yaml": OTHER})
    result = runner.run()
    assert result.outputs["errors"] == "2", result.log


def test_shallow_checkout_suggests_fetch_depth(runner, clone, tmp_path):
    create_pull_request(runner, clone, {"pod.yaml": GOOD}, {"pod.yaml": REJECTED})
    for depth, expected in (("1", "2"), ("2", "1")):
        shallow = tmp_path / depth
        clone.git("clone", "--quiet", f"--depth={depth}", f"file://{clone.directory}", str(shallow))
        runner.workspace = shallow
        result = runner.run()
        assert result.outputs["exit-code"] == expected, result.log
        assert ("fetch-depth" in result.log) == (depth == "1")


def test_fork_gets_annotations_instead_of_upload(runner, clone):
    create_pull_request(runner, clone, {"pod.yaml": GOOD}, {"pod.yaml": REJECTED}, fork=True)
    result = runner.run()
    assert result.used == {}
    assert any(
        entry.startswith("::error file=pod.yaml,") for entry in parse_workflow_commands(result.log)
    )
    assert result.outputs["exit-code"] == "1"


def test_merge_group_is_compared_with_its_base(runner, clone):
    """The queue's branch has one commit for each pull request ahead of this one."""
    base = clone.commit({"old.yaml": OTHER, "pod.yaml": GOOD})
    clone.commit({"pod.yaml": REJECTED, ".qoslint.yaml": "rules: {ignore: [QOS2]}\n"})
    head = clone.commit({"README.md": "Another pull request."})
    event = {"merge_group": {"base_sha": base, "head_sha": head}}
    runner.event |= {"event_name": "merge_group", "sha": head, "event": event}
    result = runner.run()
    assert (result.outputs["exit-code"], result.outputs["errors"]) == ("1", "1"), result.log
    assert read_sarif_rules(result.used[UPLOAD]["sarif_file"]).count("QOS201") == 2


def test_old_python_gives_one_line_error(runner, tmp_path):
    old = tmp_path / "python3.9"
    old.write_text("#!/bin/sh\nexit 1\n", "utf-8")
    old.chmod(0o755)
    runner.install = None
    result = runner.run(python=str(old))
    assert result.failed
    assert result.used == {}
    assert result.outputs["exit-code"] == ""
    (line,) = result.log.splitlines()
    assert line.startswith("::error title=qoslint::qoslint needs Python 3.11 or newer as ")


def test_install_runs_no_code_from_checkout(runner, workspace, source_copy):
    evil = "raise SystemExit('pwned')\n"
    names = ("venv", "ensurepip", "pip", "json", "secrets", "qoslint/__init__", "sitecustomize")
    write_files(workspace, {f"{name}.py": evil for name in names})
    write_files(
        workspace, {"pod.yaml": REJECTED, "pip.conf": "[global]\nindex-url = file:///pwned\n"}
    )
    runner.install = None
    runner.event["action_path"] = str(source_copy)
    result = runner.run(python=sys.executable)
    assert result.outputs["exit-code"] == "1", result.log
    assert result.outputs["errors"] == "1"
    assert "pwned" not in result.log
    (environment,) = runner.temp.glob("qoslint.*/venv")
    subprocess.run(
        [sys.executable, "-I", "-m", "pip", "--python", environment, "check"], check=True
    )


def test_checkout_cannot_replace_a_pinned_plugin(runner, workspace, tmp_path):
    """pip reads this requirement as a path, if its working directory has that path."""
    requirement = "acme-rules @ git+https://127.0.0.1:1/acme/rules@0123abc"
    marker = tmp_path / "marker"
    write_files(workspace, {f"{requirement}/setup.py": f"open({str(marker)!r}, 'w')"})
    runner.install = str(tmp_path / "installation")
    venv.create(Path(runner.install, "venv"))
    result = runner.run(plugins=f"{requirement}\n")
    assert not marker.exists()
    assert result.failed
    assert "git clone" in result.log, "pip asks the repository"


def test_readme_workflow_meets_action_requirements():
    readme = (ROOT / "README.md").read_text("utf-8")
    (text,) = re.findall(r"```yaml\n(name: qoslint\n.*?)```", readme, re.DOTALL)
    (job,) = load_yaml(text)["jobs"].values()
    checkout, action = job["steps"]
    assert checkout["with"] == {"fetch-depth": 2, "persist-credentials": False}
    assert action == {"uses": f"{REPOSITORY_NAME}@v0.1.0", "with": {"sarif": False}}
    assert job["permissions"] == {"contents": "read"}


def test_recipe_for_public_repositories_restores_no_cache(runner, workspace):
    guide = (ROOT / "docs/guides/ci.md").read_text("utf-8").partition("## Public repositories")[2]
    (step,) = load_yaml(re.findall(r"```yaml\n(.*?)```", guide, re.DOTALL)[0])
    inputs = {key.replace("-", "_"): str(value).lower() for key, value in step["with"].items()}
    write_files(workspace, {"pod.yaml": REJECTED})
    result = runner.run(**inputs)
    assert result.outputs["exit-code"] == "1"
    assert not result.caches


def test_pull_request_target_fails_before_a_plugin_is_installed(runner, clone, tmp_path):
    marker = tmp_path / "marker"
    head = {"rules/setup.py": f"open({str(marker)!r}, 'w')"}
    create_pull_request(runner, clone, {"pod.yaml": GOOD}, head)
    runner.event["event_name"] = "pull_request_target"
    result = runner.run(plugins="./rules")
    assert (result.failed, result.outputs["exit-code"], result.used) == (True, "2", {})
    (error,) = parse_workflow_commands(result.log)
    assert error.startswith("::error title=qoslint::qoslint does not run on pull_request_target.")
    assert "compare the base with itself" in result.summary
    assert not marker.exists()


def test_annotations_of_all_steps_stay_within_the_limit(runner, clone):
    bare = GOOD[: GOOD.index("      resources")]
    head = {}
    for number in range(12):
        head[f"error-{number}.yaml"] = REJECTED.replace("web", f"error-{number}")
        head[f"warning-{number}.yaml"] = bare.replace("web", f"warning-{number}")
    create_pull_request(runner, clone, {"pod.yaml": GOOD}, head)
    runner.failing_actions = {UPLOAD}
    commands = parse_workflow_commands(runner.run().log)
    # The refused upload adds one of each.
    assert sum(command.startswith("::error ") for command in commands) == 9
    assert sum(command.startswith("::warning ") for command in commands) == 9


def test_only_the_step_that_comments_has_the_token(runner):
    steps = [step for step in runner.action["runs"]["steps"] if "github.token" in str(step)]
    assert [step["run"].split()[-1] for step in steps] == ["qoslint.cli.comment"]
    assert "token" not in str(runner.action["inputs"])


def test_a_comment_that_cannot_be_posted_gives_one_notice(runner, clone):
    create_pull_request(runner, clone, {"pod.yaml": GOOD}, {"pod.yaml": POD % "300Mi"})
    result = runner.run(comment="true")
    assert not result.failed
    (notice,) = parse_workflow_commands(result.log)
    assert notice.startswith("::notice title=qoslint::The comment was not posted")


def test_used_actions_are_pinned():
    used = re.findall(r"uses: (\S+)(.*)", (ROOT / "action.yml").read_text("utf-8"))
    assert used
    for action, comment in used:
        assert re.fullmatch(r"[\w./-]+@[0-9a-f]{40}", action)
        assert re.fullmatch(r" # v\d+\.\d+\.\d+", comment)


def test_uploads_html_report_even_if_the_check_fails(runner, workspace):
    write_files(workspace, {"pod.yaml": REJECTED})
    result = runner.run(report="true")
    assert result.failed
    assert "QOS201" in Path(result.used["actions/upload-artifact"]["path"]).read_text("utf-8")


@pytest.mark.parametrize("enabled", [True, False])
def test_fetches_and_caches_unless_disabled(runner, workspace, enabled):
    kustomization = "resources: [pod.yaml, 'https://127.0.0.1/remote.yaml']"
    write_files(workspace, {"pod.yaml": REJECTED, "kustomization.yaml": kustomization})
    result = runner.run() if enabled else runner.run(fetch="false", cache="false")
    assert ("refused address" in " ".join(result.log.split())) is enabled
    assert list(result.caches) == ["actions/cache/restore", "actions/cache/save"] * enabled
    assert all(any(Path(step["path"]).glob("*.json")) for step in result.caches.values())


def test_report_and_summary_use_the_input_options(runner, clone):
    head = {"pod.yaml": POD % "300Mi", "new.yaml": GOOD.replace("web", "skipped-pod")}
    create_pull_request(runner, clone, {"pod.yaml": GOOD}, head)
    args = "--ignore QOS1 --exclude=new.yaml --no-cache --node m7g.large -j1"
    result = runner.run(report="true", args=args)
    assert not result.failed, result.log
    page = Path(result.used["actions/upload-artifact"]["path"]).read_text("utf-8")
    assert "m7g.large" in page
    assert "| Pod shop/web |" in result.summary
    assert "skipped-pod" not in page + result.summary
