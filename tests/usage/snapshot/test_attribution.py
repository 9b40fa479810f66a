"""Which cluster a snapshot or usage file applies to."""

import json
import subprocess

import pytest

from tests.builders import deployment
from tests.usage.snapshot.builders import limit_range, memory, snapshot

FULL = {"shop/web": {"memory": "1000Mi"}}
WEB = deployment("web", memory(1000, 1000))
DEFAULT, PROD = "qoslint-snapshot.yaml", "qoslint-snapshot-prod.yaml"
CLUSTERS = "clusters: [{name: dev, paths: [envs/dev]}, {name: prod, paths: [envs/prod]}]"


@pytest.fixture
def project(repository):
    return repository.write(
        {".qoslint.yaml": "{}", "envs/dev/web.yaml": WEB, "envs/prod/web.yaml": WEB}
    )


@pytest.fixture
def check(project, qoslint):
    """Return the rule and environment of each finding, and the notices and gaps."""

    def run(files, *options):
        project.write(files)
        result = qoslint("check", "-o", "json", *options)
        assert result.returncode < 2, result.stderr
        report = json.loads(result.stdout)
        found = {(item["rule"], item["at"]["file"].split("/")[1]) for item in report["findings"]}
        return found, json.dumps([report["notices"], report["coverage"]["unchecked"]])

    return run


@pytest.mark.parametrize("config", ["{}", CLUSTERS])
@pytest.mark.parametrize(
    ("files", "options"),
    [
        ({DEFAULT: snapshot(FULL, cluster="prod")}, []),
        ({PROD: snapshot(FULL)}, []),
        ({PROD: snapshot(FULL)}, ["envs/prod"]),
        ({PROD: snapshot(), "a.txt": snapshot(FULL, cluster="prod")}, ["--snapshot=a.txt"]),
        ({PROD: snapshot(FULL), "a.txt": snapshot()}, ["--snapshot=a.txt"]),
    ],
)
def test_named_snapshot_applies_only_to_its_cluster(check, config, files, options):
    assert check({".qoslint.yaml": config, **files}, *options)[0] == {("QOS508", "prod")}


@pytest.mark.parametrize("selection", [[], ["envs/prod"], ["--cluster=prod"]])
@pytest.mark.parametrize(
    ("files", "options", "remedy"),
    [
        ({DEFAULT: snapshot(FULL)}, [], "qoslint snapshot --cluster NAME"),
        ({"a.txt": "usage: {shop/Deployment/web: {memory: 1Gi}}"}, ["--usage=a.txt"], "NAME=a.txt"),
    ],
)
def test_ambiguous_usage_is_not_used(check, selection, files, options, remedy):
    found, notices = check(files, *options, *selection)
    assert not found
    assert "matches several workloads, in dev and prod" in notices
    assert remedy in notices


def test_dry_run_says_why_nothing_changes(project, qoslint):
    project.write({DEFAULT: snapshot(FULL)})
    result = qoslint("check", "--fix", "--unsafe-fixes", "--dry-run")
    assert result.stdout == ""
    assert "qoslint snapshot --cluster NAME" in result.stderr


def test_dry_run_names_unmatched_usage_of_one_cluster(project, qoslint):
    project.write({"a.txt": "usage: {shop/Deployment/wbe: {memory: 1Gi}}"})
    result = qoslint("check", "--fix", "--unsafe-fixes", "--dry-run", "--usage=prod=a.txt")
    assert "a.txt: Ignored the usage" in result.stderr


def test_unnamed_usage_applies_to_its_only_match(check):
    files = {DEFAULT: snapshot(FULL), "envs/dev/web.yaml": deployment("api", memory(1000, 1000))}
    assert check(files)[0] == {("QOS508", "prod")}


def test_unnamed_policies_apply_to_variants_but_not_to_several_clusters(check):
    files = {DEFAULT: snapshot(objects=[limit_range(max={"memory": "500Mi"})])}
    assert check(files)[0] == {("QOS203", "dev"), ("QOS203", "prod")}
    found, notices = check({".qoslint.yaml": CLUSTERS})
    assert not found
    assert "Ignored the policies and nodes" in notices


def test_unknown_cluster_gives_the_known_names(check):
    found, notices = check({DEFAULT: snapshot(FULL, cluster="production")})
    assert not found
    assert "unknown cluster 'production'; the project has dev and prod" in notices


def test_invalid_default_snapshot_does_not_stop_the_run(check):
    found, notices = check({DEFAULT: snapshot(date="today"), PROD: snapshot(FULL)})
    assert found == {("QOS508", "prod")}
    assert f"{DEFAULT}:3: date must be a date" in notices


@pytest.mark.parametrize("revisions", [["--since=HEAD", "--config-from=HEAD"], ["--staged"]])
def test_default_snapshot_gates_a_change_without_a_configuration(project, check, revisions):
    (project.root / ".qoslint.yaml").unlink()
    project.write({PROD: snapshot({"shop/web": {"memory": "800Mi"}})}).commit()
    project.write({"envs/prod/web.yaml": WEB.replace("1000", "500")})
    if "--staged" not in revisions:
        (project.root / PROD).unlink()
    subprocess.run(["git", "add", "--all"], cwd=project.root, check=True)
    assert ("QOS009", "prod") in check({}, *revisions)[0]
