"""Harmless changes that must pass quietly, each beside the harmful one that resembles it."""

import json
import re
from typing import ClassVar, NamedTuple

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
    VALUES_MAP,
    check,
    make_application,
)

pytestmark = pytest.mark.slow
CONFIG = ".qoslint.yaml"
BARE_POD = POD[: POD.index("      resources")]
SIZED_CHART = {
    **CHART,
    "web/templates/pod.yaml": POD.replace("memory: 1Gi", "memory: {{ .Values.size }}", 1),
    "web/values.yaml": "size: 1Gi\n",
}


class Verdict(NamedTuple):
    status: int
    errors: list[str]
    warnings: list[str]
    notices: list[str]


@pytest.fixture
def judge(history):
    """Return a function that commits a base, stages a change (None deletes) and checks it."""
    history.git("remote", "add", "origin", "https://git.example/fleet.git")

    def run(base, change, *options):
        history.commit(base)
        history.repository.write({name: text for name, text in change.items() if text is not None})
        for name in (name for name, text in change.items() if text is None):
            history.git("rm", "--quiet", name)
        history.git("add", "--all")
        since = summarize(history, "--since=HEAD", *options)
        # The first run has filled the cache.
        assert summarize(history, "--staged", *options) == since
        assert summarize(history, "--since=HEAD", *options) == since
        return since

    return run


def summarize(history, *arguments):
    status, report = check(history, *arguments)

    def list_rules(severity):
        return [item["rule"] for item in report["findings"] if item["severity"] == severity]

    notices = [item["message"] for item in report["notices"]]
    return Verdict(status, list_rules("error"), list_rules("warning"), notices)


def deploy(name, path, cluster="prod"):
    return make_application(name, path).replace("name: prod,", f"name: {cluster},")


def rename(manifest, name):
    return manifest.replace("name: api,", f"name: {name},")


def with_class(name, pod=POD):
    return f"{pod}  priorityClassName: {name}\n"


class TestValuesUnderCharts:
    ENTRY = "charts: [{path: web, environments: {prod: {values: [common.yaml, prod.yaml]}}}]\n"
    VALUES: ClassVar = {"web/common.yaml": "replicas: 1\n", "web/prod.yaml": "size: 512Mi\n"}
    BASE: ClassVar = {**SIZED_CHART, **VALUES, CONFIG: ENTRY}
    MOVE: ClassVar = {"web/prod.yaml": None, "web/live.yaml": "size: 512Mi\n"}
    RENAMED = ENTRY.replace("prod.yaml", "live.yaml")
    RELAXED = "rules: {ignore: [QOS2]}\n"

    @pytest.mark.parametrize("config", [RENAMED, ENTRY.replace("prod", "live")])
    def test_rename_with_its_entry_passes(self, judge, config):
        change = {**self.MOVE, CONFIG: config}
        assert judge(self.BASE, change, "--config-from=HEAD")[:3] == (0, [], [])

    def test_deleting_the_environment_passes(self, judge):
        change = {"web/prod.yaml": None, "web/common.yaml": None, CONFIG: "{}"}
        assert judge(self.BASE, change, "--config-from=HEAD")[:3] == (0, [], [])

    @pytest.mark.parametrize(("size", "errors"), [("512Mi", []), ("2Gi", ["QOS201"])])
    def test_moved_chart_keeps_its_environments(self, judge, size, errors):
        files = {**SIZED_CHART, **self.VALUES, "web/prod.yaml": f"size: {size}\n"}
        change = {name.replace("web/", "site/"): text for name, text in files.items()}
        change[CONFIG] = self.ENTRY.replace("web", "site") + self.RELAXED
        assert (
            judge(self.BASE, change | dict.fromkeys(files), "--config-from=HEAD").errors == errors
        )

    def test_remote_chart_follows_too(self, judge):
        entry = "charts: [{url: 'oci://r.example/web', environments: {prod: {values: [%s]}}}]"
        base = {CONFIG: entry % "a.yaml", "a.yaml": "size: 1Gi\n"}
        change = {CONFIG: entry % "b.yaml", "a.yaml": None, "b.yaml": "size: 1Gi\n"}
        assert judge(base, change, "--config-from=HEAD").status == 0

    def test_rename_without_its_entry_fails(self, judge):
        assert judge(self.BASE, self.MOVE, "--config-from=HEAD").status == 1

    @pytest.mark.parametrize("config", [RENAMED, ENTRY.replace("prod", "live")])
    def test_renamed_file_is_checked_with_the_trusted_rules(self, judge, config):
        change = {**self.MOVE, "web/live.yaml": "size: 2Gi\n", CONFIG: config + self.RELAXED}
        assert judge(self.BASE, change, "--config-from=HEAD").errors == ["QOS201"]

    def test_rename_cannot_drop_another_file(self, judge):
        change = {**self.MOVE, CONFIG: self.RENAMED.replace("common.yaml, ", "")}
        assert judge(self.BASE, change, "--config-from=HEAD").status == 1


