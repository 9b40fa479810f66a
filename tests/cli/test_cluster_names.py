"""A name that qoslint made up is never printed as the user's, and the user's name always is."""

import re
import shlex

import pytest

from tests.builders import deployment
from tests.project.builders import GIT_REPOSITORY, URL, dump_object, flux_kustomization

UNKNOWN = deployment("web", "{requests: {memory: '${MEMORY}'}}")
REMOTES = {".qoslint.yaml": f"remotes: {{'{URL}': .}}"}


def flux_cluster(directory):
    return REMOTES | {
        f"{directory}/source.yaml": GIT_REPOSITORY,
        f"{directory}/apps.yaml": flux_kustomization("apps", "apps"),
        "apps/web.yaml": deployment("web", "{}"),
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    ("directory", "name"),
    [
        ("clusters/default", "default"),
        ("clusters/cluster", "cluster"),
        ("clusters/standalone", "standalone"),
        ("kubernetes/flux/cluster", ""),
        ("kubernetes/flux", ""),
    ],
)
def test_a_flux_directory_names_its_cluster_unless_it_is_generic(
    qoslint, repository, directory, name
):
    repository.write(flux_cluster(directory))
    for command in (["check"], ["explain", "web"]):
        output = qoslint(*command).stdout
        assert re.findall(r"in cluster (\w+)", output)[:1] == ([name] if name else [])


@pytest.mark.parametrize("name", ["default", "cluster"])
def test_a_configured_name_is_shown(qoslint, repository, name):
    config = f"clusters: [{{name: {name}, paths: [a]}}, {{name: prod, paths: [b]}}]"
    files = {"a/web.yaml": UNKNOWN, "a/api.yaml": deployment("api", "{}")}
    repository.write(files | {".qoslint.yaml": config, "b/db.yaml": deployment("db", "{}")})
    assert f"/web --cluster {name}`" in qoslint("check").stdout
    assert f"in cluster {name}" in qoslint("explain", "api").stdout


def test_an_environment_may_be_called_cluster(qoslint, repository):
    repository.write({f"envs/{name}/a.yaml": deployment(name, "{}") for name in ("cluster", "dev")})
    assert "in environment cluster" in qoslint("explain", "cluster").stdout


def test_a_command_for_a_pod_without_an_environment_works(qoslint, repository):
    repository.write({"tools/web.yaml": UNKNOWN, "envs/dev/web.yaml": deployment("web", "{}")})
    [command] = re.findall(r"`qoslint (explain [^`]+)`", qoslint("check").stdout)
    assert "--cluster" not in command
    assert "placeholder" in qoslint(*shlex.split(command)).stdout


def test_a_choice_of_clusters_has_no_made_up_name(qoslint, repository):
    repository.write({f"{path}/web.yaml": deployment("web", "{}") for path in ("a", "envs/dev")})
    output = " ".join(qoslint("simulate").stdout.split())
    assert "Pass --cluster for one of the groups that `qoslint clusters --names` lists" in output


def test_the_clusters_of_an_application_set_have_no_name(qoslint, repository):
    template = {
        "metadata": {"name": "web"},
        "spec": {"source": {"repoURL": URL, "path": "apps"}, "destination": {"name": "{{name}}"}},
    }
    spec = {"generators": [{"clusters": {"selector": {"matchLabels": {"env": "prod"}}}}]}
    application_set = dump_object(
        "argoproj.io/v1alpha1",
        "ApplicationSet",
        "web",
        "argocd",
        spec=spec | {"template": template},
    )
    files = {"set.yaml": application_set, "apps/web.yaml": UNKNOWN}
    others = {"apps/api.yaml": deployment("api", "{}"), "envs/dev/a.yaml": deployment("a", "{}")}
    repository.write(REMOTES | files | others)
    for command in ("check", "pods", "explain api", "clusters"):
        output = " ".join(qoslint(*command.split()).stdout.split())
        assert "prod (name not in Git)" in output
        assert "unknown-cluster" not in output
