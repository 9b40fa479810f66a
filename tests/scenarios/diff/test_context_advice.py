"""Following the advice about a LimitRange or quota that may be deployed with a pod."""

import json
import re

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from tests.pasting import CONFIG, paste
from tests.scenarios.diff.builders import LOOSE, POD, TIGHT, check
from tests.scenarios.inputs.builders import list_pods

QUOTA = """\
apiVersion: v1
kind: ResourceQuota
metadata: {name: team, namespace: shop}
spec: {hard: {limits.memory: 1Gi}}
"""
SYNC = """\
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: flux-system, namespace: flux-system}
spec: {url: "https://git.example/fleet.git"}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: flux-system, namespace: flux-system}
spec: {path: clusters/%s, sourceRef: {kind: GitRepository, name: flux-system}}
"""


def commit_two_clusters(history, context):
    files = {"bootstrap/shop.yaml": context}
    for name in ("east", "west"):
        files[f"clusters/{name}/flux-system/gotk-sync.yaml"] = SYNC % name
        files[f"clusters/{name}/pods.yaml"] = f"{POD}---\n{POD.replace('api,', 'web,')}"
    history.commit(files)


def find_help(history, rule):
    _, report = check(history)
    [advice] = {item["help"] for item in report["findings"] if item["rule"] == rule}
    return advice


@pytest.mark.parametrize(
    ("text", "kind", "rule", "certain_rule"),
    [(TIGHT, "LimitRange", "QOS216", "QOS203"), (QUOTA, "ResourceQuota", "QOS803", "QOS803")],
    ids=["LimitRange", "quota"],
)
def test_context_of_one_cluster_leaves_the_other_alone(history, text, kind, rule, certain_rule):
    commit_two_clusters(history, text)

    advice = find_help(history, rule)

    assert f"If every cluster gets the {kind}, add `context: [bootstrap/shop.yaml]`" in advice
    assert "only to the clusters that get it" in advice
    assert "metadata.namespace" not in advice

    [setting] = re.findall(r"`(context: .*?)`", advice)
    east = f"{{name: east, paths: [clusters/east], {setting}}}"
    history.commit({".qoslint.yaml": f"clusters: [{east}, {{name: west, paths: [clusters/west]}}]"})

    assert certain_rule in history.run("check", "--cluster=east").stdout
    assert check(history, "--cluster=west", f"--select={rule},{certain_rule}")[1]["findings"] == []


def test_limit_range_without_a_namespace_is_told_to_state_it(history):
    files = {"platform/shop.yaml": TIGHT.replace(", namespace: shop", ""), "apps/pod.yaml": POD}
    history.commit(files)
    assert "Give the LimitRange its `metadata.namespace`." in find_help(history, "QOS216")

    history.commit({"platform/shop.yaml": TIGHT, ".qoslint.yaml": "context: [platform/shop.yaml]"})
    assert "QOS203" in history.run("check").stdout


CPU_QUOTA = QUOTA.replace("limits.memory: 1Gi", "limits.cpu: 4")
CPU_DEFAULTS = """\
apiVersion: v1
kind: LimitRange
metadata: {name: defaults, namespace: shop}
spec: {limits: [{type: Container, default: {cpu: 2}, defaultRequest: {cpu: 10m}}]}
"""
UNLIMITED = """\
apiVersion: v1
kind: Pod
metadata: {name: nightly, namespace: shop}
spec: {containers: [{name: app, image: app, resources: {requests: {memory: 1Gi}}}]}
"""
LIMITED = UNLIMITED.replace("nightly", "web").replace("1Gi}", "1Gi}, limits: {cpu: 1}")
CLAIM = "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, namespace: shop}}"


def build_chart(*objects):
    files = {f"chart/templates/{number}.yaml": text for number, text in enumerate(objects)}
    return files | {
        "chart/Chart.yaml": "{apiVersion: v2, name: shop, version: 1.0.0}",
        CONFIG: "charts: [{path: chart, environments: {prod: {namespace: shop}}}]\n",
    }


def build_overlay(*objects):
    return {
        "overlays/prod/all.yaml": "\n---\n".join(objects),
        "overlays/prod/kustomization.yaml": "resources: [all.yaml]",
    }


