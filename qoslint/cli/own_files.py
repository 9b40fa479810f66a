"""Hide a file from Flux and Argo CD before a command writes it into the repository."""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path

from qoslint.cli.progress import show_progress
from qoslint.cli.streams import print_stderr
from qoslint.config.loader import Config
from qoslint.core.errors import UsageError
from qoslint.core.text import join_with_and


def hide_from_deployers(config: Config, texts: Mapping[Path, str], option: str) -> None:
    """Add to `.sourceignore` the files that Flux would read, and say so.

    `texts` has the content of each file. `option` is the one that names the first file.

    Raises:
        UsageError: A deployer would fail on one of the files in any case. Nothing is written.
    """
    # Most checks write nothing, and do not need Flux.
    from qoslint.gitops.flux.ignore import IGNORE_FILE
    from qoslint.project.own_files import plan_ignore_edit

    inside = {}
    for file, text in texts.items():
        path = file.parent.resolve() / file.name
        if path.is_relative_to(config.root):
            inside[path.relative_to(config.root).as_posix()] = text
    if not inside:
        return
    with show_progress():
        edit = plan_ignore_edit(config, inside, option)
    if edit is None:
        return
    ignore_file = config.root / IGNORE_FILE
    name = os.path.relpath(ignore_file)
    try:
        with ignore_file.open("ab") as stream:
            stream.write(os.fsencode(edit.addition))
    except OSError as error:
        raise UsageError(f"cannot write {name!r}: {error.strerror}") from error
    print_stderr(
        f"qoslint: added {join_with_and(edit.files)} to {name}, because Flux reads every YAML "
        f"file there for {edit.deployer}; commit it too"
    )
