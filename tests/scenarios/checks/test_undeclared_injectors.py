"""Pods that ask for a known injector, which the configuration does not name."""

import json
import re

import pytest

from qoslint.core.results.findings import Severity
from tests.builders import build_container, build_object, build_workload

VAULT = {"vault.hashicorp.com/agent-inject": "true"}
CONSUL = {"consul.hashicorp.com/connect-inject": "true"}
LINKERD = {"linkerd.io/inject": "enabled"}
ISTIO = {"sidecar.istio.io/inject": "true"}
KUMA_ON, KUMA_OFF = ({"kuma.io/sidecar-injection": value} for value in ("enabled", "disabled"))
SMALL = {"cpu": "20m", "memory": "64Mi"}
CONSUL_WEBHOOK = """\
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: mesh}
webhooks:
  - name: consul-connect-injector.consul.hashicorp.com
    rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
"""


def pod(annotations=None, labels=None, requests=SMALL):
    container = {"name": "app", "image": "i", "resources": {"requests": requests, "limits": SMALL}}
    obj = build_object("Pod", "app", "shop", spec={"containers": [container]})
    obj["metadata"].update(annotations=annotations or {}, labels=labels or {})
    return json.dumps(obj, indent=1)


def quota(**hard):
    hard = {key.replace("_", "."): value for key, value in hard.items()}
    return json.dumps(build_object("ResourceQuota", "budget", "shop", spec={"hard": hard}))


def namespace(**metadata):
    obj = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop", **metadata}}
    return json.dumps(obj)


def profile(name, annotations):
    rule = {"inject": True, "annotations": list(annotations)}
    container = {"name": "proxy", "in": "containers", "resources": {"limits": SMALL}}
    return json.dumps(
        {"injectors": [{"name": name, "selection": [rule], "containers": [container]}]}
    )


TIGHT = quota(requests_cpu="200m")
MAXIMUM = json.dumps(
    build_object(
        "LimitRange", "caps", "shop", spec={"limits": [{"type": "Container", "max": {"cpu": "1"}}]}
    )
)


def find(repository, files, rule="QOS154"):
    report = repository.write(files).check()
    assert not report.failed_checks
    return [item for item in report.findings if item.rule == rule]


@pytest.mark.parametrize(
    ("annotations", "labels", "context", "complaint"),
    [
        (VAULT, {}, TIGHT, "requests.cpu=270m"),
        ({}, ISTIO, MAXIMUM, "maximum cpu usage per Container is 1"),
        ({}, ISTIO, quota(limits_cpu="1", limits_memory="2Gi"), "limits.cpu=2020m"),
        (LINKERD, {}, quota(limits_cpu="1", limits_memory="1Gi"), "must specify limits.cpu"),
        ({**VAULT, "vault.hashicorp.com/agent-requests-cpu": "1"}, {}, "", "limit of 500m"),
    ],
)
def test_default_sidecar_warns_until_it_is_sized(
    repository, annotations, labels, context, complaint
):
    (finding,) = find(repository, {"app.yaml": pod(annotations, labels), "ns.yaml": context})
    assert finding.severity is Severity.WARNING
    assert complaint in finding.message
    keys = re.findall(r"[\w.]+/[\w-]+", finding.help)
    sizes = {key: "64Mi" if "mem" in key.lower() else "20m" for key in keys}
    assert not find(repository, {"app.yaml": pod({**annotations, **sizes}, labels)})


@pytest.mark.parametrize(
    "files",
    [
        {"quota.yaml": quota(requests_cpu="270m")},
        {"app.yaml": pod({**VAULT, "vault.hashicorp.com/agent-json-patch": "[]"})},
        {"app.yaml": pod({**VAULT, "vault.hashicorp.com/agent-requests-cpu": "${CPU}"})},
        {"app.yaml": pod({"sidecar.opentelemetry.io/inject": "true"})},
        {"app.yaml": pod(CONSUL)},
        {"quota.yaml": quota(requests_cpu="10m")},
        {".qoslint.yaml": "mutators: {vault-agent: ignore}\n"},
        {".qoslint.yaml": profile("vault-agent", VAULT)},
        {".qoslint.yaml": profile("secrets", VAULT)},
    ],
    ids=["fits", "patch", "variable", "no size", "consul", "anyway", "ignored", "own", "renamed"],
)
def test_no_warning_without_a_rejection_by_the_defaults(repository, files):
    assert not find(repository, {"app.yaml": pod(VAULT), "quota.yaml": TIGHT, **files})


def test_declared_injector_gives_only_the_error(repository):
    files = {"app.yaml": pod(VAULT), "q.yaml": TIGHT, ".qoslint.yaml": "injectors: [vault-agent]"}
    assert [item.severity for item in find(repository, files)] == [Severity.ERROR]


def test_declared_injector_has_the_size_of_its_installation(repository):
    values = {"global": {"proxy": {"resources": {"requests": SMALL, "limits": SMALL}}}}
    operator = {
        "apiVersion": "install.istio.io/v1alpha1",
        "kind": "IstioOperator",
        "metadata": {"name": "mesh"},
        "spec": {"values": values},
    }
    files = {"app.yaml": pod(labels=ISTIO), "caps.yaml": MAXIMUM, "mesh.yaml": json.dumps(operator)}
    (finding,) = find(repository, files)
    setting = re.search("`(.*?)`", finding.help)[1]
    assert not find(repository, {".qoslint.yaml": setting})


