"""The `clusters` section of the config."""

import pytest

from qoslint.cluster.mutation.injectors import load_injectors
from qoslint.cluster.spec import ClusterSpec


def test_no_config_gives_one_incomplete_cluster(repository):
    config = repository.load()
    assert config.clusters == (ClusterSpec(complete=False, declared=False),)
    assert config.file is None


def test_top_level_keys_apply_to_implicit_cluster(repository):
    (spec,) = repository.load_text(
        "kubernetes: '1.34'\n"
        "featureGates: {PodLevelResources: false}\n"
        "nodes: [{name: n1, capacity: {memory: 1Gi}}]\n"
    ).clusters
    assert (spec.declared, spec.complete, spec.kubernetes) == (False, False, "1.34")
    assert spec.feature_gates == {"PodLevelResources": False}
    assert [node.name for node in spec.nodes] == ["n1"]


def test_parses_cluster_fields(repository):
    repository.make_dirs("clusters/prod", "exported")
    (spec,) = repository.load_text(
        """\
        clusters:
        - name: prod
          paths: [clusters/prod]
          context: [exported]
          kubernetes: v1.35.2
          featureGates: {PodLevelResources: false}
          complete: false
          namespace: shop
          injectors: [istio]
        """
    ).clusters
    assert spec == ClusterSpec(
        name="prod",
        paths=("clusters/prod",),
        context=("exported",),
        kubernetes="1.35",
        is_version_stated=True,
        feature_gates={"PodLevelResources": False},
        complete=False,
        namespace="shop",
        is_namespace_stated=True,
        injectors=(load_injectors()["istio"],),
    )


def test_declared_cluster_defaults(repository):
    (spec,) = repository.load_text("clusters: [{name: a, paths: [.]}]").clusters
    assert spec == ClusterSpec(name="a", paths=(".",), kubernetes="1.36", complete=True)


def test_clusters_inherit_top_level_keys(repository):
    first, second = repository.load_text(
        """\
        kubernetes: "1.35"
        featureGates: {PodLevelResources: false}
        nodes: [{name: top, capacity: {memory: 1Gi}}]
        clusters:
        - {name: one, paths: [.]}
        - name: two
          paths: [.]
          kubernetes: "1.36"
          featureGates: {PodLevelResources: true}
          nodes: [{name: own, capacity: {memory: 1Gi}}]
        """
    ).clusters
    assert (first.kubernetes, first.feature_gates) == ("1.35", {"PodLevelResources": False})
    assert (second.kubernetes, second.feature_gates) == ("1.36", {"PodLevelResources": True})
    assert [node.name for node in (*first.nodes, *second.nodes)] == ["top", "own"]


def test_paths_are_relative_to_config_file(repository):
    repository.make_dirs("teams/shop/prod", "base")
    repository.write_file(
        "teams/shop/.qoslint.yaml", "clusters: [{name: a, paths: [prod, ../../base, .]}]"
    )
    (spec,) = repository.load("teams/shop").clusters
    assert spec.paths == ("teams/shop/prod", "base", "teams/shop")


def test_glob_creates_cluster_per_directory(repository):
    repository.make_dirs("clusters/west", "clusters/east", "clusters/.hidden")
    repository.write_file("clusters/README.md")
    specs = repository.load_text("clusters: [{each: clusters/*, kubernetes: '1.35'}]").clusters
    assert [(spec.name, spec.paths, spec.kubernetes) for spec in specs] == [
        ("east", ("clusters/east",), "1.35"),
        ("west", ("clusters/west",), "1.35"),
    ]


def test_colliding_glob_matches_are_named_by_path(repository):
    repository.make_dirs("east/k8s", "west/k8s")
    specs = repository.load_text("clusters: [{each: '*/k8s'}]").clusters
    assert [spec.name for spec in specs] == ["east/k8s", "west/k8s"]


def test_glob_skips_symlinks(repository, tmp_path_factory):
    repository.make_dirs("clusters/east")
    (repository.root / "clusters/link").symlink_to(tmp_path_factory.mktemp("outside"))
    specs = repository.load_text("clusters: [{each: clusters/*}]").clusters
    assert [spec.name for spec in specs] == ["east"]


def test_glob_is_relative_to_config_file(repository):
    repository.make_dirs("team/clusters/east")
    repository.write_file("team/.qoslint.yaml", "clusters: [{each: 'clusters/[e]*'}]")
    assert [spec.paths for spec in repository.load("team").clusters] == [("team/clusters/east",)]


@pytest.mark.parametrize(
    ("pattern", "message"),
    [
        ("none/*", "is 'none/*', which matches no directory"),
        ("../*", "refers to '../*', which is outside the project root"),
        ("/etc/*", "must be a relative path, not '/etc/*'"),
        ("**/k8s", "is '**/k8s'; ** is not supported, use one * per directory level"),
    ],
)
def test_rejects_invalid_or_unmatched_glob(repository, pattern, message):
    text = f"kubernetes: '1.36'\nclusters:\n- each: '{pattern}'\n"
    assert repository.load_error(text) == f".qoslint.yaml:3: clusters[0].each {message}"


