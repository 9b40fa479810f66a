"""The user's own settings, as opposed to those that the checked repository could supply.

Some CI containers use the checkout as the home directory. A pull request could then add a
`.gitconfig` that runs a program, or a Helm configuration that allows a host.
"""

from __future__ import annotations

import os
from pathlib import Path

_CONFIG_VARIABLES = ("HOME", "XDG_CONFIG_HOME", "GIT_CONFIG_GLOBAL", "GIT_CONFIG_SYSTEM")
_REPOSITORY_VARIABLES = frozenset(
    {"GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_COMMON_DIR", "GIT_OBJECT_DIRECTORY"}
    | {"GIT_ALTERNATE_OBJECT_DIRECTORIES", "GIT_SHALLOW_FILE", "GIT_NAMESPACE", "GIT_PREFIX"}
)
"""Git sets these for hooks. They would direct a fetch into the user's repository."""
_NO_PROMPTS = {"GIT_TERMINAL_PROMPT": "0", "SSH_ASKPASS_REQUIRE": "never", "GCM_INTERACTIVE": "0"}


def is_in_work_tree(path: str | Path, root: Path) -> bool:
    """Return whether a path is under `root`, or is reached through a link that is."""
    absolute = Path(os.path.abspath(path))  # noqa: PTH100 - keeps the links
    steps = (Path(os.path.realpath(step)) for step in (path, *absolute.parents))
    return any(step.is_relative_to(root) for step in steps)


def build_user_environment(root: Path) -> dict[str, str]:
    """Return the variables for a download by Git, or for a credential helper."""
    variables = {key: text for key, text in os.environ.items() if key not in _REPOSITORY_VARIABLES}
    for name in _CONFIG_VARIABLES:
        if variables.get(name) and is_in_work_tree(variables[name], root):
            variables[name] = os.devnull
    return {**variables, **_NO_PROMPTS, "LC_ALL": "C"}
