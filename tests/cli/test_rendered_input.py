"""Rendered manifests get a namespace, and qoslint says which context its input lacks."""

import json
import os
import re
import shlex
from pathlib import Path

import pytest

from tests.builders import format_pod, format_workload
from tests.cli.builders import LIMITS

SEVERAL_CLUSTERS = "To choose one, pass --cluster."
KEEPS_DEFAULT = (
    "Some piped workloads state the namespace `default`, and keep it. "
    "If they come from Helm, pass `-n shop` to Helm too."
)
NO_NAMESPACE = "Some piped workloads state no namespace. To set it, pass --release-namespace."
RELEASE_IN_NO_CLUSTER = (
    "This release is in none of your clusters, so their LimitRanges and quotas do not apply. "
    "If a cluster deploys a values file, pass that file as the PATH, without -f."
)
PIPE_FILE = "was checked without the LimitRanges and quotas of your repository."
HINTS = (SEVERAL_CLUSTERS, KEEPS_DEFAULT, NO_NAMESPACE, RELEASE_IN_NO_CLUSTER, PIPE_FILE)

ROOT = Path(__file__).parents[2]
URL = "https://example.com/acme/deploy"
GIT = {".git/config": f'[remote "origin"]\n\turl = {URL}\n'}
LIMIT_RANGE = LIMITS % "1Gi"
QUOTA = """\
apiVersion: v1
kind: ResourceQuota
metadata: {name: quota, namespace: shop}
spec: {hard: {limits.memory: 1Gi}}
"""
GIT_REPOSITORY = f"""\
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {{name: git, namespace: flux}}
spec: {{url: "{URL}"}}
"""
HELM_RELEASE = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: web}
spec:
  chart: {spec: {chart: charts/web, sourceRef: {kind: GitRepository, name: git, namespace: flux}}}
