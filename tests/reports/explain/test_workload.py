"""Workload explanations, compared with golden files and with `qoslint facts`.

After an intended change, run `QOSLINT_UPDATE_GOLDENS=1 pytest -m golden` and review the diff.
"""

from __future__ import annotations

import os
import re
import shutil
from pathlib import Path

import pytest

from qoslint.api import Project
from qoslint.config.loader import load_config
from qoslint.config.lookup import find_project
from qoslint.core.schema import validate_json
from qoslint.core.style import PLAIN_STYLE, Style
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.project.plugin_loader import load_builtin_plugins
from qoslint.project.run_spec import RunSpec
from qoslint.project.selection.types import Selection
from qoslint.reports.explain.text.workload import render_explanation
from tests.reports.explain.builders import build_explanation, explain_manifest, make_pod

GOLDENS = Path(__file__).parent / "goldens"
SHOP = Path(__file__).parents[3] / "examples" / "shop"
WORKLOADS = ("cart", "catalog", "checkout", "import", "postgres", "report")
CHANGES = ("limits.cpu=2", "cart:requests.memory=1Gi")


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    directory = tmp_path_factory.mktemp("explain") / "shop"
    shutil.copytree(SHOP, directory)
    return directory


@pytest.mark.parametrize(
    ("golden", "name", "what_if", "style"),
    [
        *((f"explain-{name}.txt", name, (), PLAIN_STYLE) for name in WORKLOADS),
        ("explain-cart-ansi-60.txt", "cart", (), Style(has_color=True, width=60, is_terminal=True)),
        ("explain-cart-verbose.txt", "cart", (), Style(verbosity=1)),
        ("explain-cart-what-if.txt", "cart", CHANGES, PLAIN_STYLE),
        ("explain-catalog-what-if.txt", "catalog", ("limits.cpu=1",), PLAIN_STYLE),
    ],
)  # fmt: skip
@pytest.mark.slow
@pytest.mark.golden
def test_explanation_matches_golden_file(shop, golden, name, what_if, style):
    document = build_explanation(shop, name, *what_if)
    assert list(validate_json(document, "explain")) == []
    text = render_explanation(document, style)
    path = GOLDENS / golden
    if os.environ.get("QOSLINT_UPDATE_GOLDENS"):
        path.write_text(text, "utf-8")
    assert text == path.read_text("utf-8")


@pytest.mark.parametrize("name", WORKLOADS)
@pytest.mark.slow
def test_numbers_match_facts(shop, name):
    project = find_project([str(shop)])
    facts = (
        Project(RunSpec(load_config(project, load_builtin_plugins()), Selection(project.paths)))
        .facts()
        .document
    )
    (cluster,) = facts["clusters"]
    (pod,) = (entry for entry in cluster["pods"] if entry["name"] == name)
    document = build_explanation(shop, name)
    (explanation,) = document["pods"]
    result = explanation["result"]
    assert [
        {"by": entry["by"], "message": entry["message"]} for entry in result["rejections"]
    ] == pod["rejections"]
    for key in ("admitted", "unknowns", "qosClass", "qosClasses"):
        assert result[key] == pod[key]
    changes = [entry for stage in explanation["stages"] for entry in stage["changes"]]
    assert [(entry["field"], entry["after"], entry["at"]) for entry in changes] == [
        (step["field"], step["after"], step["at"]) for step in pod["trace"]
    ]
    if not pod["admitted"]:
        assert result["evaluation"] is None
        return
    assert {key: pod[key] for key in result["evaluation"]} == result["evaluation"]
    text = render_explanation(document, Style(verbosity=1))
    scores = {
        (node["name"], container["name"]): container["oomScoreAdj"][node["name"]]
        for node in cluster["nodes"]
        for container in pod["containers"]
    }
    assert dict(parse_scores(text)) == scores
    amounts = " and ".join(f"{key} {value}" for key, value in pod["requests"].items())
    text = re.sub(r" \(1\.5 bytes[^)]*\)", "", text)
    assert f"The scheduler reserves {amounts} per pod" in text
    request = pod["evictionRequests"]["memory"]
    text = text.replace(" (1.5 bytes)", "")
    assert f"This pod: request {request}, priority {pod['priority']}." in text
    for container in pod["containers"]:
        for values in container["cgroup"].values():
            quota = f"{values['cpu.quota']} / 100000 µs" if values["cpu.quota"] else "-"
            limits = re.findall(rf" {values['cpu.shares']} +{quota} +(\S+)", text)
            assert values["memory.max"] in {
                parse_quantity(limit.replace("-", "0")).value() for limit in limits
            }


def parse_scores(text):
    """Yield ((node, container), oom_score_adj) from an explanation."""
    node = ""
    for line in text.splitlines():
        if title := re.match(r"On node (\w+):", line):
            node = title[1]
        if score := re.match(r"  ([a-z]+)(?: \(\w+\))?: oom_score_adj (-?\d+)", line):
            yield (node, score[1]), int(score[2])


POD_LEVEL_MANIFEST = """
    apiVersion: v1
    kind: Pod
    metadata: {name: p}
    spec:
      resources: {limits: {memory: 4Gi, cpu: 2}, requests: {memory: 3Gi}}
      initContainers:
        - {name: proxy, image: x, restartPolicy: Always}
      containers:
        - {name: app, image: x, resources: {requests: {memory: 1Gi}}}
        - {name: tiny, image: x, resources: {requests: {memory: 1000m}}}
"""


