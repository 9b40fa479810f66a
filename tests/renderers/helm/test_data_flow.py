"""The keys that templates can read, and the suggestions for those that they do not."""

import pytest

from qoslint.renderers.helm.charts import ChartTree
from qoslint.renderers.helm.templates import data_flow
from qoslint.renderers.helm.templates.data_flow import trace_reads
from qoslint.renderers.helm.value_use.suggestions import get_component, suggest_keys

KEY = ("web", "resources", "limits", "memory")


def build_tree(template, name="app", subcharts=()):
    files = {"templates/a.yaml": template.encode(), "templates/NOTES.txt": b"{{ .Values.notes }}"}
    return ChartTree(name, name, name, None, {}, files, subcharts)


def split(text):
    return tuple(text.split("."))


@pytest.mark.parametrize(
    "template",
    [
        "{{ toYaml .Values.%s.resources | nindent 2 }}",
        "{{ toYaml .Values.%s }}",
        "{{ mul 2 (int .Values.%s.resources.limits.memory) }}",
        '{{ if eq .Values.%s.resources.limits.memory "1Gi" }}a{{ end }}',
        "{{ if .Values.%s.resources.limits }}a{{ end }}",
        "{{ if false }}{{ else if true }}{{ else }}{{ .Values.%s.resources }}{{ end }}",
        "{{ with .Values.%s }}{{ with .resources }}{{ toYaml . }}{{ end }}{{ end }}",
        "{{ with .Values.x }}{{ else }}{{ .Values.%s.resources }}{{ end }}",
        "{{ with .Values.x }}{{ $.Values.%s.resources }}{{ end }}",
        "{{ $c := .Values.x }}{{ if 1 }}{{ $c = .Values.%s }}{{ end }}{{ $c.resources }}",
        "{{ ((.Values.%s).resources).limits }}",
        '{{ index .Values "%s" "resources" }}',
        '{{ dig "%s" "resources" dict .Values }}',
        '{{ range $name := list "%s" "db" }}{{ (get $.Values $name).resources }}{{ end }}',
        "{{ range $k, $v := .Values.%s.resources }}{{ $v.memory }}{{ end }}",
        '{{ define "r" }}{{ .c.resources }}{{ end }}{{ include "r" (dict "c" .Values.%s) }}',
        '{{ define "r" }}{{ (first .).resources }}{{ end }}{{ template "r" list .Values.%s 1 }}',
        '{{ define "r" }}{{ toYaml .Values.%s }}{{ end }}{{ (include "r" .|fromYaml).resources }}',
        '{{ $d := dict }}{{ $_ := set $d "c" .Values.%s }}{{ $d.c.resources }}',
        "{{ (merge (deepCopy .Values.%s) .Values.common).resources }}",
        '{{ include (printf "%%s.pod" .Chart.Name) .Values.%s }}',
    ],
)
def test_key_is_followed(template):
    assert trace_reads(build_tree(template % "web"), {}).has_setting(KEY)
    assert not trace_reads(build_tree(template % "api"), {}).has_setting(KEY)


@pytest.mark.parametrize(
    "template",
    [
        "{{/* .Values.web.resources */}} .Values.web.resources",
        '{{ define "unused" }}{{ .Values.web.resources }}{{ end }}',
        "{{ with .Values.web }}{{ .image }}{{ end }}{{ with .Values.db }}{{ .resources }}{{ end }}",
        "{{ with .Values.web.resources }}{{ .requests.memory }}{{ .limits.cpu }}{{ end }}",
        "{{ toYaml .Values.web | sha256sum }}",
        "{{ tpl .Values.name .Values.web }}",
        '{{ define "loop" }}{{ include "loop" .x }}{{ end }}{{ include "loop" .Values.db }}',
        "{{ end }}{{ else }}{{ ) }}{{ ( }}{{ | }}{{ if }}",
    ],
)
def test_key_is_not_read(template):
    assert not trace_reads(build_tree(template), {}).has_setting(KEY)


def is_read_from_list(expression):
    """Return whether an expression reads `KEY`, if the dot is the list of `db` and `web`."""
    helper = '{{ define "r" }}{{ (' + expression + ").resources }}{{ end }}"
    template = helper + '{{ include "r" (list .Values.db .Values.web) }}'
    return trace_reads(build_tree(template), {}).has_setting(KEY)


@pytest.mark.parametrize("expression", ["first .", ". | mustFirst", "index . 0"])
def test_other_position_of_a_list_is_not_read(expression):
    assert not is_read_from_list(expression)


