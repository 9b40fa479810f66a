"""What fails `check --since` and `--staged`, beyond a new error on an edited line."""

import pytest

from tests.scenarios.diff.builders import (
    CHART,
    CLASS,
    FLUX_SYNC,
    INVALID_POD,
    LOCAL_RELEASE,
    LOOSE,
    POD,
    REMOTE_APPLICATION,
    REMOTE_RELEASE,
    TIGHT,
    VALUES_MAP,
    check,
    list_errors,
    make_application,
)


def test_renamed_class_is_one_error_that_names_its_user(history):
    history.commit({"class.yaml": CLASS, "api.yaml": POD + "  priorityClassName: high\n"})
    history.commit({"class.yaml": CLASS.replace("high", "higher")})
    (finding,) = list_errors(history, "--since", "HEAD~1")
    assert finding["rule"] == "QOS010"
    assert "PriorityClass high" in finding["message"]
    assert finding["objects"] == ["Pod shop/api"]


def test_workload_that_changes_its_namespace_keeps_its_references(history):
    pod = POD + "  priorityClassName: high\n"
    history.commit({"class.yaml": CLASS, "api.yaml": pod})
    history.commit({"api.yaml": pod.replace("high", "hihg").replace("shop", "store")})
    (finding,) = list_errors(history, "--since", "HEAD~1")
    assert finding["rule"] == "QOS010"


def test_class_that_was_never_here_may_exist_elsewhere(history):
    history.commit({"api.yaml": POD})
    history.commit({"api.yaml": POD + "  priorityClassName: high\n"})
    assert not list_errors(history, "--since", "HEAD~1")


def test_change_inside_path_reports_pods_outside_it(history):
    history.commit({"apps/api.yaml": POD, "platform/caps.yaml": LOOSE})
    history.commit({"platform/caps.yaml": TIGHT})
    (error,) = list_errors(history, "platform", "--since", "HEAD~1")
    assert error["at"]["file"] == "apps/api.yaml"


def test_error_that_one_variant_loses_is_still_new_in_another(history):
    pods = {"dev/api.yaml": POD, "prod/api.yaml": POD}
    history.commit({**pods, "dev/caps.yaml": TIGHT, "prod/caps.yaml": LOOSE})
    history.commit({"dev/caps.yaml": LOOSE, "prod/caps.yaml": TIGHT})
    (error,) = list_errors(history, "--since", "HEAD~1")
    assert error["at"]["file"] == "prod/api.yaml"


def test_move_between_clusters_is_not_mistaken_for_a_rename_under_paths(history):
    config = "clusters: [{name: dev, paths: [dev]}, {name: prod, paths: [prod]}]\n"
    pods = {"dev/api.yaml": POD, "prod/api.yaml": POD, "dev/bad.yaml": INVALID_POD}
    history.commit({".qoslint.yaml": config, **pods})
    history.git("mv", "dev/bad.yaml", "prod/bad.yaml")
    assert list_errors(history, "dev/bad.yaml", "prod/bad.yaml", "--since", "HEAD")


def test_error_of_either_parent_is_not_new_during_a_merge(history):
    history.commit({"api.yaml": POD})
    history.git("checkout", "--quiet", "-b", "other")
    history.commit({"bad.yaml": INVALID_POD})
    history.git("checkout", "--quiet", "main")
    history.commit({"class.yaml": CLASS})
    history.git("merge", "--quiet", "--no-commit", "other")
    assert not list_errors(history, "--staged")
    history.commit({})
    assert list_errors(history, "--since", "HEAD~1")


def test_error_that_only_the_merge_has_is_new(history):
    history.commit({"class.yaml": CLASS})
    history.git("checkout", "--quiet", "-b", "other")
    history.commit({"api.yaml": POD})
    history.git("checkout", "--quiet", "main")
    history.commit({"caps.yaml": TIGHT})
    history.git("merge", "--quiet", "--no-commit", "other")
    assert list_errors(history, "--staged")


