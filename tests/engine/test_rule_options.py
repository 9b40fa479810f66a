"""Validation and parsing of rule options."""

import pytest

from qoslint.cluster.manifests.selectors import PodSelector
from qoslint.config.rule_pages import RuleOption, resolve_options, validate_options
from qoslint.k8s.api.quantity import parse_quantity

DECLARED = {
    "floor": RuleOption("4Mi", "quantity"),
    "ratio": RuleOption(2, "integer"),
    "strict": RuleOption(False, "boolean"),
    "names": RuleOption([], "strings"),
    "pods": RuleOption(["kind=StatefulSet"], "selectors"),
    "policy": RuleOption("ignore", "choice", ("ignore", "required", "forbidden")),
}


def test_unset_options_use_defaults():
    assert resolve_options(DECLARED, {}) == {
        "floor": parse_quantity("4Mi"),
        "ratio": 2,
        "strict": False,
        "names": (),
        "pods": (PodSelector(kind="StatefulSet"),),
        "policy": "ignore",
    }


def test_configured_options_are_parsed():
    values = {"floor": "1Gi", "names": ["a"], "policy": "required"}
    assert list(validate_options(DECLARED, values)) == []
    options = resolve_options(DECLARED, values)
    assert (options["floor"], options["names"], options["policy"]) == (
        parse_quantity("1Gi"),
        ("a",),
        "required",
    )


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({"flor": "1Mi"}, "is not an option of this rule, did you mean 'floor'?"),
        ({"floor": "1 MB"}, "must be a quantity: "),
        ({"ratio": "2"}, "must be a whole number"),
        ({"ratio": True}, "must be a whole number"),
        ({"strict": 1}, "must be true or false"),
        ({"names": "a"}, "must be a list of strings"),
        ({"pods": "kind=Job"}, "must be a list of selectors such as kind=StatefulSet"),
        ({"pods": ["knd=Job"]}, "must be a list of selectors, but one has unknown key 'knd'"),
        (
            {"pods": [1]},
            "must be a list of selectors, but one is '1', which is not a selector such",
        ),
        ({"policy": "require"}, "must be one of ignore, required, forbidden, did you mean"),
        ({"policy": 1}, "must be one of ignore, required, forbidden"),
    ],
)
def test_reports_invalid_option(values, message):
    (error,) = validate_options(DECLARED, values)
    assert error.message.startswith(message)
    assert error.name in values
