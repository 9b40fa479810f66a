"""`qoslint pods`, and the filters that it shares with `explain`."""

import csv
import json

import pytest

from qoslint.cluster.names import MadeUpName
from qoslint.core.schema import validate_json
from qoslint.core.style import Style
from qoslint.reports.pods.text import render_pods
from qoslint.source.document import load_yaml
from tests.builders import build_containers, build_workload

GUARANTEED = {"limits": {"cpu": 1, "memory": "1Gi"}}


@pytest.fixture(autouse=True)
def manifests(repository):
    two = build_containers(GUARANTEED, {"limits": {"memory": "2Gi"}})
    bad = build_workload("bad", namespace="lab", requests={"cpu": 2}, **GUARANTEED)
    repository.write(
        {
            "a/db.json": json.dumps(build_workload("db", **GUARANTEED)),
            "a/web.json": json.dumps(build_workload("web", *two)),
            "b/web.json": json.dumps(build_workload("web", namespace="lab")),
            "b/bad.json": json.dumps(bad),
            ".qoslint.yaml": "clusters: [{name: prod, paths: [a]}, {name: test, paths: [b]}]",
        }
    )


def test_table(qoslint):
    assert qoslint("pods", "-n", "shop", "--node", "cpu=4,memory=8Gi").stdout == (
        "NAMESPACE  WORKLOAD    QOS         PRIO       OOM  REASON\n"
        "shop       deploy/db   Guaranteed     0      -997  requests = limits\n"
        "shop       deploy/web  Burstable      0  750..875  no cpu limit (c1)\n"
        "\n2 pods: 1 Guaranteed, 1 Burstable\n"
    )


def test_unknown_workflow_templates_take_one_line(repository, qoslint):
    steps = [{"name": name, "container": {"image": "x"}} for name in ("build", "push")]
    template = {
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "ClusterWorkflowTemplate",
        "metadata": {"name": "ci"},
        "spec": {"templates": steps},
    }
    repository.write({"a/ci.json": json.dumps(template)})
    output = qoslint("pods").stdout
    assert "ci:build" not in output
    assert "6 pods: " in output
    assert "To see 2 unknown pods of workflow templates, add -v.\n" in output
    assert "ci:build" in qoslint("pods", "-v").stdout
    assert "ci:build" in qoslint("pods", "--qos", "Unknown").stdout


def test_formats_agree(qoslint):
    document = json.loads(qoslint("pods", "-o", "json").stdout)
    assert list(validate_json(document, "pods")) == []
    assert [pod["minOomScoreAdj"] for pod in document["pods"]] == [-997, None, None, 1000]
    assert load_yaml(qoslint("pods", "-oyaml").stdout) == document
    assert list(csv.DictReader(qoslint("pods", "-o", "csv").stdout.splitlines())) == [
        {key: "" if value is None else str(value) for key, value in pod.items()}
        for pod in document["pods"]
    ]
    _, _, web, _, _ = qoslint("pods", "-q", "-o", "wide").stdout.splitlines()
    assert {"prod", "3Gi", "a/web.json"} <= set(web.split())


@pytest.mark.parametrize(
    ("resources", "spec", "reason", "score"),
    [
        ({**GUARANTEED, "requests": {"cpu": "1m"}}, {}, "cpu request < limit", 750),
        (
            {"requests": {"cpu": 1}},
            {"priorityClassName": "system-node-critical"},
            "no limits",
            -997,
        ),
        ({"requests": {"cpu": 1}}, {"nodeSelector": {"pool": "gpu"}}, "no limits", 999),
        (GUARANTEED, {"nodeSelector": {"kubernetes.io/os": "windows"}}, "requests = limits", None),
        (GUARANTEED, {"os": {"name": "windows"}}, "requests = limits", None),
    ],
)
def test_reason_and_score(qoslint, repository, resources, spec, reason, score):
    repository.write({"a/db.json": json.dumps(build_workload("db", **resources, **spec))})
    pod = json.loads(qoslint("pods", "-ojson", "--node", "memory=4Gi").stdout)["pods"][0]
    assert (pod["reason"], pod["maxOomScoreAdj"]) == (reason, score)


@pytest.mark.parametrize(("width", "has_file"), [(70, False), (300, True)])
def test_wide_table_fits_the_terminal(qoslint, width, has_file):
    document = json.loads(qoslint("pods", "-ojson").stdout)
    text = render_pods(document, Style(width=width, is_terminal=True), wide=True)
    assert max(map(len, text.splitlines())) <= width
    assert text.splitlines()[0].endswith("REASON")
    assert ("FILE" in text.splitlines()[0]) == has_file
    # What has no column is on a line below the row.
    assert "a/db.json" in text
    assert "-997" in text


