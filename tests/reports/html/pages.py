"""Inputs and page actions that the browser tests share."""

import json
import random
from pathlib import Path

from tests.builders import build_container, build_workload

EXAMPLES = Path(__file__).parents[3] / "examples"
NODES = """
    nodes:
      - {name: evicting, capacity: {cpu: "8", memory: 8Gi}}
      - name: unguarded
        capacity: {cpu: "8", memory: 6Gi}
        kubelet: {evictionHard: {nodefs.available: 5%}, systemReserved: {memory: 1Gi}}
"""


def generate_project(seed, count=12):
    """Return the files of pods with several containers, of which `top.txt` measures about half."""
    rng, files, lines = random.Random(seed), {".qoslint.yaml": NODES}, []
    for number in range(count):
        containers = [_draw_container(rng, f"c{n}") for n in range(rng.randint(1, 3))]
        init = [
            _draw_container(rng, "setup"),
            _draw_container(rng, "proxy", restartPolicy="Always"),
        ]
        init = rng.sample(init, rng.randint(0, 2))
        priority = rng.choice(["", "", "", "system-cluster-critical"])
        workload = build_workload(
            f"app{number}", *containers, initContainers=init, priorityClassName=priority
        )
        files[f"app{number}.json"] = json.dumps(workload)
        if rng.random() < 0.5:
            running = [item["name"] for item in (*containers, *init) if item["name"] != "setup"]
            pod = f"app{number}-7d9c5b6f4-x2k4p"
            lines += [f"shop {pod} {name} 5m {rng.randint(5, 250)}Mi" for name in running]
    return {**files, "top.txt": "\n".join(lines)}


def _draw_container(rng, name, **fields):
    request, limit = rng.choice([None, "16Mi", "100M", "256Mi"]), rng.choice([None, "256Mi", "1Gi"])
    return build_container(
        name, request and {"memory": request}, limit and {"memory": limit}, **fields
    )


def select_pod(page, name):
    page.locator("#ranking").get_by_role("button", name=name, exact=True).click()


def get_field(page, label, container=None):
    """Return an input of the editor, by default that of the first container."""
    scope = page.get_by_role("group", name=container) if container else page.locator("#editor")
    return scope.get_by_label(label, exact=label == "Priority").first


def read_rows(page, section):
    """Return the text of the first cell, the pod and the first note of each row of an order."""
    script = """rows => rows.map(row =>
      ["td", ".link", "small"].map(selector => row.querySelector(selector).textContent))"""
    return page.locator(f"{section} tbody tr").evaluate_all(script)


def list_containers(page):
    """Return the kernel's order as `NAMESPACE/WORKLOAD/CONTAINER`."""
    return [f"{pod}/{note.partition(',')[0]}" for _, pod, note in read_rows(page, "#oom")]
