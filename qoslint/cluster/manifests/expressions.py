"""The template language of operator models, documented in `docs/reference/operators.md`.

A template is JSON in which a string that starts with `=` is an expression. Expressions use a subset
of Python's syntax and are interpreted here, never executed. Every value keeps the path of the field
that it came from, so that a finding about a pod can point into the custom resource:

    custom resource    spec: {driver: {memory: 2g}}
    template           {memory: "=jvmquantity(spec.driver.memory)"}
    result             {memory: 2048Mi}, whose origin is `spec.driver.memory`

Templates can come from a pull request, so every operation spends steps from a fixed budget.
"""

from __future__ import annotations

import ast
import functools
import inspect
import operator
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Set
from contextlib import suppress
from itertools import pairwise
from typing import Any, NamedTuple, TypeAlias

from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.manifests.placeholders import has_placeholder
from qoslint.core.errors import format_suggestion
from qoslint.core.schema import Json, SchemaProblem
from qoslint.core.span import FieldPath
from qoslint.k8s.api.pod import EPHEMERAL_STORAGE, MEMORY
from qoslint.k8s.api.quantity import (
    Quantity,
    QuantityError,
    quantity_from_json,
    quantity_from_nanos,
)
from qoslint.renderers.parsing import name_values_kind
from qoslint.source.document import load_yaml_cached
from qoslint.source.syntax.loader import YamlError

_MAX_STEPS = 200_000
_MAX_TEXT_LENGTH = 1000
_MAX_NUMBER = 2**63
_JVM_SIZE = re.compile(r"([0-9]{1,18})(b|[kmgtp]b?|)")


class Value(NamedTuple):
    """A JSON value and its path in the custom resource, if it has one.

    The items of a computed list or mapping are themselves Values.
    """

    data: Json = None
    path: FieldPath | None = None
    embedded: tuple[FieldPath, FieldPath] | None = None
    """For a value parsed from a string field: the field's path, and the path within the string."""

    def get(self, key: str | int) -> Value:
        """Return a mapping entry or list item, whose data is None if it is unset."""
        if isinstance(key, int):
            items = self.expect(list, "a list") or ()
            child = items[key] if 0 <= key < len(items) else None
        else:
            child = (self.expect(dict, "a mapping") or {}).get(key)
        if isinstance(child, Value):
            return child
        if self.embedded:
            return Value(child, embedded=(self.embedded[0], (*self.embedded[1], key)))
        return Value(child, None if self.path is None else (*self.path, key))

    def expect(self, expected: type, description: str) -> Json:
        """Return the data, or raise ModelError if it is set and has another type."""
        if self.data is not None and not isinstance(self.data, expected):
            raise ModelError(f"must be {description}", self)
        return self.data

    def to_number(self) -> float:
        """Return the data as a number, or raise ModelError."""
        try:
            number = float(self.data)
        except (TypeError, ValueError, OverflowError):
            number = _MAX_NUMBER
        if isinstance(self.data, bool) or not abs(number) < _MAX_NUMBER:
            raise ModelError("must be a number", self)
        return int(number) if number.is_integer() else number

    def to_quantity(self) -> Quantity:
        """Return the data as a quantity, or raise ModelError. An unset or empty value is zero."""
        try:
            return quantity_from_json(0 if self.data in (None, "") else self.data)
        except QuantityError as error:
            raise ModelError("must be a quantity", self) from error

    def to_text(self) -> str:
        """Return a scalar as text, or raise ModelError. An unset value is empty."""
        if isinstance(self.data, dict | list):
            raise ModelError("must be a string", self)
        return "" if self.data is None else str(self.data)


_UNSET = Value()


class ModelError(Exception):
    """A value that a template cannot use. `problem` is a clause such as `must be a list`."""

    def __init__(self, problem: str, value: Value) -> None:
        """Record the problem and the value that has it."""
        super().__init__(problem)
        self.problem, self.value = problem, value


class JvmSizeError(ModelError):
    """A value that is not a size in the syntax of the JVM."""


class Scope:
    """Variables, which are evaluated on first use. They may refer to each other."""

    __slots__ = ("parent", "templates", "values")

    def __init__(self, templates: Mapping[str, Json], parent: Scope | None = None) -> None:
        """Define a variable for each template. They hide those of `parent` with the same name."""
        self.templates = templates
        self.parent = parent
        self.values: dict[str, Value] = {}


ObjectFinder: TypeAlias = Callable[[str, str, bool], list[KubeObject]]
"""Finds other objects by kind, by text that they contain, and by whether any namespace counts."""

