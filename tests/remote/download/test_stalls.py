"""Servers that refuse, never answer, trickle or stop halfway, and the time that they may cost."""

import os
import re
import signal
import socket
import threading
from contextlib import suppress
from pathlib import Path

import pytest

from qoslint.project.revision_loader import RevisionLoader
from qoslint.remote import waiting
from qoslint.remote.causes import FetchCause
from qoslint.remote.download import git
from qoslint.remote.download.transfers import Supervisor, Transfer, get_progress
from qoslint.remote.options import FetchOptions
from qoslint.remote.store import FetchFailure
from qoslint.remote.waiting import WaitingBudget
from tests.builders import pod
from tests.remote.download.builders import application, chart, deploy, run_hook

pytestmark = pytest.mark.slow
TIMEOUT = 0.5
SOURCES = {
    "git": ("https://{}/org/app.git", "v1.0.0", "path: k8s"),
    "http": ("https://{}", "1.0.0", "chart: web"),
    "oci": ("oci://{}/app", "v1.0.0", "path: k8s"),
}
PATHS = ("/org/app.git/info/refs", "/index.yaml", "/v2/app/manifests/v1.0.0")
HEAD = b"HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n\r\n"


def trickle(request, start):
    request.wfile.write(start)
    while not threading.Event().wait(0.05) and request.server.socket.fileno() >= 0:
        request.wfile.write(b"x")


FAULTS = {
    "refuses": None,
    "never answers": lambda request: request.rfile.read(),
    "trickles a header": lambda request: trickle(request, b"HTTP/1.1 200 OK\r\nX: "),
    "trickles the body": lambda request: trickle(request, HEAD),
    "closes halfway": lambda request: request.wfile.write(HEAD + bytes(50_000)),
    "stalls halfway": lambda request: (
        request.wfile.write(HEAD + bytes(50_000)),
        request.rfile.read(),
    ),
}


@pytest.fixture
def silent_port():
    """A port on which the kernel accepts connections that nobody serves."""
    with socket.create_server(("127.0.0.1", 0), backlog=64) as listener:
        yield listener.getsockname()[1]


def write_sources(project, host):
    project.configure(allowHosts=["127.0.0.1", "*.example"], timeout=TIMEOUT)
    project.write({"pod.yaml": pod("plain")}).commit()
    return {
        f"{name}.yaml": application(url.format(host), *rest, name=name)
        for name, (url, *rest) in SOURCES.items()
    }


def assert_nothing_is_left(project, host):
    sources = project.cache / "sources"
    # Unlike `rglob`, this tolerates that an abandoned thread removes its empty directories.
    files = [Path(parent, name) for parent, _, names in os.walk(sources) for name in names]
    assert [path for path in files if not path.is_relative_to(sources / "refs")] == []
    for file in Path("/proc").glob("[0-9]*/cmdline"):
        with suppress(OSError):
            assert host.encode() not in file.read_bytes() or is_killed(file.parent)


def is_killed(process):
    """On a busy machine, a child of Git can still be listed for a moment after its SIGKILL."""
    status = (process / "status").read_text()
    pending = int(re.search(r"ShdPnd:\s*(\w+)", status)[1], 16)
    return pending & 1 << (signal.SIGKILL - 1) or not (process / "cmdline").read_bytes()


def assert_unchecked(report, count):
    # On a busy machine, one download can time out while another finds its connection closed.
    groups = report["coverage"]["unchecked"]
    assert sum(len(group["names"]) for group in groups) == count
    for group in groups:
        assert group["cause"].endswith((FetchCause.TIMEOUT, FetchCause.UNREACHABLE))
        assert "`qoslint fetch`" in group["remedy"]
    assert "error" not in {finding["severity"] for finding in report["findings"]}


@pytest.mark.parametrize("fault", FAULTS)
def test_the_hook_gives_up_on_git_http_and_oci_and_remembers_it(
    project, server, fault, monkeypatch
):
    server.routes.update(dict.fromkeys(PATHS, FAULTS[fault]))
    if fault == "refuses":
        server.stop()
    files = write_sources(project, server.host)

    assert_unchecked(run_hook(project, files), 3)
    assert_nothing_is_left(project, server.host)

    monkeypatch.setattr(Supervisor, "run", lambda *_: pytest.fail("the hook waits again"))
    edited = {name: text.replace("1.0.0", "1.0.1") for name, text in files.items()}
    assert_unchecked(run_hook(project, edited), 3)


@pytest.mark.parametrize("fault", ["trickles a header", "stalls halfway"])
def test_fetch_gives_up_too(project, server, fault):
    server.routes.update(dict.fromkeys(PATHS, FAULTS[fault]))
    project.write(write_sources(project, server.host))

    assert ["timed out" in error for error in project.fetch()] == [True] * 3
    assert_nothing_is_left(project, server.host)


def test_a_git_transfer_that_is_stuck_between_two_commands_leaves_nothing(project, monkeypatch):
    released, ended, fetch = threading.Event(), threading.Event(), git._fetch_commit

    def fetch_late(job):
        released.wait()
        try:
            return fetch(job)
        finally:
            ended.set()

    monkeypatch.setattr(git, "_fetch_commit", fetch_late)
    project.write({"git.yaml": write_sources(project, "stuck.example")["git.yaml"]})

    assert "timed out" in project.fetch()[0]
    assert_nothing_is_left(project, "stuck.example")
    released.set()
    assert ended.wait(60)
    assert_nothing_is_left(project, "stuck.example")


