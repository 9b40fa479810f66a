"""The options of an Argo CD installation that change what it deploys.

The options are found by a text search, because Git rarely has the complete ConfigMap. The usual
places are the values of a remote chart, a patch of a remote base and an ArgoCD object.
"""

from __future__ import annotations

import re

from qoslint.source.files.worktree import MANIFEST_SUFFIXES

LOAD_RESTRICTOR_NONE = "restrictor"
"""Kustomize runs with `--load-restrictor LoadRestrictionsNone`."""
RESTRICTION_HELP = (
    "Move the file into the kustomization's directory. If Argo CD lifts this restriction, commit "
    "`kustomize.buildOptions: --load-restrictor LoadRestrictionsNone`, as in its ConfigMap "
    "argocd-cm, in any YAML file."
)
NEW_FILE_GLOBBING = "globbing"
"""The `files` of git generators are doublestar patterns, not Git pathspecs."""

_SEARCHED_SUFFIXES = (*MANIFEST_SUFFIXES, ".tf", ".env")
_PATTERNS = {
    LOAD_RESTRICTOR_NONE: re.compile(
        r"^[^#\n]{0,200}[bB]uildOptions[^#]{0,300}?"
        r"--load[-_]restrictor[=\s]+(?:LoadRestrictionsN|n)one",
        re.MULTILINE,
    ),
    # A flag of the controller, or a key of argocd-cmd-params-cm or variable that is true.
    NEW_FILE_GLOBBING: re.compile(
        r"^[^#\n]{0,200}(?:--enable-new-git-file-globbing(?!=false)"
        r"|enable[\\._]+new[\\._]+git[\\._]+file[\\._]+globbing\W{1,99}(?:value\W{1,9})?true)",
        re.MULTILINE | re.IGNORECASE,
    ),
}


def is_searched_for_options(file: str) -> bool:
    """Return whether a file is YAML, JSON, Terraform or `.env`, and so may set an option."""
    return file.endswith(_SEARCHED_SUFFIXES)


def has_argocd_option(text: str, option: str) -> bool:
    """Return whether a text turns on `option`: `LOAD_RESTRICTOR_NONE` or `NEW_FILE_GLOBBING`."""
    has_name = option in text or option.upper() in text  # Much faster than the pattern.
    return has_name and _PATTERNS[option].search(text) is not None
