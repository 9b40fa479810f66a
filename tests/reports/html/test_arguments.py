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
    assert arguments["options"] == ["--values", "prod.yaml"]
    assert arguments["omitted"] == ["--set", "--mirror", "--context"]


def test_no_command_grants_a_permission(tmp_path):
    options = {"fetch": True, "allow_exec": True, "allow_hosts": ["canary"], "cache_dir": "/canary"}
    context = "https://git.example/a//b?ref=v1"
    invocation = Invocation([], [context], options)
    arguments = serialize_arguments(invocation, qoslint.load(tmp_path).config)
    assert "canary" not in str(arguments)
    assert arguments["options"] == ["--context", context]
    assert arguments["permissions"] == ["--allow-exec", "--fetch", "--allow-host"]


def test_paths_are_relative(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    options = {"usage": [tmp_path / "top.txt"], "isolated": True, "exclude": {"old"}}
    paths = [str(tmp_path / "apps@2"), str(tmp_path.parent / "other")]
    invocation = Invocation(paths, [], options)
    arguments = serialize_arguments(invocation, qoslint.load(tmp_path).config)
    assert arguments["paths"] == ["apps@2", "../other"]
    assert arguments["usage"] == ["--usage", "top.txt"]
    assert arguments["options"] == ["--isolated", "--exclude", "old"]
