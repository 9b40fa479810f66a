"""The work for texts of several megabytes, such as CRDs and dashboards."""

from types import SimpleNamespace

import pytest

from qoslint.renderers import parsing
from qoslint.renderers.helm.sourcemap import template_lines
from qoslint.renderers.kustomize import documents
from qoslint.renderers.kustomize.patching import markers
from qoslint.source.masking import secret_lines

# The patterns that search large texts start with a literal, and only then look behind it.
NESTED_KEYS = """\
apiVersion: v1
data:
  manifest: |
    apiVersion: apps/v1
    kind: Secret
    metadata:
      name: inner
kind: ConfigMap
metadata:
  name: outer
"""


@pytest.mark.parametrize("scan", [documents.scan_source_id, documents.scan_built_id])
def test_only_keys_at_the_start_of_a_line_identify_an_object(scan):
    assert tuple(scan(NESTED_KEYS)) == ("", "ConfigMap", "", "outer")


def test_only_a_marker_at_the_start_of_a_line_is_removed():
    marker = f"{markers._PREFIX}1: x\n"
    assert markers.remove_markers(f"{marker}data: |\n  {marker}") == f"data: |\n  {marker}"


@pytest.mark.parametrize(("key", "lines"), [("kind", {3}), ("subkind", set())])
def test_only_the_whole_key_kind_marks_a_secret(key, lines):
    assert secret_lines.find_secret_lines(f"{key}: Secret\ndata:\n  a: b\n") - {2} == lines


@pytest.mark.parametrize(
    "text", ["limits: {cpu: 1}", "requests:\n  memory: 1Gi", "priorityClassName: high"]
)
def test_setting_in_the_data_of_a_config_map_is_found_outside_comments(text):
    assert parsing.find_data_settings({"data": {"a": text, "b": f"# {text}"}}) == {"a": False}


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
