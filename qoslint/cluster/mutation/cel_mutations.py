"""The fields that the CEL expressions of a mutating policy write.

The expressions are not evaluated. The path of a JSON patch is read as far as it is literal, and
may lead anywhere unless that part rules out containers, resources and priority:

    JSONPatch{path: "/spec/containers/" + string(i) + "/image", ...}      no effect assumed
    JSONPatch{path: "/metadata/labels/" + variables.key, ...}             no effect assumed
    JSONPatch{path: "/spec/initContainers/-", ...}                        adds containers
    JSONPatch{path: "/spec/containers/0" + params.field, ...}             changes the pod
    Object{spec: Object.spec{priorityClassName: params.name}}             changes the pod
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence

from qoslint.cluster.mutation.mutations import RELEVANT_FIELDS, MutationEffect, is_relevant_path
from qoslint.core.fields import Fields, get_str, iter_mappings

_COMPUTED = "\0"
"""Stands for a part of a path that only evaluation would give."""
_TOKEN = re.compile(r"""//.*|"(?>(?:[^"\\]|\\.)*)"?|'(?>(?:[^'\\]|\\.)*)'?|[\w.]++|\S""")
_FORMAT_CLAUSE = re.compile(r"%[.\d]*[a-zA-Z]")
_MAX_PATCHES = 200
_MAX_STRING_LENGTH = 1000
_MAX_PATH_TOKENS = 200
_MAX_STEPS = 200
"""The limit on the operands and variables that are followed for one path."""

_STEP_TO_SETTING = re.compile(
    r"|spec|template|jobTemplate|(?:initC|c)ontainers|-|\d+|restartPolicy|requests|limits"
    r"|cpu|memory|ephemeral-storage|hugepages-.*|.*~1.*"
)
"""Matches each step, apart from `RELEVANT_FIELDS`, that the path of a setting can have."""
_NEW_CONTAINER = re.compile(r".*/(?:initC|c)ontainers(?:/-|/\d+)?", re.DOTALL)

_INITIALIZED_FIELD = re.compile(r"[{,]\??(\w++):")
_CONTAINER_LITERAL = re.compile(r"[cC]ontainers:\[")
_EXISTING_NAME = re.compile(r"\bname:object\.spec\.")
_COPIED_PARAMETER = re.compile(r"[{,]\??(?:spec|template|(?:initC|c)ontainers):params\.[\w.]++[,}]")

_Tokens = Sequence[str]


def detect_cel_effect(spec: Fields) -> MutationEffect:
    """Return the effect that the `mutations` and `variables` of a policy's spec may have."""
    variables = {
        f"variables.{get_str(item, 'name')}": _tokenize(get_str(item, "expression"))
        for item in iter_mappings(spec.get("variables"))
    }
    tokens = [token for expression in variables.values() for token in expression]
    for mutation in iter_mappings(spec.get("mutations")):
        tokens += _tokenize(get_str(mutation, "applyConfiguration", "expression"))
        patches = _tokenize(get_str(mutation, "jsonPatch", "expression"))
        tokens += patches
        if patches not in ([], ["[", "]"]) and "JSONPatch" not in tokens:
            return MutationEffect.RESOURCES  # The patches come from elsewhere.
    if tokens.count("JSONPatch") > _MAX_PATCHES:
        return MutationEffect.RESOURCES

    effects = {_detect_field_effect(tokens), *_iter_patch_effects(tokens, variables)}
    for effect in (MutationEffect.RESOURCES, MutationEffect.CONTAINERS):
        if effect in effects:
            return effect
    return MutationEffect.ASSUMED_NONE


def _tokenize(expression: str) -> list[str]:
    return [token for token in _TOKEN.findall(expression) if not token.startswith("//")]


def _is_string(token: str) -> bool:
    return token.startswith(('"', "'"))


