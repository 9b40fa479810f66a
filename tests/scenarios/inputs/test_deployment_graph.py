"""Clusters from the deployment graph, undeployed targets and incomplete input."""

import json

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from qoslint.core.results.findings import Severity
from qoslint.core.results.gaps import GapCause
from qoslint.core.schema import validate_json
from tests.scenarios.inputs.builders import (
    LIMITS,
    LOCAL,
    PODS,
    RELEASE_FROM_GIT,
    URL,
    app,
    chart,
    flux,
    list_pods,
    list_rules,
    sized_pod,
)
from tests.usage.snapshot.builders import snapshot

BROKEN = "resources: [missing.yaml]\n"
slow = pytest.mark.slow


def secret(name, server):
    return f"""\
apiVersion: v1
kind: Secret
metadata: {{name: {name}-secret, labels: {{argocd.argoproj.io/secret-type: cluster}}}}
stringData: {{name: {name}, server: "{server}"}}
---
"""


FLEET = {**PODS, "argo/apps.yaml": app("a", "a", "name: east") + app("b", "b", "name: west")}
SPLIT = {"east": "a", "west": "b"}
LAYOUTS = {
    "destinations": FLEET,
    "app of apps": {
        **FLEET,
        "root.yaml": app("root", "argo", "name: east"),
        "argo/self.yaml": app("root", "argo", "name: east"),
    },
    "server URL": {
        "argo.yaml": app("a", "a", "server: https://10.0.0.1:443/") + app("b", "b", "name: west"),
        "secret.yaml": secret("east", "https://10.0.0.1"),
    },
    "named hub": {
        "argo.yaml": app("a", "a") + app("b", "b", "name: west"),
        "secret.yaml": secret("east", "https://kubernetes.default.svc"),
    },
    "spokes with their own Argo CD": {
        "hub.yaml": app("one", "one", "name: east") + app("two", "two", "name: west"),
        "one/app.yaml": app("web", "a"),
        "two/app.yaml": app("web", "b", "name: in-cluster"),
    },
    "sibling roots": {"roots/east.yaml": app("root", "a"), "roots/west.yaml": app("root", "b")},
    "cluster directories": {
        "clusters/east/x.yaml": app("a", "a"),
        "clusters/overlays/west/y.yaml": app("b", "b"),
    },
    "sample": {
        **FLEET,
        "docs/app.yaml": app("sample", "missing", "name: my-cluster"),
        ".qoslint.yaml": f"remotes: {{{URL}: .}}",
    },
}
RENDERED_LAYOUTS = {
    "chart of apps": chart(
        app("web", "{{ .Values.path }}"), common="{}", east="path: a", west="path: b"
    ),
    "Flux bootstrap": {
        "k8s/east/flux/sync.yaml": flux("flux-system", "k8s/east/flux") + flux("web", "a"),
        "k8s/west/flux/sync.yaml": flux("flux-system", "k8s/west/flux") + flux("web", "b"),
    },
    "Flux bootstrap in a base directory": {
        f"{directory}/sync.yaml": flux("flux-system", directory) + flux("web", path)
        for directory, path in [("clusters/east/base", "a"), ("clusters/west/_base/flux", "b")]
    },
    "Flux without bootstrap": {
        "sites/east/x.yaml": flux("a", "a"),
        "sites/west/y.yaml": flux("b", "b"),
    },
    "Flux regions": {
        "clusters/prod/east/web.yaml": flux("web", "a"),
        "clusters/prod/west/web.yaml": flux("web", "b"),
    },
    "Flux layers": {
        "clusters/east/apps/web.yaml": flux("web", "a"),
        "clusters/west/apps/web.yaml": flux("web", "b"),
        "clusters/west/infra/more.yaml": flux("more", "b"),
    },
    "Flux hub with a namespace per spoke": {
        f"hub/{name}.yaml": flux("web", path, "kubeConfig: {secretRef: {name: cluster-kubeconfig}}")
        .replace("namespace: flux-system", f"namespace: {name}")
        .replace("name: flux-system", "name: flux-system, namespace: flux-system")
        for name, path in SPLIT.items()
    },
    "Flux hub": {
        "clusters/east/all.yaml": flux("a", "a")
        + flux("b", "b", "kubeConfig: {secretRef: {name: west-kubeconfig}}")
    },
}


@pytest.mark.parametrize(
    "layout", [*LAYOUTS, *(pytest.param(name, marks=slow) for name in RENDERED_LAYOUTS)]
)
def test_limit_range_stays_in_its_cluster(repository, layout):
    repository.write(PODS | (LAYOUTS | RENDERED_LAYOUTS)[layout])
    assert list_pods(repository) == SPLIT
    assert list_rules(repository) == []


@pytest.mark.parametrize(
    "destinations", [(LOCAL, "name: in-cluster"), ("name: east", "server: https://10.0.0.1")]
)
def test_names_of_one_cluster_are_unified(repository, destinations):
    apps = {
        "x/app.yaml": app("a", "a", destinations[0]),
        "y/app.yaml": app("b", "b", destinations[1]),
    }
    repository.write({**PODS, **apps, "secret.yaml": secret("east", "https://10.0.0.1")})
    assert list_rules(repository) == ["QOS203"]


@slow
def test_shared_tenant_is_in_each_cluster_and_disabled_one_in_none(repository):
    repository.write(
        {
            **PODS,
            "clusters/east/tenants.yaml": flux("tenants", "tenants"),
            "clusters/west/tenants.yaml": flux("tenants", "tenants"),
            "clusters/west/pod.yaml": sized_pod("c"),
            "tenants/kustomization.yaml": "resources: [a/sync.yaml]",
            "tenants/a/sync.yaml": flux("a", "a"),
            "tenants/b/sync.yaml": flux("b", "b"),
        }
    )
    assert list_pods(repository) == {"east": "a", "west": "a c", "standalone": "b"}


def test_standalone_targets_share_context_only_with_each_other(repository):
    repository.write(
        {**FLEET, "old/all.yaml": LIMITS + sized_pod("old"), "new/pod.yaml": sized_pod("new")}
    )
    pods = (pod for cluster in repository.facts()["clusters"] for pod in cluster["pods"])
    assert [pod["name"] for pod in pods if pod["admitted"] is False] == ["new", "old"]


@slow
def test_undeployed_failure_counts_only_if_named(repository):
    repository.write({**FLEET, "new/kustomization.yaml": BROKEN})
    assert list_rules(repository) == []
    assert [group.names for group in repository.check().coverage.unchecked] == [("new",)]
    assert list_rules(repository, ".", "new") == ["QOS901"]


@slow
def test_broken_chart_of_apps_is_not_dismissed_as_undeployed(repository):
    repository.write(FLEET | chart(app("web", "{{ end }}")))
    assert [group.names for group in repository.check().coverage.unchecked] == [("chart",)]


