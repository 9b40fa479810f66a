"""The models of two operators against recordings of the real programs; see README.md."""

import gzip
import json
from pathlib import Path

import pytest

from qoslint.k8s.api.quantity import parse_quantity
from qoslint.project.load import load_run
from qoslint.reports.facts.document import build_facts_document

LINES_PER_CONFIGURATION = 100
REFUSED = {"admitted": False}

# Tekton refuses this TaskRun, because a step requests more CPU than its Task allows. The model
# first replaces both with the run's `computeResources`, and so admits the pod.
WRONGLY_ADMITTED = {("tekton", 97)}


def read_configuration(operator, index):
    """Return the records for one configuration of an operator, by line number."""
    path = Path(__file__).with_name(f"{operator}.jsonl.gz")
    lines = gzip.decompress(path.read_bytes()).splitlines()
    start = index * LINES_PER_CONFIGURATION
    numbers = range(start + 1, start + LINES_PER_CONFIGURATION + 1)
    return {number: json.loads(lines[number - 1]) for number in numbers}


def compute_pods(repository, records):
    """Return qoslint's pods by namespace. Each custom resource has a namespace of its own."""
    documents = [json.dumps(obj) for record in records for obj in record["objects"]]
    repository.write(
        {
            ".qoslint.yaml": 'kubernetes: "1.34"\n',
            # Every record repeats the PriorityClasses and the operator's configuration.
            "objects.yaml": "\n---\n".join(dict.fromkeys(documents)),
        }
    )
    # `repository.facts()` would also search for unchecked settings, which is slow.
    state = load_run(repository.build_run_spec())
    (cluster,) = build_facts_document(state.clusters)["clusters"]
    return {pod["namespace"]: pod for pod in cluster["pods"]}


def describe_pod(pod, containers):
    amounts = {}
    for container in containers:
        amounts[container["name"]] = {
            f"{section}.{resource}": parse_quantity(amount).nanos
            for section in ("requests", "limits")
            for resource, amount in container.get(section, {}).items()
        }
    return {
        "admitted": True,
        "qosClass": pod["qosClass"],
        "priority": pod["priority"],
        "containers": amounts,
    }


def describe_recorded(record):
    if "refusal" in record:
        return REFUSED
    pod = record["pod"]
    return describe_pod(pod, pod["initContainers"] + pod["containers"])


def describe_computed(pod):
    if pod["partial"] or pod["admitted"] is None:
        return {"unknowns": pod["unknowns"]}
    return describe_pod(pod, pod["containers"]) if pod["admitted"] else REFUSED


@pytest.mark.parametrize("configuration", range(3))
@pytest.mark.parametrize("operator", ["prometheus", "tekton"])
def test_pods_agree_with_the_real_operator(repository, operator, configuration):
    records = read_configuration(operator, configuration)
    pods = compute_pods(repository, records.values())
    for number, record in records.items():
        line = f"line {number} of {operator}.jsonl.gz"
        namespace = record["objects"][-1]["metadata"]["namespace"]
        computed, recorded = describe_computed(pods[namespace]), describe_recorded(record)
        if (operator, number) in WRONGLY_ADMITTED:
            assert recorded == REFUSED, line
            assert computed.get("admitted"), f"{line} is no longer wrongly admitted"
        else:
            assert computed == recorded, line
