"""The links, commands, output and configuration files shown in the documentation."""

import datetime
import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path

import click
import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from qoslint.core.schema import validate_json
from qoslint.source.document import load_yaml
from tests.programs import require_variable

ROOT = Path(__file__).parent.parent
PAGES = sorted([*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md")])
GIT = "git -c user.name=a -c user.email=a@example.org"
SNAPSHOT = load_yaml((ROOT / "examples/right-sizing/qoslint-snapshot.yaml").read_text("utf-8"))
SNAPSHOT_TIME = datetime.datetime.fromisoformat(f"{SNAPSHOT['date']}T12:00Z")


def for_each_block(info):
    """Parametrize a test with the code blocks whose info string matches a pattern."""
    return pytest.mark.parametrize(
        ("page", "block"),
        [
            pytest.param(page, block, id=page.name)
            for page in PAGES
            for block in re.findall(rf"(?ms)^```{info}\n(.*?)^```", page.read_text("utf-8"))
        ],
    )


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_links_resolve(page):
    links = re.findall(r"\]\((?!https?:)([^)#]+)", page.read_text("utf-8"))
    assert [link for link in links if not (page.parent / link).exists()] == []


@for_each_block("sh")
def test_commands_have_valid_options(page, block):
    for line in re.findall(r"(?m)(?:^|\| |bin/)qoslint (\w[^|<>\n]*)", block.replace("\\\n", "")):
        name, *arguments = shlex.split(line, comments=True)
        cli.get_command(click.Context(cli), name).make_context(name, arguments)


@for_each_block(r'yaml title="\.qoslint\.yaml"')
def test_configuration_is_valid(page, block):
    assert list(validate_json(load_yaml(block), "config")) == []


def for_each_excerpt(language):
    """Parametrize a test with the code blocks whose title is a path in examples/."""
    pattern = rf'(?ms)^```{language} title="(examples/.*?)"\n(.*?)^```'
    return pytest.mark.parametrize(
        ("path", "block"),
        [
            pytest.param(ROOT / path, block, id=path)
            for page in PAGES
            for path, block in re.findall(pattern, page.read_text("utf-8"))
        ],
    )


@for_each_excerpt("text")
def test_tree_lists_files_of_the_example(path, block):
    parents = [path]
    for indent, name in re.findall(r"(?m)^( *)(\S+)", block):
        depth = len(indent) // 2
        parents[depth + 1 :] = [parents[depth] / name]
        assert parents[-1].exists()


@for_each_excerpt("yaml")
def test_excerpt_is_in_the_example(path, block):
    def remove_indents(text):
        return re.sub(r"(?m)^ +", "", text)

    assert remove_indents(block) in remove_indents(path.read_text("utf-8"))


def run_pipe(command):
    """Return the output of `RENDERER ... | qoslint ...`, with the real Helm or Kustomize."""
    (program, *options), arguments = map(shlex.split, command.split(" | qoslint "))
    programs = Path(require_variable("QOSLINT_TEST_ARGOCD"))  # Argo CD needs both renderers too.
    manifests = subprocess.check_output([programs / program, *options])
    return CliRunner().invoke(cli, arguments, input=manifests, catch_exceptions=False).output


def run_session(block, monkeypatch):
    """Run the commands of a console block, and return what the block should say."""
    transcript = ""
    for command in re.findall(r"(?m)^\$ (.*)", block):
        transcript += f"$ {command}\n"
        match shlex.split(command):
            case ["cd", directory]:
                monkeypatch.chdir(directory)
            case ["helm" | "kustomize", *_]:
                transcript += run_pipe(command)
            case ["qoslint", *arguments]:
                transcript += CliRunner().invoke(cli, arguments, catch_exceptions=False).output
            case ["git", *arguments]:
                transcript += subprocess.check_output([*GIT.split(), *arguments], text=True)
            case _:
                transcript += subprocess.check_output(command, shell=True, text=True)
    return re.sub(r"(?<=HEAD \()\w+", "a63d6f0a7688", transcript)  # The hash varies.


def replay_steps(text, monkeypatch):
    """Follow a page: run its sessions, and write its blocks that are titled with a file name."""
    for title, block in re.findall(r'(?ms)^```(?:console|yaml title="(.*?)")\n(.*?)^```', text):
        if title:
            Path(title).write_text(block, "utf-8")
        else:
            run_session(block, monkeypatch)


@pytest.fixture
def examples(tmp_path, monkeypatch):
    """Change to a repository with a copy of examples/."""
    shutil.copytree(ROOT / "examples", tmp_path / "examples", ignore=lambda *_: ["plugin"])
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")
    subprocess.run(
        f"git init -q -b main && git add -A && {GIT} commit -q -m examples", shell=True, check=True
    )


@pytest.mark.slow
@for_each_block("console")
@pytest.mark.golden
def test_session_shows_real_output(page, block, examples, monkeypatch, time_machine):
    time_machine.move_to(SNAPSHOT_TIME)
    if page == ROOT / "docs/index.md":  # Each step of this page builds on the earlier ones.
        replay_steps(page.read_text("utf-8").partition(f"```console\n{block}```")[0], monkeypatch)
    transcript = run_session(block, monkeypatch)
    if os.environ.get("QOSLINT_UPDATE_GOLDENS"):
        # With the fences, because one session can be the beginning of another.
        old, new = (f"```console\n{text}```" for text in (block, transcript))
        page.write_text(page.read_text("utf-8").replace(old, new), "utf-8")
    else:
        assert block == transcript


def test_getting_started_prints_the_file_that_its_steps_produce(examples, monkeypatch):
    page = (ROOT / "docs/index.md").read_text("utf-8")
    [printed] = re.findall(r'(?ms)^```yaml title="\.qoslint\.yaml"\n(.*?)^```', page)
    monkeypatch.chdir("examples/start")
    run_session("$ git init -q\n$ qoslint init --write\n", monkeypatch)
    written = Path(".qoslint.yaml").read_text("utf-8")
    without_workers = re.sub(r"  - name: workers.*\n(?:    .*\n)+", "", written)
    assert printed == without_workers.replace("envs/prod\n", "envs/prod\n      - envs/workers\n")


def test_an_old_example_snapshot_only_adds_a_notice(examples, tmp_path, monkeypatch, time_machine):
    time_machine.move_to(SNAPSHOT_TIME + datetime.timedelta(days=365))
    guide = (ROOT / "docs/guides/right-sizing.md").read_text("utf-8")
    blocks = re.findall(r"(?ms)^```console\n(.*?)^```", guide)
    transcript = ""
    for block in blocks:
        monkeypatch.chdir(tmp_path)
        transcript += run_session(block, monkeypatch)
    notice = r".*: The snapshot is 365\s+days\s+old;[^.]*\.\n"
    assert re.search(notice, transcript)
    assert re.sub(notice, "", transcript) == "".join(blocks)


def test_ci_runs_every_default_session():
    noxfile = (ROOT / "noxfile.py").read_text("utf-8")
    sessions = re.findall(r"@nox.session\ndef (\w+)", noxfile)
    named = re.findall(r"nox -s ([a-z ]+)", (ROOT / ".ci/run").read_text("utf-8"))
    assert set(" ".join(named).split()) >= set(sessions) > {"slow"}
    jobs = load_yaml((ROOT / ".github/workflows/ci.yml").read_text("utf-8"))["jobs"]
    shards = [f"shard({name})" for name in (*re.findall(r'"(\w+)": \("tests/', noxfile), "rest")]
    expected = {*sessions, *shards} - {"slow"}
    assert set(jobs["session"]["strategy"]["matrix"]["session"]) == expected


def test_troubleshooting_quotes_messages_that_exist():
    code = "".join(file.read_text("utf-8") for file in (ROOT / "qoslint").rglob("*.py"))
    quoted = re.findall(r"(?m)^\| `(.*?)`", (ROOT / "docs/troubleshooting.md").read_text("utf-8"))
    assert quoted
    assert [message for message in quoted if message not in code] == []
