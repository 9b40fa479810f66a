"""The command line against recordings of a real kubelet and kernel; see README.md.

The only inputs are a scenario's manifests and growth rates, and what was recorded on the node.
"""

import json
import re
from collections import Counter
from pathlib import Path

import pytest

from qoslint.core.schema import validate_json
from qoslint.source.document import load_yaml

PAGE_SIZE = 4096
MEMORY_FILES = ("memory.max", "memory.high", "memory.min", "memory.low")


def read_yaml(path):
    return load_yaml(path.read_text("utf-8"))


class Recording:
    def __init__(self, directory):
        self.name = directory.name
        self.directory = directory
        self.observed = directory / "observed"
        self.scenario = read_yaml(directory / "scenario.yaml")
        self.result = read_yaml(self.observed / "result.yaml")
        self.cgroups = read_yaml(self.observed / "cgroups.yaml")

    @property
    def growths(self):
        """The (process, MiB, MiB/s) of each memory order. A rate of 0 allocates at once."""
        growths = []
        for process, order in self.scenario.get("pressure", {}).items():
            verb, amount, rate = order.split()
            if verb == "mem":
                growths.append((process, amount, rate))
        return growths

    @property
    def is_gradual(self):
        return any(rate != "0" for _, _, rate in self.growths)

    def list_original_pods(self, qualified_names):
        """Drop the namespaces, and the pods that were created after the pressure began."""
        names = [name.partition("/")[2] for name in qualified_names]
        return [name for name in names if name in self.cgroups]

    def list_victims(self):
        evicted = [entry["pod"] for entry in self.result["evicted"] if entry["at"] >= 0]
        return self.list_original_pods(evicted)

    def list_killed(self):
        """Return the pods with an OOM kill under pressure, in the order of their first."""
        kills = [entry for entry in self.result["oom_killed"] if entry["at"] >= 0]
        pods = [kill["container"].partition("/")[0] for kill in kills]
        return [name for name in dict.fromkeys(pods) if name in self.cgroups]


RECORDINGS = {
    directory.name: Recording(directory)
    for directory in sorted((Path(__file__).parent / "scenarios").iterdir())
}


def for_recordings(condition):
    selected = [recording for recording in RECORDINGS.values() if condition(recording)]
    return pytest.mark.parametrize("recording", selected, ids=lambda recording: recording.name)


def is_same_pod(row_name, pod_name):
    """Return whether a name such as `default/Deployment/web` or `default/Pod/db-0` is the pod's."""
    name = row_name.rpartition("/")[2].partition(" #")[0]
    generated = r"(-[0-9]+|-node1|(-[4-9b-f]{8,10})?-[^aeiou-]{5})?"
    return re.fullmatch(re.escape(name) + generated, pod_name) is not None


@pytest.fixture
def run(recording, qoslint, tmp_path):
    """Return a function that runs a command on the scenario's manifests and returns its JSON."""
    nodes = qoslint("nodes", "--from", "nodes.json", "configz.json", cwd=recording.observed)
    (tmp_path / ".qoslint.yaml").write_text(nodes.stdout, "utf-8")
    for name in ("pods.yaml", "static.yaml"):
        if (recording.directory / name).exists():
            (tmp_path / name).write_bytes((recording.directory / name).read_bytes())

    def run_command(*arguments, **options):
        result = qoslint(*arguments, "--format", "json", **options)
        assert result.returncode == 0, result.stderr
        return json.loads(result.stdout)

    return run_command


def assert_cgroup_matches(name, predicted, real):
    for file in MEMORY_FILES:
        value = predicted.get(file, 0)
        assert value - value % PAGE_SIZE == int(real[file].replace("max", "0")), (name, file)
    quota = real["cpu.max"].split()[0]
    assert predicted["cpu.quota"] == int(quota.replace("max", "0")), name


