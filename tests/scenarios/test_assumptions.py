"""What is assumed about webhooks, policies and operators, and what GitOps controllers skip."""

from __future__ import annotations

import re

import pytest

from qoslint.cluster.mutation.injectors import load_injectors
from qoslint.cluster.mutation.policies import MAX_POLICIES
from qoslint.cluster.mutation.webhook_configurations import load_known_webhooks
from qoslint.core.schema import validate_json
from tests.cluster.mutation.builders import (
    GUARANTEED,
    admission_policy,
    flow_object,
    flow_workload,
    join,
    kyverno,
    resource_rules,
)

LIMITS = flow_object("v1", "LimitRange", "limits: [{type: Container, default: {memory: 512Mi}}]")
TOO_LARGE = flow_workload("requests: {memory: 1Gi}")
UNKNOWN = {"QOS152": "note", "QOS202": "warning"}
REJECTED = {"QOS202": "error"}


def webhooks(*names):
    entries = ", ".join(f"{{name: {name}, rules: {resource_rules('pods')}}}" for name in names)
    return (
        "apiVersion: admissionregistration.k8s.io/v1\nkind: MutatingWebhookConfiguration\n"
        f"metadata: {{name: hooks}}\nwebhooks: [{entries}]"
    )


def autoscaler(name="p", mode="Recreate"):
    spec = f"targetRef: {{kind: Deployment, name: {name}}}, updatePolicy: {{updateMode: '{mode}'}}"
    return flow_object("autoscaling.k8s.io/v1", "VerticalPodAutoscaler", spec)


@pytest.fixture
def check(repository):
    def run(*documents, config="{}"):
        return repository.write({"all.yaml": join(*documents), ".qoslint.yaml": config}).check()

    return run


def get_severities(report):
    return {item.rule: str(item.severity) for item in report.findings if item.rule != "QOS206"}


def get_printed_setting(report):
    return re.search(r"`(\w+: .*?)`", " ".join(item.help for item in report.findings))[1]


def test_known_webhooks_conform_to_their_schema():
    table = load_known_webhooks()
    assert not list(validate_json(table, "webhooks"))
    assert {item["injector"] for item in table["webhooks"] if "injector" in item} <= {
        *load_injectors()
    }


@pytest.mark.parametrize(
    "mutator",
    [
        webhooks("mpod.elbv2.k8s.aws"),
        webhooks("mutation.gatekeeper.sh"),
        admission_policy("pods", expression="Object{}"),
    ],
    ids=["webhook", "engine", "policy"],
)
def test_error_prints_the_setting_that_withdraws_its_assumption(mutator, check):
    report = check(LIMITS, TOO_LARGE, mutator)
    assert get_severities(report) == REJECTED
    assert sum("is assumed not to" in notice.message for notice in report.notices) == 1
    report = check(LIMITS, TOO_LARGE, mutator, config=get_printed_setting(report))
    assert get_severities(report) == UNKNOWN


@pytest.mark.parametrize(
    "mutators",
    [(webhooks("vpa.k8s.io"), autoscaler()), (admission_policy("pods"),)],
    ids=["autoscaler", "policy"],
)
def test_unknown_pod_prints_the_setting_that_checks_it(mutators, check):
    report = check(LIMITS, TOO_LARGE, *mutators)
    assert get_severities(report) == UNKNOWN
    report = check(LIMITS, TOO_LARGE, *mutators, config=get_printed_setting(report))
    assert get_severities(report) == REJECTED


def test_cluster_overrides_a_policy_that_looks_harmless(check):
    policy = kyverno("patchStrategicMerge: {metadata: {labels: {size: large}}}")
    config = "mutators: {p: ignore}\nclusters: [{name: a, paths: [.], mutators: {p: unknown}}]"
    assert get_severities(check(LIMITS, TOO_LARGE, policy, config=config)) == UNKNOWN


@pytest.mark.parametrize(("name", "mode"), [("other", "Recreate"), ("p", "Off")])
def test_autoscaler_webhook_leaves_other_pods_alone(name, mode, check):
    report = check(LIMITS, TOO_LARGE, webhooks("vpa.k8s.io"), autoscaler(name, mode))
    assert get_severities(report) == REJECTED


def test_many_dummy_webhooks_do_not_hide_an_error(check):
    dummies = webhooks(*(f"w{number}" for number in range(MAX_POLICIES + 10)))
    assert get_severities(check(LIMITS, TOO_LARGE, dummies)) == REJECTED


