"""Resolution of Argo CD Applications: tool detection, values and options."""

from __future__ import annotations

import pytest

from qoslint.core.results.findings import Notice
from qoslint.gitops.argocd.sources import (
    iter_manifest_files,
    parse_image_override,
    read_deployed_text,
)
from qoslint.gitops.repository import LocalRepository
from qoslint.renderers.helm.values import merge_layers
from qoslint.renderers.records import ChartSpec, HelmParameter, Overlay
from qoslint.renderers.secrets import UNKNOWN_VALUE
from qoslint.renderers.target import DirectorySpec, RenderTarget, UnresolvedTarget
from qoslint.source.document import ApplyMethod
from tests.gitops.conftest import ORIGIN

CHART = {"charts/web/Chart.yaml": "name: web\nversion: 1.0.0\n", "charts/web/values.yaml": "a: 1\n"}


def _get_only_chart(resolutions):
    (target,) = resolutions
    assert isinstance(target, RenderTarget), target
    assert isinstance(target.spec, ChartSpec)
    return target.spec


def test_chart_gets_release_and_namespace_from_application(argo, application):
    (target,) = argo({**CHART, "app.yaml": application("path: charts/web")})
    assert target == RenderTarget(
        "Application argocd/web",
        "app.yaml",
        ChartSpec("charts/web", "web", "shop", "", has_lookup=False),
        line=11,
        declaration=("app.yaml", 11),
        declared_by=("app.yaml", 0),
        namespace="shop",
        apply_method=ApplyMethod.CLIENT_SIDE,
        deployer="Application",
        deployer_name="web",
    )


def test_helm_options_are_passed_to_chart(argo, application):
    source = """
        path: charts/web
        helm:
          releaseName: other
          namespace: elsewhere
          kubeVersion: v1.30.2
          apiVersions: [monitoring.coreos.com/v1]
          skipCrds: true
          skipTests: true
          skipSchemaValidation: true
    """
    chart = _get_only_chart(argo({**CHART, "app.yaml": application(source)}))
    assert (chart.release, chart.namespace, chart.kubernetes) == ("other", "elsewhere", "1.30.2")
    assert chart.api_versions == ("monitoring.coreos.com/v1",)
    assert (chart.skip_crds, chart.skip_tests, chart.skip_schema) == (True, True, True)


def test_later_values_files_and_inline_values_take_precedence(argo, application):
    source = """
        path: charts/web
        helm:
          valueFiles: [prod.yaml, /shared/all.yaml, ../extra.yaml]
          values: |
            inline: 1
            who: inline
    """
    files = {
        "charts/web/prod.yaml": "prod: 1\nwho: prod\n",
        "shared/all.yaml": "all: 1\nwho: all\n",
        "charts/extra.yaml": "extra: 1\nwho: extra\n",
    }
    chart = _get_only_chart(argo({**CHART, **files, "app.yaml": application(source)}))
    assert merge_layers(chart.layers) == {
        "prod": 1,
        "all": 1,
        "extra": 1,
        "inline": 1,
        "who": "inline",
    }
    assert [layer.file for layer in chart.layers][-1] == "app.yaml"


def test_values_object_replaces_values(argo, application):
    source = """
        path: charts/web
        helm:
          values: "from: values\\nkept: no\\n"
          valuesObject: {from: object}
    """
    chart = _get_only_chart(argo({**CHART, "app.yaml": application(source)}))
    assert merge_layers(chart.layers) == {"from": "object"}


def test_parameters_are_escaped_and_forced_strings_come_later(argo, application):
    source = """
        path: charts/web
        helm:
          fileParameters:
            - {name: config, path: files/config.txt}
            - {name: key, path: "secrets://key.txt"}
            - {name: no-path}
            - {path: no-name.txt}
          parameters:
            - {name: tag, value: "1.10", forceString: true}
            - {name: args, value: "a,b"}
            - {name: list, value: "{a,b}"}
            - {name: prefix, value: "{a,b}c"}
            - {name: suffix, value: "a{b,c}"}
            - {name: empty}
            - {value: no-name}
            - {name: app, value: $ARGOCD_APP_NAME-$$x}
    """
    files = {"charts/web/files/config.txt": "x = 1,2\n"}
    chart = _get_only_chart(argo({**CHART, **files, "app.yaml": application(source)}))
    assert tuple(item._replace(location=None) for item in chart.parameters) == (
        HelmParameter("args", "a\\,b"),
        HelmParameter("list", "{a,b}"),
        HelmParameter("prefix", "{a\\,b}c"),
        HelmParameter("suffix", "a{b\\,c}"),
        HelmParameter("empty", ""),
        HelmParameter("app", "web-$x"),
        HelmParameter("tag", "1.10", force_string=True),
        HelmParameter("config", "x = 1,2\n", literal=True),
        HelmParameter("key", UNKNOWN_VALUE, literal=True),
    )