@pytest.mark.parametrize(
    ("clusters", "expected"),
    [
        ("{name: east}", SPLIT),
        ("{name: prod, destination: east}", {"prod": "a", "west": "b"}),
        ("{name: east, paths: [argo]}, {name: west, paths: [argo]}", SPLIT),
        ("{name: rest, paths: [argo]}, {name: west}", {"rest": "a", "west": "b"}),
        ("{name: all, paths: [argo]}", {"all": "a b"}),
    ],
)
def test_configured_clusters(repository, clusters, expected):
    repository.write({**FLEET, ".qoslint.yaml": f"clusters: [{clusters}]"})
    assert list_pods(repository) == expected


def test_context_applies_to_detected_cluster_in_partial_run(repository):
    (repository.root / ".git").mkdir()
    config = "clusters: [{name: east, context: [live]}]"
    repository.write({**FLEET, "live/limits.yaml": LIMITS, ".qoslint.yaml": config})
    assert list_rules(repository, "a") == ["QOS203"]


def test_misspelled_cluster_is_reported(repository):
    report = repository.write({**FLEET, ".qoslint.yaml": "clusters: [{name: easst}]"}).check()
    assert any("did you mean 'east'" in gap.message for gap in report.coverage.gaps)


@slow
@pytest.mark.parametrize(
    "files",
    [
        {
            "x/kustomization.yaml": "resources: [pod.yaml, missing]",
            "x/pod.yaml": sized_pod("x", "SIZE"),
        },
        {
            **chart(sized_pod("x", "SIZE")),
            "app.yaml": app("x", "chart", source="helm: {valueFiles: [missing.yaml]}"),
        },
        {
            "clusters/prod/apps.yaml": flux("apps", "apps", "patches: [{patch: nonsense}]"),
            "apps/x/kustomization.yaml": "resources: [pod.yaml]",
            "apps/x/pod.yaml": sized_pod("x", "SIZE"),
            "apps/y.yaml": flux("y", "y"),
            "y/pod.yaml": sized_pod("y", "SIZE"),
        },
    ],
    ids=["overlay", "release", "parent"],
)
def test_inputs_of_failed_target_are_not_checked(repository, files):
    assert {finding.rule for finding in repository.write(files).check().findings} == {"QOS901"}


@slow
def test_failed_target_may_define_the_missing_class(repository):
    config = "clusters: [{name: east, complete: true}, {name: west, complete: true}]"
    repository.write(
        {
            **FLEET,
            ".qoslint.yaml": config,
            "a/pod.yaml": sized_pod("a", spec="priorityClassName: x"),
        }
    )
    repository.write({"c/kustomization.yaml": BROKEN, "argo/c.yaml": app("c", "c", "name: west")})
    assert list_rules(repository) == ["QOS301", "QOS901"]
    repository.write({"argo/c.yaml": app("c", "c", "name: east")})
    assert list_rules(repository) == ["QOS901"]


@pytest.mark.parametrize(
    ("spec", "severity"),
    [
        ("{replicas: 3}", Severity.WARNING),
        ("{template: {spec: {containers: [{name: c}]}}}", Severity.ERROR),
    ],
)
@pytest.mark.parametrize(
    ("option", "annotation", "is_reported"),
    [
        ("", "", True),
        ("ServerSideApply=true", "", False),
        ("", "argocd.argoproj.io/sync-options: ServerSideApply=true", False),
        ("", "kustomize.toolkit.fluxcd.io/ssa: merge", False),
        ("ServerSideApply=true", "argocd.argoproj.io/sync-options: ServerSideApply=false", True),
    ],
)
def test_partial_apply(repository, spec, severity, option, annotation, is_reported):
    metadata = f"{{name: x, annotations: {{{annotation}}}}}"
    repository.write(
        {
            "app.yaml": app("x", "x", spec=f"syncPolicy: {{syncOptions: [{option}]}}"),
            "x/x.yml": f"apiVersion: apps/v1\nkind: Deployment\nmetadata: {metadata}\nspec: {spec}",
        }
    )
    findings = [item for item in repository.check().findings if item.severity >= Severity.WARNING]
    expected = {("QOS213", severity)} if is_reported else set()
    assert {(item.rule, item.severity) for item in findings} == expected


@pytest.mark.parametrize("spec", ["{replicas: 3}", "{template: {spec: {containers: [{name: c}]}}}"])
@pytest.mark.parametrize("deployer", [flux, app])
def test_partial_manifest_under_flux_gets_a_working_remedy(repository, deployer, spec):
    annotation = "kustomize.toolkit.fluxcd.io/ssa: merge"
    text = f"apiVersion: apps/v1\nkind: Deployment\nspec: {spec}\nmetadata:\n  name: x\n"
    report = repository.write({"app.yaml": deployer("x", "x"), "x/x.yml": text}).check()
    assert sum(annotation in item.help for item in report.findings) == (deployer is flux)

    repository.write({"x/x.yml": f"{text}  annotations: {{{annotation}}}"})
    assert list_rules(repository) == []


def test_whole_object_is_validated_despite_server_side_apply(repository):
    application = app("x", "x", spec="syncPolicy: {syncOptions: [ServerSideApply=true]}")
    repository.write({"app.yaml": application, "x/x.yaml": sized_pod("x") + LIMITS})
    assert list_rules(repository) == ["QOS203"]


@pytest.mark.parametrize(
    ("hook", "resources", "expected"),
    [
        ("test", "", []),
        ("pre-install", "", ["QOS103"]),
        ("test", "requests: {cpu: 2}, limits: {cpu: 1}", ["QOS201"]),
    ],
)
def test_test_hook_gets_only_admission_findings(repository, hook, resources, expected):
    text = f"""
        apiVersion: v1
        kind: Pod
        metadata: {{name: x, annotations: {{helm.sh/hook: {hook}}}}}
        spec: {{containers: [{{name: c, image: i, resources: {{{resources}}}}}]}}
    """
    assert [item.rule for item in repository.write({"x.yaml": text}).check().findings] == expected


def test_fixtures_are_skipped_unless_named_included_or_deployed(repository):
    repository.write({"tests/pod.yaml": sized_pod("a"), "envs/test/pod.yaml": sized_pod("b")})
    assert list_pods(repository) == {"test": "b"}
    assert list_pods(repository, "tests") == {"default": "a"}
    assert list_pods(repository.write({".qoslint.yaml": "exclude: ['!tests/']"})) == {
        "default": "a",
        "test": "b",
    }
    repository.write({".qoslint.yaml": "{}", "app.yaml": app("a", "tests")})
    assert list_pods(repository)["in-cluster"] == "a"


OPTIONAL = sized_pod("x", "{{ .Values.memory | default `1Gi` }}")
REQUIRED = sized_pod("x", "{{ required `set memory` .Values.memory }}")


