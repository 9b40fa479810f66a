"""The README's workflow and the release build under act, on this host and without GitHub.

act is a runner for GitHub Actions. The Action is installed and run as it is. Local stand-ins
replace the other actions.
"""

import json
import os
import re
import subprocess
import sys
import tarfile
import zipfile
from pathlib import Path
from types import SimpleNamespace

import pytest
import requests

from qoslint import __version__
from qoslint.source.document import load_yaml
from tests.conftest import REPOSITORY_NAME
from tests.delivery.gitea import serve_gitea
from tests.programs import require_variable

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[2]
POD = """
    apiVersion: v1
    kind: Pod
    metadata: {name: %s, namespace: shop}
    spec:
      containers:
        - {name: app, image: app, resources: {%s}}
    """
GUARANTEED = "limits: {cpu: 1, memory: 1Gi}"
REJECTED = "requests: {memory: 2Gi}, limits: {memory: 1Gi}"
STAND_INS = {
    "actions/checkout": 'git clone --quiet --depth="$DEPTH" "$ORIGIN" .',
    "actions/cache/restore": "true",
    "actions/cache/save": "true",
    "actions/setup-python": 'python -m venv ../python; echo "$PWD/../python/bin" >> "$GITHUB_PATH"',
    "actions/upload-artifact": 'test ! -d dist || cp -r dist "$UPLOAD"',
    "github/codeql-action/upload-sarif": 'test "$HAS_CODE_SCANNING" = true; cp "$SARIF" "$UPLOAD"',
}


def write_stand_ins(directory):
    """Write an action for each of STAND_INS, at the path of its name."""
    inputs = {"DEPTH": "${{ inputs.fetch-depth }}", "SARIF": "${{ inputs.sarif_file }}"}
    for name, script in STAND_INS.items():
        action = {
            "name": name,
            "description": "A stand-in.",
            "inputs": {"fetch-depth": {"default": "1"}, "sarif_file": {"default": ""}},
            "runs": {
                "using": "composite",
                "steps": [{"shell": "bash", "env": inputs, "run": script}],
            },
        }
        (directory / name).mkdir(parents=True)
        (directory / name / "action.yml").write_text(json.dumps(action), "utf-8")


@pytest.fixture
def workflow():
    readme = (ROOT / "README.md").read_text("utf-8")
    (text,) = re.findall(r"```yaml\n(name: qoslint\n.*?)```", readme, re.DOTALL)
    return text


@pytest.fixture
def run_workflow(workflow, clone, source_copy, tmp_path):
    """Return a function that runs the workflow on the HEAD of `clone`, or of another `origin`."""
    act = require_variable("QOSLINT_TEST_ACT")
    clone.write({".github/workflows/qoslint.yml": workflow})
    write_stand_ins(tmp_path / "actions")
    used = re.findall(
        r'uses"?: "?([\w-]+/[\w.-]+)[^\s@]*@([\w.]+)',
        workflow + (ROOT / "action.yml").read_text("utf-8"),
    )
    replacements = []
    for repository, ref in used:
        is_own = repository == REPOSITORY_NAME
        directory = source_copy if is_own else tmp_path / "actions" / repository
        replacements.append(f"--local-repository={repository}@{ref}={directory}")

    def run(event_name, event, *, has_code_scanning=False, origin=clone.directory, options=()):
        (tmp_path / "event.json").write_text(json.dumps(event), "utf-8")
        upload = tmp_path / "upload"
        result = subprocess.run(
            [
                *(act, event_name, "--json", f"--eventpath={tmp_path / 'event.json'}"),
                *("--platform=ubuntu-latest=-self-hosted", "--container-daemon-socket=-"),
                *("--no-cache-server", "--no-skip-checkout", "--secret=GITHUB_TOKEN=unused"),
                *replacements,
                *options,
            ],
            cwd=clone.directory,
            env=os.environ
            | {
                "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
                "XDG_CONFIG_HOME": str(tmp_path / "config"),
                "ACT_DISABLE_VERSION_CHECK": "1",
                "ORIGIN": origin.as_uri(),
                "UPLOAD": str(upload),
                "HAS_CODE_SCANNING": json.dumps(has_code_scanning),
            },
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            encoding="utf-8",
            check=False,
        )
        entries = [json.loads(line) for line in result.stdout.splitlines() if line.startswith("{")]
        annotations = [
            (entry["command"], entry["kvPairs"]["title"].split()[0], entry["kvPairs"].get("file"))
            for entry in entries
            if entry.get("command") in ("error", "warning")
        ]
        return SimpleNamespace(
            status=result.returncode,
            log="\n".join(entry["msg"] for entry in entries),
            annotations=annotations,
            sarif=upload.read_text("utf-8") if upload.is_file() else "",
            artifacts=sorted(upload.glob("*")),
        )

    return run


