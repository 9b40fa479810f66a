"""Pasting a preset's amounts where the help says changes no other environment."""

import json
import re

import pytest

from tests.cli.releases import Release, print_value, read_amounts_to_keep

MINIMUM = {
    "kind": "LimitRange",
    "spec": {"limits": [{"type": "Container", "min": {"memory": "256Mi"}}]},
}
SIZES = "(dict `nano` `128Mi` `micro` `200Mi` `large` `3Gi`)"
PRESET = f"(dict `requests` (dict `cpu` `100m` `memory` (get {SIZES} .Values.size)))"
SHARED = {"size": "nano", "server": {"resources": {}}}
LARGE = {"store": {"size": "large"}}
UMBRELLA = {"chart/values-dev.yaml": "store: {log: debug}", "chart/values-prod.yaml": str(LARGE)}
UNSURE = "in values that no other environment uses"


def write_release(**spec):
    metadata = {"name": "store", "namespace": "shop"}
    api = "helm.toolkit.fluxcd.io/v2"
    return json.dumps(
        {"apiVersion": api, "kind": "HelmRelease", "metadata": metadata, "spec": spec}
    )


def write_overlay(values, base="../base"):
    return json.dumps({"resources": [base], "patches": [{"patch": write_release(values=values)}]})


SOURCE = {"kind": "GitRepository", "name": "flux-system", "namespace": "flux-system"}
KUSTOMIZATION = f"""\
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {{name: apps, namespace: flux-system}}
spec: {{path: ./apps/%s, sourceRef: {SOURCE}}}
"""
CHART = {"spec": {"chart": "./chart", "sourceRef": SOURCE}}
ON_DEV = {"apps/prod/kustomization.yaml": write_overlay(LARGE, "../dev")}
FLUX = {
    "apps/base/kustomization.yaml": "resources: [release.yaml]",
    "apps/base/release.yaml": write_release(chart=CHART, values={"store": SHARED}),
    "apps/dev/kustomization.yaml": write_overlay({"log": "debug"}),
    "apps/prod/kustomization.yaml": write_overlay(LARGE),
    "clusters/dev/apps.yaml": KUSTOMIZATION % "dev",
    "clusters/prod/apps.yaml": KUSTOMIZATION % "prod",
}


@pytest.fixture(autouse=True)
def chart(repository):
    """Write a chart whose preset has too little memory for its LimitRange."""
    directory = type(repository)(repository.root / "chart")
    server = print_value("server.resources", PRESET)
    Release(directory, "{requests: {memory: 1Gi}}", server, SHARED).add_policy(MINIMUM)


def list_requests(repository):
    return {
        cluster["name"]: pod["containers"][-1]["requests"]
        for cluster in repository.facts()["clusters"]
        for pod in cluster["pods"]
        if "containers" in pod
    }


def read_destination(finding):
    return re.search(r"so make the edit in (.*?)\.(?: |$)", finding["help"])[1]


@pytest.mark.parametrize("files", [UMBRELLA, FLUX], ids=["umbrella chart", "Flux overlays"])
def test_following_the_advice_for_dev_leaves_production_unchanged(repository, findings, files):
    before = list_requests(repository.write(files).commit())
    [finding] = findings({}, rule="QOS203")
    [selected] = findings({}, "--cluster=dev", rule="QOS203")

    listed = read_amounts_to_keep(finding["help"])
    requests = {key.rpartition(".")[2]: listed[key] for key in listed} | {"memory": "256Mi"}
    values = {"store": {"server": {"resources": {"requests": requests}}}}
    path = read_destination(finding).removeprefix("the overlay ")
    if path.endswith(".yaml"):
        repository.write({path: json.dumps(values)})
    else:
        repository.write({f"{path}/kustomization.yaml": write_overlay(values)})

    assert selected["help"] == finding["help"]
    assert findings({}, rule="QOS203") == []
    after = list_requests(repository)
    assert after == {"prod": before["prod"], "dev": {"cpu": "100m", "memory": "256Mi"}}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "advice"),
    [
        (UMBRELLA | {"chart/values-prod.yaml": "store: {log: info}"}, "and limits. For"),
        (UMBRELLA | {"chart/values-dev.yaml": str({"store": SHARED})}, "and limits. For"),
        (
            UMBRELLA | {"chart/values-prod.yaml": "store: {size: micro}"},
            "in chart/values-dev.yaml and chart/values-prod.yaml.",
        ),
        (UMBRELLA | {"chart/values-dev-eu.yaml": str(LARGE)}, UNSURE),
        (FLUX | {"apps/prod/kustomization.yaml": write_overlay({})}, "and limits. For"),
        (
            FLUX | ON_DEV | {"apps/base/release.yaml": write_release(chart=CHART)},
            "in values that only dev uses.",
        ),
        (
            FLUX | ON_DEV,
            "in values that only dev uses.",
        ),
        (
            FLUX
            | {"apps/prod/kustomization.yaml": "{resources: [../base], patches: [{patch: x}]}"},
            "in the overlay apps/dev.",
        ),
    ],
    ids=[
        "all values files have the finding",
        "it points at dev's own file",
        "the lists differ",
        "a file may be layered on dev's",
        "all overlays have the finding",
        "production builds on dev, and the chart has the values",
        "production builds on dev",
        "production does not build",
    ],
)
def test_advice_depends_on_the_other_readers(repository, findings, files, advice):
    repository.write(files).commit()
    [finding] = findings({}, rule="QOS203")
    assert advice in finding["help"]


@pytest.mark.slow
def test_a_single_release_does_not_show_that_nothing_is_shared(repository, findings):
    repository.write(UMBRELLA).commit()
    [finding] = findings({}, "chart", "-f", "chart/values-dev.yaml", rule="QOS203")
    assert UNSURE in finding["help"]
