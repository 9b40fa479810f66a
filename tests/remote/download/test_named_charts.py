"""A remote chart that the command line or `charts` names is checked with local values."""

import json

import pytest

from tests.builders import pod
from tests.remote.download.builders import BURSTABLE, GUARANTEED, chart

pytestmark = pytest.mark.slow
MISPLACED = f"resources: {GUARANTEED}\n"
SIZED = f"app:\n  resources: {GUARANTEED}\n"


def configure(project, *charts, **settings):
    config = {"fetch": {"allowHosts": ["127.0.0.1"]}, "charts": charts, **settings}
    project.write({".qoslint.yaml": json.dumps(config, indent=1)})


def entry(url, version="1.0.0", **environments):
    return {"url": url, "version": version, "environments": environments}


def test_one_command_names_the_key_without_effect(project, registry):
    registry.push("named/web", "1.0.0", chart())
    project.write({"deploy/web.yaml": MISPLACED, "other.yaml": pod("other")})
    arguments = (f"oci://{registry.host}/named/web:1.0.0", "-f", "deploy/web.yaml")

    offline = project.run("check", *arguments)
    assert offline.returncode == 2
    assert "chart web is not in the cache; pass --fetch" in offline.stderr

    [(line, message)] = project.findings("QOS711", "--fetch", *arguments)
    assert line == MISPLACED.strip()
    assert "`resources` has no effect on release web; did you mean `app.resources`?" in message

    project.write({"deploy/web.yaml": SIZED})
    assert project.classes(*arguments) == {"web-web": "Guaranteed"}
    assert project.findings("QOS", *arguments) == []


def test_the_command_that_locked_asks_for_locks_a_chart_argument(project, server):
    server.add_chart("web", "1.0.0", chart())
    project.write({"web.yaml": SIZED})
    arguments = ("check", "--locked", f"{server.url}/web:1.0.0", "-f", "web.yaml")
    command = " ".join(project.run(*arguments).stderr.split()).split("`")[1]
    assert project.run(*command.split()[1:]).returncode == 0
    assert project.run(*arguments, "--require-complete").returncode == 0


def test_a_chart_argument_that_cannot_be_fetched_stops_the_run(project):
    project.write({"web.yaml": SIZED})
    result = project.run("check", "--fetch", "https://127.0.0.1:1/web:1.0.0", "-f", "web.yaml")
    assert result.returncode == 2
    assert "cannot fetch https://127.0.0.1:1/web" in result.stderr


def test_a_values_file_without_a_chart_gets_a_remedy_that_works(project, server):
    server.add_chart("web", "1.0.0", chart())
    values = "app:\n  resources:\n    limits: {cpu: 1, memory: 1Gi}\n"
    project.write({"deploy/values.yaml": values, "pod.yaml": pod("a", GUARANTEED)})
    output = " ".join(project.run("check").stdout.split())
    command = output.partition("with `qoslint ")[2].partition("`")[0]
    command = command.replace("REPOSITORY_URL/CHART:VERSION", f"{server.url}/web:1.0.0")
    assert project.run(*command.split(), "--require-complete").returncode == 0

    configure(project, entry(f"{server.url}/web", default={"values": ["deploy/values.yaml"]}))
    assert project.run("check", "--require-complete").returncode == 0
    assert project.classes() == {"a": "Guaranteed", "web-web": "Guaranteed"}


def test_environments_go_to_their_clusters_and_the_version_is_locked(project, server):
    server.add_chart("web", "1.0.0", chart(resources=BURSTABLE))
    project.write({"prod/web.yaml": SIZED, "dev/a.yaml": pod("a", GUARANTEED)})
    configure(
        project,
        entry(f"{server.url}/web", "1.x", prod={"values": ["prod/web.yaml"]}, dev={}),
        clusters=[{"name": name, "paths": [name]} for name in ("dev", "prod")],
    )
    assert project.fetch("--lock") == ["1.0.0"]
    server.add_chart("web", "1.1.0", chart("1.1.0"))

    assert project.classes("--fetch", "--cluster=dev") == {
        "a": "Guaranteed",
        "web-web": "Burstable",
    }
    assert project.classes("--locked", "--cluster=prod") == {"web-web": "Guaranteed"}
    assert project.classes("prod/web.yaml") == {"web-web": "Guaranteed"}


@pytest.mark.parametrize(
    ("url", "expected"),
    [("{server}/web", "error: QOS901"), ("https://127.0.0.1:1/web", "warning: QOS902")],
    ids=["unknown version", "unreachable"],
)
def test_an_unavailable_chart_is_one_finding_and_the_rest_is_checked(
    project, server, url, expected
):
    server.add_chart("web", "1.0.0", chart())
    project.write({"web.yaml": SIZED, "a.yaml": pod("a")})
    configure(project, entry(url.format(server=server.url), "9.9.9", prod={"values": ["web.yaml"]}))

    [(line, message), (_, other)] = project.findings("QOS9,QOS103", "--fetch")

    assert line.startswith('"url"')
    assert message.startswith(expected)
    assert "cannot fetch" in message
    assert "BestEffort" in other


def test_a_change_of_the_values_or_the_version_is_compared(project, server):
    server.add_chart("web", "1.0.0", chart(resources=GUARANTEED))
    server.add_chart("web", "2.0.0", chart("2.0.0"))
    project.write({"web.yaml": "app: {}\n"})
    configure(project, entry(f"{server.url}/web", prod={"values": ["web.yaml"]}))
    project.commit()

    configure(project, entry(f"{server.url}/web", "2.0.0", prod={"values": ["web.yaml"]}))
    assert project.findings("QOS103", "--fetch", "--since=HEAD")

    project.write({"web.yaml": MISPLACED})
    arguments = (f"{server.url}/web@1.0.0", "-f", "web.yaml")
    assert project.findings("QOS711", "--fetch", "--since=HEAD", *arguments)


@pytest.mark.parametrize(
    ("charts", "expected"),
    [
        ([{"environments": {"a": {}}}], "needs either `path` or `url`"),
        ([entry("https://charts.example", a={})], "url must be the URL of a repository"),
        ([entry("https://charts.example/web-1.0.0.tgz", a={})], "followed by the chart name"),
        ([entry("oci://x.example/web", a={"values": ["b.yaml"]})], "which does not exist"),
    ],
)
def test_an_invalid_entry_is_reported_at_its_line(project, charts, expected):
    configure(project, *charts)
    result = project.run("check")
    assert result.returncode == 2
    assert ".qoslint.yaml:" in result.stderr
    assert expected in result.stderr


def test_a_failed_download_does_not_hide_a_missing_generator_input(project):
    configure(project, clusters=[{"name": "prod", "paths": ["web"]}])
    kustomization = {
        "resources": ["pod.yaml", "https://127.0.0.1:1/base.yaml"],
        "configMapGenerator": [{"name": "settings", "envs": ["settings.env"]}],
    }
    project.write({"web/kustomization.yaml": json.dumps(kustomization), "web/pod.yaml": pod("a")})
    for options in ((), ("--fetch",)):
        findings = json.loads(project.run("check", "--format=json", *options).stdout)["findings"]
        assert any("web/settings.env does not exist" in item["message"] for item in findings)
