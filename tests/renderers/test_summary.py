"""An estimated summary may claim too many namespaces, but never too few."""

import pytest

from qoslint.renderers.summary import ANY, estimate_summary


def estimate_namespaces(text):
    return estimate_summary(text, frozenset()).namespaces - {""}


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("namespace: shop # or bank", {"shop"}),
        ("namespace: &ns shop", {"shop"}),
        ('{"namespace": "bank", "b": {"namespace": "shop"}}', {"bank", "shop"}),
        ("kind: Namespace\nmetadata: {name: shop}", {"shop"}),
        ("kind: LimitRange\nnamespace: shop", {"shop"}),
    ],
)
def test_stated_namespace_is_found(text, expected):
    assert estimate_namespaces(text) == expected


@pytest.mark.parametrize(
    "text",
    [
        "namespace: team-{{ .name }}",
        "namespace: team-${ENV}",
        "namespace: *app",
        "namespace: {{ . }}",
        'namespace: {{- include "common.names.namespace" . -}}',
        "namespace: {{ $namespace }}",
        "namespace: {{ .Release.Namespace }}-db",
        "namespace: {{ .Values.namespace.name }}",
        'namespace: {{ .Values.namespace | default "shop" }}',
        'namespace: {{ printf "%s-db" .Release.Namespace }}',
        "kind: Namespace\nname: team-{{ .name }}",
        'kind: LimitRange\nnamespace: {{ include "team.namespace" . }}',
    ],
)
def test_computed_namespace_may_be_any(text):
    assert ANY in estimate_namespaces(text)
