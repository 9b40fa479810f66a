"""Tests for `qoslint check --show-config`."""

import json
import re

import pytest

from qoslint.core.package_data import find_data_dir
from qoslint.source.document import load_yaml

SCHEMA = "config.schema.json"
INHERITED_KEYS = (
    "context",
    "kubernetes",
    "featureGates",
    "nodes",
    "fixedNodes",
    "injectors",
    "mutators",
    "snapshot",
)
ARGO_CD_FIELDS = {"destination": "prod", "labels": {"env": "prod"}, "annotations": {"a": "b"}}
CONFIG = """\
kubernetes: "1.35"
featureGates: {PodLevelResources: false}
nodes: [nodes/small.yaml, eks/m5.large, {name: big, capacity: {memory: 8Gi}, kubeletConfig: k.yaml}]
clusters:
  - name: prod
    paths: [apps]
    context: [exported]
    kubernetes: "1.34"
    injectors: [istio]
  - each: clusters/*
    complete: false
remotes: {https://git.example/a/b: vendor}
charts:
  - path: web
    valuesPattern: values-*.yaml
  - path: charts/*
    environments:
      prod: {set: {a.b: 1, c: "2", d: 1.5, e: true}, release: shop}
rules:
  preset: default
  ignore: [QOS105]
  strict: [QOS201]
  severity: {QOS103: error}
  options: {QOS305: {namespaces: [kube-*]}}
  exceptions: [{rule: QOS103, object: a/Deployment/*, reason: "known: \\e[2J", expires: 2027-06-30}]
expect:
  - {pods: {namespace: payments}, qos: Guaranteed}
baseline: known.json
exclude: [/old]
revisions: [main]
fetch: {timeout: 5}
commands: [{run: [cat, k.yaml], file: k.yaml}]
kinds: [{groups: [example.com], kinds: [Cache]}]
helmVersion: 4.2.3
snapshot: live.yaml
ignoreFields: [Application.spec.future]
fixedNodes: true
"""
EXPECTED_OUTPUT = """\
# Effective configuration. Paths are relative to ROOT. File: deploy/.qoslint.yaml.
renderer: none # --renderer
helmVersion: "4.2.3" # deploy/.qoslint.yaml:34
remotes: {"https://git.example/a/b": deploy/vendor} # deploy/.qoslint.yaml:12
baseline: deploy/known.json # deploy/.qoslint.yaml:28
headroom: 15 # default
revisions: [main] # deploy/.qoslint.yaml:30
fetch: {timeout: 5} # deploy/.qoslint.yaml:31
exclude: [/deploy/old] # deploy/.qoslint.yaml:29
ignoreFields: [Application.spec.future] # deploy/.qoslint.yaml:36
commands: [{run: [cat, k.yaml], file: deploy/k.yaml, directory: deploy}] # deploy/.qoslint.yaml:32
clusters: # deploy/.qoslint.yaml:4
  - name: prod # deploy/.qoslint.yaml:5
    paths: [deploy/apps] # deploy/.qoslint.yaml:6
    context: [deploy/exported] # deploy/.qoslint.yaml:7
    autopilot: false # default
    complete: true # default
    namespace: default # default
    kubernetes: "1.34" # deploy/.qoslint.yaml:8
    featureGates: {PodLevelResources: false} # deploy/.qoslint.yaml:2
    nodes: [deploy/nodes/small.yaml, eks/m5.large, {name: big, capacity: {memory: 8Gi}, \
kubeletConfig: deploy/k.yaml}] # deploy/.qoslint.yaml:3
    injectors: [istio] # deploy/.qoslint.yaml:9
    mutators: {} # default
    fixedNodes: true # deploy/.qoslint.yaml:37
    snapshot: deploy/live.yaml # deploy/.qoslint.yaml:35
  - name: east # deploy/.qoslint.yaml:10
    paths: [deploy/clusters/east] # deploy/.qoslint.yaml:10
    autopilot: false # default
    complete: false # deploy/.qoslint.yaml:11
    namespace: default # default
    kubernetes: "1.35" # deploy/.qoslint.yaml:1
    featureGates: {PodLevelResources: false} # deploy/.qoslint.yaml:2
    nodes: [deploy/nodes/small.yaml, eks/m5.large, {name: big, capacity: {memory: 8Gi}, \
kubeletConfig: deploy/k.yaml}] # deploy/.qoslint.yaml:3
    injectors: [] # default
    mutators: {} # default
    fixedNodes: true # deploy/.qoslint.yaml:37
    snapshot: deploy/live.yaml # deploy/.qoslint.yaml:35
charts: # deploy/.qoslint.yaml:13
  - path: deploy/web # deploy/.qoslint.yaml:14
    environments: {dev: {values: [/deploy/web/values-dev.yaml]}} # paths from the root
  - path: deploy/charts/api # deploy/.qoslint.yaml:16
    environments: {prod: {set: {a.b: 1, c: "2", d: 1.5, e: true}, release: shop}} \
# paths from the root
rules: # deploy/.qoslint.yaml:19
  preset: pedantic # deploy/.qoslint.yaml:20 and --preset
  extend: [QOS808] # --extend
  ignore: [QOS105, QOS106] # deploy/.qoslint.yaml:21 and --ignore
  strict: [QOS201] # deploy/.qoslint.yaml:22
  severity: {QOS103: error} # deploy/.qoslint.yaml:23
  options: {QOS305: {namespaces: ["kube-*"]}} # deploy/.qoslint.yaml:24
  exceptions: [{rule: QOS103, object: "a/Deployment/*", reason: "known: \\u001b[2J", \
expires: "2027-06-30"}] # deploy/.qoslint.yaml:25
expect: [{pods: {namespace: payments}, qos: Guaranteed}] # deploy/.qoslint.yaml:26
kinds: [{groups: [example.com], kinds: [Cache]}] # deploy/.qoslint.yaml:33
"""
OPTIONS = ["--renderer", "none", "--preset", "pedantic", "--extend", "QOS808", "--ignore", "QOS106"]
CHART = "apiVersion: v2\nname: x\nversion: 1.0.0\n"
FILES = {
    ".git/HEAD": "",
    "deploy/known.json": '{"schemaVersion": 1, "findings": []}',
    "deploy/live.yaml": 'snapshotVersion: 1\ndate: "2026-01-31"\nkubernetes: "1.33"\n',
    "deploy/apps/a.yaml": "",
    "deploy/exported/b.yaml": "",
    "deploy/clusters/east/c.yaml": "",
    "deploy/vendor/d.yaml": "",
    "deploy/nodes/small.yaml": "name: small\ncapacity: {memory: 4Gi}\n",
    "deploy/k.yaml": "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n",
    "deploy/web/Chart.yaml": CHART,
    "deploy/web/values-dev.yaml": "",
    "deploy/charts/api/Chart.yaml": CHART,
}