def _detect_field_effect(tokens: _Tokens) -> MutationEffect:
    """Return the effect of the fields that object literals initialize."""
    code = "".join(token for token in tokens if not _is_string(token))
    fields = set(_INITIALIZED_FIELD.findall(code))
    if fields & RELEVANT_FIELDS or _COPIED_PARAMETER.search(code):
        return MutationEffect.RESOURCES
    # A list of containers is merged by name, and a new container needs an image.
    if _CONTAINER_LITERAL.search(code) and "image" in fields and not _EXISTING_NAME.search(code):
        return MutationEffect.CONTAINERS
    return MutationEffect.ASSUMED_NONE


def _iter_patch_effects(
    tokens: _Tokens, variables: Mapping[str, _Tokens]
) -> Iterator[MutationEffect]:
    for fields in _iter_patches(tokens):
        operation = "".join(fields.get("op", ["add"])).strip("\"'")
        written = {"test": (), "move": ("path", "from")}.get(operation, ("path",))
        for name in written:
            for path in _PathReader(variables).expand(fields.get(name, ())):
                if operation == "add" and _NEW_CONTAINER.fullmatch(path):
                    yield MutationEffect.CONTAINERS
                elif _may_reach_setting(path):
                    yield MutationEffect.RESOURCES


def _iter_patches(tokens: _Tokens) -> Iterator[dict[str, _Tokens]]:
    """Yield the expression of each field of each `JSONPatch{...}`, cut off if it is very long."""
    openings: list[list[int] | None] = []  # For each open patch, where its fields start.
    for index, token in enumerate(tokens):
        if token in ("(", "[", "{"):
            openings.append([index + 1] if tokens[index - 1] == "JSONPatch" else None)
        elif token == "," and openings and openings[-1]:
            openings[-1].append(index + 1)
        elif token in (")", "]", "}") and openings and (starts := openings.pop()):
            ends = (*starts[1:], index + 1)
            yield {
                tokens[start]: tokens[start + 2 : min(end - 1, start + 3 + _MAX_PATH_TOKENS)]
                for start, end in zip(starts, ends, strict=True)
            }


class _PathReader:
    """A reader of the texts that a CEL expression can give, with `_COMPUTED` for unknown parts."""

    def __init__(self, variables: Mapping[str, _Tokens]) -> None:
        self._variables = variables
        self._steps = 0

    def expand(self, tokens: _Tokens) -> list[str]:
        self._steps += 1
        if not tokens or len(tokens) > _MAX_PATH_TOKENS or self._steps > _MAX_STEPS:
            return [_COMPUTED]
        if len(branches := _split(tokens, ":")) > 1:
            # Each `?` follows a condition, which does not matter: any branch may be taken.
            results = [_split(item, "?")[-1] for item in branches]
            return [text for result in results for text in self.expand(result)]
        if len(operands := _split(tokens, "+")) > 1:
            texts = [""]
            for suffixes in map(self.expand, operands):
                if len(texts) * len(suffixes) > _MAX_STEPS:
                    suffixes = [_COMPUTED]
                texts = [text + suffix for text in texts for suffix in suffixes]
            return texts
        first, *rest = tokens
        if first == "(" and rest[-1:] == [")"]:
            return self.expand(rest[:-1])
        if _is_string(first) and (not rest or rest[0] == ".format"):
            text = _COMPUTED if "\\" in first or len(first) > _MAX_STRING_LENGTH else first[1:-1]
            return [_FORMAT_CLAUSE.sub(_COMPUTED, text) if rest else text]
        return [_COMPUTED] if rest else self.expand(self._variables.get(first, ()))


def _split(tokens: _Tokens, separator: str) -> list[list[str]]:
    """Split an expression at each separator that is not in brackets."""
    parts: list[list[str]] = [[]]
    depth = 0
    for token in tokens:
        depth += (token in ("(", "[", "{")) - (token in (")", "]", "}"))
        if token == separator and not depth:
            parts.append([])
        else:
            parts[-1].append(token)
    return parts


def _may_reach_setting(path: str) -> bool:
    """Return whether a path may lead to containers, resources or priority."""
    steps = path.removeprefix("/").split("/")
    if _COMPUTED not in path:
        return not path or is_relevant_path(tuple(steps))
    for step in steps:
        if step in RELEVANT_FIELDS:
            return True
        if _COMPUTED not in step and not _STEP_TO_SETTING.fullmatch(step):
            return False
    return True