@slow
@pytest.mark.parametrize(
    ("files", "clusters"),
    [
        (chart(OPTIONAL, ha="memory: 2Gi"), ["default", "ha"]),
        (chart(OPTIONAL, dev="memory: 2Gi", prod="memory: 3Gi"), ["dev", "prod"]),
        (chart(REQUIRED, prod="memory: 2Gi", partial="other: 1"), ["partial", "prod"]),
        ({**chart(REQUIRED), "chart/ci/a-values.yaml": "memory: 2Gi"}, ["default"]),
        ({**chart(OPTIONAL), "chart/ci/a-values.yaml": "memory: SIZE"}, ["default"]),
        ({**chart(OPTIONAL, old="memory: SIZE"), "app.yaml": app("x", "chart")}, ["in-cluster"]),
        (
            {
                **chart(OPTIONAL, prod="memory: 2Gi", other="memory: SIZE"),
                ".qoslint.yaml": "clusters: [{name: dev, paths: [.]}, {name: prod, paths: [.]}]",
            },
            ["dev", "prod"],
        ),
    ],
)
def test_values_files_of_standalone_chart(repository, files, clusters):
    pods = {name: pods for name, pods in list_pods(repository.write(files)).items() if pods}
    assert pods == dict.fromkeys(clusters, "x")
    assert list_rules(repository) == []


@slow
@pytest.mark.parametrize(
    "files",
    [
        {"argo.yaml": app("a", "chart", "name: east") + app("b", "chart", "name: west")},
        {"chart/values-east.yaml": "size: 1", "chart/values-west.yaml": "size: 2"},
    ],
)
def test_chart_gets_the_version_of_its_cluster(repository, files):
    config = "clusters: [{name: east, kubernetes: '1.33'}, {name: west, kubernetes: '1.35'}]"
    template = sized_pod("x", "{{ .Capabilities.KubeVersion.Minor }}Mi")
    clusters = repository.write({**chart(template), **files, ".qoslint.yaml": config}).facts()
    memory = {item["name"]: item["pods"][0]["requests"]["memory"] for item in clusters["clusters"]}
    assert (memory["east"], memory["west"]) == ("33Mi", "35Mi")


def test_clusters_command(run_command):
    plugin = app("c", "a", "name: east", "plugin: {name: vault}")
    files = {**FLEET, "argo/c.yaml": plugin, "old/pod.yaml": sized_pod("old")}
    assert run_command("clusters", files).splitlines()[:6] == [
        "CLUSTER            WORKLOADS  SOURCES  UNRENDERED  BASED ON",
        "east                       1        2           1  destination of Application argocd/a",
        "west                       1        1           0  destination of Application argocd/b",
        "(cluster unknown)          1        1           0  no cluster is stated",
        "",
        "Not fully rendered: Application argocd/c",
    ]
    assert "- Application argocd/c: " in run_command("clusters", files, "-v")
    document = json.loads(run_command("clusters", files, "-o", "json"))
    assert not [*validate_json(document, "clusters")]
    assert "plugin" in document["clusters"][0]["targets"][1]["reason"]


@pytest.mark.parametrize(
    ("file", "text", "errors"),
    [
        ("old/x.yaml", sized_pod("x", spec="{"), []),
        ("examples/app.yaml", app("x", "a", spec="{"), []),
        ("a/x.yaml", sized_pod("x", spec="{"), ["QOS901"]),
        ("root.yaml", app("x", "a", spec="{"), ["QOS901"]),
    ],
)
def test_invalid_yaml_is_an_error_only_if_it_may_be_deployed(repository, file, text, errors):
    assert list_rules(repository.write({**FLEET, file: text})) == errors
    assert file in {gap.subject for gap in repository.check().coverage.gaps}
    assert list_rules(repository, ".", file) == ["QOS901"]


def test_unused_component_is_a_gap_in_a_fleet_only_if_it_sizes_pods(repository):
    component = "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n"
    files = {
        "c/kustomization.yaml": component + "patches: [{path: p.yaml}]",
        "c/p.yaml": sized_pod("a"),
    }
    assert repository.write(files).check().coverage.gaps
    [group] = repository.write(FLEET).check().coverage.unchecked
    assert group.names == ("c/p.yaml",)
    labels = "apiVersion: v1\nkind: Service\nmetadata: {name: a, labels: {a: b}}"
    assert not repository.write({"c/p.yaml": labels}).check().coverage.gaps


@slow
def test_inputs_of_failed_target_are_not_listed_separately(repository):
    files = {
        "prod/kustomization.yaml": "resources: [../a, missing.yaml]",
        "a/kustomization.yaml": "resources: [pod.yaml]",
        "a/pod.yaml": sized_pod("a"),
    }
    assert [group.names for group in repository.write(files).check().coverage.unchecked] == [
        ("prod",)
    ]


@pytest.mark.parametrize("path", ["a", "limits", "other"])
def test_first_application_does_not_exempt_a_change(history, path):
    history.commit({"a/pod.yaml": sized_pod("a", "1Gi"), "limits/all.yaml": LIMITS})
    history.commit(
        {
            "a/pod.yaml": sized_pod("a"),
            "other/pod.yaml": sized_pod("o", "1Gi"),
            "app.yaml": app("x", path),
        }
    )
    assert history.status("check", "--since", "HEAD~1", "--select", "QOS203") == 1


@slow
def test_bootstrap_chart_without_its_values_changes_no_other_cluster(repository):
    repository.write(FLEET | chart(app("root", "envs/{{ .Values.environment }}")))
    assert list_pods(repository) == SPLIT | {"in-cluster": ""}
    assert list_rules(repository, severity=Severity.WARNING) == ["QOS901"]


def test_exported_application_counts_only_without_an_original(repository):
    export = app("a", "a").replace("metadata: {", "metadata: {uid: abc, ")
    assert list_pods(repository.write({**PODS, "backup.yaml": export}))["in-cluster"] == "a"
    assert list_pods(repository.write(FLEET)) == SPLIT


def test_environment_without_conflicts_is_still_separate(repository):
    files = {
        "web/overlays/dev/pod.yaml": sized_pod("web"),
        "web/overlays/prod/pod.yaml": sized_pod("web", "3Gi"),
        "lab/overlays/edu/all.yaml": LIMITS + sized_pod("lab", "1Gi"),
    }
    assert list_pods(repository.write(files)) == {"dev": "web", "edu": "lab", "prod": "web"}
    assert list_rules(repository) == []
    assert list_rules(repository.write({"web/overlays/common/all.yaml": LIMITS})) == ["QOS203"]


@slow
def test_skipped_values_file_is_reported(repository):
    config = {".qoslint.yaml": "clusters: [{name: prod, paths: [.]}]"}
    report = repository.write(
        chart(OPTIONAL, prod="a: 1", ha="priorityClassName: a") | config
    ).check()
    assert [group.names for group in report.coverage.unchecked] == [("chart/values-ha.yaml",)]


def test_other_revision_has_its_own_advice(repository):
    files = {"a/pod.yaml": sized_pod("a"), "app.yaml": app("a", "a", source="targetRevision: v1")}
    report = repository.write(files).check()
    (group,) = report.coverage.unchecked
    assert (report.findings, group.names) == ((), ("Application argocd/a",))
    assert "`revisions: ['v1']`" in group.remedy


