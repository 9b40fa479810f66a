"""Malformed and oversized Argo CD and Flux objects neither crash nor hang the run."""

from __future__ import annotations

import json
from collections.abc import Iterator

import pytest

from qoslint.core.results.findings import Notice
from qoslint.gitops.go_templates import GoTemplateEngine
from qoslint.gitops.repository import ScanBudget
from qoslint.renderers.target import RenderTarget, UnresolvedTarget

pytestmark = pytest.mark.slow

ORIGIN = "https://github.com/acme/deploy"
WRONG_VALUES = (None, 1, "..", "{{", [None], {"x": None})
REPOSITORY_FILES = {
    "charts/web/Chart.yaml": "name: web\nversion: 1.0.0\n",
    "charts/web/values.yaml": "a: 1\n",
    "overlays/prod/kustomization.yaml": "resources: []\n",
    "plain/a.yaml": "",
}


def make_application(**source: object) -> dict[str, object]:
    return {
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "Application",
        "metadata": {"name": "web", "namespace": "argocd"},
        "spec": {"destination": {"namespace": "shop"}, "source": {"repoURL": ORIGIN, **source}},
    }


HELM = {
    "releaseName": "r",
    "namespace": "n",
    "kubeVersion": "1.30",
    "apiVersions": ["v1"],
    "valueFiles": ["values.yaml", "$v/x.yaml", "*.yaml"],
    "ignoreMissingValueFiles": True,
    "values": "a: 1",
    "valuesObject": {"a": 1},
    "parameters": [{"name": "a", "value": "b", "forceString": True}],
    "fileParameters": [{"name": "a", "path": "values.yaml"}],
    "skipCrds": True,
}
KUSTOMIZE = {
    "namePrefix": "a",
    "images": ["a=b:1"],
    "replicas": [{"name": "a", "count": 1}],
    "commonLabels": {"a": "b"},
    "commonAnnotations": {"a": "b"},
    "patches": [{"patch": "x", "target": {"kind": "Deployment"}}],
    "components": ["../x"],
    "ignoreMissingComponents": True,
}
DIRECTORY_GENERATOR = {
    "git": {
        "repoURL": ORIGIN,
        "directories": [{"path": "charts/*"}],
        "values": {"a": "{{path}}"},
    }
}
FILE_GENERATOR = {
    "git": {"repoURL": ORIGIN, "files": [{"path": "charts/web/*.yaml", "exclude": False}]}
}
LIST_GENERATOR = {
    "list": {"elements": [{"a": "b", "values": {"c": "d"}}], "elementsYaml": "[{a: b}]"},
    "selector": {"matchExpressions": [{"key": "a", "operator": "In", "values": ["b"]}]},
}
APPLICATION_SET = {
    "apiVersion": "argoproj.io/v1alpha1",
    "kind": "ApplicationSet",
    "metadata": {"name": "all", "namespace": "argocd"},
    "spec": {
        "goTemplate": True,
        "goTemplateOptions": ["missingkey=error"],
        "generators": [
            LIST_GENERATOR,
            DIRECTORY_GENERATOR,
            {"matrix": {"generators": [LIST_GENERATOR, FILE_GENERATOR]}},
            {"merge": {"mergeKeys": ["a"], "generators": [LIST_GENERATOR, LIST_GENERATOR]}},
        ],
        "template": {
            "metadata": {"name": "{{ .path.basename }}"},
            "spec": {"source": {"repoURL": ORIGIN, "path": "{{ .path.path }}", "helm": HELM}},
        },
        "templatePatch": "spec: {project: x}",
    },
}
ARGO = {
    "helm": make_application(path="charts/web", helm=HELM),
    "kustomize": make_application(path="overlays/prod", kustomize=KUSTOMIZE),
    "directory": make_application(path="plain", directory={"recurse": True, "exclude": "x"}),
    "chart": make_application(chart="web", targetRevision="1.0.0"),
    "set": APPLICATION_SET,
    "plain set": {
        **APPLICATION_SET,
        "spec": {
            "generators": [
                LIST_GENERATOR,
                DIRECTORY_GENERATOR,
                {"clusters": {"selector": LIST_GENERATOR["selector"], "values": {"a": "b"}}},
            ],
            "template": make_application(path="{{path}}", helm={"values": "a: {{a}}"}),
        },
    },
}
SOURCE = {
    "apiVersion": "source.toolkit.fluxcd.io/v1",
    "kind": "GitRepository",
    "metadata": {"name": "flux-system", "namespace": "flux-system"},
    "spec": {"url": ORIGIN},
}
VALUES = {
    "apiVersion": "v1",
    "kind": "ConfigMap",
    "metadata": {"name": "values", "namespace": "flux-system"},
    "data": {"values.yaml": "a: 1", "A": "b"},
}
VARIABLES = {**VALUES, "metadata": {"name": "vars", "namespace": "flux-system"}, "data": {"A": "b"}}
ARTIFACT_GENERATOR = {
    "apiVersion": "source.extensions.fluxcd.io/v1beta1",
    "kind": "ArtifactGenerator",
    "metadata": {"name": "all", "namespace": "flux-system"},
    "spec": {
        "sources": [{"alias": "repo", "kind": "GitRepository", "name": "flux-system"}],
        "artifacts": [
            {
                "name": "web",
                "copy": [
                    {"from": "@repo/charts/web/**", "to": "@artifact/web/", "exclude": ["*.md"]},
                    {"from": "@repo/overlays/**", "to": "@artifact/"},
                ],
            }
        ],
    },
}
KUSTOMIZATION = {
    "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
    "kind": "Kustomization",
    "metadata": {"name": "apps", "namespace": "flux-system"},
    "spec": {
        "path": "prod",
        "sourceRef": {"kind": "ExternalArtifact", "name": "web"},
        "targetNamespace": "x",
        "components": ["../a"],
        "patches": [{"patch": "x"}],
        "images": [{"name": "a", "newTag": "1"}],
        "commonMetadata": {"labels": {"a": "b"}, "annotations": {"a": "b"}},
        "postBuild": {
            "substitute": {"A": "b"},
            "substituteFrom": [{"kind": "ConfigMap", "name": "vars"}],
        },
    },
}
RELEASE = {
    "apiVersion": "helm.toolkit.fluxcd.io/v2",
    "kind": "HelmRelease",
    "metadata": {"name": "web", "namespace": "flux-system"},
    "spec": {
        "releaseName": "x",
        "targetNamespace": "x",
        "chart": {
            "spec": {
                "chart": "charts/web",
                "version": "1.0.0",
                "valuesFiles": ["charts/web/values.yaml"],
                "sourceRef": {"kind": "GitRepository", "name": "flux-system"},
            }
        },
        "valuesFrom": [
            {"kind": "ConfigMap", "name": "values"},
            {"kind": "ConfigMap", "name": "values", "valuesKey": "A", "targetPath": "a.b"},
        ],
        "values": {"a": {"b": 1}},
        "install": {"crds": "Skip", "disableSchemaValidation": True},
        "test": {"enable": True},
        "postRenderers": [{"kustomize": {"patches": [{"patch": "x"}]}}],
        "commonMetadata": {"labels": {"a": "b"}},
    },
}
INSTANCE = {
    "apiVersion": "fluxcd.controlplane.io/v1",
    "kind": "FluxInstance",
    "metadata": {"name": "flux", "namespace": "flux-system"},
    "spec": {"sync": {"kind": "GitRepository", "url": ORIGIN, "path": "plain"}},
}
RESOURCE_SET = {
    **INSTANCE,
    "kind": "ResourceSet",
    "spec": {
        "inputs": [{"a": "b"}],
        "inputsFrom": [],
        "inputStrategy": {"name": "Permute"},
        "steps": [{"resources": [{"kind": "A"}], "resourcesTemplate": "kind: B"}],
    },
}
FLUX = (
    RESOURCE_SET,
    SOURCE,
    VALUES,
    VARIABLES,
    ARTIFACT_GENERATOR,
    KUSTOMIZATION,
    RELEASE,
    INSTANCE,
)


