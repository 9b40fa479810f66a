"""Failing and hostile servers, and the handling of credentials."""

import json
import os
import socket
import subprocess
import sys

import pytest

from qoslint.remote.causes import FetchCause
from qoslint.remote.download import git, http, policy
from tests.builders import pod
from tests.remote.download.builders import application, chart
from tests.remote.download.servers import (
    FLUX_TYPES,
    LOGIN,
    PASSWORD,
    USER,
    pack,
)

ARCHIVE = "/web-1.0.0.tgz"
ARTIFACT = pack({"k8s/pod.yaml": pod("a")})


@pytest.fixture
def web(project, server):
    server.add_chart("web", "1.0.0", chart())
    project.write({"a.yaml": application(server.url, "1.0.0", "chart: web")})
    return server


def assert_no_secret(project):
    for file in (*project.cache.rglob("*"), project.root / "qoslint.lock"):
        text = file.read_text() if file.is_file() else ""
        assert PASSWORD not in text
        assert LOGIN not in text


@pytest.mark.slow
def test_each_failure_is_one_finding_and_other_sources_continue(project, web, monkeypatch):
    monkeypatch.setattr(http, "MAX_RESPONSE_BYTES", 10_000)
    faults = {
        "HTTP 401": lambda request: request.reply(401),
        "HTTP 404": None,
        "not a gzip archive": b"<html>",
        "is larger than": bytes(10_001),
        "closed the connection": lambda request: request.reply(200, b"x", {"Content-Length": 9}),
        "TooManyRedirects": lambda request: request.reply(302, headers={"Location": request.path}),
    }
    for index, route in enumerate(faults.values()):
        web.add_chart(f"c{index}", "1.0.0", chart(name=f"c{index}"))
        web.routes[f"/c{index}-1.0.0.tgz"] = route
        project.write(
            {f"{index}.yaml": application(web.url, "1.0.0", f"chart: c{index}", name=f"c{index}")}
        )

    findings = project.findings("QOS9", "--fetch")

    for index, (expected, (line, message)) in enumerate(zip(faults, findings, strict=True)):
        assert line == f"chart: c{index}"
        assert expected in message
    assert project.classes() == {"a-web": "BestEffort"}
    groups = project.run_json("check", "--fetch")["coverage"]["unchecked"]
    assert {group["cause"].partition(": ")[2]: len(group["names"]) for group in groups} == {
        FetchCause.WRONG_LOGIN: 1,
        FetchCause.NOT_FOUND: 1,
        FetchCause.INVALID: 2,
        FetchCause.TOO_LARGE: 1,
        FetchCause.UNREACHABLE: 1,
    }
    fetched = project.run("fetch")
    assert fetched.returncode == 1
    assert all(expected in fetched.stdout + fetched.stderr for expected in faults)
    assert len(list(project.cache.glob("sources/trees/*"))) == 1
    assert not list(project.cache.glob("sources/new-*"))


def test_a_silent_server_times_out(project, web):
    project.configure(allowHosts=[web.host], timeout=0.2)
    web.routes["/index.yaml"] = lambda request: request.rfile.read()

    assert "timed out" in project.fetch()[0]


def test_a_server_error_is_retried_without_reading_its_body(project, web):
    def fail_once(request):
        web.routes[ARCHIVE] = chart()
        request.reply(503, headers={"Content-Length": 256 << 20})
        for _ in range(256):
            request.wfile.write(bytes(1 << 20))
        web.routes[ARCHIVE] = b"The client read the whole body."

    web.routes[ARCHIVE] = fail_once

    assert project.fetch() == ["1.0.0"]
    assert web.routes[ARCHIVE] == chart()


def test_a_private_host_and_its_certificate_must_be_trusted(project, web, monkeypatch):
    project.configure()
    assert "not a public address" in project.fetch()[0]
    monkeypatch.delenv("SSL_CERT_FILE")
    assert "TLS failed" in project.fetch("--allow-host", web.host)[0]
    assert web.requests == []


@pytest.mark.parametrize(
    ("base_config", "expected"),
    [({}, "not a public address"), ({"invalid": True}, "is not in the repository")],
)
def test_a_change_cannot_allow_a_host_for_itself(project, server, base_config, expected):
    project.configure(**base_config)
    project.write({"pod.yaml": pod("a")}).commit().configure(allowHosts=["*"])
    project.write({"a.yaml": application(server.url, "1.0.0", "chart: web")})

    [(_, message)] = project.findings("QOS902", "--fetch", "--since=HEAD", "--config-from=HEAD")

    assert expected in message
    assert server.requests == []


