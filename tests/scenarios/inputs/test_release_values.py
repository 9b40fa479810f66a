"""Every way to pass values gives the same pod, whether they size a workload or an injector."""

import json

import pytest

from qoslint.core.span import walk_fields
from tests.builders import build_object
from tests.scenarios.inputs.builders import (
    CHART,
    DEPLOYER_URL,
    POD,
    dump,
    get_limits,
    get_pod,
    make_application,
    make_release,
    make_set,
)

CHARTS = "https://charts.example"
REGISTRY = "oci://registry.example"
SOURCE_VERSION = "source.toolkit.fluxcd.io/v1"
CONFIG = "injectors: [istio]\nclusters: [{name: in-cluster, paths: [.]}]\n"
REMOTES = f'remotes: {{"{CHARTS}/web": chart, "{REGISTRY}/web": chart, "{DEPLOYER_URL}": .}}'
MESHED = ", labels: {sidecar.istio.io/inject: 'true'}"
AMOUNTS = {"cpu": "200m", "memory": "300Mi"}
SIZE = {"requests": AMOUNTS, "limits": AMOUNTS}
PROXY = {"global": {"proxy": {"resources": SIZE}}}
MESHED_POD = {".qoslint.yaml": CONFIG, "shop/pod.yaml": POD % (MESHED, json.dumps(SIZE))}


@pytest.fixture(autouse=True)
def run_in_the_repository(repository, monkeypatch):
    """Outside Git, a selection would otherwise be a project of its own."""
    monkeypatch.chdir(repository.root)


def list_parameters(values):
    leaves = ((path, value) for path, value in walk_fields(values) if isinstance(value, str))
    return [{"name": ".".join(path), "value": value} for path, value in leaves]


def make_chart_application(chart, **helm):
    return make_application(None, chart, chart=chart, repoURL=CHARTS, targetRevision="1", helm=helm)


def make_chart_release(chart, **spec):
    source = {"kind": "HelmRepository", "name": chart}
    if "chartRef" not in spec:
        spec["chart"] = {"spec": {"chart": chart, "sourceRef": source}}
    release = make_release(**spec)
    release["metadata"]["name"] = chart
    return release, build_object(
        "HelmRepository", chart, "shop", SOURCE_VERSION, spec={"url": CHARTS}
    )


def pass_object(chart, values):
    return {"app.yaml": dump(make_chart_application(chart, valuesObject=values))}


def pass_text(chart, values):
    return {"app.yaml": dump(make_chart_application(chart, values=json.dumps(values)))}


def pass_parameters(chart, values):
    return {"app.yaml": dump(make_chart_application(chart, parameters=list_parameters(values)))}


def pass_generated(chart, values):
    return {"app.yaml": dump(make_set(make_chart_application(chart, valuesObject=values)))}


def pass_second_source(chart, values):
    application = make_chart_application(chart, valueFiles=[f"$own/{chart}/sizes*.yaml"])
    spec = application["spec"]
    spec["sources"] = [spec.pop("source"), {"repoURL": DEPLOYER_URL, "ref": "own"}]
    return {"app.yaml": dump(application), "sizes.yaml": dump(values)}


def pass_inline(chart, values):
    return {"app.yaml": dump(*make_chart_release(chart, values=values))}


def pass_config_map(chart, values):
    objects = make_chart_release(chart, valuesFrom=[{"kind": "ConfigMap", "name": chart}])
    config_map = build_object("ConfigMap", chart, data={"values.yaml": json.dumps(values)})
    return {"app.yaml": dump(*objects), "sizes.yaml": dump(config_map)}


def pass_target_paths(chart, values):
    data = {item["name"]: item["value"] for item in list_parameters(values)}
    entries = [
        {"kind": "ConfigMap", "name": chart, "valuesKey": key, "targetPath": key} for key in data
    ]
    objects = make_chart_release(chart, valuesFrom=entries)
    return {"app.yaml": dump(*objects, build_object("ConfigMap", chart, data=data))}


