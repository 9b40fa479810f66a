"""Whether templates may reach `.Files` without writing its name.

    {{ index .Values.sizes $name }}         no: the values do not hold the root object
    {{ index $ (print "Fi" "les") }}        yes: a computed key of the root object
    {{ tpl (toYaml .Values.labels) . }}     no, unless the text of the values does
    {{ tpl (b64dec .Values.script) . }}     yes: the template is in no input

`data_flow` gives an estimate, but this is an upper bound. For example, any part of the argument of
a named template may be the root object.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from enum import IntEnum

from qoslint.renderers.helm.templates.data_flow import MUTATING_FUNCTIONS, is_new_mapping
from qoslint.renderers.helm.templates.syntax import (
    DOT,
    Action,
    Call,
    Expression,
    Reference,
    Text,
    parse_template,
)

_DATA_FIELDS = frozenset({"Values", "Release", "Chart", "Capabilities", "Template", "Files"})
_VERBATIM_FUNCTIONS = frozenset({"toYaml", "toJson", "toString", "default", "indent", "nindent"})


class _Origin(IntEnum):
    INPUT = 0
    COMPUTED = 1
    ROOT = 2


class FileAccess:
    """What some templates do with the root object. Raises RecursionError for deep nesting."""

    def __init__(self, texts: Iterable[str]) -> None:
        """Follow every branch of the templates."""
        self.has_tpl = self._is_indirect = self._stores_text = False
        self._included: set[Expression] = set()
        self._defined: set[Expression] = set()
        for file in map(parse_template, texts):
            self._defined.update(map(Text, file.definitions))
            for template in (file, *file.definitions.values()):
                self._visit(template.actions, {})

    def is_indirect(self) -> bool:
        """Return whether the templates may read a file that their text does not name."""
        return self._is_indirect or (self.has_tpl and self._stores_text)

    def has_foreign_include(self) -> bool:
        """Return whether the templates may include a named template that they do not define."""
        return not self._included <= self._defined

    def _visit(self, actions: Sequence[Action], outer: dict[str, _Origin]) -> None:
        scope = dict(outer)
        for action in actions:
            origin = self._evaluate(action.expression, scope)
            self._is_indirect |= action.keyword == "range" and origin is _Origin.ROOT
            declared = dict.fromkeys(action.variables, origin)
            if action.is_reassignment:
                self._store(origin)
            elif not action.keyword:
                scope |= declared
            dot = {} if action.keyword == "if" else {DOT: origin}
            if action.keyword == "block":  # It can also be included, with any argument.
                dot = {DOT: _Origin.ROOT}
            self._visit(action.body, scope | declared | dot)
            self._visit(action.otherwise, scope | declared)

    def _store(self, origin: _Origin) -> None:
        self._is_indirect |= origin is _Origin.ROOT
        self._stores_text |= origin is _Origin.COMPUTED

    def _evaluate(self, expression: Expression, scope: dict[str, _Origin]) -> _Origin:
        match expression:
            case Text(value):
                return _Origin.COMPUTED if "{" in value or "\\" in value else _Origin.INPUT
            case Reference(base, steps):
                if not isinstance(base, str):
                    return self._evaluate(base, scope)
                origin = scope.get(base, _Origin.ROOT)
                is_data = origin is _Origin.ROOT and not _DATA_FIELDS.isdisjoint(steps)
                return _Origin.INPUT if is_data else origin
            case Call(_, arguments):
                return self._call(expression, [self._evaluate(item, scope) for item in arguments])

    def _call(self, call: Call, origins: Sequence[_Origin]) -> _Origin:
        origin = max(origins, default=_Origin.INPUT)
        match call.function, call.arguments:
            case "tpl", _:
                self.has_tpl = True
                self._is_indirect |= any(origins[:1])
            case "include", (name, *_):
                self._included.add(name)
            case "index" | "get", (_, *keys):
                return self._select(origins[0], keys)
            case "pluck" | "dig", (*keys, _):
                return self._select(origin, keys)
            case "values" | "b64dec", _:  # The JSON of the root object has the files in Base64.
                self._is_indirect |= origin is _Origin.ROOT
            case "dict", arguments:
                for key, value in zip(arguments[::2], origins[1::2], strict=False):
                    if not _is_literal(key) or key in {*map(Text, _DATA_FIELDS)}:
                        self._store(value)
            case function, (target, *_) if function in MUTATING_FUNCTIONS:
                if function == "set" or not is_new_mapping(target):
                    self._store(max(origins[1:], default=_Origin.INPUT))
        is_copy = not call.function or not origins or call.function in _VERBATIM_FUNCTIONS
        return origin if is_copy else max(origin, _Origin.COMPUTED)

    def _select(self, origin: _Origin, keys: Iterable[Expression]) -> _Origin:
        self._is_indirect |= origin is _Origin.ROOT and not all(map(_is_literal, keys))
        return origin


def _is_literal(key: Expression) -> bool:
    if isinstance(key, Text):
        return "\\" not in key.value
    return isinstance(key, Call) and key.function.isdigit()
