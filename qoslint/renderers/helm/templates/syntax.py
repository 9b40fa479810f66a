"""The syntax tree of a Go template, as far as it decides where values flow.

A pipeline becomes nested calls: `.a | default .b` is `Call("default", (.b, .a))`. Syntax errors are
left for Helm to report.
"""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import lru_cache
from typing import TypeAlias

_ACTION = re.compile(
    r"\{\{(?:-\s)?\s*/\*.*?\*/\s*-?\}\}"
    r"|\{\{(?:[^\"`'}]|\"(?:\\.|[^\"\\])*\"|`[^`]*`|'(?:\\.|[^'\\])*'|\}(?!\}))*\}\}",
    re.DOTALL,
)
_TOKEN = re.compile(
    r"""
    "(?>(?:[^"\\]++|\\.)*)" | `[^`]*+` | '(?>(?:[^'\\]++|\\.)*)'
    | \) (?:\.\w++)*
    | \$\w*+ (?:\.\w++)*
    | (?:\.\w++)+
    | \w[\w.]*+
    | := | [.(|=,]
    """,
    re.VERBOSE,
)
_COMMENT = re.compile(r"\{\{-?\s*/\*")
_FIELD_NAME = re.compile(r"[ -]*+([\w.-]++):")
_BLOCK_KEYWORDS = ("if", "with", "range", "define", "block")
DOT = "."


@dataclass(frozen=True, slots=True)
class Reference:
    """A chain of field names that starts at the dot, a variable or an expression."""

    base: str | Expression
    steps: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Call:
    """A function call. Numbers and other constants are calls without arguments."""

    function: str
    arguments: tuple[Expression, ...] = ()


@dataclass(frozen=True, slots=True)
class Text:
    """A string constant."""

    value: str


Expression: TypeAlias = Reference | Call | Text


@dataclass(slots=True)
class Action:
    """A `{{ ... }}` action, with the actions up to its `else` and its `end`."""

    keyword: str
    """`if`, `with`, `range`, `define` or `block`; "" for an expression."""
    expression: Expression
    variables: tuple[str, ...] = ()
    is_reassignment: bool = False
    """Whether the variables are set with `=` rather than declared with `:=`."""
    body: list[Action] = field(default_factory=list)
    otherwise: list[Action] = field(default_factory=list)
    lines: range = range(0)
    """The 1-based numbers of the lines between its braces."""
    field_name: str = ""
    """The literal YAML key that starts its line, if there is one."""
    is_hyphenated: bool = False
    """Whether a hyphen joins it to other text, as in `web-{{ .Values.env }}`."""


@dataclass(slots=True)
class Template:
    """The actions of a file or a named template."""

    actions: list[Action] = field(default_factory=list)
    has_text: bool = False
    """Whether it writes anything besides the results of its actions."""
    definitions: dict[str, Template] = field(default_factory=dict)


@lru_cache(maxsize=2048)  # The releases of a chart share its templates.
def parse_template(text: str) -> Template:
    """Parse a template. Do not mutate the result. Raise RecursionError if it is nested deeply."""
    file = Template()
    # For each open block: the list that takes its actions, their template, and the block itself.
    stack: list[tuple[list[Action], Template, Action | None]] = [(file.actions, file, None)]
    position, line, field_name = 0, 1, ""
    for start, end in find_actions(text):
        actions, template, block = stack[-1]
        before = text[position:start]
        template.has_text |= bool(before.strip())
        if "\n" in before or not position:
            match = _FIELD_NAME.match(before, before.rfind("\n") + 1)
            field_name = match[1] if match else ""
        first_line = line + before.count("\n")
        position, line = end, first_line + text.count("\n", start, end)
        tokens = deque(() if _COMMENT.match(text, start) else _TOKEN.findall(text, start, end))
        if not tokens:
            continue
        closing = tokens.popleft() if tokens[0] in ("else", "end") else ""
        if closing and block is not None:
            stack.pop()
            if closing == "else" and not tokens:
                stack.append((block.otherwise, template, block))
        if closing and (block is None or not tokens):
            continue

        action = _parse_action(tokens)
        action.lines, action.field_name = range(first_line, line + 1), field_name
        action.is_hyphenated = before.endswith("-") or text.startswith("-", end)
        if closing and block is not None:  # `else if` shares the `end`.
            block.otherwise.append(action)
            stack.append((action.body, template, action))
        elif action.keyword == "define" and isinstance(action.expression, Text):
            named = file.definitions[action.expression.value] = Template()
            stack.append((named.actions, named, action))
        else:
            actions.append(action)
            if action.keyword:
                stack.append((action.body, template, action))
    return file


def walk_expression(expression: Expression) -> Iterator[Expression]:
    """Yield an expression and all of its parts."""
    pending = [expression]
    while pending:
        part = pending.pop()
        yield part
        if isinstance(part, Call):
            pending += part.arguments
        elif isinstance(part, Reference) and not isinstance(part.base, str):
            pending.append(part.base)


def find_actions(text: str) -> Iterator[tuple[int, int]]:
    """Yield the start and end offsets of each `{{ ... }}` action."""
    offset = text.find("{{")
    while offset >= 0:
        match = _ACTION.match(text, offset)
        if match is None:
            return
        yield match.span()
        offset = text.find("{{", match.end())


def _parse_action(tokens: deque[str]) -> Action:
    if tokens[0] == "template" and len(tokens) > 1:  # Its argument is a whole pipeline.
        tokens.popleft()
        return Action("", Call("include", (_parse_operand(tokens), _parse_pipeline(tokens))))
    keyword = tokens.popleft() if tokens[0] in _BLOCK_KEYWORDS else ""
    variables, operator = [], ","
    while operator == "," and len(tokens) > 1 and tokens[1] in (",", ":=", "="):
        variables.append(tokens.popleft())
        operator = tokens.popleft()
    return Action(keyword, _parse_pipeline(tokens), tuple(variables), operator == "=")


def _parse_pipeline(tokens: deque[str]) -> Expression:
    """Consume the tokens up to a closing parenthesis."""
    result = _parse_command(tokens, ())
    while tokens and tokens[0] == "|":
        tokens.popleft()
        result = _parse_command(tokens, (result,))
    return result


def _parse_command(tokens: deque[str], piped: tuple[Expression, ...]) -> Expression:
    function = tokens.popleft() if tokens and tokens[0][0].isalpha() else ""
    operands = []
    while tokens and tokens[0][0] not in "|)":
        operands.append(_parse_operand(tokens))
    if not function and len(operands) == 1 and not piped:
        return operands[0]
    return Call(function, (*operands, *piped))


def _parse_operand(tokens: deque[str]) -> Expression:
    token = tokens.popleft()
    if token == "(":
        inner = _parse_pipeline(tokens)
        steps = tokens.popleft().split(".")[1:] if tokens else ()
        return Reference(inner, tuple(steps)) if steps else inner
    if token[0] in '"`':
        return Text(token[1:-1])
    if token[0] in "$.":
        base, *names = token.split(".")
        return Reference(base or DOT, tuple(filter(None, names)))
    return Call(token)