def pass_chart_ref(chart, values):
    reference = {"kind": "OCIRepository", "name": f"source-{len(chart)}"}
    spec = {"url": f"{REGISTRY}/{chart}", "ref": {"tag": "1.0.0"}}
    source = build_object("OCIRepository", reference["name"], "shop", SOURCE_VERSION, spec=spec)
    release, _ = make_chart_release(chart, chartRef=reference, values=values)
    return {"app.yaml": dump(release, source)}


def pass_helmfile(chart, values):
    release = {"name": chart, "chart": f"main/{chart}", "values": ["sizes.yaml"]}
    helmfile = {"repositories": [{"name": "main", "url": CHARTS}], "releases": [release]}
    return {"helmfile.yaml": dump(helmfile), "sizes.yaml": dump(values)}


def pass_k3s(chart, values):
    spec = {"repo": CHARTS, "chart": chart, "valuesContent": json.dumps(values)}
    return {
        "app.yaml": dump(build_object("HelmChart", chart, "shop", "helm.cattle.io/v1", spec=spec))
    }


def pass_wrapper(chart, values):
    dependency = {"name": chart, "alias": "inner", "repository": CHARTS, "version": "1.0.0"}
    metadata = {"apiVersion": "v2", "name": chart, "version": "1.0.0", "dependencies": [dependency]}
    application = make_application(f"{chart}/wrapper", chart, helm={"valueFiles": ["prod.yaml"]})
    return {
        "app.yaml": dump(application),
        "wrapper/Chart.yaml": dump(metadata),
        "wrapper/prod.yaml": dump({"inner": values}),
    }


def pass_kustomization(chart, values):
    entry = {"name": chart, "repo": CHARTS, "version": "1.0.0", "valuesFile": "sizes.yaml"}
    return {"kustomization.yaml": dump({"helmCharts": [entry]}), "sizes.yaml": dump(values)}


def pass_rendered(_chart, values):
    data = {"values": json.dumps(values)}
    return {
        "app.yaml": dump(build_object("ConfigMap", "istio-sidecar-injector", "mesh", data=data))
    }


WAYS = [
    *(pass_object, pass_text, pass_parameters, pass_generated, pass_second_source, pass_inline),
    *(pass_config_map, pass_target_paths, pass_chart_ref, pass_helmfile, pass_k3s, pass_wrapper),
]


def install(chart, values, way=pass_object):
    return {f"{chart}/{name}": text for name, text in way(chart, values).items()}


@pytest.mark.slow
@pytest.mark.parametrize("way", WAYS)
def test_every_way_to_pass_sizes_gives_the_same_pod(repository, way):
    """The chart of the workload is available, and that of the injector is not."""
    template = POD % (MESHED, "{{ toJson .Values.resources }}")
    repository.write({**CHART, "chart/templates/pod.yaml": template})
    repository.write({".qoslint.yaml": CONFIG + REMOTES})
    repository.write(install("web", {"resources": SIZE}, way) | install("istiod", PROXY, way))
    pod = get_pod(repository, "web")
    sizes = {item["name"]: (item["requests"], item["limits"]) for item in pod["containers"]}
    assert sizes == dict.fromkeys(("istio-init", "app", "istio-proxy"), (AMOUNTS, AMOUNTS))
    assert pod["qosClass"] == "Guaranteed"


def list_class_findings(history, *arguments):
    """Return the rules about the class of the pod, which must be the same cold and warm."""
    results = []
    for _ in ("cold", "warm"):
        report = json.loads(history.run("check", *arguments, "--format", "json").stdout)
        results.append([item["rule"] for item in report["findings"] if "QOS15" in item["rule"]])
    assert results[0] == results[1]
    return results[0]


@pytest.mark.slow
@pytest.mark.parametrize(
    "way", [pass_parameters, pass_config_map, pass_wrapper, pass_kustomization, pass_rendered]
)
def test_values_of_the_injector_are_context_of_a_selection_and_of_a_change(history, way):
    history.commit(MESHED_POD | install("istiod", PROXY, way))
    assert list_class_findings(history, "shop") == []
    history.commit({"shop/pod.yaml": MESHED_POD["shop/pod.yaml"].replace("300Mi", "1Gi")})
    assert list_class_findings(history, "--since", "HEAD~1") == []

    larger = {"global": {"proxy": {"resources": {**SIZE, "limits": {**AMOUNTS, "cpu": "1"}}}}}
    history.repository.write(install("istiod", larger, way))
    history.git("add", "--all")
    assert list_class_findings(history, "--staged") == ["QOS151"]
    assert list_class_findings(history, "istiod", "--since", "HEAD") == ["QOS151"]