@pytest.mark.parametrize(
    ("before", "after", "remark"),
    [
        (LOOSE, TIGHT, "Found only with this change's configuration and context."),
        (TIGHT, LOOSE, "merge it in a separate pull request first."),
    ],
    ids=["tightened", "relaxed"],
)
def test_changed_context_is_checked_under_both_versions(history, before, after, remark):
    history.commit({".qoslint.yaml": "context: [live.yaml]\n", "live.yaml": before})
    history.commit({"live.yaml": after, "api.yaml": POD})
    (error,) = list_errors(history, "--since", "HEAD~1", "--config-from", "HEAD~1")
    assert error["help"].endswith(remark)


def test_broken_context_does_not_relax_the_check(history):
    history.commit({".qoslint.yaml": "context: [live.yaml]\n", "live.yaml": TIGHT})
    history.commit({"live.yaml": TIGHT + "status: [\n", "api.yaml": POD})
    rejection, syntax = list_errors(history, "--since", "HEAD~1", "--config-from", "HEAD~1")
    assert (rejection["rule"], syntax["rule"]) == ("QOS203", "QOS901")
    assert "max:" in TIGHT.splitlines()[rejection["related"][0]["at"]["line"] - 1]


def test_nested_configuration_is_reported_as_ignored(history):
    history.commit({".qoslint.yaml": "rules: {}\n", "apps/api.yaml": POD})
    history.commit({"apps/.qoslint.yaml": "exclude: ['*']\n", "apps/bad.yaml": INVALID_POD})
    status, report = check(history, "--since", "HEAD~1", "--config-from", "HEAD~1")
    assert status == 1
    assert any(item.get("file") == "apps/.qoslint.yaml" for item in report["notices"])


@pytest.mark.slow
def test_context_that_is_no_longer_deployed_fails_require_complete(history):
    history.git("remote", "add", "origin", "https://git.example/fleet.git")
    applications = {f"argocd/{name}.yaml": make_application(name, name) for name in ("a", "b")}
    history.commit({"a/api.yaml": POD, "b/caps.yaml": LOOSE, **applications})
    history.commit({}, "argocd/b.yaml")
    status, report = check(history, "--since", "HEAD~1")
    assert status == 0
    assert any("LimitRange shop/caps" in item["message"] for item in report["findings"])
    assert check(history, "--since", "HEAD~1", "--require-complete")[0] == 1


@pytest.mark.slow
def test_unknown_field_is_accepted_by_the_printed_setting(history):
    history.git("remote", "add", "origin", "https://git.example/fleet.git")
    history.commit({"a/api.yaml": POD, "app.yaml": make_application("a", "a")})
    history.commit({"app.yaml": make_application("a", "a") + "  newFeature: true\n"})
    status, report = check(history, "--require-complete")
    [group] = report["coverage"]["unchecked"]
    assert status == 1
    history.commit({".qoslint.yaml": group["remedy"].split("`")[1]})
    assert check(history, "--require-complete")[0] == 0
    gate = ("--require-complete", "--since", "HEAD~2")
    assert check(history, *gate)[0] == 0
    assert check(history, *gate, "--config-from", "HEAD~2")[0] == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    "files",
    [
        {"main.tf": 'resource "kubernetes_deployment" "web" {}'},
        {"Tiltfile": "helm_remote('db')"},
        {"Pulumi.yaml": "name: a", "a.py": "import pulumi_kubernetes\nDeployment('a')"},
    ],
    ids=["terraform", "tilt", "pulumi"],
)
def test_file_of_another_tool_is_a_new_gap_only_once(history, files):
    history.commit({"api.yaml": POD})
    history.commit(files)
    history.git("reset", "--quiet", "--soft", "HEAD~1")
    assert check(history, "--staged", "--require-complete")[0] == 1
    history.commit({})
    history.commit({"class.yaml": CLASS})
    assert check(history, "--since", "HEAD~1", "--require-complete")[0] == 0


