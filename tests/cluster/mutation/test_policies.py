"""The pods that mutating policies select, and the results that become unknown."""

from __future__ import annotations

import pytest

from qoslint.cluster.admission.pipeline import admit_workloads
from qoslint.cluster.mutation.policies import MAX_POLICIES
from qoslint.cluster.spec import ClusterSpec
from tests.cluster.mutation.builders import cel_mutation

POD = """\
apiVersion: v1
kind: Pod
metadata: {name: app, namespace: shop, labels: {app: shop}}
spec: {containers: [{name: app, image: i, resources: {limits: {cpu: 1, memory: 1Gi}}}]}
"""
DEPLOYMENT = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: app, namespace: shop}
spec:
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec: {containers: [{name: app, image: i, resources: {limits: {cpu: 1, memory: 1Gi}}}]}
"""
ALL_CLASSES = ["BestEffort", "Burstable", "Guaranteed"]


@pytest.fixture
def evaluate_with_policy(repository):
    """Return a function that admits one workload under a policy."""

    def run(policy, workload=POD, namespace=""):
        repository.write_documents("workload.yaml", workload)
        repository.write_documents("policy.yaml", policy)
        repository.write_documents(
            "namespace.yaml",
            f"apiVersion: v1\nkind: Namespace\nmetadata: {{name: shop, labels: {{{namespace}}}}}\n",
        )
        clusters, _ = repository.assemble(ClusterSpec())
        (evaluated,) = admit_workloads(clusters["default"])
        return evaluated

    return run


def list_classes(evaluated):
    return list(map(str, evaluated.effective.possible_classes))


def is_mutated(evaluated):
    return any(evaluated.effective.injection)


def make_kyverno_policy(match, mutate, kind="ClusterPolicy", namespace=""):
    namespace_field = f", namespace: {namespace}" if namespace else ""
    return (
        f"apiVersion: kyverno.io/v1\nkind: {kind}\nmetadata: {{name: p{namespace_field}}}\n"
        f"spec: {{rules: [{{name: r, match: {match}, mutate: {mutate}}}]}}\n"
    )


MATCH_PODS = "{any: [{resources: {kinds: [Pod]}}]}"
SET_RESOURCES = (
    "{patchStrategicMerge: {spec: {containers: "
    "[{(name): '*', resources: {limits: {cpu: '{{ cpu }}'}}}]}}}"
)


def test_resource_mutation_makes_class_and_admission_unknown(evaluate_with_policy):
    evaluated = evaluate_with_policy(make_kyverno_policy(MATCH_PODS, SET_RESOURCES))
    assert list_classes(evaluated) == ALL_CLASSES
    assert evaluated.admitted is None
    assert evaluated.unknowns == ("mutation by ClusterPolicy p",)
    (mutation,) = evaluated.effective.injection.unknown
    assert mutation.reason == "its rule 'r' mutates pod resources, containers or priority"
    assert mutation.trigger.cause.path == ("spec", "rules", 0, "mutate")


@pytest.mark.parametrize(
    ("match", "expected"),
    [
        (MATCH_PODS, True),
        ("{all: [{resources: {kinds: [v1/Pod]}}]}", True),
        ("{resources: {kinds: ['*']}}", True),
        ("{any: [{resources: {kinds: [Service]}}]}", False),
        ("{any: [{resources: {kinds: [Service]}}, {resources: {kinds: [Pod]}}]}", True),
        ("{all: [{resources: {kinds: [Pod], namespaces: [shop]}}]}", True),
        ("{any: [{resources: {kinds: [Pod], namespaces: ['sh*']}}]}", True),
        ("{any: [{resources: {kinds: [Pod], namespaces: ['sho?']}}]}", True),
        ("{any: [{resources: {kinds: [Pod], namespaces: ['[s]hop', 'sh', 'no?']}}]}", False),
        ("{any: [{resources: {kinds: [Pod], namespaces: [other]}}]}", False),
        ("{any: [{resources: {kinds: [Pod], selector: {matchLabels: {app: shop}}}}]}", True),
        ("{any: [{resources: {kinds: [Pod], selector: {matchLabels: {app: b}}}}]}", False),
        ("{any: [{resources: {kinds: [Pod], selector: {matchLabels: {app: 's*'}}}}]}", True),
        ("{any: [{resources: {kinds: [Pod], namespaceSelector: {matchLabels: {a: b}}}}]}", False),
        ("{any: [{resources: {kinds: [Pod], namespaceSelector: {matchLabels: {t: a}}}}]}", True),
        ("{any: [{resources: {kinds: [Pod], namespaceSelector: {matchLabels: {t: '?'}}}}]}", True),
        ("{}", False),
        ("[]", False),
    ],
)
def test_kyverno_rule_applies_to_matching_pods(match, expected, evaluate_with_policy):
    assert (
        is_mutated(
            evaluate_with_policy(make_kyverno_policy(match, SET_RESOURCES), namespace="t: a")
        )
        is expected
    )


def test_rule_for_workload_kind_applies_to_its_pods(evaluate_with_policy):
    match = "{any: [{resources: {kinds: [Deployment]}}]}"
    assert is_mutated(evaluate_with_policy(make_kyverno_policy(match, SET_RESOURCES), DEPLOYMENT))
    assert not is_mutated(evaluate_with_policy(make_kyverno_policy(match, SET_RESOURCES)))
    assert is_mutated(
        evaluate_with_policy(make_kyverno_policy(MATCH_PODS, SET_RESOURCES), DEPLOYMENT)
    )


@pytest.mark.parametrize(
    ("mutate", "expected"),
    [
        ("{patchStrategicMerge: {spec: {priorityClassName: high}}}", True),
        ("{patchStrategicMerge: {spec: {+(runtimeClassName): kata}}}", True),
        ("{patchStrategicMerge: {metadata: {labels: {a: b}}}}", False),
        (
            "{patchStrategicMerge: {spec: {containers: [{(name): '*', imagePullPolicy: Always}]}}}",
            False,
        ),
        ("{patchStrategicMerge: {spec: {containers: [{(name): '*', image: a}]}}}", False),
        ("{patchStrategicMerge: {spec: {containers: [{name: side, image: a}]}}}", True),
        ("{patchStrategicMerge: {spec: {initContainers: [{name: a, image: b}]}}}", True),
        ("{patchesJson6902: '[{op: add, path: /spec/containers/-, value: {}}]'}", True),
        ("{patchesJson6902: '[{op: add, path: /spec/hostNetwork, value: true}]'}", False),
        ("{foreach: [{list: a, patchStrategicMerge: {spec: {overhead: {cpu: 1}}}}]}", True),
        ("{targets: [{kind: Secret}], patchStrategicMerge: {spec: {overhead: {cpu: 1}}}}", False),
    ],
)
def test_only_qos_relevant_mutations_count(mutate, expected, evaluate_with_policy):
    assert is_mutated(evaluate_with_policy(make_kyverno_policy(MATCH_PODS, mutate))) is expected


def test_namespaced_policy_applies_only_in_its_namespace(evaluate_with_policy):
    assert is_mutated(
        evaluate_with_policy(make_kyverno_policy(MATCH_PODS, SET_RESOURCES, "Policy", "shop"))
    )
    assert not is_mutated(
        evaluate_with_policy(make_kyverno_policy(MATCH_PODS, SET_RESOURCES, "Policy", "other"))
    )


def make_webhook(
    rules="{apiGroups: [''], resources: [pods], operations: [CREATE]}",
    extra_fields="",
    name="a-kuma-injector.kuma.io",
):
    return (
        "apiVersion: admissionregistration.k8s.io/v1\nkind: MutatingWebhookConfiguration\n"
        f"metadata: {{name: hooks}}\nwebhooks: [{{name: {name}, rules: [{rules}]{extra_fields}}}]\n"
    )


@pytest.mark.parametrize(
    ("rules", "expected"),
    [
        ("{apiGroups: [''], resources: [pods], operations: [CREATE]}", True),
        ("{apiGroups: ['*'], resources: ['*'], operations: ['*']}", True),
        ("{apiGroups: [apps], resources: [pods], operations: [CREATE]}", False),
        ("{apiGroups: [''], resources: [services], operations: [CREATE]}", False),
        ("{apiGroups: [''], resources: [pods], operations: [DELETE]}", False),
        ("{apiGroups: [''], resources: [pods/eviction], operations: [CREATE]}", False),
        ("5", False),
    ],
)
def test_webhook_applies_only_to_pod_creation(rules, expected, evaluate_with_policy):
    assert is_mutated(evaluate_with_policy(make_webhook(rules))) is expected


@pytest.mark.parametrize(
    ("selectors", "expected"),
    [
        ("objectSelector: {matchLabels: {app: shop}}", True),
        ("objectSelector: {matchLabels: {app: b}}", False),
        ("objectSelector: {matchExpressions: [{key: app, operator: Exists}]}", True),
        ("objectSelector: {matchExpressions: [{key: app, operator: DoesNotExist}]}", False),
        (
            "objectSelector: {matchExpressions: [{key: app, operator: NotIn, values: [shop]}]}",
            False,
        ),
        ("objectSelector: {matchExpressions: [{key: app, operator: Odd}]}", True),
        ("namespaceSelector: {matchLabels: {t: a}}", True),
        ("namespaceSelector: {matchLabels: {t: b}}", False),
        ("namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}", True),
        (
            "namespaceSelector: {matchExpressions: "
            "[{key: kubernetes.io/metadata.name, operator: NotIn, values: [shop]}]}",
            False,
        ),
    ],
)
def test_webhook_selectors_are_evaluated(selectors, expected, evaluate_with_policy):
    assert (
        is_mutated(
            evaluate_with_policy(make_webhook(extra_fields=f", {selectors}"), namespace="t: a")
        )
        is expected
    )


@pytest.mark.parametrize("complete", [True, False])
@pytest.mark.parametrize(
    ("selector", "expected"),
    [
        ("matchLabels: {t: a}", False),
        ("matchExpressions: [{key: t, operator: Exists}]", False),
        ("matchExpressions: [{key: t, operator: NotIn, values: [a]}]", True),
        ("matchExpressions: [{key: t, operator: DoesNotExist}]", True),
    ],
)
def test_missing_namespace_is_assumed_unlabeled_with_notice(
    selector, expected, complete, repository
):
    repository.write_documents("workload.yaml", POD)
    repository.write_documents(
        "policy.yaml", make_webhook(extra_fields=f", namespaceSelector: {{{selector}}}")
    )
    clusters, (notice,) = repository.assemble(ClusterSpec(complete=complete))
    (evaluated,) = admit_workloads(clusters["default"])
    assert is_mutated(evaluated) is expected
    assert notice.message == (
        "Namespace shop is not defined in the manifests that are deployed with the pods. "
        "Assuming that it has no labels or annotations that enable "
        "Webhook a-kuma-injector.kuma.io."
    )
    repository.write_documents("other.yaml", POD.replace("shop", "web"))
    _, (notice,) = repository.assemble(ClusterSpec(complete=complete))
    assert notice.message.startswith("Namespaces shop and web are not defined")


@pytest.mark.parametrize(
    ("selector", "expected"),
    [
        ("{}", True),
        ("{matchLabels: {kubernetes.io/metadata.name: shop}}", True),
        ("{matchLabels: {kubernetes.io/metadata.name: other}}", False),
    ],
)
def test_missing_namespace_has_name_label(selector, expected, repository):
    extra_fields = f", namespaceSelector: {selector}"
    repository.write_documents("workload.yaml", POD)
    repository.write_documents("policy.yaml", make_webhook(extra_fields=extra_fields))
    clusters, notices = repository.assemble(ClusterSpec())
    (evaluated,) = admit_workloads(clusters["default"])
    assert is_mutated(evaluated) is expected
    assert not notices


@pytest.mark.parametrize(
    "policy",
    [
        make_kyverno_policy(
            "{any: [{resources: {kinds: [Pod], namespaceSelector: {matchLabels: {t: a}}}}]}",
            SET_RESOURCES,
        ),
        "apiVersion: apps.kruise.io/v1alpha1\nkind: SidecarSet\nmetadata: {name: p}\nspec:\n"
        "  namespaceSelector: {matchLabels: {t: a}}\n  containers: [{name: side}]\n",
    ],
)
def test_notice_names_policies_with_namespace_selectors(policy, repository):
    repository.write_documents("workload.yaml", POD)
    repository.write_documents("policy.yaml", policy)
    _, (notice,) = repository.assemble(ClusterSpec())
    assert notice.message.endswith(("enable ClusterPolicy p.", "enable SidecarSet p."))


def test_known_injector_webhook_is_skipped(evaluate_with_policy):
    assert not is_mutated(
        evaluate_with_policy(make_webhook(name="rev.namespace.sidecar-injector.istio.io"))
    )


def test_admission_policy_applies_to_matching_pods(evaluate_with_policy):
    text = (
        "apiVersion: admissionregistration.k8s.io/v1\nkind: MutatingAdmissionPolicy\n"
        "metadata: {name: p}\nspec:\n  matchConstraints:\n    resourceRules:\n"
        "    - {apiGroups: [''], apiVersions: [v1], resources: [pods], operations: [CREATE]}\n"
        f"  {cel_mutation()}\n"
    )
    assert not is_mutated(evaluate_with_policy(text))
    text += (
        "---\napiVersion: admissionregistration.k8s.io/v1\nkind: MutatingAdmissionPolicyBinding\n"
        "metadata: {name: b}\nspec: {policyName: p}\n"
    )
    assert list_classes(evaluate_with_policy(text)) == ALL_CLASSES
    assert not is_mutated(evaluate_with_policy(text.replace("[pods]", "[services]")))


@pytest.mark.parametrize(
    ("head", "containers"),
    [
        ("apiVersion: kubeflow.org/v1alpha1\nkind: PodDefault", "sidecars"),
        ("apiVersion: apps.kruise.io/v1alpha1\nkind: SidecarSet", "containers"),
    ],
)
def test_container_only_policy_rules_out_best_effort(head, containers, evaluate_with_policy):
    text = (
        f"{head}\nmetadata: {{name: p, namespace: shop}}\n"
        "spec:\n  selector: {matchLabels: {app: shop}}\n"
        f"  {containers}: [{{name: side, image: i, resources: {{}}}}]\n"
    )
    evaluated = evaluate_with_policy(text)
    assert list_classes(evaluated) == ["Burstable", "Guaranteed"]
    assert evaluated.admitted is True
    bare = evaluate_with_policy(text.replace(", resources: {}", ""))
    assert list_classes(bare) == list_classes(evaluated)
    assert not is_mutated(evaluate_with_policy(text.replace("app: shop", "app: b")))
    assert not is_mutated(
        evaluate_with_policy(text.replace(f"{containers}: [", f"{containers}: [] # ["))
    )


def test_rejection_names_policy_that_may_prevent_it(evaluate_with_policy):
    pod = POD.replace("limits: {cpu: 1, memory: 1Gi}", "limits: {cpu: 1}, requests: {cpu: 2}")
    evaluated = evaluate_with_policy(make_kyverno_policy(MATCH_PODS, SET_RESOURCES), pod)
    assert evaluated.admitted is None
    assert evaluated.rejections[0].message.endswith(", unless ClusterPolicy p changes the pod")


def test_policies_beyond_limit_are_merged(evaluate_with_policy):
    policy = make_kyverno_policy(MATCH_PODS, SET_RESOURCES)
    manifests = "---\n".join(
        policy.replace("name: p", f"name: p{n}") for n in range(MAX_POLICIES + 50)
    )
    mutations = evaluate_with_policy(manifests).effective.injection.unknown
    assert len(mutations) == MAX_POLICIES + 1
    assert mutations[-1].mutator == f"ClusterPolicy p{MAX_POLICIES} and 49 more policies"


def test_deeply_nested_mutation_is_assumed_relevant(evaluate_with_policy):
    deep = "{a: " * 60 + "1" + "}" * 60
    assert is_mutated(
        evaluate_with_policy(make_kyverno_policy(MATCH_PODS, f"{{patchStrategicMerge: {deep}}}"))
    )


@pytest.mark.parametrize("kind", ["ClusterPolicy", "Policy"])
@pytest.mark.parametrize(
    "spec", ["1", "[]", "{rules: 1}", "{rules: [1, {mutate: 1}, {match: []}]}"]
)
def test_malformed_policy_is_ignored(kind, spec, evaluate_with_policy):
    text = f"apiVersion: kyverno.io/v1\nkind: {kind}\nmetadata: {{name: resources}}\nspec: {spec}\n"
    assert not is_mutated(evaluate_with_policy(text))


@pytest.mark.parametrize("workload", [POD, DEPLOYMENT], ids=["pod", "deployment"])
@pytest.mark.parametrize(
    ("expression", "may_match"),
    [
        ("object.metadata.name.startsWith('volsync-')", False),
        ("object.metadata.name.startsWith('ap')", True),
        ("!object.metadata.name.startsWith('volsync-')", True),
        ('(a || b) && object.metadata.namespace == "storage"', False),
        ("object.metadata.name == 'report'", False),
        ("object.metadata.name != 'report'", True),
        ("object.metadata.name in ['a', 'b']", False),
        ("object.metadata.name in ['app', 'app-0']", True),
        ("request.namespace != 'shop'", False),
        ("request.namespace == 'shop'", True),
        ("has(object.metadata.labels) && 'a/b' in object.metadata.labels", False),
        ("'app' in object.metadata.labels", True),
        ("'job-name' in object.metadata.labels", True),
        ("object.metadata.labels['app'] == 'mover'", False),
        ("object.metadata.labels.app != 'mover'", True),
        ("request.namespace == 'x' && a || b", True),
        ("request.namespace == 'x' && a ? b : c", True),
        ("!(a && request.namespace == 'x' && b)", True),
        ("a // && request.namespace == 'x'", True),
    ],
)
def test_match_conditions(expression, may_match, workload, evaluate_with_policy):
    head = "apiVersion: admissionregistration.k8s.io/v1\nkind: MutatingAdmissionPolicy"
    text = (
        f"{head}\nmetadata: {{name: p}}\nspec:\n  matchConstraints:\n"
        "    resourceRules: [{apiGroups: [''], resources: [pods], operations: [CREATE]}]\n"
        f"  matchConditions:\n  - name: c\n    expression: |\n      {expression}\n"
        f"---\n{head}Binding\nmetadata: {{name: b}}\nspec: {{policyName: p}}\n"
    )
    assert is_mutated(evaluate_with_policy(text, workload)) == may_match