@pytest.fixture
def root(repository):
    return repository.write({**FILES, "deploy/.qoslint.yaml": CONFIG}).root


def test_each_value_shows_its_source(qoslint, root):
    result = qoslint("check", "deploy", "--show-config", *OPTIONS)
    assert (result.returncode, result.stderr) == (0, "")
    assert result.stdout == EXPECTED_OUTPUT.replace("ROOT", str(root))


def test_output_round_trips_as_config(qoslint, root):
    first = qoslint("check", "deploy", "--show-config", *OPTIONS).stdout
    (root / "deploy" / ".qoslint.yaml").unlink()
    (root / ".qoslint.yaml").write_text(first, "utf-8")
    again = qoslint("check", "--show-config")
    assert (again.returncode, again.stderr) == (0, "")
    assert load_yaml(again.stdout) == load_yaml(first)


def test_output_covers_schema():
    output = load_yaml(EXPECTED_OUTPUT)
    (schema,) = (page for page in find_data_dir("schemas").iterdir() if page.name == SCHEMA)
    definition = json.loads(schema.read_text("utf-8"))
    rules, cluster = definition["properties"]["rules"], definition["$defs"]["cluster"]
    # Inherited keys are shown per cluster, `each` is expanded, and `select` is unused here.
    assert definition["properties"].keys() - output.keys() == {*INHERITED_KEYS}
    assert cluster["properties"].keys() - output["clusters"][0].keys() == {"each", *ARGO_CD_FIELDS}
    assert rules["properties"].keys() - output["rules"].keys() == {"select"}