@pytest.mark.parametrize("config", ["{}", "clusters: [{name: east}]"])
def test_context_option_reaches_detected_clusters(history, config):
    history.repository.write({".qoslint.yaml": config, **FLEET, "live/limits.yaml": LIMITS})
    assert history.status("check") == 0
    assert history.status("check", "--context", "live") == 1
    assert history.status("check", "a", "--context", ".") == 0


OCI_SOURCE = "kind: OCIRepository, name: flux-system"
GENERATOR = f"""\
apiVersion: source.extensions.fluxcd.io/v1beta1
kind: ArtifactGenerator
metadata: {{name: all, namespace: flux-system}}
spec:
  sources: [{{alias: repo, {OCI_SOURCE}}}]
  artifacts: [{{name: a, copy: [{{from: "@repo/apps/a/", to: "@artifact/apps/a/"}}]}}]
"""


@slow
@pytest.mark.parametrize("source", [OCI_SOURCE, "kind: ExternalArtifact, name: a"])
def test_artifact_built_from_a_subdirectory(repository, source):
    entry = flux("a", "apps/a").replace("kind: GitRepository, name: flux-system", source)
    files = {"k8s/clusters/east/a.yaml": entry + GENERATOR, "k8s/apps/a/pod.yaml": sized_pod("a")}
    assert list_pods(repository.write(files)) == {"east": "a"}
    assert list_pods(repository.write({"other/apps/a/pod.yaml": sized_pod("b")}))["east"] == ""


@pytest.mark.parametrize(
    ("url", "is_mirror"),
    [
        ("http://gitea.local/deploy.git", True),
        ("http://gitea.local/other.git", False),
        ("https://git.example/upstream/deploy", True),
    ],
)
def test_mirror_or_former_url(history, url, is_mirror):
    history.git("remote", "add", "origin", URL)
    files = {**FLEET, "argo/c.yaml": app("c", "a", "name: lab").replace(URL, url)}
    assert list_pods(history.repository.write(files))["lab"] == ("a" if is_mirror else "")


@slow
def test_resource_set_in_a_standalone_kustomization(repository):
    header = "apiVersion: fluxcd.controlplane.io/v1\nkind: ResourceSet\nmetadata: {name: s}\n"
    text = f"{header}spec: {{resourcesTemplate: {json.dumps(sized_pod('a'))}}}"
    repository.write(
        {"x/kustomization.yaml": "resources: [s.yaml]", "x/s.yaml": sized_pod("b") + text}
    )
    assert sorted(list_pods(repository)["default"].split()) == ["a", "b"]
    assert all(
        group.cause is not GapCause.NESTED_TOO_DEEP
        for group in repository.check().coverage.unchecked
    )


@slow
def test_flux_entry_point_may_load_files_outside_its_directory(repository):
    files = {
        "clusters/east/kustomization.yaml": "resources: [../../sync/all.yaml]",
        "sync/all.yaml": sized_pod("x"),
        "a/kustomization.yaml": "resources: [../shared/pod.yaml]",
        "shared/pod.yaml": sized_pod("a"),
    }
    (repository.root / ".git").mkdir()
    assert list_rules(repository.write(files), "a", severity=Severity.WARNING) == ["QOS901"]
    repository.write({"sync/all.yaml": flux("flux-system", "clusters/east") + flux("a", "a")})
    assert list_pods(repository) == {"east": "a"}
    assert list_rules(repository, "a") == []


def test_limit_range_with_a_placeholder_name_is_valid_and_applies(repository):
    limits = LIMITS.replace("name: limits", 'name: "${PROJECT}-limits"')
    assert list_rules(repository.write({"all.yaml": limits + sized_pod("a")})) == ["QOS203"]


def test_vault_placeholder_is_unknown(repository):
    report = repository.write({"pod.yaml": sized_pod("a", "<path:shop/sizes#memory>")}).check()
    assert report.coverage.pods == {"unknown": 1}


@pytest.mark.parametrize("length", [1, 2, 3])
def test_applications_that_deploy_each_other(repository, length):
    files = {f"d{n}/app.yaml": app(f"n{n}", f"d{(n + 1) % length}") for n in range(length)}
    repository.write({**PODS, **files, "d0/apps.yaml": FLEET["argo/apps.yaml"]})
    report = repository.check()
    assert all(group.cause is not GapCause.NESTED_TOO_DEEP for group in report.coverage.unchecked)
    assert report.coverage.targets == length + 2
    assert list_pods(repository) == {**SPLIT, "in-cluster": ""}


@slow
def test_application_that_deploys_the_rest_of_its_own_kustomization(repository):
    files = {
        "argo/kustomization.yaml": "resources: [root.yaml, apps.yaml]\n",
        "argo/root.yaml": app("root", "argo", source="directory: {exclude: root.yaml}"),
        "argo/unlisted.yaml": app("c", "c"),
        "c/pod.yaml": sized_pod("c"),
    }
    report = repository.write(FLEET | files).check()
    assert all(group.cause is not GapCause.NESTED_TOO_DEEP for group in report.coverage.unchecked)
    assert list_pods(repository) == {**SPLIT, "in-cluster": "c"}


@slow
def test_bootstrap_that_an_application_installs_states_the_cluster(repository, run_clusters):
    files = {
        "k8s/main/ks.yaml": flux("apps", "k8s/apps"),
        "k8s/apps/flux.yaml": flux("flux-system", "k8s/main"),
        "k8s/apps/pod.yaml": sized_pod("a"),
    }
    assert run_clusters(repository.write(files)) == {"main": False}


@slow
def test_numbered_cluster_is_named_with_its_parent(repository):
    sync = flux("flux-system", "clusters/prod/01") + sized_pod("a")
    assert list_pods(repository.write({"clusters/prod/01/sync.yaml": sync})) == {"prod/01": "a"}


@slow
def test_invalid_output_is_an_error_only_if_deployed(repository):
    repository.write(FLEET | chart(sized_pod("x", spec="hostname: a: b")))
    report = repository.check()
    assert "QOS901" not in {finding.rule for finding in report.findings}
    assert [gap.cause for gap in report.coverage.gaps] == [GapCause.INVALID_OUTPUT]
    assert list_rules(repository.write({"argo/x.yaml": app("x", "chart")})) == ["QOS901"]


@pytest.mark.parametrize(
    ("status", "deployer", "exit_status"),
    [("", "", 1), ("status: {}", "", 0), ("status: {}", app("a", "a"), 1)],
)
def test_only_undeployed_pod_with_status_is_an_export(history, status, deployer, exit_status):
    text = sized_pod("a").replace("metadata: {", f"{status}\nmetadata: {{uid: abc, ")
    history.repository.write({"a/all.yaml": LIMITS + text, "app.yaml": deployer})
    assert history.status("check") == exit_status


