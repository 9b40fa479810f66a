"""Tests for `qoslint init`."""

import json

import pytest
from jsonschema import Draft202012Validator

from qoslint.source.document import load_yaml

APP = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: api, namespace: shop}
spec:
  selector: {matchLabels: {app: api}}
  template:
    metadata: {labels: {app: api}}
    spec: {containers: [{name: app, image: registry.example/api:1}]}
"""


@pytest.fixture
def root(tmp_path):
    (tmp_path / "api.yaml").write_text(APP, "utf-8")
    return tmp_path


def test_prints_config_without_writing(qoslint, root):
    result = qoslint("init")
    assert (result.returncode, result.stderr) == (0, "")
    assert load_yaml(result.stdout)["clusters"] == [{"name": "default", "complete": False}]
    assert [path.name for path in root.iterdir()] == ["api.yaml"]


def test_write_creates_usable_config(qoslint, root):
    printed = qoslint("init").stdout
    result = qoslint("init", "--write")
    assert (result.returncode, result.stdout) == (0, "")
    assert result.stderr == "qoslint: wrote .qoslint.yaml\n"
    assert {path.name for path in root.iterdir()} == {".qoslint.yaml", "api.yaml"}
    assert (root / ".qoslint.yaml").read_text("utf-8") == printed
    assert printed.startswith('# kubernetes: "1.36" # assumed')
    checked = qoslint("check", ".", "--require-complete", "-v")
    assert checked.returncode == 0
    assert "is ignored" not in checked.stdout


def test_written_schema_validates_without_other_files(qoslint, root):
    qoslint("init", "--write", "--schema")
    comment, _, text = (root / ".qoslint.yaml").read_text("utf-8").partition("\n")
    content = (root / comment.removeprefix("# yaml-language-server: $schema=")).read_text("utf-8")
    assert '"$ref"' not in content
    schema = json.loads(content)
    assert schema["properties"]["kubernetes"]["description"]
    validator = Draft202012Validator(schema)
    assert validator.is_valid(load_yaml(text))
    assert validator.is_valid({"nodes": [{"name": "a", "capacity": {"memory": "1Gi"}}]})
    assert not validator.is_valid({"nodes": [{"name": "a", "capacty": {"memory": "1Gi"}}]})


def test_schema_option_updates_only_the_schema(qoslint, root):
    for name in (".qoslint.yaml", ".qoslint.schema.json"):
        (root / name).write_text("{}", "utf-8")
    assert "# yaml-language-server: $schema=" in qoslint("init", "--schema").stderr
    assert (root / ".qoslint.yaml").read_text("utf-8") == "{}"
    assert "properties" in json.loads((root / ".qoslint.schema.json").read_text("utf-8"))


def test_existing_config_is_not_overwritten(qoslint, root):
    name, text = ".qoslint.yaml", "kubernetes: '1.35'\n"
    (root / name).write_text(text, "utf-8")
    result = qoslint("init", "--write")
    assert result.returncode == 2
    assert result.stderr == f"qoslint: {name} already exists; omit --write to print instead\n"
    assert (root / name).read_text("utf-8") == text
    assert qoslint("init").returncode == 0


def test_nothing_is_written_through_a_symbolic_link(qoslint, root, tmp_path_factory):
    elsewhere = tmp_path_factory.mktemp("elsewhere") / "target"
    (root / ".qoslint.yaml").symlink_to(elsewhere)
    result = qoslint("init", "--write")
    assert result.returncode == 2
    assert not elsewhere.exists()


def test_writes_config_to_git_root(qoslint, root):
    (root / ".git").mkdir()
    inner = root / "deploy"
    inner.mkdir()
    assert qoslint("init", "--write", cwd=inner).returncode == 0
    assert (root / ".qoslint.yaml").is_file()
    assert not (inner / ".qoslint.yaml").exists()


def test_untrusted_names_cannot_escape_comments(qoslint, root):
    directory = root / "a\nb: &x # \x1b[2J"
    directory.mkdir()
    (directory / "c\nd.yaml").write_text(APP.replace("api", "web"), "utf-8")
    (root / "limits.yaml").write_text(
        'apiVersion: v1\nkind: LimitRange\nmetadata: {name: "x\\ny: z # \\e[2J"}\nspec: {}\n',
        "utf-8",
    )
    result = qoslint("init")
    assert (result.returncode, result.stderr) == (0, "")
    assert "\x1b" not in result.stdout
    assert {"clusters"} == load_yaml(result.stdout).keys()


def test_missing_directory_is_an_error(qoslint):
    result = qoslint("init", "missing")
    assert (result.returncode, result.stderr) == (2, "qoslint: 'missing' does not exist\n")


def test_directory_gets_its_own_config_and_each_cluster_its_nodes(qoslint, root):
    (root / ".git").mkdir()
    (root / "deploy/nodes").mkdir(parents=True)
    for name in ("prod", "prod-eu"):
        (root / "deploy/envs" / name).mkdir(parents=True)
        (root / "deploy/envs" / name / "api.yaml").write_text(
            APP.replace("name: app", f"name: {name}")
        )
        profile = "{name: pool, capacity: {memory: 8Gi}}"
        (root / f"deploy/nodes/{name}-pool.yaml").write_text(profile)
    assert qoslint("init", "deploy", "--write").returncode == 0
    assert not (root / ".qoslint.yaml").exists()
    clusters = load_yaml((root / "deploy/.qoslint.yaml").read_text())["clusters"]
    assert {cluster["name"]: cluster.get("nodes") for cluster in clusters} == {
        "standalone": None,
        "prod": ["nodes/prod-pool.yaml"],
        "prod-eu": ["nodes/prod-eu-pool.yaml"],
    }
    pods = load_yaml(qoslint("pods", "deploy", "-oyaml").stdout)["pods"]
    assert [pod["cluster"] for pod in pods] == ["prod", "prod-eu"]


@pytest.mark.slow
def test_clusters_without_pods_are_left_out_with_their_nodes(qoslint, root):
    namespace = "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}"
    files = {
        "namespaces/development.yaml": namespace,
        "namespaces/production.yaml": namespace,
        "nodes/development-pool.yaml": "{name: small, capacity: {memory: 8Gi}}",
        "envs/prod/api.yaml": APP,
        "envs/qa/kustomization.yaml": "resources: [https://example.com/deploy.yaml]",
    }
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    text = qoslint("init").stdout
    assert {cluster["name"] for cluster in load_yaml(text)["clusters"]} == {
        "default",
        "prod",
        "qa",
        "standalone",
    }
    assert "development" not in text


def test_file_argument_is_an_error(qoslint, root):
    assert qoslint("init", "api.yaml").stderr == "qoslint: 'api.yaml' is not a directory\n"
