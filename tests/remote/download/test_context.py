"""Context from the platform's Git repository."""

import json

import pytest

from qoslint.core.span import FileLine
from qoslint.remote.context import parse_context_url

POD = """\
apiVersion: v1
kind: Pod
metadata: {name: %s, namespace: shop}
spec: {containers: [{name: app, image: x, resources: {%s}}]}
"""
LIMITS = """\
apiVersion: v1
kind: LimitRange
metadata: {name: limits, namespace: %s}
spec: {limits: [{type: Container, max: {cpu: 1, memory: 1Gi}}]}
"""
PLATFORM = {
    "shop/limits.yaml": LIMITS % "shop",
    "shop/agent.yaml": POD % ("agent", "limits: {memory: 2GiB}"),
    "overlay/limits.yaml": LIMITS % "other",
    "overlay/kustomization.yaml": "namespace: shop\nresources: [limits.yaml]",
}


@pytest.fixture
def url(project, server):
    server.commit("platform", PLATFORM, "v1")
    project.write({"web.yaml": POD % ("web", "")})
    return f"{server.url}/org/platform.git//%s?ref=main"


def configure(project, **settings):
    project.write(
        {".qoslint.yaml": json.dumps({"fetch": {"allowHosts": ["127.0.0.1"]}, **settings})}
    )


@pytest.mark.parametrize(
    "text",
    [
        "https://github.com/org/platform//a/b.yaml?ref=v1",
        "https://user:secret@github.com/org/platform.git//../a/b.yaml?ref=v1",
        "git@github.com:org/platform.git//a/b.yaml?ref=v1",
        "https://github.com/org/platform/blob/v1/a/b.yaml",
    ],
)
def test_url_forms(text):
    context = parse_context_url(text, FileLine("", 1))
    assert (context.source.kind, context.name) == (
        "git",
        "git://github.com/org/platform@v1/a/b.yaml",
    )


@pytest.mark.slow
@pytest.mark.parametrize("path", ["shop", "shop/limits.yaml", "overlay", "overlay/limits.yaml"])
def test_context_is_a_gap_until_it_is_fetched(project, url, path):
    option = f"--context={url % path}"
    before = project.run("check", "--require-complete", option)
    assert before.returncode == 1
    assert "Pass --fetch" in before.stdout
    after = project.run("check", "--require-complete", "--fetch", option)
    assert after.returncode == 0, after.stdout
    assert project.classes(option) == {"web": "Guaranteed"}


def test_lock_file_pins_the_context(project, server, url):
    configure(project, context=[url % "shop"], clusters=[{"name": "prod", "paths": ["."]}])
    project.fetch("--lock")
    server.commit("platform", {"shop/limits.yaml": LIMITS % "other"}, "v2")
    assert project.classes("--fetch", "--locked") == {"web": "Guaranteed"}
    project.fetch("--lock", "--update")
    assert project.classes() == {"web": "BestEffort"}


def test_change_is_rejected_by_remote_limit_range(project, url):
    configure(project, context=[url % "shop"])
    project.commit().write({"web.yaml": POD % ("web", "limits: {memory: 2Gi}")})
    result = project.run("check", "--fetch", "--since=HEAD", "--config-from=HEAD")
    assert result.returncode == 1
    assert "platform@main/shop/limits.yaml:4" in result.stdout


def test_wrong_path_is_reported(project, url):
    assert (
        "shoop does not exist" in project.run("check", "--fetch", "--context", url % "shoop").stdout
    )
