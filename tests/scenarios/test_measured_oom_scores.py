"""Computed oom_score_adj values compared with those reported from real nodes.

The tests are skipped without the external corpus of reports. Most reports give only the score,
which is enough for Guaranteed pods; old kubelets gave those -998.
"""

from __future__ import annotations

import json

import pytest

from tests.corpus import CORPUS_ROOT

REPORTS = CORPUS_ROOT / "evictions.jsonl"
COMPLETE = {"o01"}
GUARANTEED = {"o09", "o10"}
FROM_OLD_KUBELETS = {"o06", "o07"}
WITHOUT_REQUEST = {"o03", "o04", "o05"}


@pytest.fixture
def reports():
    if not REPORTS.is_file():
        pytest.skip(f"{REPORTS} is not there")
    lines = REPORTS.read_text("utf-8").splitlines()
    return {report["id"]: report for report in map(json.loads, lines)}


@pytest.fixture
def compute_score(repository):
    """Return a function that gives (QoS class, oom_score_adj) for resources and node memory."""

    def run(resources, memory, kubernetes="1.36"):
        config = {
            "kubernetes": kubernetes,
            "nodes": [{"name": "node", "capacity": {"memory": memory}}],
        }
        obj = {
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": {"name": "p"},
            "spec": {"containers": [{"name": "app", "image": "x", "resources": resources}]},
        }
        repository.write({".qoslint.yaml": json.dumps(config), "pod.json": json.dumps(obj)})
        (cluster,) = repository.facts()["clusters"]
        (pod,) = cluster["pods"]
        return pod["qosClass"], pod["containers"][0]["oomScoreAdj"]["node"]

    return run


def test_every_scored_report_is_classified(reports):
    scored = {name for name, report in reports.items() if "oom_score_adj" in report}
    complete = {n for n in scored if {"request_memory", "node_memory"} <= reports[n].keys()}
    assert complete == COMPLETE
    assert scored == COMPLETE | GUARANTEED | FROM_OLD_KUBELETS | WITHOUT_REQUEST


def test_computed_score_matches_measurement(reports, compute_score):
    for name in COMPLETE:
        report = reports[name]
        resources = {
            "requests": {"memory": report["request_memory"]},
            "limits": {"memory": report["limit_memory"]},
        }
        memory = report["node_memory"].replace(" kB", "Ki")
        version = report["version"].partition(",")[0].rpartition(".")[0]
        assert compute_score(resources, memory, version) == (report["qos"], report["oom_score_adj"])


def test_guaranteed_score_matches_measurement(reports, compute_score):
    for name in GUARANTEED:
        memory = reports[name].get("limit_memory", "1Gi")
        limits = {"limits": {"cpu": "1", "memory": memory}}
        assert compute_score(limits, "8Gi") == ("Guaranteed", reports[name]["oom_score_adj"])
