"""Installation of a pinned Helm from a conda channel on loopback."""

import hashlib
import io
import json
import socket
import subprocess
import tarfile
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from qoslint.remote.download.transfers import Supervisor

pytestmark = pytest.mark.slow

POD = "{apiVersion: v1, kind: Pod, metadata: {name: %s}, spec: {containers: [{name: a, image: a}]}}"
HELM = f"#!/bin/sh\necho '---\n# Source: web/templates/pod.yaml\n{POD % 'charted'}'\n"
CHART = "{apiVersion: v2, name: web, version: 1.0.0}"
PIN = "helmVersion: 3.99.0\n"
ARCHIVE = "kubernetes-helm-3.99.0-0.tar.bz2"
INDEX = {"name": "kubernetes-helm", "version": "3.99.0", "build": "0", "build_number": 0}


def build_package(program):
    buffer = io.BytesIO()
    files = {"bin/helm": program, "info/files": "bin/helm\n", "info/index.json": json.dumps(INDEX)}
    with tarfile.open(fileobj=buffer, mode="w:bz2") as archive:
        for name, text in files.items():
            member = tarfile.TarInfo(name)
            member.size, member.mode = len(text), 0o755
            archive.addfile(member, io.BytesIO(text.encode()))
    return buffer.getvalue()


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        body = self.server.files.get(self.path.removeprefix("/noarch/"), b"")
        self.send_response(200 if body else 404)
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(body)

    do_HEAD = do_GET

    def log_message(self, *arguments):
        self.server.requests.append(self.path)


@pytest.fixture
def channel(repository, monkeypatch):
    monkeypatch.setenv("NO_PROXY", "127.0.0.1")
    repository.write(
        {
            ".qoslint.yaml": PIN,
            "a/Chart.yaml": CHART,
            "b/Chart.yaml": CHART,
            "pod.yaml": POD % "plain",
        }
    )
    package = build_package(HELM)
    record = {**INDEX, "depends": [], "sha256": hashlib.sha256(package).hexdigest()}
    index = {"info": {"subdir": "noarch"}, "packages": {ARCHIVE: record}}
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.files = {ARCHIVE: package, "repodata.json": json.dumps(index).encode()}
        server.requests, server.url = [], f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield server
        server.shutdown()


def test_fetch_installs_missing_renderer_once(qoslint, channel):
    mirror = f"--mirror=conda-forge={channel.url}"
    offline = qoslint("check", "--fetch", "--no-fetch", "-o", "concise", mirror)
    assert (offline.returncode, channel.requests) == (1, [])
    assert offline.stdout.count("Run `qoslint fetch` to install it") == 1
    assert "default/plain" in offline.stdout

    assert "Installed helm 3.99.0." in qoslint("fetch", mirror).stdout
    channel.requests.clear()
    assert "charted" in qoslint("pods", "--no-cache").stdout
    assert "charted" in qoslint("pods", "--fetch", mirror).stdout
    assert channel.requests == []
    helm, _ = json.loads(qoslint("doctor", "-o", "json").stdout)["renderers"]
    assert (helm["source"], helm["version"]) == ("cache", "3.99.0")


def test_modified_package_is_not_installed(qoslint, channel):
    channel.files[ARCHIVE] = build_package(f"{HELM}# modified")
    checked = qoslint("check", "--fetch", "-o", "concise", f"--mirror=conda-forge={channel.url}")
    assert (checked.returncode, "installing it failed" in checked.stdout) == (1, True)
    result = qoslint("fetch", f"--mirror=conda-forge={channel.url}")
    assert (result.returncode, channel.requests[-1]) == (1, f"/noarch/{ARCHIVE}")
    assert "Cannot install helm 3.99.0" in result.stdout
    assert "charted" not in qoslint("pods").stdout


def test_configuration_cannot_supply_a_program(qoslint, channel, repository):
    fetch = {"mirrors": {"conda-forge": channel.url}, "onlyHosts": ["127.0.0.1"]}
    repository.write({".qoslint.yaml": f"{PIN}fetch: {json.dumps(fetch)}"})
    assert "is not in fetch.onlyHosts" in qoslint("check", "--fetch", "-o", "concise").stdout
    assert channel.requests == []


def test_the_hook_does_not_wait_for_a_silent_channel_twice(
    qoslint, channel, repository, monkeypatch
):
    repository.write({".qoslint.yaml": f"{PIN}fetch: {{timeout: 0.5}}"}).commit()
    repository.write({"c/Chart.yaml": CHART})
    subprocess.run(["git", "add", "-A"], cwd=repository.root, check=True)

    with socket.create_server(("127.0.0.1", 0)) as silent:
        mirror = f"--mirror=conda-forge=http://127.0.0.1:{silent.getsockname()[1]}"
        command = ("check", "--staged", "--fetch", "-v", "--select=QOS901", mirror)
        first = qoslint(*command)
        monkeypatch.setattr(Supervisor, "run", lambda *_: pytest.fail("the hook waits again"))
        second = qoslint(*command)

    assert (first.returncode, second.returncode, second.stdout) == (0, 0, first.stdout)
    assert "Not checked: c (installing a renderer failed: " in first.stdout
