"""The values that the templates of a chart can read, in any branch.

A render shows only what the executed branches read, so it cannot tell a misplaced key from one of
a disabled component. This module runs the templates on keys instead of values, and takes every
branch. An expression evaluates to the set of keys that it may come from:

    {{ range .Values.workers }}                 the dot is workers.*
      {{ include "pod" (dict "worker" .) }}     the dot of "pod" is {worker: workers.*}
    {{ end }}
    {{ define "pod" }}
      {{ .worker.resources | toYaml }}          workers.*.resources is written, with all below it
    {{ end }}

The result is an estimate: it loses track of a mapping that a named template modifies, for example.
Renders must therefore confirm that a key is unread, or that it controls a field.
"""

from __future__ import annotations

from collections import ChainMap
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache
from itertools import chain
from typing import TypeAlias

from qoslint.core.span import FieldPath, get_at_path, walk_fields
from qoslint.render.helm.charts import ChartTree
from qoslint.render.helm.resource_settings import find_block
from qoslint.render.helm.scopes import iter_scopes
from qoslint.render.helm.templates.syntax import (
    DOT,
    Action,
    Call,
    Expression,
    Reference,
    Template,
    Text,
    parse_template,
)
from qoslint.render.helm.values import HelmValues

ANY = "*"
"""Stands for a name that is computed, and for any list index."""
_MAX_STEPS = 3_000_000
_MAX_SEARCH_STEPS = 500_000
_MAX_KEY_LENGTH = 16

_OPAQUE_FUNCTIONS = frozenset(
    {
        *("eq", "ne", "lt", "le", "gt", "ge", "not", "empty", "has", "contains", "deepEqual"),
        *("kindIs", "kindOf", "typeIs", "typeOf", "len", "keys", "fail"),
        *("sha1sum", "sha256sum", "sha512sum", "adler32sum"),
    }
)
"""The functions whose result contains nothing of their arguments."""
_CHOICE_FUNCTIONS = frozenset({"default", "coalesce", "ternary", "or", "and", "required"})
"""The functions that return one of their arguments unchanged."""
_MUTATING_FUNCTIONS = frozenset(
    {"set", "merge", "mergeOverwrite", "mustMerge", "mustMergeOverwrite"}
)

_Key: TypeAlias = tuple[str, ...]


@dataclass(frozen=True, slots=True, eq=False)
class _Entry:
    """An entry of a mapping or list that a template builds."""

    name: str
    value: _Value


# Equal entries are one object, because comparing nested ones by content can take exponential time.
_create_entry = lru_cache(maxsize=100_000)(_Entry)

_Value: TypeAlias = frozenset[_Key | _Entry | str]
"""All that an expression may be: values keys, entries of a mapping, and string constants."""
_Variables: TypeAlias = ChainMap[str, _Value]
_NOTHING: _Value = frozenset()
_COMPUTED: _Value = frozenset([ANY])


class _TooComplexError(Exception):
    """The templates take too many steps to follow."""


