"""The arguments that the commands in the report repeat."""

import qoslint
from qoslint.config.overrides import Invocation
from qoslint.reports.html.arguments import serialize_arguments


def test_logins_and_private_values_are_left_out(tmp_path):
    options = {
        "chart_url": "https://user:canary@charts.example/web:1.0.0",
        "values": ["prod.yaml"],
        "set": ["password=canary"],
        "mirrors": ["https://charts.example=https://mirror.example/canary"],
    }
    invocation = Invocation(["prod.yaml"], ["https://canary@git.example/a//b?ref=v1"], options)
    arguments = serialize_arguments(invocation, qoslint.load(tmp_path).config)
    assert "canary" not in str(arguments)
    assert arguments["paths"] == ["https://charts.example/web:1.0.0"]
    context = "https://git.example/a//b?ref=v1"
    assert arguments["options"] == ["--context", context, "--values", "prod.yaml"]
    assert arguments["omitted"] == ["--set", "--mirror"]


def test_paths_in_the_current_directory_are_relative(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    options = {"usage": [tmp_path / "top.txt"], "isolated": True}
    invocation = Invocation([str(tmp_path / "apps")], [], options)
    arguments = serialize_arguments(invocation, qoslint.load(tmp_path).config)
    assert (arguments["paths"], arguments["usage"]) == (["apps"], ["--usage", "top.txt"])
    assert arguments["options"] == ["--isolated"]
