"""The `paths` and `charts` that `init` writes: they change nothing until the user edits them."""

import pytest

from qoslint.core.errors import ConfigError
from qoslint.core.results.findings import Severity
from qoslint.project.init.generator import generate_config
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

pytestmark = pytest.mark.slow

STRICT = limit_range().replace("default: {memory: 1Gi}", "max: {memory: 128Mi}")
"""Rejects every pod of `deployment` in its cluster."""
TERRAFORM = 'resource "helm_release" "web" {\n  chart = "./web"\n  set {\n    name = "x"\n  }\n}\n'
UNSIZED = limited_deployment("job", "").replace(", limits: {memory: 256Mi}", "")
LAYOUTS = {
    "shared context": {**overlays(), "platform/limits.yaml": STRICT},
    "context without a namespace": {
        "prod/a/limits.yaml": limit_range("labels: {}"),
        "prod/b/job.yaml": UNSIZED,
        "dev/job.yaml": UNSIZED,
    },
    "leftover overlay": {
        **overlays(),
        "clusters/prod/all.yaml": flux_kustomization("platform", "platform"),
        "platform/limits.yaml": STRICT,
        "platform/agent.yaml": limited_deployment("agent", "monitoring"),
    },
    "hub and environments": {
        "argo/platform.yaml": application("platform", "platform"),
        "argo/root-dev.yaml": application("web-dev", "web/overlays/staging"),
        "argo/root-prod.yaml": application("web-prod", "web/overlays/prod"),
        "platform/limits.yaml": STRICT,
        **overlays(),
    },
    "values of another tool": {
        **chart("web", **{"values-prod.yaml": "memory: 1Gi\n"}),
        "main.tf": TERRAFORM,
    },
    "examples": {
        **overlays(),
        "examples/pod.yaml": limited_deployment("demo"),
        "a.yaml": limited_deployment("a"),
    },
    "broken overlay": {**overlays(), "old/kustomization.yaml": "patches: [{patch: '[]'}]"},
}


def write_config(repository, files):
    text = generate_config(make_config(repository.write(files).root))
    repository.write({".qoslint.yaml": text})
    return text


def describe(repository):
    report = repository.check()
    errors = [item for item in report.findings if item.severity is Severity.ERROR]
    return report.pods, [(item.rule, item.location) for item in errors]


def list_pods(repository):
    return {(pod.cluster, pod.name): pod.status for pod in repository.check().pods}


@pytest.mark.parametrize("layout", LAYOUTS)
def test_map_changes_no_pod_and_no_error(repository, layout):
    before = describe(repository.write(LAYOUTS[layout]))
    write_config(repository, {})
    assert describe(repository) == before


@pytest.mark.parametrize(
    ("layout", "context"),
    [("shared context", "platform"), ("hub and environments", "argo/platform.yaml")],
)
def test_stated_cluster_keeps_the_context_that_it_shared(repository, layout, context):
    clusters = load_yaml(write_config(repository, LAYOUTS[layout]))["clusters"]
    [prod] = (item for item in clusters if item["name"] == "prod")
    assert prod["paths"]
    assert prod["context"] == [context]


@pytest.mark.parametrize(
    ("layout", "line"),
    [
        (
            "context without a namespace",
            "# paths: # listing this would change Deployment default/job",
        ),
        ("values of another tool", "# - path: web # these values give a pod that is rejected"),
        ("leftover overlay", "#   - web/overlays/prod"),
        ("examples", "#   - examples # it seems to be an example"),
    ],
)
def test_doubtful_entry_is_commented_out_with_its_reason(repository, layout, line):
    assert line in map(str.strip, write_config(repository, LAYOUTS[layout]).splitlines())


def test_warning_about_another_variant_comments_out_only_the_two_entries(repository):
    files = {
        **overlays(),
        "platform/prod/limits.yaml": STRICT,
        "api/api.yaml": limited_deployment("api"),
    }
    clusters = load_yaml(write_config(repository, files))["clusters"]
    assert [item["name"] for item in clusters if "paths" in item] == ["staging"]
    assert "QOS216" in {finding.rule for finding in repository.check().findings}


def test_moving_a_path_corrects_the_guess(repository):
    text = write_config(repository, {**overlays(), "sandbox/limits.yaml": STRICT})
    assert list_pods(repository)["prod", "web"] == "Burstable"

    text = text.partition("  - name: sandbox")[0] + "  - name: staging"
    edited = text.replace("- web/overlays/prod\n", "- web/overlays/prod\n      - sandbox\n")
    repository.write({".qoslint.yaml": edited})

    assert list_pods(repository) == {("prod", "web"): "rejected", ("staging", "web"): "Burstable"}


def test_new_applications_are_found(repository):
    files = {
        "deploy/prod/web/web.yaml": limited_deployment("web"),
        "deploy/dev/a.yaml": limited_deployment("a"),
    }
    write_config(repository, files)
    repository.write(
        {
            "deploy/prod/api/api.yaml": limited_deployment("api"),
            "db/overlays/prod/db.yaml": limited_deployment("db"),
            "db/overlays/prod/kustomization.yaml": kustomization("db.yaml"),
        }
    )
    assert {name for cluster, name in list_pods(repository) if cluster == "prod"} == {
        *("web", "api", "db")
    }


