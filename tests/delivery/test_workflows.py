"""Static validation of the workflows, the action, the hooks and the schemas."""

import json
import re
import subprocess
import tomllib
from pathlib import Path

import pytest
from click.testing import CliRunner
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from qoslint.cli.main import cli
from qoslint.source.document import load_yaml
from tests.conftest import REPOSITORY_NAME
from tests.programs import require_program

ROOT = Path(__file__).parent.parent.parent
WORKFLOWS = sorted(
    path.relative_to(ROOT).as_posix()
    for directory in (".github/workflows", "docs/workflows")
    for path in (ROOT / directory).glob("*.yml")
)
ACTION = load_yaml((ROOT / "action.yml").read_text("utf-8"))
SCHEMAS = {
    path.name: json.loads(path.read_text("utf-8")) for path in (ROOT / "schemas").glob("*.json")
}


def run_tool(name, *arguments):
    """Run a tool and assert that it succeeds."""
    result = subprocess.run(
        [require_program(name), *arguments], cwd=ROOT, capture_output=True, text=True, check=False
    )
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.slow
def test_zizmor_pedantic_audit_passes():
    run_tool("zizmor", "--offline", "--persona=pedantic", "action.yml", ".github", *WORKFLOWS)


@pytest.mark.parametrize(
    ("schema", "files"),
    [
        ("vendor.github-actions", ["action.yml"]),
        ("vendor.github-workflows", WORKFLOWS),
        ("vendor.dependabot", [".github/dependabot.yml"]),
    ],
)
@pytest.mark.slow
def test_files_match_github_schemas(schema, files):
    run_tool("check-jsonschema", "--builtin-schema", schema, *files)


def load_steps(file):
    """Return the steps of all jobs in a workflow."""
    workflow = load_yaml((ROOT / file).read_text("utf-8"))
    return [step for job in workflow["jobs"].values() for step in job.get("steps", ())]


@pytest.mark.parametrize("file", WORKFLOWS)
def test_workflows_use_existing_action_inputs(file):
    names = "./", f"{REPOSITORY_NAME}@v0.1.0"
    uses = [step for step in load_steps(file) if step.get("uses") in names]
    assert uses or file.endswith(("release.yml", "snapshot.yml", "public-charts.yml", "seeds.yml"))
    assert [
        name for step in uses for name in step.get("with", {}) if name not in ACTION["inputs"]
    ] == []


@pytest.mark.parametrize("file", WORKFLOWS)
def test_actions_are_pinned_and_credentials_not_persisted(file):
    used = re.findall(
        rf"uses: (?!\./|{REPOSITORY_NAME}@)(\S+)(.*)", (ROOT / file).read_text("utf-8")
    )
    assert used
    for action, comment in used:
        assert re.fullmatch(r"[\w./-]+@[0-9a-f]{40}", action)
        assert re.fullmatch(r" # v\d+\.\d+\.\d+", comment)
    checkouts = [step for step in load_steps(file) if "actions/checkout" in step.get("uses", "")]
    assert all(step["with"]["persist-credentials"] is False for step in checkouts)


def test_release_publishes_only_after_the_tests():
    jobs = load_yaml((ROOT / ".github/workflows/release.yml").read_text("utf-8"))["jobs"]
    assert jobs["test"]["uses"] == "./.github/workflows/ci.yml"
    assert jobs["build"]["needs"] == "test"
    assert {"build", "image"} <= set(jobs["publish"]["needs"])
    assert jobs["publish-image"]["needs"] == "publish"


def test_each_action_uses_one_version():
    texts = [(ROOT / file).read_text("utf-8") for file in ("action.yml", *WORKFLOWS)]
    used = set(re.findall(r"uses: ([\w./-]+)@([0-9a-f]{40})", "\n".join(texts)))
    assert len(used) == len(dict(used))


def test_action_scripts_interpolate_nothing():
    """Inputs must be passed as variables: interpolating them would allow command injection."""
    assert "${{" not in "\n".join(step.get("run", "") for step in ACTION["runs"]["steps"])


def test_action_pins_satisfy_the_project():
    """If this fails, run `nox -s pins`."""
    text = (ROOT / ".github/action-requirements.txt").read_text("utf-8")
    pins = dict(re.findall(r"^([\w-]+)==(\S+)", text, re.MULTILINE))
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))
    for line in (*project["project"]["dependencies"], *project["build-system"]["requires"]):
        requirement = Requirement(line)
        assert pins[canonicalize_name(requirement.name)] in requirement.specifier


def test_hooks_use_existing_options():
    options = CliRunner().invoke(cli, ["check", "--help"]).output
    for hook in load_yaml((ROOT / ".pre-commit-hooks.yaml").read_text("utf-8")):
        program, command, *arguments = hook["entry"].split()
        assert (program, command) == ("qoslint", "check")
        assert [
            option for option in arguments if option.startswith("--") and option not in options
        ] == []


@pytest.mark.parametrize("file", ["README.md", "docs/index.md"])
def test_local_hook_matches_the_published_one(file):
    blocks = re.findall(r"```yaml[^\n]*\n(.*?)```", (ROOT / file).read_text("utf-8"), re.DOTALL)
    (config,) = [load_yaml(block) for block in blocks if "repo: local" in block]
    (repository,) = config if isinstance(config, list) else config["repos"]
    (local,) = repository["hooks"]
    (published,) = load_yaml((ROOT / ".pre-commit-hooks.yaml").read_text("utf-8"))
    for key in ("entry", "stages", "pass_filenames", "always_run", "verbose"):
        assert local[key] == published[key]


def iter_references(value):
    """Yield every `$ref` in a schema."""
    if isinstance(value, dict):
        yield from (item for key, item in value.items() if key == "$ref")
    if isinstance(value, dict | list):
        for item in value.values() if isinstance(value, dict) else value:
            yield from iter_references(item)


def test_schema_references_resolve():
    for name, schema in SCHEMAS.items():
        for reference in iter_references(schema):
            file, _, pointer = reference.partition("#")
            target = SCHEMAS[file or name]
            for part in filter(None, pointer.split("/")):
                target = target[part]
