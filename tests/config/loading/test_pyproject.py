"""Configuration in pyproject.toml."""

import datetime
import time

import pytest

from qoslint.config.pyproject import find_key_line, parse_tool_table
from qoslint.core.errors import ConfigError

TEXT = """\
[project]
name = "clusters"

[tool.qoslint]
kubernetes = "1.35"
featureGates.PodLevelResources = false

[[tool.qoslint.clusters]]
name = "a"
paths = ["a"]

[[tool.qoslint.clusters]]
name = "b"
nodes = [
  {name = "n1", capacity = {memory = "1Gi"}},
]

[tool.qoslint.rules]
exceptions = [{rule = "QOS103", object = "a/Pod/b", reason = "r", expires = 2027-06-30}]

[tool.qoslint.rules.severity]
QOS103 = "error"
"""


@pytest.mark.parametrize(
    ("path", "line"),
    [
        ((), 4),
        (("kubernetes",), 5),
        (("featureGates", "PodLevelResources"), 6),
        (("clusters",), 8),
        (("clusters", 0, "name"), 9),
        (("clusters", 0, "paths", 0), 10),
        (("clusters", 1), 12),
        (("clusters", 1, "name"), 13),
        (("clusters", 1, "nodes", 0, "capacity", "memory"), 15),
        (("rules", "exceptions", 0, "expires"), 19),
        (("rules", "severity", "QOS103"), 22),
    ],
)
def test_finds_line_of_key(path, line):
    assert find_key_line(TEXT, path) == line


def test_missing_key_uses_parent_line():
    assert find_key_line(TEXT, ("clusters", 1, "nowhere")) == 12


def test_date_becomes_string():
    data = parse_tool_table("pyproject.toml", TEXT)
    assert data["rules"]["exceptions"][0]["expires"] == "2027-06-30"


def test_loads_config_from_pyproject(repository):
    repository.make_dirs("a", "b")
    repository.write_file("pyproject.toml", TEXT.replace("nodes = [", 'paths = ["b"]\nnodes = ['))
    config = repository.load()
    assert [spec.name for spec in config.clusters] == ["a", "b"]
    assert config.clusters[0].feature_gates == {"PodLevelResources": False}
    assert config.selection.exceptions[0].expires == datetime.date(2027, 6, 30)


def test_reports_invalid_value_with_line(repository):
    repository.write_file(
        "pyproject.toml", '[tool.qoslint]\n\n[tool.qoslint.rules]\npreset = "x"\n'
    )
    with pytest.raises(ConfigError, match=r"^pyproject\.toml:4: rules\.preset must be "):
        repository.load()


def test_reports_syntax_error_with_line():
    with pytest.raises(ConfigError) as raised:
        parse_tool_table("pyproject.toml", "[tool.qoslint]\nkubernetes = \n")
    assert str(raised.value) == "pyproject.toml:2: Invalid value"


def test_reports_truncated_file_at_last_line():
    with pytest.raises(ConfigError) as raised:
        parse_tool_table("pyproject.toml", "[tool.qoslint]\nkubernetes = [1,\n")
    assert str(raised.value) == "pyproject.toml:3: Invalid value"


def test_rejects_non_table_config(repository):
    repository.write_file("pyproject.toml", "[tool]\nqoslint = 1\n")
    with pytest.raises(ConfigError, match=r"the document must be a mapping, not the number 1$"):
        repository.load()


def test_ignores_non_table_tool_key():
    assert parse_tool_table("pyproject.toml", "tool = 1 # qoslint\n") is None


@pytest.mark.parametrize(
    "text",
    [
        "[tool.qoslint]\n" + "a." * 100_000 + "b = 1\n",
        "[tool.qoslint]\na = " + "[" * 100_000,
        "[tool.qoslint]\n" + "\n".join(f"a{n}." + "b." * 900 + "c = 1" for n in range(400)),
        "[tool.qoslint]\n" + "#" * 1_000_000,
        "[tool.qoslint]\nkubernetes = " + "9" * 100_000,
        "[tool.qoslint]\nkubernetes = 0x" + "f" * 100_000,
        "[tool.qoslint]\nkubernetes = 18446744073709551616",
    ],
    ids=["dots", "brackets", "many dots", "long", "digits", "hexadecimal digits", "65 bits"],
)
def test_rejects_hostile_toml_quickly(text):
    started = time.process_time()
    with pytest.raises(ConfigError, match=r"^pyproject\.toml") as raised:
        parse_tool_table("pyproject.toml", text)
    assert len(str(raised.value)) < 200
    assert "set_int_max_str_digits" not in str(raised.value)
    assert time.process_time() - started < 5