@pytest.mark.parametrize(
    "expression",
    [
        "index . 1",
        "last .",
        "index . (add 0 1)",
        "first (rest .)",
        "first (reverse .)",
        "index (slice . 1) 0",
        'index (prepend . "a") 2',
        'index (concat (list "a") .) 2',
        pytest.param(f"index . {'9' * 5000}", id="huge index"),
    ],
)
def test_position_that_may_be_selected_is_read(expression):
    assert is_read_from_list(expression)


def test_subcharts_have_their_own_scope_and_share_globals():
    template = "{{ .Values.resources }}{{ .Values.global.priorityClassName }}"
    reads = trace_reads(build_tree("", subcharts=(build_tree(template, "web"),)), {})
    assert reads.has_setting(KEY)
    assert reads.has_setting(split("global.priorityClassName"))
    assert not reads.has_setting(KEY[1:])


def test_values_can_be_templates_but_notes_are_not_output():
    reads = trace_reads(build_tree(""), {"extra": "{{ .Values.web.resources }}"})
    assert reads.has_setting(KEY)
    assert not reads.has_setting(split("notes.memory"))


def test_work_is_bounded(monkeypatch):
    monkeypatch.setattr(data_flow, "_MAX_STEPS", 1000)
    growth = "{{ $a = or $a.x $a.y }}" * 20
    for template in ("{{ $a := .Values }}" + growth, "{{ " + "(" * 5000 + " }}"):
        assert trace_reads(build_tree(template), {}) is None


def test_unset_keys_are_found_in_each_existing_item():
    template = "{{ range .Values.jobs }}{{ .resources }}{{ end }}{{ .Values.db.size.cpu }}"
    values = {"jobs": [{"resources": {}}, {"name": "b"}, "text"], "db": {"size": None}}
    keys = trace_reads(build_tree(template), values).iter_unset_keys(values)
    assert list(keys) == [("db", "size"), ("db", "size", "cpu"), ("jobs", 1, "resources")]


def test_equal_nested_mappings_are_compared_quickly():
    growth = '{{ $a := dict "x" $a "y" $a }}{{ $b := dict "x" $b "y" $b }}' * 60
    template = "{{ $a := .Values.web }}{{ $b := $a }}" + growth + "{{ if or $a $b }}{{ end }}"
    assert not trace_reads(build_tree(template), {}).has_setting(KEY)


@pytest.mark.parametrize(
    ("name", "effective", "expected"),
    [
        ("resources", "server.resources server.init.resources", "server.resources"),
        ("resources", "db.resources web.resources", "db.resources web.resources"),
        ("resources", "a.storage.resources a.controller.resources", "a.controller.resources"),
        ("storage.resources", "a.storage.resources a.controller.resources", "a.storage.resources"),
        ("a.storage.resource", "a.storage.resources a.controller.resources", "a.storage.resources"),
        ("global.resources", "db.resources server.resources", "server.resources"),
        ("sub.web.resources", "sub.db.resources sub.cache.resources", ""),
        ("sever.resources", "db.resources server.resources", "server.resources"),
        ("a.resources", "aOperator.resources a.aSpec.resources", "a.aSpec.resources"),
        ("web.resources", "db.resources resources", "resources"),
        ("web.resources", "server.resources", "server.resources"),
        ("web.resources", "db.resources cache.resources", ""),
        ("searchCnSpec.resources", "searchBeSpec.resources searchFeSpec.resources", ""),
        (
            "searchSever.resources",
            "searchServer.resources searchDb.resources",
            "searchServer.resources",
        ),
    ],
)
def test_suggestions(name, effective, expected):
    leaves = [split(f"{item}.limits.memory") for item in effective.split()]
    others = [split("other.resources.limits.cpu"), split("priorityClassName")]
    key = split(f"{name}.limits.memory")
    found = suggest_keys(key, split(name), leaves + others, is_declared=False)
    assert found == [split(item) for item in expected.split()]


@pytest.mark.parametrize(
    ("key", "component"),
    [
        ("web.storage.resources.limits.memory", "web.storage"),
        ("web.storage.limits.memory", "web.storage"),
        ("web.storage.resources.requests.storage", "web"),
        ("web.resources.limits.memory", "web"),
        ("web.memory.limit", "web"),
        ("web.persistence.size", "web"),
    ],
)
def test_name_of_a_resource_is_a_component_only_above_a_containers_amounts(key, component):
    assert get_component(split(key)) == component.split(".")