def test_narrow_table_keeps_the_names_of_a_release_distinct(qoslint, repository):
    prefix = "kube-prometheus-stack-with-a-very-long-release-name-of-the-team"
    for name in ("operator", "grafana"):
        workload = build_workload(f"{prefix}-{name}", **GUARANTEED)
        repository.write({f"a/{name}.json": json.dumps(workload)})
    document = json.loads(qoslint("pods", "-ojson").stdout)
    lines = render_pods(document, Style(width=80, is_terminal=True)).splitlines()
    assert max(map(len, lines)) <= 80
    names = [line.split()[1] for line in lines if "deploy/kube" in line]
    assert [name.rpartition("-")[2] for name in names] == ["grafana", "operator"]
    assert {"Cluster prod", "Cluster test"} <= set(lines)
    assert lines[0].split() == ["NAMESPACE", "WORKLOAD", "QOS", "REASON"]
    assert any(line.endswith("no requests or limits") for line in lines)
    assert "hidden. Add -v" in " ".join(lines[-2:])


def test_pods_beside_a_cluster_have_the_heading_cluster_unknown(qoslint):
    document = json.loads(qoslint("pods", "-ojson").stdout)
    document["pods"][-1].update(cluster=MadeUpName("standalone"), standalone=True)
    assert "Cluster unknown" in render_pods(document, Style(is_terminal=True)).splitlines()


@pytest.mark.parametrize("command", ["pods b", "explain lab/web b"])
def test_context_supplies_limit_ranges(qoslint, repository, command):
    limit_range = (
        "apiVersion: v1\nkind: LimitRange\nmetadata: {name: defaults, namespace: lab}\n"
        "spec: {limits: [{type: Container, default: {cpu: 1, memory: 1Gi}}]}"
    )
    repository.write({"live.yaml": limit_range})
    assert "BestEffort" in qoslint(*command.split()).stdout
    result = qoslint(*command.split(), "--context", "live.yaml")
    assert "Guaranteed" in result.stdout
    assert "BestEffort" not in result.stdout


def test_csv_has_no_formulas(qoslint, repository):
    repository.write({"a/db.json": json.dumps(build_workload("=1+1"))})
    assert ",'=1+1," in qoslint("pods", "-o", "csv").stdout


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (["--cluster", "test"], "lab/bad lab/web"),
        (["--qos", "rejected", "--qos", "Guaranteed"], "shop/db lab/bad"),
        (["-l", "app==web", "-n", "lab"], "lab/web"),
        (["-l", "app in (db, bad), app != bad"], "shop/db"),
        (["-l", "app notin (web),!tier"], "shop/db lab/bad"),
        (["-l", "tier"], ""),
    ],
)
def test_filters(qoslint, arguments, expected):
    pods = json.loads(qoslint("pods", "-ojson", *arguments).stdout)["pods"]
    assert " ".join(f"{pod['namespace']}/{pod['name']}" for pod in pods) == expected


@pytest.mark.parametrize(
    "arguments", ["deploy/web -n lab", "deployments.apps/web --cluster test", "lab/deploy/web"]
)
def test_explain_accepts_kubectl_names(qoslint, arguments):
    result = qoslint("explain", *arguments.split())
    assert result.returncode == 0
    assert result.stdout == qoslint("explain", "Deployment/lab/web").stdout


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("pods -n shpo", "did you mean 'shop'?"),
        ("lint", "did you mean 'check'?"),
        (".", "did you mean 'check .'?"),
        ("version", "did you mean '--version'?"),
        ("check --output out.sarif", "is not FORMAT:FILE"),
        ("report -o json", "takes a file name"),
        ("pod", "did you mean 'pods'?"),
        ("explain tiny-memroy", "did you mean 'tiny-memory'?"),
        ("rank --node 4cpu-8gi", "/4cpu-8gi'?"),
        ("pods -n zzz", "choose from lab"),
        ("pods --qos Burstible", "did you mean 'Burstable'?"),
        ("pods -l a=(b", "invalid label selector"),
        ("rank --cluster prd", "did you mean 'prod'?"),
        ("rank --node m6i.2xlarg", "did you mean 'm6i.2xlarge'?"),
        ("rank --node cpu=8", "memory"),
        ("rank --node memory=lots", "capacity.memory"),
        ("rank --node missing.yaml", "does not exist"),
        ("explain deploy/wbe -n lab", "did you mean 'Deployment/lab/web'?"),
        ("check --select tiny-memroy", "did you mean 'tiny-memory'?"),
        ("check --kube-version 2.0", "--kube-version"),
        ("check --kube-version latest", "--kube-version"),
        ("check --set a=1", "require a chart directory"),
        ("check --exclude *a*a*a*a*b", "wildcards"),
        ("check -qv", "--quiet cannot be used with --verbose"),
    ],
)
def test_bad_input_gives_one_line(qoslint, arguments, message):
    result = qoslint(*arguments.split())
    (line,) = result.stderr.splitlines()
    assert (result.returncode, result.stdout) == (2, "")
    assert message in line
