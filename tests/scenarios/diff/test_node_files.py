"""A node profile that `--node` reads from a file."""

import pytest

from tests.scenarios.diff.builders import POD, list_errors

POOL = "name: pool\ncapacity: {cpu: '4', memory: %s}\n"


@pytest.mark.parametrize("name", ["", "name: pool\n"], ids=["unnamed", "named"])
def test_its_kubelet_settings_are_checked(history, name):
    profile = "extends: eks/m6i.large\nkubelet: {evictionHard: {memory.available: '0%'}}\n"
    history.commit({"pod.yaml": POD, "pool.yaml": name + profile})
    errors = list_errors(history, "--node", "pool.yaml")
    assert [(item["rule"], item["at"]["file"]) for item in errors] == [("QOS602", "pool.yaml")]


@pytest.mark.parametrize("arguments", [["--staged"], ["--since", "HEAD"]])
def test_an_edit_to_it_is_judged(history, arguments):
    history.commit({"pod.yaml": POD, "pool.yaml": POOL % "16Gi"})
    history.repository.write({"pool.yaml": POOL % "1Gi"})
    history.git("add", "--all")
    errors = list_errors(history, *arguments, "--node", "pool.yaml")
    assert [item["rule"] for item in errors] == ["QOS801"]


def test_it_serves_both_revisions_if_git_does_not_track_it(history):
    history.commit({"pod.yaml": POD})
    history.repository.write({"pod.yaml": POD.replace("1Gi", "8Gi"), "pool.yaml": POOL % "4Gi"})
    history.git("add", "pod.yaml")
    errors = list_errors(history, "--staged", "--node", "pool.yaml")
    assert [item["rule"] for item in errors] == ["QOS801"]
