"""Golden tests of the config that `qoslint init` generates.

To update: run `QOSLINT_UPDATE_GOLDENS=1 pytest -m golden` and review the diff.
"""

import os
import re
import shutil
from pathlib import Path

import pytest

from qoslint.api import Project
from qoslint.core import schema
from qoslint.project.init.generator import generate_config
from qoslint.project.run_spec import RunSpec
from qoslint.source.document import load_yaml
from tests.project.init.builders import (
    application,
    chart,
    flux_kustomization,
    kustomization,
    limit_range,
    limited_deployment,
    make_config,
    overlays,
)

HERE = Path(__file__).parent
EXAMPLES = HERE.parents[2] / "examples"


def flux_bootstrap(path):
    return f"""\
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {{name: flux-system, namespace: flux-system}}
spec: {{interval: 5m, url: "ssh://git@git.example/shop/deploy", ref: {{branch: main}}}}
---
{flux_kustomization("flux-system", path)}"""


def exported_limit_range(namespace):
    return f"""\
apiVersion: v1
kind: List
items:
  - apiVersion: v1
    kind: LimitRange
    metadata: {{name: defaults, namespace: {namespace}, uid: 6a1b}}
    spec: {{limits: [{{type: Container, default: {{memory: 1Gi}}}}]}}
"""


CLUSTER = """\
apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: shop, region: eu-west-1, version: "1.34"}
managedNodeGroups:
  - {name: workers, instanceType: m5.large}
  - {name: big, instanceType: x9.mega, kubeletExtraConfig: {maxPods: 20}}
"""
REPOSITORIES = {
    "app-of-apps": {
        "clusters/eu/root.yaml": application("root", "clusters/eu/apps"),
        "clusters/eu/apps/web.yaml": application("web", "apps/web/eu"),
        "clusters/us/root.yaml": application("root", "clusters/us/apps"),
        "clusters/us/apps/web.yaml": application("web", "apps/web/us"),
        "apps/web/eu/web.yaml": limited_deployment("web"),
        "apps/web/us/web.yaml": limited_deployment("web", memory="128Mi"),
    },
    "destinations": {
        "argo/eu/web.yaml": application("web-eu", "apps/web/eu", "name: eu"),
        "argo/us.yaml": application("web-us", "apps/web/us", 'server: "https://us.example:6443"'),
        "apps/web/eu/web.yaml": limited_deployment("web"),
        "apps/web/us/web.yaml": limited_deployment("web", memory="128Mi"),
        "tools/debug.yaml": limited_deployment("debug"),
    },
    "destinations-of-one-root": {
        "argo/root.yaml": application("root", "argo/apps"),
        "argo/apps/web-eu.yaml": application("web-eu", "apps/web/eu", "name: eu"),
        "argo/apps/web-us.yaml": application("web-us", "apps/web/us", "name: us"),
        "apps/web/eu/web.yaml": limited_deployment("web"),
        "apps/web/us/web.yaml": limited_deployment("web", memory="128Mi"),
    },
    "flux": {
        "clusters/prod/flux-system/sync.yaml": flux_bootstrap("clusters/prod"),
        "clusters/prod/web.yaml": flux_kustomization("web", "apps/prod"),
        "clusters/dev/flux-system/sync.yaml": flux_bootstrap("clusters/dev"),
        "clusters/dev/web.yaml": flux_kustomization("web", "apps/dev"),
        "apps/base/web.yaml": limited_deployment("web"),
        "apps/base/kustomization.yaml": kustomization("web.yaml"),
        "apps/prod/kustomization.yaml": kustomization("../base", memory="128Mi"),
        "apps/dev/kustomization.yaml": kustomization("../base"),
    },
    # Hints that match one cluster by name, apply to all, or cannot be assigned.
    "flux-and-machines": {
        "clusters/prod/flux-system/sync.yaml": flux_bootstrap("clusters/prod"),
        "clusters/prod/api.yaml": limited_deployment("api"),
        "clusters/dev/flux-system/sync.yaml": flux_bootstrap("clusters/dev"),
        "clusters/dev/api.yaml": limited_deployment("api", memory="32Mi"),
        "exported/prod.yaml": exported_limit_range("shop"),
        "exported/limits.yaml": exported_limit_range("batch"),
        "infra/prod.yaml": CLUSTER,
        "infra/dev/talconfig.yaml": "kubernetesVersion: v1.35.2\n",
        "infra/shared.yaml": "name: shared\ncapacity: {memory: 4Gi}\n",
    },
    "overlays": {**overlays(), "monitoring/agent.yaml": limited_deployment("agent", "monitoring")},
    "plain": {
        "k8s/api.yaml": limited_deployment("api"),
        "k8s/limits.yaml": limit_range(),
        "k8s/web.yaml": limited_deployment("web"),
    },
    # The LimitRange applies in one directory but not in the other.
    "plain-without-namespaces": {
        "api/api.yaml": limited_deployment("api", ""),
        "web/limits.yaml": limit_range("labels: {}"),
        "web/web.yaml": limited_deployment("web", ""),
    },
    "chart": chart(
        "web", **{"values-prod.yaml": "memory: 128Mi\n", "values-staging.yaml": "memory: 96Mi\n"}
    ),
    "charts": {
        **chart(
            "api",
            **{
                "env/prod.yaml": "memory: 128Mi\n",
                "env/prod-secrets.yaml": "password: x\n",
                "env/staging.yaml": "memory: 96Mi\n",
            },
        ),
        **chart("web", **{"values-prod.yaml": "memory: 128Mi\n", "values-small.yaml": "a: 1\n"}),
        # These values fail to render.
        **chart("old", **{"values-prod.yaml": "memory: [\n", "values-staging.yaml": "a: 1\n"}),
        "platform/agent.yaml": limited_deployment("agent", "monitoring"),
    },
    "machines": {
        "infra/cluster.yaml": CLUSTER,
        "exported/limits.yaml": exported_limit_range("shop"),
        "k8s/web.yaml": limited_deployment("web", labels='sidecar.istio.io/inject: "true"'),
    },
    "old": {
        "talos/controlplane.yaml": """\
            machine:
              kubelet:
                image: ghcr.io/siderolabs/kubelet:v1.29.4
                extraConfig: {maxPods: 200}
            """,
        "k8s/web.yaml": limited_deployment("web"),
    },
    "empty": {"README.md": "Nothing.\n"},
}


