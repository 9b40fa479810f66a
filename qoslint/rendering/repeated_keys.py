"""The repeated keys for which Flux refuses a chart.

Helm and Argo CD keep the last entry of a key. But helm-controller adds its labels to every release
with Kustomize's library, which stops with "mapping key already defined" (`BuildPostRenderers` and
`transform` in internal/postrender). Older versions do not pass hooks to it.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator

from qoslint.core.fields import get_str
from qoslint.core.results.gaps import Advice
from qoslint.core.span import FieldPath, format_field_path
from qoslint.renderers.errors import LOOKUP, HelmCause, RenderError, RendererUnavailableError
from qoslint.renderers.helm.sourcemap.template_lines import guess_template_span
from qoslint.renderers.kustomize.syntax_errors import DUPLICATE_KEY
from qoslint.renderers.parsing import get_kind, has_setting
from qoslint.renderers.records import RenderedChart, RenderedTemplate
from qoslint.renderers.target import RenderTarget
from qoslint.rendering.context import RenderContext
from qoslint.rendering.post_rendering import kustomize_texts
from qoslint.source.document import Document, Source, parse_documents
from qoslint.source.locations import find_repeated_keys
from qoslint.source.syntax.json_text import dump_json
from qoslint.source.syntax.loader import AliasBudget

_CAUSE = HelmCause("Flux refuses the output")
_ADVICE = Advice(
    "Flux refuses a repeated key",
    "Remove one of the two from the template, or from your values if they add it. If the chart is "
    "not yours, use a version of it that writes the key once. Or add a patch to the first item of "
    "the HelmRelease's `postRenderers`. In it, write each mapping that repeats a key in full, and "
    "add `$patch: replace` to that mapping. `qoslint explain QOS901` has an example.",
)


def find_refused_key(
    target: RenderTarget, rendered: RenderedChart, context: RenderContext
) -> RenderError | None:
    """Return the error of a HelmRelease whose chart repeats a key in a workload, or else None."""
    if rendered.omitted:
        return None  # The output may lack the values and helpers of a subchart.
    budget, templates = AliasBudget(), {}
    for template in rendered.templates:
        for item in parse_documents(Source(template.name, template.file, template.text), budget):
            if isinstance(item, Document):
                templates[item] = template
    for document, template in templates.items():
        if path := next(_iter_refused_keys(document, context), ()):
            is_repaired = _is_repaired(target, templates, context)
            return None if is_repaired else _build_error(template, document, path, context)
    return None


def _iter_refused_keys(document: Document, context: RenderContext) -> Iterator[FieldPath]:
    if not document.notices or get_kind(document.data) not in context.kind_filter.relevant:
        return
    is_workload = "containers:" in document.text or has_setting(document.text)
    if is_workload and "helm.sh/hook" not in document.text:
        for key in find_repeated_keys(document):
            # Kustomize rewrites the object's own annotations, which merges their keys.
            if key.path[:2] != ("metadata", "annotations"):
                yield key.path


def _is_repaired(target: RenderTarget, output: Iterable[Document], context: RenderContext) -> bool:
    """Ask Kustomize whether the first post renderer deletes the repeated keys or their objects."""
    if not target.post_renderers:
        return False
    texts = []
    for document in output:
        # Any other repeated key is not qoslint's to judge.
        is_asked = any(_iter_refused_keys(document, context))
        texts.append(document.text if is_asked else dump_json(document.data))
    try:
        kustomize_texts(texts, target.post_renderers[0], context.renderers.kustomize)
    except RenderError as error:
        return not DUPLICATE_KEY.search(error.message)  # Any other failure is reported as such.
    except RendererUnavailableError:
        return True
    return True


def _build_error(
    template: RenderedTemplate, document: Document, path: FieldPath, context: RenderContext
) -> RenderError:
    text = "" if template.archive_path else context.checkout.read_text(template.file) or ""
    name = f"{get_kind(document.data)} {get_str(document.data, 'metadata', 'name')}"
    place = f"under `{format_field_path(path[:-1])}`" if len(path) > 1 else "at the top level"
    return RenderError(
        f"Flux refuses {name}, because the chart writes `{path[-1]}` twice {place}",
        template.file,
        _guess_line(text, path),
        cause=_CAUSE,
        doubts=(LOOKUP,) if "lookup" in text else (),
        advice=_ADVICE,
    )


def _guess_line(template: str, path: FieldPath) -> int:
    """Return the later of two template lines with a key, or else a line above it, or else 0."""
    pattern = re.compile(rf"[ -]*+{re.escape(str(path[-1]))}:")
    lines = [number for number, line in enumerate(template.split("\n"), 1) if pattern.match(line)]
    if len(lines) == 2:
        return lines[-1]
    span = guess_template_span(template, path, None)
    return span.start.line if span else 0
