"""Attempts to get a bad change past `check --since --config-from`, and changes that must pass."""

import shutil
from pathlib import Path

import pytest

from tests.cli.builders import BAD, CONFIG, GOOD, LARGE, LIMITS, REMOTE, STRICT

EXAMPLE = Path(__file__).parents[2] / "examples/gitops"
NODE = "name: worker\ncapacity: {cpu: '4', memory: %s}\n"
KUBELET = """\
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
kubeReserved: {memory: %s}
"""
PRIORITY = """\
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: nope}
value: 10000
"""
UNMODELED = """\
apiVersion: example.com/v1
kind: Cache
metadata: {name: sessions, namespace: shop}
spec: {resources: {limits: {memory: %s}}}
"""
JOB = """\
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, namespace: kube-system}
spec:
  template:
    spec:
      priorityClassName: system-cluster-critical
      restartPolicy: Never
      containers: [{name: c, image: x}]
"""
"""It may preempt any pod, so the rules read the whole cluster after a change of a priority."""
CLUSTER = "clusters: [{name: prod, paths: [apps]%s}]\n"


@pytest.mark.slow
class TestGitOpsExample:
    @pytest.fixture(autouse=True)
    def example(self, repository, tmp_path_factory, monkeypatch):
        monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path_factory.getbasetemp() / "gate-cache"))
        shutil.copytree(EXAMPLE, repository.root, dirs_exist_ok=True)
        repository.commit()

    @staticmethod
    def edit(file, old, new):
        return {file: (EXAMPLE / file).read_text().replace(old, new)}

    def test_existing_remote_chart_does_not_block(self, gate):
        status, output = gate({"README.md": "Hello\n"}, *STRICT)
        assert (status, output) == (0, "")

    def test_symlink_does_not_hide_pod(self, gate, tmp_path):
        (tmp_path / "clusters/central/apps/bad.yaml").symlink_to("../../../notes.txt")
        status, output = gate({"notes.txt": BAD})
        assert (status, "QOS201" in output) == (1, True), output

    @pytest.mark.parametrize(
        ("condition", "expected"),
        [
            ('.Capabilities.APIVersions.Has "apps/v1/Deployment"', "QOS201"),
            ('.Capabilities.APIVersions.Has "argoproj.io/v1alpha1"', "assumed absent"),
            (
                'semverCompare ">=1.36.1-0" .Capabilities.KubeVersion.Version',
                "patch version, assumed",
            ),
        ],
    )
    def test_helm_condition_does_not_hide_pod(self, gate, condition, expected):
        template = "{{- if " + condition + " }}\n" + BAD + "{{- end }}\n"
        status, output = gate({"charts/web/templates/bad.yaml": template}, "--require-complete")
        assert (status, expected in output) == (1, True), output

    def test_other_revision_is_newly_unchecked(self, gate):
        change = self.edit("clusters/central/apps/queue.yaml", ": main", ": refs/pull/7/head")
        status, output = gate(change, "--require-complete")
        assert (status, "unchecked: Application argocd/queue" in output) == (1, True), output

    def test_undeployed_priority_class_is_reported(self, gate):
        change = self.edit("charts/web/values-prod.yaml", "storefront", "nope")
        status, output = gate({**change, "clusters/central/unused.yaml": PRIORITY}, *STRICT)
        assert (status, "unused.yaml" in output) == (1, True), output

    def test_long_patch_path_is_a_finding(self, gate):
        file = "apps/queue/overlays/central/kustomization.yaml"
        status, output = gate(self.edit(file, "broker-memory.yaml", "a" * 300))
        assert (status, "QOS901" in output) == (1, True), output


@pytest.mark.slow
def test_second_remote_base_is_new_and_hides_no_pod(repository, gate):
    overlay = "resources:\n- pod.yaml\n- https://git.example/a/one.git\n"
    repository.write({"kustomization.yaml": overlay, "pod.yaml": GOOD}).commit()
    assert gate({"other/pod.yaml": LARGE}, "other", "--require-complete")[0] == 0
    change = {"kustomization.yaml": f"{overlay}- https://git.example/a/two.git\n"}
    assert gate(change, "--require-complete")[0] == 1
    assert "QOS201" in gate({"pod.yaml": BAD})[1]


@pytest.mark.parametrize("is_deleted", [False, True])
@pytest.mark.parametrize(
    ("setting", "template", "relaxed", "expected"),
    [
        (", nodes: [file.yaml]", NODE, "640Gi", "QOS801"),
        (
            ", nodes: [{name: a, capacity: {memory: 8Gi}, kubeletConfig: file.yaml}]",
            KUBELET,
            "1Gi",
            "QOS801",
        ),
        (", context: [file.yaml]", LIMITS, "640Gi", "QOS20"),
        ("", NODE, "640Gi", "QOS801"),
    ],
    ids=["profile", "kubelet", "context", "option"],
)
def test_referenced_files_come_from_base(
    repository, gate, setting, template, relaxed, expected, is_deleted
):
    base = {CONFIG: CLUSTER % setting, "file.yaml": template % "4Gi", "apps/pod.yaml": GOOD}
    repository.write(base).commit()
    change = {"file.yaml": template % relaxed}
    if is_deleted:
        change = {"file.yaml": None, CONFIG: CLUSTER % ""}
    options = () if setting else ("--node", "file.yaml")
    status, output = gate({**change, "apps/pod.yaml": LARGE}, *options)
    assert (status, expected in output) == (1, True), output