def build_manifest(*objects):
    return {"prod/all.yaml": "\n---\n".join(objects)}


def build_directory(*objects):
    return {f"prod/{number}.yaml": text for number, text in enumerate(objects)}


def follow(history, files):
    advice = re.split(" Otherwise| Do the same", find_help(history, "QOS216"))[0]
    history.commit({CONFIG: paste(files.get(CONFIG, ""), advice)})


@pytest.mark.parametrize("build", [build_chart, build_overlay, build_manifest])
def test_source_with_pods_is_listed_under_paths(history, build):
    files = build(CPU_QUOTA, LIMITED) | {"jobs/nightly.yaml": UNLIMITED}
    assert "`context" not in find_help(history.commit(files), "QOS216")

    follow(history, files)

    assert sorted(list_pods(history.repository)["prod"].split()) == ["nightly", "web"]
    assert [rule for rule in list_rules(check(history)[1]) if rule[3] in "28"] == ["QOS802"]


@pytest.mark.parametrize("build", [build_overlay, build_directory])
def test_source_with_a_claim_is_listed_under_paths(history, build):
    history.commit(build(CPU_QUOTA, CLAIM) | {"jobs/nightly.yaml": UNLIMITED})
    assert "`clusters: [{name: prod, paths: [jobs/nightly.yaml, " in find_help(history, "QOS216")


@pytest.mark.parametrize("build", [build_chart, build_overlay, build_manifest, build_directory])
def test_quota_is_tried_with_the_limit_range_of_its_source(history, build):
    history.commit(build(CPU_QUOTA, CPU_DEFAULTS) | {"jobs/nightly.yaml": UNLIMITED})
    assert "QOS216" not in list_rules(check(history)[1])


def test_class_is_named_although_the_quota_beside_it_rejects_the_pod(history):
    high = "{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: a}, value: 9}"
    pod = UNLIMITED.replace("spec: {", "spec: {priorityClassName: a, ")
    history.commit(build_overlay(CPU_QUOTA, high) | {"jobs/nightly.yaml": pod})
    assert list_rules(check(history)[1]) == ["QOS216", "QOS216"]


def test_pod_is_listed_together_with_the_manifests_beside_it(history):
    beside = {"jobs/nightly.yaml": UNLIMITED, "jobs/other.yaml": LIMITED.replace("web", "other")}
    history.commit(build_overlay(CPU_QUOTA, LIMITED) | beside)
    assert "paths: [jobs, overlays/prod]," in find_help(history, "QOS216")


def test_file_with_an_error_is_listed_under_paths(history):
    faulty = CPU_QUOTA.replace("team", "other").replace("limits.cpu: 4", "limits.memory: 1GB")
    history.commit(build_manifest(CPU_QUOTA, faulty) | {"jobs/nightly.yaml": UNLIMITED})
    assert "paths: [jobs/nightly.yaml, prod/all.yaml]" in find_help(history, "QOS216")


def test_standard_input_is_in_no_setting(history):
    history.commit(build_overlay(CPU_QUOTA, LIMITED))
    text = CliRunner().invoke(cli, ["check", "-", "--format=json"], input=UNLIMITED).stdout
    [advice] = (item["help"] for item in json.loads(text)["findings"] if item["rule"] == "QOS216")
    assert "list what deploys each of them" in advice


def test_context_has_each_file_that_was_tried(history):
    small = CPU_QUOTA.replace("cpu: 4", "cpu: 1")
    files = build_directory(small, CPU_DEFAULTS) | {"jobs/nightly.yaml": UNLIMITED}
    _, report = check(history.commit(files))
    [message] = (item["message"] for item in report["findings"] if item["rule"] == "QOS216")
    assert "whether ResourceQuota team" in message
    assert "`context: [prod/0.yaml, prod/1.yaml]`" in find_help(history, "QOS216")


