"""The schemas that docs/generate_schemas.py derives from the result types."""

import json
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

import pytest

from tests.programs import require

ROOT = Path(__file__).parents[2]


@pytest.mark.slow
def test_schemas_are_current():
    require(find_spec("pydantic"), "pydantic")
    command = [sys.executable, ROOT / "docs/generate_schemas.py", "--check"]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert (result.returncode, result.stderr) == (0, "")


def test_schema_has_descriptions_and_choices_and_no_other_keys():
    row = json.loads((ROOT / "schemas/pods.schema.json").read_text("utf-8"))["$defs"]["PodRow"]
    assert row["additionalProperties"] is False
    assert "Guaranteed" in row["properties"]["qos"]["enum"]
    assert row["properties"]["memoryLimit"]["description"].startswith("null if")
