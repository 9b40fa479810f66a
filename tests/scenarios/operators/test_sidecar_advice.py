"""Advice for the containers that an operator adds, which the tests follow as it is printed."""

import json
import re

import pytest

from qoslint.source.document import load_yaml
from tests.cli.conftest import run_in_process
from tests.scenarios.operators.builders import make, make_prometheus_operator

DATABASE = make(
    "Cluster",
    """{resources: EQUAL, plugins: [{name: barman-cloud.cloudnative-pg.io,
        parameters: {barmanObjectName: archive}}]}""",
)
STORE = make("ObjectStore", "{configuration: {}}", name="archive")
STORE_FIELD = "`spec.instanceSidecarConfiguration.resources` of ObjectStore archive"
EXPECTATION = "expect: [{pods: {name: a}, protected: true}]"
UNSIZED_OPERATOR = make_prometheus_operator("--config-reloader-memory-limit=0")
RELEASE = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: stack, namespace: shop}
spec:
  chart: {spec: {chart: kube-prometheus-stack, sourceRef: {kind: HelmRepository, name: r}}}
  values: {}
"""


@pytest.fixture
def run(repository):
    """Return a function that writes files, runs a command on them, and gives its stdout."""

    def run(files, *arguments):
        repository.write(files)
        result = run_in_process(*arguments, cwd=repository.root)
        assert result.returncode in (0, 1), result.stderr
        return result.stdout

    return run


def collapse(text):
    return " ".join(text.split())


def format_usage(container):
    return f"NAMESPACE POD NAME CPU(cores) MEMORY(bytes)\nshop {container} 1m 200Mi\n"


def set_field(data, key, value):
    """Set a key such as `spec.replsets[0].size` or `containers[name=a].image`."""
    *parents, (last, _) = re.findall(r"([\w-]+)(?:\[(.*?)\])?", key)
    for name, item in parents:
        data = data.setdefault(name, [] if item else {})
        if item.isdigit():
            data = data[int(item)]
        elif item:
            entry = {"name": item.removeprefix("name=")}
            if all(other["name"] != entry["name"] for other in data):
                data.append(entry)
            data = next(other for other in data if other["name"] == entry["name"])
    data[last] = value


def follow_advice(files, text):
    """Return the files with each key that `explain` lists under "To protect it"."""
    documents = {name: load_yaml(content) for name, content in files.items()}
    documents = json.loads(json.dumps(documents))
    for paragraph in re.findall(r"(?m)^To protect it.*\n((?: .*\n)+)", text):
        for file, key, value in re.findall(r"(\S+\.yaml):\d+|(\S+): (\S+)", paragraph):
            if file:
                document = documents[file]
            else:
                set_field(document, key, value.strip('"').replace("<value>", "700Mi"))
    return {name: json.dumps(document) for name, document in documents.items()}


@pytest.mark.parametrize(
    "manifests",
    [
        [DATABASE, STORE],
        [make("RabbitmqCluster", "{resources: {requests: {memory: 1Gi}, limits: {memory: 2Gi}}}")],
        [make("Dragonfly", "{replicas: 1}")],
        [make("Pooler", "{instances: 2}")],
        [make("MariaDB", "{galera: {enabled: true}, metrics: {enabled: true}}")],
        [make("postgresql", "{numberOfInstances: 2, sidecars: [{name: s, image: i}]}")],
        [
            make(
                "PerconaXtraDBCluster",
                """{pxc: {size: 3}, haproxy: {enabled: true, size: 2},
                    logcollector: {enabled: true}, pmm: {enabled: true}}""",
            )
        ],
        [make("PerconaServerMongoDB", "{replsets: [{size: 3}], backup: {enabled: true}}")],
        [make("EnvoyProxy", "{provider: {type: Kubernetes}}")],
    ],
    ids=lambda manifests: load_yaml(manifests[0])["kind"],
)
def test_following_the_advice_protects_every_pod(run, manifests):
    files = {f"{index}.yaml": text for index, text in enumerate(manifests)}
    before = run(files, "explain", "a")
    after = run(follow_advice(files, before), "explain", "a")
    assert "Exposed." in before
    assert re.findall(r"Eviction: +(\w+)", after) == ["Protected"] * before.count("Exposed.")


@pytest.mark.parametrize(
    ("containers", "is_named"), [("", True), ("{name: log}", True), ("{name: pgbouncer}", False)]
)
def test_the_help_names_the_container_that_a_pooler_lacks(run, containers, is_named):
    pooler = make("Pooler", f"{{template: {{spec: {{containers: [{containers}]}}}}}}")
    text = run({"pooler.yaml": pooler}, "check")
    assert "QOS103" in text
    assert ("`spec.template.spec.containers[name=pgbouncer].resources`" in text) is is_named


@pytest.mark.parametrize("paths", [[], ["db.yaml"]])
def test_an_expectation_points_at_the_object_that_sizes_the_sidecar(run, paths):
    files = {"db.yaml": DATABASE, "store.yaml": STORE, ".qoslint.yaml": EXPECTATION}
    (finding,) = json.loads(run(files, "check", "-ojson", *paths))["findings"]
    assert (finding["rule"], finding["at"]["file"]) == ("QOS401", "store.yaml")
    assert "sidecar 'plugin-barman-cloud' has no memory limit" in finding["message"]
    assert STORE_FIELD in finding["help"]


def test_the_usage_of_a_sidecar_never_resizes_the_database(run, repository):
    database = DATABASE.replace("limits: {cpu: 1, memory: 1Gi}", "limits: {}")
    files = {"db.yaml": database, "store.yaml": STORE}
    files["top.txt"] = format_usage("a-1 plugin-barman-cloud")
    text = collapse(run(files, "check", "-v", "--usage", "top.txt", "--fix", "--unsafe-fixes"))
    assert (
        f"to 240Mi. For container 'plugin-barman-cloud', make the change in {STORE_FIELD}" in text
    )
    assert (repository.root / "db.yaml").read_text("utf-8") == database


def test_a_missing_object_is_named_with_its_field(run):
    text = collapse(run({"db.yaml": DATABASE}, "explain", "a"))
    assert "`spec.instanceSidecarConfiguration.resources` of an ObjectStore" in text


@pytest.mark.parametrize(
    ("operator", "advice"),
    [
        (UNSIZED_OPERATOR, "in Deployment operator --config-reloader-memory-request=<value>"),
        (RELEASE, "prometheusOperator.prometheusConfigReloader.resources.limits.memory: <value>"),
    ],
)
def test_the_reloader_is_sized_in_the_operator(run, operator, advice):
    files = {"a.yaml": make("Prometheus", "{resources: EQUAL}"), "operator.yaml": operator}
    text = collapse(run(files, "explain", "a"))
    assert advice in text
    assert "operator.yaml:" in text


def test_a_rejected_reloader_gets_the_flags_of_the_rejected_resource(run):
    files = {
        "a.yaml": make("Prometheus", "{resources: EQUAL}"),
        "limits.yaml": make("LimitRange", "{limits: [{type: Container, min: {memory: 64Mi}}]}"),
        "operator.yaml": make_prometheus_operator(),
    }
    [finding] = json.loads(run(files, "check", "-ojson", "--select=QOS203"))["findings"]
    flags = re.findall(r"`(--[^`]*)`", finding["help"])
    assert flags == ["--config-reloader-memory-request", "--config-reloader-memory-limit"]

    files["operator.yaml"] = make_prometheus_operator(*(f"{flag}=64Mi" for flag in flags))
    assert json.loads(run(files, "check", "-ojson", "--select=QOS203"))["findings"] == []


def test_a_rejected_sidecar_with_a_resources_block_gets_that_block(run):
    store = STORE.replace(
        "configuration: {}", "instanceSidecarConfiguration: {resources: {limits: {memory: 32Mi}}}"
    )
    limits = make("LimitRange", "{limits: [{type: Container, min: {memory: 64Mi}}]}")
    files = {"db.yaml": DATABASE, "store.yaml": store, "limits.yaml": limits}
    [finding] = json.loads(run(files, "check", "-ojson", "--select=QOS203"))["findings"]
    assert f"make the change in {STORE_FIELD}." in finding["help"]


def test_an_operator_outside_the_repository_is_named(run):
    files = {"a.yaml": make("Prometheus", "{resources: EQUAL}")}
    files["top.txt"] = format_usage("prometheus-a-0 config-reloader")
    text = collapse(run(files, "check", "-v", "--usage", "top.txt"))
    assert "of Deployment prometheus-operator, which is not in the repository" in text
