"""Entry point of the `qoslint` script and of `python -m qoslint`."""

import os
import sys

_HOOK_FLAGS = {"--staged", "--fetch", "--no-fetch", "--quiet", "-q"}


def run() -> None:
    """Run the command line. Ctrl-C exits with status 130, even during imports."""
    try:
        if _is_plain_hook(sys.argv[1:]) and _report_irrelevant_commit():
            return
        from qoslint.cli.main import main

        main()
    except KeyboardInterrupt:
        raise SystemExit(130) from None


def _is_plain_hook(arguments: list[str]) -> bool:
    """Return whether this is the Git hook, without options that make other files relevant."""
    flags = set(arguments[1:])
    is_hook = arguments[:1] == ["check"] and "--staged" in flags
    return is_hook and flags <= _HOOK_FLAGS and os.name == "posix"


def _report_irrelevant_commit() -> bool:
    """Return whether no staged file affects pods, and print a message in that case.

    Such a commit ends here, before the slow imports of a check.
    """
    from pathlib import Path

    from qoslint.core.errors import QoslintError
    from qoslint.git.hook import NOTHING_STAGED, HookScope, detect_hook_run
    from qoslint.source.files.git_metadata import find_git_root

    try:
        root = find_git_root(Path.cwd())
        hook = detect_hook_run(root) if root else None
    except (QoslintError, OSError):
        return False  # The command reports it.
    if hook is None or hook.scope is not HookScope.NOTHING:
        return False
    is_quiet = not {"--quiet", "-q"}.isdisjoint(sys.argv)
    for message in hook.messages if is_quiet else (*hook.messages, NOTHING_STAGED):
        print(message, file=sys.stderr)
    return True


if __name__ == "__main__":
    run()
