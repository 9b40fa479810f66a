"""A credential in the query of an Argo CD server is in no report, and is not cached."""

import json

import pytest

from qoslint.gitops.destinations import normalize_destination
from qoslint.source.files.urls import iter_credentials
from tests.cli.test_slipped_passwords import (
    CHART,
    PASSWORD,
    POD,
    REGISTERED,
    SLOW,
    build_application,
    build_secret,
    build_set,
    read_cache,
)

HOST = "k8s.example"
FORMER_NAME = f"{HOST}/?token={PASSWORD}"
SERVER = f"https://{FORMER_NAME}"
SECRET = build_secret(SERVER)


@pytest.mark.parametrize(
    ("server", "name"),
    [
        ("k8s.example:443/?key=abc", HOST),
        ("k8s.example?access_token=a@b", HOST),
        ("admin:a?b@k8s.example/?apiKey=a@b", HOST),
        ("k8s.example/?cluster=east;token=abc", "k8s.example/?cluster=east"),
        ("k8s.example/?token=abc;cluster=east;zone=a", "k8s.example/?cluster=east;zone=a"),
        ("k8s.example/?cluster=east?token=abc", "k8s.example/?cluster=east"),
        ("k8s.example/?api-key%3Dabc", HOST),
        (f"k8s.example/?{PASSWORD}==", HOST),
        ("k8s:6443?password=abc", "k8s:6443"),
        ("k8s.example/?sig=abc&cluster=east&pw=abc", "k8s.example/?cluster=east"),
        ("k8s.example/?routingKey=east&apiKey=abc", "k8s.example/?routingKey=east"),
        ("k8s.example/?secretName=east&routingToken=abc", "k8s.example/?secretName=east"),
        ("k8s.example/?siteKey=4f9a0c7e1b&site_pass=hunter&secretName=Zx81kQ1p", HOST),
        ("k8s.example/?cluster=Eu1WestProd", "k8s.example/?cluster=Eu1WestProd"),
        ("k8s.example/?region=eu-west-1&keyspace=a", "k8s.example/?region=eu-west-1&keyspace=a"),
    ],
)
def test_name_keeps_only_the_parameters_that_may_select_a_cluster(server, name):
    assert normalize_destination(f"https://{server}") == name


@pytest.mark.usefixtures("cached")
@pytest.mark.parametrize(
    ("files", "cluster"),
    [
        ({"a.yaml": build_application(SERVER)}, HOST),
        ({"a.yaml": build_application(SERVER), "b.yaml": SECRET}, "prod"),
        pytest.param(
            {"a.yaml": build_set({"list": {"elements": [{"server": SERVER}]}})}, HOST, marks=SLOW
        ),
        pytest.param({"a.yaml": build_set(REGISTERED), "b.yaml": SECRET}, "prod", marks=SLOW),
        pytest.param(
            {**CHART, "web/templates/a.yaml": build_application(SERVER)}, HOST, marks=SLOW
        ),
        pytest.param(
            {
                **CHART,
                "web/templates/a.yaml": SECRET,
                "a.yaml": build_set(REGISTERED),
            },
            "prod",
            marks=SLOW,
        ),
    ],
)
def test_token_is_neither_printed_nor_cached(repository, files, cluster):
    repository.write({**files, "live/pod.yaml": POD})
    cold, warm = repository.check(), repository.check()
    assert cold == warm
    assert [pod.cluster for pod in cold.pods] == [cluster]
    assert PASSWORD not in str(cold) + read_cache(repository)


@pytest.mark.parametrize(
    "name",
    [
        *("token[]", "key%5B%5D", "tokens", "token_v2", "access_token_v2", "secret_id"),
        *("accessKeyId", "apikey", "APIKey", "accesstoken", "X-Amz-Signature", "sessionid"),
        *("clusterToken", "cluster_secret", "clusterPassword", "clusterApiKey"),
    ],
)
def test_words_of_a_name_show_a_credential(name):
    server = f"https://{HOST}/?zone=a;{name}=abc"
    assert normalize_destination(server) == f"{HOST}/?zone=a"
    assert list(iter_credentials(server)) == [f"{name}=abc"]