class ValueReads:
    """The keys that templates read, as patterns in which a step can be `ANY`."""

    def __init__(self, named: Collection[_Key], written: Collection[_Key]) -> None:
        """Index the patterns."""
        self.named = named
        """The keys that an expression evaluates, if only in a condition or to get to a child."""
        self._written = written
        """The keys that reach the output, with everything below them."""
        self._children: dict[_Key, set[str]] = {}
        for key in named:
            for end, name in enumerate(key):
                self._children.setdefault(key[:end], set()).add(name)

    def has_setting(self, key: FieldPath) -> bool:
        """Return whether a setting can affect the output, if only by the presence of its block."""
        matches = list(self._iter_matches(key))
        if any(item in self._written for item in matches):
            return True
        depth = self.count_named_steps(key)
        is_entered = any(len(item) == depth and item in self._children for item in matches)
        return depth == len(key) or (depth >= len(find_block(key)) and not is_entered)

    def count_named_steps(self, key: FieldPath) -> int:
        """Return the length of the longest prefix of `key` that a template evaluates."""
        return max((len(item) for item in self._iter_matches(key) if item in self.named), default=0)

    def iter_unset_keys(self, merged: HelmValues) -> Iterator[FieldPath]:
        """Yield the keys that templates evaluate, but that are missing or null in `merged`.

        The search stops early if a chart has too many keys and patterns.
        """
        pending: list[tuple[FieldPath, object, list[_Key]]] = [((), merged, [()])]
        budget = _MAX_SEARCH_STEPS
        while pending and budget > 0:
            key, value, patterns = pending.pop()
            if value is None:
                yield key
            elif not isinstance(value, dict | list):
                continue
            names = [name for item in patterns for name in self._children.get(item, ())]
            steps: list[str | int] = [] if isinstance(value, list) else sorted({*names} - {ANY})
            if ANY in names and isinstance(value, dict | list):
                steps += value if isinstance(value, dict) else range(len(value))
            budget -= len(names) + len(steps) * len(patterns)
            for step in reversed(dict.fromkeys(steps if budget > 0 else ())):
                matches = [(*item, name) for item in patterns for name in (str(step), ANY)]
                named = [item for item in matches if item[-1] in self._children.get(item[:-1], ())]
                pending.append(((*key, step), get_at_path(value, (step,)), named))

    def _iter_matches(self, key: FieldPath) -> Iterator[_Key]:
        """Yield the patterns that may match `key` or one of its ancestors."""
        patterns: list[_Key] = [()]
        for step in key:
            parents = [item for item in patterns if item in self._children]
            patterns = [(*item, name) for item in parents for name in {str(step), ANY}]
            yield from patterns


def trace_reads(tree: ChartTree, merged: HelmValues) -> ValueReads | None:
    """Return the keys that a chart and its subcharts read, relative to the release's values.

    Return None if the analysis exceeds its limits.
    """
    scopes = tuple(
        (tuple(map(str, prefix)), tuple(_iter_entry_points(node)))
        for prefix, node in iter_scopes(tree)
    )
    return _trace_scopes(scopes, frozenset(_iter_snippets(merged)))


@lru_cache(maxsize=16)  # The releases of a chart share its templates.
def _trace_scopes(
    scopes: tuple[tuple[_Key, tuple[bytes, ...]], ...], snippets: frozenset[str]
) -> ValueReads | None:
    texts = {prefix: [file.decode(errors="replace") for file in files] for prefix, files in scopes}
    try:
        tracer = _Tracer(chain.from_iterable(texts.values()))
        for prefix, own_texts in texts.items():
            context = _build_context(prefix, texts)
            for text in (*own_texts, *sorted(snippets)):
                tracer.write(tracer.run(parse_template(text), context))
    except (RecursionError, _TooComplexError):
        return None
    return ValueReads(_normalize(tracer.named, texts), _normalize(tracer.written, texts))


def _iter_entry_points(node: ChartTree) -> Iterator[bytes]:
    """Yield the templates that become manifests, and the other files that `tpl` may evaluate."""
    for name, content in node.files.items():
        if name.startswith("templates/"):
            is_entry_point = not name.endswith("NOTES.txt")
        else:
            is_entry_point = b".Values" in content and not name.endswith((".md", "values.yaml"))
        if is_entry_point:
            yield content


def _iter_snippets(merged: HelmValues) -> Iterator[str]:
    """Yield the values that are templates themselves, which the chart may pass to `tpl`."""
    for _, value in walk_fields(merged):
        if isinstance(value, str) and "{{" in value and (".Values" in value or "include" in value):
            yield value


def _build_context(prefix: _Key, scopes: Collection[_Key]) -> _Value:
    children = (scope for scope in scopes if scope and scope[:-1] == prefix)
    subcharts = frozenset(_Entry(child[-1], _build_context(child, scopes)) for child in children)
    return frozenset([_Entry("Values", frozenset([prefix])), _Entry("Subcharts", subcharts)])