class TestSwitchedReference:
    BASE: ClassVar = {
        "argocd/api.yaml": deploy("api", "api"),
        "argocd/pay.yaml": deploy("pay", "pay"),
        "api/class.yaml": CLASS,
        "api/pod.yaml": with_class("high"),
        "pay/pod.yaml": with_class("platform-high", rename(POD, "pay").replace("shop", "bank")),
    }

    @pytest.mark.parametrize(
        ("name", "errors"),
        [("platform-high", []), ("platform-hihg", ["QOS010"]), ("platform", ["QOS010"])],
    )
    def test_only_a_class_that_the_base_relied_on_passes(self, judge, name, errors):
        assert judge(self.BASE, {"api/pod.yaml": with_class(name)}).errors == errors

    def test_other_user_may_name_it_in_its_values(self, judge):
        template = with_class("{{ .Values.class }}", rename(POD, "web"))
        chart = {**CHART, "web/templates/pod.yaml": template, "web/values.yaml": "class: top\n"}
        base = {**self.BASE, **chart, "argocd/web.yaml": deploy("web", "web")}
        assert judge(base, {"api/pod.yaml": with_class("top")}).errors == []

    def test_typo_is_not_excused_by_a_second_copy(self, judge):
        change = {
            "api/pod.yaml": with_class("hihg"),
            "api/b.yaml": with_class("hihg", rename(POD, "b")),
        }
        assert judge(self.BASE, change).errors == ["QOS010"]

    def test_class_that_only_another_cluster_defines_fails(self, judge):
        base = {
            **self.BASE,
            "argocd/pay.yaml": deploy("pay", "pay", "dev"),
            "pay/class.yaml": CLASS.replace("high", "platform-high"),
        }
        assert judge(base, {"api/pod.yaml": with_class("platform-high")}).errors == ["QOS010"]

    @pytest.mark.parametrize(("name", "errors"), [("manual", []), ("manaul", ["QOS010"])])
    def test_secret_that_the_base_relied_on_passes(self, judge, name, errors):
        def use(secret):
            return REMOTE_RELEASE.replace("ConfigMap, name: web", f"Secret, name: {secret}")

        other = use("manual").replace("{name: web,", "{name: db,")
        base = {"web.yaml": REMOTE_RELEASE, "map.yaml": VALUES_MAP, "db.yaml": other}
        assert judge(base, {"web.yaml": use(name)}).errors == errors


