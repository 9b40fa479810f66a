"""The TypedDicts of the results have the same keys and value types as their schemas."""

import json
from pathlib import Path
from types import NoneType, UnionType
from typing import Literal, Union, get_args, get_origin, get_type_hints, is_typeddict

import pytest

from qoslint.output.commands.rules import RulesDocument
from qoslint.results.diff import DiffDocument
from qoslint.results.doctor import DoctorDocument
from qoslint.results.eviction_message import EvictedDocument
from qoslint.results.explain import ExplainDocument
from qoslint.results.facts import FactsDocument
from qoslint.results.nodes import NodesDocument
from qoslint.results.ranking import RankDocument
from qoslint.results.simulation import SimulationDocument

SCHEMAS = Path(__file__).parents[2] / "schemas"
JSON_TYPES = {
    str: "string",
    int: "integer",
    bool: "boolean",
    list: "array",
    dict: "object",
    NoneType: "null",
}


def flatten_type(hint, path=""):
    """Yield (path, JSON type) for every value that the annotation allows."""
    origin, arguments = get_origin(hint), get_args(hint)
    if origin in (Union, UnionType, Literal):
        for argument in arguments:
            yield from flatten_type(type(argument) if origin is Literal else argument, path)
    elif is_typeddict(hint):
        yield path, "object"
        for key, value in get_type_hints(hint).items():
            yield from flatten_type(value, f"{path}/{key}")
    else:
        yield path, JSON_TYPES[origin or hint]
        if arguments:
            yield from flatten_type(arguments[-1], f"{path}/*")


def flatten_schema(schema, file, path=""):
    """Yield (path, JSON type) for every value that the schema describes."""
    if "$ref" in schema:
        name, _, pointer = schema["$ref"].partition("#")
        target = json.loads((SCHEMAS / (name or file)).read_text("utf-8"))
        for key in pointer.split("/")[1:]:
            target = target[key]
        yield from flatten_schema(target, name or file, path)
    types = schema.get("type", [])
    yield from ((path, name) for name in ([types] if isinstance(types, str) else types))
    for value in [schema["const"]] if "const" in schema else schema.get("enum", ()):
        yield path, JSON_TYPES[type(value)]
    children = [
        *(
            ("", child)
            for child in (*schema.get("oneOf", ()), schema.get("then"), schema.get("else"))
        ),
        *(("/*", schema.get(key)) for key in ("items", "additionalProperties")),
        *((f"/{key}", child) for key, child in schema.get("properties", {}).items()),
    ]
    for suffix, child in children:
        if child:
            yield from flatten_schema(child, file, path + suffix)


@pytest.mark.parametrize(
    ("name", "hint"),
    [
        ("changes", DiffDocument),
        ("node-list", NodesDocument),
        ("ranking", RankDocument),
        ("simulation", SimulationDocument),
        ("doctor", DoctorDocument),
        ("evicted", EvictedDocument),
        ("explain", ExplainDocument),
        ("facts", FactsDocument),
        ("rules", RulesDocument),
    ],
)
def test_type_matches_schema(name, hint):
    described = set(flatten_schema({"$ref": "#"}, f"{name}.schema.json"))
    assert described ^ set(flatten_type(hint)) == set()