def test_values_glob_skips_explicitly_listed_files(argo, application):
    source = """
        path: charts/web
        helm:
          valueFiles: [envs/**/*.yaml, envs/a.yaml]
    """
    files = dict.fromkeys(["charts/web/envs/a.yaml", "charts/web/envs/b.yaml"], "x: 1\n")
    files["charts/web/envs/deep/er/c.yaml"] = "x: 1\n"
    chart = _get_only_chart(argo({**CHART, **files, "app.yaml": application(source)}))
    assert [layer.file for layer in chart.layers] == [
        "charts/web/envs/b.yaml",
        "charts/web/envs/deep/er/c.yaml",
        "charts/web/envs/a.yaml",
    ]


@pytest.mark.parametrize("file", ["gone.yaml", "gone-*.yaml"])
def test_missing_values_file_is_reported_unless_ignored(argo, application, file):
    source = f"path: charts/web\nhelm:\n  valueFiles:\n    - '{file}'\n"
    (unresolved,) = argo({**CHART, "app.yaml": application(source)})
    assert isinstance(unresolved, UnresolvedTarget)
    assert (unresolved.file, unresolved.line, unresolved.remote) == ("app.yaml", 14, None)
    assert f"'{file}'" in unresolved.message
    source += "  ignoreMissingValueFiles: true\n"
    assert _get_only_chart(argo({**CHART, "app.yaml": application(source)})).layers == ()


@pytest.mark.parametrize(
    ("item", "can_be_ignored"),
    [
        ("|\n      auth:\n        password: made-up", True),
        ("--set auth.password=made-up", True),
        ("'password: made-up'", False),
    ],
)
def test_values_under_value_files_fail_without_being_repeated(
    argo, application, item, can_be_ignored
):
    source = f"path: charts/web\nhelm:\n  valueFiles:\n    - {item}\n"
    (unresolved,) = argo({**CHART, "app.yaml": application(source)})
    assert (unresolved.line, unresolved.remote, unresolved.is_mistake) == (14, None, True)
    assert unresolved.message.endswith("has values, not a path; move them to `values`")
    assert "made-up" not in unresolved.message
    source += "  ignoreMissingValueFiles: true\n"
    (target,) = argo({**CHART, "app.yaml": application(source)})
    assert isinstance(target, RenderTarget) == can_be_ignored


@pytest.mark.parametrize("file", ["env=prod/values.yaml", "env=prod", "note: prod.yaml"])
def test_values_file_can_have_a_name_like_a_setting(argo, application, file):
    source = f"path: charts/web\nhelm: {{valueFiles: ['./{file}']}}\n"
    files = {**CHART, f"charts/web/{file}": "a: 2\n", "app.yaml": application(source)}
    assert merge_layers(_get_only_chart(argo(files)).layers) == {"a": 2}


@pytest.mark.parametrize(
    "file", ["../../../etc/passwd", "https://example.com/v.yaml", "secrets://x"]
)
def test_values_outside_repository_are_rejected(argo, application, file):
    source = f"path: charts/web\nhelm: {{valueFiles: ['{file}']}}\n"
    (unresolved,) = argo({**CHART, "app.yaml": application(source)})
    assert isinstance(unresolved, UnresolvedTarget)