class TestRenamedClusters:
    FILES: ClassVar = {
        "a/bad.yaml": INVALID_POD,
        "a/api.yaml": with_class("high"),
        "a/class.yaml": CLASS,
        "b/api.yaml": with_class("high"),
        "b/class.yaml": CLASS,
    }

    @staticmethod
    def name_by_argocd(first, second):
        return {"argocd/a.yaml": deploy("a", "a", first), "argocd/b.yaml": deploy("b", "b", second)}

    @staticmethod
    def name_by_configuration(first, second):
        return {
            CONFIG: f"clusters: [{{name: {first}, paths: [a]}}, {{name: {second}, paths: [b]}}]"
        }

    @pytest.mark.parametrize("name", [name_by_argocd, name_by_configuration])
    @pytest.mark.parametrize(
        ("edit", "errors"),
        [({}, []), ({"b/class.yaml": None}, ["QOS010"]), ({"b/bad.yaml": INVALID_POD}, ["QOS201"])],
        ids=["nothing else", "deleted class", "copied error"],
    )
    def test_each_is_compared_with_its_former_self(self, judge, name, edit, errors):
        # The new names sort in the other order.
        verdict = judge(self.FILES | name("dev", "prod"), name("west", "east") | edit)
        assert verdict.errors[:1] == errors

    def test_flux_directories(self, judge):
        def sync(first, second):
            paths = {first: "a", second: "b"}
            return {
                f"clusters/{name}/sync.yaml": FLUX_SYNC.replace("path: apps", f"path: {path}")
                for name, path in paths.items()
            }

        before = sync("dev", "prod")
        verdict = judge(self.FILES | before, dict.fromkeys(before) | sync("west", "east"))
        assert verdict[:3] == (0, [], [])


class TestPinnedRevision:
    FLUX = FLUX_SYNC.replace('fleet.git"}', 'fleet.git", ref: {branch: %s}}')
    RELEASE = LOCAL_RELEASE.replace("absent.yaml, ", "").replace(
        "name: flux-system}", "name: fleet, namespace: flux-system}"
    )
    DEPLOYERS: ClassVar = {
        "values": deploy("web", "web, targetRevision: %s, helm: {valueFiles: [size.yaml]}"),
        "ref": REMOTE_APPLICATION.replace("values/web", "web/size").replace(
            "ref: values", "ref: values, targetRevision: %s"
        ),
        "directory": deploy("apps", "apps, targetRevision: %s"),
        "flux directory": FLUX,
        "flux values": f"{FLUX.partition('---')[2]}---\n{RELEASE}",
    }
    FILES: ClassVar = {**CHART, "web/size.yaml": "size: 1Gi\n", "apps/pod.yaml": rename(POD, "a")}
    MOVE: ClassVar = {
        "web/size.yaml": None,
        "web/amount.yaml": FILES["web/size.yaml"],
        "apps/pod.yaml": None,
        "services/pod.yaml": FILES["apps/pod.yaml"],
    }

    @pytest.mark.parametrize("deployer", DEPLOYERS)
    @pytest.mark.parametrize(("revision", "status"), [("v1.2.0", 0), ("main", 1)])
    def test_only_its_files_may_move(self, judge, deployer, revision, status):
        base = {**self.FILES, "deployer.yaml": self.DEPLOYERS[deployer] % revision}
        assert judge(base, self.MOVE).status == status

    def test_values_that_follow_the_branch_may_not_move(self, judge):
        chart = "repoURL: https://git.example/fleet.git\n      path: web"
        application = REMOTE_APPLICATION.replace(
            "repoURL: https://charts.example\n      chart: web", chart
        )
        base = {**self.FILES, "deployer.yaml": application.replace("values/web", "web/size")}
        assert judge(base, self.MOVE).status == 1


class TestReindentedError:
    WIDER = re.sub(r"(?m)^ +", r"  \g<0>", INVALID_POD).replace("{", "{ ").replace("}", " }")

    def test_passes(self, judge):
        assert judge({"a.yaml": INVALID_POD}, {"a.yaml": self.WIDER})[:3] == (0, [], [])

    def test_passes_in_a_renamed_file(self, judge):
        assert judge({"a.yaml": INVALID_POD}, {"a.yaml": None, "b.yaml": self.WIDER}).status == 0

    def test_fails_if_the_line_changes_too(self, judge):
        edited = self.WIDER.replace('cpu: "1"', 'cpu: "2"')
        assert judge({"a.yaml": INVALID_POD}, {"a.yaml": edited}).errors == ["QOS201"]

    def test_indent_that_causes_an_error_fails(self, judge):
        misplaced = INVALID_POD.replace("  limits", "limits")
        assert judge({"a.yaml": misplaced}, {"a.yaml": INVALID_POD}).errors == ["QOS201"]


