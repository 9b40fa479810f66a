"""The behavior of public registries and chart repositories, simulated on loopback."""

import base64
import gzip
import json
import time
from types import SimpleNamespace
from urllib.parse import parse_qs, urlsplit

import pytest

from qoslint.remote.download import http
from tests.remote.download.builders import application, chart
from tests.remote.download.servers import (
    CHART_TYPES,
    FLUX_TYPES,
    LOGIN,
    build_oci_manifest,
    digest,
    pack,
)

MANIFEST = build_oci_manifest(chart(), CHART_TYPES)
BLOB = f"/v2/web/blobs/{digest(chart())}"


def serve_registry(server, storage, *, login=None, scope="", token_key="token"):
    """Serve a chart with tokens, which only `login` gets, two pages of tags and external blobs."""
    challenge = f'Bearer realm="{server.url}/token",service="s"' + (scope and f',scope="{scope}"')

    def issue_token(request):
        query = {"service": ["s"], "scope": [scope or "repository:web:pull"]}
        received = request.headers["Authorization"], parse_qs(urlsplit(request.path).query)
        status = 200 if received == (login, query) else 403
        request.reply(status, json.dumps({token_key: "t"}).encode())

    def protect(*reply):
        denial = 401, b"", {"WWW-Authenticate": challenge}
        return lambda request: request.reply(
            *(reply if request.headers["Authorization"] == "Bearer t" else denial)
        )

    server.routes |= {
        "/token": issue_token,
        "/v2/web/tags/list": protect(200, b'{"tags": ["1.0.0"]}', {"Link": '</next>; rel="next"'}),
        "/next": protect(200, b'{"tags": ["v1.2.0_up3", "latest", "1234567"]}'),
        "/v2/web/manifests/v1.2.0_up3": protect(200, MANIFEST),
        f"/v2/web/manifests/{digest(MANIFEST)}": protect(200, MANIFEST),
        BLOB: protect(307, b"", {"Location": f"{storage.url}/b?signature=a%2Fb"}),
    }
    storage.routes["/b"] = chart()


def serve_index(server, link):
    entry = {"version": "v1.2.0+up3", "urls": [link], "digest": digest(chart())}
    index = gzip.compress(json.dumps({"entries": {"web": [entry]}}).encode())
    server.routes["/charts/index.yaml"] = lambda request: request.reply(
        200, index, {"Content-Encoding": "gzip"}
    )


def test_external_blobs_are_verified_and_get_no_token(project, server, other_server):
    serve_registry(server, other_server, scope="aws")
    project.write({"a.yaml": application(server.host, "*", "chart: web")})

    other_server.routes["/b"] = chart("6.6.6")
    assert "digest mismatch" in project.fetch()[0]
    other_server.routes["/b"] = chart()
    assert project.fetch() == ["v1.2.0+up3"]
    assert other_server.requests == [("/b", None)] * 2


@pytest.mark.parametrize("version", ["1.2.0", "v1.2.0+up3", "v1.2.0_up3"])
def test_spellings_of_a_tag(project, server, version):
    serve_registry(server, server)
    project.write({"a.yaml": application(server.host, version, "chart: web")})

    assert project.classes("--fetch") == {"a-web": "BestEffort"}


@pytest.mark.parametrize(
    ("entry", "store", "accepted"),
    [
        pytest.param({"auth": LOGIN}, "", base64.b64decode(LOGIN), id="password"),
        pytest.param({"auth": LOGIN}, "", None, id="expired"),
        pytest.param({}, "absent", None, id="missing-helper"),
        pytest.param(
            {"identitytoken": "x"}, "", b"00000000-0000-0000-0000-000000000000:x", id="acr"
        ),
        pytest.param({"username": "me", "password": "x"}, "", b"me:x", id="password"),
    ],
)
def test_logins(project, server, home, entry, store, accepted):
    login = accepted and f"Basic {base64.b64encode(accepted).decode()}"
    serve_registry(server, server, login=login, token_key="access_token")
    config = {"auths": {server.host: entry}, "credsStore": store}
    home.write({".docker/config.json": json.dumps(config)})
    project.write({"a.yaml": application(server.host, "*", "chart: web")})

    assert project.fetch() == ["v1.2.0+up3"]


@pytest.mark.slow
def test_a_login_that_is_only_in_the_credential_store(
    project, server, home, tmp_path_factory, monkeypatch
):
    serve_registry(server, server, login=f"Basic {base64.b64encode(b'me:x').decode()}")
    helper = tmp_path_factory.mktemp("bin") / "docker-credential-keychain"
    helper.write_text("""#!/bin/sh\necho '{"Username": "me", "Secret": "x"}'\n""")
    helper.chmod(0o755)
    monkeypatch.setenv("PATH", str(helper.parent), prepend=":")
    home.write({".docker/config.json": json.dumps({"auths": {}, "credsStore": "keychain"})})
    project.write({"a.yaml": application(server.host, "*", "chart: web")})

    assert project.fetch() == ["v1.2.0+up3"]


