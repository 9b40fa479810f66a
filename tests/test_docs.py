"""Consistency of the README with the code."""

import re
from pathlib import Path

from click.testing import CliRunner

from qoslint.cli.main import cli
from qoslint.core.schema import validate_json
from qoslint.source.document import load_yaml

ROOT = Path(__file__).parent.parent
README = (ROOT / "README.md").read_text("utf-8")


def test_readme_links_resolve():
    links = re.findall(r"\]\((?!https?:)([^)]+)\)", README)
    assert [link for link in links if not (ROOT / link).exists()] == []


def test_readme_options_exist():
    check = CliRunner().invoke(cli, ["check", "--help"]).output
    options = set(re.findall(r"--[a-z-]+", "\n".join(re.findall(r"qoslint check[^\n]*", README))))
    assert options
    assert [option for option in options if option not in check] == []


def test_readme_config_is_valid():

    configs = re.findall(r"```yaml\n(kubernetes:.*?)```", README, re.DOTALL)
    assert len(configs) == 1
    assert list(validate_json(load_yaml(configs[0]), "settings")) == []
