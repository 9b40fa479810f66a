"""Options that replace or extend the configuration."""

import json

import pytest

from qoslint.cli.main import cli
from tests.builders import format_pod

POD = format_pod("web", limits="memory: 1Gi")


def list_pods(result, key="name"):
    assert result.returncode == 0, result.stderr
    return [pod[key] for pod in json.loads(result.stdout)["pods"]]


@pytest.mark.parametrize(
    "node", ["eks/m5.large", "M5.large", "cpu=2,memory=8Gi", "app/n.yaml", "n.yaml"]
)
@pytest.mark.parametrize("command", ["check", "rank", "nodes", "simulate", "explain web", "facts"])
def test_node_needs_no_config(qoslint, repository, command, node):
    profile = "{name: own-profile, capacity: {cpu: 2, memory: 8Gi}}"
    pod = format_pod("web", limits="memory: 9Gi") if command == "check" else POD
    repository.write({"app/pod.yaml": pod, "app/n.yaml": profile, "n.yaml": profile})
    result = qoslint(*command.split(), "app", "--node", node, "-o", "json")
    assert result.returncode != 2, result.stderr
    assert ("own-profile" if node.endswith("yaml") else node.lower()) in result.stdout.lower()
    assert ('"rule": "QOS801"' in result.stdout) is (command == "check")


def require_pool(operator):
    term = f"{{matchExpressions: [{{key: pool, operator: {operator}, values: [large]}}]}}"
    required = f"requiredDuringSchedulingIgnoredDuringExecution: {{nodeSelectorTerms: [{term}]}}"
    return {"affinity": f"{{nodeAffinity: {{{required}}}}}"}


POOL = {"nodeSelector": "{pool: large}"}


@pytest.mark.parametrize("placement", [POOL, require_pool("In")], ids=["selector", "affinity"])
def test_pod_that_selects_a_pool_may_have_larger_nodes_than_the_option(findings, placement):
    files = {"pod.yaml": format_pod("web", limits="memory: 64Gi", **placement)}
    [finding] = findings(files, "--node=eks/m6i.large", rule="QOS801")
    assert finding["severity"] == "warning"
    assert "may not fit on any node" in finding["message"]
    assert finding["help"].startswith("If the pool that it selects has other nodes, add them")


@pytest.mark.parametrize(
    ("node", "placement"),
    [
        ("eks/m6i.large", {}),
        ("eks/m6i.large", require_pool("NotIn")),
        ("eks/m6i.large", {"nodeSelector": "{kubernetes.io/os: linux}"}),
        ("node.yaml", POOL),
    ],
    ids=["no selector", "avoids a pool", "known label", "declared pool"],
)
def test_pod_that_is_too_large_for_its_own_node_is_an_error(findings, node, placement):
    files = {
        "app/pod.yaml": format_pod("web", limits="memory: 64Gi", **placement),
        "node.yaml": "{extends: eks/m6i.large, labels: {pool: large}}",
    }
    [finding] = findings(files, "app", f"--node={node}", rule="QOS801")
    assert finding["severity"] == "error"
    assert finding["help"].startswith("Lower the request")


def test_node_replaces_configured_profiles(qoslint, repository):
    config = "nodes: [eks/m5.large, {name: small, capacity: {memory: 2Gi}}]"
    repository.write({"pod.yaml": POD, ".qoslint.yaml": config})
    result = qoslint("pods", "-ojson", "--node", "small", "--node", "memory=4Gi")
    assert list_pods(result, "minOomScoreAdj") + list_pods(result, "maxOomScoreAdj") == [500, 750]
    assert "m5.large" not in result.stderr


@pytest.mark.parametrize(
    "config", [{}, {".qoslint.yaml": "clusters: [{name: a, paths: [.], kubernetes: '1.35'}]"}]
)
def test_kube_version(qoslint, repository, config):
    repository.write({"pod.yaml": POD, **config})
    (cluster,) = json.loads(qoslint("facts", "--kube-version", "v1.33.2").stdout)["clusters"]
    assert cluster["kubernetes"] == "1.33"


@pytest.mark.parametrize(("version", "nearest"), [("1.29", "1.31"), ("1.38", "1.37")])
@pytest.mark.parametrize(
    ("config", "arguments"),
    [
        ("{}", "--kube-version VERSION"),
        ("{kubernetes: 'VERSION', featureGates: {KMSv2: false}}", "--node m6i.large"),
        ("nodes: [{name: a, version: 'VERSION', capacity: {memory: 8Gi, cpu: 2}}]", ""),
        ("{}", "--node node.yaml"),
    ],
)
def test_unsupported_version_uses_the_nearest(
    qoslint, repository, config, arguments, version, nearest
):
    node = f"{{name: b, version: v{version}.4, capacity: {{memory: 8Gi, cpu: 2}}}}"
    config = config.replace("VERSION", version)
    repository.write({"pod.yaml": POD, ".qoslint.yaml": config, "node.yaml": node})
    result = qoslint("check", *arguments.replace("VERSION", version).split())
    assert result.returncode == 0
    notice = f"Kubernetes {version} is not modeled; using the nearest, {nearest}."
    assert result.stdout.count(notice) == 1


@pytest.mark.slow
def test_charts_are_rendered_for_the_stated_version(qoslint, repository):
    chart = "{apiVersion: v2, name: web, version: 1.0.0, kubeVersion: <1.30.0-0}"
    repository.write({"web/Chart.yaml": chart, "web/templates/pod.yaml": POD})
    assert len(json.loads(qoslint("pods", "-o", "json", "--kube-version=1.29").stdout)["pods"]) == 1