@for_recordings(lambda recording: True)
def test_facts_match_the_cgroups(recording, run):
    compared = 0
    for pod in run("facts")["clusters"][0]["pods"]:
        row_name = f"/{pod['name']}"
        for name in (name for name in recording.cgroups if is_same_pod(row_name, name)):
            compared += 1
            # An evicted pod of a controller may have been deleted.
            if status := recording.result["status"].get(name):
                assert pod["qosClass"] == status["qosClass"], name
            real = recording.cgroups[name]
            assert_cgroup_matches(name, pod["cgroup"]["node1"], real)
            assert pod["cgroup"]["node1"]["cpu.weight"] == int(real["cpu.weight"]), name
            for container in pod["containers"]:
                assert_container_matches(f"{name}/{container['name']}", container, recording)
    assert compared


def assert_container_matches(name, container, recording):
    real = recording.cgroups.get(name)
    if real is None:
        return  # It was not running.
    predicted = container["cgroup"]["node1"]
    assert container["oomScoreAdj"]["node1"] == int(real["oom_score_adj"]), name
    assert_cgroup_matches(name, predicted, real)
    assert predicted["memory.oom.group"] == int(real["memory.oom.group"]), name
    weight = "cpu.weight.quadratic" if name.startswith("on-runc/") else "cpu.weight"
    assert predicted[weight] == int(real["cpu.weight"]), name


def find_positions(rows, pod_names):
    """Return the predicted position of each pod. Exact names take precedence over workloads."""
    positions = []
    for pod_name in pod_names:
        exact = [row for row in rows if row["pod"].endswith(f"/{pod_name}")]
        matches = exact or [row for row in rows if is_same_pod(row["pod"], pod_name)]
        assert matches, f"{pod_name} is not ranked"
        positions.append(matches[0]["position"])
    return positions


@for_recordings(lambda recording: recording.result["rankings"])
def test_rank_matches_each_logged_ranking(recording, run):
    signal = recording.scenario.get("signal", "memory.available")
    evictions = recording.result["evicted"]
    for ranking in recording.result["rankings"]:
        # The replacement of a StatefulSet's pod has the same name.
        gone = {entry["pod"] for entry in evictions if entry["at"] < ranking["at"]}
        real = recording.list_original_pods(pod for pod in ranking["order"] if pod not in gone)
        document = run("rank", "--signal", signal, "--usage", recording.observed / ranking["usage"])
        assert list(validate_json(document, "ranking")) == []
        positions = find_positions(document["rankings"][0]["rows"], real)
        assert positions == sorted(positions), (ranking, positions)


def simulate(recording, run):
    """Simulate the scenario's growth from the summary that was taken before it."""
    arguments = ["--seconds", recording.scenario["seconds"]]
    for process, amount, rate in recording.growths:
        speed = "" if rate == "0" else f"@{rate}Mi/s"
        if process == "daemon":
            arguments += ["--daemons", f"+{amount}Mi{speed}"]
        else:
            arguments += ["--ramp", f"{process.replace('.', ':')}=..{amount}Mi{speed}"]
    document = run("simulate", "--usage", recording.observed / "summary.json", *arguments)
    assert list(validate_json(document, "simulation")) == []
    return document


def list_simulated_victims(document):
    return [document["pods"][entry["pod"]]["pod"] for entry in document["outcome"]["evicted"]]


def list_simulated_kills(document):
    killed = []
    for step in document["steps"]:
        if step["by"] == "kernel":
            killed += [victim["pod"] for victim in step["oomCandidates"][: step["killed"]]]
    return [document["pods"][index]["pod"] for index in killed]


def assert_same_pods(predicted, real):
    """Compare in order. Replicas of a Deployment are interchangeable."""
    workloads = [re.sub(r"-[4-9b-f]{8,10}-\w{5}$", "", name) for name in predicted]
    assert len(predicted) == len(real), (predicted, real)
    assert all(map(is_same_pod, workloads, real)), (predicted, real)


# Each of these has a test of its own, which states how the simulation differs.
INEXACT = ("controllers", "daemon-leak")


@for_recordings(lambda recording: recording.is_gradual and recording.name not in INEXACT)
def test_simulate_matches_a_gradual_leak(recording, run):
    document = simulate(recording, run)
    assert_same_pods(list_simulated_victims(document), recording.list_victims())
    assert_same_pods(list_simulated_kills(document), recording.list_killed())


