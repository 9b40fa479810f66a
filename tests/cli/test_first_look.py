"""What a new user sees: the width and order of the output, and advice that can be followed."""

import json
import re

import pytest

DEPLOYMENT = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: %s, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: [{name: app, image: web, resources: %s}]
"""
UNSIZED = DEPLOYMENT % ("web", "{}")
REQUESTS = "{requests: {cpu: 100m, memory: 64Mi}, limits: {memory: 128Mi}}"
CHART = "{apiVersion: v2, name: web, version: 1.0.0}"
PLUGIN_APPLICATION = """\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: generated, namespace: argocd}
spec:
  destination: {server: https://kubernetes.default.svc, namespace: shop}
  source: {repoURL: https://example.com/repo.git, path: generated, plugin: {name: custom}}
"""


@pytest.mark.parametrize(
    "command", ["check", "check -v", "pods", "pods -v", "rank", "explain web", "clusters"]
)
def test_columns_variable_sets_the_width_of_a_pipe(qoslint, repository, monkeypatch, command):
    name = "a-release-with-a-long-name-and-its-metrics-exporter"
    repository.write(
        {"dev/web.yaml": UNSIZED, "prod/b.yaml": DEPLOYMENT % (name, REQUESTS), "a.jsonnet": ""}
    )
    monkeypatch.setenv("COLUMNS", "72")
    result = qoslint(*command.split())
    lines = (result.stdout + result.stderr).splitlines()
    prose = [line for line in lines if not re.match(r" *\d* \| ", line)]  # Source is not wrapped.
    assert 50 < max(map(len, prose)) <= 72


@pytest.mark.parametrize("columns", ["", "0", "-1", "wide"])
def test_invalid_columns_variable_is_ignored(qoslint, repository, monkeypatch, columns):
    repository.write({"web.yaml": UNSIZED})
    expected = qoslint("check").stdout
    monkeypatch.setenv("COLUMNS", columns)
    assert qoslint("check").stdout == expected


def test_findings_about_pods_precede_unsupported_targets(qoslint, repository):
    repository.write(
        {
            "app.yaml": PLUGIN_APPLICATION,
            "generated/input.txt": "",
            "web.yaml": UNSIZED,
            ".qoslint.yaml": "remotes: {'https://example.com/repo.git': .}",
        }
    )
    assert re.findall(r"(?m)^warning (\w+)", qoslint("check").stdout) == ["QOS103", "QOS901"]


def test_advice_does_not_ask_for_usage_that_was_given(qoslint, repository):
    top = "NAMESPACE NAME CPU(cores) MEMORY(bytes)\nshop web-5d8f7c9b6d-x7k2p 10m 200Mi\n"
    repository.write({"web.yaml": UNSIZED, "top.txt": top})
    assert "--usage FILE" in qoslint("check").stdout
    output = qoslint("check", "--usage", "top.txt").stdout
    assert "--usage" not in output
    assert "QOS412 gives the number" in output
    assert "warning QOS412" in output


def test_advice_for_guaranteed_warns_of_a_new_limit(qoslint, repository):
    limited = REQUESTS.replace("limits: {", "limits: {cpu: 1, ")
    repository.write(
        {"a.yaml": DEPLOYMENT % ("a", REQUESTS), "b.yaml": DEPLOYMENT % ("b", limited)}
    )
    assert "throttled" in qoslint("explain", "a").stdout
    assert "throttled" not in qoslint("explain", "b").stdout


def test_clusters_lists_directories_of_plain_manifests(qoslint, repository):
    files = {"shop/a.yaml": "a", "shop/b.yaml": "b", "tools/c.yaml": "c"}
    repository.write({file: DEPLOYMENT % (name, "{}") for file, name in files.items()})
    [cluster] = json.loads(qoslint("clusters", "--format", "json").stdout)["clusters"]
    assert [target["name"] for target in cluster["targets"]] == ["shop", "tools"]


@pytest.mark.slow
def test_pods_names_the_manifest_in_a_kustomization(qoslint, repository):
    repository.write({"kustomization.yaml": "resources: [web/a.yaml]", "web/a.yaml": UNSIZED})
    [pod] = json.loads(qoslint("pods", "-o", "json").stdout)["pods"]
    assert pod["file"] == "web/a.yaml"


@pytest.mark.slow
@pytest.mark.parametrize("file", ["web/values-prod.yaml", "web/live/prod/values-prod.yaml"])
def test_encrypted_values_are_listed_until_they_are_unlocked(qoslint, repository, file):
    template = DEPLOYMENT % ("web", "{{ toJson .Values.resources }}")
    repository.write(
        {
            "web/Chart.yaml": CHART,
            "web/values.yaml": "resources: {}",
            "web/templates/web.yaml": template,
            file: "\0GITCRYPT\0data",
        }
    )
    result = qoslint("check", "--require-complete")
    assert result.returncode == 1
    assert f"Not checked: {file} (encrypted with git-crypt)" in result.stdout
    assert "git-crypt unlock" in result.stdout

    repository.write({file: f"resources: {REQUESTS}"})
    [pod] = json.loads(qoslint("pods", "-o", "json").stdout)["pods"]
    assert (pod["cluster"], pod["qos"]) == ("prod", "Burstable")
