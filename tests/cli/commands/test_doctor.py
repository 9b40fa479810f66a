"""Tests for `qoslint doctor`."""

import json
import os
from pathlib import Path

import pytest

from qoslint import __version__
from qoslint.core.schema import validate_json
from qoslint.remote.packages import NO_VERSION_REASON


@pytest.fixture
def make_program(tmp_path):
    """Return a function that creates an executable which prints a version."""

    def make(name, version, directory="bin"):
        path = tmp_path / directory / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(f"#!/bin/sh\necho '{version}'\n", "utf-8")
        path.chmod(0o755)
        return str(path)

    return make


@pytest.fixture
def run_doctor(qoslint, tmp_path):
    """Return a function that runs `doctor` in `root` with only fake programs on the PATH."""
    root = tmp_path / "root"
    root.mkdir()

    def run(*arguments, status=0):
        environment = {
            **os.environ,
            "QOSLINT_RENDERER_PATH": f"{tmp_path}/bin:{root}/bin:{tmp_path}/link",
        }
        result = qoslint(
            *("doctor", *arguments, "--format", "json"),
            cwd=root,
            env=environment,
        )
        assert (result.returncode, result.stderr) == (status, "")
        document = json.loads(result.stdout)
        assert list(validate_json(document, "doctor")) == []
        return document

    return run


def test_prefers_path_and_falls_back_to_embedded(run_doctor, make_program):
    helm = make_program("helm", "v3.19.0")
    document = run_doctor()
    assert [
        (renderer["target"], renderer["source"], renderer["program"])
        for renderer in document["renderers"]
    ] == [
        ("charts", "path", "helm"),
        ("kustomizations", "embedded", "kubectl"),
    ]
    assert document["programs"] == [{"path": helm, "version": "3.19.0", "problem": ""}]
    assert (document["version"], document["renderer"]) == (__version__, "auto")
    assert document["kubernetes"]["default"] == "1.36"
    assert document["config"] == {"file": None, "problem": ""}


def test_reports_why_each_program_is_unusable(run_doctor, make_program, tmp_path):
    old = make_program("helm", "v2.17.0")
    versionless = make_program("kubectl", "")
    inside = make_program("kustomize", "v5.8.1", "root/bin")
    (tmp_path / "link").symlink_to(tmp_path / "bin")
    document = run_doctor("--renderer", "path", status=2)
    assert document["programs"] == [
        {
            "path": old,
            "version": "2.17.0",
            "problem": "is Helm 2.17.0, but 3.14 to 4.x is required",
        },
        {
            "path": inside,
            "version": "",
            "problem": "is inside the checked repository and is never run",
        },
        {"path": versionless, "version": "", "problem": NO_VERSION_REASON},
    ]
    assert [renderer["program"] for renderer in document["renderers"]] == ["", ""]
    assert document["renderers"][0]["problem"] == (
        f"Helm is not available: {old} is Helm 2.17.0, but 3.14 to 4.x is required"
    )


def test_reports_cache_directory(run_doctor, tmp_path):
    assert run_doctor()["cache"] == f"{os.environ['XDG_CACHE_HOME']}/qoslint"
    assert run_doctor("--cache-dir", str(tmp_path / "kept"))["cache"] == str(tmp_path / "kept")
    assert run_doctor("--no-cache")["cache"] is None


def test_one_working_renderer_is_enough(run_doctor, make_program):
    path = make_program("kustomize", "v5.8.1")
    document = run_doctor("--renderer", "path")
    charts, kustomizations = document["renderers"]
    assert charts["problem"] == "Helm is not available: there is no helm on the PATH"
    assert kustomizations == {
        "target": "kustomizations",
        "source": "path",
        "program": "kustomize",
        "version": "5.8.1",
        "path": path,
        "problem": "",
    }


def test_renderer_option_overrides_config(run_doctor, tmp_path):
    (tmp_path / "root/.qoslint.yaml").write_text("renderer: none")
    document = run_doctor(status=2)
    assert (document["renderer"], document["config"]["file"]) == ("none", ".qoslint.yaml")
    assert run_doctor("--renderer", "auto")["renderer"] == "auto"


def test_invalid_config_does_not_hide_other_diagnostics(run_doctor, tmp_path):
    (tmp_path / "root/.qoslint.yaml").write_text("rendrer: none")
    document = run_doctor(status=2)
    assert document["config"] == {
        "file": None,
        "problem": ".qoslint.yaml:1: unknown key 'rendrer', did you mean 'renderer'?",
    }
    assert document["renderers"][0]["source"] == "embedded"


def test_text_output_lists_diagnostics(qoslint, make_program, tmp_path):
    (tmp_path / ".qoslint.yaml").write_text("rendrer: none")
    path = make_program("helm", "v2.17.0", "elsewhere")
    environment = {**os.environ, "QOSLINT_RENDERER_PATH": f"{tmp_path.parent}:{Path(path).parent}"}
    result = qoslint("doctor", env=environment)
    lines = dict(line.lstrip(" -").split(": ", 1) for line in result.stdout.splitlines())
    assert result.returncode == 2
    assert lines["Charts"].startswith("helm 4.2.3 (embedded)")
    assert lines["On the PATH"] == f"{path} is inside the checked repository and is never run"
    assert lines["Configuration"].endswith("unknown key 'rendrer', did you mean 'renderer'?")
    assert lines[f"qoslint {__version__}"] == "1 problem"


def test_missing_path_is_an_error(qoslint):
    result = qoslint("doctor", "nowhere")
    assert (result.returncode, result.stderr) == (2, "qoslint: 'nowhere' does not exist\n")


@pytest.mark.parametrize(
    ("abi", "switch", "expected"),
    [
        (4, "", "Landlock restricts the renderers' files and blocks TCP"),
        (3, "", "Landlock restricts files only (blocking TCP needs Linux 6.7)"),
        (0, "", "none (needs Linux 5.13 with Landlock)"),
        (4, "off", "none (QOSLINT_CONFINEMENT is off)"),
    ],
)
def test_shows_confinement(abi, switch, expected, qoslint, monkeypatch):
    monkeypatch.setattr("qoslint.core.system.landlock.query_abi", lambda: abi)
    monkeypatch.setenv("QOSLINT_CONFINEMENT", switch)
    assert f"Confinement: {expected}\n" in qoslint("doctor", "--renderer", "none").stdout