def _iter_mutations(value: object) -> Iterator[object]:
    """Yield copies of the value with one part removed or replaced by a wrong value."""
    yield from WRONG_VALUES
    if isinstance(value, dict):
        for key, item in value.items():
            yield {entry: value[entry] for entry in value if entry != key}
            yield from ({**value, key: mutation} for mutation in _iter_mutations(item))
    elif isinstance(value, list):
        for number, item in enumerate(value):
            yield from (
                [*value[:number], entry, *value[number + 1 :]] for entry in _iter_mutations(item)
            )


def _are_resolutions(resolutions):
    return all(isinstance(entry, RenderTarget | UnresolvedTarget | Notice) for entry in resolutions)


@pytest.mark.parametrize("case", ARGO)
def test_malformed_argocd_field_does_not_crash(argo, case):
    remotes = {ORIGIN: "charts"} if case == "chart" else {}
    resolutions = argo({**REPOSITORY_FILES, "a.json": json.dumps(ARGO[case])}, remotes=remotes)
    assert any(isinstance(entry, RenderTarget) for entry in resolutions), resolutions
    for mutation in _iter_mutations(ARGO[case]):
        assert _are_resolutions(
            argo(
                {**REPOSITORY_FILES, "a.json": json.dumps(mutation)},
                origins=(),
                remotes=remotes,
                templates=GoTemplateEngine(),
            )
        )