"""
PLATFORM = {**GIT, "platform/limits.yaml": LIMIT_RANGE}
TWO_CLUSTERS = {
    **GIT,
    ".qoslint.yaml": "clusters: [{name: dev, paths: [dev]}, {name: prod, paths: [prod]}]",
    "dev/limits.yaml": LIMIT_RANGE,
    "prod/limits.yaml": LIMITS % "4Gi",
}


def format_web(namespace=None):
    """Return a Deployment whose limit is above the maximum of `LIMIT_RANGE`."""
    return format_workload("web", namespace=namespace, limits="memory: 2Gi")


def format_application(name, path, options=""):
    source = f"{{repoURL: '{URL}', path: {path}, {options}}}"
    return (
        f"apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {{name: {name}}}\n"
        f"spec: {{source: {source}, destination: {{name: in-cluster, namespace: shop}}}}\n"
    )


def build_chart(name, template):
    return {
        f"charts/{name}/Chart.yaml": f"{{apiVersion: v2, name: {name}, version: 1.0.0}}",
        f"charts/{name}/templates/all.yaml": template,
    }


def remove_namespace(text):
    return text.replace(", namespace: shop", "")


@pytest.fixture
def check(qoslint):
    """Return a function that gives the codes of the errors, and the hints about the input."""

    def run(*arguments, **options):
        report = json.loads(qoslint("check", *arguments, "-o", "json", **options).stdout)
        errors = [item["rule"] for item in report["findings"] if item["severity"] == "error"]
        messages = [item["message"] for item in report["notices"]]
        return errors, [hint for hint in HINTS if any(hint in text for text in messages)]

    return run


class TestReleaseNamespace:
    @pytest.mark.parametrize(
        "command",
        ["check -o concise", "pods", "facts", "explain web", "rank", "simulate"],
    )
    def test_result_equals_that_of_a_written_namespace(self, qoslint, repository, command):
        config = "clusters: [{name: a, paths: [platform], nodes: [m6i.large]}]"
        repository.write({**PLATFORM, ".qoslint.yaml": config})
        fitting = format_workload("api", namespace="shop", limits="memory: 512Mi")
        written = f"{format_web('shop')}---\n{fitting}"
        expected = qoslint(*command.split(), "-", input=written)
        unplaced = qoslint(*command.split(), "-", input=remove_namespace(written))
        result = qoslint(
            *command.split(), "-", "--release-namespace", "shop", input=remove_namespace(written)
        )
        assert expected.returncode != 2
        assert (result.returncode, result.stdout) == (expected.returncode, expected.stdout)
        assert result.stdout != unplaced.stdout

    def test_cache_does_not_keep_the_namespace_of_an_earlier_run(self, check, repository):
        repository.write(PLATFORM)
        for namespace, errors in [("ops", []), ("shop", ["QOS203"]), ("ops", [])]:
            assert check("-", "--release-namespace", namespace, input=format_web()) == (errors, [])

    def test_stated_namespace_is_kept(self, check, repository):
        repository.write(PLATFORM)
        assert check("-", "--release-namespace", "shop", input=format_web("ops")) == ([], [])

    def test_items_of_a_list_get_it(self, check, repository):
        repository.write(PLATFORM)
        item = format_web().replace("\n", "\n  ")
        stream = f"apiVersion: v1\nkind: List\nitems:\n- {item}"
        assert check("-", "--release-namespace", "shop", input=stream) == (["QOS203"], [])

    @pytest.mark.parametrize(("namespace", "errors"), [("shop", ["QOS203"]), ("ops", [])])
    def test_piped_limit_range_gets_it(self, check, namespace, errors):
        stream = f"{remove_namespace(LIMIT_RANGE)}---\n{format_web('shop')}"
        assert check("-", "--release-namespace", namespace, input=stream) == (errors, [])

    @pytest.mark.parametrize(("namespace", "shares_quota"), [(None, False), ("shop", True)])
    def test_objects_of_the_repository_do_not_get_it(
        self, qoslint, repository, namespace, shares_quota
    ):
        other = format_pod("api", namespace=namespace, limits="memory: 768Mi")
        repository.write({**GIT, "platform/quota.yaml": QUOTA, "apps/api.yaml": other})
        piped = format_pod("web", limits="memory: 768Mi")
        result = qoslint("check", "-", "--release-namespace", "shop", input=piped)
        assert ("QOS803" in result.stdout) is shares_quota

    def test_limit_range_that_argo_cd_renders_is_loaded(self, check, repository):
        repository.write(GIT | build_chart("tenant", remove_namespace(LIMIT_RANGE)))
        repository.write({"apps/tenant.yaml": format_application("tenant", "charts/tenant")})
        assert check("-", input=format_web()) == ([], [NO_NAMESPACE])
        assert check("-", "--release-namespace", "shop", input=format_web()) == (["QOS203"], [])

    def test_piped_helm_release_is_installed_in_it_with_a_warm_cache(self, check, repository):
        repository.write(PLATFORM | build_chart("web", format_web()) | {"git.yaml": GIT_REPOSITORY})
        for namespace, errors in [("ops", []), ("shop", ["QOS203"]), ("ops", [])]:
            assert check("-", "--release-namespace", namespace, input=HELM_RELEASE) == (errors, [])

    def test_configured_clusters_still_apply(self, check, repository):
        repository.write(TWO_CLUSTERS)
        arguments = "-", "--release-namespace", "shop", "--cluster"
        assert check(*arguments, "dev", input=format_web()) == (["QOS203"], [])
        assert check(*arguments, "prod", input=format_web()) == ([], [])

    @pytest.mark.parametrize(
        ("arguments", "message"),
        [
            ("web.yaml", "--release-namespace requires a chart directory or URL, or -"),
            ("- --stdin-filename web.yaml", "or - without --stdin-filename"),
            ("- --set a=1", "--values and --set require a chart directory or URL"),
            ("- -f web.yaml", "--values and --set require a chart directory or URL"),
        ],
    )
    def test_other_input_needs_a_chart(self, qoslint, repository, arguments, message):
        repository.write({"web.yaml": format_web()})
        arguments = [*arguments.split(), "--release-namespace", "shop"]
        result = qoslint("check", *arguments, input=format_web())
        assert result.returncode == 2
        assert message in result.stderr


class TestEmptyPipe:
    @pytest.mark.parametrize("content", ["", "Error: no chart\n"])
    def test_fails_with_a_cluster(self, qoslint, repository, content):
        repository.write(TWO_CLUSTERS)
        result = qoslint("check", "-", "--cluster", "prod", input=content)
        assert result.returncode == 2
        assert result.stderr == "qoslint: nothing to check in standard input (see --allow-empty)\n"

    @pytest.mark.parametrize("options", [(), ("--cluster", "prod")])
    def test_fails_although_something_else_is_not_checked(self, qoslint, repository, options):
        repository.write({**GIT, ".qoslint.yaml": "clusters: [{name: prod}]"})
        assert "Not checked" in qoslint("check", "-", *options, "--allow-empty").stdout
        assert qoslint("check", "-", *options, input="\n").returncode == 2

    def test_can_be_allowed(self, qoslint, repository):
        repository.write(TWO_CLUSTERS)
        assert qoslint("check", "-", "--cluster", "prod", "--allow-empty").returncode == 0

    def test_is_not_blamed_if_an_environment_takes_no_piped_objects(self, qoslint, repository):
        repository.write({**GIT, "envs/dev/l.yaml": LIMIT_RANGE, "envs/prod/l.yaml": LIMIT_RANGE})
        result = qoslint("check", "-", "--cluster", "dev", input=format_web("shop"))
        assert result.returncode == 2
        assert result.stderr.endswith("for 'dev'; if the input is not empty, omit --cluster\n")


@pytest.mark.parametrize("path", ["/dev/stdin", "/dev/fd/63", "/proc/self/fd/11"])
def test_path_of_a_pipe_gets_an_error_that_names_the_dash(qoslint, path):
    result = qoslint("check", path, input=format_web())
    assert (result.returncode, result.stderr) == (
        2,
        f"qoslint: '{path}' is not a regular file; use a pipe, and pass - as the PATH\n",
    )


class TestHintsForPipes:
    def test_several_clusters_are_named(self, qoslint, repository):
        repository.write(TWO_CLUSTERS)
        output = " ".join(qoslint("check", "-", input=format_web("shop")).stdout.split())
        assert f"Standard input is checked in each of dev and prod. {SEVERAL_CLUSTERS}" in output

    def test_helm_without_a_namespace_prints_default(self, qoslint, check, repository):
        repository.write(PLATFORM)
        arguments, stream = ("-", "--release-namespace"), format_web("default")
        assert check(*arguments, "shop", input=stream) == ([], [KEEPS_DEFAULT])
        assert "Helm" not in qoslint("check", *arguments, "default", input=stream).stdout

    @pytest.mark.parametrize("policy", [LIMIT_RANGE, QUOTA], ids=["LimitRange", "quota"])
    def test_missing_namespace_is_reported_beside_a_policy(self, check, repository, policy):
        repository.write({**GIT, "platform/policy.yaml": policy})
        assert check("-", input=format_web()) == ([], [NO_NAMESPACE])
        assert check("-", input=format_web("ops")) == ([], [])

    def test_missing_namespace_is_reported_beside_a_snapshot(self, check, repository):
        snapshot = (ROOT / "examples/right-sizing/qoslint-snapshot.yaml").read_text("utf-8")
        repository.write({**GIT, "qoslint-snapshot.yaml": snapshot})
        assert check("-", input=format_web()) == ([], [NO_NAMESPACE])

    def test_missing_namespace_does_not_matter_without_a_policy(self, check, repository):
        repository.write({**GIT, "apps/api.yaml": format_workload("api", namespace="shop")})
        assert check("-", input=format_web()) == ([], [])

    def test_missing_namespace_does_not_matter_if_a_policy_applies(self, check, repository):
        repository.write({**GIT, "platform/limits.yaml": remove_namespace(LIMIT_RANGE)})
        assert check("-", input=format_web()) == (["QOS203"], [])

    def test_only_namespace_of_the_context_is_assumed_instead(self, check, repository):
        repository.write(PLATFORM)
        assert check("-", "platform", input=format_web()) == (["QOS203"], [])

    def test_option_chooses_among_the_namespaces_of_the_context(self, qoslint, check, repository):
        repository.write({**PLATFORM, "platform/web.yaml": LIMIT_RANGE.replace("shop", "web")})
        output = " ".join(qoslint("check", "-", "platform", input=format_web()).stdout.split())
        assert NO_NAMESPACE not in output
        [option] = re.findall(r"If it runs in shop, pass `(.*?)`", output)
        assert check("-", "platform", *option.split(), input=format_web()) == (["QOS203"], [])

    def test_option_is_not_advised_for_a_workload_of_the_repository(self, qoslint, repository):
        usage = "NAMESPACE POD NAME CPU(cores) MEMORY(bytes)\nops api-6d8f7c9b54-2xk7p app 5m 9Mi\n"
        repository.write({**GIT, "apps/api.yaml": format_workload("api"), "top.txt": usage})
        arguments = "-", "--usage", "top.txt", "--release-namespace", "shop", "-v"
        output = " ".join(qoslint("check", *arguments, input=format_web()).stdout.split())
        assert "namespace: ops" in output
        assert "--release-namespace" not in output


RELEASE = {
    **build_chart("web", format_pod("web", limits="memory: '{{ .Values.memory }}'")),
    "charts/web/values.yaml": "memory: 64Mi",
    "values/web.yaml": "memory: 2Gi",
}
RELEASE_ARGUMENTS = "charts/web", "-f", "values/web.yaml", "--release-namespace", "shop"
HELM_OPTIONS = "helm: {valueFiles: [/values/web.yaml]}"
WEB_APPLICATION = {"apps/web.yaml": format_application("web", "charts/web", HELM_OPTIONS)}


class TestHintsForReleases:
    def test_values_file_that_a_cluster_deploys_meets_its_limit_range(self, check, repository):
        platform = format_application("platform", "platform")
        repository.write(PLATFORM | RELEASE | WEB_APPLICATION | {"apps/p.yaml": platform})
        assert check(*RELEASE_ARGUMENTS) == ([], [RELEASE_IN_NO_CLUSTER])
        assert check("values/web.yaml") == (["QOS203"], [])
        assert check(*RELEASE_ARGUMENTS, "--context", "platform") == (["QOS203"], [])

    def test_configured_clusters_get_the_hint(self, check, repository):
        repository.write(TWO_CLUSTERS | RELEASE)
        assert check(*RELEASE_ARGUMENTS) == ([], [RELEASE_IN_NO_CLUSTER])

    def test_isolated_release_needs_no_hint(self, check, repository):
        repository.write(TWO_CLUSTERS | RELEASE)
        assert check(*RELEASE_ARGUMENTS, "--isolated") == ([], [])

    def test_clusters_without_a_policy_need_no_hint(self, check, repository):
        repository.write(GIT | RELEASE | WEB_APPLICATION)
        assert check(*RELEASE_ARGUMENTS) == ([], [])

    def test_project_without_clusters_needs_no_hint(self, check, repository):
        repository.write(PLATFORM | RELEASE)
        assert check(*RELEASE_ARGUMENTS[:-1], "ops") == ([], [])


class TestHintsForFiles:
    @pytest.fixture
    def follow_hint(self, qoslint, check):
        """Return a function that checks a file, and then runs the command of the hint."""

        def run(file, cwd):
            report = json.loads(qoslint("check", file, "-o", "json", cwd=cwd).stdout)
            [hint] = [item["message"] for item in report["notices"] if PIPE_FILE in item["message"]]
            [command] = re.findall("`qoslint check (.*)`", hint)
            *arguments, redirect, piped = shlex.split(command.replace("NAMESPACE", "shop"))
            assert redirect == "<"
            return check(*arguments, input=(cwd / piped).read_text("utf-8"), cwd=cwd)

        return run

    @pytest.mark.parametrize("file", ["web.yaml", "my output/web.yaml"])
    def test_command_gives_a_file_its_namespace(self, check, follow_hint, repository, file):
        repository.write(PLATFORM | {file: format_web()})
        assert check(file) == ([], [PIPE_FILE])
        assert follow_hint(file, repository.root) == (["QOS203"], [])

    def test_namespace_default_may_come_from_helm(self, follow_hint, repository):
        repository.write(PLATFORM | {"web.yaml": format_web("default")})
        assert follow_hint("web.yaml", repository.root) == ([], [KEEPS_DEFAULT])

    @pytest.mark.parametrize(
        ("files", "arguments", "errors"),
        [
            pytest.param(PLATFORM, "out", [], id="directory"),
            pytest.param(PLATFORM, "out/web.yaml --isolated", [], id="isolated"),
            pytest.param(GIT, "out/web.yaml", [], id="no LimitRange"),
            pytest.param(
                PLATFORM | {"out/web.yaml": format_web("ops")}, "out/web.yaml", [], id="namespace"
            ),
            pytest.param(
                PLATFORM | {"app.yaml": format_application("a", "out").replace("shop", "default")},
                "out/web.yaml",
                [],
                id="deployed",
            ),
            pytest.param(
                PLATFORM | {"out/limits.yaml": remove_namespace(LIMIT_RANGE)},
                "out/web.yaml",
                ["QOS203"],
                id="own LimitRange",
            ),
        ],
    )
    def test_other_input_needs_no_hint(self, check, repository, files, arguments, errors):
        repository.write({"out/web.yaml": format_web()} | files)
        assert check(*arguments.split()) == (errors, [])

    @pytest.mark.parametrize("namespace", [None, "shop"])
    def test_file_outside_the_repository_is_piped(self, check, follow_hint, repository, namespace):
        repository.write({f"repo/{name}": text for name, text in PLATFORM.items()})
        repository.write({"out/web.yaml": format_web(namespace)})
        cwd = repository.root / "repo"
        assert check("../out/web.yaml", cwd=cwd) == ([], [PIPE_FILE])
        assert follow_hint("../out/web.yaml", cwd) == (["QOS203"], [])
        assert check("../out/web.yaml", "--context", "platform", cwd=cwd) == (["QOS203"], [])
        assert check("../out", cwd=cwd) == ([], [])

    def test_without_any_repository_there_is_no_hint(self, check, repository):
        repository.write({"web.yaml": format_web()})
        assert check("web.yaml") == ([], [])

    def test_current_directory_may_be_unreadable(self, check, repository, monkeypatch):
        file = repository.write_file("out/web.yaml", format_web("shop"))
        cwd = repository.write_file("private/.git/config").parents[1]

        def deny(function):
            def call(path, *arguments, **options):
                if isinstance(path, str | Path) and Path(path).absolute().parent == cwd:
                    raise PermissionError(path)
                return function(path, *arguments, **options)

            return call

        # The tests may run as root, whom the mode of a directory does not stop.
        for name in ("stat", "lstat"):
            monkeypatch.setattr(os, name, deny(getattr(os, name)))
        assert check(file, cwd=cwd) == ([], [])


DEPLOYED_PLATFORM = PLATFORM | {"apps/platform.yaml": format_application("platform", "platform")}


class TestUndeployedFiles:
    @pytest.fixture
    def find(self, qoslint):
        """Return a function that gives the findings about admission in a run that passes."""

        def run(*arguments):
            result = qoslint("check", *arguments, "--select=QOS203,QOS216,QOS802", "-o", "json")
            assert result.returncode == 0
            return json.loads(result.stdout)["findings"]

        return run

    @pytest.mark.parametrize("path", ["out/web.yaml", "out", "."])
    def test_rejection_in_a_cluster_is_a_warning(self, find, check, repository, path):
        repository.write(DEPLOYED_PLATFORM | {"out/web.yaml": format_web("shop")})
        [finding] = find(path)
        assert (finding["rule"], finding["severity"]) == ("QOS216", "warning")
        assert finding["message"] == (
            "qoslint cannot tell whether Deployment shop/web is deployed to in-cluster. If it is, "
            "LimitRange limits rejects its pods: maximum memory usage per Container is 1Gi, "
            "but limit is 2Gi."
        )
        assert "`qoslint check -`" in finding["help"]
        assert check("-", input=format_web("shop")) == (["QOS203"], [])

    @pytest.mark.parametrize("policy", [LIMIT_RANGE, QUOTA], ids=["LimitRange", "quota"])
    def test_change_loads_the_policies_of_clusters(self, find, repository, policy):
        repository.write(DEPLOYED_PLATFORM | {"platform/limits.yaml": policy}).commit()
        assert find() == []
        repository.write({"out/web.yaml": format_web("shop")})
        assert [item["rule"] for item in find("--since=HEAD")] == ["QOS216"]

    def test_only_the_rejecting_cluster_is_named(self, find, repository):
        for name, maximum in [("dev", "1Gi"), ("prod", "4Gi")]:
            application = format_application(name, name).replace("in-cluster", name)
            repository.write({f"apps/{name}.yaml": application, f"{name}/l.yaml": LIMITS % maximum})
        repository.write(GIT | {"web.yaml": format_web("shop")})
        [finding] = find("web.yaml")
        assert "is deployed to dev." in finding["message"]

    @pytest.mark.parametrize(
        "text",
        [
            pytest.param(format_web("shop").replace("2Gi", "1Gi"), id="admitted"),
            pytest.param(format_workload("web", namespace="shop"), id="only gets defaults"),
            pytest.param(format_web("ops"), id="other namespace"),
            pytest.param(format_web(), id="no namespace"),
            pytest.param(f"{format_web('shop')}---\n{LIMITS % '4Gi'}", id="own definition"),
        ],
    )
    def test_other_files_get_no_warning(self, find, repository, text):
        repository.write(DEPLOYED_PLATFORM | {"out/web.yaml": text})
        assert find("out/web.yaml") == []


AUTOSCALER = """\
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web, namespace: shop}
spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}, maxReplicas: %s}
"""


class TestPipedAutoscalers:
    WEB = format_workload("web", namespace="shop", limits="memory: 256Mi")

    @pytest.fixture
    def list_excesses(self, qoslint, repository):
        """Return a function that pipes an autoscaler, beside one that the repository deploys."""

        def run(deployed, piped):
            repository.write(DEPLOYED_PLATFORM | {"platform/limits.yaml": QUOTA})
            repository.write({"platform/web.yaml": f"{self.WEB}---\n{deployed}"})
            stream = f"{self.WEB}---\n{piped}"
            result = qoslint("check", "-", "--select=QOS803", "-o", "json", input=stream)
            return [item["message"] for item in json.loads(result.stdout)["findings"]]

        return run

    def test_piped_autoscaler_replaces_the_deployed_one(self, list_excesses):
        [message] = list_excesses(AUTOSCALER % 2, AUTOSCALER % 9)
        assert "cannot scale Deployment shop/web to 9 pods" in message
        assert list_excesses(AUTOSCALER % 9, AUTOSCALER % 2) == []

    def test_autoscaler_with_another_name_stays_and_contradicts_it(self, list_excesses):
        other = (AUTOSCALER % 2).replace("name: web, namespace", "name: other, namespace")
        assert list_excesses(other, AUTOSCALER % 9) == []
