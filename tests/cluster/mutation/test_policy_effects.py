"""The values that declarative policies give to pods, and the objects that they generate."""

from __future__ import annotations

import json

import pytest

from qoslint.cluster.admission.assumptions import report_assumptions
from qoslint.cluster.admission.cluster_evaluation import evaluate_cluster
from qoslint.cluster.admission.pipeline import admit_workloads
from qoslint.cluster.spec import ClusterSpec
from tests.cluster.mutation.builders import (
    DEFAULT_CPU,
    GUARANTEED,
    QUOTA,
    admission_policy,
    flow_object,
    flow_workload,
    generate,
    join,
    kyverno,
    patch,
    resource_rules,
    template,
)
from tests.cluster.mutation.conftest import INJECTORS

UNKNOWN, REJECTED, UNCHANGED = "unknown", "rejected", "/"
DEFAULTED = "cpu=50m /"


@pytest.fixture
def admit(repository):
    """Return a function that admits the only workload among the documents."""

    def run(*documents, **settings):
        repository.write_documents("all.yaml", join(*documents))
        clusters, run.notices = repository.assemble(ClusterSpec(**settings))
        (evaluated,) = admit_workloads(clusters["default"])
        return evaluated

    return run


def describe(evaluated):
    """Return the first container's `requests / limits`, or why it has none."""
    if not evaluated.admitted:
        return UNKNOWN if evaluated.admitted is None else REJECTED
    lists = evaluated.effective.pod.containers[0].resources[:2]
    return " / ".join(" ".join(f"{k}={v}" for k, v in item.items()) for item in lists).strip()


@pytest.mark.parametrize(
    ("container", "expected"),
    [
        (f"(name): '*', {DEFAULT_CPU}", DEFAULTED),
        (f"(image): '?*', {DEFAULT_CPU}", DEFAULTED),
        (f"name: app, {DEFAULT_CPU}", DEFAULTED),
        (f"(name): other, {DEFAULT_CPU}", UNCHANGED),
        (f"(name): 'a*', {DEFAULT_CPU}", UNKNOWN),
        (f"(name): '*', (image): 'nginx*', {DEFAULT_CPU}", UNKNOWN),
        ("(name): '*', resources: {+(limits): {cpu: 1}}", "cpu=1 / cpu=1"),
        ("(name): '*', resources: {limits: {cpu: lots}}", UNKNOWN),
        ("(name): '*', resources: {limits: {cpu: null}}", UNKNOWN),
        ("(name): '*', (resources): {limits: {cpu: 1}}, tty: true", UNCHANGED),
        ("(name): '*', env: [{name: priority, value: resources}]", UNCHANGED),
    ],
)
def test_kyverno_container_patch(container, expected, admit):
    assert describe(admit(kyverno(patch(container)), flow_workload())) == expected


@pytest.mark.parametrize(
    ("kind", "autogen", "request_"),
    [("Deployment", "all", "50m"), ("Deployment", "none", "1"), ("Pod", "all", "1")],
)
def test_kyverno_changes_templates_before_defaulting(kind, autogen, request_, admit):
    annotation = f"annotations: {{pod-policies.kyverno.io/autogen-controllers: {autogen}}}"
    evaluated = admit(kyverno(metadata=annotation), flow_workload("limits: {cpu: 1}", kind))
    assert describe(evaluated) == f"cpu={request_} / cpu=1"


