"""A path or variant selects what is listed, but not which pods share a node."""

import json

import pytest

from tests.scenarios.inputs.builders import sized_pod


@pytest.fixture
def run(repository, qoslint):
    def run_json(*arguments):
        return json.loads(qoslint(*arguments, "-o", "json", cwd=repository.root).stdout)

    return run_json


def list_ranks(document):
    (ranking,) = document["rankings"]
    return {row["pod"].rpartition("/")[2]: row["position"] for row in ranking["rows"]}


@pytest.fixture
def two_pods(repository):
    low = sized_pod("a", "1Gi", "priorityClassName: low")
    low += (
        "{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: low}, value: -1}"
    )
    repository.write(
        {".qoslint.yaml": "{}", "a/pod.yaml": low, "b/pod.yaml": sized_pod("b", "1Gi")}
    )


@pytest.mark.usefixtures("two_pods")
def test_path_changes_no_rank(run, repository, qoslint):
    assert list_ranks(run("rank")) == {"a": 1, "b": 2}
    assert list_ranks(run("rank", "b")) == {"b": 2}
    assert "1 pod outside the given paths" in qoslint("rank", "b", cwd=repository.root).stdout


@pytest.mark.usefixtures("two_pods")
@pytest.mark.parametrize("command", [("simulate", "--daemons=0..4Gi"), ("explain", "b")])
def test_path_changes_no_simulation_or_explanation(run, command):
    arguments = (*command, "--node=cpu=4,memory=4Gi")
    assert run(*arguments, "b") == run(*arguments)


def test_variant_is_ranked_with_the_targets_that_have_none(run, repository):
    files = {f"envs/{name}/pod.yaml": sized_pod(name, "1Gi") for name in ("dev", "prod")}
    repository.write({**files, "platform/pod.yaml": sized_pod("agent", "1Gi")})
    assert list_ranks(run("rank", "--cluster=prod")).keys() == {"agent", "prod"}
