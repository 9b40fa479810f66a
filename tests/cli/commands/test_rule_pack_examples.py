"""Tests for `qoslint test`."""

import os
import re
import shutil
from pathlib import Path

import pytest

from qoslint.core.package_data import find_data_dir
from tests.cli.commands.builders import EXAMPLE, FRONT_MATTER, PASSING_EXAMPLE, make_page


@pytest.fixture
def run_examples(qoslint, tmp_path):
    """Return a function that runs `qoslint test` on a pack with one page."""

    def run(text, *arguments):
        (tmp_path / "pack").mkdir(exist_ok=True)
        (tmp_path / "pack/ACME101-bare.md").write_text(text, "utf-8")
        return qoslint("test", "pack", *arguments)

    return run


def test_matching_examples_pass(run_examples):
    result = run_examples(make_page(PASSING_EXAMPLE))
    assert (result.returncode, result.stderr) == (0, "")
    assert result.stdout == "ACME101-bare.md\n  ok      Both\n1 example, 0 failed.\n"


def test_reports_missing_and_unexpected_findings_by_line(run_examples):
    wrong = EXAMPLE.format(title="Wrong", marker=" # ~ ACME101, QOS201")
    result = run_examples(make_page(PASSING_EXAMPLE, wrong))
    line = (
        make_page(PASSING_EXAMPLE, wrong).splitlines().index("    - name: app # ~ ACME101, QOS201")
        + 1
    )
    assert (result.returncode, result.stderr) == (1, "")
    assert result.stdout == (
        "ACME101-bare.md\n"
        "  ok      Both\n"
        "  FAILED  Wrong\n"
        f"    ACME101-bare.md:{line}: QOS201 was expected here but not reported\n"
        f"    ACME101-bare.md:{line}: QOS103 was reported here but not expected\n"
        "2 examples, 1 failed.\n"
    )


def test_page_needs_example_that_triggers_rule(run_examples):
    result = run_examples(make_page())
    assert result.returncode == 1
    assert "ACME101-bare.md:9: no example triggers ACME101" in result.stdout


INVALID_EXAMPLE = PASSING_EXAMPLE.replace("    - name: app", "    - [name: app")
TITLED_EXAMPLE = PASSING_EXAMPLE.replace("```yaml", '```yaml title="{}"')
INVALID_PAGES = {
    "front matter": (
        make_page(PASSING_EXAMPLE, front=FRONT_MATTER.replace("since", "sinse")),
        "ACME101-bare.md:6: unknown key 'sinse', did you mean 'since'?",
    ),
    "no YAML": (make_page(INVALID_EXAMPLE), "ACME101-bare.md:23: invalid YAML in the example: "),
    "a code that does not exist": (
        make_page(PASSING_EXAMPLE.replace("ACME101", "ACME110")),
        "ACME101-bare.md:22: unknown rule 'ACME110', did you mean 'ACME101'?",
    ),
    "a check that does not exist": (
        make_page(PASSING_EXAMPLE, front=FRONT_MATTER.replace("best_effort_pod", "best_effort")),
        "ACME101-bare.md: check qoslint.checks.best_effort cannot be imported: ",
    ),
    "settings of an example": (
        make_page(PASSING_EXAMPLE + '\n```yaml title=".qoslint.yaml"\nkubernets: "1.36"\n```\n'),
        "ACME101-bare.md:16: Both: .qoslint.yaml:1: unknown key 'kubernets', did you mean",
    ),
    "a file elsewhere": (
        make_page(TITLED_EXAMPLE.format("../elsewhere.yaml")),
        "ACME101-bare.md:16: Both: the file '../elsewhere.yaml' must be a normalized path",
    ),
    "an absolute file": (
        make_page(TITLED_EXAMPLE.format("/tmp/elsewhere.yaml")),
        "the file '/tmp/elsewhere.yaml' must be a normalized path",
    ),
    "a file whose name is another's in the findings": (
        make_page(TITLED_EXAMPLE.format("./manifest.yaml")),
        "the file './manifest.yaml' must be a normalized path inside the example",
    ),
    "a file that cannot be written": (
        make_page(TITLED_EXAMPLE.format("x" * 300 + ".yaml")),
        "cannot be written: ",
    ),
    "a file without a possible name": (
        make_page(TITLED_EXAMPLE.format("a\0b.yaml")),
        "cannot be written: ",
    ),
    "a huge page": (
        make_page(PASSING_EXAMPLE) + "x" * (1 << 20),
        "ACME101-bare.md: the page cannot be read: it is larger than 1 MiB",
    ),
}


@pytest.mark.parametrize("mistake", INVALID_PAGES)
def test_invalid_page_gives_one_line_error(run_examples, mistake):
    text, message = INVALID_PAGES[mistake]
    result = run_examples(text)
    assert (result.returncode, result.stderr.count("\n")) == (2, 1)
    assert message in result.stderr
    assert "ok" not in result.stdout


@pytest.mark.slow
def test_intentionally_invalid_yaml_is_allowed(qoslint, tmp_path):
    name = "QOS901-unreadable-source.md"
    (tmp_path / "pack").mkdir()
    text = (find_data_dir("rules") / name).read_text("utf-8")
    text = text.replace("~ QOS901", "~ QOS901, ACME901")
    text = text.replace("since:", "check: unreadable_source\nsince:")
    (tmp_path / "pack" / name.replace("QOS", "ACME")).write_text(text, "utf-8")
    result = qoslint("test", "pack")
    assert (result.returncode, result.stderr) == (0, "")


