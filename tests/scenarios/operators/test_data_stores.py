"""The pods of data stores and EnvoyProxy, by the behavior that each operator's own tests assert."""

import json

import pytest

from tests.cli.conftest import run_in_process
from tests.scenarios.operators.builders import evaluate, get_sizes, make, make_config_map

SMALL = "{requests: {cpu: 10m, memory: 32Mi}, limits: {memory: 64Mi}}"
IS_SMALL, IS_EQUAL, IS_UNSET = "10m/- 32Mi/64Mi", "1/1 1Gi/1Gi", "-/- -/-"
SETUP = {"setup-container": "20m/20m 64Mi/64Mi"}
PXC_INIT = "-/50m -/50M"
SHUTDOWN = {"shutdown-manager": "10m/- 32Mi/-"}


def build_envoy(deployment):
    return f"{{provider: {{type: Kubernetes, kubernetes: {{envoyDeployment: {deployment}}}}}}}"


def build_override(pod):
    return f"{{override: {{statefulSet: {{spec: {{template: {{spec: {pod}}}}}}}}}}}"


def build_patch(patch_type):
    pod = "{spec: {template: {spec: {containers: [{name: shutdown-manager, resources: EQUAL}]}}}}"
    return build_envoy(f"{{patch: {{type: {patch_type}, value: {pod}}}}}")


def make_operator_configuration(configuration):
    return (
        "---\napiVersion: acid.zalan.do/v1\nkind: OperatorConfiguration\n"
        "metadata: {name: postgres-operator, namespace: operators}\n"
        f"configuration: {json.dumps(configuration)}\n"
    )


@pytest.mark.parametrize(
    ("kind", "spec", "expected"),
    [
        ("RabbitmqCluster", "{}", {"a": {**SETUP, "rabbitmq": "1/2 2Gi/2Gi"}}),
        ("RabbitmqCluster", "{resources: {}}", {"a": {**SETUP, "rabbitmq": IS_UNSET}}),
        ("RabbitmqCluster", "{resources: SMALL}", {"a": {**SETUP, "rabbitmq": IS_SMALL}}),
        (
            "RabbitmqCluster",
            build_override("{containers: [{name: rabbitmq, resources: {limits: {memory: 4Gi}}}]}"),
            {"a": {**SETUP, "rabbitmq": "1/2 2Gi/4Gi"}},
        ),
        ("Dragonfly", "{replicas: 2, resources: SMALL}", {"a": {"dragonfly": IS_SMALL}}),
        (
            "Dragonfly",
            "{resources: EQUAL, additionalContainers: [{name: dragonfly, image: i}]}",
            {"a": {"dragonfly": IS_UNSET}},
        ),
        ("MariaDB", "{}", {"a": {"mariadb": IS_UNSET}}),
        (
            "MariaDB",
            """{resources: EQUAL, galera: {enabled: true, agent: {resources: SMALL}},
                sidecarContainers: [{image: i}],
                metrics: {enabled: true, exporter: {resources: SMALL}}}""",
            {
                "a": {
                    "init": IS_UNSET,
                    "mariadb": IS_EQUAL,
                    "agent": IS_SMALL,
                    "sidecar-0": IS_UNSET,
                },
                "a:metrics": {"exporter": IS_SMALL},
            },
        ),
        (
            "MariaDB",
            "{replication: {enabled: true, initContainer: {resources: SMALL}}}",
            {"a": {"init": IS_SMALL, "mariadb": IS_UNSET, "agent": IS_UNSET}},
        ),
        (
            "postgresql",
            "{numberOfInstances: 2, enableConnectionPooler: true, sidecars: [{name: s}]}",
            {
                "a": dict.fromkeys(("postgres", "s"), "100m/1 100Mi/500Mi"),
                "a:pooler": {"connection-pooler": "500m/1 100Mi/100Mi"},
            },
        ),
        (
            "PerconaXtraDBCluster",
            """{pxc: {size: 3, resources: EQUAL}, logcollector: {enabled: true, resources: SMALL},
                haproxy: {enabled: true, size: 2, sidecarResources: SMALL},
                proxysql: {enabled: false, resources: EQUAL}}""",
            {
                "a:pxc": {
                    "pxc-init": PXC_INIT,
                    "pxc": IS_EQUAL,
                    "logs": IS_SMALL,
                    "logrotate": IS_SMALL,
                },
                "a:haproxy": {
                    "pxc-init": PXC_INIT,
                    "haproxy-init": PXC_INIT,
                    "haproxy": IS_UNSET,
                    "pxc-monit": IS_SMALL,
                },
            },
        ),
        (
            "PerconaServerMongoDB",
            """{replsets: [{name: rs0, size: 4, resources: EQUAL,
                            arbiter: {enabled: true, size: 1}}],
                backup: {enabled: true, resources: SMALL},
                sharding: {enabled: true, configsvrReplSet: {size: 3}, mongos: {size: 2}}}""",
            {
                "a:rs0": {"mongo-init": IS_EQUAL, "mongod": IS_EQUAL, "backup-agent": IS_SMALL},
                "a:rs0-arbiter": {"mongo-init": IS_UNSET, "mongod-arbiter": IS_UNSET},
                "a:cfg": {"mongo-init": IS_UNSET, "mongod": IS_UNSET, "backup-agent": IS_SMALL},
                "a:mongos": {"mongo-init": IS_UNSET, "mongos": IS_UNSET},
            },
        ),
        ("EnvoyProxy", "{}", {"a": {"envoy": "100m/- 512Mi/-", **SHUTDOWN}}),
        (
            "EnvoyProxy",
            build_envoy("{container: {resources: {limits: {cpu: 300m}}}}"),
            {"a": {"envoy": "-/300m -/-", **SHUTDOWN}},
        ),
        (
            "EnvoyProxy",
            build_patch("StrategicMerge"),
            {"a": {"envoy": "100m/- 512Mi/-", "shutdown-manager": IS_EQUAL}},
        ),
    ],
)
def test_containers(repository, kind, spec, expected):
    pods = evaluate(repository, make(kind, spec.replace("SMALL", SMALL)))
    assert {name: get_sizes(pod) for name, pod in pods.items()} == expected
    assert all(pod.qos for pod in pods.values())


