"""The bundled JSON Schemas and their error messages."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st
from jsonschema import Draft202012Validator

from qoslint.core.package_data import find_data_dir
from qoslint.core.schema import _load_schema, validate_json

SCHEMAS = {
    entry.name.removesuffix(".schema.json"): json.loads(entry.read_text("utf-8"))
    for entry in find_data_dir("schemas").iterdir()
}


def walk_mappings(value):
    """Yield every mapping in a schema, depth first."""
    if isinstance(value, dict):
        yield value
        for item in value.values():
            yield from walk_mappings(item)
    elif isinstance(value, list):
        for item in value:
            yield from walk_mappings(item)


def collect_errors(data, name="config"):
    return [problem.message for problem in validate_json(data, name)]


def make_profile(**changes):
    return {"name": "n1", "capacity": {"memory": "16Gi"}, **changes}


@pytest.mark.parametrize("name", SCHEMAS)
def test_schema_is_valid(name):
    Draft202012Validator.check_schema(SCHEMAS[name])
    assert "$id" not in SCHEMAS[name], "references must resolve to the files next to it"


@pytest.mark.parametrize("name", SCHEMAS)
def test_ref_has_only_annotation_siblings(name):
    allowed = {"$ref", "description", "default"}
    assert all(set(part) <= allowed for part in walk_mappings(SCHEMAS[name]) if "$ref" in part)


@pytest.mark.parametrize("name", ["config", "node-profile", "rule", "usage"])
def test_pattern_examples_match(name):
    patterned = [
        part for part in walk_mappings(SCHEMAS[name]) if isinstance(part.get("pattern"), str)
    ]
    for part in patterned:
        for example in part["examples"]:
            assert Draft202012Validator(part).is_valid(example)


@pytest.mark.parametrize("name", ["config", "node-profile", "rule", "usage"])
def test_user_facing_keys_have_descriptions(name):
    documented = [
        (key, value)
        for part in walk_mappings(SCHEMAS[name])
        for key, value in part.get("properties", {}).items()
        if isinstance(value, dict)
    ]
    undocumented = {key for key, value in documented if "description" not in value}
    # Keys defined by Kubernetes need no description.
    assert undocumented <= {
        "cpu", "memory", "ephemeral-storage", "pods", "pid", "inodes",
        "key", "value", "effect", "namespace", "kind", "name", "labels", "rule",
    }  # fmt: skip


def test_misspelled_key_gets_suggestion():
    assert collect_errors({"cluster": []}) == ["unknown key 'cluster', did you mean 'clusters'?"]


def test_cli_option_in_config_gets_hint():
    hint = "on the command line, in a hook's `args`, or as the input"
    assert collect_errors({"baseline": "known.json", "rules": {"fail_on": "warning"}}) == [
        f"unknown key 'fail_on' in rules: pass --fail-on SEVERITY {hint} `fail-on` of the action",
    ]


def test_unknown_key_path_includes_key():
    (problem,) = validate_json({"rules": {"presset": "strict"}}, "config")
    assert problem.path == ("rules", "presset")
    assert problem.message == "unknown key 'presset' in rules, did you mean 'preset'?"


def test_unknown_key_is_reported_before_missing_key():
    assert collect_errors({"clusters": [{"nmae": "a", "paths": ["a"]}]}) == [
        "unknown key 'nmae' in clusters[0], did you mean 'name'?",
        "missing key 'name' in clusters[0]",
    ]


def test_errors_are_capped_in_path_order():
    invalid = {"featureGates": {f"Gate{number:04}": "on" for number in reversed(range(2000))}}
    reported = [problem.path[1] for problem in validate_json(invalid, "config")]
    assert reported == [f"Gate{number:04}" for number in range(1000)]


def test_missing_key_is_reported_once():
    assert collect_errors({}, "node-profile") == [
        "missing key 'name'",
        "missing key 'capacity'",
    ]


@pytest.mark.parametrize(
    ("data", "message"),
    [
        ([], "the document must be a mapping, not a list"),
        (
            {"kubernetes": 1.36},
            "kubernetes must be a string, not the number 1.36; put it in quotes",
        ),
        ({"kubernetes": "newest"}, "kubernetes must look like '1.36', not 'newest'"),
        (
            {"featureGates": {"X": "on"}},
            "featureGates.X must be true or false, not the string 'on'",
        ),
        ({"featureGates": None}, "featureGates must be a mapping, not nothing"),
        ({"clusters": []}, "clusters must not be empty"),
        ({"clusters": {}}, "clusters must be a list, not a mapping"),
        ({"nodes": [True]}, "nodes[0] must be a string or a mapping, not true"),
        ({"nodes": [""]}, "nodes[0] must not be empty"),
        ({"nodes": [make_profile(count=-1)]}, "nodes[0].count must be at least 0, not -1"),
        (
            {"nodes": [make_profile(count=10**9)]},
            "nodes[0].count must be at most 1000000, not 1000000000",
        ),
        (
            {"nodes": [make_profile(name="n" * 254)]},
            "nodes[0].name must have at most 253 characters, not 254",
        ),
        ({"nodes": [make_profile(pods=[{}])]}, "nodes[0].pods[0] must not be empty"),
        (
            {"rules": {"preset": "x"}},
            "rules.preset must be 'default' or 'pedantic', not 'x'",
        ),
        (
            {"rules": {"severity": {"QOS1": "eror"}}},
            "rules.severity.QOS1 must be 'error', 'warning' or 'note', not 'eror'"
            ", did you mean 'error'?",
        ),
        (
            {"rules": {"select": ["QOS*"]}},
            "rules.select[0] must look like 'QOS103' or 'best-effort-pod', not 'QOS*'",
        ),
        (
            {"rules": {"severity": {"*": "note"}}},
            "key in rules.severity must look like 'QOS103' or 'best-effort-pod', not '*'",
        ),
        ({"expect": [{"pods": {"name": "a"}}]}, "expect[0] must have at least 2 keys"),
        (
            {"clusters": [{"each": "*", "name": "a"}]},
            "key 'name' in clusters[0] cannot be combined with 'each'",
        ),
    ],
)
def test_invalid_value_message(data, message):
    assert collect_errors(data) == [message]


def test_long_value_is_truncated():
    (message,) = collect_errors({"rules": {"preset": "x" * 1000}})
    assert len(message) < 150


@pytest.mark.parametrize("number", [10**4000, -(10**4000)])
def test_long_number_is_truncated(number):
    (message,) = collect_errors(make_profile(count=number), "node-profile")
    assert "count must be at " in message
    assert len(message) < 150


def test_long_path_is_truncated():
    errors = list(collect_errors({"rules": {"severity": {"x" * 100_000: 1}}}))
    assert errors
    assert max(map(len, errors)) < 1000


def test_standalone_and_inline_profiles_validate_alike():
    invalid = make_profile(capacity={"memory": "1Gi", "memroy": "1Gi"})
    assert collect_errors(invalid, "node-profile") == ["unknown key 'memroy' in capacity"]
    assert collect_errors({"nodes": [invalid]}) == ["unknown key 'memroy' in nodes[0].capacity"]


def test_capacity_allows_extended_resources_and_hugepages():
    capacity = {"memory": "1Gi", "nvidia.com/gpu": 8, "hugepages-2Mi": "64Mi"}
    assert collect_errors(make_profile(capacity=capacity), "node-profile") == []


CONFIG = {
    "kubernetes": "1.36",
    "clusters": [
        {
            "name": "prod",
            "paths": ["clusters/prod", "apps/overlays/prod"],
            "context": ["platform/exported"],
            "kubernetes": "1.35",
            "featureGates": {"PodLevelResources": False},
            "complete": True,
            "namespace": "default",
            "nodes": ["nodes/m5.yaml", "eks/m5.large", make_profile()],
            "injectors": ["istio"],
        },
        {"each": "clusters/*", "complete": False},
    ],
    "remotes": {"https://github.com/acme/charts": "vendor/charts"},
    "rules": {
        "preset": "default",
        "ignore": ["QOS405"],
        "severity": {"QOS103": "error"},
        "options": {"QOS807": {"cpu-limits": "forbidden"}},
        "exceptions": [
            {
                "rule": "QOS103",
                "object": "monitoring/DaemonSet/*",
                "container": "agent",
                "reason": "vendor chart",
                "expires": "2027-06-30",
            }
        ],
    },
    "expect": [
        {
            "pods": {"namespace": "payments"},
            "qos": "Guaranteed",
            "outlives": {"namespace": "batch"},
        }
    ],
}


def test_documented_config_is_valid():
    assert collect_errors(CONFIG) == []


def walk_paths(value, path=()):
    """Yield the path of every value in the data."""
    yield path
    if isinstance(value, dict | list):
        items = value.items() if isinstance(value, dict) else enumerate(value)
        for key, item in items:
            yield from walk_paths(item, (*path, key))


def replace_at(value, path, new):
    """Return a copy of the data with `new` at `path`."""
    if not path:
        return new
    head, *rest = path
    copy = dict(value) if isinstance(value, dict) else list(value)
    copy[head] = replace_at(value[head], rest, new)
    return copy


WORDS = [*CONFIG, *CONFIG["clusters"][0], *CONFIG["rules"], "QOS1", "memory", "x", ""]
SCALARS = st.sampled_from([None, True, False, 0, 1, -1, 1.0, 0.5, "1.36", ">=1", *WORDS])
JSON = st.recursive(
    SCALARS,
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.sampled_from(WORDS), inner),
    max_leaves=6,
)


@pytest.mark.slow
@given(path=st.sampled_from(list(walk_paths(CONFIG))), new=JSON)
def test_every_violation_has_a_message(path, new):
    data = replace_at(CONFIG, path, new)
    schema = _load_schema("config")
    assert (not collect_errors(data)) == Draft202012Validator(schema).is_valid(data)


def test_valid_data_is_accepted():
    assert collect_errors(CONFIG) == []
    assert collect_errors(make_profile(), "node-profile") == []


def make_front_matter(**changes):
    return {
        "summary": "A pod is BestEffort.",
        "severity": "warning",
        "confidence": "certain",
        "in": "default",
        "since": "0.1.0",
        **changes,
    }


def test_rule_has_one_known_severity():
    assert collect_errors(make_front_matter(severity="error"), "rule") == []
    for severity in ("fatal", {"a": "note", "b": "warning"}):
        (message,) = collect_errors(make_front_matter(severity=severity), "rule")
        assert message.startswith("severity must be 'error', 'warning' or 'note'")