def test_stronger_class_is_not_answered_with_advice_to_undo_it(history):
    history.commit({"a.yaml": BARE_POD}).commit({"a.yaml": POD})
    assert "help: The new QoS class is no weaker" in history.run("check", "--since=HEAD~1").stdout
    history.commit({"a.yaml": BARE_POD})
    assert "help: Restore the previous" in history.run("check", "--since=HEAD~1").stdout


def test_adding_a_missing_class_is_no_warning(judge):
    base = {CONFIG: "clusters: [{name: prod, paths: [.]}]", "a.yaml": with_class("high")}
    assert judge(base, {"class.yaml": CLASS})[:3] == (0, [], [])


class TestRepairedRoot:
    PODS: ClassVar = {"apps/a.yaml": rename(BARE_POD, "a"), "apps/b.yaml": rename(BARE_POD, "b")}
    ROOT = "resources: [a.yaml, b.yaml]\n"
    BASE: ClassVar = {
        **PODS,
        "app.yaml": deploy("apps", "apps"),
        "apps/kustomization.yaml": f"{ROOT}patchs: []\n",
    }
    REPAIR: ClassVar = {"apps/kustomization.yaml": ROOT}

    def test_old_warnings_take_one_line(self, judge):
        verdict = judge(self.BASE, self.REPAIR, "--fail-on=warning")
        assert verdict[:3] == (0, [], [])
        assert verdict.notices[0].startswith("Repairing Application argocd/apps uncovers 2 older")

    def test_old_warnings_behind_a_chart_of_applications(self, judge):
        root = {
            "root.yaml": deploy("root", "root", "in-cluster"),
            "root/Chart.yaml": CHART["web/Chart.yaml"],
            "root/templates/apps.yaml": deploy("apps", "apps"),
            "root/templates/broken.yaml": "{{ end }}",
        }
        verdict = judge(self.PODS | root, {"root/templates/broken.yaml": ""})
        assert verdict[:3] == (0, [], [])

    @pytest.mark.parametrize(
        ("file", "broken", "repaired"),
        [
            ("web/templates/_names.tpl", "{{ end }}", ""),
            ("web/values.yaml", "a: [", "a: []"),
            ("app.yaml", deploy("web", "web, helm: {valueFiles: [a.yaml]}"), deploy("web", "web")),
        ],
        ids=["template", "values", "Application"],
    )
    def test_old_warnings_of_a_chart(self, judge, file, broken, repaired):
        base = {**CHART, "web/templates/pod.yaml": BARE_POD, "app.yaml": deploy("web", "web")}
        verdict = judge({**base, file: broken}, {file: repaired})
        assert verdict[:3] == (0, [], [])
        assert verdict.notices[0].startswith("Repairing")

    def test_old_errors_stay_errors(self, judge):
        assert judge({**self.BASE, "apps/b.yaml": INVALID_POD}, self.REPAIR).errors == ["QOS201"]

    def test_warnings_of_the_change_itself_are_shown(self, judge):
        assert judge(
            {**self.BASE, "apps/b.yaml": POD}, self.REPAIR | {"apps/b.yaml": BARE_POD}
        ).warnings == ["QOS103"]

    def test_warnings_of_a_pod_that_was_checked_are_shown(self, judge):
        partial = {"apps/kustomization.yaml": self.ROOT.replace("]", ", gone.yaml]")}
        patch = {"op": "remove", "path": "/spec/containers/0/resources"}
        patches = [{"target": {"name": "api"}, "patch": json.dumps([patch])}]
        change = {"apps/kustomization.yaml": f"{self.ROOT}patches: {json.dumps(patches)}"}
        assert judge({**self.BASE, **partial, "apps/b.yaml": POD}, change).warnings == ["QOS001"]

    def test_warnings_of_another_new_application_are_shown(self, judge):
        template = "{{ if .Values.on }}\n" + BARE_POD + "{{ end }}\n"
        base = {**self.BASE, **CHART, "web/templates/pod.yaml": template}
        change = {"web.yaml": deploy("web", "web, helm: {valuesObject: {'on': true}}")}
        assert judge(base, self.REPAIR | change).warnings == ["QOS103"]


