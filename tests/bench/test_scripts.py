"""The scripts in bench/ are run by hand, so only these runs on tiny inputs notice a broken one."""

import importlib
import json
import os
import re
import runpy
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.programs import require_program, require_variable

ROOT = Path(__file__).parents[2]
BENCH = ROOT / "bench"
SCRIPTS = sorted(BENCH.glob("*.py"))
LIBRARIES = ("chart_history", "generate")
RUNS = {
    "compare": ("{qoslint} {shop} apps {file} --runs=1 --deployments=2", r"\| 2 Deployments \|"),
    "ecosystem": ("{qoslint} {qoslint} --clones={clones} --list={list}", r"1 repositories: "),
    "fuzz": ("--count=3", r"3 mutations, 0 failures"),
    "hook": ("{qoslint} {shop} --commits=1 --verify=1", r"same without a cache\n(.*\n)*Median"),
    "image_update": ("{unconfigured} HEAD --rounds=1", r"Snapshot: .* ratio"),
    "ineffective_values": ("precision {clones} {shop}", r"true: charts/mail/values.yaml"),
    "interrupt": ("--rounds=1", r"10 kills"),
    "mutate": (
        "--count=1 --path=qoslint/k8s/api/qos.py -- -n0 tests/k8s/api/test_qos.py",
        r"of 1 mutants survived",
    ),
    "paired": ("--rounds=1 {qoslint} {shop} -- check --since HEAD^", r"with the same output"),
    "right_sizing": ("{shop}", r"\d resized\n"),
    "run": (
        "--scale=0.01 --only quotas storage-quotas nodes charts fleet corpus",
        r"Fleet, `--since`",
    ),
    "selection": ("{shop} --paths=1", r"pods, same"),
    "slips": ("{overlays} --cluster={commands} --count=1 --qoslint={qoslint}", r"error"),
    "snapshot": ("{control_plane} --workloads=2 --runs=1", r"with the snapshot"),
    "unrelated_files": ("--sets=1 --files=4 --rounds=1", r"ratio .* the same output"),
}
"""The arguments of each benchmark, and a pattern for its result."""


@pytest.mark.parametrize("script", SCRIPTS, ids=lambda path: path.name)
def test_script_can_be_imported_and_has_a_run(script, monkeypatch):
    monkeypatch.syspath_prepend(BENCH)
    assert runpy.run_path(str(script))["__doc__"]
    assert script.stem in (*RUNS, *LIBRARIES)


def run_git(directory, *arguments):
    return subprocess.check_output(["git", "-C", directory, *arguments], text=True).strip()


def commit_all(directory):
    run_git(directory, "init", "--quiet")
    run_git(directory, "add", "--all")
    run_git(directory, "commit", "--quiet", "--message=change")
    return run_git(directory, "rev-parse", "HEAD")


@pytest.fixture
def renderers(monkeypatch, tmp_path):
    """Put the real Helm, Kustomize, kubectl and Flux on the PATH."""
    installed = Path(require_variable("QOSLINT_TEST_RENDERERS"))
    programs = {
        "helm": installed / "helm-4",
        "kubectl": installed / "kubectl-1.34",
        "kustomize": Path(require_variable("QOSLINT_TEST_ARGOCD"), "kustomize"),
        "flux": Path(require_variable("QOSLINT_TEST_FLUX"), "flux"),
    }
    (tmp_path / "bin").mkdir()
    for name, path in programs.items():
        (tmp_path / "bin" / name).symlink_to(path.resolve())
    monkeypatch.setenv("PATH", str(tmp_path / "bin"), prepend=os.pathsep)


@pytest.fixture
def inputs(renderers, monkeypatch, tmp_path):
    """Return the values of the fields in `RUNS`."""
    control_plane = require_variable("QOSLINT_TEST_CONTROL_PLANE")
    monkeypatch.setenv("PATH", control_plane, prepend=os.pathsep)
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    overlays = shutil.copytree(ROOT / "examples/overlays", tmp_path / "overlays")
    commit_all(overlays)
    shop = shutil.copytree(ROOT / "examples/shop", tmp_path / "clones/team+shop")
    commit_all(shop)
    run_git(shop, "remote", "add", "origin", "https://git.example/team/shop.git")
    file = min(shop.glob("apps/*.yaml"))
    file.write_text(file.read_text() + "# A second commit\n")
    entry = {"repo": "team/shop", "commit": commit_all(shop), "errors": []}
    (tmp_path / "list.json").write_text(json.dumps([entry]))
    unconfigured = shutil.copytree(shop, tmp_path / "unconfigured")
    (unconfigured / ".qoslint.yaml").unlink()
    commit_all(unconfigured)
    (unconfigured / file.relative_to(shop)).write_text(file.read_text() + "# A third commit\n")
    commit_all(unconfigured)
    return {
        "qoslint": require_program("qoslint"),
        "shop": shop,
        "unconfigured": unconfigured,
        "file": file.relative_to(shop),
        "overlays": overlays,
        "commands": "plain platform/prod; kustomize build web/overlays/prod",
        "clones": shop.parent,
        "list": tmp_path / "list.json",
        "control_plane": control_plane,
    }


@pytest.mark.slow
@pytest.mark.parametrize("name", RUNS)
def test_benchmark_runs_on_a_tiny_input(name, inputs):
    if name == "snapshot":
        require_program("prometheus")
    arguments, pattern = RUNS[name]
    result = subprocess.run(
        [sys.executable, BENCH / f"{name}.py", *(w.format(**inputs) for w in arguments.split())],
        cwd=ROOT,
        env={**os.environ, "PYTHONPATH": str(ROOT)},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=600,
    )
    assert "Traceback" not in result.stdout
    assert re.search(pattern, result.stdout), result.stdout


@pytest.mark.slow
def test_benchmarks_of_published_charts_run_on_one_chart(renderers, monkeypatch, tmp_path, capsys):
    monkeypatch.syspath_prepend(BENCH)
    benchmark = importlib.import_module("ineffective_values")
    clone = tmp_path / "clones/traefik/traefik-helm-chart"
    chart = shutil.copytree(ROOT / "examples/shop/charts/mail", clone / "mail")
    commit_all(clone)
    (chart / "values.yaml").write_text("resources: {}\n")
    (chart / "Chart.yaml").write_text("apiVersion: v2\nname: mail\nversion: 1.0.0\n")
    fix = {"repository": "traefik/traefik-helm-chart", "chart": "mail", "key": "mail.resources"}
    (tmp_path / "fixes.json").write_text(json.dumps([{**fix, "commit": commit_all(clone)}]))
    run_git(clone, "tag", "mail-1.0.0")
    monkeypatch.setattr(benchmark, "POPULAR_CHARTS", {"traefik": ("mail",)})
    monkeypatch.setattr(benchmark, "__file__", str(tmp_path / "fixes.py"))

    benchmark.measure_recall(tmp_path / "clones", seed=1)
    benchmark.replay_fixes(tmp_path / "clones")

    output = capsys.readouterr().out
    assert re.search(r"'cases': ([1-9]), 'found': \1", output), output
    assert "{'caught': 1}" in output
