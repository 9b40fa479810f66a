"""ApplicationSet templates: fasttemplate and Go templates."""

from __future__ import annotations

import math
import re
from collections.abc import Mapping
from decimal import Decimal
from functools import lru_cache
from typing import NamedTuple

from qoslint.core.fields import Fields
from qoslint.gitops.argocd.template_functions import NAMES, REPLACEMENTS
from qoslint.gitops.go_templates import Dialect, GoTemplateEngine, join_output
from qoslint.renderers.errors import TemplateError


def format_go_value(value: object) -> str:
    """Format a JSON scalar like Go's `%v`.

    Go decodes every JSON number as a float, so a million is `1e+06`.

    Raises:
        ValueError: The value is a list, a mapping or not finite.
    """
    match value:
        case str():
            return value
        case None:
            return "<nil>"
        case bool():
            return "true" if value else "false"
        case int() | float():
            return _format_go_float(value)
    raise ValueError(value)


def _format_go_float(value: float) -> str:
    """Format like strconv %g: scientific notation for exponents <= -5 or >= 6."""
    try:
        number = float(value)
    except OverflowError as error:
        raise ValueError(value) from error
    if not math.isfinite(number):
        raise ValueError(value)
    # Python and Go produce the same shortest round-trip digits.
    shortest = Decimal(repr(number)).normalize()
    exponent = shortest.adjusted() if number else 0
    if -5 < exponent < 6:
        return f"{shortest:f}"
    mantissa, _, _ = f"{shortest.scaleb(-exponent):f}".partition("e")
    return f"{mantissa}e{exponent:+03d}"


_MAX_DEPTH = 100
_INVALID_NAME_CHARACTER = re.compile(r"[^-a-z0-9.]")


@lru_cache(maxsize=1024)
def sanitize_name(name: str) -> str:
    """Turn a string into a valid object name (applicationset/utils SanitizeName)."""
    return _INVALID_NAME_CHARACTER.sub("-", name.lower())[:253].strip("-.")


_FAST_TEMPLATE_TAG = re.compile(r"\{\{.*\}\}")
_DIALECT = Dialect(functions=REPLACEMENTS, function_names=NAMES, is_cacheable=True)


class TemplateEvaluator(NamedTuple):
    """A template evaluator with the options of one ApplicationSet."""

    engine: GoTemplateEngine
    go_template: bool
    """`goTemplate`. If false, only `{{name}}` tags are replaced."""
    strict: bool = False
    """`missingkey=error`: an unknown name is an error."""
    has_string_values: bool = False
    """Whether the parameter `values` is a map of strings, as a generator's `values` option is."""

    def render(self, value: object, parameters: Fields) -> object:
        """Render every string in a value, including keys, or raise TemplateError."""
        return self.render_parsed(ParsedTemplate(value), parameters)

    def render_parsed(self, template: ParsedTemplate, parameters: Fields) -> object:
        """Like `render`, for a value that is rendered many times."""
        texts = list(template.texts)
        if self.go_template:
            dialect = _DIALECT._replace(strict=self.strict)
            outputs = self.engine.render(
                texts, parameters, dialect, self._list_string_maps(parameters)
            )
        else:
            outputs = [_render_fast_template(text, parameters) for text in texts]
        return template.fill(dict(zip(texts, outputs, strict=True)))

    def _list_string_maps(self, parameters: Fields) -> list[tuple[str, ...]]:
        """Return the paths of the parameters that are a `map[string]string` in Argo CD."""
        paths: list[tuple[str, ...]] = [("values",)] if self.has_string_values else []
        if "nameNormalized" in parameters:  # Only the clusters generator sets this key.
            paths += [("metadata", "labels"), ("metadata", "annotations")]
        return paths


class ParsedTemplate:
    """A value and its strings with tags. The parts without tags are shared by all renders."""

    def __init__(self, value: object) -> None:
        """Find the tags. Raise TemplateError if the value is nested too deeply."""
        self.value = value
        self.texts: dict[str, None] = {}
        """The strings with tags, as an ordered set."""
        self._tagged_ids: set[int] = set()
        """The ids of the strings with tags, and of the enclosing mappings and lists."""
        self._find_tags(value, 0)

    def _find_tags(self, value: object, depth: int) -> bool:
        if depth > _MAX_DEPTH:
            raise TemplateError(f"a template is nested more than {_MAX_DEPTH} levels deep")
        has_tags = False
        if isinstance(value, str):
            if has_tags := "{{" in value:
                self.texts[value] = None
        elif isinstance(value, dict | list):
            for item in [*value, *value.values()] if isinstance(value, dict) else value:
                has_tags |= self._find_tags(item, depth + 1)
        if has_tags:
            self._tagged_ids.add(id(value))
        return has_tags

    def fill(self, outputs: Mapping[str, str]) -> object:
        """Return the value with each of `texts` replaced by its output."""
        return self._fill(self.value, outputs)

    def _fill(self, value: object, outputs: Mapping[str, str]) -> object:
        if id(value) not in self._tagged_ids:
            return value
        if isinstance(value, dict):
            return {outputs.get(key, key): self._fill(item, outputs) for key, item in value.items()}
        if isinstance(value, list):
            return [self._fill(item, outputs) for item in value]
        return outputs[str(value)]


def _render_fast_template(template: str, parameters: Fields) -> str:
    """Replace `{{name}}` tags, except unknown names (applicationset/utils Render.Replace)."""
    if not _FAST_TEMPLATE_TAG.search(template):
        return template
    parts = []
    position = 0
    while (start := template.find("{{", position)) >= 0:
        end = template.find("}}", start + 2)
        if end < 0:
            raise TemplateError(
                "a template has no closing '}}'", is_certain=True, is_syntax_error=True
            )
        name = template[start + 2 : end].strip()
        value = parameters.get(name) if name else None
        tag = template[start : end + 2]
        parts += [template[position:start], value if isinstance(value, str) else tag]
        position = end + 2
    return join_output([*parts, template[position:]])