def test_generated_context_does_not_invalidate_base_configuration(repository, gate):
    config = CLUSTER % ", context: [exported.yaml]"
    repository.write({CONFIG: config, "apps/pod.yaml": GOOD}).commit()
    change = {"exported.yaml": LIMITS % "4Gi", "apps/pod.yaml": LARGE}
    assert gate({**change, CONFIG: config + "rules: {ignore: [QOS2]}"})[0] == 1


def test_context_that_another_cluster_deploys_is_checked(repository, gate):
    config = "clusters: [{name: a, paths: [a], context: [b]}, {name: b, paths: [b]}]"
    repository.write({CONFIG: config, "a/pod.yaml": GOOD, "b/pod.yaml": GOOD}).commit()
    assert "QOS201" in gate({"b/pod.yaml": BAD})[1]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ({"README.md": "Hello"}, ""),
        ({"apps/remote.yaml": "# moved down\n" + REMOTE % "old"}, ""),
        ({"lib/a.jsonnet": None, "other/b.jsonnet": "{}"}, ""),
        ({"apps/remote.yaml": REMOTE % "new"}, "Application new"),
        ({"lib/b.jsonnet": "[]"}, "lib/b.jsonnet"),
        ({"lib/a.jsonnet": "[]"}, "lib/a.jsonnet"),
        ({"extra/bad.yaml": BAD}, "extra/bad.yaml (in no cluster)"),
    ],
)
def test_require_complete_fails_only_on_new_gaps(repository, gate, change, expected):
    base = {"apps/pod.yaml": GOOD, "apps/remote.yaml": REMOTE % "old", "lib/a.jsonnet": "{}"}
    repository.write({CONFIG: CLUSTER % "", **base}).commit()
    status, output = gate(change, "--require-complete")
    assert status == bool(expected), output
    assert (f"newly unchecked: {expected}" in output) == bool(expected)


@pytest.mark.parametrize(
    ("change", "is_listed"),
    [
        ({"apps/pod.yaml": LARGE}, False),
        ({"apps/other.yaml": JOB.replace("migrate", "other")}, False),
        ({"apps/cache.yaml": UNMODELED % "2Gi"}, True),
        ({"apps/limits.yaml": LIMITS % "8Gi"}, False),
    ],
)
def test_old_gap_is_listed_only_if_the_change_edits_it(repository, gate, change, is_listed):
    base = {"apps/pod.yaml": GOOD, "apps/cache.yaml": UNMODELED % "1Gi", "apps/job.yaml": JOB}
    repository.write({CONFIG: CLUSTER % "", **base}).commit()
    status, output = gate(change)
    assert (status, "Not checked: Cache shop/sessions" in output) == (0, is_listed), output


def test_require_complete_counts_other_tools(repository, qoslint):
    repository.write({"pod.yaml": GOOD, "a.jsonnet": "{}"})
    assert qoslint("check", "--require-complete").returncode == 1


def test_concise_format_names_file_in_no_cluster(repository, gate):
    repository.write({CONFIG: CLUSTER % "", "apps/pod.yaml": GOOD}).commit()
    assert "Not checked: extra/bad.yaml" in gate({"extra/bad.yaml": BAD})[1]


@pytest.mark.parametrize(
    ("config", "options", "expected"),
    [("{}", STRICT, "QOS007"), ("rules: {strict: [QOS2]}", (), "QOS201")],
)
def test_ignore_comment_does_not_pass(repository, gate, config, options, expected):
    repository.write({CONFIG: config, "pod.yaml": GOOD}).commit()
    status, output = gate({"pod.yaml": f"{BAD[:-1]} # qoslint: ignore[QOS201] fine\n"}, *options)
    assert (status, expected in output) == (1, True), output


BROKEN_CONFIGS = ["rules: [", "rules: 1", CLUSTER % ", nodes: [missing.yaml]"]


@pytest.mark.parametrize("broken", [*BROKEN_CONFIGS, "rules: {select: [QOS999]}"])
def test_repairing_configuration_passes(repository, gate, qoslint, broken):
    repository.write({CONFIG: broken, "apps/pod.yaml": GOOD}).commit()
    assert gate({})[0] == 2
    assert gate({CONFIG: CLUSTER % ""}, *STRICT)[0] == 0
    assert qoslint("check", "--since", "HEAD").returncode == 0
    assert gate({"apps/pod.yaml": BAD})[0] == 1


@pytest.mark.parametrize("broken", BROKEN_CONFIGS)
def test_breaking_configuration_fails(repository, gate, broken):
    repository.write({CONFIG: CLUSTER % "", "apps/pod.yaml": GOOD}).commit()
    status, output = gate({CONFIG: broken})
    assert (status, "configuration is invalid" in output) == (1, True), output


def test_removing_cluster_passes_only_with_its_configuration(repository, gate):
    config = "clusters: [{name: prod, paths: [apps]}, {name: old, paths: [old.yaml]}]"
    repository.write({CONFIG: config, "apps/pod.yaml": GOOD, "old.yaml": GOOD}).commit()
    assert gate({"old.yaml": None})[0] == 1
    assert gate({CONFIG: CLUSTER % ""}, *STRICT)[0] == 0


def test_repaired_configuration_cannot_open_network(repository, gate, monkeypatch):
    lookups = []
    monkeypatch.setattr("socket.getaddrinfo", lambda *args, **_: lookups.append(args) or [])
    repository.write({CONFIG: "rules: 1", "app.yaml": REMOTE % "web"}).commit()
    status, _ = gate({CONFIG: "fetch: {allowHosts: [charts.example]}"}, "--fetch")
    assert (status, lookups) == (0, [])
