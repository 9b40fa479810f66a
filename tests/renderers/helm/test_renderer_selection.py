"""Selection and invocation of the Helm renderer."""

import os
import subprocess
from pathlib import Path
from unittest import mock

import pytest

from qoslint.renderers.helm import renderers
from qoslint.renderers.helm.renderers import find_helm_renderer
from qoslint.renderers.helm.rendering import render_charts
from qoslint.renderers.records import ChartSpec, HelmRenderer
from tests.programs import write_python_program
from tests.renderers.conftest import get_unavailable_reason, write_files

NOWHERE = Path("/nowhere")


def find_renderer_in(mode, root, search_path, version=""):
    with mock.patch.dict(os.environ, QOSLINT_RENDERER_PATH=search_path):
        return find_helm_renderer(mode, root, version)


def write_fake_helm(directory: Path, version: str) -> Path:
    """Write a fake helm that prints its arguments and environment variable names."""
    directory.mkdir(parents=True, exist_ok=True)
    path = directory / "helm"
    write_python_program(
        path,
        "import os, sys\n"
        f"if sys.argv[1] == 'version': print('v{version}+gabc')\n"
        "else: print('---\\n# Source: web/templates/a.yaml\\nargs:', sys.argv[1:], "
        "'\\nenv:', sorted(os.environ))\n",
    )
    return path


@pytest.mark.parametrize(
    ("pin", "expected"), [("", ("path", "4.9.9")), ("4.2.3", ("embedded", "4.2.3"))]
)
def test_path_is_preferred_unless_another_version_is_pinned(tmp_path, pin, expected):
    write_fake_helm(tmp_path, "4.9.9")
    assert find_renderer_in("auto", NOWHERE, str(tmp_path), pin)[:2] == expected


def test_path_binary_is_used_on_request_or_without_sdk(tmp_path, monkeypatch):
    path = write_fake_helm(tmp_path, "3.14.0")
    expected = HelmRenderer("path", "3.14.0", (str(path),))
    assert find_renderer_in("path", NOWHERE, str(tmp_path)) == expected
    monkeypatch.setattr(renderers, "find_spec", lambda name: None)
    assert find_renderer_in("auto", NOWHERE, str(tmp_path)) == expected
    assert get_unavailable_reason(find_renderer_in, "embedded", NOWHERE, str(tmp_path)) == (
        "Helm is not available: helm-python-sdk is not installed"
    )
    assert get_unavailable_reason(find_renderer_in, "auto", NOWHERE, "") == (
        "Helm is not available: there is no helm on the PATH"
    )


def test_unloadable_library_is_reported(tmp_path, monkeypatch):
    package = tmp_path / "helm_python"
    write_files(package, {"__init__.py": "", "_native.py": "raise OSError('no library')\n"})
    command = (*renderers.find_embedded_command()[:-1], str(tmp_path))
    monkeypatch.setattr(renderers, "find_embedded_command", lambda: command)
    assert get_unavailable_reason(find_helm_renderer, "embedded", NOWHERE) == (
        "Helm is not available: helm-python-sdk cannot be loaded on this platform"
    )


@pytest.mark.parametrize("version", ["3.13.9", "5.0.0", "2.17.0"])
def test_unsupported_version_is_rejected(version, tmp_path):
    path = write_fake_helm(tmp_path, version)
    assert get_unavailable_reason(find_renderer_in, "path", NOWHERE, str(tmp_path)) == (
        f"Helm is not available: {path} is Helm {version}, but 3.14 to 4.x is required"
    )


def test_binary_inside_repository_is_not_run(tmp_path):
    root, outside = tmp_path / "root", tmp_path / "outside"
    inner = write_fake_helm(root / "bin", "4.0.0")
    reason = "is inside the checked repository and is never run"
    assert (
        get_unavailable_reason(find_renderer_in, "path", root, f"{root}/bin:bin::.")
        == f"Helm is not available: {inner} {reason}"
    )
    outside.mkdir()
    (outside / "helm").symlink_to(inner)
    assert (
        get_unavailable_reason(find_renderer_in, "path", root, str(outside))
        == f"Helm is not available: {outside}/helm {reason}"
    )
    (outside / "helm").unlink()
    write_fake_helm(outside, "4.0.0")
    renderer = find_renderer_in("path", root, f"{root}/bin:{outside}")
    assert renderer == HelmRenderer("path", "4.0.0", (f"{outside}/helm",))


def test_binary_gets_no_secrets_or_injected_options(tmp_path, monkeypatch):
    monkeypatch.setenv("GITHUB_TOKEN", "canary")
    renderer = HelmRenderer("path", "4.0.0", (str(write_fake_helm(tmp_path / "bin", "4.0.0")),))
    write_files(tmp_path, {"web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 0.1.0\n"})
    chart = ChartSpec("web", "--post-renderer=x", "n", "1.36", skip_crds=True)
    [output] = render_charts(tmp_path, [chart], renderer)
    text = output.templates[0].text
    assert text.split("\n")[0].endswith("'--', '--post-renderer=x', 'web'] ")
    assert "'--values'" in text
    assert "GITHUB_TOKEN" not in text
    for option in ("--dependency-update", "--validate", "--include-crds"):
        assert option not in text


def test_output_is_split_by_source_comment(tmp_path):
    output = (
        "---\n# Source: web/templates/a.yaml\na: 1\n"
        "---\n# Source: web/templates/b.yaml\n# Source: other\nb: 1\n"
        "---\n# Source: web/templates/a.yaml\na: 2\n"
    )
    assert renderers.split_by_template(output) == {
        "web/templates/a.yaml": "a: 1\n---\na: 2\n",
        "web/templates/b.yaml": "# Source: other\nb: 1\n",
    }


def test_warnings_are_not_part_of_the_error(tmp_path):
    script = "echo 'level=WARN msg=deprecated' >&2; echo 'Error: broken' >&2; exit 1"
    renderer = HelmRenderer("path", "4.0.0", ("/bin/sh", "-c", script))
    write_files(tmp_path, {"web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 0.1.0\n"})
    [error] = render_charts(tmp_path, [ChartSpec("web", "web", "n", "1.36")], renderer)
    assert error.message == "chart web: broken"


def test_embedded_helm_writes_no_bytecode():
    """Python would otherwise rewrite stale bytecode of the standard library."""
    *interpreter, _script, _directory = renderers.find_embedded_command()

    output = subprocess.check_output(
        [*interpreter, "-c", "import sys; print(sys.dont_write_bytecode)"]
    )

    assert output.strip() == b"True"


def test_version_without_a_patch_number_is_accepted(tmp_path):
    write_fake_helm(tmp_path, "3.14")
    assert find_renderer_in("path", NOWHERE, str(tmp_path)).version == "3.14"
