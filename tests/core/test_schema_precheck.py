"""The precheck accepts nothing that jsonschema rejects, and accepts the usual files."""

import copy
import random
from pathlib import Path

import pytest
from jsonschema import Draft202012Validator

from qoslint.config.file import parse_config_text
from qoslint.core.schema import _load_schema
from qoslint.core.schema_precheck import is_certainly_valid
from qoslint.core.span import get_at_path, walk_fields

NODE = {"name": "a", "capacity": {"cpu": 4, "memory": "8Gi"}, "count": 2, "labels": {"a": "b"}}
CLUSTERS = [{"name": "a", "complete": True, "paths": ["a"], "nodes": [NODE]}, {"each": "b/*"}]
EXPECT = [{"pods": {"namespace": "db"}, "protected": True}]
EXAMPLES = Path(__file__).parents[2] / "examples"
VALUES = [None, True, 0, 1, -1, 1.0, 1.5, 10**9, "", "a", "a" * 999, [], ["a"], [1], {}, {"a": 1}]


def read_examples(pattern):
    files = sorted(EXAMPLES.rglob(pattern))
    parsed = (parse_config_text(file.read_text(), Path(), file.name, "") for file in files)
    return [file.data for file in parsed if file.data]


SAMPLES = {
    "config": [
        {"nodes": ["eks/m6i.xlarge", NODE], "clusters": CLUSTERS, "expect": EXPECT},
        *read_examples(".qoslint.yaml"),
    ],
    "snapshot": read_examples("qoslint-snapshot.yaml"),
    "node-profile": [NODE],
}


def mutate(data, rng):
    data = copy.deepcopy(data)
    fields = list(walk_fields(data))
    path, _ = rng.choice(fields)
    parent = get_at_path(data, path[:-1])
    other_path, other = copy.deepcopy(rng.choice(fields))
    action = rng.randrange(3)
    if action == 0:
        del parent[path[-1]]
    elif action == 1 and isinstance(parent, dict):
        parent[str(other_path[-1])] = other
    else:
        parent[path[-1]] = rng.choice(VALUES)
    return data


@pytest.mark.parametrize("name", SAMPLES)
def test_mutated_files_pass_only_if_they_are_valid(name):
    schema, rng = _load_schema(name), random.Random(0)
    validator = Draft202012Validator(schema)
    assert is_certainly_valid(SAMPLES[name][0], schema)
    for _ in range(1000):
        data = mutate(rng.choice(SAMPLES[name]), rng)
        assert validator.is_valid(data) or not is_certainly_valid(data, schema), data


@pytest.mark.parametrize("schema", [{"multipleOf": 2}, {"not": {"multipleOf": 2}}])
def test_unknown_keyword_is_left_to_jsonschema(schema):
    assert not is_certainly_valid(2, schema)