@pytest.mark.parametrize(
    ("config", "arguments", "expected"),
    [
        ("[old]", "", "a"),
        ("[/old]", "", "a c"),
        ("['*.yaml', '!b.yaml']", "", "b"),
        ("[a.yaml]", "--exclude ./new/old/", "b"),
        ("[old/]", "old", "b"),
    ],
)
def test_exclude_in_subdirectory(qoslint, repository, config, arguments, expected):
    files = {
        f"k8s/{path}.yaml": format_pod(path[-1], limits="memory: 1Gi")
        for path in ("a", "old/b", "new/old/c")
    }
    repository.write({**files, ".git/HEAD": "", "k8s/.qoslint.yaml": f"exclude: {config}"})
    result = qoslint("pods", "-ojson", *arguments.split(), cwd=repository.root / "k8s")
    assert list_pods(result) == expected.split()


def test_named_file_is_checked_although_excluded(qoslint, repository):
    repository.write(
        {"a.yaml": format_pod("web", limits="memory: 5m"), ".qoslint.yaml": "exclude: [a.yaml]"}
    )
    assert qoslint("check", "a.yaml").returncode == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    "extra",
    [
        {},  # The chart is the root, so the values file is outside the project.
        {".git/HEAD": "", ".qoslint.yaml": "clusters: [{name: a, paths: [prod.yaml]}]"},
    ],
)
def test_chart_values(qoslint, repository, extra):
    repository.write(
        {
            "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
            "web/values.yaml": "parts: [web]\nmemory: 1Gi\n",
            "web/templates/pod.yaml": format_pod(
                '{{ join "-" .Values.parts }}', limits="memory: '{{ .Values.memory }}'"
            ),
            "prod.yaml": "# production\nmemory: 500m\n",
            **extra,
        }
    )
    arguments = ("web", "-f", "prod.yaml", "--set", "parts={a,b},memory=2Gi")
    result = qoslint("pods", *arguments, "-ojson")
    assert list_pods(result) + list_pods(result, "memoryRequest") == ["a-b", "2Gi"]
    assert list_pods(qoslint("pods", *arguments, "-ojson", "-n", "shop"), "namespace") == ["shop"]
    assert "memory: 2Gi" in qoslint("check", *arguments, "--show-config").stdout
    assert "prod.yaml:2:9" in qoslint("check", "web", "-f", "prod.yaml").stdout
    assert qoslint("check", "web", "--set", "memory=5m").returncode == 1
    assert "is not KEY=VALUE" in qoslint("check", "web", "--set", "memory").stderr


def test_statistics_and_rule_names(qoslint, repository):
    repository.write({f"{name}.yaml": format_pod(name, limits="memory: 500m") for name in "ab"})
    result = qoslint("check", "--statistics", "--select", "tiny-memory")
    assert result.returncode == 1
    assert result.stdout.splitlines()[1].split() == ["2", "QOS701", "error", "tiny-memory"]
    assert "QOS701" not in qoslint("check", "--ignore", "tiny-memory").stdout


def test_output_and_format_combine(qoslint, repository):
    root = repository.write({"app/a.yaml": POD}).root
    printed = qoslint("check", "app", "-o", "json", "--output", "json:report").stdout
    assert (
        printed
        == (root / "report").read_text()
        == qoslint("check", "app", "--output", "json").stdout
    )


@pytest.mark.slow
def test_configured_baseline(qoslint, repository):
    repository.write(
        {"a.yaml": format_pod("a", limits="memory: 500m"), ".qoslint.yaml": "baseline: known.json"}
    )
    assert qoslint("check").returncode == 1
    qoslint("check", "--write-baseline", "known.json")
    assert qoslint("check", "--require-current-baseline").returncode == 0

    repository.commit().write({"b.yaml": format_pod("b", limits="memory: 500m")})
    (repository.root / "known.json").unlink()
    qoslint("check", "--write-baseline", "known.json")
    result = qoslint("check", "--since", "HEAD")
    assert (result.returncode, "QOS007" in result.stdout) == (0, True)
    assert qoslint("check", "--since", "HEAD", "--config-from", "HEAD").returncode == 1


def test_configured_baseline_stays_in_project(qoslint, repository):
    repository.write({"a.yaml": POD, ".qoslint.yaml": "baseline: ../known.json"})
    result = qoslint("check")
    assert (result.returncode, ".qoslint.yaml:1: baseline" in result.stderr) == (2, True)


def test_help_is_grouped_and_complete(qoslint, monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")
    assert "..." not in qoslint("--help").stdout.partition("Commands:")[2]
    assert "\nRules:\n  --preset" in qoslint("check", "--help").stdout
    for name in cli.list_commands(None):
        text = qoslint(name, "--help").stdout
        assert max(map(len, text.splitlines())) <= 80, name
        for param in cli.get_command(None, name).params:
            assert param.param_type_name == "argument" or (param.help and param.opts[0] in text)


def test_short_help_of_check_fits_on_one_screen(qoslint, monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")
    short, full = (qoslint("check", flag).stdout for flag in ("-h", "--help"))
    assert len(short.splitlines()) < 24
    assert "--since REF" in short
    assert "--allow-host" not in short
    assert "--allow-host" in full
