"""QOS008: changes after which a pod is checked less than before."""

from __future__ import annotations

import json
import re

import pytest

from tests.builders import pod
from tests.cluster.mutation.builders import admission_policy, flow_object
from tests.remote.download.builders import GUARANTEED, chart_files

WEB = {"web/a.yaml": pod("a", GUARANTEED), "web/b.yaml": pod("b", GUARANTEED)}


def application(cluster, path="web"):
    spec = f"source: {{repoURL: 'https://git.example/a', path: {path}}}, "
    spec += f"destination: {{name: {cluster}, namespace: shop}}"
    return flow_object("argoproj.io/v1alpha1", "Application", spec).replace(
        "name: p,", f"name: {cluster},"
    )


@pytest.fixture
def list_losses(history):
    def run(*arguments):
        output = history.run("check", "--since", "HEAD~1", "-o", "json", *arguments).stdout
        return [
            item["message"] for item in json.loads(output)["findings"] if item["rule"] == "QOS008"
        ]

    return run


def test_new_policy_is_one_warning_for_the_unchanged_pods(history, list_losses):
    history.commit(WEB).commit({"platform/policy.yaml": admission_policy("pods")})
    (message,) = list_losses()
    assert message.endswith("check Pod default/a: mutation by MutatingAdmissionPolicy p.")
    assert list_losses("web") == [message]
    history.commit({"web/c.yaml": pod("c")})
    assert list_losses() == []


@pytest.mark.parametrize(
    "files",
    [WEB, chart_files(), {**WEB, "dev.yaml": application("dev")}],
    ids=["manifests", "chart", "shared"],
)
def test_deleted_entry_point(files, history, list_losses):
    history.commit({**files, "prod.yaml": application("prod")}).commit({}, "prod.yaml")
    (message,) = list_losses()
    assert message.endswith(
        "no longer checked in cluster prod, which it reached through prod.yaml."
    )


def test_moved_flux_entry_point(history, list_losses):
    spec = "path: ./web, sourceRef: {kind: GitRepository, name: flux-system}"
    entry = flow_object("kustomize.toolkit.fluxcd.io/v1", "Kustomization", spec)
    history.commit({**WEB, "clusters/prod/web.yaml": entry, "clusters/dev/web.yaml": entry})
    history.commit({"clusters/dev/other.yaml": entry}, "clusters/prod/web.yaml")
    (message,) = list_losses()
    assert "no longer checked in cluster prod" in message


def test_removing_the_manifests_too_is_no_loss(history, list_losses):
    history.commit({**WEB, "prod.yaml": application("prod"), "c.yaml": pod("c")})
    history.commit({}, "prod.yaml", *WEB)
    assert list_losses() == []


def test_cluster_may_drop_a_workload_that_another_runs(history, list_losses):
    dev = {"dev.yaml": application("dev", "next"), "next/a.yaml": WEB["web/a.yaml"]}
    history.commit({**WEB, **dev, "prod.yaml": application("prod")}).commit({}, "web/a.yaml")
    assert list_losses() == []


def test_failed_build_is_not_also_a_loss_of_its_files(history, list_losses):
    resources = "resources: [a.yaml, b.yaml]\n"
    history.commit({**WEB, "web/kustomization.yaml": resources})
    history.commit({"web/kustomization.yaml": resources + "patches: [{path: gone.yaml}]"})
    assert list_losses() == []


def context_object(kind, size):
    specs = {
        "ResourceQuota": f"hard: {{pods: '{size}'}}",
        "LimitRange": f"limits: [{{type: Container, max: {{memory: {size}Gi}}}}]",
    }
    return f"apiVersion: v1\nkind: {kind}\nmetadata: {{name: share}}\nspec: {{{specs[kind]}}}\n"


def deploy_to_prod(name):
    return {f"{name}.yaml": application("prod", name).replace("name: prod,", f"name: {name},", 1)}


def assert_names_both(messages, kind):
    assert len(messages) == 1
    assert re.search(
        f"^{kind} shop/share .* differing definitions in Application .*east and Application .*west",
        messages[0],
    )


@pytest.mark.parametrize("kind", ["ResourceQuota", "LimitRange"])
@pytest.mark.parametrize(
    "elsewhere",
    [{}, {"dev.yaml": application("dev", "west")}],
    ids=["one cluster", "another cluster keeps it"],
)
def test_second_deployer_of_an_object_is_named(history, list_losses, kind, elsewhere):
    west = {"west/a.yaml": WEB["web/a.yaml"], "west/share.yaml": context_object(kind, 8)}
    history.commit(west | deploy_to_prod("west") | elsewhere)
    east = {"east/share.yaml": context_object(kind, 9), **deploy_to_prod("east")}
    history.commit(east | {"west/b.yaml": WEB["web/b.yaml"]})
    assert_names_both(list_losses(), kind)
    assert "delete" not in history.run("check", "--since=HEAD~1").output

    history.commit({"east/share.yaml": context_object(kind, 8)})
    assert "QOS008" not in history.run("check", "--since=HEAD~2").output


@pytest.mark.parametrize("kind", ["ResourceQuota", "LimitRange"])
def test_overlays_that_now_share_a_namespace_are_named(history, list_losses, kind):
    overlay = "resources: [../base]\nnamespace: {}\nlabels: [{{pairs: {{side: {}}}}}]\n"
    files = {
        "base/kustomization.yaml": "resources: [share.yaml]\n",
        "base/share.yaml": context_object(kind, 8),
        "west/kustomization.yaml": overlay.format("shop", "west"),
        "east/kustomization.yaml": overlay.format("bank", "east"),
    }
    history.commit(files | deploy_to_prod("west") | deploy_to_prod("east"))
    history.commit({"east/kustomization.yaml": overlay.format("shop", "east")})
    assert_names_both(list_losses(), kind)


def test_files_are_named_if_one_deployer_has_both_definitions(history, list_losses):
    history.commit({"west/a.yaml": context_object("ResourceQuota", 8)} | deploy_to_prod("west"))
    history.commit({"west/b.yaml": context_object("ResourceQuota", 9)})
    (message,) = list_losses()
    assert message.endswith("differing definitions in west/a.yaml and west/b.yaml.")