@pytest.mark.parametrize(
    ("extra", "expected"),
    [
        ("exclude: {any: [{resources: {namespaces: ['sh*']}}]}", UNCHANGED),
        ("exclude: {resources: {namespaces: [other]}}", DEFAULTED),
        ("exclude: {resources: {}}", DEFAULTED),
        ("exclude: {resources: {selector: {matchLabels: {app: web}}}}", UNCHANGED),
        (
            "exclude: {all: [{resources: {kinds: [Pod]}}, {resources: {namespaces: [b]}}]}",
            DEFAULTED,
        ),
        ("exclude: {resources: {names: ['p-*']}}", UNCHANGED),
        ("exclude: {resources: {names: ['p-5d8f-*']}}", UNKNOWN),
        ("exclude: {resources: {names: ['web-*']}}", DEFAULTED),
        ("exclude: {clusterRoles: [admin]}", UNKNOWN),
        ("preconditions: [{key: '{{request.operation}}', operator: In, value: CREATE}]", DEFAULTED),
        ("preconditions: {all: [{key: '{{ x }}', operator: Equals, value: a}]}", UNKNOWN),
    ],
)
def test_kyverno_exclusions_and_preconditions(extra, expected, admit):
    assert describe(admit(kyverno(extra=extra), flow_workload())) == expected


def kyverno_for_names(*patterns):
    return kyverno().replace("kinds: [Pod]", f"kinds: [Pod], names: {json.dumps(patterns)}")


@pytest.mark.parametrize(
    ("name", "patterns", "expected"),
    [
        ("web", ["export-*"], UNCHANGED),
        ("web", ["website-*"], UNCHANGED),
        ("web", ["export-?", "import"], UNCHANGED),
        ("web", ["export-*", "web-*"], DEFAULTED),
        ("web", ["w*"], DEFAULTED),
        ("web", ["w?b-*"], UNKNOWN),
        ("web", ["*-export"], UNKNOWN),
        ("web", ["web-5d8f-*"], UNKNOWN),
        ("web", ["${PREFIX}-*"], UNKNOWN),
        ("'${NAME}'", ["export-*"], UNKNOWN),
    ],
)
def test_kyverno_name_pattern_is_compared_with_the_start_of_a_generated_name(
    name, patterns, expected, admit
):
    workload = flow_workload().replace("name: p,", f"name: {name},")
    assert describe(admit(kyverno_for_names(*patterns), workload)) == expected


@pytest.mark.parametrize(
    ("job_labels", "expected"),
    [("app: web", DEFAULTED), ("app: other", UNCHANGED), ("", DEFAULTED)],
    ids=["selected", "not selected", "labels of the pods"],
)
def test_policy_for_jobs_selects_by_the_labels_of_a_cron_jobs_jobs(job_labels, expected, admit):
    containers = f"containers: [{{(name): '*', {DEFAULT_CPU}}}]"
    policy = kyverno(f"patchStrategicMerge: {{spec: {{template: {{spec: {{{containers}}}}}}}}}")
    policy = policy.replace("kinds: [Pod]", "kinds: [Job], selector: {matchLabels: {app: web}}")
    pod = "restartPolicy: Never, containers: [{name: app, image: i}]"
    pods = f"template: {{metadata: {{labels: {{app: web}}}}, spec: {{{pod}}}}}"
    job = f"metadata: {{labels: {{{job_labels}}}}}, spec: {{{pods}}}"
    cron_job = flow_object("batch/v1", "CronJob", f"schedule: '@daily', jobTemplate: {{{job}}}")
    assert describe(admit(policy, cron_job)) == expected


def test_kyverno_name_pattern_may_match_the_pods_of_an_operator(admit):
    spec = "instances: 1, resources: {limits: {memory: 1Gi}}"
    database = flow_object("postgresql.cnpg.io/v1", "Cluster", spec)
    assert describe(admit(database)) != UNKNOWN
    assert describe(admit(kyverno_for_names("export-*"), database)) == UNKNOWN


def test_kyverno_rule_for_other_names_does_not_excuse_a_rejection(admit):
    limits = flow_object("v1", "LimitRange", "limits: [{type: Container, max: {memory: 512Mi}}]")
    workload = flow_workload("limits: {memory: 1Gi}")
    assert describe(admit(kyverno_for_names("export-*"), limits, workload)) == REJECTED


def condition(path, operator, value):
    key = f"{{{{ request.object.metadata.{path} }}}}"
    return json.dumps({"key": key, "operator": operator, "value": value})