def test_context_option_reaches_configured_clusters(history):
    config = {".qoslint.yaml": "clusters: [{name: east, paths: [a]}]"}
    history.repository.write({**config, "a/pod.yaml": sized_pod("a"), "live/limits.yaml": LIMITS})
    assert history.status("check", "a", "--context", ".") == 0
    assert history.status("check", "a", "--context", "live") == 1


@pytest.mark.parametrize("directory", ["a", "a/*"])
@pytest.mark.parametrize(("revision", "count"), [("v1", 1), ("HEAD", 0)])
def test_other_revision_of_git_generator_is_reported(repository, directory, revision, count):
    application_set = f"""\
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {{name: s, namespace: argocd}}
spec:
  generators:
  - git: {{repoURL: {URL}, revision: {revision}, directories: [{{path: {directory}}}]}}
  template:
    metadata: {{name: a}}
    spec: {{source: {{repoURL: {URL}, path: a}}, destination: {{{LOCAL}}}}}
"""
    report = repository.write({"a/pod.yaml": sized_pod("a"), "set.yaml": application_set}).check()
    assert sum(gap.cause is GapCause.OTHER_REVISION for gap in report.coverage.gaps) == count


def flux_source(branch):
    return f"""\
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {{name: flux-system, namespace: flux-system}}
spec: {{url: {URL}, ref: {{branch: {branch}}}}}
---
"""


@pytest.mark.parametrize(
    ("files", "is_error"),
    [
        ({"x.yaml": app("x", "gone")}, True),
        ({"clusters/c/x.yaml": flux_source("main") + flux("x", "gone")}, True),
        ({"clusters/c/x.yaml": flux("x", "gone"), "s.yaml": flux_source("next")}, False),
        ({"x.yaml": app("x", "gone"), ".qoslint.yaml": "{}"}, False),
        ({"x.yaml": app("x", "gone", source="targetRevision: v1")}, False),
        ({"x.yaml": app("x", "envs/<name>")}, False),
        ({"x.yaml": app("x", "lib/x"), ".gitmodules": '[submodule "l"]\npath = lib'}, False),
        ({"x.yaml": app("x", "lib/x"), ".gitmodules": '[submodule "l"]\npath="lib"'}, False),
        ({"clusters/c/x.yaml": flux_source("main") + flux("x", "gone", "suspend: true")}, False),
        ({"examples/x.yaml": app("x", "gone")}, False),
    ],
)
def test_missing_directory_is_an_error_only_if_certain(repository, files, is_error):
    repository.write({**FLEET, ".qoslint.yaml": f'remotes: {{"{URL}": .}}', **files})
    assert list_rules(repository) == (["QOS901"] if is_error else [])


def test_directory_outside_a_sparse_checkout_is_not_an_error(history):
    repository = history.repository.write({**FLEET, "x.yaml": app("x", "gone")})
    history.git("remote", "add", "origin", URL)
    history.git("sparse-checkout", "set", "a", "b", "argo")
    assert list_rules(repository) == []
    history.git("sparse-checkout", "disable")
    assert list_rules(repository) == ["QOS901"]


def test_directory_behind_a_link_to_its_parent_is_not_an_error(repository):
    config = f'remotes: {{"{URL}": .}}'
    repository.write({**FLEET, ".qoslint.yaml": config, "x.yaml": app("x", "top/a")})
    (repository.root / "top").symlink_to(".")
    assert list_rules(repository) == []


@slow
@pytest.mark.parametrize(("revision", "errors"), [("main", ["QOS901"]), ("v1", [])])
def test_failure_says_nothing_about_another_revision(repository, revision, errors):
    application = app("a", "a", source=f"targetRevision: {revision}")
    repository.write({"a/kustomization.yaml": BROKEN, "app.yaml": application})
    assert list_rules(repository) == errors


@slow
@pytest.mark.parametrize(
    ("deployer", "files"),
    [(flux("a", "a"), {"a/kustomization.yaml": BROKEN}), (RELEASE_FROM_GIT, chart("{{ broken }}"))],
    ids=["Kustomization", "HelmRelease"],
)
def test_flux_failure_is_an_error_only_on_its_branch(repository, monkeypatch, deployer, files):
    repository.write({**files, "clusters/c/all.yaml": flux_source("develop") + deployer})
    assert list_rules(repository) == []
    monkeypatch.setenv("GITHUB_BASE_REF", "develop")
    assert list_rules(repository) == ["QOS901"]


@pytest.mark.parametrize(
    ("variable", "value", "is_checked"),
    [
        ("GITHUB_BASE_REF", "env/dev", True),
        ("GITHUB_REF_NAME", "env/dev", True),
        ("GITHUB_REF_NAME", "gh-readonly-queue/env/dev/pr-7-0a1b", True),
        ("GITHUB_REF_NAME", "7/merge", False),
        ("CI_COMMIT_REF_NAME", "env/dev", True),
        ("CI_MERGE_REQUEST_TARGET_BRANCH_NAME", "env/dev", True),
    ],
)
def test_ci_names_the_checked_revision(repository, monkeypatch, variable, value, is_checked):
    monkeypatch.setenv(variable, value)
    files = {
        "a/pod.yaml": sized_pod("a"),
        "app.yaml": app("a", "a", source="targetRevision: env/dev"),
    }
    assert len(repository.write(files).check().coverage.gaps) == (0 if is_checked else 1)


@pytest.mark.parametrize("target", ["GITHUB_BASE_REF", "CI_MERGE_REQUEST_TARGET_BRANCH_NAME"])
def test_branch_name_of_a_pull_request_is_not_trusted(history, monkeypatch, target):
    history.git("checkout", "-b", "v2")
    monkeypatch.setenv(target, "main")
    for variable in ("GITHUB_HEAD_REF", "CI_COMMIT_REF_NAME"):
        monkeypatch.setenv(variable, "v2")
    files = {"a/pod.yaml": sized_pod("a"), "app.yaml": app("a", "a", source="targetRevision: v2")}
    (gap,) = history.repository.write(files).check().coverage.gaps
    assert "revision 'v2'" in gap.message


def environment_roots(pattern="root-{}.yaml", names=("dev", "prod"), memory="512Mi"):
    files = {**PODS, "a/web.yaml": sized_pod("web", "1Gi"), "b/web.yaml": sized_pod("web", memory)}
    for name, path in zip(names, "ab", strict=True):
        files[pattern.format(name)] = app(f"root-{name}", f"apps/{name}")
        files[f"apps/{name}/web.yaml"] = app(f"web-{name}", path)
    return files


@pytest.mark.parametrize("pattern", ["root-{}.yaml", "bootstrap/{}/root.yaml"])
def test_conflicting_environments_are_separate_clusters(repository, pattern):
    shared = {"infra.yaml": app("infra", "c"), "c/pod.yaml": sized_pod("c", "1Gi")}
    repository.write(environment_roots(pattern) | shared)
    assert list_pods(repository) == {"dev": "a web", "prod": "b web", "in-cluster": "c"}
    assert list_rules(repository) == []


