"""The effect of JSON patches whose path a CEL expression computes."""

import pytest

from qoslint.cluster.mutation.cel_mutations import detect_cel_effect
from qoslint.cluster.mutation.mutations import MutationEffect

VARIABLES = {
    "containers": '"/spec/containers/"',
    "base": 'object.kind == "Pod" ? "/spec" : "/spec/template/spec"',
    "label": '"/metadata/labels/" + params.key',
    "cycle": "variables.cycle + variables.cycle",
}
HARMLESS, CONTAINERS = MutationEffect.ASSUMED_NONE, MutationEffect.CONTAINERS
ANYTHING = MutationEffect.RESOURCES


def detect(expression):
    variables = [{"name": name, "expression": text} for name, text in VARIABLES.items()]
    mutations = [{"jsonPatch": {"expression": expression}}]
    return detect_cel_effect({"variables": variables, "mutations": mutations})


@pytest.mark.parametrize(
    ("path", "effect"),
    [
        ('variables.containers + "0" + "/resources/limits"', ANYTHING),
        ('variables.containers + string(i) + "/env/-"', HARMLESS),
        ('"/spec/containers/0" + params.field', ANYTHING),
        ('"/spec/containers/" + string(i)', ANYTHING),
        ('"/spec/" + params.field', ANYTHING),
        ("params.path", ANYTHING),
        ('params.prefix + "/limits/memory"', ANYTHING),
        ('params.prefix + "/nvidia.com~1gpu"', ANYTHING),
        ('params.prefix + "/resources/limits/other"', ANYTHING),
        ('params.prefix + "/securityContext"', HARMLESS),
        ('"/spec/containers/0/im" + params.rest', ANYTHING),
        ('"/metadata/annotations/" + jsonpatch.escapeKey("a/resources")', HARMLESS),
        ("variables.label", HARMLESS),
        ('variables.base + "/tolerations/-"', HARMLESS),
        ('variables.base + "/priorityClassName"', ANYTHING),
        ('variables.base + "/initContainers/-"', CONTAINERS),
        ('has(a.b) ? "/metadata/labels/a" : "/metadata/labels"', HARMLESS),
        ('a ? "/metadata/labels" : (b ? "/spec/volumes" : "/spec/overhead")', ANYTHING),
        ('"/spec/containers/%d/image".format([i])', HARMLESS),
        ('"/spec/containers/%d/%s".format([i, field])', ANYTHING),
        ('"/metadata/labels".replace("metadata/labels", field)', ANYTHING),
        ("variables.cycle", ANYTHING),
        ("(" * 5000 + '"/spec"' + ")" * 5000, ANYTHING),
    ],
    ids=lambda value: value[:60],
)
def test_path_is_harmless_only_if_a_literal_part_shows_it(path, effect):
    assert detect(f'[JSONPatch{{op: "add", path: {path}, value: [1, 2]}}]') is effect


def test_test_operation_writes_nothing():
    assert detect('[JSONPatch{op: "test", path: params.path, value: 1},]') is HARMLESS


def test_patches_that_are_not_written_out_may_do_anything():
    assert detect("params.patches") is ANYTHING
    assert detect("[]") is HARMLESS