@pytest.mark.slow
def test_ignoring_an_input_of_a_flux_build_fails(history):
    history.git("remote", "add", "origin", "https://git.example/fleet.git")
    apps = {"apps/kustomization.yaml": "resources: [api.yaml]", "apps/api.yaml": POD}
    history.commit({"sync.yaml": FLUX_SYNC, **apps})
    history.commit({".sourceignore": "api.yaml"})
    history.git("reset", "--quiet", "--soft", "HEAD~1")
    (error,) = list_errors(history, "--staged")
    assert "needs 'apps/api.yaml'" in error["message"]


def test_unaffected_workload_beside_an_affected_one_is_no_gap(history):
    elsewhere = POD.replace("shop", "tools")
    history.commit({"pods.yaml": f"{POD}---\n{elsewhere}", "platform/class.yaml": CLASS})
    history.commit({"platform/caps.yaml": LOOSE})
    _, report = check(history, "platform", "--since", "HEAD~1")
    assert report["coverage"]["unchecked"] == []


@pytest.mark.slow
def test_fingerprint_of_a_shared_line_is_the_same_in_partial_runs(history):
    overlays = {
        f"overlays/{name}/kustomization.yaml": f"resources: [../../base]\nnamespace: {name}\n"
        for name in ("dev", "prod")
    }
    base = {"base/kustomization.yaml": "resources: [pod.yaml]\n", "base/pod.yaml": INVALID_POD}
    history.commit(base | overlays)
    (full,) = list_errors(history)
    for selection in (["overlays/prod"], ["--cluster", "dev"]):
        (partial,) = list_errors(history, *selection)
        assert partial["objects"] != full["objects"]
        assert partial["fingerprint"] == full["fingerprint"]


ARGO_PROJECT = {
    "argocd/web.yaml": REMOTE_APPLICATION,
    "argocd/classes.yaml": make_application("classes", "classes"),
    "classes/high.yaml": CLASS,
    "values/web.yaml": "priorityClassName: high\n",
}
FLUX_PROJECT = {
    "argocd/web.yaml": make_application("web", "."),
    "release.yaml": REMOTE_RELEASE,
    "map.yaml": VALUES_MAP,
}


@pytest.mark.parametrize(
    ("project", "file", "old", "new", "message"),
    [
        (
            ARGO_PROJECT,
            "argocd/web.yaml",
            "$values",
            "$valuse",
            "source with `ref: valuse`",
        ),
        (ARGO_PROJECT, "argocd/web.yaml", "ref: values", "ref: git", "with `ref: values`"),
        (ARGO_PROJECT, "values/web.yaml", "high", "[", "cannot parse values"),
        (ARGO_PROJECT, "classes/high.yaml", "high", "higher", "still needs PriorityClass high"),
        (FLUX_PROJECT, "map.yaml", "values.yaml", "prod.yaml", "key values.yaml of ConfigMap web"),
        (FLUX_PROJECT, "map.yaml", "replicas: 1", "replicas: [", "is not valid YAML"),
    ],
    ids=["ref-typo", "ref-renamed", "file-syntax", "class-renamed", "key-renamed", "key-syntax"],
)
def test_broken_input_of_a_remote_chart_fails(history, project, file, old, new, message):
    history.git("remote", "add", "origin", "https://git.example/fleet.git")
    history.commit(project)
    history.commit({file: project[file].replace(old, new)})
    (error,) = list_errors(history, "--since", "HEAD~1")
    assert message in error["message"]
    history.commit({"api.yaml": POD})
    assert not list_errors(history, "--since", "HEAD~1")