def test_a_registry_that_redirects_to_another(project, server, other_server, home):
    serve_registry(other_server, other_server)
    for path in other_server.routes:
        server.redirect(path, other_server.url + path)
    home.write({".docker/config.json": json.dumps({"auths": {server.host: {"auth": LOGIN}}})})
    project.write({"a.yaml": application(server.host, "1.x", "chart: web")})

    assert project.fetch() == ["v1.2.0+up3"]
    assert {header for _, header in other_server.requests} == {None, "Bearer t"}
    assert {header for _, header in server.requests} == {None}


@pytest.mark.parametrize(
    "link",
    [
        "../releases/web+up3.tgz",
        "https://git.example/releases/web+up3.tgz",
        "oci://registry.example/web",
        "oci://registry.example/web:v1.2.0_up3",
        f"oci://registry.example/web@{digest(MANIFEST)}",
    ],
)
def test_links_in_an_index(project, server, link):
    serve_registry(server, server)
    serve_index(server, link)
    server.redirect("/releases/web+up3.tgz", "/b")
    server.routes["/b"] = lambda request: request.reply(200, chart(), {"Content-Encoding": "gzip"})
    prefixes = ("https://git.example", "oci://registry.example")
    project.configure(mirrors=dict.fromkeys(prefixes, server.url))
    project.write({"a.yaml": application(f"{server.url}/charts/", "1.2.0", "chart: web")})

    assert project.fetch() == ["v1.2.0+up3"]


def test_the_cache_is_used_during_a_rate_limit(project, server, monkeypatch):
    monkeypatch.setattr(http, "_RETRY_DELAYS", ())
    server.add_chart("web", "1.0.0", chart())
    project.write({"a.yaml": application(server.url, "1.x", "chart: web")}).fetch()
    server.routes["/index.yaml"] = lambda request: request.reply(429)

    assert project.fetch() == ["1.0.0"]
    assert project.fetch("--update") == ["127.0.0.1 returned HTTP 429"]


@pytest.mark.parametrize(
    ("header", "waits", "result"),
    [
        ("8", [8], "1.0.0"),
        ("soon", [0.2], "1.0.0"),
        ("Thu, 01 Jan 1970 00:00:00 GMT", [0.2], "1.0.0"),
        ("3600", [], "127.0.0.1 returned HTTP 429"),
        ("Fri, 01 Jan 2100 00:00:00 GMT", [], "127.0.0.1 returned HTTP 429"),
    ],
)
def test_waits_as_long_as_the_server_asks(project, server, monkeypatch, header, waits, result):
    slept = []
    monkeypatch.setattr(http, "time", SimpleNamespace(sleep=slept.append, monotonic=time.monotonic))
    server.add_chart("web", "1.0.0", chart())
    replies = iter([(429, b"", {"Retry-After": header}), (200, server.routes["/index.yaml"])])
    server.routes["/index.yaml"] = lambda request: request.reply(*next(replies))

    assert project.write({"a.yaml": application(server.url, "1.x", "chart: web")}).fetch() == [
        result
    ]
    assert slept == waits


def test_unchanged_index_is_not_downloaded_again(project, server):
    statuses = []

    def publish(version):
        server.add_chart("web", version, chart())
        index, etag = server.routes["/index.yaml"], f'W/"{version}"'

        def serve(request):
            is_current = request.headers["If-None-Match"] == etag
            statuses.append(304 if is_current else 200)
            request.reply(statuses[-1], b"" if is_current else index, {"ETag": etag})

        server.routes["/index.yaml"] = serve

    publish("1.0.0")
    project.write({"a.yaml": application(server.url, "1.x", "chart: web")})
    assert project.fetch() == project.fetch("--update") == ["1.0.0"]
    publish("1.1.0")
    assert project.fetch("--update") == ["1.1.0"]
    assert statuses == [200, 304, 200]


@pytest.mark.slow
def test_chart_behind_an_image_index(project, registry):
    other = registry.push("indexed/web", "other", pack({"a.txt": "a"}), FLUX_TYPES)
    registry.push_index("indexed/web", "1.0.0", [other, registry.push("indexed/web", "c", chart())])
    project.write({"a.yaml": application(f"{registry.host}/indexed", "1.0.0", "chart: web")})

    assert project.fetch() == ["1.0.0"]
    assert project.classes()