@pytest.mark.parametrize(
    "edit",
    [
        {"apps/app.yaml": pod(VAULT)},
        {"policy/quota.yaml": TIGHT},
        {"policy/ns.yaml": namespace(labels={"istio-injection": "enabled"})},
    ],
    ids=["pod", "quota", "namespace"],
)
def test_change_gets_a_warning_and_passes(history, edit):
    files = {
        "apps/app.yaml": pod(VAULT if "policy/quota.yaml" in edit else {}),
        "policy/quota.yaml": quota(requests_cpu="1" if "policy/quota.yaml" in edit else "100m"),
        "policy/ns.yaml": namespace(),
    }
    history.commit(files)
    history.commit(edit)
    for arguments in (["--since=HEAD~1"], ["--since=HEAD~1"], []):
        findings = json.loads(history.run("check", "-o", "json", *arguments).stdout)["findings"]
        assert [item["severity"] for item in findings if item["rule"] == "QOS154"] == ["warning"]
        assert "error" not in [item["severity"] for item in findings]


@pytest.mark.parametrize(
    ("app", "metadata", "is_unknown"),
    [
        (pod(CONSUL), {}, True),
        (pod(labels=KUMA_ON), {}, True),
        (pod(labels=KUMA_ON), {"labels": KUMA_OFF}, True),
        (pod(), {"labels": KUMA_ON}, True),
        (pod(KUMA_ON), {}, True),
        (pod(dict.fromkeys(CONSUL, "false")), {}, False),
        (pod(CONSUL).replace("shop", "kube-system"), {}, False),
        (pod(labels=KUMA_OFF), {"labels": KUMA_ON}, False),
        (pod(), {"labels": KUMA_OFF}, False),
    ],
)
def test_pod_that_asks_for_a_proxy_is_unknown(history, app, metadata, is_unknown):
    history.repository.write({"app.yaml": app, "ns.yaml": namespace(**metadata)})
    assert ("Guaranteed" not in history.run("pods").stdout) == is_unknown


@pytest.mark.parametrize(
    ("config", "webhook", "count"),
    [
        ("{}", "", 1),
        ("injectors: [consul]", "", 1),
        ("{}", CONSUL_WEBHOOK, 1),
        ("mutators: {consul: ignore}", "", 0),
        ("mutators: {mesh: ignore}", CONSUL_WEBHOOK, 0),
        ("mutators: {consul-connect-injector.consul.hashicorp.com: ignore}", CONSUL_WEBHOOK, 0),
        (profile("consul", CONSUL), "", 0),
        (profile("mesh", CONSUL), "", 0),
    ],
)
@pytest.mark.parametrize("paths", [(), ("apps",)])
def test_proxy_is_reported_once_until_it_is_described(history, config, webhook, count, paths):
    files = {"apps/app.yaml": pod(CONSUL), "mesh/hook.yaml": webhook, ".qoslint.yaml": config}
    history.repository.write(files)
    findings = json.loads(history.run("check", "-o", "json", *paths).stdout)["findings"]
    assert [item["rule"] for item in findings].count("QOS152") == count


@pytest.mark.parametrize("annotations", [CONSUL, KUMA_ON, LINKERD])
@pytest.mark.parametrize(("request_cpu", "hard"), [("30m", "1"), ("20m", "10m")])
def test_unknown_proxy_hides_no_error(repository, annotations, request_cpu, hard):
    def list_errors(own):
        app = pod(own, requests={**SMALL, "cpu": request_cpu})
        report = repository.write({"app.yaml": app, "q.yaml": quota(requests_cpu=hard)}).check()
        return [item.message for item in report.findings if item.severity is Severity.ERROR]

    assert list_errors(annotations) == list_errors({}) != []


@pytest.mark.parametrize("limits", [{"cpu": "64", "memory": "1Gi"}, None])
def test_pod_with_a_proxy_must_still_fit_on_a_node(history, limits):
    container = build_container("app", {"cpu": "64", "memory": "1Gi"}, limits)
    history.repository.write({"app.yaml": build_meshed(container)})
    result = history.run("check", "--node=cpu=4,memory=8Gi")
    assert "error QOS801" in result.stdout


def test_best_effort_pod_with_a_proxy_counts_toward_a_quota(history):
    container = build_container("app")
    history.commit({"app.yaml": build_meshed(container), "q.yaml": quota(pods="3")})
    history.commit({"app.yaml": build_meshed(container, replicas=4)})
    assert "error QOS803" in history.run("check", "--since=HEAD~1").stdout


def build_meshed(container, replicas=1):
    workload = build_workload("app", container, replicas=replicas)
    workload["spec"]["template"]["metadata"]["annotations"] = CONSUL
    return json.dumps(workload)


def test_own_profile_counts_although_its_webhook_is_ignored(repository):
    config = json.loads(profile("consul", CONSUL))
    config["mutators"] = {"consul-connect-injector.consul.hashicorp.com": "ignore"}
    files = {
        "app.yaml": pod(CONSUL),
        "hook.yaml": CONSUL_WEBHOOK,
        "q.yaml": quota(requests_cpu="30m"),
    }
    [finding] = find(repository, files | {".qoslint.yaml": json.dumps(config)})
    assert finding.severity is Severity.ERROR


def test_init_does_not_declare_a_proxy_of_unknown_size(history):
    history.repository.write({"app.yaml": pod({**CONSUL, **VAULT})})
    config = history.run("init").stdout
    assert "vault-agent" in config
    assert "consul" not in config