class TestDeletedApplication:
    SHARED: ClassVar = {
        "argocd/other.yaml": deploy("other", "other"),
        "other/pod.yaml": rename(POD, "other").replace("shop", "tools"),
        "argocd/dev.yaml": deploy("dev", "api/dev", "dev"),
        "api/base/kustomization.yaml": "resources: [pod.yaml, caps.yaml]\n",
        "api/base/pod.yaml": POD,
        "api/base/caps.yaml": LOOSE,
        "api/dev/kustomization.yaml": "resources: [../base]\n",
    }
    PROD: ClassVar = {
        "argocd/prod.yaml": deploy("api", "api/prod"),
        "api/prod/kustomization.yaml": "resources: [../base]\n",
    }
    STRICT = ("--fail-on=warning", "--require-complete")

    def test_with_its_overlay(self, judge):
        verdict = judge(self.SHARED | self.PROD, dict.fromkeys(self.PROD), *self.STRICT)
        assert verdict[:3] == (0, [], [])

    def test_with_its_values(self, judge):
        base = {
            **SIZED_CHART,
            "web/prod.yaml": "size: 512Mi\n",
            "dev.yaml": deploy("dev", "web", "dev"),
        }
        base["prod.yaml"] = deploy("prod", "web, helm: {valueFiles: [prod.yaml]}")
        verdict = judge(base, {"prod.yaml": None, "web/prod.yaml": None}, *self.STRICT)
        assert verdict[:3] == (0, [], [])

    def test_with_a_copy_of_what_another_cluster_runs(self, judge):
        own = {
            "argocd/prod.yaml": deploy("api", "copy"),
            "copy/pod.yaml": POD,
            "copy/caps.yaml": LOOSE,
        }
        assert judge(self.SHARED | own, dict.fromkeys(own), *self.STRICT)[:3] == (0, [], [])

    @pytest.mark.parametrize("kind", ["Pod", "renamed Pod"])
    def test_replaced_by_a_chart(self, judge, kind):
        template = POD if kind == "Pod" else rename(POD, "web")
        chart = {
            **CHART,
            "web/templates/pod.yaml": template,
            "argocd/web.yaml": deploy("web", "web"),
        }
        chart["web/templates/caps.yaml"] = LOOSE
        verdict = judge(self.SHARED | self.PROD, dict.fromkeys(self.PROD) | chart, *self.STRICT)
        assert verdict[:3] == (0, [], [])

    def test_overlay_that_is_left_undeployed_warns(self, judge):
        verdict = judge(self.SHARED | self.PROD, {"argocd/prod.yaml": None}, "--require-complete")
        assert (verdict.status, "QOS008" in verdict.warnings) == (1, True)

    def test_base_that_is_left_undeployed_warns(self, judge):
        shared = {name: text for name, text in self.SHARED.items() if "dev" not in name}
        assert "QOS008" in judge(shared | self.PROD, dict.fromkeys(self.PROD)).warnings

    @pytest.mark.parametrize(
        ("resources", "expected"),
        [
            ("[other.yaml]", (0, [], ["QOS901"])),
            ("[other.yaml, web/sync.yaml]", (1, ["QOS901"], [])),
        ],
        ids=["undeployed", "still deployed"],
    )
    @pytest.mark.parametrize("files", ["pod.yaml", "pod.yaml, map.yaml"])
    def test_broken_remains_fail_only_if_they_are_deployed(self, judge, resources, expected, files):
        sync = FLUX_SYNC.partition("---")[0].replace("name: apps,", "name: web,")
        base = {
            "clusters/prod/sync.yaml": FLUX_SYNC,
            "apps/kustomization.yaml": "resources: [other.yaml, web/sync.yaml]\n",
            "apps/other.yaml": rename(POD, "other"),
            "apps/web/sync.yaml": sync.replace("path: apps", "path: apps/web/app"),
            "apps/web/app/kustomization.yaml": f"resources: [{files}]\n",
            "apps/web/app/map.yaml": VALUES_MAP,
            "apps/web/app/pod.yaml": POD,
        }
        change = {
            "apps/kustomization.yaml": f"resources: {resources}\n",
            "apps/web/app/pod.yaml": None,
        }
        assert judge(base, change)[:3] == expected

    def test_context_that_others_use_warns(self, judge):
        base = {**self.SHARED, **self.PROD, "other/pod.yaml": rename(POD, "other")}
        assert judge(base, dict.fromkeys(self.PROD)).warnings == ["QOS008"]


