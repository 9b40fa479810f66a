"""Version ranges agree with Helm's `semverCompare`."""

import json
from itertools import product

import pytest

from qoslint.remote.semver import is_version_in_range
from qoslint.renderers.helm.rendering import render_charts
from qoslint.renderers.records import ChartSpec, ValuesLayer
from tests.renderers.conftest import write_files

OPERATORS = ["", "=", "!=", ">", "<", ">=", "<=", "~", "^"]
BOUNDS = [
    "*",
    "0",
    "0.0",
    "0.0.0",
    "0.0.3",
    "0.2",
    "1",
    "1.x",
    "1.30",
    "1.30.2",
    "1.30-0",
    "1.30.x-0",
    "1.30.2-0",
    "1-0",
]
RANGES = [
    *map("".join, product(OPERATORS, BOUNDS)),
    ">=1.20.0-0 <1.40.0",
    ">=1.20.0 <1.40.0 || >=2.0.0-0",
    "1.20 - 1.30 !=1.30.0",
    ">=1.20.0  ",
]
VERSIONS = [
    "0.0.0",
    "0.0.3",
    "0.2.5",
    "1.30.0",
    "1.30.0-rc.1",
    "1.30.2",
    "1.30.2-eks.1",
    "1.31.0",
    "2.0.0",
]
TEMPLATE = "# {{ range .Values.pairs }}{{ semverCompare (last .) (first .) }} {{ end }}"


@pytest.mark.slow
def test_ranges_match_helm(tmp_path, embedded_helm):
    pairs = list(product(VERSIONS, RANGES))
    write_files(
        tmp_path,
        {"Chart.yaml": "apiVersion: v2\nname: c\nversion: 1.0.0", "templates/a.yaml": TEMPLATE},
    )
    layer = ValuesLayer("values", json.dumps({"pairs": pairs}))
    [output] = render_charts(tmp_path, [ChartSpec("", "r", "n", "1.36", (layer,))], embedded_helm)
    answers = zip(pairs, output.templates[0].text.split()[1:], strict=True)
    assert [
        pair for pair, word in answers if is_version_in_range(*pair) is not (word == "true")
    ] == []


def test_overlong_range_is_invalid():
    assert is_version_in_range("1.0.0", ">=1 " * 200 + "<1") is None
