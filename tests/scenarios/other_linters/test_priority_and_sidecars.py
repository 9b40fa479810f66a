"""Issues filed against other tools about priority, sidecars and init containers.

Each test cites an issue and shows that it does not apply to qoslint. Not covered here: `helm test`
hooks (zegl/kube-score#548) and PodDisruptionBudgets (zegl/kube-score#536).
"""

import pytest

POD = """
apiVersion: v1
kind: Pod
metadata: {name: app, namespace: shop}
spec:
"""
EQUAL = "{limits: {cpu: 100m, memory: 64Mi}}"


@pytest.fixture
def check_spec(repository):
    """Return a function that checks a pod spec and gives its (rule, line) pairs."""

    def check(spec, config=""):
        files = {"app.yaml": POD + spec}
        if config:
            files[".qoslint.yaml"] = config
        report = repository.write(files).check()
        return {(finding.rule, finding.location.span.start.line) for finding in report.findings}

    return check


def test_reports_unknown_priority_class_kube_linter_794(check_spec):
    spec = (
        "  priorityClassName: system-node-criticl\n"
        f"  containers: [{{name: app, image: x, resources: {EQUAL}}}]\n"
    )
    config = "clusters: [{name: c, paths: [.]}]\n"
    assert check_spec(spec, config) == {("QOS301", 5)}


def test_reports_static_pod_priority_class_kubernetes_133535(repository):
    file = "files/etc/kubernetes/manifests/app.yaml"
    spec = "  priorityClassName: mine\n  containers: [{name: app, image: x, resources: %s}]\n"
    priority_class = (
        "apiVersion: scheduling.k8s.io/v1\nkind: PriorityClass\nmetadata: {name: mine}\nvalue: 9\n"
    )
    report = repository.write({file: POD + spec % EQUAL, "class.yaml": priority_class}).check()
    assert "QOS311" in {finding.rule for finding in report.findings}


SIDECARS = f"""\
  initContainers:
  - {{name: istio-init, image: x}}
  - {{name: own-init, image: x}}
  containers:
  - {{name: app, image: x, resources: {EQUAL}}}
"""


@pytest.mark.parametrize("source", ["polaris#408", "kube-linter#445", "clusterlint#74"])
def test_exception_applies_to_one_container(check_spec, source):
    config = (
        "rules:\n  exceptions:\n  - {rule: QOS102, object: shop/Pod/app, container: istio-init,"
        " reason: of the mesh}\n"
    )
    assert check_spec(SIDECARS) == {("QOS102", 6)}
    assert check_spec(SIDECARS, config) == {("QOS102", 7)}


def test_exempts_init_containers_by_name_kube_score_533(check_spec):
    config = "rules:\n  exceptions:\n" + "".join(
        f"  - {{rule: QOS1, object: '*/*/*', container: {name}, reason: r}}\n"
        for name in ("istio-init", "own-init")
    )
    assert check_spec(SIDECARS, config) == set()


def test_init_container_is_not_a_sidecar_checkov_4807(check_spec):
    """Rules for long-running containers do not apply to regular init containers."""
    config = (
        "clusters: [{name: c, paths: [.], nodes: [{name: n16, capacity: {memory: 16Gi}}]}]\n"
        "rules: {select: [QOS501]}\n"
    )
    spec = (
        "  initContainers:\n"
        "  - {name: setup, image: x, resources: {requests: {memory: 1Mi}}MORE}\n"
        "  containers:\n"
        "  - {name: app, image: x, resources: {requests: {memory: 4Gi}}}\n"
    )
    assert check_spec(spec.replace("MORE", ""), config) == set()
    older = config.replace("paths: [.]", 'paths: [.], kubernetes: "1.31"')
    assert check_spec(spec.replace("MORE", ", restartPolicy: Always"), older) == {("QOS501", 6)}


def test_reports_demotion_by_injector_linkerd2_10848(repository):
    """Without sizes for its proxy, Linkerd leaves no pod Guaranteed."""
    injected = POD.replace("shop}", "shop, annotations: {linkerd.io/inject: enabled}}")
    spec = f"  containers: [{{name: app, image: x, resources: {EQUAL}}}]\n"
    config = "injectors: [linkerd]\nrules: {select: [QOS151]}\n"
    for pod, expected in ((POD, set()), (injected, {"QOS151"})):
        report = repository.write({"app.yaml": pod + spec, ".qoslint.yaml": config}).check()
        assert {finding.rule for finding in report.findings} == expected