class TestSubmodule:
    GENERATOR: ClassVar = {
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "ApplicationSet",
        "metadata": {"name": "teams"},
        "spec": {
            "generators": [
                {
                    "git": {
                        "repoURL": "https://git.example/fleet.git",
                        "directories": [{"path": "lib/*"}],
                    }
                }
            ],
            "template": {
                "metadata": {"name": "{{path.basename}}"},
                "spec": {
                    "source": {"repoURL": "https://git.example/fleet.git", "path": "{{path}}"},
                    "destination": {"name": "prod", "namespace": "shop"},
                },
            },
        },
    }
    USERS: ClassVar = {
        "directory above": {
            "b.yaml": deploy("b", "lib, directory: {recurse: true}"),
            "lib/b.yaml": rename(POD, "b"),
        },
        "directory inside": {"b.yaml": deploy("b", "lib/sub/deploy")},
        "flux": {"sync.yaml": FLUX_SYNC.replace("path: apps", "path: lib/sub")},
        "base": {"apps/kustomization.yaml": "resources: [pod.yaml, ../lib/sub/base]"},
        "values": {"b.yaml": REMOTE_APPLICATION.replace("values/web", "lib/sub/web")},
        "generator": {"b.yaml": json.dumps(GENERATOR)},
        "configuration": {CONFIG: "clusters: [{name: prod, paths: [.]}]"},
    }

    @pytest.fixture
    def point(self, history):
        """Return a function that stages a commit of lib/sub, which is not checked out."""
        history.git("remote", "add", "origin", "https://git.example/fleet.git")
        modules = '[submodule "sub"]\npath = lib/sub\nurl = ../sub.git\nignore = all\n'
        history.commit(
            {"app.yaml": deploy("a", "apps"), "apps/pod.yaml": POD, ".gitmodules": modules}
        )
        (history.root / "lib/sub").mkdir(parents=True)
        return lambda digit: history.git(
            "update-index", "--add", "--cacheinfo", f"160000,{digit * 40},lib/sub"
        )

    @staticmethod
    def list_statuses(history, *options):
        runs = ("--since=HEAD", "--staged", "--since=HEAD")
        return [history.status("check", run, "--require-complete", *options) for run in runs]

    @pytest.mark.parametrize("user", USERS)
    def test_bump_is_unchecked(self, history, point, user):
        point("1")
        history.commit(self.USERS[user])
        point("2")
        assert self.list_statuses(history) == [1, 1, 1]
        result = history.run("check", "--staged")
        assert "Not checked: Submodule lib/sub changed" in result.stdout
        assert history.status("check", "--staged") == 0
        history.commit({})
        assert history.changes("HEAD~1..HEAD")["notCompared"] == ["submodule lib/sub"]

    def test_new_one_is_unchecked(self, history, point):
        history.commit(self.USERS["directory above"])
        point("1")
        assert self.list_statuses(history) == [1, 1, 1]

    def test_unchanged_one_is_no_gap(self, history, point):
        point("1")
        history.commit(self.USERS["directory above"])
        history.repository.write({"apps/pod.yaml": POD.replace("1Gi", "2Gi")})
        history.git("add", "apps")
        assert self.list_statuses(history) == [0, 0, 0]

    @pytest.mark.parametrize(("files", "paths"), [({}, []), (USERS["directory above"], ["apps"])])
    def test_one_that_the_selection_does_not_deploy_is_no_gap(self, history, point, files, paths):
        point("1")
        history.commit(files)
        point("2")
        assert self.list_statuses(history, *paths) == [0, 0, 0]

    def test_other_commit_that_is_checked_out_is_unchecked(self, history, point):
        history.git("init", "--quiet", "lib/sub")
        history.repository.write({"lib/sub/pod.yaml": rename(POD, "sub")})
        history.git("-C", "lib/sub", "add", "--all")
        history.git("-C", "lib/sub", "commit", "--quiet", "--message=one")
        point("1")
        history.git("update-index", "lib/sub")
        history.commit({"b.yaml": deploy("b", "lib/sub")})
        assert history.status("check", "--since=HEAD", "--require-complete") == 0
        history.repository.write({"lib/sub/pod.yaml": INVALID_POD})
        history.git("-C", "lib/sub", "commit", "--quiet", "--all", "--message=two")
        assert history.status("check", "--since=HEAD", "--require-complete") == 1
        assert check(history)[0] == 1  # As the notice advises.