@for_recordings(lambda recording: recording.name in ("controllers", "uneven-replicas"))
def test_simulate_names_the_victim_of_a_replacement_pod(recording, run):
    """A replacement started before the node was tainted, and cost one more eviction."""
    document = simulate(recording, run)
    following = document["pods"][document["outcome"]["nextIfReplaced"]]["pod"]
    assert_same_pods([*list_simulated_victims(document), following], recording.list_victims())
    assert_same_pods(list_simulated_kills(document), recording.list_killed())


@for_recordings(lambda recording: recording.name == "daemon-leak")
def test_simulate_matches_until_the_recording_ends(recording, run):
    """The guest was short of CPU, so the leak was slow and had not ended."""
    real = recording.list_victims()
    document = simulate(recording, run)
    assert_same_pods(list_simulated_victims(document)[: len(real)], real)
    assert list_simulated_kills(document) == []


@for_recordings(lambda recording: recording.name in ("crash-loop", "oom-allocatable"))
def test_simulate_matches_a_sudden_allocation(recording, run):
    document = simulate(recording, run)
    assert_same_pods(list_simulated_victims(document), recording.list_victims())
    assert_same_pods(list_simulated_kills(document), recording.list_killed())


@for_recordings(lambda recording: recording.name == "oom-node")
def test_simulate_flags_the_pod_that_the_kernel_killed_later(recording, run):
    document = simulate(recording, run)
    (workers,) = [pod["pod"] for pod in document["pods"] if pod["multiProcess"]]
    others = [name for name in list_simulated_kills(document) if name != workers]
    assert_same_pods([*others[:3], workers], recording.list_killed())


@for_recordings(lambda recording: (recording.observed / "events.txt").exists())
def test_explain_reads_every_event(recording, run):
    events = (recording.observed / "events.txt").read_text("utf-8")
    document = run("explain", "--evicted", "-", input=events)
    assert list(validate_json(document, "evicted")) == []
    evicted = re.findall(r"Evicted pod/(\S+)", events)
    if len(evicted) > 1:
        assert [event["pod"] for event in document["events"]] == [f"default/{n}" for n in evicted]
    assert len(document.get("processes", ())) == events.count("SystemOOM")


@pytest.mark.parametrize(
    ("recording", "pod", "causes"),
    [
        (RECORDINGS["crash-loop"], "crash", ["noStats", "withinRequest"]),
        (RECORDINGS["crash-loop"], "besteffort", ["overRequest"]),
        (RECORDINGS["controllers"], "web-654454c8dc-8nz4s", ["overRequest"]),
        (RECORDINGS["disk"], "over", ["volumes", "noStats", "withinRequest"]),
        (RECORDINGS["disk"], "high-over", ["overRequest"]),
        (RECORDINGS["pod-shapes"], "overhead", ["withinRequest"]),
        (RECORDINGS["pod-shapes"], "sidecar", ["withinRequest", "unlistedContainers"]),
        (RECORDINGS["pod-shapes"], "pod-level", ["withinRequest"]),
        (RECORDINGS["pod-shapes"], "tmpfs", ["overRequest"]),
    ],
)
def test_explain_puts_the_real_cause_first(recording, run, pod, causes):
    events = (recording.observed / "events.txt").read_text("utf-8")
    assert run("explain", pod, "--evicted", "-", input=events)["causes"] == causes


# Elsewhere, the only container of a pod passes its limit, and the kernel reports the pod's cgroup.
OOM_SCOPES = {
    "oom-node": {"node"},
    "oom-allocatable": {"kubepods"},
    "soft-then-hard": {"pod", "container"},
}


@for_recordings(lambda recording: recording.result["oom_killed"])
def test_explain_finds_the_scope_of_each_oom_kill(recording, run):
    log = (recording.observed / "dmesg.txt").read_text("utf-8")
    scopes = Counter(item["scope"] for item in run("explain", "--evicted", log)["processes"])
    assert set(scopes) == OOM_SCOPES.get(recording.name, {"pod"})
    assert scopes.total() == len(set(re.findall(r"Killed process (\d+)", log)))