def read_plugin_of_guide():
    """Return the files that the guide shows, and the rule of the example plugin that has a fix."""
    guide = (ROOT / "docs/guides/custom-rules.md").read_text("utf-8")
    found = re.findall(r'(?ms)^(`{3,})\w+ title="(\w.*?)"\n(.*?)^\1$', guide)
    blocks = {name: text for _, name, text in found}
    files = dict.fromkeys(re.findall(r"(?m)^(\S+) +empty$", guide), "")
    files["pyproject.toml"] = blocks.pop("pyproject.toml")
    for name in ("checks/long_shutdown.py", "rules/ACME106-long-shutdown.md"):
        blocks[name] = (ROOT / "examples/plugin/acme_qoslint" / name).read_text("utf-8")
    files |= {f"acme_qoslint/{name}": text for name, text in blocks.items()}
    return {f"our rules/{name}": text for name, text in files.items()}


def test_push_uploads_the_findings_of_a_plugin_too_and_fails(
    clone, run_workflow, workflow, tmp_path
):
    data = load_yaml(workflow.replace("\non:", "\n'on':"))
    data["jobs"]["qoslint"]["steps"][-1]["with"] = {"plugins": "./our rules\npluggy >= 1\nrich\n"}
    # A change must not be able to replace pip, or a requirement that is not a path.
    hostile = dict.fromkeys(("pip.py", "rich/setup.py"), f"open('{tmp_path}/marker', 'w')")
    slow = POD.replace("spec:", "spec:\n      terminationGracePeriodSeconds: 900")
    clone.write(read_plugin_of_guide() | hostile)
    clone.commit(
        {"web.yaml": slow % ("web", REJECTED), ".github/workflows/qoslint.yml": json.dumps(data)}
    )
    result = run_workflow("push", {"ref": "refs/heads/main"}, has_code_scanning=True)
    assert result.status == 1, result.log
    assert '"ruleId": "QOS201"' in result.sarif, result.log
    assert '"ruleId": "ACME106"' in result.sarif
    assert result.annotations == [("error", "qoslint", None)]
    assert not (tmp_path / "marker").exists()


def test_pull_request_passes_without_code_scanning(clone, run_workflow):
    files = {"old.yaml": POD % ("old", REJECTED), "web.yaml": POD % ("web", GUARANTEED)}
    base = clone.commit(files)
    clone.git("switch", "--quiet", "--create", "feature")
    clone.commit({"web.yaml": POD % ("web", "")})
    clone.git("switch", "--quiet", "main")
    clone.git("merge", "--quiet", "--no-ff", "--no-edit", "feature")
    repository = {"full_name": "shop/deploy"}
    sides = {"base": {"sha": base, "repo": repository}, "head": {"repo": repository}}
    event = {"number": 1, "pull_request": sides}
    result = run_workflow("pull_request", event, has_code_scanning=False)
    assert result.status == 0, result.log
    assert result.annotations == [("warning", "QOS001", "web.yaml")]


