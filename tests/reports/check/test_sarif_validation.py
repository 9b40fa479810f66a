"""Validation of SARIF output against the standard, our profile and GitHub's rules."""

import json
import os
import subprocess
import sys
from collections import Counter
from dataclasses import replace
from pathlib import Path

import jsonschema
import pytest

import qoslint
from qoslint.core.schema import validate_json
from qoslint.reports.check.registry import render_report
from tests.corpus import CORPUS
from tests.programs import require_variable

ROOT = Path(__file__).parents[3]
SCHEMA = json.loads(
    Path(__file__).with_name("consumers").joinpath("sarif-2.1.0-rtm.5.json").read_text("utf-8")
)
EXAMPLES = sorted(
    directory.name for directory in (ROOT / "examples").iterdir() if directory.is_dir()
)
needs_corpus = pytest.mark.skipif(CORPUS is None, reason="QOSLINT_CORPUS is not set")
# Multitool recommendations that GitHub does not display: message IDs, provenance, snippets, home
# page and help pages. SARIF2006 means the schema URL was unreachable.
IGNORED_RULES = {f"SARIF{number}" for number in (2002, 2003, 2005, 2006, 2010, 2011, 2012)}


def run_sarif_check(paths, cwd, *arguments):
    command = [sys.executable, "-m", "qoslint", "check", "--format", "sarif", *arguments]
    environment = os.environ | {"PYTHONPATH": str(Path(qoslint.__file__).parents[1])}
    result = subprocess.run(
        [*command, "--fail-on", "never", "--allow-empty", *map(str, paths)],
        cwd=cwd, env=environment, capture_output=True, check=False,
    )  # fmt: skip
    assert (result.returncode, result.stderr) == (0, b"")
    return result.stdout


def find_problems(log):
    """Yield schema violations and results that GitHub would treat as duplicates."""
    validator = jsonschema.Draft4Validator(SCHEMA)
    yield from (error.message for error in validator.iter_errors(log))
    yield from (problem.message for problem in validate_json(log, "sarif-profile"))
    [run] = log["runs"]
    locations = Counter(
        (result["ruleId"], json.dumps(result["locations"][0]["physicalLocation"], sort_keys=True))
        for result in run["results"]
    )
    yield from (f"two results at {location}" for location, count in locations.items() if count > 1)


def run_multitool(texts, directory):
    """Return the IDs of the Multitool rules, including GitHub's, that any of the logs violates."""
    log_files = [directory / f"qoslint-{number}.sarif" for number in range(len(texts))]
    for log_file, text in zip(log_files, texts, strict=True):
        log_file.write_bytes(text)
    result_file = directory / "verdict.sarif"
    # The exit status is always 0; violations are in the output log.
    multitool = require_variable("QOSLINT_SARIF_MULTITOOL")
    command = [multitool, "validate", *log_files, "--rule-kind", "Sarif;Ghas", "-o", result_file]
    subprocess.run([*command, "--level", "Error;Warning;Note"], check=True, capture_output=True)
    [run] = json.loads(result_file.read_text("utf-8-sig"))["runs"]
    assert run["invocations"][0]["executionSuccessful"]
    return {result["ruleId"] for result in run["results"]}


@pytest.fixture(scope="module")
def example_log():
    """Return a function that gives the cached SARIF log of an example."""
    logs = {}

    def log(name):
        if name not in logs:
            logs[name] = run_sarif_check([ROOT / "examples" / name], ROOT)
        return logs[name]

    return log


@pytest.fixture(scope="module")
def corpus_log():
    return run_sarif_check([CORPUS], ROOT)


def test_full_log_is_valid(report, texts):
    log = render_report("sarif", replace(report, category="prod"), texts)
    assert list(find_problems(json.loads(log))) == []


@pytest.mark.parametrize("name", EXAMPLES)
@pytest.mark.slow
def test_example_log_is_valid(name, example_log):
    assert list(find_problems(json.loads(example_log(name)))) == []


@needs_corpus
@pytest.mark.corpus
def test_corpus_log_is_valid(corpus_log):
    assert list(find_problems(json.loads(corpus_log))) == []


@pytest.mark.slow
def test_multitool_accepts_full_and_example_logs(report, texts, example_log, tmp_path):
    logs = [render_report("sarif", report, texts).encode(), *map(example_log, EXAMPLES)]
    assert run_multitool(logs, tmp_path) <= IGNORED_RULES


@needs_corpus
@pytest.mark.corpus
def test_multitool_accepts_corpus_log(corpus_log, tmp_path):
    assert run_multitool([corpus_log], tmp_path) <= IGNORED_RULES


@pytest.mark.slow
def test_multitool_detects_invalid_log(report, texts, tmp_path):
    log = json.loads(render_report("sarif", report, texts))
    del log["runs"][0]["results"][0]["locations"]
    logs = [render_report("sarif", report, texts).encode(), json.dumps(log).encode()]
    assert not run_multitool(logs, tmp_path) <= IGNORED_RULES


@pytest.mark.slow
def test_a_log_is_the_same_from_every_working_directory(repository):
    repository.write(
        {
            ".git/HEAD": "ref: refs/heads/main\n",
            "apps/a b.yaml": "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\n"
            "spec: {containers: [{name: a, image: a}]}\n",
        }
    )
    root = repository.root
    first = run_sarif_check(["apps"], root)
    assert b"apps/a%20b.yaml" in first
    assert first == run_sarif_check(["apps"], root)
    assert first == run_sarif_check(["."], root / "apps")
    assert first == run_sarif_check([root / "apps"], "/")


@pytest.mark.slow
def test_uris_are_relative_to_github_workspace_without_git(repository, monkeypatch):
    repository.write(
        {
            "apps/a.yaml": "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\n"
            "spec: {containers: [{name: a, image: a}]}\n",
        }
    )
    monkeypatch.setenv("GITHUB_WORKSPACE", str(repository.root))
    log = json.loads(run_sarif_check(["."], repository.root / "apps"))
    [result] = log["runs"][0]["results"]
    [location] = result["locations"]
    assert location["physicalLocation"]["artifactLocation"]["uri"] == "apps/a.yaml"
