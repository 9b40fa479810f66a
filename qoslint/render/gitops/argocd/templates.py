"""ApplicationSet templates: fasttemplate and an exact subset of Go templates."""

from __future__ import annotations

import json
import math
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from decimal import Decimal
from typing import NamedTuple, NoReturn

from qoslint.core.fields import Fields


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
    return f"{mantissa}e{'-' if exponent < 0 else '+'}{abs(exponent):02d}"


_MAX_DEPTH = 100
_TOKEN = re.compile(
    r"""\s*(?:(?P<text>"(?:[^"\\\n]|\\.)*"|`[^`]*`)|(?P<number>-?\d{1,9}(?![\w.]))
    |(?P<field>\.(?:\w+(?:\.\w+)*)?)|(?P<name>[A-Za-z]\w*)|(?P<sign>[()|]))""",
    re.VERBOSE,
)
_INVALID_NAME_CHARACTER = re.compile(r"[^-a-z0-9.]")


class ApplicationSetError(Exception):
    """A template or generator that cannot be evaluated. The message has no final period."""


class _NoValue:
    """The value of a field that does not exist."""


_NO_VALUE = _NoValue()


def sanitize_name(name: str) -> str:
    """Turn a string into a valid object name (applicationset/utils SanitizeName)."""
    return _INVALID_NAME_CHARACTER.sub("-", name.lower())[:253].strip("-.")


def _evaluate_expression(expression: str, parameters: Fields, *, strict: bool) -> str:
    """Return the output of one template action. With `strict`, an unset field is an error."""
    return _format_result(_Expression(expression, parameters, strict).evaluate())


def _format_result(value: object) -> str:
    if value is None or value is _NO_VALUE:
        return "<no value>"
    try:
        return format_go_value(value)
    except ValueError as error:
        raise ApplicationSetError("a template prints a list or a mapping") from error


class _Expression:
    """A Go template pipeline of fields, literals, parentheses and common functions."""

    def __init__(self, expression: str, parameters: Fields, strict: bool) -> None:
        self._expression = expression
        self._parameters = parameters
        self._strict = strict
        self._tokens = list(_tokenize(expression))
        self._position = 0
        self._depth = 0

    def evaluate(self) -> object:
        """Return the value of the whole expression."""
        result = self._evaluate_pipeline()
        if self._position < len(self._tokens):
            self._reject()
        return result

    def _reject(self) -> NoReturn:
        excerpt = self._expression[:60]
        raise ApplicationSetError(f"qoslint does not evaluate the template '{{{{ {excerpt} }}}}'")

    def _peek(self) -> tuple[str, str]:
        return self._tokens[self._position] if self._position < len(self._tokens) else ("end", "")

    def _evaluate_pipeline(self) -> object:
        self._depth += 1
        if self._depth > _MAX_DEPTH:
            self._reject()
        result = self._evaluate_command([])
        while self._peek() == ("sign", "|"):
            self._position += 1
            result = self._evaluate_command([result])
        self._depth -= 1
        return result

    def _evaluate_command(self, piped: list[object]) -> object:
        kind, token = self._peek()
        if kind == "name" and token in _FUNCTIONS:
            self._position += 1
            arguments = [*self._iter_operands(), *piped]
            try:
                return _FUNCTIONS[token](*arguments)
            except (TypeError, ValueError, LookupError, AttributeError):
                self._reject()
        operands = list(self._iter_operands())
        if len(operands) != 1 or piped:
            self._reject()
        return operands[0]

    def _iter_operands(self) -> Iterator[object]:
        while True:
            kind, token = self._peek()
            if kind == "text":
                self._position += 1
                yield token[1:-1] if token[0] == "`" else self._unquote(token)
            elif kind == "number":
                self._position += 1
                yield int(token)
            elif kind == "field":
                self._position += 1
                yield self._get_field(self._parameters, token)
            elif kind == "name" and token in ("true", "false"):
                self._position += 1
                yield token == "true"
            elif (kind, token) == ("sign", "("):
                self._position += 1
                inner = self._evaluate_pipeline()
                if self._peek() != ("sign", ")"):
                    self._reject()
                self._position += 1
                yield inner
            else:
                return

    def _unquote(self, token: str) -> object:
        try:
            return json.loads(token)
        except ValueError:
            return self._reject()

    def _get_field(self, value: object, dotted_path: str) -> object:
        for number, name in enumerate(filter(None, dotted_path.split("."))):
            if number and value is _NO_VALUE:
                self._reject()
            if not isinstance(value, Mapping):
                self._reject()
            elif name in value:
                value = value[name]
            elif self._strict:
                raise ApplicationSetError(f"the template names '{dotted_path}', which is not set")
            else:
                value = _NO_VALUE
        return value


def _tokenize(expression: str) -> Iterator[tuple[str, str]]:
    position = 0
    expression = expression.rstrip()
    while position < len(expression):
        match = _TOKEN.match(expression, position)
        if match is None or match.lastgroup is None:
            yield "other", expression[position:]
            return
        yield match.lastgroup, match[match.lastgroup]
        position = match.end()


def _index(value: object, *keys: object) -> object:
    for key in keys:
        if isinstance(value, Mapping) and isinstance(key, str):
            value = value.get(key, _NO_VALUE)
        elif isinstance(value, list) and isinstance(key, int) and 0 <= key < len(value):
            value = value[key]
        else:
            raise LookupError(key)
    return value