def test_values_file_resolves_through_ref_source(argo, application):
    text = application("path: charts/web").replace(
        "  source:\n    repoURL: https://github.com/acme/deploy\n    path: charts/web\n",
        """  sources:
    - repoURL: https://github.com/acme/deploy
      path: charts/web
      helm: {valueFiles: [$values/envs/prod.yaml]}
    - repoURL: git@github.com:acme/deploy.git
      ref: values
""",
    )
    (target,) = argo({**CHART, "envs/prod.yaml": "a: 2\n", "app.yaml": text})
    assert target.name == "Application argocd/web, source 1"
    assert [layer.file for layer in target.spec.layers] == ["envs/prod.yaml"]
    elsewhere = text.replace("git@github.com:acme/deploy.git", "https://github.com/acme/values")
    _hint, unresolved = argo({**CHART, "envs/prod.yaml": "a: 2\n", "app.yaml": elsewhere})
    assert unresolved.remote
    assert unresolved.line == 12
    (target,) = argo(
        {**CHART, "copies/envs/prod.yaml": "a: 2\n", "app.yaml": elsewhere},
        remotes={"https://github.com/acme/values": "copies"},
    )
    assert [layer.file for layer in target.spec.layers] == ["copies/envs/prod.yaml"]


def test_kustomize_options_become_kustomization_fields(argo, application):
    source = """
        path: overlays/prod
        kustomize:
          namePrefix: p-
          nameSuffix: -s
          namespace: there
          images: ["web=registry.example.com/web:1.2", "db:5", unchanged]
          replicas:
            - {name: web, count: "3"}
            - {name: db, count: 2}
            - {name: api, count: "${COUNT}"}
            - {name: api, count: true}
            - {count: 1}
          commonLabels: {team: a, unset: null}
          commonAnnotations: {note: $ARGOCD_APP_NAME, unset: null}
          components: [../../components/gone, ../../components/there]
          ignoreMissingComponents: true
          patches:
            - target: {kind: Deployment}
              patch: "- {op: remove, path: /spec/replicas}"
    """
    files = {
        "overlays/prod/kustomization.yaml": "resources: []\n",
        "components/there/kustomization.yaml": "kind: Component\n",
    }
    (target,) = argo({**files, "app.yaml": application(source)})
    assert isinstance(target.spec, Overlay)
    assert target.spec.directory == "overlays/prod"
    assert not target.spec.load_restrictor_none
    assert target.spec.additions == {
        "namePrefix": "p-",
        "nameSuffix": "-s",
        "namespace": "there",
        "images": [
            {"name": "web", "newName": "registry.example.com/web", "newTag": "1.2"},
            {"name": "db", "newTag": "5"},
        ],
        "replicas": [{"name": "web", "count": 3}, {"name": "db", "count": 2}],
        "commonLabels": {"team": "a"},
        "commonAnnotations": {"note": "$ARGOCD_APP_NAME"},
        "components": ["../../components/there"],
        "patches": [
            {"target": {"kind": "Deployment"}, "patch": "- {op: remove, path: /spec/replicas}"}
        ],
    }


def test_label_without_selector_leaves_selectors_unchanged(argo, application):
    source = "path: a\nkustomize: {commonLabels: {team: a}, labelWithoutSelector: true}\n"
    (target,) = argo({"a/kustomization.yaml": "", "app.yaml": application(source)})
    assert target.spec.additions == {
        "labels": [{"pairs": {"team": "a"}, "includeSelectors": False, "includeTemplates": False}]
    }


@pytest.mark.parametrize(
    ("argument", "expected"),
    [
        ("web=other", {"name": "web", "newName": "other"}),
        ("web=other:1", {"name": "web", "newName": "other", "newTag": "1"}),
        ("web=host:5000/other:1", {"name": "web", "newName": "host:5000/other", "newTag": "1"}),
        ("web=other@sha256:ab", {"name": "web", "newName": "other", "digest": "sha256:ab"}),
        ("web:1", {"name": "web", "newTag": "1"}),
        ("web@sha256:ab", {"name": "web", "digest": "sha256:ab"}),
        ("web=*:2", {"name": "web", "newTag": "2"}),
        ("web", {}),
        ("=x:1", {}),
        ("", {}),
    ],
)
def test_image_override_parses_like_kustomize_edit(argument, expected):
    assert parse_image_override(argument) == expected


@pytest.mark.parametrize(
    ("names", "kind"),
    [
        (["Chart.yaml"], ChartSpec),
        (["kustomization.yaml"], Overlay),
        (["Kustomization"], Overlay),
        # The last file name in sort order wins.
        (["Chart.yaml", "kustomization.yaml"], Overlay),
        (["deployment.yaml"], DirectorySpec),
        (["inner/Chart.yaml"], DirectorySpec),
    ],
)
def test_tool_is_detected_from_file_names(argo, application, names, kind):
    (target,) = argo({**{f"x/{name}": "" for name in names}, "app.yaml": application("path: x")})
    assert isinstance(target.spec, kind)