IS_WEB = condition("labels.app", "Equals", "web")
IS_OTHER = condition("labels.app", "Equals", "other")
HAS_OWNER = condition("ownerReferences[0].kind", "Equals", "Job")


@pytest.mark.parametrize(
    ("preconditions", "expected"),
    [
        (f"[{IS_WEB}]", DEFAULTED),
        (f"[{IS_OTHER}]", UNCHANGED),
        (f"[{condition('labels.app', 'NotEquals', 'w*')}]", UNCHANGED),
        (f"[{condition('namespace', 'Equals', 'shop')}]", DEFAULTED),
        ("[" + condition("deletionTimestamp || ''", "Equals", "") + "]", DEFAULTED),
        ("[" + condition("annotations.\"a/b\" || 'on'", "Equals", "on") + "]", DEFAULTED),
        ("[" + condition('annotations.a || `"on"`', "NotEquals", "on") + "]", UNCHANGED),
        ("[" + condition('annotations.a || "off"', "Equals", "on") + "]", UNCHANGED),
        ("[" + condition("annotations.a", "NotEquals", "on") + "]", UNKNOWN),
        ("[" + condition("labels.\"job-name\" || ''", "Equals", "") + "]", UNKNOWN),
        ("[" + condition("annotations.a || '1Gi'", "Equals", "1024Mi") + "]", UNKNOWN),
        (f"[{condition('labels.app', 'Equals', '{{ name }}')}]", UNKNOWN),
        (f"[{condition('labels.app', 'AnyIn', ['web'])}]", UNKNOWN),
        (f"{{all: [{IS_WEB}, {HAS_OWNER}]}}", UNKNOWN),
        (f"{{all: [{IS_OTHER}, {HAS_OWNER}]}}", UNCHANGED),
        (f"{{any: [{IS_OTHER}, {IS_WEB}]}}", DEFAULTED),
        (f"{{any: [{IS_OTHER}], all: [{IS_WEB}]}}", UNCHANGED),
    ],
)
def test_kyverno_preconditions_on_metadata(preconditions, expected, admit):
    policy = kyverno(extra=f"preconditions: {preconditions}")
    assert describe(admit(policy, flow_workload())) == expected


@pytest.mark.parametrize(("namespace", "expected"), [("shop", UNKNOWN), ("other", UNCHANGED)])
def test_unknown_generation_affects_only_the_namespaces_of_its_rule(namespace, expected, admit):
    rule = {
        "name": "limits",
        "match": {"resources": {"kinds": ["Deployment"], "namespaces": [namespace]}},
        "preconditions": [json.loads(HAS_OWNER)],
        "generate": {"kind": "LimitRange", "namespace": "{{request.namespace}}"},
    }
    policy = flow_object("kyverno.io/v1", "ClusterPolicy", f"rules: [{json.dumps(rule)}]")
    assert describe(admit(policy, flow_workload())) == expected


PODS = "resourceRules: [{apiGroups: [''], operations: [CREATE], resources: [pods]}]"
KYVERNO_VALIDATION = (
    "rules: [{match: {resources: {kinds: [Pod]}}, "
    "validate: {message: resources, pattern: {spec: {containers: [{FIELD: '?*'}]}}}}]"
)
CEL_VALIDATION = (
    f"matchConstraints: {{{PODS}}}, "
    "validations: [{expression: 'has(object.spec.containers[0].FIELD)'}]"
)


