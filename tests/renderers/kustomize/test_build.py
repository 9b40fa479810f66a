"""Kustomize builds, and the source document of each built object."""

import pytest

from qoslint.renderers.errors import RenderError
from qoslint.renderers.kustomize.build import build_overlay
from qoslint.renderers.kustomize.renderers import find_kustomize_renderer
from qoslint.renderers.records import DocumentOrigin, Overlay

BASE = """
    resources: [app.yaml, list.yaml]
    configMapGenerator:
    - name: settings
      literals: [a=b]
"""
APP = """
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    ---
    # Only a comment.
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: web-api}
"""
LIST = """
    apiVersion: v1
    kind: List
    items:
    - apiVersion: v1
      kind: Pod
      metadata: {name: a}
    - apiVersion: v1
      kind: Pod
      metadata: {name: b}
"""


@pytest.fixture
def kubectl(tmp_path):
    return find_kustomize_renderer("embedded", tmp_path)


def test_each_object_records_its_source_document(repository, kubectl):
    repository.write(
        {
            "base/kustomization.yaml": BASE,
            "base/app.yaml": APP,
            "base/list.yaml": LIST,
            "prod/kustomization.yaml": "{resources: [../base], nameSuffix: -api, namespace: x}",
        }
    )
    built = build_overlay(repository.root, Overlay("prod"), kubectl)
    assert "config.kubernetes.io" not in built.text
    assert "annotations" not in built.text
    names = [line.split()[-1] for line in built.text.split("\n") if line.startswith("  name: ")]
    assert dict(zip(names, built.origins, strict=True)) == {
        "settings-api-4h2mbtbbt6": DocumentOrigin("base/kustomization.yaml"),
        "a-api": DocumentOrigin("base/list.yaml", 0, ("items", 0)),
        "b-api": DocumentOrigin("base/list.yaml", 0, ("items", 1)),
        # Not the object that is called web-api in the file.
        "web-api": DocumentOrigin("base/app.yaml", 0),
        "web-api-api": DocumentOrigin("base/app.yaml", 1),
    }


def test_build_error_is_reported_at_offending_entry(repository, kubectl):
    repository.write(
        {
            "base/kustomization.yaml": "resources:\n- there.yaml\n- gone\n",
            "base/there.yaml": LIST,
            "prod/kustomization.yaml": "resources: [../base]",
        }
    )
    with pytest.raises(RenderError) as caught:
        build_overlay(repository.root, Overlay("prod"), kubectl)
    assert (caught.value.file, caught.value.line) == ("base/kustomization.yaml", 3)
    assert "gone" in caught.value.message
    assert str(repository.root) not in caught.value.message


def test_component_is_built_on_its_own(repository, kubectl):
    repository.write(
        {
            "db/kustomization.yaml": "{kind: Component, resources: [list.yaml], namePrefix: db-}",
            "db/list.yaml": LIST,
        }
    )
    built = build_overlay(repository.root, Overlay("db", {"namespace": "data"}), kubectl)
    assert "name: db-a\n  namespace: data" in built.text
    assert [origin.file for origin in built.origins] == ["db/list.yaml", "db/list.yaml"]


def test_top_level_only_options_apply(repository, kubectl):
    repository.write(
        {
            "prod/kustomization.yaml": """
                resources: [list.yaml]
                buildMetadata: [managedByLabel]
                sortOptions: {order: fifo}
            """,
            "prod/list.yaml": """
                apiVersion: v1
                kind: Pod
                metadata: {name: a}
                ---
                apiVersion: v1
                kind: Namespace
                metadata: {name: b}
            """,
        }
    )
    built = build_overlay(repository.root, Overlay("prod"), kubectl)
    assert built.text.count("app.kubernetes.io/managed-by: kustomize-v") == 2
    assert built.text.index("kind: Pod") < built.text.index("kind: Namespace")
    assert "annotations" not in built.text


def test_additions_are_merged_like_controllers_do(repository, kubectl):
    repository.write(
        {
            "app/kustomization.yaml": """
                resources: [pod.yaml]
                nameSuffix: -old
                images:
                - {name: one, newTag: "1"}
                - {name: two, newTag: "1"}
                commonAnnotations: {a: "1", b: "1"}
                patches:
                - target: {kind: Pod}
                  patch: '[{"op": "add", "path": "/spec/hostname", "value": "first"}]'
            """,
            "app/pod.yaml": """
                apiVersion: v1
                kind: Pod
                metadata: {name: pod}
                spec: {containers: [{name: one, image: one}, {name: two, image: two}]}
            """,
        }
    )
    additions = {
        "nameSuffix": "-new",
        "images": [{"name": "two", "newName": "three", "newTag": "2"}],
        "commonAnnotations": {"b": "2"},
        "patches": [
            {
                "target": {"kind": "Pod"},
                "patch": '[{"op": "replace", "path": "/spec/hostname", "value": "second"}]',
            }
        ],
    }
    built = build_overlay(repository.root, Overlay("app", additions), kubectl)
    assert "name: pod-new\n" in built.text
    assert "image: one:1\n" in built.text
    assert "image: three:2\n" in built.text
    assert 'a: "1"\n    b: "2"\n' in built.text
    assert "hostname: second\n" in built.text


def test_additions_create_missing_kustomization(repository, kubectl):
    repository.write({"app/list.yaml": LIST})
    built = build_overlay(repository.root, Overlay("app", {"resources": ["list.yaml"]}), kubectl)
    assert [origin.file for origin in built.origins] == ["app/list.yaml", "app/list.yaml"]
    assert not (repository.root / "app/kustomization.yaml").exists()


