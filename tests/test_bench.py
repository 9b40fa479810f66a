"""The scripts in bench/ are run by hand, so no other test notices a broken import."""

import runpy
import sys
from pathlib import Path

import pytest

BENCH = Path(__file__).parent.parent / "bench"


@pytest.mark.parametrize("script", sorted(BENCH.glob("*.py")), ids=lambda path: path.name)
def test_script_can_be_imported(script, monkeypatch):
    monkeypatch.setattr(sys, "path", [str(BENCH), *sys.path])
    assert runpy.run_path(str(script))["__doc__"]
