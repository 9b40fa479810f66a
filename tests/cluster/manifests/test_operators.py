"""An object's pods are built again only if its model finds something else."""

import pytest

from qoslint.cluster.manifests.kinds import parse_kind_table
from qoslint.cluster.manifests.objects import iter_objects
from qoslint.cluster.manifests.operators import build_pods
from qoslint.source.document import Source, parse_documents

CONTAINER = {"name": "cache", "resources": {"limits": {"cpu": "=config('sizes').data.cpu"}}}
ROLE = {"spec": {"containers": [CONTAINER]}}


def parse(kind, name, fields):
    text = f"{{apiVersion: v1, kind: {kind}, metadata: {{name: {name}}}, {fields} }}"
    [document] = parse_documents(Source("a.yaml", "a.yaml", text))
    [obj] = iter_objects(document)
    return obj


def build_kind(role):
    [kind] = parse_kind_table({"kinds": [{"groups": [""], "kinds": ["Cache"], "roles": [role]}]})
    return kind


def build(kind, cpu):
    """Build the pod from freshly parsed objects, as each revision does."""
    sizes = parse("ConfigMap", "sizes", f"data: {{cpu: {cpu}}}")
    [pod] = build_pods(parse("Cache", "web", "spec: {}"), kind, lambda *_: [sizes])
    return pod


@pytest.mark.parametrize(("cpu", "expected"), [("2", 2), ("true", True)])
def test_pods_are_reused_until_a_lookup_differs(cpu, expected):
    kind = build_kind(ROLE)
    first = build(kind, "1")
    assert build(kind, "1") is first
    [container] = build(kind, cpu).template["spec"]["containers"]
    assert container["resources"]["limits"]["cpu"] is expected


def test_a_sizing_field_refers_to_the_object_of_its_own_revision():
    kind = build_kind(ROLE | {"sizedBy": [{"containers": ["cache"], "field": "spec.resources"}]})
    assert build(kind, "1").sizing["cache"].object is not build(kind, "1").sizing["cache"].object