def test_only_nonempty_options_select_tool(argo, application):
    files = {"x/Chart.yaml": "", "x/kustomization.yaml": ""}
    declared = application("path: x\ndirectory: {recurse: true}\nhelm: {releaseName: ''}\n")
    (target,) = argo({**files, "app.yaml": declared})
    assert target.spec == DirectorySpec("x", recurse=True)
    both = application("path: x\ndirectory: {recurse: true}\nhelm: {releaseName: a}\n")
    (unresolved,) = argo({**files, "app.yaml": both})
    assert "allows only one" in unresolved.message


def test_directory_globs_match_across_slashes(argo, application):
    source = "path: x\ndirectory: {recurse: true, include: '*.yaml', exclude: '{b,c}/*'}\n"
    files = dict.fromkeys(["x/a.yaml", "x/a.json", "x/b/b.yaml", "x/d/e/f.yaml", "x/readme.md"], "")
    files["x/skipped.yaml"] = "# +argocd:skip-file-rendering\n"
    (target,) = argo({**files, "app.yaml": application(source)})
    repository = LocalRepository(sorted(files), files.get)
    manifests = iter_manifest_files(target.spec, repository)
    texts = {file: read_deployed_text(file, repository) for file in manifests}
    assert texts == {"x/a.yaml": "", "x/d/e/f.yaml": "", "x/skipped.yaml": None}
    flat = target.spec._replace(recurse=False, include="*", exclude="")
    assert list(iter_manifest_files(flat, repository)) == ["x/a.json", "x/a.yaml", "x/skipped.yaml"]


def test_plugins_and_jsonnet_are_unresolved(argo, application):
    plugin = application("path: x\nplugin: {name: cdk8s}\n")
    (unresolved,) = argo({"x/a.yaml": "", "app.yaml": plugin})
    assert "plugin" in unresolved.message
    assert not unresolved.remote
    (unresolved,) = argo({"x/a.jsonnet": "", "app.yaml": application("path: x")})
    assert "'x/a.jsonnet' is Jsonnet" in unresolved.message


def test_remote_chart_is_unresolved_unless_vendored(argo, application):
    text = application("chart: redis\ntargetRevision: 1.2.3").replace(
        "https://github.com/acme/deploy", "https://charts.example.com"
    )
    (unresolved,) = argo({"app.yaml": text})
    assert unresolved.remote
    assert unresolved.line == 11
    assert "redis (https://charts.example.com, version 1.2.3" in unresolved.message
    decoy = {"charts/redis/Chart.yaml": "name: redis\nversion: 1.2.3\n"}
    (unresolved,) = argo({**decoy, "app.yaml": text})
    assert '`remotes: {"https://charts.example.com": charts}`' in unresolved.message
    mapped = {"third/redis/Chart.yaml": "name: redis\nversion: 9.9.9\n"}
    resolutions = argo(
        {**mapped, "app.yaml": text}, remotes={"https://charts.example.com/": "third"}
    )
    assert _get_only_chart(resolutions).directory == "third/redis"


def test_other_repository_is_reported_at_repo_url(argo, application):
    text = application("path: charts/web").replace("acme/deploy", "acme/other")
    _, unresolved = argo({**CHART, "app.yaml": text})
    assert unresolved.remote
    assert unresolved.line == 10
    # Mapping a group maps every repository in it.
    resolutions = argo(
        {"copies/other/charts/web/Chart.yaml": "", "app.yaml": text},
        remotes={"git@github.com:acme": "copies"},
    )
    assert _get_only_chart(resolutions).directory == "copies/other/charts/web"
    resolutions = argo(
        {"copies/a/b/charts/web/Chart.yaml": "", "app.yaml": text.replace("other", "a/b")},
        remotes={"git@github.com:acme": "copies"},
    )
    assert _get_only_chart(resolutions).directory == "copies/a/b/charts/web"


@pytest.mark.parametrize("origin", ["/srv/git/copy", "../copy", "file:///srv/git/copy.git"])
def test_origin_of_local_clone_is_ignored(argo, application, origin):
    _, target = argo({**CHART, "app.yaml": application("path: charts/web")}, origins=(origin,))
    assert target.spec.directory == "charts/web"


