"""The effect of a snapshot on `check` and the other commands."""

import json

import pytest

from qoslint.source.document import load_yaml
from qoslint.usage.snapshot.objects import reduce_object
from tests.builders import build_object, deployment
from tests.usage.snapshot.builders import days_ago, limit_range, snapshot

WEB = deployment("web", "{limits: {cpu: 1, memory: 2Gi}}")
STRICT = limit_range(max={"memory": "1Gi"})
HIGH = build_object("PriorityClass", "high", None, "scheduling.k8s.io/v1", value=1000)
NODES = [{"name": "general", "capacity": {"cpu": 4, "memory": "4Gi"}}]


@pytest.fixture
def project(repository):
    return repository.write({".qoslint.yaml": "snapshot: live.yaml", "web.yaml": WEB})


@pytest.fixture
def check(project, qoslint):
    """Return the codes of the warnings and errors."""

    def run(*options):
        result = qoslint("check", "-o", "json", *options)
        assert result.returncode < 2, result.stderr
        findings = json.loads(result.stdout)["findings"]
        return sorted(item["rule"] for item in findings if item["severity"] != "note")

    return run


def test_limit_range_applies_unless_git_overrides_it(project, check):
    project.write({"live.yaml": snapshot(objects=[STRICT])})
    assert check() == check("web.yaml") == ["QOS203"]
    project.write({"platform/limits.json": json.dumps(limit_range(max={"memory": "4Gi"}))})
    assert check() == check("web.yaml") == []


def test_daemon_set_takes_room_on_the_node_pool(project, check):
    agent = deployment("agent", "{requests: {memory: 2Gi}}", "logs", kind="DaemonSet")
    project.write({"live.yaml": snapshot(nodes=NODES)})
    assert check() == []
    objects = [reduce_object("apps/v1", "DaemonSet", load_yaml(agent))]
    project.write({"live.yaml": snapshot(nodes=NODES, objects=objects)})
    assert check() == ["QOS801"]


def test_each_cluster_has_its_own_snapshot(project, qoslint):
    clusters = [{"name": name, "paths": ["web.yaml"], "snapshot": f"{name}.yaml"} for name in "ab"]
    project.write(
        {
            ".qoslint.yaml": json.dumps({"clusters": clusters}),
            "a.yaml": snapshot({"shop/web": {"memory": "1Gi"}}),
            "b.yaml": snapshot({"shop/web": {"memory": "2Gi"}}, kubernetes="1.32"),
        }
    )
    pods = json.loads(qoslint("explain", "web", "-o", "json").stdout)["pods"]
    found = [(pod["kubernetes"], pod["usage"]["app"]["memory"]) for pod in pods]
    assert found == [("1.34", "1Gi"), ("1.32", "2Gi")]


def test_usage_of_an_operators_controller_belongs_to_its_custom_resource(project, check):
    spec = {"resources": {"limits": {"memory": "1Gi"}}}
    server = build_object("Prometheus", "k8s", api_version="monitoring.coreos.com/v1", spec=spec)
    usage = {"shop/StatefulSet/prometheus-k8s/prometheus": {"memory": "1Gi"}}
    live = {**json.loads(snapshot()), "usage": usage}
    project.write({"live.yaml": json.dumps(live), "server.json": json.dumps(server)})
    assert check() == ["QOS508"]


@pytest.mark.parametrize(
    ("text", "notice"),
    [
        (snapshot(date=days_ago(31)), "days old"),
        (snapshot(kubernetes="1.99"), "1.99 is not modeled"),
        (snapshot(incomplete={"limitranges": ["jobs"]}), "limitranges outside jobs"),
        (snapshot({"other/api": {"memory": "1Gi"}}), "No usage for 1 workload"),
    ],
)
def test_caveat_does_not_affect_the_exit_status(project, qoslint, text, notice):
    project.write({"live.yaml": text})
    result = qoslint("check", "--require-complete", "--fail-on=note")
    assert result.returncode == 0
    assert notice in result.stdout


@pytest.mark.parametrize(
    ("option", "text"),
    [
        ("--snapshot", snapshot({"shop/web": {"memory": "2Gi"}})),
        ("--usage", "usage: {shop/Deployment/web: {memory: 2Gi}}"),
    ],
    ids=["snapshot", "usage"],
)
def test_suggested_namespace_setting_matches_the_usage(repository, qoslint, option, text):
    web = load_yaml(WEB)
    del web["metadata"]["namespace"]
    repository.write({"web.yaml": json.dumps(web), "live.txt": text})
    output = qoslint("check", option, "live.txt").stdout
    setting = "clusters: [{name: default, namespace: shop}]"
    assert f"`{setting}`" in output
    assert "`default` means the files without an environment" in output
    assert "QOS508" not in output

    repository.write({".qoslint.yaml": setting})
    output = qoslint("check", option, "live.txt").stdout
    assert "QOS508" in output
    assert "clusters:" not in output


def test_stated_namespace_gets_no_suggestion(project, qoslint):
    web = WEB.replace("shop", "default")
    project.write({"web.yaml": web, "live.yaml": snapshot({"shop/web": {"memory": "2Gi"}})})
    output = qoslint("check").stdout
    assert "No usage for 1 workload: Deployment default/web." in output
    assert "clusters:" not in output


@pytest.mark.parametrize(
    ("text", "error"),
    [
        (snapshot({"shop/web": {"memory": "lots"}}), "7: usage[shop/Deployment/web/app].memory"),
        (snapshot({"shop/web": {"memroy": 1}}), "7: usage[shop/Deployment/web/app].memroy"),
        (snapshot({"web": {}}), "6: usage[web/app] must be named"),
        (snapshot(date="today"), "3: date must be a date"),
        (snapshot(objects=[1]), "7: objects[0] must be a mapping"),
    ],
)
def test_invalid_snapshot_is_reported_at_its_line(project, qoslint, text, error):
    project.write({"live.yaml": text})
    assert f"live.yaml:{error}" in qoslint("check").stderr


@pytest.mark.slow
class TestChanges:
    def test_object_that_the_change_deletes_is_not_taken_from_it(self, project, check):
        web = WEB + "      priorityClassName: high\n"
        files = {"live.yaml": snapshot(objects=[HIGH]), "platform/high.json": json.dumps(HIGH)}
        project.write({**files, "web.yaml": web}).commit()
        (project.root / "platform/high.json").unlink()
        assert check() == []
        assert check("--since=HEAD") == ["QOS010"]

    @pytest.mark.parametrize("option", [[], ["--snapshot=live.yaml"]])
    def test_change_cannot_pass_by_editing_it(self, project, check, option):
        project.write({"live.yaml": snapshot({"shop/web": {"memory": "1500Mi"}})}).commit()
        project.write({"live.yaml": snapshot(), "web.yaml": WEB.replace("2Gi", "1Gi")})
        assert "QOS009" not in check("--since=HEAD", *option)
        assert check("--since=HEAD", "--config-from=HEAD", *option) == ["QOS009"]

    def test_refresh_reports_the_new_risks(self, project, check):
        project.write({"live.yaml": snapshot({"shop/web": {"memory": "1Gi"}})}).commit()
        project.write({"live.yaml": snapshot({"shop/web": {"memory": "2Gi"}})})
        assert check("--since=HEAD") == ["QOS508"]

    def test_refresh_is_the_cause_of_a_difference(self, project, qoslint):
        project.write({"live.yaml": snapshot()}).commit()
        project.write({"live.yaml": snapshot(objects=[STRICT], nodes=NODES)})
        assert "LimitRange shop/bounds" in qoslint("diff", "HEAD").stdout
