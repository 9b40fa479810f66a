"""The memory reservation of GKE presets."""

import pytest


@pytest.mark.parametrize(
    ("version", "node", "memory", "severity"),
    [
        ("1.36", "gke/n2-standard-16", "60Gi", "error"),
        ("1.37", "gke/n2-standard-16", "60Gi", "warning"),
        ("1.37", "gke/n2-standard-16", "64Gi", "error"),
        ("1.37", "{extends: gke/n2-standard-16, capacity: {memory: 63Gi}}", "60Gi", "warning"),
        (
            "1.37",
            "{extends: gke/n2-standard-16, kubelet: {kubeReserved: {memory: 5Gi}}}",
            "60Gi",
            "error",
        ),
        ("1.37", "aks/Standard_D16s_v5", "60Gi", "error"),
    ],
)
def test_newer_gke_pools_may_reserve_less(repository, version, node, memory, severity):
    pod = (
        "apiVersion: v1\nkind: Pod\nmetadata: {name: p}\nspec:\n  containers:\n"
        f"  - {{name: c, image: i, resources: {{requests: {{memory: {memory}}}}}}}"
    )
    config = f'kubernetes: "{version}"\nnodes: [{node}]'
    findings = repository.write({"pod.yaml": pod, ".qoslint.yaml": config}).check().findings
    assert [item.severity.name.lower() for item in findings if item.rule == "QOS801"] == [severity]
