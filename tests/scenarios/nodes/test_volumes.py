"""PersistentVolumes whose node affinity ties a pod to some profiles."""

import json

import pytest

from tests.builders import build_object
from tests.scenarios.nodes.builders import (
    CONFIG,
    HOSTNAME,
    build_app,
    build_pool,
    configure,
    judge_change,
    write,
)
from tests.scenarios.quotas.builders import build_claim, build_store, read_output

NODES = configure(
    build_pool("oak", 1, 1, memory="2Gi", labels={HOSTNAME: "oak"}),
    build_pool("elm", 1, 1, labels={HOSTNAME: "elm", "disk": "fast"}),
)
MOUNT = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
NOTES = build_app("notes", volumes=MOUNT)
CLAIM = build_claim("data", "1Gi", volumeName="disk")


def build_volume(value="elm", key=HOSTNAME, name="disk", claim=None):
    spec = {"claimRef": {"namespace": "shop", "name": claim}} if claim else {}
    if value:
        term = {"matchExpressions": [{"key": key, "operator": "In", "values": [value]}]}
        spec["nodeAffinity"] = {"required": {"nodeSelectorTerms": [term]}}
    return build_object("PersistentVolume", name, None, spec=spec)


def list_hosts(history, *arguments):
    document = json.loads(history.run("rank", "--format=json", *arguments).stdout)
    return [ranking["node"]["name"] for ranking in document["rankings"] if ranking["rows"]]


@pytest.mark.parametrize(
    ("objects", "hosts"),
    [
        ([NOTES, CLAIM, build_volume()], ["elm"]),
        ([NOTES, CLAIM, build_volume("fast", "disk")], ["elm"]),
        ([NOTES, build_claim("data", "1Gi"), build_volume(claim="data")], ["elm"]),
        ([build_store("db", 1, "1Gi"), build_volume(claim="data-db-0")], ["elm"]),
        ([build_store("db", 2, "1Gi"), build_volume(claim="data-db-0")], ["oak", "elm"]),
        (
            [build_store("db", 2, "1Gi")]
            + [build_volume(name=f"disk-{i}", claim=f"data-db-{i}") for i in (0, 1)],
            ["elm"],
        ),
        ([NOTES, CLAIM, build_volume(None)], ["oak", "elm"]),
        ([NOTES, CLAIM, build_volume("${NODE}")], ["oak", "elm"]),
        ([NOTES, CLAIM, build_volume("north", "disks.example/zone")], ["oak", "elm"]),
        ([NOTES, CLAIM, build_volume(), build_volume("oak")], ["oak", "elm"]),
        ([NOTES, CLAIM, build_volume(name="other", claim="data")], ["oak", "elm"]),
        ([NOTES, build_claim("data", "1Gi"), build_volume()], ["oak", "elm"]),
        (
            [NOTES, build_claim("data", "1Gi", "mail", volumeName="disk"), build_volume()],
            ["oak", "elm"],
        ),
    ],
)
def test_only_a_bound_volume_ties_its_pod(history, objects, hosts):
    workload, *others = objects
    files = write(workload, file="apps/app.yaml") | write(*others, file="storage/disks.yaml")
    history.commit(NODES | files)
    assert list_hosts(history) == list_hosts(history, "apps") == hosts
    assert list_hosts(history, "--node=oak") == [name for name in hosts if name == "oak"]


LARGE = build_app("notes", 1, "4Gi", volumes=MOUNT)
UNNAMED = build_claim("data", "1Gi", storageClassName="network")


def build_reserved(reference=None, **spec):
    volume = build_volume("oak", claim="data")
    volume["spec"]["claimRef"] |= reference or {}
    volume["spec"] |= spec
    return volume


@pytest.mark.parametrize(
    ("volume", "file", "status"),
    [
        (build_reserved(), "disks/disk.yaml", 1),
        (build_reserved(), "hack/disk.yaml", 0),
        (build_reserved(), "docs/examples/disk.yaml", 0),
        (build_reserved({"uid": "1f"}), "disks/disk.yaml", 0),
        (build_reserved(storageClassName="local"), "disks/disk.yaml", 0),
        (build_reserved(capacity={"storage": "1Gi"}), "disks/disk.yaml", 1),
        (build_reserved(capacity={"storage": "1G"}), "disks/disk.yaml", 0),
        (build_reserved(volumeMode="Block"), "disks/disk.yaml", 0),
    ],
)
def test_sample_or_stale_volume_blocks_nothing(history, volume, file, status):
    history.commit(NODES | write(LARGE, UNNAMED, file="app/app.yaml") | write(volume, file=file))
    assert history.status("check", "--select=QOS801") == status


@pytest.mark.slow
def test_volume_that_the_kustomization_omits_blocks_nothing(history):
    files = write(LARGE, UNNAMED, file="app/app.yaml") | write(build_reserved(), file="app/pv.yaml")
    for resources, status in (("app.yaml, pv.yaml", 1), ("app.yaml", 0)):
        history.commit(NODES | files | {"app/kustomization.yaml": f"resources: [{resources}]"})
        assert history.status("check", "--select=QOS801") == status


def test_finding_names_the_volume_and_how_to_leave_it_out(history):
    history.commit(NODES | write(LARGE, UNNAMED) | write(build_reserved(), file="disks/disk.yaml"))
    output = read_output(history, "check")
    assert "note: disks/disk.yaml:" in output
    assert "add it to `exclude`" in output
    config = json.loads(NODES[CONFIG]) | {"exclude": ["disks/disk.yaml"]}
    assert history.commit({CONFIG: json.dumps(config)}).status("check", "--select=QOS801") == 0


def test_moving_a_volume_to_a_small_node_fails(history):
    history.commit(NODES | write(LARGE, CLAIM) | write(build_volume(), file="disks/disk.yaml"))
    history.commit(write(build_volume("oak"), file="disks/disk.yaml"))
    report = json.loads(history.run("check", "--since=HEAD~1", "--format=json").stdout)
    [finding] = report["findings"]
    assert (finding["rule"], finding["severity"]) == ("QOS801", "error")
    assert finding["edit"]["file"] == "disks/disk.yaml"
    assert "the node affinity of PersistentVolume disk does not match" in finding["message"]


def test_volume_adds_its_pods_to_the_sum_of_its_node(history):
    apps = build_app("notes", 2, volumes=MOUNT), build_app("web", nodeSelector={HOSTNAME: "oak"})
    history.commit(NODES | write(*apps, CLAIM) | write(build_volume(), file="disks/disk.yaml"))
    history.commit(write(build_volume("oak"), file="disks/disk.yaml"))
    assert judge_change(history) == ["error"]


def test_volume_of_no_declared_node_only_warns(history):
    history.commit(NODES | write(NOTES, CLAIM, build_volume("fir")))
    assert history.status("check", "--select=QOS801") == 0
    assert "Correct the selector, tolerations or volume" in read_output(history, "check")


def test_rank_names_the_selected_node_that_does_not_run_a_pod(history):
    history.commit(NODES | write(NOTES, CLAIM, build_volume(), build_app("web")))
    output = read_output(history, "rank", "--node=oak")
    assert "Not ranked: 1 pod that node oak does not run." in output
