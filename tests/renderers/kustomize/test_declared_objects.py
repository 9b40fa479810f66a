"""A build without origin annotations has the same result as one with them."""

import json
from unittest import mock

import pytest

from qoslint.renderers.kustomize import build
from qoslint.renderers.kustomize.renderers import find_kustomize_renderer
from qoslint.renderers.records import Overlay

pytestmark = pytest.mark.slow

OBJECT = "{apiVersion: v1, kind: %s, metadata: {name: %s}}"
FILES = {
    "base/kustomization.yaml": """
        resources: [a.yaml, b.yaml, namespace.yaml]
        configMapGenerator: [{name: data, literals: [a=b]}]
    """,
    "base/a.yaml": f"{OBJECT % ('Service', 'a')}\n---\n{OBJECT % ('Pod', 'a')}",
    "base/b.yaml": OBJECT % ("Pod", "b"),
    "base/namespace.yaml": OBJECT % ("Namespace", "system"),
    "prod/other.yaml": OBJECT % ("Pod", "a, namespace: other"),
    "prod/crd.yaml": (
        "apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\n"
        "metadata:\n  name: a\n"
    ),
    "prod/hashed.yaml": OBJECT
    % ("Pod", "c, annotations: {internal.config.kubernetes.io/needsHashSuffix: enabled}"),
}


def replace(name, path, value):
    operations = [{"op": "add", "path": path, "value": value}]
    return {"target": {"kind": "Pod", "name": name}, "patch": json.dumps(operations)}


DELETE_B = {"patch": (OBJECT % ("Pod", "b"))[:-1] + ", $patch: delete}"}
MERGE_B = {"target": {"kind": "Pod"}, "patch": OBJECT % ("Pod", "b")}
CASES = {
    "namespace and generator": (
        {
            "namespace": "shop",
            "configMapGenerator": [{"name": "data", "behavior": "merge", "literals": ["c=d"]}],
            "patches": [replace("a", "/metadata/annotations", {"a": "b"})],
        },
        [False],
    ),
    "takes the name of another": (
        {"patches": [DELETE_B, replace("a", "/metadata/name", "b")]},
        [True],
    ),
    "renames by merging": (
        {"patches": [DELETE_B, {**MERGE_B, "options": {"allowNameChange": True}}]},
        [True],
    ),
    "definition of a custom resource": ({"resources": ["../base", "crd.yaml"]}, [False]),
    "declared twice": ({"resources": ["../base", "other.yaml"]}, [True]),
    "unforeseen name": ({"resources": ["../base", "hashed.yaml"]}, [False, True]),
}


@pytest.mark.parametrize("name", CASES)
def test_origins_are_the_same(repository, name):
    fields, annotated = CASES[name]
    content = json.dumps({"resources": ["../base"], **fields})
    repository.write({**FILES, "prod/kustomization.yaml": content})
    arguments = repository.root, Overlay("prod"), find_kustomize_renderer("embedded", __file__)
    with mock.patch.object(build, "run_build", wraps=build.run_build) as builds:
        result = build.build_overlay(*arguments)
    assert [call.kwargs["with_origins"] for call in builds.call_args_list] == annotated
    with mock.patch.object(build, "index_declared_objects", return_value=None):
        expected = build.build_overlay(*arguments)
    assert result.origins == expected.origins
    assert annotated[-1] or result.text == expected.text