SECRET = {"kind": "Secret", "name": "elsewhere"}
PARTIAL = {"global": {"proxy": {"resources": {"limits": AMOUNTS}}}}


@pytest.mark.parametrize(
    ("objects", "is_known"),
    [
        (make_chart_release("istiod", valuesFrom=[SECRET]), False),
        (make_chart_release("istiod", valuesFrom=[SECRET], values=PARTIAL), False),
        (make_chart_release("istiod", valuesFrom=[SECRET], values=PROXY), True),
        (make_chart_release("istiod", valuesFrom=[{**SECRET, "optional": True}]), True),
        (make_chart_release("istiod", valuesFrom=[{**SECRET, "targetPath": "global.hub"}]), True),
        (make_chart_release("istiod", valuesFrom=[{**SECRET, "targetPath": "global"}]), False),
        ([make_chart_application("istiod", valueFiles=["values-ha.yaml"])], False),
        ([make_chart_application("istiod", valueFiles=["values.yaml"])], True),
        ([make_chart_application("istiod", valueFiles=["https://a.example/b.yaml"])], False),
        ([make_chart_application("istiod", values="a: b: c")], False),
        ([make_chart_application("gateway", valueFiles=["values-ha.yaml"])], True),
    ],
)
def test_size_is_unknown_if_unread_values_may_set_it(repository, objects, is_known):
    repository.write({**MESHED_POD, "istiod.yaml": dump(*objects)})
    assert (get_pod(repository)["qosClass"] is not None) == is_known


@pytest.mark.slow
@pytest.mark.parametrize(("is_enabled", "memory"), [(True, "300Mi"), (False, "1Gi")])
def test_only_an_enabled_dependency_sizes_pods(repository, is_enabled, memory):
    metadata = "apiVersion: v2\nname: %s\nversion: 1.0.0\n"
    dependencies = "dependencies: [{name: istiod, version: 1.0.0, condition: istiod.enabled}]"
    files = {
        "mesh/Chart.yaml": metadata % "mesh" + dependencies,
        "mesh/values.yaml": json.dumps({"istiod": {"enabled": is_enabled, **PROXY}}),
        "mesh/charts/istiod/Chart.yaml": metadata % "istiod",
    }
    assert get_limits(repository.write(MESHED_POD | files), "istio-proxy")["memory"] == memory


def test_release_sizes_only_the_pods_of_its_cluster(repository):
    other = make_chart_application("istiod", valuesObject=PROXY)
    other["spec"]["destination"]["name"] = "staging"
    files = {"apps.yaml": dump(other, make_application("shop"))}
    repository.write({**MESHED_POD, **files, ".qoslint.yaml": "injectors: [istio]"})
    assert get_limits(repository, "istio-proxy") == {"cpu": "2", "memory": "1Gi"}


@pytest.mark.parametrize(
    ("injector", "annotation", "chart", "values", "container", "limits"),
    [
        (
            "linkerd",
            "linkerd.io/inject: enabled",
            "linkerd-control-plane",
            {"proxy": {"resources": {"cpu": {"limit": ""}, "memory": {"limit": "300Mi"}}}},
            "linkerd-proxy",
            {"memory": "300Mi"},
        ),
        (
            "vault-agent",
            "vault.hashicorp.com/agent-inject: 'true'",
            "vault",
            {"injector": {"agentDefaults": {"memLimit": "300Mi"}}},
            "vault-agent",
            {"cpu": "500m", "memory": "300Mi"},
        ),
        (
            "vault-agent",
            "vault.hashicorp.com/agent-inject: 'true'",
            "vault",
            {"injector": {"enabled": False, "agentDefaults": {"memLimit": "300Mi"}}},
            "vault-agent",
            {"cpu": "500m", "memory": "128Mi"},
        ),
    ],
)
def test_other_injectors(repository, injector, annotation, chart, values, container, limits):
    pod = POD % (f", annotations: {{{annotation}}}", "{}")
    files = {".qoslint.yaml": CONFIG.replace("istio", injector), "pod.yaml": pod}
    assert get_limits(repository.write(files | install(chart, values)), container) == limits


