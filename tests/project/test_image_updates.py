"""A change that only updates images is checked without the rest of its cluster, but no other."""

import json
import subprocess

import pytest

from qoslint.git.revision_tree import RevisionTree
from tests.project import builders
from tests.project.builders import NODE, format_snapshot, tagged_deployment
from tests.project.hook_runs import run_hook

pytestmark = pytest.mark.slow

CONFIG = ".qoslint.yaml"
WEB = "plain/web.yaml"
TEMPLATE = "charts/web/templates/deployment.yaml"
NEW_IMAGE = WEB, "app:v1", "app:v2"
NEW_VALUE = "release/web.yaml", '"tag": "v1"', '"tag": "v2"'
DAEMON = tagged_deployment("agent", memory="1500Mi").replace("Deployment", "DaemonSet")


def build_files(description="nodes"):
    fixed, variable, _ = builders.build_tagged(description)
    return fixed | {file: write("512Mi") for file, write in variable.items()}


def configure_node(**fields):
    return {CONFIG: json.dumps({"nodes": [NODE | fields]})}


def edit_template(old, new):
    assert old in build_files()[TEMPLATE]
    return {TEMPLATE: build_files()[TEMPLATE].replace(old, new)}


@pytest.fixture
def check_edit(repository, monkeypatch):
    """Stage a replacement, and require the verdict of a run that loads everything."""
    monkeypatch.chdir(repository.root)

    def check(files, edit, *arguments):
        repository.write(files).commit()
        subprocess.run(["git", "remote", "add", "origin", builders.URL], check=True)
        file, old, new = edit
        assert old in files[file]
        repository.write({file: files[file].replace(old, new)})
        subprocess.run(["git", "add", "--all"], check=True)
        cold = run_hook(*arguments)
        assert cold.verdict == run_hook(*arguments, loads_everything=True).verdict
        assert run_hook(*arguments) == cold
        return cold

    return check


@pytest.mark.parametrize("description", ["nodes", "complete", "snapshot"])
@pytest.mark.parametrize(
    "edit", [NEW_IMAGE, NEW_VALUE, ("built/kustomization.yaml", "v1", "v2")], ids=lambda i: i[0]
)
def test_new_tag_selects_only_its_pod(check_edit, description, edit):
    run = check_edit(build_files(description), edit)
    assert run.is_image_update
    assert run.text.startswith("1 pod")


@pytest.mark.parametrize(
    "edit",
    [
        (WEB, "app:v1", "registry.k8s.io/pause:3.10"),
        (WEB, "app:v1", "redis:7"),
        (WEB, "app:v1", '""'),
        (WEB, "app:v1", "app:v2 # qoslint: ignore[QOS801] too large"),
        (WEB, "memory: 512Mi", 'memory: "512Mi"'),
        (WEB, "memory: 512Mi", "memory: 513Mi"),
        (WEB, "spec:\n  selector", "spec:\n  replicas: 9\n  selector"),
    ],
    ids=lambda edit: edit[2],
)
def test_other_edit_loads_the_cluster(check_edit, edit):
    assert not check_edit(build_files(), edit).is_image_update


IS_NEW = '{{ if eq .Values.tag "v2" }}'


@pytest.mark.parametrize(
    "files",
    [
        edit_template(
            "spec:\n  sel", f"spec:\n  replicas: {IS_NEW}9{{{{ else }}}}1{{{{ end }}}}\n  sel"
        ),
        edit_template("    spec:\n", f"    spec:\n      {IS_NEW}hostNetwork: true{{{{ end }}}}\n"),
        edit_template("app.kubernetes.io/version", "tier"),
        configure_node(pods=[{"labels": {"app.kubernetes.io/version": "v2"}}]),
        {"charts/web/templates/more.yaml": f"{IS_NEW}\n{tagged_deployment('more')}{{{{ end }}}}"},
        {"charts/web/templates/fail.yaml": f'{IS_NEW}{{{{ fail "no" }}}}{{{{ end }}}}'},
    ],
    ids=["replicas", "host network", "label", "selected label", "workload", "failure"],
)
def test_tag_that_changes_more_than_images_loads_the_cluster(check_edit, files):
    assert not check_edit(build_files() | files, NEW_VALUE).is_image_update


def test_version_label_that_an_affinity_selects_loads_the_cluster(check_edit):
    selector = {"matchLabels": {"app.kubernetes.io/version": "v2"}}
    term = {"topologyKey": "kubernetes.io/hostname", "labelSelector": selector}
    affinity = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    template = build_files()[TEMPLATE].replace("spec:\n  sel", "spec:\n  replicas: 3\n  sel")
    template = template.replace(
        "    spec:\n", f"    spec:\n      affinity: {json.dumps(affinity)}\n"
    )
    files = build_files() | configure_node(maxCount=2) | {TEMPLATE: template}
    run = check_edit(files, NEW_VALUE)
    assert (run.status, run.rules) == (1, ["QOS815"])


def test_policy_that_reads_the_image_gives_the_same_verdict(check_edit):
    container = {"(image)": "app:v2", "resources": {"requests": {"cpu": "9"}}}
    rule = {
        "name": "larger",
        "match": {"any": [{"resources": {"kinds": ["Pod"]}}]},
        "mutate": {"patchStrategicMerge": {"spec": {"containers": [container]}}},
    }
    policy = builders.dump_object("kyverno.io/v1", "ClusterPolicy", "p", "", spec={"rules": [rule]})
    check_edit(build_files() | {"other/policy.yaml": policy}, NEW_IMAGE)