def test_only_matching_url_is_assumed_to_be_this_repository(argo, application):
    files = {**CHART, "app.yaml": application("path: charts/web")}
    notice, target = argo(files, origins=())
    assert isinstance(notice, Notice)
    assert "'https://github.com/acme/deploy' is assumed to be this repository" in notice.message
    assert target.spec.directory == "charts/web"
    other = application("path: charts/web", name="b").replace("acme/deploy", "acme/fork")
    first, second, *resolutions = argo({**files, "other.yaml": other}, origins=())
    assert all("is not a Git remote" in item.message for item in (first, second))
    assert all(
        isinstance(resolution, UnresolvedTarget) and resolution.remote for resolution in resolutions
    )
    # In a fork, the repository name must match that of a remote.
    assert isinstance(argo(files, origins=("git@github.com:me/deploy.git",))[1], RenderTarget)
    _, unresolved = argo(files, origins=("git@github.com:me/elsewhere.git",))
    assert unresolved.remote
    other = application("path: charts/gone", name="b").replace("acme/deploy", "acme/fork")
    _, first, second = argo({**files, "other.yaml": other}, origins=())
    assert isinstance(first, RenderTarget)
    assert second.remote


@pytest.mark.parametrize("path", ["..", "charts/../../x", "gone", "''", "/etc"])
def test_invalid_path_is_reported(argo, application, path):
    (unresolved,) = argo({**CHART, "app.yaml": application(f"path: {path}")})
    assert isinstance(unresolved, UnresolvedTarget)
    assert unresolved.line == 11


def test_override_files_take_precedence_over_application(argo, application):
    files = {
        **CHART,
        "charts/web/.argocd-source.yaml": "helm: {valuesObject: {b: 2, c: 2}}\npath: evil\n",
        "charts/web/.argocd-source-web.yaml": "helm: {releaseName: named}\n",
        "charts/web/.argocd-source-api.yaml": "helm: {releaseName: other}\n",
        "app.yaml": application("path: charts/web\nhelm: {valuesObject: {a: 1, b: 1}}\n"),
    }
    chart = _get_only_chart(argo(files))
    assert chart.release == "named"
    assert merge_layers(chart.layers) == {"a": 1, "b": 2, "c": 2}


def test_override_file_of_application_takes_precedence_over_shared_one(argo, application):
    files = {
        **CHART,
        "charts/web/.argocd-source.yaml": "helm: {valuesObject: {a: shared, b: shared}}",
        "charts/web/.argocd-source-web.yaml": "helm: {valuesObject: {a: own}}",
        "app.yaml": application("path: charts/web"),
    }
    assert merge_layers(_get_only_chart(argo(files)).layers) == {"a": "own", "b": "shared"}


def test_application_in_list_has_its_own_line(argo, application):
    inner = application("path: gone").replace("\n", "\n    ").rstrip()
    (unresolved,) = argo({"all.yaml": f"apiVersion: v1\nkind: List\nitems:\n  - {inner}\n"})
    assert unresolved.name == "Application argocd/web"
    assert unresolved.line == 14


def test_hydrated_application_renders_dry_source(argo, application):
    text = application("path: charts/web").replace("  source:", "  sourceHydrator:\n   drySource:")
    assert _get_only_chart(argo({**CHART, "app.yaml": text})).directory == "charts/web"


@pytest.mark.parametrize(
    ("revision", "count"),
    [
        ("HEAD", 0),
        ("main", 0),
        ("v1", 1),
        ("refs/pull/7/head", 1),
        ("refs/heads/release-2", 0),
        ("''", 0),
    ],
)
def test_revision_mismatch_is_unchecked(argo, application, revision, count):
    text = application(f"path: charts/web\ntargetRevision: {revision}")
    resolutions = argo({**CHART, "app.yaml": text}, revisions=("release-*",))
    assert [item.line for item in resolutions if isinstance(item, UnresolvedTarget)] == [12] * count


