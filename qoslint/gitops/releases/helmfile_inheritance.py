"""The templates that a helmfile release inherits (pkg/state/state_exec_tmpl.go).

A release consists of *parts*: the templates that `defaultInherit` and `inherit` name, and then its
own entry. Their lists are concatenated. For any other field, the last value wins.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from qoslint.core.fields import Fields, as_list, get_field, get_str, iter_mappings, iter_strings
from qoslint.gitops.objects import GitOpsObject
from qoslint.gitops.releases.release import get_child

_MAX_PARTS = 100


def list_inherited_parts(
    entry: GitOpsObject, owners: Mapping[str, GitOpsObject]
) -> list[GitOpsObject]:
    """Return the parts of a release. `owners` has the document that sets each top-level key.

    Raises:
        UnresolvedTargetError: A template does not exist, or inherits itself.
    """
    setting = owners.get("defaultInherit", entry).data.get("defaultInherit")
    own = list(iter_mappings(entry.data.get("inherit")))
    defaults = dict.fromkeys(iter_strings(as_list(setting) or [setting]))
    for item in own:
        defaults.pop(get_str(item, "template"), None)
    references: list[Fields] = [*({"template": name} for name in defaults), *own]

    # Taking the last reference first visits the parts in reverse order.
    parts = [entry]
    pending = [(item, frozenset[str]()) for item in references]
    while pending:
        reference, omitted = pending.pop()
        name = get_str(reference, "template")
        template = get_child(owners.get("templates", entry), "templates", name)
        if not template.data or len(parts) > _MAX_PARTS:
            entry.fail(f"template '{name}' does not exist or inherits itself", "inherit")
        omitted = omitted.union(iter_strings(get_field(reference, "except")))
        fields = {key: value for key, value in template.data.items() if key not in omitted}
        parts.append(replace(template, data=fields))
        pending += [(item, omitted) for item in iter_mappings(fields.get("inherit"))]
    return parts[::-1]


def merge_parts(parts: Sequence[GitOpsObject]) -> GitOpsObject:
    """Return the entry of a release with the last value of each field. See also `iter_items`."""
    fields: dict[str, object] = {}
    for part in parts:
        for key, value in part.data.items():
            if value not in (None, "", []):
                fields[key] = value
    return replace(parts[-1], data=fields)


def iter_items(
    parts: Sequence[GitOpsObject], field: str
) -> Iterator[tuple[GitOpsObject, int, object]]:
    """Yield the items of a list in all parts, each with its part and its index there."""
    for part in parts:
        for index, item in enumerate(as_list(part.data.get(field))):
            yield part, index, item
