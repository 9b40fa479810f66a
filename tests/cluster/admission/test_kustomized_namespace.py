"""The QoS class is unknown if it depends on a namespace set by an unbuilt kustomization."""

import pytest

from qoslint.cluster.admission.pipeline import admit_workloads
from qoslint.cluster.spec import ClusterSpec

pytestmark = pytest.mark.usefixtures("unrendered")

POD = (
    "apiVersion: v1\nkind: Pod\nmetadata: {name: app}\nspec: {containers: [{name: a, image: i}]}\n"
)
LIMITS = """\
apiVersion: v1
kind: LimitRange
metadata: {name: sizes%s}
spec: {limits: [{type: Container, defaultRequest: {cpu: 1}}]}
"""
MESH_NAMESPACE = (
    "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop, labels: {istio-injection: enabled}}"
)


@pytest.fixture
def base(repository):
    repository.write_documents("base/kustomization.yaml", "resources: [pod.yaml]")
    repository.write_documents("base/pod.yaml", POD)
    return repository


INFERRED_SPEC = ClusterSpec(complete=False, declared=False)


def list_classes(repository, spec=INFERRED_SPEC):
    clusters, _ = repository.assemble(spec)
    (evaluated,) = admit_workloads(clusters["default"])
    if evaluated.unresolved_inputs:
        assert evaluated.unresolved_inputs == ("target namespace",)
        return None
    return list(map(str, evaluated.effective.possible_classes))


def test_file_gets_namespaces_of_including_kustomizations(base):
    base.write_documents("a/kustomization.yaml", "namespace: a\nresources: [../base]")
    base.write_documents("b/kustomization.yaml", "resources: [../a]\ncomponents: [../c]")
    base.write_documents("c/kustomization.yaml", "kind: Component\nnamespace: c")
    base.write_documents("d/kustomization.yaml", "namespace: [d]\nresources: [../base]")
    base.write_documents("other/kustomization.yaml", "namespace: other\nresources: [pod.yaml]")
    assert base.discover().plan.layout.namespaces == {
        "base/pod.yaml": ("a", "c"),
        "other/pod.yaml": ("other",),
    }


def test_cyclic_kustomizations_terminate(base):
    base.write_documents("a/kustomization.yaml", "namespace: a\nresources: [../b, ../base]")
    base.write_documents("b/kustomization.yaml", "resources: [../a]\ncomponents: [../a, ../b]")
    assert base.discover().plan.layout.namespaces == {"base/pod.yaml": ("a",)}


@pytest.mark.parametrize("declared", [True, False])
def test_mesh_in_target_namespace_makes_class_unknown(base, declared):
    spec = ClusterSpec(complete=declared, declared=declared)
    base.write_documents("overlay/kustomization.yaml", "namespace: shop\nresources: [../base]")
    assert list_classes(base, spec) == ["BestEffort"]
    base.write_documents("ns.yaml", MESH_NAMESPACE)
    assert list_classes(base, spec) is None


def test_limit_range_in_target_namespace_makes_class_unknown(base):
    base.write_documents("limits.yaml", LIMITS % ", namespace: shop")
    assert list_classes(base) == ["BestEffort"]
    base.write_documents("base/kustomization.yaml", "namespace: shop\nresources: [pod.yaml]")
    assert list_classes(base) is None


@pytest.mark.parametrize("declared", [True, False])
def test_limit_range_in_same_kustomization_applies(base, declared):
    base.write_documents(
        "base/kustomization.yaml", "namespace: shop\nresources: [pod.yaml, limits.yaml]"
    )
    base.write_documents("base/limits.yaml", LIMITS % "")
    assert list_classes(base, ClusterSpec(complete=declared, declared=declared)) == ["Burstable"]


def test_irrelevant_namespace_keeps_class_known(base):
    base.write_documents(
        "limits.yaml",
        LIMITS.replace("Container", "Pod").replace("defaultRequest", "max") % ", namespace: shop",
    )
    base.write_documents("base/kustomization.yaml", "namespace: prod\nresources: [pod.yaml]")
    assert list_classes(base) == ["BestEffort"]
