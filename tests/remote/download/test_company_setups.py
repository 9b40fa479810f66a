"""Private CAs, logins, proxies and internal servers: where `helm pull` works, so does `fetch`."""

import json
import os
import shutil
import ssl
import subprocess

import pytest

from qoslint.remote.download import policy
from qoslint.remote.download.http import find_proxies
from tests.builders import pod
from tests.programs import require_program
from tests.remote.download.builders import GUARANTEED, application, chart, deploy, run_hook
from tests.remote.download.servers import PASSWORD, USER, Registry, WebServer, digest

pytestmark = pytest.mark.slow
KEYCHAIN = """#!/bin/sh
case $1 in
store) cat > "$HOME/keychain" ;;
get) cat "$HOME/keychain" ;;
esac
"""


@pytest.fixture(scope="module")
def company(tmp_path_factory):
    """A directory with a CA that Python's strict mode rejects, and a certificate for 127.0.0.1."""
    require_program("openssl")
    directory = tmp_path_factory.mktemp("company")
    (directory / "trusted").mkdir()
    request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
    for options in (
        "-subj /CN=ca -keyout ca.key -out trusted/ca.pem",
        "-subj /CN=server -CA trusted/ca.pem -CAkey ca.key -keyout tls.key -out tls.crt "
        "-addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE",
    ):
        subprocess.run(
            f"{request} {options}".split(), cwd=directory, check=True, capture_output=True
        )
    return directory


@pytest.fixture
def internal(company, project):
    server = WebServer(company, company / "tls.crt")
    server.add_chart("web", "1.0.0", chart())
    project.write(deploy(server, "1.0.0"))
    yield server
    server.stop()


@pytest.fixture
def web(project, server):
    server.add_chart("web", "1.0.0", chart())
    project.configure()
    project.write({"pod.yaml": pod("plain")}).commit()
    return server


def test_a_registry_with_a_login_and_a_private_ca(
    project, company, helm, home, monkeypatch, request
):
    registry = Registry(company, company / "tls.crt")
    request.addfinalizer(registry.stop)
    host, config = registry.host, "helm/registry/config.json"
    project.write({"a.yaml": application(host, "1.0.0", "chart: web")})

    def pull():
        return helm("pull", f"oci://{host}/web", "--version=1.0.0"), *project.fetch("--update")

    assert pull() == (
        False,
        "TLS failed for 127.0.0.1: unable to get local issuer certificate; "
        "add the CA to the system's trust store, or set SSL_CERT_FILE",
    )
    monkeypatch.setenv("SSL_CERT_DIR", str(company / "trusted"))
    home.write({config: json.dumps({"auths": {host: {"username": USER, "password": "wrong"}}})})
    assert pull() == (
        False,
        "127.0.0.1 returned HTTP 401; check the URL, "
        "and store your credentials with `helm registry login` or `helm repo add`",
    )
    home.write({config: '{"credsStore": "test"}', "docker-credential-test": KEYCHAIN})
    (home.root / "docker-credential-test").chmod(0o700)
    monkeypatch.setenv("PATH", str(home.root), prepend=os.pathsep)
    (home.root / "web.tgz").write_bytes(chart())
    assert helm("registry", "login", host, "-u", USER, "-p", PASSWORD)
    assert helm("push", "web.tgz", f"oci://{host}")
    assert pull() == (True, "1.0.0")

    project.configure()
    home.write({config: json.dumps({"auths": {host: {"username": USER, "password": PASSWORD}}})})
    assert pull() == (True, "1.0.0")


def test_the_variables_add_to_the_systems_trust_also_through_a_proxy(
    project, internal, server, company, monkeypatch
):
    paths = ssl.get_default_verify_paths()._replace(openssl_cafile=company / "trusted/ca.pem")
    monkeypatch.setenv("https_proxy", server.url)
    assert "unable to get local issuer" in project.fetch()[0]
    monkeypatch.setattr(ssl, "get_default_verify_paths", lambda: paths)

    assert project.fetch() == ["1.0.0"]
    assert set(server.requests) == {(internal.host, None)}