def test_context_is_relative_to_the_configuration_and_extends_its_list(history):
    files = {
        f"k8s/{CONFIG}": "context: [classes.yaml]\n",
        "k8s/classes.yaml": "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}",
        "k8s/prod/quota.yaml": CPU_QUOTA,
        "k8s/jobs/nightly.yaml": UNLIMITED,
    }
    _, report = check(history.commit(files), "k8s")
    [advice] = (item["help"] for item in report["findings"] if item["rule"] == "QOS216")

    config = paste(files[f"k8s/{CONFIG}"], advice.partition(" Otherwise")[0])

    assert "QOS802" in list_rules(check(history.commit({f"k8s/{CONFIG}": config}), "k8s")[1])


def test_workload_beside_the_object_is_told_to_state_its_namespace(history):
    history.commit(build_overlay(CPU_QUOTA, UNLIMITED.replace(", namespace: shop", "")))
    assert find_help(history, "QOS216") == (
        "If the workload is deployed to the namespace shop, state that in its `metadata.namespace`."
    )
    assert "QOS802" in list_rules(check(history.commit(build_overlay(CPU_QUOTA, UNLIMITED)))[1])


RIVALS = {"east/limits.yaml": TIGHT, "west/limits.yaml": LOOSE, "apps/pod.yaml": POD}
LISTED = "context: [east/limits.yaml]\n"


def list_rules(report):
    return [item["rule"] for item in report["findings"] if item["severity"] != "note"]


def list_rival_notices(report):
    return [item["message"] for item in report["notices"] if "applies instead" in item["message"]]


@pytest.mark.parametrize("directory", ["apps", "envs/prod"])
@pytest.mark.parametrize("config", [LISTED, "context: [east]\n"], ids=["file", "directory"])
def test_guessed_rival_of_a_listed_file_is_named(history, directory, config):
    files = {"east/limits.yaml": TIGHT, "west/limits.yaml": LOOSE, f"{directory}/pod.yaml": POD}
    assert list_rules(check(history.commit(files))[1]) == ["QOS216"]

    history.commit({".qoslint.yaml": config})

    for arguments in ([], [directory]):
        status, report = check(history, *arguments)
        assert (status, list_rules(report)) == (0, ["QOS216"])
        [notice] = list_rival_notices(report)
        assert "east/limits.yaml is under `context`, but the one in west/limits.yaml" in notice
    advice = find_help(history, "QOS216")
    assert "If nothing deploys west/limits.yaml, add it to `exclude`" in advice
    assert "`context: " not in advice

    _, report = check(history.commit({".qoslint.yaml": config + "exclude: [west/limits.yaml]"}))
    assert (list_rules(report), list_rival_notices(report)) == (["QOS203"], [])


def test_guessed_rival_still_rejects_a_pod(history):
    swapped = {"east/limits.yaml": LOOSE, "west/limits.yaml": TIGHT, ".qoslint.yaml": LISTED}
    status, report = check(history.commit(RIVALS | swapped))
    assert (status, list_rules(report)) == (1, ["QOS203"])
    assert len(list_rival_notices(report)) == 1


def test_stale_copy_under_context_does_not_block_a_change_to_the_real_file(history):
    small = POD.replace("1Gi", "256Mi")
    copies = {"west/limits.yaml": TIGHT, "apps/pod.yaml": small, ".qoslint.yaml": LISTED}
    history.commit(RIVALS | copies).commit(RIVALS)
    status, report = check(history, "--since=HEAD~1")
    assert (status, list_rules(report)) == (0, ["QOS216"])


@pytest.mark.parametrize(
    "files",
    [
        pytest.param({"west/limits.yaml": LOOSE, "west/pod.yaml": POD}, id="beside the pod"),
        pytest.param(
            {"envs/prod/limits/all.yaml": LOOSE, "envs/prod/web/pod.yaml": POD}, id="environment"
        ),
        pytest.param(
            {"west/limits.yaml": TIGHT, "apps/pod.yaml": POD.replace("1Gi", "256Mi")}, id="copy"
        ),
        pytest.param(
            {"west/limits.yaml": LOOSE, "apps/pod.yaml": POD.replace("shop", "lab")},
            id="other namespace",
        ),
    ],
)
def test_other_definition_that_is_no_guessed_rival_is_not_named(history, files):
    _, report = check(history.commit({"east/limits.yaml": TIGHT, ".qoslint.yaml": LISTED, **files}))
    assert (list_rules(report), list_rival_notices(report)) == ([], [])