def test_roots_for_other_clusters_do_not_split_the_hub(repository):
    roots = {"envs/dev/app.yaml": app("a", "a"), "envs/prod/app.yaml": app("b", "b", "name: west")}
    assert list_pods(repository.write(PODS | roots)) == {"in-cluster": "a", "west": "b"}


def test_snapshot_of_the_hub_does_not_merge_the_environments(history):
    shared = {"infra.yaml": app("infra", "c"), "c/pod.yaml": sized_pod("c", "1Gi")}
    history.repository.write(environment_roots() | shared)
    before = history.run("clusters").stdout
    assert "root-prod.yaml" in before
    hub = snapshot({}, cluster="in-cluster")
    history.repository.write({"qoslint-snapshot-in-cluster.yaml": hub})
    assert history.run("clusters").stdout == before


@pytest.mark.parametrize(
    "files",
    [
        environment_roots(names=("devices", "products")),
        {**PODS, "a-dev.yaml": app("a", "a"), "a-prod.yaml": app("b", "b").replace("shop", "x")},
        environment_roots() | {".qoslint.yaml": "clusters: [{name: in-cluster}]"},
        environment_roots() | {".qoslint.yaml": "clusters: [{name: x, destination: in-cluster}]"},
    ],
)
def test_roots_share_a_cluster_unless_proven_otherwise(repository, files):
    assert len(list_pods(repository.write(files))) == 1
    assert list_rules(repository) == ["QOS203"]


@slow
def test_one_of_the_conflicting_environments_can_be_selected(history):
    overlays = {f"{path}/kustomization.yaml": "resources: [pod.yaml, web.yaml]" for path in "ab"}
    history.repository.write(environment_roots(memory="3Gi") | overlays)
    assert [history.status("check", "--cluster", name) for name in ("dev", "prod")] == [0, 1]


@pytest.mark.parametrize("kind", ["CustomResourceDefinition", "ConfigMap"])
@pytest.mark.parametrize("is_chart", [False, pytest.param(True, marks=slow)])
def test_items_of_any_kind_are_checked(repository, kind, is_chart):
    item = sized_pod("x", "512m").removesuffix("---\n").replace("\n", "\n  ")
    text = f"apiVersion: v1\nkind: {kind}\ndata: {{a: b}}\nitems:\n- {item}"
    assert list_rules(repository.write(chart(text) if is_chart else {"a.yaml": text})) == ["QOS701"]


def test_renamed_repository_gets_a_working_remedy(history):
    history.git("remote", "add", "origin", "https://git.example/renamed")
    notices = history.repository.write(FLEET).check().notices
    (config,) = (item.message.split("`")[1] for item in notices if "Git remote" in item.message)
    assert list_pods(history.repository.write({".qoslint.yaml": config})) == SPLIT


@slow
def test_unused_kustomization_of_its_own_directory_is_not_a_cluster(repository):
    files = {"clusters/east/all.yaml": flux("a", "a"), "b/ks.yaml": flux("b", "b")}
    repository.write({**PODS, **files, "b/kustomization.yaml": "resources: [pod.yaml]"})
    assert list_pods(repository) == {"east": "a", "standalone": "b"}


@pytest.mark.parametrize(("directory", "errors"), [("old", []), ("a", ["QOS213"])])
def test_unused_patch_is_not_validated(repository, directory, errors):
    repository.write({**FLEET, f"{directory}/patch.yaml": sized_pod("x").replace("image: x,", "")})
    assert list_rules(repository) == errors


@pytest.mark.parametrize(
    ("name", "policy", "errors"),
    [("a-${app}", "Never", []), ("a-${app}", "Always", ["QOS213"]), ("a b", "Never", ["QOS213"])],
)
def test_placeholder_in_job_name(repository, name, policy, errors):
    spec = {"restartPolicy": policy, "containers": [{"name": "c", "image": "i"}]}
    job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": name}}
    repository.write({"job.yaml": json.dumps({**job, "spec": {"template": {"spec": spec}}})})
    assert list_rules(repository) == errors


@slow
@pytest.mark.parametrize(
    ("value", "line", "message"),
    [("${a.b}", 6, "Write `$${`"), ("${A}:${TAG}", 1, "flux-system/a does not set TAG.")],
)
def test_substitution_failure_names_its_cause(repository, value, line, message):
    files = {
        "clusters/east/all.yaml": flux("a", "a", "postBuild: {substitute: {A: b}}"),
        "a/pod.yaml": sized_pod("a", spec=f"hostname: {value}"),
    }
    (finding,) = repository.write(files).check().findings
    assert (finding.location.file, finding.location.span.start.line) == ("a/pod.yaml", line)
    assert message in finding.message


@slow
def test_root_kustomization_is_named_after_its_file(repository):
    (finding,) = repository.write({"kustomization.yaml": BROKEN}).check().findings
    assert finding.message.startswith("kustomization.yaml is not rendered")


def test_chart_of_another_deployer_is_listed_as_unchecked(repository):
    text = "apiVersion: application.giantswarm.io/v1alpha1\nkind: App\nmetadata: {name: web}\n"
    (group,) = repository.write({"app.yaml": text}).check().coverage.unchecked
    assert group.names == ("App default/web",)


LOCAL_SECRET = secret("local", "https://kubernetes.default.svc")
REMOTE_BASE = "https://github.com/example/base//x?ref=v1"
GATE = ("check", "--since", "HEAD", "--require-complete", "-o", "concise")


@pytest.fixture
def qoslint(repository, monkeypatch):
    monkeypatch.chdir(repository.root)
    return lambda *arguments: CliRunner().invoke(cli, arguments, standalone_mode=False)


@slow
@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({"apps/b.yaml": sized_pod("b") + sized_pod("a")}, ("apps/b.yaml", 9)),
        (
            {"apps/b/kustomization.yaml": "resources: [a.yaml]", "apps/b/a.yaml": sized_pod("a")},
            ("apps/b/kustomization.yaml", 1),
        ),
    ],
)
def test_error_in_generated_kustomization_points_at_its_resource(repository, files, expected):
    entry = {"clusters/prod/apps.yaml": flux("apps", "apps")}
    repository.write({**entry, "apps/a.yaml": sized_pod("a"), **files})
    (location,) = (item.location for item in repository.check().findings if item.rule == "QOS901")
    assert (location.file, location.span.start.line) == expected


@slow
def test_hub_secret_of_another_instance_does_not_apply(repository):
    objects = member_sets("c")["sets.yaml"]
    repository.write(
        {
            **PODS,
            "overlays/dev/all.yaml": objects.replace(
                "type: cluster", "type: cluster, role: member"
            ),
            "overlays/dev/kustomization.yaml": "resources: [all.yaml]",
            "overlays/prod/all.yaml": objects,
            "overlays/prod/kustomization.yaml": "resources: [all.yaml]",
        }
    )
    clusters = [name for name, pods in list_pods(repository).items() if pods == "a"]
    assert sorted("unknown-cluster" in name for name in clusters) == [False, True]


