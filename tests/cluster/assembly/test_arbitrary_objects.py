"""Cluster assembly does not crash on arbitrary values in any field."""

import json
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from qoslint.cluster.assembly.cluster import assemble_clusters
from qoslint.cluster.inventory import Inventory
from qoslint.cluster.manifests.kinds import build_kind_registry, load_builtin_kinds
from qoslint.cluster.spec import ClusterSpec, build_kind_filter
from qoslint.discovery.layout import read_layout
from qoslint.discovery.result import build_discovery
from qoslint.renderers.parsing import parse_file_text
from qoslint.source.files.recorder import Recorder, RecordingTree
from qoslint.source.files.worktree import WorkTree

pytestmark = pytest.mark.slow

KINDS = build_kind_registry(load_builtin_kinds())
KEYS = (
    "apiVersion", "kind", "metadata", "name", "namespace", "generateName", "labels", "annotations",
    "spec", "template", "jobTemplate", "containers", "initContainers", "resources", "limits",
    "replicas", "items", "objects", "value", "templates", "nodeSets", "podTemplate", "tasks",
    "trialTemplate", "trialSpec", "helm.sh/hook",
)  # fmt: skip
WORDS = (
    "v1", "apps/v1", "batch/v1", "scheduling.k8s.io/v1", "argoproj.io/v1alpha1", "kubeflow.org/v1",
    "template.openshift.io/v1", "Pod", "Deployment", "CronJob", "List", "PodList", "Template",
    "LimitRange", "ResourceQuota", "PriorityClass", "Namespace", "Experiment", "Rollout", "",
    "a", "${X}", "{{ x }}", "/", "a/b/c",
)  # fmt: skip
SCALARS = (
    st.none() | st.booleans() | st.integers() | st.floats(allow_nan=False, allow_infinity=False)
)
VALUES = st.recursive(
    SCALARS | st.sampled_from(WORDS),
    lambda inner: (
        st.lists(inner, max_size=3) | st.dictionaries(st.sampled_from(KEYS), inner, max_size=5)
    ),
    max_leaves=20,
)
OBJECTS = st.fixed_dictionaries(
    {"apiVersion": st.sampled_from(WORDS), "kind": st.sampled_from(WORDS)},
    optional={key: VALUES for key in KEYS[2:] if key != "items"} | {"items": st.lists(VALUES)},
)


@settings(deadline=None)
@given(st.lists(OBJECTS | VALUES, min_size=1, max_size=6))
def test_arbitrary_objects_assemble_into_clusters(objects):
    text = "".join(f"---\n{json.dumps(obj)}\n" for obj in objects)
    discovery = build_discovery(
        {"a.yaml": parse_file_text("a.yaml", text, build_kind_filter(KINDS, ()))},
        read_layout(RecordingTree(WorkTree(Path()), Recorder()), ()),
    )
    inventory = Inventory(discovery, KINDS, {"a.yaml": text}.get)
    for spec in (ClusterSpec(complete=False, declared=False), ClusterSpec(name="all")):
        clusters = assemble_clusters([spec], inventory)
        for cluster in clusters:
            for workload in cluster.workloads:
                assert isinstance(workload.pod_labels, dict)
                assert cluster.qualified_name(workload.object).count("/") >= 1
                assert cluster.get_object_scope(workload.object) is cluster.get_object_scope(
                    workload.object
                )
            assert all(invalid.errors for invalid in cluster.find_invalid_objects())
