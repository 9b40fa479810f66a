"""The work for texts of several megabytes, such as CRDs and dashboards."""

import re
from types import SimpleNamespace

import pytest

from qoslint.renderers import parsing
from qoslint.renderers.helm.sourcemap import template_lines
from qoslint.renderers.kustomize import documents
from qoslint.renderers.kustomize.patching import markers
from qoslint.source.masking import secret_lines

# The engine skips ahead to a literal, and a lookahead for a set costs one comparison. Python does
# not count the steps of a search, so the test reads the start of the pattern instead.
CHEAP_START = re.compile(r"[\w#]|\(\?=\[")


@pytest.mark.parametrize(
    ("module", "name"),
    [
        (documents, "_API_VERSION"),
        (documents, "_METADATA"),
        (documents, "_BUILT_METADATA"),
        (documents, "_BUILT_KIND"),
        (markers, "_MARKER_LINE"),
        (parsing, "_COMMENT"),
        (parsing, "_SETTING_KEY"),
        (parsing, "_DATA_SETTING"),
        (secret_lines, "_SECRET_KIND"),
    ],
)
def test_pattern_tests_its_first_character_first(module, name):
    assert CHEAP_START.match(getattr(module, name).pattern)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("requests: {cpu: 1}", True),
        ("limits: {memory: 1Gi}", True),
        ("priorityClassName: high", True),
        ("--set resources.limits.cpu=1", True),
        ("path: /spec/resources/limits/cpu", True),
        ("url: a#b, limits: {cpu: 1}", True),
        ("a: b # limits: {cpu: 1}", False),
        ("# limits: {cpu: 1}", False),
    ],
)
def test_each_form_of_a_setting_is_found_outside_comments(text, expected):
    assert parsing.has_setting(text) is expected


def test_lines_of_a_template_are_counted_once_for_all_markers(monkeypatch):
    counted = []

    class Text(str):
        def count(self, *arguments):
            counted.append(arguments)
            return super().count(*arguments)

    content = SimpleNamespace(decode=lambda errors: Text("a: b\n" * 99))
    files = {"templates/crds.yaml": content}
    chart = SimpleNamespace(files=files, locate_file=lambda name: (name, ""))
    monkeypatch.setattr(template_lines, "walk_charts", lambda tree: [tree])
    sources = template_lines.collect_template_sources(chart)
    lines = [sources.resolve_marker("0", str(line)) for line in range(1, 102)]
    assert [line and line.line for line in lines] == [*range(1, 101), None]
    assert len(counted) == 1
