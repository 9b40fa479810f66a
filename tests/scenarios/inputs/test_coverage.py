"""Everything that was not checked is counted as a coverage gap."""

from __future__ import annotations

from collections import Counter

import pytest

from qoslint.core.results.gaps import GapCause

POD = """
apiVersion: v1
kind: Pod
metadata: {{name: {name}}}
spec:
  containers: [{{name: app, image: x, resources: {{requests: {{memory: 64Mi}}}}}}]
"""
CHART = {"c/Chart.yaml": "name: c\n", "c/templates/a.yaml": "kind: {{ .x }}\n"}


def collect_gaps(repository, files):
    return Counter(gap.cause for gap in repository.write(files).check().coverage.gaps)


def test_fully_checked_repository_has_no_gaps(repository):
    assert collect_gaps(repository, {"a.yaml": POD.format(name="a")}) == {}


@pytest.mark.slow
def test_render_failures_are_gaps(repository):
    files = CHART | {"k/kustomization.yaml": "resources: [none.yaml]\n"}
    assert collect_gaps(repository, files) == {GapCause.RENDER_FAILED: 2}


def test_unrendered_application_is_a_gap(repository):
    text = "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {name: a}\n"
    assert collect_gaps(repository, {"a.yaml": text}) == {GapCause.UNSUPPORTED: 1}


def test_workload_outside_clusters_is_a_gap(repository):
    files = {
        ".qoslint.yaml": "clusters: [{name: a, paths: [a]}]",
        "a/a.yaml": POD.format(name="a"),
        "b/b.yaml": POD.format(name="b"),
    }
    assert collect_gaps(repository, files) == {GapCause.NO_CLUSTER: 1}


def test_duplicate_workload_is_not_a_gap(repository):
    files = {"a/a.yaml": POD.format(name="a"), "b/b.yaml": POD.format(name="a")}
    assert collect_gaps(repository, files) == {}


def test_placeholder_makes_pod_unknown(repository):
    text = POD.format(name="a").replace("64Mi", '"${MEMORY}"')
    assert collect_gaps(repository, {"a.yaml": text}) == {GapCause.UNKNOWN_CLASS: 1}


def test_counts_requested_paths_with_cluster_as_context(repository):
    repository.write(
        {
            ".git/HEAD": "",
            ".qoslint.yaml": "clusters: [{name: c, paths: [.]}]",
            "apps/a.yaml": POD.format(name="a").replace(
                "spec:", "spec:\n  priorityClassName: high"
            ),
            "apps/b.yaml": POD.format(name="b"),
            "platform/class.yaml": (
                "apiVersion: scheduling.k8s.io/v1\nkind: PriorityClass\n"
                "metadata: {name: high}\nvalue: 7\n"
            ),
        }
    )
    report = repository.check("apps/a.yaml")
    assert (report.coverage.files, report.coverage.workloads) == (1, 1)
    assert [(pod.name, pod.priority) for pod in report.pods] == [("a", 7)]
    assert report.findings == ()