@pytest.mark.parametrize(("field", "is_named"), [("resources", True), ("image", False)])
@pytest.mark.parametrize(
    ("api_version", "kind", "spec"),
    [
        ("admissionregistration.k8s.io/v1", "ValidatingAdmissionPolicy", CEL_VALIDATION),
        ("policies.kyverno.io/v1", "ValidatingPolicy", CEL_VALIDATION),
        ("kyverno.io/v1", "ClusterPolicy", KYVERNO_VALIDATION),
        ("templates.gatekeeper.sh/v1", "ConstraintTemplate", "targets: [rego: containers.FIELD]"),
    ],
)
def test_validating_policy_is_an_assumption(repository, api_version, kind, spec, field, is_named):
    policy = flow_object(api_version, kind, spec.replace("FIELD", field))
    repository.write_documents("all.yaml", join(policy, flow_workload()))

    clusters, _ = repository.assemble(ClusterSpec(complete=False))
    evaluated = evaluate_cluster(clusters["default"])

    messages = [notice.message for notice in report_assumptions([evaluated])]
    assert any(message.startswith(kind) for message in messages) == is_named
    assert describe(evaluated.workloads[0]) == UNCHANGED


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ("containers", DEFAULTED),
        ("[initContainers, containers][]", DEFAULTED),
        ("containers[?tty]", UNKNOWN),
    ],
)
def test_kyverno_foreach(source, expected, admit):
    body = patch(f"(name): '{{{{ element.name }}}}', {DEFAULT_CPU}")
    loop = f"foreach: [{{list: 'request.object.spec.{source}', {body}}}]"
    assert describe(admit(kyverno(loop), flow_workload())) == expected


def test_policy_exception_makes_result_unknown(admit):
    spec = "exceptions: [{policyName: p}], match: {any: [{resources: {namespaces: [shop]}}]}"
    exception = flow_object("kyverno.io/v2", "PolicyException", spec)
    assert describe(admit(kyverno(), exception, flow_workload())) == UNKNOWN
    assert (
        describe(admit(kyverno(), exception.replace("[shop]", "[b]"), flow_workload())) == DEFAULTED
    )


def test_priority_class_can_be_set_only_before_the_priority_plugin(admit):
    policy = kyverno("patchStrategicMerge: {spec: {+(priorityClassName): system-node-critical}}")
    assert admit(policy, flow_workload()).effective.pod.priority == 2_000_001_000
    (rejection,) = admit(policy, flow_workload(kind="Pod")).rejections
    assert "integer value of priority (0)" in rejection.message
    policy = kyverno(
        "patchesJson6902: '[{op: remove, path: /spec/priority}, "
        "{op: add, path: /spec/priorityClassName, value: system-node-critical}]'"
    )
    assert admit(policy, flow_workload(kind="Pod")).effective.pod.priority == 2_000_001_000


def test_policy_can_repair_an_invalid_template(admit):
    invalid = flow_workload("requests: {cpu: 2}, limits: {cpu: 1}")
    policy = kyverno(patch("(name): '*', resources: {limits: {cpu: 4}}"))
    assert describe(admit(policy, invalid)) == "cpu=2 / cpu=4"
    assert describe(admit(kyverno(), invalid)) == REJECTED


def assign(field="requests.cpu", value="50m", condition="", match=""):
    location = f"'spec.containers[name: *].resources.{field}'".replace(".'", "'")
    tests = f"{{subPath: {location}, condition: {condition}}}" if condition else ""
    spec = (
        f"applyTo: [{{groups: [''], versions: [v1], kinds: [Pod]}}], match: {{{match}}}, "
        f"location: {location}, parameters: {{assign: {{value: {value}}}, pathTests: [{tests}]}}"
    )
    return flow_object("mutations.gatekeeper.sh/v1", "Assign", spec)


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({}, "cpu=50m / cpu=1"),
        ({"condition": "MustNotExist"}, "cpu=1 / cpu=1"),
        ({"condition": "MustExist"}, UNKNOWN),
        ({"field": "limits", "value": "{memory: 1Gi}"}, "cpu=1 memory=1Gi / memory=1Gi"),
        ({"field": "", "value": "{requests: {cpu: 2}}"}, "cpu=2 /"),
        ({"field": 'limits."a.io/b"', "value": "1"}, "a.io/b=1 cpu=1 / a.io/b=1 cpu=1"),
        ({"match": "excludedNamespaces: ['sh*']"}, "cpu=1 / cpu=1"),
        ({"match": "labelSelector: {matchLabels: {app: b}}"}, "cpu=1 / cpu=1"),
        ({"match": "name: 'web-*'"}, UNKNOWN),
    ],
)
def test_gatekeeper_assign(options, expected, admit):
    assert describe(admit(assign(**options), flow_workload("limits: {cpu: 1}"))) == expected


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("groups: ['']", "groups: ['*']", UNCHANGED),
        ("groups: ['']", "groups: []", UNCHANGED),
        ("kinds: [Pod]", "kinds: ['*']", UNCHANGED),
        ("versions: [v1]", "versions: ['*']", UNCHANGED),
        ("versions: [v1]", "versions: [v1beta1, v1]", DEFAULTED),
        ("kinds: [Pod]", "kinds: [Pod], operations: [UPDATE]", UNCHANGED),
        ("match: {", "match: {kinds: [{apiGroups: ['*']}]", DEFAULTED),
        ("match: {", "match: {kinds: [{kinds: ['P*']}]", UNCHANGED),
    ],
)
def test_gatekeeper_kind_matching(old, new, expected, admit):
    """ApplyTo.Matches and kindsMatch in Gatekeeper's pkg/mutation/match."""
    assert describe(admit(assign().replace(old, new), flow_workload())) == expected