def test_shows_defaults_without_config(qoslint, tmp_path):
    result = qoslint("check", "--show-config")
    assert "none found" in result.stdout.splitlines()[0]
    assert {line.partition(" # ")[2] for line in result.stdout.splitlines()[1:]} == {"default"}
    assert load_yaml(result.stdout)["kubernetes"] == "1.36"


def test_invalid_config_is_an_error(qoslint, tmp_path):
    (tmp_path / ".qoslint.yaml").write_text("kubernets: '1.35'\n", "utf-8")
    result = qoslint("check", "--show-config")
    assert (result.returncode, result.stdout) == (2, "")
    assert ".qoslint.yaml:1" in result.stderr


def test_cluster_points_to_own_entry_when_patterns_overlap(qoslint, repository):
    config = """\
clusters:
  - each: clusters/*
  - name: x
    paths: [clusters/prod/jobs]
  - each: c*/prod/*
    complete: false
"""
    repository.write(
        {
            ".qoslint.yaml": config,
            "clusters/prod/jobs/a.yaml": "",
            "clusters/test/b.yaml": "",
        }
    )
    result = qoslint("check", "--show-config")
    assert (result.returncode, result.stderr) == (0, "")
    lines = [line.strip(" -") for line in result.stdout.splitlines()]
    assert [line for line in lines if line.startswith(("name:", "paths:", "complete: f"))] == [
        "name: prod # .qoslint.yaml:2",
        "paths: [clusters/prod] # .qoslint.yaml:2",
        "name: test # .qoslint.yaml:2",
        "paths: [clusters/test] # .qoslint.yaml:2",
        "name: x # .qoslint.yaml:3",
        "paths: [clusters/prod/jobs] # .qoslint.yaml:4",
        "name: jobs # .qoslint.yaml:5",
        "paths: [clusters/prod/jobs] # .qoslint.yaml:5",
        "complete: false # .qoslint.yaml:6",
    ]


def test_chart_points_to_all_contributing_entries(qoslint, repository):
    config = """\
charts:
  - path: charts/*
    environments: {prod: {release: shop}}
  - path: charts/api/charts/cache
    environments: {prod: {release: cache}}
  - path: charts/api
    valuesPattern: values-*.yaml
"""
    repository.write(
        {
            ".qoslint.yaml": config,
            "charts/api/Chart.yaml": CHART,
            "charts/api/values-test.yaml": "",
            "charts/api/charts/cache/Chart.yaml": CHART,
        }
    )
    output = qoslint("check", "--show-config").stdout
    assert re.findall(r"^  - (path: .*)", output, re.MULTILINE) == [
        "path: charts/api # .qoslint.yaml:2 and .qoslint.yaml:6",
        "path: charts/api/charts/cache # .qoslint.yaml:4",
    ]


def test_shows_argo_cd_fields(qoslint, repository):
    repository.write({".qoslint.yaml": json.dumps({"clusters": [{"name": "a", **ARGO_CD_FIELDS}]})})
    (cluster,) = load_yaml(qoslint("check", "--show-config").stdout)["clusters"]
    assert {key: cluster[key] for key in ARGO_CD_FIELDS} == ARGO_CD_FIELDS