def _default(fallback: object, value: object = _NO_VALUE) -> object:
    return fallback if value is _NO_VALUE or not value else value


def _require_str(value: object) -> str:
    if not isinstance(value, str):
        raise TypeError(value)
    return value


def _require_nonempty_list(value: object) -> Sequence[object]:
    if not isinstance(value, list) or not value:
        raise TypeError(value)
    return value


def _quote(value: str) -> str:
    """Apply Go's `%q`, only to strings that JSON escapes in the same way."""
    if not value.isascii() or not value.isprintable():
        raise ValueError(value)
    return json.dumps(value)


def _join(separator: object, values: object) -> str:
    return _require_str(separator).join(_format_result(item) for item in _require_list(values))


def _require_list(values: object) -> Iterable[object]:
    if not isinstance(values, list):
        raise TypeError(values)
    return values


def _trunc(length: object, value: object) -> str:
    if not isinstance(length, int) or isinstance(length, bool):
        raise TypeError(length)
    content = _require_str(value)
    return content[:length] if length >= 0 else content[length:]


_FUNCTIONS: Mapping[str, Callable[..., object]] = {
    "index": _index,
    "default": _default,
    "quote": lambda value: _quote(_format_result(value)),
    "squote": lambda value: f"'{_format_result(value)}'",
    "toString": _format_result,
    "lower": lambda value: _require_str(value).lower(),
    "upper": lambda value: _require_str(value).upper(),
    "trim": lambda value: _require_str(value).strip(),
    "trimPrefix": lambda prefix, value: _require_str(value).removeprefix(_require_str(prefix)),
    "trimSuffix": lambda suffix, value: _require_str(value).removesuffix(_require_str(suffix)),
    "trunc": _trunc,
    "replace": lambda old, new, value: _require_str(value).replace(
        _require_str(old), _require_str(new)
    ),
    "normalize": lambda value: sanitize_name(_require_str(value)),
    "splitList": lambda separator, value: _require_str(value).split(_require_str(separator)),
    "join": _join,
    "first": lambda values: _require_nonempty_list(values)[0],
    "last": lambda values: _require_nonempty_list(values)[-1],
}
"""The Sprig and Argo CD functions that ApplicationSets use most."""


_MAX_OUTPUT_LENGTH = 1_000_000
_FAST_TEMPLATE_TAG = re.compile(r"\{\{.*\}\}")
_GO_ACTION = re.compile(r"\{\{(-\s)?(.*?)(\s-)?\}\}", re.DOTALL)


class TemplateEvaluator(NamedTuple):
    """A template evaluator with the options of one ApplicationSet."""

    go_template: bool
    """`goTemplate`. If false, only `{{name}}` tags are replaced."""
    strict: bool = False
    """`missingkey=error`: an unknown name is an error."""

    def render_text(self, template: str, parameters: Fields) -> str:
        """Render a string. Raise ApplicationSetError if the template is unsupported."""
        if "{{" not in template:
            return template
        output = (
            _render_go_template(template, parameters, self.strict)
            if self.go_template
            else _render_fast_template(template, parameters)
        )
        if len(output) > _MAX_OUTPUT_LENGTH:
            raise ApplicationSetError("a template grows beyond a million characters")
        return output

    def render_value(self, template: object, parameters: Fields, depth: int = 0) -> object:
        """Apply `render_text` to every string in a value, including keys."""
        if depth > _MAX_DEPTH:
            raise ApplicationSetError("a template is nested more than 100 levels deep")
        if isinstance(template, str):
            return self.render_text(template, parameters)
        if isinstance(template, Mapping):
            return {
                self.render_text(key, parameters): self.render_value(item, parameters, depth + 1)
                for key, item in template.items()
            }
        if isinstance(template, list):
            return [self.render_value(item, parameters, depth + 1) for item in template]
        return template


def _render_fast_template(template: str, parameters: Fields) -> str:
    """Replace `{{name}}` tags, keeping unknown ones (applicationset/utils Render.Replace)."""
    if not _FAST_TEMPLATE_TAG.search(template):
        return template
    parts = []
    position = 0
    while (start := template.find("{{", position)) >= 0:
        end = template.find("}}", start + 2)
        if end < 0:
            raise ApplicationSetError("a template lacks its closing '}}'")
        name = template[start + 2 : end].strip()
        value = parameters.get(name) if name else None
        tag = template[start : end + 2]
        parts += [template[position:start], value if isinstance(value, str) else tag]
        position = end + 2
    return "".join([*parts, template[position:]])


def _render_go_template(template: str, parameters: Fields, strict: bool) -> str:
    parts = []
    position = 0
    trim = False
    for action in _GO_ACTION.finditer(template):
        before = template[position : action.start()]
        before = before.lstrip() if trim else before
        parts.append(before.rstrip() if action[1] else before)
        expression = action[2].strip()
        if not (expression.startswith("/*") and expression.endswith("*/")):
            parts.append(_evaluate_expression(expression, parameters, strict=strict))
        trim = action[3] is not None
        position = action.end()
    rest = template[position:]
    if "{{" in rest:
        raise ApplicationSetError("a template lacks its closing '}}'")
    return "".join([*parts, rest.lstrip() if trim else rest])