def test_order_dependent_result_is_unknown(admit):
    assert describe(admit(assign(), assign(), flow_workload())) == DEFAULTED
    assert describe(admit(assign(), assign(value="1"), flow_workload())) == UNKNOWN
    meshed = flow_workload().replace("app: web", "sidecar.istio.io/inject: 'true'")
    assert describe(admit(assign(), meshed, injectors=(INJECTORS["istio"],))) == UNKNOWN
    assert describe(admit(kyverno(), meshed, injectors=(INJECTORS["istio"],))) == DEFAULTED


@pytest.mark.parametrize(
    ("bounds", "expected"),
    [
        ("", "cpu=488m memory=500Mi / cpu=1955m memory=1001Mi"),
        ("min: {memory: 600Mi}, max: {cpu: 1}", "cpu=250m memory=600Mi / cpu=1 memory=1001Mi"),
    ],
)
def test_resource_override_rounds_and_respects_limit_ranges(bounds, expected, admit):
    spec = (
        "podResourceOverride: {spec: {memoryRequestToLimitPercent: 50, "
        "cpuRequestToLimitPercent: 25, limitCPUToMemoryPercent: 200}}"
    )
    override = flow_object("operator.autoscaling.openshift.io/v1", "ClusterResourceOverride", spec)
    limits = flow_object("v1", "LimitRange", f"limits: [{{type: Container, {bounds}}}]")
    assert describe(admit(override, limits, flow_workload("limits: {memory: 1001Mi}"))) == expected


LIMITS = "limits: [{type: Container, defaultRequest: {cpu: 50m}}]"
DATA = f"data: {{spec: {{{LIMITS}}}}}"


@pytest.mark.parametrize(
    ("source", "extra", "expected"),
    [
        (DATA, "", DEFAULTED),
        (DATA, "exclude: {resources: {names: [shop]}}", REJECTED),
        (DATA, "exclude: {resources: {selector: {matchLabels: {a: b}}}}", DEFAULTED),
        (DATA, "preconditions: [{key: a}]", UNKNOWN),
        (DATA.replace("50m", "'{{ cpu }}'"), "", UNKNOWN),
        ("clone: {namespace: base, name: p}", "", DEFAULTED),
        ("clone: {namespace: base, name: missing}", "", UNKNOWN),
    ],
)
def test_generated_limit_range_satisfies_quota(source, extra, expected, admit):
    base = flow_object("v1", "LimitRange", LIMITS).replace("shop", "base")
    policy = generate("LimitRange", source, extra)
    assert describe(admit(policy, base, QUOTA, flow_workload())) == expected


