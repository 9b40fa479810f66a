"""Each row of the CI guide's table of changes, through the command that the hook runs."""

import json
import re
import textwrap
from pathlib import Path

import pytest

from tests.project import builders

HEAD = """\
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: web, namespace: shop}
spec:
  replicas: 2
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      containers:
      - name: web
        image: web:1
"""
SIZED = """\
resources:
  requests:
    cpu: 1
    memory: 1Gi
  limits:
    cpu: 1
    memory: 1Gi
"""
TEMPLATE = f"{HEAD}        resources: {{{{ toJson .Values.resources }}}}\n"
UNSIZED = HEAD.replace("web", "job")
QUOTA = """\
apiVersion: v1
kind: ResourceQuota
metadata: {name: team, namespace: shop}
spec:
  hard: {limits.memory: 2Gi}
"""
CLAIM = f"""\
{QUOTA.replace("limits.memory", "requests.storage")}---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {{name: data, namespace: shop}}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: %s
"""
NO_SERVICES = QUOTA.replace("limits.memory: 2Gi", "services: 0")
SERVICE = f"""\
{NO_SERVICES}---
apiVersion: v1
kind: Service
metadata: {{name: web, namespace: shop}}
spec:
  ports: [{{port: 80}}]
"""
LIMIT_RANGE = """\
apiVersion: v1
kind: LimitRange
metadata: {name: defaults, namespace: shop}
spec:
  limits: [{type: Container, default: {memory: 512Mi}}]
"""
OVERLAY = "resources: [../../base]\npatches:\n- path: size.yaml\n"
KUSTOMIZATION = "overlays/prod/kustomization.yaml"
SMALL_REQUEST = SIZED.replace("memory: 1Gi", "memory: 64Mi", 1)


def write_manifests(resources, other=""):
    return {"web.yaml": HEAD + textwrap.indent(resources, " " * 8), "other.yaml": other}


def write_chart(resources, other=""):
    return {
        "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
        "web/values.yaml": "resources: {}\n",
        "web/values-prod.yaml": resources,
        "web/templates/web.yaml": TEMPLATE,
        "web/templates/other.yaml": other,
    }


def write_overlay(resources, other=""):
    limits = "        resources: {limits: {ephemeral-storage: 1Gi}}\n"
    return {
        "base/kustomization.yaml": "resources: [web.yaml]\n",
        "base/web.yaml": f"{HEAD}{limits}---\n{other}",
        KUSTOMIZATION: OVERLAY,
        "overlays/prod/size.yaml": HEAD + textwrap.indent(resources, " " * 8),
    }


LAYOUTS = {"plain": write_manifests, "Helm": write_chart, "Kustomize": write_overlay}


def in_each_layout(name, rule, after, before=SIZED, other=""):
    return {
        f"{name}, {layout}": (write(before, other), write(after, other), rule)
        for layout, write in LAYOUTS.items()
    }


def add_patch(path, value, target="kind: StatefulSet"):
    operation = {"op": "replace", "path": f"/spec/template/spec/containers/0{path}", "value": value}
    entry = f"- {{target: {{{target}}}, patch: '{json.dumps([operation])}'}}\n"
    return {KUSTOMIZATION: OVERLAY + entry}


