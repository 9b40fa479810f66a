"""The namespaces of an evaluated cluster."""

from qoslint.cluster.admission.cluster_evaluation import evaluate_cluster, iter_namespaces

MANIFESTS = """\
apiVersion: v1
kind: Namespace
metadata: {name: empty}
---
apiVersion: v1
kind: LimitRange
metadata: {name: defaults, namespace: ruled}
spec: {limits: [{type: Container, max: {cpu: "1"}}]}
---
apiVersion: v1
kind: Pod
metadata: {name: app, namespace: used}
spec: {containers: [{name: app, image: x}]}
"""


def test_lists_used_constrained_and_declared_namespaces(repository):
    repository.write_documents("all.yaml", MANIFESTS)
    (cluster,) = repository.assemble()[0].values()
    by_name = {
        namespace.name: namespace for namespace in iter_namespaces(evaluate_cluster(cluster))
    }
    assert list(by_name) == ["empty", "ruled", "used"]
    assert [len(by_name[name].namespace_scope.limit_ranges) for name in by_name] == [0, 1, 0]
    assert [item.workload.object.name for item in by_name["used"].workloads] == ["app"]
    assert by_name["empty"].object is not None
    assert by_name["used"].object is None