@pytest.mark.parametrize(
    ("expression", "classes"),
    [
        ('[JSONPatch{path: "/spec/containers/0/image", value: "a/resources"}]', 1),
        ('[JSONPatch{path: "/spec/containers/" + string(i) + "/image"}]', 1),
        ('[JSONPatch{path: "/spec/containers/" + string(i) + "/resources/limits"}]', 3),
        ('[JSONPatch{path: "/metadata/labels/priority"}]', 1),
        ('[JSONPatch{path: "/spec/priorityClassName"}]', 3),
        ('[JSONPatch{path: "/spec/initContainers/-"}]', 2),
        ('[JSONPatch{op: "remove", path: "/spec/containers/1"}]', 3),
        ('[JSONPatch{op: "move", from: "/spec/priorityClassName", path: "/metadata/name"}]', 3),
        ('Object{metadata: Object.metadata{labels: {"priority": "high"}}}', 1),
        ("Object.spec{containers: object.spec.containers.map(c, C{name: c.name, image: i})}", 1),
        ("Object.spec{containers: [C{name: object.spec.containers[0].name, image: i}]}", 1),
        ('Object.spec{initContainers: [C{name: "proxy", image: "proxy"}]}', 2),
        ("C{name: c.name, // the user's\n resources: variables.size}", 3),
    ],
)
def test_cel_policy_counts_only_if_it_names_a_relevant_field(expression, classes, check):
    (pod,) = check(flow_workload(GUARANTEED), admission_policy("pods", expression=expression)).pods
    assert len(pod.classes or [pod.status]) == classes


def test_injector_can_be_configured_as_printed_or_ignored(check):
    meshed = flow_workload(GUARANTEED).replace("app: web", "sidecar.istio.io/inject: 'true'")
    setting = get_printed_setting(check(meshed))
    assert setting == "injectors: [istio]"
    assert check(meshed, config=setting).coverage.pods == {"Burstable": 1}
    for name in ("istio", "object.sidecar-injector.istio.io"):
        report = check(meshed, config=f"mutators: {{{name}: ignore}}")
        assert report.coverage.pods == {"Guaranteed": 1}


@pytest.mark.parametrize(
    ("resources", "expected"),
    [
        (GUARANTEED, {"QOS802": "warning"}),
        (f"{GUARANTEED}, requests: {{cpu: 2}}", {"QOS201": "error"}),
    ],
)
def test_rejection_is_a_warning_if_it_depends_on_operator_defaults(resources, expected, check):
    spec = f"template: {{spec: {{containers: [{{image: i, resources: {{{resources}}}}}]}}}}"
    service = flow_object("serving.knative.dev/v1", "Service", spec)
    quota = flow_object("v1", "ResourceQuota", "hard: {limits.cpu: 8}")
    assert get_severities(check(service, quota)) == expected


def test_severity_override_applies_even_if_it_equals_the_default(check):
    pod = flow_workload(GUARANTEED, extra="priorityClassName: missing")
    assert get_severities(check(pod)) == {"QOS301": "warning"}
    report = check(pod, config="rules: {severity: {QOS301: error}}")
    assert get_severities(report) == {"QOS301": "error"}


@pytest.mark.parametrize("wrapper", ["%s", "{apiVersion: v1, kind: List, items: [%s]}"])
@pytest.mark.parametrize(
    ("annotations", "is_applied"),
    [
        ("argocd.argoproj.io/hook: Skip", False),
        ("argocd.argoproj.io/hook: 'Skip, PreSync'", True),
        ("argocd.argoproj.io/hook: Skip, helm.sh/hook: pre-install", False),
        ("argocd.argoproj.io/hook: PostSync, helm.sh/hook: test", True),
        ("helm.sh/hook: test", False),
        ("helm.sh/hook: 'test,post-install'", True),
        ("kustomize.toolkit.fluxcd.io/ssa: Ignore", True),
    ],
)
def test_argocd_skips_hooks_without_a_phase(annotations, is_applied, wrapper, repository):
    pod = flow_object(
        "v1", "Pod", "containers: [{name: a, image: i}]", f"annotations: {{{annotations}}}"
    )
    spec = "source: {repoURL: 'https://example.com/a', path: web}, destination: {name: in-cluster}"
    application = flow_object("argoproj.io/v1alpha1", "Application", spec)
    report = repository.write({"app.yaml": application, "web/pod.yaml": wrapper % pod}).check()
    assert bool(report.pods) is is_applied
    assert not report.coverage.gaps