@pytest.mark.parametrize(
    "name", ["clusterKey", "cluster_key", "bypass", "context", "id", "authMode", "secretary"]
)
def test_any_other_name_selects_whatever_its_value(name):
    server = f"{HOST}/?{name}=Prod2EastUS"
    assert normalize_destination(f"https://{server}") == server
    assert not list(iter_credentials(server))


@pytest.mark.parametrize("server", ["https://ci:%s@k8s.example", "https://k8s.example/?token=%s"])
def test_last_of_two_entries_that_differ_only_in_a_credential_applies(repository, server):
    clusters = [{"name": name, "destination": server % name} for name in ("east", "west")]
    files = {"a.yaml": build_application(server % "east"), "live/pod.yaml": POD}
    report = repository.write(
        {**files, ".qoslint.yaml": json.dumps({"clusters": clusters})}
    ).check()
    assert [pod.cluster for pod in report.pods] == ["west"]


@pytest.mark.parametrize("separator", "&;")
def test_servers_that_select_different_clusters_stay_apart(repository, separator):
    for name in ("east", "west"):
        application = build_application(f"{SERVER}{separator}cluster={name}")
        repository.write({f"{name}.yaml": application.replace("name: web", f"name: {name}")})
    pods = repository.write({"live/pod.yaml": POD}).check().pods
    assert {pod.cluster for pod in pods} == {f"{HOST}/?cluster=east", f"{HOST}/?cluster=west"}


@pytest.fixture
def project(repository):
    return repository.write({"a.yaml": build_application(SERVER), "live/pod.yaml": POD})


@pytest.mark.usefixtures("cached")
@pytest.mark.parametrize("others", [[], [{"name": f"{HOST}/?token=another"}]])
def test_configuration_may_name_the_cluster_with_its_token(project, qoslint, others):
    config = {
        "clusters": [{"name": FORMER_NAME, "kubernetes": "1.31"}, *others],
        "expect": [{"pods": {"name": "*"}, "qos": "Guaranteed", "clusters": [FORMER_NAME]}],
    }
    report = project.write({".qoslint.yaml": json.dumps(config)}).check()
    assert [pod.cluster for pod in report.pods] == [HOST]
    assert any(finding.severity.name == "ERROR" for finding in report.findings)
    assert PASSWORD not in str(report) + read_cache(project)
    clusters = json.loads(qoslint("facts").stdout)["clusters"]
    assert (clusters[0]["name"], clusters[0]["kubernetes"]) == (HOST, "1.31")
    assert qoslint("check", "--cluster", FORMER_NAME).returncode == 1


def test_baseline_may_name_the_cluster_with_its_token(project, qoslint):
    qoslint("check", "--write-baseline", "known.txt")
    file = project.root / "known.txt"
    file.write_text(file.read_text().replace(HOST, FORMER_NAME))
    assert "1 suppressed" in qoslint("check", "--baseline", "known.txt").stdout
    project.write({"live/pod.yaml": POD.replace("name: web", "name: api")})
    stale = qoslint("check", "-v", "--baseline", "known.txt")
    assert "--write-baseline" in stale.stdout
    assert PASSWORD not in stale.stdout + stale.stderr


def test_snapshot_may_name_the_cluster_with_its_token(project, qoslint):
    snapshot = {"snapshotVersion": 1, "cluster": FORMER_NAME, "date": "2025-01-01"}
    project.write({"live.txt": json.dumps({**snapshot, "kubernetes": "1.31"})})
    result = qoslint("facts", "--snapshot", "live.txt")
    [cluster] = json.loads(result.stdout)["clusters"]
    assert (cluster["name"], cluster["kubernetes"]) == (HOST, "1.31")
    assert PASSWORD not in result.stdout + result.stderr