@pytest.mark.parametrize("version", ["1.31", "1.33", "1.36", "1.37"])
def test_formulas_are_arithmetically_correct(repository, version):
    text = explain_manifest(repository, POD_LEVEL_MANIFEST, version=version)
    formulas = re.findall(r"1000 - trunc\(1000 \* request (\w+) / capacity (\w+)\) = (-?\d+)", text)
    assert len(formulas) >= 6
    for formula in formulas:
        memory, capacity, score = (parse_quantity(term).value() for term in formula)
        assert score == 1000 - 1000 * memory // capacity


def test_pod_level_memory_sharing_depends_on_kubelet_version(repository):
    text = explain_manifest(repository, POD_LEVEL_MANIFEST)
    new, old = text.split("On node old")
    share = "(3221225472 - 1073741825) / 3 = 715827882"
    assert f"share of the unassigned pod-level request: {share}" in new
    assert "capped by the smallest regular container" in new
    assert "share of" not in old
    assert "capped by the smallest regular container" not in old
    assert "Pod cpu.weight: " in new
    assert "cgroup v1" in old
    assert "because pod-level resources take precedence" in text


def test_explains_score_clamping(repository):
    text = explain_manifest(repository, make_pod("{requests: {memory: 32Gi}}"))
    assert "-1000 becomes 3, the minimum for Burstable pods" in text
    assert "oom_score_adj 3\n" in text
    text = explain_manifest(repository, make_pod("{requests: {memory: 1}}"))
    assert "1000 becomes 999, the maximum for Burstable pods" in text


def test_explains_int64_overflow(repository):
    text = explain_manifest(repository, make_pod("{requests: {memory: 10P}}"))
    assert "(the product overflows int64 to -8446744073709551616)" in text


CLASSES = """
    apiVersion: scheduling.k8s.io/v1
    kind: PriorityClass
    metadata: {name: usual}
    value: 7
    globalDefault: true
    ---
    apiVersion: node.k8s.io/v1
    kind: RuntimeClass
    metadata: {name: kata}
    handler: kata
    overhead: {podFixed: {memory: 64Mi}}
    ---"""


@pytest.mark.parametrize(
    ("text", "sentences"),
    [
        (
            make_pod("{limits: {cpu: 1, memory: 1Gi}}"),
            [
                '1. API defaulting sets:\n- app: requests.cpu 1\n- app: requests.memory 1Gi',
                'No LimitRange was found for namespace default.',
                '(no PriorityClass or global default) sets:\n- (pod): priority 0',
                'The pod passes validation.',
                'because every container has CPU and memory requests equal to its limits',
                'app: oom_score_adj -997 (fixed for Guaranteed pods)',
            ],
        ),
        (
            make_pod("{requests: {cpu: 0.1m}}"),
            ['app: requests.cpu 100u -> 1m'],
        ),
        (
            CLASSES + make_pod("{requests: {memory: 64Mi}}", "runtimeClassName: kata"),
            [
                '1. PriorityClass usual (the global default) sets:',
                '2. RuntimeClass kata sets:\n- (pod): overhead.memory 64Mi (a.yaml:11)',
                'reserves memory 128Mi per pod, including overhead of memory 64Mi.',
            ],
        ),
        (
            make_pod("{requests: {memory: 64Mi}}", "priorityClassName: system-node-critical",
                namespace="kube-system"),
            [
                'system-node-critical (built in) sets:\n- (pod): priority 2000001000',
                'oom_score_adj -997 (fixed for node-critical pods)',
                'the kubelet never evicts it',
            ],
        ),
        (
            make_pod("{requests: {memory: 64Gi}}"),
            ['does not fit on n16: it requests memory 64Gi, and the node has 16Gi.'],
        ),
        (
            make_pod("{requests: {memory: 64Mi}}", "os: {name: windows}"),
            ["Windows has neither oom_score_adj nor cgroups."],
        ),
    ],
)  # fmt: skip
def test_describes_each_stage(repository, text, sentences):
    explanation = explain_manifest(repository, text)
    assert [sentence for sentence in sentences if sentence not in explanation] == []


def test_missing_priority_class_is_unknown_in_incomplete_cluster(repository):
    text = explain_manifest(repository, make_pod("{}", "priorityClassName: gold"), complete="false")
    assert "may have LimitRanges and classes that are not in the repository." in text
    assert "The priority is unknown: PriorityClass gold was not found" in text
    assert "resources.requests.memory: <value>\nresources.limits.memory: <value>" in text


def test_reports_ignored_pod_level_resources(repository):
    text = explain_manifest(
        repository, make_pod("{}", "resources: {limits: {cpu: 1, memory: 1Gi}}"), version="1.31"
    )
    assert "Kubernetes 1.31 ignores pod-level resources" in text
    assert "QoS class: BestEffort" in text


def test_control_characters_in_names_are_escaped(repository):
    text = explain_manifest(
        repository,
        r"""
        apiVersion: v1
        kind: Pod
        metadata: {name: p}
        spec:
          containers:
            - {name: "\e[31mred\u202e", image: x, resources: {requests: {cpu: 1}}}
        """,
    )
    assert not {"\x1b", "\u202e"} & {*text}
    assert r"\x1b[31mred\u202e" in text


@pytest.mark.parametrize("count", [1, 3, 5, 40])
def test_summary_has_every_edit_within_80_columns(repository, count):
    sidecars = "".join(f"        - {{name: sidecar-{index}, image: x}}\n" for index in range(count))
    explain_manifest(repository, make_pod("{limits: {cpu: 1, memory: 1Gi}}") + sidecars)
    document = build_explanation(repository.root, "p")
    lines = render_explanation(document, Style(width=80, is_terminal=True)).splitlines()
    assert lines[:2] == ["Pod default/p in cluster c", ""]
    assert lines[2].startswith("QoS class:  Burstable, because sidecar-0")
    assert "\n".join(lines).count("resources.limits.memory: <value>") == count
    assert max(map(len, lines)) <= 80