def test_three_pushes_leave_one_current_comment(clone, run_workflow, workflow):
    data = load_yaml(workflow.replace("\non:", "\n'on':"))
    checkout, action = data["jobs"]["qoslint"]["steps"]
    checkout["with"]["fetch-depth"] = 4  # The branch itself is checked out, not a merge.
    action["with"] = {"comment": "true", "sarif": "false"}
    files = {"web.yaml": POD % ("web", GUARANTEED)}
    base = clone.commit(files | {".github/workflows/qoslint.yml": json.dumps(data)})
    repository = {"full_name": "ada/deploy"}
    sides = {"base": {"sha": base, "repo": repository}, "head": {"repo": repository}}
    event = {"number": 1, "pull_request": {"number": 1, **sides}}
    comments = "repos/ada/deploy/issues/1/comments"
    forged = "Not from the Action.\n<!-- qoslint comment: qoslint -->"

    with serve_gitea(require_variable("QOSLINT_TEST_GITEA"), "ada", "bot") as gitea:
        gitea.call("ada", "POST", "user/repos", name="deploy")
        scopes = ["write:issue", "read:user"]
        token = gitea.call("bot", "POST", "users/bot/tokens", name="ci", scopes=scopes)["sha1"]
        options = [
            f"--secret=GITHUB_TOKEN={token}",
            f"--env=GITHUB_SERVER_URL={gitea.url}",
            f"--env=GITHUB_API_URL={gitea.api_url}",
            "--env=GITHUB_REPOSITORY=ada/deploy",
            "--insecure-secrets",  # Otherwise act would mask a token in the log.
        ]

        def push(resources):
            head = clone.commit({"web.yaml": POD % ("web", resources)})
            clone.git("push", "--quiet", "--all", gitea.get_clone_url("ada", "ada/deploy"))
            return head

        def run_job(status):
            result = run_workflow("pull_request", event, options=options)
            assert result.status == status, result.log
            assert token not in result.log
            theirs, ours = gitea.call("ada", "GET", comments)
            assert (theirs["body"], ours["user"]["login"]) == (forged, "bot")
            return ours

        clone.git("switch", "--quiet", "--create", "feature")
        head = push(REJECTED)
        gitea.wait_for("repos/ada/deploy/branches/feature")
        gitea.call("ada", "POST", "repos/ada/deploy/pulls", base="main", head="feature", title="A")
        gitea.call("ada", "POST", comments, body=forged)
        first = run_job(status=1)
        assert first["body"].startswith("### qoslint failed: 1 error")
        link = f"{gitea.url}/ada/deploy/blob/{head}/web.yaml"
        assert f"({link}#L6)" in first["body"]
        assert requests.get(link, timeout=60).ok

        push(GUARANTEED.replace("1Gi", "3Gi"))
        assert "memory +2Gi" in run_job(status=0)["body"]

        push(GUARANTEED)
        last = run_job(status=0)
        assert last["id"] == first["id"]
        assert last["body"].startswith("### qoslint passed")
        assert "shop/web" not in last["body"]


def build_release_workflow():
    """Return release.yml with only its build job."""
    release = load_yaml((ROOT / ".github/workflows/release.yml").read_text("utf-8"))
    build = {key: value for key, value in release["jobs"]["build"].items() if key != "needs"}
    return json.dumps({"on": "push", "jobs": {"build": build}})


@pytest.mark.parametrize("workflow", [build_release_workflow()], ids=["release"])
def test_release_builds_a_wheel_that_checks_the_examples(clone, run_workflow, source_copy):
    clone.commit({"README.md": "The job clones the source instead.\n"})
    clone.git("config", "remote.origin.url", f"https://github.com/{REPOSITORY_NAME}")
    result = run_workflow("push", {"ref": f"refs/tags/v{__version__}"}, origin=source_copy)
    assert result.status == 0, result.log
    wheel, archive = result.artifacts
    assert archive.name == f"qoslint-{__version__}.tar.gz"
    with zipfile.ZipFile(wheel) as files:
        metadata = files.read(f"qoslint-{__version__}.dist-info/METADATA").decode()
    with tarfile.open(archive) as files:
        archive_metadata = files.extractfile(f"qoslint-{__version__}/PKG-INFO").read().decode()
    assert metadata.startswith("Metadata-Version: 2.4\n")
    assert archive_metadata.startswith("Metadata-Version: 2.4\n")
    assert re.search(rf"twine check --strict \S*{wheel.name} \S*{archive.name}", result.log)
    assert "\npipx install qoslint\n" in metadata
    links = re.findall(r"\]\(([^)#]+)", metadata)
    prefix = re.compile(f"https://github.com/{REPOSITORY_NAME}/(?:blob|raw)/v{__version__}/")
    own = [prefix.sub("", link) for link in links if prefix.match(link)]
    assert "docs/images/check.svg" in own
    assert [link for link in links if not link.startswith("https://")] == []
    assert [path for path in own if not (ROOT / path).exists()] == []