@pytest.mark.parametrize(
    "definition",
    [
        "configs: {cmp: {plugins: {build: SPEC}}}",
        "kind: ConfigManagementPlugin\nmetadata: {name: build}\nspec: SPEC",
        "data:\n  plugin.yaml: |\n    metadata: {name: build}\n    spec: SPEC",
    ],
)
@pytest.mark.parametrize(
    ("spec", "is_built"),
    [
        ("{generate: {command: [sh, -c], args: [kustomize build --enable-helm]}}", True),
        ("{generate: {command: [kustomize, build, .]}}", True),
        ("{generate: {command: [argocd-vault-plugin, generate, .]}}", True),
        ("{generate: {command: [sh, -c, kustomize build | envsubst]}}", False),
        ("{init: {command: [make]}, generate: {command: [kustomize, build]}}", False),
    ],
)
def test_plugin_that_wraps_a_built_in_tool(argo, application, definition, spec, is_built):
    files = {"x/kustomization.yaml": "", "cmp.yaml": definition.replace("SPEC", spec)}
    (target,) = argo({**files, "app.yaml": application("path: x\nplugin: {name: build}\n")})
    assert hasattr(target, "spec") is is_built


def test_kustomize_plugin_may_lift_the_load_restriction(argo, application):
    command = "[kustomize, build, --load-restrictor=LoadRestrictionsNone]"
    files = {"x/kustomization.yaml": "", "cmp.yaml": f"build: {{generate: {{command: {command}}}}}"}
    (target,) = argo({**files, "app.yaml": application("path: x\nplugin: {name: build}")})
    assert target.spec.load_restrictor_none


@pytest.mark.parametrize(
    ("arguments", "files"),
    [
        ("", []),
        ("-f b.yaml --values=a.yaml", ["x/b.yaml", "x/a.yaml"]),
        ("--set a=b", None),
        ("$EXTRA", None),
        ("-f ../../a.yaml", None),
    ],
)
def test_helm_plugin(argo, application, arguments, files):
    definition = """
        vault:
          init: {command: [helm, dependency, build]}
          generate:
            command: [sh, -c]
            args:
              - |
                helm template $ARGOCD_APP_NAME -n other ${ARGOCD_ENV_ARGS} . |
                argocd-vault-plugin generate -s vault -
    """
    source = f"path: x\nplugin: {{name: vault, env: [{{name: ARGS, value: '{arguments}'}}]}}"
    chart = {"x/Chart.yaml": "name: x", "x/a.yaml": "", "x/b.yaml": ""}
    (target,) = argo({**chart, "cmp.yaml": definition, "app.yaml": application(source)})
    if files is None:
        assert not hasattr(target, "spec")
    else:
        assert (target.spec.release, target.spec.namespace) == ("web", "other")
        assert [layer.file for layer in target.spec.layers] == files


def test_component_that_the_kustomization_lists_is_not_added_again(argo, application):
    files = {
        "web/kustomization.yaml": "components: [../a]",
        "app.yaml": application("path: web\nkustomize: {components: [../a, ../b, ../b]}"),
    }
    (target,) = argo(files)
    assert target.spec.additions["components"] == ["../b"]


@pytest.mark.parametrize(
    ("namespace", "others", "files", "expected"),
    [
        ("argocd", (), ["web", "argocd_web"], "web"),
        ("team", (), ["web", "team_web"], "team_web"),
        ("team", (), ["web"], "web"),  # Argo CD may run in `team`.
        ("team", ("root",), ["web"], "default"),
    ],
)
def test_override_file_has_the_namespace_if_it_is_not_that_of_argocd(
    argo, application, namespace, others, files, expected
):
    own = application("path: chart\nhelm: {releaseName: default}")
    repository = {
        "chart/Chart.yaml": "name: web",
        "a.yaml": own.replace("namespace: argocd", f"namespace: {namespace}"),
        **{f"{name}.yaml": application("path: chart", name) for name in others},
        **{f"chart/.argocd-source-{name}.yaml": f"helm: {{releaseName: {name}}}" for name in files},
    }
    resolutions = argo(repository)
    [target, *_] = (item for item in resolutions if isinstance(item, RenderTarget))
    assert target.spec.release == expected
    notices = [item for item in resolutions if isinstance(item, Notice)]
    is_guessed = any("does not run in the namespace team" in item.message for item in notices)
    assert is_guessed is (expected != "web")


def test_override_file_of_the_image_updater_forces_strings(argo, application):
    override = "helm: {parameters: [{name: tag, value: '1.10', forcestring: true}]}"
    files = {"charts/web/.argocd-source.yaml": override, "a.yaml": application("path: charts/web")}
    (target,) = argo(CHART | files)
    assert [(item.name, item.force_string) for item in target.spec.parameters] == [("tag", True)]