@pytest.fixture(params=[*REPOSITORIES, "gitops", "pressure", "shop"])
def sample_repository(request, repository):
    """Return the name and root of a repository without a config."""
    if request.param in REPOSITORIES:
        repository.write(REPOSITORIES[request.param])
    else:
        shutil.copytree(EXAMPLES / request.param, repository.root, dirs_exist_ok=True)
        (repository.root / ".qoslint.yaml").unlink()
    return request.param, repository.root


def uncomment(text):
    return re.sub(r"^( *)# (?= *(?:\w+:|- ))", r"\1", text, flags=re.MULTILINE)


def collect_findings(root, text=""):
    report = Project(RunSpec(make_config(root, text))).check().report
    assert not report.failed_checks
    return {
        (finding.rule, finding.location.file, finding.location.span) for finding in report.findings
    }


@pytest.mark.slow
@pytest.mark.golden
def test_generated_config_matches_golden_and_loses_no_finding(sample_repository):
    name, root = sample_repository
    proposed = generate_config(make_config(root))
    golden = HERE / "goldens" / f"{name}.yaml"
    if os.environ.get("QOSLINT_UPDATE_GOLDENS"):
        golden.write_text(proposed, "utf-8")
    assert proposed == golden.read_text("utf-8")
    assert max(map(len, proposed.splitlines())) <= 100
    assert collect_findings(root) <= collect_findings(root, proposed)


def test_every_repository_has_a_golden():
    assert {path.stem for path in (HERE / "goldens").iterdir()} == {
        *REPOSITORIES, "gitops", "pressure", "shop",
    }  # fmt: skip


@pytest.mark.parametrize("name", [*REPOSITORIES, "gitops", "pressure", "shop"])
def test_config_is_valid_when_uncommented(name):
    lines = (HERE / "goldens" / f"{name}.yaml").read_text("utf-8").splitlines()
    uncommented = load_yaml(uncomment("\n".join(lines)))
    assert all(cluster["name"] for cluster in uncommented.get("clusters", ()))
    assert not [*schema.validate_json(uncommented, "config")]