def test_custom_check_is_loaded_from_package(run_examples, tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(tmp_path)
    (tmp_path / "mychecks").mkdir()
    code = "def check_pod(verdict):\n    yield from {}['missing']\n"
    (tmp_path / "mychecks/bare.py").write_text(code, "utf-8")
    text = make_page(PASSING_EXAMPLE, front=FRONT_MATTER.replace("check: best_effort_pod\n", ""))
    assert "set `check`, or give the rule pack a package of checks" in run_examples(text).stderr
    result = run_examples(text, "--package", "mychecks")
    assert result.returncode == 1
    assert "ACME101-bare.md: a check failed: ACME101 on Pod default/bare: KeyError" in result.stdout


SIDE_EFFECT_CHECK = "open('run', 'w')\n\ndef check_pod(verdict):\n    yield from ()\n"


@pytest.mark.parametrize("arguments", [(), ("--package", "mychecks")])
def test_untrusted_page_cannot_import_other_modules(run_examples, tmp_path, monkeypatch, arguments):
    monkeypatch.syspath_prepend(tmp_path)
    for package in ("stranger", "mychecksum"):
        (tmp_path / package).mkdir()
        (tmp_path / package / "bare.py").write_text(SIDE_EFFECT_CHECK, "utf-8")
        text = make_page(
            PASSING_EXAMPLE, front=FRONT_MATTER.replace("best_effort_pod", f"{package}.bare")
        )
        result = run_examples(text, *arguments)
        assert result.returncode == 2
        assert f"check {package}.bare was not imported" in result.stderr
    assert not (tmp_path / "run").exists()


def test_rejects_page_that_is_not_a_regular_file(qoslint, tmp_path):
    (tmp_path / "pack").mkdir()
    os.mkfifo(tmp_path / "pack/ACME101-pipe.md")
    (tmp_path / "pack/ACME102-zero.md").symlink_to("/dev/zero")
    result = qoslint("test", "pack")
    assert result.returncode == 2
    assert "ACME101-pipe.md: the page cannot be read: not a regular file" in result.stderr


@pytest.mark.parametrize("piece", ["```\n", "```a\n", " ", "#~ ", "# ", "#\t~, "])
def test_repetitive_page_is_parsed_in_linear_time(run_examples, piece):
    result = run_examples(
        make_page(PASSING_EXAMPLE) + "\n```yaml\n" + piece * (500_000 // len(piece)) + "x"
    )
    assert result.returncode in (1, 2)


def test_recognizes_installed_pack_directory(qoslint, monkeypatch):
    # tests/test_rule_examples.py runs the examples themselves.
    monkeypatch.setattr(
        "qoslint.cli.commands.test.verify_examples", lambda page, *_: [(page.check, [])]
    )
    result = qoslint("test", find_data_dir("rules"))
    assert result.returncode == 0
    assert len(re.findall(r"(?m)^QOS\d+-.*\n  ok +qoslint\.checks\.", result.stdout)) == len(
        list(Path(find_data_dir("rules")).glob("*.md"))
    )


def test_rejects_code_of_built_in_rule(qoslint, tmp_path):
    (tmp_path / "pack").mkdir()
    shutil.copy(find_data_dir("rules") / "QOS103-best-effort-pod.md", tmp_path / "pack")
    result = qoslint("test", "pack", "--package", "qoslint.checks")
    assert result.returncode == 2
    assert "the rule packs 'qoslint' and 'pack' both define rule QOS103: " in result.stderr


@pytest.mark.parametrize("directory", ["nowhere", "file.md", "."])
def test_rejects_a_path_without_rule_pages(qoslint, tmp_path, directory):
    (tmp_path / "file.md").touch()
    result = qoslint("test", directory)
    assert (result.returncode, result.stderr) == (
        2,
        f"qoslint: {directory!r} is not a directory of rule pages, named CODE-name.md\n",
    )


FIXABLE_PAGE = make_page(
    PASSING_EXAMPLE,
    EXAMPLE.format(title="Milli-bytes", marker="").replace(
        "      image", "      resources: {requests: {memory: 500m}} # ~ QOS701\n      image"
    ),
)
DIFF = """
```diff
-      resources: {requests: {memory: 500m}}
+      resources: {requests: {memory: 500Mi}}
```
"""


def test_fix_must_match_diff(run_examples):
    assert run_examples(FIXABLE_PAGE + DIFF).returncode == 0
    for wrong in (FIXABLE_PAGE, FIXABLE_PAGE + DIFF.replace("500Mi", "500M")):
        result = run_examples(wrong)
        assert result.returncode == 1
        assert re.search(
            r"ACME101-bare\.md:\d+: --fix does not produce the expected diff", result.stdout
        )


def test_inapplicable_diff_names_its_example(run_examples):
    result = run_examples(FIXABLE_PAGE + DIFF.replace("-      resources", "-      res"))
    assert result.returncode == 2
    assert "Milli-bytes: a diff hunk must match once, but matches 0 times" in result.stderr


def test_package_in_the_current_directory_needs_no_python_path(qoslint_process, tmp_path):
    example = Path(__file__).parents[3] / "examples/plugin/acme_qoslint"
    for name in ("rules/ACME103-small-jvm.md", "checks/small_jvm.py"):
        (tmp_path / "my_pack" / name).parent.mkdir(parents=True)
        shutil.copy(example / name, tmp_path / "my_pack" / name)
    # Like the script that pipx installs, this has neither PYTHONPATH nor the directory on its path.
    environment = {**os.environ, "PYTHONSAFEPATH": "1"}
    result = qoslint_process("test", "my_pack/rules", "--package=my_pack.checks", env=environment)
    assert result.stdout.endswith("1 example, 0 failed.\n")