class TestDiff:
    ENVIRONMENTS: ClassVar = {
        f"web/values-{name}.yaml": "replicas: 1\n" for name in ("dev", "prod", "staging")
    }

    @pytest.mark.parametrize("format_name", ["text", "markdown"])
    def test_shared_change_is_printed_once(self, history, format_name):
        history.commit(SIZED_CHART | self.ENVIRONMENTS).commit({"web/values.yaml": "size: 512Mi\n"})
        output = history.diff("HEAD~1", "--format", format_name)
        assert output.count("Pod shop/api in environments dev, prod and staging") == 1
        assert output.count("Guaranteed → Burstable") == 1
        assert output.count("1Gi → 512Mi") == 1

    def test_difference_names_its_environments(self, history):
        history.commit(SIZED_CHART | self.ENVIRONMENTS)
        history.commit(
            {"web/values.yaml": "size: 512Mi\n", "web/values-prod.yaml": "size: 768Mi\n"}
        )
        output = " ".join(history.diff("HEAD~1").split())
        assert output.count("Guaranteed → Burstable") == 1
        assert "1Gi → 512Mi (in environments dev and staging)" in output
        assert "1Gi → 768Mi (in environment prod)" in output

    @pytest.mark.parametrize(
        "edit",
        [
            {"values/web.yaml": "size: 2Gi\n"},
            {"web.yaml": REMOTE_APPLICATION.replace("1.0.0", "2.0.0")},
            {
                "web.yaml": REMOTE_APPLICATION.replace(
                    "helm: {", "helm: {parameters: [{name: a, value: b}], "
                )
            },
        ],
        ids=["values", "version", "parameter"],
    )
    def test_changed_chart_that_is_not_rendered_is_named(self, history, edit):
        history.git("remote", "add", "origin", "https://git.example/fleet.git")
        history.commit({"web.yaml": REMOTE_APPLICATION, "values/web.yaml": "size: 1Gi\n"})
        history.commit(edit)
        output = history.diff("HEAD~1")
        assert "Not compared: Application argocd/web" in output
        assert "No QoS" not in output
        history.commit({"README.md": "Hello"})
        assert history.diff("HEAD~1").startswith(
            "No QoS, admission, resource, replica, priority or eviction changes"
        )


class TestSelfManagedArgoCd:
    LIST = "resources: [apps/argocd.yaml, apps/web.yaml%s]\n"
    BASE: ClassVar = {
        "argocd/kustomization.yaml": LIST % "",
        "argocd/apps/argocd.yaml": deploy("argocd", "argocd").replace(
            "name: prod,", "name: in-cluster,"
        ),
        "argocd/apps/web.yaml": deploy("web", "web"),
        "argocd/apps/old.yaml": deploy("old", "old"),
        "argocd/apps/root.yaml": deploy("root", "children", "in-cluster"),
        "argocd/manual/tool.yaml": deploy("tool", "tool"),
        "children/db.yaml": deploy("db", "db"),
        **{f"{name}/pod.yaml": rename(POD, name) for name in ("web", "old", "tool", "db")},
    }

    @pytest.mark.parametrize("extra", ["", ", absent.yaml"], ids=["renders", "fails"])
    @pytest.mark.parametrize(("name", "status"), [("old", 0), ("tool", 1), ("db", 1)])
    def test_only_an_unlisted_application_may_lose_its_path(self, judge, extra, name, status):
        base = {**self.BASE, "argocd/kustomization.yaml": self.LIST % extra}
        assert judge(base, {f"{name}/pod.yaml": None}).status == status

    def test_listed_application_keeps_its_path(self, judge):
        assert judge(self.BASE, {"web/pod.yaml": None}).errors == ["QOS010"]

    def test_root_with_a_mistyped_path_fails(self, judge):
        change = {"argocd/apps/root.yaml": deploy("root", "chidlren", "in-cluster")}
        assert judge(self.BASE, change).errors == ["QOS901"]


