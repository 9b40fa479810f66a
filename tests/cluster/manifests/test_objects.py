"""Extraction of objects from documents, Lists and OpenShift Templates."""

import pytest

from qoslint.core.fields import as_string_map
from qoslint.core.results.findings import FieldPart, FieldRef, ObjectId
from qoslint.core.span import get_at_path


@pytest.fixture
def identify_objects(parse_objects):
    """Return a function that lists each object's kind, namespace, name and root path."""
    return lambda text: [
        (obj.kind, obj.namespace, obj.name, obj.id.root) for obj in parse_objects(text)
    ]


def test_document_yields_one_object(identify_objects):
    assert identify_objects("apiVersion: v1\nkind: Pod\nmetadata: {name: a, namespace: ns}") == [
        ("Pod", "ns", "a", ())
    ]


def test_object_id_has_document_number(parse_objects):
    first, second = parse_objects("kind: A\n---\nkind: B\n")
    assert (first.id, second.id) == (ObjectId("a.yaml", 0, ()), ObjectId("a.yaml", 1, ()))


def test_list_items_have_root_paths(identify_objects):
    text = """
        apiVersion: v1
        kind: List
        items:
          - {apiVersion: v1, kind: Pod, metadata: {name: a}}
          - {apiVersion: apps/v1, kind: Deployment, metadata: {name: b}}
        """
    assert identify_objects(text) == [
        ("Pod", None, "a", ("items", 0)),
        ("Deployment", None, "b", ("items", 1)),
    ]


def test_typed_list_items_inherit_kind(parse_objects):
    text = "{apiVersion: apps/v1, kind: DeploymentList, items: [{metadata: {name: a}}]}"
    (obj,) = parse_objects(text)
    assert (obj.api_version, obj.kind) == ("apps/v1", "Deployment")


def test_nested_list_is_flattened(identify_objects):
    text = """
        kind: List
        items:
          - kind: List
            items: [{kind: Pod, metadata: {name: a}}]
        """
    assert identify_objects(text) == [("Pod", None, "a", ("items", 0, "items", 0))]


def test_list_kind_without_items_is_plain_object(identify_objects):
    assert identify_objects("{kind: AllowList, metadata: {name: a}}") == [
        ("AllowList", None, "a", ())
    ]


def test_list_nesting_is_limited(parse_objects):
    text = "{kind: List, items: [" * 60 + "{kind: Pod}" + "]}" * 60
    assert [obj.kind for obj in parse_objects(text)] == ["List"]


def test_openshift_template_yields_its_objects(parse_objects):
    text = """
        apiVersion: template.openshift.io/v1
        kind: Template
        metadata: {name: t}
        objects:
          - {apiVersion: v1, kind: Pod, metadata: {name: "${NAME}"}}
        """
    (obj,) = parse_objects(text)
    assert (obj.kind, obj.id.root) == ("Pod", ("objects", 0))


def test_template_of_other_group_is_plain_object(parse_objects):
    text = "{apiVersion: example.com/v1, kind: Template, objects: [{kind: Pod}]}"
    assert [obj.kind for obj in parse_objects(text)] == ["Template"]


def test_name_falls_back_to_generate_name(identify_objects):
    assert identify_objects("{kind: Job, metadata: {generateName: a-}}") == [
        ("Job", None, "a-", ())
    ]


@pytest.mark.parametrize(
    "text", ["- a\n- b\n", "just text\n", "1\n", "null\n", "a: 1\n", "kind: 1\n", "kind: [a]\n"]
)
def test_non_object_yields_nothing(parse_objects, text):
    assert parse_objects(text) == []


@pytest.mark.parametrize(
    "metadata",
    ["text", "[1]", "1", "null", "{name: [a], namespace: {b: c}}", "{name: 1, namespace: true}"],
)
def test_malformed_metadata_gives_empty_name(identify_objects, metadata):
    text = f"{{apiVersion: v1, kind: Pod, metadata: {metadata}}}"
    assert identify_objects(text) == [("Pod", None, "", ())]


@pytest.mark.parametrize("items", ["text", "{a: b}", "[1, text, null, [a], {kind: 3}]"])
def test_malformed_items_yield_no_pods(parse_objects, items):
    assert all(obj.kind == "List" for obj in parse_objects(f"{{kind: List, items: {items}}}"))


def test_splits_api_version_into_group_and_version(parse_objects):
    core, grouped = parse_objects("{apiVersion: v1, kind: A}\n---\n{apiVersion: x.y/v2, kind: B}")
    assert (core.group, core.version) == ("", "v1")
    assert (grouped.group, grouped.version) == ("x.y", "v2")


def test_non_string_labels_are_dropped(parse_objects):
    (obj,) = parse_objects("{kind: A, metadata: {labels: {a: b, c: 1, d: null}}}")
    assert obj.labels == {"a": "b"}


def test_field_ref_identifies_object_and_field(parse_objects):
    (obj,) = parse_objects("{kind: List, items: [{kind: Pod}]}")
    assert obj.field_ref(("spec",), FieldPart.KEY) == FieldRef(
        ObjectId("a.yaml", 0, ("items", 0)), ("spec",), FieldPart.KEY
    )


@pytest.mark.parametrize(
    ("path", "value"),
    [(("a", 0, "b"), 1), (("a", 1), None), (("a", "b"), None), (("x",), None), ((0,), None)],
)
def test_missing_path_gives_none(path, value):
    assert get_at_path({"a": [{"b": 1}]}, path) == value


def test_as_str_map_of_non_mapping_is_empty():
    assert as_string_map(["a"]) == {}
