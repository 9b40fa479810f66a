"""An entry of `expect` can be limited to some clusters or environments."""

import json

import pytest

from tests.builders import deployment, format_memory

EXPOSED = format_memory("1Gi", "2Gi")


@pytest.fixture
def check(qoslint, repository):
    """Return a function that expects a pod to be protected in some environments, and checks."""

    def run(clusters, *arguments, name="db", condition=", protected: true"):
        files = {f"{stage}/db.yaml": deployment("db", EXPOSED) for stage in ("dev", "prod")}
        files["dev/tool.yaml"] = deployment("tool", EXPOSED)
        entry = f"{{pods: {{name: {name}}}, clusters: [{clusters}]{condition}}}"
        repository.write({**files, ".qoslint.yaml": f"expect: [{entry}]"}).commit()
        repository.write({"prod/db.yaml": deployment("db", EXPOSED, replicas=2)})
        return qoslint("check", *arguments)

    return run


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [((), [("QOS401", "prod/db.yaml")]), (("--cluster=dev",), []), (("dev",), [])],
)
def test_expectation_holds_only_in_its_clusters(check, arguments, expected):
    report = json.loads(check("prod", "--format=json", *arguments).stdout)
    assert [(item["rule"], item["at"]["file"]) for item in report["findings"]] == expected
    assert not report["coverage"]["unchecked"]


@pytest.mark.parametrize("names", ["prdo", "dev, production"])
@pytest.mark.parametrize("arguments", [(), ("--cluster=prod",), ("prod",), ("--since=HEAD", "-q")])
def test_unknown_name_is_reported_once_in_every_selection(check, names, arguments):
    assert check(names, *arguments).stdout.count("Did you mean 'prod'?") == 1


def test_pod_of_another_cluster_is_no_match(check):
    assert "expect[0] selects no pod in prod" in check("prod", name="tool").stdout


def test_entry_needs_a_condition(check):
    assert "needs `qos`" in check("prod", condition="").stderr


def test_only_the_first_of_many_unknown_names_are_located(check):
    names = ", ".join(f"c{number}" for number in range(100))
    assert len(json.loads(check(names, "--format=json").stdout)["findings"]) == 20