LAYERED = write_chart(SIZED) | {
    "app.yaml": builders.application(
        "web", "web", helm={"valueFiles": ["values-prod.yaml"], "values": SIZED}
    )
}
OVERRIDDEN = write_overlay(SIZED) | add_patch("/resources/limits/memory", "1Gi")
LARGER = SIZED.removesuffix("1Gi\n") + "2Gi\n"
ONE_NODE = {".qoslint.yaml": "nodes: [{name: a, maxCount: 1, capacity: {cpu: 8, memory: 4Gi}}]"}
ROWS = {
    "Breaks a chart or an overlay, or gets a pod rejected": {
        **in_each_layout("syntax", "QOS901", SIZED.replace("cpu: 1", "cpu: [1", 1)),
        **in_each_layout("rejection", "QOS201", SIZED.replace("1Gi", "2Gi", 1)),
    },
    "Gives a volume claim a size that the API server refuses": {
        f"size, {layout}": (write(SIZED, CLAIM % "1Gi"), write(SIZED, CLAIM % "1GB"), "QOS702")
        for layout, write in LAYOUTS.items()
    },
    "Makes replicas, volume claims or objects such as Services outgrow a quota": {
        **in_each_layout("quota", "QOS803", LARGER, other=QUOTA),
        **{
            f"claim, {layout}": (write(SIZED, CLAIM % "1Gi"), write(SIZED, CLAIM % "3Gi"), "QOS803")
            for layout, write in LAYOUTS.items()
        },
        **{
            f"service, {layout}": (write(SIZED, NO_SERVICES), write(SIZED, SERVICE), "QOS803")
            for layout, write in LAYOUTS.items()
        },
    },
    "Leaves replicas without room on "
    "[nodes that state `maxCount`](nodes.md#see-the-room-on-the-nodes)": {
        f"nodes, {layout}": (write(SIZED) | ONE_NODE, write(SIZED.replace("1Gi", "2Gi")), "QOS815")
        for layout, write in LAYOUTS.items()
    },
    "Puts a CPU or memory request or limit where nothing reads it, as with a misspelled, repeated "
    "or wrongly indented key": {
        **in_each_layout("misspelled", "QOS710", SIZED.replace("limits", "limit")),
        **in_each_layout("repeated", "QOS710", SIZED.replace("limits", "requests")),
        **in_each_layout("indented", "QOS71[01]", SIZED.replace("  limits", "limits")),
    },
    "Adds a patch that is meant for another field, but drops a request or limit": {
        "image": (write_overlay(SIZED), add_patch("", {"name": "web", "image": "web:2"}), "QOS713")
    },
    "Uses an impossible value, such as a memory request of less than one byte": in_each_layout(
        "unit", "QOS701", SIZED.replace("1Gi", "512m", 1)
    ),
    "Gives a pod a weaker QoS class, or adds a pod without requests": {
        **in_each_layout("class", "QOS001", LARGER),
        **{
            f"new pod, {layout}": (write(SIZED), write(SIZED, UNSIZED), "QOS103")
            for layout, write in LAYOUTS.items()
        },
    },
    "Deletes a limit, so that a lower default takes its place": in_each_layout(
        "default", "QOS011", SMALL_REQUEST.replace("memory: 1Gi", ""), SMALL_REQUEST, LIMIT_RANGE
    ),
    "Deletes a CPU request, so that the container requests its higher limit": in_each_layout(
        "request", "QOS011", SIZED.replace("cpu: 1", "", 1), SIZED.replace("cpu: 1", "cpu: 100m", 1)
    ),
    "Edits a value that a later values file or patch overrides, or adds a patch that selects no "
    "object": {
        "values": (LAYERED, {"web/values-prod.yaml": LARGER}, "QOS011"),
        "patch": (
            OVERRIDDEN,
            write_overlay(LARGER) | {KUSTOMIZATION: OVERRIDDEN[KUSTOMIZATION]},
            "QOS011",
        ),
        "target": (
            write_overlay(SIZED),
            add_patch("/resources/limits/cpu", 2, "name: a"),
            "QOS712",
        ),
    },
}


def read_table():
    text = (Path(__file__).parents[3] / "docs/guides/ci.md").read_text()
    return dict(re.findall(r"^\| (.+) \| (Blocked|Warning) \|$", text, re.MULTILINE))


def run_hook(history, before, after):
    history.git("remote", "add", "origin", builders.URL)
    history.commit(before).repository.write(after)
    history.git("add", "--all")
    command = "check", "--staged", "--quiet"
    return history.status(*command), history.run(*command).stdout


def test_each_row_has_tests():
    assert list(read_table()) == list(ROWS)


@pytest.mark.parametrize(
    ("row", "name"),
    [
        pytest.param(row, name, id=name, marks=() if name.endswith("plain") else pytest.mark.slow)
        for row, changes in ROWS.items()
        for name in changes
    ],
)
def test_the_hook_does_what_the_row_says(history, row, name):
    before, after, rule = ROWS[row][name]
    is_blocked = read_table()[row] == "Blocked"

    status, report = run_hook(history, before, after)

    assert status == is_blocked, report
    assert re.search(f"{'error' if is_blocked else 'warning'} {rule}", report)


@pytest.mark.slow
def test_an_unread_value_in_a_new_chart_only_warns(history):
    chart = write_chart("") | {"web/values.yaml": "mail:\n" + textwrap.indent(SIZED, "  ")}
    status, report = run_hook(history, {"a.txt": ""}, chart)
    assert (status, "warning QOS711" in report) == (0, True)