_ARITHMETIC: Mapping[type, Callable[[float, float], float]] = {
    ast.Add: operator.add,
    ast.Mult: operator.mul,
    ast.Gt: operator.gt,
}
_SYNTAX = (
    *_ARITHMETIC,
    *(ast.Constant, ast.Name, ast.Attribute, ast.Subscript, ast.List, ast.Call, ast.IfExp),
    *(ast.BoolOp, ast.boolop, ast.UnaryOp, ast.Not, ast.BinOp, ast.Compare, ast.Eq, ast.NotEq),
    *(ast.In, ast.ListComp, ast.comprehension, ast.JoinedStr, ast.FormattedValue, ast.expr_context),
)


class Interpreter:
    """Evaluates the templates for one custom resource in a bounded number of steps.

    All methods raise ModelError. The `call_` methods are the functions of the language.
    """

    def __init__(self, find_objects: ObjectFinder) -> None:
        """Create an interpreter that reads other objects through `find_objects`."""
        self._find_objects = find_objects
        self._found: list[KubeObject] = []
        self._steps = 0

    def get_object(self, value: Value) -> KubeObject | None:
        """Return the object that a function such as `lookup` has returned as `value`."""
        return next((obj for obj in reversed(self._found) if obj.data is value.data), None)

    def look_up(self, name: str, scope: Scope) -> Value:
        """Return the value of a variable, which is unset if no scope defines it."""
        while name not in scope.templates:
            if scope.parent is None:
                return _UNSET
            scope = scope.parent
        if name not in scope.values:
            scope.values[name] = self.render(scope.templates[name], scope)
        return scope.values[name]

    def render(self, template: Json, scope: Scope) -> Value:
        """Evaluate a template. Within a list, nested lists are spliced and unset items dropped."""
        self._spend(1)
        match template:
            case Value():
                return template
            case str() if template.startswith("="):
                return self._evaluate(_parse(template), scope)
            case list():
                return self._splice(self.render(item, scope) for item in template)
            case {"$each": source, **body}:
                return self._splice(self._render_each(self.render(source, scope), body, scope))
            case {"$if": condition, **body}:
                return self.render(body if self.render(condition, scope).data else None, scope)
            case {"$merge": list(layers)}:
                return self.call_merge(*(self.render(layer, scope) for layer in layers))
            case dict():
                return Value({key: self.render(item, scope) for key, item in template.items()})
        return Value(template)

    def _render_each(self, source: Value, body: Json, scope: Scope) -> Iterator[Value]:
        for index, item in enumerate(self.list_items(source)):
            inner = Scope({"it": item, "index": index}, scope)
            yield _locate(self.render(body, inner), item)

    def list_items(self, value: Value) -> list[Value]:
        """Return the items of a list, or none if it is unset."""
        count = len(value.expect(list, "a list") or ())
        self._spend(count)
        return [value.get(index) for index in range(count)]

    def to_json(self, value: Value, path: FieldPath, origins: dict[FieldPath, FieldPath]) -> Json:
        """Convert to JSON without unset entries, and add the source of each field to `origins`."""
        self._spend(1)
        if value.path is not None:
            origins[path] = value.path
        if isinstance(value.data, dict):
            mapping = {}
            for key in value.data:
                converted = self.to_json(value.get(key), (*path, key), origins)
                if converted is not None:
                    mapping[key] = converted
            return mapping
        if isinstance(value.data, list):
            items = enumerate(self.list_items(value))
            return [self.to_json(item, (*path, index), origins) for index, item in items]
        return value.data

    def _spend(self, steps: int) -> None:
        self._steps += steps
        if self._steps > _MAX_STEPS:
            raise ModelError("is too large to evaluate", Value(None, ("spec",)))

    def _splice(self, values: Iterable[Value]) -> Value:
        """Build a list, flattening one level of nested lists and dropping unset items."""
        items: list[Value] = []
        for value in values:
            if isinstance(value.data, list):
                items += self.list_items(value)
            else:
                items.append(value)
        return Value([item for item in items if item.data is not None])

    def _evaluate(self, node: ast.expr, scope: Scope) -> Value:
        self._spend(1)
        evaluate = functools.partial(self._evaluate, scope=scope)
        match node:
            case ast.Constant(data):
                result = Value(data)
            case ast.Name(name):
                result = self.look_up(name, scope)
            case ast.Attribute(owner, name):
                result = evaluate(owner).get(name)
            case ast.Subscript(owner, index):
                key = evaluate(index)
                result = evaluate(owner).get(key.data if type(key.data) is int else key.to_text())
            case ast.List(items):
                result = self._splice(map(evaluate, items))
            case ast.Call(ast.Name(name), arguments):
                result = getattr(self, f"call_{name}")(*map(evaluate, arguments))
            case ast.IfExp(test, body, orelse):
                result = evaluate(body if evaluate(test).data else orelse)
            case ast.ListComp(body, [ast.comprehension(ast.Name(name), source, tests)]):
                selected = []
                for item in self.list_items(evaluate(source)):
                    inner = Scope({name: item}, scope)
                    if all(self._evaluate(test, inner).data for test in tests):
                        selected.append(self._evaluate(body, inner))
                result = self._splice(selected)
            case _:
                result = self._apply_operator(node, evaluate)
        return result

    def _apply_operator(self, node: ast.expr, evaluate: Callable[[ast.expr], Value]) -> Value:
        match node:
            case ast.BoolOp(op, operands):
                head = result = evaluate(operands[0])
                for operand in operands[1:]:
                    # `and` continues after a true operand, and `or` after a false one.
                    if bool(result.data) == isinstance(op, ast.And):
                        result = evaluate(operand)
                return _locate(result, head)
            case ast.UnaryOp(_, operand):
                return Value(not evaluate(operand).data)
            case ast.BinOp(left, sign, right) | ast.Compare(left, [sign], [right]):
                return self._combine(type(sign), evaluate(left), evaluate(right))
            case ast.FormattedValue(operand):
                return evaluate(operand)
            case ast.JoinedStr(operands):
                parts = list(map(evaluate, operands))
                return _locate(Value("".join(map(Value.to_text, parts))[:_MAX_TEXT_LENGTH]), *parts)
        raise ModelError("uses unsupported syntax", Value())

    def _combine(self, sign: type, left: Value, right: Value) -> Value:
        if sign in _ARITHMETIC:
            result = _ARITHMETIC[sign](left.to_number(), right.to_number())
            return _locate(Value(result), left, right)
        # `==` and `!=` are `in` with a single option.
        options = self.list_items(right) if sign is ast.In else [right]
        matches = self.to_json(left, (), {}) in [self.to_json(item, (), {}) for item in options]
        return Value(matches != (sign is ast.NotEq))

    def call_has(self, value: Value) -> Value:
        """Return whether a field is set, even if it is empty or zero."""
        return Value(value.data is not None)

    def call_first(self, *values: Value) -> Value:
        """Return the first value that is set."""
        return _locate(next((v for v in values if v.data is not None), Value()), *values)

    def call_required(self, value: Value) -> Value:
        """Return a value that must be set."""
        if value.data is None:
            raise ModelError("is required", value)
        return value

    def call_merge(self, *layers: Value) -> Value:
        """Merge mappings by key and lists of containers by name. Later layers win."""
        return functools.reduce(self._merge_pair, layers, Value())

    def _merge_pair(self, base: Value, patch: Value) -> Value:
        self._spend(1)
        if patch.data is None:
            return _locate(base, patch)
        if base.data is None:
            return patch
        if isinstance(base.data, dict):
            keys = {**base.data, **patch.expect(dict, "a mapping")}
            merged = {key: self._merge_pair(base.get(key), patch.get(key)) for key in keys}
            return _locate(Value(merged), patch, base)
        if not isinstance(base.data, list):
            return patch
        items = self.list_items(base)
        if not all(isinstance(item.data, dict) and "name" in item.data for item in items):
            return patch
        by_name: dict[str, Value] = {}
        for item in (*items, *self.list_items(patch)):
            name = self.call_required(item.get("name")).to_text()
            by_name[name] = self._merge_pair(by_name.get(name, Value()), item)
        return Value(list(by_name.values()))

    def call_named(self, items: Value, name: Value) -> Value:
        """Return the list item with the given name."""
        expected = name.to_text()
        return next((v for v in self.list_items(items) if v.get("name").data == expected), Value())

    def call_len(self, items: Value) -> Value:
        """Return the length of a list."""
        return Value(len(items.expect(list, "a list") or ()))

    def call_keys(self, mapping: Value) -> Value:
        """Return the keys of a mapping."""
        keys = list(mapping.expect(dict, "a mapping") or ())
        self._spend(len(keys))
        return Value(keys)

    def call_startswith(self, text: Value, prefix: Value) -> Value:
        """Return whether a string has a prefix."""
        return Value(text.to_text().startswith(prefix.to_text()))

    def call_max(self, left: Value, right: Value) -> Value:
        """Return the larger number."""
        return max(left, right, key=Value.to_number)

    def call_int(self, value: Value) -> Value:
        """Truncate a number, or a string that contains one."""
        return value._replace(data=int(value.to_number()))

    def call_quantity(self, value: Value) -> Value:
        """Validate a quantity. Zero and the empty string count as unset."""
        return value if value.to_quantity().nanos else Value(None, value.path)

    def call_divide(self, amounts: Value, count: Value, minimums: Value = _UNSET) -> Value:
        """Divide a resource list, rounding down to bytes or millicores but not below `minimums`."""
        shares = {}
        for name in self.call_keys(amounts).data:
            amount = amounts.get(name)
            total = amount.to_quantity()
            # A byte or a millicore, in billionths.
            unit = 10**9 if name in (MEMORY, EPHEMERAL_STORAGE) else 10**6
            total_units = -(-total.nanos // unit)  # rounded up, like `Quantity.Value`
            nanos = total_units // max(int(count.to_number()), 1) * unit
            share, minimum = (
                quantity_from_nanos(nanos, total.format),
                minimums.get(name).to_quantity(),
            )
            shares[name] = amount._replace(data=str(minimum if minimum.nanos > nanos else share))
        return Value(shares or None, amounts.path)

    def call_mebibytes(self, value: Value, default_unit: Value = _UNSET) -> Value:
        """Convert a JVM size such as `2g` to MiB, like Spark's `JavaUtils.byteStringAsMb`."""
        match = _JVM_SIZE.fullmatch(value.to_text().strip().lower())
        if not match:
            raise JvmSizeError("must be a JVM size such as 512m or 2g", value)
        unit = match[2][:1]
        if not unit:
            unit = "b" if default_unit.data == "b" else "m"
        return value._replace(data=int(match[1]) * 1024 ** "bkmgtp".index(unit) // 2**20)

    def call_jvmquantity(self, value: Value) -> Value:
        """Return the quantity for a value that is either a JVM size with a unit or a quantity."""
        match = _JVM_SIZE.fullmatch(value.to_text().lower())
        if match and match[2]:
            return value._replace(data=f"{self.call_mebibytes(value).data}Mi")
        return self.call_quantity(value)

    def call_dnslabel(self, name: Value) -> Value:
        """Shorten a name to the 63 characters of a DNS label."""
        return name._replace(data=name.to_text()[:63].rstrip("-"))

    def call_flag(self, arguments: Value, name: Value) -> Value:
        """Return the last value of a command-line flag."""
        words: list[str] = []
        for argument in self.list_items(arguments):
            words += argument.to_text().split("=", 1)
        # In both `--flag value` and `--flag=value`, the value is now the next word.
        return Value(dict(pairwise(words)).get(name.to_text()))

    def call_yaml(self, value: Value) -> Value:
        """Parse YAML or JSON that is embedded in a string."""
        text = value.to_text()
        self._spend(len(text) // 20)
        if value.path and has_placeholder(text):
            raise ModelError("contains a placeholder", value)
        embedded = (value.path, ()) if value.path else None
        try:
            return Value(load_yaml_cached(text) if text.strip() else None, embedded=embedded)
        except YamlError as error:
            raise ModelError("must be valid YAML", value) from error

    def call_objects(self, kind: Value) -> Value:
        """Return the objects of a kind in the same namespace."""
        return self._find(kind, Value(), any_namespace=False)

    def call_search(self, kind: Value, text: Value) -> Value:
        """Return the cluster's only object of a kind whose manifest contains `text`."""
        return self._select_unique(self.list_items(self._find(kind, text, any_namespace=True)))

    def call_lookup(self, kind: Value, name: Value, anywhere: Value = _UNSET) -> Value:
        """Return the object with a kind and name, in the same namespace unless `anywhere`."""
        found = self._find(kind, name, any_namespace=bool(anywhere.data)) if name.data else _UNSET
        return self._select_by_metadata(found, name=name)

    def call_config(self, name: Value, namespace: Value = _UNSET) -> Value:
        """Return the ConfigMap with a name in the given namespace, or else in any."""
        found = self._find(Value("ConfigMap"), name, any_namespace=True)
        return self._select_by_metadata(found, name=name, namespace=namespace)

    def call_release(self, chart: Value, path: Value) -> Value:
        """Return `value`, `key` and `isComplete` for a path in the values of a chart's release."""
        kind = Value(name_values_kind(chart.to_text(), path.to_text()))
        return self._select_unique(self.list_items(self._find(kind, kind, any_namespace=True)))

    def _find(self, kind: Value, text: Value, *, any_namespace: bool) -> Value:
        self._spend(20)
        objects = self._find_objects(kind.to_text(), text.to_text(), any_namespace)
        self._found += objects
        return Value([obj.data for obj in objects])

    def _select_by_metadata(self, found: Value, **fields: Value) -> Value:
        """Return the only object with these metadata fields. An unset field matches anything."""
        matching = []
        for obj in self.list_items(found):
            metadata = obj.get("metadata")
            if all(value.data in (None, metadata.get(key).data) for key, value in fields.items()):
                matching.append(obj)
        return self._select_unique(matching)

    def _select_unique(self, found: list[Value]) -> Value:
        """Return the first object if all are equal. Rival definitions count as missing."""
        if found and all(other == found[0] for other in found[1:]):
            return found[0]
        return Value()


class FieldRecorder(Interpreter):
    """Takes every branch of a template, to find the fields that it can read."""

    def __init__(self) -> None:
        """Create a recorder that finds no other objects."""
        super().__init__(lambda *_: [])
        self.fields: set[FieldPath] = set()

    def render(self, template: Json, scope: Scope) -> Value:
        """Evaluate a template as if its `$if` held."""
        if isinstance(template, dict) and "$if" in template:
            with suppress(ModelError):
                self.render(template["$if"], scope)
            template = {key: item for key, item in template.items() if key != "$if"}
        return super().render(template, scope)

    def _evaluate(self, node: ast.expr, scope: Scope) -> Value:
        if isinstance(node, ast.IfExp | ast.BoolOp):
            for branch in node.values if isinstance(node, ast.BoolOp) else (node.body, node.orelse):
                with suppress(ModelError):
                    self._evaluate(branch, scope)
        return self._record(super()._evaluate(node, scope))

    def _merge_pair(self, base: Value, patch: Value) -> Value:
        if base.data is not None and patch.data is not None:  # One overrides the other.
            self._record(base)
            self._record(patch)
        return super()._merge_pair(base, patch)

    def call_required(self, value: Value) -> Value:
        """Accept an unset value, which the object needs only in a branch that it does not take."""
        return value

    def _record(self, value: Value) -> Value:
        if value.path:
            self.fields.add(value.path)
        return value


_FUNCTIONS: Mapping[str, Any] = {
    name.removeprefix("call_"): function
    for name, function in vars(Interpreter).items()
    if name.startswith("call_")
}


def _locate(value: Value, *sources: Value) -> Value:
    """Attribute a default or computed value to the first of `sources` that has a path."""
    for candidate in (value, *sources):
        if candidate.path:
            return value._replace(path=candidate.path)
    return value._replace(path=None)


@functools.lru_cache(maxsize=2000)
def _parse(expression: str) -> ast.expr:
    return ast.parse(f"({expression[1:]})", mode="eval").body


def validate_template(template: Json, path: FieldPath, names: Set[str]) -> Iterator[SchemaProblem]:
    """Yield the syntax errors, unknown names and invalid calls in the template at `path`."""
    if isinstance(template, str) and template.startswith("="):
        if problem := _check_expression(template, names):
            yield SchemaProblem(path, problem)
    elif isinstance(template, list):
        for index, item in enumerate(template):
            yield from validate_template(item, (*path, index), names)
    elif isinstance(template, dict):
        inner = names | {"it", "index"} if "$each" in template else names
        for key, item in template.items():
            if key.startswith("$") and key not in ("$each", "$if", "$merge"):
                yield SchemaProblem((*path, key), f"unknown directive {key!r}")
            yield from validate_template(item, (*path, key), inner)


def _check_expression(expression: str, names: Set[str]) -> str:
    if len(expression) > _MAX_TEXT_LENGTH:
        return f"expression is longer than {_MAX_TEXT_LENGTH} characters"
    try:
        nodes = list(ast.walk(_parse(expression)))
    except (SyntaxError, ValueError, RecursionError, MemoryError):
        return f"invalid expression {expression!r}"
    loops = (ast.unparse(node.target) for node in nodes if isinstance(node, ast.comprehension))
    known = sorted({*names, *_FUNCTIONS, *loops})
    for node in nodes:
        if not _is_supported(node):
            return f"unsupported syntax or function call in {expression!r}"
        if isinstance(node, ast.Name) and node.id not in known:
            return f"unknown name {node.id!r}{format_suggestion(node.id, known)}"
    return ""


def _is_supported(node: ast.AST) -> bool:
    if isinstance(node, ast.Call):
        try:
            inspect.signature(_FUNCTIONS[getattr(node.func, "id", "")]).bind(None, *node.args)
        except (KeyError, TypeError):
            return False
    if isinstance(node, ast.Constant):
        return isinstance(node.value, str | int | float | None)
    return isinstance(node, _SYNTAX)
