"""The values key and the document to which `--fix` writes an amount."""

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from qoslint.source.document import load_yaml
from qoslint.source.syntax.stream import split_documents

pytestmark = pytest.mark.slow

POD = """\
{{- $values := mergeOverwrite (deepCopy .Values.private) (omit .Values "private") }}
apiVersion: v1
kind: Pod
metadata: {name: mesh, namespace: shop}
spec:
  containers: [{name: app, image: app, resources: {{ toJson $values.resources }}}]
"""
FILES = {
    "platform/Chart.yaml": "{apiVersion: v2, name: platform, version: 1.0.0, dependencies: "
    "[{name: mesh, version: 1.0.0, repository: 'https://charts.example'}]}",
    "platform/charts/mesh/Chart.yaml": "{apiVersion: v2, name: mesh, version: 1.0.0}",
    "platform/charts/mesh/templates/pod.yaml": POD,
    "platform/charts/mesh/values.yaml": "private: {resources: {requests: {memory: 256Mi}}}",
    "top.txt": "NAMESPACE POD NAME CPU(cores) MEMORY(bytes)\nshop mesh app 0m 700Mi",
}


@pytest.fixture
def fix(repository, monkeypatch):
    """Return a function that fixes the wrapper chart with the given values, and returns them."""
    monkeypatch.chdir(repository.root)

    def run(values):
        repository.write({**FILES, "platform/values.yaml": values})
        options = ["--usage=top.txt", "--fix", "--unsafe-fixes", "--renderer=embedded"]
        CliRunner().invoke(cli, ["check", *options], catch_exceptions=False)
        text = (repository.root / "platform/values.yaml").read_text()
        return [load_yaml(chunk.text) for chunk in split_documents(text)]

    return run


def test_fix_writes_the_shortest_key_and_not_a_private_default(fix):
    [values] = fix("mesh:\n  level: info\n")
    assert values["mesh"].keys() == {"level", "resources"}


def test_fix_edits_the_document_that_wins(fix):
    document = "mesh:\n  resources:\n    requests: {memory: %s}\n"

    first, second = fix(document % "100Mi" + "---\n" + document % "200Mi")

    assert first["mesh"]["resources"]["requests"] == {"memory": "100Mi"}
    assert second["mesh"]["resources"]["requests"]["memory"] != "200Mi"
