"""The fields that the CEL expressions of a mutating policy write.

The expressions are not evaluated. Only the fields that they spell out are evidence of an effect:

    JSONPatch{path: "/spec/containers/" + string(i) + "/image", ...}      no effect assumed
    JSONPatch{path: "/spec/initContainers/-", ...}                        adds containers
    Object{spec: Object.spec{priorityClassName: params.name}}             changes the pod
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from qoslint.cluster.manifests.objects import CONTAINER_LISTS
from qoslint.cluster.mutation.mutations import RELEVANT_FIELDS, MutationEffect, is_relevant_path
from qoslint.core.fields import Fields, get_str, iter_mappings

_COMPUTED_SEGMENT = re.compile(r"""/["']\s*+\+[^"',]{1,200}\+\s*+["']/""")
_POINTER = re.compile(r"""["']/(spec\b[^"']*+)["']""")
_STRING_OR_COMMENT = re.compile(r""""[^"]*+"|'[^']*+'|//.*""")
_INITIALIZED_FIELD = re.compile(r"[{,]\s*+\??(\w++)\s*+:")
_CONTAINER_LITERAL = re.compile(r"[cC]ontainers\s*+:\s*+\[")
_EXISTING_NAME = re.compile(r"\bname\s*+:\s*+object\.spec\.")


def detect_cel_effect(spec: Fields) -> MutationEffect:
    """Return the effect that the `mutations` and `variables` of a policy's spec show."""
    text = "\n".join(_iter_expressions(spec))
    code = _STRING_OR_COMMENT.sub("", text)
    fields = set(_INITIALIZED_FIELD.findall(code))
    if fields & RELEVANT_FIELDS:
        return MutationEffect.RESOURCES
    effect = MutationEffect.ASSUMED_NONE
    # A list of containers is merged by name, and a new container needs an image.
    if _CONTAINER_LITERAL.search(code) and "image" in fields and not _EXISTING_NAME.search(code):
        effect = MutationEffect.CONTAINERS
    for pointer in _POINTER.findall(_COMPUTED_SEGMENT.sub("/0/", text)):
        path = tuple(pointer.split("/"))
        if any(key in CONTAINER_LISTS for key in path[-2:]):
            effect = MutationEffect.CONTAINERS
        elif is_relevant_path(path):
            return MutationEffect.RESOURCES
    return effect


def _iter_expressions(spec: Fields) -> Iterator[str]:
    for variable in iter_mappings(spec.get("variables")):
        yield get_str(variable, "expression")
    for mutation in iter_mappings(spec.get("mutations")):
        yield get_str(mutation, "applyConfiguration", "expression")
        yield get_str(mutation, "jsonPatch", "expression")