def test_a_wrong_host_name_is_not_blamed_on_the_ca(project, internal, company, monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", str(company / "trusted/ca.pem"))
    url = f"https://localhost:{internal.server_port}"
    project.write({"b.yaml": application(url, "1.0.0", "chart: web", name="b")})

    assert project.fetch("--allow-host=localhost") == [
        "1.0.0",
        "TLS failed for localhost: Hostname mismatch, certificate is not valid for 'localhost'",
    ]


def test_the_ca_of_a_repository_is_trusted_only_for_it(project, internal, company, helm, request):
    other = WebServer(company, company / "tls.crt")
    request.addfinalizer(other.stop)
    assert helm("repo", "add", "team", internal.url, f"--ca-file={company}/trusted/ca.pem")
    assert project.fetch() == ["1.0.0"]
    internal.redirect("/web-1.0.0.tgz", other.url)

    assert "unable to get local issuer" in project.fetch("--update")[0]


@pytest.mark.parametrize(
    ("text", "has_proxy"), [("x, *.example", False), ("x,*", False), ("*.ample", True)]
)
def test_wildcards_in_no_proxy(home, monkeypatch, text, has_proxy):
    monkeypatch.setenv("HTTPS_PROXY", "http://proxy")
    monkeypatch.setenv("NO_PROXY", text)

    assert ("https" in find_proxies("https://charts.example/")) == has_proxy


@pytest.mark.parametrize("alias", ["@team", "alias:team"])
def test_an_added_repository_is_allowed_and_has_an_alias(project, web, helm, alias):
    dependency = {"name": "web", "version": "1.x", "repository": alias}
    metadata = {"apiVersion": "v2", "name": "c", "version": "1.0.0", "dependencies": [dependency]}
    project.write({"c/Chart.yaml": json.dumps(metadata)})
    assert "no repository named 'team'; run `helm repo add`" in project.fetch()[0]
    assert helm("repo", "add", "team", web.url)
    assert helm("dependency", "update", project.root / "c")
    shutil.rmtree(project.root / "c/charts")
    web.add_chart("web", "1.1.0", chart("1.1.0"))

    assert project.fetch() == ["1.0.0"]  # The version in Chart.lock
    assert len(project.classes()) == 2


def test_the_hook_honors_allowed_hosts_from_the_environment(project, web, monkeypatch):
    assert "QOSLINT_ALLOW_HOSTS" in str(run_hook(project, deploy(web, "1.0.0")))
    monkeypatch.setenv("QOSLINT_ALLOW_HOSTS", f"other.example, {web.host}")

    assert [
        item["name"] for item in run_hook(project, deploy(web, "1.0.0", replicas=2))["pods"]
    ] == ["a-web"]


def test_only_the_remote_named_origin_allows_its_server(project, web, monkeypatch):
    monkeypatch.setattr(policy, "_is_local_address", lambda _: False)
    project.git("remote", "add", "fork", f"{web.url}/org/deploy.git")
    assert run_hook(project, deploy(web, "1.0.0"))["pods"] == []
    project.git("remote", "rename", "fork", "origin")

    assert [
        item["name"] for item in run_hook(project, deploy(web, "1.0.0", replicas=2))["pods"]
    ] == ["a-web"]


def test_a_change_cannot_supply_the_users_configuration(project, web, home, monkeypatch):
    monkeypatch.setenv("HOME", str(project.root))
    monkeypatch.delenv("HELM_CONFIG_HOME")
    monkeypatch.setenv("QOSLINT_ALLOW_HOSTS", "localhost:1")
    files = {
        ".config/helm/repositories.yaml": f"repositories: [{{name: a, url: '{web.url}'}}]",
        ".config/helm/registry/config.json": json.dumps({"auths": {web.host: {}}}),
        ".gitconfig": f"[core]\nsshCommand = touch {home.root}/marker && false\n",
        "git.yaml": application("ssh://git@localhost:1/a.git", "v1", "path: k8s", name="b"),
    }

    assert "not a public address" in str(run_hook(project, files | deploy(web, "1.0.0")))
    assert web.requests == []
    assert not (home.root / "marker").exists()


def test_https_is_tried_for_plain_http(project, web, helm):
    assert helm("repo", "add", "team", web.url)
    url = f"http://{web.host}"
    web.routes["/index.yaml"] = web.routes["/index.yaml"].replace(b"- web", f"- {url}/web".encode())
    project.write({"a.yaml": application(url, "1.0.0", "chart: web")})
    assert project.fetch() == ["1.0.0"]
    web.stop()

    assert "to use plain HTTP instead of HTTPS, add the host" in project.fetch("--update")[0]


def test_a_stale_digest_is_a_notice_but_the_lock_is_binding(project, web, helm):
    content = web.routes["/web-1.0.0.tgz"] = chart(resources=GUARANTEED)
    project.write(deploy(web, "1.0.0"))
    assert helm("repo", "add", "team", web.url)
    assert helm("pull", "team/web")

    assert "The index has another digest" in project.run("fetch", "--lock").stderr
    assert "The index has another digest" in project.run("check", "--fetch").stdout
    assert digest(content) in (project.root / "qoslint.lock").read_text()
    assert project.classes()["a-web"] == "Guaranteed"
    shutil.rmtree(project.cache)
    web.routes["/web-1.0.0.tgz"] = chart()
    assert "does not match qoslint.lock" in project.fetch()[0]


def test_a_range_without_a_matching_tag_can_be_a_branch(project, server):
    server.commit("app", {"k8s/pod.yaml": pod("a")}, "v1.2.0")
    subprocess.run(["git", "branch", "2.x"], cwd=server.directory / "org/app.git", check=True)
    for major in "123":
        text = application(f"{server.url}/org/app.git", f"{major}.x", "path: k8s", name=f"a{major}")
        project.write({f"{major}.yaml": text})

    assert project.fetch() == ["v1.2.0", "2.x", "no version matches '3.x'"]