def test_half_of_a_git_pack_is_removed(project, server):
    server.commit("app", {"k8s/pod.yaml": pod("a"), "big": os.urandom(200_000).hex()}, "v1.0.0")
    sent = []

    def stall_in_the_pack(request):
        reply = request.reply

        def reply_with_half(status, body, headers):
            if len(body) < 100_000:
                return reply(status, body, headers)
            reply(status, body[:100_000], {**headers, "Content-Length": len(body)})
            sent.append(request.path)
            return request.rfile.read()

        request.reply = reply_with_half
        request._run_git_backend(request.path, "")

    server.routes["/org/app.git/git-upload-pack"] = stall_in_the_pack
    project.write({"git.yaml": write_sources(project, server.host)["git.yaml"]})
    project.configure(allowHosts=["127.0.0.1"], timeout=1.5)

    assert "timed out" in project.fetch()[0]
    assert sent
    assert_nothing_is_left(project, server.host)


def test_a_proxy_that_never_answers(project, silent_port, monkeypatch):
    monkeypatch.setenv("https_proxy", f"http://127.0.0.1:{silent_port}")
    host = f"host-{silent_port}.example"

    assert_unchecked(run_hook(project, write_sources(project, host)), 3)
    assert_nothing_is_left(project, host)


def test_the_base_and_the_head_share_the_budget(project, server, other_server, monkeypatch):
    monkeypatch.setattr(waiting, "_SHARE_OF_ONE_SILENCE", 1)
    project.configure(allowHosts=["127.0.0.1"], timeout=TIMEOUT)
    server.routes["/index.yaml"] = FAULTS["trickles a header"]
    project.write(deploy(server, "1.0.0")).commit()

    report = run_hook(project, deploy(other_server, "1.0.0"))

    assert_unchecked(report, 1)
    assert other_server.requests == []


def test_a_source_that_stalls_does_not_block_its_host(project, server):
    project.configure(allowHosts=["127.0.0.1"], timeout=2)
    server.add_chart("web", "1.0.0", chart())
    server.routes["/dead/index.yaml"] = FAULTS["closes halfway"]
    project.write({"pod.yaml": pod("plain")}).commit()

    def build_files(version):
        dead = application(f"{server.url}/dead", version, "chart: web", name="dead")
        return deploy(server, version) | {"dead.yaml": dead}

    run_hook(project, build_files("1.0.0"))
    server.add_chart("web", "1.0.1", chart("1.0.1"))
    server.requests.clear()
    report = run_hook(project, build_files("1.0.1"))

    assert [item["name"] for item in report["pods"]] == ["a-web"]
    assert [path for path, _ in server.requests] == ["/index.yaml", "/web-1.0.1.tgz"]


def test_discovery_is_repeated_only_if_a_source_arrived(project, server, monkeypatch):
    calls, discover = [], RevisionLoader.discover
    monkeypatch.setattr(RevisionLoader, "discover", lambda self: calls.append(1) or discover(self))
    remote = f"resources: ['{server.url}/pod.yaml']"
    project.write(deploy(server, "1.0.0") | {"k/kustomization.yaml": remote})

    findings = project.findings("QOS902", "--fetch")
    assert ["HTTP 404" in message for _, message in findings] == [True, True]
    assert len(calls) == 1

    server.add_chart("web", "1.0.0", chart())
    assert project.classes("--fetch") == {"a-web": "BestEffort"}
    assert len(calls) == 3


def run_transfers(downloads, budget):
    """Run (host, function) pairs as the hook does, and return the results."""
    options = FetchOptions(timeout=0.2, hook_timeout=1, is_hook=True)
    transfers = [Transfer(host, str(index), run) for index, (host, run) in enumerate(downloads)]
    return Supervisor(options, budget).run(transfers, "testing")


def receive(chunks, size):
    with get_progress().waiting(), suppress(Exception):
        for _ in range(chunks):
            threading.Event().wait(0.01)
            get_progress().add_bytes(size)
    return "received"


def test_silent_hosts_use_up_the_budget_and_later_ones_are_not_asked():
    started, budget = [], WaitingBudget()

    def stall():
        started.append(1)
        return receive(10_000, 1)

    results = run_transfers([(f"host{number}", stall) for number in range(60)], budget)

    assert all(isinstance(item, FetchFailure) and item.is_unreachable for item in results)
    assert 6 <= len(started) <= 24


def test_a_download_that_makes_progress_outlasts_the_budget():
    assert run_transfers([("a", lambda: receive(120, 10_000))], WaitingBudget()) == ["received"]


def test_a_silent_host_is_not_asked_again_but_another_is():
    dead, budget = ("dead", lambda: receive(10_000, 0)), WaitingBudget()
    run_transfers([dead], budget)
    budget.silent = 0.75

    results = run_transfers([("dead", lambda: "asked"), ("live", lambda: "asked")], budget)

    assert results == [
        FetchFailure(FetchCause.TIMEOUT, "dead", "the request to dead timed out"),
        "asked",
    ]