@pytest.mark.parametrize("chart", ["chart: web", "path: charts/web"])
def test_deleted_values_file_fails_although_another_is_missing(history, chart):
    application = REMOTE_APPLICATION.replace("web.yaml]", "web.yaml, $values/absent.yaml]")
    history.git("remote", "add", "origin", "https://git.example/fleet.git")
    history.commit({**ARGO_PROJECT, "argocd/web.yaml": application.replace("chart: web", chart)})
    history.commit({}, "values/web.yaml")
    (error,) = list_errors(history, "--since", "HEAD~1")
    assert "still needs values/web.yaml" in error["message"]


OBJECT = "apiVersion: v1\nkind: %s\nmetadata: {name: other}\ndata:\n"
HELMFILE = "releases: [{name: web, chart: ./web, values: [%s, web/size.yaml]}]"
INCOMPLETE_RELEASES = {
    "argocd": {
        "app.yaml": make_application("web", "web, helm: {valueFiles: [absent.yaml, size.yaml]}")
    },
    "flux": {"release.yaml": LOCAL_RELEASE},
    "fleet": {"web/fleet.yaml": "helm: {valuesFiles: [absent.yaml, size.yaml]}"},
    "helmfile": {"helmfile.yaml": HELMFILE % "absent.yaml"},
    "helmfile-template": {"helmfile.yaml": HELMFILE % "a.gotmpl", "a.gotmpl": "a: {{ 1 }}"},
}


@pytest.mark.parametrize("deployer", INCOMPLETE_RELEASES)
def test_deleted_values_file_of_a_local_chart_fails_after_an_unavailable_one(history, deployer):
    history.git("remote", "add", "origin", "https://git.example/fleet.git")
    history.commit({**CHART, **INCOMPLETE_RELEASES[deployer], "web/size.yaml": "replicas: 1"})
    history.commit({"web/size.yaml": "replicas: 2"})
    # Only the Application is certain to fail, and the change edits one of its inputs.
    errors = [item["rule"] for item in list_errors(history, "--since", "HEAD~1")]
    assert errors == (["QOS901"] if deployer == "argocd" else [])
    history.commit({}, "web/size.yaml")
    (error,) = list_errors(history, "--since", "HEAD~1")
    assert "still needs web/size.yaml" in error["message"]


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["ConfigMap", "Pod"])
@pytest.mark.parametrize("text", ["plain", "{{ $labels.pod }}"])
def test_chart_that_renders_invalid_yaml_fails_for_any_kind(history, kind, text):
    template = OBJECT % kind + f"  a: '{{{{ `{text}` }}}}'\n  b: c: d\n"
    history.commit(CHART)
    history.commit({"web/templates/other.yaml": template})
    (error,) = list_errors(history, "--since", "HEAD~1")
    assert (error["rule"], error["at"]["file"]) == ("QOS901", "web/templates/other.yaml")


@pytest.mark.parametrize("value", ["c: d", "{{ c }} d"])
def test_invalid_yaml_of_any_kind_fails_in_a_deployed_directory(history, value):
    history.git("remote", "add", "origin", "https://git.example/fleet.git")
    history.commit({"app.yaml": make_application("api", "api"), "api/pod.yaml": POD})
    history.commit({"api/map.yaml": OBJECT % "ConfigMap" + f"  b: {value}\n"})
    (error,) = list_errors(history, "--since", "HEAD~1")
    assert error["rule"] == "QOS901"
    history.commit({"api/map.yaml": f"apiVersion: example/v1\nkind: Settings\nb: {value}\n"})
    assert not list_errors(history, "--since", "HEAD~2")


@pytest.mark.slow
def test_invalid_yaml_may_be_due_to_a_subchart_that_was_not_fetched(history):
    dependency = "{name: db, version: 1.0.0, repository: 'https://charts.example'}"
    chart = f"{{apiVersion: v2, name: web, version: 1.0.0, dependencies: [{dependency}]}}"
    template = OBJECT % "ConfigMap" + "  a: {{ .Values.host }}: 80\n"
    history.commit({**CHART, "web/Chart.yaml": chart, "web/templates/map.yaml": template})
    status, report = check(history)
    assert (status, report["coverage"]["unchecked"][0]["cause"]) == (0, "remote source")
    assert [pod["name"] for pod in report["pods"]] == ["api"]
    history.commit({"web/templates/map.yaml": template.replace("ConfigMap", "Pod")})
    assert list_errors(history)


