"""A kind is read from text only in the spellings that are understood."""

import pytest

from qoslint.source.syntax.text_fields import UNKNOWN, find_kinds


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("kind: Pod", {"Pod"}),
        ("kind : &k 'Pod' # or Job\r\n", {"Pod"}),
        ('{"kind":"List","items":[{kind: Pod, ref: {kind: Job}}]}', {"List", "Pod", "Job"}),
        ('patch: "apiVersion: v1\\nkind: Pod\\nspec: {\\"kind\\": \\"Job\\"}"', {"Pod", "Job"}),
        ("kind: Pod\n{{- if .Values.a }}\nspec: {}", {"Pod"}),
        ("# kind: Pod\nlistKind: A\nsubkind: B\n{{ $kind := .Values.kind }}", set()),
        ('properties:\n  kind:\n    type: string\nkind: ""\nref: {kind: {}}\nkind:', set()),
    ],
)
def test_stated_kinds_are_found(text, expected):
    assert find_kinds(text) == expected


@pytest.mark.parametrize(
    "text",
    [
        "kind: {{ $kind }}",
        'kind: "{{ .Values.kind }}"',
        "kind: Limit{{ .Values.suffix }}",
        "kind: Limit {{- .Values.suffix }}",
        "kind: Pod\n{{- if .Values.a }}Template{{ end }}",
        "kind: Pod\n{{- if .Values.a -}}\nTemplate",
        "kind: {% if a %}Pod{% endif %}",
        '{{ printf "kind: %s" .kind }}',
        "kind: ${KIND}",
        "kind: $(KIND)",
        "kind: *alias",
        "kind: !!str Pod",
        "kind: >-\n  Pod",
        "kind: # of the object\n  Pod\n",
        "? kind\n: Pod",
        '"\\x6bind": Pod',
        'kind: "\\x50od"',
    ],
)
def test_any_other_kind_is_unknown(text):
    assert UNKNOWN in find_kinds(text)