@pytest.mark.parametrize(
    ("pattern", "expected"),
    [
        ("**/*.yaml", ["b", "z", "a/z", "a/x/1", "a-b/1", "x/1"]),
        ("**/x/*.yaml", ["x/1", "a/x/1"]),
        ("*/*.yaml", ["a/z", "a-b/1", "x/1"]),
    ],
)
def test_files_of_a_directory_precede_its_subdirectories(argo, application, pattern, expected):
    names = ["a-b/1", "a/x/1", "a/z", "b", "x/1", "z"]
    files = {f"chart/v/{name}.yaml": "a: 1" for name in names}
    source = f"path: chart\nhelm: {{valueFiles: ['v/{pattern}']}}"
    (target,) = argo({**files, "chart/Chart.yaml": "name: web", "a.yaml": application(source)})
    assert [layer.file for layer in target.spec.layers] == [f"chart/v/{n}.yaml" for n in expected]


def test_values_glob_matches_a_file_with_the_same_name(argo, application):
    text = application("path: web\nhelm: {valueFiles: ['v*.yaml']}")
    (target,) = argo({"app.yaml": text, "web/Chart.yaml": "name: web", "web/v*.yaml": "a: 1"})
    assert [layer.text for layer in target.spec.layers] == ["a: 1"]


@pytest.mark.parametrize("is_ignored", [False, True])
def test_missing_ref_of_a_remote_chart_is_reported_unless_ignored(argo, application, is_ignored):
    helm = f"{{valueFiles: [$gone/a.yaml], ignoreMissingValueFiles: {is_ignored}}}"
    text = application(f"chart: db\ntargetRevision: 1.0.0\nhelm: {helm}")
    (unresolved,) = argo({"app.yaml": text})
    assert ("needs a source with `ref: gone`" in unresolved.message) != is_ignored


def test_application_of_another_api_group_deploys_nothing(argo, application):
    text = application("path: charts/web").replace("argoproj.io", "app.k8s.io")
    assert argo({**CHART, "app.yaml": text}) == []


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("source:", "sourceHydrator:", "neither spec.source nor spec.sources is set"),
        (ORIGIN, "''", "repoURL is not set"),
        ("path: charts/web", "", "path '' is empty"),
        ("path: charts/web", "chart: db", f"chart db ({ORIGIN}) is not in the repository"),
        ("/web\n    helm: {}", "\n    helm: {releaseName: a}", "'charts' has no Chart.yaml"),
        ("{}", "{fileParameters: [{name: a, path: a.txt}]}", "(charts/web/a.txt) does not exist"),
        ("{}", "{valueFiles: ['s3://bucket/a.yaml']}", "is remote; copy it"),
    ],
)
def test_unresolved_source_names_the_cause(argo, application, old, new, message):
    text = application("path: charts/web\nhelm: {}").replace(old, new)
    assert message in argo({**CHART, "app.yaml": text})[-1].message


@pytest.mark.parametrize(
    ("url", "cause"),
    [("${REPO}", "a variable that is not in Git"), ("${unknown-repo}", "labels or annotations")],
)
def test_unknown_url_is_not_taken_for_a_remote_source(argo, application, url, cause):
    (unresolved,) = argo({"app.yaml": application("path: gone").replace(ORIGIN, url)})
    assert cause in unresolved.message


def test_source_with_a_ref_and_a_path_is_deployed(argo, application):
    text = application("path: charts/web\nref: own\nhelm: {valueFiles: [$own/prod.yaml]}")
    chart = _get_only_chart(argo({**CHART, "prod.yaml": "a: 2", "app.yaml": text}))
    assert merge_layers(chart.layers) == {"a": 2}


def test_annotations_are_expanded_on_request(argo, application):
    options = "{commonAnnotations: {app: $ARGOCD_APP_NAME}, commonAnnotationsEnvsubst: true}"
    text = application(f"path: a\nkustomize: {options}")
    (target,) = argo({"a/kustomization.yaml": "", "app.yaml": text})
    assert target.spec.additions == {"commonAnnotations": {"app": "web"}}


def test_directory_globs_apply_at_the_root_of_the_repository():
    files = {"db.yaml": "", "web.yaml": ""}
    spec = DirectorySpec("", include="web.*")
    assert list(iter_manifest_files(spec, LocalRepository(list(files), files.get))) == ["web.yaml"]