def test_new_component_joins_its_cluster(repository, run_clusters):
    def component(name, text):
        sync = flux_kustomization(name, f"k8s/{name}")
        return {f"k8s/{name}/sync.yaml": sync, f"k8s/{name}/all.yaml": text}

    write_config(
        repository,
        component("flux-system", "")
        | component("policy", STRICT)
        | {"k8s/manual/job.yaml": limited_deployment("job", "lab")},
    )
    assert run_clusters(repository)["flux-system"] is False
    repository.write(component("web", limited_deployment("web")))
    assert list_pods(repository)["flux-system", "web"] == "rejected"
    assert run_clusters(repository)["flux-system"] is True


def test_path_of_a_leftover_has_nothing_that_is_deployed(repository):
    files = {f"apps/{name}/a.yaml": limited_deployment(name) for name in ("web", "a", "b")}
    text = write_config(repository, {"argo/web.yaml": application("web", "apps/web"), **files})
    assert "#   - apps/a\n    #   - apps/b\n" in text


@pytest.mark.parametrize(
    ("file", "text", "rule"),
    [
        ("platform/shop.yaml", STRICT, "QOS203"),
        ("api/api.yaml", limited_deployment("api", "lab"), "QOS203"),
        ("api/production/api.yaml", limited_deployment("api", "lab"), "QOS203"),
        ("api/qa/api.yaml", limited_deployment("api", "lab"), "QOS203"),
        ("policy/shop.yaml", STRICT, "QOS216"),
        ("policy/qa/shop.yaml", STRICT, None),
    ],
    ids=["shared path", "workload", "spelling", "environment", "context", "other variant"],
)
def test_map_hides_no_later_rejection(repository, file, text, rule):
    write_config(repository, {**overlays(), "platform/lab.yaml": STRICT.replace("shop", "lab")})
    rules = {finding.rule for finding in repository.write({file: text}).check().findings}
    assert rules & {"QOS203", "QOS216"} == {rule} - {None}


def test_workload_outside_all_paths_is_still_checked(repository):
    write_config(repository, overlays())
    repository.write({"api/api.yaml": limited_deployment("api", memory="1Gi")})
    assert list_pods(repository)["standalone", "api"] == "rejected"


def test_nothing_is_guessed_once_the_map_is_written(repository, run_clusters):
    files = {**overlays(), **chart("api", **{"values-qa.yaml": "memory: 96Mi\n"})}
    assert run_clusters(repository.write(files)) == {
        "default": True, "prod": True, "qa": True, "staging": True,
    }  # fmt: skip
    write_config(repository, {})
    assert run_clusters(repository) == dict.fromkeys(["default", "prod", "qa", "staging"], False)


def test_missing_path_is_one_error_at_its_line(repository):
    text = write_config(repository, overlays()).replace("overlays/prod", "overlays/gone")
    line = 1 + text.partition("overlays/gone")[0].count("\n")
    with pytest.raises(ConfigError, match=rf"^\.qoslint\.yaml:{line}:.* does not exist"):
        repository.write({".qoslint.yaml": text}).check()


@pytest.mark.parametrize("others", ["", ", {name: standalone}"])
@pytest.mark.parametrize("cluster", ["prod", "in-cluster"])
def test_moved_leftover_joins_what_gitops_deploys(repository, cluster, others):
    deployers = {
        "prod": {
            "clusters/prod/sync.yaml": flux_kustomization("flux-system", "clusters/prod"),
            "clusters/prod/platform.yaml": flux_kustomization("platform", "platform"),
        },
        "in-cluster": {"argo/platform.yaml": application("platform", "platform")},
    }
    files = {"platform/limits.yaml": STRICT, "platform/web.yaml": limited_deployment("web")}
    repository.write({**deployers[cluster], **files, "manual/job.yaml": limited_deployment("job")})
    config = f"clusters: [{{name: {cluster}, paths: [manual]}}{others}]"
    repository.write({".qoslint.yaml": config})
    assert list_pods(repository) == {(cluster, "web"): "rejected", (cluster, "job"): "rejected"}


@pytest.mark.parametrize("directory", ["manual", "manual/qa"])
def test_leftover_keeps_its_external_priority_class(repository, directory):
    job = limited_deployment("job").replace(
        "containers:", "priorityClassName: ext\n      containers:"
    )
    files = {"argo/web.yaml": application("web", "web"), "web/web.yaml": limited_deployment("web")}
    before = describe(repository.write({**files, f"{directory}/job.yaml": job}))
    write_config(repository, {})
    assert describe(repository) == before


def test_version_goes_to_the_cluster_that_deploys_its_source(repository):
    eksctl = "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\n"
    files = {
        "argo/a.yaml": application("a", "web", "name: dev"),
        "argo/b.yaml": application("b", "web", "name: prod"),
        "argo/system.yaml": application("system", "system", "name: prod"),
        "system/eks.yaml": eksctl + "metadata: {name: main, version: '1.33'}\n",
        "web/web.yaml": limited_deployment("web"),
    }
    clusters = load_yaml(write_config(repository, files))["clusters"]
    versions = {item["name"]: item.get("kubernetes") for item in clusters}
    assert (versions["dev"], versions["prod"]) == (None, "1.33")


def test_cluster_with_added_paths_renders_for_its_own_version(tmp_path):
    (tmp_path / "manual").mkdir()
    text = """clusters:
      - {name: dev, kubernetes: "1.33"}
      - {name: prod, kubernetes: "1.35", paths: [manual]}
    """
    find_version = make_config(tmp_path, text).rendering.kubernetes
    assert find_version("clusters/prod/web.yaml") == "1.35"
