"""The Git hook fetches only what a change needs, and waits for no host twice."""

import time

import pytest

from tests.builders import pod
from tests.remote.download.builders import BURSTABLE, chart, chart_files, deploy, run_hook
from tests.remote.download.servers import pack

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("version", ["1.0.0", "1.x"])
def test_nothing_new_to_download_makes_no_request(project, server, other_server, version):
    server.add_chart("web", "1.0.0", chart(resources=BURSTABLE))
    project.write(deploy(server, version) | deploy(other_server, "1.0.0", "other")).commit()

    first = run_hook(project, deploy(server, version, replicas=2))
    assert [item["name"] for item in first["pods"]] == ["a-web"]
    assert server.requests
    server.requests.clear()

    second = run_hook(project, deploy(server, version, replicas=3))
    third = run_hook(project, {"pod.yaml": pod("plain", BURSTABLE)})
    assert [item["name"] for item in (*second["pods"], *third["pods"])] == ["a-web", "plain"]
    assert server.requests == other_server.requests == []
    assert not any(report["coverage"]["unchecked"] for report in (first, second, third))


def test_gate_fetches_every_source_because_any_may_hold_context(project, server):
    limits = (
        "apiVersion: v1\nkind: LimitRange\nmetadata: {name: l, namespace: default}\n"
        "spec: {limits: [{type: Container, max: {memory: 64Mi}}]}\n"
    )
    files = {"limits/limits.yaml": limits, "limits/kustomization.yaml": "resources: [limits.yaml]"}
    server.commit("platform", files, "v1.0.0")
    remote = f"resources: ['{server.url}/org/platform.git//limits?ref=v1.0.0']"
    project.write({"platform/kustomization.yaml": remote}).commit()
    project.write({"pod.yaml": pod("plain", BURSTABLE)})
    report = project.run_json("check", "--since=HEAD", "--fetch")
    assert any("LimitRange" in finding["message"] for finding in report["findings"])


def test_unreachable_host_is_left_alone_for_an_hour(project, server, monkeypatch):
    server.routes["/index.yaml"] = lambda request: request.connection.close()
    project.write(deploy(server, "1.0.0")).commit()
    run_hook(project, deploy(server, "1.0.1"))
    assert server.requests
    server.requests.clear()

    report = run_hook(project, deploy(server, "1.0.2"))
    assert server.requests == []
    assert [group["cause"] for group in report["coverage"]["unchecked"]] == [
        "fetch from 127.0.0.1 failed: server unavailable"
    ]

    later = time.time() + 3601
    monkeypatch.setattr(time, "time", lambda: later)
    server.add_chart("web", "1.0.3", chart())
    assert [item["name"] for item in run_hook(project, deploy(server, "1.0.3"))["pods"]] == [
        "a-web"
    ]


def test_an_upgrade_has_its_summary_although_the_release_moves(project, server):
    server.add_chart("web", "1.0.0", pack(chart_files() | {"web/templates/old.yaml": pod("old")}))
    server.add_chart("web", "2.0.0", chart("2.0.0", BURSTABLE))
    project.write(deploy(server, "1.0.0")).commit()
    (project.root / "a.yaml").unlink()

    report = run_hook(project, {"apps/web.yaml": deploy(server, "2.0.0")["a.yaml"]})

    [finding] = (item for item in report["findings"] if item["rule"] == "QOS005")
    assert "New memory limit 1Gi" in finding["message"]
    assert "Removed Pod shop/old" in finding["message"]


def test_an_upgrade_from_a_withdrawn_version_is_not_silent(project, server):
    server.add_chart("web", "2.0.0", chart("2.0.0", BURSTABLE))
    project.write(deploy(server, "1.0.0")).commit()
    project.write(deploy(server, "2.0.0"))

    result = project.run("check", "--since=HEAD", "--fetch", "--quiet", "--require-complete")

    assert result.returncode == 0
    assert "The pods of Application shop/a are not compared" in result.stdout


def test_a_missing_version_without_a_deployer_fails_only_its_change(project, server):
    server.add_chart("web", "1.0.0", chart())
    dependency = f"{{name: web, version: 1.0.1, repository: '{server.url}'}}"
    wrapper = f"apiVersion: v2\nname: a\nversion: 1.0.0\ndependencies: [{dependency}]"
    project.write({"a/values-prod.yaml": "web: {replicas: 2}"})
    project.write({"a/Chart.yaml": wrapper.replace("1.0.1", "1.0.0")}).commit()

    change = run_hook(project, {"a/Chart.yaml": wrapper})

    for report, severity in ((change, "error"), (project.run_json("check", "--fetch"), "warning")):
        [finding] = report["findings"]
        assert finding["severity"] == severity
        assert finding["help"].startswith("Use a version that exists")


def test_a_failed_upgrade_shows_the_remedy_of_the_chart(project, server):
    notes = {"web/templates/NOTES.txt": '{{ fail (print (repeat 50 "Bad image. ") "Allow it") }}'}
    server.add_chart("web", "1.0.0", chart())
    server.add_chart("web", "2.0.0", pack(chart_files("2.0.0") | notes))
    project.write(deploy(server, "1.0.0")).commit()

    [finding] = run_hook(project, deploy(server, "2.0.0"))["findings"]

    assert "Allow it" in finding["message"]
    assert finding["help"].startswith("Adapt your values")


def test_a_gap_in_a_fetched_chart_is_placed_at_its_release(project, server):
    unknown = {"web/templates/pod.yaml": pod("web", BURSTABLE) + "  runtimeClassName: gpu\n"}
    server.add_chart("web", "1.0.0", pack(chart_files() | unknown))
    project.write(deploy(server, "1.0.0") | {"kustomization.yaml": "resources: [a.yaml]"})

    assert "accepts the pod) in a.yaml" in project.run("check", "--fetch").stdout