def test_values_of_an_incomplete_release_are_not_judged(history):
    values = {"a.yaml": "resources: {limits: {memory: 'ref+vault://a#/b'}}", "web/size.yaml": ""}
    history.commit({**CHART, **values, "helmfile.yaml": HELMFILE % "a.yaml, absent.yaml"})
    assert [item["rule"] for item in list_errors(history)] == ["QOS901"]


@pytest.mark.parametrize(
    ("file", "old", "new", "message"),
    [
        ("release.yaml", "kind: ConfigMap", "kind: Secret", "now needs Secret web"),
        ("map.yaml", "replicas: 1", "replicas: [", "is not valid YAML"),
    ],
    ids=["kind", "syntax"],
)
def test_broken_values_of_a_standalone_release_fail(history, file, old, new, message):
    project = {"release.yaml": REMOTE_RELEASE, "map.yaml": VALUES_MAP}
    history.commit(project)
    history.commit({file: project[file].replace(old, new)})
    (error,) = list_errors(history, "--since", "HEAD~1")
    assert message in error["message"]


@pytest.mark.slow
def test_excluded_class_is_lost_coverage_unless_it_changes_too(history):
    history.commit({"class.yaml": CLASS, "api.yaml": POD + "  priorityClassName: high\n"})
    history.commit({".qoslint.yaml": "exclude: [class.yaml]\n"})
    status, report = check(history, "--since", "HEAD~1")
    assert status == 0
    assert "QOS008" in [item["rule"] for item in report["findings"]]
    assert check(history, "--since", "HEAD~1", "--require-complete")[0] == 1
    history.commit({"class.yaml": CLASS.replace("high", "higher")})
    assert list_errors(history, "--since", "HEAD~2")


@pytest.mark.slow
def test_class_in_a_chart_is_named_by_its_path(history):
    template = "charts/platform/templates/class.yaml"
    project = {
        "argocd/api.yaml": make_application("api", "api"),
        "argocd/platform.yaml": make_application("platform", "charts/platform"),
        "api/pod.yaml": POD + "  priorityClassName: high\n",
        "charts/platform/Chart.yaml": "{apiVersion: v2, name: classes, version: 1.0.0}",
    }
    history.git("remote", "add", "origin", "https://git.example/fleet.git")
    history.commit({**project, template: CLASS})
    history.commit({template: CLASS.replace("high", "higher")})
    (error,) = list_errors(history, "charts", "--since", "HEAD~1")
    assert f"which {template} no longer provides" in error["message"]


def test_deletion_inside_path_reports_the_target_outside_it(history):
    history.git("remote", "add", "origin", "https://git.example/fleet.git")
    history.commit(ARGO_PROJECT)
    history.commit({}, "values/web.yaml")
    (error,) = list_errors(history, "values", "--since", "HEAD~1")
    assert error["at"]["file"] == "argocd/web.yaml"
    assert not list_errors(history, "classes", "--since", "HEAD~1")


@pytest.mark.slow
def test_command_that_the_change_adds_is_not_run(history, tmp_path_factory):
    marker = tmp_path_factory.mktemp("outside") / "ran"
    history.commit({".qoslint.yaml": "rules: {}\n", "api.yaml": POD})
    history.commit({".qoslint.yaml": f"commands: [{{file: api.yaml, run: [touch, '{marker}']}}]\n"})
    check(history, "--since", "HEAD~1", "--config-from", "HEAD~1", "--allow-exec")
    assert not marker.exists()
    check(history, "--allow-exec")
    assert marker.exists()
