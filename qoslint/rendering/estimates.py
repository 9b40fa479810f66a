"""An upper bound for the output of a chart or kustomization, without rendering it.

The bound holds if the renderer only copies each `kind` and `namespace` from the text of an input:

    kind: Service                          a Service
    metadata:
      namespace: {{ .Release.Namespace }}  in the namespace of the release
      labels:
        {{- include "labels" . | nindent 4 }}

This module lists the constructs that are known to only copy. Anything else, such as a packaged
subchart, `{{ tpl .Values.extra . }}` at the top level or a Kustomize replacement, makes the output
unknown, so that the target is rendered. Names and labels are never estimated.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import lru_cache

from qoslint.core.fields import as_mapping
from qoslint.renderers.errors import RenderError
from qoslint.renderers.helm.templates.syntax import Action, Call, parse_template
from qoslint.renderers.helm.values import build_release_values
from qoslint.renderers.kustomize.kustomization import GENERATED_KINDS, PATCH_FIELDS
from qoslint.renderers.records import ChartSpec, Overlay
from qoslint.renderers.summary import (
    ANY,
    ANY_LINK,
    GITOPS_KEYWORDS,
    TargetSummary,
    estimate_summary,
    merge_summaries,
)
from qoslint.renderers.target import RenderTarget
from qoslint.rendering.checkout import Checkout
from qoslint.rendering.context import RenderContext
from qoslint.source.files.paths import is_under_templates

_AFFIX_FIELDS = frozenset({"namePrefix", "nameSuffix"})
_COPYING_FIELDS = frozenset(
    {
        *("apiVersion", "kind", "metadata", "resources", "bases", "components", "namespace"),
        *("labels", "commonLabels", "commonAnnotations", "images", "replicas", "generatorOptions"),
        *("helmCharts", "helmGlobals", "sortOptions", "buildMetadata", "openapi"),
        *_AFFIX_FIELDS,
        *GENERATED_KINDS,
        *PATCH_FIELDS,
    }
)
"""The fields of a kustomization that give objects only the kinds and namespaces of its inputs."""
_PATCH_OPERATION = re.compile(r"""(?:\b|\\n)op\\?["']? *:""")
_PATCH_PATH = re.compile(
    r"""path\\?["']? *+:(?![ \\"']*+(?:/(?:spec|data|stringData|rules|subjects|webhooks)\b"""
    r"|/metadata/(?:labels|annotations)\b|[\w.][\w./-]*\.(?:ya?ml|json)\b))"
)
"""Matches a patch `path` that may change an object's identity, unlike `/spec` or a file name."""
_RELEASE_NAMESPACE = re.compile(r"\{\{ *+\$?\.Release\.Namespace *+(?:\| *+quote *+)?\}\}")
_RELEASE_MARKER = "RELEASE_NAMESPACE"
_FIELD_ARGUMENT = re.compile(r"""["`](?:kind|[nN]amespace)["`] +[^\s:]""")
"""Matches the key in a call such as `dict "kind" $kind` or `set .Release "Namespace" $name`."""
_NESTED_LINE = re.compile(r" *+#| ++(?:[^{]|\{\{ [^{}]*+\}\}:)")
"""Matches a comment, or an indented line that starts with text or with a computed key."""


class _UnknownOutputError(Exception):
    """The inputs have a construct that is not known to only copy kinds and namespaces."""


def list_existing_inputs(target: RenderTarget, checkout: Checkout) -> list[str]:
    """Return the inputs that a render would report: the existing files, with values files."""
    spec = target.spec
    files: list[str] = []
    if isinstance(spec, Overlay):
        inputs = checkout.find_inputs(spec)
        files += inputs.files
        for chart in inputs.charts:
            files += checkout.list_chart_files(chart)
    elif isinstance(spec, ChartSpec):
        files += checkout.list_chart_files(spec.directory)
        files += (layer.file for layer in spec.layers if layer.is_file)
    return [file for file in files if checkout.hash_file(file)]


def estimate_output(target: RenderTarget, context: RenderContext) -> TargetSummary:
    """Return a summary with at least the kinds, namespaces and keywords of a real render."""
    keywords = context.kind_filter.keywords
    try:
        return merge_summaries(_iter_estimates(target, context.checkout, keywords))
    except (_UnknownOutputError, RenderError, RecursionError):
        return TargetSummary(frozenset([ANY]), frozenset([ANY]), keywords, (ANY_LINK,), (ANY_LINK,))