@pytest.mark.parametrize(
    ("resources", "expected"),
    [
        ("{requests: {cpu: 40m, memory: 60Mi}}", "40m/1 60Mi/500Mi"),
        ("{limits: {memory: 2Gi}}", "100m/1 100Mi/2Gi"),
        ("{requests: {memory: 900Mi}, limits: {memory: 400Mi}}", "100m/1 900Mi/900Mi"),
        ("{limits: {cpu: 150m, memory: 128Mi}}", "100m/250m 100Mi/250Mi"),
    ],
)
def test_zalando_fills_in_and_raises_limits(repository, resources, expected):
    pod = evaluate(repository, make("postgresql", f"{{resources: {resources}}}"))["a"]
    assert get_sizes(pod) == {"postgres": expected}


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ({"default_cpu_request": "50m"}, "50m/- 300Mi/-"),
        ({"default_cpu_request": "0", "default_memory_limit": "0"}, "-/- 300Mi/-"),
        ({"min_memory_limit": "250Mi"}, "-/- 300Mi/300Mi"),
        ({"default_memory_limit": "1Gi", "set_memory_request_to_limit": "true"}, "-/- 1Gi/1Gi"),
    ],
)
@pytest.mark.parametrize("is_config_map", [False, True])
def test_zalando_reads_the_operators_configuration(repository, settings, expected, is_config_map):
    configuration = make_operator_configuration({"postgres_pod_resources": settings})
    if is_config_map:
        configuration = make_config_map("postgres-operator", "operators", settings)
    database = make("postgresql", "{resources: {requests: {memory: 300Mi}}}")
    pod = evaluate(repository, database, configuration)["a"]
    assert get_sizes(pod) == {"postgres": expected}
    assert not pod.workload.assumed_gaps


@pytest.mark.parametrize(("is_configured", "severity"), [(False, "warning"), (True, "error")])
def test_a_rejection_of_assumed_defaults_is_a_warning(repository, is_configured, severity):
    text = make("postgresql", "{numberOfInstances: 1}")
    text += make("LimitRange", "{limits: [{type: Container, max: {memory: 256Mi}}]}")
    if is_configured:
        text += make_operator_configuration(
            {"postgres_pod_resources": {"default_memory_limit": "500Mi"}}
        )
    findings = repository.write({"a.yaml": text}).check().findings
    assert [str(item.severity) for item in findings if item.rule == "QOS203"] == [severity]


@pytest.mark.parametrize(
    ("manifests", "reason"),
    [
        ([make("RabbitmqCluster", "{secretBackend: {vault: {role: r}}}")], "Vault injects"),
        ([make("MariaDB", "{maxScale: {enabled: true}}")], "MaxScale"),
        ([make("PerconaXtraDBCluster", "{crVersion: 1.12.0, pxc: {size: 3}}")], "crVersion"),
        ([make("EnvoyProxy", build_patch("JSONMerge"))], "JSON merge patch"),
        (
            [make("EnvoyProxy", "{}"), make_config_map("envoy-gateway-config", "gateways")],
            "namespace of Envoy Gateway",
        ),
        (
            [make("postgresql", "{}"), make_operator_configuration({"sidecars": [{"name": "s"}]})],
            "adds sidecars",
        ),
    ],
)
def test_an_option_without_a_model_is_unknown(repository, manifests, reason):
    pods = evaluate(repository, *manifests).values()
    assert any(reason in pod.workload.operator_changes for pod in pods)


@pytest.mark.parametrize(
    ("kind", "spec"),
    [
        ("RabbitmqCluster", "{override: 1}"),
        ("Dragonfly", "{additionalContainers: a}"),
        ("MariaDB", "{galera: []}"),
        ("postgresql", "{resources: {requests: {memory: lots}}}"),
        ("PerconaXtraDBCluster", "{pxc: {size: many}}"),
        ("PerconaServerMongoDB", "{replsets: {name: rs0}}"),
        ("EnvoyProxy", "{provider: Kubernetes}"),
    ],
)
def test_an_invalid_field_is_reported_at_its_line(repository, kind, spec):
    report = repository.write({"a.yaml": make(kind, spec)}).check()
    assert {item.location.span.start.line for item in report.findings} == {5}


def test_advice_repeats_the_defaults_that_it_would_switch_off(repository):
    repository.write({"a.yaml": make("RabbitmqCluster", "{replicas: 1}")})
    text = run_in_process("explain", "shop/a", cwd=repository.root).stdout
    for line in ("requests.cpu: 2000m", "requests.memory: 2Gi", "limits.memory: 2Gi"):
        assert f"spec.resources.{line}" in text


def test_advice_quotes_a_whole_number_for_an_operator(repository):
    resources = "{requests: {cpu: 1, memory: 1Gi}, limits: {cpu: '2', memory: 1Gi}}"
    repository.write({"a.yaml": make("RabbitmqCluster", f"{{resources: {resources}}}")})
    text = run_in_process("explain", "shop/a", cwd=repository.root).stdout
    assert 'spec.resources.requests.cpu: "2"' in text