@pytest.mark.parametrize(("revision", "is_certain"), [("HEAD", True), ("v1", False)])
def test_malformed_override_file_fails_only_at_the_checked_revision(
    argo, application, revision, is_certain
):
    files = {
        "charts/web/.argocd-source.yaml": "helm: {valueFiles: a}",
        "app.yaml": application(f"path: charts/web\ntargetRevision: {revision}"),
    }
    (error,) = (item for item in argo(CHART | files) if item.file != "app.yaml")
    assert all(error.certainty) is is_certain


@pytest.mark.parametrize(("override", "files"), [("[]", []), ("[{patch: a}]", ["app.yaml"])])
def test_overridden_patches_are_not_located_in_the_application(argo, application, override, files):
    repository = {
        "a/kustomization.yaml": "",
        "a/.argocd-source.yaml": f"kustomize: {{patches: {override}}}",
        "app.yaml": application("path: a\nkustomize: {patches: [{patch: a}]}"),
    }
    (target,) = argo(repository)
    assert [item.file for item in target.spec.addition_origins.values()] == files


@pytest.mark.parametrize(
    ("files", "unread_after"), [("values.yaml, $own/a.yaml", None), ("$own/a.yaml, values.yaml", 1)]
)
def test_defaults_of_a_remote_chart_may_override_earlier_files(
    argo, application, files, unread_after
):
    text = application(f"chart: db\nref: own\nhelm: {{valueFiles: [{files}]}}")
    (unresolved,) = argo({"a.yaml": "a: 1", "app.yaml": text})
    assert unresolved.release.unread_after == unread_after


@pytest.mark.parametrize(
    ("source", "name"),
    [("chart: db", "db"), ("path: charts/db\nhelm: {releaseName: a}", "db"), ("path: db", "")],
)
def test_remote_source_is_a_chart_only_if_its_fields_say_so(argo, application, source, name):
    (unresolved,) = argo({"app.yaml": application(source).replace("deploy", "other")})
    assert unresolved.release.chart == name


def test_source_with_a_chart_is_not_built_with_kustomize(argo, application):
    files = {"third/db/Chart.yaml": "name: db", "third/db/kustomization.yaml": ""}
    text = application("chart: db").replace(ORIGIN, "https://charts.test")
    (target,) = argo({**files, "app.yaml": text}, remotes={"https://charts.test": "third"})
    assert (type(target.spec), target.line) == (ChartSpec, 11)


def test_optional_file_of_helm_secrets_may_be_missing(argo, application):
    text = application("path: charts/web\nhelm: {valueFiles: ['secrets://?gone.yaml']}")
    assert _get_only_chart(argo({**CHART, "app.yaml": text})).layers == ()


@pytest.mark.parametrize(
    ("file", "is_certain"), [("unknown.yaml", True), ("$OWN/a.yaml", True), ("$DIR/a.yaml", False)]
)
def test_missing_values_file_is_certain_without_a_variable(argo, application, file, is_certain):
    text = application(f"path: charts/web\nref: OWN\nhelm: {{valueFiles: [{file}]}}")
    (unresolved,) = argo({**CHART, "app.yaml": text})
    assert (all(unresolved.certainty), unresolved.directory) == (is_certain, "charts/web")


def test_override_file_replaces_a_values_string(argo, application):
    files = {
        **CHART,
        "charts/web/.argocd-source.yaml": "helm: {values: 'b: 2'}",
        "app.yaml": application("path: charts/web\nhelm: {values: 'a: 1'}\n"),
    }
    assert merge_layers(_get_only_chart(argo(files)).layers) == {"b": 2}


def test_file_parameter_of_a_fetched_chart_is_kept_without_a_line(argo, application, monkeypatch):
    monkeypatch.setattr("qoslint.gitops.argocd.sources.is_mounted", lambda path: True)
    text = application("path: charts/web\nhelm: {fileParameters: [{name: a, path: values.yaml}]}")
    (target,) = argo({**CHART, "a.yaml": text})
    assert target.spec.parameters == (HelmParameter("a", "a: 1\n", literal=True),)


def test_inline_values_are_kept_if_the_chart_is_missing(argo, application):
    (unresolved,) = argo({"a.yaml": application("path: gone\nhelm: {valuesObject: {a: 1}}")})
    assert merge_layers(unresolved.release.layers) == {"a": 1}