def _iter_estimates(
    target: RenderTarget, checkout: Checkout, keywords: frozenset[str]
) -> Iterator[TargetSummary]:
    spec = target.spec
    kustomizations = list(target.post_renderers)
    texts = [json.dumps([target.post_renderers, target.substitution.variables], default=dict)]
    if isinstance(spec, Overlay):
        inputs = checkout.find_inputs(spec)
        kustomizations += (as_mapping(item.data) for item in inputs.kustomizations.values())
        kustomizations.append(spec.additions)
        texts.append(json.dumps(spec.additions, default=dict))
        texts += (_read(file, checkout) for file in inputs.files if checkout.hash_file(file))
        # The values of such a chart are among the other inputs.
        for chart in inputs.charts:
            yield _estimate_chart(ChartSpec(chart, "", "default", ""), texts, checkout, keywords)
    elif isinstance(spec, ChartSpec):
        values = build_release_values(spec.layers, spec.parameters, spec.directory)
        yield _estimate_chart(spec, [json.dumps(values, default=str)], checkout, keywords)

    for kustomization in kustomizations:
        yield _estimate_kustomization(kustomization, keywords)
    for text in texts:
        if _PATCH_OPERATION.search(text) and _PATCH_PATH.search(text):
            raise _UnknownOutputError
        yield estimate_summary(text.replace("~1", "/"), keywords)  # A JSON pointer escapes `/`.
    if target.substitution.variables is not None and any("${" in text for text in texts):
        yield TargetSummary(keywords=_assemble_keywords(keywords, texts))


def _assemble_keywords(keywords: frozenset[str], texts: Iterable[str]) -> frozenset[str]:
    """Return the keywords that a template could join together from pieces of the texts.

    Any keyword qualifies, except that qoslint's annotations need the word "qoslint" in a text.
    """
    if any("qoslint" in text for text in texts):
        return keywords
    return frozenset(word for word in keywords if "qoslint" not in word)


def _read(file: str, checkout: Checkout) -> str:
    text = checkout.read_text(file)
    if text is None:  # A binary file may be a packaged subchart.
        raise _UnknownOutputError
    return text


def _estimate_kustomization(
    content: Mapping[str, object], keywords: frozenset[str]
) -> TargetSummary:
    if not _COPYING_FIELDS.issuperset(content):
        raise _UnknownOutputError
    kinds = frozenset(kind for field, kind in GENERATED_KINDS.items() if field in content)
    if _AFFIX_FIELDS.isdisjoint(content):
        return TargetSummary(kinds)
    return TargetSummary(kinds, keywords=_assemble_keywords(keywords, ()) - {*GITOPS_KEYWORDS})


def _estimate_chart(
    chart: ChartSpec, values: Sequence[str], checkout: Checkout, keywords: frozenset[str]
) -> TargetSummary:
    texts = list(values)
    for file in checkout.list_readable_inputs(chart):
        name = file.rpartition("/")[2]
        if name == "values.schema.json":
            continue
        texts.append(_read(file, checkout))
        is_manifest = is_under_templates(file) and not name.startswith(("_", "NOTES.txt"))
        if is_manifest and _has_top_level_output(texts[-1]):
            raise _UnknownOutputError
    summary = merge_summaries(map(_estimate_template, texts))
    stated = summary.namespaces - {_RELEASE_MARKER}
    # The name of a Namespace can come from a named template in another file.
    is_computed = "Namespace" in summary.kinds or any(_RELEASE_MARKER in name for name in stated)
    namespaces = stated | {ANY if is_computed else chart.namespace}
    return summary._replace(namespaces=namespaces, keywords=_assemble_keywords(keywords, texts))


@lru_cache(maxsize=8192)  # The releases of a chart share its templates.
def _estimate_template(text: str) -> TargetSummary:
    """Return the bound for a file of a chart, or for values. `tpl` makes a template of either."""
    if "{{" in text and _FIELD_ARGUMENT.search(text.replace('\\"', '"')):
        raise _UnknownOutputError
    return estimate_summary(_RELEASE_NAMESPACE.sub(_RELEASE_MARKER, text), frozenset())


@lru_cache(maxsize=8192)
def _has_top_level_output(template: str) -> bool:
    """Return whether an action may write at the top level of a document."""
    lines = template.split("\n")
    for action in _iter_writing_actions(parse_template(template).actions):
        match action.expression:
            case Call("indent" | "nindent", (Call(width), _)) if width.isdigit() and width != "0":
                continue
            case Call("fail"):
                continue
        if not (action.field_name or _NESTED_LINE.match(lines[action.lines.start - 1])):
            return True
    return False


def _iter_writing_actions(actions: Iterable[Action]) -> Iterator[Action]:
    for action in actions:
        if action.keyword:
            yield from _iter_writing_actions((*action.body, *action.otherwise))
        elif not action.variables:
            yield action
