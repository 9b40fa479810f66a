"""Conditions under which a finding offers a fix."""

POD = """
apiVersion: v1
kind: Pod
metadata: {{name: {name}}}
spec:
  containers: [{{name: c, image: x, resources: {{requests: {{memory: {memory}}}}}}}]
"""
ALIASED_DEPLOYMENTS = """
apiVersion: v1
kind: List
items:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: a}
  spec: &spec
    selector: {matchLabels: {a: b}}
    template:
      metadata: {labels: {a: b}}
      spec: {containers: [{name: c, image: x, resources: {requests: {memory: 500m}}}]}
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: b}
  spec: *spec
"""


def get_fixes(report, rule="QOS701"):
    (finding,) = (item for item in report.findings if item.rule == rule)
    return [(item.file, *item.span.start, item.text) for item in finding.fixes], finding.objects


def test_finding_includes_fix(repository):
    repository.write({"a.yaml": POD.format(name="a", memory="500m")})
    assert get_fixes(repository.check()) == ([("a.yaml", 5, 67, "500Mi")], ("Pod default/a",))


def test_objects_sharing_a_line_get_one_fix(repository):
    repository.write({"a.yaml": ALIASED_DEPLOYMENTS})
    fixes, objects = get_fixes(repository.check())
    assert [(line, text) for _, line, _, text in fixes] == [(11, "500Mi")]
    assert objects == ("Deployment default/a", "Deployment default/b")


def test_no_fix_if_one_sharing_object_is_suppressed(repository):
    exception = "{rule: QOS701, object: default/Deployment/b, reason: it is meant}"
    repository.write(
        {"a.yaml": ALIASED_DEPLOYMENTS, ".qoslint.yaml": f"rules: {{exceptions: [{exception}]}}"}
    )
    assert get_fixes(repository.check()) == ([], ("Deployment default/a",))


def test_ambiguous_quantity_has_no_fix(repository):
    repository.write({"a.yaml": POD.format(name="a", memory="512")})
    assert get_fixes(repository.check())[0] == []
    for memory in ("1e", "512b", "1g", "8GB", "5 m", "5 x", '"5,5Gi"', "100000m"):
        repository.write({"a.yaml": POD.format(name="a", memory=memory)})
        report = repository.check()
        assert report.findings
        assert [item.fixes for item in report.findings] == [()] * len(report.findings)


def test_priority_class_typo_is_fixed_only_in_complete_cluster(repository):
    classes = (
        "apiVersion: scheduling.k8s.io/v1\n"
        "kind: PriorityClass\n"
        "metadata: {name: team-high}\n"
        "value: 1\n"
    )
    pod = POD.format(name="a", memory="1Gi").replace(
        "spec:", "spec:\n  priorityClassName: team-hihg"
    )
    repository.write({"a.yaml": pod, "classes.yaml": classes})
    assert get_fixes(repository.check(), "QOS301")[0] == []
    repository.write({".qoslint.yaml": "clusters: [{name: prod, paths: [.]}]"})
    assert get_fixes(repository.check(), "QOS301")[0] == [("a.yaml", 5, 22, "team-high")]


def test_no_fix_if_cpu_and_memory_may_be_swapped(repository):
    pod = POD.format(name="a", memory="500m, cpu: 256Mi")
    repository.write({"a.yaml": pod})
    assert get_fixes(repository.check())[0] == []