def test_a_configured_mirror_does_not_fill_the_cache_for_others(project, server):
    server.commit("app", {"k8s/pod.yaml": pod("a")}, "v1.0.0")
    project.configure(mirrors={"https://git.example": server.url})
    project.write({"a.yaml": application("https://git.example/org/app.git", "v1.0.0", "path: k8s")})
    assert project.classes("--fetch") == {"a": "BestEffort"}

    project.configure()
    assert project.classes() == {}
    project.fetch("--mirror", f"https://git.example={server.url}")
    assert project.classes() == {"a": "BestEffort"}


def test_redirects_are_subject_to_the_policy(project, web, other_server):
    project.configure(allowHosts=[web.host])
    other_server.routes[ARCHIVE] = chart()
    other_server.commit("app", {"k8s/pod.yaml": pod("a")}, "v1")
    web.redirect(ARCHIVE, other_server.url + ARCHIVE)
    web.redirect(
        "/old/info/refs", f"{other_server.url}/org/app.git/info/refs?service=git-upload-pack"
    )
    project.write({"b.yaml": application(f"{web.url}/old", "v1", "path: k8s", name="b")})

    assert ["not a public address" in error for error in project.fetch()] == [True, True]
    assert other_server.requests == []
    assert project.fetch("--allow-host", other_server.host) == ["v1", "1.0.0"]


def test_dns_rebinding_is_detected(project, server, monkeypatch):
    resolve = socket.getaddrinfo
    # Only the lookup for the connection has a port.
    monkeypatch.setattr(
        socket,
        "getaddrinfo",
        lambda _, port, *rest, **options: resolve(
            "127.0.0.1" if port else "1.1.1.1", port, *rest, **options
        ),
    )
    project.write(
        {"a.yaml": application(f"https://x.example:{server.server_port}", "1.0.0", "chart: web")}
    )

    assert "x.example is not a public address" in project.fetch()[0]


def test_a_proxy_is_used(project, web, other_server, monkeypatch):
    monkeypatch.setenv("https_proxy", f"https://{USER}:{PASSWORD}@{other_server.host}")
    assert project.fetch() == ["1.0.0"]
    assert set(other_server.requests) == {(web.host, f"Basic {LOGIN}")}
    other_server.stop()
    assert project.fetch("--update") == ["cannot connect to 127.0.0.1 through the proxy"]
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    assert project.fetch("--update") == ["1.0.0"]


def test_helm_and_git_credentials_go_only_to_their_own_server(project, web, other_server, home):
    web.is_private = True
    web.commit("app", {"k8s/pod.yaml": pod("a")}, "v1")
    web.redirect(ARCHIVE, other_server.url + ARCHIVE)
    other_server.routes[ARCHIVE] = chart()
    project.write({"b.yaml": application(f"{web.url}/org/app.git", "v1", "path: k8s", name="b")})
    assert ["credentials" in error for error in project.fetch()] == [True, True]
    entry = {"url": web.url, "username": USER, "password": PASSWORD}
    home.write(
        {
            "helm/repositories.yaml": json.dumps({"repositories": [entry]}),
            ".gitconfig": "[credential]\nhelper = store\n",
            ".git-credentials": f"https://{USER}:{PASSWORD}@{web.host}\n",
        }
    )

    assert project.fetch("--lock") == ["v1", "1.0.0"]
    assert other_server.requests == [(ARCHIVE, None)]
    assert_no_secret(project)


def test_credentials_in_urls_are_not_repeated(project, server):
    server.routes["/pod.yaml"] = pod("a").encode()
    url = f"https://{USER}:{PASSWORD}@{server.host}"
    resources = [f"{url}/pod.yaml?token={PASSWORD}", f"{url}/org/absent.git//base"]
    project.write({"kustomization.yaml": json.dumps({"resources": resources})})

    outputs = [project.findings("QOS902"), project.findings("QOS902", "--fetch")]

    assert [len(findings) for findings in outputs] == [2, 1]
    assert not any(PASSWORD in message for findings in outputs for _, message in findings)
    assert PASSWORD not in str(project.run_json("fetch", "--lock"))
    assert_no_secret(project)


def test_debug_log_shows_downloads_without_credentials(project, server, caplog):
    server.redirect("/pod.yaml", f"{server.url}/{PASSWORD}/moved.yaml?signature={PASSWORD}")
    url = f"https://{USER}:{PASSWORD}@{server.host}"
    resources = [f"{url}/pod.yaml?token={PASSWORD}", f"{url}/org/absent.git//base"]
    project.write({"kustomization.yaml": json.dumps({"resources": resources})})

    project.findings("QOS902", "--fetch", "--debug")

    assert f"GET {server.url}/.../moved.yaml: HTTP 404" in caplog.text
    assert f"-- {server.url}/.../absent.git" in caplog.text
    assert PASSWORD not in caplog.text