@pytest.mark.parametrize(
    ("prefix", "names", "suffix"),
    [
        ("x-", ["web", "web-x", "x-web", "web-web"], "-web"),
        ("db-", ["a", "db"], ""),
        ("", ["a", "db"], "-db"),
    ],
)
def test_origins_survive_name_prefix_and_suffix(repository, kubectl, prefix, names, suffix):
    affixes = f"namePrefix: '{prefix}', nameSuffix: '{suffix}'"
    repository.write(
        {
            "app/kustomization.yaml": f"{{resources: [all.yaml], {affixes}}}",
            "app/all.yaml": "---\n".join(
                f"apiVersion: v1\nkind: Pod\nmetadata: {{name: {name}}}\n" for name in names
            ),
        }
    )
    built = build_overlay(repository.root, Overlay("app"), kubectl)
    built_names = [
        line.split()[-1] for line in built.text.split("\n") if line.startswith("  name: ")
    ]
    assert {
        name: origin.number for name, origin in zip(built_names, built.origins, strict=True)
    } == {f"{prefix}{name}{suffix}": number for number, name in enumerate(names)}


def test_renamed_object_is_the_one_that_no_name_matches(repository, kubectl):
    repository.write(
        {
            "app/kustomization.yaml": """
                resources: [all.yaml]
                patches:
                - target: {name: web-db}
                  patch: '[{"op": "replace", "path": "/metadata/name", "value": "db"}]'
            """,
            "app/all.yaml": """
                {apiVersion: v1, kind: Pod, metadata: {name: web}}
                ---
                {apiVersion: v1, kind: Pod, metadata: {name: web-db}}
            """,
        }
    )
    built = build_overlay(repository.root, Overlay("app"), kubectl)
    assert [origin.number for origin in built.origins] == [1, 0]


def test_renamed_object_is_matched_by_kind(repository, kubectl):
    repository.write(
        {
            "app/kustomization.yaml": """
                resources: [all.yaml]
                patches:
                - target: {kind: Pod}
                  patch: '[{"op": "replace", "path": "/metadata/name", "value": "other"}]'
            """,
            "app/all.yaml": """
                apiVersion: v1
                kind: Service
                metadata: {name: web}
                ---
                apiVersion: v1
                kind: Pod
                metadata: {name: web}
            """,
        }
    )
    built = build_overlay(repository.root, Overlay("app"), kubectl)
    assert {origin.number for origin in built.origins} == {0, 1}
    assert built.text.index("kind: Service") < built.text.index("kind: Pod")
    assert [origin.number for origin in built.origins] == [0, 1]


def test_origin_survives_replaced_annotations(repository, kubectl):
    config = "apiVersion: v1\nkind: {kind}\nmetadata: {{name: web}}\n"
    patch = '[{"op": "add", "path": "/metadata/annotations", "value": {"a": "b"}}]'
    repository.write(
        {
            "base/kustomization.yaml": "resources: [service.yaml, account.yaml]\n",
            "base/service.yaml": config.format(kind="Service"),
            "base/account.yaml": config.format(kind="ServiceAccount"),
            "prod/kustomization.yaml": "namespace: shop\nresources: [../base]\n"
            f"patches: [{{target: {{kind: Service}}, patch: '{patch}'}}]\n",
        }
    )
    built = build_overlay(repository.root, Overlay("prod"), kubectl)
    assert {origin.file for origin in built.origins} == {"base/service.yaml", "base/account.yaml"}
    assert all(origin.number == 0 for origin in built.origins)


POD = "apiVersion: v1\nkind: Pod\nmetadata:\n  name: a\n"
MERGED = "  labels: {<<: {name: a}, name: b}\n"


@pytest.mark.parametrize(
    ("entry", "base", "patch", "expected"),
    [
        ("namespace: x", "spec: {}\nspec: {}\n", "", ("base/pod.yaml", 6)),
        ("namespace: x", f"{MERGED}---\n{POD[:-1]}b\n  name: ab\n", "", ("base/pod.yaml", 11)),
        ("patches: [{path: p.yaml}]", "", " labels: {}\n", ("prod/p.yaml", 5)),
        ("patchesStrategicMerge: [p.yaml]", "", " labels: {}\n", ("prod/p.yaml", 5)),
        (
            "configMapGenerator:\n- name: a\n- {name: ab, behavior: merge}",
            "",
            "",
            ("prod/kustomization.yaml", 4),
        ),
        ("replicas: [{name: gone, count: 1}]", "", "", ("prod/kustomization.yaml", 0)),
    ],
)
def test_error_without_position_is_located_in_inputs(
    repository, kubectl, *, entry, base, patch, expected
):
    repository.write(
        {
            "base/kustomization.yaml": "resources: [pod.yaml]",
            "base/pod.yaml": POD + base,
            "prod/kustomization.yaml": f"resources: [../base]\n{entry}",
            "prod/p.yaml": POD + patch,
        }
    )
    with pytest.raises(RenderError) as caught:
        build_overlay(repository.root, Overlay("prod"), kubectl)
    assert (caught.value.file, caught.value.line) == expected


def test_malformed_name_beside_an_addition_is_a_build_error(repository, kubectl):
    kustomization = "resources: [pod.yaml]\nimages: [{name: [a]}]"
    repository.write({"kustomization.yaml": kustomization, "pod.yaml": POD})
    overlay = Overlay("", {"images": [{"name": "a", "newTag": "b"}]})
    with pytest.raises(RenderError, match="cannot unmarshal"):
        build_overlay(repository.root, overlay, kubectl)