def test_old_error_on_the_line_of_the_image_fails_the_change(check_edit):
    one_line = "      - {image: 'app:v1', name: app, resources: {requests: {memory: 1Gi}}}\n"
    web = tagged_deployment("plain").partition("      - image")[0] + one_line
    run = check_edit(build_files() | {WEB: web, "other/agent.yaml": DAEMON}, NEW_IMAGE)
    assert (run.status, run.rules) == (1, ["QOS801"])


def test_old_error_beside_the_image_stays_hidden(check_edit):
    run = check_edit(build_files() | {"other/agent.yaml": DAEMON}, NEW_IMAGE)
    assert (run.is_image_update, run.findings) == (True, [])


@pytest.mark.parametrize(
    "files",
    [
        configure_node(taints=[{"key": "gpu", "effect": "NoSchedule"}]),
        configure_node(maxPods=1) | {"other/agent.yaml": DAEMON.replace("1500Mi", "1Mi")},
    ],
    ids=["no node", "no slot"],
)
def test_old_finding_that_spans_the_image_is_reported(check_edit, files):
    assert check_edit(build_files() | files, NEW_IMAGE).rules == ["QOS801"]


def test_old_finding_of_an_injected_container_is_reported(check_edit):
    sidecar = "      annotations: {sidecar.istio.io/proxyMemoryLimit: 9Gi}\n      labels:\n"
    sidecar += "        sidecar.istio.io/inject: 'true'\n"
    files = build_files() | {CONFIG: json.dumps({"nodes": [NODE], "injectors": ["istio"]})}
    files[WEB] = files[WEB].replace("      labels:\n", sidecar)
    assert check_edit(files, NEW_IMAGE).rules == ["QOS801"]


def test_quota_of_a_snapshot_counts_the_unchanged_pods(check_edit):
    quota = builders.dump_object("v1", "ResourceQuota", "q", "shop", spec={"hard": {"pods": "3"}})
    record = builders.dump_object(
        "qoslint.dev/v1", "RecordedWorkload", "db", "shop", of="StatefulSet", pods=2, each={}
    )
    snapshot = {"qoslint-snapshot.yaml": format_snapshot({}, *map(json.loads, (quota, record)))}
    run = check_edit(build_files("snapshot") | snapshot, NEW_IMAGE)
    assert run.is_image_update
    assert run.text.startswith("4 pods")


@pytest.mark.parametrize("description", ["nodes", "complete", "snapshot"])
@pytest.mark.parametrize(
    "broken",
    [
        {"other/kustomization.yaml": "resources: [missing.yaml, limits.yaml]\n"},
        {"other/limits.yaml": "apiVersion: v1\nkind: LimitRange\nmetadata: {namespace: lab\n"},
        {"draft/limits.yaml": "apiVersion: v1\nkind: LimitRange\nmetadata: {namespace: lab\n"},
    ],
    ids=["build", "deployed file", "plain file"],
)
def test_failure_of_an_unchanged_target_still_counts(check_edit, description, broken):
    files = {
        WEB: tagged_deployment("plain", "app:v1", priorityClassName="unknown"),
        "other/limits.yaml": builders.limit_range("9Gi").replace("shop", "lab"),
    }
    check_edit(build_files(description) | files | broken, NEW_IMAGE)


def test_suppression_of_a_rule_that_is_left_out_does_not_look_unused(check_edit):
    comment = "memory: 512Mi # qoslint: ignore[QOS801] the nodes will grow"
    files = build_files() | {"other/agent.yaml": DAEMON}
    files[WEB] = files[WEB].replace("memory: 512Mi", comment)
    run = check_edit(files, NEW_IMAGE)
    assert (run.is_image_update, run.findings) == (True, [])


@pytest.mark.parametrize(
    "option",
    ["--format=json", "--format=markdown", "-v", "--require-complete", "--cluster=prod", "plain"],
)
def test_output_or_option_that_needs_the_cluster_gets_it(check_edit, option):
    assert not check_edit(build_files(), NEW_IMAGE, option).is_image_update


def test_trusted_configuration_can_load_less_too(check_edit):
    assert check_edit(build_files(), NEW_IMAGE, "--config-from=HEAD").is_image_update


KUBELET = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nmaxPods: 50\n"


@pytest.mark.parametrize(
    ("config", "options", "writes_all"),
    [
        ({"nodes": [NODE | {"kubeletConfig": "ops/kubelet.yaml"}]}, [], False),
        ({"nodes": ["ops/node.yaml"]}, [], False),
        ({"nodes": ["ops/tuned.yaml"]}, [], True),
        ({"snapshot": "ops/live.yaml"}, [], False),
        ({"clusters": [{"name": "prod", "paths": ["./plain/"], "nodes": [NODE]}]}, [], False),
        ({"clusters": [{"each": "clusters/*"}]}, [], True),
        ({}, ["--snapshot=ops/live.yaml", "--node=eks/m6i.xlarge"], False),
        ({}, ["--node=ops/tuned.yaml"], True),
    ],
)
def test_revisions_are_written_only_as_far_as_the_configuration_reads_them(
    check_edit, monkeypatch, config, options, writes_all
):
    written, extract_all = [], RevisionTree.extract_all
    monkeypatch.setattr(RevisionTree, "extract_all", lambda tree: written.append(extract_all(tree)))
    files = {
        CONFIG: json.dumps(config),
        "ops/kubelet.yaml": KUBELET,
        "ops/node.yaml": json.dumps(NODE),
        "ops/tuned.yaml": json.dumps(NODE | {"kubeletConfig": "kubelet.yaml"}),
        "ops/live.yaml": format_snapshot({"plain": "1Mi"}),
    }
    assert check_edit(build_files() | files, NEW_IMAGE, *options).status == 0
    assert bool(written) == writes_all
