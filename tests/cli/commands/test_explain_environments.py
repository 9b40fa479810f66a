"""`explain NAME` for a name that several namespaces have."""

import pytest

from tests.builders import deployment

SIZED = "{requests: {cpu: 100m, memory: 128Mi}}"


@pytest.mark.parametrize(
    "places", [{"envs/prod": "shop", "envs/dev": "lab"}, {"a": "shop", "b": "shop-staging"}]
)
def test_explain_shows_each_environment(qoslint, repository, places):
    repository.write({f"{path}/a.yaml": deployment("web", SIZED, places[path]) for path in places})
    output = qoslint("explain", "web").stdout
    assert all(f"{name}/web" in output for name in places.values())


def test_explain_asks_which_of_two_unrelated_workloads_is_meant(qoslint, repository):
    repository.write({f"{name}.yaml": deployment("web", SIZED, name) for name in ("shop", "bank")})
    result = qoslint("explain", "web")
    assert result.returncode == 2
    assert all(name in result.stderr for name in ("shop/", "bank/"))
