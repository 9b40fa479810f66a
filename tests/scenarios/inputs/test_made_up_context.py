"""LimitRanges, quotas and classes in a chart that gets a value only at deploy time."""

import pytest

from tests.scenarios.diff.builders import check
from tests.scenarios.inputs.builders import LIMITS, chart, get_limits, list_rules, sized_pod

TENANT = '{{ required "pass a tenant" .Values.tenant }}'
QUOTA = """\
apiVersion: v1
kind: ResourceQuota
metadata:
  name: budget
  namespace: shop
spec:
  hard:
    limits.memory: 1Gi
"""
CLASSES = {
    "PriorityClass": ("scheduling.k8s.io/v1", "value", "priorityClassName", "QOS301"),
    "RuntimeClass": ("node.k8s.io/v1", "handler", "runtimeClassName", "QOS211"),
}


def write_chart(repository, context, pod):
    files = {"chart/templates/pod.yaml": pod, "chart/values.yaml": 'tenant: ""'}
    return repository.write(chart(context) | files)


@pytest.mark.parametrize(
    "quota",
    [
        QUOTA.replace("spec:", f"  labels:\n    owner: team-{TENANT}\nspec:"),
        QUOTA.replace("spec:", f"  labels:\n    owner: {TENANT[:-2]}| trunc 5 }}}}\nspec:"),
        QUOTA + f"    {TENANT}.storageclass.storage.k8s.io/requests.storage: 5Gi\n",
    ],
    ids=["label", "shortened label", "key"],
)
@pytest.mark.parametrize(("memory", "is_rejected"), [("1Gi", False), ("2Gi", True)])
def test_a_quota_with_a_placeholder_is_valid_and_applies(repository, quota, memory, is_rejected):
    report = write_chart(repository, quota, sized_pod("web", memory)).check()

    assert "QOS214" not in {finding.rule for finding in report.findings}
    [cluster] = repository.facts()["clusters"]
    assert [pod["admitted"] for pod in cluster["pods"]] == [not is_rejected]


@pytest.mark.parametrize("kind", CLASSES)
def test_a_class_with_a_placeholder_exists(history, kind):
    version, setting, field, rule = CLASSES[kind]
    text = f"apiVersion: {version}\nkind: {kind}\nmetadata: {{name: high}}\n{setting}: {TENANT}\n"
    write_chart(history.repository, text, sized_pod("web", spec=f"{field}: high"))
    history.commit({".qoslint.yaml": "clusters: [{name: prod, paths: [chart]}]"})

    status, report = check(history)

    [finding] = (item for item in report["findings"] if item["rule"] == rule)
    assert status == 0
    assert f"{kind} 'high' has a value that is not in Git" in finding["message"]
    assert "missing" not in history.run("check").stdout
    explanation = " ".join(history.run("explain", "web", "-v").stdout.split())
    assert f"because {kind} high has a value that is not in Git" in explanation
    assert "not found" not in explanation


@pytest.mark.parametrize(("name", "errors"), [(f"limits-{TENANT}", []), ("limits", ["QOS203"])])
def test_a_limit_range_with_a_made_up_name_only_may_apply_elsewhere(repository, name, errors):
    limits = LIMITS.replace(
        "{name: limits, namespace: shop}", f"\n  name: {name}\n  namespace: shop"
    )
    write_chart(repository, limits, sized_pod("web", "1Gi"))
    repository.write({"other/pod.yaml": sized_pod("other")})
    assert list_rules(repository) == errors


def test_a_computed_include_makes_up_no_value_if_another_explains_the_failure(repository):
    helpers = """
        {{- define "plain" }}{{ . }}{{ end }}
        {{- define "title" }}{{ .Values.page.title }}{{ end }}
    """
    template = """
        apiVersion: v1
        kind: Pod
        metadata:
          name: web
          annotations:
            tenant: "{{ required "pass a tenant" .Values.tenant }}"
            size: "{{ include (ternary "plain" "title" true | lower) .Values.web.size }}"
        spec:
          containers:
            - name: app
              image: app
              resources: {limits: {memory: {{ .Values.web.size | default "1Gi" }} }}
    """
    values = {"chart/values.yaml": '{tenant: "", web: {enabled: true}}'}
    repository.write(chart(template) | values | {"chart/templates/_helpers.tpl": helpers})
    assert get_limits(repository) == {"memory": "1Gi"}