@pytest.mark.slow
def test_a_registry_login_from_a_credential_helper(project, running_registry, home, monkeypatch):
    host = running_registry.host
    running_registry.push("private", "v1", ARTIFACT, FLUX_TYPES)
    project.write({"a.yaml": application(f"oci://{host}/private", "v1", "path: k8s")})
    assert "HTTP 401" in project.fetch()[0]
    login = json.dumps({"Username": USER, "Secret": PASSWORD})
    home.write(
        {
            "helm/registry/config.json": json.dumps({"credHelpers": {host: "test"}}, indent="\t"),
            "docker-credential-test": f"#!/bin/sh\necho '{login}'\n",
        }
    )
    (home.root / "docker-credential-test").chmod(0o700)
    monkeypatch.setenv("PATH", str(home.root), prepend=os.pathsep)

    assert project.fetch("--lock") == ["v1"]
    assert_no_secret(project)


@pytest.mark.slow
def test_unscoped_git_credentials_go_only_to_listed_hosts(project, server, home, monkeypatch):
    monkeypatch.setattr(policy, "require_public_address", lambda *_: None)
    monkeypatch.setenv("GIT_ASKPASS", "echo")
    server.is_private = True
    server.commit("app", {"k8s/pod.yaml": pod("a")}, "v1")
    project.write({"a.yaml": application(f"{server.url}/org/app.git", "v1", "path: k8s")})
    header = f"extraHeader = Authorization: Basic {LOGIN}\n"
    home.write({".gitconfig": f"[http]\n{header}"})

    project.configure()
    assert "access was denied" in project.fetch()[0]
    assert {authorization for _, authorization in server.requests} == {None}
    assert project.fetch("--allow-host", server.host) == ["v1"]
    home.write({".gitconfig": f'[http "{server.url}"]\n{header}'})
    assert project.fetch() == ["v1"]


def test_git_runs_nothing_that_a_repository_names(project, server, home):
    marker, url = home.root / "marker", f"{server.url}/org/app.git"
    server.commit("app.git/sub", {"pod.yaml": pod("sub")}, "v1")
    modules = f'[submodule "sub"]\npath = sub.git\nurl = {url}/sub.git\n'
    (server.directory / "org/app.git/link.yaml").symlink_to(home.root / "outside.yaml")
    server.commit(
        "app", {"p.yaml": pod("a"), ".gitattributes": "* filter=x", ".gitmodules": modules}, "v1"
    )
    home.write(
        {
            "outside.yaml": pod("outside"),
            "reference-transaction": f"#!/bin/sh\ntouch {marker}\n",
            ".gitconfig": f'[filter "x"]\nsmudge = touch {marker}\n[protocol]\nallow = always\n'
            f"[core]\nhooksPath = {home.root}\n[submodule]\nrecurse = true\n",
        }
    )
    (home.root / "reference-transaction").chmod(0o700)
    sources = ((url, "v1"), (url, "--upload-pack"), (url, "absent"), (f"ext::touch {marker}", "v1"))
    for index, source in enumerate(sources):
        text = application(*source, "path: .", "directory: {recurse: true}", name=f"a{index}")
        project.write({f"{index}.yaml": text})

    assert project.fetch() == [
        "only well-formed HTTPS, OCI and SSH URLs are supported",
        "'--upload-pack' is not a valid revision",
        "no such revision",
        "v1",
    ]
    assert project.classes().keys() == {"a"}
    assert not marker.exists()


@pytest.mark.skipif(sys.platform != "linux", reason="needs prlimit")
@pytest.mark.usefixtures("wait_for_limits")
def test_the_size_of_a_git_repository_is_limited(project, server, monkeypatch):
    monkeypatch.setattr(git, "MAX_REPOSITORY_BYTES", 100_000)
    server.commit("app", {"k8s/big": "x" * 20_000_000}, "v1")
    project.write({"a.yaml": application(f"{server.url}/org/app.git", "v1", "path: k8s")})

    assert "larger than" in project.fetch()[0]


@pytest.mark.slow
def test_an_interrupted_fetch_leaves_no_entry(project, web):
    def interrupt(request):
        request.reply(200, chart()[:20], {"Content-Length": len(chart())})
        process.terminate()
        request.rfile.read()

    web.routes[ARCHIVE] = interrupt
    with subprocess.Popen([sys.executable, "-m", "qoslint", "fetch"], cwd=project.root) as process:
        assert process.wait(120) == 143

    assert list(project.cache.glob("sources/*")) == []
    web.routes[ARCHIVE] = chart()
    assert project.fetch() == ["1.0.0"]


@pytest.mark.slow
def test_remotes_is_not_advised_for_a_kustomize_base(project, server):
    project.write({"kustomization.yaml": f"resources: ['{server.url}/a/gone.git//web?ref=v1']"})
    report = json.loads(project.run("check", "--fetch", "-ojson", "--select=QOS902").stdout)
    [finding] = report["findings"]
    assert finding["help"] == "Run `qoslint fetch` to try again, or copy it into the repository."
