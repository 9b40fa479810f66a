"""The package's description, which `.ci/readme_hook.py` makes from the README."""

import re
import runpy
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

ROOT = Path(__file__).parents[2]


@pytest.fixture
def describe(monkeypatch):
    """Return a function that gives the description for the README in a directory."""
    # Hatchling exists only during a build. test_act.py checks a real wheel.
    interface = SimpleNamespace(MetadataHookInterface=SimpleNamespace)
    monkeypatch.setitem(sys.modules, "hatchling.metadata.plugin.interface", interface)
    hook = runpy.run_path(str(ROOT / ".ci/readme_hook.py"))["ReadmeHook"]

    def run(root):
        metadata = {"version": "1.2.3", "urls": {"Repository": "https://example.com/qoslint"}}
        hook(root=root).update(metadata)
        return metadata["readme"]["text"]

    return run


def test_description_says_to_install_the_package(describe):
    (section,) = re.findall(r"(?ms)^## Install\n(.*?)^## ", describe(ROOT))
    assert "```sh\npipx install qoslint\n```" in section
    assert "clone" not in section.lower()


def test_readme_that_already_names_the_package_is_kept(describe, tmp_path):
    text = "## Install\n\nYou need Python.\n\n```sh\npipx install qoslint\n```\n"
    (tmp_path / "README.md").write_text(text, "utf-8")
    assert describe(tmp_path) == text