@pytest.mark.parametrize(
    ("file", "is_shared"),
    [("web/templates/worker.yaml", False), ("web/charts/db/templates/pod.yaml", True)],
    ids=["worker", "subchart"],
)
def test_values_of_one_service_are_not_shared(judge, file, is_shared):
    pod = POD.replace("memory: 1Gi", "memory: {{ .Values.global.size }}")
    base = {
        **CHART,
        "web/charts/db/Chart.yaml": "{apiVersion: v2, name: db, version: 1.0.0}",
        "web/templates/pod.yaml": pod,
        file: rename(pod, "other"),
        "web/values.yaml": "global: {size: 1Gi}\n",
    }
    verdict = judge(base, {"web/values.yaml": "global: {size: 2Gi}\n"})
    assert ("QOS003" in verdict.warnings) is is_shared


@pytest.mark.parametrize(
    ("key", "options", "errors"),
    [("values.yaml", "", []), ("prod.yaml", "", ["QOS901"]), ("prod.yaml", ", optional: true", [])],
)
def test_new_release_needs_the_key_of_its_config_map(judge, key, options, errors):
    base = {**CHART, "clusters/prod/sync.yaml": FLUX_SYNC, "apps/db.yaml": rename(POD, "db")}
    release = LOCAL_RELEASE.partition("      valuesFiles")[0].replace("flux-system", "fleet")
    release = release.replace("name: fleet", "name: fleet, namespace: flux-system")
    change = {
        "apps/web.yaml": f"{release}  valuesFrom: [{{kind: ConfigMap, name: web{options}}}]\n",
        "apps/map.yaml": VALUES_MAP.replace("values.yaml", key),
    }
    assert judge(base, change).errors == errors


@pytest.mark.parametrize("other", [POD, "kind: ["], ids=["parent renders", "parent fails"])
def test_undeployed_remains_do_not_excuse_a_deployed_user_of_the_file(judge, other):
    sync = FLUX_SYNC.partition("---")[0].replace("name: apps,", "name: web,")
    base = {
        "clusters/prod/sync.yaml": FLUX_SYNC,
        "apps/kustomization.yaml": "resources: [other.yaml, web.yaml]\n",
        "apps/other.yaml": other,
        "apps/web.yaml": sync.replace("path: apps", "path: apps/web"),
        "apps/web/kustomization.yaml": "resources: [../old/pod.yaml]\n",
        "apps/old/kustomization.yaml": "resources: [pod.yaml]\n",
        "apps/old/pod.yaml": rename(POD, "web"),
    }
    assert judge(base, {"apps/old/pod.yaml": None}).status == 1


def test_remains_fail_if_a_variable_may_name_them(judge):
    sync = FLUX_SYNC.partition("---")[0].replace("name: apps,", "name: web,")
    base = {
        "clusters/prod/sync.yaml": FLUX_SYNC,
        "apps/kustomization.yaml": "resources: [web.yaml]\n",
        "apps/web.yaml": sync.replace("path: apps", "path: 'apps/${NAME}'"),
        "apps/web/kustomization.yaml": "resources: [pod.yaml]\n",
        "apps/web/pod.yaml": POD,
    }
    assert judge(base, {"apps/web/pod.yaml": None}).errors == ["QOS901"]
