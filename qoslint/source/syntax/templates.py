"""Manifest templates that a script completes with envsubst, sed, Jinja, ERB, Go templates or ytt.

A template is rarely valid YAML: `{{ app }}` starts a flow mapping. The characters of each
expression are therefore moved to a private Unicode range for parsing, which keeps all positions,
and then moved back:

    labels: {app: {{ app }}}     ->   {"labels": {"app": "${app}"}}
    image: web:__TAG__           ->   {"image": "web:${TAG}"}

This works only if each expression stands for a value, so control flow is refused.
"""

from __future__ import annotations

import re

from qoslint.core.span import LineIndex
from qoslint.source.syntax.loader import LoadResult, YamlError, load_document

_TOKEN = "|".join(
    (
        r"__[A-Za-z]\w{0,100}?__",
        r"@[A-Z]\w*@",
        r"%%?[A-Z]\w+%%?",
        r"<(?!nil>)[A-Za-z][\w-]*>",  # Go prints a missing value as `<nil>`, which is a mistake.
        r"#\{[\w.:-]+\}#?",  # Octopus Deploy, and the Replace Tokens task of Azure Pipelines
        r"\$\([A-Za-z_]\w*\)",  # make and Azure Pipelines
    )
)
"""Matches the markers that a search and replace turns into values."""
# An expression cannot contain its own opening, so that matching takes linear time.
_EXPRESSION = re.compile(
    r"\$?\{\{(?:(?!\{\{).){1,999}?\}\}|\$\{[^{}\n]++\}|<%=(?:(?!<%).){1,999}?%>"
    r"|\$[A-Za-z_]\w*|\{[A-Z]\w*\}|(?<=[:-] )#@ [^\r\n]+|" + _TOKEN
)
_CONTROL_FLOW = re.compile(
    r"\{%|<%(?!=)|<#(?:if|list|assign)\b|%\{[~ ]*+(?:if|for|else|end)"
    r"|\{\{[- ]*+(?:[#^]|(?:if|else|end|range|with|define|block)\b)"
    r"|^[ \t]*+\{\{[^:\n]*\}\}[ \t\r]*$"  # A whole line can add any fields.
    r"|^[ \t-]*+#@ ?(?:if|for|def|overlay)\b|#@ template\.replace"
    r"|^(?:kind|apiVersion):[ \"']*+(?:\{\{|\$|<%|#@)",
    re.MULTILINE,
)
_COMMENT = re.compile(r"\{#[^{\n]*?#\}|\{\{[- ]*+/\*[^{\n]*?\*/[- ]*+\}\}")
_STATEMENT_LINE = re.compile(
    r"^(?:[ \t]*+\{\{(?:(?!\}\}|\{\{).){0,999}\}\})+[ \t]*+(?=\r?$)", re.MULTILINE | re.DOTALL
)
_BARE_VARIABLE = re.compile(
    rf": (?<!value: )(?<!subPathExpr: )[\"']?[a-z0-9./-]*+(?:\$[A-Z]|{_TOKEN})"
)
_YTT = re.compile(r"^#@(?: ?load\(|overlay/| (?:if|for|def) )|^ *+[\w-]++: #@ ", re.MULTILINE)
_PRIVATE_RANGE = 0xF000
_MASK = {code: _PRIVATE_RANGE + code for code in range(128)}
_UNMASK = {masked: code for code, masked in _MASK.items()}


def has_template_syntax(text: str) -> bool:
    """Return whether a text has the tags of Go templates, Jinja or FreeMarker."""
    return any(opening in text for opening in ("{{", "{%", "<#", "</#"))


def has_control_flow(text: str) -> bool:
    """Return whether a template has a condition or a loop, even in a YAML comment."""
    return _CONTROL_FLOW.search(text) is not None


def has_bare_variable(text: str) -> bool:
    """Return whether YAML has a field like `memory: $SIZE`, other than one that pods expand."""
    return _BARE_VARIABLE.search(text) is not None


def is_ytt_template(text: str) -> bool:
    """Return whether YAML has the `#@` comments that ytt evaluates."""
    return "#@" in text and _YTT.search(text) is not None


def mask_expressions(text: str) -> str:
    """Return a text of the same length in which each expression is part of a scalar."""
    text = _COMMENT.sub(lambda match: " " * len(match[0]), text)
    return _EXPRESSION.sub(lambda match: match[0].translate(_MASK), text)


def blank_statements(text: str) -> tuple[str, list[int]]:
    """Replace the lines that have only Go template actions, and return their offsets too.

    Each character becomes a line break, which keeps all offsets and suits any indentation.
    """
    offsets = [match.start() for match in _STATEMENT_LINE.finditer(text)]
    return _STATEMENT_LINE.sub(lambda match: "\n" * len(match[0]), text), offsets


def load_template(text: str, max_aliased: int) -> LoadResult:
    """Parse like `load_document`, with a placeholder for each expression.

    Raises:
        YamlError: The text has control flow, or is not YAML apart from its expressions.
    """
    if statement := _CONTROL_FLOW.search(_COMMENT.sub("", text)):
        raise YamlError("it has control flow", LineIndex(text).position(statement.start()))
    loaded = load_document(mask_expressions(text), max_aliased)
    return loaded._replace(value=_restore_expressions(loaded.value))


def _restore_expressions(value: object) -> object:
    if isinstance(value, dict):
        return {_restore_expressions(key): _restore_expressions(value[key]) for key in value}
    if isinstance(value, list):
        return [_restore_expressions(item) for item in value]
    if isinstance(value, str):
        text = value.translate(_UNMASK)
        if text != value and text.startswith("#@ "):  # An expression of ytt is the whole value.
            text = f"${{{''.join(text.removeprefix('#@').split())}}}"
        return _EXPRESSION.sub(_format_placeholder, text)
    return value


def _format_placeholder(expression: re.Match[str]) -> str:
    """Write an expression without spaces, so that a name with it can be passed to `explain`."""
    text = expression[0]
    if text.startswith(("$(", "#{")):
        text = text.strip("$#()")
    return "${" + "".join(text.strip("$_@%<=>{}- ").split()) + "}"
