"""Shell completion and the scripts printed by `qoslint completion`."""

import os
import subprocess

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from tests.programs import require_program, write_python_program

MAIN = "import sys; sys.argv[0] = 'qoslint'; from qoslint.cli.main import main; main()"


@pytest.fixture
def complete():
    """Return a function that lists the (type, value) completions of its last argument."""

    def run(*words):
        environment = {
            "COMP_WORDS": " ".join(["qoslint", *words]),
            "COMP_CWORD": str(len(words)),
            "_QOSLINT_COMPLETE": "bash_complete",
        }
        result = CliRunner().invoke(cli, prog_name="qoslint", env=environment)
        assert result.stderr == ""
        return [tuple(line.split(",", 1)) for line in result.stdout.splitlines()]

    return run


def test_completes_commands_options_and_presets(complete):
    assert ("plain", "init") in complete("in")
    assert ("plain", "--fail-on") in complete("check", "--fail")
    assert [value for _, value in complete("check", "--preset", "")] == [
        "default",
        "pedantic",
    ]


@pytest.mark.parametrize("option", ["--select", "--extend", "--ignore"])
def test_completes_rule_codes_after_comma(complete, option):
    assert ("plain", "QOS103") in complete("check", option, "qos10")
    assert ("plain", "QOS103,QOS105") in complete("check", option, "QOS103,QOS105")
    assert {value[:4] for _, value in complete("check", option, "QOS1")} == {"QOS1"}


def test_completes_rule_codes_for_explain(complete):
    assert ("plain", "QOS401") in complete("explain", "QOS40")


def test_path_completion_is_delegated_to_shell(complete):
    assert complete("check", "ap") == [("file", "ap")]
    assert complete("check", "--config", "ap") == [("file", "ap")]
    assert complete("init", "ap") == [("dir", "ap")]


@pytest.mark.slow
def test_bash_completes_with_the_script(qoslint, tmp_path):
    script = qoslint("completion", "bash").stdout
    program = tmp_path / "qoslint"
    write_python_program(program, MAIN)
    line = (
        "COMP_WORDS=(./qoslint check --select QOS103); COMP_CWORD=3; "
        '_qoslint_completion ./qoslint; printf "%s\\n" "${COMPREPLY[@]}"'
    )
    result = subprocess.run(
        ["bash", "-c", f"{script}\n{line}"],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
    )
    assert (result.stdout, result.stderr) == ("QOS103\n", "")


@pytest.mark.slow
@pytest.mark.parametrize("shell", ["zsh", "fish"])
def test_script_has_valid_syntax(qoslint, shell):
    script = qoslint("completion", shell).stdout
    assert "_QOSLINT_COMPLETE" in script
    result = subprocess.run(
        [require_program(shell), "-n"], input=script, capture_output=True, text=True, check=False
    )
    assert (result.returncode, result.stderr) == (0, "")


def test_printing_script_needs_no_external_program(qoslint, tmp_path):
    result = qoslint("completion", "bash", env={**os.environ, "PATH": str(tmp_path)})
    assert (result.returncode, result.stderr) == (0, "")


def test_rejects_unsupported_shell(qoslint):
    result = qoslint("completion", "tcsh")
    assert result.returncode == 2
    assert "'tcsh' is not one of 'bash', 'zsh', 'fish'" in result.stderr