@pytest.mark.parametrize(
    ("value", "expected", "notice"),
    [("1", REJECTED, ""), ("'{{ a }}'", UNCHANGED, "not checked"), ("x", UNCHANGED, "an invalid")],
)
def test_generated_quota_is_enforced_or_reported(value, expected, notice, admit):
    policy = generate("ResourceQuota", f"data: {{spec: {{hard: {{cpu: {value}}}}}}}")
    assert describe(admit(policy, flow_workload())) == expected
    assert [notice in item.message for item in admit.notices] == ([True] if notice else [])


def test_profile_quota_applies_in_the_namespace_of_its_name(admit):
    profile = flow_object("kubeflow.org/v1", "Profile", "resourceQuotaSpec: {hard: {cpu: 1}}")
    assert admit(profile, flow_workload()).admitted
    assert admit(profile.replace("name: p", "name: shop"), flow_workload()).admitted is False


@pytest.mark.parametrize(
    ("resource", "binding", "expected"),
    [
        ("pods/*", "", UNKNOWN),
        ("deployments", "", UNKNOWN),
        ("replicasets", "", UNKNOWN),
        ("jobs", "", UNCHANGED),
        ("pods", "objectSelector: {matchLabels: {app: web}}", UNKNOWN),
        ("deployments", "objectSelector: {matchLabels: {app: web}}", UNCHANGED),
        ("*", "namespaceSelector: {matchLabels: {a: b}}", UNCHANGED),
        ("pods", f"excludeResourceRules: {resource_rules('pods')}", UNCHANGED),
    ],
)
def test_admission_policy_and_binding_must_both_match(resource, binding, expected, admit):
    assert describe(admit(admission_policy(resource, binding), flow_workload())) == expected


@pytest.mark.parametrize(
    ("kind", "resources", "expected"),
    [
        ("Deployment", "", "cpu=500m disk=1Gi memory=2Gi / disk=1Gi"),
        ("DaemonSet", "", "cpu=50m disk=100Mi memory=100Mi / disk=100Mi"),
        ("Deployment", GUARANTEED, "cpu=1 disk=1Gi memory=1Gi / cpu=1 disk=1Gi memory=1Gi"),
        ("Deployment", "requests: {cpu: 1, memory: 64Mi}", UNKNOWN),
        ("Deployment", "requests: {cpu: 0, memory: 64Mi}", UNKNOWN),
        ("Deployment", "requests: {cpu: 1}", UNKNOWN),
        (
            "Deployment",
            "requests: {cpu: 450m, memory: 1Gi}, limits: {cpu: 400m}",
            "cpu=400m disk=1Gi memory=1Gi / cpu=400m disk=1Gi",
        ),
        (
            "DaemonSet",
            "requests: {cpu: 1m, memory: 2Mi}",
            "cpu=1m disk=100Mi memory=2Mi / disk=100Mi",
        ),
        ("DaemonSet", "requests: {cpu: 31, memory: 64Gi}", UNKNOWN),
        ("Deployment", "requests: {ephemeral-storage: 9Mi}", UNKNOWN),
        ("Deployment", "requests: {ephemeral-storage: 11Gi}", UNKNOWN),
        ("Deployment", "limits: {nvidia.com/gpu: 1}", UNKNOWN),
    ],
)
def test_autopilot_defaults(kind, resources, expected, admit):
    evaluated = admit(flow_workload(resources, kind), autopilot=True)
    assert describe(evaluated).replace("ephemeral-storage", "disk") == expected


@pytest.mark.parametrize(
    ("value", "expected"), [("${N}m", DEFAULTED), ("${{N}}", "cpu=50 /"), ("${OTHER}", UNKNOWN)]
)
def test_template_parameters_use_their_defaults(value, expected, admit):
    assert describe(admit(template(flow_workload(f"requests: {{cpu: '{value}'}}")))) == expected


def test_too_many_assignments_are_unknown(admit):
    values = ", ".join(f"a.io/r{number}: 1" for number in range(30))
    policy = kyverno(patch(f"(name): '*', resources: {{limits: {{{values}}}}}"))
    assert admit(policy, flow_workload()).admitted
    assert describe(admit(*[policy] * 7, flow_workload())) == UNKNOWN