OPERATOR_CONFIG = {".qoslint.yaml": "clusters: [{name: in-cluster, paths: [.]}]"}
PROMETHEUS = build_object(
    "Prometheus", "p", "shop", "monitoring.coreos.com/v1", spec={"resources": SIZE}
)
RELOADER = {"prometheusOperator": {"prometheusConfigReloader": {"resources": SIZE}}}


@pytest.mark.parametrize(
    ("spec", "qos_class"),
    [({}, "Burstable"), ({"values": RELOADER}, "Guaranteed"), ({"valuesFrom": [SECRET]}, None)],
)
def test_operator_reads_the_values_of_its_chart(repository, spec, qos_class):
    stack = dump(*make_chart_release("kube-prometheus-stack", **spec))
    repository.write({**OPERATOR_CONFIG, "stack/a.yaml": stack, "shop/a.yaml": dump(PROMETHEUS)})
    assert get_pod(repository, "shop")["qosClass"] == qos_class


def test_executor_of_a_workflow_is_sized_by_its_chart(repository):
    templates = [{"name": "a", "container": {"image": "a"}}]
    workflow = build_object(
        "Workflow", "w", "shop", "argoproj.io/v1alpha1", spec={"templates": templates}
    )
    repository.write(install("argo-workflows", {"executor": {"resources": SIZE}}))
    repository.write({**OPERATOR_CONFIG, "shop/a.yaml": dump(workflow)})
    assert get_limits(repository, "wait") == AMOUNTS


def manage_namespace(labels, name="web", path="shop", options=("CreateNamespace=true",)):
    policy = {"syncOptions": options, "managedNamespaceMetadata": {"labels": labels}}
    return dump(make_application(path, name, spec={"syncPolicy": policy}))


INJECTED = {"istio-injection": "enabled"}
PLAIN_POD = {".qoslint.yaml": "injectors: [istio]", "shop/pod.yaml": POD % ("", json.dumps(SIZE))}
NAMESPACE = dump({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}})


@pytest.mark.parametrize(
    ("files", "qos_class"),
    [
        ({"a.yaml": manage_namespace(INJECTED)}, "Burstable"),
        ({"a.yaml": dump(make_set(json.loads(manage_namespace(INJECTED))))}, "Burstable"),
        ({"a.yaml": manage_namespace(INJECTED, options=())}, "Guaranteed"),
        ({"a.yaml": manage_namespace(INJECTED), "shop/namespace.yaml": NAMESPACE}, "Guaranteed"),
        (
            {
                "a.yaml": manage_namespace(INJECTED) + "---\n" + dump(make_application("z", "z")),
                "z/namespace.yaml": NAMESPACE,
            },
            "Burstable",
        ),
    ],
    ids=["application", "set", "not created", "own manifest", "other manifest"],
)
def test_managed_namespace_metadata_enables_an_injector(repository, files, qos_class):
    assert get_pod(repository.write(PLAIN_POD | files), "shop")["qosClass"] == qos_class
    coverage = repository.check().coverage
    assert (coverage.unchecked, coverage.targets) == ((), 1 + ("z/namespace.yaml" in files))


@pytest.mark.slow
def test_namespace_metadata_of_another_application_is_context_of_a_change(history):
    root = dump(make_application("apps", "root"))
    history.commit(
        {
            **PLAIN_POD,
            "root.yaml": root,
            "apps/web.yaml": dump(make_application("shop")),
            "apps/other.yaml": manage_namespace({"team": "a"}, "other", "other"),
            "other/a.yaml": dump(build_object("Service", "a")),
        }
    )
    history.repository.write({"apps/other.yaml": manage_namespace(INJECTED, "other", "other")})
    history.git("add", "--all")
    for arguments in (["--staged"], ["apps/other.yaml", "--since", "HEAD"], ["shop"]):
        assert list_class_findings(history, *arguments) == ["QOS151"]