@slow
@pytest.mark.parametrize(
    "builds",
    [["hub other-set", "set"], ["hub", "hub", "set"], ["east", "west set"]],
    ids=["one hub", "no set beside a hub", "no hub"],
)
def test_cluster_secrets_apply_across_the_builds_of_one_instance(repository, builds):
    application_set = member_sets("c")["sets.yaml"].removeprefix(LOCAL_SECRET)
    label = "type: cluster", "type: cluster, role: member"
    objects = {
        "hub": LOCAL_SECRET.replace(*label),
        "east": secret("east", "https://east").replace(*label),
        "west": secret("west", "https://west"),
        "set": application_set,
        "other-set": application_set.replace("name: c", "name: d").replace("path: a", "path: b"),
    }
    for number, names in enumerate(builds):
        repository.write({f"argo{number}/all.yaml": "".join(map(objects.get, names.split()))})
        repository.write({f"argo{number}/kustomization.yaml": "resources: [all.yaml]"})
    (cluster,) = (name for name, pods in list_pods(repository.write(PODS)).items() if "a" in pods)
    assert cluster in ("local", "in-cluster", "east")


@slow
def test_error_of_generated_kustomization_points_at_the_flux_object(repository):
    patch = "patches: [{patch: '[{op: remove, path: /gone}]', target: {kind: Pod}}]"
    repository.write({"clusters/prod/apps.yaml": flux("apps", "a", patch), **PODS})
    (location,) = (item.location for item in repository.check().findings if item.rule == "QOS901")
    assert location.file == "clusters/prod/apps.yaml"


def member_sets(*names):
    text = """\
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {name: %s}
spec:
  generators: [{clusters: {selector: {matchLabels: {role: member}}}}]
  template:
    metadata: {name: %s}
    spec: {source: {repoURL: %s, path: a}, destination: {name: "{{name}}"}}
---
"""
    return {"sets.yaml": LOCAL_SECRET + "".join(text % (name, name, URL) for name in names)}


@slow
def test_application_sets_for_clusters_outside_git_share_a_placeholder(repository, qoslint):
    repository.write({**PODS, "root.yaml": app("b", "b"), **member_sets("c", "d")})
    assert "a" in list_pods(repository)["unknown-cluster-member"]
    assert list_rules(repository) == []
    assert qoslint("clusters", "-v").stderr.count("clusters are not in Git") == 1
    for cluster in ("name: east, labels: {role: member}", "name: local, labels: {}"):
        repository.write({".qoslint.yaml": f"clusters: [{{{cluster}}}]"})
        assert qoslint("check", "--require-complete").return_value == 0


@slow
@pytest.mark.parametrize(
    ("resources", "file", "addition", "line"),
    [
        ("", "c/pod.yaml", "kind: a: b\n", 7),
        (f"- {REMOTE_BASE}\n", "c/pod.yaml", "kind: a: b\n", 7),
        ("", "c/pod.yaml", "apiVersion: v1\nkind: Service\na: [\n", 9),
        ("", "c/kustomization.yaml", "- missing.yaml\n", 3),
        ("", "chart/templates/all.yaml", "{{ nope }}\n", 7),
    ],
)
def test_change_that_breaks_standalone_target_is_an_error(
    repository, qoslint, *, resources, file, addition, line
):
    files = {
        **FLEET,
        **chart(sized_pod("d")),
        "c/pod.yaml": sized_pod("c"),
        "c/kustomization.yaml": f"resources:\n- pod.yaml\n{resources}",
    }
    repository.write(files)
    repository.commit()
    repository.write({file: files[file] + addition})
    result = qoslint(*GATE)
    (finding,) = (text for text in result.stdout.splitlines() if ": QOS901 " in text)
    assert finding.startswith(f"{file}:{line}:")
    assert (result.return_value, "error" in finding) == (1, True)
    repository.commit()
    repository.write({file: "# A comment\n" + files[file] + addition})
    output = qoslint(*GATE).stdout
    assert "Not checked" in output
    assert ": QOS901 " not in output


@pytest.mark.parametrize(
    ("change", "is_gap"),
    [
        ({"other/root.yaml": app("a", "c")}, True),
        ({"clusters/x/root.yaml": app("x", "dev")}, True),
        ({"root.yaml": app("x", "dev")}, False),
        ({"clusters/x/root.yaml": app("c", "c")}, False),
        ({"dev/root.yaml": app("a", "a", "name: east")}, False),
    ],
)
def test_change_that_reassigns_an_entry_point_is_a_gap(repository, qoslint, change, is_gap):
    roots = {"dev/root.yaml": app("a", "a"), "infra/root.yaml": app("b", "b")}
    repository.write(
        {**PODS, **roots, "a/pod.yaml": sized_pod("a", "1Gi"), "c/pod.yaml": sized_pod("c")}
    )
    repository.commit()
    repository.write(change)
    result = qoslint(*GATE)
    assert result.return_value == int(is_gap)
    assert ("dev/root.yaml (no longer in cluster in-cluster)" in result.stderr) is is_gap


def test_pod_of_a_removed_entry_point_is_a_gap(repository, qoslint):
    roots = {"dev/root.yaml": app("a", "a"), "infra/root.yaml": app("b", "b")}
    repository.write({**PODS, **roots, "a/pod.yaml": sized_pod("a", "1Gi")}).commit()
    repository.write({"dev/root.yaml": ""})
    result = qoslint(*GATE)
    assert result.return_value == 1
    assert "Pod shop/a (no longer in in-cluster)" in result.stderr


@slow
def test_only_the_standalone_job_reports_a_broken_standalone_target(repository, qoslint):
    repository.write({**environment_roots(), **chart(sized_pod("d"))}).commit()
    repository.write(chart("{{ nope }}"))
    assert "QOS901" in qoslint(*GATE, "--cluster=standalone").stdout
    assert "QOS901" not in qoslint(*GATE, "--cluster=dev").stdout


def patch_path(resources, kind, field):
    return {
        "root/kustomization.yaml": f"resources: [{resources}]\n"
        f"patches: [{{path: patch.yaml, target: {{kind: {kind}}}}}]\n",
        "root/patch.yaml": f"- op: replace\n  path: {field}\n  value: gone\n",
    }


@slow
@pytest.mark.parametrize(
    ("files", "expected"),
    [
        (
            {
                "root/a.yaml": app("a", "a"),
                **patch_path("a.yaml", "Application", "/spec/source/path"),
            },
            ("root/patch.yaml", 3),
        ),
        (
            {**chart(app("a", "{{ .Values.path }}")), "chart/values.yaml": "a: 1\npath: gone\n"},
            ("chart/values.yaml", 2),
        ),
    ],
)
def test_missing_directory_is_reported_where_the_path_is_set(repository, files, expected):
    repository.write({**PODS, **files, ".qoslint.yaml": f"remotes: {{'{URL}': .}}"})
    (location,) = (item.location for item in repository.check().findings if item.rule == "QOS901")
    assert (location.file, location.span.start.line) == expected


