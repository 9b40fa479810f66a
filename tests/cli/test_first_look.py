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


def test_unsupported_target_is_listed_after_the_findings(qoslint, repository):
    repository.write(
        {
            "app.yaml": PLUGIN_APPLICATION,
            "generated/input.txt": "",
            "web.yaml": UNSIZED,
            ".qoslint.yaml": "remotes: {'https://example.com/repo.git': .}",
        }
    )
    headings = re.findall(r"(?m)^(warning \w+|Not checked)", qoslint("check").stdout)
    assert headings == ["warning QOS103", "Not checked"]


def test_advice_for_a_request_holds_with_and_without_usage(qoslint, repository):
    top = "NAMESPACE NAME CPU(cores) MEMORY(bytes)\nshop web-5d8f7c9b6d-x7k2p 10m 200Mi\n"
    repository.write({"web.yaml": UNSIZED, "top.txt": top})
    advice = "Give each container a memory request close to its usage."
    assert advice in qoslint("check").stdout
    output = qoslint("check", "--usage", "top.txt").stdout
    assert advice in output
    assert "warning QOS412" in output


def test_advice_for_guaranteed_is_hidden_if_it_needs_a_new_limit(qoslint, repository):
    limited = REQUESTS.replace("limits: {", "limits: {cpu: 1, ")
    repository.write(
        {"a.yaml": DEPLOYMENT % ("a", REQUESTS), "b.yaml": DEPLOYMENT % ("b", limited)}
    )
    assert "To make it Guaranteed" not in qoslint("explain", "a").stdout
    assert "limits.cpu: <value>" in qoslint("explain", "a", "-v").stdout
    assert "To make it Guaranteed" in qoslint("explain", "b").stdout
    repository.write({".qoslint.yaml": "expect: [{pods: {name: a}, qos: Guaranteed}]"})
    assert "To make it Guaranteed" in qoslint("explain", "a").stdout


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


@pytest.mark.parametrize("command", ["pods", "check -v"])
def test_narrow_pod_table_has_whole_names_and_targets(qoslint, repository, monkeypatch, command):
    name = "a-release-with-a-long-name-and-its-metrics-exporter"
    repository.write(
        {"one/a.yaml": DEPLOYMENT % (name, "{}"), "two/a.yaml": DEPLOYMENT % (name, REQUESTS)}
    )
    monkeypatch.setenv("COLUMNS", "80")
    output = qoslint(*command.split()).stdout
    rows = re.findall(rf"/{name}\n +(\w+) .*\n(?:   .*\n)*  source=(\w+)", output)
    assert rows == [("BestEffort", "one"), ("Burstable", "two")]


@pytest.mark.parametrize("command", ["check -v", "check -v -o concise", "pods -v"])
@pytest.mark.parametrize("count", [2, 5])
def test_verbose_output_names_every_unchecked_file(qoslint, repository, command, count):
    files = [f"a-directory-with-a-long-name/settings-{index}.yaml" for index in range(count)]
    repository.write({"web.yaml": UNSIZED, **dict.fromkeys(files, f"resources: {REQUESTS}")})
    result = qoslint(*command.split())
    output = result.stdout + result.stderr
    assert re.findall(r"(?m)^  - (.*)", output) == files
    assert re.findall(r"--exclude /([^ `]+)", output) == ["a-directory-with-a-long-name/"]


@pytest.mark.slow
@pytest.mark.parametrize("command", ["pods", "rank", "explain web"])
def test_remedies_for_a_render_failure_can_be_followed(qoslint, repository, command):
    repository.write({"web.yaml": UNSIZED, "old/kustomization.yaml": "resources: [gone.yaml]"})
    repository.commit()
    output = " ".join(qoslint(*command.split(), "-v").stderr.split())
    assert "gone.yaml does not exist" in output
    [path] = re.findall(r"`--exclude (.*?)`", output)
    excluded = qoslint("check", "--require-complete", "--exclude", path)
    assert excluded.returncode == 0


def test_explain_names_the_key_of_a_custom_resource_once(qoslint, repository):
    header = "apiVersion: ceph.rook.io/v1\nkind: CephCluster\nmetadata: {name: ceph}\n"
    repository.write(
        {
            "ceph.yaml": header + "spec: {mgr: {count: 1}}",
            "high.yaml": "{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, "
            "metadata: {name: high}, value: 10}",
            "web.yaml": DEPLOYMENT % ("web", "{limits: {memory: 1Gi}}"),
        }
    )
    verbose = qoslint("explain", "ceph:mgr", "-v").stdout
    assert verbose.count("spec.resources.mgr.requests.cpu: <value>") == 1
    assert "a value above 0" in verbose
    assert "spec.priorityClassNames.mgr: <name>" in verbose


@pytest.mark.slow
@pytest.mark.parametrize("path", [".", "overlays/stage"])
def test_explain_says_that_a_base_is_shared(qoslint, repository, path):
    overlay = "{namespace: %s, resources: [../../base]}"
    repository.write(
        {
            "base/kustomization.yaml": "resources: [web.yaml]",
            "base/web.yaml": UNSIZED,
            "overlays/stage/kustomization.yaml": overlay % "stage",
        }
    ).commit()
    result = qoslint("explain", "stage/web", path)
    assert "base/web.yaml" in result.stdout, result.stderr
    assert "shared" not in result.stdout
    repository.write({"overlays/prod/kustomization.yaml": overlay % "prod"})
    output = qoslint("explain", "stage/web", path).stdout
    assert "  in a new patch in overlays/stage/kustomization.yaml, for container " in output
    assert "Use a patch, because an edit of base/web.yaml:" in output
    assert qoslint("explain", "stage/web", path).stdout == output  # with a stored plan
