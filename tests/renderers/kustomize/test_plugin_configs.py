"""The forms of plugin configuration that are built, and the errors for the others."""

import json
from pathlib import Path

import pytest

from qoslint.renderers.kustomize.build import build_overlay, collect_overlay_inputs
from qoslint.renderers.kustomize.renderers import find_kustomize_renderer
from qoslint.renderers.records import Overlay
from qoslint.source.document import load_yaml

GENERATOR = "{apiVersion: builtin, kind: ConfigMapGenerator, metadata: {name: x}, files: [a.txt]}"
FILES = {
    "a.txt": "text",
    "list.yaml": f"{{apiVersion: v1, kind: List, items: [{GENERATOR}]}}",
    "ksops.yaml": "{apiVersion: viaduct.ai/v1, kind: ksops, metadata: {name: s}, files: [/s.yaml]}",
    "made/kustomization.yaml": "resources: [config.yaml]\nnamespace: shop\npatches: []",
    "made/config.yaml": f"---\n# A comment.\n---\n{GENERATOR}",
}


def build(repository, kustomization):
    repository.write({**FILES, "kustomization.yaml": json.dumps(kustomization)})
    renderer = find_kustomize_renderer("embedded", Path("/nowhere"))
    return load_yaml(build_overlay(repository.root, Overlay(""), renderer).text)


@pytest.mark.parametrize("entry", ["made/config.yaml", "made", "list.yaml", GENERATOR])
def test_verified_generator_runs_next_to_skipped_secret_generator(entry, repository):
    assert build(repository, {"generators": ["ksops.yaml", entry]})["data"] == {"a.txt": "text"}


def test_rewriting_preserves_special_characters(repository):
    value = "é \U0001f600 \u2028 end"
    generator = {"name": "x", "literals": [f"a={value}"]}
    assert build(repository, {"configMapGenerator": [generator]})["data"] == {"a": value}


@pytest.mark.parametrize(
    ("config", "reason"),
    [
        ("{apiVersion: builtin, kind: Future}", "'Future' is not a known built-in plugin"),
        ("{kind: List, items: {a: b}}", "'items' is not a list"),
        ("[a]", "it is not a mapping"),
        ("kind: A\n---\na: .nan", "line 3: NaN and infinity are not valid in JSON"),
    ],
)
def test_unverified_config_is_an_error_at_its_entry(config, reason, repository):
    repository.write({"kustomization.yaml": "transformers:\n- a.yaml", "a.yaml": config})
    [error] = collect_overlay_inputs(repository.root, Overlay("")).errors
    assert (error.file, error.line) == ("kustomization.yaml", 2)
    assert error.message == f"cannot verify the plugin in a.yaml: {reason}"


def test_edited_config_is_an_error_at_the_edit(repository):
    repository.write({**FILES, "kustomization.yaml": "generators: [made]"})
    repository.write({"made/kustomization.yaml": "resources: [config.yaml]\npatches: [{patch: a}]"})
    [error] = collect_overlay_inputs(repository.root, Overlay("")).errors
    assert (error.file, error.line) == ("made/kustomization.yaml", 2)
    assert "after 'patches' is applied" in error.message