def test_child_of_build_with_remote_base_needs_fetching(repository):
    files = patch_path("a.yaml", "Application", "/spec/source/path")
    files["root/kustomization.yaml"] += f"components: ['{REMOTE_BASE}']\n"
    files[".qoslint.yaml"] = f"remotes: {{'{URL}': .}}"
    repository.write(
        {**PODS, **files, "root.yaml": app("root", "root"), "root/a.yaml": app("a", "a")}
    )
    report = repository.check()
    (group,) = report.coverage.unchecked
    assert (group.cause, len(group.names)) == ("remote source", 2)
    assert [item.rule for item in report.findings if item.rule.startswith("QOS9")] == ["QOS902"]


@pytest.mark.parametrize("destination", [LOCAL, "name: local"])
@pytest.mark.parametrize(
    ("extra", "expected"),
    [
        ({}, {"prod", "staging"}),
        ({"clusters/prod/root.yaml": app("c", "a")}, {"prod", "public-prod", "staging"}),
        ({".qoslint.yaml": "clusters: [{name: local}]"}, {"local"}),
    ],
)
def test_installations_with_the_same_local_secret_are_split(
    repository, destination, extra, expected
):
    repository.write(
        {
            "a/pod.yaml": sized_pod("web"),
            "b/pod.yaml": sized_pod("web", "1Gi"),
            "public-prod/root.yaml": app("a", "a", destination) + LOCAL_SECRET,
            "public-staging/root.yaml": app("b", "b", destination) + LOCAL_SECRET,
            **extra,
        }
    )
    assert set(list_pods(repository)) == expected


def application_set(name, site):
    return f"""\
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {{name: {name}, namespace: argocd}}
spec:
  generators: [{{list: {{elements: [{{site: {site}}}]}}}}]
  template:
    metadata: {{name: "{{{{site}}}}"}}
    spec:
      source: {{repoURL: {URL}, path: "{{{{site}}}}"}}
      destination: {{{LOCAL}, namespace: shop}}
"""


@pytest.mark.parametrize(("second_name", "rules"), [("apps", []), ("more", ["QOS203"])])
def test_rival_application_sets_are_in_separate_clusters(repository, second_name, rules):
    files = {
        ".qoslint.yaml": f"remotes: {{'{URL}': .}}",
        "north/set.yaml": application_set("apps", "limits"),
        "south/set.yaml": application_set(second_name, "web"),
        "limits/limits.yaml": LIMITS,
        "web/pod.yaml": sized_pod("web"),
    }
    assert list_rules(repository.write(files)) == rules


@slow
def test_application_below_two_failed_builds_keeps_its_cluster(repository):
    files = {
        "root.yaml": app("outer", "outer", "name: east"),
        "outer/kustomization.yaml": "resources: [app.yaml]\nunknownField: 1",
        "outer/app.yaml": app("inner", "inner"),
        "inner/kustomization.yaml": "resources: [app.yaml]\nunknownField: 1",
        "inner/app.yaml": app("a", "a", "name: west"),
        "a/pod.yaml": sized_pod("a"),
    }
    assert list_pods(repository.write(files))["west"] == "a"


@slow
def test_bootstrap_decides_which_files_of_its_directory_are_applied(repository):
    files = {
        "clusters/east/kustomization.yaml": "resources: [sync.yaml, a.yaml]",
        "clusters/east/sync.yaml": flux("flux-system", "clusters/east"),
        "clusters/east/a.yaml": flux("a", "a"),
        "clusters/east/b.yaml": flux("b", "b"),
    }
    assert list_pods(repository.write(PODS | files))["east"] == "a"


@slow
def test_standalone_kustomization_excludes_no_file_in_a_fleet(repository):
    files = {
        "tools/kustomization.yaml": "resources: [c.yaml]",
        "tools/c.yaml": sized_pod("c"),
        "tools/by-hand/limits.yaml": LIMITS,
    }
    assert list_rules(repository.write(FLEET | files)) == ["QOS203"]


@slow
def test_selection_finds_a_rendered_flux_kustomization(repository):
    files = chart(flux("a", "a", "postBuild: {substitute: {NAME: web}}"))
    files |= {"root.yaml": app("root", "chart"), "a/pod.yaml": sized_pod("'${NAME}'")}
    assert list_pods(repository.write(files).commit(), "a") == {"in-cluster": "web"}


@slow
def test_edit_to_a_generated_variable_reaches_its_pod(history):
    generator = (
        "namespace: flux-system\ngeneratorOptions: {disableNameSuffixHash: true}\n"
        "configMapGenerator: [{name: sizes, envs: [sizes.env]}]"
    )
    substitution = "postBuild: {substituteFrom: [{kind: ConfigMap, name: sizes}]}"
    files = {
        "clusters/east/all.yaml": flux("vars", "vars") + flux("a", "a", substitution),
        "vars/kustomization.yaml": generator,
        "vars/sizes.env": "SIZE=1Gi",
        "a/pod.yaml": sized_pod("a", "${SIZE}") + LIMITS,
    }
    history.commit(files).commit({"vars/sizes.env": "SIZE=2Gi"})
    assert "QOS203" in history.run("check", "--since=HEAD~1").stdout


@slow
def test_invalid_expression_is_not_located_in_an_exempt_object(repository):
    text = sized_pod("%s", spec="hostname: '${a b}'").removesuffix("---\n")
    files = {
        "clusters/prod/a.yaml": flux("a", "a", "postBuild: {substitute: {A: b}}"),
        "a/a.yaml": text % "a, annotations: {kustomize.toolkit.fluxcd.io/substitute: disabled}",
        "a/b.yaml": text % "b",
    }
    findings = repository.write(files).check().findings
    assert [item.location.file for item in findings if item.rule == "QOS901"] == ["a/b.yaml"]


@slow
def test_lone_kustomization_beside_a_cluster_is_deployed(repository):
    files = {
        "sites/east/sync.yaml": flux("flux-system", "sites/east") + sized_pod("a"),
        "sites/west/sync.yaml": flux("sync", "sites/west") + sized_pod("b"),
        "sites/north/sync.yaml": flux("flux-system", "sites/north") + sized_pod("c"),
    }
    assert list_pods(repository.write(files)) == {**SPLIT, "north": "c"}


def test_remote_component_of_flux_gets_no_advice_to_fetch(repository):
    sync = flux("x", "web", "components: ['https://git.example/a/b//small?ref=v1']")
    report = repository.write({"clusters/c/x.yaml": sync, "web/pod.yaml": sized_pod("a")}).check()
    [finding] = (item for item in report.findings if item.rule == "QOS902")
    assert finding.help == "qoslint cannot fetch it, so copy it into the repository."