def _normalize(keys: Iterable[_Key], scopes: Collection[_Key]) -> set[_Key]:
    """Add the global values that subcharts inherit, and drop the keys that would match anything.

    Helpers that look up a computed key, or copy all values, say nothing about any one of them.
    """
    result = set()
    for key in keys:
        depth = max(end for end in range(len(key) + 1) if key[:end] in scopes)
        if set(key[depth:]) <= {ANY}:
            continue
        result.add(key)
        if key[depth] == "global":
            result.update((*key[:end], *key[depth:]) for end in range(depth))
    return result


class _Tracer:
    """An interpreter of templates that records the keys that they read."""

    def __init__(self, texts: Iterable[str]) -> None:
        self.named: set[_Key] = set()
        self.written: set[_Key] = set()
        self._definitions: dict[str, list[Template]] = {}
        self._results: dict[tuple[str, _Value], _Value] = {}
        self._active: set[str] = set()
        self._steps = 0
        for text in texts:
            for name, template in parse_template(text).definitions.items():
                self._definitions.setdefault(name, []).append(template)

    def run(self, template: Template, dot: _Value) -> _Value:
        """Return the output of a template, which a caller can parse again with `fromYaml`."""
        output = self._run_actions(template.actions, ChainMap({DOT: dot, "$": dot}))
        if not template.has_text:
            return output
        self.write(output)  # The text gives the output a structure that is not followed.
        return _COMPUTED

    def write(self, value: _Value) -> None:
        """Record that a value reaches the output."""
        self._spend(len(value))
        for item in value:
            if isinstance(item, tuple):
                self.written.add(item)
            elif isinstance(item, _Entry):
                self.write(item.value)

    def _spend(self, steps: int) -> None:
        self._steps += steps + 1
        if self._steps > _MAX_STEPS:
            raise _TooComplexError

    def _run_actions(self, actions: Iterable[Action], variables: _Variables) -> _Value:
        return _NOTHING.union(*[self._run_action(action, variables) for action in actions])

    def _run_action(self, action: Action, variables: _Variables) -> _Value:
        value = self._evaluate(action.expression, variables)
        self._spend(len(value))
        if not action.keyword and not action.variables:
            return value
        scope = variables.new_child() if action.keyword else variables
        if action.keyword == "range":
            value = self._select(value, _COMPUTED)
        # Of two variables, the first takes the index.
        for name, item in zip(reversed(action.variables), (value, _COMPUTED), strict=False):
            if action.is_reassignment:
                _extend_variable(scope, name, item)
            else:
                scope[name] = item
        if not action.keyword:
            if action.variables == ("$_",) and _is_hidden_mutation(action.expression):
                self.write(value)
            return _NOTHING
        inner = scope.new_child({} if action.keyword == "if" else {DOT: value})
        return self._run_actions(action.body, inner) | self._run_actions(action.otherwise, scope)

    def _evaluate(self, expression: Expression, variables: _Variables) -> _Value:
        if isinstance(expression, Text):
            return frozenset([expression.value])
        if isinstance(expression, Call):
            arguments = [self._evaluate(item, variables) for item in expression.arguments]
            self._spend(sum(map(len, arguments)))
            result = self._call(expression.function, arguments)
            self._spend(len(result))
            if name := _get_mutated_variable(expression):
                _extend_variable(variables, name, result)
            return result
        base = expression.base
        if isinstance(base, str):
            value = variables.get(base, _NOTHING)
        else:
            value = self._evaluate(base, variables)
        return self._descend(value, (frozenset([step]) for step in expression.steps))

    def _call(self, function: str, arguments: Sequence[_Value]) -> _Value:
        match function, arguments:
            case "include", [names, *rest]:
                dot = _NOTHING.union(*rest)
                return _NOTHING.union(*[self._include(name, dot) for name in _list_names(names)])
            case "index" | "get", [container, *steps]:
                return self._descend(container, steps)
            case "dig", [*steps, default, container]:
                return self._descend(container, steps) | default
            case "hasKey", [container, names]:
                self._select(container, names)
                return _NOTHING
            case "pluck", [names, *containers]:
                return _build_entries(_COMPUTED, self._select(_NOTHING.union(*containers), names))
            case "first" | "last" | "mustFirst" | "mustLast", [items]:
                return self._select(items, _COMPUTED)
            case "dict", _:
                return _NOTHING.union(*map(_build_entries, arguments[::2], arguments[1::2]))
            case "list" | "tuple", _:
                return _build_entries(_COMPUTED, _NOTHING.union(*arguments))
            case "set", [container, names, value]:
                return container | _build_entries(names, value)
            case "append" | "prepend" | "mustAppend" | "mustPrepend", [items, value]:
                return items | _build_entries(_COMPUTED, value)
            case "tpl", [text, dot]:
                literals = (item for item in text if isinstance(item, str) and "{{" in item)
                return text.union(
                    _COMPUTED, *(self.run(parse_template(item), dot) for item in literals)
                )
        if function in _OPAQUE_FUNCTIONS:
            return _COMPUTED
        result = _NOTHING.union(*arguments)
        if function in _CHOICE_FUNCTIONS:
            return result
        return _COMPUTED.union(item for item in result if not isinstance(item, str))

    def _include(self, name: str, dot: _Value) -> _Value:
        if name not in self._definitions or name in self._active:
            return dot | _COMPUTED  # It may write any part of its argument.
        if (name, dot) not in self._results:
            self._active.add(name)
            outputs = [self.run(template, dot) for template in self._definitions[name]]
            self._active.remove(name)
            self._results[name, dot] = _NOTHING.union(*outputs)
        return self._results[name, dot]

    def _descend(self, value: _Value, steps: Iterable[_Value]) -> _Value:
        for names in steps:
            value = self._select(value, names)
        return value

    def _select(self, container: _Value, names: _Value) -> _Value:
        """Return the entries of a mapping or list that have one of the names."""
        wanted = _list_names(names)
        self._spend(len(container) * len(wanted))
        result: set[_Key | _Entry | str] = set()
        for item in container:
            if isinstance(item, str):
                result.add(ANY)
            elif isinstance(item, _Entry):
                if item.name in (ANY, *wanted) or ANY in wanted:
                    result.update(item.value)
            elif len(item) < _MAX_KEY_LENGTH:
                children = [(*item, name) for name in wanted]
                self.named.update(children)
                result.update(children)
        return frozenset(result)


def _list_names(value: _Value) -> list[str]:
    """Return the strings that a value may be, or only `ANY` if it is not a constant."""
    names = sorted(item for item in value if isinstance(item, str))
    return names if names and len(names) == len(value) and ANY not in names else [ANY]


def _build_entries(names: _Value, value: _Value) -> _Value:
    return frozenset(_create_entry(name, value) for name in _list_names(names))


def _extend_variable(variables: _Variables, name: str, value: _Value) -> None:
    """Keep the old value too, because the assignment may be in a branch that is not taken."""
    scope = next((scope for scope in variables.maps if name in scope), variables.maps[0])
    scope[name] = scope.get(name, _NOTHING) | value


def _get_mutated_variable(call: Call) -> str:
    match call.arguments:
        case Reference(str(name), ()), *_ if call.function in _MUTATING_FUNCTIONS:
            return name
    return ""


def _is_hidden_mutation(expression: Expression) -> bool:
    """Return whether a call changes a mapping that other templates may read by another name."""
    if not isinstance(expression, Call) or expression.function not in _MUTATING_FUNCTIONS:
        return False
    return _get_mutated_variable(expression) in ("", DOT, "$")