@pytest.mark.parametrize(
    "number", range(len(FLUX)), ids=[entry["metadata"]["name"] for entry in FLUX]
)
def test_malformed_flux_field_does_not_crash(flux, number):
    others = {f"{index}.json": json.dumps(entry) for index, entry in enumerate(FLUX)}
    resolutions = flux({**REPOSITORY_FILES, **others})
    assert [type(entry) for entry in resolutions] == [RenderTarget] * 4, resolutions
    for mutation in _iter_mutations(FLUX[number]):
        resolutions = flux({**REPOSITORY_FILES, **others, f"{number}.json": json.dumps(mutation)})
        assert _are_resolutions(resolutions)


def test_target_count_is_limited(argo, monkeypatch):
    monkeypatch.setattr("qoslint.gitops.repository.MAX_TARGETS", 50)
    manifest = json.dumps(make_application(path="plain"))
    *targets, rest = argo({**REPOSITORY_FILES, "a.yaml": "\n---\n".join([manifest] * 60)})
    assert len(targets) == 50
    assert "limit of 50 targets" in rest.message


def test_items_of_large_list_get_distinct_lines(argo):
    manifest = make_application(path="gone")
    text = json.dumps({"kind": "List", "items": [manifest] * 2000}, indent=0)
    lines = [entry.line for entry in argo({**REPOSITORY_FILES, "a.json": text})]
    assert len(lines) == 2000
    assert len(set(lines)) == 2000


def test_deeply_nested_generators_do_not_crash(argo):
    deep: object = "x"
    for _ in range(150):
        deep = {"list": {"elements": [{"a": deep}]}, "matrix": {"generators": [deep, deep]}}
        if len(json.dumps(deep)) > 100_000:
            break
    text = json.dumps(
        {**APPLICATION_SET, "spec": {**APPLICATION_SET["spec"], "generators": [deep]}}
    )
    assert _are_resolutions(argo({**REPOSITORY_FILES, "a.json": text}))


def test_scan_budget_limits_globs(argo, flux, monkeypatch):
    files = dict.fromkeys((f"plain/{number}.yaml" for number in range(100)), "")
    for module in ("argocd", "flux"):
        monkeypatch.setattr(f"qoslint.gitops.{module}.resolver.ScanBudget", lambda: ScanBudget(250))
    manifest = json.dumps(make_application(path="plain"))
    first, second = argo({**files, "a.yaml": f"{manifest}\n---\n{manifest}"})
    assert isinstance(first, RenderTarget)
    assert "scan too many files" in second.message
    generator = {"git": {"repoURL": ORIGIN, "directories": [{"path": "*"}]}}
    text = json.dumps({**APPLICATION_SET, "spec": {"generators": [generator] * 3, "template": {}}})
    assert "scan too many files" in argo({**files, "a.json": text})[-1].message
    kustomizations = [
        {
            **KUSTOMIZATION,
            "spec": {"path": path, "sourceRef": ARTIFACT_GENERATOR["spec"]["sources"][0]},
        }
        for path in ("plain", ".", "plain")
    ]
    sync = "\n---\n".join(json.dumps(entry) for entry in (SOURCE, *kustomizations))
    resolutions = flux({**files, "a.yaml": sync})
    assert [type(entry) for entry in resolutions] == [RenderTarget, RenderTarget, RenderTarget]
    monkeypatch.setattr("qoslint.gitops.flux.resolver.ScanBudget", lambda: ScanBudget(150))
    assert [type(entry) for entry in flux({**files, "a.yaml": sync})] == [
        RenderTarget,
        UnresolvedTarget,
        RenderTarget,
    ]
