"""Rules about a container's own amounts run even if a sidecar hides the class of its pod."""

import json

import pytest

MESHED = """\
apiVersion: v1
kind: Pod
metadata: {name: db, annotations: {linkerd.io/inject: enabled}}
spec:
  containers: [{name: postgres, image: db, resources: RESOURCES}]
"""
WITH_PLUGIN = """\
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata: {name: db}
spec: {plugins: [{name: example.com}], resources: RESOURCES}
"""
PATCHED = WITH_PLUGIN.replace("{name: db}", "{name: db, annotations: {cnpg.io/podPatch: x}}")
TINY = "{limits: {cpu: 1, memory: 1Mi}}"


def list_rules(repository, manifest, resources):
    report = repository.write({"db.yaml": manifest.replace("RESOURCES", resources)}).check()
    assert report.coverage.pods == {"unknown": 1}
    return {finding.rule for finding in report.findings}


@pytest.mark.parametrize("manifest", [MESHED, WITH_PLUGIN])
@pytest.mark.parametrize(("resources", "rule"), [(TINY, "QOS507"), ("{}", "QOS111")])
def test_unknown_sidecar_hides_only_the_class(repository, manifest, resources, rule):
    rules = list_rules(repository, manifest, resources)
    assert rule in rules
    assert "QOS103" not in rules


def test_pod_level_cpu_request_does_not_blame_a_sized_container(repository):
    manifest = MESHED + "  resources: {requests: {cpu: 1}}\n"
    manifest = manifest.replace("RESOURCES", "{requests: {memory: 1Gi}}")
    report = repository.write({"db.yaml": manifest}).check()
    assert not report.failed_checks
    (message,) = (finding.message for finding in report.findings if finding.rule == "QOS111")
    assert "pod-level resources without a memory request" in message


@pytest.mark.parametrize("resources", [TINY, "{}"])
def test_unknown_change_of_the_containers_hides_their_amounts(repository, resources):
    assert list_rules(repository, PATCHED, resources).isdisjoint({"QOS507", "QOS111"})


@pytest.mark.parametrize(("manifest", "pod"), [(MESHED, "db"), (WITH_PLUGIN, "db-1")])
def test_usage_is_compared_with_the_limit(history, manifest, pod):
    history.repository.write(
        {
            "db.yaml": manifest.replace("RESOURCES", "{limits: {cpu: 1, memory: 1Gi}}"),
            "usage.txt": f"default {pod} postgres 1m 1000Mi\n",
        }
    )
    result = history.run("check", "--usage", "usage.txt", "-o", "json")
    assert "QOS508" in {finding["rule"] for finding in json.loads(result.stdout)["findings"]}
