"""Override files, patterns, older Flux patches and build options, as the deployers treat them."""

import pytest

from tests.scenarios.inputs.builders import (
    CHART,
    DEPLOYER_URL,
    GIT_REPOSITORY,
    POD,
    dump,
    get_limits,
    make_application,
    make_kustomization,
    make_release,
    make_set,
)

pytestmark = pytest.mark.slow

SMALL_POD = POD % ("", "{limits: {memory: 256Mi}}")
STRATEGIC_PATCH = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {"name": "web", "namespace": "shop"},
    "spec": {"containers": [{"name": "app", "resources": {"limits": {"memory": "2Gi"}}}]},
}
OPERATION = {"op": "add", "path": "/spec/containers/0/resources/limits/memory", "value": "2Gi"}


@pytest.mark.parametrize(
    "patches",
    [
        {"patchesStrategicMerge": [STRATEGIC_PATCH]},
        {"patchesJson6902": [{"target": {"kind": "Pod", "name": "web"}, "patch": [OPERATION]}]},
    ],
    ids=["strategic", "json"],
)
@pytest.mark.parametrize("kind", ["HelmRelease", "Kustomization"])
def test_flux_takes_older_patches_as_objects(repository, kind, patches):
    if kind == "HelmRelease":
        files, deployer = CHART, make_release(postRenderers=[{"kustomize": patches}])
    else:
        files, deployer = {"web/pod.yaml": SMALL_POD}, make_kustomization("web", **patches)
    repository.write({**files, "flux.yaml": dump(GIT_REPOSITORY, deployer)})
    assert get_limits(repository)["memory"] == "2Gi"


def test_restricted_build_names_the_option_that_allows_it(repository):
    files = {
        "app.yaml": dump(make_application("web")),
        "web/kustomization.yaml": "resources: [../shared/pod.yaml]",
        "shared/pod.yaml": SMALL_POD,
    }
    (finding,) = (
        item for item in repository.write(files).check().findings if item.rule == "QOS901"
    )
    repository.write({"argocd-options.yaml": finding.help.split("`")[1]})
    assert "QOS901" not in {item.rule for item in repository.check().findings}
    assert get_limits(repository) == {"memory": "256Mi"}


SOURCE = {"repoURL": DEPLOYER_URL, "path": "chart"}
PATCH = {"patch": "[]", "target": "Pod"}


def manage(metadata):
    policy = {"syncOptions": ["CreateNamespace=true"], "managedNamespaceMetadata": metadata}
    return make_application(spec={"syncPolicy": policy})


@pytest.mark.parametrize(
    ("deployer", "key"),
    [
        (make_application(spec={"source": "chart"}), "source"),
        (make_application(helm={"values": {"a": 1}}), "values"),
        (make_application(helm={"values": "a: b: c"}), "values"),
        (make_application(helm={"valuesObject": [1]}), "valuesObject"),
        (make_application(helm={"valueFiles": [{"a": 1}]}), "valueFiles"),
        (manage({"labels": {"a": True}}), "labels"),
        (make_set(make_application(), template="a"), "template"),
        (make_set(make_application(), templatePatch="a: b: c"), "templatePatch"),
        (make_set(make_application("{{ tpl .a . }}"), goTemplate=True), "path"),
        (make_application(helm={"parameters": ["a=b"]}), "parameters"),
        (
            make_application(spec={"source": {**SOURCE, "kustomize": {"patches": [PATCH]}}}),
            "target",
        ),
        (make_release(chart="chart"), "chart"),
        (make_release(values=[{"a": 1}]), "values"),
        (make_release(values="a: 1"), "values"),
        (make_release(valuesFrom=["sizes"]), "valuesFrom"),
        (make_release(postRenderers=[{"kustomize": {"patches": ["a.yaml"]}}]), "patches"),
        (make_kustomization(path=["chart"]), "path"),
        (make_kustomization("chart", patches=[PATCH]), "target"),
        (
            make_release(postRenderers=[{"kustomize": {"patchesStrategicMerge": ["a.yaml"]}}]),
            "patchesStrategicMerge",
        ),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_malformed_deployer_gives_one_message_at_its_line(repository, deployer, key):
    text = dump(deployer, GIT_REPOSITORY)
    chart = {"chart/Chart.yaml": CHART["chart/Chart.yaml"]}
    files = {
        **chart,
        "a.yaml": text,
        "pod.yaml": SMALL_POD,
        ".qoslint.yaml": f"remotes: {{{DEPLOYER_URL}: .}}",
    }
    report = repository.write(files).check()
    (finding,) = (item for item in report.findings if item.rule == "QOS901")
    assert text.splitlines()[finding.location.span.start.line - 1].strip().startswith(f'"{key}":')
    assert report.coverage.pods == {"Burstable": 1}


def test_bootstrap_that_also_deploys_the_root(repository):
    sync = make_kustomization(path="clusters/prod")
    sync["metadata"] = {"name": "flux-system", "namespace": "flux-system"}
    files = {
        "clusters/prod/flux-system/gotk-sync.yaml": dump(sync, GIT_REPOSITORY),
        "clusters/prod/all.yaml": dump(make_kustomization(path="./")),
        "pod.yaml": SMALL_POD,
    }
    assert repository.write(files).check().coverage.pods == {"Burstable": 1}


@pytest.mark.parametrize(
    ("files", "location"),
    [
        ({"chart/.argocd-source.yaml": "helm:\n  valueFiles: a"}, ("chart/.argocd-source.yaml", 2)),
        (
            {
                "a.yaml": f"""\
                apiVersion: argoproj.io/v1alpha1
                kind: Application
                metadata: {{name: web}}
                spec:
                  source:
                    repoURL: {DEPLOYER_URL}
                    path: chart
                    helm:
                      values: |
                        a: 1
                        b: c: d
                """
            },
            ("a.yaml", 11),
        ),
    ],
    ids=["override file", "block"],
)
def test_mistake_is_reported_inside_an_override_file_or_a_block(repository, files, location):
    report = repository.write({**CHART, "a.yaml": dump(make_application()), **files}).check()
    (finding,) = (item for item in report.findings if item.rule == "QOS901")
    assert (finding.location.file, finding.location.span.start.line) == location


def test_managed_namespace_does_not_deploy_an_unlisted_application(repository):
    unlisted = manage({"labels": {"team": "shop"}})
    files = {
        "argocd/kustomization.yaml": "resources: [apps/argocd.yaml, apps/db.yaml]",
        "argocd/apps/argocd.yaml": dump(make_application("argocd", "argocd")),
        "argocd/apps/db.yaml": dump(make_application("db", "db")),
        "argocd/apps/web.yaml": dump(unlisted),
        "db/pod.yaml": SMALL_POD.replace("web", "db"),
        "chart/pod.yaml": SMALL_POD,
        ".qoslint.yaml": f"remotes: {{{DEPLOYER_URL}: .}}",
    }
    pods = repository.write(files).check().pods
    assert [pod.name for pod in pods if pod.cluster == "in-cluster"] == ["db"]


def test_applications_with_one_name_do_not_override_each_other(repository):
    files = {"apps.yaml": dump(make_application("a"), make_application("b"))}
    files |= {"a/pod.yaml": SMALL_POD, "b/pod.yaml": SMALL_POD.replace("256Mi", "256m")}
    findings = repository.write(files).check().findings
    assert "b/pod.yaml" in {item.location.file for item in findings}