@pytest.mark.parametrize(
    ("path", "message"),
    [
        ("missing", "refers to 'missing', which does not exist"),
        ("file/inner", "refers to 'file/inner', which does not exist"),
        ("../other", "refers to '../other', which is outside the project root"),
        ("a/../../other", "refers to 'a/../../other', which is outside the project root"),
        ("/etc", "must be a relative path, not '/etc'"),
        ("link", "refers to 'link', but 'link' is a symbolic link"),
        ("link/inner", "refers to 'link/inner', but 'link' is a symbolic link"),
        ("x" * 300, f"refers to '{'x' * 300}', which cannot be read"),
    ],
)
def test_rejects_invalid_path(repository, tmp_path_factory, path, message):
    (repository.root / "link").symlink_to(tmp_path_factory.mktemp("outside"))
    repository.write_file("file")
    text = f"clusters:\n- name: a\n  paths:\n  - .\n  - {path}\n"
    assert repository.load_error(text) == f".qoslint.yaml:5: clusters[0].paths[1] {message}"


def test_rejects_path_with_nul(repository):
    message = r"clusters[0].paths[0] refers to 'a\x00', which cannot be read"
    text = 'clusters:\n- {name: a, paths: ["a\\0"]}\n'
    assert repository.load_error(text) == f".qoslint.yaml:2: {message}"


def test_rejects_missing_context_path(repository):
    text = "clusters:\n- name: a\n  paths: [.]\n  context: [exported]\n"
    assert repository.load_error(text) == (
        ".qoslint.yaml:4: clusters[0].context[0] refers to 'exported', which does not exist"
    )


@pytest.mark.parametrize("version", ["latest", "2.36"])
def test_rejects_malformed_version(repository, version):
    text = f"clusters:\n- name: a\n  kubernetes: '{version}'\n  paths: [.]\n"
    assert repository.load_error(text).startswith(".qoslint.yaml:3: clusters[0].kubernetes ")


def test_inherited_version_error_points_at_top_level(repository):
    text = "kubernetes: '2.30'\nclusters: [{name: a, paths: [.]}]\n"
    assert repository.load_error(text) == (
        ".qoslint.yaml:1: kubernetes is invalid: '2.30' is not a Kubernetes version such as '1.36'"
    )


def test_unknown_feature_gate_gets_suggestion(repository):
    text = "clusters:\n- name: a\n  paths: [.]\n  featureGates:\n    PodLevelResource: true\n"
    assert repository.load_error(text) == (
        ".qoslint.yaml:5: clusters[0].featureGates.PodLevelResource is invalid in"
        " Kubernetes 1.36: unrecognized feature gate: PodLevelResource"
        ", did you mean 'PodLevelResources'?"
    )


def test_rejects_locked_feature_gate(repository):
    text = "featureGates:\n  SidecarContainers: false\nclusters:\n- {name: a, paths: [.]}\n"
    assert repository.load_error(text) == (
        ".qoslint.yaml:2: featureGates.SidecarContainers is invalid in Kubernetes 1.36: "
        "cannot set feature gate SidecarContainers to false, feature is locked to true"
    )


def test_rejects_feature_gate_with_disabled_dependency(repository):
    text = (
        "featureGates:\n"
        "  InPlacePodLevelResourcesVerticalScaling: true\n"
        "  PodLevelResources: false\n"
    )
    message = repository.load_error(text)
    assert message.startswith(
        ".qoslint.yaml:2: featureGates.InPlacePodLevelResourcesVerticalScaling is invalid"
    )
    assert message.endswith("depends on features that are disabled: [PodLevelResources]")


def test_rejects_duplicate_cluster_name(repository):
    repository.make_dirs("clusters/a")
    text = "clusters:\n- name: a\n  paths: [.]\n- each: clusters/*\n"
    assert repository.load_error(text) == (".qoslint.yaml:4: clusters[1] duplicates cluster 'a'")


def test_limits_number_of_clusters(repository, monkeypatch):
    monkeypatch.setattr("qoslint.config.clusters.MAX_CLUSTERS", 2)
    repository.make_dirs("clusters/a", "clusters/b", "clusters/c")
    text = "clusters:\n- each: clusters/*\n"
    assert (
        repository.load_error(text) == ".qoslint.yaml:2: clusters[0] defines more than 2 clusters"
    )


def test_reports_unknown_key_with_line(repository):
    text = "clusters:\n- name: a\n  paths: [.]\n  kubernets: '1.36'\n"
    assert repository.load_error(text) == (
        ".qoslint.yaml:4: unknown key 'kubernets' in clusters[0], did you mean 'kubernetes'?"
    )
